/* auto.create.topics.enable: creates a topic that a client asked for, in the background, and only once if many clients ask.
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_HANDLERS_TOPIC_CREATION_H
#define SKIFF_BROKER_HANDLERS_TOPIC_CREATION_H

#include "broker/handlers/handler.h"

/* `name` must be valid, and not the name of a topic in the image. Does nothing if that topic or too many others are being created. */
void topic_creation_start(struct dispatch *dispatch, struct slice name);

/* The same for __share_group_state, or for a dead-letter topic. */
void topic_creation_for_queues(struct dispatch *dispatch, struct slice name);

/* The same for an internal topic of a streams group, with the rights of the call's client. Returns why the last try failed, valid until the
 * handler returns; or SLICE_NULL. After a failure the next try waits for `pause_ms`. */
struct slice topic_creation_for_client(const struct call *call, struct create_topics_request_topics *topic, int64_t pause_ms);

#endif
