/* Writes the whole state of a shard to the end of its log again, so that everything before it can be deleted. This keeps the log of a
 * coordinator small without compaction. See struct group_snapshot (group_shard.h).
 *
 * A snapshot has the newest committed records of each group and its members, byte for byte, and its offsets. Reading it again changes
 * nothing, so the log may begin anywhere in it.
 *
 * A key that another batch is just writing is left out. That batch lies behind the beginning of the snapshot, and the snapshot's older
 * value would come after it. The snapshot is done only when that batch is committed. If it is refused, the snapshot has failed, because the
 * only record of that key lies before its beginning.
 *
 * A key that a transaction holds is put off until that has ended (group_staged.h). Written now, the old value would overtake the staged
 * one. Left out, it would be lost if the transaction aborts, and so would a staged offset from before the snapshot if it commits.
 *
 * The log's start moves after the snapshot is committed, so every replica that can lead has it. A replica that forgets the new start in a
 * crash begins earlier. The records there are older ones of the same keys, or of keys whose tombstones follow (G-OFFDUR).
 *
 * A lot is what is written at a time. The next lot begins when it is committed, so commits of clients wait behind one lot at most. */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/assert.h"
#include "common/mutant.h"

#define LOT_BYTES ((size_t)256 << 10) /* what fits into one record batch */

bool group_shard_can_snapshot(const struct group_shard *shard)
{
    const struct group_snapshot *snapshot = &shard->snapshot;
    if (shard->state != GROUP_SHARD_ACTIVE || snapshot->state == GROUP_SNAPSHOT_RUNNING || snapshot->pending > 0) return false;
    return shard->counters.records_skipped == 0 && shard->counters.records_malformed == 0;
}

/* ---- what is under way ---- */

/* Keys of the group's records that are on their way into the log. */
static void collect_under_way(const struct group_shard *shard, const struct group *group, struct map *keys)
{
    map_init(keys, shard->seed);
    if (group->batch_count == 0) return;
    LIST_FOR_EACH (&shard->batches, node) {
        struct group_batch *batch = CONTAINER_OF(node, struct group_batch, node);
        if (batch->group != group || batch->kind == BATCH_SNAPSHOT) continue;
        for (size_t i = 0; i < batch->append.count; i++)
            if (!map_get(keys, batch->append.records[i].key)) map_put(keys, batch->append.records[i].key, batch);
    }
}

static bool has_metadata_key(const struct map *keys, struct slice group)
{
    if (map_count(keys) == 0) return false;
    LOCAL_WRITER(w, 64);
    group_record_write_metadata_key(&w, group);
    return map_get(keys, writer_slice(&w)) != NULL;
}

/* ---- writing ---- */

struct lot {
    struct group_shard *shard;
    struct group *group;
    struct group_batch *batch; /* being filled; NULL: none */
    struct map under_way;
    size_t bytes; /* of the whole lot */
};

static void submit(struct lot *lot)
{
    struct group_snapshot *snapshot = &lot->shard->snapshot;
    if (!lot->batch) return;
    snapshot->pending++;
    snapshot->records += lot->batch->append.count;
    snapshot->bytes += writer_size(&lot->batch->bytes);
    lot->bytes += writer_size(&lot->batch->bytes);
    batch_submit(lot->shard, lot->batch, NULL);
    lot->batch = NULL;
}

static struct group_batch *batch_of(struct lot *lot)
{
    if (lot->batch && lot->batch->append.count >= GROUP_BATCH_RECORDS_MAX) submit(lot);
    if (!lot->batch) lot->batch = batch_create(lot->group, BATCH_SNAPSHOT);
    return lot->batch;
}

static void put_off_key(struct group_shard *shard, struct staged_key *key)
{
    if (!list_is_linked(&key->in_snapshot) && !MUTANT("snapshot_forgets_staged"))
        list_push_back(&shard->snapshot.put_off, &key->in_snapshot);
}

static void write_offset(struct lot *lot, const struct group_topic *topic, const struct committed_offset *offset)
{
    struct slice name = group_topic_name(topic);
    const struct group_batch *other = offset_key_find(&lot->under_way, lot->group->id, name, offset->partition);
    bool is_held = (other && other->producer_id >= 0) || staged_has(lot->group, name, offset->partition);
    if (is_held && !MUTANT("snapshot_overtakes_staged")) {
        put_off_key(lot->shard, staged_key_for(lot->shard, lot->group, name, offset->partition));
        return;
    }
    if (other && !MUTANT("snapshot_undoes_commit")) return;
    batch_copy_offset(batch_of(lot), name, offset->topic_id, offset);
}

static void write_metadata(struct lot *lot)
{
    struct group *group = lot->group;
    if (group->snapshot_serial == lot->shard->snapshot.serial) return;
    group->snapshot_serial = lot->shard->snapshot.serial;
    if (!slice_is_null(group->logged) && !has_metadata_key(&lot->under_way, group->id))
        batch_add_classic_record(batch_of(lot), group->logged);
}

static bool is_lot_full(const struct lot *lot) { return lot->bytes + (lot->batch ? writer_size(&lot->batch->bytes) : 0) >= LOT_BYTES; }

/* Returns false if the lot is full. A large record gets a batch of its own, as it had the first time. */
static bool write_records_of_type(struct lot *lot)
{
    if (!lot->group->type->snapshot_records) return true;
    MAP_FOR_EACH (lot->group->type->snapshot_records(lot->group), struct logged_record, logged) {
        if (logged->snapshot_serial == lot->shard->snapshot.serial) continue;
        if (is_lot_full(lot)) return false;
        logged->snapshot_serial = lot->shard->snapshot.serial;
        if (logged->value.n > LOT_BYTES) submit(lot);
        if (!map_get(&lot->under_way, logged->key)) batch_add_record(batch_of(lot), logged->key, logged->value);
    }
    return true;
}

/* Returns false if the lot is full: then the rest of the group comes with the next one. Topics that are written are marked by the
 * snapshot's serial, not counted, because topics may come and go between two lots. */
static bool write_topics(struct lot *lot)
{
    MAP_FOR_EACH (&lot->group->offsets.topics, struct group_topic, topic) {
        if (topic->snapshot_serial == lot->shard->snapshot.serial) continue;
        if (is_lot_full(lot)) return false;
        topic->snapshot_serial = lot->shard->snapshot.serial;
        for (uint32_t i = 0; i < group_topic_count(topic); i++) {
            struct committed_offset offset = group_topic_at(topic, i);
            write_offset(lot, topic, &offset);
        }
    }
    return true;
}

/* A group whose own tombstone is under way is skipped: that lies behind the beginning of the snapshot. */
static bool is_group_ending(struct group_shard *shard, const struct group *group)
{
    return group->is_deleting && !batch_newest(shard, group)->lacks_group_tombstone;
}

static bool write_group(struct lot *lot, struct group *group)
{
    if (is_group_ending(lot->shard, group)) return true;
    lot->group = group;
    collect_under_way(lot->shard, group, &lot->under_way);
    write_metadata(lot);
    bool is_whole = write_records_of_type(lot) && write_topics(lot);
    submit(lot);
    map_deinit(&lot->under_way);
    return is_whole;
}

static struct staged_key *first_due_key(const struct group_shard *shard)
{
    struct list_node *node = list_first(&shard->snapshot.due);
    return node ? CONTAINER_OF(node, struct staged_key, in_snapshot) : NULL;
}

/* The next transaction may hold the key by now. Then write_offset() puts it off again. */
static void write_due_key(struct lot *lot, struct staged_key *key)
{
    const struct group_topic *topic = group_offsets_topic(&key->group->offsets, key->topic);
    struct committed_offset offset;
    bool has_value = group_offsets_find(topic, key->partition, &offset);
    list_remove(&key->in_snapshot);
    staged_key_release(lot->shard, key);
    if (has_value && !is_group_ending(lot->shard, lot->group)) write_offset(lot, topic, &offset);
}

/* Writes the next keys that are due, as long as they are of this group. */
static void write_due_keys(struct lot *lot, struct group *group)
{
    lot->group = group;
    collect_under_way(lot->shard, group, &lot->under_way);
    for (struct staged_key *key; !is_lot_full(lot) && (key = first_due_key(lot->shard)) && key->group == group;) write_due_key(lot, key);
    submit(lot);
    map_deinit(&lot->under_way);
}

static void write_lot(struct group_shard *shard)
{
    struct group_snapshot *snapshot = &shard->snapshot;
    struct lot lot = {.shard = shard};
    struct list_node *node = NULL;
    while (!is_lot_full(&lot) && (node = list_first(&snapshot->groups)) != NULL)
        if (write_group(&lot, CONTAINER_OF(node, struct group, in_snapshot))) list_remove(node);
    for (const struct staged_key *key; !is_lot_full(&lot) && (key = first_due_key(shard));) write_due_keys(&lot, key->group);
    snapshot->last_token = shard->last_token;
}

/* Whether the last lot is committed, and with it the batches whose keys it left out. */
static bool is_group_settled(const struct group_shard *shard)
{
    LIST_FOR_EACH (&shard->batches, node) return CONTAINER_OF(node, struct group_batch, node)->append.token > shard->snapshot.last_token;
    return true;
}

/* ---- the steps ---- */

void on_snapshot(struct group_shard *shard)
{
    struct group_snapshot *snapshot = &shard->snapshot;
    ASSERT(group_shard_can_snapshot(shard));
    ASSERT(list_is_empty(&snapshot->groups));
    snapshot->state = GROUP_SNAPSHOT_RUNNING;
    snapshot->serial++;
    snapshot->records = snapshot->bytes = 0;
    MAP_FOR_EACH (&shard->groups, struct group, group) {
        if (group->is_committed) list_push_back(&snapshot->groups, &group->in_snapshot);
        MAP_FOR_EACH (&group->staged, struct staged_key, key) put_off_key(shard, key);
    }
    snapshot->last_token = 0;
    snapshot_go_on(shard);
}

void snapshot_on_committed(struct group_shard *shard, const struct group_batch *batch)
{
    if (batch->kind != BATCH_SNAPSHOT) return;
    ASSERT(shard->snapshot.pending > 0);
    shard->snapshot.pending--;
}

void snapshot_on_refused(struct group_shard *shard, const struct group_batch *batch)
{
    struct group_snapshot *snapshot = &shard->snapshot;
    if (batch->kind == BATCH_SNAPSHOT) {
        ASSERT(snapshot->pending > 0);
        snapshot->pending--;
    }
    if (snapshot->state != GROUP_SNAPSHOT_RUNNING) return;
    snapshot->state = GROUP_SNAPSHOT_FAILED;
    while (list_pop_front(&snapshot->groups)) continue;
    for (struct list_node *node; (node = list_pop_front(&snapshot->put_off)) || (node = list_pop_front(&snapshot->due));)
        staged_key_release(shard, CONTAINER_OF(node, struct staged_key, in_snapshot));
}

void snapshot_go_on(struct group_shard *shard)
{
    struct group_snapshot *snapshot = &shard->snapshot;
    while (snapshot->state == GROUP_SNAPSHOT_RUNNING && is_group_settled(shard)) {
        if (!list_is_empty(&snapshot->groups) || !list_is_empty(&snapshot->due))
            write_lot(shard);
        else if (list_is_empty(&snapshot->put_off))
            snapshot->state = GROUP_SNAPSHOT_DONE;
        else
            break;
    }
}
