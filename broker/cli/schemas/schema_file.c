#include "broker/cli/schemas/schema_file.h"

#include "broker/cli/admin/names.h"
#include "broker/cli/command/text_file.h"
#include "broker/registry/core/document.h"
#include "common/array.h"
#include "common/str.h"

#include <strings.h>
#include <unistd.h>

#define FOLDERS_ABOVE_MAX 10

struct schema_files {
    const struct cli_command *command;
    struct arena arena;
    const char *folder; /* of the first file, with a slash at its end; or "" */
    struct names seen;
    struct schema_reference *references;
    size_t count, capacity;
};

/* A file that ends with .json may hold Avro or JSON Schema. */
bool schema_file_guess_type(const char *path, struct slice text, enum schema_type *type)
{
    const char *ending = strrchr(path, '.');
    *type = ending && strcasecmp(ending, ".proto") == 0 ? SCHEMA_PROTOBUF : SCHEMA_AVRO;
    if (*type == SCHEMA_PROTOBUF || (ending && strcasecmp(ending, ".avsc") == 0)) return true;
    json_t *document = jansson() ? doc_parse_object(text) : NULL;
    if (!document) return false;
    bool is_json_schema = doc_get(document, "$schema") || doc_get(document, "properties");
    bool is_avro = doc_get(document, "name") && (doc_get(document, "fields") || doc_get(document, "symbols"));
    doc_unref(document);
    if (is_json_schema) *type = SCHEMA_JSON;
    return is_avro != is_json_schema;
}

/* A package's files import each other by their path from its root, which may be any folder above. NULL: there is no such file. */
static const char *find_imported_file(struct schema_files *files, const char *name)
{
    const char *folder = files->folder;
    for (int i = 0; i <= FOLDERS_ABOVE_MAX; i++, folder = ARENA_TEXT(&files->arena, "%s../", folder))
        if (access(ARENA_TEXT(&files->arena, "%s%s", folder, name), R_OK) == 0) return ARENA_TEXT(&files->arena, "%s%s", folder, name);
    return NULL;
}

static bool add_referred_file(struct schema_files *files, const char *name, const char *path);

/* The parser knows Google's and Confluent's files, and names any other that is missing. */
static bool add_imported_files(struct schema_files *files, struct slice text)
{
    for (struct slice line, statement; str_split(&text, '\n', &line);) {
        while (str_split(&line, ';', &statement)) {
            const char *words = arena_text(&files->arena, str_trim(statement)), *quote = strpbrk(words, "\"'");
            if (!str_begins_with(slice_str(words), "import") || !quote) continue;
            const char *name = arena_text(&files->arena, slice_make(quote + 1, strcspn(quote + 1, "\"'")));
            const char *path = str_begins_with(slice_str(name), "google/protobuf/") ? NULL : find_imported_file(files, name);
            if (path && !add_referred_file(files, name, path)) return false;
        }
    }
    return true;
}

static bool add_referred_file(struct schema_files *files, const char *name, const char *path)
{
    struct slice text;
    if (names_contain(&files->seen, name)) return true;
    if (files->seen.count == SCHEMA_REFERENCES_MAX)
        return !cli_failed(files->command, "the schema refers to more than %u files", SCHEMA_REFERENCES_MAX);
    names_add(&files->seen, name);
    if (!text_file_read(files->command, path, &files->arena, &text)) return false;
    if (str_ends_with(name, ".proto") && !add_imported_files(files, text)) return false;
    ARRAY_GROW_IN(&files->arena, files->references, files->count, files->capacity, 4);
    files->references[files->count++] = (struct schema_reference){slice_str(name), text};
    return true;
}

static bool load_schema_files(struct schema_files *files, const char *path, struct cli_texts references, struct loaded_schema *loaded)
{
    struct schema_source source = {0};
    if (!text_file_read(files->command, path, &files->arena, &source.text)) return false;
    if (!schema_file_guess_type(path, source.text, &source.type))
        return !cli_failed(files->command,
                           "the format of %s is not known: name it .avsc or .proto, or give a JSON Schema valid JSON with \"$schema\"",
                           path);
    for (size_t i = 0; i < references.count; i++) {
        const char *given = references.at[i], *sign = strrchr(given, '='), *slash = strrchr(given, '/');
        const char *name = sign ? arena_text(&files->arena, slice_make(given, (size_t)(sign - given))) : slash ? slash + 1 : given;
        if (!add_referred_file(files, name, sign ? sign + 1 : given)) return false;
    }
    if (source.type == SCHEMA_PROTOBUF && !add_imported_files(files, source.text)) return false;
    source.references = files->references;
    source.reference_count = files->count;
    const char *error = loaded_schema_parse(loaded, &source, &files->arena);
    return !error || !cli_failed(files->command, "%s: %s", path, error);
}

bool schema_file_load(const struct cli_command *command, const char *path, struct cli_texts references, struct loaded_schema *loaded)
{
    struct schema_files files = {.command = command, .seen.arena = &files.arena};
    const char *slash = strrchr(path, '/');
    arena_init(&files.arena, SIZE_MAX);
    files.folder = arena_text(&files.arena, slice_make(path, slash ? (size_t)(slash + 1 - path) : 0));
    bool is_loaded = load_schema_files(&files, path, references, loaded);
    arena_deinit(&files.arena);
    return is_loaded;
}
