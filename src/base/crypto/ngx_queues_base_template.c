
#include "ngx_queues_base_template.h"
#include "../text/ngx_queues_base_text.h"


/* the length of the number, hex or base64 that the text begins with */

static size_t
ngx_queues_base_format_value_length(const ngx_str_t *text)
{
    size_t     n;
    ngx_str_t  one;

    one.len = 1;

    for (n = 0; n < text->len; n++) {
        one.data = &text->data[n];

        if (!ngx_queues_base_consists_of(&one, "+/=-_")) {
            break;
        }
    }

    return n;
}


static void
ngx_queues_base_template_skip(ngx_str_t *text, size_t n)
{
    text->data += n;
    text->len -= n;
}


/* removes the prefix and returns 1, if the text has it */

static ngx_uint_t
ngx_queues_base_template_strip(ngx_str_t *text, const ngx_str_t *prefix)
{
    if (prefix->len == 0) {
        return 1;
    }

    if (text->len < prefix->len
        || ngx_memcmp(text->data, prefix->data, prefix->len) != 0)
    {
        return 0;
    }

    ngx_queues_base_template_skip(text, prefix->len);

    return 1;
}


ngx_queues_base_slot_e
ngx_queues_base_template_next(ngx_str_t *rest, ngx_str_t *literal)
{
    size_t                  n;
    ngx_queues_base_slot_e  slot;

    static const ngx_str_t  names[NGX_QUEUES_BASE_SLOT_UNKNOWN] = {
        [NGX_QUEUES_BASE_SLOT_BODY] = ngx_string("{body}"),
        [NGX_QUEUES_BASE_SLOT_TIME] = ngx_string("{time}"),
        [NGX_QUEUES_BASE_SLOT_METHOD] = ngx_string("{method}"),
        [NGX_QUEUES_BASE_SLOT_URL] = ngx_string("{url}"),
        [NGX_QUEUES_BASE_SLOT_ID] = ngx_string("{id}"),
        [NGX_QUEUES_BASE_SLOT_MAC] = ngx_string("{mac}")
    };

    n = 0;

    while (n < rest->len && rest->data[n] != '{' && rest->data[n] != '}') {
        n++;
    }

    literal->data = rest->data;
    literal->len = n;

    ngx_queues_base_template_skip(rest, n);

    if (rest->len == 0) {
        return NGX_QUEUES_BASE_SLOT_END;
    }

    for (slot = 0; slot < NGX_QUEUES_BASE_SLOT_UNKNOWN; slot++) {
        if (ngx_queues_base_template_strip(rest, &names[slot])) {
            break;
        }
    }

    return slot;
}


/* the rules of both templates; "unknown" is the rule for other placeholders */

static const char *
ngx_queues_base_template_slots(const ngx_str_t *text, ngx_uint_t allowed,
    const char *unknown, ngx_uint_t *slots)
{
    ngx_str_t               rest, literal;
    ngx_queues_base_slot_e  slot;

    if (text->len > NGX_QUEUES_BASE_TEMPLATE_MAX) {
        return "a template has at most 128 bytes";
    }

    if (text->len && memchr(text->data, '$', text->len)) {
        return "a template cannot have variables or \"$\"";
    }

    rest = *text;
    *slots = 0;

    for ( ;; ) {
        slot = ngx_queues_base_template_next(&rest, &literal);

        if (slot == NGX_QUEUES_BASE_SLOT_END) {
            return NULL;
        }

        if (!(allowed & ngx_queues_base_slot_bit(slot))) {
            return unknown;
        }

        if (*slots & ngx_queues_base_slot_bit(slot)) {
            return "each placeholder may appear only once";
        }

        *slots |= ngx_queues_base_slot_bit(slot);
    }
}


const char *
ngx_queues_base_template_check(const ngx_str_t *text, ngx_uint_t *slots)
{
    const char  *rule;

    rule = ngx_queues_base_template_slots(text,
                        ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_BODY)
                        | ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_TIME)
                        | ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_METHOD)
                        | ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_URL),
                        "braces are only for the placeholders {body}, {time}, "
                        "{method} and {url}", slots);
    if (rule) {
        return rule;
    }

    return (*slots & ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_BODY))
           ? NULL : "the signed text must have {body}";
}


/*
 * Divides the literal between two placeholders at its first "," or ";", or else
 * at its first character.
 */

static void
ngx_queues_base_format_divide(ngx_str_t between, ngx_str_t *suffix,
    ngx_str_t *separator, ngx_str_t *prefix)
{
    size_t  n;

    n = 0;

    while (n < between.len && between.data[n] != ',' && between.data[n] != ';')
    {
        n++;
    }

    suffix->data = between.data;
    suffix->len = (n < between.len) ? n : 0;

    ngx_queues_base_template_skip(&between, suffix->len);

    n = 1;

    while (n < between.len && between.data[n] == ' ') {
        n++;
    }

    separator->data = between.data;
    separator->len = n;

    ngx_queues_base_template_skip(&between, n);

    *prefix = between;
}


/* 1 if the first entry that passes for the timestamp is the placeholder */

static ngx_uint_t
ngx_queues_base_format_finds_time(const ngx_queues_base_format_t *format)
{
    u_char     buf[2 * NGX_QUEUES_BASE_TEMPLATE_MAX], *expected;
    uint64_t   number;
    ngx_str_t  header = { 0, buf }, value;

    static const ngx_str_t  mac = ngx_string("x"), time = ngx_string("1");

    if (format->time_last) {
        ngx_queues_base_format_append(format, &format->mac, &mac, &header);
    }

    ngx_queues_base_format_append(format, &format->time, &time, &header);

    expected = buf + header.len - format->time.suffix.len - time.len;

    while (ngx_queues_base_format_find(format, &format->time, &header, &value)
           == NGX_OK)
    {
        if (ngx_queues_base_decimal_parse(&value, &number) == NGX_OK) {
            return value.data == expected;
        }
    }

    return 0;
}


const char *
ngx_queues_base_format_parse(const ngx_str_t *text,
    ngx_queues_base_format_t *format)
{
    size_t                    i;
    ngx_str_t                 rest, between;
    ngx_uint_t                slots;
    const char               *rule;
    ngx_queues_base_entry_t  *first, *last;

    static const char  ambiguous[] =
        "a placeholder must be last, or be followed by a separator such as "
        "\",\" or \";\"";

    rule = ngx_queues_base_template_slots(text,
                        ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_MAC)
                        | ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_TIME),
                        "braces are only for the placeholders {mac} and {time}",
                        &slots);
    if (rule) {
        return rule;
    }

    if (!(slots & ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_MAC))) {
        return "the format must have {mac}";
    }

    for (i = 0; i < text->len; i++) {
        if (text->data[i] < ' ' || text->data[i] > '~') {
            return "the format must have only printable ASCII characters";
        }
    }

    if (text->data[0] == ' ' || text->data[text->len - 1] == ' ') {
        return "a header cannot begin or end with a space";
    }

    ngx_memzero(format, sizeof(ngx_queues_base_format_t));
    ngx_str_set(&format->separator, ",");

    first = &format->mac;
    last = &format->mac;
    rest = *text;

    if (slots & ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_TIME)) {
        format->has_time = 1;

        if (ngx_queues_base_template_next(&rest, &between)
            == NGX_QUEUES_BASE_SLOT_TIME)
        {
            first = &format->time;

        } else {
            last = &format->time;
            format->time_last = 1;
        }

        first->prefix = between;

        (void) ngx_queues_base_template_next(&rest, &between);

        if (between.len == 0 || ngx_queues_base_format_value_length(&between)) {
            return ambiguous;
        }

        ngx_queues_base_format_divide(between, &first->suffix,
                                      &format->separator, &last->prefix);

    } else {
        (void) ngx_queues_base_template_next(&rest, &first->prefix);
    }

    last->suffix = rest;

    if (ngx_queues_base_format_value_length(&rest)) {
        return ambiguous;
    }

    return (format->has_time && !ngx_queues_base_format_finds_time(format))
           ? "another entry of the format looks like the timestamp" : NULL;
}


/* Entries are matched in place, because a prefix may contain the separator. */

ngx_int_t
ngx_queues_base_format_find(const ngx_queues_base_format_t *format,
    const ngx_queues_base_entry_t *entry, ngx_str_t *rest, ngx_str_t *value)
{
    u_char     separator;
    ngx_str_t  text, skipped;

    separator = format->separator.len ? format->separator.data[0] : '\0';

    while (rest->len) {
        if (rest->data[0] == ' ') {
            ngx_queues_base_template_skip(rest, 1);
            continue;
        }

        text = *rest;

        (void) ngx_queues_base_word(rest, separator, &skipped);

        if (!ngx_queues_base_template_strip(&text, &entry->prefix)) {
            continue;
        }

        value->data = text.data;
        value->len = ngx_queues_base_format_value_length(&text);

        ngx_queues_base_template_skip(&text, value->len);

        if (value->len
            && ngx_queues_base_template_strip(&text, &entry->suffix)
            && (text.len == 0 || text.data[0] == separator))
        {
            *rest = text;
            return NGX_OK;
        }
    }

    return NGX_DECLINED;
}


void
ngx_queues_base_format_append(const ngx_queues_base_format_t *format,
    const ngx_queues_base_entry_t *entry, const ngx_str_t *value,
    ngx_str_t *header)
{
    ngx_uint_t        i;
    const ngx_str_t  *parts[] = { &format->separator, &entry->prefix, value,
                                  &entry->suffix };

    for (i = (header->len == 0); i < sizeof(parts) / sizeof(parts[0]); i++) {
        if (parts[i]->len) {
            ngx_memcpy(header->data + header->len, parts[i]->data,
                       parts[i]->len);
            header->len += parts[i]->len;
        }
    }
}
