#include "broker/cli/command/client_config.h"

#include "broker/client/credentials.h"
#include "broker/client/secret_sources.h"

#include <stdlib.h>

struct client_file {
    const struct property_list *list;
    struct arena *arena;
};

static const char *find_in_client_file(const void *user, const char *name)
{
    const struct client_file *file = user;
    return property_list_find(file->list, file->arena, name);
}

const char *client_config_path(const char *given)
{
    const char *path = given ? given : getenv("SKIFF_COMMAND_CONFIG");
    return given || (path && *path) ? path : NULL;
}

bool client_config_read(const struct cli_command *command, const char *path, struct arena *arena, struct property_list *list)
{
    if (!text_file_read_properties(command, path, arena, list)) return false;
    struct providers providers = {&system_reader, find_in_client_file, .user = &(struct client_file){list, arena}};
    for (size_t i = 0; i < list->count; i++) {
        const char *unfilled = providers_fill(&providers, arena, &list->at[i].value);
        if (!unfilled) continue;
        cli_note(command, "%s:%d: %s; nothing was sent", path, list->at[i].line, unfilled);
        return false;
    }
    const char *wrong = credentials_set(providers.find, providers.user);
    if (wrong) cli_note(command, "%s: %s; nothing was sent", path, wrong);
    return !wrong;
}

bool client_config_use(const struct cli_command *command, const char *given)
{
    const char *path = client_config_path(given);
    struct property_list list = {0};
    LOCAL_ARENA(arena, SIZE_MAX);
    return !path || client_config_read(command, path, &arena, &list);
}
