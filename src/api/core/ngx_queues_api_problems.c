
#include "ngx_queues_api_problems.h"
#include "../../redis/checks/ngx_queues_redis_findings.h"
#include "../../store/spool/ngx_queues_store_spool.h"


/* the order within a severity; the rules in Lua count from 1 */
#define NGX_QUEUES_PROBLEM_FIRST  0
#define NGX_QUEUES_PROBLEM_LAST   99

#define ngx_queues_problem_rank(problem)                                      \
    (((problem)->severity + (problem)->is_minor)                              \
     * (NGX_QUEUES_PROBLEM_LAST + 1) + (problem)->order)

#define ngx_queues_problem(code_, title_, SEVERITY, ORDER, message_, advice_) \
    { .code = ngx_string(code_), .title = ngx_string(title_),                 \
      .severity = NGX_QUEUES_SEVERITY_##SEVERITY,                             \
      .order = NGX_QUEUES_PROBLEM_##ORDER,                                    \
      .message = ngx_string(message_), .advice = ngx_string(advice_) }

#define ngx_queues_problem_shared(code_, title_, SEVERITY, message_)          \
    { .code = ngx_string(code_), .title = ngx_string(title_),                 \
      .severity = NGX_QUEUES_SEVERITY_##SEVERITY,                             \
      .order = NGX_QUEUES_PROBLEM_FIRST, .scope = ngx_string("shared"),       \
      .message = ngx_string(message_),                                        \
      .advice = ngx_string("The operator finds the cause and the fix with "   \
                           "\"queuectl doctor\", which needs the "            \
                           "permission queues.diagnostics.") }

#define ngx_queues_problem_is_shared(problem)                                 \
    ngx_queues_text_is(&(problem)->scope, "shared")


const ngx_str_t  ngx_queues_api_severities[NGX_QUEUES_NSEVERITIES] = {
    ngx_string("error"), ngx_string("warning"), ngx_string("info")
};

ngx_queues_api_is_archive_t  *ngx_queues_api_is_archive;


/* The message of these follows the counts of the requests. */

static const ngx_queues_store_problem_t  ngx_queues_problems_of_sends[] = {
    [NGX_QUEUES_CAUSE_OTHER] = ngx_queues_problem("sends_rejected",
        "Sends are rejected", ERROR, LAST, "were rejected",
        "Correct the cause. The senders must send those messages again."),

    [NGX_QUEUES_CAUSE_SIGNATURE] = ngx_queues_problem("signatures_rejected",
        "Signatures are rejected", ERROR, FIRST, "were rejected",
        "Compare \"queues_signature\" with the provider's settings. Then have "
        "the provider resend, because some do not retry."),

    /* no error, because anyone who knows a queue's name can cause it */
    [NGX_QUEUES_CAUSE_CREDENTIAL] = ngx_queues_problem("senders_denied",
        "Senders are denied", WARNING, FIRST, "were rejected",
        "If the senders are yours, check their keys and permissions."),

    [NGX_QUEUES_CAUSE_PROJECT_FULL] = ngx_queues_problem("project_full",
        "Project is full", ERROR, FIRST, "were rejected",
        "Drain or purge the project's largest queues, or raise "
        "\"queues_project_limit\"."),

    [NGX_QUEUES_CAUSE_QUEUE_FULL] = ngx_queues_problem("sends_rejected",
        "Sends are rejected", ERROR, LAST, "were rejected",
        "Make room in the queue. The senders must send those messages again."),

    [NGX_QUEUES_CAUSE_REDIS_FULL] = ngx_queues_problem("sends_rejected",
        "Sends are rejected", ERROR, LAST, "were rejected",
        "Make room in Redis. The senders must send those messages again.")
};

/* Any tenant can read these, so they name no setting or server. */

static const ngx_queues_store_problem_t  ngx_queues_problems_of_redis[] = {
    [NGX_QUEUES_REDIS_SENDS_UNCONFIRMED] = ngx_queues_problem_shared(
        "sends_rejected", "Sends are rejected", ERROR,
        "Redis cannot confirm new messages, so all sends to this project wait, "
        "and can get 503."),

    [NGX_QUEUES_REDIS_SENDS_REJECTED] = ngx_queues_problem_shared(
        "sends_rejected", "Sends are rejected", ERROR,
        "Redis cannot keep new messages, so all sends to this project get 503.")
};

static const ngx_queues_store_problem_t  ngx_queues_problem_spooled =
    ngx_queues_problem_shared("sends_spooled", "Sends are spooled", WARNING,
        "Redis cannot take new messages. Webhooks wait in this node's spool "
        "until it can, but sends through an API are not spooled.");


static const ngx_queues_store_problem_t  ngx_queues_problem_recent =
    ngx_queues_problem("recent_rejections", "Recent rejections", INFO, LAST,
        "were rejected",
        "If those requests matter, check that their senders retried.");

static const ngx_queues_store_problem_t  ngx_queues_problem_application =
    ngx_queues_problem("application_failing", "Application is failing", ERROR,
        FIRST, "failed", "Check the application, and nginx's error log. "
        "Abandoned long polls also count, so give their location "
        "\"queues_wait off\".");

static const ngx_queues_store_problem_t  ngx_queues_problem_admission =
    ngx_queues_problem("requests_rejected", "Requests are rejected", ERROR,
        FIRST, "got no slot",
        "Check the application. If it can take more requests, raise the "
        "gate's limits. If clients give up, set a \"busy_timeout=\" below "
        "their timeout. If nginx's error log shows that long polls hold the "
        "slots, give their location \"queues_wait off\".");


static const ngx_queues_store_problem_t  ngx_queues_problem_unreachable =
    ngx_queues_problem("application_failing", "Application is failing", ERROR,
        FIRST, "Requests have been reconnecting to the application for at "
        "least 10 seconds.", "Start the application, and check nginx's error "
        "log.");

static const ngx_queues_store_problem_t  ngx_queues_problem_gate_full =
    ngx_queues_problem("full", "Full", ERROR, LAST,
        "The gate has reached its limit of waiting requests, so further ones "
        "get 503.", "Check the application, or raise the gate's limits.");

static const ngx_queues_store_problem_t  ngx_queues_problem_gate_paused =
    ngx_queues_problem("paused", "Paused", WARNING, FIRST,
        "Requests wait until the gate is resumed. Push deliveries continue.",
        "Resume it before the waiting requests time out.");


static void
ngx_queues_api_problem_add(ngx_queues_api_problems_t *problems,
    const ngx_queues_store_problem_t *problem)
{
    ngx_uint_t  i;

    if (problems->nelts == NGX_QUEUES_API_PROBLEMS_MAX
        || problem->severity >= NGX_QUEUES_NSEVERITIES)
    {
        return;
    }

    for (i = problems->nelts++;
         i > 0 && ngx_queues_problem_rank(&problems->elts[i - 1])
                  > ngx_queues_problem_rank(problem);
         i--)
    {
        problems->elts[i] = problems->elts[i - 1];
    }

    problems->elts[i] = *problem;
}


static void
ngx_queues_api_problem_add_traffic(ngx_queues_api_problems_t *problems,
    const ngx_queues_store_problem_t *kind, ngx_queues_traffic_t *traffic)
{
    u_char                      *start, *end;
    ngx_queues_store_problem_t   problem;

    start = problems->messages + problems->used;
    end = ngx_snprintf(start, sizeof(problems->messages) - problems->used,
                       "%uL of the last %uL requests on this node %V. The "
                       "latest: %s", traffic->series.failed,
                       traffic->series.total, &kind->message, traffic->message);

    problem = *kind;
    problem.message = (ngx_str_t) { end - start, start };
    problems->used += problem.message.len;

    ngx_queues_api_problem_add(problems, &problem);
}


/*
 * The problem that stops all sends to the queue, or NULL.  The verdict starts
 * with that of redis/problems/shared.lua, if there is one.
 */

static const ngx_queues_store_problem_t *
ngx_queues_api_shared_problem(ngx_queues_api_checked_t *queue)
{
    const ngx_queues_store_problem_t *problem = queue->verdict->problems.elts;

    ngx_queues_redis_sends_e   sends;
    ngx_queues_spool_status_t  spool;

    sends = ngx_queues_redis_sends_state(&queue->root);

    if (sends != NGX_QUEUES_REDIS_SENDS_WORK) {
        problem = &ngx_queues_problems_of_redis[sends];

    } else if (queue->verdict->problems.nelts == 0
               || !ngx_queues_problem_is_shared(problem))
    {
        problem = NULL;

    } else if (ngx_queues_text_is(&problem->code, "project_full")) {
        return problem;             /* the spool does not cover that limit */
    }

    if (queue->name.len == 0
        || !ngx_queues_spool_inbox_status(&queue->project, &queue->name, &spool)
        || ngx_queues_spool_is_unusable())
    {
        return problem;
    }

    /* an inbox stops before Redis is full for the other senders */

    return problem || (spool.unstored_messages
                       && spool.oldest_age >= NGX_QUEUES_SPOOL_LATE)
           ? &ngx_queues_problem_spooled : NULL;
}


/* Whether a shared problem already reports the rejections with this cause. */

static ngx_uint_t
ngx_queues_api_problem_explains(const ngx_queues_store_problem_t *shared,
    ngx_queues_cause_e cause)
{
    return shared && shared != &ngx_queues_problem_spooled
           && (cause == NGX_QUEUES_CAUSE_OTHER
               || cause == NGX_QUEUES_CAUSE_REDIS_FULL
               || cause == NGX_QUEUES_CAUSE_PROJECT_FULL);
}


static ngx_uint_t
ngx_queues_api_verdict_is_full(ngx_queues_store_verdict_t *verdict)
{
    ngx_queues_store_problem_t *stored = verdict->problems.elts;

    ngx_uint_t  i;

    for (i = 0; i < verdict->problems.nelts; i++) {
        if (ngx_queues_text_is(&stored[i].code, "full")) {
            return 1;
        }
    }

    return 0;
}


static void
ngx_queues_api_problem_add_sends(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_checked_t *queue, const ngx_queues_store_problem_t *shared,
    ngx_queues_api_problems_t *problems)
{
    ngx_uint_t                 i;
    ngx_queues_traffic_t       traffic, worst_traffic;
    ngx_queues_series_state_e  state, worst;

    /* senders can use a queue's name or id, and publishers use the topic */

    ngx_queues_traffic_key_t  keys[] = {
        { NGX_QUEUES_TRAFFIC_QUEUE, queue->project, queue->name },
        { NGX_QUEUES_TRAFFIC_QUEUE_ID, queue->project,
          queue->verdict->queue_id },
        { NGX_QUEUES_TRAFFIC_TOPIC, queue->project, queue->verdict->topic },
        { NGX_QUEUES_TRAFFIC_UNSIGNED, queue->project, queue->name }
    };

    worst = NGX_QUEUES_SERIES_QUIET;

    for (i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        if (keys[i].name.len == 0) {
            continue;
        }

        state = ngx_queues_traffic_read(qmcf, &keys[i], &traffic);

        /* they are from scanners, unless a new inbox has the wrong scheme */

        if (keys[i].kind == NGX_QUEUES_TRAFFIC_UNSIGNED) {
            state = queue->totals->sent
                    ? NGX_QUEUES_SERIES_QUIET
                    : ngx_min(state, NGX_QUEUES_SERIES_SOME_FAILED);
        }

        /* "full" already reports these rejections, and can be minor */

        if (state == NGX_QUEUES_SERIES_FAILING
            && traffic.series.cause == NGX_QUEUES_CAUSE_QUEUE_FULL
            && ngx_queues_api_verdict_is_full(queue->verdict))
        {
            continue;
        }

        if (state > worst
            && !ngx_queues_api_problem_explains(shared, traffic.series.cause))
        {
            worst = state;
            worst_traffic = traffic;
        }
    }

    if (worst != NGX_QUEUES_SERIES_QUIET) {
        ngx_queues_api_problem_add_traffic(problems,
                     worst == NGX_QUEUES_SERIES_FAILING
                     ? &ngx_queues_problems_of_sends[worst_traffic.series.cause]
                     : &ngx_queues_problem_recent, &worst_traffic);
    }
}


static ngx_uint_t
ngx_queues_api_problem_is_omitted(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_checked_t *queue, ngx_str_t *scope)
{
    if (ngx_queues_text_is(scope, "push")) {
        return queue->hides_push;
    }

    if (ngx_queues_text_is(scope, "unsampled")) {
        return !qmcf->history;
    }

    /* nginx.conf does not show the consumers that use an API */

    return ngx_queues_text_is(scope, "backlog")
           && !queue->verdict->is_pushed && queue->totals->acknowledged == 0
           && ngx_queues_api_is_archive(qmcf, &queue->root, &queue->name);
}


void
ngx_queues_api_queue_problems(ngx_queues_conf_main_t *qmcf,
    ngx_queues_api_checked_t *queue, ngx_queues_api_problems_t *problems)
{
    ngx_queues_store_problem_t *stored = queue->verdict->problems.elts;

    ngx_uint_t                         i;
    const ngx_queues_store_problem_t  *shared;

    problems->nelts = 0;
    problems->used = 0;

    shared = queue->omits_shared ? NULL : ngx_queues_api_shared_problem(queue);

    if (shared) {
        ngx_queues_api_problem_add(problems, shared);
    }

    ngx_queues_api_problem_add_sends(qmcf, queue, shared, problems);

    for (i = 0; i < queue->verdict->problems.nelts; i++) {
        if (!ngx_queues_problem_is_shared(&stored[i])
            && !ngx_queues_api_problem_is_omitted(qmcf, queue, &stored[i].scope))
        {
            ngx_queues_api_problem_add(problems, &stored[i]);
        }
    }
}


void
ngx_queues_api_gate_problems(ngx_queues_conf_main_t *qmcf, ngx_str_t *project,
    ngx_queues_store_gate_t *gate, ngx_queues_api_problems_t *problems)
{
    ngx_queues_traffic_t       traffic;
    ngx_queues_series_state_e  state;
    ngx_queues_traffic_key_t   key = {
        NGX_QUEUES_TRAFFIC_APPLICATION, *project, gate->name
    };

    problems->nelts = 0;
    problems->used = 0;

    if (ngx_queues_traffic_read(qmcf, &key, &traffic)
        == NGX_QUEUES_SERIES_FAILING)
    {
        ngx_queues_api_problem_add_traffic(problems,
                                    &ngx_queues_problem_application, &traffic);

    } else if (gate->unreachable_until) {
        ngx_queues_api_problem_add(problems, &ngx_queues_problem_unreachable);
    }

    key.kind = NGX_QUEUES_TRAFFIC_GATE;
    state = ngx_queues_traffic_read(qmcf, &key, &traffic);

    if (state != NGX_QUEUES_SERIES_QUIET) {
        ngx_queues_api_problem_add_traffic(problems,
                                        state == NGX_QUEUES_SERIES_FAILING
                                        ? &ngx_queues_problem_admission
                                        : &ngx_queues_problem_recent, &traffic);
    }

    if (gate->waiting >= gate->max_waiting) {
        ngx_queues_api_problem_add(problems, &ngx_queues_problem_gate_full);
    }

    if (gate->paused_until) {
        ngx_queues_api_problem_add(problems, &ngx_queues_problem_gate_paused);
    }
}


void
ngx_queues_api_problems_write(ngx_queues_json_t *out,
    ngx_queues_api_problems_t *problems)
{
    ngx_uint_t                   i;
    ngx_queues_store_problem_t  *problem;

    ngx_queues_json_array(out, "problems");

    for (i = 0; i < problems->nelts; i++) {
        problem = &problems->elts[i];

        ngx_queues_json_object(out, NULL);
        ngx_queues_json_string(out, "code", &problem->code);
        ngx_queues_json_string(out, "title", &problem->title);
        ngx_queues_json_string(out, "severity",
                               &ngx_queues_api_severities[problem->severity]);
        ngx_queues_json_uint(out, "rank", ngx_queues_problem_rank(problem));
        ngx_queues_json_string(out, "message", &problem->message);
        ngx_queues_json_string(out, "advice", &problem->advice);

        if (problem->is_minor) {
            ngx_queues_json_bool(out, "minor", 1);
        }

        if (ngx_queues_problem_is_shared(problem)) {
            ngx_queues_json_bool(out, "shared", 1);
        }

        ngx_queues_json_end_object(out);
    }

    ngx_queues_json_end_array(out);
}


void
ngx_queues_api_push_problems_write(ngx_queues_json_t *out,
    ngx_queues_store_verdict_t *verdict)
{
    ngx_queues_store_problem_t *stored = verdict->problems.elts;

    ngx_uint_t                 i;
    ngx_queues_api_problems_t  problems = { .nelts = 0 };

    for (i = 0; i < verdict->problems.nelts; i++) {
        if (ngx_queues_text_is(&stored[i].scope, "push")) {
            ngx_queues_api_problem_add(&problems, &stored[i]);
        }
    }

    ngx_queues_api_problems_write(out, &problems);
}


void
ngx_queues_api_verdict_write(ngx_queues_api_t *api, ngx_queues_json_t *out,
    ngx_str_t *name, ngx_queues_store_totals_t *totals,
    ngx_queues_store_verdict_t *verdict)
{
    u_char                     buf[NGX_INT64_LEN + sizeof(".0")];
    ngx_str_t                  change;
    ngx_queues_api_problems_t  problems;
    ngx_queues_api_checked_t   queue = {
        api->project, api->root, ngx_string(""), totals, verdict, 0, 0
    };

    static ngx_str_t  subscriptions = ngx_string("queues.subscriptions.list");

    if (name) {
        queue.name = *name;
        queue.hides_push = !ngx_queues_api_permits(api, &subscriptions, name);
    }

    if (verdict->last_expired) {
        ngx_queues_json_time(out, "lastExpiredAt", verdict->last_expired);
    }

    if (verdict->has_trend) {
        change.data = buf;
        change.len = ngx_sprintf(buf, "%.1f", (double) verdict->trend / 10)
                     - buf;

        ngx_queues_json_raw(out, "backlogChangePerMinute", &change);
    }

    ngx_queues_api_queue_problems(api->qmcf, &queue, &problems);
    ngx_queues_api_problems_write(out, &problems);

    if (queue.hides_push) {
        ngx_queues_json_bool(out, "deliveriesChecked", 0);
    }
}
