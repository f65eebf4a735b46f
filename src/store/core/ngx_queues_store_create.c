
/*
 * A full Redis rejects a create function before it can find that the name is
 * taken.  But consumers often create their queue or subscription at startup,
 * and only they can free the memory.  So the name is looked up separately.
 */

#include "ngx_queues_store_call.h"


typedef struct {
    ngx_queues_store_done_pt      done;
    void                         *data;
    const ngx_queues_function_t  *get;
    ngx_str_t                     root;
    ngx_str_t                     ref;
    ngx_str_t                     detail;     /* of the create's error */
} ngx_queues_store_create_t;


/* any reply but an error means that the resource exists */

static ngx_int_t
ngx_queues_store_create_parse(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result)
{
    result->code = NGX_QUEUES_STORE_EXISTS;

    return NGX_OK;
}


static void
ngx_queues_store_create_get_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_create_t *create = data;

    if (result->code != NGX_QUEUES_STORE_EXISTS) {
        result->code = NGX_QUEUES_STORE_UNAVAILABLE;
        result->reason = ngx_queues_redis_result_text(NGX_QUEUES_REDIS_OOM);
        result->detail = create->detail;
        result->full = 1;
    }

    create->done(create->data, result);
    ngx_free(create->detail.data);
    ngx_free(create);
}


static void
ngx_queues_store_create_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_create_t *create = data;

    ngx_queues_store_call_t  *call;

    if (result->full) {
        if (result->detail.len) {
            create->detail.data = ngx_alloc(result->detail.len, ngx_cycle->log);
        }

        if (create->detail.data) {
            create->detail.len = result->detail.len;
            ngx_memcpy(create->detail.data, result->detail.data,
                       result->detail.len);
        }

        call = ngx_queues_store_prepare(create->get, &create->root, 0,
                                        ngx_queues_store_create_get_done,
                                        create);
        if (call) {
            call->parse = ngx_queues_store_create_parse;

            if (ngx_queues_store_start(call, &create->ref) == NGX_OK) {
                return;
            }
        }
    }

    create->done(create->data, result);
    ngx_free(create->detail.data);
    ngx_free(create);
}


ngx_int_t
ngx_queues_store_invoke_create(const ngx_queues_function_t *function,
    ngx_str_t *root, const void *args, const ngx_queues_function_t *get,
    const char *prefix, const ngx_str_t *name, ngx_queues_store_done_pt done,
    void *data)
{
    size_t                      len;
    u_char                     *p;
    ngx_queues_store_create_t  *create;

    len = ngx_strlen(prefix) + name->len;

    create = ngx_alloc(sizeof(ngx_queues_store_create_t) + root->len + len,
                       ngx_cycle->log);
    if (create == NULL) {
        return NGX_ERROR;
    }

    create->done = done;
    create->data = data;
    create->get = get;
    ngx_str_null(&create->detail);

    create->root.len = root->len;
    create->root.data = (u_char *) &create[1];

    create->ref.len = len;
    create->ref.data = ngx_cpymem(create->root.data, root->data, root->len);

    p = ngx_cpymem(create->ref.data, prefix, len - name->len);
    ngx_memcpy(p, name->data, name->len);

    if (ngx_queues_store_invoke(function, root, args,
                                ngx_queues_store_create_done, create)
        != NGX_OK)
    {
        ngx_free(create);
        return NGX_ERROR;
    }

    return NGX_OK;
}
