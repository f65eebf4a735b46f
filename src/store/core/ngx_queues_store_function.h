
/*
 * The descriptor of a Redis function: its arguments and its reply, as columns
 * of C structs.  Column names and order are those of redis/functions.lua.
 */

#ifndef _NGX_QUEUES_STORE_FUNCTION_H_INCLUDED_
#define _NGX_QUEUES_STORE_FUNCTION_H_INCLUDED_


#include "ngx_queues_store.h"


typedef struct ngx_queues_store_call_s  ngx_queues_store_call_t;
typedef struct ngx_queues_column_s      ngx_queues_column_t;
typedef struct ngx_queues_encoder_s     ngx_queues_encoder_t;

/* the elements of a reply that are still to be read */
typedef struct {
    ngx_queues_redis_reply_t    *pos;
    ngx_queues_redis_reply_t    *end;
    ngx_pool_t                  *pool;
    ngx_queues_store_result_t   *result;
} ngx_queues_decoder_t;

/* A column type.  Either function is NULL if the type has one direction. */
typedef struct {
    void       (*encode)(ngx_queues_encoder_t *encoder,
                         const ngx_queues_column_t *column, const void *member);
    ngx_int_t  (*decode)(ngx_queues_decoder_t *decoder,
                         const ngx_queues_column_t *column, void *member);
} ngx_queues_codec_t;

struct ngx_queues_column_s {
    const ngx_queues_codec_t    *codec;
    size_t                       offset;
    const ngx_queues_column_t   *columns;    /* of a nested struct, or a row */
    size_t                       size;       /* of the struct that has it */
};

typedef struct {
    void                        *elts;
    ngx_uint_t                   nelts;
} ngx_queues_list_t;


/*
 * Column types, with the type that the member must have.  An engine adds one by
 * defining both names.  A reply may give an unsigned number as decimal text.
 */

typedef ngx_str_t          ngx_queues_TEXT_t;
typedef uint64_t           ngx_queues_UINT_t;
typedef int64_t            ngx_queues_INT_t;            /* a negative argument
                                                           is sent empty */
typedef int64_t            ngx_queues_OPTIONAL_UINT_t;  /* -1 is empty */
typedef ngx_uint_t         ngx_queues_FLAG_t;
typedef uint64_t           ngx_queues_SHORT_ID_t;       /* 12 characters */
typedef ngx_queues_list_t  ngx_queues_LIST_t;   /* a count, then the rows */
typedef ngx_queues_list_t  ngx_queues_ROWS_t;   /* rows, up to the end */
typedef int64_t            ngx_queues_ACTIVE_t; /* of a reply: the number of
                                                   active push subscriptions,
                                                   for result->active */

/* the offset of a member; the build fails if it has another type */
#define ngx_queues_member(type, member, member_type)                          \
    (offsetof(type, member)                                                   \
     + 0 * sizeof(char[__builtin_types_compatible_p(                          \
               __typeof__(((type *) 0)->member), member_type) ? 1 : -1]))

#define ngx_queues_column(type, member, KIND)                                 \
    ngx_queues_column_rows(type, member, KIND, NULL)

/* a LIST or ROWS of the structs that these columns describe */
#define ngx_queues_column_rows(type, member, KIND, columns)                   \
    { &ngx_queues_codec_##KIND,                                               \
      ngx_queues_member(type, member, ngx_queues_##KIND##_t), columns,        \
      sizeof(type) }

/* an embedded struct, whose columns follow in place */
#define ngx_queues_column_struct(type, member, columns)                       \
    { &ngx_queues_codec_STRUCT, offsetof(type, member), columns, sizeof(type) }

/* the only column, of a value that is in no struct */
#define ngx_queues_column_value(name, KIND)                                   \
    { &ngx_queues_codec_##KIND, 0, NULL, sizeof(ngx_queues_##KIND##_t) }

/* ACTIVE in a reply that is a struct */
#define ngx_queues_column_active(type)                                        \
    { &ngx_queues_codec_ACTIVE, 0, NULL, sizeof(type) }

#define ngx_queues_null_column    { NULL, 0, NULL, 0 }

/* a list of columns that has one use, and so needs no name */
#define ngx_queues_columns(...)                                               \
    (const ngx_queues_column_t []) { __VA_ARGS__, ngx_queues_null_column }


#define NGX_QUEUES_FUNCTION_READS      0x01  /* makes no maintenance due */
#define NGX_QUEUES_FUNCTION_DURABLE    0x02  /* waits for replicas */
#define NGX_QUEUES_FUNCTION_COALESCED  0x04  /* has a FUNCTION_many form */
#define NGX_QUEUES_FUNCTION_ANNOUNCES  0x08  /* all workers get result->active
                                                before done is called */
#define NGX_QUEUES_FUNCTION_RESOURCE   0x10  /* waits for replicas too, but
                                                stores no message */
#define NGX_QUEUES_FUNCTION_LOOKUP     0x20  /* may precede a request's write,
                                                and changes nothing itself */
#define NGX_QUEUES_FUNCTION_FALLBACK   0x80  /* has a FUNCTION_read form, for a
                                                Redis that rejects writes */

typedef struct ngx_queues_function_s  ngx_queues_function_t;

/* NGX_OK, or NGX_ERROR for a reply that is not of the documented shape */
typedef ngx_int_t (*ngx_queues_store_parse_pt)(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);

struct ngx_queues_function_s {
    const char                  *name;
    const char                  *once;       /* its name with a ticket */
    ngx_uint_t                   flags;
    const ngx_queues_column_t   *args;       /* NULL: none */

    /* result->reply is the struct of these columns; NULL: an unused integer */
    const ngx_queues_column_t   *reply;

    /* replaces the codec for a packed reply, and sets result->reply */
    ngx_queues_store_parse_pt    parse;

    /* adds to the result of a known error; text is what follows its code */
    ngx_int_t                  (*error)(ngx_queues_store_call_t *call,
                                        ngx_str_t *text,
                                        ngx_queues_store_result_t *result);
};


/*
 * Declares the descriptor NAME_function, and the typed call
 * NAME(root, args, done, data).
 */

#define ngx_queues_store_declare(name, args_type)                             \
    static ngx_inline ngx_int_t                                               \
    name(ngx_str_t *root, const args_type *args,                              \
        ngx_queues_store_done_pt done, void *data)                            \
    {                                                                         \
        extern const ngx_queues_function_t  name##_function;                  \
                                                                              \
        return ngx_queues_store_invoke(&name##_function, root, args, done,    \
                                       data);                                 \
    }                                                                         \
                                                                              \
    extern const ngx_queues_function_t  name##_function


#pragma GCC visibility push(hidden)


extern const ngx_queues_codec_t  ngx_queues_codec_TEXT, ngx_queues_codec_UINT,
    ngx_queues_codec_INT, ngx_queues_codec_OPTIONAL_UINT, ngx_queues_codec_FLAG,
    ngx_queues_codec_SHORT_ID, ngx_queues_codec_LIST, ngx_queues_codec_ROWS,
    ngx_queues_codec_STRUCT, ngx_queues_codec_ACTIVE;


/*
 * Calls a function for a project; root is "ngxq:{org/project}".  The arguments
 * are copied.  NGX_ERROR when out of memory: then done is not called.
 */
ngx_int_t ngx_queues_store_invoke(const ngx_queues_function_t *function,
    ngx_str_t *root, const void *args, ngx_queues_store_done_pt done,
    void *data);

/*
 * The same in two steps, for a call with state.  call->context has so many
 * zeroed bytes.  A call that cannot be started is freed.
 */
ngx_queues_store_call_t *ngx_queues_store_prepare(
    const ngx_queues_function_t *function, ngx_str_t *root, size_t context,
    ngx_queues_store_done_pt done, void *data);
ngx_int_t ngx_queues_store_start(ngx_queues_store_call_t *call,
    const void *args);

/*
 * Like ngx_queues_store_invoke(), for a function that creates a resource.  If
 * Redis is full, the result is still EXISTS if the function "get" finds the
 * resource.  Its only argument is the prefix followed by the name.
 */
ngx_int_t ngx_queues_store_invoke_create(const ngx_queues_function_t *function,
    ngx_str_t *root, const void *args, const ngx_queues_function_t *get,
    const char *prefix, const ngx_str_t *name, ngx_queues_store_done_pt done,
    void *data);


/* For column types.  A failed allocation is reported by the call. */

void ngx_queues_encode_text(ngx_queues_encoder_t *encoder,
    const ngx_str_t *text);
void ngx_queues_encode_int(ngx_queues_encoder_t *encoder, int64_t n);

/* An argument that is printed in place: reserve, unless NULL print, commit. */
u_char *ngx_queues_encode_reserve(ngx_queues_encoder_t *encoder, size_t size);
void ngx_queues_encode_commit(ngx_queues_encoder_t *encoder, u_char *end);

ngx_int_t ngx_queues_decode(ngx_queues_decoder_t *decoder,
    const ngx_queues_column_t *columns, void *record);

/* The default parser.  A reply that is no array counts as one element. */
ngx_int_t ngx_queues_decode_reply(ngx_queues_store_call_t *call,
    ngx_queues_redis_reply_t *reply, ngx_queues_store_result_t *result);


#pragma GCC visibility pop


#endif /* _NGX_QUEUES_STORE_FUNCTION_H_INCLUDED_ */
