/* `skiff adopt` and `skiff export-kafka`: give the directories of a stopped node to the other program (docs/operate/migrate.md).
 * The course of a migration, in either direction: read, check, report, and only then write. */
#include "broker/cli/command/options.h"
#include "broker/cli/migrate/migration_internal.h"
#include "broker/process/config_file.h"
#include "common/array.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "controller/metadata/snapshot.h"
#include "controller/quorum/raft_addresses.h"
#include "proto/pb.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

void migration_put_state(struct migration *migration, Skiff__Handover *own, const struct image *image)
{
    LOCAL_WRITER(state, 4096);
    snapshot_write(image, &state);
    own->state = handover_bytes(&migration->arena, writer_slice(&state));
    own->cluster_id = pb_lend((const char *)arena_printf(&migration->arena, "%s", image->cluster_id).p);
}

enum err migration_write_meta(struct migration *migration, struct migrated_dir *dir)
{
    (void)snprintf(dir->meta.cluster_id, sizeof dir->meta.cluster_id, "%s", migration->image.cluster_id);
    LOCAL_WRITER(text, 256);
    log_dir_meta_write(&dir->meta, &text);
    return file_replace_wait(migration->env, dir->path, CHECKPOINT_META, writer_slice(&text));
}

/* ---- reading ---- */

static void show_migration_config_line(void *user, const char *line) { cli_note(user, "%s", line); }

static bool read_migration_config(struct migration *migration, const struct cli_command *command, const char *file)
{
    char reason[CONFIG_LINE_MAX], host[HOST_MAX + 1] = "localhost";
    (void)gethostname(host, HOST_MAX);
    if (!config_file_read(&migration->config, file)) return false;
    const char *wrong = config_finish(&migration->config)                                          ? migration->config.error
                        : listeners_parse(&migration->listeners, &migration->config, host, reason) ? reason
                                                                                                   : NULL;
    if (wrong) cli_note(command, "%s", wrong);
    if (!wrong) quorum_config_fill(&migration->raft, &migration->config, &migration->listeners, &migration->node_dirs);
    return !wrong;
}

/* NULL after a refusal. */
static const Skiff__Handover *read_own_handover(struct migration *migration)
{
    const struct raft_node_voter *listed = raft_listed_address(&migration->raft, migration->raft.node_id);
    const struct raft_node_voter *address = migration->raft.advertised.port || !listed ? &migration->raft.advertised : listed;
    Skiff__Handover *own = handover_create(&migration->arena, migration->direction->is_from_kafka);
    own->saved_ms = env_wall_ms(migration->env);
    own->directory_id = pb_uuid_data(&migration->dirs[0].meta.directory_id);
    own->listener = migration->listeners.of_controllers.name;
    own->host = pb_lend(address->host), own->port = address->port;
    own->has_static_quorum = migration->config.values[CONFIG_CONTROLLER_QUORUM_VOTERS].text.n > 0;
    return migration->direction->read_own(migration, own) ? own : NULL;
}

static bool read_handover_file(struct migration *migration, const char *path)
{
    struct slice bytes;
    enum err err = file_map(path, &bytes);
    const Skiff__Handover *handover = handover_parse(bytes, &migration->arena);
    file_unmap(bytes);
    if (err) return findings_refuse(&migration->findings, "%s cannot be read: %s", path, err_text(err));
    if (!handover || handover->is_from_kafka != migration->direction->is_from_kafka)
        return findings_refuse(&migration->findings, "%s is damaged, or was not written by `skiff %s --save` of this version", path,
                               migration->direction->name);
    return handovers_add(&migration->handovers, handover, &migration->findings);
}

/* A controller that has run since would have newer metadata than all the files. */
static bool check_own_file(struct migration *migration)
{
    const Skiff__Handover *given = handovers_find(&migration->handovers, migration->raft.node_id);
    if (!given && config_has_role(&migration->config, "controller"))
        findings_remark(&migration->findings, "no file is from this controller, so it may have to be given a vote afterwards");
    if (!given || migration->is_resumed) return true;
    struct findings kept = migration->findings; /* only the newest file's findings matter */
    findings_init(&migration->findings);
    const Skiff__Handover *own = read_own_handover(migration);
    findings_deinit(&migration->findings);
    migration->findings = kept;
    return (own && own->term == given->term && own->index == given->index &&
            slice_equal(pb_slice(own->directory_id), pb_slice(given->directory_id))) ||
           findings_refuse(&migration->findings,
                           "the metadata of this node is not that of its file: save the files of all controllers again");
}

static bool gather_handovers(struct migration *migration, const struct cli_command *command)
{
    for (size_t i = 0; i < command->word_count; i++)
        if (!read_handover_file(migration, command->words[i])) return false;
    if (command->word_count > 0) return check_own_file(migration);
    const Skiff__Handover *own = read_own_handover(migration);
    return own && handovers_add(&migration->handovers, own, &migration->findings);
}

static bool load_newest_state(struct migration *migration)
{
    char why[REPLAY_ERROR_MAX] = "";
    struct image_delta delta;
    image_delta_init(&delta, &migration->image);
    enum err err = snapshot_load(&migration->image, pb_slice(migration->handovers.newest->state), 1, &delta, why);
    image_delta_deinit(&delta);
    return !err || findings_refuse(&migration->findings, "%s: use the version of Skiff that has saved the files", why);
}

/* ---- reporting ---- */

/* A partition may also name a broker that is no longer registered. The Helm chart reads this line. */
static void print_brokers_with_replicas(const struct image *image)
{
    int32_t *ids = NULL;
    uint32_t count = 0;
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct node_ids replicas = image_replicas(&topic->partitions[i]);
            for (uint32_t j = 0; j < replicas.count; j++) {
                if (node_ids_contain((struct node_ids){ids, count}, replicas.ids[j])) continue;
                ARRAY_GROW_BY_COUNT(ids, count);
                ids[count++] = replicas.ids[j];
            }
        }
    if (!ids) return;
    qsort(ids, count, sizeof *ids, compare_i32);
    (void)printf("  brokers with replicas:");
    for (uint32_t i = 0; i < count; i++) (void)printf(" %d", ids[i]);
    (void)printf("\n");
    mem_free(ids);
}

static void print_migration_summary(const struct migration *migration)
{
    const struct image *image = &migration->image;
    const Skiff__Handover *newest = migration->handovers.newest;
    size_t replicas = 0;
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic)
        for (int32_t i = 0; i < topic->partition_count; i++)
            replicas += node_ids_contain(image_replicas(&topic->partitions[i]), migration->raft.node_id);
    (void)printf("Cluster %s, as node %d knew it (%s %" PRId64 ", %s %" PRId64 "):\n", image->cluster_id, newest->self->node_id,
                 newest->is_from_kafka ? "epoch" : "term", newest->term, newest->is_from_kafka ? "offset" : "entry", newest->index);
    (void)printf("  brokers %u, topics %u, partitions %" PRId64 ", ACLs %u, SCRAM credentials %u, quotas %u\n", map_count(&image->brokers),
                 map_count(&image->topics), image->partition_count, map_count(&image->acls.entries),
                 map_count(&image->scram_users[0]) + map_count(&image->scram_users[1]), map_count(&image->quotas));
    (void)printf("  replicas on node %d: %zu\n", migration->raft.node_id, replicas);
    print_brokers_with_replicas(image);
}

static void check_majority(struct migration *migration, const struct cli_command *command)
{
    size_t voters = migration->handovers.newest->n_voters;
    if (handovers_are_majority(&migration->handovers)) return;
    if (command->word_count > 0)
        findings_refuse(
            &migration->findings,
            "the files are not from a majority of the %zu voters, so they may lack committed metadata: give those of all controllers",
            voters);
    else if (!migration->is_dry)
        findings_refuse(&migration->findings, "another controller may have newer metadata: run this with --save FILE on each controller, "
                                              "and then with all those files on each node");
}

/* ---- writing ---- */

static int save_own_handover(struct migration *migration, const struct cli_command *command, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *folder = slash ? (const char *)arena_printf(&migration->arena, "%.*s/", (int)(slash - path), path).p : ".";
    struct buf *bytes = handover_encode(migration->handovers.newest);
    mode_t before = umask(077); /* it has credentials */
    enum err err = file_replace_wait(migration->env, folder, slash ? slash + 1 : path, buf_slice(bytes));
    (void)umask(before);
    buf_unref(bytes);
    if (err) return cli_failed(command, "cannot write %s: %s", path, err_text(err));
    (void)printf("Saved %s. Copy the files of all controllers to every node, and run there: skiff %s --config FILE FILES...\n", path,
                 command->name);
    return CLI_OK;
}

static enum err hand_over_dirs(struct migration *migration)
{
    const struct direction *direction = migration->direction;
    struct arena *arena = &migration->arena;
    const char *first = migration->dirs[0].path, *marker = folder_join(arena, first, direction->marker);
    enum err err = ERR_OK;
    for (size_t i = 0; !err && i < migration->dir_count; i++)
        err = env_mkdir_durable(migration->env, folder_join(arena, migration->dirs[i].path, direction->marker));
    if (!err) err = direction->write(migration);
    for (size_t i = 0; !err && i < migration->dir_count; i++) err = folder_sync_all(migration->dirs[i].path);
    if (!err)
        err = env_rename(migration->env, folder_join(arena, first, direction->old_metadata),
                         folder_join(arena, marker, direction->old_metadata));
    return err ? err : env_commit_wait(migration->env, NULL, 0, (const char *[]){marker, first}, 2);
}

static int end_migration(struct migration *migration, const struct cli_command *command, enum err err)
{
    const struct direction *direction = migration->direction;
    for (size_t i = migration->dir_count; !err && i-- > 0;) {
        const char *path = migration->dirs[i].path;
        if (folder_has(path, direction->marker))
            err = direction->end_marker(migration, folder_join(&migration->arena, path, direction->marker));
        if (!err) err = env_commit_wait(migration->env, NULL, 0, &path, 1);
    }
    findings_print(&migration->findings);
    if (err) return cli_failed(command, "cannot write: %s. No record is lost: fix that, and run the same command again", err_text(err));
    (void)printf("The directories of node %d are now %s's. Start %s when all nodes have come this far.\n", migration->raft.node_id,
                 direction->to, direction->to);
    return CLI_OK;
}

/* ---- all of it ---- */

static bool check_whose_dirs(struct migration *migration)
{
    const struct direction *direction = migration->direction;
    const char *first = migration->dirs[0].path;
    if (folder_has(first, direction->is_from_kafka ? NODE_DIRS_EXPORTING : NODE_DIRS_ADOPTING))
        return findings_refuse(&migration->findings, "`skiff %s` was interrupted here: run it again first",
                               direction->is_from_kafka ? "export-kafka" : "adopt");
    return folder_has(folder_join(&migration->arena, first, direction->old_metadata), ".") ||
           findings_refuse(&migration->findings, "%s has no folder %s: it is not %s's, or this was done already", first,
                           direction->old_metadata, direction->from);
}

static int migrate_node(struct migration *migration, const struct cli_command *command, const char *saved)
{
    const struct direction *direction = migration->direction;
    bool is_open = survey_open_dirs(migration);
    const char *first = migration->dirs[0].path;
    migration->is_resumed = folder_has(first, direction->marker);
    bool has_moved_metadata = folder_has(folder_join(&migration->arena, first, direction->marker), direction->old_metadata) ||
                              !folder_has(first, direction->old_metadata);
    if (is_open && !migration->is_dry && migration->is_resumed && has_moved_metadata) return end_migration(migration, command, ERR_OK);
    (void)snprintf(migration->node_dirs.controller, sizeof migration->node_dirs.controller, "%s/controller", first);
    if (is_open && check_whose_dirs(migration) && gather_handovers(migration, command) && load_newest_state(migration)) {
        print_migration_summary(migration);
        if (!saved) check_majority(migration, command);
        survey_check_broker(migration);
        direction->check(migration);
    }
    if (is_open && direction->is_from_kafka && !migration->is_resumed) start_check_config(migration);
    bool is_refused = migration->findings.refusals.count > 0;
    if (!is_refused && !migration->is_dry && !saved) return end_migration(migration, command, hand_over_dirs(migration));
    findings_print(&migration->findings);
    if (is_refused) return cli_failed(command, "nothing was changed");
    if (saved) return save_own_handover(migration, command, saved);
    (void)printf("Nothing on node %d stands in the way. Nothing was changed.\n", migration->raft.node_id);
    return CLI_OK;
}

static int migrate_configured(struct migration *migration, const struct cli_command *command, const char *file, const char *saved)
{
    if (!read_migration_config(migration, command, file)) return CLI_FAILED;
    if (saved && !config_has_role(&migration->config, "controller"))
        return cli_failed(command, "only controllers save a file, and this node is only a broker");
    return migrate_node(migration, command, saved);
}

int migration_run(const struct direction *direction, int argc, char **argv)
{
    const char *file = NULL, *saved = NULL;
    bool is_dry = false;
    const struct cli_option options[] = {
        {"--config", "FILE", "the server.properties of this node", .text = &file},
        {"--dry-run", NULL, "only report", .flag = &is_dry},
        {"--save", "FILE", "only write what this controller knows to FILE", .text = &saved, .not_with = "--dry-run"},
    };
    struct cli_command command = {.name = direction->name,
                                  .usage = direction->usage,
                                  .example = "--config server.properties --dry-run",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options)};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (!file) return cli_misused(&command, "name the config of this node with --config FILE");
    if (saved && command.word_count > 0) return cli_misused(&command, "--save reads no files of other controllers");
    struct logger logger = io_stderr_logger(LOG_WARN);
    struct io *io = io_create(&logger);
    struct migration *migration = mem_alloc(sizeof *migration);
    migration->direction = direction;
    migration->env = io_env(io);
    migration->is_dry = is_dry;
    migration->config_path = file;
    arena_init(&migration->arena, SIZE_MAX);
    findings_init(&migration->findings);
    config_init(&migration->config, show_migration_config_line, &command);
    image_init(&migration->image, env_random64(migration->env));
    status = migrate_configured(migration, &command, file, saved);
    survey_close_dirs(migration);
    image_deinit(&migration->image);
    config_deinit(&migration->config);
    findings_deinit(&migration->findings);
    arena_deinit(&migration->arena);
    mem_free(migration);
    io_destroy(io);
    return status;
}
