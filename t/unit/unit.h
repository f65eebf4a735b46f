
/*
 * What the unit tests share: a TAP producer, and texts in memory of exactly
 * their size, so that the address sanitizer sees any byte too far.
 */

#ifndef _UNIT_H_INCLUDED_
#define _UNIT_H_INCLUDED_


#include <ngx_config.h>
#include <ngx_core.h>


#define UNIT_ROWS(table)  (sizeof(table) / sizeof(table[0]))

#if (defined __x86_64__)
#define unit_has_vectors()  __builtin_cpu_supports("ssse3")
#elif (defined __aarch64__)
#define unit_has_vectors()  1
#else
#define unit_has_vectors()  0
#endif


static unsigned  unit_tests;
static unsigned  unit_failed;


/* the name may be any bytes: what is not printable is shown in hex */

static void
unit_ok(ngx_uint_t ok, const char *what, ngx_str_t *name)
{
    size_t  i;
    u_char  c;

    printf("%s %u - %s", ok ? "ok" : "not ok", ++unit_tests, what);

    for (i = 0; name && i < name->len && i < 60; i++) {
        c = name->data[i];

        if (i == 0) {
            printf(": ");
        }

        if (c < 0x20 || c > 0x7e || c == '#' || c == '\\') {
            printf("\\x%02x", c);

        } else {
            putchar(c);
        }
    }

    putchar('\n');

    if (!ok) {
        unit_failed++;
    }
}


static int
unit_done(void)
{
    printf("1..%u\n", unit_tests);

    return unit_failed != 0;
}


static ngx_inline ngx_str_t
unit_copy(ngx_str_t *text)
{
    ngx_str_t  copy;

    copy.len = text->len;
    copy.data = malloc(text->len ? text->len : 1);

    if (copy.data == NULL) {
        abort();
    }

    ngx_memcpy(copy.data, text->data, text->len);

    return copy;
}


/* A buffer that ends at a guard page, for runs without sanitizers */

static ngx_inline ngx_str_t
unit_guarded(size_t len)
{
    u_char  *p;
    size_t   page, size;

    page = getpagesize();
    size = ngx_align(len, page);

    p = mmap(NULL, size + page, PROT_READ|PROT_WRITE, MAP_PRIVATE|MAP_ANON, -1, 0);

    if (p == MAP_FAILED || mprotect(p + size, page, PROT_NONE) != 0) {
        abort();
    }

    return (ngx_str_t) { len, p + size - len };
}


static ngx_inline ngx_str_t
unit_guarded_copy(ngx_str_t *text)
{
    ngx_str_t  copy;

    copy = unit_guarded(text->len);
    ngx_memcpy(copy.data, text->data, text->len);

    return copy;
}


static ngx_inline void
unit_free_guarded(ngx_str_t *text)
{
    size_t  page, size;

    page = getpagesize();
    size = ngx_align(text->len, page);

    (void) munmap(text->data + text->len - size, size + page);
}


static ngx_inline ngx_uint_t
unit_same(ngx_str_t *a, ngx_str_t *b)
{
    return a->len == b->len && ngx_memcmp(a->data, b->data, a->len) == 0;
}


/* Marsaglia's xorshift, seeded with NGX_QUEUES_SEED (default: 1) */

static ngx_inline uint32_t
unit_random(void)
{
    const char       *seed;
    static uint32_t   n;

    if (n == 0) {
        seed = getenv("NGX_QUEUES_SEED");
        n = 2463534241U + (seed ? atoi(seed) : 1);
    }

    n ^= n << 13;
    n ^= n >> 17;
    n ^= n << 5;

    return n;
}


#endif /* _UNIT_H_INCLUDED_ */
