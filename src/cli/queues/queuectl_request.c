
/* Prints a stored HTTP request: as a row, or with its header lines. */

#include "../text/queuectl_out.h"
#include "queuectl_triage.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>


#define QUEUECTL_HEADER          "ezgh.header."

/* rows are printed as they arrive, so their columns have fixed widths */
#define QUEUECTL_REQUEST_WIDTH   30
#define QUEUECTL_VERIFIED_WIDTH  12
#define QUEUECTL_RESULT_WIDTH    70


int
queuectl_message_is_request(queuectl_span_t message)
{
    return queuectl_json_is_string(queuectl_json_get(
               queuectl_json_get(message, "attributes"), "ezgh.method"));
}


int
queuectl_is_request_attribute(const char *name)
{
    size_t  i;

    static const char *const  names[] = {
        "ezgh.method", "ezgh.uri", "ezgh.host", "ezgh.scheme",
        "ezgh.serverPort", "ezgh.remoteAddr", "ezgh.remotePort",
        "ezgh.headerNames", "ezgh.headerLines", "ezgh.bodyEncoding",
        "ezgh.verified", "ezgh.proof", "ezgh.template", "ezgh.reply", NULL
    };

    for (i = 0; names[i]; i++) {
        if (strcmp(name, names[i]) == 0) {
            return 1;
        }
    }

    return strncmp(name, QUEUECTL_HEADER, strlen(QUEUECTL_HEADER)) == 0;
}


/* each character of a stored header or URI stands for a byte */

static void
queuectl_request_bytes(queuectl_span_t string, queuectl_buf_t *bytes)
{
    size_t         from, to;
    unsigned char  byte;

    queuectl_buf_clear(bytes);
    queuectl_json_text(string, bytes);

    for (from = to = 0; from < bytes->len; bytes->data[to++] = (char) byte) {
        byte = (unsigned char) bytes->data[from++];

        if ((byte == 0xc2 || byte == 0xc3) && from < bytes->len) {
            byte = (unsigned char) (byte << 6 | (bytes->data[from++] & 0x3f));
        }
    }

    bytes->data[to] = '\0';
    bytes->len = to;
}


static void
queuectl_request_line(queuectl_span_t attributes, queuectl_buf_t *line)
{
    queuectl_buf_t  uri = { 0 };

    if (queuectl_json_member_text(attributes, "ezgh.method", line)) {
        queuectl_buf_text(line, " ");
    }

    queuectl_request_bytes(queuectl_json_get(attributes, "ezgh.uri"), &uri);
    queuectl_mask(line, "ezgh.uri", queuectl_buf_span(&uri));
    queuectl_buf_free(&uri);
}


/* adds safe text of at most this width, and pads it if "pad" */

static void
queuectl_row_cell(queuectl_buf_t *row, const char *text, size_t width, int pad)
{
    int             is_cut;
    queuectl_buf_t  cell = { 0 };

    text = (text && *text) ? text : "-";

    /* a body can have megabytes; this many bytes fill any cell */

    queuectl_buf_safe(&cell, (queuectl_span_t) { text, strnlen(text, 512) }, 0);
    is_cut = queuectl_width(cell.data) > width;

    while (is_cut && queuectl_width(cell.data) > width - 3) {
        do {
            cell.len--;
        } while (cell.len && (cell.data[cell.len] & 0xc0) == 0x80);

        cell.data[cell.len] = '\0';
    }

    queuectl_buf_text(&cell, is_cut ? "..." : "");
    queuectl_buf_print(row, "%s%*s", cell.data,
                       pad ? (int) (width - queuectl_width(cell.data)) + 2 : 0,
                       "");
    queuectl_buf_free(&cell);
}


/* without a verification, the content takes that column too */

static void
queuectl_row_print(const char *id, const char *sent, const char *content,
    const char *verified, const char *result, int bold)
{
    queuectl_buf_t  row = { 0 };

    queuectl_row_cell(&row, id, QUEUECTL_ID_SIZE - 1, 1);
    queuectl_row_cell(&row, sent, QUEUECTL_TIME_SIZE - 1, 1);

    if (verified) {
        queuectl_row_cell(&row, content, QUEUECTL_REQUEST_WIDTH, 1);
        queuectl_row_cell(&row, verified, QUEUECTL_VERIFIED_WIDTH, 1);

    } else {
        queuectl_row_cell(&row, content, QUEUECTL_REQUEST_WIDTH + 2
                                         + QUEUECTL_VERIFIED_WIDTH, 1);
    }

    queuectl_row_cell(&row, result, QUEUECTL_RESULT_WIDTH, 0);

    printf(bold ? "\033[1m%s\033[0m\n" : "%s\n", row.data);
    queuectl_buf_free(&row);
}


static void
queuectl_message_result(queuectl_span_t message, queuectl_buf_t *result)
{
    int              is_running;
    long long        progress, receives = 0;
    queuectl_span_t  reason = queuectl_message_reason(message);

    if (queuectl_json_member_number(message, "progress", &progress)) {
        queuectl_buf_print(result, "%lld%% done, ", progress);
    }

    is_running = queuectl_message_running_time(message, result);

    if (is_running && queuectl_json_is_string(reason)) {
        queuectl_buf_text(result, ", ");
    }

    if (queuectl_json_text(reason, result) || is_running) {
        return;
    }

    (void) queuectl_json_member_number(message, "receiveCount", &receives);

    queuectl_buf_text(result,
                      queuectl_message_is_waiting(message) ? QUEUECTL_POSTPONED
                      : receives ? "not acknowledged" : "-");
}


void
queuectl_message_row(queuectl_t *q, queuectl_span_t message, int is_first)
{
    int              is_request = queuectl_message_is_request(message);
    queuectl_buf_t   id = { 0 }, sent = { 0 }, content = { 0 };
    queuectl_buf_t   verified = { 0 }, result = { 0 };
    queuectl_span_t  attributes = queuectl_json_get(message, "attributes");

    if (queuectl_json_member_text(attributes, QUEUECTL_JOB_NAME, &content)
        || queuectl_json_member_text(attributes, "ezgh.schedule", &content))
    {
        queuectl_buf_text(&content, ": ");
    }

    if (is_first) {
        queuectl_row_print("MESSAGE", "SENT",
                           is_request ? "REQUEST"
                           : content.len ? "NAME AND BODY" : "BODY",
                           is_request ? "VERIFIED" : NULL, "LAST RESULT",
                           q->colour);
    }

    queuectl_json_member_text(message, "messageId", &id);
    queuectl_json_member_text(message, "sentAt", &sent);
    queuectl_message_result(message, &result);

    if (is_request) {
        queuectl_request_line(attributes, &content);

        if (!queuectl_json_member_text(attributes, "ezgh.verified", &verified))
        {
            queuectl_buf_text(&verified, "no");
        }

    } else if (queuectl_message_is_lost(message)) {
        queuectl_buf_text(&content, "(lost)");

    } else {
        queuectl_json_member_text(message, "body", &content);
    }

    queuectl_row_print(id.data, sent.data, content.data, verified.data,
                       result.data, 0);

    queuectl_buf_free(&id);
    queuectl_buf_free(&sent);
    queuectl_buf_free(&content);
    queuectl_buf_free(&verified);
    queuectl_buf_free(&result);
}


/*
 * Finds the next entry for a header in a list such as "Accept,X-Tag" or
 * "X-Tag:3,x-tag:5".  Returns NULL if there is none.
 */

static const char *
queuectl_header_entry(const char *list, const char *name)
{
    size_t  len = strlen(name);

    for ( /* void */ ; *list; list += strcspn(list, ",")) {
        list += (*list == ',');

        if (strncasecmp(list, name, len) == 0 && strchr(",:", list[len])) {
            return list;
        }
    }

    return NULL;
}


static void
queuectl_header_add(queuectl_buf_t *lines, const char *attribute,
    const char *spelling, queuectl_span_t value)
{
    queuectl_buf_t  line = { 0 };

    queuectl_buf_add(&line, spelling,
                     strlen(attribute) - strlen(QUEUECTL_HEADER));
    queuectl_buf_text(&line, ": ");
    queuectl_mask(&line, attribute, value);

    queuectl_buf_text(lines, lines->len ? "\n" : "");
    queuectl_buf_safe(lines, queuectl_buf_span(&line), 0);
    queuectl_buf_free(&line);
}


/* a repeated header is stored with its values joined by two bytes */

static void
queuectl_header_lines(queuectl_buf_t *lines, const char *attribute,
    queuectl_span_t value, const char *spellings, const char *repeats)
{
    size_t       len;
    const char  *name, *entry;

    name = attribute + strlen(QUEUECTL_HEADER);
    entry = queuectl_header_entry(repeats, name);

    if (entry == NULL) {
        entry = queuectl_header_entry(spellings, name);
        queuectl_header_add(lines, attribute, entry ? entry : name, value);
        return;
    }

    while (entry && entry[strlen(name)] == ':') {
        len = strtoul(entry + strlen(name) + 1, NULL, 10);
        len = len < value.len ? len : value.len;

        queuectl_header_add(lines, attribute, entry,
                            (queuectl_span_t) { value.data, len });

        len = len + 2 < value.len ? len + 2 : value.len;
        value.data += len;
        value.len -= len;

        entry = queuectl_header_entry(entry + strcspn(entry, ","), name);
    }
}


static void
queuectl_request_headers(queuectl_t *q, queuectl_span_t attributes)
{
    queuectl_buf_t   lines = { 0 }, key = { 0 }, bytes = { 0 };
    queuectl_buf_t   spellings = { 0 }, repeats = { 0 };
    queuectl_span_t  name = { 0 }, value;

    queuectl_request_bytes(queuectl_json_get(attributes, "ezgh.headerNames"),
                           &spellings);
    queuectl_request_bytes(queuectl_json_get(attributes, "ezgh.headerLines"),
                           &repeats);
    queuectl_request_bytes(queuectl_json_get(attributes, "ezgh.host"), &bytes);

    if (bytes.len && !queuectl_json_get(attributes, QUEUECTL_HEADER "host").len)
    {
        queuectl_header_add(&lines, QUEUECTL_HEADER "host", "Host",
                            queuectl_buf_span(&bytes));
    }

    while (queuectl_json_next_member(attributes, &name, &value)) {
        queuectl_buf_clear(&key);
        queuectl_json_text(name, &key);

        if (strncmp(key.data, QUEUECTL_HEADER, strlen(QUEUECTL_HEADER)) == 0) {
            queuectl_request_bytes(value, &bytes);
            queuectl_header_lines(&lines, key.data, queuectl_buf_span(&bytes),
                                  spellings.data, repeats.data);
        }
    }

    if (lines.len) {
        queuectl_message_lines(q, "Headers", queuectl_buf_span(&lines));
    }

    queuectl_buf_free(&lines);
    queuectl_buf_free(&key);
    queuectl_buf_free(&bytes);
    queuectl_buf_free(&spellings);
    queuectl_buf_free(&repeats);
}


void
queuectl_request_print(queuectl_t *q, queuectl_span_t message)
{
    queuectl_buf_t   line = { 0 };
    queuectl_span_t  attributes = queuectl_json_get(message, "attributes");

    static const queuectl_message_label_t  sender[] = {
        { "ezgh.remoteAddr", "Client" },
        { "ezgh.scheme", "Scheme" },
        { "ezgh.verified", "Verified" },
        { NULL, NULL }
    };

    static const queuectl_message_label_t  body[] = {
        { "ezgh.bodyEncoding", "Encoding" },
        { NULL, NULL }
    };

    queuectl_message_fields(q, attributes, sender);
    queuectl_request_line(attributes, &line);

    if (line.len) {
        queuectl_message_field(q, "Request", queuectl_buf_span(&line));
    }

    queuectl_request_headers(q, attributes);
    queuectl_message_fields(q, attributes, body);
    queuectl_buf_free(&line);
}
