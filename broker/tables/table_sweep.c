/* Deletes the files that Skiff has written for a table and that no snapshot refers to.
 *
 * Such a file may also belong to a writer that is about to commit. So the sweep lists first, then commits, and deletes only what it had
 * listed. Each writer of such a file has loaded the table before that commit, and so its own commit fails. No clock is trusted for that:
 * the age of a day, or of an hour, only spares queries that are still running. */
#include "broker/tables/round_internal.h"

#include "broker/tables/folder_catalog.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define YOUNG_FILES_MIN 16u
#define CANDIDATES_MAX  500000u /* the newest ones wait for a later sweep */

struct sweep {
    struct table_round *round;
    struct arena arena;
    struct map unused;       /* the last part of a key -> the key */
    struct map old_versions; /* likewise */
    struct map read;         /* paths of lists and manifests */
    int64_t highest_version; /* that was listed */
};

static bool note_candidate(void *user, struct slice key)
{
    struct sweep *sweep = user;
    const struct table_view *table = &sweep->round->table;
    struct file_name name = table_file_name(table, key);
    int64_t version = folder_catalog_version_of(key);
    bool is_old_version = version > 0 && version <= table->loaded.version - KEPT_VERSIONS;
    sweep->highest_version = max_i64(sweep->highest_version, version);
    struct map *candidates = is_old_version ? &sweep->old_versions : &sweep->unused;
    /* In mode latest each commit leaves a copy of the table behind, so a day would keep 1,440 of them. */
    int64_t spared_ms = str_begins_with(key, "data/") && table->state.mode == TABLE_APPEND ? DAY_MS : HOUR_MS;
    if (!is_old_version && (name.kind == FILE_FOREIGN || name.created_ms > sweep->round->began_ms - spared_ms)) return true;
    char *copy = arena_text(&sweep->arena, key);
    if (!map_get(candidates, path_last_part(key))) map_put(candidates, path_last_part(slice_str(copy)), copy);
    return map_count(candidates) < CANDIDATES_MAX;
}

/* Returns false if the file was met before. */
static bool spare_metadata_file(struct sweep *sweep, struct slice path)
{
    if (map_get(&sweep->read, path)) return false;
    map_put(&sweep->read, arena_copy(&sweep->arena, path), sweep);
    (void)map_remove(&sweep->unused, path_last_part(path));
    return true;
}

static bool spare_files_of_snapshot(struct sweep *sweep, const json_t *snapshot, struct arena *scratch)
{
    struct table_round *round = sweep->round;
    struct manifests manifests;
    if (!spare_metadata_file(sweep, slice_str(doc_text(snapshot, "manifest-list")))) return true;
    if (!table_read_list(round->world, round->table.location, snapshot, scratch, &manifests)) return false;
    for (size_t i = 0; i < manifests.count; i++) {
        struct manifest_entries entries = {0};
        struct arena_mark mark = arena_mark(scratch);
        if (!spare_metadata_file(sweep, manifests.at[i].path) || manifests.at[i].has_deletes) continue;
        if (!table_read_manifest(round, &manifests.at[i], scratch, &entries, NULL)) return false;
        for (size_t at = 0; at < entries.count; at++) (void)map_remove(&sweep->unused, path_last_part(entries.at[at].path));
        arena_rewind(scratch, mark);
    }
    return true;
}

static bool spare_referenced_files(struct sweep *sweep)
{
    const json_t *metadata = sweep->round->table.loaded.metadata, *snapshots = doc_get(metadata, "snapshots");
    bool is_read = true;
    for (size_t i = 0; is_read && i < doc_size(snapshots) && map_count(&sweep->unused) > 0; i++) {
        if (MUTANT("table_sweeps_old_snapshots") && doc_at(snapshots, i) != metadata_current_snapshot(metadata)) continue;
        LOCAL_ARENA(scratch, SIZE_MAX);
        is_read = spare_files_of_snapshot(sweep, doc_at(snapshots, i), &scratch);
    }
    return is_read;
}

static bool delete_table_files(struct table_round *round, const struct map *keys)
{
    MAP_FOR_EACH (keys, const char, key)
        if (!table_delete_file(round, key)) return false;
    return true;
}

/* The sweep's own commit leaves an unused list behind. Without this check an idle table would get a commit every hour. */
static bool is_sweep_worth_commit(const struct sweep *sweep)
{
    MAP_FOR_EACH (&sweep->unused, const char, key)
        if (table_file_name(&sweep->round->table, slice_str(key)).created_ms <= sweep->round->began_ms - DAY_MS) return true;
    return map_count(&sweep->unused) >= YOUNG_FILES_MIN;
}

/* If the folder was removed since the table was loaded, the listed files are those of a new table with low numbers. */
static bool delete_old_versions(struct sweep *sweep)
{
    MAP_FOR_EACH (&sweep->old_versions, const char, key) {
        if (folder_catalog_version_of(slice_str(key)) > sweep->highest_version - KEPT_VERSIONS)
            (void)map_remove(&sweep->old_versions, path_last_part(slice_str(key)));
    }
    return delete_table_files(sweep->round, &sweep->old_versions);
}

static enum commit_result run_sweep(struct sweep *sweep)
{
    struct table_round *round = sweep->round;
    if (world_list(round->world, round->table.location, "data/", "", note_candidate, sweep) != ERR_OK ||
        world_list(round->world, round->table.location, "metadata/", "", note_candidate, sweep) != ERR_OK || !delete_old_versions(sweep) ||
        !spare_referenced_files(sweep))
        return COMMIT_FAILED;
    if (!is_sweep_worth_commit(sweep) || MUTANT("table_never_sweeps")) return COMMIT_DONE;
    struct table_change fence = table_change_begin(round, "append");
    enum commit_result result = MUTANT("table_sweeps_without_commit") ? COMMIT_DONE : table_commit(round, &fence);
    if (result != COMMIT_DONE) return result;
    return spare_referenced_files(sweep) && delete_table_files(round, &sweep->unused) ? COMMIT_DONE : COMMIT_FAILED;
}

enum commit_result table_sweep(struct table_round *round)
{
    struct sweep sweep = {.round = round};
    bool is_due = round->began_ms >= round->memory->sweep_ms || round->began_ms < round->memory->sweep_ms - HOUR_MS;
    if (!is_due || !table_may_delete(round)) return COMMIT_DONE;
    struct table_change expiry = table_change_begin(round, NULL);
    enum commit_result result = table_has_expired_snapshots(round) ? table_commit(round, &expiry) : COMMIT_DONE;
    if (result != COMMIT_DONE) return result;
    arena_init(&sweep.arena, SIZE_MAX);
    map_init(&sweep.unused, 0);
    map_init(&sweep.old_versions, 0);
    map_init(&sweep.read, 0);
    result = run_sweep(&sweep);
    if (result == COMMIT_DONE) round->memory->sweep_ms = round->began_ms + HOUR_MS;
    map_deinit(&sweep.read);
    map_deinit(&sweep.old_versions);
    map_deinit(&sweep.unused);
    arena_deinit(&sweep.arena);
    return result;
}
