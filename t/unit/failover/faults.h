
/* The events of a history, and what is remembered to explain a loss. */

#ifndef _FAULTS_H_INCLUDED_
#define _FAULTS_H_INCLUDED_


#include "model.h"


#define MAX_EVENTS  6
#define MAX_SPREAD  900         /* ms between the cuts of one partition */


typedef enum {
    PARTITION = 0, CUT_LINK, HEAL, KILL_REPLICA, ADD_REPLICA, KILL_WITNESS,
    RESTART_WITNESS, RESET, RELOAD, RESTART, KILL_PRIMARY, MANUAL_FAILOVER
} event_e;


typedef struct {
    model_t      model;

    link_e       planned[HOSTS][HOSTS];
    ngx_msec_t   planned_at[HOSTS][HOSTS];
    ngx_msec_t   planned_until;

    ngx_msec_t   electable_at;  /* when a failover last became possible */
    ngx_uint_t   electable;
    ngx_msec_t   passed_at[HOSTS];      /* a confirmed send that it lacks */
    ngx_uint_t   forced;        /* the sentinel of a manual failover */
    ngx_uint_t   leader_unseen;
    ngx_uint_t   was_reset;
    ngx_uint_t   was_added;
    ngx_msec_t   reused_at;     /* when an address was first used twice */
    ngx_msec_t   starts[MAX_EVENTS];    /* of workers */
    ngx_uint_t   nstarts;

    char         log[2048];
} history_t;


event_e faults_choose(void);
void faults_apply(history_t *h, event_e event);

/* Cuts the links whose time has come. */
void faults_tick(history_t *h);

/* Adds a line to the log, with the detail in hex. */
void faults_note(history_t *h, const char *what, ngx_uint_t detail);


#endif /* _FAULTS_H_INCLUDED_ */
