
/* API keys are made here, and known to nobody else: the server has a hash. */

#include "../text/queuectl_out.h"
#include "queuectl_secret.h"

#include <openssl/sha.h>


#define QUEUECTL_KEYS_BYTES  24


static queuectl_exit_e queuectl_keys_create(queuectl_t *q);
static queuectl_exit_e queuectl_keys_check(queuectl_t *q, const char *what,
    const char *text, int list);
static void queuectl_keys_print(queuectl_t *q, const char *sqs_id,
    const char *key, const char *line);


static const queuectl_flag_t  queuectl_keys_create_flags[] = {
    { "permissions", 0, QUEUECTL_TEXT, "LIST",
      "Comma-separated permission globs (required)" },
    { "resources", 0, QUEUECTL_TEXT, "LIST",
      "Comma-separated ORG/PROJECT/QUEUE globs (required)" },
    { "secret-file", 0, QUEUECTL_TEXT, "FILE",
      "Write the key to this new file instead of printing it" },
    { "sqs", 0, QUEUECTL_SWITCH, NULL,
      "Generate an access key for queues_sqs_credentials" },
    { NULL, 0, 0, NULL, NULL }
};


const queuectl_command_t  queuectl_keys_commands[] = {
    { "keys", "create", "NAME", 1, 1, 0,
      "Generate an API key and its queues_api_keys entry",
      "This command does not contact the server. Add the printed line to the\n"
      "queues_api_keys file on every node and reload nginx. The key is shown\n"
      "only once.\n\n"
      "With --sqs, the line is for the queues_sqs_credentials file and\n"
      "contains the secret. --secret-file writes an AWS credentials file.\n\n"
      "  queuectl keys create worker --permissions queues.messages.receive "
      "--resources 'acme/shop/*'\n"
      "  queuectl keys create worker --permissions queues.messages.receive "
      "--resources 'acme/shop/*' \\\n"
      "      --secret-file worker.key >> queues.keys\n",
      queuectl_keys_create_flags, queuectl_keys_create },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_keys_create(queuectl_t *q)
{
    int                  fd;
    size_t               i;
    const char          *file;
    unsigned char        hash[SHA256_DIGEST_LENGTH];
    queuectl_buf_t       id = { 0 }, key = { 0 }, line = { 0 }, saved = { 0 };
    queuectl_exit_e      rc;
    unsigned long long   number;

    file = queuectl_text(q, "secret-file");

    if (file && q->json) {
        return queuectl_usage(q, "--json and --secret-file cannot be combined");
    }

    rc = queuectl_keys_check(q, "the name", q->arguments[0], 0);
    rc = rc ? rc : queuectl_keys_check(q, "--permissions",
                                       queuectl_text(q, "permissions"), 1);
    rc = rc ? rc : queuectl_keys_check(q, "--resources",
                                       queuectl_text(q, "resources"), 1);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    queuectl_buf_text(&key, "qk_");
    queuectl_buf_random_hex(&key, QUEUECTL_KEYS_BYTES);

    if (queuectl_given(q, "sqs")) {
        queuectl_random(&number, sizeof(number));
        queuectl_buf_print(&id, "NGXQ%016llX", number);
        queuectl_buf_print(&line, "%s %s", id.data, key.data);
        queuectl_buf_print(&saved, "[default]\naws_access_key_id = %s\n"
                                   "aws_secret_access_key = ", id.data);

    } else {
        SHA256((const unsigned char *) key.data, key.len, hash);

        for (i = 0; i < sizeof(hash); i++) {
            queuectl_buf_print(&line, "%02x", hash[i]);
        }
    }

    queuectl_buf_text(&saved, key.data);
    queuectl_buf_print(&line, " %s %s %s", q->arguments[0],
                       queuectl_text(q, "permissions"),
                       queuectl_text(q, "resources"));

    if (file) {
        rc = queuectl_secret_open(file, &fd);
        rc = rc ? rc : queuectl_secret_close(file, fd, saved.data);

        if (rc == QUEUECTL_OK) {
            puts(line.data);
        }

    } else {
        queuectl_keys_print(q, id.data, key.data, line.data);
    }

    queuectl_buf_free(&id);
    queuectl_buf_free(&key);
    queuectl_buf_free(&line);
    queuectl_buf_free(&saved);

    return rc;
}


/* what the server would refuse, and then not start with */

static queuectl_exit_e
queuectl_keys_check(queuectl_t *q, const char *what, const char *text,
    int list)
{
    char         before;
    const char  *p;

    if (text == NULL) {
        return queuectl_usage(q, "%s is required", what);
    }

    before = ',';

    for (p = text; *p; p++) {
        if (*p <= ' ' || *p > '~') {
            return queuectl_usage(q, "%s must be printable ASCII without "
                                     "spaces: %s",
                                  what, text);
        }

        if (list && *p == ',' && before == ',') {
            break;
        }

        before = *p;
    }

    if (list && before == ',') {
        return queuectl_usage(q, "%s must be a comma-separated list without "
                                 "empty items: %s",
                              what, text);
    }

    return QUEUECTL_OK;
}


static void
queuectl_keys_print(queuectl_t *q, const char *sqs_id, const char *key,
    const char *line)
{
    queuectl_buf_t    json = { 0 };
    queuectl_table_t  t;

    if (q->json) {
        queuectl_buf_text(&json, "{");
        queuectl_buf_member_text(&json, "principal", q->arguments[0]);

        if (sqs_id) {
            queuectl_buf_member_text(&json, "accessKeyId", sqs_id);
        }

        queuectl_buf_member_text(&json, sqs_id ? "secretAccessKey" : "key",
                                 key);
        queuectl_buf_member_text(&json, "line", line);
        queuectl_out_object(&json);
        return;
    }

    queuectl_table_init(&t, NULL, 2);

    if (sqs_id) {
        queuectl_table_row(&t, "Access key ID", sqs_id);
    }

    queuectl_table_row(&t, sqs_id ? "Secret access key" : "Key", key);
    queuectl_table_row(&t, "Line", line);
    queuectl_table_end(q, &t);

    queuectl_note(q, sqs_id ? "add the line to the queues_sqs_credentials "
                              "file; it contains the secret"
                            : "the key is shown only once; add the line to the "
                              "queues_api_keys file");
}
