
/*
 * Recognizes text that must not become an HMAC secret, because anyone who
 * knows it could sign tokens.  Each rule needs several exact characters or
 * bytes: a random password may well begin with "<", "[", "/" or "#".
 */

#include "ngx_queues_base_jwt_parts.h"

#include <regex.h>

#include <openssl/crypto.h>
#include <openssl/ec.h>
#include <openssl/err.h>


#define NGX_QUEUES_BASE_JWT_INSPECTED  4096       /* bytes of the text */
#define NGX_QUEUES_BASE_JWT_NESTING    3          /* layers of encoding */
#define NGX_QUEUES_BASE_JWT_WORD_MIN   24         /* bytes worth decoding */

#define NGX_QUEUES_BASE_JWT_HEX        4          /* bits per digit */
#define NGX_QUEUES_BASE_JWT_BASE32     5
#define NGX_QUEUES_BASE_JWT_BASE64     6

#define ngx_queues_base_jwt_mistake(what)                                     \
    "is " what ", not a secret: the file must contain a JWKS, public keys "   \
    "in PEM or one random secret. If this text really is the secret, write "  \
    "it in base64url as \"k\" of an \"oct\" key in a JWKS"


typedef struct {
    const char  *pattern;                         /* for lowercase text */
    const char  *error;
} ngx_queues_base_jwt_rule_t;


static const char *ngx_queues_base_jwt_inspect(ngx_str_t *text,
    ngx_uint_t depth);
static void ngx_queues_base_jwt_unescape(ngx_str_t *text, ngx_str_t *plain);
static const char *ngx_queues_base_jwt_structured(ngx_str_t *text);
static const char *ngx_queues_base_jwt_parts(ngx_str_t *text, ngx_uint_t depth);
static const char *ngx_queues_base_jwt_encoded(ngx_str_t *text,
    ngx_uint_t depth);
static void ngx_queues_base_jwt_digits(ngx_str_t *text, ngx_uint_t width,
    ngx_str_t *bytes);
static int ngx_queues_base_jwt_digit(u_char ch, ngx_uint_t width);
static ngx_uint_t ngx_queues_base_jwt_is_key(ngx_str_t *bytes);
static ngx_uint_t ngx_queues_base_jwt_is_point(ngx_str_t *bytes);
static ngx_uint_t ngx_queues_base_jwt_to_ascii(ngx_str_t *bytes);


static const char  ngx_queues_base_jwt_key_material[] =
    ngx_queues_base_jwt_mistake("a key or certificate in another format than "
                                "PEM with its BEGIN and END lines");

static const ngx_queues_base_jwt_rule_t  ngx_queues_base_jwt_rules[] = {

    { "<(!doctype|\\?xml|html)|</[a-z][a-z0-9:]+>$|^<[a-z0-9_-]+( .*)?>$"
      "|^<[a-z0-9]+>.*</[a-z0-9]+>",
      ngx_queues_base_jwt_mistake("HTML or XML (a failed download?)") },

    { "[{] *[\"'][a-z_]{3,}[\"'] *(:|=>)|(keys|kty)[\"'] *:"
      "|^[{] *\".*\" *:.*[}]$|^\\[ *([{].*[}]|\".*\"|'.*'|\\[.*]) *]$"
      "|^\\[[0-9, .-]*]$",
      ngx_queues_base_jwt_mistake("wrapped JSON, a token, or JSON that is not "
                                  "a JWKS") },

    { "(begin|end)[a-z0-9 +]*(public.?key|private.?key|certificate)"
      "|^(whpk_|k[1-4]\\.public\\.|did:key:|ed25519:)",
      ngx_queues_base_jwt_key_material },

    { "https?://|^[a-z][a-z0-9+.-]+://|\\.well-known/|^data:[a-z]+/|^arn:aws"
      "|^([a-z0-9-]+\\.)+[a-z]{2,}(:[0-9]+)?/[a-z0-9/._?=&-]*$"
      "|^([a-z0-9-]+\\.)+(com|net|org|io)$",
      ngx_queues_base_jwt_mistake("a URL (keys are not downloaded)") },

    { "^/(etc|run|var|usr|opt|srv|mnt|tmp|home|root)/"
      "|^[a-z0-9/\\:~_. -]+\\.(pem|pub|crt|cer|der|json|jwks?|txt)$"
      "|^[a-z0-9~_.-]*/[a-z0-9/_.-]+\\.key$",
      ngx_queues_base_jwt_mistake("a file name") },

    { "^(#+|//|;|--|/\\*) |^#[a-z]+:? [a-z]+ |^#[#=*-]+$",
      ngx_queues_base_jwt_mistake("a comment") },

    { "^\\$[{][a-z0-9_.:-]+[}]$|^\\$\\([a-z]+ .*\\)$|^\\$[a-z]+(_[a-z]+)+$"
      "|^\\$?[{][{].*[}][}]$|^<%.*%>$|^%[a-z_]+%$",
      ngx_queues_base_jwt_mistake("an unexpanded variable") },

    { "^(export |- )?[a-z0-9_.-]*"
      "(secret|keys?|kty|kid|jwks|issuer|modulus|password|token)"
      "( ?=[^=]|: )|^\\[[a-z_.]+] [a-z_]+ ?=",
      ngx_queues_base_jwt_mistake("a setting with its name") },

    { "^http/[0-9.]+ [0-9]{3}|^(curl|wget|cat|jq|error|fatal): "
      "|^[345][0-9][0-9][: -]+(page not|not found|forbidden|unauthorized|bad )"
      "|bad gateway|gateway time-?out|internal server error|moved permanently"
      "|service (temporarily |is )?unavailable|upstream connect error"
      "|no healthy upstream|no such file or|too many requests"
      "|^(access denied|not found|unauthorized|forbidden)[:.]",
      ngx_queues_base_jwt_mistake("an error message (a failed download?)") },

    { NULL, NULL }
};

/* markers rather than a parser, so that a truncated key is recognized too */

static ngx_str_t  ngx_queues_base_jwt_markers[] = {
    ngx_string("\x2a\x86\x48\x86\xf7\x0d\x01"),   /* OID of PKCS: RSA */
    ngx_string("\x06\x07\x2a\x86\x48\xce"),       /* OIDs of EC and DSA */
    ngx_string("\x30\x05\x06\x03\x2b\x65"),       /* OIDs of RFC 8410 */
    ngx_string("\x60\x86\x48\x01\x65\x03\x04"),   /* OIDs of NIST: ML-DSA */
    ngx_string("\x02\x03\x01\x00\x01"),           /* PKCS #1: exponent */
    ngx_string("\x02\x82\x01\x01\x00"),           /* modulus of 2048 bits */
    ngx_string("\x02\x82\x01\x81\x00"),           /* 3072 */
    ngx_string("\x02\x82\x02\x01\x00"),           /* 4096 */
    ngx_string("\x02\x01\x01\x04\x20"),           /* SEC 1 private key */
    ngx_string("\x06\x05\x2b\x81\x04\x00"),       /* OIDs of SEC 2 curves */
    ngx_string("\x00\x11\x01\x00\x01"),           /* OpenPGP: exponent */
    ngx_string("\x2b\x06\x01\x04\x01\xda\x47"),   /* OpenPGP: Ed25519 */
    ngx_string("RSA1\0"),                         /* Windows key blob */
    ngx_string("ssh-rsa"),
    ngx_string("ssh-dss"),
    ngx_string("ssh-ed25519"),
    ngx_string("ecdsa-sha2-"),
    ngx_null_string
};


const char *
ngx_queues_base_jwt_not_secret(ngx_str_t *text)
{
    return ngx_queues_base_jwt_is_key(text)
           ? ngx_queues_base_jwt_key_material
           : ngx_queues_base_jwt_inspect(text, 0);
}


static const char *
ngx_queues_base_jwt_inspect(ngx_str_t *text, ngx_uint_t depth)
{
    u_char       buf[NGX_QUEUES_BASE_JWT_INSPECTED];
    ngx_str_t    plain;
    const char  *error;

    plain.data = buf;
    ngx_queues_base_jwt_unescape(text, &plain);

    error = ngx_queues_base_jwt_structured(&plain);

    if (error == NULL && depth < NGX_QUEUES_BASE_JWT_NESTING) {
        error = ngx_queues_base_jwt_parts(&plain, depth);
    }

    OPENSSL_cleanse(buf, sizeof(buf));

    return error;
}


/* removes outer quotes, percent-encoding, backslash escapes and "0x" */

static void
ngx_queues_base_jwt_unescape(ngx_str_t *text, ngx_str_t *plain)
{
    u_char  ch, *p, *last;

    last = text->data + ngx_min(text->len, NGX_QUEUES_BASE_JWT_INSPECTED);
    plain->len = 0;

    for (p = text->data; p < last; p++) {
        ch = *p;

        if (ch == '%' && last - p > 2 && isxdigit(p[1]) && isxdigit(p[2])) {
            ch = (u_char) (OPENSSL_hexchar2int(p[1]) * 16
                           + OPENSSL_hexchar2int(p[2]));
            p += 2;

        } else if (ch == '\\' && last - p > 1) {
            ch = *++p;
            ch = (ch == 'n' || ch == 'r' || ch == 't') ? ' ' : ch;

        } else if (ch == '0' && last - p > 1 && p[1] == 'x'
                   && (p == text->data || strchr(" ,[\"'", p[-1])))
        {
            p++;
            continue;
        }

        ch = ngx_max(ch, ' ');

        if (plain->len || !strchr(" \"'`", ch)) {
            plain->data[plain->len++] = ch;
        }
    }

    while (plain->len && strchr(" \"'`", plain->data[plain->len - 1])) {
        plain->len--;
    }
}


static const char *
ngx_queues_base_jwt_structured(ngx_str_t *text)
{
    int                                rc;
    char                               lower[NGX_QUEUES_BASE_JWT_INSPECTED + 1];
    size_t                             i;
    regex_t                            regex;
    const char                        *error;
    const ngx_queues_base_jwt_rule_t  *rule;

    for (i = 0; i < text->len; i++) {
        lower[i] = (char) ngx_tolower(text->data[i]);
    }

    lower[i] = '\0';
    error = NULL;

    for (rule = ngx_queues_base_jwt_rules; rule->pattern && !error; rule++) {
        rc = regcomp(&regex, rule->pattern, REG_EXTENDED|REG_NOSUB);

        if (rc == 0) {
            rc = regexec(&regex, lower, 0, NULL, 0);
            regfree(&regex);
        }

        if (rc != REG_NOMATCH) {
            error = rc ? "could not be loaded: out of memory" : rule->error;
        }
    }

    OPENSSL_cleanse(lower, sizeof(lower));

    return error;
}


/* decodes the whole text, then each word: a label may precede the key */

static const char *
ngx_queues_base_jwt_parts(ngx_str_t *text, ngx_uint_t depth)
{
    size_t       start, end;
    ngx_str_t    word;
    const char  *error;

    error = ngx_queues_base_jwt_encoded(text, depth);

    for (start = 0; start < text->len && error == NULL; start = end + 1) {
        end = start;

        while (end < text->len
               && ngx_queues_base_jwt_digit(text->data[end],
                                            NGX_QUEUES_BASE_JWT_BASE64) >= 0)
        {
            end++;
        }

        word.data = text->data + start;
        word.len = end - start;

        if (word.len >= NGX_QUEUES_BASE_JWT_WORD_MIN && word.len < text->len) {
            error = ngx_queues_base_jwt_encoded(&word, depth);
        }
    }

    return error;
}


static const char *
ngx_queues_base_jwt_encoded(ngx_str_t *text, ngx_uint_t depth)
{
    u_char       buf[NGX_QUEUES_BASE_JWT_INSPECTED];
    ngx_str_t    bytes;
    ngx_uint_t   width;
    const char  *error;

    bytes.data = buf;
    error = NULL;

    for (width = NGX_QUEUES_BASE_JWT_HEX;
         width <= NGX_QUEUES_BASE_JWT_BASE64 && error == NULL;
         width++)
    {
        ngx_queues_base_jwt_digits(text, width, &bytes);

        if (ngx_queues_base_jwt_is_key(&bytes)) {
            error = ngx_queues_base_jwt_key_material;

        } else if (ngx_queues_base_jwt_to_ascii(&bytes)
                   && bytes.len >= NGX_QUEUES_BASE_JWT_WORD_MIN)
        {
            error = ngx_queues_base_jwt_inspect(&bytes, depth + 1);
        }
    }

    OPENSSL_cleanse(buf, sizeof(buf));

    return error;
}


/* unlike a strict decoder, skips separators and padding wherever they are */

static void
ngx_queues_base_jwt_digits(ngx_str_t *text, ngx_uint_t width, ngx_str_t *bytes)
{
    int         digit;
    size_t      i;
    ngx_uint_t  bits, nbits;

    bytes->len = 0;
    bits = 0;
    nbits = 0;

    for (i = 0; i < text->len; i++) {
        digit = ngx_queues_base_jwt_digit(text->data[i], width);

        if (digit < 0) {
            continue;
        }

        bits = (bits & 0xff) << width | (ngx_uint_t) digit;
        nbits += width;

        if (nbits >= 8) {
            nbits -= 8;
            bytes->data[bytes->len++] = (u_char) (bits >> nbits);
        }
    }
}


static int
ngx_queues_base_jwt_digit(u_char ch, ngx_uint_t width)
{
    const char  *alphabet, *found;

    if (width == NGX_QUEUES_BASE_JWT_HEX) {
        return OPENSSL_hexchar2int(ch);
    }

    if (width == NGX_QUEUES_BASE_JWT_BASE32) {
        alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
        ch = ngx_toupper(ch);

    } else {
        alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                   "0123456789+/";
        ch = (ch == '-') ? '+' : (ch == '_') ? '/' : ch;
    }

    found = ch ? strchr(alphabet, ch) : NULL;

    return found ? (int) (found - alphabet) : -1;
}


static ngx_uint_t
ngx_queues_base_jwt_is_key(ngx_str_t *bytes)
{
    ngx_str_t  *marker;

    for (marker = ngx_queues_base_jwt_markers; marker->len; marker++) {
        if (memmem(bytes->data, bytes->len, marker->data, marker->len)) {
            return 1;
        }
    }

    return ngx_queues_base_jwt_is_point(bytes);
}


/* a bare P-256 public key: x and y, with or without the leading 04 */

static ngx_uint_t
ngx_queues_base_jwt_is_point(ngx_str_t *bytes)
{
    u_char       octets[65];
    EC_GROUP    *group;
    EC_POINT    *point;
    ngx_uint_t   found;

    if (bytes->len != 64 && bytes->len != 65) {
        return 0;
    }

    octets[0] = POINT_CONVERSION_UNCOMPRESSED;
    ngx_memcpy(octets + sizeof(octets) - bytes->len, bytes->data, bytes->len);

    group = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    point = group ? EC_POINT_new(group) : NULL;

    /* without memory, rejecting the text is the safe result */

    found = point == NULL
            || EC_POINT_oct2point(group, point, octets, sizeof(octets), NULL);

    ERR_clear_error();
    EC_POINT_clear_free(point);
    EC_GROUP_free(group);
    OPENSSL_cleanse(octets, sizeof(octets));

    return found;
}


/* keeps the ASCII characters of UTF-8 or UTF-16; 0 for binary data */

static ngx_uint_t
ngx_queues_base_jwt_to_ascii(ngx_str_t *bytes)
{
    u_char  ch;
    size_t  i, len;

    len = 0;

    for (i = 0; i < bytes->len; i++) {
        ch = bytes->data[i];

        if (ch == 0 || ch >= 0x80) {
            continue;
        }

        if (ch < ' ' && !isspace(ch)) {
            return 0;
        }

        bytes->data[len++] = ch;
    }

    bytes->len = len;

    return 1;
}
