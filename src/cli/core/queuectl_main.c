
#include "queuectl_http.h"
#include "../text/queuectl_out.h"

#include <fcntl.h>
#include <locale.h>
#include <stdlib.h>
#include <unistd.h>


static void queuectl_main_descriptors(void);
static queuectl_exit_e queuectl_main_run(queuectl_t *q);


const queuectl_command_t *const  queuectl_commands[] = {
    queuectl_queues_commands,
    queuectl_send_commands,
    queuectl_receive_commands,
    queuectl_receipts_commands,
    queuectl_messages_commands,
    queuectl_subscriptions_commands,
    queuectl_tail_commands,
    queuectl_gates_commands,
    queuectl_topics_commands,
    queuectl_topics_publish_commands,
    queuectl_subs_commands,
    queuectl_subs_pull_commands,
    queuectl_subs_ack_commands,
    queuectl_snapshots_commands,
    queuectl_logs_commands,
    queuectl_logs_push_commands,
    queuectl_logs_pop_commands,
    queuectl_logs_ack_commands,
    queuectl_logs_groups_commands,
    queuectl_logs_messages_commands,
    queuectl_logs_letters_commands,
    queuectl_logs_maintenance_commands,
    queuectl_doctor_commands,
    queuectl_backlog_commands,
    queuectl_keys_commands,
    queuectl_config_commands,
    NULL
};


const queuectl_flag_t  queuectl_yes_flags[] = {
    QUEUECTL_FLAG_YES,
    { NULL, 0, 0, NULL, NULL }
};

const queuectl_flag_t  queuectl_names_flags[] = {
    QUEUECTL_FLAG_NAMES,
    { NULL, 0, 0, NULL, NULL }
};

const queuectl_flag_t  queuectl_global_flags[] = {
    { "endpoint", 'e', QUEUECTL_TEXT, "URL", "Server URL (env: QUEUES_URL)" },
    { "project", 'p', QUEUECTL_TEXT, "ORG/PROJECT",
      "Organization and project (env: QUEUES_PROJECT)" },
    { "key-file", 'k', QUEUECTL_TEXT, "FILE",
      "API key file, mode 0600 (env: QUEUES_KEY_FILE)" },
    { "key", 0, QUEUECTL_TEXT, "KEY",
      "API key; visible in ps, so prefer QUEUES_KEY" },
    { "config", 'c', QUEUECTL_TEXT, "FILE",
      "Configuration file (env: QUEUECTL_CONFIG)" },
    { "json", 'j', QUEUECTL_SWITCH, NULL,
      "Print the server's JSON, one object per line" },
    { "quiet", 'q', QUEUECTL_SWITCH, NULL, "Hide notes and progress bars" },
    { "verbose", 'v', QUEUECTL_SWITCH, NULL,
      "Log each request to stderr, without the key" },
    { "color", 0, QUEUECTL_TEXT, "MODE",
      "Use color: auto, always or never (default: auto)" },
    { "timeout", 0, QUEUECTL_SECONDS, "TIME",
      "Request timeout, in addition to --wait (default: 30s)" },
    { "connect-timeout", 0, QUEUECTL_SECONDS, "TIME",
      "Connection timeout (default: 10s)" },
    { "retries", 0, QUEUECTL_NUMBER, "N",
      "Retries after 429 or 503 (default: 5; bulk commands: 100)" },
    { "cacert", 0, QUEUECTL_TEXT, "FILE",
      "Trust only these PEM CA certificates (env: QUEUES_CACERT)" },
    { "insecure", 0, QUEUECTL_SWITCH, NULL,
      "Do not verify the server's certificate" },
    { "help", 'h', QUEUECTL_SWITCH, NULL, "Show help" },
    { "version", 'V', QUEUECTL_SWITCH, NULL, "Show the version" },
    { NULL, 0, 0, NULL, NULL }
};


/*
 * Where one of the three is closed a connection would get its number, and what
 * is printed. Without a stdout nothing can be written: it is an error, also for
 * messages that would be acknowledged then.
 */

static void
queuectl_main_descriptors(void)
{
    int  fd;

    for (fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) == -1
            && open(fd == STDOUT_FILENO ? "/dev/full" : "/dev/null", O_RDWR)
               != fd)
        {
            exit(QUEUECTL_FAILED);
        }
    }
}


static queuectl_exit_e
queuectl_main_run(queuectl_t *q)
{
    queuectl_exit_e  rc;

    if (queuectl_given(q, "version")) {
        printf("queuectl %s (%s)\n", NGX_QUEUES_VERSION, curl_version());
        return QUEUECTL_OK;
    }

    if (q->help) {
        queuectl_help(q, stdout);
        return QUEUECTL_OK;
    }

    if (q->command == NULL) {
        queuectl_help(q, stderr);
        return QUEUECTL_USAGE;
    }

    rc = queuectl_config_load(q);

    if (rc != QUEUECTL_OK) {
        return rc;
    }

    if (q->command->needs & QUEUECTL_ENDPOINT) {
        q->curl = curl_easy_init();

        if (q->curl == NULL) {
            queuectl_error("cannot initialize libcurl");
            return QUEUECTL_FAILED;
        }

        rc = queuectl_identify(q);
        rc = rc ? rc : queuectl_full_names_shorten(q);

        if (rc != QUEUECTL_OK) {
            return rc;
        }
    }

    rc = q->command->run(q);

    if (rc == QUEUECTL_OK && q->skipped) {
        queuectl_error("the result is incomplete, because the content of %lld "
                       "%s is lost; to find the cause, run queuectl doctor",
                       q->skipped, q->skipped == 1 ? "message" : "messages");
        return QUEUECTL_FAILED;
    }

    return rc;
}


int
main(int argc, char **argv)
{
    queuectl_t       q = { 0 };
    queuectl_exit_e  rc, written;

    queuectl_main_descriptors();

    /* all that is shown is UTF-8, whatever the environment says */

    setlocale(LC_CTYPE, "C.UTF-8");
    queuectl_signal_init();

    /* otherwise a failed allocation would silently drop a row */

    cJSON_InitHooks(&(cJSON_Hooks) { queuectl_alloc, free });

    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) {
        queuectl_error("cannot initialize libcurl");
        return QUEUECTL_FAILED;
    }

    rc = queuectl_args_parse(&q, argc, argv);

    if (rc == QUEUECTL_OK) {
        rc = queuectl_main_run(&q);
    }

    written = queuectl_out_flush();
    rc = rc ? rc : written;

    curl_easy_cleanup(q.curl);
    curl_global_cleanup();

    cJSON_Delete(q.queue_names);
    free(q.endpoint);
    free(q.project);
    free(q.key);
    free(q.key_from);
    free(q.cacert);
    free(q.cacert_pem);
    free(q.given);
    free(q.arguments);

    queuectl_signal_end();

    return rc;
}
