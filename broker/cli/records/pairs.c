#include "broker/cli/records/pairs.h"

#include "broker/cli/command/text_file.h"
#include "common/str.h"

#include <strings.h>

static struct pair **find_pair_link(struct pairs *pairs, const char *key)
{
    struct pair **link = &pairs->first;
    while (*link && strcmp((*link)->key, key) != 0) link = &(*link)->next;
    return link;
}

const char *pairs_find(const void *pairs, const char *key)
{
    for (const struct pair *pair = ((const struct pairs *)pairs)->first; pair; pair = pair->next)
        if (strcmp(pair->key, key) == 0) return pair->value;
    return NULL;
}

void pairs_set(struct pairs *pairs, const char *key, const char *value)
{
    if (!value) return;
    struct pair **link = find_pair_link(pairs, key);
    if (!*link) *link = arena_alloc(pairs->arena, sizeof **link);
    (*link)->key = key;
    (*link)->value = value;
}

void pairs_default(struct pairs *pairs, const char *key, const char *value) { pairs_set(pairs, key, pairs_get(pairs, key, value)); }

const char *pairs_get(struct pairs *pairs, const char *key, const char *otherwise)
{
    struct pair *pair = *find_pair_link(pairs, key);
    if (!pair) return otherwise;
    pair->is_read = true;
    return pair->value;
}

bool pairs_flag(struct pairs *pairs, const char *key, bool otherwise)
{
    const char *value = pairs_get(pairs, key, NULL);
    return value ? strcasecmp(arena_text(pairs->arena, str_trim(slice_str(value))), "true") == 0 : otherwise;
}

int64_t pairs_number(struct pairs *pairs, const char *key, int64_t otherwise)
{
    int64_t number = 0;
    return str_parse_i64(str_trim(slice_str(pairs_get(pairs, key, ""))), &number) ? number : otherwise;
}

bool pairs_load(struct pairs *pairs, const struct cli_command *command, const char *path, struct cli_texts texts)
{
    struct property_list file = {0};
    if (path && !text_file_read_properties(command, path, pairs->arena, &file)) return false;
    for (size_t i = 0; i < file.count; i++)
        pairs_set(pairs, arena_text(pairs->arena, file.at[i].key), arena_text(pairs->arena, file.at[i].value));
    for (size_t i = 0; i < texts.count; i++) {
        const char *text = texts.at[i];
        size_t size = strcspn(text, "=");
        if (size == 0 || !text[size]) {
            (void)cli_misused(command, "'%.*s' is not KEY=VALUE", (int)strcspn(text, ": "), text);
            return false;
        }
        pairs_set(pairs, arena_text(pairs->arena, slice_make(text, size)), text + size + 1);
    }
    return true;
}

void pairs_note_unread(const struct pairs *pairs, const struct cli_command *command)
{
    for (const struct pair *pair = pairs->first; pair; pair = pair->next)
        if (!pair->is_read)
            cli_note(command,
                     "the property %s has no effect: --help lists those that have, and settings of the client go with --command-property",
                     pair->key);
}
