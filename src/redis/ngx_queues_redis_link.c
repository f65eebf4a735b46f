
#include "ngx_queues_redis_link.h"
#include "../net/ngx_queues_net.h"


#define NGX_QUEUES_REDIS_MIN_DELAY    20
#define NGX_QUEUES_REDIS_MAX_DELAY    500

/* a connection that lasted less has not proved anything: back off further */
#define NGX_QUEUES_REDIS_PROVED       1000

/*
 * A connection that a firewall has forgotten looks like an idle one.  After
 * this time without a byte from Redis it is tried, so that it is not the next
 * user who finds out.
 */
#define NGX_QUEUES_REDIS_IDLE         10000


static u_char *ngx_queues_redis_link_log(ngx_log_t *log, u_char *buf,
    size_t len);
static void ngx_queues_redis_link_retry_handler(ngx_event_t *ev);
static void ngx_queues_redis_link_limit_handler(ngx_event_t *ev);
static void ngx_queues_redis_link_alive_handler(ngx_event_t *ev);
static void ngx_queues_redis_link_drop_handler(ngx_event_t *ev);
static void ngx_queues_redis_link_close(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_link_pause(ngx_queues_redis_link_t *l,
    ngx_queues_redis_link_state_e was);


static const char  ngx_queues_redis_link_left[] = "no longer needed";


ngx_queues_redis_link_t *
ngx_queues_redis_link_create(ngx_queues_conf_redis_t *conf,
    ngx_queues_conf_node_t *node, const ngx_queues_redis_role_t *role)
{
    ngx_uint_t                i;
    ngx_queues_redis_link_t  *l;

    l = ngx_calloc(sizeof(ngx_queues_redis_link_t), ngx_cycle->log);
    if (l == NULL) {
        return NULL;
    }

    l->buffer = ngx_alloc(NGX_QUEUES_REDIS_BUFFER, ngx_cycle->log);
    if (l->buffer == NULL) {
        ngx_free(l);
        return NULL;
    }

    l->conf = conf;
    l->role = role;
    l->ident = (ngx_socket_t) -1;
    l->delay = NGX_QUEUES_REDIS_MIN_DELAY;

    l->log = *ngx_cycle->log;
    l->log.handler = ngx_queues_redis_link_log;
    l->log.data = l;
    l->log.action = NULL;
    l->log_level = l->log.log_level;

    ngx_queues_redis_peers_set(l, node);

    ngx_queue_init(&l->unsent);
    ngx_queue_init(&l->sent);

    for (i = 0; i < NGX_QUEUES_REDIS_CHAIN; i++) {
        l->bufs[i].memory = 1;
        l->chain[i].buf = &l->bufs[i];
    }

    ngx_queues_net_event_init(&l->retry, ngx_queues_redis_link_retry_handler, l,
                              &l->log);
    ngx_queues_net_event_init(&l->limit, ngx_queues_redis_link_limit_handler, l,
                              &l->log);
    ngx_queues_net_event_init(&l->alive, ngx_queues_redis_link_alive_handler, l,
                              &l->log);
    ngx_queues_net_event_init(&l->nudge, ngx_queues_redis_link_nudge_handler, l,
                              &l->log);
    ngx_queues_net_event_init(&l->flush, ngx_queues_redis_link_flush_handler, l,
                              &l->log);
    ngx_queues_net_event_init(&l->dropping, ngx_queues_redis_link_drop_handler,
                              l, &l->log);

    return l;
}


void
ngx_queues_redis_link_make_optional(ngx_queues_redis_link_t *l)
{
    l->optional = 1;
    l->log_level = ngx_min(l->log_level, NGX_LOG_ALERT);
}


static u_char *
ngx_queues_redis_link_log(ngx_log_t *log, u_char *buf, size_t len)
{
    ngx_queues_redis_link_t  *l;

    l = log->data;

    if (ngx_queues_redis_link_has_named_address(l)) {
        return ngx_snprintf(buf, len, " while talking to Redis %V at %*s",
                            &l->node->address, l->peers.current.len,
                            l->peers.current.text);
    }

    return ngx_snprintf(buf, len, " while talking to Redis %V",
                        &l->node->address);
}


void
ngx_queues_redis_link_stop(ngx_queues_redis_link_t *l)
{
    l->stopped = 1;

    ngx_queues_redis_link_lost(l, 0, NULL);

    ngx_queues_net_event_cancel(&l->retry);
}


void
ngx_queues_redis_link_destroy(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_link_stop(l);
    ngx_queues_redis_peers_free(l);
    ngx_free(l->buffer);
    ngx_free(l);
}


static void
ngx_queues_redis_link_retry_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_start(ev->data);
}


static void
ngx_queues_redis_link_limit_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t  *l;

    l = ev->data;

    if (l->state == NGX_QUEUES_REDIS_LINK_HANDSHAKE
        && l->step == NGX_QUEUES_REDIS_HANDSHAKE_LOAD)
    {
        ngx_queues_redis_handshake_upload_expired(l);
        return;
    }

    if (l->state == NGX_QUEUES_REDIS_LINK_TLS) {
        ngx_queues_redis_link_lost(l, NGX_ETIMEDOUT,
                                   "queues_redis_connect_timeout expired in "
                                   "the TLS handshake; check that the port "
                                   "uses TLS");
        return;
    }

    ngx_queues_redis_link_lost(l, NGX_ETIMEDOUT,
                               "queues_redis_connect_timeout expired; check "
                               "that Redis is running and reachable");
}


void
ngx_queues_redis_link_start(ngx_queues_redis_link_t *l)
{
    /* what nginx itself says of a failure that is known already is noise */

    l->log.log_level = l->log_level;

    if (l->failure && !ngx_queues_redis_link_loud(l, l->failure)
        && !(l->log_level & NGX_LOG_DEBUG_ALL))
    {
        l->log.log_level = NGX_LOG_ALERT;
    }

    l->state = NGX_QUEUES_REDIS_LINK_RESOLVING;
    l->end = NGX_QUEUES_REDIS_LINK_BROKEN;

    ngx_queues_redis_peers_start(l);
}


void
ngx_queues_redis_link_ready(ngx_queues_redis_link_t *l)
{
    ngx_uint_t  level;

    ngx_del_timer(&l->limit);

    l->state = NGX_QUEUES_REDIS_LINK_READY;
    l->since = ngx_current_msec;
    l->log.log_level = l->log_level;

    level = l->failed ? NGX_LOG_NOTICE : NGX_LOG_INFO;

    ngx_log_error(level, &l->log, 0, "connection for %V is ready",
                  &l->role->name);

    if (l->made && !l->optional) {
        ngx_queues_stat_add(reconnects, 1);
    }

    l->made = 1;
    l->failed = 0;
    l->refused_since = 0;
    l->upload_timeout = 0;

    ngx_queues_redis_peers_ready(l);

    ngx_queues_stat_gauge(l->role->gauge, !l->optional);

    l->received = ngx_current_msec;
    l->pinged = 0;

    ngx_add_timer(&l->alive, NGX_QUEUES_REDIS_IDLE);

    l->role->ready(l);
}


static void
ngx_queues_redis_link_alive_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t *l = ev->data;

    ngx_msec_t                   idle;
    ngx_queues_redis_command_t  *cmd;

    static ngx_str_t  ping = ngx_string("PING");

    if (l->pinged) {
        ngx_queues_redis_link_lost(l, NGX_ETIMEDOUT, "PING timed out");
        return;
    }

    idle = ngx_current_msec - l->received;

    if (idle < NGX_QUEUES_REDIS_IDLE) {
        ngx_add_timer(&l->alive, NGX_QUEUES_REDIS_IDLE - idle);
        return;
    }

    cmd = ngx_queues_redis_command_create(&ping, 1, NULL, 0);

    if (cmd) {

        /* a subscriber's "pong" is a message like others */

        cmd->silent = !l->role->functions;

        ngx_queues_redis_link_send(l, cmd);
        l->pinged = 1;
    }

    ngx_add_timer(&l->alive, l->conf->timeout);
}


/* for callbacks of the reader and whoever else may not close at once */

void
ngx_queues_redis_link_drop(ngx_queues_redis_link_t *l, const char *reason)
{
    if (l->drop == NULL) {
        l->drop = reason;
    }

    ngx_post_event(&l->dropping, &ngx_posted_events);
}


void
ngx_queues_redis_link_drain(ngx_queues_redis_link_t *l, const char *reason)
{
    if (ngx_queue_empty(&l->sent)) {
        ngx_queues_redis_link_drop(l, reason);

    } else if (l->drop == NULL) {

        /* see _feed() in _io.c */

        l->drop = reason;
        ngx_add_timer(&l->limit, l->conf->connect_timeout);
    }
}


void
ngx_queues_redis_link_leave(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_link_drop(l, ngx_queues_redis_link_left);
}


void
ngx_queues_redis_link_discard(ngx_queues_redis_link_t *l, ngx_queue_t *sent,
    ngx_queue_t *unsent)
{
    ngx_queues_redis_command_move(sent, unsent);

    while (!ngx_queue_empty(sent)) {
        ngx_queues_redis_command_free(ngx_queues_redis_command_shift(sent));
    }
}


static void
ngx_queues_redis_link_drop_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t  *l;

    l = ev->data;

    if (l->connection && l->connection->close) {

        /*
         * worker_shutdown_timeout: what closing the other connections has
         * made necessary, such as giving messages back, still leaves
         */

        l->stopped = 1;

        if (l->state == NGX_QUEUES_REDIS_LINK_READY) {
            ngx_queues_redis_link_write(l);
        }
    }

    if (l->drop) {
        ngx_queues_redis_link_lost(l, 0, l->drop);
    }
}


/*
 * The one way from any state to IDLE.  Without a reason nothing is logged: the
 * worker leaves.
 */

void
ngx_queues_redis_link_lost(ngx_queues_redis_link_t *l, ngx_err_t err,
    const char *reason)
{
    ngx_queue_t                    sent, unsent;
    ngx_queues_redis_link_state_e  was;

    was = l->state;

    if (was == NGX_QUEUES_REDIS_LINK_IDLE) {
        return;
    }

    if (reason && l->drop != ngx_queues_redis_link_left) {

        /* what was found before says more than what came of it */

        ngx_queues_redis_link_report(l, err, l->drop ? l->drop : reason);
    }

    if (was > NGX_QUEUES_REDIS_LINK_CONNECTING
        && (l->drop || err == NGX_ETIMEDOUT))
    {
        l->end = NGX_QUEUES_REDIS_LINK_ABANDONED;
    }

    if (was == NGX_QUEUES_REDIS_LINK_READY && !l->optional) {
        ngx_queues_stat_gauge(l->role->gauge, -1);

        /* a timeout comes long after the start of its outage */

        if (l->role->functions && !l->stopped && err != NGX_ETIMEDOUT) {
            ngx_queues_redis_outage_begin(l->shard);
        }
    }

    l->state = NGX_QUEUES_REDIS_LINK_IDLE;

    if (l->peers.ctx) {
        ngx_resolve_name_done(l->peers.ctx);
        l->peers.ctx = NULL;
    }

    ngx_queues_redis_link_close(l);
    ngx_queues_redis_link_pause(l, was);

    /* what the role calls may issue new commands: they are not these */

    ngx_memzero(l->record_ends, sizeof(l->record_ends));

    ngx_queues_redis_command_take(&sent, &l->sent);
    ngx_queues_redis_command_take(&unsent, &l->unsent);

    l->role->lost(l, &sent, &unsent);
}


static void
ngx_queues_redis_link_close(ngx_queues_redis_link_t *l)
{
    ngx_connection_t  *c;

    l->drop = NULL;
    l->pinged = 0;
    l->deferred = 0;
    l->detail[0] = '\0';

    ngx_queues_net_event_cancel(&l->limit);
    ngx_queues_net_event_cancel(&l->alive);
    ngx_queues_net_event_cancel(&l->nudge);
    ngx_queues_net_event_cancel(&l->flush);
    ngx_queues_net_event_cancel(&l->dropping);
    ngx_queues_net_event_cancel(&l->peers.resolved);

    if (l->reader) {
        ngx_queues_redis_reader_free(l->reader);
        l->reader = NULL;
    }

    c = l->connection;

    if (c == NULL) {
        return;
    }

    l->connection = NULL;

    if (c->ssl) {
        ngx_queues_net_tls_close(c);
    }

    if (c->pool) {
        ngx_destroy_pool(c->pool);
    }

    ngx_close_connection(c);
}


static void
ngx_queues_redis_link_pause(ngx_queues_redis_link_t *l,
    ngx_queues_redis_link_state_e was)
{
    ngx_msec_t  delay;
    ngx_uint_t  naddrs;

    if (was == NGX_QUEUES_REDIS_LINK_READY) {
        if (ngx_current_msec - l->since >= NGX_QUEUES_REDIS_PROVED) {
            l->delay = NGX_QUEUES_REDIS_MIN_DELAY;
        }

    } else {
        l->peers.turn++;
        l->peers.failures++;
    }

    delay = ngx_queues_redis_link_refusal_delay(l);

    if (l->stopped) {
        return;
    }

    /* workers and hosts lose Redis in the same moment */

    delay = ngx_max(delay, l->delay) * (75 + ngx_random() % 51) / 100;

    ngx_add_timer(&l->retry, delay);

    /* the other addresses are tried before it gets slower */

    naddrs = ngx_queues_redis_peers_known(l)->naddrs;

    if (was == NGX_QUEUES_REDIS_LINK_READY || naddrs == 0
        || l->peers.turn % naddrs == 0)
    {
        l->delay = ngx_min(l->delay * 2, NGX_QUEUES_REDIS_MAX_DELAY);
    }
}
