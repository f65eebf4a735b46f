
/* The stock readers of parameter values. */

#include "ngx_queues_conf.h"


typedef struct {
    const char                     *suffix;
    int64_t                         factor;
} ngx_queues_param_unit_t;


typedef struct {
    const char                     *noun;
    const char                     *example;
    const ngx_queues_param_unit_t  *units;      /* down to the factor 1 */
} ngx_queues_param_quantity_t;


static const ngx_queues_param_quantity_t  ngx_queues_param_in_seconds = {
    "a time", "5m", (const ngx_queues_param_unit_t []) {
        { "d", 86400 }, { "h", 3600 }, { "m", 60 }, { "s", 1 }
    }
};

static const ngx_queues_param_quantity_t  ngx_queues_param_in_msec = {
    "a time", "5m", (const ngx_queues_param_unit_t []) {
        { "d", 86400000 }, { "h", 3600000 }, { "m", 60000 }, { "s", 1000 },
        { "ms", 1 }
    }
};

static const ngx_queues_param_quantity_t  ngx_queues_param_in_bytes = {
    "a size", "512m", (const ngx_queues_param_unit_t []) {
        { "g", 1 << 30 }, { "m", 1 << 20 }, { "k", 1 << 10 }, { "", 1 }
    }
};

static const ngx_queues_param_quantity_t  ngx_queues_param_in_items = {
    "a number", "100", (const ngx_queues_param_unit_t []) { { "", 1 } }
};


static u_char *
ngx_queues_param_print(u_char *buffer, int64_t amount,
    const ngx_queues_param_quantity_t *quantity)
{
    const ngx_queues_param_unit_t *unit = quantity->units;

    while (amount % unit->factor) {
        unit++;
    }

    (void) ngx_sprintf(buffer, "%L%s%Z", amount / unit->factor,
                       amount ? unit->suffix : "");

    return buffer;
}


u_char *
ngx_queues_param_print_msec(u_char *buffer, int64_t ms)
{
    return ngx_queues_param_print(buffer, ms, &ngx_queues_param_in_msec);
}


static const char *
ngx_queues_param_store(const ngx_queues_param_t *param, int64_t n, void *field)
{
    int32_t  narrow = (int32_t) n;

    if (param->size == sizeof(narrow)) {
        ngx_memcpy(field, &narrow, sizeof(narrow));

    } else {
        ngx_memcpy(field, &n, sizeof(n));
    }

    return NULL;
}


/* nginx's parsers return -1 for an invalid text, which is below every range */

static const char *
ngx_queues_param_amount(ngx_conf_t *cf, const ngx_queues_param_t *param,
    int64_t amount, const ngx_queues_param_quantity_t *quantity, void *field)
{
    u_char     min[NGX_QUEUES_PARAM_AMOUNT_LEN];
    u_char     max[NGX_QUEUES_PARAM_AMOUNT_LEN];
    ngx_int_t  rc;
    ngx_str_t  fix;

    if (amount >= param->min && (param->max == 0 || amount <= param->max)
        && (param->size == sizeof(amount) || amount <= INT32_MAX))
    {
        return ngx_queues_param_store(param, amount, field);
    }

    if (param->fix) {
        return param->fix;
    }

    (void) ngx_queues_param_print(min, param->min, quantity);
    (void) ngx_queues_param_print(max, param->max, quantity);

    if (param->max) {
        rc = ngx_queues_format(cf->temp_pool, &fix, "specify %s of %s to %s%Z",
                               quantity->noun, min, max);

    } else if (param->min && amount >= 0) {
        rc = ngx_queues_format(cf->temp_pool, &fix,
                               "specify %s of at least %s, such as %s%Z",
                               quantity->noun, min, quantity->example);

    } else {
        rc = ngx_queues_format(cf->temp_pool, &fix, "specify %s, such as %s%Z",
                               quantity->noun, quantity->example);
    }

    return rc == NGX_OK ? (char *) fix.data : NGX_CONF_ERROR;
}


const char *
ngx_queues_param_seconds(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    return ngx_queues_param_amount(cf, param, ngx_parse_time(value, 1),
                                   &ngx_queues_param_in_seconds, field);
}


const char *
ngx_queues_param_msec(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    return ngx_queues_param_amount(cf, param, ngx_parse_time(value, 0),
                                   &ngx_queues_param_in_msec, field);
}


const char *
ngx_queues_param_size(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    return ngx_queues_param_amount(cf, param, ngx_parse_offset(value),
                                   &ngx_queues_param_in_bytes, field);
}


const char *
ngx_queues_param_number(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    return ngx_queues_param_amount(cf, param, ngx_atoi(value->data, value->len),
                                   &ngx_queues_param_in_items, field);
}


const char *
ngx_queues_param_switch(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    ngx_flag_t  on = ngx_queues_text_is(value, "on");

    return (on || ngx_queues_text_is(value, "off"))
           ? ngx_queues_param_store(param, on, field) : "specify on or off";
}


const char *
ngx_queues_param_word(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    const char *const *words = param->words;

    ngx_str_t   fix = ngx_string("specify");
    ngx_uint_t  i;

    for (i = 0; words[i]; i++) {
        if (ngx_queues_text_is(value, words[i])) {
            return ngx_queues_param_store(param, (int64_t) i, field);
        }
    }

    for (i = 0; words[i]; i++) {
        if (ngx_queues_format(cf->temp_pool, &fix, "%s%s %s%Z", fix.data,
                              i == 0 ? "" : words[i + 1] ? "," : " or",
                              words[i])
            != NGX_OK)
        {
            return NGX_CONF_ERROR;
        }
    }

    return (char *) fix.data;
}


const char *
ngx_queues_param_bare(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    return ngx_queues_param_store(param, ngx_max(param->value, 1), field);
}


const char *
ngx_queues_param_text(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    *(ngx_str_t *) field = *value;

    return NULL;
}


ngx_int_t
ngx_queues_param_variable_name(ngx_conf_t *cf, ngx_str_t *text, ngx_str_t *name)
{
    size_t  i;

    name->len = text->len;

    name->data = ngx_pnalloc(cf->temp_pool, name->len);
    if (name->data == NULL) {
        return NGX_ERROR;
    }

    for (i = 0; i < name->len; i++) {
        name->data[i] = text->data[i] == '-' ? '_' : ngx_tolower(text->data[i]);
    }

    return NGX_OK;
}


static u_char *
ngx_queues_param_word_end(u_char *p)
{
    while (isalnum(*p) || *p == '_') {
        p++;
    }

    return p;
}


/*
 * nginx reads "$http_x-id" as the header X and the text "-id".  Any header name
 * makes a valid variable, so nginx itself reports nothing.
 */

static ngx_int_t
ngx_queues_param_check_variable(ngx_conf_t *cf, const ngx_queues_param_t *param,
    u_char *start)
{
    u_char      *end;
    ngx_str_t    parsed, typed, meant;
    const char  *omitted;

    end = ngx_queues_param_word_end(start);
    parsed = (ngx_str_t) { end - start, start };

    while (end[0] == '-' && isalnum(end[1])) {
        end = ngx_queues_param_word_end(end + 1);
    }

    typed = (ngx_str_t) { end - start, start };
    omitted = "";

    if (typed.len == parsed.len) {
        return NGX_OK;
    }

    if (param->flags & NGX_QUEUES_PARAM_SECRET) {
        typed.len = parsed.len + 1;
        omitted = "...";
    }

    if (ngx_queues_param_variable_name(cf, &typed, &meant) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_text_starts(&meant, "http_")
        || ngx_queues_text_starts(&meant, "sent_http_")
        || ngx_queues_text_starts(&meant, "upstream_http_"))
    {
        ngx_conf_log_error(NGX_LOG_EMERG, cf, 0,
                           "\"$%V%s\" in \"%s=\" of \"%V\" is the variable "
                           "\"$%V\" followed by constant text: write "
                           "\"$%V%s\", or \"${%V}\" if the text is intended",
                           &typed, omitted, param->name, cf->args->elts,
                           &parsed, &meant, omitted, &parsed);
        return NGX_ERROR;
    }

    if (ngx_queues_text_starts(&meant, "arg_")
        || ngx_queues_text_starts(&meant, "cookie_"))
    {
        ngx_conf_log_error(NGX_LOG_EMERG, cf, 0,
                           "\"$%V%s\" in \"%s=\" of \"%V\" is the variable "
                           "\"$%V\" followed by constant text: extract the "
                           "value with \"map\", or write \"${%V}\" if the text "
                           "is intended", &typed, omitted, param->name,
                           cf->args->elts, &parsed, &parsed);
        return NGX_ERROR;
    }

    return NGX_OK;
}


const char *
ngx_queues_param_complex(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    size_t                            i;
    ngx_http_compile_complex_value_t  ccv = { .cf = cf, .value = value };

    for (i = 0; i < value->len; i++) {
        if (value->data[i] == '$'
            && ngx_queues_param_check_variable(cf, param, &value->data[i + 1])
               != NGX_OK)
        {
            return NGX_CONF_ERROR;
        }
    }

    ccv.complex_value = ngx_palloc(cf->pool, sizeof(ngx_http_complex_value_t));

    if (ccv.complex_value == NULL
        || ngx_http_compile_complex_value(&ccv) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    *(ngx_http_complex_value_t **) field = ccv.complex_value;

    return NULL;
}
