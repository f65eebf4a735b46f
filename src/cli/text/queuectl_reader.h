
/*
 * The reader for all text input: lines, JSON, settings and credentials. It
 * removes the byte order mark and the line ends, and rejects NUL bytes.
 */

#ifndef QUEUECTL_READER_H_INCLUDED_
#define QUEUECTL_READER_H_INCLUDED_


#include "../core/queuectl.h"
#include "queuectl_text.h"

#include <stdio.h>


typedef enum {
    QUEUECTL_READ_TRIMMED = 0,          /* without surrounding white space */
    QUEUECTL_READ_BODIES,               /* white space is data */
    QUEUECTL_READ_DOCUMENT              /* line ends are data too */
} queuectl_read_e;


typedef struct {
    char             *line;             /* null-terminated, never empty */
    size_t            len;
    long long         number;           /* of that line, from 1 */
    long long         offset;           /* bytes read */

    FILE             *file;
    const char       *name;
    queuectl_read_e   mode;
    queuectl_exit_e   status;
    char             *buffer;
    size_t            size;
} queuectl_reader_t;


void queuectl_reader_init(queuectl_reader_t *reader, FILE *file,
    const char *name, queuectl_read_e mode);

/* 1 for the next non-empty line; 0 at the end, or after printing an error */

int queuectl_reader_next(queuectl_reader_t *reader);

/* Frees the line. Returns rc if it is a failure, else the result of reading. */

queuectl_exit_e queuectl_reader_end(queuectl_reader_t *reader,
    queuectl_exit_e rc);

/* 1 if the line is one JSON object; otherwise prints an error */

int queuectl_line_is_object(queuectl_span_t line);

/* appends all lines of a file to text */

queuectl_exit_e queuectl_reader_all(FILE *file, const char *name,
    queuectl_read_e mode, queuectl_buf_t *text);

/* a trimmed copy: "$(cat FILE)" keeps a byte order mark and a CR */

char *queuectl_trimmed(const char *text);


#endif /* QUEUECTL_READER_H_INCLUDED_ */
