/* Holds the files of a backup against the histories of the clients. See backups.h. */
#include "tests/sim/features/operator/backups.h"

#include "common/crc32c.h"
#include "tests/sim/kernel/sim_internal.h"
#include "tests/sim/workloads/counted_offsets.h"

#include <stdio.h>

struct archive_reader {
    struct cluster *cluster;
    void (*take)(struct archive_reader *reader, const struct record *record);
    uint32_t partition, crc;
};

static bool read_saved_batch(struct job *job, void *context, const struct record_batch *batch)
{
    struct archive_reader *reader = context;
    struct record_iterator it;
    if (record_iterator_init(&it, batch, 1 << 20) != ERR_OK) return job_fail(job, "a batch cannot be read");
    for (struct record record; record_iterator_next(&it, &record);) reader->take(reader, &record);
    record_iterator_deinit(&it);
    return true;
}

static void read_saved_partition(struct archive_reader *reader, struct job *job, const Skiff__BackupTopic *topic, size_t index)
{
    if (!archive_read(job, topic, (int32_t)index, read_saved_batch, reader))
        verdict_fail(&reader->cluster->verdict, "A-WHOLE", "%s", job->reason);
}

/* ---- records ---- */

void backups_note_beginning(struct cluster *cluster)
{
    const struct workload *workload = &cluster->workload;
    backups_of(cluster)->began_us = sim_now_us(cluster->sim);
    for (uint32_t p = 0; p < workload->partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(workload, p);
        const struct history_partition *known = &workload->history.partitions[p];
        int64_t committed = topic->has_acks_one ? known->readable_end : known->count; /* acks=1 answers before the commit */
        backups_of(cluster)->partitions[p].owed_end = topic->is_transactional ? txn_history_end(workload->txns, p) : committed;
    }
}

/* The backup is one more consumer: the histories find what contradicts it, now or later. */
static void tell_history_of_record(struct archive_reader *reader, const struct record *record)
{
    struct workload *workload = &reader->cluster->workload;
    struct saved_partition *saved = &backups_of(reader->cluster)->partitions[reader->partition];
    struct model_record name;
    ASSERT(record->offset < saved->end);
    backups_of(reader->cluster)->saved_records++;
    if (!workload_topic_of(workload, reader->partition)->is_transactional) {
        saved->values[record->offset] = record_identity(record);
        history_place(&workload->history, reader->partition, record->offset, record_identity(record), "the backup (A-WHOLE)");
        return;
    }
    ASSERT(record->value.n >= sizeof name);
    memcpy(&name, record->value.p, sizeof name);
    ASSERT(name.txn < workload->txns->count && name.write < TXN_WRITES_MAX);
    saved->values[record->offset] = 1;
    txn_history_place(workload->txns, &workload->txns->txns[name.txn], name.write, record->offset - name.index);
    txn_history_learn(workload->txns, &workload->txns->txns[name.txn], MODEL_COMMITTED, "the backup (A-WHOLE)");
}

/* NULL: the backup lacks this life of the topic. */
static const Skiff__BackupTopic *find_saved_topic(const Skiff__Backup *manifest, const struct workload_topic *topic)
{
    const Skiff__BackupTopic *found = manifest_find(manifest, slice_str(topic->name));
    struct uuid id;
    return found && pb_uuid(found->id, &id) && uuid_equal(id, topic->id) ? found : NULL;
}

static void check_saved_partition(struct cluster *cluster, struct job *job, const Skiff__Backup *manifest, uint32_t partition)
{
    const struct workload_topic *topic = workload_topic_of(&cluster->workload, partition);
    const struct history_partition *known = &cluster->workload.history.partitions[partition];
    const Skiff__BackupTopic *found = find_saved_topic(manifest, topic);
    struct saved_partition *saved = &backups_of(cluster)->partitions[partition];
    const bool had_unclean_election = known->since_epoch > 0;
    if (topic->is_deleted || had_unclean_election || (!found && topic->is_undeletable)) return;
    if (found) {
        saved->start = found->partitions[partition - topic->first]->start_offset;
        saved->end = found->partitions[partition - topic->first]->end_offset;
        saved->values = sim_alloc((size_t)(saved->end + 1) * sizeof *saved->values);
        read_saved_partition(&(struct archive_reader){cluster, tell_history_of_record, partition, 0}, job, found, partition - topic->first);
    }
    if (saved->start > known->trim_asked || saved->end < saved->owed_end)
        verdict_fail(&cluster->verdict, "A-WHOLE", "partition %u: the backup has offsets %lld to %lld, and needs %lld to %lld", partition,
                     (long long)saved->start, (long long)saved->end, (long long)known->trim_asked, (long long)saved->owed_end);
}

static void check_range_is_saved(struct cluster *cluster, uint32_t partition, int64_t from, int64_t to)
{
    const struct saved_partition *saved = &backups_of(cluster)->partitions[partition];
    for (int64_t offset = from; offset < to && offset < saved->end; offset++)
        if (offset >= saved->start && saved->values[offset] == 0)
            verdict_fail(&cluster->verdict, "A-WHOLE", "partition %u: the backup lacks offset %lld", partition, (long long)offset);
}

/* Compaction may take the first record of a write. */
static void check_commits_are_saved(struct cluster *cluster)
{
    for (const struct model_txn *txn = cluster->txns.txns; txn < cluster->txns.txns + cluster->txns.count; txn++)
        for (const struct model_write *write = txn->writes; write < txn->writes + txn->write_count; write++) {
            if (txn->outcome != MODEL_COMMITTED || write->record_count == 0) continue;
            const bool is_compacted = workload_topic_of(&cluster->workload, write->target)->is_compacted;
            check_range_is_saved(cluster, write->target, write->base_offset + is_compacted, write->base_offset + write->record_count);
        }
}

void backups_check_gaps(struct cluster *cluster)
{
    check_commits_are_saved(cluster);
    for (uint32_t p = 0; p < cluster->workload.partition_count; p++) {
        const struct workload_topic *topic = workload_topic_of(&cluster->workload, p);
        const struct saved_partition *saved = &backups_of(cluster)->partitions[p];
        if (!saved->values || topic->is_transactional) continue;
        if (!topic->is_compacted)
            check_range_is_saved(cluster, p, saved->start, saved->end);
        else if (topic_is_idempotent(topic) && !topic->is_deleted)
            history_fill_gaps(&cluster->workload.history, p, saved->values, saved->start, saved->end, "the backup (A-WHOLE)");
    }
}

/* ---- offsets ---- */

static int64_t find_saved_offset(struct cluster *cluster, const Skiff__BackupTopic *topic, const char *group, uint32_t index)
{
    for (size_t g = 0; g < topic->n_groups; g++)
        for (size_t i = 0; i < topic->groups[g]->n_offsets && slice_equal_str(pb_slice(topic->groups[g]->name), group); i++) {
            if (topic->groups[g]->offsets[i]->partition != (int32_t)index) continue;
            backups_of(cluster)->saved_offsets++;
            const Skiff__BackupOffset *saved = topic->groups[g]->offsets[i];
            return counter_of_offset(&cluster->workload, saved->offset, pb_slice(saved->metadata));
        }
    return -1;
}

/* An offset is the number of the transaction that committed it. */
static void check_offset_has_records(struct cluster *cluster, const Skiff__BackupTopic *topic, uint32_t group, uint32_t id)
{
    char name[16];
    (void)snprintf(name, sizeof name, "group%u", group);
    const int64_t offset = find_saved_offset(cluster, topic, name, id);
    txn_history_offset(&cluster->txns, group, id, offset, false, backups_of(cluster)->began_us);
    if (offset < 0 || cluster->verdict.id) return;
    const struct model_txn *txn = &cluster->txns.txns[offset];
    for (const struct model_write *write = txn->writes; write < txn->writes + txn->write_count; write++) {
        const struct saved_partition *saved = &backups_of(cluster)->partitions[write->target];
        if (write->record_count > 0 && saved->values && write->base_offset >= saved->end)
            verdict_fail(&cluster->verdict, "A-OFFSETS", "the backup has the offset of transaction %u, but not its records in partition %u",
                         txn->number, write->target);
    }
}

void backups_check_archive(struct cluster *cluster, struct job *job, const Skiff__Backup *manifest)
{
    const struct workload *workload = &cluster->workload;
    for (uint32_t p = 0; p < workload->partition_count; p++) check_saved_partition(cluster, job, manifest, p);
    const Skiff__BackupTopic *topic = workload->txns ? find_saved_topic(manifest, &workload->topics[0]) : NULL;
    for (uint32_t i = 0; topic && i < TXN_GROUPS * TXN_IDS; i++) check_offset_has_records(cluster, topic, i / TXN_IDS, i % TXN_IDS);
    /* The offsets of a topic are hidden while it is deleted. */
    topic = workload->groups && !workload->groups->topic->is_undeletable ? find_saved_topic(manifest, workload->groups->topic) : NULL;
    for (uint32_t p = 0; topic && p < GROUP_PARTITIONS; p++)
        group_history_read(workload->groups, p, find_saved_offset(cluster, topic, MEMBER_GROUP, p), backups_of(cluster)->began_us);
}

/* ---- digests ---- */

static uint32_t digest_pair(uint32_t crc, int64_t first, int64_t second)
{
    const int64_t pair[] = {first, second};
    return crc32c_extend(crc, slice_make(pair, sizeof pair));
}

static uint32_t digest_bytes(uint32_t crc, struct slice bytes)
{
    return crc32c_extend(digest_pair(crc, slice_is_null(bytes), (int64_t)bytes.n), bytes);
}

static void digest_record(struct archive_reader *reader, const struct record *record)
{
    struct record rest = *record;
    reader->crc = digest_bytes(digest_bytes(digest_pair(reader->crc, record->offset, record->timestamp), record->key), record->value);
    for (struct record_header header; record_next_header(&rest, &header);)
        reader->crc = digest_bytes(digest_bytes(reader->crc, header.key), header.value);
}

struct topic_digest backups_digest(struct cluster *cluster, struct job *job, const Skiff__BackupTopic *topic)
{
    struct archive_reader reader = {.cluster = cluster, .take = digest_record};
    uint32_t offsets = 0; /* a sum, since they have no order */
    for (size_t p = 0; p < topic->n_partitions; p++) {
        reader.crc = digest_pair(reader.crc, topic->partitions[p]->start_offset, topic->partitions[p]->end_offset);
        read_saved_partition(&reader, job, topic, p);
    }
    for (size_t g = 0; g < topic->n_groups; g++)
        for (size_t i = 0; i < topic->groups[g]->n_offsets; i++) {
            const Skiff__BackupOffset *saved = topic->groups[g]->offsets[i];
            const uint32_t crc = digest_pair(crc32c(pb_slice(topic->groups[g]->name)), saved->partition, saved->offset);
            offsets += crc32c_extend(crc, pb_slice(saved->metadata));
        }
    return (struct topic_digest){reader.crc, offsets};
}
