/* DescribeConfigs lists every setting, with its value and the source of the value. No setting may be left out: a client that reads all
 * settings, changes one and writes them back would erase it. */
#include "controller/metadata/config_describe.h"

#include "common/assert.h"
#include "common/config/group_config.h"
#include "common/config/listener_settings.h"
#include "common/config/topic_config.h"
#include "common/limits.h"
#include "common/str.h"
#include "controller/metadata/cluster_settings.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/links.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/topic_rules.h"

#define SYNONYMS_MAX 5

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

/* What a config provider has returned is a null value, whatever the setting's type. */
static struct slice unless_provided(const struct config_value *value, struct slice text) { return value->is_provided ? SLICE_NULL : text; }

/* Adds a stored value if it is allowed. Others are ignored: older releases accepted some that are refused today. */
static void chain_add_stored(struct chain *chain, const struct asked_node *node, const struct setting *setting, const char *text,
                             int8_t source)
{
    if (setting_allows(setting, text)) chain_add(chain, setting->name, setting_canonical(setting, slice_str(text), node->arena), source);
}

/* ---- where values come from ---------------------------------------------------------------------------------------- */

static void topic_chain(struct chain *chain, const struct asked_node *node, const struct image_topic *topic, enum topic_config key)
{
    const struct setting *setting = &topic_config_table[key];
    enum config_key broker_key = topic_config_broker_key(key);
    chain_add_stored(chain, node, setting, image_configs_get(&topic->configs, setting->name), CONFIG_SOURCE_TOPIC);
    if (broker_key == CONFIG_COUNT) return;
    const struct setting *of_broker = &config_table[broker_key];
    ASSERT(of_broker->name != NULL);
    const struct image_configs *defaults = image_broker_configs(node->image, NO_BROKER);
    const struct image_configs *own = image_broker_configs(node->image, node->id);
    chain_add_stored(chain, node, of_broker, image_configs_get(own, of_broker->name), CONFIG_SOURCE_BROKER);
    chain_add_stored(chain, node, of_broker, image_configs_get(defaults, of_broker->name), CONFIG_SOURCE_BROKER_DEFAULT);
    const char *name = NULL;
    if (key == TOPIC_CONFIG_MIN_INSYNC_REPLICAS && !image_configs_get(defaults, of_broker->name)) {
        chain_add(chain, of_broker->name, arena_printf(node->arena, "%d", image_min_isr_unset(topic)), CONFIG_SOURCE_DEFAULT);
        return;
    }
    struct slice of_file = cluster_topic_default(node->image, node->file, key, node->arena, &name);
    const char *usual = key == TOPIC_CONFIG_RETENTION_BY_ARRIVAL ? setting_default_text(node->image, broker_key) : setting->default_text;
    /* Kafka calls a value the default if the file has it in another unit, as with log.retention.hours. Its tools then do not list it. */
    bool is_converted = !slice_is_null(of_file) && strcmp(name, of_broker->name) != 0;
    if (!slice_is_null(of_file) && !is_converted) chain_add(chain, name, of_file, CONFIG_SOURCE_STATIC);
    chain_add(chain, of_broker->name, is_converted ? of_file : slice_str(usual), CONFIG_SOURCE_DEFAULT);
}

static void broker_chain(struct chain *chain, const struct asked_node *node, const struct setting *setting)
{
    enum config_key key = (enum config_key)(setting - config_table);
    const struct config_value *value = &node->file->values[key];
    const char *common = image_configs_get(image_broker_configs(node->image, NO_BROKER), setting->name);
    /* The cluster has stored the policy that it was founded with, but each node runs that of its file. */
    if (setting == &config_table[CONFIG_LOG_FLUSH_POLICY] && !slice_equal_str(value->text, common)) common = NULL;
    int32_t id = node->id;
    chain_add_stored(chain, node, setting, image_configs_get(image_broker_configs(node->image, id), setting->name), CONFIG_SOURCE_BROKER);
    chain_add_stored(chain, node, setting, common, CONFIG_SOURCE_BROKER_DEFAULT);
    if (cluster_overrules_file(node->image, node->file, key, node->arena))
        chain_add_stored(chain, node, setting, cluster_setting_text(node->image, NULL, key), CONFIG_SOURCE_STATIC);
    else if (value->is_set)
        chain_add(chain, setting->name, unless_provided(value, value->text), CONFIG_SOURCE_STATIC);
    bool is_told_when_set = dynamic_config_is_hidden(setting);
    bool is_chosen_at_start = setting == &config_table[CONFIG_NUM_SHARDS] && !value->is_set;
    struct slice default_text = is_chosen_at_start ? value->text : slice_str(setting_default_text(node->image, key));
    if (!slice_is_null(default_text) && !is_told_when_set) chain_add(chain, setting->name, default_text, CONFIG_SOURCE_DEFAULT);
}

/* The value that is set for all brokers. Shows it even if it is not allowed, and therefore ignored, so that somebody can find and remove
 * it. */
static void common_chain(struct chain *chain, const struct asked_node *node, const struct setting *setting)
{
    const char *text = image_configs_get(image_broker_configs(node->image, NO_BROKER), setting->name);
    if (text) chain_add(chain, setting->name, slice_str(text), CONFIG_SOURCE_BROKER_DEFAULT);
}

static void group_default_chain(struct chain *chain, const struct asked_node *node, enum group_config_key key)
{
    enum config_key broker_key = group_config_broker_key(key);
    if (broker_key == CONFIG_COUNT)
        chain_add(chain, group_config_table[key].name, slice_str(group_config_table[key].default_text), CONFIG_SOURCE_DEFAULT);
    else if (key == GROUP_CONFIG_SHARE_ISOLATION_LEVEL) /* Kafka's tools know no setting of the broker for it */
        chain_add(chain, group_config_table[key].name, slice_str(setting_text_in_force(node->image, node->file, broker_key)),
                  CONFIG_SOURCE_DEFAULT);
    else
        broker_chain(chain, node, &config_table[broker_key]);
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
static void describe_one_config(const struct asked_node *node, const struct describe_configs_request *request,
                                const struct setting *setting, const struct chain *chain, bool is_read_only,
                                struct describe_configs_response_results *out)
{
    bool is_provided = chain->count && chain->items[0].source == CONFIG_SOURCE_STATIC && slice_is_null(chain->items[0].value);
    bool is_secret = setting->type == SETTING_PASSWORD || is_provided;
    struct describe_configs_response_configs *config = &out->configs[out->configs_count++];
    *config =
        (struct describe_configs_response_configs){.name = slice_str(setting->name),
                                                   .value = is_secret      ? SLICE_NULL
                                                            : chain->count ? chain->items[0].value
                                                                           : slice_str(setting->default_text),
                                                   .read_only = is_read_only,
                                                   .config_source = (int8_t)(chain->count ? chain->items[0].source : CONFIG_SOURCE_DEFAULT),
                                                   .is_sensitive = is_secret,
                                                   .config_type = (int8_t)setting->type,
                                                   .documentation = request->include_documentation ? slice_str(setting->doc) : SLICE_NULL};
    config->is_default = config->config_source == CONFIG_SOURCE_DEFAULT;
    if (!request->include_synonyms || is_secret) return;
    config->synonyms_count = chain->count;
    config->synonyms = arena_calloc(node->arena, (size_t)chain->count, sizeof *config->synonyms);
    memcpy(config->synonyms, chain->items, (size_t)chain->count * sizeof *config->synonyms);
}

static void describe_config_topic(const struct asked_node *node, const struct describe_configs_request *request,
                                  const struct describe_configs_request_resources *resource, struct describe_configs_response_results *out)
{
    const struct image_topic *topic = image_topic_by_name(node->image, resource->resource_name);
    if (!topic) {
        bool is_valid = !is_refused(topic_check_name(node->arena, resource->resource_name));
        out->error_code = is_valid ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_INVALID_TOPIC_EXCEPTION;
        out->error_message = slice_str(kafka_error_message(out->error_code));
        return;
    }
    out->configs = arena_calloc(node->arena, TOPIC_CONFIG_COUNT, sizeof *out->configs);
    for (size_t i = 0; i < TOPIC_CONFIG_COUNT; i++) {
        struct chain chain = {.count = 0};
        if (!is_config_wanted(resource, &topic_config_table[i])) continue;
        topic_chain(&chain, node, topic, (enum topic_config)i);
        bool is_own = chain.count > 0 && chain.items[0].source == CONFIG_SOURCE_TOPIC;
        bool is_named = chain.count > 0 && resource->configuration_keys_count > 0;
        if (topic_config_table[i].use == SETTING_INTERNAL && !is_own && !is_named) continue;
        /* MirrorMaker copies no read-only setting. Kafka would refuse a topic with one of these, and a copy must not become expendable. */
        const struct setting *setting = &topic_config_table[i];
        describe_one_config(node, request, setting, &chain,
                            i == TOPIC_CONFIG_DISK_PRIORITY || i == TOPIC_CONFIG_FLUSH_POLICY || i == TOPIC_CONFIG_RETENTION_BY_ARRIVAL ||
                                topic_config_is_of_delays(setting) || topic_config_is_of_schemas(setting) ||
                                topic_config_is_of_tables(setting),
                            out);
    }
}

static size_t count_listener_settings(const struct asked_node *node)
{
    size_t count = image_broker_configs(node->image, node->id)->count;
    for (const struct listener_setting *each = node->file->listener_settings; each; each = each->next) count++;
    return count;
}

/* `name` is NUL-terminated. */
static void describe_listener_setting(const struct asked_node *node, const struct describe_configs_request *request,
                                      const struct describe_configs_request_resources *resource, struct slice name,
                                      struct describe_configs_response_results *out)
{
    struct listener_key parts;
    struct chain chain = {.count = 0};
    if (!listener_key_parse(name, &parts)) return;
    struct setting setting = config_table[parts.key];
    setting.name = (const char *)name.p;
    bool is_default = resource->resource_name.n == 0;
    if (!is_default)
        chain_add_stored(&chain, node, &setting, image_configs_get(image_broker_configs(node->image, node->id), setting.name),
                         CONFIG_SOURCE_BROKER);
    chain_add_stored(&chain, node, &setting, image_configs_get(image_broker_configs(node->image, NO_BROKER), setting.name),
                     CONFIG_SOURCE_BROKER_DEFAULT);
    for (const struct listener_setting *each = node->file->listener_settings; each && !is_default; each = each->next)
        if (slice_equal(each->name, name))
            chain_add(&chain, setting.name, unless_provided(&each->value, each->value.text), CONFIG_SOURCE_STATIC);
    if (is_config_wanted(resource, &setting))
        describe_one_config(node, request, &setting, &chain, !is_setting_of_tls_store(parts.key) && !is_limit_of_listener(parts.key), out);
}

/* `own` is NULL for the defaults of all brokers. */
static void describe_listener_settings(const struct asked_node *node, const struct describe_configs_request *request,
                                       const struct describe_configs_request_resources *resource, const struct image_configs *own,
                                       struct describe_configs_response_results *out)
{
    const struct image_configs *of_all = image_broker_configs(node->image, NO_BROKER);
    for (uint32_t i = 0; i < of_all->count; i++)
        if (!own || !image_configs_get(own, of_all->items[i].name))
            describe_listener_setting(node, request, resource, slice_str(of_all->items[i].name), out);
    if (!own) return;
    for (uint32_t i = 0; i < own->count; i++) describe_listener_setting(node, request, resource, slice_str(own->items[i].name), out);
    for (const struct listener_setting *each = node->file->listener_settings; each; each = each->next)
        if (!image_configs_get(own, (const char *)each->name.p) && !image_configs_get(of_all, (const char *)each->name.p))
            describe_listener_setting(node, request, resource, each->name, out);
}

/* Their values may be secrets, so they are hidden, as in Kafka. Leaves out the names that `overriding` has, which may be NULL. */
static void describe_unknown_settings(const struct image_configs *stored, const struct image_configs *overriding, int8_t source,
                                      const struct describe_configs_request_resources *resource,
                                      struct describe_configs_response_results *out)
{
    for (uint32_t i = 0; i < stored->count; i++) {
        const char *name = stored->items[i].name;
        if (!dynamic_config_is_unknown(name) || (overriding && image_configs_get(overriding, name))) continue;
        if (!is_config_wanted(resource, &(struct setting){.name = name})) continue;
        out->configs[out->configs_count++] = (struct describe_configs_response_configs){
            .name = slice_str(name), .read_only = true, .config_source = source, .is_sensitive = true};
    }
}

static void describe_broker(const struct asked_node *node, const struct describe_configs_request *request,
                            const struct describe_configs_request_resources *resource, struct describe_configs_response_results *out)
{
    bool is_default = resource->resource_name.n == 0;
    out->error_message = dynamic_rules_check_name(node, resource->resource_name);
    if (!slice_is_null(out->error_message)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    const struct image_configs *of_all = image_broker_configs(node->image, NO_BROKER);
    const struct image_configs *own = is_default ? NULL : image_broker_configs(node->image, node->id);
    out->configs = arena_calloc(node->arena, CONFIG_COUNT + count_listener_settings(node) + of_all->count, sizeof *out->configs);
    for (size_t i = 0; i < CONFIG_COUNT; i++) {
        struct chain chain = {.count = 0};
        if (!is_config_wanted(resource, &config_table[i])) continue;
        if (is_default)
            common_chain(&chain, node, &config_table[i]);
        else
            broker_chain(&chain, node, &config_table[i]);
        /* For all brokers only values that are set are listed. The same holds for hidden settings such as throttles. */
        if (chain.count == 0 && (is_default || dynamic_config_is_hidden(&config_table[i]))) continue;
        describe_one_config(node, request, &config_table[i], &chain, dynamic_config_mode(&config_table[i]) == DYNAMIC_CONFIG_NEVER, out);
    }
    describe_unknown_settings(of_all, own, CONFIG_SOURCE_BROKER_DEFAULT, resource, out);
    if (own) describe_unknown_settings(own, NULL, CONFIG_SOURCE_BROKER, resource, out);
    describe_listener_settings(node, request, resource, own, out);
}

/* There is only one logger, and its level cannot be changed. */
static void describe_logger(const struct asked_node *node, const struct describe_configs_request_resources *resource,
                            struct describe_configs_response_results *out)
{
    struct slice root = SLICE_LITERAL("root");
    bool is_wanted = resource->configuration_keys_count <= 0;
    out->error_message = resource->resource_name.n == 0 ? SLICE_LITERAL("Broker id must not be empty")
                                                        : dynamic_rules_check_name(node, resource->resource_name);
    if (!slice_is_null(out->error_message)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    for (int32_t i = 0; !is_wanted && i < resource->configuration_keys_count; i++)
        is_wanted = slice_equal(resource->configuration_keys[i], root);
    if (!is_wanted) return;
    out->configs = arena_calloc(node->arena, 1, sizeof *out->configs);
    out->configs[out->configs_count++] =
        (struct describe_configs_response_configs){.name = root,
                                                   .value = slice_str(log_level_name(env_logger(node->env)->level)),
                                                   .read_only = true,
                                                   .config_source = CONFIG_SOURCE_LOGGER};
}

/* A group or a subscription need not exist: it then has the defaults. */
static void describe_named_configs(const struct asked_node *node, const struct describe_configs_request *request,
                                   const struct describe_configs_request_resources *resource, struct describe_configs_response_results *out)
{
    bool is_group = resource->resource_type == CONFIG_RESOURCE_GROUP;
    struct setting_table table = config_resource_table(resource->resource_type);
    const struct image_configs *own =
        image_named_configs(node->image, is_group ? NAMED_GROUP : NAMED_CLIENT_METRICS, resource->resource_name);
    if (resource->resource_name.n == 0) {
        out->error_code = KAFKA_INVALID_REQUEST;
        out->error_message = arena_printf(node->arena, "%s name must not be empty", is_group ? "Group" : "Client metrics subscription");
        return;
    }
    out->configs = arena_calloc(node->arena, table.count, sizeof *out->configs);
    for (size_t i = 0; i < table.count; i++) {
        const struct setting *setting = &table.settings[i];
        struct chain chain = {.count = 0};
        if (!is_config_wanted(resource, setting)) continue;
        chain_add_stored(&chain, node, setting, image_configs_get(own, setting->name),
                         is_group ? CONFIG_SOURCE_GROUP : CONFIG_SOURCE_CLIENT_METRICS);
        if (chain.count == 0 && setting->use == SETTING_INTERNAL) continue;
        if (is_group) group_default_chain(&chain, node, (enum group_config_key)i);
        describe_one_config(node, request, setting, &chain, false, out);
    }
}

static void describe_config_resource(const struct asked_node *node, const struct describe_configs_request *request,
                                     const struct describe_configs_request_resources *resource,
                                     struct describe_configs_response_results *out)
{
    *out = (struct describe_configs_response_results){.resource_type = resource->resource_type, .resource_name = resource->resource_name};
    out->error_code = access_check_config(node->access, ACL_DESCRIBE_CONFIGS, resource->resource_type, resource->resource_name);
    if (out->error_code) {
        out->error_message = slice_str(kafka_error_message(out->error_code));
        return;
    }
    if (resource->configuration_keys_count > CONFIG_NAMES_MAX) {
        out->error_code = KAFKA_INVALID_REQUEST;
        out->error_message = arena_printf(node->arena, "%d settings are named; at most %d can be at a time.",
                                          resource->configuration_keys_count, CONFIG_NAMES_MAX);
        return;
    }
    switch (resource->resource_type) {
    case CONFIG_RESOURCE_TOPIC: describe_config_topic(node, request, resource, out); break;
    case CONFIG_RESOURCE_BROKER: describe_broker(node, request, resource, out); break;
    case CONFIG_RESOURCE_LOGGER: describe_logger(node, resource, out); break;
    case CONFIG_RESOURCE_CLIENT_METRICS:
    case CONFIG_RESOURCE_GROUP: describe_named_configs(node, request, resource, out); break;
    default:
        out->error_code = KAFKA_INVALID_REQUEST;
        out->error_message = arena_printf(node->arena,
                                          "Resources of type %d have no settings here; topics (2), brokers (4), their loggers (8), client "
                                          "metrics (16) and groups (32) do.",
                                          resource->resource_type);
    }
}

bool config_describe(const struct asked_node *node, const struct describe_configs_request *request,
                     struct describe_configs_response *response)
{
    *response = (struct describe_configs_response){.results_count = request->resources_count};
    response->results = arena_calloc(node->arena, (size_t)request->resources_count, sizeof *response->results);
    for (int32_t i = 0; i < request->resources_count; i++) {
        if (arena_room(node->arena) == 0) return false;
        describe_config_resource(node, request, &request->resources[i], &response->results[i]);
    }
    return true;
}

/* ---- ListConfigResources --------------------------------------------------------------------------------------------- */

/* Each type's number is one bit. Returns 0 if the request names an unknown type. */
static int wanted_resource_types(int16_t version, const struct list_config_resources_request *request)
{
    const int all =
        CONFIG_RESOURCE_TOPIC | CONFIG_RESOURCE_BROKER | CONFIG_RESOURCE_LOGGER | CONFIG_RESOURCE_CLIENT_METRICS | CONFIG_RESOURCE_GROUP;
    int wanted = version == 0 ? CONFIG_RESOURCE_CLIENT_METRICS : 0;
    for (int32_t i = 0; i < request->resource_types_count; i++) {
        int type = (uint8_t)request->resource_types[i];
        if (!(type & all) || (type & (type - 1))) return 0;
        wanted |= type;
    }
    return wanted ? wanted : all;
}

/* Type 0 lists nothing. */
static void list_config_resource(struct list_config_resources_response *response, int type, struct slice name)
{
    if (type)
        response->config_resources[response->config_resources_count++] =
            (struct list_config_resources_response_config_resources){name, (int8_t)type};
}

void config_list_resources(const struct image *image, int16_t version, const struct list_config_resources_request *request,
                           struct arena *arena, struct list_config_resources_response *response)
{
    const struct map *groups = &image->named[NAMED_GROUP], *subscriptions = &image->named[NAMED_CLIENT_METRICS];
    uint32_t count = map_count(&image->topics) + 2 * map_count(&image->brokers) + map_count(groups) + map_count(subscriptions);
    int wanted = wanted_resource_types(version, request);
    *response = (struct list_config_resources_response){.error_code = wanted ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION};
    response->config_resources = arena_calloc(arena, count, sizeof *response->config_resources);
    MAP_FOR_EACH (&image->topics, struct image_topic, topic)
        list_config_resource(response, wanted & CONFIG_RESOURCE_TOPIC, slice_str(topic->name));
    MAP_FOR_EACH (&image->brokers, struct image_broker, broker) {
        if (broker->fenced) continue;
        struct slice name = arena_printf(arena, "%d", broker->id);
        list_config_resource(response, wanted & CONFIG_RESOURCE_BROKER, name);
        list_config_resource(response, wanted & CONFIG_RESOURCE_LOGGER, name);
    }
    MAP_FOR_EACH (groups, struct image_named_configs, entry)
        list_config_resource(response, wanted & CONFIG_RESOURCE_GROUP, slice_str(entry->name));
    MAP_FOR_EACH (subscriptions, struct image_named_configs, entry)
        list_config_resource(response, wanted & CONFIG_RESOURCE_CLIENT_METRICS, slice_str(entry->name));
}

/* ---- findings ---- */

struct config_finding config_review_min_insync(const struct config *file, const struct image *image, struct arena *arena)
{
    const struct config_value *own = &file->values[CONFIG_MIN_INSYNC_REPLICAS];
    const char *stored = image_configs_get(image_broker_configs(image, NO_BROKER), "min.insync.replicas");
    int64_t number = 0;
    if (!own->is_set || !stored || !str_parse_i64(str_trim(slice_str(stored)), &number) || number == own->number)
        return (struct config_finding){0};
    return (struct config_finding){file->findings, CONFIG_IGNORED,
                                   ARENA_TEXT(arena,
                                              "min.insync.replicas=%lld in this node's settings has no effect: the cluster has stored %lld",
                                              (long long)own->number, (long long)number),
                                   ARENA_TEXT(arena,
                                              "run `skiff configs --bootstrap-server HOST:PORT --alter --entity-type brokers "
                                              "--entity-default --add-config min.insync.replicas=%lld`",
                                              (long long)own->number)};
}

/* Only a cluster that has a link gets a warning. Otherwise each secured cluster would have one after its upgrade. */
static struct config_finding review_link_limits(const struct config *file, const struct image *image, struct arena *arena)
{
    bool has_paths = file->values[CONFIG_LINK_ALLOWED_PATHS].text.n > 0;
    bool has_addresses = file->values[CONFIG_LINK_ALLOWED_ADDRESSES].text.n > 0;
    if ((has_paths && has_addresses) || !config_has_role(file, "broker")) return (struct config_finding){0};
    bool has_link = link_next(image, &(uint32_t){0}, arena) != NULL;
    if (!has_link && file->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n == 0) return (struct config_finding){0};
    return (struct config_finding){
        .kind = has_link ? CONFIG_UNLIMITED_LINKS : CONFIG_PORT_AS_EXPECTED,
        .text = ARENA_TEXT(arena, "links: anybody with Alter on the cluster can make this node send the login of %s to %s",
                           has_paths ? "a file in link.allowed.paths" : "any client file",
                           has_addresses ? "link.allowed.addresses" : "any address"),
        .advice = has_link ? "set link.allowed.paths and link.allowed.addresses in its config, and restart it" : NULL};
}

void config_describe_findings(const struct config *file, const struct image *image, struct arena *arena,
                              struct api_versions_response *response)
{
    struct config_finding overruled = config_review_min_insync(file, image, arena);
    struct config_finding links = review_link_limits(file, image, arena);
    links.next = overruled.text ? &overruled : file->findings;
    const struct config_finding *first = cluster_settings_review(image, file, arena, links.text ? &links : links.next);
    size_t count = 0;
    for (const struct config_finding *each = first; each; each = each->next) count++;
    response->skiff_findings = arena_calloc(arena, count, sizeof *response->skiff_findings);
    for (const struct config_finding *each = first; each; each = each->next)
        response->skiff_findings[response->skiff_findings_count++] = (struct api_versions_response_skiff_findings){
            .kind = (int8_t)each->kind, .text = slice_str(each->text), .advice = slice_str(each->advice ? each->advice : "")};
}
