
/* The queue list.  "view=full" adds counts and subscription health. */

#include "ngx_queues_api_queues.h"
#include "../core/ngx_queues_api_problems.h"
#include "../core/ngx_queues_api_push_status.h"
#include "../../store/queue/ngx_queues_store_status.h"


/* tokens of this list are marked with their project alone */
#define NGX_QUEUES_API_LIST_KIND  ""


/* a store result does not outlive its handler, so queues are kept as JSON */
typedef struct {
    ngx_queues_json_t  out;
    ngx_str_t          last;            /* empty: no page follows */
    ngx_uint_t         full;
    ngx_uint_t         schedules;       /* "view=schedules" */
    ngx_uint_t         nqueues;
    ngx_uint_t         ndone;
    ngx_str_t          ids[NGX_QUEUES_API_PAGE_MAX];
    ngx_str_t          members[NGX_QUEUES_API_PAGE_MAX];
} ngx_queues_api_list_t;


static void ngx_queues_api_list_step(ngx_queues_api_t *api);


/* adds only what other operations would show to this credential */

static void
ngx_queues_api_list_status(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_status_t *status)
{
    static ngx_str_t  get = ngx_string("queues.get");
    static ngx_str_t  subscriptions = ngx_string("queues.subscriptions.list");

    ngx_queues_api_subscription_diagnose(api, &status->push);

    if (ngx_queues_api_permits(api, &get, &status->name)) {
        ngx_queues_api_counts_write(out, &status->counts, &status->totals);
        ngx_queues_api_verdict_write(api, out, &status->name, &status->totals,
                                     &status->verdict);
    }

    if (!ngx_queues_api_permits(api, &subscriptions, &status->name)) {
        return;
    }

    if (status->push.id.len == 0) {
        ngx_queues_json_null(out, "subscription");
        return;
    }

    ngx_queues_json_object(out, "subscription");
    ngx_queues_json_format(out, "subscription", "qsb_%V", &status->push.id);
    ngx_queues_json_cstring(out, "state",
                            status->push.paused ? "paused" : "active");
    ngx_queues_api_status_write(out, "status", &status->push);
    ngx_queues_json_end_object(out);
}


static void
ngx_queues_api_list_statuses(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_list_t *list = api->data;
    ngx_queues_store_statuses_t *reply = result->reply;
    ngx_queues_store_status_t *status = reply->queues.elts;

    ngx_uint_t  i;

    for (i = 0; i < reply->queues.nelts && list->ndone < list->nqueues; i++) {
        ngx_queues_json_object(&list->out, NULL);
        ngx_queues_json_raw(&list->out, NULL, &list->members[list->ndone++]);

        if (status[i].name.len) {
            ngx_queues_api_list_status(api, &list->out, &status[i]);
        }

        ngx_queues_json_end_object(&list->out);
    }

    ngx_queues_api_list_step(api);
}


static void
ngx_queues_api_list_step(ngx_queues_api_t *api)
{
    ngx_queues_api_list_t *list = api->data;

    ngx_queues_store_statuses_t  args;

    if (list->ndone == list->nqueues) {
        ngx_queues_api_page_respond(api, NGX_QUEUES_API_LIST_KIND, &list->out,
                                    list->last.len ? &list->last : NULL);
        return;
    }

    if (ngx_queues_api_abandoned(api)) {
        return;
    }

    args.queues.elts = &list->ids[list->ndone];
    args.queues.nelts = list->nqueues - list->ndone;

    ngx_queues_api_invoke(api, ngx_queues_store_queue_status, &args,
                          ngx_queues_api_list_statuses);
}


/* Writes a queue, or for the full view keeps it until its status is known. */

static ngx_int_t
ngx_queues_api_list_add(ngx_queues_api_t *api, ngx_queues_store_queue_t *queue)
{
    ngx_queues_api_list_t *list = api->data;

    ngx_str_t          *id;
    ngx_queues_json_t   members;

    if (!list->full) {
        ngx_queues_json_object(&list->out, NULL);
        ngx_queues_api_queue_write(api, &list->out, queue);
        ngx_queues_json_end_object(&list->out);
        return NGX_OK;
    }

    id = &list->ids[list->nqueues];

    id->len = queue->id.len;
    id->data = ngx_pstrdup(api->op->pool, &queue->id);
    if (id->data == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_api_json(api, &members, 256);
    ngx_queues_api_queue_write(api, &members, queue);

    return ngx_queues_json_finish(&members, &list->members[list->nqueues++]);
}


/* Queues that the principal may not list are left out; the page is short. */

static void
ngx_queues_api_list_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_list_t *list = api->data;
    ngx_queues_store_queue_page_t *page = result->reply;
    ngx_queues_store_queue_t *queues = page->queues.elts;

    ngx_uint_t  i, n;

    n = ngx_min(page->queues.nelts, NGX_QUEUES_API_PAGE_MAX);

    ngx_queues_api_begin(api, &list->out, n * 512);
    ngx_queues_json_array(&list->out, "queues");

    for (i = 0; i < n && !list->schedules; i++) {
        if (ngx_queues_api_permits(api, NULL, &queues[i].name)
            && ngx_queues_api_list_add(api, &queues[i]) != NGX_OK)
        {
            ngx_queues_api_no_memory(api);
            return;
        }
    }

    if (page->more && n) {
        list->last.len = queues[n - 1].name.len;
        list->last.data = ngx_pstrdup(api->op->pool, &queues[n - 1].name);

        if (list->last.data == NULL) {
            ngx_queues_api_no_memory(api);
            return;
        }
    }

    if (list->schedules) {
        ngx_queues_api_scheduler->list(api, &list->out, queues, n,
                                       ngx_queues_api_list_step);
        return;
    }

    ngx_queues_api_list_step(api);
}


void
ngx_queues_api_list(ngx_queues_api_t *api)
{
    ngx_str_t                       values[4], after;
    ngx_str_t                      *prefix = &values[0], *view = &values[1];
    ngx_uint_t                      size;
    ngx_queues_api_list_t          *list;
    ngx_queues_store_queue_list_t   args;

    static const ngx_str_t  names[] = {
        ngx_string("prefix"), ngx_string("view"), NGX_QUEUES_API_PAGE_NAMES
    };

    list = ngx_queues_api_context(api, sizeof(ngx_queues_api_list_t));

    if (list == NULL || ngx_queues_api_query(api, names, 4, values) != NGX_OK) {
        return;
    }

    if (prefix->len > NGX_QUEUES_API_QUEUE_NAME_MAX) {
        ngx_queues_api_invalid_input(api, "query parameter", &names[0],
                                     "must have at most 80 characters");
        return;
    }

    if (ngx_queues_api_page(api, NGX_QUEUES_API_LIST_KIND, &values[2], &size,
                            &after)
        != NGX_OK)
    {
        return;
    }

    list->full = view->data && ngx_queues_text_is(view, "full");
    list->schedules = view->data && ngx_queues_text_is(view, "schedules");

    if (view->data && !list->full && !list->schedules) {
        ngx_queues_api_invalid_input(api, "query parameter", &names[1],
                                  "must be \"full\", \"schedules\" or absent");
        return;
    }

    api->reply = ngx_queues_api_list_done;

    args = (ngx_queues_store_queue_list_t) { *prefix, after, size };

    ngx_queues_api_started(api,
        ngx_queues_store_queue_list(&api->root, &args, ngx_queues_api_done,
                                    api));
}
