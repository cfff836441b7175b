/* Memory with the timing of a real disk, served as a FUSE file system of two files. `image` has the bytes, and goes under a loop device.
 * `counts` has one line: the writes, the bytes written and the flushes so far. It speaks the kernel's protocol, and so needs no library. */
#ifndef SKIFF_TESTS_SUPPORT_SLOW_DISK_DEVICE_H
#define SKIFF_TESTS_SUPPORT_SLOW_DISK_DEVICE_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#define DEVICE_BYTES (INT64_C(3) << 30)

struct device_timing {
    const char *name;
    int64_t operation_us, flush_us, operations_per_s, megabytes_per_s;
};

/* Shared by its threads. */
struct device {
    const struct device_timing *timing;
    int memory, fuse;
    _Atomic bool is_hurried; /* nothing waits any more */
    _Atomic long long writes, bytes, flushes;
    pthread_mutex_t lock; /* for the two times */
    int64_t operations_free_ns, bytes_free_ns;
};

/* Starts threads that serve until the process ends. `fuse` must be mounted. */
bool device_serve(struct device *device);

#endif
