
/*
 * What two deduplicated requests must have in common to share a reply: all that
 * can change the response, except the parts that differ between a sender's own
 * attempts.
 */

#include "ngx_queues_api_reply.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/text/ngx_queues_base_glob.h"


typedef struct {
    ngx_str_t  name;
    ngx_str_t  value;
} ngx_queues_api_reply_trait_t;


/*
 * Never add a header that can identify a user.  A signature without a timestamp
 * is the same in each attempt.  docs/requests/replies.md has the same list.
 */

static ngx_str_t  ngx_queues_api_reply_attempt_headers = ngx_string(

    /* tracing */

    "b3,baggage,elastic-apm-traceparent,newrelic,request-context,request-id,"
    "sentry-trace,traceparent,tracestate,uber-trace-id,x-amzn-trace-id,x-b3-*,"
    "x-cloud-trace-context,x-correlation-id,x-datadog-*,x-request-id,"
    "x-request-start,"

    /* proxies */

    "cdn-loop,cf-connecting-ip,cf-ipcountry,cf-ray,fastly-client-ip,forwarded,"
    "true-client-ip,via,x-amz-cf-id,x-azure-clientip,x-azure-ref,"
    "x-azure-socketip,x-envoy-external-address,x-forwarded-for,"
    "x-original-forwarded-for,x-real-ip,x-timer,x-varnish,"

    /* retries */

    "*-retry-count,*-retry-num,*-retry-number,*-retry-reason,"
    "aeg-delivery-count,amz-sdk-invocation-id,amz-sdk-request,date,"
    "i-twilio-idempotency-token,prefer,upstash-retried,x-envoy-attempt-count,"
    "x-gitlab-webhook-uuid,x-shopify-webhook-id,x-stainless-*timeout,"
    "x-zm-request-id,x-zm-trackingid,"

    /* signatures with a timestamp */

    "mux-signature,paddle-signature,paypal-transmission-*,stripe-signature,"
    "svix-signature,svix-timestamp,upstash-signature,webhook-signature,"
    "webhook-timestamp,x-hubspot-request-timestamp,x-hubspot-signature-v3,"
    "x-signature-ed25519,x-signature-timestamp,x-slack-request-timestamp,"
    "x-slack-signature,x-twilio-email-event-webhook-*,x-zm-request-timestamp,"
    "x-zm-signature");


/* with "-" for "_" */

static ngx_str_t  ngx_queues_api_reply_attempt_variables = ngx_string(
    "connection,connection-*,date-gmt,date-local,hostname,msec,pid,remote-port,"
    "request-id,request-length,request-time,time-iso8601,time-local");

/* with each of the proxies' headers above that has the client's address */

static ngx_str_t  ngx_queues_api_reply_address_variables = ngx_string(
    "binary-remote-addr,proxy-add-x-forwarded-for,remote-addr,"
    "http-cf-connecting-ip,http-fastly-client-ip,http-forwarded,"
    "http-true-client-ip,http-x-azure-clientip,http-x-azure-socketip,"
    "http-x-envoy-external-address,http-x-forwarded-for,"
    "http-x-original-forwarded-for,http-x-real-ip");


/* text starts after the variable's "$" */

static ngx_uint_t
ngx_queues_api_reply_is_attempt_variable(ngx_str_t text, ngx_uint_t by_address)
{
    u_char     buf[NGX_QUEUES_BASE_HEADER_NAME_MAX], c;
    ngx_str_t  name = { 0, buf }, header;

    ngx_queues_base_trim(&text, "{");

    while (name.len < ngx_min(text.len, sizeof(buf))) {
        c = text.data[name.len];

        if (c != '_' && !ngx_queues_base_is_alnum(c)) {
            break;
        }

        buf[name.len++] = (c == '_') ? '-' : ngx_tolower(c);
    }

    if (ngx_queues_base_glob_list(&ngx_queues_api_reply_address_variables, &name))
    {
        return !by_address;
    }

    if (ngx_queues_conf_after(&name, "http-", &header)) {
        return ngx_queues_base_glob_list(&ngx_queues_api_reply_attempt_headers,
                                         &header);
    }

    return ngx_queues_base_glob_list(&ngx_queues_api_reply_attempt_variables,
                                     &name);
}


/* $user identifies a sender, $request_id does not, and an address may */

static ngx_uint_t
ngx_queues_api_reply_identifies(ngx_http_complex_value_t *value,
    ngx_uint_t by_address)
{
    ngx_str_t source = value->value;

    ngx_str_t  text;

    (void) ngx_queues_base_word(&source, '$', &text);

    while (ngx_queues_base_word(&source, '$', &text) == NGX_OK) {
        if (!ngx_queues_api_reply_is_attempt_variable(text, by_address)) {
            return 1;
        }
    }

    return 0;
}


static ngx_uint_t
ngx_queues_api_reply_is_trait(ngx_queues_api_enqueue_t *conf,
    ngx_str_t *attribute)
{
    ngx_str_t                     header;
    ngx_uint_t                    i;
    ngx_queues_api_set_header_t  *set;

    if (ngx_queues_conf_after(attribute, NGX_QUEUES_BASE_HEADER, &header)) {
        set = ngx_queues_api_set_header_replaces(conf, &header);

        /* the application trusts it, whatever its name */

        if (set) {
            return ngx_queues_api_reply_identifies(set->value, 1);
        }

        return !ngx_queues_api_verify_uses(&conf->verifier, &header)
               && !ngx_queues_base_glob_list(
                                &ngx_queues_api_reply_attempt_headers, &header);
    }

    /* only a pull worker sees the other attributes */

    if (conf->declared && conf->declared->push.len) {
        return 0;
    }

    for (i = 0; i < conf->nattributes; i++) {
        if (ngx_queues_same_name(&conf->attributes[i].name, attribute)) {
            return ngx_queues_api_reply_identifies(conf->attributes[i].value, 0);
        }
    }

    return 0;
}


static int ngx_libc_cdecl
ngx_queues_api_reply_compare_traits(const void *one, const void *other)
{
    const ngx_queues_api_reply_trait_t *a = one, *b = other;

    return (int) ngx_memn2cmp(a->name.data, b->name.data, a->name.len,
                              b->name.len);
}


/* They are sorted, because a retry may have its headers in another order. */

static ngx_int_t
ngx_queues_api_reply_traits(ngx_queues_api_t *api, ngx_str_t *attributes,
    ngx_queues_json_t *out)
{
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_str_t                      name;
    ngx_uint_t                     i;
    const char                    *error;
    ngx_array_t                    traits;
    ngx_queues_base_json_iter_t    members;
    ngx_queues_base_json_value_t   value;
    ngx_queues_api_reply_trait_t  *trait;

    if (ngx_array_init(&traits, api->op->request->pool, 16,
                       sizeof(ngx_queues_api_reply_trait_t))
        != NGX_OK
        || ngx_queues_base_json_parse(attributes, &value, &error) != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_base_json_open(&members, &value);

    while (ngx_queues_base_json_next(&members, &name, &value) == NGX_OK) {
        if (!ngx_queues_api_reply_is_trait(ctx->conf, &name)) {
            continue;
        }

        trait = ngx_array_push(&traits);
        if (trait == NULL) {
            return NGX_ERROR;
        }

        *trait = (ngx_queues_api_reply_trait_t) { name, value.raw };
    }

    ngx_qsort(traits.elts, traits.nelts, traits.size,
              ngx_queues_api_reply_compare_traits);

    ngx_queues_json_object(out, "attributes");

    for (i = 0, trait = traits.elts; i < traits.nelts; i++, trait++) {
        ngx_queues_json_key(out, &trait->name);
        ngx_queues_json_escaped(out, NULL, &trait->value);
    }

    ngx_queues_json_end_object(out);

    return NGX_OK;
}


static void
ngx_queues_api_reply_describe(ngx_queues_json_t *out, const char *name,
    ngx_str_t *value)
{
    ngx_queues_json_open_string(out, name);

    if (value->len) {
        ngx_queues_api_header_latin1(out, value);
    }

    ngx_queues_json_close_string(out);
}


ngx_int_t
ngx_queues_api_reply_sender(ngx_queues_api_t *api,
    ngx_queues_store_send_t *message, ngx_str_t *sender)
{
    ngx_http_request_t *r = api->op->request;
    ngx_queues_api_enqueuing_t *ctx = api->data;

    ngx_queues_json_t  out;

    ngx_queues_api_begin(api, &out, 0);

    ngx_queues_api_reply_describe(&out, "place", &ctx->conf->reply->place);
    ngx_queues_api_reply_describe(&out, "method", &r->method_name);
    ngx_queues_api_reply_describe(&out, "host", &r->headers_in.server);
    ngx_queues_api_reply_describe(&out, "uri", &r->unparsed_uri);
    ngx_queues_api_reply_describe(&out, "group", &message->group);

    if (api->principal) {
        ngx_queues_api_reply_describe(&out, "principal", &api->principal->name);
    }

    /* the module's own credentials are not kept */

    if (r->headers_in.authorization) {
        ngx_queues_api_reply_describe(&out, "authorization",
                                      &r->headers_in.authorization->value);
    }

    if (ngx_queues_api_reply_traits(api, &message->attributes, &out) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_end_object(&out);

    return ngx_queues_json_finish(&out, sender);
}
