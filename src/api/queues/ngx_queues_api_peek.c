
#include "ngx_queues_api_queues.h"
#include "ngx_queues_api_messages.h"
#include "../../base/text/ngx_queues_base_base64.h"
#include "../../store/queue/ngx_queues_store_lookup.h"


#define NGX_QUEUES_API_PEEK      10
#define NGX_QUEUES_API_PEEK_MAX  100

/* a page token is the store's cursor, which the store validates */
#define NGX_QUEUES_API_PEEK_TOKEN_MAX                                         \
    ngx_queues_base_base64url_length(NGX_QUEUES_STORE_CURSOR_MAX)


typedef enum {
    NGX_QUEUES_API_PEEK_LIMIT = 0,
    NGX_QUEUES_API_PEEK_STATE,
    NGX_QUEUES_API_PEEK_TOKEN,
    NGX_QUEUES_API_PEEK_NPARAMS
} ngx_queues_api_peek_param_e;


static ngx_int_t ngx_queues_api_peek_state(ngx_queues_api_t *api,
    ngx_str_t *value, ngx_queues_store_peek_e *state);
static void ngx_queues_api_peek_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_peek_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result);
static void ngx_queues_api_peek_bad_token(ngx_queues_api_t *api);


static const ngx_str_t  ngx_queues_api_peek_names[] = {
    ngx_string("limit"),
    ngx_string("state"),
    ngx_string("pageToken")
};

/* in the order of the store's enum */

static const ngx_str_t  ngx_queues_api_peek_states[] = {
    ngx_string("visible"),
    ngx_string("inFlight"),
    ngx_string("delayed")
};


void
ngx_queues_api_peek(ngx_queues_api_t *api)
{
    u_char                    buf[NGX_QUEUES_STORE_CURSOR_MAX];
    ngx_str_t                 cursor, *token;
    ngx_str_t                 values[NGX_QUEUES_API_PEEK_NPARAMS];
    ngx_uint_t                limit;
    const ngx_str_t          *names;
    ngx_queues_store_peek_e   state;

    names = ngx_queues_api_peek_names;
    limit = NGX_QUEUES_API_PEEK;

    if (ngx_queues_api_query(api, names, NGX_QUEUES_API_PEEK_NPARAMS, values)
        != NGX_OK
        || ngx_queues_api_query_integer(api,
                                        &values[NGX_QUEUES_API_PEEK_LIMIT],
                                        &names[NGX_QUEUES_API_PEEK_LIMIT], 1,
                                        NGX_QUEUES_API_PEEK_MAX, &limit)
           != NGX_OK
        || ngx_queues_api_peek_state(api, &values[NGX_QUEUES_API_PEEK_STATE],
                                     &state)
           != NGX_OK)
    {
        return;
    }

    token = &values[NGX_QUEUES_API_PEEK_TOKEN];

    cursor.data = buf;
    cursor.len = 0;

    if (token->data
        && (token->len == 0 || token->len > NGX_QUEUES_API_PEEK_TOKEN_MAX
            || ngx_queues_base_base64url_parse(token, buf, &cursor.len)
               != NGX_OK))
    {
        ngx_queues_api_peek_bad_token(api);
        return;
    }

    ngx_queues_api_started(api,
        ngx_queues_store_peek(&api->root, &api->ref, state, limit, &cursor,
                              ngx_queues_api_peek_done, api));
}


static ngx_int_t
ngx_queues_api_peek_state(ngx_queues_api_t *api, ngx_str_t *value,
    ngx_queues_store_peek_e *state)
{
    ngx_uint_t        i;
    const ngx_str_t  *name, *states;

    name = &ngx_queues_api_peek_names[NGX_QUEUES_API_PEEK_STATE];
    states = ngx_queues_api_peek_states;

    if (value->data == NULL) {
        *state = NGX_QUEUES_STORE_PEEK_VISIBLE;
        return NGX_OK;
    }

    for (i = NGX_QUEUES_STORE_PEEK_VISIBLE;
         i <= NGX_QUEUES_STORE_PEEK_DELAYED;
         i++)
    {
        if (value->len == states[i].len
            && ngx_memcmp(value->data, states[i].data, value->len) == 0)
        {
            *state = i;
            return NGX_OK;
        }
    }

    ngx_queues_api_invalid_input(api, "query parameter", name,
                                 "must be \"visible\", \"inFlight\" or "
                                 "\"delayed\"");

    return NGX_ERROR;
}


static void
ngx_queues_api_peek_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;

    ngx_queues_api_limit_learn(api, result->place.queue);

    if (api->op->request) {

        if (result->code == NGX_QUEUES_STORE_LIMIT) {
            ngx_queues_api_peek_bad_token(api);

        } else if (result->code != NGX_QUEUES_STORE_OK) {
            ngx_queues_api_store_error(api, result);

        } else {
            ngx_queues_api_peek_respond(api, result);
        }
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_peek_respond(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    u_char     *p, buf[sizeof("],\"nextPageToken\":null}")
                       + NGX_QUEUES_API_PEEK_TOKEN_MAX];
    ngx_str_t   end, *cursor;

    cursor = ngx_queues_store_cursor(result);

    if (cursor->len) {
        p = ngx_sprintf(buf, "],\"nextPageToken\":\"");
        p = ngx_queues_base_base64url_print(p, cursor->data, cursor->len);
        p = ngx_sprintf(p, "\"}");

    } else {
        p = ngx_sprintf(buf, "],\"nextPageToken\":null}");
    }

    end.data = buf;
    end.len = p - buf;

    (void) ngx_queues_api_messages_page(api, NULL, result, &end);
}


static void
ngx_queues_api_peek_bad_token(ngx_queues_api_t *api)
{
    ngx_queues_api_invalid_input(api, "query parameter",
                          &ngx_queues_api_peek_names[NGX_QUEUES_API_PEEK_TOKEN],
                          "must be the nextPageToken of a previous response "
                          "for the same queue and state");
}
