/* 16 raw bytes; text is Kafka's: URL-safe base64 without padding, 22 characters. */
#ifndef SKIFF_COMMON_UUID_H
#define SKIFF_COMMON_UUID_H

#include "common/slice.h"

#define UUID_TEXT_SIZE 23 /* with the NUL */

struct uuid {
    uint8_t bytes[16];
};

#define UUID_ZERO ((struct uuid){{0}})
static inline bool uuid_equal(struct uuid a, struct uuid b) { return memcmp(a.bytes, b.bytes, 16) == 0; }
static inline bool uuid_is_zero(struct uuid a) { return uuid_equal(a, UUID_ZERO); }
/* Makes a version 4 UUID from random bits. Returns false if its text begins with '-', which command lines would take for an option: then
 * try other bits, as Kafka does. */
bool uuid_from_random(uint64_t high, uint64_t low, struct uuid *out);
void uuid_text(struct uuid uuid, char text[static UUID_TEXT_SIZE]);
bool uuid_parse(struct slice text, struct uuid *out);
/* Kafka takes any text as a cluster's id, and Raft needs a uuid: the text's own, or a hash of it. Zero for an empty text. */
struct uuid uuid_of_name(struct slice name);

#endif
