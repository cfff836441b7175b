/* Prints the file of `skiff export`. Its order is fixed, so that version control shows only real changes. */
#include "broker/cli/apply/state.h"
#include "broker/cli/command/units.h"
#include "common/charset.h"

#include <ctype.h>
#include <strings.h>

/* Writes JSON, or the block style of YAML. */
struct state_printer {
    struct tool *tool;
    bool begins_entry; /* the next key gets the dash of a list */
};

/* Whether every YAML reader takes the text without quotes for this text, or for the number or flag that a setting's value is. */
static bool is_plain_yaml(const char *text, bool is_name)
{
    static const char *const WORDS[] = {"null", "yes", "no", "on", "off", "y", "n", "true", "false"};
    for (size_t i = 0; i < ARRAY_COUNT(WORDS) - (is_name ? 0 : 2); i++)
        if (strcasecmp(text, WORDS[i]) == 0) return false;
    for (const char *at = text; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("._-", *at) && !(*at == ':' && isalpha((unsigned char)*text) && at[1])) return false;
    return isalpha((unsigned char)*text) || *text == '_' || (!is_name && isdigit((unsigned char)text[*text == '-']));
}

static void print_yaml_text(struct arena *arena, const char *text, bool is_name)
{
    if (is_plain_yaml(text, is_name)) {
        (void)fputs(text, stdout);
        return;
    }
    struct slice rest = charset_legible(arena, slice_str(text));
    (void)putchar('"');
    for (size_t at = 0, size = 0; at < rest.n; at += size) {
        const uint8_t *p = rest.p + at;
        size = charset_utf8_size(p, rest.n - at);
        unsigned code = size == 3 ? (p[0] & 0xFu) << 12 | (p[1] & 0x3Fu) << 6 | (p[2] & 0x3Fu) : 0;
        if (charset_is_control(p, size))
            (void)printf("\\x%02X", p[size - 1]);
        else if (code == 0x2028 || code == 0x2029 || code == 0xFEFF || code >= 0xFFFE) /* line ends, or not allowed in YAML */
            (void)printf("\\u%04X", code);
        else
            (void)printf("%s%.*s", *p == '"' || *p == '\\' ? "\\" : "", (int)size, (const char *)p);
    }
    (void)putchar('"');
}

static void print_yaml_key(struct state_printer *printer, const char *key)
{
    (void)printf("  %c %s:", printer->begins_entry ? '-' : ' ', key);
    printer->begins_entry = false;
}

static void put_state_text(struct state_printer *printer, const char *key, const char *text)
{
    if (printer->tool->is_json) {
        json_put_text(&printer->tool->json, key, slice_str(text));
        return;
    }
    print_yaml_key(printer, key);
    (void)putchar(' ');
    print_yaml_text(printer->tool->arena, text, true);
    (void)putchar('\n');
}

static void put_state_number(struct state_printer *printer, const char *key, int32_t number)
{
    if (printer->tool->is_json) {
        json_put_number(&printer->tool->json, key, number);
        return;
    }
    print_yaml_key(printer, key);
    (void)printf(" %d\n", number);
}

static void put_state_true(struct state_printer *printer, const char *key)
{
    if (printer->tool->is_json) {
        json_put_flag(&printer->tool->json, key, true);
        return;
    }
    print_yaml_key(printer, key);
    (void)puts(" true");
}

/* The words need no quotes. */
static void put_state_words(struct state_printer *printer, const char *key, const struct names *words)
{
    struct json *json = &printer->tool->json;
    if (!printer->tool->is_json) {
        print_yaml_key(printer, key);
        (void)printf(" [%s]\n", names_join(words, ", "));
        return;
    }
    json_put_texts(json, key, words->at, words->count);
}

static void put_state_settings(struct state_printer *printer, const struct state_entry *entry)
{
    struct tool *tool = printer->tool;
    size_t count = 0;
    for (const struct state_setting *setting = entry->settings; setting < entry->settings + entry->setting_count; setting++) {
        if (state_is_internal_setting(setting->name)) continue;
        if (tool->is_json) {
            if (!count++) json_begin_object(&tool->json, "config");
            json_put_text(&tool->json, setting->name, slice_str(setting->value));
            continue;
        }
        const char *with_unit = units_setting_text(tool->arena, setting->name, slice_str(setting->value));
        (void)fputs(count++ ? "      " : "    config:\n      ", stdout);
        print_yaml_text(tool->arena, setting->name, true);
        (void)fputs(": ", stdout);
        print_yaml_text(tool->arena, with_unit ? with_unit : setting->value, false);
        (void)putchar('\n');
    }
    if (count && tool->is_json) json_end(&tool->json);
}

static void put_state_quota(struct state_printer *printer, const struct state_entry *entry)
{
    for (const struct state_quota_key *key = STATE_QUOTA_KEYS; key < STATE_QUOTA_KEYS + STATE_QUOTA_KEY_COUNT; key++)
        for (int32_t i = 0; i < entry->quota.count; i++) {
            if (strcmp(entry->quota.types[i], key->type) != 0) continue;
            if (*entry->quota.names[i])
                put_state_text(printer, key->key, entry->quota.names[i]);
            else
                put_state_true(printer, key->default_key);
        }
    put_state_settings(printer, entry);
}

/* Joins the ACLs that differ only in their operation, which is the last byte of the key. Returns how many these are. */
static size_t put_state_acls(struct state_printer *printer, const struct state_entry *first, const struct state_entry *end)
{
    struct arena *arena = printer->tool->arena;
    const struct acl *acl = &first->acl;
    struct names operations = {.arena = arena};
    for (const struct state_entry *at = first; at < end && at->key.n == first->key.n && !memcmp(at->key.p, first->key.p, at->key.n - 1);
         at++)
        names_add(&operations, acl_operation_name((enum acl_operation)at->acl.operation));
    put_state_text(printer, "principal", arena_text(arena, acl->principal));
    if (acl->resource == ACL_CLUSTER)
        put_state_true(printer, state_acl_resource_key(ACL_CLUSTER));
    else
        put_state_text(printer, state_acl_resource_key((enum acl_resource)acl->resource), arena_text(arena, acl->name));
    if (acl->pattern == ACL_PREFIXED) put_state_true(printer, "prefixed");
    if (!slice_equal_str(acl->host, "*")) put_state_text(printer, "host", arena_text(arena, acl->host));
    if (acl->permission == ACL_DENY) put_state_true(printer, "deny");
    put_state_words(printer, "operations", &operations);
    return operations.count;
}

static size_t put_state_entry(struct state_printer *printer, const struct state_entry *entry, const struct state_entry *end)
{
    if (entry->kind == STATE_ACL) return put_state_acls(printer, entry, end);
    if (entry->kind == STATE_QUOTA) {
        put_state_quota(printer, entry);
        return 1;
    }
    put_state_text(printer, "name", entry->title);
    if (entry->kind == STATE_TOPIC) {
        put_state_number(printer, "partitions", entry->topic.partitions);
        put_state_number(printer, "replicationFactor", entry->topic.replication_factor);
        put_state_settings(printer, entry);
        return 1;
    }
    struct names mechanisms = {.arena = printer->tool->arena};
    for (size_t i = 0; i < entry->setting_count; i++) names_add(&mechanisms, entry->settings[i].name);
    put_state_words(printer, "mechanisms", &mechanisms);
    return 1;
}

void state_print(struct tool *tool, const struct cluster_state *state)
{
    static const enum state_kind ORDER[STATE_KINDS] = {STATE_TOPIC, STATE_USER, STATE_ACL, STATE_QUOTA};
    struct state_printer printer = {.tool = tool};
    if (tool->is_json) json_begin_object(&tool->json, NULL);
    for (size_t k = 0; k < STATE_KINDS; k++) {
        const struct state_section *section = &state->sections[ORDER[k]];
        if (!section->is_present) continue;
        if (tool->is_json) json_begin_array(&tool->json, state_section_name(ORDER[k]));
        tool_print(tool, "%s:%s\n", state_section_name(ORDER[k]), section->count ? "" : " []");
        for (size_t i = 0; i < section->count;) {
            printer.begins_entry = true;
            if (tool->is_json) json_begin_object(&tool->json, NULL);
            i += put_state_entry(&printer, &section->at[i], section->at + section->count);
            if (tool->is_json) json_end(&tool->json);
        }
        if (tool->is_json) json_end(&tool->json);
    }
    if (tool->is_json) json_end(&tool->json);
}
