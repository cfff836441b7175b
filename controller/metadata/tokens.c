#include "controller/metadata/tokens.h"

#include "proto/pb.h"

#define TOKEN_PRINCIPAL_BYTES_MAX 1024
#define OWNERS_ASKED_MAX          100 /* each is compared with every token */

static struct slice token_secret(const struct config *file)
{
    return file ? file->values[CONFIG_DELEGATION_TOKEN_SECRET_KEY].text : SLICE_NULL;
}
struct digest token_hmac(const struct config *file, const char *id)
{
    return crypto_hmac(DIGEST_SHA512, token_secret(file), slice_str(id));
}

bool token_has_fingerprint(const Skiff__TokenRecord *token, const struct digest *fingerprint)
{
    return secret_equal(pb_slice(token->fingerprint), digest_slice(fingerprint));
}

const Skiff__TokenRecord *token_find(const struct image *image, const struct config *file, struct slice id)
{
    const Skiff__TokenRecord *token = token_secret(file).n > 0 ? map_get(&image->tokens, id) : NULL;
    if (!token) return NULL;
    struct digest hmac = token_hmac(file, token->id), fingerprint = crypto_hash(DIGEST_SHA256, digest_slice(&hmac));
    return token_has_fingerprint(token, &fingerprint) ? token : NULL;
}

enum kafka_error token_check_request(const struct config *file, const struct access *access)
{
    if (!access || !access->has_credential) return KAFKA_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
    return token_secret(file).n > 0 && crypto_load() ? KAFKA_NONE : KAFKA_DELEGATION_TOKEN_AUTH_DISABLED;
}

bool token_has_party(const Skiff__TokenRecord *token, const char *principal)
{
    for (size_t i = 0; i < token->n_renewers; i++)
        if (strcmp(token->renewers[i], principal) == 0) return true;
    return strcmp(token->owner, principal) == 0 || strcmp(token->requester, principal) == 0;
}

char *token_join_principal(struct arena *arena, struct slice type, struct slice name)
{
    if (!slice_equal_str(type, "User") || name.n == 0 || name.n > TOKEN_PRINCIPAL_BYTES_MAX || memchr(name.p, 0, name.n)) return NULL;
    return pb_lend((const char *)arena_printf(arena, "User:%.*s", SLICE_ARG(name)).p);
}

void token_split_principal(const char *principal, struct slice *type, struct slice *name)
{
    ASSERT(principal != NULL);
    *type = slice_make(principal, strcspn(principal, ":"));
    *name = slice_str(principal[type->n] ? principal + type->n + 1 : "");
}

static bool is_token_shown(const struct access *access, const Skiff__TokenRecord *token, char *const *owners, int32_t owner_count)
{
    bool is_asked = owner_count < 0;
    for (int32_t i = 0; i < owner_count; i++) is_asked |= owners[i] && token_has_party(token, owners[i]);
    return is_asked && (token_has_party(token, access->principal) ||
                        access_would_allow(access, ACL_DESCRIBE, ACL_DELEGATION_TOKEN, slice_str(token->id)) ||
                        access_would_allow(access, ACL_DESCRIBE_TOKENS, ACL_USER, slice_str(token->owner)));
}

static void describe_one_token(const struct config *file, struct arena *arena, const Skiff__TokenRecord *token,
                               struct describe_delegation_token_response_tokens *out)
{
    struct digest hmac = token_hmac(file, token->id);
    *out = (struct describe_delegation_token_response_tokens){.issue_timestamp = token->issue_ms,
                                                              .expiry_timestamp = token->expiry_ms,
                                                              .max_timestamp = token->max_ms,
                                                              .token_id = slice_str(token->id),
                                                              .hmac = arena_copy(arena, digest_slice(&hmac)),
                                                              .renewers_count = (int32_t)token->n_renewers};
    token_split_principal(token->owner, &out->principal_type, &out->principal_name);
    token_split_principal(token->requester, &out->token_requester_principal_type, &out->token_requester_principal_name);
    out->renewers = arena_calloc(arena, token->n_renewers, sizeof *out->renewers);
    for (size_t i = 0; i < token->n_renewers; i++)
        token_split_principal(token->renewers[i], &out->renewers[i].principal_type, &out->renewers[i].principal_name);
}

void token_describe(const struct image *image, const struct config *file, const struct access *access, struct arena *arena,
                    const struct describe_delegation_token_request *request, struct describe_delegation_token_response *response)
{
    char *owners[OWNERS_ASKED_MAX];
    *response = (struct describe_delegation_token_response){.error_code = token_check_request(file, access)};
    if (!response->error_code && request->owners_count > OWNERS_ASKED_MAX) response->error_code = KAFKA_INVALID_REQUEST;
    if (response->error_code) return;
    for (int32_t i = 0; i < request->owners_count; i++)
        owners[i] = token_join_principal(arena, request->owners[i].principal_type, request->owners[i].principal_name);
    response->tokens = arena_calloc(arena, map_count(&image->tokens), sizeof *response->tokens);
    MAP_FOR_EACH (&image->tokens, const Skiff__TokenRecord, token)
        if (is_token_shown(access, token, owners, request->owners_count) && token_find(image, file, slice_str(token->id)))
            describe_one_token(file, arena, token, &response->tokens[response->tokens_count++]);
}
