#include "proto/auth/jaas.h"

#include "common/config/listeners.h"

enum jaas_token_type { JAAS_END, JAAS_TEXT, JAAS_UNCLOSED /* others are the character itself */ };

struct jaas_reader {
    struct slice rest;
    struct arena *arena;
    int token;
    struct slice text; /* of JAAS_TEXT */
};

static bool jaas_begins_with(const struct jaas_reader *r, const char *mark)
{
    return r->rest.n >= strlen(mark) && memcmp(r->rest.p, mark, strlen(mark)) == 0;
}

static void skip_jaas_bytes(struct jaas_reader *r, size_t count) { r->rest = slice_make(r->rest.p + count, r->rest.n - count); }

static void skip_jaas_blanks(struct jaas_reader *r)
{
    while (r->rest.n > 0) {
        const char *end = jaas_begins_with(r, "//") ? "\n" : jaas_begins_with(r, "/*") ? "*/" : NULL;
        if (!end && r->rest.p[0] > ' ') return;
        skip_jaas_bytes(r, end ? 2 : 1);
        while (end && r->rest.n > 0 && !jaas_begins_with(r, end)) skip_jaas_bytes(r, 1);
        if (end && r->rest.n > 0) skip_jaas_bytes(r, strlen(end));
    }
}

static uint8_t unescape_jaas(uint8_t c) { return c == 'n' ? '\n' : c == 't' ? '\t' : c == 'r' ? '\r' : c; }

static void read_quoted_jaas(struct jaas_reader *r)
{
    const uint8_t *p = r->rest.p;
    size_t end = 1, size = 0;
    while (end < r->rest.n && p[end] != p[0]) end += p[end] == '\\' ? 2 : 1;
    r->token = end < r->rest.n ? JAAS_TEXT : JAAS_UNCLOSED;
    if (r->token == JAAS_UNCLOSED) return;
    uint8_t *text = arena_alloc(r->arena, end);
    for (size_t i = 1; i < end; i++) text[size++] = p[i] == '\\' ? unescape_jaas(p[++i]) : p[i];
    r->text = slice_make(text, size);
    skip_jaas_bytes(r, end + 1);
}

static void next_jaas_token(struct jaas_reader *r)
{
    size_t size = 0;
    skip_jaas_blanks(r);
    while (size < r->rest.n && r->rest.p[size] > ' ' && !strchr("=;{}\"'", r->rest.p[size])) size++;
    r->token = size > 0 ? JAAS_TEXT : r->rest.n > 0 ? r->rest.p[0] : JAAS_END;
    if (size > 0) r->text = arena_printf(r->arena, "%.*s", (int)size, (const char *)r->rest.p);
    if (r->token == '"' || r->token == '\'')
        read_quoted_jaas(r);
    else if (r->token != JAAS_END)
        skip_jaas_bytes(r, size > 0 ? size : 1);
}

static bool is_jaas_flag(struct slice word)
{
    static const char *const flags[] = {"required", "requisite", "sufficient", "optional"};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
        if (listener_names_equal(word, slice_str(flags[i]))) return true;
    return false;
}

/* Reads from the flag to behind the semicolon. */
static const char *read_jaas_entry(struct jaas_reader *r, struct jaas_entry *entry)
{
    if (r->token != JAAS_TEXT || !is_jaas_flag(r->text)) return "the login module must be followed by the word required";
    for (next_jaas_token(r); r->token == JAAS_TEXT; next_jaas_token(r)) {
        struct jaas_option *option = arena_alloc(r->arena, sizeof *option);
        option->name = r->text;
        next_jaas_token(r);
        if (r->token != '=') return "each option must be NAME=\"VALUE\", with straight quotes";
        next_jaas_token(r);
        if (r->token != JAAS_TEXT) return r->token == JAAS_UNCLOSED ? "a quote is not closed" : "an option has no value";
        option->value = r->text;
        option->next = entry->options;
        entry->options = option;
    }
    if (r->token != ';') return "an entry must end with a semicolon; if it has several lines, all but the last need a backslash";
    next_jaas_token(r);
    return NULL;
}

const char *jaas_parse(struct slice text, struct arena *arena, struct jaas_entry **entries)
{
    struct jaas_reader r = {.rest = text, .arena = arena};
    struct slice section = SLICE_LITERAL("");
    *entries = NULL;
    for (next_jaas_token(&r); r.token != JAAS_END;) {
        struct slice name = r.text;
        int token = r.token;
        next_jaas_token(&r);
        if (token == '}') section = SLICE_LITERAL("");
        if (token == '}' || token == ';') continue;
        if (token != JAAS_TEXT) return "an entry must begin with the name of a login module";
        if (r.token == '{') {
            section = name;
            next_jaas_token(&r);
            continue;
        }
        const char *dot = strrchr((const char *)name.p, '.');
        *entries = arena_alloc(arena, sizeof **entries);
        **entries = (struct jaas_entry){.section = section, .module = dot ? slice_str(dot + 1) : name};
        const char *wrong = read_jaas_entry(&r, *entries);
        if (wrong) return wrong;
        entries = &(*entries)->next;
    }
    return section.n ? "a section lacks its closing brace" : NULL;
}

const struct jaas_entry *jaas_find(const struct jaas_entry *entries, const char *section, const char *module)
{
    while (entries && !(listener_names_equal(entries->section, slice_str(section)) && slice_equal_str(entries->module, module)))
        entries = entries->next;
    return entries;
}

const char *jaas_option(const struct jaas_entry *entry, const char *name)
{
    for (const struct jaas_option *option = entry ? entry->options : NULL; option; option = option->next)
        if (slice_equal_str(option->name, name)) return (const char *)option->value.p;
    return NULL;
}
