
/* queuectl backlog: maintenance of the server's backlog directory. */

#include "queuectl_http.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"


static queuectl_exit_e queuectl_backlog_adopt(queuectl_t *q);


const queuectl_command_t  queuectl_backlog_commands[] = {
    { "backlog", "adopt", "", 0, 0, QUEUECTL_ENDPOINT|QUEUECTL_KEY,
      "Declare that only this deployment uses the backlog directory",
      "Run it after you restore or replace Redis or the directory, if doctor\n"
      "reports backlog_foreign or backlog_unshared. It drops the tokens of\n"
      "nodes that Redis does not know, and of stopped nodes whose writes are\n"
      "not in the directory. Nodes then delete unused folders again, and\n"
      "messages whose files are missing count as lost.\n\n"
      "Never run it for a drill or a staging system that uses the live\n"
      "directory. Asks for confirmation unless you pass --yes. Needs the\n"
      "permission queues.backlog.manage on all projects.\n",
      queuectl_yes_flags, queuectl_backlog_adopt },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


/* The caller frees the response, also after an error. */

static queuectl_exit_e
queuectl_backlog_request(queuectl_t *q, const char *method, const char *path,
    queuectl_answer_t *response)
{
    queuectl_exit_e     rc;
    queuectl_request_t  request = { .method = method, .path = path };

    if (queuectl_http_send(q, &request, response) == QUEUECTL_OK) {
        return QUEUECTL_OK;
    }

    if (response->status == 404) {
        queuectl_error("%s has no routes for the backlog (404).\n"
                       "Upgrade the server if it is older than queuectl, and "
                       "check that the endpoint's location has queues_api.",
                       q->endpoint);
        return QUEUECTL_NOT_FOUND;
    }

    rc = queuectl_http_failed(q, response);

    if (response->status == 403) {
        queuectl_error("To create a key for this command: queuectl keys create "
                       "backlog --permissions queues.diagnostics,"
                       "queues.backlog.manage --resources '*'");
    }

    /* the exit code of a 409 means that a resource exists or is in use */

    return rc == QUEUECTL_CONFLICT ? QUEUECTL_FAILED : rc;
}


static queuectl_exit_e
queuectl_backlog_adopt(queuectl_t *q)
{
    long long          dropped;
    queuectl_exit_e    rc;
    queuectl_answer_t  response = { 0 };

    rc = queuectl_confirm(q, "After adoption, nodes delete the folders that "
                          "this Redis has released, even if another "
                          "deployment needs them, and messages whose files "
                          "are missing count as lost. Adopt the backlog "
                          "directory of %s?", q->endpoint);
    rc = rc ? rc : queuectl_backlog_request(q, "POST", "/v1/backlog/adopt",
                                            &response);

    if (rc == QUEUECTL_OK
        && !queuectl_json_member_number(response.json, "droppedTokens",
                                        &dropped))
    {
        queuectl_error("the response has no \"droppedTokens\"");
        rc = QUEUECTL_FAILED;
    }

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_json(response.json);

    } else if (rc == QUEUECTL_OK) {
        printf("Adopted the backlog directory, and dropped %lld token%s.\n",
               dropped, dropped == 1 ? "" : "s");
    }

    queuectl_http_free(&response);

    return rc;
}
