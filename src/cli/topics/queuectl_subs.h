
/* What the files about subscriptions of topics share. */

#ifndef QUEUECTL_SUBS_H_INCLUDED_
#define QUEUECTL_SUBS_H_INCLUDED_


#include "../core/queuectl_message.h"
#include "queuectl_topics.h"


/* flags of both "topics subscribe" and "subs update" */

#define QUEUECTL_SUBS_SETTINGS                                                \
    { "ack-deadline", 0, QUEUECTL_SECONDS, "TIME",                            \
      "Acknowledgement deadline, 10s-10m (default: 10s)" },                   \
    { "retention", 0, QUEUECTL_SECONDS, "TIME",                               \
      "Message retention, 10m-31d (default: 7d)" },                           \
    { "retain-acked", 0, QUEUECTL_TEXT, "on|off",                             \
      "Retain acknowledged messages for seeks (default: off)" },              \
    { "expiration", 0, QUEUECTL_SECONDS, "TIME",                              \
      "Delete the subscription after this idle time (default: 31d)" },        \
    { "no-expiration", 0, QUEUECTL_SWITCH, NULL,                              \
      "Never delete the subscription for being idle" },                       \
    { "exactly-once", 0, QUEUECTL_TEXT, "on|off",                             \
      "Exactly-once delivery: reject late acks (default: off)" },             \
    { "dead-letter-topic", 0, QUEUECTL_TEXT, "TOPIC",                         \
      "Another topic, for messages that keep failing" },                      \
    { "max-delivery-attempts", 0, QUEUECTL_NUMBER, "N",                       \
      "Deliveries before dead-lettering, 5-100 (default: 5)" },               \
    { "min-backoff", 0, QUEUECTL_SECONDS, "TIME",                             \
      "First retry delay, 0-10m; doubles with each retry" },                  \
    { "max-backoff", 0, QUEUECTL_SECONDS, "TIME",                             \
      "Maximum retry delay, 0-10m" }

#define QUEUECTL_SUBS_PUSH                                                    \
    { "oidc-account", 0, QUEUECTL_TEXT, "EMAIL",                              \
      "Send an OIDC token for this service account" },                        \
    { "oidc-audience", 0, QUEUECTL_TEXT, "TEXT",                              \
      "OIDC token audience (default: the endpoint URL)" },                    \
    { "no-wrapper", 0, QUEUECTL_SWITCH, NULL,                                 \
      "Push only the message data, without the JSON wrapper" },               \
    { "write-metadata", 0, QUEUECTL_SWITCH, NULL,                             \
      "With --no-wrapper, send metadata as HTTP headers" }


/* queuectl_subs_settings.c: members of a subscription, and their mask */

queuectl_exit_e queuectl_subs_settings(queuectl_t *q, queuectl_buf_t *body,
    queuectl_buf_t *mask);

/* its pushConfig; a URL of NULL: it is pulled */

queuectl_exit_e queuectl_subs_push(queuectl_t *q, const char *url,
    queuectl_buf_t *body);

/* queuectl_subs_ack.c: of the subscription that is the first argument; sets
   the deadline that many seconds from now, or acknowledges for -1 */

queuectl_exit_e queuectl_subs_settle(queuectl_t *q, queuectl_strings_t *ids,
    long long seconds, int printed);

/* queuectl_subs_message.c: on stdout, as it was received */

queuectl_exit_e queuectl_subs_print(queuectl_t *q, queuectl_span_t received);


#endif /* QUEUECTL_SUBS_H_INCLUDED_ */
