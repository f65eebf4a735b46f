
#include "ngx_queues_redis_link.h"
#include "../net/ngx_queues_net.h"


static void ngx_queues_redis_link_connect_handler(ngx_event_t *ev);
static void ngx_queues_redis_link_connected(ngx_queues_redis_link_t *l);


static const char  ngx_queues_redis_link_refused[] =
    "cannot connect; check that Redis is running and reachable";


void
ngx_queues_redis_link_connect(ngx_queues_redis_link_t *l)
{
    ngx_int_t              rc;
    ngx_str_t              name;
    ngx_uint_t             level;
    ngx_connection_t      *c;
    ngx_peer_connection_t  pc;

    if (ngx_queues_redis_peers_select(l) != NGX_OK) {
        ngx_queues_redis_link_lost(l, 0,
                                   "the Redis host name is not resolved; check "
                                   "that it exists and is a full name, and "
                                   "\"resolver\" or /etc/resolv.conf");
        return;
    }

    name.data = l->peers.current.text;
    name.len = l->peers.current.len;

    ngx_memzero(&pc, sizeof(ngx_peer_connection_t));

    pc.sockaddr = &l->peers.current.sockaddr.sockaddr;
    pc.socklen = l->peers.current.socklen;
    pc.name = &name;
    pc.get = ngx_event_get_peer;
    pc.log = &l->log;
    pc.log_error = NGX_ERROR_ERR;

    l->state = NGX_QUEUES_REDIS_LINK_CONNECTING;

    /* a socket that is not there yet is "crit" for nginx, but not for us */

    level = l->log.log_level;
    l->log.log_level = ngx_min(level, NGX_LOG_ALERT);

    rc = ngx_event_connect_peer(&pc);

    l->log.log_level = level;

    if (rc != NGX_OK && rc != NGX_AGAIN) {
        ngx_queues_redis_link_lost(l, ngx_socket_errno,
                                   ngx_queues_redis_link_refused);
        return;
    }

    c = pc.connection;
    l->connection = c;

    c->data = l;
    c->log = &l->log;
    c->read->log = &l->log;
    c->write->log = &l->log;
    c->read->handler = ngx_queues_redis_link_connect_handler;
    c->write->handler = ngx_queues_redis_link_connect_handler;

    /* TLS keeps its buffers there */

    c->pool = ngx_create_pool(128, &l->log);
    l->reader = c->pool ? ngx_queues_redis_reader_create(&l->log) : NULL;

    if (l->reader == NULL) {
        ngx_queues_redis_link_lost(l, 0,
                                   "cannot prepare the connection; the node is "
                                   "out of memory");
        return;
    }

    ngx_add_timer(&l->limit, l->conf->connect_timeout);

    if (rc == NGX_OK) {
        ngx_queues_redis_link_connected(l);
    }
}


static void
ngx_queues_redis_link_connect_handler(ngx_event_t *ev)
{
    ngx_err_t                 err;
    ngx_connection_t         *c;
    ngx_queues_redis_link_t  *l;

    c = ev->data;
    l = c->data;

    if (c->close) {
        ngx_queues_redis_link_drop(l, "worker is shutting down");
        return;
    }

    err = ngx_queues_net_connect_error(c);

    if (err) {
        ngx_queues_redis_link_lost(l, err, ngx_queues_redis_link_refused);
        return;
    }

    ngx_queues_redis_link_connected(l);
}


static void
ngx_queues_redis_link_connected(ngx_queues_redis_link_t *l)
{
    ngx_connection_t  *c;

    c = l->connection;

    if (ngx_tcp_nodelay(c) != NGX_OK) {
        ngx_queues_redis_link_lost(l, 0,
                                   "cannot prepare the connection; an earlier "
                                   "line gives the cause");
        return;
    }

    if (l->conf->ssl) {
        l->state = NGX_QUEUES_REDIS_LINK_TLS;
        ngx_queues_redis_tls_start(l);
        return;
    }

    ngx_queues_redis_link_secured(l);
}


void
ngx_queues_redis_link_secured(ngx_queues_redis_link_t *l)
{
    ngx_connection_t  *c;

    c = l->connection;

    c->read->handler = ngx_queues_redis_link_read_handler;
    c->write->handler = ngx_queues_redis_link_write_handler;

    l->state = NGX_QUEUES_REDIS_LINK_HANDSHAKE;

    ngx_queues_redis_handshake_start(l);

    /* an error that came at once is not announced a second time */

    if (c->read->ready) {
        ngx_post_event(c->read, &ngx_posted_events);
    }
}
