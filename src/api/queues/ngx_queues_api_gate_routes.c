
/* ListGates, GetGate, UpdateGate, PauseGate and ResumeGate. */

#include "ngx_queues_api_queues.h"
#include "../core/ngx_queues_api_problems.h"


#define NGX_QUEUES_API_GATES  "/v1/organizations/{org}/projects/{project}/gates"

#define NGX_QUEUES_API_GATE_PAUSE_MAX  86400    /* seconds */

#define ngx_queues_api_gate_field(name, member, least, most)                  \
    ngx_queues_api_field(name, ngx_queues_api_read_integer,                   \
                         ngx_queues_store_gate_changes_t, member,             \
                         .min = (least), .max = (most))


/* the data of a route that changes a gate */
typedef struct {
    const ngx_queues_api_field_t  *fields;
    int64_t                        pause;       /* unless a field sets it */
} ngx_queues_api_gate_change_t;


static const ngx_queues_api_gate_change_t  ngx_queues_api_gate_update = {
    (const ngx_queues_api_field_t []) {
        ngx_queues_api_gate_field("maxConcurrency", max_concurrency, 1,
                                  NGX_QUEUES_GATE_LIMIT_MAX),
        ngx_queues_api_gate_field("maxConcurrencyPerGroup", group_limit, 0,
                                  NGX_QUEUES_GATE_LIMIT_MAX),
        ngx_queues_api_gate_field("maxWaiting", max_waiting, 1,
                                  NGX_QUEUES_GATE_LIMIT_MAX),
        ngx_queues_api_null_field
    },
    -1
};

static const ngx_queues_api_gate_change_t  ngx_queues_api_gate_pause = {
    (const ngx_queues_api_field_t []) {
        ngx_queues_api_gate_field("durationSeconds", pause, 1,
                                  NGX_QUEUES_API_GATE_PAUSE_MAX),
        ngx_queues_api_null_field
    },
    NGX_QUEUES_GATE_FOREVER
};

static const ngx_queues_api_gate_change_t  ngx_queues_api_gate_resume = {
    (const ngx_queues_api_field_t []) { ngx_queues_api_null_field },
    0
};


/* an ignored "?durationSeconds=600" would pause the gate for good */

static ngx_int_t
ngx_queues_api_gate_no_query(ngx_queues_api_t *api)
{
    if (api->op->request->args.len == 0) {
        return NGX_OK;
    }

    return ngx_queues_api_invalid(api, "This operation takes no query "
                                  "parameters. Send fields in the JSON body.");
}


static void
ngx_queues_api_gate_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_gate_t *gate)
{
    ngx_queues_api_problems_t  problems;

    ngx_queues_json_string(out, "name", &gate->name);
    ngx_queues_json_cstring(out, "state",
                            gate->paused_until ? "paused" : "active");

    if (gate->paused_until && gate->paused_until != NGX_QUEUES_GATE_FOREVER) {
        ngx_queues_json_time(out, "pausedUntil",
                             (gate->paused_until + 999) / 1000);
    }

    ngx_queues_json_uint(out, "maxConcurrency", gate->max_concurrency);
    ngx_queues_json_uint(out, "maxConcurrencyPerGroup", gate->group_limit);
    ngx_queues_json_uint(out, "maxWaiting", gate->max_waiting);

    ngx_queues_json_object(out, "counts");
    ngx_queues_json_uint(out, "running", gate->running);
    ngx_queues_json_uint(out, "waiting", gate->waiting);

    if (gate->is_holding) {
        ngx_queues_json_bool(out, "incomplete", 1);
    }

    ngx_queues_json_end_object(out);

    ngx_queues_api_gate_problems(api->qmcf, &api->project, gate, &problems);
    ngx_queues_api_problems_write(out, &problems);
}


static void
ngx_queues_api_gate_list_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_gates_t *reply = result->reply;
    ngx_queues_store_gate_t *gates = reply->gates.elts;

    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_array(&out, "gates");

    for (i = 0; i < reply->gates.nelts; i++) {
        if (ngx_queues_api_permits(api, NULL, &gates[i].name)) {
            ngx_queues_json_object(&out, NULL);
            ngx_queues_api_gate_write(api, &out, &gates[i]);
            ngx_queues_json_end_object(&out);
        }
    }

    ngx_queues_json_end_array(&out);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_gate_list(ngx_queues_api_t *api)
{
    static const ngx_str_t  all = ngx_string("");

    if (ngx_queues_api_gate_no_query(api) == NGX_OK) {
        ngx_queues_api_invoke(api, ngx_queues_store_gate_list, &all,
                              ngx_queues_api_gate_list_done);
    }
}


static void
ngx_queues_api_gate_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_gates_t *reply = result->reply;

    ngx_str_t          name;
    ngx_queues_json_t  out;

    if (reply->gates.nelts == 0) {
        name = ngx_queues_api_capture(api, "gate");

        ngx_queues_api_error(api, NGX_QUEUES_API_GATE_NOT_FOUND, NULL,
                             "Gate \"%V\" does not exist in this project. %s",
                             &name,
                             ngx_strlchr(name.data, name.data + name.len, '/')
                             ? "A gate's name is only the last part of "
                               "ORGANIZATION/PROJECT/GATE."
                             : "Declare it with queues_gate in nginx.conf.");
        return;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_api_gate_write(api, &out, reply->gates.elts);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* Finds the gate's name.  NGX_ERROR after an error response. */

static ngx_int_t
ngx_queues_api_gate_name(ngx_queues_api_t *api, ngx_str_t *name)
{
    ngx_queues_store_gates_t   none = { { NULL, 0 } };
    ngx_queues_store_result_t  result = { .reply = &none };

    *name = ngx_queues_api_capture(api, "gate");

    if (!ngx_queues_api_permits(api, NULL, name)) {
        ngx_queues_api_resolved(api, 0);
        return NGX_ERROR;
    }

    if (!ngx_queues_conf_is_name(name)) {
        ngx_queues_api_gate_done(api, &result);
        return NGX_ERROR;
    }

    return NGX_OK;
}


static void
ngx_queues_api_gate_get(ngx_queues_api_t *api)
{
    ngx_str_t  name;

    if (ngx_queues_api_gate_name(api, &name) == NGX_OK) {
        ngx_queues_api_invoke(api, ngx_queues_store_gate_list, &name,
                              ngx_queues_api_gate_done);
    }
}


static void
ngx_queues_api_gate_change(ngx_queues_api_t *api)
{
    const ngx_queues_api_gate_change_t *change = api->route->data;

    ngx_queues_store_gate_changes_t  args = { ngx_null_string, -1, -1, -1, -1 };

    if (ngx_queues_api_gate_name(api, &args.name) != NGX_OK
        || ngx_queues_api_gate_no_query(api) != NGX_OK
        || ngx_queues_api_read_body(api, &ngx_queues_api_strict,
                                    change == &ngx_queues_api_gate_update
                                    ? 0 : NGX_QUEUES_API_OR_NULL,
                                    change->fields, &args)
           != NGX_OK)
    {
        return;
    }

    args.pause = (args.pause > 0) ? args.pause * 1000 : change->pause;

    ngx_queues_api_invoke(api, ngx_queues_store_gate_update, &args,
                          ngx_queues_api_gate_done);
}


const ngx_queues_api_route_t  ngx_queues_api_gate_routes[] = {

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_GATES),
      ngx_string("ListGates"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.gates.list"),
      .start = ngx_queues_api_gate_list },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_GATES "/{gate}"),
      ngx_string("GetGate"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.gates.get"),
      .start = ngx_queues_api_gate_get },

    { NGX_HTTP_PATCH,
      ngx_string(NGX_QUEUES_API_GATES "/{gate}"),
      ngx_string("UpdateGate"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.gates.update"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      ngx_queues_api_gate_change, &ngx_queues_api_gate_update },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_GATES "/{gate}/pause"),
      ngx_string("PauseGate"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.gates.pause"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      ngx_queues_api_gate_change, &ngx_queues_api_gate_pause },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_GATES "/{gate}/resume"),
      ngx_string("ResumeGate"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.gates.pause"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      ngx_queues_api_gate_change, &ngx_queues_api_gate_resume },

    ngx_queues_api_null_route
};
