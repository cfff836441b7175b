/* Protobuf schemas, as text and as descriptors. tests/compat/schemas asks protoc about many more. */
#include "tests/unit/registry/formats/schema_rows.h"

#define PROTO3       "syntax = `proto3`;\n"
#define M3(fields)   PROTO3 "message M {" fields "}"
#define M2(fields)   "message M {" fields "}"
#define USER(shared) PROTO3 "import `ref`; message M { lib.S s = 1; }\f" PROTO3 "package lib; message S { S next = 1; " shared " }"

/* What protoc 3.21 makes of: syntax = "proto3"; package p; message M { map<string, M> by_id = 1; optional bool on = 2; } */
#define DESCRIPTOR                                                                                                                         \
    "CgdtLnByb3RvEgFwIoMBCgFNEiMKBWJ5X2lkGAEgAygLMg4ucC5NLkJ5SWRFbnRyeVIEYnlJZBITCgJvbhgCIAEoCEgAUgJvbogBARo9CglCeUlkRW50cnkSEAoDa2V5GAEg" \
    "ASgJUgNrZXkSGgoFdmFsdWUYAiABKAsyBC5wLk1SBXZhbHVlOgI4AUIFCgNfb25iBnByb3RvMw=="

START_TEST(texts_are_those_of_the_registry)
{
    static const struct {
        const char *given;
        enum schema_form form;
        const char *expected;
    } rows[] = {
        {"syntax='proto3';package p;enum E{A=0;}/* c */message M{oneof o{E e=0x2;}map<string,M>m=1;reserved 5 to max;} // end",
         SCHEMA_CANONICAL,
         PROTO3 "package p;\n\nmessage M {\n  reserved 5 to max;\n\n  map<string, M> m = 1;\n\n  oneof o {\n    E e = 2;\n  }\n}\n"
                "enum E {\n  A = 0;\n}\n"},
        {M2("optional bytes b = 1 [default = `\\xff\\0'`, deprecated = true];"), SCHEMA_CANONICAL,
         "\nmessage M {\n  optional bytes b = 1 [\n    deprecated = true,\n    default = `\\377\\000\\'`\n  ];\n}\n"},
        {"syntax = `proto2`; import `b`; import `a`; import `b`; message M { optional M b = 2; optional google.type.Date a = 1; }",
         SCHEMA_NORMALIZED, "\nimport `a`;\nimport `b`;\n\nmessage M {\n  optional .google.type.Date a = 1;\n  optional .M b = 2;\n}\n"},
        {M3("int32 a = 1 [(confluent.field_meta).tags = `x`, (confluent.field_meta) = {doc: `d` tags: `y`}];"), SCHEMA_NORMALIZED,
         PROTO3
         "\nmessage M {\n  int32 a = 1 [(confluent.field_meta) = {\n    doc: `d`,\n    tags: [\n      `x`,\n      `y`\n    ]\n  }];\n}\n"},
        {DESCRIPTOR, SCHEMA_CANONICAL,
         PROTO3 "package p;\n\nmessage M {\n  repeated .p.M.ByIdEntry by_id = 1 [json_name = `byId`];\n  optional bool on = 2 [json_name = "
                "`on`];\n\n"
                "  message ByIdEntry {\n    option map_entry = true;\n  \n    string key = 1 [json_name = `key`];\n"
                "    .p.M value = 2 [json_name = `value`];\n  }\n}\n"},
        {DESCRIPTOR, SCHEMA_NORMALIZED,
         PROTO3
         "package p;\n\nmessage M {\n  map<string, .p.M> by_id = 1 [json_name = `byId`];\n  optional bool on = 2 [json_name = `on`];\n}\n"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_text(SCHEMA_PROTOBUF, rows[i].given, rows[i].form, rows[i].expected);
}
END_TEST

START_TEST(a_descriptor_keeps_what_the_text_says)
{
    static const char *const rows[] = {
        M3("optional int32 a = 1; oneof o { M m = 2; E e = 3; } map<int32, E> by_id = 4; enum E { A = 0; B = -1; reserved 5 to max; }"),
        M2("optional bytes b = 1 [default = `\\377a`]; repeated group G = 2 { required int32 x = 1; } extensions 9 to max; reserved "
           "`r`;") "extend M { optional string s = 9 [default = `é`]; }",
        "import public `confluent/meta.proto`; import weak `google/type/date.proto`; option optimize_for = SPEED;" M2(
            "option (confluent.message_meta).tags = `t`;") "service S { rpc R (stream M) returns (M) { option idempotency_level = "
                                                           "IDEMPOTENT; } }",
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        const char *descriptor = row_printed(SCHEMA_PROTOBUF, rows[i], SCHEMA_SERIALIZED);
        expect_text(SCHEMA_PROTOBUF, descriptor, SCHEMA_NORMALIZED, row_printed(SCHEMA_PROTOBUF, rows[i], SCHEMA_NORMALIZED));
    }
}
END_TEST

START_TEST(a_descriptor_names_only_imports_that_exist)
{
    const char *descriptor = row_printed(SCHEMA_PROTOBUF, "import `missing`; import public `ref`;\fpackage lib;", SCHEMA_SERIALIZED);
    expect_text(SCHEMA_PROTOBUF, descriptor, SCHEMA_CANONICAL, "\nimport public `ref`;\n");
}
END_TEST

/* A record that Java wrote names N as the first message in M. */
START_TEST(entry_messages_come_behind_those_of_the_text)
{
    const char *descriptor = row_printed(SCHEMA_PROTOBUF, M3("map<int32, int32> a = 1; message N {}"), SCHEMA_SERIALIZED);
    ck_assert(strstr(row_printed(SCHEMA_PROTOBUF, descriptor, SCHEMA_CANONICAL), "message N {}\n  message AEntry"));
}
END_TEST

START_TEST(a_descriptor_of_proto3_has_the_constant_0_first)
{
    const char *normalized = row_printed(SCHEMA_PROTOBUF, PROTO3 "enum E { A = 0; B = -1; }", SCHEMA_NORMALIZED);
    const char *descriptor = row_printed(SCHEMA_PROTOBUF, normalized, SCHEMA_SERIALIZED);
    ck_assert(strstr(normalized, "{\n  B = -1;") && strstr(row_printed(SCHEMA_PROTOBUF, descriptor, SCHEMA_CANONICAL), "{\n  A = 0;"));
}
END_TEST

START_TEST(a_wrong_schema_is_explained)
{
    static const char *const rows[][2] = {
        {"// nothing", "empty"},
        {M3("int32 a = 1"), "line 2, column 23: expected ';'"},
        {PROTO3 "message M {", "expected '}'"},
        {M2("int32 a = 1;"), "expected optional, required or repeated"},
        {M3("required int32 a = 1;"), "proto3 has no required fields"},
        {M3("repeated map<int32, M> a = 1;"), "a map takes no label"},
        {M3("Missing a = 1;"), "The type Missing, which a uses, is not defined"},
        {M3("int32 a = 1; oneof o { bool b = 1; }"), "a and b of M have the same number 1"},
        {M3("int32 a = 0;"), "needs a number from 1"},
        {M3("int32 a = 4294967296;"), "32 bits"},
        {M3("") "enum M {}", "M is defined twice"},
        {"edition = `2023`;", "editions are not supported"},
        {"option a = `b", "the string does not end"},
        {"/* a", "the comment does not end"},
        {M3("") "\fmessage {", "In the reference ref: Invalid Protobuf"},
        {"nonsense", "neither the text of a .proto file nor"},
        {"IgUKA2EgYg==", "invalid name \"a b\""},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_refusal(SCHEMA_PROTOBUF, rows[i][0], rows[i][1]);
}
END_TEST

START_TEST(verdicts_are_those_of_the_registry)
{
    static const char *const rows[][3] = {
        {M3("bool b = 1; bytes c = 2; int32 added = 4;"), M3("uint64 a = 1; repeated string c = 2; int32 gone = 3;"), NULL},
        {M3("E a = 1; enum E { A = 0; }"), M3("int32 a = 1;"), NULL},
        {M3("sint32 a = 1;"), M3("int32 a = 1;"), "FIELD_SCALAR_KIND_CHANGED', description:'At #/M/a: the type sint32 of the new"},
        {M3("M a = 1;"), M3("bytes a = 1;"), "FIELD_KIND_CHANGED"},
        {M3("map<int32, int32> a = 1;"), M3("int32 a = 1;"), "FIELD_KIND_CHANGED"},
        {M3("map<int32, float> a = 1;"), M3("map<int32, double> a = 1;"), "FIELD_SCALAR_KIND_CHANGED"},
        {PROTO3 "package p; message M { map<string, M> by_id = 1; }", DESCRIPTOR, NULL},
        {M3("M a = 1; message N {}"), M3("N a = 1; message N {}"), "FIELD_NAMED_TYPE_CHANGED"},
        {M3("google.protobuf.Duration a = 1;"), M3("google.protobuf.Timestamp a = 1;"), "FIELD_NAMED_TYPE_CHANGED"},
        {M3("message N {}"), M3(""), NULL},
        {M3(""), M3("message N {}"), "MESSAGE_REMOVED', description:'At #/M/N:"},
        {"package a;", "package b;", "PACKAGE_CHANGED"},
        {M2("required int32 a = 1;"), M2(""), "REQUIRED_FIELD_ADDED"},
        {M2(""), M2("required int32 a = 1;"), "REQUIRED_FIELD_REMOVED"},
        {M2("optional int32 a = 1;"), M2("repeated int32 a = 1;"), "FIELD_NUMERIC_LABEL_CHANGED"},
        {M3("oneof o { int32 a = 1; int32 b = 2; }"), M3("int32 a = 1;"), NULL},
        {M3("oneof o { int32 a = 1; int32 b = 2; }"), M3("int32 a = 1; int32 b = 2;"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
        {M3("oneof o { int32 a = 1; int32 b = 2; }"), M3("oneof o { int32 a = 1; } int32 b = 2;"), "FIELD_MOVED_TO_EXISTING_ONEOF"},
        {M3("oneof o { int32 a = 1; }"), M3("oneof o { int32 a = 1; int32 b = 2; }"), "ONEOF_FIELD_REMOVED', description:'At #/M/o/b:"},
        {M3(""), M3("oneof o { int32 a = 1; int32 b = 2; }"), NULL},
        {USER("int64 v = 2;"), USER("int32 v = 2;"), NULL},
        {USER("float v = 2;"), USER("int32 v = 2;"), "At #/M/s/v:"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_verdict(SCHEMA_PROTOBUF, rows[i][0], rows[i][1], rows[i][2]);
}
END_TEST

/* A reference in which each message uses the next one twice. */
static const char *ladder(int count) { return row_repeated(M3("T0 t = 1;") "\f" PROTO3, "message T# { T@ a = 1; T@ b = 2; }", count, ""); }

START_TEST(size_depth_and_time_are_bounded)
{
    expect_verdict(SCHEMA_PROTOBUF, ladder(100), ladder(100), NULL);
    expect_verdict(SCHEMA_PROTOBUF, ladder(3000), ladder(3000), "NOT_COMPARED");
    expect_refusal(SCHEMA_PROTOBUF, row_repeated("", "message M {", 100000, ""), "nested more than 200");
    expect_refusal(SCHEMA_PROTOBUF, row_repeated("option a = ", "[", 100000, ""), "nested more than 200");
    expect_refusal(SCHEMA_PROTOBUF, row_repeated("option (a)", ".b", 100000, "= 1;"), "nested more than 200");
    expect_refusal(SCHEMA_PROTOBUF, row_repeated("option a = {", "k#: 1 ", 20000, "};"), "steps");
    expect_refusal(SCHEMA_PROTOBUF, row_repeated("enum E {", "A=0;", 500000, "}"), "MiB of memory");
    const char *long_name = row_repeated(PROTO3 "package ", "p", 100000, "; message M {");
    const char *uses = row_repeated(long_name, "M a@ = @;", 100, "}");
    ck_assert(strstr(row_printed(SCHEMA_PROTOBUF, uses, SCHEMA_NORMALIZED), "In the form that is stored"));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(texts_are_those_of_the_registry),
        TEST(a_descriptor_keeps_what_the_text_says),
        TEST(a_descriptor_names_only_imports_that_exist),
        TEST(entry_messages_come_behind_those_of_the_text),
        TEST(a_descriptor_of_proto3_has_the_constant_0_first),
        TEST(a_wrong_schema_is_explained),
        TEST(verdicts_are_those_of_the_registry),
        TEST(size_depth_and_time_are_bounded),
    };
    return check_main("schema_protobuf", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
