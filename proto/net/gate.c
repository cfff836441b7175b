/* Takes a connection through its listener's gate. Terms:
 *
 *   passage    The state of one connection on that way, and who it turned out to be.
 *
 *   stranger   A connection that is not through yet. Strangers have a deadline, few and small requests, and request memory of their own.
 *
 *   renewal    A connection that is through authenticates again, because its session ends (KIP-368). */
#include "proto/net/gate.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/errors.h"
#include "proto/frame.h"
#include "proto/net/connection_internal.h"

#include <stdio.h>

#define ANONYMOUS             "User:ANONYMOUS"
#define STRANGER_US           20000000
#define STRANGER_REQUESTS_MAX 16
#define STRANGERS_MAX         4096    /* of one listener; one more closes the oldest */
#define RENEWAL_PAUSE_US      1000000 /* as in Kafka: each login costs the loop time, and no quota counts it */
#define NO_SASL_HERE          "This listener does not use SASL: the client's security.protocol must be PLAINTEXT or SSL."

enum passage_phase {
    PASSAGE_TLS,
    PASSAGE_MECHANISM,    /* waits for SaslHandshake */
    PASSAGE_MESSAGE,      /* waits for SaslAuthenticate */
    PASSAGE_BARE_MESSAGE, /* after version 0 of SaslHandshake the messages are frames without a header */
    PASSAGE_TICKET,       /* another thread checks its Kerberos ticket */
    PASSAGE_REFUSED,      /* waits out the delay */
    PASSAGE_THROUGH,
};

struct passage {
    struct connection *connection;
    struct gate *gate;
    struct list_node stranger_node; /* linked while it is one */
    struct list_node lenient_node;  /* in the gate's lenient_nodes */
    bool is_lenient;                /* it got through without TLS or SASL */
    bool is_early;                  /* see the gate's ends_early_connections */
    enum passage_phase phase;
    enum connection_proof proof;
    char *principal; /* NULL: anonymous */
    uint32_t request_count;
    struct env_timer timer;   /* the stranger's deadline, or the end of the delay */
    struct sasl_server *sasl; /* while messages are exchanged */
    struct kerberos_exchange *kerberos;
    struct request *ticket_request; /* NULL: the ticket came as a bare message */
    enum sasl_mechanism mechanism;
    bool has_logged_in;
    int64_t session_end_us, renewed_us;
    struct request *refused; /* gets `refusal` after the delay */
    struct buf *refusal;
};

static struct env *passage_env(const struct passage *passage) { return passage->connection->server->env; }

const char *connection_principal(const struct connection *connection)
{
    if (connection->acts_as.principal) return connection->acts_as.principal;
    return connection->passage && connection->passage->principal ? connection->passage->principal : ANONYMOUS;
}

uint64_t connection_sender(const struct connection *connection)
{
    const char *principal = connection_principal(connection);
    if (strcmp(principal, ANONYMOUS) != 0) return map_hash(0, slice_str(principal));
    return map_hash((uintptr_t)connection->server, MAP_KEY(&connection->serial));
}

const char *connection_mechanism(const struct connection *connection)
{
    return connection->passage && connection->passage->has_logged_in ? sasl_mechanism_name(connection->passage->mechanism) : "";
}

enum connection_proof connection_proof(const struct connection *connection)
{
    const struct passage *passage = connection->passage;
    if (connection->acts_as.principal) return PROOF_DELEGATION_TOKEN; /* so that it gets no credential that lasts */
    return !passage ? PROOF_NONE : list_is_linked(&passage->stranger_node) ? PROOF_PENDING : passage->proof;
}

void gate_note_node(struct gate *gate, struct connection *connection)
{
    struct passage *passage = connection->passage;
    if (passage && passage->gate == gate && passage->is_lenient && !list_is_linked(&passage->lenient_node))
        list_push_back(&gate->lenient_nodes, &passage->lenient_node);
}

const char *gate_lenient_node(const struct gate *gate)
{
    struct list_node *first = list_first(&gate->lenient_nodes);
    return first ? connection_peer(CONTAINER_OF(first, struct passage, lenient_node)->connection) : NULL;
}

/* ---- ends ---- */

static void forget_stranger(struct passage *passage)
{
    if (!list_is_linked(&passage->stranger_node)) return;
    list_remove(&passage->stranger_node);
    passage->connection->listener->stranger_count--;
}

static void end_sasl_exchange(struct passage *passage)
{
    if (passage->sasl) sasl_server_deinit(passage->sasl);
    mem_free(passage->sasl);
    passage->sasl = NULL;
    if (passage->kerberos) env_kerberos(passage_env(passage))->destroy(passage->kerberos);
    passage->kerberos = NULL;
}

static void let_through(struct passage *passage)
{
    struct connection *connection = passage->connection;
    passage->phase = PASSAGE_THROUGH;
    if (!list_is_linked(&passage->stranger_node)) return;
    forget_stranger(passage);
    env_timer_clear(passage_env(passage), &passage->timer);
    connection->assembler.frame_bytes_min = FRAME_BYTES_MIN;
    connection->assembler.frame_bytes_max = connection->server->limits.frame_bytes_max;
    ASSERT(connection->charged == 0);
    connection->memory = &connection->server->memory;
    bool lacks_tls = passage->gate->tls && !env_stream_is_encrypted(connection->stream);
    if (lacks_tls || (passage->gate->sasl && !passage->has_logged_in)) {
        struct env *env = passage_env(passage);
        passage->is_lenient = true;
        passage->gate->lenient_count++;
        if (log_limit_admits(env_logger(env), &passage->gate->lenient_lines, env_now_us(env), "clients without TLS or SASL", "connection"))
            log_line(env_logger(env), LOG_INFO, "connection", "a client at %s is let in without %s, during the transition",
                     connection_peer(connection), lacks_tls ? "TLS" : "SASL");
    }
    passage->gate->accepted_count += passage->proof != PROOF_NONE;
}

static void note_refused_login(struct passage *passage, struct slice user, const char *reason)
{
    struct connection *connection = passage->connection;
    struct server *server = connection->server;
    user.n = min_size(user.n, CLIENT_ID_MAX);
    passage->gate->refused_count++;
    log_line_limited(env_logger(server->env), &server->log_limits[SERVER_STRANGER], env_now_us(server->env),
                     server_cause_text(SERVER_STRANGER), "connection", "refused %s%s%.*s on listener %s: %s", connection_peer(connection),
                     user.n ? " as " : "", SLICE_ARG(user), connection->listener->name, reason);
    if (passage->gate->on_refused) passage->gate->on_refused(passage->gate, connection, user, reason);
}

static void on_passage_timer(struct env_timer *timer, int64_t)
{
    struct passage *passage = CONTAINER_OF(timer, struct passage, timer);
    struct request *refused = passage->refused;
    struct buf *refusal = passage->refusal;
    passage->refused = NULL;
    passage->refusal = NULL;
    if (refused)
        request_respond_last(refused, refusal);
    else if (passage->phase == PASSAGE_REFUSED)
        connection_close(passage->connection);
    else
        connection_refuse(passage->connection, SERVER_STRANGER, "it has not authenticated within %d s", STRANGER_US / 1000000);
}

/* The delay slows down guessing. Without a request the connection is just closed after it. */
static void refuse_after_delay(struct passage *passage, struct request *request, struct buf *refusal)
{
    struct env *env = passage_env(passage);
    end_sasl_exchange(passage);
    passage->phase = PASSAGE_REFUSED;
    passage->refused = request;
    passage->refusal = refusal;
    if (request) request->on_abandoned = request_finish;
    env_timer_set(env, &passage->timer, env_now_us(env) + passage->gate->failure_delay_ms * 1000);
    connection_mute(passage->connection, INT64_MAX);
}

/* ---- life ---- */

void passage_open(struct connection *connection)
{
    struct server_listener *listener = connection->listener;
    struct gate *gate = listener->gate;
    struct passage *passage = connection->passage = mem_alloc(sizeof *passage);
    *passage = (struct passage){.connection = connection, .gate = gate, .phase = gate->tls ? PASSAGE_TLS : PASSAGE_MECHANISM};
    passage->session_end_us = INT64_MAX;
    passage->is_early = !gate->ends_early_connections;
    env_timer_init(&passage->timer, on_passage_timer);
    env_timer_set(passage_env(passage), &passage->timer, env_now_us(passage_env(passage)) + STRANGER_US);
    list_push_back(&listener->strangers, &passage->stranger_node);
    /* Where SASL is optional, the first frame may be anybody's Produce. */
    if (gate->sasl && !gate->is_sasl_optional) {
        connection->assembler.frame_bytes_max = min_i32(connection->assembler.frame_bytes_max, gate->stranger_frame_bytes_max);
        connection->memory = &connection->server->of_strangers;
    }
    if (gate->tls) env_stream_start_tls(connection->stream, gate->tls, NULL, gate->is_tls_optional);
    struct list_node *oldest = list_first(&listener->strangers);
    if (++listener->stranger_count > STRANGERS_MAX && oldest)
        connection_refuse(CONTAINER_OF(oldest, struct passage, stranger_node)->connection, SERVER_STRANGER,
                          "%d newer connections wait to authenticate", STRANGERS_MAX);
}

void passage_close(struct connection *connection)
{
    struct passage *passage = connection->passage;
    forget_stranger(passage);
    if (list_is_linked(&passage->lenient_node)) list_remove(&passage->lenient_node);
    end_sasl_exchange(passage);
    env_timer_clear(passage_env(passage), &passage->timer);
    buf_unref(passage->refusal);
    mem_free(passage->principal);
    mem_free(passage);
    connection->passage = NULL;
}

/* ---- TLS ---- */

/* Returns false if the connection must be closed. */
static bool take_certificate_principal(struct passage *passage)
{
    const char *subject = env_stream_subject(passage->connection->stream);
    if (!subject) return true;
    char *name = principal_rules_apply(passage->gate->principal_rules, subject);
    if (!name) {
        note_refused_login(passage, slice_str(subject), "none of ssl.principal.mapping.rules makes a name of it");
        return false;
    }
    size_t size = sizeof "User:" + strlen(name);
    passage->principal = mem_alloc(size);
    (void)snprintf(passage->principal, size, "User:%s", name);
    passage->proof = PROOF_CREDENTIAL;
    mem_free(name);
    return true;
}

void passage_on_connected(struct connection *connection)
{
    struct passage *passage = connection->passage;
    if (passage->gate->sasl)
        passage->phase = PASSAGE_MECHANISM;
    else if (take_certificate_principal(passage))
        let_through(passage);
    else
        connection_close(connection);
}

void passage_on_tls_failure(struct connection *connection, struct slice reason)
{
    char text[TLS_REASON_MAX + 32];
    (void)snprintf(text, sizeof text, "TLS has failed: %.*s", SLICE_ARG(reason));
    note_refused_login(connection->passage, SLICE_NULL, text);
}

/* ---- SASL ---- */

/* Returns the lifetime of the session, 0 if it has no end. It ends with its credential at the latest. */
static int64_t begin_sasl_session(struct passage *passage)
{
    const struct sasl_server *sasl = passage->sasl;
    struct env *env = passage_env(passage);
    int64_t lifetime_ms = passage->gate->session_ms[passage->mechanism], left_ms = max_i64(1, sasl->expiry_ms - env_wall_ms(env));
    if (sasl->expiry_ms && (lifetime_ms <= 0 || left_ms < lifetime_ms)) lifetime_ms = left_ms;
    lifetime_ms = min_i64(lifetime_ms, INT64_MAX / 4000);
    passage->session_end_us = lifetime_ms > 0 ? env_now_us(env) + lifetime_ms * 1000 : INT64_MAX;
    if (!passage->principal) passage->principal = mem_strdup(sasl->principal);
    passage->proof = sasl->is_token ? PROOF_DELEGATION_TOKEN : PROOF_CREDENTIAL;
    passage->has_logged_in = true;
    let_through(passage);
    return max_i64(lifetime_ms, 0);
}

/* `ticket`: the first step of Kerberos, which has read the message; otherwise NULL. */
static enum sasl_verdict step_passage(struct passage *passage, struct slice message, const struct kerberos_step *ticket,
                                      struct slice *reply)
{
    struct sasl_server *sasl = passage->sasl;
    const struct kerberos_step *step =
        passage->kerberos && !ticket ? env_kerberos(passage_env(passage))->step(passage->kerberos, message) : ticket;
    enum sasl_verdict verdict =
        step ? sasl_server_judge_kerberos(sasl, step, reply) : sasl_server_step(sasl, message, env_wall_ms(passage_env(passage)), reply);
    if (verdict == SASL_ACCEPTED && passage->principal && strcmp(passage->principal, sasl->principal) != 0 &&
        !MUTANT("renewal_changes_user")) {
        verdict = SASL_REFUSED;
        sasl->wrong = "it authenticates again as another user";
        sasl->for_client = "Cannot change principals during re-authentication";
    }
    /* A client whose token is refused mostly hangs up after the first of the two steps. */
    bool is_noted = sasl->mechanism == SASL_OAUTHBEARER && message.n == 1;
    if (sasl->wrong && verdict != SASL_UNDECIDED && !is_noted) note_refused_login(passage, sasl->user, sasl->wrong);
    return verdict;
}

static void serve_bare_message(struct passage *passage, struct slice message, const struct kerberos_step *ticket)
{
    struct slice reply;
    struct writer w;
    enum sasl_verdict verdict = step_passage(passage, message, ticket, &reply);
    if (verdict == SASL_REFUSED || verdict == SASL_UNDECIDED) {
        refuse_after_delay(passage, NULL, NULL);
        return;
    }
    if (verdict == SASL_GOES_ON || !passage->kerberos) { /* the last message of GSSAPI gets no reply */
        writer_init(&w, 4 + reply.n);
        writer_i32(&w, (int32_t)reply.n);
        writer_bytes(&w, reply);
        struct env_piece piece = env_piece_buf(writer_take(&w));
        env_write(passage_env(passage), passage->connection->stream, &piece, 1);
    }
    if (verdict == SASL_GOES_ON) return;
    (void)begin_sasl_session(passage);
    end_sasl_exchange(passage);
}

static struct buf *encode_gate_answer(const struct request *request, int16_t version, const void *response)
{
    struct writer w;
    writer_init(&w, 64);
    if (api_response_header_version(request->api_key, version) > 0) writer_u8(&w, 0); /* no tagged fields */
    enum err err = codec_encode_answer(request->api_key, version, response, &w);
    ASSERT(err == ERR_OK);
    return writer_take(&w);
}

static enum request_progress answer_out_of_turn(struct request *request)
{
    const struct passage *passage = request->connection->passage;
    bool has_sasl = passage && passage->gate->sasl;
    struct sasl_handshake_response handshake = {.error_code = KAFKA_ILLEGAL_SASL_STATE};
    struct sasl_authenticate_response message = {.error_code = KAFKA_ILLEGAL_SASL_STATE, .auth_bytes = SLICE_LITERAL("")};
    message.error_message = slice_str(has_sasl ? "SaslAuthenticate request received after successful authentication" : NO_SASL_HERE);
    const void *response = request->api_key == API_SASL_HANDSHAKE ? (const void *)&handshake : &message;
    request_respond_buf(request, encode_gate_answer(request, request->api_version, response));
    return REQUEST_DONE;
}

static enum request_progress serve_sasl_message(struct passage *passage, struct request *request, struct slice message,
                                                const struct kerberos_step *ticket)
{
    struct sasl_authenticate_response response = {.error_message = SLICE_LITERAL("")};
    enum sasl_verdict verdict = step_passage(passage, message, ticket, &response.auth_bytes);
    if (verdict == SASL_UNDECIDED) {
        request_close(request, "%s", passage->sasl->wrong);
        return REQUEST_DONE;
    }
    if (verdict == SASL_REFUSED) {
        response = (struct sasl_authenticate_response){.error_code = KAFKA_SASL_AUTHENTICATION_FAILED,
                                                       .error_message = slice_str(passage->sasl->for_client),
                                                       .auth_bytes = SLICE_LITERAL("")};
        refuse_after_delay(passage, request, encode_gate_answer(request, request->api_version, &response));
        return REQUEST_BLOCKED;
    }
    if (verdict == SASL_ACCEPTED) response.session_lifetime_ms = begin_sasl_session(passage);
    struct buf *answer = encode_gate_answer(request, request->api_version, &response);
    if (verdict == SASL_ACCEPTED) end_sasl_exchange(passage);
    request_respond_buf(request, answer);
    return REQUEST_DONE;
}

static void on_ticket_checked(void *user, const struct kerberos_step *ticket)
{
    struct passage *passage = user;
    passage->phase = passage->ticket_request ? PASSAGE_MESSAGE : PASSAGE_BARE_MESSAGE;
    if (passage->ticket_request)
        (void)serve_sasl_message(passage, passage->ticket_request, SLICE_NULL, ticket);
    else
        serve_bare_message(passage, SLICE_NULL, ticket);
}

/* Returns false unless the message is the first one of GSSAPI. */
static bool begin_ticket_check(struct passage *passage, struct request *request, struct slice message)
{
    struct env *env = passage_env(passage);
    if (passage->mechanism != SASL_GSSAPI || passage->kerberos) return false;
    passage->phase = PASSAGE_TICKET;
    passage->ticket_request = request;
    if (request) request->on_abandoned = request_finish;
    passage->kerberos = env_kerberos(env)->accept(env, &passage->gate->sasl->kerberos, message, on_ticket_checked, passage);
    return true;
}

bool passage_takes_frame(struct connection *connection, struct slice frame)
{
    struct passage *passage = connection->passage;
    if (passage->phase != PASSAGE_BARE_MESSAGE && passage->phase != PASSAGE_TICKET) return false;
    memory_abandon(connection);
    if (passage->phase == PASSAGE_TICKET)
        connection_refuse(connection, SERVER_STRANGER, "it does not wait for the reply to its Kerberos ticket");
    else if (!begin_ticket_check(passage, NULL, frame))
        serve_bare_message(passage, frame, NULL);
    return true;
}

static void begin_sasl_exchange(struct passage *passage, enum sasl_mechanism mechanism, bool is_bare)
{
    struct env *env = passage_env(passage);
    uint64_t random[SCRAM_RANDOM_BYTES / 8];
    for (size_t i = 0; i < ARRAY_COUNT(random); i++) random[i] = env_random64(env);
    if (passage->has_logged_in) {
        connection_mute(passage->connection, passage->renewed_us > 0 ? passage->renewed_us + RENEWAL_PAUSE_US : 0);
        passage->renewed_us = env_now_us(env);
    }
    passage->sasl = mem_alloc(sizeof *passage->sasl);
    sasl_server_init(passage->sasl, passage->gate->sasl, mechanism, (const uint8_t *)random);
    passage->mechanism = mechanism;
    passage->phase = is_bare ? PASSAGE_BARE_MESSAGE : PASSAGE_MESSAGE;
    if (is_bare) passage->connection->assembler.frame_bytes_min = mechanism == SASL_GSSAPI ? 0 : 1;
}

static enum request_progress serve_sasl_handshake(struct passage *passage, struct request *request, struct slice name)
{
    struct slice names[SASL_MECHANISM_COUNT];
    struct sasl_handshake_response response = {.mechanisms = names};
    enum sasl_mechanism wanted = sasl_mechanism_find(name);
    for (enum sasl_mechanism each = 0; each < SASL_MECHANISM_COUNT; each++)
        if (passage->gate->sasl->is_enabled[each]) names[response.mechanisms_count++] = slice_str(sasl_mechanism_name(each));
    bool is_enabled = wanted < SASL_MECHANISM_COUNT && passage->gate->sasl->is_enabled[wanted];
    if (is_enabled && (!passage->has_logged_in || wanted == passage->mechanism)) {
        begin_sasl_exchange(passage, wanted, request->api_version == 0);
        request_respond_buf(request, encode_gate_answer(request, request->api_version, &response));
        return REQUEST_DONE;
    }
    response.error_code = KAFKA_UNSUPPORTED_SASL_MECHANISM;
    note_refused_login(passage, SLICE_NULL,
                       is_enabled ? "it authenticates again with another mechanism" : "its mechanism is not in sasl.enabled.mechanisms");
    refuse_after_delay(passage, request, encode_gate_answer(request, request->api_version, &response));
    return REQUEST_BLOCKED;
}

static bool is_sasl_turn(const struct passage *passage, const struct request *request)
{
    if (!passage) return false;
    if (request->api_key == API_SASL_AUTHENTICATE) return passage->phase == PASSAGE_MESSAGE;
    return passage->phase == PASSAGE_MECHANISM || (passage->has_logged_in && request->api_version > 0);
}

enum request_progress request_serve_sasl(struct request *request)
{
    struct passage *passage = request->connection->passage;
    struct frame_request frame;
    struct arena arena;
    union {
        struct sasl_handshake_request handshake;
        struct sasl_authenticate_request authenticate;
    } in;
    arena_init(&arena, 0); /* neither has an array */
    if (!api_has_version(request->api_key, request->api_version) || frame_parse_request(buf_slice(request->frame), &frame) ||
        codec_decode_request(api_request(request->api_key), request->api_version, frame.body, &arena, &in)) {
        request_close(request, "a malformed request: %s version %d", api_name(request->api_key), request->api_version);
        return REQUEST_DONE;
    }
    if (!is_sasl_turn(passage, request)) return answer_out_of_turn(request);
    if (request->api_key == API_SASL_HANDSHAKE) return serve_sasl_handshake(passage, request, in.handshake.mechanism);
    struct slice message = in.authenticate.auth_bytes;
    return begin_ticket_check(passage, request, message) ? REQUEST_BLOCKED : serve_sasl_message(passage, request, message, NULL);
}

/* ---- which requests pass ---- */

/* A gate may stop being optional while connections are open. */
static bool has_outlived_transition(const struct passage *passage)
{
    const struct gate *gate = passage->gate;
    if (gate->tls && !gate->is_tls_optional && !env_stream_is_encrypted(passage->connection->stream)) return true;
    return gate->sasl && !gate->is_sasl_optional && passage->phase == PASSAGE_THROUGH && !passage->has_logged_in;
}

/* Returns why the request may not come now, or NULL. */
static const char *check_passage_request(struct passage *passage, const struct request *request)
{
    bool is_handshake = request->api_key == API_SASL_HANDSHAKE;
    if (passage->gate->was_optional && has_outlived_transition(passage)) return "it was let in without TLS or SASL, and that has ended";
    if (passage->phase == PASSAGE_THROUGH)
        return request->received_us >= passage->session_end_us && !is_handshake && !MUTANT("session_never_ends")
                   ? "its session has ended (connections.max.reauth.ms), and it has not authenticated again"
                   : NULL;
    if (passage->phase != PASSAGE_MECHANISM)
        return passage->phase == PASSAGE_MESSAGE && request->api_key == API_SASL_AUTHENTICATE ? NULL : "it breaks off its authentication";
    if (is_handshake || request->api_key == API_API_VERSIONS) {
        /* Brokers keep a connection to each other on which they only ask for versions. */
        if (passage->gate->is_sasl_optional && !is_handshake)
            env_timer_clear(passage_env(passage), &passage->timer);
        else if (++passage->request_count > STRANGER_REQUESTS_MAX)
            return "it asks too often before it authenticates";
        return NULL;
    }
    if (!passage->gate->is_sasl_optional && !MUTANT("gate_lets_strangers_in"))
        return "it does not authenticate: the client's security.protocol must be SASL_PLAINTEXT or SASL_SSL";
    if (passage->gate->tls && !take_certificate_principal(passage)) return "its certificate names no user";
    let_through(passage);
    return NULL;
}

bool passage_stops_request(struct request *request)
{
    struct passage *passage = request->connection->passage;
    if (passage->is_early && passage->gate->ends_early_connections) {
        request_respond_last(request, NULL);
        return true;
    }
    const char *wrong = check_passage_request(passage, request);
    if (!wrong) return false;
    note_refused_login(passage, slice_str(passage->principal), wrong);
    struct api_versions_response response = {.error_code = KAFKA_ILLEGAL_SASL_STATE, .finalized_features_epoch = -1};
    bool is_told = request->api_key == API_API_VERSIONS && passage->phase == PASSAGE_MESSAGE &&
                   api_has_version(API_API_VERSIONS, request->api_version);
    request_respond_last(request, is_told ? encode_gate_answer(request, request->api_version, &response) : NULL);
    return true;
}
