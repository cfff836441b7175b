/* The registry's JSON, on top of jansson, which must be loaded. A member whose value is null counts as absent. Every function that reads
 * takes NULL and values of the wrong type, and then finds nothing. No text holds a NUL. One owner thread. */
#ifndef SKIFF_BROKER_REGISTRY_CORE_DOCUMENT_H
#define SKIFF_BROKER_REGISTRY_CORE_DOCUMENT_H

#include "common/arena.h"
#include "common/jansson_library.h"
#include "common/writer.h"

#define DOC_VALUES_MAX 20000 /* in one text: each takes some hundred bytes once it is parsed. A schema is one value, a string. */

/* NULL: the text is no JSON object, or has too many values. */
json_t *doc_parse_object(struct slice text);
/* Why doc_parse_object() has returned NULL, as the end of a sentence about the text. */
struct slice doc_explain_refusal(struct slice text, struct arena *arena);
/* Drops a reference; NULL is a no-op. */
void doc_unref(json_t *value);
/* Without blanks, and members in the order in which they were put. */
void doc_write(const json_t *value, struct writer *out);
/* Two absent values are equal, too. */
bool doc_equal(const json_t *a, const json_t *b);

json_t *doc_get(const json_t *object, const char *name);
const char *doc_text(const json_t *object, const char *name);
/* False: there is no such number, and *number is unchanged. */
bool doc_number(const json_t *object, const char *name, int32_t *number);
/* The same for what people write: also "7" and 7.0. */
bool doc_loose_number(const json_t *object, const char *name, int32_t *number);
/* True or false, also if it is in quotes. NULL: neither. */
json_t *doc_loose_flag(const json_t *object, const char *name);
/* Of an object, or the strings of an array: sorted, each once. *count gets their number. */
const char **doc_sorted_names(json_t *container, struct arena *arena, size_t *count);
static inline size_t doc_size(const json_t *array) { return jansson()->json_array_size(array); }
static inline json_t *doc_at(const json_t *array, size_t i) { return jansson()->json_array_get(array, i); }

/* These return one reference. */
static inline json_t *doc_object(void) { return jansson()->json_object(); }
static inline json_t *doc_array(void) { return jansson()->json_array(); }
static inline json_t *doc_integer(int64_t number) { return jansson()->json_integer(number); }
static inline json_t *doc_flag(bool flag) { return flag ? jansson()->json_true() : jansson()->json_false(); }
/* Bytes that are no UTF-8, and NULs, become question marks. */
json_t *doc_string(struct slice text);
/* The members of `object`, which may be NULL, in a new object. Their values are shared. */
json_t *doc_copy(json_t *object);

/* These two take over the reference to `value`. NULL removes the member. */
void doc_put(json_t *object, const char *name, json_t *value);
void doc_append(json_t *array, json_t *value);
static inline void doc_put_text(json_t *object, const char *name, const char *text)
{
    doc_put(object, name, text ? doc_string(slice_str(text)) : NULL);
}
/* Puts all members of `from`, which may be NULL. */
void doc_put_all(json_t *object, json_t *from);

#endif
