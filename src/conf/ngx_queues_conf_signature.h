
/* The webhook signatures that queues_signature defines. */

#ifndef _NGX_QUEUES_CONF_SIGNATURE_H_INCLUDED_
#define _NGX_QUEUES_CONF_SIGNATURE_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>

#include "../base/crypto/ngx_queues_base_proof.h"
#include "../base/crypto/ngx_queues_base_scheme.h"


#define NGX_QUEUES_CONF_SIGNATURE_NAME_MAX  64

/* seconds between a worker's repeated warnings about signatures */
#define NGX_QUEUES_CONF_SIGNATURE_LOG  10


typedef struct ngx_queues_conf_signature_s  ngx_queues_conf_signature_t;

struct ngx_queues_conf_signature_s {
    ngx_queues_conf_signature_t   *next;
    ngx_str_t                      name;
    ngx_queues_base_signer_t       signer;
    ngx_str_t                      header;       /* header=, as it is spelled */
    time_t                         tolerance;
    ngx_str_t                      verify_token; /* Meta's; may be empty */
    ngx_flag_t                     is_secret_optional;   /* for sending */

    /* a worker's log: each cause of rejection has its own interval */
    time_t                         logged[NGX_QUEUES_BASE_VALID];
};


typedef struct ngx_queues_conf_recipient_s  ngx_queues_conf_recipient_t;

/* a target that may get signatures for the messages of a queue */
struct ngx_queues_conf_recipient_s {
    ngx_queues_conf_recipient_t   *next;
    void                          *target;
    ngx_str_t                      queue;        /* "org/project/name" */
    ngx_str_t                      arrival;      /* the queue that they were
                                                    verified for */
};


typedef struct {
    ngx_queues_conf_signature_t   *signatures;   /* those that verify */
    ngx_queues_conf_signature_t   *sending;      /* those without secrets */
    ngx_queues_conf_recipient_t   *recipients;
    ngx_queues_base_proof_key_t   *keys;         /* the first makes proofs */
    ngx_uint_t                     nkeys;
} ngx_queues_conf_signing_t;


/* NULL if the name is unknown. */

static ngx_inline ngx_queues_conf_signature_t *
ngx_queues_conf_signature(ngx_queues_conf_signature_t *list, ngx_str_t *name)
{
    ngx_queues_conf_signature_t  *s;

    for (s = list; s; s = s->next) {
        if (ngx_memn2cmp(s->name.data, name->data, s->name.len, name->len) == 0)
        {
            break;
        }
    }

    return s;
}


#endif /* _NGX_QUEUES_CONF_SIGNATURE_H_INCLUDED_ */
