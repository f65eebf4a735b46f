
#include "ngx_queues_store_log_call.h"


typedef struct {
    uint64_t           index;    /* of the ack in its set */
    ngx_str_t          text;
} ngx_queues_log_ack_error_t;


const ngx_queues_column_t  ngx_queues_log_acks_columns[] = {
    ngx_queues_column(ngx_queues_log_acks_t, log_id, SHORT_ID),
    ngx_queues_column(ngx_queues_log_acks_t, partition, UINT),
    ngx_queues_column(ngx_queues_log_acks_t, lease, TEXT),
    ngx_queues_column(ngx_queues_log_acks_t, count, UINT),
    ngx_queues_column(ngx_queues_log_acks_t, statuses, TEXT),
    ngx_queues_column_rows(ngx_queues_log_acks_t, errors, LIST,
        ngx_queues_columns(
            ngx_queues_column(ngx_queues_log_ack_error_t, index, UINT),
            ngx_queues_column(ngx_queues_log_ack_error_t, text, TEXT))),
    ngx_queues_column_rows(ngx_queues_log_acks_t, transaction_ids, ROWS,
        ngx_queues_columns(ngx_queues_column_value(transaction_id, TEXT))),
    ngx_queues_null_column
};


static ngx_uint_t
ngx_queues_store_log_ack_together(ngx_queues_store_log_ack_t *a,
    ngx_queues_store_log_ack_t *b)
{
    return a->place.lane == b->place.lane
           && a->place.queue == b->place.queue
           && ngx_queues_text_equal(&a->lease, &b->lease)
           && ngx_queues_text_equal(&a->group, &b->group);
}


static ngx_int_t
ngx_queues_store_log_ack_plan(ngx_queues_store_call_t *call,
    ngx_queues_store_log_ack_t *acks, ngx_uint_t n)
{
    ngx_str_t                     *places;
    ngx_uint_t                     i, place, lease, number;
    ngx_queues_store_log_set_t    *set;
    ngx_queues_store_log_work_t   *work;
    ngx_queues_store_log_table_t   table;

    work = call->context;

    work->acks = acks;
    work->sets = ngx_pcalloc(call->pool,
                             n * sizeof(ngx_queues_store_log_set_t));
    places = ngx_palloc(work->scratch, n * sizeof(ngx_str_t));

    if (work->sets == NULL || places == NULL
        || ngx_queues_store_log_table_init(&table, work->scratch, n) != NGX_OK)
    {
        return NGX_ERROR;
    }

    number = 0;

    for (i = 0; i < n; i++) {

        if (i == 0
            || !ngx_queues_store_log_ack_together(&acks[i], &acks[i - 1]))
        {
            places[i].data = (u_char *) &acks[i].place;
            places[i].len = sizeof(acks[i].place);

            place = ngx_queues_store_log_table_add(&table, 0, 0, &places[i], i);
            lease = ngx_queues_store_log_table_add(&table, 1, place,
                                                   &acks[i].lease, i);
            number = ngx_queues_store_log_table_add(&table, 2, lease,
                                                    &acks[i].group,
                                                    work->nsets);
            work->nsets += (number == work->nsets);
        }

        set = &work->sets[number];

        if (set->n) {
            acks[set->last].next = i;
        }

        ngx_queues_store_log_append(set, i);
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_log_ack_row(ngx_queues_store_log_work_t *work,
    ngx_queues_store_log_set_t *set, ngx_queues_log_acks_t *row)
{
    u_char                      *statuses;
    ngx_str_t                   *ids;
    ngx_uint_t                   i, k, nerrors;
    ngx_queues_log_ack_error_t  *errors;
    ngx_queues_store_log_ack_t  *ack;

    statuses = ngx_pnalloc(work->scratch, set->n);
    ids = ngx_palloc(work->scratch, set->n * sizeof(*ids));
    errors = ngx_palloc(work->scratch, set->n * sizeof(*errors));

    if (statuses == NULL || ids == NULL || errors == NULL) {
        return NGX_ERROR;
    }

    nerrors = 0;

    for (i = set->first, k = 0; k < set->n; i = ack->next, k++) {
        ack = &work->acks[i];

        statuses[k] = (u_char) ack->status;
        ids[k] = ack->id;

        if (ack->error.len) {
            errors[nerrors++] = (ngx_queues_log_ack_error_t) { k, ack->error };
        }
    }

    ack = &work->acks[set->first];

    *row = (ngx_queues_log_acks_t) {
        .group = ack->group,
        .log_id = ack->place.queue,
        .partition = ack->place.lane,
        .lease = ack->lease,
        .count = set->n,
        .statuses = { set->n, statuses },
        .errors = { errors, nerrors },
        .transaction_ids = { ids, set->n }
    };

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_log_ack_args(ngx_queues_store_call_t *call,
    ngx_queues_store_log_ack_t *acks, ngx_uint_t n, ngx_queues_list_t *sets)
{
    ngx_queues_store_log_work_t *work = call->context;

    ngx_uint_t              i;
    ngx_queues_log_acks_t  *rows;

    if (ngx_queues_store_log_ack_plan(call, acks, n) != NGX_OK) {
        return NGX_ERROR;
    }

    rows = ngx_palloc(work->scratch, work->nsets * sizeof(*rows));
    if (rows == NULL) {
        return NGX_ERROR;
    }

    *sets = (ngx_queues_list_t) { rows, work->nsets };

    for (i = 0; i < work->nsets; i++) {
        if (ngx_queues_store_log_ack_row(work, &work->sets[i], &rows[i])
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


static ngx_int_t
ngx_queues_store_log_ack_verdict(ngx_queues_store_log_ack_t *ack,
    u_char letter)
{
    static const u_char  letters[] = {
        NGX_QUEUES_STORE_LOG_ACKED, NGX_QUEUES_STORE_LOG_NOOP,
        NGX_QUEUES_STORE_LOG_COMMITTED, NGX_QUEUES_STORE_LOG_UNRESOLVABLE,
        NGX_QUEUES_STORE_LOG_BEYOND, NGX_QUEUES_STORE_LOG_NO_LEASE,
        NGX_QUEUES_STORE_LOG_NO_CONSUMER, NGX_QUEUES_STORE_LOG_BURIED,
        NGX_QUEUES_STORE_LOG_DROPPED, NGX_QUEUES_STORE_LOG_PENDING
    };

    if (memchr(letters, letter, sizeof(letters)) == NULL) {
        return NGX_ERROR;
    }

    ack->verdict = (ngx_queues_store_log_verdict_e) letter;

    return NGX_OK;
}


/* whether the lease was released, 0 or 1, and a letter for each */

static ngx_int_t
ngx_queues_store_log_ack_read_set(ngx_queues_store_log_ack_t *acks,
    ngx_queues_store_log_set_t *set, ngx_queues_redis_reply_t *elt)
{
    ngx_str_t   text;
    ngx_uint_t  i, k, released;

    if (ngx_queues_store_string(elt, &text) != NGX_OK
        || text.len != 1 + set->n
        || (text.data[0] != '0' && text.data[0] != '1'))
    {
        return NGX_ERROR;
    }

    released = (text.data[0] == '1');

    for (i = set->first, k = 1; k <= set->n; i = acks[i].next, k++) {
        if (ngx_queues_store_log_ack_verdict(&acks[i], text.data[k])
            != NGX_OK)
        {
            return NGX_ERROR;
        }

        acks[i].released = released;
    }

    return NGX_OK;
}


ngx_int_t
ngx_queues_store_log_ack_read(ngx_queues_store_log_work_t *work,
    ngx_queues_redis_reply_t *elts)
{
    ngx_uint_t  i;

    for (i = 0; i < work->nsets; i++) {
        if (ngx_queues_store_log_ack_read_set(work->acks, &work->sets[i],
                                              &elts[i])
            != NGX_OK)
        {
            return NGX_ERROR;
        }
    }

    return NGX_OK;
}


/* "letter number", in the order of the arguments */

ngx_int_t
ngx_queues_store_log_ack_refused(ngx_queues_store_log_work_t *work,
    ngx_str_t *text, ngx_uint_t *index)
{
    uint64_t                     number;
    ngx_str_t                    rest, letter;
    ngx_uint_t                   i;
    ngx_queues_store_log_set_t  *set;

    rest = *text;

    if (ngx_queues_base_word(&rest, ' ', &letter) != NGX_OK
        || letter.len != 1
        || ngx_queues_base_decimal_parse(&rest, &number) != NGX_OK)
    {
        return NGX_ERROR;
    }

    for (set = work->sets; set < work->sets + work->nsets; set++) {

        if (number >= set->n) {
            number -= set->n;
            continue;
        }

        for (i = set->first; number; number--) {
            i = work->acks[i].next;
        }

        *index = i;

        return ngx_queues_store_log_ack_verdict(&work->acks[i],
                                                letter.data[0]);
    }

    return NGX_ERROR;
}
