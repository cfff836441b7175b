/* The credentials of the probing user: the admin changes them, and the visitor logs in with valid, revoked and wrong ones. */
#include "common/base64.h"
#include "controller/metadata/tokens.h"
#include "tests/sim/features/security/acls.h"

#include <stdio.h>

#define PASSWORDS        2 /* the number of a password is added to its iterations, where DescribeUserScramCredentials shows it */
#define TOKENS_ASKED_MAX (OBJECT_FIELDS / 3) /* a repeated request makes one more */
#define ALWAYS           UINT32_MAX
#define USER_TYPE        SLICE_LITERAL("User")

enum token_state { TOKEN_UNUSED, TOKEN_RENEWED, TOKEN_SHORTENED, TOKEN_REMOVED };
static const char *const passwords[PASSWORDS + 1] = {NULL, PLAIN_PASSWORD "1", PLAIN_PASSWORD "2"};

/* ---- the model ---- */

static uint32_t find_token(const struct acls *acls, struct slice id)
{
    uint32_t field = 0;
    while (field < acls->token_count && !slice_equal_str(id, acls->token_ids[field])) field++;
    ASSERT(field < OBJECT_FIELDS);
    return field;
}

void acls_read_credentials(struct acls *acls, const struct image *image, struct object_state *states)
{
    for (int mechanism = SCRAM_SHA_256; mechanism <= SCRAM_SHA_512; mechanism++) {
        const Skiff__ScramRecord *stored = image_scram_user(image, mechanism, SLICE_LITERAL(PROBING_USER));
        if (stored) states[OBJECT_PASSWORDS].fields[mechanism] = (uint8_t)(stored->iterations - SCRAM_ITERATIONS_MIN);
    }
    memset(states[OBJECT_TOKENS].fields, TOKEN_REMOVED, acls->token_count);
    MAP_FOR_EACH (&image->tokens, const Skiff__TokenRecord, token) {
        const uint32_t field = find_token(acls, slice_str(token->id));
        if (field == acls->token_count) (void)snprintf(acls->token_ids[acls->token_count++], UUID_TEXT_SIZE, "%s", token->id);
        states[OBJECT_TOKENS].fields[field] = token->expiry_ms == token->max_ms ? TOKEN_RENEWED : TOKEN_SHORTENED;
    }
}

static bool is_token_live(uint8_t state) { return state == TOKEN_RENEWED || state == TOKEN_SHORTENED; }

/* The argument is the mechanism. */
static enum kafka_error password_rule(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    return before->fields[change->argument] || after->fields[change->argument] ? KAFKA_NONE : KAFKA_RESOURCE_NOT_FOUND;
}

static enum kafka_error new_token_rule(const struct object_change *, const struct object_state *before, struct object_state *after)
{
    after->fields[strnlen((const char *)before->fields, OBJECT_FIELDS - 1)] = TOKEN_RENEWED;
    return KAFKA_NONE;
}

/* The argument is the token. */
static enum kafka_error live_token_rule(const struct object_change *change, const struct object_state *before, struct object_state *)
{
    return is_token_live(before->fields[change->argument]) ? KAFKA_NONE : KAFKA_DELEGATION_TOKEN_NOT_FOUND;
}

/* ---- SCRAM users ---- */

void acls_alter_user(struct admin_session *session)
{
    const enum scram_mechanism mechanism = session_one_in(session, 2) ? SCRAM_SHA_256 : SCRAM_SHA_512;
    const uint32_t number = session_draw(session, PASSWORDS + 1);
    const struct slice name = SLICE_LITERAL(PROBING_USER), salt = SLICE_LITERAL("salt");
    const int32_t iterations = SCRAM_ITERATIONS_MIN + (int32_t)number;
    const struct digest salted = crypto_pbkdf2(scram_digest(mechanism), slice_str(passwords[number]), salt, iterations);
    struct alter_user_scram_credentials_request_deletions deletion = {name, (int8_t)mechanism};
    struct alter_user_scram_credentials_request_upsertions upsertion = {name, (int8_t)mechanism, iterations, salt, digest_slice(&salted)};
    struct alter_user_scram_credentials_request request = {&deletion, number == 0, &upsertion, number > 0};
    struct object_change change = {OBJECT_PASSWORDS, .rule = password_rule, .argument = mechanism};
    change_set(&change, mechanism, number);
    if (number > 0 && session_one_in(session, 5)) {
        switch (session_draw(session, 4)) {
        case 0: upsertion.iterations = 1; break;
        case 1: upsertion.salt.n = 0; break;
        case 2: upsertion.name.n = 0; break;
        default: request.deletions_count = 1;
        }
        change.refusal = request.deletions_count ? KAFKA_DUPLICATE_RESOURCE : KAFKA_UNACCEPTABLE_CREDENTIAL;
    }
    session_change(session, API_ALTER_USER_SCRAM_CREDENTIALS, 0, &request, &change);
}

static void check_described_users(struct admin_session *session, int16_t, const void *message)
{
    const struct describe_user_scram_credentials_response *response = message;
    struct object_state seen = {0};
    for (int32_t u = 0; u < response->results_count; u++) {
        const struct describe_user_scram_credentials_response_results *user = &response->results[u];
        for (int32_t i = 0; i < user->credential_infos_count && slice_equal_str(user->user, PROBING_USER); i++)
            seen.fields[user->credential_infos[i].mechanism] = (uint8_t)(user->credential_infos[i].iterations - SCRAM_ITERATIONS_MIN);
    }
    session_saw(session, OBJECT_PASSWORDS, ALL_FIELDS, &seen);
}

void acls_describe_users(struct admin_session *session)
{
    struct describe_user_scram_credentials_request_users user = {.name = SLICE_LITERAL(PROBING_USER)};
    session_send(session, API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0,
                 &(struct describe_user_scram_credentials_request){.users = &user, .users_count = (int32_t)session_draw(session, 2)},
                 check_described_users);
}

/* ---- delegation tokens ---- */

static struct digest hmac_of_token(struct slice id) { return crypto_hmac(DIGEST_SHA512, SLICE_LITERAL(TOKEN_SECRET), id); }

void acls_alter_token(struct admin_session *session)
{
    const struct acls *acls = acls_of(session->cluster);
    const uint32_t token = session_draw(session, acls->token_count + 1), state = TOKEN_RENEWED + session_draw(session, 3);
    const struct digest hmac = hmac_of_token(slice_str(acls->token_ids[token]));
    struct object_change change = {OBJECT_TOKENS, .rule = live_token_rule, .argument = token};
    change_set(&change, token, state);
    if (token == acls->token_count) {
        struct create_delegation_token_request_renewers renewer = {USER_TYPE, SLICE_LITERAL("bob")};
        const struct create_delegation_token_request request = {USER_TYPE, SLICE_LITERAL(PROBING_USER), &renewer, 1, -1};
        if (token < TOKENS_ASKED_MAX)
            session_change(session, API_CREATE_DELEGATION_TOKEN, 3, &request,
                           &(struct object_change){OBJECT_TOKENS, .rule = new_token_rule});
    } else if (state == TOKEN_RENEWED) {
        session_change(session, API_RENEW_DELEGATION_TOKEN, 0, &(struct renew_delegation_token_request){digest_slice(&hmac), -1}, &change);
    } else {
        session_change(session, API_EXPIRE_DELEGATION_TOKEN, 0,
                       &(struct expire_delegation_token_request){digest_slice(&hmac), state == TOKEN_REMOVED ? -1 : YEAR_MS}, &change);
    }
}

static void check_described_tokens(struct admin_session *session, int16_t error, const void *message)
{
    const struct describe_delegation_token_response *response = message;
    uint32_t listed = 0;
    bool is_right = false;
    for (int32_t i = 0; i < response->tokens_count; i++) {
        const struct digest hmac = hmac_of_token(response->tokens[i].token_id);
        if (slice_equal(response->tokens[i].hmac, digest_slice(&hmac)))
            listed |= FIELD_BIT(find_token(acls_of(session->cluster), response->tokens[i].token_id));
    }
    VERSION_FOR_EACH (session->history, OBJECT_TOKENS, session->node_index, version) {
        uint32_t live = 0;
        for (int i = 0; i < OBJECT_FIELDS; i++) live |= is_token_live(version->state.fields[i]) ? FIELD_BIT(i) : 0;
        is_right |= live == listed;
    }
    session_demand(session, !error && is_right, "M-READ", "these are not the tokens");
}

void acls_describe_tokens(struct admin_session *session)
{
    struct describe_delegation_token_request_owners owner = {USER_TYPE, SLICE_LITERAL(PROBING_USER)};
    session_send(session, API_DESCRIBE_DELEGATION_TOKEN, 0,
                 &(struct describe_delegation_token_request){&owner, session_one_in(session, 2) ? 1 : -1}, check_described_tokens);
}

/* ---- OAUTHBEARER, with the signatures of programs/crypto_model.c ---- */

void acls_serve_issuer_keys(struct sim *sim, bool is_up)
{
    static const char keys[] = "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"kid\":\"known\",\"x\":\"a2V5\"}]}"; /* x is "key" */
    struct sim_document *document = sim_document_of(sim, JWKS_URL);
    (void)snprintf(document->body, sizeof document->body, "%s", is_up ? keys : "");
}

static struct slice draw_jwt(struct admin_session *session, struct arena *arena, bool is_valid)
{
    enum { UNSIGNED, UNKNOWN_KEY, WRONG_SIGNATURE, OTHER_ISSUER, OTHER_AUDIENCE, EXPIRED, VALID };
    const uint32_t kind = is_valid ? VALID : session_draw(session, VALID);
    const long long expiry_s = (env_wall_ms(session->dialer->env) + (kind == EXPIRED ? -YEAR_MS : YEAR_MS)) / 1000;
    const struct slice header = arena_printf(arena, "{\"alg\":\"%s\",\"kid\":\"%s\"}", kind == UNSIGNED ? "none" : "ES256",
                                             kind == UNKNOWN_KEY ? "other" : "known");
    const struct slice claims =
        arena_printf(arena, "{\"sub\":\"" PROBING_USER "\",\"iss\":\"%s\",\"aud\":\"%s\",\"exp\":%lld}",
                     kind == OTHER_ISSUER ? "other" : JWT_ISSUER, kind == OTHER_AUDIENCE ? "other" : JWT_AUDIENCE, expiry_s);
    const struct slice content =
        arena_printf(arena, "%s.%s", base64_encode(arena, BASE64_URL, header).p, base64_encode(arena, BASE64_URL, claims).p);
    const struct digest signature = crypto_hmac(DIGEST_SHA256, slice_str(kind == WRONG_SIGNATURE ? "other" : "key"), content);
    return arena_printf(arena, "%s.%s", content.p, base64_encode(arena, BASE64_URL, digest_slice(&signature)).p);
}

/* ---- logins ---- */

static void check_login(struct admin_session *session, bool is_accepted)
{
    struct acls *acls = acls_of(session->cluster);
    const struct credential *credential = &acls->credential;
    bool is_right = false;
    VERSION_FOR_EACH (session->history, credential->object, acls_oldest_index(session), version)
        is_right |= is_accepted == (credential->valid_values >> version->state.fields[credential->field] & 1);
    session_demand(session, is_right, "U-LOGIN", is_accepted ? "an invalid credential is accepted" : session->dialer->failure);
    session_demand(session, is_accepted || acls_is_refusal_audited(session, acls->refusal_audited_us), "U-AUDIT",
                   "the refused login has no line");
    ++*(is_accepted ? &acls->logins : &acls->refused_logins);
}

void acls_on_failed_visit(struct admin_session *session, enum err err)
{
    if (err == ERR_LOGIN) check_login(session, false);
}

static void check_visit(struct admin_session *session, int16_t error, const void *response)
{
    check_login(session, true);
    acls_check_probe(session, error, response);
}

/* Sets the rest of the login and when it is valid, and returns its password. */
static struct slice draw_credential(struct admin_session *session, struct sasl_login *login, struct arena *arena)
{
    struct acls *acls = acls_of(session->cluster);
    if (!scram_is_mechanism(login->mechanism)) {
        const bool is_valid = session_one_in(session, 2);
        acls->credential = (struct credential){.valid_values = is_valid ? ALWAYS : 0};
        return login->mechanism == SASL_PLAIN ? slice_str(is_valid ? PLAIN_PASSWORD : passwords[1]) : draw_jwt(session, arena, is_valid);
    }
    if (acls->token_count == 0 || session_one_in(session, 2)) {
        const uint32_t number = 1 + session_draw(session, PASSWORDS);
        acls->credential = (struct credential){OBJECT_PASSWORDS, login->mechanism, .valid_values = 1u << number};
        return slice_str(passwords[number]);
    }
    acls->credential = (struct credential){OBJECT_TOKENS, session_draw(session, acls->token_count),
                                           .valid_values = 1u << TOKEN_RENEWED | 1u << TOKEN_SHORTENED};
    login->user = acls->token_ids[acls->credential.field];
    login->is_token = true;
    const struct digest hmac = hmac_of_token(slice_str(login->user));
    return base64_encode(arena, BASE64_PADDED, digest_slice(&hmac));
}

void acls_visit(struct admin_session *session)
{
    struct acls *acls = acls_of(session->cluster);
    struct sasl_login *login = &session->dialer->login;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    *login = (struct sasl_login){session_draw(session, acls->has_oauth ? SASL_GSSAPI : SASL_OAUTHBEARER), PROBING_USER,
                                 .password = acls->credential.password};
    const struct slice password = draw_credential(session, login, &arena);
    (void)snprintf(acls->credential.password, sizeof acls->credential.password, "%.*s", SLICE_ARG(password));
    arena_deinit(&arena);
    acls_probe(session);
    session->check = check_visit;
}
