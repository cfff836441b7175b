/* `skiff schema`: the subjects of a schema registry. */
#include "broker/cli/admin/tool.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/table.h"
#include "broker/cli/schemas/schema_file.h"
#include "broker/cli/schemas/unchecked_notes.h"
#include "broker/registry/core/document.h"
#include "broker/registry/formats/schema.h"
#include "common/mutant.h"
#include "common/str.h"

#include <ctype.h>
#include <strings.h>

#define SCHEMAS_PER_REQUEST 200
#define HTTP_NOT_FOUND      404

struct schema_tool {
    struct tool tool;
    const char *urls;
    struct cli_texts references;
    int64_t version, id; /* 0: not given */
    struct registry_client *registry;
    long status; /* of the last response */
};

static struct schema_tool *schema_tool_of(struct tool *tool) { return CONTAINER_OF(tool, struct schema_tool, tool); }

/* ---- requests ---- */

static const char *find_tool_setting(const void *user, const char *name)
{
    const struct tool *tool = user;
    return property_list_find(&tool->bootstrap.config, tool->arena, name);
}

/* A registry that --registry names needs no cluster. */
static bool open_tool_registry(struct tool *tool)
{
    struct schema_tool *own = schema_tool_of(tool);
    const char *path = client_config_path(tool->bootstrap.config_path);
    if (own->registry) return true;
    if (own->urls ? path && !client_config_read(&tool->command, path, tool->arena, &tool->bootstrap.config) : !tool_connect(tool))
        return false;
    own->registry = registry_client_create(&(struct registry_options){tool->client, own->urls, find_tool_setting, .user = tool});
    return true;
}

static void suggest_subject(struct tool *tool)
{
    struct names subjects = {.arena = tool->arena};
    const char *typed = tool->command.words[0];
    const json_t *list = registry_request(schema_tool_of(tool)->registry, "GET", "/subjects", SLICE_NULL)->json;
    for (size_t i = 0; i < doc_size(list); i++)
        if (json_is_string(doc_at(list, i))) names_add(&subjects, jansson()->json_string_value(doc_at(list, i)));
    const char *of_topic = TEXT_OF(tool->arena, "%s-value", typed);
    const char *nearest = names_contain(&subjects, of_topic) ? of_topic : names_nearest(&subjects, typed);
    if (nearest && !names_contain(&subjects, typed)) cli_note(&tool->command, "did you mean %s?", nearest);
}

/* The JSON is valid until the next request. Takes over `body`, which may be NULL. Prints nothing unless there is no registry. */
static json_t *try_registry(struct tool *tool, const char *method, const char *path, json_t *body)
{
    struct schema_tool *own = schema_tool_of(tool);
    LOCAL_WRITER(text, 0);
    if (body) doc_write(body, &text);
    if (tool->client && strcmp(method, "GET") != 0 && !tool_has(tool, "check")) client_announce_change(tool->client);
    const struct registry_response *response = registry_request(own->registry, method, path, body ? writer_slice(&text) : SLICE_NULL);
    own->status = response->status;
    doc_unref(body);
    return response->json;
}

static json_t *ask_registry(struct tool *tool, const char *method, const char *path, json_t *body)
{
    struct schema_tool *own = schema_tool_of(tool);
    json_t *result = try_registry(tool, method, path, body);
    if (!result) tool_report_failure(tool, "%s", registry_reason(own->registry));
    if (own->status == HTTP_NOT_FOUND && tool->command.word_count) suggest_subject(tool);
    return result;
}

/* "/subjects/orders-value/versions" for "/subjects" and "/versions". Without a subject, only `before`. */
static const char *path_of_subject(struct tool *tool, const char *before, const char *after)
{
    if (!tool->command.word_count) return TEXT_OF(tool->arena, "%s%s", before, after);
    return TEXT_OF(tool->arena, "%s/%s%s", before, registry_escape(tool->arena, slice_str(tool->command.words[0])), after);
}

static int32_t number_in_document(const json_t *document, const char *name)
{
    int32_t number = -1;
    (void)doc_number(document, name, &number);
    return number;
}

static const char *type_in_document(const json_t *document)
{
    const char *type = doc_text(document, "schemaType");
    return type ? type : schema_type_name(SCHEMA_AVRO);
}

/* ---- list, describe, get ---- */

static void put_schema_version(struct tool *tool, const json_t *version, bool has_text)
{
    const json_t *references = doc_get(version, "references");
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "subject", slice_str(doc_text(version, "subject")));
    json_put_known(&tool->json, "version", number_in_document(version, "version"));
    json_put_known(&tool->json, "id", number_in_document(version, "id"));
    json_put_text(&tool->json, "type", slice_str(type_in_document(version)));
    json_begin_array(&tool->json, "references");
    for (size_t i = 0; i < doc_size(references); i++) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "name", slice_str(doc_text(doc_at(references, i), "name")));
        json_put_text(&tool->json, "subject", slice_str(doc_text(doc_at(references, i), "subject")));
        json_put_known(&tool->json, "version", number_in_document(doc_at(references, i), "version"));
        json_end(&tool->json);
    }
    json_end(&tool->json);
    if (has_text) json_put_text(&tool->json, "schema", slice_str(doc_text(version, "schema")));
    json_end(&tool->json);
}

static void begin_schema_table(struct tool *tool, struct table *table)
{
    table_begin(table, tool->arena, "SUBJECT,VERSION,ID,TYPE,REFERENCES");
}

static void add_schema_row(struct tool *tool, struct table *table, const json_t *version)
{
    const json_t *references = doc_get(version, "references");
    struct names referred = {.arena = tool->arena};
    if (tool->is_json) put_schema_version(tool, version, false);
    for (size_t i = 0; i < doc_size(references); i++)
        NAMES_ADD(&referred, "%.*s:%d", SLICE_ARG(slice_str(doc_text(doc_at(references, i), "subject"))),
                  number_in_document(doc_at(references, i), "version"));
    table_put(table, slice_str(doc_text(version, "subject")));
    table_put_number(table, number_in_document(version, "version"));
    table_put_number(table, number_in_document(version, "id"));
    table_put(table, slice_str(type_in_document(version)));
    table_put(table, slice_str(referred.count ? names_join(&referred, ",") : "-"));
}

static bool list_schema_subjects(struct tool *tool)
{
    struct table table;
    begin_schema_table(tool, &table);
    for (size_t offset = 0, count = SCHEMAS_PER_REQUEST; count == SCHEMAS_PER_REQUEST; offset += count) {
        const char *path = TEXT_OF(tool->arena, "/schemas?subjectPrefix=%%3A%%2A%%3A&latestOnly=true&deleted=%s&offset=%zu&limit=%d",
                                   tool_has(tool, "--deleted") ? "true" : "false", offset, SCHEMAS_PER_REQUEST);
        const json_t *page = ask_registry(tool, "GET", path, NULL);
        if (!page) return false;
        count = doc_size(page);
        for (size_t i = 0; i < count; i++) add_schema_row(tool, &table, doc_at(page, i));
    }
    if (!tool->is_json) table_print(&table);
    return true;
}

/* Returns false if the subject has none. */
static bool fetch_version_numbers(struct tool *tool, const char *query, struct ids *versions)
{
    const json_t *list = ask_registry(tool, "GET", path_of_subject(tool, "/subjects", TEXT_OF(tool->arena, "/versions%s", query)), NULL);
    if (!list) return false;
    *versions = (struct ids){arena_calloc(tool->arena, doc_size(list), sizeof *versions->at), (int32_t)doc_size(list)};
    for (size_t i = 0; i < doc_size(list); i++) versions->at[i] = (int32_t)jansson()->json_integer_value(doc_at(list, i));
    return true;
}

static bool describe_schema_subject(struct tool *tool)
{
    struct table table;
    struct ids versions;
    if (!fetch_version_numbers(tool, "", &versions)) return false;
    begin_schema_table(tool, &table);
    for (int32_t i = 0; i < versions.count; i++) {
        const json_t *version =
            ask_registry(tool, "GET", path_of_subject(tool, "/subjects", TEXT_OF(tool->arena, "/versions/%d", versions.at[i])), NULL);
        if (!version) return false;
        add_schema_row(tool, &table, version);
    }
    if (!tool->is_json) table_print(&table);
    return true;
}

static const char *path_of_version(struct tool *tool, const char *before)
{
    int64_t version = schema_tool_of(tool)->version;
    return path_of_subject(tool, before, version ? TEXT_OF(tool->arena, "/versions/%lld", (long long)version) : "/versions/latest");
}

/* Tabs and line ends belong to a schema's text. Other control characters become question marks. */
static void print_schema_text(struct slice text)
{
    struct slice line, part;
    while (text.n > 0 && str_split(&text, '\n', &line)) {
        for (bool is_first = true; str_split(&line, '\t', &part); is_first = false)
            terminal_printf(stdout, is_first ? "%.*s" : "\t%.*s", SLICE_ARG(part));
        (void)putchar('\n');
    }
}

static bool get_schema_text(struct tool *tool)
{
    int64_t id = schema_tool_of(tool)->id;
    const char *path = id ? TEXT_OF(tool->arena, "/schemas/ids/%lld", (long long)id) : path_of_version(tool, "/subjects");
    json_t *version = ask_registry(tool, "GET", path, NULL);
    if (!version) return false;
    if (id) doc_put(version, "id", doc_integer(id));
    if (tool->is_json)
        put_schema_version(tool, version, true);
    else
        print_schema_text(slice_str(doc_text(version, "schema")));
    return true;
}

/* ---- register, check ---- */

static const char *choose_schema_type(struct tool *tool, const char *path, struct slice text)
{
    const char *given = tool_value(tool, "--type");
    for (enum schema_type type = SCHEMA_AVRO; given && type <= SCHEMA_PROTOBUF; type++)
        if (strcasecmp(given, schema_type_name(type)) == 0) return schema_type_name(type);
    if (given) return TOOL_MISUSED(tool, "--type takes avro, protobuf or json, not '%s'", given) ? given : NULL;
    enum schema_type guessed;
    if (schema_file_guess_type(path, text, &guessed)) return schema_type_name(guessed);
    (void)TOOL_MISUSED(tool, "the name and text of %s do not show its format: add --type avro, protobuf or json", path);
    return NULL;
}

static bool add_schema_reference(struct tool *tool, const char *text, json_t *references)
{
    const char *subject = strchr(text, '='), *number = strrchr(text, ':');
    int64_t version = 0;
    if (!subject || !number || number < subject || !str_parse_i64(slice_str(number + 1), &version))
        return TOOL_MISUSED(tool, "--reference takes NAME=SUBJECT:VERSION, such as address.proto=address:1, not '%s'", text);
    json_t *reference = doc_object();
    doc_put(reference, "name", doc_string(slice_make(text, (size_t)(subject - text))));
    doc_put(reference, "subject", doc_string(slice_make(subject + 1, (size_t)(number - subject - 1))));
    doc_put(reference, "version", doc_integer(version));
    doc_append(references, reference);
    return true;
}

static json_t *read_schema_file(struct tool *tool)
{
    const struct cli_texts *given = &schema_tool_of(tool)->references;
    const char *path = tool->command.words[1];
    struct slice text;
    if (!text_file_read(&tool->command, strcmp(path, "-") == 0 ? "/dev/stdin" : path, tool->arena, &text)) return NULL;
    const char *type = choose_schema_type(tool, path, text);
    if (!type) return NULL;
    json_t *body = doc_object(), *references = doc_array();
    doc_put(body, "schema", doc_string(text));
    doc_put_text(body, "schemaType", type);
    doc_put(body, "references", references);
    for (size_t i = 0; i < given->count; i++) {
        if (add_schema_reference(tool, given->at[i], references)) continue;
        doc_unref(body);
        return NULL;
    }
    return body;
}

static bool register_schema_file(struct tool *tool)
{
    const char *query = tool_has(tool, "--normalize") ? "?normalize=true" : "";
    json_t *body = read_schema_file(tool);
    if (!body) return false;
    const json_t *result =
        ask_registry(tool, "POST", path_of_subject(tool, "/subjects", TEXT_OF(tool->arena, "/versions%s", query)), json_incref(body));
    int32_t id = number_in_document(result, "id");
    /* The response has no version. The schema is registered also if this look-up fails. */
    int32_t version =
        result ? number_in_document(try_registry(tool, "POST", path_of_subject(tool, "/subjects", query), json_incref(body)), "version")
               : -1;
    doc_unref(body);
    if (id < 0) return false;
    if (version > 0)
        note_unchecked_version(tool, schema_tool_of(tool)->registry, tool->command.words[0], TEXT_OF(tool->arena, "%d", version));
    tool_print(tool, "Subject %s has the schema with id %d%s.\n", tool->command.words[0], id,
               version < 0 ? "" : TEXT_OF(tool->arena, " as version %d", version));
    if (!tool->is_json) return true;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "subject", slice_str(tool->command.words[0]));
    json_put_known(&tool->json, "version", version);
    json_put_number(&tool->json, "id", id);
    json_end(&tool->json);
    return true;
}

/* A registry calls a schema compatible when it has nothing to compare it with. NULL: it has compared, or does not tell. */
static const char *find_why_uncompared(struct tool *tool, bool *is_missing)
{
    const char *subject = tool->command.words[0];
    (void)try_registry(tool, "GET", path_of_subject(tool, "/subjects", "/versions"), NULL);
    *is_missing = schema_tool_of(tool)->status == HTTP_NOT_FOUND;
    if (*is_missing) return TEXT_OF(tool->arena, "there is no subject %s", subject);
    const json_t *config = try_registry(tool, "GET", path_of_subject(tool, "/config", "?defaultToGlobal=true"), NULL);
    bool is_unchecked = slice_equal_str(slice_str(doc_text(config, "compatibilityLevel")), "NONE");
    return is_unchecked ? TEXT_OF(tool->arena, "the compatibility of %s is NONE", subject) : NULL;
}

static bool check_schema_file(struct tool *tool)
{
    const char *subject = tool->command.words[0];
    bool is_missing = false;
    json_t *body = read_schema_file(tool);
    if (!body) return false;
    const char *uncompared = find_why_uncompared(tool, &is_missing);
    const char *path = schema_tool_of(tool)->version ? path_of_version(tool, "/compatibility/subjects")
                                                     : path_of_subject(tool, "/compatibility/subjects", "/versions");
    const json_t *result = ask_registry(tool, "POST", TEXT_OF(tool->arena, "%s?verbose=true", path), body);
    if (!result) return false;
    const json_t *messages = doc_get(result, "messages");
    bool is_compatible = json_is_true(doc_get(result, "is_compatible"));
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "subject", slice_str(subject));
        json_put_flag(&tool->json, "compatible", is_compatible);
        json_put_flag(&tool->json, "compared", !uncompared);
        json_begin_array(&tool->json, "reasons");
    }
    for (size_t i = 0; i < doc_size(messages); i++) {
        struct slice message = slice_str(jansson()->json_string_value(doc_at(messages, i)));
        if (tool->is_json)
            json_put_text(&tool->json, NULL, message);
        else
            print_schema_text(message);
    }
    while (tool->json.depth) json_end(&tool->json);
    if (!is_compatible) return TOOL_FAIL(tool, "the schema is not compatible with %s", subject);
    if (uncompared)
        cli_note(&tool->command, "the schema is valid, but nothing was compared: %s", uncompared);
    else
        tool_print(tool, "The schema is compatible with %s.\n", subject);
    if (is_missing) suggest_subject(tool);
    return !uncompared || !tool_has(tool, "--must-compare");
}

/* ---- config, delete ---- */

static bool change_schema_config(struct tool *tool, const char *option, const char *resource, const char *member)
{
    const char *given = tool_value(tool, option);
    if (!given) return true;
    if (strcasecmp(given, "default") == 0) {
        /* What is not set has the default already. */
        return try_registry(tool, "DELETE", path_of_subject(tool, resource, ""), NULL) || schema_tool_of(tool)->status == HTTP_NOT_FOUND ||
               TOOL_FAIL(tool, "%s", registry_reason(schema_tool_of(tool)->registry));
    }
    char *value = arena_text(tool->arena, slice_str(given));
    for (char *at = value; *at; at++) *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    json_t *body = doc_object();
    doc_put_text(body, member, value);
    return ask_registry(tool, "PUT", path_of_subject(tool, resource, ""), body) != NULL;
}

static const char *fetch_schema_config(struct tool *tool, const char *resource, const char *member)
{
    const json_t *result = ask_registry(tool, "GET", path_of_subject(tool, resource, "?defaultToGlobal=true"), NULL);
    return result ? arena_text(tool->arena, slice_str(doc_text(result, member))) : NULL;
}

static bool configure_schemas(struct tool *tool)
{
    if (!change_schema_config(tool, "--compatibility", "/config", "compatibility") ||
        !change_schema_config(tool, "--mode", "/mode", "mode"))
        return false;
    const char *compatibility = fetch_schema_config(tool, "/config", "compatibilityLevel");
    const char *mode = compatibility ? fetch_schema_config(tool, "/mode", "mode") : NULL;
    if (!mode) return false;
    tool_print(tool, "compatibility  %s\nmode           %s\n", compatibility, mode);
    if (!tool->is_json) return true;
    json_begin_object(&tool->json, NULL);
    json_put_text(&tool->json, "subject", slice_str(tool->command.word_count ? tool->command.words[0] : NULL));
    json_put_text(&tool->json, "compatibility", slice_str(compatibility));
    json_put_text(&tool->json, "mode", slice_str(mode));
    json_end(&tool->json);
    return true;
}

/* The registry removes permanently only what has been deleted before. */
static bool delete_schemas(struct tool *tool)
{
    struct schema_tool *own = schema_tool_of(tool);
    const char *subject = tool->command.words[0];
    bool is_permanent = tool_has(tool, "--permanent");
    struct ids versions;
    if (!fetch_version_numbers(tool, is_permanent ? "?deleted=true" : "", &versions)) return false;
    if (own->version && !ids_contain(versions, (int32_t)own->version))
        return TOOL_FAIL(tool, "%s has no version %lld, only %s", subject, (long long)own->version, ids_text(tool->arena, versions));
    const char *what =
        own->version ? TEXT_OF(tool->arena, "version %lld of %s", (long long)own->version, subject)
                     : TEXT_OF(tool->arena, "the subject %s with %d version%s", subject, versions.count, versions.count == 1 ? "" : "s");
    if (!confirm(&tool->command, tool->client, "delete %s from %s%s", what, registry_url(own->registry),
                 is_permanent ? ", permanently: records with these schemas can no longer be decoded" : ""))
        return false;
    const char *path = own->version ? path_of_version(tool, "/subjects") : path_of_subject(tool, "/subjects", "");
    if (!try_registry(tool, "DELETE", path, NULL) && !(is_permanent && own->status == HTTP_NOT_FOUND))
        return TOOL_FAIL(tool, "%s", registry_reason(own->registry));
    if ((is_permanent || MUTANT("cli_schema_delete_is_permanent")) &&
        !ask_registry(tool, "DELETE", TEXT_OF(tool->arena, "%s?permanent=true", path), NULL))
        return false;
    tool_print(tool, "Deleted %s%s.\n", what, is_permanent ? ", permanently" : "");
    tool_put_result(tool, "subject", subject, "deleted");
    return true;
}

/* ---- the command ---- */

static bool run_schema_verb(struct tool *tool)
{
    static const struct {
        const char *verb;
        bool (*act)(struct tool *tool);
    } ACTS[] = {{"list", list_schema_subjects},     {"describe", describe_schema_subject}, {"get", get_schema_text},
                {"register", register_schema_file}, {"check", check_schema_file},          {"config", configure_schemas},
                {"delete", delete_schemas}};
    struct schema_tool *own = schema_tool_of(tool);
    bool is_done = false;
    if (tool_has(tool, "get") && !own->id == !tool->command.word_count) return TOOL_MISUSED(tool, "give a SUBJECT or --id, but not both");
    if (tool->command.word_count && !*tool->command.words[0]) return TOOL_MISUSED(tool, "the SUBJECT is empty");
    if (!jansson()) return TOOL_FAIL(tool, JANSSON_MISSING);
    for (size_t i = 0; i < ARRAY_COUNT(ACTS); i++)
        if (tool_has(tool, ACTS[i].verb)) is_done = open_tool_registry(tool) && ACTS[i].act(tool);
    registry_client_destroy(own->registry);
    return is_done;
}

int verb_schema(int argc, char **argv)
{
    static const struct cli_verb VERBS[] = {{"schema list", "", "--deleted", NULL},
                                            {"schema describe", "SUBJECT", "orders-value", NULL},
                                            {"schema get", "[SUBJECT]", "orders-value\norders-value --version 2\n--id 7", NULL},
                                            {"schema register", "SUBJECT FILE",
                                             "orders-value order.avsc\norders-value order.proto --reference address.proto=address:1",
                                             "The subjects of a topic are TOPIC-value and TOPIC-key. FILE may be - for stdin.\n"},
                                            {"schema check", "SUBJECT FILE", "orders-value order.avsc",
                                             "It registers nothing. The status is 1 if the schema would be refused.\n"},
                                            {"schema config", "[SUBJECT]", "orders-value --compatibility FULL\n--mode READONLY",
                                             "Without a subject, those of the whole registry.\n"},
                                            {"schema delete", "SUBJECT", "orders-value --version 1\norders-value --permanent",
                                             "Records stay readable, unless the deletion is permanent.\n"}};
    struct schema_tool own = {.tool.bootstrap.start_wait_ms = BOOTSTRAP_NO_WAIT};
    const struct cli_option options[] = {
        {"--deleted", NULL, "also the subjects that are deleted, but not permanently", .only_with = "list"},
        {"--version", "N", "only this version", .number = &own.version, .only_with = "get check delete", .not_with = "--id"},
        {"--id", "ID", "the schema with this id, as records name it", .number = &own.id, .only_with = "get"},
        {"--type", "avro|protobuf|json", "the format, if the file does not show it", .only_with = "register check"},
        {"--reference", "NAME=SUBJECT:VERSION", "a schema that this one imports; may be repeated", .texts = &own.references,
         .only_with = "register check"},
        {"--must-compare", NULL, "fail if the subject does not exist, or its compatibility is NONE", .only_with = "check"},
        {"--normalize", NULL, "ignore differences in order that have no meaning", .only_with = "register"},
        {"--compatibility", "LEVEL", "BACKWARD, FORWARD, FULL, each also _TRANSITIVE; NONE; default", .only_with = "config"},
        {"--mode", "MODE", "READWRITE, READONLY, IMPORT or default", .only_with = "config"},
        {"--permanent", NULL, "also remove the schemas, which records need to be read", .only_with = "delete"},
        CLI_OPTION_YES_FOR("delete"),
        CLI_OPTION_REGISTRY(&own.urls),
        VERB_OPTIONS(own.tool),
    };
    own.tool.command = CLI_COMMAND_OF_VERB(VERBS, argv[0], options);
    return tool_run(&own.tool, argc, argv, run_schema_verb);
}
