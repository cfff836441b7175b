/* Rules about topics that the controller, brokers and commands all apply. */
#ifndef SKIFF_CONTROLLER_METADATA_TOPIC_RULES_H
#define SKIFF_CONTROLLER_METADATA_TOPIC_RULES_H

#include "common/arena.h"
#include "common/config/config.h"
#include "controller/metadata/image.h"
#include "proto/errors.h"

/* INVALID_TOPIC_EXCEPTION, or nothing. */
struct refusal topic_check_name(struct arena *arena, struct slice name);
/* unclean.leader.election.enable. `file`: the config of the controller, or NULL. */
bool topic_allows_unclean(const struct image *image, const struct image_topic *topic, const struct config *file);
/* Whether the topic holds the state of the coordinators or of this cluster's registry, and delete.internal.topic.enable does not allow
 * to remove that. `file` may be NULL. */
bool topic_is_protected(const struct image *image, const struct config *file, struct slice name);
#define TOPIC_PROTECTED_ADVICE "To allow it, run `skiff cluster config delete.internal.topic.enable=true`."
/* The rule that a value of flush.policy asks for. It may be null. */
enum flush_rule topic_flush_rule(struct slice policy);

#endif
