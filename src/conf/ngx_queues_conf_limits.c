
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


static ngx_uint_t ngx_queues_conf_in_range(ngx_conf_t *cf,
    const char *directive, ngx_uint_t value, ngx_uint_t max);


ngx_queues_conf_range_t  ngx_queues_conf_databases = {
    0, NGX_MAX_INT_T_VALUE,
    "\"queues_redis_database %V\" is not a number: specify a database index, "
    "such as \"0\""
};

ngx_queues_conf_range_t  ngx_queues_conf_deliveries = {
    1, NGX_QUEUES_CONF_DELIVERIES,
    "invalid \"queues_push_max_deliveries %V\": write a number from 1 to %i"
};

ngx_queues_conf_range_t  ngx_queues_conf_attempts = {
    0, NGX_QUEUES_CONF_ATTEMPTS,
    "invalid \"queues_pubsub_max_delivery_attempts %V\": specify a number up "
    "to %i, or 0 for no limit"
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
      ngx_conf_set_size_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, buffer_limit),
      NULL },

    { ngx_string("queues_queen_max_atomic_items"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_conf_set_num_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, queen_max_atomic_items),
      NULL },

    { ngx_string("queues_queen_max_atomic_size"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_conf_set_size_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, queen_max_atomic_size),
      NULL },

    { ngx_string("queues_pubsub_max_fanout"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_conf_set_num_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, pubsub_max_fanout),
      NULL },

    { ngx_string("queues_pubsub_max_fanout_size"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_conf_set_size_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, pubsub_max_fanout_size),
      NULL },

    { ngx_string("queues_pubsub_max_ordered_snapshot"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_TAKE1,
      ngx_conf_set_num_slot,
      NGX_HTTP_MAIN_CONF_OFFSET,
      offsetof(ngx_queues_conf_main_t, pubsub_max_ordered_snapshot),
      NULL },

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
    ngx_queues_conf_range_t *range = cmd->post;

    ngx_int_t  *number;
    ngx_str_t  *value;

    number = (ngx_int_t *) ((char *) conf + cmd->offset);

    if (*number != NGX_CONF_UNSET) {
        return "is duplicate";
    }

    value = cf->args->elts;
    *number = ngx_atoi(value[1].data, value[1].len);

    if (*number < range->min || *number > range->max) {
        return ngx_queues_conf_invalid(cf, range->error, &value[1], range->max);
    }

    return NGX_CONF_OK;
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


char *
ngx_queues_conf_init_limits(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    u_char  size[NGX_QUEUES_PARAM_AMOUNT_LEN];

    ngx_conf_init_size_value(qmcf->buffer_limit, NGX_QUEUES_CONF_BUFFER_LIMIT);
    ngx_conf_init_value(qmcf->queen_max_atomic_items,
                        NGX_QUEUES_CONF_ATOMIC_ITEMS);
    ngx_conf_init_size_value(qmcf->queen_max_atomic_size, 0);
    ngx_conf_init_uint_value(qmcf->pubsub_max_fanout, NGX_QUEUES_CONF_FANOUT);
    ngx_conf_init_size_value(qmcf->pubsub_max_fanout_size,
                             NGX_QUEUES_CONF_FANOUT_SIZE);
    ngx_conf_init_uint_value(qmcf->pubsub_max_ordered_snapshot,
                             NGX_QUEUES_CONF_SNAPSHOT);

    if (qmcf->buffer_limit < NGX_QUEUES_CONF_BUFFER_MIN) {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"queues_worker_buffer_limit\" is %s, but must "
                      "be at least 1m: write a size such as \"128m\"",
                      ngx_queues_param_print_size(size, qmcf->buffer_limit));
        return NGX_CONF_ERROR;
    }

    if (qmcf->pubsub_max_fanout_size < 1
        || qmcf->pubsub_max_fanout_size > NGX_QUEUES_CONF_FANOUT_SIZE)
    {
        ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                      "\"queues_pubsub_max_fanout_size\" is %s, but must be "
                      "between 1 and 1024m",
                      ngx_queues_param_print_size(size,
                                                  qmcf->pubsub_max_fanout_size));
        return NGX_CONF_ERROR;
    }

    if (ngx_queues_conf_in_range(cf, "queues_queen_max_atomic_items",
                                 qmcf->queen_max_atomic_items,
                                 NGX_QUEUES_CONF_ATOMIC_ITEMS)
        && ngx_queues_conf_in_range(cf, "queues_pubsub_max_fanout",
                                    qmcf->pubsub_max_fanout,
                                    NGX_QUEUES_CONF_FANOUT)
        && ngx_queues_conf_in_range(cf, "queues_pubsub_max_ordered_snapshot",
                                    qmcf->pubsub_max_ordered_snapshot,
                                    NGX_QUEUES_CONF_SNAPSHOT))
    {
        return ngx_queues_conf_init_backlog(cf, qmcf);
    }

    return NGX_CONF_ERROR;
}


static ngx_uint_t
ngx_queues_conf_in_range(ngx_conf_t *cf, const char *directive,
    ngx_uint_t value, ngx_uint_t max)
{
    if (value >= 1 && value <= max) {
        return 1;
    }

    ngx_log_error(NGX_LOG_EMERG, cf->log, 0,
                  "\"%s\" is %ui, but must be between 1 and %ui",
                  directive, value, max);

    return 0;
}
