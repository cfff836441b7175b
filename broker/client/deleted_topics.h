/* Questions and orders about deleted topics that are kept (proto/deleted_action.h). */
#ifndef SKIFF_BROKER_CLIENT_DELETED_TOPICS_H
#define SKIFF_BROKER_CLIENT_DELETED_TOPICS_H

#include "broker/client/client.h"
#include "gen/kmsg.h"
#include "proto/deleted_action.h"

/* The answer, also a refusal. NULL: there is none, and client_reason() says why. */
const struct delete_topics_response *deleted_topics_send(struct client *client, enum deleted_action action, struct uuid id);
/* The same, but a refusal is NULL, too. */
const struct delete_topics_response *deleted_topics_ask(struct client *client, enum deleted_action action, struct uuid id);

#endif
