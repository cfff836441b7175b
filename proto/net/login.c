#include "proto/net/login_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/mem.h"
#include "proto/api.h"
#include "proto/codec.h"
#include "proto/errors.h"

#include <stdarg.h>
#include <stdio.h>

#define SASL_VERSION 1 /* of both requests: Kafka has it since 2.2 */

struct login {
    struct dialer *dialer;
    struct sasl_client client;
    struct slice message; /* the next one to send */
    bool has_mechanism;   /* the server has agreed to it */
    struct kerberos_exchange *kerberos;
    bool has_last_message; /* of GSSAPI */
};

const char *dialer_set_login(struct dialer *dialer, enum sasl_mechanism mechanism, const struct jaas_entry *entry)
{
    const char *user = jaas_option(entry, "username"), *password = jaas_option(entry, "password"), *token = jaas_option(entry, "tokenauth");
    if (mechanism >= SASL_OAUTHBEARER) return "the mechanism must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or GSSAPI";
    if (!user || !*user || !password || !*password) return "sasl.jaas.config needs the mechanism's login module with username and password";
    if (!crypto_load()) return CRYPTO_MISSING;
    dialer->login = (struct sasl_login){mechanism, user, password, .is_token = token && strcmp(token, "true") == 0};
    return NULL;
}

const char *dialer_set_kerberos(struct dialer *dialer, const struct jaas_entry *entry, const char *service)
{
    struct kerberos_options options;
    const char *wrong = sasl_kerberos_options(entry, service, false, &options);
    if (!wrong)
        dialer->login = (struct sasl_login){SASL_GSSAPI, options.principal ? options.principal : "the ticket's owner", .kerberos = options};
    return wrong;
}

void dialer_complain(struct dialer *dialer, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(dialer->failure, sizeof dialer->failure, format, arguments);
    va_end(arguments);
    log_line_limited(env_logger(dialer->env), &dialer->log_limit, env_now_us(dialer->env), "connections to other nodes that failed",
                     "channel", "%s%s", dialer->failure,
                     dialer->may_fall_back ? "; trying without TLS and SASL, which a node needs until it is upgraded" : "");
}

struct login *login_create(struct dialer *dialer)
{
    struct login *login = mem_alloc(sizeof *login);
    uint64_t random[SCRAM_RANDOM_BYTES / 8];
    for (size_t i = 0; i < ARRAY_COUNT(random); i++) random[i] = env_random64(dialer->env);
    login->dialer = dialer;
    if (dialer->login.mechanism != SASL_GSSAPI) login->message = sasl_client_init(&login->client, &dialer->login, (const uint8_t *)random);
    return login;
}

void login_destroy(struct login *login)
{
    if (!login) return;
    if (login->kerberos)
        env_kerberos(login->dialer->env)->destroy(login->kerberos);
    else
        sasl_client_deinit(&login->client);
    mem_free(login);
}

static void complain_of_login(const struct login *login, const char *peer, struct slice wrong)
{
    const struct sasl_login *own = &login->dialer->login;
    dialer_complain(login->dialer, "the login at %s as %s with %s has failed: %.*s", peer, own->user, sasl_mechanism_name(own->mechanism),
                    SLICE_ARG(wrong));
}

bool login_requests_ticket(struct login *login, const char *peer, kerberos_step_fn *done, void *user)
{
    struct dialer *dialer = login->dialer;
    if (dialer->login.mechanism != SASL_GSSAPI) return false;
    char *host = mem_strndup(peer, (size_t)(strrchr(peer, ':') - peer));
    login->kerberos = env_kerberos(dialer->env)->initiate(dialer->env, &dialer->login.kerberos, host, done, user);
    mem_free(host);
    return true;
}

bool login_take_ticket(struct login *login, const struct kerberos_step *ticket, const char *peer)
{
    login->message = ticket->reply;
    if (ticket->failure) complain_of_login(login, peer, slice_str(ticket->failure));
    return !ticket->failure;
}

struct buf *login_take_request(struct login *login, struct channel_call *call)
{
    struct sasl_handshake_request handshake = {.mechanism = slice_str(sasl_mechanism_name(login->dialer->login.mechanism))};
    struct sasl_authenticate_request message = {.auth_bytes = login->message};
    struct writer w;
    call->api_key = login->has_mechanism ? API_SASL_AUTHENTICATE : API_SASL_HANDSHAKE;
    call->api_version = SASL_VERSION;
    writer_init(&w, 128);
    enum err err = codec_encode(api_request(call->api_key), SASL_VERSION, login->has_mechanism ? (const void *)&message : &handshake, &w);
    ASSERT(err == ERR_OK);
    return writer_take(&w);
}

/* These three return why the login has failed, or null. */
static struct slice take_kerberos_answer(struct login *login, struct slice token, enum sasl_verdict *verdict)
{
    *verdict = login->has_last_message ? SASL_ACCEPTED : SASL_GOES_ON;
    if (login->has_last_message) return SLICE_NULL;
    const struct kerberos_step *step = env_kerberos(login->dialer->env)->step(login->kerberos, token);
    login->message = step->reply;
    login->has_last_message = step->is_last;
    return slice_str(step->failure);
}

static struct slice take_handshake_answer(struct login *login, struct slice body, struct arena *arena)
{
    struct sasl_handshake_response answer;
    if (codec_decode_exact(KMSG_SASL_HANDSHAKE_RESPONSE, SASL_VERSION, body, arena, &answer))
        return SLICE_LITERAL("its response is malformed");
    login->has_mechanism = answer.error_code == KAFKA_NONE;
    if (answer.error_code == KAFKA_ILLEGAL_SASL_STATE) return SLICE_LITERAL("that listener does not use SASL");
    return login->has_mechanism ? SLICE_NULL : SLICE_LITERAL("that listener does not have the mechanism in sasl.enabled.mechanisms");
}

static struct slice take_sasl_answer(struct login *login, struct slice body, struct arena *arena, enum sasl_verdict *verdict,
                                     int64_t *lifetime_ms)
{
    struct sasl_authenticate_response answer;
    if (codec_decode_exact(KMSG_SASL_AUTHENTICATE_RESPONSE, SASL_VERSION, body, arena, &answer))
        return SLICE_LITERAL("its response is malformed");
    if (answer.error_code) return answer.error_message.n ? answer.error_message : slice_str(kafka_error_message(answer.error_code));
    *lifetime_ms = answer.session_lifetime_ms;
    if (login->kerberos) return take_kerberos_answer(login, answer.auth_bytes, verdict);
    *verdict = sasl_client_step(&login->client, answer.auth_bytes, &login->message);
    return *verdict == SASL_REFUSED ? SLICE_LITERAL("it has not proved that it knows the password") : SLICE_NULL;
}

enum sasl_verdict login_on_answer(struct login *login, struct slice body, const char *peer, int64_t *lifetime_ms)
{
    if (slice_is_null(login->message)) return SASL_REFUSED; /* nothing was sent yet */
    enum sasl_verdict verdict = SASL_GOES_ON;
    LOCAL_ARENA(arena, codec_decode_budget(body.n));
    struct slice wrong =
        login->has_mechanism ? take_sasl_answer(login, body, &arena, &verdict, lifetime_ms) : take_handshake_answer(login, body, &arena);
    if (slice_is_null(wrong)) return verdict;
    complain_of_login(login, peer, wrong);
    return SASL_REFUSED;
}
