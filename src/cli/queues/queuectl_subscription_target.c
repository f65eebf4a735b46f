
/*
 * A subscription's target, from flags. Headers and secrets come from files,
 * because other users can see a command line.
 */

#include "../core/queuectl_fields.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "queuectl_keep.h"
#include "queuectl_subscriptions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>


static queuectl_exit_e queuectl_target_signature(queuectl_t *q,
    queuectl_buf_t *target);
static queuectl_exit_e queuectl_target_check_secret(queuectl_t *q);
static void queuectl_target_warn_spaces(const char *flag, const char *secret);
static queuectl_exit_e queuectl_target_headers(queuectl_t *q, const char *path,
    queuectl_buf_t *object);
static int queuectl_target_header(queuectl_reader_t *reader,
    queuectl_buf_t *object);


queuectl_exit_e
queuectl_subscription_target(queuectl_t *q, queuectl_buf_t *body)
{
    const char       *path;
    queuectl_buf_t    target = { 0 };
    queuectl_exit_e   rc;

    static const queuectl_field_t  members[] = {
        { "url", "url", QUEUECTL_FIELD_TEXT },
        { "location", "name", QUEUECTL_FIELD_TEXT },
        { "format", "format", QUEUECTL_FIELD_TEXT },
        { "delivery-timeout", "timeoutSeconds", QUEUECTL_FIELD_NUMBER },
        { NULL, NULL, 0 }
    };

    path = queuectl_text(q, "headers-file");

    if (queuectl_given(q, "url") && queuectl_given(q, "location")) {
        return queuectl_usage(q, "--url and --location cannot be combined");
    }

    if (path && queuectl_given(q, "no-headers")) {
        return queuectl_usage(q, "--headers-file and --no-headers cannot be "
                                 "combined");
    }

    queuectl_buf_text(&target, "{");

    rc = queuectl_fields(q, members, NULL, NULL, &target, NULL);
    rc = rc ? rc : queuectl_subscription_unset(q, "attribute-header",
                                               "no-attribute-headers",
                                               "attributeHeaders", &target);
    rc = rc ? rc : queuectl_fields_pairs(q, "attribute-header",
                                         "attributeHeaders", &target);
    rc = rc ? rc : queuectl_subscription_unset(q, "signature", "no-signature",
                                               "signature", &target);
    rc = rc ? rc : queuectl_target_signature(q, &target);

    if (rc == QUEUECTL_OK && (path || queuectl_given(q, "no-headers"))) {
        queuectl_buf_member_json(&target, "headers", "{");

        if (path) {
            rc = queuectl_target_headers(q, path, &target);
        }

        queuectl_buf_text(&target, "}");
    }

    if (target.len > 1) {
        queuectl_buf_member(body, "target");
        queuectl_buf_print(body, "%s}", target.data);
    }

    queuectl_buf_free(&target);

    return rc;
}


queuectl_exit_e
queuectl_subscription_unset(queuectl_t *q, const char *flag, const char *none,
    const char *member, queuectl_buf_t *object)
{
    if (!queuectl_given(q, none)) {
        return QUEUECTL_OK;
    }

    if (queuectl_given(q, flag)) {
        return queuectl_usage(q, "--%s and --%s cannot be combined", flag,
                              none);
    }

    queuectl_buf_member_json(object, member, "null");

    return QUEUECTL_OK;
}


static queuectl_exit_e
queuectl_target_signature(queuectl_t *q, queuectl_buf_t *target)
{
    const char       *secret_flag;
    queuectl_exit_e   rc;

    secret_flag = queuectl_given(q, "signature-secret-file")
                  ? "signature-secret-file"
                  : queuectl_given(q, "no-signature-secret")
                  ? "no-signature-secret" : NULL;

    if (!queuectl_given(q, "signature")) {
        return secret_flag
               ? queuectl_usage(q, "--%s requires --signature", secret_flag)
               : QUEUECTL_OK;
    }

    queuectl_buf_member_json(target, "signature", "{");

    rc = queuectl_fields_text(q, "signature", "name", target);
    rc = rc ? rc : queuectl_subscription_unset(q, "signature-secret-file",
                                               "no-signature-secret", "secret",
                                               target);

    if (rc == QUEUECTL_OK && secret_flag == NULL) {
        rc = queuectl_target_check_secret(q);
    }

    /* a secret that a customer chose can begin or end with a space */

    rc = rc ? rc : queuectl_subscription_read_secret(q, "signature-secret-file",
                                        "secret", QUEUECTL_READ_BODIES, target);

    queuectl_buf_text(target, "}");

    return rc;
}


/*
 * No response has a signature's secret, so an update cannot repeat it.
 * "partial" marks an optional one, which the server would let it remove.
 */

static queuectl_exit_e
queuectl_target_check_secret(queuectl_t *q)
{
    queuectl_exit_e    rc;
    queuectl_span_t    stored;
    queuectl_answer_t  a;

    static const char  flags[] =
        "--signature-secret-file or --no-signature-secret";

    rc = queuectl_keep_read(q, flags, &a);
    stored = queuectl_json_get(queuectl_json_get(a.json, "target"),
                               "signature");

    if (queuectl_json_member_true(stored, "partial")) {
        rc = queuectl_usage(q, "--signature would remove the stored secret: "
                               "add %s", flags);
    }

    queuectl_http_free(&a);

    return rc;
}


queuectl_exit_e
queuectl_subscription_read_secret(queuectl_t *q, const char *flag,
    const char *member, queuectl_read_e mode, queuectl_buf_t *object)
{
    int                 valid;
    FILE               *file;
    const char         *path;
    queuectl_exit_e     rc;
    queuectl_reader_t   reader;

    path = queuectl_text(q, flag);
    if (path == NULL) {
        return QUEUECTL_OK;
    }

    file = strcmp(path, "-") == 0 ? stdin : fopen(path, "r");

    if (file == NULL) {

        /* without the path, which may be the secret itself */

        queuectl_error("cannot open --%s: %s", flag, strerror(errno));
        return QUEUECTL_FAILED;
    }

    queuectl_reader_init(&reader, file, path, mode);

    valid = queuectl_reader_next(&reader)
            && queuectl_buf_member_text(object, member, reader.line) != -1;

    if (valid) {
        queuectl_target_warn_spaces(flag, reader.line);
        valid = !queuectl_reader_next(&reader);
    }

    rc = queuectl_reader_end(&reader, QUEUECTL_OK);

    if (file != stdin) {
        (void) fclose(file);
    }

    if (rc == QUEUECTL_OK && !valid) {
        return queuectl_usage(q, "--%s %s must have one line, with the secret",
                              flag, path);
    }

    return rc;
}


/* A pasted space makes every signature wrong, and no response shows it. */

static void
queuectl_target_warn_spaces(const char *flag, const char *secret)
{
    char  *trimmed;

    trimmed = queuectl_trimmed(secret);

    if (strcmp(trimmed, secret) != 0) {
        queuectl_error("warning: the secret in --%s begins or ends with white "
                       "space, which is part of the key. If the endpoint's "
                       "secret has none, remove it and set the signature "
                       "again.", flag);
    }

    free(trimmed);
}


static queuectl_exit_e
queuectl_target_headers(queuectl_t *q, const char *path, queuectl_buf_t *object)
{
    FILE               *file;
    size_t              count;
    queuectl_exit_e     rc;
    queuectl_reader_t   reader;

    file = strcmp(path, "-") == 0 ? stdin : fopen(path, "r");

    if (file == NULL) {
        queuectl_error("cannot open %s: %s", path, strerror(errno));
        return QUEUECTL_FAILED;
    }

    queuectl_reader_init(&reader, file, path, QUEUECTL_READ_TRIMMED);
    rc = QUEUECTL_OK;

    for (count = 0; rc == QUEUECTL_OK && queuectl_reader_next(&reader); count++)
    {
        if (queuectl_target_header(&reader, object) == -1) {
            rc = queuectl_usage(q, "--headers-file %s, line %lld: expected "
                                   "\"Name: value\" in ASCII",
                                path, reader.number);
        }
    }

    rc = queuectl_reader_end(&reader, rc);

    if (file != stdin) {
        (void) fclose(file);
    }

    /* a failed command before a pipe must not remove the stored headers */

    if (rc == QUEUECTL_OK && count == 0) {
        return queuectl_usage(q, "--headers-file %s is empty; write one "
                                 "\"Name: value\" per line", path);
    }

    return rc;
}


static int
queuectl_target_header(queuectl_reader_t *reader, queuectl_buf_t *object)
{
    const char       *colon;
    queuectl_span_t   value;

    colon = strchr(reader->line, ':');
    if (colon == NULL) {
        return -1;
    }

    value.data = colon + 1 + strspn(colon + 1, " \t");
    value.len = reader->line + reader->len - value.data;

    return queuectl_buf_pair(object, reader->line, colon - reader->line, value);
}
