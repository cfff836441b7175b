#include "tests/sim/kernel/sim_tls.h"

#include "common/mem.h"
#include "tests/sim/kernel/net.h"

#include <stdio.h>

#define HANDSHAKE_US (10L * SIM_SECOND)
/* TLS's record types. As the first byte of a Kafka frame, each gives a size that no node accepts. */
#define RECORD_ALERT     0x15
#define RECORD_HANDSHAKE 0x16

struct env_tls {
    struct sim *sim;
    const struct sim_document *keystore, *truststore; /* may be NULL */
    enum tls_client_auth client_auth;
    bool is_server, checks_host;
};
struct tls_session {
    char expected_host[64]; /* of a client: the name that the server's certificate must have */
    struct env_tls settings;
    bool is_optional, has_hello;
    struct sim_certificate peer;
};

/* ---- documents ---- */

struct sim_tls *sim_tls_of(struct sim *sim)
{
    if (!sim->tls) sim->tls = sim_alloc(sizeof *sim->tls);
    return sim->tls;
}

static struct sim_document *find_document(struct sim *sim, const char *name)
{
    struct sim_tls *tls = sim_tls_of(sim);
    for (size_t i = 0; name && i < tls->document_count; i++)
        if (strcmp(tls->documents[i].name, name) == 0) return &tls->documents[i];
    return NULL;
}

struct sim_document *sim_document_of(struct sim *sim, const char *name)
{
    struct sim_document *document = find_document(sim, name);
    if (document) return document;
    ASSERT(sim->tls->document_count < SIM_DOCUMENTS_MAX && strlen(name) < sizeof document->name);
    document = &sim->tls->documents[sim->tls->document_count++];
    (void)snprintf(document->name, sizeof document->name, "%s", name);
    return document;
}

/* ---- settings ---- */

static enum err update_tls(struct env_tls *tls, const struct tls_options *options, bool is_trial, char *reason)
{
    const char *keystore = options->texts[TLS_KEYSTORE_LOCATION], *truststore = options->texts[TLS_TRUSTSTORE_LOCATION];
    const struct env_tls next = {tls->sim,
                                 find_document(tls->sim, keystore),
                                 find_document(tls->sim, truststore),
                                 options->client_auth,
                                 options->is_server,
                                 options->checks_host};
    if (((keystore || next.is_server) && !next.keystore) || (truststore && !next.truststore)) {
        (void)snprintf(reason, TLS_REASON_MAX, "the keystore or the truststore does not exist");
        return ERR_TLS;
    }
    if (!is_trial) *tls = next;
    return ERR_OK;
}

static enum err create_tls(struct env *env, const struct tls_options *options, struct env_tls **out, char *reason)
{
    struct env_tls tls = {.sim = sim_env_of(env)->node->sim};
    if (update_tls(&tls, options, false, reason) != ERR_OK) return ERR_TLS;
    *out = mem_alloc(sizeof tls);
    **out = tls;
    return ERR_OK;
}

static int64_t expiry_of_tls(const struct env_tls *tls) { return tls->keystore ? tls->keystore->certificate.expiry_s : 0; }
static void destroy_tls(struct env_tls *tls) { mem_free(tls); }

/* ---- the handshake ---- */

/* A record is its type and the sender's certificate. It is one chunk, and so arrives whole. */
static void send_tls_record(struct sim_stream *stream, uint8_t type)
{
    const struct sim_document *keystore = stream->tls->settings.keystore;
    if (!stream->connection) return;
    struct chunk *chunk = chunk_create(CHUNK_DATA, 1 + sizeof keystore->certificate);
    chunk->data[0] = type;
    if (keystore) memcpy(chunk->data + 1, &keystore->certificate, sizeof keystore->certificate);
    pipe_push(&stream->connection->pipes[stream->end], chunk);
}

static void begin_handshake_timeout(struct sim_stream *stream)
{
    struct sim *sim = stream->env->node->sim;
    if (!stream->is_ended) sim_event_schedule(sim, &stream->timeout, sim->now_us + HANDSHAKE_US);
}

static void finish_handshake(struct sim_stream *stream)
{
    sim_event_cancel(stream->env->node->sim, &stream->timeout);
    stream->is_in_tls_handshake = false;
    stream->tells_connected = true;
}

static void fail_handshake(struct sim_stream *stream, const char *reason)
{
    stream->env->node->sim->tls->failures++;
    if (!stream->tls->settings.is_server) send_tls_record(stream, RECORD_ALERT);
    stream->in_at = stream->in.size;
    stream->tls_failure = reason;
    stream->is_ended = stream->is_reset = true;
    stream->end_err = ERR_TLS;
}

/* Returns why the peer is refused, or NULL. */
static const char *verify_peer(struct sim_stream *stream)
{
    const struct env_tls *own = &stream->tls->settings;
    struct sim_certificate *peer = &stream->tls->peer;
    if (own->is_server && own->client_auth == TLS_CLIENT_AUTH_NONE) peer->issuer = 0;
    if (own->is_server && !peer->issuer) return own->client_auth == TLS_CLIENT_AUTH_REQUIRED ? "the client has no certificate" : NULL;
    if (!own->truststore || !(own->truststore->trusted_issuers & peer->issuer)) return "the certificate's issuer is not trusted";
    if (own->is_server || strcmp(peer->host, stream->tls->expected_host) == 0) return NULL;
    own->sim->tls->wrong_hosts += !own->checks_host;
    return own->checks_host ? "the certificate is for another host" : NULL;
}

static void take_tls_record(struct sim_stream *stream)
{
    struct tls_session *session = stream->tls;
    const size_t size = 1 + sizeof session->peer;
    ASSERT(stream->in.size - stream->in_at >= size);
    memcpy(&session->peer, stream->in.p + stream->in_at + 1, sizeof session->peer);
    stream->in_at += size;
    if (stream->connection) pipe_on_read(&stream->connection->pipes[1 - stream->end], size);
    if (!session->has_hello) {
        session->has_hello = true;
        send_tls_record(stream, RECORD_HANDSHAKE);
        return;
    }
    const char *refusal = verify_peer(stream);
    if (refusal) {
        fail_handshake(stream, refusal);
        return;
    }
    if (!session->settings.is_server) send_tls_record(stream, RECORD_HANDSHAKE);
    session->settings.sim->tls->handshakes += session->settings.is_server;
    finish_handshake(stream);
}

void stream_continue_tls(struct sim_stream *stream)
{
    struct tls_session *session = stream->tls;
    if (stream->tells_connected) { /* TCP has connected */
        stream->tells_connected = false;
        session->has_hello = true;
        send_tls_record(stream, RECORD_HANDSHAKE);
        begin_handshake_timeout(stream);
    }
    if (stream->in_at == stream->in.size) return;
    const uint8_t type = stream->in.p[stream->in_at];
    if (type == RECORD_HANDSHAKE)
        take_tls_record(stream);
    else if (session->is_optional && !session->has_hello)
        finish_handshake(stream);
    else
        fail_handshake(stream, type == RECORD_ALERT ? "the peer refuses our certificate" : "the peer does not speak TLS");
}

static void start_tls(struct env_stream *base, struct env_tls *tls, const char *host, bool is_optional)
{
    struct sim_stream *stream = CONTAINER_OF(base, struct sim_stream, stream);
    ASSERT(host ? !tls->is_server && strlen(host) < sizeof stream->tls->expected_host : tls->is_server);
    stream->tls = sim_alloc(sizeof *stream->tls);
    *stream->tls = (struct tls_session){.settings = *tls, .is_optional = is_optional};
    if (host) memcpy(stream->tls->expected_host, host, strlen(host));
    stream->is_in_tls_handshake = true;
    if (tls->is_server) begin_handshake_timeout(stream);
}

static const struct tls_session *session_of(const struct env_stream *stream) { return ((const struct sim_stream *)stream)->tls; }
static bool is_encrypted(const struct env_stream *stream) { return session_of(stream) && session_of(stream)->has_hello; }

static const char *subject_of(const struct env_stream *stream)
{
    return is_encrypted(stream) && session_of(stream)->peer.issuer ? session_of(stream)->peer.subject : NULL;
}

/* ---- downloads ---- */

struct pending_download {
    struct env_op op;
    struct sim *sim;
    struct env_download *download;
};

static void release_download(struct sim_operation *operation) { sim_free(operation); }
static void drop_download(struct env_op *op) { mem_free(CONTAINER_OF(op, struct pending_download, op)); }

static void finish_download(struct env_op *op, enum err, int64_t now_us)
{
    const struct pending_download *pending = CONTAINER_OF(op, struct pending_download, op);
    const struct sim_document *document = find_document(pending->sim, pending->download->url);
    pending->download->done(pending->download, document && *document->body ? slice_str(document->body) : SLICE_NULL, "the server is down",
                            now_us);
    drop_download(op);
}

static void begin_download(struct env *base, struct env_download *download)
{
    struct sim_env *env = sim_env_of(base);
    struct pending_download *pending = mem_alloc(sizeof *pending);
    struct sim_operation *operation = sim_alloc(sizeof *operation);
    *pending = (struct pending_download){{.done = finish_download, .dropped = drop_download}, env->node->sim, download};
    operation->release = release_download;
    sim_operation_begin(env, operation, &pending->op, sim_delay(&env->node->timing, SIM_MS, 20L * SIM_MS));
}

const struct env_tls_ops sim_tls_ops = {
    .create = create_tls,
    .update = update_tls,
    .expiry_s = expiry_of_tls,
    .destroy = destroy_tls,
    .start = start_tls,
    .is_encrypted = is_encrypted,
    .subject = subject_of,
    .download = begin_download,
};
