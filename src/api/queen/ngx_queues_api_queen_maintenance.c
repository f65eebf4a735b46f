
/*
 * The switches of maintenance.  Nothing is spooled here, so pushes are taken as
 * ever while theirs is on: it is kept and told for those who ask.
 */

#include "ngx_queues_api_queen.h"


static const ngx_queues_api_field_t  ngx_queues_api_queen_switch_fields[] = {
    { ngx_string("enabled"), ngx_queues_api_queen_read_bool,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_null_field
};


/* Sets the switch of this kind.  If kind is empty, only reads both. */

static void
ngx_queues_api_queen_switch(ngx_queues_api_t *api, const char *kind,
    ngx_queues_api_reply_pt respond)
{
    ngx_uint_t               enabled;
    ngx_queues_log_switch_t  args = { .kind = ngx_null_string };

    if (*kind) {
        if (ngx_queues_api_queen_body(api, ngx_queues_api_queen_switch_fields,
                                      &enabled)
            != NGX_OK)
        {
            return;
        }

        args.kind = (ngx_str_t) { ngx_strlen(kind), (u_char *) kind };
        args.enabled = (ngx_str_t) { 1, (u_char *) (enabled ? "1" : "0") };
    }

    if (ngx_queues_api_queen_any(api) == NGX_OK) {
        ngx_queues_api_queen_invoke(api, ngx_queues_store_log_switch, &args,
                                    respond);
    }
}


static void
ngx_queues_api_queen_maintenance_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_paused_t *paused = result->reply;

    ngx_queues_json_t  out;

    ngx_queues_api_queen_begin(api, &out);
    ngx_queues_json_bool(&out, "maintenanceMode", paused->push);
    ngx_queues_json_bool(&out, "popMaintenanceMode", paused->pop);
    ngx_queues_api_queen_put_constant(&out,
        "\"bufferedMessages\":0,\"bufferHealthy\":true,"
        "\"bufferStats\":{\"pending\":0,\"failed\":0}");
    ngx_queues_api_queen_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_queen_maintenance(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_switch(api, "",
                                ngx_queues_api_queen_maintenance_respond);
}


static void
ngx_queues_api_queen_push_switched(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_paused_t *paused = result->reply;

    ngx_queues_json_t  out;

    ngx_queues_api_queen_begin(api, &out);
    ngx_queues_json_bool(&out, "maintenanceMode", paused->push);
    ngx_queues_json_uint(&out, "bufferedMessages", 0);
    ngx_queues_json_bool(&out, "bufferHealthy", 1);
    ngx_queues_json_format(&out, "message", "Maintenance mode is %s; messages "
                           "are stored as usual", paused->push ? "on" : "off");
    ngx_queues_api_queen_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_queen_switch_push(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_switch(api, "push",
                                ngx_queues_api_queen_push_switched);
}


static void
ngx_queues_api_queen_pop_switched(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_paused_t *paused = result->reply;

    ngx_queues_json_t  out;

    ngx_queues_api_queen_begin(api, &out);
    ngx_queues_json_bool(&out, "popMaintenanceMode", paused->pop);
    ngx_queues_json_format(&out, "message", "Pop maintenance mode is %s",
                           paused->pop ? "on; pops return no messages"
                                       : "off; pops deliver");
    ngx_queues_api_queen_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_queen_switch_pop(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_switch(api, "pop", ngx_queues_api_queen_pop_switched);
}


static void
ngx_queues_api_queen_show_pop(ngx_queues_api_t *api)
{
    ngx_queues_api_queen_switch(api, "", ngx_queues_api_queen_pop_switched);
}


const ngx_queues_api_route_t  ngx_queues_api_queen_maintenance_routes[] = {

    NGX_QUEUES_API_QUEEN_GET("/api/v1/system/maintenance", "QueenMaintenance",
                             "queen.admin.maintenance",
                             ngx_queues_api_queen_maintenance),

    NGX_QUEUES_API_QUEEN_POST("/api/v1/system/maintenance", "QueenMaintenance",
                              "queen.admin.maintenance", 0,
                              NGX_QUEUES_API_SMALL_BODY,
                              ngx_queues_api_queen_switch_push),

    NGX_QUEUES_API_QUEEN_GET("/api/v1/system/maintenance/pop",
                             "QueenMaintenance", "queen.admin.maintenance",
                             ngx_queues_api_queen_show_pop),

    NGX_QUEUES_API_QUEEN_POST("/api/v1/system/maintenance/pop",
                              "QueenMaintenance", "queen.admin.maintenance", 0,
                              NGX_QUEUES_API_SMALL_BODY,
                              ngx_queues_api_queen_switch_pop),

    ngx_queues_api_null_route
};
