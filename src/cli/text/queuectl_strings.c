
#include "queuectl_text.h"

#include <stdlib.h>
#include <string.h>


void
queuectl_strings_add(queuectl_strings_t *list, queuectl_span_t text)
{
    if (list->n == list->size) {
        list->size = 2 * list->size + 16;
        list->items = queuectl_grow(list->items, list->size, sizeof(char *));
    }

    list->items[list->n++] = queuectl_copy(text.data, text.len);
}


size_t
queuectl_strings_find(queuectl_strings_t *list, const char *text)
{
    size_t  i = 0;

    while (i < list->n && strcmp(list->items[i], text) != 0) {
        i++;
    }

    return i;
}


void
queuectl_strings_free(queuectl_strings_t *list)
{
    while (list->n) {
        free(list->items[--list->n]);
    }

    free(list->items);
    *list = (queuectl_strings_t) { 0 };
}
