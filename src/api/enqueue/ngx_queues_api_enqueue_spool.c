
/* What queues_spool needs to know of inboxes and their declared queues. */

#include "ngx_queues_api_enqueue.h"


ngx_int_t
ngx_queues_api_enqueue_spool_link(ngx_conf_t *cf,
    ngx_queues_api_enqueue_t *enqueue)
{
    if (!enqueue->qlcf->spools || enqueue->reply) {
        return NGX_OK;
    }

    if (enqueue->declared) {
        return ngx_queues_spool_add_folder(cf, enqueue->qlcf,
                                           enqueue->address.names,
                                           &enqueue->spool);
    }

    ngx_log_error(NGX_LOG_WARN, cf->log, 0,
                  "\"queues_enqueue %V\" is not spooled, so it returns 503 "
                  "without Redis: declare its queue with \"queues_queue\", or "
                  "add \"queues_spool off;\" to its location",
                  &enqueue->address.path);

    return NGX_OK;
}


ngx_uint_t
ngx_queues_api_enqueue_fits(ngx_queues_api_enqueue_t *conf,
    ngx_queues_store_send_t *message)
{
    ngx_queues_store_settings_t  settings;

    settings = ngx_queues_api_declared_initial(conf->declared);

    return (int64_t) message->length <= settings.max_bytes
           && (message->delay.kind == NGX_QUEUES_DELAY_DEFAULT
               || ngx_queues_api_retention_needed(&message->delay)
                  <= settings.retention);
}


static ngx_queues_api_declared_t *
ngx_queues_api_enqueue_declared(ngx_str_t *root, ngx_str_t *ref)
{
    ngx_queues_conf_main_t  *qmcf;

    if (ref->len == 0) {
        return NULL;
    }

    qmcf = ngx_http_cycle_get_module_main_conf(ngx_cycle, ngx_queues_module);

    return ngx_queues_api_declared_find(qmcf, root,
                                  &(ngx_str_t) { ref->len - 1, ref->data + 1 });
}


static ngx_queues_spool_declaration_e
ngx_queues_api_enqueue_apply(ngx_queues_api_declared_t *declared,
    ngx_uint_t is_missing)
{
    if (declared == NULL) {
        return NGX_QUEUES_SPOOL_UNDECLARED;
    }

    if (declared->queue_applied && !is_missing) {
        return NGX_QUEUES_SPOOL_APPLIED;
    }

    ngx_queues_api_declared_sync(declared);

    return declared->problem ? NGX_QUEUES_SPOOL_UNAPPLIED
                             : NGX_QUEUES_SPOOL_APPLYING;
}


/* The archive comes first, so that it exists once the queue does. */

static ngx_queues_spool_declaration_e
ngx_queues_api_enqueue_declaration(ngx_queues_store_sending_t *send,
    ngx_uint_t is_missing)
{
    ngx_queues_spool_declaration_e  archive, queue;

    archive = ngx_queues_api_enqueue_apply(
        ngx_queues_api_enqueue_declared(&send->root, &send->archive), is_missing);
    queue = ngx_queues_api_enqueue_apply(
        ngx_queues_api_enqueue_declared(&send->root, &send->ref), is_missing);

    return archive == NGX_QUEUES_SPOOL_APPLYING ? archive : queue;
}


/* The request's location may be gone, so this stands in for it. */

static void
ngx_queues_api_enqueue_replay_copied(ngx_queues_store_sending_t *send,
    ngx_queues_store_send_reply_t *reply)
{
    ngx_str_t  project;

    static ngx_queues_api_enqueue_t  conf;
    static u_char                    path[256];

    (void) ngx_queues_store_root_name(&send->root, &project);

    conf.address.path.data = path;
    conf.address.path.len = ngx_snprintf(path, sizeof(path), "%V/%*s", &project,
                                         send->ref.len - 1, send->ref.data + 1)
                            - path;

    conf.copy = (ngx_str_t) { send->archive.len - 1, send->archive.data + 1 };
    conf.archive = ngx_queues_api_enqueue_declared(&send->root, &send->archive);

    ngx_queues_api_enqueue_copied(&conf, reply);
}


const ngx_queues_spool_hooks_t  ngx_queues_api_enqueue_spool_hooks = {
    .declaration = ngx_queues_api_enqueue_declaration,
    .copied = ngx_queues_api_enqueue_replay_copied
};
