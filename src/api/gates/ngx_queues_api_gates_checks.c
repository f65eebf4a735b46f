
/* Finds gate configurations that parse, but do not work as intended. */

#include "ngx_queues_api_gates.h"


/* Their location configurations begin with ngx_http_upstream_conf_t. */

static const char *const  ngx_queues_gate_pass_modules[] = {
    "ngx_http_proxy_module", "ngx_http_fastcgi_module", "ngx_http_grpc_module",
    "ngx_http_uwsgi_module", "ngx_http_scgi_module",
    "ngx_http_memcached_module", NULL
};


/* NULL if the location has no *_pass, or if its target has variables. */

static ngx_http_upstream_srv_conf_t *
ngx_queues_gate_find_upstream(ngx_conf_t *cf)
{
    ngx_module_t              **module;
    const char *const          *name;
    ngx_http_upstream_conf_t   *conf;

    for (name = ngx_queues_gate_pass_modules; *name; name++) {
        for (module = cf->cycle->modules; *module; module++) {
            if (ngx_strcmp((*module)->name, *name) != 0) {
                continue;
            }

            conf = ngx_http_conf_get_module_loc_conf(cf, (**module));

            if (conf->upstream) {
                return conf->upstream;
            }
        }
    }

    return NULL;
}


void
ngx_queues_api_gates_merge(ngx_conf_t *cf, ngx_queues_conf_loc_t *prev,
    ngx_queues_conf_loc_t *qlcf)
{
    ngx_queues_wait_conf_t *wait = qlcf->wait;

    ngx_http_core_loc_conf_t      *clcf;
    ngx_http_upstream_srv_conf_t  *upstream;

    clcf = ngx_http_conf_get_module_loc_conf(cf, ngx_http_core_module);

    /* a target's handler can be in an "if" block, which inherits its gate */

    if (wait && wait != prev->wait && qlcf->is_target) {
        wait->in_push_target = 1;
    }

    if (wait == NULL || clcf->handler == NULL
        || (qlcf->api && wait->path.len))
    {
        return;
    }

    wait->has_handler = 1;

    /* an "if" block cannot have its own queues_wait */

    upstream = clcf->noname ? NULL : ngx_queues_gate_find_upstream(cf);

    if (wait->upstream == NULL) {
        wait->upstream = upstream;
        wait->location = &clcf->name;

    } else if (upstream && upstream != wait->upstream) {
        wait->other_location = &clcf->name;
    }
}


static ngx_uint_t
ngx_queues_gate_names_variable(ngx_conf_t *cf, ngx_str_t *text)
{
    ngx_uint_t                  i;
    ngx_hash_key_t             *keys;
    ngx_http_variable_t        *prefixes;
    ngx_http_core_main_conf_t  *cmcf;

    cmcf = ngx_http_conf_get_module_main_conf(cf, ngx_http_core_module);
    keys = cmcf->variables_keys->keys.elts;
    prefixes = cmcf->prefix_variables.elts;

    for (i = 0; i < cmcf->variables_keys->keys.nelts; i++) {
        if (ngx_queues_same_name(&keys[i].key, text)) {
            return 1;
        }
    }

    for (i = 0; i < cmcf->prefix_variables.nelts; i++) {
        if (text->len > prefixes[i].name.len
            && ngx_strncmp(text->data, prefixes[i].name.data,
                           prefixes[i].name.len) == 0)
        {
            return 1;
        }
    }

    return 0;
}


ngx_int_t
ngx_queues_gate_check_wait(ngx_conf_t *cf, ngx_queues_wait_conf_t *wait)
{
    if (wait->gate == NULL) {
        if (!wait->has_handler) {
            ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                          "\"queues_wait off\" in %s:%ui has no effect without "
                          "a \"*_pass\": remove it, and if \"try_files\" leads "
                          "to a gate, add \"bypass=\" to that \"queues_wait\"",
                          wait->file, wait->line);
        }

        return NGX_OK;
    }

    /* typically beside try_files, whose fallback does not inherit it */

    if (!wait->has_handler) {
        return ngx_queues_conf_error(cf,
                      "\"queues_wait %V\" in %s:%ui has no effect: move it "
                      "to the location that has \"proxy_pass\" or another "
                      "\"*_pass\", or remove it", &wait->path, wait->file,
                      wait->line);
    }

    if (wait->in_push_target) {
        return ngx_queues_conf_error(cf,
                      "\"queues_wait %V\" in %s:%ui has no effect on push "
                      "deliveries: limit them with \"max_concurrency=\" of "
                      "\"queues_queue\", and give the push target a location "
                      "without \"queues_wait\"",
                      &wait->path, wait->file, wait->line);
    }

    if (wait->other_location) {
        ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                      "\"queues_wait %V\" in %s:%ui covers different upstreams "
                      "in the locations \"%V\" and \"%V\", so one that is down "
                      "blocks the other: give one location its own "
                      "\"queues_wait\", with another gate or \"off\"",
                      &wait->path, wait->file, wait->line, wait->location,
                      wait->other_location);
    }

    if (wait->group && wait->group->lengths == NULL
        && ngx_queues_gate_names_variable(cf, &wait->group->value))
    {
        return ngx_queues_conf_error(cf,
                      "\"group_id=%V\" in %s:%ui is constant, so all requests "
                      "are one group: write \"$%V\", or rename the group",
                      &wait->group->value, wait->file, wait->line,
                      &wait->group->value);
    }

    if (wait->bypass && wait->bypass->lengths == NULL
        && !ngx_queues_text_is(&wait->bypass->value, "0"))
    {
        return ngx_queues_conf_error(cf,
                      "\"bypass=%V\" in %s:%ui is constant, so no request "
                      "waits: use a variable, or remove the parameter",
                      &wait->bypass->value, wait->file, wait->line);
    }

    return NGX_OK;
}


void
ngx_queues_api_gates_check_connections(ngx_cycle_t *cycle)
{
    ngx_uint_t               connections;
    ngx_core_conf_t         *ccf;
    ngx_queues_gate_t       *gate;
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_cycle_get_module_main_conf(cycle, ngx_queues_module);
    ccf = (ngx_core_conf_t *) ngx_get_conf(cycle->conf_ctx, ngx_core_module);

    connections = cycle->connection_n * ccf->worker_processes;

    for (gate = qmcf ? qmcf->gates : NULL; gate; gate = gate->next) {
        if (gate->directive.max_waiting > connections) {

            /* the log of the other warnings that "nginx -t" prints */

            ngx_log_error(NGX_LOG_WARN, cycle->old_cycle->log, 0,
                          "\"queues_gate %V\" lets %uL requests wait, but all "
                          "workers together have only %ui connections: lower "
                          "\"max_waiting=\" or raise \"worker_connections\"",
                          &gate->path, gate->directive.max_waiting,
                          connections);
        }
    }
}
