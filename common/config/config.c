#include "common/config/config.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/config/config_rules.h"
#include "common/config/listener_settings.h"
#include "common/config/listeners.h"
#include "common/config/properties.h"
#include "common/str.h"

#include <stdarg.h>
#include <stdio.h>

#define CONFIG_ARENA_MAX (4u << 20) /* far above any real file; config_load checks the size */
#define CONFIG_FILE_MAX  (1u << 20)

#define SECRET_SLIP_MAX     2   /* letters that are wrong, missing or too many in the name of a secret */
#define LISTENER_PREFIX_MAX 256 /* of listener.name.LISTENER.MECHANISM. */

#define STANDARD_AUTHORIZER "org.apache.kafka.metadata.authorizer.StandardAuthorizer"

const struct setting config_table[CONFIG_COUNT] = {
#define CONFIG(id, name_, type_, default_, range_, use_, doc_)                                                                             \
    {.name = (name_), .type = SETTING_##type_, .default_text = (default_), .range = (range_), .use = SETTING_##use_, .doc = (doc_)},
#include "common/config/config.def"
#undef CONFIG
};

/* Families of Kafka's settings, by the beginning of their names, that the table does not list one by one. */
static const struct {
    const char *prefix;
    const char *explanation; /* what their absence means for the user; NULL: they tune something that does not exist here */
} families[] = {
    {"zookeeper.", NULL}, /* finish_zookeeper() has one line for all of them */
    {"listener.name.", "single listeners have only settings of TLS and SASL"},
    {PROVIDERS_SETTING ".", NULL},
    {"remote.log.", "tiered storage is built in, and has no such setting"},
    {"confluent.", "a vendor's extension"},
    {"group.share.", NULL},
    {"group.consumer.", NULL},
    {"group.streams.", NULL},
    {"share.coordinator.", NULL},
    {"log.cleaner.", NULL},
    {"log.message.", NULL},
    {"offsets.", NULL},
    {"transaction.", NULL},
    {"metric", NULL},
    {"kafka.metrics.", NULL},
    {"quota.", NULL},
    {"controller.quota.", NULL},
    {"controller.performance.", NULL},
    {"replication.quota.", NULL},
    {"alter.log.dirs.", NULL},
    {"client.quota.", NULL},
    {"telemetry.", NULL},
    {"broker.id.generation.", NULL},
    {"reserved.broker.max.id", NULL},
    {"password.encoder.", NULL},
    {"security.providers", NULL},
    {"principal.builder.class", NULL},
    {"auto.include.jmx.reporter", NULL},
    {"inter.broker.protocol.version", NULL},
    {"initial.broker.registration.timeout.ms", NULL},
    {"server.max.startup.time.ms", NULL},
    {"unstable.", NULL},
    {"early.start.listeners", NULL},
    {"eligible.leader.replicas.", NULL},
    {"leader.throttled.", NULL},
};

static void warn_config(struct config *config, const char *format, ...) PRINTF_LIKE(2, 3);
static void warn_config(struct config *config, const char *format, ...)
{
    char line[CONFIG_LINE_MAX];
    va_list arguments;
    if (!config->on_warning) return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    config->on_warning(config->user, line);
}

static enum err fail_config(struct config *config, const char *format, ...) PRINTF_LIKE(2, 3);
static enum err fail_config(struct config *config, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(config->error, sizeof config->error, format, arguments);
    va_end(arguments);
    return ERR_INVALID;
}

static struct slice keep_config(struct config *config, struct slice text) { return arena_printf(&config->arena, "%.*s", SLICE_ARG(text)); }

void config_init(struct config *config, void (*on_warning)(void *user, const char *line), void *user)
{
    *config = (struct config){.on_warning = on_warning, .user = user};
    arena_init(&config->arena, CONFIG_ARENA_MAX);
    for (size_t i = 0; i < CONFIG_COUNT; i++) {
        const struct setting *setting = &config_table[i];
        char reason[SETTING_REASON_MAX];
        struct config_value *value = &config->values[i];
        if (!setting->default_text) continue;
        value->text = slice_str(setting->default_text);
        bool is_valid = setting_parse(setting, value->text, &value->number, reason);
        ASSERT(is_valid);
    }
    config->values[CONFIG_NUM_SHARDS].number = 1; /* until a broker's process has looked at its cores and directories */
}

void config_deinit(struct config *config) { arena_deinit(&config->arena); }

/* Returns whether the setting belongs to such a family. Warns if its absence changes what the node promises. */
static bool note_family(struct config *config, const char *where, struct slice key)
{
    for (size_t i = 0; i < ARRAY_COUNT(families); i++) {
        if (!str_begins_with(key, families[i].prefix)) continue;
        if (families[i].explanation) warn_config(config, "%s: %.*s has no effect: %s", where, SLICE_ARG(key), families[i].explanation);
        config->has_zookeeper |= str_begins_with(key, "zookeeper.");
        return true;
    }
    return false;
}

static void note_unknown(struct config *config, const char *where, struct slice key)
{
    const char *secret = config_secret_in_key(key);
    if (secret) {
        config->has_unknown_name = true;
        warn_config(config, "%s: this name is no setting, and is not shown because it may contain a secret; did you mean %s=VALUE?", where,
                    secret);
        return;
    }
    if (note_family(config, where, key)) return;
    const struct setting *nearest = setting_nearest(config_table, CONFIG_COUNT, key);
    config->has_unknown_name = true;
    if (nearest)
        warn_config(config, "%s: there is no setting %.*s; did you mean %s?", where, SLICE_ARG(key), nearest->name);
    else
        warn_config(config, "%s: there is no setting %.*s; it is ignored", where, SLICE_ARG(key));
}

const char *config_slip(struct slice text)
{
    if (text.n >= 2 && (text.p[0] == '"' || text.p[0] == '\'') && text.p[text.n - 1] == text.p[0])
        return "the quotes are taken as a part of the value: leave them out";
    for (size_t i = 1; i < text.n; i++)
        if (text.p[i] == '#' && (text.p[i - 1] == ' ' || text.p[i - 1] == '\t'))
            return "what follows # is taken as a part of the value: a comment needs a line of its own";
    return NULL;
}

/* NULL: there is no such setting, also not of one listener. */
static const struct setting *find_any_setting(struct slice key)
{
    struct listener_key parts;
    return listener_key_parse(key, &parts) ? &config_table[parts.key] : setting_find(config_table, CONFIG_COUNT, key);
}

static struct config_value *place_of_setting(struct config *config, const struct setting *setting, struct slice key)
{
    if (slice_equal_str(key, setting->name)) return &config->values[setting - config_table];
    struct listener_setting **place = &config->listener_settings;
    while (*place && !listener_names_equal((*place)->name, key)) place = &(*place)->next;
    if (*place) return &(*place)->value;
    *place = arena_alloc(&config->arena, sizeof **place);
    (*place)->name = keep_config(config, key);
    (void)listener_key_parse((*place)->name, &(*place)->parts);
    return &(*place)->value;
}

static void keep_config_line(struct config *config, const struct config_line **list, const char *where, struct slice key, struct slice text)
{
    struct config_line *line = arena_alloc(&config->arena, sizeof *line);
    *line = (struct config_line){*list, ARENA_TEXT(&config->arena, "%s", where), (const char *)keep_config(config, key).p,
                                 (const char *)keep_config(config, text).p};
    *list = line;
}

/* `written` is the value as it stands in the file, and `text` the same with its placeholders filled in. */
static enum err parse_config(struct config *config, const char *where, struct slice key, struct slice written, struct slice text)
{
    const struct setting *setting = find_any_setting(key);
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    bool is_provided = !slice_equal(written, text);
    if (!setting_parse(setting, text, &number, reason)) {
        const char *slip = config_slip(text);
        if (is_provided)
            return fail_config(config, "%s: %.*s=%.*s: the provided value is not allowed (%s %s)", where, SLICE_ARG(key),
                               SLICE_ARG(written), setting_type_name(setting->type), setting->range);
        return fail_config(config, "%s: %.*s=%.*s: it %s%s%s", where, SLICE_ARG(key), SLICE_ARG(text), reason, slip ? "; " : "",
                           slip ? slip : "");
    }
    *place_of_setting(config, setting, key) =
        (struct config_value){.text = keep_config(config, setting_canonical(setting, text, &config->arena)),
                              .number = number,
                              .is_set = true,
                              .is_provided = is_provided};
    return ERR_OK;
}

/* A secret becomes a part of a key if its "=" is missing, and of another value if a backslash joins two lines. Returns the size of the text
 * up to the end of the secret's name and `sign`, or 0. */
static size_t size_before_secret(struct slice text, const char *sign)
{
    static const char *const endings[] = {".password",          ".passphrase",   ".jaas.config",      ".secret.key",
                                          ".secret.access.key", ".keystore.key", ".scram.credentials"};
    for (size_t at = 0; at < text.n; at++)
        for (size_t i = 0; text.p[at] == '.' && i < ARRAY_COUNT(endings); i++) {
            size_t end = at + strlen(endings[i]);
            if (end < text.n && str_begins_with(slice_make(text.p + at, text.n - at), endings[i]) &&
                str_begins_with(str_trim(slice_make(text.p + end, text.n - end)), sign))
                return end;
        }
    return 0;
}

/* The setting whose name begins `text`, perhaps misspelt, if its value is a secret and more follows the name. */
static const struct setting *find_leading_secret(struct slice text)
{
    const struct setting *found = NULL;
    unsigned least = SECRET_SLIP_MAX + 1;
    for (const struct setting *setting = config_table; setting < config_table + CONFIG_COUNT; setting++) {
        size_t size = setting->type == SETTING_PASSWORD ? strlen(setting->name) : 0;
        for (size_t n = size - SECRET_SLIP_MAX; size > 0 && n <= size + SECRET_SLIP_MAX && n < text.n; n++) {
            unsigned distance = str_distance(slice_make(text.p, n), slice_str(setting->name));
            if (distance < least) least = distance, found = setting;
        }
    }
    return found && !setting_nearest(config_table, CONFIG_COUNT, text) ? found : NULL;
}

const char *config_secret_in_key(struct slice key)
{
    size_t end = str_begins_with(key, "listener.name.") ? min_size(key.n, LISTENER_PREFIX_MAX) : min_size(key.n, 1);
    for (size_t at = 0; at < end; at++) {
        const struct setting *setting = at == 0 || key.p[at - 1] == '.' ? find_leading_secret(slice_make(key.p + at, key.n - at)) : NULL;
        if (setting) return setting->name;
    }
    return NULL;
}

static enum err set_config(struct config *config, const char *where, struct slice key, struct slice text)
{
    const struct setting *setting = find_any_setting(key);
    if (!setting) {
        if (str_begins_with(key, PROVIDERS_SETTING ".") || str_begins_with(key, "listener.name."))
            keep_config_line(config, &config->other_lines, where, key, text);
        struct slice secret = slice_make(key.p, size_before_secret(key, ""));
        if (secret.n > 0)
            warn_config(config, "%s: \"=\" must follow %.*s; the line is ignored", where, SLICE_ARG(secret));
        else
            note_unknown(config, where, key);
        return ERR_OK;
    }
    size_t joined = setting->type == SETTING_PASSWORD ? 0 : size_before_secret(text, "=");
    if (joined)
        return fail_config(config, "%s: %.*s=%.*s=... swallows the next line: remove the backslash at the end of the line", where,
                           SLICE_ARG(key), (int)joined, (const char *)text.p);
    struct config_value *value = place_of_setting(config, setting, key);
    if ((value->is_set || value->is_unfilled) && strcmp(where, "--override") != 0)
        warn_config(config, "%s: %.*s is set more than once; the last one counts", where, SLICE_ARG(key));
    if (setting->use != SETTING_USED) (void)note_family(config, where, slice_str(setting->name));
    if (!providers_may_apply(text)) return parse_config(config, where, key, text, text);
    value->is_unfilled = true;
    keep_config_line(config, &config->unfilled_lines, where, key, text);
    return ERR_OK;
}

/* As opposed to a line of a JAAS entry or a key, or a password on a line of its own. */
static bool looks_like_setting(struct property property)
{
    return memchr(property.key.p, '.', property.key.n) && property.value.n > 0 && !memchr(property.key.p, '"', property.key.n);
}

enum err config_load(struct config *config, const char *file, struct slice text)
{
    struct properties properties;
    struct property property;
    enum err err = ERR_OK;
    const char *secret = NULL; /* the last setting, if its value is one */
    if (text.n > CONFIG_FILE_MAX) return fail_config(config, "%s: %zu bytes are too many for a config", file, text.n);
    LOCAL_ARENA(arena, 4 * CONFIG_FILE_MAX + CONFIG_LINE_MAX);
    properties_begin(&properties, text);
    while (!err && properties_next(&properties, &arena, &property)) {
        char where[CONFIG_LINE_MAX];
        (void)snprintf(where, sizeof where, "%s:%d", file, property.line);
        const struct setting *setting = find_any_setting(property.key);
        /* Such a line may be a part of a key or a password, and must not reach the log. */
        if (secret && !setting && !looks_like_setting(property)) {
            warn_config(config, "%s: this line is not a setting; if it belongs to %s, end the line before it with a backslash", where,
                        secret);
            continue;
        }
        secret = setting && setting->type == SETTING_PASSWORD ? setting->name : NULL;
        err = set_config(config, where, property.key, property.value);
    }
    return err;
}

enum err config_override(struct config *config, const char *assignment)
{
    ASSERT(assignment);
    struct slice rest = slice_str(assignment), key;
    size_t size = size_before_secret(rest, "");
    struct slice shown = slice_make(assignment, size ? size : strcspn(assignment, ": \t"));
    const char *secret = config_secret_in_key(shown);
    if (!str_split(&rest, '=', &key) || slice_is_null(rest) || memchr(key.p, ':', key.n))
        return fail_config(config, "--override %.*s: give it as key=value", SLICE_ARG(secret ? slice_str(secret) : shown));
    return set_config(config, "--override", str_trim(key), str_trim(rest));
}

/* ---- providers ---- */

static const char *find_provider_setting(const void *user, const char *name)
{
    const struct config *config = user;
    for (const struct config_line *line = config->other_lines; line; line = line->next)
        if (strcmp(line->name, name) == 0) return line->value;
    return strcmp(name, PROVIDERS_SETTING) == 0 ? config_text(config, CONFIG_CONFIG_PROVIDERS) : NULL;
}

struct providers config_providers(const struct config *config)
{
    return (struct providers){.reader = config->reader, .find = find_provider_setting, .user = config};
}

static enum err fill_config_line(struct config *config, const struct config_line *line)
{
    struct slice key = slice_str(line->name);
    if (!place_of_setting(config, find_any_setting(key), key)->is_unfilled) return ERR_OK; /* a later line has replaced it */
    struct providers providers = config_providers(config);
    struct slice text = slice_str(line->value);
    const char *wrong = providers_fill(&providers, &config->arena, &text);
    if (wrong) return fail_config(config, "%s: %s: %s", line->where, line->name, wrong);
    return parse_config(config, line->where, key, slice_str(line->value), str_trim(text));
}

enum err config_fill(struct config *config, const struct provider_reader *reader)
{
    enum err err = ERR_OK;
    config->reader = reader;
    for (const struct config_line *line = config->unfilled_lines; !err && line; line = line->next) err = fill_config_line(config, line);
    return err;
}

/* ---- what contradicts itself, and old names ------------------------------------------------------------------------ */

static void set_derived(struct config *config, enum config_key key, struct slice text)
{
    char reason[SETTING_REASON_MAX];
    struct config_value *value = &config->values[key];
    value->text = text;
    value->is_set = true;
    bool is_valid = setting_parse(&config_table[key], text, &value->number, reason);
    ASSERT(is_valid);
}

static enum err finish_node_id(struct config *config)
{
    int64_t old = config_number(config, CONFIG_BROKER_ID);
    /* Tools ask a broker for the old name, too. */
    if (old < 0 && config_is_set(config, CONFIG_NODE_ID)) set_derived(config, CONFIG_BROKER_ID, config->values[CONFIG_NODE_ID].text);
    if (old < 0) return ERR_OK;
    if (!config_is_set(config, CONFIG_NODE_ID)) {
        set_derived(config, CONFIG_NODE_ID, config->values[CONFIG_BROKER_ID].text);
        warn_config(config, "broker.id is an old name: write node.id=%lld", (long long)old);
    }
    if (config_number(config, CONFIG_NODE_ID) == old) return ERR_OK;
    return fail_config(config, "broker.id=%lld and node.id=%s contradict each other: keep node.id only", (long long)old,
                       config_text(config, CONFIG_NODE_ID));
}

static void finish_old_listeners(struct config *config)
{
    const char *host = config_text(config, CONFIG_HOST_NAME), *port = config_text(config, CONFIG_PORT);
    const char *listeners = config_text(config, CONFIG_LISTENERS);
    if ((host || port) && !config_is_set(config, CONFIG_LISTENERS)) {
        struct slice text = arena_printf(&config->arena, "PLAINTEXT://%s:%s", host ? host : "", port ? port : "9092");
        set_derived(config, CONFIG_LISTENERS, text);
        warn_config(config, "host.name and port are old names: write listeners=%.*s", SLICE_ARG(text));
    } else if (!strstr(listeners, host ? host : "") || !strstr(listeners, port ? port : "")) {
        warn_config(config, "host.name and port are old names, and have no effect beside listeners=%s: change that", listeners);
    }
    host = config_text(config, CONFIG_ADVERTISED_HOST_NAME);
    const char *advertised_port = config_text(config, CONFIG_ADVERTISED_PORT);
    if ((host || advertised_port) && !config_is_set(config, CONFIG_ADVERTISED_LISTENERS)) {
        const char *chosen = advertised_port ? advertised_port : port ? port : "9092";
        struct slice text = arena_printf(&config->arena, "PLAINTEXT://%s:%s", host ? host : "", chosen);
        set_derived(config, CONFIG_ADVERTISED_LISTENERS, text);
        warn_config(config, "advertised.host.name and advertised.port are old names: write advertised.listeners=%.*s", SLICE_ARG(text));
    }
}

/* Kafka's sample file has one replica for the offsets, and tutorials copy it to three nodes. Groups would then stop with one of them. */
static void raise_legacy_replicas(struct config *config)
{
    if (config_number(config, CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR) < 3)
        set_derived(config, CONFIG_OFFSETS_TOPIC_REPLICATION_FACTOR, slice_str("3"));
    if (config_number(config, CONFIG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR) < 3)
        set_derived(config, CONFIG_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, slice_str("3"));
}

static void finish_zookeeper(struct config *config)
{
    const struct config_value *values = config->values;
    bool has_address = values[CONFIG_ZOOKEEPER_CONNECT].text.n > 0;
    bool has_roles = config_is_set(config, CONFIG_PROCESS_ROLES) && values[CONFIG_PROCESS_ROLES].text.n > 0;
    bool has_quorum = values[CONFIG_CONTROLLER_QUORUM_VOTERS].text.n > 0 || values[CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].text.n > 0;
    config->is_legacy = has_address && !has_roles && !has_quorum;
    if (config->is_legacy) {
        raise_legacy_replicas(config);
        warn_config(
            config,
            "zookeeper.connect: Skiff has no ZooKeeper. Nodes that share this setting discover each other at its address and are one "
            "cluster, "
            "with the metadata and the offsets of groups on up to three of them; today's setting is controller.quorum.bootstrap.servers");
    } else if (has_address || config->has_zookeeper) {
        warn_config(config, "zookeeper.* has no effect%s: Skiff has no ZooKeeper, the controllers keep the metadata themselves",
                    has_address ? " beside process.roles or controller.quorum.*" : "");
    }
}

/* Names all settings without effect in one line: pasted files have many of them, and they do no harm. */
static void name_those_without_effect(struct config *config)
{
    char list[CONFIG_LINE_MAX - 128];
    size_t n = 0;
    for (size_t i = 0; i < CONFIG_COUNT; i++) {
        if (!config->values[i].is_set || config_table[i].use == SETTING_USED) continue;
        int size = snprintf(list + n, sizeof list - n, "%s%s", n ? ", " : "", config_table[i].name);
        if (size < 0 || (size_t)size >= sizeof list - n) break;
        n += (size_t)size;
    }
    if (n) warn_config(config, "accepted, but without effect here: %.*s", (int)n, list);
}

/* The classes from the days of ZooKeeper decide alike. */
static bool is_known_authorizer(const char *name)
{
    return !*name || strcmp(name, STANDARD_AUTHORIZER) == 0 || strcmp(name, "kafka.security.authorizer.AclAuthorizer") == 0 ||
           strcmp(name, "kafka.security.auth.SimpleAclAuthorizer") == 0;
}

static enum err check_link_lists(struct config *config)
{
    struct slice entry;
    for (struct slice rest = config->values[CONFIG_LINK_ALLOWED_PATHS].text; rest.n > 0 && str_split(&rest, ',', &entry);)
        if (!str_begins_with(str_trim(entry), "/"))
            return fail_config(config, "link.allowed.paths: '%.*s' is not an absolute path", SLICE_ARG(entry));
    for (struct slice rest = config->values[CONFIG_LINK_ALLOWED_ADDRESSES].text; rest.n > 0 && str_split(&rest, ',', &entry);)
        if (entry.n == 0 || !memchr(entry.p, ':', entry.n))
            return fail_config(config, "link.allowed.addresses: '%.*s' has no port: write HOST:PORT, or HOST:* for any", SLICE_ARG(entry));
    return ERR_OK;
}

enum err config_finish(struct config *config)
{
    enum err err = finish_node_id(config);
    if (!err) err = check_link_lists(config);
    if (err) return err;
    finish_old_listeners(config);
    finish_zookeeper(config);
    if (config->values[CONFIG_CONTROLLER_QUORUM_VOTERS].text.n > 0 && config->values[CONFIG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS].text.n > 0)
        warn_config(config, "controller.quorum.bootstrap.servers has no effect beside controller.quorum.voters: remove one of the two");
    if (!is_known_authorizer(config_text(config, CONFIG_AUTHORIZER_CLASS_NAME)))
        return fail_config(config,
                           "authorizer.class.name=%s: Java classes cannot be loaded. For Kafka's own ACLs write " STANDARD_AUTHORIZER,
                           config_text(config, CONFIG_AUTHORIZER_CLASS_NAME));
    if (config->values[CONFIG_DRAINED_BROKERS].text.n > 0)
        return fail_config(config, "drained.brokers belongs to the whole cluster, not to one node: remove it, and run skiff node drain");
    if (config->values[CONFIG_REMOTE_LOG_STORAGE_TAKE_OVER].number >= 0)
        return fail_config(config, "remote.log.storage.take.over cannot be set in a file: remove it, and run skiff store take-over");
    char reason[CONFIG_LINE_MAX];
    if (!config_rules_check(config, NULL, reason)) return fail_config(config, "%s", reason);
    if (config->values[CONFIG_PROCESS_ROLES].text.n == 0) set_derived(config, CONFIG_PROCESS_ROLES, slice_str("broker,controller"));
    name_those_without_effect(config);
    return ERR_OK;
}

/* Removes "./" at the beginning, which means nothing behind a directory. */
static struct slice without_here(struct slice path)
{
    while (path.n > 1 && path.p[0] == '.' && path.p[1] == '/') path = slice_make(path.p + 2, path.n - 2);
    return slice_equal_str(path, ".") ? slice_make(path.p, 0) : path;
}

void config_resolve_paths(struct config *config, const char *directory)
{
    static const enum config_key keys[] = {CONFIG_LOG_DIRS, CONFIG_LOG_DIR, CONFIG_METADATA_LOG_DIR};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        struct config_value *value = &config->values[keys[i]];
        struct slice rest = value->text, path, resolved = SLICE_NULL;
        while (rest.n > 0 && str_split(&rest, ',', &path)) {
            bool is_absolute = path.n > 0 && path.p[0] == '/';
            path = without_here(path);
            resolved = arena_printf(&config->arena, "%.*s%s%s%s%.*s", SLICE_ARG(resolved), resolved.n ? "," : "",
                                    is_absolute ? "" : directory, is_absolute || path.n == 0 ? "" : "/", SLICE_ARG(path));
        }
        if (resolved.n) value->text = resolved;
    }
}

/* ---- questions ----------------------------------------------------------------------------------------------------- */

/* A number below zero means "without limit" in every unit. */
static int64_t scaled(const struct config *config, enum config_key key, int64_t factor_ms)
{
    int64_t number = config_number(config, key);
    return number < 0 ? -1 : number * factor_ms; /* an int times 3,600,000 fits */
}

int64_t config_retention_ms(const struct config *config)
{
    if (config_text(config, CONFIG_LOG_RETENTION_MS)) return scaled(config, CONFIG_LOG_RETENTION_MS, 1);
    if (config_text(config, CONFIG_LOG_RETENTION_MINUTES)) return scaled(config, CONFIG_LOG_RETENTION_MINUTES, 60000);
    return scaled(config, CONFIG_LOG_RETENTION_HOURS, 3600000);
}

int64_t config_segment_ms(const struct config *config)
{
    if (config_text(config, CONFIG_LOG_ROLL_MS)) return config_number(config, CONFIG_LOG_ROLL_MS);
    return scaled(config, CONFIG_LOG_ROLL_HOURS, 3600000);
}

int64_t config_segment_jitter_ms(const struct config *config)
{
    if (config_text(config, CONFIG_LOG_ROLL_JITTER_MS)) return config_number(config, CONFIG_LOG_ROLL_JITTER_MS);
    return scaled(config, CONFIG_LOG_ROLL_JITTER_HOURS, 3600000);
}

struct slice config_log_dirs(const struct config *config)
{
    struct slice dirs = config->values[CONFIG_LOG_DIRS].text;
    return dirs.n > 0 ? dirs : config->values[CONFIG_LOG_DIR].text;
}

bool config_has_role(const struct config *config, const char *role)
{
    return str_list_has(config->values[CONFIG_PROCESS_ROLES].text, slice_str(role));
}
