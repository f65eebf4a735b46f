
/* Which messages a claim may take: see push_claim. */

#ifndef _NGX_QUEUES_STORE_SELECTION_H_INCLUDED_
#define _NGX_QUEUES_STORE_SELECTION_H_INCLUDED_


typedef enum {
    NGX_QUEUES_STORE_SELECT_ANY = 0,
    NGX_QUEUES_STORE_SELECT_WOKEN,    /* any, and looks ahead for more */
    NGX_QUEUES_STORE_SELECT_NEW,
    NGX_QUEUES_STORE_SELECT_PROBE,
    NGX_QUEUES_STORE_SELECT_SWEEP
} ngx_queues_store_selection_e;


#endif /* _NGX_QUEUES_STORE_SELECTION_H_INCLUDED_ */
