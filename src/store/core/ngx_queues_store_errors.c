
/* Turns the error of a Redis function, "QUEUES CODE text", into a result. */

#include "ngx_queues_store_call.h"


typedef struct {
    ngx_str_t                code;
    ngx_queues_store_code_e  value;
} ngx_queues_store_error_t;


static ngx_queues_store_error_t  ngx_queues_store_errors[] = {
    { ngx_string("NOQUEUE"), NGX_QUEUES_STORE_NO_QUEUE },
    { ngx_string("EXISTS"), NGX_QUEUES_STORE_EXISTS },
    { ngx_string("IDTAKEN"), NGX_QUEUES_STORE_ID_TAKEN },
    { ngx_string("INUSE"), NGX_QUEUES_STORE_IN_USE },
    { ngx_string("TOOBIG"), NGX_QUEUES_STORE_TOO_BIG },
    { ngx_string("ISFIFO"), NGX_QUEUES_STORE_IS_FIFO },
    { ngx_string("NOTFIFO"), NGX_QUEUES_STORE_NOT_FIFO },
    { ngx_string("NODEDUP"), NGX_QUEUES_STORE_NO_DEDUPLICATION },
    { ngx_string("KEYGROUP"), NGX_QUEUES_STORE_KEY_GROUP },
    { ngx_string("NOTFAIR"), NGX_QUEUES_STORE_NOT_FAIR },
    { ngx_string("NOPRIORITY"), NGX_QUEUES_STORE_NO_PRIORITIES },
    { ngx_string("NORECORDS"), NGX_QUEUES_STORE_NO_RECORDS },
    { ngx_string("NOBODIES"), NGX_QUEUES_STORE_NO_BODIES },
    { ngx_string("FIFOFAIR"), NGX_QUEUES_STORE_FIFO_FAIR },
    { ngx_string("FIFOLIMIT"), NGX_QUEUES_STORE_FIFO_GROUP_LIMIT },
    { ngx_string("PACK"), NGX_QUEUES_STORE_PACK },
    { ngx_string("OUTOFTURN"), NGX_QUEUES_STORE_OUT_OF_TURN },
    { ngx_string("NODLQ"), NGX_QUEUES_STORE_NO_DEAD_LETTER },
    { ngx_string("DLQKIND"), NGX_QUEUES_STORE_DEAD_LETTER_KIND },
    { ngx_string("DLQSELF"), NGX_QUEUES_STORE_DEAD_LETTER_SELF },
    { ngx_string("CONFLICT"), NGX_QUEUES_STORE_CONFLICT },
    { ngx_string("NODEST"), NGX_QUEUES_STORE_NO_DESTINATION },
    { ngx_string("DESTKIND"), NGX_QUEUES_STORE_DESTINATION_KIND },
    { ngx_string("DESTSELF"), NGX_QUEUES_STORE_DESTINATION_SELF },
    { ngx_string("NOSUB"), NGX_QUEUES_STORE_NO_SUBSCRIPTION },
    { ngx_string("SUBEXISTS"), NGX_QUEUES_STORE_SUBSCRIPTION_EXISTS },
    { ngx_string("SEAL"), NGX_QUEUES_STORE_LOG_SEAL },
    { ngx_string("GROUPS"), NGX_QUEUES_STORE_TOO_MANY_GROUPS },
    { ngx_string("NOLANE"), NGX_QUEUES_STORE_NO_LANE },
    { ngx_string("NOMESSAGE"), NGX_QUEUES_STORE_NO_MESSAGE },
    { ngx_string("NOTOPIC"), NGX_QUEUES_STORE_NO_TOPIC },
    { ngx_string("NOSNAP"), NGX_QUEUES_STORE_NO_SNAPSHOT },
    { ngx_string("NODLTOPIC"), NGX_QUEUES_STORE_NO_DEAD_LETTER_TOPIC },
    { ngx_string("CHANGED"), NGX_QUEUES_STORE_CHANGED },
    { ngx_string("ISPUSH"), NGX_QUEUES_STORE_IS_PUSH },
    { ngx_string("DETACHED"), NGX_QUEUES_STORE_DETACHED },
    { ngx_string("FOREIGN"), NGX_QUEUES_STORE_FOREIGN },
    { ngx_string("TOOMANY"), NGX_QUEUES_STORE_TOO_MANY },
    { ngx_string("OTHERTOPIC"), NGX_QUEUES_STORE_OTHER_TOPIC },
    { ngx_string("TOOOLD"), NGX_QUEUES_STORE_TOO_OLD },
    { ngx_string("SEEKING"), NGX_QUEUES_STORE_SEEKING },
    { ngx_null_string, NGX_QUEUES_STORE_OK }
};


void
ngx_queues_store_call_error(ngx_queues_store_call_t *call, ngx_str_t *text,
    ngx_queues_store_result_t *result)
{
    uint64_t                   limit;
    ngx_str_t                  code, rest;
    ngx_queues_store_error_t  *e;

    if (ngx_queues_store_failure(call, text, result) == NGX_OK) {
        return;
    }

    rest = *text;
    code = *text;

    (void) ngx_queues_base_word(&rest, ' ', &code);

    for (e = ngx_queues_store_errors; e->code.len; e++) {
        if (e->code.len == code.len
            && ngx_memcmp(e->code.data, code.data, code.len) == 0)
        {
            break;
        }
    }

    result->code = e->value;

    if (e->code.len && call->function->error) {
        if (call->function->error(call, &rest, result) == NGX_OK) {
            return;
        }

    } else if (e->code.len && e->value != NGX_QUEUES_STORE_LOG_SEAL) {

        /* only a function with an error handler may return SEAL */

        if (e->value == NGX_QUEUES_STORE_TOO_BIG
            && ngx_queues_base_decimal_parse(&rest, &limit) == NGX_OK)
        {
            result->limit = (int64_t) limit;
        }

        return;
    }

    ngx_log_error(NGX_LOG_ALERT, ngx_cycle->log, 0,
                  "unknown error from a Redis function: \"%V\"; unless another "
                  "program changed the ngxq:* keys, report this as a bug",
                  text);

    result->code = NGX_QUEUES_STORE_UNAVAILABLE;
    result->reason = "unknown error";
}


const char *
ngx_queues_store_reason(ngx_queues_store_result_t *result)
{
    ngx_queues_store_error_t  *e;

    if (result->reason) {
        return result->reason;
    }

    for (e = ngx_queues_store_errors; e->code.len; e++) {
        if (e->value == result->code) {
            return (const char *) e->code.data;
        }
    }

    return "unexpected reply";
}
