/* Finds a text without regard to case, by Unicode's simple case folding, with PCRE2. One owner thread. */
#ifndef SKIFF_BROKER_CLI_READER_CASELESS_H
#define SKIFF_BROKER_CLI_READER_CASELESS_H

#include "common/slice.h"

struct caseless;

/* `wanted` is UTF-8. Returns NULL if PCRE2 is not installed, or refuses it. */
struct caseless *caseless_create(struct slice wanted);
/* Takes NULL. */
void caseless_destroy(struct caseless *caseless);
/* `text` may be any bytes. */
bool caseless_is_in(struct caseless *caseless, struct slice text);

#endif
