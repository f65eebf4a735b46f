
/*
 * AddPermission and RemovePermission, which edit the unenforced Policy.
 */

#include "ngx_queues_api_sqs_settings.h"


#define NGX_QUEUES_SQS_LABEL_MAX  80
#define NGX_QUEUES_SQS_POLICY_ID  "/SQSDefaultPolicy"


static ngx_str_t *
ngx_queues_sqs_read_label(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_param_t  *label;

    label = ngx_queues_sqs_required(sqs, &sqs->params, NGX_QUEUES_SQS_LABEL);
    if (label == NULL) {
        return NULL;
    }

    if (ngx_queues_base_name_check(&label->value, NGX_QUEUES_SQS_LABEL_MAX)
        != NGX_OK)
    {
        ngx_queues_sqs_invalid(sqs, "Label must be 1 to 80 letters, digits, "
                               "\"_\" or \"-\".");
        return NULL;
    }

    return &label->value;
}


/* a list of one is written as a string */

static ngx_int_t
ngx_queues_sqs_put_policy_list(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_out_t *json, const char *name,
    ngx_queues_sqs_member_e member, const char *format)
{
    u_char                        buf[NGX_QUEUES_SQS_ARN_MAX];
    ngx_str_t                     text;
    ngx_queues_sqs_param_t       *items, *item;
    ngx_queues_sqs_collection_t   list = { name, NULL, NULL, 0 };

    items = ngx_queues_sqs_required(sqs, &sqs->params, member);
    if (items == NULL) {
        return NGX_ERROR;
    }

    for (item = items->children; item; item = item->next) {

        if (!ngx_queues_sqs_is(&item->value, "*")
            && ngx_queues_base_name_check(&item->value,
                                          NGX_QUEUES_SQS_LABEL_MAX)
               != NGX_OK)
        {
            return ngx_queues_sqs_invalid(sqs, "\"%*s\" in %V must be \"*\" or "
                                          "1 to 80 letters and digits.",
                                          ngx_queues_sqs_excerpt(&item->value),
                                          ngx_queues_sqs_member_name(member));
        }

        text.data = buf;
        text.len = ngx_sprintf(buf, format, &item->value) - buf;

        if (items->count == 1) {
            ngx_queues_sqs_put_string(json, name, &text);

        } else {
            ngx_queues_sqs_put_item(json, &list, NULL, &text);
        }
    }

    ngx_queues_sqs_close_collection(json, &list);

    return NGX_OK;
}


void
ngx_queues_sqs_add_permission(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    u_char                buf[NGX_QUEUES_SQS_ARN_MAX
                              + sizeof(NGX_QUEUES_SQS_POLICY_ID)];
    ngx_str_t            *label, arn, id;
    ngx_queues_sqs_out_t  json = { .pool = sqs->pool };

    if (!sqs->store_unenforced) {
        ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_UNSUPPORTED,
                            "Policy is not enforced by this server; grant "
                            "access in queues_sqs_credentials. "
                            NGX_QUEUES_SQS_UNENFORCED_HINT);
        return;
    }

    label = ngx_queues_sqs_read_label(sqs);
    if (label == NULL) {
        return;
    }

    ngx_queues_sqs_put_literal(&json, "{");
    ngx_queues_sqs_put_string(&json, "Sid", label);
    ngx_queues_sqs_put_literal(&json, ",\"Effect\":\"Allow\",\"Principal\":{");

    if (ngx_queues_sqs_put_policy_list(sqs, &json, "AWS",
                                       NGX_QUEUES_SQS_ACCOUNT_IDS,
                                       "arn:aws:iam::%V:root")
        != NGX_OK)
    {
        return;
    }

    ngx_queues_sqs_put_literal(&json, "}");

    if (ngx_queues_sqs_put_policy_list(sqs, &json, "Action",
                                       NGX_QUEUES_SQS_ACTIONS, "SQS:%V")
        != NGX_OK)
    {
        return;
    }

    arn = ngx_queues_sqs_arn(sqs, &api->queue, buf);

    ngx_queues_sqs_put_string(&json, "Resource", &arn);
    ngx_queues_sqs_put_literal(&json, "}");

    id.data = buf;
    id.len = ngx_sprintf(buf + arn.len, NGX_QUEUES_SQS_POLICY_ID) - buf;

    ngx_queues_api_started(api, json.failed ? NGX_ERROR :
        ngx_queues_store_sqs_permission(&api->root,
                                        &(ngx_queues_store_sqs_permission_t) {
                                            api->ref, *label, json.text, id },
                                        ngx_queues_api_done,
                                        api));
}


void
ngx_queues_sqs_remove_permission(ngx_queues_api_t *api)
{
    ngx_str_t                          *label;
    ngx_queues_store_sqs_permission_t   args = { .ref = api->ref };

    label = ngx_queues_sqs_read_label(api->data);
    if (label == NULL) {
        return;
    }

    args.label = *label;

    ngx_queues_api_started(api,
        ngx_queues_store_sqs_permission(&api->root, &args, ngx_queues_api_done,
                                        api));
}
