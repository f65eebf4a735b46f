
/* Counts the requests that leave a gate, for its problems. */

#include "ngx_queues_api_gates.h"
#include "../../stat/ngx_queues_stat_traffic.h"


const char *
ngx_queues_gate_rejection(ngx_queues_gate_t *gate,
    ngx_queues_gate_outcome_e outcome)
{
    return outcome == NGX_QUEUES_GATE_FULL
           ? "\"max_waiting=\" requests are already waiting"
           : outcome == NGX_QUEUES_GATE_UNAVAILABLE
           ? "Redis is unavailable"
           : outcome == NGX_QUEUES_GATE_ABANDONED
           ? "the client left before a slot was free"
           : ngx_queues_gate_is_paused(gate)
           ? "the gate was still paused after \"timeout=\""
           : "no slot was free within \"timeout=\"";
}


/* failure is a format with an optional status; NULL counts a success */

static void
ngx_queues_gate_count(ngx_queues_gate_request_t *gated,
    ngx_queues_traffic_kind_e kind, const char *failure, ngx_uint_t status)
{
    ngx_queues_gate_t *gate = gated->ticket.gate;

    u_char                    *end, buf[NGX_QUEUES_TRAFFIC_MESSAGE_MAX];
    ngx_queues_conf_main_t    *qmcf;
    ngx_queues_traffic_key_t   key = {
        kind, ngx_queues_gate_project(gate), gate->name
    };

    qmcf = ngx_http_get_module_main_conf(gated->request, ngx_queues_module);

    if (failure == NULL) {
        ngx_queues_traffic_succeed(qmcf, &key);
        return;
    }

    end = ngx_snprintf(buf, sizeof(buf) - 1, failure, status);
    *end++ = '.';

    (void) ngx_queues_traffic_fail(qmcf, &key, NGX_QUEUES_CAUSE_OTHER,
                                   &(ngx_str_t) { end - buf, buf });
}


void
ngx_queues_gate_count_traffic(ngx_queues_gate_request_t *gated)
{
    ngx_http_upstream_t *u = gated->request->upstream;

    ngx_uint_t  status;

    if (gated->outcome == NGX_QUEUES_GATE_UNREACHABLE || gated->reconnecting) {
        ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_GATE, NULL, 0);
        ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_APPLICATION,
                              "nginx could not connect to the application", 0);
        return;
    }

    if (gated->outcome != NGX_QUEUES_GATE_PASSED
        && gated->outcome != NGX_QUEUES_GATE_LOCAL)
    {
        ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_GATE,
                gated->lacks_resources
                ? "the nginx worker was short of connections or open files"
                : ngx_queues_gate_rejection(gated->ticket.gate, gated->outcome),
                0);
        return;
    }

    ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_GATE, NULL, 0);

    /* a cache hit and a client that has left have no status */

    status = (u && u->state) ? u->state->status : 0;

    if (status) {
        ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_APPLICATION,
                              status >= NGX_HTTP_INTERNAL_SERVER_ERROR
                              ? "the upstream status was %ui" : NULL, status);
    }
}
