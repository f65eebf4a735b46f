
/* Responds to the handshakes that Slack and Zoom send in a request's body. */

#include "ngx_queues_api_verify_parts.h"


ngx_uint_t
ngx_queues_api_verify_may_be_unsigned(ngx_queues_api_t *api)
{
    ngx_http_request_t *r = api->op->request;

    static u_char  form[] = "application/x-www-form-urlencoded";

    return ngx_queues_api_verify_is(api, NGX_QUEUES_BASE_SCHEME_SLACK)
           && r->method == NGX_HTTP_POST
           && r->headers_in.content_length_n <= (off_t) api->route->max
           && r->headers_in.content_type
           && r->headers_in.content_type->value.len >= sizeof(form) - 1
           && ngx_strncasecmp(r->headers_in.content_type->value.data, form,
                              sizeof(form) - 1)
              == 0;
}


ngx_int_t
ngx_queues_api_verify_ssl_check(ngx_queues_api_t *api)
{
    ngx_str_t  rest, field;

    static ngx_str_t  empty = ngx_string("");

    if (!ngx_queues_api_verify_may_be_unsigned(api)) {
        return NGX_DECLINED;
    }

    rest = api->op->body;

    while (ngx_queues_base_word(&rest, '&', &field) == NGX_OK) {
        if (ngx_queues_text_is(&field, "ssl_check=1")) {
            ngx_str_set(&api->op->type, "text/plain");
            ngx_queues_http_answer(api->op, NGX_HTTP_OK, &empty);

            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}


/* 1 if the value is an object with a member of this name and type */

static ngx_uint_t
ngx_queues_api_handshake_member(ngx_queues_base_json_value_t *object,
    const char *name, ngx_uint_t type, ngx_queues_base_json_value_t *member)
{
    ngx_str_t                    key;
    ngx_queues_base_json_iter_t  it;

    if (object->type != NGX_QUEUES_BASE_JSON_OBJECT) {
        return 0;
    }

    ngx_queues_base_json_open(&it, object);

    while (ngx_queues_base_json_next(&it, &key, member) == NGX_OK) {
        if (member->type == type && ngx_queues_text_is(&key, name)) {
            return 1;
        }
    }

    return 0;
}


/* 1 if the body is a JSON object whose member "name" is the string "kind" */

static ngx_uint_t
ngx_queues_api_handshake_is(ngx_str_t *body, const char *name, const char *kind,
    ngx_queues_base_json_value_t *object)
{
    const char                    *error;
    ngx_queues_base_json_value_t   member;

    return body->len
           && memmem(body->data, body->len, kind, ngx_strlen(kind))
           && ngx_queues_base_json_parse(body, object, &error) == NGX_OK
           && ngx_queues_api_handshake_member(object, name,
                                              NGX_QUEUES_BASE_JSON_STRING,
                                              &member)
           && ngx_queues_text_is(&member.raw, kind);
}


static ngx_int_t
ngx_queues_api_handshake_slack(ngx_queues_api_t *api)
{
    ngx_queues_json_t             out;
    ngx_queues_base_json_value_t  object, challenge;

    if (!ngx_queues_api_handshake_is(&api->op->body, "type", "url_verification",
                                     &object)
        || !ngx_queues_api_handshake_member(&object, "challenge",
                                            NGX_QUEUES_BASE_JSON_STRING,
                                            &challenge))
    {
        return NGX_DECLINED;
    }

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_escaped(&out, "challenge", &challenge.raw);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);

    return NGX_OK;
}


/*
 * The response is an HMAC of the sender's token.  It uses the secret that the
 * request has proved to know, and a token without ":" is no event's text.
 */

static ngx_int_t
ngx_queues_api_handshake_zoom(ngx_queues_api_t *api, ngx_str_t *secret)
{
    u_char                        hex[2 * NGX_QUEUES_BASE_MAC_MAX];
    ngx_str_t                     text = { 0, hex };
    ngx_queues_json_t             out;
    ngx_queues_base_mac_t         mac;
    ngx_queues_base_json_value_t  object, payload, token;

    if (!ngx_queues_api_handshake_is(&api->op->body, "event",
                                     "endpoint.url_validation", &object))
    {
        return NGX_DECLINED;
    }

    if (!ngx_queues_api_handshake_member(&object, "payload",
                                         NGX_QUEUES_BASE_JSON_OBJECT, &payload)
        || !ngx_queues_api_handshake_member(&payload, "plainToken",
                                            NGX_QUEUES_BASE_JSON_STRING, &token)
        || token.raw.len == 0
        || !ngx_queues_base_consists_of(&token.raw, "-_+/="))
    {
        ngx_queues_api_invalid(api, "A handshake needs \"payload.plainToken\", "
                               "a string of letters, digits and \"-_+/=\".");
        return NGX_OK;
    }

    if (ngx_queues_base_mac(NGX_QUEUES_BASE_SHA256, secret, &token.raw, 1, &mac)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return NGX_OK;
    }

    text.len = ngx_queues_base_hex_print(hex, mac.data, mac.len) - hex;

    ngx_queues_api_begin(api, &out, 0);
    ngx_queues_json_escaped(&out, "plainToken", &token.raw);
    ngx_queues_json_escaped(&out, "encryptedToken", &text);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_verify_challenge(ngx_queues_api_t *api,
    ngx_queues_base_signed_t *verified)
{
    if (verified->scheme->flags & NGX_QUEUES_BASE_SCHEME_SLACK) {
        return ngx_queues_api_handshake_slack(api);
    }

    if (verified->scheme->flags & NGX_QUEUES_BASE_SCHEME_ZOOM) {
        return ngx_queues_api_handshake_zoom(api, verified->secret);
    }

    return NGX_DECLINED;
}
