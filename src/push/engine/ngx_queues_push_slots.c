
#include "ngx_queues_push_engine.h"


static ngx_uint_t  ngx_queues_push_slot_counts[NGX_QUEUES_PUSH_SLOT_USES];


void
ngx_queues_push_slot_take(ngx_queues_push_slot_e use)
{
    ngx_queues_push_slot_counts[use]++;

    if (use == NGX_QUEUES_PUSH_SLOT_ATTEMPT) {
        ngx_queues_stat_gauge(NGX_QUEUES_STAT_DELIVERIES, 1);
    }
}


void
ngx_queues_push_slot_release(ngx_queues_push_slot_e use)
{
    ngx_queues_push_slot_counts[use]--;

    if (use == NGX_QUEUES_PUSH_SLOT_ATTEMPT) {
        ngx_queues_stat_gauge(NGX_QUEUES_STAT_DELIVERIES, -1);
    }

    ngx_queues_push_line_run();
}


ngx_uint_t
ngx_queues_push_slots_taken(ngx_queues_push_slot_e use)
{
    return ngx_queues_push_slot_counts[use];
}


ngx_uint_t
ngx_queues_push_slots_used(void)
{
    ngx_uint_t  use, used;

    used = 0;

    for (use = 0; use < NGX_QUEUES_PUSH_SLOT_USES; use++) {
        used += ngx_queues_push_slot_counts[use];
    }

    return used;
}
