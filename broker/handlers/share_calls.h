/* What the handlers of share groups have in common. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_HANDLERS_SHARE_CALLS_H
#define SKIFF_BROKER_HANDLERS_SHARE_CALLS_H

#include "broker/coordinators/share/queues.h"
#include "broker/handlers/group_call.h"

#define SHARE_MEMBER_ID_MAX 36 /* bytes, as in Kafka */

/* Whether share.version is above 0. */
bool has_share_groups(const struct call *call);
/* Answers the whole request with the error, and ends the call. */
enum request_progress refuse_share_call(struct call *call, const void *message, enum kafka_error error, struct slice text);
/* The same because has_share_groups() is false. */
enum request_progress refuse_without_share_groups(struct call *call, const void *message);

/* Sessions end with their connections, but may be at another shard. The first gives the request's connection a tag that is unique in the
 * process. The second is for a connection that closes. */
void share_tag_connection(struct dispatch *dispatch, struct request *request);
void share_on_closed(struct dispatch *dispatch, struct connection *connection);

#endif
