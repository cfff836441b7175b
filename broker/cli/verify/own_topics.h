/* Creates and deletes the topics and groups of a run. Main thread. */
#ifndef SKIFF_BROKER_CLI_VERIFY_OWN_TOPICS_H
#define SKIFF_BROKER_CLI_VERIFY_OWN_TOPICS_H

#include "broker/cli/verify/verifier.h"

/* Also chooses the replication factor, if none is given. After a failure `last_error` says why. */
NODISCARD bool own_topics_create(struct verifier *v);
/* Returns whether the topics are gone. Groups that remain expire by themselves. */
bool own_topics_delete(struct verifier *v);

#endif
