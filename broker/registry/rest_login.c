/* Who a visitor is. The listener's users are those of SASL, and each request names one: with Basic a user of PLAIN or SCRAM, with Bearer a
 * token of OAUTHBEARER. Without SASL the principal comes from the client's certificate. A console sends a ticket. See rest_internal.h. */
#include "broker/registry/rest_internal.h"
#include "common/base64.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/security/act_as.h"

#include <stdio.h>
#include <strings.h>

#define ANONYMOUS        "User:ANONYMOUS"
#define SCRAM_MECHANISMS 2
#define WRONG_PASSWORD   "the name or the password is wrong"
#define OTHER_USERS                                                                                                                        \
    "This registry has other users, mechanisms or trust than your login at the console: give it the same, or allow all users of the "      \
    "console with admin.http.login.without=registry."

/* ---- verdicts ---- */

static void admit_visitor(struct rest_visit *visit, const char *prefix, struct slice name)
{
    size_t size = strlen(prefix) + name.n + 1;
    char *principal = mem_alloc(size);
    (void)snprintf(principal, size, "%s%.*s", prefix, SLICE_ARG(name));
    if (strcmp(principal, ANONYMOUS) != 0) visit->pool_user = pool_user_of(slice_str(principal));
    if (visit->is_head_only) {
        mem_free(principal);
        rest_http_give_back(visit);
        return;
    }
    visit->rest->numbers.logins++;
    visit->principal = principal;
    rest_queue_add(visit);
}

static void note_refused_visitor(struct rest *rest, const char *peer, struct slice user, const char *reason)
{
    rest->numbers.refused_logins++;
    audit_stranger(&rest->authorizer->audit, peer, REST_LISTENER_NAME, user, reason);
    log_line_limited(env_logger(rest->env), &rest->refusals, env_now_us(rest->env), "refused logins", "registry",
                     "the client at %s is refused: %s", peer, reason);
    rest_publish(rest);
}

void rest_on_tls_refused(void *rest, const char *peer, struct slice reason)
{
    char text[TLS_REASON_MAX];
    (void)snprintf(text, sizeof text, "%.*s", SLICE_ARG(reason));
    note_refused_visitor(rest, peer, SLICE_NULL, text);
}

static void on_refusal_delay(struct env_timer *timer, int64_t) { rest_http_give_back(CONTAINER_OF(timer, struct rest_visit, delay)); }

/* The answer does not tell whether the user exists. */
static void refuse_visitor(struct rest_visit *visit, struct slice user, const char *reason)
{
    struct rest *rest = visit->rest;
    note_refused_visitor(rest, visit->peer, user, reason);
    registry_refuse(&visit->answer, REGISTRY_NOT_LOGGED_IN,
                    "The login has failed: check the name and the password, the token or the certificate.");
    env_timer_init(&visit->delay, on_refusal_delay);
    env_timer_set(rest->env, &visit->delay, env_now_us(rest->env) + rest->gate->failure_delay_ms * 1000);
}

static void turn_visitor_away(struct rest_visit *visit, enum registry_error error, const char *message)
{
    registry_refuse(&visit->answer, error, "%s", message);
    rest_http_give_back(visit);
}

/* ---- the users of SCRAM ----
 *
 * Salting a password takes milliseconds, so another thread does it, and the loop remembers the right ones. What it remembers is a hash with
 * the account's key, which changes with the password.
 *
 * Those threads also check the batches of producers. So only one password is salted at a time, and addresses take turns. */

struct password_check {
    struct env_op op;
    struct list_node node; /* while it waits */
    struct rest_visit *visit;
    struct arena arena;
    struct slice user, password;
    struct scram_account accounts[SCRAM_MECHANISMS]; /* iterations 0: the mechanism is off */
    const struct scram_account *fitting;
};

static struct digest *find_known_password(struct rest *rest, const struct scram_account *account, struct slice password,
                                          struct digest *hash)
{
    *hash = crypto_hmac(DIGEST_SHA256, account->server_key, password);
    return &rest->known_passwords[map_hash(0, account->stored_key) % KNOWN_PASSWORDS];
}

static void salt_visitor_password(void *user)
{
    struct password_check *check = user;
    for (size_t i = 0; i < SCRAM_MECHANISMS; i++) {
        const struct scram_account *account = &check->accounts[i];
        if (account->iterations > 0 && scram_account_has_password(account, (enum scram_mechanism)(i + 1), check->password))
            check->fitting = account;
    }
}

static void drop_password_check(struct env_op *op)
{
    struct password_check *check = CONTAINER_OF(op, struct password_check, op);
    arena_deinit(&check->arena);
    mem_free(check);
}

void rest_drop_password_checks(struct rest *rest)
{
    for (struct list_node *node; (node = list_pop_front(&rest->password_checks));)
        drop_password_check(&CONTAINER_OF(node, struct password_check, node)->op);
}

static void salt_next_password(struct rest *rest)
{
    struct list_node *node = list_pop_front(&rest->password_checks);
    rest->is_salting = node != NULL;
    if (!node) return;
    struct password_check *check = CONTAINER_OF(node, struct password_check, node);
    env_work(rest->env, &check->op, salt_visitor_password, check);
}

static void put_checks_of_peer_last(struct rest *rest, const char *peer)
{
    struct list own;
    list_init(&own);
    LIST_FOR_EACH (&rest->password_checks, node) {
        if (strcmp(CONTAINER_OF(node, struct password_check, node)->visit->peer, peer) != 0) continue;
        list_remove(node);
        list_push_back(&own, node);
    }
    for (struct list_node *node; (node = list_pop_front(&own));) list_push_back(&rest->password_checks, node);
}

static void end_password_check(struct password_check *check)
{
    struct digest hash;
    if (check->fitting) {
        struct digest *known = find_known_password(check->visit->rest, check->fitting, check->password, &hash);
        *known = hash;
        admit_visitor(check->visit, "User:", check->user);
    } else {
        refuse_visitor(check->visit, check->user, WRONG_PASSWORD);
    }
    drop_password_check(&check->op);
}

static void on_password_checked(struct env_op *op, enum err, int64_t)
{
    struct password_check *check = CONTAINER_OF(op, struct password_check, op);
    put_checks_of_peer_last(check->visit->rest, check->visit->peer);
    salt_next_password(check->visit->rest);
    end_password_check(check);
}

/* The password of an unknown user is salted, too: otherwise the time of a refusal would tell who exists. */
static void take_scram_account(struct password_check *check, enum scram_mechanism mechanism)
{
    struct rest *rest = check->visit->rest;
    const struct sasl_rules *rules = rest->gate->sasl;
    struct scram_account found = {0}, *kept = &check->accounts[mechanism - 1];
    struct digest hash;
    if (!rules->is_enabled[mechanism]) return;
    *kept = (struct scram_account){.iterations = SCRAM_ITERATIONS_MIN};
    if (rules->find_account(rules->user, mechanism, check->user, false, &found) != SASL_ACCEPTED) return;
    *kept = (struct scram_account){.iterations = found.iterations,
                                   .salt = arena_copy(&check->arena, found.salt),
                                   .stored_key = arena_copy(&check->arena, found.stored_key),
                                   .server_key = arena_copy(&check->arena, found.server_key)};
    const struct digest *known = find_known_password(rest, kept, check->password, &hash);
    if (secret_equal(digest_slice(known), digest_slice(&hash))) check->fitting = kept;
}

static void check_scram_password(struct rest_visit *visit, struct slice user, struct slice password)
{
    struct password_check *check = mem_alloc(sizeof *check);
    check->op = (struct env_op){.done = on_password_checked, .dropped = drop_password_check};
    check->visit = visit;
    arena_init(&check->arena, SIZE_MAX);
    check->user = arena_copy(&check->arena, user);
    check->password = arena_copy(&check->arena, password);
    take_scram_account(check, SCRAM_SHA_256);
    take_scram_account(check, SCRAM_SHA_512);
    if (check->fitting) {
        end_password_check(check);
        return;
    }
    list_push_back(&visit->rest->password_checks, &check->node);
    if (!visit->rest->is_salting) salt_next_password(visit->rest);
}

/* ---- the header ---- */

static enum sasl_verdict step_visitor_login(const struct rest *rest, struct sasl_server *server, struct slice message)
{
    struct slice reply;
    server->wrong = NULL;
    if (rest->gate->sasl->is_enabled[server->mechanism]) return sasl_server_step(server, message, env_wall_ms(rest->env), &reply);
    server->wrong = "its mechanism is not in sasl.enabled.mechanisms";
    return SASL_REFUSED;
}

static void log_in_with_password(struct rest_visit *visit, struct sasl_server *server, struct slice encoded)
{
    struct slice password = base64_decode(&server->arena, BASE64_PADDED, encoded), user;
    if (password.n == 0 || memchr(password.p, 0, password.n) || !str_split(&password, ':', &user) || user.n == 0 || password.n == 0) {
        refuse_visitor(visit, SLICE_NULL, "its header has no name and password");
        return;
    }
    struct slice message = arena_printf(&server->arena, "%c%.*s%c%.*s", 0, SLICE_ARG(user), 0, SLICE_ARG(password));
    if (step_visitor_login(visit->rest, server, message) == SASL_ACCEPTED)
        admit_visitor(visit, "", slice_str(server->principal));
    else
        check_scram_password(visit, user, password);
}

static void log_in_with_token(struct rest_visit *visit, struct sasl_server *server, struct slice token)
{
    enum sasl_verdict verdict =
        step_visitor_login(visit->rest, server, arena_printf(&server->arena, "n,,\1auth=Bearer %.*s\1\1", SLICE_ARG(token)));
    if (verdict == SASL_ACCEPTED)
        admit_visitor(visit, "", slice_str(server->principal));
    else if (verdict == SASL_UNDECIDED)
        turn_visitor_away(visit, REGISTRY_BUSY, "This node is fetching the keys of the token's issuer: try again in a moment.");
    else
        refuse_visitor(visit, server->user, server->wrong);
}

static void log_in_with_header(struct rest_visit *visit)
{
    static const uint8_t NO_NONCE[SCRAM_RANDOM_BYTES];
    const char *header = visit->authorization;
    struct slice credentials = str_trim(slice_str(header + strcspn(header, " ")));
    bool is_token = strncasecmp(header, "Bearer ", strlen("Bearer ")) == 0;
    struct sasl_server server;
    sasl_server_init(&server, visit->rest->gate->sasl, is_token ? SASL_OAUTHBEARER : SASL_PLAIN, NO_NONCE);
    if (is_token)
        log_in_with_token(visit, &server, credentials);
    else if (strncasecmp(header, "Basic ", strlen("Basic ")) == 0)
        log_in_with_password(visit, &server, credentials);
    else
        refuse_visitor(visit, SLICE_NULL, "its Authorization is neither Basic nor Bearer");
    sasl_server_deinit(&server);
}

static void log_in_with_certificate(struct rest_visit *visit)
{
    char *name = principal_rules_apply(visit->rest->gate->principal_rules, visit->certificate);
    if (name)
        admit_visitor(visit, "User:", slice_str(name));
    else
        refuse_visitor(visit, slice_str(visit->certificate), "none of ssl.principal.mapping.rules makes a name of it");
    mem_free(name);
}

static void log_in_with_ticket(struct rest_visit *visit)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    struct slice ticket = slice_str(visit->authorization + strlen(ACT_AS_TICKET_SCHEME));
    struct acting_user user = act_as_read_ticket(visit->rest->options.config, ticket, env_wall_ms(visit->rest->env), &arena);
    if (user.principal) (void)snprintf(visit->peer, sizeof visit->peer, "%s", user.address);
    if (!user.principal) {
        refuse_visitor(visit, SLICE_NULL, "its ticket is not of this node, or has expired");
    } else if (user.is_registry_user) {
        if (!visit->is_head_only) visit->via = mem_strdup(user.via);
        admit_visitor(visit, "", slice_str(user.principal));
    } else {
        note_refused_visitor(visit->rest, visit->peer, slice_str(user.principal + strlen("User:")),
                             "its login at the console is not one of the registry's");
        turn_visitor_away(visit, REGISTRY_NOT_LOGGED_IN, OTHER_USERS);
    }
}

void rest_log_in(struct rest_visit *visit)
{
    struct rest *rest = visit->rest;
    const struct gate *gate = rest->gate;
    bool has_sasl = gate && gate->sasl;
    if (!rest->authorizer->is_loaded || rest->is_image_broken) {
        turn_visitor_away(visit, REGISTRY_BUSY, "This node has not joined its cluster: try again in a moment, or ask another one.");
    } else if (gate && visit->authorization && str_begins_with(slice_str(visit->authorization), ACT_AS_TICKET_SCHEME)) {
        log_in_with_ticket(visit);
    } else if (has_sasl && visit->authorization) {
        log_in_with_header(visit);
    } else if (has_sasl && !gate->is_sasl_optional) {
        turn_visitor_away(visit, REGISTRY_NOT_LOGGED_IN,
                          "This registry requires a login: a name and a password (Basic), or a token (Bearer).");
    } else {
        rest->numbers.lenient_logins += has_sasl && !visit->is_head_only;
        if (gate && visit->certificate)
            log_in_with_certificate(visit);
        else
            admit_visitor(visit, "", SLICE_LITERAL(ANONYMOUS));
    }
}
