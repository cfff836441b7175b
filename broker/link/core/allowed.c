#include "broker/link/core/allowed.h"

#include "common/limits.h"
#include "common/str.h"
#include "common/wildcard.h"

#define ADDRESS_SIZE (HOST_MAX + sizeof "[]:65535")

bool link_allows_path(struct slice list, const char *path)
{
    if (list.n == 0 || !*path) return true;
    if (strstr(path, "/../")) return false;
    for (struct slice folder; str_split(&list, ',', &folder);) {
        folder = str_trim(folder);
        bool is_given = folder.n > 0;
        while (folder.n > 0 && folder.p[folder.n - 1] == '/') folder.n--;
        if (is_given && strncmp(path, (const char *)folder.p, folder.n) == 0 && path[folder.n] == '/') return true;
    }
    return false;
}

/* Returns the number of dots and colons. */
static size_t copy_in_lower_case(char into[static ADDRESS_SIZE], struct slice text)
{
    size_t size = 0, separators = 0;
    for (; size < text.n && size < ADDRESS_SIZE - 1; size++) {
        uint8_t c = text.p[size];
        into[size] = (char)(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
        separators += c == '.' || c == ':';
    }
    into[size] = '\0';
    return separators;
}

/* A * takes no dot, or 10.0.0.*:9092 would allow 10.0.0.example.com:9092. */
bool link_allows_address(struct slice list, const char *address)
{
    char name[ADDRESS_SIZE], pattern[ADDRESS_SIZE];
    size_t separators = copy_in_lower_case(name, slice_str(address));
    if (list.n == 0) return true;
    for (struct slice entry; str_split(&list, ',', &entry);)
        if (copy_in_lower_case(pattern, str_trim(entry)) == separators && wildcard_matches(pattern, slice_str(name))) return true;
    return false;
}
