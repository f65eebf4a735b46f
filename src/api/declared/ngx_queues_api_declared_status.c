
/* The "declared" and "archive" of a queue in the Queues API. */

#include "ngx_queues_api_declared.h"


static void
ngx_queues_api_declared_name(ngx_queues_json_t *out, ngx_uint_t is_declared,
    const char *field)
{
    if (is_declared) {
        ngx_queues_json_cstring(out, NULL, field);
    }
}


/* includes implied settings, because a reload restores them as well */

static void
ngx_queues_api_declared_settings(ngx_queues_json_t *out,
    ngx_queues_store_settings_t *settings)
{
    ngx_uint_t   i;
    const char  *field;

    ngx_queues_json_array(out, "settings");

    for (i = 0; i < NGX_QUEUES_STORE_NSETTINGS; i++) {
        field = (const char *) ngx_queues_store_settings[i].json.data;

        if (*field) {
            ngx_queues_api_declared_name(out,
                          ngx_queues_setting_is(i, TEXT)
                          ? ngx_queues_setting_text(settings, i).data != NULL
                          : ngx_queues_setting_number(settings, i) >= 0, field);
        }
    }

    ngx_queues_api_declared_name(out, settings->max_receives > 0,
                                 "redrivePolicy");
    ngx_queues_api_declared_name(out, settings->on_expiry > 0,
                                 "redrivePolicy.onExpiry");

    ngx_queues_json_end_array(out);
}


static void
ngx_queues_api_declared_target(ngx_queues_json_t *out,
    ngx_queues_store_target_t *target)
{
    ngx_queues_json_array(out, "subscriptionSettings");

    ngx_queues_json_cstring(out, NULL, "target.name");
    ngx_queues_api_declared_name(out, target->timeout >= 0,
                                 "target.timeoutSeconds");
    ngx_queues_api_declared_name(out, target->batch >= 0, "batchSize");
    ngx_queues_api_declared_name(out, target->concurrency >= 0,
                                 "maxConcurrency");
    ngx_queues_api_declared_name(out, target->retry.data != NULL,
                                 "retryPolicy");
    ngx_queues_api_declared_name(out, target->rate.data != NULL, "rateLimit");

    ngx_queues_json_end_array(out);
}


/* copies that are pushed or can fail are work, and their backlog matters */

ngx_uint_t
ngx_queues_api_declared_is_archive(ngx_queues_conf_main_t *qmcf,
    ngx_str_t *root, ngx_str_t *name)
{
    ngx_queues_api_declared_t  *declared;

    declared = ngx_queues_api_declared_find(qmcf, root, name);

    return declared && declared->gets_copies && declared->push.len == 0
           && declared->dead_letter == NULL
           && declared->settings.retry.len == 0;
}


void
ngx_queues_api_declared_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_str_t *queue_name)
{
    ngx_queues_api_declared_t  *declared;

    declared = ngx_queues_api_declared_find(api->qmcf, &api->root, queue_name);
    if (declared == NULL) {
        return;
    }

    ngx_queues_json_object(out, "declared");
    ngx_queues_api_declared_settings(out, &declared->settings);
    ngx_queues_json_bool(out, "subscription", declared->push.len > 0);

    if (declared->push.len) {
        ngx_queues_api_declared_target(out, &declared->target);
    }

    ngx_queues_json_end_object(out);

    if (ngx_queues_api_declared_is_archive(api->qmcf, &api->root, queue_name)) {
        ngx_queues_json_bool(out, "archive", 1);
    }
}
