#include "common/assert.h"
#include "common/base64.h"
#include "common/str.h"
#include "proto/auth/sasl.h"

static const char *escape_sasl_name(const char *name, struct arena *arena)
{
    char *escaped = arena_alloc(arena, 3 * strlen(name) + 1), *end = escaped;
    for (; *name; name++) {
        struct slice part = *name == ',' ? SLICE_LITERAL("=2C") : *name == '=' ? SLICE_LITERAL("=3D") : slice_make(name, 1);
        memcpy(end, part.p, part.n);
        end += part.n;
    }
    return escaped;
}

struct slice sasl_client_init(struct sasl_client *client, struct sasl_login *login, const uint8_t random[static SCRAM_RANDOM_BYTES])
{
    struct arena *arena = &client->arena;
    *client = (struct sasl_client){.login = login};
    arena_init(arena, SIZE_MAX);
    if (login->mechanism == SASL_PLAIN) return arena_printf(arena, "%c%s%c%s", 0, login->user, 0, login->password);
    if (login->mechanism == SASL_OAUTHBEARER) return arena_printf(arena, "n,,\1auth=Bearer %s\1\1", login->password);
    client->nonce = base64_encode(arena, BASE64_URL, slice_make(random, SCRAM_RANDOM_BYTES));
    client->conversation =
        arena_printf(arena, "n=%s,r=%s%s", escape_sasl_name(login->user, arena), client->nonce.p, login->is_token ? ",tokenauth=true" : "");
    return arena_printf(arena, "n,,%s", client->conversation.p);
}

void sasl_client_deinit(struct sasl_client *client) { arena_deinit(&client->arena); }

static struct scram_keys keys_of_login(struct sasl_login *login, struct slice salt, int32_t iterations)
{
    enum scram_mechanism mechanism = (enum scram_mechanism)login->mechanism;
    struct digest inputs = crypto_hmac(DIGEST_SHA256, slice_make(&iterations, sizeof iterations), salt);
    if (!secret_equal(digest_slice(&inputs), digest_slice(&login->salted_for)))
        login->salted_password = crypto_pbkdf2(scram_digest(mechanism), slice_str(login->password), salt, iterations);
    login->salted_for = inputs;
    return scram_derive_keys(mechanism, digest_slice(&login->salted_password));
}

static enum sasl_verdict prove_scram_password(struct sasl_client *client, struct slice challenge, struct slice *reply)
{
    enum scram_mechanism mechanism = (enum scram_mechanism)client->login->mechanism;
    struct arena *arena = &client->arena;
    struct slice rest = challenge, nonce = scram_take_attribute(&rest, 'r');
    struct slice salt = base64_decode(arena, BASE64_PADDED, scram_take_attribute(&rest, 's'));
    int64_t iterations = 0;
    if (nonce.n <= client->nonce.n || !slice_equal(slice_make(nonce.p, client->nonce.n), client->nonce) || salt.n == 0 ||
        !str_parse_i64(scram_take_attribute(&rest, 'i'), &iterations) || iterations < SCRAM_ITERATIONS_MIN ||
        iterations > SCRAM_ITERATIONS_MAX)
        return SASL_REFUSED;
    struct scram_keys keys = keys_of_login(client->login, salt, (int32_t)iterations);
    struct slice final = arena_printf(arena, "c=biws,r=%.*s", SLICE_ARG(nonce)); /* biws is "n,," */
    struct slice conversation = arena_printf(arena, "%s,%.*s,%s", client->conversation.p, SLICE_ARG(challenge), final.p);
    struct digest proof = scram_mask(mechanism, digest_slice(&keys.stored), conversation, digest_slice(&keys.client));
    client->server_signature = crypto_hmac(scram_digest(mechanism), digest_slice(&keys.server), conversation);
    *reply = arena_printf(arena, "%s,p=%s", final.p, base64_encode(arena, BASE64_PADDED, digest_slice(&proof)).p);
    return SASL_GOES_ON;
}

enum sasl_verdict sasl_client_step(struct sasl_client *client, struct slice challenge, struct slice *reply)
{
    if (client->login->mechanism == SASL_PLAIN) return SASL_ACCEPTED;
    if (client->login->mechanism == SASL_OAUTHBEARER) { /* a challenge is a refusal, and the server says why after this reply */
        *reply = SLICE_LITERAL("\1");
        return challenge.n == 0 ? SASL_ACCEPTED : SASL_GOES_ON;
    }
    if (client->server_signature.size == 0) return prove_scram_password(client, challenge, reply);
    struct slice signature = base64_decode(&client->arena, BASE64_PADDED, scram_take_attribute(&challenge, 'v'));
    return secret_equal(signature, digest_slice(&client->server_signature)) ? SASL_ACCEPTED : SASL_REFUSED;
}
