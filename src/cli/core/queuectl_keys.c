
/* API keys are made here, and known to nobody else: the server has a hash. */

#include "../text/queuectl_out.h"
#include "queuectl_secret.h"

#include <openssl/sha.h>
#include <string.h>


#define QUEUECTL_KEYS_BYTES  24


static queuectl_exit_e queuectl_keys_create(queuectl_t *q);
static queuectl_exit_e queuectl_keys_check(queuectl_t *q, const char *what,
    const char *text, int list);
static queuectl_exit_e queuectl_keys_create_sqs(queuectl_t *q,
    const char *file);
static void queuectl_keys_make(char *key, size_t size);
static void queuectl_keys_line(queuectl_t *q, const char *key,
    queuectl_buf_t *line);
static void queuectl_keys_print(queuectl_t *q, const char *key,
    queuectl_buf_t *line);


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
      "  queuectl keys create worker --permissions 'queues.messages.*' "
      "--resources 'acme/shop/*'\n"
      "  queuectl keys create worker --permissions 'queues.messages.*' "
      "--resources 'acme/shop/*' \\\n"
      "      --secret-file worker.key >> queues.keys\n",
      queuectl_keys_create_flags, queuectl_keys_create },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static queuectl_exit_e
queuectl_keys_create(queuectl_t *q)
{
    int              fd;
    char             key[64];
    const char      *file;
    queuectl_buf_t   line;
    queuectl_exit_e  rc;

    file = queuectl_text(q, "secret-file");

    if (file && q->json) {
        return queuectl_usage(q, "--json and --secret-file cannot be combined");
    }

    rc = queuectl_keys_check(q, "the name", q->arguments[0], 0);
    rc = rc ? rc : queuectl_keys_check(q, "--permissions",
                                       queuectl_text(q, "permissions"), 1);
    rc = rc ? rc : queuectl_keys_check(q, "--resources",
                                       queuectl_text(q, "resources"), 1);

    if (rc == QUEUECTL_OK && queuectl_given(q, "sqs")) {
        return queuectl_keys_create_sqs(q, file);
    }

    queuectl_keys_make(key, sizeof(key));

    if (rc == QUEUECTL_OK && file) {
        rc = queuectl_secret_open(file, &fd);
        rc = rc ? rc : queuectl_secret_close(file, fd, key);
    }

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    memset(&line, 0, sizeof(queuectl_buf_t));
    queuectl_keys_line(q, key, &line);

    if (file) {
        printf("%s\n", line.data);

    } else {
        queuectl_keys_print(q, key, &line);
    }

    queuectl_buf_free(&line);

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_keys_create_sqs(queuectl_t *q, const char *file)
{
    int                 fd;
    char                id[21], secret[64];
    queuectl_buf_t      line = { 0 }, text = { 0 };
    queuectl_exit_e     rc;
    queuectl_table_t    table;
    unsigned long long  number;

    queuectl_random((unsigned char *) &number, sizeof(number));
    snprintf(id, sizeof(id), "NGXQ%016llX", number);
    queuectl_keys_make(secret, sizeof(secret));

    queuectl_buf_print(&line, "%s %s %s %s %s", id, secret, q->arguments[0],
                       queuectl_text(q, "permissions"),
                       queuectl_text(q, "resources"));
    rc = QUEUECTL_OK;

    if (file) {
        queuectl_buf_print(&text, "[default]\naws_access_key_id = %s\n"
                                  "aws_secret_access_key = %s", id, secret);

        rc = queuectl_secret_open(file, &fd);
        rc = rc ? rc : queuectl_secret_close(file, fd, text.data);

        if (rc == QUEUECTL_OK) {
            printf("%s\n", line.data);
        }

    } else if (q->json) {
        queuectl_buf_text(&text, "{");
        queuectl_buf_member_text(&text, "principal", q->arguments[0]);
        queuectl_buf_member_text(&text, "accessKeyId", id);
        queuectl_buf_member_text(&text, "secretAccessKey", secret);
        queuectl_buf_member_text(&text, "line", line.data);
        queuectl_buf_text(&text, "}");
        queuectl_out_json(queuectl_buf_span(&text));

    } else {
        queuectl_table_init(&table, NULL, 2);
        queuectl_table_add(&table, "Access key ID");
        queuectl_table_add(&table, id);
        queuectl_table_add(&table, "Secret access key");
        queuectl_table_add(&table, secret);
        queuectl_table_add(&table, "Line");
        queuectl_table_add(&table, line.data);
        queuectl_table_end(q, &table);

        queuectl_note(q, "add the line to the queues_sqs_credentials file; it "
                         "contains the secret");
    }

    queuectl_buf_free(&line);
    queuectl_buf_free(&text);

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
queuectl_keys_make(char *key, size_t size)
{
    size_t         i, len;
    unsigned char  bytes[QUEUECTL_KEYS_BYTES];

    queuectl_random(bytes, sizeof(bytes));

    len = snprintf(key, size, "qk_");

    for (i = 0; i < sizeof(bytes); i++) {
        len += snprintf(key + len, size - len, "%02x", bytes[i]);
    }
}


static void
queuectl_keys_line(queuectl_t *q, const char *key, queuectl_buf_t *line)
{
    size_t         i;
    unsigned char  hash[SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *) key, strlen(key), hash);

    for (i = 0; i < sizeof(hash); i++) {
        queuectl_buf_print(line, "%02x", hash[i]);
    }

    queuectl_buf_print(line, " %s %s %s", q->arguments[0],
                       queuectl_text(q, "permissions"),
                       queuectl_text(q, "resources"));
}


static void
queuectl_keys_print(queuectl_t *q, const char *key, queuectl_buf_t *line)
{
    queuectl_buf_t    json;
    queuectl_table_t  t;

    if (q->json) {
        memset(&json, 0, sizeof(queuectl_buf_t));
        queuectl_buf_text(&json, "{");
        queuectl_buf_member_text(&json, "principal", q->arguments[0]);
        queuectl_buf_member_text(&json, "key", key);
        queuectl_buf_member_text(&json, "line", line->data);
        queuectl_buf_text(&json, "}");
        queuectl_out_json(queuectl_buf_span(&json));
        queuectl_buf_free(&json);
        return;
    }

    queuectl_table_init(&t, NULL, 2);
    queuectl_table_add(&t, "Key");
    queuectl_table_add(&t, key);
    queuectl_table_add(&t, "Line");
    queuectl_table_add(&t, line->data);
    queuectl_table_end(q, &t);

    queuectl_note(q, "the key is shown only once; add the line to the "
                     "queues_api_keys file");
}
