
/*
 * The API replaces a whole policy, so the update of a queue or a subscription
 * repeats the members that its flags do not set.
 */

#ifndef QUEUECTL_KEEP_H_INCLUDED_
#define QUEUECTL_KEEP_H_INCLUDED_


#include "../core/queuectl_http.h"


typedef struct {
    const char  *flag;
    const char  *member;
} queuectl_kept_t;


/*
 * Reads the resource that an update changes.  Other commands get an empty
 * response.  If the key may not read, the error names "flags", which avoid the
 * read.  The caller frees the response in any case.
 */

queuectl_exit_e queuectl_keep_read(queuectl_t *q, const char *flags,
    queuectl_answer_t *a);

/*
 * Adds the stored members whose flags are not given to the open "object".  The
 * list ends with a null flag.  A new policy needs the first flag.
 */

queuectl_exit_e queuectl_keep(queuectl_t *q, const char *policy,
    const queuectl_kept_t *members, queuectl_buf_t *object);


#endif /* QUEUECTL_KEEP_H_INCLUDED_ */
