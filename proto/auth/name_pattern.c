#include "proto/auth/name_pattern_internal.h"

#include "common/array.h"
#include "common/charset.h"
#include "common/library.h"
#include "common/mem.h"
#include "common/str.h"
#include "proto/auth/principal_rules.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdio.h>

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

bool name_rule_take(struct slice *rest, const char *word)
{
    size_t size = strlen(word);
    if (rest->n < size || memcmp(rest->p, word, size) != 0) return false;
    *rest = slice_make(rest->p + size, rest->n - size);
    return true;
}

const char *name_pattern_compile(struct name_pattern *pattern, struct slice expression, uint8_t detail[static NAME_PATTERN_DETAIL_MAX])
{
    const struct libpcre2 *lib = load_libpcre2();
    if (!lib) return "PCRE2 is not installed (Debian package libpcre2-8-0)";
    int error = 0;
    size_t at = 0;
    pattern->code = lib->pcre2_compile_8(expression.p, expression.n, PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &error, &at, NULL);
    if (pattern->code) (void)lib->pcre2_pattern_info_8(pattern->code, PCRE2_INFO_CAPTURECOUNT, &pattern->group_count);
    if (pattern->code) return pattern->group_count < GROUPS_MAX ? NULL : "it has too many groups";
    (void)lib->pcre2_get_error_message_8(error, detail, NAME_PATTERN_DETAIL_MAX);
    return (const char *)detail;
}

void name_pattern_deinit(struct name_pattern *pattern)
{
    if (pattern->code) load_libpcre2()->pcre2_code_free_8(pattern->code);
}

static bool is_rule_digit(struct slice text, size_t at) { return at < text.n && text.p[at] >= '0' && text.p[at] <= '9'; }

static void write_captured(struct slice subject, const size_t *groups, size_t group, struct writer *out)
{
    if (groups[2 * group] < groups[2 * group + 1])
        writer_bytes(out, slice_make(subject.p + groups[2 * group], groups[2 * group + 1] - groups[2 * group]));
}

/* Reads ${NAME} in the replacement, and leaves *at on its last character. Below 1: there is no such group. */
static int take_named_group(const struct libpcre2 *lib, const struct name_pattern *rule, size_t *at)
{
    struct slice rest = slice_make(rule->replacement.p + *at, rule->replacement.n - *at), name;
    char text[64];
    if (!name_rule_take(&rest, "${") || !str_split(&rest, '}', &name)) return 0;
    (void)snprintf(text, sizeof text, "%.*s", SLICE_ARG(name));
    int group = lib->pcre2_substring_number_from_name_8(rule->code, (const uint8_t *)text);
    if (group > 0) *at += name.n + 2;
    return group;
}

/* As in Java, $12 is group 1 and a 2 unless there are twelve groups. As in Kafka, a reference to no group stays as it is written. */
static void write_replacement(const struct libpcre2 *lib, const struct name_pattern *rule, struct slice subject, const size_t *groups,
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

/* False: it took too long. */
static bool replace_all(const struct libpcre2 *lib, const struct name_pattern *rule, struct slice subject, pcre2_match_data *match,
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
        if (rule->replaces_once) break;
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

void name_change_case(uint8_t letter_case, struct writer *name)
{
    if (letter_case && !load_libpcre2()) writer_deinit(name);
    for (size_t i = 0; writer_size(name) > 0 && i < ARRAY_COUNT(CASE_STEPS); i++)
        if (CASE_STEPS[i].letter_case == letter_case) change_case(load_libpcre2(), &CASE_STEPS[i], name);
}

/* Replaces if there is `out`, and otherwise matches. */
static int run_name_pattern(const struct name_pattern *pattern, struct slice subject, struct writer *out)
{
    const struct libpcre2 *lib = load_libpcre2();
    pcre2_match_context *limits = lib->pcre2_match_context_create_8(NULL);
    pcre2_match_data *match = lib->pcre2_match_data_create_8(GROUPS_MAX, NULL);
    (void)lib->pcre2_set_match_limit_8(limits, MATCH_STEPS_MAX);
    int result = out ? replace_all(lib, pattern, subject, match, limits, out)
                     : lib->pcre2_match_8(pattern->code, subject.p, subject.n, 0, PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, limits);
    lib->pcre2_match_data_free_8(match);
    lib->pcre2_match_context_free_8(limits);
    return result;
}

enum name_match name_pattern_match(const struct name_pattern *pattern, struct slice subject)
{
    int result = run_name_pattern(pattern, subject, NULL);
    return result > 0 ? NAME_MATCHES : result == PCRE2_ERROR_NOMATCH ? NAME_DIFFERS : NAME_UNDECIDED;
}

void name_pattern_replace(const struct name_pattern *pattern, struct slice subject, struct writer *out)
{
    if (!run_name_pattern(pattern, subject, out)) writer_deinit(out);
}

char *name_take(struct writer *name)
{
    struct slice text = writer_slice(name);
    bool is_name = text.n > 0 && text.n <= PRINCIPAL_BYTES_MAX && !memchr(text.p, 0, text.n);
    char *copy = is_name ? mem_strndup((const char *)text.p, text.n) : NULL;
    writer_deinit(name);
    return copy;
}
