#include "controller/control/token_control.h"

#include "common/base64.h"
#include "common/checked.h"
#include "controller/control/scram_control.h"
#include "proto/auth/scram.h"
#include "proto/pb.h"

#define REQUESTER_SHARE           10 /* one requester may have this part of all tokens */
#define RENEWERS_MAX              16

/* The client may ask for less than the setting gives. */
static int64_t token_time_after(const struct control *control, enum config_key setting, int64_t asked_ms, int64_t wall_ms)
{
    int64_t most_ms = config_number(control->settings->file, setting);
    return saturating_add_i64(wall_ms, asked_ms > 0 ? min_i64(asked_ms, most_ms) : most_ms);
}

static void remove_token(struct control *control, const Skiff__TokenRecord *token)
{
    Skiff__TokenRecord removal;
    skiff__token_record__init(&removal);
    removal.id = token->id;
    removal.removed = true;
    records_add_token(control->records, &removal);
}

/* ---- CreateDelegationToken ---- */

static enum kafka_error name_token_parties(struct control *control, const struct create_delegation_token_request *request,
                                           Skiff__TokenRecord *token)
{
    if (!token->owner) return KAFKA_INVALID_PRINCIPAL_TYPE;
    if (strcmp(token->owner, token->requester) != 0 &&
        !access_allows(control->access, ACL_CREATE_TOKENS, ACL_USER, slice_str(token->owner)))
        return KAFKA_DELEGATION_TOKEN_AUTHORIZATION_FAILED;
    if (request->renewers_count > RENEWERS_MAX) return KAFKA_INVALID_REQUEST;
    token->renewers = arena_calloc(control->arena, (size_t)request->renewers_count, sizeof *token->renewers);
    for (int32_t i = 0; i < request->renewers_count; i++) {
        token->renewers[token->n_renewers] =
            token_join_principal(control->arena, request->renewers[i].principal_type, request->renewers[i].principal_name);
        if (!token->renewers[token->n_renewers++]) return KAFKA_INVALID_PRINCIPAL_TYPE;
    }
    return KAFKA_NONE;
}

/* Removes the tokens that have expired. Returns whether the requester may have another one. */
static bool make_room_for_token(struct control *control, int64_t wall_ms)
{
    size_t count = 0, own_count = 0, most = config_budget(control->settings->file, BUDGET_TOKENS);
    const struct access *access = control->access;
    MAP_FOR_EACH (&control->image->tokens, const Skiff__TokenRecord, token) {
        if (token->expiry_ms < wall_ms) {
            remove_token(control, token);
            continue;
        }
        count++;
        own_count += strcmp(token->requester, access->principal) == 0;
    }
    if (count < most && (own_count < most / REQUESTER_SHARE || access->is_super_user)) return true;
    budget_reached(control->budgets, BUDGET_TOKENS,
                   "%.200s gets no delegation token: it has requested %zu of at most %zu, and the cluster has %zu of at most %zu. Expire "
                   "those that are not used",
                   access->principal, own_count, most / REQUESTER_SHARE, count, most);
    return false;
}

/* Gives the token its id and its keys, and returns its HMAC. */
static struct slice mint_token(struct control *control, Skiff__TokenRecord *token)
{
    struct uuid id;
    while (!uuid_from_random(prng_next(control->prng), prng_next(control->prng), &id)) continue;
    token->id = arena_alloc(control->arena, UUID_TEXT_SIZE);
    uuid_text(id, token->id);
    struct digest hmac = token_hmac(control->settings->file, token->id), fingerprint = crypto_hash(DIGEST_SHA256, digest_slice(&hmac));
    token->fingerprint = pb_lend_bytes(arena_copy(control->arena, digest_slice(&fingerprint)));
    token->credentials = arena_calloc(control->arena, 2, sizeof(void *));
    for (int mechanism = SCRAM_SHA_256; scram_is_mechanism(mechanism); mechanism++) {
        struct scram_user user = {.mechanism = (enum scram_mechanism)mechanism,
                                  .iterations = SCRAM_ITERATIONS_MIN,
                                  .password = base64_encode(control->arena, BASE64_PADDED, digest_slice(&hmac))};
        token->credentials[token->n_credentials++] = scram_record_of(control, &user);
    }
    return arena_copy(control->arena, digest_slice(&hmac));
}

void token_create(struct control *control, int64_t wall_ms, const struct create_delegation_token_request *request,
                  struct create_delegation_token_response *response)
{
    Skiff__TokenRecord token;
    skiff__token_record__init(&token);
    token.requester = token.owner = pb_lend(control->access ? control->access->principal : "");
    if (request->owner_principal_name.n > 0)
        token.owner = token_join_principal(control->arena, request->owner_principal_type, request->owner_principal_name);
    *response = (struct create_delegation_token_response){.issue_timestamp_ms = -1,
                                                          .expiry_timestamp_ms = -1,
                                                          .max_timestamp_ms = -1,
                                                          .token_id = SLICE_LITERAL(""),
                                                          .hmac = SLICE_LITERAL("")};
    token_split_principal(token.owner ? token.owner : "", &response->principal_type, &response->principal_name);
    token_split_principal(token.requester, &response->token_requester_principal_type, &response->token_requester_principal_name);
    enum kafka_error error = token_check_request(control->settings->file, control->access);
    if (!error) error = name_token_parties(control, request, &token);
    if (!error && !make_room_for_token(control, wall_ms)) error = KAFKA_POLICY_VIOLATION;
    response->error_code = error;
    if (error) return;
    response->issue_timestamp_ms = token.issue_ms = wall_ms;
    response->max_timestamp_ms = token.max_ms =
        token_time_after(control, CONFIG_DELEGATION_TOKEN_MAX_LIFETIME_MS, request->max_lifetime_ms, wall_ms);
    response->expiry_timestamp_ms = token.expiry_ms =
        min_i64(token.max_ms, token_time_after(control, CONFIG_DELEGATION_TOKEN_EXPIRY_TIME_MS, 0, wall_ms));
    response->hmac = mint_token(control, &token);
    response->token_id = slice_str(token.id);
    records_add_token(control->records, &token);
    records_cut(control->records);
}

/* ---- RenewDelegationToken, ExpireDelegationToken ---- */

static enum kafka_error find_own_token(const struct control *control, struct slice hmac, const Skiff__TokenRecord **found)
{
    enum kafka_error error = token_check_request(control->settings->file, control->access);
    if (error) return error;
    struct digest fingerprint = crypto_hash(DIGEST_SHA256, hmac);
    MAP_FOR_EACH (&control->image->tokens, const Skiff__TokenRecord, token) {
        if (!token_has_fingerprint(token, &fingerprint)) continue;
        *found = token;
        return token_has_party(token, control->access->principal) ? KAFKA_NONE : KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH;
    }
    return KAFKA_DELEGATION_TOKEN_NOT_FOUND;
}

static enum kafka_error move_token_expiry(struct control *control, const Skiff__TokenRecord *token, int64_t wall_ms, int64_t *expiry_ms)
{
    Skiff__TokenRecord changed = *token;
    if (token->expiry_ms < wall_ms) return KAFKA_DELEGATION_TOKEN_EXPIRED;
    changed.expiry_ms = *expiry_ms = min_i64(*expiry_ms, token->max_ms);
    records_add_token(control->records, &changed);
    return KAFKA_NONE;
}

const char *token_renew(struct control *control, int64_t wall_ms, const struct renew_delegation_token_request *request,
                        struct renew_delegation_token_response *response)
{
    const Skiff__TokenRecord *token = NULL;
    enum kafka_error error = find_own_token(control, request->hmac, &token);
    int64_t expiry_ms = error ? -1 : token_time_after(control, CONFIG_DELEGATION_TOKEN_EXPIRY_TIME_MS, request->renew_period_ms, wall_ms);
    if (!error) error = move_token_expiry(control, token, wall_ms, &expiry_ms);
    *response = (struct renew_delegation_token_response){.error_code = error, .expiry_timestamp_ms = error ? -1 : expiry_ms};
    records_cut(control->records);
    return error ? NULL : token->id;
}

const char *token_expire(struct control *control, int64_t wall_ms, const struct expire_delegation_token_request *request,
                         struct expire_delegation_token_response *response)
{
    const Skiff__TokenRecord *token = NULL;
    enum kafka_error error = find_own_token(control, request->hmac, &token);
    /* Unlike in Kafka: tokens have a limit here, so the operator must be able to make room. */
    if (error == KAFKA_DELEGATION_TOKEN_OWNER_MISMATCH && control->access->is_super_user && request->expiry_time_period_ms < 0)
        error = KAFKA_NONE;
    ASSERT(error || token);
    int64_t expiry_ms = saturating_add_i64(wall_ms, max_i64(request->expiry_time_period_ms, 0));
    if (!error && request->expiry_time_period_ms < 0)
        remove_token(control, token);
    else if (!error)
        error = move_token_expiry(control, token, wall_ms, &expiry_ms);
    *response = (struct expire_delegation_token_response){.error_code = error, .expiry_timestamp_ms = error ? -1 : expiry_ms};
    records_cut(control->records);
    return error ? NULL : token->id;
}

/* ---- DescribeDelegationToken ---- */
