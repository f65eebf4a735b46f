
#include "ngx_queues_api_subscriptions.h"
#include "../core/ngx_queues_api_problems.h"
#include "../../store/queue/ngx_queues_store_status.h"


#define NGX_QUEUES_API_SUBSCRIPTION  "/v1/organizations/{org}/projects"       \
                                     "/{project}/subscriptions"

#define NGX_QUEUES_API_SUBSCRIBE_TRIES  4


typedef struct {
    ngx_queues_api_target_t           target;    /* must be first */
    ngx_queues_store_subscribe_t      args;
    ngx_queues_api_secret_t           secret;
    u_char                            id[NGX_QUEUES_BASE_SHORT_LEN];
    u_char                            uuid[NGX_QUEUES_BASE_UUID_LEN];
} ngx_queues_api_subscribe_t;


typedef struct {
    ngx_str_t                         key;       /* empty: generate one */
    ngx_queues_api_secret_t           secret;
} ngx_queues_api_rotation_t;


static void ngx_queues_api_subscribe_try(ngx_queues_api_t *api);


static void
ngx_queues_api_subscribe_failed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    static ngx_str_t  field = ngx_string("queueId");

    if (result->code == NGX_QUEUES_STORE_NO_QUEUE) {
        ngx_queues_api_no_queue(api, &field);

    } else if (result->code == NGX_QUEUES_STORE_ID_TAKEN
               && ++api->repeats < NGX_QUEUES_API_SUBSCRIBE_TRIES)
    {
        ngx_queues_api_subscribe_try(api);

    } else {
        ngx_queues_api_store_error(api, result);
    }
}


static void
ngx_queues_api_subscribe_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;
    ngx_queues_api_subscribe_t *subscribe = api->data;
    ngx_queues_store_subscription_changed_t *reply = result->reply;

    if (api->op->request && result->code == NGX_QUEUES_STORE_OK) {

        /* a replayed result lacks the optional settings */

        reply->subscription.target = subscribe->args.target;

        ngx_queues_api_secret_answer(api, NGX_HTTP_CREATED,
                                   &reply->subscription,
                                   reply->replayed ? NULL : &subscribe->secret);
    }

    ngx_queues_api_secret_wipe(&subscribe->secret);

    if (api->op->request && result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_subscribe_failed(api, result);
    }

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_subscribe_try(ngx_queues_api_t *api)
{
    ngx_queues_api_subscribe_t *subscribe = api->data;
    ngx_queues_store_subscribe_t *args = &subscribe->args;

    ngx_int_t  rc;

    if (ngx_queues_store_new_id(subscribe->id, subscribe->uuid) != NGX_OK
        || ngx_queues_api_secret_generate(&api->qmcf->push, &api->root,
                                          subscribe->id, &subscribe->target.key,
                                          &subscribe->secret)
           != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    args->secret = subscribe->secret.sealed;
    args->target = subscribe->target.stored;

    rc = ngx_queues_store_headers_encrypt(&api->qmcf->push, &api->root,
                                      &args->id, &args->target,
                                      &subscribe->target.lines, api->op->pool);
    if (rc == NGX_OK) {
        rc = ngx_queues_store_signature_encrypt(&api->qmcf->push, &api->root,
                                     &args->id, &args->target,
                                     &subscribe->target.secret, api->op->pool);
    }

    if (rc == NGX_OK) {
        rc = ngx_queues_store_subscription_create(&api->root, args,
                                            ngx_queues_api_subscribe_done, api);
    }

    if (rc != NGX_OK) {
        ngx_queues_api_secret_wipe(&subscribe->secret);
    }

    ngx_queues_api_started(api, rc);
}


static void
ngx_queues_api_subscribe_check(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_subscribe_t *subscribe = api->data;
    ngx_queues_store_queue_t *queue = result->reply;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_subscribe_failed(api, result);
        return;
    }

    if (ngx_queues_api_target_allowed(api, &subscribe->target, &queue->name)
        == NGX_OK
        && ngx_queues_api_report_queue_check(api, &subscribe->target.stored,
                                             &queue->uuid)
           == NGX_OK)
    {
        ngx_queues_api_subscribe_try(api);
    }
}


/* the check of a location needs the queue's name, and that of reports its id */

static void
ngx_queues_api_subscribe_lookup(ngx_queues_api_t *api)
{
    ngx_queues_api_target_t *target = api->data;

    if (target->kind != NGX_QUEUES_API_KIND_LOCATION
        && target->report_queue.len == 0)
    {
        ngx_queues_api_subscribe_try(api);
        return;
    }

    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_get, &api->ref,
                              ngx_queues_api_subscribe_check);
}


static void
ngx_queues_api_subscribe_permitted(ngx_queues_api_t *api)
{
    ngx_queues_api_with_report_queue(api, ngx_queues_api_subscribe_lookup);
}


static void
ngx_queues_api_subscribe(ngx_queues_api_t *api)
{
    ngx_queues_api_subscribe_t  *subscribe;

    subscribe = ngx_queues_api_context(api, sizeof(ngx_queues_api_subscribe_t));

    if (subscribe == NULL
        || ngx_queues_api_idempotency(api, "CreateSubscription",
                                      &subscribe->args.idempotency)
           != NGX_OK
        || ngx_queues_api_subscription_new(api, &subscribe->target) != NGX_OK
        || (subscribe->args.idempotency
            && (subscribe->target.lines.len || subscribe->target.key.len
                || subscribe->target.secret.len)
            && ngx_queues_api_headers_conceal(api, subscribe->args.idempotency)
               != NGX_OK))
    {
        return;
    }

    subscribe->args.queue_ref = api->ref;
    subscribe->args.id = (ngx_str_t) { sizeof(subscribe->id), subscribe->id };
    subscribe->args.uuid.len = sizeof(subscribe->uuid);
    subscribe->args.uuid.data = subscribe->uuid;
    subscribe->args.paused = subscribe->target.paused;

    ngx_queues_api_with_other(api, &api->ref,
                              ngx_queues_api_subscribe_permitted);
}


/* adds the queue, which the path lacks, to the access log, memory permitting */

static void
ngx_queues_api_subscription_note(ngx_queues_api_t *api,
    ngx_queues_store_subscription_t *subscription)
{
    ngx_str_t  *name, *note;

    name = &subscription->queue_name;
    note = &api->op->note->names[NGX_QUEUES_HTTP_NAMES - 1];

    note->data = ngx_pstrdup(api->op->request->pool, name);
    note->len = note->data ? name->len : 0;
}


static void
ngx_queues_api_subscription_begin(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_queues_store_subscription_t *subscription)
{
    ngx_queues_api_subscription_note(api, subscription);
    ngx_queues_api_subscription_diagnose(api, subscription);

    ngx_queues_api_begin(api, out, 512);
    ngx_queues_api_subscription_write(api, out, subscription);
}


/* of all calls that answer with the subscription as it is now */

static void
ngx_queues_api_subscription_done(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_json_t  out;

    ngx_queues_api_subscription_begin(api, &out, result->reply);

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, &out);
}


/* A damaged queue must not hide its subscription. */

static void
ngx_queues_api_subscription_checked(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_statuses_t *reply = result->reply;

    ngx_queues_store_status_t  *status;

    if (result->code == NGX_QUEUES_STORE_OK && reply->queues.nelts) {
        status = reply->queues.elts;
        ngx_queues_api_push_problems_write(api->data, &status->verdict);
    }

    (void) ngx_queues_api_end(api, NGX_HTTP_OK, api->data);
}


static void
ngx_queues_api_subscription_found(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_store_subscription_t *found = result->reply;

    ngx_queues_json_t            *out;
    ngx_queues_store_statuses_t   args = { .queues = { &found->queue, 1 } };

    /* without reports, "state" and "status" show all that can be wrong */

    if (found->target.report_queue.len == 0) {
        ngx_queues_api_subscription_done(api, result);
        return;
    }

    out = ngx_queues_api_context(api, sizeof(ngx_queues_json_t));
    if (out == NULL) {
        return;
    }

    ngx_queues_api_subscription_begin(api, out, found);
    ngx_queues_api_invoke_any(api, ngx_queues_store_queue_status, &args,
                              ngx_queues_api_subscription_checked);
}


static void
ngx_queues_api_subscription_get(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_subscription_get, &api->sub,
                          ngx_queues_api_subscription_found);
}


static void
ngx_queues_api_subscription_save(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_target_t *target = api->data;

    ngx_queues_store_subscription_edit_t  edit = { .ref = api->sub };

    if (ngx_queues_api_target_update(api, target, result->reply) != NGX_OK) {
        return;
    }

    edit.target = target->stored;
    ngx_queues_api_invoke(api, ngx_queues_store_subscription_update, &edit,
                          ngx_queues_api_subscription_done);
}


static void
ngx_queues_api_subscription_load(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_subscription_get, &api->sub,
                          ngx_queues_api_subscription_save);
}


static void
ngx_queues_api_subscription_update(ngx_queues_api_t *api)
{
    ngx_queues_api_target_t  *target;

    target = ngx_queues_api_context(api, sizeof(ngx_queues_api_target_t));

    if (target == NULL
        || ngx_queues_api_subscription_change(api, target) != NGX_OK)
    {
        return;
    }

    ngx_queues_api_with_report_queue(api, ngx_queues_api_subscription_load);
}


/* the route that pauses has data */

static void
ngx_queues_api_subscription_set_paused(ngx_queues_api_t *api)
{
    ngx_queues_store_subscription_edit_t  edit = {
        .ref = api->sub, .paused = (api->route->data != NULL)
    };

    if (ngx_queues_api_no_fields(api) != NGX_OK) {
        return;
    }

    ngx_queues_api_invoke(api, ngx_queues_store_subscription_state, &edit,
                          ngx_queues_api_subscription_done);
}


static void
ngx_queues_api_subscription_delete(ngx_queues_api_t *api)
{
    ngx_queues_api_invoke(api, ngx_queues_store_subscription_delete, &api->sub,
                          ngx_queues_api_no_content);
}


static void
ngx_queues_api_rotate_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_api_t *api = data;
    ngx_queues_api_rotation_t *rotation = api->data;

    if (api->op->request) {

        if (result->code == NGX_QUEUES_STORE_OK) {
            ngx_queues_api_subscription_note(api, result->reply);
            ngx_queues_api_secret_answer(api, NGX_HTTP_OK, result->reply,
                                         &rotation->secret);

        } else {
            ngx_queues_api_store_error(api, result);
        }
    }

    ngx_queues_api_secret_wipe(&rotation->secret);

    ngx_queues_http_op_release(api->op);
}


static void
ngx_queues_api_rotate_write(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_rotation_t *rotation = api->data;
    ngx_queues_api_secret_t *secret = &rotation->secret;
    ngx_queues_store_subscription_t *current = result->reply;

    ngx_int_t                              rc;
    ngx_queues_store_subscription_edit_t   edit = { .ref = api->sub };

    edit.old_headers = current->target.headers;
    edit.old_signature = current->target.signature;

    if (ngx_queues_store_target_reencrypt(&api->qmcf->push, &api->root,
                                          &current->id, &current->target,
                                          api->op->pool)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    edit.new_headers = current->target.headers;
    edit.new_signature = current->target.signature;

    /* the short id stands in both ways to write a subscription */

    if (ngx_queues_api_secret_generate(&api->qmcf->push, &api->root,
                                       api->sub.data + 1, &rotation->key,
                                       secret)
        != NGX_OK)
    {
        ngx_queues_api_no_memory(api);
        return;
    }

    edit.secret = secret->sealed;

    if (rotation->key.len
        && ngx_queues_api_secret_is_current(api, current, secret))
    {
        ngx_str_set(&edit.secret, "=");
    }

    rc = ngx_queues_store_subscription_rotate(&api->root, &edit,
                                              ngx_queues_api_rotate_done, api);
    if (rc != NGX_OK) {
        ngx_queues_api_secret_wipe(secret);
    }

    ngx_queues_api_started(api, rc);
}


static void
ngx_queues_api_rotate(ngx_queues_api_t *api)
{
    ngx_queues_api_rotation_t  *rotation;

    static const ngx_queues_api_field_t  fields[] = {
        ngx_queues_api_field("signingSecret",
                             ngx_queues_api_read_signing_secret,
                             ngx_queues_api_rotation_t, key),
        ngx_queues_api_null_field
    };

    rotation = ngx_queues_api_context(api, sizeof(ngx_queues_api_rotation_t));

    if (rotation
        && ngx_queues_api_read_body(api, &ngx_queues_api_strict,
                                    NGX_QUEUES_API_OR_NULL, fields, rotation)
           == NGX_OK)
    {
        ngx_queues_api_invoke(api, ngx_queues_store_subscription_get, &api->sub,
                              ngx_queues_api_rotate_write);
    }
}


const ngx_queues_api_route_t  ngx_queues_api_subscriptions_routes[] = {

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION),
      ngx_string("CreateSubscription"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.create"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_subscribe },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION),
      ngx_string("ListSubscriptions"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.list"),
      .start = ngx_queues_api_subscriptions_list },

    { NGX_HTTP_GET,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION "/{subscription}"),
      ngx_string("GetSubscription"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.get"),
      .start = ngx_queues_api_subscription_get },

    { NGX_HTTP_PATCH,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION "/{subscription}"),
      ngx_string("UpdateSubscription"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.update"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_subscription_update },

    { NGX_HTTP_DELETE,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION "/{subscription}"),
      ngx_string("DeleteSubscription"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.delete"),
      .start = ngx_queues_api_subscription_delete },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION "/{subscription}/pause"),
      ngx_string("PauseSubscription"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.pause"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_subscription_set_paused, .data = "paused" },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION "/{subscription}/resume"),
      ngx_string("ResumeSubscription"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.pause"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_subscription_set_paused },

    { NGX_HTTP_POST,
      ngx_string(NGX_QUEUES_API_SUBSCRIPTION "/{subscription}/rotate-secret"),
      ngx_string("RotateSubscriptionSecret"),
      NGX_QUEUES_CONF_CONTROL,
      ngx_string("queues.subscriptions.update"),
      NGX_QUEUES_API_BODY,
      NGX_QUEUES_API_SMALL_BODY,
      .start = ngx_queues_api_rotate },

    ngx_queues_api_null_route
};
