
/*
 * Operations as queues_metrics counts them: by their names, of which several
 * routes may have the same.
 */

#include "ngx_queues_api_operations.h"
#include "ngx_queues_api_sends.h"


#define NGX_QUEUES_API_ROUTES_MAX  256


typedef struct {
    const ngx_queues_api_surface_t  *surface;
    ngx_uint_t                       first;       /* of its routes */
    ngx_uint_t                       slot;
} ngx_queues_api_numbered_t;


static ngx_int_t ngx_queues_api_operations_of(
    ngx_queues_api_numbered_t *numbered,
    const ngx_queues_api_surface_t *surface);
static ngx_int_t ngx_queues_api_operation_add(
    const ngx_queues_api_route_t *route);
static ngx_queues_api_numbered_t *ngx_queues_api_numbered_of(
    const ngx_queues_api_surface_t *surface);


/* the first one is what no route is at; set before any worker is there */

static ngx_queues_api_operation_t
    ngx_queues_api_operation_table[NGX_QUEUES_API_ROUTES_MAX];
static ngx_uint_t   ngx_queues_api_noperations;
static ngx_uint_t   ngx_queues_api_nwaits;

/* of routes, those of one surface after those of another */

static uint8_t      ngx_queues_api_route_numbers[NGX_QUEUES_API_ROUTES_MAX];
static ngx_uint_t   ngx_queues_api_nroutes;

static ngx_queues_api_numbered_t
    ngx_queues_api_numbered[NGX_QUEUES_CONF_APIS_MAX];


ngx_int_t
ngx_queues_api_operations(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_uint_t      i;
    ngx_command_t  *cmd;

    static const ngx_queues_api_route_t  unknown = {
        .name = ngx_string("unknown")
    };

    ngx_queues_api_noperations = 0;
    ngx_queues_api_nwaits = 0;
    ngx_queues_api_nroutes = 0;

    (void) ngx_queues_api_operation_add(&unknown);

    /* unused APIs too: the counters keep their numbers across a reload */

    for (i = 0, cmd = ngx_queues_module.commands; cmd->name.len; cmd++) {

        if (cmd->set != ngx_queues_conf_set_api) {
            continue;
        }

        if (i == NGX_QUEUES_CONF_APIS_MAX
            || ngx_queues_api_operations_of(&ngx_queues_api_numbered[i++],
                                            cmd->post)
               != NGX_OK)
        {
            return ngx_queues_conf_error(cf,
                          "too many API operations for the metrics table; "
                          "report this bug");
        }
    }

    qmcf->operations = ngx_queues_api_noperations;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_operations_of(ngx_queues_api_numbered_t *numbered,
    const ngx_queues_api_surface_t *surface)
{
    ngx_int_t                             n;
    const ngx_queues_api_route_t         *route;
    const ngx_queues_api_route_t *const  *t;

    numbered->surface = surface;
    numbered->first = ngx_queues_api_nroutes;
    numbered->slot = ngx_queues_stat_api(&surface->label);

    for (t = surface->tables; t && *t; t++) {

        for (route = *t; route->method; route++) {
            n = ngx_queues_api_operation_add(route);

            if (n == NGX_ERROR
                || ngx_queues_api_nroutes == NGX_QUEUES_API_ROUTES_MAX)
            {
                return NGX_ERROR;
            }

            ngx_queues_api_route_numbers[ngx_queues_api_nroutes++] = n;
        }
    }

    return NGX_OK;
}


/* Returns the number of the route's operation, which is added if it is new. */

static ngx_int_t
ngx_queues_api_operation_add(const ngx_queues_api_route_t *route)
{
    ngx_uint_t                   n;
    ngx_queues_api_operation_t  *o;

    for (n = 0; n < ngx_queues_api_noperations; n++) {
        if (ngx_queues_same_name(ngx_queues_api_operation_table[n].name,
                                 &route->name))
        {
            return (ngx_int_t) n;
        }
    }

    if (n == NGX_QUEUES_API_ROUTES_MAX) {
        return NGX_ERROR;
    }

    o = &ngx_queues_api_operation_table[ngx_queues_api_noperations++];

    o->name = &route->name;
    o->move = NGX_QUEUES_STAT_NMOVES;
    o->wait = -1;

    if (route->flags & NGX_QUEUES_API_SENDS) {
        o->move = NGX_QUEUES_STAT_SENT;

    } else if (route->flags & NGX_QUEUES_API_ACKNOWLEDGES) {
        o->move = NGX_QUEUES_STAT_ACKNOWLEDGED;

    } else if (route->flags & NGX_QUEUES_API_RECEIVES) {

        if (ngx_queues_api_nwaits == NGX_QUEUES_CONF_WAITS) {
            return NGX_ERROR;
        }

        o->move = NGX_QUEUES_STAT_RECEIVED;
        o->wait = ngx_queues_api_nwaits++;
    }

    return (ngx_int_t) n;
}


const ngx_queues_api_operation_t *
ngx_queues_api_operation(ngx_uint_t n)
{
    return n < ngx_queues_api_noperations ? &ngx_queues_api_operation_table[n]
                                          : NULL;
}


void
ngx_queues_api_over(ngx_queues_http_op_t *op, ngx_uint_t status)
{
    ngx_queues_api_t *api = op->data;

    uint64_t                      us;
    ngx_uint_t                    n;
    ngx_queues_api_numbered_t    *s;
    ngx_queues_api_operation_t   *o;
    ngx_queues_stat_counters_t   *c;

    s = ngx_queues_api_numbered_of(api->surface);
    n = api->route ? ngx_queues_api_route_numbers[s->first + api->number] : 0;
    o = &ngx_queues_api_operation_table[n];

    c = ngx_queues_stat_counters;
    us = ngx_queues_stat_now() - api->since;

    ngx_queues_stat_request(c->operations[n].statuses, status);

    if (api->route == NULL) {
        ngx_queues_stat_request(c->unrouted[s->slot], status);
    }

    if (op->parked && o->wait >= 0) {
        ngx_queues_stat_observe(&c->waits[o->wait], us);

    } else {
        ngx_queues_stat_observe(&c->operations[n].time, us);
    }

    if (o->move != NGX_QUEUES_STAT_NMOVES && op->note->messages > 0
        && status < NGX_HTTP_BAD_REQUEST)
    {
        ngx_queues_stat_add(messages[o->move][s->slot], op->note->messages);
        ngx_queues_api_send_accepted(api);
    }
}


/* of how long it took nothing is known that could be compared */

void
ngx_queues_api_over_nginx(ngx_uint_t status)
{
    ngx_queues_stat_request(ngx_queues_stat_counters->operations[0].statuses,
                            status);
}


ngx_uint_t
ngx_queues_api_slot(const ngx_queues_api_surface_t *surface)
{
    return ngx_queues_api_numbered_of(surface)->slot;
}


static ngx_queues_api_numbered_t *
ngx_queues_api_numbered_of(const ngx_queues_api_surface_t *surface)
{
    ngx_queues_api_numbered_t  *s;

    for (s = ngx_queues_api_numbered; s->surface != surface; s++) {
        /* void */
    }

    return s;
}
