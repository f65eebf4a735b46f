
/*
 * What is written: to stdout what was asked for, to stderr all else. Nothing
 * of a server's reaches a terminal with its control characters, but for what
 * --json and --raw are asked to give as it is.
 */

#ifndef QUEUECTL_OUT_H_INCLUDED_
#define QUEUECTL_OUT_H_INCLUDED_


#include "../core/queuectl.h"
#include "queuectl_json.h"

#include <cjson/cJSON.h>


/* queuectl_out.c */

/* a value of JSON as it was sent, on one line */

void queuectl_out_json(queuectl_span_t value);

/* an unescaped line with a JSON value, or if "decode" with a string's text */

void queuectl_out_raw(queuectl_span_t value, int decode);

/* closes an open object, prints it and frees it */

void queuectl_out_object(queuectl_buf_t *object);

/* a line that is safe for a terminal; or such a text between two strings */

void queuectl_out_safe(const char *text);
void queuectl_out_between(FILE *out, const char *before, queuectl_span_t text,
    const char *after);

/* the same for a line with the text of a JSON string, or else "missing" */

void queuectl_out_string(const char *before, queuectl_span_t string,
    const char *missing, const char *after);

/* 0, or what a failed write of stdout ends with: it has been said then */

queuectl_exit_e queuectl_out_flush(void);

/* flushes stdout without a report; returns 0 if any write has failed */

int queuectl_out_written(void);

/* a line on stderr: what went wrong; what else is worth saying (not with -q) */

void queuectl_error(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
void queuectl_note(queuectl_t *q, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* finds a member of a response; returns 0 after reporting that it is missing */

int queuectl_required(queuectl_span_t response, const char *name,
    queuectl_span_t *value);

/* asks on stderr, unless --yes was given */

queuectl_exit_e queuectl_confirm(queuectl_t *q, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* a member of a settings object for people; "-" where there is none */

const char *queuectl_shown(const cJSON *object, const char *name);
long long queuectl_shown_number(const cJSON *object, const char *name);


/* queuectl_table.c: columns; a heading that begins with ">" is of numbers */

typedef struct {
    const char *const  *headings;       /* NULL: lines of "name  value" */
    size_t              columns;
    size_t              label_width;    /* the least of the first column */
    queuectl_strings_t  cells;
} queuectl_table_t;

void queuectl_table_init(queuectl_table_t *t, const char *const *headings,
    size_t columns);
void queuectl_table_add(queuectl_table_t *t, const char *text);
void queuectl_table_print_cell(queuectl_table_t *t, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void queuectl_table_seconds(queuectl_table_t *t, long long seconds);

/* rows of "label  value": a text, or a string or an integer of an object */

void queuectl_table_row(queuectl_table_t *t, const char *label,
    const char *text);
void queuectl_table_member(queuectl_table_t *t, const char *label,
    const cJSON *object, const char *name);
void queuectl_table_number(queuectl_table_t *t, const char *label,
    const cJSON *object, const char *name);

/* a number of bytes, as "1.5 MiB"; "-" if the object lacks it */

void queuectl_table_size(queuectl_table_t *t, const cJSON *object,
    const char *name);
void queuectl_table_bytes(queuectl_table_t *t, double size);

/* removes a column whose cells are all "-", also from the table's headings */

void queuectl_table_hide_unused(queuectl_table_t *t, const char **headings,
    size_t column);

/* prints it, and frees it; returns 0 and prints nothing if it has no rows */

int queuectl_table_end(queuectl_t *q, queuectl_table_t *t);


/* queuectl_health.c: rows with the last success and error of a push status */

void queuectl_table_deliveries(queuectl_table_t *t, const cJSON *status);


/* queuectl_progress.c: a bar on a terminal; done of total, 0: not known */

typedef struct {
    int          shown;
    const char  *unit;
    long long    total;
    long long    done;
    long long    count;                 /* what the unit counts */
    long long    began;
    long long    drawn;
} queuectl_progress_t;

void queuectl_progress_init(queuectl_t *q, queuectl_progress_t *p,
    const char *unit, long long total);
void queuectl_progress(queuectl_progress_t *p, long long done,
    long long count);
void queuectl_progress_end(queuectl_progress_t *p);


#endif /* QUEUECTL_OUT_H_INCLUDED_ */
