
/*
 * Lines: a scheme's name, its signature, timestamp and id headers, a host and a
 * URI; the rest is the body.  No input has a valid signature for a secret that
 * it does not know, and what is signed verifies until its body changes.  The
 * body is also read as attributes with a proof.
 */

#include "fuzz.h"
#include "crypto/ngx_queues_base_proof.h"
#include "crypto/ngx_queues_base_scheme.h"


#define FUZZ_LINES  6


static ngx_queues_base_signer_t  fuzz_signer;


static ngx_int_t
fuzz_header(void *data, const ngx_str_t *name, ngx_str_t *value)
{
    ngx_uint_t  i;

    for (i = 0; i < NGX_QUEUES_BASE_SCHEME_HEADERS; i++) {
        if (name == &fuzz_signer.scheme.headers[i]) {
            *value = ((ngx_str_t *) data)[i];
        }
    }

    return NGX_OK;
}


static void
fuzz_signed(ngx_queues_base_signed_t *request)
{
    u_char                    *buf;
    uint64_t                   now;
    ngx_queues_base_signed_t   again;

    buf = fuzz_alloc(ngx_queues_base_scheme_room(&fuzz_signer));
    now = ~request->seconds;

    fuzz_assert(ngx_queues_base_scheme_sign(&fuzz_signer, request, now, buf)
                == NGX_OK);
    fuzz_assert(ngx_queues_base_scheme_read(&fuzz_signer.scheme, fuzz_header,
                                            request->values, &again)
                == NGX_QUEUES_BASE_VALID);
    fuzz_assert(again.seconds == now / 1000
                || !(again.scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP));

    again.body = request->body;

    fuzz_assert(ngx_queues_base_scheme_verify(&fuzz_signer, &again)
                == NGX_QUEUES_BASE_VALID);

    if (again.body.len) {
        again.body.len--;

        fuzz_assert(ngx_queues_base_scheme_verify(&fuzz_signer, &again)
                    == NGX_QUEUES_BASE_INVALID);
    }

    free(buf);
}


static void
fuzz_request(const ngx_queues_base_scheme_t *scheme, ngx_str_t *lines,
    ngx_str_t *body)
{
    ngx_queues_base_signed_t  request;

    /* no line can equal it */
    static ngx_str_t  secret = ngx_string("a\nsecret");

    fuzz_signer.scheme = *scheme;
    fuzz_signer.secrets[0] = secret;
    fuzz_signer.nsecrets = 1;

    if (scheme->headers[0].len == 0) {
        ngx_str_set(&fuzz_signer.scheme.headers[0], "x-custom");
    }

    if (ngx_queues_base_scheme_read(&fuzz_signer.scheme, fuzz_header, &lines[1],
                                    &request)
        != NGX_QUEUES_BASE_VALID)
    {
        return;
    }

    request.host = lines[4];
    request.uri = lines[5];
    request.body = *body;

    fuzz_assert(ngx_queues_base_scheme_verify(&fuzz_signer, &request)
                == NGX_QUEUES_BASE_INVALID);

    if (scheme->text.len && !(scheme->flags & NGX_QUEUES_BASE_SCHEME_TWILIO)) {
        fuzz_signed(&request);
    }
}


static void
fuzz_proof(ngx_str_t *queue, ngx_str_t *text)
{
    u_char                   *end;
    ngx_str_t                 marked;
    ngx_queues_base_proof_t   proof;

    static ngx_str_t                    name = ngx_string("name");
    static ngx_str_t                    members = ngx_string("{\"a\":\"b\"}");
    static ngx_queues_base_proof_key_t  key = { "abc", "key" };

    fuzz_assert(ngx_queues_base_proof_read(text, &proof) != NGX_OK
                || ngx_queues_base_proof_check(&proof, &key, queue, queue)
                   == NGX_DECLINED);

    marked.data = fuzz_alloc(NGX_QUEUES_BASE_PROOF_OVERHEAD + name.len
                             + members.len);

    end = ngx_queues_base_proof_write(marked.data, &key, queue, &name, &members,
                                      text);
    fuzz_assert(end);
    marked.len = end - marked.data;

    fuzz_assert(ngx_queues_base_proof_read(&marked, &proof) == NGX_OK);
    fuzz_assert(ngx_queues_base_proof_check(&proof, &key, queue, text)
                == NGX_OK);

    /* every byte counts */

    marked.data[text->len % marked.len] ^= 1;

    fuzz_assert(ngx_queues_base_proof_read(&marked, &proof) != NGX_OK
                || ngx_queues_base_proof_check(&proof, &key, queue, text)
                   == NGX_DECLINED);

    free(marked.data);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t                        rest, lines[FUZZ_LINES], body;
    ngx_uint_t                       i;
    const ngx_queues_base_scheme_t  *scheme;

    rest.data = (u_char *) data;
    rest.len = size;

    for (i = 0; i < FUZZ_LINES; i++) {
        lines[i] = fuzz_take(&rest, '\n');
    }

    body = fuzz_copy(rest.data, rest.len);
    scheme = ngx_queues_base_scheme_find(&lines[0]);

    fuzz_proof(&lines[4], &body);

    if (scheme) {
        fuzz_request(scheme, lines, &body);

        (void) ngx_queues_base_scheme_key(scheme, &lines[1]);
    }

    for (i = 0; i < FUZZ_LINES; i++) {
        free(lines[i].data);
    }

    free(body.data);

    return 0;
}
