
/*
 * Reads JSON objects into structs, by a table of fields.  Unknown and repeated
 * members are found first; then the fields are read in the table's order.
 * Functions return NGX_OK, or NGX_ERROR after they have sent an error response.
 */

#ifndef _NGX_QUEUES_API_FIELDS_H_INCLUDED_
#define _NGX_QUEUES_API_FIELDS_H_INCLUDED_


#include "ngx_queues_api.h"


#define NGX_QUEUES_API_FIELDS_MAX  64      /* in one table */

/* the field is also read if it is missing or null */
#define NGX_QUEUES_API_ALWAYS      1

/* the field exists only to be rejected, so no error offers it */
#define NGX_QUEUES_API_UNLISTED    2

#define ngx_queues_api_field(name, read, type, member, ...)                   \
    { ngx_string(name), read, .offset = offsetof(type, member), __VA_ARGS__ }

#define ngx_queues_api_null_field  { .read = NULL }

/* missing, or null; value.raw.data is NULL only for a missing value */
#define ngx_queues_api_absent(in)                                             \
    ((in)->value.type == NGX_QUEUES_BASE_JSON_NULL)


typedef struct ngx_queues_api_input_s  ngx_queues_api_input_t;

/* A field's type: checks in->value and stores it in the struct's member. */
typedef ngx_int_t (*ngx_queues_api_read_pt)(ngx_queues_api_input_t *in,
    void *member);

typedef struct {
    ngx_str_t                        name;
    ngx_queues_api_read_pt           read;      /* NULL: accepted, not read */
    size_t                           offset;
    int64_t                          min;
    int64_t                          max;
    ngx_uint_t                       flags;
    const void                      *data;      /* for the type's own use */
} ngx_queues_api_field_t;


/* What differs between protocols.  The error handlers send the response. */

typedef struct {
    ngx_uint_t  (*match)(ngx_str_t *key, ngx_str_t *name);

    /* reason says why the body is not JSON */
    void        (*malformed)(ngx_queues_api_t *api, const char *reason);
    void        (*not_object)(ngx_queues_api_input_t *in);

    /* NULL: unknown members are ignored */
    void        (*unknown)(ngx_queues_api_input_t *object, ngx_str_t *key,
                           const ngx_queues_api_field_t *fields);

    /* NULL: the last value wins.  Without "unknown", gets the last repeat. */
    void        (*repeated)(ngx_queues_api_input_t *in, ngx_str_t *key);

    /* rule continues the field's name, as in "must be a string" */
    void        (*invalid)(ngx_queues_api_input_t *in, const char *rule);
} ngx_queues_api_policy_t;


/* A value and its place in the body.  Paths are built only for errors. */

struct ngx_queues_api_input_s {
    ngx_queues_base_json_value_t     value;
    ngx_queues_api_t                *api;
    const ngx_queues_api_policy_t   *policy;
    const ngx_queues_api_input_t    *parent;    /* NULL: the body, or in it */
    const ngx_queues_api_field_t    *field;     /* NULL: the body or an item */
    ngx_uint_t                       index;     /* of an item */
    void                            *target;    /* the struct being filled */
    uint64_t                         given;     /* once read: a bit per field
                                                   that is present, even null */
};


#define ngx_queues_api_is_body(in)                                            \
    ((in)->field == NULL && (in)->parent == NULL)

/* the body itself is no part of a path */
#define ngx_queues_api_as_parent(in)  (ngx_queues_api_is_body(in) ? NULL : (in))


#pragma GCC visibility push(hidden)


/* The policy of the Queues API: unknown and repeated fields are errors. */
extern const ngx_queues_api_policy_t  ngx_queues_api_strict;


/*
 * A value of "optional" that also accepts null, which OpenAPI Generator's Go
 * client sends if it has no body.  It is not for an operation whose empty body
 * selects every message, because a client's mistake often yields null too.
 */
#define NGX_QUEUES_API_OR_NULL  2

/* Parses the body.  If it is optional, an empty one is "{}". */
ngx_int_t ngx_queues_api_parse_body(ngx_queues_api_t *api,
    const ngx_queues_api_policy_t *policy, ngx_uint_t optional,
    ngx_queues_api_input_t *body);

/* Reads an object.  Members of absent fields keep their values. */
ngx_int_t ngx_queues_api_read(ngx_queues_api_input_t *object,
    const ngx_queues_api_field_t *fields, void *target);

/* Both of these. */
ngx_int_t ngx_queues_api_read_body(ngx_queues_api_t *api,
    const ngx_queues_api_policy_t *policy, ngx_uint_t optional,
    const ngx_queues_api_field_t *fields, void *target);

/*
 * Starts a walk over a value that is known to be an array.  Then
 * ngx_queues_api_next_item() returns NGX_OK for each item, and NGX_DONE.
 */
void ngx_queues_api_items(const ngx_queues_api_input_t *array,
    ngx_queues_base_json_iter_t *it, ngx_queues_api_input_t *item);
ngx_int_t ngx_queues_api_next_item(ngx_queues_base_json_iter_t *it,
    ngx_queues_api_input_t *item);
ngx_uint_t ngx_queues_api_count_items(ngx_queues_api_input_t *array);

/* "messages[3].body", empty for the body; in the request's pool. */
ngx_int_t ngx_queues_api_path(const ngx_queues_api_input_t *in,
    ngx_str_t *path);

/* Responds that the value breaks a rule, a format of ngx_sprintf(). */
ngx_int_t ngx_queues_api_reject(ngx_queues_api_input_t *in, const char *rule,
    ...);

/* Reads a whole number in the field's range, also if it is written as 5.0. */
ngx_int_t ngx_queues_api_read_in_range(ngx_queues_api_input_t *in,
    const ngx_queues_api_field_t *field, int64_t *n);


/* Field types. */

/* int64_t, from min to max */
ngx_int_t ngx_queues_api_read_integer(ngx_queues_api_input_t *in, void *member);

/* ngx_uint_t, from true or false */
ngx_int_t ngx_queues_api_read_bool(ngx_queues_api_input_t *in, void *member);

/* a struct, by the table in the field's data */
ngx_int_t ngx_queues_api_read_object(ngx_queues_api_input_t *in, void *member);

/*
 * ngx_queues_api_input_t, to be checked later.  Use it with
 * NGX_QUEUES_API_ALWAYS, and only while its parent exists.
 */
ngx_int_t ngx_queues_api_read_later(ngx_queues_api_input_t *in, void *member);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_API_FIELDS_H_INCLUDED_ */
