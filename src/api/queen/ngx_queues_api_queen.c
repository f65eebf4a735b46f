
/*
 * What of the Queen API is not a route: where its projects are, its errors.
 */

#include "ngx_queues_api_queen.h"


static ngx_int_t ngx_queues_api_queen_names(ngx_queues_api_t *api,
    ngx_queues_conf_loc_t *qlcf);
static ngx_int_t ngx_queues_api_queen_shown(ngx_queues_api_t *api,
    ngx_str_t *name);
static void ngx_queues_api_queen_error(ngx_queues_json_t *out,
    ngx_queues_api_t *api, ngx_queues_api_told_t *told);


/* what Queen says of a token that src/base has refused; of all others the last
   one */

static const struct {
    const char  *reason;     /* how it begins */
    ngx_str_t    text;
} ngx_queues_api_queen_refusals[] = {
    { "has expired", ngx_string("Token has expired") },
    { "is not valid yet", ngx_string("Token not yet valid") },
    { "was issued in the future", ngx_string("Token issued in the future") },
    { "has a bad signature", ngx_string("Invalid token signature") },
    { "has a signature that", ngx_string("Invalid token signature") },
    { "has a missing or unsupported \"alg\"",
      ngx_string("Unsupported token algorithm") },
    { "has an unknown \"kid\"", ngx_string("Unknown key ID") },
    { "has no \"iss\"", ngx_string("Invalid token issuer") },
    { "has no \"aud\"", ngx_string("Invalid token audience") },
    { "has an \"aud\"", ngx_string("Invalid token audience") },
    { "has a header", ngx_string("Bad token header") },
    { "", ngx_string("Invalid token") }
};


static const ngx_queues_api_route_t *const  ngx_queues_api_queen_tables[] = {
    ngx_queues_api_queen_routes,
    NULL
};


static const ngx_queues_api_options_t  ngx_queues_api_queen_options[] = {
    { "QueenPurgeDeadLetters",
      .parameters = ngx_string("queue consumerGroup") },
    { "QueenDeleteMessage", .parameters = ngx_string("deadLetterId") },
    { "QueenRetryMessage", .parameters = ngx_string("deadLetterId") },
    { "QueenDeleteGroup", .parameters = ngx_string("deleteMetadata") },
    { "QueenSeek", .fields = ngx_string("toEnd timestamp mustExist") },
    { "QueenSubscription", .fields = ngx_string("subscriptionTimestamp") },
    { .route = NULL }
};


static const ngx_queues_api_surface_t  ngx_queues_api_queen_surface = {
    .conf.parse = ngx_queues_conf_set_project,
    .sends_to = NGX_QUEUES_TRAFFIC_LOG,
    .label = ngx_string("queen"),
    .prefix = ngx_string("/api/v1/"),
    .tables = ngx_queues_api_queen_tables,
    .options = ngx_queues_api_queen_options,
    .codes = ngx_queues_api_codes,
    .names = ngx_queues_api_queen_names,
    .error = ngx_queues_api_queen_error,
    .store_error = ngx_queues_api_queen_failed,
    .loose = 1,
    .controls = 1
};


const ngx_command_t  ngx_queues_api_queen_commands[] = {

    { ngx_string("queues_queen_api"),
      NGX_HTTP_LOC_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_api,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      (void *) &ngx_queues_api_queen_surface },

      ngx_null_command
};


ngx_int_t
ngx_queues_api_queen_merge(ngx_conf_t *cf, ngx_queues_conf_loc_t *qlcf)
{
    ngx_str_t  names[] = { qlcf->organization, qlcf->project, ngx_null_string };

    if (qlcf->api != &ngx_queues_api_queen_surface.conf) {
        return NGX_OK;
    }

    if (ngx_queues_auth_add_queen_location(cf, qlcf) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_spool_add_folder(cf, qlcf, names, &qlcf->spool);
}


ngx_queues_spool_folder_t *
ngx_queues_api_queen_spool(ngx_queues_api_t *api)
{
    ngx_queues_conf_loc_t  *qlcf;

    qlcf = ngx_http_get_module_loc_conf(api->op->request, ngx_queues_module);

    return qlcf->spool;
}


/* the project is the location's, the queue's name is any text */

static ngx_int_t
ngx_queues_api_queen_names(ngx_queues_api_t *api, ngx_queues_conf_loc_t *qlcf)
{
    u_char     *p;
    ngx_str_t  *names;

    names = api->op->note->names;

    names[0] = qlcf->organization;
    names[1] = qlcf->project;
    names[2] = ngx_queues_api_capture(api, "queue");

    if (ngx_queues_api_set_project(api, &names[0], &names[1]) != NGX_OK) {
        return NGX_ERROR;
    }

    if (names[2].len == 0) {
        return NGX_OK;
    }

    /* as a name's ref, which credentials and rate limits know */

    p = ngx_pnalloc(api->op->pool,
                    1 + ngx_queues_base_json_escape_length(&names[2]));
    if (p == NULL) {
        return NGX_ERROR;
    }

    *p = 'n';

    api->queue.data = p + 1;
    api->queue.len = ngx_queues_base_json_escape(p + 1, &names[2]) - (p + 1);

    api->ref.data = p;
    api->ref.len = 1 + api->queue.len;

    return ngx_queues_api_queen_shown(api, &names[2]);
}


/* what a variable says of a name may be in a log or a header, unescaped */

static ngx_int_t
ngx_queues_api_queen_shown(ngx_queues_api_t *api, ngx_str_t *name)
{
    u_char             *p;
    ngx_uint_t          i, controls;
    ngx_queues_json_t   out;

    for (i = 0, controls = 0; i < name->len; i++) {
        controls |= (name->data[i] < 0x20 || name->data[i] == 0x7f);
    }

    if (!controls) {
        return NGX_OK;
    }

    ngx_queues_api_json(api, &out, api->queue.len);

    for (p = api->queue.data; p < api->queue.data + api->queue.len; p++) {

        /* JSON need not escape it */

        if (*p == 0x7f) {
            ngx_queues_json_append(&out, "\\u007f", sizeof("\\u007f") - 1);

        } else {
            ngx_queues_json_append(&out, p, 1);
        }
    }

    return ngx_queues_json_finish(&out, name);
}


static void
ngx_queues_api_queen_error(ngx_queues_json_t *out, ngx_queues_api_t *api,
    ngx_queues_api_told_t *told)
{
    ngx_str_t    text, code;
    ngx_uint_t   i;
    const char  *reason;

    text = told->message;
    ngx_str_null(&code);

    switch (told->error) {

    case NGX_QUEUES_API_NOT_FOUND:
        ngx_str_set(&text, "Not Found");
        ngx_str_set(&code, "no_such_route");
        break;

    case NGX_QUEUES_API_UNAUTHENTICATED:
        ngx_str_set(&text, "Authentication required");

        for (i = 0; api && api->refused; i++) {
            reason = ngx_queues_api_queen_refusals[i].reason;

            if (ngx_strncmp(api->refused, reason, ngx_strlen(reason)) == 0) {
                text = ngx_queues_api_queen_refusals[i].text;
                break;
            }
        }

        break;

    case NGX_QUEUES_API_PERMISSION_DENIED:
        ngx_str_set(&text, "Insufficient permissions");
        ngx_str_set(&code, "forbidden");

        /* the response's text is Queen's, so only the log can explain */

        if (api && api->principal) {
            ngx_queues_auth_log_ignored_words(api->principal,
                                              told->request->connection->log);
        }

        break;

    case NGX_QUEUES_API_RATE_LIMITED:
    case NGX_QUEUES_API_PROJECT_LIMIT:
        code = told->code;
        break;

    default:
        break;
    }

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_string(out, "error", &text);

    if (code.len) {
        ngx_queues_json_string(out, "code", &code);
    }

    ngx_queues_json_end_object(out);
}
