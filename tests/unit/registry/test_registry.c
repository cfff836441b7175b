/* The core of the schema registry. Each test is a conversation; after each change a second catalog reads the compacted records, as a node
 * that starts later would, and must give the same answers (REG-REPLAY). */
#include "broker/registry/core/records.h"
#include "broker/registry/core/registry.h"
#include "tests/support/suite.h"

#include <stdio.h>
#include <sys/resource.h>

/* In these texts ' stands for a quote of the JSON around, and ` for a quote inside a string. */
#define RECORD(fields)  "{`type`:`record`,`name`:`Order`,`fields`:[" fields "]}"
#define ID_FIELD        "{`name`:`id`,`type`:`int`}"
#define NOTE_FIELD      "{`name`:`note`,`type`:`string`}"
#define OPTIONAL_NOTE   "{`name`:`note`,`type`:`string`,`default`:``}"
#define SCHEMA(text)    "{'schema':'" text "'}"
#define PLAIN           SCHEMA(RECORD(ID_FIELD))
#define WITH_OPTION     SCHEMA(RECORD(ID_FIELD "," OPTIONAL_NOTE))
#define WITH_NOTE       SCHEMA(RECORD(ID_FIELD "," NOTE_FIELD))
#define BASKET_TEXT     "{`type`:`record`,`name`:`Basket`,`fields`:[{`name`:`order`,`type`:`Order`}]}"
#define BASKET(version) "{'schema':'" BASKET_TEXT "','references':[{'name':'Order','subject':'order','version':" #version "}]}"
#define RECORDS_MAX     20000

static struct catalog catalog;
static struct arena arena;
static struct registry_request request;
static struct stored {
    struct slice key, value;
} * stored;
static size_t stored_count;
static bool is_lasting, has_more;
static const char *whole_answer;

static const char *expand(const char *text)
{
    char *out = arena_alloc(&arena, 2 * strlen(text) + 1), *at = out;
    for (; *text; text++) {
        if (*text == '`') *at++ = '\\';
        *at++ = (char)(*text == '`' || *text == '\'' ? '"' : *text);
    }
    return out;
}

static void apply_record(struct catalog *into, struct stored record)
{
    struct record_batch_spec spec;
    struct record_batch_builder builder;
    struct record_batch batch;
    record_batch_spec_init(&spec);
    spec.base_offset = into->next_offset;
    record_batch_builder_init(&builder, &spec);
    record_batch_builder_add(&builder, 1, record.key, record.value, NULL, 0);
    struct buf *bytes = record_batch_builder_finish(&builder);
    ck_assert(record_batch_parse(buf_slice(bytes), &batch) == ERR_OK && catalog_apply(into, &batch) == ERR_OK);
    buf_unref(bytes);
}

static void store(struct slice key, struct slice value)
{
    ck_assert_uint_lt(stored_count, RECORDS_MAX);
    stored[stored_count] = (struct stored){arena_copy(&arena, key), value.p ? arena_copy(&arena, value) : SLICE_NULL};
    apply_record(&catalog, stored[stored_count++]);
}

static void store_foreign(const char *key, const char *value) { store(slice_str(expand(key)), slice_str(value ? expand(value) : NULL)); }

static void store_batch(struct buf *bytes)
{
    struct record_batch batch;
    struct record_iterator records;
    ck_assert(record_batch_parse(buf_slice(bytes), &batch) == ERR_OK && record_iterator_init(&records, &batch, 0) == ERR_OK);
    for (struct record record; record_iterator_next(&records, &record);) store(record.key, record.value);
    record_iterator_deinit(&records);
}

static const char *read_from(struct catalog *from, const char *target)
{
    struct registry_answer answer;
    registry_serve(from, &(struct registry_request){.method = "GET", .target = target, .takes_new_members = true}, &answer);
    const char *text = (const char *)arena_printf(&arena, "%.*s", SLICE_ARG(writer_slice(&answer.body))).p;
    registry_answer_deinit(&answer);
    return text;
}

/* Keeps the last record of each key, and no tombstone. The catalog is replaced by one that has read what is left. */
static void compact_and_restart(void)
{
    static const char *const TARGETS[] = {"/schemas?subjectPrefix=:*:&deleted=true", "/config", "/mode", "/contexts"};
    struct catalog later;
    struct map last;
    catalog_init(&later, 7);
    map_init(&last, 0);
    for (size_t i = stored_count; i-- > 0;)
        if (!map_get(&last, stored[i].key)) map_put(&last, stored[i].key, &stored[i]);
    for (size_t i = 0; i < stored_count; i++)
        if (map_get(&last, stored[i].key) == &stored[i] && stored[i].value.p) apply_record(&later, stored[i]);
    for (size_t i = 0; i < COUNT_OF(TARGETS); i++) ck_assert(strcmp(read_from(&catalog, TARGETS[i]), read_from(&later, TARGETS[i])) == 0);
    map_deinit(&last);
    catalog_deinit(&catalog);
    catalog = later;
}

/* "METHOD TARGET". Returns the answer, or only the number of an error. */
static const char *ask_bytes(const char *line, struct slice body)
{
    struct registry_answer answer;
    request.method = (const char *)arena_printf(&arena, "%.*s", (int)strcspn(line, " "), line).p;
    request.target = line + strlen(request.method) + 1;
    request.body = body;
    registry_serve(&catalog, &request, &answer);
    const char *text = (const char *)arena_printf(&arena, "%.*s", SLICE_ARG(writer_slice(&answer.body))).p;
    is_lasting = answer.is_lasting;
    has_more = answer.has_more;
    whole_answer = text;
    if (answer.status >= 400) {
        text += strlen("{\"error_code\":");
        text = (const char *)arena_printf(&arena, "%.*s", (int)strcspn(text, ","), text).p;
        ck_assert(!answer.batch && strncmp(text, (const char *)arena_printf(&arena, "%u", answer.status).p, 3) == 0);
    }
    if (answer.batch) {
        store_batch(answer.batch);
        compact_and_restart();
    }
    registry_answer_deinit(&answer);
    return text;
}
static const char *ask(const char *line, const char *body) { return ask_bytes(line, slice_str(body ? expand(body) : "")); }
#define SAYS(line, body, answer) ck_assert_str_eq(ask(line, body), expand(answer))
#define SHOWS(line, body, part)  ck_assert_msg(strstr(ask(line, body), expand(part)), "%s", ask(line, body))
#define REFUSES(line, body, code, words)                                                                                                   \
    ck_assert_msg(strcmp(ask(line, body), code) == 0 && strstr(whole_answer, words), "%s", whole_answer)

static const char *stored_from_end(size_t back)
{
    const struct stored *record = &stored[stored_count - 1 - back];
    return (const char *)arena_printf(&arena, "%.*s %.*s", SLICE_ARG(record->key), SLICE_ARG(record->value)).p;
}

static void set_up(void)
{
    ck_assert(jansson());
    arena_init(&arena, SIZE_MAX);
    catalog_init(&catalog, 1);
    stored = arena_calloc(&arena, RECORDS_MAX, sizeof *stored);
    stored_count = 0;
    request = (struct registry_request){.cluster_id = "cluster", .catalog_bytes_max = SIZE_MAX};
}

static void tear_down(void)
{
    catalog_deinit(&catalog);
    arena_deinit(&arena);
}

START_TEST(a_schema_has_one_id_in_all_subjects)
{
    SAYS("POST /subjects/a-value/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/a-value/versions", SCHEMA(" {`name`:`Order`, `type`:`record`, `fields`:[" ID_FIELD "]}"), "{'id':1}");
    ck_assert(is_lasting && stored_count == 1);
    SAYS("POST /subjects/b%2Fc+d/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/a-value/versions", WITH_OPTION, "{'id':2}");
    SAYS("GET /subjects", NULL, "['a-value','b/c+d']");
    SAYS("GET /subjects?subjectPrefix=b", NULL, "['b/c+d']");
    SAYS("GET /subjects?offset=1&limit=1", NULL, "['b/c+d']");
    SAYS("GET /subjects/a-value/versions/", NULL, "[1,2]");
    ck_assert(!is_lasting);
    SAYS("GET /subjects/a-value/versions/1", NULL, "{'subject':'a-value','version':1,'id':1,'schema':'" RECORD(ID_FIELD) "'}");
    SHOWS("GET /subjects/a-value/versions/latest", NULL, "'version':2,'id':2");
    SHOWS("GET /subjects/a-value/versions/-1/schema", NULL, "{'type':'record','name':'Order'");
    SAYS("GET /schemas/ids/1", NULL, PLAIN);
    ck_assert(is_lasting);
    SHOWS("GET /schemas/ids/1?fetchMaxId=true", NULL, "'maxId':2");
    SAYS("GET /schemas/ids/1/subjects", NULL, "['a-value','b/c+d']");
    SAYS("GET /schemas/ids/2/versions", NULL, "[{'subject':'a-value','version':2}]");
    SHOWS("GET /schemas?latestOnly=true&limit=1", NULL, "[{'subject':'a-value','version':2");
    SHOWS("POST /subjects/a-value", PLAIN, "'version':1,'id':1");
    SAYS("GET /schemas/types", NULL, "['AVRO','JSON','PROTOBUF']");
}
END_TEST

START_TEST(mistakes_have_the_numbers_that_clients_know)
{
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    static const char *const MISTAKES[][3] = {
        {"GET /subjects/b/versions", NULL, "40401"},
        {"POST /subjects/b", PLAIN, "40401"},
        {"GET /subjects/a/versions/2", NULL, "40402"},
        {"POST /compatibility/subjects/a/versions/2", PLAIN, "40402"},
        {"GET /schemas/ids/2", NULL, "40403"},
        {"POST /subjects/a", WITH_NOTE, "40403"},
        {"GET /config/a", NULL, "40408"},
        {"GET /mode/a", NULL, "40409"},
        {"DELETE /config/a", NULL, "40401"},
        {"POST /subjects/a/versions", WITH_NOTE, "409"},
        {"POST /subjects/a/versions", SCHEMA("{"), "42201"},
        {"POST /subjects/a/versions", "{}", "42201"},
        {"POST /subjects/a/versions", "{'schema':{'type':'int'}}", "42201"},
        {"POST /subjects/a/versions", "{'schema':'`int`','schemaType':'THRIFT'}", "42201"},
        {"POST /subjects/a/versions", "{'schema':'`int`','references':[{'name':'x'}]}", "42201"},
        {"POST /subjects/b/versions", "{'schema':'`int`','version':5}", "42201"},
        {"GET /subjects/a/versions/0", NULL, "42202"},
        {"GET /subjects/a/versions/2147483648", NULL, "42202"},
        {"PUT /config", "{'compatibility':'SIDEWAYS'}", "42203"},
        {"PUT /mode", "{'mode':'WRITEONLY'}", "42204"},
        {"POST /subjects/b/versions", "{'schema':'`int`','id':9}", "42205"},
        {"PUT /config", "{'validateRules':true}", "42205"},
        {"POST /subjects/a%0Ab/versions", PLAIN, "42208"},
        {"POST /subjects/:.dev:/versions", PLAIN, "42208"},
        {"POST /subjects/a/versions", "[", "400"},
        {"POST /subjects/a/versions", NULL, "422"},
        {"GET /subjects/%ff/versions", NULL, "400"},
        {"GET /subjects/%00/versions", NULL, "400"},
        {"GET /subjects?limit=all", NULL, "400"},
        {"GET /schemas/ids/one", NULL, "404"},
        {"GET /topics", NULL, "404"},
        {"PUT /subjects", "{}", "405"},
    };
    for (size_t i = 0; i < COUNT_OF(MISTAKES); i++) {
        const char *answer = ask(MISTAKES[i][0], MISTAKES[i][1]);
        ck_assert_msg(strcmp(answer, MISTAKES[i][2]) == 0, "%s: %s, not %s", MISTAKES[i][0], answer, MISTAKES[i][2]);
    }
    request.content_type = "application/x-www-form-urlencoded";
    SAYS("POST /subjects/a/versions", PLAIN, "415");
    request.content_type = "application/json; charset=utf-8";
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    ck_assert_uint_eq(stored_count, 1);
}
END_TEST

/* The versions have no note, then an optional one. A needed note reads only the second; a schema without the id is read by neither. */
START_TEST(a_level_names_the_direction_and_the_versions)
{
    static const struct {
        const char *level;
        bool takes_needed_note, takes_missing_id;
    } LEVELS[] = {{"NONE", true, true},
                  {"backward", true, true},
                  {"BACKWARD_TRANSITIVE", false, true},
                  {"FORWARD", true, false},
                  {"FULL", true, false},
                  {"FORWARD_TRANSITIVE", true, false},
                  {"FULL_TRANSITIVE", false, false}};
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/a/versions", WITH_OPTION, "{'id':2}");
    SHOWS("PUT /config/a", (const char *)arena_printf(&arena, "{'compatibility':'%s'}", LEVELS[_i].level).p, "{'compatibility':");
    SHOWS("POST /compatibility/subjects/a/versions", SCHEMA(RECORD(OPTIONAL_NOTE)), LEVELS[_i].takes_missing_id ? "true" : "false");
    SHOWS("POST /compatibility/subjects/a/versions/latest", WITH_NOTE, "true");
    SAYS("POST /subjects/a/versions", WITH_NOTE, LEVELS[_i].takes_needed_note ? "{'id':3}" : "409");
}
END_TEST

START_TEST(a_check_gives_its_reasons)
{
    SAYS("POST /compatibility/subjects/a/versions/latest", PLAIN, "{'is_compatible':true}");
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SHOWS("POST /compatibility/subjects/a/versions/1?verbose=true", WITH_NOTE, "READER_FIELD_MISSING_DEFAULT_VALUE");
    SHOWS("POST /compatibility/subjects/a/versions/1?verbose=true", SCHEMA("{"), "'is_compatible':false");
    SAYS("POST /compatibility/subjects/a/versions/1", SCHEMA("{"), "42201");
}
END_TEST

START_TEST(a_config_falls_back_to_its_context)
{
    SAYS("GET /config", NULL, "{'compatibilityLevel':'BACKWARD'}");
    SAYS("PUT /config", "{'compatibility':'FULL'}", "{'compatibility':'FULL'}");
    ck_assert_str_eq(stored_from_end(0), expand("{'keytype':'CONFIG','magic':0} {'compatibilityLevel':'FULL'}"));
    SAYS("GET /config/a?defaultToGlobal=true", NULL, "{'compatibilityLevel':'FULL'}");
    SAYS("PUT /config/a", "{'normalize':true}", "{'normalize':true}");
    SAYS("PUT /config/a", "{'compatibility':'NONE'}", "{'normalize':true,'compatibility':'NONE'}");
    SAYS("POST /subjects/a/versions", SCHEMA("{`type`:`int`,`b`:1,`a`:2}"), "{'id':1}");
    SAYS("POST /subjects/a/versions", SCHEMA("{`type`:`int`,`a`:2,`b`:1}"), "{'id':1}");
    SAYS("POST /subjects/b/versions", SCHEMA("{`type`:`int`,`b`:1,`a`:2}"), "{'id':2}");
    SAYS("POST /subjects/c/versions?normalize=true", SCHEMA("{`type`:`int`,`b`:1,`a`:2}"), "{'id':1}");
    SAYS("PUT /config/a", "{'normalize':null}", "{'compatibility':'NONE'}");
    SAYS("DELETE /config/a", NULL, "{'compatibilityLevel':'NONE'}");
    SAYS("DELETE /config", NULL, "{'compatibilityLevel':'FULL'}");
    SAYS("GET /config/a?defaultToGlobal=true", NULL, "{'compatibilityLevel':'BACKWARD'}");
    SAYS("PUT /config/short", "{'alias':'b'}", "{'alias':'b'}");
    SHOWS("GET /subjects/short/versions/1", NULL, "{'subject':'b'");
}
END_TEST

START_TEST(a_soft_delete_keeps_the_id)
{
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/a/versions", WITH_OPTION, "{'id':2}");
    SAYS("PUT /config/a", "{'compatibility':'FULL'}", "{'compatibility':'FULL'}");
    SAYS("DELETE /subjects/a/versions/1?permanent=true", NULL, "40407");
    SAYS("DELETE /subjects/a?permanent=true", NULL, "40405");
    SAYS("DELETE /subjects/a/versions/latest", NULL, "2");
    SAYS("DELETE /subjects/a/versions/2", NULL, "40406");
    SAYS("GET /subjects/a/versions?deletedOnly=true", NULL, "[2]");
    SAYS("POST /subjects/a", WITH_OPTION, "40403");
    SHOWS("POST /subjects/a?deleted=true", WITH_OPTION, "'version':2");
    SAYS("DELETE /subjects/a", NULL, "[1]");
    SAYS("DELETE /subjects/a", NULL, "40404");
    SAYS("GET /subjects", NULL, "[]");
    SAYS("GET /subjects?deleted=true", NULL, "['a']");
    SAYS("GET /schemas/ids/1", NULL, PLAIN);
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("GET /subjects/a/versions?deleted=true", NULL, "[2,3]");
}
END_TEST

START_TEST(reg_id_outlives_its_schema_and_compaction)
{
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("DELETE /subjects/a", NULL, "[1]");
    SAYS("DELETE /subjects/a?permanent=true", NULL, "[1]");
    SAYS("GET /schemas/ids/1", NULL, "40403");
    SAYS("POST /subjects/a/versions", WITH_NOTE, "{'id':2}");
    SAYS("GET /subjects/a/versions", NULL, "[1]");
    SAYS("DELETE /subjects/a/versions/1", NULL, "1");
    SAYS("DELETE /subjects/a/versions/1?permanent=true", NULL, "1");
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':3}");
}
END_TEST

START_TEST(a_reference_keeps_its_target)
{
    SAYS("POST /subjects/basket/versions", BASKET(1), "42201");
    SAYS("POST /subjects/order/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/basket/versions", BASKET(-1), "{'id':2}");
    SAYS("GET /schemas/ids/2", NULL, BASKET(1));
    SHOWS("GET /schemas/ids/2?format=resolved", NULL, ID_FIELD);
    SAYS("GET /subjects/order/versions/1/referencedby", NULL, "[2]");
    SAYS("DELETE /subjects/order", NULL, "42206");
    SAYS("DELETE /subjects/order/versions/1", NULL, "42206");
    SAYS("DELETE /subjects/basket", NULL, "[1]");
    SAYS("DELETE /subjects/order", NULL, "[1]");
    SAYS("POST /subjects/other/versions", BASKET(1), "42201");
    SAYS("DELETE /subjects/order?permanent=true", NULL, "42206");
    SAYS("DELETE /subjects/basket?permanent=true", NULL, "[1]");
    SAYS("DELETE /subjects/order?permanent=true", NULL, "[1]");
}
END_TEST

START_TEST(modes_stop_changes_or_allow_an_import)
{
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("PUT /mode", "{'mode':'readonly'}", "{'mode':'READONLY'}");
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/a/versions", WITH_OPTION, "42205");
    SAYS("DELETE /subjects/a", NULL, "42205");
    SAYS("PUT /config/a", "{'compatibility':'NONE'}", "42205");
    SAYS("PUT /mode/a", "{'mode':'READWRITE'}", "{'mode':'READWRITE'}");
    SAYS("POST /subjects/a/versions", WITH_OPTION, "{'id':2}");
    SAYS("PUT /mode", "{'mode':'READONLY_OVERRIDE'}", "{'mode':'READONLY_OVERRIDE'}");
    SAYS("DELETE /subjects/a", NULL, "42205");
    SAYS("PUT /mode", "{'mode':'IMPORT'}", "42205");
    SAYS("PUT /mode?force=true", "{'mode':'IMPORT'}", "{'mode':'IMPORT'}");
    SAYS("POST /subjects/b/versions", WITH_NOTE, "42205");
    SAYS("POST /subjects/b/versions", "{'schema':'`int`','id':1}", "42205");
    SAYS("POST /subjects/b/versions", "{'schema':'`int`','id':100,'version':7}", "{'id':100}");
    SAYS("POST /subjects/b/versions", "{'schema':'`int`','id':100,'version':7}", "{'id':100}");
    SAYS("POST /subjects/b/versions", "{'schema':'`long`','id':101,'version':7}", "42205");
    SAYS("POST /subjects/b/versions", "{'schema':'`string`','id':50,'version':3}", "{'id':50}");
    SAYS("GET /subjects/b/versions", NULL, "[3,7]");
    SAYS("DELETE /mode", NULL, "{'mode':'IMPORT'}");
    SAYS("POST /subjects/b/versions", SCHEMA("`long`"), "{'id':101}");
    SAYS("DELETE /subjects/b", NULL, "[3,7,8]");
    SAYS("PUT /mode/b", "{'mode':'IMPORT'}", "{'mode':'IMPORT'}");
    SAYS("GET /schemas/ids/100", NULL, "40403");
}
END_TEST

START_TEST(each_context_has_its_own_ids)
{
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/:.dev:b/versions", SCHEMA("`int`"), "{'id':1}");
    ck_assert_str_eq(stored_from_end(1),
                     expand("{'keytype':'CONTEXT','tenant':'default','context':'.dev','magic':0} {'tenant':'default','context':'.dev'}"));
    SAYS("POST /contexts/.dev/subjects/order/versions", PLAIN, "{'id':2}");
    SAYS("POST /contexts/dev/subjects/basket/versions", BASKET(1), "{'id':3}");
    SAYS("GET /contexts", NULL, "['.','.dev']");
    SAYS("GET /subjects?limit=1", NULL, "[':.dev:b']");
    SAYS("GET /subjects?subjectPrefix=:.:", NULL, "['a']");
    SAYS("GET /schemas/ids/1", NULL, PLAIN);
    SAYS("GET /schemas/ids/1?subject=unknown", NULL, PLAIN);
    SAYS("GET /schemas/ids/1?subject=b", NULL, SCHEMA("`int`"));
    SAYS("GET /contexts/.dev/schemas/ids/1", NULL, SCHEMA("`int`"));
    SAYS("PUT /contexts/.dev/mode", "{'mode':'READONLY'}", "{'mode':'READONLY'}");
    SAYS("DELETE /subjects/:.dev:b", NULL, "42205");
    SAYS("DELETE /subjects/:.:a", NULL, "[1]");
}
END_TEST

START_TEST(metadata_and_rules_pass_to_the_next_version)
{
    SHOWS("POST /subjects/a/versions", "{'schema':'`int`','metadata':{'properties':{'owner':'ann','major':'1'}}}",
          "'metadata':{'properties':{'major':'1','owner':'ann'}}");
    SHOWS("POST /subjects/a/versions", SCHEMA("`int`"), "'version':1");
    SHOWS("POST /subjects/a/versions", SCHEMA("`long`"), "'owner':'ann'");
    SHOWS("POST /subjects/a/versions", "{'ruleSet':{'domainRules':[{'name':'r','type':'CEL'}]}}",
          "'version':3,'id':3,'schema':'`long`','metadata':{'properties':{'major':'1','owner':'ann'}},"
          "'ruleSet':{'domainRules':[{'name':'r','kind':'TRANSFORM','mode':'WRITEREAD','type':'CEL'}]}");
    SAYS("POST /subjects/a/versions", "{'schema':'`boolean`','metadata':{'properties':{'major':'2'}}}", "409");
    SHOWS("PUT /config/a", "{'compatibilityGroup':'major','overrideMetadata':{'properties':{'team':'x'}}}", "major");
    SHOWS("POST /subjects/a/versions", "{'schema':'`boolean`','metadata':{'properties':{'major':'2'}}}", "{'major':'2','team':'x'}");
    SHOWS("GET /subjects/a/metadata?key=major&value=1&key=owner&value=ann", NULL, "'version':3");
    SAYS("GET /subjects/a/metadata?key=major&value=3", NULL, "40403");
    SHOWS("POST /subjects/b/versions", "{'schema':'`int`','version':1}", "'confluent:version':'1'");
    SHOWS("POST /subjects/b/versions", SCHEMA("`int`"), "'version':1");
    SHOWS("POST /subjects/b/versions", SCHEMA("`long`"), "'confluent:version':'2'");
}
END_TEST

/* The GUID is what `printf '"int"' | md5sum` prints. */
START_TEST(newer_clients_get_a_guid)
{
    request.takes_new_members = true;
    SAYS("POST /subjects/a/versions", SCHEMA("`int`"),
         "{'version':1,'id':1,'guid':'ef524ea1-b91e-7317-3d93-8ade36c1db32','schemaType':'AVRO','schema':'`int`'}");
    SHOWS("GET /schemas/guids/ef524ea1-b91e-7317-3d93-8ade36c1db32", NULL, "'schema':'`int`'");
    SAYS("GET /schemas/guids/ef524ea1-b91e-7317-3d93-8ade36c1db32/ids", NULL, "[{'context':'.','id':1}]");
}
END_TEST

START_TEST(records_have_the_form_that_other_registries_read)
{
    SAYS("POST /subjects/a/versions", SCHEMA("`int`"), "{'id':1}");
    ck_assert_str_eq(stored_from_end(0), expand("{'keytype':'SCHEMA','subject':'a','version':1,'magic':1} "
                                                "{'subject':'a','version':1,'id':1,'schema':'`int`','deleted':false}"));
    SAYS("PUT /mode/a", "{'mode':'READWRITE'}", "{'mode':'READWRITE'}");
    ck_assert_str_eq(stored_from_end(0), expand("{'keytype':'MODE','subject':'a','magic':0} {'subject':'a','mode':'READWRITE'}"));
    SAYS("DELETE /subjects/a", NULL, "[1]");
    ck_assert_str_eq(stored_from_end(0), expand("{'keytype':'DELETE_SUBJECT','subject':'a','magic':0} {'subject':'a','version':1}"));
    SAYS("DELETE /subjects/a?permanent=true", NULL, "[1]");
    ck_assert_str_eq(stored_from_end(0), expand("{'keytype':'MODE','subject':'a','magic':0} "));
}
END_TEST

START_TEST(reg_replay_reads_what_other_registries_wrote)
{
    store_foreign("{'keytype':'NOOP','magic':0}", NULL);
    store_foreign("{'keytype':'CONFIG','subject':null,'magic':0}", "{'compatibilityLevel':'FULL'}");
    store_foreign("{'subject':'a','version':1,'magic':0,'keytype':'SCHEMA'}",
                  "{'subject':'a','version':1,'id':21,'schema':'{ `type`: `int` }'}");
    store_foreign("{'keytype':'SCHEMA','subject':'gone','version':1,'magic':1}",
                  "{'id':22,'schema':'`long`','deleted':true,'md5':'x','ts':5}");
    store_foreign("{'keytype':'CLEAR_SUBJECT','magic':0}", "{}");
    ck_assert_uint_eq(catalog.skipped_count, 0);
    store_foreign("{'keytype':'SCHEMA','subject':'b','version':1,'magic':1}", "{'id':21,'schema':'`string`'}");
    store_foreign("{'keytype':'SCHEMA','subject':'b','version':2,'magic':1}", "{'id':'x'}");
    store_foreign("{'keytype':'SCHEMA','subject':'a','version':1,'magic':1}", "no JSON");
    store_foreign("{'keytype':'OF_THE_FUTURE'}", "{}");
    store_foreign("no JSON", "{}");
    ck_assert_uint_eq(catalog.skipped_count, 5);
    SAYS("GET /schemas/ids/21/subjects", NULL, "['a']");
    store_foreign("{'keytype':'SCHEMA','subject':'b','version':1,'magic':1}", NULL); /* as Confluent's leader takes a taken id back */
    SAYS("GET /subjects?deleted=true", NULL, "['a']");
    SAYS("POST /subjects/a/versions", SCHEMA("`int`"), "{'id':21}");
    SAYS("POST /subjects/c/versions", SCHEMA("`float`"), "{'id':23}");
    SAYS("DELETE /config", NULL, "{'compatibilityLevel':'FULL'}");
    SAYS("DELETE /subjects/a/versions/1", NULL, "1");
    SAYS("DELETE /subjects/a/versions/1?permanent=true", NULL, "1");
    SAYS("GET /subjects?deleted=true", NULL, "['c']");
}
END_TEST

static bool is_always_late(void *user) { return user == NULL; }

START_TEST(memory_time_and_batches_are_bounded)
{
    enum { VERSIONS = 5000 };
    char key[100], *many = arena_alloc(&arena, 2 * DOC_VALUES_MAX + 100), *at = stpcpy(many, "{'schema':'`int`','x':[");
    for (int i = 0; i < DOC_VALUES_MAX; i++) at = stpcpy(at, "0,");
    (void)stpcpy(at, "0]}");
    SAYS("POST /subjects/a/versions", many, "400");
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("PUT /config", "{'compatibility':'FULL_TRANSITIVE'}", "{'compatibility':'FULL_TRANSITIVE'}");
    request.is_late = is_always_late;
    SAYS("POST /subjects/a/versions", WITH_OPTION, "{'id':2}");
    SAYS("POST /compatibility/subjects/a/versions", WITH_OPTION, "50002");
    request.catalog_bytes_max = catalog.bytes;
    SAYS("POST /subjects/b/versions", PLAIN, "42205");
    SAYS("PUT /config/x", "{'compatibility':'NONE'}", "42205");
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    for (int i = 1; i <= VERSIONS; i++) {
        (void)snprintf(key, sizeof key, "{'keytype':'SCHEMA','subject':'long','version':%d,'magic':1}", i);
        store_foreign(key, "{'id':3,'schema':'`int`','deleted':true}");
    }
    ck_assert(strstr(ask("DELETE /subjects/long?permanent=true", NULL), "[1,2,") && has_more);
    ck_assert(strstr(ask("DELETE /subjects/long?permanent=true", NULL), ",5000]") && !has_more);
    ck_assert_uint_eq(catalog.bytes, request.catalog_bytes_max);
}
END_TEST

START_TEST(a_long_context_is_refused_before_each_reference_gets_a_copy)
{
    const char *context = (const char *)arena_printf(&arena, ":.%02000d:", 0).p;
    SHOWS("PUT /config/short", (const char *)arena_printf(&arena, "{'alias':'%sa'}", context).p, "alias");
    SAYS("POST /compatibility/subjects/short/versions", BASKET(1), "42208");
    SAYS((const char *)arena_printf(&arena, "POST /subjects/%sa/versions", context).p, BASKET(1), "42208");
}
END_TEST

static long peak_memory_kib(void)
{
    struct rusage usage;
    ck_assert(getrusage(RUSAGE_SELF, &usage) == 0);
    return usage.ru_maxrss;
}

START_TEST(a_lookup_does_not_copy_its_metadata_for_each_version)
{
    for (int i = 1; i <= 100; i++)
        store_foreign(
            (const char *)arena_printf(&arena, "{'keytype':'SCHEMA','subject':'a','version':%d,'magic':1}", i).p,
            (const char *)arena_printf(&arena, "{'id':%d,'schema':'`int`','metadata':{'properties':{'confluent:version':'%d'}}}", i, i).p);
    const char *offer = (const char *)arena_printf(&arena, "{'schema':'`int`','metadata':{'properties':{'%01000000d':''}}}", 0).p;
    long before_kib = peak_memory_kib();
    SAYS("POST /subjects/a", offer, "40403");
    ck_assert_int_lt(peak_memory_kib() - before_kib, 100 << 10);
    SHOWS("POST /subjects/a", "{'schema':'`int`','metadata':{}}", "'version':100");
}
END_TEST

static void allow(struct acl_set *acls, enum acl_operation operation, enum acl_resource resource, const char *name)
{
    acl_set_add(acls, &(struct acl){(int8_t)resource, ACL_LITERAL, (int8_t)operation, ACL_ALLOW, slice_str(name), SLICE_LITERAL("User:ann"),
                                    SLICE_LITERAL("*")});
}

START_TEST(a_subject_has_the_rights_of_its_topic)
{
    struct acl_set acls;
    struct access ann = {.principal = "User:ann", .address = "127.0.0.1", .has_authorizer = true, .acls = &acls};
    acl_set_init(&acls, 0);
    SAYS("POST /subjects/order/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/mine-key/versions", SCHEMA("`int`"), "{'id':2}");
    request.access = &ann;
    SAYS("GET /config", NULL, "40301");
    allow(&acls, ACL_READ, ACL_TOPIC, "mine");
    SAYS("GET /config", NULL, "{'compatibilityLevel':'BACKWARD'}");
    SAYS("GET /subjects", NULL, "['mine-key']");
    SAYS("GET /schemas?subjectPrefix=o", NULL, "[]");
    SAYS("GET /schemas/ids/2", NULL, SCHEMA("`int`"));
    SAYS("GET /schemas/ids/1", NULL, "40403");
    SAYS("GET /subjects/order/versions/1", NULL, "40301");
    SAYS("GET /subjects/absent/versions/1", NULL, "40301");
    SAYS("POST /subjects/mine-value/versions", PLAIN, "40301");
    allow(&acls, ACL_WRITE, ACL_TOPIC, "mine");
    SAYS("POST /subjects/mine-value/versions", BASKET(1), "40301");
    SAYS("POST /subjects/mine-value/versions", PLAIN, "{'id':1}");
    SAYS("GET /schemas/ids/1/subjects", NULL, "['mine-value']");
    SAYS("DELETE /subjects/mine-value", NULL, "40301");
    SAYS("PUT /config/mine-value", "{'alias':'order'}", "40301");
    allow(&acls, ACL_ALL, ACL_TOPIC, "mine");
    SAYS("PUT /config/mine-value", "{'alias':'order'}", "{'alias':'order'}");
    SAYS("GET /subjects/mine-value/versions", NULL, "40301");
    SAYS("PUT /config", "{'compatibility':'NONE'}", "40301");
    SAYS("PUT /mode/mine-key?force=true", "{'mode':'IMPORT'}", "40301");
    allow(&acls, ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME);
    SAYS("PUT /mode/mine-key?force=true", "{'mode':'IMPORT'}", "{'mode':'IMPORT'}");
    acl_set_deinit(&acls);
}
END_TEST

#define INLINE_BASKET(fields) SCHEMA("{`type`:`record`,`name`:`Basket`,`fields`:[{`name`:`order`,`type`:" RECORD(fields) "}]}")

START_TEST(a_lookup_compares_parsed_schemas)
{
    SAYS("POST /subjects/order/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/basket/versions", BASKET(1), "{'id':2}");
    SHOWS("POST /subjects/basket", INLINE_BASKET(ID_FIELD), "'version':1,'id':2");
    SAYS("POST /subjects/basket/versions", INLINE_BASKET(ID_FIELD), "{'id':2}");
    SAYS("POST /subjects/basket", INLINE_BASKET(NOTE_FIELD), "40403");
    SAYS("POST /subjects/basket", INLINE_BASKET("{`name`:`id`,`type`:`int`,`doc`:``}"), "40403");
    SAYS("POST /subjects/order/versions", WITH_OPTION, "{'id':3}");
    SAYS("POST /subjects/basket/versions", BASKET(2), "{'id':4}");
    SAYS("POST /subjects/basket/versions", INLINE_BASKET(ID_FIELD), "{'id':2}");
    SAYS("POST /subjects/basket/versions", INLINE_BASKET(ID_FIELD "," OPTIONAL_NOTE), "{'id':4}");
    SAYS("POST /subjects/a/versions", SCHEMA(RECORD("{`name`:`n`,`type`:`int`,`aliases`:[`x`,`y`],`p`:{`a`:1,`b`:2},`q`:[1,2]}")),
         "{'id':5}");
    SAYS("POST /subjects/a/versions", SCHEMA(RECORD("{`name`:`n`,`type`:`int`,`aliases`:[`y`,`x`],`q`:[1,2],`p`:{`b`:2,`a`:1}}")),
         "{'id':5}");
    SAYS("POST /subjects/a", SCHEMA(RECORD("{`name`:`n`,`type`:`int`,`aliases`:[`x`,`y`],`p`:{`a`:1,`b`:2},`q`:[2,1]}")), "40403");
}
END_TEST

START_TEST(equal_versions_that_are_stored_keep_their_ids)
{
    store_foreign("{'keytype':'SCHEMA','subject':'a','version':1}", "{'id':1,'schema':'{`type`:`int`,`a`:1,`b`:2}'}");
    store_foreign("{'keytype':'SCHEMA','subject':'a','version':2}", "{'id':2,'schema':'{`type`:`int`,`b`:2,`a`:1}'}");
    SAYS("POST /subjects/a/versions", SCHEMA("{`type`:`int`,`a`:1,`b`:2}"), "{'id':1}");
    SAYS("POST /subjects/a/versions", SCHEMA("{`type`:`int`,`b`:2,`a`:1}"), "{'id':2}");
}
END_TEST

#define REFERENCE(name)          "{'name':'" #name "','subject':'" #name "','version':1}"
#define REFERRING(first, second) "{'schema':'`int`','references':[" REFERENCE(first) "," REFERENCE(second) "]}"

START_TEST(normalized_references_have_no_order)
{
    SAYS("POST /subjects/a/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/b/versions", PLAIN, "{'id':1}");
    SAYS(_i ? "POST /subjects/c/versions" : "POST /subjects/c/versions?normalize=true", REFERRING(b, a), "{'id':2}");
    SAYS("GET /schemas/ids/2", NULL, _i ? REFERRING(b, a) : REFERRING(a, b));
    SAYS("POST /subjects/c/versions?normalize=true", REFERRING(a, b), "{'id':2}");
    SAYS("POST /subjects/c/versions?normalize=true", REFERRING(b, a), "{'id':2}");
}
END_TEST

START_TEST(a_version_number_is_looked_up_or_claimed)
{
    SAYS("POST /subjects/a/versions", SCHEMA("`int`"), "{'id':1}");
    SHOWS("POST /subjects/a", "{'schema':'`int`','metadata':{'properties':{'confluent:version':'1'}}}", "'id':1");
    SAYS("POST /subjects/a", "{'schema':'`int`','metadata':{'properties':{'confluent:version':'2'}}}", "40403");
    REFUSES("POST /subjects/a/versions", "{'schema':'`int`','version':1}", "42201", "is 2, not 1");
}
END_TEST

START_TEST(config_and_mode_stay_until_the_permanent_delete)
{
    SAYS("POST /subjects/a/versions", WITH_NOTE, "{'id':1}");
    SHOWS("PUT /config/a", "{'compatibility':'FULL'}", "FULL");
    SHOWS("PUT /mode/a", "{'mode':'READWRITE'}", "READWRITE");
    SAYS(_i ? "DELETE /subjects/a" : "DELETE /subjects/a/versions/1", NULL, _i ? "[1]" : "1");
    SHOWS("GET /mode/a", NULL, "READWRITE");
    SAYS("POST /subjects/a/versions", WITH_NOTE, "{'id':1}");
    SAYS("POST /subjects/a/versions", PLAIN, "409");
    SAYS("DELETE /subjects/a", NULL, "[2]");
    SAYS(_i ? "DELETE /subjects/a?permanent=true" : "DELETE /subjects/a/versions/2?permanent=true", NULL, _i ? "[2]" : "2");
    SAYS("GET /config/a", NULL, "40408");
    SAYS("GET /mode/a", NULL, "40409");
}
END_TEST

START_TEST(bodies_are_read_as_people_save_them)
{
    const char *latin = expand("{\r\n'schema':'{`type`:`int`,`unit`:`\xb5`}'\r\n}\r\n");
    struct writer wide = {0};
    SAYS("POST /subjects/a/versions", "\xef\xbb\xbf" SCHEMA("{`type`:`int`,`unit`:`\xc2\xb5`}"), "{'id':1}");
    ck_assert_str_eq(ask_bytes("POST /subjects/a/versions", slice_str(latin)), expand("{'id':1}"));
    writer_bytes(&wide, SLICE_LITERAL("\xff\xfe"));
    for (const char *at = latin; *at; at++) writer_bytes(&wide, slice_make((char[]){*at, 0}, 2));
    ck_assert_str_eq(ask_bytes("POST /subjects/a/versions", writer_slice(&wide)), expand("{'id':1}"));
    writer_deinit(&wide);
    SAYS("POST /subjects/order/versions", SCHEMA("\\ufeff" RECORD(ID_FIELD) "\\r\\n"), "{'id':2}");
    SAYS("POST /subjects/basket/versions", BASKET('1'), "{'id':3}");
    SAYS("POST /subjects/basket/versions", BASKET(1.0), "{'id':3}");
    REFUSES("POST /subjects/basket/versions", BASKET(1.5), "42201", "whole number");
    SAYS("PUT /config", "{'normalize':'True'}", "{'normalize':true}");
    REFUSES("PUT /config", "{'normalize':'yes'}", "422", "true or false");
    SHOWS("PUT /mode/b", "{'mode':'IMPORT'}", "IMPORT");
    SAYS("POST /subjects/b/versions", "{'schema':'`int`','id':'70','version':'7','metadata':{'properties':{'major':2}}}",
         "{'version':7,'id':70,'schema':'`int`','metadata':{'properties':{'major':'2'}}}");
    REFUSES("POST /subjects/a/versions", "{\n'schema':'`int`',\n}", "400", "line 3, column 1");
    REFUSES("POST /subjects/a/versions", "'int'", "400", "not an object");
    REFUSES("POST /subjects/a/versions", "\xef\xbb\xbf", "400", "empty");
}
END_TEST

#define JSON(text)               "{'schemaType':'JSON','schema':'" text "'}"
#define PROTO(text, more)        "{'schemaType':'PROTOBUF','schema':'syntax=`proto3`;" text "'" more "}"
#define RESERVING(fields, names) "{'schema':'" RECORD(fields) "','metadata':{'properties':{'confluent:reserved':'" names "'}}}"

START_TEST(each_member_of_a_config_has_its_effect)
{
    static const char *const CONFIGS[] = {"{'validateNewSchemas':false}", "{'compatibilityPolicy':'LENIENT'}", "{'validateFields':true}"};
    const char *odd = SCHEMA(RECORD("{`name`:`n`,`type`:`int`,`default`:null}")), *wider = JSON("{`properties`:{`n`:{`type`:`string`}}}");
    SAYS("POST /subjects/odd/versions", odd, "42201");
    SAYS("POST /subjects/json/versions", JSON("{`type`:`object`}"), "{'id':1}");
    SAYS("POST /subjects/json/versions", wider, "409");
    for (size_t i = 0; i < COUNT_OF(CONFIGS); i++) SHOWS("PUT /config", CONFIGS[i], "{");
    SAYS("POST /subjects/odd/versions", odd, "{'id':2}");
    SAYS("POST /subjects/json/versions", wider, "{'id':3}");
    SAYS("POST /subjects/json/versions", JSON("{`properties`:{`n`:{`type`:`number`}}}"), "409");
    REFUSES("POST /subjects/json/versions", JSON("{`properties`:{`$$n`:{}}}"), "409", "$$n");
    REFUSES("POST /subjects/a/versions", RESERVING(ID_FIELD, "note, id"), "409", "'id' is in the new schema");
    SHOWS("POST /subjects/a/versions", RESERVING(ID_FIELD, "note"), "'id':4");
    REFUSES("POST /subjects/a/versions", WITH_OPTION, "409", "'note' is in the new schema");
    REFUSES("POST /subjects/a/versions", RESERVING(ID_FIELD, "other"), "409", "must stay");
    SAYS("POST /subjects/p/versions", PROTO("message P {}", ""), "{'id':5}");
    REFUSES("POST /subjects/q/versions", PROTO("message Q { P p = 1; }", ",'references':[" REFERENCE(p) "]"), "42201", "add the import");
    SAYS("POST /subjects/q/versions", PROTO("import public `p`;", ",'references':[" REFERENCE(p) "]"), "{'id':6}");
    SAYS("POST /subjects/r/versions", PROTO("import `q`; message R { P p = 1; }", ",'references':[" REFERENCE(q) "]"), "{'id':7}");
}
END_TEST

START_TEST(each_parameter_has_its_effect)
{
    SAYS("POST /subjects/:.dev:order/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/:.dev:basket/versions", BASKET(1), "{'id':2}");
    SAYS("GET /contexts?contextPrefix=.d", NULL, "['.dev']");
    SHOWS("GET /subjects/basket/versions/1?referenceFormat=qualified", NULL, "'subject':':.dev:order'");
    SHOWS("POST /subjects/basket", BASKET(1), "'id':2");
    ck_assert(!is_lasting);
    SAYS("GET /subjects/:.:basket/versions/1", NULL, "40401");
    SAYS("GET /contexts/:.:/subjects", NULL, "[]");
    request.takes_new_members = true;
    SHOWS("POST /subjects/:.dev:basket/versions?format=resolved", BASKET(1), ID_FIELD);
    SHOWS("POST /subjects/:.dev:basket/versions?force=true", "{'schema':'`int`','ruleSet':{'domainRules':[{'name':'r','type':'CEL'}]}}",
          "'id':3");
    SHOWS("GET /schemas?subjectPrefix=:*:&ruleType=CEL", NULL, "[{'subject':':.dev:basket','version':2");
    SAYS("DELETE /subjects/:.dev:basket/versions/1", NULL, "1");
    SHOWS("GET /schemas/ids/2?subject=basket", NULL, "{'subject':':.dev:basket','version':1,");
    SHOWS("GET /schemas/ids/2?subject=basket", NULL, "'ts':1,'deleted':true");
    SAYS("GET /subjects/:.dev:basket/versions?deletedAsNegative=true", NULL, "[-1,2]");
    SAYS("GET /subjects/:.dev:order/versions/1/referencedby?deleted=true", NULL, "[2]");
    SHOWS("PUT /config/short", "{'alias':':.dev:order'}", "alias");
    SHOWS("GET /schemas?subjectPrefix=sh&aliases=true", NULL, "'aliases':['short']");
}
END_TEST

START_TEST(a_deleted_context_keeps_its_highest_id)
{
    SAYS("POST /subjects/:.dev:a/versions", PLAIN, "{'id':1}");
    SAYS("DELETE /subjects/:.dev:a", NULL, "[1]");
    SAYS("DELETE /contexts/.dev", NULL, "42211");
    SAYS("DELETE /subjects/:.dev:a?permanent=true", NULL, "[1]");
    SAYS("DELETE /contexts/.dev", NULL, "");
    SAYS("DELETE /contexts/:.:", NULL, "42205");
    SAYS("GET /contexts", NULL, "['.']");
    SAYS("POST /subjects/:.dev:a/versions", WITH_NOTE, "{'id':2}");
}
END_TEST

START_TEST(modes_are_cleared_in_bounded_batches)
{
    for (int i = 0; i < 300; i++)
        store_foreign((const char *)arena_printf(&arena, "{'keytype':'MODE','subject':':.dev:%01000d'}", i).p, "{'mode':'READONLY'}");
    SHOWS("PUT /mode/a", "{'mode':'READONLY'}", "READONLY");
    SAYS("DELETE /mode/:.dev:?recursive=true", NULL, "{}");
    ck_assert(has_more);
    SAYS("DELETE /mode/:.dev:?recursive=true", NULL, "{}");
    ck_assert(!has_more && map_count(&catalog.settings[SETTING_MODE]) == 1);
    SAYS("PUT /mode/a", "{'Mode':'READONLY'}", "42204");
    SAYS("PUT /mode/a", "{}", "{}");
    SAYS("GET /mode/a", NULL, "40409");
}
END_TEST

#define TAGS(type, path, tags) "[{'schemaEntity':{'entityPath':'" path "','entityType':'sr_" type "'},'tags':[" tags "]}]"

START_TEST(tags_are_written_into_the_schema)
{
    const char *tagged = "{'schema':'" RECORD(ID_FIELD) "','schemaTagsToAdd':" TAGS("field", "Order.id", "'PII','A','PII'") "}";
    SHOWS("POST /subjects/a/versions", tagged, "`type`:`int`,`confluent:tags`:[`PII`,`A`]}");
    SHOWS("POST /subjects/a/versions", tagged, "'version':1");
    SHOWS("POST /subjects/a/versions/1/tags",
          "{'tagsToAdd':" TAGS("record", "Order", "'B'") ",'tagsToRemove':" TAGS("field", "Order.id", "'A','PII'") "}",
          ID_FIELD "],`confluent:tags`:[`B`]}");
    REFUSES("POST /subjects/a/versions/1/tags", "{'tagsToAdd':" TAGS("field", "Order.ssn", "'A'") "}", "42201", "Order.ssn");
    REFUSES("POST /subjects/a/versions/1/tags", "{'schemaTagsToAdd':['A']}", "42201", "schemaEntity");
    SAYS("POST /subjects/p/versions",
         PROTO("message M { oneof o { int32 n = 1 [(confluent.field_meta).tags = `A`, (confluent.field_meta).doc = `d`]; } }", ""),
         "{'id':3}");
    SHOWS("POST /subjects/p/versions/1/tags", "{'tagsToAdd':" TAGS("field", "M.o.n", "'B'") "}",
          "doc: `d`,\\n      tags: [\\n        `A`,\\n        `B`\\n      ]");
    SHOWS("POST /subjects/p/versions/1/tags", "{'tagsToRemove':" TAGS("field", "M.n", "'A'") "}", "doc: `d`\\n    }]");
    SHOWS("POST /subjects/p/versions/1/tags", "{'tagsToAdd':" TAGS("record", "M", "'B'") "}", "option (confluent.message_meta) = {");
    REFUSES("POST /subjects/p/versions/1/tags", "{'tagsToAdd':" TAGS("field", ".", "'A'") "}", "42201", "no field");
}
END_TEST

START_TEST(serializers_find_no_associations)
{
    SAYS("GET /associations/resources/-/orders?resourceType=topic&associationType=value&offset=0&limit=-1", NULL, "[]");
    ck_assert(is_lasting);
    SAYS("GET /associations/resources/id", NULL, "[]");
    SAYS("GET /contexts/.shop/associations/subjects/orders-value", NULL, "[]");
    REFUSES("POST /associations", "{}", "404", "stores no associations");
}
END_TEST

START_TEST(an_edition_that_was_stored_without_its_features_is_still_found)
{
    const char *with = "{'schemaType':'PROTOBUF','schema':'message M { optional M m = 1 [features = {message_encoding: DELIMITED}]; }'}";
    SAYS("POST /subjects/p/versions", "{'schemaType':'PROTOBUF','schema':'message M { optional M m = 1; }'}", "{'id':1}");
    SHOWS("POST /subjects/p", with, "'id':1");
    SAYS("POST /subjects/p/versions", with, "{'id':2}");
    SHOWS("POST /subjects/p", with, "'id':2");
}
END_TEST

START_TEST(what_would_have_no_effect_is_refused)
{
    SAYS("POST /subjects/p/versions", PROTO("option (a) = 1;", ""), "{'id':1}");
    REFUSES("GET /schemas/ids/1?format=ignore_extensions", NULL, "42205", "extensions");
    REFUSES("GET /schemas/ids/1?findTags=PII", NULL, "42205", "findTags");
    REFUSES("GET /subjects/p/versions/1?format=logical", NULL, "42205", "logical");
    REFUSES("GET /schemas?lifecycle=STRONG", NULL, "42205", "associations");
    REFUSES("PUT /config", "{'compatibilityPolicy':'LOGICAL'}", "42203", "STRICT or LENIENT");
    REFUSES("PUT /config", "{'aliasForDeks':'a'}", "42205", "aliasForDeks");
    REFUSES("PUT /config", "{'defaultRuleSet':{'migrationRules':[{'name':'r','type':'CEL'}]}}", "42210", "UPGRADE");
    REFUSES("POST /subjects/p/versions", "{'ruleSet':{'domainRules':[{'name':'r','type':'A'},{'name':'r','type':'B'}]}}", "42210",
            "Two rules");
    REFUSES("POST /subjects/a/versions", "{'schema':'`int`','propagateSchemaTags':true}", "42205", "propagateSchemaTags");
    REFUSES("POST /subjects/a/versions", "{'schemaType':'JSON','schema':'{}','schemaTagsToAdd':" TAGS("record", "object", "'A'") "}",
            "42201", "confluent:tags");
    ck_assert_uint_eq(stored_count, 1);
}
END_TEST

START_TEST(no_option_passes_by_the_rights)
{
    struct acl_set acls;
    struct access ann = {.principal = "User:ann", .address = "127.0.0.1", .has_authorizer = true, .acls = &acls};
    acl_set_init(&acls, 0);
    SAYS("POST /subjects/order/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/:.dev:secret/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/mine-key/versions", PLAIN, "{'id':1}");
    SAYS("POST /subjects/mine-value/versions", BASKET(1), "{'id':2}");
    SHOWS("PUT /config/mine", "{'alias':'order'}", "alias");
    SHOWS("PUT /config/hidden", "{'alias':'mine-key'}", "alias");
    SHOWS("PUT /mode/order", "{'mode':'READONLY'}", "READONLY");
    request.access = &ann;
    request.takes_new_members = true;
    allow(&acls, ACL_READ, ACL_TOPIC, "mine");
    SHOWS("GET /schemas?aliases=true", NULL, "mine-key");
    ck_assert(!strstr(whole_answer, "hidden") && !strstr(whole_answer, expand("{'subject':'order'")));
    SHOWS("GET /schemas/ids/1?subject=order", NULL, "{'subject':'mine-key'");
    SAYS("GET /subjects/secret/versions/1", NULL, "40301");
    SAYS("POST /subjects/mine-key/versions/1/tags", "{}", "40301");
    allow(&acls, ACL_WRITE, ACL_TOPIC, "mine");
    SAYS("POST /subjects/*/versions", PLAIN, "40301");
    SAYS("POST /subjects/mine-value/versions?format=resolved", INLINE_BASKET(ID_FIELD), "40301");
    REFUSES("POST /subjects/mine-key/versions?force=true", WITH_NOTE, "40301", "AlterConfigs");
    allow(&acls, ACL_ALL, ACL_TOPIC, "mine");
    SHOWS("POST /subjects/mine-key/versions?force=true", WITH_NOTE, "'id':3");
    SAYS("DELETE /contexts/.dev", NULL, "40301");
    SAYS("PUT /mode", "{}", "40301");
    allow(&acls, ACL_ALTER_CONFIGS, ACL_CLUSTER, ACL_CLUSTER_NAME);
    REFUSES("DELETE /mode?recursive=true", NULL, "40301", "each subject");
    allow(&acls, ACL_ALTER_CONFIGS, ACL_TOPIC, "order");
    SAYS("DELETE /mode?recursive=true", NULL, "{'mode':'READWRITE'}");
    acl_set_deinit(&acls);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_schema_has_one_id_in_all_subjects),
        TEST(mistakes_have_the_numbers_that_clients_know),
        TEST_LOOP(a_level_names_the_direction_and_the_versions, 0, 7),
        TEST(a_check_gives_its_reasons),
        TEST(a_config_falls_back_to_its_context),
        TEST(a_soft_delete_keeps_the_id),
        TEST(reg_id_outlives_its_schema_and_compaction),
        TEST(a_reference_keeps_its_target),
        TEST(modes_stop_changes_or_allow_an_import),
        TEST(each_context_has_its_own_ids),
        TEST(metadata_and_rules_pass_to_the_next_version),
        TEST(newer_clients_get_a_guid),
        TEST(records_have_the_form_that_other_registries_read),
        TEST(reg_replay_reads_what_other_registries_wrote),
        TEST(memory_time_and_batches_are_bounded),
        TEST(a_long_context_is_refused_before_each_reference_gets_a_copy),
        TEST(a_lookup_does_not_copy_its_metadata_for_each_version),
        TEST(a_subject_has_the_rights_of_its_topic),
        TEST(a_lookup_compares_parsed_schemas),
        TEST(equal_versions_that_are_stored_keep_their_ids),
        TEST_LOOP(normalized_references_have_no_order, 0, 2),
        TEST(a_version_number_is_looked_up_or_claimed),
        TEST_LOOP(config_and_mode_stay_until_the_permanent_delete, 0, 2),
        TEST(bodies_are_read_as_people_save_them),
        TEST(each_member_of_a_config_has_its_effect),
        TEST(each_parameter_has_its_effect),
        TEST(a_deleted_context_keeps_its_highest_id),
        TEST(modes_are_cleared_in_bounded_batches),
        TEST(tags_are_written_into_the_schema),
        TEST(what_would_have_no_effect_is_refused),
        TEST(serializers_find_no_associations),
        TEST(an_edition_that_was_stored_without_its_features_is_still_found),
        TEST(no_option_passes_by_the_rights),
    };
    return check_main("registry", tests, COUNT_OF(tests), set_up, tear_down);
}
