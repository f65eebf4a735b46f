
/*
 * Escapes and decodes strings 16 bytes at a time.  A JSON body has a quote in
 * most blocks, so searching for each one would be its largest cost.
 *
 * An enqueued body is validated and escaped in one pass, and decoded in one for
 * its delivery.  This code needs SSSE3, and the fuzzer "escape" compares it
 * with the portable code.
 */

#include "ngx_queues_base_json.h"


#if (defined __x86_64__ && defined __GNUC__)

#include <tmmintrin.h>


/*
 * Stores are wider than their content, so this much input must remain: its
 * output then overwrites the excess.  Six bytes can decode to one.
 */
#define NGX_QUEUES_BASE_JSON_ESCAPE_MIN  (16 + 8)
#define NGX_QUEUES_BASE_JSON_DECODE_MIN  (16 + 8 * 6)

#define ngx_queues_base_json_is(block, c)                                     \
    _mm_cmpeq_epi8(block, _mm_set1_epi8(c))


/* shuffles for 8 bytes, indexed by a bit for each byte */
static struct {
    u_char  insert[256][16];    /* index 8 goes before each marked byte */
    u_char  remove[256][8];     /* the marked bytes are left out */
    u_char  count[256];         /* of marked bytes */
} ngx_queues_base_json_shuffles;


__attribute__((constructor)) static void
ngx_queues_base_json_init_shuffles(void)
{
    u_char      i, n;
    ngx_uint_t  bits;

    for (bits = 0; bits < 256; bits++) {

        for (i = 0, n = 0; i < 8; i++) {

            /* the excess must not change input that is decoded in place */

            ngx_queues_base_json_shuffles.remove[bits][i] = i;

            if (bits >> i & 1) {
                ngx_queues_base_json_shuffles.insert[bits][i + n++] = 8;

            } else {
                ngx_queues_base_json_shuffles.remove[bits][i - n] = i;
            }

            ngx_queues_base_json_shuffles.insert[bits][i + n] = i;
        }

        ngx_queues_base_json_shuffles.count[bits] = n;
    }
}


__attribute__((target("ssse3"))) static ngx_inline u_char *
ngx_queues_base_json_insert(u_char *p, __m128i half, ngx_uint_t bits)
{
    void  *shuffle;

    shuffle = ngx_queues_base_json_shuffles.insert[bits];

    _mm_storeu_si128((void *) p,
                     _mm_shuffle_epi8(half, _mm_loadu_si128(shuffle)));

    return p + 8 + ngx_queues_base_json_shuffles.count[bits];
}


__attribute__((target("ssse3"))) static ngx_inline u_char *
ngx_queues_base_json_remove(u_char *p, __m128i half, ngx_uint_t bits)
{
    void  *shuffle;

    shuffle = ngx_queues_base_json_shuffles.remove[bits];

    _mm_storel_epi64((void *) p,
                     _mm_shuffle_epi8(half, _mm_loadl_epi64(shuffle)));

    return p + 8 - ngx_queues_base_json_shuffles.count[bits];
}


__attribute__((target("ssse3"))) u_char *
ngx_queues_base_json_escape_blocks(u_char *p, u_char **text, u_char *last)
{
    u_char      *src;
    __m128i      block, letters, backslashes;
    ngx_uint_t   bits;

    if (!__builtin_cpu_supports("ssse3")) {
        return p;
    }

    backslashes = _mm_set1_epi8('\\');

    for (src = *text; last - src >= NGX_QUEUES_BASE_JSON_ESCAPE_MIN; src += 16)
    {
        block = _mm_loadu_si128((void *) src);

        /* bytes from 16 get their high bit set, and so select zero */

        letters = _mm_shuffle_epi8(_mm_setr_epi8(0, 0, 0, 0, 0, 0, 0, 0, 0,
                                                 '\t' ^ 't', '\n' ^ 'n', 0, 0,
                                                 '\r' ^ 'r', 0, 0),
                                   _mm_adds_epu8(block, _mm_set1_epi8(0x70)));

        bits = _mm_movemask_epi8(_mm_cmpgt_epi8(letters, _mm_setzero_si128())
                                 | ngx_queues_base_json_is(block, '"')
                                 | ngx_queues_base_json_is(block, '\\'));
        block ^= letters;

        /* bytes above ASCII are negative */

        if (_mm_movemask_epi8(_mm_cmplt_epi8(block, _mm_set1_epi8(' ')))) {
            break;
        }

        p = ngx_queues_base_json_insert(p, _mm_unpacklo_epi64(block, backslashes),
                                        bits & 0xff);
        p = ngx_queues_base_json_insert(p, _mm_unpackhi_epi64(block, backslashes),
                                        bits >> 8);
    }

    *text = src;

    return p;
}


/* Keeps the first, third and so on of each run of bits. */

static ngx_inline ngx_uint_t
ngx_queues_base_json_alternate(ngx_uint_t bits)
{
    ngx_uint_t  odd_starts, odd_runs;

    odd_starts = bits & ~(bits << 1) & 0xaaaa;

    /* the carry clears each run that has such a start */

    odd_runs = bits & ~(bits + odd_starts);

    return bits & (odd_runs ^ 0x5555);
}


/* Decodes the marked "n", "r" and "t".  Returns the marks of other bytes. */

__attribute__((target("ssse3"))) static ngx_inline ngx_uint_t
ngx_queues_base_json_decode_letters(__m128i *block, ngx_uint_t bits)
{
    __m128i  marked, change;

    /* each byte gets its own bit */

    marked = _mm_unpacklo_epi64(_mm_set1_epi8((char) bits),
                                _mm_set1_epi8((char) (bits >> 8)))
             & _mm_set1_epi64x((int64_t) 0x8040201008040201);

    change = (ngx_queues_base_json_is(*block, 'n') & _mm_set1_epi8('n' ^ '\n'))
           | (ngx_queues_base_json_is(*block, 'r') & _mm_set1_epi8('r' ^ '\r'))
           | (ngx_queues_base_json_is(*block, 't') & _mm_set1_epi8('t' ^ '\t'));

    *block ^= change & ~ngx_queues_base_json_is(marked, 0);

    return bits & _mm_movemask_epi8(ngx_queues_base_json_is(change, 0));
}


__attribute__((target("ssse3"))) u_char *
ngx_queues_base_json_decode_blocks(u_char *p, u_char **raw, u_char *last)
{
    u_char      *src;
    __m128i      block;
    ngx_uint_t   backslashes, starts, letters, split;

    if (!__builtin_cpu_supports("ssse3")) {
        return p;
    }

    /* 1 if the previous block ended with the start of an escape */

    split = 0;

    for (src = *raw; last - src >= NGX_QUEUES_BASE_JSON_DECODE_MIN; src += 16) {
        block = _mm_loadu_si128((void *) src);

        backslashes = _mm_movemask_epi8(ngx_queues_base_json_is(block, '\\'));
        starts = backslashes & ~split;

        letters = (starts << 1 | split) & 0xffff
                  & ~_mm_movemask_epi8(ngx_queues_base_json_is(block, '"'));

        /* most blocks have no other escapes than quotes */

        if (letters) {
            starts = ngx_queues_base_json_alternate(starts);
            letters &= (starts << 1 | split) & ~backslashes;

            if (ngx_queues_base_json_decode_letters(&block, letters)) {
                break;
            }
        }

        p = ngx_queues_base_json_remove(p, block, starts & 0xff);
        p = ngx_queues_base_json_remove(p, _mm_srli_si128(block, 8), starts >> 8);

        split = starts >> 15;
    }

    *raw = src - split;

    return p;
}

#else

u_char *
ngx_queues_base_json_escape_blocks(u_char *p, u_char **text, u_char *last)
{
    (void) text;
    (void) last;

    return p;
}


u_char *
ngx_queues_base_json_decode_blocks(u_char *p, u_char **raw, u_char *last)
{
    (void) raw;
    (void) last;

    return p;
}

#endif
