
/*
 * The vector code for JSON strings agrees with the scalar code.  Strings are
 * built from pieces, each of which is too short for the vector code, so the
 * scalar code gives the expected result for each.  Every buffer ends at a guard
 * page, because this also runs without sanitizers.
 */

#include "unit.h"
#include "json/ngx_queues_base_json.h"


#define UNIT_MAX  4096


typedef struct {
    ngx_str_t    raw;
    ngx_str_t    decoded;
    ngx_str_t    escaped;       /* the decoded text, as the module writes it */
    const char  *error;         /* of the first invalid piece */
    u_char       bytes[3][UNIT_MAX];
} unit_string_t;


static const char  *unit_valid[] = {
    "\\\"", "\\\\", "\\/", "\\n", "\\r", "\\t", "\\b", "\\f", "\\u0022",
    "\\u005c", "\\u0000", "\\u20ac", "\\ud83d\\ude00", "\\\\\\\"", "\\\\\\\\",
    "\\\\n", "\\\\u0041", "/", "n", "t", " ", "\x7f", "\xc3\xa4",
    "\xf0\x9f\x98\x80"
};

static const char  *unit_invalid[] = {
    "\\a", "\\N", "\\u12g4", "\\\n", "\\\xc3\xa4", "\\\\\\x", "\n", "\x01",
    "\x1f", "\x80", "\xff", "\xc3("
};


static void
unit_append(ngx_str_t *s, const void *text, size_t len)
{
    ngx_memcpy(s->data + s->len, text, len);
    s->len += len;
}


static void
unit_start(unit_string_t *s)
{
    s->raw = (ngx_str_t) { 0, s->bytes[0] };
    s->decoded = (ngx_str_t) { 0, s->bytes[1] };
    s->escaped = (ngx_str_t) { 0, s->bytes[2] };
    s->error = NULL;
}


static void
unit_add(unit_string_t *s, const char *piece, size_t times)
{
    char                           quoted[16];
    u_char                         decoded[16], escaped[16];
    size_t                         len;
    ngx_str_t                      text;
    const char                    *error;
    ngx_queues_base_json_value_t   value;

    text.len = snprintf(quoted, sizeof(quoted), "\"%s\"", piece);
    text.data = (u_char *) quoted;

    if (ngx_queues_base_json_parse(&text, &value, &error) != NGX_OK) {
        s->error = s->error ? s->error : error;
        value.raw.len = 0;
        value.raw.data = text.data;
    }

    text.len = ngx_queues_base_json_decode(decoded, &value.raw) - decoded;
    text.data = decoded;

    len = ngx_queues_base_json_escape(escaped, &text) - escaped;

    while (times--) {
        unit_append(&s->raw, piece, strlen(piece));
        unit_append(&s->decoded, decoded, text.len);
        unit_append(&s->escaped, escaped, len);
    }
}


static ngx_uint_t
unit_converts(unit_string_t *s)
{
    u_char      *end;
    ngx_str_t    raw, decoded, escaped;
    ngx_uint_t   ok;

    raw = unit_guarded_copy(&s->raw);
    decoded = unit_guarded(s->decoded.len);
    escaped = unit_guarded(s->escaped.len);

    ok = (ngx_queues_base_json_decoded_length(&raw) == decoded.len);

    end = ngx_queues_base_json_decode(decoded.data, &raw);
    ok &= (end == decoded.data + decoded.len && unit_same(&decoded, &s->decoded));

    end = ngx_queues_base_json_escape(escaped.data, &decoded);
    ok &= (end == escaped.data + escaped.len && unit_same(&escaped, &s->escaped));

    /* in place */

    end = ngx_queues_base_json_decode(raw.data, &raw);
    ok &= (end == raw.data + decoded.len
           && ngx_memcmp(raw.data, decoded.data, decoded.len) == 0);

    unit_free_guarded(&raw);
    unit_free_guarded(&decoded);
    unit_free_guarded(&escaped);

    return ok;
}


/* An array of the string twice, so that blocks reach beyond its closing quote */

static ngx_uint_t
unit_agrees(unit_string_t *s)
{
    u_char                         bytes[2 * UNIT_MAX + 8];
    ngx_str_t                      text;
    ngx_uint_t                     i, ok;
    const char                    *error;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   array, member;

    text = (ngx_str_t) { 0, bytes };

    for (i = 0; i < 2; i++) {
        unit_append(&text, i ? "\",\"" : "[\"", 2 + i);
        unit_append(&text, s->raw.data, s->raw.len);
    }

    unit_append(&text, "\"]", 2);
    text = unit_guarded_copy(&text);

    if (ngx_queues_base_json_parse(&text, &array, &error) != NGX_OK) {
        unit_free_guarded(&text);
        return error == s->error;
    }

    ok = (s->error == NULL && unit_converts(s));

    ngx_queues_base_json_open(&it, &array);

    for (i = 0; ngx_queues_base_json_next(&it, NULL, &member) == NGX_OK; i++) {
        ok &= unit_same(&member.raw, &s->raw);
    }

    unit_free_guarded(&text);

    return ok && i == 2;
}


/* Skipping in blocks starts after an escaped quote. */

static void
unit_offsets(const char *piece)
{
    size_t          i, offset;
    ngx_str_t       name;
    ngx_uint_t      ok;
    unit_string_t   s;

    static const size_t  rests[] = { 0, 1, 31, 100 };

    ok = 1;

    for (offset = 0; offset <= 2 * 32; offset++) {
        for (i = 0; i < UNIT_ROWS(rests); i++) {
            unit_start(&s);
            unit_add(&s, "\\\"", 1);
            unit_add(&s, "z", offset);
            unit_add(&s, piece, 1);
            unit_add(&s, "z", rests[i]);

            ok &= unit_agrees(&s);
        }
    }

    name = (ngx_str_t) { strlen(piece), (u_char *) piece };

    unit_ok(ok, "at every offset", &name);
}


static void
unit_unterminated(void)
{
    size_t                         len;
    ngx_str_t                      text, cut;
    ngx_uint_t                     ok;
    const char                    *error;
    unit_string_t                  s;
    ngx_queues_base_json_value_t   value;

    unit_start(&s);
    unit_append(&s.raw, "\"", 1);
    unit_add(&s, "\\\"a", 50);

    for (ok = 1, len = 1; len <= s.raw.len; len++) {
        cut = (ngx_str_t) { len, s.raw.data };
        text = unit_guarded_copy(&cut);

        ok &= (ngx_queues_base_json_parse(&text, &value, &error) == NGX_ERROR
               && strstr(error, "not terminated") != NULL);

        unit_free_guarded(&text);
    }

    unit_ok(ok, "a string that is cut off at every offset", NULL);
}


static void
unit_random_strings(void)
{
    ngx_uint_t     i, pieces, kinds, invalid;
    unit_string_t  s;

    for (invalid = 0, i = 0; i < 5000; i++) {
        unit_start(&s);

        /* few kinds give long runs of quotes and backslashes */

        kinds = 1 + unit_random() % UNIT_ROWS(unit_valid);

        for (pieces = unit_random() % 60; pieces; pieces--) {
            unit_add(&s, unit_valid[unit_random() % kinds], 1 + unit_random() % 3);
            unit_add(&s, "z", unit_random() % 2 * (unit_random() % 20));

            if (unit_random() % 150 == 0) {
                unit_add(&s, unit_invalid[unit_random() % UNIT_ROWS(unit_invalid)], 1);
            }
        }

        invalid += (s.error != NULL);

        if (!unit_agrees(&s)) {
            unit_ok(0, "random strings", &s.raw);
            return;
        }
    }

    unit_ok(invalid > 500 && invalid < 2500, "random strings", NULL);
}


/* The results would also be right if the vector code did nothing. */

static void
unit_vectors_run(void)
{
    u_char         *p, *last, out[2 * UNIT_MAX];
    size_t          escapes;
    unit_string_t   s;

    unit_start(&s);
    unit_add(&s, "\\\"a\\\":\\n\\t", 100);
    unit_add(&s, "\\\\ \\r", 100);

    p = s.decoded.data;
    last = p + s.decoded.len;
    (void) ngx_queues_base_json_escape_blocks(out, &p, last);
    unit_ok(last - p < 128, "escaping leaves little to the scalar code", NULL);

    p = s.raw.data;
    last = p + s.raw.len;
    (void) ngx_queues_base_json_decode_blocks(out, &p, last);
    unit_ok(last - p < 128, "so does decoding", NULL);

    unit_add(&s, "\\/", 100);

    escapes = 0;
    last = s.raw.data + s.raw.len;
    p = ngx_queues_base_json_skip_blocks(s.raw.data, last, 0, &escapes);
    unit_ok(last - p <= 32 && escapes == 700 - (size_t) (last - p) / 2,
            "and skipping", NULL);
}


int
main(void)
{
    ngx_uint_t  i;

    for (i = 0; i < UNIT_ROWS(unit_valid); i++) {
        unit_offsets(unit_valid[i]);
    }

    for (i = 0; i < UNIT_ROWS(unit_invalid); i++) {
        unit_offsets(unit_invalid[i]);
    }

    unit_unterminated();
    unit_random_strings();

    if (unit_has_vectors()) {
        unit_vectors_run();
    }

    return unit_done();
}
