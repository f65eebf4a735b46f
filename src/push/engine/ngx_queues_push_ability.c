
/*
 * Nodes may differ in their locations, resolver, secrets and version.  An owner
 * that cannot deliver a subscription claims nothing and declines it, so that a
 * worker of another node can adopt it.
 */

#include "ngx_queues_push_ability.h"


#define NGX_QUEUES_PUSH_STALLS  64


/*
 * An offer does not show the obstacles of its messages.  A worker remembers its
 * latest stalls, so that unable workers do not keep adopting from each other.
 */

static struct {
    u_char    id[NGX_QUEUES_PUSH_ID_LEN];
    uint64_t  version;
} ngx_queues_push_stalls[NGX_QUEUES_PUSH_STALLS];


/* The tag of an empty text identifies a key without revealing it. */

static void
ngx_queues_push_ability_add_keys(uint32_t *crc, ngx_queues_conf_push_t *conf)
{
    u_char      nonce[NGX_QUEUES_BASE_SEAL_NONCE_SIZE] = { 0 };
    u_char      tag[NGX_QUEUES_BASE_SEAL_TAG_SIZE];
    ngx_uint_t  i;

    static ngx_str_t  salt = ngx_string("push ability");
    static ngx_str_t  empty = ngx_string("");

    for (i = 0; i < conf->nseal_keys; i++) {
        if (ngx_queues_base_seal_salted(conf->seal_keys[i], &salt, &salt, nonce,
                                        &empty, tag, tag, 1)
            == NGX_OK)
        {
            ngx_crc32_update(crc, tag, sizeof(tag));
        }
    }
}


u_char *
ngx_queues_push_ability_print(u_char *p)
{
    u_char                        flags[2];
    uint32_t                      crc;
    ngx_uint_t                    i, k;
    ngx_queues_conf_push_t       *conf;
    ngx_queues_conf_target_t     *targets;
    ngx_queues_conf_signature_t  *s;

    conf = ngx_queues_push_engine.conf;
    targets = conf->targets.elts;

    flags[0] = (conf->resolver != NULL);
    flags[1] = (conf->localhost != 0);

    ngx_crc32_init(crc);
    ngx_crc32_update(&crc, flags, sizeof(flags));

    ngx_queues_push_ability_add_keys(&crc, conf);

    /* the null byte after a directive's argument is the separator */

    for (i = 0; i < conf->targets.nelts; i++) {
        ngx_crc32_update(&crc, targets[i].name.data, targets[i].name.len + 1);

        flags[0] = (targets[i].unwrap != 0);
        ngx_crc32_update(&crc, flags, 1);

        for (k = 0; k < targets[i].nglobs; k++) {
            ngx_crc32_update(&crc, targets[i].globs[k].data,
                             targets[i].globs[k].len + 1);
        }
    }

    for (s = conf->signing.signatures; s; s = s->next) {
        ngx_crc32_update(&crc, s->name.data, s->name.len + 1);
    }

    return ngx_sprintf(p, "+%08xD", crc);
}


ngx_uint_t
ngx_queues_push_abilities_differ(ngx_str_t *workers, ngx_uint_t n)
{
    size_t       len;
    ngx_str_t   *own;
    ngx_uint_t   i;

    own = &ngx_queues_push_engine.worker;
    len = NGX_QUEUES_PUSH_ABILITY_LEN;

    for (i = 0; i < n; i++) {
        if (workers[i].len < len
            || ngx_memcmp(workers[i].data + workers[i].len - len,
                          own->data + own->len - len, len)
               != 0)
        {
            return 1;
        }
    }

    return 0;
}


const char *
ngx_queues_push_obstacle(ngx_str_t *root, ngx_queues_store_job_t *owned)
{
    u_char                       buf[NGX_QUEUES_BASE_URL_MAX + 8];
    ngx_str_t                   *url, name;
    ngx_queues_conf_push_t      *conf;
    ngx_queues_conf_target_t    *target;
    ngx_queues_base_endpoint_t   endpoint;

    conf = ngx_queues_push_engine.conf;
    url = &owned->target.url;

    if (!ngx_queues_store_headers_match(&owned->target.headers, url)) {
        return "The headers were set for another destination. Set "
               "\"target.headers\" again.";
    }

    if (ngx_queues_store_target_name(url, &name)) {
        target = ngx_queues_store_target_location(conf, root,
                                                  &owned->queue_name, &name);

        /* writeMetadata would let a publisher set any header */

        if (target && target->unwrap && owned->format.len) {
            return "A target with \"unwrap\" serves only queues. Use another "
                   "target, and \"noWrapper\" for raw bodies.";
        }

        return target ? NULL : NGX_QUEUES_STORE_NO_LOCATION;
    }

    /* only the scheme and the kind of host matter here, not the rules */

    (void) ngx_queues_base_endpoint_parse_pubsub(url, &conf->rules, buf,
                                                 &endpoint);

    if (endpoint.localhost && !endpoint.tls && !conf->localhost
        && owned->format.len == 0)
    {
        return "Deliveries to http://localhost are disabled. Add "
               "\"queues_push_allow_localhost on;\" to the \"http\" block.";
    }

    if (conf->resolver == NULL && !endpoint.localhost && !endpoint.naddress) {
        return NGX_QUEUES_CONF_PUSH_NO_RESOLVER;
    }

    return NULL;
}


void
ngx_queues_push_job_stall(ngx_queues_push_job_t *job)
{
    static ngx_uint_t  n;

    ngx_memcpy(ngx_queues_push_stalls[n].id, job->id, NGX_QUEUES_PUSH_ID_LEN);
    ngx_queues_push_stalls[n].version = job->version;

    n = (n + 1) % NGX_QUEUES_PUSH_STALLS;

    ngx_log_error(NGX_LOG_WARN, ngx_cycle->log, 0,
                  "this node cannot deliver subscription \"%V\" of \"%V\": %s",
                  &job->config->name, &job->config->queue,
                  job->config->obstacle);

    job->broken = 1;

    ngx_queues_push_decline(job);
}


void
ngx_queues_push_decline(ngx_queues_push_job_t *job)
{
    ngx_queues_store_decline_t  decline = {
        .id = { NGX_QUEUES_PUSH_ID_LEN, job->id },
        .fencing_token = job->fence,
        .version = job->version,
        .reason.len = ngx_strlen(job->config->obstacle),
        .reason.data = (u_char *) job->config->obstacle
    };

    (void) ngx_queues_store_push_decline(&job->project->root, &decline,
                                         ngx_queues_store_background_done,
                                         "decline a subscription");

    /* the call may fail, or a failover may lose it */

    ngx_queues_push_timer(&job->timer, NGX_QUEUES_PUSH_BACKOFF_MAX);
}


void
ngx_queues_push_offered(ngx_queues_push_project_t *p,
    ngx_queues_store_job_t *offer)
{
    ngx_uint_t                 i;
    ngx_queues_push_config_t  *config;

    if (p->adopt_len == sizeof(p->adopt)) {
        return;
    }

    for (i = 0; i < NGX_QUEUES_PUSH_STALLS; i++) {
        if (ngx_queues_push_stalls[i].version == offer->version
            && ngx_memcmp(ngx_queues_push_stalls[i].id, offer->id.data,
                          NGX_QUEUES_PUSH_ID_LEN)
               == 0)
        {
            return;
        }
    }

    config = ngx_queues_push_config_create(&p->root, offer);
    if (config == NULL) {
        return;
    }

    if (config->ready) {
        ngx_memcpy(p->adopt + p->adopt_len, offer->id.data,
                   NGX_QUEUES_PUSH_ID_LEN);

        p->adopt_len += NGX_QUEUES_PUSH_ID_LEN;
        p->again = 1;
    }

    ngx_queues_push_config_release(config);
}
