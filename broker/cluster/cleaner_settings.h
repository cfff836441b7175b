/* The settings log.cleaner.* that are about the node, not about a topic. Pure. */
#ifndef SKIFF_BROKER_CLUSTER_CLEANER_SETTINGS_H
#define SKIFF_BROKER_CLUSTER_CLEANER_SETTINGS_H

#include "common/config/config.h"
#include "controller/metadata/image.h"

struct cleaner_settings {
    bool is_enabled;
    int64_t threads;
    int64_t memory_bytes; /* dedupe.buffer.size */
    int64_t io_bytes;     /* io.buffer.size */
    int64_t backoff_ms;
    double load_factor;
    double bytes_per_second;
};

struct cleaner_settings cleaner_settings_of_file(const struct config *config);
/* Overrides them with what the image has for that broker, or for all. */
struct cleaner_settings cleaner_settings_resolve(const struct cleaner_settings *file, const struct image *image, int32_t broker_id);
bool cleaner_settings_equal(const struct cleaner_settings *a, const struct cleaner_settings *b);

#endif
