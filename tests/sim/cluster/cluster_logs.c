/* The bytes of the partitions' logs: those of a replica that counts hold what was acknowledged, and in the end all are equal. */
#include "tests/sim/cluster/cluster.h"

#include "broker/server/broker_node.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log.h"
#include "common/assert.h"
#include "common/checked.h"
#include "proto/records/record_batch.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>

#define PATH_SIZE 256

/* ---- reading ------------------------------------------------------------------------------------------------------- */

struct log_bytes {
    struct cluster_node *node;
    char directory[CLUSTER_PATH_MAX];
    struct bytes bytes;
    size_t last_segment_at;
};

static void add_segment(void *context, const char *name, bool is_directory)
{
    struct log_bytes *log = context;
    size_t length = strlen(name), size = 0, before = log->bytes.size;
    char path[PATH_SIZE];
    if (is_directory || length < 4 || strcmp(name + length - 4, ".log") != 0) return;
    (void)snprintf(path, sizeof path, "%s/%.64s", log->directory, name);
    bool found = sim_disk_read(log->node->node, path, NULL, 0, &size);
    ASSERT(found);
    log->last_segment_at = before;
    bytes_resize(&log->bytes, before + size);
    found = sim_disk_read(log->node->node, path, log->bytes.p + before, size, &size);
    ASSERT(found);
}

/* Only the last segment may end in the padding of a direct write. */
static void drop_padding(struct log_bytes *log)
{
    struct record_batch batch;
    for (size_t at = log->last_segment_at; at < log->bytes.size; at += record_batch_size(&batch)) {
        struct slice rest = slice_make(log->bytes.p + at, log->bytes.size - at);
        if (plog_is_padding((int64_t)(at - log->last_segment_at), rest)) log->bytes.size = at;
        if (record_batch_parse(rest, &batch) != ERR_OK) return;
    }
}

/* Segments go when all of their records were deleted: how far back the bytes reach differs. What counts begins with the batch at `start`.
 */
static void drop_deleted(struct bytes *bytes, int64_t start)
{
    struct record_batch batch;
    size_t at = 0;
    while (at < bytes->size && record_batch_parse(slice_make(bytes->p + at, bytes->size - at), &batch) == ERR_OK &&
           record_batch_last_offset(&batch) < start)
        at += record_batch_size(&batch);
    bytes->size -= at;
    if (at > 0) memmove(bytes->p, bytes->p + at, bytes->size);
}

/* False: it is in several directories, because one had failed or a move is just ending. */
static bool read_log(struct cluster_node *node, const struct workload_topic *topic, int32_t partition, int64_t start, struct log_bytes *log)
{
    uint32_t found = 0;
    /* Another shard may still have the log of a deleted topic of this name. */
    uint32_t shard_count = replica_manager_share(broker_shard_replicas(broker_node_shard(node->broker, 0))).count;
    uint32_t shard = replica_share_of(topic->id, partition, shard_count);
    *log = (struct log_bytes){.node = node};
    for (uint32_t i = 0; i < node->cluster->directory_count; i++) {
        char folder[PATH_BYTES_MAX];
        (void)snprintf(log->directory, sizeof log->directory, "%.20s/%.40s-%d", shard_folder(cluster_directories[i], shard, folder),
                       topic->name, partition);
        enum err err = env_list(node->broker_env, log->directory, add_segment, log);
        ASSERT(err == ERR_OK || err == ERR_NOT_FOUND);
        found += err == ERR_OK;
    }
    drop_padding(log);
    if (start > 0) drop_deleted(&log->bytes, start);
    return found <= 1;
}

void cluster_read_leader(struct cluster *cluster, const char *topic_name, int32_t index, workload_record_fn *each, void *context)
{
    const struct image_topic *found = image_topic_by_name(cluster_newest_image(cluster), slice_str(topic_name));
    struct workload_topic topic = {.id = found->id};
    struct log_bytes log;
    (void)snprintf(topic.name, sizeof topic.name, "%s", topic_name);
    bool is_one = read_log(&cluster->nodes[found->partitions[index].leader], &topic, index, 0, &log);
    ASSERT(is_one);
    struct record_batch batch;
    for (size_t at = 0; at < log.bytes.size && record_batch_parse(slice_make(log.bytes.p + at, log.bytes.size - at), &batch) == ERR_OK;
         at += record_batch_size(&batch)) {
        struct record_iterator it;
        enum err err = record_iterator_init(&it, &batch, 1 << 20);
        ASSERT(err == ERR_OK);
        for (struct record record; record_iterator_next(&it, &record);) each(context, &batch, &record);
        record_iterator_deinit(&it);
    }
    bytes_free(&log.bytes);
}

/* ---- Q-LOST: a member of the ISR holds what was acknowledged, and not only as much --------------------------------------- */

struct reading {
    struct cluster *cluster;
    uint32_t node, partition;
    int64_t next; /* offset */
    bool is_compacted;
    bool has_acks_one; /* above the high watermark a follower may then still hold another record than the leader acknowledged */
    uint64_t *values;  /* optional: gets what is found, by offset */
};

static void check_record(const struct reading *reading, const struct record *record)
{
    const struct history_partition *known = &reading->cluster->workload.history.partitions[reading->partition];
    uint64_t value = record_identity(record);
    if (reading->values && record->offset < known->count) reading->values[record->offset] = value;
    if (reading->has_acks_one && record->offset >= known->readable_end) return;
    if (record->offset >= known->count || known->values[record->offset] == 0 || known->values[record->offset] == value) return;
    verdict_fail(
        &reading->cluster->verdict, "Q-LOST",
        "partition %u: node %u is in the ISR and holds record %u of client %u at offset %lld; record %u of client %u was committed",
        reading->partition, reading->node, record_number(value), record_client(value), (long long)record->offset,
        record_number(known->values[record->offset]), record_client(known->values[record->offset]));
}

static void check_batch(struct reading *reading, const struct record_batch *batch)
{
    struct record_iterator it;
    struct record record;
    if (reading->is_compacted)
        workload_check_gap(&reading->cluster->workload, reading->partition, reading->next, batch->base_offset);
    else if (batch->base_offset > reading->next && reading->next >= 0)
        verdict_fail(&reading->cluster->verdict, "Q-LOST", "partition %u: the log of node %u goes from offset %lld to %lld",
                     reading->partition, reading->node, (long long)reading->next, (long long)batch->base_offset);
    reading->next = record_batch_last_offset(batch) + 1;
    enum err err = record_iterator_init(&it, batch, 1 << 20);
    ASSERT(err == ERR_OK);
    while (record_iterator_next(&it, &record)) check_record(reading, &record);
    record_iterator_deinit(&it);
}

static void check_batches(struct reading *reading, struct slice left)
{
    struct record_batch batch;
    while (left.n > 0 && record_batch_parse(left, &batch) == ERR_OK) {
        check_batch(reading, &batch);
        left.p += record_batch_size(&batch);
        left.n -= record_batch_size(&batch);
    }
}

/* Below its first record nothing is missing that was acknowledged and not deleted or stored. Who reads may have seen more: after an unclean
 * election deleted records are back on some replicas. */
static void check_beginning(const struct reading *reading, int64_t first)
{
    const struct history_partition *known = &reading->cluster->workload.history.partitions[reading->partition];
    int64_t owed_from = max_i64(known->trim_asked, reading->cluster->tiers.states[reading->partition].end);
    for (uint32_t client = 0; client < reading->cluster->workload.client_count; client++) {
        const struct history_producer *producer = &known->producers[client];
        for (uint32_t i = 0; i < producer->count; i++) {
            if (producer->offsets[i] < owed_from || producer->offsets[i] >= first) continue;
            verdict_fail(&reading->cluster->verdict, "Q-LOST",
                         "partition %u: node %u is in the ISR and begins at offset %lld; %lld was acknowledged", reading->partition,
                         reading->node, (long long)first, (long long)producer->offsets[i]);
            return;
        }
    }
}

static void check_member(struct cluster *cluster, uint32_t partition, uint32_t node)
{
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    struct broker_node *broker = cluster->nodes[node].broker;
    int32_t index = (int32_t)(partition - topic->first);
    struct reading reading = {.cluster = cluster, .node = node, .partition = partition, .next = -1, .is_compacted = topic->is_compacted};
    reading.has_acks_one = topic->has_acks_one;
    struct replica_info info;
    struct record_batch batch;
    struct log_bytes log;
    if (!broker || !broker_node_replica_info(broker, topic->id, index, &info) || info.role == PARTITION_OFFLINE) return;
    /* The winner of an unclean election gives up what contradicts the store only as it takes office. */
    bool has_its_role = info.role != PARTITION_IDLE && info.leader_epoch == cluster->checker.partitions[partition].leader_epoch;
    if (topic->is_tiered && topic->is_unclean && !has_its_role) return;
    /* Its log is then empty, but the old files stay until the disk has removed them. */
    if (topic->is_tiered && topic->is_unclean && info.role == PARTITION_LEADER && info.local_start == info.log_end) return;
    int64_t start = max_i64(cluster->workload.history.partitions[partition].trim_asked, topic->is_tiered ? info.local_start : 0);
    bool is_known = read_log(&cluster->nodes[node], topic, index, start, &log);
    struct slice left = slice_make(log.bytes.p, is_known ? log.bytes.size : 0);
    if (!topic->is_compacted && record_batch_parse(left, &batch) == ERR_OK) check_beginning(&reading, batch.base_offset);
    check_batches(&reading, left);
    bytes_free(&log.bytes);
}

void cluster_check_members(struct cluster *cluster)
{
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct checker_partition *known = &cluster->checker.partitions[p];
        if (known->partition_epoch == cluster->members_epoch[p] || workload_topic_of(&cluster->workload, p)->is_deleted) continue;
        cluster->members_epoch[p] = known->partition_epoch;
        for (uint32_t n = 0; n < cluster->node_count; n++) {
            bool is_owing = (known->counted_on >> n & 1) && !known->replicas[n].owes_nothing && !rot_is_in(cluster, n, p);
            if (is_owing && sim_node_is_running(cluster->nodes[n].node)) check_member(cluster, p, n);
        }
    }
}

/* ---- L-MATCH ------------------------------------------------------------------------------------------------------- */

/* What all of them claim to hold. After an unclean election, or with a store, one may have deleted what another still has. */
static int64_t start_of_all(struct cluster *cluster, const struct workload_topic *topic, int32_t index, struct node_ids replicas)
{
    int64_t start = cluster->workload.history.partitions[topic->first + (uint32_t)index].trim_asked;
    for (uint32_t i = 0; (topic->is_unclean || topic->is_tiered) && i < replicas.count; i++) {
        struct replica_info info;
        bool found = broker_node_replica_info(cluster->nodes[replicas.ids[i]].broker, topic->id, index, &info);
        ASSERT(found);
        if (i == 0 || info.local_start > start) start = info.local_start;
    }
    return start;
}

uint64_t *cluster_read_values(struct cluster *cluster, uint32_t partition, uint32_t node)
{
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    struct reading reading = {.cluster = cluster, .node = node, .partition = partition, .is_compacted = true};
    const struct history_partition *known = &cluster->workload.history.partitions[partition];
    struct log_bytes log;
    bool is_one = read_log(&cluster->nodes[node], topic, (int32_t)(partition - topic->first), known->trim_asked, &log);
    ASSERT(is_one);
    reading.values = sim_alloc((size_t)(known->count + 1) * sizeof *reading.values);
    check_batches(&reading, slice_make(log.bytes.p, log.bytes.size));
    bytes_free(&log.bytes);
    return reading.values;
}

/* Replicas of a compacted partition differ in their bytes, but not in their map. */
static void check_compacted(struct cluster *cluster, uint32_t partition, uint32_t node)
{
    struct history *history = &cluster->workload.history;
    const struct history_partition *known = &history->partitions[partition];
    uint64_t *values = cluster_read_values(cluster, partition, node);
    history_fill_gaps(history, partition, values, known->trim_asked, known->count, cluster->workload.hosts[node]);
    sim_free(values);
}

static void compare_logs(struct cluster *cluster, const struct workload_topic *topic, int32_t index, const struct image_partition *state)
{
    struct node_ids replicas = image_replicas(state);
    if (topic->is_compacted) {
        for (uint32_t i = 0; i < replicas.count && topic_is_idempotent(topic) && !topic->is_transactional; i++)
            check_compacted(cluster, topic->first + (uint32_t)index, (uint32_t)replicas.ids[i]);
        return;
    }
    struct log_bytes first, other;
    int64_t start = start_of_all(cluster, topic, index, replicas);
    bool is_one = read_log(&cluster->nodes[replicas.ids[0]], topic, index, start, &first);
    for (uint32_t i = 1; i < replicas.count; i++) {
        is_one &= read_log(&cluster->nodes[replicas.ids[i]], topic, index, start, &other);
        ASSERT(is_one);
        if (first.bytes.size != other.bytes.size || (first.bytes.size && memcmp(first.bytes.p, other.bytes.p, first.bytes.size) != 0))
            verdict_fail(&cluster->verdict, "L-MATCH", "%s-%d: the logs of nodes %d and %d differ (%zu and %zu bytes)", topic->name, index,
                         replicas.ids[0], replicas.ids[i], first.bytes.size, other.bytes.size);
        bytes_free(&other.bytes);
    }
    bytes_free(&first.bytes);
}

/* Deleted records are not repaired. */
static bool keeps_rot(const struct cluster *cluster, uint32_t partition)
{
    for (uint32_t n = 0; n < cluster->node_count; n++)
        if (rot_is_in(cluster, n, partition)) return true;
    return false;
}

bool cluster_has_twins(const struct cluster *cluster)
{
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        for (uint32_t n = 0; n < cluster->node_count; n++) {
            uint32_t found = 0;
            for (uint32_t i = 0; i < cluster->directory_count; i++) {
                char name[64], path[CLUSTER_PATH_MAX];
                (void)snprintf(name, sizeof name, "%s-%u", topic->name, p - topic->first);
                found += cluster_find_log(cluster->nodes[n].node, i, name, path) != NULL;
            }
            if (found > 1) return true;
        }
    }
    return false;
}

void cluster_check_logs(struct cluster *cluster)
{
    const struct image *image = broker_node_image(cluster->nodes[cluster->workload.first_broker].broker);
    for (uint32_t t = 0; t < cluster->workload.topic_count; t++) {
        const struct workload_topic *topic = &cluster->workload.topics[t];
        const struct image_topic *found = image_topic_by_id(image, topic->id);
        if (topic->is_deleted) continue;
        if (!found) {
            verdict_fail(&cluster->verdict, "Q-LOST", "topic %s is gone, and nobody deleted it", topic->name);
            return;
        }
        for (int32_t i = 0; i < found->partition_count; i++)
            if (!keeps_rot(cluster, topic->first + (uint32_t)i)) compare_logs(cluster, topic, i, &found->partitions[i]);
    }
}
