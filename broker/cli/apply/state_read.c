/* Reads the file of `skiff apply`. docs/use/apply.md has its format. */
#include "broker/cli/admin/acl_change.h"
#include "broker/cli/apply/state.h"
#include "broker/cli/apply/yaml_file.h"
#include "broker/cli/command/units.h"
#include "common/config/topic_config.h"
#include "common/str.h"
#include "proto/auth/sasl.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

#define ENTRIES_MAX    200000 /* of a section; each operation of an ACL counts */
#define TEXT_BYTES_MAX 4096
#define SECTION_KEYS   "topics users acls quotas"
#define ACL_KEYS       "topic group cluster transactionalId delegationToken user"

struct state_reader {
    struct tool *tool;
    struct cluster_state *state;
};

#define FAIL_AT(reader, line, format, ...) TOOL_FAIL((reader)->tool, "%s:%zu: " format, (reader)->state->path, (line), __VA_ARGS__)

/* ---- values ---- */

static bool check_state_keys(const struct state_reader *reader, const struct yaml *map, const char *what, const char *keys)
{
    struct arena *arena = reader->tool->arena;
    struct arena_mark mark = arena_mark(arena);
    struct names known = names_split(arena, keys, ' ');
    if (map->type != YAML_MAP) return FAIL_AT(reader, map->line, "%s is a mapping with the keys %s", what, names_join(&known, ", "));
    for (const struct yaml_item *item = map->items; item < map->items + map->count; item++) {
        if (names_contain(&known, item->key)) continue;
        const char *nearest = names_nearest(&known, item->key);
        if (nearest) return FAIL_AT(reader, item->line, "%s has no key '%s'; did you mean %s?", what, item->key, nearest);
        return FAIL_AT(reader, item->line, "%s has no key '%s'; its keys are %s", what, item->key, names_join(&known, ", "));
    }
    arena_rewind(arena, mark);
    return true;
}

static bool check_state_text(const struct state_reader *reader, const struct yaml *value, const char *key)
{
    if (value->type != YAML_TEXT) return FAIL_AT(reader, value->line, "%s takes text, not a list or a mapping", key);
    return strnlen(value->text, TEXT_BYTES_MAX + 1) <= TEXT_BYTES_MAX ||
           FAIL_AT(reader, value->line, "%s has more than %d bytes", key, TEXT_BYTES_MAX);
}

/* These three leave their result alone if the key is absent. A key without a value is an error: for `host`, it would allow all. */
static bool read_state_text(const struct state_reader *reader, const struct yaml *map, const char *key, const char **text)
{
    for (const struct yaml_item *item = map->items; item < map->items + map->count; item++) {
        if (strcmp(item->key, key) != 0) continue;
        if (item->value->type != YAML_NULL && !check_state_text(reader, item->value, key)) return false;
        *text = item->value->text;
        return (*text && **text) || FAIL_AT(reader, item->line, "%s has no value", key);
    }
    return true;
}

static bool read_state_number(const struct state_reader *reader, const struct yaml *map, const char *key, int32_t most, int32_t *number)
{
    const char *text = NULL;
    int64_t parsed = 0;
    if (!read_state_text(reader, map, key, &text)) return false;
    if (!text) return true;
    if (!str_parse_i64(slice_str(text), &parsed) || parsed < 1 || parsed > most)
        return FAIL_AT(reader, yaml_get(map, key)->line, "%s takes a number from 1 to %d, not '%s'", key, most, text);
    *number = (int32_t)parsed;
    return true;
}

static bool read_state_flag(const struct state_reader *reader, const struct yaml *map, const char *key, bool *flag)
{
    const char *text = NULL;
    if (!read_state_text(reader, map, key, &text)) return false;
    if (!text) return true;
    *flag = strcasecmp(text, "true") == 0;
    return *flag || strcasecmp(text, "false") == 0 ||
           FAIL_AT(reader, yaml_get(map, key)->line, "%s takes true or false, not '%s'", key, text);
}

/* A list of texts, or a single one. */
static bool read_state_words(const struct state_reader *reader, const struct yaml *value, const char *key, struct names *words)
{
    *words = (struct names){.arena = reader->tool->arena};
    if (value && value->type == YAML_LIST && value->count > YAML_KEYS_MAX)
        return FAIL_AT(reader, value->line, "%s has more than %d items", key, YAML_KEYS_MAX);
    for (size_t i = 0; value && i < (value->type == YAML_LIST ? value->count : 1); i++) {
        const struct yaml *word = value->type == YAML_LIST ? value->items[i].value : value;
        if (word->type == YAML_NULL) return FAIL_AT(reader, word->line, "%s has no value; write \"\" for an empty one", key);
        if (!check_state_text(reader, word, key)) return false;
        names_add(words, word->text);
    }
    return true;
}

static bool read_state_settings(const struct state_reader *reader, const struct yaml *map, struct state_entry *entry)
{
    struct arena *arena = reader->tool->arena;
    const struct yaml *config = yaml_get(map, "config");
    if (!config) return true;
    if (config->type != YAML_MAP) return FAIL_AT(reader, config->line, "%s is a mapping, with lines such as 'name: value'", "config");
    entry->settings = arena_calloc(arena, config->count, sizeof *entry->settings);
    for (const struct yaml_item *item = config->items; item < config->items + config->count; item++) {
        struct names words;
        if (strlen(item->key) > TEXT_BYTES_MAX) return FAIL_AT(reader, item->line, "a name has more than %d bytes", TEXT_BYTES_MAX);
        if (!read_state_words(reader, item->value, item->key, &words)) return false;
        const char *value = words.count == 1 ? words.at[0] : names_join(&words, ",");
        if (strlen(value) > TEXT_BYTES_MAX) return FAIL_AT(reader, item->line, "%s has more than %d bytes", item->key, TEXT_BYTES_MAX);
        entry->settings[entry->setting_count++] = (struct state_setting){item->key, units_setting_value(arena, item->key, value)};
    }
    return true;
}

/* ---- the four sections ---- */

/* Values take the form in which a broker describes them, or "TRUE" would be set again and again. */
static bool read_state_topic(const struct state_reader *reader, const struct yaml *map, struct state_entry *entry)
{
    entry->topic.partitions = entry->topic.replication_factor = STATE_UNSET;
    if (!check_state_keys(reader, map, "a topic", "name partitions minPartitions replicationFactor config") ||
        !read_state_text(reader, map, "name", &entry->title) ||
        !read_state_number(reader, map, "partitions", INT32_MAX, &entry->topic.partitions) ||
        !read_state_number(reader, map, "minPartitions", INT32_MAX, &entry->topic.partitions) ||
        !read_state_number(reader, map, "replicationFactor", INT16_MAX, &entry->topic.replication_factor) ||
        !read_state_settings(reader, map, entry))
        return false;
    if (!entry->title) return FAIL_AT(reader, map->line, "a topic needs a %s", "name");
    entry->topic.may_have_more = yaml_get(map, "minPartitions") != NULL;
    if (entry->topic.may_have_more && yaml_get(map, "partitions"))
        return FAIL_AT(reader, map->line, "topic %s: give partitions or minPartitions, not both", entry->title);
    for (struct state_setting *given = entry->settings; given < entry->settings + entry->setting_count; given++) {
        const struct setting *setting = setting_find(topic_config_table, TOPIC_CONFIG_COUNT, slice_str(given->name));
        if (setting && setting_allows(setting, given->value))
            given->value = arena_text(reader->tool->arena, setting_canonical(setting, slice_str(given->value), reader->tool->arena));
    }
    state_add(reader->state, *entry);
    return true;
}

static bool read_quota_entity(const struct state_reader *reader, const struct yaml *map, struct quota_subject *subject)
{
    bool has_address = false;
    for (const struct state_quota_key *key = STATE_QUOTA_KEYS; key < STATE_QUOTA_KEYS + STATE_QUOTA_KEY_COUNT; key++) {
        const char *name = NULL;
        bool is_default = false;
        if (!read_state_text(reader, map, key->key, &name) || !read_state_flag(reader, map, key->default_key, &is_default)) return false;
        if (name && is_default) return FAIL_AT(reader, map->line, "give %s or %s, not both", key->key, key->default_key);
        if (!name && !is_default) continue;
        has_address = strcmp(key->type, "ip") == 0;
        if (has_address && subject->count) return FAIL_AT(reader, map->line, "a quota for an %s has no user or clientId", "ip");
        char address[IP_TEXT_MAX];
        if (has_address && name && ip_text_canonical(slice_str(name), address)) name = TEXT_OF(reader->tool->arena, "%s", address);
        subject->types[subject->count] = key->type;
        subject->names[subject->count++] = name ? name : "";
    }
    return subject->count || FAIL_AT(reader, map->line, "a quota needs %s, or defaultUser: true and its like", "user, clientId or ip");
}

static bool read_state_quota(const struct state_reader *reader, const struct yaml *map, struct state_entry *entry)
{
    if (!check_state_keys(reader, map, "a quota", "user clientId ip defaultUser defaultClientId defaultIp config") ||
        !read_quota_entity(reader, map, &entry->quota) || !read_state_settings(reader, map, entry))
        return false;
    if (!entry->setting_count) return FAIL_AT(reader, map->line, "a quota needs a config, such as {%s}", "producer_byte_rate: 10MB");
    for (struct state_setting *limit = entry->settings; limit < entry->settings + entry->setting_count; limit++) {
        char *end = NULL;
        double value = strtod(limit->value, &end);
        if (end == limit->value || *end || !isfinite(value))
            return FAIL_AT(reader, map->line, "%s takes a number, not '%s'", limit->name, limit->value);
        limit->value = state_quota_text(reader->tool->arena, value);
    }
    state_add(reader->state, *entry);
    return true;
}

/* A relative path begins at the folder of the file that names it. The line end is no part of the password. */
static bool read_password_file(const struct state_reader *reader, const char *name, const char **password)
{
    struct arena *arena = reader->tool->arena;
    const char *own = reader->state->path, *slash = strrchr(own, '/');
    const char *path = *name == '/' || !slash ? name : TEXT_OF(arena, "%.*s/%s", (int)(slash - own), own, name);
    struct slice text;
    if (!text_file_read(&reader->tool->command, path, arena, &text)) return false;
    while (text.n > 0 && (text.p[text.n - 1] == '\n' || text.p[text.n - 1] == '\r')) text.n--;
    *password = arena_text(arena, text);
    return true;
}

static bool read_user_password(const struct state_reader *reader, const struct yaml *map, struct state_entry *entry)
{
    const char *file = NULL, *variable = NULL;
    if (!read_state_text(reader, map, "passwordFile", &file) || !read_state_text(reader, map, "passwordEnv", &variable)) return false;
    if (file && variable) return FAIL_AT(reader, map->line, "user %s: give passwordFile or passwordEnv, not both", entry->title);
    if (file && !read_password_file(reader, file, &entry->user.password)) return false;
    if (variable) entry->user.password = getenv(variable);
    if (!file && !variable) return true;
    const char *password = entry->user.password;
    return (password && *password && strlen(password) <= TEXT_BYTES_MAX && !strchr(password, '\n')) ||
           FAIL_AT(reader, map->line, "user %s: %s%s must hold a password: one line of 1 to %d bytes", entry->title, file ? "" : "$",
                   file ? file : variable, TEXT_BYTES_MAX);
}

static bool read_state_user(const struct state_reader *reader, const struct yaml *map, struct state_entry *entry)
{
    struct names mechanisms;
    if (yaml_get(map, "password"))
        return FAIL_AT(reader, map->line, "this file is for version control, so it holds no password: use %s",
                       "passwordFile or passwordEnv");
    if (!check_state_keys(reader, map, "a user", "name mechanisms passwordFile passwordEnv") ||
        !read_state_text(reader, map, "name", &entry->title) ||
        !read_state_words(reader, yaml_get(map, "mechanisms"), "mechanisms", &mechanisms))
        return false;
    if (!entry->title) return FAIL_AT(reader, map->line, "a user needs a %s", "name");
    if (!read_user_password(reader, map, entry)) return false;
    if (!mechanisms.count && entry->user.password) mechanisms = names_split(reader->tool->arena, "SCRAM-SHA-256 SCRAM-SHA-512", ' ');
    names_sort(&mechanisms);
    entry->settings = arena_calloc(reader->tool->arena, mechanisms.count, sizeof *entry->settings);
    for (size_t i = 0; i < mechanisms.count; i++) {
        if (strcmp(mechanisms.at[i], scram_name(SCRAM_SHA_256)) != 0 && strcmp(mechanisms.at[i], scram_name(SCRAM_SHA_512)) != 0)
            return FAIL_AT(reader, map->line, "mechanisms are SCRAM-SHA-256 and SCRAM-SHA-512, not '%s'", mechanisms.at[i]);
        entry->settings[entry->setting_count++] = (struct state_setting){mechanisms.at[i], ""};
    }
    state_add(reader->state, *entry);
    return true;
}

static bool read_acl_resource(const struct state_reader *reader, const struct yaml *map, struct acl *acl)
{
    size_t count = 0;
    for (enum acl_resource resource = ACL_TOPIC; resource < ACL_RESOURCE_END; resource++) {
        const char *key = state_acl_resource_key(resource), *name = NULL;
        bool is_cluster = false;
        if (resource == ACL_CLUSTER ? !read_state_flag(reader, map, key, &is_cluster) : !read_state_text(reader, map, key, &name))
            return false;
        if (!name && !is_cluster) continue;
        acl->resource = (int8_t)resource;
        acl->name = slice_str(is_cluster ? ACL_CLUSTER_NAME : name);
        count++;
    }
    if (count != 1) return FAIL_AT(reader, map->line, "an ACL names one resource, with one of: %s", ACL_KEYS);
    return acl->resource != ACL_CLUSTER || acl->pattern == ACL_LITERAL || FAIL_AT(reader, map->line, "the %s has no prefix", "cluster");
}

static bool read_state_acl(const struct state_reader *reader, const struct yaml *map, struct state_entry *entry)
{
    const char *principal = NULL, *host = "*";
    bool is_prefixed = false, denies = false;
    struct names operations;
    struct acl *acl = &entry->acl;
    if (!check_state_keys(reader, map, "an ACL", "principal operations " ACL_KEYS " prefixed host deny") ||
        !read_state_text(reader, map, "principal", &principal) || !read_state_text(reader, map, "host", &host) ||
        !read_state_flag(reader, map, "prefixed", &is_prefixed) || !read_state_flag(reader, map, "deny", &denies) ||
        !read_state_words(reader, yaml_get(map, "operations"), "operations", &operations))
        return false;
    if (!principal || !operations.count) return FAIL_AT(reader, map->line, "an ACL needs a principal and %s", "operations");
    if (!strchr(principal, ':')) return FAIL_AT(reader, map->line, "a principal has its type in front: User:%s", principal);
    *acl = (struct acl){.pattern = is_prefixed ? ACL_PREFIXED : ACL_LITERAL,
                        .permission = denies ? ACL_DENY : ACL_ALLOW,
                        .principal = slice_str(principal),
                        .host = slice_str(host)};
    if (!read_acl_resource(reader, map, acl)) return false;
    for (size_t i = 0; i < operations.count; i++) {
        struct names possible = {.arena = reader->tool->arena};
        acl->operation = (int8_t)acl_operation_parse((enum acl_resource)acl->resource, operations.at[i], &possible);
        if (!acl->operation)
            return FAIL_AT(reader, map->line, "operations on a %s are %s, not '%s'",
                           state_acl_resource_key((enum acl_resource)acl->resource), names_join(&possible, ", "), operations.at[i]);
        state_add(reader->state, *entry);
    }
    return true;
}

/* ---- the file ---- */

static bool read_state_section(const struct state_reader *reader, enum state_kind kind, const struct yaml *list)
{
    static bool (*const READERS[STATE_KINDS])(const struct state_reader *, const struct yaml *, struct state_entry *) = {
        [STATE_TOPIC] = read_state_topic, [STATE_QUOTA] = read_state_quota, [STATE_USER] = read_state_user, [STATE_ACL] = read_state_acl};
    struct state_section *section = &reader->state->sections[kind];
    if (list->type != YAML_LIST) return FAIL_AT(reader, list->line, "%s is a list: begin each entry with '- '", state_section_name(kind));
    section->is_present = true;
    for (const struct yaml_item *item = list->items; item < list->items + list->count; item++) {
        if (!READERS[kind](reader, item->value, &(struct state_entry){.kind = kind, .line = item->line})) return false;
        if (section->count > ENTRIES_MAX || !arena_room(reader->tool->arena))
            return FAIL_AT(reader, item->line, "%s has more than %d entries, or they take 4 GiB", state_section_name(kind), ENTRIES_MAX);
    }
    return true;
}

/* ACLs may overlap, and count once. */
static bool check_state_repetitions(const struct state_reader *reader, struct state_section *section)
{
    size_t kept = 0;
    for (const struct state_entry *entry = section->at; entry < section->at + section->count; entry++) {
        const struct state_entry *before = kept ? &section->at[kept - 1] : NULL;
        if (!before || !slice_equal(before->key, entry->key))
            section->at[kept++] = *entry;
        else if (entry->kind != STATE_ACL)
            return FAIL_AT(reader, entry->line, "%s %s is also on line %zu", state_kind_name(entry->kind), entry->title, before->line);
    }
    section->count = kept;
    return true;
}

static bool read_state_kept(const struct state_reader *reader, const struct yaml *keep)
{
    if (keep && !check_state_keys(reader, keep, "keep", SECTION_KEYS)) return false;
    for (enum state_kind kind = 0; keep && kind < STATE_KINDS; kind++) {
        const char *key = state_section_name(kind);
        if (!read_state_words(reader, yaml_get(keep, key), key, &reader->state->sections[kind].kept)) return false;
    }
    const struct names *topics = &reader->state->sections[STATE_TOPIC].kept;
    for (size_t i = 0; keep && i < topics->count; i++)
        if (strpbrk(topics->at[i], ", {|($+") || *topics->at[i] == '^')
            return FAIL_AT(reader, keep->line, "'%s' can match no topic: keep takes a list of shell patterns, such as [orders, \"team-*\"]",
                           topics->at[i]);
    return true;
}

bool state_read_file(struct tool *tool, const char *path, struct cluster_state *state)
{
    const struct state_reader reader = {tool, state};
    const struct yaml *root = NULL;
    bool has_section = false;
    *state = (struct cluster_state){.arena = tool->arena, .path = path};
    if (!yaml_file_read(&tool->command, strcmp(path, "-") == 0 ? "/dev/stdin" : path, tool->arena, &root)) return false;
    if (root->type != YAML_NULL && !check_state_keys(&reader, root, "the file", SECTION_KEYS " keep")) return false;
    if (!read_state_kept(&reader, yaml_get(root, "keep"))) return false;
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++) {
        const struct yaml *list = yaml_get(root, state_section_name(kind));
        if (list && !read_state_section(&reader, kind, list)) return false;
        has_section |= list != NULL;
    }
    if (!has_section) return TOOL_FAIL(tool, "%s has no topics, users, acls or quotas; skiff export prints such a file", path);
    state_sort(state);
    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++)
        if (!check_state_repetitions(&reader, &state->sections[kind])) return false;
    return true;
}
