
/* The messages that a scan selected. */

#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <stdlib.h>
#include <string.h>


queuectl_exit_e
queuectl_matches_add(queuectl_matches_t *matches, queuectl_span_t message)
{
    queuectl_buf_t    text = { 0 }, detail = { 0 };
    queuectl_match_t  match = { .position = matches->added++ };

    queuectl_json_member_text(message, "messageId", &text);

    if (text.len != sizeof(match.id) - 1) {
        queuectl_error("the response has a message without a valid id");
        queuectl_buf_free(&text);
        return QUEUECTL_FAILED;
    }

    memcpy(match.id, text.data, text.len);
    queuectl_buf_clear(&text);

    match.is_dead_letter = queuectl_message_time(message, &text);
    snprintf(match.time, sizeof(match.time), "%s", text.len ? text.data : "");
    queuectl_buf_clear(&text);

    if (queuectl_json_member_text(message, "nextAttemptAt", &text)) {
        snprintf(match.retry_time, sizeof(match.retry_time), "%.19sZ",
                 text.data);

    } else {
        match.is_running = queuectl_json_member_is(message, "state",
                                                   "inFlight");
    }

    queuectl_buf_free(&text);

    if (matches->detail) {
        matches->detail(message, &detail);
        match.detail = queuectl_copy(detail.data, detail.len);
        queuectl_buf_free(&detail);
    }

    if (matches->n == matches->size) {
        queuectl_matches_sort(matches); /* frees what --newest will not print */

        matches->size = 2 * matches->n + 100;
        matches->items = queuectl_grow(matches->items, matches->size,
                                       sizeof(queuectl_match_t));
    }

    matches->items[matches->n++] = match;

    return QUEUECTL_OK;
}


static int
queuectl_matches_by_position(const void *one, const void *two)
{
    const queuectl_match_t  *a = one, *b = two;

    return (a->position > b->position) - (a->position < b->position);
}


static int
queuectl_matches_by_id(const void *one, const void *two)
{
    const queuectl_match_t  *a = one, *b = two;

    int  order = strcmp(a->id, b->id);

    return order ? order : queuectl_matches_by_position(a, b);
}


static int
queuectl_matches_by_newest(const void *one, const void *two)
{
    const queuectl_match_t  *a = one, *b = two;

    int  order = strcmp(b->time, a->time);

    return order ? order : queuectl_matches_by_position(b, a);
}


void
queuectl_matches_sort(queuectl_matches_t *matches)
{
    size_t             i, n;
    queuectl_match_t  *items;

    items = matches->items;

    if (matches->n == 0) {
        return;
    }

    qsort(items, matches->n, sizeof(*items), queuectl_matches_by_id);

    for (i = n = 1; i < matches->n; i++) {
        if (strcmp(items[i].id, items[n - 1].id) == 0) {
            free(items[i].detail);

        } else {
            items[n++] = items[i];
        }
    }

    qsort(items, n, sizeof(*items),
          matches->newest ? queuectl_matches_by_newest
                          : queuectl_matches_by_position);

    while (matches->newest && n > (size_t) matches->newest) {
        free(items[--n].detail);
    }

    matches->n = n;
}


void
queuectl_matches_sort_by_id(queuectl_matches_t *matches)
{
    if (matches->n) {
        qsort(matches->items, matches->n, sizeof(queuectl_match_t),
              queuectl_matches_by_id);
    }
}


void
queuectl_matches_free(queuectl_matches_t *matches)
{
    while (matches->n) {
        free(matches->items[--matches->n].detail);
    }

    free(matches->items);
}
