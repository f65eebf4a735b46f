
/* Turns the calls of ngx_queues_store_files.h into tasks. */

#include "ngx_queues_store_files_task.h"
#include "../maintenance/ngx_queues_store_metrics.h"


/* files that one thread writes, which share the sync of their folder */
#define NGX_QUEUES_FILES_WRITE_BATCH  10


static ngx_uint_t
ngx_queues_files_is_folder(const ngx_str_t *folder)
{
    u_char  c;
    size_t  i;

    for (i = 0; i < folder->len; i++) {
        c = folder->data[i];

        if ((c < '0' || c > '9') && (c < 'a' || c > 'f')) {
            return 0;
        }
    }

    return folder->len && folder->len <= NGX_QUEUES_BASE_FOLDER_MAX;
}


/* Sets the path to "ORG/PROJECT", and returns its end; NULL if it is unsafe. */

static u_char *
ngx_queues_files_set_project(ngx_queues_files_task_t *task,
    const ngx_str_t *root)
{
    u_char     *end;
    ngx_str_t   key, name, organization, project;

    key = *root;

    if (ngx_queues_store_root_name(&key, &name) != NGX_OK
        || !ngx_queues_conf_split_project(name, &organization, &project))
    {
        return NULL;
    }

    end = ngx_sprintf(task->path, "%V%s/%V", &organization,
                      ngx_queues_text_is(&organization, NGX_QUEUES_FILES_ID)
                      ? NGX_QUEUES_FILES_ID_SUFFIX : "", &project);
    *end = '\0';

    return end;
}


/* Sets the path of a folder or, with a name from a reference, of a file. */

static void
ngx_queues_files_set_path(ngx_queues_files_task_t *task, const ngx_str_t *root,
    const ngx_str_t *folder, const ngx_str_t *name)
{
    u_char  *p;

    p = ngx_queues_files_set_project(task, root);

    if (p == NULL || !ngx_queues_files_is_folder(folder)) {
        task->outcome.cause = NGX_QUEUES_FILES_BAD_NAME;
        return;
    }

    p = ngx_sprintf(p, "/%V", folder);

    if (name) {
        p = ngx_sprintf(p, "/%V", name);
    }

    *p = '\0';
}


/* Adds a task for the file of a reference. */

static ngx_int_t
ngx_queues_files_add_file(ngx_queues_files_op_t *op,
    ngx_queues_files_kind_e kind, const ngx_str_t *root, const ngx_str_t *text)
{
    ngx_queues_files_item_t      *item;
    ngx_queues_files_task_t      *task;
    ngx_queues_base_reference_t   reference;

    task = ngx_queues_files_op_add(op, kind, 1, text->len);
    if (task == NULL) {
        return NGX_ERROR;
    }

    if (ngx_queues_base_reference_parse(text, &reference) != NGX_OK) {
        task->outcome.cause = NGX_QUEUES_FILES_BAD_NAME;
        return NGX_OK;
    }

    item = task->items;

    item->total = reference.total;
    item->file.reference.len = text->len;
    item->file.reference.data = (u_char *) (item + 1);

    ngx_memcpy(item + 1, text->data, text->len);
    ngx_memcpy(task->id, reference.directory.data, sizeof(task->id));

    ngx_queues_files_set_path(task, root, &reference.folder, &reference.name);

    return NGX_OK;
}


/* Copies a message to p, and names its file.  Returns the end of the copy. */

static u_char *
ngx_queues_files_set_item(ngx_queues_files_item_t *item, u_char *p,
    const ngx_queues_file_t *file, ngx_queues_base_reference_t *reference)
{
    u_char  random[NGX_QUEUES_BASE_FILE_NAME_LEN / 2];

    if (ngx_queues_store_random(random, sizeof(random)) != NGX_OK) {
        return NULL;
    }

    ngx_hex_dump(item->name, random, sizeof(random));

    item->total = file->body.len + file->attributes.len;

    reference->name.data = item->name;
    reference->name.len = NGX_QUEUES_BASE_FILE_NAME_LEN;
    reference->total = item->total;

    item->file.reference.data = item->reference;
    item->file.reference.len = ngx_queues_base_reference_print(item->reference,
                                                               reference)
                               - item->reference;

    p = ngx_queues_text_copy(p, &item->file.body, &file->body);

    return ngx_queues_text_copy(p, &item->file.attributes, &file->attributes);
}


static ngx_int_t
ngx_queues_files_add_write(ngx_queues_files_op_t *op, const ngx_str_t *root,
    const ngx_str_t *folder, const ngx_queues_file_t *files, ngx_uint_t n)
{
    size_t                        size;
    u_char                       *p;
    ngx_str_t                    *id;
    ngx_uint_t                    i;
    ngx_queues_files_task_t      *task;
    ngx_queues_base_reference_t   reference;

    size = 0;

    for (i = 0; i < n; i++) {
        size += files[i].body.len + files[i].attributes.len;
    }

    task = ngx_queues_files_op_add(op, NGX_QUEUES_FILES_WRITE, n, size);
    if (task == NULL) {
        return NGX_ERROR;
    }

    id = ngx_queues_files_directory_id();

    if (id == NULL) {
        task->outcome.cause = NGX_QUEUES_FILES_NO_ID;
        return NGX_OK;
    }

    ngx_queues_files_set_path(task, root, folder, NULL);

    if (task->outcome.cause != NGX_QUEUES_FILES_SUCCESS) {
        return NGX_OK;
    }

    ngx_memcpy(task->id, id->data, sizeof(task->id));
    task->parents_synced = ngx_queues_files_parents_synced(task->path);

    reference.directory = *id;
    reference.folder = *folder;

    p = (u_char *) (task->items + n);

    for (i = 0; i < n && p; i++) {
        p = ngx_queues_files_set_item(&task->items[i], p, &files[i],
                                      &reference);
    }

    return p ? NGX_OK : NGX_ERROR;
}


static ngx_int_t
ngx_queues_files_start(ngx_queues_files_op_t *op, ngx_int_t rc)
{
    if (rc == NGX_OK) {
        ngx_queues_files_op_start(op);

    } else {
        ngx_queues_files_op_free(op);
    }

    return rc;
}


ngx_int_t
ngx_queues_files_write(const ngx_str_t *root, const ngx_str_t *folder,
    const ngx_queues_file_t *files, ngx_uint_t n, ngx_queues_files_done_pt done,
    void *data)
{
    ngx_int_t               rc;
    ngx_uint_t              i;
    ngx_queues_files_op_t  *op;

    op = ngx_queues_files_op_create(n, done, data);
    if (op == NULL) {
        return NGX_ERROR;
    }

    rc = NGX_OK;

    for (i = 0; i < n && rc == NGX_OK; i += NGX_QUEUES_FILES_WRITE_BATCH) {
        rc = ngx_queues_files_add_write(op, root, folder, &files[i],
                                 ngx_min(n - i, NGX_QUEUES_FILES_WRITE_BATCH));
    }

    return ngx_queues_files_start(op, rc);
}


ngx_int_t
ngx_queues_files_read(const ngx_str_t *root, const ngx_queues_file_t *files,
    ngx_uint_t n, ngx_queues_files_done_pt done, void *data)
{
    ngx_int_t               rc;
    ngx_uint_t              i;
    ngx_queues_files_op_t  *op;

    op = ngx_queues_files_op_create(n, done, data);
    if (op == NULL) {
        return NGX_ERROR;
    }

    rc = NGX_OK;

    /* a task for each file, so that one that hangs does not fail the others */

    for (i = 0; i < n && rc == NGX_OK; i++) {
        rc = ngx_queues_files_add_file(op, NGX_QUEUES_FILES_READ, root,
                                       &files[i].reference);
    }

    return ngx_queues_files_start(op, rc);
}


ngx_int_t
ngx_queues_files_remove_folder(const ngx_str_t *root,
    const ngx_str_t *directory_id, const ngx_str_t *folder,
    const ngx_str_t *survivors, ngx_queues_files_done_pt done, void *data)
{
    ngx_queues_files_op_t    *op;
    ngx_queues_files_task_t  *task;

    op = ngx_queues_files_op_create(1, done, data);
    if (op == NULL) {
        return NGX_ERROR;
    }

    task = ngx_queues_files_op_add(op, NGX_QUEUES_FILES_REMOVE, 1,
                                   survivors->len + 1);
    if (task == NULL) {
        return ngx_queues_files_start(op, NGX_ERROR);
    }

    ngx_sprintf(ngx_queues_files_state(task), "%V%Z", survivors);

    ngx_queues_files_set_path(task, root, folder, NULL);

    if (directory_id->len == sizeof(task->id)) {
        ngx_memcpy(task->id, directory_id->data, sizeof(task->id));

    } else {
        task->outcome.cause = NGX_QUEUES_FILES_OTHER_ID;
    }

    return ngx_queues_files_start(op, NGX_OK);
}


ngx_int_t
ngx_queues_files_submit(ngx_queues_files_kind_e kind, const char *path,
    ngx_queues_files_work_pt work, const void *state, size_t size,
    ngx_queues_files_done_pt done, void *data)
{
    ngx_str_t                *id;
    ngx_queues_files_op_t    *op;
    ngx_queues_files_task_t  *task;

    op = ngx_queues_files_op_create(1, done, data);
    if (op == NULL) {
        return NGX_ERROR;
    }

    task = ngx_queues_files_op_add(op, kind, 1, size);
    if (task == NULL) {
        return ngx_queues_files_start(op, NGX_ERROR);
    }

    task->work = work;
    task->items->file.body = (ngx_str_t) { size, ngx_queues_files_state(task) };

    ngx_cpystrn(task->path, (u_char *) path, sizeof(task->path));

    if (state) {
        ngx_memcpy(ngx_queues_files_state(task), state, size);

    } else {
        ngx_memzero(ngx_queues_files_state(task), size);
    }

    id = ngx_queues_files_directory_id();

    if (id) {
        ngx_memcpy(task->id, id->data, sizeof(task->id));

    } else {
        task->outcome.cause = NGX_QUEUES_FILES_NO_ID;
    }

    return ngx_queues_files_start(op, NGX_OK);
}


void
ngx_queues_files_discard(const ngx_str_t *root, const ngx_str_t *reference)
{
    ngx_int_t               rc;
    ngx_queues_files_op_t  *op;

    op = ngx_queues_files_op_create(1, NULL, NULL);
    if (op == NULL) {
        return;
    }

    rc = ngx_queues_files_add_file(op, NGX_QUEUES_FILES_DISCARD, root,
                                   reference);

    (void) ngx_queues_files_start(op, rc);
}


void
ngx_queues_files_report_other_directory(const ngx_str_t *root, ngx_uint_t n)
{
    ngx_queues_file_t        file;
    ngx_queues_files_task_t  task = {
        .kind = NGX_QUEUES_FILES_WRITE,
        .conf = ngx_queues_conf_backlog_path(),
        .n = n
    };

    (void) ngx_queues_files_set_project(&task, root);

    ngx_queues_files_report(&task,
                            ngx_queues_files_failure(
                                ngx_queues_files_directory_id()
                                ? NGX_QUEUES_FILES_OTHER_ID
                                : NGX_QUEUES_FILES_NO_ID),
                            &file);
}
