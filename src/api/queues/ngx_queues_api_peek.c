
/* Peek: pages of messages, without a receive. */

#include "ngx_queues_api_messages.h"
#include "ngx_queues_api_search.h"


#define NGX_QUEUES_API_PEEK      10
#define NGX_QUEUES_API_PEEK_MAX  100

/* a page token is the store's cursor, which the store validates */
#define NGX_QUEUES_API_PEEK_TOKEN_MAX                                         \
    ngx_queues_base_base64url_length(NGX_QUEUES_STORE_CURSOR_MAX)


const char *
ngx_queues_api_state_name(u_char state)
{
    return state == NGX_QUEUES_STORE_LOOKUP_IN_FLIGHT ? "inFlight"
           : state == NGX_QUEUES_STORE_LOOKUP_FINISHED ? "finished"
           : state == NGX_QUEUES_STORE_LOOKUP_RETRYING ? "retrying"
           : state == NGX_QUEUES_STORE_LOOKUP_RUNNING ? "running"
           : state == NGX_QUEUES_STORE_LOOKUP_DELAYED ? "delayed" : "visible";
}


static void
ngx_queues_api_peek_bad_token(ngx_queues_api_t *api)
{
    static const ngx_str_t  name = ngx_string("pageToken");

    ngx_queues_api_invalid_input(api, "query parameter", &name,
                                 "must be the nextPageToken of a previous "
                                 "response for the same queue and state");
}


void
ngx_queues_api_peek_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_scan_t *scan = result->reply;

    u_char             token[NGX_QUEUES_API_PEEK_TOKEN_MAX];
    ngx_queues_json_t  out;

    static const ngx_str_t  state = ngx_string("state");

    if (result->code == NGX_QUEUES_STORE_NO_RECORDS) {
        ngx_queues_api_invalid_input(api, "query parameter", &state,
                                     "can be \"finished\" only for a queue with "
                                     "finishedRetentionSeconds");
        return;
    }

    if (result->code == NGX_QUEUES_STORE_LIMIT) {
        ngx_queues_api_peek_bad_token(api);
        return;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_store_error(api, result);
        return;
    }

    if (ngx_queues_api_messages_write(api, &out, NULL, result) != NGX_OK) {
        return;
    }

    if (scan->redriven.len) {
        ngx_queues_json_string(&out, "redrivenMessageId", &scan->redriven);
    }

    if (scan->cursor.len) {
        ngx_queues_json_printed(&out, "nextPageToken", token,
                    ngx_queues_base_base64url_print(token, scan->cursor.data,
                                                    scan->cursor.len));

    } else {
        ngx_queues_json_null(&out, "nextPageToken");
    }

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


void
ngx_queues_api_peek(ngx_queues_api_t *api)
{
    u_char                   buf[NGX_QUEUES_STORE_CURSOR_MAX], *letter;
    ngx_str_t                values[4];
    ngx_str_t               *state = &values[1], *token = &values[2];
    ngx_str_t               *key = &values[3];
    ngx_uint_t               limit;
    ngx_queues_store_peek_t  peek;

    static u_char  states[] = {
        NGX_QUEUES_STORE_LOOKUP_VISIBLE, NGX_QUEUES_STORE_LOOKUP_IN_FLIGHT,
        NGX_QUEUES_STORE_LOOKUP_RUNNING, NGX_QUEUES_STORE_LOOKUP_FINISHED,
        NGX_QUEUES_STORE_LOOKUP_RETRYING, NGX_QUEUES_STORE_LOOKUP_DELAYED, '\0'
    };

    static const ngx_str_t  names[] = {
        ngx_string("limit"), ngx_string("state"), ngx_string("pageToken"),
        ngx_string("key")
    };

    limit = NGX_QUEUES_API_PEEK;

    if (ngx_queues_api_query(api, names, 4, values) != NGX_OK
        || ngx_queues_api_query_integer(api, &values[0], &names[0], 1,
                                        NGX_QUEUES_API_PEEK_MAX, &limit)
           != NGX_OK)
    {
        return;
    }

    if (key->data) {
        ngx_queues_api_peek_key(api, key, state->data || token->data);
        return;
    }

    for (letter = states; state->data && *letter; letter++) {
        if (ngx_queues_text_is(state, ngx_queues_api_state_name(*letter))) {
            break;
        }
    }

    if (*letter == '\0') {
        ngx_queues_api_invalid_input(api, "query parameter", &names[1],
                                     "must be \"visible\", \"inFlight\", "
                                     "\"running\", \"retrying\", \"delayed\" or "
                                     "\"finished\"");
        return;
    }

    peek = (ngx_queues_store_peek_t) {
        .ref = api->ref, .state = { 1, letter }, .limit = limit,
        .cursor = { 0, buf }
    };

    if (token->data
        && (token->len == 0 || token->len > NGX_QUEUES_API_PEEK_TOKEN_MAX
            || ngx_queues_base_base64url_parse(token, buf, &peek.cursor.len)
               != NGX_OK))
    {
        ngx_queues_api_peek_bad_token(api);
        return;
    }

    ngx_queues_api_await(api, ngx_queues_api_peek_done,
        ngx_queues_store_peek(&api->root, &peek, ngx_queues_api_queue_done,
                              api));
}
