#include "broker/cli/admin/config_users.h"

#include "broker/cli/command/table.h"
#include "common/str.h"
#include "proto/auth/sasl.h"

static bool is_user_subject(const struct quota_subject *subject)
{
    return subject->count == 1 && strcmp(subject->types[0], "user") == 0 && (!subject->names[0] || *subject->names[0]);
}

bool config_users_can_alter(const struct quota_subject *subject, const struct config_edit *edit)
{
    for (size_t i = 0; i < edit->keys.count; i++)
        if (!scram_is_mechanism(sasl_mechanism_find(slice_str(edit->keys.at[i])))) return false;
    return is_user_subject(subject);
}

/* "iterations=8192,password=secret", or only the password. */
static bool salt_given_password(struct tool *tool, const char *text, struct alter_user_scram_credentials_request_upsertions *upsertion)
{
    struct env *env = client_env(tool->client);
    uint64_t random[] = {env_random64(env), env_random64(env), env_random64(env)};
    struct scram_user user = {.mechanism = (enum scram_mechanism)upsertion->mechanism};
    struct slice rest = slice_str(text), first = SLICE_NULL;
    const size_t iterations_at = strlen("iterations="), password_at = strlen("password=");
    int64_t iterations = SCRAM_ITERATIONS_MIN;
    if (strncmp(text, "iterations=", iterations_at) == 0 && str_split(&rest, ',', &first) &&
        (!str_parse_i64(slice_make(first.p + iterations_at, first.n - iterations_at), &iterations) || iterations < SCRAM_ITERATIONS_MIN ||
         iterations > SCRAM_ITERATIONS_MAX))
        return TOOL_FAIL(tool, "iterations takes %d to %d", SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX);
    if (rest.n <= password_at || memcmp(rest.p, "password=", password_at) != 0)
        return TOOL_FAIL(tool, "write %s=[password=SECRET], or [iterations=8192,password=SECRET]", scram_name(user.mechanism));
    if (!crypto_load()) return TOOL_FAIL(tool, "%s", CRYPTO_MISSING);
    user.iterations = (int32_t)iterations;
    user.password = slice_make(rest.p + password_at, rest.n - password_at);
    scram_salt_user(&user, (const uint8_t *)random, tool->arena);
    upsertion->iterations = user.iterations;
    upsertion->salt = user.salt;
    upsertion->salted_password = user.salted_password;
    return true;
}

static bool alter_one_password(struct tool *tool, const char *name, int8_t mechanism, const char *text)
{
    struct alter_user_scram_credentials_request_upsertions credential = {.name = slice_str(name), .mechanism = mechanism};
    if (text && !salt_given_password(tool, text, &credential)) return false;
    return TOOL_ASK(tool, admin_alter_user(tool->client, CLIENT_ANY_NODE, &credential));
}

/* A request may name a user only once. */
bool config_users_alter(struct tool *tool, const char *name, const struct config_edit *edit)
{
    bool is_good = tool_connect(tool);
    for (size_t i = 0; is_good && i < edit->keys.count; i++)
        is_good = alter_one_password(tool, name, (int8_t)sasl_mechanism_find(slice_str(edit->keys.at[i])), edit->values.at[i]);
    return is_good;
}

void config_users_settle_tokens(struct tool *tool, const char *name, bool expires)
{
    struct describe_delegation_token_response *answer = NULL;
    enum kafka_error error = admin_describe_tokens(tool->client, CLIENT_ANY_NODE, slice_str(name), &answer);
    int32_t owned = 0, expired = 0;
    for (int32_t i = 0; !error && i < answer->tokens_count; i++) {
        if (!slice_equal_str(answer->tokens[i].principal_name, name)) continue;
        owned++;
        expired += expires && !admin_expire_token(tool->client, CLIENT_ANY_NODE, answer->tokens[i].hmac);
    }
    if (expired) cli_note(&tool->command, "expired %d delegation token(s) of %s", expired, name);
    if (owned > expired)
        cli_note(&tool->command, "%d delegation token(s) of %s stay valid: expire them with Kafka's kafka-delegation-tokens.sh",
                 owned - expired, name);
    else if (expires && !owned && error != KAFKA_DELEGATION_TOKEN_AUTH_DISABLED)
        cli_note(&tool->command,
                 "if %s has delegation tokens that you may not see, they stay valid; a super user who has logged in sees all", name);
}

static void print_user_passwords(struct tool *tool, const struct describe_user_scram_credentials_response_results *user)
{
    struct names all = {.arena = tool->arena};
    if (tool->is_json) {
        json_begin_object(&tool->json, NULL);
        json_put_text(&tool->json, "user", user->user);
        json_begin_object(&tool->json, "configs");
    }
    for (int32_t i = 0; i < user->credential_infos_count; i++) {
        const char *mechanism = scram_name((enum scram_mechanism)user->credential_infos[i].mechanism);
        struct slice value = arena_printf(tool->arena, "iterations=%d", user->credential_infos[i].iterations);
        NAMES_ADD(&all, "%s=%s", mechanism, value.p);
        if (tool->is_json) json_put_text(&tool->json, mechanism, value);
    }
    while (tool->json.depth) json_end(&tool->json);
    tool_print(tool, "SCRAM credential configs for user-principal '%.*s' are %s\n", SLICE_ARG(table_printable(tool->arena, user->user)),
               names_join(&all, ", "));
}

const struct describe_user_scram_credentials_response *config_users_read(struct tool *tool, const char *name)
{
    struct describe_user_scram_credentials_request_users user = {.name = slice_str(name)};
    struct describe_user_scram_credentials_response *answer;
    return TOOL_ASK(tool, admin_describe_users(tool->client, CLIENT_ANY_NODE, name ? &user : NULL, false, &answer)) ? answer : NULL;
}

bool config_users_describe(struct tool *tool, const struct quota_subject *subject)
{
    if (!is_user_subject(subject)) return true;
    const struct describe_user_scram_credentials_response *answer = config_users_read(tool, subject->names[0]);
    if (!answer) return false;
    for (int32_t i = 0; i < answer->results_count; i++)
        if (!answer->results[i].error_code) print_user_passwords(tool, &answer->results[i]);
    return true;
}
