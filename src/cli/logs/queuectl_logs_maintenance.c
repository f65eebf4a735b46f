
/* The two switches of a project, for all its logs. */

#include "queuectl_logs.h"
#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"

#include <string.h>


static queuectl_exit_e queuectl_logs_maintenance(queuectl_t *q);
static queuectl_exit_e queuectl_logs_maintenance_check(queuectl_t *q);
static queuectl_exit_e queuectl_logs_maintenance_show(queuectl_t *q);


const queuectl_command_t  queuectl_logs_maintenance_commands[] = {
    { "logs", "maintenance", "[push|pop on|off]...", 0, 4, QUEUECTL_LOGS_API,
      "Show or set maintenance mode",
      "During pop maintenance, pops return no messages. Push maintenance is\n"
      "recorded for compatibility and has no effect.\n\n"
      "  queuectl logs maintenance pop on\n",
      NULL, queuectl_logs_maintenance },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_logs_maintenance(queuectl_t *q)
{
    int              i;
    queuectl_buf_t   path, body = { 0 };
    queuectl_exit_e  rc;

    rc = queuectl_logs_maintenance_check(q);

    for (i = 0; rc == QUEUECTL_OK && i < q->narguments; i += 2) {
        queuectl_logs_path(&path, "system/maintenance", NULL);
        queuectl_buf_text(&path, strcmp(q->arguments[i], "pop") == 0 ? "/pop"
                                                                     : "");
        queuectl_buf_print(&body, "{\"enabled\":%s}",
                           strcmp(q->arguments[i + 1], "on") == 0 ? "true"
                                                                  : "false");

        rc = queuectl_call(q, "POST", &path, &body, NULL);
        queuectl_buf_free(&body);
    }

    return rc == QUEUECTL_OK ? queuectl_logs_maintenance_show(q) : rc;
}


/* all of it is right, or nothing is done */

static queuectl_exit_e
queuectl_logs_maintenance_check(queuectl_t *q)
{
    int  i, on;

    for (i = 0; i < q->narguments; i += 2) {
        if (strcmp(q->arguments[i], "push") != 0
            && strcmp(q->arguments[i], "pop") != 0)
        {
            return queuectl_usage(q, "unknown maintenance mode %s; expected "
                                     "push or pop", q->arguments[i]);
        }

        if (i + 1 == q->narguments
            || !queuectl_fields_on_off(q->arguments[i + 1], &on))
        {
            return queuectl_usage(q, "%s must be followed by on or off",
                                  q->arguments[i]);
        }
    }

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_logs_maintenance_show(queuectl_t *q)
{
    queuectl_buf_t     path;
    queuectl_exit_e    rc;
    queuectl_table_t   t;
    queuectl_answer_t  a;

    queuectl_logs_path(&path, "system/maintenance", NULL);
    rc = queuectl_call(q, "GET", &path, NULL, &a);

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(a.json);

    } else if (rc == QUEUECTL_OK) {
        queuectl_table_init(&t, NULL, 2);
        queuectl_table_row(&t, "Push maintenance",
            queuectl_json_member_true(a.json, "maintenanceMode") ? "on"
                                                                 : "off");
        queuectl_table_row(&t, "Pop maintenance",
            queuectl_json_member_true(a.json, "popMaintenanceMode") ? "on"
                                                                    : "off");
        queuectl_table_end(q, &t);
    }

    queuectl_http_free(&a);

    return rc;
}
