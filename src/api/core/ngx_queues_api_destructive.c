
/*
 * Protects destructive routes from options that they do not apply.  Clients and
 * proxies add parameters of their own, so an unknown name is rejected only if
 * it is a common way to ask for less: a dry run, a condition or a selection.
 */

#include "ngx_queues_api.h"


/* longer than any name below */
#define NGX_QUEUES_API_OPTION_MAX  32


static ngx_int_t ngx_queues_api_check_content(ngx_queues_api_t *api,
    const ngx_queues_api_options_t *options);
static ngx_int_t ngx_queues_api_check_form(ngx_queues_api_t *api,
    ngx_str_t form, const char *kind, ngx_str_t applied, ngx_str_t fields);
static ngx_uint_t ngx_queues_api_narrows(ngx_queues_api_t *api,
    ngx_str_t applied, ngx_str_t *name, ngx_str_t *value);
static ngx_uint_t ngx_queues_api_selects(ngx_str_t *name);
static ngx_uint_t ngx_queues_api_repeats_path(ngx_queues_api_t *api,
    ngx_str_t *name, ngx_str_t *value);
static ngx_int_t ngx_queues_api_option_index(ngx_str_t list, ngx_str_t *name);
static ngx_uint_t ngx_queues_api_option_like(ngx_str_t list, ngx_str_t *name,
    ngx_str_t *found);
static size_t ngx_queues_api_option_stem(u_char *stem, ngx_str_t *name);
static ngx_int_t ngx_queues_api_not_applied(ngx_queues_api_t *api,
    const char *kind, ngx_str_t *name);


/*
 * In these lists, case, a final "s" and an index do not matter.  A word ends at
 * a capital letter, "_" or "-".  An option that only repeats a name from the
 * path is ignored.
 */

static const ngx_str_t  ngx_queues_api_conditions = ngx_string(
    "dryRun validateOnly ifEmpty ifUnused etag");

static const ngx_str_t  ngx_queues_api_selections = ngx_string(
    "id message messageId receiptHandle ackId entries transactionId groupId "
    "queue queueName namespace task orderingKey state status attribute q query "
    "where match deadLetterReason from to source sourceQueue sourceQueueId "
    "deadLetterId "

    /* the words below miss these if a name is all in one case */

    "partitionId partitionName messageGroupId consumerGroup maxMessages "
    "maxNumberOfMessages olderThan newerThan destinationArn destinationQueue "
    "destinationQueueId destinationQueueUrl");

/* these count anywhere in a name, as in "olderThanSeconds" */

static const ngx_str_t  ngx_queues_api_selection_words = ngx_string(
    "msg list deduplication seq sequence partition group filter prefix "
    "search only except exclude keep visible delayed limit offset count size "
    "max min before after since until older newer age destination preview");

static const ngx_str_t  ngx_queues_api_no_names = ngx_null_string;


ngx_int_t
ngx_queues_api_check_destructive(ngx_queues_api_t *api)
{
    const ngx_queues_api_options_t  *options, *o;

    static const ngx_queues_api_options_t  none;

    options = &none;

    for (o = api->surface->options; o && o->route; o++) {
        if (ngx_strcmp(o->route, api->route->name.data) == 0) {
            options = o;
            break;
        }
    }

    /* routes with NGX_QUEUES_API_BODY reject unknown fields themselves */

    if (api->route->body != NGX_QUEUES_API_BODY
        && ngx_queues_api_check_content(api, options) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_check_form(api, api->op->request->args,
                                     "query parameter", options->parameters,
                                     options->fields);
}


static ngx_int_t
ngx_queues_api_check_content(ngx_queues_api_t *api,
    const ngx_queues_api_options_t *options)
{
    ngx_str_t                      name, body;
    ngx_uint_t                     strict;
    const char                    *error;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   root, value;

    body = api->op->body;

    /* in a body that no client needs to send, any field may be a selection */

    strict = (api->route->flags & NGX_QUEUES_API_BULK)
             && api->route->body == NGX_QUEUES_API_NO_BODY;

    while (body.len && body.data[body.len - 1] <= ' ') {
        body.len--;
    }

    if (body.len == 0) {
        return NGX_OK;
    }

    if (ngx_queues_base_json_parse(&body, &root, &error) != NGX_OK) {

        if (!strict) {
            return ngx_queues_api_check_form(api, body, "field",
                                             options->fields,
                                             ngx_queues_api_no_names);
        }

        goto unexpected;
    }

    if (root.type != NGX_QUEUES_BASE_JSON_OBJECT) {

        /* some clients encode a missing body as null, "" or [] */

        if (!strict
            || root.type == NGX_QUEUES_BASE_JSON_NULL
            || root.raw.len == 0
            || (root.type == NGX_QUEUES_BASE_JSON_ARRAY && root.raw.len == 2))
        {
            return NGX_OK;
        }

        goto unexpected;
    }

    ngx_queues_base_json_open(&it, &root);

    while (ngx_queues_base_json_next(&it, &name, &value) == NGX_OK) {

        if (strict ? !ngx_queues_api_repeats_path(api, &name, &value.raw)
                   : value.type != NGX_QUEUES_BASE_JSON_NULL
                     && ngx_queues_api_narrows(api, options->fields, &name,
                                               &value.raw))
        {
            return ngx_queues_api_not_applied(api, "field", &name);
        }
    }

    return NGX_OK;

unexpected:

    return ngx_queues_api_invalid(api,
                                 "This operation takes no body, so nothing was "
                                 "changed. Send no body, or {}.");
}


/* "fields" are the names that the route applies in its body instead */

static ngx_int_t
ngx_queues_api_check_form(ngx_queues_api_t *api, ngx_str_t form,
    const char *kind, ngx_str_t applied, ngx_str_t fields)
{
    u_char                   *buf;
    ngx_int_t                 rc, index;
    ngx_str_t                 pair, name, value, field;
    ngx_uint_t                seen, malformed;
    ngx_queues_base_query_t   query;

    buf = ngx_queues_api_alloc(api, form.len + 1);
    if (buf == NULL) {
        return NGX_ERROR;
    }

    seen = 0;
    malformed = 0;

    while (ngx_queues_base_word(&form, '&', &pair) == NGX_OK) {
        ngx_queues_base_query_open(&query, &pair, 1, buf);

        rc = ngx_queues_base_query_next(&query, &name, &value);

        if (rc != NGX_OK) {
            malformed |= (rc == NGX_ERROR);
            continue;
        }

        index = ngx_queues_api_option_index(applied, &name);

        if (index != NGX_DECLINED) {

            if (seen & ((ngx_uint_t) 1 << index)) {
                return ngx_queues_api_invalid_input(api, kind, &name,
                                                    "must appear only once");
            }

            seen |= (ngx_uint_t) 1 << index;

        } else if (ngx_queues_api_option_like(fields, &name, &field)
                   && ngx_queues_api_option_index(applied, &field) < 0)
        {
            return ngx_queues_api_invalid_input(api, "field", &field,
                                         "must be in the JSON body, not in the "
                                         "query string");

        } else if (ngx_queues_api_narrows(api, applied, &name, &value)) {
            return ngx_queues_api_not_applied(api, kind, &name);
        }
    }

    if (malformed) {
        return ngx_queues_api_invalid(api,
                                "A %s could not be decoded, so nothing was "
                                "changed. Send valid JSON, and percent-encoded "
                                "UTF-8 in the query string.", kind);
    }

    return NGX_OK;
}


/* 1 if the option asks for less than the route would do */

static ngx_uint_t
ngx_queues_api_narrows(ngx_queues_api_t *api, ngx_str_t applied,
    ngx_str_t *name, ngx_str_t *value)
{
    ngx_str_t  found;

    static const ngx_str_t  off = ngx_string("false False 0");
    static const ngx_str_t  force = ngx_string("force");

    if (ngx_queues_api_option_index(applied, name) != NGX_DECLINED
        || ngx_queues_api_repeats_path(api, name, value))
    {
        return 0;
    }

    if (ngx_queues_api_option_like(ngx_queues_api_conditions, name, &found)) {
        return ngx_queues_api_option_index(off, value) == NGX_DECLINED;
    }

    if (ngx_queues_api_option_like(force, name, &found)) {
        return ngx_queues_api_option_index(off, value) != NGX_DECLINED;
    }

    return ngx_queues_api_option_like(applied, name, &found)
           || ((api->route->flags & NGX_QUEUES_API_BULK)
               && ngx_queues_api_selects(name));
}


static ngx_uint_t
ngx_queues_api_selects(ngx_str_t *name)
{
    u_char     *p, *last;
    ngx_str_t   word, found;

    if (ngx_queues_api_option_like(ngx_queues_api_selections, name, &found)) {
        return 1;
    }

    word.data = name->data;
    last = name->data + name->len;

    for (p = name->data + 1; p <= last; p++) {

        /* a word ends before a separator, or where lowercase turns upper */

        if (p < last && isalpha(*p) && isalpha(p[-1])
            && !(isupper(*p) && islower(p[-1])))
        {
            continue;
        }

        word.len = p - word.data;

        if (ngx_queues_api_option_like(ngx_queues_api_selection_words, &word,
                                       &found))
        {
            return 1;
        }

        word.data = p;
    }

    return 0;
}


static ngx_uint_t
ngx_queues_api_repeats_path(ngx_queues_api_t *api, ngx_str_t *name,
    ngx_str_t *value)
{
    u_char     buf[NGX_QUEUES_API_OPTION_MAX];
    ngx_str_t  capture;

    (void) ngx_cpystrn(buf, name->data, ngx_min(name->len + 1, sizeof(buf)));

    capture = (ngx_strcasecmp(buf, (u_char *) "queueName") == 0)
              ? api->queue : ngx_queues_api_capture(api, (char *) buf);

    return capture.len && ngx_queues_same_name(&capture, value);
}


/* the position of a name in a space-separated list, or NGX_DECLINED */

static ngx_int_t
ngx_queues_api_option_index(ngx_str_t list, ngx_str_t *name)
{
    ngx_int_t  i;
    ngx_str_t  word;

    for (i = 0; ngx_queues_base_word(&list, ' ', &word) == NGX_OK; i++) {
        if (ngx_queues_same_name(&word, name)) {
            return i;
        }
    }

    return NGX_DECLINED;
}


/* 1 if the list has the name in any spelling */

static ngx_uint_t
ngx_queues_api_option_like(ngx_str_t list, ngx_str_t *name, ngx_str_t *found)
{
    size_t  len;
    u_char  stem[NGX_QUEUES_API_OPTION_MAX], other[NGX_QUEUES_API_OPTION_MAX];

    len = ngx_queues_api_option_stem(stem, name);

    while (ngx_queues_base_word(&list, ' ', found) == NGX_OK) {
        if (ngx_queues_api_option_stem(other, found) == len
            && ngx_memcmp(stem, other, len) == 0)
        {
            return 1;
        }
    }

    return 0;
}


/* "messageIds[0]", "MessageId.1" and "message_id" all become "messageid" */

static size_t
ngx_queues_api_option_stem(u_char *stem, ngx_str_t *name)
{
    size_t  i, len;
    u_char  c;

    len = 0;

    for (i = 0; i < name->len && len < NGX_QUEUES_API_OPTION_MAX; i++) {
        c = name->data[i];

        if (c == '[' || c == '.') {
            break;
        }

        if (c != '_' && c != '-') {
            stem[len++] = ngx_tolower(c);
        }
    }

    return len - (len && stem[len - 1] == 's');
}


static ngx_int_t
ngx_queues_api_not_applied(ngx_queues_api_t *api, const char *kind,
    ngx_str_t *name)
{
    size_t  i;

    /* an error's field is JSON text, so it ends where escaping is needed */

    for (i = 0; i < ngx_min(name->len, NGX_QUEUES_API_FIELD_MAX); i++) {
        if (name->data[i] < ' ' || name->data[i] > '~'
            || name->data[i] == '"' || name->data[i] == '\\')
        {
            break;
        }
    }

    name->len = i;

    return ngx_queues_api_invalid_input(api, kind, name,
                                 "is not supported by this operation, so "
                                 "nothing was changed. Without it, the "
                                 "operation is unconditional");
}
