#include "proto/auth/principal_rules.h"

#include "common/array.h"
#include "common/charset.h"
#include "common/library.h"
#include "common/mem.h"
#include "common/str.h"
#include "common/writer.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdio.h>

#define RULES_MAX       256
#define MATCH_STEPS_MAX 100000 /* about a millisecond; an expression that backtracks longer refuses the client */
#define GROUPS_MAX      100

/* clang-format off */
#define PCRE2_FUNCTIONS(F) \
    F(pcre2_code_free_8) F(pcre2_compile_8) F(pcre2_get_error_message_8) F(pcre2_get_ovector_pointer_8) F(pcre2_match_8) \
    F(pcre2_match_context_create_8) F(pcre2_match_context_free_8) F(pcre2_match_data_create_8) F(pcre2_match_data_free_8) \
    F(pcre2_pattern_info_8) F(pcre2_set_match_limit_8) F(pcre2_substitute_8) F(pcre2_substring_number_from_name_8)
/* clang-format on */
struct libpcre2 {
    PCRE2_FUNCTIONS(LIBRARY_POINTER)
};
LIBRARY_DEFINE(static, load_libpcre2, struct libpcre2, "libpcre2-8.so.0", PCRE2_FUNCTIONS)

struct principal_rule {
    pcre2_code *code; /* NULL: DEFAULT, which takes the subject as it is */
    uint32_t group_count;
    struct slice replacement;
    uint8_t letter_case; /* 'L', 'U' or 0 */
};
struct principal_rules {
    const struct libpcre2 *lib; /* NULL while there is no expression */
    char *text;
    size_t count;
    struct principal_rule items[RULES_MAX];
};

/* ---- reading ---- */

static bool take_rule_word(struct slice *rest, const char *word)
{
    size_t size = strlen(word);
    if (rest->n < size || memcmp(rest->p, word, size) != 0) return false;
    *rest = slice_make(rest->p + size, rest->n - size);
    return true;
}

/* Up to the next slash that has no backslash before it. Null: there is none. */
static struct slice take_rule_part(struct slice *rest)
{
    size_t end = 0;
    while (end < rest->n && rest->p[end] != '/') end += rest->p[end] == '\\' ? 2 : 1;
    if (end >= rest->n) return SLICE_NULL;
    struct slice part = slice_make(rest->p, end);
    *rest = slice_make(rest->p + end + 1, rest->n - end - 1);
    return part;
}

/* Returns NULL, or what is wrong; `detail` is room for that. */
static const char *read_principal_rule(struct principal_rules *rules, struct slice *rest, uint8_t detail[static 128])
{
    if (rules->count == RULES_MAX) return "there are too many";
    struct principal_rule *rule = &rules->items[rules->count++];
    if (take_rule_word(rest, "DEFAULT")) return NULL;
    struct slice expression = take_rule_word(rest, "RULE:") ? take_rule_part(rest) : SLICE_NULL;
    rule->replacement = slice_is_null(expression) ? SLICE_NULL : take_rule_part(rest);
    if (slice_is_null(rule->replacement)) return "it must be DEFAULT, or RULE:EXPRESSION/REPLACEMENT/ with L, U or nothing behind";
    rule->letter_case = take_rule_word(rest, "L") ? 'L' : take_rule_word(rest, "U") ? 'U' : 0;
    const struct libpcre2 *lib = rules->lib = load_libpcre2();
    if (!lib) return "PCRE2 is not installed (Debian package libpcre2-8-0)";
    int error = 0;
    size_t at = 0;
    rule->code = lib->pcre2_compile_8(expression.p, expression.n, PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error, &at, NULL);
    if (rule->code) (void)lib->pcre2_pattern_info_8(rule->code, PCRE2_INFO_CAPTURECOUNT, &rule->group_count);
    if (rule->code) return rule->group_count < GROUPS_MAX ? NULL : "it has too many groups";
    (void)lib->pcre2_get_error_message_8(error, detail, 128);
    return (const char *)detail;
}

struct principal_rules *principal_rules_create(struct slice text, char reason[static SETTING_REASON_MAX])
{
    struct principal_rules *rules = mem_alloc(sizeof *rules);
    uint8_t detail[128] = "";
    rules->text = mem_strndup(text.n ? (const char *)text.p : "", text.n);
    struct slice rest = str_trim(slice_make(rules->text, text.n));
    const char *wrong = NULL;
    while (!wrong && rest.n > 0) {
        wrong = read_principal_rule(rules, &rest, detail);
        rest = str_trim(rest);
        if (!wrong && rest.n > 0 && !take_rule_word(&rest, ",")) wrong = "a comma must follow it";
        rest = str_trim(rest);
    }
    if (!wrong) return rules;
    (void)snprintf(reason, SETTING_REASON_MAX, "ssl.principal.mapping.rules, rule %zu: %s", rules->count, wrong);
    principal_rules_destroy(rules);
    return NULL;
}

void principal_rules_destroy(struct principal_rules *rules)
{
    if (!rules) return;
    for (size_t i = 0; rules->lib && i < rules->count; i++) rules->lib->pcre2_code_free_8(rules->items[i].code);
    mem_free(rules->text);
    mem_free(rules);
}

/* ---- applying ---- */

static bool is_rule_digit(struct slice text, size_t at) { return at < text.n && text.p[at] >= '0' && text.p[at] <= '9'; }

static void write_captured(struct slice subject, const size_t *groups, size_t group, struct writer *out)
{
    if (groups[2 * group] < groups[2 * group + 1])
        writer_bytes(out, slice_make(subject.p + groups[2 * group], groups[2 * group + 1] - groups[2 * group]));
}

/* Reads ${NAME} in the replacement, and leaves *at on its last character. Below 1: there is no such group. */
static int take_named_group(const struct libpcre2 *lib, const struct principal_rule *rule, size_t *at)
{
    struct slice rest = slice_make(rule->replacement.p + *at, rule->replacement.n - *at), name;
    char text[64];
    if (!take_rule_word(&rest, "${") || !str_split(&rest, '}', &name)) return 0;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_ARG(name));
    int group = lib->pcre2_substring_number_from_name_8(rule->code, (const uint8_t *)text);
    if (group > 0) *at += name.n + 2;
    return group;
}

/* As in Java, $12 is group 1 and a 2 unless there are twelve groups. As in Kafka, a reference to no group stays as it is written. */
static void write_replacement(const struct libpcre2 *lib, const struct principal_rule *rule, struct slice subject, const size_t *groups,
                              struct writer *out)
{
    struct slice text = rule->replacement;
    for (size_t i = 0; i < text.n && writer_size(out) <= PRINCIPAL_BYTES_MAX; i++) {
        int named = take_named_group(lib, rule, &i);
        if (named > 0) {
            write_captured(subject, groups, (size_t)named, out);
            continue;
        }
        if (text.p[i] != '$' || !is_rule_digit(text, i + 1) || (uint32_t)(text.p[i + 1] - '0') > rule->group_count) {
            writer_u8(out, text.p[i] == '\\' && i + 1 < text.n ? text.p[++i] : text.p[i]);
            continue;
        }
        size_t group = (size_t)(text.p[++i] - '0');
        if (is_rule_digit(text, i + 1) && group * 10 + (size_t)(text.p[i + 1] - '0') <= rule->group_count)
            group = group * 10 + (size_t)(text.p[++i] - '0');
        write_captured(subject, groups, group, out);
    }
}

/* Kafka tests that the whole subject matches, but then calls replaceAll(), which may find other matches. False: it took too long. */
static bool replace_all(const struct libpcre2 *lib, const struct principal_rule *rule, struct slice subject, pcre2_match_data *match,
                        pcre2_match_context *limits, struct writer *out)
{
    const size_t *groups = lib->pcre2_get_ovector_pointer_8(match);
    size_t copied = 0;
    for (size_t from = 0; from <= subject.n;) {
        int result = lib->pcre2_match_8(rule->code, subject.p, subject.n, from, 0, match, limits);
        if (result == PCRE2_ERROR_NOMATCH) break;
        if (result <= 0 || groups[0] < copied) return false;
        writer_bytes(out, slice_make(subject.p + copied, groups[0] - copied));
        write_replacement(lib, rule, subject, groups, out);
        from = copied = groups[1];
        if (groups[0] == groups[1]) from += from < subject.n ? charset_utf8_size(subject.p + from, subject.n - from) : 1;
    }
    writer_bytes(out, slice_make(subject.p + copied, subject.n - copied));
    return true;
}

/* Java's toLowerCase() and toUpperCase(). PCRE2 maps single letters; the other rows are where it differs from Java. */
static const struct case_step {
    uint8_t letter_case;
    const char *expression, *replacement;
} CASE_STEPS[] = {
    {'L', "\\x{130}", "i\\x{307}"},
    {'L', "(?<=\\p{L&})\\x{3a3}(?!\\p{L&})", "\\x{3c2}"},
    {'L', "\\x{3a3}", "\\x{3c3}"},
    {'L', "\\p{Lu}+", "\\L$0"},
    {'U', "\\x{df}", "SS"},
    {'U', "\\x{131}", "I"},
    {'U', "\\x{3c2}", "\\x{3a3}"},
    {'U', "\\x{390}", "\\x{399}\\x{308}\\x{301}"},
    {'U', "\\x{3b0}", "\\x{3a5}\\x{308}\\x{301}"},
    {'U', "\\x{3b9}", "\\x{399}"},
    {'U', "[\\x{b5}\\x{3bc}]", "\\x{39c}"},
    {'U', "\\p{Ll}+", "\\U$0"},
};

static void change_case(const struct libpcre2 *lib, const struct case_step *step, struct writer *name)
{
    uint8_t changed[PRINCIPAL_BYTES_MAX + 1];
    size_t size = sizeof changed, at = 0;
    int error = 0;
    pcre2_code *code = lib->pcre2_compile_8((const uint8_t *)step->expression, PCRE2_ZERO_TERMINATED, PCRE2_UTF, &error, &at, NULL);
    int count = code ? lib->pcre2_substitute_8(code, writer_slice(name).p, writer_size(name), 0,
                                               PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_EXTENDED, NULL, NULL,
                                               (const uint8_t *)step->replacement, PCRE2_ZERO_TERMINATED, changed, &size)
                     : -1;
    lib->pcre2_code_free_8(code);
    writer_deinit(name);
    if (count >= 0) writer_bytes(name, slice_make(changed, size));
}

/* False: the rule does not match. If that cannot be decided, the name stays empty, so that no later rule gives one. */
static bool apply_principal_rule(const struct libpcre2 *lib, const struct principal_rule *rule, struct slice subject, struct writer *out)
{
    pcre2_match_context *limits = lib->pcre2_match_context_create_8(NULL);
    pcre2_match_data *match = lib->pcre2_match_data_create_8(GROUPS_MAX, NULL);
    (void)lib->pcre2_set_match_limit_8(limits, MATCH_STEPS_MAX);
    int result = lib->pcre2_match_8(rule->code, subject.p, subject.n, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, limits);
    if (result > 0 && !replace_all(lib, rule, subject, match, limits, out)) writer_deinit(out);
    for (size_t i = 0; writer_size(out) > 0 && i < ARRAY_COUNT(CASE_STEPS); i++)
        if (CASE_STEPS[i].letter_case == rule->letter_case) change_case(lib, &CASE_STEPS[i], out);
    lib->pcre2_match_data_free_8(match);
    lib->pcre2_match_context_free_8(limits);
    return result != PCRE2_ERROR_NOMATCH;
}

char *principal_rules_apply(const struct principal_rules *rules, const char *subject)
{
    struct writer out;
    writer_init(&out, 64);
    for (const struct principal_rule *rule = rules->items; rule < rules->items + rules->count; rule++) {
        if (!rule->code) writer_bytes(&out, slice_str(subject));
        if (!rule->code || apply_principal_rule(rules->lib, rule, slice_str(subject), &out)) break;
    }
    struct slice name = writer_slice(&out);
    bool is_name = name.n > 0 && name.n <= PRINCIPAL_BYTES_MAX && !memchr(name.p, 0, name.n);
    char *copy = is_name ? mem_strndup((const char *)name.p, name.n) : NULL;
    writer_deinit(&out);
    return copy;
}
