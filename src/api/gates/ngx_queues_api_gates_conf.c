
/* Parses and checks queues_gate and queues_wait. */

#include "ngx_queues_api_gates.h"


#define NGX_QUEUES_GATE_TIMEOUT_MAX  3600000    /* ms */


static char *ngx_queues_gate_declare(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);
static char *ngx_queues_gate_set_wait(ngx_conf_t *cf, ngx_command_t *cmd,
    void *conf);


const ngx_command_t  ngx_queues_api_gate_commands[] = {

    { ngx_string("queues_gate"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_1MORE,
      ngx_queues_gate_declare,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

    { ngx_string("queues_wait"),
      NGX_HTTP_SRV_CONF|NGX_HTTP_LOC_CONF|NGX_CONF_1MORE,
      ngx_queues_gate_set_wait,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      NULL },

      ngx_null_command
};


static const ngx_queues_param_t  ngx_queues_gate_params[] = {
    { "max_concurrency", ngx_queues_param_number,
      ngx_queues_param_field(ngx_queues_gate_t, directive.max_concurrency),
      .min = 1, .max = NGX_QUEUES_GATE_LIMIT_MAX },
    { "max_concurrency_per_group", ngx_queues_param_number,
      ngx_queues_param_field(ngx_queues_gate_t, directive.group_limit),
      .min = 0, .max = NGX_QUEUES_GATE_LIMIT_MAX },
    { "max_waiting", ngx_queues_param_number,
      ngx_queues_param_field(ngx_queues_gate_t, directive.max_waiting),
      .min = 1, .max = NGX_QUEUES_GATE_LIMIT_MAX },
    { "without_redis", ngx_queues_param_word,
      ngx_queues_param_field(ngx_queues_gate_t, rejects),
      .words = (const char *const []) { "local", "reject", NULL } },
    { .name = NULL }
};


static const ngx_queues_param_t  ngx_queues_wait_params[] = {
    { "timeout", ngx_queues_param_msec,
      ngx_queues_param_field(ngx_queues_wait_conf_t, timeout),
      .min = 1, .max = NGX_QUEUES_GATE_TIMEOUT_MAX },
    { "busy_timeout", ngx_queues_param_msec,
      ngx_queues_param_field(ngx_queues_wait_conf_t, busy_timeout),
      .min = 1, .max = NGX_QUEUES_GATE_TIMEOUT_MAX },
    { "group_id", ngx_queues_param_complex,
      ngx_queues_param_field(ngx_queues_wait_conf_t, group) },
    { "bypass", ngx_queues_param_complex,
      ngx_queues_param_field(ngx_queues_wait_conf_t, bypass) },
    { "event_streams", ngx_queues_param_word,
      ngx_queues_param_field(ngx_queues_wait_conf_t, event_streams),
      .words = (const char *const []) { "hold", "release", NULL } },
    { "client_abort", ngx_queues_param_word,
      ngx_queues_param_field(ngx_queues_wait_conf_t, cancels),
      .words = (const char *const []) { "ignore", "cancel", NULL } },
    { .name = NULL }
};


/* Returns the link to the gate of that path, or the one that ends the list. */

static ngx_queues_gate_t **
ngx_queues_gate_find(ngx_queues_conf_main_t *qmcf, ngx_str_t *path)
{
    ngx_queues_gate_t  **link;

    for (link = &qmcf->gates; *link; link = &(*link)->next) {
        if (ngx_queues_same_name(&(*link)->path, path)) {
            break;
        }
    }

    return link;
}


static char *
ngx_queues_gate_parse_path(ngx_conf_t *cf, ngx_queues_gate_t *gate)
{
    gate->path = ((ngx_str_t *) cf->args->elts)[1];
    gate->name = gate->path;

    if (ngx_queues_base_word(&gate->name, '/', &gate->organization) != NGX_OK
        || ngx_queues_base_word(&gate->name, '/', &gate->project) != NGX_OK
        || !ngx_queues_conf_is_name(&gate->organization)
        || !ngx_queues_conf_is_name(&gate->project)
        || !ngx_queues_conf_is_name(&gate->name))
    {
        return ngx_queues_conf_reject(cf, &gate->path,
                              "write ORGANIZATION/PROJECT/GATE, each of 1 to "
                              "64 letters, digits, \"_\" or \"-\"");
    }

    return NGX_CONF_OK;
}


static char *
ngx_queues_gate_declare(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_queues_gate_t           *gate, **link;
    ngx_queues_gate_settings_t  *values;

    gate = ngx_pcalloc(cf->pool, sizeof(ngx_queues_gate_t));
    if (gate == NULL) {
        return NGX_CONF_ERROR;
    }

    values = &gate->directive;
    values->max_concurrency = 100;
    values->max_waiting = 1000;

    if (ngx_queues_gate_parse_path(cf, gate) != NGX_CONF_OK
        || ngx_queues_params_read(cf, 2, ngx_queues_gate_params, 0, gate)
           != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    link = ngx_queues_gate_find(qmcf, &gate->path);

    if (*link) {
        return ngx_queues_conf_reject(cf, &gate->path, "the gate is duplicate");
    }

    if (ngx_queues_format(cf->pool, &gate->root,
                          NGX_QUEUES_STORE_ROOT_PREFIX "%V/%V}",
                          &gate->organization, &gate->project)
        != NGX_OK
        || ngx_queues_gate_add_zone(cf, gate) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    /* as gate_sync reads it */

    values->declared = (values->max_concurrency * 100000 + values->group_limit)
                       * 100000 + values->max_waiting;

    *link = gate;
    qmcf->used = "queues_gate";

    return NGX_CONF_OK;
}


static char *
ngx_queues_gate_set_wait(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_loc_t *qlcf = conf;
    ngx_str_t *args = cf->args->elts;

    ngx_queues_gate_t        named;
    ngx_queues_conf_main_t  *qmcf;
    ngx_queues_wait_conf_t  *wait;

    if (qlcf->wait != NGX_CONF_UNSET_PTR) {
        return "is duplicate";
    }

    wait = ngx_pcalloc(cf->pool, sizeof(ngx_queues_wait_conf_t));
    if (wait == NULL) {
        return NGX_CONF_ERROR;
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    wait->timeout = 30000;
    wait->event_streams = NGX_QUEUES_GATE_STREAMS_BY_METHOD;
    wait->file = cf->conf_file->file.name.data;
    wait->line = cf->conf_file->line;
    wait->next = qmcf->waits;

    qmcf->waits = wait;
    qlcf->wait = wait;

    if (ngx_queues_text_is(&args[1], "off")) {
        return cf->args->nelts == 2
               ? NGX_CONF_OK
               : ngx_queues_conf_reject(cf, &args[2],
                                        "\"off\" takes no parameters");
    }

    if (ngx_queues_gate_parse_path(cf, &named) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    wait->path = named.path;

    return ngx_queues_params_read(cf, 2, ngx_queues_wait_params, 0, wait);
}


ngx_int_t
ngx_queues_api_gates_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_http_handler_pt        *handler;
    ngx_queues_wait_conf_t     *wait;
    ngx_http_core_main_conf_t  *cmcf;

    for (wait = qmcf->waits; wait; wait = wait->next) {
        wait->gate = *ngx_queues_gate_find(qmcf, &wait->path);

        if (wait->gate == NULL && wait->path.len) {
            return ngx_queues_conf_error(cf,
                          "\"queues_wait %V\" names an unknown gate: add "
                          "\"queues_gate %V;\" to \"http\"",
                          &wait->path, &wait->path);
        }

        if (wait->busy_timeout > wait->timeout) {
            return ngx_queues_conf_error(cf,
                          "\"queues_wait %V\" has a \"busy_timeout=\" above "
                          "its \"timeout=\" of %Mms: lower it, or raise "
                          "\"timeout=\"", &wait->path, wait->timeout);
        }

        if (ngx_queues_gate_check_wait(cf, wait) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    if (qmcf->gates == NULL) {
        return NGX_OK;
    }

    cmcf = ngx_http_conf_get_module_main_conf(cf, ngx_http_core_module);

    handler = ngx_array_push(&cmcf->phases[NGX_HTTP_PRECONTENT_PHASE].handlers);
    if (handler == NULL) {
        return NGX_ERROR;
    }

    *handler = ngx_queues_gate_phase_handler;

    return NGX_OK;
}
