
/* Parses and checks queues_schedule. */

#include "ngx_queues_api_schedules.h"
#include "../../base/text/ngx_queues_base_utf8.h"


/* an omitted parameter is empty or 0 */
typedef struct {
    ngx_queues_api_schedule_t         schedule;
    ngx_queues_schedule_entry_t       entry;
    ngx_str_t                         body;
    ngx_str_t                         uri;
    ngx_flag_t                        skip_overlap;
    ngx_queues_api_attribute_param_t  attributes[NGX_QUEUES_API_ATTRIBUTES_MAX];
    ngx_uint_t                        nattributes;
} ngx_queues_api_schedule_parameters_t;


const ngx_command_t  ngx_queues_api_schedule_commands[] = {

    { ngx_string("queues_schedule"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_2MORE,
      ngx_queues_api_schedule_declare,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

      ngx_null_command
};


static ngx_int_t
ngx_queues_api_schedule_check_days(ngx_conf_t *cf, ngx_str_t *expression)
{
    size_t                  size;
    ngx_str_t               either, both, advice;
    ngx_queues_base_cron_t  crontab;

    size = expression->len + NGX_QUEUES_BASE_CRON_GROWTH;

    either.data = ngx_pnalloc(cf->temp_pool, size);
    both.data = ngx_pnalloc(cf->temp_pool, size);

    if (either.data == NULL || both.data == NULL) {
        return NGX_ERROR;
    }

    if (!ngx_queues_base_cron_clarify(expression, &either, &both)) {
        return NGX_OK;
    }

    if (ngx_queues_base_cron_parse(&crontab, &both)) {
        ngx_str_set(&advice, "no date matches both");

    } else if (ngx_queues_format(cf->temp_pool, &advice,
                                 "to require both, write \"cron=%V\"", &both)
               != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_conf_log_error(NGX_LOG_EMERG, cf, 0,
                       "\"cron=%V\" in \"queues_schedule\" runs if either day "
                       "field matches, but a crontab requires both: to keep "
                       "either, write \"cron=%V\"; %V",
                       expression, &either, &advice);

    return NGX_ERROR;
}


static const char *
ngx_queues_api_schedule_cron(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *conf)
{
    ngx_queues_api_schedule_parameters_t *given = conf;

    const char  *rule;

    given->entry.cron = *value;

    rule = ngx_queues_base_cron_parse(&given->schedule.runner.cron, value);
    if (rule) {
        return rule;
    }

    return ngx_queues_api_schedule_check_days(cf, value) == NGX_OK
           ? NULL : NGX_CONF_ERROR;
}


static const char *
ngx_queues_api_schedule_zone(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *name, void *conf)
{
    ngx_queues_api_schedule_parameters_t *given = conf;
    ngx_queues_base_cron_t *cron = &given->schedule.runner.cron;

    if (given->entry.every) {
        return "it needs \"cron=\", because \"every=\" runs at multiples of "
               "Unix time";
    }

    /* UTC needs no tzdata */

    if (ngx_queues_text_is(name, "UTC")) {
        return NULL;
    }

    given->entry.time_zone = *name;
    cron->zone = ngx_queues_conf_time_zone(cf, name);

    return cron->zone ? NULL : NGX_CONF_ERROR;
}


static const char *
ngx_queues_api_schedule_body(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    return ngx_queues_base_utf8_check(value) == NGX_OK
           ? ngx_queues_param_text(cf, param, value, field)
           : "specify UTF-8 text";
}


static const char *
ngx_queues_api_schedule_attribute(ngx_conf_t *cf,
    const ngx_queues_param_t *param, ngx_str_t *value, void *conf)
{
    ngx_queues_api_schedule_parameters_t *given = conf;

    ngx_str_t   *text;
    const char  *fix;

    fix = ngx_queues_api_attribute_param(value, given->attributes,
                                         &given->nattributes);
    if (fix) {
        return fix;
    }

    text = &given->attributes[given->nattributes - 1].text;

    return text->len <= NGX_QUEUES_API_ATTRIBUTE_VALUE
           && ngx_queues_base_utf8_check(text) == NGX_OK
           ? NULL : "specify a value of 1 to 1024 bytes of UTF-8";
}


static const char *
ngx_queues_api_schedule_uri(ngx_conf_t *cf, const ngx_queues_param_t *param,
    ngx_str_t *value, void *field)
{
    ngx_connection_t  connection = { .log = cf->log };

    return ngx_queues_api_printable(value, value->len)
           && ngx_queues_api_is_uri(&connection, cf->temp_pool, value, 1)
           ? ngx_queues_param_text(cf, param, value, field)
           : "specify a percent-encoded path with an optional query, such as "
             "/cron/tidy?days=7";
}


#define ngx_queues_api_schedule_field(member)                                 \
    ngx_queues_param_field(ngx_queues_api_schedule_parameters_t, member)

static const ngx_queues_param_t  ngx_queues_api_schedule_params[] = {
    { "cron", ngx_queues_api_schedule_cron, .flags = NGX_QUEUES_PARAM_SPACES },
    { "every", ngx_queues_param_seconds,
      ngx_queues_api_schedule_field(entry.every),
      .min = 1, .max = NGX_QUEUES_API_EVERY_MAX },
    { "time_zone", ngx_queues_api_schedule_zone, .flags = 0 },
    { "body", ngx_queues_api_schedule_body, ngx_queues_api_schedule_field(body),
      .flags = NGX_QUEUES_PARAM_SPACES },
    { "attribute", ngx_queues_api_schedule_attribute,
      .flags = NGX_QUEUES_API_ATTRIBUTE_FLAGS },
    { "group_id", ngx_queues_api_param_printable,
      ngx_queues_api_schedule_field(entry.group),
      .max = NGX_QUEUES_API_ID_MAX,
      .fix = "specify 1 to 128 printable ASCII characters" },
    { "priority", ngx_queues_param_number,
      ngx_queues_api_schedule_field(schedule.priority),
      .max = NGX_QUEUES_API_PRIORITY_MAX },
    { "uri", ngx_queues_api_schedule_uri, ngx_queues_api_schedule_field(uri) },
    { "overlap", ngx_queues_param_word,
      ngx_queues_api_schedule_field(skip_overlap),
      .words = (const char *const []) { "allow", "skip", NULL } },
    { "catch_up", ngx_queues_param_seconds,
      ngx_queues_api_schedule_field(entry.catch_up),
      .min = NGX_QUEUES_API_CATCH_UP_MIN, .max = NGX_QUEUES_API_CATCH_UP_MAX },
    { .name = NULL }
};


/* encodes the body and the attributes as the API receives them */

static ngx_int_t
ngx_queues_api_schedule_message(ngx_conf_t *cf,
    ngx_queues_api_schedule_parameters_t *given)
{
    ngx_queues_schedule_entry_t *entry = &given->entry;

    u_char             digit = (u_char) ('0' + given->schedule.priority);
    ngx_uint_t         i;
    ngx_queues_json_t  out;

    entry->length = given->body.len;

    if (entry->length) {
        ngx_queues_json_init(&out, cf->pool, given->body.len);
        ngx_queues_json_append_text(&out, &given->body);

        if (ngx_queues_json_finish(&out, &entry->body) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    ngx_queues_json_init(&out, cf->pool, 128);
    ngx_queues_json_object(&out, NULL);

    if (given->schedule.priority) {
        ngx_queues_json_string(&out, NGX_QUEUES_API_PRIORITY_ATTRIBUTE,
                               &(ngx_str_t) { 1, &digit });
    }

    for (i = 0; i < given->nattributes; i++) {
        ngx_queues_json_key(&out, &given->attributes[i].name);
        ngx_queues_json_string(&out, NULL, &given->attributes[i].text);
    }

    if (given->uri.len) {
        ngx_queues_json_string(&out, "ezgh.uri", &given->uri);
    }

    ngx_queues_json_end_object(&out);

    return ngx_queues_json_finish(&out, &entry->attributes);
}


ngx_queues_api_schedule_t *
ngx_queues_api_schedule_declared(ngx_queues_conf_main_t *qmcf,
    ngx_str_t *root, ngx_str_t *queue_name, ngx_str_t *name)
{
    ngx_queues_api_schedule_t *schedule = qmcf->schedules.elts;

    ngx_uint_t  i;

    for (i = 0; i < qmcf->schedules.nelts; i++, schedule++) {
        if (ngx_queues_api_is_schedule_of(schedule, root, queue_name)
            && ngx_queues_same_name(&schedule->runner.call.entry.name, name))
        {
            return schedule;
        }
    }

    return NULL;
}


static char *
ngx_queues_api_schedule_add(ngx_conf_t *cf, ngx_array_t *all,
    ngx_queues_api_schedule_t *schedule)
{
    ngx_str_t *name = &schedule->runner.call.entry.name;

    ngx_uint_t                  i, count;
    ngx_queues_api_schedule_t  *others, *added;

    others = all->elts;

    for (count = 1, i = 0; i < all->nelts; i++) {
        if (!ngx_queues_api_is_schedule_of(&others[i], &schedule->address.root,
                                           &schedule->address.names[2]))
        {
            continue;
        }

        if (ngx_queues_same_name(&others[i].runner.call.entry.name, name)) {
            return ngx_queues_conf_reject(cf, name,
                                       "the name is duplicate for this queue");
        }

        if (++count > NGX_QUEUES_STORE_SCHEDULES_MAX) {
            return ngx_queues_conf_reject(cf, name,
                                       "a queue has at most 100 schedules");
        }
    }

    if (others == NULL
        && ngx_array_init(all, cf->pool, 4, sizeof(ngx_queues_api_schedule_t))
           != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    added = ngx_array_push(all);
    if (added == NULL) {
        return NGX_CONF_ERROR;
    }

    *added = *schedule;

    return NGX_CONF_OK;
}


char *
ngx_queues_api_schedule_declare(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_str_t                             *args;
    ngx_queues_api_schedule_t             *schedule;
    ngx_queues_api_schedule_parameters_t   given = { .nattributes = 0 };

    args = cf->args->elts;
    schedule = &given.schedule;

    if (!ngx_queues_conf_is_name(&args[1])) {
        return ngx_queues_conf_reject(cf, &args[1], "start with a name of at "
                                      "most 64 letters, digits, \"_\" or \"-\"");
    }

    if (ngx_queues_api_address(cf, 2, &schedule->address) != NGX_CONF_OK
        || ngx_queues_params_read(cf, 3, ngx_queues_api_schedule_params, 0,
                                  &given)
           != NGX_CONF_OK
        || ngx_queues_format(cf->pool, &schedule->runner.label,
                             "\"%V\" of queue \"%V\"", &args[1], &args[2])
           != NGX_OK
        || ngx_queues_api_schedule_message(cf, &given) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    if ((given.entry.cron.len > 0) == (given.entry.every > 0)) {
        return ngx_queues_conf_reject(cf, &args[1],
                                      "specify either \"cron=\" or \"every=\"");
    }

    given.entry.name = args[1];
    given.entry.is_declared = 1;
    given.entry.skip_overlap = given.skip_overlap;

    ngx_queues_api_schedule_complete(&given.entry);

    schedule->runner.cron.every = given.entry.every;
    schedule->runner.call.entry = given.entry;
    schedule->runner.call.ref = schedule->address.ref;
    qmcf->used = "queues_schedule";

    return ngx_queues_api_schedule_add(cf, &qmcf->schedules, schedule);
}


/* returns the broken rule, or NULL */

static const char *
ngx_queues_api_schedule_link(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_schedule_t *schedule)
{
    ngx_queues_schedule_entry_t *entry = &schedule->runner.call.entry;

    ngx_queues_api_declared_t  *declared;

    declared = ngx_queues_api_declared_find(qmcf, &schedule->address.root,
                                            &schedule->address.names[2]);
    if (declared == NULL) {
        return "declare the queue with \"queues_queue\"";
    }

    if (entry->group.len && !declared->fifo
        && declared->settings.fair_groups != 1)
    {
        return NGX_QUEUES_API_GROUP_RULE;
    }

    if (schedule->priority
        && (entry->group.len || declared->settings.priorities != 1))
    {
        return "\"priority=\" needs a queue with \"priorities=on\", and cannot "
               "be combined with \"group_id=\"";
    }

    if (declared->settings.max_bytes >= 0
        && entry->length > (uint64_t) declared->settings.max_bytes)
    {
        return "\"body=\" exceeds the queue's \"max_message_size=\"";
    }

    schedule->declared = declared;

    return NULL;
}


ngx_int_t
ngx_queues_api_schedules_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_uint_t                  i;
    const char                 *rule;
    ngx_queues_api_schedule_t  *schedule;

    schedule = qmcf->schedules.elts;

    for (i = 0; i < qmcf->schedules.nelts; i++, schedule++) {
        rule = ngx_queues_api_schedule_link(qmcf, schedule);

        if (rule) {
            return ngx_queues_conf_error(cf,
                              "invalid \"queues_schedule %V %V\": %s",
                              &schedule->runner.call.entry.name,
                              &schedule->address.path, rule);
        }

        if (ngx_queues_api_runner_init(&schedule->runner, cf->pool,
                                       schedule->declared->fifo)
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return ngx_queues_conf_load_time_zones(cf, qmcf);
}
