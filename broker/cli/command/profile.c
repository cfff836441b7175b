#include "broker/cli/command/profile.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool profile_is_name(const char *name)
{
    size_t size = 0;
    while (isalnum((unsigned char)name[size]) || (size && name[size] && strchr("._-", name[size]))) size++;
    return size > 0 && size <= PROFILE_NAME_MAX && !name[size];
}

bool profile_path(const char *name, const char *suffix, char path[static PATH_BYTES_MAX])
{
    const char *configs = getenv("XDG_CONFIG_HOME");
    bool is_in_home = !configs || !*configs;
    const char *base = is_in_home ? getenv("HOME") : configs;
    if (!base || !*base) return false;
    return snprintf(path, PATH_BYTES_MAX, "%s%s/skiff/profiles/%s%s", base, is_in_home ? "/.config" : "", name, suffix) < PATH_BYTES_MAX;
}

void profile_current(char name[static PROFILE_NAME_MAX + 2])
{
    char path[PATH_BYTES_MAX];
    const char *chosen = getenv("SKIFF_PROFILE");
    (void)snprintf(name, PROFILE_NAME_MAX + 2, "%s", chosen ? chosen : "");
    FILE *file = !chosen && profile_path(PROFILE_CURRENT_FILE, "", path) ? fopen(path, "re") : NULL;
    if (!file) return;
    if (!fgets(name, PROFILE_NAME_MAX + 2, file)) *name = '\0';
    name[strcspn(name, " \t\r\n")] = '\0';
    (void)fclose(file);
}
