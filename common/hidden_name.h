/* The hidden name of a deleted topic: NAME~deleted~ID. Its logs and its groups' offsets are kept under that name, so that its own is free.
 * No topic can have a hidden name, because '~' is not allowed in one. Pure. */
#ifndef SKIFF_COMMON_HIDDEN_NAME_H
#define SKIFF_COMMON_HIDDEN_NAME_H

#include "common/limits.h"
#include "common/uuid.h"

#define HIDDEN_NAME_SIZE (TOPIC_NAME_MAX + 1)

/* Cuts a long name short. Returns `hidden`, which ends with NUL. */
struct slice hidden_name_write(struct slice name, struct uuid id, char hidden[static HIDDEN_NAME_SIZE]);
/* False: `name` is no hidden name. */
bool hidden_name_parse(struct slice name, struct uuid *id);
bool hidden_name_is(struct slice name);

#endif
