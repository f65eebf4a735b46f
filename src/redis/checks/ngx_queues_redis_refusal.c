
/*
 * The texts of the checks that stop sends.  Doctor, the error log and the error
 * of a rejected send all use the sentences of the table of checks.
 */

#include "ngx_queues_redis_inspect.h"


/* the table's placeholder for the name of nginx's Redis user */
#define NGX_QUEUES_REDIS_USER    "SETUSER USER"

#define NGX_QUEUES_REDIS_RECIPE  "docs/operate/redis.md#beside-a-cache"


/* Writes a fix with the real user, quoted for both redis-cli and a shell. */

static u_char *
ngx_queues_redis_refusal_fill(u_char *p, u_char *last, const char *fix)
{
    ngx_str_t user = ngx_queues_redis_map.conf->login.user;

    u_char      c;
    size_t      i;
    const char  *placeholder, *quote;

    placeholder = ngx_strstr(fix, NGX_QUEUES_REDIS_USER);

    if (placeholder == NULL) {
        return ngx_slprintf(p, last, "%s", fix);
    }

    if (user.len == 0) {
        ngx_str_set(&user, "default");
    }

    quote = "";

    for (i = 0; i < user.len; i++) {
        c = ngx_tolower(user.data[i]);

        if ((c < 'a' || c > 'z') && (c < '0' || c > '9')
            && ngx_strchr("-_.@:", c) == NULL)
        {
            quote = "'";
        }
    }

    return ngx_slprintf(p, last, "%*sSETUSER %s%V%s%s",
                        (size_t) (placeholder - fix), fix, quote, &user, quote,
                        placeholder + sizeof(NGX_QUEUES_REDIS_USER) - 1);
}


static u_char *
ngx_queues_redis_refusal_remedy(u_char *p, u_char *last,
    ngx_queues_redis_inspect_t *inspect, ngx_queues_check_e check)
{
    const char *fix = ngx_queues_checks[check].fix;

    if (check == NGX_QUEUES_CHECK_DEFAULT_USER
        && inspect->default_user.result == NGX_QUEUES_REDIS_DEFAULT_HIDDEN)
    {
        fix = "run \"ACL SETUSER USER '+acl|dryrun'\" on every server, and "
              "save the ACL";

    } else if (check == NGX_QUEUES_CHECK_SHARED_DATABASE
               && inspect->safety.occupied)
    {
        fix = "set \"queues_redis_database\" to the database that has your "
              "queues, or to an empty one, and reload nginx";
    }

    return ngx_queues_redis_refusal_fill(p, last, fix);
}


const char *
ngx_queues_redis_refusal_fix(u_char *buf, size_t size,
    ngx_queues_redis_inspect_t *inspect, ngx_queues_check_e check)
{
    u_char *last = buf + size - 1;

    u_char  *p;

    if (check == NGX_QUEUES_CHECK_MISSING_COMMANDS
        && inspect->safety.rejects_wait)
    {
        return "allow each command in Redis and its proxy; instead of WAIT, "
               "you can add \"queues_redis_replicas off;\" if a failover may "
               "lose messages";
    }

    if (!(ngx_queues_check_bit(check) & NGX_QUEUES_CHECKS_OF_SENDS)) {
        return ngx_queues_checks[check].fix;
    }

    p = ngx_queues_redis_refusal_remedy(buf, last, inspect, check);

    if (ngx_queues_check_bit(check) & NGX_QUEUES_CHECKS_OF_SETTINGS) {
        p = ngx_slprintf(p, last, "; for a cache, see %s",
                         NGX_QUEUES_REDIS_RECIPE);
    }

    if (ngx_queues_redis_safety_stopping(inspect) & ngx_queues_check_bit(check))
    {
        p = ngx_slprintf(p, last, "; sends get 503 until this check passes, or "
                         "you accept the risk with \"queues_redis_accept %V;\"",
                         &ngx_queues_checks[check].name);
    }

    *p = '\0';

    return (const char *) buf;
}


static u_char *
ngx_queues_redis_refusal_check(u_char *p, u_char *last,
    ngx_queues_redis_inspect_t *inspect, ngx_queues_check_e check)
{
    u_char  *fix;

    fix = ngx_slprintf(p, last, " [%V] %s: %s. ",
                       &ngx_queues_checks[check].name, inspect->evidence[check],
                       ngx_queues_checks[check].message);

    p = ngx_queues_redis_refusal_remedy(fix, last, inspect, check);

    if (p > fix) {
        *fix = ngx_toupper(*fix);
    }

    return ngx_slprintf(p, last, ".");
}


static u_char *
ngx_queues_redis_refusal_checks(u_char *p, u_char *last,
    ngx_queues_redis_inspect_t *inspect, uint64_t checks, ngx_uint_t lacks_wait,
    ngx_uint_t lacks_bus)
{
    ngx_uint_t  check, lacks_commands;

    p = ngx_slprintf(p, last,
                     "Redis could lose this message, so it was not stored.");
    lacks_commands = lacks_wait || lacks_bus;

    for (check = 0; check < NGX_QUEUES_NCHECKS; check++) {
        if (checks & ngx_queues_check_bit(check)) {
            p = ngx_queues_redis_refusal_check(p, last, inspect, check);
        }
    }

    if (lacks_wait) {
        p = ngx_slprintf(p, last, " [missing_commands] Redis denies WAIT: a "
                         "failover loses the messages that its replicas lack.");

        p = ngx_queues_redis_refusal_fill(p, last, inspect->safety.denies_wait
                ? " Run \"ACL SETUSER USER +wait\" on every server, and save "
                  "the ACL."
                : " Its ACL allows WAIT, so allow it in the proxy or the "
                  "service too.");
    }

    if (lacks_bus) {
        p = ngx_slprintf(p, last, " [missing_commands] Redis denies PUBLISH or "
                         "SUBSCRIBE: nginx needs both to confirm that a "
                         "primary has not been replaced.");

        p = ngx_queues_redis_refusal_fill(p, last, inspect->safety.denies_bus
                ? " Run \"ACL SETUSER USER +publish +subscribe '&ngxq:*'\" on "
                  "every server, and save the ACL."
                : " Its ACL allows them, so allow them in the proxy or the "
                  "service too.");
    }

    if (checks & NGX_QUEUES_CHECKS_OF_SETTINGS) {
        p = ngx_slprintf(p, last, " For a cache, see %s.",
                         NGX_QUEUES_REDIS_RECIPE);
    }

    p = ngx_slprintf(p, last, " Or, if its data may be lost, as in a trial, "
                     "add \"%s", checks ? "queues_redis_accept" : "");

    for (check = 0; check < NGX_QUEUES_NCHECKS; check++) {
        if (checks & ngx_queues_check_bit(check)) {
            p = ngx_slprintf(p, last, " %V", &ngx_queues_checks[check].name);
        }
    }

    return ngx_slprintf(p, last, "%s%s;\" to nginx.conf and reload nginx.",
                        checks && lacks_commands ? "; " : "",
                        lacks_commands ? "queues_redis_replicas off" : "");
}


void
ngx_queues_redis_refusal_write(ngx_queues_redis_shard_t *shard, uint64_t checks,
    ngx_uint_t lacks_wait, ngx_uint_t lacks_bus)
{
    ngx_queues_redis_inspect_t *inspect = shard->inspect;
    u_char *start = inspect->refusal.data;
    u_char *last = start + ngx_queues_redis_refusal_size();

    u_char  *p, *c;

    p = inspect->safety.foreign
        ? ngx_queues_redis_foreign_refusal(start, last, shard)
        : ngx_queues_redis_refusal_checks(start, last, inspect, checks,
                                          lacks_wait, lacks_bus);

    /* JSON would escape double quotes */

    for (c = start; c < p; c++) {
        *c = (*c == '"') ? '`' : *c;
    }

    inspect->refusal.len = p - start;
}
