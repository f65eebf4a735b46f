
/* Gets and updates of resources, and references by name. */

#include "ngx_queues_api_pubsub_resource.h"


/* attempts of an update that conflicts with others */
#define NGX_QUEUES_API_PUBSUB_TRIES  10


typedef struct {
    ngx_queues_api_input_t  resource;
    ngx_queues_api_input_t  mask;
} ngx_queues_api_pubsub_patch_t;


void
ngx_queues_api_pubsub_resource(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_json_t  out;

    if (result->code != NGX_QUEUES_STORE_OK) {
        ngx_queues_api_pubsub_store_error(api, result);
        return;
    }

    ngx_queues_api_json(api, &out, 0);
    ngx_queues_api_pubsub_kind(api)->write(&out, api, result->reply);

    (void) ngx_queues_api_respond(api, NGX_HTTP_OK, &out);
}


/* calls a Redis function with the name in the path */

static void
ngx_queues_api_pubsub_call(ngx_queues_api_t *api,
    const ngx_queues_function_t *function, ngx_queues_api_reply_pt reply)
{
    ngx_queues_api_await(api, reply,
        ngx_queues_store_invoke(function, &api->root, &api->queue,
                                ngx_queues_api_done, api));
}


void
ngx_queues_api_pubsub_get(ngx_queues_api_t *api)
{
    ngx_queues_api_pubsub_call(api, ngx_queues_api_pubsub_kind(api)->get,
                               ngx_queues_api_pubsub_resource);
}


static void
ngx_queues_api_pubsub_removed(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    ngx_queues_api_pubsub_empty(api);
}


void
ngx_queues_api_pubsub_remove(ngx_queues_api_t *api)
{
    ngx_queues_api_pubsub_call(api, api->route->data,
                               ngx_queues_api_pubsub_removed);
}


void
ngx_queues_api_pubsub_update(ngx_queues_api_t *api)
{
    ngx_queues_api_pubsub_call(api, ngx_queues_api_pubsub_kind(api)->get,
                               ngx_queues_api_pubsub_kind(api)->apply);
}


void
ngx_queues_api_pubsub_updated(ngx_queues_api_t *api,
    ngx_queues_store_result_t *result)
{
    if (result->code != NGX_QUEUES_STORE_CHANGED) {
        ngx_queues_api_pubsub_resource(api, result);

    } else if (++api->repeats < NGX_QUEUES_API_PUBSUB_TRIES) {
        ngx_queues_api_pubsub_update(api);

    } else {
        ngx_queues_api_error(api, NGX_QUEUES_API_ABORTED, NULL,
                             "The update conflicted with concurrent changes. "
                             "Retry the request (resource=%V).", &api->queue);
    }
}


ngx_int_t
ngx_queues_api_pubsub_new_id(ngx_queues_api_t *api, ngx_str_t *id)
{
    u_char  uuid[NGX_QUEUES_BASE_UUID_LEN];

    id->len = NGX_QUEUES_BASE_SHORT_LEN;
    id->data = ngx_queues_api_pcalloc(api, id->len);

    return id->data ? ngx_queues_api_new_id(api, id->data, uuid) : NGX_ERROR;
}


ngx_int_t
ngx_queues_api_pubsub_read_patch(ngx_queues_api_t *api,
    const char *name, const ngx_queues_api_field_t *fields, void *resource,
    ngx_queues_base_field_t *paths, ngx_queues_base_mask_t *mask)
{
    ngx_queues_api_pubsub_patch_t  patch;

    const ngx_queues_api_field_t  members[] = {
        { { ngx_strlen(name), (u_char *) name }, ngx_queues_api_read_later,
          .flags = NGX_QUEUES_API_ALWAYS },
        ngx_queues_api_field("updateMask", ngx_queues_api_read_later,
                             ngx_queues_api_pubsub_patch_t, mask,
                             .flags = NGX_QUEUES_API_ALWAYS),
        ngx_queues_api_null_field
    };

    if (ngx_queues_api_pubsub_body(api, members, &patch) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_api_absent(&patch.resource)) {
        return ngx_queues_api_reject(&patch.resource, "is required");
    }

    /* unknown fields are reported before the mask, invalid values after it */

    if (ngx_queues_api_pubsub_check_names(&patch.resource, fields) != NGX_OK
        || ngx_queues_api_pubsub_read_mask(&patch.mask, paths, mask) != NGX_OK)
    {
        return NGX_ERROR;
    }

    return ngx_queues_api_read(&patch.resource, fields, resource);
}


ngx_int_t
ngx_queues_api_pubsub_read_config(ngx_queues_api_t *api, ngx_str_t *config,
    const ngx_queues_api_field_t *fields, void *resource)
{
    ngx_str_t                text;
    const char              *error;
    ngx_queues_json_t        out;
    ngx_queues_api_input_t   in = {
        .api = api, .policy = &ngx_queues_api_pubsub_policy
    };

    ngx_queues_api_begin(api, &out, config->len);
    ngx_queues_json_raw(&out, NULL, config);
    ngx_queues_json_end_object(&out);

    if (ngx_queues_api_finish(api, &out, &text) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_json_parse(&text, &in.value, &error) != NGX_OK) {
        ngx_log_error(NGX_LOG_ALERT, api->op->request->connection->log, 0,
                      "the Redis record of \"%V\" is not JSON: %s; unless "
                      "another program changed the ngxq:* keys, report this as "
                      "a bug",
                      &api->queue, error);

        ngx_queues_api_error(api, NGX_QUEUES_API_INTERNAL, NULL,
                             "The resource's record in Redis is damaged.");
        return NGX_ERROR;
    }

    return ngx_queues_api_read(&in, fields, resource);
}


ngx_int_t
ngx_queues_api_pubsub_id_of(ngx_queues_api_t *api, ngx_str_t *name,
    ngx_queues_base_resource_e kind, ngx_str_t *id)
{
    ngx_str_t                   *project;
    ngx_queues_base_resource_t   resource;

    project = &api->op->note->names[1];

    if (ngx_queues_base_resource_parse(name, kind, &resource) != NGX_OK) {
        return ngx_queues_api_invalid(api,
                                      "Invalid resource name given (name=%V).",
                                      name);
    }

    if (resource.project.len != project->len
        || ngx_memcmp(resource.project.data, project->data, project->len) != 0)
    {
        return ngx_queues_api_invalid(api, "The resource must be in project "
                                      "\"%V\": cross-project references are "
                                      "not supported (name=%V).", project,
                                      name);
    }

    *id = resource.id;

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_pubsub_may(ngx_queues_api_t *api, const char *permission,
    ngx_str_t *id)
{
    ngx_str_t  text = { ngx_strlen(permission), (u_char *) permission };

    if (ngx_queues_api_permits(api, &text, id)) {
        return NGX_OK;
    }

    return ngx_queues_api_error(api, NGX_QUEUES_API_PERMISSION_DENIED, NULL,
                                "The credential lacks the permission %V on "
                                "\"%V\".", &text, id);
}
