/* The fault `rot`: a bit flips among the committed records of a closed segment, or in one of its indexes.
 *
 * The node is killed at that moment. A process that had the good bytes in its page cache would not see the flip, and the next one must
 * check what it sends. So clients may never get a wrong byte, and in the end each flip must be gone. */
#include "tests/sim/cluster/faults_internal.h"

#include "broker/server/broker_node.h"
#include "common/checked.h"
#include "proto/records/record_batch.h"
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>
#include <stdlib.h>

/* NULL: the bit is right again, or the file was removed, cut or replaced. */
static const struct inode *rotten_file(const struct rot *rot)
{
    const struct inode *file = NULL;
    char path[CLUSTER_PATH_MAX];
    /* A move to another log directory or shard takes the flip along. */
    for (uint32_t i = 0; rot->node && !file && i < CLUSTER_DIRECTORIES_MAX; i++)
        file = cluster_find_log(rot->node, i, strstr(rot->path, "topic"), path);
    if (!file || file->live.size < rot->position + rot->size) return NULL;
    return memcmp(file->live.p + rot->position, rot->bytes, rot->size) == 0 ? file : NULL;
}

bool rot_is_in(const struct cluster *cluster, uint32_t node, uint32_t partition)
{
    return cluster->rots[partition].node == cluster->nodes[node].node && rotten_file(&cluster->rots[partition]);
}

bool rot_is_healed(const struct cluster *cluster)
{
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        bool is_deleted = cluster->rots[p].base_offset < cluster->workload.history.partitions[p].trim_asked ||
                          workload_topic_of(&cluster->workload, p)->is_deleted;
        if (!is_deleted && rotten_file(&cluster->rots[p])) return false;
    }
    return true;
}

/* A process that cuts a damaged log and ends before it registers gives up all replicas of that log directory. Together with a flip on
 * another node, a partition can thus lose both replicas that count. It then waits for the operator, whose election may lose nothing. */
static bool needs_operators_election(struct cluster *cluster, uint32_t partition)
{
    const struct checker_partition *known = &cluster->checker.partitions[partition];
    const struct image *image = cluster_newest_image(cluster);
    bool has_second_loss = false;
    if (!image || known->leader != NO_LEADER || known->counted_on) return false;
    for (uint32_t i = cluster->workload.first_broker; i < cluster->node_count; i++) {
        const struct image_broker *broker = image_broker_get(image, (int32_t)i);
        if (broker && broker->fenced) return false;
        has_second_loss |= cluster->checker.nodes[i].lost_claims && cluster->nodes[i].node != cluster->rots[partition].node;
    }
    return has_second_loss;
}

/* The election is for all partitions, so it waits while any other lacks a leader. It would hide why that one is stuck. */
void rot_tick(struct cluster *cluster)
{
    int excused = 0, leaderless = 0;
    for (uint32_t p = 0; !cluster->injects && p < cluster->workload.partition_count; p++)
        excused += cluster->rots[p].node && needs_operators_election(cluster, p);
    if (excused == 0) return;
    MAP_FOR_EACH (&cluster_newest_image(cluster)->topics, const struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++) leaderless += topic->partitions[i].leader == NO_LEADER;
    cluster->workload.wants_election |= leaderless == excused;
}

/* The base offset of a segment that ends at or below `end`; -1: there is none. */
static int64_t draw_closed_segment(struct prng *prng, const struct inode *directory, int64_t end)
{
    int64_t drawn = -1, previous = -1;
    for (uint32_t i = 0, count = 0; directory && i < directory->live_entries.count; i++) {
        char *suffix = NULL;
        int64_t base = strtoll(directory->live_entries.at[i].name, &suffix, 10);
        if (strcmp(suffix, ".log") != 0 || base > end) continue;
        if (previous >= 0 && prng_chance(prng, 1, ++count)) drawn = previous;
        previous = base;
    }
    return drawn;
}

/* Returns where the batch with this byte begins. */
static size_t find_batch_around(const struct inode *file, size_t at, size_t *size)
{
    size_t begin = 0;
    while (record_batch_peek_size(slice_make(file->live.p + begin, file->live.size - begin), size) == ERR_OK && begin + *size <= at)
        begin += *size;
    return begin;
}

/* Between the gaps of a compacted log a batch can move by a few offsets, and nothing shows it. */
static bool is_low_in_base_offset(const struct inode *file, size_t at)
{
    size_t size = 0, begin = find_batch_around(file, at, &size);
    return at - begin == 6 || at - begin == 7;
}

/* A value that fills the file's last sector with zeros looks like a torn write. Above the checkpoints nothing can tell the two apart. */
static bool ends_like_a_torn_write(const struct inode *file, size_t at)
{
    static const uint8_t zeros[512];
    size_t size = 0, begin = find_batch_around(file, at, &size), tail = file->live.size % sizeof zeros;
    return begin + size == file->live.size && tail > 1 && memcmp(file->live.p + file->live.size - tail, zeros, tail) == 0;
}

static bool flip_in_segment(struct cluster_node *node, struct rot *rot, const char *directory, int64_t base_offset, bool has_gaps)
{
    static const char *const suffixes[] = {".log", ".log", ".log", ".log", ".index", ".timeindex"};
    struct prng *prng = &node->cluster->faults;
    *rot = (struct rot){.base_offset = base_offset};
    (void)snprintf(rot->path, sizeof rot->path, "%s/%020lld%s", directory, (long long)base_offset,
                   suffixes[prng_below(prng, sizeof suffixes / sizeof *suffixes)]);
    const struct inode *file = disk_find(&node->node->disk, rot->path);
    if (!file || file->live.size == 0 || !list_is_empty(&file->changes)) return false;
    size_t at = prng_below(prng, file->live.size);
    if ((has_gaps && is_low_in_base_offset(file, at)) || ends_like_a_torn_write(file, at)) return false;
    if (!sim_disk_flip_bit(node->node, rot->path, (int64_t)at, (unsigned)prng_below(prng, 8))) return false;
    rot->node = node->node;
    rot->position = at - min_size(at, sizeof rot->bytes / 2);
    rot->size = min_size(sizeof rot->bytes, file->live.size - rot->position);
    memcpy(rot->bytes, file->live.p + rot->position, rot->size);
    log_line(env_logger(node->broker_env), LOG_INFO, "sim", "a bit flips in byte %zu of %s", at, rot->path);
    return true;
}

/* Recovery may cut the log at the flip. So rot takes the place of the one lost disk of a run, and hits one replica of a partition at a
 * time, while all are in sync. */
static bool may_rot(struct cluster_node *node, uint32_t partition)
{
    struct cluster *cluster = node->cluster;
    if (cluster->fault_counts[FAULT_ROT] == 0 && cluster->has_lost_disk) return false;
    if (!sim_node_is_running(node->node) || !node->broker || rotten_file(&cluster->rots[partition])) return false;
    return !workload_topic_of(&cluster->workload, partition)->is_unclean &&
           (!cluster->rots[partition].node || cluster_is_converged(cluster));
}

/* Such a flip loses no record, and may stay until a consumer needs the file. */
static bool flip_in_aborts(struct cluster_node *node, const char *directory, int64_t base_offset)
{
    struct prng *prng = &node->cluster->faults;
    char path[192];
    (void)snprintf(path, sizeof path, "%s/%020lld%s", directory, (long long)base_offset, prng_chance(prng, 3, 4) ? ".txnindex" : ".seal");
    const struct inode *file = disk_find(&node->node->disk, path);
    if (!file || file->live.size == 0 || !list_is_empty(&file->changes)) return false;
    int64_t at = (int64_t)prng_below(prng, file->live.size);
    return sim_disk_flip_bit(node->node, path, at, (unsigned)prng_below(prng, 8));
}

bool rot_inject(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    uint32_t partition = (uint32_t)prng_below(&cluster->faults, cluster->workload.partition_count);
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    int32_t index = (int32_t)(partition - topic->first);
    struct replica_info info;
    char name[64], directory[CLUSTER_PATH_MAX];
    if (!may_rot(node, partition) || !broker_node_replica_info(node->broker, topic->id, index, &info)) return false;
    for (uint32_t i = 0; info.isr_count == info.replica_count && i < cluster->directory_count; i++) {
        (void)snprintf(name, sizeof name, "%s-%d", topic->name, index);
        int64_t base = draw_closed_segment(&cluster->faults, cluster_find_log(node->node, i, name, directory), info.high_watermark);
        if (base < 0) continue;
        bool is_in_aborts = topic->is_transactional && prng_chance(&cluster->faults, 1, 2) && flip_in_aborts(node, directory, base);
        if (!is_in_aborts && !flip_in_segment(node, &cluster->rots[partition], directory, base, topic->is_compacted)) continue;
        cluster->has_lost_disk = cluster->checker.nodes[node->index].has_rot = true;
        faults_crash(node, SIM_CRASH_PROCESS);
        return true;
    }
    return false;
}
