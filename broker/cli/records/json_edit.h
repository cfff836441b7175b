/* Tells a correction of JSON from what a tool does to it in passing. All texts are valid JSON. No state. */
#ifndef SKIFF_BROKER_CLI_RECORDS_JSON_EDIT_H
#define SKIFF_BROKER_CLI_RECORDS_JSON_EDIT_H

#include "common/arena.h"

/* Blanks, escapes, spellings of numbers and orders of members do not count. */
bool json_edit_differs(struct slice original, struct slice given, struct arena *arena);

struct json_rounding {
    struct slice exact, rounded; /* null if there is none */
};
/* A number of the original that `given` has only as JavaScript and older versions of jq would round it. The user may as well have typed
 * that. Places do not count, because a correction may rename a field or remove an item. */
struct json_rounding json_edit_find_rounding(struct slice original, struct slice given, struct arena *arena);

#endif
