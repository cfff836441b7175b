/* K-KEPT and K-LOG (mistakes.h), by the bytes on all disks. */
#include "tests/sim/cluster/cluster.h"

#include "broker/storage/log/journal.h"

enum fate { FATE_ACKED = 1, FATE_LOST = 2 };
enum copy {
    COPY_IN_LOG = 1,
    COPY_SET_ASIDE = 2,
    COPY_IN_JOURNAL = 4 /* after a power cut this may be the only one */
};

static uint8_t *flags_of(struct record_flags *flags, uint64_t value)
{
    ASSERT(record_partition(value) < WORKLOAD_PARTITIONS_MAX && record_client(value) < WORKLOAD_CLIENTS_MAX);
    ASSERT(record_number(value) < MISTAKE_RECORDS_MAX);
    return &flags->of[record_partition(value)][record_client(value)][record_number(value)];
}

void copies_on_acked(void *cluster, uint64_t value)
{
    struct cluster_mistakes *mistakes = &((struct cluster *)cluster)->mistakes;
    *flags_of(&mistakes->fates, value) |= FATE_ACKED;
    mistakes->acked_count++;
}

/* ---- reading the disks ---- */

static bool path_ends_with(const char *path, const char *ending)
{
    return strlen(path) >= strlen(ending) && strcmp(path + strlen(path) - strlen(ending), ending) == 0;
}

static void scan_batch(struct record_flags *copies, const struct record_batch *batch, enum copy kind)
{
    struct record_iterator it;
    enum err err = record_iterator_init(&it, batch, 1 << 20);
    ASSERT(err == ERR_OK);
    for (struct record record; record_iterator_next(&it, &record);) *flags_of(copies, record_identity(&record)) |= (uint8_t)kind;
    record_iterator_deinit(&it);
}

static void scan_batches(struct record_flags *copies, struct slice bytes, enum copy kind)
{
    struct record_batch batch;
    while (record_batch_parse(bytes, &batch) == ERR_OK && record_batch_is_crc_valid(&batch)) {
        scan_batch(copies, &batch, kind);
        bytes = slice_make(bytes.p + record_batch_size(&batch), bytes.n - record_batch_size(&batch));
    }
}

/* Directories that are being deleted or filled by a move do not count, nor does what follows a torn batch. */
static void scan_segment(void *context, const char *path, struct slice bytes)
{
    if (!path_ends_with(path, ".log") || strstr(path, "-delete/") || strstr(path, "-future/")) return;
    if (strstr(path, "-stray/"))
        scan_batches(context, bytes, COPY_SET_ASIDE);
    else if (strstr(path, "/topic"))
        scan_batches(context, bytes, COPY_IN_LOG);
}

static void scan_journal(void *context, const char *path, struct slice bytes)
{
    struct journal_identity identity;
    struct journal_contents contents;
    if (!path_ends_with(path, "/" JOURNAL_FILE) || !journal_read_identity(bytes, &identity)) return;
    journal_contents_parse(&contents, bytes, identity);
    for (size_t i = 0; i < contents.count; i++) scan_batches(context, contents.entries[i].batches, COPY_IN_JOURNAL);
    journal_contents_deinit(&contents);
}

static void scan_disks(struct cluster *cluster, struct record_flags *copies)
{
    memset(copies, 0, sizeof *copies);
    for (uint32_t i = cluster->workload.first_broker; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        sim_disk_each_file(node->node, scan_segment, copies);
        sim_disk_each_file(node->node, scan_journal, copies);
    }
}

/* ---- verdicts ---- */

void copies_before_fault(struct cluster *cluster) { scan_disks(cluster, &cluster->mistakes.before); }

void copies_after_fault(struct cluster *cluster)
{
    struct cluster_mistakes *mistakes = &cluster->mistakes;
    uint8_t *fates = (uint8_t *)&mistakes->fates;
    const uint8_t *before = (const uint8_t *)&mistakes->before, *after = (const uint8_t *)&mistakes->after;
    scan_disks(cluster, &mistakes->after);
    for (size_t i = 0; i < sizeof mistakes->fates; i++) {
        bool has_survived = before[i] == COPY_IN_JOURNAL ? after[i] != 0 : (after[i] & ~COPY_IN_JOURNAL) != 0;
        if (before[i] && !has_survived) fates[i] |= FATE_LOST;
    }
}

static void check_copies_of(struct cluster *cluster, uint64_t value, bool must_be_in_log)
{
    struct cluster_mistakes *mistakes = &cluster->mistakes;
    uint8_t fate = *flags_of(&mistakes->fates, value), copies = *flags_of(&mistakes->after, value) & (COPY_IN_LOG | COPY_SET_ASIDE);
    if (!(fate & FATE_ACKED) || (copies & COPY_IN_LOG)) return;
    if (copies && !must_be_in_log)
        mistakes->counts.saved++;
    else if (fate & FATE_LOST)
        mistakes->counts.lost++;
    else
        verdict_fail(&cluster->verdict, copies ? "K-LOG" : "K-KEPT",
                     "partition %u: record %u of client %u was acknowledged, outlasted the faults, and is %s", record_partition(value),
                     record_number(value), record_client(value), copies ? "only set aside" : "on no disk");
}

void copies_check(struct cluster *cluster, bool must_be_in_log)
{
    struct mistake_counts *counts = &cluster->mistakes.counts;
    counts->lost = counts->saved = 0;
    scan_disks(cluster, &cluster->mistakes.after);
    for (uint32_t partition = 0; partition < cluster->workload.partition_count; partition++)
        for (uint32_t client = 0; client < cluster->workload.client_count; client++)
            for (uint32_t number = 0; number < MISTAKE_RECORDS_MAX; number++)
                check_copies_of(cluster, record_value(client, partition, number), must_be_in_log);
}
