
/* Base64, with its padding and without line ends. */

#include "queuectl_bytes.h"

#include <limits.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/types.h>


/* a multiple of 3, so that only the last block is padded */
#define QUEUECTL_BYTES_BLOCK  3072


void
queuectl_bytes_write(queuectl_buf_t *b, queuectl_span_t bytes)
{
    size_t  n;
    u_char  text[QUEUECTL_BYTES_BLOCK / 3 * 4 + 1];

    for ( /* void */ ; bytes.len; bytes.data += n, bytes.len -= n) {
        n = bytes.len < QUEUECTL_BYTES_BLOCK ? bytes.len : QUEUECTL_BYTES_BLOCK;

        queuectl_buf_add(b, text,
                         EVP_EncodeBlock(text, (u_char *) bytes.data, n));
    }
}


int
queuectl_bytes_read(queuectl_buf_t *b, queuectl_span_t text)
{
    int          size, valid;
    size_t       pads;
    u_char      *bytes;
    const char  *pad;

    /* OpenSSL accepts "=" anywhere, and decodes padding to zero bytes */

    pad = memchr(text.data, '=', text.len);
    pads = pad ? text.data + text.len - pad : 0;

    if (text.len % 4 || text.len > INT_MAX || pads > 2
        || (pads == 2 && pad[1] != '='))
    {
        return -1;
    }

    size = text.len / 4 * 3;
    bytes = queuectl_alloc(size);
    valid = EVP_DecodeBlock(bytes, (u_char *) text.data, text.len) == size;

    if (valid) {
        queuectl_buf_add(b, bytes, size - pads);
    }

    free(bytes);

    return valid ? 0 : -1;
}
