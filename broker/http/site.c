#include "broker/http/site.h"

#include "broker/http/http_form.h"
#include "broker/http/http_guard.h"
#include "broker/http/site_internal.h"
#include "broker/http/web_files.h"
#include "common/array.h"
#include "common/config/console_door.h"
#include "common/io/io.h"
#include "common/json.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/os/os.h"
#include "common/str.h"

#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

#define FOUR_WORKERS_FROM ((size_t)256 << 20)
#define BODY_BYTES_MAX    ((size_t)1 << 20)
#define UPLOAD_MS_MAX     15000

#define NO_SESSION "the session has ended: log in again"
#define NO_TOKEN   "a change needs the header " SITE_TOKEN_HEADER ", which no form can send; without a login any value does"
#define NO_BEARER  "this needs a valid token: give the client a Kafka user and password as its OAuth2 credential, USER:PASSWORD"
#define READ_ONLY                                                                                                                          \
    "this catalog is read-only: to change the tables with other engines, keep them in an external catalog (iceberg.catalog.uri)"
#define TOO_FAST    "this address has used more than admin.http.visitor.cpu.percent allows: log in, or ask less often"
#define BAD_FORWARD "the proxy has put something into X-Forwarded-For that is no IP address"
#define ONLY_PROXY                                                                                                                         \
    "the listener demands the user's certificate, and behind a trusted proxy the console sees only the proxy's: connect directly, "        \
    "or let the proxy check certificates and allow it with admin.http.login.without=certificate"
#define STARTING  "this node is starting: try again in a moment"
#define NOT_SMALL "the body of this request may have 8192 bytes at most"
#define TOO_LARGE "a record that is sent over HTTP has at most 1048576 bytes, like any other body: use a Kafka client for this one"

static const struct site_route {
    const char *method, *path;
    enum page_need need;
} site_routes[] = {
#define ROUTE(method, path, need, function, parameters) {(method), (path), PAGE_NEEDS_##need},
#include "broker/http/routes.def"
#undef ROUTE
    {"POST", "/session", PAGE_NEEDS_LOGIN}, /* the node answers these itself */
    {"POST", SITE_OIDC_PATH, PAGE_NEEDS_LOGIN},
    {"POST", CATALOG_PATH "v1/oauth/tokens", PAGE_NEEDS_LOGIN},
    {"POST", CATALOG_PATH "/v1/oauth/tokens", PAGE_NEEDS_LOGIN},
};
#define ROUTE_COUNT ARRAY_COUNT(site_routes)

/* ---- answers ------------------------------------------------------------------------------------------------------- */

/* Other ways to log in have no name that could be guessed at. */
static const char *guessed_name(const struct visit *visit) { return visit->user.method == CONSOLE_PASSWORD ? visit->user.name : ""; }

static const char *audited_operation(const struct site_route *route)
{
    static const char *const OPERATIONS[] = {[PAGE_NEEDS_READ] = "Read", [PAGE_NEEDS_WRITE] = "Write", [PAGE_NEEDS_LOGIN] = "Login"};
    return route->need == PAGE_NEEDS_CHANGE ? route->path : OPERATIONS[route->need];
}

/* For a request that is refused before it becomes a visit. `session` may be NULL. */
static enum MHD_Result deny_request(struct site *site, struct MHD_Connection *connection, const struct site_route *route, struct slice name,
                                    const struct web_session *session, const char *address, const char *refusal)
{
    if (slice_is_null(name)) name = slice_str(microhttpd()->MHD_lookup_connection_value(connection, MHD_GET_ARGUMENT_KIND, "name"));
    struct audit_http_request line = {address, audited_operation(route), session ? session->user.name : "", name, HTTP_FORBIDDEN, false};
    if (route->need >= PAGE_NEEDS_READ) audit_http(&site->audit, admin_now_ms() * 1000, &line);
    return site_refuse_at(connection, route->path, HTTP_FORBIDDEN, refusal);
}

/* Writes the audit line, and updates the sessions. Runs once, before the response, or without one if the client has gone. */
static void record_visit(struct visit *visit)
{
    struct site *site = visit->site;
    const struct site_route *route = &site_routes[visit->order.route];
    unsigned status = visit->status;
    bool is_login = route->need == PAGE_NEEDS_LOGIN, is_refused = status == HTTP_UNAUTHORIZED || status == HTTP_FORBIDDEN;
    if (visit->is_recorded) return;
    visit->is_recorded = true;
    const char *network = visit->address.network;
    if (visit->is_charged && (status != HTTP_UNAUTHORIZED || !visit->has_thread))
        site_limits_refund_login(&site->limits, network, guessed_name(visit));
    if (is_login && status == HTTP_OK && !visit->attempt->only_begins)
        site_limits_note_good_login(&site->limits, network, guessed_name(visit));
    if (visit->place.kind == PLACE_OF_VISITOR) site_limits_charge_visitor(&site->limits, network, visit->cpu_us, admin_now_ms() * 1000);
    if (visit->has_lacked_memory)
        site_limit_reached(&site->limits, BUDGET_CONSOLE_WORKER_BYTES, admin_now_ms() * 1000, "%s of %s has needed more than %zu MiB",
                           route->path, visit->place.party, site->order.memory_bytes >> 20);
    if (status == HTTP_UNAUTHORIZED) web_sessions_end(&site->sessions, visit->session_id);
    if (status == HTTP_OK) web_sessions_update(&site->sessions, visit->session_id, &visit->user);
    bool is_decided = visit->has_thread || (is_login && (is_refused || status == HTTP_TOO_MANY));
    if (route->need < PAGE_NEEDS_READ || !is_decided || (is_login && visit->attempt->only_begins)) return;
    struct audit_http_request line = {.address = visit->address.text,
                                      .operation = audited_operation(route),
                                      .user = visit->user.name,
                                      .resource = slice_str(visit->resource ? visit->resource : ""),
                                      .status = status,
                                      .is_allowed = is_login ? status == HTTP_OK : !is_refused};
    bool is_source_denied = is_refused && visit->source && visit->source_outcome == PAGE_SOURCE_DENIED; /* so no write was tried */
    if (!is_source_denied) audit_http(&site->audit, admin_now_ms() * 1000, &line);
    if (route->need != PAGE_NEEDS_WRITE || !visit->source || visit->source_outcome == PAGE_SOURCE_UNREAD) return;
    line.is_allowed = !is_source_denied;
    line.operation = "Read"; /* a record that is sent again is read first */
    line.resource = slice_make(visit->source, strcspn(visit->source, ":"));
    audit_http(&site->audit, admin_now_ms() * 1000, &line);
}

static enum MHD_Result answer_visit(struct visit *visit)
{
    struct site *site = visit->site;
    record_visit(visit);
    if (visit->error) return site_refuse_at(visit->connection, site_routes[visit->order.route].path, visit->status, visit->error);
    if (visit->attempt && visit->attempt->is_for_catalog) return site_send_catalog_token(visit);
    if (visit->attempt && visit->attempt->only_begins)
        return site_send(visit->connection, HTTP_OK, HTTP_JSON, site_json_response(&visit->attempt->answer));
    if (visit->attempt)
        return site_send_session(site, visit->connection, web_sessions_begin(&site->sessions, &visit->user, admin_now_ms()), true);
    size_t size = (size_t)lseek(visit->answer_file, 0, SEEK_END);
    struct MHD_Response *response = microhttpd()->MHD_create_response_from_fd(size, visit->answer_file);
    visit->place.answer_bytes = size;
    if (response) visit->answer_file = -1; /* the response closes it */
    return site_send(visit->connection, visit->status, HTTP_JSON, response);
}

/* ---- the order of a visit ------------------------------------------------------------------------------------------ */

static void append_to_order(struct visit *visit, struct slice bytes)
{
    if (!visit->error && write(visit->order_file, bytes.p, bytes.n) != (ssize_t)bytes.n)
        settle_visit(visit, HTTP_UNAVAILABLE, NO_RESOURCES);
}

static void add_order_parameter(struct visit *visit, struct slice name, struct slice value)
{
    LOCAL_WRITER(w, 0);
    if (++visit->order.parameter_count > PAGE_PARAMETERS_MAX) settle_visit(visit, HTTP_BAD_REQUEST, "the request has too many parameters");
    if (!visit->resource && slice_equal_str(name, "name")) visit->resource = mem_strndup((const char *)value.p, value.n);
    if (!visit->source && slice_equal_str(name, "source")) visit->source = mem_strndup((const char *)value.p, value.n);
    writer_u32(&w, (uint32_t)name.n);
    writer_bytes(&w, name);
    writer_u32(&w, (uint32_t)value.n);
    writer_bytes(&w, value);
    append_to_order(visit, writer_slice(&w));
}

static enum MHD_Result on_query_parameter(void *user, enum MHD_ValueKind, const char *name, size_t name_size, const char *value,
                                          size_t value_size)
{
    if (name_size > 0) add_order_parameter(user, slice_make(name, name_size), slice_make(value ? value : "", value_size));
    return MHD_YES;
}

static struct visit *create_visit(struct site *site, struct MHD_Connection *connection, size_t route, const struct web_session *session,
                                  const struct visitor_address *address)
{
    struct visit *visit = mem_alloc(sizeof *visit);
    visit->site = site;
    visit->connection = connection;
    visit->order = site->order;
    visit->order.route = (uint32_t)route;
    visit->need = site_routes[route].need;
    visit->order_file = visit->answer_file = -1;
    visit->began_ms = admin_now_ms();
    visit->address = *address;
    visit->place.kind = site_routes[route].need == PAGE_NEEDS_LOGIN ? PLACE_OF_LOGIN : PLACE_OF_VISITOR;
    (void)snprintf(visit->place.party, sizeof visit->place.party, "%s", visit->address.network);
    if (visit->place.kind == PLACE_OF_LOGIN) visit->attempt = mem_alloc(sizeof *visit->attempt);
    if (!session) return visit;
    visit->user = session->user;
    oidc_grant_ref(visit->user.grant);
    visit->place.kind = PLACE_OF_SESSION;
    (void)snprintf(visit->place.party, sizeof visit->place.party, "%s", visit->user.name);
    visit->order.access = PAGE_ACCESS_WRITE;
    memcpy(visit->order.user, session->user.name, sizeof visit->order.user);
    memcpy(visit->session_id, session->id, sizeof visit->session_id);
    return visit;
}

static void add_table_settings(struct visit *visit)
{
    LOCAL_WRITER(settings, 0);
    table_order_put_node(&settings, visit->site->options.node.config, false);
    visit->order.table_bytes = (uint32_t)writer_size(&settings);
    append_to_order(visit, writer_slice(&settings));
    http_wipe(writer_slice(&settings));
}

static void begin_visit_order(struct visit *visit, struct slice name)
{
    visit->order_file = os_anonymous_file("order");
    visit->answer_file = os_anonymous_file("answer");
    if (visit->answer_file < 0 || lseek(visit->order_file, sizeof visit->order, SEEK_SET) < 0)
        settle_visit(visit, HTTP_UNAVAILABLE, NO_RESOURCES);
    if (site_is_catalog_path(site_routes[visit->order.route].path)) add_table_settings(visit);
    if (!slice_is_null(name)) add_order_parameter(visit, SLICE_LITERAL("name"), name);
    (void)microhttpd()->MHD_get_connection_values_n(visit->connection, MHD_GET_ARGUMENT_KIND, on_query_parameter, visit);
}

/* ---- requests ------------------------------------------------------------------------------------------------------ */

static bool path_fits_route(const char *path, const char *pattern, struct slice *name)
{
    ASSERT(path);
    const char *hole = strstr(pattern, "NAME");
    if (!hole) return strcmp(path, pattern) == 0;
    const char *tail = hole + strlen("NAME");
    size_t before = (size_t)(hole - pattern), after = strlen(tail), size = strlen(path);
    if (size <= before + after || strncmp(path, pattern, before) != 0 || strcmp(path + size - after, tail) != 0) return false;
    *name = slice_make(path + before, size - before - after);
    return true;
}

/* ROUTE_COUNT: there is none. */
static size_t find_site_route(const char *method, const char *path, struct slice *name)
{
    size_t i = 0;
    while (i < ROUTE_COUNT && (strcmp(method, site_routes[i].method) != 0 || !path_fits_route(path, site_routes[i].path, name))) i++;
    return i;
}

static enum MHD_Result site_refuse_method(struct MHD_Connection *connection, const char *path)
{
    struct slice name;
    char allowed[32];
    (void)snprintf(allowed, sizeof allowed, "GET, HEAD%s%s", find_site_route("POST", path, &name) < ROUTE_COUNT ? ", POST" : "",
                   find_site_route("DELETE", path, &name) < ROUTE_COUNT ? ", DELETE" : "");
    struct MHD_Response *response = site_error("GET reads; only /topics/NAME/records, /commands, /session and /faults take other methods");
    if (response) (void)microhttpd()->MHD_add_response_header(response, "Allow", allowed);
    return site_send(connection, HTTP_NOT_ALLOWED, HTTP_JSON, response);
}

static enum MHD_Result send_web_file(struct MHD_Connection *connection, const struct web_file *file)
{
    char *text = (char *)(uintptr_t)file->text; /* libmicrohttpd only reads it, but takes no const */
    return site_send(connection, HTTP_OK, file->type,
                     microhttpd()->MHD_create_response_from_buffer(strlen(text), text, MHD_RESPMEM_PERSISTENT));
}

/* GET and DELETE /session need no worker. `session` may be NULL. */
static enum MHD_Result serve_session(struct site *site, struct MHD_Connection *connection, const struct web_session *session,
                                     const char *address, bool is_logout)
{
    if (!is_logout || !session) return site_send_session(site, connection, session, false);
    audit_http(&site->audit, admin_now_ms() * 1000,
               &(struct audit_http_request){address, "Logout", session->user.name, SLICE_NULL, HTTP_OK, true});
    if (!MUTANT("http_logout_keeps_session")) web_sessions_end(&site->sessions, session->id);
    return site_send_session(site, connection, NULL, true);
}

static enum MHD_Result admit_visit(struct site *site, struct MHD_Connection *connection, size_t route, struct slice name,
                                   const struct visitor_address *address, void **request)
{
    enum page_need need = site_routes[route].need;
    const char *token = http_header(connection, SITE_TOKEN_HEADER);
    bool is_login = need == PAGE_NEEDS_LOGIN;
    const struct web_session *session = is_login ? NULL : site_login_find_session(site->options.node.config, connection, &site->sessions);
    const char *refusal = session ? NULL : site_access_refusal(&site->access, need);
    if (session && session->user.relies_on_certificate && address->is_proxied) refusal = ONLY_PROXY;
    if (need >= PAGE_NEEDS_CHANGE && !token && !MUTANT("http_change_needs_no_header"))
        return site_refuse(connection, HTTP_FORBIDDEN, NO_TOKEN);
    if (is_login && microhttpd()->MHD_get_connection_values_n(connection, MHD_GET_ARGUMENT_KIND, NULL, NULL) > 0)
        return site_refuse(connection, HTTP_BAD_REQUEST, "send user and password in the body, not in the URL, which proxies log");
    /* A user whose session has ended must not go on with the rights of visitors without noticing it. */
    if (!session && !is_login && token && strlen(token) == SESSION_SECRET_CHARS && !MUTANT("http_ended_session_is_visitor"))
        return site_refuse(connection, HTTP_UNAUTHORIZED, NO_SESSION);
    if (refusal) return deny_request(site, connection, &site_routes[route], name, session, address->text, refusal);
    *request = create_visit(site, connection, route, session, address);
    if (!is_login) begin_visit_order(*request, name);
    return MHD_YES;
}

/* Some clients send a made-up token when they have none, which does no harm where nobody can log in. */
static enum MHD_Result admit_catalog_visit(struct site *site, struct MHD_Connection *connection, size_t route, struct slice name,
                                           const struct visitor_address *address, void **request)
{
    const char *authorization = http_header(connection, "Authorization"), *path = site_routes[route].path;
    bool is_login = site_routes[route].need == PAGE_NEEDS_LOGIN;
    if (!site->options.node.login_key->is_set) return site_refuse_at(connection, path, HTTP_UNAVAILABLE, STARTING);
    struct web_session of_token = {0}; /* lasts for this request */
    bool has_token = !is_login && catalog_token_read(&site->options.node, &site->access.doors[CONSOLE_PASSWORD],
                                                     site_login_bearer(authorization), time(NULL), &of_token.user);
    const struct web_session *session = has_token ? &of_token : NULL;
    const char *refusal = session ? NULL : site_access_refusal(&site->access, site_routes[route].need);
    if (session && session->user.relies_on_certificate && address->is_proxied)
        return site_refuse_at(connection, path, HTTP_FORBIDDEN, ONLY_PROXY);
    if (!session && !is_login && site->access.has_login && (refusal || authorization))
        return site_refuse_at(connection, path, HTTP_UNAUTHORIZED, NO_BEARER);
    if (refusal) return deny_request(site, connection, &site_routes[route], name, session, address->text, refusal);
    struct visit *visit = *request = create_visit(site, connection, route, session, address);
    if (is_login)
        visit->attempt->is_for_catalog = true;
    else
        begin_visit_order(visit, name);
    return MHD_YES;
}

static bool find_visitor_address(const struct site *site, struct MHD_Connection *connection, struct visitor_address *address)
{
    LOCAL_WRITER(forwarded, 0);
    http_join_headers(connection, "X-Forwarded-For", &forwarded);
    return visitor_address_find(site->options.node.config->values[CONFIG_ADMIN_HTTP_TRUSTED_PROXIES].text,
                                http_connection_address(connection), writer_slice(&forwarded), address);
}

enum MHD_Result site_begin(struct site *site, struct MHD_Connection *connection, const char *method, const char *path, void **request)
{
    struct slice name = SLICE_NULL;
    bool is_get = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;
    bool is_of_session = strcmp(path, "/session") == 0 && (is_get || strcmp(method, "DELETE") == 0);
    size_t route = find_site_route(is_get ? "GET" : method, path, &name);
    const struct web_file *file = web_file_find(path);
    if (route == ROUTE_COUNT && !is_get && site_is_catalog_path(path))
        return site_refuse_at(connection, CATALOG_PATH, HTTP_FORBIDDEN, READ_ONLY);
    if (route == ROUTE_COUNT && !is_get && !is_of_session) return site_refuse_method(connection, path);
    if (route == ROUTE_COUNT && !file && !is_of_session)
        return site_refuse(connection, HTTP_NOT_FOUND,
                           "there is / (the console), /cluster, /topics, /topics/NAME, /topics/NAME/records, /groups, /groups/NAME, "
                           "/links, /history, /commands/NOUN/VERB, /iceberg/v1, /session, /faults, /metrics, /health and /ready");
    struct http_caller caller = http_caller_of(connection, !is_get);
    const char *refusal = http_guard_refusal(&caller, site->names);
    if (!refusal && str_begins_with(slice_str(path), "/faults") && !MUTANT("http_takes_any_fault")) refusal = site->faults_refusal;
    if (refusal) return site_refuse_at(connection, path, HTTP_FORBIDDEN, refusal);
    if (file) return send_web_file(connection, file);
    struct visitor_address address;
    if (!find_visitor_address(site, connection, &address)) return site_refuse(connection, HTTP_BAD_REQUEST, BAD_FORWARD);
    if (site_is_catalog_path(path)) return admit_catalog_visit(site, connection, route, name, &address, request);
    if (!is_of_session) return admit_visit(site, connection, route, name, &address, request);
    return serve_session(site, connection, site_login_find_session(site->options.node.config, connection, &site->sessions), address.text,
                         !is_get);
}

/* A body that is refused is read to its end and dropped, because libmicrohttpd cannot answer in the middle of one. */
static void take_visit_body(struct visit *visit, struct slice upload)
{
    const struct site_route *route = &site_routes[visit->order.route];
    bool may_be_large = (strcmp(route->method, "POST") == 0 || MUTANT("http_get_has_large_body")) && route->need != PAGE_NEEDS_LOGIN;
    size_t before = visit->body_bytes;
    if (visit->error) return;
    visit->body_bytes += upload.n;
    if (visit->body_bytes > (may_be_large ? BODY_BYTES_MAX : SMALL_BODY_BYTES_MAX)) {
        settle_visit(visit, HTTP_TOO_LARGE, may_be_large ? TOO_LARGE : NOT_SMALL);
        visit->body_bytes = 0;
    }
    if (!site_limits_resize_body(&visit->site->limits, &visit->place, visit->body_bytes, admin_now_ms() * 1000)) {
        settle_visit(visit, HTTP_UNAVAILABLE, BUSY);
        visit->body_bytes = 0;
    }
    if (visit->error) (void)!ftruncate(visit->order_file, 0);
    if (!visit->attempt)
        append_to_order(visit, upload);
    else if (!visit->error)
        memcpy(visit->attempt->form + before, upload.p, upload.n);
}

static void begin_visit_login(struct visit *visit, int64_t now_us)
{
    struct site *site = visit->site;
    struct console_user *user = &visit->user;
    visit->attempt->only_begins = strcmp(site_routes[visit->order.route].path, SITE_OIDC_PATH) == 0;
    visit->attempt->certificate = visit->address.is_proxied ? NULL : http_connection_certificate(visit->connection);
    const char *refusal = visit->attempt->is_for_catalog ? site_login_read_client(visit->attempt, visit->body_bytes,
                                                                                  http_header(visit->connection, "Authorization"), user)
                                                         : site_login_read_form(visit->attempt, visit->body_bytes, user);
    if (user->method == CONSOLE_OIDC) visit->place.kind = PLACE_OF_SIGN_ON;
    if (refusal) {
        settle_visit(visit, HTTP_BAD_REQUEST, refusal);
    } else if (!site_limits_take_place(&site->limits, &visit->place, now_us)) {
        settle_visit(visit, HTTP_UNAVAILABLE, BUSY);
    } else if ((refusal = site_access_login_refusal(&site->access, user->method))) {
        settle_visit(visit, HTTP_FORBIDDEN, refusal);
    } else if (visit->address.is_proxied && user->method != CONSOLE_CERTIFICATE && site->access.doors[user->method].checks_certificate) {
        settle_visit(visit, HTTP_FORBIDDEN, ONLY_PROXY);
    } else if ((refusal = site_limits_charge_login(&site->limits, visit->address.network, guessed_name(visit), now_us))) {
        settle_visit(visit, HTTP_TOO_MANY, refusal);
    } else {
        visit->is_charged = true;
        user->listener = site->access.doors[user->method].listener;
        user->relies_on_certificate = site->access.doors[user->method].checks_certificate;
    }
}

/* Only a request that is whole counts against these limits, so that unfinished ones keep nobody out. */
static void check_visit_limits(struct visit *visit)
{
    struct site_limits *limits = &visit->site->limits;
    int64_t now_us = admin_now_ms() * 1000;
    if (visit->attempt) {
        begin_visit_login(visit, now_us);
    } else if (!site_limits_take_place(limits, &visit->place, now_us)) {
        settle_visit(visit, HTTP_UNAVAILABLE, BUSY);
    } else if (visit->place.kind == PLACE_OF_VISITOR) {
        visit->wait_us = site_limits_visitor_wait_us(limits, visit->address.network, now_us);
        if (visit->wait_us > VISITOR_WAIT_US_MAX) settle_visit(visit, HTTP_TOO_MANY, TOO_FAST);
    }
}

enum MHD_Result site_continue(void *request, struct slice upload)
{
    struct visit *visit = request;
    if (upload.n > 0) {
        take_visit_body(visit, upload);
        if (visit->attempt) http_wipe(upload);
        return admin_now_ms() - visit->began_ms < UPLOAD_MS_MAX ? MHD_YES : MHD_NO;
    }
    if (!visit->status && site_is_catalog_path(site_routes[visit->order.route].path) && site_queue_hold(visit)) return MHD_YES;
    if (!visit->status) check_visit_limits(visit);
    if (visit->status) return answer_visit(visit);
    return start_visit_thread(visit) ? MHD_YES : site_refuse(visit->connection, HTTP_UNAVAILABLE, BUSY);
}

void site_on_completed(void *, struct MHD_Connection *, void **request, enum MHD_RequestTerminationCode)
{
    struct visit *visit = *request;
    if (!visit) return;
    if (visit->has_thread) pthread_join(visit->thread, NULL); /* it has resumed the connection, which is the last thing it does */
    record_visit(visit);
    if (visit->order_file >= 0) (void)close(visit->order_file);
    if (visit->answer_file >= 0) (void)close(visit->answer_file);
    site_limits_leave_place(&visit->place);
    site_queue_advance(visit->site);
    (void)site_limits_resize_body(&visit->site->limits, &visit->place, 0, 0);
    site_login_destroy(visit->attempt);
    oidc_grant_unref(visit->user.grant);
    secret_wipe(&visit->user, sizeof visit->user);
    mem_free(visit->resource);
    mem_free(visit->source);
    mem_free(visit);
    *request = NULL;
}

/* ---- life ---------------------------------------------------------------------------------------------------------- */

static void add_site_name(struct writer *names, const char *name)
{
    writer_bytes(names, slice_str(name ? name : ""));
    writer_u8(names, ',');
}

static char *list_site_names(const struct site_options *options)
{
    char machine[HOST_MAX + 1] = "";
    LOCAL_WRITER(names, 0);
    if (gethostname(machine, sizeof machine - 1) == 0) add_site_name(&names, machine);
    add_site_name(&names, config_console_port(options->node.config).address);
    add_site_name(&names, config_text(options->node.config, CONFIG_ADMIN_HTTP_HOSTS));
    for (size_t i = 0; i < options->node.listeners->count; i++) {
        add_site_name(&names, options->node.listeners->items[i].host);
        add_site_name(&names, options->node.listeners->items[i].advertised_host);
    }
    return mem_strndup((const char *)writer_slice(&names).p, writer_size(&names));
}

static void fill_common_order(struct page_order *order, const struct site_options *options)
{
    size_t first = options->node.listeners->inter_broker;
    order->port = options->node.ports[first];
    if (order->port) (void)snprintf(order->host, sizeof order->host, "%s", site_own_host(&options->node.listeners->items[first]));
    order->node_id = config_node_id(options->node.config);
    order->outlook.controller = -1;
}

/* Without a login a worker acts with the node's credentials, whoever has sent the request. */
static const char *why_no_faults(const struct site_options *options)
{
    const struct config_value *values = options->node.config->values;
    bool is_secured = values[CONFIG_AUTHORIZER_CLASS_NAME].text.n > 0 || values[CONFIG_ADMIN_HTTP_COMMAND_CONFIG].text.n > 0;
    if (!options->allows_faults) return "this node takes no faults: start it with --allow-faults";
    if (!is_secured || config_console_port(options->node.config).requires_certificate) return NULL;
    if (config_has_own_console_port(options->node.config))
        return "with an authorizer or admin.http.command.config, /faults needs a client certificate: set admin.http.console.tls=true and "
               "listener.name.console.ssl.client.auth=required, or use skiff fault";
    return "with an authorizer or admin.http.command.config, /faults needs a client certificate: set admin.http.tls=true and "
           "listener.name.http.ssl.client.auth=required, or use skiff fault";
}

struct site *site_create(const struct site_options *options)
{
    struct site *site = mem_alloc(sizeof *site);
    site->options = *options;
    site->audit = (struct audit){.sink = options->audit, .node_id = config_node_id(options->node.config)};
    site->faults_refusal = why_no_faults(options);
    site->names = list_site_names(options);
    fill_common_order(&site->order, options);
    site_access_init(&site->access, options->node.config, options->node.listeners);
    const struct listener_config *of_tokens = site->access.doors[CONSOLE_OIDC].listener;
    if (of_tokens) site->oidc = oidc_create(&site->options.node, of_tokens);
    site->order.access = site->access.records;
    list_init(&site->queue);
    pthread_mutex_init(&site->mutex, NULL);
    pthread_cond_init(&site->resumed, NULL);
    uint64_t seed = 0;
    (void)!getentropy(&seed, sizeof seed);
    site_limits_init(&site->limits, options->node.config, io_stderr_logger(LOG_WARN), seed);
    size_t worker_bytes = config_budget(options->node.config, BUDGET_CONSOLE_WORKER_BYTES);
    workers_init(&site->workers, worker_bytes >= FOUR_WORKERS_FROM ? 4 : 2);
    site->order.memory_bytes = worker_bytes / site->workers.count;
    return site;
}

uint64_t site_limit_count(const struct site *site, enum budget budget) { return site->limits.reached[budget]; }

void site_stop(struct site *site)
{
    workers_stop(&site->workers);
    pthread_mutex_lock(&site->mutex);
    site->is_stopping = true;
    site_queue_stop(site);
    while (site->suspended > 0) pthread_cond_wait(&site->resumed, &site->mutex);
    pthread_mutex_unlock(&site->mutex);
}

void site_destroy(struct site *site)
{
    workers_deinit(&site->workers);
    pthread_cond_destroy(&site->resumed);
    pthread_mutex_destroy(&site->mutex);
    web_sessions_deinit(&site->sessions);
    oidc_destroy(site->oidc);
    mem_free(site->names);
    mem_free(site);
}
