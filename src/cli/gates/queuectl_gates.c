
/* The commands for gates, and their output. */

#include "queuectl_gates.h"
#include "../core/queuectl_fields.h"
#include "../text/queuectl_problems.h"

#include <string.h>


static queuectl_exit_e queuectl_gates_list(queuectl_t *q);
static queuectl_exit_e queuectl_gates_get(queuectl_t *q);
static queuectl_exit_e queuectl_gates_update(queuectl_t *q);
static queuectl_exit_e queuectl_gates_resume(queuectl_t *q);


static const queuectl_flag_t  queuectl_gates_update_flags[] = {
    { "max-concurrency", 0, QUEUECTL_NUMBER, "N",
      "Slots across all nodes, 1-10000" },
    { "max-concurrency-per-group", 0, QUEUECTL_NUMBER, "N",
      "Slots per group, up to 10000; 0 means no limit" },
    { "max-waiting", 0, QUEUECTL_NUMBER, "N",
      "Maximum number of waiting requests, 1-10000" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_flag_t  queuectl_gates_pause_flags[] = {
    { "wait", 'w', QUEUECTL_SECONDS, "TIME",
      "Wait up to this long until no request is running" },
    { "for", 0, QUEUECTL_SECONDS, "TIME",
      "End the pause after this time, 1s-1d (default: never)" },
    { NULL, 0, 0, NULL, NULL }
};

static const queuectl_remedy_t  queuectl_gate_remedies[] = {
    { "requests_rejected", "To raise the limits",
      "gates update", " --max-concurrency N --max-waiting N" },
    { "full", "To raise the limits",
      "gates update", " --max-concurrency N --max-waiting N" },
    { "paused", "To resume", "gates resume", "" },
    { NULL, NULL, NULL, NULL }
};


const queuectl_command_t  queuectl_gates_commands[] = {
    { "gates", "list", "", 0, 0, QUEUECTL_API,
      "List gates and their requests, those with problems first",
      "A gate limits the requests to an application. To create one, add\n"
      "queues_gate to nginx.conf.\n",
      queuectl_names_flags, queuectl_gates_list },

    { "gates", "get", "GATE", 1, 1, QUEUECTL_API,
      "Show a gate's state, counts, limits and problems", NULL, NULL,
      queuectl_gates_get },

    { "gates", "update", "GATE", 1, 1, QUEUECTL_API, "Change a gate's limits",
      "The change applies to all nodes. It survives reloads until the\n"
      "numbers of queues_gate in nginx.conf change.\n\n"
      "  queuectl gates update app --max-concurrency 16\n",
      queuectl_gates_update_flags, queuectl_gates_update },

    { "gates", "pause", "GATE", 1, 1, QUEUECTL_API,
      "Make new requests wait, and let running ones finish",
      "Waiting requests get 503 after the timeout= of queues_wait.\n\n"
      "If --wait times out or is interrupted, the command fails and undoes\n"
      "its own pause. A pause that existed before stays.\n\n"
      "On a paused gate, --for alone sets a new end for a pause that has one.\n"
      "Otherwise --for fails with exit code 6, so that a deploy does not end\n"
      "another pause. Both flags need the permission queues.gates.get.\n\n"
      "  queuectl gates pause app --wait 30s --for 10m\n",
      queuectl_gates_pause_flags, queuectl_gates_pause },

    { "gates", "resume", "GATE", 1, 1, QUEUECTL_API, "End a gate's pause",
      NULL, NULL, queuectl_gates_resume },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


long long
queuectl_gate_count(queuectl_span_t gate, const char *name)
{
    long long  n;

    return queuectl_json_member_number(queuectl_json_get(gate, "counts"), name,
                                       &n) ? n : -1;
}


static void
queuectl_gate_describe(queuectl_buf_t *text, const cJSON *gate)
{
    queuectl_buf_text(text, queuectl_shown(gate, "state"));

    if (cJSON_IsString(cJSON_GetObjectItem(gate, "pausedUntil"))) {
        queuectl_buf_print(text, " until %s",
                           queuectl_shown(gate, "pausedUntil"));
    }
}


void
queuectl_gate_state(queuectl_buf_t *text, queuectl_span_t json)
{
    cJSON  *gate = cJSON_ParseWithLength(json.data, json.len);

    queuectl_gate_describe(text, gate);
    cJSON_Delete(gate);
}


void
queuectl_gate_report(queuectl_t *q, queuectl_span_t gate)
{
    queuectl_buf_t  state = { 0 };

    if (q->json) {
        queuectl_out_json(gate);
        return;
    }

    queuectl_gate_state(&state, gate);
    queuectl_note(q, "gate %s is %s: %lld running, %lld waiting",
                  q->arguments[0], state.data,
                  queuectl_gate_count(gate, "running"),
                  queuectl_gate_count(gate, "waiting"));
    queuectl_buf_free(&state);
}


/* Adds a row.  With "labels", each value has a labeled row of its own. */

static void
queuectl_gate_cells(queuectl_table_t *table, const cJSON *gate,
    const char *const *labels)
{
    size_t           i;
    long long        n;
    const cJSON     *counts = cJSON_GetObjectItem(gate, "counts");
    queuectl_buf_t   text = { 0 };

    static const char *const  members[] = {
        "name", "state", "running", "waiting", "maxConcurrency",
        "maxConcurrencyPerGroup", "maxWaiting"
    };

    for (i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        queuectl_buf_clear(&text);
        n = queuectl_shown_number(gate, members[i]);

        if (strcmp(members[i], "name") == 0) {
            queuectl_buf_text(&text, queuectl_shown(gate, "name"));

        } else if (strcmp(members[i], "state") == 0) {
            queuectl_gate_describe(&text, gate);

        } else if (cJSON_HasObjectItem(counts, members[i])) {
            queuectl_buf_print(&text, "%lld",
                               queuectl_shown_number(counts, members[i]));

        } else if (n) {
            queuectl_buf_print(&text, "%lld", n);

        } else {
            queuectl_buf_text(&text, labels ? "no limit" : "-");
        }

        if (labels) {
            queuectl_table_add(table, labels[i]);
        }

        queuectl_table_add(table, text.data);
    }

    queuectl_buf_free(&text);
}


static void
queuectl_gates_table(queuectl_t *q, queuectl_span_t json)
{
    cJSON             *gates = cJSON_ParseWithLength(json.data, json.len);
    const cJSON       *gate;
    queuectl_table_t   table;

    static const char *const  headings[] = {
        "NAME", "STATE", ">RUNNING", ">WAITING", ">MAX CONCURRENCY",
        ">PER GROUP", ">MAX WAITING", "STATUS"
    };

    queuectl_problems_sort(gates);
    queuectl_table_init(&table, headings,
                        sizeof(headings) / sizeof(headings[0]));

    cJSON_ArrayForEach(gate, gates) {
        queuectl_gate_cells(&table, gate, NULL);
        queuectl_table_status(&table, gate, "Healthy");
    }

    if (!queuectl_table_end(q, &table)) {
        queuectl_note(q, "no gates in %s; queues_gate in nginx.conf creates "
                         "one", q->project);
    }

    queuectl_problems_note(q, gates, "gate");
    cJSON_Delete(gates);
}


static queuectl_exit_e
queuectl_gates_list(queuectl_t *q)
{
    queuectl_exit_e     rc;
    queuectl_span_t     gates, gate = { 0 };
    queuectl_answer_t   a;
    queuectl_request_t  r = { .method = "GET", .kind = "gates" };

    rc = queuectl_http_call(q, &r, &a);

    if (rc != QUEUECTL_OK || !queuectl_required(a.json, "gates", &gates)) {
        queuectl_http_free(&a);
        return rc ? rc : QUEUECTL_FAILED;
    }

    if (q->json) {
        while (queuectl_json_next(gates, &gate)) {
            queuectl_out_json(gate);
        }

    } else if (queuectl_given(q, "names")) {
        while (queuectl_json_next(gates, &gate)) {
            queuectl_out_string("", queuectl_json_get(gate, "name"), "-", "\n");
        }

    } else {
        queuectl_gates_table(q, gates);
    }

    queuectl_http_free(&a);

    return QUEUECTL_OK;
}


static void
queuectl_gate_show(queuectl_t *q, queuectl_span_t json)
{
    cJSON             *gate;
    queuectl_table_t   table;

    static const char *const  labels[] = {
        "Name", "State", "Running", "Waiting", "Max concurrency",
        "Max concurrency per group", "Max waiting"
    };

    if (q->json) {
        queuectl_out_json(json);
        return;
    }

    gate = cJSON_ParseWithLength(json.data, json.len);

    queuectl_table_init(&table, NULL, 2);
    queuectl_gate_cells(&table, gate, labels);
    queuectl_table_problems(&table, gate, "Healthy", queuectl_gate_remedies);
    queuectl_table_end(q, &table);

    cJSON_Delete(gate);
}


/* Calls the first argument's gate, and prints the response. */

static queuectl_exit_e
queuectl_gate_call(queuectl_t *q, queuectl_request_t *r,
    void (*print)(queuectl_t *q, queuectl_span_t gate))
{
    queuectl_exit_e    rc;
    queuectl_span_t    counts;
    queuectl_answer_t  a;

    r->kind = "gates";
    r->name = q->arguments[0];
    rc = queuectl_http_call(q, r, &a);

    if (rc == QUEUECTL_OK && !queuectl_required(a.json, "counts", &counts)) {
        rc = QUEUECTL_FAILED;
    }

    if (rc == QUEUECTL_OK) {
        print(q, a.json);
    }

    queuectl_http_free(&a);

    return rc;
}


static queuectl_exit_e
queuectl_gates_get(queuectl_t *q)
{
    queuectl_request_t  r = { .method = "GET" };

    return queuectl_gate_call(q, &r, queuectl_gate_show);
}


static queuectl_exit_e
queuectl_gates_update(queuectl_t *q)
{
    queuectl_buf_t      body = { 0 };
    queuectl_exit_e     rc;
    queuectl_request_t  r = { .method = "PATCH", .body = &body };

    static const queuectl_field_t  fields[] = {
        { "max-concurrency", "maxConcurrency", QUEUECTL_FIELD_NUMBER },
        { "max-concurrency-per-group", "maxConcurrencyPerGroup",
          QUEUECTL_FIELD_NUMBER },
        { "max-waiting", "maxWaiting", QUEUECTL_FIELD_NUMBER },
        { NULL, NULL, 0 }
    };

    queuectl_buf_text(&body, "{");
    rc = queuectl_fields(q, fields, NULL, NULL, &body, NULL);

    if (rc == QUEUECTL_OK && body.len == 1) {
        rc = queuectl_usage(q, "specify --max-concurrency, "
                               "--max-concurrency-per-group or --max-waiting");
    }

    if (rc == QUEUECTL_OK) {
        queuectl_buf_text(&body, "}");
        rc = queuectl_gate_call(q, &r, queuectl_gate_show);
    }

    queuectl_buf_free(&body);

    return rc;
}


static queuectl_exit_e
queuectl_gates_resume(queuectl_t *q)
{
    queuectl_request_t  r = { .method = "POST", .path = "/resume" };

    return queuectl_gate_call(q, &r, queuectl_gate_report);
}
