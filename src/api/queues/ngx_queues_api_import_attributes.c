
/* An imported message's attributes: the rules between them, and their order. */

#include "ngx_queues_api_messages.h"
#include "../core/ngx_queues_api_site.h"
#include "../../base/message/ngx_queues_base_reply.h"
#include "../../base/message/ngx_queues_base_request.h"
#include "../../base/text/ngx_queues_base_base64.h"
#include "../../base/text/ngx_queues_base_number.h"
#include "../../base/text/ngx_queues_base_utf8.h"


/* the limits of "request", and the commas that join repeated headers */
#define NGX_QUEUES_API_IMPORT_HEADERS  256
#define NGX_QUEUES_API_IMPORT_BYTES    (65536 + 2 * 256)

/* those headers, and one of everything else */
#define NGX_QUEUES_API_IMPORT_MEMBERS  (NGX_QUEUES_API_IMPORT_HEADERS + 48)

/* characters of a name or type in SQS */
#define NGX_QUEUES_API_IMPORT_NAME     256

#define NGX_QUEUES_API_IMPORT_TYPE     "ezgh.type."

#define ngx_queues_api_import_starts(name, literal)                           \
    (ngx_strncmp((name)->data, literal, sizeof(literal) - 1) == 0)


/* in the stored order; a type follows its own attribute */

typedef enum {
    NGX_QUEUES_API_MEMBER_OWN = 0,
    NGX_QUEUES_API_MEMBER_PART,            /* of a request: in Latin-1 */
    NGX_QUEUES_API_MEMBER_OTHER,
    NGX_QUEUES_API_MEMBER_NAMES,
    NGX_QUEUES_API_MEMBER_LINES,
    NGX_QUEUES_API_MEMBER_HEADER,          /* in Latin-1 */
    NGX_QUEUES_API_MEMBER_REASON,
    NGX_QUEUES_API_MEMBER_TYPE,
    NGX_QUEUES_API_MEMBER_DROPPED
} ngx_queues_api_member_e;


typedef struct {
    ngx_queues_api_member_e   kind;
    ngx_str_t                 name;
    ngx_str_t                 value;
    ngx_str_t                *type;
    size_t                    lines;       /* a header's bytes in headerLines */
    ngx_uint_t                nlines;
} ngx_queues_api_member_t;


typedef struct {
    ngx_uint_t                n;
    ngx_uint_t                own;
    ngx_uint_t                headers;
    size_t                    request_bytes;
    size_t                    sqs_bytes;   /* count toward the message size */
    ngx_queues_api_member_t   members[NGX_QUEUES_API_IMPORT_MEMBERS];
} ngx_queues_api_members_t;


/* Only queues_enqueue verifies and waits; only a move makes a dead letter. */

static const ngx_str_t  ngx_queues_api_import_dropped[] = {
    ngx_string("ezgh.verified"), ngx_string("ezgh.proof"),
    ngx_string("ezgh.template"), ngx_string(NGX_QUEUES_BASE_REPLY),
    ngx_string("ezgh.deadLetterSourceQueue"), ngx_string("ezgh.deadLetteredAt"),
    ngx_string("ezgh.deadLetterReceiveCount"), ngx_null_string
};


static ngx_queues_api_member_e
ngx_queues_api_member_kind(ngx_str_t *name)
{
    const ngx_str_t  *dropped;

    if (ngx_strncasecmp(name->data, (u_char *) "ezgh.", 5) != 0) {
        return NGX_QUEUES_API_MEMBER_OWN;
    }

    for (dropped = ngx_queues_api_import_dropped; dropped->len; dropped++) {
        if (ngx_queues_same_name(name, dropped)) {
            return NGX_QUEUES_API_MEMBER_DROPPED;
        }
    }

    return ngx_queues_api_import_starts(name, NGX_QUEUES_BASE_HEADER)
               ? NGX_QUEUES_API_MEMBER_HEADER
           : ngx_queues_api_import_starts(name, NGX_QUEUES_API_IMPORT_TYPE)
               ? NGX_QUEUES_API_MEMBER_TYPE
           : ngx_queues_text_is(name, NGX_QUEUES_BASE_HEADER_NAMES)
               ? NGX_QUEUES_API_MEMBER_NAMES
           : ngx_queues_text_is(name, NGX_QUEUES_BASE_HEADER_LINES)
               ? NGX_QUEUES_API_MEMBER_LINES
           : ngx_queues_text_is(name, "ezgh.deadLetterReason")
               ? NGX_QUEUES_API_MEMBER_REASON
           : ngx_queues_base_request_find(name)
               ? NGX_QUEUES_API_MEMBER_PART : NGX_QUEUES_API_MEMBER_OTHER;
}


/* SQS allows longer names and values than a send, and U+00C0 to U+017F. */

static const char *
ngx_queues_api_member_own_error(ngx_queues_api_members_t *all,
    ngx_queues_api_member_t *member)
{
    u_char  *p, *last;
    size_t   characters;

    p = member->name.data;

    for (characters = 0, last = p + member->name.len; p < last; characters++) {
        if (*p >= 0xc3 && *p <= 0xc5) {
            p += 2;

        } else if (*p == '.'
                   || ngx_queues_base_name_check(&(ngx_str_t) { 1, p }, 1)
                      == NGX_OK)
        {
            p++;

        } else {
            break;
        }
    }

    if (p < last || characters < 1 || characters > NGX_QUEUES_API_IMPORT_NAME) {
        return "must have a name of 1 to 256 letters, digits, \"_\", \".\" or "
               "\"-\"";
    }

    if (member->value.len > NGX_QUEUES_API_ATTRIBUTE_VALUE) {
        all->sqs_bytes += member->value.len;
    }

    return ++all->own > NGX_QUEUES_API_ATTRIBUTES_MAX
           ? "exceeds the limit of 10 attributes without \"ezgh.\"" : NULL;
}


static void
ngx_queues_api_member_to_latin1(ngx_str_t *value)
{
    u_char  *from, *to, *last;

    last = value->data + value->len;

    for (from = value->data, to = from; from < last; from++, to++) {
        *to = *from;

        if (*from >= 0xc0) {
            *to = (u_char) (from[0] << 6 | (from[1] & 0x3f));
            from++;
        }
    }

    value->len = to - value->data;
}


/* the rule that the member after the checked ones breaks, or NULL */

static const char *
ngx_queues_api_member_error(ngx_http_request_t *r,
    ngx_queues_api_members_t *all, ngx_queues_api_member_t *member)
{
    const char               *error;
    ngx_queues_api_member_t  *other;

    for (other = all->members; other < member; other++) {
        if (ngx_queues_same_name(&other->name, &member->name)) {
            return "must be given only once";
        }
    }

    switch (member->kind) {

    case NGX_QUEUES_API_MEMBER_OWN:
        return ngx_queues_api_member_own_error(all, member);

    case NGX_QUEUES_API_MEMBER_OTHER:
    case NGX_QUEUES_API_MEMBER_REASON:
        return ngx_queues_api_import_value_error(r, &member->name,
                                                 &member->value);

    case NGX_QUEUES_API_MEMBER_PART:
    case NGX_QUEUES_API_MEMBER_HEADER:
        break;

    default:
        return NULL;
    }

    error = ngx_queues_api_import_value_error(r, &member->name, &member->value);
    if (error) {
        return error;
    }

    ngx_queues_api_member_to_latin1(&member->value);

    if (member->kind == NGX_QUEUES_API_MEMBER_HEADER) {
        all->headers++;
        all->request_bytes += member->value.len + member->name.len
                              - (sizeof(NGX_QUEUES_BASE_HEADER) - 1);

    } else if (ngx_queues_text_is(&member->name, "ezgh.uri")) {
        all->request_bytes += member->value.len;
    }

    return (all->headers > NGX_QUEUES_API_IMPORT_HEADERS
            || all->request_bytes > NGX_QUEUES_API_IMPORT_BYTES
            || member->value.len > NGX_QUEUES_API_IMPORT_BYTES)
           ? "exceeds the limits of 256 headers and 65536 bytes of URI and "
             "headers"
           : NULL;
}


static ngx_queues_api_member_t *
ngx_queues_api_member_find(ngx_queues_api_members_t *all,
    ngx_queues_api_member_e kind, ngx_str_t *name)
{
    size_t                    prefix;
    ngx_queues_api_member_t  *member;

    prefix = (kind == NGX_QUEUES_API_MEMBER_HEADER)
             ? sizeof(NGX_QUEUES_BASE_HEADER) - 1 : 0;

    for (member = all->members; member < all->members + all->n; member++) {
        if (member->kind == kind && member->name.len == prefix + name->len
            && (prefix ? ngx_queues_base_is_header_name(name)
                         && ngx_strncasecmp(member->name.data + prefix,
                                            name->data, name->len) == 0
                       : ngx_queues_same_name(&member->name, name)))
        {
            return member;
        }
    }

    return NULL;
}


/* headerNames and headerLines must describe the headers that are there */

static ngx_uint_t
ngx_queues_api_member_lists_headers(ngx_queues_api_members_t *all,
    ngx_queues_api_member_t *list)
{
    ngx_int_t                 length;
    ngx_str_t                 rest, entry, name;
    ngx_uint_t                n;
    ngx_queues_api_member_t  *header;

    rest = list->value;

    for (n = 0; rest.len; n++) {
        if (n == NGX_QUEUES_API_IMPORT_HEADERS
            || ngx_queues_base_word(&rest, ',', &entry) != NGX_OK)
        {
            return 0;
        }

        name = entry;

        if (list->kind == NGX_QUEUES_API_MEMBER_LINES) {
            (void) ngx_queues_base_word(&entry, ':', &name);
        }

        header = ngx_queues_api_member_find(all, NGX_QUEUES_API_MEMBER_HEADER,
                                            &name);
        if (header == NULL) {
            return 0;
        }

        if (list->kind == NGX_QUEUES_API_MEMBER_LINES) {
            length = ngx_atoi(entry.data, entry.len);

            if (length == NGX_ERROR || (size_t) length > header->value.len) {
                return 0;
            }

            header->lines += length + (header->nlines++ ? 2 : 0);
        }
    }

    for (header = all->members; header < all->members + all->n; header++) {
        if (header->nlines
            && (header->nlines < 2 || header->lines != header->value.len))
        {
            return 0;
        }
    }

    return n > 0 && list->value.len <= NGX_QUEUES_API_IMPORT_BYTES;
}


static ngx_uint_t
ngx_queues_api_member_set_type(ngx_queues_api_members_t *all,
    ngx_queues_api_member_t *type)
{
    size_t                    size;
    ngx_str_t                 name, label, base;
    ngx_queues_api_member_t  *member;

    name.data = type->name.data + sizeof(NGX_QUEUES_API_IMPORT_TYPE) - 1;
    name.len = type->name.len - (name.data - type->name.data);

    member = ngx_queues_api_member_find(all, NGX_QUEUES_API_MEMBER_OWN, &name);
    label = type->value;

    if (member == NULL || member->value.len == 0
        || ngx_utf8_length(label.data, label.len) > NGX_QUEUES_API_IMPORT_NAME
        || ngx_queues_base_utf8_xml_length(&label) != label.len
        || ngx_queues_base_word(&label, '.', &base) != NGX_OK)
    {
        return 0;
    }

    member->type = &type->value;

    if (ngx_queues_text_is(&base, "Binary")) {
        if (ngx_queues_base_base64_check(&member->value, &size) != NGX_OK) {
            return 0;
        }

        if (member->value.len > NGX_QUEUES_API_ATTRIBUTE_VALUE) {
            all->sqs_bytes -= member->value.len - size;
        }

        return 1;
    }

    return ngx_queues_text_is(&base, "String")
           || (ngx_queues_text_is(&base, "Number")
               && ngx_queues_base_is_number(&member->value));
}


/*
 * Redis finds the end of a reason by its first quote, so none may be inside.
 * Half of a surrogate pair has no UTF-8, so it becomes an escape again.
 */

static void
ngx_queues_api_member_write_text(ngx_queues_json_t *out, ngx_str_t *value)
{
    u_char  *p, *end, escape[sizeof("\\ud800")];

    for (p = value->data; p < value->data + value->len; p++) {
        if (*p < 0x80) {
            ngx_queues_api_header_latin1(out, &(ngx_str_t) { 1, p });

        } else if (p[0] == 0xed && p[1] >= 0xa0) {
            end = ngx_sprintf(escape, "\\ud%03xd",
                              (p[1] & 0x3f) << 6 | (p[2] & 0x3f));
            ngx_queues_json_append(out, escape, end - escape);
            p += 2;

        } else {
            ngx_queues_json_append(out, p, 1);
        }
    }
}


static void
ngx_queues_api_member_write(ngx_queues_json_t *out,
    ngx_queues_api_member_t *member)
{
    ngx_queues_json_key(out, &member->name);
    ngx_queues_json_open_string(out, NULL);

    if (member->kind == NGX_QUEUES_API_MEMBER_PART
        || member->kind == NGX_QUEUES_API_MEMBER_HEADER)
    {
        ngx_queues_api_header_latin1(out, &member->value);

    } else {
        ngx_queues_api_member_write_text(out, &member->value);
    }

    ngx_queues_json_close_string(out);

    if (member->type) {
        ngx_queues_json_format(out, NULL, NGX_QUEUES_API_IMPORT_TYPE "%V",
                               &member->name);
        ngx_queues_json_append(out, ":", 1);
        ngx_queues_json_string(out, NULL, member->type);
    }
}


static ngx_int_t
ngx_queues_api_member_reject(ngx_queues_api_input_t *in,
    ngx_queues_api_member_t *member, const char *rule)
{
    ngx_str_t  name;

    name = member->name;
    name.len = ngx_min(name.len, NGX_QUEUES_API_ATTRIBUTE_NAME);

    return ngx_queues_api_reject(in, "is invalid: \"%V\" %s", &name, rule);
}


static ngx_int_t
ngx_queues_api_members_read(ngx_queues_api_input_t *in,
    ngx_queues_api_members_t *all)
{
    ngx_str_t                      name;
    const char                    *error;
    ngx_queues_api_member_t       *member;
    ngx_queues_base_json_iter_t    it;
    ngx_queues_base_json_value_t   value;

    if (in->value.type != NGX_QUEUES_BASE_JSON_OBJECT) {
        return ngx_queues_api_reject(in, "must be an object of strings");
    }

    ngx_queues_base_json_open(&it, &in->value);

    while (ngx_queues_base_json_next(&it, &name, &value) == NGX_OK) {
        if (all->n == NGX_QUEUES_API_IMPORT_MEMBERS) {
            return ngx_queues_api_reject(in, "has too many entries");
        }

        if (value.type != NGX_QUEUES_BASE_JSON_STRING) {
            return ngx_queues_api_reject(in, "must be an object of strings");
        }

        member = &all->members[all->n++];

        if (ngx_queues_api_import_decode(in->api, &name, &member->name)
            != NGX_OK
            || ngx_queues_api_import_decode(in->api, &value.raw, &member->value)
               != NGX_OK)
        {
            return NGX_ERROR;
        }

        member->kind = ngx_queues_api_member_kind(&member->name);

        error = ngx_queues_api_member_error(in->api->op->request, all, member);
        if (error) {
            return ngx_queues_api_member_reject(in, member, error);
        }
    }

    for (member = all->members; member < all->members + all->n; member++) {
        if (member->kind == NGX_QUEUES_API_MEMBER_TYPE
            && !ngx_queues_api_member_set_type(all, member))
        {
            return ngx_queues_api_member_reject(in, member,
                       "must be String, Number or Binary, and fit the value of "
                       "the attribute that it names");
        }

        if ((member->kind == NGX_QUEUES_API_MEMBER_NAMES
             || member->kind == NGX_QUEUES_API_MEMBER_LINES)
            && !ngx_queues_api_member_lists_headers(all, member))
        {
            return ngx_queues_api_member_reject(in, member,
                       "must match the \"ezgh.header.\" attributes");
        }
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_api_import_attributes(ngx_queues_api_input_t *in,
    ngx_queues_store_send_t *message, ngx_uint_t *base64, ngx_str_t *group)
{
    ngx_uint_t                 kind;
    ngx_queues_json_t          out;
    ngx_queues_api_member_t   *member;
    ngx_queues_api_members_t   all = { 0 };

    /* a dead letter has lost its job key */
    static ngx_str_t  dead_lettered = ngx_string("ezgh.deadLetteredAt");

    if (ngx_queues_api_members_read(in, &all) != NGX_OK) {
        return NGX_ERROR;
    }

    ngx_queues_json_init(&out, in->api->op->request->pool, in->value.raw.len);
    ngx_queues_json_object(&out, NULL);

    for (kind = 0; kind <= NGX_QUEUES_API_MEMBER_REASON; kind++) {
        for (member = all.members; member < all.members + all.n; member++) {
            if (member->kind != kind) {
                continue;
            }

            if (ngx_queues_text_is(&member->name,
                                   NGX_QUEUES_API_GROUP_ATTRIBUTE))
            {
                *group = member->value;
                ngx_queues_api_group_write(&out, group);
                continue;
            }

            if (ngx_queues_text_is(&member->name, NGX_QUEUES_API_KEY_ATTRIBUTE)
                && !ngx_queues_api_member_find(&all,
                        NGX_QUEUES_API_MEMBER_DROPPED, &dead_lettered))
            {
                message->job_key = member->value;
                message->if_exists = NGX_QUEUES_IF_EXISTS_DROP_KEY;
            }

            ngx_queues_api_member_write(&out, member);
            message->has_priority |= ngx_queues_text_is(&member->name,
                                            NGX_QUEUES_API_PRIORITY_ATTRIBUTE);
            *base64 |= ngx_queues_text_is(&member->name,
                                          NGX_QUEUES_BASE_ENCODING);
        }
    }

    ngx_queues_json_end_object(&out);

    if (ngx_queues_api_finish(in->api, &out, &message->attributes) != NGX_OK) {
        return NGX_ERROR;
    }

    if (ngx_queues_text_is(&message->attributes, "{}")) {
        message->attributes.len = 0;
    }

    message->length += all.sqs_bytes;

    return NGX_OK;
}
