/* Applies metadata to the replicas of this node: which there are, who leads them, and their settings. See replica_manager.h. */
#include "broker/replication/replica_cleaner_internal.h"
#include "broker/replication/replica_damage_internal.h"
#include "broker/replication/replica_deleted.h"
#include "broker/replication/replica_fetcher_internal.h"
#include "broker/replication/replica_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "broker/replication/replica_metrics_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "common/checked.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/demotion.h"
#include "controller/metadata/offline_notes.h"

#define PREFETCHED_REPLICAS 16
#define CACHE_LINE_BYTES    64

/* Until this process is registered, the image may contain the roles of an earlier process of this node. */
static bool is_started(const struct replica_manager *m) { return m->broker_epoch >= 0; }

static void feed_assignment(const struct replica *replica, const struct image_partition *now)
{
    struct replica_manager *m = replica->manager;
    struct partition_member members[REPLICAS_MAX] NOT_ZEROED;
    struct node_ids replicas = image_replicas(now), isr = image_isr(now), elr = image_elr(now);
    ASSERT(replicas.count <= REPLICAS_MAX);
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct image_broker *broker = image_broker_get(m->image, replicas.ids[i]);
        members[i] = (struct partition_member){.id = replicas.ids[i],
                                               .is_eligible = image_broker_is_active(broker),
                                               .is_electable = node_ids_contain(elr, replicas.ids[i]),
                                               .is_stalled = now->leader == m->options.node_id && !node_ids_contain(isr, replicas.ids[i]) &&
                                                             demotion_is_stalled(m->image, replicas.ids[i]),
                                               .broker_epoch = broker ? broker->epoch : -1};
    }
    struct partition_event event = {
        .type = PARTITION_ASSIGNED,
        .now_us = env_now_us(m->env),
        .assigned = {.leader_id = now->leader,
                     .leader_epoch = now->leader_epoch,
                     .partition_epoch = now->partition_epoch,
                     .members = members,
                     .member_count = replicas.count,
                     .isr = isr.ids,
                     .isr_count = isr.count,
                     .leader_acks = (enum leader_acks)now->leader_acks,
                     .flush_rule = (enum flush_rule)now->flush_rule},
    };
    /* Without this a batch that waits for a move or a flush could be appended in a later leadership than the one that took it. */
    bool is_led_elsewhere = now->leader != replica->manager->options.node_id;
    if ((plog_is_frozen(replica->log) || is_led_elsewhere) && now->leader_epoch != replica->partition.leader_epoch)
        replica_refuse_queued(replica, KAFKA_NOT_LEADER_OR_FOLLOWER);
    replica_update_lateness(replica);
    replica_feed(replica, &event);
    replica_fetcher_assign(replica);
}

static void assign(const struct replica *replica, const struct image_partition *now)
{
    bool takes_office = now->leader == replica->manager->options.node_id && now->leader_epoch > replica->partition.leader_epoch;
    replica_report_on_assigned(replica, now);
    if (replica_owes_link_cut(replica)) {
        replica_stand_by(replica);
        return;
    }
    replica_tier_update(replica);
    if (takes_office && !replica_tier_may_lead(replica, now)) return;
    feed_assignment(replica, now);
    if (takes_office) pending_markers_look(replica->manager->markers);
    if (tier_part(replica)->tier) replica_tier_update(replica);
}

void replica_apply_assignment(const struct replica *replica)
{
    const struct image_partition *now = image_partition_get(replica->manager->image, replica->target.topic_id, replica->target.partition);
    if (now) assign(replica, now);
}

/* Tells the controller again that the replica is offline. It was told when the directory failed, but an older fetch that arrived late may
 * have brought the replica back into the ISR. */
static void report_lost(const struct replica *replica, const struct image_topic *topic, const struct image_partition *now)
{
    struct replica_manager *m = replica->manager;
    int32_t id = m->options.node_id;
    bool is_counted_on = node_ids_contain(image_isr(now), id) || node_ids_contain(image_elr(now), id);
    bool is_unnoted = !offline_note_is_away(topic, replica->target.partition, id);
    if ((is_counted_on || is_unnoted) && m->channel) controller_channel_on_offline(m->channel, &replica->target, 1);
}

struct replica_share replica_manager_share(const struct replica_manager *m) { return m->options.share; }

void replica_manager_topic_settings(const struct replica_manager *m, const struct image_topic *topic, struct topic_settings *out)
{
    topic_settings_resolve(&m->options.topic_defaults, m->image, m->options.node_id, topic, out);
}

static bool is_ours(const struct replica_manager *m, const struct image_topic *topic, int32_t partition)
{
    return node_ids_contain(image_replicas(&topic->partitions[partition]), m->options.node_id) &&
           replica_share_has(m->options.share, topic->id, partition);
}

/* The controller takes a missing replica for one in the node's offline directory, and leaves it its claim. So it must not get an empty log
 * that would count at the next start. If that directory is another shard's, it gets none at all. */
static bool must_stay_away(struct replica_manager *m, const struct image_topic *topic, int32_t partition)
{
    if (!offline_note_is_away(topic, partition, m->options.node_id) || disks_note_offline(m->disks, topic->id, partition)) return false;
    return m->options.share.count > 1 && !disks_vouch_for(m->disks, topic->name, partition, topic->id);
}

static void apply_metadata_partition(struct replica_manager *m, const struct image_topic *topic, int32_t partition)
{
    const struct image_partition *now = &topic->partitions[partition];
    const struct replica *replica = replica_find(m, topic->id, partition);
    if (!is_ours(m, topic, partition)) {
        if (replica) replica_delete(replica, (struct removal_cause){.reason = REMOVE_REASSIGNED});
        return;
    }
    if (!replica && must_stay_away(m, topic, partition)) return;
    if (!replica) replica = replica_create(m, topic, partition);
    if (!replica) return;
    if (replica->partition.role == PARTITION_OFFLINE)
        report_lost(replica, topic, now);
    else
        assign(replica, now);
}

/* Real loads gain more here than prefetch instructions do. */
static void prefetch_bytes(const void *start, size_t size)
{
    const volatile char *bytes = start;
    for (size_t at = 0; at < size; at += CACHE_LINE_BYTES) (void)bytes[at];
    if (size > 0) (void)bytes[size - 1];
}

/* In a large failover no replica is in the CPU's cache. Loading several at once takes little longer than loading one. */
static void prefetch_replicas(const struct replica_manager *m, const struct partition_change *changes, size_t count)
{
    const struct replica *replicas[PREFETCHED_REPLICAS];
    for (size_t i = 0; i < count; i++) replicas[i] = replica_find(m, changes[i].topic->id, changes[i].partition);
    for (size_t i = 0; i < count; i++)
        if (replicas[i]) prefetch_bytes(replicas[i], sizeof *replicas[i]);
    for (size_t i = 0; i < count; i++) {
        if (!replicas[i]) continue;
        const struct partition *p = &replicas[i]->partition;
        prefetch_bytes(p->replicas, p->replica_count * sizeof *p->replicas);
        if (replicas[i]->disk) prefetch_bytes(replicas[i]->disk, 1);
    }
}

static void apply_changed_partitions(struct replica_manager *m, const struct image_delta *delta)
{
    for (uint32_t i = 0; i < delta->partition_count; i++) {
        if (i % PREFETCHED_REPLICAS == 0)
            prefetch_replicas(m, &delta->partitions[i], min_size(PREFETCHED_REPLICAS, delta->partition_count - i));
        apply_metadata_partition(m, delta->partitions[i].topic, delta->partitions[i].partition);
    }
}

void replica_recreate(const struct replica *replica, struct removal_cause cause)
{
    struct replica_manager *m = replica->manager;
    struct topic_id_partition target = replica->target;
    ASSERT(!partition_is_leader(&replica->partition));
    replica_delete(replica, cause);
    const struct image_topic *topic = image_topic_by_id(m->image, target.topic_id);
    if (topic) apply_metadata_partition(m, topic, target.partition);
}

void replica_begin_anew(const struct replica *replica)
{
    struct replica_manager *m = replica->manager;
    log_line(env_logger(m->env), LOG_WARN, "replica", "%s: our log, which starts at %lld, does not fit leader %d's history: beginning anew",
             REPLICA_NAME(replica), (long long)replica->partition.log_start, replica->partition.leader_id);
    env_mark(m->env, "a follower began anew");
    replica_recreate(replica, replica_take_drop_cause(replica));
}

/* A topic may have been deleted and brought back since the last change that this node has applied. */
static void remove_if_unknown(const struct replica *replica)
{
    struct topic_id_partition target = replica->target;
    if (deleted_log_is_kept(replica->manager, slice_str(replica->traffic->topic_name), target))
        replica_delete_but_keep_log(replica);
    else if (!image_partition_get(replica->manager->image, target.topic_id, target.partition))
        replica_delete(replica, (struct removal_cause){.reason = REMOVE_TOPIC_DELETED});
}

static void apply_removed_topic(struct replica_manager *m, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct replica *replica = replica_find(m, topic->id, i);
        if (replica) remove_if_unknown(replica);
    }
}

static void apply_topic_config(struct replica_manager *m, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct replica *replica = replica_find(m, topic->id, i);
        if (replica && replica->partition.role != PARTITION_OFFLINE) replica_reconfigure(replica, topic);
    }
}

/* The note of must_stay_away() is stored among the settings, and can go without a change of the partition. */
static void create_returned_replicas(struct replica_manager *m, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partition_count; i++)
        if (!replica_find(m, topic->id, i)) apply_metadata_partition(m, topic, i);
}

/* Rates are set for the node, and each shard gets its part. */
static double throttled_rate(const struct replica_manager *m, enum throttle_side side)
{
    return replica_throttle_rate(m->image, m->options.node_id, side, m->options.throttled_rates[side]) / m->options.share.count;
}

static void take_rates(struct replica_manager *m)
{
    const char *dir_rate = config_table[CONFIG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND].name;
    double shards = m->options.share.count;
    disks_set_move_rate(m->disks, replica_throttle_named_rate(m->image, m->options.node_id, dir_rate, m->options.dir_move_rate) / shards);
    replica_fetch_set_rate(m, throttled_rate(m, THROTTLE_LEADER));
    replica_fetchers_set_rates(m, throttled_rate(m, THROTTLE_FOLLOWER), (double)move_throttle_rate(m->image) / shards);
}

static void take_cordons(struct replica_manager *m)
{
    int32_t id = m->options.node_id;
    disks_cordon(m->disks, cordon_is_drained(m->image, id) ? SLICE_LITERAL("*") : cordon_list(m->image, id, m->options.cordoned_dirs));
}

/* To be called when defaults of the cluster or of this node have changed. */
static void apply_broker_configs(struct replica_manager *m)
{
    take_rates(m);
    take_cordons(m);
    cleaner_configure(m->cleaner);
    tiers_configure(m->tiers);
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        const struct image_topic *topic = image_topic_by_id(m->image, replica->target.topic_id);
        if (topic && replica->partition.role != PARTITION_OFFLINE) replica_reconfigure(replica, topic);
    }
}

/* To be called when brokers or their notes have changed: other replicas may now join an ISR, and leaders may have other addresses. */
static void apply_brokers(struct replica_manager *m, const struct broker_list *brokers)
{
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) {
        const struct topic_id_partition *target = &replica->target;
        const struct image_partition *now = image_partition_get(m->image, target->topic_id, target->partition);
        if (now && replica->partition.role == PARTITION_LEADER) assign(replica, now);
    }
    for (uint32_t i = 0; i < brokers->count; i++) replica_fetchers_on_broker(m, brokers->ids[i]);
}

static void note_schemas_handover(struct replica_manager *m, const struct image_delta *delta)
{
    const struct image_topic *schemas = image_topic_by_name(m->image, SLICE_LITERAL(SCHEMAS_TOPIC));
    handover_on_brokers(&m->schemas_handover, m->image);
    for (uint32_t i = 0; schemas && i < delta->partition_count; i++)
        if (delta->partitions[i].topic == schemas && delta->partitions[i].partition == 0)
            handover_on_change(&m->schemas_handover, m->image, m->options.node_id, &delta->partitions[i], env_now_us(m->env));
}

void replica_manager_apply(struct replica_manager *m, const struct image_delta *delta)
{
    if (!is_started(m) || m->is_closing) return;
    settings_cache_clear(m->settings);
    tiers_on_metadata(m->tiers);
    note_schemas_handover(m, delta);
    for (uint32_t i = 0; i < delta->topics_removed.count; i++) apply_removed_topic(m, delta->topics_removed.items[i]);
    if (delta->deleted_changed || delta->broker_configs.count) deleted_logs_apply(m);
    for (uint32_t i = 0; i < delta->topics_configured.count; i++) apply_topic_config(m, delta->topics_configured.items[i]);
    /* Before the partitions: if min.insync.replicas is raised while an ISR shrinks, the new minimum must already count. */
    if (delta->broker_configs.count) apply_broker_configs(m);
    apply_changed_partitions(m, delta);
    for (uint32_t i = 0; m->options.share.count > 1 && i < delta->topics_configured.count; i++)
        create_returned_replicas(m, delta->topics_configured.items[i]);
    if (delta->brokers.count || delta->broker_configs.count || delta->features_changed) apply_brokers(m, &delta->brokers);
    replica_discard_refilled(m);
}

static void delete_unknown_replicas(struct replica_manager *m)
{
    for (const struct replica *replica = replica_next(m, NULL), *next; replica; replica = next) {
        next = replica_next(m, replica);
        remove_if_unknown(replica);
    }
}

void replica_manager_apply_all(struct replica_manager *m)
{
    if (!is_started(m) || m->is_closing) return;
    settings_cache_clear(m->settings);
    tiers_on_metadata(m->tiers);
    take_rates(m);
    take_cordons(m);
    cleaner_configure(m->cleaner);
    tiers_configure(m->tiers);
    delete_unknown_replicas(m);
    deleted_logs_apply(m);
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(m->image, &at)) != NULL;) {
        apply_topic_config(m, topic);
        for (int32_t i = 0; i < topic->partition_count; i++) apply_metadata_partition(m, topic, i);
    }
    const struct image_broker *broker = NULL;
    for (uint32_t at = 0; (broker = image_next_broker(m->image, &at)) != NULL;) replica_fetchers_on_broker(m, broker->id);
    replica_discard_refilled(m);
}

void replica_manager_start(struct replica_manager *m, int64_t broker_epoch)
{
    ASSERT(m->channel != NULL);
    ASSERT(broker_epoch > m->broker_epoch);
    if (m->is_closing) return; /* all logs are released now, but that does not make them strays */
    bool is_first = !is_started(m);
    m->broker_epoch = broker_epoch;
    if (is_first) disks_keep_unclaimed(m->disks, deleted_log_is_kept, m);
    replica_manager_apply_all(m);
    if (is_first) disks_set_unclaimed_aside(m->disks);
    if (is_first) scrubber_start(m->scrubber);
}
