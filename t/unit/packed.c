
/* Records: sizes at the limits, frames that must be rejected, and threads. */

#include "unit.h"
#include "message/ngx_queues_base_packed.h"

#include <pthread.h>
#include <zstd.h>


/* more than the contexts that a process keeps */
#define UNIT_THREADS  24


static ngx_str_t  unit_body = ngx_string("\"an order, an order, an order\"");
static ngx_str_t  unit_none = ngx_null_string;

static u_char     unit_noise[300000];


static u_char *
unit_alloc(size_t size)
{
    u_char  *p;

    p = malloc(size ? size : 1);

    if (p == NULL) {
        abort();
    }

    return p;
}


static ngx_uint_t
unit_round_trip(size_t body_len, size_t attributes_len)
{
    size_t                     total;
    u_char                    *end, *content;
    ngx_str_t                  body, attributes, text;
    ngx_uint_t                 ok;
    ngx_queues_base_record_t   record;

    total = body_len + attributes_len;
    body = (ngx_str_t) { body_len, unit_noise };
    attributes = (ngx_str_t) { attributes_len, unit_noise + body_len };

    text.data = unit_alloc(ngx_queues_base_record_bound(total));
    content = unit_alloc(total);

    end = ngx_queues_base_record_pack(text.data, &body, &attributes);
    text.len = end ? end - text.data : 0;

    ok = ngx_queues_base_record_parse(&text, &record) == NGX_OK
         && record.total == total && record.body == body_len
         && ngx_queues_base_record_unpack(&record, content) == NGX_OK
         && memcmp(content, unit_noise, total) == 0;

    free(content);
    free(text.data);

    return ok;
}


static void
unit_unpack(const char *what, u_char *frame, size_t len, size_t total,
    ngx_int_t expected)
{
    u_char                    *content;
    ngx_queues_base_record_t   record = { total, 0, { len, frame } };

    record.frame = unit_copy(&record.frame);
    content = unit_alloc(total);

    unit_ok(ngx_queues_base_record_unpack(&record, content) == expected, what,
            NULL);

    free(content);
    free(record.frame.data);
}


static void
unit_frames(void)
{
    size_t                    len, total;
    u_char                    packed[256], frame[512];
    ngx_str_t                 text = { 0, packed };
    ngx_queues_base_record_t  record;

    static const u_char  skippable[] = { 0x50, 0x2a, 0x4d, 0x18, 0, 0, 0, 0 };

    total = unit_body.len;
    text.len = ngx_queues_base_record_pack(packed, &unit_body, &unit_none)
               - packed;

    unit_ok(memcmp(packed, "\x01" "30:30:\x28\xb5\x2f\xfd", 11) == 0
            && ngx_queues_base_record_parse(&text, &record) == NGX_OK,
            "a record has its lengths and a frame", NULL);

    len = record.frame.len;
    ngx_memcpy(frame, record.frame.data, len);

    unit_unpack("an intact frame", frame, len, total, NGX_OK);
    unit_unpack("more content than TOTAL", frame, len, total - 1, NGX_DECLINED);
    unit_unpack("less content", frame, len, total + 1, NGX_DECLINED);
    unit_unpack("no frame", frame, 0, total, NGX_DECLINED);
    unit_unpack("a truncated frame", frame, len - 1, total, NGX_DECLINED);

    ngx_memcpy(frame + len, frame, len);
    unit_unpack("a trailing byte", frame, len + 1, total, NGX_DECLINED);
    unit_unpack("a second frame", frame, 2 * len, 2 * total, NGX_DECLINED);

    ngx_memcpy(frame + len, skippable, sizeof(skippable));
    unit_unpack("a skippable frame after it", frame, len + sizeof(skippable),
                total, NGX_DECLINED);

    frame[len - 1] ^= 1;
    unit_unpack("a wrong checksum", frame, len, total, NGX_DECLINED);

    frame[len - 1] ^= 1;
    unit_unpack("an intact frame after those", frame, len, total, NGX_OK);

    len = ZSTD_compress(frame, sizeof(frame), unit_body.data, total, 1);
    unit_unpack("no checksum", frame, len, total, NGX_DECLINED);
}


static void *
unit_thread(void *data)
{
    size_t       i;
    ngx_uint_t  *ok = data;

    for (*ok = 1, i = 0; i < 20; i++) {
        *ok &= unit_round_trip(500 + 1000 * i, i % 2 * 100);
    }

    return NULL;
}


static void
unit_threads(void)
{
    pthread_t   threads[UNIT_THREADS];
    ngx_uint_t  i, all, ok[UNIT_THREADS];

    for (i = 0; i < UNIT_THREADS; i++) {
        if (pthread_create(&threads[i], NULL, unit_thread, &ok[i]) != 0) {
            abort();
        }
    }

    for (all = 1, i = 0; i < UNIT_THREADS; i++) {
        all &= pthread_join(threads[i], NULL) == 0 && ok[i];
    }

    unit_ok(all, "threads pack and unpack concurrently", NULL);
}


int
main(void)
{
    size_t     i;
    ngx_str_t  huge = { NGX_QUEUES_BASE_PACKED_MAX + 1, unit_noise };

    for (i = 0; i < sizeof(unit_noise); i++) {
        unit_noise[i] = (u_char) unit_random();
    }

    unit_ok(unit_round_trip(0, 0), "no content", NULL);
    unit_ok(unit_round_trip(300000, 0), "an incompressible body fits", NULL);
    unit_ok(unit_round_trip(131072, 131073), "so do attributes after a full "
            "block", NULL);
    unit_ok(ngx_queues_base_record_pack(unit_noise, &huge, &unit_none) == NULL,
            "no record is written that readers would reject", NULL);

    unit_frames();
    unit_threads();

    return unit_done();
}
