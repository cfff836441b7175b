/* Copies new topics, partitions, settings and quotas, and watches the source of topics whose link has ended. */
#include "broker/cluster/dynamic_config.h"
#include "broker/link/core/acl_scope.h"
#include "broker/link/core/settings.h"
#include "broker/link/core/shell_word.h"
#include "broker/link/link_job_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "controller/metadata/config_resource.h"
#include "proto/private_api.h"

#define TOPICS_INTERVAL_US 2000000
#define TOPICS_PER_REQUEST 200
#define TOPIC_NOTES_MAX    100

/* The topics in which a setting has another value than at the source, with the first as an example. */
struct setting_difference {
    size_t count;
    const char *topic, *here, *theirs;
};

struct topics_job {
    struct link_job job;
    uint64_t copied_quotas; /* a hash */
    int32_t describer;      /* the source's broker that gives the settings; NO_BROKER: the last round did not get them */
    struct withdrawn_acls withdrawn;
    /* Of this round. */
    uint64_t quotas;
    struct describe_configs_response *described;
    int32_t described_count;
    int32_t asked_broker;
    int64_t new_partitions;
    struct uuid empty_schemas; /* the id of this cluster's own `_schemas`, if the link may take that over */
    const char *defaults[TOPIC_CONFIG_COUNT];
    struct setting_difference differences[TOPIC_CONFIG_COUNT];
    const char *notes[TOPIC_NOTES_MAX]; /* apart from the job's, so that they do not crowd those out */
    size_t note_count;                  /* may be more */
};

/* ---- notes ---- */

static void add_topic_note(struct topics_job *topics, const char *text)
{
    if (topics->note_count < TOPIC_NOTES_MAX) topics->notes[topics->note_count] = text;
    topics->note_count++;
}

/* For a topic that the link's patterns select. NULL: it is copied, or was until its promotion. */
static const char *why_not_copied(struct link_job *job, const struct metadata_response_topics *source)
{
    const Skiff__Link *link = job->link->options;
    const struct link_topic *topic = map_get(&job->link->topics, source->name);
    const struct image_topic *own = image_topic_by_name(job->link->links->options.image, source->name);
    const char *ended = link_ended_pattern(link, source->name);
    if (topic && (!topic->linked->has_ended || linked_has_source(topic->linked, source->topic_id))) return NULL;
    if (!own && !ended) return NULL;
    const char *add =
        ended ? ARENA_TEXT(&job->arena, "`skiff link alter %s --add-topic %s`", link->name, link_shell_word(&job->arena, slice_str(ended)))
              : NULL;
    if (!own) return ARENA_TEXT(&job->arena, "its link has ended. To copy it, run %s", add);
    const Skiff__LinkedTopic *other = topic ? NULL : linked_topic_read(own, &job->arena);
    if (other && !other->has_ended) return ARENA_TEXT(&job->arena, "link %s copies a topic of that name", other->link);
    if (ended && !topic) return NULL;
    return ARENA_TEXT(&job->arena, "another topic of that name exists here. To give that one up, run `skiff topic delete %s`%s%s",
                      own->name, add ? " and " : "", add ? add : "");
}

static void note_uncopied_topics(struct topics_job *topics)
{
    struct link_job *job = &topics->job;
    const Skiff__Link *link = job->link->options;
    MAP_FOR_EACH (&link_job_view(job)->by_name, const struct metadata_response_topics, source) {
        const char *why = link_selects_topic(link, source->name) && !link_has_ended(link) ? why_not_copied(job, source) : NULL;
        if (why && job->findings.n_problems < JOB_NOTES_MAX)
            PB_ADD(&job->arena, &job->findings, problems,
                   pb_lend(ARENA_TEXT(&job->arena,
                                      "topic %.*s is not copied: %s. To leave it out, run `skiff link alter %s --add-excluded-topic %s`",
                                      SLICE_ARG(source->name), why, link->name, link_shell_word(&job->arena, source->name))));
    }
}

static void count_differences(struct topics_job *topics, const struct link_copy_settings *copy, const Skiff__LinkTopicChange *change)
{
    for (enum topic_config key = 0; key < change->n_source_settings; key++) {
        const char *here = link_setting_after(copy, change, key), *theirs = change->source_settings[key]->value;
        struct setting_difference *difference = &topics->differences[key];
        if (link_setting_differs(topics->job.link->options, key, here, theirs) && difference->count++ == 0)
            *difference = (struct setting_difference){1, change->name, arena_text(&topics->job.arena, slice_str(here)), theirs};
    }
}

static void publish_topic_notes(struct link_job *job)
{
    struct topics_job *topics = CONTAINER_OF(job, struct topics_job, job);
    struct arena *arena = &job->arena;
    note_uncopied_topics(topics);
    for (enum topic_config key = 0; key < TOPIC_CONFIG_COUNT; key++) {
        const struct setting_difference *first = &topics->differences[key];
        if (first->count == 0) continue;
        add_topic_note(topics, ARENA_TEXT(arena, "topic %s has %s=%s here, and %s at the source%s", first->topic,
                                          topic_config_table[key].name, first->here, first->theirs,
                                          first->count > 1 ? ARENA_TEXT(arena, "; it differs in %zu topics", first->count) : ""));
    }
    for (size_t i = 0; i < min_size(topics->note_count, TOPIC_NOTES_MAX); i++)
        PB_ADD(arena, &job->findings, notes, pb_lend(topics->notes[i]));
    if (topics->note_count > TOPIC_NOTES_MAX)
        PB_ADD(arena, &job->findings, notes, pb_lend(ARENA_TEXT(arena, "%zu more notes on topics", topics->note_count - TOPIC_NOTES_MAX)));
    link_job_publish(job);
}

/* ---- topics ---- */

static void on_topics_synced(struct link_job *job, void *, const void *message)
{
    const struct update_features_response *response = message;
    if (!response->error_code) return;
    struct slice why = response->error_message.n > 0 ? response->error_message : slice_str(kafka_error_name(response->error_code));
    if (CONTAINER_OF(job, struct topics_job, job)->new_partitions > 0)
        link_job_add_problem(job, arena_printf(&job->arena, "a new topic or partition is not copied: %.*s", SLICE_ARG(why)));
    else
        link_job_note(job, why);
}

static bool has_settings_of(const struct link_topic *topic, const Skiff__LinkTopicChange *change)
{
    const Skiff__LinkedTopic *linked = topic->linked;
    const struct image_topic *own = image_topic_by_id(topic->link->links->options.image, topic->id);
    for (size_t i = 0; i < change->n_settings; i++)
        if (!image_configs_get(&own->configs, change->settings[i]->name)) return false;
    return link_settings_equal(linked->settings, linked->n_settings, change->settings, change->n_settings) &&
           link_settings_equal(linked->source_settings, linked->n_source_settings, change->source_settings, change->n_source_settings);
}

static void on_own_schemas_end(struct link_job *job, void *context, const void *message)
{
    const struct list_offsets_response *response = message;
    const struct uuid *id = context;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (partition, topic, partitions)
            if (!partition->error_code && partition->offset == 0) CONTAINER_OF(job, struct topics_job, job)->empty_schemas = *id;
}

/* The first request to the registry here creates its topic, even one that only reads. That may be before the source has one. */
static void find_empty_schemas(struct link_job *job)
{
    struct slice name = SLICE_LITERAL(SCHEMAS_TOPIC);
    const struct image_topic *own = image_topic_by_name(job->link->links->options.image, name);
    struct list_offsets_request request = {.replica_id = DEBUGGING_CONSUMER};
    CONTAINER_OF(job, struct topics_job, job)->empty_schemas = UUID_ZERO;
    if (!own || !link_may_adopt(job->link->options, own) || !source_topic(link_job_view(job), name)) return;
    struct uuid *id = arena_alloc(&job->arena, sizeof *id);
    *id = own->id;
    list_offsets_add(&job->arena, &request, name, 0, own->partitions[0].leader_epoch, LIST_OFFSETS_LATEST);
    link_job_call_own(job, own->partitions[0].leader, API_LIST_OFFSETS, LINK_LIST_OFFSETS_VERSION, &request, on_own_schemas_end, id);
}

static bool is_empty_schemas(const struct topics_job *topics, struct slice name)
{
    return !uuid_is_zero(topics->empty_schemas) && slice_equal_str(name, SCHEMAS_TOPIC);
}

/* The settings of a source that has another history must not delete the copy. */
static bool is_followed(const struct topics_job *topics, const struct metadata_response_topics *source)
{
    const struct link *link = topics->job.link;
    const struct link_topic *topic = map_get(&link->topics, source->name);
    if (!topic && is_empty_schemas(topics, source->name)) return true;
    if (!topic) return link_wants_topic(link->options, source->name) && !image_topic_by_name(link->links->options.image, source->name);
    for (size_t i = 0; i < topic->linked->n_partitions; i++)
        if (topic->linked->partitions[i]->state == LINK_STUCK) return false;
    return !topic->linked->has_ended && !topic->linked->is_paused && linked_has_source(topic->linked, source->topic_id);
}

static void find_topic_defaults(struct topics_job *topics)
{
    const struct links *links = topics->job.link->links;
    for (enum topic_config key = 0; key < TOPIC_CONFIG_COUNT; key++) {
        const struct setting *setting = &topic_config_table[key];
        enum config_key broker_key = topic_config_broker_key(key);
        const char *name = NULL;
        struct slice value =
            slice_str(broker_key == CONFIG_COUNT ? NULL : dynamic_config_value(links->options.image, links->node_id, broker_key));
        if (slice_is_null(value) && broker_key != CONFIG_COUNT)
            value = topic_config_of_file(links->options.config, key, &topics->job.arena, &name);
        bool is_valid = !slice_is_null(value) && setting_allows(setting, arena_text(&topics->job.arena, value));
        topics->defaults[key] = setting->default_text;
        if (is_valid) topics->defaults[key] = arena_text(&topics->job.arena, setting_canonical(setting, value, &topics->job.arena));
    }
}

static void guard_topic_settings(struct topics_job *topics, const struct link_topic *topic, Skiff__LinkTopicChange *change)
{
    struct link_job *job = &topics->job;
    struct link_copy_settings copy = {topic->linked, &image_topic_by_id(job->link->links->options.image, topic->id)->configs,
                                      topics->defaults};
    const char *held = link_hold_settings(&job->arena, job->link->options, &copy, change);
    if (held)
        add_topic_note(topics, ARENA_TEXT(&job->arena,
                                          "topic %s keeps more than the source, whose settings could cost records. To follow "
                                          "them, run `skiff topic alter %s %s`",
                                          topic->name, topic->name, held));
    else
        count_differences(topics, &copy, change);
}

/* NULL: nothing is to be done now. */
static Skiff__LinkTopicChange *change_of_topic(struct topics_job *topics, const struct describe_configs_response_results *described)
{
    struct link_job *job = &topics->job;
    const struct metadata_response_topics *source = source_topic(link_job_view(job), described->resource_name);
    const struct link_topic *topic = map_get(&job->link->topics, described->resource_name);
    if (!source || !is_followed(topics, source) || (described->error_code && described->error_code != KAFKA_TOPIC_AUTHORIZATION_FAILED))
        return NULL;
    Skiff__LinkTopicChange *change = PB_NEW(&job->arena, link_topic_change);
    change->name = arena_text(&job->arena, source->name);
    change->source_id = pb_lend_bytes(MAP_KEY(&source->topic_id));
    change->partition_count = source->partitions_count;
    if (is_empty_schemas(topics, source->name)) change->topic_id = pb_lend_bytes(MAP_KEY(&topics->empty_schemas));
    const char *remark = link_choose_settings(&job->arena, job->link->options, described, change);
    if (remark) link_job_note(job, arena_explain(&job->arena, "topic %s: %s", change->name, remark));
    if (topic && described->error_code && topic->linked->n_settings > 0) {
        change->settings = topic->linked->settings;
        change->n_settings = topic->linked->n_settings;
        change->source_settings = topic->linked->source_settings;
        change->n_source_settings = topic->linked->n_source_settings;
    } else {
        if (topic) guard_topic_settings(topics, topic, change);
        link_trim_source_settings(change);
    }
    int32_t own_count = topic ? topic->partition_count : 0;
    int64_t added = min_i64(max_i32(change->partition_count - own_count, 0), METADATA_RECORDS_PER_OPERATION_MAX - topics->new_partitions);
    topics->new_partitions += added;
    change->partition_count = own_count + (int32_t)added;
    return added > 0 || (topic && !has_settings_of(topic, change)) ? change : NULL;
}

static void sync_described_topics(struct link_job *job, const struct describe_configs_response *response)
{
    Skiff__LinkChange change;
    skiff__link_change__init(&change);
    change.action = LINK_SYNC_TOPICS;
    change.name = job->link->options->name;
    CODEC_EACH (described, response, results) {
        Skiff__LinkTopicChange *topic = change_of_topic(CONTAINER_OF(job, struct topics_job, job), described);
        if (topic) PB_ADD(&job->arena, &change, topics, topic);
    }
    struct update_features_request request = {.timeout_ms = LINK_OWN_CALL_MS, .skiff_link = pb_pack_in(&job->arena, &change.base)};
    if (change.n_topics > 0)
        link_job_call_own(job, job->link->links->node_id, PRIVATE_API_CHANGE_LINK, 0, &request, on_topics_synced, NULL);
}

static void on_topics_described(struct link_job *job, void *, const void *response)
{
    struct topics_job *topics = CONTAINER_OF(job, struct topics_job, job);
    *CODEC_ADD(&job->arena, topics, described, describe_configs_response) = *(const struct describe_configs_response *)response;
}

/* The metadata is newer than the settings, so those of a topic that was just created again do not reach the old copy. */
static void sync_topics(struct link_job *job)
{
    struct topics_job *topics = CONTAINER_OF(job, struct topics_job, job);
    topics->describer = topics->asked_broker;
    topics->new_partitions = 0;
    topics->note_count = 0;
    memset(topics->differences, 0, sizeof topics->differences);
    find_topic_defaults(topics);
    CODEC_EACH (response, topics, described) sync_described_topics(job, response);
}

/* The source's brokers may have different defaults. Asking another one in each round would change all topics here each time. */
static void describe_source_topics(struct link_job *job)
{
    struct topics_job *topics = CONTAINER_OF(job, struct topics_job, job);
    struct describe_configs_request all = {0};
    topics->described_count = 0;
    topics->asked_broker = source_broker(link_job_view(job), topics->describer) ? topics->describer : link_job_any_broker(job);
    topics->describer = NO_BROKER;
    MAP_FOR_EACH (&link_job_view(job)->by_name, const struct metadata_response_topics, source)
        if (is_followed(topics, source))
            *CODEC_ADD(&job->arena, &all, resources, describe_configs_request_resources) = (struct describe_configs_request_resources){
                .resource_type = CONFIG_RESOURCE_TOPIC, .resource_name = source->name, .configuration_keys_count = -1};
    for (int32_t at = 0; at < all.resources_count; at += TOPICS_PER_REQUEST) {
        struct describe_configs_request some = {.resources = all.resources + at,
                                                .resources_count = min_i32(all.resources_count - at, TOPICS_PER_REQUEST)};
        link_job_call_source(job, topics->asked_broker, API_DESCRIBE_CONFIGS, LINK_CONFIGS_VERSION, &some, on_topics_described, NULL);
    }
}

/* ---- the source after the end ---- */

static bool is_watched(const struct link_topic *topic) { return linked_is_all_own(topic->linked); }

static void on_watched_ends(struct link_job *job, void *, const void *message)
{
    const struct list_offsets_response *response = message;
    CODEC_EACH (listed, response, topics) {
        const struct link_topic *topic = map_get(&job->link->topics, listed->name);
        CODEC_EACH (partition, listed, partitions) {
            if (!topic || !link_job_check(job, partition->error_code, "the source's topic ", listed->name)) break;
            size_t index = (size_t)partition->partition_index;
            int64_t copied_end = index < topic->linked->n_partitions ? topic->linked->partitions[index]->offset : 0;
            if (partition->offset <= copied_end) continue;
            job->findings.source_growth = saturating_add_i64(job->findings.source_growth, partition->offset - copied_end);
            link_job_note(job, arena_printf(&job->arena, "%s-%zu: only the source has its offsets %lld to %lld", topic->name, index,
                                            (long long)copied_end, (long long)partition->offset - 1));
        }
    }
}

static void watch_ended_topics(struct link_job *job) { link_job_list_offsets(job, is_watched, LIST_OFFSETS_LATEST, on_watched_ends); }

/* ---- quotas: none is removed ---- */

static void on_quotas_altered(struct link_job *job, void *context, const void *message)
{
    const struct alter_client_quotas_response *response = message;
    struct topics_job *topics = context;
    topics->copied_quotas = topics->quotas;
    CODEC_EACH (entry, response, entries) {
        link_job_note_error(job, "a quota is not copied", entry->error_code, entry->error_message);
        if (entry->error_code) topics->copied_quotas = 0;
    }
}

/* The controller logs a quota again each time that it is set, so only changes are sent. */
static uint64_t hash_quotas(const struct describe_client_quotas_response *response)
{
    uint64_t sum = 0;
    CODEC_EACH (entry, response, entries) {
        uint64_t entity = 0;
        CODEC_EACH (part, entry, entity) entity += map_hash(map_hash(0, part->entity_type), part->entity_name);
        CODEC_EACH (value, entry, values) sum += map_hash(map_hash(entity, value->key), MAP_KEY(&value->value));
    }
    return sum;
}

static void on_source_quotas(struct link_job *job, void *context, const void *message)
{
    const struct describe_client_quotas_response *response = message;
    struct alter_client_quotas_request request = {0};
    struct topics_job *topics = context;
    link_job_note_error(job, "the source's quotas cannot be read", response->error_code, response->error_message);
    topics->quotas = hash_quotas(response);
    if (topics->quotas == topics->copied_quotas) return;
    CODEC_EACH (theirs, response, entries) {
        if (!link_copies_quota(job->link->options, theirs)) continue;
        struct alter_client_quotas_request_entries *entry = CODEC_ADD(&job->arena, &request, entries, alter_client_quotas_request_entries);
        CODEC_EACH (part, theirs, entity)
            *CODEC_ADD(&job->arena, entry, entity, alter_client_quotas_request_entity) =
                (struct alter_client_quotas_request_entity){.entity_type = part->entity_type, .entity_name = part->entity_name};
        CODEC_EACH (value, theirs, values)
            *CODEC_ADD(&job->arena, entry, ops, alter_client_quotas_request_ops) =
                (struct alter_client_quotas_request_ops){.key = value->key, .value = value->value};
    }
    if (request.entries_count > 0)
        link_job_call_own(job, job->link->links->node_id, API_ALTER_CLIENT_QUOTAS, 0, &request, on_quotas_altered, context);
}

static void copy_quotas(struct link_job *job)
{
    struct describe_client_quotas_request quotas = {0};
    if (job->link->options->copies_quotas && !link_has_ended(job->link->options))
        link_job_call_source(job, link_job_any_broker(job), API_DESCRIBE_CLIENT_QUOTAS, 0, &quotas, on_source_quotas,
                             CONTAINER_OF(job, struct topics_job, job));
}

/* ---- life ---- */

static void copy_topic_acls(struct link_job *job) { link_job_copy_acls(job, &CONTAINER_OF(job, struct topics_job, job)->withdrawn); }

struct topics_job *topics_job_create(struct link *link)
{
    static link_step_fn *const steps[] = {link_job_narrow_acls,
                                          link_job_await_metadata,
                                          find_empty_schemas,
                                          describe_source_topics,
                                          link_job_await_metadata,
                                          sync_topics,
                                          copy_topic_acls,
                                          copy_quotas,
                                          watch_ended_topics,
                                          publish_topic_notes,
                                          NULL};
    static link_step_fn *const steps_in_pause[] = {link_job_narrow_acls, NULL};
    struct topics_job *topics = mem_alloc(sizeof *topics);
    topics->job = (struct link_job){
        .link = link, .subject = "topics", .steps = link->options->is_paused ? steps_in_pause : steps, .interval_us = TOPICS_INTERVAL_US};
    topics->describer = NO_BROKER;
    arena_init(&topics->withdrawn.arena, SIZE_MAX);
    link_job_start(&topics->job);
    return topics;
}

void topics_job_destroy(struct topics_job *job)
{
    link_job_stop(&job->job);
    arena_deinit(&job->withdrawn.arena);
    mem_free(job);
}

void topics_job_describe(const struct topics_job *job, struct arena *arena, Skiff__LinkSyncStatus *status)
{
    link_job_describe(&job->job, arena, status);
}
