/* The drafts of the standard, and their metaschemas. A schema that describes other schemas refers to one of those, and nothing is fetched.
 * So each is put together here, from what its draft demands of the keywords. The parts have the names by which schemas point to them. */
#include "broker/registry/formats/json_schema_internal.h"

#include "common/array.h"
#include "common/str.h"

const char *const js_kind_names[] = {"array", "object", "number", "string", "boolean", "null",  "integer", "true", "false",
                                     "enum",  "const",  "if",     "not",    "allOf",   "anyOf", "oneOf",   "$ref", NULL};

enum release { DRAFT_4, DRAFT_6, DRAFT_7, DRAFT_2019, DRAFT_2020 };
static const char *const RELEASE_PATHS[] = {"draft-04/", "draft-06/", "draft-07/", "draft/2019-09/", "draft/2020-12/"};

/* In these texts ' stands for a double quote, and @ for the metaschema itself. */
#define TYPE(name)    "{'type':'" name "'}"
#define PART(name)    "{'$ref':'#/definitions/" name "'}"
#define EITHER(a, b)  "{'anyOf':[" a "," b "]}"
#define MAP_OF(value) "{'type':'object','additionalProperties':" value "}"
#define NATURAL       "{'type':'integer','minimum':0}"
#define ANCHOR(first) "{'type':'string','pattern':'^[" first "][-A-Za-z0-9._:]*$'}"

struct standard_member {
    const char *names; /* with blanks between them */
    enum release first, last;
    const char *schema;
};

static const struct standard_member DEFINITIONS[] = {
    {"positiveInteger positiveIntegerDefault0", DRAFT_4, DRAFT_4, NATURAL},
    {"nonNegativeInteger nonNegativeIntegerDefault0", DRAFT_6, DRAFT_2020, NATURAL},
    {"schemaArray", DRAFT_4, DRAFT_2020, "{'type':'array','minItems':1,'items':@}"},
    {"simpleTypes", DRAFT_4, DRAFT_2020, "{'enum':['array','boolean','integer','null','number','object','string']}"},
    {"stringArray", DRAFT_4, DRAFT_4, "{'type':'array','items':" TYPE("string") ",'uniqueItems':true,'minItems':1}"},
    {"stringArray", DRAFT_6, DRAFT_2020, "{'type':'array','items':" TYPE("string") ",'uniqueItems':true}"},
};

static const struct standard_member KEYWORDS[] = {
    {"id", DRAFT_4, DRAFT_4, TYPE("string")},
    {"$id", DRAFT_6, DRAFT_7, TYPE("string")},
    {"$id", DRAFT_2019, DRAFT_2020, "{'type':'string','pattern':'^[^#]*#?$'}"},
    {"$schema title description pattern format", DRAFT_4, DRAFT_2020, TYPE("string")},
    {"$ref", DRAFT_6, DRAFT_2020, TYPE("string")},
    {"$comment contentEncoding contentMediaType", DRAFT_7, DRAFT_2020, TYPE("string")},
    {"$anchor", DRAFT_2019, DRAFT_2019, ANCHOR("A-Za-z")},
    {"$anchor $dynamicAnchor", DRAFT_2020, DRAFT_2020, ANCHOR("A-Za-z_")},
    {"$recursiveRef", DRAFT_2019, DRAFT_2020, TYPE("string")},
    {"$dynamicRef", DRAFT_2020, DRAFT_2020, TYPE("string")},
    {"$recursiveAnchor", DRAFT_2019, DRAFT_2019, TYPE("boolean")},
    {"$vocabulary", DRAFT_2019, DRAFT_2020, MAP_OF(TYPE("boolean"))},
    {"default", DRAFT_4, DRAFT_2020, "{}"},
    {"const", DRAFT_6, DRAFT_2020, "{}"},
    {"examples", DRAFT_6, DRAFT_2020, TYPE("array")},
    {"uniqueItems", DRAFT_4, DRAFT_2020, TYPE("boolean")},
    {"readOnly writeOnly", DRAFT_7, DRAFT_2020, TYPE("boolean")},
    {"deprecated", DRAFT_2019, DRAFT_2020, TYPE("boolean")},
    {"maximum minimum", DRAFT_4, DRAFT_2020, TYPE("number")},
    {"exclusiveMaximum exclusiveMinimum", DRAFT_4, DRAFT_4, TYPE("boolean")},
    {"exclusiveMaximum exclusiveMinimum", DRAFT_6, DRAFT_2020, TYPE("number")},
    {"multipleOf", DRAFT_4, DRAFT_2020, "{'type':'number','exclusiveMinimum':0}"},
    {"maxLength minLength maxItems minItems maxProperties minProperties", DRAFT_4, DRAFT_2020, NATURAL},
    {"maxContains minContains", DRAFT_2019, DRAFT_2020, NATURAL},
    {"enum", DRAFT_4, DRAFT_4, "{'type':'array','minItems':1,'uniqueItems':true}"},
    {"enum", DRAFT_6, DRAFT_2020, TYPE("array")},
    {"type", DRAFT_4, DRAFT_2020,
     EITHER(PART("simpleTypes"), "{'type':'array','items':" PART("simpleTypes") ",'minItems':1,'uniqueItems':true}")},
    {"required", DRAFT_4, DRAFT_2020, PART("stringArray")},
    {"dependencies", DRAFT_4, DRAFT_2020, MAP_OF(EITHER("@", PART("stringArray")))},
    {"dependentRequired", DRAFT_2019, DRAFT_2020, MAP_OF(PART("stringArray"))},
    {"definitions properties patternProperties", DRAFT_4, DRAFT_2020, MAP_OF("@")},
    {"$defs dependentSchemas", DRAFT_2019, DRAFT_2020, MAP_OF("@")},
    {"additionalItems additionalProperties", DRAFT_4, DRAFT_4, EITHER(TYPE("boolean"), "@")},
    {"additionalItems", DRAFT_6, DRAFT_2019, "@"},
    {"items", DRAFT_4, DRAFT_2019, EITHER("@", PART("schemaArray"))},
    {"items", DRAFT_2020, DRAFT_2020, "@"},
    {"prefixItems", DRAFT_2020, DRAFT_2020, PART("schemaArray")},
    {"allOf anyOf oneOf", DRAFT_4, DRAFT_2020, PART("schemaArray")},
    {"not", DRAFT_4, DRAFT_2020, "@"},
    {"additionalProperties contains propertyNames", DRAFT_6, DRAFT_2020, "@"},
    {"if then else", DRAFT_7, DRAFT_2020, "@"},
    {"unevaluatedItems unevaluatedProperties contentSchema", DRAFT_2019, DRAFT_2020, "@"},
};

struct slice js_standard_path(struct slice url)
{
    static const char *const SITES[] = {"http://json-schema.org/", "https://json-schema.org/"};
    for (size_t i = 0; i < ARRAY_COUNT(SITES); i++) {
        if (str_begins_with(url, SITES[i])) return slice_make(url.p + strlen(SITES[i]), url.n - strlen(SITES[i]));
    }
    return SLICE_NULL;
}

/* Takes the draft's folder off the path. A path without one means draft 4 if it is "schema", and otherwise draft 7. */
static enum release take_release(struct slice *path)
{
    for (enum release release = DRAFT_4; release <= DRAFT_2020; release++) {
        if (!str_begins_with(*path, RELEASE_PATHS[release])) continue;
        *path = slice_make(path->p + strlen(RELEASE_PATHS[release]), path->n - strlen(RELEASE_PATHS[release]));
        return release;
    }
    return str_begins_with(*path, "schema") ? DRAFT_4 : DRAFT_7;
}

enum js_draft js_draft_of(struct slice url)
{
    static const enum js_draft DRAFTS[] = {JS_DRAFT_4, JS_DRAFT_6, JS_DRAFT_7, JS_DRAFT_2019, JS_DRAFT_2019};
    struct slice path = js_standard_path(url);
    return DRAFTS[take_release(&path)];
}

static void put_standard_text(struct text *out, const char *text, const char *self)
{
    for (; *text; text++) {
        if (*text == '@') put_standard_text(out, self, self);
        if (*text != '@') text_byte(out, *text == '\'' ? '"' : (uint8_t)*text);
    }
}

static void put_standard_members(struct text *out, const struct standard_member *members, size_t count, enum release release,
                                 const char *self)
{
    const char *before = "{\"";
    for (const struct standard_member *member = members; member < members + count; member++) {
        if (release < member->first || release > member->last) continue;
        for (struct slice rest = slice_str(member->names), name; str_split(&rest, ' ', &name); before = ",\"") {
            text_put(out, before);
            text_add(out, name);
            text_put(out, "\":");
            put_standard_text(out, member->schema, self);
        }
    }
    text_put(out, "}");
}

struct tree *js_standard_document(struct work *work, struct slice address, enum js_draft user)
{
    struct slice path = js_standard_path(address);
    enum release release = take_release(&path);
    if (!slice_equal_str(path, "schema")) return NULL;
    /* A schema of a modern draft may extend the metaschema, and then takes the place of it in all nested schemas. */
    const char *self = user < JS_DRAFT_2019 || release < DRAFT_2019 ? "{'$ref':'#'}"
                       : release == DRAFT_2019                      ? "{'$recursiveRef':'#'}"
                                                                    : "{'$dynamicRef':'#meta'}";
    struct text out = {.work = work};
    put_standard_text(&out, release == DRAFT_4 ? "{'type':'object'," : "{'type':['object','boolean'],", self);
    put_standard_text(&out, "'$recursiveAnchor':true,'$dynamicAnchor':'meta','definitions':", self);
    put_standard_members(&out, DEFINITIONS, ARRAY_COUNT(DEFINITIONS), release, self);
    put_standard_text(&out, ",'properties':", self);
    put_standard_members(&out, KEYWORDS, ARRAY_COUNT(KEYWORDS), release, self);
    text_put(&out, "}");
    struct tree *document = tree_parse(work, text_slice(&out), TREE_JSON_SCHEMA);
    document->name = SLICE_LITERAL(JS_BUILT_IN_NAME);
    return document;
}
