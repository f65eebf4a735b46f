
/*
 * The mask of response excerpts, and the validators of W3C Trace Context.  The
 * input's first line is a secret, and the rest is a text.
 */

#include "fuzz.h"
#include "message/ngx_queues_base_trace.h"
#include "text/ngx_queues_base_redact.h"
#include "text/ngx_queues_base_text.h"


static void
fuzz_masks(ngx_str_t *original, ngx_str_t *secret, ngx_uint_t is_cut)
{
    u_char                  buf[NGX_QUEUES_BASE_REDACT_TEXT_MAX];
    size_t                  i;
    ngx_str_t               text = { original->len, buf };
    ngx_queues_base_redact_t  mask;

    ngx_memcpy(buf, original->data, text.len);

    ngx_queues_base_redact_init(&mask, &text, is_cut);
    ngx_queues_base_redact(&mask, secret);

    for (i = 0; i < text.len; i++) {
        fuzz_assert(buf[i] == '*' || buf[i] == original->data[i]);
    }

    /* a plain secret is masked, whatever surrounds it */

    if (secret->len >= 6 && ngx_queues_base_consists_of(secret, "")) {
        fuzz_assert(memmem(buf, text.len, secret->data, secret->len) == NULL);
    }
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t  secret, text = { size, (u_char *) data };

    if (ngx_queues_base_is_traceparent(&text)
        || ngx_queues_base_is_tracestate(&text))
    {
        fuzz_assert(memchr(data, CR, size) == NULL
                    && memchr(data, LF, size) == NULL
                    && memchr(data, '\0', size) == NULL);
    }

    if (ngx_queues_base_word(&text, LF, &secret) == NGX_OK && text.len
        && text.len <= NGX_QUEUES_BASE_REDACT_TEXT_MAX)
    {
        fuzz_masks(&text, &secret, 0);
        fuzz_masks(&text, &secret, 1);
    }

    return 0;
}
