/* Mode latest: writes the rows of each changed partition anew. One pass finds the last offset of each key, and a second one takes those
 * records. */
#include "broker/tables/row_writer_internal.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <inttypes.h>

#define KEYS_MAX      UINT32_C(20000000) /* in one partition */
#define KEY_PARTS     256u               /* tables that grow one by one, so that growing takes little memory */
#define BYTES_PER_KEY 40u                /* a slot, with the room that its table leaves */
#define DELETED       (-1)

/* A key is known by 128 bits of hashes whose seeds no producer knows. */
struct key_slot {
    uint64_t hashes[2]; /* the second is odd, unless the slot is free */
    int64_t offset;
};

struct key_part {
    struct key_slot *slots;
    uint32_t count, capacity;
};

struct latest {
    struct log_scan scan;
    struct row_writer rows;
    uint64_t seeds[2];
    struct key_part parts[KEY_PARTS];
    uint32_t key_count;
    int32_t epoch;   /* of the last batch of the first pass */
    int64_t awaited; /* keys with a value that the second pass has not met yet */
};

/* ---- keys ---- */

static struct key_slot *probe_key_part(const struct key_part *part, const uint64_t hashes[static 2])
{
    for (uint32_t at = (uint32_t)((hashes[0] >> 32) * part->capacity >> 32);; at = at + 1 < part->capacity ? at + 1 : 0) {
        struct key_slot *slot = &part->slots[at];
        if (slot->hashes[1] == 0 || memcmp(slot->hashes, hashes, sizeof slot->hashes) == 0) return slot;
    }
}

static void grow_key_part(struct key_part *part)
{
    struct key_part larger = {.count = part->count, .capacity = part->capacity + part->capacity / 4 + 8};
    larger.slots = mem_calloc(larger.capacity, sizeof *larger.slots);
    for (uint32_t i = 0; i < part->capacity; i++) {
        if (part->slots[i].hashes[1]) *probe_key_part(&larger, part->slots[i].hashes) = part->slots[i];
    }
    mem_free(part->slots);
    *part = larger;
}

/* A new key has the offset DELETED. */
static int64_t *find_key_offset(struct latest *latest, struct slice key)
{
    const uint64_t hashes[] = {map_hash(latest->seeds[0], key), map_hash(latest->seeds[1], key) | 1};
    struct key_part *part = &latest->parts[hashes[0] % KEY_PARTS];
    if ((uint64_t)(part->count + 1) * 8 > (uint64_t)part->capacity * 7) grow_key_part(part);
    struct key_slot *slot = probe_key_part(part, hashes);
    if (slot->hashes[1] == 0) {
        *slot = (struct key_slot){{hashes[0], hashes[1]}, DELETED};
        part->count++;
        latest->key_count++;
    }
    return &slot->offset;
}

static void forget_keys(struct latest *latest)
{
    for (size_t i = 0; i < KEY_PARTS; i++) mem_free(latest->parts[i].slots);
    memset(latest->parts, 0, sizeof latest->parts);
    latest->key_count = 0;
    latest->awaited = 0;
}

/* ---- the passes ---- */

static enum take_result note_last_offset(struct log_scan *scan, int32_t partition, const struct record *record, const char *flaw)
{
    struct latest *latest = CONTAINER_OF(scan, struct latest, scan);
    if (flaw || !record->key.p) return TAKE_MORE;
    int64_t *offset = find_key_offset(latest, record->key);
    latest->awaited += (record->value.p != NULL) - (*offset != DELETED);
    *offset = record->value.p ? record->offset : DELETED;
    size_t affordable = scan->round->options->key_bytes / BYTES_PER_KEY;
    size_t most = affordable ? min_size(affordable, KEYS_MAX) : KEYS_MAX;
    if (latest->key_count <= most) return TAKE_MORE;
    ROUND_STOP(scan->round, "partition %d has more than %zu keys, which is too many for the mode latest: %s", partition, most,
               most < KEYS_MAX ? "raise iceberg.worker.bytes" : "use append");
    return TAKE_FAILED;
}

/* The cleaner may have removed these offsets for a record beyond the end, whose key would then be missing. */
static void extend_first_pass(struct log_scan *scan, int32_t partition, int64_t, int64_t)
{
    struct scan_cursor *cursor = &scan->cursors[partition];
    if (MUTANT("table_keeps_end_despite_cleaning")) return;
    scan->round->topic.partitions[partition].end = cursor->end = max_i64(cursor->end, cursor->stable_end);
}

/* A record without a key is a row of its own. */
static enum take_result take_last_record(struct log_scan *scan, int32_t partition, const struct record *record, const char *flaw)
{
    struct latest *latest = CONTAINER_OF(scan, struct latest, scan);
    if (!flaw && record->key.p) {
        if (*find_key_offset(latest, record->key) != record->offset) return TAKE_MORE;
        latest->awaited--;
    }
    enum take_result result = row_writer_add(&latest->rows, partition, record, flaw);
    return result != TAKE_ENOUGH ? result : row_writer_flush(&latest->rows) ? TAKE_MORE : TAKE_FAILED;
}

static bool run_pass(struct latest *latest, int32_t partition, bool is_first)
{
    struct log_scan *scan = &latest->scan;
    struct offset_range range = scan->round->topic.partitions[partition];
    scan->take = is_first ? note_last_offset : take_last_record;
    scan->skip = is_first ? extend_first_pass : NULL;
    scan->blocked_reason[0] = 0;
    log_scan_aim(scan, (struct log_position){partition, -1, range.start}, range.end);
    bool is_read = log_scan_run(scan) && (scan->cursors[partition].diverged_at < 0 ||
                                          world_fail(scan->round->world, "partition %d has lost records meanwhile", partition));
    if (is_first) latest->epoch = scan->cursors[partition].position.epoch;
    log_scan_aim(scan, (struct log_position){partition, -1, 0}, 0);
    return is_read;
}

/* If the cleaner has removed a key's record between the passes, the key would be missing. */
static bool write_partition(struct latest *latest, int32_t partition, struct manifest_entries *files)
{
    bool is_written = run_pass(latest, partition, true) && run_pass(latest, partition, false);
    if (is_written && latest->awaited != 0 && !MUTANT("table_misses_cleaned_key"))
        is_written = world_fail(latest->scan.round->world, "the cleaner has changed partition %d while it was read", partition);
    is_written = row_writer_flush(&latest->rows) && is_written;
    *files = latest->rows.files;
    latest->rows.files = (struct manifest_entries){0};
    forget_keys(latest);
    return is_written;
}

/* ---- the commit ---- */

static bool has_other_value_field(const struct table_round *round)
{
    const char *wanted = round->options->value_field;
    return round->table.state.sequence > 0 && strcmp(round->table.state.value_field, wanted ? wanted : "") != 0;
}

/* Another engine's files may mix partitions, so all are written anew. */
static bool needs_whole_rewrite(const struct table_round *round)
{
    const struct table_view *table = &round->table;
    for (size_t i = 0; i < table->manifests.count; i++) {
        if (manifest_live_files(&table->manifests.at[i]) > 0 && table_file_name(table, table->manifests.at[i].path).kind != FILE_PARTITION)
            return true;
    }
    return round->is_resumed || has_other_value_field(round);
}

/* After an unclean election a log may have the same end as before, but other records. So it is unchanged only if its leader says so. */
static const bool *find_changed_partitions(struct table_round *round, const struct table_state *state)
{
    struct log_scan scan;
    log_scan_init(&scan, round);
    bool *is_changed = arena_calloc(round->arena, scan.count, sizeof *is_changed);
    for (int32_t p = 0; p < round->topic.partition_count; p++) {
        const struct table_partition *own = &state->partitions[p];
        int64_t end = round->topic.partitions[p].end;
        is_changed[p] = end >= 0 && end != own->next;
        if (!is_changed[p]) log_scan_aim(&scan, (struct log_position){p, own->epoch, own->next}, end);
    }
    (void)log_scan_run(&scan);
    for (size_t p = 0; p < scan.count; p++) is_changed[p] |= scan.cursors[p].is_unconfirmed || scan.cursors[p].diverged_at >= 0;
    return is_changed;
}

/* `is_written` is NULL if all are. */
static bool drop_old_manifests(struct table_round *round, struct table_change *change, const bool *is_written)
{
    for (size_t i = 0; i < round->table.manifests.count; i++) {
        struct file_name name = table_file_name(&round->table, round->table.manifests.at[i].path);
        bool is_replaced =
            !is_written || (name.kind == FILE_PARTITION && name.first < round->topic.partition_count && is_written[name.first]);
        if (is_replaced && manifest_live_files(&round->table.manifests.at[i]) > 0 && !table_change_drop(round, change, i, NULL))
            return false;
    }
    return true;
}

/* Returns NULL, or why a partition is left as it is. `is_changed` is NULL if all must be written. */
static const char *write_partitions(struct latest *latest, struct table_change *change, const bool *is_changed, bool *is_written)
{
    struct table_round *round = latest->scan.round;
    const char *reason = NULL;
    for (int32_t p = 0; p < round->topic.partition_count && latest->scan.result == TAKE_MORE && !latest->rows.has_failed; p++) {
        struct new_manifest manifest = {.name = {FILE_PARTITION, .first = p}};
        if (round->topic.partitions[p].end < 0 && !is_changed) return ARENA_TEXT(round->arena, "partition %d has no leader", p);
        if (is_changed && !is_changed[p]) continue;
        is_written[p] = write_partition(latest, p, &manifest.entries);
        if (!is_written[p]) reason = arena_text(round->arena, slice_str(round->world->reason));
        if (!is_written[p]) continue;
        table_skip_deleted(round, &change->state, p);
        change->state.partitions[p].next = round->topic.partitions[p].end;
        change->state.partitions[p].epoch = latest->epoch;
        change->state.partitions[p].bad_rows = latest->rows.bad_rows[p];
        table_change_add(round, change, manifest);
    }
    return reason;
}

enum commit_result table_rewrite_latest(struct table_round *round)
{
    struct table_change change = table_change_begin(round, "overwrite");
    bool has_changed = round->is_resumed || has_other_value_field(round), takes_all = needs_whole_rewrite(round), has_written = false;
    const bool *is_changed = find_changed_partitions(round, &change.state);
    for (int32_t p = 0; p < round->topic.partition_count; p++) has_changed |= is_changed[p];
    if (!has_changed) return COMMIT_DONE;
    change.state.value_field = round->options->value_field ? round->options->value_field : "";
    struct latest *latest = mem_alloc(sizeof *latest);
    bool *is_written = arena_calloc(round->arena, (size_t)round->topic.partition_count, sizeof *is_written);
    for (size_t i = 0; i < 2; i++) latest->seeds[i] = round->world->random(round->world);
    log_scan_init(&latest->scan, round);
    row_writer_init(&latest->rows, round);
    const char *reason = write_partitions(latest, &change, takes_all ? NULL : is_changed, is_written);
    row_writer_deinit(&latest->rows);
    mem_free(latest);
    for (int32_t p = 0; p < round->topic.partition_count; p++) has_written |= is_written[p];
    enum commit_result result = COMMIT_FAILED;
    if (has_written && !(reason && takes_all) && drop_old_manifests(round, &change, takes_all ? NULL : is_written))
        result = table_commit(round, &change);
    if (reason) world_fail(round->world, "%s", reason);
    return reason ? COMMIT_FAILED : result;
}
