
/*
 * The dead-letter reason of a packed message: joining undoes splitting, and both
 * agree with Reason.with_reason() in redis/queue/reason.lua.
 */

#include "fuzz.h"
#include "message/ngx_queues_base_packed.h"


#define FUZZ_MEMBER      "\"ezgh.deadLetterReason\":\""
#define FUZZ_MEMBER_LEN  (sizeof(FUZZ_MEMBER) - 1)


/* Reason.with_reason(), step by step; "out" has room for both and a member */

static ngx_str_t
fuzz_with_reason(u_char *out, ngx_str_t *attributes, const char *reason)
{
    size_t   first, at, len;
    u_char  *text;

    text = attributes->data;
    len = attributes->len;

    ngx_memcpy(out, text, len);

    for (first = 0; first + FUZZ_MEMBER_LEN <= len; first++) {
        if (memcmp(text + first, FUZZ_MEMBER, FUZZ_MEMBER_LEN) != 0) {
            continue;
        }

        for (at = first + FUZZ_MEMBER_LEN; at < len && text[at] != '"'; at++) {
            /* void */
        }

        if (at + 2 == len && text[at + 1] == '}') {
            len = first > 1 ? first : 0;
            out[len ? len - 1 : 0] = '}';
        }

        break;
    }

    if (reason) {
        len = memchr(out, '"', len) ? len : 1;
        out[len - 1] = len > 1 || memchr(out, '"', 1) ? ',' : '{';
        len += sprintf((char *) out + len, FUZZ_MEMBER "%s\"}", reason);
    }

    return (ngx_str_t) { len, out };
}


/* a result is either one of the arguments or a new allocation */

static void
fuzz_reason_free(ngx_str_t *result, ngx_str_t *one, ngx_str_t *two)
{
    if (result->len && result->data != one->data && result->data != two->data) {
        free(result->data);
    }
}


static void
fuzz_reason(ngx_str_t *attributes, ngx_uint_t is_stored)
{
    u_char     *room;
    ngx_str_t   others, reason, joined, expected;

    static ngx_str_t  next = ngx_string("{" FUZZ_MEMBER "next\"}");

    fuzz_assert(ngx_queues_base_reason_split(NULL, attributes, &others, &reason)
                == NGX_OK);
    fuzz_assert(ngx_queues_base_reason_join(NULL, &others, &reason, &joined)
                == NGX_OK);
    fuzz_assert(fuzz_same(&joined, attributes));

    fuzz_reason_free(&joined, &others, &reason);

    if (is_stored || reason.len) {
        room = fuzz_alloc(attributes->len + next.len + 2);

        /* a redrive removes the reason, and the next failure replaces it */

        expected = fuzz_with_reason(room, attributes, NULL);
        fuzz_assert(fuzz_same(&others, &expected));
        fuzz_assert(fuzz_with_reason(room, &reason, NULL).len == 0);

        expected = fuzz_with_reason(room, attributes, "next");
        fuzz_assert(ngx_queues_base_reason_join(NULL, &others, &next, &joined)
                    == NGX_OK);
        fuzz_assert(fuzz_same(&joined, &expected));

        fuzz_reason_free(&joined, &others, &next);
        free(room);
    }

    fuzz_reason_free(&others, attributes, attributes);
}


/* Removing a stack keeps the text before it, and the end of the object. */

static void
fuzz_stack(ngx_str_t *attributes)
{
    ngx_str_t  rest = *attributes, stack = ngx_null_string;

    fuzz_assert(ngx_queues_base_stack_split(NULL, &rest, &stack) == NGX_OK);

    if (stack.data == NULL) {
        fuzz_assert(fuzz_same(&rest, attributes));
        return;
    }

    fuzz_assert(rest.len + stack.len + 2 == attributes->len);
    fuzz_assert(memcmp(rest.data, attributes->data, rest.len - 2) == 0);
    fuzz_assert(memcmp(rest.data + rest.len - 2, "\"}", 2) == 0);
    fuzz_assert(memcmp(stack.data - 2, "\\f", 2) == 0);

    free(rest.data);
}


/* Takes the input as it is, and as two lines: a value and a reason. */

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    u_char     *p;
    ngx_str_t   text, rest, value, stored;

    text = fuzz_copy(data, size);
    fuzz_reason(&text, 0);
    fuzz_stack(&text);

    for (p = text.data; p < text.data + size; p++) {
        *p = (*p == '"' || *p == '\0') ? '\'' : *p;
    }

    rest = text;
    value = fuzz_take(&rest, '\n');

    p = fuzz_alloc(size + 64);

    stored.data = p;
    stored.len = sprintf((char *) p, "{%s%.*s%s" FUZZ_MEMBER "%.*s\"}",
                         value.len ? "\"a\":\"" : "", (int) value.len,
                         value.data, value.len ? "\"," : "", (int) rest.len,
                         rest.data);
    fuzz_reason(&stored, 1);
    fuzz_stack(&stored);

    free(p);
    free(value.data);
    free(text.data);

    return 0;
}
