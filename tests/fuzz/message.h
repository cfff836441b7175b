/* The fuzzers of requests and of responses are the same harness over different messages. */
#ifndef SKIFF_TESTS_FUZZ_MESSAGE_H
#define SKIFF_TESTS_FUZZ_MESSAGE_H

#include "gen/kmsg.h"

/* The first two bytes choose one of the `count` messages in `choices` and its version. The rest is decoded as that message. If that
 * succeeds, the message must stay within its memory budget, print, and be the same after encoding and decoding. */
void fuzz_message(const enum kmsg *choices, size_t count, const uint8_t *data, size_t size);

#endif
