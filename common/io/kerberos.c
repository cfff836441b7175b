/* The messages of an exchange:
 *
 *   client                 server
 *   its ticket        ->
 *                     <-   its own proof      these two only if the client asks for it
 *   nothing           ->
 *                     <-   the offer of security layers, signed
 *   its choice, signed ->
 *
 * The choice may name a user to act as. As in Kafka, the client gets the name in its ticket all the same. */
#include "common/io/kerberos_internal.h"

#include "common/arena.h"
#include "common/mem.h"

#include <pthread.h>
#include <stdio.h>

#define LAYER_BYTES 4 /* a bit for each layer, and the size of the largest message */
#define NO_LAYER    1

struct kerberos_exchange {
    struct env_op op;
    kerberos_step_fn *_Atomic done; /* NULL: it was destroyed during the first step, which is then skipped */
    void *user;
    bool is_working;
    struct arena arena;
    struct kerberos_options options;
    const char *host; /* NULL: this is the server */
    struct slice first_token;
    gss_cred_id_t credential;
    gss_name_t peer;
    gss_ctx_id_t context;
    bool awaits_layers;
    struct kerberos_step step;
    char reason[KERBEROS_REASON_MAX];
};

/* Keeps the output of a call of the library. Null: the call has failed. */
static struct slice take_gssapi_output(struct kerberos_exchange *exchange, OM_uint32 major, OM_uint32 minor, gss_buffer_t output)
{
    exchange->step.failure = gssapi_succeeds(major, &minor, exchange->reason) ? NULL : exchange->reason;
    struct slice copy = output->length ? arena_copy(&exchange->arena, slice_make(output->value, output->length)) : SLICE_LITERAL("");
    (void)gssapi()->gss_release_buffer(&minor, output);
    return exchange->step.failure ? SLICE_NULL : copy;
}

/* ---- security layers ---- */

static void send_layers(struct kerberos_exchange *exchange)
{
    static const uint8_t layers[LAYER_BYTES] = {NO_LAYER};
    gss_buffer_desc input = gssapi_buffer(slice_make(layers, sizeof layers)), output = {0};
    OM_uint32 minor = 0, major = gssapi()->gss_wrap(&minor, exchange->context, false, GSS_C_QOP_DEFAULT, &input, NULL, &output);
    exchange->step.reply = take_gssapi_output(exchange, major, minor, &output);
    exchange->awaits_layers = true;
}

static void receive_layers(struct kerberos_exchange *exchange, struct slice token)
{
    gss_buffer_desc input = gssapi_buffer(token), output = {0};
    OM_uint32 minor = 0, major = gssapi()->gss_unwrap(&minor, exchange->context, &input, &output, NULL, NULL);
    struct slice layers = take_gssapi_output(exchange, major, minor, &output);
    if (exchange->step.failure) return;
    exchange->step.reply = SLICE_LITERAL("");
    exchange->step.is_last = true;
    if (layers.n < LAYER_BYTES || !(layers.p[0] & NO_LAYER))
        exchange->step.failure = "it demands a security layer of SASL, which Kafka's protocol does not have: use SASL_SSL";
    else if (exchange->host)
        send_layers(exchange);
}

/* ---- the server ---- */

static void note_kerberos_client(struct kerberos_exchange *exchange)
{
    gss_buffer_desc output = {0};
    OM_uint32 minor = 0, major = gssapi()->gss_display_name(&minor, exchange->peer, &output, NULL);
    struct slice name = take_gssapi_output(exchange, major, minor, &output);
    char *realm = kerberos_default_realm();
    exchange->step.client = ARENA_TEXT(&exchange->arena, "%.*s", SLICE_ARG(name));
    exchange->step.default_realm = ARENA_TEXT(&exchange->arena, "%s", realm);
    mem_free(realm);
}

static void accept_ticket(void *arg)
{
    struct kerberos_exchange *exchange = arg;
    struct kerberos_step *step = &exchange->step;
    gss_buffer_desc input = gssapi_buffer(exchange->first_token), output = {0};
    OM_uint32 minor = 0, flags = 0;
    step->failure = input.length > 0 ? exchange->reason : "its message is empty";
    if (!exchange->done || input.length == 0 || !kerberos_acquire_keys(&exchange->options, &exchange->credential, exchange->reason)) return;
    OM_uint32 major = gssapi()->gss_accept_sec_context(&minor, &exchange->context, exchange->credential, &input, NULL, &exchange->peer,
                                                       NULL, &output, &flags, NULL, NULL);
    step->reply = take_gssapi_output(exchange, major, minor, &output);
    step->is_replay = step->failure && (krb5_error_code)minor == KRB5KRB_AP_ERR_REPEAT;
    if (!step->failure && (major != GSS_S_COMPLETE || (flags & GSS_C_ANON_FLAG)))
        step->failure = "its message is no Kerberos ticket of a named user";
    if (!step->failure) note_kerberos_client(exchange);
    if (!step->failure && step->reply.n == 0) send_layers(exchange);
}

/* ---- the client ---- */

static void continue_initiating(struct kerberos_exchange *exchange, struct slice token)
{
    gss_buffer_desc input = gssapi_buffer(token), output = {0};
    OM_uint32 minor = 0, flags = GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG;
    OM_uint32 major = gssapi()->gss_init_sec_context(&minor, exchange->credential, &exchange->context, exchange->peer,
                                                     gssapi_kerberos_mechanism(), flags, 0, NULL, &input, NULL, &output, NULL, NULL);
    exchange->step.reply = take_gssapi_output(exchange, major, minor, &output);
    exchange->awaits_layers = major == GSS_S_COMPLETE;
}

static void request_service_ticket(struct kerberos_exchange *exchange, bool is_host_based)
{
    OM_uint32 minor = 0;
    char *principal = is_host_based ? NULL : kerberos_service_principal(exchange->options.service, exchange->host);
    const char *name = principal ? principal : ARENA_TEXT(&exchange->arena, "%s@%s", exchange->options.service, exchange->host);
    (void)gssapi()->gss_release_name(&minor, &exchange->peer);
    if (gssapi_import(name, is_host_based, &exchange->peer, exchange->reason)) continue_initiating(exchange, SLICE_LITERAL(""));
    mem_free(principal);
}

/* First takes the host as it is written, as Java does. The library would replace it by its name in reverse DNS. */
static void initiate_with_ticket(void *arg)
{
    static pthread_mutex_t cache_mutex = PTHREAD_MUTEX_INITIALIZER; /* renewing a ticket empties its cache for a moment */
    struct kerberos_exchange *exchange = arg;
    exchange->step.failure = exchange->reason;
    (void)pthread_mutex_lock(&cache_mutex);
    bool has_ticket = exchange->done && kerberos_check(&exchange->options, exchange->reason) &&
                      kerberos_acquire_ticket(&exchange->options, &exchange->credential, exchange->reason);
    if (has_ticket) request_service_ticket(exchange, false);
    if (has_ticket && exchange->step.failure) request_service_ticket(exchange, true);
    (void)pthread_mutex_unlock(&cache_mutex);
}

/* ---- life ---- */

static void destroy_exchange(struct kerberos_exchange *exchange)
{
    OM_uint32 minor = 0;
    exchange->done = (kerberos_step_fn *)0;
    if (exchange->is_working) return;
    if (exchange->context) (void)gssapi()->gss_delete_sec_context(&minor, &exchange->context, NULL);
    if (exchange->peer) (void)gssapi()->gss_release_name(&minor, &exchange->peer);
    if (exchange->credential) (void)gssapi()->gss_release_cred(&minor, &exchange->credential);
    arena_deinit(&exchange->arena);
    mem_free(exchange);
}

static void on_first_step_dropped(struct env_op *op)
{
    struct kerberos_exchange *exchange = CONTAINER_OF(op, struct kerberos_exchange, op);
    exchange->is_working = false;
    if (!exchange->done) destroy_exchange(exchange);
}

static void on_first_step(struct env_op *op, enum err, int64_t)
{
    struct kerberos_exchange *exchange = CONTAINER_OF(op, struct kerberos_exchange, op);
    kerberos_step_fn *done = exchange->done;
    exchange->is_working = false;
    if (done)
        done(exchange->user, &exchange->step);
    else
        destroy_exchange(exchange);
}

static const char *copy_option(struct arena *arena, const char *text) { return text ? ARENA_TEXT(arena, "%s", text) : NULL; }

static struct kerberos_exchange *create_exchange(const struct kerberos_options *options, kerberos_step_fn *done, void *user)
{
    struct kerberos_exchange *exchange = mem_alloc(sizeof *exchange);
    struct arena *arena = &exchange->arena;
    arena_init(arena, SIZE_MAX);
    exchange->op = (struct env_op){.done = on_first_step, .dropped = on_first_step_dropped};
    exchange->done = done;
    exchange->user = user;
    exchange->is_working = true;
    exchange->options = (struct kerberos_options){copy_option(arena, options->principal), copy_option(arena, options->keytab),
                                                  copy_option(arena, options->ticket_cache), copy_option(arena, options->service)};
    return exchange;
}

static struct kerberos_exchange *accept_kerberos(struct env *env, const struct kerberos_options *options, struct slice token,
                                                 kerberos_step_fn *done, void *user)
{
    struct kerberos_exchange *exchange = create_exchange(options, done, user);
    exchange->first_token = arena_copy(&exchange->arena, token);
    env_work(env, &exchange->op, accept_ticket, exchange);
    return exchange;
}

static struct kerberos_exchange *begin_initiating(struct env *env, const struct kerberos_options *options, const char *host,
                                                  kerberos_step_fn *done, void *user)
{
    struct kerberos_exchange *exchange = create_exchange(options, done, user);
    exchange->host = copy_option(&exchange->arena, host);
    env->ops->network_work(env, &exchange->op, initiate_with_ticket, exchange);
    return exchange;
}

static const struct kerberos_step *step_exchange(struct kerberos_exchange *exchange, struct slice token)
{
    if (exchange->awaits_layers)
        receive_layers(exchange, token);
    else if (exchange->host)
        continue_initiating(exchange, token);
    else
        send_layers(exchange);
    return &exchange->step;
}

const struct kerberos_ops IO_KERBEROS_OPS = {
    .check = kerberos_check, .accept = accept_kerberos, .initiate = begin_initiating, .step = step_exchange, .destroy = destroy_exchange};
