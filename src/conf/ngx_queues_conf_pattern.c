
/* Patterns of projects, and lists of settings that they select. */

#include "ngx_queues_conf.h"
#include "../base/text/ngx_queues_base_glob.h"


#define ngx_queues_conf_pattern_at(list, i)                                   \
    ((ngx_queues_conf_pattern_t *) ((u_char *) (list)->elts                   \
                                    + (i) * (list)->size))


static size_t
ngx_queues_conf_pattern_letters(ngx_str_t *text)
{
    size_t  i, letters;

    for (i = 0, letters = 0; i < text->len; i++) {
        letters += (text->data[i] != '*');
    }

    return letters;
}


/* 1 for a name of an organization or project, in which "*" may occur */

static ngx_uint_t
ngx_queues_conf_is_name_pattern(ngx_str_t *name)
{
    return name->len && ngx_queues_base_consists_of(name, "*_-")
           && ngx_queues_conf_pattern_letters(name) <= NGX_QUEUES_CONF_NAME_MAX;
}


char *
ngx_queues_conf_pattern_parse(ngx_conf_t *cf,
    ngx_queues_conf_pattern_t *pattern)
{
    size_t      letters;
    ngx_str_t  *value, organization, project;

    value = cf->args->elts;
    pattern->text = value[1];

    if (ngx_strcmp(value[1].data, "*") == 0) {
        ngx_str_set(&pattern->text, "*/*");
    }

    project = pattern->text;

    if (ngx_queues_base_word(&project, '/', &organization) != NGX_OK
        || !ngx_queues_conf_is_name_pattern(&organization)
        || !ngx_queues_conf_is_name_pattern(&project))
    {
        return ngx_queues_conf_invalid(cf,
                           "invalid pattern \"%V\" of \"%V\": write "
                           "\"ORGANIZATION/PROJECT\", each of 1 to %d letters, "
                           "digits, \"_\", \"-\" or the wildcard \"*\"",
                           &value[1], &value[0], NGX_QUEUES_CONF_NAME_MAX);
    }

    letters = ngx_queues_conf_pattern_letters(&pattern->text);
    pattern->rank = 2 * letters + (letters == pattern->text.len);

    return NGX_CONF_OK;
}


char *
ngx_queues_conf_pattern_add(ngx_conf_t *cf, ngx_array_t *list,
    ngx_queues_conf_pattern_t *entry, size_t size, const char *advice)
{
    ngx_uint_t                  i;
    ngx_queues_conf_pattern_t  *other;

    /* sorted by rank, then in the order of the configuration */

    for (i = 0; i < list->nelts; i++) {
        other = ngx_queues_conf_pattern_at(list, i);

        if (other->rank < entry->rank) {
            break;
        }

        if (ngx_queues_same_name(&other->text, &entry->text)) {
            return ngx_queues_conf_invalid(cf, "duplicate \"%V %V\": %s",
                                           cf->args->elts, &entry->text,
                                           advice);
        }
    }

    if ((list->elts == NULL
         && ngx_array_init(list, cf->pool, 4, size) != NGX_OK)
        || ngx_array_push(list) == NULL)
    {
        return NGX_CONF_ERROR;
    }

    other = ngx_queues_conf_pattern_at(list, i);

    ngx_memmove((u_char *) other + size, other, (list->nelts - 1 - i) * size);
    ngx_memcpy(other, entry, size);

    return NGX_CONF_OK;
}


void *
ngx_queues_conf_pattern_match(const ngx_array_t *list, const ngx_str_t *root)
{
    ngx_str_t                   name;
    ngx_uint_t                  i;
    ngx_queues_conf_pattern_t  *entry;

    if (root->len < sizeof("ngxq:{}") || root->len > NGX_QUEUES_CONF_ROOT_MAX) {
        return NULL;
    }

    /* global keys have no slash, and so match no pattern */

    name.data = root->data + sizeof("ngxq:{") - 1;
    name.len = root->len - (sizeof("ngxq:{}") - 1);

    for (i = 0; i < list->nelts; i++) {
        entry = ngx_queues_conf_pattern_at(list, i);

        if (ngx_queues_base_glob_match(&entry->text, &name)) {
            return entry;
        }
    }

    return NULL;
}
