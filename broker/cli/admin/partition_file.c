#include "broker/cli/admin/partition_file.h"

#include "common/jansson_library.h"
#include "common/str.h"

#include <stdlib.h>

#define REPLICAS_LISTED_MAX 1024

struct file_reading {
    struct arena *arena;
    enum partition_file_kind kind;
    json_error_t error;
};
#define UNPACK(reading, value, ...) (jansson()->json_unpack_ex((value), &(reading)->error, 0, __VA_ARGS__) == 0)

struct partition_entry partition_entry_make(struct arena *arena, struct slice topic, int32_t partition)
{
    return (struct partition_entry){.topic = topic,
                                    .partition = partition,
                                    .label = TEXT_OF(arena, "%.*s-%d", SLICE_ARG(topic), partition),
                                    .log_dirs = {.arena = arena}};
}

ORDER_BY_TWO(compare_partition_entries, partition_entry, topic, partition)

void partition_entries_sort(struct partition_entries *entries)
{
    if (entries->count) qsort(entries->at, entries->count, sizeof *entries->at, compare_partition_entries);
}

const struct partition_entry *partition_entries_find(const struct partition_entries *entries, struct slice topic, int32_t partition)
{
    struct partition_entry key = {.topic = topic, .partition = partition};
    return entries->count ? bsearch(&key, entries->at, entries->count, sizeof key, compare_partition_entries) : NULL;
}

bool partition_entries_begin_topic(const struct partition_entries *entries, size_t i)
{
    return i == 0 || !slice_equal(entries->at[i - 1].topic, entries->at[i].topic);
}

/* This and the next return NULL, or what is wrong. */
static const char *read_entry_replicas(struct file_reading *reading, json_t *object, struct partition_entry *entry)
{
    json_t *replicas = NULL, *dirs = NULL;
    if (!UNPACK(reading, object, "{s:o s?o}", "replicas", &replicas, "log_dirs", &dirs)) return reading->error.text;
    size_t count = jansson()->json_array_size(replicas);
    if (count == 0 || count > REPLICAS_LISTED_MAX)
        return TEXT_OF(reading->arena, "\"replicas\" must list 1 to %d broker ids", REPLICAS_LISTED_MAX);
    if (dirs && jansson()->json_array_size(dirs) != count) return "\"log_dirs\" must have one item for each replica, or be left out";
    entry->replicas.at = arena_calloc(reading->arena, count, sizeof *entry->replicas.at);
    for (size_t i = 0; i < count; i++) {
        json_int_t id = -1;
        const char *dir = "";
        if (!UNPACK(reading, jansson()->json_array_get(replicas, i), "I", &id) || id < 0 || id > INT32_MAX)
            return "\"replicas\" must list broker ids, as numbers";
        entry->replicas.at[entry->replicas.count++] = (int32_t)id;
        if (dirs && !UNPACK(reading, jansson()->json_array_get(dirs, i), "s", &dir)) return "\"log_dirs\" must list paths or \"any\"";
        if (dirs) NAMES_ADD(&entry->log_dirs, "%s", dir);
    }
    return ids_repeat(entry->replicas) ? "\"replicas\" names a broker twice" : NULL;
}

static const char *read_partition_entry(struct file_reading *reading, json_t *object, struct partition_entry *entry)
{
    const char *topic = "";
    json_int_t partition = 0, offset = 0;
    if (!UNPACK(reading, object, "{s:s}", "topic", &topic)) return "\"topic\" is missing, or not a string";
    if (reading->kind != FILE_OF_TOPICS &&
        (!UNPACK(reading, object, "{s:I}", "partition", &partition) || partition < 0 || partition > INT32_MAX))
        return "\"partition\" is missing, or not the number of a partition";
    if (reading->kind == FILE_OF_OFFSETS && !UNPACK(reading, object, "{s:I}", "offset", &offset))
        return "\"offset\" is missing, or not a whole number";
    *entry = partition_entry_make(reading->arena, arena_copy(reading->arena, slice_str(topic)), (int32_t)partition);
    entry->offset = offset;
    if (reading->kind == FILE_OF_TOPICS) entry->label = TEXT_OF(reading->arena, "%s", topic);
    return reading->kind == FILE_OF_REPLICAS ? read_entry_replicas(reading, object, entry) : NULL;
}

static bool read_entry_list(struct tool *tool, const char *path, struct file_reading *reading, json_t *root,
                            struct partition_entries *entries)
{
    const char *key = reading->kind == FILE_OF_TOPICS ? "topics" : "partitions";
    json_int_t version = 1;
    json_t *list = NULL;
    if (!UNPACK(reading, root, "{s:o}", key, &list) || !json_is_array(list))
        return TOOL_FAIL(tool, "%s has no list \"%s\"; --help shows the form of the file", path, key);
    if (!UNPACK(reading, root, "{s?I}", "version", &version) || version != 1) return TOOL_FAIL(tool, "%s: \"version\" must be 1", path);
    entries->count = jansson()->json_array_size(list);
    entries->at = arena_calloc(tool->arena, entries->count, sizeof *entries->at);
    for (size_t i = 0; i < entries->count; i++) {
        const char *problem = read_partition_entry(reading, jansson()->json_array_get(list, i), &entries->at[i]);
        if (problem) return TOOL_FAIL(tool, "%s: item %zu of \"%s\": %s", path, i + 1, key, problem);
    }
    partition_entries_sort(entries);
    for (size_t i = 1; i < entries->count; i++)
        if (compare_partition_entries(&entries->at[i - 1], &entries->at[i]) == 0)
            return TOOL_FAIL(tool, "%s names %s twice", path, entries->at[i].label);
    return true;
}

bool partition_file_read(struct tool *tool, const char *path, enum partition_file_kind kind, struct partition_entries *entries)
{
    struct file_reading reading = {.arena = tool->arena, .kind = kind};
    struct slice text;
    if (!text_file_read(&tool->command, path, tool->arena, &text)) return false;
    if (!jansson()) return TOOL_FAIL(tool, "JSON cannot be read: " JANSSON_MISSING);
    json_t *root = jansson()->json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES | JSON_DISABLE_EOF_CHECK, &reading.error);
    if (!root) return TOOL_FAIL(tool, "%s:%d:%d: this is not JSON: %s", path, reading.error.line, reading.error.column, reading.error.text);
    size_t end = (size_t)reading.error.position;
    if (str_trim(slice_make(text.p + end, text.n - end)).n > 0) /* people paste a plan together with the tool's next line */
        cli_note(&tool->command, "%s: the text behind the first JSON object is ignored", path);
    bool is_read = read_entry_list(tool, path, &reading, root, entries);
    jansson()->json_delete(root);
    return is_read;
}
