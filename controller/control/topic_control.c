#include "controller/control/topic_control.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/config/topic_config.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/control/assignment.h"
#include "controller/control/config_control.h"
#include "controller/control/deletion_control.h"
#include "controller/control/note_control.h"
#include "controller/control/partition_edit.h"
#include "controller/control/placement.h"
#include "controller/control/reach.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/links.h"
#include "controller/metadata/quota.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/topic_rules.h"

#include <ctype.h>

/* A new topic, or new partitions of an existing one. */
struct growth {
    struct control *control;
    struct placement *placement;
    struct uuid topic_id;
    int32_t first, count; /* partitions */
    uint32_t replica_count;
    int32_t min_isr;
    enum flush_rule flush_rule;
    bool has_few_in_sync; /* out: some partition begins with fewer than SAFE_REPLICAS in sync */
};

/* ---- names ----------------------------------------------------------------------------------------------------------- */

/* "a.b" and "a_b" would be one name in metrics. Only names with either character can collide, so most are never compared.
 * Where the file system ignores case, "Orders" and "orders" would also have the same directories. */
static bool may_collide(const struct control *control, struct slice name)
{
    return name.n > 0 && (control->settings->ignores_case || memchr(name.p, '.', name.n) || memchr(name.p, '_', name.n));
}

static struct slice metric_name(struct control *control, struct slice name)
{
    uint8_t *copy = arena_alloc(control->arena, name.n);
    for (size_t i = 0; i < name.n; i++) copy[i] = name.p[i] == '.' ? '_' : name.p[i];
    for (size_t i = 0; control->settings->ignores_case && i < name.n; i++) copy[i] = (uint8_t)tolower(copy[i]);
    return slice_make(copy, name.n);
}

/* Maps each metric name to the first topic that has it, if the request has a name that may collide. So the topics are gone through only
 * once, however many names the request has. */
static void note_metric_names(struct control *control, const struct create_topics_request *request, struct map *taken)
{
    int32_t i = 0;
    struct image_topic *topic = NULL;
    while (i < request->topics_count && !may_collide(control, request->topics[i].name)) i++;
    if (i == request->topics_count) return;
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        struct slice name = slice_make(topic->name, topic->name_size);
        if (!may_collide(control, name)) continue;
        struct slice key = metric_name(control, name);
        if (!map_get(taken, key)) map_put(taken, key, topic->name);
    }
}

static struct refusal check_collision(struct control *control, const struct map *taken, struct slice name)
{
    const char *other = may_collide(control, name) ? map_get(taken, metric_name(control, name)) : NULL;
    if (!other) return NOT_REFUSED;
    return REFUSE(control, INVALID_TOPIC_EXCEPTION, "Topic '%.*s' collides with existing topic: %s", SLICE_ARG(name), other);
}

struct refusal topic_check_name_is_free(struct control *control, struct slice name)
{
    struct create_topics_request_topics wanted = {.name = name};
    if (image_topic_by_name(control->image, name))
        return REFUSE(control, TOPIC_ALREADY_EXISTS, "Topic '%.*s' already exists.", SLICE_ARG(name));
    LOCAL_MAP(taken, image_seed(control->image));
    note_metric_names(control, &(struct create_topics_request){.topics = &wanted, .topics_count = 1}, &taken);
    return check_collision(control, &taken, name);
}

/* New and deleted partitions count against the client's quota. */
static struct refusal count_partitions(struct control *control, int64_t partitions)
{
    if (!control->mutation || quotas_mutate(control->mutation, control->image, partitions)) return NOT_REFUSED;
    return REFUSE(control, THROTTLING_QUOTA_EXCEEDED, "%s", kafka_error_message(KAFKA_THROTTLING_QUOTA_EXCEEDED));
}

/* How often a request names a topic. A topic that it names twice is not changed, and answered once. */
struct mention {
    uint32_t count;
    bool is_answered;
};

static void count_mention(struct map *mentions, struct arena *arena, struct slice key)
{
    struct mention *mention = map_get(mentions, key);
    if (!mention) map_put(mentions, key, mention = arena_calloc(arena, 1, sizeof *mention));
    mention->count++;
}

static bool is_topic_repeated(const struct map *mentions, struct slice key)
{
    const struct mention *mention = map_get(mentions, key);
    return mention && mention->count > 1;
}

/* True for the first call with this topic: it still needs an answer. */
static bool is_answer_due(const struct map *mentions, struct slice key)
{
    struct mention *mention = map_get(mentions, key);
    ASSERT(mention != NULL);
    bool is_due = !mention->is_answered;
    mention->is_answered = true;
    return is_due;
}

static struct refusal check_once(struct control *control, const struct map *mentions, struct slice name)
{
    return is_topic_repeated(mentions, name) ? REFUSE(control, INVALID_REQUEST, "Duplicate topic name.") : NOT_REFUSED;
}

/* ---- partitions ------------------------------------------------------------------------------------------------------ */

/* Never more than the topic will have, because a leader must commit nothing while empty replicas are in the ELR. */
static int32_t min_isr_of_new_topic(const struct image *image, const struct create_topics_request_topics *topic)
{
    int64_t least = INT64_MAX, value = 0;
    for (int32_t i = 0; i < topic->configs_count; i++)
        if (slice_equal_str(topic->configs[i].name, "min.insync.replicas"))
            least = min_i64(least, str_parse_i64(topic->configs[i].value, &value) ? value : 1);
    return least == INT64_MAX ? image_min_isr_configured(image, &(struct image_topic){0})
                              : (int32_t)min_i64(max_i64(least, 1), REPLICAS_MAX);
}

static enum flush_rule flush_rule_of_new_topic(const struct create_topics_request_topics *topic)
{
    for (int32_t i = 0; i < topic->configs_count; i++)
        if (slice_equal_str(topic->configs[i].name, "flush.policy")) return topic_flush_rule(str_trim(topic->configs[i].value));
    return FLUSH_BY_NODE;
}

static void add_partition(struct growth *growth, int32_t partition, struct node_ids replicas)
{
    struct partition_state state;
    assignment_first_state(growth->control->image, replicas, growth->min_isr, &state);
    /* A silent broker would not learn that it leads (E3). If all are silent, the first stays. */
    for (uint32_t i = state.isr_count; i-- > 0;)
        if (!reach_is_silent(growth->control->reach, state.isr[i])) state.leader = state.isr[i];
    state.flush_rule = growth->flush_rule;
    growth->has_few_in_sync |= state.isr_count < SAFE_REPLICAS;
    records_add_partition(growth->control->records, growth->topic_id, partition, replicas, &state);
}

static void place_topic(struct growth *growth)
{
    int32_t *replicas = mem_calloc((size_t)growth->count * growth->replica_count, sizeof *replicas);
    placement_assign(growth->placement, (uint32_t)growth->count, growth->replica_count, replicas);
    for (int32_t i = 0; i < growth->count; i++)
        add_partition(growth, growth->first + i, (struct node_ids){replicas + (size_t)i * growth->replica_count, growth->replica_count});
    mem_free(replicas);
}

/* ---- CreateTopics ---------------------------------------------------------------------------------------------------- */

static struct refusal create_by_hand(struct growth *growth, const struct create_topics_request_topics *topic)
{
    struct control *control = growth->control;
    if (topic->replication_factor != -1)
        return REFUSE(control, INVALID_REQUEST, "A manual partition assignment was specified, but replication factor was not set to -1.");
    if (topic->num_partitions != -1)
        return REFUSE(control, INVALID_REQUEST, "A manual partition assignment was specified, but numPartitions was not set to -1.");
    growth->count = topic->assignments_count;
    const struct create_topics_request_assignments **by_index =
        arena_calloc(control->arena, (size_t)growth->count, sizeof(const struct create_topics_request_assignments *));
    for (int32_t i = 0; i < growth->count; i++) {
        const struct create_topics_request_assignments *given = &topic->assignments[i];
        if (given->partition_index < 0 || given->partition_index >= growth->count)
            return REFUSE(control, INVALID_REPLICA_ASSIGNMENT, "partitions should be a consecutive 0-based integer sequence");
        if (by_index[given->partition_index])
            return REFUSE(control, INVALID_REPLICA_ASSIGNMENT, "Found multiple manual partition assignments for partition %d",
                          given->partition_index);
        by_index[given->partition_index] = given;
    }
    for (int32_t i = 0; i < growth->count; i++) {
        struct node_ids replicas = {by_index[i]->broker_ids, (uint32_t)by_index[i]->broker_ids_count};
        struct refusal refusal = assignment_check(control, i, replicas, growth->replica_count);
        if (is_refused(refusal)) return refusal;
        growth->replica_count = replicas.count;
        add_partition(growth, i, replicas);
    }
    return NOT_REFUSED;
}

static struct refusal create_automatically(struct growth *growth, const struct create_topics_request_topics *topic)
{
    struct control *control = growth->control;
    if (topic->replication_factor < -1 || topic->replication_factor == 0)
        return REFUSE(control, INVALID_REPLICATION_FACTOR, "Replication factor must be larger than 0, or -1 to use the default value.");
    if (topic->num_partitions < -1 || topic->num_partitions == 0)
        return REFUSE(control, INVALID_PARTITIONS, "Number of partitions was set to an invalid non-positive value.");
    growth->count = topic->num_partitions == -1 ? control->settings->default_partitions : topic->num_partitions;
    int32_t chosen = topic->replication_factor == -1 ? control->settings->default_replication_factor : topic->replication_factor;
    growth->replica_count = chosen > 0 ? (uint32_t)chosen : safe_replication_factor(control->image);
    struct refusal refusal = assignment_check_automatic(control, growth->replica_count);
    if (is_refused(refusal)) return refusal;
    place_topic(growth);
    if (chosen == 0 && growth->replica_count < SAFE_REPLICAS && safe_defaults_apply(control->image))
        note_put_topic(control, topic->name, NOTE_GROWS, NOTE_SET);
    return NOT_REFUSED;
}

/* min_isr_control.h would do the same a moment later, but the first records need it, too. */
static void note_replicated_topic(const struct growth *growth, const struct create_topics_request_topics *topic)
{
    const struct image *image = growth->control->image;
    bool is_set = image_configs_get(image_broker_configs(image, NO_BROKER), "min.insync.replicas") != NULL;
    for (int32_t i = 0; i < topic->configs_count; i++) is_set |= slice_equal_str(topic->configs[i].name, "min.insync.replicas");
    if (!is_set && !growth->has_few_in_sync && safe_defaults_apply(image))
        note_put_topic(growth->control, topic->name, NOTE_REPLICATED, NOTE_SET);
}

static void add_configs(struct control *control, const struct create_topics_request_topics *topic)
{
    const char *name = (const char *)arena_printf(control->arena, "%.*s", SLICE_ARG(topic->name)).p;
    for (int32_t i = 0; i < topic->configs_count; i++) {
        const struct setting *setting = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, topic->configs[i].name);
        ASSERT(setting); /* config_check_new_topic() knows it */
        struct slice value = setting_canonical(setting, topic->configs[i].value, control->arena);
        records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, name, setting->name,
                           (const char *)arena_printf(control->arena, "%.*s", SLICE_ARG(value)).p);
    }
}

static struct uuid new_topic_id(const struct control *control)
{
    struct uuid id;
    while (!uuid_from_random(prng_next(control->prng), prng_next(control->prng), &id) || image_topic_or_deleted(control->image, id)) {
    }
    return id;
}

/* What the topics of one request share. */
struct creation {
    struct control *control;
    struct placement placement;
    struct map names, taken;
    const struct topic_default *defaults;
};

/* KIP-525: the answer has all settings of the topic, also those that the request does not name. */
static void describe_new_topic(const struct creation *creation, const struct growth *growth,
                               const struct create_topics_request_topics *topic, struct create_topics_response_topics *result)
{
    struct control *control = creation->control;
    struct topic_default values[TOPIC_CONFIG_COUNT];
    memcpy(values, creation->defaults, sizeof values);
    if (values[TOPIC_CONFIG_MIN_INSYNC_REPLICAS].source != CONFIG_SOURCE_BROKER_DEFAULT)
        values[TOPIC_CONFIG_MIN_INSYNC_REPLICAS] =
            (struct topic_default){arena_printf(control->arena, "%d", growth->has_few_in_sync ? 1 : SAFE_MIN_ISR), CONFIG_SOURCE_DEFAULT};
    for (int32_t c = 0; c < topic->configs_count; c++) {
        const struct setting *setting = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, topic->configs[c].name);
        values[setting - topic_config_table] =
            (struct topic_default){setting_canonical(setting, topic->configs[c].value, control->arena), CONFIG_SOURCE_TOPIC};
    }
    result->configs_count = 0;
    result->configs = arena_calloc(control->arena, TOPIC_CONFIG_COUNT, sizeof *result->configs);
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++)
        if (topic_config_table[i].use != SETTING_INTERNAL || values[i].source == CONFIG_SOURCE_TOPIC)
            result->configs[result->configs_count++] = (struct create_topics_response_configs){
                .name = slice_str(topic_config_table[i].name), .value = values[i].text, .config_source = (int8_t)values[i].source};
}

static struct refusal create_one(struct creation *creation, const struct create_topics_request_topics *topic,
                                 struct create_topics_response_topics *result)
{
    struct control *control = creation->control;
    struct refusal refusal = check_once(control, &creation->names, topic->name);
    if (!is_refused(refusal) && !access_allows_topic_or_cluster(control->access, ACL_CREATE, topic->name))
        refusal = REFUSE(control, TOPIC_AUTHORIZATION_FAILED, "Authorization failed.");
    if (!is_refused(refusal)) refusal = topic_check_name(control->arena, topic->name);
    if (!is_refused(refusal) && image_topic_by_name(control->image, topic->name))
        refusal = REFUSE(control, TOPIC_ALREADY_EXISTS, "Topic '%.*s' already exists.", SLICE_ARG(topic->name));
    if (!is_refused(refusal)) refusal = check_collision(control, &creation->taken, topic->name);
    if (!is_refused(refusal))
        refusal = config_check_new_topic(control, topic->name, topic->configs, topic->configs_count, creation->defaults);
    if (is_refused(refusal)) return refusal;

    struct growth growth = {.control = control, .placement = &creation->placement, .topic_id = new_topic_id(control)};
    growth.min_isr = min_isr_of_new_topic(control->image, topic);
    growth.flush_rule = flush_rule_of_new_topic(topic);
    records_add_topic(control->records, growth.topic_id, topic->name);
    refusal = topic->assignments_count ? create_by_hand(&growth, topic) : create_automatically(&growth, topic);
    if (!is_refused(refusal)) refusal = count_partitions(control, growth.count);
    if (is_refused(refusal)) return refusal;
    if (control->settings->ignores_case)
        map_put(&creation->taken, metric_name(control, topic->name), arena_text(control->arena, topic->name));
    add_configs(control, topic);
    note_replicated_topic(&growth, topic);
    if (topic->assignments_count) note_pin_topic(control, topic->name);
    result->topic_id = growth.topic_id;
    if (!access_would_allow(control->access, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, topic->name)) {
        result->topic_config_error_code = KAFKA_TOPIC_AUTHORIZATION_FAILED;
        return NOT_REFUSED;
    }
    result->num_partitions = growth.count;
    result->replication_factor = (int16_t)growth.replica_count;
    describe_new_topic(creation, &growth, topic, result);
    return NOT_REFUSED;
}

/* A whole request is one operation. With more partitions it would block the log for too long (KAFKA-17870). */
static struct refusal check_total(struct control *control, int64_t partitions)
{
    if (partitions <= METADATA_RECORDS_PER_OPERATION_MAX) return NOT_REFUSED;
    return REFUSE(control, POLICY_VIOLATION, "Excessively large number of partitions per request: %lld, at most %d are possible.",
                  (long long)partitions, METADATA_RECORDS_PER_OPERATION_MAX);
}

static int64_t partitions_of(const struct control *control, const struct create_topics_request *request)
{
    int64_t total = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        const struct create_topics_request_topics *topic = &request->topics[i];
        int32_t count = topic->assignments_count ? topic->assignments_count : topic->num_partitions;
        total += count == -1 ? control->settings->default_partitions : count > 0 ? count : 0;
    }
    return total;
}

void topic_create(struct control *control, const struct create_topics_request *request, struct create_topics_response *response)
{
    topic_create_linked(control, request, NULL, response);
}

void topic_create_linked(struct control *control, const struct create_topics_request *request, const char *const *notes,
                         struct create_topics_response *response)
{
    struct creation creation = {.control = control, .defaults = topic_defaults_find(control)};
    map_init(&creation.names, image_seed(control->image));
    map_init(&creation.taken, image_seed(control->image));
    placement_init(&creation.placement, control->image, control->prng);
    for (int32_t i = 0; i < request->topics_count; i++) count_mention(&creation.names, control->arena, request->topics[i].name);
    note_metric_names(control, request, &creation.taken);
    struct refusal too_large = check_total(control, partitions_of(control, request));
    response->topics_count = 0;
    response->topics = arena_calloc(control->arena, (size_t)request->topics_count, sizeof *response->topics);
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (!is_answer_due(&creation.names, request->topics[i].name)) continue;
        struct create_topics_response_topics *result = &response->topics[response->topics_count++];
        *result = (struct create_topics_response_topics){.name = request->topics[i].name, .num_partitions = -1, .replication_factor = -1};
        result->configs = arena_alloc(control->arena, 0);
        struct refusal refusal = is_refused(too_large) ? too_large : create_one(&creation, &request->topics[i], result);
        result->error_code = refusal.error;
        result->error_message = refusal.message;
        if (notes)
            records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, arena_text(control->arena, result->name),
                               NOTE_LINKED, notes[i]);
        if (is_refused(refusal) || request->validate_only) records_rollback(control->records);
        records_cut(control->records);
    }
    placement_deinit(&creation.placement);
    map_deinit(&creation.names);
    map_deinit(&creation.taken);
}

/* ---- DeleteTopics ---------------------------------------------------------------------------------------------------- */

/* The topics that a request names by name, and those that it names by id. */
struct deletion {
    struct control *control;
    struct map names, ids;
};

static void mention(struct deletion *deletion, const struct delete_topics_request_topics *asked)
{
    struct arena *arena = deletion->control->arena;
    if (!slice_is_null(asked->name)) {
        if (uuid_is_zero(asked->topic_id)) count_mention(&deletion->names, arena, asked->name);
        return;
    }
    count_mention(&deletion->ids, arena, MAP_KEY(&asked->topic_id));
}

/* A topic that the request names both ways is answered by name. */
static bool is_told_by_name(const struct deletion *deletion, struct uuid id)
{
    const struct image_topic *topic = image_topic_by_id(deletion->control->image, id);
    const struct mention *name = topic ? map_get(&deletion->names, slice_make(topic->name, topic->name_size)) : NULL;
    /* Otherwise the missing answer would tell a stranger which name an id has. */
    if (name && !access_would_allow(deletion->control->access, ACL_DESCRIBE, ACL_TOPIC, slice_make(topic->name, topic->name_size)))
        return false;
    return name && name->count == 1 && !is_topic_repeated(&deletion->ids, MAP_KEY(&id));
}

static bool is_deletion_due(const struct deletion *deletion, const struct delete_topics_request_topics *asked)
{
    bool is_by_id = slice_is_null(asked->name);
    if (is_by_id == uuid_is_zero(asked->topic_id)) return true; /* both or neither is given: each such item gets an answer */
    if (!is_by_id) return is_answer_due(&deletion->names, asked->name);
    return !is_told_by_name(deletion, asked->topic_id) && is_answer_due(&deletion->ids, MAP_KEY(&asked->topic_id));
}

static struct refusal delete_one_topic(const struct deletion *deletion, const struct delete_topics_request_topics *asked,
                                       struct delete_topics_response_responses *result)
{
    struct control *control = deletion->control;
    bool is_by_id = slice_is_null(asked->name);
    if (is_by_id == uuid_is_zero(asked->topic_id))
        return REFUSE(control, INVALID_REQUEST,
                      is_by_id ? "Neither topic name nor id were specified." : "You may not specify both topic name and topic id.");
    if (!deletion_is_enabled(control)) return REFUSE(control, TOPIC_DELETION_DISABLED, "Topic deletion is disabled.");
    if (is_by_id && is_topic_repeated(&deletion->ids, MAP_KEY(&asked->topic_id)))
        return REFUSE(control, INVALID_REQUEST, "Duplicate topic id.");
    struct refusal refusal = is_by_id ? NOT_REFUSED : check_once(control, &deletion->names, asked->name);
    if (is_refused(refusal)) return refusal;
    const struct image_topic *topic =
        is_by_id ? image_topic_by_id(control->image, asked->topic_id) : image_topic_by_name(control->image, asked->name);
    if (!topic && is_by_id) return REFUSE(control, UNKNOWN_TOPIC_ID, "This server does not host this topic ID.");
    struct slice name = topic ? slice_make(topic->name, topic->name_size) : asked->name;
    bool is_visible =
        access_would_allow_cluster(control->access, ACL_DELETE) || access_would_allow(control->access, ACL_DESCRIBE, ACL_TOPIC, name);
    if (is_visible) result->name = name;
    /* Who may describe a topic may learn that it does not exist. */
    if ((topic || !is_visible) && (!access_allows_topic_or_cluster(control->access, ACL_DELETE, name) || !is_visible))
        return refusal_of_error(KAFKA_TOPIC_AUTHORIZATION_FAILED);
    if (!topic) return REFUSE(control, UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition.");
    result->topic_id = topic->id;
    if (!is_by_id && map_get(&deletion->ids, MAP_KEY(&topic->id)))
        return REFUSE(control, INVALID_REQUEST, "The provided topic name maps to an ID that was already supplied.");
    if (topic_is_protected(control->image, control->settings->file, name))
        return REFUSE(control, POLICY_VIOLATION, "%s holds the cluster's own state, which would be lost. " TOPIC_PROTECTED_ADVICE,
                      topic->name);
    refusal = count_partitions(control, topic->partition_count);
    if (is_refused(refusal)) return refusal;
    deletion_begin(control, topic);
    return NOT_REFUSED;
}

/* The topics to delete, in the form that requests have from version 6 on. */
static const struct delete_topics_request_topics *asked_to_delete(struct control *control, int16_t version,
                                                                  const struct delete_topics_request *request, int32_t *count)
{
    bool has_ids = version >= 6;
    *count = has_ids ? request->topics_count : request->topic_names_count;
    if (has_ids) return request->topics;
    struct delete_topics_request_topics *asked = arena_calloc(control->arena, (size_t)*count, sizeof *asked);
    for (int32_t i = 0; i < *count; i++) asked[i].name = request->topic_names[i];
    return asked;
}

void topic_delete(struct control *control, int16_t version, const struct delete_topics_request *request,
                  struct delete_topics_response *response)
{
    struct deletion deletion = {.control = control};
    map_init(&deletion.names, image_seed(control->image));
    map_init(&deletion.ids, image_seed(control->image));
    int32_t count;
    const struct delete_topics_request_topics *asked = asked_to_delete(control, version, request, &count);
    response->responses_count = 0;
    response->responses = arena_calloc(control->arena, (size_t)count, sizeof *response->responses);
    for (int32_t i = 0; i < count; i++) mention(&deletion, &asked[i]);
    for (int32_t i = 0; i < count; i++) {
        if (!is_deletion_due(&deletion, &asked[i])) continue;
        struct delete_topics_response_responses *result = &response->responses[response->responses_count++];
        *result = (struct delete_topics_response_responses){.name = asked[i].name, .topic_id = asked[i].topic_id};
        struct refusal refusal = delete_one_topic(&deletion, &asked[i], result);
        result->error_code = refusal.error;
        result->error_message = refusal.message;
    }
    map_deinit(&deletion.names);
    map_deinit(&deletion.ids);
}

/* ---- CreatePartitions ------------------------------------------------------------------------------------------------ */

static struct refusal grow_by_hand(struct growth *growth, const struct create_partitions_request_topics *topic)
{
    struct control *control = growth->control;
    if (topic->assignments_count != growth->count)
        return REFUSE(control, INVALID_REPLICA_ASSIGNMENT,
                      "Attempted to add %d additional partition(s), but only %d assignment(s) were specified.", growth->count,
                      topic->assignments_count);
    for (int32_t i = 0; i < growth->count; i++) {
        struct node_ids replicas = {topic->assignments[i].broker_ids, (uint32_t)topic->assignments[i].broker_ids_count};
        struct refusal refusal = assignment_check(control, growth->first + i, replicas, growth->replica_count);
        if (is_refused(refusal)) return refusal;
        add_partition(growth, growth->first + i, replicas);
    }
    note_pin_topic(control, topic->name);
    return NOT_REFUSED;
}

/* `total`: new partitions in the request so far. */
static struct refusal grow_one(struct control *control, struct placement *placement, const struct map *names, int64_t *total,
                               const struct create_partitions_request_topics *topic)
{
    struct refusal refusal = check_once(control, names, topic->name);
    if (is_refused(refusal)) return refusal;
    if (!access_allows(control->access, ACL_ALTER, ACL_TOPIC, topic->name))
        return (struct refusal){KAFKA_TOPIC_AUTHORIZATION_FAILED, SLICE_NULL};
    const struct image_topic *now = image_topic_by_name(control->image, topic->name);
    if (!now) return REFUSE(control, UNKNOWN_TOPIC_OR_PARTITION, "This server does not host this topic-partition.");
    const Skiff__LinkedTopic *linked = linked_topic_read(now, control->arena);
    if (linked && !linked->has_ended && control->access)
        return REFUSE(control, POLICY_VIOLATION, "Link %s copies this topic: add the partitions at its source.", linked->link);
    if (topic->count == now->partition_count)
        return REFUSE(control, INVALID_PARTITIONS, "Topic already has %d partition(s).", now->partition_count);
    if (topic->count < now->partition_count)
        return REFUSE(control, INVALID_PARTITIONS, "The topic %s currently has %d partition(s); %d would not be an increase.", now->name,
                      now->partition_count, topic->count);
    if (topic_is_of_coordinators(topic->name))
        return REFUSE(control, INVALID_PARTITIONS, "%s must keep its %d partition(s): its coordinators find their state by that number.",
                      now->name, now->partition_count);
    struct growth growth = {.control = control,
                            .placement = placement,
                            .topic_id = now->id,
                            .first = now->partition_count,
                            .min_isr = image_min_isr_configured(control->image, now),
                            .flush_rule = topic_flush_rule(slice_str(image_configs_get(&now->configs, "flush.policy"))),
                            .count = topic->count - now->partition_count,
                            .replica_count = now->partitions[0].replica_count -
                                             image_removing(image_reassignment_get(control->image, now->id, 0)).count};
    *total += growth.count;
    refusal = check_total(control, *total);
    bool is_by_hand = topic->assignments_count >= 0;
    if (!is_refused(refusal))
        refusal = is_by_hand ? grow_by_hand(&growth, topic) : assignment_check_automatic(control, growth.replica_count);
    if (!is_refused(refusal)) refusal = count_partitions(control, growth.count);
    if (is_refused(refusal) || is_by_hand) return refusal;
    for (int32_t i = 0; i < now->partition_count; i++) placement_note(placement, image_replicas(&now->partitions[i]));
    place_topic(&growth);
    return NOT_REFUSED;
}

void topic_create_partitions(struct control *control, const struct create_partitions_request *request,
                             struct create_partitions_response *response)
{
    struct placement placement;
    LOCAL_MAP(names, image_seed(control->image));
    placement_init(&placement, control->image, control->prng);
    for (int32_t i = 0; i < request->topics_count; i++) count_mention(&names, control->arena, request->topics[i].name);
    response->results_count = 0;
    response->results = arena_calloc(control->arena, (size_t)request->topics_count, sizeof *response->results);
    int64_t total = 0;
    for (int32_t i = 0; i < request->topics_count; i++) {
        if (!is_answer_due(&names, request->topics[i].name)) continue;
        struct refusal refusal = grow_one(control, &placement, &names, &total, &request->topics[i]);
        response->results[response->results_count++] = (struct create_partitions_response_results){
            .name = request->topics[i].name, .error_code = refusal.error, .error_message = refusal.message};
        if (is_refused(refusal) || request->validate_only) records_rollback(control->records);
        records_cut(control->records);
    }
    placement_deinit(&placement);
}
