
/*
 * A step lists folders on one side, and looks for them on the other.  Cleanup can
 * remove a folder in between, so the first side is then asked again.
 */

#include "ngx_queues_store_survey_io.h"
#include "../core/ngx_queues_store_call.h"
#include "../maintenance/ngx_queues_store_metrics.h"


#define NGX_QUEUES_SURVEY_NO_MEMORY  "the worker is out of memory"
#define NGX_QUEUES_SURVEY_BAD_REPLY  "Redis has a damaged record of a project's files"


typedef struct {
    ngx_str_t          directory;
    ngx_str_t          cursor;
    ngx_queues_list_t  folders;     /* ngx_str_t */
} ngx_queues_survey_args_t;


typedef struct {
    ngx_str_t          folder;
    uint64_t           bytes;
} ngx_queues_survey_held_t;


typedef struct {
    ngx_str_t          cursor;
    ngx_str_t          directory;
    ngx_queues_list_t  folders;     /* ngx_str_t, or ngx_queues_survey_held_t */
} ngx_queues_survey_reply_t;


static void ngx_queues_survey_measure_next(ngx_queues_survey_t *survey);


static const ngx_queues_function_t  ngx_queues_survey_unknown_function = {
    .name = "folders_unknown",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_survey_args_t, directory, TEXT),
        ngx_queues_column_rows(ngx_queues_survey_args_t, folders, ROWS,
            ngx_queues_columns(ngx_queues_column_value(folder, TEXT)))),
    .reply = ngx_queues_columns(
        ngx_queues_column_rows(ngx_queues_survey_reply_t, folders, ROWS,
            ngx_queues_columns(ngx_queues_column_value(folder, TEXT))))
};


static const ngx_queues_function_t  ngx_queues_survey_held_function = {
    .name = "folders_held",
    .flags = NGX_QUEUES_FUNCTION_READS,
    .args = ngx_queues_columns(
        ngx_queues_column(ngx_queues_survey_args_t, cursor, TEXT),
        ngx_queues_column_rows(ngx_queues_survey_args_t, folders, ROWS,
            ngx_queues_columns(ngx_queues_column_value(folder, TEXT)))),
    .reply = ngx_queues_columns(
        ngx_queues_column(ngx_queues_survey_reply_t, cursor, TEXT),
        ngx_queues_column(ngx_queues_survey_reply_t, directory, TEXT),
        ngx_queues_column_rows(ngx_queues_survey_reply_t, folders, ROWS,
            ngx_queues_columns(
                ngx_queues_column(ngx_queues_survey_held_t, folder, TEXT),
                ngx_queues_column(ngx_queues_survey_held_t, bytes, UINT))))
};


/* Empties the batch, and makes room for n folders. */

static ngx_int_t
ngx_queues_survey_reserve(ngx_queues_survey_t *survey, ngx_uint_t n)
{
    ngx_queues_survey_batch_t  *batch;

    if (n > survey->capacity) {
        batch = ngx_pcalloc(survey->pool, ngx_queues_survey_batch_size(n));
        if (batch == NULL) {
            return NGX_ERROR;
        }

        if (survey->batch) {
            batch->position = survey->batch->position;
        }

        survey->batch = batch;
        survey->capacity = n;
    }

    survey->batch->n = 0;

    return NGX_OK;
}


ngx_queues_survey_t *
ngx_queues_survey_create(ngx_pool_t *pool, ngx_queues_survey_done_pt done,
    void *data)
{
    ngx_queues_survey_t  *survey;

    survey = ngx_palloc(pool, sizeof(ngx_queues_survey_t));
    if (survey == NULL) {
        return NULL;
    }

    *survey = (ngx_queues_survey_t) { .pool = pool, .done = done, .data = data };

    return ngx_queues_survey_reserve(survey, NGX_QUEUES_SURVEY_BATCH) == NGX_OK
           ? survey : NULL;
}


ngx_int_t
ngx_queues_survey_set_project(ngx_queues_survey_position_t *position,
    ngx_str_t *organization, ngx_str_t *project)
{
    if (!ngx_queues_conf_is_name(organization) || !ngx_queues_conf_is_name(project))
    {
        return NGX_DECLINED;
    }

    ngx_sprintf(position->organization, "%V%Z", organization);
    ngx_sprintf(position->project, "%V%Z", project);

    return NGX_OK;
}


ngx_str_t
ngx_queues_survey_root(const ngx_queues_survey_position_t *position, u_char *buf)
{
    u_char  *end;

    end = ngx_sprintf(buf, NGX_QUEUES_STORE_ROOT_PREFIX "%s/%s}",
                      position->organization, position->project);

    return (ngx_str_t) { end - buf, buf };
}


ngx_int_t
ngx_queues_survey_submit(ngx_queues_files_work_pt work,
    const ngx_queues_survey_batch_t *batch, ngx_queues_files_done_pt done,
    void *data)
{
    u_char  path[NGX_QUEUES_FILES_PATH_MAX];

    ngx_sprintf(path, "%s/%s/%s%Z",
                ngx_queues_survey_organization_directory(&batch->position),
                batch->position.project,
                batch->n == 1 ? (const char *) batch->folders->name : "");

    return ngx_queues_files_submit(NGX_QUEUES_FILES_LIST, (char *) path, work,
                                   batch, ngx_queues_survey_batch_size(batch->n),
                                   done, data);
}


static void
ngx_queues_survey_end(ngx_queues_survey_t *survey, const char *problem)
{
    survey->problem = problem;
    survey->done(survey);
}


static void
ngx_queues_survey_started(ngx_queues_survey_t *survey, ngx_int_t rc)
{
    if (rc != NGX_OK) {
        ngx_queues_survey_end(survey, NGX_QUEUES_SURVEY_NO_MEMORY);
    }
}


/* Returns 0 after it has ended the step. */

static ngx_uint_t
ngx_queues_survey_has_reply(ngx_queues_survey_t *survey,
    ngx_queues_store_result_t *result)
{
    if (result->code == NGX_QUEUES_STORE_OK) {
        return 1;
    }

    ngx_queues_store_background_done("check the backlog's folders", result);
    ngx_queues_survey_end(survey, "Redis is unavailable, or returned an error");

    return 0;
}


/* Adopts a task's batch.  Returns 0 after it has ended the step. */

static ngx_uint_t
ngx_queues_survey_has_folders(ngx_queues_survey_t *survey,
    ngx_queues_file_t *result)
{
    if (result->status != NGX_QUEUES_FILE_OK) {
        ngx_queues_survey_end(survey, result->cause);
        return 0;
    }

    ngx_memcpy(survey->batch, result->body.data, result->body.len);

    if (survey->batch->n == 0) {
        ngx_queues_survey_end(survey, NULL);
        return 0;
    }

    return 1;
}


/* Calls a function with the folders of the batch. */

static ngx_int_t
ngx_queues_survey_call(ngx_queues_survey_t *survey,
    const ngx_queues_function_t *function, ngx_queues_store_done_pt done)
{
    ngx_queues_survey_batch_t *batch = survey->batch;

    u_char                     buf[NGX_QUEUES_SURVEY_ROOT_SIZE];
    ngx_int_t                  rc;
    ngx_str_t                  root, *names;
    ngx_uint_t                 i;
    ngx_queues_survey_args_t   args;

    names = ngx_alloc((batch->n + 1) * sizeof(ngx_str_t), ngx_cycle->log);
    if (names == NULL) {
        return NGX_ERROR;
    }

    for (i = 0; i < batch->n; i++) {
        names[i].data = batch->folders[i].name;
        names[i].len = ngx_strlen(names[i].data);
    }

    args.directory.data = survey->directory;
    args.directory.len = ngx_strlen(args.directory.data);
    args.cursor.data = batch->position.cursor;
    args.cursor.len = ngx_strlen(args.cursor.data);
    args.folders = (ngx_queues_list_t) { names, batch->n };

    root = ngx_queues_survey_root(&batch->position, buf);
    rc = ngx_queues_store_invoke(function, &root, &args, done, survey);

    ngx_free(names);

    return rc;
}


/* A name that the module cannot have given is not safe in a path. */

static void
ngx_queues_survey_add(ngx_queues_survey_t *survey, const ngx_str_t *name,
    uint64_t bytes)
{
    ngx_queues_survey_folder_t  *folder;

    if (ngx_queues_survey_is_folder(name) && survey->batch->n < survey->capacity) {
        folder = &survey->batch->folders[survey->batch->n++];
        folder->bytes = bytes;

        ngx_sprintf(folder->name, "%V%Z", name);
    }
}


static void
ngx_queues_survey_measured(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    ngx_queues_survey_t *survey = data;
    ngx_queues_survey_batch_t *found = (void *) result->body.data;
    ngx_queues_survey_folder_t *folder = &survey->batch->folders[survey->measured];

    if (result->status != NGX_QUEUES_FILE_OK) {
        ngx_queues_survey_end(survey, result->cause);
        return;
    }

    if (found->n) {
        folder->bytes = found->folders->bytes;
        survey->measured++;

    } else {
        survey->batch->n--;
        ngx_memmove(folder, folder + 1,
                    (survey->batch->n - survey->measured) * sizeof(*folder));
    }

    ngx_queues_survey_measure_next(survey);
}


ngx_queues_survey_batch_t *
ngx_queues_survey_single(const ngx_queues_survey_batch_t *batch, ngx_uint_t index)
{
    ngx_queues_survey_batch_t  *single;

    single = ngx_alloc(ngx_queues_survey_batch_size(1), ngx_cycle->log);

    if (single) {
        single->position = batch->position;
        single->n = 1;
        single->folders[0] = batch->folders[index];
    }

    return single;
}


/* One folder for each task, because it can have a thousand files. */

static void
ngx_queues_survey_measure_next(ngx_queues_survey_t *survey)
{
    ngx_int_t                   rc;
    ngx_queues_survey_batch_t  *single;

    if (survey->measured == ngx_min(survey->batch->n, survey->to_measure)) {
        ngx_queues_survey_end(survey, NULL);
        return;
    }

    single = ngx_queues_survey_single(survey->batch, survey->measured);

    rc = single ? ngx_queues_survey_submit(ngx_queues_survey_measure, single,
                                           ngx_queues_survey_measured, survey)
                : NGX_ERROR;

    ngx_free(single);
    ngx_queues_survey_started(survey, rc);
}


static void
ngx_queues_survey_got_unknown(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_survey_t *survey = data;
    ngx_queues_survey_reply_t *reply = result->reply;

    ngx_str_t   *names;
    ngx_uint_t   i;

    if (!ngx_queues_survey_has_reply(survey, result)) {
        return;
    }

    names = reply->folders.elts;
    survey->batch->n = 0;

    for (i = 0; i < reply->folders.nelts; i++) {
        ngx_queues_survey_add(survey, &names[i], 0);
    }

    ngx_queues_survey_measure_next(survey);
}


ngx_int_t
ngx_queues_survey_keep_forgotten(ngx_queues_survey_t *survey)
{
    ngx_str_t  *id;

    id = ngx_queues_files_directory_id();
    survey->directory[0] = '\0';

    if (id) {
        ngx_sprintf(survey->directory, "%V%Z", id);
    }

    return ngx_queues_survey_call(survey, &ngx_queues_survey_unknown_function,
                                  ngx_queues_survey_got_unknown);
}


static void
ngx_queues_survey_listed(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    ngx_queues_survey_t *survey = data;

    if (ngx_queues_survey_has_folders(survey, result)) {
        ngx_queues_survey_started(survey, ngx_queues_survey_keep_forgotten(survey));
    }
}


/* Returns 0 after it has ended the step. */

static ngx_uint_t
ngx_queues_survey_has_held(ngx_queues_survey_t *survey,
    ngx_queues_store_result_t *result)
{
    ngx_queues_survey_reply_t *reply = result->reply;

    ngx_uint_t                 i;
    ngx_queues_survey_held_t  *held;

    if (!ngx_queues_survey_has_reply(survey, result)) {
        return 0;
    }

    if (reply->cursor.len >= NGX_QUEUES_SURVEY_CURSOR_SIZE
        || reply->directory.len >= sizeof(survey->directory))
    {
        ngx_queues_survey_end(survey, NGX_QUEUES_SURVEY_BAD_REPLY);
        return 0;
    }

    if (ngx_queues_survey_reserve(survey, reply->folders.nelts) != NGX_OK) {
        ngx_queues_survey_end(survey, NGX_QUEUES_SURVEY_NO_MEMORY);
        return 0;
    }

    if (ngx_queues_text_is(&reply->cursor, "0")) {
        reply->cursor.len = 0;
    }

    ngx_sprintf(survey->batch->position.cursor, "%V%Z", &reply->cursor);
    ngx_sprintf(survey->directory, "%V%Z", &reply->directory);

    for (i = 0, held = reply->folders.elts; i < reply->folders.nelts; i++) {
        ngx_queues_survey_add(survey, &held[i].folder, held[i].bytes);
    }

    return 1;
}


static void
ngx_queues_survey_got_still_held(void *data, ngx_queues_store_result_t *result)
{
    if (ngx_queues_survey_has_held(data, result)) {
        ngx_queues_survey_end(data, NULL);
    }
}


static void
ngx_queues_survey_found_missing(void *data, ngx_queues_file_t *result, ngx_uint_t n)
{
    ngx_queues_survey_t *survey = data;

    if (ngx_queues_survey_has_folders(survey, result)) {
        ngx_queues_survey_started(survey,
            ngx_queues_survey_call(survey, &ngx_queues_survey_held_function,
                                   ngx_queues_survey_got_still_held));
    }
}


/* If the project uses another directory, all its folders are missing. */

static void
ngx_queues_survey_got_held(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_survey_t *survey = data;

    ngx_str_t  *id;

    if (!ngx_queues_survey_has_held(survey, result)) {
        return;
    }

    id = ngx_queues_files_directory_id();

    if (survey->batch->n == 0 || id == NULL
        || (survey->directory[0] && !ngx_queues_text_is(id, survey->directory)))
    {
        ngx_queues_survey_end(survey, NULL);
        return;
    }

    ngx_queues_survey_started(survey,
        ngx_queues_survey_submit(ngx_queues_survey_find_missing, survey->batch,
                                 ngx_queues_survey_found_missing, survey));
}


/* Skips the projects whose names no folder can have. */

static void
ngx_queues_survey_got_projects(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_survey_t *survey = data;
    ngx_queues_store_known_t *known = result->reply;
    ngx_queues_survey_position_t *position = &survey->batch->position;

    ngx_str_t   name, organization, project, *roots;
    ngx_uint_t  i;

    if (!ngx_queues_survey_has_reply(survey, result)) {
        return;
    }

    for (i = 0, roots = known->roots.elts; i < known->roots.nelts; i++) {

        if (ngx_queues_store_root_name(&roots[i], &name) == NGX_OK
            && ngx_queues_conf_split_project(name, &organization, &project))
        {
            (void) ngx_queues_survey_set_project(position, &organization, &project);
            ngx_sprintf(position->cursor, "0%Z");

            ngx_queues_survey_started(survey, ngx_queues_survey_step(survey));
            return;
        }
    }

    if (known->cursor.len == 0) {
        position->phase = NGX_QUEUES_SURVEY_FINISHED;
        ngx_queues_survey_end(survey, NULL);
        return;
    }

    ngx_queues_survey_started(survey,
        ngx_queues_store_known_list(ngx_queues_store_known_key(),
            &(ngx_queues_store_page_args_t) { known->cursor,
                                              NGX_QUEUES_STORE_METRICS_PROJECTS },
            ngx_queues_survey_got_projects, survey));
}


ngx_int_t
ngx_queues_survey_step(ngx_queues_survey_t *survey)
{
    ngx_queues_survey_position_t *position = &survey->batch->position;

    u_char                        buf[NGX_QUEUES_SURVEY_ROOT_SIZE];
    ngx_queues_store_page_args_t  page = { ngx_string(""), 1 };

    survey->batch->n = 0;
    survey->measured = 0;

    if (position->phase == NGX_QUEUES_SURVEY_FORGOTTEN) {

        if (ngx_queues_conf_backlog_path()) {
            return ngx_queues_files_submit(NGX_QUEUES_FILES_LIST, "",
                       ngx_queues_survey_list, survey->batch,
                       ngx_queues_survey_batch_size(NGX_QUEUES_SURVEY_BATCH),
                       ngx_queues_survey_listed, survey);
        }

        *position = (ngx_queues_survey_position_t) {
            .phase = NGX_QUEUES_SURVEY_MISSING
        };
    }

    if (position->cursor[0]) {
        return ngx_queues_survey_call(survey, &ngx_queues_survey_held_function,
                                      ngx_queues_survey_got_held);
    }

    if (position->project[0]) {
        page.cursor = ngx_queues_survey_root(position, buf);
    }

    return ngx_queues_store_known_list(ngx_queues_store_known_key(), &page,
                                       ngx_queues_survey_got_projects, survey);
}
