#include "broker/registry/core/shapes.h"

#include "common/array.h"
#include "common/crypto/crypto.h"
#include "common/str.h"

#include <stdio.h>

enum member_kind {
    MEMBER_TEXT,
    MEMBER_WORD, /* one of `words`, in any letter case */
    MEMBER_NUMBER,
    MEMBER_FLAG,
    MEMBER_MARK,     /* a flag that is left out when it is false */
    MEMBER_SET,      /* of texts */
    MEMBER_TEXT_MAP, /* name -> text */
    MEMBER_SET_MAP,  /* name -> set */
    MEMBER_OBJECT,
    MEMBER_LIST, /* of objects */
};
struct member {
    const char *name;
    const char *words, *otherwise; /* separated by blanks; the word that an absent member stands for */
    const struct shape *shape;
    enum member_kind kind;
    bool is_needed;
};
/* The order of the members is that in which a GUID takes them. */
struct shape {
    const struct member *members;
    size_t count;
};
#define SHAPE_OF(members) {(members), ARRAY_COUNT(members)}

static const struct member REFERENCE_MEMBERS[] = {{"name", .kind = MEMBER_TEXT, .is_needed = true},
                                                  {"subject", .kind = MEMBER_TEXT, .is_needed = true},
                                                  {"version", .kind = MEMBER_NUMBER, .is_needed = true}};
static const struct shape REFERENCE_SHAPE = SHAPE_OF(REFERENCE_MEMBERS);

static const struct member METADATA_MEMBERS[] = {
    {"tags", .kind = MEMBER_SET_MAP}, {"properties", .kind = MEMBER_TEXT_MAP}, {"sensitive", .kind = MEMBER_SET}};
const struct shape METADATA_SHAPE = SHAPE_OF(METADATA_MEMBERS);

static const struct member RULE_MEMBERS[] = {
    {"name", .kind = MEMBER_TEXT, .is_needed = true},
    {"doc", .kind = MEMBER_TEXT},
    {"kind", "TRANSFORM CONDITION", "TRANSFORM", .kind = MEMBER_WORD},
    {"mode", "UPGRADE DOWNGRADE UPDOWN WRITE READ WRITEREAD", "WRITEREAD", .kind = MEMBER_WORD},
    {"type", .kind = MEMBER_TEXT, .is_needed = true},
    {"tags", .kind = MEMBER_SET},
    {"params", .kind = MEMBER_TEXT_MAP},
    {"expr", .kind = MEMBER_TEXT},
    {"onSuccess", .kind = MEMBER_TEXT},
    {"onFailure", .kind = MEMBER_TEXT},
    {"disabled", .kind = MEMBER_MARK},
};
static const struct shape RULE_SHAPE = SHAPE_OF(RULE_MEMBERS);

static const struct member RULE_SET_MEMBERS[] = {{"migrationRules", .shape = &RULE_SHAPE, .kind = MEMBER_LIST},
                                                 {"domainRules", .shape = &RULE_SHAPE, .kind = MEMBER_LIST},
                                                 {"encodingRules", .shape = &RULE_SHAPE, .kind = MEMBER_LIST},
                                                 {"enableAt", "ALL CLIENT GATEWAY SERVER NONE", .kind = MEMBER_WORD}};
const struct shape RULE_SET_SHAPE = SHAPE_OF(RULE_SET_MEMBERS);

static const struct member BODY_MEMBERS[] = {{"schemaType", "AVRO JSON PROTOBUF", "AVRO", .kind = MEMBER_WORD},
                                             {"schema", .kind = MEMBER_TEXT},
                                             {"references", .shape = &REFERENCE_SHAPE, .kind = MEMBER_LIST},
                                             {"metadata", .shape = &METADATA_SHAPE, .kind = MEMBER_OBJECT},
                                             {"ruleSet", .shape = &RULE_SET_SHAPE, .kind = MEMBER_OBJECT}};
const struct shape BODY_SHAPE = SHAPE_OF(BODY_MEMBERS);
static const struct shape BODY_WITHOUT_TYPE = {BODY_MEMBERS + 1, ARRAY_COUNT(BODY_MEMBERS) - 1};

static const struct member CONFIG_MEMBERS[] = {
    {"alias", .kind = MEMBER_TEXT},
    {"normalize", .kind = MEMBER_FLAG},
    {"validateFields", .kind = MEMBER_FLAG},
    {"validateNewSchemas", .kind = MEMBER_FLAG},
    {"validateRules", .kind = MEMBER_FLAG},
    {"compatibilityLevel", "NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FORWARD_TRANSITIVE FULL FULL_TRANSITIVE", .kind = MEMBER_WORD},
    {"compatibilityPolicy", .kind = MEMBER_TEXT}, /* an unknown one must not make a stored config unreadable */
    {"compatibilityGroup", .kind = MEMBER_TEXT},
    {"defaultMetadata", .shape = &METADATA_SHAPE, .kind = MEMBER_OBJECT},
    {"overrideMetadata", .shape = &METADATA_SHAPE, .kind = MEMBER_OBJECT},
    {"defaultRuleSet", .shape = &RULE_SET_SHAPE, .kind = MEMBER_OBJECT},
    {"overrideRuleSet", .shape = &RULE_SET_SHAPE, .kind = MEMBER_OBJECT},
};
const struct shape CONFIG_SHAPE = SHAPE_OF(CONFIG_MEMBERS);

static const struct member MODE_MEMBERS[] = {{"mode", "READWRITE READONLY READONLY_OVERRIDE IMPORT", .kind = MEMBER_WORD}};
const struct shape MODE_SHAPE = SHAPE_OF(MODE_MEMBERS);

/* ---- tidying: these return NULL for a value that does not fit ---- */

static bool is_word_in_any_case(struct slice word, const char *text)
{
    size_t i = 0;
    while (i < word.n && (text[i] >= 'a' && text[i] <= 'z' ? text[i] - 'a' + 'A' : text[i]) == word.p[i]) i++;
    return i == word.n && !text[i];
}

static json_t *tidy_word(const char *words, const char *text)
{
    for (struct slice rest = slice_str(words), word; text && str_split(&rest, ' ', &word);)
        if (is_word_in_any_case(word, text)) return doc_string(word);
    return NULL;
}

static json_t *tidy_set(json_t *value, struct arena *arena)
{
    size_t count = 0;
    if (!json_is_array(value)) return NULL;
    for (size_t i = 0; i < doc_size(value); i++)
        if (!json_is_string(doc_at(value, i))) return NULL;
    const char **names = doc_sorted_names(value, arena, &count);
    json_t *set = doc_array();
    for (size_t i = 0; i < count; i++) doc_append(set, doc_string(slice_str(names[i])));
    return set;
}

/* Not a real number: its digits are lost. */
static json_t *tidy_map_text(json_t *value, struct arena *arena)
{
    if (json_is_integer(value)) return doc_string(arena_printf(arena, "%lld", jansson()->json_integer_value(value)));
    if (json_is_boolean(value)) return doc_string(slice_str(json_is_true(value) ? "true" : "false"));
    return json_is_string(value) ? json_incref(value) : NULL;
}

static json_t *tidy_map(json_t *value, bool has_sets, struct arena *arena)
{
    size_t count = 0;
    if (!json_is_object(value)) return NULL;
    const char **names = doc_sorted_names(value, arena, &count);
    json_t *map = doc_object();
    for (size_t i = 0; i < count; i++) {
        json_t *item = doc_get(value, names[i]);
        item = has_sets ? tidy_set(item, arena) : tidy_map_text(item, arena);
        if (!item) {
            doc_unref(map);
            return NULL;
        }
        doc_put(map, names[i], item);
    }
    return map;
}

static json_t *tidy_list(const struct shape *shape, json_t *value, const char **misfit)
{
    if (!json_is_array(value)) return NULL;
    json_t *list = doc_array();
    for (size_t i = 0; i < doc_size(value); i++) doc_append(list, shape_tidy(shape, doc_at(value, i), misfit));
    return list;
}

static json_t *tidy_member(const struct member *member, json_t *object, struct arena *arena, const char **misfit)
{
    json_t *value = doc_get(object, member->name);
    int32_t number = 0;
    switch (member->kind) {
    case MEMBER_TEXT: return json_is_string(value) ? json_incref(value) : NULL;
    case MEMBER_WORD: return tidy_word(member->words, doc_text(object, member->name));
    case MEMBER_NUMBER: return doc_loose_number(object, member->name, &number) ? doc_integer(number) : NULL;
    case MEMBER_FLAG:
    case MEMBER_MARK: return doc_loose_flag(object, member->name);
    case MEMBER_SET: return tidy_set(value, arena);
    case MEMBER_TEXT_MAP:
    case MEMBER_SET_MAP: return tidy_map(value, member->kind == MEMBER_SET_MAP, arena);
    case MEMBER_OBJECT: return json_is_object(value) ? shape_tidy(member->shape, value, misfit) : NULL;
    case MEMBER_LIST: return tidy_list(member->shape, value, misfit);
    }
    return NULL;
}

/* An empty object is something: as metadata it says that the last version's shall not be passed on. */
static bool is_member_empty(const struct member *member, const json_t *value)
{
    if (json_is_string(value)) return !member->is_needed && !*jansson()->json_string_value(value);
    if (json_is_object(value)) return member->kind != MEMBER_OBJECT && jansson()->json_object_size(value) == 0;
    return json_is_array(value) && doc_size(value) == 0;
}

json_t *shape_tidy(const struct shape *shape, json_t *object, const char **misfit)
{
    json_t *tidy = doc_object();
    LOCAL_ARENA(arena, SIZE_MAX);
    for (const struct member *member = shape->members; member < shape->members + shape->count; member++) {
        json_t *value = doc_get(object, member->name);
        if (!value || is_member_empty(member, value)) {
            if (member->is_needed) *misfit = member->name;
            doc_put_text(tidy, member->name, member->otherwise);
            continue;
        }
        json_t *made = tidy_member(member, object, &arena, misfit);
        if (!made) *misfit = member->name;
        if (member->kind == MEMBER_MARK && json_is_false(made)) continue;
        doc_put(tidy, member->name, made ? made : json_incref(value));
    }
    return tidy;
}

const char *shape_advice(const char *misfit)
{
    static const char *const ADVICE[][2] = {
        {"schemaType", " The types are AVRO, JSON and PROTOBUF."},
        {"schema", " It must be a string, with its quotes escaped."},
        {"version", " That of a reference is a whole number; -1 means the latest."},
        {"properties,params", " It must be an object whose values are strings."},
        {"references,sensitive,migrationRules,domainRules,encodingRules", " It must be an array."},
        {"normalize,validateFields,validateNewSchemas,validateRules,disabled", " It must be true or false."},
    };
    for (size_t i = 0; i < ARRAY_COUNT(ADVICE); i++)
        if (str_list_has(slice_str(ADVICE[i][0]), slice_str(misfit))) return ADVICE[i][1];
    return "";
}

/* ---- merging ---- */

/* Of two sets or two lists of rules. */
static json_t *join_arrays(json_t *under, json_t *over)
{
    json_t *joined = doc_array(), *replaced = doc_object();
    for (size_t i = 0; i < doc_size(over); i++) {
        const char *name = doc_text(doc_at(over, i), "name");
        if (name) doc_put(replaced, name, doc_flag(true));
    }
    for (size_t i = 0; i < doc_size(under); i++) {
        const char *name = doc_text(doc_at(under, i), "name");
        if (!name || !doc_get(replaced, name)) doc_append(joined, json_incref(doc_at(under, i)));
    }
    for (size_t i = 0; i < doc_size(over); i++) doc_append(joined, json_incref(doc_at(over, i)));
    doc_unref(replaced);
    return joined;
}

json_t *shape_merge(const struct shape *shape, json_t *under, json_t *over)
{
    const char *misfit = NULL;
    if (!under || !over) return json_incref(under ? under : over);
    json_t *merged = doc_copy(under);
    for (const struct member *member = shape->members; member < shape->members + shape->count; member++) {
        json_t *below = doc_get(under, member->name), *above = doc_get(over, member->name);
        if (json_is_array(above)) {
            doc_put(merged, member->name, join_arrays(below, above));
        } else if (json_is_object(above)) {
            json_t *map = doc_copy(below);
            doc_put_all(map, above);
            doc_put(merged, member->name, map);
        } else if (above) {
            doc_put(merged, member->name, json_incref(above));
        }
    }
    json_t *tidy = shape_tidy(shape, merged, &misfit);
    doc_unref(merged);
    return tidy;
}

json_t *shape_update(const struct shape *shape, json_t *object, json_t *changes)
{
    json_t *updated = doc_copy(object);
    for (const struct member *member = shape->members; member < shape->members + shape->count; member++)
        if (jansson()->json_object_get(changes, member->name)) doc_put(updated, member->name, json_incref(doc_get(changes, member->name)));
    return updated;
}

/* ---- GUIDs ---- */

/* Anything but the objects of a table. */
static void write_guid_value(json_t *value, struct writer *out)
{
    const struct jansson *lib = jansson();
    if (json_is_string(value)) writer_bytes(out, slice_str(lib->json_string_value(value)));
    if (json_is_integer(value)) writer_i32(out, (int32_t)lib->json_integer_value(value));
    if (json_is_true(value)) writer_u8(out, 1);
    for (size_t i = 0; i < doc_size(value); i++) write_guid_value(doc_at(value, i), out);
    for (void *at = lib->json_object_iter(value); at; at = lib->json_object_iter_next(value, at)) {
        writer_bytes(out, slice_str(lib->json_object_iter_key(at)));
        write_guid_value(doc_get(value, lib->json_object_iter_key(at)), out);
    }
}

static void write_guid_object(const struct shape *shape, json_t *object, struct writer *out)
{
    for (const struct member *member = shape->members; member < shape->members + shape->count; member++) {
        json_t *value = doc_get(object, member->name);
        if (member->kind == MEMBER_LIST) {
            for (size_t i = 0; i < doc_size(value); i++) write_guid_object(member->shape, doc_at(value, i), out);
        } else if (member->kind == MEMBER_OBJECT && value) {
            writer_u8(out, 1);
            write_guid_object(member->shape, value, out);
        } else {
            write_guid_value(value, out);
        }
    }
}

void shape_guid(json_t *body, char guid[static GUID_TEXT_MAX])
{
    struct writer texts = {0};
    *guid = '\0';
    if (!crypto_load()) return;
    write_guid_object(&BODY_WITHOUT_TYPE, body, &texts);
    struct digest md5 = crypto_md5(writer_slice(&texts));
    writer_deinit(&texts);
    for (size_t i = 0, at = 0; i < md5.size; i++)
        at += (size_t)snprintf(guid + at, GUID_TEXT_MAX - at, i == 4 || i == 6 || i == 8 || i == 10 ? "-%02x" : "%02x", md5.bytes[i]);
}
