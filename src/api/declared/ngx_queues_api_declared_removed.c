
/*
 * Reports parameters that were removed from queues_queue but still apply.  They
 * are not reset, because that could delete messages.
 */

#include "ngx_queues_api_declared.h"
#include "../../conf/ngx_queues_conf_findings.h"
#include "../../stat/ngx_queues_stat_metrics.h"
#include "../../store/queue/ngx_queues_store_declared.h"


/* bytes that describe one parameter, with the longest names */
#define NGX_QUEUES_API_REMOVED_LEN  640

#define NGX_QUEUES_API_NTRACKED                                               \
    (sizeof(ngx_queues_api_tracked) / sizeof(ngx_queues_api_tracked_t))

#define ngx_queues_api_track(name, owner, field, member, type, ...)           \
    { name, ngx_string(owner), ngx_string(field),                             \
      offsetof(ngx_queues_api_declared_t, member), NGX_QUEUES_SETTING_##type, \
      __VA_ARGS__ }

#define ngx_queues_api_track_setting(id, column, field, type, json, sqs, conf,\
                                     unit, min, max, initial, ...)            \
    ngx_queues_api_track(conf, "q", field, settings.column, type, #unit,      \
                         initial, NULL),

#define ngx_queues_api_tracked_is(param, member)                              \
    ((param)->offset == offsetof(ngx_queues_api_declared_t, member))


typedef struct {
    const char                 *name;
    ngx_str_t                   owner;      /* these two are as in */
    ngx_str_t                   field;      /* ngx_queues_store_declared_t */
    size_t                      offset;     /* in the declaration */
    ngx_queues_setting_type_e   type;
    const char                 *unit;
    int64_t                     initial;
    const char                 *command;    /* of queuectl, if no value ends it */
} ngx_queues_api_tracked_t;


static const ngx_queues_api_tracked_t  ngx_queues_api_tracked[] = {
    ngx_queues_api_track("push", "s", "url", push, TEXT, "", 0,
                         "subscriptions delete"),
    ngx_queues_api_track("dead_letter", "q", "dlq", dead_letter_name, TEXT, "",
                         0, "queues update --no-dead-letter-queue"),
    NGX_QUEUES_SETTINGS(ngx_queues_api_track_setting)
    ngx_queues_api_track("push_timeout", "s", "to", target.timeout, INT,
                         "seconds", NGX_QUEUES_API_TIMEOUT, NULL),
    ngx_queues_api_track("batch_size", "s", "bs", target.batch, INT, "",
                         NGX_QUEUES_STORE_BATCH_MAX, NULL),
    ngx_queues_api_track("max_concurrency", "s", "mc", target.concurrency, INT,
                         "", NGX_QUEUES_API_CONCURRENCY, NULL),
    ngx_queues_api_track("retry", "s", "rp", target.retry, TEXT, "", 0, NULL),
    ngx_queues_api_track("push_rate", "s", "rl", target.rate, TEXT, "", 0, NULL)
};


static ngx_uint_t
ngx_queues_api_tracked_is_set(ngx_queues_api_declared_t *declared,
    const ngx_queues_api_tracked_t *param)
{
    void *value = (u_char *) declared + param->offset;

    return param->type == NGX_QUEUES_SETTING_TEXT
           ? ((ngx_str_t *) value)->data != NULL : *(int64_t *) value >= 0;
}


static int64_t
ngx_queues_api_tracked_default(ngx_queues_api_declared_t *declared,
    const ngx_queues_api_tracked_t *param)
{
    if (ngx_queues_api_tracked_is(param, settings.on_expiry)) {
        return NGX_QUEUES_ON_EXPIRY_DEAD_LETTER;
    }

    if (ngx_queues_api_tracked_is(param, settings.retention)) {
        return ngx_queues_api_declared_default_retention(declared);
    }

    return param->type == NGX_QUEUES_SETTING_TEXT ? -1 : param->initial;
}


/*
 * Whether the directive could have the parameter.  Otherwise the setting has no
 * effect, or it ends with "push=" or "dead_letter=", which is reported instead.
 */

static ngx_uint_t
ngx_queues_api_tracked_is_allowed(ngx_queues_api_declared_t *declared,
    const ngx_queues_api_tracked_t *param)
{
    if (ngx_queues_api_tracked_is(param, settings.on_expiry)) {
        return declared->dead_letter != NULL;
    }

    if (declared->push.len) {
        return !ngx_queues_api_tracked_is(param, settings.retry);
    }

    return *param->owner.data == 'q' || ngx_queues_api_tracked_is(param, push);
}


static ngx_str_t
ngx_queues_api_removed_describe(u_char *buf, ngx_queues_api_declared_t *declared,
    const ngx_queues_api_tracked_t *param)
{
    u_char      *p, *last, number[NGX_QUEUES_PARAM_AMOUNT_LEN];
    int64_t      initial;
    ngx_str_t   *names;
    const char  *name, *value;

    name = param->name;
    value = (char *) number;
    initial = ngx_queues_api_tracked_default(declared, param);

    if (ngx_queues_api_tracked_is(param, settings.on_expiry)) {
        name = "on_expiry";
        value = "dead_letter";

    } else if (param->type != NGX_QUEUES_SETTING_INT) {
        value = initial > 0 ? "on" : "off";

    } else if (initial && ngx_strcmp(param->unit, "seconds") == 0) {
        (void) ngx_queues_param_print_time(number, initial);

    } else {
        ngx_sprintf(number, "%L%Z", initial);
    }

    last = buf + NGX_QUEUES_API_REMOVED_LEN;
    names = declared->address.names;

    p = ngx_slprintf(buf, last,
                     "\"queues_queue %V\" no longer sets \"%s=\", which still "
                     "applies (to end it, ", &declared->address.path, name);

    if (param->command) {
        p = ngx_slprintf(p, last, "run \"queuectl %s -p %V/%V %s%V\")",
                         param->command, &names[0], &names[1],
                         *names[2].data == '-' ? "-- " : "", &names[2]);

    } else {
        p = ngx_slprintf(p, last, "write \"%s=%s\" and reload%s)", name, value,
                         ngx_strcmp(name, "retention") == 0
                         && initial < NGX_QUEUES_STORE_RETENTION_MAX
                         ? ", which deletes messages older than that"
                         : ngx_strcmp(name, "finished_retention") == 0
                         ? ", which deletes the finished jobs" : "");
    }

    return (ngx_str_t) { p - buf, buf };
}


/* Any worker can get a diagnostics request, so the text is in shared memory. */

static void
ngx_queues_api_removed_publish(ngx_queues_conf_main_t *qmcf)
{
    u_char                     *p, *start, *last;
    u_char                      buf[NGX_QUEUES_API_REMOVED_LEN];
    ngx_str_t                   text;
    ngx_uint_t                  i, omitted;
    ngx_queues_api_declared_t  *declared;

    static const char  more[] = "; the error log has %ui more";

    start = ngx_queues_stat_node->removed_parameters;
    last = start + sizeof(ngx_queues_stat_node->removed_parameters)
           - sizeof(more) - NGX_INT_T_LEN;

    p = start;
    omitted = 0;

    for (declared = qmcf->declared; declared; declared = declared->next) {
        for (i = 0; declared->removed >> i; i++) {
            if (!(declared->removed >> i & 1)) {
                continue;
            }

            if (omitted == 0) {
                text = ngx_queues_api_removed_describe(buf, declared,
                                                   &ngx_queues_api_tracked[i]);

                if (text.len + 2 <= (size_t) (last - p)) {
                    p = ngx_sprintf(p, "%s%V", p == start ? "" : "; ", &text);
                    continue;
                }
            }

            omitted++;
        }
    }

    *(omitted ? ngx_sprintf(p, more, omitted) : p) = '\0';

    ngx_queues_stat_node->removed_generation = qmcf->generation;
}


static void
ngx_queues_api_removed_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_declared_t *declared = data;
    ngx_queues_store_removed_t *reply = result->reply;

    u_char      buf[NGX_QUEUES_API_REMOVED_LEN];
    uint64_t    index, removed;
    ngx_str_t   text;
    ngx_uint_t  i;

    if (ngx_queues_stat_superseded(declared->qmcf)) {
        return;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {
        declared->is_recorded = 0;

        if (result->code != NGX_QUEUES_STORE_NO_QUEUE) {
            ngx_queues_store_background_done("record a queue's declaration",
                                             result);
        }

        return;
    }

    for (removed = 0, i = 0; i < reply->indexes.nelts; i++) {
        index = ((uint64_t *) reply->indexes.elts)[i];

        if (index >= NGX_QUEUES_API_NTRACKED
            || !ngx_queues_api_tracked_is_allowed(declared,
                                               &ngx_queues_api_tracked[index]))
        {
            continue;
        }

        removed |= (uint64_t) 1 << index;

        if (!(declared->removed >> index & 1)
            && !ngx_queues_check_accepted(&declared->qmcf->redis,
                                          NGX_QUEUES_CHECK_REMOVED_PARAMETER))
        {
            text = ngx_queues_api_removed_describe(buf, declared,
                                               &ngx_queues_api_tracked[index]);

            ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                          "%V; to keep it, restore the parameter", &text);
        }
    }

    if (declared->removed != removed) {
        declared->removed = removed;
        ngx_queues_api_removed_publish(declared->qmcf);
    }
}


void
ngx_queues_api_declared_check_removed(ngx_queues_api_declared_t *declared)
{
    ngx_uint_t                       i, is_set;
    ngx_queues_store_declared_t      settings[NGX_QUEUES_API_NTRACKED];
    const ngx_queues_api_tracked_t  *param;
    ngx_queues_store_declaration_t   args = {
        declared->address.ref, { settings, 0 }
    };

    if (ngx_worker != 0 || declared->is_implied
        || (declared->is_recorded && !declared->removed))
    {
        return;
    }

    for (i = 0; i < NGX_QUEUES_API_NTRACKED; i++) {
        param = &ngx_queues_api_tracked[i];
        is_set = ngx_queues_api_tracked_is_set(declared, param);

        /* by now, the stored value may be from an API */

        if (is_set && declared->is_recorded) {
            continue;
        }

        settings[args.settings.nelts++] = (ngx_queues_store_declared_t) {
            i, param->owner, param->field,
            ngx_queues_api_tracked_default(declared, param), is_set
        };
    }

    if (ngx_queues_store_queue_declared(&declared->address.root, &args,
                                        ngx_queues_api_removed_done, declared)
        == NGX_OK)
    {
        declared->is_recorded = 1;
    }
}
