
#include "ngx_queues_redis_error.h"
#include "../base/text/ngx_queues_base_text.h"


typedef struct {
    ngx_str_t                   word;
    ngx_queues_redis_result_e   rc;
} ngx_queues_redis_error_t;


static ngx_uint_t ngx_queues_redis_error_has(ngx_str_t *str, const char *text);


static ngx_queues_redis_error_t  ngx_queues_redis_errors[] = {
    { ngx_string("QUEUES"),      NGX_QUEUES_REDIS_APP },
    { ngx_string("LOADING"),     NGX_QUEUES_REDIS_LOADING },
    { ngx_string("READONLY"),    NGX_QUEUES_REDIS_READONLY },
    { ngx_string("UNBLOCKED"),   NGX_QUEUES_REDIS_READONLY },
    { ngx_string("OOM"),         NGX_QUEUES_REDIS_OOM },
    { ngx_string("BUSY"),        NGX_QUEUES_REDIS_BUSY },
    { ngx_string("UNKILLABLE"),  NGX_QUEUES_REDIS_BUSY },
    { ngx_string("MISCONF"),     NGX_QUEUES_REDIS_MISCONF },
    { ngx_string("NOREPLICAS"),  NGX_QUEUES_REDIS_NOREPLICAS },
    { ngx_string("NOAUTH"),      NGX_QUEUES_REDIS_NOAUTH },
    { ngx_string("WRONGPASS"),   NGX_QUEUES_REDIS_NOAUTH },
    { ngx_string("NOPERM"),      NGX_QUEUES_REDIS_NOPERM },
    { ngx_string("MASTERDOWN"),  NGX_QUEUES_REDIS_MASTERDOWN },
    { ngx_string("MOVED"),       NGX_QUEUES_REDIS_MOVED },
    { ngx_string("ASK"),         NGX_QUEUES_REDIS_ASK },
    { ngx_string("TRYAGAIN"),    NGX_QUEUES_REDIS_TRYAGAIN },
    { ngx_string("CLUSTERDOWN"), NGX_QUEUES_REDIS_CLUSTERDOWN },
    { ngx_string("WRONGTYPE"),   NGX_QUEUES_REDIS_SCRIPT },
    { ngx_string("CROSSSLOT"),   NGX_QUEUES_REDIS_SCRIPT },
    { ngx_null_string,           NGX_QUEUES_REDIS_OTHER }
};


static const char  *ngx_queues_redis_texts[] = {
    [NGX_QUEUES_REDIS_OK] = "success",
    [NGX_QUEUES_REDIS_APP] = "rejected by the function",
    [NGX_QUEUES_REDIS_DOWN] = "no connection to Redis",
    [NGX_QUEUES_REDIS_LOST] = "connection to Redis lost, outcome unknown",
    [NGX_QUEUES_REDIS_TIMEOUT] =
                           "Redis timed out, outcome unknown",
    [NGX_QUEUES_REDIS_REPLICAS] =
                           "stored, but too few replicas confirmed it in time",
    [NGX_QUEUES_REDIS_LOADING] = "Redis is loading its data",
    [NGX_QUEUES_REDIS_READONLY] = "Redis is a read-only replica",
    [NGX_QUEUES_REDIS_OOM] = "Redis is out of memory",
    [NGX_QUEUES_REDIS_BUSY] = "Redis is busy running a script",
    [NGX_QUEUES_REDIS_MISCONF] = "Redis cannot persist its data",
    [NGX_QUEUES_REDIS_NOREPLICAS] = "Redis has too few replicas",
    [NGX_QUEUES_REDIS_NOAUTH] = "Redis authentication failed",
    [NGX_QUEUES_REDIS_NOPERM] = "the Redis user lacks a permission",
    [NGX_QUEUES_REDIS_MASTERDOWN] = "the Redis replica has lost its primary",
    [NGX_QUEUES_REDIS_MOVED] =
                   "Redis is a cluster node; set queues_redis_mode cluster",
    [NGX_QUEUES_REDIS_ASK] = "the project is migrating to another shard",
    [NGX_QUEUES_REDIS_CLUSTERDOWN] = "the Redis cluster is down",
    [NGX_QUEUES_REDIS_TRYAGAIN] = "temporary Redis error",
    [NGX_QUEUES_REDIS_SCRIPT] = "function failed in Redis",
    [NGX_QUEUES_REDIS_OTHER] = "error from Redis"
};


ngx_queues_redis_result_e
ngx_queues_redis_error_parse(ngx_str_t *str)
{
    u_char                    *p;
    size_t                     len;
    ngx_queues_redis_error_t  *e;

    p = ngx_strlchr(str->data, str->data + str->len, ' ');
    len = p ? (size_t) (p - str->data) : str->len;

    for (e = ngx_queues_redis_errors; e->word.len; e++) {

        if (e->word.len != len
            || ngx_memcmp(e->word.data, str->data, len) != 0)
        {
            continue;
        }

        if (e->rc == NGX_QUEUES_REDIS_APP) {
            len = ngx_min(len + 1, str->len);
            str->data += len;
            str->len -= len;
        }

        return e->rc;
    }

    /* Lua's own errors: "... script: <sha>, on @user_function:<line>." */

    if (ngx_queues_redis_error_has(str, "script")
        || ngx_queues_redis_error_has(str, "user_function"))
    {
        return NGX_QUEUES_REDIS_SCRIPT;
    }

    return NGX_QUEUES_REDIS_OTHER;
}


const char *
ngx_queues_redis_result_text(ngx_queues_redis_result_e rc)
{
    return ngx_queues_redis_texts[rc];
}


const char *
ngx_queues_redis_error_explain(ngx_queues_redis_reply_t *reply,
    const char *denied, const char *unsupported)
{
    ngx_queues_redis_result_e  rc;

    if (reply->type != NGX_QUEUES_REDIS_ERROR) {
        return "unexpected reply";
    }

    rc = ngx_queues_redis_error_parse(&reply->str);

    if (rc == NGX_QUEUES_REDIS_NOPERM) {
        return denied;
    }

    return (rc == NGX_QUEUES_REDIS_OTHER) ? unsupported
                                          : ngx_queues_redis_result_text(rc);
}


ngx_uint_t
ngx_queues_redis_error_moved_on(ngx_queues_redis_result_e rc)
{
    return rc == NGX_QUEUES_REDIS_READONLY
           || rc == NGX_QUEUES_REDIS_MASTERDOWN
           || rc == NGX_QUEUES_REDIS_LOADING;
}


ngx_uint_t
ngx_queues_redis_error_no_function(ngx_str_t *str)
{
    return ngx_queues_text_starts(str, "ERR Function not found");
}


/* the name has the hash of the text, so the one that exists is ours */

ngx_uint_t
ngx_queues_redis_error_loaded(ngx_str_t *str)
{
    return ngx_queues_text_starts(str, "ERR Library ")
           && ngx_queues_redis_error_has(str, "already exists");
}


ngx_uint_t
ngx_queues_redis_error_unknown(ngx_str_t *str)
{
    return ngx_queues_text_starts(str, "ERR unknown command");
}


/*
 * Whether a command is denied, renamed or disabled.  Providers word this in
 * many ways, so every ERR counts, except the one that rejects the connection.
 */

ngx_uint_t
ngx_queues_redis_error_unavailable(ngx_str_t *str)
{
    if (ngx_queues_text_starts(str, "ERR ")) {
        return !ngx_queues_redis_error_has(str, "max number of clients");
    }

    return ngx_queues_redis_error_parse(str) == NGX_QUEUES_REDIS_NOPERM;
}


ngx_uint_t
ngx_queues_redis_error_of_ping(ngx_str_t *str)
{
    return ngx_queues_redis_error_has(str, "'ping'");
}


static ngx_uint_t
ngx_queues_redis_error_has(ngx_str_t *str, const char *text)
{
    return ngx_strlcasestrn(str->data, str->data + str->len, (u_char *) text,
                            ngx_strlen(text) - 1)
           != NULL;
}
