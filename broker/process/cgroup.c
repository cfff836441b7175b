#include "broker/process/cgroup.h"

#include "common/checked.h"
#include "common/limits.h"
#include "common/str.h"

#include <stdio.h>

#define UNLIMITED (INT64_C(1) << 60) /* version 1 has a huge number instead of "max" */

typedef int64_t group_limit_fn(const char *directory);

/* Reads the word at `index` of a file's first line. 0: it is no limit ("max", -1), or the file does not exist. */
static int64_t read_group_number(const char *directory, const char *name, int index)
{
    char path[PATH_BYTES_MAX], text[64] = "";
    int64_t number = 0;
    int n = snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *file = n > 0 && (size_t)n < sizeof path ? fopen(path, "re") : NULL;
    if (!file) return 0;
    bool is_read = fgets(text, sizeof text, file) != NULL;
    (void)fclose(file);
    struct slice rest = str_trim(slice_str(text)), word = SLICE_NULL;
    for (int i = 0; is_read && i <= index; i++) is_read = str_split(&rest, ' ', &word);
    return is_read && str_parse_i64(word, &number) && number > 0 && number < UNLIMITED ? number : 0;
}

/* Version 1 has here the least limit of the groups above, which a container may not see. */
static int64_t read_inherited_memory(const char *directory)
{
    char path[PATH_BYTES_MAX], line[128];
    int64_t limit = 0;
    int n = snprintf(path, sizeof path, "%s/memory.stat", directory);
    FILE *file = n > 0 && (size_t)n < sizeof path ? fopen(path, "re") : NULL;
    if (!file) return 0;
    while (limit == 0 && fgets(line, sizeof line, file)) {
        struct slice rest = str_trim(slice_str(line)), name;
        if (str_split(&rest, ' ', &name) && slice_equal_str(name, "hierarchical_memory_limit") && !str_parse_i64(rest, &limit)) limit = 0;
    }
    (void)fclose(file);
    return limit > 0 && limit < UNLIMITED ? limit : 0;
}

static int64_t read_group_memory(const char *directory)
{
    int64_t version_2 = lower_limit(read_group_number(directory, "memory.max", 0), read_group_number(directory, "memory.high", 0));
    return lower_limit(version_2, lower_limit(read_group_number(directory, "memory.limit_in_bytes", 0), read_inherited_memory(directory)));
}

static int64_t cores_of_quota(int64_t quota_us, int64_t period_us) { return quota_us && period_us ? max_i64(quota_us / period_us, 1) : 0; }

static int64_t read_group_cores(const char *directory)
{
    return lower_limit(
        cores_of_quota(read_group_number(directory, "cpu.max", 0), read_group_number(directory, "cpu.max", 1)),
        cores_of_quota(read_group_number(directory, "cpu.cfs_quota_us", 0), read_group_number(directory, "cpu.cfs_period_us", 0)));
}

/* Reads the limits from the group up to the mount. In a container the path may be the host's, and only the mount itself may exist. */
static int64_t read_limits(const char *mount, const char *hierarchy, struct slice group, group_limit_fn *read_limit)
{
    char directory[PATH_BYTES_MAX];
    int64_t limit = 0;
    for (;;) {
        while (group.n > 0 && group.p[group.n - 1] == '/') group.n--;
        int n = snprintf(directory, sizeof directory, "%s/%s%.*s", mount, hierarchy, SLICE_ARG(group));
        if (n > 0 && (size_t)n < sizeof directory) limit = lower_limit(limit, read_limit(directory));
        if (group.n == 0) return limit;
        while (group.n > 0 && group.p[group.n - 1] != '/') group.n--;
    }
}

static bool has_word(struct slice list, const char *word)
{
    struct slice part;
    while (str_split(&list, ',', &part))
        if (slice_equal_str(part, word)) return true;
    return false;
}

/* A line of the membership is "0::/GROUP" in version 2, and "NUMBER:CONTROLLER,...:/GROUP" in version 1. */
static int64_t find_group_limit(const char *membership, const char *mount, const char *controller, group_limit_fn *read_limit)
{
    char line[PATH_BYTES_MAX];
    int64_t limit = 0;
    FILE *file = fopen(membership, "re");
    if (!file) return 0;
    while (fgets(line, sizeof line, file)) {
        struct slice group = str_trim(slice_str(line)), number, controllers;
        if (!str_split(&group, ':', &number) || !str_split(&group, ':', &controllers) || group.n == 0) continue;
        if (controllers.n == 0 || has_word(controllers, controller))
            limit = lower_limit(limit, read_limits(mount, controllers.n ? controller : "", group, read_limit));
    }
    (void)fclose(file);
    return limit;
}

int64_t cgroup_memory_limit(const char *membership, const char *mount)
{
    return find_group_limit(membership, mount, "memory", read_group_memory);
}

int64_t cgroup_core_limit(const char *membership, const char *mount)
{
    return find_group_limit(membership, mount, "cpu", read_group_cores);
}
