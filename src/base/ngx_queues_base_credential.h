
/*
 * Which headers and query parameters hold credentials, for the module and
 * queuectl.  The dashboard has the same rule, in 63_message_mask.js.
 */

#ifndef _NGX_QUEUES_BASE_CREDENTIAL_H_INCLUDED_
#define _NGX_QUEUES_BASE_CREDENTIAL_H_INCLUDED_


#include <string.h>
#include <strings.h>


static inline int
ngx_queues_base_name_contains(const char *name, size_t len, const char *word)
{
    size_t  i;

    for (i = 0; i + strlen(word) <= len; i++) {
        if (strncasecmp(name + i, word, strlen(word)) == 0) {
            return 1;
        }
    }

    return 0;
}


static inline int
ngx_queues_base_names_credential(const char *name, size_t len)
{
    const char *const  *word;

    static const char *const  words[] = {
        "auth", "cookie", "credential", "jwt", "key", "passw", "secret",
        "session", "token", NULL
    };

    for (word = words; *word; word++) {
        if (ngx_queues_base_name_contains(name, len, *word)) {
            return !ngx_queues_base_name_contains(name, len, "idempotency");
        }
    }

    return 0;
}


#endif /* _NGX_QUEUES_BASE_CREDENTIAL_H_INCLUDED_ */
