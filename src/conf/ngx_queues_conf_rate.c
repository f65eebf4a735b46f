
#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_RATE_MAX   1000000
#define NGX_QUEUES_CONF_SECOND     1000000000ULL      /* ns */
#define NGX_QUEUES_CONF_DAY        (86400 * NGX_QUEUES_CONF_SECOND)


typedef struct {
    ngx_int_t  tokens;         /* 0: not given */
    ngx_int_t  seconds;
} ngx_queues_conf_tokens_t;


typedef struct {
    ngx_queues_conf_tokens_t  queue;
    ngx_queues_conf_tokens_t  organization;
    ngx_int_t                 burst;
} ngx_queues_conf_rates_t;


static ngx_queues_param_reader_t  ngx_queues_conf_rate_parse;
static char *ngx_queues_conf_rate_make(ngx_conf_t *cf, const char *name,
    ngx_queues_conf_tokens_t *given, ngx_int_t burst,
    ngx_queues_conf_rate_t *rate);


static const ngx_queues_param_t  ngx_queues_conf_rate_params[] = {
    { "queue", ngx_queues_conf_rate_parse,
      ngx_queues_param_field(ngx_queues_conf_rates_t, queue) },
    { "organization", ngx_queues_conf_rate_parse,
      ngx_queues_param_field(ngx_queues_conf_rates_t, organization) },
    { "burst", ngx_queues_param_number,
      ngx_queues_param_field(ngx_queues_conf_rates_t, burst),
      .min = 1, .max = NGX_QUEUES_CONF_RATE_MAX },
    { .name = NULL }
};


char *
ngx_queues_conf_set_rate_limit(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_loc_t *qlcf = conf;

    ngx_str_t                *value;
    ngx_queues_conf_rates_t   given = { .burst = 0 };

    if (qlcf->limits != NGX_CONF_UNSET_PTR) {
        return "is duplicate";
    }

    value = cf->args->elts;

    if (cf->args->nelts == 2 && ngx_strcmp(value[1].data, "off") == 0) {
        qlcf->limits = NULL;
        return NGX_CONF_OK;
    }

    if (ngx_queues_params_read(cf, 1, ngx_queues_conf_rate_params, 0, &given)
        != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    if (given.queue.tokens == 0 && given.organization.tokens == 0) {
        return ngx_queues_conf_invalid(cf,
                           "\"queues_rate_limit\" has no rate: add "
                           "\"queue=N/s\" or \"organization=N/s\"");
    }

    qlcf->limits = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_limits_t));

    if (qlcf->limits == NULL
        || ngx_queues_conf_rate_make(cf, "queue", &given.queue, given.burst,
                                     &qlcf->limits->queue)
           != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    return ngx_queues_conf_rate_make(cf, "organization", &given.organization,
                                     given.burst, &qlcf->limits->organization);
}


/* "N/s" or "N/m"; also "Nr/s" and "Nr/m", as in limit_req_zone */

static const char *
ngx_queues_conf_rate_parse(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    ngx_queues_conf_tokens_t *given = field;

    ngx_str_t  number;

    (void) ngx_queues_base_word(value, '/', &number);

    if (number.len && number.data[number.len - 1] == 'r') {
        number.len--;
    }

    given->tokens = ngx_atoi(number.data, number.len);
    given->seconds = ngx_queues_text_is(value, "s") ? 1
                     : ngx_queues_text_is(value, "m") ? 60 : 0;

    return given->seconds && given->tokens >= 1
           && given->tokens <= NGX_QUEUES_CONF_RATE_MAX
           ? NULL : "write N/s or N/m, with a number of 1 to 1000000";
}


static char *
ngx_queues_conf_rate_make(ngx_conf_t *cf, const char *name,
    ngx_queues_conf_tokens_t *given, ngx_int_t burst,
    ngx_queues_conf_rate_t *rate)
{
    if (given->tokens == 0) {
        return NGX_CONF_OK;
    }

    if (burst == 0) {
        burst = ngx_max(given->tokens / given->seconds, 1);
    }

    rate->interval = given->seconds * NGX_QUEUES_CONF_SECOND / given->tokens;
    rate->depth = (burst - 1) * rate->interval;

    /* what one limit has counted means nothing to another one */

    rate->salt = (rate->interval * 0x9e3779b97f4a7c15ULL)
                 ^ (rate->depth * 0xc2b2ae3d27d4eb4fULL);

    if (rate->depth + rate->interval > NGX_QUEUES_CONF_DAY) {
        return ngx_queues_conf_invalid(cf,
                           "the burst of \"queues_rate_limit\" takes more than "
                           "a day to refill at the \"%s\" rate: lower "
                           "\"burst\" or raise the rate", name);
    }

    return NGX_CONF_OK;
}
