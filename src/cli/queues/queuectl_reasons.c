
/* Groups failed messages by reason. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>


typedef struct {
    const char  *key;
    const char  *first;
    const char  *last;
    const char  *first_dead_letter;     /* NULL if all were sent directly */
    const char  *next_retry;            /* NULL if none is waiting */
    long long    count;
    long long    waiting;
    long long    running;
} queuectl_reason_t;


static const char *const  queuectl_reasons_headings[] = {
    "ID", ">COUNT", "FIRST", "LAST", "FIRST EXPIRES", "REASON"
};

/* if any message waits for a retry */

static const char *const  queuectl_reasons_retry_headings[] = {
    "ID", ">COUNT", ">WAITING", ">RUNNING", "NEXT RETRY", "REASON"
};


void
queuectl_message_reason_key(queuectl_span_t message, queuectl_buf_t *key)
{
    queuectl_buf_t  reason = { 0 };

    queuectl_json_text(queuectl_message_reason(message), &reason);
    queuectl_reason_key(queuectl_buf_span(&reason), key);
    queuectl_buf_free(&reason);
}


/* 48 bits of FNV-1a: a key can be too long to type */

void
queuectl_reason_id(const char *key, char id[QUEUECTL_REASON_ID_SIZE])
{
    unsigned long long  hash;

    for (hash = 0xcbf29ce484222325; *key; key++) {
        hash = (hash ^ (unsigned char) *key) * 0x100000001b3;
    }

    snprintf(id, QUEUECTL_REASON_ID_SIZE, "%012llx",
             (hash ^ hash >> 48) & 0xffffffffffff);
}


static int
queuectl_reasons_by_key(const void *one, const void *two)
{
    const queuectl_match_t  *a = one, *b = two;

    int  order = strcmp(a->detail, b->detail);

    return order ? order : strcmp(a->time, b->time);
}


static int
queuectl_reasons_by_count(const void *one, const void *two)
{
    const queuectl_reason_t  *a = one, *b = two;

    return a->count == b->count ? strcmp(a->key, b->key)
           : a->count > b->count ? -1 : 1;
}


/* returns the number of groups */

static size_t
queuectl_reasons_group(queuectl_matches_t *matches, queuectl_reason_t *groups)
{
    size_t              i, n;
    queuectl_match_t   *match;
    queuectl_reason_t  *group;

    qsort(matches->items, matches->n, sizeof(*match), queuectl_reasons_by_key);

    for (i = n = 0; i < matches->n; i++) {
        match = &matches->items[i];

        if (n == 0 || strcmp(groups[n - 1].key, match->detail) != 0) {
            groups[n++] = (queuectl_reason_t) { .key = match->detail,
                                                .first = match->time };
        }

        group = &groups[n - 1];
        group->last = match->time;
        group->count++;
        group->running += match->is_running;

        if (match->retry_time[0]
            && (group->waiting++ == 0
                || strcmp(match->retry_time, group->next_retry) < 0))
        {
            group->next_retry = match->retry_time;
        }

        if (match->is_dead_letter && group->first_dead_letter == NULL) {
            group->first_dead_letter = match->time;
        }
    }

    qsort(groups, n, sizeof(*groups), queuectl_reasons_by_count);

    return n;
}


static const char *
queuectl_reasons_label(const queuectl_reason_t *group)
{
    if (group->key[0]) {
        return group->key;
    }

    if (group->waiting == 0 || group->first_dead_letter) {
        return "(no reason)";
    }

    /* without --state, the group also has the jobs that never failed */

    return group->waiting == group->count
           ? "(" QUEUECTL_POSTPONED ")"
           : "(no reason; the waiting jobs were " QUEUECTL_POSTPONED ")";
}


static void
queuectl_reasons_print(queuectl_t *q, queuectl_reason_t *group,
    long long retention, queuectl_table_t *table)
{
    char            id[QUEUECTL_REASON_ID_SIZE];
    char            expiry[QUEUECTL_TIME_SIZE] = "";
    time_t          expires;
    struct tm       tm = { 0 };
    queuectl_buf_t  json = { 0 };

    static const char  format[] = QUEUECTL_TIME_FORMAT;

    queuectl_reason_id(group->key, id);

    if (retention && group->first_dead_letter
        && strptime(group->first_dead_letter, format, &tm))
    {
        expires = timegm(&tm) + retention;

        if (!gmtime_r(&expires, &tm)
            || !strftime(expiry, sizeof(expiry), format, &tm))
        {
            expiry[0] = '\0';
        }
    }

    if (!q->json) {
        queuectl_table_add(table, id);
        queuectl_table_print_cell(table, "%lld", group->count);

        if (table->headings == queuectl_reasons_retry_headings) {
            queuectl_table_print_cell(table, "%lld", group->waiting);
            queuectl_table_print_cell(table, "%lld", group->running);
            queuectl_table_add(table, group->waiting ? group->next_retry : "-");

        } else {
            queuectl_table_add(table, group->first);
            queuectl_table_add(table, group->last);
            queuectl_table_add(table, expiry[0] ? expiry : "-");
        }

        queuectl_table_add(table, queuectl_reasons_label(group));
        return;
    }

    queuectl_buf_text(&json, "{");
    queuectl_buf_member_text(&json, "id", id);
    queuectl_buf_member_text(&json, "reason", group->key);
    queuectl_buf_member_number(&json, "count", group->count);
    queuectl_buf_member_text(&json, "firstAt", group->first);
    queuectl_buf_member_text(&json, "lastAt", group->last);
    queuectl_buf_member_number(&json, "waiting", group->waiting);
    queuectl_buf_member_number(&json, "running", group->running);

    if (group->waiting) {
        queuectl_buf_member_text(&json, "nextAttemptAt", group->next_retry);
    }

    if (expiry[0]) {
        queuectl_buf_member_text(&json, "firstExpiresAt", expiry);
    }

    queuectl_out_object(&json);
}


static void
queuectl_reasons_table(queuectl_table_t *table, queuectl_reason_t *groups,
    size_t n)
{
    size_t  i;

    for (i = 0; i < n; i++) {
        if (groups[i].waiting) {
            queuectl_table_init(table, queuectl_reasons_retry_headings,
                                sizeof(queuectl_reasons_retry_headings)
                                / sizeof(char *));
            return;
        }
    }

    queuectl_table_init(table, queuectl_reasons_headings,
                        sizeof(queuectl_reasons_headings) / sizeof(char *));
}


queuectl_exit_e
queuectl_reasons(queuectl_t *q)
{
    size_t               i, n;
    long long            retention;
    queuectl_exit_e      rc;
    queuectl_table_t     table;
    queuectl_reason_t   *groups;
    queuectl_matches_t   matches = { .detail = queuectl_message_reason_key };

    rc = queuectl_scan_matches(q, &matches);

    if (rc == QUEUECTL_OK && matches.n) {
        groups = queuectl_grow(NULL, matches.n, sizeof(*groups));
        n = queuectl_reasons_group(&matches, groups);
        retention = queuectl_queue_number(q, 0, "retentionSeconds");

        queuectl_reasons_table(&table, groups, n);

        for (i = 0; i < n; i++) {
            queuectl_reasons_print(q, &groups[i], retention, &table);
        }

        queuectl_table_end(q, &table);
        free(groups);

        queuectl_dead_letters_note(q, q->arguments[0]);
    }

    queuectl_matches_free(&matches);

    return rc;
}
