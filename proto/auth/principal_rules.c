#include "proto/auth/principal_rules.h"

#include "common/mem.h"
#include "common/str.h"
#include "proto/auth/name_pattern_internal.h"

#include <stdio.h>

#define RULES_MAX 256

struct principal_rule {
    struct name_pattern pattern; /* without code: DEFAULT, which takes the subject as it is */
    uint8_t letter_case; /* 'L', 'U' or 0 */
};
struct principal_rules {
    char *text;
    size_t count;
    struct principal_rule items[RULES_MAX];
};

/* ---- reading ---- */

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
static const char *read_principal_rule(struct principal_rules *rules, struct slice *rest, uint8_t detail[static NAME_PATTERN_DETAIL_MAX])
{
    if (rules->count == RULES_MAX) return "there are too many";
    struct principal_rule *rule = &rules->items[rules->count++];
    if (name_rule_take(rest, "DEFAULT")) return NULL;
    struct slice expression = name_rule_take(rest, "RULE:") ? take_rule_part(rest) : SLICE_NULL;
    rule->pattern.replacement = slice_is_null(expression) ? SLICE_NULL : take_rule_part(rest);
    if (slice_is_null(rule->pattern.replacement)) return "it must be DEFAULT, or RULE:EXPRESSION/REPLACEMENT/ with L, U or nothing behind";
    rule->letter_case = name_rule_take(rest, "L") ? 'L' : name_rule_take(rest, "U") ? 'U' : 0;
    return name_pattern_compile(&rule->pattern, expression, detail);
}

struct principal_rules *principal_rules_create(struct slice text, char reason[static SETTING_REASON_MAX])
{
    struct principal_rules *rules = mem_alloc(sizeof *rules);
    uint8_t detail[NAME_PATTERN_DETAIL_MAX] = "";
    rules->text = mem_strndup(text.n ? (const char *)text.p : "", text.n);
    struct slice rest = str_trim(slice_make(rules->text, text.n));
    const char *wrong = NULL;
    while (!wrong && rest.n > 0) {
        wrong = read_principal_rule(rules, &rest, detail);
        rest = str_trim(rest);
        if (!wrong && rest.n > 0 && !name_rule_take(&rest, ",")) wrong = "a comma must follow it";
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
    for (size_t i = 0; i < rules->count; i++) name_pattern_deinit(&rules->items[i].pattern);
    mem_free(rules->text);
    mem_free(rules);
}

/* ---- applying ---- */

/* False: the rule does not match. If that cannot be decided, the name stays empty, so that no later rule gives one. Kafka tests that the
 * whole subject matches, but then calls replaceAll(), which may find other matches. */
static bool apply_principal_rule(const struct principal_rule *rule, struct slice subject, struct writer *out)
{
    enum name_match match = name_pattern_match(&rule->pattern, subject);
    if (match == NAME_MATCHES) name_pattern_replace(&rule->pattern, subject, out);
    name_change_case(rule->letter_case, out);
    return match != NAME_DIFFERS;
}

char *principal_rules_apply(const struct principal_rules *rules, const char *subject)
{
    struct writer out;
    writer_init(&out, 64);
    for (const struct principal_rule *rule = rules->items; rule < rules->items + rules->count; rule++) {
        if (!rule->pattern.code) writer_bytes(&out, slice_str(subject));
        if (!rule->pattern.code || apply_principal_rule(rule, slice_str(subject), &out)) break;
    }
    return name_take(&out);
}
