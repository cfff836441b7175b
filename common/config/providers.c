/* See providers.h. */
#include "common/config/providers.h"

#include "common/array.h"
#include "common/config/properties.h"
#include "common/pattern.h"
#include "common/str.h"
#include "common/writer.h"

#define PROVIDER_PACKAGE "org.apache.kafka.common.config.provider."
#define PLACEHOLDERS_MAX 1000 /* in one value: each reads a file */

struct placeholder {
    struct slice whole, provider, path, key;
};

/* The work on one placeholder. */
struct provider_call {
    const struct providers *providers;
    struct arena *arena;
    struct placeholder placeholder;
    struct slice value;
};

/* ---- syntax ---- */

static bool find_placeholder(struct slice text, struct placeholder *out)
{
    for (size_t at = 0; text.p && at + 1 < text.n; at++) {
        if (text.p[at] != '$' || text.p[at + 1] != '{') continue;
        const uint8_t *end = memchr(text.p + at, '}', text.n - at);
        if (!end) return false;
        out->whole = slice_make(text.p + at, (size_t)(end - text.p) - at + 1);
        out->key = slice_make(out->whole.p + 2, out->whole.n - 3);
        out->path = SLICE_LITERAL("");
        at += out->whole.n - 1;
        if (!str_split(&out->key, ':', &out->provider) || slice_is_null(out->key)) continue;
        if (memchr(out->key.p, ':', out->key.n)) (void)str_split(&out->key, ':', &out->path);
        return true;
    }
    return false;
}

bool providers_may_apply(struct slice text) { return find_placeholder(text, &(struct placeholder){0}); }

/* ---- the three providers ---- */

/* Empty: it is not set. */
static struct slice provider_setting(const struct provider_call *call, const char *suffix)
{
    const char *name = ARENA_TEXT(call->arena, PROVIDERS_SETTING ".%.*s.%s", SLICE_ARG(call->placeholder.provider), suffix);
    const char *value = call->providers->find(call->providers->user, name);
    return str_trim(slice_str(value ? value : ""));
}

static bool is_path_below(const char *path, const char *directory)
{
    if (!path || !directory) return false;
    size_t size = strlen(directory);
    return strncmp(path, directory, size) == 0 && (size == 1 || path[size] == '/' || path[size] == '\0');
}

const char *providers_resolve_below(const struct provider_reader *reader, struct slice folders, const char *path, struct arena *arena)
{
    const char *real = reader->real_path(path, arena);
    for (struct slice folder; str_split(&folders, ',', &folder);)
        if (is_path_below(real, reader->real_path(ARENA_TEXT(arena, "%.*s", SLICE_ARG(str_trim(folder))), arena))) return real;
    return NULL;
}

static const char *read_allowed_file(struct provider_call *call, const char *path)
{
    const struct provider_reader *reader = call->providers->reader;
    struct slice allowed = provider_setting(call, "param.allowed.paths");
    if (allowed.n == 0 && !call->providers->needs_allowlist) return reader->read(path, call->arena, &call->value);
    const char *real = providers_resolve_below(reader, allowed, path, call->arena);
    if (real) return reader->read(real, call->arena, &call->value);
    return "there is no such file below the provider's param.allowed.paths";
}

static const char *provide_from_file(struct provider_call *call)
{
    struct properties properties;
    if (call->placeholder.path.n == 0) return "write ${PROVIDER:FILE:KEY}";
    const char *wrong = read_allowed_file(call, ARENA_TEXT(call->arena, "%.*s", SLICE_ARG(call->placeholder.path)));
    if (wrong) return wrong;
    properties_begin(&properties, call->value);
    call->value = SLICE_NULL;
    for (struct property each; properties_next(&properties, call->arena, &each);)
        if (slice_equal(each.key, call->placeholder.key)) call->value = each.value;
    return slice_is_null(call->value) ? "the file has no such key" : NULL;
}

static const char *provide_from_directory(struct provider_call *call)
{
    const struct placeholder *asked = &call->placeholder;
    if (asked->path.n == 0 || memchr(asked->key.p, '/', asked->key.n)) return "write ${PROVIDER:DIRECTORY:FILE}";
    return read_allowed_file(call, ARENA_TEXT(call->arena, "%.*s/%.*s", SLICE_ARG(asked->path), SLICE_ARG(asked->key)));
}

static const char *provide_from_environment(struct provider_call *call)
{
    struct slice allowed = provider_setting(call, "param.allowlist.pattern");
    char why[PATTERN_REASON_MAX];
    if (call->placeholder.path.n > 0) return "write ${PROVIDER:VARIABLE}";
    if (allowed.n > 0 || call->providers->needs_allowlist) {
        struct pattern *pattern = pattern_create(allowed, why);
        if (!pattern) return ARENA_TEXT(call->arena, "the provider's param.allowlist.pattern is wrong: %s", why);
        bool is_allowed = pattern_matches(pattern, call->placeholder.key);
        pattern_destroy(pattern);
        if (!is_allowed) return "the variable does not match the provider's param.allowlist.pattern";
    }
    call->value = slice_str(call->providers->reader->variable(ARENA_TEXT(call->arena, "%.*s", SLICE_ARG(call->placeholder.key))));
    return slice_is_null(call->value) ? "the variable is not set" : NULL;
}

static const struct provider_class {
    const char *name;
    const char *(*provide)(struct provider_call *call);
} PROVIDER_CLASSES[] = {{PROVIDER_PACKAGE "FileConfigProvider", provide_from_file},
                        {PROVIDER_PACKAGE "DirectoryConfigProvider", provide_from_directory},
                        {PROVIDER_PACKAGE "EnvVarConfigProvider", provide_from_environment}};

static const struct provider_class *find_provider_class(const struct provider_call *call)
{
    for (size_t i = 0; i < ARRAY_COUNT(PROVIDER_CLASSES); i++)
        if (slice_equal_str(provider_setting(call, "class"), PROVIDER_CLASSES[i].name)) return &PROVIDER_CLASSES[i];
    return NULL;
}

static const char *explain_provider_class(const struct provider_call *call)
{
    return ARENA_TEXT(call->arena,
                      PROVIDERS_SETTING ".%.*s.class=%.*s: Java classes cannot be loaded. Write " PROVIDER_PACKAGE
                                        "FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider",
                      SLICE_ARG(call->placeholder.provider), SLICE_ARG(provider_setting(call, "class")));
}

/* ---- filling in ---- */

static struct slice provider_names(const struct providers *providers)
{
    return slice_str(providers->find(providers->user, PROVIDERS_SETTING));
}

const char *providers_check_classes(const struct providers *providers, struct arena *arena)
{
    for (struct slice rest = provider_names(providers), name; rest.n > 0 && str_split(&rest, ',', &name);) {
        struct provider_call call = {providers, arena, .placeholder.provider = str_trim(name)};
        if (!find_provider_class(&call)) return explain_provider_class(&call);
    }
    return NULL;
}

static const char *call_provider(struct provider_call *call)
{
    struct slice names = provider_names(call->providers), name = call->placeholder.provider;
    call->value = call->placeholder.whole;
    /* Without providers a password may have this form by chance, but hardly with a path, a usual name, or a name that has a class. */
    if (names.n == 0 && !str_begins_with(call->placeholder.path, "/") && provider_setting(call, "class").n == 0 &&
        !str_list_has(SLICE_LITERAL("file,dir,directory,env"), name))
        return NULL;
    if (!str_list_has(names, name)) return PROVIDERS_SETTING " does not name this provider";
    const struct provider_class *class = find_provider_class(call);
    return class ? class->provide(call) : explain_provider_class(call);
}

/* Leaves out a last part that may be meant as a default, as in a shell, and so may be a password. */
static const char *explain_placeholder(const struct placeholder *placeholder, const char *wrong, struct arena *arena)
{
    struct slice key = placeholder->key, path = placeholder->path;
    if (memchr(key.p, ':', key.n) || str_begins_with(key, "-") || (path.n > 0 && !memchr(path.p, '/', path.n)))
        return ARENA_TEXT(arena, "%.*s...} cannot be filled in: %s", (int)(key.p - placeholder->whole.p),
                          (const char *)placeholder->whole.p, wrong);
    return ARENA_TEXT(arena, "%.*s cannot be filled in: %s", SLICE_ARG(placeholder->whole), wrong);
}

const char *providers_fill(const struct providers *providers, struct arena *arena, struct slice *value)
{
    struct arena scratch;
    struct provider_call call = {.providers = providers, .arena = &scratch};
    LOCAL_WRITER(filled, 0);
    struct slice rest = *value;
    const char *wrong = NULL;
    for (size_t count = 0; !wrong && find_placeholder(rest, &call.placeholder); count++) {
        struct slice whole = call.placeholder.whole, before = slice_make(rest.p, (size_t)(whole.p - rest.p));
        arena_init(&scratch, SIZE_MAX);
        wrong = call_provider(&call);
        writer_bytes(&filled, before);
        writer_bytes(&filled, call.value);
        if (count == PLACEHOLDERS_MAX || writer_size(&filled) > PROVIDER_FILE_BYTES_MAX)
            wrong = "a value has at most 1000 placeholders and 1 MiB";
        if (wrong) wrong = explain_placeholder(&call.placeholder, wrong, arena);
        arena_deinit(&scratch);
        rest = slice_make(whole.p + whole.n, rest.n - before.n - whole.n);
    }
    if (!wrong) *value = arena_printf(arena, "%.*s%.*s", SLICE_ARG(writer_slice(&filled)), SLICE_ARG(rest));
    return wrong;
}
