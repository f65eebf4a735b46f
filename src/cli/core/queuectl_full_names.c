
/* Accepts Pub/Sub's projects/PROJECT/KIND/NAME in place of NAME. */

#include "queuectl_http.h"
#include "../text/queuectl_out.h"

#include <string.h>


/* "word" starts with what the help shows for an argument or a flag's value */

static const char *
queuectl_full_name_kind(const char *word)
{
    size_t  i, len = strcspn(word, " ");

    static const struct {
        const char  *word;
        const char  *kind;
    } words[] = {
        { "TOPIC", "topic" },
        { "SUBSCRIPTION", "subscription" },
        { "SNAPSHOT", "snapshot" }
    };

    for (i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (len == strlen(words[i].word)
            && strncmp(word, words[i].word, len) == 0)
        {
            return words[i].kind;
        }
    }

    return NULL;
}


/* sets "skip" to the length of what precedes NAME */

static queuectl_exit_e
queuectl_full_name_prefix(queuectl_t *q, const char *word, const char *name,
    size_t *skip)
{
    const char       *kind = queuectl_full_name_kind(word);
    queuectl_buf_t    prefix = { 0 };
    queuectl_exit_e   rc = QUEUECTL_OK;

    *skip = 0;

    if (kind == NULL || strncmp(name, "projects/", strlen("projects/")) != 0) {
        return QUEUECTL_OK;
    }

    queuectl_buf_print(&prefix, "projects/%s/%ss/", strchr(q->project, '/') + 1,
                       kind);

    if (strncmp(name, prefix.data, prefix.len) == 0 && name[prefix.len]) {
        *skip = prefix.len;

    } else {
        rc = queuectl_usage(q, "%s is not a %s of the project %s; expected "
                               "NAME or %sNAME", name, kind, q->project,
                            prefix.data);
    }

    queuectl_buf_free(&prefix);

    return rc;
}


queuectl_exit_e
queuectl_full_names_shorten(queuectl_t *q)
{
    int                i;
    size_t             n, skip;
    const char        *word = q->command->arguments;
    queuectl_exit_e    rc = QUEUECTL_OK;
    queuectl_given_t  *given;

    for (i = 0; i < q->narguments && rc == QUEUECTL_OK; i++) {
        rc = queuectl_full_name_prefix(q, word, q->arguments[i], &skip);
        q->arguments[i] += skip;

        word += strcspn(word, " ");
        word += strspn(word, " ");
    }

    for (n = 0; n < q->ngiven && rc == QUEUECTL_OK; n++) {
        given = &q->given[n];

        if (given->flag->kind == QUEUECTL_TEXT) {
            rc = queuectl_full_name_prefix(q, given->flag->value, given->text,
                                           &skip);
            given->text += skip;
        }
    }

    return rc;
}
