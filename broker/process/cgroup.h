/* The limits of this process's control group, in version 1 or 2: the lowest of the group and of those above it. 0 means that there is no
 * limit, or that it is unknown. Reads files; no state. */
#ifndef SKIFF_BROKER_PROCESS_CGROUP_H
#define SKIFF_BROKER_PROCESS_CGROUP_H

#include <stdint.h>

#define CGROUP_MEMBERSHIP "/proc/self/cgroup"
#define CGROUP_MOUNT      "/sys/fs/cgroup"

/* In bytes. */
int64_t cgroup_memory_limit(const char *membership, const char *mount);
/* The CPU quota in whole cores, rounded down, but at least one. */
int64_t cgroup_core_limit(const char *membership, const char *mount);

static inline int64_t lower_limit(int64_t a, int64_t b) { return a == 0 || (b > 0 && b < a) ? b : a; }

#endif
