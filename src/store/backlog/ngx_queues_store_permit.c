
#include "ngx_queues_store_permit.h"


#define NGX_QUEUES_PERMIT_SLOTS     256
#define NGX_QUEUES_PERMIT_LIFETIME  1000    /* ms */

#define ngx_queues_permit_slot(permit)                                        \
    (&ngx_queues_permits[(permit)->key % NGX_QUEUES_PERMIT_SLOTS])


/* equal keys of two queues do no harm, since Lua checks the folder */
static ngx_queues_permit_t  ngx_queues_permits[NGX_QUEUES_PERMIT_SLOTS];


/* Counts a send against a permit.  Returns whether it still fitted. */

static ngx_uint_t
ngx_queues_permit_spend(ngx_queues_permit_t *permit, ngx_uint_t n, size_t size)
{
    uint64_t  bytes;

    bytes = size + n * NGX_QUEUES_PERMIT_FILE_MIN;

    if (permit->files < n || permit->bytes < bytes) {
        permit->files = 0;
        return 0;
    }

    permit->files -= n;
    permit->bytes -= bytes;

    return 1;
}


/* A queue that deduplicates by content gets no permit for files. */

static ngx_uint_t
ngx_queues_permit_may_be_duplicate(const ngx_queues_store_sending_t *send)
{
    ngx_uint_t                i;
    ngx_queues_store_send_t  *m;

    /* if each of them asked, they would write their files one at a time */

    if (send->order) {
        return 0;
    }

    for (i = 0; i < send->n; i++) {
        m = &send->messages[i];

        if (m->id.len || (m->token.len && !send->random_tokens)) {
            return 1;
        }
    }

    return send->slot.len || send->ticket.is_replay;
}


/*
 * If its job key is taken, such a message must not arrive packed.  One that
 * loses the race for a replacement must write no file.
 */

static ngx_uint_t
ngx_queues_permit_depends_on_key(const ngx_queues_store_sending_t *send)
{
    ngx_uint_t                i;
    ngx_queues_store_send_t  *m;

    for (i = 0; send->has_job_keys && i < send->n; i++) {
        m = &send->messages[i];

        if (m->job_key.len
            && (m->if_exists != NGX_QUEUES_IF_EXISTS_REPLACE || m->replaces.len))
        {
            return 1;
        }
    }

    return 0;
}


ngx_uint_t
ngx_queues_permit_use(const ngx_queues_store_sending_t *send, size_t size,
    uint64_t threshold, ngx_queues_permit_t *permit)
{
    ngx_queues_permit_t  *slot;

    ngx_crc32_init(permit->key);
    ngx_crc32_update(&permit->key, send->root.data, send->root.len);
    ngx_crc32_update(&permit->key, send->ref.data, send->ref.len);
    ngx_crc32_update(&permit->key, send->archive.data, send->archive.len);

    /* a send that the queue's kind may reject must ask, and so writes no file */

    permit->key ^= send->fifo | send->needs_fair << 1
                   | send->ticket.is_replay << 2;

    slot = ngx_queues_permit_slot(permit);

    /* a duplicate must write no file */

    if (slot->key != permit->key
        || ngx_current_msec - slot->granted >= NGX_QUEUES_PERMIT_LIFETIME
        || slot->stored < threshold
        || (slot->form == NGX_QUEUES_PERMIT_FILES
            && ngx_queues_permit_may_be_duplicate(send))
        || ngx_queues_permit_depends_on_key(send)
        || !ngx_queues_permit_spend(slot, send->n, size))
    {
        return 0;
    }

    *permit = *slot;

    return 1;
}


/* "message|copy STORED FOLDER FILES BYTES" */

ngx_int_t
ngx_queues_permit_parse(ngx_str_t *text, ngx_queues_permit_t *permit)
{
    ngx_str_t  target, folder;

    if (ngx_queues_base_word(text, ' ', &target) != NGX_OK
        || ngx_queues_store_number(text, ' ', &permit->stored) != NGX_OK
        || ngx_queues_base_word(text, ' ', &folder) != NGX_OK
        || folder.len == 0
        || folder.len > NGX_QUEUES_BASE_FOLDER_MAX
        || ngx_queues_store_number(text, ' ', &permit->files) != NGX_OK
        || ngx_queues_store_number(text, ' ', &permit->bytes) != NGX_OK)
    {
        return NGX_ERROR;
    }

    permit->granted = ngx_current_msec;
    permit->copy_only = ngx_queues_text_is(&target, "copy");

    permit->form = folder.data[0] == '-' ? NGX_QUEUES_PERMIT_RECORDS
                   : folder.data[0] == '!' ? NGX_QUEUES_PERMIT_OTHER_DIRECTORY
                                           : NGX_QUEUES_PERMIT_FILES;

    permit->folder_len = folder.len;
    ngx_memcpy(permit->folder, folder.data, folder.len);

    return NGX_OK;
}


void
ngx_queues_permit_remember(ngx_queues_permit_t *permit, ngx_uint_t n,
    size_t size)
{
    (void) ngx_queues_permit_spend(permit, n, size);

    *ngx_queues_permit_slot(permit) = *permit;
}


void
ngx_queues_permit_forget(const ngx_queues_permit_t *permit)
{
    ngx_queues_permit_slot(permit)->files = 0;
}
