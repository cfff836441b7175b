#include "common/base64.h"
#include "common/mutant.h"
#include "common/str.h"
#include "proto/auth/principal_rules.h"
#include "proto/auth/sasl.h"

#define SCRAM_MESSAGE_BYTES_MAX 8192 /* a stranger's first message is kept until the second comes */
#define PLAIN_REFUSAL           "Authentication failed: Invalid username or password"
#define TOKEN_REFUSAL           "{\"status\":\"invalid_token\"}"

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    if (mechanism == SASL_GSSAPI) return "GSSAPI";
    return mechanism == SASL_PLAIN ? "PLAIN" : mechanism == SASL_OAUTHBEARER ? "OAUTHBEARER" : scram_name((enum scram_mechanism)mechanism);
}

const char *sasl_login_module(enum sasl_mechanism mechanism)
{
    if (mechanism == SASL_GSSAPI) return "Krb5LoginModule";
    return mechanism == SASL_PLAIN ? "PlainLoginModule" : mechanism == SASL_OAUTHBEARER ? "OAuthBearerLoginModule" : "ScramLoginModule";
}

enum sasl_mechanism sasl_mechanism_find(struct slice name)
{
    enum sasl_mechanism mechanism = SASL_PLAIN;
    while (mechanism < SASL_MECHANISM_COUNT && !slice_equal_str(name, sasl_mechanism_name(mechanism))) mechanism++;
    return mechanism;
}

static enum sasl_verdict refuse_sasl(struct sasl_server *server, const char *wrong)
{
    server->wrong = wrong;
    return SASL_REFUSED;
}

static enum sasl_verdict accept_sasl(struct sasl_server *server, const char *owner)
{
    if (server->user.n > PRINCIPAL_BYTES_MAX) return refuse_sasl(server, "the name is too long");
    server->principal = (const char *)(owner ? arena_printf(&server->arena, "%s", owner)
                                             : arena_printf(&server->arena, "User:%.*s", SLICE_ARG(server->user)))
                            .p;
    return SASL_ACCEPTED;
}

/* A client may name an identity to act as. It must be its own (CVE-2017-12610). */
static bool asks_to_be_another(struct slice wanted, struct slice user)
{
    return wanted.n > 0 && !slice_equal(wanted, user) && !MUTANT("sasl_grants_other_identity");
}

/* ---- PLAIN (RFC 4616) ---- */

/* Compares hashes, and with every user, so that the time tells neither a password's length nor who exists. */
static bool is_plain_password(const struct jaas_entry *users, struct slice option_name, struct slice password)
{
    const struct jaas_option *known = NULL;
    for (const struct jaas_option *option = users ? users->options : NULL; option; option = option->next)
        if (secret_equal(option->name, option_name) && !known) known = option;
    struct digest given = crypto_hash(DIGEST_SHA256, password);
    struct digest expected = crypto_hash(DIGEST_SHA256, known ? known->value : SLICE_LITERAL(""));
    return secret_equal(digest_slice(&given), digest_slice(&expected)) && known;
}

static enum sasl_verdict step_plain_server(struct sasl_server *server, struct slice message)
{
    struct slice wanted, user, password = message;
    server->for_client = PLAIN_REFUSAL;
    if (!str_split(&password, 0, &wanted) || !str_split(&password, 0, &user) || user.n == 0 || password.n == 0 ||
        memchr(password.p, 0, password.n))
        return refuse_sasl(server, "the message does not have a name and a password");
    server->user = arena_copy(&server->arena, user);
    if (!is_plain_password(server->rules->plain, arena_printf(&server->arena, "user_%.*s", SLICE_ARG(user)), password))
        return refuse_sasl(server, "the name or the password is wrong");
    if (!asks_to_be_another(wanted, user)) return accept_sasl(server, NULL);
    server->for_client = "Authentication failed: Client requested an authorization id that is different from username";
    return refuse_sasl(server, "it asks to act as another user");
}

/* ---- the header of SCRAM and OAUTHBEARER (RFC 5801) ---- */

/* Null: an equals sign begins neither =2C nor =3D. */
static struct slice unescape_sasl_name(struct slice text, struct arena *arena)
{
    uint8_t *name = arena_alloc(arena, text.n);
    size_t size = 0;
    for (size_t i = 0; i < text.n; i++) {
        name[size++] = text.p[i];
        if (text.p[i] != '=') continue;
        struct slice code = slice_make(text.p + i + 1, text.n - i > 2 ? 2 : 0);
        if (slice_equal_str(code, "2C"))
            name[size - 1] = ',';
        else if (!slice_equal_str(code, "3D"))
            return SLICE_NULL;
        i += 2;
    }
    return slice_is_null(text) ? SLICE_NULL : slice_make(name, size);
}

/* Cuts "n,a=NAME," off the front, and returns the name, which may be empty. Null: the header is malformed, or asks for channel binding. */
static struct slice take_sasl_header(struct slice *rest, struct arena *arena)
{
    struct slice flag, wanted;
    if (rest->n == 0 || memchr(rest->p, 0, rest->n) || !str_split(rest, ',', &flag) || !str_split(rest, ',', &wanted)) return SLICE_NULL;
    if (slice_is_null(*rest) || !(slice_equal_str(flag, "n") || slice_equal_str(flag, "y"))) return SLICE_NULL;
    return wanted.n == 0 ? wanted : unescape_sasl_name(scram_take_attribute(&wanted, 'a'), arena);
}

/* ---- SCRAM (RFC 5802) ---- */

bool scram_account_has_password(const struct scram_account *account, enum scram_mechanism mechanism, struct slice password)
{
    struct digest salted = crypto_pbkdf2(scram_digest(mechanism), password, account->salt, account->iterations);
    struct scram_keys keys = scram_derive_keys(mechanism, digest_slice(&salted));
    return secret_equal(digest_slice(&keys.stored), account->stored_key);
}

static bool is_scram_nonce(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] <= ' ' || text.p[i] > '~') return false;
    return text.n > 0;
}

/* An unknown name gets a salt, too, the same one each time, and fails only at its proof. Otherwise strangers could list the users. */
static enum sasl_verdict find_scram_account(struct sasl_server *server)
{
    struct scram_account found = {0}, *kept = &server->account;
    struct arena *arena = &server->arena;
    enum sasl_verdict verdict =
        server->rules->find_account(server->rules->user, (enum scram_mechanism)server->mechanism, server->user, server->is_token, &found);
    /* A real user has another salt than a token of that name, so an unknown one must, too. */
    struct slice asked = arena_printf(arena, "%d%.*s", server->is_token, SLICE_ARG(server->user));
    struct digest invented = crypto_hmac(scram_digest((enum scram_mechanism)server->mechanism), found.server_key, asked);
    *kept = (struct scram_account){.iterations = SCRAM_ITERATIONS_MIN, .salt = scram_salt(invented.bytes, arena)};
    if (verdict == SASL_ACCEPTED)
        *kept = (struct scram_account){.iterations = found.iterations,
                                       .salt = arena_copy(arena, found.salt),
                                       .stored_key = arena_copy(arena, found.stored_key),
                                       .server_key = arena_copy(arena, found.server_key),
                                       .owner = found.owner ? (const char *)arena_printf(arena, "%s", found.owner).p : NULL,
                                       .expiry_ms = found.expiry_ms};
    if (verdict != SASL_UNDECIDED) return SASL_GOES_ON;
    server->wrong = "this node has not read the users from the metadata yet";
    return SASL_UNDECIDED;
}

static enum sasl_verdict step_scram_first(struct sasl_server *server, struct slice message, struct slice *reply)
{
    struct arena *arena = &server->arena;
    struct slice rest = message, wanted = take_sasl_header(&rest, arena), bare = rest;
    server->user = unescape_sasl_name(scram_take_attribute(&rest, 'n'), arena);
    server->client_nonce = scram_take_attribute(&rest, 'r');
    if (slice_is_null(wanted) || server->user.n == 0 || !is_scram_nonce(server->client_nonce))
        return refuse_sasl(server, "its first message is malformed");
    if (asks_to_be_another(wanted, server->user)) return refuse_sasl(server, "it asks to act as another user");
    for (struct slice extension; str_split(&rest, ',', &extension);)
        server->is_token |= str_list_has(SLICE_LITERAL("tokenauth=true,tokenauth=True,tokenauth=TRUE"), extension);
    if (find_scram_account(server) == SASL_UNDECIDED) return SASL_UNDECIDED;
    server->header = slice_make(message.p, message.n - bare.n);
    server->nonce = arena_printf(arena, "%.*s%s", SLICE_ARG(server->client_nonce),
                                 base64_encode(arena, BASE64_URL, slice_make(server->random, sizeof server->random)).p);
    *reply = arena_printf(arena, "r=%s,s=%s,i=%d", server->nonce.p, base64_encode(arena, BASE64_PADDED, server->account.salt).p,
                          server->account.iterations);
    server->conversation = arena_printf(arena, "%.*s,%s", SLICE_ARG(bare), reply->p);
    return SASL_GOES_ON;
}

/* Without this check a recorded login could be played again (CVE-2024-56128). librdkafka before 2.6.1, which Debian 12 has, writes its own
 * nonce once more in front. That form holds all of ours, too. */
static bool repeats_scram_nonce(struct sasl_server *server, struct slice nonce)
{
    return slice_equal(nonce, server->nonce) || MUTANT("scram_takes_any_nonce") ||
           slice_equal(nonce, arena_printf(&server->arena, "%.*s%s", SLICE_ARG(server->client_nonce), server->nonce.p));
}

static enum sasl_verdict step_scram_final(struct sasl_server *server, struct slice message, int64_t wall_ms, struct slice *reply)
{
    enum scram_mechanism mechanism = (enum scram_mechanism)server->mechanism;
    const struct scram_account *account = &server->account;
    struct arena *arena = &server->arena;
    struct slice rest = message, binding = scram_take_attribute(&rest, 'c'), nonce = scram_take_attribute(&rest, 'r');
    for (struct slice extension; rest.n > 0 && memchr(rest.p, ',', rest.n);) (void)str_split(&rest, ',', &extension);
    size_t proof_bytes = rest.n;
    struct slice proof = base64_decode(arena, BASE64_PADDED, scram_take_attribute(&rest, 'p'));
    if (proof.n != digest_size(scram_digest(mechanism)) || memchr(message.p, 0, message.n) ||
        !slice_equal(binding, base64_encode(arena, BASE64_PADDED, server->header)))
        return refuse_sasl(server, "its second message is malformed");
    if (!repeats_scram_nonce(server, nonce)) return refuse_sasl(server, "it does not repeat the nonce");
    struct slice conversation = arena_printf(arena, "%s,%.*s", server->conversation.p, (int)(message.n - proof_bytes - 1), message.p);
    struct digest client_key = scram_mask(mechanism, account->stored_key, conversation, proof);
    struct digest stored_key = crypto_hash(scram_digest(mechanism), digest_slice(&client_key));
    if (!secret_equal(digest_slice(&stored_key), account->stored_key))
        return refuse_sasl(server, account->stored_key.n ? "the password is wrong" : "there is no such user for this mechanism");
    if (server->is_token && account->expiry_ms <= wall_ms) return refuse_sasl(server, "the delegation token has expired");
    struct digest signature = crypto_hmac(scram_digest(mechanism), account->server_key, conversation);
    *reply = arena_printf(arena, "v=%s", base64_encode(arena, BASE64_PADDED, digest_slice(&signature)).p);
    server->expiry_ms = account->expiry_ms;
    return accept_sasl(server, account->owner);
}

static enum sasl_verdict step_scram_server(struct sasl_server *server, struct slice message, int64_t wall_ms, struct slice *reply)
{
    server->for_client =
        (const char *)arena_printf(&server->arena,
                                   "Authentication failed during authentication due to invalid credentials with SASL mechanism %s",
                                   sasl_mechanism_name(server->mechanism))
            .p;
    if (message.n > SCRAM_MESSAGE_BYTES_MAX) return refuse_sasl(server, "its message is too long");
    if (server->nonce.n > 0) return step_scram_final(server, message, wall_ms, reply);
    return step_scram_first(server, arena_copy(&server->arena, message), reply);
}

/* ---- OAUTHBEARER (RFC 7628) ---- */

/* The pairs are separated by the byte 1. Extensions are ignored. */
static struct slice find_bearer_token(struct slice pairs)
{
    static const char key[] = "auth=";
    for (struct slice pair, scheme; str_split(&pairs, 1, &pair);) {
        if (pair.n < strlen(key) || memcmp(pair.p, key, strlen(key)) != 0) continue;
        pair = slice_make(pair.p + strlen(key), pair.n - strlen(key));
        (void)str_split(&pair, ' ', &scheme);
        return pair.n > 0 && (slice_equal_str(scheme, "Bearer") || slice_equal_str(scheme, "bearer")) ? str_trim(pair) : SLICE_NULL;
    }
    return SLICE_NULL;
}

static enum sasl_verdict step_bearer_server(struct sasl_server *server, struct slice message, int64_t wall_ms, struct slice *reply)
{
    const struct sasl_rules *rules = server->rules;
    server->for_client = TOKEN_REFUSAL;
    if (server->wrong) return SASL_REFUSED; /* the client has confirmed the refusal of the first step */
    struct arena_mark before = arena_mark(&server->arena);
    struct slice rest = message, wanted = take_sasl_header(&rest, &server->arena), token = find_bearer_token(rest);
    if (slice_is_null(wanted) || token.n == 0) return refuse_sasl(server, "its message has no bearer token");
    struct jwt_verdict verdict = {.wrong = "the issuer's keys have not come yet", .lacks_key = true};
    if (rules->jwt.keys) verdict = jwt_verify(&rules->jwt, token, wall_ms, &server->arena);
    server->wrong = verdict.wrong;
    if (verdict.lacks_key && (rules->renew_keys(rules->user) || !rules->jwt.keys)) return SASL_UNDECIDED;
    if (verdict.wrong) {
        arena_rewind(&server->arena, before);
        *reply = SLICE_LITERAL(TOKEN_REFUSAL);
        return SASL_GOES_ON;
    }
    server->user = verdict.subject;
    server->expiry_ms = verdict.expiry_ms;
    return asks_to_be_another(wanted, server->user) ? refuse_sasl(server, "it asks to act as another user") : accept_sasl(server, NULL);
}

/* ---- all ---- */

void sasl_server_init(struct sasl_server *server, const struct sasl_rules *rules, enum sasl_mechanism mechanism,
                      const uint8_t random[static SCRAM_RANDOM_BYTES])
{
    *server = (struct sasl_server){.rules = rules, .mechanism = mechanism};
    memcpy(server->random, random, sizeof server->random);
    arena_init(&server->arena, SIZE_MAX);
}

void sasl_server_deinit(struct sasl_server *server) { arena_deinit(&server->arena); }

enum sasl_verdict sasl_server_step(struct sasl_server *server, struct slice message, int64_t wall_ms, struct slice *reply)
{
    *reply = SLICE_LITERAL("");
    if (server->mechanism == SASL_PLAIN) return step_plain_server(server, message);
    if (server->mechanism == SASL_OAUTHBEARER) return step_bearer_server(server, message, wall_ms, reply);
    return step_scram_server(server, message, wall_ms, reply);
}
