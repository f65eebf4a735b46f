
/*
 * A Redis is foreign if another program has keys in it, none of its databases
 * has ever had a message, and a check stops sends whose fix would harm a cache.
 * The queues can then still move, so the error of a send, doctor and the log
 * have only that one fix.
 */

#include "ngx_queues_redis_inspect.h"
#include "../ngx_queues_redis_text.h"
#include "../../base/url/ngx_queues_base_endpoint.h"


/* the Redis that queues-setup creates: src/systemd/instance.sh */
#define NGX_QUEUES_REDIS_SETUP_ADDRESS  "unix:/run/redis-queues/redis.sock"

#define NGX_QUEUES_REDIS_FOREIGN_TEXT   320


static void
ngx_queues_redis_foreign_log(void *data, const ngx_queues_check_t *finding,
    ngx_str_t *address, ngx_str_t *message)
{
    ngx_queues_redis_finding_log(data, finding, message);
}


static void
ngx_queues_redis_foreign_set(ngx_queues_redis_shard_t *shard,
    ngx_uint_t is_foreign)
{
    ngx_queues_redis_safety_t *safety = &shard->inspect->safety;

    uint64_t  before;

    before = safety->foreign;
    safety->foreign = is_foreign
                      ? ngx_queues_redis_safety_stopping(shard->inspect) : 0;

    if (is_foreign && !before && ngx_worker == 0) {
        ngx_queues_redis_foreign_visit(shard, ngx_queues_redis_foreign_log,
                                       shard);
    }
}


static void
ngx_queues_redis_foreign_done(void *data, ngx_queues_redis_result_e rc,
    ngx_queues_redis_reply_t *reply)
{
    ngx_queues_redis_link_t *l = data;

    if (reply == NULL) {
        return;
    }

    if (rc == NGX_QUEUES_REDIS_BUSY) {
        l->shard->inspect->safety.obstacle = rc;

    } else {
        ngx_queues_redis_foreign_set(l->shard, rc == NGX_QUEUES_REDIS_OK
                                               && reply->integer == 1);
    }

    ngx_queues_redis_safety_step_done(l);
}


ngx_int_t
ngx_queues_redis_foreign_check(ngx_queues_redis_link_t *l)
{
    ngx_queues_redis_inspect_t *inspect = l->shard->inspect;

    uint64_t  shared;

    if (inspect->safety.obstacle || inspect->safety.asked_foreign) {
        return NGX_DECLINED;
    }

    inspect->safety.asked_foreign = 1;
    shared = ngx_queues_check_bit(NGX_QUEUES_CHECK_SHARED_DATABASE);

    /* in a cluster, another shard may hold messages */

    if ((ngx_queues_redis_safety_stopping(inspect)
         & (NGX_QUEUES_CHECKS_OF_SETTINGS | shared))
        && !(inspect->unknown & shared)
        && !ngx_queues_redis_mode_is(CLUSTER)
        && !ngx_queues_text_is(&l->shard->node->address,
                               NGX_QUEUES_REDIS_SETUP_ADDRESS)
        && ngx_queues_redis_probe_call(l, "check_foreign",
                                       ngx_queues_redis_foreign_done)
           == NGX_OK)
    {
        inspect->safety.steps++;
        return NGX_OK;
    }

    ngx_queues_redis_foreign_set(l->shard, 0);

    return NGX_DECLINED;
}


/* If not, several nodes may share this Redis, and each would get its own. */

static ngx_uint_t
ngx_queues_redis_foreign_is_local(ngx_queues_conf_node_t *node)
{
    ngx_sockaddr_t  *sa;

    if (!ngx_queues_redis_mode_is(STANDALONE) || node->naddrs == 0) {
        return 0;
    }

    sa = (ngx_sockaddr_t *) node->addrs[0].sockaddr;

    switch (sa->sockaddr.sa_family) {

    case AF_INET:
        return ngx_queues_base_address_loopback(
                                      (u_char *) &sa->sockaddr_in.sin_addr, 4);

#if (NGX_HAVE_INET6)
    case AF_INET6:
        return ngx_queues_base_address_loopback(
                                       sa->sockaddr_in6.sin6_addr.s6_addr, 16);
#endif

    default:
        return 1;
    }
}


/* These would make the new Redis fail, or hide its risks. */

static ngx_uint_t
ngx_queues_redis_foreign_has_options(ngx_queues_conf_redis_t *conf)
{
    return conf->login.file.len || conf->login.user.len || conf->ssl
           || conf->database || conf->accepted || !conf->replicas_default;
}


static u_char *
ngx_queues_redis_foreign_message(u_char *p, u_char *last,
    ngx_queues_redis_shard_t *shard)
{
    p = ngx_slprintf(p, last, "Redis belongs to another program, and could "
                     "lose messages (");
    p = ngx_queues_redis_finding_names(p, last, shard->inspect->safety.foreign);

    return ngx_slprintf(p, last, ")");
}


static u_char *
ngx_queues_redis_foreign_fix(u_char *p, u_char *last,
    ngx_queues_redis_shard_t *shard)
{
    if (!ngx_queues_redis_foreign_is_local(shard->node)) {
        return ngx_slprintf(p, last, "give the queues their own Redis: name it "
                            "in \"queues_redis\" on every node, reload nginx, "
                            "and create your queues again. For its settings, "
                            "or to share this Redis, see "
                            "docs/operate/redis.md");
    }

    return ngx_slprintf(p, last, "give the queues their own Redis: remove "
                        "\"queues_redis\"%s from nginx.conf, run "
                        "\"queues-setup\", reload nginx, and create your "
                        "queues again. For other systems, or to share this "
                        "Redis, see docs/operate/redis.md",
                        ngx_queues_redis_foreign_has_options(
                                                     ngx_queues_redis_map.conf)
                        ? " and every \"queues_redis_*\"" : "");
}


u_char *
ngx_queues_redis_foreign_refusal(u_char *p, u_char *last,
    ngx_queues_redis_shard_t *shard)
{
    u_char  *fix;

    p = ngx_slprintf(p, last, "This ");
    p = ngx_queues_redis_foreign_message(p, last, shard);
    fix = ngx_slprintf(p, last, ", so nothing was stored. ");
    p = ngx_queues_redis_foreign_fix(fix, last, shard);

    *fix = ngx_toupper(*fix);

    return ngx_slprintf(p, last, ".");
}


void
ngx_queues_redis_foreign_visit(ngx_queues_redis_shard_t *shard,
    ngx_queues_redis_finding_pt visit, void *data)
{
    u_char              *p, *last;
    u_char               buf[NGX_QUEUES_REDIS_FOREIGN_TEXT];
    u_char               fix[NGX_QUEUES_REDIS_FOREIGN_TEXT];
    ngx_str_t            message;
    ngx_uint_t           check;
    ngx_queues_check_t   finding;

    /* the finding takes the name of the first check that stops sends */

    for (check = 0; check < NGX_QUEUES_NCHECKS; check++) {
        if (shard->inspect->safety.foreign & ngx_queues_check_bit(check)) {
            break;
        }
    }

    if (check == NGX_QUEUES_NCHECKS) {
        return;
    }

    last = buf + sizeof(buf);

    p = ngx_slprintf(buf, last, "this ");
    p = ngx_queues_redis_foreign_message(p, last, shard);
    p = ngx_slprintf(p, last, ", so sends get 503");

    message.data = buf;
    message.len = p - buf;

    *ngx_queues_redis_foreign_fix(fix, fix + sizeof(fix) - 1, shard) = '\0';

    finding = ngx_queues_checks[check];
    finding.level = NGX_QUEUES_LEVEL_ERROR;
    finding.fix = (const char *) fix;

    visit(data, &finding, &shard->node->address, &message);
}
