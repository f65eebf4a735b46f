
/*
 * The rules between the encryption attributes, which are only stored.
 */

#include "ngx_queues_api_sqs_settings.h"


static const ngx_str_t  ngx_queues_sqs_kms_key = ngx_string("KmsMasterKeyId");
static const ngx_str_t  ngx_queues_sqs_managed_sse =
    ngx_string("SqsManagedSseEnabled");


ngx_int_t
ngx_queues_sqs_choose_encryption(ngx_queues_sqs_t *sqs,
    ngx_queues_store_metadata_t *metadata)
{
    ngx_str_t   key, managed;
    ngx_uint_t  enabled;

    key = ngx_queues_sqs_lookup(metadata, &ngx_queues_sqs_kms_key);
    managed = ngx_queues_sqs_lookup(metadata, &ngx_queues_sqs_managed_sse);
    enabled = ngx_queues_text_is(&managed, "true");

    if (key.len && enabled) {
        return ngx_queues_sqs_fail(sqs, NGX_QUEUES_SQS_INVALID_ATTRIBUTE_NAME,
                                   "You can use one type of server-side "
                                   "encryption (SSE) at one time. Set either "
                                   "KmsMasterKeyId or SqsManagedSseEnabled.");
    }

    if ((key.len && managed.data == NULL) || (enabled && key.data == NULL)) {
        ngx_queues_sqs_add_pair(&metadata->attributes,
                                enabled ? ngx_queues_sqs_kms_key
                                        : ngx_queues_sqs_managed_sse,
                                (ngx_str_t) ngx_string(""));
    }

    return NGX_OK;
}


ngx_str_t
ngx_queues_sqs_default_key_reuse(ngx_queues_store_metadata_t *metadata)
{
    return ngx_queues_sqs_lookup(metadata, &ngx_queues_sqs_kms_key).len
           ? (ngx_str_t) ngx_string("300") : (ngx_str_t) ngx_null_string;
}
