
#include "ngx_queues_base_oidc_cache.h"
#include "../crypto/ngx_queues_base_siphash.h"
#include "../text/ngx_queues_base_text.h"

#include <openssl/err.h>
#include <openssl/rand.h>


#define NGX_QUEUES_BASE_OIDC_LISTS  1024

#define ngx_queues_base_oidc_hash(cache, text)                                \
    ngx_queues_base_siphash((cache)->secret, (text)->data, (text)->len)


/* one allocation with its sender's texts; the token is another */

typedef struct {
    ngx_queue_t                    used;     /* the last used ones first */
    ngx_queue_t                    list;
    int64_t                        issued;
    ngx_queues_base_oidc_sender_t  sender;
    ngx_str_t                      token;
} ngx_queues_base_oidc_entry_t;


struct ngx_queues_base_oidc_cache_s {
    ngx_queues_base_oidc_keys_t   *keys;
    ngx_str_t                      issuer;

    /* who subscribes chooses the texts, but not which of them meet */
    u_char                         secret[NGX_QUEUES_BASE_SIPHASH_KEY];

    ngx_uint_t                     ntokens;
    ngx_queue_t                    used;
    ngx_queue_t                    lists[NGX_QUEUES_BASE_OIDC_LISTS];
};


static ngx_queues_base_oidc_entry_t *ngx_queues_base_oidc_find(
    ngx_queue_t *list, ngx_queues_base_oidc_sender_t *sender);
static ngx_queues_base_oidc_entry_t *ngx_queues_base_oidc_make(
    ngx_queues_base_oidc_cache_t *cache, ngx_queues_base_oidc_sender_t *sender,
    int64_t now, ngx_pool_t *pool);
static void ngx_queues_base_oidc_drop(ngx_queues_base_oidc_cache_t *cache,
    ngx_queues_base_oidc_entry_t *entry);
static void ngx_queues_base_oidc_drop_last(
    ngx_queues_base_oidc_cache_t *cache);


ngx_queues_base_oidc_cache_t *
ngx_queues_base_oidc_cache_create(ngx_queues_base_oidc_keys_t *keys,
    ngx_str_t *issuer)
{
    ngx_uint_t                     i;
    ngx_queues_base_oidc_cache_t  *cache;

    cache = calloc(1, sizeof(ngx_queues_base_oidc_cache_t));
    if (cache == NULL) {
        return NULL;
    }

    if (RAND_bytes(cache->secret, sizeof(cache->secret)) != 1) {
        ERR_clear_error();
        free(cache);
        return NULL;
    }

    cache->keys = keys;
    cache->issuer = *issuer;
    ngx_queue_init(&cache->used);

    for (i = 0; i < NGX_QUEUES_BASE_OIDC_LISTS; i++) {
        ngx_queue_init(&cache->lists[i]);
    }

    return cache;
}


void
ngx_queues_base_oidc_cache_destroy(ngx_queues_base_oidc_cache_t *cache)
{
    if (cache == NULL) {
        return;
    }

    while (!ngx_queue_empty(&cache->used)) {
        ngx_queues_base_oidc_drop_last(cache);
    }

    free(cache);
}


ngx_int_t
ngx_queues_base_oidc_cache_token(ngx_queues_base_oidc_cache_t *cache,
    ngx_queues_base_oidc_sender_t *sender, int64_t now, ngx_pool_t *pool,
    ngx_str_t *token)
{
    uint64_t                       hash;
    ngx_queue_t                   *list;
    ngx_queues_base_oidc_entry_t  *entry, *fresh;

    hash = ngx_queues_base_oidc_hash(cache, &sender->project)
           + ngx_queues_base_oidc_hash(cache, &sender->email)
           + ngx_queues_base_oidc_hash(cache, &sender->audience);

    list = &cache->lists[hash % NGX_QUEUES_BASE_OIDC_LISTS];
    entry = ngx_queues_base_oidc_find(list, sender);

    /* the clock may have been set back: nobody takes tokens of the future */

    if (entry && now >= entry->issued
        && now + NGX_QUEUES_BASE_OIDC_LEFT
           <= entry->issued + NGX_QUEUES_BASE_OIDC_LIFETIME)
    {
        ngx_queue_remove(&entry->used);
        ngx_queue_insert_head(&cache->used, &entry->used);

        *token = entry->token;

        return NGX_OK;
    }

    fresh = ngx_queues_base_oidc_make(cache, sender, now, pool);
    if (fresh == NULL) {
        return NGX_ERROR;
    }

    if (entry) {
        ngx_queues_base_oidc_drop(cache, entry);

    } else if (cache->ntokens == NGX_QUEUES_BASE_OIDC_TOKENS) {
        ngx_queues_base_oidc_drop_last(cache);
    }

    cache->ntokens++;
    ngx_queue_insert_head(&cache->used, &fresh->used);
    ngx_queue_insert_head(list, &fresh->list);

    *token = fresh->token;

    return NGX_OK;
}


static ngx_queues_base_oidc_entry_t *
ngx_queues_base_oidc_find(ngx_queue_t *list,
    ngx_queues_base_oidc_sender_t *sender)
{
    ngx_queue_t                   *q;
    ngx_queues_base_oidc_entry_t  *entry;

    for (q = ngx_queue_head(list);
         q != ngx_queue_sentinel(list);
         q = ngx_queue_next(q))
    {
        entry = ngx_queue_data(q, ngx_queues_base_oidc_entry_t, list);

        if (ngx_queues_text_equal(&entry->sender.project, &sender->project)
            && ngx_queues_text_equal(&entry->sender.email, &sender->email)
            && ngx_queues_text_equal(&entry->sender.audience,
                                     &sender->audience))
        {
            return entry;
        }
    }

    return NULL;
}


static ngx_queues_base_oidc_entry_t *
ngx_queues_base_oidc_make(ngx_queues_base_oidc_cache_t *cache,
    ngx_queues_base_oidc_sender_t *sender, int64_t now, ngx_pool_t *pool)
{
    u_char                         *p;
    ngx_queues_base_oidc_entry_t   *entry;
    ngx_queues_base_oidc_claims_t   claims = {
        .issuer = cache->issuer, .sender = *sender, .now = now
    };

    entry = malloc(sizeof(ngx_queues_base_oidc_entry_t) + sender->project.len
                   + sender->email.len + sender->audience.len);
    if (entry == NULL) {
        return NULL;
    }

    entry->issued = now;
    entry->sender = *sender;

    p = (u_char *) (entry + 1);

    entry->sender.project.data = p;
    p = ngx_cpymem(p, sender->project.data, sender->project.len);

    entry->sender.email.data = p;
    p = ngx_cpymem(p, sender->email.data, sender->email.len);

    entry->sender.audience.data = p;
    ngx_memcpy(p, sender->audience.data, sender->audience.len);

    if (ngx_queues_base_oidc_token(cache->keys, &claims, pool, &entry->token)
        != NGX_OK)
    {
        free(entry);
        return NULL;
    }

    return entry;
}


static void
ngx_queues_base_oidc_drop(ngx_queues_base_oidc_cache_t *cache,
    ngx_queues_base_oidc_entry_t *entry)
{
    ngx_queue_remove(&entry->used);
    ngx_queue_remove(&entry->list);
    cache->ntokens--;

    free(entry->token.data);
    free(entry);
}


static void
ngx_queues_base_oidc_drop_last(ngx_queues_base_oidc_cache_t *cache)
{
    ngx_queue_t  *q;

    q = ngx_queue_last(&cache->used);

    ngx_queues_base_oidc_drop(cache,
        ngx_queue_data(q, ngx_queues_base_oidc_entry_t, used));
}
