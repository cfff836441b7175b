#include "proto/auth/kerberos_rules.h"

#include "common/mem.h"
#include "common/str.h"
#include "proto/auth/name_pattern_internal.h"
#include "proto/auth/principal_rules.h"

#include <stdio.h>

#define KERBEROS_RULES_MAX 256
#define RULE_FORM          "it must be DEFAULT, or RULE:[PARTS:FORMAT], which (EXPRESSION), s/FROM/TO/, g, and /L or /U may follow"

struct kerberos_rule {
    int64_t part_count;
    struct slice format;                      /* null: DEFAULT */
    struct name_pattern filter, substitution; /* each may be without code */
    uint8_t letter_case;
};
struct kerberos_rules {
    char *text;
    size_t count;
    struct kerberos_rule items[KERBEROS_RULES_MAX];
};
struct kerberos_name {
    struct slice parts[3]; /* the realm, then the others */
    int64_t part_count;    /* without the realm */
};

/* False: `end` does not come. */
static bool take_until(struct slice *rest, char end, struct slice *part) { return str_split(rest, end, part) && !slice_is_null(*rest); }

/* -1: there is none. */
static int64_t take_rule_number(struct slice *rest)
{
    int64_t number = 0;
    struct slice digits = slice_make(rest->p, 0);
    while (digits.n < rest->n && rest->p[digits.n] >= '0' && rest->p[digits.n] <= '9') digits.n++;
    *rest = slice_make(rest->p + digits.n, rest->n - digits.n);
    return str_parse_i64(digits, &number) ? number : -1;
}

/* ---- reading ---- */

/* Kafka notices these two mistakes only when somebody logs in. */
static const char *check_rule_references(const struct kerberos_rule *rule)
{
    for (struct slice rest = rule->format, text; take_until(&rest, '$', &text);) {
        int64_t number = take_rule_number(&rest);
        if (number < 0 || number > rule->part_count) return "a $ in its format names no part of the principal";
    }
    struct slice to = rule->substitution.replacement;
    for (size_t i = 0; i < to.n; i += to.p[i] == '\\' ? 2 : 1) {
        uint8_t next = i + 1 < to.n ? to.p[i + 1] : 0;
        if (to.p[i] == '$' && next != '{' && (uint32_t)(next - '0') > rule->substitution.group_count)
            return "a $ in its replacement names no group";
    }
    return NULL;
}

static const char *read_kerberos_rule(struct kerberos_rule *rule, struct slice rest, uint8_t detail[static NAME_PATTERN_DETAIL_MAX])
{
    struct slice filter = SLICE_NULL, from = SLICE_NULL;
    if (slice_equal_str(rest, "DEFAULT")) return NULL;
    rule->part_count = name_rule_take(&rest, "RULE:[") ? take_rule_number(&rest) : -1;
    if (rule->part_count < 0 || !name_rule_take(&rest, ":") || !take_until(&rest, ']', &rule->format)) return RULE_FORM;
    if (name_rule_take(&rest, "(") && !take_until(&rest, ')', &filter)) return RULE_FORM;
    if (name_rule_take(&rest, "s/")) {
        if (!take_until(&rest, '/', &from) || !take_until(&rest, '/', &rule->substitution.replacement)) return RULE_FORM;
        rule->substitution.replaces_once = !name_rule_take(&rest, "g");
    }
    (void)name_rule_take(&rest, "/");
    rule->letter_case = name_rule_take(&rest, "L") ? 'L' : name_rule_take(&rest, "U") ? 'U' : 0;
    const char *wrong = rest.n > 0 ? RULE_FORM : NULL;
    if (!wrong && !slice_is_null(filter)) wrong = name_pattern_compile(&rule->filter, filter, detail);
    if (!wrong && !slice_is_null(from)) wrong = name_pattern_compile(&rule->substitution, from, detail);
    return wrong ? wrong : check_rule_references(rule);
}

struct kerberos_rules *kerberos_rules_create(struct slice text, char reason[static SETTING_REASON_MAX])
{
    struct kerberos_rules *rules = mem_alloc(sizeof *rules);
    uint8_t detail[NAME_PATTERN_DETAIL_MAX] = "";
    const char *wrong = NULL;
    rules->text = mem_strndup(text.n ? (const char *)text.p : "", text.n);
    for (struct slice rest = slice_str(rules->text), rule; !wrong && rest.n > 0 && str_split(&rest, ',', &rule);)
        wrong = rules->count == KERBEROS_RULES_MAX ? "no more may follow"
                                                   : read_kerberos_rule(&rules->items[rules->count++], str_trim(rule), detail);
    if (!wrong) return rules;
    (void)snprintf(reason, SETTING_REASON_MAX, "sasl.kerberos.principal.to.local.rules, rule %zu: %s", rules->count, wrong);
    kerberos_rules_destroy(rules);
    return NULL;
}

void kerberos_rules_destroy(struct kerberos_rules *rules)
{
    if (!rules) return;
    for (size_t i = 0; i < rules->count; i++) {
        name_pattern_deinit(&rules->items[i].filter);
        name_pattern_deinit(&rules->items[i].substitution);
    }
    mem_free(rules->text);
    mem_free(rules);
}

/* ---- applying ---- */

static bool is_simple_name(struct slice name) { return name.n == 0 || (!memchr(name.p, '/', name.n) && !memchr(name.p, '@', name.n)); }

/* NAME@REALM or NAME/HOST@REALM. */
static bool parse_kerberos_name(struct slice principal, struct kerberos_name *name)
{
    name->parts[0] = principal;
    if (principal.n > PRINCIPAL_BYTES_MAX || !take_until(&name->parts[0], '@', &name->parts[2])) return false;
    name->part_count = take_until(&name->parts[2], '/', &name->parts[1]) ? 2 : 1;
    return is_simple_name(name->parts[0]) && is_simple_name(name->parts[2]);
}

static void write_rule_format(struct slice format, const struct kerberos_name *name, struct writer *out)
{
    for (struct slice text; writer_size(out) <= PRINCIPAL_BYTES_MAX && str_split(&format, '$', &text);) {
        writer_bytes(out, text);
        if (!slice_is_null(format)) writer_bytes(out, name->parts[take_rule_number(&format)]);
    }
}

/* False: the rule does not apply. If that cannot be decided, the name stays empty, so that no later rule gives one. */
static bool apply_kerberos_rule(const struct kerberos_rule *rule, const struct kerberos_name *name, struct writer *out)
{
    if (rule->part_count != name->part_count) return false;
    LOCAL_WRITER(text, 64);
    write_rule_format(rule->format, name, &text);
    enum name_match match = writer_size(&text) > PRINCIPAL_BYTES_MAX ? NAME_UNDECIDED : NAME_MATCHES;
    if (match == NAME_MATCHES && rule->filter.code) match = name_pattern_match(&rule->filter, writer_slice(&text));
    if (match == NAME_MATCHES && rule->substitution.code) name_pattern_replace(&rule->substitution, writer_slice(&text), out);
    if (match == NAME_MATCHES && !rule->substitution.code) writer_bytes(out, writer_slice(&text));
    name_change_case(rule->letter_case, out);
    return match != NAME_DIFFERS;
}

char *kerberos_rules_apply(const struct kerberos_rules *rules, const char *principal, const char *default_realm)
{
    struct kerberos_name name = {0};
    struct writer out;
    if (!parse_kerberos_name(slice_str(principal), &name)) return NULL;
    writer_init(&out, 64);
    for (const struct kerberos_rule *rule = rules->items; rule < rules->items + rules->count; rule++) {
        bool takes_first_part = slice_is_null(rule->format) && slice_equal_str(name.parts[0], default_realm);
        if (takes_first_part) writer_bytes(&out, name.parts[1]);
        if (takes_first_part || apply_kerberos_rule(rule, &name, &out)) break;
    }
    if (!is_simple_name(writer_slice(&out))) writer_deinit(&out);
    return name_take(&out);
}
