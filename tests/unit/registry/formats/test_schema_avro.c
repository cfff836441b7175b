/* Avro schemas, and the JSON that they are written in. tests/compat/schemas asks Apache Avro about many more. */
#include "tests/unit/registry/formats/schema_rows.h"

#define RECORD(fields)       "{`type`:`record`,`name`:`R`,`fields`:[" fields "]}"
#define FIELD(name, type)    "{`name`:`" name "`,`type`:" type "}"
#define ENUM(symbols, more)  "{`type`:`enum`,`name`:`E`,`symbols`:[" symbols "]" more "}"
#define FIXED(name, size)    "{`type`:`fixed`,`name`:`" name "`,`size`:" size "}"
#define ARRAY(type)          "{`type`:`array`,`items`:" type "}"
#define LIST(type)           RECORD(FIELD("next", "[`null`,`R`]") "," FIELD("value", type))
#define WITH_PROPERTY(value) "{`type`:`int`,`p`:" value "}"

START_TEST(texts_are_those_of_the_java_library)
{
    static const char *const rows[][2] = {
        {" { `type` : `int` } // a comment", "`int`"},
        {"{`name`:`a.b.F`,`x`:1,`namespace`:`c`,`aliases`:[`a.b.G`,`d.H`,`G`],`size`:2,`type`:`fixed`}",
         "{`type`:`fixed`,`name`:`F`,`namespace`:`a.b`,`size`:2,`x`:1,`aliases`:[`G`,`d.H`]}"},
        {RECORD("{`order`:`Ignore`,`default`:`1`,`doc`:`d`,`type`:`double`,`name`:`a`}"),
         RECORD("{`name`:`a`,`type`:`double`,`doc`:`d`,`default`:1.0,`order`:`ignore`}")},
        {RECORD(FIELD("a", "`F`") "," FIELD("b", FIXED("F", "1"))), RECORD(FIELD("a", FIXED("F", "1")) "," FIELD("b", "`F`"))},
        {RECORD(FIELD("a", FIXED("F", "1")) "," FIELD("b", FIXED("F", "1"))), RECORD(FIELD("a", FIXED("F", "1")) "," FIELD("b", "`F`"))},
        {ARRAY(FIXED("F", "1")) "\f" FIXED("F", "1"), ARRAY("`F`")},
        {WITH_PROPERTY("[0.10,1e7,0.001,1E-4,-0,-0.0,5e-324,1e999,12345678901234567890]"),
         WITH_PROPERTY("[0.1,1.0E7,0.001,1.0E-4,0,-0.0,4.9E-324,`Infinity`,12345678901234567890]")},
        {WITH_PROPERTY("`\\u00e9\\ud83d\\ude00\\/\\u001f\\u0000\\t`"), WITH_PROPERTY("`é😀/\\u001F\\u0000\\t`")},
        {WITH_PROPERTY("{`a`:1,`b`:2,`a`:3}"), WITH_PROPERTY("{`a`:3,`b`:2}")},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_text(SCHEMA_AVRO, rows[i][0], SCHEMA_CANONICAL, rows[i][1]);
    expect_text(SCHEMA_AVRO, ARRAY("`F`") "\f" FIXED("F", "1"), SCHEMA_RESOLVED, ARRAY(FIXED("F", "1")));
    expect_text(SCHEMA_AVRO, "{`type`:`bytes`,`z`:{`b`:1,`a`:2},`a`:0,`scale`:1,`precision`:4,`logicalType`:`decimal`}", SCHEMA_NORMALIZED,
                "{`type`:`bytes`,`logicalType`:`decimal`,`precision`:4,`scale`:1,`a`:0,`z`:{`a`:2,`b`:1}}");
    expect_text(SCHEMA_AVRO, RECORD(FIELD("a", "`float`,`aliases`:[`y`,`x`],`default`:1")), SCHEMA_NORMALIZED,
                RECORD(FIELD("a", "`float`,`default`:1.0,`aliases`:[`x`,`y`]")));
}
END_TEST

START_TEST(a_wrong_schema_is_explained)
{
    static const char *const rows[][2] = {
        {"", "line 1, column 1: expected a value"},
        {"{`type`:\n`int`,}", "line 2, column 7: expected a name"},
        {"`int` 1", "after the end"},
        {"`\\ud800`", "surrogate"},
        {"`\xff`", "not valid UTF-8"},
        {"{`type`:{`type`:`int`}}", "A type is a name"},
        {ARRAY("`a.Missing`"), "a.Missing is not defined"},
        {"`int`\f`Missing`", "In the reference ref: The type Missing"},
        {"[`int`,{`type`:`int`}]", "two branches of the type int"},
        {"[[`int`]]", "a union as a branch"},
        {"[" FIXED("F", "1") "," ARRAY(FIXED("F", "2")) "]", "F has two definitions"},
        {RECORD(FIELD("a", "`int`") "," FIELD("a", "`long`")), "two fields named a"},
        {RECORD(FIELD("a-b", "`int`")), "field name \"a-b\" is invalid"},
        {RECORD(FIELD("a", "`int`,`default`:2147483648")), "default 2147483648 of the field a in R"},
        {RECORD(FIELD("a", ARRAY("`int`") ",`default`:[1,null]")), "does not fit"},
        {RECORD("{`name`:`a`}"), "has no type"},
        {ENUM("`A`,`A`", ""), "two symbols named A"},
        {ENUM("`A`", ",`default`:`B`"), "none of its symbols"},
        {FIXED("F", "-1"), "needs a size"},
        {FIXED("int", "1"), "name of a primitive type"},
        {FIXED("a..F", "1"), "namespace"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_refusal(SCHEMA_AVRO, rows[i][0], rows[i][1]);
}
END_TEST

START_TEST(a_stored_schema_may_have_what_older_registries_took)
{
    static const char *const rows[] = {RECORD(FIELD("a", "`int`,`default`:null")), FIXED("my-space.F", "1"), FIXED("Größe", "1")};
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct slice error;
        ck_assert_ptr_null(row_parse(SCHEMA_AVRO, rows[i], true, &error));
        struct schema *schema = row_parse(SCHEMA_AVRO, rows[i], false, &error);
        ck_assert_ptr_nonnull(schema);
        schema_destroy(schema);
    }
}
END_TEST

START_TEST(verdicts_follow_schema_resolution)
{
    static const char *const rows[][3] = {
        {"`double`", "`long`", NULL},
        {"`bytes`", "`string`", NULL},
        {"`int`", "`long`", "TYPE_MISMATCH', description:'At #/: the type int of the new schema cannot read the type long of the old"},
        {"[`null`,`long`]", "`int`", NULL},
        {"`long`", "[`int`,`long`]", NULL},
        {"`long`", "[`null`,`long`]", "TYPE_MISMATCH"},
        {"[`int`]", "[`int`,`string`]", "MISSING_UNION_BRANCH"},
        {RECORD(""), RECORD(FIELD("a", "`int`")), NULL},
        {RECORD(FIELD("a", "`int`,`default`:1")), RECORD(""), NULL},
        {RECORD(FIELD("a", "`int`")), RECORD(""), "READER_FIELD_MISSING_DEFAULT_VALUE', description:'At #/a:"},
        {RECORD(FIELD("b", "`int`,`aliases`:[`a`]")), RECORD(FIELD("a", "`int`")), NULL},
        {RECORD(FIELD("b", "`int`,`aliases`:[`a`]")), RECORD(FIELD("a", "`int`") "," FIELD("b", "`int`")), "match both b and a"},
        {"[" RECORD(FIELD("a", ARRAY("`int`"))) "]", RECORD(FIELD("a", ARRAY("`long`"))), "At #/a/items: the type int"},
        {ENUM("`A`", ""), ENUM("`A`,`B`", ""), "lacks the symbol B"},
        {ENUM("`A`", ",`default`:`A`"), ENUM("`A`,`B`", ""), NULL},
        {FIXED("a.F", "1"), FIXED("b.F", "1"), NULL},
        {FIXED("G", "1"), FIXED("F", "1"), "NAME_MISMATCH"},
        {FIXED("G", "1,`aliases`:[`F`]"), FIXED("F", "1"), NULL},
        {FIXED("F", "1"), FIXED("F", "2"), "FIXED_SIZE_MISMATCH"},
        {LIST("`long`"), LIST("`int`"), NULL},
        {LIST("`int`"), LIST("`long`"), "At #/value:"},
        {ARRAY("`F`") "\f" FIXED("F", "1"), ARRAY("`F`") "\f" FIXED("F", "2"), "At #/items: the size is 1"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_verdict(SCHEMA_AVRO, rows[i][0], rows[i][1], rows[i][2]);
}
END_TEST

/* Records T0 to T`count`, each of which uses the next one twice: there are 2^count ways to the last. */
static const char *ladder(int count, const char *last_type, const char *more)
{
    struct slice last = arena_printf(&row_arena, "{`type`:`record`,`name`:`T%d`,`fields`:[" FIELD("v", "%s") "]}]", count, last_type);
    struct slice rung =
        arena_printf(&row_arena, "{`type`:`record`,`name`:`T#`,`fields`:[" FIELD("a", "`T@`%s") "," FIELD("b", "`T@`%s") "]},", more, more);
    return row_repeated("[", (const char *)rung.p, count, (const char *)last.p);
}

START_TEST(size_depth_and_time_are_bounded)
{
    expect_verdict(SCHEMA_AVRO, ladder(60, "`long`", ""), ladder(60, "`int`", ""), NULL);
    expect_verdict(SCHEMA_AVRO, ladder(60, "`int`", ""), ladder(60, "`long`", ""), "At #/.../a/a/");
    expect_verdict(SCHEMA_AVRO, ladder(3000, "`int`", ""), ladder(3000, "`int`", ""), "NOT_COMPARED");
    ck_assert(strstr(row_printed(SCHEMA_AVRO, ladder(100, "`int`", ""), SCHEMA_CANONICAL), "nested more than 200"));
    expect_refusal(SCHEMA_AVRO, ladder(60, "`int`,`default`:0", ",`default`:{}"), "steps");
    expect_refusal(SCHEMA_AVRO, RECORD(FIELD("a", "`R`,`default`:{}")), "levels deep");
    expect_refusal(SCHEMA_AVRO, row_repeated("", "[", 100000, ""), "nested more than 200");
    expect_refusal(SCHEMA_AVRO, row_repeated("[", "1,", 1000000, "1]"), "MiB of memory");
    expect_refusal(SCHEMA_AVRO, row_repeated("", "        ", 600000, "`int`"), "the limit is 4194304");
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(texts_are_those_of_the_java_library),
        TEST(a_wrong_schema_is_explained),
        TEST(a_stored_schema_may_have_what_older_registries_took),
        TEST(verdicts_follow_schema_resolution),
        TEST(size_depth_and_time_are_bounded),
    };
    return check_main("schema_avro", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
