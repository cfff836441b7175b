/* Frames, and Avro values. tests/compat/schemas asks Apache Avro about many more. */
#include "tests/unit/registry/formats/value_rows.h"

#define NAMED(name, fields) "{`type`:`record`,`name`:`" name "`,`fields`:[" fields "]}"
#define RECORD(fields)      NAMED("R", fields)
#define FIELD(name, type)   "{`name`:`" name "`,`type`:" type "}"
#define ARRAY(type)         "{`type`:`array`,`items`:" type "}"
#define MAP(type)           "{`type`:`map`,`values`:" type "}"
#define SUIT                "{`type`:`enum`,`name`:`Suit`,`symbols`:[`A`,`B`]}"
#define PRICE               RECORD(FIELD("p", "{`type`:`bytes`,`logicalType`:`decimal`,`precision`:4,`scale`:2}"))
#define FIXED_PRICE         "{`type`:`fixed`,`name`:`F`,`size`:3,`logicalType`:`decimal`,`precision`:6,`scale`:1}"
#define ORDER               RECORD(FIELD("id", "`int`") "," FIELD("items", ARRAY(NAMED("Item", FIELD("name", "[`null`,`string`]")))))
#define LIST                RECORD(FIELD("next", "[`null`,`R`]"))

START_TEST(a_frame_names_its_schema_in_a_prefix_or_a_header)
{
    struct value_frame frame;
    struct value_error error;
    ck_assert(value_read_frame(row_bytes("00 00000102 aa"), SLICE_NULL, &frame, &error));
    ck_assert(frame.id == 258 && !frame.guid.p && !frame.indexes.p && slice_equal(frame.data, row_bytes("aa")));
    ck_assert(value_read_frame(row_bytes("aa"), row_bytes("01 000102030405060708090a0b0c0d0e0f 0202"), &frame, &error));
    ck_assert(frame.id == -1 && frame.guid.n == VALUE_GUID_SIZE && frame.indexes.n == 2 && slice_equal(frame.data, row_bytes("aa")));
    static const char *const rows[][2] = {{"", "0 bytes"}, {"00 0000", "3 bytes"}, {"7b7d", "byte 0x7b"}, {"00 ffffffff", "id -1"}};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        ck_assert(!value_read_frame(row_bytes(rows[i][0]), SLICE_NULL, &frame, &error));
        ck_assert_msg(strstr(error.message, rows[i][1]), "%s", error.message);
    }
}
END_TEST

START_TEST(avro_values_go_both_ways)
{
    static const char *const rows[][3] = {
        {"`null`", "", "null"},
        {"`boolean`", "01", "true"},
        {"`int`", "ffffffff0f", "-2147483648"},
        {"`long`", "feffffffffffffffff01", "9223372036854775807"},
        {"`float`", "cdcccc3d", "0.1"},
        {"`double`", "0000000000000080", "-0.0"},
        {"`double`", "000000000000f0ff", "`-Infinity`"},
        {"`string`", "0a c3a9 1b c29b", "`é\\u001b\\u009b`"},
        {"`bytes`", "00ff", "`\\u0000ÿ`"},
        {ARRAY("`bytes`"), "02 02ff 00", "[`ÿ`]"},
        {SUIT, "02", "`B`"},
        {MAP("`int`"), "04 0261 02 0262 04 00", "{`a`:1,`b`:2}"},
        {ORDER, "0e 04 00 02 0278 00", "{`id`:7,`items`:[{`name`:null},{`name`:`x`}]}"},
        {"[`int`,`long`]", "02 02", "{`long`:1}"},
        {"[`null`," MAP(MAP("`int`")) "]", "02 02 066d6170 00 00", "{`map`:{`map`:{}}}"},
        {"[`null`," RECORD(FIELD("R", "`int`")) "]", "02 02", "{`R`:{`R`:1}}"},
        {PRICE, "04 04d2", "{`p`:12.34}"},
        {PRICE, "02 fb", "{`p`:-0.05}"},
        {PRICE, "02 00", "{`p`:0.00}"},
        {PRICE, "06 617e63", "{`p`:`a~c`}"},
        {FIXED_PRICE, "ffff80", "-12.8"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_both_ways(SCHEMA_AVRO, rows[i][0], rows[i][1], rows[i][2]);
    expect_decoded(SCHEMA_AVRO, ARRAY("`int`"), "03 04 0204 02 06 00", "[1,2,3]");
    expect_decoded(SCHEMA_AVRO, MAP(MAP("`int`")), "04 0261 00 0261 06 0278 02 0279 04 0278 06 00 00", "{`a`:{`y`:2,`x`:3}}");
}
END_TEST

START_TEST(avro_takes_plain_and_wrapped_json)
{
    static const char *const rows[][3] = {
        {"[`null`,`string`]", "02 0278", "{`string`:`x`}"},
        {"[`int`,`long`,`string`]", "02 8080808020", "4294967296"},
        {"[`string`," MAP("`int`") "]", "02 02 0c737472696e67 02 00", "{`string`:1}"},
        {"[" NAMED("a.A", FIELD("x", "`int`")) "," NAMED("a.B", FIELD("y", "`int`")) "]", "02 02", "{`y`:1}"},
        {"[" NAMED("a.A", FIELD("x", "`int`")) "," NAMED("a.B", FIELD("x", "`int`")) "]", "02 02", "{`B`:{`x`:1}}"},
        {RECORD(FIELD("a", "`int`,`default`:3") "," FIELD("b", "[`null`,`int`],`default`:null")), "06 00", " {} "},
        {"[" MAP("`bytes`") ",{`type`:`bytes`,`logicalType`:`decimal`,`precision`:4}]", "00 02 0a6279746573 043132 00",
         "{`map`:{`bytes`:`12`}}"},
        {"`int`", "d00f", "1e3"},
        {PRICE, "04 0096", "{`p`:1.5}"},
        {PRICE, "04 04d2", "{`p`:`\\u0004Ò`}"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_encoded(SCHEMA_AVRO, rows[i][0], rows[i][1], rows[i][2]);
}
END_TEST

START_TEST(a_union_takes_the_branch_that_keeps_the_digits)
{
    static const char *const rows[][3] = {
        {"[`double`,`long`]", "9007199254740993", "{`long`:9007199254740993}"},
        {"[`float`,`int`]", "123456790", "{`int`:123456790}"},
        {"[`double`,`long`]", "3", "{`double`:3.0}"},
        {"[`float`,`double`]", "0.1", "{`float`:0.1}"},
        {"[`float`,`double`]", "0.123456789", "{`double`:0.123456789}"},
        {"[`float`,`double`,`string`]", "0.12345678901234567890123", "{`double`:0.12345678901234568}"},
        {"[`double`,{`type`:`bytes`,`logicalType`:`decimal`,`precision`:30,`scale`:2}]", "12345678901234567.89",
         "{`bytes`:12345678901234567.89}"},
        {"[" NAMED("A", FIELD("x", "[`null`,`float`]")) "," NAMED("B", FIELD("x", "`long`")) "]", "{`x`:16777217}", "{`B`:{`x`:16777217}}"},
        {"[`float`,`long`]", "{`float`:16777217}", "{`float`:16777216.0}"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct value_error error;
        struct slice bytes = row_call(SCHEMA_AVRO, rows[i][0], ROW_ENCODE, row_text(rows[i][1]), &error);
        struct slice json = row_call(SCHEMA_AVRO, rows[i][0], ROW_DECODE, bytes, &error);
        ck_assert_msg(slice_equal(json, row_text(rows[i][2])), "%s: %.*s %s", rows[i][1], SLICE_ARG(json), error.message);
    }
}
END_TEST

/* The last time in a value. */
static struct value_note time_in(enum schema_type type, const char *row, const char *hex, size_t count, const char *text)
{
    struct schema *schema = row_schema(type, row);
    struct value_codec *codec = value_codec_create(schema);
    struct value_error error;
    struct slice json = value_decode(codec, &(struct value_frame){.data = row_bytes(hex)}, &error);
    struct value_notes notes = value_notes(codec);
    ck_assert_uint_eq(notes.count, count);
    struct value_note last = notes.at[count - 1];
    ck_assert(slice_equal(slice_make(json.p + last.at, json.n - last.at), row_text(text)));
    value_codec_destroy(codec);
    schema_destroy(schema);
    return last;
}

START_TEST(times_are_found_in_the_decoded_text)
{
    struct value_note day = time_in(SCHEMA_AVRO, MAP("{`type`:`int`,`logicalType`:`date`}"), "06 0261 02 0262 04 0261 06 00", 2, "3}");
    ck_assert(day.kind == VALUE_TIME_DATE && day.ms == INT64_C(3) * 86400000);
    struct value_note local = time_in(SCHEMA_AVRO, "{`type`:`long`,`logicalType`:`local-timestamp-micros`}", "01", 1, "-1");
    ck_assert(local.kind == VALUE_TIME_LOCAL && local.ms == -1);
    const char *message = "syntax = `proto3`; message M { google.protobuf.Timestamp t = 1; }";
    ck_assert_int_eq(time_in(SCHEMA_PROTOBUF, message, "00 0a02 0802", 1, "`1970-01-01T00:00:02Z`}").ms, 2000);
}
END_TEST

START_TEST(bad_avro_data_names_its_field)
{
    static const char *const rows[][3] = {
        {ORDER, "0e 04 00 04", "field items[1].name: the index is 2, but the union has 2 branches"},
        {ORDER, "0e 02 02 08 78", "field items[0].name: this string has the length 4, but 1 bytes are left"},
        {ORDER, "0e 02 02 02ff 00", "field items[0].name: this string is not valid UTF-8"},
        {ORDER, "0e 02 00", "field items: the data ends"},
        {ORDER, "ffffffff1f 00", "field id: the data ends within this int, or a number in it is too long"},
        {ORDER, "0e 00 00", "1 bytes follow the end"},
        {MAP("`boolean`"), "02 04611b 02 00", "field a?: a boolean is 0 or 1"},
        {ARRAY("`int`"), "01 04 02 00", "a block claims 2 bytes, but its items have 1"},
        {SUIT, "01", "the index is -1"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_bad_data(SCHEMA_AVRO, rows[i][0], rows[i][1], rows[i][2]);
}
END_TEST

START_TEST(a_decimal_that_would_not_be_taken_back_is_not_printed)
{
    expect_error(SCHEMA_AVRO, PRICE, ROW_DECODE, SLICE_LITERAL("\0"), "is empty or was written as text");
    expect_error(SCHEMA_AVRO, PRICE, ROW_DECODE, SLICE_LITERAL("\016unknown"), "is empty or was written as text");
}
END_TEST

START_TEST(bad_json_for_avro_names_its_field)
{
    static const char *const rows[][3] = {
        {ORDER, "{`id`:1,`items`:[{`name`:5}]}", "field items[0].name: expected a string, but found 5"},
        {ORDER, "{`id`:1,`items`:[{`name`:{`string`:5}}]}", "field items[0].name: expected a string, but found 5"},
        {ORDER, "{`id`:2147483648,`items`:[]}", "field id: expected an int"},
        {ORDER, "{`id`:1.5,`items`:[]}", "field id: expected an int"},
        {ORDER, "{`items`:[]}", "field id: it is missing"},
        {ORDER, "{`id`:1,`item`:[]}", "field item: the record R has no such field"},
        {ORDER, "{`id`:1,", "invalid JSON at line 1, column 9"},
        {"[`int`,`string`]", "true", "expected one of [int, string], but found true"},
        {SUIT, "`C`", "expected a symbol of Suit, but found `C`"},
        {"[`int`,`long`]", "9223372036854775808", "expected one of [int, long]"},
        {"`string`", "`\\ud83d`", "half of a surrogate pair"},
        {"`float`", "1e39", "expected a float"},
        {"`bytes`", "`€`", "U+00FF"},
        {PRICE, "{`p`:1.234}", "field p: 1.234 does not fit a decimal with the precision 4 and the scale 2"},
        {PRICE, "{`p`:100}", "does not fit a decimal"},
        {PRICE, "{`p`:`12.34`}", "a decimal without quotes"},
        {PRICE, "{`p`:`12,50`}", "a decimal without quotes"},
        {PRICE, "{`p`:`unknown`}", "a decimal without quotes"},
        {PRICE, "{`p`:`N/A`}", "a decimal without quotes"},
        {PRICE, "{`p`:`null`}", "a decimal without quotes"},
        {PRICE, "{`p`:`5 EUR`}", "a decimal without quotes"},
        {PRICE, "{`p`:`£5`}", "a decimal without quotes"},
        {PRICE, "{`p`:`£19.99`}", "a decimal without quotes"},
        {PRICE, "{`p`:`-`}", "a decimal without quotes"},
        {PRICE, "{`p`:``}", "a decimal without quotes"},
        {"[{`type`:`map`,`values`:`bytes`},{`type`:`bytes`,`logicalType`:`decimal`,`precision`:4}]", "{`bytes`:`12`}", "without quotes"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_error(SCHEMA_AVRO, rows[i][0], ROW_ENCODE, row_text(rows[i][1]), rows[i][2]);
}
END_TEST

START_TEST(avro_values_meet_their_limits)
{
    expect_bad_data(SCHEMA_AVRO, ARRAY("`null`"), "feffffffffffffff7f 00", "the record is too complex");
    expect_bad_data(SCHEMA_AVRO, RECORD(FIELD("self", "`R`")), "", "nested more than 200 levels");
    expect_bad_data(SCHEMA_AVRO, LIST, row_repeated("", "02", VALUE_DEPTH_MAX, "00"), "nested more than 200 levels");
    const char *deepest = row_repeated(row_repeated("", "{`next`:", VALUE_DEPTH_MAX, "null"), "}", VALUE_DEPTH_MAX, "");
    expect_both_ways(SCHEMA_AVRO, LIST, row_repeated("", "02", VALUE_DEPTH_MAX - 1, "00"), deepest);
    expect_bad_data(SCHEMA_AVRO, LIST, row_repeated("", "02", 100, "04"), "field ...next.next.");
    /* Each record holds the next one twice, and the last is empty: 2^40 values in no bytes. */
    const char *doubling = row_repeated("[", NAMED("R#", FIELD("a", "`R@`") "," FIELD("b", "`R@`")) ",", 40, NAMED("R40", "") "]");
    expect_bad_data(SCHEMA_AVRO, doubling, "00", "the record is too complex");
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_frame_names_its_schema_in_a_prefix_or_a_header),
        TEST(avro_values_go_both_ways),
        TEST(avro_takes_plain_and_wrapped_json),
        TEST(a_union_takes_the_branch_that_keeps_the_digits),
        TEST(times_are_found_in_the_decoded_text),
        TEST(bad_avro_data_names_its_field),
        TEST(a_decimal_that_would_not_be_taken_back_is_not_printed),
        TEST(bad_json_for_avro_names_its_field),
        TEST(avro_values_meet_their_limits),
    };
    return check_main("value_avro", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
