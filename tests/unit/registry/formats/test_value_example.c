/* The examples of all three formats, and Protobuf's defaults. */
#include "tests/unit/registry/formats/value_rows.h"

#define NAMED(name, fields) "{`type`:`record`,`name`:`" name "`,`fields`:[" fields "]}"
#define FIELD(name, type)   "{`name`:`" name "`,`type`:" type "}"
#define LOGICAL(type, name) "{`type`:`" type "`,`logicalType`:`" name "`,`precision`:4,`scale`:2}"
#define PROTO3(fields)      "syntax = `proto3`; message M {" fields "} message N { int32 n = 1; } enum E { A = 0; B = 1; }"
#define OBJECT(properties)  "{`type`:`object`,`properties`:{" properties "}}"

/* Unless `error` has a message, the example was also encoded. */
static struct slice example_of(enum schema_type type, const char *row, struct value_error *error)
{
    struct schema *schema = row_schema(type, row);
    struct value_codec *codec = value_codec_create(schema);
    struct slice json = arena_copy(&row_arena, value_example(codec, SLICE_NULL, error));
    if (!error->message[0]) ck_assert_msg(value_encode(codec, 1, SLICE_NULL, json, error).p, "%.200s: %s", row, error->message);
    value_codec_destroy(codec);
    schema_destroy(schema);
    return json;
}

static void expect_examples(enum schema_type type, const char *const (*rows)[2], size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct value_error error;
        struct slice json = example_of(type, rows[i][0], &error);
        ck_assert_msg(!error.message[0] && slice_equal(json, row_text(rows[i][1])), "%s: %.*s %s", rows[i][0], SLICE_ARG(json),
                      error.message);
    }
}

START_TEST(an_avro_example_has_every_field)
{
    static const char *const ROWS[][2] = {
        {"`null`", "null"},
        {"`bytes`", "``"},
        {NAMED("R", FIELD("a", "[`null`,`string`]") "," FIELD("b", "[`null`,`double`,`int`]")), "{`a`:`string`,`b`:{`double`:0.0}}"},
        {"{`type`:`map`,`values`:{`type`:`array`,`items`:{`type`:`enum`,`name`:`E`,`symbols`:[`A`]}}}", "{`key`:[`A`]}"},
        {NAMED("R", FIELD("p", LOGICAL("bytes", "decimal")) "," FIELD("t", LOGICAL("long", "timestamp-millis"))),
         "{`p`:0.00,`t`:1767225600000}"},
        {"{`type`:`fixed`,`name`:`F`,`size`:2}", "`xx`"},
        {NAMED("R", FIELD("next", "[`R`,`null`]") "," FIELD("all", "{`type`:`array`,`items`:`R`}")), "{`next`:null,`all`:[]}"},
    };
    expect_examples(SCHEMA_AVRO, ROWS, COUNT_OF(ROWS));
}
END_TEST

START_TEST(a_protobuf_example_has_every_field)
{
    static const char *const ROWS[][2] = {
        {PROTO3("int64 a = 1; E e = 2; N n = 3; optional float f = 4;"), "{`a`:`0`,`e`:`A`,`n`:{`n`:0},`f`:0.0}"},
        {PROTO3("map<string, E> m = 1; repeated bool r = 2; bytes b = 3;"), "{`m`:{`string`:`A`},`r`:[false],`b`:``}"},
        {PROTO3("oneof o { M m = 1; string s = 2; int32 i = 3; } repeated M all = 4; map<int32, M> by = 5;"),
         "{`s`:`string`,`all`:[],`by`:{}}"},
        {PROTO3("google.protobuf.Timestamp t = 1; google.protobuf.StringValue s = 2;"), "{`t`:`1970-01-01T00:00:00Z`,`s`:`string`}"},
        {"message M { required E e = 1; optional group G = 2 { required int32 x = 3; } } enum E { X = 5; }", "{`e`:`X`,`g`:{`x`:0}}"},
    };
    expect_examples(SCHEMA_PROTOBUF, ROWS, COUNT_OF(ROWS));
}
END_TEST

START_TEST(a_json_example_meets_its_keywords)
{
    static const char *const ROWS[][2] = {
        {OBJECT("`b`:{`type`:[`null`,`boolean`]},`a`:{`enum`:[3,4]},`d`:{`default`:7}"), "{`b`:false,`a`:3,`d`:7}"},
        {"{`type`:`integer`,`exclusiveMinimum`:10,`multipleOf`:4}", "12"},
        {"{`type`:`number`,`exclusiveMinimum`:0,`exclusiveMaximum`:1}", "0.5"},
        {"{`type`:`string`,`format`:`date`}", "`2026-01-01`"},
        {"{`type`:`string`,`maxLength`:3}", "`str`"},
        {"{`type`:`string`,`pattern`:`^(?!x)(EU|US)-[A-Z]{2}\\\\d+(\\\\.é)?$`}", "`EU-AA0`"},
        {"{`type`:`string`,`pattern`:`^[0-9]+$`,`minLength`:3}", "`000`"},
        {"{`type`:`array`,`items`:{`type`:`integer`},`minItems`:2}", "[0,0]"},
        {"{`anyOf`:[{`type`:`null`},{`$ref`:`ref`}]}\f" OBJECT("`a`:true"), "{`a`:`string`}"},
        {"{`allOf`:[" OBJECT("`a`:{`type`:`number`}") "," OBJECT("`a`:{`minimum`:2}") "],`required`:[`z`]}", "{`z`:`string`,`a`:2}"},
        {"{`type`:`object`,`additionalProperties`:{`type`:`integer`}}", "{`key`:0}"},
        {OBJECT("`next`:{`$ref`:`#`},`all`:{`type`:`array`,`items`:{`$ref`:`#`}},`no`:false"), "{`all`:[]}"},
    };
    expect_examples(SCHEMA_JSON, ROWS, COUNT_OF(ROWS));
    struct value_error error;
    struct slice json = example_of(SCHEMA_JSON, "{`required`:[`a`],`properties`:{`a`:{`type`:`string`,`pattern`:`^(?=.*9).$`}}}", &error);
    ck_assert(slice_equal(json, row_text("{`a`:`string`}")));
    ck_assert_str_eq(error.path, "a");
}
END_TEST

/* Each type holds the next one twice, which makes 2^40 values in all. */
START_TEST(an_example_is_bounded)
{
    const char *const rows[] = {
        [SCHEMA_AVRO] =
            row_repeated("[", NAMED("R#", FIELD("a", "[`null`,`R@`]") "," FIELD("b", "[`null`,`R@`]")) ",", 40, NAMED("R40", "") "]"),
        [SCHEMA_JSON] = row_repeated("{`$ref`:`d0`,`definitions`:{", "`#`:{`$id`:`d#`,`properties`:{`a`:{`$ref`:`d@`},`b`:{`$ref`:`d@`}}},",
                                     40, "`end`:{`$id`:`d40`}}}"),
        [SCHEMA_PROTOBUF] = row_repeated("syntax = `proto3`;", "message M# { M@ a = 1; M@ b = 2; }", 40, "message M40 {}")};
    struct value_error error;
    for (enum schema_type type = SCHEMA_AVRO; type <= SCHEMA_PROTOBUF; type++) {
        struct slice json = example_of(type, rows[type], &error);
        ck_assert_msg(!error.message[0] && json.n > 1000 && json.n < 50000, "%zu bytes: %s", json.n, error.message);
    }
    ck_assert(!example_of(SCHEMA_AVRO, NAMED("R", FIELD("self", "`R`")), &error).p && strstr(error.message, "has no value"));
    ck_assert(!example_of(SCHEMA_PROTOBUF, "message M { required M m = 1; }", &error).p && strstr(error.message, "has no value"));
}
END_TEST

static struct slice with_defaults(const char *row, const char *hex)
{
    struct schema *schema = row_schema(SCHEMA_PROTOBUF, row);
    struct value_codec *codec = value_codec_create(schema);
    struct value_error error;
    struct slice json = arena_copy(&row_arena, value_decode_with_defaults(codec, &(struct value_frame){.data = row_bytes(hex)}, &error));
    value_codec_destroy(codec);
    schema_destroy(schema);
    return json;
}

START_TEST(protobuf_defaults_are_printed_for_fields_without_presence)
{
    static const char *const ROWS[][3] = {
        {PROTO3("E e = 1; int64 i = 2; string s = 3; repeated N r = 4; map<int32, N> m = 5; N n = 6; optional bool o = 7;"), "00",
         "{`e`:`A`,`i`:`0`,`s`:``,`r`:[],`m`:{}}"},
        {PROTO3("N n = 1; oneof o { int32 a = 2; } E e = 3;"), "00 0a00 1801", "{`n`:{`n`:0},`e`:`B`}"},
        {"message M { optional int32 a = 1 [default = 5]; repeated int32 r = 2; }", "00", "{`r`:[]}"},
    };
    for (size_t i = 0; i < COUNT_OF(ROWS); i++) {
        struct slice json = with_defaults(ROWS[i][0], ROWS[i][1]);
        ck_assert_msg(slice_equal(json, row_text(ROWS[i][2])), "%.*s", SLICE_ARG(json));
        expect_encoded(SCHEMA_PROTOBUF, ROWS[i][0], ROWS[i][1], ROWS[i][2]);
    }
    const char *wide = row_repeated("syntax = `proto3`; message M { repeated M all = 9999;", "int32 f# = @;", 2000, "}");
    ck_assert_uint_eq(with_defaults(wide, row_repeated("00", "faf004 00", 2000, "")).n, strlen("{`all`:[]}") + 2000 * strlen("{},") - 1);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(an_avro_example_has_every_field),
        TEST(a_protobuf_example_has_every_field),
        TEST(a_json_example_meets_its_keywords),
        TEST(an_example_is_bounded),
        TEST(protobuf_defaults_are_printed_for_fields_without_presence),
    };
    return check_main("value_example", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
