#include "broker/cli/schemas/registry_client.h"

#include "broker/cli/schemas/socket_http.h"
#include "broker/client/admin.h"
#include "broker/client/credentials.h"
#include "broker/registry/core/document.h"
#include "common/config/listener_settings.h"
#include "common/config/listeners.h"
#include "common/io/io.h"
#include "common/mem.h"
#include "common/store/curl_library.h"
#include "common/str.h"
#include "controller/metadata/image.h"
#include "gen/kmsg.h"

#include <ctype.h>
#include <strings.h>
#include <unistd.h>

#define TIMEOUT_MS         10000L
#define CONNECT_TIMEOUT_MS 3000L
#define REASON_BYTES       4096
#define HTTP_OK            200
#define HTTP_UNAUTHORIZED  401
#define CONTENT_TYPE       "Content-Type: application/vnd.schemaregistry.v1+json"
#define TOO_LARGE          "it has more than 32 MiB"
#define NO_REGISTRY        "no broker has a schema registry: set schema.registry.listener on the brokers, or name one with --registry"

struct registry_client {
    struct registry_options options;
    struct arena arena;
    const struct libcurl *lib;
    CURL *curl;
    struct tls_pem pem;
    bool checks_host;
    int trust_fd;
    struct slice urls_left;         /* of the URLs that were given; null if these are used up, or were not given */
    bool has_urls;                  /* otherwise the brokers are asked */
    size_t brokers_asked;           /* in this round through the servers */
    const char *url;                /* of the server in use, or NULL */
    bool inherits_login;            /* this server gets the SASL login of the process */
    char broker_host[HOST_MAX + 1]; /* of the broker that has this server */
    uint16_t broker_port;
    bool is_absent;
    struct writer body;
    struct registry_response response;
    char reason[REASON_BYTES];
};

PRINTF_LIKE(2, 3) static bool fail_registry_request(struct registry_client *registry, const char *format, ...)
{
    STR_FORMAT_ARGUMENTS(registry->reason, format);
    registry->is_absent = false;
    return false;
}

/* Confluent's serializers take each setting with and without the prefix. */
static const char *find_registry_setting(struct registry_client *registry, const char *name)
{
    const struct registry_options *options = &registry->options;
    if (!options->find) return NULL;
    const char *value = options->find(options->user, ARENA_TEXT(&registry->arena, "schema.registry.%s", name));
    return value || strcmp(name, "url") == 0 ? value : options->find(options->user, name);
}

const char *registry_url(struct registry_client *registry)
{
    const char *host = strstr(registry->url, "://") + strlen("://"), *at = strrchr(host, '@');
    return at ? ARENA_TEXT(&registry->arena, "%.*s%s", (int)(host - registry->url), registry->url, at + 1) : registry->url;
}

/* ---- one request ---- */

static size_t take_registry_body(char *bytes, size_t size, size_t count, void *user)
{
    struct writer *body = user;
    if (size * count > REGISTRY_RESPONSE_BYTES_MAX - writer_size(body)) return 0;
    writer_bytes(body, slice_make(bytes, size * count));
    return size * count;
}

#define SET(option, value) ((void)(registry->lib->curl_easy_setopt)(registry->curl, (option), (value)))

static void set_registry_login(struct registry_client *registry)
{
    const struct credentials *own = credentials_get();
    const struct sasl_login *login = own && registry->inherits_login && own->login.user && !own->is_for_msk ? &own->login : NULL;
    const char *info = find_registry_setting(registry, "basic.auth.user.info");
    const char *token = find_registry_setting(registry, "bearer.auth.token");
    if (!info && !token && login && login->mechanism == SASL_OAUTHBEARER && !credentials_renew()) token = login->password;
    if (info) {
        SET(CURLOPT_USERPWD, info);
    } else if (token) {
        SET(CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
        SET(CURLOPT_XOAUTH2_BEARER, token);
    } else if (login && login->mechanism < SASL_OAUTHBEARER) {
        SET(CURLOPT_USERNAME, login->user);
        SET(CURLOPT_PASSWORD, login->password);
    }
}

static void set_registry_tls(struct registry_client *registry)
{
    struct tls_pem *pem = &registry->pem;
    const char *authorities = getenv("SSL_CERT_FILE"); /* OpenSSL reads it for the brokers, but libcurl does not */
    if (!pem->trusted && authorities && *authorities) SET(CURLOPT_CAINFO, authorities);
    if (pem->trusted) (void)curl_set_trust(registry->lib, registry->curl, pem->trusted, &registry->trust_fd);
    if (!registry->checks_host) SET(CURLOPT_SSL_VERIFYHOST, 0L);
    if (!pem->key || !pem->chain) return;
    SET(CURLOPT_SSLCERT_BLOB, (&(struct curl_blob){pem->chain, strlen(pem->chain), CURL_BLOB_COPY}));
    SET(CURLOPT_SSLKEY_BLOB, (&(struct curl_blob){pem->key, strlen(pem->key), CURL_BLOB_COPY}));
}

static void explain_registry_status(struct registry_client *registry)
{
    struct registry_response *response = &registry->response;
    json_t *error = doc_parse_object(response->body);
    const char *message = doc_text(error, "message"), *url = registry_url(registry);
    if (response->status == HTTP_UNAUTHORIZED)
        (void)fail_registry_request(registry, "the schema registry at %s refuses the login (%s): set basic.auth.user.info=USER:PASSWORD",
                                    url, message ? message : "status 401");
    else if (message && response->status != HTTP_OK)
        (void)fail_registry_request(registry, "%s", message);
    else
        (void)fail_registry_request(registry, "%s is no schema registry: it responds with status %ld and no JSON of one", url,
                                    response->status);
    doc_unref(error);
}

static void forget_registry_response(struct registry_client *registry)
{
    doc_unref(registry->response.json);
    buf_unref(writer_take(&registry->body));
    registry->response = (struct registry_response){.body = SLICE_LITERAL("")};
}

enum registry_outcome { REGISTRY_RESPONDED, REGISTRY_UNREACHED, REGISTRY_SILENT };

static enum registry_outcome fail_exchange(struct registry_client *registry, bool is_reached, const char *why)
{
    (void)fail_registry_request(registry, "no response from the schema registry at %s: %s", registry_url(registry), why);
    return is_reached ? REGISTRY_SILENT : REGISTRY_UNREACHED;
}

/* The connector's side has the TLS and the login. */
static enum registry_outcome exchange_by_connector(struct registry_client *registry, const char *method, const char *path,
                                                   struct slice body)
{
    char why[TLS_REASON_MAX];
    enum err err = ERR_OK;
    int socket = client_get_connector()(registry->broker_host, registry->broker_port, true, CONNECT_TIMEOUT_MS, &err, why, sizeof why);
    if (err) return fail_exchange(registry, false, *why ? why : err_text(err));
    struct slice request = arena_printf(&registry->arena, "%s %s HTTP/1.0\r\n" CONTENT_TYPE "\r\nContent-Length: %zu\r\n\r\n%.*s", method,
                                        path, body.n, (int)body.n, body.n > 0 ? (const char *)body.p : "");
    err = socket_http_exchange(socket, request, (int)registry->options.timeout_ms, REGISTRY_RESPONSE_BYTES_MAX, &registry->response.status,
                               &registry->body);
    (void)close(socket);
    return err ? fail_exchange(registry, true, err == ERR_LIMIT ? TOO_LARGE : err_text(err)) : REGISTRY_RESPONDED;
}

static enum registry_outcome exchange_by_curl(struct registry_client *registry, const char *method, const char *path, struct slice body)
{
    char error[CURL_ERROR_SIZE] = "", content_type[] = CONTENT_TYPE;
    struct curl_slist headers = {.data = content_type};
    registry->lib->curl_easy_reset(registry->curl);
    SET(CURLOPT_URL, ARENA_TEXT(&registry->arena, "%s%s", registry->url, path));
    SET(CURLOPT_PATH_AS_IS, 1L);
    SET(CURLOPT_CUSTOMREQUEST, method);
    SET(CURLOPT_NOSIGNAL, 1L);
    SET(CURLOPT_TIMEOUT_MS, (long)registry->options.timeout_ms);
    SET(CURLOPT_CONNECTTIMEOUT_MS, CONNECT_TIMEOUT_MS);
    SET(CURLOPT_ERRORBUFFER, error);
    SET(CURLOPT_WRITEFUNCTION, take_registry_body);
    SET(CURLOPT_WRITEDATA, &registry->body);
    SET(CURLOPT_USERAGENT, CURL_USER_AGENT);
    if (!registry->has_urls) SET(CURLOPT_PROXY, ""); /* brokers are reached without one, too */
    if (!slice_is_null(body)) {
        SET(CURLOPT_HTTPHEADER, &headers);
        SET(CURLOPT_POSTFIELDSIZE, (long)body.n);
        SET(CURLOPT_POSTFIELDS, body.p);
    }
    set_registry_login(registry);
    set_registry_tls(registry);
    CURLcode result = registry->lib->curl_easy_perform(registry->curl);
    SET(CURLOPT_ERRORBUFFER, NULL);
    if (result != CURLE_OK)
        return fail_exchange(registry, result != CURLE_COULDNT_CONNECT && result != CURLE_COULDNT_RESOLVE_HOST,
                             result == CURLE_WRITE_ERROR ? TOO_LARGE : error);
    (void)(registry->lib->curl_easy_getinfo)(registry->curl, CURLINFO_RESPONSE_CODE, &registry->response.status);
    return REGISTRY_RESPONDED;
}

/* Returns false if another server may be tried: this one has not got the request, or the request only reads. */
static bool send_registry_request(struct registry_client *registry, const char *method, const char *path, struct slice body)
{
    struct registry_response *response = &registry->response;
    forget_registry_response(registry);
    enum registry_outcome outcome = (client_get_connector() ? exchange_by_connector : exchange_by_curl)(registry, method, path, body);
    if (outcome != REGISTRY_RESPONDED) return outcome == REGISTRY_SILENT && strcmp(method, "GET") != 0;
    response->body = writer_slice(&registry->body);
    if (response->status == HTTP_OK)
        response->json = jansson()->json_loadb((const char *)response->body.p, response->body.n, JSON_DECODE_ANY, NULL);
    if (!response->json) explain_registry_status(registry);
    return true;
}

/* ---- the servers ---- */

static bool choose_given_registry(struct registry_client *registry)
{
    struct slice url;
    if (!str_split(&registry->urls_left, ',', &url)) return false;
    url = str_trim(url);
    while (url.n > 0 && url.p[url.n - 1] == '/') url.n--;
    bool has_scheme = str_begins_with(url, "http://") || str_begins_with(url, "https://");
    const char *source = find_registry_setting(registry, "basic.auth.credentials.source");
    registry->url = ARENA_TEXT(&registry->arena, "%s%.*s", has_scheme ? "" : "http://", SLICE_ARG(url));
    registry->inherits_login = source && strcasecmp(source, "SASL_INHERIT") == 0;
    return true;
}

/* Behind a mapped port, the broker's host may serve the registry of another cluster on the port that the broker names. */
static bool is_registry_of_cluster(struct registry_client *registry)
{
    if (!send_registry_request(registry, "GET", "/v1/metadata/id", SLICE_NULL) || !registry->response.json) return false;
    const char *id = doc_text(doc_get(doc_get(registry->response.json, "scope"), "clusters"), "kafka-cluster");
    return (id && slice_equal_str(client_cluster_id(registry->options.client), id)) ||
           fail_registry_request(registry, "the schema registry at %s is that of another cluster: name the right one with --registry",
                                 registry->url);
}

static bool choose_broker_registry(struct registry_client *registry)
{
    struct client *client = registry->options.client;
    const struct credentials *own = credentials_get();
    size_t count = 0;
    const struct client_node *nodes = client ? client_nodes(client, &count) : NULL;
    size_t first = client ? client_seed_index(client) : 0;
    for (size_t i = 0; i < count && registry->options.first_broker; i++)
        if (nodes[i].id == *registry->options.first_broker) first = i;
    while (registry->brokers_asked < count) {
        const struct client_node *node = &nodes[(first + registry->brokers_asked++) % count];
        struct api_versions_response *facts;
        (void)admin_node_facts(client, node->id, &facts);
        if (!facts && registry->is_absent) (void)fail_registry_request(registry, "no schema registry is found: %s", client_reason(client));
        if (!facts || !facts->skiff_registry_port) continue;
        enum security_protocol protocol = (enum security_protocol)facts->skiff_registry_protocol;
        bool has_tls = protocol_has_tls(protocol);
        registry->url = ARENA_TEXT(&registry->arena, "http%s://%s", has_tls ? "s" : "",
                                   client_address_text(&registry->arena, slice_str(node->host), facts->skiff_registry_port));
        memcpy(registry->broker_host, node->host, sizeof registry->broker_host);
        registry->broker_port = node->port;
        /* A password that the brokers get only through TLS is not sent in the clear. */
        registry->inherits_login = protocol_has_sasl(protocol) && (has_tls || !own || !own->has_tls);
        if (is_registry_of_cluster(registry)) return true;
        if (registry->response.status == HTTP_UNAUTHORIZED) break;
    }
    return false;
}

static const char *find_registry_tls_setting(const void *user, enum config_key key)
{
    const struct registry_options *options = user;
    char name[128];
    (void)snprintf(name, sizeof name, "schema.registry.%s", config_table[key].name);
    return options->find ? options->find(options->user, name) : NULL;
}

/* A store that schema.registry.ssl.* names replaces that for the brokers. */
static struct tls_options choose_registry_tls(const struct registry_client *registry)
{
    const struct credentials *own = credentials_get();
    struct tls_options tls = {.name = "the client of the schema registry"};
    tls_options_fill(&tls, find_registry_tls_setting, &registry->options);
    if (!own || !own->has_tls) return tls;
    bool has_key = tls.texts[TLS_KEYSTORE_LOCATION] || tls.texts[TLS_KEYSTORE_KEY];
    bool has_trust = tls.texts[TLS_TRUSTSTORE_LOCATION] || tls.texts[TLS_TRUSTSTORE_CERTIFICATES];
    for (size_t i = 0; i < TLS_ENABLED_PROTOCOLS; i++)
        if (!(i < TLS_TRUSTSTORE_LOCATION ? has_key : has_trust)) tls.texts[i] = own->tls.texts[i];
    if (!find_registry_tls_setting(&registry->options, CONFIG_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM))
        tls.checks_host = own->tls.checks_host;
    return tls;
}

static bool load_registry_libraries(struct registry_client *registry)
{
    char reason[TLS_REASON_MAX];
    if (registry->curl) return true;
    if (!jansson()) return fail_registry_request(registry, JANSSON_MISSING);
    if (client_get_connector()) return true;
    registry->lib = libcurl();
    struct tls_options tls = choose_registry_tls(registry);
    bool has_store = false;
    for (size_t i = 0; i < TLS_ENABLED_PROTOCOLS; i++) has_store |= tls.texts[i] != NULL;
    registry->checks_host = tls.checks_host;
    if (registry->lib && has_store && !io_tls_export(&tls, &registry->pem, reason)) return fail_registry_request(registry, "%s", reason);
    registry->curl = registry->lib ? registry->lib->curl_easy_init() : NULL;
    return registry->curl || fail_registry_request(registry, CURL_MISSING);
}

const struct registry_response *registry_request(struct registry_client *registry, const char *method, const char *path, struct slice body)
{
    forget_registry_response(registry);
    if (!load_registry_libraries(registry)) return &registry->response;
    if (registry->url && send_registry_request(registry, method, path, body)) return &registry->response;
    const char *urls = registry->options.urls ? registry->options.urls : find_registry_setting(registry, "url");
    registry->has_urls = urls != NULL;
    registry->urls_left = slice_str(urls);
    registry->brokers_asked = 0;
    (void)fail_registry_request(registry, NO_REGISTRY);
    registry->is_absent = true;
    while (urls ? choose_given_registry(registry) : choose_broker_registry(registry))
        if (send_registry_request(registry, method, path, body)) return &registry->response;
    registry->url = NULL;
    if (registry->response.status != HTTP_UNAUTHORIZED) forget_registry_response(registry);
    return &registry->response;
}

struct registry_client *registry_client_create(const struct registry_options *options)
{
    struct registry_client *registry = mem_alloc(sizeof *registry);
    registry->options = *options;
    if (!options->timeout_ms) registry->options.timeout_ms = TIMEOUT_MS;
    registry->trust_fd = -1;
    arena_init(&registry->arena, SIZE_MAX);
    return registry;
}

void registry_client_destroy(struct registry_client *registry)
{
    if (!registry) return;
    doc_unref(registry->response.json);
    if (registry->curl) registry->lib->curl_easy_cleanup(registry->curl);
    if (registry->trust_fd >= 0) (void)close(registry->trust_fd);
    tls_pem_deinit(&registry->pem);
    writer_deinit(&registry->body);
    arena_deinit(&registry->arena);
    mem_free(registry);
}

const char *registry_reason(const struct registry_client *registry) { return registry->reason; }
bool registry_is_absent(const struct registry_client *registry) { return registry->is_absent; }
bool registry_names_context(const struct registry_client *registry) { return registry->url && strstr(registry->url, "/contexts/"); }

bool registry_may_have_schemas(struct registry_client *registry)
{
    struct metadata_response_topics *topic;
    if (registry->url || registry->options.urls || find_registry_setting(registry, "url")) return true;
    return registry->options.client && admin_describe_topic(registry->options.client, CLIENT_ANY_NODE, SLICE_LITERAL(SCHEMAS_TOPIC),
                                                            &topic) != KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

int64_t registry_set_timeout(struct registry_client *registry, int64_t timeout_ms)
{
    int64_t before_ms = registry->options.timeout_ms;
    registry->options.timeout_ms = timeout_ms;
    return before_ms;
}

const char *registry_escape(struct arena *arena, struct slice text)
{
    char *escaped = arena_alloc(arena, 3 * text.n + 1), *end = escaped;
    for (size_t i = 0; i < text.n; i++) end += snprintf(end, 4, isalnum(text.p[i]) || text.p[i] == '-' ? "%c" : "%%%02X", text.p[i]);
    return escaped;
}
