/* `skiff configs`: Kafka's kafka-configs. An entity is what has settings: a topic, a broker, a user. The name "" stands for the default
 * of its type. */
#include "broker/cli/admin/config_loss.h"
#include "broker/cli/admin/config_quotas.h"
#include "broker/cli/admin/config_users.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/table.h"
#include "broker/client/group_questions.h"
#include "common/array.h"
#include "common/os/terminal.h"

#define ENTITY_TYPE_NAMES             "topics|clients|users|brokers|broker-loggers|ips|client-metrics|groups"
#define KEY_CHARACTERS                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-$"
/* For "%.*s": Kafka makes the singular by dropping the last letter. */
#define SINGULAR(type) (int)strlen((type)->name) - 1, (type)->name

struct entity_type {
    const char *name, *option, *defaults_option;
    const char *quota_type; /* NULL: it has settings, and the next two apply */
    enum config_resource owner;
    enum config_source origin;
};
static const struct entity_type ENTITY_TYPES[] = {
    {"topics", "--topic", .owner = CONFIG_RESOURCE_TOPIC, .origin = CONFIG_SOURCE_TOPIC},
    {"clients", "--client", "--client-defaults", .quota_type = "client-id"},
    {"users", "--user", "--user-defaults", .quota_type = "user"},
    {"brokers", "--broker", "--broker-defaults", .owner = CONFIG_RESOURCE_BROKER, .origin = CONFIG_SOURCE_BROKER},
    {"broker-loggers", "--broker-logger", .owner = CONFIG_RESOURCE_LOGGER, .origin = CONFIG_SOURCE_LOGGER},
    {"ips", "--ip", "--ip-defaults", .quota_type = "ip"},
    {"client-metrics", "--client-metrics", .owner = CONFIG_RESOURCE_CLIENT_METRICS, .origin = CONFIG_SOURCE_CLIENT_METRICS},
    {"groups", "--group", .owner = CONFIG_RESOURCE_GROUP, .origin = CONFIG_SOURCE_GROUP},
};
#define ENTITY_TYPE_COUNT ARRAY_COUNT(ENTITY_TYPES)

struct configs_options {
    struct cli_texts types, names; /* a name of NULL is --entity-default */
    struct cli_texts deleted;
};

/* ---- which entity ---- */

static void add_entity(struct configs_options *options, const char *type, const char *name)
{
    options->types.at[options->types.count++] = type;
    options->names.at[options->names.count++] = name;
}

/* Turns `--topic t` into `--entity-type topics --entity-name t`. */
static bool expand_entity_options(struct tool *tool, struct configs_options *options)
{
    size_t spelled_out = options->types.count + options->names.count;
    for (const struct entity_type *type = ENTITY_TYPES; type < ENTITY_TYPES + ENTITY_TYPE_COUNT; type++)
        if (tool_has(tool, type->option)) add_entity(options, type->name, tool_value(tool, type->option));
    for (const struct entity_type *type = ENTITY_TYPES; type < ENTITY_TYPES + ENTITY_TYPE_COUNT; type++)
        if (type->defaults_option && tool_has(tool, type->defaults_option)) add_entity(options, type->name, NULL);
    if (spelled_out && spelled_out != options->types.count + options->names.count)
        return TOOL_MISUSED(tool, "--entity-type and --entity-name cannot be used with short forms such as --topic");
    struct names types = {.at = options->types.at, .count = options->types.count};
    if (types.count != 1 && !(types.count == QUOTA_PARTS_MAX && names_contain(&types, "users") && names_contain(&types, "clients")))
        return TOOL_MISUSED(tool, "give one --entity-type; only users and clients go together");
    if (options->names.count > types.count || (tool_has(tool, "--alter") && options->names.count < types.count))
        return TOOL_MISUSED(tool, "give one --entity-name or --entity-default for each --entity-type");
    return true;
}

static const struct entity_type *find_entity_type(struct tool *tool, const char *name)
{
    for (size_t i = 0; i < ENTITY_TYPE_COUNT; i++)
        if (strcmp(ENTITY_TYPES[i].name, name) == 0) return &ENTITY_TYPES[i];
    (void)cli_misused(&tool->command, "--entity-type takes " ENTITY_TYPE_NAMES ", not '%s'", name);
    return NULL;
}

static bool is_broker_entity(const struct entity_type *type)
{
    return type->owner == CONFIG_RESOURCE_BROKER || type->owner == CONFIG_RESOURCE_LOGGER;
}

static bool check_entity_name(struct tool *tool, const struct entity_type *type, const char *name)
{
    struct ids id;
    if (!name) return type->defaults_option || TOOL_MISUSED(tool, "%s have no --entity-default", type->name);
    /* An unset shell variable must not change the default of the whole cluster. */
    if (!*name) return TOOL_MISUSED(tool, "the name is empty; the default is chosen with --entity-default");
    return !is_broker_entity(type) || (ids_parse(tool->arena, name, ',', &id) && id.count == 1) ||
           TOOL_MISUSED(tool, "a broker is named by its id, not by '%s'", name);
}

/* ---- --alter ---- */

/* "a=1,b=[x,y]": brackets keep a value with commas together. */
static bool parse_added_configs(struct tool *tool, const char *text, struct config_edit *edit)
{
    char *item = arena_alloc(tool->arena, strlen(text) + 1);
    while (*text) {
        size_t size = 0;
        bool is_bracketed = false;
        for (; *text && (is_bracketed || *text != ','); text++) {
            if (*text == '[' || *text == ']')
                is_bracketed = *text == '[';
            else
                item[size++] = *text;
        }
        item[size] = '\0';
        text += *text == ',';
        if (!is_bracketed && config_edit_parse(edit, item)) continue;
        return TOOL_MISUSED(tool, "'%s' is not KEY=VALUE or KEY=[VALUE,VALUE]",
                            strstr(item, "password") ? "(a text with a password)" : item);
    }
    return true;
}

static bool collect_config_edit(struct tool *tool, struct config_edit *edit)
{
    const struct configs_options *options = tool->user;
    const char *added = tool_value(tool, "--add-config"), *path = tool_value(tool, "--add-config-file");
    struct property_list file = {0};
    if (added && !parse_added_configs(tool, added, edit)) return false;
    if (path && !text_file_read_properties(&tool->command, path, tool->arena, &file)) return false;
    for (size_t i = 0; i < file.count; i++)
        config_edit_put(edit, TEXT_OF_SLICE(tool->arena, file.at[i].key), TEXT_OF_SLICE(tool->arena, file.at[i].value));
    for (size_t i = 0; i < edit->keys.count; i++)
        if (edit->keys.at[i][strspn(edit->keys.at[i], KEY_CHARACTERS)])
            return TOOL_FAIL(tool, "'%s' cannot be the name of a setting", edit->keys.at[i]);
    for (size_t i = 0; i < options->deleted.count; i++) {
        struct names keys = names_split(tool->arena, options->deleted.at[i], ',');
        for (size_t k = 0; k < keys.count; k++) {
            if (names_contain(&edit->keys, keys.at[k])) return TOOL_MISUSED(tool, "%s is named twice", keys.at[k]);
            config_edit_put(edit, keys.at[k], NULL);
        }
    }
    return edit->keys.count > 0 || TOOL_MISUSED(tool, "no setting is given to change");
}

static bool alter_entity(struct tool *tool, const struct entity_type *type, const char *name, const struct quota_subject *subject)
{
    struct config_edit edit = config_edit_begin(tool);
    if (!collect_config_edit(tool, &edit)) return false;
    if (!type->quota_type && !config_loss_check(tool, type->owner, name, &edit, NULL)) return false;
    bool is_done = !type->quota_type                        ? config_edit_apply(tool, type->owner, name, &edit)
                   : config_users_can_alter(subject, &edit) ? config_users_alter(tool, name, &edit)
                                                            : config_quotas_alter(tool, subject, &edit);
    if (!is_done) return false;
    if (type->quota_type && config_users_can_alter(subject, &edit)) config_users_settle_tokens(tool, name, false);
    if (*name)
        tool_print(tool, "Completed updating config for %.*s %s.\n", SINGULAR(type), name);
    else
        tool_print(tool, "Completed updating default config for %s in the cluster.\n", type->name);
    tool_put_result(tool, "name", *name ? name : NULL, "altered");
    return true;
}

/* ---- --describe ---- */

static const char *config_origin_name(int8_t origin)
{
    static const char *const NAMES[] = {"UNKNOWN",
                                        "DYNAMIC_TOPIC_CONFIG",
                                        "DYNAMIC_BROKER_CONFIG",
                                        "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                        "STATIC_BROKER_CONFIG",
                                        "DEFAULT_CONFIG",
                                        "DYNAMIC_BROKER_LOGGER_CONFIG",
                                        "DYNAMIC_CLIENT_METRICS_CONFIG",
                                        "DYNAMIC_GROUP_CONFIG"};
    return NAMES[origin > 0 && (size_t)origin < ARRAY_COUNT(NAMES) ? origin : 0];
}

static struct slice value_or_null(struct slice value) { return slice_is_null(value) ? SLICE_LITERAL("null") : value; }

static void print_config_line(const struct describe_configs_response_configs *config)
{
    terminal_printf(stdout, "  %.*s=%.*s sensitive=%s synonyms={", SLICE_ARG(config->name), SLICE_ARG(value_or_null(config->value)),
                    config->is_sensitive ? "true" : "false");
    for (int32_t i = 0; i < config->synonyms_count; i++) {
        const struct describe_configs_response_synonyms *synonym = &config->synonyms[i];
        terminal_printf(stdout, "%s%s:%.*s=%.*s", i ? ", " : "", config_origin_name(synonym->source), SLICE_ARG(synonym->name),
                        SLICE_ARG(value_or_null(synonym->value)));
    }
    (void)printf("}\n");
}

static bool describe_entity(struct tool *tool, const struct entity_type *type, const char *name)
{
    const struct describe_configs_response_results *all = config_edit_read(tool, type->owner, name);
    bool wants_all = tool_has(tool, "--all");
    if (!all) return false;
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "name", slice_str(*name ? name : NULL));
        json_begin_object(&tool->json, "configs");
    } else if (*name) {
        struct slice printable = table_printable(tool->arena, slice_str(name));
        terminal_printf(stdout, "%s configs for %.*s %.*s are:\n", wants_all ? "All" : "Dynamic", SINGULAR(type), SLICE_ARG(printable));
    } else {
        terminal_printf(stdout, "Default configs for %s in the cluster are:\n", type->name);
    }
    for (int32_t i = 0; i < all->configs_count; i++) {
        const struct describe_configs_response_configs *config = &all->configs[i];
        if (!wants_all && config->config_source != (int8_t)(*name ? type->origin : CONFIG_SOURCE_BROKER_DEFAULT)) continue;
        if (tool->is_json)
            json_put_text(&tool->json, TEXT_OF_SLICE(tool->arena, config->name), config->value);
        else
            print_config_line(config);
    }
    while (tool->json.depth) json_end(&tool->json);
    return true;
}

static bool list_entities(struct tool *tool, const struct entity_type *type, struct names *names)
{
    struct list_config_resources_response *answer;
    struct group_listing *groups = NULL;
    size_t group_count = 0;
    if (is_broker_entity(type)) {
        *names = names_split(tool->arena, ids_text(tool->arena, tool_node_ids(tool)), ',');
        if (type->defaults_option) names_add(names, "");
        return true;
    }
    if (!TOOL_ASK(tool, admin_list_config_resources(tool->client, CLIENT_ANY_NODE, (enum config_resource)type->owner, &answer)))
        return false;
    for (int32_t i = 0; i < answer->config_resources_count; i++)
        NAMES_ADD(names, "%.*s", SLICE_ARG(answer->config_resources[i].resource_name));
    if (type->owner == CONFIG_RESOURCE_GROUP && !tool->bootstrap.controllers && !group_list(tool->client, &groups, &group_count))
        return TOOL_FAIL(tool, "%s", client_reason(tool->client));
    for (size_t i = 0; i < group_count; i++) NAMES_ADD(names, "%.*s", SLICE_ARG(groups[i].group));
    names_sort(names);
    return true;
}

/* Kafka before 4.1 cannot. */
static bool can_list_entities(struct tool *tool)
{
    struct list_config_resources_response *answer;
    return tool->bootstrap.controllers ||
           admin_list_config_resources(tool->client, CLIENT_ANY_NODE, CONFIG_RESOURCE_CLIENT_METRICS, &answer) != KAFKA_UNSUPPORTED_VERSION;
}

/* `name` NULL: all of that type. */
static bool describe_entities(struct tool *tool, const struct entity_type *type, const char *name)
{
    struct names all = {.arena = tool->arena};
    if (!tool_connect(tool)) return false;
    if (name && !is_broker_entity(type) && !can_list_entities(tool)) return describe_entity(tool, type, name);
    if (!list_entities(tool, type, &all)) return false;
    if (name && tool->bootstrap.controllers && is_broker_entity(type) && !names_contain(&all, name))
        return TOOL_FAIL(tool, "node %s is not a controller: ask it with --bootstrap-server", name);
    if (name && (tool_has(tool, "--all") || names_contain(&all, name))) return describe_entity(tool, type, name);
    if (name) {
        const char *nearest = is_broker_entity(type) ? NULL : names_nearest(&all, name);
        tool_print(tool, "The %.*s '%s' doesn't exist and doesn't have dynamic config.\n", SINGULAR(type), name);
        if (nearest) cli_note(&tool->command, "did you mean %s?", nearest);
        return true;
    }
    for (size_t i = 0; i < all.count; i++) {
        struct arena_mark answers = arena_mark(client_arena(tool->client));
        if (!describe_entity(tool, type, all.at[i])) return false;
        arena_rewind(client_arena(tool->client), answers);
    }
    return true;
}

/* ---- the command ---- */

static bool run_configs_tool(struct tool *tool)
{
    struct configs_options *options = tool->user;
    struct quota_subject subject = {0};
    if (!tool_needs_one_of(tool, "--describe --alter") || !expand_entity_options(tool, options)) return false;
    const struct entity_type *first = find_entity_type(tool, options->types.at[0]);
    if (!first) return false;
    for (size_t i = 0; i < options->types.count && i < QUOTA_PARTS_MAX; i++) {
        const struct entity_type *type = find_entity_type(tool, options->types.at[i]);
        bool is_named = i < options->names.count;
        if (!type || (is_named && !check_entity_name(tool, type, options->names.at[i]))) return false;
        subject.types[subject.count++] = type->quota_type;
        if (is_named) subject.names[i] = options->names.at[i] ? options->names.at[i] : "";
    }
    if (subject.names[0] && tool_has(tool, "--alter")) return alter_entity(tool, first, subject.names[0], &subject);
    if (!first->quota_type) return describe_entities(tool, first, subject.names[0]);
    return config_quotas_describe(tool, &subject) && config_users_describe(tool, &subject);
}

int command_configs(int argc, char **argv)
{
    struct configs_options to = {0};
    struct tool tool = {.user = &to};
    const struct cli_option options[] = {
        {"--describe", .help = "show the settings that were changed"},
        {"--all", .help = "also show settings from files and defaults"},
        {"--alter", NULL, "change settings", .only_with = "--add-config --add-config-file --delete-config"},
        {"--add-config", "KEY=VALUE,...", "set these; a list goes in brackets: KEY=[A,B]", .only_with = "--alter"},
        {"--add-config-file", "FILE", "set those of a properties file", .only_with = "--alter", .not_with = "--add-config"},
        {"--delete-config", "KEY,...", "put these back to their defaults", .texts = &to.deleted, .only_with = "--alter"},
        {"--entity-type", ENTITY_TYPE_NAMES, "whose settings", .texts = &to.types},
        {"--entity-name", "NAME", "which one; --describe shows all without it", .texts = &to.names},
        {"--entity-default", NULL, "the default for all brokers, clients, users or ips", .texts = &to.names},
        {"--topic", "TOPIC", .help = "short for --entity-type topics --entity-name TOPIC"},
        {"--broker", "ID", .help = "short for --entity-type brokers with this name"},
        {"--broker-logger", "ID", .help = "the log levels of a broker"},
        {"--client", "ID", .help = "the quotas of a client id"},
        {"--user", "NAME", .help = "the quotas and credentials of a user"},
        {"--ip", "ADDRESS", .help = "the quotas of an IP address"},
        {"--group", "GROUP", .help = "the settings of a group"},
        {"--client-metrics", "NAME", .help = "a client metrics subscription"},
        {"--broker-defaults", .help = "short for --entity-type brokers --entity-default"},
        {"--client-defaults", .help = "the defaults for client ids"},
        {"--user-defaults", .help = "the defaults for users"},
        {"--ip-defaults", .help = "the defaults for IP addresses"},
        TOOL_OPTIONS(tool),
        BOOTSTRAP_OPTION_CONTROLLER(&tool.bootstrap),
    };
    tool.command =
        (struct cli_command){.name = "configs",
                             .usage = "usage: skiff configs --describe|--alter --entity-type TYPE [OPTION]...\n",
                             .example = "--bootstrap-server localhost:9092 --alter --topic orders --add-config retention.ms=172800000\n"
                                        "--bootstrap-server localhost:9092 --describe --broker 0 --all",
                             .dialect = CLI_KAFKA,
                             TOOL_OPTION_TABLE(options)};
    return tool_run(&tool, argc, argv, run_configs_tool);
}
