/* See translate.h. */
#include "broker/cli/migrate/kraft_state.h"
#include "broker/cli/migrate/translate.h"
#include "common/checked.h"
#include "common/config/listener_settings.h"
#include "common/config/topic_config.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/dynamic_rules.h"
#include "controller/metadata/features.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/quota.h"
#include "controller/metadata/records.h"
#include "controller/metadata/replay.h"
#include "proto/pb.h"

#define MIN_ISR "min.insync.replicas"

/* Kafka 4.4 has three levels of metadata.version above Skiff's. 31 brings dead-letter topics, which go by share.version here; 32 ACLs for
 * subnets, which are refused; 33 a record that unregisters a controller, and registrations of controllers are not adopted. */
#define METADATA_VERSION_WITH_SUBNETS 32
#define METADATA_VERSION_ADOPTED_MAX  33

struct adoption {
    struct kraft_state kafka;
    struct records records;
    struct findings *findings;
    bool has_min_isr, has_subnets;
};

static char *adopted_text(struct adoption *adoption, struct slice text)
{
    char *copy = arena_text(&adoption->kafka.arena, text);
    if (strlen(copy) != text.n)
        findings_refuse(adoption->findings, "the name or value that begins with '%s' has a zero byte: remove it", copy);
    return copy;
}

static bool is_one_of(struct slice name, const char *list)
{
    for (struct slice rest = slice_str(list), word; str_split(&rest, ' ', &word);)
        if (slice_equal(name, word)) return true;
    return false;
}

/* ---- the cluster ---- */

static void adopt_feature(struct adoption *adoption, const struct feature_level_record *record)
{
    const struct feature *feature = feature_find(record->name);
    int level = record->feature_level, level_max = feature ? (int)feature->level_max : 0;
    if (slice_equal_str(record->name, FEATURE_METADATA) && level > level_max && level <= METADATA_VERSION_ADOPTED_MAX) {
        findings_remark(adoption->findings, FEATURE_METADATA " %d (Kafka 4.4) becomes %d (4.3), which holds all that is adopted", level,
                        level_max);
        level = level_max;
    }
    if (feature && level > 0 && level <= level_max)
        records_add_feature(&adoption->records, feature->name, (uint32_t)level);
    else
        findings_refuse(adoption->findings,
                        "this version of Skiff does not have the feature %.*s at level %d: it adopts Kafka 3.9 to 4.4. Take a newer Skiff, "
                        "lower the level with kafka-features.sh, or use MirrorMaker 2",
                        SLICE_ARG(record->name), level);
}

static void adopt_features(struct adoption *adoption)
{
    const struct feature_level_record *version = map_get(&adoption->kafka.features, SLICE_LITERAL(FEATURE_METADATA));
    if (!version)
        findings_refuse(adoption->findings, "Kafka's metadata has no " FEATURE_METADATA ": it has never run here, or is older than 3.3");
    else if (version->feature_level < METADATA_VERSION_WITH_DIRECTORIES)
        findings_refuse(adoption->findings,
                        FEATURE_METADATA " is %d, below 3.7-IV2: run Kafka 3.9 or newer, and `kafka-features.sh upgrade --metadata 3.9`",
                        version->feature_level);
    records_add_feature(&adoption->records, FEATURE_SKIFF, SKIFF_LEVEL_MAX);
    MAP_FOR_EACH (&adoption->kafka.features, const struct feature_level_record, record) adopt_feature(adoption, record);
    adoption->has_subnets = version && version->feature_level >= METADATA_VERSION_WITH_SUBNETS;
}

static void adopt_listeners(struct adoption *adoption, const struct register_broker_record *broker, Skiff__RegisterBrokerRecord *body)
{
    struct arena *arena = &adoption->kafka.arena;
    body->n_listeners = (size_t)broker->end_points_count;
    body->listeners = arena_calloc(arena, body->n_listeners, sizeof(void *));
    for (size_t i = 0; i < body->n_listeners; i++) {
        const struct register_broker_record_end_points *point = &broker->end_points[i];
        Skiff__Listener *listener = body->listeners[i] = arena_alloc(arena, sizeof *listener);
        skiff__listener__init(listener);
        listener->name = adopted_text(adoption, point->name);
        listener->host = adopted_text(adoption, point->host);
        listener->port = point->port;
        listener->security_protocol = (uint32_t)point->security_protocol;
    }
}

/* It registers its features when it starts. */
static void adopt_broker(struct adoption *adoption, struct register_broker_record *broker)
{
    if (broker->log_dirs_count <= 0)
        findings_refuse(adoption->findings,
                        "broker %d has not registered its log directories: start it once with Kafka 3.9 or newer, or unregister it",
                        broker->broker_id);
    if (broker->cordoned_log_dirs_count > 0)
        findings_refuse(adoption->findings, "broker %d has cordoned log directories: remove cordoned.log.dirs, and set it again afterwards",
                        broker->broker_id);
    Skiff__RegisterBrokerRecord body;
    skiff__register_broker_record__init(&body);
    body.broker_id = broker->broker_id;
    body.broker_epoch = body.unfenced_epoch = broker->broker_epoch;
    body.registered_index = 1;
    body.incarnation_id = pb_uuid_data(&broker->incarnation_id);
    body.rack = adopted_text(adoption, broker->rack);
    body.flush_policy = SKIFF__FLUSH_POLICY__FLUSH_POLICY_FSYNC; /* only a broker that has flushed everything is adopted */
    adopt_listeners(adoption, broker, &body);
    body.n_directory_ids = (size_t)max_i32(broker->log_dirs_count, 0);
    body.directory_ids = arena_calloc(&adoption->kafka.arena, body.n_directory_ids, sizeof *body.directory_ids);
    for (size_t i = 0; i < body.n_directory_ids; i++) body.directory_ids[i] = pb_uuid_data(&broker->log_dirs[i]);
    RECORDS_ADD(&adoption->records, REGISTER_BROKER, register_broker, &body);
}

/* ---- settings ---- */

static const char *config_owner_text(struct adoption *adoption, const struct config_record *record)
{
    const char *kind = record->resource_type == CONFIG_RESOURCE_TOPIC    ? "topic"
                       : record->resource_type == CONFIG_RESOURCE_BROKER ? "broker"
                       : record->resource_type == CONFIG_RESOURCE_GROUP  ? "group"
                                                                         : "resource";
    if (record->resource_name.n == 0) return "all brokers";
    return (const char *)arena_printf(&adoption->kafka.arena, "%s %.*s", kind, SLICE_ARG(record->resource_name)).p;
}

/* Returns why Skiff cannot store the setting, or NULL. */
static const char *check_adopted_config(const struct config_record *record, const struct setting *setting,
                                        char why[static SETTING_REASON_MAX])
{
    struct listener_key of_listener;
    int64_t number = 0;
    bool is_of_broker = record->resource_type == CONFIG_RESOURCE_BROKER;
    if (is_of_broker && listener_key_parse(record->name, &of_listener)) return NULL;
    if (!setting) return "Skiff does not have it";
    if (!setting_parse(setting, str_trim(record->value), &number, why)) return why;
    if (number && strcmp(setting->range, "false") == 0) return setting->doc;
    if (number && setting == &topic_config_table[TOPIC_CONFIG_REMOTE_STORAGE_ENABLE])
        return "Skiff cannot read what Kafka's plugins have stored, so mirror the topic if those records are needed";
    if (is_of_broker && record->resource_name.n > 0 && dynamic_config_mode(setting) == DYNAMIC_CONFIG_CLUSTER)
        return "Skiff has it only for all brokers";
    return NULL;
}

static void adopt_config(struct adoption *adoption, const struct config_record *record)
{
    char why[SETTING_REASON_MAX];
    struct setting_table table = config_resource_table(record->resource_type);
    const struct setting *setting = setting_find(table.settings, table.count, record->name);
    if (is_one_of(record->name, "message.format.version message.downconversion.enable log.message.downconversion.enable")) {
        findings_remark(adoption->findings, "%.*s of %s is left out, as Kafka 4 has no such setting either", SLICE_ARG(record->name),
                        config_owner_text(adoption, record));
        return;
    }
    const char *wrong = check_adopted_config(record, setting, why);
    if (wrong) {
        findings_refuse(adoption->findings, "%.*s of %s must be removed first (kafka-configs.sh --delete-config): %s",
                        SLICE_ARG(record->name), config_owner_text(adoption, record), wrong);
        return;
    }
    struct slice value = setting ? setting_canonical(setting, str_trim(record->value), &adoption->kafka.arena) : record->value;
    adoption->has_min_isr |= record->resource_type == CONFIG_RESOURCE_BROKER && slice_equal_str(record->name, MIN_ISR);
    records_add_config(&adoption->records, (Skiff__ConfigResource)record->resource_type, adopted_text(adoption, record->resource_name),
                       adopted_text(adoption, record->name), adopted_text(adoption, value));
    records_cut(&adoption->records);
}

static void adopt_default(struct adoption *adoption, const char *name, const char *value)
{
    records_add_config(&adoption->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER, "", name, value);
}

static void adopt_quota(struct adoption *adoption, const struct client_quota_record *record)
{
    struct quota_entity entity = {0};
    for (int32_t i = 0; i < record->entity_count; i++) {
        const struct client_quota_record_entity *part = &record->entity[i];
        enum quota_entity_type type = quota_type_of(part->entity_type);
        bool is_default = slice_is_null(part->entity_name);
        if (type == QUOTA_ENTITY_TYPES || (!is_default && part->entity_name.n == 0)) {
            findings_refuse(adoption->findings, "Skiff has no quota for the %.*s '%.*s': remove it", SLICE_ARG(part->entity_type),
                            SLICE_ARG(is_default ? SLICE_LITERAL("<default>") : part->entity_name));
            return;
        }
        entity.has[type] = true;
        entity.names[type] = is_default ? NULL : adopted_text(adoption, part->entity_name);
    }
    records_add_quota(&adoption->records, &entity, adopted_text(adoption, record->key), &record->value);
    records_cut(&adoption->records);
}

/* ---- topics ---- */

static struct node_ids kraft_ids(const int32_t *ids, int32_t count) { return (struct node_ids){ids, (uint32_t)max_i32(count, 0)}; }

/* Whether the replica's broker can prove that it still has it. It cannot without a registration, or if the replica's directory has failed,
 * which Kafka then takes out of the registration. Ids below 100 stand for "not known yet", except that of a lost directory. */
static bool can_prove_replica(const struct adoption *adoption, const struct partition_record *p, int32_t index)
{
    enum { RESERVED_IDS = 100, LOST_DIRECTORY = 2 };
    const struct register_broker_record *broker = map_get(&adoption->kafka.brokers, MAP_KEY(&p->replicas[index]));
    if (!broker || p->directories_count != p->replicas_count) return broker != NULL;
    struct uuid directory = p->directories[index];
    uint64_t high = big_endian_load(directory.bytes, 8), low = big_endian_load(directory.bytes + 8, 8);
    if (high == 0 && low < RESERVED_IDS) return low != LOST_DIRECTORY;
    for (int32_t i = 0; i < broker->log_dirs_count; i++)
        if (uuid_equal(broker->log_dirs[i], directory)) return true;
    return false;
}

static void adopt_partition(struct adoption *adoption, const struct topic_record *topic, const struct partition_record *p)
{
    struct node_ids replicas = kraft_ids(p->replicas, p->replicas_count), isr = kraft_ids(p->isr, p->isr_count),
                    elr = kraft_ids(p->eligible_leader_replicas, p->eligible_leader_replicas_count);
    int32_t last = p->leader != NO_LEADER        ? p->leader
                   : p->last_known_elr_count > 0 ? p->last_known_elr[0]
                   : isr.count                   ? isr.ids[0]
                                                 : NO_BROKER;
    struct partition_state state = {.leader = NO_LEADER,
                                    .leader_epoch = p->leader_epoch + 1,
                                    .partition_epoch = max_i32(p->partition_epoch, p->leader_epoch) + 1,
                                    .last_known_leader = NO_BROKER};
    for (uint32_t i = 0; i < replicas.count; i++) {
        int32_t id = replicas.ids[i];
        if (!can_prove_replica(adoption, p, (int32_t)i)) continue;
        if (node_ids_contain(isr, id) || node_ids_contain(elr, id)) state.elr[state.elr_count++] = id;
        if (id == last) state.last_known_leader = id;
    }
    if (state.elr_count == 0)
        findings_remark(adoption->findings, "no replica of %.*s-%d is known to have all its records, so it may need an unclean election",
                        SLICE_ARG(topic->name), p->partition_id);
    records_add_partition(&adoption->records, topic->topic_id, p->partition_id, replicas, &state);
    records_cut(&adoption->records);
}

/* Returns why the partition cannot be adopted, or NULL. */
static const char *check_adopted_partition(const struct partition_record *p)
{
    if (!p) return "is missing in Kafka's metadata";
    if (p->replicas_count > REPLICAS_MAX) return "has more replicas than Skiff allows";
    if (p->leader_epoch < -1 || max_i32(p->partition_epoch, p->leader_epoch) == INT32_MAX) return "has an impossible epoch";
    if (p->adding_replicas_count > 0 || p->removing_replicas_count > 0)
        return "is being reassigned: wait until that finishes, or cancel it";
    return NULL;
}

static void adopt_topic(struct adoption *adoption, const struct kraft_topic *topic)
{
    records_add_topic(&adoption->records, topic->record->topic_id, slice_str(adopted_text(adoption, topic->record->name)));
    for (int32_t i = 0; i < (int32_t)map_count(&topic->partitions); i++) {
        const struct partition_record *partition = map_get(&topic->partitions, MAP_KEY(&i));
        const char *wrong = check_adopted_partition(partition);
        if (wrong)
            findings_refuse(adoption->findings, "%.*s-%d %s", SLICE_ARG(topic->record->name), i, wrong);
        else
            adopt_partition(adoption, topic->record, partition);
    }
    MAP_FOR_EACH (&topic->configs, const struct config_record, record) adopt_config(adoption, record);
}

/* ---- security ---- */

static void adopt_acl(struct adoption *adoption, const struct access_control_entry_record *record)
{
    struct acl acl = {.resource = record->resource_type,
                      .pattern = record->pattern_type,
                      .operation = record->operation,
                      .permission = record->permission_type,
                      .name = slice_str(adopted_text(adoption, record->resource_name)),
                      .principal = slice_str(adopted_text(adoption, record->principal)),
                      .host = slice_str(adopted_text(adoption, record->host))};
    const char *wrong = acl_check(&acl);
    if (!wrong && adoption->has_subnets && memchr(acl.host.p, '/', acl.host.n))
        wrong = ARENA_TEXT(&adoption->kafka.arena, "its host %.*s is a subnet, and Skiff matches only single addresses and *",
                           SLICE_ARG(acl.host));
    if (wrong)
        findings_refuse(adoption->findings, "the ACL of %.*s for %.*s must be removed first: %s", SLICE_ARG(acl.principal),
                        SLICE_ARG(acl.name), wrong);
    else
        records_add_acl(&adoption->records, &acl, false);
    records_cut(&adoption->records);
}

static void adopt_scram_user(struct adoption *adoption, const struct user_scram_credential_record *record)
{
    Skiff__ScramRecord user;
    skiff__scram_record__init(&user);
    user.name = adopted_text(adoption, record->name);
    user.mechanism = (uint8_t)record->mechanism;
    user.iterations = record->iterations;
    user.salt = pb_lend_bytes(record->salt);
    user.stored_key = pb_lend_bytes(record->stored_key);
    user.server_key = pb_lend_bytes(record->server_key);
    records_add_scram(&adoption->records, &user);
    records_cut(&adoption->records);
}

/* ---- all of it ---- */

static void adopt_state(struct adoption *adoption, const struct adoption_defaults *defaults)
{
    const struct kraft_state *kafka = &adoption->kafka;
    if (kafka->is_leaving_zookeeper)
        findings_refuse(adoption->findings, "the migration from ZooKeeper has not ended: finish it with Kafka");
    if (map_count(&kafka->tokens) > 0)
        findings_refuse(adoption->findings, "there are %u delegation tokens: expire them, and issue new ones afterwards",
                        map_count(&kafka->tokens));
    records_add_cluster(&adoption->records, defaults->cluster_id);
    adopt_features(adoption);
    MAP_FOR_EACH (&kafka->brokers, struct register_broker_record, broker) adopt_broker(adoption, broker);
    MAP_FOR_EACH (&kafka->configs, const struct config_record, record) adopt_config(adoption, record);
    if (!adoption->has_min_isr && defaults->min_insync_replicas) adopt_default(adoption, MIN_ISR, defaults->min_insync_replicas);
    adopt_default(adoption, "log.flush.policy", defaults->flush_policy);
    adopt_default(adoption, NOTE_BALANCER, NOTE_BALANCER_FOUNDED); /* so the balancer leaves the replicas where they are */
    MAP_FOR_EACH (&kafka->topics, const struct kraft_topic, topic) adopt_topic(adoption, topic);
    MAP_FOR_EACH (&kafka->quotas, const struct client_quota_record, quota) adopt_quota(adoption, quota);
    MAP_FOR_EACH (&kafka->acls, const struct access_control_entry_record, acl) adopt_acl(adoption, acl);
    MAP_FOR_EACH (&kafka->scram_users, const struct user_scram_credential_record, user) adopt_scram_user(adoption, user);
    records_add_producer_ids(&adoption->records, kafka->next_producer_id);
}

/* Replay checks the records as those of any controller. */
static bool replay_adopted(struct adoption *adoption, struct image *image)
{
    char why[REPLAY_ERROR_MAX] = "";
    struct image_delta delta;
    enum err err = ERR_OK;
    uint32_t count = 0;
    struct buf **batches = records_take(&adoption->records, &count);
    image_delta_init(&delta, image);
    for (uint32_t i = 0; i < count; i++) {
        if (!err) err = image_replay(image, buf_slice(batches[i]), image->index + 1, &delta, why);
        image_delta_clear(&delta, image);
        buf_unref(batches[i]);
    }
    image_delta_deinit(&delta);
    mem_free(batches);
    return !err || findings_refuse(adoption->findings, "Skiff cannot hold Kafka's metadata: %s", why);
}

bool translate_from_kafka(const struct kraft_log *log, const struct adoption_defaults *defaults, struct image *image,
                          bool *has_used_min_isr, struct findings *findings)
{
    struct adoption adoption = {.findings = findings};
    size_t refused_before = findings->refusals.count;
    records_init(&adoption.records);
    if (kraft_state_replay(&adoption.kafka, log, findings)) adopt_state(&adoption, defaults);
    bool is_done = findings->refusals.count == refused_before && replay_adopted(&adoption, image);
    *has_used_min_isr = !adoption.has_min_isr;
    records_deinit(&adoption.records);
    kraft_state_deinit(&adoption.kafka);
    return is_done;
}
