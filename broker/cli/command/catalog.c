#include "broker/cli/command/catalog.h"

#include "common/array.h"
#include "common/str.h"

#define SLIP_MAX 2

const struct catalog_entry catalog[] = {
#define NOUN(name, summary)                 {(name), SECTION_NOUN, (summary)},
#define VERB(noun, verb, function, summary) {noun " " verb, SECTION_VERB, (summary)},
#include "broker/cli/command/verbs.def"
#undef NOUN
#undef VERB
#define COMMAND(name, function, section, summary) {(name), SECTION_##section, (summary)},
#include "broker/cli/command/commands.def"
#undef COMMAND
    {.name = NULL}};

/* What other programs call it. These are only suggested, so that scripts have one spelling. */
static const struct {
    const char *theirs, *ours;
} SYNONYMS[] = {{"ls", "list"},        {"get", "describe"},        {"get", "list"},        {"show", "describe"}, {"show", "list"},
                {"info", "describe"},  {"describe", "info"},       {"describe", "status"}, {"describe", "list"}, {"status", "health"},
                {"list", "status"},    {"rm", "delete"},           {"remove", "delete"},   {"delete", "remove"}, {"add", "create"},
                {"create", "set"},     {"create", "add"},          {"alter", "set"},       {"set", "config"},    {"seek", "reset"},
                {"purge", "empty"},    {"decommission", "remove"}, {"broker", "node"},     {"brokers", "node"},  {"transaction", "txn"},
                {"context", "profile"}};

const struct catalog_entry *catalog_find(const char *name)
{
    const struct catalog_entry *entry = catalog;
    while (entry->name && strcmp(entry->name, name) != 0) entry++;
    return entry->name ? entry : NULL;
}

const char *catalog_verb_of(const struct catalog_entry *entry, const char *noun)
{
    size_t size = strlen(noun);
    return strncmp(entry->name, noun, size) == 0 && entry->name[size] == ' ' ? entry->name + size + 1 : NULL;
}

/* The word that names the entry among the verbs of the noun, or without a noun among the commands. */
static const char *catalog_word_of(const struct catalog_entry *entry, const char *noun)
{
    if (noun) return catalog_verb_of(entry, noun);
    return entry->section == SECTION_VERB || entry->section == SECTION_HIDDEN ? NULL : entry->name;
}

const struct catalog_entry *catalog_find_verb(const char *noun, const char *verb)
{
    for (const struct catalog_entry *entry = catalog; entry->name; entry++) {
        const char *word = catalog_word_of(entry, noun);
        if (word && strcmp(word, verb) == 0) return entry;
    }
    return NULL;
}

const struct catalog_entry *catalog_nearest(const char *noun, const char *typed)
{
    const struct catalog_entry *nearest = NULL;
    unsigned least = SLIP_MAX + 1;
    for (size_t i = 0; i < ARRAY_COUNT(SYNONYMS) && !nearest; i++)
        if (strcmp(typed, SYNONYMS[i].theirs) == 0) nearest = catalog_find_verb(noun, SYNONYMS[i].ours);
    if (nearest) return nearest;
    for (const struct catalog_entry *entry = catalog; entry->name; entry++) {
        const char *word = catalog_word_of(entry, noun);
        if (!word) continue;
        bool is_abbreviated = strlen(typed) > SLIP_MAX && str_begins_with(slice_str(word), typed);
        unsigned distance = is_abbreviated ? 1 : str_distance(slice_str(typed), slice_str(word));
        if (distance >= least) continue;
        least = distance;
        nearest = entry;
    }
    return nearest;
}
