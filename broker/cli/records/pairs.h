/* KEY=VALUE settings from a file and from options. Each key is there once, with its last value. */
#ifndef SKIFF_BROKER_CLI_RECORDS_PAIRS_H
#define SKIFF_BROKER_CLI_RECORDS_PAIRS_H

#include "broker/cli/command/options.h"
#include "common/arena.h"

struct pair {
    struct pair *next;
    const char *key, *value;
    bool is_read;
};

/* Begin with the arena alone. Texts are not copied. */
struct pairs {
    struct arena *arena;
    struct pair *first;
};

/* `path` may be NULL. Returns false after it has printed why. */
NODISCARD bool pairs_load(struct pairs *pairs, const struct cli_command *command, const char *path, struct cli_texts texts);
/* Does nothing if the value is NULL. */
void pairs_set(struct pairs *pairs, const char *key, const char *value);
void pairs_default(struct pairs *pairs, const char *key, const char *value);
const char *pairs_get(struct pairs *pairs, const char *key, const char *otherwise);
/* As in Java, everything but "true" is false. */
bool pairs_flag(struct pairs *pairs, const char *key, bool otherwise);
int64_t pairs_number(struct pairs *pairs, const char *key, int64_t otherwise);
/* Says which keys nobody has asked for. */
void pairs_note_unread(const struct pairs *pairs, const struct cli_command *command);

/* The value or NULL, for a callback that looks settings up. It does not count as reading it. */
const char *pairs_find(const void *pairs, const char *key);

#endif
