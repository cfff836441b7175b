#include "broker/tables/round_internal.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mutant.h"

/* ---- whether the table is this topic's ---- */

static bool is_of_other_cluster(const struct table_round *round)
{
    return strcmp(round->table.state.cluster_id, round->topic.cluster_id) != 0;
}

/* A Kafka that is upgraded gives its topics their first ids. */
static bool is_of_other_log(const struct table_round *round)
{
    const char *own = MUTANT("table_ignores_topic_id") ? "" : round->table.state.topic_id;
    return is_of_other_cluster(round) || (*own && strcmp(own, round->topic.topic_id) != 0);
}

/* Only a person knows whether the other topic is a copy with the same offsets. Otherwise it is read from its start. A link, which copies to
 * another cluster, also keeps the leader epochs. They show where a copy that was behind the table has got records of its own. */
static bool adopt_other_log(struct table_round *round)
{
    struct table_state *state = &round->table.state;
    bool keeps_offsets = round->options->keeps_offsets, keeps_epochs = keeps_offsets && is_of_other_cluster(round);
    *state = table_state_copy(state, round->topic.partition_count, round->arena);
    for (int32_t p = 0; p < round->topic.partition_count; p++) {
        struct offset_range range = round->topic.partitions[p];
        struct table_partition *own = &state->partitions[p];
        if (range.end < 0) return world_fail(round->world, "partition %d has no leader", p);
        if (!keeps_epochs) own->next = keeps_offsets ? min_i64(own->next, range.end) : range.start;
        if (!keeps_epochs) own->epoch = -1;
        own->first_end = range.end;
    }
    state->partition_count = round->topic.partition_count;
    state->cluster_id = round->topic.cluster_id;
    state->topic_id = round->topic.topic_id;
    return true;
}

/* Returns NULL, or why the table waits for `skiff table resume`, and what that would do. */
static const char *find_reason_to_stop(const struct table_round *round)
{
    const struct table_view *table = &round->table;
    bool is_latest = round->options->mode == TABLE_LATEST;
    const char *effect = is_latest ? "replaces all its rows by those of the topic" : NULL, *reason = NULL;
    if (is_of_other_cluster(round)) {
        reason = ARENA_TEXT(round->arena, "the table was written from cluster %s, and this is %s", table->state.cluster_id,
                            round->topic.cluster_id);
        effect = effect ? effect
                        : "keeps the old rows, and adds all records of this topic. After a link's failover or a restore, add "
                          "--same-offsets, which goes on behind the table's rows. After a restore, do that before producers write";
    } else if (is_of_other_log(round)) {
        reason = "the topic was deleted and created again";
        effect = effect ? effect
                        : "keeps the old rows, and adds all records of the new topic. If that was restored from a backup, add "
                          "--same-offsets before producers write to it";
    } else if (table->is_state_doubtful) {
        reason = "the table was rolled back to a snapshot whose offsets are not known";
        effect = effect ? effect : "goes on at the offsets from before the rollback, and does not add the removed rows again";
    } else if (is_latest && table->has_foreign_changes && !MUTANT("table_overwrites_stranger")) {
        reason = "another engine has changed the table's rows, or has expired the snapshots that would show this. The next commit would "
                 "undo such a change";
    }
    return reason ? ARENA_TEXT(round->arena, "%s. " RESUME_ADVICE " %s", reason, round->options->topic, effect) : NULL;
}

static bool check_compaction(struct table_round *round)
{
    return round->options->mode != TABLE_LATEST || round->options->is_compacted ||
           ROUND_STOP(round,
                      "the mode latest needs cleanup.policy=compact. Compaction deletes the older records of each key; to keep them, "
                      "set iceberg.mode=append");
}

static bool check_table(struct table_round *round)
{
    const struct table_options *options = round->options;
    struct table_state *state = &round->table.state;
    if (strcmp(state->topic, options->topic) != 0)
        return ROUND_STOP(round, "its table would have the name of that of the topic %s, at %s", state->topic, round->table.location);
    if (state->mode != options->mode) {
        return ROUND_STOP(round, "the table has the mode %s, which cannot change: set that again, or drop the table at %s and resume it",
                          table_mode_names[state->mode], round->table.location);
    }
    if (!check_compaction(round)) return false;
    const char *reason = find_reason_to_stop(round);
    if (reason && !options->resumes) return ROUND_STOP(round, "%s", reason);
    round->is_resumed = reason != NULL;
    if (is_of_other_log(round) && !adopt_other_log(round)) return false;
    state->topic_id = round->topic.topic_id;
    round->is_checked = true;
    return true;
}

/* ---- the round ---- */

static bool describe_round_topic(struct table_round *round)
{
    return round->world->describe(round->world, round->options->topic, round->arena, &round->topic);
}

/* A warehouse that is not mounted looks empty. A table that began there would let retention take what the real one lacks. */
static bool check_known_table(struct table_round *round)
{
    const struct table_options *options = round->options;
    const json_t *found = round->table.loaded.metadata;
    bool is_other = found != NULL;
    if (MUTANT("table_forgets_known_table")) return true;
    if (!options->known_table || options->resumes || slice_equal_str(slice_str(doc_text(found, "table-uuid")), options->known_table))
        return true;
    table_view_deinit(&round->table);
    return ROUND_STOP(round,
                      "the table that was written so far is not there%s. Mount the warehouse, and check that all writers have the same "
                      "one. If the table is gone for good, " RESUME_ADVICE " goes on with %s",
                      is_other ? ", but another one is" : "", options->topic, is_other ? "that one" : "a new one");
}

/* The topic is described last, so its facts are never older than the offsets that another writer has committed. */
static bool open_table(struct table_round *round)
{
    if (MUTANT("table_describes_first") && !describe_round_topic(round)) return false;
    enum err err = table_view_load(round, &round->table);
    if ((err == ERR_OK || err == ERR_NOT_FOUND) && !check_known_table(round)) return false;
    if (err == ERR_NOT_FOUND) {
        if (!check_compaction(round) || !describe_round_topic(round) || !table_create(round)) return false;
        err = table_view_load(round, &round->table);
    }
    if (err == ERR_NOT_FOUND) world_fail(round->world, "the catalog does not have the table that it has just created");
    return err == ERR_OK && (MUTANT("table_describes_first") || describe_round_topic(round));
}

static enum commit_result maintain_table(struct table_round *round)
{
    const struct table_options *options = round->options;
    bool is_appended = options->mode == TABLE_APPEND;
    enum commit_result result = is_appended ? table_expire_rows(round) : COMMIT_DONE;
    if (result == COMMIT_DONE && options->maintains && is_appended && !round->is_behind) result = table_merge_files(round);
    if (result == COMMIT_DONE && options->maintains && is_appended) result = table_join_manifests(round);
    if (result == COMMIT_DONE && options->maintains) result = table_sweep(round);
    if (result == COMMIT_DONE && is_appended && !round->is_behind && !table_check_retention(round)) result = COMMIT_FAILED;
    round->lacks_maintenance = result == COMMIT_FAILED && !round->is_behind;
    if (result == COMMIT_FAILED) world_fail(round->world, "the table is up to date, but its maintenance fails: %s", round->world->reason);
    return result;
}

static bool has_all_leaders(const struct topic_facts *topic)
{
    for (int32_t p = 0; p < topic->partition_count; p++) {
        if (topic->partitions[p].end < 0) return false;
    }
    return true;
}

static bool write_table(struct table_round *round)
{
    if (!open_table(round)) return false;
    const char *why_no_leader = arena_text(round->arena, slice_str(round->world->reason));
    if (!check_table(round)) return false;
    enum commit_result result = round->options->mode == TABLE_APPEND ? table_append(round) : table_rewrite_latest(round);
    if (result == COMMIT_DONE && !has_all_leaders(&round->topic)) return world_fail(round->world, "%s", why_no_leader);
    if (result == COMMIT_DONE && !find_reason_to_stop(round)) result = maintain_table(round);
    return result != COMMIT_FAILED;
}

static void describe_table(const struct table_view *table, struct arena *arena, struct table_status *status)
{
    const struct table_state *state = &table->state;
    status->rows = manifests_count_rows(table->manifests);
    status->bad_rows = status->files = 0;
    for (size_t i = 0; i < table->manifests.count; i++) status->files += manifest_live_files(&table->manifests.at[i]);
    for (int32_t p = 0; p < state->partition_count; p++) status->bad_rows += state->partitions[p].bad_rows;
    status->missed_offsets = state->missed_offsets;
    status->doubted_ms = state->doubted_ms > 0 ? state->doubted_ms : -1;
    status->missed_ms = max_i64(state->gap_count ? state->gaps[state->gap_count - 1].noticed_ms : -1, status->doubted_ms);
    for (const struct table_gap *gap = state->gaps; gap < state->gaps + state->gap_count; gap++)
        if (gap->first == GAP_FIRST_UNKNOWN) status->diverged_ms = gap->noticed_ms;
    status->committed_ms = state->committed_ms;
    status->location = slice_str(table->location);
    status->table_id = arena_copy(arena, slice_str(doc_text(table->loaded.metadata, "table-uuid")));
}

void table_run_round(struct table_world *world, const struct table_options *options, struct table_memory *memory, struct arena *arena,
                     struct table_outcome *out)
{
    struct table_round round = {world, options, memory, arena, .began_ms = world->now_ms(world)};
    ASSERT(options->mode == TABLE_APPEND || options->mode == TABLE_LATEST);
    bool is_written = write_table(&round);
    *out = (struct table_outcome){.status = TABLE_STATUS_UNKNOWN, .is_behind = is_written && round.is_behind};
    out->lacks_maintenance = round.lacks_maintenance;
    out->status.condition = is_written ? TABLE_RUNNING : round.is_stopped ? TABLE_STOPPED : TABLE_WAITING;
    if (!is_written) out->status.reason = arena_copy(arena, slice_str(world->reason));
    if (round.table.loaded.metadata && strcmp(round.table.state.topic, options->topic) == 0)
        describe_table(&round.table, arena, &out->status);
    /* Only what the catalog has may release records in the log. A resumption that was not committed has changed the view's state. */
    bool is_committed = !round.is_resumed || MUTANT("table_releases_uncommitted");
    bool has_offsets = out->status.rows >= 0 && round.is_checked && !round.is_stopped && is_committed && !find_reason_to_stop(&round);
    if (has_offsets) out->state = memcpy(arena_alloc(arena, sizeof *out->state), &round.table.state, sizeof *out->state);
    table_view_deinit(&round.table);
}
