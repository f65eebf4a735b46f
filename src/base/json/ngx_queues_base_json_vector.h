
/*
 * Vectors of 16 bytes, for ngx_queues_base_json_blocks.c.  The compiler
 * translates operators and comparisons on this type.  The rest differs between
 * SSSE3 and NEON:
 *
 *     ngx_queues_vector_shuffle(v, order)  selects by indexes from 0 to 15
 *     ngx_queues_vector_lookup(table, v)   the same; other indexes select zero
 *     ngx_queues_vector_bits(v)            a bit for each byte of a comparison
 *     ngx_queues_vector_any(v)             whether any of these bits is set
 *
 * A function that uses the first two must have the attribute
 * NGX_QUEUES_VECTOR_SHUFFLES, and check ngx_queues_vector_can_shuffle().
 * On other processors, NGX_QUEUES_HAVE_VECTORS is not defined.
 */

#ifndef _NGX_QUEUES_BASE_JSON_VECTOR_H_INCLUDED_
#define _NGX_QUEUES_BASE_JSON_VECTOR_H_INCLUDED_


#include "ngx_queues_base_json.h"


typedef signed char  ngx_queues_vector_t __attribute__((vector_size(16)));
typedef uint64_t     ngx_queues_halves_t __attribute__((vector_size(16)));


#define ngx_queues_vector_half(v, i)  ((ngx_queues_halves_t) (v))[i]

#define ngx_queues_vector_of(low, high)                                       \
    ((ngx_queues_vector_t) (ngx_queues_halves_t) { low, high })

/* a half that has this byte eight times */
#define ngx_queues_vector_repeat(byte)  ((byte) * 0x0101010101010101ULL)

/* each byte has the bit of its position in its half */
#define NGX_QUEUES_VECTOR_POSITIONS                                           \
    ngx_queues_vector_of(0x8040201008040201, 0x8040201008040201)


#if (defined __x86_64__)

#include <tmmintrin.h>

#define NGX_QUEUES_HAVE_VECTORS          1
#define NGX_QUEUES_VECTOR_SHUFFLES       __attribute__((target("ssse3")))
#define ngx_queues_vector_can_shuffle()  __builtin_cpu_supports("ssse3")

#define ngx_queues_vector_shuffle(v, order)                                   \
    (ngx_queues_vector_t) _mm_shuffle_epi8((__m128i) (v), (__m128i) (order))

/* indexes from 16 get their high bit set, and so select zero */

#define ngx_queues_vector_lookup(table, v)                                    \
    ngx_queues_vector_shuffle(table, _mm_adds_epu8((__m128i) (v),             \
                                                   _mm_set1_epi8(0x70)))

#define ngx_queues_vector_bits(v)  (uint64_t) _mm_movemask_epi8((__m128i) (v))
#define ngx_queues_vector_any(v)   ngx_queues_vector_bits(v)


#elif (defined __AARCH64EL__ && defined __ARM_NEON)

#include <arm_neon.h>

#define NGX_QUEUES_HAVE_VECTORS          1
#define NGX_QUEUES_VECTOR_SHUFFLES
#define ngx_queues_vector_can_shuffle()  1

#define ngx_queues_vector_shuffle(v, order)                                   \
    (ngx_queues_vector_t) vqtbl1q_u8((uint8x16_t) (v), (uint8x16_t) (order))

#define ngx_queues_vector_lookup  ngx_queues_vector_shuffle
#define ngx_queues_vector_any(v)  vmaxvq_u32((uint32x4_t) (v))


/* With the halves interleaved, one sum of 16-bit lanes collects both. */

static ngx_inline uint64_t
ngx_queues_vector_bits(ngx_queues_vector_t v)
{
    static const ngx_queues_vector_t  interleaved = {
        0, 8, 1, 9, 2, 10, 3, 11, 4, 12, 5, 13, 6, 14, 7, 15
    };

    v = ngx_queues_vector_shuffle(v & NGX_QUEUES_VECTOR_POSITIONS, interleaved);

    return vaddvq_u16((uint16x8_t) v);
}

#endif


#endif /* _NGX_QUEUES_BASE_JSON_VECTOR_H_INCLUDED_ */
