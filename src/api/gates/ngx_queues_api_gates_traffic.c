
/* Reports the requests that leave a gate, in the log and in its problems. */

#include "ngx_queues_api_gates.h"
#include "../../stat/ngx_queues_stat_traffic.h"


/* ms without a response, after which a client that leaves has given up */
#define NGX_QUEUES_GATE_PATIENCE  2000

/* ms for a call, from which Redis is a likely cause of rejections */
#define NGX_QUEUES_GATE_SLOW      100

/* ms in a slot, from which a request is a likely cause of rejections */
#define NGX_QUEUES_GATE_LONG      5000

/* bytes of that request's path in the log, before escaping */
#define NGX_QUEUES_GATE_PATH_MAX  200


static const char *
ngx_queues_gate_rejection(ngx_queues_gate_request_t *gated,
    ngx_queues_gate_outcome_e outcome)
{
    return outcome == NGX_QUEUES_GATE_FULL
           ? "\"max_waiting=\" requests are already waiting"
           : outcome == NGX_QUEUES_GATE_UNAVAILABLE
           ? "Redis is unavailable"
           : outcome == NGX_QUEUES_GATE_ABANDONED
           ? "the client left before a slot was free"
           : (ngx_msec_int_t) (gated->deadline - ngx_current_msec) > 0
           ? "no slot was free within \"busy_timeout=\""
           : ngx_queues_gate_is_paused(gated->ticket.gate)
           ? "the gate was still paused after \"timeout=\""
           : "no slot was free within \"timeout=\"";
}


/* A long poll looks like slow work, and only its path tells them apart. */

static u_char *
ngx_queues_gate_describe_oldest(ngx_queues_gate_t *gate, u_char *p,
    u_char *last)
{
    u_char                     *end, escaped[3 * NGX_QUEUES_GATE_PATH_MAX];
    ngx_str_t                   path;
    ngx_msec_t                  held;
    ngx_queues_gate_request_t  *oldest;

    if (ngx_queue_empty(&gate->running)) {
        return p;
    }

    oldest = ngx_queue_data(ngx_queue_head(&gate->running),
                            ngx_queues_gate_request_t, ticket.queue);
    held = ngx_current_msec - oldest->ticket.since - oldest->waited;

    if (!oldest->admitted || held < NGX_QUEUES_GATE_LONG) {
        return p;
    }

    /* after try_files, r->uri is the same for every page */

    path = oldest->request->unparsed_uri;
    path.len = ngx_min(path.len, NGX_QUEUES_GATE_PATH_MAX);

    end = ngx_strlchr(path.data, path.data + path.len, '?');
    if (end) {
        path.len = end - path.data;
    }

    /* this type keeps the client's own escapes */

    end = (u_char *) ngx_escape_uri(escaped, path.data, path.len,
                                    NGX_ESCAPE_REFRESH);

    return ngx_slprintf(p, last, "; \"%*s\" has held a slot for %M s",
                        (size_t) (end - escaped), escaped, held / 1000);
}


void
ngx_queues_gate_log_rejection(ngx_queues_gate_request_t *gated,
    ngx_queues_gate_outcome_e outcome)
{
    ngx_queues_gate_t *gate = gated->ticket.gate;

    u_char  *p, *last, causes[NGX_MAX_ERROR_STR];

    p = causes;
    last = causes + sizeof(causes);

    if (gate->latency >= NGX_QUEUES_GATE_SLOW && !gate->offline
        && !ngx_queues_gate_is_paused(gate))
    {
        p = ngx_slprintf(p, last,
                         ", and the last call to Redis took %M ms; check "
                         "Redis and its network, because a slot stays unused "
                         "that long after each request", gate->latency);
    }

    p = ngx_queues_gate_describe_oldest(gate, p, last);

    ngx_log_error(NGX_LOG_WARN, gated->request->connection->log, 0,
                  "gate \"%V\" rejected the request: %s%*s", &gate->path,
                  ngx_queues_gate_rejection(gated, outcome),
                  (size_t) (p - causes), causes);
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
ngx_queues_gate_count_departure(ngx_queues_gate_request_t *gated)
{
    ngx_http_upstream_t *u = gated->request->upstream;

    if (!gated->departure_counted && u && u->state
        && ngx_current_msec - u->start_time >= NGX_QUEUES_GATE_PATIENCE)
    {
        gated->departure_counted = 1;

        ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_APPLICATION,
                         "the client left before the application responded", 0);
    }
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
                : ngx_queues_gate_rejection(gated, gated->outcome), 0);
        return;
    }

    ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_GATE, NULL, 0);

    /* a cache hit and a client that has left have no status */

    status = (u && u->state) ? u->state->status : 0;

    if (status == 0) {
        ngx_queues_gate_count_departure(gated);

    } else if (!gated->departure_counted) {
        ngx_queues_gate_count(gated, NGX_QUEUES_TRAFFIC_APPLICATION,
                              status >= NGX_HTTP_INTERNAL_SERVER_ERROR
                              ? "the upstream status was %ui" : NULL, status);
    }
}
