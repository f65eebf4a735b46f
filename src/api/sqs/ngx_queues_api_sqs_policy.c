
/*
 * AddPermission and RemovePermission, which edit the unenforced Policy, and
 * reading a member of any JSON policy.
 */

#include "ngx_queues_api_sqs_settings.h"
#include "ngx_queues_api_sqs_message.h"


#define NGX_QUEUES_SQS_LABEL_MAX  80
#define NGX_QUEUES_SQS_POLICY_ID  "/SQSDefaultPolicy"


static ngx_str_t *
ngx_queues_sqs_read_label(ngx_queues_sqs_t *sqs)
{
    ngx_queues_sqs_param_t  *label;

    label = ngx_queues_sqs_required(sqs, NGX_QUEUES_SQS_LABEL);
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
ngx_queues_sqs_put_policy_list(ngx_queues_sqs_t *sqs, ngx_queues_json_t *json,
    const char *name, ngx_queues_sqs_member_e member, const char *format)
{
    ngx_queues_sqs_param_t  *items, *item;

    items = ngx_queues_sqs_required(sqs, member);
    if (items == NULL) {
        return NGX_ERROR;
    }

    if (items->count > 1) {
        ngx_queues_json_array(json, name);
        name = NULL;
    }

    for (item = items->children; item; item = item->next) {

        if (!ngx_queues_text_is(&item->value, "*")
            && ngx_queues_base_name_check(&item->value,
                                          NGX_QUEUES_SQS_LABEL_MAX)
               != NGX_OK)
        {
            return ngx_queues_sqs_invalid(sqs, "\"%*s\" in %V must be \"*\" or "
                                          "1 to 80 letters and digits.",
                                          ngx_queues_sqs_excerpt(&item->value),
                                          ngx_queues_sqs_member_name(member));
        }

        ngx_queues_json_format(json, name, format, &item->value);
    }

    if (items->count > 1) {
        ngx_queues_json_end_array(json);
    }

    return NGX_OK;
}


void
ngx_queues_sqs_add_permission(ngx_queues_api_t *api)
{
    ngx_queues_sqs_t *sqs = api->data;

    u_char                              buf[NGX_QUEUES_SQS_ARN_MAX];
    u_char                              id[sizeof(buf)
                                           + sizeof(NGX_QUEUES_SQS_POLICY_ID)];
    ngx_str_t                          *label, arn;
    ngx_queues_json_t                   json;
    ngx_queues_store_sqs_permission_t   args = { .ref = api->ref };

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

    ngx_queues_json_init(&json, sqs->pool, 0);
    ngx_queues_json_object(&json, NULL);
    ngx_queues_json_string(&json, "Sid", label);
    ngx_queues_json_cstring(&json, "Effect", "Allow");
    ngx_queues_json_object(&json, "Principal");

    if (ngx_queues_sqs_put_policy_list(sqs, &json, "AWS",
                                       NGX_QUEUES_SQS_ACCOUNT_IDS,
                                       "arn:aws:iam::%V:root")
        != NGX_OK)
    {
        return;
    }

    ngx_queues_json_end_object(&json);

    if (ngx_queues_sqs_put_policy_list(sqs, &json, "Action",
                                       NGX_QUEUES_SQS_ACTIONS, "SQS:%V")
        != NGX_OK)
    {
        return;
    }

    arn = ngx_queues_sqs_arn(sqs, &api->queue, buf);

    ngx_queues_json_string(&json, "Resource", &arn);
    ngx_queues_json_end_object(&json);

    if (ngx_queues_api_finish(api, &json, &args.statement) != NGX_OK) {
        return;
    }

    args.label = *label;
    args.policy_id.data = id;
    args.policy_id.len = ngx_sprintf(id, "%V" NGX_QUEUES_SQS_POLICY_ID, &arn)
                         - id;

    ngx_queues_api_invoke(api, ngx_queues_store_sqs_permission, &args,
                          ngx_queues_sqs_respond_empty);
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

    ngx_queues_api_invoke(api, ngx_queues_store_sqs_permission, &args,
                          ngx_queues_sqs_respond_empty);
}


ngx_str_t
ngx_queues_sqs_policy_member(ngx_queues_sqs_t *sqs, ngx_str_t *policy,
    char *member)
{
    ngx_str_t                      key, name;
    const char                    *error;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    if (policy->len > NGX_QUEUES_SQS_POLICY_MAX
        || ngx_queues_base_json_parse(policy, &value, &error) != NGX_OK
        || value.type != NGX_QUEUES_BASE_JSON_OBJECT)
    {
        return (ngx_str_t) ngx_null_string;
    }

    name = (ngx_str_t) { ngx_strlen(member), (u_char *) member };

    ngx_queues_base_json_open(&it, &value);

    while (ngx_queues_base_json_next(&it, &key, &value) == NGX_OK) {
        if (ngx_queues_base_json_equal(&key, &name)) {
            return ngx_queues_sqs_unescape(sqs, &value.raw);
        }
    }

    return (ngx_str_t) ngx_string("");
}
