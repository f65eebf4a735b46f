
/*
 * JSON as it was sent: a strict check of a whole text, and spans of its values
 * without a copy, so that bodies of messages are never printed anew.
 * All but the check take spans of a text that passed it.
 */

#ifndef QUEUECTL_JSON_H_INCLUDED_
#define QUEUECTL_JSON_H_INCLUDED_


#include "queuectl_text.h"


int queuectl_json_check(queuectl_span_t text);

/* trims white space around the one value of a text */

queuectl_span_t queuectl_json_value(queuectl_span_t text);

int queuectl_json_is_object(queuectl_span_t value);
int queuectl_json_is_string(queuectl_span_t value);

/* also true for the empty span of a missing member */

int queuectl_json_is_null(queuectl_span_t value);

/* 1 and the value, or 0: not an object, or without it */

int queuectl_json_member(queuectl_span_t object, const char *name,
    queuectl_span_t *value);

/* returns the member's value, or an empty span */

queuectl_span_t queuectl_json_get(queuectl_span_t object, const char *name);

/* from an item (name, value) to the next; the first one for data of NULL */

int queuectl_json_next(queuectl_span_t array, queuectl_span_t *item);
int queuectl_json_next_member(queuectl_span_t object, queuectl_span_t *name,
    queuectl_span_t *value);

/* the characters of a string, added in UTF-8; 0 where it is no string */

int queuectl_json_text(queuectl_span_t string, queuectl_buf_t *b);
int queuectl_json_equals(queuectl_span_t string, const char *text);

/* a member that is a string or an integer; 0 where it is not there or not one */

int queuectl_json_member_text(queuectl_span_t object, const char *name,
    queuectl_buf_t *b);
int queuectl_json_member_number(queuectl_span_t object, const char *name,
    long long *number);

/* whether a member is there, and is true; or is this string */

int queuectl_json_member_true(queuectl_span_t object, const char *name);
int queuectl_json_member_is(queuectl_span_t object, const char *name,
    const char *text);

/* adds a member to the open object in b: as parsed, or by name if it exists */

void queuectl_json_add(queuectl_buf_t *b, queuectl_span_t name,
    queuectl_span_t value);
void queuectl_json_copy(queuectl_span_t object, const char *name,
    queuectl_buf_t *b);


#endif /* QUEUECTL_JSON_H_INCLUDED_ */
