
#include "ngx_queues_push_format.h"
#include "../engine/ngx_queues_push_ability.h"
#include "../../base/crypto/ngx_queues_base_wipe.h"


static void ngx_queues_push_config_target(ngx_queues_push_config_t *config,
    ngx_str_t *root, ngx_queues_store_job_t *owned);


static ngx_str_t
ngx_queues_push_config_copy(u_char **buf, ngx_str_t *text)
{
    ngx_str_t  copy = { text->len, *buf };

    *buf = ngx_cpymem(*buf, text->data, text->len);

    return copy;
}


ngx_queues_push_config_t *
ngx_queues_push_config_create(ngx_str_t *root, ngx_queues_store_job_t *owned)
{
    u_char                    *buf;
    u_char                     path[NGX_QUEUES_STORE_PATH_MAX];
    ngx_str_t                  url, text, queue, name;
    ngx_queues_push_config_t  *config;

    url = owned->target.url;
    text = owned->format;
    queue = ngx_queues_store_target_path(path, root, &owned->queue_name);

    config = ngx_calloc(sizeof(ngx_queues_push_config_t)
                        + 2 * url.len + 8 + text.len
                        + queue.len + owned->target.headers.len
                        + owned->target.attribute_headers.len
                        + owned->target.report_queue.len
                        + NGX_QUEUES_PUSH_NAME_LEN, ngx_cycle->log);
    if (config == NULL) {
        return NULL;
    }

    if (owned->target.signature.len) {
        config->signer = ngx_calloc(sizeof(ngx_queues_push_signer_t),
                                    ngx_cycle->log);
        if (config->signer == NULL) {
            ngx_free(config);
            return NULL;
        }
    }

    config->refs = 1;

    config->batch = (ngx_uint_t) owned->target.batch;
    config->concurrency = (ngx_uint_t) ngx_max(owned->target.concurrency, 1);
    config->timeout = (ngx_msec_t) owned->target.timeout * 1000;

    /* "qsb_" and its id, until there is another one */

    config->name.data = (u_char *) config + sizeof(ngx_queues_push_config_t);
    buf = ngx_cpymem(config->name.data, "qsb_", 4);
    buf = ngx_cpymem(buf, owned->id.data, NGX_QUEUES_PUSH_ID_LEN);
    config->name.len = NGX_QUEUES_PUSH_NAME_LEN;

    config->queue = ngx_queues_push_config_copy(&buf, &queue);
    config->attribute_headers =
        ngx_queues_push_config_copy(&buf, &owned->target.attribute_headers);
    config->report_queue =
        ngx_queues_push_config_copy(&buf, &owned->target.report_queue);

    config->headers.data = buf;
    buf += owned->target.headers.len;

    text.data = buf;
    buf = ngx_cpymem(buf, owned->format.data, text.len);

    url.data = buf;
    buf = ngx_cpymem(buf, owned->target.url.data, url.len);

    if (ngx_queues_store_target_name(&url, &name)) {
        config->target = ngx_queues_conf_push_target(
                          ngx_queues_push_engine.conf, &name, &config->queue);
    }

    if (text.len) {
        config->format = &ngx_queues_push_format_pubsub;

    } else if (config->target && config->target->unwrap) {
        config->format = &ngx_queues_push_format_unwrap;

    } else if (owned->target.body_format.len) {
        config->format = &ngx_queues_push_format_raw;

    } else {
        config->format = &ngx_queues_push_format_queues;
    }

    config->format->configure(config, root, owned, &url, buf, &text);

    ngx_queues_push_config_target(config, root, owned);

    return config;
}


static void
ngx_queues_push_config_target(ngx_queues_push_config_t *config, ngx_str_t *root,
    ngx_queues_store_job_t *owned)
{
    ngx_queues_conf_push_t  *conf;

    conf = ngx_queues_push_engine.conf;

    config->obstacle = ngx_queues_push_obstacle(root, owned);

    if (config->obstacle == NULL && !config->ready) {
        config->obstacle = owned->format.len
                           ? "The subscription has settings that this version "
                             "does not support. Upgrade the nodes that make "
                             "push deliveries."
                           : "The signing secret cannot be decrypted. Rotate "
                             "it, or restore the old secret in "
                             "\"queues_secret_file\".";
    }

    if (ngx_queues_store_retry_parse(&owned->target.retry, &config->retry)
        != NGX_OK)
    {
        config->obstacle = "This version cannot read the stored retry policy. "
                           "Set \"retryPolicy\" again.";
    }

    if (config->obstacle) {
        config->ready = 0;
        return;
    }

    if (config->target) {
        config->wrong = NULL;
    }

    if (owned->target.headers.len
        && ngx_queues_store_headers_decrypt(conf, root, &owned->id,
                                            &owned->target, &config->headers)
           != NGX_OK)
    {
        config->obstacle = "The target's headers cannot be decrypted. Set them "
                           "again, or restore the old secret in "
                           "\"queues_secret_file\".";
        config->ready = 0;

        /* an offer, with fence 0, is repeated every few seconds */

        if (owned->fencing_token) {
            ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                          "cannot decrypt the headers of subscription \"%V\" "
                          "of \"%V\": set them again, or restore the old "
                          "secret in \"queues_secret_file\"",
                          &config->name, &config->queue);
        }

    } else if (config->signer) {
        config->obstacle = ngx_queues_push_signer_configure(config, root, owned);
        config->ready = (config->obstacle == NULL);
    }
}


void
ngx_queues_push_config_release(ngx_queues_push_config_t *config)
{
    if (--config->refs) {
        return;
    }

    ngx_queues_base_wipe(&config->secrets, sizeof(ngx_queues_base_secrets_t));
    ngx_queues_base_wipe(config->headers.data, config->headers.len);

    if (config->signer) {
        ngx_queues_base_wipe(config->signer, sizeof(ngx_queues_push_signer_t));
        ngx_free(config->signer);
    }

    ngx_free(config);
}
