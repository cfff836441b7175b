/* Finds the schema that a record names, and what it has to do with the record's topic. Each context of a registry counts its ids from 1,
 * and a record does not name its context. Main thread. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_SCHEMA_SEARCH_H
#define SKIFF_BROKER_CLI_SCHEMAS_SCHEMA_SEARCH_H

#include "broker/cli/schemas/schema_fetch.h"

#define SCHEMA_RECHECK_AFTER_S 60 /* subjects and contexts may come into being */

/* The registry's list of contexts, kept between searches. All zero is empty; the owner drops the reference. */
struct known_contexts {
    json_t *names;
    int64_t expires_s;
};

struct schema_search {
    struct schema_fetch *fetch;
    const char *subject; /* with a context, only that is searched; a context alone stands for all its subjects */
    const struct value_frame *frame;
    struct schema_supplier supplier; /* for the latest schema of `subject`, which tells the topic's context */
    struct known_contexts *contexts;
    const char *rival; /* a result, in the fetch's arena: as in struct schema_match */
};

/* Unless the result is RELATION_OWN, the fetch has a reason. */
enum schema_relation schema_search_run(struct schema_search *search, struct loaded_schema *loaded);

#endif
