/* How far the start of a node has come with its logs. Any thread may read it, because the broker's loop stands still meanwhile. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_RECOVERY_PROGRESS_H
#define SKIFF_BROKER_STORAGE_DISKS_RECOVERY_PROGRESS_H

#include <stdint.h>

struct recovery_progress {
    _Atomic int64_t remaining_logs;
    _Atomic int64_t read_bytes;
};

#endif
