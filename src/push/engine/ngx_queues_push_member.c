
#include "ngx_queues_push_ability.h"
#include "../../base/crypto/ngx_queues_base_siphash.h"
#include "../../store/global/ngx_queues_store_global.h"


#define NGX_QUEUES_PUSH_PAGE         500     /* projects of a reply */

/* all in ms */
#define NGX_QUEUES_PUSH_JOIN         2000    /* a third of a lease */
#define NGX_QUEUES_PUSH_JOIN_GAP     50      /* between two, after hints */
#define NGX_QUEUES_PUSH_JOIN_LATE    10      /* after the end of a lease */


typedef struct {
    ngx_event_t    timer;        /* of the next join */
    ngx_msec_t     called;       /* the last one */
    ngx_str_t     *key;          /* of the last join */
    uint64_t       since;
    ngx_uint_t     failures;     /* in a row */
    const char    *problem;      /* the last of them logged */

    uint64_t      *hashes;       /* of the names of all */
    ngx_uint_t     n;
    uint64_t       own;

    unsigned       calling:1;
    unsigned       again:1;      /* a hint came meanwhile */
    unsigned       switched:1;   /* to or from the standby */
    unsigned       joined:1;     /* it is one of them */
} ngx_queues_push_members_t;


static void ngx_queues_push_member_handler(ngx_event_t *ev);
static void ngx_queues_push_member_at(ngx_msec_t ms);
static void ngx_queues_push_member_done(void *data,
    ngx_queues_store_result_t *result);
static void ngx_queues_push_member_next(ngx_queues_store_joined_t *reply);
static ngx_int_t ngx_queues_push_member_set(ngx_queues_store_joined_t *reply);
static int ngx_libc_cdecl ngx_queues_push_member_order(const void *one,
    const void *two);
static uint64_t ngx_queues_push_member_hash(ngx_str_t *text);
static uint64_t ngx_queues_push_member_mix(uint64_t project, uint64_t member);


static ngx_queues_push_members_t  ngx_queues_push_members;


void
ngx_queues_push_member_init(void)
{
    ngx_queues_push_members_t  *m;

    m = &ngx_queues_push_members;

    m->own = ngx_queues_push_member_hash(&ngx_queues_push_engine.worker);

    ngx_queues_push_event(&m->timer, ngx_queues_push_member_handler, NULL);

    ngx_add_timer(&m->timer, 1);
}


void
ngx_queues_push_member_exit(void)
{
    ngx_queues_net_event_cancel(&ngx_queues_push_members.timer);
    ngx_free(ngx_queues_push_members.hashes);

    ngx_queues_push_engine.listed = 0;
}


void
ngx_queues_push_member_wake(void)
{
    ngx_msec_t                  gone;
    ngx_queues_push_members_t  *m;

    m = &ngx_queues_push_members;

    if (m->calling) {
        m->again = 1;
        return;
    }

    gone = ngx_current_msec - m->called;

    ngx_queues_push_member_at(gone < NGX_QUEUES_PUSH_JOIN_GAP
                              ? NGX_QUEUES_PUSH_JOIN_GAP - gone : 1);
}


/* the earlier one of this moment and that which is set */

static void
ngx_queues_push_member_at(ngx_msec_t ms)
{
    ngx_event_t  *ev;

    ev = &ngx_queues_push_members.timer;

    if (ev->timer_set
        && (ngx_msec_int_t) (ev->timer.key - (ngx_current_msec + ms)) <= 0)
    {
        return;
    }

    ngx_queues_push_timer(ev, ms);
}


static void
ngx_queues_push_member_handler(ngx_event_t *ev)
{
    ngx_queues_store_join_t     args;
    ngx_queues_push_members_t  *m;

    m = &ngx_queues_push_members;

    if (ngx_queues_push_engine.draining) {
        return;
    }

    if (m->calling) {
        m->again = 1;
        return;
    }

    if (m->key != ngx_queues_store_push_key()) {
        m->key = ngx_queues_store_push_key();
        m->since = 0;
        m->switched = 1;
    }

    /* until hints come, the timer is what there is */

    (void) ngx_queues_store_watch(m->key);

    m->called = ngx_current_msec;

    args.worker = ngx_queues_push_engine.worker;
    args.since = m->since;
    args.limit = NGX_QUEUES_PUSH_PAGE;
    args.impaired = ngx_queues_fault_impairs_reads();

    if (ngx_queues_store_push_join(m->key, &args, ngx_queues_push_member_done,
                                   m)
        != NGX_OK)
    {
        ngx_queues_push_member_at(NGX_QUEUES_PUSH_BACKOFF);
        return;
    }

    m->calling = 1;
    m->again = 0;
}


static void
ngx_queues_push_member_done(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_store_joined_t *reply = result->reply;

    ngx_uint_t                        i;
    ngx_queues_push_members_t        *m;
    ngx_queues_store_push_project_t  *projects;

    m = &ngx_queues_push_members;

    m->calling = 0;

    if (ngx_queues_push_engine.draining) {
        return;
    }

    if (result->code != NGX_QUEUES_STORE_OK) {

        m->failures++;

        if (!ngx_queues_store_is_outage(result)
            && ngx_queues_push_is_new_problem(&m->problem,
                                              ngx_queues_store_reason(result)))
        {
            ngx_log_error(NGX_LOG_ERR, ngx_cycle->log, 0,
                          "worker could not register for push delivery: %s "
                          "(other workers take over)",
                          m->problem);
        }

        ngx_queues_push_member_at(ngx_queues_push_backoff(
                                               ngx_min(m->failures, 4)));
        return;
    }

    m->failures = 0;
    m->problem = NULL;
    projects = reply->projects.elts;

    if (ngx_queues_push_member_set(reply) != NGX_OK) {
        ngx_queues_push_member_at(NGX_QUEUES_PUSH_BACKOFF);
        return;
    }

    if (m->switched || reply->since < m->since) {
        m->switched = 0;
        ngx_queues_push_projects_lost();
    }

    for (i = 0; i < reply->projects.nelts; i++) {
        if (ngx_queues_push_project_told(&projects[i].root,
                                         (int64_t) projects[i].active)
            != NGX_OK)
        {
            ngx_queues_push_member_at(NGX_QUEUES_PUSH_BACKOFF);
            return;
        }
    }

    m->since = reply->since;

    if (reply->more) {
        ngx_queues_push_member_at(1);
        return;
    }

    ngx_queues_push_engine.listed = 1;

    ngx_queues_push_member_next(reply);
}


/* when the lease of one that has died ends, it is noticed at once */

static void
ngx_queues_push_member_next(ngx_queues_store_joined_t *reply)
{
    ngx_msec_t  ms;

    if (ngx_queues_push_members.again) {
        ngx_queues_push_member_at(NGX_QUEUES_PUSH_JOIN_GAP);
        return;
    }

    ms = NGX_QUEUES_PUSH_JOIN;

    if (reply->next_expiry >= 0
        && reply->next_expiry < (int64_t) ms - NGX_QUEUES_PUSH_JOIN_LATE)
    {
        ms = (ngx_msec_t) reply->next_expiry + NGX_QUEUES_PUSH_JOIN_LATE;
    }

    ngx_queues_push_member_at(ms);
}


static ngx_int_t
ngx_queues_push_member_set(ngx_queues_store_joined_t *reply)
{
    ngx_str_t *workers = reply->workers.elts;

    uint64_t                   *hashes;
    ngx_uint_t                  i, joined, mixed;
    ngx_queues_push_members_t  *m;

    m = &ngx_queues_push_members;

    hashes = ngx_alloc((reply->workers.nelts + 1) * sizeof(uint64_t),
                       ngx_cycle->log);
    if (hashes == NULL) {
        return NGX_ERROR;
    }

    joined = 0;

    for (i = 0; i < reply->workers.nelts; i++) {
        hashes[i] = ngx_queues_push_member_hash(&workers[i]);
        joined |= (hashes[i] == m->own);
    }

    ngx_qsort(hashes, reply->workers.nelts, sizeof(uint64_t),
              ngx_queues_push_member_order);

    mixed = reply->impaired
            || ngx_queues_push_abilities_differ(workers, reply->workers.nelts);

    if (m->hashes && m->n == reply->workers.nelts && m->joined == joined
        && mixed == ngx_queues_push_engine.mixed
        && ngx_memcmp(m->hashes, hashes, m->n * sizeof(uint64_t)) == 0)
    {
        ngx_free(hashes);
        return NGX_OK;
    }

    ngx_free(m->hashes);

    m->hashes = hashes;
    m->n = reply->workers.nelts;
    m->joined = joined;

    ngx_queues_push_engine.mixed = mixed;
    ngx_queues_push_engine.others_sign =
        ngx_queues_push_others_may_sign(workers, reply->workers.nelts);

    ngx_queues_push_projects_share();

    return NGX_OK;
}


static int ngx_libc_cdecl
ngx_queues_push_member_order(const void *one, const void *two)
{
    uint64_t  a, b;

    a = *(const uint64_t *) one;
    b = *(const uint64_t *) two;

    return (a > b) - (a < b);
}


/*
 * All workers rank all members of a project in the same way, another one for
 * each project: so what is left of the division is spread over them, and
 * nobody has to say who has what.
 */

ngx_uint_t
ngx_queues_push_member_share(ngx_str_t *root, int64_t active)
{
    uint64_t                    project, own;
    ngx_uint_t                  i, rank, rest;
    ngx_queues_push_members_t  *m;

    m = &ngx_queues_push_members;

    if (!m->joined || active <= 0) {
        return 0;
    }

    rest = active % m->n;

    if (rest == 0) {
        return active / m->n;
    }

    project = ngx_queues_push_member_hash(root);
    own = ngx_queues_push_member_mix(project, m->own);
    rank = 0;

    for (i = 0; i < m->n; i++) {
        rank += (ngx_queues_push_member_mix(project, m->hashes[i]) < own);
    }

    return active / m->n + (rank < rest);
}


/* with a key that all have: those who choose names gain nothing by it */

static uint64_t
ngx_queues_push_member_hash(ngx_str_t *text)
{
    static const u_char  key[NGX_QUEUES_BASE_SIPHASH_KEY] = "ngx_queues push";

    return ngx_queues_base_siphash(key, text->data, text->len);
}


/* each step can be undone, so two members never meet */

static uint64_t
ngx_queues_push_member_mix(uint64_t project, uint64_t member)
{
    uint64_t  n;

    n = project ^ member;

    n = (n ^ (n >> 30)) * 0xbf58476d1ce4e5b9ULL;
    n = (n ^ (n >> 27)) * 0x94d049bb133111ebULL;

    return n ^ (n >> 31);
}


void
ngx_queues_push_member_leave(void)
{
    /* where it fails, the lease ends by itself */

    (void) ngx_queues_store_push_leave(ngx_queues_store_push_key(),
                                       &ngx_queues_push_engine.worker,
                                       ngx_queues_store_background_done,
                                       "unregister a delivery worker");
}
