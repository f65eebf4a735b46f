
/*
 * Redrives all visible messages.  It lists them first and moves them by id,
 * because a request without ids would also move those that fail again.
 */

#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <stdlib.h>
#include <string.h>


queuectl_exit_e
queuectl_redrive_body(queuectl_t *q, queuectl_buf_t *body)
{
    queuectl_buf_text(body, "{");

    return queuectl_fields_text(q, "destination", "destinationQueueId", body);
}


/* empty unless the message is in a FIFO queue */

static void
queuectl_redrive_group(queuectl_span_t message, queuectl_buf_t *group)
{
    queuectl_buf_text(group, "");

    if (queuectl_json_get(message, "seq").len) {
        queuectl_json_member_text(message, "groupId", group);
    }
}


static int
queuectl_redrive_by_group(const void *one, const void *two)
{
    const queuectl_match_t  *a = one, *b = two;

    return strcmp(a->detail, b->detail);
}


/* Leaves out the messages that would overtake one of their group in flight. */

static queuectl_exit_e
queuectl_redrive_keep_order(queuectl_t *q, queuectl_matches_t *visible,
    long long *blocked)
{
    size_t              i, n;
    queuectl_exit_e     rc;
    queuectl_matches_t  in_flight = {
        .state = "inFlight", .is_silent = 1, .detail = queuectl_redrive_group
    };

    if (visible->n == 0 || visible->items[0].detail[0] == '\0') {
        return QUEUECTL_OK;
    }

    rc = queuectl_scan_matches(q, &in_flight);

    if (rc == QUEUECTL_OK && in_flight.n) {
        qsort(in_flight.items, in_flight.n, sizeof(queuectl_match_t),
              queuectl_redrive_by_group);

        for (i = n = 0; i < visible->n; i++) {
            if (bsearch(&visible->items[i], in_flight.items, in_flight.n,
                        sizeof(queuectl_match_t), queuectl_redrive_by_group))
            {
                free(visible->items[i].detail);

            } else {
                visible->items[n++] = visible->items[i];
            }
        }

        *blocked = (long long) (visible->n - n);
        visible->n = n;
    }

    queuectl_matches_free(&in_flight);

    return rc;
}


/* Returns whether it failed: a move is unconfirmed, or this is a source. */

static int
queuectl_redrive_report(queuectl_t *q, queuectl_bulk_t *bulk, long long blocked)
{
    if (bulk->unknown) {
        (void) queuectl_bulk_report(q, bulk);

    } else {
        queuectl_note(q, "%lld %s moved", bulk->done,
                      bulk->done == 1 ? "message" : "messages");
    }

    if (blocked + bulk->not_visible) {
        queuectl_error("%lld not moved: they, or earlier messages in their "
                       "group, are in flight in %s. Repeat the command when "
                       "those are acknowledged or visible.",
                       blocked + bulk->not_visible, q->arguments[0]);
    }

    if ((bulk->no_source
         || (bulk->matches.n == 0 && !queuectl_given(q, "destination")))
        && queuectl_redrive_explain(q, bulk->no_source) && bulk->done == 0)
    {
        return 1;
    }

    return bulk->unknown != 0;
}


queuectl_exit_e
queuectl_redrive(queuectl_t *q)
{
    long long        blocked = 0;
    queuectl_exit_e  rc;
    queuectl_bulk_t  bulk = {
        .path = "/redrive", .verb = "moved",
        .matches = { .state = "visible", .is_silent = 1,
                     .detail = queuectl_redrive_group }
    };

    rc = queuectl_redrive_body(q, &bulk.fields);
    rc = rc ? rc : queuectl_scan_matches(q, &bulk.matches);
    rc = rc ? rc : queuectl_redrive_keep_order(q, &bulk.matches, &blocked);

    if (rc == QUEUECTL_OK) {
        queuectl_destination_warn(q);
        rc = queuectl_bulk_send(q, &bulk);

        if (q->json && bulk.matches.n == 0) {
            printf("{\"moved\":0,\"remaining\":%lld,\"failed\":[]}\n", blocked);
        }

        if (queuectl_redrive_report(q, &bulk, blocked) && rc == QUEUECTL_OK) {
            rc = QUEUECTL_FAILED;
        }
    }

    queuectl_matches_free(&bulk.matches);
    queuectl_buf_free(&bulk.fields);

    return rc;
}
