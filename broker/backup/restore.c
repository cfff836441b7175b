/* A restore. It first checks the backup and the cluster, and changes nothing unless both are fit. Then each topic in turn is created and
 * filled, its groups get their offsets, and the topic gets its own settings. */
#include "broker/backup/backup_internal.h"
#include "common/str.h"
#include "proto/private_api.h"

#include <time.h>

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
#define FILLING_COUNT (sizeof filling_settings / sizeof *filling_settings)

/* ---- the backup ---------------------------------------------------------------------------------------------------- */

static bool verify_files(struct job *job, const Skiff__Backup *backup)
{
    for (size_t t = 0; t < backup->n_topics; t++) {
        for (size_t p = 0; p < backup->topics[t]->n_partitions; p++)
            if (!archive_read(job, backup->topics[t], (int32_t)p, NULL, NULL)) return false;
        manifest_print_topic("checked", backup->topics[t]);
    }
    return true;
}

static const Skiff__Backup *open_backup(struct job *job)
{
    Skiff__Backup *backup = archive_read_manifest(job);
    if (!backup || !manifest_choose(job, backup, "the backup")) return NULL;
    time_t began = (time_t)(backup->began_ms / 1000);
    struct tm parts;
    char when[64] = "an unknown time";
    if (gmtime_r(&began, &parts)) (void)strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S UTC", &parts);
    (void)printf("A backup of cluster %s, begun at %s by skiff %s.\n", backup->cluster_id, when, backup->made_by);
    (void)fflush(stdout);
    return backup;
}

/* ---- topics -------------------------------------------------------------------------------------------------------- */

struct topic_to_restore {
    const Skiff__BackupTopic *saved;
    struct uuid id; /* of the new topic */
};

static void put_new_setting(struct create_topics_request_topics *topic, struct slice name, struct slice value)
{
    int32_t at = 0;
    while (at < topic->configs_count && !slice_equal(topic->configs[at].name, name)) at++;
    if (at == topic->configs_count) topic->configs_count++;
    topic->configs[at] = (struct create_topics_request_configs){.name = name, .value = value};
}

/* The topic as it shall be in the end. Has room for the filling settings. */
static struct create_topics_request_topics plan_new_topic(struct job *job, const Skiff__BackupTopic *saved)
{
    const struct backup_options *options = job->options;
    struct create_topics_request_topics topic = {
        .name = slice_str(saved->name),
        .num_partitions = (int32_t)saved->n_partitions,
        .replication_factor = (int16_t)(options->replication_factor ? options->replication_factor : saved->replication_factor),
        .configs = CODEC_NEW(job_scratch(job), create_topics_request_configs, saved->n_settings + options->setting_count + FILLING_COUNT),
    };
    for (size_t i = 0; i < saved->n_settings; i++)
        if (saved->settings[i]->is_own) put_new_setting(&topic, slice_str(saved->settings[i]->name), slice_str(saved->settings[i]->value));
    for (size_t i = 0; i < options->setting_count; i++) put_new_setting(&topic, options->settings[i].name, options->settings[i].value);
    return topic;
}

/* NULL: *attempt says what follows. */
static const struct create_topics_response_topics *ask_creation(struct job *job, struct create_topics_request_topics *topic, bool is_trial,
                                                                enum attempt *attempt)
{
    struct create_topics_request request = {
        .topics = topic, .topics_count = 1, .timeout_ms = JOB_BROKER_WAIT_MS, .validate_only = is_trial};
    const struct create_topics_response *answer = job_ask(job, JOB_ANY_BROKER, API_CREATE_TOPICS, &request);
    *attempt = ATTEMPT_AGAIN;
    if (!answer) return NULL;
    if (answer->topics_count != 1)
        *attempt = job_misfit(job, API_CREATE_TOPICS);
    else if (answer->topics->error_code == KAFKA_TOPIC_ALREADY_EXISTS)
        *attempt = JOB_GIVE_UP(job, "it exists, and a restore overwrites nothing: delete it, or choose the others with --topic");
    else if (answer->topics->error_code == KAFKA_INVALID_REPLICATION_FACTOR)
        *attempt =
            JOB_GIVE_UP(job, "%s Start more brokers, or use --replication-factor.", job_printable(job, answer->topics->error_message));
    else
        *attempt = job_judge(job, answer->topics->error_code, answer->topics->error_message);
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
            (void)fprintf(stderr, "note: %s: %s was %s and will be %.*s\n", saved->name, setting->name, setting->value, SLICE_ARG(value));
    }
}

/* Records keep their timestamps. Without this check the restore of an old backup would succeed, and the topic be empty minutes later. */
static bool check_age(struct job *job, const Skiff__BackupTopic *saved, const struct create_topics_response_topics *planned)
{
    int64_t retention_ms = -1, now_ms = env_wall_ms(client_env(job->client));
    if (job->options->may_expire || !strstr(job_printable(job, planned_setting(planned, "cleanup.policy")), "delete") ||
        !str_parse_i64(planned_setting(planned, "retention.ms"), &retention_ms) || retention_ms < 0)
        return true;
    for (size_t p = 0; p < saved->n_partitions; p++) {
        int64_t oldest_ms = saved->partitions[p]->oldest_ms;
        if (oldest_ms > 0 && now_ms - oldest_ms > retention_ms)
            return job_fail(job,
                            "it has records that are %lld ms old, and with retention.ms=%lld the cluster would soon delete them: keep them "
                            "with --config retention.ms=-1, or accept that with --let-expire",
                            (long long)(now_ms - oldest_ms), (long long)retention_ms);
    }
    return true;
}

static enum attempt step_try_topic(struct job *job, void *context)
{
    const struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic->saved);
    enum attempt attempt;
    const struct create_topics_response_topics *planned = ask_creation(job, &wanted, true, &attempt);
    if (!planned) return attempt;
    note_changed_settings(topic->saved, planned);
    return check_age(job, topic->saved, planned) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

/* If an answer is lost, the next attempt finds the topic and fails: it cannot know who has created it. */
static enum attempt step_create_topic(struct job *job, void *context)
{
    struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic->saved);
    enum attempt attempt;
    for (size_t i = 0; i < FILLING_COUNT; i++)
        put_new_setting(&wanted, slice_str(filling_settings[i][0]), slice_str(filling_settings[i][1]));
    const struct create_topics_response_topics *created = ask_creation(job, &wanted, false, &attempt);
    if (created) topic->id = created->topic_id;
    return attempt;
}

/* AlterConfigs replaces all settings of the topic, so the filling settings go. */
static enum attempt step_settle_topic(struct job *job, void *context)
{
    const struct topic_to_restore *topic = context;
    struct create_topics_request_topics wanted = plan_new_topic(job, topic->saved);
    struct alter_configs_request_resources resource = {
        .resource_type = JOB_RESOURCE_TOPIC, .resource_name = wanted.name, .configs_count = wanted.configs_count};
    struct alter_configs_request request = {.resources = &resource, .resources_count = 1};
    resource.configs = CODEC_NEW(job_scratch(job), alter_configs_request_configs, (size_t)wanted.configs_count);
    for (int32_t i = 0; i < wanted.configs_count; i++)
        resource.configs[i] = (struct alter_configs_request_configs){.name = wanted.configs[i].name, .value = wanted.configs[i].value};
    const struct alter_configs_response *answer = job_ask(job, JOB_ANY_BROKER, API_ALTER_CONFIGS, &request);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->responses_count != 1) return job_misfit(job, API_ALTER_CONFIGS);
    return job_judge(job, answer->responses->error_code, answer->responses->error_message);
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
static enum attempt step_check_brokers(struct job *job, void *context)
{
    size_t count = 0;
    const struct client_node *nodes = client_nodes(job->client, &count);
    struct api_versions_request request;
    (void)context;
    CODEC_INIT(api_versions_request, &request);
    request.client_software_name = SLICE_LITERAL(PRIVATE_SOFTWARE_NAME);
    request.client_software_version = SLICE_LITERAL("1");
    for (size_t i = 0; i < count; i++) {
        const struct api_versions_response *answer = job_ask(job, nodes[i].id, API_API_VERSIONS, &request);
        if (!answer) return ATTEMPT_AGAIN;
        if (slice_is_null(answer->skiff_version))
            return JOB_GIVE_UP(
                job,
                "it starts above offset 0, is compacted or has log append times, which broker %d cannot restore: upgrade that broker to "
                "Skiff 0.2.0 or newer",
                nodes[i].id);
    }
    return ATTEMPT_DONE;
}

static bool check_target(struct job *job, const Skiff__Backup *backup)
{
    for (size_t t = 0; t < backup->n_topics; t++) {
        struct topic_to_restore topic = {.saved = backup->topics[t]};
        if (!job_run(job, step_try_topic, &topic) || (needs_restore_flag(topic.saved) && !job_run(job, step_check_brokers, NULL)) ||
            !committed_check_free(job, topic.saved))
            return job_fail(job, "topic %s: %s", topic.saved->name, job->reason);
    }
    return true;
}

static bool restore_topics(struct job *job, const Skiff__Backup *backup)
{
    bool has_all_offsets = true;
    for (size_t t = 0; t < backup->n_topics; t++) {
        struct topic_to_restore topic = {.saved = backup->topics[t]};
        const char *name = topic.saved->name;
        if (!job_run(job, step_create_topic, &topic))
            return job_fail(job, "topic %s: %s\n%zu of %zu topics are restored.", name, job->reason, t, backup->n_topics);
        struct topic_route route = topic_route_make(&job->arena, name, topic.id, (int32_t)topic.saved->n_partitions);
        bool is_filled = restore_records(job, topic.saved, &route);
        if (is_filled) has_all_offsets &= committed_restore(job, topic.saved);
        if (!is_filled || !job_run(job, step_settle_topic, &topic))
            return job_fail(job,
                            "topic %s: %s\n%zu of %zu topics are restored. This one is incomplete: delete it, then restore it and the rest "
                            "with --topic.",
                            name, job->reason, t, backup->n_topics);
        manifest_print_topic("restored", topic.saved);
    }
    return has_all_offsets ||
           job_fail(job,
                    "all records are restored, but not the offsets above: set them with skiff consumer-groups --reset-offsets --from-file");
}

static bool end_restore(struct job *job, bool ok, const char *success)
{
    if (ok)
        (void)printf("%s\n", success);
    else
        (void)fprintf(stderr, "skiff restore: %s\n", job->reason);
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
    bool is_fit = backup && job_connect(&job) && check_target(&job, backup) && verify_files(&job, backup);
    if (!is_fit) job_fail(&job, "%s\nNothing was restored.", job.reason);
    return end_restore(&job, is_fit && restore_topics(&job, backup), "The restore is complete. Every record has its old offset.");
}
