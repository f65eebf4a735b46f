
/*
 * The switches of maintenance.  That of pushes is only stored and reported:
 * queues_spool takes a push only if Redis cannot.  Also the state of that spool.
 */

#include "ngx_queues_api_queen.h"


static const ngx_queues_api_field_t  ngx_queues_api_queen_switch_fields[] = {
    { ngx_string("enabled"), ngx_queues_api_queen_read_bool,
      .flags = NGX_QUEUES_API_ALWAYS },
    ngx_queues_api_null_field
};


static void
ngx_queues_api_queen_switched(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_log_paused_t *paused = result->reply;

    ngx_uint_t                 has_spool, is_healthy;
    ngx_queues_json_t          out;
    ngx_queues_spool_status_t  spool;

    has_spool = ngx_queues_spool_logs_status(api->op->note->names, &spool);
    is_healthy = !(has_spool && ngx_queues_spool_is_failing());

    ngx_queues_api_begin(api, &out, 0);

    if (ngx_strcmp(api->route->data, "pop") == 0) {
        ngx_queues_json_bool(&out, "popMaintenanceMode", paused->pop);
        ngx_queues_json_format(&out, "message", "Pop maintenance mode is %s",
                               paused->pop ? "on; pops return no messages"
                                           : "off; pops deliver");

    } else if (api->route->method == NGX_HTTP_POST) {
        ngx_queues_json_bool(&out, "maintenanceMode", paused->push);
        ngx_queues_json_uint(&out, "bufferedMessages", spool.unstored_messages);
        ngx_queues_json_bool(&out, "bufferHealthy", is_healthy);
        ngx_queues_json_format(&out, "message", "Maintenance mode is %s; "
                               "messages are stored as usual",
                               paused->push ? "on" : "off");

    } else {
        ngx_queues_json_bool(&out, "maintenanceMode", paused->push);
        ngx_queues_json_bool(&out, "popMaintenanceMode", paused->pop);
        ngx_queues_json_uint(&out, "bufferedMessages", spool.unstored_messages);
        ngx_queues_json_bool(&out, "bufferHealthy", is_healthy);
        ngx_queues_json_object(&out, "bufferStats");
        ngx_queues_json_uint(&out, "pending", spool.unstored_messages);
        ngx_queues_json_uint(&out, "failed", spool.rejected_messages);
        ngx_queues_json_end_object(&out);
    }

    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* A POST sets the switch that the route's data names.  A GET reads both. */

void
ngx_queues_api_queen_switch(ngx_queues_api_t *api)
{
    const char *kind = api->route->data;

    ngx_uint_t               enabled;
    ngx_queues_log_switch_t  args = { .kind = ngx_null_string };

    if (api->route->method == NGX_HTTP_POST) {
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
        ngx_queues_api_invoke(api, ngx_queues_store_log_switch, &args,
                              ngx_queues_api_queen_switched);
    }
}


static void
ngx_queues_api_queen_buffers_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_json_t          out;
    ngx_queues_spool_status_t  spool;

    ngx_queues_spool_logs_status(api->op->note->names, &spool);

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_uint(&out, "pending", spool.unstored_messages);
    ngx_queues_json_uint(&out, "failed", spool.rejected_messages);
    ngx_queues_json_bool(&out, "dbHealthy",
                         result->code == NGX_QUEUES_STORE_OK);

    /* all workers share the spool */

    ngx_queues_json_uint(&out, "worker", 0);
    ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* Responds also while Redis is down, when the spool matters most. */

void
ngx_queues_api_queen_buffers(ngx_queues_api_t *api)
{
    if (ngx_queues_api_queen_any(api) == NGX_OK) {
        ngx_queues_api_ping(api, ngx_queues_api_queen_buffers_respond);
    }
}


/* Each figure is read when it is requested, so there is nothing to refresh. */

void
ngx_queues_api_queen_refresh(ngx_queues_api_t *api)
{
    static u_char  body[] = "{\"success\":true}";

    if (ngx_queues_api_queen_any(api) == NGX_OK) {
        ngx_queues_api_answer(api, NGX_HTTP_OK, body, body + sizeof(body) - 1);
    }
}
