
/*
 * ngx_queues: a message broker of nginx and Redis.  This file has the module
 * record and the wiring of the layers; docs/internals/architecture.md is the
 * way in.
 */

#include "src/conf/ngx_queues_conf.h"
#include "src/conf/ngx_queues_conf_shared.h"
#include "src/auth/ngx_queues_auth.h"
#include "src/auth/ngx_queues_auth_oidc.h"
#include "src/stat/ngx_queues_stat_metrics.h"
#include "src/redis/checks/ngx_queues_redis_findings.h"
#include "src/redis/durability/ngx_queues_redis_durability.h"
#include "src/store/backlog/ngx_queues_store_unpack.h"
#include "src/store/core/ngx_queues_store_disk.h"
#include "src/store/maintenance/ngx_queues_store_agreement.h"
#include "src/store/maintenance/ngx_queues_store_maintain.h"
#include "src/http/ngx_queues_http.h"
#include "src/api/core/ngx_queues_api_operations.h"
#include "src/api/core/ngx_queues_api_site.h"
#include "src/api/enqueue/ngx_queues_api_enqueue.h"
#include "src/api/gates/ngx_queues_api_gates.h"
#include "src/api/queen/ngx_queues_api_queen.h"
#include "src/api/schedules/ngx_queues_api_schedules.h"
#include "src/api/verify/ngx_queues_api_verify.h"
#include "src/push/engine/ngx_queues_push.h"


#define NGX_QUEUES_COMMANDS_MAX  128


static void ngx_queues_join_commands(void) __attribute__((constructor));
static ngx_int_t ngx_queues_preconfiguration(ngx_conf_t *cf);
static ngx_int_t ngx_queues_check_binary(ngx_conf_t *cf);
static char *ngx_queues_merge_loc(ngx_conf_t *cf, void *parent, void *child);
static ngx_int_t ngx_queues_postconfiguration(ngx_conf_t *cf);
static ngx_int_t ngx_queues_init_module(ngx_cycle_t *cycle);
static ngx_int_t ngx_queues_init_process(ngx_cycle_t *cycle);
static void ngx_queues_exit_process(ngx_cycle_t *cycle);
static void ngx_queues_wake(ngx_str_t *root, ngx_str_t *id, ngx_uint_t own);


/* only an nginx with OpenResty's patches defines it */

extern ngx_queue_t  ngx_posted_delayed_events __attribute__((weak));


static const ngx_queues_store_hooks_t  ngx_queues_hooks = {
    .unpack = ngx_queues_store_unpack,
    .maintain = ngx_queues_store_maintain_note,
    .tell = ngx_queues_store_tell
};


/* each feature has its own directives; an API is registered by its directive */

#pragma GCC visibility push(hidden)
extern const ngx_command_t  ngx_queues_conf_redis_commands[];
extern const ngx_command_t  ngx_queues_auth_commands[];
extern const ngx_command_t  ngx_queues_conf_push_commands[];
extern const ngx_command_t  ngx_queues_conf_limits_commands[];
extern const ngx_command_t  ngx_queues_api_queues_commands[];
extern const ngx_command_t  ngx_queues_api_queen_commands[];
extern const ngx_command_t  ngx_queues_api_pubsub_commands[];
extern const ngx_command_t  ngx_queues_api_sqs_commands[];
extern const ngx_command_t  ngx_queues_api_oidc_commands[];
extern const ngx_command_t  ngx_queues_api_health_commands[];
extern const ngx_command_t  ngx_queues_api_metrics_commands[];
extern const ngx_command_t  ngx_queues_api_dashboard_commands[];
extern const ngx_command_t  ngx_queues_api_declared_commands[];
extern const ngx_command_t  ngx_queues_api_schedule_commands[];
extern const ngx_command_t  ngx_queues_api_verify_commands[];
extern const ngx_command_t  ngx_queues_api_enqueue_commands[];
extern const ngx_command_t  ngx_queues_api_gate_commands[];
#pragma GCC visibility pop


static const ngx_command_t  *const ngx_queues_command_tables[] = {
    ngx_queues_conf_redis_commands,
    ngx_queues_auth_commands,
    ngx_queues_conf_push_commands,
    ngx_queues_conf_limits_commands,
    ngx_queues_api_queues_commands,
    ngx_queues_api_queen_commands,
    ngx_queues_api_pubsub_commands,
    ngx_queues_api_sqs_commands,
    ngx_queues_api_oidc_commands,
    ngx_queues_api_health_commands,
    ngx_queues_api_metrics_commands,
    ngx_queues_api_dashboard_commands,
    ngx_queues_api_declared_commands,
    ngx_queues_api_schedule_commands,
    ngx_queues_api_verify_commands,
    ngx_queues_api_enqueue_commands,
    ngx_queues_api_gate_commands,
    ngx_queues_spool_commands,
    NULL
};


/* all of them, followed by ngx_null_command */

static ngx_command_t  ngx_queues_commands[NGX_QUEUES_COMMANDS_MAX + 1];
static ngx_uint_t     ngx_queues_ncommands;


static ngx_http_module_t  ngx_queues_module_ctx = {
    ngx_queues_preconfiguration,       /* preconfiguration */
    ngx_queues_postconfiguration,      /* postconfiguration */

    ngx_queues_conf_create_main,       /* create main configuration */
    ngx_queues_conf_init_main,         /* init main configuration */

    NULL,                              /* create server configuration */
    NULL,                              /* merge server configuration */

    ngx_queues_conf_create_loc,        /* create location configuration */
    ngx_queues_merge_loc               /* merge location configuration */
};


ngx_module_t  ngx_queues_module = {
    NGX_MODULE_V1,
    &ngx_queues_module_ctx,            /* module context */
    ngx_queues_commands,               /* module directives */
    NGX_HTTP_MODULE,                   /* module type */
    NULL,                              /* init master */
    ngx_queues_init_module,            /* init module */
    ngx_queues_init_process,           /* init process */
    NULL,                              /* init thread */
    NULL,                              /* exit thread */
    ngx_queues_exit_process,           /* exit process */
    NULL,                              /* exit master */
    NGX_MODULE_V1_PADDING
};


/*
 * nginx takes one table for a module, and searches it before it calls any of
 * the module's hooks.  So the tables are joined when the code is loaded.
 */

static void
ngx_queues_join_commands(void)
{
    const ngx_command_t  *cmd, *const *table;

    for (table = ngx_queues_command_tables; *table; table++) {

        for (cmd = *table; cmd->name.len; cmd++, ngx_queues_ncommands++) {

            if (ngx_queues_ncommands < NGX_QUEUES_COMMANDS_MAX) {
                ngx_queues_commands[ngx_queues_ncommands] = *cmd;
            }
        }
    }
}


/* the handler of locations with an API: conf, which sets it, knows no API */

static ngx_int_t
ngx_queues_preconfiguration(ngx_conf_t *cf)
{
    ngx_queues_conf_main_t  *qmcf;

    if (ngx_queues_check_binary(cf) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_ncommands > NGX_QUEUES_COMMANDS_MAX) {
        return ngx_queues_conf_error(cf, "too many directives for the "
                                     "module's table; report this bug");
    }

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    qmcf->handler = ngx_queues_api_handler;

    if (ngx_queues_api_gates_add_variables(cf) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_http_add_variables(cf);
}


/*
 * OpenResty has nginx's version number and module signature, so load_module
 * accepts a module built for the other.  But their structures differ, such as
 * ngx_http_upstream_t, and the first delivery to a URL would crash the worker.
 */

static ngx_int_t
ngx_queues_check_binary(ngx_conf_t *cf)
{
#ifdef HAVE_POSTED_DELAYED_EVENTS_PATCH

    if (&ngx_posted_delayed_events == NULL) {
        return ngx_queues_conf_error(cf, "ngx_queues was built for OpenResty, "
                                     "but this is plain nginx; rebuild it with "
                                     "\"make NGINX_DEV=DIR\", where DIR is the "
                                     "source of nginx " NGINX_VERSION);
    }

#else

    if (&ngx_posted_delayed_events != NULL) {
        return ngx_queues_conf_error(cf, "ngx_queues was built for plain "
                                     "nginx, but this one has OpenResty's "
                                     "patches; rebuild it with \"make "
                                     "NGINX_DEV=DIR/bundle/nginx-" NGINX_VERSION
                                     "\", where DIR is OpenResty's source");
    }

#endif

    return NGX_OK;
}


static char *
ngx_queues_merge_loc(ngx_conf_t *cf, void *parent, void *child)
{
    if (ngx_queues_conf_merge_loc(cf, parent, child) != NGX_CONF_OK) {
        return NGX_CONF_ERROR;
    }

    ngx_queues_api_gates_merge(cf, parent, child);

    return ngx_queues_api_queen_merge(cf, child) == NGX_OK ? NGX_CONF_OK
                                                           : NGX_CONF_ERROR;
}


static ngx_int_t
ngx_queues_postconfiguration(ngx_conf_t *cf)
{
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_conf_get_module_main_conf(cf, ngx_queues_module);

    if (ngx_queues_conf_check_targets(cf) != NGX_OK
        || ngx_queues_api_gates_check(cf, qmcf) != NGX_OK
        || ngx_queues_spool_check(cf, qmcf) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (!qmcf->used) {

        /* if it started, an idle node would deliver from an unknown address */

        if (qmcf->push.on == 1) {
            ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                          "\"queues_push on\" has no effect: the module starts "
                          "only with \"queues_queue\" or an API location; add "
                          "\"location = /healthz { queues_health; }\" to a "
                          "\"server\" block");
        }

        return NGX_OK;
    }

    ngx_queues_http_filter_init(ngx_queues_api_nginx_error);
    ngx_queues_api_error_page_hook = ngx_queues_api_nginx_error_page;

    if (ngx_queues_conf_check(cf, qmcf) != NGX_OK
        || ngx_queues_api_declared_check(cf, qmcf) != NGX_OK
        || ngx_queues_api_verify_check(cf, qmcf) != NGX_OK
        || ngx_queues_api_enqueue_check(cf, qmcf) != NGX_OK
        || ngx_queues_api_schedules_check(cf, qmcf) != NGX_OK
        || ngx_queues_api_operations(cf, qmcf) != NGX_OK
        || ngx_queues_stat_add_zone(cf, qmcf) != NGX_OK
        || ngx_queues_auth_load(cf, qmcf) != NGX_OK
        || ngx_queues_auth_oidc_load(cf, qmcf) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_conf_share_finish(cf, qmcf);
}


static ngx_int_t
ngx_queues_init_module(ngx_cycle_t *cycle)
{
    ngx_queues_files_prepare(cycle);
    ngx_queues_spool_prepare(cycle);
    ngx_queues_api_gates_check_connections(cycle);

    /* a slow load must not make the first workers look like replacements */

    ngx_time_update();

    ngx_queues_store_maintain_load();

    return ngx_queues_http_reload_commit(cycle);
}


static ngx_int_t
ngx_queues_init_process(ngx_cycle_t *cycle)
{
    ngx_queues_conf_main_t  *qmcf;

    if (ngx_process != NGX_PROCESS_WORKER
        && ngx_process != NGX_PROCESS_SINGLE)
    {
        return NGX_OK;
    }

    qmcf = ngx_http_cycle_get_module_main_conf(cycle, ngx_queues_module);

    if (qmcf == NULL || !qmcf->used) {
        return NGX_OK;
    }

    /* a timer from the master's cached time could expire immediately */

    ngx_time_update();

    ngx_queues_store_hooks = &ngx_queues_hooks;

    ngx_queues_stat_begin(qmcf);
    ngx_queues_files_init(cycle);
    ngx_queues_agreement_init(cycle, qmcf);

    if (ngx_queues_http_wait_init(cycle, ngx_queues_store_wake_next) != NGX_OK
        || ngx_queues_store_maintain_init(cycle, qmcf->history) != NGX_OK
        || ngx_queues_push_init(cycle, qmcf) != NGX_OK
        || ngx_queues_spool_init(qmcf, &ngx_queues_api_enqueue_spool_hooks)
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_queues_api_declared_start(cycle, qmcf);
    ngx_queues_api_schedules_start(cycle, qmcf);
    ngx_queues_api_gates_start(qmcf);

    return ngx_queues_redis_init(cycle, &qmcf->redis, ngx_queues_wake,
                                 &ngx_queues_redis_durability,
                                 &ngx_queues_redis_checks);
}


/* notifications are for gates, long polls and push deliveries */

static void
ngx_queues_wake(ngx_str_t *root, ngx_str_t *id, ngx_uint_t own)
{
    static ngx_str_t  project = ngx_null_string;

    if (ngx_queues_gates_wake(root, id) == NGX_OK) {
        return;
    }

    if (own) {
        ngx_queues_http_wake_alone(root, id);
        return;
    }

    if (ngx_queues_text_is(id, NGX_QUEUES_REDIS_ALL_POLLS)) {
        ngx_queues_http_wake(root, &project);
        return;
    }

    ngx_queues_http_wake(root, id);
    ngx_queues_push_wake(root, id);
}


static void
ngx_queues_exit_process(ngx_cycle_t *cycle)
{
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_cycle_get_module_main_conf(cycle, ngx_queues_module);

    if (qmcf == NULL || !qmcf->used) {
        return;
    }

    ngx_queues_files_exit();
    ngx_queues_store_unpack_exit();
    ngx_queues_gates_withdraw(qmcf->gates);
    ngx_queues_redis_exit(cycle);
    ngx_queues_gates_exit(qmcf->gates);
    ngx_queues_push_exit(cycle);
    ngx_queues_store_maintain_exit(cycle);
    ngx_queues_http_wait_exit(cycle);
    ngx_queues_stat_end(qmcf);
}
