/* A backup. The order of its phases makes it consistent:
 *
 * 1. The topics, their partitions and settings.
 *
 * 2. The committed offsets of all groups.
 *
 * 3. The end of every partition. A consumer commits after it has read a record, and after it has written what it makes of the record. So
 *    whatever led to an offset of phase 2 lies below these ends.
 *
 * 4. The records below these ends. They are committed, so every later leader has the same ones, apart from compaction (save_records.c).
 *
 *    The schemas come last, with an end of their own, because a schema is registered before the first record that names it.
 *
 * 5. The ends again, if there were transactions. Phase 3 notes one end after the other, so a transaction may lie below one of them and
 *    beyond another. Phase 4 has waited for its end. So if no partition has grown, every transaction is whole. */
#include "broker/cli/backup/backup_internal.h"
#include "broker/cli/command/list_gaps.h"
#include "common/assert.h"
#include "common/version.h"

#include <stdio.h>

static Skiff__BackupTopic *note_topic(struct job *job, const struct metadata_response_topics *told)
{
    Skiff__BackupTopic *topic = MANIFEST_NEW(job, backup_topic);
    topic->name = arena_text(&job->arena, told->name);
    topic->id = pb_lend_bytes(arena_copy(&job->arena, slice_make(told->topic_id.bytes, sizeof told->topic_id.bytes)));
    topic->replication_factor = told->partitions[0].replica_nodes_count;
    topic->n_partitions = (size_t)told->partitions_count;
    topic->partitions = manifest_list(job, topic->n_partitions);
    for (size_t p = 0; p < topic->n_partitions; p++) topic->partitions[p] = MANIFEST_NEW(job, backup_partition);
    return topic;
}

/* A partition that is moving has its old and its new replicas. Only the new ones count. */
static void discount_moves(const Skiff__Backup *backup, const struct list_partition_reassignments_response *moves)
{
    for (int32_t t = 0; t < moves->topics_count; t++) {
        Skiff__BackupTopic *topic = manifest_find(backup, moves->topics[t].name);
        const struct list_partition_reassignments_response_partitions *move = moves->topics[t].partitions;
        if (topic && moves->topics[t].partitions_count > 0)
            topic->replication_factor = move->replicas_count - move->removing_replicas_count;
    }
}

/* A hidden topic that --topic names in full is an error anyway. */
static void note_hidden_topics(struct job *job)
{
    bool has_pattern = job->options->topic_count == 0;
    for (size_t i = 0; i < job->options->topic_count; i++) has_pattern |= strpbrk(job->options->topics[i], "*?[") != NULL;
    if (has_pattern && list_gaps_check_rights(job->client, CLIENT_ANY_NODE, ACL_TOPIC) == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        (void)fprintf(stderr, "note: some topics may be left out: %s\n", client_reason(job->client));
}

static enum attempt step_list_topics(struct job *job, void *context)
{
    Skiff__Backup *backup = context;
    struct metadata_response *answer;
    struct list_partition_reassignments_response *moves;
    enum kafka_error error = admin_agreed_metadata(job->client, SLICE_NULL, &answer);
    if (error || (error = admin_list_reassignments(job->client, CLIENT_ANY_NODE, &moves))) return job_outcome(job, error);
    backup->cluster_id = pb_lend(job->cluster_id);
    backup->topics = manifest_list(job, (size_t)answer->topics_count);
    for (int32_t t = 0; t < answer->topics_count; t++) {
        if (answer->topics[t].is_internal) continue;
        Skiff__BackupTopic *topic = answer->topics[t].partitions_count > 0 ? note_topic(job, &answer->topics[t]) : NULL;
        if (!topic || !manifest_is_topic_name(topic->name)) return JOB_GIVE_UP(job, "the response to Metadata does not match the request");
        backup->topics[backup->n_topics++] = topic;
    }
    note_hidden_topics(job);
    struct metadata_response_topics *schemas;
    if (!job->options->is_without_schemas &&
        admin_describe_topic(job->client, CLIENT_ANY_NODE, SLICE_LITERAL(SCHEMAS_TOPIC), &schemas) == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        return JOB_GIVE_UP(job, "the schemas need Read and DescribeConfigs on the topic " SCHEMAS_TOPIC
                                ". If the records have none, add --no-schemas");
    if (!manifest_choose(job, backup, "the cluster")) return ATTEMPT_FAILED;
    discount_moves(backup, moves);
    return ATTEMPT_DONE;
}

/* These name brokers of this cluster, for a reassignment that is under way. */
static bool is_throttle_setting(struct slice name)
{
    return slice_equal_str(name, "leader.replication.throttled.replicas") ||
           slice_equal_str(name, "follower.replication.throttled.replicas");
}

static enum attempt step_save_settings(struct job *job, void *context)
{
    Skiff__BackupTopic *topic = context;
    struct describe_configs_response_results *answer;
    enum kafka_error error = admin_topic_configs(job->client, CLIENT_ANY_NODE, slice_str(topic->name), &answer);
    if (error) return job_outcome(job, error);
    topic->settings = manifest_list(job, (size_t)answer->configs_count);
    for (int32_t i = 0; i < answer->configs_count; i++) {
        const struct describe_configs_response_configs *told = &answer->configs[i];
        if (slice_is_null(told->value) || is_throttle_setting(told->name)) continue;
        Skiff__BackupSetting *setting = MANIFEST_NEW(job, backup_setting);
        setting->name = arena_text(&job->arena, told->name);
        setting->value = arena_text(&job->arena, told->value);
        setting->is_own = told->config_source == CONFIG_SOURCE_TOPIC;
        topic->settings[topic->n_settings++] = setting;
    }
    return manifest_has_room(job) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

static bool save_topic(struct job *job, const Skiff__Backup *backup, size_t index, struct topic_route *route)
{
    manifest_begin_progress(job, "saving", backup, index);
    bool is_saved = save_records(job, backup->topics[index], route);
    manifest_end_progress(job);
    if (is_saved) manifest_print_topic(job, "saved", backup->topics[index]);
    return is_saved;
}

static bool save_topics(struct job *job, Skiff__Backup *backup)
{
    struct topic_route *routes = arena_calloc(&job->arena, backup->n_topics, sizeof *routes);
    for (size_t t = 0; t < backup->n_topics; t++) {
        Skiff__BackupTopic *topic = backup->topics[t];
        struct uuid id;
        bool has_id = pb_uuid(topic->id, &id);
        ASSERT(has_id);
        routes[t] = topic_route_make(&job->arena, topic->name, id, (int32_t)topic->n_partitions);
        if (!job_run(job, step_save_settings, topic)) return job_fail(job, "the settings of %s: %s", topic->name, job->reason);
    }
    if (!job->options->is_without_offsets && !committed_save(job, backup, routes)) return false;
    for (size_t t = 0; t < backup->n_topics; t++)
        if (!save_ranges(job, backup->topics[t], &routes[t])) return false;
    size_t schemas = manifest_find_schemas(backup);
    for (size_t t = 0; t < backup->n_topics; t++)
        if (t != schemas && !save_topic(job, backup, t, &routes[t])) return false;
    if (schemas < backup->n_topics &&
        !(save_ranges(job, backup->topics[schemas], &routes[schemas]) && save_topic(job, backup, schemas, &routes[schemas])))
        return job_fail(job, "the schemas (--no-schemas leaves them out): %s", job->reason);
    for (size_t t = 0; job->has_transactions && !job->may_split_transactions && t < backup->n_topics; t++)
        job->may_split_transactions = !save_has_current_ends(job, backup->topics[t], &routes[t]);
    return true;
}

static bool make_backup(struct job *job)
{
    Skiff__Backup *backup = MANIFEST_NEW(job, backup);
    if (!job_connect(job)) return false;
    backup->made_by = pb_lend(SKIFF_VERSION);
    backup->began_ms = env_wall_ms(client_env(job->client));
    if (!job_run(job, step_list_topics, backup) || !archive_begin(job)) return false;
    if (save_topics(job, backup) && archive_finish(job, backup)) return true;
    return job_fail(job, "%s\nThe backup in %s is unfinished: remove it.", job->reason, job->options->directory);
}

bool backup_save(const struct backup_options *options)
{
    struct job job;
    job_init(&job, options);
    bool ok = make_backup(&job);
    if (ok) (void)fprintf(stderr, "note: " BACKUP_LACKS "\n");
    const char *outcome = job.may_split_transactions
                              ? "finished, but records were written meanwhile, so it may have only a part of a transaction. For whole "
                                "transactions, stop the producers during a backup"
                              : "complete";
    if (ok && job.may_split_transactions && !options->accepts_split_transactions)
        ok = job_fail(&job, "the backup in %s is %s. It can be restored, and with --yes such a backup counts as a success",
                      options->directory, outcome);
    if (ok)
        job_print_done(&job, ARENA_TEXT(&job.arena, "The backup in %s is %s.", options->directory, outcome));
    else
        (void)fprintf(stderr, "skiff backup: %s\n", job.reason);
    job_deinit(&job);
    return ok;
}
