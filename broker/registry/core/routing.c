/* See registry_internal.h. */
#include "broker/registry/core/registry_internal.h"
#include "common/array.h"
#include "common/charset.h"
#include "common/str.h"

#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define SEGMENTS_MAX      8
#define MESSAGE_BYTES_MAX 8192
#define ACL_NONE          ACL_OPERATION_END

static const struct rest_route {
    const char *method, *path;
    enum acl_operation right;
    void (*serve)(struct rest_call *call);
} REST_ROUTES[] = {
#define ROUTE(method, path, right, function) {(method), (path), ACL_##right, (function)},
#include "broker/registry/core/routes.def"
#undef ROUTE
};

/* ---- answers ---- */

void registry_answer_deinit(struct registry_answer *answer)
{
    writer_deinit(&answer->body);
    writer_deinit(&answer->warning);
    buf_unref(answer->batch);
    *answer = (struct registry_answer){0};
}

PRINTF_LIKE(3, 0)
static void write_refusal(struct registry_answer *answer, enum registry_error error, const char *format, va_list arguments)
{
    char message[MESSAGE_BYTES_MAX];
    json_t *object = doc_object();
    (void)vsnprintf(message, sizeof message, format, arguments);
    registry_answer_deinit(answer);
    answer->status = (unsigned)(error > 999 ? error / 100 : error);
    doc_put(object, "error_code", doc_integer(error));
    doc_put_text(object, "message", message);
    doc_write(object, &answer->body);
    doc_unref(object);
}

void registry_refuse(struct registry_answer *answer, enum registry_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    write_refusal(answer, error, format, arguments);
    va_end(arguments);
}

/* The first reason stays. */
bool rest_refuse(struct rest_call *call, enum registry_error error, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    if (!rest_is_refused(call)) write_refusal(call->answer, error, format, arguments);
    va_end(arguments);
    return false;
}

json_t *rest_keep(struct rest_call *call, json_t *value)
{
    if (value) doc_append(call->kept, value);
    return value;
}

void rest_answer(struct rest_call *call, json_t *value)
{
    if (!rest_is_refused(call)) doc_write(value, &call->answer->body);
    doc_unref(value);
}

static bool read_count_parameter(struct rest_call *call, const char *name, int64_t *count)
{
    const char *text = rest_parameter(call, name);
    return !text || str_parse_i64(slice_str(text), count) || rest_refuse(call, REGISTRY_BAD_REQUEST, "%s=%s: give a number.", name, text);
}

bool rest_begin_list(struct rest_call *call)
{
    if (!read_count_parameter(call, "offset", &call->items_to_skip) || !read_count_parameter(call, "limit", &call->items_left))
        return false;
    if (call->items_left <= 0) call->items_left = INT64_MAX;
    writer_u8(&call->answer->body, '[');
    return true;
}

bool rest_wants_item(struct rest_call *call)
{
    if (call->items_to_skip > 0) {
        call->items_to_skip--;
        return false;
    }
    return !rest_is_refused(call) && call->items_left-- > 0;
}

void rest_add_item(struct rest_call *call, json_t *item)
{
    struct writer *body = &call->answer->body;
    if (!rest_is_refused(call) && writer_size(body) > 1) writer_u8(body, ',');
    rest_answer(call, item);
    if (writer_size(body) > REGISTRY_ANSWER_BYTES_MAX)
        (void)rest_refuse(call, REGISTRY_UNPROCESSABLE, "The list has more than %u bytes: ask for parts of it with offset and limit.",
                          REGISTRY_ANSWER_BYTES_MAX);
}

void rest_end_list(struct rest_call *call)
{
    if (!rest_is_refused(call)) writer_u8(&call->answer->body, ']');
}

/* ---- limits and rights ---- */

bool rest_has_time(struct rest_call *call)
{
    const struct registry_request *request = call->request;
    if (rest_is_refused(call)) return false;
    return !request->is_late || !request->is_late(request->user) ||
           rest_refuse(call, REGISTRY_TIMED_OUT,
                       "Comparing the schema with the versions of '%s' takes too long: try again, delete old versions, or choose a "
                       "compatibility level that is not transitive.",
                       call->subject);
}

/* Records do not say who has written them. So a user is charged for all that it could have written. */
static size_t weigh_share_of_user(const struct catalog *catalog, const struct access *access)
{
    size_t bytes = 0;
    MAP_FOR_EACH (&catalog->subjects, const struct subject, subject) {
        if (!access_would_allow(access, ACL_WRITE, ACL_TOPIC, subject_topic(subject->name))) continue;
        for (size_t i = 0; i < subject->count; i++) bytes += subject->versions[i]->bytes;
    }
    for (size_t kind = 0; kind < SETTING_KINDS; kind++)
        MAP_FOR_EACH (&catalog->settings[kind], const struct subject_setting, setting)
            if (access_would_allow(access, ACL_ALTER_CONFIGS, ACL_TOPIC, subject_topic(setting->name))) bytes += setting->bytes;
    return bytes;
}

bool rest_has_room(struct rest_call *call)
{
    const struct catalog *catalog = call->catalog;
    const struct access *access = call->request->access;
    size_t most = call->request->catalog_bytes_max, share = most - most / 4;
    if (catalog->bytes >= most)
        (void)rest_refuse(call, REGISTRY_NOT_PERMITTED,
                          "The registry is full: its %zu versions take %zu bytes, and schema.registry.max.bytes is %zu. Raise that, or "
                          "delete versions permanently.",
                          catalog->version_count, catalog->bytes, most);
    else if (catalog->bytes >= share && !access_is_unlimited(access) && weigh_share_of_user(catalog, access) >= share)
        (void)rest_refuse(call, REGISTRY_NOT_PERMITTED,
                          "The registry is full for %s: the subjects that this user may write take three quarters of "
                          "schema.registry.max.bytes, which is %zu. Raise that, or delete versions permanently.",
                          access->principal, most);
    else
        return true;
    call->answer->lacks_room = true;
    return false;
}

static bool may_describe_scope(const struct access *access)
{
    return access_would_allow_some_topic(access, ACL_READ) || access_would_allow_some_topic(access, ACL_WRITE) ||
           access_would_allow_some_topic(access, ACL_DESCRIBE) || access_allows_cluster(access, ACL_DESCRIBE_CONFIGS);
}

bool rest_demand(struct rest_call *call, enum acl_operation operation, const char *subject)
{
    const struct access *access = call->request->access;
    struct slice topic = subject_topic(subject);
    if (*subject_without_context(subject) && slice_equal_str(slice_str(call->alias_target), subject))
        return access_allows(access, operation, ACL_TOPIC, topic) ||
               rest_refuse(call, REGISTRY_DENIED, "%s is denied this: it needs %s on the topic of the subject behind the alias.",
                           access->principal, acl_operation_name(operation));
    if (*subject_without_context(subject))
        return access_allows(access, operation, ACL_TOPIC, topic) ||
               rest_refuse(call, REGISTRY_DENIED, "%s is denied this on subject '%s': it needs %s on the topic %.*s.", access->principal,
                           subject, acl_operation_name(operation), SLICE_ARG(topic));
    return (operation == ACL_DESCRIBE ? may_describe_scope(access) : access_allows_cluster(access, operation)) ||
           rest_refuse(call, REGISTRY_DENIED, "%s is denied this: it needs %s on %s.", access->principal, acl_operation_name(operation),
                       operation == ACL_DESCRIBE ? "some topic" : "the cluster");
}

bool rest_may_see_name(const struct rest_call *call, const char *subject)
{
    return access_would_allow(call->request->access, ACL_DESCRIBE, ACL_TOPIC, subject_topic(subject));
}

bool rest_may_see(const struct rest_call *call, const struct subject *subject) { return rest_may_see_name(call, subject->name); }

/* ---- the target ---- */

static int hex_digit_value(uint8_t c)
{
    if (c >= '0' && c <= '9') return c - '0';
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10 : -1;
}

/* NULL: an escape is wrong, or the result is no text. */
static const char *decode_target_part(struct slice text, bool is_of_query, struct arena *arena)
{
    uint8_t *out = arena_alloc(arena, text.n + 1);
    size_t size = 0;
    for (size_t i = 0; i < text.n; i++) {
        int c = text.p[i] == '+' && is_of_query ? ' ' : text.p[i];
        if (c == '%') {
            if (text.n - i < 3 || hex_digit_value(text.p[i + 1]) < 0 || hex_digit_value(text.p[i + 2]) < 0) return NULL;
            c = hex_digit_value(text.p[i + 1]) * 16 + hex_digit_value(text.p[i + 2]);
            i += 2;
        }
        if (c == 0) return NULL;
        out[size++] = (uint8_t)c;
    }
    for (size_t i = 0, step = 0; i < size; i += step)
        if ((step = charset_utf8_size(out + i, size - i)) == 0) return NULL;
    return (const char *)out;
}

static bool refuse_target(struct rest_call *call)
{
    return rest_refuse(call, REGISTRY_BAD_REQUEST, "The URL must be UTF-8 with escapes such as %%2F, and have at most %d parameters.",
                       REST_PARAMETERS_MAX);
}

static bool read_query(struct rest_call *call, struct slice query)
{
    for (struct slice value, name; str_split(&query, '&', &value);) {
        if (value.n == 0 || !str_split(&value, '=', &name)) continue;
        struct rest_parameter parameter = {decode_target_part(name, true, &call->arena), decode_target_part(value, true, &call->arena)};
        if (!parameter.name || !parameter.value || call->parameter_count == REST_PARAMETERS_MAX) return refuse_target(call);
        call->parameters[call->parameter_count++] = parameter;
    }
    return true;
}

const char *rest_parameter(const struct rest_call *call, const char *name)
{
    for (size_t i = 0; i < call->parameter_count; i++)
        if (strcmp(call->parameters[i].name, name) == 0) return call->parameters[i].value;
    return NULL;
}

bool rest_flag(const struct rest_call *call, const char *name)
{
    const char *value = rest_parameter(call, name);
    return value && strcasecmp(value, "true") == 0;
}

/* Confluent's registry acts on these, so an answer that ignores them would be wrong. */
static bool check_parameters_are_served(struct rest_call *call)
{
    static const char *const LACKING[][2] = {{"findTags", "search for tags"},
                                             {"resourceType", "associations"},
                                             {"associationType", "associations"},
                                             {"lifecycle", "associations"}};
    for (size_t i = 0; i < ARRAY_COUNT(LACKING); i++)
        if (slice_str(rest_parameter(call, LACKING[i][0])).n > 0)
            return rest_refuse(call, REGISTRY_NOT_PERMITTED, "This registry has no %s: leave %s out.", LACKING[i][1], LACKING[i][0]);
    const char *format = rest_parameter(call, "format");
    return !format || strcasecmp(format, "logical") != 0 ||
           rest_refuse(call, REGISTRY_NOT_PERMITTED, "This registry has no format=logical: use Avro, JSON Schema or Protobuf.");
}

struct rest_path {
    const char *segments[SEGMENTS_MAX];
    size_t count;
};

static bool refuse_route(struct rest_call *call)
{
    return rest_refuse(call, REGISTRY_NO_ROUTE,
                       "There is no such path. The schema registry has /subjects, /schemas, /compatibility, /config, "
                       "/mode and /contexts, but no exporters or keys, and stores no associations.");
}

static const char *read_context_segment(struct rest_call *call, const char *text)
{
    const char *name = text + strspn(text, ":.");
    return subject_qualify((const char *)arena_printf(&call->arena, ":.%.*s:", (int)strcspn(name, ":"), name).p, "", &call->arena);
}

static bool read_path(struct rest_call *call, struct slice text, struct rest_path *path)
{
    for (struct slice segment; str_split(&text, '/', &segment);) {
        if (segment.n == 0) continue;
        if (path->count == SEGMENTS_MAX) return refuse_route(call);
        if (!(path->segments[path->count++] = decode_target_part(segment, false, &call->arena))) return refuse_target(call);
    }
    if (path->count < 3 || strcmp(path->segments[0], "contexts") != 0) return true;
    call->context = read_context_segment(call, path->segments[1]);
    call->names_context = true;
    path->count -= 2;
    memmove(path->segments, path->segments + 2, path->count * sizeof *path->segments);
    return true;
}

static bool is_placeholder(struct slice word) { return word.p[0] >= 'A' && word.p[0] <= 'Z'; }

static bool path_fits_pattern(const struct rest_path *path, const char *pattern)
{
    size_t count = 0;
    for (struct slice rest = slice_str(pattern), word; rest.n > 0 && str_split(&rest, '/', &word); count++)
        if (count == path->count || !(is_placeholder(word) || slice_equal_str(word, path->segments[count]))) return false;
    return count == path->count;
}

static const struct rest_route *find_rest_route(struct rest_call *call, const struct rest_path *path)
{
    const char *method = strcmp(call->request->method, "HEAD") == 0 ? "GET" : call->request->method;
    bool has_path = false;
    for (size_t i = 0; i < ARRAY_COUNT(REST_ROUTES); i++) {
        if (!path_fits_pattern(path, REST_ROUTES[i].path)) continue;
        if (strcmp(method, REST_ROUTES[i].method) == 0) return &REST_ROUTES[i];
        has_path = true;
    }
    (void)(has_path ? rest_refuse(call, REGISTRY_WRONG_METHOD, "This path does not take %s.", method) : refuse_route(call));
    return NULL;
}

const char *rest_resolve_subject(struct rest_call *call, const char *name)
{
    const char *subject = subject_qualify(name, call->context, &call->arena);
    const char *alias =
        *subject_without_context(subject) ? doc_text(catalog_setting(call->catalog, SETTING_CONFIG, subject), "alias") : NULL;
    if (alias) subject = call->alias_target = subject_qualify(alias, subject, &call->arena);
    return subject;
}

static bool take_version_segment(struct rest_call *call, const char *text)
{
    int64_t number = VERSION_LATEST;
    if (strcmp(text, "latest") != 0 && (!str_parse_i64(slice_str(text), &number) || number == 0 || number < -1 || number > INT32_MAX))
        return rest_refuse(call, REGISTRY_INVALID_VERSION, "'%s' is not a version: give a number from 1 to 2147483647, or \"latest\".",
                           text);
    call->version = (int32_t)number;
    return true;
}

static bool take_path_segment(struct rest_call *call, struct slice placeholder, const char *text)
{
    int64_t id = 0;
    if (slice_equal_str(placeholder, "VERSION")) return take_version_segment(call, text);
    if (slice_equal_str(placeholder, "GUID")) call->guid = text;
    if (slice_equal_str(placeholder, "CONTEXT")) call->subject = read_context_segment(call, text);
    if (slice_equal_str(placeholder, "SCOPE")) call->subject = subject_qualify(text, call->context, &call->arena);
    if (slice_equal_str(placeholder, "SUBJECT")) {
        call->subject = rest_resolve_subject(call, text);
        call->names_context |= subject_context(text).n > 0;
        if (!*subject_without_context(call->subject))
            return rest_refuse(call, REGISTRY_INVALID_SUBJECT, "'%s' is a context: name a subject after it.", text);
        if (subject_context(call->subject).n > SUBJECT_BYTES_MAX) /* each reference of the request would get a copy */
            return rest_refuse(call, REGISTRY_INVALID_SUBJECT, "The subject's context has more than %d bytes.", SUBJECT_BYTES_MAX);
    }
    if (!slice_equal_str(placeholder, "ID")) return true;
    if (!str_parse_i64(slice_str(text), &id) || id < INT32_MIN || id > INT32_MAX)
        return rest_refuse(call, REGISTRY_NO_ROUTE, "'%s' is not an id: give a number.", text);
    call->id = (int32_t)id;
    return true;
}

static bool take_path_segments(struct rest_call *call, const struct rest_path *path, const char *pattern)
{
    struct slice rest = slice_str(pattern), word;
    call->subject = call->context;
    for (size_t i = 0; i < path->count && str_split(&rest, '/', &word); i++)
        if (is_placeholder(word) && !take_path_segment(call, word, path->segments[i])) return false;
    return true;
}

/* ---- the body ---- */

static bool is_media_type_of_json(const char *header)
{
    static const char *const TYPES[] = {REGISTRY_MEDIA_TYPE, "application/vnd.schemaregistry+json", "application/json",
                                        "application/octet-stream"};
    struct slice type = str_trim(slice_make(header, strcspn(header, ";,")));
    for (size_t i = 0; i < ARRAY_COUNT(TYPES); i++)
        if (slice_equal_str(type, TYPES[i])) return true;
    return false;
}

static bool read_rest_body(struct rest_call *call, const struct rest_route *route)
{
    const struct registry_request *request = call->request;
    if (route->method[0] != 'P' || route->serve == serve_root) return true;
    if (request->content_type && !is_media_type_of_json(request->content_type))
        return rest_refuse(call, REGISTRY_WRONG_MEDIA_TYPE, "Send the header Content-Type: " REGISTRY_MEDIA_TYPE ", or application/json.");
    LOCAL_WRITER(text, 0);
    if (request->body.n > 0) (void)charset_decode(request->body, &text);
    call->body = rest_keep(call, doc_parse_object(writer_slice(&text)));
    struct slice cause = call->body ? SLICE_NULL : doc_explain_refusal(writer_slice(&text), &call->arena);
    return call->body ||
           rest_refuse(call, request->body.n > 0 ? REGISTRY_BAD_REQUEST : REGISTRY_UNPROCESSABLE,
                       "The body %.*s. Send a JSON object. A schema is a string in it: {\"schema\": \"...\"}.", SLICE_ARG(cause));
}

/* ---- a request ---- */

static void route_rest_call(struct rest_call *call)
{
    struct slice query = slice_str(call->request->target), path_text;
    struct rest_path path = {0};
    if (!str_split(&query, '?', &path_text) || !read_path(call, path_text, &path) || !read_query(call, query)) return;
    const struct rest_route *route = find_rest_route(call, &path);
    if (!route || !take_path_segments(call, &path, route->path) ||
        (route->serve != serve_associations && !check_parameters_are_served(call)))
        return;
    if ((route->right == ACL_NONE || rest_demand(call, route->right, call->subject)) && read_rest_body(call, route)) route->serve(call);
}

void registry_serve(struct catalog *catalog, const struct registry_request *request, struct registry_answer *answer)
{
    struct rest_call call = {.catalog = catalog, .request = request, .answer = answer, .kept = doc_array(), .context = ""};
    *answer = (struct registry_answer){.status = 200};
    arena_init(&call.arena, SIZE_MAX);
    change_init(&call.change, catalog, request->wall_ms);
    route_rest_call(&call);
    if (call.change.has_too_many_values)
        (void)rest_refuse(&call, REGISTRY_SCHEMA_TOO_LARGE, "References, metadata and rules may have %d values together.", DOC_VALUES_MAX);
    struct buf *batch = change_finish(&call.change);
    if (rest_is_refused(&call)) {
        buf_unref(batch);
        answer->has_more = answer->is_lasting = false;
    } else {
        answer->batch = batch;
    }
    ASSERT((writer_size(&answer->body) == 0) == (answer->status == REGISTRY_NO_CONTENT) && !(answer->is_lasting && answer->batch));
    doc_unref(call.kept);
    arena_deinit(&call.arena);
}
