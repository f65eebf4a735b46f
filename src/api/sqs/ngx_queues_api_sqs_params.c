
/*
 * Parameter checks and batch handling that several actions share.
 */

#include "ngx_queues_api_sqs.h"
#include "../../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_SQS_TOKEN_MAX     128
#define NGX_QUEUES_SQS_ENTRY_ID_MAX  80

#define ngx_queues_sqs_parent(sqs)                                            \
    ((sqs)->entry ? (sqs)->entry->params : &(sqs)->params)


void *
ngx_queues_sqs_alloc(ngx_queues_sqs_t *sqs, size_t size)
{
    void  *p;

    p = ngx_pcalloc(sqs->pool, size);

    if (p == NULL) {
        ngx_queues_api_no_memory(sqs->api);
    }

    return p;
}


ngx_int_t
ngx_queues_sqs_repeat(ngx_queues_sqs_t *sqs)
{
    if (sqs->api->repeats++ < NGX_QUEUES_SQS_REPEATS_MAX) {
        return NGX_OK;
    }

    return ngx_queues_sqs_fail(sqs, NGX_QUEUES_API_UNAVAILABLE,
                               "Queue \"%V\" is being changed concurrently. "
                               "Retry the request.", &sqs->api->queue);
}


ngx_queues_sqs_param_t *
ngx_queues_sqs_required(ngx_queues_sqs_t *sqs, ngx_queues_sqs_member_e member)
{
    ngx_queues_sqs_param_t  *param;

    param = ngx_queues_sqs_param(ngx_queues_sqs_parent(sqs), member);

    if (param->value.len || param->count) {
        return param;
    }

    ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_MISSING_PARAMETER,
                        "%V is required and must not be empty.",
                        ngx_queues_sqs_member_name(member));

    return NULL;
}


ngx_int_t
ngx_queues_sqs_integer(ngx_queues_sqs_t *sqs, ngx_queues_sqs_member_e member,
    int64_t min, int64_t max, int64_t *n)
{
    ngx_str_t  *text;

    text = ngx_queues_sqs_value(ngx_queues_sqs_parent(sqs), member);

    if (text->data == NULL) {
        return NGX_OK;
    }

    *n = ngx_atoi(text->data, text->len);

    if (*n < min || *n > max) {
        return ngx_queues_sqs_invalid(sqs, "%V must be an integer from %L to "
                                      "%L, not \"%*s\".",
                                      ngx_queues_sqs_member_name(member), min,
                                      max, ngx_queues_sqs_excerpt(text));
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_sqs_token(ngx_queues_sqs_t *sqs, ngx_queues_sqs_member_e member,
    ngx_str_t *token)
{
    size_t  i;

    *token = *ngx_queues_sqs_value(ngx_queues_sqs_parent(sqs), member);

    if (token->data == NULL) {
        return NGX_OK;
    }

    for (i = 0; i < token->len; i++) {
        if (token->data[i] < '!' || token->data[i] > '~') {
            break;
        }
    }

    if (i == 0 || i < token->len || i > NGX_QUEUES_SQS_TOKEN_MAX) {
        return ngx_queues_sqs_invalid(sqs, "%V must be 1 to 128 ASCII letters, "
                                      "digits and punctuation marks.",
                                      ngx_queues_sqs_member_name(member));
    }

    return NGX_OK;
}


ngx_uint_t
ngx_queues_sqs_is_text(ngx_str_t *text, size_t min, size_t max)
{
    size_t  length;

    if (ngx_queues_base_utf8_xml_length(text) != text->len) {
        return 0;
    }

    length = text->len ? ngx_utf8_length(text->data, text->len) : 0;

    return length >= min && length <= max;
}


static ngx_int_t
ngx_queues_sqs_check_batch(ngx_queues_sqs_t *sqs, ngx_queues_sqs_param_t *batch)
{
    ngx_str_t               *id, *ids[NGX_QUEUES_SQS_ITEMS_MAX];
    ngx_uint_t               i, n;
    ngx_queues_sqs_param_t  *entry;

    if (batch->count == 0 || batch->count > NGX_QUEUES_SQS_ITEMS_MAX) {
        return ngx_queues_sqs_fail(sqs, batch->count
                                        ? NGX_QUEUES_SQS_TOO_MANY_ENTRIES
                                        : NGX_QUEUES_SQS_EMPTY_BATCH,
                                   "A batch must have 1 to 10 entries.");
    }

    for (entry = batch->children, n = 0; entry; entry = entry->next) {
        id = ngx_queues_sqs_value(entry, NGX_QUEUES_SQS_ID);

        if (ngx_queues_base_name_check(id, NGX_QUEUES_SQS_ENTRY_ID_MAX)
            != NGX_OK)
        {
            return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ID,
                                       "Id \"%*s\" must be 1 to 80 letters, "
                                       "digits, \"_\" or \"-\".",
                                       ngx_queues_sqs_excerpt(id));
        }

        for (i = 0; i < n; i++) {
            if (ngx_queues_text_equal(ids[i], id)) {
                return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_IDS_NOT_DISTINCT,
                                           "Id \"%V\" is repeated. Give each "
                                           "entry its own.", id);
            }
        }

        ids[n++] = id;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_sqs_read_entries(ngx_queues_sqs_t *sqs)
{
    ngx_uint_t               i;
    ngx_queues_sqs_param_t  *params;

    params = &sqs->params;
    sqs->nentries = 1;

    if (sqs->api->route->flags & NGX_QUEUES_SQS_BATCH) {
        params = ngx_queues_sqs_param(params, NGX_QUEUES_SQS_ENTRIES);

        if (ngx_queues_sqs_check_batch(sqs, params) != NGX_OK) {
            return NGX_ERROR;
        }

        sqs->nentries = params->count;
        params = params->children;
    }

    sqs->entries = ngx_queues_sqs_alloc(sqs, sqs->nentries
                                             * sizeof(ngx_queues_sqs_entry_t));
    if (sqs->entries == NULL) {
        return NGX_ERROR;
    }

    for (i = 0; params; params = params->next) {
        sqs->entries[i++].params = params;
    }

    return NGX_OK;
}


static void
ngx_queues_sqs_put_outcomes(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_collection_t *list, ngx_uint_t failed,
    ngx_queues_sqs_entry_pt write, ngx_queues_store_result_t *result)
{
    ngx_queues_sqs_out_t *out = &sqs->out;

    ngx_uint_t               i;
    ngx_queues_sqs_entry_t  *entry;

    for (i = 0; i < sqs->nentries; i++) {
        entry = &sqs->entries[i];

        if ((entry->error != 0) != failed) {
            continue;
        }

        ngx_queues_sqs_open_item(out, list, NULL);
        ngx_queues_sqs_put_string(out, "Id",
                        ngx_queues_sqs_value(entry->params, NGX_QUEUES_SQS_ID));

        if (failed) {
            ngx_queues_sqs_put_true(out, "SenderFault");
            ngx_queues_sqs_put_string(out, "Code",
                                      &ngx_queues_sqs_codes[entry->error].code);
            ngx_queues_sqs_put_string(out, "Message", &entry->message);

        } else if (write) {
            write(sqs, i, result, list->count - 1);
        }

        ngx_queues_sqs_close_item(out, list);
    }

    ngx_queues_sqs_close_collection(out, list);
}


void
ngx_queues_sqs_respond_entries(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_entry_pt write, ngx_queues_store_result_t *result)
{
    char  element[sizeof("ChangeMessageVisibilityBatchResultEntry")];

    ngx_queues_sqs_collection_t  successful = {
        "Successful", element, NULL, 0
    };
    ngx_queues_sqs_collection_t  failed = {
        "Failed", "BatchResultErrorEntry", NULL, 0
    };

    if (sqs->api->route->flags & NGX_QUEUES_SQS_BATCH) {
        ngx_sprintf((u_char *) element, "%VResultEntry%Z",
                    &sqs->api->route->path);

        ngx_queues_sqs_open_result(sqs);
        ngx_queues_sqs_put_outcomes(sqs, &successful, 0, write, result);
        ngx_queues_sqs_put_outcomes(sqs, &failed, 1, NULL, NULL);
        (void) ngx_queues_sqs_respond(sqs);

    } else if (sqs->entries[0].error) {
        ngx_queues_sqs_fail(sqs, sqs->entries[0].error, "%V",
                            &sqs->entries[0].message);

    } else if (write) {
        ngx_queues_sqs_open_result(sqs);
        write(sqs, 0, result, 0);
        (void) ngx_queues_sqs_respond(sqs);

    } else {
        ngx_queues_sqs_respond_empty(sqs->api, result);
    }
}
