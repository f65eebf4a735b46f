
#include "queuectl_http.h"
#include "../text/queuectl_json.h"
#include "../text/queuectl_out.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>


/* ten messages of 1 MiB with every byte escaped are some 60 MiB */

#define QUEUECTL_HTTP_MOST     (256 * 1024 * 1024)

#define QUEUECTL_HTTP_RETRIES  5
#define QUEUECTL_HTTP_PATIENT  100
#define QUEUECTL_HTTP_PAUSE    60

/* bytes; only the first retry prints a longer error */
#define QUEUECTL_HTTP_LONG_CAUSE  320


static size_t queuectl_http_write(char *data, size_t size, size_t n, void *a);
static int queuectl_http_progress(void *data, curl_off_t dltotal,
    curl_off_t dlnow, curl_off_t ultotal, curl_off_t ulnow);
static struct curl_slist *queuectl_http_header(struct curl_slist *list,
    const char *line);
static struct curl_slist *queuectl_http_headers(queuectl_t *q,
    queuectl_request_t *r);
static void queuectl_http_perform(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a, struct curl_slist *headers);
static int queuectl_http_outcome_unknown(queuectl_answer_t *a);
static int queuectl_http_is_rejection(CURL *curl, long status);
static void queuectl_http_secure(queuectl_t *q, CURL *curl);
static long queuectl_http_again(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a, long tries);


static size_t
queuectl_http_write(char *data, size_t size, size_t n, void *answer)
{
    queuectl_answer_t  *a = answer;

    if (a->body.len + size * n > QUEUECTL_HTTP_MOST) {
        return 0;
    }

    queuectl_buf_add(&a->body, data, size * n);

    return size * n;
}


static int
queuectl_http_progress(void *data, curl_off_t dltotal, curl_off_t dlnow,
    curl_off_t ultotal, curl_off_t ulnow)
{
    queuectl_request_t  *r = data;

    (void) dltotal;
    (void) dlnow;
    (void) ultotal;
    (void) ulnow;

    return queuectl_interrupts() && !r->finish;
}


static struct curl_slist *
queuectl_http_header(struct curl_slist *list, const char *line)
{
    list = curl_slist_append(list, line);

    if (list == NULL) {
        queuectl_error("out of memory");
        exit(QUEUECTL_FAILED);
    }

    return list;
}


static struct curl_slist *
queuectl_http_headers(queuectl_t *q, queuectl_request_t *r)
{
    queuectl_buf_t      line = { 0 };
    struct curl_slist  *list;

    /* curl would else wait for "100 Continue" */

    list = queuectl_http_header(NULL, "Expect:");
    list = queuectl_http_header(list, "Accept: application/json");

    if (r->body) {
        list = queuectl_http_header(list, "Content-Type: application/json");
    }

    /* the same one for every try: two of them create one thing */

    if (r->once) {
        queuectl_buf_text(&line, "Idempotency-Key: ");
        queuectl_buf_random_hex(&line, 16);
        list = queuectl_http_header(list, line.data);
    }

    if (q->key && !r->public) {
        queuectl_buf_clear(&line);
        queuectl_buf_print(&line, "Authorization: Bearer %s", q->key);
        list = queuectl_http_header(list, line.data);
    }

    queuectl_buf_free(&line);

    return list;
}


static void
queuectl_http_secure(queuectl_t *q, CURL *curl)
{
    struct curl_blob  pem;

    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 0L);

    if (q->cacert) {
        curl_easy_setopt(curl, CURLOPT_CAINFO, q->cacert);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }

    if (q->cacert_pem && q->cacert_pem[0]) {
        pem.data = q->cacert_pem;
        pem.len = strlen(q->cacert_pem);
        pem.flags = CURL_BLOB_NOCOPY;

        /* overrides the file, if the TLS library of libcurl supports it */

        curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &pem);
    }

    if (q->insecure) {
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}


/* libcurl repeats a request by itself if a reused connection closes. */

static int
queuectl_http_count_send(void *data, char *remote_address, char *local_address,
    int remote_port, int local_port)
{
    long  *sends = data;

    (void) remote_address;
    (void) local_address;
    (void) remote_port;
    (void) local_port;

    (*sends)++;

    return CURL_PREREQFUNC_OK;
}


static void
queuectl_http_perform(queuectl_t *q, queuectl_request_t *r,
    queuectl_answer_t *a, struct curl_slist *headers)
{
    CURL            *curl;
    long             sends = 0;
    time_t           start = time(NULL);
    curl_off_t       retry;
    queuectl_buf_t   url = { 0 };

    curl = q->curl;
    curl_easy_reset(curl);

    queuectl_buf_text(&url, q->endpoint);

    if (r->pubsub) {
        queuectl_topics_path(q, &url, r->kind, r->name, "");

    } else if (r->kind) {
        queuectl_path(q, &url, r->kind, r->name, "");
    }

    queuectl_buf_text(&url, r->path ? r->path : "");

    curl_easy_setopt(curl, CURLOPT_URL, url.data);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_USERAGENT, "queuectl/" NGX_QUEUES_VERSION);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, a->message);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, queuectl_http_write);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, a);
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, queuectl_http_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, r);
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, queuectl_http_count_send);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, &sends);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, q->connect_timeout);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT,
                     r->limit ? r->limit : q->timeout + r->wait);
    queuectl_http_secure(q, curl);

    if (r->body) {
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                         (curl_off_t) r->body->len);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, r->body->data);
    }

    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, r->method);

    if (q->verbose) {
        queuectl_error("> %s %s", r->method, url.data);
    }

    a->message[0] = '\0';
    a->code = curl_easy_perform(curl);
    a->sent = a->status = a->retry_after = 0;
    a->is_rejected = 0;

    curl_easy_getinfo(curl, CURLINFO_REQUEST_SIZE, &a->sent);

    if (a->code == CURLE_OK) {
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &a->status);

        a->is_rejected = queuectl_http_is_rejection(curl, a->status);

        if (curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &retry) == CURLE_OK) {
            a->retry_after = retry > QUEUECTL_HTTP_PAUSE ? QUEUECTL_HTTP_PAUSE
                             : (long) retry;
        }
    }

    if (a->unsure_since == 0
        && (sends > 1 || queuectl_http_outcome_unknown(a)))
    {
        a->unsure_since = start;
    }

    if (q->verbose) {
        queuectl_error("< %ld, %zu bytes%s%s", a->status, a->body.len,
                       a->code ? ": " : "",
                       a->code ? curl_easy_strerror(a->code) : "");
    }

    queuectl_buf_free(&url);
}


int
queuectl_http_queue_full(queuectl_answer_t *a)
{
    return a->status == 429
           && queuectl_json_member_is(a->json, "error", "queue_full");
}


static void
queuectl_http_note_retry(queuectl_t *q, queuectl_answer_t *a, long seconds,
    long tries)
{
    queuectl_buf_t   cause = { 0 };
    queuectl_span_t  error;

    /* Pub/Sub nests its errors */

    if (!queuectl_json_member_text(a->json, "message", &cause)
        && queuectl_json_member(a->json, "error", &error))
    {
        queuectl_json_member_text(error, "message", &cause);
    }

    if (tries > 0 && cause.len > QUEUECTL_HTTP_LONG_CAUSE) {
        queuectl_buf_clear(&cause);
    }

    queuectl_note(q, "%s; retrying in %ld s%s%s",
                  a->status == 429 ? "too many requests (429)"
                  : a->status == 503 ? "the server is not available (503)"
                  : a->status ? "the server or a proxy failed (5xx)"
                  : a->sent ? "the response was lost"
                  : "cannot connect to the server", seconds,
                  cause.len ? ": " : "", cause.len ? cause.data : "");

    queuectl_buf_free(&cause);
}


static int
queuectl_http_outcome_unknown(queuectl_answer_t *a)
{
    return a->code == CURLE_OK ? a->status >= 500 && !a->is_rejected
                               : a->sent != 0;
}


static int
queuectl_http_is_rejection(CURL *curl, long status)
{
    struct curl_header  *header;

    return status / 100 == 4
           || (curl_easy_header(curl, "Queues-Outcome", 0, CURLH_HEADER, -1,
                                &header)
               == CURLHE_OK
               && strcmp(header->value, "rejected") == 0);
}


/* in how many ms it is worth another try; 0: it is not */

static long
queuectl_http_again(queuectl_t *q, queuectl_request_t *r, queuectl_answer_t *a,
    long tries)
{
    long  most, seconds;

    most = r->patient ? QUEUECTL_HTTP_PATIENT : QUEUECTL_HTTP_RETRIES;

    if (q->retries >= 0) {
        most = q->retries;
    }

    if (tries >= most || r->no_retry
        || (r->divisible && queuectl_http_queue_full(a)))
    {
        return 0;
    }

    if (a->status == 429 || a->status == 503
        || (r->once && r->patient && queuectl_http_outcome_unknown(a)))
    {
        seconds = a->retry_after > 0 ? a->retry_after : 1;

    } else if (r->patient && a->sent == 0
               && (a->code == CURLE_COULDNT_CONNECT
                   || a->code == CURLE_OPERATION_TIMEDOUT))
    {
        /* a server that restarts, perhaps */

        seconds = 1;

    } else {
        return 0;
    }

    queuectl_http_note_retry(q, a, seconds, tries);

    return seconds * 1000;
}


queuectl_exit_e
queuectl_http_send(queuectl_t *q, queuectl_request_t *r, queuectl_answer_t *a)
{
    long                tries, pause;
    queuectl_span_t     body;
    struct curl_slist  *headers;

    memset(a, 0, sizeof(queuectl_answer_t));

    headers = queuectl_http_headers(q, r);

    for (tries = 0; /* void */ ; tries++) {
        queuectl_buf_clear(&a->body);
        queuectl_http_perform(q, r, a, headers);

        body = queuectl_buf_span(&a->body);
        memset(&a->json, 0, sizeof(queuectl_span_t));

        if (a->code == CURLE_OK && queuectl_json_check(body) == 0) {
            a->json = queuectl_json_value(body);
        }

        if (queuectl_interrupts() && !r->finish) {
            break;
        }

        pause = queuectl_http_again(q, r, a, tries);

        if (pause == 0 || queuectl_sleep(pause) != QUEUECTL_OK) {
            break;
        }
    }

    curl_slist_free_all(headers);

    if (a->code == CURLE_OK && a->status >= 200 && a->status < 300
        && (a->json.len || body.len == 0))
    {
        return QUEUECTL_OK;
    }

    return QUEUECTL_FAILED;
}


queuectl_exit_e
queuectl_http_call(queuectl_t *q, queuectl_request_t *r, queuectl_answer_t *a)
{
    queuectl_exit_e    rc;
    queuectl_answer_t  discarded = { 0 };

    a = a ? a : &discarded;
    rc = queuectl_http_send(q, r, a) ? queuectl_http_failed(q, a) : QUEUECTL_OK;
    queuectl_http_free(&discarded);

    return rc;
}


void
queuectl_http_free(queuectl_answer_t *a)
{
    queuectl_buf_free(&a->body);
    memset(&a->json, 0, sizeof(queuectl_span_t));
}
