
/*
 * Stored replies and ezgh.reply: the parsers agree with regular expressions, so
 * no accepted header can split a response.
 */

#include "fuzz.h"
#include "message/ngx_queues_base_reply.h"

#include <regex.h>


#define FUZZ_HEAD       "^[2-5][0-9][0-9]\r\n"                                \
                        "(([-!#$%&'*+.^_`|~0-9A-Za-z]+: "                     \
                        "[^\x01-\x08\n-\x1f\x7f]*\r\n)*)\r\n"
#define FUZZ_HIDDEN     "\n(connection|content-length|date|keep-alive"        \
                        "|proxy-authenticate|proxy-connection|server|te"      \
                        "|trailer|transfer-encoding|upgrade|x-accel-[^:]*):"
#define FUZZ_ATTRIBUTE  "^[{]\"ezgh[.]reply\":\"([0-9A-Za-z:]{1,64})\"[,}]"


/* The text is matched up to its first NUL, which no accepted part can contain. */

static ngx_uint_t
fuzz_stored_match(regex_t *regex, const char *pattern, int flags,
    const char *string, regmatch_t parts[2])
{
    if (regex->re_nsub == 0) {
        fuzz_assert(regcomp(regex, pattern, REG_EXTENDED|flags) == 0);
    }

    return regexec(regex, string, 2, parts, 0) == 0;
}


static void
fuzz_stored_reply(ngx_str_t *text, char *string)
{
    ngx_str_t                printed;
    ngx_uint_t               valid;
    regmatch_t               parts[2], unused[2];
    ngx_queues_base_reply_t  reply;

    static regex_t  head, hidden;

    valid = fuzz_stored_match(&head, FUZZ_HEAD, 0, string, parts)
            && parts[1].rm_eo - parts[1].rm_so <= 8192;

    if (valid) {
        string[parts[0].rm_eo] = '\0';
        valid = !fuzz_stored_match(&hidden, FUZZ_HIDDEN, REG_ICASE, string, unused);
    }

    fuzz_assert(ngx_queues_base_reply_parse(text, &reply)
                == (valid ? NGX_OK : NGX_ERROR));

    if (valid) {
        fuzz_assert(reply.body.data == text->data + parts[0].rm_eo);
        fuzz_assert(ngx_queues_base_reply_print(NULL, &reply, &printed) == NGX_OK);
        fuzz_assert(fuzz_same(&printed, text));

        free(printed.data);
    }
}


static void
fuzz_stored_attribute(ngx_str_t *text, const char *string)
{
    size_t      len;
    ngx_str_t   value;
    regmatch_t  parts[2];

    static regex_t  regex;

    len = fuzz_stored_match(&regex, FUZZ_ATTRIBUTE, 0, string, parts)
          ? (size_t) parts[0].rm_eo : 0;

    if (len && (string[len - 1] == '}') != (len == text->len)) {
        len = 0;
    }

    fuzz_assert(ngx_queues_base_reply_requested(text, &value) == len);

    if (len) {
        fuzz_assert(value.data == text->data + parts[1].rm_so
                    && value.len == (size_t) (parts[1].rm_eo - parts[1].rm_so));

        (void) ngx_queues_base_reply_wait(value);
    }
}


/* Any attributes are the same again after ezgh.reply is added and dropped. */

static void
fuzz_stored_round_trip(ngx_str_t *text)
{
    u_char      *start, tag[NGX_QUEUES_BASE_REPLY_TAG_SIZE] = { 0xff };
    ngx_str_t    rest, attributes, value;
    ngx_msec_t   wait;

    if (text->len && (text->len <= 2 || text->data[0] != '{')) {
        return;
    }

    rest = *text;
    attributes = *text;
    wait = fuzz_number(&rest, 4);

    fuzz_assert(ngx_queues_base_reply_request(NULL, &attributes, tag, wait, 1000)
                == NGX_OK);
    fuzz_assert(ngx_queues_base_reply_requested(&attributes, &value));

    start = attributes.data;
    ngx_queues_base_reply_drop(&attributes);

    fuzz_assert(ngx_queues_base_reply_wait(value) == wait);
    fuzz_assert(fuzz_same(&attributes, text));

    free(start);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char       *string;
    ngx_str_t   text;

    text = fuzz_copy(data, size);

    string = (char *) fuzz_alloc(size + 1);
    *ngx_cpymem(string, text.data, size) = '\0';

    fuzz_stored_attribute(&text, string);
    fuzz_stored_reply(&text, string);
    fuzz_stored_round_trip(&text);

    free(string);
    free(text.data);

    return 0;
}
