
/* Reads timestamps as RFC 3339, databases and spreadsheets write them. */

#include "queuectl_text.h"

#include <ctype.h>
#include <string.h>
#include <time.h>


#define QUEUECTL_TIMESTAMP_FRACTION  9


/* Skips the next character if it is one of these. */

static int
queuectl_timestamp_take(const char **text, const char *characters)
{
    if (**text == '\0' || strchr(characters, **text) == NULL) {
        return 0;
    }

    (*text)++;

    return 1;
}


static int
queuectl_timestamp_number(const char **text, int digits, int max, int *number)
{
    for (*number = 0; digits; digits--, (*text)++) {
        if (!isdigit((unsigned char) **text)) {
            return 0;
        }

        *number = 10 * *number + (**text - '0');
    }

    return *number <= max;
}


/* "2026-08-01T12:00:00", with optional seconds */

static int
queuectl_timestamp_local(const char **text, time_t *seconds)
{
    int        month;
    struct tm  tm = { 0 };

    if (!queuectl_timestamp_number(text, 4, 9999, &tm.tm_year)
        || !queuectl_timestamp_take(text, "-")
        || !queuectl_timestamp_number(text, 2, 12, &month)
        || !queuectl_timestamp_take(text, "-")
        || !queuectl_timestamp_number(text, 2, 31, &tm.tm_mday)
        || !queuectl_timestamp_take(text, "Tt ")
        || !queuectl_timestamp_number(text, 2, 23, &tm.tm_hour)
        || !queuectl_timestamp_take(text, ":")
        || !queuectl_timestamp_number(text, 2, 59, &tm.tm_min)
        || (queuectl_timestamp_take(text, ":")
            ? !queuectl_timestamp_number(text, 2, 59, &tm.tm_sec)
            : **text == '.' || **text == ','))
    {
        return 0;
    }

    tm.tm_year -= 1900;
    tm.tm_mon = month - 1;
    *seconds = timegm(&tm);

    /* timegm() turns February 31 into a day in March */

    return tm.tm_mon == month - 1;
}


/* the whole text is "Z", "UTC", "+02:00", "+0200" or "+02" */

static int
queuectl_timestamp_offset(const char *text, time_t *seconds)
{
    int  sign, hours, minutes;

    (void) queuectl_timestamp_take(&text, " ");

    if (strcasecmp(text, "Z") == 0 || strcmp(text, "UTC") == 0) {
        *seconds = 0;
        return 1;
    }

    sign = (*text == '-') ? -1 : 1;
    minutes = 0;

    if (!queuectl_timestamp_take(&text, "+-")
        || !queuectl_timestamp_number(&text, 2, 23, &hours)
        || ((queuectl_timestamp_take(&text, ":") || *text)
            && !queuectl_timestamp_number(&text, 2, 59, &minutes)))
    {
        return 0;
    }

    *seconds = (time_t) sign * (hours * 60 + minutes) * 60;

    return *text == '\0';
}


int
queuectl_buf_timestamp(queuectl_buf_t *b, const char *text)
{
    size_t     digits;
    time_t     seconds, offset;
    struct tm  tm;

    if (!queuectl_timestamp_local(&text, &seconds)) {
        return 0;
    }

    digits = 0;

    if (queuectl_timestamp_take(&text, ".,")) {
        digits = strspn(text, "0123456789");

        if (digits == 0) {
            return 0;
        }
    }

    if (!queuectl_timestamp_offset(text + digits, &offset)) {
        return 0;
    }

    seconds -= offset;

    if (!gmtime_r(&seconds, &tm) || tm.tm_year < -1900
        || tm.tm_year > 9999 - 1900)
    {
        return 0;
    }

    queuectl_buf_print(b, "%04d-%02d-%02dT%02d:%02d:%02d%s%.*sZ",
                       tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour,
                       tm.tm_min, tm.tm_sec, digits ? "." : "",
                       digits > QUEUECTL_TIMESTAMP_FRACTION
                       ? QUEUECTL_TIMESTAMP_FRACTION : (int) digits, text);

    return 1;
}
