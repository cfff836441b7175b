/* The reader of records and its filters, with a supplier that has a few schemas. */
#include "broker/cli/command/units.h"
#include "broker/cli/reader/json_line.h"
#include "broker/cli/reader/record_filter.h"
#include "tests/support/suite.h"

#define DECEMBER27 INT64_C(1798329600000) /* 2026-12-27T00:00Z */
#define HOUR_MS    INT64_C(3600000)
#define B(text)    {(const uint8_t *)(text), sizeof(text) - 1}

enum { ORDER = 1, PERSON, NAMED, PAYMENT, SUM, CHOICE, EVENT, UNREADABLE, SCHEMA_COUNT };

static const struct {
    const char *subject;
    enum schema_type type;
    const char *text;
} SCHEMAS[SCHEMA_COUNT] = {
    [ORDER] = {"orders-value", SCHEMA_AVRO, "{\"type\":\"record\",\"name\":\"O\",\"fields\":[{\"name\":\"count\",\"type\":\"long\"}]}"},
    [PERSON] = {"people-value", SCHEMA_AVRO, "{\"type\":\"record\",\"name\":\"P\",\"fields\":[{\"name\":\"age\",\"type\":\"int\"}]}"},
    [NAMED] = {"Note", SCHEMA_AVRO, "[\"null\",\"string\",\"long\"]"},
    [PAYMENT] = {"payments-value", SCHEMA_PROTOBUF,
                 "syntax = \"proto3\"; message P { int64 order_id = 1; M method = 2; enum M { CARD = 0; CASH = 1; } } "
                 "message Q { string s = 1; } message R { int32 n = 1 [json_name = \"count\"]; map<string, int32> by_name = 2; }"},
    [SUM] = {"sums-value", SCHEMA_JSON, "{\"properties\":{\"total\":{\"minimum\":0}}}"},
    [CHOICE] = {"choices-value", SCHEMA_AVRO,
                "[\"null\",{\"type\":\"enum\",\"name\":\"E\",\"symbols\":[\"A\"]},"
                "{\"type\":\"map\",\"values\":\"string\"}]"},
    [EVENT] = {"events-value", SCHEMA_AVRO,
               "{\"type\":\"record\",\"name\":\"E\",\"fields\":[{\"name\":\"at\",\"type\":{\"type\":\"array\",\"items\":"
               "{\"type\":\"long\",\"logicalType\":\"timestamp-micros\"}}}]}"},
};

static struct schema *parsed[SCHEMA_COUNT];
static struct record_schema schemas[SCHEMA_COUNT];
static struct record_reader *reader;
static bool is_down;
static int lookup_count, needed_count;

static struct schema_match find_test_schema(void *, const char *subject, const struct value_frame *frame)
{
    lookup_count++;
    if (is_down || frame->id == UNREADABLE) return (struct schema_match){RELATION_UNKNOWN, .reason = "down"};
    if (frame->id < ORDER || frame->id > EVENT) return (struct schema_match){RELATION_MISSING, .reason = "missing"};
    const struct record_schema *schema = &schemas[frame->id];
    if (strcmp(subject, "shared-value") == 0) return (struct schema_match){RELATION_SHARED, schema, "shared", .rival = ":.rival:"};
    if (strcmp(subject, ":.rival:") == 0) return (struct schema_match){RELATION_OWN, .schema = &schemas[NAMED]};
    if (strcmp(schema->subject, subject) == 0) return (struct schema_match){RELATION_OWN, .schema = schema};
    return (struct schema_match){frame->id == NAMED ? RELATION_LIKELY : RELATION_FOREIGN, schema, .reason = "other"};
}

static struct schema_match find_test_format(void *, const char *subject, bool is_needed)
{
    lookup_count++;
    needed_count += is_needed;
    for (int id = ORDER; id <= EVENT && !is_down; id++)
        if (strcmp(schemas[id].subject, subject) == 0) return (struct schema_match){RELATION_OWN, .schema = &schemas[id]};
    return (struct schema_match){is_down ? RELATION_UNKNOWN : RELATION_MISSING, .reason = is_down ? "down" : "missing"};
}

static void use_decoder(struct decoder decoder)
{
    record_reader_destroy(reader);
    reader = record_reader_create((struct schema_supplier){find_test_schema, find_test_format, NULL}, (struct decoder[]){{0}, decoder});
}

static void set_up(void)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (int id = ORDER; id <= EVENT; id++) {
        struct slice error;
        parsed[id] = schema_parse(&(struct schema_source){.type = SCHEMAS[id].type, .text = slice_str(SCHEMAS[id].text)}, &arena, &error);
        ck_assert_ptr_nonnull(parsed[id]);
        schemas[id] =
            (struct record_schema){value_codec_create(parsed[id]), SCHEMAS[id].type, SCHEMAS[id].text, id, 1, SCHEMAS[id].subject};
    }
    arena_deinit(&arena);
    is_down = false;
    lookup_count = needed_count = 0;
    use_decoder((struct decoder){0});
}

static void tear_down(void)
{
    record_reader_destroy(reader);
    reader = NULL;
    for (int id = ORDER; id <= EVENT; id++) {
        value_codec_destroy(schemas[id].values);
        schema_destroy(parsed[id]);
    }
}

static const struct record_header HEADERS[] = {{B("source"), B("web")}, {B("retry.count"), B("3")}, {B("gone"), {NULL, 0}}};

static void take(const char *topic, struct slice value)
{
    record_reader_take(reader,
                       &(struct plain_record){topic, 2, 40, DECEMBER27 + 1500, "CreateTime", B("17"), value, HEADERS, COUNT_OF(HEADERS)});
}

/* A null `shown` stands for the bytes. */
static void check_part(enum part_mark mark, const char *shown)
{
    const struct record_part *part = record_reader_part(reader, PART_VALUE, false);
    ck_assert_msg(part->mark == mark && slice_equal(part->text, shown ? slice_str(shown) : part->bytes), "%s: mark %d (%s), shown as %.*s",
                  record_reader_record(reader)->topic, part->mark, part->reason, SLICE_ARG(part->text));
    ck_assert((part->reason != NULL) == (mark != MARK_NONE));
}

/* ---- decoding ---- */

START_TEST(the_subject_decides_on_the_schema_and_the_mark)
{
    static const struct {
        const char *topic;
        struct slice bytes;
        enum part_mark mark;
        const char *shown;
    } cases[] = {
        {"orders", B("\0\0\0\0\1\6"), MARK_NONE, "{\"count\":3}"},
        {"orders", B("\0\0\0\0\1\x80\x80\1"), MARK_NONE, "{\"count\":8192}"},
        {"orders", {NULL, 0}, MARK_NONE, NULL},
        {"orders", B("{\"count\":3}"), MARK_BAD, NULL},
        {"orders", B(""), MARK_BAD, NULL},
        {"orders", B("\0\0\0\0\1\6\6"), MARK_BAD, NULL},
        {"orders", B("\0\0\0\0\2\6"), MARK_BAD, NULL},
        {"orders", B("\0\0\0\0\x63\6"), MARK_BAD, NULL},
        {"orders", B("\0\0\0\0\x08\6"), MARK_UNDECODED, NULL},
        {"orders", B("\0\0\0\0\3\2\2x"), MARK_UNSURE, "{\"string\":\"x\"}"},
        {"other", B("\0\0\0\0\3\2\2x"), MARK_UNSURE, "{\"string\":\"x\"}"},
        {"other", B("\0\0\0\0\3\x08\2x"), MARK_UNDECODED, NULL},
        {"shared", B("\0\0\0\0\1\6"), MARK_UNSURE, "{\"count\":3}"},
        {"shared", B("\0\0\0\0\1\4\6"), MARK_UNSURE, "{\"long\":3}"},
        {"shared", B("\0\0\0\0\1\6\6"), MARK_BAD, NULL},
        {"sums", B("\0\0\0\0\5{\"total\": -5}"), MARK_BAD, "{\"total\":-5}"},
        {"sums", B("\0\0\0\0\5{\"total\""), MARK_BAD, NULL},
        {"other", B("\0\0\0\0\3\4\6"), MARK_UNSURE, "{\"long\":3}"},
        {"other", B("\0\0\0\0\3\x08\6"), MARK_BAD, NULL},
        /* Eight bytes may be a long, until another record of the same topic has had that id. */
        {"other", B("\0\0\0\0\2\x80\x80\1"), MARK_UNDECODED, NULL},
        {"other", B("\0\0\0\0\2\6"), MARK_UNSURE, "{\"age\":3}"},
        {"other", B("\0\0\0\0\2\x80\x80\1"), MARK_UNSURE, "{\"age\":8192}"},
        {"third", B("\0\0\0\0\2\x80\x80\1"), MARK_UNDECODED, NULL},
        {"other", B("\0\0\0\0\2\6\6"), MARK_UNDECODED, NULL},
        {"other", B("\0\0\0\0\x63\6"), MARK_UNDECODED, NULL},
        {"other", B("\0\0\0\0\x63\0\0\0"), MARK_NONE, NULL},
        {"other", B("\0\0\0\0\0\0\0\7"), MARK_NONE, NULL},
        {"other", B("text"), MARK_NONE, NULL},
        {"__consumer_offsets", B("\0\0\0\0\3\4\6"), MARK_NONE, NULL},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        take(cases[i].topic, cases[i].bytes);
        check_part(cases[i].mark, cases[i].shown);
    }
}
END_TEST

START_TEST(headers_name_the_schema_or_the_topic)
{
    struct record_header origin = {B("kafka_dlt-original-topic"), B("people")}, id = {B(VALUE_VALUE_HEADER), B("\0\0\0\0\2")};
    record_reader_take(reader, &(struct plain_record){"dead", .value = B("\0\0\0\0\2\6"), .headers = &origin, .header_count = 1});
    check_part(MARK_NONE, "{\"age\":3}");
    record_reader_take(reader, &(struct plain_record){"dead", .value = B("\0\0\0\0\1\6"), .headers = &origin, .header_count = 1});
    check_part(MARK_UNSURE, "{\"count\":3}");
    record_reader_take(reader, &(struct plain_record){"dead", .value = B("\6"), .headers = &id, .header_count = 1});
    check_part(MARK_UNSURE, "{\"age\":3}");
    record_reader_take(reader, &(struct plain_record){"orders", .value = B("\6"), .headers = &id, .header_count = 1});
    check_part(MARK_BAD, NULL);
}
END_TEST

START_TEST(nothing_is_bad_while_the_registry_is_down)
{
    is_down = true;
    take("orders", SLICE_LITERAL("\0\0\0\0\1\6"));
    check_part(MARK_UNDECODED, NULL);
    take("orders", SLICE_LITERAL("text"));
    check_part(MARK_UNSURE, NULL);
    struct writer line = {0};
    json_line_write(reader, false, &line);
    ck_assert_ptr_null(memmem(writer_slice(&line).p, writer_size(&line), "warning", strlen("warning")));
    writer_deinit(&line);
}
END_TEST

START_TEST(each_decoder_shows_or_marks)
{
    const struct {
        struct decoder decoder;
        struct slice bytes;
        enum part_mark mark;
        const char *shown;
    } cases[] = {
        {{.kind = DECODER_RAW}, B("\0\0\0\0\1\6"), MARK_NONE, NULL},
        {{.kind = DECODER_TEXT}, B("K\xc3\xb6ln"), MARK_NONE, NULL},
        {{.kind = DECODER_TEXT}, B("K\xf6ln"), MARK_BAD, NULL},
        {{.kind = DECODER_JSON},
         B(" {\"a b\": [1.50, \"\\u00f8\\n\\ud83d\"]}\n"),
         MARK_NONE,
         "{\"a b\":[1.50,\"\xc3\xb8\\u000a\\ud83d\"]}"},
        {{.kind = DECODER_JSON}, B("{\"a\":1,}"), MARK_BAD, NULL},
        {{.kind = DECODER_JSON}, B("01"), MARK_BAD, NULL},
        {{.kind = DECODER_SHORT}, B("\xff\xfe"), MARK_NONE, "-2"},
        {{.kind = DECODER_INT}, B("\0\1\0\0"), MARK_NONE, "65536"},
        {{.kind = DECODER_LONG}, B("\x7f\xff\xff\xff\xff\xff\xff\xff"), MARK_NONE, "9223372036854775807"},
        {{.kind = DECODER_LONG}, B("\0\1\0\0"), MARK_BAD, NULL},
        {{.kind = DECODER_FLOAT}, B("\x3d\xcc\xcc\xcd"), MARK_NONE, "0.1"},
        {{.kind = DECODER_DOUBLE}, B("\xff\xf0\0\0\0\0\0\0"), MARK_NONE, "\"-Infinity\""},
        {{.kind = DECODER_HEX}, B("\0\xff"), MARK_NONE, "00 ff"},
        {{.kind = DECODER_INTERNAL}, B("x"), MARK_BAD, NULL},
        {{.kind = DECODER_REGISTRY}, B("\0\0\0\0\2\6"), MARK_UNSURE, "{\"age\":3}"},
        {{.kind = DECODER_REGISTRY}, B("text"), MARK_BAD, NULL},
        {{DECODER_SCHEMA, .subject = "people-value"}, B("\0\0\0\0\2\6"), MARK_NONE, "{\"age\":3}"},
        {{DECODER_SCHEMA, .subject = "people-value"}, B("\6"), MARK_NONE, "{\"age\":3}"},
        {{DECODER_SCHEMA, .subject = "people-value"}, B("\0\0\0\0\1\6"), MARK_UNSURE, "{\"age\":3}"},
        {{DECODER_SCHEMA, .subject = "nobody"}, B("\6"), MARK_UNDECODED, NULL},
        {{DECODER_SCHEMA, .schema = &schemas[ORDER]}, B("\0\0\0\0\x63\6"), MARK_NONE, "{\"count\":3}"},
        {{DECODER_SCHEMA, .schema = &schemas[ORDER]}, B("\0"), MARK_NONE, "{\"count\":0}"},
        {{DECODER_SCHEMA, .schema = &schemas[ORDER]}, B("\6\6"), MARK_BAD, NULL},
        {{DECODER_SCHEMA, .schema = &schemas[PAYMENT]}, B("\x08\5"), MARK_NONE, "{\"orderId\":\"5\"}"},
        {{DECODER_SCHEMA, .schema = &schemas[PAYMENT], .message = "Q"}, B("\x0a\1x"), MARK_NONE, "{\"s\":\"x\"}"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        use_decoder(cases[i].decoder);
        take("orders", cases[i].bytes);
        check_part(cases[i].mark, cases[i].shown);
    }
}
END_TEST

START_TEST(a_json_line_has_the_exact_bytes)
{
    struct writer line = {0};
    struct record_header headers[] = {{B("\xff"), B("\xfe")}, {B("h"), {NULL, 0}}};
    record_reader_take(reader, &(struct plain_record){"payments", 1, 2, 3, "CreateTime", B("k"), B("\0\0\0\0\4\0\x08\5"), headers, 2});
    json_line_write(reader, false, &line);
    record_reader_take(reader, &(struct plain_record){"orders", .timestamp = -1, .value = B("x")});
    json_line_write(reader, false, &line);
    writer_u8(&line, 0);
    ck_assert_str_eq((const char *)writer_slice(&line).p,
                     "{\"topic\":\"payments\",\"partition\":1,\"offset\":2,\"timestamp\":3,\"timestamp_type\":\"CreateTime\",\"headers\":["
                     "{\"key\":\"\\ufffd\",\"key_base64\":\"/w==\",\"value\":{\"base64\":\"/g==\"}},{\"key\":\"h\",\"value\":null}],"
                     "\"key\":\"k\",\"value\":{\"orderId\":\"5\"},\"value_schema_id\":4,\"value_subject\":\"payments-value\","
                     "\"value_version\":1,\"value_message\":\"P\",\"value_base64\":\"AAAAAAQACAU=\"}\n"
                     "{\"topic\":\"orders\",\"partition\":0,\"offset\":0,\"timestamp\":null,\"timestamp_type\":null,\"headers\":[],"
                     "\"key\":null,\"value\":\"x\",\"value_schema_id\":null,\"value_error\":"
                     "\"it has no schema id, but orders-value has a schema (AVRO)\",\"value_bad\":true}\n");
    writer_deinit(&line);
}
END_TEST

/* ---- filters ---- */

struct filter_case {
    const char *text;
    bool matches;
};

static struct record_filter *create_filter(void)
{
    return record_filter_create((struct filter_clock){units_parse_time, DECEMBER27 + HOUR_MS, HOUR_MS});
}

static struct record_filter *create_expression(const char *text)
{
    struct record_filter *filter = create_filter();
    struct filter_error error = {0};
    bool is_valid = record_filter_add_expression(filter, slice_str(text), &error);
    ck_assert_msg(is_valid, "%s: %s", text, error.message);
    return filter;
}

static void check_filter_cases(const struct filter_case *cases, size_t count, bool is_expression)
{
    for (size_t i = 0; i < count; i++) {
        struct record_filter *filter = is_expression ? create_expression(cases[i].text) : create_filter();
        if (!is_expression) record_filter_add_text(filter, slice_str(cases[i].text), SEARCH_ALL);
        ck_assert_msg(record_filter_matches(filter, reader) == cases[i].matches, "%s", cases[i].text);
        record_filter_destroy(filter);
    }
}
#define CASES(is_expression, ...)                                                                                                          \
    check_filter_cases((const struct filter_case[]){__VA_ARGS__}, COUNT_OF(((const struct filter_case[]){__VA_ARGS__})), is_expression)
#define EXPRESSIONS(...) CASES(true, __VA_ARGS__)
#define SEARCHES(...)    CASES(false, __VA_ARGS__)

#define PLAIN_ORDER                                                                                                                        \
    "{\"status\": \"NEW\", \"total\": 100.10, \"id\": 9007199254740993, \"city\": \"Troms\\u00f8\", \"paid\": false, \"note\": null,\n"    \
    " \"items\": [{\"sku\": \"a\"}, {\"sku\": \"b\", \"n\": 2}], \"a b\": {\"\\u00e6\": \"say \\\"hi\\\",you\"}, \"none\": [],"            \
    " \"at\": \"2026-12-27T01:00:00+01:00\", \"twice\": 1, \"twice\": 2}"

START_TEST(fields_are_compared_exactly)
{
    take("plain", SLICE_LITERAL(PLAIN_ORDER));
    EXPRESSIONS({"value.status == \"NEW\" and value.total > 100", true}, {"value.status = 'new'", false}, {"value.status < 'OLD'", true},
                {"value.id == 9007199254740993", true}, {"value.id == 9007199254740992", false}, {"value.id > 9.007199254740992e15", true},
                {"value.total == 100.1", true}, {"value.total <= 100.0999999999999999999", false}, {"value.total >= \"100.1\"", true},
                {"value.status > 1", false}, {"value.status != 1", true}, {"value.total < \"a\"", false}, {"value.paid == false", true},
                {"value.city == \"Troms\xc3\xb8\"", true}, {"value.city == \"Troms\\u00F8\"", true}, {"value.twice == 2", true},
                {"value.at == 2026-12-27", true}, {"value.at > \"30m\"", false}, {"value.at > 2h", true});
    take("plain", SLICE_LITERAL("\xEF\xBB\xBF{\"took\":\"100.000000001s\"}"));
    EXPRESSIONS({"value.took > 9s", true}, {"value.took > '100s'", true}, {"value.took > 1m", true}, {"value.took < 500ms", false});
}
END_TEST

START_TEST(paths_reach_elements_and_a_missing_field_is_null)
{
    take("plain", SLICE_LITERAL(PLAIN_ORDER));
    EXPRESSIONS({"value.items[1].n == 2", true}, {"value.items[0].sku == 'b'", false}, {"value.items[*].sku == 'b'", true},
                {"value.items[*].sku != 'b'", true}, {"value.items[2] exists", false}, {"value.none[*] != 1", false},
                {"value[\"a b\"].\xc3\xa6 == 'say \"hi\",you'", true}, {"value[*] == 'NEW'", true}, {"value.note exists", true},
                {"value.note == null", true}, {"value.nothing exists", false}, {"value.nothing.more == null", true},
                {"value.nothing != 1", true}, {"value.nothing < 1", false}, {"value.items != null", true}, {"value == null", false});
    take("plain", SLICE_LITERAL("{\"status\": \"NEW\", \"cut"));
    EXPRESSIONS({"value.status == 'NEW'", false}, {"value contains 'new'", true});
    take("plain", SLICE_NULL);
    EXPRESSIONS({"value == null", true}, {"value exists", false}, {"value contains ''", false});
}
END_TEST

START_TEST(the_rest_of_a_record_needs_no_decoding)
{
    take("orders", SLICE_LITERAL("\0\0\0\0\1\6"));
    EXPRESSIONS({"header.source == 'web'", true}, {"header.retry.count >= 3", true}, {"headers[\"gone\"] exists", true},
                {"header.gone == null", true}, {"header.other exists", false}, {"header contains 'WE'", true},
                {"partition == 2 AND offset < 41", true}, {"topic == 'orders'", true}, {"time > 2026-12-27T00:00:01", true},
                {"time >= '2026-12-27 01:00:02+01:00'", false}, {"timestamp == 1798329601500", true}, {"time > 30m", false},
                {"partition == 1 and value.count == 3", false}, {"offset == 40 or offset == 1 and offset == 2", true},
                {"(offset == 40 or offset == 1) and offset == 2", false}, {"not offset == 1 and not (not offset == 40)", true});
    ck_assert_int_eq(lookup_count, 0);
    EXPRESSIONS({"key == 17", true}, {"key == '17'", true}, {"key == '17.0'", false}, {"value.count == 3", true}, {"undecodable", false});
}
END_TEST

START_TEST(contains_ignores_case_beyond_ascii)
{
    take("plain", SLICE_LITERAL(PLAIN_ORDER));
    EXPRESSIONS({"value.city contains 'ROMS\xc3\x98'", true}, {"value contains 'TROMS\xc3\x98'", true}, {"contains 'WEB'", true},
                {"value.status contains '.'", false}, {"value.id contains 4740", true});
    take("plain", SLICE_LITERAL("\xff\xd0\x9c\xd0\x98\xd0\xa0\xff"));
    EXPRESSIONS({"contains '\xd0\xbc\xd0\xb8\xd1\x80'", true});
}
END_TEST

START_TEST(filters_know_the_forms_of_schemas)
{
    take("payments", SLICE_LITERAL("\0\0\0\0\4\0\x08\x81\x80\x80\x80\x80\x80\x80\x10"));
    EXPRESSIONS({"value.method == 'CARD'", true}, {"value.orderId == 9007199254740993", true}, {"value.order_id > 9007199254740992", true});
    SEARCHES({"CARD", true}, {"\"method\": \"CARD\"", true}, {"{\"orderId\":\"9007199254740993\"}", true}, {"CASH", false});
    take("other", SLICE_LITERAL("\0\0\0\0\3\4\6"));
    EXPRESSIONS({"value == 3", true}, {"value.long == 3", true});
    take("choices", SLICE_LITERAL("\0\0\0\0\6\2\0"));
    EXPRESSIONS({"value == 'A'", true}, {"value.E == 'A'", true});
    take("choices", SLICE_LITERAL("\0\0\0\0\6\4\2\x0cstring\2A\0"));
    EXPRESSIONS({"value.map == 'A'", false}, {"value.map.string == 'A'", true});
    take("payments", SLICE_LITERAL("\0\0\0\0\4\2\4\x08\5\x12\6\x0a\2aB\x10\1"));
    EXPRESSIONS({"value.n == 5", true}, {"value.count == 5", true}, {"value.by_name.aB == 1", true}, {"value.byName.a_b exists", false});
}
END_TEST

START_TEST(bad_json_keeps_its_fields)
{
    take("sums", SLICE_LITERAL("\0\0\0\0\5{\"id\":7,\"total\":-5}"));
    EXPRESSIONS({"value.total < 0 and value.id == 7 and cannot be decoded", true});
    take("orders", SLICE_LITERAL("\0\0\0\0\5{\"id\":7}"));
    EXPRESSIONS({"value.id == 7 and cannot be decoded", true});
}
END_TEST

START_TEST(binary_keys_are_tested_as_bytes)
{
    static const struct slice keys[] = {B("\0\x75\xa0\xfa\x5bmore of it."), B("\0\0\0\0\2\0\0\0")};
    for (size_t i = 0; i < COUNT_OF(keys); i++) {
        record_reader_take(reader, &(struct plain_record){"plain", .key = keys[i], .value = B("x")});
        EXPRESSIONS({"not contains 'needle'", true}, {"not cannot be decoded", true}, {"key != 'a'", true}, {"not key.id == 1", false});
    }
}
END_TEST

START_TEST(only_a_search_for_bad_records_waits_for_the_format)
{
    take("plain", SLICE_LITERAL("text"));
    EXPRESSIONS({"contains 'ex'", true});
    ck_assert_int_eq(needed_count, 0);
    take("plain", SLICE_LITERAL("text"));
    EXPRESSIONS({"contains 'ex' and not cannot be decoded", true});
    ck_assert_int_eq(needed_count, 2);
}
END_TEST

/* Of `count` times, only the last is later than 1970. */
static void take_many_times(struct writer *bytes, size_t count)
{
    writer_deinit(bytes);
    writer_bytes(bytes, SLICE_LITERAL("\0\0\0\0\7"));
    writer_uvarint(bytes, 2 * count);
    for (size_t i = 1; i < count; i++) writer_u8(bytes, 0);
    writer_bytes(bytes, SLICE_LITERAL("\xa0\x9a\xed\xb7\xc6\xe6\xb1\x06\0"));
    take("events", writer_slice(bytes));
}

START_TEST(the_last_of_many_times_is_found_or_counted_as_not_tested)
{
    struct writer bytes = {0};
    take_many_times(&bytes, 50000);
    EXPRESSIONS({"value.at[*] > 2026-01-01", true});
    SEARCHES({"2026-12-27", true});
    take_many_times(&bytes, VALUE_NOTES_MAX + 1);
    struct record_filter *filter = create_expression("value.at[*] > 2026-01-01");
    ck_assert(!record_filter_matches(filter, reader));
    ck_assert_int_eq(record_filter_doubts(filter).unchecked_count, 1);
    record_filter_destroy(filter);
    writer_deinit(&bytes);
}
END_TEST

START_TEST(timestamps_are_found_as_dates)
{
    struct writer times = {0};
    take("events", SLICE_LITERAL("\0\0\0\0\7\4\0\xa0\x9a\xed\xb7\xc6\xe6\xb1\x06\0"));
    EXPRESSIONS({"value.at[1] > 2026-12-27", true}, {"value.at[*] > 2026-12-28", false}, {"value.at[0] == 0", true});
    SEARCHES({"2026-12-27 09:30:00Z", true}, {"2026-12-27T10:30:00.25+01:00", true}, {"2026-12-27 10:30", true}, {"2026-12-27", true},
             {"2026-12-27 09:30", false}, {"2026-12-27 09:30:00.3Z", false}, {"2026-12-28", false});
    record_part_put_times(record_reader_part(reader, PART_VALUE, false), &(struct json){.buffer = &times, .is_inline = true}, NULL);
    ck_assert(slice_equal_str(writer_slice(&times), "[{\"path\":[\"at\",0],\"ms\":0,\"kind\":\"instant\"},"
                                                    "{\"path\":[\"at\",1],\"ms\":1798363800250,\"kind\":\"instant\"}]"));
    writer_deinit(&times);
}
END_TEST

START_TEST(what_cannot_be_checked_is_counted_and_never_matches)
{
    const char *const texts[] = {"cannot be decoded", "not value cannot be decoded", "value.count != 3", "not value.count == 3"};
    take("orders", SLICE_LITERAL("{}"));
    EXPRESSIONS({"cannot be decoded", true}, {"value undecodable", true}, {"key cannot be decoded", false});
    is_down = true;
    take("orders", SLICE_LITERAL("\0\0\0\0\1\6"));
    EXPRESSIONS({"value.count == 3 or offset == 40", true});
    for (size_t i = 0; i < COUNT_OF(texts); i++) {
        struct record_filter *filter = create_expression(texts[i]);
        ck_assert(!record_filter_matches(filter, reader));
        ck_assert_int_eq(record_filter_doubts(filter).unchecked_count, 1);
        ck_assert_ptr_nonnull(strstr(record_filter_doubts(filter).unchecked_reason, "down"));
        ck_assert_ptr_null(record_filter_doubts(filter).unseen_field);
        record_filter_destroy(filter);
    }
}
END_TEST

START_TEST(a_field_that_no_record_has_is_named)
{
    struct record_filter *filter = create_expression("value.status == 'OLD' or value.totl > 1");
    take("plain", SLICE_LITERAL(PLAIN_ORDER));
    ck_assert(!record_filter_matches(filter, reader));
    ck_assert_str_eq(record_filter_doubts(filter).unseen_field, "value.totl");
    record_filter_destroy(filter);
}
END_TEST

START_TEST(a_condition_that_does_not_fit_the_records_is_explained)
{
    static const char *const cases[][3] = {{"value.id > 1h", PLAIN_ORDER, "has no times"},
                                           {"value.items == 'a'", PLAIN_ORDER, "another type"},
                                           {"cannot be decoded", "{", "no schema"},
                                           {"value.id == 2", "{\"id\":2,\"n\":NaN}", "not valid JSON"},
                                           {"value.paid == true or value.note == 1 or value[*] == 7", PLAIN_ORDER, NULL}};
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct record_filter *filter = create_expression(cases[i][0]);
        take("plain", slice_str(cases[i][1]));
        ck_assert(!record_filter_matches(filter, reader));
        const char *advice = record_filter_doubts(filter).advice;
        ck_assert_msg(cases[i][2] ? advice && strstr(advice, cases[i][2]) : !advice, "%s", cases[i][0]);
        record_filter_destroy(filter);
    }
}
END_TEST

START_TEST(errors_name_the_place_and_what_to_write)
{
    static const struct {
        const char *text;
        size_t at;
        const char *advice;
    } cases[] = {
        {"", 0, "a condition is missing"},
        {"status == 'NEW'", 0, "write value.status"},
        {"value.paid == True", 14, "write true"},
        {"value.note == None", 14, "write null"},
        {"value.status == NEW", 16, "write \"NEW\""},
        {"value.status == \xe2\x80\x9cNEW\xe2\x80\x9d", 16, "plain quotes"},
        {"value.status", 12, "a comparison is missing"},
        {"value.a == 'x", 11, "add '"},
        {"value.a == 'x\\", 11, "add '"},
        {"value.a == 1 && key == 2", 13, "write 'and'"},
        {"value.a == 1 key == 2", 13, "'and' or 'or'"},
        {"value.a == 1 and", 16, "a condition is missing"},
        {"key == 1 or (key == 2", 12, "not closed"},
        {"key == 1)", 8, "has no ("},
        {"value.[0] exists", 6, "a name is missing"},
        {"value[-1] exists", 6, "[*] for any"},
        {"value.a > null", 10, "== or !="},
        {"offset == 'a'", 10, "are numbers"},
        {"time > 5", 7, "write a time"},
        {"value.a cannot be decoded", 8, "alone"},
        {"key == '\xff'", 8, "not UTF-8"},
        {"((((((((((((((((((((((((((((((((((((((((", 32, "at most 32"},
    };
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        struct record_filter *filter = create_filter();
        struct filter_error error = {0};
        ck_assert(!record_filter_add_expression(filter, slice_str(cases[i].text), &error));
        ck_assert_msg(error.at == cases[i].at && strstr(error.message, cases[i].advice), "%s: at %zu: %s", cases[i].text, error.at,
                      error.message);
        record_filter_destroy(filter);
    }
    struct filter_clock clock = {.parse_time = units_parse_time};
    ck_assert(record_filter_is_expression(SLICE_LITERAL("offset > 1"), clock));
    ck_assert(record_filter_is_expression(SLICE_LITERAL("not (value.a == NEW"), clock));
    ck_assert(!record_filter_is_expression(SLICE_LITERAL("time is up"), clock));
}
END_TEST

START_TEST(plain_search_finds_each_form_that_is_shown)
{
    take("plain", SLICE_LITERAL(PLAIN_ORDER));
    SEARCHES({"\"status\": \"NEW\"", true}, {"\"status\":\"NEW\"", true}, {"us\":\"NEW\",\n  \"total", true}, {"new", false},
             {"\"items\": [\n    {\n      \"sku\": \"a\"\n    },", true}, {"Troms\xc3\xb8", true}, {"Troms\\u00f8", true},
             {"\"city\": \"Troms\xc3\xb8\"", true}, {"say \"hi\"", true}, {", you", false}, {"N EW", false}, {"100. 10", false},
             {"{\\\"status\\\": ", true}, {"source: web", true}, {"source=web,retry.count=3,gone=null", true}, {"source=3", false},
             {"2026-12-27 00:00:01Z", true}, {"2026-12-27 01:00:01+01:00", true}, {"2026-12-27 00:00:02Z", false}, {"4e 45", false});
    take("plain", SLICE_LITERAL("\x1b[2J\n\xff"));
    SEARCHES({"\\x1B[2J\\n\\xFF", true}, {"4a 0a ff", true}, {"ff", false}, {"2026-12-27", false});
    struct record_header binary = {B("id"), B("\0\7")};
    record_reader_take(reader, &(struct plain_record){"plain", .headers = &binary, .header_count = 1});
    SEARCHES({"id: 00 07", true}, {"id=\\x00\\x07", true});
    take("orders", SLICE_LITERAL("\0\0\0\0\1\6"));
    SEARCHES({"\"count\": 3", true}, {"\"count\": 4", false}, {"17", true});
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(the_subject_decides_on_the_schema_and_the_mark),
        TEST(headers_name_the_schema_or_the_topic),
        TEST(nothing_is_bad_while_the_registry_is_down),
        TEST(each_decoder_shows_or_marks),
        TEST(a_json_line_has_the_exact_bytes),
        TEST(fields_are_compared_exactly),
        TEST(paths_reach_elements_and_a_missing_field_is_null),
        TEST(the_rest_of_a_record_needs_no_decoding),
        TEST(contains_ignores_case_beyond_ascii),
        TEST(filters_know_the_forms_of_schemas),
        TEST(bad_json_keeps_its_fields),
        TEST(binary_keys_are_tested_as_bytes),
        TEST(only_a_search_for_bad_records_waits_for_the_format),
        TEST(the_last_of_many_times_is_found_or_counted_as_not_tested),
        TEST(timestamps_are_found_as_dates),
        TEST(what_cannot_be_checked_is_counted_and_never_matches),
        TEST(a_field_that_no_record_has_is_named),
        TEST(a_condition_that_does_not_fit_the_records_is_explained),
        TEST(errors_name_the_place_and_what_to_write),
        TEST(plain_search_finds_each_form_that_is_shown),
    };
    return check_main("reader", tests, COUNT_OF(tests), set_up, tear_down);
}
