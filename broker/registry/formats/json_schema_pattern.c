/* The patterns of JSON Schema, which are ECMAScript's, on PCRE2. All of its memory comes from a work, and it pays the work's steps: PCRE2's
 * own limit begins anew at each position of the text, and does not count the characters that a repetition runs over.
 *
 * PCRE2 backtracks, keeps memory for each repetition, and has 64 KB for a pattern. Where that does not suffice, common/pattern.h takes over
 * if it can: it needs linear time, but has no look-around and no back references, and its classes know only ASCII. */
#include "broker/registry/formats/json_schema_internal.h"

#include "broker/registry/formats/value.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/library.h"
#include "common/pattern.h"
#include "common/str.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define COMPILE_STEPS          200u
#define COMPILE_STEPS_PER_BYTE 50u
#define FOLDED_RANGE_STEPS     500000u /* without regard to case, PCRE2 visits each character of a range */
#define BYTES_PER_STEP         4u
#define ITEM_BYTES_PER_TRY     32u    /* each character is compared with all ranges of a long class */
#define TRIAL_STEPS            20000u /* and those for each byte of the text: then the linear matcher is the cheaper one */
#define TRIAL_STEPS_PER_BYTE   16u
#define TRIAL_HEAP_KIB         256u
#define ERROR_BYTES_MAX        128
#define PCRE2_MISSING          "PCRE2 is not installed (Debian package libpcre2-8-0)"
#define OTHER_SPACES           "\\p{Zs}\\x{feff}\\x{2028}\\x{2029}" /* what ECMAScript's \s has beside PCRE2's */

/* clang-format off */
#define PCRE2_FUNCTIONS(F) \
    F(pcre2_compile_8) F(pcre2_compile_context_create_8) F(pcre2_general_context_create_8) F(pcre2_get_error_message_8) F(pcre2_match_8) \
    F(pcre2_match_context_create_8) F(pcre2_match_data_create_8) F(pcre2_pattern_info_8) F(pcre2_set_callout_8) \
    F(pcre2_set_compile_extra_options_8) F(pcre2_set_heap_limit_8) F(pcre2_set_match_limit_8) F(pcre2_set_newline_8)
/* clang-format on */
struct libpcre2 {
    PCRE2_FUNCTIONS(LIBRARY_POINTER)
};
LIBRARY_DEFINE(static, load_libpcre2, struct libpcre2, "libpcre2-8.so.0", PCRE2_FUNCTIONS)

const char *value_missing_library(enum schema_type type) { return type == SCHEMA_JSON && !load_libpcre2() ? PCRE2_MISSING : NULL; }

/* ---- from ECMAScript's syntax to PCRE2's ---- */

struct translation {
    struct slice rest;
    struct text out;
    bool is_in_class, ignores_case;
    size_t wide_ranges, repeat_max;
};

static bool take_pattern_text(struct translation *t, const char *text)
{
    if (!str_begins_with(t->rest, text)) return false;
    t->rest = slice_make(t->rest.p + strlen(text), t->rest.n - strlen(text));
    return true;
}

static void copy_pattern_bytes(struct translation *t, size_t count)
{
    count = min_size(count, t->rest.n);
    text_add(&t->out, slice_make(t->rest.p, count));
    t->rest = slice_make(t->rest.p + count, t->rest.n - count);
}

/* The number in an escape of the form \uXXXX at the start of the text, or -1. */
static int32_t utf16_unit_at(struct slice text, size_t at)
{
    int32_t unit = at + 6 <= text.n && text.p[at] == '\\' && text.p[at + 1] == 'u' ? 0 : -1;
    for (size_t i = at + 2; unit >= 0 && i < at + 6; i++) unit = text_hex_digit(text.p[i]) < 0 ? -1 : unit * 16 + text_hex_digit(text.p[i]);
    return unit;
}

static bool translate_code_point(struct translation *t)
{
    int32_t high = utf16_unit_at(t->rest, 0), low = utf16_unit_at(t->rest, 6);
    if (high < 0) return false;
    bool is_pair = high >> 10 == 0xd800 >> 10 && low >= 0 && low >> 10 == 0xdc00 >> 10;
    text_add(&t->out, work_printf(t->out.work, "\\x{%x}", (unsigned)(is_pair ? 0x10000 + (high - 0xd800) * 0x400 + low - 0xdc00 : high)));
    t->rest = slice_make(t->rest.p + (is_pair ? 12 : 6), t->rest.n - (is_pair ? 12 : 6));
    return true;
}

/* PCRE2 knows Unicode's general categories only by their short names. */
static void translate_property(struct translation *t)
{
    static const char *const NAMES[][2] = {{"Letter}", "L}"},
                                           {"Cased_Letter}", "L&}"},
                                           {"Uppercase_Letter}", "Lu}"},
                                           {"Lowercase_Letter}", "Ll}"},
                                           {"Mark}", "M}"},
                                           {"Number}", "N}"},
                                           {"Decimal_Number}", "Nd}"},
                                           {"digit}", "Nd}"},
                                           {"Punctuation}", "P}"},
                                           {"Symbol}", "S}"},
                                           {"Currency_Symbol}", "Sc}"},
                                           {"Separator}", "Z}"},
                                           {"Space_Separator}", "Zs}"},
                                           {"Control}", "Cc}"}};
    copy_pattern_bytes(t, strlen("\\p{"));
    if (!take_pattern_text(t, "General_Category=")) (void)take_pattern_text(t, "gc=");
    for (size_t i = 0; i < ARRAY_COUNT(NAMES); i++) {
        if (!take_pattern_text(t, NAMES[i][0])) continue;
        text_put(&t->out, NAMES[i][1]);
        return;
    }
    const uint8_t *end = memchr(t->rest.p, '}', t->rest.n);
    copy_pattern_bytes(t, end ? (size_t)(end - t->rest.p) + 1 : t->rest.n);
}

static bool is_class_escape_at(struct slice text, size_t at)
{
    return at + 1 < text.n && text.p[at] == '\\' && text.p[at + 1] && strchr("dDsSwWpP", text.p[at + 1]);
}

static void translate_escape(struct translation *t)
{
    bool is_class = is_class_escape_at(t->rest, 0);
    if (take_pattern_text(t, "\\u{"))
        text_put(&t->out, "\\x{");
    else if (take_pattern_text(t, "\\v"))
        text_put(&t->out, "\\x0b");
    else if (take_pattern_text(t, "\\s"))
        text_put(&t->out, t->is_in_class ? "\\s" OTHER_SPACES "\\s" : "[\\s" OTHER_SPACES "]");
    else if (!t->is_in_class && take_pattern_text(t, "\\S"))
        text_put(&t->out, "[^\\s" OTHER_SPACES "]");
    else if (str_begins_with(t->rest, "\\p{") || str_begins_with(t->rest, "\\P{"))
        translate_property(t);
    else if (!translate_code_point(t))
        copy_pattern_bytes(t, 2);
    /* Beside a class, as in [\w-.], a hyphen stands for itself. */
    if (is_class && t->is_in_class && take_pattern_text(t, "-")) text_put(&t->out, "\\-");
}

static void translate_plain(struct translation *t)
{
    struct slice rest = t->rest;
    uint8_t c = rest.p[0], next = rest.n > 1 ? rest.p[1] : 0;
    size_t repeats = 0, size = 1;
    if (c == '-' && t->is_in_class && is_class_escape_at(rest, 1)) text_put(&t->out, "\\");
    t->wide_ranges += c == '-' && t->is_in_class && (next >= 0x80 || next == '\\');
    for (size_t i = 2; c == '(' && next == '?' && i < rest.n && rest.p[i] && strchr("imnsxJU^", rest.p[i]); i++)
        t->ignores_case |= rest.p[i] == 'i';
    bool looks_like_posix = c == '[' && !t->is_in_class && next && strchr(".:=", next);
    for (size_t i = 1; c == '{' && i < min_size(rest.n, 7) && rest.p[i] >= '0' && rest.p[i] <= '9'; i++)
        repeats = repeats * 10 + (size_t)(rest.p[i] - '0');
    t->repeat_max = max_size(t->repeat_max, repeats);
    /* The end of [:alpha:] does not end its class. */
    while (t->is_in_class && c == '[' && next == ':' && size + 1 < rest.n && rest.p[size + 1] >= '^' && rest.p[size + 1] <= 'z') size++;
    size = size > 1 && size + 2 < rest.n && rest.p[size + 1] == ':' && rest.p[size + 2] == ']' ? size + 3 : 1;
    if (c == '[' || c == ']') t->is_in_class = c == '[';
    copy_pattern_bytes(t, size);
    if (looks_like_posix) text_put(&t->out, "\\");
}

struct js_pattern js_pattern_prepare(struct work *work, struct slice source)
{
    struct translation t = {.rest = source, .out = {.work = work}};
    while (t.rest.n > 0 && work_goes_on(work)) (t.rest.p[0] == '\\' ? translate_escape : translate_plain)(&t);
    uint64_t steps = COMPILE_STEPS + (uint64_t)COMPILE_STEPS_PER_BYTE * t.out.n;
    return (struct js_pattern){.owner = work,
                               .source = source,
                               .expression = text_slice(&t.out),
                               .compile_steps = steps + (t.ignores_case ? (uint64_t)FOLDED_RANGE_STEPS * t.wide_ranges : 0),
                               .failed_run_max = t.repeat_max};
}

/* ---- the linear matcher ---- */

/* OTHER_SPACES and the vertical tab, without a property of Unicode. */
#define LINEAR_SPACES "\\x0b\\xa0\\x{1680}\\x{2000}-\\x{200a}\\x{2028}\\x{2029}\\x{202f}\\x{205f}\\x{3000}\\x{feff}\\s"

/* The two matchers must agree, or a text's length would decide whether it is valid. */
static void translate_item_for_linear(struct translation *t, bool dot_takes_line_ends)
{
    if (take_pattern_text(t, "\\s"))
        text_put(&t->out, t->is_in_class ? "\\s" LINEAR_SPACES : "[" LINEAR_SPACES "]");
    else if (!t->is_in_class && take_pattern_text(t, "\\S"))
        text_put(&t->out, "[^" LINEAR_SPACES "]");
    else if (!t->is_in_class && !dot_takes_line_ends && take_pattern_text(t, "."))
        text_put(&t->out, "[^\\n\\r]");
    else if (t->rest.p[0] != '\\')
        translate_plain(t);
    else if (!translate_code_point(t))
        copy_pattern_bytes(t, 2);
}

static bool sets_flag_for_dot(struct slice source)
{
    for (size_t at = 0; at + 2 < source.n; at += source.p[at] == '\\' ? 2 : 1)
        for (size_t i = at + 2; source.p[at] == '(' && source.p[at + 1] == '?' && i < source.n && source.p[i] >= 'a' && source.p[i] <= 'z';
             i++)
            if (source.p[i] == 's') return true;
    return false;
}

/* It writes ECMAScript's \u00e9 as \x{00e9}, and matches whole texts. */
static struct slice translate_for_linear(struct work *work, struct slice source)
{
    struct translation t = {.rest = source, .out = {.work = work}};
    text_put(&t.out, "(?s:.*)(?:");
    for (bool has_flag = sets_flag_for_dot(source); t.rest.n > 0 && work_goes_on(work);) translate_item_for_linear(&t, has_flag);
    text_put(&t.out, ")(?s:.*)");
    return text_slice(&t.out);
}

static bool has_linear_matcher(struct js_pattern *pattern)
{
    struct work *work = pattern->owner;
    char reason[PATTERN_REASON_MAX];
    if (pattern->has_tried_linear) return pattern->linear != NULL;
    pattern->has_tried_linear = true;
    struct slice whole = translate_for_linear(work, pattern->source);
    size_t frame = strlen("(?s:.*)(?:)(?s:.*)");
    /* Alone, the expression must be valid, too: "a)(b" is not. */
    if (work->failed || whole.n > PATTERN_BYTES_MAX || pattern_syntax_error(slice_make(whole.p + strlen("(?s:.*)(?:"), whole.n - frame)))
        return false;
    pattern->linear = pattern_create(whole, reason);
    work_spend(work, pattern->linear ? pattern_written(pattern->linear) : PATTERN_SIZE_MAX);
    if (!pattern->linear) return false;
    items_add(work, &work->patterns, pattern->linear);
    work->pattern_bytes += pattern_bytes(pattern->linear);
    return work_has_room(work, 0);
}

static bool needs_unicode_classes(struct slice source, struct slice text)
{
    bool has_class = false, is_ascii = true;
    for (size_t i = 0; i + 1 < source.n; i += source.p[i] == '\\' ? 2 : 1)
        has_class |= source.p[i] == '\\' && (source.p[i + 1] | 0x20) == 'p';
    for (size_t i = 0; has_class && i < text.n; i++) is_ascii &= text.p[i] < 0x80;
    return !is_ascii;
}

static bool search_linear(struct work *work, const struct js_pattern *pattern, struct slice text)
{
    uint64_t before = pattern_steps(pattern->linear);
    bool matches = !work->failed && pattern_matches_within(pattern->linear, text, work->steps_max - work->steps);
    work_spend(work, pattern_steps(pattern->linear) - before);
    return matches;
}

/* ---- PCRE2 ---- */

static void *allocate_for_pcre2(size_t size, void *user)
{
    struct work *work = user;
    work_spend(work, size / 1024);
    return work_has_room(work, size) ? work_alloc(work, size) : NULL;
}

static void free_with_work(void *, void *) {}

const char *js_pattern_compile(struct js_pattern *pattern)
{
    struct work *work = pattern->owner;
    const uint32_t options = PCRE2_UTF | PCRE2_AUTO_CALLOUT | PCRE2_ALLOW_EMPTY_CLASS | PCRE2_MATCH_UNSET_BACKREF | PCRE2_DOLLAR_ENDONLY |
                             PCRE2_NEVER_BACKSLASH_C | PCRE2_NEVER_UCP;
    const struct libpcre2 *lib = load_libpcre2();
    if (!lib) return PCRE2_MISSING;
    pcre2_general_context *memory = lib->pcre2_general_context_create_8(allocate_for_pcre2, free_with_work, work);
    pcre2_compile_context *context = memory ? lib->pcre2_compile_context_create_8(memory) : NULL;
    if (!context) return work->error;
    int error = 0;
    size_t at = 0;
    uint32_t references = 0;
    (void)lib->pcre2_set_newline_8(context, PCRE2_NEWLINE_ANYCRLF);
    (void)lib->pcre2_set_compile_extra_options_8(context, PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
    pattern->code = lib->pcre2_compile_8(pattern->expression.p, pattern->expression.n, options, &error, &at, context);
    if (!pattern->code) {
        if (has_linear_matcher(pattern)) return NULL;
        uint8_t *reason = work_alloc(work, ERROR_BYTES_MAX);
        (void)lib->pcre2_get_error_message_8(error, reason, ERROR_BYTES_MAX);
        return (const char *)reason;
    }
    (void)lib->pcre2_pattern_info_8(pattern->code, PCRE2_INFO_BACKREFMAX, &references);
    if (references > 0) pattern->failed_run_max = SIZE_MAX;
    return NULL;
}

struct js_matcher {
    struct work *work;
    pcre2_match_context *context;
    pcre2_match_data *data;
    const struct js_pattern *pattern;
    uint64_t steps_end;          /* of the work, at which PCRE2 gives up */
    size_t position, item_bytes; /* at the last callout */
};

/* PCRE2 calls this before each item of the pattern. */
static int pay_for_pattern_item(pcre2_callout_block *block, void *user)
{
    struct js_matcher *matcher = user;
    size_t at = block->current_position, bytes = at > matcher->position ? at - matcher->position : 0;
    if (block->callout_flags) bytes += min_size(matcher->pattern->failed_run_max, block->subject_length - matcher->position);
    work_spend(matcher->work, 1 + (bytes + 1) * (1 + matcher->item_bytes / ITEM_BYTES_PER_TRY) / BYTES_PER_STEP);
    matcher->position = at;
    matcher->item_bytes = block->next_item_length;
    return matcher->work->failed || matcher->work->steps > matcher->steps_end ? PCRE2_ERROR_CALLOUT : 0;
}

static struct js_matcher *create_matcher(struct work *work, const struct libpcre2 *lib)
{
    struct js_matcher *matcher = WORK_NEW(work, struct js_matcher);
    pcre2_general_context *memory = lib->pcre2_general_context_create_8(allocate_for_pcre2, free_with_work, work);
    if (!memory) return NULL;
    *matcher = (struct js_matcher){
        .work = work, .context = lib->pcre2_match_context_create_8(memory), .data = lib->pcre2_match_data_create_8(1, memory)};
    if (work->failed) return NULL;
    (void)lib->pcre2_set_callout_8(matcher->context, pay_for_pattern_item, matcher);
    (void)lib->pcre2_set_match_limit_8(matcher->context, UINT32_MAX);
    return matcher;
}

static int search_with_pcre2(struct work *work, const struct js_pattern *pattern, struct slice text, bool is_trial)
{
    const struct libpcre2 *lib = load_libpcre2();
    if (!work->failed && !work->matcher) work->matcher = create_matcher(work, lib);
    struct js_matcher *matcher = work->matcher;
    if (work->failed || !matcher) return PCRE2_ERROR_NOMATCH;
    matcher->pattern = pattern;
    matcher->position = matcher->item_bytes = 0;
    matcher->steps_end = is_trial ? work->steps + TRIAL_STEPS + (uint64_t)TRIAL_STEPS_PER_BYTE * text.n : UINT64_MAX;
    (void)lib->pcre2_set_heap_limit_8(matcher->context, is_trial ? TRIAL_HEAP_KIB : UINT32_MAX);
    return lib->pcre2_match_8(pattern->code, text.p ? text.p : (const uint8_t *)"", text.n, 0, 0, matcher->data, matcher->context);
}

bool js_pattern_search(struct work *work, struct js_pattern *pattern, struct slice text)
{
    work_spend(work, 4 + text.n / BYTES_PER_STEP);
    int result = pattern->code ? search_with_pcre2(work, pattern, text, true) : PCRE2_ERROR_NULL;
    if (result >= PCRE2_ERROR_NOMATCH || work->failed) return result >= 0;
    if (!needs_unicode_classes(pattern->source, text) && has_linear_matcher(pattern)) return search_linear(work, pattern, text);
    if (pattern->code) result = search_with_pcre2(work, pattern, text, false);
    if (result < PCRE2_ERROR_NOMATCH) work_fail(work, "A pattern cannot be evaluated: it is too large for PCRE2 (error %d)", result);
    return result >= 0;
}
