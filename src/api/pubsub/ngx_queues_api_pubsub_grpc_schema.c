
/*
 * The code that configure generates from the schemas.  It is compiled here, so
 * that the declarations in the header hide its symbols.
 */

#include "ngx_queues_api_pubsub_grpc.h"

/* NOLINTBEGIN(bugprone-suspicious-include) */
#include <ngx_queues_grpc.pb-c.c>
#include <ngx_queues_api_pubsub_grpc.pb-c.c>
/* NOLINTEND(bugprone-suspicious-include) */
