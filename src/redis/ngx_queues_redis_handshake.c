
/*
 * Sets up a connection, and uploads the function library if Redis lacks it.
 * The upload may take 10 s, or queues_redis_connect_timeout if that is longer.
 * Its limit doubles after each timeout, up to 640 s.
 */

#include "ngx_queues_redis_shard.h"
#include "ngx_queues_redis_error.h"


#define NGX_QUEUES_REDIS_MIN_UPLOAD_TIMEOUT  10000
#define NGX_QUEUES_REDIS_MAX_UPLOAD_TIMEOUT  640000

/* ms between two probes while the shard's other connection uploads */
#define NGX_QUEUES_REDIS_UPLOAD_POLL         20


static void ngx_queues_redis_handshake_next(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_handshake_upload(ngx_queues_redis_link_t *l);
static void ngx_queues_redis_handshake_advance(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply);
static ngx_uint_t ngx_queues_redis_handshake_needed(
    ngx_queues_redis_link_t *l);
static ngx_queues_redis_command_t *ngx_queues_redis_handshake_command(
    ngx_queues_redis_link_t *l);
static ngx_uint_t ngx_queues_redis_handshake_missing(ngx_str_t *text);
static ngx_uint_t ngx_queues_redis_handshake_tolerated(
    ngx_queues_redis_link_t *l, ngx_str_t *text);
static void ngx_queues_redis_handshake_failed(ngx_queues_redis_link_t *l,
    ngx_str_t *text);
static const char *ngx_queues_redis_handshake_reason(
    ngx_queues_redis_link_t *l, ngx_queues_redis_result_e rc, ngx_str_t *text);


static const char  ngx_queues_redis_handshake_no_library[] =
    "Redis rejected the function library; it needs Redis 7.0 or later, with "
    "FUNCTION enabled; the upload is repeated once a minute";

static const char  ngx_queues_redis_handshake_no_upload[] =
    "the upload of the function library failed; it is repeated after a pause";


/*
 * One step at a time: a server that refuses AUTH may drop what follows it, and
 * then replies would be taken for those of other commands.
 */

void
ngx_queues_redis_handshake_start(ngx_queues_redis_link_t *l)
{
    l->step = NGX_QUEUES_REDIS_HANDSHAKE_AUTH;
    l->rejection = NGX_QUEUES_REDIS_OK;

    ngx_queues_redis_password_refresh(&l->conf->login);

    ngx_queues_redis_handshake_next(l);
}


void
ngx_queues_redis_handshake_reply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_command_t  *cmd;

    cmd = l->drop ? NULL : ngx_queues_redis_link_replied(l);
    if (cmd == NULL) {
        return;
    }

    ngx_queues_redis_command_free(cmd);

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_SETNAME) {
        l->named = (reply->type != NGX_QUEUES_REDIS_ERROR);
    }

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_AUTH
        && reply->type != NGX_QUEUES_REDIS_ERROR)
    {
        ngx_queues_redis_password_accepted(l);
    }

    if (reply->type == NGX_QUEUES_REDIS_ERROR
        && l->step == NGX_QUEUES_REDIS_HANDSHAKE_AUTH
        && ngx_queues_redis_password_next(l) == NGX_OK)
    {
        ngx_queues_redis_handshake_next(l);

    } else if (reply->type == NGX_QUEUES_REDIS_ERROR
               && l->step == NGX_QUEUES_REDIS_HANDSHAKE_PROBE
               && ngx_queues_redis_handshake_missing(&reply->str))
    {
        ngx_queues_redis_handshake_upload(l);

    } else if (reply->type == NGX_QUEUES_REDIS_ERROR
               && !ngx_queues_redis_handshake_tolerated(l, &reply->str))
    {
        ngx_queues_redis_handshake_failed(l, &reply->str);

    } else if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_ROLE
               && reply->type != NGX_QUEUES_REDIS_ERROR
               && (reply->nelts == 0
                   || !ngx_queues_text_is(&reply->elts[0].str, "master")))
    {
        l->peers.replica = 1;

        if (l->rejection) {
            l->moved = 1;
            ngx_queues_redis_link_drop(l,
                       ngx_queues_redis_result_text(NGX_QUEUES_REDIS_READONLY));

        } else {
            ngx_queues_redis_link_drop(l,
                                       "the sentinel names a replica; unless a "
                                       "failover is in progress, check "
                                       "\"sentinel monitor\"");
        }

    } else {
        ngx_queues_redis_handshake_advance(l, reply);
        ngx_queues_redis_handshake_next(l);
    }
}


static void
ngx_queues_redis_handshake_upload(ngx_queues_redis_link_t *l)
{
    u_char                   *error;
    ngx_queues_redis_link_t  *other;

    other = l->leader ? l->leader : l->shard->sends.link;

    l->step = NGX_QUEUES_REDIS_HANDSHAKE_LOAD;

    if (other && other->state == NGX_QUEUES_REDIS_LINK_HANDSHAKE
        && other->step == NGX_QUEUES_REDIS_HANDSHAKE_LOAD && !other->deferred
        && other->drop == NULL)
    {
        l->deferred = 1;

        ngx_del_timer(&l->limit);
        ngx_add_timer(&l->limit, NGX_QUEUES_REDIS_UPLOAD_POLL);

    } else if (ngx_queues_redis_library_paused(l)) {
        error = l->shard->uploads.error;

        ngx_queues_redis_link_explain(l, *error
                                      ? "Redis replied: \"%s\""
                                      : "the uploads ended without a reply",
                                      error);
        l->refused = l->shard->uploads.refused;

        ngx_queues_redis_link_drop(l, l->refused
                                      ? ngx_queues_redis_handshake_no_library
                                      : ngx_queues_redis_handshake_no_upload);

    } else {
        ngx_queues_redis_handshake_next(l);
    }
}


static void
ngx_queues_redis_handshake_advance(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_result_e  rc;

    if (l->step < NGX_QUEUES_REDIS_HANDSHAKE_PROBE && !l->rejection) {
        l->step++;
        return;
    }

    rc = (reply->type == NGX_QUEUES_REDIS_ERROR)
         ? ngx_queues_redis_error_parse(&reply->str) : NGX_QUEUES_REDIS_OK;

    if (!l->rejection && ngx_queues_redis_hides_role(rc)) {
        l->rejection = rc;
        l->step = NGX_QUEUES_REDIS_HANDSHAKE_ROLE;

    } else {
        l->step = NGX_QUEUES_REDIS_HANDSHAKE_DONE;
    }
}


static void
ngx_queues_redis_handshake_next(ngx_queues_redis_link_t *l)
{
    ngx_msec_t                   timeout;
    ngx_queues_redis_command_t  *cmd;

    while (!ngx_queues_redis_handshake_needed(l)) {
        l->step++;
    }

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_DONE) {
        ngx_queues_redis_link_ready(l);
        return;
    }

    cmd = ngx_queues_redis_handshake_command(l);

    if (cmd == NULL) {
        ngx_queues_redis_link_drop(l, "no memory");
        return;
    }

    /* each step has its own limit, so that round trips do not add up */

    timeout = l->conf->connect_timeout;

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_LOAD) {
        timeout = ngx_max(timeout, NGX_QUEUES_REDIS_MIN_UPLOAD_TIMEOUT);
        timeout = ngx_max(timeout, l->upload_timeout);

        l->upload_timeout = timeout;
    }

    ngx_queues_net_event_cancel(&l->limit);
    ngx_add_timer(&l->limit, timeout);

    ngx_queues_redis_link_send(l, cmd);
}


/*
 * All workers share the network, so no fixed limit fits every site.  The limit
 * doubles until one upload completes, which then serves the others too.
 */

void
ngx_queues_redis_handshake_upload_expired(ngx_queues_redis_link_t *l)
{
    if (l->deferred) {
        l->deferred = 0;
        l->step = NGX_QUEUES_REDIS_HANDSHAKE_PROBE;

        ngx_queues_redis_handshake_next(l);
        return;
    }

    l->shard->uploads.count = 0;
    l->log.log_level = l->log_level;

    ngx_log_error(NGX_LOG_ERR, &l->log, 0,
                  "the upload of function library %V (%uz bytes) took more "
                  "than %M ms; the network is slow, so the worker retries with "
                  "a longer timeout",
                  &l->conf->library_name, l->conf->library.len,
                  l->upload_timeout);

    l->upload_timeout = ngx_min(2 * l->upload_timeout,
                                NGX_QUEUES_REDIS_MAX_UPLOAD_TIMEOUT);

    ngx_queues_redis_link_lost(l, NGX_ETIMEDOUT,
                               "the library upload timed out");
}


static ngx_uint_t
ngx_queues_redis_handshake_needed(ngx_queues_redis_link_t *l)
{
    switch (l->step) {

    case NGX_QUEUES_REDIS_HANDSHAKE_AUTH:
        return l->conf->login.latest.value.len != 0;

    case NGX_QUEUES_REDIS_HANDSHAKE_SELECT:
        return l->conf->database != 0;

    case NGX_QUEUES_REDIS_HANDSHAKE_PING:
        return !l->optional;

    case NGX_QUEUES_REDIS_HANDSHAKE_ROLE:
        return l->role->functions
               && (l->conf->mode == NGX_QUEUES_CONF_SENTINEL || l->rejection);

    case NGX_QUEUES_REDIS_HANDSHAKE_PROBE:
    case NGX_QUEUES_REDIS_HANDSHAKE_LOAD:
        return l->role->functions;

    default:
        return 1;
    }
}


static ngx_queues_redis_command_t *
ngx_queues_redis_handshake_command(ngx_queues_redis_link_t *l)
{
    u_char                    buf[NGX_QUEUES_REDIS_NAME_MAX], *last;
    ngx_str_t                 args[3];
    ngx_uint_t                n;
    ngx_queues_conf_redis_t  *conf;

    conf = l->conf;
    n = 1;

    switch (l->step) {

    case NGX_QUEUES_REDIS_HANDSHAKE_AUTH:
        return ngx_queues_redis_password_command(l);

    case NGX_QUEUES_REDIS_HANDSHAKE_SELECT:
        ngx_str_set(&args[0], "SELECT");
        last = ngx_sprintf(buf, "%ui", conf->database);
        args[n++] = (ngx_str_t) { last - buf, buf };
        break;

    case NGX_QUEUES_REDIS_HANDSHAKE_SETNAME:
        ngx_str_set(&args[0], "CLIENT");
        ngx_str_set(&args[1], "SETNAME");

        /* keeps other nodes from removing the library: see _cleanup.c */

        last = ngx_snprintf(buf, sizeof(buf),
                            l->role->functions ? "%V@%V" : "%V",
                            &l->role->client, &conf->library_name);
        args[2] = (ngx_str_t) { last - buf, buf };
        n = 3;
        break;

    case NGX_QUEUES_REDIS_HANDSHAKE_ROLE:
        ngx_str_set(&args[0], "ROLE");
        break;

    case NGX_QUEUES_REDIS_HANDSHAKE_PROBE:

        /*
         * Loads the library's name with a body that does not compile.  Redis
         * checks the name first, so the error tells whether the library exists.
         * Unlike FUNCTION LIST, this needs no further permission, and a replica
         * rejects it.
         */

        last = ngx_snprintf(buf, sizeof(buf), "#!lua name=%V\n?",
                            &conf->library_name);
        args[0] = (ngx_str_t) { last - buf, buf };

        return ngx_queues_redis_handshake_load(&args[0]);

    case NGX_QUEUES_REDIS_HANDSHAKE_LOAD:
        return ngx_queues_redis_library_upload(l);

    default: /* NGX_QUEUES_REDIS_HANDSHAKE_PING */
        ngx_str_set(&args[0], "PING");
    }

    return ngx_queues_redis_command_create(args, n, NULL, 0);
}


/* Whether the probe's error calls for an upload, which reports other causes. */

static ngx_uint_t
ngx_queues_redis_handshake_missing(ngx_str_t *text)
{
    ngx_queues_redis_result_e  rc;

    rc = ngx_queues_redis_error_parse(text);

    return (rc == NGX_QUEUES_REDIS_SCRIPT || rc == NGX_QUEUES_REDIS_OTHER)
           && !ngx_queues_redis_error_loaded(text)
           && !ngx_queues_redis_error_unknown(text);
}


ngx_queues_redis_command_t *
ngx_queues_redis_handshake_load(ngx_str_t *library)
{
    static ngx_str_t  head[] = { ngx_string("FUNCTION"), ngx_string("LOAD") };

    return ngx_queues_redis_command_create(head, 2, library, 1);
}


/*
 * A Redis that takes no writes refuses to load what it has already, and what
 * makes room in it, such as to acknowledge, must work all the same.
 */

static ngx_uint_t
ngx_queues_redis_handshake_tolerated(ngx_queues_redis_link_t *l,
    ngx_str_t *text)
{
    ngx_queues_redis_result_e  rc;

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_SETNAME
        || l->step == NGX_QUEUES_REDIS_HANDSHAKE_PING)
    {
        return ngx_queues_redis_error_unavailable(text)
               || ngx_queues_redis_error_parse(text)
                  == NGX_QUEUES_REDIS_MISCONF;
    }

    /* ROLE is optional when full: a replica then reveals itself at a receive */

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_ROLE) {
        return l->rejection == NGX_QUEUES_REDIS_OOM
               && ngx_queues_redis_error_unavailable(text);
    }

    if (l->step != NGX_QUEUES_REDIS_HANDSHAKE_PROBE
        && l->step != NGX_QUEUES_REDIS_HANDSHAKE_LOAD)
    {
        return 0;
    }

    if (ngx_queues_redis_error_loaded(text)) {
        return 1;
    }

    rc = ngx_queues_redis_error_parse(text);

    return ngx_queues_redis_hides_role(rc) || rc == NGX_QUEUES_REDIS_NOREPLICAS;
}


static void
ngx_queues_redis_handshake_failed(ngx_queues_redis_link_t *l, ngx_str_t *text)
{
    const char                 *reason;
    ngx_queues_redis_result_e   rc;

    rc = ngx_queues_redis_error_parse(text);
    reason = ngx_queues_redis_handshake_reason(l, rc, text);

    /* an unknown command is answered with its arguments: not the password */

    if (l->step != NGX_QUEUES_REDIS_HANDSHAKE_AUTH
        || !ngx_queues_redis_error_unknown(text))
    {
        ngx_queues_redis_link_explain(l, "Redis replied: \"%*s\"",
                                  ngx_min(text->len, NGX_QUEUES_REDIS_TEXT_MAX),
                                  text->data);
    }

    if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_LOAD) {
        ngx_queues_redis_library_rejected(l, text);
    }

    l->refused = ngx_queues_redis_error_permanent(text);

    if (rc == NGX_QUEUES_REDIS_READONLY || rc == NGX_QUEUES_REDIS_MASTERDOWN) {
        l->moved = 1;
        l->peers.replica = 1;
    }

    ngx_queues_redis_link_drop(l, reason);
}


static const char *
ngx_queues_redis_handshake_reason(ngx_queues_redis_link_t *l,
    ngx_queues_redis_result_e rc, ngx_str_t *text)
{
    switch (rc) {

    case NGX_QUEUES_REDIS_NOAUTH:

        if (l->conf->login.unreadable && l->made) {
            return "authentication failed, and the password file is empty or "
                   "workers cannot read it; if it has changed, reload nginx, "
                   "or let the workers' user read it";
        }

        if (l->shard == NULL && l->conf->mode == NGX_QUEUES_CONF_SENTINEL) {
            return "sentinel authentication failed; check "
                   "queues_redis_sentinel_user and "
                   "queues_redis_sentinel_password_file, whose first line is "
                   "the password even if it begins with \"#\"";
        }

        return l->conf->login.latest.value.len
               ? "Redis rejected the user name or password; check "
                 "queues_redis_user and queues_redis_password_file, whose "
                 "first line is the password even if it begins with \"#\""
               : "Redis requires a password; set queues_redis_password_file";

    case NGX_QUEUES_REDIS_OTHER:
    case NGX_QUEUES_REDIS_SCRIPT:

        if (l->step == NGX_QUEUES_REDIS_HANDSHAKE_PROBE
            && ngx_queues_redis_error_unknown(text))
        {
            return "Redis 7.0 or later is needed, with FUNCTION enabled; "
                   "for a sentinel, set \"queues_redis_mode sentinel=NAME\"";
        }

        break;

    default:
        return ngx_queues_redis_result_text(rc);
    }

    switch (l->step) {

    case NGX_QUEUES_REDIS_HANDSHAKE_AUTH:
        return "Redis rejected AUTH";

    case NGX_QUEUES_REDIS_HANDSHAKE_SELECT:
        return "Redis rejected the database number; check "
               "queues_redis_database and queues_redis_mode";

    case NGX_QUEUES_REDIS_HANDSHAKE_SETNAME:
        return "Redis rejected CLIENT SETNAME";

    case NGX_QUEUES_REDIS_HANDSHAKE_ROLE:
        return "Redis rejected ROLE";

    case NGX_QUEUES_REDIS_HANDSHAKE_LOAD:
        return ngx_queues_redis_error_permanent(text)
               ? ngx_queues_redis_handshake_no_library
               : ngx_queues_redis_handshake_no_upload;

    default:
        return "Redis rejected PING";
    }
}
