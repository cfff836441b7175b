/* The reverse of the decoders that need no schema. No state: any thread. */
#ifndef SKIFF_BROKER_CLI_RECORDS_PLAIN_ENCODERS_H
#define SKIFF_BROKER_CLI_RECORDS_PLAIN_ENCODERS_H

#include "broker/cli/reader/decoders.h"

/* The bytes that the decoder shows as this valid JSON, in the arena. Null if there are none, or the decoder has no reverse. */
struct slice plain_encode(enum decoder_kind kind, struct slice json, struct arena *arena);

#endif
