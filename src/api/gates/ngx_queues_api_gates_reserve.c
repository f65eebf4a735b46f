
/*
 * Requests that wait or reconnect leave a quarter of the worker's connections
 * and open files, so that a stopped application takes down no other site.
 * A few may wait within that quarter, or idle connections and WebSockets would
 * leave no place for the first waiter.
 */

#include "ngx_queues_api_gates.h"


/*
 * The usable sixteenths.  The last one is for groups without a waiter, or one
 * client could lock out all others.
 */
#define NGX_QUEUES_GATE_SHARE          12
#define NGX_QUEUES_GATE_FURTHER_SHARE  11

/*
 * While the waiters fit into the first share, the other two apply.  From 15/16
 * of its connections, nginx closes those that have not sent their request yet.
 */
#define NGX_QUEUES_GATE_FEW_WAITERS      1
#define NGX_QUEUES_GATE_MAX_CONNECTIONS  14
#define NGX_QUEUES_GATE_MAX_FILES        15

#define ngx_queues_gate_used_connections()                                    \
    (ngx_cycle->connection_n - ngx_cycle->free_connection_n                   \
     - ngx_cycle->reusable_connections_n)


/* The kernel assigns the lowest free number, so all below it were in use. */

static rlim_t
ngx_queues_gate_used_files(ngx_http_request_t *r)
{
    ngx_connection_t *c = r->connection;

    ngx_fd_t  fd;

    fd = dup(c->fd);

    if (fd == NGX_INVALID_FILE) {
        return (ngx_errno == NGX_EMFILE) ? RLIM_INFINITY : 0;
    }

    (void) close(fd);

    /* other requests keep freeing a few low numbers, which hides a shortage */

    if (c->requests == 1) {
        fd = ngx_max(fd, c->fd);
    }

    if (r->request_body && r->request_body->temp_file) {
        fd = ngx_max(fd, r->request_body->temp_file->file.fd);
    }

    return (rlim_t) fd;
}


/* Returns the directive whose share is exceeded, or NULL. */

static const char *
ngx_queues_gate_shortage(ngx_uint_t connections, rlim_t files, ngx_uint_t share)
{
    struct rlimit  limit;

    if (connections > ngx_cycle->connection_n * share / 16) {
        return "worker_connections";
    }

    if (getrlimit(RLIMIT_NOFILE, &limit) == 0
        && files > limit.rlim_cur / 16 * share)
    {
        return "worker_rlimit_nofile";
    }

    return NULL;
}


static ngx_uint_t
ngx_queues_gate_affords(ngx_queues_gate_request_t *gated, const char *shortage)
{
    ngx_http_request_t *r = gated->request;

    if (shortage == NULL) {
        return 1;
    }

    ngx_log_error(NGX_LOG_ERR, r->connection->log, 0,
                  "gate \"%V\" rejected the request: the worker keeps a "
                  "quarter of its connections and open files for other "
                  "requests; to let more wait, raise \"%s\"",
                  &gated->ticket.gate->path, shortage);

    /* nginx does not close idle connections for lack of files */

    r->keepalive = 0;

    return 0;
}


static ngx_uint_t
ngx_queues_gate_has_few_waiters(ngx_http_request_t *r)
{
    ngx_uint_t               waiters;
    ngx_queues_gate_t       *gate;
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_get_module_main_conf(r, ngx_queues_module);
    waiters = 0;

    for (gate = qmcf->gates; gate; gate = gate->next) {
        waiters += gate->row->waiting;
    }

    return ngx_queues_gate_shortage(waiters, waiters,
                                    NGX_QUEUES_GATE_FEW_WAITERS)
           == NULL;
}


ngx_uint_t
ngx_queues_gate_affords_wait(ngx_queues_gate_request_t *gated)
{
    rlim_t       files;
    ngx_uint_t   busy;
    const char  *shortage;

    files = ngx_queues_gate_used_files(gated->request);
    busy = ngx_queues_gate_used_connections();

    shortage = ngx_queues_gate_shortage(busy, files,
                                        NGX_QUEUES_GATE_FURTHER_SHARE);

    if (shortage
        && !(gated->conf->group
             && ngx_queues_ticket_follows_group(&gated->ticket)))
    {
        shortage = ngx_queues_gate_shortage(busy, files, NGX_QUEUES_GATE_SHARE);
    }

    if (shortage && ngx_queues_gate_has_few_waiters(gated->request)) {
        shortage = ngx_queues_gate_shortage(busy, 0,
                                            NGX_QUEUES_GATE_MAX_CONNECTIONS);

        if (shortage == NULL) {
            shortage = ngx_queues_gate_shortage(0, files,
                                                NGX_QUEUES_GATE_MAX_FILES);
        }
    }

    return ngx_queues_gate_affords(gated, shortage);
}


ngx_uint_t
ngx_queues_gate_affords_lock_wait(ngx_http_request_t *r)
{
    return ngx_queues_gate_shortage(ngx_queues_gate_used_connections(),
                                    ngx_queues_gate_used_files(r),
                                    NGX_QUEUES_GATE_FURTHER_SHARE)
           == NULL;
}


/*
 * Slots may use the reserve that waiters leave, so only they are counted.  Each
 * needs two connections.
 */

ngx_uint_t
ngx_queues_gate_affords_reconnect(ngx_queues_gate_request_t *gated)
{
    ngx_uint_t               connections;
    ngx_queues_gate_t       *gate;
    ngx_queues_conf_main_t  *qmcf;

    qmcf = ngx_http_get_module_main_conf(gated->request, ngx_queues_module);
    connections = 0;

    for (gate = qmcf->gates; gate; gate = gate->next) {
        connections += 2 * (ngx_uint_t) gate->row->running;
    }

    return ngx_queues_gate_affords(gated,
                              ngx_queues_gate_shortage(connections, connections,
                                                       NGX_QUEUES_GATE_SHARE));
}
