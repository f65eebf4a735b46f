
/*
 * GetDiagnostics.  Each request inspects Redis again, so that the response
 * reflects a fix that the operator has just applied.
 */

#include "ngx_queues_api_queues.h"
#include "../../redis/checks/ngx_queues_redis_findings.h"
#include "../../store/maintenance/ngx_queues_store_agreement.h"


#define NGX_QUEUES_API_DIAGNOSTICS_POLL       10       /* ms */

/* ms; longer than the backoff, in case Redis has just been restarted */
#define NGX_QUEUES_API_DIAGNOSTICS_RECONNECT  1000


typedef struct {
    ngx_event_t  timer;
    ngx_uint_t   ticket;
    ngx_msec_t   started;
} ngx_queues_api_diagnostics_t;


static void
ngx_queues_api_diagnostics_write(void *data, const ngx_queues_check_t *check,
    ngx_str_t *shard, ngx_str_t *message)
{
    ngx_queues_json_t *out = data;

    static const char  *levels[] = {
        [NGX_QUEUES_LEVEL_ERROR] = "error",
        [NGX_QUEUES_LEVEL_WARN] = "warn",
        [NGX_QUEUES_LEVEL_NOTE] = "note",
        [NGX_QUEUES_LEVEL_UNKNOWN] = "unknown"
    };

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_string(out, "check", &check->name);
    ngx_queues_json_cstring(out, "level", levels[check->level]);

    if (shard) {
        ngx_queues_json_string(out, "shard", shard);

    } else {
        ngx_queues_json_null(out, "shard");
    }

    ngx_queues_json_string(out, "message", message);
    ngx_queues_json_cstring(out, "fix", check->fix);
    ngx_queues_json_end_object(out);
}


/* Polling needs no care for shards that fail over or close in the meantime. */

static void
ngx_queues_api_diagnostics_poll(ngx_event_t *ev)
{
    ngx_queues_api_t *api = ev->data;
    ngx_queues_api_diagnostics_t *wait = api->data;

    ngx_int_t          rc;
    ngx_msec_t         waited;
    ngx_queues_json_t  out;

    if (api->op->request) {
        rc = ngx_queues_redis_inspect_poll(wait->ticket);
        waited = ngx_current_msec - wait->started;

        if ((rc == NGX_AGAIN && waited < api->qmcf->redis.timeout)
            || (rc != NGX_OK && waited < NGX_QUEUES_API_DIAGNOSTICS_RECONNECT)
            || ngx_queues_agreement_is_pending(waited))
        {
            ngx_add_timer(ev, NGX_QUEUES_API_DIAGNOSTICS_POLL);
            return;
        }

        ngx_queues_api_begin(api, &out, 0);
        ngx_queues_json_array(&out, "findings");
        ngx_queues_redis_visit_findings(api->qmcf, wait->ticket,
                                        ngx_queues_api_diagnostics_write, &out);
        ngx_queues_json_end_array(&out);

        (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
    }

    ngx_queues_http_op_release(api->op);
}


void
ngx_queues_api_diagnostics(ngx_queues_api_t *api)
{
    ngx_queues_api_diagnostics_t  *wait;

    if (api->op->request->args.len) {
        ngx_queues_api_invalid(api,
                               "This operation takes no query parameters.");
        return;
    }

    wait = ngx_queues_api_context(api, sizeof(ngx_queues_api_diagnostics_t));
    if (wait == NULL) {
        return;
    }

    ngx_queues_agreement_compare();

    wait->ticket = ngx_queues_redis_inspect_ticket();
    wait->started = ngx_current_msec;

    wait->timer.handler = ngx_queues_api_diagnostics_poll;
    wait->timer.data = api;
    wait->timer.log = ngx_cycle->log;

    ngx_queues_http_op_hold(api->op);

    ngx_add_timer(&wait->timer, 1);
}
