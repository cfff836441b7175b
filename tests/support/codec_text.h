/* Prints messages as text, and makes random ones. */
#ifndef SKIFF_TESTS_SUPPORT_CODEC_TEXT_H
#define SKIFF_TESTS_SUPPORT_CODEC_TEXT_H

#include "common/prng.h"
#include "proto/codec.h"

/* Prints the fields of that version: {name: value, ...}. Tagged fields are left out if they have their default. Long strings and arrays are
 * cut, bytes are shown as their length, secrets are not shown, and control characters are escaped. The text always ends with NUL. Returns
 * its length, < size. */
size_t codec_print(enum kmsg kmsg, int16_t version, const void *message, char *out, size_t size);
/* Fills the message with random values that codec_encode() accepts. Arrays and strings are short, and live in the arena. */
void codec_randomize(enum kmsg kmsg, int16_t version, struct prng *prng, struct arena *arena, void *message);

#endif
