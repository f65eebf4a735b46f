
/*
 * Actions that scan the project's queues: the two listings, and DeleteQueue,
 * which first detaches the sources of a dead-letter queue.
 */

#include "ngx_queues_api_sqs.h"


#define NGX_QUEUES_SQS_RESULTS_MAX  1000
#define NGX_QUEUES_SQS_SCAN_PAGE    100


typedef struct {
    ngx_array_t              names;          /* found so far */
    int64_t                  limit;          /* 0: none, and no filter */
    ngx_uint_t               more;
    ngx_queues_api_start_pt  done;

    ngx_str_t                prefix;
    ngx_str_t                dead_letter;    /* UUID; empty: any queue */
    ngx_str_t                after;
} ngx_queues_sqs_scan_t;


static void ngx_queues_sqs_scan_page(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_sqs_detach_next(ngx_queues_api_t *api);


static ngx_queues_sqs_scan_t *
ngx_queues_sqs_scan_create(ngx_queues_sqs_t *sqs, ngx_queues_api_start_pt done)
{
    ngx_queues_sqs_scan_t  *scan;

    scan = ngx_pcalloc(sqs->pool, sizeof(ngx_queues_sqs_scan_t));

    if (scan == NULL
        || ngx_array_init(&scan->names, sqs->pool, 16, sizeof(ngx_str_t))
           != NGX_OK)
    {
        ngx_queues_api_no_memory(sqs->api);
        return NULL;
    }

    scan->done = done;
    sqs->data = scan;

    return scan;
}


static ngx_int_t
ngx_queues_sqs_keep(ngx_queues_sqs_t *sqs, ngx_str_t *copy, ngx_str_t *text)
{
    if (copy) {
        *copy = (ngx_str_t) { text->len, ngx_pstrdup(sqs->pool, text) };
    }

    if (copy == NULL || copy->data == NULL) {
        return ngx_queues_api_no_memory(sqs->api);
    }

    return NGX_OK;
}


static void
ngx_queues_sqs_scan_from(ngx_queues_sqs_t *sqs, ngx_str_t *after)
{
    ngx_queues_api_t *api = sqs->api;
    ngx_queues_sqs_scan_t *scan = sqs->data;

    ngx_queues_store_queue_list_t  args = {
        scan->prefix, *after, NGX_QUEUES_SQS_SCAN_PAGE
    };

    ngx_queues_api_invoke(api, ngx_queues_store_queue_list, &args,
                          ngx_queues_sqs_scan_page);
}


static void
ngx_queues_sqs_scan_page(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_scan_t *scan = sqs->data;
    ngx_queues_store_queue_page_t *page = result->reply;

    ngx_uint_t                 i;
    ngx_queues_store_queue_t  *queue;

    for (i = 0, queue = NULL; i < page->queues.nelts; i++) {
        queue = (ngx_queues_store_queue_t *) page->queues.elts + i;

        if ((scan->dead_letter.len
             && !ngx_queues_text_equal(&scan->dead_letter,
                                       &queue->settings.dead_letter))
            || (scan->limit
                && !ngx_queues_api_permits(api, NULL, &queue->name)))
        {
            continue;
        }

        if (scan->limit && scan->names.nelts == (ngx_uint_t) scan->limit) {
            scan->more = 1;
            break;
        }

        if (ngx_queues_sqs_keep(sqs, ngx_array_push(&scan->names), &queue->name)
            != NGX_OK)
        {
            return;
        }
    }

    if (queue == NULL || !page->more || scan->more) {
        scan->done(api);

    } else if (!ngx_queues_api_abandoned(api)) {
        ngx_queues_sqs_scan_from(sqs, &queue->name);
    }
}


static void
ngx_queues_sqs_found_target(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_scan_t *scan = sqs->data;
    ngx_queues_store_queue_t *queue = result->reply;

    if (ngx_queues_sqs_keep(sqs, &scan->dead_letter, &queue->uuid) == NGX_OK) {
        ngx_queues_sqs_scan_from(sqs, &scan->after);
    }
}


static void
ngx_queues_sqs_scan_sources(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_queue_get, &api->ref,
                          ngx_queues_sqs_found_target);
}


/* a token is the last name returned, so it reveals nothing new */

static void
ngx_queues_sqs_respond_list(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_scan_t *scan = sqs->data;
    ngx_str_t *names = scan->names.elts;

    u_char                       token[2 * NGX_QUEUES_API_QUEUE_NAME_MAX];
    ngx_str_t                    url;
    ngx_uint_t                   i;
    ngx_queues_sqs_collection_t  list = {
        scan->dead_letter.len ? "queueUrls" : "QueueUrls", "QueueUrl", NULL, 0
    };

    ngx_queues_sqs_open_result(sqs);

    for (i = 0; i < scan->names.nelts; i++) {
        url = ngx_queues_sqs_url(sqs, &names[i]);
        ngx_queues_sqs_put_item(&sqs->out, &list, NULL, &url);
    }

    ngx_queues_sqs_close_collection(&sqs->out, &list);

    if (scan->more
        && ngx_queues_sqs_value(&sqs->params, NGX_QUEUES_SQS_MAX_RESULTS)->len)
    {
        ngx_queues_sqs_put_verbatim(&sqs->out, "NextToken", token,
            ngx_hex_dump(token, names[i - 1].data,
                         ngx_min(names[i - 1].len, sizeof(token) / 2)));
    }

    (void) ngx_queues_sqs_respond(sqs);
}


void
ngx_queues_sqs_list_queues(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    ngx_str_t              *token;
    ngx_uint_t              fifo;
    ngx_queues_sqs_scan_t  *scan;

    scan = ngx_queues_sqs_scan_create(sqs, ngx_queues_sqs_respond_list);
    if (scan == NULL) {
        return;
    }

    token = ngx_queues_sqs_value(&sqs->params, NGX_QUEUES_SQS_NEXT_TOKEN);

    scan->limit = NGX_QUEUES_SQS_RESULTS_MAX;
    scan->after.len = token->len / 2;
    scan->after.data = ngx_queues_sqs_alloc(sqs, scan->after.len);

    if (scan->after.data == NULL
        || ngx_queues_sqs_integer(sqs, NGX_QUEUES_SQS_MAX_RESULTS, 1,
                                  NGX_QUEUES_SQS_RESULTS_MAX, &scan->limit)
           != NGX_OK)
    {
        return;
    }

    if (token->len
        && (ngx_queues_base_hex_parse(token, scan->after.data) != NGX_OK
            || ngx_queues_base_queue_name_check(&scan->after, &fifo) != NGX_OK))
    {
        ngx_queues_sqs_invalid(sqs, "NextToken must come from a previous "
                               "response.");
        return;
    }

    if (api->ref.len) {
        ngx_queues_sqs_scan_sources(api);
        return;
    }

    scan->prefix = *ngx_queues_sqs_value(&sqs->params,
                                         NGX_QUEUES_SQS_NAME_PREFIX);

    if (scan->prefix.len > NGX_QUEUES_API_QUEUE_NAME_MAX) {
        ngx_queues_sqs_respond_list(api);
        return;
    }

    ngx_queues_sqs_scan_from(sqs, &scan->after);
}


static void
ngx_queues_sqs_detach_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_OK
        || result->code == NGX_QUEUES_STORE_NO_QUEUE)
    {
        ngx_queues_sqs_detach_next(api);

    } else {
        ngx_queues_sqs_store_error(api, result);
    }
}


static void
ngx_queues_sqs_detach_next(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_scan_t *scan = sqs->data;
    ngx_str_t *names = scan->names.elts;

    ngx_queues_store_update_t  update;

    if (scan->names.nelts == 0) {
        ngx_queues_sqs_delete_queue(api);
        return;
    }

    if (ngx_queues_sqs_ref(sqs, &names[--scan->names.nelts], &update.ref)
        != NGX_OK)
    {
        return;
    }

    ngx_queues_store_settings_init(&update.settings);
    update.settings.max_receives = 0;

    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_update, &update,
                              ngx_queues_sqs_detach_done);
}


static void
ngx_queues_sqs_detach_sources(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;
    ngx_queues_sqs_scan_t *scan = sqs->data;
    ngx_str_t *names = scan->names.elts;

    ngx_uint_t  i;

    static ngx_str_t  update = ngx_string("queues.update");

    for (i = 0; i < scan->names.nelts; i++) {
        if (!ngx_queues_api_permits(api, &update, &names[i])) {
            ngx_queues_sqs_fail(sqs, NGX_QUEUES_API_PERMISSION_DENIED,
                                "Deleting the dead-letter queue \"%V\" needs "
                                "the permission queues.update on all of its "
                                "source queues.", &api->queue);
            return;
        }
    }

    ngx_queues_sqs_detach_next(api);
}


static void
ngx_queues_sqs_delete_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_OK) {
        ngx_queues_sqs_respond_empty(api, result);

    } else if (result->code != NGX_QUEUES_STORE_IN_USE) {
        ngx_queues_sqs_store_error(api, result);

    } else if (ngx_queues_sqs_repeat(api->data) == NGX_OK
               && ngx_queues_sqs_scan_create(api->data,
                                             ngx_queues_sqs_detach_sources))
    {
        ngx_queues_sqs_scan_sources(api);
    }
}


void
ngx_queues_sqs_delete_queue(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_delete, &api->ref,
                              ngx_queues_sqs_delete_done);
}
