/* JSON Schema. test_schema_avro.c has the cases of JSON itself. */
#include "tests/unit/registry/formats/schema_rows.h"

#define MODERN             "`$schema`:`https://json-schema.org/draft/2020-12/schema`,"
#define STRING             "{`type`:`string`}"
#define INTEGER            "{`type`:`integer`}"
#define NUMBER             "{`type`:`number`}"
#define OPEN(properties)   "{`type`:`object`,`properties`:{" properties "}}"
#define WITH(list, more)   "{`type`:`object`,`properties`:{" list "}," more "}"
#define CLOSED(properties) WITH(properties, "`additionalProperties`:false")
#define TREE(value)        OPEN("`left`:{`$ref`:`#`},`value`:" value)

START_TEST(texts_are_those_of_the_registry)
{
    expect_text(SCHEMA_JSON, " { `type` : `number`, `x` : [1.50, 1e3, 12.5E-9, 0.000001, -0.0, 18446744073709551615] } ", SCHEMA_CANONICAL,
                "{`type`:`number`,`x`:[1.50,1E+3,1.25E-8,0.000001,0.0,18446744073709551615]}");
    expect_text(SCHEMA_JSON, OPEN("`b`:true,`a`:{`title`:``,`enum`:[2,1]}"), SCHEMA_NORMALIZED,
                "{`properties`:{`a`:{`enum`:[2,1],`title`:``},`b`:true},`type`:`object`}");
}
END_TEST

START_TEST(a_wrong_schema_is_explained)
{
    static const char *const rows[][2] = {
        {"[]", "Expected an object or a boolean for \"#\", but found []"},
        {"{} // a comment", "after the end"},
        {"{`type`:`text`}", "Unknown type \"text\""},
        {OPEN("`a`:`string`"), "for \"a\", but found \"string\""},
        {"{`required`:true}", "Expected an array for \"required\""},
        {"{`exclusiveMinimum`:true}", "for \"exclusiveMinimum\""},
        {"{`multipleOf`:0.0}", "must not be 0"},
        {"{`maximum`:1e99999999999}", "exponent"},
        {"{`$ref`:`#/definitions/a`}", "points to nothing"},
        {"{`$ref`:`other.json`}", "URLs are not fetched"},
        {"{}\f{", "In the reference ref: Invalid JSON"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_refusal(SCHEMA_JSON, rows[i][0], rows[i][1]);
    struct slice error;
    struct schema *stored = row_parse(SCHEMA_JSON, "{`required`:true,`items`:{`$ref`:`other.json`}}", false, &error);
    ck_assert_ptr_nonnull(stored);
    schema_destroy(stored);
}
END_TEST

START_TEST(a_ref_finds_its_target)
{
    static const char *const rows[] = {
        "{`$ref`:`#/definitions/a~1b%20c/1`,`definitions`:{`a/b c`:[true," INTEGER "]}}",
        "{`$ref`:`#/$defs/a`,`definitions`:{`a`:{`$ref`:`#b`},`c`:{`$id`:`#b`,`type`:`integer`}}}",
        "{" MODERN "`$ref`:`#b`,`$defs`:{`a`:{`$anchor`:`b`,`type`:`integer`}}}",
        "{`$ref`:`./ref#/a`}\f{`a`:{`$ref`:`#/b`},`b`:" INTEGER "}",
        "{`$id`:`urn:a`,`$ref`:`ref`}\f" INTEGER,
        "{`$id`:`x://a/b/c.json`,`$ref`:`../b/ref`}\f" INTEGER,
        "{`$id`:`x://a/b/c.json`,`$ref`:`/d`}\f{`$id`:`x://a/d`,`type`:`integer`}",
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        expect_verdict(SCHEMA_JSON, rows[i], INTEGER, NULL);
        expect_verdict(SCHEMA_JSON, rows[i], NUMBER, "TYPE_NARROWED");
    }
}
END_TEST

START_TEST(verdicts_are_those_of_the_registry)
{
    static const char *const rows[][3] = {
        {"{}", STRING, NULL},
        {STRING, "false", NULL},
        {STRING, INTEGER, "TYPE_CHANGED"},
        {"{`type`:[`null`,`number`]}", INTEGER, NULL},
        {"{`maxLength`:2}", "{`maxLength`:1,`pattern`:`a`}", NULL},
        {"{`maxLength`:1}", "{`maxLength`:2}",
         "MAX_LENGTH_DECREASED', description:'At #/maxLength: the limit is 1 in the new schema and 2"},
        {"{`exclusiveMaximum`:1}", "{`exclusiveMaximum`:2}", "EXCLUSIVE_MAXIMUM_DECREASED"},
        {"{`minimum`:0}", NUMBER, "MINIMUM_ADDED"},
        {"{`pattern`:`b`}", "{`pattern`:`a`}", "PATTERN_CHANGED"},
        {"{`multipleOf`:0.1}", "{`multipleOf`:0.3}", NULL},
        {"{`multipleOf`:0.25}", "{`multipleOf`:1e3}", NULL},
        {"{`multipleOf`:4}", "{`multipleOf`:2}", "MULTIPLE_OF_EXPANDED"},
        {"{`enum`:[{`a`:1,`b`:2},3],`type`:`object`}", "{`type`:`object`,`enum`:[{`b`:2,`a`:1}]}", NULL},
        {"{`enum`:[`A`],`type`:`string`}", "{`enum`:[`A`,`B`],`type`:`string`}", "lacks the value \"B\""},
        {OPEN(""), OPEN("`a`:" STRING), NULL},
        {OPEN("`a`:" STRING), OPEN(""), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL', description:'At #/properties/a:"},
        {CLOSED("`a`:" STRING), CLOSED(""), NULL},
        {CLOSED(""), CLOSED("`a`:" STRING), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"},
        {CLOSED(""), OPEN(""), "ADDITIONAL_PROPERTIES_REMOVED"},
        {WITH("`a`:" STRING, "`required`:[`a`]"), CLOSED(""), "REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"},
        {WITH("`a`:" STRING, "`required`:[`a`]"), OPEN("`a`:" STRING), "REQUIRED_ATTRIBUTE_ADDED"},
        {WITH("`a`:{`default`:1}", "`required`:[`a`]"), OPEN("`a`:" STRING), NULL},
        {OPEN("`ax1`:" NUMBER), WITH("", "`patternProperties`:{`x\\\\d`:" INTEGER "}"), NULL},
        {OPEN("`ax1`:" STRING), WITH("", "`patternProperties`:{`x\\\\d`:" INTEGER "}"), "PROPERTY_ADDED_NOT_COVERED"},
        {OPEN("`a`:" STRING), WITH("", "`patternProperties`:{`(?!b)`:" STRING "}"), NULL},
        {OPEN("`a`:" STRING), WITH("", "`patternProperties`:{`(b`:" STRING "}"), "cannot be evaluated"},
        {"{`dependencies`:{`a`:[`b`,`c`]}}", "{`dependencies`:{`a`:[`b`]}}", "DEPENDENCY_ARRAY_EXTENDED"},
        {"{`items`:[" NUMBER "]}", "{`items`:[" INTEGER "," STRING "]}", NULL},
        {"{`items`:[" NUMBER "," STRING "]}", "{`items`:[" NUMBER "]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL', description:'At #/items/1:"},
        {"{`items`:" NUMBER ",`additionalItems`:false}", "{`items`:" NUMBER "}", NULL},
        {"{`items`:[" NUMBER "],`additionalItems`:false}", "{`items`:[" NUMBER "]}", "ADDITIONAL_ITEMS_REMOVED"},
        {"{" MODERN "`prefixItems`:[" NUMBER "," STRING "]}", "{" MODERN "`prefixItems`:[" NUMBER "],`items`:false}", NULL},
        {"{" MODERN "`contains`:{},`minContains`:2}", "{" MODERN "`contains`:{}}", "MIN_CONTAINS_INCREASED"},
        {"{`oneOf`:[" NUMBER "," INTEGER "]}", "{`oneOf`:[" INTEGER "," NUMBER "]}", NULL},
        {"{`oneOf`:[" NUMBER "]}", "{`oneOf`:[" NUMBER "," STRING "]}", "SUM_TYPE_NARROWED"},
        {"{`allOf`:[" NUMBER "," STRING "]}", "{`allOf`:[" NUMBER "]}", "PRODUCT_TYPE_EXTENDED"},
        {"{`not`:" INTEGER "}", "{`not`:" NUMBER "}", NULL},
        {"{`not`:" NUMBER "}", "{`not`:" INTEGER "}", "NOT_TYPE_EXTENDED"},
        {WITH("`a`:" STRING, MODERN "`unevaluatedProperties`:false"), WITH("", MODERN "`unevaluatedProperties`:false"), NULL},
        {WITH("", MODERN "`unevaluatedProperties`:false"), OPEN(""), "UNEVALUATED_PROPERTIES_REMOVED"},
        {"{" MODERN "`unevaluatedItems`:" INTEGER "}", "{" MODERN "`unevaluatedItems`:" NUMBER "}", "At #/unevaluatedItems:"},
        {TREE(NUMBER), TREE(INTEGER), NULL},
        {TREE(INTEGER), TREE(NUMBER), "At #/properties/value:"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_verdict(SCHEMA_JSON, rows[i][0], rows[i][1], rows[i][2]);
}
END_TEST

/* The probe of `a` finds `b` readable while it assumes that `a` is; then `a` fails. `b` must not stay readable. */
START_TEST(a_verdict_that_relied_on_a_failed_one_is_taken_back)
{
#define KNOT(first, value)                                                                                                                 \
    WITH("`p`:" first ",`q`:{`$ref`:`#/b`}", "`a`:" OPEN("`b`:{`$ref`:`#/b`},`v`:" value) ",`b`:" OPEN("`a`:{`$ref`:`#/a`}"))
    expect_verdict(SCHEMA_JSON, KNOT("{`anyOf`:[{`$ref`:`#/a`},{}]}", INTEGER), KNOT("{`$ref`:`#/a`}", NUMBER), "TYPE_NARROWED");
}
END_TEST

/* Each definition uses the next one twice. */
static const char *ladder(int count, const char *last)
{
    struct slice end = arena_printf(&row_arena, "`d%d`:%s}", count, last);
    return row_repeated("{`$id`:`x:/d`,`$ref`:`d0`,", "`e#`:{`$id`:`d#`,`anyOf`:[{`$ref`:`d@`},{`$ref`:`d@`}]},", count,
                        (const char *)end.p);
}

START_TEST(size_depth_and_time_are_bounded)
{
    expect_verdict(SCHEMA_JSON, ladder(100, "{`$id`:`d100`,`type`:`number`}"), ladder(100, "{`$id`:`d100`,`type`:`integer`}"), NULL);
    expect_verdict(SCHEMA_JSON, ladder(100, "{`$id`:`d100`,`type`:`null`}"), ladder(100, "{`$id`:`d100`,`type`:`integer`}"),
                   "SUBSCHEMAS_CHANGED");
    expect_verdict(SCHEMA_JSON, ladder(3000, "{`$id`:`d3000`}"), ladder(3000, "{`$id`:`d3000`}"), "levels deep");
    expect_verdict(SCHEMA_JSON, "{`$ref`:`#`}", "{}", "in a circle");
    const char *constants = row_repeated("{`oneOf`:[", "{`const`:#},", 10000, "false]}");
    expect_verdict(SCHEMA_JSON, constants, constants, NULL);
    expect_verdict(SCHEMA_JSON, row_repeated("{`oneOf`:[", "{`const`:`#`},", 10000, "false]}"), constants, "steps");
    const char *types = row_repeated("{" MODERN "`type`:[", "`object`,", 20000, "`null`],`dependentRequired`:{");
    expect_refusal(SCHEMA_JSON, row_repeated(types, "`#`:1,", 20000, "``:1}}"), "steps");
    const char *doubling = row_repeated(row_repeated("", "{`type`:[`array`,`array`],`items`:", 100, "{}"), "}", 100, "");
    expect_verdict(SCHEMA_JSON, doubling, doubling, NULL);
    const char *listed = row_repeated("{`properties`:{", "`#`:{},", 1000, "``:{}}}");
    expect_verdict(SCHEMA_JSON, "{`patternProperties`:{`(a{39}){0}`:{}}}", listed, NULL);
    expect_verdict(SCHEMA_JSON, row_repeated("{`patternProperties`:{`(", "a|", 3000, "a){0}`:{}}}"), listed, "steps");
}
END_TEST

START_TEST(schemas_of_two_types_do_not_read_each_other)
{
    struct schema *json = row_schema(SCHEMA_JSON, STRING), *avro = row_schema(SCHEMA_AVRO, STRING);
    struct schema_findings findings;
    ck_assert(!schema_can_read(json, avro, (struct schema_question){.reader_is_new = false}, &row_arena, &findings) && findings.count == 1);
    ck_assert(strstr((const char *)findings.messages[0].p, "the old schema is of the type JSON, the new schema of the type AVRO"));
    schema_destroy(json);
    schema_destroy(avro);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(texts_are_those_of_the_registry),
        TEST(a_wrong_schema_is_explained),
        TEST(a_ref_finds_its_target),
        TEST(verdicts_are_those_of_the_registry),
        TEST(a_verdict_that_relied_on_a_failed_one_is_taken_back),
        TEST(size_depth_and_time_are_bounded),
        TEST(schemas_of_two_types_do_not_read_each_other),
    };
    return check_main("schema_json", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
