/* Finds the schema that a record names, and what it has to do with the record's topic. Each context of a registry counts its ids from 1,
 * and a record does not name its context. Main thread. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_SCHEMA_SEARCH_H
#define SKIFF_BROKER_CLI_SCHEMAS_SCHEMA_SEARCH_H

#include "broker/cli/schemas/schema_fetch.h"

struct schema_search {
    struct schema_fetch *fetch;
    const char *subject; /* with a context, only that is searched; a context alone stands for all its subjects */
    const struct value_frame *frame;
    /* The name under which the registry has `subject`, or NULL. It is called only if the id is none of that subject's. */
    const char *(*find_format)(void *user, const char *subject);
    void *user;
};

/* Unless the result is RELATION_OWN, the fetch has a reason. */
enum schema_relation schema_search_run(const struct schema_search *search, struct loaded_schema *loaded);

#endif
