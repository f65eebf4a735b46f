
#include "ngx_queues_store_spool_batch.h"
#include "../../base/crypto/ngx_queues_base_envelope.h"
#include "../../base/text/ngx_queues_base_text.h"


#define NGX_QUEUES_REPLAY_BATCH_BYTES  ((size_t) 512 * 1024)

#define NGX_QUEUES_REPLAY_NO_MEMORY    "nginx is out of memory"
#define NGX_QUEUES_REPLAY_UNAPPLIED    "its \"queues_queue\" is not applied yet"


static void ngx_queues_replay_batch_release(ngx_queues_replay_batch_t *batch);


static ngx_err_t
ngx_queues_replay_read_entry(ngx_fd_t place, ngx_queues_replay_entry_t *entry)
{
    ngx_pool_t *pool = entry->batch->pool;

    u_char     buf[NGX_QUEUES_SPOOL_ERROR_MAX];
    ngx_err_t  err;

    err = ngx_queues_spool_read(place, &entry->file, pool, &entry->record,
                                &entry->reason);

    if (err == 0 || ngx_queues_spool_is_shortage(err)) {
        return err;
    }

    entry->outcome = err == NGX_ENOENT ? NGX_QUEUES_REPLAY_GONE
                                       : NGX_QUEUES_REPLAY_REJECTED;
    if (entry->reason) {
        return 0;
    }

    entry->reason = "the file cannot be read";
    entry->detail.data = (u_char *) ngx_queues_spool_error(buf, err);
    entry->detail.len = ngx_strlen(entry->detail.data);

    return ngx_queues_text_keep(pool, &entry->detail) == NGX_OK ? 0 : NGX_ENOMEM;
}


ngx_err_t
ngx_queues_replay_batch_read(ngx_queues_replay_batch_t *batch, u_char *folder,
    ngx_queues_spool_place_e place, ngx_queues_spool_file_t *files,
    ngx_uint_t n)
{
    size_t                      bytes;
    ngx_fd_t                    fd;
    ngx_err_t                   err;
    ngx_queues_replay_entry_t  *entry;

    batch->pool = ngx_create_pool(NGX_DEFAULT_POOL_SIZE, ngx_cycle->log);
    batch->entries = batch->pool ? ngx_pcalloc(batch->pool, n * sizeof(*entry))
                                 : NULL;
    if (batch->entries == NULL) {
        return NGX_ENOMEM;
    }

    fd = ngx_queues_spool_open(folder, place);
    if (fd == -1) {
        return ngx_errno;
    }

    bytes = 0;
    err = 0;

    while (err == 0 && batch->n < n && bytes < NGX_QUEUES_REPLAY_BATCH_BYTES
           && !(place == NGX_QUEUES_SPOOL_KEPT
                && ngx_queues_spool_is_recent(fd, &files[batch->n])))
    {
        entry = &batch->entries[batch->n];
        entry->batch = batch;
        entry->file = files[batch->n++];

        bytes += entry->file.size;
        err = ngx_queues_replay_read_entry(fd, entry);

        /* Redis usually knows a kept request, which then needs no packing */

        if (entry->record.send.fifo && place == NGX_QUEUES_SPOOL_NEW) {
            entry->record.send.order = &batch->order;
        }
    }

    ngx_queues_files_close(fd);

    return err;
}


void
ngx_queues_replay_batch_free(ngx_queues_replay_batch_t *batch)
{
    if (batch->pool) {
        ngx_destroy_pool(batch->pool);
    }

    batch->pool = NULL;
    batch->n = 0;
    batch->nfinished = 0;
}


static const char *
ngx_queues_replay_rejection(ngx_queues_store_result_t *result)
{
    switch (result->code) {

    case NGX_QUEUES_STORE_NO_QUEUE:
        return "the queue does not exist; declare it with \"queues_queue\"";

    case NGX_QUEUES_STORE_TOO_BIG:
        return "the body exceeds the queue's max_message_size";

    case NGX_QUEUES_STORE_IS_FIFO:
        return "it is for a standard queue, but the queue is a FIFO queue";

    case NGX_QUEUES_STORE_NOT_FIFO:
        return "it is for a FIFO queue, but the queue is a standard queue";

    case NGX_QUEUES_STORE_NO_DEDUPLICATION:
        return "it has a deduplication id, but the queue has no "
               "deduplication_window";

    case NGX_QUEUES_STORE_NOT_FAIR:
        return "it has a group, but the queue lacks fair_groups=on";

    default:
        return ngx_queues_store_reason(result);
    }
}


static void
ngx_queues_replay_failed(ngx_queues_replay_entry_t *entry,
    ngx_queues_store_result_t *result)
{
    entry->detail = result->detail;

    /* never reuse the slot: a later ticket would let late calls pass */

    if (result->code == NGX_QUEUES_STORE_UNAVAILABLE) {
        entry->batch->turn.own.serial = 0;
    }

    if (ngx_queues_text_keep(entry->batch->pool, &entry->detail) != NGX_OK) {
        entry->reason = NGX_QUEUES_REPLAY_NO_MEMORY;

    } else if (result->transient) {
        entry->reason = result->reason;

    } else if (result->code == NGX_QUEUES_STORE_QUEUE_FULL
               || (result->code == NGX_QUEUES_STORE_PROJECT_LIMIT
                   && !result->never_fits))
    {
        entry->reason = result->reason;
        entry->limit = result->code;

    } else if ((entry->declaration == NGX_QUEUES_SPOOL_UNAPPLIED
                && result->code != NGX_QUEUES_STORE_UNAVAILABLE)
               || (entry->declaration == NGX_QUEUES_SPOOL_APPLIED
                   && result->code == NGX_QUEUES_STORE_NO_QUEUE))
    {
        entry->reason = NGX_QUEUES_REPLAY_UNAPPLIED;
        (void) ngx_queues_spool->hooks->declaration(&entry->record.send, 1);

    } else {
        entry->outcome = NGX_QUEUES_REPLAY_REJECTED;
        entry->reason = ngx_queues_replay_rejection(result);
    }
}


static void
ngx_queues_replay_called(void *data, ngx_queues_store_result_t *result)
{
    ngx_queues_replay_entry_t *entry = data;

    switch (result->code) {

    case NGX_QUEUES_STORE_OK:
        entry->outcome = NGX_QUEUES_REPLAY_STORED;

        if (entry->record.send.archive.len) {
            ngx_queues_spool->hooks->copied(&entry->record.send, result->reply);
        }

        break;

    case NGX_QUEUES_STORE_SPOOLED:
        entry->outcome = NGX_QUEUES_REPLAY_KNOWN;
        break;

    case NGX_QUEUES_STORE_LOG_SEAL:
        entry->mismatch = &entry->record.push.items[result->index];
        break;

    case NGX_QUEUES_STORE_OUT_OF_TURN:
    case NGX_QUEUES_STORE_ID_TAKEN:
        break;

    default:
        ngx_queues_replay_failed(entry, result);
    }

    ngx_queues_replay_batch_release(entry->batch);
}


/* Returns why the request cannot be sent now, or NULL. */

static const char *
ngx_queues_replay_call(ngx_queues_replay_entry_t *entry)
{
    ngx_queues_spool_record_t *record = &entry->record;
    ngx_queues_spool_turn_t *turn = &entry->batch->turn;

    ngx_int_t  rc;

    if (record->push.nitems == 0) {
        entry->declaration = ngx_queues_spool->hooks->declaration(&record->send,
                                                                  0);

        if (entry->declaration == NGX_QUEUES_SPOOL_APPLYING) {
            return ngx_queues_store_ready(&record->send.root)
                   ? NGX_QUEUES_REPLAY_UNAPPLIED
                   : ngx_queues_redis_result_text(NGX_QUEUES_REDIS_DOWN);
        }
    }

    entry->mismatch = NULL;
    entry->limit = NGX_QUEUES_STORE_OK;

    turn->previous = turn->own;

    if (turn->own.serial) {
        ngx_queues_spool_ticket_advance(&turn->own);

    } else if (ngx_queues_spool_is_ordered(record) && entry->batch->n > 1
               && ngx_queues_spool_ticket_issue(&turn->own) != NGX_OK)
    {
        return NGX_QUEUES_REPLAY_NO_MEMORY;
    }

    rc = ngx_queues_spool_call(record, turn, ngx_queues_replay_called, entry);

    if (rc == NGX_AGAIN) {
        return ngx_queues_redis_result_text(NGX_QUEUES_REDIS_DOWN);
    }

    return rc == NGX_OK ? NULL : NGX_QUEUES_REPLAY_NO_MEMORY;
}


/* Ordered requests have turns, so they can share a round trip too. */

void
ngx_queues_replay_batch_send(ngx_queues_replay_batch_t *batch)
{
    ngx_uint_t                  i;
    ngx_queues_replay_entry_t  *entry;

    batch->turn.own.serial = 0;
    batch->calls = 1;

    for (i = batch->nfinished; i < batch->n; i++) {
        entry = &batch->entries[i];

        if (entry->outcome != NGX_QUEUES_REPLAY_PENDING) {
            continue;
        }

        entry->reason = ngx_queues_replay_call(entry);
        if (entry->reason) {
            break;
        }

        batch->calls++;
    }

    ngx_queues_replay_batch_release(batch);
}


/* Encrypts a plain payload, or decrypts an encrypted one. */

static ngx_int_t
ngx_queues_replay_convert_item(ngx_pool_t *pool, ngx_str_t *root,
    ngx_queues_store_log_item_t *item)
{
    ngx_queues_conf_push_t *secrets = &ngx_queues_spool->qmcf->push;

    u_char      *end;
    ngx_str_t    text;
    ngx_uint_t   i;

    text.data = ngx_pnalloc(pool,
                            ngx_queues_base_envelope_length(item->payload.len));
    if (text.data == NULL) {
        return NGX_ERROR;
    }

    end = item->sealed ? NULL
                       : ngx_queues_base_envelope_seal(secrets->seal_keys[0],
                                               root, &item->payload, text.data);

    /* one of them has decrypted the file, and the payload has the same key */

    for (i = 0; item->sealed && end == NULL && i < secrets->nseal_keys; i++) {
        if (ngx_queues_base_envelope_open(secrets->seal_keys[i], root,
                                          &item->payload, &text)
            == NGX_OK)
        {
            end = text.data + text.len;
        }
    }

    if (end == NULL) {
        return NGX_ERROR;
    }

    item->payload = (ngx_str_t) { end - text.data, text.data };
    item->sealed = !item->sealed;

    return NGX_OK;
}


/* Only Redis knows which logs are encrypted.  It has named one such item. */

static ngx_int_t
ngx_queues_replay_convert(ngx_queues_replay_batch_t *batch,
    ngx_queues_store_log_item_t mismatch)
{
    ngx_uint_t                    i, k;
    ngx_queues_spool_record_t    *record;
    ngx_queues_store_log_item_t  *item;

    for (i = batch->nfinished; i < batch->n; i++) {
        record = &batch->entries[i].record;

        if (batch->entries[i].outcome != NGX_QUEUES_REPLAY_PENDING) {
            continue;
        }

        for (k = 0; k < record->push.nitems; k++) {
            item = &record->push.items[k];

            if (item->sealed == mismatch.sealed
                && ngx_queues_text_equal(&item->queue, &mismatch.queue)
                && ngx_queues_replay_convert_item(batch->pool,
                                                  &record->send.root, item)
                   != NGX_OK)
            {
                return NGX_ERROR;
            }
        }
    }

    return NGX_OK;
}


static void
ngx_queues_replay_batch_release(ngx_queues_replay_batch_t *batch)
{
    ngx_queues_replay_entry_t  *next;

    if (--batch->calls) {
        return;
    }

    if (batch->turn.own.serial) {
        ngx_queues_spool_ticket_release(&batch->turn.own);
    }

    next = &batch->entries[batch->nfinished];

    while (batch->nfinished < batch->n
           && next->outcome != NGX_QUEUES_REPLAY_PENDING)
    {
        batch->nfinished++;
        next++;
    }

    if (batch->nfinished < batch->n && next->mismatch && !ngx_terminate) {

        if (ngx_queues_replay_convert(batch, *next->mismatch) == NGX_OK) {
            ngx_queues_replay_batch_send(batch);
            return;
        }

        next->reason = NGX_QUEUES_REPLAY_NO_MEMORY;
    }

    batch->done(batch->data);
}
