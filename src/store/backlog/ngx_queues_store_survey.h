
/*
 * Compares the backlog directory with Redis, in bounded steps.  A forgotten folder
 * is on disk, over a minute old, and unknown to Redis.  A missing folder is held
 * by a queue, but has no file in this node's directory.
 */

#ifndef _NGX_QUEUES_STORE_SURVEY_H_INCLUDED_
#define _NGX_QUEUES_STORE_SURVEY_H_INCLUDED_


#include "../core/ngx_queues_store.h"
#include "../../base/message/ngx_queues_base_packed.h"
#include "../../base/text/ngx_queues_base_text.h"
#include "../../conf/ngx_queues_conf.h"


#define NGX_QUEUES_SURVEY_NAME_SIZE    (NGX_QUEUES_CONF_NAME_MAX + 1)
#define NGX_QUEUES_SURVEY_FOLDER_SIZE  (NGX_QUEUES_BASE_FOLDER_MAX + 1)
#define NGX_QUEUES_SURVEY_CURSOR_SIZE  (NGX_QUEUES_BASE_DECIMAL_MAX + 1)
#define NGX_QUEUES_SURVEY_ROOT_SIZE                                           \
    (sizeof(NGX_QUEUES_STORE_ROOT_PREFIX) + 2 * NGX_QUEUES_SURVEY_NAME_SIZE)

#define NGX_QUEUES_SURVEY_BATCH        500     /* as in folders_unknown */


typedef enum {
    NGX_QUEUES_SURVEY_FORGOTTEN = 0,    /* walks the directory */
    NGX_QUEUES_SURVEY_MISSING,          /* walks Redis */
    NGX_QUEUES_SURVEY_FINISHED
} ngx_queues_survey_phase_e;


/* Zeros stand for the start.  The texts end with a null. */
typedef struct {
    ngx_queues_survey_phase_e      phase;
    u_char                         organization[NGX_QUEUES_SURVEY_NAME_SIZE];
    u_char                         project[NGX_QUEUES_SURVEY_NAME_SIZE];

    /* the last folder; or Redis's cursor, which is empty after the project */
    u_char                         cursor[NGX_QUEUES_SURVEY_CURSOR_SIZE];
} ngx_queues_survey_position_t;


typedef struct {
    u_char                         name[NGX_QUEUES_SURVEY_FOLDER_SIZE];
    uint64_t                       bytes;
} ngx_queues_survey_folder_t;


/* Folders of the position's project.  A thread works on a copy. */
typedef struct {
    ngx_queues_survey_position_t   position;
    ngx_uint_t                     n;
    ngx_queues_survey_folder_t     folders[];
} ngx_queues_survey_batch_t;


typedef struct ngx_queues_survey_s  ngx_queues_survey_t;

typedef void (*ngx_queues_survey_done_pt)(ngx_queues_survey_t *survey);


struct ngx_queues_survey_s {
    ngx_pool_t                    *pool;
    ngx_queues_survey_done_pt      done;
    void                          *data;

    /* the next step measures at most this many forgotten folders */
    ngx_uint_t                     to_measure;

    /*
     * The result of a step: folders that are forgotten or missing, according to
     * the phase.  The first "measured" forgotten ones have their bytes, and
     * still existed after Redis had replied.
     */
    ngx_queues_survey_batch_t     *batch;
    ngx_uint_t                     measured;
    const char                    *problem;     /* NULL, or why it failed */

    /* the id of the directory that the folders belong in; empty: unknown */
    u_char                         directory[NGX_QUEUES_BASE_DIRECTORY_LEN + 1];

    ngx_uint_t                     capacity;    /* of the batch */
};


#pragma GCC visibility push(hidden)


ngx_queues_survey_t *ngx_queues_survey_create(ngx_pool_t *pool,
    ngx_queues_survey_done_pt done, void *data);

/*
 * These call done once, and never before they have returned.  After NGX_ERROR,
 * which means no memory, they do not call it.
 */

/* Advances the position.  Most steps find nothing. */
ngx_int_t ngx_queues_survey_step(ngx_queues_survey_t *survey);

/* Keeps only those folders of the batch that Redis has forgotten. */
ngx_int_t ngx_queues_survey_keep_forgotten(ngx_queues_survey_t *survey);


/* Whether the module can have given a folder this name. */
ngx_uint_t ngx_queues_survey_is_folder(const ngx_str_t *name);

/* Sets the position's project; NGX_DECLINED if a name is invalid. */
ngx_int_t ngx_queues_survey_set_project(ngx_queues_survey_position_t *position,
    ngx_str_t *organization, ngx_str_t *project);

/* The root of the position's project, in NGX_QUEUES_SURVEY_ROOT_SIZE bytes. */
ngx_str_t ngx_queues_survey_root(const ngx_queues_survey_position_t *position,
    u_char *buf);


/* ngx_queues_store_forgotten.c: keeps the finding backlog_forgotten up to date */

void ngx_queues_forgotten_init(ngx_cycle_t *cycle);
void ngx_queues_forgotten_exit(void);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_SURVEY_H_INCLUDED_ */
