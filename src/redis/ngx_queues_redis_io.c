
#include "ngx_queues_redis_link.h"


/* the reader moves what is left of its buffer: keep that short */
#define NGX_QUEUES_REDIS_FEED_SIZE   16384

/* bytes after which the other connections of the worker have their turn */
#define NGX_QUEUES_REDIS_TURN_SIZE   (1024 * 1024)


/*
 * Commands after which a turn's first ones leave: Redis works on them while
 * the worker goes on with its other events, instead of after it.
 */
#define NGX_QUEUES_REDIS_EARLY       8

/* if replies pause for so many ms while others are due, a PING is sent */
#define NGX_QUEUES_REDIS_NUDGE       100


static ngx_int_t ngx_queues_redis_link_write_some(ngx_queues_redis_link_t *l);
static ngx_chain_t *ngx_queues_redis_link_chain(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_link_written(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_link_end_of_file(ngx_queues_redis_link_t *l);
static ngx_int_t ngx_queues_redis_link_feed(ngx_queues_redis_link_t *l,
    size_t len);
static ngx_uint_t ngx_queues_redis_link_needs_nudge(ngx_queues_redis_link_t *l);
static ngx_int_t ngx_queues_redis_link_ping_first(ngx_queues_redis_link_t *l);


/* the commands of one turn of the event loop leave in a few writes */

void
ngx_queues_redis_link_send(ngx_queues_redis_link_t *l,
    ngx_queues_redis_command_t *cmd)
{
    ngx_queue_insert_tail(&l->unsent, &cmd->queue);

    if ((++l->nunsent >= NGX_QUEUES_REDIS_EARLY || cmd->flush)
        && l->drop == NULL
        && ngx_queues_redis_link_write_some(l) != NGX_OK)
    {
        /* the caller is not to be told of a loss before it returns */

        ngx_queues_redis_link_drop(l, "cannot write");
    }

    ngx_post_event(&l->flush, &ngx_posted_events);
}


/*
 * Sends a plain command, without a deadline or a retry.  The handler gets the
 * link and the reply, which may be an error, or NULL if the connection is lost.
 */

ngx_int_t
ngx_queues_redis_link_query(ngx_queues_redis_link_t *l, ngx_str_t *args,
    ngx_uint_t nargs, ngx_queues_redis_done_pt done)
{
    ngx_queues_redis_command_t  *cmd;

    if (!ngx_queues_redis_link_usable(l)) {
        return NGX_DECLINED;
    }

    cmd = ngx_queues_redis_command_create(args, nargs, NULL, 0);
    if (cmd == NULL) {
        return NGX_ERROR;
    }

    cmd->done = done;
    cmd->data = l;

    ngx_queues_redis_link_send(l, cmd);

    return NGX_OK;
}


/* Sends a command whose reply is a message like others, as for a subscriber. */

ngx_int_t
ngx_queues_redis_link_post(ngx_queues_redis_link_t *l, ngx_str_t *args,
    ngx_uint_t nargs)
{
    ngx_queues_redis_command_t  *cmd;

    cmd = ngx_queues_redis_command_create(args, nargs, NULL, 0);
    if (cmd == NULL) {
        return NGX_ERROR;
    }

    cmd->silent = 1;

    ngx_queues_redis_link_send(l, cmd);

    return NGX_OK;
}


/* Takes the command that a reply belongs to.  NULL drops the connection. */

ngx_queues_redis_command_t *
ngx_queues_redis_link_replied(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_command_t  *cmd;

    if (ngx_queue_empty(&l->sent)) {
        ngx_queues_redis_link_drop(l,
                                   "unsolicited reply; check that the server "
                                   "is Redis");
        return NULL;
    }

    cmd = ngx_queues_redis_command_shift(&l->sent);

    if (cmd == l->record_ends[0]) {
        ngx_queues_redis_tls_record_answered(l);
    }

    return cmd;
}


void
ngx_queues_redis_link_flush_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t  *l;

    l = ev->data;

    /* what has not left when the link is dropped was certainly not executed */

    if (l->drop == NULL) {
        ngx_queues_redis_link_write(l);
    }
}


void
ngx_queues_redis_link_write_handler(ngx_event_t *wev)
{
    ngx_connection_t *c = wev->data;
    ngx_queues_redis_link_t *l = c->data;

    ngx_queues_redis_link_flush_handler(&l->flush);
}


void
ngx_queues_redis_link_write(ngx_queues_redis_link_t *l)
{
    if (ngx_queues_redis_link_write_some(l) != NGX_OK) {
        ngx_queues_redis_link_lost(l, 0, "cannot write");
    }
}


static ngx_int_t
ngx_queues_redis_link_write_some(ngx_queues_redis_link_t *l)
{
    ngx_chain_t       *cl;
    ngx_connection_t  *c;

    c = l->connection;

    l->nunsent = 0;

    while (!ngx_queue_empty(&l->unsent) && c->write->ready) {

        cl = c->send_chain(c, ngx_queues_redis_link_chain(l), 0);

        if (cl == NGX_CHAIN_ERROR) {
            return NGX_ERROR;
        }

        ngx_queues_redis_link_written(l);
    }

    if (!ngx_queues_redis_tls_waits(l)
        && ngx_queues_redis_tls_flush(l) != NGX_OK)
    {
        return NGX_ERROR;
    }

    /*
     * With epoll, a Unix socket reports a write event whenever Redis reads.
     * To avoid that wake-up, only a full socket is watched.  The flag keeps
     * the read event edge-triggered.
     */

    if (c->write->ready && c->write->active
        && (ngx_event_flags & NGX_USE_EPOLL_EVENT))
    {
        return ngx_del_event(c->write, NGX_WRITE_EVENT, NGX_CLEAR_EVENT);
    }

    return ngx_handle_write_event(c->write, 0);
}


static ngx_chain_t *
ngx_queues_redis_link_chain(ngx_queues_redis_link_t *l)
{
    ngx_uint_t                   n;
    ngx_queue_t                 *q;
    ngx_queues_redis_command_t  *cmd;

    n = 0;

    for (q = ngx_queue_head(&l->unsent);
         q != ngx_queue_sentinel(&l->unsent) && n < NGX_QUEUES_REDIS_CHAIN;
         q = ngx_queue_next(q))
    {
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, queue);

        l->bufs[n].pos = cmd->pos;
        l->bufs[n].last = cmd->last;
        l->chain[n].next = &l->chain[n + 1];

        n++;
    }

    l->chain[n - 1].next = NULL;

    return l->chain;
}


/* takes over how far the bufs, in the order of the commands, have come */

static void
ngx_queues_redis_link_written(ngx_queues_redis_link_t *l)
{
    ngx_uint_t                   n;
    ngx_queue_t                 *q;
    ngx_queues_redis_command_t  *cmd;

    for (n = 0; n < NGX_QUEUES_REDIS_CHAIN; n++) {

        q = ngx_queue_head(&l->unsent);
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, queue);

        cmd->pos = l->bufs[n].pos;

        if (cmd->pos != cmd->last) {
            break;
        }

        ngx_queue_remove(q);

        if (cmd->silent) {
            ngx_queues_redis_command_free(cmd);

        } else {
            ngx_queue_insert_tail(&l->sent, q);
        }

        if (l->chain[n].next == NULL) {
            break;
        }
    }
}


void
ngx_queues_redis_link_read_handler(ngx_event_t *rev)
{
    size_t                    total;
    ssize_t                   n;
    ngx_connection_t         *c;
    ngx_queues_redis_link_t  *l;

    c = rev->data;
    l = c->data;

    if (c->close) {
        ngx_queues_redis_link_drop(l, "worker is shutting down");
        return;
    }

    for (total = 0; total < NGX_QUEUES_REDIS_TURN_SIZE; total += n) {

        n = c->recv(c, l->buffer, NGX_QUEUES_REDIS_BUFFER);

        if (n == NGX_AGAIN) {
            goto wait;
        }

        if (n == NGX_ERROR) {
            ngx_queues_redis_link_lost(l, 0,
                        (l->state == NGX_QUEUES_REDIS_LINK_READY || c->ssl)
                        ? "cannot read"
                        : "cannot read; if the port uses TLS, add "
                          "\"queues_redis_tls on;\"");
            return;
        }

        if (n == 0) {
            ngx_queues_redis_link_end_of_file(l);
            ngx_queues_redis_link_lost(l, 0,
                                       "closed by Redis; it may have "
                                       "restarted, or reached maxclients, "
                                       "timeout or an output buffer limit");
            return;
        }

        if (ngx_queues_redis_link_feed(l, n) != NGX_OK) {
            ngx_log_error(NGX_LOG_ERR, &l->log, 0,
                          "unexpected bytes from Redis: %s; the server is not "
                          "Redis, or only one side uses TLS",
                          ngx_queues_redis_reader_error(l->reader));
            ngx_queues_redis_link_lost(l, 0, "protocol error");
            return;
        }

        if (!rev->ready) {
            goto wait;
        }
    }

    ngx_post_event(rev, &ngx_posted_next_events);

wait:

    if (ngx_handle_read_event(rev, 0) != NGX_OK) {
        ngx_queues_redis_link_lost(l, 0,
                                   "cannot register the socket event; an "
                                   "earlier line gives the cause");
    }
}


/* With TLS, nginx also returns 0 for a reset, which leaves no peer. */

static void
ngx_queues_redis_link_end_of_file(ngx_queues_redis_link_t *l)
{
    socklen_t       len;
    ngx_sockaddr_t  peer;

    len = sizeof(ngx_sockaddr_t);

    if (l->state == NGX_QUEUES_REDIS_LINK_READY
        && getpeername(l->connection->fd, &peer.sockaddr, &len) == 0)
    {
        l->end = NGX_QUEUES_REDIS_LINK_CLOSED;
    }
}


static ngx_int_t
ngx_queues_redis_link_feed(ngx_queues_redis_link_t *l, size_t len)
{
    u_char                    *p, *last;
    size_t                     size;
    ngx_int_t                  rc;
    ngx_queues_redis_reply_t  *reply;

    l->received = ngx_current_msec;
    l->silence = 0;
    l->pinged = 0;

    last = l->buffer + len;

    for (p = l->buffer; p < last; p += size) {

        size = ngx_min((size_t) (last - p), NGX_QUEUES_REDIS_FEED_SIZE);

        if (ngx_queues_redis_reader_feed(l->reader, p, size) != NGX_OK) {
            return NGX_ERROR;
        }

        for ( ;; ) {
            rc = ngx_queues_redis_reader_next(l->reader, &reply);

            if (rc == NGX_ERROR) {
                return NGX_ERROR;
            }

            if (rc == NGX_AGAIN) {
                break;
            }

            if (l->state == NGX_QUEUES_REDIS_LINK_READY) {
                l->role->reply(l, reply);

                if (l->drop && ngx_queue_empty(&l->sent)) {
                    ngx_queues_redis_link_drop(l, l->drop);
                }

            } else {
                ngx_queues_redis_handshake_reply(l, reply);
            }

            ngx_queues_redis_reply_free(reply);
        }
    }

    if (!l->role->functions || ngx_queue_empty(&l->sent)) {
        return NGX_OK;
    }

    if (!l->nudge.timer_set) {
        ngx_add_timer(&l->nudge, NGX_QUEUES_REDIS_NUDGE);
    }

    ngx_queues_redis_widen(l);

    return NGX_OK;
}


/*
 * If the rest of a command arrives while an earlier one blocks, as in WAIT or
 * during CLIENT PAUSE, Valkey 9.1 runs it only once further bytes arrive.
 * On a draining TLS connection, the PING also completes the last record.
 */

void
ngx_queues_redis_link_nudge_handler(ngx_event_t *ev)
{
    ngx_queues_redis_link_t *l = ev->data;

    ngx_msec_t  idle;

    if (l->state != NGX_QUEUES_REDIS_LINK_READY
        || !ngx_queues_redis_link_needs_nudge(l))
    {
        return;
    }

    idle = ngx_current_msec - l->received;

    if (idle < NGX_QUEUES_REDIS_NUDGE) {
        ngx_add_timer(ev, NGX_QUEUES_REDIS_NUDGE - idle);
        return;
    }

    if (ngx_queues_redis_link_ping_first(l) == NGX_ERROR) {
        ngx_queues_redis_link_drop(l, "cannot write");
    }
}


/* Over a slow link, PINGs for the sake of earlier ones would never end. */

static ngx_uint_t
ngx_queues_redis_link_needs_nudge(ngx_queues_redis_link_t *l)
{
    ngx_queue_t                 *q;
    ngx_queues_redis_command_t  *cmd;

    for (q = ngx_queue_head(&l->sent);
         q != ngx_queue_sentinel(&l->sent);
         q = ngx_queue_next(q))
    {
        cmd = ngx_queue_data(q, ngx_queues_redis_command_t, queue);

        if (!cmd->nudge) {
            return 1;
        }
    }

    return 0;
}


/* A draining connection needs the PING too, but its calls must stay unsent. */

static ngx_int_t
ngx_queues_redis_link_ping_first(ngx_queues_redis_link_t *l)
{
    ngx_int_t                    rc;
    ngx_queue_t                  others;
    ngx_queues_redis_command_t  *cmd;

    static ngx_str_t  ping = ngx_string("PING");

    if (!ngx_queue_empty(&l->unsent)) {
        cmd = ngx_queue_data(ngx_queue_head(&l->unsent),
                             ngx_queues_redis_command_t, queue);

        /* not in the middle of a command */

        if (cmd->pos != ngx_queues_redis_command_start(cmd)) {
            return NGX_DECLINED;
        }
    }

    cmd = ngx_queues_redis_command_create(&ping, 1, NULL, 0);
    if (cmd == NULL) {
        return NGX_DECLINED;
    }

    cmd->nudge = 1;

    ngx_queues_redis_command_take(&others, &l->unsent);
    ngx_queue_insert_tail(&l->unsent, &cmd->queue);

    rc = ngx_queues_redis_link_write_some(l);

    ngx_queues_redis_command_move(&l->unsent, &others);

    return rc == NGX_OK ? ngx_queues_redis_tls_flush(l) : rc;
}
