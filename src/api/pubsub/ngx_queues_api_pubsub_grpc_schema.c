
/*
 * The code that configure generates from the schemas.  It is compiled here, so
 * that its symbols are hidden.
 */

#include "ngx_queues_api_pubsub_grpc.h"

#pragma GCC visibility push(hidden)

/* NOLINTBEGIN(bugprone-suspicious-include) */
#include <ngx_queues_grpc.pb-c.c>
#include <ngx_queues_api_pubsub_grpc.pb-c.c>
/* NOLINTEND(bugprone-suspicious-include) */

#pragma GCC visibility pop
