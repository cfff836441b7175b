/* JSON values by JSON Schema. tests/compat/schemas asks Python's jsonschema about many more. */
#include "tests/unit/registry/formats/value_rows.h"

#define MODERN(keywords)  "{`$schema`:`https://json-schema.org/draft/2020-12/schema`," keywords "}"
#define DRAFT_4(keywords) "{`$schema`:`http://json-schema.org/draft-04/schema#`," keywords "}"
#define ANY_LIST(anchor)  "{`items`:{`$dynamicRef`:`#item`},`$defs`:{`b`:{`" anchor "`:`item`,`if`:{`type`:`string`},`then`:false}}}"
#define BAD_PATTERN       "{`pattern`:`(a`}"

START_TEST(each_keyword_takes_one_value_and_refuses_another)
{
    static const char *const rows[][4] = {
        {"{`type`:`integer`}", "1.0", "1.5", "expected the type integer, but found 1.5"},
        {DRAFT_4("`type`:`integer`"), "1", "1.0", "expected the type integer"},
        {"{`type`:[`null`,`string`]}", "null", "[]", "expected the type [`null`,`string`], but found an array"},
        {"{`enum`:[1,{`a`:1,`b`:[2]},`x`]}", "{`b`:[2.0],`a`:1}", "true", "expected one of [1,"},
        {"{`const`:`a`}", "`a`", "`b`", "expected the constant `a`"},
        {"{`maximum`:9007199254740992}", "9007199254740992", "9007199254740993", "expected at most 9007199254740992"},
        {"{`exclusiveMinimum`:-0.5}", "-0.25", "-5e-1", "expected more than -0.5"},
        {DRAFT_4("`minimum`:0,`exclusiveMinimum`:true"), "1e-400", "-0", "expected more than 0"},
        {"{`multipleOf`:0.04}", "1e900", "0.3", "expected a multiple of 0.04"},
        {"{`maxLength`:2}", "`é😀`", "`abc`", "it has 3 characters, but maxLength is 2"},
        {"{`pattern`:`b\\\\u00e9+$`}", "`a\\u000abéé`", "`béc`", "expected a match of the pattern"},
        {"{`pattern`:`^(?!-)[a-z-]+$`}", "`a-b`", "`-a`", "expected a match"},
        {"{`pattern`:`^\\\\p{L}+$`}", "`José`", "`José1`", "expected a match"},
        {"{`pattern`:`^\\\\p{Letter}$`}", "`é`", "`1`", "expected a match"},
        {"{`pattern`:`^.{1,2048}$`}", "`é`", "``", "expected a match"},
        {"{`pattern`:`^(a|b)\\\\1$`}", "`bb`", "`ab`", "expected a match"},
        {"{`pattern`:`^\\\\d$`}", "`1`", "`٣`", "expected a match"},
        {"{`pattern`:`^\\\\s$`}", "`\u00a0`", "`a`", "expected a match"},
        {"{`pattern`:`^a$`}", "`a`", "`a\\n`", "expected a match"},
        {"{`pattern`:`^[\\\\w-.]+$`}", "`a-.`", "`a+`", "expected a match"},
        {"{`pattern`:`^\\\\ud83d\\\\ude00$`}", "`😀`", "`é`", "expected a match"},
        {"{`pattern`:`^[^]$`}", "`\\u000a`", "``", "expected a match"},
        {"{`pattern`:`^([a-zA-Z0-9]|[._-]){1,1000}$`}", "`a.b`", "`a b`", "expected a match"},
        {"{`pattern`:`^([a-zA-Z0-9]|[\\\\s._-]){1,1000}$`}", "`a\u00a0b`", "`a+b`", "expected a match"},
        {"{`pattern`:`^([a-zA-Z0-9]|.|\\\\n){1,1000}$`}", "`a\\u000ab`", "`a\\rb`", "expected a match"},
        {"{`pattern`:`^[:._:]$`}", "`_`", "`a`", "expected a match"},
        {"{`not`:{`pattern`:`^([a-z0-9]+[-_]?)+$`}}", "`aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!`", "`a`", "not"},
        {"{`items`:[{`type`:`null`}],`additionalItems`:false}", "[null]", "[null,1]", "field [1]: the schema does not allow it"},
        {MODERN("`prefixItems`:[true],`items`:{`type`:`null`}"), "[1,null]", "[1,2]", "field [1]: expected the type null"},
        {"{`uniqueItems`:true}", "[1,true,[1],`1`]", "[1,2,1.0]", "must be unique"},
        {"{`contains`:{`const`:1}}", "[0,1]", "[]", "none of its items"},
        {MODERN("`contains`:{`const`:1},`minContains`:0,`maxContains`:1"), "[]", "[1,1]", "maxContains is 1"},
        {"{`properties`:{`a`:{`items`:{`required`:[`b`]}}}}", "{`a`:[{`b`:1}]}", "{`a`:[{}]}", "field a[0].b: it is required, but missing"},
        {"{`patternProperties`:{`^x`:true},`additionalProperties`:false}", "{`x1`:1}", "{`ax`:1}",
         "field ax: the schema does not allow it"},
        {"{`propertyNames`:{`maxLength`:1},`minProperties`:1}", "{`a`:1}", "{`ab`:1}", "field ab: it has 2 characters"},
        {"{`dependencies`:{`a`:[`b`],`c`:false}}", "{`b`:1}", "{`a`:1}", "field b: it is required"},
        {"{`oneOf`:[{`minimum`:1},{`maximum`:2}]}", "3", "2", "more than one alternative"},
        {"{`anyOf`:[{`type`:`null`},{`properties`:{`a`:{`type`:`null`}}}]}", "null", "{`a`:1}", "field a: expected the type null"},
        {"{`if`:{`minimum`:5},`then`:{`const`:7},`else`:{`not`:{`const`:1}}}", "7", "1", "`not`"},
        {"{`type`:`array`,`items`:{`$ref`:`#`,`minItems`:9}}", "[[],[[]]]", "[[],[1]]", "field [1][0]: expected the type array"},
        {"{`items`:{`$ref`:`ref`}}\f{`type`:`string`}", "[`a`]", "[1]", "field [0]: expected the type string"},
        {MODERN("`anyOf`:[{`properties`:{`a`:{`const`:1}}},true],`unevaluatedProperties`:false"), "{`a`:1}", "{`a`:2}",
         "field a: the schema"},
        {MODERN("`allOf`:[{`prefixItems`:[true]}],`unevaluatedItems`:false"), "[1]", "[1,2]", "field [1]: the schema"},
        {"{`maximum`:1e40}", "[0.10000000000000000000001,1E400,-0]", "10000000000000000000000000000000000000001", "expected at most"},
        {"{`maxLength`:3,`pattern`:`^a`}", "`a\\ud83d\\u000a`", "`\\udc00a`", "expected a match"},
        {"{`propertyNames`:{`maxLength`:2}}", "{`\\ud83d😀`:1}", "{`\\ud83d\\ud83dx`:1}", "it has 3 characters"},
        {"{`$id`:`http://h/a/`,`allOf`:[{`$id`:`/b/`,`$ref`:`n`}],`definitions`:{`a`:{`$id`:`n`,`type`:`null`},`b`:{`$id`:`/b/n`}}}",
         "null", "1", "expected the type null"},
        {"{`allOf`:[{`$id`:`http://h/b`,`$ref`:`#/definitions/n`,`definitions`:{`n`:{`type`:`null`}}}]}", "null", "1", "the type null"},
        {"{`default`:{`$id`:`n`},`allOf`:[{`$ref`:`n`}],`definitions`:{`enum`:{`$id`:`n`,`type`:`null`}}}", "null", "1", "the type null"},
        {"{`$ref`:`http://json-schema.org/draft-07/schema#`}", "{`items`:[true],`type`:[`null`]}", "{`not`:{`minItems`:-1}}",
         "field not.minItems: expected at least 0"},
        {"{`$ref`:`http://json-schema.org/draft-04/schema#/definitions/stringArray`}", "[`a`]", "[]", "minItems is 1"},
        {MODERN("`$id`:`http://h/s`,`$dynamicAnchor`:`meta`,`required`:[`title`],`$ref`:`https://json-schema.org/draft/2020-12/schema`"),
         "{`title`:`a`,`not`:{`title`:`b`}}", "{`title`:`a`,`not`:{}}", "field not.title: it is required"},
        {MODERN("`$ref`:`ref`,`$defs`:{`a`:{`$dynamicAnchor`:`item`,`type`:`null`}}") "\f" ANY_LIST("$dynamicAnchor"), "[null]", "[1]",
         "field [0]: expected the type null"},
        {MODERN("`$ref`:`ref`,`$defs`:{`a`:{`$dynamicAnchor`:`item`,`type`:`null`}}") "\f" ANY_LIST("$anchor"), "[1]", "[`a`]",
         "field [0]: the schema does not allow it"},
        {MODERN("`$recursiveAnchor`:true,`$ref`:`ref`,`maxItems`:1") "\f{`$recursiveAnchor`:true,`items`:{`$recursiveRef`:`#`}}", "[[1]]",
         "[[1,2]]", "field [0]: it has 2 items"},
        {MODERN("`$recursiveAnchor`:true,`$ref`:`ref`,`maxItems`:1") "\f{`maxItems`:2,`items`:{`$recursiveRef`:`#`}}", "[[1,2]]",
         "[[1,2,3]]", "field [0]: it has 3 items"},
        {"{`format`:`date`}", "`x`", "`x` y", "invalid JSON at line 1, column 5"},
        {"true", "`\\u001b`", "`\xff`", "not valid UTF-8"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct value_error error;
        for (enum row_call call = ROW_CHECK; call <= ROW_ENCODE; call++) {
            struct slice good = row_text(rows[i][1]), result = row_call(SCHEMA_JSON, rows[i][0], call, good, &error);
            ck_assert_msg(call == ROW_CHECK ? result.p != NULL : slice_equal(result, good), "%s: %s", rows[i][0], error.message);
            expect_error(SCHEMA_JSON, rows[i][0], call, row_text(rows[i][2]), rows[i][3]);
        }
    }
}
END_TEST

/* Each row has a value that passes whatever the part would say, one that another part refuses, and the words that name the part. */
START_TEST(only_what_cannot_be_evaluated_passes_unchecked)
{
    static const char *const rows[][4] = {
        {"{`pattern`:`(a`,`maxLength`:1}", "`é`", "`ab`", "the pattern `(a` (missing closing parenthesis)"},
        {"{`not`:" BAD_PATTERN "}", "`a`", "1", "the pattern"},
        {"{`not`:{`not`:" BAD_PATTERN "}}", "`a`", "`a` 1", "the pattern"},
        {"{`oneOf`:[" BAD_PATTERN ",{`type`:`string`},{`const`:`b`}]}", "`a`", "`b`", "the pattern"},
        {"{`if`:" BAD_PATTERN ",`then`:{`const`:`a`},`else`:{`const`:`b`}}", "`b`", "`c`", "the pattern"},
        {MODERN("`contains`:" BAD_PATTERN ",`maxContains`:1"), "[`a`,`b`]", "[1,2]", "the pattern"},
        {"{`patternProperties`:{`(`:false},`additionalProperties`:false,`required`:[`a`]}", "{`a`:1}", "{}", "the pattern `(`"},
        {MODERN("`$dynamicRef`:`#a`,`unevaluatedProperties`:false,`type`:`object`"), "{`a`:1}", "1", "the reference `#a`"},
        {"{`items`:{`$ref`:`http://json-schema.org/geo`},`maxItems`:1}", "[1]", "[1,2]", "URLs are not fetched"},
        {"{`multipleOf`:1.0000000000000000001,`minimum`:2}", "3", "1", "more than 18 digits"},
        {DRAFT_4("`oneOf`:[{`const`:1},{`const`:2}],`type`:`integer`"), "1", "1.5", "draft 4 has no such keyword"},
        {"{`maxItems`:0,`items`:[" BAD_PATTERN "," BAD_PATTERN "," BAD_PATTERN "," BAD_PATTERN "]}", "[]", "[1]", "; and 1 more"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct value_error error;
        for (enum row_call call = ROW_CHECK; call <= ROW_ENCODE; call++) {
            ck_assert_msg(row_call(SCHEMA_JSON, rows[i][0], call, row_text(rows[i][1]), &error).p, "%s: %s", rows[i][0], error.message);
            ck_assert_msg(!row_call(SCHEMA_JSON, rows[i][0], call, row_text(rows[i][2]), &error).p, "%s", rows[i][0]);
        }
        struct schema *schema = row_schema(SCHEMA_JSON, rows[i][0]);
        const char *parts = (const char *)value_unchecked(schema, &row_arena).p;
        ck_assert_msg(parts && strstr(parts, (const char *)row_text(rows[i][3]).p), "%s: %s", rows[i][0], parts);
        schema_destroy(schema);
    }
    struct schema *whole = row_schema(SCHEMA_JSON, "{`pattern`:`a`,`items`:{`$ref`:`#`},`definitions`:{`unused`:" BAD_PATTERN "}}");
    ck_assert(!value_unchecked(whole, &row_arena).p);
    schema_destroy(whole);
}
END_TEST

START_TEST(json_values_meet_their_limits)
{
    expect_error(SCHEMA_JSON, "true", ROW_CHECK, row_text(row_repeated("", "[", 1000, "")), "the record is nested more than 200 levels");
    expect_error(SCHEMA_JSON, "{`allOf`:[{`$ref`:`#`}]}", ROW_CHECK, row_text("1"), "more than 2000 levels");
    const char *doubling = row_repeated("{`$ref`:`d0`,`definitions`:{", "`#`:{`$id`:`d#`,`allOf`:[{`$ref`:`d@`},{`$ref`:`d@`}]},", 40,
                                        "`end`:{`$id`:`d40`}}}");
    expect_error(SCHEMA_JSON, doubling, ROW_CHECK, row_text("1"), "the record is too complex");
    expect_error(SCHEMA_JSON, "{`pattern`:`(a?){1000}b`}", ROW_CHECK, row_text(row_repeated("`", "a", 3000, "cb`")),
                 "the record is too complex");
    expect_error(SCHEMA_JSON, "{`pattern`:`^(a+)+$`}", ROW_CHECK, row_text(row_repeated("`", "a", 3000, "b`")), "expected a match");
    expect_error(SCHEMA_JSON, "{`pattern`:`^(?=a)(a+)+$`}", ROW_CHECK, row_text(row_repeated("`", "a", 3000, "b`")), "too complex");
    struct value_error error;
    struct slice long_text = row_text(row_repeated("`", "abcd", 200000, "`"));
    ck_assert_msg(row_call(SCHEMA_JSON, "{`pattern`:`^(.|\\\\n)*$`}", ROW_CHECK, long_text, &error).p, "%s", error.message);
}
END_TEST

START_TEST(a_budget_ends_a_check_without_a_verdict)
{
    struct schema *schema = row_schema(SCHEMA_JSON, "{`items`:{`pattern`:`^a+$`}}");
    struct value_codec *codec = value_codec_create(schema);
    struct value_frame frame = {.data = row_text("[`a`,`aa`]")};
    struct value_error error;
    uint64_t budget = 0, left = 0;
    for (; !value_check_within(codec, &frame, &left, &error); left = ++budget) ck_assert_uint_eq(left, 0);
    ck_assert_uint_gt(budget, 10);
    ck_assert(value_check(codec, &frame, &error));
    value_codec_destroy(codec);
    schema_destroy(schema);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(each_keyword_takes_one_value_and_refuses_another),
        TEST(only_what_cannot_be_evaluated_passes_unchecked),
        TEST(json_values_meet_their_limits),
        TEST(a_budget_ends_a_check_without_a_verdict),
    };
    return check_main("value_json", tests, COUNT_OF(tests), rows_setup, rows_teardown);
}
