/* From Kafka to Skiff. */
#include "broker/cli/command/cli.h"
#include "broker/cli/migrate/migration_internal.h"
#include "broker/cli/migrate/translate.h"
#include "common/str.h"
#include "controller/metadata/topic_rules.h"
#include "controller/quorum/raft_recovery.h"
#include "proto/pb.h"

static bool list_kafka_voters(struct migration *migration, const struct voters_record *dynamic, Skiff__Handover *own)
{
    const struct listeners *listed = &migration->listeners;
    size_t count = dynamic ? (size_t)dynamic->voters_count : listed->voter_count;
    if (count > VOTERS_MAX)
        return findings_refuse(&migration->findings, "the quorum has %zu voters, and Skiff's at most %d", count, VOTERS_MAX);
    if (!dynamic && !own->has_static_quorum)
        return findings_refuse(
            &migration->findings,
            "Kafka's quorum is static, but the config has no controller.quorum.voters: give the config with which Kafka ran");
    for (size_t i = 0; i < count; i++)
        own->voters[own->n_voters++] =
            dynamic ? handover_voter(&migration->arena, dynamic->voters[i].voter_id, dynamic->voters[i].voter_directory_id)
                    : handover_voter(&migration->arena, listed->voters[i].id, UUID_ZERO);
    return true;
}

static bool read_kafka_metadata(struct migration *migration, Skiff__Handover *own)
{
    const struct migrated_dir *dir = &migration->dirs[0];
    bool names_min_isr = config_is_set(&migration->config, CONFIG_MIN_INSYNC_REPLICAS);
    const struct adoption_defaults defaults = {dir->meta.cluster_id,
                                               names_min_isr ? config_text(&migration->config, CONFIG_MIN_INSYNC_REPLICAS) : NULL,
                                               config_text(&migration->config, CONFIG_LOG_FLUSH_POLICY)};
    struct kraft_log log;
    struct image image;
    bool has_used_min_isr = false;
    kraft_log_init(&log);
    image_init(&image, env_random64(migration->env));
    bool is_read =
        kraft_log_read_folder(&log, migration->env, folder_join(&migration->arena, dir->path, KRAFT_FOLDER), &migration->findings) &&
        translate_from_kafka(&log, &defaults, &image, &has_used_min_isr, &migration->findings) &&
        list_kafka_voters(migration, log.voters, own);
    own->self = handover_voter(&migration->arena, migration->raft.node_id, dir->meta.directory_id);
    own->term = log.epoch, own->index = log.end_offset;
    own->is_min_isr_from_file = has_used_min_isr;
    if (is_read) migration_put_state(migration, own, &image);
    image_deinit(&image);
    kraft_log_deinit(&log);
    return is_read;
}

/* Kafka's brokers each went by their own file. Skiff has one value, and must not weaken any broker's in silence. */
static void check_adopted_min_isr(struct migration *migration)
{
    const char *text = image_configs_get(image_broker_configs(&migration->image, NO_BROKER), "min.insync.replicas");
    int64_t adopted = 0, own = config_number(&migration->config, CONFIG_MIN_INSYNC_REPLICAS);
    if (!migration->handovers.newest->is_min_isr_from_file || !config_has_role(&migration->config, "broker")) return;
    if (str_parse_i64(slice_str(text ? text : "1"), &adopted) && adopted != own)
        findings_refuse(
            &migration->findings,
            "min.insync.replicas is %d here, but %d in the config of node %d: give all nodes the same, and save the files again", (int)own,
            (int)adopted, migration->handovers.newest->self->node_id);
}

static void check_adoption(struct migration *migration)
{
    size_t unclean = 0;
    if (!migration->is_resumed && quorum_has_metadata(migration->node_dirs.controller))
        findings_refuse(&migration->findings, "Skiff has already run here: if %s is of no use, remove it", migration->node_dirs.controller);
    check_adopted_min_isr(migration);
    MAP_FOR_EACH (&migration->image.topics, const struct image_topic, topic)
        unclean += topic_allows_unclean(&migration->image, topic, &migration->config);
    if (unclean > 0)
        findings_remark(&migration->findings,
                        "%zu topics allow unclean elections: a replica that was out of sync can lead if its node starts first", unclean);
    (void)survey_each_log(migration, kafka_log_check);
}

static enum err plant_adopted_quorum(struct migration *migration)
{
    const struct handovers *handovers = &migration->handovers;
    struct slice name = slice_str(migration->image.cluster_id);
    struct raft_planting planting = {.self = {migration->raft.node_id, migration->dirs[0].meta.directory_id},
                                     .state = pb_slice(handovers->newest->state)};
    /* Kafka allows any text, and clients go on seeing that. */
    planting.cluster_id = uuid_of_name(name);
    for (size_t i = 0; i < handovers->count; i++) {
        const Skiff__Handover *each = handovers->each[i];
        planting.voters.voters[planting.voters.count++] = (struct raft_member){each->self->node_id, handover_id(each->directory_id)};
        if (!raft_address_set(&planting.addresses[i], each->self->node_id, slice_str(each->host), each->port))
            planting.addresses[i].port = 0;
    }
    enum err err = folder_remove(migration->env, migration->node_dirs.controller);
    return err ? err : raft_recovery_plant(migration->env, migration->node_dirs.controller, &planting);
}

/* A directory with an epoch counts as Skiff's own. */
static enum err write_adoption(struct migration *migration)
{
    const struct image_broker *broker = image_broker_get(&migration->image, migration->raft.node_id);
    enum err err = plant_adopted_quorum(migration);
    if (!err) err = kafka_logs_prepare(migration);
    for (struct migrated_dir *dir = migration->dirs; !err && dir < migration->dirs + migration->dir_count; dir++) {
        dir->meta.broker_epoch = broker && dir->has_logs ? broker->epoch : 0;
        err = file_remove_wait(migration->env, dir->path, HISTORY_FILE); /* the export of an older version leaves it behind */
        if (!err) err = migration_write_meta(migration, dir);
    }
    return err;
}

/* A Kafka that is started by mistake empties the checkpoints of log starts when it gives up, and deleted records would come back. A file in
 * the place of its metadata folder stops it before that. */
static enum err keep_kafka_out(struct migration *migration)
{
    const char *first = migration->dirs[0].path;
    if (folder_has(first, KRAFT_FOLDER)) return ERR_OK;
    return file_replace_wait(migration->env, first, KRAFT_FOLDER,
                             SLICE_LITERAL("This file keeps Apache Kafka from starting here. `skiff export-kafka` removes it.\n"));
}

static enum err keep_adoption_marker(struct migration *migration, const char *marker)
{
    const char *kept =
        (const char *)arena_printf(&migration->arena, "%.*s" ADOPTED_FOLDER, (int)(strlen(marker) - strlen(NODE_DIRS_ADOPTING)), marker).p;
    enum err err = keep_kafka_out(migration);
    if (!err) err = folder_remove(migration->env, kept);
    return err ? err : env_rename(migration->env, marker, kept);
}

int command_adopt(int argc, char **argv)
{
    static const struct direction adoption = {
        .name = "adopt",
        .usage = "usage: skiff adopt --config FILE [--dry-run] [--save FILE | FILES...]\n\n"
                 "Makes the directories of a cleanly stopped Apache Kafka node Skiff's, in place. No record is copied or changed.\n"
                 "Unless the cluster is a single node: first --save a file on each controller, then give all those FILES to every node.\n",
        .is_from_kafka = true,
        .from = "Kafka",
        .to = "Skiff",
        .marker = NODE_DIRS_ADOPTING,
        .old_metadata = KRAFT_FOLDER,
        .read_own = read_kafka_metadata,
        .check = check_adoption,
        .write = write_adoption,
        .end_marker = keep_adoption_marker,
    };
    return migration_run(&adoption, argc, argv);
}
