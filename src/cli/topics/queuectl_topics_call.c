
/* Calls that topics, subscriptions and snapshots have alike. */

#include "queuectl_topics.h"
#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"

#include <string.h>


typedef struct {
    size_t   n;
    cJSON   *rows;                      /* by full name */
} queuectl_topics_list_t;


#define queuectl_topics_is_push(sub)                                          \
    cJSON_HasObjectItem(cJSON_GetObjectItem(sub, "pushConfig"), "pushEndpoint")


static void queuectl_topics_shown(queuectl_t *q,
    const queuectl_topics_kind_t *kind, queuectl_span_t span);
static queuectl_exit_e queuectl_topics_item(queuectl_t *q,
    queuectl_span_t item, void *data);
static queuectl_exit_e queuectl_topics_name_item(queuectl_t *q,
    queuectl_span_t item, void *data);


static const queuectl_topics_kind_t *
queuectl_topics_kind(queuectl_t *q)
{
    return strcmp(q->group, "topics") == 0 ? &queuectl_topics_topics
           : strcmp(q->group, "subs") == 0 ? &queuectl_topics_subs
           : &queuectl_topics_snapshots;
}


const char *
queuectl_topics_short(const char *name)
{
    const char  *slash;

    slash = strrchr(name, '/');

    return slash ? slash + 1 : name;
}


static void
queuectl_topics_shown(queuectl_t *q, const queuectl_topics_kind_t *kind,
    queuectl_span_t span)
{
    cJSON             *item;
    queuectl_table_t   table;

    if (q->json) {
        queuectl_out_json(span);
        return;
    }

    item = cJSON_ParseWithLength(span.data, span.len);

    queuectl_table_init(&table, NULL, 2);
    kind->show(&table, item);

    if (queuectl_topics_is_push(item) || queuectl_given(q, "dead-letter-topic")
        || (kind == &queuectl_topics_subs
            && q->command->run == queuectl_topics_get))
    {
        queuectl_subs_status_show(q, &table, item);
    }

    queuectl_table_end(q, &table);

    cJSON_Delete(item);
}


/* calls one resource, and prints it */

static queuectl_exit_e
queuectl_topics_call(queuectl_t *q, const char *method,
    const queuectl_topics_kind_t *kind, const char *name, queuectl_buf_t *body)
{
    queuectl_buf_t     path = { 0 };
    queuectl_exit_e    rc;
    queuectl_answer_t  a;

    queuectl_topics_path(q, &path, kind->kind, name, "");

    rc = queuectl_call(q, method, &path, body, &a);

    if (rc == QUEUECTL_OK) {
        queuectl_topics_shown(q, kind, a.json);
    }

    queuectl_http_free(&a);

    return rc;
}


queuectl_exit_e
queuectl_subs_act(queuectl_t *q, const char *rest, queuectl_buf_t *body,
    const char *done)
{
    queuectl_request_t  r = {
        .method = "POST", .pubsub = 1, .kind = "subscriptions", .path = rest,
        .body = body
    };

    return queuectl_act(q, &r, done);
}


queuectl_exit_e
queuectl_topics_get(queuectl_t *q)
{
    return queuectl_topics_call(q, "GET", queuectl_topics_kind(q),
                                q->arguments[0], NULL);
}


static void
queuectl_topics_table(queuectl_t *q, const queuectl_topics_kind_t *kind,
    cJSON *rows)
{
    const cJSON       *row;
    queuectl_table_t   table;

    if (kind == &queuectl_topics_subs) {
        queuectl_subs_statuses(q, rows);
        queuectl_problems_sort(rows);
    }

    queuectl_table_init(&table, kind->headings, kind->columns);

    cJSON_ArrayForEach(row, rows) {
        kind->row(&table, row);
    }

    queuectl_table_end(q, &table);
    queuectl_problems_note(q, rows, kind->singular);
}


queuectl_exit_e
queuectl_topics_list(queuectl_t *q)
{
    const queuectl_topics_kind_t  *kind = queuectl_topics_kind(q);

    queuectl_buf_t          path = { 0 };
    queuectl_exit_e         rc;
    queuectl_topics_list_t  list = { .rows = cJSON_CreateObject() };

    queuectl_topics_path(q, &path, kind->kind, NULL, "");

    rc = queuectl_list_pages(q, QUEUECTL_LIST_OPTIONAL, &path, kind->kind,
                             queuectl_topics_item, &list);

    if (cJSON_GetArraySize(list.rows) > 0) {
        queuectl_topics_table(q, kind, list.rows);

    } else if (rc == QUEUECTL_OK && list.n == 0) {
        queuectl_note(q, "no %s in %s", kind->kind, q->project);
    }

    cJSON_Delete(list.rows);

    return rc;
}


static queuectl_exit_e
queuectl_topics_item(queuectl_t *q, queuectl_span_t span, void *data)
{
    queuectl_topics_list_t  *list = data;

    cJSON  *item;

    list->n++;

    if (q->json) {
        queuectl_out_json(span);
        return QUEUECTL_OK;
    }

    item = cJSON_ParseWithLength(span.data, span.len);

    if (queuectl_given(q, "names")) {
        queuectl_out_safe(queuectl_topics_short(queuectl_shown(item, "name")));

    } else if (cJSON_AddItemToObject(list->rows, queuectl_shown(item, "name"),
                                     item))
    {
        return QUEUECTL_OK;
    }

    cJSON_Delete(item);

    return QUEUECTL_OK;
}


/* lists of what hangs on a topic have names alone */

queuectl_exit_e
queuectl_topics_subscriptions(queuectl_t *q)
{
    size_t           n = 0;
    queuectl_buf_t   path = { 0 };
    queuectl_exit_e  rc;

    queuectl_topics_path(q, &path, "topics", q->arguments[0], "/subscriptions");

    rc = queuectl_list_pages(q, QUEUECTL_LIST_OPTIONAL, &path, "subscriptions",
                             queuectl_topics_name_item, &n);

    if (rc == QUEUECTL_OK && n == 0) {
        queuectl_note(q, "no subscriptions");
    }

    return rc;
}


static queuectl_exit_e
queuectl_topics_name_item(queuectl_t *q, queuectl_span_t item, void *data)
{
    size_t  *n = data;

    queuectl_buf_t  name = { 0 };

    (*n)++;

    if (q->json) {
        queuectl_out_json(item);
        return QUEUECTL_OK;
    }

    queuectl_json_text(item, &name);
    queuectl_out_safe(name.len ? queuectl_topics_short(name.data) : "-");
    queuectl_buf_free(&name);

    return QUEUECTL_OK;
}


queuectl_exit_e
queuectl_topics_delete(queuectl_t *q)
{
    const queuectl_topics_kind_t  *kind = queuectl_topics_kind(q);

    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "DELETE", .pubsub = 1 };

    if (kind == &queuectl_topics_topics) {
        queuectl_topics_warn_of_sources(q);
    }

    r.kind = kind->kind;
    rc = queuectl_confirm(q, "Delete %s %s in %s%s?", kind->singular,
                          q->arguments[0], q->project, kind->loss);

    return rc ? rc : queuectl_act(q, &r, "deleted");
}


queuectl_exit_e
queuectl_topics_create(queuectl_t *q, const queuectl_topics_kind_t *kind,
    const char *name, queuectl_topics_members_pt members)
{
    queuectl_buf_t   body = { 0 };
    queuectl_exit_e  rc;

    queuectl_buf_text(&body, "{");
    rc = members(q, &body, NULL);
    queuectl_buf_text(&body, "}");

    if (rc == QUEUECTL_OK) {
        rc = queuectl_topics_call(q, "PUT", kind, name, &body);
    }

    queuectl_buf_free(&body);

    return rc;
}


queuectl_exit_e
queuectl_topics_update(queuectl_t *q, queuectl_topics_members_pt members)
{
    const queuectl_topics_kind_t  *kind = queuectl_topics_kind(q);

    queuectl_buf_t   body = { 0 }, mask = { 0 };
    queuectl_exit_e  rc;

    queuectl_buf_text(&body, "{");
    queuectl_buf_member_json(&body, kind->singular, "{");
    rc = members(q, &body, &mask);
    queuectl_buf_text(&body, "}");

    if (rc == QUEUECTL_OK && mask.len == 0) {
        rc = queuectl_usage(q, "nothing to change; specify at least one "
                               "setting");
    }

    if (rc == QUEUECTL_OK) {
        queuectl_buf_member_text(&body, "updateMask", mask.data);
        queuectl_buf_text(&body, "}");

        rc = queuectl_topics_call(q, "PATCH", kind, q->arguments[0], &body);
    }

    queuectl_buf_free(&body);
    queuectl_buf_free(&mask);

    return rc;
}


queuectl_exit_e
queuectl_topics_labels(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask)
{
    int  given, none;

    given = queuectl_given(q, "label");
    none = queuectl_given(q, "no-labels");

    if (given && none) {
        return queuectl_usage(q, "--label and --no-labels cannot be combined");
    }

    if (given || none) {
        queuectl_fields_mask(mask, NULL, "labels");
    }

    return queuectl_fields_pairs(q, "label", "labels", body);
}
