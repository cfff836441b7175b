#include "controller/metadata/safe_defaults.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/features.h"

#define OFFSETS_RETENTION_MINUTES 10080 /* what -1 stands for */

const struct safe_default SAFE_DEFAULTS[] = {
    {CONFIG_DEFAULT_REPLICATION_FACTOR, "1",
     "A new topic gets a replica on each broker, up to three, and needs that much more disk space. Existing topics keep their replicas."},
    {CONFIG_MIN_INSYNC_REPLICAS, "1",
     "The stored min.insync.replicas stays. Once no file names it and you have run `skiff cluster config --unset min.insync.replicas`, it "
     "is 2 for topics with three replicas."},
    {CONFIG_LOG_RETENTION_BY_ARRIVAL, "false", "A record stays for retention.ms after its arrival, even if its timestamp is older."},
    {CONFIG_OFFSETS_RETENTION_MINUTES, "10080", "A group's offset does not expire while the unread record at it is still in the log."},
    {CONFIG_GROUP_SHARE_DELIVERY_BACKOFF_MS, "0", "A share group waits ever longer before it delivers a record again."},
    {CONFIG_GROUP_SHARE_ISOLATION_LEVEL, "read_uncommitted", "Share groups skip the records of aborted transactions."},
    {CONFIG_ERRORS_DEADLETTERQUEUE_REQUIRED, "false", "A share group gives up on a record only after it has written a dead letter."},
    {CONFIG_DELETE_INTERNAL_TOPIC_ENABLE, "true",
     "The topics of the coordinators and of the schema registry cannot be deleted or trimmed."},
};
const size_t SAFE_DEFAULT_COUNT = ARRAY_COUNT(SAFE_DEFAULTS);

bool safe_defaults_apply(const struct image *image) { return image_feature_level(image, FEATURE_SKIFF) >= SKIFF_LEVEL_SAFE_DEFAULTS; }

/* A cluster that asks for two replicas in sync does not mean one copy, so there the factor need not wait for the level. The chart and the
 * Compose file rely on that: they cannot know the level. */
uint32_t safe_replication_factor(const struct image *image)
{
    int64_t open = (int64_t)map_count(&image->brokers) - cordon_count_closed(image);
    return safe_defaults_apply(image) || setting_number_in_force(image, NULL, CONFIG_MIN_INSYNC_REPLICAS) > 1
               ? (uint32_t)max_i64(min_i64(open, SAFE_REPLICAS), 1)
               : 1;
}

const char *setting_default_text(const struct image *image, enum config_key key)
{
    static const char *const FACTORS[SAFE_REPLICAS] = {"1", "2", "3"};
    if (key == CONFIG_DEFAULT_REPLICATION_FACTOR) return FACTORS[safe_replication_factor(image) - 1];
    for (size_t i = 0; i < SAFE_DEFAULT_COUNT; i++)
        if (SAFE_DEFAULTS[i].key == key && !safe_defaults_apply(image)) return SAFE_DEFAULTS[i].kafka_text;
    return config_table[key].default_text;
}

static const char *find_dynamic_text(const struct image *image, int32_t broker_id, enum config_key key)
{
    const char *text = image_configs_get(image_broker_configs(image, broker_id), config_table[key].name);
    return setting_allows(&config_table[key], text) ? text : NULL;
}

const char *setting_text_in_force(const struct image *image, const struct config *file, enum config_key key)
{
    const char *text = file ? find_dynamic_text(image, config_node_id(file), key) : NULL;
    if (!text) text = find_dynamic_text(image, NO_BROKER, key);
    if (!text) text = cluster_setting_text(image, file, key);
    return text ? text : setting_default_text(image, key);
}

int64_t setting_number_in_force(const struct image *image, const struct config *file, enum config_key key)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    bool is_valid = setting_parse(&config_table[key], slice_str(setting_text_in_force(image, file, key)), &number, reason);
    ASSERT(is_valid);
    return number;
}

struct offsets_retention offsets_retention_in_force(const struct image *image, const struct config *file)
{
    const enum config_key key = CONFIG_OFFSETS_RETENTION_MINUTES;
    int64_t minutes = setting_number_in_force(image, file, key);
    bool is_set = minutes > 0 && cluster_setting_text(image, file, key);
    if (minutes < 0) minutes = OFFSETS_RETENTION_MINUTES;
    return (struct offsets_retention){minutes * 60000, !is_set && safe_defaults_apply(image)};
}
