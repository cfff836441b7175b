/* Makes up a text for a pattern: of each group its first alternative, and of each class its first character. Look-arounds and back
 * references are passed over, so the caller checks the result. */
#include "broker/registry/formats/json_schema_value_internal.h"

#include "common/checked.h"
#include "common/str.h"

#define REPEATS_MAX 4096u

struct sampler {
    struct reader in;
    struct text out;
    size_t stretch;
};

static bool sampler_take(struct sampler *s, const char *text)
{
    return str_begins_with(slice_make(s->in.p, s->in.left), text) && reader_bytes(&s->in, strlen(text)).p;
}

static void sampler_skip_past(struct sampler *s, char end)
{
    for (uint8_t c = 0; s->in.left > 0 && c != (uint8_t)end;) {
        c = reader_u8(&s->in);
        if (c == '\\') (void)reader_u8(&s->in);
    }
}

static void sample_escape(struct sampler *s)
{
    static const char LETTERS[] = "dDwWsSnt", SAMPLES[] = "0aa- a\n\t";
    uint8_t c = reader_u8(&s->in);
    const char *letter = c ? strchr(LETTERS, c) : NULL;
    if (c == 'p') {
        text_put(&s->out, sampler_take(s, "{Lu") ? "A" : sampler_take(s, "{N") ? "0" : "a");
        sampler_skip_past(s, '}');
    } else if (c != 'b') {
        text_byte(&s->out, letter ? (uint8_t)SAMPLES[letter - LETTERS] : c);
    }
}

static void sample_character(struct sampler *s)
{
    if (sampler_take(s, "\\")) {
        sample_escape(s);
        return;
    }
    do text_byte(&s->out, reader_u8(&s->in));
    while (s->in.left > 0 && (*s->in.p & 0xc0) == 0x80);
}

/* How often the item before a quantifier comes. */
static size_t sample_count(struct sampler *s)
{
    size_t count = 1;
    if (sampler_take(s, "*") || sampler_take(s, "+")) {
        count = s->stretch;
    } else if (sampler_take(s, "?")) {
        count = 0;
    } else if (sampler_take(s, "{")) {
        for (count = 0; s->in.left > 0 && *s->in.p >= '0' && *s->in.p <= '9';)
            count = min_size(10 * count + (reader_u8(&s->in) & 15u), REPEATS_MAX);
        if (sampler_take(s, ",")) count = max_size(count, s->stretch);
        sampler_skip_past(s, '}');
    }
    (void)sampler_take(s, "?");
    return count;
}

static void sample_alternatives(struct sampler *s, unsigned nesting);

static void sample_group(struct sampler *s, unsigned nesting)
{
    size_t start = s->out.n;
    bool is_look_around = sampler_take(s, "?=") || sampler_take(s, "?!") || sampler_take(s, "?<=") || sampler_take(s, "?<!");
    if (!is_look_around && sampler_take(s, "?<")) sampler_skip_past(s, '>');
    (void)sampler_take(s, "?:");
    sample_alternatives(s, nesting + 1);
    if (is_look_around) s->out.n = start;
}

static void sample_item(struct sampler *s, unsigned nesting)
{
    size_t start = s->out.n;
    if (nesting < NESTING_MAX && sampler_take(s, "(")) {
        sample_group(s, nesting);
    } else if (sampler_take(s, "[")) {
        if (sampler_take(s, "^"))
            text_put(&s->out, "x");
        else
            sample_character(s);
        sampler_skip_past(s, ']');
    } else if (sampler_take(s, ".")) {
        text_put(&s->out, "x");
    } else if (!sampler_take(s, "^") && !sampler_take(s, "$")) {
        sample_character(s);
    }
    size_t count = sample_count(s), size = s->out.n - start;
    if (count == 0) s->out.n = start;
    for (; count > 1 && size > 0 && s->out.n < REPEATS_MAX && work_goes_on(s->out.work); count--)
        text_add(&s->out, slice_make(s->out.p + start, size));
}

static void sample_alternatives(struct sampler *s, unsigned nesting)
{
    size_t end_of_first = SIZE_MAX;
    while (s->in.left > 0 && !sampler_take(s, ")") && work_goes_on(s->out.work)) {
        if (sampler_take(s, "|"))
            end_of_first = min_size(end_of_first, s->out.n);
        else
            sample_item(s, nesting);
    }
    s->out.n = min_size(end_of_first, s->out.n);
}

struct slice js_pattern_example(struct work *work, struct slice pattern, size_t stretch)
{
    struct sampler s = {.in = reader_make(pattern), .out = {.work = work}, .stretch = stretch};
    sample_alternatives(&s, 0);
    return text_is_utf8(text_slice(&s.out)) ? text_slice(&s.out) : SLICE_LITERAL("");
}
