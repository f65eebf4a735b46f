
#include "ngx_queues_base_prefer.h"
#include "../text/ngx_queues_base_text.h"


/* takes the text up to a separator outside of quotes, and trims it */

static ngx_str_t
ngx_queues_base_prefer_take(ngx_str_t *text, u_char separator)
{
    size_t      i;
    ngx_str_t   item;
    ngx_uint_t  quoted;

    quoted = 0;

    for (i = 0; i < text->len && (quoted || text->data[i] != separator); i++) {

        if (text->data[i] == '"') {
            quoted = !quoted;

        } else if (quoted && text->data[i] == '\\' && i + 1 < text->len) {
            i++;
        }
    }

    item.data = text->data;
    item.len = i;

    i = ngx_min(i + 1, text->len);

    text->data += i;
    text->len -= i;

    ngx_queues_base_trim(&item, " \t");

    return item;
}


static ngx_uint_t
ngx_queues_base_prefer_is(ngx_str_t *name, const char *word)
{
    return name->len == ngx_strlen(word)
           && strncasecmp((char *) name->data, word, name->len) == 0;
}


void
ngx_queues_base_prefer_parse(const ngx_str_t *line,
    ngx_queues_base_prefer_t *prefer)
{
    uint64_t   seconds;
    ngx_str_t  rest, preference, name, value;

    rest = *line;

    while (rest.len) {
        preference = ngx_queues_base_prefer_take(&rest, ',');
        value = ngx_queues_base_prefer_take(&preference, ';');
        name = ngx_queues_base_prefer_take(&value, '=');

        ngx_queues_base_trim(&value, " \t\"");

        if (ngx_queues_base_prefer_is(&name, "respond-async")) {
            prefer->async = 1;

        } else if (ngx_queues_base_prefer_is(&name, "wait") && !prefer->has_wait
                   && ngx_queues_base_decimal_parse(&value, &seconds) == NGX_OK)
        {
            prefer->seconds = seconds;
            prefer->has_wait = 1;
        }
    }
}


ngx_msec_t
ngx_queues_base_prefer_wait(const ngx_queues_base_prefer_t *prefer,
    ngx_msec_t limit)
{
    if (!prefer->has_wait) {
        return prefer->async ? 0 : limit;
    }

    return prefer->seconds > limit / 1000 ? limit
                                          : (ngx_msec_t) prefer->seconds * 1000;
}
