
/* The server decides what is wrong, so any code is printed, known or not. */

#include "queuectl_problems.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>


/* more would push the list off the screen */
#define QUEUECTL_NOTED_PROBLEMS  10


typedef struct {
    cJSON      *resource;
    long long   rank;
    size_t      position;
} queuectl_ranked_t;


/* Pub/Sub's names are paths, but commands take only the last part. */

static const char *
queuectl_resource_name(const cJSON *resource)
{
    const char  *name = queuectl_shown(resource, "name");
    const char  *slash = strrchr(name, '/');

    return slash ? slash + 1 : name;
}


#define queuectl_is_shared(problem)                                           \
    cJSON_IsTrue(cJSON_GetObjectItem(problem, "shared"))


void
queuectl_table_status(queuectl_table_t *t, const cJSON *resource,
    const char *all_clear)
{
    const cJSON     *problem, *problems = queuectl_problems_of(resource);
    queuectl_buf_t   titles = { 0 };

    cJSON_ArrayForEach(problem, problems) {
        queuectl_buf_print(&titles, "%s%s", titles.len ? ", " : "",
                           queuectl_shown(problem, "title"));
    }

    queuectl_table_add(t, titles.len ? titles.data
                          : cJSON_IsArray(problems) ? all_clear
                          : "Not checked");
    queuectl_buf_free(&titles);
}


static void
queuectl_problem_line(queuectl_table_t *t, const cJSON *problem,
    const char *member)
{
    const char      *text;
    queuectl_buf_t   line = { 0 };

    text = cJSON_GetStringValue(cJSON_GetObjectItem(problem, member));

    if (text && *text) {
        queuectl_buf_print(&line, "  %s", text);
        queuectl_table_row(t, "", line.data);
        queuectl_buf_free(&line);
    }
}


static void
queuectl_problem_remedies(queuectl_table_t *t, const char *code,
    const char *name, const queuectl_remedy_t *remedy)
{
    for ( /* void */ ; remedy->code; remedy++) {
        if (strcmp(remedy->code, code) != 0) {
            continue;
        }

        queuectl_table_add(t, "");

        if (remedy->flags) {
            queuectl_table_print_cell(t, "  %s: queuectl %s %s%s",
                                      remedy->purpose, remedy->command, name,
                                      remedy->flags);

        } else {
            queuectl_table_print_cell(t, "  %s: queuectl %s", remedy->purpose,
                                      remedy->command);
        }
    }
}


void
queuectl_table_problems(queuectl_table_t *t, const cJSON *resource,
    const char *all_clear, const queuectl_remedy_t *remedies)
{
    const char   *label = "Health";
    const cJSON  *problem, *problems = queuectl_problems_of(resource);

    cJSON_ArrayForEach(problem, problems) {
        queuectl_table_member(t, label, problem, "title");
        queuectl_problem_line(t, problem, "message");
        queuectl_problem_line(t, problem, "advice");
        queuectl_problem_remedies(t, queuectl_shown(problem, "code"),
                                  queuectl_resource_name(resource), remedies);
        label = "";
    }

    if (*label) {
        queuectl_table_add(t, label);
        queuectl_table_status(t, resource, all_clear);
    }
}


static int
queuectl_worst_first(const void *one, const void *two)
{
    const queuectl_ranked_t  *a = one, *b = two;

    return a->rank != b->rank
           ? (a->rank > b->rank) - (a->rank < b->rank)
           : (a->position > b->position) - (a->position < b->position);
}


void
queuectl_problems_sort(cJSON *resources)
{
    cJSON              *resource, *worst;
    size_t              i, n = (size_t) cJSON_GetArraySize(resources);
    queuectl_ranked_t  *ranked;

    if (n == 0) {
        return;
    }

    ranked = queuectl_grow(NULL, n, sizeof(*ranked));

    for (i = 0; i < n; i++) {
        resource = cJSON_DetachItemFromArray(resources, 0);

        /* a problem that all have must not bury those of single resources */

        cJSON_ArrayForEach(worst, queuectl_problems_of(resource)) {
            if (!queuectl_is_shared(worst)) {
                break;
            }
        }

        ranked[i] = (queuectl_ranked_t) {
            .resource = resource, .position = i,
            .rank = worst ? queuectl_shown_number(worst, "rank") : LLONG_MAX
        };
    }

    qsort(ranked, n, sizeof(*ranked), queuectl_worst_first);

    for (i = 0; i < n; i++) {
        cJSON_AddItemToArray(resources, ranked[i].resource);
    }

    free(ranked);
}


static void
queuectl_problem_note(queuectl_t *q, const cJSON *resource, size_t others,
    const cJSON *problem)
{
    queuectl_buf_t  line = { 0 }, more = { 0 };

    /* a note would keep the line ends in users' text */

    queuectl_buf_safe(&line, queuectl_span(queuectl_shown(problem, "message")),
                      0);

    if (others) {
        queuectl_buf_print(&more, " and %zu more", others);
    }

    queuectl_note(q, "%s%s: %s. %s", queuectl_resource_name(resource),
                  more.len ? more.data : "", queuectl_shown(problem, "title"),
                  line.len ? line.data : "");
    queuectl_buf_free(&more);
    queuectl_buf_free(&line);
}


/* A minor error counts as a warning, and a minor warning as information. */

static int
queuectl_needs_attention(const cJSON *problem)
{
    const char  *severity = queuectl_shown(problem, "severity");

    return cJSON_IsTrue(cJSON_GetObjectItem(problem, "minor"))
           ? strcmp(severity, "error") == 0 : strcmp(severity, "info") != 0;
}


static int
queuectl_shares(const cJSON *resource, const cJSON *shared)
{
    const cJSON  *problem;

    cJSON_ArrayForEach(problem, queuectl_problems_of(resource)) {
        if (strcmp(queuectl_shown(problem, "message"),
                   queuectl_shown(shared, "message")) == 0)
        {
            return 1;
        }
    }

    return 0;
}


/* A shared problem gets one note, under the first resource that has it. */

static void
queuectl_shared_note(queuectl_t *q, const cJSON *resources,
    const cJSON *resource, const cJSON *problem)
{
    size_t        others = 0;
    const cJSON  *other;

    for (other = resource; other != resources->child; other = other->prev) {
        if (queuectl_shares(other->prev, problem)) {
            return;
        }
    }

    for (other = resource->next; other; other = other->next) {
        others += (size_t) queuectl_shares(other, problem);
    }

    queuectl_problem_note(q, resource, others, problem);
}


void
queuectl_problems_note(queuectl_t *q, const cJSON *resources, const char *noun)
{
    int           is_troubled;
    size_t        found = 0, troubled = 0;
    const cJSON  *resource, *problem;

    cJSON_ArrayForEach(resource, resources) {
        is_troubled = 0;

        cJSON_ArrayForEach(problem, queuectl_problems_of(resource)) {
            if (!queuectl_needs_attention(problem)) {
                continue;
            }

            is_troubled = 1;

            if (queuectl_is_shared(problem)) {
                queuectl_shared_note(q, resources, resource, problem);

            } else if (found++ < QUEUECTL_NOTED_PROBLEMS) {
                queuectl_problem_note(q, resource, 0, problem);
            }
        }

        troubled += (size_t) is_troubled;
    }

    if (troubled) {
        queuectl_note(q, "%zu %s%s attention; for the cause and the fix: "
                         "queuectl %s get %s", troubled, noun,
                      troubled == 1 ? " needs" : "s need", q->group,
                      queuectl_resource_name(resources->child));
    }
}
