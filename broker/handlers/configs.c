/* DescribeConfigs lists every setting, with its value and the source of the value. No setting may be left out: a client that reads all
 * settings, changes one and writes them back would erase it.
 *
 * AlterConfigs and IncrementalAlterConfigs: this broker checks the settings of brokers, and the controller those of topics. */
#include "broker/handlers/forwarded.h"
#include "broker/settings/dynamic_config.h"
#include "common/assert.h"
#include "common/config/topic_config.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/cordon.h"
#include "proto/api.h"

#include <stdio.h>

/* Kafka's numbers. */
enum { RESOURCE_TOPIC = 2, RESOURCE_BROKER = 4, RESOURCE_LOGGER = 8 };
enum { SOURCE_TOPIC = 1, SOURCE_BROKER = 2, SOURCE_BROKER_DEFAULT = 3, SOURCE_STATIC = 4, SOURCE_DEFAULT = 5, SOURCE_LOGGER = 6 };

#define SYNONYMS_MAX     5
#define OPERATION_DELETE 1
#define ALTERED_MAX      100000 /* resources in one request: each may need an error text of its own */

/* The values that one setting has in different sources. The first one is in force. */
struct chain {
    struct describe_configs_response_synonyms items[SYNONYMS_MAX];
    int32_t count;
};

static void chain_add(struct chain *chain, const char *name, struct slice value, int8_t source)
{
    ASSERT(chain->count < SYNONYMS_MAX);
    chain->items[chain->count++] = (struct describe_configs_response_synonyms){.name = slice_str(name), .value = value, .source = source};
}

/* Adds a stored value if it is allowed. Others are ignored: older releases accepted some that are refused today. */
static void chain_add_stored(struct chain *chain, struct call *call, const struct setting *setting, const char *text, int8_t source)
{
    if (setting_allows(setting, text)) chain_add(chain, setting->name, setting_canonical(setting, slice_str(text), &call->arena), source);
}

/* ---- where values come from ---------------------------------------------------------------------------------------- */

static void topic_chain(struct chain *chain, struct call *call, const struct image_topic *topic, enum topic_config key)
{
    const struct setting *setting = &topic_config_table[key];
    enum config_key broker_key = topic_config_broker_key(key);
    chain_add_stored(chain, call, setting, image_configs_get(&topic->configs, setting->name), SOURCE_TOPIC);
    if (broker_key == CONFIG_COUNT) return;
    const struct setting *of_broker = &config_table[broker_key];
    const struct image_configs *defaults = image_broker_configs(call_image(call), NO_BROKER);
    const struct image_configs *own = image_broker_configs(call_image(call), call->dispatch->node_id);
    chain_add_stored(chain, call, of_broker, image_configs_get(own, of_broker->name), SOURCE_BROKER);
    chain_add_stored(chain, call, of_broker, image_configs_get(defaults, of_broker->name), SOURCE_BROKER_DEFAULT);
    const char *name = NULL;
    struct slice of_file = topic_config_of_file(call->dispatch->config, key, &call->arena, &name);
    /* Kafka calls a value the default if the file has it in another unit, as with log.retention.hours. Its tools then do not list it. */
    bool is_converted = !slice_is_null(of_file) && strcmp(name, of_broker->name) != 0;
    if (!slice_is_null(of_file) && !is_converted) chain_add(chain, name, of_file, SOURCE_STATIC);
    chain_add(chain, of_broker->name, is_converted ? of_file : slice_str(setting->default_text), SOURCE_DEFAULT);
}

static void broker_chain(struct chain *chain, struct call *call, const struct setting *setting)
{
    const struct config_value *value = &call->dispatch->config->values[setting - config_table];
    int32_t id = call->dispatch->node_id;
    chain_add_stored(chain, call, setting, image_configs_get(image_broker_configs(call_image(call), id), setting->name), SOURCE_BROKER);
    chain_add_stored(chain, call, setting, image_configs_get(image_broker_configs(call_image(call), NO_BROKER), setting->name),
                     SOURCE_BROKER_DEFAULT);
    if (value->is_set) chain_add(chain, setting->name, value->text, SOURCE_STATIC);
    bool is_told_when_set = dynamic_config_is_hidden(setting);
    if (setting->default_text && !is_told_when_set) chain_add(chain, setting->name, slice_str(setting->default_text), SOURCE_DEFAULT);
}

/* The value that is set for all brokers. Shows it even if it is not allowed, and therefore ignored, so that somebody can find and remove
 * it. */
static void common_chain(struct chain *chain, struct call *call, const struct setting *setting)
{
    const char *text = image_configs_get(image_broker_configs(call_image(call), NO_BROKER), setting->name);
    if (text) chain_add(chain, setting->name, slice_str(text), SOURCE_BROKER_DEFAULT);
}

/* Returns why the request cannot be served here, or null. As in Kafka, a broker answers for itself and for the defaults of all brokers, but
 * not for another broker: clients know which one to ask. */
static struct slice check_broker_name(struct call *call, struct slice name)
{
    int64_t id = 0;
    if (name.n == 0) return SLICE_NULL;
    if (!str_parse_i64(name, &id)) return arena_printf(&call->arena, "Node id must be an integer, but it is: %.*s", SLICE_ARG(shown(name)));
    if (id == call->dispatch->node_id) return SLICE_NULL;
    return arena_printf(&call->arena, "Unexpected broker id, expected %d or empty string, but received %lld: ask that broker itself.",
                        call->dispatch->node_id, (long long)id);
}

/* ---- describing ---------------------------------------------------------------------------------------------------- */

static bool is_config_wanted(const struct describe_configs_request_resources *resource, const struct setting *setting)
{
    if (resource->configuration_keys_count <= 0) return true; /* an empty list means all, like null, as in Kafka */
    for (int32_t i = 0; i < resource->configuration_keys_count; i++)
        if (slice_equal_str(resource->configuration_keys[i], setting->name)) return true;
    return false;
}

/* If the chain is empty, the setting has its default. */
static void describe_one_config(struct call *call, const struct describe_configs_request *request, const struct setting *setting,
                                const struct chain *chain, bool is_read_only, struct describe_configs_response_results *out)
{
    bool is_secret = setting->type == SETTING_PASSWORD;
    struct describe_configs_response_configs *config = &out->configs[out->configs_count++];
    *config =
        (struct describe_configs_response_configs){.name = slice_str(setting->name),
                                                   .value = is_secret      ? SLICE_NULL
                                                            : chain->count ? chain->items[0].value
                                                                           : slice_str(setting->default_text),
                                                   .read_only = is_read_only,
                                                   .config_source = (int8_t)(chain->count ? chain->items[0].source : SOURCE_DEFAULT),
                                                   .is_sensitive = is_secret,
                                                   .config_type = (int8_t)setting->type,
                                                   .documentation = request->include_documentation ? slice_str(setting->doc) : SLICE_NULL};
    if (!request->include_synonyms || is_secret) return;
    config->synonyms_count = chain->count;
    config->synonyms = arena_calloc(&call->arena, (size_t)chain->count, sizeof *config->synonyms);
    memcpy(config->synonyms, chain->items, (size_t)chain->count * sizeof *config->synonyms);
}

static void describe_config_topic(struct call *call, const struct describe_configs_request *request,
                                  const struct describe_configs_request_resources *resource, struct describe_configs_response_results *out)
{
    const struct image_topic *topic = image_topic_by_name(call_image(call), resource->resource_name);
    if (!topic) {
        out->error_code = is_valid_topic_name(resource->resource_name) ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_INVALID_TOPIC_EXCEPTION;
        out->error_message = error_text((enum kafka_error)out->error_code);
        return;
    }
    out->configs = arena_calloc(&call->arena, TOPIC_CONFIG_COUNT, sizeof *out->configs);
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++) {
        struct chain chain = {.count = 0};
        if (!is_config_wanted(resource, &topic_config_table[i])) continue;
        topic_chain(&chain, call, topic, (enum topic_config)i);
        if (chain.count == 0 && topic_config_table[i].use == SETTING_INTERNAL) continue;
        /* MirrorMaker copies no read-only setting. Kafka would refuse a topic with this one, and a copy must not become expendable. */
        describe_one_config(call, request, &topic_config_table[i], &chain, i == TOPIC_CONFIG_DISK_PRIORITY, out);
    }
}

static void describe_broker(struct call *call, const struct describe_configs_request *request,
                            const struct describe_configs_request_resources *resource, struct describe_configs_response_results *out)
{
    bool is_default = resource->resource_name.n == 0;
    out->error_message = check_broker_name(call, resource->resource_name);
    if (!slice_is_null(out->error_message)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    out->configs = arena_calloc(&call->arena, CONFIG_COUNT, sizeof *out->configs);
    for (size_t i = 0; i < CONFIG_COUNT; i++) {
        struct chain chain = {.count = 0};
        if (!is_config_wanted(resource, &config_table[i])) continue;
        if (is_default)
            common_chain(&chain, call, &config_table[i]);
        else
            broker_chain(&chain, call, &config_table[i]);
        /* For all brokers only values that are set are listed. The same holds for hidden settings such as throttles. */
        if (chain.count == 0 && (is_default || dynamic_config_is_hidden(&config_table[i]))) continue;
        describe_one_config(call, request, &config_table[i], &chain, dynamic_config_mode(&config_table[i]) == DYNAMIC_CONFIG_NEVER, out);
    }
}

/* There is only one logger, and its level cannot be changed. */
static void describe_logger(struct call *call, const struct describe_configs_request_resources *resource,
                            struct describe_configs_response_results *out)
{
    struct slice root = SLICE_LITERAL("root");
    bool is_wanted = resource->configuration_keys_count <= 0;
    out->error_message =
        resource->resource_name.n == 0 ? SLICE_LITERAL("Broker id must not be empty") : check_broker_name(call, resource->resource_name);
    if (!slice_is_null(out->error_message)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    for (int32_t i = 0; !is_wanted && i < resource->configuration_keys_count; i++)
        is_wanted = slice_equal(resource->configuration_keys[i], root);
    if (!is_wanted) return;
    out->configs = arena_calloc(&call->arena, 1, sizeof *out->configs);
    out->configs[out->configs_count++] =
        (struct describe_configs_response_configs){.name = root,
                                                   .value = slice_str(log_level_name(env_logger(call->dispatch->env)->level)),
                                                   .read_only = true,
                                                   .config_source = SOURCE_LOGGER};
}

enum request_progress handle_describe_configs(struct call *call, const void *message)
{
    const struct describe_configs_request *request = message;
    struct describe_configs_response response = {.results_count = request->resources_count};
    response.results = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *response.results);
    for (int32_t i = 0; i < request->resources_count; i++) {
        const struct describe_configs_request_resources *resource = &request->resources[i];
        struct describe_configs_response_results *out = &response.results[i];
        *out =
            (struct describe_configs_response_results){.resource_type = resource->resource_type, .resource_name = resource->resource_name};
        if (call_is_too_much(call)) return call_refuse_too_much(call);
        if (resource->configuration_keys_count > CONFIG_NAMES_MAX) {
            out->error_code = KAFKA_INVALID_REQUEST;
            out->error_message = arena_printf(&call->arena, "%d settings are named; at most %d can be at a time.",
                                              resource->configuration_keys_count, CONFIG_NAMES_MAX);
        } else if (resource->resource_type == RESOURCE_TOPIC) {
            describe_config_topic(call, request, resource, out);
        } else if (resource->resource_type == RESOURCE_BROKER) {
            describe_broker(call, request, resource, out);
        } else if (resource->resource_type == RESOURCE_LOGGER) {
            describe_logger(call, resource, out);
        } else {
            out->error_code = KAFKA_INVALID_REQUEST;
            out->error_message =
                arena_printf(&call->arena, "Resources of type %d have no settings here; topics (2), brokers (4) and their loggers (8) do.",
                             resource->resource_type);
        }
    }
    call_respond(call, &response);
    return REQUEST_DONE;
}

/* ---- altering ------------------------------------------------------------------------------------------------------ */

/* Checks on limits of connections that the tables of settings and of rules cannot make. */
static bool check_connections(struct call *call, const struct setting *setting, struct slice value, int64_t number,
                              char reason[static SETTING_REASON_MAX])
{
    enum config_key key = (enum config_key)(setting - config_table);
    if (key == CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES) return address_limits_check(call->dispatch->env, value, reason);
    if (number != 0 || (key != CONFIG_MAX_CONNECTION_CREATION_RATE && key != CONFIG_MAX_CONNECTIONS)) return true;
    /* With a limit of 0 nobody could connect to change it back. */
    (void)snprintf(reason, SETTING_REASON_MAX, "would keep everybody out");
    return false;
}

/* Returns why cordoned.log.dirs cannot have this value, or null. */
static struct slice check_cordoned_dirs(struct call *call, struct slice resource_name, struct slice value)
{
    struct slice log_dirs = config_log_dirs(call->dispatch->config), unknown = cordon_find_unknown(value, log_dirs);
    if (resource_name.n == 0) return SLICE_LITERAL("cordoned.log.dirs can only be set for one broker (--entity-name).");
    if (slice_is_null(unknown)) return SLICE_NULL;
    return arena_explain(&call->arena, "cordoned.log.dirs must be * or name directories of log.dirs: %.*s is not among %.*s.",
                         SLICE_ARG(shown(unknown)), SLICE_ARG(log_dirs));
}

/* Returns why the change is refused, or null. `value` is null if the setting is to be removed. */
static struct slice check_broker_setting(struct call *call, struct slice resource_name, struct slice name, struct slice value)
{
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, name);
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    if (!setting) return arena_printf(&call->arena, "Brokers have no setting %.*s.", SLICE_ARG(shown(name)));
    enum dynamic_config_mode mode = dynamic_config_mode(setting);
    if (mode == DYNAMIC_CONFIG_NEVER)
        return arena_printf(&call->arena,
                            "Cannot update these configs dynamically: [%s]. Set it in server.properties and restart the broker.",
                            setting->name);
    if (mode == DYNAMIC_CONFIG_CLUSTER && resource_name.n > 0)
        return arena_printf(&call->arena, "%s can only be changed for all brokers (--entity-default): controllers decide by it.",
                            setting->name);
    if (setting == &config_table[CONFIG_CORDONED_LOG_DIRS] && !slice_is_null(value)) return check_cordoned_dirs(call, resource_name, value);
    if (slice_is_null(value) || (setting_parse(setting, value, &number, reason) && check_connections(call, setting, value, number, reason)))
        return SLICE_NULL;
    return arena_printf(&call->arena, "%s=%.*s: it %s.", setting->name, SLICE_ARG(shown(value)), reason);
}

/* Returns why this node's settings would not fit together after the changes, or null. */
static struct slice check_alterations(struct call *call, struct slice resource_name, bool replaces,
                                      const struct dynamic_config_change *changes, int32_t count)
{
    char reason[CONFIG_LINE_MAX];
    bool is_of_all = resource_name.n == 0;
    if (dynamic_config_check(call_image(call), call->dispatch->config, is_of_all, replaces, changes, (size_t)count, reason))
        return SLICE_NULL;
    return arena_printf(&call->arena, "%s", reason);
}

static struct slice check_broker_resource(struct call *call, struct slice name, int32_t count)
{
    if (count <= CONFIG_NAMES_MAX) return check_broker_name(call, name);
    return arena_printf(&call->arena, "More than %d configs for one resource.", CONFIG_NAMES_MAX);
}

/* A request to alter several resources. As in Kafka, each one succeeds or fails by itself. The controller gets the resources that are not
 * refused here. The answer then has the results of all, in the order of the request. */
struct alteration {
    const void *message;
    struct slice *refusals; /* for each resource, why it is refused here; null: the controller decides */
    int32_t passed_count;   /* resources that the controller gets */
};

/* Returns NULL if there are too many resources: then the call has been answered. */
static struct alteration *alteration_create(struct call *call, const void *message, int32_t count)
{
    if (count > ALTERED_MAX) {
        respond_error(call, message, KAFKA_INVALID_REQUEST, SLICE_LITERAL("More than 100000 resources in one request."));
        return NULL;
    }
    struct alteration *a = arena_alloc(&call->arena, sizeof *a);
    a->message = message;
    a->refusals = arena_calloc(&call->arena, (size_t)count, sizeof *a->refusals);
    return a;
}

static int64_t alter_timeout_ms(const struct call *call)
{
    return config_number(call->dispatch->config, CONFIG_CONTROLLER_SOCKET_TIMEOUT_MS);
}

/* `passed` is the request without the resources that are refused here. */
static enum request_progress forward_passed(struct call *call, struct alteration *a, const void *passed, forward_answer_fn *answer)
{
    struct writer w;
    writer_init(&w, call->body.n);
    enum err err = codec_encode(api_request(call->api_key), call->api_version, passed, &w);
    ASSERT(err == ERR_OK); /* the client sent it in this version */
    enum request_progress progress = forward_part(call, a->message, alter_timeout_ms(call), writer_slice(&w), answer, a);
    writer_deinit(&w);
    return progress;
}

static bool decode_told(struct call *call, struct slice told, void *response)
{
    return codec_decode_exact(api_response(call->api_key), call->api_version, told, &call->arena, response) == ERR_OK;
}

/* The controller's answer cannot be read, or has another number of resources than the request. */
static void answer_nonsense(struct call *call, const struct alteration *a)
{
    respond_error(call, a->message, KAFKA_UNKNOWN_SERVER_ERROR, SLICE_LITERAL("The controller's answer cannot be read."));
}

/* ---- AlterConfigs ---- */

static void answer_altered(struct call *call, void *state, struct slice told)
{
    const struct alteration *a = state;
    const struct alter_configs_request *request = a->message;
    struct alter_configs_response passed = {0}, response = {.responses_count = request->resources_count};
    if (a->passed_count > 0 && (!decode_told(call, told, &passed) || passed.responses_count != a->passed_count)) {
        answer_nonsense(call, a);
        return;
    }
    response.responses = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *response.responses);
    for (int32_t i = 0, at = 0; i < request->resources_count; i++) {
        const struct alter_configs_request_resources *resource = &request->resources[i];
        if (slice_is_null(a->refusals[i])) {
            ASSERT(passed.responses && at < passed.responses_count);
            response.responses[i] = passed.responses[at++];
            continue;
        }
        response.responses[i] = (struct alter_configs_response_responses){.error_code = KAFKA_INVALID_REQUEST, /* KAFKA-13609 */
                                                                          .error_message = a->refusals[i],
                                                                          .resource_type = resource->resource_type,
                                                                          .resource_name = resource->resource_name};
    }
    call_respond(call, &response);
}

static struct slice check_altered(struct call *call, const struct alter_configs_request_resources *resource)
{
    if (resource->resource_type != RESOURCE_BROKER) return SLICE_NULL;
    struct slice refusal = check_broker_resource(call, resource->resource_name, resource->configs_count);
    if (!slice_is_null(refusal)) return refusal;
    struct dynamic_config_change *changes = mem_calloc((size_t)resource->configs_count, sizeof *changes);
    for (int32_t k = 0; slice_is_null(refusal) && k < resource->configs_count; k++) {
        changes[k] = (struct dynamic_config_change){resource->configs[k].name, resource->configs[k].value};
        refusal = check_broker_setting(call, resource->resource_name, changes[k].name, changes[k].value);
    }
    if (slice_is_null(refusal)) refusal = check_alterations(call, resource->resource_name, true, changes, resource->configs_count);
    mem_free(changes);
    return refusal;
}

enum request_progress handle_alter_configs(struct call *call, const void *message)
{
    const struct alter_configs_request *request = message;
    struct alter_configs_request passed = *request;
    struct alteration *a = alteration_create(call, message, request->resources_count);
    if (!a) return REQUEST_DONE;
    passed.resources = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *passed.resources);
    for (int32_t i = 0; i < request->resources_count; i++) {
        a->refusals[i] = check_altered(call, &request->resources[i]);
        if (slice_is_null(a->refusals[i])) passed.resources[a->passed_count++] = request->resources[i];
    }
    if (a->passed_count == request->resources_count) return forward_call(call, message, alter_timeout_ms(call));
    passed.resources_count = a->passed_count;
    if (a->passed_count > 0) return forward_passed(call, a, &passed, answer_altered);
    answer_altered(call, a, SLICE_NULL);
    return REQUEST_DONE;
}

/* ---- IncrementalAlterConfigs ---- */

static void answer_incrementally_altered(struct call *call, void *state, struct slice told)
{
    const struct alteration *a = state;
    const struct incremental_alter_configs_request *request = a->message;
    struct incremental_alter_configs_response passed = {0}, response = {.responses_count = request->resources_count};
    if (a->passed_count > 0 && (!decode_told(call, told, &passed) || passed.responses_count != a->passed_count)) {
        answer_nonsense(call, a);
        return;
    }
    response.responses = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *response.responses);
    for (int32_t i = 0, at = 0; i < request->resources_count; i++) {
        const struct incremental_alter_configs_request_resources *resource = &request->resources[i];
        if (slice_is_null(a->refusals[i])) {
            ASSERT(passed.responses && at < passed.responses_count);
            response.responses[i] = passed.responses[at++];
            continue;
        }
        response.responses[i] = (struct incremental_alter_configs_response_responses){.error_code = KAFKA_INVALID_REQUEST,
                                                                                      .error_message = a->refusals[i],
                                                                                      .resource_type = resource->resource_type,
                                                                                      .resource_name = resource->resource_name};
    }
    call_respond(call, &response);
}

static struct slice check_incremental(struct call *call, const struct incremental_alter_configs_request_resources *resource)
{
    if (resource->resource_type != RESOURCE_BROKER) return SLICE_NULL;
    struct slice refusal = check_broker_resource(call, resource->resource_name, resource->configs_count);
    if (!slice_is_null(refusal)) return refusal;
    struct dynamic_config_change *changes = mem_calloc((size_t)resource->configs_count, sizeof *changes);
    for (int32_t k = 0; slice_is_null(refusal) && k < resource->configs_count; k++) {
        /* kafka-configs deletes with an empty value. */
        bool is_deleted = resource->configs[k].config_operation == OPERATION_DELETE;
        changes[k] = (struct dynamic_config_change){resource->configs[k].name, is_deleted ? SLICE_NULL : resource->configs[k].value};
        refusal = check_broker_setting(call, resource->resource_name, changes[k].name, changes[k].value);
    }
    if (slice_is_null(refusal)) refusal = check_alterations(call, resource->resource_name, false, changes, resource->configs_count);
    mem_free(changes);
    return refusal;
}

enum request_progress handle_incremental_alter_configs(struct call *call, const void *message)
{
    const struct incremental_alter_configs_request *request = message;
    struct incremental_alter_configs_request passed = *request;
    struct alteration *a = alteration_create(call, message, request->resources_count);
    if (!a) return REQUEST_DONE;
    passed.resources = arena_calloc(&call->arena, (size_t)request->resources_count, sizeof *passed.resources);
    for (int32_t i = 0; i < request->resources_count; i++) {
        a->refusals[i] = check_incremental(call, &request->resources[i]);
        if (slice_is_null(a->refusals[i])) passed.resources[a->passed_count++] = request->resources[i];
    }
    if (a->passed_count == request->resources_count) return forward_call(call, message, alter_timeout_ms(call));
    passed.resources_count = a->passed_count;
    if (a->passed_count > 0) return forward_passed(call, a, &passed, answer_incrementally_altered);
    answer_incrementally_altered(call, a, SLICE_NULL);
    return REQUEST_DONE;
}
