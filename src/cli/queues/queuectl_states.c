
/* The values of --state. */

#include "queuectl_triage.h"

#include <string.h>


/*
 * Older nodes reject state=retrying, also in the middle of a scan, so retries
 * are picked from the messages in flight.
 */

const queuectl_scan_state_t  queuectl_scan_states[] = {
    { "inFlight", "inFlight", QUEUECTL_SCAN_ANY },
    { "visible", "visible", QUEUECTL_SCAN_ANY },
    { "delayed", "delayed", QUEUECTL_SCAN_ANY },
    { "running", "inFlight", QUEUECTL_SCAN_RUNNING },
    { "retrying", "inFlight", QUEUECTL_SCAN_WAITING },
    { "waiting", "inFlight", QUEUECTL_SCAN_WAITING },
    { NULL, NULL, 0 }
};


const queuectl_scan_state_t *
queuectl_scan_find_state(const char *name)
{
    const queuectl_scan_state_t  *state;

    for (state = queuectl_scan_states; state->name; state++) {
        if (strcmp(state->name, name) == 0) {
            return state;
        }
    }

    queuectl_error("--state %s: expected visible, delayed, inFlight, running "
                   "or retrying; peek and messages search also take finished",
                   name);

    return NULL;
}
