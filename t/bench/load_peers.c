
/* Clients for NATS JetStream and beanstalkd. */

#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "load.h"


#define load_starts(p, text)  (strncmp(p, text, sizeof(text) - 1) == 0)


static void load_nats_greet(load_conn_t *c);
static int load_nats_parse(load_conn_t *c);
static void load_nats_ack(load_conn_t *c);
static int load_beanstalk_parse(load_conn_t *c);
static void load_beanstalk_ack(load_conn_t *c);
static void load_peer_send(load_conn_t *c, char *acks, char *end);
static char *load_frame_end(load_conn_t *c, char *frame);


const load_protocol_t  load_nats = {
    load_nats_greet, load_nats_parse, load_nats_ack, NULL
};

const load_protocol_t  load_beanstalk = {
    NULL, load_beanstalk_parse, load_beanstalk_ack, NULL
};


static void
load_nats_greet(load_conn_t *c)
{
    int   len;
    char  text[128];

    len = snprintf(text, sizeof(text),
                   "CONNECT {\"verbose\":false,\"pedantic\":false}\r\n"
                   "SUB inbox.%04u 1\r\nPING\r\n", c->index);

    load_conn_send(c, text, len);
}


static int
load_nats_parse(load_conn_t *c)
{
    char      *p, *end;
    unsigned   replies;

    replies = 0;
    p = c->buf;

    while ((end = load_frame_end(c, p)) != NULL) {

        if (load_starts(p, "PONG")) {
            return 1;
        }

        if (load_starts(p, "MSG ") && !memmem(p, end - p, "\"error\"", 7)) {
            replies++;
            p = end;
            continue;
        }

        if (load_starts(p, "PING")) {
            if (write(c->fd, "PONG\r\n", 6) != 6) {
                load_fail("PONG was not written");
            }

        } else if (!load_starts(p, "INFO ")) {
            load_fail(p);
        }

        memmove(p, end, c->buf + c->have + 1 - end);
        c->have -= end - p;
    }

    return replies && replies == c->replies;
}


/* A reply subject makes the server confirm each ack. */

static void
load_nats_ack(load_conn_t *c)
{
    char  text[LOAD_BUFFER], *p, *out, *end, *subject;

    out = text;

    for (p = c->buf; (end = load_frame_end(c, p)) != NULL; p = end) {

        subject = memmem(p, end - p, "$JS.ACK.", 8);
        if (subject == NULL) {
            continue;
        }

        out += sprintf(out, "PUB %.*s inbox.%04u 0\r\n\r\n",
                       (int) strcspn(subject, " "), subject, c->index);
    }

    load_peer_send(c, text, out);
}


static int
load_beanstalk_parse(load_conn_t *c)
{
    char      *p, *end;
    unsigned   replies;

    replies = 0;

    for (p = c->buf; (end = load_frame_end(c, p)) != NULL; p = end) {

        if (!load_starts(p, "INSERTED ") && !load_starts(p, "RESERVED ")
            && !load_starts(p, "DELETED") && !load_starts(p, "USING ")
            && !load_starts(p, "WATCHING "))
        {
            load_fail(p);
        }

        replies++;
    }

    return replies == c->replies;
}


static void
load_beanstalk_ack(load_conn_t *c)
{
    char  text[LOAD_BUFFER], *p, *out, *end, *id;

    out = text;

    for (p = c->buf; (end = load_frame_end(c, p)) != NULL; p = end) {

        if (!load_starts(p, "RESERVED ")) {
            continue;
        }

        id = p + sizeof("RESERVED ") - 1;
        out += sprintf(out, "delete %.*s\r\n", (int) strcspn(id, " "), id);
    }

    load_peer_send(c, text, out);
}


static void
load_peer_send(load_conn_t *c, char *acks, char *end)
{
    if (c->receiving) {
        end = load_request_write(end, &load_options.request, c->index);
    }

    load_conn_send(c, acks, end - acks);
}


/*
 * Returns NULL if the frame is incomplete.  In both protocols, a line that
 * announces a payload ends with the payload's size.
 */

static char *
load_frame_end(load_conn_t *c, char *frame)
{
    char    *end, *last;
    size_t   size;

    last = c->buf + c->have;

    end = memchr(frame, '\n', last - frame);
    if (end == NULL) {
        return NULL;
    }

    size = 1;

    if (load_starts(frame, "MSG ") || load_starts(frame, "RESERVED ")) {
        size += strtoul(memrchr(frame, ' ', end - frame), NULL, 10) + 2;
    }

    return size <= (size_t) (last - end) ? end + size : NULL;
}
