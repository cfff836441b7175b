/* See group_image.h. */
#include "broker/coordinators/groups/group_image.h"

#include "broker/cluster/group_settings.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/features.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/image_losses.h"
#include "controller/metadata/links.h"
#include "controller/security/authorizer.h"

#include <strings.h>

/* The cluster is the first member. */
static const struct group_image *group_image_of(const void *cluster) { return cluster; }

static bool tell_image_topic(const struct image_topic *topic, struct known_topic *out)
{
    if (topic)
        *out = (struct known_topic){slice_make(topic->name, topic->name_size), topic->id, topic->partition_count, topic,
                                    topic->losses != NULL};
    return topic != NULL;
}

static bool tell_topic_by_name(const struct group_cluster *cluster, struct slice name, struct known_topic *out)
{
    return tell_image_topic(image_topic_by_name(group_image_of(cluster)->image, name), out);
}

static bool tell_topic_by_id(const struct group_cluster *cluster, struct uuid id, struct known_topic *out)
{
    return tell_image_topic(image_topic_by_id(group_image_of(cluster)->image, id), out);
}

static bool tell_next_topic(const struct group_cluster *cluster, uint32_t *position, struct known_topic *out)
{
    return tell_image_topic(image_next_topic(group_image_of(cluster)->image, position), out);
}

static bool tell_deleted_topic(const struct image_deleted_topic *deleted, struct known_topic *out)
{
    if (!deleted || !tell_image_topic(deleted->topic, out)) return false;
    out->name = slice_str(deleted->name);
    return true;
}

static bool tell_deleted_by_id(const struct group_cluster *cluster, struct uuid id, struct known_topic *out)
{
    return tell_deleted_topic(image_deleted_get(group_image_of(cluster)->image, id), out);
}

static bool tell_deleted_by_name(const struct group_cluster *cluster, struct slice name, struct known_topic *out)
{
    const struct image_deleted_topic *last = NULL;
    MAP_FOR_EACH (&group_image_of(cluster)->image->deleted, const struct image_deleted_topic, deleted)
        if (slice_equal_str(name, deleted->name)) last = deleted;
    return tell_deleted_topic(last, out);
}

/* A subscriber is an address, a blank and a principal. */
static bool tell_may_see(const struct group_cluster *cluster, struct slice subscriber, struct slice topic)
{
    char *address = mem_strndup((const char *)subscriber.p, subscriber.n), *principal = address + strcspn(address, " ");
    if (*principal) *principal++ = '\0';
    struct access access = authorizer_access(group_image_of(cluster)->authorizer, principal, address);
    bool is_allowed = access_would_allow(&access, ACL_DESCRIBE, ACL_TOPIC, topic);
    mem_free(address);
    return is_allowed;
}

static struct slice tell_replica_rack(const struct group_cluster *cluster, const struct known_topic *topic, int32_t partition,
                                      uint32_t replica)
{
    const struct image_topic *source = topic->source;
    struct node_ids replicas = image_replicas(&source->partitions[partition]);
    if (replica >= replicas.count) return SLICE_NULL;
    const struct image_broker *broker = image_broker_get(group_image_of(cluster)->image, replicas.ids[replica]);
    return slice_str(broker ? broker->rack : "");
}

static const struct log_losses *tell_log_losses(const struct known_topic *topic, int32_t partition)
{
    return image_losses_get(topic->source, partition);
}

static int32_t tell_epoch_at_risk(const struct known_topic *topic, int32_t partition, bool *has_crashed)
{
    const struct image_topic *source = topic->source;
    const struct image_partition *now = partition >= 0 && partition < source->partition_count ? &source->partitions[partition] : NULL;
    *has_crashed = now && now->has_crashed_elr && now->leader == NO_LEADER;
    return now && flush_rule_risks_records((enum flush_rule)now->flush_rule) ? now->leader_epoch : -1;
}

static bool tell_is_linked(const struct group_cluster *cluster, struct slice name)
{
    const struct image_topic *topic = image_topic_by_name(group_image_of(cluster)->image, name);
    LOCAL_ARENA(arena, SIZE_MAX);
    const Skiff__LinkedTopic *linked = topic ? linked_topic_read(topic, &arena) : NULL;
    return linked && !linked->has_ended;
}

static int32_t tell_group_setting(const struct group_cluster *cluster, struct slice group_id, enum group_kind kind,
                                  enum consumer_setting setting)
{
    static const enum group_config_key keys[][GROUP_KINDS] = {
        [CONSUMER_SESSION_TIMEOUT_MS] = {GROUP_CONFIG_CONSUMER_SESSION_TIMEOUT_MS, GROUP_CONFIG_SHARE_SESSION_TIMEOUT_MS,
                                         GROUP_CONFIG_STREAMS_SESSION_TIMEOUT_MS},
        [CONSUMER_HEARTBEAT_INTERVAL_MS] = {GROUP_CONFIG_CONSUMER_HEARTBEAT_INTERVAL_MS, GROUP_CONFIG_SHARE_HEARTBEAT_INTERVAL_MS,
                                            GROUP_CONFIG_STREAMS_HEARTBEAT_INTERVAL_MS},
        [CONSUMER_ASSIGNMENT_INTERVAL_MS] = {GROUP_CONFIG_CONSUMER_ASSIGNMENT_INTERVAL_MS, GROUP_CONFIG_SHARE_ASSIGNMENT_INTERVAL_MS,
                                             GROUP_CONFIG_STREAMS_ASSIGNMENT_INTERVAL_MS},
        [STREAMS_INITIAL_REBALANCE_DELAY_MS] = {[GROUP_KIND_STREAMS] = GROUP_CONFIG_STREAMS_INITIAL_REBALANCE_DELAY_MS},
        [STREAMS_NUM_STANDBY_REPLICAS] = {[GROUP_KIND_STREAMS] = GROUP_CONFIG_STREAMS_NUM_STANDBY_REPLICAS},
    };
    return group_settings_number(group_image_of(cluster)->image, group_image_of(cluster)->config, group_id, keys[setting][kind]);
}

static bool setting_has_word(const struct config *config, enum config_key key, const char *word)
{
    for (struct slice rest = slice_str(config_text(config, key)), part; str_split(&rest, ',', &part);) {
        part = str_trim(part);
        if (part.n == strlen(word) && strncasecmp((const char *)part.p, word, part.n) == 0) return true;
    }
    return false;
}

void group_image_init(struct group_image *view, const struct image *image, const struct config *config, struct group_config *shards)
{
    *view = (struct group_image){
        .cluster = {.topic_by_name = tell_topic_by_name,
                    .topic_by_id = tell_topic_by_id,
                    .next_topic = tell_next_topic,
                    .may_see = tell_may_see,
                    .replica_rack = tell_replica_rack,
                    .losses = tell_log_losses,
                    .epoch_at_risk = tell_epoch_at_risk,
                    .setting = tell_group_setting,
                    .is_linked = tell_is_linked,
                    .deleted_by_id = tell_deleted_by_id,
                    .deleted_by_name = tell_deleted_by_name},
        .image = image,
        .config = config,
        .is_consumer_listed = setting_has_word(config, CONFIG_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, "consumer"),
        .is_streams_listed = setting_has_word(config, CONFIG_GROUP_COORDINATOR_REBALANCE_PROTOCOLS, "streams"),
    };
    bool is_both_ways = setting_has_word(config, CONFIG_GROUP_CONSUMER_MIGRATION_POLICY, "bidirectional");
    shards->cluster = &view->cluster;
    shards->group_consumer_max_size = (int32_t)config_number(config, CONFIG_GROUP_CONSUMER_MAX_SIZE);
    shards->group_share_max_size = (int32_t)config_number(config, CONFIG_GROUP_SHARE_MAX_SIZE);
    shards->group_streams_max_size = (int32_t)config_number(config, CONFIG_GROUP_STREAMS_MAX_SIZE);
    shards->may_upgrade = is_both_ways || setting_has_word(config, CONFIG_GROUP_CONSUMER_MIGRATION_POLICY, "upgrade");
    shards->may_downgrade = is_both_ways || setting_has_word(config, CONFIG_GROUP_CONSUMER_MIGRATION_POLICY, "downgrade");
    shards->assignor_count = assignor_list(slice_str(config_text(config, CONFIG_GROUP_CONSUMER_ASSIGNORS)), shards->assignors);
}

void group_image_apply(struct group_image *view, const struct image_delta *delta)
{
    bool has_new_names = delta->topics_created.count > 0 || delta->topics_removed.count > 0;
    view->cluster.names_version += has_new_names || view->acls_fingerprint != view->image->acls.fingerprint;
    view->acls_fingerprint = view->image->acls.fingerprint;
    view->cluster.version += has_new_names || delta->partition_count > 0 || delta->brokers.count > 0;
}

bool group_image_has_consumer_protocol(const struct group_image *view)
{
    return view->is_consumer_listed && image_feature_level(view->image, FEATURE_GROUP) > 0;
}

bool group_image_has_streams_protocol(const struct group_image *view)
{
    return view->is_streams_listed && image_feature_level(view->image, FEATURE_STREAMS) > 0;
}
