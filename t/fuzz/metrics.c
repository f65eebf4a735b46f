
/*
 * Replies to what metrics ask, of any shape, as in store.c: p projects, q the
 * queues of one.  What is told is what is in the reply.
 */

#include "store.h"

#include "../../src/store/maintenance/ngx_queues_store_metrics.c"


/* exactly the roots have a name */

static void
fuzz_projects(ngx_queues_store_known_t *known)
{
    ngx_str_t   *root, name;
    ngx_uint_t   i, valid;

    fuzz_assert(known->roots.nelts + 1 == ngx_max(fuzz_call.reply->nelts, 1));

    for (i = 1, root = known->roots.elts; i <= known->roots.nelts; i++, root++)
    {
        fuzz_assert(fuzz_same(root, &fuzz_call.reply->elts[i].str));

        valid = root->len >= 8 && memcmp(root->data, "ngxq:{", 6) == 0
                && root->data[root->len - 1] == '}';

        fuzz_assert((ngx_queues_store_root_name(root, &name) == NGX_OK)
                    == valid);
        fuzz_assert(!valid || (name.data == root->data + 6
                               && name.len == root->len - 7));
    }
}


static void
fuzz_metrics_queues(ngx_queues_store_scrape_t *metrics)
{
    ngx_uint_t                         i;
    ngx_queues_redis_reply_t          *elts;
    ngx_queues_store_metrics_queue_t  *queue;

    elts = fuzz_call.reply->elts;

    fuzz_assert(metrics->queue_count == fuzz_unsigned(&elts[1])
                && metrics->totals.expired == fuzz_unsigned(&elts[2])
                && metrics->totals.dead_lettered == fuzz_unsigned(&elts[3])
                && metrics->totals.dropped == fuzz_unsigned(&elts[4]));
    fuzz_assert(fuzz_call.told == (fuzz_unsigned(&elts[5]) != 0));

    fuzz_assert(metrics->bytes == elts[6].integer);

    /* only an unfinished measurement makes something due */

    fuzz_assert(fuzz_call.notes == (fuzz_unsigned(&elts[7]) != 0));
    fuzz_call.notes = 0;

    elts += 9 + 3 * metrics->largest.nelts;

    for (i = 0; i < metrics->queues.nelts; i++) {
        queue = (ngx_queues_store_metrics_queue_t *) metrics->queues.elts + i;

        fuzz_assert(fuzz_same(&queue->name, &elts[0].str)
                    && fuzz_same(&queue->kind, &elts[1].str)
                    && queue->counts.visible == elts[2].integer
                    && queue->counts.in_flight == elts[3].integer
                    && queue->counts.delayed == elts[4].integer
                    && queue->counts.oldest == elts[5].integer
                    && queue->totals.sent == fuzz_unsigned(&elts[6])
                    && queue->totals.acknowledged == fuzz_unsigned(&elts[7])
                    && queue->totals.expired == fuzz_unsigned(&elts[8])
                    && queue->totals.dead_lettered == fuzz_unsigned(&elts[9])
                    && queue->totals.dropped == fuzz_unsigned(&elts[10])
                    && queue->counts.retrying == elts[11].integer
                    && queue->totals.failed_attempts == fuzz_unsigned(&elts[12])
                    && queue->paused == elts[14].integer);

        elts += 22 + 7 * queue->verdict.problems.nelts;
    }

    fuzz_assert(elts == fuzz_call.reply->elts + fuzz_call.reply->nelts);
}


static void
fuzz_result(void *data, ngx_queues_store_result_t *result)
{
    fuzz_call.results++;

    if (result->code != NGX_QUEUES_STORE_OK) {
        return;
    }

    /* both replies start with the cursor */

    fuzz_assert(result->reply);
    fuzz_assert(fuzz_same(result->reply,
                          fuzz_call.reply->type == NGX_QUEUES_REDIS_ARRAY
                          ? &fuzz_call.reply->elts[0].str
                          : &fuzz_call.reply->str));

    if (*(u_char *) data == 'p') {
        fuzz_projects(result->reply);

    } else {
        fuzz_metrics_queues(result->reply);
    }
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    u_char      operation;
    ngx_int_t   rc;
    ngx_str_t   bytes;
    ngx_uint_t  late;

    ngx_queues_store_page_args_t  args = { fuzz_ref, 50 };

    if (size == 0 || data[0] == '\0') {
        return 0;
    }

    bytes = fuzz_input(data, size, &operation, &late);

    switch (operation) {

    case 'p':
        rc = ngx_queues_store_known_list(ngx_queues_store_known_key(), &args,
                                         fuzz_result, &operation);
        break;

    case 'q':
        rc = ngx_queues_store_metrics_queues(&fuzz_root, &args, fuzz_result,
                                             &operation);
        break;

    default:
        rc = NGX_DECLINED;
    }

    if (rc == NGX_OK) {
        (void) fuzz_answer(&bytes, late);

        fuzz_assert(fuzz_call.results == 1);
        fuzz_assert(fuzz_call.notes == 0);
    }

    fuzz_assert(fuzz_pools == 0);

    free(bytes.data);

    return 0;
}
