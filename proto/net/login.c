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
};

const char *dialer_set_login(struct dialer *dialer, enum sasl_mechanism mechanism, const struct jaas_entry *entry)
{
    const char *user = jaas_option(entry, "username"), *password = jaas_option(entry, "password"), *token = jaas_option(entry, "tokenauth");
    if (mechanism >= SASL_OAUTHBEARER) return "the mechanism must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";
    if (!user || !*user || !password || !*password) return "sasl.jaas.config needs the mechanism's login module with username and password";
    if (!crypto_load()) return CRYPTO_MISSING;
    dialer->login = (struct sasl_login){mechanism, user, password, .is_token = token && strcmp(token, "true") == 0};
    return NULL;
}

void dialer_complain(struct dialer *dialer, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(dialer->failure, sizeof dialer->failure, format, arguments);
    va_end(arguments);
    log_line_limited(env_logger(dialer->env), &dialer->log_limit, env_now_us(dialer->env), "connections to other nodes that failed",
                     "channel", "%s", dialer->failure);
}

struct login *login_create(struct dialer *dialer)
{
    struct login *login = mem_alloc(sizeof *login);
    uint64_t random[SCRAM_RANDOM_BYTES / 8];
    for (size_t i = 0; i < ARRAY_COUNT(random); i++) random[i] = env_random64(dialer->env);
    login->dialer = dialer;
    login->message = sasl_client_init(&login->client, &dialer->login, (const uint8_t *)random);
    return login;
}

void login_destroy(struct login *login)
{
    if (login) sasl_client_deinit(&login->client);
    mem_free(login);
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

/* Both return why the login has failed, or null. */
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
    *verdict = sasl_client_step(&login->client, answer.auth_bytes, &login->message);
    *lifetime_ms = answer.session_lifetime_ms;
    return *verdict == SASL_REFUSED ? SLICE_LITERAL("it has not proved that it knows the password") : SLICE_NULL;
}

enum sasl_verdict login_on_answer(struct login *login, struct slice body, const char *peer, int64_t *lifetime_ms)
{
    const struct sasl_login *own = &login->dialer->login;
    enum sasl_verdict verdict = SASL_GOES_ON;
    struct arena arena;
    arena_init(&arena, codec_decode_budget(body.n));
    struct slice wrong =
        login->has_mechanism ? take_sasl_answer(login, body, &arena, &verdict, lifetime_ms) : take_handshake_answer(login, body, &arena);
    arena_deinit(&arena);
    if (slice_is_null(wrong)) return verdict;
    dialer_complain(login->dialer, "the login at %s as %s with %s has failed: %.*s", peer, own->user, sasl_mechanism_name(own->mechanism),
                    SLICE_ARG(wrong));
    return SASL_REFUSED;
}
