
#include <ngx_config.h>
#include <ngx_core.h>

#include <hiredis/read.h>

#include "ngx_queues_redis_reply.h"


/* both are far above what our functions return and Redis accepts from us */
#define NGX_QUEUES_REDIS_MAX_ELTS   262144
#define NGX_QUEUES_REDIS_MAX_BYTES  (64 * 1024 * 1024)

/* our functions return flat arrays; FUNCTION LIST has five levels */
#define NGX_QUEUES_REDIS_MAX_DEPTH  6


/* hiredis 1.0 added RESP3 and changed the callback table */

#ifdef REDIS_REPLY_DOUBLE
#define NGX_QUEUES_REDIS_RESP3      1
typedef size_t  ngx_queues_redis_count_t;
#else
typedef int     ngx_queues_redis_count_t;
#endif


static ngx_queues_redis_reply_t *ngx_queues_redis_reply_place(
    const redisReadTask *task, ngx_queues_redis_type_e type, size_t size);
static void *ngx_queues_redis_reply_alloc(const redisReadTask *task,
    ngx_queues_redis_reply_t *reply, size_t size);
static void *ngx_queues_redis_reply_string(const redisReadTask *task,
    char *data, size_t len);
static void *ngx_queues_redis_reply_array(const redisReadTask *task,
    ngx_queues_redis_count_t count);
static void *ngx_queues_redis_reply_integer(const redisReadTask *task,
    long long value);
static void *ngx_queues_redis_reply_nil(const redisReadTask *task);
#if (NGX_QUEUES_REDIS_RESP3)
static void *ngx_queues_redis_reply_double(const redisReadTask *task,
    double value, char *data, size_t len);
static void *ngx_queues_redis_reply_bool(const redisReadTask *task, int value);
#endif
static void ngx_queues_redis_reply_destroy(void *data);


static redisReplyObjectFunctions  ngx_queues_redis_reply_functions = {
    .createString = ngx_queues_redis_reply_string,
    .createArray = ngx_queues_redis_reply_array,
    .createInteger = ngx_queues_redis_reply_integer,
    .createNil = ngx_queues_redis_reply_nil,
#if (NGX_QUEUES_REDIS_RESP3)
    .createDouble = ngx_queues_redis_reply_double,
    .createBool = ngx_queues_redis_reply_bool,
#endif
    .freeObject = ngx_queues_redis_reply_destroy
};


ngx_queues_redis_reader_t *
ngx_queues_redis_reader_create(ngx_log_t *log)
{
    redisReader  *reader;

    reader = redisReaderCreateWithFunctions(&ngx_queues_redis_reply_functions);

    if (reader == NULL) {
        ngx_log_error(NGX_LOG_EMERG, log, 0,
                      "redisReaderCreateWithFunctions() failed");
        return NULL;
    }

    /*
     * A shared hiredis may be another version than its header, or be shadowed
     * by the copy that another module exports.  The layouts then differ.
     */

    if (reader->fn != &ngx_queues_redis_reply_functions) {
        ngx_log_error(NGX_LOG_EMERG, log, 0,
                      "the loaded hiredis is not the version that the module "
                      "was compiled for: rebuild the module with libhiredis.a");
        redisReaderFree(reader);
        return NULL;
    }

    return reader;
}


void
ngx_queues_redis_reader_free(ngx_queues_redis_reader_t *reader)
{
    redisReaderFree(reader);
}


ngx_int_t
ngx_queues_redis_reader_feed(ngx_queues_redis_reader_t *reader, u_char *data,
    size_t len)
{
    if (redisReaderFeed(reader, (char *) data, len) != REDIS_OK) {
        return NGX_ERROR;
    }

    /* what is complete is gone from the buffer, so this is one long string */

    if (reader->len > NGX_QUEUES_REDIS_MAX_BYTES) {
        return NGX_ERROR;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_redis_reader_next(ngx_queues_redis_reader_t *reader,
    ngx_queues_redis_reply_t **reply)
{
    void  *data;

    if (redisReaderGetReply(reader, &data) != REDIS_OK) {
        return NGX_ERROR;
    }

    *reply = data;

    return data ? NGX_OK : NGX_AGAIN;
}


const char *
ngx_queues_redis_reader_error(ngx_queues_redis_reader_t *reader)
{
    switch (reader->err) {

    case 0:
        return "a string is too long";

    case REDIS_ERR_OOM:

        /* what our functions do not want to build looks like this as well */

        return "too deeply nested, too many elements or no memory";

    default:
        return reader->errstr;
    }
}


void
ngx_queues_redis_reply_free(ngx_queues_redis_reply_t *reply)
{
    if (reply->kept-- == 0) {
        ngx_destroy_pool(reply->pool);
    }
}


static void
ngx_queues_redis_reply_destroy(void *data)
{
    ngx_queues_redis_reply_free(data);
}


/*
 * hiredis builds from the outside in: the outermost object comes first and
 * brings the pool, elements are placed in the array that it has allocated.
 */

static ngx_queues_redis_reply_t *
ngx_queues_redis_reply_place(const redisReadTask *task,
    ngx_queues_redis_type_e type, size_t size)
{
    ngx_pool_t                *pool;
    ngx_queues_redis_reply_t  *reply;

    if (task->parent) {
        reply = task->parent->obj;
        reply = &reply->elts[task->idx];
        reply->type = type;

        return reply;
    }

    size += sizeof(ngx_pool_t) + sizeof(ngx_queues_redis_reply_t)
            + NGX_ALIGNMENT;

    /* nginx hands out what is past the end of a pool that is not aligned */

    size = ngx_min(ngx_align(size, NGX_POOL_ALIGNMENT), ngx_pagesize);

    pool = ngx_create_pool(size, ngx_cycle->log);
    if (pool == NULL) {
        return NULL;
    }

    reply = ngx_pcalloc(pool, sizeof(ngx_queues_redis_reply_t));
    if (reply == NULL) {
        ngx_destroy_pool(pool);
        return NULL;
    }

    reply->type = type;
    reply->pool = pool;

    return reply;
}


/* Allocates for a reply that was just placed; it is gone after a failure. */

static void *
ngx_queues_redis_reply_alloc(const redisReadTask *task,
    ngx_queues_redis_reply_t *reply, size_t size)
{
    void                 *p;
    const redisReadTask  *outer;

    for (outer = task->parent; outer; outer = outer->parent) {
        reply = outer->obj;
    }

    p = ngx_palloc(reply->pool, size);

    /* not yet known to hiredis if it is the outermost one */

    if (p == NULL && task->parent == NULL) {
        ngx_destroy_pool(reply->pool);
    }

    return p;
}


static void *
ngx_queues_redis_reply_string(const redisReadTask *task, char *data,
    size_t len)
{
    u_char                    *p;
    ngx_queues_redis_type_e    type;
    ngx_queues_redis_reply_t  *reply;

    type = (task->type == REDIS_REPLY_ERROR) ? NGX_QUEUES_REDIS_ERROR
           : (task->type == REDIS_REPLY_STATUS) ? NGX_QUEUES_REDIS_STATUS
           : NGX_QUEUES_REDIS_STRING;

    reply = ngx_queues_redis_reply_place(task, type, len);
    if (reply == NULL) {
        return NULL;
    }

    /* a string without bytes has a pointer too: callers may copy it */

    p = ngx_queues_redis_reply_alloc(task, reply, len ? len : 1);
    if (p == NULL) {
        return NULL;
    }

    ngx_memcpy(p, data, len);
    reply->str = (ngx_str_t) { len, p };

    return reply;
}


static void *
ngx_queues_redis_reply_array(const redisReadTask *task,
    ngx_queues_redis_count_t count)
{
    size_t                     size, nelts;
    ngx_uint_t                 depth;
    const redisReadTask       *outer;
    ngx_queues_redis_reply_t  *reply, *elts;

    nelts = count;
    depth = 0;

    for (outer = task; outer; outer = outer->parent) {
        depth++;
    }

    if (depth > NGX_QUEUES_REDIS_MAX_DEPTH
        || task->type != REDIS_REPLY_ARRAY
        || nelts > NGX_QUEUES_REDIS_MAX_ELTS)
    {
        return NULL;
    }

    size = nelts * sizeof(ngx_queues_redis_reply_t);

    /* most elements are short: room for them saves further blocks */

    reply = ngx_queues_redis_reply_place(task, NGX_QUEUES_REDIS_ARRAY,
                                         size + nelts * 32);
    if (reply == NULL) {
        return NULL;
    }

    /* an empty array has a pointer too: adding 0 to NULL is undefined */

    elts = ngx_queues_redis_reply_alloc(task, reply, size ? size : 1);
    if (elts == NULL) {
        return NULL;
    }

    ngx_memzero(elts, size);

    reply->elts = elts;
    reply->nelts = nelts;

    return reply;
}


static void *
ngx_queues_redis_reply_integer(const redisReadTask *task, long long value)
{
    ngx_queues_redis_reply_t  *reply;

    reply = ngx_queues_redis_reply_place(task, NGX_QUEUES_REDIS_INTEGER, 0);
    if (reply == NULL) {
        return NULL;
    }

    reply->integer = value;

    return reply;
}


static void *
ngx_queues_redis_reply_nil(const redisReadTask *task)
{
    return ngx_queues_redis_reply_place(task, NGX_QUEUES_REDIS_NIL, 0);
}


#if (NGX_QUEUES_REDIS_RESP3)

/*
 * The module speaks RESP2, so these types are errors.  Without a callback,
 * hiredis would return the type's number in place of a pointer.
 */

static void *
ngx_queues_redis_reply_double(const redisReadTask *task, double value,
    char *data, size_t len)
{
    return NULL;
}


static void *
ngx_queues_redis_reply_bool(const redisReadTask *task, int value)
{
    return NULL;
}

#endif
