
/* How webhook providers sign their requests. */

#ifndef _NGX_QUEUES_BASE_SCHEME_H_INCLUDED_
#define _NGX_QUEUES_BASE_SCHEME_H_INCLUDED_


#include "ngx_queues_base_mac.h"
#include "ngx_queues_base_template.h"

#include <openssl/types.h>


#define NGX_QUEUES_BASE_SCHEME_SECRETS  8
#define NGX_QUEUES_BASE_SCHEME_PREFIX   64      /* bytes, at most */

/* a timestamp, or a MAC in hex, with its separator, prefix and suffix */
#define NGX_QUEUES_BASE_SCHEME_ENTRY                                          \
    (NGX_QUEUES_BASE_TEMPLATE_MAX + 2 * NGX_QUEUES_BASE_MAC_MAX)

/* the room for a signature header's value, and for a timestamp header's */
#define ngx_queues_base_scheme_room(signer)                                   \
    (((signer)->nsecrets + 2) * NGX_QUEUES_BASE_SCHEME_ENTRY)

/* the next set of headers that a request may have, or NULL */
#define ngx_queues_base_scheme_other(scheme)                                  \
    ((scheme)->alias ? (scheme)->alias : (scheme)->legacy)

#define NGX_QUEUES_BASE_SCHEME_URL_PARTS    4
#define NGX_QUEUES_BASE_SCHEME_BINDING_LEN  32

/* of a signed text: five placeholders, and the literals around them */
#define NGX_QUEUES_BASE_SCHEME_PARTS  (10 + NGX_QUEUES_BASE_SCHEME_URL_PARTS)

/* a scheme's flags */
#define NGX_QUEUES_BASE_SCHEME_BASE64      0x0001  /* the MAC; otherwise hex */
#define NGX_QUEUES_BASE_SCHEME_BASE64_KEY  0x0002  /* after any "whsec_" */
#define NGX_QUEUES_BASE_SCHEME_TIMESTAMP   0x0004  /* the text has {time} */
#define NGX_QUEUES_BASE_SCHEME_URL         0x0008  /* {url} */
#define NGX_QUEUES_BASE_SCHEME_METHOD      0x0010  /* {method} */
#define NGX_QUEUES_BASE_SCHEME_MSEC        0x0020  /* the timestamp's unit */
#define NGX_QUEUES_BASE_SCHEME_EACH        0x0040  /* every secret signs */
#define NGX_QUEUES_BASE_SCHEME_TOKEN       0x0080  /* the header is a secret */
#define NGX_QUEUES_BASE_SCHEME_PUBLIC      0x0100  /* a public key verifies */
#define NGX_QUEUES_BASE_SCHEME_CUSTOM      0x0200  /* nginx.conf describes it */
#define NGX_QUEUES_BASE_SCHEME_BOUND       0x0400  /* messages get a binding */
#define NGX_QUEUES_BASE_SCHEME_TWILIO      0x0800  /* {body} is a sorted form */
#define NGX_QUEUES_BASE_SCHEME_SLACK       0x1000  /* handshakes */
#define NGX_QUEUES_BASE_SCHEME_META        0x2000
#define NGX_QUEUES_BASE_SCHEME_ZOOM        0x4000
#define NGX_QUEUES_BASE_SCHEME_BASE64URL   0x8000  /* in addition to BASE64 */
#define NGX_QUEUES_BASE_SCHEME_RFC3339     0x10000 /* the timestamp's form */
#define NGX_QUEUES_BASE_SCHEME_SENDS       0x20000 /* may be used for sending */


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

    /* the metrics count it as invalid */
    NGX_QUEUES_BASE_BAD_TIMESTAMP = NGX_QUEUES_BASE_NREJECTIONS,

    NGX_QUEUES_BASE_VALID,
    NGX_QUEUES_BASE_UNCHECKED            /* out of memory, or OpenSSL failed */
} ngx_queues_base_verdict_e;


typedef struct ngx_queues_base_scheme_s  ngx_queues_base_scheme_t;

struct ngx_queues_base_scheme_s {
    const char                      *name;
    ngx_uint_t                       flags;

    /* in lowercase */
    ngx_str_t                        headers[NGX_QUEUES_BASE_SCHEME_HEADERS];

    ngx_queues_base_format_t         format;     /* of the signature header */
    ngx_str_t                        text;       /* a template */
    ngx_queues_base_digest_e         digest;

    const ngx_queues_base_scheme_t  *alias;      /* with other header names */
    const ngx_queues_base_scheme_t  *legacy;     /* renewed, but too weak to
                                                    verify a request */
};


typedef struct {
    ngx_queues_base_scheme_t         scheme;
    ngx_str_t                        secrets[NGX_QUEUES_BASE_SCHEME_SECRETS];
    ngx_uint_t                       nsecrets;   /* the first one signs */
    EVP_PKEY                        *keys[NGX_QUEUES_BASE_SCHEME_SECRETS];
    ngx_uint_t                       nkeys;
    ngx_str_t                        origin;     /* of URLs; may be empty */
} ngx_queues_base_signer_t;


typedef struct {
    const ngx_queues_base_scheme_t  *scheme;
    ngx_str_t                        values[NGX_QUEUES_BASE_SCHEME_HEADERS];
    uint64_t                         seconds;    /* the timestamp */
    ngx_str_t                        url[NGX_QUEUES_BASE_SCHEME_URL_PARTS];
    ngx_str_t                       *secret;     /* the one that verified it */

    /* set by the caller */
    ngx_str_t                        body;
    ngx_str_t                        method;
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
 * Gives a request that was read the values of a signature made at "now", in
 * milliseconds.  They are written to buf, of ngx_queues_base_scheme_room()
 * bytes.  Only for an HMAC other than Twilio's.  NGX_ERROR if OpenSSL fails.
 */
ngx_int_t ngx_queues_base_scheme_sign(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, uint64_t now, u_char *buf);

/*
 * A binding is a hash of the kind of key, header, template, method and URL that
 * a request was verified with.  Stored under the proof, it keeps a changed
 * configuration from signing anything else.
 * Writes NGX_QUEUES_BASE_SCHEME_BINDING_LEN characters.
 * NGX_ERROR if OpenSSL fails.
 */
ngx_int_t ngx_queues_base_scheme_bind(ngx_queues_base_signed_t *request,
    u_char *binding);

/*
 * Checks a stored request against its binding, which may be empty, and restores
 * its signed URL.  NGX_DECLINED if it must not be signed.
 */
ngx_int_t ngx_queues_base_scheme_restore(ngx_queues_base_signer_t *signer,
    ngx_queues_base_signed_t *request, ngx_str_t *binding);

/* Lists the parts of the signed text, and returns their number. */
ngx_uint_t ngx_queues_base_scheme_text(ngx_queues_base_signed_t *request,
    ngx_str_t *parts);

/* Counts the signatures in the header that equal the MAC, or all for NULL. */
ngx_uint_t ngx_queues_base_scheme_count(ngx_queues_base_signed_t *request,
    ngx_queues_base_mac_t *mac);

/* Verifies the signature of the scheme's text, for each form of the URL. */
ngx_queues_base_verdict_e ngx_queues_base_scheme_compare(
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request);

ngx_queues_base_verdict_e ngx_queues_base_twilio_verify(
    ngx_queues_base_signer_t *signer, ngx_queues_base_signed_t *request);

/* Replaces a timestamp with "now", in the same form.  Its text is in buf. */
void ngx_queues_base_renew_time(const ngx_queues_base_scheme_t *scheme,
    uint64_t now, u_char *buf, ngx_str_t *timestamp);

/* Appends a MAC to a header's value, in the form of the request's signature. */
void ngx_queues_base_renew_mac(ngx_queues_base_signed_t *request,
    ngx_queues_base_mac_t *mac, ngx_str_t *header);

/* Ed25519, or ECDSA with SHA-256 and a signature in DER. */
ngx_queues_base_verdict_e ngx_queues_base_public_key_verify(
    ngx_queues_base_signer_t *signer, ngx_str_t *signature, ngx_str_t *parts,
    ngx_uint_t n);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_BASE_SCHEME_H_INCLUDED_ */
