#include "broker/process/memory_limit.h"

#include "broker/process/cgroup.h"
#include "broker/server/broker_options.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MARGIN_PARTS 16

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

/* 0: it is unknown. */
static int64_t machine_memory(void) { return max_i64(sysconf(_SC_PHYS_PAGES), 0) * sysconf(_SC_PAGESIZE); }

/* Resident memory that is no file's, so that the kernel cannot take it back. -1: it is unknown. */
static int64_t anonymous_memory(void)
{
    char line[128] = "";
    FILE *file = fopen("/proc/self/statm", "re");
    if (!file) return -1;
    struct slice rest = slice_str(fgets(line, sizeof line, file));
    (void)fclose(file);
    enum { MAPPED, RESIDENT, OF_FILES, FIELD_COUNT };
    int64_t pages[FIELD_COUNT];
    struct slice word;
    for (size_t i = 0; i < FIELD_COUNT; i++)
        if (!str_split(&rest, ' ', &word) || !str_parse_i64(word, &pages[i])) return -1;
    return (pages[RESIDENT] - pages[OF_FILES]) * sysconf(_SC_PAGESIZE);
}

static int64_t spare_memory(int64_t limit)
{
    int64_t used = anonymous_memory();
    return limit > 0 && used >= 0 ? max_i64(limit - (limit / MARGIN_PARTS) - used, 0) : INT64_MAX;
}

int64_t memory_limit_spare_bytes(int64_t wanted)
{
    int64_t limit = lower_limit(cgroup_memory_limit(CGROUP_MEMBERSHIP, CGROUP_MOUNT), machine_memory());
    int64_t spare = spare_memory(limit);
    if (spare >= wanted) return spare;
    mem_give_back();
    return spare_memory(limit);
}

void memory_limit_apply(struct config *config, const struct logger *logger)
{
    const char *options = getenv("KAFKA_HEAP_OPTS");
    int64_t before = broker_server_limits(config).memory_bytes_max, heap = options ? limit_of_heap(options) : 0;
    int64_t group = cgroup_memory_limit(CGROUP_MEMBERSHIP, CGROUP_MOUNT);
    config->memory_limit_bytes = lower_limit(lower_limit(group, heap), machine_memory());
    long long after = broker_server_limits(config).memory_bytes_max;
    if (after < before && config->memory_limit_bytes != heap)
        log_line(logger, LOG_INFO, "config", "this process may have %lld MB of memory (%s): queued.max.request.bytes is %lld",
                 (long long)config->memory_limit_bytes >> 20, config->memory_limit_bytes == group ? "control group" : "all of the machine",
                 after);
    if (heap > 0)
        log_line(logger, LOG_INFO, "config",
                 "KAFKA_HEAP_OPTS: there is no JVM, and nothing is reserved. -Xmx sets a memory budget of %lld MB: "
                 "queued.max.request.bytes is %lld",
                 (long long)config->memory_limit_bytes >> 20, after);
    else if (options && *options)
        log_line(logger, LOG_WARN, "config", "KAFKA_HEAP_OPTS has no effect: only a size such as -Xmx256M counts, as the memory budget");
}
