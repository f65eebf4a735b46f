
#include "unit.h"
#include "json/ngx_queues_base_json.h"
#include "json/ngx_queues_base_writer.h"


static ngx_uint_t  unit_allocations;    /* that may still succeed */
static ngx_uint_t  unit_leaks;          /* freed buffers that held the secret */

static ngx_str_t   unit_secret = ngx_string("whsec_0123456789");


void *
ngx_pnalloc(ngx_pool_t *pool, size_t size)
{
    (void) pool;

    if (unit_allocations == 0) {
        return NULL;
    }

    unit_allocations--;

    return calloc(1, size);
}


ngx_int_t
ngx_pfree(ngx_pool_t *pool, void *p)
{
    (void) pool;

    unit_leaks += (ngx_memcmp(p, unit_secret.data, unit_secret.len) == 0);
    free(p);

    return NGX_OK;
}


static void
unit_begin(ngx_queues_json_t *out, size_t hint, ngx_uint_t allocations)
{
    unit_allocations = allocations;
    ngx_queues_json_init(out, NULL, hint);
}


static void
unit_write_document(ngx_queues_json_t *out)
{
    ngx_str_t  text = ngx_string("a\"\\\n\0\xff\xc3\xa9:");
    ngx_str_t  escaped = ngx_string("\\u0041{");
    ngx_str_t  members = ngx_string("\"x\":1, \"y\":[] ");
    ngx_str_t  none = ngx_null_string;

    ngx_queues_json_object(out, NULL);
    ngx_queues_json_raw(out, NULL, &none);
    ngx_queues_json_string(out, "string", &text);
    ngx_queues_json_string(out, "empty", &none);
    ngx_queues_json_escaped(out, "escaped", &escaped);
    ngx_queues_json_raw(out, NULL, &members);
    ngx_queues_json_array(out, "array");
    ngx_queues_json_int(out, NULL, INT64_MIN);
    ngx_queues_json_uint(out, NULL, UINT64_MAX);
    ngx_queues_json_object(out, NULL);
    ngx_queues_json_end_object(out);
    ngx_queues_json_bool(out, NULL, 2);
    ngx_queues_json_bool(out, NULL, 0);
    ngx_queues_json_end_array(out);
    ngx_queues_json_key(out, &escaped);
    ngx_queues_json_null(out, NULL);
    ngx_queues_json_time(out, "time", 86400);
    ngx_queues_json_format(out, "format", "%s/%V\"%L%%", "\t", &escaped,
                           (int64_t) -7);
    ngx_queues_json_end_object(out);
}


static void
unit_document(void)
{
    ngx_str_t          text;
    ngx_queues_json_t  out;

    ngx_str_t  expected = ngx_string(
        "{\"string\":\"a\\\"\\\\\\n\\u0000\xef\xbf\xbd\xc3\xa9:\","
        "\"empty\":\"\",\"escaped\":\"\\u0041{\",\"x\":1, \"y\":[] ,"
        "\"array\":[-9223372036854775808,18446744073709551615,{},true,false],"
        "\"\\\\u0041{\":null,\"time\":\"1970-01-02T00:00:00Z\","
        "\"format\":\"\\t/\\\\u0041{\\\"-7%%\"}");

    unit_begin(&out, 1000, 1);
    unit_write_document(&out);

    unit_ok(ngx_queues_json_finish(&out, &text) == NGX_OK
            && unit_same(&text, &expected),
            "every kind of value, in one allocation", &text);

    free(out.start);
}


/* Returns 1 if the result is valid, or has failed as a whole. */

static ngx_uint_t
unit_growth(size_t padding, ngx_uint_t allocations, ngx_uint_t *failures)
{
    u_char                        controls[600];
    ngx_str_t                     text = { padding, controls };
    ngx_uint_t                    i, valid;
    const char                   *error;
    ngx_queues_json_t             out;
    ngx_queues_base_json_value_t  value;

    ngx_memset(controls, 1, sizeof(controls));

    unit_begin(&out, 0, allocations);

    ngx_queues_json_array(&out, NULL);
    ngx_queues_json_printed(&out, NULL, controls, controls);

    for (i = 0; i < padding; i++) {
        ngx_queues_json_append(&out, " ", 1);
    }

    unit_write_document(&out);
    ngx_queues_json_string(&out, NULL, &text);
    ngx_queues_json_end_array(&out);

    if (ngx_queues_json_finish(&out, &text) != NGX_OK) {
        (*failures)++;
        return text.len == 0;
    }

    valid = (ngx_queues_base_json_parse(&text, &value, &error) == NGX_OK
             && text.len > 7 * padding);

    free(out.start);

    return valid;
}


static ngx_uint_t
unit_outgrown_secrets(ngx_uint_t secret)
{
    ngx_uint_t         i;
    ngx_queues_json_t  out;

    unit_leaks = 0;
    unit_begin(&out, 0, 100);
    out.secret = secret;

    for (i = 0; i < 100; i++) {
        ngx_queues_json_append(&out, unit_secret.data, unit_secret.len);
    }

    free(out.start);

    return unit_leaks;
}


int
main(void)
{
    size_t      padding;
    ngx_uint_t  grown, failed, grown_failures, failures;

    unit_document();

    grown = failed = 1;
    grown_failures = failures = 0;

    for (padding = 0; padding < 600; padding++) {
        grown &= unit_growth(padding, 100, &grown_failures);
        failed &= unit_growth(padding, padding % 3, &failures);
    }

    unit_ok(grown && grown_failures == 0, "the buffer grows at any byte", NULL);
    unit_ok(failed && failures > 400, "a failed allocation is remembered",
            NULL);

    unit_ok(unit_outgrown_secrets(0) > 0, "outgrown buffers hold copies", NULL);
    unit_ok(unit_outgrown_secrets(1) == 0, "which the secret mode wipes", NULL);

    return unit_done();
}
