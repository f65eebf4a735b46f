
/* One reading of a loss detection mark: see _loss.c. */

#include "ngx_queues_redis_reading.h"
#include "../ngx_queues_redis_discovery.h"
#include "../ngx_queues_redis_text.h"
#include "../../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_LOSS_RENEW     3600000     /* ms */
#define NGX_QUEUES_LOSS_TTL       604800      /* s */


static ngx_int_t ngx_queues_loss_query(ngx_queues_redis_reading_t *reading,
    ngx_str_t *args, ngx_uint_t nargs, ngx_queues_redis_done_pt done);
static void ngx_queues_loss_read_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);
static void ngx_queues_loss_info_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);
static ngx_uint_t ngx_queues_loss_harmless(ngx_queues_redis_reading_t *reading,
    ngx_str_t *info);
static ngx_int_t ngx_queues_loss_reset(ngx_queues_redis_reading_t *reading);
static void ngx_queues_loss_renew(ngx_queues_redis_reading_t *reading);
static void ngx_queues_loss_time_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);
static void ngx_queues_loss_renew_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply);


/* a hash that identifies the configured Redis */
static uint32_t  ngx_queues_loss_source;


void
ngx_queues_redis_reading_init(ngx_queues_conf_redis_t *conf)
{
    ngx_str_t   *address;
    ngx_uint_t   i;

    ngx_queues_loss_source = (uint32_t) conf->database
                             + ngx_crc32_short(conf->sentinel_name.data,
                                               conf->sentinel_name.len);

    for (i = 0; i < conf->nseeds; i++) {
        address = &conf->seeds[i].address;
        ngx_queues_loss_source += ngx_crc32_short(address->data, address->len);
    }
}


ngx_queues_redis_reading_t *
ngx_queues_redis_reading_create(ngx_queues_redis_mark_t *mark,
    ngx_queues_redis_link_t *l, ngx_uint_t send)
{
    ngx_str_t                   *address;
    ngx_queues_stat_mark_t      *shared;
    ngx_queues_redis_reading_t  *reading;

    reading = ngx_calloc(sizeof(ngx_queues_redis_reading_t), ngx_cycle->log);
    if (reading == NULL) {
        return NULL;
    }

    reading->mark = mark;
    reading->link = l;
    reading->references = 1;
    reading->found = -1;

    address = &l->peers.addrs[l->peers.current].name;

    reading->server = ngx_murmur_hash2(address->data, address->len)
                      + (uint32_t) l->conf->database;

    /* a slot can move to a shard whose connection is old */

    if (mark->server != reading->server) {
        mark->moved = (mark->server && ngx_queues_redis_mode_is(CLUSTER))
                      ? ngx_current_msec : l->since;
        mark->server = reading->server;
    }

    reading->since = (ngx_msec_int_t) (mark->moved - l->since) > 0
                     ? mark->moved : l->since;

    shared = mark->shared;

    ngx_shmtx_lock(ngx_queues_stat_marks->mutex);

    /* a worker that is still on the former primary must not expect as much */

    if (reading->server == shared->server
        || (ngx_msec_int_t) (reading->since - shared->since) >= 0)
    {
        reading->expected = shared->known;
    }

    reading->accepted = shared->accepted;
    reading->covered = shared->covered;
    reading->resets = shared->resets;
    reading->reconfigured = (shared->source != ngx_queues_loss_source);

    /* the messages since the last increment, and one for this send */

    if (send) {
        reading->increment = (reading->accepted > shared->counted)
                      ? (int64_t) (reading->accepted - shared->counted) + 1 : 1;
        shared->counted = reading->accepted + 1;

        if (reading->reconfigured && shared->known) {
            shared->elsewhere += reading->increment;
        }
    }

    ngx_shmtx_unlock(ngx_queues_stat_marks->mutex);

    return reading;
}


ngx_int_t
ngx_queues_redis_reading_start(ngx_queues_redis_reading_t *reading)
{
    u_char     digits[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_int_t  rc;
    ngx_str_t  args[4];

    ngx_str_set(&args[0], "HGET");
    args[1] = reading->mark->key;
    ngx_str_set(&args[2], "n");

    if (reading->increment) {
        ngx_str_set(&args[0], "HINCRBY");
        args[3].data = digits;
        args[3].len = ngx_queues_base_decimal_print(digits, reading->increment)
                      - digits;
    }

    rc = ngx_queues_loss_query(reading, args, reading->increment ? 4 : 3,
                               ngx_queues_loss_read_done);

    ngx_queues_loss_renew(reading);

    return rc;
}


/* Without memory, the command is skipped: a later reading makes up for it. */

static ngx_int_t
ngx_queues_loss_query(ngx_queues_redis_reading_t *reading, ngx_str_t *args,
    ngx_uint_t nargs, ngx_queues_redis_done_pt done)
{
    ngx_queues_redis_command_t  *cmd;

    cmd = ngx_queues_redis_command_create(args, nargs, NULL, 0);
    if (cmd == NULL) {
        return NGX_ERROR;
    }

    reading->references++;

    cmd->done = done;
    cmd->data = reading;
    cmd->flush = reading->flush;

    ngx_queues_redis_link_send(reading->link, cmd);

    return NGX_OK;
}


void
ngx_queues_redis_reading_release(ngx_queues_redis_reading_t *reading)
{
    if (--reading->references == 0) {
        ngx_free(reading);
    }
}


static void
ngx_queues_loss_read_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_reading_t *reading = data;

    ngx_queues_stat_mark_t  *shared;

    static ngx_str_t  info = ngx_string("INFO");

    shared = reading->mark->shared;

    if (reading->increment == 0) {
        reading->mark->checking = 0;
    }

    if (rc != NGX_QUEUES_REDIS_OK) {

        /* the mark's project may be idle, so no call would update the map */

        if (reply && ngx_queues_redis_mode_is(CLUSTER) && reply->str.len > 6
            && ngx_strncmp(reply->str.data, "MOVED ", 6) == 0)
        {
            ngx_queues_redis_cluster_moved(reading->link, &reply->str);
        }

    } else if (reply->type == NGX_QUEUES_REDIS_INTEGER) {
        reading->found = reply->integer - reading->increment;

    } else if (reply->type == NGX_QUEUES_REDIS_STRING) {
        reading->found = ngx_atoof(reply->str.data, reply->str.len);

    } else if (reply->type == NGX_QUEUES_REDIS_NIL) {
        reading->found = 0;
    }

    if (reading->found >= 0 && reading->found < reading->expected) {
        (void) ngx_queues_loss_query(reading, &info, 1,
                                     ngx_queues_loss_info_done);

    } else if (reading->reconfigured && reading->expected
               && reading->found >= reading->expected)
    {
        /* the same data at a new address */
        shared->source = ngx_queues_loss_source;

        /* its increments must not excuse a low reading after another switch */

        if (reading->found + reading->increment > shared->elsewhere) {
            shared->elsewhere = 0;
        }
    }

    ngx_queues_redis_reading_raise(reading);
    ngx_queues_redis_reading_release(reading);
}


/* Needs the increment's reply and the confirmation, in either order. */

void
ngx_queues_redis_reading_raise(ngx_queues_redis_reading_t *reading)
{
    ngx_uint_t               current;
    ngx_queues_stat_mark_t  *shared;

    if (!reading->confirmed || reading->found < 0) {
        return;
    }

    shared = reading->mark->shared;

    ngx_shmtx_lock(ngx_queues_stat_marks->mutex);

    current = (shared->server == 0
               || (ngx_msec_int_t) (reading->since - shared->since) >= 0);

    /* after a reload, an old worker's Redis may be unrelated to the new one */

    if (reading->resets == shared->resets
        && reading->found + reading->increment > shared->known
        && (current || shared->source == ngx_queues_loss_source))
    {
        if (current || shared->known == 0) {
            shared->source = ngx_queues_loss_source;
            shared->server = reading->server;
            shared->since = reading->since;
        }

        shared->known = reading->found + reading->increment;
        shared->covered = reading->accepted + 1;
    }

    ngx_shmtx_unlock(ngx_queues_stat_marks->mutex);
}


/* The mark is too low.  The reply is an error if the ACL denies INFO. */

static void
ngx_queues_loss_info_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_reading_t *reading = data;

    int64_t     lost;
    ngx_str_t   role;
    ngx_uint_t  harmless;

    if (reply == NULL) {
        goto done;
    }

    /* a demoted primary serves reads while it catches up */

    role = ngx_queues_redis_text_field(&reply->str, "\nrole:", CR);

    if (ngx_queues_text_is(&role, "slave")) {
        goto done;
    }

    harmless = ngx_queues_loss_harmless(reading, &reply->str);

    if (ngx_queues_loss_reset(reading) != NGX_OK || harmless) {
        goto done;
    }

    lost = reading->expected - reading->found;

    if (reading->accepted > reading->covered) {
        lost += (int64_t) (reading->accepted - reading->covered);
    }

    ngx_queues_stat_add(data_loss, 1);
    ngx_queues_stat_node->lost_at = ngx_time();

    ngx_log_error(NGX_LOG_ERR, &reading->link->log, 0,
                  "data loss: Redis went back to an earlier state and lacks "
                  "about %L of the messages that this node accepted", lost);

done:

    ngx_queues_redis_reading_release(reading);
}


/*
 * Whether the mark's key was missing although no data is.  Other workers may
 * have created it again, so the reading need not be 0.
 */

static ngx_uint_t
ngx_queues_loss_harmless(ngx_queues_redis_reading_t *reading, ngx_str_t *info)
{
    time_t                   expires;
    ngx_str_t                evicted, time;
    ngx_queues_stat_mark_t  *shared;

    shared = reading->mark->shared;

    if (reading->reconfigured && reading->found <= shared->elsewhere) {
        return 1;
    }

    evicted = ngx_queues_redis_text_field(info, "\nevicted_keys:", CR);
    time = ngx_queues_redis_text_field(info, "\nserver_time_usec:", CR);

    /* with a margin, as a failover may have lost the last renewal */

    expires = shared->expires;

    return ngx_atoof(evicted.data, evicted.len) > 0
           || (expires && ngx_atoof(time.data, time.len) / 1000000
                          > expires - NGX_QUEUES_LOSS_TTL / 2);
}


/* Takes the reading as the new base.  Only the first of a loss succeeds. */

static ngx_int_t
ngx_queues_loss_reset(ngx_queues_redis_reading_t *reading)
{
    ngx_queues_stat_mark_t  *shared;

    shared = reading->mark->shared;

    ngx_shmtx_lock(ngx_queues_stat_marks->mutex);

    if (reading->resets != shared->resets) {
        ngx_shmtx_unlock(ngx_queues_stat_marks->mutex);
        return NGX_DECLINED;
    }

    shared->resets++;
    shared->known = reading->found
                    + (reading->confirmed ? reading->increment : 0);
    shared->covered = reading->accepted + reading->confirmed;
    shared->counted = ngx_max(shared->counted, reading->accepted);

    shared->source = ngx_queues_loss_source;
    shared->server = reading->server;
    shared->since = reading->since;

    shared->elsewhere = 0;
    shared->expires = 0;

    ngx_shmtx_unlock(ngx_queues_stat_marks->mutex);

    /* an increment may have created the key again */

    ngx_queues_loss_renew(reading);

    return NGX_OK;
}


/* The key expires once its node is gone. */

static void
ngx_queues_loss_renew(ngx_queues_redis_reading_t *reading)
{
    u_char                   digits[NGX_QUEUES_BASE_DECIMAL_MAX];
    ngx_str_t                args[3];
    ngx_queues_stat_mark_t  *shared;

    shared = reading->mark->shared;

    if (shared->expires && shared->known
        && ngx_current_msec - shared->renewed < NGX_QUEUES_LOSS_RENEW)
    {
        return;
    }

    ngx_str_set(&args[0], "TIME");

    (void) ngx_queues_loss_query(reading, args, 1, ngx_queues_loss_time_done);

    ngx_str_set(&args[0], "PEXPIRE");
    args[1] = reading->mark->key;
    args[2].data = digits;
    args[2].len = ngx_sprintf(digits, "%d000", NGX_QUEUES_LOSS_TTL) - digits;

    (void) ngx_queues_loss_query(reading, args, 3, ngx_queues_loss_renew_done);
}


static void
ngx_queues_loss_time_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_reading_t *reading = data;

    if (rc == NGX_QUEUES_REDIS_OK && reply->type == NGX_QUEUES_REDIS_ARRAY
        && reply->nelts)
    {
        reading->time = ngx_atotm(reply->elts[0].str.data,
                                  reply->elts[0].str.len);
    }

    ngx_queues_redis_reading_release(reading);
}


static void
ngx_queues_loss_renew_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_reading_t *reading = data;

    ngx_queues_stat_mark_t  *shared;

    /* after a low reading, the old expiry is still needed to explain it */

    if (rc == NGX_QUEUES_REDIS_OK && reply->type == NGX_QUEUES_REDIS_INTEGER
        && reply->integer == 1 && reading->time > 0)
    {
        shared = reading->mark->shared;

        if (reading->found >= reading->expected
            || reading->resets != shared->resets)
        {
            shared->renewed = ngx_current_msec;
            shared->expires = reading->time + NGX_QUEUES_LOSS_TTL;
        }
    }

    ngx_queues_redis_reading_release(reading);
}
