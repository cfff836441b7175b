#include "broker/cli/tables/rest_catalog.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/store/service_http.h"
#include "common/str.h"

#include <ctype.h>

#define TOKEN_BYTES_MAX  ((size_t)64 << 10)
#define USUAL_LIFETIME_S 3600
#define RENEWAL_RETRY_MS 10000

enum {
    STATUS_BAD_REQUEST = 400,
    STATUS_UNAUTHORIZED = 401,
    STATUS_FORBIDDEN = 403,
    STATUS_NOT_FOUND = 404,
    STATUS_CONFLICT = 409,
    STATUS_TOKEN_EXPIRED = 419,
    STATUS_SERVER_ERROR = 500
};

struct rest_catalog {
    struct table_catalog catalog;
    struct table_world *world;
    const struct warehouse_settings *settings;
    struct service_http *http, *token_http;
    struct arena arena; /* of one call */
    char *namespaces;   /* their URL; NULL until the catalog has told its prefix */
    json_t *defaults;   /* its settings for clients */
    char *token;
    int64_t token_renew_ms;
    char *topic; /* that was loaded last */
    struct vended_access access;
    uint64_t access_serial;
};

struct rest_response {
    long status;  /* 0: there is none */
    json_t *json; /* one reference, or NULL */
};

static const char *rest_setting(const struct rest_catalog *rest, enum config_key key) { return warehouse_setting(rest->settings, key); }
static struct rest_catalog *rest_of(struct table_catalog *catalog) { return CONTAINER_OF(catalog, struct rest_catalog, catalog); }

static bool is_http_success(long status) { return status >= 200 && status < 300; }

/* Returns whether the text has changed. */
static bool replace_text(char **kept, const char *text)
{
    char *old = *kept;
    *kept = text ? mem_strdup(text) : NULL;
    bool has_changed = !slice_equal(slice_str(old), slice_str(*kept));
    mem_free(old);
    return has_changed;
}

const char *rest_catalog_name_of(const char *topic, struct arena *arena)
{
    char *name = arena_text(arena, slice_str(topic));
    for (char *at = name; *at; at++) *at = isalnum((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '_';
    return name;
}

/* ---- requests ---- */

static bool repeats_secret(struct rest_catalog *rest, const char *words, const char *session_token)
{
    const char *client_secret = rest_setting(rest, CONFIG_ICEBERG_CATALOG_CLIENT_SECRET);
    const char *secrets[] = {client_secret, service_http_encode(&rest->arena, client_secret),
                             rest_setting(rest, CONFIG_ICEBERG_CATALOG_TOKEN), rest->token, session_token};
    for (size_t i = 0; i < ARRAY_COUNT(secrets); i++) {
        if (secrets[i] && *secrets[i] && strstr(words, secrets[i])) return true;
    }
    return false;
}

/* A reason goes to the log and to the table's group, so a message that repeats a secret is left out. */
static const char *find_refusal_words(struct rest_catalog *rest, const json_t *json, const char *session_token)
{
    const char *words[] = {doc_text(doc_get(json, "error"), "message"), doc_text(json, "message"), doc_text(json, "error_description"),
                           doc_text(json, "error")};
    const char *substitute = json ? "it gives no reason" : "its body is no JSON";
    for (size_t i = 0; i < ARRAY_COUNT(words); i++) {
        if (words[i] && !repeats_secret(rest, words[i], session_token)) return words[i];
        if (words[i]) substitute = "its message has a secret, and is not shown";
    }
    return substitute;
}

/* Sets the world's reason unless the status is one of success. */
static struct rest_response exchange_json(struct rest_catalog *rest, struct service_http *http, const struct service_request *request)
{
    char reason[STORE_REASON_MAX];
    struct service_response response;
    if (service_http_send(http, request, &rest->arena, &response, reason) != ERR_OK) {
        warehouse_rename_settings(reason);
        world_fail(rest->world, "the catalog: %s", reason);
        return (struct rest_response){0};
    }
    json_t *json = table_json_parse(response.body);
    if (!is_http_success(response.status)) {
        world_fail(rest->world, "the catalog answers %ld to %s %.*s: %.300s", response.status, request->body ? "POST" : "GET",
                   (int)strcspn(request->url, "?"), request->url, find_refusal_words(rest, json, response.session_token));
    }
    return (struct rest_response){response.status, json};
}

static void advise_to_check(struct rest_catalog *rest, const char *what)
{
    struct slice reason = slice_str(rest->world->reason);
    reason.n -= str_ends_with(rest->world->reason, ".");
    world_fail(rest->world, "%.*s. Check %s", SLICE_ARG(reason), what);
}

static bool is_login_refusal(long status)
{
    return status == STATUS_UNAUTHORIZED || status == STATUS_FORBIDDEN || status == STATUS_TOKEN_EXPIRED;
}

static const char *name_login_settings(const struct rest_catalog *rest)
{
    if (*rest_setting(rest, CONFIG_ICEBERG_CATALOG_SIGNING_NAME))
        return "iceberg.catalog.signing.name, iceberg.s3.region, the credentials and their rights";
    if (*rest_setting(rest, CONFIG_ICEBERG_CATALOG_CLIENT_ID)) return "the rights of iceberg.catalog.client.id, and iceberg.catalog.scope";
    if (*rest_setting(rest, CONFIG_ICEBERG_CATALOG_TOKEN)) return "iceberg.catalog.token and its rights";
    return "which login it wants: iceberg.catalog.token, iceberg.catalog.client.id or iceberg.catalog.signing.name";
}

static const char *catalog_url(struct rest_catalog *rest, const char *path)
{
    struct slice uri = slice_str(rest_setting(rest, CONFIG_ICEBERG_CATALOG_URI));
    while (uri.n > 0 && uri.p[uri.n - 1] == '/') uri.n--;
    return ARENA_TEXT(&rest->arena, "%.*s/v1/%s", SLICE_ARG(uri), path);
}

/* A token is renewed when half of its time is over. */
static bool renew_token(struct rest_catalog *rest)
{
    struct arena *arena = &rest->arena;
    const char *id = rest_setting(rest, CONFIG_ICEBERG_CATALOG_CLIENT_ID), *url = rest_setting(rest, CONFIG_ICEBERG_CATALOG_TOKEN_URI);
    int64_t now_ms = rest->world->now_ms(rest->world);
    if (!*id || (rest->token && now_ms < rest->token_renew_ms)) return true;
    const char *form =
        ARENA_TEXT(arena, "grant_type=client_credentials&client_id=%s&client_secret=%s&scope=%s", service_http_encode(arena, id),
                   service_http_encode(arena, rest_setting(rest, CONFIG_ICEBERG_CATALOG_CLIENT_SECRET)),
                   service_http_encode(arena, rest_setting(rest, CONFIG_ICEBERG_CATALOG_SCOPE)));
    struct service_request request = {*url ? url : catalog_url(rest, "oauth/tokens"), form, "application/x-www-form-urlencoded",
                                      .response_bytes_max = TOKEN_BYTES_MAX};
    struct rest_response response = exchange_json(rest, rest->token_http, &request);
    const char *token = response.status == 200 ? doc_text(response.json, "access_token") : NULL;
    int64_t lifetime_s = min_i64(max_i64(table_json_number(response.json, "expires_in", USUAL_LIFETIME_S), 0), INT32_MAX);
    if (token) (void)replace_text(&rest->token, token);
    rest->token_renew_ms = now_ms + (token ? lifetime_s * 1000 / 2 : RENEWAL_RETRY_MS);
    if (!token && is_http_success(response.status)) world_fail(rest->world, "the response of %s has no access_token", request.url);
    if (response.status == STATUS_BAD_REQUEST || is_login_refusal(response.status))
        advise_to_check(rest, "iceberg.catalog.client.id, its secret and its scope");
    else if (!token && response.status && response.status < STATUS_SERVER_ERROR)
        advise_to_check(rest, "iceberg.catalog.token.uri");
    doc_unref(response.json);
    return rest->token != NULL;
}

/* A request that is refused for its token has had no effect, so it is sent once more with a new one. */
static struct rest_response ask_catalog(struct rest_catalog *rest, const char *url, const json_t *body)
{
    const char *fixed = rest_setting(rest, CONFIG_ICEBERG_CATALOG_TOKEN);
    struct service_request request = {url,
                                      body ? table_json_print(body, &rest->arena) : NULL,
                                      "application/json",
                                      NULL,
                                      "x-iceberg-access-delegation",
                                      "vended-credentials",
                                      TABLE_JSON_BYTES_MAX};
    if (*rest_setting(rest, CONFIG_ICEBERG_S3_ACCESS_KEY_ID)) request.header_name = NULL;
    for (bool may_repeat = true; renew_token(rest); may_repeat = false) {
        request.bearer_token = rest->token ? rest->token : *fixed ? fixed : NULL;
        struct rest_response response = exchange_json(rest, rest->http, &request);
        if (is_login_refusal(response.status)) advise_to_check(rest, name_login_settings(rest));
        if (!may_repeat || !rest->token || (response.status != STATUS_UNAUTHORIZED && response.status != STATUS_TOKEN_EXPIRED))
            return response;
        doc_unref(response.json);
        (void)replace_text(&rest->token, NULL);
    }
    return (struct rest_response){0};
}

/* Also forgets the last call's memory. */
static bool begin_rest_call(struct rest_catalog *rest)
{
    const char *name = rest_setting(rest, CONFIG_ICEBERG_CATALOG_NAME);
    arena_deinit(&rest->arena);
    if (rest->namespaces) return true;
    const char *path = *name ? ARENA_TEXT(&rest->arena, "config?warehouse=%s", service_http_encode(&rest->arena, name)) : "config";
    struct rest_response response = ask_catalog(rest, catalog_url(rest, path), NULL);
    if (response.status == 200 && json_is_object(response.json)) {
        rest->defaults = doc_copy(doc_get(response.json, "defaults"));
        doc_put_all(rest->defaults, doc_get(response.json, "overrides"));
        const char *prefix = doc_text(rest->defaults, "prefix");
        bool has_prefix = prefix && *prefix;
        rest->namespaces =
            mem_strdup(catalog_url(rest, ARENA_TEXT(&rest->arena, "%s%snamespaces", has_prefix ? prefix : "", has_prefix ? "/" : "")));
    } else if (response.status && response.status < STATUS_SERVER_ERROR && !is_login_refusal(response.status)) {
        if (is_http_success(response.status)) world_fail(rest->world, "%s is not the config of a catalog", catalog_url(rest, "config"));
        advise_to_check(rest, "iceberg.catalog.uri, which ends before /v1, and iceberg.catalog.warehouse");
    }
    doc_unref(response.json);
    return rest->namespaces != NULL;
}

static const char *tables_url(struct rest_catalog *rest, const char *topic)
{
    return ARENA_TEXT(&rest->arena, "%s/%s/tables%s%s", rest->namespaces, rest_setting(rest, CONFIG_ICEBERG_NAMESPACE), topic ? "/" : "",
                      topic ? rest_catalog_name_of(topic, &rest->arena) : "");
}

static enum err finish_rest_call(struct rest_response response)
{
    doc_unref(response.json);
    if (is_http_success(response.status)) return ERR_OK;
    return response.status == STATUS_CONFLICT ? ERR_STALE : response.status == STATUS_NOT_FOUND ? ERR_NOT_FOUND : ERR_IO;
}

/* ---- credentials for the files ---- */

/* Of the credentials for several places, those with the longest prefix count. */
static json_t *merge_table_config(const struct rest_catalog *rest, const json_t *table, const char *location)
{
    const json_t *all = doc_get(table, "storage-credentials");
    json_t *config = doc_copy(rest->defaults), *best = NULL;
    doc_put_all(config, doc_get(table, "config"));
    for (size_t i = 0; i < doc_size(all); i++) {
        const char *prefix = doc_text(doc_at(all, i), "prefix");
        bool fits = prefix && (str_begins_with(slice_str(location), prefix) ||
                               (str_begins_with(slice_str(prefix), location) && strcmp(prefix + strlen(location), "/") == 0));
        if (fits && (!best || strlen(prefix) > strlen(doc_text(best, "prefix")))) best = doc_at(all, i);
    }
    doc_put_all(config, doc_get(best, "config"));
    return config;
}

static void take_vended_access(struct rest_catalog *rest, const json_t *table)
{
    struct vended_access *access = &rest->access;
    const char *location = doc_text(doc_get(table, "metadata"), "location");
    json_t *config = merge_table_config(rest, table, location ? location : "");
    const char *region = doc_text(config, "client.region");
    int64_t now_ms = rest->world->now_ms(rest->world), expiry_ms = 0;
    bool has_changed = replace_text(&access->location, location);
    has_changed |= replace_text(&access->access_key_id, doc_text(config, "s3.access-key-id"));
    has_changed |= replace_text(&access->secret_key, doc_text(config, "s3.secret-access-key"));
    has_changed |= replace_text(&access->session_token, doc_text(config, "s3.session-token"));
    has_changed |= replace_text(&access->region, region ? region : doc_text(config, "s3.region"));
    has_changed |= replace_text(&access->endpoint, doc_text(config, "s3.endpoint"));
    access->is_path_style = slice_equal_str(slice_str(doc_text(config, "s3.path-style-access")), "true");
    if (!str_parse_i64(slice_str(doc_text(config, "s3.session-token-expires-at-ms")), &expiry_ms) || expiry_ms < 0)
        expiry_ms = now_ms + INT64_C(1000) * USUAL_LIFETIME_S / 2;
    access->renew_ms = access->session_token ? now_ms + max_i64((expiry_ms - now_ms) / 2, 0) : 0;
    rest->access_serial += has_changed;
    doc_unref(config);
}

/* ---- the catalog ---- */

static enum err load_from_rest(struct table_catalog *catalog, const char *topic, struct loaded_table *out)
{
    struct rest_catalog *rest = rest_of(catalog);
    *out = (struct loaded_table){0};
    if (!begin_rest_call(rest)) return ERR_IO;
    struct rest_response response = ask_catalog(rest, tables_url(rest, topic), NULL);
    if (response.status == 200) out->metadata = json_incref(doc_get(response.json, "metadata"));
    if (out->metadata) {
        take_vended_access(rest, response.json);
        (void)replace_text(&rest->topic, topic);
    }
    enum err err = finish_rest_call(response);
    if (!err && !out->metadata) world_fail(rest->world, "the catalog's response for %s has no metadata", tables_url(rest, topic));
    return err == ERR_NOT_FOUND || out->metadata ? err : ERR_IO;
}

/* After a failure the old credentials are tried, and the store says whether they still work. */
const struct vended_access *rest_catalog_access(struct rest_catalog *rest, const char *location, uint64_t *serial)
{
    struct loaded_table table;
    if (!rest->access.location || !str_begins_with(slice_str(rest->access.location), location)) return NULL;
    if (rest->access.renew_ms > 0 && rest->world->now_ms(rest->world) >= rest->access.renew_ms) {
        rest->access.renew_ms += RENEWAL_RETRY_MS;
        if (load_from_rest(&rest->catalog, rest->topic, &table) == ERR_OK) doc_unref(table.metadata);
    }
    *serial = rest->access_serial;
    return &rest->access;
}

static bool note_used_folder(void *has_key, struct slice)
{
    *(bool *)has_key = true;
    return false;
}

/* A table that was renamed keeps its folder. If a new table shared it, an engine would take each one's files for orphans of the other. */
static void put_unused_location(struct rest_catalog *rest, const char *topic, json_t *request)
{
    bool is_used = false;
    LOCAL_ARENA(arena, SIZE_MAX); /* a call to the store may renew credentials, which resets the catalog's arena */
    const char *location = ARENA_TEXT(&arena, "%s/%s/%s", rest_setting(rest, CONFIG_ICEBERG_WAREHOUSE),
                                      rest_setting(rest, CONFIG_ICEBERG_NAMESPACE), rest_catalog_name_of(topic, &arena));
    /* The list fails if only the catalog has credentials for the store. */
    if (world_list(rest->world, location, "metadata/", "", note_used_folder, &is_used) == ERR_OK && is_used)
        location = ARENA_TEXT(&arena, "%s-%08x", location, (unsigned)rest->world->random(rest->world));
    doc_put_text(request, "location", location);
}

static enum err create_in_rest(struct table_catalog *catalog, const char *topic, json_t *request)
{
    struct rest_catalog *rest = rest_of(catalog);
    if (!begin_rest_call(rest)) return ERR_IO;
    const char *space = rest_setting(rest, CONFIG_ICEBERG_NAMESPACE);
    doc_put_text(request, "name", rest_catalog_name_of(topic, &rest->arena));
    doc_put(request, "stage-create", doc_flag(false));
    /* Each commit makes the catalog store a metadata file, and by default it keeps them all. */
    if (strcmp(rest_setting(rest, CONFIG_ICEBERG_MAINTENANCE), "true") == 0)
        doc_put_text(doc_get(request, "properties"), "write.metadata.delete-after-commit.enabled", "true");
    if (*rest_setting(rest, CONFIG_ICEBERG_WAREHOUSE)) put_unused_location(rest, topic, request);
    enum err err = finish_rest_call(ask_catalog(rest, tables_url(rest, NULL), request));
    if (err != ERR_NOT_FOUND) return err;
    json_t *body = table_json_make("{s:[s],s:{}}", "namespace", space, "properties");
    err = finish_rest_call(ask_catalog(rest, rest->namespaces, body));
    doc_unref(body);
    return err && err != ERR_STALE ? err : finish_rest_call(ask_catalog(rest, tables_url(rest, NULL), request));
}

static enum err commit_in_rest(struct table_catalog *catalog, const char *topic, const struct loaded_table *, json_t *request)
{
    struct rest_catalog *rest = rest_of(catalog);
    if (!begin_rest_call(rest)) return ERR_IO;
    doc_put(request, "identifier",
            table_json_make("{s:[s],s:s}", "namespace", rest_setting(rest, CONFIG_ICEBERG_NAMESPACE), "name",
                            rest_catalog_name_of(topic, &rest->arena)));
    return finish_rest_call(ask_catalog(rest, tables_url(rest, topic), request));
}

struct rest_catalog *rest_catalog_create(struct table_world *world, const struct warehouse_settings *settings)
{
    static const enum config_key ADDRESSES[] = {CONFIG_ICEBERG_CATALOG_URI, CONFIG_ICEBERG_CATALOG_TOKEN_URI};
    for (size_t i = 0; i < ARRAY_COUNT(ADDRESSES); i++) {
        const char *url = warehouse_setting(settings, ADDRESSES[i]);
        if (!*url || service_http_is_url(url)) continue;
        world_fail(world, "%s has the form http(s)://HOST[:PORT][/PATH], without a user or a password", config_table[ADDRESSES[i]].name);
        return NULL;
    }
    struct rest_catalog *rest = mem_alloc(sizeof *rest);
    char reason[STORE_REASON_MAX];
    *rest = (struct rest_catalog){{load_from_rest, create_in_rest, commit_in_rest}, .world = world, .settings = settings};
    arena_init(&rest->arena, SIZE_MAX);
    struct service_http_options signing = {
        rest_setting(rest, CONFIG_ICEBERG_CATALOG_SIGNING_NAME), rest_setting(rest, CONFIG_ICEBERG_S3_REGION),
        rest_setting(rest, CONFIG_ICEBERG_S3_ACCESS_KEY_ID), rest_setting(rest, CONFIG_ICEBERG_S3_SECRET_ACCESS_KEY)};
    rest->token_http = service_http_create(&(struct service_http_options){0}, reason);
    rest->http = service_http_create(&signing, reason);
    if (rest->http) return rest;
    world_fail(world, "%s: check iceberg.catalog.signing.name, iceberg.s3.region and iceberg.s3.access.key.id", reason);
    rest_catalog_destroy(rest);
    return NULL;
}

void rest_catalog_destroy(struct rest_catalog *rest)
{
    if (!rest) return;
    char *texts[] = {rest->namespaces,        rest->token,           rest->topic,
                     rest->access.location,   rest->access.region,   rest->access.access_key_id,
                     rest->access.secret_key, rest->access.endpoint, rest->access.session_token};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) mem_free(texts[i]);
    service_http_destroy(rest->http);
    service_http_destroy(rest->token_http);
    doc_unref(rest->defaults);
    arena_deinit(&rest->arena);
    mem_free(rest);
}

struct table_catalog *rest_catalog_interface(struct rest_catalog *rest) { return &rest->catalog; }
