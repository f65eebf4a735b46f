
/*
 * The request of a push of Pub/Sub: the message as JSON, or its data alone, and
 * the rest as headers where that is wanted.
 */

#include "ngx_queues_push_format.h"
#include "../../auth/ngx_queues_auth_oidc.h"
#include "../../base/json/ngx_queues_base_proto.h"
#include "../../base/json/ngx_queues_base_writer.h"
#include "../../base/message/ngx_queues_base_published.h"
#include "../../store/pubsub/ngx_queues_store_pubsub.h"


/* header lines but the token, the name and the attributes: 1,450 */
#define NGX_QUEUES_PUSH_PUBSUB_LINES    2048


typedef struct {
    ngx_queues_base_published_t   m;
    u_char                        id[NGX_QUEUES_STORE_PUBSUB_ID_MAX];
    size_t                        nid;
    u_char                        time[NGX_QUEUES_BASE_PROTO_TIME_MAX];
    size_t                        ntime;
} ngx_queues_push_published_t;


/* NGX_ERROR: there is to be one, and is not */

static ngx_int_t
ngx_queues_push_pubsub_token(ngx_queues_push_delivery_t *d, ngx_str_t *token)
{
    ngx_int_t                       rc;
    ngx_queues_push_pubsub_t       *pubsub;
    ngx_queues_base_oidc_sender_t   sender;

    pubsub = &d->config->pubsub;

    ngx_str_null(token);

    if (pubsub->email.len == 0) {
        return NGX_OK;
    }

    (void) ngx_queues_store_root_name(&d->project->root, &sender.project);

    sender.email = pubsub->email;
    sender.audience = pubsub->audience;

    rc = ngx_queues_auth_oidc_token(ngx_queues_push_engine.qmcf, &sender,
                                    ngx_time(), d->pool, token);

    if (rc == NGX_OK) {
        return NGX_OK;
    }

    d->denied = "The token could not be signed.";

    if (rc == NGX_DECLINED) {
        d->denied = "There is no key to sign the token with.";

        ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                      "cannot sign the OIDC token for \"%V\": add "
                      "\"queues_oidc_key\", or remove \"oidcToken\" from the "
                      "subscription", &d->config->name);
    }

    return NGX_ERROR;
}


static void
ngx_queues_push_pubsub_read(ngx_queues_push_published_t *published,
    ngx_queues_store_message_t *message)
{
    u_char                  *p;
    ngx_queues_base_spot_t  *spot;

    spot = &message->origin.spot;

    p = ngx_queues_store_pubsub_id(published->id, spot, 0);
    published->nid = p - published->id;

    p = ngx_queues_base_proto_time_print(published->time, spot->major);
    published->ntime = p - published->time;

    ngx_queues_base_published_read(&message->body, &published->m);
}


static void
ngx_queues_push_pubsub_wrapped(ngx_queues_json_t *out,
    ngx_queues_push_delivery_t *d, ngx_queues_push_published_t *published)
{
    ngx_str_t                     id = { published->nid, published->id };
    ngx_str_t                     time = { published->ntime, published->time };
    ngx_queues_base_published_t  *m;

    m = &published->m;

    ngx_queues_json_object(out, NULL);

    if (d->config->pubsub.attempts) {
        ngx_queues_json_uint(out, "deliveryAttempt", d->messages[0].count);
    }

    ngx_queues_json_object(out, "message");

    if (m->attributes.len) {
        ngx_queues_json_raw(out, "attributes", &m->attributes);
    }

    if (m->data.len) {
        ngx_queues_json_escaped(out, "data", &m->data);
    }

    ngx_queues_json_escaped(out, "messageId", &id);
    ngx_queues_json_escaped(out, "message_id", &id);

    if (m->key.len) {
        ngx_queues_json_escaped(out, "orderingKey", &m->key);
    }

    ngx_queues_json_escaped(out, "publishTime", &time);
    ngx_queues_json_escaped(out, "publish_time", &time);
    ngx_queues_json_end_object(out);

    ngx_queues_json_escaped(out, "subscription", &d->config->name);
    ngx_queues_json_end_object(out);
}


/* the text is canonical base64, which is never shorter than its bytes */

static void
ngx_queues_push_pubsub_data(ngx_queues_json_t *out, ngx_str_t *data)
{
    ngx_str_t  bytes;

    bytes.data = ngx_queues_json_reserve(out, data->len);

    if (bytes.data && ngx_decode_base64(&bytes, data) == NGX_OK) {
        out->pos += bytes.len;
    }
}


static u_char *
ngx_queues_push_pubsub_metadata(u_char *p, ngx_queues_push_delivery_t *d,
    ngx_queues_push_published_t *published)
{
    u_char  *key, *last;

    static const char  name[] = "x-goog-pubsub-ordering-key: ";

    p = ngx_queues_base_copy(p, "x-goog-pubsub-subscription-name: ");
    p = ngx_cpymem(p, d->config->name.data, d->config->name.len);
    p = ngx_queues_base_copy(p, CRLF "x-goog-pubsub-message-id: ");
    p = ngx_cpymem(p, published->id, published->nid);
    p = ngx_queues_base_copy(p, CRLF "x-goog-pubsub-publish-time: ");
    p = ngx_cpymem(p, published->time, published->ntime);
    p = ngx_queues_base_copy(p, CRLF);

    key = ngx_queues_base_copy(p, name);
    last = ngx_queues_base_published_key(key, &published->m);

    if (last == key) {

        /* there is none, or none that may stand here */

        return p;
    }

    return ngx_queues_base_copy(last, CRLF);
}


/* of metadata the attributes are first: nothing that is meant stands before */

static u_char *
ngx_queues_push_pubsub_head(u_char *p, ngx_queues_push_delivery_t *d,
    ngx_queues_push_published_t *published, ngx_str_t *token)
{
    ngx_uint_t                 found;
    ngx_queues_push_pubsub_t  *pubsub;

    pubsub = &d->config->pubsub;
    found = 0;

    if (pubsub->metadata) {
        p = ngx_queues_base_published_headers(p, &published->m, &found);
    }

    if (!(found & NGX_QUEUES_BASE_HEADER_AGENT)) {
        p = ngx_queues_base_copy(p, "User-Agent: ngx_queues" CRLF);
    }

    if (pubsub->wrapped) {
        p = ngx_queues_base_copy(p, "Content-Type: application/json" CRLF);

    } else if (!(found & NGX_QUEUES_BASE_HEADER_TYPE)) {
        p = ngx_queues_base_copy(p, "Content-Type: application/octet-stream"
                                    CRLF);
    }

    if (token->len) {
        p = ngx_queues_base_copy(p, "Authorization: Bearer ");
        p = ngx_cpymem(p, token->data, token->len);
        p = ngx_queues_base_copy(p, CRLF);
    }

    if (pubsub->metadata) {
        p = ngx_queues_push_pubsub_metadata(p, d, published);
    }

    return p;
}


ngx_int_t
ngx_queues_push_pubsub_request(ngx_queues_push_delivery_t *d,
    ngx_queues_store_claimed_t *claimed)
{
    ngx_queues_store_message_t *message = claimed->received.messages;

    u_char                       *p;
    size_t                        head_max;
    ngx_str_t                     token;
    ngx_queues_json_t             out;
    ngx_queues_push_published_t   published;

    if (claimed->received.nmessages != 1) {
        return NGX_ERROR;
    }

    if (ngx_queues_push_pubsub_token(d, &token) != NGX_OK) {
        return NGX_OK;
    }

    ngx_queues_push_pubsub_read(&published, message);

    d->message_id.data = ngx_pnalloc(d->pool, published.nid);
    if (d->message_id.data == NULL) {
        return NGX_ERROR;
    }

    d->message_id.len = published.nid;
    ngx_memcpy(d->message_id.data, published.id, published.nid);

    /* the header lines follow the body in one allocation */

    head_max = NGX_QUEUES_PUSH_PUBSUB_LINES + token.len;

    if (d->config->pubsub.metadata) {
        head_max += NGX_QUEUES_BASE_HEADERS_MAX + d->config->name.len;
    }

    ngx_queues_json_init(&out, d->pool, message->body.len + d->config->name.len
                                        + NGX_QUEUES_PUSH_ENVELOPE + head_max);

    if (d->config->pubsub.wrapped) {
        ngx_queues_push_pubsub_wrapped(&out, d, &published);

    } else {
        ngx_queues_push_pubsub_data(&out, &published.m.data);
    }

    p = ngx_queues_json_reserve(&out, head_max);
    if (p == NULL) {
        return NGX_ERROR;
    }

    d->head.data = p;
    d->head.len = ngx_queues_push_pubsub_head(p, d, &published, &token) - p;

    return ngx_queues_json_finish(&out, &d->body);
}
