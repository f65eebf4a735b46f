
/*
 * A link: at most one connection to Redis, made anew for the worker's life.
 * What it is used for is the matter of its role.
 */

#ifndef _NGX_QUEUES_REDIS_LINK_H_INCLUDED_
#define _NGX_QUEUES_REDIS_LINK_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>
#include <ngx_event.h>
#include <ngx_event_connect.h>

#include "ngx_queues_redis.h"
#include "ngx_queues_redis_command.h"
#include "ngx_queues_redis_reply.h"
#include "../stat/ngx_queues_stat_metrics.h"


#define NGX_QUEUES_REDIS_CHAIN     64
#define NGX_QUEUES_REDIS_NAME_MAX  128
#define NGX_QUEUES_REDIS_BUFFER    65536

/* of an error text of Redis, which may repeat what was sent */
#define NGX_QUEUES_REDIS_TEXT_MAX  200


typedef enum {
    NGX_QUEUES_REDIS_LINK_IDLE = 0,     /* the pause between two attempts */
    NGX_QUEUES_REDIS_LINK_RESOLVING,
    NGX_QUEUES_REDIS_LINK_CONNECTING,
    NGX_QUEUES_REDIS_LINK_TLS,
    NGX_QUEUES_REDIS_LINK_HANDSHAKE,
    NGX_QUEUES_REDIS_LINK_READY
} ngx_queues_redis_link_state_e;


/* how a connection or an attempt has ended */

typedef enum {
    NGX_QUEUES_REDIS_LINK_BROKEN = 0,   /* a firewall can have caused it */
    NGX_QUEUES_REDIS_LINK_CLOSED,       /* an end of file, while it was ready */
    NGX_QUEUES_REDIS_LINK_ABANDONED     /* the server rejected it, or hung */
} ngx_queues_redis_link_end_e;


typedef enum {
    NGX_QUEUES_REDIS_HANDSHAKE_AUTH = 0,
    NGX_QUEUES_REDIS_HANDSHAKE_SELECT,
    NGX_QUEUES_REDIS_HANDSHAKE_SETNAME,
    NGX_QUEUES_REDIS_HANDSHAKE_PING,    /* before LOAD, which is too long to
                                           get a NOAUTH reply */
    NGX_QUEUES_REDIS_HANDSHAKE_ROLE,
    NGX_QUEUES_REDIS_HANDSHAKE_PROBE,   /* is the library there? */
    NGX_QUEUES_REDIS_HANDSHAKE_LOAD,
    NGX_QUEUES_REDIS_HANDSHAKE_DONE
} ngx_queues_redis_handshake_e;


typedef struct ngx_queues_redis_link_s   ngx_queues_redis_link_t;
typedef struct ngx_queues_redis_shard_s  ngx_queues_redis_shard_t;

typedef struct {
    ngx_str_t                         name;         /* in the log */
    ngx_str_t                         client;       /* in CLIENT LIST */
    ngx_queues_stat_gauge_e           gauge;        /* while it is ready */

    /* calls functions: wants the library, replies come in order */
    ngx_uint_t                        functions;

    void                            (*ready)(ngx_queues_redis_link_t *l);

    /* The reply is freed afterwards.  The link must not be closed here:
     * ngx_queues_redis_link_drop() does so a little later. */
    void                            (*reply)(ngx_queues_redis_link_t *l,
                                        ngx_queues_redis_reply_t *reply);

    /* The attempt failed or the connection is gone.  The commands of both
     * queues are the role's to free. */
    void                            (*lost)(ngx_queues_redis_link_t *l,
                                        ngx_queue_t *sent,
                                        ngx_queue_t *unsent);
} ngx_queues_redis_role_t;


typedef struct {
    ngx_sockaddr_t                    sockaddr;
    socklen_t                         socklen;      /* 0: there is none */
    size_t                            len;
    u_char                            text[NGX_SOCKADDR_STRLEN];
} ngx_queues_redis_address_t;


typedef struct {
    ngx_addr_t                       *addrs;
    ngx_uint_t                        naddrs;
    ngx_queues_conf_dns_e             source;       /* NONE: the node's own */
    ngx_pool_t                       *pool;
} ngx_queues_redis_answer_t;


typedef struct {
    ngx_queues_redis_answer_t         known;
    ngx_uint_t                        turn;
    ngx_uint_t                        failures;     /* since the last READY */
    ngx_queues_redis_address_t        current;      /* of the attempt */
    ngx_queues_conf_dns_e             source;       /* of that address */
    ngx_resolver_ctx_t               *ctx;
    ngx_uint_t                        name_server;  /* in /etc/resolv.conf */
    ngx_event_t                       resolved;     /* posted */

    unsigned                          replica:1;    /* this pass found one */
    unsigned                          backup:1;     /* it gave the address */
    unsigned                          secondary:1;  /* a later name server */
    unsigned                          provisional:1;  /* a lookup failed */
} ngx_queues_redis_peers_t;


typedef struct {
    ngx_uint_t                        fallback;     /* try the previous one */
    ngx_uint_t                        sent;         /* versions of the */
    ngx_uint_t                        accepted;     /* password */
    ngx_uint_t                        renewing;     /* AUTH awaits its reply */
} ngx_queues_redis_auth_t;


struct ngx_queues_redis_link_s {
    ngx_connection_t                 *connection;
    ngx_queues_conf_redis_t          *conf;
    const ngx_queues_redis_role_t    *role;
    void                             *data;         /* the role's */
    ngx_queues_redis_link_t          *leader;       /* goes where this is */

    /* event ident must be after 3 pointers as in ngx_connection_t */
    ngx_socket_t                      ident;

    ngx_queues_conf_node_t           *node;
    ngx_queues_redis_shard_t         *shard;        /* NULL for discovery */

    ngx_queues_redis_link_state_e     state;
    ngx_queues_redis_link_end_e       end;          /* for the role's "lost" */
    ngx_queues_redis_handshake_e      step;
    ngx_queues_redis_result_e         rejection;    /* of FUNCTION LOAD, if it
                                                       hid the role */

    ngx_queues_redis_peers_t          peers;
    ngx_queues_redis_auth_t           auth;
    ngx_queues_redis_reader_t        *reader;
    u_char                           *buffer;

    ngx_queue_t                       unsent;
    ngx_uint_t                        nunsent;      /* since the last write */
    ngx_queue_t                       sent;         /* reply outstanding */

    /* the last commands of short TLS records that have no reply yet */
    ngx_queues_redis_command_t       *record_ends[2];

    ngx_event_t                       retry;        /* ends the pause */
    ngx_event_t                       limit;        /* of the attempt, and of
                                                       the last replies */
    ngx_event_t                       alive;        /* when to look, to PING */
    ngx_event_t                       nudge;        /* replies have paused */
    ngx_event_t                       flush;        /* posted */
    ngx_event_t                       dropping;     /* posted */

    const char                       *drop;         /* why */
    const char                       *failure;      /* last one logged */
    time_t                            logged;       /* at this moment */
    ngx_msec_t                        refused_since;

    /* the last failure, and what is known about the next one */
    time_t                            recorded;
    u_char                            cause[3 * NGX_QUEUES_REDIS_TEXT_MAX];
    u_char                            detail[NGX_QUEUES_REDIS_TEXT_MAX + 64];

    ngx_msec_t                        delay;        /* of the next retry */
    ngx_msec_t                        since;        /* when READY began */
    ngx_msec_t                        received;     /* when anything came */
    ngx_uint_t                        silence;      /* shard checks since */
    ngx_msec_t                        upload_timeout;
    ngx_msec_t                        widened;      /* the last padding */
    ngx_msec_t                        widen_trip;   /* until its reply */
    ngx_msec_t                        widen_pause;  /* until the next */

    ngx_log_t                         log;
    ngx_uint_t                        log_level;

    unsigned                          optional:1;
    unsigned                          distant:1;    /* only known with TLS */
    unsigned                          pinged:1;     /* and nothing came yet */
    unsigned                          failed:1;     /* since last READY */
    unsigned                          made:1;       /* was READY before */
    unsigned                          stopped:1;    /* no further attempts */
    unsigned                          refused:1;    /* this attempt was */
    unsigned                          deferred:1;   /* another link uploads */
    unsigned                          named:1;      /* SETNAME succeeded */
    unsigned                          no_cleanup:1; /* a listing is denied */
    unsigned                          no_removal:1; /* FUNCTION DELETE is */
    unsigned                          moved:1;      /* was told that it is at
                                                       no primary */

    ngx_buf_t                         bufs[NGX_QUEUES_REDIS_CHAIN];
    ngx_chain_t                       chain[NGX_QUEUES_REDIS_CHAIN];
};


#define ngx_queues_redis_link_usable(l)                                       \
    ((l)->state == NGX_QUEUES_REDIS_LINK_READY && (l)->drop == NULL)

#define ngx_queues_redis_link_has_named_address(l)                            \
    ((l)->node->named && (l)->state >= NGX_QUEUES_REDIS_LINK_CONNECTING)

/* The links of a shard share their addresses. */
#define ngx_queues_redis_peers_known(l)                                       \
    (&((l)->shard && (l)->leader ? (l)->leader : (l))->peers.known)

#define ngx_queues_redis_password_outdated(l)                                 \
    ((l)->auth.accepted != (l)->conf->login.latest.version)

/* A replica gives these errors too: Redis checks them before READONLY. */
#define ngx_queues_redis_hides_role(rc)                                       \
    ((rc) == NGX_QUEUES_REDIS_MISCONF || (rc) == NGX_QUEUES_REDIS_OOM)


#pragma GCC visibility push(hidden)

/* _link.c: life of the connection */
ngx_queues_redis_link_t *ngx_queues_redis_link_create(
    ngx_queues_conf_redis_t *conf, ngx_queues_conf_node_t *node,
    const ngx_queues_redis_role_t *role);
/*
 * Before the start: keeps it out of the log and the metrics.  It also connects
 * to a server that is loading its data.
 */
void ngx_queues_redis_link_make_optional(ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_start(ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_stop(ngx_queues_redis_link_t *l);
/* Stops it first. */
void ngx_queues_redis_link_destroy(ngx_queues_redis_link_t *l);

void ngx_queues_redis_link_connect(ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_secured(ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_ready(ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_drop(ngx_queues_redis_link_t *l,
    const char *reason);
void ngx_queues_redis_link_lost(ngx_queues_redis_link_t *l, ngx_err_t err,
    const char *reason);

/* Drops the connection without reporting a failure. */
void ngx_queues_redis_link_leave(ngx_queues_redis_link_t *l);

/* Frees the commands of a lost connection without calling their handlers. */
void ngx_queues_redis_link_discard(ngx_queues_redis_link_t *l,
    ngx_queue_t *sent, ngx_queue_t *unsent);

/* Drops it once the replies to the commands that were sent have come. */
void ngx_queues_redis_link_drain(ngx_queues_redis_link_t *l,
    const char *reason);

/* _failure.c: whether a failure with this reason is worth a line in the log */
ngx_uint_t ngx_queues_redis_link_loud(ngx_queues_redis_link_t *l,
    const char *reason);
/* Sets the detail of the failure that follows. */
void ngx_queues_redis_link_explain(ngx_queues_redis_link_t *l, const char *fmt,
    ...);
/* Keeps the cause of a failure; a report also logs it. */
void ngx_queues_redis_link_record(ngx_queues_redis_link_t *l, ngx_err_t err,
    const char *reason);
void ngx_queues_redis_link_report(ngx_queues_redis_link_t *l, ngx_err_t err,
    const char *reason);
/* Empty unless the last attempt, or a recent one, has failed. */
u_char *ngx_queues_redis_link_cause(ngx_queues_redis_link_t *l);
/* After an attempt: the least pause before the next one. */
ngx_msec_t ngx_queues_redis_link_refusal_delay(ngx_queues_redis_link_t *l);
/* Ends that pause, as the cause may have been corrected.  Accepts NULL. */
void ngx_queues_redis_link_hurry(ngx_queues_redis_link_t *l);
/* Records that a working connection for calls has broken. */
void ngx_queues_redis_outage_begin(ngx_queues_redis_shard_t *shard);

/* _io.c: bytes */
void ngx_queues_redis_link_send(ngx_queues_redis_link_t *l,
    ngx_queues_redis_command_t *cmd);
ngx_int_t ngx_queues_redis_link_query(ngx_queues_redis_link_t *l,
    ngx_str_t *args, ngx_uint_t nargs, ngx_queues_redis_done_pt done);
ngx_int_t ngx_queues_redis_link_post(ngx_queues_redis_link_t *l,
    ngx_str_t *args, ngx_uint_t nargs);
ngx_queues_redis_command_t *ngx_queues_redis_link_replied(
    ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_write(ngx_queues_redis_link_t *l);
void ngx_queues_redis_link_read_handler(ngx_event_t *rev);
void ngx_queues_redis_link_write_handler(ngx_event_t *wev);
void ngx_queues_redis_link_flush_handler(ngx_event_t *ev);
void ngx_queues_redis_link_nudge_handler(ngx_event_t *ev);

/* _node.c: returns the seed if there is one; NULL when out of memory */
ngx_queues_conf_node_t *ngx_queues_redis_node_create(ngx_pool_t *pool,
    ngx_queues_conf_redis_t *conf, ngx_str_t *host, in_port_t port);

/* _peers.c: addresses */
void ngx_queues_redis_peers_init(void);
void ngx_queues_redis_peers_set(ngx_queues_redis_link_t *l,
    ngx_queues_conf_node_t *node);
void ngx_queues_redis_peers_start(ngx_queues_redis_link_t *l);
void ngx_queues_redis_peers_ready(ngx_queues_redis_link_t *l);
void ngx_queues_redis_peers_free(ngx_queues_redis_link_t *l);
/* Sets the address of the attempt; NGX_DECLINED if none is known. */
ngx_int_t ngx_queues_redis_peers_select(ngx_queues_redis_link_t *l);
/* Drops a connection or attempt that does not have its leader's address. */
void ngx_queues_redis_peers_follow(ngx_queues_redis_link_t *l);
/*
 * Prepares a lookup of the node's name, except for its handler.  Returns
 * NGX_NO_RESOLVER if it must not be looked up, and NULL when out of memory.
 */
ngx_resolver_ctx_t *ngx_queues_redis_peers_lookup(ngx_queues_redis_link_t *l,
    ngx_uint_t backup, ngx_uint_t name_server);
/*
 * Records the result of a lookup.  Returns NGX_OK if it is conclusive: the
 * name's own source has answered, or the name was removed.
 */
ngx_int_t ngx_queues_redis_peers_learn(ngx_queues_redis_link_t *l,
    ngx_resolver_ctx_t *ctx);

/* _password.c: reads the file again, unless that was just done */
void ngx_queues_redis_password_refresh(ngx_queues_conf_login_t *login);
ngx_queues_redis_command_t *ngx_queues_redis_password_command(
    ngx_queues_redis_link_t *l);
void ngx_queues_redis_password_accepted(ngx_queues_redis_link_t *l);
/* After a rejection, selects another password; NGX_DONE if none is left. */
ngx_int_t ngx_queues_redis_password_next(ngx_queues_redis_link_t *l);
/* Sends AUTH on the open connections if the file has changed. */
void ngx_queues_redis_password_renew(ngx_queues_redis_shard_t *shard);

/* _widen.c: after replies, makes Redis read more per sync if it is behind */
void ngx_queues_redis_widen(ngx_queues_redis_link_t *l);

/* _tls.c */
void ngx_queues_redis_tls_start(ngx_queues_redis_link_t *l);
/* Writes what nginx has collected for the next record, if there is TLS. */
ngx_int_t ngx_queues_redis_tls_flush(ngx_queues_redis_link_t *l);
/* Whether that record should collect further commands until a reply comes. */
ngx_uint_t ngx_queues_redis_tls_waits(ngx_queues_redis_link_t *l);
void ngx_queues_redis_tls_record_answered(ngx_queues_redis_link_t *l);

/* _handshake.c */
void ngx_queues_redis_handshake_start(ngx_queues_redis_link_t *l);
void ngx_queues_redis_handshake_reply(ngx_queues_redis_link_t *l,
    ngx_queues_redis_reply_t *reply);
void ngx_queues_redis_handshake_upload_expired(ngx_queues_redis_link_t *l);
ngx_queues_redis_command_t *ngx_queues_redis_handshake_load(
    ngx_str_t *library);

#pragma GCC visibility pop


#endif /* _NGX_QUEUES_REDIS_LINK_H_INCLUDED_ */
