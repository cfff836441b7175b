/* Protobuf values. The data begins with the message indexes. tests/compat/schemas asks Google's library about many more. */
#include "tests/unit/registry/formats/value_rows.h"

#define PROTO3(fields)                                                                                                                     \
    "syntax = `proto3`; package p; message M {" fields "} message N { int32 n = 1; string s = 2; } enum E { A = 0; B = 1; }"
#define PROTO2(fields)   "syntax = `proto2`; message M {" fields "} enum E { A = 0; B = 1; }"
#define WELL_KNOWN(type) PROTO3("google.protobuf." type " v = 1;")
#define NESTED                                                                                                                             \
    "syntax = `proto3`; package p; message A {} enum E { X = 0; } message B { map<int32, int32> m = 1; message C { int32 c = 1; } }"

START_TEST(protobuf_values_go_both_ways)
{
    static const char *const rows[][3] = {
        {PROTO3("int32 a_b = 1; int64 c = 2 [json_name = `x`];"), "00 08 ffffffffffffffffff01 10 05", "{`aB`:-1,`x`:`5`}"},
        {PROTO3("uint32 a = 1; sint32 b = 2; sfixed32 c = 3;"), "00 08 ffffffff0f 10 03 1d feffffff", "{`a`:4294967295,`b`:-2,`c`:-2}"},
        {PROTO3("fixed64 a = 1; float f = 2;"), "00 09 ffffffffffffffff 15 0000c07f", "{`a`:`18446744073709551615`,`f`:`NaN`}"},
        {PROTO3("bytes b = 1; bool t = 2; optional int32 o = 3;"), "00 0a02 fbff 1001 1800", "{`b`:`+/8=`,`t`:true,`o`:0}"},
        {PROTO3("repeated E e = 1; repeated N n = 2;"), "00 0a03 000107 1200 1202 0801", "{`e`:[`A`,`B`,7],`n`:[{},{`n`:1}]}"},
        {PROTO3("map<bool, N> m = 1; map<int64, E> e = 2;"), "00 0a04 0801 1200 1204 0802 1000", "{`m`:{`true`:{}},`e`:{`2`:`A`}}"},
        {PROTO2("repeated int32 r = 1; optional group G = 2 { required int32 x = 3; }"), "00 0801 0802 13 1800 14",
         "{`r`:[1,2],`g`:{`x`:0}}"},
        {WELL_KNOWN("Timestamp"), "00 0a0b 08 ffffffffffffffffff01", "{`v`:`1969-12-31T23:59:59Z`}"},
        {WELL_KNOWN("Timestamp"), "00 0a0b 10 ffffffffffffffffff01", "{`v`:{`nanos`:-1}}"},
        {PROTO2("optional int32 a_b = 1; optional int32 aB = 2;"), "00 0801 1002", "{`a_b`:1,`aB`:2}"},
        {WELL_KNOWN("Duration"), "00 0a08 0801 10 80cab5ee01", "{`v`:`1.500s`}"},
        {WELL_KNOWN("FieldMask"), "00 0a08 0a03 615f62 0a01 63", "{`v`:`aB,c`}"},
        {WELL_KNOWN("Int32Value"), "00 0a00", "{`v`:0}"},
        {WELL_KNOWN("Value"), "00 0a02 0800", "{`v`:null}"},
        {WELL_KNOWN("Struct"), "00 0a0d 0a0b 0a0161 1206 3204 0a02 2001", "{`v`:{`a`:[true]}}"},
        {WELL_KNOWN("Any"), "00 0a0a 0a04 2f702e4e 1202 0801", "{`v`:{`@type`:`/p.N`,`n`:1}}"},
        {WELL_KNOWN("Any"), "00 0a09 0a04 2f702e4e 1201 ff", "{`v`:{`typeUrl`:`/p.N`,`value`:`/w==`}}"},
        {WELL_KNOWN("Api"), "00 0a02 0801", "{`v`:`CAE=`}"},
        {PROTO3("google.type.Date d = 1;"), "00 0a02 1002", "{`d`:{`month`:2}}"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_both_ways(SCHEMA_PROTOBUF, rows[i][0], rows[i][1], rows[i][2]);
}
END_TEST

START_TEST(protobuf_fields_may_repeat_in_any_order)
{
    static const char *const rows[][3] = {
        {PROTO3("int32 a = 1; repeated int32 r = 2;"), "00 1001 0801 1202 0203 0802 7801", "{`a`:2,`r`:[1,2,3]}"},
        {PROTO3("int32 a = 1; repeated int32 r = 2;"), "00 0801 0800 1200", "{}"},
        {PROTO3("N n = 1;"), "00 0a02 0801 0a03 120178", "{`n`:{`n`:1,`s`:`x`}}"},
        {PROTO3("oneof o { N n = 1; int32 i = 2; }"), "00 0a02 0801 1005 0a03 120178", "{`n`:{`s`:`x`}}"},
        {PROTO2("oneof o { M m = 1; int32 i = 2; } required E e = 3;"), "00 0a00 1005 1800", "{`i`:5,`e`:`A`}"},
        {PROTO3("map<string, N> m = 1;"), "00 0a00", "{`m`:{``:{}}}"},
        {PROTO3("map<string, int32> m = 1;"), "00 0a05 0a0122 1001 0a05 0a0162 1002 0a05 0a0122 1003", "{`m`:{`b`:2,`\\``:3}}"},
        {PROTO3("map<int32, int32> m = 1;"), "00 0a02 1001 0a04 0800 1002", "{`m`:{`0`:2}}"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_decoded(SCHEMA_PROTOBUF, rows[i][0], rows[i][1], rows[i][2]);
    expect_encoded(SCHEMA_PROTOBUF, PROTO3("int32 a_b = 1; int64 c = 2; N n = 3; bytes d = 4; E e = 5;"), "00 0801 1002 2202 fbff",
                   "{`d`:`-_8`,`n`:null,`c`:2,`a_b`:`1`,`e`:0}");
    expect_encoded(SCHEMA_PROTOBUF, PROTO3("bytes b = 1;"), "00 0a01 fb", "{`b`:`-_`}");
    expect_encoded(SCHEMA_PROTOBUF, WELL_KNOWN("Timestamp"), "00 0a06 08 8098ecc503", "{`v`:`2000-02-29T01:30:00+01:30`}");
}
END_TEST

START_TEST(protobuf_integers_keep_their_digits)
{
    expect_encoded(SCHEMA_PROTOBUF, PROTO3("uint64 u = 1;"), "00 08 ffffffffffffffffff01", "{`u`:1.8446744073709551615e19}");
    expect_encoded(SCHEMA_PROTOBUF, PROTO3("sfixed64 s = 1;"), "00 09 0100000000002000", "{`s`:9007199254740993}");
    expect_encoded(SCHEMA_PROTOBUF, WELL_KNOWN("Int64Value"), "00 0a09 08 8180808080808010", "{`v`:9007199254740993}");
}
END_TEST

/* The descriptor of: edition = "2023"; message M { M m = 1 [features.message_encoding = DELIMITED]; E e = 2; } enum E { A = 0; } */
#define EDITION_2023 "CgdtLnByb3RvIigKAU0SFAoBbRgBIAEoCzICLk1CBaoBAigCEg0KAWUYAiABKA4yAi5FKgoKAUUSBQoBQRAAYghlZGl0aW9uc3DoBw=="

START_TEST(an_edition_is_read_by_its_features)
{
    expect_both_ways(SCHEMA_PROTOBUF, EDITION_2023, "00 0b 1007 0c", "{`m`:{`e`:7}}");
    const char *stored = row_printed(SCHEMA_PROTOBUF, EDITION_2023, SCHEMA_CANONICAL);
    ck_assert_msg(strstr(stored, "[features = {\n    message_encoding: DELIMITED\n  }]"), "%s", stored);
    ck_assert(!strstr(row_printed(SCHEMA_PROTOBUF, row_printed(SCHEMA_PROTOBUF, stored, SCHEMA_SERIALIZED), SCHEMA_CANONICAL), "features"));
    expect_decoded(SCHEMA_PROTOBUF, "message M { optional M m = 1; }", "00 0b 0c", "{`m`:{}}");
    const char *strict = "option features = {enum_type: CLOSED, field_presence: IMPLICIT}; enum E { A = 0; } message M { optional E e = 1;"
                         "optional int32 id = 2 [features = {field_presence: LEGACY_REQUIRED}]; }";
    expect_bad_data(SCHEMA_PROTOBUF, strict, "00 0807 1000", "field e: the enum E has no value 7");
    expect_bad_data(SCHEMA_PROTOBUF, strict, "00", "field id: it is required");
    expect_encoded(SCHEMA_PROTOBUF, strict, "00 1000", "{`e`:`A`,`id`:0}");
}
END_TEST

START_TEST(a_field_of_an_unknown_type_passes_a_check_and_is_named)
{
    struct slice reason;
    struct schema *schema = row_parse(SCHEMA_PROTOBUF, PROTO3("other.T t = 1; int32 i = 2;"), false, &reason);
    struct value_codec *codec = value_codec_create(schema);
    struct value_error error;
    ck_assert(value_check(codec, &(struct value_frame){.data = row_bytes("00 0801")}, &error));
    ck_assert(!value_check(codec, &(struct value_frame){.data = row_bytes("00 0a00 1200")}, &error));
    ck_assert(strstr((const char *)value_unchecked(schema, &row_arena).p, "the type \"other.T\""));
    value_codec_destroy(codec);
    schema_destroy(schema);
}
END_TEST

START_TEST(a_comment_ends_with_any_kind_of_line_end)
{
    expect_both_ways(SCHEMA_PROTOBUF, "syntax = `proto3`;\r// one\rmessage M {\r  int32 a = 1; // two\r}\r", "00 0801", "{`a`:1}");
    expect_refusal(SCHEMA_PROTOBUF, "syntax = `proto3`;\r\r\n?", "line 3, column 1");
}
END_TEST

static void add_message_name(void *names, struct slice name) { writer_bytes(names, name); }

START_TEST(message_indexes_choose_the_message)
{
    struct schema *schema = row_schema(SCHEMA_PROTOBUF, NESTED);
    struct value_codec *codec = value_codec_create(schema);
    struct value_error error;
    struct value_frame frame;
    static const char *const rows[][2] = {{"A", "00"}, {"p.B", "02 02"}, {"B.C", "04 02 00"}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct slice bytes = value_encode(codec, 1, slice_str(rows[i][0]), SLICE_LITERAL("{}"), &error);
        ck_assert(value_read_frame(bytes, SLICE_NULL, &frame, &error) && slice_equal(frame.data, row_bytes(rows[i][1])));
    }
    ck_assert(!value_encode(codec, 1, SLICE_LITERAL("C"), SLICE_LITERAL("{}"), &error).p);
    ck_assert_str_eq(error.message, "the schema has no message C; it has A, B");
    ck_assert(value_read_frame(row_bytes("0805"), row_bytes("00 00000001 04 02 00"), &frame, &error));
    ck_assert(slice_equal_str(value_decode(codec, &frame, &error), "{\"c\":5}"));
    struct writer names = {0};
    schema_visit_messages(schema, add_message_name, &names);
    ck_assert(slice_equal_str(writer_slice(&names), "p.Ap.Bp.B.C"));
    writer_deinit(&names);
    value_codec_destroy(codec);
    schema_destroy(schema);
    static const char *const wrong[] = {"", "02 04", "01", "02 01", "06 02 00 00", "04 02"};
    for (size_t i = 0; i < COUNT_OF(wrong); i++) expect_bad_data(SCHEMA_PROTOBUF, NESTED, wrong[i], "name no message");
}
END_TEST

START_TEST(bad_protobuf_data_names_its_field)
{
    static const char *const rows[][3] = {
        {PROTO3("repeated N n = 1;"), "00 0a00 0a03 1201ff", "field n[1].s: this string is not valid UTF-8"},
        {PROTO3("map<string, N> m = 1;"), "00 0a07 0a0161 1202 1001", "field m.a.s: it has the wire type 0, but its type needs 2"},
        {PROTO3("string s = 1;"), "00 0a05 61", "field s: it has the length 5, but 1 bytes are left"},
        {PROTO3("repeated fixed32 r = 1;"), "00 0a05 0000000000", "field r[1]: the data ends"},
        {PROTO3(""), "00 0000", "a field has the number 0"},
        {PROTO3(""), "00 0b 14", "wire type 4"},
        {PROTO2("optional M m = 1; required int32 id = 2;"), "00 0a00 1001", "field m.id: it is required, but missing"},
        {PROTO2("optional E e = 1;"), "00 0807", "field e: the enum E has no value 7"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_bad_data(SCHEMA_PROTOBUF, rows[i][0], rows[i][1], rows[i][2]);
    expect_bad_data(SCHEMA_PROTOBUF, PROTO3(""), row_repeated("00", "0b", 1000, ""), "nested more than 200 levels");
}
END_TEST

START_TEST(bad_json_for_protobuf_names_its_field)
{
    static const char *const rows[][3] = {
        {PROTO3("repeated N n = 1;"), "{`n`:[{`n`:2147483648}]}", "field n[0].n: expected a value of the type int32, but found 2147483648"},
        {PROTO3("uint64 u = 1;"), "{`u`:-1}", "field u: expected a value of the type uint64"},
        {PROTO3(""), "{`x`:1}", "field x: the message p.M has no such field"},
        {PROTO3("int32 a_b = 1;"), "{`a_b`:1,`aB`:1}", "given twice"},
        {PROTO3("oneof o { int32 a = 1; int32 b = 2; }"), "{`a`:1,`b`:1}", "field a: it is in a oneof with b"},
        {PROTO3("E e = 1;"), "{`e`:`C`}", "field e: expected a value of p.E"},
        {PROTO3("map<int32, int32> m = 1;"), "{`m`:{`x`:1}}", "field m.x: expected a value of the type int32, but found `x`"},
        {PROTO3("bytes b = 1;"), "{`b`:`!`}", "base64"},
        {PROTO3("bytes b = 1;"), "{`b`:`AAAAA`}", "base64"},
        {PROTO3("int64 i = 1;"), "{`i`:9223372036854775808}", "field i: expected a value of the type int64"},
        {PROTO3("uint64 u = 1;"), "{`u`:`1.00000000000000000001`}", "field u: expected a value of the type uint64"},
        {WELL_KNOWN("Duration"), "{`v`:`0.0000000001s`}", "field v: expected a duration"},
        {WELL_KNOWN("FieldMask"), "{`v`:`a_b`}", "lowerCamelCase"},
        {PROTO2("required int32 id = 1;"), "{}", "field id: it is required"},
        {WELL_KNOWN("Timestamp"), "{`v`:`2023-02-29T00:00:00Z`}", "field v: expected a time"},
        {WELL_KNOWN("Any"), "{`v`:{`@type`:`/p.X`}}", "field v.@type: expected the URL"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_error(SCHEMA_PROTOBUF, rows[i][0], ROW_ENCODE, row_text(rows[i][1]), rows[i][2]);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(protobuf_values_go_both_ways),
        TEST(protobuf_fields_may_repeat_in_any_order),
        TEST(message_indexes_choose_the_message),
        TEST(bad_protobuf_data_names_its_field),
        TEST(bad_json_for_protobuf_names_its_field),
        TEST(protobuf_integers_keep_their_digits),
        TEST(an_edition_is_read_by_its_features),
        TEST(a_field_of_an_unknown_type_passes_a_check_and_is_named),
        TEST(a_comment_ends_with_any_kind_of_line_end),
    };
    return check_main("value_protobuf", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
