/* The names and summaries of commands.def and verbs.def, for dispatch, help and completion. */
#ifndef SKIFF_BROKER_CLI_COMMAND_CATALOG_H
#define SKIFF_BROKER_CLI_COMMAND_CATALOG_H

/* Where `skiff --help` has a command. */
enum catalog_section {
    SECTION_NOUN,
    SECTION_VERB,
    SECTION_RECORDS,
    SECTION_FILE,
    SECTION_RUN,
    SECTION_CHECK,
    SECTION_KEEP,
    SECTION_REPAIR,
    SECTION_KAFKA,
    SECTION_HIDDEN
};

struct catalog_entry {
    const char *name; /* "server", "topic", "topic list" */
    enum catalog_section section;
    const char *summary;
};
/* Ends with an entry without a name. */
extern const struct catalog_entry catalog[];

/* NULL: there is none of this name. */
const struct catalog_entry *catalog_find(const char *name);
/* "list" if the entry is "NOUN list", otherwise NULL. */
const char *catalog_verb_of(const struct catalog_entry *entry, const char *noun);
/* NULL: the noun has no such verb. */
const struct catalog_entry *catalog_find_verb(const char *noun, const char *verb);
/* For "did you mean": among the verbs of a noun, or with NULL among commands and nouns. NULL: none is near. */
const struct catalog_entry *catalog_nearest(const char *noun, const char *typed);

#endif
