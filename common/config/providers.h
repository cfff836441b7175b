/* Kafka's config providers (KIP-421): fills in ${NAME:KEY} and ${NAME:PATH:KEY} from a properties file, a directory or the environment.
 * No state: any thread. */
#ifndef SKIFF_COMMON_CONFIG_PROVIDERS_H
#define SKIFF_COMMON_CONFIG_PROVIDERS_H

#include "common/arena.h"

#define PROVIDERS_SETTING       "config.providers"
#define PROVIDER_FILE_BYTES_MAX (1 << 20) /* also of a value after it is filled in */

struct provider_reader {
    /* NULL: it is not set. */
    const char *(*variable)(const char *name);
    /* The absolute path without links. NULL: there is no such file. */
    const char *(*real_path)(const char *path, struct arena *arena);
    /* *text is UTF-8 and NUL-terminated. Returns NULL, or the system's error. */
    const char *(*read)(const char *path, struct arena *arena, struct slice *text);
};

struct providers {
    const struct provider_reader *reader;
    /* The value of config.providers or of a setting below it, or NULL. */
    const char *(*find)(const void *user, const char *name);
    const void *user;
    bool needs_allowlist; /* the value is a client's, who must not read every file and variable */
};

/* The path without links, if it lies below one of these folders, which commas separate; otherwise NULL. */
const char *providers_resolve_below(const struct provider_reader *reader, struct slice folders, const char *path, struct arena *arena);
/* Whether `text` has something of a placeholder's form. */
bool providers_may_apply(struct slice text);
/* These two return NULL, or what is wrong, without a provided value. Results are in the arena. */
const char *providers_check_classes(const struct providers *providers, struct arena *arena);
/* *value becomes NUL-terminated. What a provider returns is not searched for placeholders. */
const char *providers_fill(const struct providers *providers, struct arena *arena, struct slice *value);

#endif
