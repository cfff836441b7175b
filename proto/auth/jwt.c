#include "proto/auth/jwt.h"

#include "common/array.h"
#include "common/base64.h"
#include "common/crypto/crypto.h"
#include "common/jansson_library.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"

#define KEYS_MAX         64
#define KEYS_TRIED_MAX   4    /* for a token that names none: each try costs the loop up to a millisecond */
#define HEADER_BYTES_MAX 8192 /* the only part that is parsed before the signature is checked */
#define SECONDS_MAX      1e12

struct jwt_key {
    struct public_key *key;
    char *id, *algorithm; /* "": the key has none */
};
struct jwt_keys {
    size_t count;
    struct jwt_key items[KEYS_MAX];
};

/* Neither "none" nor HMAC is here: with a public key for a secret, anybody could sign. */
static const struct jwt_algorithm {
    const char *name;
    enum signature_type type;
    enum digest_type digest;
} JWT_ALGORITHMS[] = {
    {"RS256", SIGNATURE_RSA, DIGEST_SHA256},     {"RS384", SIGNATURE_RSA, DIGEST_SHA384},     {"RS512", SIGNATURE_RSA, DIGEST_SHA512},
    {"PS256", SIGNATURE_RSA_PSS, DIGEST_SHA256}, {"PS384", SIGNATURE_RSA_PSS, DIGEST_SHA384}, {"PS512", SIGNATURE_RSA_PSS, DIGEST_SHA512},
    {"ES256", SIGNATURE_ECDSA, DIGEST_SHA256},   {"ES384", SIGNATURE_ECDSA, DIGEST_SHA384},   {"ES512", SIGNATURE_ECDSA, DIGEST_SHA512},
};

/* ---- JSON ---- */

static json_t *parse_json_object(struct slice text)
{
    size_t flags = JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL; /* a claim may be an integer of more than 63 bits */
    json_t *value = text.n ? jansson()->json_loadb((const char *)text.p, text.n, flags, NULL) : NULL;
    if (!value || json_is_object(value)) return value;
    jansson()->json_delete(value);
    return NULL;
}

static const char *json_text_member(const json_t *object, const char *name)
{
    const char *text = jansson()->json_string_value(jansson()->json_object_get(object, name));
    return text ? text : "";
}

/* ---- keys ---- */

static struct slice jwk_number(const json_t *jwk, const char *name, struct arena *arena)
{
    struct slice text = slice_str(json_text_member(jwk, name));
    while (text.n > 0 && text.p[text.n - 1] == '=') text.n--; /* some issuers pad */
    uint8_t *digits = arena_alloc(arena, text.n);
    /* Some also use the standard alphabet. */
    for (size_t i = 0; i < text.n; i++) digits[i] = text.p[i] == '+' ? '-' : text.p[i] == '/' ? '_' : text.p[i];
    return base64_decode(arena, BASE64_URL, slice_make(digits, text.n));
}

static void add_jwt_key(struct jwt_keys *keys, const json_t *jwk)
{
    const char *type = json_text_member(jwk, "kty"), *use = json_text_member(jwk, "use");
    struct public_key *key = NULL;
    if (keys->count == KEYS_MAX || (*use && strcmp(use, "sig") != 0)) return;
    LOCAL_ARENA(arena, SIZE_MAX);
    if (strcmp(type, "RSA") == 0) key = public_key_of_rsa(jwk_number(jwk, "n", &arena), jwk_number(jwk, "e", &arena));
    if (strcmp(type, "EC") == 0)
        key = public_key_of_curve(json_text_member(jwk, "crv"), jwk_number(jwk, "x", &arena), jwk_number(jwk, "y", &arena));
    if (key)
        keys->items[keys->count++] =
            (struct jwt_key){key, mem_strdup(json_text_member(jwk, "kid")), mem_strdup(json_text_member(jwk, "alg"))};
}

struct jwt_keys *jwt_keys_create(struct slice json, const char **wrong)
{
    *wrong = !crypto_load() ? CRYPTO_MISSING : !jansson() ? JANSSON_MISSING : NULL;
    json_t *document = *wrong ? NULL : parse_json_object(json);
    if (!document && !*wrong) *wrong = "it is not a JSON object";
    if (!document) return NULL;
    struct jwt_keys *keys = mem_alloc(sizeof *keys);
    const json_t *list = jansson()->json_object_get(document, "keys");
    for (size_t i = 0; i < jansson()->json_array_size(list); i++) add_jwt_key(keys, jansson()->json_array_get(list, i));
    jansson()->json_delete(document);
    if (keys->count > 0) return keys;
    *wrong = "its \"keys\" has none for signatures: RSA of 2048 to 8192 bits, or EC";
    jwt_keys_destroy(keys);
    return NULL;
}

void jwt_keys_destroy(struct jwt_keys *keys)
{
    for (size_t i = 0; keys && i < keys->count; i++) {
        public_key_destroy(keys->items[i].key);
        mem_free(keys->items[i].id);
        mem_free(keys->items[i].algorithm);
    }
    mem_free(keys);
}

/* ---- tokens ---- */

/* Keys and their URLs that the header itself may bring (jwk, jku, x5u) are never looked at. */
static struct jwt_verdict check_jwt_signature(const struct jwt_keys *keys, const json_t *header, struct slice bytes, struct slice signature)
{
    const char *id = json_text_member(header, "kid");
    const struct jwt_algorithm *algorithm = NULL;
    size_t tried = 0;
    for (size_t i = 0; i < ARRAY_COUNT(JWT_ALGORITHMS); i++)
        if (strcmp(JWT_ALGORITHMS[i].name, json_text_member(header, "alg")) == 0) algorithm = &JWT_ALGORITHMS[i];
    if (!algorithm && MUTANT("jwt_takes_unsigned")) return (struct jwt_verdict){0};
    if (!algorithm) return (struct jwt_verdict){.wrong = "the token is not signed with RSA or ECDSA"};
    if (jansson()->json_object_get(header, "crit")) return (struct jwt_verdict){.wrong = "the token demands an extension"};
    for (const struct jwt_key *key = keys->items; key < keys->items + keys->count && tried < KEYS_TRIED_MAX; key++) {
        if (*id && strcmp(id, key->id) != 0) continue;
        tried++;
        if (*key->algorithm && strcmp(key->algorithm, algorithm->name) != 0) continue;
        if (public_key_verifies(key->key, algorithm->type, algorithm->digest, bytes, signature)) return (struct jwt_verdict){0};
    }
    return (struct jwt_verdict){.wrong = tried ? "the token's signature is wrong" : "the issuer has no key of the token's id",
                                .lacks_key = tried == 0 || !*id};
}

static bool is_expected_audience(const char *expected, const json_t *value)
{
    const char *text = jansson()->json_string_value(value);
    for (struct slice rest = slice_str(expected), one; text && *text && str_split(&rest, ',', &one);)
        if (slice_equal_str(str_trim(one), text)) return true;
    return false;
}

static bool has_expected_audience(const char *expected, const json_t *audience)
{
    for (size_t i = 0; i < jansson()->json_array_size(audience); i++)
        if (is_expected_audience(expected, jansson()->json_array_get(audience, i))) return true;
    return is_expected_audience(expected, audience);
}

static struct jwt_verdict check_jwt_claims(const struct jwt_rules *rules, const json_t *claims, int64_t wall_ms, struct arena *arena)
{
    const struct jansson *json = jansson();
    const json_t *begin = json->json_object_get(claims, "nbf"), *audience = json->json_object_get(claims, rules->audience_claim);
    double now = (double)wall_ms / 1000, skew = (double)rules->clock_skew_s;
    double expiry = json->json_number_value(json->json_object_get(claims, "exp"));
    const char *subject = json_text_member(claims, rules->subject_claim), *wrong = NULL;
    if (strcmp(json_text_member(claims, "iss"), rules->issuer) != 0 && !MUTANT("jwt_takes_any_issuer"))
        wrong = "the token's issuer is not sasl.oauthbearer.expected.issuer";
    else if (!audience)
        wrong = "the token has no audience: name the claim that stands for it in sasl.oauthbearer.audience.claim.name";
    else if (!has_expected_audience(rules->audiences, audience))
        wrong = "the token's audience is not in sasl.oauthbearer.expected.audience";
    else if (expiry <= 0 || expiry + skew <= now)
        wrong = "the token has expired, or has no expiry";
    else if (begin && (!json_is_number(begin) || json->json_number_value(begin) - skew > now))
        wrong = "the token is not valid yet";
    else if (str_trim(slice_str(subject)).n == 0)
        wrong = "the token lacks the claim sasl.oauthbearer.sub.claim.name";
    if (wrong) return (struct jwt_verdict){.wrong = wrong};
    return (struct jwt_verdict){.subject = arena_printf(arena, "%s", subject),
                                .expiry_ms = (int64_t)((expiry < SECONDS_MAX ? expiry : SECONDS_MAX) * 1000)};
}

struct jwt_verdict jwt_verify(const struct jwt_rules *rules, struct slice token, int64_t wall_ms, struct arena *arena)
{
    struct jwt_verdict verdict = {.wrong = "the token is no signed JWT"};
    struct slice rest = token, head, body;
    if (!str_split(&rest, '.', &head) || !str_split(&rest, '.', &body) || slice_is_null(rest) || head.n > HEADER_BYTES_MAX) return verdict;
    json_t *header = parse_json_object(base64_decode(arena, BASE64_URL, head));
    if (!header) return verdict;
    verdict = check_jwt_signature(rules->keys, header, slice_make(token.p, head.n + 1 + body.n), base64_decode(arena, BASE64_URL, rest));
    jansson()->json_delete(header);
    if (verdict.wrong) return verdict;
    json_t *claims = parse_json_object(base64_decode(arena, BASE64_URL, body));
    if (!claims) return (struct jwt_verdict){.wrong = "the token's claims are no JSON object"};
    verdict = check_jwt_claims(rules, claims, wall_ms, arena);
    jansson()->json_delete(claims);
    return verdict;
}
