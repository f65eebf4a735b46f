
/* Operations on many messages, by id or on all: redrive, delete and run-now. */

#include "ngx_queues_api_messages.h"
#include "ngx_queues_api_search.h"


#define NGX_QUEUES_API_REDRIVE_MAX   1000   /* messages of a request */
#define NGX_QUEUES_API_REDRIVE_STEP  100    /* and of a call */
#define NGX_QUEUES_API_UNTIL_MAX     INT64_C(9999999999999)


typedef struct {
    ngx_queues_api_search_t    search;     /* without ids: all messages */
    int64_t                    moved;
    int64_t                    until;      /* ms; 0 unless more steps follow */
    const char                *count_field;
    ngx_uint_t                 is_run_now;
} ngx_queues_api_redrive_t;


typedef struct {
    ngx_queues_api_input_t     destination;
    ngx_queues_api_input_t     ids;
    ngx_queues_api_input_t     keys;
    int64_t                    until;
} ngx_queues_api_redrive_input_t;


static void ngx_queues_api_redrive_step(ngx_queues_api_t *api);
static void ngx_queues_api_run_now_step(ngx_queues_api_t *api,
    ngx_queues_store_run_now_reply_t *previous);


static ngx_int_t
ngx_queues_api_redrive_id(ngx_queues_api_input_t *item, void *lookup)
{
    u_char     buf[NGX_QUEUES_BASE_UUID_LEN];
    ngx_str_t  id = { 0, buf };

    if (item->value.type == NGX_QUEUES_BASE_JSON_STRING
        && ngx_queues_base_json_decoded_length(&item->value.raw) == sizeof(buf))
    {
        id.len = ngx_queues_base_json_decode(buf, &item->value.raw) - buf;
    }

    return ngx_queues_store_lookup_add(lookup, &id) == NGX_OK
           ? NGX_OK
           : ngx_queues_api_reject(item, "must be a messageId (a UUID)");
}


static const ngx_queues_api_array_t  ngx_queues_api_redrive_ids = {
    1, NGX_QUEUES_STORE_LOOKUP_MAX, NGX_QUEUES_BASE_JSON_NULL,
    ngx_queues_api_redrive_id, "1 to 100 message ids"
};

static const ngx_queues_api_cause_t  ngx_queues_api_redrive_causes[] = {
    { NGX_QUEUES_STORE_NO_DESTINATION, "destinationQueueId",
      "must name an existing queue in this project" },
    { NGX_QUEUES_STORE_DESTINATION_KIND, "destinationQueueId",
      "must name a queue of the same kind (standard or fifo)" },
    { NGX_QUEUES_STORE_DESTINATION_SELF, "destinationQueueId",
      "must name a different queue" },
    { .field = NULL }
};


static void
ngx_queues_api_redrive_failures(ngx_queues_json_t *out,
    ngx_queues_store_lookup_t *lookup, const char *wrong_state)
{
    ngx_uint_t   i;
    const char  *error;

    ngx_queues_json_array(out, "failed");

    for (i = 0; i < lookup->nids; i++) {

        switch (lookup->outcomes[i]) {

        case NGX_QUEUES_STORE_LOOKUP_DONE:
            continue;

        case NGX_QUEUES_STORE_LOOKUP_VISIBLE:
        case NGX_QUEUES_STORE_LOOKUP_IN_FLIGHT:
        case NGX_QUEUES_STORE_LOOKUP_DELAYED:
            error = wrong_state;
            break;

        case NGX_QUEUES_STORE_LOOKUP_NO_SOURCE:
            error = "no_source_queue";
            break;

        default:
            error = "message_not_found";
        }

        ngx_queues_json_object(out, NULL);
        ngx_queues_json_printed(out, "messageId", lookup->ids[i],
                                lookup->ids[i] + NGX_QUEUES_BASE_UUID_LEN);
        ngx_queues_json_cstring(out, "error", error);
        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);
}


static void
ngx_queues_api_redrive_respond(ngx_queues_api_t *api, int64_t remaining)
{
    ngx_queues_api_redrive_t *redrive = api->data;

    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_int(&out, redrive->count_field, redrive->moved);
    ngx_queues_json_int(&out, "remaining", remaining);

    if (redrive->until) {
        ngx_queues_json_int(&out, "until", redrive->until);
    }

    if (redrive->search.lookup.nids || redrive->is_run_now) {
        ngx_queues_api_redrive_failures(&out, &redrive->search.lookup,
                                        redrive->is_run_now
                                        ? "message_not_waiting"
                                        : "message_not_visible");
    }

    api->op->note->messages = redrive->moved;

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


static void
ngx_queues_api_redrive_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_redrive_t *redrive = api->data;

    int64_t                       remaining;
    ngx_uint_t                    i, more;
    ngx_queues_store_scan_t      *scan;
    ngx_queues_store_redriven_t  *step;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_blame(api, result, ngx_queues_api_redrive_causes);
        return;
    }

    if (redrive->search.lookup.nids) {
        scan = result->reply;

        for (i = 0; i < scan->outcomes.len; i++) {
            redrive->moved +=
                (scan->outcomes.data[i] == NGX_QUEUES_STORE_LOOKUP_DONE);
        }

        remaining = redrive->is_run_now ? 0 : scan->remaining;
        more = (ngx_queues_store_lookup_advance(&redrive->search.lookup, scan)
                == NGX_AGAIN);

    } else {
        step = result->reply;

        redrive->moved += step->moved;
        redrive->until = step->more ? step->began : 0;
        remaining = step->remaining;
        more = (step->more && redrive->moved < NGX_QUEUES_API_REDRIVE_MAX);
    }

    if (more) {
        ngx_queues_api_redrive_step(api);

    } else {
        ngx_queues_api_redrive_respond(api, remaining);
    }
}


/* a bounded step at a time: others have their turns in between */

static void
ngx_queues_api_redrive_step(ngx_queues_api_t *api)
{
    ngx_queues_api_redrive_t *redrive = api->data;

    ngx_queues_store_redrive_t  args = {
        api->ref, redrive->search.lookup.destination,
        ngx_min(NGX_QUEUES_API_REDRIVE_MAX - redrive->moved,
                NGX_QUEUES_API_REDRIVE_STEP),
        redrive->until
    };

    api->reply = ngx_queues_api_redrive_done;

    if (redrive->search.lookup.nids) {
        ngx_queues_api_search_step(api, &redrive->search);
        return;
    }

    ngx_queues_api_started(api,
        ngx_queues_store_queue_redrive(&api->root, &args,
                                       ngx_queues_api_done_any, api));
}


void
ngx_queues_api_redrive(ngx_queues_api_t *api)
{
    ngx_queues_api_redrive_t        *redrive;
    ngx_queues_api_redrive_input_t   in;

    /* checked later, because errors in the ids come first */

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("destinationQueueId", ngx_queues_api_read_later,
                             ngx_queues_api_redrive_input_t, destination,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("messageIds", ngx_queues_api_read_later,
                             ngx_queues_api_redrive_input_t, ids,
                             .flags = NGX_QUEUES_API_ALWAYS,
                             .data = &ngx_queues_api_redrive_ids),
        ngx_queues_api_field("until", ngx_queues_api_read_integer,
                             ngx_queues_api_redrive_input_t, until,
                             .min = 1, .max = NGX_QUEUES_API_UNTIL_MAX),
        ngx_queues_api_null_field
    };

    in.until = 0;
    redrive = ngx_queues_api_context(api, sizeof(ngx_queues_api_redrive_t));

    /* null ids are invalid: an empty list must not move every message */

    if (redrive == NULL
        || ngx_queues_api_read_body(api, &ngx_queues_api_strict, 1, fields, &in)
           != NGX_OK
        || (in.ids.value.raw.data != NULL
            && ngx_queues_api_read_array(&in.ids, &redrive->search.lookup)
               != NGX_OK)
        || (!ngx_queues_api_absent(&in.destination)
            && ngx_queues_api_read_ref(&in.destination,
                                       &redrive->search.lookup.destination)
               != NGX_OK))
    {
        return;
    }

    if (in.until && redrive->search.lookup.nids) {
        (void) ngx_queues_api_reject(&in.ids, "cannot be combined with "
                                     "\"until\"");
        return;
    }

    redrive->until = in.until;
    redrive->count_field = "moved";
    redrive->search.lookup.function =
                                    &ngx_queues_store_message_redrive_function;

    ngx_queues_api_with_other(api, &redrive->search.lookup.destination,
                              ngx_queues_api_redrive_step);
}


/* One search finds all ids; a request per id would scan the queue for each. */

void
ngx_queues_api_delete_messages(ngx_queues_api_t *api)
{
    ngx_queues_api_redrive_t        *removal;
    ngx_queues_api_redrive_input_t   in;

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("messageIds", ngx_queues_api_read_later,
                             ngx_queues_api_redrive_input_t, ids,
                             .flags = NGX_QUEUES_API_ALWAYS,
                             .data = &ngx_queues_api_redrive_ids),
        ngx_queues_api_field("keys", ngx_queues_api_read_later,
                             ngx_queues_api_redrive_input_t, keys,
                             .flags = NGX_QUEUES_API_ALWAYS,
                             .data = &ngx_queues_api_listed_keys),
        ngx_queues_api_null_field
    };

    if (ngx_queues_api_read_body(api, &ngx_queues_api_strict, 1, fields, &in)
        != NGX_OK)
    {
        return;
    }

    if (!ngx_queues_api_absent(&in.keys)) {
        if (ngx_queues_api_absent(&in.ids)) {
            ngx_queues_api_delete_keys(&in.keys);

        } else {
            (void) ngx_queues_api_reject(&in.keys, "cannot be combined with "
                                         "\"messageIds\"");
        }

        return;
    }

    removal = ngx_queues_api_context(api, sizeof(ngx_queues_api_redrive_t));

    if (removal == NULL
        || ngx_queues_api_read_array(&in.ids, &removal->search.lookup)
           != NGX_OK)
    {
        return;
    }

    removal->count_field = "deleted";
    removal->search.lookup.function = &ngx_queues_store_message_delete_function;

    ngx_queues_api_redrive_step(api);
}


static void
ngx_queues_api_run_now_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_redrive_t *run = api->data;
    ngx_queues_store_run_now_reply_t *step = result->reply;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_store_error(api, result);
        return;
    }

    run->moved += (int64_t) step->due;

    if (step->cursor.len) {
        ngx_queues_api_run_now_step(api, step);

    } else {
        ngx_queues_api_redrive_respond(api, (int64_t) step->remaining);
    }
}


static void
ngx_queues_api_run_now_step(ngx_queues_api_t *api,
    ngx_queues_store_run_now_reply_t *previous)
{
    ngx_queues_api_redrive_t *run = api->data;

    ngx_queues_store_run_now_t  args = {
        api->ref, previous->cursor, NGX_QUEUES_API_REDRIVE_MAX - run->moved,
        previous->remaining
    };

    api->reply = ngx_queues_api_run_now_done;

    ngx_queues_api_started(api,
        ngx_queues_store_run_now(&api->root, &args, ngx_queues_api_done_any,
                                 api));
}


void
ngx_queues_api_run_now(ngx_queues_api_t *api)
{
    ngx_queues_api_redrive_t        *run;
    ngx_queues_api_redrive_input_t   in;

    /* null ids are invalid, as in a redrive */

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("messageIds", ngx_queues_api_read_later,
                             ngx_queues_api_redrive_input_t, ids,
                             .flags = NGX_QUEUES_API_ALWAYS,
                             .data = &ngx_queues_api_redrive_ids),
        ngx_queues_api_null_field
    };

    run = ngx_queues_api_context(api, sizeof(ngx_queues_api_redrive_t));

    if (run == NULL
        || ngx_queues_api_read_body(api, &ngx_queues_api_strict, 1, fields, &in)
           != NGX_OK)
    {
        return;
    }

    run->count_field = "due";
    run->is_run_now = 1;
    run->search.lookup.function = &ngx_queues_store_message_run_now_function;

    if (in.ids.value.raw.data == NULL) {
        ngx_queues_api_run_now_step(api,
            &(ngx_queues_store_run_now_reply_t) { .cursor = ngx_string("") });

    } else if (ngx_queues_api_read_array(&in.ids, &run->search.lookup)
               == NGX_OK)
    {
        ngx_queues_api_redrive_step(api);
    }
}
