/* What a log directory has measured of its disk, from the writes to its journal. Pure. */
#ifndef SKIFF_BROKER_STORAGE_DISKS_DISK_SPEED_H
#define SKIFF_BROKER_STORAGE_DISKS_DISK_SPEED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct disk_speed {
    int64_t flush_us;     /* a small durable write, when nothing else keeps the disk busy */
    int64_t bytes_per_us; /* what a large one adds to that */
};

/* `flush_us` may be too high: each faster write corrects it at once. */
struct disk_speed disk_speed_guess(int64_t flush_us);
void disk_speed_note(struct disk_speed *speed, size_t bytes, int64_t took_us);
/* Whether a flush takes so long that it pays to do more work, or to wait, in order to save one. */
bool disk_speed_is_slow(const struct disk_speed *speed);
/* Up to so many bytes, writing an append twice costs less than the second flush which its own file needs. */
int64_t disk_speed_journal_bytes(const struct disk_speed *speed);

#endif
