#include "broker/registry/core/subject_name.h"

struct slice subject_context(const char *subject)
{
    const char *end = strncmp(subject, ":.", 2) == 0 ? strchr(subject + 2, ':') : NULL;
    return slice_make(subject, end ? (size_t)(end + 1 - subject) : 0);
}

const char *subject_qualify(const char *name, const char *neighbour, struct arena *arena)
{
    if (strncmp(name, ":.", 2) != 0) return (const char *)arena_printf(arena, "%.*s%s", SLICE_ARG(subject_context(neighbour)), name).p;
    if (subject_context(name).n == 0) name = (const char *)arena_printf(arena, "%s:", name).p;
    return strncmp(name, ":.:", 3) == 0 ? name + 3 : name;
}

bool subject_is_valid(const char *subject)
{
    const char *name = subject_without_context(subject);
    for (const char *at = subject; *at; at++)
        if ((uint8_t)*at < ' ' || *at == 0x7f) return false;
    if (*name && slice_equal_str(subject_context(subject), GLOBAL_CONTEXT)) return false;
    if (strncmp(name, ":.", 2) == 0 || strncmp(subject, ":.:", 3) == 0 || strncmp(name, ALL_CONTEXTS, 3) == 0) return false;
    return strlen(subject) <= SUBJECT_BYTES_MAX && strcmp(name, "__GLOBAL") != 0 && strcmp(name, "__EMPTY") != 0;
}

struct slice subject_topic(const char *subject)
{
    subject = subject_without_context(subject);
    const char *dash = strrchr(subject, '-');
    bool has_ending = dash && dash > subject && (strcmp(dash, "-key") == 0 || strcmp(dash, "-value") == 0);
    return has_ending ? slice_make(subject, (size_t)(dash - subject)) : slice_str(subject);
}
