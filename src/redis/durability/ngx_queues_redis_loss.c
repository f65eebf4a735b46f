
/*
 * Loss detection.  A node has a mark on each shard: a hash that counts its
 * messages.  An increment follows a send in the same write, so that Redis
 * persists and replicates the two together.  Once that send is confirmed, the
 * new value is "known", and any lower reading means that the send is gone.
 *
 * After a failover or a restore, Redis can have another history instead of a
 * shorter one.  Each history is counted in a field of its own, so that the
 * sends of one cannot make up for those of another.
 *
 * No increment travels alone, because its loss would prove nothing.  This file
 * decides when to read a mark, _reading.c reads it, and _mark.c compares.
 *
 * A mark is ngxq:node:ID:{TAG}:mark, and queues_zone has the known values.  A
 * loss is reported once, and low readings from a replica or a former primary
 * are ignored.  In a cluster, a mark is in the slot of the first project that
 * sent to the shard, and a node has at most 256.  A mark has no expiry, so
 * that a volatile-* policy cannot evict it.  From 7 days after its node stops,
 * any node with a mark in the same slot deletes it.
 *
 * A worker increments the mark after a pause of 5 ms, and otherwise every 16
 * calls or 256 messages.  Worker 0 also reads the marks every 2 s.
 *
 * The node moves to the next of eight fields after a reconnect, a reload or a
 * loss.  Until that field has counted a confirmed send, each increment also
 * reads all fields.  A field that Redis has lost entirely gets a new name when
 * its turn comes, so its value in a backup cannot hide later sends.  A ninth
 * field counts the sends of workers that are still connected to a former
 * primary.
 *
 * These losses are not reported:
 *
 * - only the end of a burst: at most 15 calls per worker, sent within 75 ms;
 * - a loss after which nginx restarts or queues_zone is resized before the next
 *   reading, as when one machine runs nginx and Redis and crashes;
 * - single keys, and writes other than sends;
 * - sends that another history outnumbers in the same field, which needs eight
 *   field changes since the histories diverged, or two running primaries behind
 *   one IP address or socket path;
 * - the sends that reveal a FLUSHALL, if an earlier backup is restored before
 *   the next increment;
 * - sends that an exiting worker confirms on its former Redis, after a reload
 *   changed queues_redis;
 * - a mark that an allkeys-* policy may have evicted, that was not renewed for
 *   days, or that is missing after a reload selected another Redis;
 * - in a cluster, a slot without a mark that is lost just after it migrated,
 *   and sends to a shard while its mark migrates.
 */

#include "ngx_queues_redis_loss.h"
#include "ngx_queues_redis_reading.h"
#include "../../base/text/ngx_queues_base_text.h"


/* Any of these earns an increment, which costs a tenth of a lone send. */
#define NGX_QUEUES_LOSS_PAUSE     5           /* ms without a send */
#define NGX_QUEUES_LOSS_CALLS     16
#define NGX_QUEUES_LOSS_MESSAGES  256

#define NGX_QUEUES_LOSS_CHECK     2000        /* ms */


typedef struct {
    ngx_queues_redis_mark_t   marks[NGX_QUEUES_STAT_MARKS];
    ngx_event_t               timer;
} ngx_queues_loss_t;


static ngx_queues_redis_mark_t *ngx_queues_loss_mark(ngx_uint_t index);
static ngx_queues_redis_mark_t *ngx_queues_loss_find(
    ngx_queues_redis_shard_t *shard, ngx_uint_t slot);
static void ngx_queues_loss_check_handler(ngx_event_t *ev);


ngx_uint_t  ngx_queues_redis_accepted;

static ngx_queues_loss_t  ngx_queues_loss;


void
ngx_queues_redis_loss_init(ngx_queues_conf_redis_t *conf)
{
    ngx_queues_redis_mark_init(conf);

    if (ngx_worker == 0) {
        ngx_queues_net_event_init(&ngx_queues_loss.timer,
                                  ngx_queues_loss_check_handler,
                                  &ngx_queues_loss, ngx_cycle->log);
        ngx_add_timer(&ngx_queues_loss.timer, NGX_QUEUES_LOSS_CHECK);
    }
}


void
ngx_queues_redis_loss_disconnected(ngx_queues_redis_shard_t *shard)
{
    shard->loss->disconnected = ngx_current_msec;
}


void
ngx_queues_redis_loss_send(ngx_queues_redis_link_t *l,
    ngx_queues_redis_command_t *cmd)
{
    ngx_msec_t                pause;
    ngx_queues_redis_loss_t  *loss;
    ngx_queues_redis_mark_t  *mark;

    if (cmd->resource) {
        ngx_queues_redis_link_send(l, cmd);
        return;
    }

    /* a call that is sent again has left its increment behind */

    if (cmd->reading) {
        ngx_queues_redis_reading_release(cmd->reading);
        cmd->reading = NULL;
    }

    loss = l->shard->loss;
    mark = loss->mark;

    if (mark == NULL || ngx_queues_redis_owner(mark->slot) != l->shard) {
        mark = ngx_queues_loss_find(l->shard, cmd->slot);
        loss->mark = mark;
        loss->calls = NGX_QUEUES_LOSS_CALLS;
    }

    cmd->mark = mark;

    pause = ngx_current_msec - loss->last;
    loss->last = ngx_current_msec;

    if (mark
        && (++loss->calls >= NGX_QUEUES_LOSS_CALLS
            || pause >= NGX_QUEUES_LOSS_PAUSE
            || mark->shared->accepted
               >= mark->shared->counted + NGX_QUEUES_LOSS_MESSAGES))
    {
        loss->calls = 0;
        cmd->reading = ngx_queues_redis_reading_start(mark, l, cmd);
    }

    if (cmd->reading == NULL) {
        ngx_queues_redis_link_send(l, cmd);
    }
}


void
ngx_queues_redis_loss_answered(ngx_queues_redis_mark_t *mark,
    ngx_queues_redis_reading_t *reading)
{
    ngx_uint_t                 accepted;
    ngx_queues_redis_shard_t  *shard;

    accepted = ngx_queues_redis_accepted;
    ngx_queues_redis_accepted = 0;

    if (mark == NULL) {
        return;
    }

    if (reading ? !reading->former : !mark->former) {
        (void) ngx_atomic_fetch_add(&mark->shared->accepted, accepted);

    } else if (accepted) {
        (void) ngx_atomic_fetch_add(&mark->shared->stray,
                                    reading ? accepted - 1 : accepted);
    }

    if (reading == NULL) {
        return;
    }

    shard = ngx_queues_redis_owner(mark->slot);

    if (accepted) {
        reading->confirmed = 1;
        ngx_queues_redis_mark_raise(reading);

    } else if (shard) {
        /* this increment proves nothing, so the next send gets one */
        shard->loss->calls = NGX_QUEUES_LOSS_CALLS;
    }

    ngx_queues_redis_reading_release(reading);
}


static ngx_queues_redis_mark_t *
ngx_queues_loss_mark(ngx_uint_t index)
{
    ngx_queues_redis_mark_t  *mark;

    mark = &ngx_queues_loss.marks[index];

    if (mark->shared == NULL) {
        mark->shared = &ngx_queues_stat_marks->elts[index];

        mark->key.data = mark->text;
        mark->key.len = ngx_sprintf(mark->text, "ngxq:node:%016xL:{%uD}:mark",
                                    ngx_queues_stat_marks->node,
                                    mark->shared->tag)
                        - mark->text;

        mark->slot = ngx_queues_redis_map_slot(&mark->key);
    }

    return mark;
}


/*
 * Returns the shard's mark.  A new one is put in the slot of a project that
 * sends, and migrates with it.
 */

static ngx_queues_redis_mark_t *
ngx_queues_loss_find(ngx_queues_redis_shard_t *shard, ngx_uint_t slot)
{
    u_char                    digits[NGX_QUEUES_BASE_DECIMAL_MAX];
    uint32_t                  tag;
    ngx_str_t                 text;
    ngx_uint_t                i;
    ngx_queues_stat_marks_t  *marks;

    if (ngx_queues_redis_owner(slot) != shard) {
        return NULL;
    }

    marks = ngx_queues_stat_marks;

    ngx_shmtx_lock(marks->mutex);

    for (i = 0; i < marks->nelts; i++) {
        if (ngx_queues_redis_owner(ngx_queues_loss_mark(i)->slot) == shard) {
            break;
        }
    }

    if (i == marks->nelts && i < NGX_QUEUES_STAT_MARKS) {
        text.data = digits;

        /* the numbers below 110,000 reach every slot */

        for (tag = 0; /* void */ ; tag++) {
            text.len = ngx_queues_base_decimal_print(digits, tag) - digits;

            if (ngx_queues_redis_map_slot(&text) == slot) {
                break;
            }
        }

        marks->elts[i].tag = tag;
        (void) ngx_atomic_fetch_add(&marks->nelts, 1);
    }

    ngx_shmtx_unlock(marks->mutex);

    return i < NGX_QUEUES_STAT_MARKS ? ngx_queues_loss_mark(i) : NULL;
}


static void
ngx_queues_loss_check_handler(ngx_event_t *ev)
{
    ngx_uint_t                   i;
    ngx_queues_redis_mark_t     *mark;
    ngx_queues_redis_shard_t    *shard;
    ngx_queues_redis_reading_t  *reading;

    if (ngx_exiting) {
        return;
    }

    ngx_add_timer(ev, NGX_QUEUES_LOSS_CHECK);

    for (i = 0; i < ngx_queues_stat_marks->nelts; i++) {
        mark = ngx_queues_loss_mark(i);
        shard = ngx_queues_redis_owner(mark->slot);

        if (!ngx_queues_redis_mark_known(mark->shared) || mark->checking
            || shard == NULL
            || !ngx_queues_redis_link_usable(shard->commands.link))
        {
            continue;
        }

        reading = ngx_queues_redis_reading_start(mark, shard->commands.link,
                                                 NULL);
        if (reading == NULL) {
            return;
        }

        ngx_queues_redis_reading_release(reading);
    }
}
