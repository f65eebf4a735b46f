
/*
 * The spool's names and files.  Each input is read as two lines with names, as a
 * whole file, and as a record that the target encrypts.  What is accepted is
 * written again to the same bytes, and a changed file is rejected.
 */

#include "nginx.h"
#include "../../src/store/spool/ngx_queues_store_spool_format.c" /* NOLINT */

#include <regex.h>


#define FUZZ_NAME  "^[0-7][0-9a-f]{15}(-[0-9a-f]{8}){2}-[0-9a-f]{4}$"


/* of t/data/spool, whose files are in the corpus */
static u_char  fuzz_secret[] =
    "this-secret-is-public-and-only-for-the-sample-files-of-the-spool";

/* another secret's, and that one's */
static ngx_queues_base_seal_key_t  *fuzz_keys[2];


/* Supports only %0NxL, %0NxD and %Z. */

u_char *
ngx_sprintf(u_char *buf, const char *fmt, ...)
{
    int                  width;
    char                *type, digits[NGX_INT64_LEN + 1];
    va_list              args;
    unsigned long long   number;

    va_start(args, fmt);

    while (strcmp(fmt, "%Z") != 0) {

        if (*fmt != '%') {
            *buf++ = *fmt++;
            continue;
        }

        width = (int) strtol(fmt + 1, &type, 10);
        fuzz_assert(fmt[1] == '0' && type[0] == 'x');

        number = type[1] == 'L' ? va_arg(args, uint64_t) : va_arg(args, uint32_t);
        width = snprintf(digits, sizeof(digits), "%0*llx", width, number);

        buf = ngx_cpymem(buf, digits, width);
        fmt = type + 2;
    }

    va_end(args);

    *buf++ = '\0';

    return buf;
}


static ngx_uint_t
fuzz_name(ngx_str_t *rest, ngx_queues_spool_file_t *file, u_char *printed)
{
    char        *name;
    ngx_str_t    line;
    ngx_uint_t   valid;

    static regex_t  regex;

    if (regex.re_nsub == 0) {
        fuzz_assert(regcomp(&regex, FUZZ_NAME, REG_EXTENDED) == 0);
    }

    line = fuzz_take(rest, '\n');
    name = strndup((char *) line.data, line.len);
    fuzz_assert(name);

    valid = (regexec(&regex, name, 0, NULL, 0) == 0);

    fuzz_assert(ngx_queues_spool_name_parse(name, file)
                == (valid ? NGX_OK : NGX_DECLINED));
    fuzz_assert(!valid
                || strcmp(ngx_queues_spool_name_print(printed, file), name) == 0);

    free(name);
    free(line.data);

    return valid;
}


static void
fuzz_names(ngx_str_t rest)
{
    int                      order;
    u_char                   one[NGX_QUEUES_SPOOL_NAME_LEN + 1];
    u_char                   other[NGX_QUEUES_SPOOL_NAME_LEN + 1];
    ngx_queues_spool_file_t  files[2];

    if (fuzz_name(&rest, &files[0], one) && fuzz_name(&rest, &files[1], other)) {

        /* the sequence number and the random part */
        order = memcmp(one, other, 16 + 1 + 8);

        fuzz_assert(ngx_queues_spool_compare(&files[0], &files[1])
                    == (order > 0) - (order < 0));
    }
}


/* Returns why the file is rejected, or NULL with its record encoded again. */

static const char *
fuzz_file(ngx_pool_t *pool, ngx_str_t *content, ngx_uint_t nkeys, ngx_str_t *text)
{
    ngx_int_t                   rc;
    const char                 *reason = NULL;
    ngx_queues_spool_record_t   record;

    rc = ngx_queues_spool_decode(pool, fuzz_keys, nkeys, content, &record,
                                 &reason);
    if (rc != NGX_OK) {
        fuzz_assert(rc == NGX_DECLINED && reason);
        return reason;
    }

    fuzz_assert(ngx_queues_spool_encode(pool, &record, text) == NGX_OK);
    fuzz_assert(NGX_QUEUES_SPOOL_HEADER + text->len == content->len);

    /* a lack of memory must not look like damage, which rejects the file */

    fuzz_shortage = record.push.nitems ? 2 : 1;

    fuzz_assert(ngx_queues_spool_decode(pool, fuzz_keys, nkeys, content, &record,
                                        &reason)
                == NGX_ERROR);

    return NULL;
}


static void
fuzz_record(ngx_pool_t *pool, ngx_str_t *text)
{
    size_t       bit;
    ngx_str_t    content, again, rest = *text;
    const char  *reason;

    content.len = NGX_QUEUES_SPOOL_HEADER + text->len;
    content.data = ngx_pnalloc(pool, content.len);

    fuzz_assert(content.data);
    fuzz_assert(ngx_queues_spool_encrypt(fuzz_keys[1], text, content.data)
                == NGX_OK);

    if (fuzz_file(pool, &content, 2, &again)) {
        return;
    }

    fuzz_assert(fuzz_same(&again, text));

    reason = fuzz_file(pool, &content, 1, &again);
    fuzz_assert(reason && strstr(reason, "secret"));

    /* a record starts with a worker's id, which can have any value */

    bit = fuzz_number(&rest, 2) % (8 * content.len);

    fuzz_assert(fuzz_file(pool, &(ngx_str_t) { bit / 8, content.data }, 2, &again));

    content.data[bit / 8] ^= 1 << bit % 8;
    fuzz_assert(fuzz_file(pool, &content, 2, &again));
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t    input, text;
    ngx_pool_t  *pool;

    if (fuzz_keys[0] == NULL) {
        fuzz_keys[0] = ngx_queues_base_seal_key_create(fuzz_secret, 32);
        fuzz_keys[1] = ngx_queues_base_seal_key_create(fuzz_secret,
                                                       sizeof(fuzz_secret) - 1);
    }

    pool = ngx_create_pool(NGX_DEFAULT_POOL_SIZE, &fuzz_log);
    fuzz_assert(pool && fuzz_keys[0] && fuzz_keys[1]);

    input = fuzz_copy(data, size);

    fuzz_names(input);
    fuzz_record(pool, fuzz_file(pool, &input, 2, &text) ? &input : &text);

    free(input.data);
    ngx_destroy_pool(pool);

    return 0;
}
