
/* Parses and checks queues_schedule. */

#include "ngx_queues_api_runner.h"
#include "../queues/ngx_queues_api_messages.h"
#include "../../base/message/ngx_queues_base_request.h"
#include "../../base/text/ngx_queues_base_utf8.h"
#include "../../conf/ngx_queues_conf_time_zone.h"


#define NGX_QUEUES_API_EVERY_MAX  604800      /* seconds */


/* the parameters as written; an omitted one is empty */
typedef struct {
    ngx_str_t           cron;
    ngx_str_t           every;
    ngx_str_t           time_zone;
    ngx_str_t           body;
    ngx_str_t           group_id;
    ngx_str_t           uri;
    ngx_str_t           overlap;
    ngx_keyval_t        attributes[NGX_QUEUES_API_ATTRIBUTES_MAX];
    ngx_uint_t          nattributes;
} ngx_queues_api_runner_parameters_t;


const ngx_command_t  ngx_queues_api_runner_commands[] = {

    { ngx_string("queues_schedule"),
      NGX_HTTP_MAIN_CONF|NGX_CONF_2MORE,
      ngx_queues_api_runner_declare,
      NGX_HTTP_MAIN_CONF_OFFSET,
      0,
      NULL },

      ngx_null_command
};


static ngx_int_t
ngx_queues_api_runner_invalid(ngx_conf_t *cf, const char *name,
    ngx_str_t *value, const char *rule)
{
    (void) ngx_queues_conf_invalid(cf, "invalid \"%s=%*s\" in "
                                   "\"queues_schedule\": %s", name,
                                   ngx_min(value->len, 256), value->data, rule);
    return NGX_ERROR;
}


static ngx_int_t
ngx_queues_api_runner_attribute(ngx_conf_t *cf,
    ngx_queues_api_runner_parameters_t *given, ngx_str_t *pair)
{
    ngx_uint_t                    i;
    ngx_keyval_t                  attribute = { .value = *pair };
    ngx_queues_base_json_value_t  empty = { NGX_QUEUES_BASE_JSON_STRING,
                                            ngx_string("") };

    if (ngx_queues_base_word(&attribute.value, ':', &attribute.key) != NGX_OK
        || !ngx_queues_base_consists_of(&attribute.key, "_.-")
        || ngx_queues_api_attribute_error(&attribute.key, &empty)
        || attribute.value.len == 0
        || attribute.value.len > NGX_QUEUES_API_ATTRIBUTE_VALUE
        || ngx_queues_base_utf8_check(&attribute.value) != NGX_OK)
    {
        return ngx_queues_api_runner_invalid(cf, "attribute", pair,
                   "write NAME:VALUE; a name has 1 to 128 letters, digits, "
                   "\"_\", \".\" or \"-\" and no \"ezgh.\" prefix, and a value "
                   "1 to 1024 bytes of UTF-8");
    }

    for (i = 0; i < given->nattributes; i++) {
        if (i + 1 == NGX_QUEUES_API_ATTRIBUTES_MAX
            || ngx_queues_same_name(&given->attributes[i].key, &attribute.key))
        {
            return ngx_queues_api_runner_invalid(cf, "attribute", pair,
                       "specify at most 10 attributes, with different names");
        }
    }

    given->attributes[given->nattributes++] = attribute;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_runner_parameter(ngx_conf_t *cf,
    ngx_queues_api_runner_parameters_t *given, ngx_str_t *arg)
{
    ngx_str_t   value;
    ngx_uint_t  i;

    struct {
        const char  *name;
        ngx_str_t   *value;
    } single[] = {
        { "cron", &given->cron }, { "every", &given->every },
        { "time_zone", &given->time_zone }, { "body", &given->body },
        { "group_id", &given->group_id }, { "uri", &given->uri },
        { "overlap", &given->overlap }
    };

    if (ngx_queues_conf_parameter(arg, "attribute", &value)) {
        return ngx_queues_api_runner_attribute(cf, given, &value);
    }

    for (i = 0; i < sizeof(single) / sizeof(single[0]); i++) {
        if (single[i].value->len == 0
            && ngx_queues_conf_parameter(arg, single[i].name, &value))
        {
            *single[i].value = value;
            return NGX_OK;
        }
    }

    return ngx_queues_api_parameter_error(cf, arg,
               "allowed, with a value: attribute=, and once each "
               "\"cron=0 9 * * *\" (in quotes), every=, time_zone=, body=, "
               "group_id=, uri= and overlap=");
}


/* schedules of one time zone share its table */

static ngx_int_t
ngx_queues_api_runner_zone(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_base_cron_t *cron, ngx_str_t *name)
{
    ngx_uint_t                   i;
    ngx_queues_api_runner_t     *other;
    ngx_queues_api_recurring_t  *schedules;

    /* UTC needs no tzdata */

    if (name->len == 0 || ngx_queues_text_is(name, "UTC")) {
        ngx_str_set(name, "");
        return NGX_OK;
    }

    schedules = qmcf->schedules.elts;

    for (i = 0; i < qmcf->schedules.nelts; i++) {
        other = schedules[i].runner;

        if (ngx_queues_same_name(&other->time_zone, name)) {
            cron->zone = schedules[i].cron.zone;
            return NGX_OK;
        }
    }

    cron->zone = ngx_queues_conf_time_zone(cf, name);

    return cron->zone ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_api_runner_timing(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_recurring_t *schedule,
    ngx_queues_api_runner_parameters_t *given)
{
    ngx_queues_api_runner_t *runner = schedule->runner;

    uint32_t     checksum;
    const char  *rule;

    if ((given->cron.len > 0) == (given->every.len > 0)) {
        return ngx_queues_api_parameter_error(cf, &schedule->name,
                                    "specify either \"cron=\" or \"every=\"");
    }

    if (given->every.len) {
        if (given->time_zone.len) {
            return ngx_queues_api_runner_invalid(cf, "time_zone",
                       &given->time_zone, "it needs \"cron=\", because "
                       "\"every=\" runs at multiples of Unix time");
        }

        schedule->cron.every = ngx_parse_time(&given->every, 1);

        if (schedule->cron.every < 1
            || schedule->cron.every > NGX_QUEUES_API_EVERY_MAX)
        {
            return ngx_queues_api_runner_invalid(cf, "every", &given->every,
                                                 "specify 1s to 7d");
        }

        runner->call.timing = schedule->cron.every;

        return NGX_OK;
    }

    rule = ngx_queues_base_cron_parse(&schedule->cron, &given->cron);
    if (rule) {
        return ngx_queues_api_runner_invalid(cf, "cron", &given->cron, rule);
    }

    runner->time_zone = given->time_zone;

    if (ngx_queues_api_runner_zone(cf, qmcf, &schedule->cron,
                                   &runner->time_zone)
        != NGX_OK)
    {
        return NGX_ERROR;
    }

    ngx_crc32_init(checksum);
    ngx_crc32_update(&checksum, given->cron.data, given->cron.len);
    ngx_crc32_update(&checksum, runner->time_zone.data, runner->time_zone.len);

    runner->call.timing = checksum;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_runner_check_message(ngx_conf_t *cf,
    ngx_queues_api_runner_parameters_t *given)
{
    ngx_connection_t  connection = { .log = cf->log };

    if (ngx_queues_base_utf8_check(&given->body) != NGX_OK) {
        return ngx_queues_api_runner_invalid(cf, "body", &given->body,
                                             "specify UTF-8 text");
    }

    if (given->group_id.len
        && !ngx_queues_api_printable(&given->group_id, NGX_QUEUES_API_ID_MAX))
    {
        return ngx_queues_api_runner_invalid(cf, "group_id", &given->group_id,
                                 "specify 1 to 128 printable ASCII characters");
    }

    if (given->uri.len
        && !(ngx_queues_api_printable(&given->uri, given->uri.len)
             && ngx_queues_api_is_uri(&connection, cf->temp_pool, &given->uri,
                                      1)))
    {
        return ngx_queues_api_runner_invalid(cf, "uri", &given->uri,
                   "specify a percent-encoded path with an optional query, "
                   "such as /cron/tidy?days=7");
    }

    if (given->overlap.len && !ngx_queues_text_is(&given->overlap, "allow")
        && !ngx_queues_text_is(&given->overlap, "skip"))
    {
        return ngx_queues_api_runner_invalid(cf, "overlap", &given->overlap,
                                             "specify allow or skip");
    }

    return NGX_OK;
}


/* encodes the message once; a run only overwrites its time */

static ngx_int_t
ngx_queues_api_runner_message(ngx_conf_t *cf, ngx_queues_api_runner_t *runner,
    ngx_queues_api_runner_parameters_t *given)
{
    ngx_uint_t                 i;
    ngx_queues_json_t          out;
    ngx_queues_store_offer_t  *call;

    call = &runner->call;

    if (given->body.len == 0) {
        ngx_str_set(&given->body, "{}");
    }

    call->length = given->body.len;
    call->group = given->group_id;
    call->skip_overlap = ngx_queues_text_is(&given->overlap, "skip");

    ngx_queues_json_init(&out, cf->pool, given->body.len);
    ngx_queues_json_append_text(&out, &given->body);

    if (ngx_queues_json_finish(&out, &call->body) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_init(&out, cf->pool, 128);
    ngx_queues_json_object(&out, NULL);

    for (i = 0; i < given->nattributes; i++) {
        ngx_queues_json_key(&out, &given->attributes[i].key);
        ngx_queues_json_string(&out, NULL, &given->attributes[i].value);
    }

    if (given->uri.len) {
        ngx_queues_json_string(&out, "ezgh.uri", &given->uri);
    }

    ngx_queues_json_string(&out, NGX_QUEUES_BASE_SCHEDULE, &call->name);
    ngx_queues_json_time(&out, NGX_QUEUES_BASE_SCHEDULED_FOR, 0);
    ngx_queues_json_end_object(&out);

    return ngx_queues_json_finish(&out, &call->attributes);
}


/* completes the message once the queue's kind is known */

static ngx_int_t
ngx_queues_api_runner_finish(ngx_conf_t *cf, ngx_queues_api_runner_t *runner)
{
    ngx_queues_store_offer_t *call = &runner->call;

    if (call->group.len && !runner->declared->fifo) {
        if (ngx_queues_api_group_add(cf->pool, &call->group, &call->attributes)
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        call->group.len = 0;
    }

    runner->scheduled_for = call->attributes.data + call->attributes.len
                            - (sizeof("\"}") - 1) - NGX_QUEUES_BASE_TIME_LEN;

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_runner_add(ngx_conf_t *cf, ngx_array_t *all,
    ngx_queues_api_recurring_t *schedule)
{
    ngx_uint_t                   i, count;
    ngx_queues_api_recurring_t  *others, *added;

    others = all->elts;

    for (count = 1, i = 0; i < all->nelts; i++) {
        if (!ngx_queues_api_is_schedule_of(&others[i], &schedule->root,
                                           &schedule->queue))
        {
            continue;
        }

        if (ngx_queues_same_name(&others[i].name, &schedule->name)) {
            return ngx_queues_api_parameter_error(cf, &schedule->name,
                                       "the name is duplicate for this queue");
        }

        if (++count > NGX_QUEUES_STORE_SCHEDULES_MAX) {
            return ngx_queues_api_parameter_error(cf, &schedule->name,
                                       "a queue has at most 100 schedules");
        }
    }

    if (others == NULL
        && ngx_array_init(all, cf->pool, 4, sizeof(ngx_queues_api_recurring_t))
           != NGX_OK)
    {
        return NGX_ERROR;
    }

    added = ngx_array_push(all);
    if (added == NULL) {
        return NGX_ERROR;
    }

    *added = *schedule;

    return NGX_OK;
}


char *
ngx_queues_api_runner_declare(ngx_conf_t *cf, ngx_command_t *cmd, void *conf)
{
    ngx_queues_conf_main_t *qmcf = conf;

    ngx_str_t                           *args;
    ngx_uint_t                           i;
    ngx_queues_api_runner_t             *runner;
    ngx_queues_api_recurring_t           schedule = { .runner = NULL };
    ngx_queues_api_runner_parameters_t   given = { .nattributes = 0 };

    args = cf->args->elts;

    if (!ngx_queues_conf_is_name(&args[1])) {
        (void) ngx_queues_api_parameter_error(cf, &args[1],
                   "start with a name of at most 64 letters, digits, \"_\" or "
                   "\"-\"");
        return NGX_CONF_ERROR;
    }

    runner = ngx_pcalloc(cf->pool, sizeof(ngx_queues_api_runner_t));

    if (runner == NULL
        || ngx_queues_api_address(cf, 2, &runner->address) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    for (i = 3; i < cf->args->nelts; i++) {
        if (ngx_queues_api_runner_parameter(cf, &given, &args[i]) != NGX_OK) {
            return NGX_CONF_ERROR;
        }
    }

    schedule.root = runner->address.root;
    schedule.queue = runner->address.names[2];
    schedule.name = args[1];
    schedule.runner = runner;

    runner->call.ref = runner->address.ref;
    runner->call.name = schedule.name;

    if (ngx_queues_format(cf->pool, &runner->label, "\"%V\" of queue \"%V\"",
                          &args[1], &args[2]) != NGX_OK
        || ngx_queues_api_runner_timing(cf, qmcf, &schedule, &given) != NGX_OK
        || ngx_queues_api_runner_check_message(cf, &given) != NGX_OK
        || ngx_queues_api_runner_message(cf, runner, &given) != NGX_OK
        || ngx_queues_api_runner_add(cf, &qmcf->schedules, &schedule) != NGX_OK)
    {
        return NGX_CONF_ERROR;
    }

    qmcf->used = "queues_schedule";

    return NGX_CONF_OK;
}


/* returns the broken rule, or NULL */

static const char *
ngx_queues_api_runner_link(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_recurring_t *schedule)
{
    ngx_queues_api_runner_t *runner = schedule->runner;

    ngx_queues_api_declared_t  *declared;

    declared = ngx_queues_api_declared_find(qmcf, &schedule->root,
                                            &schedule->queue);
    if (declared == NULL) {
        return "declare the queue with \"queues_queue\"";
    }

    if (runner->call.group.len && !declared->fifo
        && declared->settings.fair_groups != 1)
    {
        return NGX_QUEUES_API_GROUP_RULE;
    }

    if (declared->settings.max_bytes >= 0
        && runner->call.length > (uint64_t) declared->settings.max_bytes)
    {
        return "\"body=\" exceeds the queue's \"max_message_size=\"";
    }

    if (declared->fifo && runner->call.group.len == 0) {
        runner->call.group = schedule->name;
    }

    runner->schedule = schedule;
    runner->declared = declared;

    return NULL;
}


ngx_int_t
ngx_queues_api_runners_check(ngx_conf_t *cf, ngx_queues_conf_main_t *qmcf)
{
    ngx_uint_t                   i;
    const char                  *rule;
    ngx_queues_api_runner_t     *runner;
    ngx_queues_api_recurring_t  *schedules;

    schedules = qmcf->schedules.elts;

    for (i = 0; i < qmcf->schedules.nelts; i++) {
        runner = schedules[i].runner;
        rule = ngx_queues_api_runner_link(qmcf, &schedules[i]);

        if (rule) {
            return ngx_queues_conf_error(cf,
                              "invalid \"queues_schedule %V %V\": %s",
                              &schedules[i].name, &runner->address.path, rule);
        }

        if (ngx_queues_api_runner_finish(cf, runner) != NGX_OK) {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}
