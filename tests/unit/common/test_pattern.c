/* Regular expressions. The answers in the tables are those of RE2/J 1.8, but for the words about a stray ")". */
#include "common/pattern.h"
#include "common/prng.h"
#include "common/writer.h"
#include "tests/support/suite.h"

#include <regex.h>

static struct pattern *compiled(const char *expression)
{
    char reason[PATTERN_REASON_MAX] = "";
    struct pattern *pattern = pattern_create(slice_str(expression), reason);
    ck_assert_msg(pattern, "%s: %s", expression, reason);
    return pattern;
}

static void expect_refused(struct slice expression, const char *words)
{
    char reason[PATTERN_REASON_MAX] = "";
    ck_assert_msg(!pattern_create(expression, reason) && strstr(reason, words), "%.20s: %s", (const char *)expression.p, reason);
}

START_TEST(each_part_of_the_syntax_matches_what_it_should)
{
    static const char *const rows[][3] = {
        {"", "", "a"},
        {"foo.*", "foo.bar", "xfoo"},
        {"foo", "foo", "foo1"},
        {"(^a$)|(^b.*)|", "b1", "a1"},
        {"a{2,3}?", "aaa", "aaaa"},
        {"a{2,}", "aaaaa", "a"},
        {"ab{0}", "a", "ab"},
        {"a{,2}", "a{,2}", "aa"},
        {"a{01}", "a{01}", "a"},
        {"[]a-]+", "]-a", "b"},
        {"[^]a]", "\n", "]"},
        {"[[:^alpha:][:upper:]]+", "A1", "a"},
        {"[[:a]+", "[:a", "b"},
        {"\\d\\D\\w\\W\\s\\S", "1a_. x", "1a-. x"},
        {"\\pL\\p{^Lu}\\P{Greek}", "Aab", "AAb"},
        {"\\p{Any}", "é", ""},
        {"(?i)a[b-c](?-i)d", "ACd", "ACD"},
        {"(?i:[^a])b", "Bb", "Ab"},
        {"((?i)a|b)c", "Bc", "BC"},
        {"(?P<x>a)(?<y>b)", "ab", "a"},
        {"\\Qa.b\\E+", "a.bb", "axb"},
        {"\\x41\\x{e9}\\101\\t\\_", "AéA\t_", "A"},
        {"a\\b.\\B.", "a--", "a-b"},
        {"(?m)a$\\n^b\\z", "a\nb", "ab"},
        {".(?s).", "€\n", "\na"},
        {"[à-ü]{2}", "éö", "é€"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) {
        struct pattern *pattern = compiled(rows[i][0]);
        ck_assert_msg(pattern_matches(pattern, slice_str(rows[i][1])) && !pattern_matches(pattern, slice_str(rows[i][2])), "%s",
                      rows[i][0]);
        pattern_destroy(pattern);
    }
}
END_TEST

START_TEST(a_wrong_expression_is_explained)
{
    static const char *const rows[][2] = {
        {"[", "missing closing ]"},
        {"(t.*c", "missing closing )"},
        {"a)", "unexpected )"},
        {"*a", "missing argument"},
        {"a++", "invalid nested repetition"},
        {"a{1001}", "invalid repeat count"},
        {"a{2,1}", "invalid repeat count"},
        {"[b-a]", "invalid character class range"},
        {"\\p{Alpha}", "invalid character class range"},
        {"(a)\\1", "invalid escape"},
        {"\\x{110000}", "invalid escape"},
        {"a\\", "trailing backslash"},
        {"(?!a)", "unsupported Perl syntax"},
        {"(?i-)", "unsupported Perl syntax"},
        {"(?P<a-b>c)", "invalid named capture"},
        {"(?P<a>)(?P<a>)", "duplicate capture group name"},
    };
    for (size_t i = 0; i < COUNT_OF(rows); i++) expect_refused(slice_str(rows[i][0]), rows[i][1]);
}
END_TEST

START_TEST(size_and_time_are_bounded)
{
    static char text[PATTERN_BYTES_MAX + 1];
    expect_refused(slice_str("((a{1000}){1000}){1000}"), "more than 40000 parts");
    expect_refused(slice_str("((a{1000}){30}){0}((a{1000}){30}){0}"), "more than 40000 parts");
    memset(text, '(', sizeof text);
    expect_refused(slice_make(text, PATTERN_BYTES_MAX), "nests too deeply");
    memset(text, 'a', sizeof text);
    expect_refused(slice_make(text, sizeof text), "32768 bytes");
    struct pattern *pattern = compiled("((a*)*|a?a?)+b");
    ck_assert(!pattern_matches(pattern, slice_make(text, sizeof text)));
    ck_assert_uint_le(pattern_steps(pattern), (sizeof text + 1) * pattern_size(pattern));
    pattern_destroy(pattern);
}
END_TEST

static void write_random_expression(struct writer *out, struct prng *prng, int depth)
{
    static const char *const atoms[] = {"a", "b", ".", "[^a]"}, *const repeats[] = {"",  "",    "",      "*",    "+",
                                                                                    "?", "{2}", "{0,2}", "{2,}", "{1,2}"};
    for (int64_t left = prng_range(prng, 1, 3); left > 0; left--) {
        bool is_group = depth > 0 && prng_chance(prng, 1, 3);
        writer_bytes(out, slice_str(is_group ? "(" : atoms[prng_below(prng, COUNT_OF(atoms))]));
        if (is_group) write_random_expression(out, prng, depth - 1);
        if (is_group) writer_u8(out, ')');
        writer_bytes(out, slice_str(repeats[prng_below(prng, COUNT_OF(repeats))]));
        if (left > 1 && prng_chance(prng, 1, 3)) writer_u8(out, '|');
    }
}

static void compare_with_libc(const char *expression, struct prng *prng)
{
    regex_t theirs;
    struct pattern *ours = compiled(expression);
    ck_assert_int_eq(regcomp(&theirs, expression, REG_EXTENDED), 0);
    for (int i = 0; i < 32; i++) {
        char text[8] = "";
        regmatch_t longest;
        for (int k = 0; k < i % 8; k++) text[k] = (char)('a' + prng_below(prng, 3));
        bool expected = regexec(&theirs, text, 1, &longest, 0) == 0 && longest.rm_eo - longest.rm_so == i % 8;
        if (pattern_matches(ours, slice_str(text)) != expected) ck_abort_msg("%s on '%s'", expression, text);
    }
    regfree(&theirs);
    pattern_destroy(ours);
}

START_TEST(random_expressions_match_as_in_the_c_library)
{
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 1000; i++) {
        struct writer out;
        writer_init(&out, 64);
        write_random_expression(&out, &prng, 2);
        writer_u8(&out, 0);
        compare_with_libc((const char *)writer_slice(&out).p, &prng);
        writer_deinit(&out);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(each_part_of_the_syntax_matches_what_it_should),
        TEST(a_wrong_expression_is_explained),
        TEST(size_and_time_are_bounded),
        TEST(random_expressions_match_as_in_the_c_library),
    };
    return check_main("pattern", tests, COUNT_OF(tests), NULL, NULL);
}
