
#include "ngx_queues_push_client.h"


static void ngx_queues_push_tls_info(const ngx_ssl_conn_t *ssl_conn, int where,
    int ret);


ngx_int_t
ngx_queues_push_tls_prepare(ngx_peer_connection_t *pc, void *data)
{
    ngx_queues_push_attempt_t *a = data;

    a->state = NGX_QUEUES_PUSH_HANDSHAKE;

    SSL_set_info_callback(pc->connection->ssl->connection,
                          ngx_queues_push_tls_info);

    /*
     * nginx has OpenSSL treat a connection that just ends as closed, so anybody
     * on the path could truncate a response that has no length.
     */

#ifdef SSL_OP_IGNORE_UNEXPECTED_EOF
    (void) SSL_clear_options(pc->connection->ssl->connection,
                             SSL_OP_IGNORE_UNEXPECTED_EOF);
#endif

    return NGX_OK;
}


void
ngx_queues_push_tls_save_session(ngx_peer_connection_t *pc, void *data)
{
    /* a resumed session would not present its certificate again */
}


/*
 * Why an endpoint ends TLS.  With TLS 1.3 its word on a missing certificate of
 * ours comes when the handshake is over here.
 */

static void
ngx_queues_push_tls_info(const ngx_ssl_conn_t *ssl_conn, int where, int ret)
{
    ngx_connection_t           *c;
    ngx_http_request_t         *r;
    ngx_queues_push_attempt_t  *a;

    if ((where & SSL_CB_READ_ALERT) != SSL_CB_READ_ALERT
        || (ret >> 8) != SSL3_AL_FATAL)
    {
        return;
    }

    c = ngx_ssl_get_connection((ngx_ssl_conn_t *) ssl_conn);

    /* one that is only kept is of no attempt */

    if (!c->idle) {
        r = c->data;
        a = ngx_queues_push_background_attempt(r->connection);
        a->alert = ret & 0xff;
    }
}


const char *
ngx_queues_push_tls_alert(ngx_queues_push_attempt_t *a)
{
    const char  *text;

    if (a->alert == 0) {
        return NULL;
    }

    text = (a->alert == TLS13_AD_CERTIFICATE_REQUIRED)
           ? "certificate required" : SSL_alert_desc_string_long(a->alert);

    return ngx_queues_push_attempt_text(a, "The endpoint ended TLS", text);
}


const char *
ngx_queues_push_tls_error(ngx_queues_push_attempt_t *a)
{
    u_char             byte;
    const char        *reason;
    ngx_connection_t  *c;

    c = a->connection;

    if (c->ssl->handshaked) {
        reason = ngx_queues_push_tls_verify(a);

        if (reason) {
            return reason;
        }

        /* the connection was reset, and an unread alert may explain why */

        (void) c->recv(c, &byte, 1);
    }

    reason = ngx_queues_push_tls_alert(a);

    return reason ? reason : "The TLS handshake with the endpoint failed.";
}


const char *
ngx_queues_push_tls_verify(ngx_queues_push_attempt_t *a)
{
    long               rc;
    X509              *cert;
    ngx_connection_t  *c;

    c = a->connection;

    rc = SSL_get_verify_result(c->ssl->connection);

    if (rc != X509_V_OK) {
        return ngx_queues_push_attempt_text(a,
                                    "The endpoint's certificate is not trusted",
                                    X509_verify_cert_error_string(rc));
    }

    if (a->request.endpoint->naddress) {
        cert = SSL_get0_peer_certificate(c->ssl->connection);

        if (cert == NULL
            || X509_check_ip(cert, a->request.endpoint->address,
                             a->request.endpoint->naddress, 0)
               != 1)
        {
            return "The endpoint's certificate is for another address.";
        }

        return NULL;
    }

    if (ngx_ssl_check_host(c, &a->host) != NGX_OK) {
        return "The endpoint's certificate is for another name.";
    }

    return NULL;
}


ngx_uint_t
ngx_queues_push_tls_closed(ngx_connection_t *c)
{
    if (c->ssl == NULL) {

        /* nobody says so but the connection's end */

        return 1;
    }

    return (SSL_get_shutdown(c->ssl->connection) & SSL_RECEIVED_SHUTDOWN) != 0;
}


uint64_t
ngx_queues_push_tls_written(ngx_connection_t *c)
{
    return c->ssl ? BIO_number_written(SSL_get_wbio(c->ssl->connection)) : 0;
}
