
/*
 * StreamingPull: counts a stream's outstanding messages.  Acks can reach any
 * node, so the count is an upper bound that lease checks in Redis bring down.
 * The checks also show when a silent client lets its leases expire.
 */

#include "ngx_queues_api_pubsub_grpc_stream.h"


/* ms between checks of a batch whose acks go to another tag's mailbox */
#define NGX_QUEUES_PUBSUB_FLOW_POLL   1000

/* ms after a check for which its mailbox is relied on */
#define NGX_QUEUES_PUBSUB_FLOW_TTL    60000

/*
 * A stream stops pulling so many ms before a silent client's lease expires, or
 * it could lease the same message again.
 */
#define NGX_QUEUES_PUBSUB_FLOW_GUARD  1000


typedef struct {
    ngx_queues_base_spot_t      spot;
    size_t                      size;
} ngx_queues_pubsub_lease_t;


/* the messages of one pull */

typedef struct {
    ngx_rbtree_node_t           by_token;
    ngx_rbtree_node_t           by_due;         /* of its next check */
    ngx_queues_store_place_t    place;
    uint64_t                    token;
    ngx_uint_t                  sent;
    ngx_uint_t                  n;
    unsigned                    expiring:1;
    unsigned                    unreported:1;   /* reports may be missing */
    ngx_queues_pubsub_lease_t   leases[];
} ngx_queues_pubsub_batch_t;


#define ngx_queues_pubsub_batch(node, link)                                   \
    ngx_rbtree_data(node, ngx_queues_pubsub_batch_t, link)

/* acks of a batch with an earlier tag are reported to another mailbox */
#define ngx_queues_pubsub_flow_reported(flow, batch)                          \
    (ngx_queues_store_stream_tag((batch)->token)                              \
     == ngx_queues_store_stream_tag((flow)->pull.token))


static void ngx_queues_pubsub_flow_report(ngx_queues_pubsub_flow_t *flow,
    uint64_t token, uint64_t settled);
static void ngx_queues_pubsub_flow_keep(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_pubsub_batch_t *batch, u_char *leased, ngx_msec_t ms);
static void ngx_queues_pubsub_flow_schedule(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_pubsub_batch_t *batch, ngx_msec_t ms);
static ngx_rbtree_node_t *ngx_queues_pubsub_flow_first(ngx_rbtree_t *tree);
static void ngx_queues_pubsub_flow_cleanup(void *data);


ngx_int_t
ngx_queues_pubsub_flow_init(ngx_queues_pubsub_flow_t *flow, ngx_pool_t *pool,
    int64_t max_messages, int64_t max_bytes)
{
    ngx_pool_cleanup_t  *cln;

    flow->max_messages = max_messages > 0 ? max_messages : INT64_MAX;
    flow->max_bytes = max_bytes > 0 ? max_bytes : INT64_MAX;

    ngx_rbtree_init(&flow->by_token, &flow->sentinels[0],
                    ngx_rbtree_insert_value);
    ngx_rbtree_init(&flow->by_due, &flow->sentinels[1],
                    ngx_rbtree_insert_timer_value);

    cln = ngx_pool_cleanup_add(pool, 0);
    if (cln == NULL) {
        return NGX_ERROR;
    }

    cln->handler = ngx_queues_pubsub_flow_cleanup;
    cln->data = flow;

    return ngx_queues_store_stream_init(&flow->pull);
}


ngx_int_t
ngx_queues_pubsub_flow_add(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_store_result_t *result, size_t *sizes)
{
    ngx_queues_store_received_t *received = result->reply;

    ngx_uint_t                  i, n;
    ngx_queues_pubsub_batch_t  *batch;

    flow->pull.token++;

    n = received->nmessages;

    batch = ngx_alloc(sizeof(ngx_queues_pubsub_batch_t)
                      + n * sizeof(ngx_queues_pubsub_lease_t), ngx_cycle->log);
    if (batch == NULL) {
        return NGX_ERROR;
    }

    *batch = (ngx_queues_pubsub_batch_t) {
        .place = result->place, .token = result->token, .sent = n, .n = n
    };

    for (i = 0; i < n; i++) {
        batch->leases[i].spot = received->messages[i].spot;
        batch->leases[i].size = sizes[i];

        flow->bytes += (int64_t) sizes[i];
    }

    flow->messages += (int64_t) n;
    flow->unchecked += n;

    batch->by_token.key = (ngx_rbtree_key_t) batch->token;
    batch->by_due.key = ngx_current_msec + flow->pull.deadline * 1000
                        - NGX_QUEUES_PUBSUB_FLOW_GUARD;

    ngx_rbtree_insert(&flow->by_token, &batch->by_token);
    ngx_rbtree_insert(&flow->by_due, &batch->by_due);

    return NGX_OK;
}


ngx_int_t
ngx_queues_pubsub_flow_check(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_api_t *api, ngx_queues_store_done_pt done)
{
    ngx_uint_t                        i, n;
    ngx_rbtree_node_t                *node;
    ngx_queues_pubsub_batch_t        *batch;
    ngx_queues_store_sub_receipts_t   args;

    static ngx_queues_store_receipt_t  receipts[NGX_QUEUES_STORE_PUBSUB_MAX];

    n = 0;
    flow->checking = 0;
    flow->unchecked = 0;

    flow->checked = flow->pull;
    flow->checked_at = ngx_current_msec;

    for (node = ngx_queues_pubsub_flow_first(&flow->by_due);
         node && (ngx_msec_int_t) (node->key - ngx_current_msec) <= 0;
         node = ngx_rbtree_next(&flow->by_due, node))
    {
        batch = ngx_queues_pubsub_batch(node, by_due);

        if (n + batch->n > NGX_QUEUES_STORE_PUBSUB_MAX) {
            /* another check must follow */
            flow->unchecked = NGX_QUEUES_STORE_PUBSUB_MAX;
            break;
        }

        for (i = 0; i < batch->n; i++, n++) {
            receipts[n].place = batch->place;
            receipts[n].token = batch->token;
            receipts[n].spot = batch->leases[i].spot;
        }

        flow->checking++;
    }

    args.name = api->queue;
    args.tag = ngx_queues_store_stream_tag(flow->pull.token);
    args.owner = flow->pull.owner;
    args.deadline = flow->pull.deadline;
    args.receipts.elts = receipts;
    args.receipts.nelts = n;

    return ngx_queues_store_sub_leases(&api->root, &args, done, api);
}


ngx_int_t
ngx_queues_pubsub_flow_checked(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_sub_leases_t *leases = result->reply;

    uint64_t                          ended;
    ngx_uint_t                        i;
    ngx_rbtree_node_t                *node;
    ngx_queues_pubsub_batch_t        *batch;
    ngx_queues_store_lease_group_t   *group;
    ngx_queues_store_lease_report_t  *reports;

    ended = 0;
    group = leases->groups.elts;
    reports = leases->reports.elts;

    if (leases->groups.nelts != flow->checking) {
        return NGX_ERROR;
    }

    /* each checked batch moves behind the others, or is removed */

    for ( /* void */ ; flow->checking; flow->checking--, group++) {
        node = ngx_rbtree_min(flow->by_due.root, flow->by_due.sentinel);
        batch = ngx_queues_pubsub_batch(node, by_due);

        if (group->leased.len != batch->n) {
            return NGX_ERROR;
        }

        if (!batch->unreported && ngx_queues_pubsub_flow_reported(flow, batch)
            && memchr(group->leased.data, '0', batch->n))
        {
            ended = ngx_max(ended, batch->token + 1);
        }

        ngx_queues_pubsub_flow_keep(flow, batch, group->leased.data,
                                    group->expires_in + 1);
    }

    if (leases->mailbox == NGX_QUEUES_STORE_MAILBOX_TAKEN) {
        flow->silent_from = 0;
        return ngx_queues_store_stream_init(&flow->pull);
    }

    for (i = 0; i < leases->reports.nelts; i++) {
        ngx_queues_pubsub_flow_report(flow, reports[i].token, reports[i].count);
    }

    if (leases->mailbox == NGX_QUEUES_STORE_MAILBOX_CREATED) {
        for (node = ngx_queues_pubsub_flow_first(&flow->by_token);
             node;
             node = ngx_rbtree_next(&flow->by_token, node))
        {
            batch = ngx_queues_pubsub_batch(node, by_token);
            batch->unreported = 1;
            ngx_queues_pubsub_flow_schedule(flow, batch, 0);
        }

        return NGX_OK;
    }

    /* a lease that ended without a report has expired */

    return ended > flow->silent_from ? NGX_DECLINED : NGX_OK;
}


ngx_msec_int_t
ngx_queues_pubsub_flow_delay(ngx_queues_pubsub_flow_t *flow)
{
    ngx_msec_int_t      due, age;
    ngx_rbtree_node_t  *node;

    node = ngx_queues_pubsub_flow_first(&flow->by_due);

    if (node == NULL) {
        return NGX_QUEUES_PUBSUB_STREAM_IDLE;
    }

    /* the mailbox is missing or out of date */

    if (flow->checked.deadline != flow->pull.deadline
        || ngx_queues_store_stream_tag(flow->checked.token)
           != ngx_queues_store_stream_tag(flow->pull.token))
    {
        return 0;
    }

    due = (ngx_msec_int_t) (node->key - ngx_current_msec);
    age = (ngx_msec_int_t) (ngx_current_msec - flow->checked_at);

    /* each report makes a batch due, which must not keep a stream from pulls */

    if (!ngx_queues_pubsub_flow_full(flow)) {
        due = ngx_max(due, NGX_QUEUES_PUBSUB_FLOW_GUARD / 2 - age);
    }

    return ngx_min(due, NGX_QUEUES_PUBSUB_FLOW_TTL - age);
}


/* a batch that one call has settled completely needs no check */

static void
ngx_queues_pubsub_flow_report(ngx_queues_pubsub_flow_t *flow, uint64_t token,
    uint64_t settled)
{
    ngx_rbtree_key_t            key;
    ngx_rbtree_node_t          *node;
    ngx_queues_pubsub_batch_t  *batch;

    flow->silent_from = ngx_max(flow->silent_from, token + 1);

    key = (ngx_rbtree_key_t) token;
    node = flow->by_token.root;

    while (node != flow->by_token.sentinel && node->key != key) {
        node = (key < node->key) ? node->left : node->right;
    }

    if (node == flow->by_token.sentinel) {
        return;
    }

    batch = ngx_queues_pubsub_batch(node, by_token);

    if (settled == batch->sent) {
        ngx_queues_pubsub_flow_keep(flow, batch, NULL, 0);

    } else {
        ngx_queues_pubsub_flow_schedule(flow, batch, 0);
    }
}


/*
 * Keeps the messages that are marked "1", and frees the batch if none is.  The
 * first of their leases expires in "ms".
 */

static void
ngx_queues_pubsub_flow_keep(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_pubsub_batch_t *batch, u_char *leased, ngx_msec_t ms)
{
    ngx_uint_t  i, kept;

    for (i = 0, kept = 0; i < batch->n; i++) {
        if (leased && leased[i] == '1') {
            batch->leases[kept++] = batch->leases[i];

        } else {
            flow->messages--;
            flow->bytes -= (int64_t) batch->leases[i].size;
        }
    }

    batch->n = kept;

    flow->expiring -= batch->expiring;
    batch->expiring = 0;
    batch->unreported = 0;

    if (kept && batch->token >= flow->silent_from) {
        if (ms > NGX_QUEUES_PUBSUB_FLOW_GUARD + 1) {
            ms -= NGX_QUEUES_PUBSUB_FLOW_GUARD;

        } else {
            batch->expiring = 1;
            flow->expiring++;
        }
    }

    if (kept) {
        ngx_queues_pubsub_flow_schedule(flow, batch, ms);
        return;
    }

    ngx_rbtree_delete(&flow->by_token, &batch->by_token);
    ngx_rbtree_delete(&flow->by_due, &batch->by_due);

    ngx_free(batch);
}


static void
ngx_queues_pubsub_flow_schedule(ngx_queues_pubsub_flow_t *flow,
    ngx_queues_pubsub_batch_t *batch, ngx_msec_t ms)
{
    if (!ngx_queues_pubsub_flow_reported(flow, batch)) {
        ms = ngx_min(ms, NGX_QUEUES_PUBSUB_FLOW_POLL);
    }

    ngx_rbtree_delete(&flow->by_due, &batch->by_due);

    batch->by_due.key = ngx_current_msec + ms;

    ngx_rbtree_insert(&flow->by_due, &batch->by_due);
}


static ngx_rbtree_node_t *
ngx_queues_pubsub_flow_first(ngx_rbtree_t *tree)
{
    return tree->root == tree->sentinel
           ? NULL : ngx_rbtree_min(tree->root, tree->sentinel);
}


static void
ngx_queues_pubsub_flow_cleanup(void *data)
{
    ngx_queues_pubsub_flow_t *flow = data;

    ngx_queues_pubsub_batch_t  *batch;

    while (flow->by_token.root != flow->by_token.sentinel) {
        batch = ngx_queues_pubsub_batch(flow->by_token.root, by_token);
        ngx_queues_pubsub_flow_keep(flow, batch, NULL, 0);
    }
}
