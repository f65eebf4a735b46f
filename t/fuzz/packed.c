
/*
 * Records and references: the parsers agree with a regular expression, and any
 * content comes back out of its record, or nothing does.
 */

#include "fuzz.h"
#include "message/ngx_queues_base_packed.h"

#include <regex.h>


#define FUZZ_HEADER     "(\\[[ -\\^-~]*])?"
#define FUZZ_RECORD     "^\x01" FUZZ_HEADER "([0-9]{1,20}):([0-9]{1,20}):"
#define FUZZ_REFERENCE  "^\x02" FUZZ_HEADER                                   \
                        "([0-9a-f]{8}/[0-9a-f]{1,16}/[0-9a-f]{16}:)([0-9]+)"


/* The text is matched up to its first NUL, which no clear part can contain. */

static ngx_uint_t
fuzz_packed_match(regex_t *regex, const char *pattern, const char *string,
    regmatch_t parts[4])
{
    if (regex->re_nsub == 0) {
        fuzz_assert(regcomp(regex, pattern, REG_EXTENDED) == 0);
    }

    return regexec(regex, string, 4, parts, 0) == 0;
}


static void
fuzz_packed_reference(ngx_str_t *text, const char *string)
{
    size_t                       len;
    u_char                      *printed;
    ngx_str_t                    again;
    ngx_uint_t                   valid;
    regmatch_t                   parts[4];
    ngx_queues_base_reference_t  reference, second;

    static regex_t  regex;

    valid = fuzz_packed_match(&regex, FUZZ_REFERENCE, string, parts)
            && (size_t) parts[0].rm_eo == text->len
            && strtoull(string + parts[3].rm_so, NULL, 10)
               <= NGX_QUEUES_BASE_PACKED_MAX;

    fuzz_assert(ngx_queues_base_reference_parse(text, &reference)
                == (valid ? NGX_OK : NGX_ERROR));

    if (!valid) {
        return;
    }

    fuzz_assert(ngx_queues_base_is_packed(text));
    fuzz_assert(reference.total == strtoull(string + parts[3].rm_so, NULL, 10));

    printed = fuzz_alloc(NGX_QUEUES_BASE_REFERENCE_MAX);
    len = parts[2].rm_eo - parts[2].rm_so;

    again.data = printed;
    again.len = ngx_queues_base_reference_print(printed, &reference) - printed;

    fuzz_assert(memcmp(printed + 1, string + parts[2].rm_so, len) == 0);
    fuzz_assert(ngx_queues_base_reference_parse(&again, &second) == NGX_OK
                && second.total == reference.total);

    free(printed);
}


static void
fuzz_packed_record(ngx_str_t *text, const char *string)
{
    u_char                    *content;
    uint64_t                   total, body;
    ngx_uint_t                 valid;
    regmatch_t                 parts[4];
    ngx_queues_base_record_t   record;

    static regex_t  regex;

    valid = fuzz_packed_match(&regex, FUZZ_RECORD, string, parts);

    total = valid ? strtoull(string + parts[2].rm_so, NULL, 10) : 0;
    body = valid ? strtoull(string + parts[3].rm_so, NULL, 10) : 0;

    valid = valid && total <= NGX_QUEUES_BASE_PACKED_MAX && body <= total;

    fuzz_assert(ngx_queues_base_record_parse(text, &record)
                == (valid ? NGX_OK : NGX_ERROR));

    if (!valid) {
        return;
    }

    fuzz_assert(ngx_queues_base_is_packed(text));
    fuzz_assert(record.total == total && record.body == body);
    fuzz_assert(record.frame.data == text->data + parts[0].rm_eo
                && record.frame.len == text->len - parts[0].rm_eo);

    content = fuzz_alloc(record.total);

    fuzz_assert(ngx_queues_base_record_unpack(&record, content) != NGX_ERROR);

    free(content);
}


/* The input is the content; its first bytes also choose where to damage it. */

static void
fuzz_packed_round_trip(ngx_str_t *text)
{
    size_t                     bit;
    u_char                    *content, *end;
    ngx_str_t                  rest, body, attributes, packed;
    ngx_queues_base_record_t   record;

    rest = *text;
    body = (ngx_str_t) { fuzz_number(&rest, 1) * text->len / 255, text->data };
    attributes = (ngx_str_t) { text->len - body.len, text->data + body.len };

    packed.data = fuzz_alloc(ngx_queues_base_record_bound(text->len));
    content = fuzz_alloc(text->len);

    end = ngx_queues_base_record_pack(packed.data, &body, &attributes);
    fuzz_assert(end != NULL);
    packed.len = end - packed.data;

    fuzz_assert(ngx_queues_base_record_parse(&packed, &record) == NGX_OK);
    fuzz_assert(record.total == text->len && record.body == body.len);
    fuzz_assert(ngx_queues_base_record_unpack(&record, content) == NGX_OK);
    fuzz_assert(memcmp(content, text->data, text->len) == 0);

    bit = fuzz_number(&rest, 3) % (record.frame.len * 8);
    record.frame.data[bit / 8] ^= 1 << bit % 8;

    fuzz_assert(ngx_queues_base_record_unpack(&record, content) == NGX_DECLINED
                || memcmp(content, text->data, text->len) == 0);

    free(content);
    free(packed.data);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char       *string;
    ngx_str_t   text;

    text = fuzz_copy(data, size);

    string = (char *) fuzz_alloc(size + 1);
    *ngx_cpymem(string, text.data, size) = '\0';

    fuzz_packed_reference(&text, string);
    fuzz_packed_record(&text, string);
    fuzz_packed_round_trip(&text);

    fuzz_assert(!ngx_queues_base_packed_has_reply(&text)
                || (size > 1 && string[1] == '['
                    && strstr(string + 1, "r=") < strchr(string + 1, ']')));

    free(string);
    free(text.data);

    return 0;
}
