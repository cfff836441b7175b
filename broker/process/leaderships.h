/* The partitions that a broker led when it began to stop, to tell afterwards how many have another leader. For the broker's thread. */
#ifndef SKIFF_BROKER_PROCESS_LEADERSHIPS_H
#define SKIFF_BROKER_PROCESS_LEADERSHIPS_H

#include "controller/metadata/image.h"

struct leaderships {
    int32_t broker_id;
    uint32_t count;
    struct image_partition_key keys[];
};

/* Free it with mem_free(). */
struct leaderships *leaderships_note(const struct image *image, int32_t broker_id);
uint32_t leaderships_count_moved(const struct leaderships *led, const struct image *image);

#endif
