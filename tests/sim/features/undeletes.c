/* What a run draws and sees of deleted topics that are kept. See undeletes.h. */
#include "broker/replication/replica_internal.h"
#include "broker/server/broker_node.h"
#include "common/checked.h"
#include "controller/metadata/image_deleted.h"
#include "tests/sim/cluster/cluster.h"

#define KEPT_MS 3600000

/* A full disk may drop a deleted topic. The other topics are left to the fault that creates them again. */
static void draw_undeletes(struct cluster *cluster, struct prng *prng)
{
    struct workload *workload = &cluster->workload;
    workload->undeletes = &cluster->undeletes;
    cluster->undeletes.may_lack_proof = cluster->is_flushed_later;
    for (struct workload_topic *topic = workload->topics; topic < workload->topics + workload->topic_count; topic++) {
        topic->is_undeletable =
            topic->is_expendable ? !cluster->is_enabled[FAULT_RECREATE] || prng_chance(prng, 2, 3) : !cluster->is_enabled[FAULT_FULL];
        if (topic->is_undeletable) topic->delete_delay_ms = KEPT_MS;
    }
    /* Offsets, transactions and links know a topic by its name, so they do not follow it. */
    cluster->undeletes.may_rename = !cluster->has_coordinator && prng_chance(prng, 2, 3) &&
                                    !cluster_has(cluster, WITH(UPGRADE) | WITH(STANDBY) | WITH(LINK_SOURCE) | WITH(BACKUP));
}

static void allow_deletions(struct cluster *cluster)
{
    cluster->undeletes.may_delete = cluster->phase == PHASE_FAULTS && !cluster->ops.is_calm;
}

static bool is_renamed(const struct image *image, const struct workload_topic *topic)
{
    const struct image_topic *known = image_topic_by_id(image, topic->id);
    return known && strcmp(known->name, topic->name) != 0;
}

static bool takes_any_for_deleted(const struct cluster_node *node)
{
    const struct broker_shard *shard = NULL;
    if (!sim_node_is_running(node->node) || !node->broker) return false;
    for (uint32_t i = 0; (shard = broker_node_shard(node->broker, i)) != NULL; i++)
        if (map_count(&broker_shard_image(shard)->deleted) > 0) return true;
    return false;
}

static bool is_fully_replicated(const struct image_topic *topic)
{
    for (int32_t i = 0; topic && i < topic->partition_count; i++)
        if (topic->partitions[i].isr_count < topic->partitions[i].replica_count) return false;
    return topic != NULL;
}

static void look_at_deletions(struct cluster *cluster, const struct checker_view *, const struct image *newest)
{
    struct undeletes *undeletes = &cluster->undeletes;
    for (uint32_t n = 0; n < cluster->node_count; n++)
        if (takes_any_for_deleted(&cluster->nodes[n])) undeletes->hidden_us = sim_now_us(cluster->sim);
    if (!newest || newest->index <= undeletes->index) return;
    undeletes->index = newest->index;
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        if (!cluster->workload.topics[t].is_undeletable) continue;
        const struct image_deleted_topic *deleted = image_deleted_get(newest, cluster->workload.topics[t].id);
        bool has_other_name = is_renamed(newest, &cluster->workload.topics[t]), is_away = deleted || has_other_name;
        undeletes->counts.deletions += is_away && !undeletes->is_away[t];
        undeletes->counts.undeletes += !is_away && undeletes->is_away[t];
        undeletes->counts.renames += has_other_name && !undeletes->is_renamed[t];
        undeletes->is_away[t] = is_away;
        undeletes->is_renamed[t] = has_other_name;
        if (deleted && deleted->dropped_count > 0) undeletes->has_drop[t] = true;
        if (is_fully_replicated(image_topic_by_id(newest, cluster->workload.topics[t].id))) undeletes->has_drop[t] = false;
    }
}

static void report_undeletes(struct cluster *cluster, struct seed_run *run)
{
    const struct undelete_counts *counts = &cluster->undeletes.counts;
    seed_count_work(run, "topics deleted by mistake", counts->deletions, 5);
    seed_count_work(run, "undeletes", counts->undeletes, 5);
    if (cluster->undeletes.may_rename) seed_count(run, "undeletes under another name", counts->renames, 15);
    seed_count(run, "undeletes refused after drops", counts->refusals, 1000);
    if (cluster->fault_counts[FAULT_FULL] > 3 && counts->deletions > 0)
        seed_count(run, "drops for lack of space", sim_mark_count(cluster->sim, "a broker dropped the logs of a deleted topic"), 15);
    if (cluster->workload.txns && cluster->workload.topics[0].is_undeletable)
        seed_count(run, "markers appended after an undelete", sim_mark_count(cluster->sim, "a marker was appended after an undelete"), 20);
}

const struct sim_feature with_undeletes = {
    "undeletes", 15, .draw = draw_undeletes, .tick = allow_deletions, .look = look_at_deletions, .report = report_undeletes,
};

static struct replica_info describe_kept(const struct replica_manager *manager, const struct disk_log *kept)
{
    const struct plog *log = disk_log_view(kept);
    const struct image_topic *topic = image_topic_or_deleted(manager->image, plog_topic_id(log));
    bool is_usable = log_dir_is_online(disk_log_dir(kept)) && !disk_log_is_stranded(kept);
    return (struct replica_info){.role = is_usable ? PARTITION_IDLE : PARTITION_OFFLINE,
                                 .leader_id = -1,
                                 .leader_epoch = -1,
                                 .partition_epoch = topic ? topic->partitions[plog_partition(log)].partition_epoch : -1,
                                 .local_start = plog_start(log),
                                 .log_start = plog_start(log),
                                 .log_end = plog_end(log),
                                 .durable_end = plog_flushed_end(log),
                                 .high_watermark = max_i64(disk_log_high_watermark(kept), plog_start(log))};
}

void undeletes_each_kept(const struct checker_view *view,
                         void (*each)(void *context, struct uuid topic_id, int32_t partition, const struct replica_info *info),
                         void *context)
{
    for (uint32_t i = 0; i < view->shard_count; i++) {
        const struct disk_log *kept = NULL;
        for (uint32_t at = 0; (kept = disks_next_kept(view->replicas[i]->disks, &at)) != NULL;) {
            struct replica_info info = describe_kept(view->replicas[i], kept);
            each(context, plog_topic_id(disk_log_view(kept)), plog_partition(disk_log_view(kept)), &info);
        }
    }
}
