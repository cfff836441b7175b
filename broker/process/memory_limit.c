#include "broker/process/memory_limit.h"

#include "broker/server/broker_options.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/str.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNLIMITED (INT64_C(1) << 60) /* control groups of version 1 have a huge number instead of "max" */

static int64_t least(int64_t a, int64_t b) { return a == 0 || (b > 0 && b < a) ? b : a; }

/* 0: the file has no number ("max"), or does not exist. */
static int64_t read_limit(const char *path)
{
    char text[32] = "";
    int64_t bytes = 0;
    FILE *file = fopen(path, "re");
    if (!file) return 0;
    bool is_read = fgets(text, sizeof text, file) != NULL;
    (void)fclose(file);
    return is_read && str_parse_i64(str_trim(slice_str(text)), &bytes) && bytes > 0 && bytes < UNLIMITED ? bytes : 0;
}

/* Reads the limits from the group up to the mount. In a container the path may be the host's, and only the mount itself may exist. */
static int64_t read_limits(const char *mount, struct slice group, const char *file)
{
    char path[PATH_BYTES_MAX];
    int64_t limit = 0;
    for (;;) {
        while (group.n > 0 && group.p[group.n - 1] == '/') group.n--;
        int n = snprintf(path, sizeof path, "%s%.*s/%s", mount, (int)group.n, group.n ? (const char *)group.p : "", file);
        if (n > 0 && (size_t)n < sizeof path) limit = least(limit, read_limit(path));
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

/* Reads a line of /proc/self/cgroup: "0::/GROUP" in version 2, "NUMBER:memory:/GROUP" in version 1. */
static int64_t limit_of_line(const char *mount, struct slice line)
{
    char directory[PATH_BYTES_MAX];
    struct slice number, controllers;
    if (!str_split(&line, ':', &number) || !str_split(&line, ':', &controllers) || line.n == 0) return 0;
    if (controllers.n == 0) return read_limits(mount, line, "memory.max");
    if (!has_word(controllers, "memory")) return 0;
    (void)snprintf(directory, sizeof directory, "%s/memory", mount);
    return read_limits(directory, line, "memory.limit_in_bytes");
}

int64_t memory_limit_find(const char *membership, const char *mount)
{
    char line[PATH_BYTES_MAX];
    int64_t limit = 0;
    FILE *file = fopen(membership, "re");
    if (!file) return 0;
    while (fgets(line, sizeof line, file)) limit = least(limit, limit_of_line(mount, str_trim(slice_str(line))));
    (void)fclose(file);
    return limit;
}

/* The last -Xmx among the options of a JVM; 0: there is none, or it is no size. */
static int64_t limit_of_heap(const char *options)
{
    static const char units[] = "KMGT";
    struct slice size = SLICE_NULL;
    int64_t bytes = 0;
    for (const char *at = options; (at = strstr(at, "-Xmx"));) {
        at += strlen("-Xmx");
        size = slice_make(at, strcspn(at, " \t\r\n\"'"));
    }
    const char *unit = size.n ? strchr(units, toupper(size.p[size.n - 1])) : NULL;
    if (unit) size.n--;
    int64_t factor = unit ? INT64_C(1024) << (10 * (unit - units)) : 1;
    return str_parse_i64(size, &bytes) && bytes > 0 && checked_mul_i64(bytes, factor, &bytes) ? bytes : 0;
}

void memory_limit_apply(struct config *config, const struct logger *logger)
{
    const char *options = getenv("KAFKA_HEAP_OPTS");
    int64_t before = broker_server_limits(config).memory_bytes_max, heap = options ? limit_of_heap(options) : 0;
    config->memory_limit_bytes = least(memory_limit_find("/proc/self/cgroup", "/sys/fs/cgroup"), heap);
    long long after = broker_server_limits(config).memory_bytes_max;
    if (after < before && config->memory_limit_bytes != heap)
        log_line(logger, LOG_INFO, "config", "this process may have %lld MB of memory (control group): queued.max.request.bytes is %lld",
                 (long long)config->memory_limit_bytes >> 20, after);
    if (heap > 0)
        log_line(logger, LOG_INFO, "config",
                 "KAFKA_HEAP_OPTS: there is no JVM, and nothing is reserved. -Xmx sets a memory budget of %lld MB: "
                 "queued.max.request.bytes is %lld",
                 (long long)heap >> 20, after);
    else if (options && *options)
        log_line(logger, LOG_WARN, "config", "KAFKA_HEAP_OPTS has no effect: only a size such as -Xmx256M counts, as the memory budget");
}
