#include "controller/control/upgrade_control.h"

#include "common/array.h"
#include "common/config/topic_config.h"
#include "common/mutant.h"
#include "common/str.h"

/* The first levels of skiff.version that had these. */
#define COMPACTION_FROM        4
#define UNCLEAN_ELECTIONS_FROM 8
static const struct {
    const char *name;
    uint32_t from;
} LATER_FEATURES[] = {{FEATURE_TRANSACTION, 5}, {FEATURE_GROUP, 5}, {FEATURE_SHARE, 7}, {FEATURE_STREAMS, 7}};

static bool is_compacted_by(const struct image *image, const struct image_topic *topic, const struct config *file)
{
    const struct setting *own = &topic_config_table[TOPIC_CONFIG_CLEANUP_POLICY];
    const char *of_brokers = config_table[CONFIG_LOG_CLEANUP_POLICY].name;
    const char *policy = image_configs_get(&topic->configs, own->name);
    if (!setting_allows(own, policy)) policy = image_configs_get(image_broker_configs(image, config_node_id(file)), of_brokers);
    if (!setting_allows(own, policy)) policy = image_configs_get(image_broker_configs(image, NO_BROKER), of_brokers);
    if (!setting_allows(own, policy)) policy = config_text(file, CONFIG_LOG_CLEANUP_POLICY);
    return str_list_has(slice_str(policy), SLICE_LITERAL("compact"));
}

const struct image_topic *upgrade_find_newly_compacted(const struct image *image, const struct config *file)
{
    const struct image_topic *topic = NULL;
    if (image_feature_level(image, FEATURE_SKIFF) >= COMPACTION_FROM || MUTANT("upgrade_begins_compaction")) return NULL;
    if (!config_has_role(file, "broker") || !config_flag(file, CONFIG_LOG_CLEANER_ENABLE)) return NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        if (!topic_is_of_coordinators(slice_str(topic->name)) && is_compacted_by(image, topic, file)) break;
    return topic;
}

/* Q-REFUSE. The lower levels do not record unclean elections. A replica that is out of sync may have missed one, and must not undo it
 * later, because the leader has acknowledged other records since. */
static void assume_unclean_elections(const struct image *image, struct records *records)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(image, &at));)
        for (int32_t i = 0; i < topic->partition_count; i++) {
            const struct image_partition *now = &topic->partitions[i];
            struct partition_state state;
            if (now->unclean_epoch == now->leader_epoch || now->isr_count + now->elr_count == now->replica_count) continue;
            partition_state_of(image, topic, i, &state);
            state.unclean_epoch = now->leader_epoch;
            state.partition_epoch++;
            records_add_partition_change(records, topic->id, i, &state);
            records_cut(records);
        }
}

void upgrade_write(const struct image *image, struct records *records)
{
    uint32_t level = image_feature_level(image, FEATURE_SKIFF);
    if (level < UNCLEAN_ELECTIONS_FROM && !MUTANT("upgrade_forgets_unclean_elections")) assume_unclean_elections(image, records);
    records_add_feature(records, FEATURE_SKIFF, SKIFF_LEVEL_MIN);
    /* A feature that the cluster has had already keeps its level, which an operator may have lowered. */
    for (size_t i = 0; i < ARRAY_COUNT(LATER_FEATURES); i++)
        if (level < LATER_FEATURES[i].from)
            records_add_feature(records, LATER_FEATURES[i].name, feature_find(slice_str(LATER_FEATURES[i].name))->level_first);
    records_cut(records);
}

bool upgrade_check_lost_nodes(struct slice list)
{
    int64_t id = 0;
    for (struct slice item; list.n > 0 && str_split(&list, ',', &item);)
        if (!str_parse_i64(str_trim(item), &id) || id < 0 || id > INT32_MAX) return false;
    return true;
}

bool upgrade_is_node_lost(struct slice list, int32_t node_id)
{
    int64_t id = 0;
    for (struct slice item; list.n > 0 && str_split(&list, ',', &item);)
        if (str_parse_i64(str_trim(item), &id) && id == node_id) return true;
    return false;
}
