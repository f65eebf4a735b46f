
/*
 * A line that is a place, and bytes.  They are never a valid token.  As the
 * fields of one, they come back only unaltered, unexpired, and with its key and
 * place.
 */

#include "fuzz.h"
#include "crypto/ngx_queues_base_token.h"


static u_char  fuzz_secrets[] = "0123456789abcdef0123456789abcdefx";

static ngx_queues_base_seal_key_t  *fuzz_keys[2];


static ngx_uint_t
fuzz_opens(ngx_uint_t key, ngx_str_t *place, ngx_str_t *text, time_t now)
{
    ngx_queues_base_token_t  token;

    return ngx_queues_base_token_parse(fuzz_keys[key], place, text, now, &token)
           == NGX_OK;
}


static void
fuzz_round_trip(ngx_str_t *place, ngx_str_t rest)
{
    u_char                   buf[NGX_QUEUES_BASE_TOKEN_TEXT_MAX], *end;
    size_t                   i, at;
    ngx_str_t                text, other = { place->len / 2, place->data };
    ngx_queues_base_token_t  token, parsed;

    ngx_memzero(&token, sizeof(token));
    ngx_memzero(&parsed, sizeof(parsed));

    at = fuzz_number(&rest, 2);

    token.expires = fuzz_number(&rest, 5) + 1;
    token.queue = fuzz_number(&rest, 8);
    token.generation = fuzz_number(&rest, 6);
    token.spot.kind = fuzz_number(&rest, 1) % 3;
    token.spot.major = fuzz_number(&rest, 6);
    token.spot.minor = fuzz_number(&rest, 6);
    token.seq = fuzz_number(&rest, 8);

    for (i = 0; i < sizeof(token.owner); i++) {
        token.owner[i] = fuzz_number(&rest, 1);
    }

    token.group_len = ngx_min(rest.len, sizeof(token.group));
    ngx_memcpy(token.group, rest.data, token.group_len);

    end = ngx_queues_base_token_print(fuzz_keys[0], place, &token, buf);
    fuzz_assert(end != NULL);

    text = fuzz_copy(buf, end - buf);

    fuzz_assert(ngx_queues_base_token_parse(fuzz_keys[0], place, &text,
                                            token.expires - 1, &parsed)
                == NGX_OK);
    fuzz_assert(ngx_memcmp(&token, &parsed, sizeof(token)) == 0);

    fuzz_assert(!fuzz_opens(0, place, &text, token.expires));
    fuzz_assert(!fuzz_opens(1, place, &text, 0));
    fuzz_assert(place->len == 0 || !fuzz_opens(0, &other, &text, 0));

    other = (ngx_str_t) { at % text.len, text.data };
    fuzz_assert(!fuzz_opens(0, place, &other, 0));

    text.data[at % text.len] ^= 1 + at % 127;
    fuzz_assert(!fuzz_opens(0, place, &text, 0));

    free(text.data);
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t  place, bytes, rest = { size, (u_char *) data };

    if (fuzz_keys[0] == NULL) {
        fuzz_keys[0] = ngx_queues_base_seal_key_create(fuzz_secrets, 32);
        fuzz_keys[1] = ngx_queues_base_seal_key_create(fuzz_secrets + 1, 32);
    }

    fuzz_assert(fuzz_keys[0] && fuzz_keys[1]);

    place = fuzz_take(&rest, '\n');
    bytes = fuzz_copy(rest.data, rest.len);

    fuzz_assert(!fuzz_opens(0, &place, &bytes, 0));
    fuzz_round_trip(&place, bytes);

    free(bytes.data);
    free(place.data);

    return 0;
}
