/* Checks the directory of one partition: what the names of its files say, the small files, and the segments in their order. */
#include "broker/cli/offline/audit_internal.h"
#include "broker/cli/offline/dump_internal.h"
#include "broker/storage/log/abort_index.h"
#include "broker/storage/log/log_clean.h"
#include "broker/storage/log/producer_state.h"
#include "common/checked.h"
#include "common/str.h"

#include <errno.h>
#include <sys/stat.h>

#define OFFSET_DIGITS 20

/* The offset in a name such as 00000000000000000007.log; -1 for other names. */
static int64_t offset_in_name(const char *name, const char *suffix)
{
    int64_t offset = -1;
    bool is_such = strspn(name, "0123456789") == OFFSET_DIGITS && strcmp(name + OFFSET_DIGITS, suffix) == 0;
    return is_such && str_parse_i64(slice_make(name, OFFSET_DIGITS), &offset) ? offset : -1;
}

int64_t audit_partition_bytes(const char *path)
{
    const char **names = NULL;
    int64_t bytes = -1;
    LOCAL_ARENA(arena, SIZE_MAX);
    for (int error = audit_list(&arena, path, &names); !error && *names; names++) {
        struct stat status;
        if (strcmp(*names, CHECKPOINT_PARTITION) == 0) bytes = max_i64(bytes, 0);
        if (offset_in_name(*names, ".log") >= 0 && stat(audit_join(&arena, path, *names), &status) == 0)
            bytes = saturating_add_i64(max_i64(bytes, 0), status.st_size);
    }
    return bytes;
}

/* Returns false if the segments are in the middle of a change. */
static bool read_audited_names(struct audit_partition *partition, const char **names)
{
    struct audit *audit = partition->audit;
    for (; *names; names++) {
        const char *suffix = strrchr(*names, '.');
        partition->is_skiffs |= strncmp(*names, GENERATION_PREFIX, strlen(GENERATION_PREFIX)) == 0;
        partition->gaps_end = max_i64(partition->gaps_end, plog_gaps_end_of_name(*names));
        if (strcmp(*names, RECOVERY_LIMIT_FILE) == 0) partition->recovery_point = partition->high_watermark = 0; /* the log was cut */
        if (!suffix || strcmp(suffix, ".swap") != 0) continue;
        audit_report(audit, AUDIT_UNSETTLED, audit_whole(audit_join(&partition->arena, partition->path, *names)),
                     "a swap of segments is unfinished, so the partition is left out: a start of the node finishes it");
        audit->has_failed |= audit->wants_rebuild;
        return false;
    }
    /* Kafka does not note in a partition's directory whether it has compacted it. */
    if (!partition->is_skiffs) partition->gaps_end = INT64_MAX;
    partition->settled_end = partition->is_clean ? INT64_MAX : partition->recovery_point;
    return true;
}

/* ---- small files ---- */

static const char *fault_of_epochs(struct audit_partition *partition, struct slice bytes)
{
    return bytes.n == 0 || epoch_cache_parse(&partition->epochs, bytes)
               ? NULL
               : "it is no list of rising epochs; a start reads the batches instead";
}

static const char *fault_of_topic_id(struct audit_partition *, struct slice bytes)
{
    struct uuid id;
    return partition_metadata_parse(bytes, &id) ? NULL : "it has no topic id; copy it from another partition or replica of the topic";
}

static const char *fault_of_snapshot(struct audit_partition *, struct slice bytes)
{
    struct producer_state producers;
    producer_state_init(&producers, 0);
    bool is_good = producer_snapshot_parse(&producers, bytes, 0);
    producer_state_deinit(&producers);
    return is_good ? NULL : "its CRC or an entry is wrong; a start uses an older snapshot or the batches instead";
}

static const char *fault_of_transactions(struct audit_partition *, struct slice bytes)
{
    return bytes.n % DUMP_ABORTED_ENTRY_BYTES == 0 ? NULL : "it ends in the middle of an entry";
}

/* The file is settled if the log is at `offset`. */
static void audit_small_file(struct audit_partition *partition, const char *name, int64_t offset,
                             const char *(*fault_of)(struct audit_partition *, struct slice))
{
    struct slice bytes;
    if (offset < 0 || offset >= partition->settled_end) return;
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *path = audit_join(&arena, partition->path, name);
    int error = audit_read(&arena, path, &bytes);
    const char *fault = error ? strerror(error) : fault_of(partition, bytes);
    if (fault && error != ENOENT) audit_report(partition->audit, AUDIT_DAMAGE, audit_whole(path), "%s", fault);
}

/* A running node, or a crash, may leave the two files of the last segment apart for a moment, and so may a cleaning. */
static void audit_seal(struct audit_partition *partition, const char *name)
{
    struct slice seal = SLICE_NULL, entries = SLICE_NULL;
    int64_t base_offset = offset_in_name(name, SEAL_SUFFIX);
    if (base_offset < 0) return;
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *path = (const char *)arena_printf(&arena, "%s/%020lld" ABORTS_SUFFIX, partition->path, (long long)base_offset).p;
    int error = audit_read(&arena, audit_join(&arena, partition->path, name), &seal);
    if (!error) error = audit_read(&arena, path, &entries);
    if (error || abort_seal_end(seal, entries, base_offset) < 0)
        audit_report(partition->audit, partition->is_clean ? AUDIT_DAMAGE : AUDIT_UNSETTLED, audit_whole(path),
                     "%s; the node makes it again from the batches before it uses it",
                     error ? strerror(error) : "it does not fit its seal");
}

static void audit_small_files(struct audit_partition *partition, const char **names)
{
    audit_small_file(partition, LEADER_EPOCH_FILE, 0, fault_of_epochs);
    audit_small_file(partition, CHECKPOINT_PARTITION, 0, fault_of_topic_id);
    for (; *names; names++) {
        audit_small_file(partition, *names, offset_in_name(*names, ".snapshot"), fault_of_snapshot);
        audit_small_file(partition, *names, offset_in_name(*names, ".txnindex"), fault_of_transactions);
        audit_seal(partition, *names);
    }
}

/* ---- segments ---- */

static const char **find_segment_name(const char **names)
{
    while (*names && offset_in_name(*names, ".log") < 0) names++;
    return names;
}

static void audit_segments(struct audit_partition *partition, const char **names)
{
    names = find_segment_name(names);
    partition->next_offset = *names ? offset_in_name(*names, ".log") : partition->log_start;
    for (const char **next = NULL; *names; names = next) {
        next = find_segment_name(names + 1);
        audit_segment(partition, audit_join(&partition->arena, partition->path, *names), offset_in_name(*names, ".log"),
                      *next ? offset_in_name(*next, ".log") : -1);
    }
    /* After a crash, records below the high watermark may be in the journal alone. */
    int64_t flushed_end = max_i64(partition->recovery_point, partition->is_clean ? partition->high_watermark : 0);
    if (!partition->is_after_fault && partition->next_offset < flushed_end)
        audit_report(partition->audit, AUDIT_DAMAGE, (struct audit_place){partition->path, -1, partition->next_offset},
                     "the log ends here, but everything below offset %lld had been flushed", (long long)flushed_end);
}

void audit_partition(struct audit_partition *partition)
{
    const char **names = NULL;
    partition->epoch = -1;
    arena_init(&partition->arena, SIZE_MAX);
    epoch_cache_init(&partition->epochs);
    int error = audit_list(&partition->arena, partition->path, &names);
    if (error && (error != ENOENT || !partition->is_in_use))
        audit_report(partition->audit, AUDIT_DAMAGE, audit_whole(partition->path), "cannot list it: %s", strerror(error));
    if (!error && read_audited_names(partition, names)) {
        partition->audit->partitions++;
        audit_small_files(partition, names);
        audit_segments(partition, names);
    }
    epoch_cache_deinit(&partition->epochs);
    arena_deinit(&partition->arena);
}
