/* Reads JSON where it lies, without a tree: a filter looks at a few fields of millions of records, and numbers keep all their digits. No
 * state: any thread. */
#ifndef SKIFF_BROKER_CLI_READER_JSON_TEXT_H
#define SKIFF_BROKER_CLI_READER_JSON_TEXT_H

#include "common/arena.h"
#include "common/writer.h"

#define JSON_TEXT_DEPTH_MAX 256 /* a text with more brackets within each other counts as no JSON */

/* Without the blanks at both ends. */
struct slice json_text_trim(struct slice text);
/* The size of the value with which the text begins. 0 if there is none. It does not check that strings are UTF-8. */
size_t json_text_value_size(struct slice text);
static inline bool json_text_is_value(struct slice text) { return text.n > 0 && json_text_value_size(text) == text.n; }

/* The members of an object or the elements of an array. */
struct json_items {
    const uint8_t *at, *end; /* `at` is NULL after a syntax error, and behind the closing bracket at the end */
    unsigned depth;
    uint8_t closer;
    bool has_begun;
};
/* The text begins with a bracket. */
struct json_items json_items_of(struct slice text);
/* `name` is what stands between the quotes; null in an array. */
bool json_items_next(struct json_items *items, struct slice *name, struct slice *value);

/* Appends what the inside of a string stands for. What is no valid escape stays as it is. */
void json_text_unescape(struct slice escaped, struct writer *out);
/* The same as a result: the text itself if it has no escapes, and otherwise in the arena. */
struct slice json_text_unescaped(struct arena *arena, struct slice escaped);
/* Appends JSON, or any piece of it, as the decoders write it: without blanks between tokens, and with only the escapes that are needed. */
void json_text_compact(struct slice text, bool begins_in_string, struct writer *out);

#endif
