
/*
 * Without a gate, nginx runs the handler and builds the upstream's request in
 * one step.  With one, group_id=, a mirror or a failed try can come in between.
 * They overwrite $1 and the variables, which subrequests share.  So each
 * delayed or repeated step starts from a snapshot.
 */

#include "ngx_queues_api_gates.h"


static ngx_int_t
ngx_queues_gate_snapshot_create(ngx_http_request_t *r,
    ngx_queues_gate_snapshot_t *snapshot)
{
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    snapshot->variables = ngx_palloc(r->pool, cmcf->variables.nelts
                                              * sizeof(*r->variables));
    snapshot->offsets = ngx_palloc(r->pool, cmcf->ncaptures * sizeof(int));

    return (snapshot->variables && snapshot->offsets) ? NGX_OK : NGX_ERROR;
}


ngx_queues_gate_snapshots_t *
ngx_queues_gate_snapshots_create(ngx_http_request_t *r)
{
    ngx_queues_gate_snapshots_t  *all;

    all = ngx_palloc(r->pool, sizeof(ngx_queues_gate_snapshots_t));

    if (all == NULL
        || ngx_queues_gate_snapshot_create(r, &all->before_handler) != NGX_OK
        || ngx_queues_gate_snapshot_create(r, &all->after_handler) != NGX_OK
        || ngx_queues_gate_snapshot_create(r, &all->before_rewind) != NGX_OK)
    {
        return NULL;
    }

    return all;
}


void
ngx_queues_gate_save(ngx_http_request_t *r,
    ngx_queues_gate_snapshot_t *snapshot)
{
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    ngx_memcpy(snapshot->variables, r->variables,
               cmcf->variables.nelts * sizeof(*r->variables));

#if (NGX_PCRE)

    snapshot->captures = r->captures;
    snapshot->ncaptures = r->ncaptures;
    snapshot->captures_data = r->captures_data;

    /*
     * A regex without groups sets ncaptures, but allocates no array.
     * r->realloc_captures cannot replace the copy: with it, a regex that does
     * not match leaves $1 with uninitialized offsets.
     */

    if (r->captures) {
        ngx_memcpy(snapshot->offsets, r->captures, r->ncaptures * sizeof(int));
    }

#endif
}


static ngx_uint_t
ngx_queues_gate_same_value(ngx_http_variable_value_t *a,
    ngx_http_variable_value_t *b)
{
    return a->data == b->data && a->len == b->len && a->valid == b->valid
           && a->not_found == b->not_found;
}


/* The others stay, so that a request and its mirror have one $request_id. */

static ngx_uint_t
ngx_queues_gate_is_assignable(ngx_http_core_main_conf_t *cmcf, ngx_uint_t index)
{
    ngx_http_variable_t *v = (ngx_http_variable_t *) cmcf->variables.elts
                             + index;

    /* after "set $http_name", only the variable in the hash has the flag */

    if (!(v->flags & NGX_HTTP_VAR_CHANGEABLE)) {
        v = ngx_hash_find(&cmcf->variables_hash,
                          ngx_hash_key(v->name.data, v->name.len),
                          v->name.data, v->name.len);
    }

    return v && (v->flags & NGX_HTTP_VAR_CHANGEABLE);
}


static void
ngx_queues_gate_restore(ngx_http_request_t *r,
    ngx_queues_gate_snapshot_t *snapshot)
{
    ngx_http_variable_value_t *saved = snapshot->variables;

    ngx_uint_t                  i;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    for (i = 0; i < cmcf->variables.nelts; i++) {
        if (!ngx_queues_gate_same_value(&r->variables[i], &saved[i])
            && ngx_queues_gate_is_assignable(cmcf, i))
        {
            r->variables[i] = saved[i];
        }
    }

#if (NGX_PCRE)

    r->captures = snapshot->captures;
    r->ncaptures = snapshot->ncaptures;
    r->captures_data = snapshot->captures_data;

    if (r->captures) {
        ngx_memcpy(r->captures, snapshot->offsets, r->ncaptures * sizeof(int));
    }

#endif
}


void
ngx_queues_gate_rewind(ngx_http_request_t *r,
    ngx_queues_gate_snapshots_t *all, ngx_queues_gate_snapshot_t *snapshot)
{
    ngx_queues_gate_save(r, &all->before_rewind);
    ngx_queues_gate_restore(r, snapshot);
}


/* A mirror that is still running needs its values, and so does the log. */

void
ngx_queues_gate_undo_rewind(ngx_http_request_t *r,
    ngx_queues_gate_snapshots_t *all, ngx_queues_gate_snapshot_t *snapshot)
{
    ngx_http_variable_value_t *saved = snapshot->variables;

    ngx_uint_t                  i;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_get_module_main_conf(r, ngx_http_core_module);

    for (i = 0; i < cmcf->variables.nelts; i++) {
        if (ngx_queues_gate_same_value(&r->variables[i], &saved[i])) {
            r->variables[i] = all->before_rewind.variables[i];
        }
    }
}


ngx_int_t
ngx_queues_gate_evaluate(ngx_http_request_t *r, ngx_http_complex_value_t *value,
    ngx_str_t *result)
{
    ngx_int_t                   rc;
    ngx_queues_gate_snapshot_t  snapshot;

    if (ngx_queues_gate_snapshot_create(r, &snapshot) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_gate_save(r, &snapshot);
    rc = ngx_http_complex_value(r, value, result);
    ngx_queues_gate_restore(r, &snapshot);

    return rc;
}
