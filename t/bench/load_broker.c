
/*
 * One client loop for all compared brokers.  An operation is a send, or a
 * receive and its ack.  With a rate, operations follow a fixed schedule and
 * latency counts from the scheduled start, so a stall cannot hide itself by
 * slowing the client down.
 */

#include <stdlib.h>

#include "load.h"


static void load_broker_start(void);
static void load_broker_response(load_conn_t *c);
static void load_broker_release(load_conn_t *c);


static load_conn_t  **load_idle;
static unsigned       load_nidle, load_consuming, load_combining;
static uint64_t      *load_latencies;
static uint64_t       load_begin, load_started, load_finished;


void
load_work(void)
{
    if (load_options.rate) {
        load_fail("work has no fixed rate");
    }

    load_combining = 1;
    load_consume();
}


void
load_consume(void)
{
    load_consuming = 1;
    load_produce();
}


void
load_produce(void)
{
    unsigned         i;
    load_conn_t     *c;
    load_options_t  *o;

    o = &load_options;

    load_idle = calloc(o->connections, sizeof(load_conn_t *));
    load_latencies = calloc(o->requests, sizeof(uint64_t));

    if (load_idle == NULL || load_latencies == NULL) {
        load_fail("calloc()");
    }

    for (i = 0; i < o->connections; i++) {
        c = load_conn_open(load_broker_release, i);

        if (o->protocol->greet) {
            o->protocol->greet(c);

        } else {
            load_broker_release(c);
        }
    }

    load_conn_finish();

    load_cpu_begin();
    load_begin = load_now();

    while (load_started < o->requests) {
        load_broker_start();
        load_conn_poll(o->rate ? 0 : 1000);
    }

    load_conn_finish();

    load_cpu_end();
    load_cpu_print("", load_finished * o->batch);
    load_wait_print(load_latencies, load_finished);
}


static void
load_broker_start(void)
{
    uint64_t         now, due;
    load_conn_t     *c;
    load_options_t  *o;

    o = &load_options;

    while (load_nidle && load_started < o->requests) {
        now = load_now();
        due = o->rate ? load_begin + load_started * 1000000000 / o->rate : now;

        if (due > now) {
            return;
        }

        load_started++;

        c = load_idle[--load_nidle];
        c->answer = load_broker_response;
        c->started = due;
        c->acking = 0;
        c->receiving = load_consuming;
        c->replies = o->batch + o->extra;

        load_request_send(c, &o->request, c->index);
    }
}


static void
load_broker_response(load_conn_t *c)
{
    uint64_t         now;
    load_options_t  *o;

    o = &load_options;

    if (c->acking && o->protocol->acked && o->protocol->acked(c) != o->batch) {
        load_fail("some messages were not received and acknowledged");
    }

    if (c->acking || !c->receiving) {
        now = load_now();
        load_latencies[load_finished++] = now - c->started;
        c->started = now;
    }

    if (c->receiving) {
        c->acking = 1;
        c->receiving = load_combining && load_started < o->requests;
        c->replies = o->batch + (c->receiving ? o->batch + o->extra : 0);

        load_started += c->receiving;

        o->protocol->ack(c);
        return;
    }

    load_broker_release(c);
    load_broker_start();
}


static void
load_broker_release(load_conn_t *c)
{
    load_idle[load_nidle++] = c;
}
