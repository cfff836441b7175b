#include "broker/cluster/cleaner_settings.h"

#include "broker/cluster/dynamic_config.h"
#include "common/array.h"
#include "common/checked.h"

#include <math.h>
#include <stdlib.h>

#define CLEANER_MEMORY_SHARE 8 /* by default the cleaners of all shards take at most this part of the process's memory limit */

struct cleaner_settings cleaner_settings_of_file(const struct config *config)
{
    int64_t memory_bytes = config_number(config, CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE);
    if (config->memory_limit_bytes > 0 && !config_is_set(config, CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE))
        memory_bytes = min_i64(memory_bytes, config->memory_limit_bytes / CLEANER_MEMORY_SHARE / config_number(config, CONFIG_NUM_SHARDS));
    return (struct cleaner_settings){.is_enabled = config_flag(config, CONFIG_LOG_CLEANER_ENABLE),
                                     .threads = config_number(config, CONFIG_LOG_CLEANER_THREADS),
                                     .memory_bytes = memory_bytes,
                                     .io_bytes = config_number(config, CONFIG_LOG_CLEANER_IO_BUFFER_SIZE),
                                     .backoff_ms = config_number(config, CONFIG_LOG_CLEANER_BACKOFF_MS),
                                     .load_factor = strtod(config_text(config, CONFIG_LOG_CLEANER_IO_BUFFER_LOAD_FACTOR), NULL),
                                     .bytes_per_second = strtod(config_text(config, CONFIG_LOG_CLEANER_IO_MAX_BYTES_PER_SECOND), NULL)};
}

struct cleaner_settings cleaner_settings_resolve(const struct cleaner_settings *file, const struct image *image, int32_t broker_id)
{
    struct cleaner_settings out = *file;
    const struct {
        enum config_key key;
        int64_t *whole;
        double *fraction;
    } numbers[] = {
        {CONFIG_LOG_CLEANER_THREADS, &out.threads, NULL},
        {CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE, &out.memory_bytes, NULL},
        {CONFIG_LOG_CLEANER_IO_BUFFER_SIZE, &out.io_bytes, NULL},
        {CONFIG_LOG_CLEANER_BACKOFF_MS, &out.backoff_ms, NULL},
        {CONFIG_LOG_CLEANER_IO_BUFFER_LOAD_FACTOR, NULL, &out.load_factor},
        {CONFIG_LOG_CLEANER_IO_MAX_BYTES_PER_SECOND, NULL, &out.bytes_per_second},
    };
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++) {
        const char *text = dynamic_config_value(image, broker_id, numbers[i].key); /* only a valid number */
        if (text && numbers[i].whole) *numbers[i].whole = strtoll(text, NULL, 10);
        if (text && numbers[i].fraction) *numbers[i].fraction = strtod(text, NULL);
    }
    return out;
}

bool cleaner_settings_equal(const struct cleaner_settings *a, const struct cleaner_settings *b)
{
    return a->threads == b->threads && a->memory_bytes == b->memory_bytes && a->io_bytes == b->io_bytes && a->backoff_ms == b->backoff_ms &&
           !islessgreater(a->load_factor, b->load_factor) && !islessgreater(a->bytes_per_second, b->bytes_per_second);
}
