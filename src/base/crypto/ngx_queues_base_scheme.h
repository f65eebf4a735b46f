
/* How webhook providers sign their requests. */

#ifndef _NGX_QUEUES_BASE_SCHEME_H_INCLUDED_
#define _NGX_QUEUES_BASE_SCHEME_H_INCLUDED_


#include "ngx_queues_base_mac.h"


#define NGX_QUEUES_BASE_SCHEME_SECRETS  8
#define NGX_QUEUES_BASE_SCHEME_PREFIX   64      /* bytes, at most */

/* "t=SECONDS,", a prefix and a MAC in hex */
#define NGX_QUEUES_BASE_SCHEME_VALUE                                          \
    (23 + NGX_QUEUES_BASE_SCHEME_PREFIX + 2 * NGX_QUEUES_BASE_MAC_MAX)

/* a scheme's flags */
#define NGX_QUEUES_BASE_SCHEME_BASE64      0x01  /* the MAC; otherwise hex */
#define NGX_QUEUES_BASE_SCHEME_BASE64_KEY  0x02  /* after "whsec_" */
#define NGX_QUEUES_BASE_SCHEME_TIMESTAMP   0x04
#define NGX_QUEUES_BASE_SCHEME_URL         0x08  /* Twilio's signed text */
#define NGX_QUEUES_BASE_SCHEME_TOKEN       0x10  /* the header is the secret */
#define NGX_QUEUES_BASE_SCHEME_CUSTOM      0x20  /* the operator describes it */
#define NGX_QUEUES_BASE_SCHEME_SLACK       0x40  /* handshakes */
#define NGX_QUEUES_BASE_SCHEME_META        0x80


typedef enum {
    NGX_QUEUES_BASE_SIGNATURE_HEADER = 0,
    NGX_QUEUES_BASE_TIMESTAMP_HEADER,
    NGX_QUEUES_BASE_ID_HEADER,
    NGX_QUEUES_BASE_SCHEME_HEADERS
} ngx_queues_base_scheme_header_e;


typedef enum {
    NGX_QUEUES_BASE_UNSIGNED = 0,
    NGX_QUEUES_BASE_STALE,
    NGX_QUEUES_BASE_INVALID,
    NGX_QUEUES_BASE_NREJECTIONS,
    NGX_QUEUES_BASE_VALID = NGX_QUEUES_BASE_NREJECTIONS,
    NGX_QUEUES_BASE_UNCHECKED            /* out of memory, or OpenSSL failed */
} ngx_queues_base_verdict_e;


typedef struct ngx_queues_base_scheme_s  ngx_queues_base_scheme_t;

struct ngx_queues_base_scheme_s {
    const char                      *name;
    ngx_uint_t                       flags;

    /* in lowercase; without a timestamp header, "t=" is in the signature's */
    ngx_str_t                        headers[NGX_QUEUES_BASE_SCHEME_HEADERS];

    const char                      *text;       /* I: id, T: timestamp,
                                                    B: body */
    ngx_queues_base_digest_e         digest;
    ngx_str_t                        prefix;     /* of each MAC */
    u_char                           separator;  /* of several MACs */

    const ngx_queues_base_scheme_t  *alias;      /* with other header names */
};


typedef struct {
    ngx_queues_base_scheme_t         scheme;
    ngx_str_t                        secrets[NGX_QUEUES_BASE_SCHEME_SECRETS];
    ngx_uint_t                       nsecrets;   /* the first one signs */
    ngx_str_t                        origin;     /* of URLs; may be empty */
} ngx_queues_base_signer_t;


typedef struct {
    const ngx_queues_base_scheme_t  *scheme;
    ngx_str_t                        values[NGX_QUEUES_BASE_SCHEME_HEADERS];
    uint64_t                         seconds;    /* the timestamp */

    /* set by the caller */
    ngx_str_t                        body;
    ngx_str_t                        host;       /* as in the Host header */
    ngx_str_t                        uri;        /* undecoded, with the query */
} ngx_queues_base_signed_t;


/* Sets the value of a header that is present.  NGX_ERROR if it is repeated. */
typedef ngx_int_t (*ngx_queues_base_header_pt)(void *data,
    const ngx_str_t *name, ngx_str_t *value);


#pragma GCC visibility push(hidden)


/* NULL for an unknown name. */
const ngx_queues_base_scheme_t *ngx_queues_base_scheme_find(ngx_str_t *name);

/* Turns a secret into its key, in place.  NGX_ERROR if it is malformed. */
ngx_int_t ngx_queues_base_scheme_key(const ngx_queues_base_scheme_t *scheme,
    ngx_str_t *secret);

/* Clears the request, and reads the headers of the scheme or of its alias. */
ngx_queues_base_verdict_e ngx_queues_base_scheme_read(
    const ngx_queues_base_scheme_t *scheme, ngx_queues_base_header_pt header,
    void *data, ngx_queues_base_signed_t *request);

/* Checks the signature of a request that was read, but not its age. */
ngx_queues_base_verdict_e ngx_queues_base_scheme_verify(
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request);

/*
 * Gives a request that was read the values of a signature made now.  They are
 * written to buf, which has 2 * NGX_QUEUES_BASE_SCHEME_VALUE bytes.  Not for a
 * token or a signed URL.  NGX_ERROR if OpenSSL fails.
 */
ngx_int_t ngx_queues_base_scheme_sign(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, uint64_t now, u_char *buf);

/* Compares the request's signature with the MAC of a text, for each secret. */
ngx_queues_base_verdict_e ngx_queues_base_scheme_compare(
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request,
    ngx_str_t *parts, ngx_uint_t n);

ngx_queues_base_verdict_e ngx_queues_base_twilio_verify(
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_SCHEME_H_INCLUDED_ */
