
/*
 * The two pool functions that src/base uses, for programs that link no nginx
 * object.  A program with pools of its own overrides them.
 */

#include <ngx_config.h>
#include <ngx_core.h>


__attribute__((weak)) void *
ngx_pnalloc(ngx_pool_t *pool, size_t size)
{
    (void) pool;

    return malloc(size);
}


__attribute__((weak)) ngx_int_t
ngx_pfree(ngx_pool_t *pool, void *p)
{
    (void) pool;

    free(p);

    return NGX_OK;
}
