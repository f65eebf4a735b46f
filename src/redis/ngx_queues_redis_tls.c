
#include "ngx_queues_redis_link.h"


/* the network's round trip from which no call waits for another's reply */
#define NGX_QUEUES_REDIS_DISTANT  2000      /* us */


static ngx_uint_t ngx_queues_redis_tls_is_distant(ngx_connection_t *c);
static ngx_str_t ngx_queues_redis_tls_name(ngx_queues_conf_redis_t *conf,
    ngx_queues_conf_node_t *node);
static ngx_int_t ngx_queues_redis_tls_server_name(ngx_connection_t *c,
    ngx_str_t host);
static void ngx_queues_redis_tls_handler(ngx_connection_t *c);
static ngx_int_t ngx_queues_redis_tls_check_seeds(ngx_queues_redis_link_t *l,
    ngx_str_t *host);
static ngx_int_t ngx_queues_redis_tls_check_host(ngx_connection_t *c,
    ngx_str_t *host);
static ngx_uint_t ngx_queues_redis_tls_literal(ngx_str_t *host);


void
ngx_queues_redis_tls_start(ngx_queues_redis_link_t *l)
{
    ngx_int_t          rc;
    ngx_connection_t  *c;

    c = l->connection;

    l->distant = ngx_queues_redis_tls_is_distant(c);

    if (ngx_ssl_create_connection(l->conf->ssl, c,
                                  NGX_SSL_BUFFER|NGX_SSL_CLIENT)
        != NGX_OK
        || ngx_queues_redis_tls_server_name(c,
                                   ngx_queues_redis_tls_name(l->conf, l->node))
           != NGX_OK)
    {
        ngx_queues_redis_link_lost(l, 0, "cannot prepare TLS");
        return;
    }

    rc = ngx_ssl_handshake(c);

    if (rc == NGX_AGAIN) {
        c->ssl->handler = ngx_queues_redis_tls_handler;
        return;
    }

    ngx_queues_redis_tls_handler(c);
}


/* The kernel has timed the TCP handshake, which a busy Redis does not delay. */

static ngx_uint_t
ngx_queues_redis_tls_is_distant(ngx_connection_t *c)
{
    socklen_t        len;
    struct tcp_info  info;

    len = sizeof(struct tcp_info);

    return getsockopt(c->fd, IPPROTO_TCP, TCP_INFO, &info, &len) == 0
           && info.tcpi_rtt >= NGX_QUEUES_REDIS_DISTANT;
}


static ngx_str_t
ngx_queues_redis_tls_name(ngx_queues_conf_redis_t *conf,
    ngx_queues_conf_node_t *node)
{
    ngx_str_t  name;

    name = conf->tls_name.len ? conf->tls_name : node->host;

    /* neither SNI nor certificates have the final dot of an absolute name */

    if (name.data[name.len - 1] == '.') {
        name.len--;
    }

    return name;
}


static ngx_int_t
ngx_queues_redis_tls_server_name(ngx_connection_t *c,
    ngx_str_t host)
{
    u_char  *name;

    /* as per RFC 6066, literal IPv4 and IPv6 addresses are not permitted */

    if (ngx_queues_redis_tls_literal(&host)) {
        return NGX_OK;
    }

    name = ngx_pnalloc(c->pool, host.len + 1);
    if (name == NULL) {
        return NGX_ERROR;
    }

    (void) ngx_cpystrn(name, host.data, host.len + 1);

    if (SSL_set_tlsext_host_name(c->ssl->connection, (char *) name) == 0) {
        ngx_ssl_error(NGX_LOG_ERR, c->log, 0,
                      "SSL_set_tlsext_host_name(\"%s\") failed; OpenSSL "
                      "rejected the host name", name);
        return NGX_ERROR;
    }

    return NGX_OK;
}


static void
ngx_queues_redis_tls_handler(ngx_connection_t *c)
{
    ngx_queues_redis_link_t *l = c->data;

    long       rc;
    ngx_str_t  host;

    if (!c->ssl->handshaked) {
        ngx_queues_redis_link_lost(l, 0,
                                   "TLS handshake failed; check that the port "
                                   "uses TLS, and whether Redis requires a "
                                   "client certificate");
        return;
    }

    if (!l->conf->tls_verify) {
        ngx_queues_redis_link_secured(l);
        return;
    }

    rc = SSL_get_verify_result(c->ssl->connection);
    host = ngx_queues_redis_tls_name(l->conf, l->node);

    if (rc != X509_V_OK) {
        ngx_queues_redis_link_explain(l,
                      "Redis SSL certificate verify error: (%l:%s); for a "
                      "private CA, set \"queues_redis_trusted_certificate\", "
                      "or \"queues_redis_tls_verify off\" if it is not "
                      "published", rc, X509_verify_cert_error_string(rc));

    } else if (ngx_queues_redis_tls_check_host(c, &host) != NGX_OK
               && ngx_queues_redis_tls_check_seeds(l, &host) != NGX_OK)
    {
        ngx_queues_redis_link_explain(l,
                      "Redis SSL certificate does not match \"%V\": set "
                      "\"queues_redis_tls_name\" to a name in the certificate",
                      &host);

    } else {
        ngx_queues_redis_link_secured(l);
        return;
    }

    l->refused = 1;

    ngx_queues_redis_link_lost(l, 0, "untrusted certificate");
}


/* Managed clusters announce IP addresses, but have one name's certificate. */

static ngx_int_t
ngx_queues_redis_tls_check_seeds(ngx_queues_redis_link_t *l, ngx_str_t *host)
{
    ngx_str_t   name;
    ngx_uint_t  i;

    if (l->conf->mode != NGX_QUEUES_CONF_CLUSTER
        || !ngx_queues_redis_tls_literal(host))
    {
        return NGX_ERROR;
    }

    for (i = 0; i < l->conf->nseeds; i++) {
        name = ngx_queues_redis_tls_name(l->conf, &l->conf->seeds[i]);

        if (!ngx_queues_redis_tls_literal(&name)
            && ngx_ssl_check_host(l->connection, &name) == NGX_OK)
        {
            return NGX_OK;
        }
    }

    return NGX_ERROR;
}


static ngx_int_t
ngx_queues_redis_tls_check_host(ngx_connection_t *c, ngx_str_t *host)
{
    int      rc;
    X509    *cert;
    u_char   text[NGX_SOCKADDR_STRLEN + 1];

    if (!ngx_queues_redis_tls_literal(host)) {
        return ngx_ssl_check_host(c, host);
    }

    cert = SSL_get_peer_certificate(c->ssl->connection);
    if (cert == NULL) {
        return NGX_ERROR;
    }

    (void) ngx_cpystrn(text, host->data,
                       ngx_min(host->len, NGX_SOCKADDR_STRLEN) + 1);

    rc = X509_check_ip_asc(cert, (char *) text, 0);

    X509_free(cert);

    return (rc == 1) ? NGX_OK : NGX_ERROR;
}


static ngx_uint_t
ngx_queues_redis_tls_literal(ngx_str_t *host)
{
#if (NGX_HAVE_INET6)
    u_char  addr[16];

    if (ngx_inet6_addr(host->data, host->len, addr) == NGX_OK) {
        return 1;
    }
#endif

    return ngx_inet_addr(host->data, host->len) != INADDR_NONE;
}


/*
 * Redis reads one record per turn of its event loop, and then syncs its disk.
 * With a record for each write, a worker would get one call per sync.  So only
 * two short records are outstanding: one for this turn, and one for the next.
 * nginx writes full records regardless.
 */

ngx_int_t
ngx_queues_redis_tls_flush(ngx_queues_redis_link_t *l)
{
    ngx_connection_t *c = l->connection;

    if (c->ssl == NULL || !c->buffered || !c->write->ready) {
        return NGX_OK;
    }

    if (c->send_chain(c, NULL, 0) == NGX_CHAIN_ERROR) {
        return NGX_ERROR;
    }

    /* only a record that has left is sure to get a reply */

    if (!c->buffered && l->state == NGX_QUEUES_REDIS_LINK_READY
        && l->role->functions && !ngx_queue_empty(&l->sent))
    {
        l->record_ends[l->record_ends[0] != NULL] =
            ngx_queue_data(ngx_queue_last(&l->sent), ngx_queues_redis_command_t,
                           queue);
    }

    return NGX_OK;
}


ngx_uint_t
ngx_queues_redis_tls_waits(ngx_queues_redis_link_t *l)
{
    return l->record_ends[1] && !l->distant && !ngx_exiting && !ngx_terminate;
}


void
ngx_queues_redis_tls_record_answered(ngx_queues_redis_link_t *l)
{
    l->record_ends[0] = l->record_ends[1];
    l->record_ends[1] = NULL;

    ngx_post_event(&l->flush, &ngx_posted_events);
}
