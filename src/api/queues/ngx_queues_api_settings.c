
/* Reads the body of a queue's create or update request. */

#include "ngx_queues_api_queues.h"
#include "../../base/message/ngx_queues_base_queue_name.h"


#define NGX_QUEUES_API_LIMIT_NEEDS_FAIR                                       \
    "can be false only if maxInFlightPerGroup is 0"


typedef struct {
    ngx_queues_store_queue_t  *queue;        /* NULL in an update */
    ngx_uint_t                 fifo;
    ngx_uint_t                 fifo_suffix;
} ngx_queues_api_identity_t;


#define ngx_queues_api_setting_field(id, column, field, type, json, sqs,      \
                                     conf, unit, low, high, ...)              \
    { ngx_string(json), ngx_queues_api_##type##_reader(column),               \
      .offset = offsetof(ngx_queues_store_settings_t, column),                \
      .min = (low), .max = (high) },

#define ngx_queues_api_INT_reader(column)     ngx_queues_api_read_integer
#define ngx_queues_api_SWITCH_reader(column)  ngx_queues_api_read_switch

/* null removes a text */
#define ngx_queues_api_TEXT_reader(column)                                    \
    ngx_queues_api_read_queue_##column, .flags = NGX_QUEUES_API_ALWAYS


static ngx_int_t
ngx_queues_api_read_unchanged(ngx_queues_api_input_t *in)
{
    return ngx_queues_api_absent(in)
           ? NGX_OK : ngx_queues_api_reject(in, "cannot be changed");
}


static ngx_int_t
ngx_queues_api_read_queue_name(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_identity_t *identity = member;

    ngx_str_t  *name;

    static const char  rule[] =
        "must be 1 to 80 letters, digits, \"_\" or \"-\"";

    if (identity->queue == NULL) {
        return ngx_queues_api_read_unchanged(in);
    }

    name = &identity->queue->name;

    if (ngx_queues_api_read_text(in, "", rule, name) != NGX_OK) {
        return NGX_ERROR;
    }

    return ngx_queues_base_queue_name_check(name, &identity->fifo_suffix)
           == NGX_OK ? NGX_OK : ngx_queues_api_reject(in, rule);
}


static ngx_int_t
ngx_queues_api_read_queue_kind(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_api_identity_t *identity = member;

    ngx_uint_t  fifo;

    static ngx_str_t  kinds[] = { ngx_string("standard"), ngx_string("fifo") };

    if (identity->queue == NULL) {
        return ngx_queues_api_read_unchanged(in);
    }

    for (fifo = 0; fifo < 2; fifo++) {
        if (ngx_queues_api_absent(in)
            || (in->value.type == NGX_QUEUES_BASE_JSON_STRING
                && ngx_queues_base_json_equal(&in->value.raw, &kinds[fifo])))
        {
            identity->queue->kind = kinds[fifo];
            identity->fifo = fifo;
            return NGX_OK;
        }
    }

    return ngx_queues_api_reject(in, "must be \"standard\" or \"fifo\"");
}


static ngx_int_t
ngx_queues_api_read_switch(ngx_queues_api_input_t *in, void *member)
{
    *(int64_t *) member = (in->value.type == NGX_QUEUES_BASE_JSON_TRUE);

    return ngx_queues_api_read_bool(in, &(ngx_uint_t) { 0 });
}


static ngx_int_t
ngx_queues_api_read_on_expiry(ngx_queues_api_input_t *in, void *member)
{
    int64_t *on_expiry = member;

    ngx_uint_t  i;

    static ngx_str_t  names[] = {
        ngx_string("deadLetter"), ngx_string("delete")
    };

    if (ngx_queues_api_absent(in)) {
        *on_expiry = NGX_QUEUES_ON_EXPIRY_UNSET;
        return NGX_OK;
    }

    for (i = 0; i < 2; i++) {
        if (in->value.type == NGX_QUEUES_BASE_JSON_STRING
            && ngx_queues_base_json_equal(&in->value.raw, &names[i]))
        {
            *on_expiry = NGX_QUEUES_ON_EXPIRY_DEAD_LETTER + i;
            return NGX_OK;
        }
    }

    return ngx_queues_api_reject(in, "must be \"deadLetter\" or \"delete\"");
}


static ngx_int_t
ngx_queues_api_read_policy(ngx_queues_api_input_t *in, void *member)
{
    ngx_queues_store_settings_t *settings = member;

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("deadLetterQueueId", ngx_queues_api_read_ref,
                             ngx_queues_store_settings_t, dead_letter,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("maxReceiveCount", ngx_queues_api_read_required,
                             ngx_queues_store_settings_t, max_receives,
                             .min = 1, .max = NGX_QUEUES_STORE_RECEIVES_MAX,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_field("onExpiry", ngx_queues_api_read_on_expiry,
                             ngx_queues_store_settings_t, on_expiry,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_null_field
    };

    if (in->value.type == NGX_QUEUES_BASE_JSON_OBJECT) {
        settings->sqs_expiry = 0;

        return ngx_queues_api_read(in, fields, settings);
    }

    if (!ngx_queues_api_absent(in)) {
        return ngx_queues_api_reject(in, "must be an object or null");
    }

    /* null removes the policy; a missing field keeps it */

    if (in->value.raw.data) {
        settings->max_receives = 0;
        settings->on_expiry = NGX_QUEUES_ON_EXPIRY_UNSET;
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_api_read_queue_state(ngx_queues_api_input_t *in, void *member)
{
    return ngx_queues_api_reject(in, "cannot be set here; use POST "
                                     ".../queues/{queue}/pause or "
                                     ".../queues/{queue}/resume");
}


/*
 * An error lists the settings before the name and kind, but the fields with
 * data are checked first.  So the body is read in two passes.
 */

static const ngx_queues_api_field_t  ngx_queues_api_settings_fields[] = {
    NGX_QUEUES_PACKED_SETTINGS(ngx_queues_api_setting_field)
    NGX_QUEUES_EXTRA_SETTINGS(ngx_queues_api_setting_field)
    { ngx_string("name"), ngx_queues_api_read_queue_name,
      .flags = NGX_QUEUES_API_ALWAYS, .data = "first" },
    { ngx_string("kind"), ngx_queues_api_read_queue_kind,
      .flags = NGX_QUEUES_API_ALWAYS, .data = "first" },
    NGX_QUEUES_CONTENT_SETTINGS(ngx_queues_api_setting_field)
    { ngx_string("redrivePolicy"), ngx_queues_api_read_policy,
      .flags = NGX_QUEUES_API_ALWAYS },
    NGX_QUEUES_OPTION_SETTINGS(ngx_queues_api_setting_field)
    { ngx_string("schedules"), ngx_queues_api_read_schedules,
      .flags = NGX_QUEUES_API_ALWAYS },
    { ngx_string("state"), ngx_queues_api_read_queue_state, .data = "first" },
    ngx_queues_api_null_field
};


static ngx_int_t
ngx_queues_api_settings_pass(ngx_queues_api_input_t *body, ngx_uint_t first,
    void *target)
{
    ngx_uint_t                     n;
    ngx_queues_api_field_t         fields[NGX_QUEUES_API_FIELDS_MAX];
    const ngx_queues_api_field_t  *field;

    for (n = 0, field = ngx_queues_api_settings_fields; field->read; field++) {
        if (field->name.len) {
            fields[n] = *field;
            fields[n++].read = (field->data != NULL) == first ? field->read
                                                              : NULL;
        }
    }

    fields[n] = *field;

    return ngx_queues_api_read(body, fields, target);
}


ngx_int_t
ngx_queues_api_settings_read(ngx_queues_api_t *api,
    ngx_queues_store_queue_t *queue, ngx_queues_store_settings_t *settings)
{
    ngx_queues_api_input_t     body;
    ngx_queues_api_identity_t  identity = { .queue = queue };

    if (ngx_queues_api_parse_body(api, &ngx_queues_api_strict, queue == NULL,
                                  &body)
        != NGX_OK
        || ngx_queues_api_settings_pass(&body, 1, &identity) != NGX_OK)
    {
        return NGX_ERROR;
    }

    if (identity.fifo_suffix && !identity.fifo) {
        return ngx_queues_api_invalid_field(api, "name",
                        "may end in \".fifo\" only if the kind is \"fifo\"");
    }

    ngx_queues_store_settings_init(settings);

    if (ngx_queues_api_settings_pass(&body, 0, settings) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_store_settings_imply_fair(settings) != NGX_OK) {
        return ngx_queues_api_invalid_field(api, "fairGroups",
                                            NGX_QUEUES_API_LIMIT_NEEDS_FAIR);
    }

    if (queue == NULL) {
        return ngx_queues_api_list_nulls(&body, ngx_queues_api_settings_fields,
                                         &settings->nulls);
    }

    ngx_queues_store_settings_complete(settings, 0);

    return ngx_queues_api_settings_delay(api, settings, NULL);
}


ngx_int_t
ngx_queues_api_settings_delay(ngx_queues_api_t *api,
    ngx_queues_store_settings_t *wanted, ngx_queues_store_settings_t *stored)
{
    int64_t     delay, retention;
    ngx_uint_t  changed;

    delay = wanted->delay;
    retention = wanted->retention;
    changed = NGX_QUEUES_STORE_DELAY;

    if (stored && (delay < 0 || delay == stored->delay)) {
        delay = stored->delay;
        changed = NGX_QUEUES_STORE_RETENTION;

        /* a queue that already breaks the rule can still be updated */

        if (retention < 0 || retention == stored->retention) {
            return NGX_OK;
        }

    } else if (stored && retention < 0) {
        retention = stored->retention;
    }

    if (delay < retention) {
        return NGX_OK;
    }

    return ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT,
                         &ngx_queues_store_settings[changed].json,
                         "The delaySeconds of %L must be less than the "
                         "retentionSeconds of %L, or messages would expire "
                         "before they are delivered.", delay, retention);
}


void
ngx_queues_api_settings_error(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    static const ngx_str_t  retention = ngx_string("retentionSeconds");

    static const ngx_queues_api_cause_t  causes[] = {
        { NGX_QUEUES_STORE_NOT_FIFO, "contentBasedDeduplication",
          "is allowed only for FIFO queues and queues with "
          "deduplicationWindowSeconds" },
        { NGX_QUEUES_STORE_IS_FIFO, "deduplicationWindowSeconds",
          "must be 0 for a FIFO queue, whose window is always 5 minutes" },
        { NGX_QUEUES_STORE_FIFO_FAIR, "fairGroups",
          "is allowed only for standard queues" },
        { NGX_QUEUES_STORE_FIFO_GROUP_LIMIT, "maxInFlightPerGroup",
          "is allowed only for standard queues" },
        { NGX_QUEUES_STORE_NO_PRIORITIES, "priorities",
          "is allowed only for standard queues" },
        { NGX_QUEUES_STORE_NO_RECORDS, "finishedRetentionSeconds",
          "is allowed only for standard queues" },
        { NGX_QUEUES_STORE_NO_BODIES, "finishedBodies",
          "needs a standard queue with finishedRetentionSeconds" },
        { NGX_QUEUES_STORE_NOT_FAIR, "fairGroups",
          NGX_QUEUES_API_LIMIT_NEEDS_FAIR },
        { NGX_QUEUES_STORE_NO_DEAD_LETTER, "redrivePolicy.deadLetterQueueId",
          "must name an existing queue in this project" },
        { NGX_QUEUES_STORE_DEAD_LETTER_KIND, "redrivePolicy.deadLetterQueueId",
          "must name a queue of the same kind (standard or fifo)" },
        { NGX_QUEUES_STORE_DEAD_LETTER_SELF, "redrivePolicy.deadLetterQueueId",
          "must name a different queue" },
        { .field = NULL }
    };

    if (result->code == NGX_QUEUES_STORE_LIMIT) {
        ngx_queues_api_error(api, NGX_QUEUES_API_INVALID_ARGUMENT, &retention,
                             "%V", &result->detail);

    } else {
        ngx_queues_api_blame(api, result, causes);
    }
}
