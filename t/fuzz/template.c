
/*
 * Lines: a format, a signed text, a signature header, a host and a URI; the
 * rest is the body.  If both templates are accepted, no header is valid without
 * the secret, and a signed header is read back as it was written.  A body in
 * slices gets the same verdict.
 */

#include "fuzz.h"
#include "crypto/ngx_queues_base_sliced.h"


enum { FUZZ_FORMAT, FUZZ_TEXT, FUZZ_HEADER, FUZZ_HOST, FUZZ_URI, FUZZ_LINES };

#define FUZZ_SECONDS  1800000000


static ngx_queues_base_signer_t  fuzz_signer = {
    .secrets = { ngx_string("a\nsecret"), ngx_string("another\nsecret") },
    .nsecrets = 2
};


static ngx_int_t
fuzz_header(void *data, const ngx_str_t *name, ngx_str_t *value)
{
    *value = ((ngx_str_t *) data)[name - fuzz_signer.scheme.headers];

    return NGX_OK;
}


static ngx_int_t
fuzz_configure(ngx_str_t *lines, size_t variant)
{
    ngx_queues_base_scheme_t *scheme = &fuzz_signer.scheme;

    ngx_uint_t  slots;

    ngx_memzero(scheme, sizeof(ngx_queues_base_scheme_t));

    if (ngx_queues_base_format_parse(&lines[FUZZ_FORMAT], &scheme->format)
        || ngx_queues_base_template_check(&lines[FUZZ_TEXT], &slots))
    {
        return NGX_DECLINED;
    }

    scheme->text = lines[FUZZ_TEXT];
    scheme->digest = variant % NGX_QUEUES_BASE_NDIGESTS;
    scheme->flags = NGX_QUEUES_BASE_SCHEME_CUSTOM|NGX_QUEUES_BASE_SCHEME_BOUND;
    ngx_str_set(&scheme->headers[NGX_QUEUES_BASE_SIGNATURE_HEADER], "mac");

    if (variant % 2) {
        scheme->flags |= NGX_QUEUES_BASE_SCHEME_BASE64;
    }

    if (slots & ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_URL)) {
        scheme->flags |= NGX_QUEUES_BASE_SCHEME_URL;
    }

    if (!(slots & ngx_queues_base_slot_bit(NGX_QUEUES_BASE_SLOT_TIME))) {
        return scheme->format.has_time ? NGX_DECLINED : NGX_OK;
    }

    scheme->flags |= NGX_QUEUES_BASE_SCHEME_TIMESTAMP;

    if (!scheme->format.has_time) {
        ngx_str_set(&scheme->headers[NGX_QUEUES_BASE_TIMESTAMP_HEADER], "time");
    }

    return NGX_OK;
}


static void
fuzz_slices(ngx_queues_base_signed_t *request,
    ngx_queues_base_verdict_e expected)
{
    size_t                    done;
    ngx_str_t                 slice = ngx_null_string;
    ngx_queues_base_sliced_t  sliced;

    fuzz_assert(ngx_queues_base_sliced_open(&sliced, &fuzz_signer, request)
                == NGX_OK);

    for (done = 0; done < request->body.len; done += slice.len) {
        slice.data = request->body.data + done;
        slice.len = ngx_min(slice.len + 1, request->body.len - done);

        fuzz_assert(ngx_queues_base_sliced_add(&sliced, &slice) == NGX_OK);
    }

    fuzz_assert(ngx_queues_base_sliced_verdict(&sliced) == expected);

    ngx_queues_base_sliced_close(&sliced);
}


/* NGX_QUEUES_BASE_VALID only if the headers can be read and verified */

static ngx_queues_base_verdict_e
fuzz_verify(ngx_str_t *values, ngx_str_t *lines, ngx_str_t *body,
    ngx_queues_base_signed_t *request)
{
    ngx_queues_base_verdict_e  verdict;

    verdict = ngx_queues_base_scheme_read(&fuzz_signer.scheme, fuzz_header,
                                          values, request);

    ngx_str_set(&request->method, "POST");
    request->host = lines[FUZZ_HOST];
    request->uri = lines[FUZZ_URI];
    request->body = *body;

    if (verdict != NGX_QUEUES_BASE_VALID) {
        return verdict;
    }

    verdict = ngx_queues_base_scheme_verify(&fuzz_signer, request);

    if (ngx_queues_base_sliced_supports(&fuzz_signer.scheme)) {
        fuzz_slices(request, verdict);
    }

    return verdict;
}


static void
fuzz_request(ngx_str_t *lines, ngx_str_t *body)
{
    u_char                    *buf, hash[NGX_QUEUES_BASE_SCHEME_BINDING_LEN];
    ngx_str_t                  binding = { sizeof(hash), hash };
    ngx_str_t                  values[] = { lines[FUZZ_HEADER],
                                            ngx_string("1") };
    ngx_queues_base_signed_t   request, again;

    fuzz_assert(fuzz_verify(values, lines, body, &request)
                != NGX_QUEUES_BASE_VALID);

    /* as a delivery does: restore the URL that was verified, then sign */

    request.scheme = &fuzz_signer.scheme;
    ngx_memzero(request.url, sizeof(request.url));
    ngx_str_set(&request.url[0], "http://");
    request.url[1] = request.host;
    request.url[3] = request.uri;

    fuzz_assert(ngx_queues_base_scheme_bind(&request, hash) == NGX_OK);
    fuzz_assert(ngx_queues_base_scheme_restore(&fuzz_signer, &request, &binding)
                == NGX_OK);

    buf = fuzz_alloc(ngx_queues_base_scheme_room(&fuzz_signer));

    fuzz_assert(ngx_queues_base_scheme_sign(&fuzz_signer, &request,
                                            FUZZ_SECONDS * 1000ull, buf)
                == NGX_OK);
    fuzz_assert(fuzz_verify(request.values, lines, body, &again)
                == NGX_QUEUES_BASE_VALID);
    fuzz_assert(again.seconds == FUZZ_SECONDS
                || !(again.scheme->flags & NGX_QUEUES_BASE_SCHEME_TIMESTAMP));

    if (body->len) {
        body->len--;

        fuzz_assert(fuzz_verify(request.values, lines, body, &again)
                    == NGX_QUEUES_BASE_INVALID);
    }

    if (request.uri.len && (again.scheme->flags & NGX_QUEUES_BASE_SCHEME_URL)) {
        request.uri.data[0] = '\n';

        fuzz_assert(ngx_queues_base_scheme_restore(&fuzz_signer, &request,
                                                   &binding)
                    == NGX_DECLINED);
    }

    free(buf);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t   rest, lines[FUZZ_LINES], body;
    ngx_uint_t  i;

    rest.data = (u_char *) data;
    rest.len = size;

    for (i = 0; i < FUZZ_LINES; i++) {
        lines[i] = fuzz_take(&rest, '\n');
    }

    body = fuzz_copy(rest.data, rest.len);

    if (fuzz_configure(lines, size) == NGX_OK) {
        fuzz_request(lines, &body);
    }

    for (i = 0; i < FUZZ_LINES; i++) {
        free(lines[i].data);
    }

    free(body.data);

    return 0;
}
