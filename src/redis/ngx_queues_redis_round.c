
#include "ngx_queues_redis_error.h"
#include "ngx_queues_redis_shard.h"


/*
 * A round: the sends of one turn of the event loop, or those that have come
 * while the round before was under way, a mark, and one WAIT.  Their replies
 * are held until that of WAIT says how many replicas have all of it.
 *
 * WAIT is about what its own connection has written.  A send that finds its
 * message stored, by another connection, writes nothing; the mark, to which
 * nobody listens, does, and comes to the replicas after all that was before it.
 * A cluster does not replicate SPUBLISH, so each function writes a mark there.
 * The channel is ngxq:round, and that key is root:mark, which lasts 1 s.
 */


static ngx_int_t ngx_queues_redis_round_mark(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_round_close_handler(ngx_event_t *ev);
static void ngx_queues_redis_round_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_round_rejected(ngx_queues_redis_calls_t *calls);
static void ngx_queues_redis_round_role_done(void *data,
    ngx_queues_redis_result_e rc, ngx_queues_redis_reply_t *reply);
static void ngx_queues_redis_round_end(ngx_queues_redis_calls_t *calls,
    ngx_queues_redis_reply_t *role);
static void ngx_queues_redis_round_answer(ngx_queues_redis_calls_t *calls,
    ngx_queues_redis_result_e rc);


void
ngx_queues_redis_round_init(ngx_queues_redis_calls_t *calls)
{
    ngx_queue_init(&calls->round.held);

    ngx_queues_net_event_init(&calls->round.close,
                              ngx_queues_redis_round_close_handler, calls,
                              &calls->link->log);
}


/*
 * A send to a cluster's primary without replicas needs none.  It then lacks the
 * mark if a first replica appears, or its slot moves, before it is written.
 */

ngx_uint_t
ngx_queues_redis_round_needs_mark(ngx_str_t *key)
{
    ngx_queues_redis_shard_t  *shard;

    shard = ngx_queues_redis_owner(ngx_queues_redis_map_slot(key));

    return shard ? ngx_queues_redis_map.durability->awaits(shard)
                 : ngx_queues_redis_map.conf->replicas != 0;
}


void
ngx_queues_redis_round_send(ngx_queues_redis_calls_t *calls,
    ngx_queues_redis_command_t *cmd)
{
    if (calls->round.waiting) {

        /* Redis would not look at it now, and here it can still be refused */

        ngx_queue_insert_tail(&calls->waiting, &cmd->queue);
        return;
    }

    /* before the link's own event, so that WAIT leaves in the same write */

    ngx_post_event(&calls->round.close, &ngx_posted_events);

    ngx_queues_redis_map.durability->send(calls->link, cmd);
}


static void
ngx_queues_redis_round_close_handler(ngx_event_t *ev)
{
    u_char                       n[NGX_INT_T_LEN], timeout[NGX_INT_T_LEN];
    ngx_str_t                    args[3];
    ngx_uint_t                   wanted;
    ngx_queues_redis_link_t     *l;
    ngx_queues_conf_redis_t     *conf;
    ngx_queues_redis_calls_t    *calls;
    ngx_queues_redis_command_t  *cmd;

    static ngx_str_t  role = ngx_string("ROLE");

    calls = ev->data;
    l = calls->link;
    conf = l->conf;

    wanted = ngx_queues_redis_map.durability->replicas(l->shard,
                                                       &calls->round.role);

    ngx_str_set(&args[0], "WAIT");

    args[1].data = n;
    args[1].len = ngx_sprintf(n, "%ui", wanted) - n;

    args[2].data = timeout;
    args[2].len = ngx_sprintf(timeout, "%M", conf->replicas_timeout)
                  - timeout;

    cmd = ngx_queues_redis_command_create(args, 3, NULL, 0);

    if (cmd == NULL || ngx_queues_redis_round_mark(l) != NGX_OK) {

        if (cmd) {
            ngx_queues_redis_command_free(cmd);
        }

        /* nothing can be said of what was sent */

        ngx_queues_redis_link_drop(l, "no memory");
        return;
    }

    cmd->done = ngx_queues_redis_round_done;
    cmd->data = calls;
    cmd->calls = calls;

    ngx_queues_redis_deadline_add(cmd, ngx_current_msec);

    calls->round.waiting = 1;
    calls->round.rc = NGX_QUEUES_REDIS_LOST;

    ngx_queues_redis_link_send(l, cmd);

    /* WAIT gives the number of replicas that have the sends, but not which */

    if (calls->round.role
        && ngx_queues_redis_link_query(l, &role, 1,
                                       ngx_queues_redis_round_role_done)
           == NGX_ERROR)
    {
        ngx_queues_redis_link_drop(l, "no memory");
    }
}


static ngx_int_t
ngx_queues_redis_round_mark(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_command_t  *cmd;

    static ngx_str_t  args[] = {
        ngx_string("SPUBLISH"), ngx_string("ngxq:round"), ngx_string("")
    };

    if (l->conf->mode == NGX_QUEUES_CONF_CLUSTER) {
        return NGX_OK;
    }

    cmd = ngx_queues_redis_command_create(args, 3, NULL, 0);
    if (cmd == NULL) {
        return NGX_ERROR;
    }

    ngx_queues_redis_link_send(l, cmd);

    return NGX_OK;
}


static void
ngx_queues_redis_round_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_calls_t *calls = data;

    ngx_queues_redis_link_t  *l;

    if (rc == NGX_QUEUES_REDIS_TIMEOUT) {

        /* its reply is still the next one, or the link is given up */

        return;
    }

    l = calls->link;

    if (rc == NGX_QUEUES_REDIS_DOWN || rc == NGX_QUEUES_REDIS_LOST) {

        /* with the link, and what is held is told; or WAIT has not left */

        if (l && l->state == NGX_QUEUES_REDIS_LINK_READY) {
            ngx_queues_redis_link_drop(l, "cannot write");
        }

        return;
    }

    if (rc != NGX_QUEUES_REDIS_OK && !ngx_queues_redis_error_moved_on(rc)
        && !ngx_queue_empty(&calls->round.held))
    {
        ngx_queues_redis_round_rejected(calls);
    }

    calls->round.rc = rc;
    calls->round.acks = 0;

    if (rc == NGX_QUEUES_REDIS_OK && reply->type == NGX_QUEUES_REDIS_INTEGER
        && reply->integer > 0)
    {
        calls->round.acks = (ngx_uint_t) reply->integer;
    }

    if (!calls->round.role) {
        ngx_queues_redis_round_end(calls, NULL);
    }
}


/*
 * Redis has stored sends and rejected their WAIT.  Each retry would add a copy,
 * so every worker tries WAIT before its next send: see checks/_safety.c.
 */

static void
ngx_queues_redis_round_rejected(ngx_queues_redis_calls_t *calls)
{
    ngx_queue_t  next, later;

    (void) ngx_atomic_fetch_add(&ngx_queues_stat_node->wait_errors, 1);

    /* the next round's sends need that verdict too, and keep their place */

    ngx_queues_redis_command_take(&next, &calls->waiting);
    ngx_queues_redis_command_take(&later, &calls->link->shard->unchecked);

    ngx_queues_redis_route_all(&next);
    ngx_queues_redis_route_all(&later);
}


static void
ngx_queues_redis_round_role_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    /* without a reply, the round ends with the connection */

    if (reply) {
        ngx_queues_redis_round_end(l->data, reply);
    }
}


static void
ngx_queues_redis_round_end(ngx_queues_redis_calls_t *calls,
    ngx_queues_redis_reply_t *role)
{
    ngx_int_t                  confirmed;
    ngx_queue_t                next;
    ngx_queues_redis_result_e  rc;

    rc = calls->round.rc;

    if (rc == NGX_QUEUES_REDIS_OK) {
        confirmed = ngx_queues_redis_map.durability->confirm(calls->link->shard,
                                                      calls->round.acks, role);
        if (confirmed == NGX_AGAIN) {
            ngx_post_event(&calls->round.close, &ngx_posted_events);
            return;
        }

        if (confirmed != NGX_OK) {
            rc = NGX_QUEUES_REDIS_REPLICAS;
        }
    }

    calls->round.waiting = 0;

    ngx_queues_redis_command_take(&next, &calls->waiting);

    /* without a replica, they return to the command connection */

    if (!ngx_queues_redis_map.durability->awaits(calls->link->shard)) {
        ngx_queues_redis_route_all(&next);
    }

    while (!ngx_queue_empty(&next)) {
        ngx_queues_redis_round_send(calls,
                                    ngx_queues_redis_command_shift(&next));
    }

    ngx_queues_redis_round_answer(calls, rc);
}


static void
ngx_queues_redis_round_answer(ngx_queues_redis_calls_t *calls,
    ngx_queues_redis_result_e rc)
{
    ngx_queue_t                  held;
    ngx_queues_redis_reply_t    *reply;
    ngx_queues_redis_command_t  *cmd;

    /* who is told may start the next one */

    ngx_queues_redis_command_take(&held, &calls->round.held);

    while (!ngx_queue_empty(&held)) {
        cmd = ngx_queues_redis_command_shift(&held);
        reply = cmd->reply;

        ngx_queues_redis_calls_answer(cmd, rc, reply);
        ngx_queues_redis_reply_free(reply);
    }
}


void
ngx_queues_redis_round_lost(ngx_queues_redis_calls_t *calls)
{
    ngx_queues_net_event_cancel(&calls->round.close);

    calls->round.waiting = 0;

    ngx_queues_redis_round_answer(calls, NGX_QUEUES_REDIS_LOST);
}
