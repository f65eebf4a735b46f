
/* Turns a request into a message, whose body and attributes are JSON text. */

#include "ngx_queues_api_enqueue.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/text/ngx_queues_base_utf8.h"


/*
 * NGX_DECLINED: the body is binary, and is stored in base64.  Binary data can
 * be valid UTF-8, but SQS cannot deliver it as text.
 */

static ngx_int_t
ngx_queues_api_enqueue_body(ngx_queues_http_op_t *op, ngx_str_t *stored)
{
    u_char      *end;
    size_t       size;
    ngx_str_t   *body;
    ngx_pool_t  *pool;

    body = &op->body;

    if (body->len == 0) {
        ngx_str_set(body, "");
    }

    if (stored->data) {
        return ngx_queues_base_utf8_xml_length(body) == body->len
               ? NGX_OK : NGX_DECLINED;
    }

    if (ngx_queues_base_json_clean(body->data, body->data + body->len)
        == body->len)
    {
        *stored = *body;
        return NGX_OK;
    }

    /* room for the worst case saves a pass that measures the body */

    size = ngx_max(2 * body->len, ngx_base64_encoded_length(body->len));
    pool = op->memory.body ? ngx_queues_http_scratch(op) : op->request->pool;

    stored->data = pool ? ngx_pnalloc(pool, size) : NULL;
    if (stored->data == NULL) {
        return NGX_ERROR;
    }

    end = ngx_queues_base_json_escape_xml(stored->data, body);

    if (end) {
        stored->len = end - stored->data;

    } else {
        ngx_encode_base64(stored, body);
    }

    /*
     * One copy of a large body is counted already.  Unused room is not counted:
     * only binary data that begins like text touches its pages.
     */

    if (op->memory.body) {
        op->memory.body += stored->len - body->len;
        ngx_queues_net_buffer_add(stored->len - body->len);
    }

    return end ? NGX_OK : NGX_DECLINED;
}


/*
 * Writes a header as a member, with repeated lines joined.  Returns the name as
 * the sender first spelled it, or NULL if the request has no such header.
 */

static ngx_str_t *
ngx_queues_api_enqueue_keep(ngx_list_t *lines, ngx_str_t *name,
    ngx_queues_json_t *out)
{
    ngx_str_t        *spelling;
    ngx_uint_t        i;
    ngx_list_part_t  *part;
    ngx_table_elt_t  *header;

    spelling = NULL;

    for (part = &lines->part; part; part = part->next) {
        for (i = 0, header = part->elts; i < part->nelts; i++, header++) {

            if (header->key.len != name->len
                || ngx_memcmp(header->lowcase_key, name->data, name->len) != 0)
            {
                continue;
            }

            if (spelling) {
                ngx_queues_json_append(out, ngx_queues_text_is(name, "cookie")
                                            ? "; " : ", ", 2);

            } else {
                spelling = &header->key;

                ngx_queues_json_format(out, NULL, NGX_QUEUES_BASE_HEADER "%V",
                                       name);
                ngx_queues_json_append(out, ":", 1);
                ngx_queues_json_open_string(out, NULL);
            }

            ngx_queues_api_header_latin1(out, &header->value);
        }
    }

    if (spelling) {
        ngx_queues_json_close_string(out);
    }

    return spelling;
}


/* The headers are written aside, because their spellings must precede them. */

static ngx_int_t
ngx_queues_api_enqueue_headers(ngx_list_t *lines, ngx_array_t *kept,
    ngx_str_t *hidden, ngx_queues_json_t *out)
{
    ngx_str_t          *names, *spelling, members;
    ngx_uint_t          i, n;
    ngx_queues_json_t   headers;

    names = kept->elts;

    ngx_queues_json_init(&headers, lines->pool, 0);

    for (i = 0, n = 0; i < kept->nelts; i++) {
        if (ngx_queues_same_name(&names[i], hidden)) {
            continue;
        }

        spelling = ngx_queues_api_enqueue_keep(lines, &names[i], &headers);

        if (spelling == NULL
            || ngx_memcmp(spelling->data, names[i].data, names[i].len) == 0)
        {
            continue;
        }

        if (n++) {
            ngx_queues_json_append(out, ",", 1);

        } else {
            ngx_queues_json_open_string(out, NGX_QUEUES_BASE_HEADER_NAMES);
        }

        ngx_queues_json_append_text(out, spelling);
    }

    if (n) {
        ngx_queues_json_close_string(out);
    }

    if (ngx_queues_json_finish(&headers, &members) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_raw(out, NULL, &members);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_enqueue_kept(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_queues_json_t *out)
{
    ngx_int_t     rc;
    ngx_str_t    *invalid;
    ngx_list_t   *headers;
    ngx_array_t   names;

    rc = ngx_queues_api_set_headers(api->op->request, conf, &headers, &invalid);

    if (rc == NGX_DECLINED) {
        ngx_queues_api_invalid_input(api, "header", invalid,
                                     "that nginx sets from the request must "
                                     "be at most 8192 bytes, without control "
                                     "characters");
        return NGX_DONE;
    }

    names = conf->headers;

    if (rc == NGX_OK && conf->request) {
        rc = ngx_queues_api_enqueue_request(api, conf, headers, &names, out);
    }

    if (rc != NGX_OK) {
        return rc;
    }

    return ngx_queues_api_enqueue_headers(headers, &names, &conf->hidden, out);
}


static ngx_int_t
ngx_queues_api_enqueue_attributes(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_uint_t fifo, ngx_uint_t base64,
    ngx_queues_store_send_t *message)
{
    ngx_str_t *json = &message->attributes;
    ngx_http_request_t *r = api->op->request;

    ngx_int_t          rc;
    ngx_str_t          value;
    ngx_uint_t         i;
    ngx_queues_json_t  out;

    ngx_queues_json_init(&out, r->pool, 0);
    ngx_queues_json_object(&out, NULL);

    if (api->binding.len) {
        ngx_queues_json_string(&out, NGX_QUEUES_BASE_PROOF_BINDING,
                               &api->binding);
    }

    if (base64) {
        ngx_queues_json_cstring(&out, NGX_QUEUES_BASE_ENCODING, "base64");
    }

    if (message->id.len) {
        ngx_queues_json_string(&out, NGX_QUEUES_BASE_DEDUPLICATION,
                               &message->id);
    }

    if (!fifo && message->group.len) {
        ngx_queues_api_group_write(&out, &message->group);
    }

    for (i = 0; i < conf->nattributes; i++) {
        if (ngx_http_complex_value(r, conf->attributes[i].value, &value)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        if (value.len > NGX_QUEUES_API_ATTRIBUTE_VALUE
            || ngx_queues_base_utf8_check(&value) != NGX_OK)
        {
            ngx_queues_api_invalid_input(api, "attribute",
                                       &conf->attributes[i].name,
                                       "must be at most 1024 bytes of UTF-8");
            return NGX_DONE;
        }

        if (value.len) {
            ngx_queues_json_key(&out, &conf->attributes[i].name);
            ngx_queues_json_string(&out, NULL, &value);
        }
    }

    rc = ngx_queues_api_enqueue_kept(api, conf, &out);
    if (rc != NGX_OK) {
        return rc;
    }

    ngx_queues_json_end_object(&out);

    if (ngx_queues_json_finish(&out, json) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_text_is(json, "{}")) {
        json->len = 0;
    }

    return NGX_OK;
}


void
ngx_queues_api_enqueue_invalid_id(ngx_queues_api_t *api, const char *name)
{
    ngx_queues_api_invalid(api, "The request's %s id must be 1 to 128 printable "
                           "ASCII characters.", name);
}


/* Whether a variable or capture is empty.  No constant part of a script is. */

static ngx_uint_t
ngx_queues_api_enqueue_has_empty_part(ngx_http_request_t *r,
    ngx_http_complex_value_t *value)
{
    ngx_http_script_engine_t  e = { .ip = value->lengths, .request = r };

    while (e.ip && *(uintptr_t *) e.ip) {
        if ((*(ngx_http_script_len_code_pt *) e.ip)(&e) == 0) {
            return 1;
        }
    }

    return 0;
}


static ngx_int_t
ngx_queues_api_enqueue_id(ngx_queues_api_t *api, const char *name,
    ngx_http_complex_value_t *value, size_t min, ngx_str_t *id)
{
    if (value == NULL) {
        return NGX_OK;
    }

    if (ngx_http_complex_value(api->op->request, value, id) != NGX_OK) {
        return NGX_ERROR;
    }

    if ((id->len || min)
        && !ngx_queues_api_printable(id, NGX_QUEUES_API_ID_MAX))
    {
        ngx_queues_api_enqueue_invalid_id(api, name);
        return NGX_DONE;
    }

    return NGX_OK;
}


/*
 * The rest of an incomplete id would be the same for different events, and so
 * can their content be.  Such a message gets the start of a token instead.
 */

static ngx_int_t
ngx_queues_api_enqueue_deduplication(ngx_queues_api_t *api,
    ngx_http_complex_value_t *value, ngx_queues_store_send_t *message)
{
    ngx_str_t  rest;

    if (!ngx_queues_api_enqueue_has_empty_part(api->op->request, value)) {
        return ngx_queues_api_enqueue_id(api, "deduplication", value, 0,
                                         &message->id);
    }

    if (ngx_http_complex_value(api->op->request, value, &rest) != NGX_OK) {
        return NGX_ERROR;
    }

    if (rest.len) {
        ngx_str_set(&message->token, NGX_QUEUES_STORE_OVER_CONTENT);
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_enqueue_delay(ngx_queues_api_t *api,
    ngx_http_complex_value_t *value, ngx_queues_store_delay_t *delay)
{
    ngx_str_t  text;

    if (ngx_http_complex_value(api->op->request, value, &text) != NGX_OK) {
        return NGX_ERROR;
    }

    if (text.len && ngx_queues_api_parse_delay(&text, delay) != NGX_OK) {
        ngx_queues_api_invalid(api,
                             "The request's delay must be a time of at most 400 "
                             "days, such as 90 or 2h, or an RFC 3339 "
                             "timestamp.");
        return NGX_DONE;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_enqueue_message(ngx_queues_api_t *api,
    ngx_queues_api_enqueue_t *conf, ngx_uint_t fifo,
    ngx_queues_store_send_t *message)
{
    ngx_int_t  rc;

    message->delay.kind = NGX_QUEUES_DELAY_DEFAULT;
    message->length = api->op->body.len;

    rc = ngx_queues_api_enqueue_id(api, "group", conf->group,
                                   fifo && !conf->learns_kind, &message->group);

    if (rc == NGX_OK && conf->deduplication) {
        rc = ngx_queues_api_enqueue_deduplication(api, conf->deduplication,
                                                  message);
    }

    if (rc == NGX_OK && conf->delay) {
        rc = ngx_queues_api_enqueue_delay(api, conf->delay, &message->delay);
    }

    if (rc != NGX_OK) {
        return rc;
    }

    rc = ngx_queues_api_enqueue_body(api->op, &message->body);

    if (rc != NGX_ERROR) {
        rc = ngx_queues_api_enqueue_attributes(api, conf, fifo,
                                               rc == NGX_DECLINED, message);
    }

    if (rc != NGX_OK || !fifo || message->id.len) {
        return rc;
    }

    if (EVP_Digest(api->op->body.data, api->op->body.len, message->hash, NULL,
                   EVP_sha256(), NULL)
        != 1)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_hash_job_name(message);
}
