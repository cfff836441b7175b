/* A restore, from a backup (archive.h) or an object store (bucket.h). It first checks that source and the cluster, and changes nothing
 * unless both are fit. Then each topic in turn is created and filled, its groups get their offsets, and the topic gets its own settings. */
#include "broker/cli/backup/backup_internal.h"
#include "broker/cli/backup/restore_schemas.h"
#include "broker/cli/command/units.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/config/config_rules.h"
#include "common/mutant.h"
#include "common/os/terminal.h"
#include "common/str.h"
#include "proto/codec_build.h"

/* The settings of a topic while it is filled: the brokers take each batch as it is, and delete none. */
static const char *const filling_settings[][2] = {
    {"cleanup.policy", "delete"},
    {"compression.type", "producer"},
    {"max.message.bytes", "2147483647"},
    {"message.timestamp.after.max.ms", "9223372036854775807"},
    {"message.timestamp.before.max.ms", "9223372036854775807"},
    {"message.timestamp.type", "CreateTime"},
    {"retention.bytes", "-1"},
    {"retention.ms", "-1"},
    {"unclean.leader.election.enable", "false"},
};
#define FILLING_COUNT      ARRAY_COUNT(filling_settings)
#define TIERED_SETTING     "remote.storage.enable"
#define TIER_FILLING_COUNT 3 /* further ones of a tiered topic */

/* ---- the backup ---------------------------------------------------------------------------------------------------- */

static bool count_checked_batch(struct job *job, void *partition, const struct record_batch *batch)
{
    manifest_show_progress(job, partition, batch->base_offset);
    return true;
}

static bool verify_files(struct job *job, const Skiff__Backup *backup)
{
    bool ok = true;
    for (size_t t = 0; ok && t < backup->n_topics; t++) {
        const Skiff__BackupTopic *topic = backup->topics[t];
        manifest_begin_progress(job, "checking", backup, t);
        for (size_t p = 0; ok && p < topic->n_partitions; p++) {
            ok = source_read(job, topic, (int32_t)p, count_checked_batch, topic->partitions[p]);
            manifest_count_partition(job, topic->partitions[p]);
        }
        manifest_end_progress(job);
        if (ok) manifest_print_topic(job, "checked", topic);
    }
    return ok;
}

static void put_backup_origin(const Skiff__Backup *backup)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "event", SLICE_LITERAL("opened"));
    json_put_text(&json, "cluster_id", slice_str(backup->cluster_id));
    json_put_known(&json, "time_ms", backup->began_ms > 0 ? backup->began_ms : -1);
    json_end(&json);
}

static const Skiff__Backup *open_backup(struct job *job)
{
    Skiff__Backup *backup = job->options->store_url ? bucket_read_catalog(job) : archive_read_manifest(job);
    if (!backup || (!job->store && !manifest_choose(job, backup, "the backup"))) return NULL;
    for (size_t t = 0; t < backup->n_topics; t++) committed_lower_to_ends(job, backup->topics[t]);
    const char *when = units_time_text(&job->arena, backup->began_ms);
    if (job->options->is_json)
        put_backup_origin(backup);
    else if (!job->store)
        terminal_printf(stdout, "A backup of cluster %s, begun at %s by skiff %s.\n", backup->cluster_id, when, backup->made_by);
    else if (backup->began_ms > 0)
        terminal_printf(stdout, "The store of cluster %s. Its newest segment of these topics is from %s.\n", backup->cluster_id, when);
    else if (job->options->may_rebuild) /* only a manifest has the times */
        terminal_printf(stdout, "The store of cluster %s.\n", backup->cluster_id);
    else
        terminal_printf(stdout, "The store of cluster %s. It has no segment of these topics.\n", backup->cluster_id);
    (void)fflush(stdout);
    return backup;
}

/* ---- topics -------------------------------------------------------------------------------------------------------- */

struct topic_to_restore {
    const Skiff__BackupTopic *saved;
    bool is_tried;      /* the notes about it are printed */
    bool lacks_tiering; /* it was tiered, but the cluster has no object store */
    bool is_tiered;     /* in the end */
    /* If it is tiered while it is filled: how much stays on the brokers. Otherwise NULL. */
    const char *local_retention_ms, *local_retention_bytes;
    struct uuid id; /* of the new topic */
    bool takes_default_factor; /* it had no more replicas than this cluster gives a topic by itself */
    bool is_merged;            /* it is SCHEMAS_TOPIC, and the cluster has that already (restore_schemas.h) */
};

static void put_new_setting(struct create_topics_request_topics *topic, struct slice name, struct slice value)
{
    int32_t at = 0;
    while (at < topic->configs_count && !slice_equal(topic->configs[at].name, name)) at++;
    if (at == topic->configs_count) topic->configs_count++;
    topic->configs[at] = (struct create_topics_request_configs){.name = name, .value = value};
}

static bool is_setting_of_tiering(const char *name)
{
    return strncmp(name, "remote.", strlen("remote.")) == 0 || strncmp(name, "local.retention.", strlen("local.retention.")) == 0;
}

/* The table may still belong to the topic that was saved, or this cluster may have no warehouse. */
static bool is_setting_of_tables(const char *name) { return strncmp(name, "iceberg.", strlen("iceberg.")) == 0; }

/* The topic as it shall be in the end. Has room for the filling settings. */
static struct create_topics_request_topics plan_new_topic(struct job *job, const struct topic_to_restore *restored)
{
    const Skiff__BackupTopic *saved = restored->saved;
    const struct backup_options *options = job->options;
    struct create_topics_request_topics topic = {
        .name = slice_str(saved->name),
        .num_partitions = (int32_t)saved->n_partitions,
        .replication_factor = (int16_t)(options->replication_factor      ? options->replication_factor
                                        : restored->takes_default_factor ? -1
                                                                         : saved->replication_factor),
        .configs = CODEC_NEW(job_scratch(job), create_topics_request_configs,
                             saved->n_settings + options->setting_count + FILLING_COUNT + TIER_FILLING_COUNT),
    };
    for (size_t i = 0; i < saved->n_settings; i++)
        if (saved->settings[i]->is_own && !is_setting_of_tables(saved->settings[i]->name) &&
            !(restored->lacks_tiering && is_setting_of_tiering(saved->settings[i]->name)))
            put_new_setting(&topic, slice_str(saved->settings[i]->name), slice_str(saved->settings[i]->value));
    for (size_t i = 0; i < options->setting_count && strcmp(saved->name, SCHEMAS_TOPIC) != 0; i++) {
        struct arena *arena = job_scratch(job);
        const char *name = arena_text(arena, options->settings[i].name), *value = arena_text(arena, options->settings[i].value);
        put_new_setting(&topic, slice_str(name), slice_str(units_setting_value(arena, name, value)));
    }
    return topic;
}

/* NULL: *attempt says what follows. */
static const struct create_topics_response_topics *ask_creation(struct job *job, struct create_topics_request_topics *topic, bool is_trial,
                                                                enum attempt *attempt)
{
    struct create_topics_response *answer;
    enum kafka_error error = admin_create_topics(job->client, CLIENT_ANY_NODE, topic, 1, is_trial, &answer);
    if (error == KAFKA_TOPIC_ALREADY_EXISTS)
        *attempt = JOB_GIVE_UP(job, "it exists, and a restore overwrites nothing: delete it, or choose the others with --topic");
    else if (error == KAFKA_INVALID_REPLICATION_FACTOR)
        *attempt = JOB_GIVE_UP(job, "%s Start more brokers, or use --replication-factor.", client_reason(job->client));
    else
        *attempt = job_outcome(job, error);
    return *attempt == ATTEMPT_DONE ? answer->topics : NULL;
}

static struct slice planned_setting(const struct create_topics_response_topics *planned, const char *name)
{
    for (int32_t i = 0; i < planned->configs_count; i++)
        if (slice_equal_str(planned->configs[i].name, name)) return planned->configs[i].value;
    return SLICE_NULL;
}

static void note_changed_settings(const Skiff__BackupTopic *saved, const struct create_topics_response_topics *planned)
{
    for (size_t i = 0; i < saved->n_settings; i++) {
        const Skiff__BackupSetting *setting = saved->settings[i];
        struct slice value = planned_setting(planned, setting->name);
        if (!slice_is_null(value) && !slice_equal_str(value, setting->value))
            terminal_printf(stderr, "note: %s: %s was %s and will be %.*s\n", saved->name, setting->name, setting->value, SLICE_ARG(value));
    }
}

static bool will_retain_by_arrival(struct job *job, const struct create_topics_request_topics *wanted)
{
    struct slice value = SLICE_NULL;
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    CODEC_EACH (setting, wanted, configs)
        if (slice_equal_str(setting->name, "retention.by.arrival")) return topic_flag_is_on(setting->value);
    if (count > 0)
        (void)admin_read_setting(job->client, nodes->id, CONFIG_RESOURCE_BROKER, arena_printf(job_scratch(job), "%d", nodes->id),
                                 "log.retention.by.arrival", &value);
    return topic_flag_is_on(value);
}

/* Records keep their timestamps. Where only those count, an old backup would be restored, and be gone again minutes later. */
static bool check_age(struct job *job, const Skiff__BackupTopic *saved, const struct create_topics_response_topics *planned)
{
    int64_t retention_ms = -1, now_ms = env_wall_ms(client_env(job->client));
    if (job->options->may_expire || !strstr(job_printable(job, planned_setting(planned, "cleanup.policy")), "delete") ||
        !str_parse_i64(planned_setting(planned, "retention.ms"), &retention_ms) || retention_ms < 0)
        return true;
    for (size_t p = 0; p < saved->n_partitions; p++) {
        int64_t oldest_ms = saved->partitions[p]->oldest_ms;
        if (oldest_ms > 0 && now_ms - oldest_ms > retention_ms && !MUTANT("cli_restore_lets_records_expire"))
            return job_fail(job,
                            "it has records that are %lld ms old, and with retention.ms=%lld the cluster would soon delete them: keep them "
                            "with --config retention.ms=-1, or accept that with --let-expire",
                            (long long)(now_ms - oldest_ms), (long long)retention_ms);
    }
    return true;
}

/* Empty if the source does not have it. */
static const char *saved_setting(const Skiff__BackupTopic *saved, const char *name)
{
    for (size_t i = 0; i < saved->n_settings; i++)
        if (strcmp(saved->settings[i]->name, name) == 0) return saved->settings[i]->value;
    return "";
}

static bool is_setting_chosen(const struct job *job, const char *name)
{
    for (size_t i = 0; i < job->options->setting_count; i++)
        if (slice_equal_str(job->options->settings[i].name, name)) return true;
    return false;
}

static int64_t retained_bytes_of(const char *policy, struct slice retention_bytes)
{
    int64_t bytes = -1;
    return strstr(policy, "delete") && str_parse_i64(retention_bytes, &bytes) && bytes >= 0 ? bytes : INT64_MAX;
}

/* A default of this cluster may delete records that the saved topic has kept. */
static bool check_new_defaults(struct job *job, const Skiff__BackupTopic *saved, const struct create_topics_response_topics *planned)
{
    const char *old_policy = saved_setting(saved, "cleanup.policy"),
               *policy = job_printable(job, planned_setting(planned, "cleanup.policy"));
    int64_t largest = 0, limit = retained_bytes_of(policy, planned_setting(planned, "retention.bytes"));
    for (size_t p = 0; p < saved->n_partitions; p++) largest = max_i64(largest, saved->partitions[p]->bytes);
    if (job->options->may_expire || largest == 0 || MUTANT("cli_restore_ignores_defaults")) return true;
    if (strstr(policy, "compact") && !strstr(old_policy, "compact") && !is_setting_chosen(job, "cleanup.policy"))
        return job_fail(job,
                        "with its default cleanup.policy=%s the cluster would keep only the last record of each key: keep all with "
                        "--topic %s --config cleanup.policy=delete, or accept that with --let-expire",
                        policy, saved->name);
    bool is_lower = limit < retained_bytes_of(old_policy, slice_str(saved_setting(saved, "retention.bytes")));
    if (!is_lower || largest <= limit || is_setting_chosen(job, "retention.bytes")) return true;
    return job_fail(job,
                    "a partition has %lld bytes, and with retention.bytes=%lld the cluster would soon delete its oldest records: keep them "
                    "with --config retention.bytes=-1, or accept that with --let-expire",
                    (long long)largest, (long long)limit);
}

static bool was_topic_tiered(const Skiff__BackupTopic *saved) { return strcmp(saved_setting(saved, TIERED_SETTING), "true") == 0; }

/* Asks whether the cluster would create a tiered topic at all. That needs no right which a restore does not need anyway. */
static enum attempt step_try_tiering(struct job *job, void *context)
{
    struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic);
    struct create_topics_response *answer;
    wanted.configs_count = 0;
    put_new_setting(&wanted, SLICE_LITERAL("retention.ms"), SLICE_LITERAL("-1"));
    put_new_setting(&wanted, SLICE_LITERAL("retention.bytes"), SLICE_LITERAL("-1"));
    put_new_setting(&wanted, SLICE_LITERAL(TIERED_SETTING), SLICE_LITERAL("true"));
    enum kafka_error error = admin_create_topics(job->client, CLIENT_ANY_NODE, &wanted, 1, true, &answer);
    if (!answer) return job_outcome(job, error);
    topic->lacks_tiering = error == KAFKA_INVALID_CONFIG;
    if (topic->lacks_tiering)
        terminal_printf(
            stderr, "note: %s will not be tiered, must fit the brokers' disks, and loses its settings remote.* and local.retention.*: %s\n",
            topic->saved->name, job_printable(job, answer->topics->error_message));
    /* The trial with all settings explains other refusals. */
    return error && kafka_error_is_retriable(error) ? job_judge(job, error, answer->topics->error_message) : ATTEMPT_DONE;
}

/* -2 means "as much as retention keeps", which is everything while the topic is filled. So the value behind it is looked up. */
static const char *planned_local_limit(struct job *job, const struct create_topics_response_topics *planned, const char *local,
                                       const char *whole)
{
    struct slice value = planned_setting(planned, local);
    int64_t limit = 0;
    if (slice_equal_str(value, "-2")) value = planned_setting(planned, whole);
    return str_parse_i64(value, &limit) && limit >= 0 ? arena_text(&job->arena, value) : "-1";
}

/* A compacted topic must stay whole on the brokers, but is not compacted while it is filled. So it is tiered only afterwards. */
static void plan_local_retention(struct job *job, struct topic_to_restore *topic, const struct create_topics_response_topics *planned)
{
    topic->is_tiered = slice_equal_str(planned_setting(planned, TIERED_SETTING), "true");
    bool is_tiered_at_once = topic->is_tiered && !strstr(job_printable(job, planned_setting(planned, "cleanup.policy")), "compact");
    topic->local_retention_ms = is_tiered_at_once ? planned_local_limit(job, planned, "local.retention.ms", "retention.ms") : NULL;
    topic->local_retention_bytes = is_tiered_at_once ? planned_local_limit(job, planned, "local.retention.bytes", "retention.bytes") : NULL;
}

/* The brokers keep no more on their disks than they will in the end, so the topic need not fit them. */
static void put_filling_settings(const struct topic_to_restore *topic, struct create_topics_request_topics *wanted)
{
    for (size_t i = 0; i < FILLING_COUNT; i++)
        put_new_setting(wanted, slice_str(filling_settings[i][0]), slice_str(filling_settings[i][1]));
    /* What is called restored must be on the disks. Only a topic that has this setting gets it, because older clusters refuse it. */
    for (int32_t i = 0; i < wanted->configs_count; i++)
        if (slice_equal_str(wanted->configs[i].name, "flush.policy") && slice_equal_str(wanted->configs[i].value, "os"))
            wanted->configs[i].value = SLICE_LITERAL("node");
    if (!topic->local_retention_ms) {
        if (topic->is_tiered) put_new_setting(wanted, SLICE_LITERAL(TIERED_SETTING), SLICE_LITERAL("false"));
        return;
    }
    put_new_setting(wanted, SLICE_LITERAL("local.retention.ms"), slice_str(topic->local_retention_ms));
    put_new_setting(wanted, SLICE_LITERAL("local.retention.bytes"), slice_str(topic->local_retention_bytes));
    put_new_setting(wanted, SLICE_LITERAL("remote.log.copy.disable"), SLICE_LITERAL("false"));
}

static enum attempt step_try_topic(struct job *job, void *context)
{
    struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic);
    enum attempt attempt;
    const struct create_topics_response_topics *planned = ask_creation(job, &wanted, true, &attempt);
    if (!planned) return attempt;
    if (!topic->is_tried) note_changed_settings(topic->saved, planned);
    if (!topic->is_tried && slice_equal_str(planned_setting(planned, "disk.priority"), "expendable"))
        terminal_printf(stderr,
                        "note: %s is expendable, so a disk that fills up deletes its oldest records, also during the restore. To keep "
                        "them, restore it with --config disk.priority=normal\n",
                        topic->saved->name);
    topic->is_tried = true;
    plan_local_retention(job, topic, planned);
    bool is_young_enough = will_retain_by_arrival(job, &wanted) || check_age(job, topic->saved, planned);
    return is_young_enough && check_new_defaults(job, topic->saved, planned) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

/* A backup cannot know whether somebody chose a topic's factor, and one from a single node must not keep one copy on three. */
static enum attempt step_try_default_factor(struct job *job, void *context)
{
    struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = {.name = slice_str(topic->saved->name), .num_partitions = 1, .replication_factor = -1};
    struct create_topics_response *answer;
    enum kafka_error error = admin_create_topics(job->client, CLIENT_ANY_NODE, &wanted, 1, true, &answer);
    if (!answer || kafka_error_is_retriable(error)) return job_outcome(job, error);
    topic->takes_default_factor = !error && answer->topics->replication_factor >= topic->saved->replication_factor;
    if (topic->takes_default_factor && answer->topics->replication_factor > topic->saved->replication_factor)
        terminal_printf(stderr, "note: %s had %d replica(s), and gets this cluster's default of %d\n", topic->saved->name,
                        topic->saved->replication_factor, answer->topics->replication_factor);
    return ATTEMPT_DONE; /* the trial with all settings explains a refusal */
}

/* If an answer is lost, the next attempt finds the topic and fails: it cannot know who has created it. */
static enum attempt step_create_topic(struct job *job, void *context)
{
    struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic);
    enum attempt attempt;
    put_filling_settings(topic, &wanted);
    const struct create_topics_response_topics *created = ask_creation(job, &wanted, false, &attempt);
    if (created) topic->id = created->topic_id;
    return attempt;
}

/* AlterConfigs replaces all settings of the topic, so the filling settings go. */
static enum attempt step_settle_topic(struct job *job, void *context)
{
    const struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic);
    return job_outcome(job, admin_replace_topic_configs(job->client, CLIENT_ANY_NODE, &wanted));
}

/* ---- the whole ----------------------------------------------------------------------------------------------------- */

static bool needs_restore_flag(const Skiff__BackupTopic *topic)
{
    for (size_t p = 0; p < topic->n_partitions; p++)
        if (topic->partitions[p]->start_offset > 0 || topic->partitions[p]->removed > 0 || topic->partitions[p]->has_log_append_time)
            return true;
    return false;
}

/* Brokers that tell their version know the field IsRestore of Produce: both came with 0.2.0. */
static enum attempt step_check_brokers(struct job *job, void *)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    for (size_t i = 0; i < count; i++) {
        struct api_versions_response *answer;
        enum kafka_error error = admin_api_versions(job->client, nodes[i].id, &answer);
        if (error) return job_outcome(job, error);
        if (slice_is_null(answer->skiff_version))
            return JOB_GIVE_UP(
                job,
                "it starts above offset 0, is compacted or has log append times, which broker %d cannot restore: upgrade that broker to "
                "Skiff 0.2.0 or newer",
                nodes[i].id);
    }
    return ATTEMPT_DONE;
}

static bool check_topic_target(struct job *job, struct topic_to_restore *topic)
{
    for (size_t i = 0; !topic->is_tried && i < topic->saved->n_settings; i++) {
        const Skiff__BackupSetting *setting = topic->saved->settings[i];
        if (setting->is_own && is_setting_of_tables(setting->name))
            terminal_printf(stderr, "note: %s loses its setting %s=%s, since its table may still belong to the saved topic\n",
                            topic->saved->name, job_printable(job, slice_str(setting->name)),
                            job_printable(job, slice_str(setting->value)));
    }
    if (!topic->is_tried && !job->options->replication_factor && !job_run(job, step_try_default_factor, topic)) return false;
    if (!topic->is_tried && was_topic_tiered(topic->saved) && !job_run(job, step_try_tiering, topic)) return false;
    return job_run(job, step_try_topic, topic) && (!needs_restore_flag(topic->saved) || job_run(job, step_check_brokers, NULL)) &&
           committed_check_free(job, topic->saved);
}

static bool check_target(struct job *job, const Skiff__Backup *backup, struct topic_to_restore *topics)
{
    /* A cluster with that id could be the source, or could replace the source's catalog with its own. */
    if (job->store && slice_equal_str(client_cluster_id(job->client), backup->cluster_id))
        return job_fail(job, "the cluster has the id %s, like the one that wrote the store: restore into a cluster with a new id",
                        backup->cluster_id);
    for (size_t t = 0; t < backup->n_topics; t++) {
        topics[t].saved = backup->topics[t];
        if (t == manifest_find_schemas(backup) && !restore_schemas_find_topic(job, &topics[t].is_merged)) return false;
        if (!topics[t].is_merged && !check_topic_target(job, &topics[t]))
            return job_fail(job, "topic %s: %s", backup->topics[t]->name, job->reason);
    }
    return true;
}

/* Only the records of a store tell how old they are and what they need, so then the cluster is checked a second time. */
static bool check_both_sides(struct job *job, const Skiff__Backup *backup, struct topic_to_restore *topics)
{
    if (!job_connect(job) || !check_target(job, backup, topics) || !verify_files(job, backup)) return false;
    if (job->store && !(bucket_check_unchanged(job, backup) && check_target(job, backup, topics))) return false;
    size_t schemas = manifest_find_schemas(backup);
    return schemas == backup->n_topics || !topics[schemas].is_merged || restore_schemas_merge(job, backup);
}

static bool restore_topics(struct job *job, const Skiff__Backup *backup, const struct topic_to_restore *topics)
{
    bool has_all_offsets = true;
    size_t schemas = manifest_find_schemas(backup);
    for (size_t t = 0; t < backup->n_topics; t++) {
        /* The schemas come first, so that no record is there while its id is free. */
        size_t index = schemas == backup->n_topics || t > schemas ? t : t == 0 ? schemas : t - 1;
        struct topic_to_restore topic = topics[index];
        if (topic.is_merged) continue;
        const char *name = topic.saved->name;
        if (!job_run(job, step_create_topic, &topic))
            return job_fail(job, "topic %s: %s\n%zu of %zu topics are restored.", name, job->reason, t, backup->n_topics);
        struct topic_route route = topic_route_make(&job->arena, name, topic.id, (int32_t)topic.saved->n_partitions);
        manifest_begin_progress(job, "restoring", backup, index);
        bool is_filled = restore_records(job, topic.saved, &route);
        manifest_end_progress(job);
        if (is_filled) has_all_offsets &= committed_restore(job, topic.saved);
        if (!is_filled || !job_run(job, step_settle_topic, &topic))
            return job_fail(job,
                            "topic %s: %s\n%zu of %zu topics are restored. This one is incomplete: delete it, then restore it and the rest "
                            "with --topic.",
                            name, job->reason, t, backup->n_topics);
        manifest_print_topic(job, "restored", topic.saved);
    }
    if (job->store && !bucket_check_unchanged(job, backup))
        return job_fail(job, "%s\nAll topics are restored, but without what the store has got since the restore began.", job->reason);
    return has_all_offsets ||
           job_fail(job, "all records are restored, but not the offsets above: set them with skiff group reset GROUP --from-file");
}

/* In an object store, each partition ends where its last upload did. */
static bool may_have_split_transactions(const struct job *job) { return job->store ? job->has_transactions : job->may_split_transactions; }

static bool end_restore(struct job *job, bool ok, const char *success)
{
    if (ok && job->incomplete_count > 0)
        ok = job_fail(job, "the store has lost records of %d partitions, as noted above. All other records were taken",
                      job->incomplete_count);
    if (ok && may_have_split_transactions(job))
        success = ARENA_TEXT(&job->arena, "%s The partitions were saved up to different times, so a transaction may be there only in part.",
                             success);
    if (ok)
        job_print_done(job, success);
    else
        (void)fprintf(stderr, "skiff restore: %s\n", job->reason);
    store_reader_close(job->store);
    job_deinit(job);
    return ok;
}

bool backup_verify(const struct backup_options *options)
{
    struct job job;
    job_init(&job, options);
    const Skiff__Backup *backup = open_backup(&job);
    return end_restore(&job, backup && verify_files(&job, backup), "No damage was found.");
}

bool backup_restore(const struct backup_options *options)
{
    struct job job;
    job_init(&job, options);
    const Skiff__Backup *backup = open_backup(&job);
    struct topic_to_restore *topics = backup ? arena_calloc(&job.arena, backup->n_topics, sizeof *topics) : NULL;
    bool is_fit = backup && check_both_sides(&job, backup, topics);
    if (is_fit)
        (void)fprintf(stderr, "note: " BACKUP_LACKS "\n");
    else
        job_fail(&job, "%s\nNothing was restored.", job.reason);
    if (is_fit && job.store)
        (void)fprintf(stderr, "note: the store lacks the newest records of each partition, which were not uploaded yet. So a group may be "
                              "past input whose output is missing: set it back with `skiff group reset` before its consumers start\n");
    return end_restore(&job, is_fit && restore_topics(&job, backup, topics), "The restore is complete. Every record has its old offset.");
}
