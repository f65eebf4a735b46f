
#include "ngx_queues_api_sqs_message.h"
#include "../core/ngx_queues_api_groups.h"
#include "../../base/message/ngx_queues_base_request.h"
#include "../../base/text/ngx_queues_base_number.h"
#include "../../base/text/ngx_queues_base_utf8.h"


#define NGX_QUEUES_SQS_NAME_MAX       256        /* of types too */

#define NGX_QUEUES_SQS_RESERVED       "ezgh."
#define NGX_QUEUES_SQS_TYPE_OF        "ezgh.type."

#define ngx_queues_sqs_has_prefix(text, literal)                              \
    ((text)->len >= sizeof(literal) - 1                                       \
     && ngx_strncasecmp((text)->data, (u_char *) (literal),                   \
                        sizeof(literal) - 1) == 0)

#define ngx_queues_sqs_extra(attributes, extra)                               \
    ((ngx_str_t *) ((u_char *) (attributes) + (extra)->offset))


typedef struct {
    ngx_str_t  name;
    size_t     offset;
} ngx_queues_sqs_extra_t;


static const ngx_queues_sqs_extra_t  ngx_queues_sqs_extras[] = {
    { ngx_string(NGX_QUEUES_API_GROUP_ATTRIBUTE),
      offsetof(ngx_queues_sqs_attributes_t, group_id) },
    { ngx_string(NGX_QUEUES_BASE_DEDUPLICATION),
      offsetof(ngx_queues_sqs_attributes_t, deduplication_id) },
    { ngx_string("ezgh.traceHeader"),
      offsetof(ngx_queues_sqs_attributes_t, trace_header) },
    { ngx_null_string, 0 }
};


static const char *
ngx_queues_sqs_check_name(ngx_str_t *name)
{
    u_char  *p, *last;

    if (!ngx_queues_sqs_is_text(name, 1, NGX_QUEUES_SQS_NAME_MAX)) {
        return "must have a name of 1 to 256 characters";
    }

    if (ngx_queues_sqs_has_prefix(name, "aws.")
        || ngx_queues_sqs_has_prefix(name, "amazon.")
        || ngx_queues_sqs_has_prefix(name, NGX_QUEUES_SQS_RESERVED))
    {
        return "must not start with \"AWS.\", \"Amazon.\" or \"ezgh.\"";
    }

    for (p = name->data, last = p + name->len; p < last; p++) {

        if (*p >= 0xc3 && *p <= 0xc5) {
            p++;                                 /* U+00C0 to U+017F */

        } else if (*p == '.') {
            if (p == name->data || p + 1 == last || p[1] == '.') {
                return "must not have a leading, trailing or double \".\"";
            }

        } else if (ngx_queues_base_name_check(&(ngx_str_t) { 1, p }, 1)
                   != NGX_OK)
        {
            return "must have a name of letters, digits, \"_\", \"-\" and "
                   "\".\"";
        }
    }

    return NULL;
}


static const char *
ngx_queues_sqs_read_binary(ngx_queues_sqs_t *sqs, ngx_str_t *value,
    size_t *size)
{
    u_char     *p;
    ngx_int_t   rc;

    rc = ngx_queues_base_base64_check(value, size);

    if (rc != NGX_DONE) {
        return rc == NGX_OK ? NULL : "must have a BinaryValue in base64";
    }

    p = ngx_pnalloc(sqs->pool, ngx_queues_base_base64_length(*size));
    if (p == NULL) {
        sqs->out.json.failed = 1;
        return NULL;
    }

    *value = (ngx_str_t) { ngx_queues_base_base64_canonical(p, value) - p, p };

    return NULL;
}


static const char *
ngx_queues_sqs_read_value(ngx_queues_sqs_t *sqs, ngx_queues_sqs_param_t *param,
    ngx_queues_sqs_attribute_t *attribute, size_t *size)
{
    ngx_str_t  base, label, *string, *binary;

    attribute->type = *ngx_queues_sqs_value(param, NGX_QUEUES_SQS_DATA_TYPE);
    label = attribute->type;

    if (!ngx_queues_sqs_is_text(&label, 1, NGX_QUEUES_SQS_NAME_MAX)
        || label.len == sizeof("String.") - 1
        || ngx_queues_base_word(&label, '.', &base) != NGX_OK
        || !(ngx_queues_text_is(&base, "String")
             || ngx_queues_text_is(&base, "Number")
             || ngx_queues_text_is(&base, "Binary")))
    {
        return "must have the DataType String, Number or Binary, with an "
               "optional \".label\" and at most 256 characters";
    }

    string = ngx_queues_sqs_value(param, NGX_QUEUES_SQS_STRING_VALUE);
    binary = ngx_queues_sqs_value(param, NGX_QUEUES_SQS_BINARY_VALUE);

    if (ngx_queues_sqs_is_binary(attribute)) {
        attribute->value = *binary;

        return (binary->len == 0 || string->len)
               ? "must have a non-empty BinaryValue and no StringValue"
               : ngx_queues_sqs_read_binary(sqs, &attribute->value, size);
    }

    attribute->value = *string;
    *size = string->len;

    if (string->len == 0 || binary->len) {
        return "must have a non-empty StringValue and no BinaryValue";
    }

    if (ngx_queues_base_utf8_xml_length(string) != string->len) {
        return "has a character that XML forbids; use the Binary type";
    }

    if (base.data[0] == 'N' && !ngx_queues_base_is_number(string)) {
        return "must be a decimal number of at most 38 digits, with a "
               "magnitude from 1e-128 to 1e126";
    }

    return NULL;
}


ngx_int_t
ngx_queues_sqs_read_attributes(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_param_t *map, ngx_queues_sqs_attributes_t *attributes)
{
    size_t                       size;
    const char                  *error;
    ngx_queues_sqs_param_t      *param;
    ngx_queues_sqs_attribute_t  *item, *other;

    if (map->count == 0) {
        return NGX_OK;
    }

    if (map->count > NGX_QUEUES_SQS_ITEMS_MAX) {
        return ngx_queues_sqs_invalid(sqs, "A message can have at most 10 "
                                      "attributes.");
    }

    item = ngx_palloc(sqs->pool, map->count * sizeof(*item));
    if (item == NULL) {
        sqs->out.json.failed = 1;
        return NGX_ERROR;
    }

    attributes->items = item;

    for (param = map->children; param; param = param->next, item++) {
        item->name = param->name;
        size = 0;

        if (ngx_queues_sqs_param(param, NGX_QUEUES_SQS_STRING_LIST)->count
            || ngx_queues_sqs_param(param, NGX_QUEUES_SQS_BINARY_LIST)->count)
        {
            return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_UNSUPPORTED,
                                       "Message attribute \"%*s\" cannot have "
                                       "list values. Encode the list in "
                                       "StringValue or BinaryValue.",
                                       ngx_queues_sqs_excerpt(&item->name));
        }

        error = ngx_queues_sqs_check_name(&item->name);

        if (error == NULL) {
            error = ngx_queues_sqs_read_value(sqs, param, item, &size);
        }

        for (other = attributes->items; other < item; other++) {
            if (ngx_queues_text_equal(&other->name, &item->name)) {
                error = "must be given only once";
            }
        }

        if (error) {
            return ngx_queues_sqs_invalid(sqs, "Message attribute \"%*s\" %s.",
                                          ngx_queues_sqs_excerpt(&item->name),
                                          error);
        }

        attributes->count++;
        attributes->size += item->name.len + item->type.len + size;
    }

    return NGX_OK;
}


ngx_str_t
ngx_queues_sqs_pack_attributes(ngx_queues_sqs_t *sqs,
    ngx_queues_sqs_attributes_t *attributes)
{
    u_char                         buf[sizeof(NGX_QUEUES_SQS_TYPE_OF)
                                       + 4 * NGX_QUEUES_SQS_NAME_MAX];
    ngx_str_t                      key, text;
    ngx_uint_t                     i;
    ngx_queues_sqs_out_t           out = { .json.pool = sqs->pool };
    ngx_queues_sqs_attribute_t    *item;
    ngx_queues_sqs_collection_t    map = { NULL, NULL, "Name", 0 };
    const ngx_queues_sqs_extra_t  *extra;

    for (i = 0; i < attributes->count; i++) {
        item = &attributes->items[i];

        ngx_queues_sqs_put_item(&out, &map, &item->name, &item->value);

        if (!ngx_queues_text_is(&item->type, "String")) {
            key.data = buf;
            key.len = ngx_snprintf(buf, sizeof(buf),
                                   NGX_QUEUES_SQS_TYPE_OF "%V", &item->name)
                      - buf;

            ngx_queues_sqs_put_item(&out, &map, &key, &item->type);
        }
    }

    if (attributes->group_id.len) {
        if (map.count++ == 0) {
            ngx_queues_json_object(&out.json, NULL);
        }

        ngx_queues_api_group_write(&out.json, &attributes->group_id);
    }

    /* the first one is the group */

    for (extra = &ngx_queues_sqs_extras[1]; extra->name.len; extra++) {
        if (ngx_queues_sqs_extra(attributes, extra)->len) {
            ngx_queues_sqs_put_item(&out, &map, &extra->name,
                                    ngx_queues_sqs_extra(attributes, extra));
        }
    }

    ngx_queues_sqs_close_collection(&out, &map);

    if (ngx_queues_json_finish(&out.json, &text) != NGX_OK) {
        sqs->out.json.failed = 1;
    }

    return text;
}


ngx_str_t
ngx_queues_sqs_unescape(ngx_queues_sqs_t *sqs, ngx_str_t *raw)
{
    u_char  *p;

    if (raw->len == 0 || memchr(raw->data, '\\', raw->len) == NULL) {
        return *raw;
    }

    p = ngx_pnalloc(sqs->pool, raw->len);
    if (p == NULL) {
        sqs->out.json.failed = 1;
        return *raw;
    }

    return (ngx_str_t) { ngx_queues_base_json_decode(p, raw) - p, p };
}


void
ngx_queues_sqs_unpack_attributes(ngx_queues_sqs_t *sqs, ngx_str_t *stored,
    ngx_queues_sqs_attributes_t *attributes)
{
    ngx_str_t                      name, text;
    const char                    *error;
    ngx_array_t                    items;
    ngx_queues_sqs_attribute_t    *item;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;
    const ngx_queues_sqs_extra_t  *extra;

    ngx_memzero(attributes, sizeof(ngx_queues_sqs_attributes_t));

    if (stored->len == 0
        || ngx_queues_base_json_parse(stored, &value, &error) != NGX_OK
        || value.type != NGX_QUEUES_BASE_JSON_OBJECT)
    {
        return;
    }

    if (ngx_array_init(&items, sqs->pool, 4, sizeof(*item)) != NGX_OK) {
        sqs->out.json.failed = 1;
        return;
    }

    ngx_queues_base_json_open(&it, &value);
    item = NULL;

    while (ngx_queues_base_json_next(&it, &name, &value) == NGX_OK) {
        name = ngx_queues_sqs_unescape(sqs, &name);
        text = ngx_queues_sqs_unescape(sqs, &value.raw);

        (void) ngx_queues_sqs_sanitize(&sqs->out, &text);

        if (text.len
            && (!ngx_queues_text_starts(&name, NGX_QUEUES_SQS_RESERVED)
                || ngx_queues_text_starts(&name, NGX_QUEUES_BASE_HEADER)
                || ngx_queues_base_request_find(&name)
                || ngx_queues_text_is(&name, NGX_QUEUES_BASE_SCHEDULE)
                || ngx_queues_text_is(&name, NGX_QUEUES_BASE_SCHEDULED_FOR)
                || ngx_queues_text_is(&name, NGX_QUEUES_BASE_REPORT)
                || ngx_queues_text_is(&name, NGX_QUEUES_BASE_ENCODING)))
        {
            item = ngx_array_push(&items);
            if (item == NULL) {
                sqs->out.json.failed = 1;
                return;
            }

            item->name = name;
            item->value = text;
            ngx_str_set(&item->type, "String");
        }

        /* a type is stored right after its attribute */

        if (item && ngx_queues_text_starts(&name, NGX_QUEUES_SQS_TYPE_OF)) {
            item->type = text;
        }

        for (extra = ngx_queues_sqs_extras; extra->name.len; extra++) {
            if (ngx_queues_text_equal(&extra->name, &name)) {
                *ngx_queues_sqs_extra(attributes, extra) = text;
            }
        }
    }

    attributes->items = items.elts;
    attributes->count = items.nelts;
}
