/* Tells a correction of JSON from what a tool does to it in passing: other blanks, escapes, spellings of numbers and orders of members. jq
 * and JavaScript also round every number to a double, which must not change a long or a decimal that nobody has touched. No state. */
#ifndef SKIFF_BROKER_CLI_RECORDS_JSON_EDIT_H
#define SKIFF_BROKER_CLI_RECORDS_JSON_EDIT_H

#include "common/arena.h"

struct json_edit {
    bool is_changed;
    struct slice json;           /* what was given, without blanks, and with the original's digits in place of rounded ones */
    struct slice rounded, exact; /* the first such number and its original; null if there is none */
    bool is_ambiguous;           /* `rounded` has moved, and could be any of several numbers of the original */
};

/* Both texts are valid JSON. The result points into them, and into the arena. */
struct json_edit json_edit_find(struct slice original, struct slice given, struct arena *arena);

#endif
