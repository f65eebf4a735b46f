
/*
 * Finds text that may be escaped in JSON or a form. Nothing is parsed, so this
 * also works for truncated and nested documents. The dashboard has the same
 * rules, and t/data/triage.json tests both.
 */

#include "../text/queuectl_json.h"
#include "queuectl_triage.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>


#define QUEUECTL_UNESCAPE_JSON_LEVELS  3


/* returns -1 unless that many hex digits follow */

static long
queuectl_unescape_hex(const char *text, size_t ndigits)
{
    char    digits[sizeof("ffff")] = { 0 };
    size_t  i;

    for (i = 0; i < ndigits; i++) {
        if (!isxdigit((unsigned char) text[i])) {
            return -1;
        }

        digits[i] = text[i];
    }

    return strtol(digits, NULL, 16);
}


/* the length of the JSON escape or surrogate pair that starts here, or 0 */

static size_t
queuectl_unescape_length(const char *text)
{
    long  unit;

    if (text[0] != '\\' || text[1] == '\0') {
        return 0;
    }

    if (text[1] != 'u') {
        return strchr("\"\\/bfnrt", text[1]) ? 2 : 0;
    }

    unit = queuectl_unescape_hex(text + 2, 4);

    if (unit < 0) {
        return 0;
    }

    return (unit & 0xfc00) == 0xd800 && text[6] == '\\' && text[7] == 'u'
           && queuectl_unescape_hex(text + 8, 4) >> 10 == 0xdc00 >> 10 ? 12 : 6;
}


static void
queuectl_unescape_json(queuectl_buf_t *text, queuectl_buf_t *out)
{
    char    quoted[sizeof("\"\\ud83d\\ude00\"")] = "\"";
    size_t  i, len;

    for (i = 0; i < text->len; i += len) {
        len = queuectl_unescape_length(text->data + i);

        if (len == 0) {
            len = 1 + strcspn(text->data + i + 1, "\\");
            queuectl_buf_add(out, text->data + i, len);
            continue;
        }

        memcpy(quoted + 1, text->data + i, len);
        quoted[len + 1] = '"';
        queuectl_json_text((queuectl_span_t) { quoted, len + 2 }, out);
    }
}


static void
queuectl_unescape_form(queuectl_buf_t *text, queuectl_buf_t *out)
{
    int     has_fields;
    char    byte;
    long    code;
    size_t  i, len;

    has_fields = memchr(text->data, '=', text->len) != NULL;

    for (i = 0; i < text->len; i += len) {
        byte = text->data[i];
        code = byte == '%' ? queuectl_unescape_hex(text->data + i + 1, 2) : -1;

        if (code >= 0 || (byte == '+' && has_fields)) {
            byte = (char) (code >= 0 ? code : ' ');
            len = code >= 0 ? 3 : 1;
            queuectl_buf_add(out, &byte, 1);

        } else {
            len = 1 + strcspn(text->data + i + 1, "%+");
            queuectl_buf_add(out, text->data + i, len);
        }
    }
}


/* a form is decoded only once, or "%2B" would match a space */

static int
queuectl_unescape_find(queuectl_buf_t *text, const char *needle,
    int json_levels, int try_form)
{
    int             found;
    size_t          i;
    queuectl_buf_t  decoded = { 0 };

    /* the text can include NUL */

    for (i = 0; i < text->len; i += strlen(text->data + i) + 1) {
        if (strcasestr(text->data + i, needle)) {
            return 1;
        }
    }

    if (text->len == 0) {
        return 0;
    }

    found = 0;

    if (json_levels && memchr(text->data, '\\', text->len)) {
        queuectl_unescape_json(text, &decoded);
        found = queuectl_unescape_find(&decoded, needle, json_levels - 1,
                                       try_form);
    }

    if (!found && try_form
        && (memchr(text->data, '%', text->len)
            || memchr(text->data, '+', text->len)))
    {
        queuectl_buf_clear(&decoded);
        queuectl_unescape_form(text, &decoded);
        found = queuectl_unescape_find(&decoded, needle, json_levels, 0);
    }

    queuectl_buf_free(&decoded);

    return found;
}


int
queuectl_text_contains(queuectl_buf_t *text, const char *needle)
{
    return queuectl_unescape_find(text, needle, QUEUECTL_UNESCAPE_JSON_LEVELS,
                                  1);
}
