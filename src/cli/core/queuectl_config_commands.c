
/* The configuration file, for those who do not want to edit it. */

#include "../text/queuectl_out.h"
#include "../text/queuectl_reader.h"
#include "queuectl_settings.h"

#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>


static queuectl_exit_e queuectl_config_set(queuectl_t *q);
static queuectl_exit_e queuectl_config_unset(queuectl_t *q);
static queuectl_exit_e queuectl_config_get(queuectl_t *q);
static queuectl_exit_e queuectl_config_list(queuectl_t *q);
static queuectl_exit_e queuectl_config_path(queuectl_t *q);
static int queuectl_config_index(queuectl_t *q);
static queuectl_exit_e queuectl_config_change(queuectl_t *q, int i,
    const char *value);
static queuectl_exit_e queuectl_config_ask(const char *name,
    queuectl_buf_t *value);


#define QUEUECTL_CONFIG_DETAILS                                               \
    "NAME is endpoint, project, key, key-file or cacert. The file is\n"       \
    "rewritten without its comments.\n"


const queuectl_command_t  queuectl_config_commands[] = {
    { "config", "set", "NAME [VALUE]", 1, 2, 0,
      "Set a value in the configuration file",
      QUEUECTL_CONFIG_DETAILS
      "If VALUE is omitted, it is read from stdin without echo. This keeps a\n"
      "key out of the process list and the shell history.\n\n"
      "  queuectl config set endpoint https://queues.example.com\n"
      "  queuectl config set project acme/shop\n"
      "  queuectl config set key\n",
      NULL, queuectl_config_set },

    { "config", "unset", "NAME", 1, 1, 0,
      "Remove a value from the configuration file",
      QUEUECTL_CONFIG_DETAILS, NULL, queuectl_config_unset },

    { "config", "get", "NAME", 1, 1, 0,
      "Print a value from the configuration file",
      "NAME is endpoint, project, key, key-file or cacert.\n",
      NULL, queuectl_config_get },

    { "config", "list", "", 0, 0, 0,
      "List the configured values, hiding the key",
      NULL, NULL, queuectl_config_list },

    { "config", "path", "", 0, 0, 0, "Print the path of the configuration file",
      "The path is --config FILE or QUEUECTL_CONFIG, if set. Otherwise it is\n"
      "queuectl/config under XDG_CONFIG_HOME or ~/.config.\n",
      NULL, queuectl_config_path },

    { NULL, NULL, NULL, 0, 0, 0, NULL, NULL, NULL, NULL }
};


static int
queuectl_config_index(queuectl_t *q)
{
    int  i;

    for (i = 0; i < QUEUECTL_SETTINGS; i++) {
        if (strcmp(q->arguments[0], queuectl_settings_names[i]) == 0) {
            return i;
        }
    }

    queuectl_usage(q, "unknown setting \"%s\"; expected endpoint, project, "
                      "key, key-file or cacert", q->arguments[0]);

    return -1;
}


static queuectl_exit_e
queuectl_config_change(queuectl_t *q, int i, const char *value)
{
    queuectl_exit_e      rc;
    queuectl_settings_t  s;

    rc = queuectl_settings_read(q, &s);

    if (rc == QUEUECTL_OK) {
        free(s.values[i]);
        s.values[i] = value ? queuectl_copy(value, strlen(value)) : NULL;
        rc = queuectl_settings_write(&s);
    }

    queuectl_settings_free(&s);

    return rc;
}


/* a line of stdin; what is typed is not shown */

static queuectl_exit_e
queuectl_config_ask(const char *name, queuectl_buf_t *value)
{
    int                terminal;
    struct termios     before, silent;
    queuectl_reader_t  reader;

    terminal = tcgetattr(STDIN_FILENO, &before) == 0;

    if (terminal) {
        fprintf(stderr, "%s: ", name);
        silent = before;
        silent.c_lflag &= ~(tcflag_t) ECHO;
        tcsetattr(STDIN_FILENO, TCSANOW, &silent);
    }

    /* on a terminal, Enter alone ends the prompt */

    queuectl_reader_init(&reader, stdin, NULL,
                         terminal ? QUEUECTL_READ_DOCUMENT
                                  : QUEUECTL_READ_TRIMMED);

    if (queuectl_reader_next(&reader)) {
        queuectl_buf_add(value, reader.line, strcspn(reader.line, "\r\n"));
    }

    if (terminal) {
        tcsetattr(STDIN_FILENO, TCSANOW, &before);
        fputs("\n", stderr);
    }

    return queuectl_reader_end(&reader, QUEUECTL_OK);
}


static queuectl_exit_e
queuectl_config_set(queuectl_t *q)
{
    int              i;
    queuectl_buf_t   value = { 0 };
    queuectl_exit_e  rc;

    i = queuectl_config_index(q);

    if (i < 0) {
        return QUEUECTL_USAGE;
    }

    rc = QUEUECTL_OK;

    if (q->narguments == 2) {
        queuectl_buf_text(&value, q->arguments[1]);

    } else {
        rc = queuectl_config_ask(q->arguments[0], &value);
    }

    if (rc == QUEUECTL_OK && (value.len == 0 || strchr(value.data, '\n'))) {
        rc = queuectl_usage(q, "the value must be a single non-empty line");
    }

    if (rc == QUEUECTL_OK) {
        rc = queuectl_config_change(q, i, value.data);
    }

    queuectl_buf_free(&value);

    return rc;
}


static queuectl_exit_e
queuectl_config_unset(queuectl_t *q)
{
    int  i;

    i = queuectl_config_index(q);

    return i < 0 ? QUEUECTL_USAGE : queuectl_config_change(q, i, NULL);
}


static queuectl_exit_e
queuectl_config_get(queuectl_t *q)
{
    int                  i;
    queuectl_exit_e      rc;
    queuectl_settings_t  s;

    i = queuectl_config_index(q);

    if (i < 0) {
        return QUEUECTL_USAGE;
    }

    rc = queuectl_settings_read(q, &s);

    if (rc == QUEUECTL_OK && s.values[i] == NULL) {
        queuectl_error("%s is not set", q->arguments[0]);
        rc = QUEUECTL_NOT_FOUND;
    }

    if (rc == QUEUECTL_OK) {
        queuectl_out_safe(s.values[i]);
    }

    queuectl_settings_free(&s);

    return rc;
}


static queuectl_exit_e
queuectl_config_list(queuectl_t *q)
{
    int                   i;
    const char           *value;
    queuectl_buf_t        json = { 0 };
    queuectl_table_t      t;
    queuectl_exit_e       rc;
    queuectl_settings_t   s;

    rc = queuectl_settings_read(q, &s);

    queuectl_buf_text(&json, "{");
    queuectl_table_init(&t, NULL, 2);

    for (i = 0; i < QUEUECTL_SETTINGS && rc == QUEUECTL_OK; i++) {
        value = i == QUEUECTL_SET_KEY && s.values[i] ? "(not shown)"
                : s.values[i];

        if (value) {
            queuectl_table_row(&t, queuectl_settings_names[i], value);

            if (queuectl_buf_member_text(&json, queuectl_settings_names[i],
                                         value) == -1)
            {
                queuectl_error("%s is not UTF-8", queuectl_settings_names[i]);
                rc = QUEUECTL_FAILED;
            }
        }
    }

    if (rc == QUEUECTL_OK && q->json) {
        queuectl_out_object(&json);
        queuectl_strings_free(&t.cells);

    } else {
        queuectl_table_end(q, &t);
    }

    queuectl_buf_free(&json);
    queuectl_settings_free(&s);

    return rc;
}


static queuectl_exit_e
queuectl_config_path(queuectl_t *q)
{
    char  *path;

    path = queuectl_settings_path(q);

    if (path == NULL) {
        queuectl_error("cannot locate the configuration file; set HOME or pass "
                       "--config FILE");
        return QUEUECTL_FAILED;
    }

    queuectl_out_safe(path);
    free(path);

    return QUEUECTL_OK;
}
