
/* Gates, which limit the requests to an application. */

#ifndef QUEUECTL_GATES_H_INCLUDED_
#define QUEUECTL_GATES_H_INCLUDED_


#include "../core/queuectl_http.h"
#include "../text/queuectl_out.h"


/* "running" or "waiting"; -1 if the response lacks it */

long long queuectl_gate_count(queuectl_span_t gate, const char *name);

/* adds "active", "paused" or "paused until TIMESTAMP" */

void queuectl_gate_state(queuectl_buf_t *text, queuectl_span_t json);

/* reports the result of a pause or resume */

void queuectl_gate_report(queuectl_t *q, queuectl_span_t gate);

queuectl_exit_e queuectl_gates_pause(queuectl_t *q);


#endif /* QUEUECTL_GATES_H_INCLUDED_ */
