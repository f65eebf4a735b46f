
/* Formats the delivery status of a push subscription. */

#include "queuectl_out.h"


void
queuectl_table_deliveries(queuectl_table_t *t, const cJSON *status)
{
    const cJSON  *error;

    if (status == NULL) {
        return;
    }

    error = cJSON_GetObjectItemCaseSensitive(status, "lastError");

    queuectl_table_member(t, "Last success", status, "lastSuccessAt");

    if (cJSON_HasObjectItem(status, "nextAttemptAt")) {
        queuectl_table_member(t, "Next attempt", status, "nextAttemptAt");
    }

    if (cJSON_IsObject(error)) {
        queuectl_table_add(t, "Last error");
        queuectl_table_print_cell(t, "%s, %s: %s", queuectl_shown(error, "at"),
                                  queuectl_shown(error, "class"),
                                  queuectl_shown(error, "message"));
    }
}
