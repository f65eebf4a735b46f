
/* Matches the arguments of a directive with a table, and reports mistakes. */

#include "ngx_queues_conf.h"


/* bytes of a value in a message, which must keep room for the fix */
#define NGX_QUEUES_PARAM_SHOWN_MAX   256

/* a longer word is no misspelled name, and may be a secret */
#define NGX_QUEUES_PARAM_NAME_MAX    28
#define NGX_QUEUES_PARAM_NAME_START  6


typedef struct {
    ngx_conf_t                *cf;
    ngx_str_t                 *directive;
    ngx_str_t                 *first;
    ngx_str_t                 *end;
    const ngx_queues_param_t  *table;
    ngx_uint_t                 variant;
} ngx_queues_params_t;


#define ngx_queues_param_is_bare(param)                                       \
    ((param)->read == ngx_queues_param_bare)

#define ngx_queues_param_sign(param)                                          \
    (ngx_queues_param_is_bare(param) ? "" : "=")


static ngx_uint_t
ngx_queues_param_exists(ngx_queues_params_t *params,
    const ngx_queues_param_t *param)
{
    return (param->only == 0 || (param->only & params->variant))
           && !(param->except & params->variant);
}


/* the row of "name" or "name=value", or NULL */

static const ngx_queues_param_t *
ngx_queues_param_find(ngx_queues_params_t *params, ngx_str_t *arg,
    ngx_str_t *value)
{
    ngx_str_t                  name = ngx_null_string;
    const ngx_queues_param_t  *param;

    *value = *arg;
    (void) ngx_queues_base_word(value, '=', &name);

    for (param = params->table; param->name; param++) {
        if (ngx_queues_text_is(&name, param->name)
            && ngx_queues_param_exists(params, param))
        {
            return param;
        }
    }

    return NULL;
}


/* the argument as a message may show it */

static ngx_str_t
ngx_queues_param_shown(ngx_conf_t *cf, ngx_str_t *arg, ngx_uint_t flags)
{
    size_t     len;
    ngx_str_t  shown;

    len = ngx_min(arg->len, NGX_QUEUES_PARAM_SHOWN_MAX);

    if (flags & NGX_QUEUES_PARAM_SECRET) {
        len = ngx_min(len, strcspn((char *) arg->data, ": ") + 1);
    }

    if (len == arg->len
        || ngx_queues_format(cf->temp_pool, &shown, "%*s...", len, arg->data)
           != NGX_OK)
    {
        return (ngx_str_t) { len, arg->data };
    }

    return shown;
}


/* the quote that a value starts with, or NULL */

static u_char *
ngx_queues_param_opening_quote(ngx_str_t *arg, ngx_uint_t flags)
{
    char  *p;

    p = ngx_strchr(arg->data, '=');

    if (p && (flags & NGX_QUEUES_PARAM_PAIR) && p[1] != '"' && p[1] != '\'') {
        p = ngx_strchr(p, ':');
        p = p ? p + strspn(p + 1, " \t") : NULL;
    }

    return (p && (p[1] == '"' || p[1] == '\'')) ? (u_char *) p + 1 : NULL;
}


/*
 * nginx removes quotes only around a whole argument.  Returns 1 after logging
 * if they are around its value.
 */

static ngx_uint_t
ngx_queues_param_report_quotes(ngx_conf_t *cf, ngx_uint_t level,
    ngx_str_t *arg, ngx_uint_t flags)
{
    u_char     *open, *close;
    ngx_str_t   before, inside;

    open = ngx_queues_param_opening_quote(arg, flags);
    if (open == NULL) {
        return 0;
    }

    close = arg->data + arg->len - 1;

    if (close == open || *close != *open) {
        return 0;
    }

    before = (ngx_str_t) { open - arg->data, arg->data };
    inside = (ngx_str_t) { close - open - 1, open + 1 };
    inside = ngx_queues_param_shown(cf, &inside, 0);

    if ((flags & NGX_QUEUES_PARAM_SECRET) && inside.len) {
        ngx_str_set(&inside, "...");
    }

    ngx_conf_log_error(level, cf, 0,
                       "misplaced quotes in \"%V\" become part of the value: "
                       "replace %V%c%V%c with %c%V%V%c", cf->args->elts,
                       &before, *open, &inside, *open,
                       *open, &before, &inside, *open);
    return 1;
}


void
ngx_queues_params_check_quotes(ngx_conf_t *cf)
{
    ngx_str_t *args = cf->args->elts;

    ngx_uint_t  i;

    for (i = 1; i < cf->args->nelts; i++) {
        (void) ngx_queues_param_report_quotes(cf, NGX_LOG_WARN, &args[i], 0);
    }
}


/* NGX_ERROR after an [emerg] if nginx has split a value in quotes at spaces */

static ngx_int_t
ngx_queues_param_check_split(ngx_queues_params_t *params, ngx_str_t *arg,
    ngx_uint_t flags)
{
    u_char     *open;
    ngx_str_t   whole;

    open = ngx_queues_param_opening_quote(arg, flags);

    if (open == NULL || ngx_strchr(open + 1, *open)) {
        return NGX_OK;
    }

    for (whole = *arg++; arg < params->end; arg++) {
        if (ngx_queues_format(params->cf->temp_pool, &whole, "%s %V%Z",
                              whole.data, arg)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        whole.len--;

        if (ngx_queues_param_report_quotes(params->cf, NGX_LOG_EMERG, &whole,
                                           flags))
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* whether an argument can be the rest of the value before it */

static ngx_uint_t
ngx_queues_param_is_stray(ngx_queues_params_t *params, ngx_str_t *arg)
{
    ngx_str_t  value;

    return arg < params->end && ngx_strchr(arg->data, '=') == NULL
           && ngx_queues_param_find(params, arg, &value) == NULL;
}


/* shows a list or a text together with the stray words that follow it */

static void
ngx_queues_param_report_spaces(ngx_queues_params_t *params, ngx_str_t *arg,
    const ngx_queues_param_t *param)
{
    ngx_conf_t *cf = params->cf;

    ngx_str_t  typed, list, item;

    typed = *arg;
    list = *arg;
    ngx_queues_base_trim(&list, ",");

    while (ngx_queues_param_is_stray(params, ++arg)) {
        item = *arg;
        ngx_queues_base_trim(&item, ",");

        if (ngx_queues_format(cf->temp_pool, &typed, "%s %V%Z", typed.data, arg)
            != NGX_OK
            || ngx_queues_format(cf->temp_pool, &list, "%V%s%V", &list,
                                 item.len ? "," : "", &item)
               != NGX_OK)
        {
            return;
        }

        typed.len--;
    }

    typed = ngx_queues_param_shown(cf, &typed, param->flags);

    if (param->flags & NGX_QUEUES_PARAM_LIST) {
        (void) ngx_queues_conf_invalid(cf, "invalid \"%V\" in \"%V\": remove "
                                       "the spaces, as in \"%V\"", &typed,
                                       params->directive, &list);
        return;
    }

    (void) ngx_queues_conf_invalid(cf, "unknown parameter after \"%s=\" in "
                                   "\"%V\": if the value has spaces, quote the "
                                   "whole parameter, as in \"%V\"", param->name,
                                   params->directive, &typed);
}


static void
ngx_queues_param_report_unknown(ngx_queues_params_t *params, ngx_str_t *arg)
{
    u_char                    *p, *last, names[NGX_MAX_CONF_ERRSTR];
    size_t                     len;
    const char                *omitted, *separator;
    const ngx_queues_param_t  *param;

    last = names + sizeof(names);
    separator = "use one of";
    p = names;

    for (param = params->table; param->name; param++) {
        if (params->variant && !ngx_queues_param_exists(params, param)) {
            p = ngx_slprintf(names, last, "with \"%V\", ", params->first - 1);
        }
    }

    for (param = params->table; param->name; param++) {
        if (ngx_queues_param_exists(params, param)) {
            p = ngx_slprintf(p, last, "%s %s%s", separator, param->name,
                             ngx_queues_param_sign(param));
            separator = ",";
        }
    }

    /* the value is left out, because it may be a secret */

    len = ngx_min(strcspn((char *) arg->data, "=") + 1, arg->len);
    omitted = "";

    if (len > NGX_QUEUES_PARAM_NAME_MAX) {
        len = NGX_QUEUES_PARAM_NAME_START;
        omitted = "...";
    }

    (void) ngx_queues_conf_invalid(params->cf, "unknown parameter \"%*s%s\" in "
                                   "\"%V\": %*s", len, arg->data, omitted,
                                   params->directive, p - names, names);
}


/* Reports an argument without a row, which the one before it may explain. */

static void
ngx_queues_param_reject(ngx_queues_params_t *params, ngx_str_t *arg)
{
    ngx_str_t                  value;
    const ngx_queues_param_t  *previous;

    previous = (arg > params->first)
               ? ngx_queues_param_find(params, arg - 1, &value) : NULL;

    if (previous
        && ngx_queues_param_check_split(params, arg - 1, previous->flags)
           != NGX_OK)
    {
        return;
    }

    /* a list of times has no item that starts with a letter */

    if (previous && ngx_queues_param_is_stray(params, arg)
        && ((previous->flags & NGX_QUEUES_PARAM_SPACES)
            || ((previous->flags & NGX_QUEUES_PARAM_LIST)
                && !isalpha(arg->data[0]))))
    {
        ngx_queues_param_report_spaces(params, arg - 1, previous);
        return;
    }

    ngx_queues_param_report_unknown(params, arg);
}


static ngx_int_t
ngx_queues_param_check_form(ngx_queues_params_t *params,
    const ngx_queues_param_t *param, ngx_str_t *arg, ngx_str_t *value)
{
    ngx_conf_t *cf = params->cf;

    ngx_uint_t  has_sign;

    has_sign = !ngx_queues_text_is(arg, param->name);

    if (ngx_queues_param_is_bare(param)) {
        if (has_sign) {
            (void) ngx_queues_conf_invalid(cf, "invalid \"%V\" in \"%V\": "
                                           "write \"%s\" without a value", arg,
                                           params->directive, param->name);
            return NGX_ERROR;
        }

    } else if (value->len == 0
               && !(has_sign && (param->flags & NGX_QUEUES_PARAM_MAY_BE_EMPTY)))
    {
        (void) ngx_queues_conf_invalid(cf, "empty parameter \"%V\" in \"%V\": "
                           "write %s=%sVALUE, without spaces", arg,
                           params->directive, param->name,
                           (param->flags & NGX_QUEUES_PARAM_PAIR) ? "NAME:" : "");
        return NGX_ERROR;
    }

    if (param->flags & NGX_QUEUES_PARAM_NO_QUOTES) {
        return ngx_queues_param_report_quotes(cf, NGX_LOG_EMERG, arg,
                                              param->flags)
               ? NGX_ERROR : NGX_OK;
    }

    (void) ngx_queues_param_report_quotes(cf, NGX_LOG_WARN, arg, param->flags);

    return NGX_OK;
}


static ngx_int_t
ngx_queues_param_check_repeat(ngx_queues_params_t *params,
    const ngx_queues_param_t *param, ngx_str_t *arg)
{
    ngx_str_t   value;
    ngx_uint_t  tolerated;

    if (param->flags & NGX_QUEUES_PARAM_REPEATABLE) {
        return NGX_OK;
    }

    while (arg > params->first) {
        if (ngx_queues_param_find(params, --arg, &value) != param) {
            continue;
        }

        tolerated = param->flags & NGX_QUEUES_PARAM_LAST_WINS;

        ngx_conf_log_error(tolerated ? NGX_LOG_WARN : NGX_LOG_EMERG, params->cf,
                           0, "duplicate parameter \"%s%s\" in \"%V\": specify "
                           "it once%s", param->name,
                           ngx_queues_param_sign(param), params->directive,
                           tolerated ? "; the last one applies" : "");

        return tolerated ? NGX_OK : NGX_ERROR;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_param_apply(ngx_queues_params_t *params,
    const ngx_queues_param_t *param, u_char *conf)
{
    ngx_conf_t *cf = params->cf;

    ngx_str_t   *arg, value, shown;
    ngx_uint_t   missing;
    const char  *fix;

    missing = (param->flags & NGX_QUEUES_PARAM_REQUIRED)
              && ngx_queues_param_exists(params, param);

    for (arg = params->first; arg < params->end; arg++) {
        if (ngx_queues_param_find(params, arg, &value) != param) {
            continue;
        }

        missing = 0;
        fix = param->read(cf, param, &value, conf + param->offset);

        if (fix == NULL) {
            continue;
        }

        if (fix != NGX_CONF_ERROR) {
            shown = ngx_queues_param_shown(cf, arg, param->flags);

            (void) ngx_queues_conf_invalid(cf, "invalid \"%V\" in \"%V\": %s",
                                           &shown, params->directive, fix);
        }

        return NGX_ERROR;
    }

    if (missing) {
        (void) ngx_queues_conf_invalid(cf, "missing parameter \"%s=\" in "
                                       "\"%V\": add it", param->name,
                                       params->directive);
        return NGX_ERROR;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_params_read(ngx_conf_t *cf, ngx_uint_t first,
    const ngx_queues_param_t *table, ngx_uint_t variant, void *conf)
{
    ngx_str_t *args = cf->args->elts;

    ngx_str_t                 *arg, value;
    const ngx_queues_param_t  *param;

    ngx_queues_params_t  params = {
        cf, args, args + first, args + cf->args->nelts, table, variant
    };

    for (arg = params.first; arg < params.end; arg++) {
        param = ngx_queues_param_find(&params, arg, &value);

        if (param == NULL) {
            ngx_queues_param_reject(&params, arg);
            return NGX_ERROR;
        }

        if (ngx_queues_param_check_form(&params, param, arg, &value) != NGX_OK
            || ngx_queues_param_check_repeat(&params, param, arg) != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    for (param = table; param->name; param++) {
        if (ngx_queues_param_apply(&params, param, conf) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}
