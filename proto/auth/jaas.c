#include "proto/auth/jaas.h"

#include "common/array.h"
#include "common/charset.h"
#include "common/config/listeners.h"
#include "common/str.h"
#include "common/writer.h"

enum jaas_token_type { JAAS_END, JAAS_TEXT, JAAS_UNCLOSED /* others are the character itself */ };

struct jaas_reader {
    struct slice rest;
    struct arena *arena;
    int token;
    struct slice text; /* of JAAS_TEXT */
    bool has_line_end; /* in quotes, which Java refuses */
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

/* Reads what follows a backslash, as Java's StreamTokenizer does. A quote follows somewhere. Returns the size in `out`. */
static size_t unescape_jaas(const uint8_t *p, size_t *at, uint8_t out[static 4])
{
    static const char letters[] = "abfnrtv", meanings[] = "\a\b\f\n\r\t\v";
    uint32_t code = 0;
    size_t digits = 0;
    for (; digits < 3 && code < 040 && p[*at + 1] >= '0' && p[*at + 1] <= '7'; digits++) code = code * 8 + p[++*at] - '0';
    if (digits > 0) return charset_put_utf8(out, code);
    const char *letter = memchr(letters, p[++*at], sizeof letters - 1);
    *out = letter ? (uint8_t)meanings[letter - letters] : p[*at];
    return 1;
}

static void read_quoted_jaas(struct jaas_reader *r)
{
    const uint8_t *p = r->rest.p;
    size_t end = 1, size = 0;
    while (end < r->rest.n && p[end] != p[0]) end += p[end] == '\\' ? 2 : 1;
    r->token = end < r->rest.n ? JAAS_TEXT : JAAS_UNCLOSED;
    if (r->token == JAAS_UNCLOSED) return;
    r->has_line_end |= memchr(p, '\n', end) != NULL;
    uint8_t *text = arena_alloc(r->arena, end + 4);
    for (size_t i = 1; i < end; i++) {
        text[size] = p[i];
        size += p[i] == '\\' ? unescape_jaas(p, &i, text + size) : 1;
    }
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
    for (size_t i = 0; i < ARRAY_COUNT(flags); i++)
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
        if (r->has_line_end)
            return "a value in quotes has a line end. A file of a directory provider is taken whole: write it without one (printf %s)";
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

bool jaas_has_section(const struct jaas_entry *entries, const char *section)
{
    while (entries && !listener_names_equal(entries->section, slice_str(section))) entries = entries->next;
    return entries != NULL;
}

static struct jaas_option **copy_jaas_options(const struct jaas_entry *from, bool only_login, struct jaas_option **to, struct arena *arena)
{
    for (const struct jaas_option *option = from->options; option; option = option->next) {
        if (only_login && !str_list_has(SLICE_LITERAL("username,password"), option->name)) continue;
        *to = arena_alloc(arena, sizeof **to);
        **to = (struct jaas_option){.name = option->name, .value = option->value};
        to = &(*to)->next;
    }
    return to;
}

struct jaas_entry *jaas_merge(const struct jaas_entry *entries, const char *section, const char *module, struct arena *arena)
{
    struct jaas_entry *merged = arena_alloc(arena, sizeof *merged);
    struct jaas_option **end = &merged->options;
    for (const struct jaas_entry *each = entries; each; each = each->next) {
        if (!listener_names_equal(each->section, slice_str(section)) || !slice_equal_str(each->module, module)) continue;
        merged->module = each->module;
        end = copy_jaas_options(each, false, end, arena);
    }
    if (merged->module.n == 0) return NULL;
    for (const struct jaas_entry *each = entries; each && !jaas_option(merged, "username"); each = each->next)
        if (listener_names_equal(each->section, slice_str(section))) end = copy_jaas_options(each, true, end, arena);
    return merged;
}

struct slice java_property(struct slice java_options, struct slice name)
{
    struct slice found = SLICE_NULL, key;
    for (size_t at = 0, end = 0; at < java_options.n; at = ++end) {
        while (end < java_options.n && java_options.p[end] > ' ') end++;
        if (!str_begins_with(slice_make(java_options.p + at, end - at), "-D")) continue;
        struct slice value = slice_make(java_options.p + at + 2, end - at - 2);
        if (str_split(&value, '=', &key) && slice_equal(key, name)) found = slice_is_null(value) ? SLICE_LITERAL("") : value;
    }
    return found;
}

/* Returns the name of a property that is not set, or null. As in Java, ${/} is a slash, and ${{...}} stays. */
static struct slice expand_jaas_value(const char *text, struct slice java_options, struct writer *out)
{
    for (const char *begin, *end; (begin = strstr(text, "${")) && (end = strchr(begin, '}')); text = end + 1) {
        struct slice name = slice_make(begin + 2, (size_t)(end - begin) - 2);
        struct slice value = begin[2] == '{'              ? slice_make(begin, name.n + 3)
                             : slice_equal_str(name, "/") ? name
                                                          : java_property(java_options, name);
        if (slice_is_null(value)) return name;
        writer_bytes(out, slice_make(text, (size_t)(begin - text)));
        writer_bytes(out, value);
    }
    writer_bytes(out, slice_str(text));
    return SLICE_NULL;
}

const char *jaas_expand(struct jaas_entry *entry, struct slice java_options, struct arena *arena)
{
    for (struct jaas_option *option = entry ? entry->options : NULL; option; option = option->next) {
        LOCAL_WRITER(value, 0);
        if (!strstr((const char *)option->value.p, "${")) continue;
        struct slice missing = expand_jaas_value((const char *)option->value.p, java_options, &value);
        option->value = arena_printf(arena, "%.*s", SLICE_ARG(writer_slice(&value)));
        if (!slice_is_null(missing))
            return ARENA_TEXT(arena, "${%.*s} cannot be filled in: set that property with -D in KAFKA_OPTS", SLICE_ARG(missing));
    }
    return NULL;
}

const char *jaas_option(const struct jaas_entry *entry, const char *name)
{
    for (const struct jaas_option *option = entry ? entry->options : NULL; option; option = option->next)
        if (slice_equal_str(option->name, name)) return (const char *)option->value.p;
    return NULL;
}
