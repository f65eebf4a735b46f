
#include "ngx_queues_conf.h"


#define NGX_QUEUES_CONF_RATE_MAX   1000000
#define NGX_QUEUES_CONF_SECOND     1000000000ULL      /* ns */
#define NGX_QUEUES_CONF_DAY        (86400 * NGX_QUEUES_CONF_SECOND)


typedef struct {
    ngx_int_t  tokens;         /* 0: not given */
    ngx_int_t  seconds;
} ngx_queues_conf_tokens_t;


static ngx_int_t ngx_queues_conf_rate_parse(ngx_str_t *text,
    ngx_queues_conf_tokens_t *given);
static char *ngx_queues_conf_rate_make(ngx_conf_t *cf, const char *name,
    ngx_queues_conf_tokens_t *given, ngx_int_t burst,
    ngx_queues_conf_rate_t *rate);


char *
ngx_queues_conf_set_rate_limit(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_loc_t *qlcf = conf;

    ngx_int_t                  n, burst;
    ngx_str_t                 *value, text;
    ngx_uint_t                 i;
    ngx_queues_conf_tokens_t   queue = { 0, 0 }, organization = { 0, 0 };

    if (qlcf->limits != NGX_CONF_UNSET_PTR) {
        return "is duplicate";
    }

    ngx_queues_params_check_quotes(cf);

    value = cf->args->elts;

    if (cf->args->nelts == 2 && ngx_strcmp(value[1].data, "off") == 0) {
        qlcf->limits = NULL;
        return NGX_CONF_OK;
    }

    for (i = 1, burst = 0; i < cf->args->nelts; i++) {
        n = NGX_ERROR;

        if (ngx_queues_conf_parameter(&value[i], "queue", &text)) {
            n = ngx_queues_conf_rate_parse(&text, &queue);

        } else if (ngx_queues_conf_parameter(&value[i], "organization", &text))
        {
            n = ngx_queues_conf_rate_parse(&text, &organization);

        } else if (ngx_queues_conf_parameter(&value[i], "burst", &text)
                   && burst == 0)
        {
            n = burst = ngx_atoi(text.data, text.len);
        }

        if (n < 1 || n > NGX_QUEUES_CONF_RATE_MAX) {
            return ngx_queues_conf_invalid(cf,
                               "invalid or repeated \"%V\" in "
                               "\"queues_rate_limit\": write "
                               "\"queue=N/s\", \"organization=N/s\" and "
                               "\"burst=N\" with numbers from 1 to %d, or "
                               "\"N/m\" for a minute, or \"off\"",
                               &value[i], NGX_QUEUES_CONF_RATE_MAX);
        }
    }

    if (queue.tokens == 0 && organization.tokens == 0) {
        return ngx_queues_conf_invalid(cf,
                           "\"queues_rate_limit\" has no rate: add "
                           "\"queue=N/s\" or \"organization=N/s\"");
    }

    qlcf->limits = ngx_pcalloc(cf->pool, sizeof(ngx_queues_conf_limits_t));

    if (qlcf->limits == NULL
        || ngx_queues_conf_rate_make(cf, "queue", &queue, burst,
                                     &qlcf->limits->queue)
           != NGX_CONF_OK)
    {
        return NGX_CONF_ERROR;
    }

    return ngx_queues_conf_rate_make(cf, "organization", &organization, burst,
                                     &qlcf->limits->organization);
}


/* N of "N/s" or "N/m", once; also of "Nr/s" and "Nr/m", as in limit_req_zone */

static ngx_int_t
ngx_queues_conf_rate_parse(ngx_str_t *text, ngx_queues_conf_tokens_t *given)
{
    u_char  *end;

    if (given->tokens || text->len < 3) {
        return NGX_ERROR;
    }

    end = text->data + text->len - 2;

    if (end[0] != '/' || (end[1] != 's' && end[1] != 'm')) {
        return NGX_ERROR;
    }

    given->seconds = (end[1] == 's') ? 1 : 60;

    if (end[-1] == 'r') {
        end--;
    }

    given->tokens = ngx_atoi(text->data, end - text->data);

    return given->tokens;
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
