
/* Defaults and ranges of the limits that protect Redis and the workers. */

#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_BUFFER_LIMIT  (128 * 1024 * 1024)
#define NGX_QUEUES_CONF_BUFFER_MIN    (1024 * 1024)

/* these defaults are also the maximums */
#define NGX_QUEUES_CONF_ATOMIC_ITEMS  10000
#define NGX_QUEUES_CONF_FANOUT        20000
#define NGX_QUEUES_CONF_FANOUT_SIZE   (1024 * 1024 * 1024)
#define NGX_QUEUES_CONF_SNAPSHOT      100000

#define NGX_QUEUES_CONF_DELIVERIES    10000
#define NGX_QUEUES_CONF_ATTEMPTS      1000000


#define ngx_queues_conf_post(kind, low, high)                                 \
    &(ngx_queues_param_t) { .read = ngx_queues_param_##kind,                  \
        .size = sizeof(ngx_int_t), .min = (low), .max = (high) }


ngx_queues_param_t  ngx_queues_conf_databases = {
    .read = ngx_queues_param_number, .size = sizeof(ngx_int_t),
    .fix = "specify a database index, such as \"0\""
};

ngx_queues_param_t  ngx_queues_conf_deliveries = {
    .read = ngx_queues_param_number, .size = sizeof(ngx_int_t),
    .min = 1, .max = NGX_QUEUES_CONF_DELIVERIES
};

ngx_queues_param_t  ngx_queues_conf_attempts = {
    .read = ngx_queues_param_number, .size = sizeof(ngx_int_t),
    .max = NGX_QUEUES_CONF_ATTEMPTS,
    .fix = "specify a number up to 1000000, or 0 for no limit"
};


const ngx_command_t  ngx_queues_conf_limits_commands[] = {

    { ngx_string("queues_zone"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE2,
      ngx_queues_conf_set_zone,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

    { ngx_string("queues_worker_buffer_limit"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_number,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, buffer_limit),
      ngx_queues_conf_post(size, NGX_QUEUES_CONF_BUFFER_MIN, 0) },

    { ngx_string("queues_queen_max_atomic_items"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_number,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, queen_max_atomic_items),
      ngx_queues_conf_post(number, 1, NGX_QUEUES_CONF_ATOMIC_ITEMS) },

    { ngx_string("queues_queen_max_atomic_size"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_conf_set_size_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, queen_max_atomic_size),
      NULL },

    { ngx_string("queues_pubsub_max_fanout"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_number,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, pubsub_max_fanout),
      ngx_queues_conf_post(number, 1, NGX_QUEUES_CONF_FANOUT) },

    { ngx_string("queues_pubsub_max_fanout_size"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_number,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, pubsub_max_fanout_size),
      ngx_queues_conf_post(size, 1, NGX_QUEUES_CONF_FANOUT_SIZE) },

    { ngx_string("queues_pubsub_max_ordered_snapshot"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_queues_conf_set_number,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, pubsub_max_ordered_snapshot),
      ngx_queues_conf_post(number, 1, NGX_QUEUES_CONF_SNAPSHOT) },

    { ngx_string("queues_project_limit"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE23,
      ngx_queues_conf_set_project_limit,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

    { ngx_string("queues_backlog"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_2MORE,
      ngx_queues_conf_set_backlog,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

    { ngx_string("queues_backlog_path"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_1MORE,
      ngx_queues_conf_set_backlog_path,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

    { ngx_string("queues_auth"),
      NGX_HTTP_MAIN_CONF|NGX_HTTP_SRV_CONF|NGX_HTTP_LOC_CONF|NGX_CONF_FLAG,
      ngx_conf_set_flag_slot,
      NGX_HTTP_LOC_CONF_OFFSET,
      offsetof(ngx_queues_conf_loc_t, auth),
      NULL },

    { ngx_string("queues_rate_limit"),
      NGX_HTTP_MAIN_CONF|NGX_HTTP_SRV_CONF|NGX_HTTP_LOC_CONF|NGX_CONF_1MORE,
      ngx_queues_conf_set_rate_limit,
      NGX_HTTP_LOC_CONF_OFFSET,
      0,
      NULL },

      ngx_null_command
};


char *
ngx_queues_conf_set_number(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_param_t *range = cmd->post;

    ngx_int_t   *number;
    ngx_str_t   *value;
    const char  *fix;

    number = (ngx_int_t *) ((char *) conf + cmd->offset);

    if (*number != NGX_CONF_UNSET) {
        return "is duplicate";
    }

    value = cf->args->elts;
    fix = range->read(cf, range, &value[1], number);

    if (fix == NULL || fix == NGX_CONF_ERROR) {
        return (char *) fix;
    }

    return ngx_queues_conf_invalid(cf, "invalid \"%V %V\": %s", &value[0],
                                   &value[1], fix);
}


void
ngx_queues_conf_create_limits(ngx_queues_conf_main_t *qmcf)
{
    qmcf->buffer_limit = NGX_CONF_UNSET_SIZE;
    qmcf->queen_max_atomic_items = NGX_CONF_UNSET;
    qmcf->queen_max_atomic_size = NGX_CONF_UNSET_SIZE;
    qmcf->pubsub_max_fanout = NGX_CONF_UNSET_UINT;
    qmcf->pubsub_max_fanout_size = NGX_CONF_UNSET_SIZE;
    qmcf->pubsub_max_ordered_snapshot = NGX_CONF_UNSET_UINT;
}


void
ngx_queues_conf_init_limits(ngx_queues_conf_main_t *qmcf)
{
    ngx_conf_init_size_value(qmcf->buffer_limit, NGX_QUEUES_CONF_BUFFER_LIMIT);
    ngx_conf_init_value(qmcf->queen_max_atomic_items,
                        NGX_QUEUES_CONF_ATOMIC_ITEMS);
    ngx_conf_init_size_value(qmcf->queen_max_atomic_size, 0);
    ngx_conf_init_uint_value(qmcf->pubsub_max_fanout, NGX_QUEUES_CONF_FANOUT);
    ngx_conf_init_size_value(qmcf->pubsub_max_fanout_size,
                             NGX_QUEUES_CONF_FANOUT_SIZE);
    ngx_conf_init_uint_value(qmcf->pubsub_max_ordered_snapshot,
                             NGX_QUEUES_CONF_SNAPSHOT);
}
