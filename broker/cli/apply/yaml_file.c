#include "broker/cli/apply/yaml_file.h"

#include "broker/cli/command/text_file.h"
#include "common/array.h"
#include "common/library.h"
#include "common/map.h"
#include "common/str.h"

#include <stdlib.h>
#include <strings.h>
#include <yaml.h>

#define MERGE_KEY       "<<"
#define CORE_TAG_PREFIX "tag:yaml.org,2002:" /* what !! stands for */

#define YAML_FUNCTIONS(F)                                                                                                                  \
    F(yaml_parser_initialize) F(yaml_parser_delete) F(yaml_parser_set_input_string) F(yaml_parser_parse) F(yaml_event_delete)
struct libyaml {
    YAML_FUNCTIONS(LIBRARY_POINTER)
};
LIBRARY_DEFINE(static, load_libyaml, struct libyaml, "libyaml-0.so.2", YAML_FUNCTIONS)

struct yaml_reader {
    const struct cli_command *command;
    const char *path;
    struct arena *arena;
    const struct libyaml *lib;
    yaml_parser_t parser;
    yaml_event_t event; /* the last one */
    struct map anchors; /* name -> struct yaml; only of nodes that have ended, so the tree has no circle */
};

static bool fail_yaml_at(const struct yaml_reader *reader, size_t line, const char *text)
{
    cli_note(reader->command, "%s:%zu: %s", reader->path, line, text);
    return false;
}

static size_t line_of_yaml_event(const struct yaml_reader *reader) { return reader->event.start_mark.line + 1; }

static bool read_yaml_event(struct yaml_reader *reader)
{
    const yaml_parser_t *parser = &reader->parser;
    reader->lib->yaml_event_delete(&reader->event);
    if (reader->lib->yaml_parser_parse(&reader->parser, &reader->event)) return true;
    const char *problem = parser->problem ? parser->problem : "it cannot be read";
    if (parser->error == YAML_READER_ERROR) {
        cli_note(reader->command, "%s: this is not YAML at byte %zu: %s", reader->path, parser->problem_offset, problem);
        return false;
    }
    bool may_be_tab = parser->buffer.pointer && *parser->buffer.pointer == '\t';
    return fail_yaml_at(reader, parser->problem_mark.line + 1,
                        ARENA_TEXT(reader->arena, "this is not YAML: %s%s", problem, may_be_tab ? "; indent with spaces, not tabs" : ""));
}

static const struct yaml_item *find_yaml_item(const struct yaml *map, const char *key)
{
    for (size_t i = 0; map->type == YAML_MAP && i < map->count; i++)
        if (strcmp(map->items[i].key, key) == 0) return &map->items[i];
    return NULL;
}

const struct yaml *yaml_get(const struct yaml *map, const char *key)
{
    const struct yaml_item *item = find_yaml_item(map, key);
    return item && item->value->type != YAML_NULL ? item->value : NULL;
}

static bool add_yaml_item(struct yaml_reader *reader, struct yaml *node, struct yaml_item item)
{
    if (item.key && node->count == YAML_KEYS_MAX)
        return fail_yaml_at(reader, item.line, ARENA_TEXT(reader->arena, "a mapping has more than %d keys", YAML_KEYS_MAX));
    ARRAY_GROW_IN(reader->arena, node->items, node->count, node->capacity, 4);
    node->items[node->count++] = item;
    node->bytes += 1 + (item.key ? strlen(item.key) : 0) + item.value->bytes;
    return node->bytes <= TEXT_FILE_BYTES_MAX ||
           fail_yaml_at(reader, item.line,
                        ARENA_TEXT(reader->arena, "with its aliases written out, the file is larger than %d MiB: split it",
                                   TEXT_FILE_BYTES_MAX >> 20));
}

static bool merge_yaml_map(struct yaml_reader *reader, struct yaml *map, const struct yaml *merged)
{
    if (merged->type != YAML_MAP) return fail_yaml_at(reader, map->line, MERGE_KEY " takes a mapping such as *defaults, or a list of them");
    for (size_t i = 0; i < merged->count; i++)
        if (!find_yaml_item(map, merged->items[i].key) && !add_yaml_item(reader, map, merged->items[i])) return false;
    return true;
}

/* Of a list, the first mapping that has a key counts. */
static bool merge_yaml_maps(struct yaml_reader *reader, struct yaml *map, const struct yaml *merged)
{
    if (merged->type != YAML_LIST) return merge_yaml_map(reader, map, merged);
    if (merged->count > YAML_MERGED_MAX)
        return fail_yaml_at(reader, map->line, ARENA_TEXT(reader->arena, MERGE_KEY " takes up to %d mappings", YAML_MERGED_MAX));
    for (size_t i = 0; i < merged->count; i++)
        if (!merge_yaml_map(reader, map, merged->items[i].value)) return false;
    return true;
}

static const struct yaml *read_yaml_node(struct yaml_reader *reader, int depth);

static bool read_yaml_items(struct yaml_reader *reader, struct yaml *node, int depth)
{
    const struct yaml *merged = NULL;
    while (read_yaml_event(reader)) {
        if (reader->event.type == YAML_SEQUENCE_END_EVENT || reader->event.type == YAML_MAPPING_END_EVENT)
            return !merged || merge_yaml_maps(reader, node, merged);
        struct yaml_item item = {.line = line_of_yaml_event(reader)};
        item.value = read_yaml_node(reader, depth + 1);
        if (item.value && node->type == YAML_MAP) {
            item.key = item.value->text;
            if (!item.key) return fail_yaml_at(reader, item.line, "a key must be text");
            if (find_yaml_item(node, item.key) || (merged && strcmp(item.key, MERGE_KEY) == 0))
                return fail_yaml_at(reader, item.line, ARENA_TEXT(reader->arena, "%s is given twice", item.key));
            item.value = read_yaml_event(reader) ? read_yaml_node(reader, depth + 1) : NULL;
        }
        if (!item.value) return false;
        if (item.key && strcmp(item.key, MERGE_KEY) == 0)
            merged = item.value;
        else if (!add_yaml_item(reader, node, item))
            return false;
    }
    return false;
}

static bool read_yaml_scalar(struct yaml_reader *reader, struct yaml *node)
{
    const yaml_event_t *event = &reader->event;
    const char *text = arena_text(reader->arena, slice_make(event->data.scalar.value, event->data.scalar.length));
    bool is_null = event->data.scalar.plain_implicit && (!*text || strcmp(text, "~") == 0 || strcasecmp(text, "null") == 0);
    node->type = is_null ? YAML_NULL : YAML_TEXT;
    node->text = is_null ? NULL : text;
    node->bytes = event->data.scalar.length;
    return strlen(text) == event->data.scalar.length || fail_yaml_at(reader, node->line, "a text has a NUL character");
}

static const struct yaml *find_yaml_anchor(struct yaml_reader *reader)
{
    const char *name = (const char *)reader->event.data.alias.anchor;
    const struct yaml *node = map_get(&reader->anchors, slice_str(name));
    if (!node) (void)fail_yaml_at(reader, line_of_yaml_event(reader), ARENA_TEXT(reader->arena, "*%s has no &%s above it", name, name));
    return node;
}

static bool keep_yaml_anchor(struct yaml_reader *reader, struct slice name, struct yaml *node)
{
    (void)map_remove(&reader->anchors, name);
    map_put(&reader->anchors, name, node);
    return map_count(&reader->anchors) <= YAML_ANCHORS_MAX ||
           fail_yaml_at(reader, node->line, ARENA_TEXT(reader->arena, "the file has more than %d anchors", YAML_ANCHORS_MAX));
}

/* Another program may give a tag a meaning, as in `!env TOPIC`. Only the tags that leave the text as it is can be passed over. */
static bool check_yaml_tag(const struct yaml_reader *reader)
{
    const yaml_event_t *event = &reader->event;
    const yaml_char_t *given = event->type == YAML_SCALAR_EVENT           ? event->data.scalar.tag
                               : event->type == YAML_SEQUENCE_START_EVENT ? event->data.sequence_start.tag
                                                                          : event->data.mapping_start.tag;
    const char *tag = (const char *)given;
    if (!tag || strcmp(tag, "!") == 0) return true;
    bool is_core = str_begins_with(slice_str(tag), CORE_TAG_PREFIX);
    if (is_core) tag += strlen(CORE_TAG_PREFIX);
    if (is_core && str_list_has(SLICE_LITERAL("str,int,float,bool,seq,map,merge"), slice_str(tag))) return true;
    return fail_yaml_at(reader, line_of_yaml_event(reader),
                        ARENA_TEXT(reader->arena, "the tag %s%s has no meaning here: write the value itself", is_core ? "!!" : "", tag));
}

/* Reads the node that begins with the last event. */
static const struct yaml *read_yaml_node(struct yaml_reader *reader, int depth)
{
    const yaml_event_t *event = &reader->event;
    if (event->type == YAML_ALIAS_EVENT) return find_yaml_anchor(reader);
    if (!check_yaml_tag(reader)) return NULL;
    bool is_scalar = event->type == YAML_SCALAR_EVENT, is_list = event->type == YAML_SEQUENCE_START_EVENT;
    const yaml_char_t *anchor = is_scalar ? event->data.scalar.anchor
                                : is_list ? event->data.sequence_start.anchor
                                          : event->data.mapping_start.anchor;
    const char *name = anchor ? arena_text(reader->arena, slice_str((const char *)anchor)) : NULL;
    struct yaml *node = arena_alloc(reader->arena, sizeof *node);
    *node = (struct yaml){.type = is_list ? YAML_LIST : YAML_MAP, .line = line_of_yaml_event(reader)};
    if (depth > YAML_DEPTH_MAX) {
        (void)fail_yaml_at(reader, node->line, ARENA_TEXT(reader->arena, "lists and mappings are more than %d deep", YAML_DEPTH_MAX));
        return NULL;
    }
    bool is_read = is_scalar ? read_yaml_scalar(reader, node) : read_yaml_items(reader, node, depth);
    return is_read && (!name || keep_yaml_anchor(reader, slice_str(name), node)) ? node : NULL;
}

/* A `---` at the end of the file begins an empty document, which does not count. */
static bool read_yaml_stream(struct yaml_reader *reader, const struct yaml **root)
{
    *root = arena_alloc(reader->arena, sizeof **root);
    while (read_yaml_event(reader)) {
        if (reader->event.type == YAML_STREAM_END_EVENT) return true;
        if (reader->event.type != YAML_DOCUMENT_START_EVENT) continue;
        const struct yaml *node = read_yaml_event(reader) ? read_yaml_node(reader, 0) : NULL;
        if (!node) return false;
        if (node->type == YAML_NULL) continue;
        if ((*root)->type != YAML_NULL) return fail_yaml_at(reader, node->line, "a second document begins here: join it to the first");
        *root = node;
    }
    return false;
}

/* The ten bits of the escape "\uXXXX" at the start of the text, if it is a surrogate of the range that begins at `first`; otherwise -1. */
static long read_surrogate(const char *text, long first)
{
    if (strncmp(text, "\\u", 2) != 0) return -1;
    char digits[5];
    (void)snprintf(digits, sizeof digits, "%.4s", text + 2);
    long bits = strtol(digits, NULL, 16) - first;
    return bits >= 0 && bits < 0x400 ? bits : -1;
}

/* JSON escapes a character above U+FFFF as a pair of surrogates, which libyaml refuses. This writes YAML's escape in its place. In a file
 * that is not JSON a backslash may be plain text, so that stays as it is. */
static struct slice join_json_surrogates(struct arena *arena, struct slice file)
{
    if (!str_begins_with(str_trim(file), "{")) return file;
    char *text = memcpy(arena_alloc(arena, file.n + 1), file.p, file.n);
    size_t size = 0;
    bool is_quoted = false, is_escaped = false;
    for (size_t at = 0; at < file.n;) {
        long high = is_quoted && !is_escaped ? read_surrogate(text + at, 0xD800) : -1;
        long low = high < 0 ? -1 : read_surrogate(text + at + strlen("\\uD800"), 0xDC00);
        if (low >= 0) {
            size += (size_t)snprintf(text + size, sizeof "\\U0010FFFF", "\\U%08X", (unsigned)(0x10000 + high * 0x400 + low));
            at += strlen("\\uD800\\uDC00");
            continue;
        }
        if (text[at] == '"' && !is_escaped) is_quoted = !is_quoted;
        is_escaped = is_quoted && !is_escaped && text[at] == '\\';
        text[size++] = text[at++];
    }
    return slice_make(text, size);
}

bool yaml_file_read(const struct cli_command *command, const char *path, struct arena *arena, const struct yaml **root)
{
    struct yaml_reader reader = {.command = command, .path = path, .arena = arena, .lib = load_libyaml()};
    struct slice text;
    if (!text_file_read(command, path, arena, &text)) return false;
    if (!reader.lib || !reader.lib->yaml_parser_initialize(&reader.parser)) {
        cli_note(command, "libyaml is not installed (Debian package libyaml-0-2)");
        return false;
    }
    text = join_json_surrogates(arena, text);
    map_init(&reader.anchors, 0);
    reader.lib->yaml_parser_set_input_string(&reader.parser, text.n ? text.p : (const uint8_t *)"", text.n);
    bool is_read = read_yaml_stream(&reader, root);
    reader.lib->yaml_event_delete(&reader.event);
    reader.lib->yaml_parser_delete(&reader.parser);
    map_deinit(&reader.anchors);
    return is_read;
}
