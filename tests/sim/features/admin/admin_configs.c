/* The admins change and describe the configs of topics, brokers, a group and a subscription to client metrics. */
#include "controller/metadata/config_resource.h"
#include "tests/sim/features/admin/admin_model.h"

#define VALUES       3
#define CONFIG_MASK  (FIELD_BIT(CONFIG_FIELDS) - 1)
#define FIELD_LIST   0 /* of the subscription */
#define FIELD_PLUGIN 2 /* of brokers: DescribeConfigs hides its value */
enum { LIST_A = 1, LIST_A_AND_B, LIST_B };

/* A field is the place of the config's value among these, from 1 on; 0: not set. None of them matters to other features. */
struct modelled_config {
    const char *name, *values[VALUES];
};
static const struct modelled_config topic_configs[CONFIG_FIELDS] = {{"retention.bytes", {"-1", "1000000", "2000000"}},
                                                                    {"cleanup.policy", {"delete", "compact", "compact,delete"}},
                                                                    {"file.delete.delay.ms", {"0", "500", "60000"}}};
static const struct modelled_config group_configs[CONFIG_FIELDS] = {{"share.auto.offset.reset", {"earliest", "latest", "by_duration:PT1H"}},
                                                                    {"streams.num.standby.replicas", {"0", "1", "2"}},
                                                                    {"streams.initial.rebalance.delay.ms", {"0", "10", "20"}}};
static const struct modelled_config subscription_configs[CONFIG_FIELDS] = {
    {"metrics", {"a", "a,b", "b"}},
    {"interval.ms", {"100", "2000", "30000"}},
    {"match", {"client_id=a", "client_id=b.*", "client_software_name=c"}}};
static const struct modelled_config broker_configs[CONFIG_FIELDS] = {
    {"message.max.bytes", {"2000000", "3000000", "4000000"}},
    {"max.connections.per.ip.overrides", {"192.0.2.1:1", "192.0.2.2:2", "192.0.2.1:3,192.0.2.2:4"}},
    {"plugin.setting", {"x", "y", "z"}}};

static const struct config_mistake {
    const char *name, *value;
    enum config_resource type;
    enum kafka_error error;
} config_mistakes[] = {
    {"unknown", "1", CONFIG_RESOURCE_TOPIC, KAFKA_INVALID_CONFIG},
    {"segment.ms", "soon", CONFIG_RESOURCE_TOPIC, KAFKA_INVALID_CONFIG},
    {"leader.replication.throttled.replicas", "0:1,x", CONFIG_RESOURCE_TOPIC, KAFKA_INVALID_CONFIG},
    {"unknown", "1", CONFIG_RESOURCE_GROUP, KAFKA_INVALID_CONFIG},
    {"consumer.session.timeout.ms", "1", CONFIG_RESOURCE_GROUP, KAFKA_INVALID_CONFIG},
    {"errors.deadletterqueue.topic.name", "__letters", CONFIG_RESOURCE_GROUP, KAFKA_INVALID_CONFIG},
    {"share.isolation.level", NULL, CONFIG_RESOURCE_GROUP, KAFKA_INVALID_REQUEST},
    {"unknown", "1", CONFIG_RESOURCE_CLIENT_METRICS, KAFKA_INVALID_REQUEST},
    {"log.dirs", "/other", CONFIG_RESOURCE_BROKER, KAFKA_INVALID_REQUEST},
    {"max.connections", "0", CONFIG_RESOURCE_BROKER, KAFKA_INVALID_REQUEST},
    {"balancer.enable", "perhaps", CONFIG_RESOURCE_BROKER, KAFKA_INVALID_REQUEST},
    {"ssl.keystore.location", "/other", CONFIG_RESOURCE_BROKER, KAFKA_INVALID_REQUEST},
    {"listener.name.plaintext.ssl.client.auth", "none", CONFIG_RESOURCE_BROKER, KAFKA_INVALID_REQUEST},
    {"", "1", CONFIG_RESOURCE_BROKER, KAFKA_INVALID_CONFIG},
};

struct modelled_resource {
    int8_t type, source;
    struct slice name;
    const struct modelled_config *configs;
};

static struct modelled_resource resource_of(uint32_t object)
{
    static const char ids[] = "0123456789";
    _Static_assert(WORKLOAD_NODES_MAX < sizeof ids, "a node's id is one digit");
    if (object < ADMIN_TOPICS)
        return (struct modelled_resource){CONFIG_RESOURCE_TOPIC, CONFIG_SOURCE_TOPIC, slice_str(admin_topic_name(object)), topic_configs};
    if (object == OBJECT_GROUP)
        return (struct modelled_resource){CONFIG_RESOURCE_GROUP, CONFIG_SOURCE_GROUP, SLICE_LITERAL("admins"), group_configs};
    if (object == OBJECT_SUBSCRIPTION)
        return (struct modelled_resource){CONFIG_RESOURCE_CLIENT_METRICS, CONFIG_SOURCE_CLIENT_METRICS, SLICE_LITERAL("admins"),
                                          subscription_configs};
    if (object == OBJECT_ALL_BROKERS)
        return (struct modelled_resource){CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_BROKER_DEFAULT, SLICE_LITERAL(""), broker_configs};
    return (struct modelled_resource){CONFIG_RESOURCE_BROKER, CONFIG_SOURCE_BROKER, slice_make(ids + object - OBJECT_FIRST_BROKER, 1),
                                      broker_configs};
}

/* A node takes requests only about its own configs. */
static uint32_t draw_resource(struct admin_session *session)
{
    const uint32_t object = session_draw(session, OBJECT_FIRST_BROKER + 1);
    return object == OBJECT_FIRST_BROKER ? object + session->node->index : object;
}

/* ---- the model ---- */

static uint8_t field_of_value(const struct modelled_config *config, struct slice value)
{
    for (uint8_t i = 0; i < VALUES; i++)
        if (slice_equal_str(value, config->values[i])) return (uint8_t)(i + 1);
    return value.n == 0 ? 0 : FIELD_UNKNOWN;
}

static const struct image_configs *stored_configs(const struct image *image, uint32_t object, struct slice name)
{
    if (object >= OBJECT_ALL_BROKERS) return image_broker_configs(image, (int32_t)object - OBJECT_FIRST_BROKER);
    if (object >= OBJECT_GROUP) return image_named_configs(image, object == OBJECT_GROUP ? NAMED_GROUP : NAMED_CLIENT_METRICS, name);
    const struct image_topic *topic = image_topic_by_name(image, name);
    return topic ? &topic->configs : NULL;
}

void admin_read_configs(const struct image *image, struct object_state *states)
{
    for (uint32_t object = 0; object < OBJECT_FIRST_QUOTA; object++) {
        const struct modelled_resource resource = resource_of(object);
        const struct image_configs *stored = stored_configs(image, object, resource.name);
        for (int i = 0; stored && stored->count && i < CONFIG_FIELDS; i++)
            states[object].fields[i] = field_of_value(&resource.configs[i], slice_str(image_configs_get(stored, resource.configs[i].name)));
    }
}

/* The argument is the operation that appends or subtracts "b". */
static enum kafka_error list_rule(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    const bool has_a = before->fields[FIELD_LIST] == LIST_A || before->fields[FIELD_LIST] == LIST_A_AND_B;
    if (change->argument == CONFIG_APPEND)
        after->fields[FIELD_LIST] = has_a ? LIST_A_AND_B : LIST_B;
    else
        after->fields[FIELD_LIST] = has_a ? LIST_A : 0;
    return KAFKA_NONE;
}

/* ---- changes ---- */

static struct object_change draw_config_change(struct admin_session *session)
{
    const uint32_t object = draw_resource(session);
    return (struct object_change){object, .rule = admin_topic_exists_rule, .is_validate_only = session_one_in(session, 8),
                                  .excused = object >= OBJECT_FIRST_BROKER ? KAFKA_BROKER_ID_NOT_REGISTERED : KAFKA_NONE};
}

static struct alter_configs_request_configs draw_config(struct admin_session *session, struct object_change *change, uint32_t field)
{
    const struct modelled_config *config = &resource_of(change->object).configs[field];
    const uint32_t value = session_draw(session, VALUES + 1);
    change_set(change, field, value);
    return (struct alter_configs_request_configs){slice_str(config->name), value ? slice_str(config->values[value - 1]) : SLICE_NULL};
}

/* Mostly NULL. A mistake comes last in its request, and must take the valid changes before it along. */
static const struct config_mistake *draw_mistake(struct admin_session *session, struct object_change *change)
{
    const struct config_mistake *mistake = &SESSION_PICK(session, config_mistakes);
    if ((int8_t)mistake->type != resource_of(change->object).type) return NULL;
    change->refusal = mistake->error;
    change->rule = NULL; /* values are checked before a topic is looked for */
    return mistake;
}

int32_t admin_draw_configs(struct admin_session *session, struct object_change *change,
                           struct alter_configs_request_configs configs[static CONFIG_FIELDS + 2])
{
    int32_t count = 0;
    /* With this a topic outlasts a lost disk. */
    if (change->object < ADMIN_TOPICS)
        configs[count++] = (struct alter_configs_request_configs){SLICE_LITERAL("min.insync.replicas"), SLICE_LITERAL("2")};
    for (uint32_t field = 0; field < CONFIG_FIELDS; field++) {
        configs[count] = draw_config(session, change, field);
        count += !slice_is_null(configs[count].value);
    }
    return count;
}

void step_alter_configs(struct admin_session *session)
{
    struct object_change change = draw_config_change(session);
    const struct modelled_resource resource = resource_of(change.object);
    const uint32_t field = session_draw(session, CONFIG_FIELDS);
    const struct alter_configs_request_configs drawn = draw_config(session, &change, field);
    struct incremental_alter_configs_request_configs configs[2] = {{drawn.name, drawn.value.p ? CONFIG_SET : CONFIG_DELETE, drawn.value}};
    if (change.object == OBJECT_SUBSCRIPTION && field == FIELD_LIST) {
        change.rule = list_rule;
        change.argument = session_one_in(session, 2) ? CONFIG_APPEND : CONFIG_SUBTRACT;
        configs[0] = (struct incremental_alter_configs_request_configs){drawn.name, (int8_t)change.argument, SLICE_LITERAL("b")};
    }
    const struct config_mistake *mistake = draw_mistake(session, &change);
    if (mistake)
        configs[1] = (struct incremental_alter_configs_request_configs){slice_str(mistake->name), CONFIG_SET, slice_str(mistake->value)};
    struct incremental_alter_configs_request_resources altered = {resource.type, resource.name, configs, mistake ? 2 : 1};
    session_change(session, API_INCREMENTAL_ALTER_CONFIGS, 0,
                   &(struct incremental_alter_configs_request){&altered, 1, change.is_validate_only}, &change);
}

void admin_replace_configs(struct admin_session *session)
{
    struct object_change change = draw_config_change(session);
    const bool do_files_name_min_isr = session->cluster->has_coordinator && !cluster_has(session->cluster, WITH(NO_SETTINGS));
    const struct modelled_resource resource = resource_of(change.object);
    struct alter_configs_request_configs configs[CONFIG_FIELDS + 2];
    struct alter_configs_request_resources altered = {resource.type, resource.name, configs, admin_draw_configs(session, &change, configs)};
    /* The request would remove min.insync.replicas, which must stay while the files name it, and after an upgrade to level 9. */
    if (change.object == OBJECT_ALL_BROKERS && do_files_name_min_isr) change.refusal = KAFKA_INVALID_CONFIG;
    if (change.object == OBJECT_ALL_BROKERS && cluster_has(session->cluster, WITH(UPGRADE))) change.excused = KAFKA_INVALID_CONFIG;
    /* It would also remove what other features have set. */
    if (change.object >= OBJECT_ALL_BROKERS) change.is_validate_only = true;
    const struct config_mistake *mistake = draw_mistake(session, &change);
    if (mistake)
        configs[altered.configs_count++] = (struct alter_configs_request_configs){slice_str(mistake->name), slice_str(mistake->value)};
    session_change(session, API_ALTER_CONFIGS, 0, &(struct alter_configs_request){&altered, 1, change.is_validate_only}, &change);
}

void admin_alter_wrong_resource(struct admin_session *session)
{
    static const struct wrong_resource {
        int8_t type;
        const char *name;
    } wrong[] = {{CONFIG_RESOURCE_TOPIC, ""},
                 {CONFIG_RESOURCE_GROUP, ""},
                 {CONFIG_RESOURCE_BROKER, "first"},
                 {CONFIG_RESOURCE_LOGGER, "first"},
                 {1, "admins"}};
    const struct wrong_resource *drawn = &SESSION_PICK(session, wrong);
    struct describe_configs_request_resources described = {drawn->type, slice_str(drawn->name), NULL, -1};
    if (drawn->type != CONFIG_RESOURCE_TOPIC && session_one_in(session, 2))
        session_send_invalid(session, API_DESCRIBE_CONFIGS, 1, &(struct describe_configs_request){&described, .resources_count = 1},
                             KAFKA_INVALID_REQUEST);
    else
        session_change_config(session, drawn->type, drawn->name, "retention.bytes", "1",
                              &(struct object_change){.refusal = KAFKA_INVALID_REQUEST});
}

/* ---- descriptions ---- */

static void check_described_configs(struct admin_session *session, int16_t error, const void *message)
{
    const struct describe_configs_response_results *result = ((const struct describe_configs_response *)message)->results;
    const struct modelled_resource resource = resource_of(session->object);
    struct object_state seen = {0};
    uint32_t mask = error ? ALL_FIELDS : CONFIG_MASK;
    if (!session_demand(session, !error || error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "M-READ", "it is refused")) return;
    for (int32_t i = 0; i < result->configs_count; i++) {
        const struct describe_configs_response_configs *config = &result->configs[i];
        const bool has_password = config->value.n && memmem(config->value.p, config->value.n, PLAIN_PASSWORD, strlen(PLAIN_PASSWORD));
        session_demand(session, !has_password, "M-READ", "it shows a password");
        for (int field = 0; field < CONFIG_FIELDS && config->config_source == resource.source; field++) {
            if (!slice_equal_str(config->name, resource.configs[field].name)) continue;
            seen.fields[field] = field_of_value(&resource.configs[field], config->value);
            if (resource.type == CONFIG_RESOURCE_BROKER && field == FIELD_PLUGIN) mask &= ~FIELD_BIT(field);
        }
    }
    session_saw(session, session->object, mask, &seen);
}

void step_describe_configs(struct admin_session *session)
{
    session->object = draw_resource(session);
    const struct modelled_resource resource = resource_of(session->object);
    struct slice keys[CONFIG_FIELDS];
    for (int i = 0; i < CONFIG_FIELDS; i++) keys[i] = slice_str(resource.configs[i].name);
    struct describe_configs_request_resources described[] = {
        {resource.type, resource.name, keys, session_one_in(session, 4) ? -1 : CONFIG_FIELDS},
        {CONFIG_RESOURCE_LOGGER, resource.name, NULL, -1}};
    const struct describe_configs_request request = {described, session->object >= OBJECT_FIRST_BROKER ? 2 : 1,
                                                     .include_synonyms = session_one_in(session, 2)};
    session_send(session, API_DESCRIBE_CONFIGS, 1, &request, check_described_configs);
}

static void check_listed_resources(struct admin_session *session, int16_t error, const void *message)
{
    const struct list_config_resources_response *response = message;
    const struct modelled_resource resource = resource_of(session->object);
    bool is_listed = false, is_right = false;
    for (int32_t i = 0; i < response->config_resources_count; i++)
        is_listed |= response->config_resources[i].resource_type == resource.type &&
                     slice_equal(response->config_resources[i].resource_name, resource.name);
    VERSION_FOR_EACH (session->history, session->object, session->node_index, version)
        is_right |= is_listed == (memcmp(&version->state, &(struct object_state){0}, sizeof version->state) != 0);
    session_demand(session, !error && is_right, "M-READ", is_listed ? "it lists what does not exist" : "it leaves a resource out");
}

void admin_list_resources(struct admin_session *session)
{
    session->object = session_draw(session, OBJECT_GROUP + 1);
    int8_t type = resource_of(session->object).type;
    session_send(session, API_LIST_CONFIG_RESOURCES, 1, &(struct list_config_resources_request){&type, (int32_t)session_draw(session, 2)},
                 check_listed_resources);
}
