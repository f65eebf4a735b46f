
/*
 * Sends each request of a file once, so that signing them is not part of the
 * measurement.  The requests end with NUL.  The response bodies are written to
 * the same file, one per line.
 */

#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "load.h"


static char      *load_next, *load_last;
static FILE      *load_responses;
static uint64_t   load_answers;


static void
load_replay_send(load_conn_t *c)
{
    size_t  len;

    if (load_next < load_last) {
        len = strlen(load_next);
        load_conn_send(c, load_next, len);
        load_next += len + 1;
    }
}


static void
load_replay_answer(load_conn_t *c)
{
    fprintf(load_responses, "%.*s\n", (int) c->body_len, c->body);

    load_answers++;
    load_replay_send(c);
}


void
load_replay(void)
{
    char      *requests;
    FILE      *file;
    size_t     capacity;
    ssize_t    len;
    unsigned   i;

    requests = NULL;
    capacity = 0;

    /* UTF-8 has no byte 0xff, so this reads the whole file */

    file = fopen(load_options.file, "rb");
    len = file ? getdelim(&requests, &capacity, 0xff, file) : -1;
    load_responses = len > 0 ? freopen(load_options.file, "wb", file) : NULL;

    if (load_responses == NULL) {
        load_fail(load_options.file);
    }

    load_next = requests;
    load_last = requests + len;

    load_cpu_begin();

    for (i = 0; i < load_options.connections; i++) {
        load_replay_send(load_conn_open(load_replay_answer, i));
    }

    load_conn_finish();
    load_cpu_end();
    load_cpu_print("", load_answers);

    fclose(load_responses);
    free(requests);
}
