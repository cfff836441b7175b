#include "broker/cli/migrate/kraft_state.h"

#include "common/array.h"
#include "controller/metadata/config_resource.h"

#define NO_LEADER_CHANGE (-2)
enum { ZK_MIGRATING = 1, ZK_BEFORE_MIGRATION = 2 };

/* `record` NULL removes the entry. */
static void keep_last_record(struct map *map, struct slice key, void *record)
{
    (void)map_remove(map, key);
    if (record) map_put(map, key, record);
}

/* A key of two parts. A null part differs from an empty one. */
static struct slice join_key(struct kraft_state *state, struct slice first, struct slice second)
{
    LOCAL_WRITER(w, 8 + first.n + second.n);
    writer_i32(&w, slice_is_null(first) ? -1 : (int32_t)first.n);
    if (first.n) writer_bytes(&w, first);
    if (second.n) writer_bytes(&w, second);
    return arena_copy(&state->arena, writer_slice(&w));
}

/* ---- topics: false if a record does not fit those before it ---- */

static bool add_kraft_topic(struct kraft_state *state, const struct topic_record *record)
{
    if (map_get(&state->topics, MAP_KEY(&record->topic_id)) || map_get(&state->topics_by_name, record->name)) return false;
    struct kraft_topic *topic = arena_calloc(&state->arena, 1, sizeof *topic);
    topic->record = record;
    map_init(&topic->partitions, 0);
    map_init(&topic->configs, 0);
    map_put(&state->topics, MAP_KEY(&record->topic_id), topic);
    map_put(&state->topics_by_name, record->name, topic);
    return true;
}

static void free_kraft_topic(struct kraft_topic *topic)
{
    map_deinit(&topic->partitions);
    map_deinit(&topic->configs);
}

static bool remove_kraft_topic(struct kraft_state *state, const struct remove_topic_record *record)
{
    struct kraft_topic *topic = map_remove(&state->topics, MAP_KEY(&record->topic_id));
    if (!topic) return false;
    (void)map_remove(&state->topics_by_name, topic->record->name);
    free_kraft_topic(topic);
    return true;
}

static bool add_kraft_partition(struct kraft_state *state, struct partition_record *record)
{
    struct kraft_topic *topic = map_get(&state->topics, MAP_KEY(&record->topic_id));
    if (topic) keep_last_record(&topic->partitions, MAP_KEY(&record->partition_id), record);
    return topic != NULL;
}

/* A list that is null has not changed. */
#define TAKE_CHANGED_LIST(to, from, name)                                                                                                  \
    if ((from)->name##_count >= 0) (to)->name = (from)->name, (to)->name##_count = (from)->name##_count

static bool change_kraft_partition(struct kraft_state *state, const struct partition_change_record *change)
{
    const struct kraft_topic *topic = map_get(&state->topics, MAP_KEY(&change->topic_id));
    struct partition_record *partition = topic ? map_get(&topic->partitions, MAP_KEY(&change->partition_id)) : NULL;
    if (!partition || partition->partition_epoch == INT32_MAX || partition->leader_epoch == INT32_MAX) return false;
    TAKE_CHANGED_LIST(partition, change, replicas);
    TAKE_CHANGED_LIST(partition, change, directories);
    TAKE_CHANGED_LIST(partition, change, isr);
    TAKE_CHANGED_LIST(partition, change, adding_replicas);
    TAKE_CHANGED_LIST(partition, change, removing_replicas);
    TAKE_CHANGED_LIST(partition, change, eligible_leader_replicas);
    TAKE_CHANGED_LIST(partition, change, last_known_elr);
    partition->partition_epoch++;
    if (change->leader == NO_LEADER_CHANGE) return true;
    partition->leader = change->leader;
    partition->leader_epoch++;
    return true;
}

static void clear_topic_elr(const struct kraft_topic *topic)
{
    MAP_FOR_EACH (&topic->partitions, struct partition_record, partition)
        partition->eligible_leader_replicas_count = partition->last_known_elr_count = 0;
}

static bool clear_kraft_elr(struct kraft_state *state, const struct clear_elr_record *record)
{
    const struct kraft_topic *named = map_get(&state->topics_by_name, record->topic_name);
    if (named) clear_topic_elr(named);
    if (record->topic_name.n > 0) return named != NULL;
    MAP_FOR_EACH (&state->topics, const struct kraft_topic, topic) clear_topic_elr(topic);
    return true;
}

/* ---- the rest ---- */

static bool change_kraft_broker(struct kraft_state *state, const struct broker_registration_change_record *change)
{
    struct register_broker_record *broker = map_get(&state->brokers, MAP_KEY(&change->broker_id));
    if (!broker || broker->broker_epoch != change->broker_epoch) return false;
    if (change->log_dirs_count > 0) broker->log_dirs = change->log_dirs, broker->log_dirs_count = change->log_dirs_count;
    TAKE_CHANGED_LIST(broker, change, cordoned_log_dirs);
    return true;
}

static void set_kraft_config(struct kraft_state *state, struct config_record *record)
{
    struct kraft_topic *topic = map_get(&state->topics_by_name, record->resource_name);
    struct config_record *kept = slice_is_null(record->value) ? NULL : record;
    if (record->resource_type != CONFIG_RESOURCE_TOPIC)
        keep_last_record(&state->configs,
                         join_key(state, MAP_KEY(&record->resource_type), join_key(state, record->resource_name, record->name)), kept);
    else if (topic)
        keep_last_record(&topic->configs, record->name, kept);
}

/* The parts of an entity come in any order. */
static void set_kraft_quota(struct kraft_state *state, struct client_quota_record *record)
{
    struct client_quota_record_entity *parts = record->entity;
    struct slice key = record->key;
    if (record->entity_count == 2 && slice_compare(parts[0].entity_type, parts[1].entity_type) > 0) {
        struct client_quota_record_entity first = parts[0];
        parts[0] = parts[1], parts[1] = first;
    }
    for (int32_t i = 0; i < record->entity_count; i++)
        key = join_key(state, parts[i].entity_type, join_key(state, parts[i].entity_name, key));
    keep_last_record(&state->quotas, key, record->remove ? NULL : record);
}

static bool replay_security_record(struct kraft_state *state, const struct kraft_record *record)
{
    union {
        void *any;
        struct access_control_entry_record *acl;
        struct remove_access_control_entry_record *removed_acl;
        struct user_scram_credential_record *user;
        struct remove_user_scram_credential_record *removed_user;
        struct delegation_token_record *token;
        struct remove_delegation_token_record *removed_token;
    } as = {record->fields};
    if (record->kmsg == KMSG_ACCESS_CONTROL_ENTRY_RECORD)
        keep_last_record(&state->acls, MAP_KEY(&as.acl->id), as.any);
    else if (record->kmsg == KMSG_REMOVE_ACCESS_CONTROL_ENTRY_RECORD)
        keep_last_record(&state->acls, MAP_KEY(&as.removed_acl->id), NULL);
    else if (record->kmsg == KMSG_USER_SCRAM_CREDENTIAL_RECORD)
        keep_last_record(&state->scram_users, join_key(state, MAP_KEY(&as.user->mechanism), as.user->name), as.any);
    else if (record->kmsg == KMSG_REMOVE_USER_SCRAM_CREDENTIAL_RECORD)
        keep_last_record(&state->scram_users, join_key(state, MAP_KEY(&as.removed_user->mechanism), as.removed_user->name), NULL);
    else if (record->kmsg == KMSG_DELEGATION_TOKEN_RECORD)
        keep_last_record(&state->tokens, as.token->token_id, as.any);
    else if (record->kmsg == KMSG_REMOVE_DELEGATION_TOKEN_RECORD)
        keep_last_record(&state->tokens, as.removed_token->token_id, NULL);
    else
        return false;
    return true;
}

static bool replay_cluster_record(struct kraft_state *state, const struct kraft_record *record)
{
    union {
        void *any;
        struct feature_level_record *feature;
        struct register_broker_record *broker;
        struct unregister_broker_record *removed_broker;
        struct producer_ids_record *ids;
        struct zk_migration_state_record *migration;
    } as = {record->fields};
    if (record->kmsg == KMSG_FEATURE_LEVEL_RECORD)
        keep_last_record(&state->features, as.feature->name, as.feature->feature_level ? as.any : NULL);
    else if (record->kmsg == KMSG_REGISTER_BROKER_RECORD)
        keep_last_record(&state->brokers, MAP_KEY(&as.broker->broker_id), as.any);
    else if (record->kmsg == KMSG_UNREGISTER_BROKER_RECORD)
        keep_last_record(&state->brokers, MAP_KEY(&as.removed_broker->broker_id), NULL);
    else if (record->kmsg == KMSG_CONFIG_RECORD)
        set_kraft_config(state, as.any);
    else if (record->kmsg == KMSG_CLIENT_QUOTA_RECORD)
        set_kraft_quota(state, as.any);
    else if (record->kmsg == KMSG_PRODUCER_IDS_RECORD)
        state->next_producer_id = as.ids->next_producer_id;
    else if (record->kmsg == KMSG_ZK_MIGRATION_STATE_RECORD)
        state->is_leaving_zookeeper =
            as.migration->zk_migration_state == ZK_MIGRATING || as.migration->zk_migration_state == ZK_BEFORE_MIGRATION;
    else
        return replay_security_record(state, record);
    return true;
}

/* All nodes are stopped, and register again. */
static bool is_about_running_nodes(enum kmsg kmsg)
{
    return kmsg == KMSG_FENCE_BROKER_RECORD || kmsg == KMSG_UNFENCE_BROKER_RECORD || kmsg == KMSG_REGISTER_CONTROLLER_RECORD ||
           kmsg == KMSG_UNREGISTER_CONTROLLER_RECORD;
}

static bool replay_kraft_record(struct kraft_state *state, const struct kraft_record *record)
{
    if (record->kmsg == KMSG_TOPIC_RECORD) return add_kraft_topic(state, record->fields);
    if (record->kmsg == KMSG_REMOVE_TOPIC_RECORD) return remove_kraft_topic(state, record->fields);
    if (record->kmsg == KMSG_PARTITION_RECORD) return add_kraft_partition(state, record->fields);
    if (record->kmsg == KMSG_PARTITION_CHANGE_RECORD) return change_kraft_partition(state, record->fields);
    if (record->kmsg == KMSG_CLEAR_ELR_RECORD) return clear_kraft_elr(state, record->fields);
    if (record->kmsg == KMSG_BROKER_REGISTRATION_CHANGE_RECORD) return change_kraft_broker(state, record->fields);
    return is_about_running_nodes(record->kmsg) || replay_cluster_record(state, record);
}

static void each_kraft_map(struct kraft_state *state, void (*visit)(struct map *map))
{
    struct map *maps[] = {&state->topics, &state->topics_by_name, &state->features, &state->brokers, &state->quotas,
                          &state->acls,   &state->scram_users,    &state->tokens,   &state->configs};
    for (size_t i = 0; i < ARRAY_COUNT(maps); i++) visit(maps[i]);
}

static void init_kraft_map(struct map *map) { map_init(map, 0); }

bool kraft_state_replay(struct kraft_state *state, const struct kraft_log *log, struct findings *findings)
{
    *state = (struct kraft_state){0};
    arena_init(&state->arena, SIZE_MAX);
    each_kraft_map(state, init_kraft_map);
    for (size_t i = 0; i < log->count; i++)
        if (!replay_kraft_record(state, &log->records[i]))
            return findings_refuse(findings, "Kafka's metadata has a %s that does not fit the records before it",
                                   codec_name(log->records[i].kmsg));
    return true;
}

void kraft_state_deinit(struct kraft_state *state)
{
    MAP_FOR_EACH (&state->topics, struct kraft_topic, topic) free_kraft_topic(topic);
    each_kraft_map(state, map_deinit);
    arena_deinit(&state->arena);
}
