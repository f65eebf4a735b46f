
/* Flags that take a timestamp or an age. */

#include "queuectl_fields.h"

#include <string.h>
#include <time.h>


static int
queuectl_fields_is_time(const char *text)
{
    char         iso[32];
    size_t       n, digits;
    time_t       seconds;
    struct tm    tm = { 0 };
    const char  *end;

    end = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);

    if (end == NULL) {
        return 0;
    }

    /* strptime() takes blanks and short numbers, and February 31 */

    seconds = timegm(&tm);
    n = strftime(iso, sizeof(iso), "%Y-%m-%dT%H:%M:%S",
                 gmtime_r(&seconds, &tm));

    if (n != (size_t) (end - text) || memcmp(text, iso, n) != 0) {
        return 0;
    }

    if (*end == '.') {
        digits = strspn(end + 1, "0123456789");
        end += digits ? 1 + digits : 0;
    }

    return strcmp(end, "Z") == 0;
}


queuectl_exit_e
queuectl_fields_time(queuectl_t *q, const char *flag, queuectl_buf_t *iso_time)
{
    long long    seconds;
    const char  *text;

    text = queuectl_text(q, flag);

    if (queuectl_fields_is_time(text)) {
        queuectl_buf_text(iso_time, text);
        return QUEUECTL_OK;
    }

    if (!queuectl_quantity(QUEUECTL_SECONDS, text, &seconds)
        || seconds > time(NULL))
    {
        return queuectl_usage(q, "--%s %s: expected a timestamp such as "
                                 "2026-08-01T12:00:00Z or an age such as 2h",
                              flag, text);
    }

    queuectl_buf_ago(iso_time, seconds);

    return QUEUECTL_OK;
}
