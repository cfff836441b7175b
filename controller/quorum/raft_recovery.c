#include "controller/quorum/raft_recovery.h"

#include "common/checked.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "controller/metadata/salvage.h"
#include "controller/metadata/snapshot.h"
#include "controller/quorum/raft_store_internal.h"

#define TERMS_OF_GENERATION INT64_C(20000000) /* room for an election a minute for 30 years */

enum err raft_recovery_open(struct raft_recovery *recovery, struct env *env, const struct raft_node_config *config)
{
    *recovery = (struct raft_recovery){0};
    struct raft_store_recovered *found = &recovery->found;
    struct raft_store_callbacks none = {0}; /* nothing is queued, so none is called */
    enum err err = raft_store_open(env, config->directory, config->node_id, UUID_ZERO, &none, &recovery->store, found);
    if (err != ERR_OK) return err;
    struct raft_config idle = {
        .self = {found->identity.node_id, found->identity.directory_id}, .seed_count = 1, .heartbeat_us = 1, .fetch_timeout_us = 2};
    recovery->raft = raft_create(&idle, &found->raft, 0, 0);
    recovery->addresses = raft_addresses_create(config, recovery->raft);
    if (found->snapshot_bytes) recovery->state = raft_addresses_take_from(recovery->addresses, buf_slice(found->snapshot_bytes));
    raft_addresses_read_log(recovery->addresses, found->raft.snapshot.index, 0);
    if (raft_last_index(recovery->raft) > 0) return ERR_OK;
    raft_recovery_close(recovery);
    return ERR_NOT_FOUND;
}

struct uuid raft_recovery_directory_id(const struct raft_recovery *recovery) { return recovery->found.identity.directory_id; }

enum err raft_recovery_replay(const struct raft_recovery *recovery, struct image *image, char why[static REPLAY_ERROR_MAX])
{
    struct image_delta delta;
    int64_t from = recovery->found.raft.snapshot.index;
    image_delta_init(&delta, image);
    enum err err = from > 0 ? snapshot_load(image, recovery->state, from, &delta, why) : ERR_OK;
    for (int64_t index = from + 1; err == ERR_OK && index <= raft_last_index(recovery->raft); index++) {
        const struct raft_entry *entry = raft_entry_at(recovery->raft, index);
        image_delta_clear(&delta, image);
        err = image_replay(image, entry->type == RAFT_ENTRY_DATA ? buf_slice(entry->bytes) : SLICE_NULL, index, &delta, why);
    }
    image_delta_deinit(&delta);
    return err;
}

uint32_t raft_recovery_next_generation(const struct raft_recovery *recovery)
{
    const struct raft_hard_state *hard = &recovery->found.raft.hard_state;
    int64_t witnessed = min_i64(hard->rollback.highest_index / RAFT_GENERATION_INDEXES, RAFT_GENERATIONS_MAX);
    return (uint32_t)max_i64(hard->generation.number, witnessed) + 1;
}

void raft_recovery_salvage(const struct raft_recovery *recovery, const struct raft_recovery *source, struct image *image,
                           struct node_ids lost, const struct config *file)
{
    /* More than one generation has passed if the source has only heard of the last one. */
    int64_t next = min_i64(raft_recovery_next_generation(recovery), RAFT_GENERATIONS_MAX);
    image_salvage(image, (int32_t)max_i64(next - raft_last_index(source->raft) / RAFT_GENERATION_INDEXES, 1), lost, file);
    const struct raft_rollback *rollback = raft_rollback(recovery->raft);
    if (!rollback) return;
    bool has_original = raft_rollback(source->raft) && raft_has_original(source->raft);
    image_salvage_rollback(image, &rollback->diverged, rollback->keeper.has_original && !has_original, lost);
}

static enum err write_first_snapshot(struct raft_store *store, const struct raft_snapshot *snapshot, struct slice state)
{
    struct store_snapshot_writer *writer = &store->own.writer;
    enum err err = store_snapshot_begin(writer, snapshot);
    if (err == ERR_OK) err = store_snapshot_append(writer, state);
    if (err == ERR_OK) err = store_snapshot_end(writer);
    return err == ERR_OK ? env_commit_wait(store->env, &writer->file, 1, NULL, 0) : err;
}

static enum err begin_generation(struct raft_store *store, const struct raft_hard_state *hard, const struct raft_snapshot *snapshot,
                                 struct slice state)
{
    const char *directory = store->directory;
    /* The snapshot is written before the generation and named after it, so that a full volume changes nothing. */
    enum err err = write_first_snapshot(store, snapshot, state);
    if (err == ERR_OK) err = store_state_write(&store->state, hard);
    if (err == ERR_OK) err = env_commit_wait(store->env, &store->state.file, 1, NULL, 0);
    if (err == ERR_OK) err = store_snapshot_rename(&store->own.writer);
    return err == ERR_OK ? env_commit_wait(store->env, NULL, 0, &directory, 1) : err;
}

enum err raft_recovery_commit(struct raft_recovery *recovery, struct slice state)
{
    struct raft_store *store = recovery->store;
    const struct raft_hard_state *before = &recovery->found.raft.hard_state;
    uint32_t number = raft_recovery_next_generation(recovery);
    if (number > RAFT_GENERATIONS_MAX) return ERR_LIMIT;
    struct raft_hard_state hard = {.term = max_i64(number * TERMS_OF_GENERATION, before->term + 1),
                                   .vote = RAFT_NO_MEMBER,
                                   .cluster_id = before->cluster_id,
                                   .generation = {number, (uint32_t)env_random64(store->env)}};
    struct raft_snapshot snapshot = {
        .index = max_i64(number * RAFT_GENERATION_INDEXES, raft_last_index(recovery->raft) + 1),
        .term = hard.term,
        .size = (int64_t)state.n,
        .membership.current = {1, {{store->state.identity.node_id, store->state.identity.directory_id}}},
    };
    return begin_generation(store, &hard, &snapshot, state);
}

void raft_recovery_close(struct raft_recovery *recovery)
{
    raft_addresses_destroy(recovery->addresses);
    raft_destroy(recovery->raft);
    raft_store_close(recovery->store);
    buf_unref(recovery->found.snapshot_bytes);
    mem_free(recovery->found.raft.entries);
}

static uint32_t tag_of_planting(const struct raft_planting *planting, struct slice bytes)
{
    uint32_t tag = crc32c(bytes);
    for (uint32_t i = 0; i < planting->voters.count; i++) tag = crc32c_extend(tag, MAP_KEY(&planting->voters.voters[i].directory_id));
    return tag;
}

enum err raft_recovery_plant(struct env *env, const char *directory, const struct raft_planting *planting)
{
    struct raft_store *store = NULL;
    struct raft_store_recovered found;
    struct raft_store_callbacks none = {0};
    enum err err = raft_store_open(env, directory, planting->self.id, UUID_ZERO, &none, &store, &found);
    if (err != ERR_OK) return err;
    ASSERT(found.identity.is_new);
    store->state.identity.directory_id = planting->self.directory_id;
    struct buf *bytes = raft_addresses_put_given(planting->addresses, planting->voters.count, planting->state);
    struct raft_hard_state hard = {.term = TERMS_OF_GENERATION,
                                   .vote = RAFT_NO_MEMBER,
                                   .cluster_id = planting->cluster_id,
                                   .generation = {1, tag_of_planting(planting, buf_slice(bytes))}};
    struct raft_snapshot snapshot = {
        .index = RAFT_GENERATION_INDEXES, .term = hard.term, .size = (int64_t)bytes->size, .membership.current = planting->voters};
    err = begin_generation(store, &hard, &snapshot, buf_slice(bytes));
    buf_unref(bytes);
    raft_store_forget(&found);
    raft_store_close(store);
    return err;
}
