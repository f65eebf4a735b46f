
/* A Prefer header, compared with a parser that blanks quoted separators. */

#include "fuzz.h"
#include "message/ngx_queues_base_prefer.h"
#include "text/ngx_queues_base_text.h"


#define FUZZ_LIMIT  2500        /* ms */


static void
fuzz_blank_quoted(ngx_str_t *line)
{
    size_t      i;
    ngx_uint_t  quoted, escaped;

    for (i = 0, quoted = 0, escaped = 0; i < line->len; i++) {
        quoted ^= (line->data[i] == '"' && !escaped);
        escaped = (quoted && !escaped && line->data[i] == '\\');

        line->data[i] = ngx_tolower(line->data[i]);

        if (quoted && line->data[i] && strchr(",;=", line->data[i])) {
            line->data[i] = '?';
        }
    }
}


static ngx_msec_t
fuzz_expected(ngx_str_t rest)
{
    uint64_t    seconds;
    ngx_str_t   item, pair, name, value, word;
    ngx_uint_t  has_wait, async;

    seconds = 0;
    has_wait = 0;
    async = 0;

    while (rest.len) {
        item = fuzz_take(&rest, ',');
        value = item;
        pair = fuzz_take(&value, ';');
        value = pair;
        name = fuzz_take(&value, '=');
        word = name;

        ngx_queues_base_trim(&word, " \t");
        ngx_queues_base_trim(&value, " \t\"");

        async |= ngx_queues_text_is(&word, "respond-async");

        if (!has_wait && ngx_queues_text_is(&word, "wait")) {
            has_wait = ngx_queues_base_decimal_parse(&value, &seconds) == NGX_OK;
        }

        free(item.data);
        free(pair.data);
        free(name.data);
    }

    if (has_wait) {
        return ngx_min(ngx_min(seconds, FUZZ_LIMIT) * 1000, FUZZ_LIMIT);
    }

    return async ? 0 : FUZZ_LIMIT;
}


int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ngx_str_t                 line = fuzz_copy(data, size);
    ngx_queues_base_prefer_t  prefer = { 0 };

    ngx_queues_base_prefer_parse(&line, &prefer);

    fuzz_blank_quoted(&line);
    fuzz_assert(ngx_queues_base_prefer_wait(&prefer, FUZZ_LIMIT)
                == fuzz_expected(line));

    free(line.data);

    return 0;
}
