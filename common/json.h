/* Writes JSON, value after value, to a buffer or a stream. The outermost value ends its line and is flushed, so that a reader can follow a
 * stream of them. `key` is the name of the value in an object, and NULL elsewhere. Begin with `struct json json = {.buffer = &writer}`. */
#ifndef SKIFF_COMMON_JSON_H
#define SKIFF_COMMON_JSON_H

#include "common/writer.h"

#define JSON_DEPTH_MAX 16

struct json {
    struct writer *buffer;
    void (*print)(struct slice bytes, bool flushes); /* takes the output if there is no buffer */
    char closers[JSON_DEPTH_MAX];                    /* of the open objects and arrays */
    size_t depth;
    bool needs_comma;
    bool is_inline; /* the caller ends the line and flushes */
};

/* A writer of members without the braces around them, for an object that is put together elsewhere. */
static inline struct json json_members(struct writer *buffer) { return (struct json){.buffer = buffer, .closers = "}", .depth = 1}; }
/* Adds the output of json_members(), which may be empty, to the open object. */
void json_put_members(struct json *json, struct slice members);
void json_begin_object(struct json *json, const char *key);
void json_begin_array(struct json *json, const char *key);
/* Ends the innermost object or array. */
void json_end(struct json *json);
/* A null slice becomes null. Bytes that are not UTF-8 become U+FFFD. */
void json_put_text(struct json *json, const char *key, struct slice text);
void json_put_number(struct json *json, const char *key, int64_t number);
/* A negative number means unknown and becomes null. */
void json_put_known(struct json *json, const char *key, int64_t number);
void json_put_flag(struct json *json, const char *key, bool flag);
/* Infinity and NaN become null. */
void json_put_real(struct json *json, const char *key, double number);
/* A null slice becomes null. */
void json_put_base64(struct json *json, const char *key, struct slice bytes);
/* These two write a whole array. */
void json_put_texts(struct json *json, const char *key, const char *const *texts, size_t count);
void json_put_ids(struct json *json, const char *key, const int32_t *ids, size_t count);
/* An object that has these two texts as its members. */
void json_put_pair(struct json *json, const char *key, struct slice text, const char *other_key, const char *other_text);

#endif
