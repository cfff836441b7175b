/* HTTP, on libmicrohttpd's thread, which never waits for the loop. See rest_internal.h. */
#include "broker/http/http_guard.h"
#include "broker/http/question.h"
#include "broker/registry/rest_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdio.h>
#include <unistd.h>

#define BODY_BYTES_MAX       ((size_t)8 << 20)  /* twice the largest schema: as a string of JSON it has escapes */
#define SMALL_BYTES_MAX      ((size_t)16 << 10) /* every connection may have a body and an answer of this size */
#define LARGE_BYTES_MAX      ((size_t)64 << 20) /* all larger ones together; less on a small node */
#define CONNECTION_BYTES     ((size_t)32768)    /* a request's head, which may hold a token */
#define CONNECTION_TIMEOUT_S 30u
#define UPLOAD_MS_MAX        30000
#define FAULT_TICK_US        10000

/* ---- memory ---- */

/* Counts `bytes` for the visit, in place of what it had. One visit counts for half of the pool at most, so that a small node can still
 * send its longest list. On either thread. */
static bool charge_visit(struct rest_visit *visit, size_t bytes)
{
    struct rest *rest = visit->rest;
    size_t counted = bytes > SMALL_BYTES_MAX ? min_size(bytes, rest->large.size / 2) : 0;
    if (counted == 0 && visit->holding.used == 0) return true;
    pthread_mutex_lock(&rest->mutex);
    pool_release(&rest->large, &visit->holding);
    bool fits = counted == 0 || pool_percent_used(&rest->large, NULL, visit->pool_user, counted) <= 100;
    if (!fits) {
        log_line_limited(rest->options.logger, &rest->large_lines, admin_now_ms() * 1000, "large requests", "registry",
                         "a request from %s is refused: large requests and responses take %zu of %zu bytes, and one user may have three "
                         "quarters",
                         visit->peer, rest->large.used, rest->large.size);
    } else if (counted > 0) {
        pool_assign(&rest->large, &visit->holding, visit->pool_user);
        pool_set(&rest->large, &visit->holding, counted);
    }
    pthread_mutex_unlock(&rest->mutex);
    if (fits) return true;
    registry_refuse(&visit->answer, REGISTRY_BUSY, "This node is busy with other large requests: try again in a moment.");
    return false;
}

static void refuse_large_body(struct rest_visit *visit)
{
    registry_refuse(&visit->answer, REGISTRY_REQUEST_TOO_LARGE, "A request may have %zu bytes: split the schema, and use references.",
                    BODY_BYTES_MAX);
}

/* ---- to the loop and back ---- */

static bool has_fault(const struct rest_visit *visit, enum fault_effect effect) { return visit->fault && visit->fault->effect == effect; }

/* Nobody tells the registry that a rule is removed, so a visit that a rule holds back looks at it on a timer. */
static void on_held_visit_tick(struct env_timer *timer, int64_t now_us)
{
    struct rest_visit *visit = CONTAINER_OF(timer, struct rest_visit, delay);
    bool hangs = has_fault(visit, EFFECT_HANG);
    if (!visit->fault->is_removed && (hangs || now_us - visit->arrived_us < visit->fault->spec->delay_ms * 1000)) {
        env_timer_set(visit->rest->env, timer, now_us + FAULT_TICK_US);
    } else if (hangs) {
        rest_http_give_back(visit);
    } else {
        visit->arrived_us = now_us;
        rest_log_in(visit);
    }
}

static void on_rest_doorbell(struct env_message *message, int64_t now_us)
{
    struct rest *rest = CONTAINER_OF(message, struct rest, doorbell);
    for (;;) {
        pthread_mutex_lock(&rest->mutex);
        struct list_node *node = list_pop_front(&rest->inbox);
        if (node) list_push_back(&rest->taken, node);
        rest->is_ringing = node != NULL;
        pthread_mutex_unlock(&rest->mutex);
        if (!node) return;
        struct rest_visit *visit = CONTAINER_OF(node, struct rest_visit, held);
        visit->arrived_us = now_us;
        if (has_fault(visit, EFFECT_HANG) || has_fault(visit, EFFECT_DELAY)) {
            env_timer_init(&visit->delay, on_held_visit_tick);
            env_timer_set(rest->env, &visit->delay, now_us);
        } else {
            rest_log_in(visit);
        }
    }
}

static void refuse_while_stopping(struct rest_visit *visit)
{
    registry_refuse(&visit->answer, REGISTRY_BUSY, "This node is stopping: ask another one.");
}

/* False: the visit has its answer. */
static bool hand_visit_over(struct rest_visit *visit)
{
    struct rest *rest = visit->rest;
    pthread_mutex_lock(&rest->mutex);
    bool is_taken = !rest->is_stopping;
    if (is_taken) {
        microhttpd()->MHD_suspend_connection(visit->connection);
        list_push_back(&rest->inbox, &visit->held);
        if (!rest->is_ringing) env_post(rest->env, &rest->doorbell);
        rest->is_ringing = true;
    }
    pthread_mutex_unlock(&rest->mutex);
    if (!is_taken) refuse_while_stopping(visit);
    return is_taken;
}

void rest_http_give_back(struct rest_visit *visit)
{
    struct rest *rest = visit->rest;
    writer_deinit(&visit->body);
    (void)charge_visit(visit, writer_size(&visit->answer.body));
    pthread_mutex_lock(&rest->mutex);
    list_remove(&visit->held);
    microhttpd()->MHD_resume_connection(visit->connection);
    pthread_mutex_unlock(&rest->mutex);
}

/* ---- a request ---- */

/* Clients that ask for plain JSON get that name for it. */
static const char *choose_media_type(const struct rest_visit *visit)
{
    const char *accepted = http_header(visit->connection, "Accept");
    return accepted && strstr(accepted, HTTP_JSON) && !strstr(accepted, REGISTRY_MEDIA_TYPE) ? HTTP_JSON : REGISTRY_MEDIA_TYPE;
}

static enum MHD_Result send_visit_answer(struct rest_visit *visit)
{
    struct buf *body = visit->answer.body.buf;
    struct MHD_Response *response =
        microhttpd()->MHD_create_response_from_buffer(body ? body->size : 0, body ? body->data : NULL, MHD_RESPMEM_PERSISTENT);
    const char *challenge = visit->answer.status == REGISTRY_NOT_LOGGED_IN ? "Basic realm=\"schema registry\"" : NULL;
    const char *headers[][2] = {
        {"Content-Type", choose_media_type(visit)}, {"X-Content-Type-Options", "nosniff"}, {"WWW-Authenticate", challenge}, {NULL}};
    if (response) visit->rest->answer_counts[visit->answer.status / 100]++;
    return http_respond(visit->connection, visit->answer.status, response, headers);
}

static void identify_visitor(struct rest_visit *visit)
{
    const char *certificate = http_connection_certificate(visit->connection);
    (void)snprintf(visit->peer, sizeof visit->peer, "%s", http_connection_address(visit->connection));
    visit->pool_user = pool_user_of(slice_str(visit->peer));
    if (certificate) visit->certificate = mem_strdup(certificate);
}

/* Only browsers send these headers. Other clients may use any name for this node, such as that of a load balancer. */
static const char *check_browser(const struct rest_visit *visit)
{
    struct http_caller caller = http_caller_of(visit->connection, strcmp(visit->method, "GET") != 0);
    const char *names = config_text(visit->rest->options.config, CONFIG_ADMIN_HTTP_HOSTS);
    return caller.origin || caller.fetch_site ? http_guard_refusal(&caller, names) : NULL;
}

/* The memory for large bodies is shared by user, and strangers get none. So the login is checked before such a body is read. */
static enum MHD_Result begin_visit(struct rest_visit *visit, const char *method)
{
    int64_t length = 0;
    visit->method = method;
    visit->content_type = http_header(visit->connection, "Content-Type");
    visit->authorization = http_header(visit->connection, "Authorization");
    visit->takes_new_members = http_header(visit->connection, "Confluent-Accept-Unknown-Properties") != NULL;
    identify_visitor(visit);
    const char *announced = http_header(visit->connection, "Content-Length"), *refusal = check_browser(visit);
    if (announced && str_parse_i64(slice_str(announced), &length) && length > (int64_t)BODY_BYTES_MAX) refuse_large_body(visit);
    if (refusal) registry_refuse(&visit->answer, REGISTRY_FOREIGN_SITE, "%s", refusal);
    bool may_be_large = length > (int64_t)SMALL_BYTES_MAX || http_header(visit->connection, "Transfer-Encoding");
    visit->is_head_only = !visit->answer.status && may_be_large && visit->rest->listener.protocol != PROTOCOL_PLAINTEXT;
    if (visit->is_head_only && !hand_visit_over(visit)) visit->is_head_only = false;
    return MHD_YES;
}

/* The body of a refused request is read to its end and dropped: a client that still sends would not see the answer. */
static enum MHD_Result take_visit_upload(struct rest_visit *visit, struct slice bytes)
{
    size_t size = writer_size(&visit->body) + bytes.n;
    if (!visit->answer.status && size > BODY_BYTES_MAX) refuse_large_body(visit);
    if (!visit->answer.status && charge_visit(visit, size)) {
        writer_bytes(&visit->body, bytes);
    } else {
        writer_deinit(&visit->body);
        (void)charge_visit(visit, 0);
    }
    return admin_now_ms() - visit->began_ms < UPLOAD_MS_MAX ? MHD_YES : MHD_NO;
}

/* For a request that is read to its end: first before the loop has it, and again when the loop has given it back. */
static enum MHD_Result finish_visit(struct rest_visit *visit)
{
    bool is_new = !visit->has_met_faults && !visit->answer.status;
    visit->has_met_faults = true;
    if (is_new) visit->fault = rest_faults_hit(visit->rest, slice_str(http_header(visit->connection, "User-Agent")));
    if (is_new && !has_fault(visit, EFFECT_CLOSE) && !has_fault(visit, EFFECT_REQUEST_ERROR) && hand_visit_over(visit)) return MHD_YES;
    if (has_fault(visit, EFFECT_CLOSE) || has_fault(visit, EFFECT_HANG) || has_fault(visit, EFFECT_LOSE_ANSWER)) return MHD_NO;
    if (visit->fault && visit->fault->http_status)
        registry_refuse(&visit->answer, (enum registry_error)visit->fault->http_status, "Fault %lld has hit this request.",
                        (long long)visit->fault->id);
    return send_visit_answer(visit);
}

/* Called for the head, for each part of the body, for its end, and once more each time that the loop has given the visit back. */
static enum MHD_Result on_rest_request(void *, struct MHD_Connection *, const char *method, const char *, struct slice bytes,
                                       void **request)
{
    struct rest_visit *visit = *request;
    if (!visit->method) return begin_visit(visit, method);
    bool is_back_with_head = visit->is_head_only;
    visit->is_head_only = false;
    if (bytes.n > 0) return take_visit_upload(visit, bytes);
    return is_back_with_head ? MHD_YES : finish_visit(visit);
}

/* Only here the target is as it was sent. Later its escapes are gone, and a subject's %2F could not be told from a slash. */
static void *create_rest_visit(void *rest, const char *target, struct MHD_Connection *connection)
{
    struct rest_visit *visit = mem_alloc(sizeof *visit);
    *visit =
        (struct rest_visit){.rest = rest, .connection = connection, .target = mem_strdup(target ? target : ""), .began_ms = admin_now_ms()};
    return visit;
}

static void destroy_rest_visit(void *, struct MHD_Connection *, void **request, enum MHD_RequestTerminationCode)
{
    struct rest_visit *visit = *request;
    if (!visit) return;
    (void)charge_visit(visit, 0);
    registry_answer_deinit(&visit->answer);
    writer_deinit(&visit->body);
    writer_deinit(&visit->first_body);
    fault_rule_unref(visit->fault);
    mem_free(visit->target);
    mem_free(visit->certificate);
    mem_free(visit->principal);
    mem_free(visit->via);
    mem_free(visit);
    *request = NULL;
}

/* ---- life ---- */

static bool can_serve_rest(struct rest *rest)
{
    if (jansson()) return http_server_start_on_demand(&rest->server, "the schema registry");
    log_line_limited(rest->options.logger, &rest->server.lines, env_now_us(rest->env), "start", "registry",
                     "the schema registry cannot start: %s", JANSSON_MISSING);
    return false;
}

static void serve_rest_client(void *user, int socket, const struct env_stream *stream)
{
    struct rest *rest = user;
    /* Until the node has its metadata, a certificate may have passed a truststore that a dynamic config replaces. */
    if (!can_serve_rest(rest) || (!rest->authorizer->is_loaded && env_stream_subject(stream))) {
        (void)close(socket);
        return;
    }
    if (rest->gate && rest->gate->tls && !env_stream_is_encrypted(stream)) rest->numbers.lenient_logins++;
    http_server_adopt(&rest->server, socket, env_stream_peer(stream), env_stream_subject(stream));
}

uint64_t rest_closed_connections(const struct rest *rest) { return rest->server.closed_count; }

static enum err listen_for_rest(struct rest *rest, const struct https_relay_options *relay)
{
    return https_relay_attach(relay, rest->io, rest->gate ? rest->gate->tls : NULL, rest->gate && rest->gate->is_tls_optional, &rest->relay,
                              &rest->listener.port);
}

enum err rest_http_open(struct rest *rest, char reason[static CONFIG_LINE_MAX])
{
    const struct config *config = rest->options.config;
    rest->server = (struct http_server){.setting = "schema.registry.listener",
                                        .connections_max = (size_t)config_number(config, CONFIG_SCHEMA_REGISTRY_MAX_CONNECTIONS),
                                        .connection_bytes = CONNECTION_BYTES,
                                        .timeout_s = CONNECTION_TIMEOUT_S,
                                        .on_target = create_rest_visit,
                                        .on_request = on_rest_request,
                                        .on_completed = destroy_rest_visit,
                                        .user = rest};
    unsigned connections_max = http_server_hard_limit(&rest->server);
    struct https_relay_options relay = {
        config, config_text(config, CONFIG_SCHEMA_REGISTRY_LISTENER), connections_max, serve_rest_client, rest, rest_on_tls_refused, {0}};
    rest->large.size = min_size(budget_size(BUDGET_PENDING_BYTES, config->memory_limit_bytes, 1), LARGE_BYTES_MAX);
    rest->doorbell.deliver = on_rest_doorbell;
    bool has_started = rest->options.is_implicit || http_server_start(&rest->server, -1);
    enum err err = has_started ? listen_for_rest(rest, &relay) : ERR_IO;
    if (err && rest->options.is_implicit) {
        relay.listener = "localhost:0";
        err = listen_for_rest(rest, &relay);
    }
    if (err)
        (void)snprintf(reason, CONFIG_LINE_MAX, "schema.registry.listener=%.260s: %s: %s", relay.listener, err_text(err),
                       has_started ? "choose another address" : "libmicrohttpd does not start");
    return err;
}

/* libmicrohttpd stops only when no connection is suspended. */
void rest_http_close(struct rest *rest)
{
    https_relay_detach(rest->relay);
    pthread_mutex_lock(&rest->mutex);
    rest->is_stopping = true;
    for (struct list_node *node; (node = list_pop_front(&rest->taken)) || (node = list_pop_front(&rest->inbox));) {
        struct rest_visit *visit = CONTAINER_OF(node, struct rest_visit, held);
        if (visit->delay.fire) env_timer_clear(rest->env, &visit->delay);
        refuse_while_stopping(visit);
        microhttpd()->MHD_resume_connection(visit->connection);
    }
    pthread_mutex_unlock(&rest->mutex);
    http_server_stop(&rest->server);
}
