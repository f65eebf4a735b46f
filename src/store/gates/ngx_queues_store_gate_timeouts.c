
/* How long a ticket may wait: timeout=, busy_timeout= and their exceptions. */

#include "ngx_queues_store_gate.h"


ngx_msec_int_t
ngx_queues_ticket_time_left(ngx_queues_ticket_t *ticket, ngx_msec_t deadline,
    ngx_msec_t busy_timeout)
{
    ngx_queues_gate_t *gate = ticket->gate;

    int64_t         busy, suspended;
    ngx_msec_int_t  left;

    left = (ngx_msec_int_t) (deadline + ticket->stalled - ngx_current_msec);

    /*
     * A slot may be free.  Redis or the silence timer decides that, after the
     * call in flight and the ticket's own.
     */

    if (!ticket->has_place) {
        return gate->rejects ? left : left + 2 * NGX_QUEUES_GATE_SILENCE;
    }

    if (busy_timeout == 0 || gate->offline || gate->failure
        || ngx_queues_gate_is_paused(gate))
    {
        return left;
    }

    busy = (ngx_msec_int_t) (ticket->since + busy_timeout - ngx_current_msec);

    /* this ticket is part of the backlog, so only time ends a suspension */

    if (gate->interrupted_at) {
        suspended = gate->interrupted_at + (int64_t) (deadline - ticket->since)
                    - ngx_queues_gate_time(gate, ngx_current_msec);
        busy = ngx_max(busy, suspended);
    }

    return (ngx_msec_int_t) ngx_min(busy, left);
}
