
/* Flags that take a timestamp or an age. */

#include "queuectl_fields.h"

#include <time.h>


queuectl_exit_e
queuectl_fields_time(queuectl_t *q, const char *flag, queuectl_buf_t *iso_time)
{
    long long    seconds;
    const char  *text;

    text = queuectl_text(q, flag);

    if (queuectl_buf_timestamp(iso_time, text)) {
        return QUEUECTL_OK;
    }

    if (!queuectl_quantity(QUEUECTL_SECONDS, text, &seconds)
        || seconds > time(NULL))
    {
        return queuectl_usage(q, "--%s %s: expected a timestamp such as "
                                 "2026-08-01T12:00:00Z or an age such as 2h; "
                                 "a timestamp needs Z or a UTC offset",
                              flag, text);
    }

    queuectl_buf_ago(iso_time, seconds);

    return QUEUECTL_OK;
}
