/* `skiff recover`: shows what the disk of this stopped node has, asks, and makes a new quorum from it (docs/operate/scaling.md). */
#include "broker/cli/command/cli.h"
#include "broker/cli/command/client_config.h"
#include "broker/cli/command/options.h"
#include "broker/cli/offline/recover_report.h"
#include "broker/client/admin.h"
#include "broker/process/config_file.h"
#include "broker/process/quorum_config.h"
#include "common/array.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/snapshot.h"
#include "controller/quorum/raft_contacts.h"
#include "controller/quorum/raft_recovery.h"
#include "controller/quorum/rollback_proof.h"
#include "gen/kmsg.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define QUESTION_TIMEOUT_MS 2000

static const char USAGE[] =
    "usage: skiff recover --config FILE [--lost ID,...|none] [--from DIR] [--dry-run] [--yes]\n\n"
    "For a cluster that has lost the disks of half of its voters or more, or whose metadata has gone back in time. Makes a\n"
    "new quorum from the metadata of this stopped node, with this node as its only voter. Shows first what is kept.\n";

struct recover_run {
    const struct cli_command *command;
    bool is_dry, is_confirmed;
    const char *lost_text; /* NULL: not given */
    const char *from;      /* NULL: not given */
    int32_t lost[BROKERS_MAX];
    uint32_t lost_count;
    struct config config;
    struct listeners listeners;
    struct node_dirs dirs;
    int64_t written_s;
    struct raft_node_config raft_config, copy_config;
    struct raft_recovery recovery, copy;
    const struct raft_recovery *source; /* one of the two */
    struct raft_status status;          /* of the source */
    struct image image;
};

/* ---- reading --------------------------------------------------------------------------------------------------------- */

static void show_config_line(void *, const char *line) { (void)fprintf(stderr, "skiff recover: %s\n", line); }

static int find_metadata_to_recover(struct recover_run *run, struct env *env, const char *file)
{
    char reason[CONFIG_LINE_MAX];
    struct stat directory;
    if (!config_file_read(&run->config, file)) return CLI_FAILED;
    if (config_finish(&run->config) != ERR_OK) return cli_failed(run->command, "%s", run->config.error);
    if (listeners_parse(&run->listeners, &run->config, "localhost", reason)) return cli_failed(run->command, "%s", reason);
    if (!node_dirs_check(&run->dirs, env, &run->config)) return CLI_FAILED;
    run->written_s = recover_last_write_s(run->dirs.controller);
    if (run->written_s == 0 || stat(run->dirs.controller, &directory) != 0)
        return cli_failed(run->command, "%s has no metadata: run this on a node that still has its disk", run->dirs.controller);
    if (directory.st_uid != geteuid())
        return cli_failed(run->command, "%s belongs to user %u, whose node could not use files of yours: run this with sudo -u '#%u'",
                          run->dirs.controller, directory.st_uid, directory.st_uid);
    if (!node_dirs_prepare(&run->dirs, env, &run->config)) return CLI_FAILED;
    quorum_config_fill(&run->raft_config, &run->config, &run->listeners, &run->dirs);
    return CLI_OK;
}

static int replay_whole_log(struct recover_run *run)
{
    char why[REPLAY_ERROR_MAX] = "";
    enum err err = raft_recovery_replay(run->source, &run->image, why);
    return err == ERR_OK ? CLI_OK : cli_failed(run->command, "%s: use the newest version of Skiff that the cluster has run", why);
}

static int choose_lost_nodes(struct recover_run *run)
{
    const struct raft_voters *voters = &run->status.membership.current;
    struct slice rest = slice_str(run->lost_text), word;
    int64_t id = 0;
    if (slice_equal_str(rest, "none")) return CLI_OK;
    for (uint32_t i = 0; !run->lost_text && !raft_rollback(run->recovery.raft) && i < voters->count; i++)
        if (voters->voters[i].id != run->raft_config.node_id) run->lost[run->lost_count++] = voters->voters[i].id;
    while (str_split(&rest, ',', &word)) {
        if (!str_parse_i64(str_trim(word), &id) || id < 0 || id > INT32_MAX || run->lost_count == BROKERS_MAX)
            return cli_misused(run->command, "--lost %s: give node ids with commas between them, or none", run->lost_text);
        run->lost[run->lost_count++] = (int32_t)id;
    }
    return CLI_OK;
}

/* ---- is the quorum really lost? -------------------------------------------------------------------------------------- */

/* The active controller of this cluster as the controller at that address knows it, or RAFT_NOBODY. */
static int32_t ask_for_active_controller(const struct recover_run *run, const struct raft_node_voter *address)
{
    struct client *client = client_create_unconnected(QUESTION_TIMEOUT_MS);
    struct describe_cluster_response *answer;
    (void)admin_describe_cluster(client, client_node_at(client, slice_str(address->host), address->port), CLIENT_CONTROLLERS, false,
                                 &answer);
    int32_t id = answer && slice_equal_str(answer->cluster_id, run->image.cluster_id) ? answer->controller_id : RAFT_NOBODY;
    client_destroy(client);
    return id;
}

static int refuse_living_quorum(const struct recover_run *run)
{
    const struct raft_voters *voters = &run->status.membership.current;
    int32_t ids[3 * VOTERS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < voters->count; i++)
        if (!raft_listed_address(&run->raft_config, voters->voters[i].id)) ids[count++] = voters->voters[i].id;
    for (uint32_t i = 0; i < run->raft_config.voter_count; i++) ids[count++] = run->raft_config.voters[i].id;
    for (uint32_t i = 0; i < raft_count_seeds(run->raft_config.seeds); i++) ids[count++] = raft_seed_id(i);
    for (uint32_t i = 0; i < count; i++) {
        const struct raft_node_voter *address = raft_addresses_find(run->recovery.addresses, ids[i]);
        int32_t active = address && ids[i] != run->raft_config.node_id ? ask_for_active_controller(run, address) : RAFT_NOBODY;
        if (active != RAFT_NOBODY && active != run->raft_config.node_id && !MUTANT("cli_recover_ignores_living_quorum"))
            return cli_failed(run->command,
                              "the quorum is not lost: %s:%u says that node %d is the active controller. Nothing was changed; start this "
                              "node, and it follows",
                              address->host, address->port, active);
    }
    return CLI_OK;
}

/* ---- telling, asking, doing ------------------------------------------------------------------------------------------ */

static void print_rollback_report(const struct recover_run *run, const struct raft_rollback *rollback)
{
    char advice[ROLLBACK_TEXT_MAX];
    bool has_original = raft_rollback(run->source->raft) && raft_has_original(run->source->raft);
    raft_rollback_describe(rollback, advice);
    (void)printf("This node has halted because %s.\n", advice);
    if (!rollback->keeper.has_original)
        (void)printf(
            "No node that has started has the lost metadata. Topics, settings and ACLs return to their state in this copy. In each\n"
            "  partition the longest log leads, once all its brokers run.\n");
    else if (has_original)
        (void)printf("This is the original history. What was written on the old copy stays where it only continues a partition.\n");
    else
        (void)printf("This is the history of the OLD COPY; node %d has the original. Keep this one only if clients have depended on it.\n",
                     rollback->keeper.id);
    (void)printf("Set aside: records that contradict the kept history, and logs of topics or moved replicas that it does not have.\n"
                 "  Leader epochs and producer ids move beyond all that were used.\n\n");
}

static void print_loss_report(void)
{
    (void)printf("Lost: whatever the quorum decided after that entry: topics, settings, which replicas are in sync. If the cluster\n"
                 "  went on without this node, the records of that time can be lost, too. Compare --dry-run on all surviving\n"
                 "  nodes, brokers included, and recover the one with the highest term and, within it, the highest entry.\n"
                 "  Tiered topics keep what the object store has, and need it to get a leader. This cluster takes the store\n"
                 "  over once the lost one has left it alone for half a minute.\n\n");
}

static void print_access_report(const struct image *image)
{
    (void)printf(
        "Access: this metadata has %u ACLs, %u SCRAM credentials and %u delegation tokens. Changes that it lacks are undone:\n"
        "  deleted ACLs and users, old passwords and expired tokens can be valid again, and new ACLs that deny can be missing.\n\n",
        map_count(&image->acls.entries), map_count(&image->scram_users[0]) + map_count(&image->scram_users[1]), map_count(&image->tokens));
}

/* Both can be right: a lost node may be newer than this metadata, and this node may have lost another disk. */
static void print_doubts_about_lost(const struct recover_run *run)
{
    const struct raft_voters *voters = &run->status.membership.current;
    for (const int32_t *id = run->lost; id < run->lost + run->lost_count; id++) {
        bool is_known = image_broker_get(&run->image, *id) != NULL;
        for (uint32_t i = 0; i < voters->count; i++) is_known |= voters->voters[i].id == *id;
        if (*id == run->raft_config.node_id)
            (void)printf("  Node %d is this node. Check --lost: what follows is right only if it names the lost nodes.\n", *id);
        else if (!is_known)
            (void)printf("  This metadata has no node %d. Check --lost: what follows is right only if it names the lost nodes.\n", *id);
    }
}

static void print_recovery_report(const struct recover_run *run)
{
    char voters[200], when[32] = "?";
    struct tm utc;
    time_t written = (time_t)run->written_s;
    int64_t age_s = time(NULL) - written;
    if (gmtime_r(&written, &utc)) (void)strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", &utc);
    raft_voter_ids_text(&run->status.membership.current, voters, sizeof voters);
    (void)printf("Node %d of cluster %s, generation %u. Voters: %s.\n\n", run->raft_config.node_id, run->image.cluster_id,
                 raft_generation(run->recovery.raft).number, voters);
    (void)printf("Kept: the metadata up to entry %" PRId64 " (term %" PRId64 "), written %s UTC, %" PRId64 " h %" PRId64 " min ago.\n"
                 "  It has %zu topics and %zu brokers, and all that this node has seen committed.\n",
                 run->status.last_index, run->status.last_term, when, age_s / 3600, age_s / 60 % 60, (size_t)map_count(&run->image.topics),
                 (size_t)map_count(&run->image.brokers));
    if (raft_rollback(run->recovery.raft))
        print_rollback_report(run, raft_rollback(run->recovery.raft));
    else
        print_loss_report();
    print_access_report(&run->image);
    (void)printf("Taken for lost (--lost):");
    for (uint32_t i = 0; i < run->lost_count; i++) (void)printf("%s node %d", i ? "," : "", run->lost[i]);
    (void)printf("%s.\n", run->lost_count ? "" : " no node");
    if (run->lost_count > 0 && !run->lost_text)
        (void)printf("  If some of them still have their records, name only the others with --lost, or give --lost none.\n");
    print_doubts_about_lost(run);
    recover_report_partitions(&run->image, &run->config, (struct node_ids){run->lost, run->lost_count});
    (void)printf("\n");
    (void)fflush(stdout);
}

static bool ask_to_recover(const struct recover_run *run)
{
    char expected[32], line[64];
    (void)snprintf(expected, sizeof expected, "recover node %d", run->raft_config.node_id);
    (void)printf("This cannot be undone, and all nodes need this version of Skiff afterwards.\nType \"%s\" to go on: ", expected);
    (void)fflush(stdout);
    return fgets(line, sizeof line, stdin) && slice_equal_str(str_trim(slice_str(line)), expected);
}

static const char *advice_on_other_nodes(const struct recover_run *run)
{
    if (raft_rollback(run->recovery.raft)) return "Restart the clients, and look at what was set aside: skiff doctor";
    return run->lost_count > 0 ? "Start empty nodes under the ids of the lost ones."
                               : "Keep the data of all nodes. A partition gets its leader when its in-sync replicas run.";
}

static int write_new_quorum(struct recover_run *run)
{
    uint32_t generation = raft_recovery_next_generation(&run->recovery);
    raft_recovery_salvage(&run->recovery, run->source, &run->image, (struct node_ids){run->lost, run->lost_count}, &run->config);
    LOCAL_WRITER(state, 4096);
    snapshot_write(&run->image, &state);
    enum err err = raft_recovery_commit(&run->recovery, writer_slice(&state));
    if (err != ERR_OK)
        return cli_failed(run->command, "cannot write to %s: %s: fix that, and run this again", run->dirs.controller, err_text(err));
    (void)printf(
        "Node %d is now the only voter of generation %u. Next:\n"
        "  1. Start it, and then restart the other surviving nodes.\n"
        "  2. %s\n"
        "  3. Give the controllers their votes: skiff quorum add ID... --bootstrap-server HOST:PORT\n"
        "  4. Repeat the changes of ACLs, users and tokens that this metadata lacks. The audit logs of the controllers list them.\n",
        run->raft_config.node_id, generation, advice_on_other_nodes(run));
    return CLI_OK;
}

static int recover_opened(struct recover_run *run)
{
    raft_status(run->source->raft, &run->status);
    int status = choose_lost_nodes(run);
    if (status == CLI_OK) status = replay_whole_log(run);
    if (status != CLI_OK) return status;
    print_recovery_report(run);
    status = refuse_living_quorum(run);
    if (status != CLI_OK || run->is_dry) return status;
    if (!config_has_role(&run->config, "controller"))
        return cli_failed(run->command, "this node is only a broker: add controller to its process.roles and a listener for controllers, "
                                        "name it in the controller.quorum settings of all nodes, and run this again");
    if (!run->is_confirmed && !ask_to_recover(run))
        return cli_failed(run->command, "not confirmed: nothing was changed (scripts use --yes)");
    return write_new_quorum(run);
}

static int recover_from_copy(struct recover_run *run, struct env *env)
{
    if (!raft_rollback(run->recovery.raft))
        return cli_failed(run->command, "--from is only for a node that has halted for a rollback of the metadata, and this one has not");
    run->written_s = recover_last_write_s(run->from);
    run->copy_config = run->raft_config;
    run->copy_config.node_id = RAFT_NOBODY;
    run->copy_config.directory = run->from;
    if (run->written_s == 0)
        return cli_failed(run->command, "%s has no metadata: give a copy of the folder that has the other node's quorum-state", run->from);
    enum err err = raft_recovery_open(&run->copy, env, &run->copy_config);
    if (err != ERR_OK) return cli_failed(run->command, "cannot use the metadata in %s: %s", run->from, err_text(err));
    run->source = &run->copy;
    bool is_own = uuid_equal(raft_cluster_id(run->copy.raft), raft_cluster_id(run->recovery.raft)) &&
                  raft_generation(run->copy.raft).number < raft_recovery_next_generation(&run->recovery);
    int status = is_own ? recover_opened(run) : cli_failed(run->command, "%s has the metadata of another cluster or quorum", run->from);
    raft_recovery_close(&run->copy);
    return status;
}

static int recover_node(struct recover_run *run, struct env *env, const char *file)
{
    int status = find_metadata_to_recover(run, env, file);
    if (status != CLI_OK) return status;
    enum err err = raft_recovery_open(&run->recovery, env, &run->raft_config);
    if (err != ERR_OK)
        return cli_failed(run->command, "cannot use the metadata in %s (%s): leave it as it is, and try another node", run->dirs.controller,
                          err_text(err));
    image_init(&run->image, env_random64(env));
    run->source = &run->recovery;
    status = run->from ? recover_from_copy(run, env) : recover_opened(run);
    image_deinit(&run->image);
    raft_recovery_close(&run->recovery);
    return status;
}

int command_recover(int argc, char **argv)
{
    const char *file = NULL, *lost = NULL, *from = NULL;
    bool is_dry = false, is_confirmed = false;
    const char *client_config = NULL;
    const struct cli_option options[] = {
        {"--config", "FILE", "the server.properties of this node", .text = &file},
        {"--lost", "ID,...", "nodes whose records are gone, or none (all other voters; after a rollback none)", .text = &lost},
        {"--from", "DIR", "after a rollback: keep this copy of another node's metadata", .text = &from},
        {"--dry-run", NULL, "only show what would be kept and lost", .flag = &is_dry},
        {"--yes", NULL, "do not ask", .flag = &is_confirmed},
        CLI_OPTION_CLIENT_CONFIG(&client_config),
    };
    struct cli_command command = {.name = "recover",
                                  .usage = USAGE,
                                  .example = "--config server.properties --lost 1,2 --dry-run",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options)};
    int status = CLI_OK;
    if (!cli_parse(&command, argc, argv, &status)) return status;
    if (!client_config_use(&command, client_config)) return CLI_FAILED;
    if (!file || command.word_count > 0) return cli_misused(&command, "name the config of this node with --config FILE");
    struct logger logger = io_stderr_logger(LOG_WARN);
    struct io *io = io_create(&logger);
    struct recover_run *run = mem_alloc(sizeof *run);
    run->command = &command;
    run->lost_text = lost;
    run->from = from;
    run->is_dry = is_dry;
    run->is_confirmed = is_confirmed;
    config_init(&run->config, show_config_line, NULL);
    status = recover_node(run, io_env(io), file);
    io_destroy(io);
    config_deinit(&run->config);
    mem_free(run);
    return status;
}
