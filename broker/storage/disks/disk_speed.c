/* See disk_speed.h. */
#include "broker/storage/disks/disk_speed.h"

#include "common/checked.h"

#define SLOW_FLUSH_US        600
#define GUESSED_BYTES_PER_US 400
#define LARGE_WRITE_BYTES    ((size_t)256 << 10)
#define APPENDS_PER_WRITE    8 /* producers keep several batches in flight */

struct disk_speed disk_speed_guess(int64_t flush_us) { return (struct disk_speed){max_i64(flush_us, 1), GUESSED_BYTES_PER_US}; }

/* The time of a flush rises slowly, because it includes waits for other writes. The bandwidth does so because cloud volumes allow bursts.
 */
void disk_speed_note(struct disk_speed *speed, size_t bytes, int64_t took_us)
{
    speed->flush_us = min_i64(speed->flush_us, max_i64(took_us, 1));
    if (bytes < LARGE_WRITE_BYTES) {
        speed->flush_us += (min_i64(took_us, 2 * speed->flush_us) - speed->flush_us + 15) / 16;
        return;
    }
    int64_t rate = (int64_t)bytes / max_i64(took_us - speed->flush_us, 1);
    speed->bytes_per_us += rate > speed->bytes_per_us ? speed->bytes_per_us / 32 + 1 : (rate - speed->bytes_per_us) / 16;
}

bool disk_speed_is_slow(const struct disk_speed *speed) { return speed->flush_us >= SLOW_FLUSH_US; }

int64_t disk_speed_journal_bytes(const struct disk_speed *speed)
{
    return disk_speed_is_slow(speed) ? speed->flush_us * speed->bytes_per_us / APPENDS_PER_WRITE : 0;
}
