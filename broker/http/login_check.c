#include "broker/http/login_check.h"

#include "common/mem.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/metadata/features.h"
#include "proto/net/gate.h"
#include "proto/pb.h"

#include <stdarg.h>
#include <stdio.h>
#include <uv.h>

#define SCRAM_MECHANISMS 2
#define KEYS_WAIT_MS     5000
#define KEYS_PAUSE_MS    50

static const struct login_verdict ADMITTED = {HTTP_OK, ""};
static const struct login_verdict NOT_READY = {HTTP_UNAVAILABLE,
                                               "this node cannot check a login now: try again in a moment, or at another"};
static const struct login_verdict WRONG_PASSWORD = {HTTP_UNAUTHORIZED, "the name or the password is wrong"};
static const struct login_verdict OLD_PASSWORD = {HTTP_UNAUTHORIZED, "the brokers no longer accept the password: log in again"};
static const struct login_verdict NEW_TRUSTSTORE = {
    HTTP_FORBIDDEN, "the listener's truststore has been changed in the running node, and the console's has not: put it into the node's "
                    "config file, and restart the node"};
static const uint8_t NO_NONCE[SCRAM_RANDOM_BYTES];

struct login_verdict login_refuse(enum http_status status, const char *format, ...)
{
    struct login_verdict verdict = {status, ""};
    STR_FORMAT_ARGUMENTS(verdict.error, format);
    return verdict;
}

struct login_inquiry {
    struct site_node node;
    struct console_user user;
    struct login_verdict verdict;
    struct arena arena;
    struct slice proof; /* a subject, or the message with a token */
    int64_t expiry_ms;
    struct scram_account accounts[SCRAM_MECHANISMS]; /* iterations 0: the listener lacks the mechanism */
};

static struct login_inquiry *create_login_inquiry(const struct site_node *node, const struct console_user *user)
{
    struct login_inquiry *inquiry = mem_alloc(sizeof *inquiry);
    inquiry->node = *node;
    inquiry->user = *user;
    arena_init(&inquiry->arena, SIZE_MAX);
    return inquiry;
}

static void destroy_login_inquiry(void *subject)
{
    struct login_inquiry *inquiry = subject;
    secret_wipe(&inquiry->user, sizeof inquiry->user);
    arena_deinit(&inquiry->arena);
    mem_free(inquiry);
}

static struct login_verdict finish_login_inquiry(struct login_inquiry *inquiry, struct console_user *user)
{
    struct login_verdict verdict = inquiry->verdict;
    *user = inquiry->user;
    destroy_login_inquiry(inquiry);
    return verdict;
}

/* ---- a password ---- */

/* A token of the catalog shows this. Without the key, its holder could test guesses at the password. */
static struct digest hash_scram_account(const struct site_node *node, struct slice stored_key)
{
    return crypto_hmac(DIGEST_SHA256, digest_slice(&node->login_key->secret), stored_key);
}

static bool is_plain_user(const struct sasl_rules *rules, const struct console_user *user)
{
    char message[PAGE_USER_MAX + CONSOLE_PASSWORD_MAX + 3];
    struct sasl_server server;
    struct slice reply;
    int size = snprintf(message, sizeof message, "%c%s%c%s", 0, user->name, 0, user->password);
    sasl_server_init(&server, rules, SASL_PLAIN, NO_NONCE);
    bool is_known =
        rules->is_enabled[SASL_PLAIN] && sasl_server_step(&server, slice_make(message, (size_t)size), 0, &reply) == SASL_ACCEPTED;
    sasl_server_deinit(&server);
    secret_wipe(message, sizeof message);
    return is_known;
}

/* The password of an unknown user is salted, too: otherwise the time of a refusal would tell who exists. */
static void copy_scram_account(struct login_inquiry *inquiry, const struct sasl_rules *rules, enum scram_mechanism mechanism)
{
    struct scram_account found = {0};
    if (!rules->is_enabled[mechanism]) return;
    enum sasl_verdict verdict = rules->find_account(rules->user, mechanism, slice_str(inquiry->user.name), false, &found);
    if (verdict == SASL_UNDECIDED) inquiry->verdict = NOT_READY;
    inquiry->accounts[mechanism - 1] = verdict != SASL_ACCEPTED
                                           ? (struct scram_account){.iterations = SCRAM_ITERATIONS_MIN}
                                           : (struct scram_account){.iterations = found.iterations,
                                                                    .salt = arena_copy(&inquiry->arena, found.salt),
                                                                    .stored_key = arena_copy(&inquiry->arena, found.stored_key)};
}

/* On the broker's loop. */
static void look_up_password(void *subject)
{
    struct login_inquiry *inquiry = subject;
    const struct sasl_rules *rules = node_security_gate(inquiry->node.broker_security, inquiry->user.listener->name)->sasl;
    inquiry->user.mechanism = SASL_PLAIN;
    inquiry->verdict = is_plain_user(rules, &inquiry->user) ? ADMITTED : WRONG_PASSWORD;
    if (!*inquiry->verdict.error) return;
    copy_scram_account(inquiry, rules, SCRAM_SHA_256);
    copy_scram_account(inquiry, rules, SCRAM_SHA_512);
}

struct login_verdict login_check_password(const struct site_node *node, struct console_user *user)
{
    static const struct inquiry_type TYPE = {look_up_password, destroy_login_inquiry};
    struct login_inquiry *inquiry = create_login_inquiry(node, user);
    if (!question_inquire(node->gate, node->broker_loop, &TYPE, inquiry)) return NOT_READY;
    for (enum scram_mechanism mechanism = SCRAM_SHA_256; mechanism <= SCRAM_SHA_512; mechanism++) {
        const struct scram_account *account = &inquiry->accounts[mechanism - 1];
        if (account->iterations == 0 || !scram_account_has_password(account, mechanism, slice_str(user->password))) continue;
        inquiry->verdict = ADMITTED;
        inquiry->user.mechanism = (enum sasl_mechanism)mechanism;
        inquiry->user.account = hash_scram_account(node, account->stored_key);
    }
    secret_wipe(inquiry->user.password, sizeof inquiry->user.password);
    return finish_login_inquiry(inquiry, user);
}

/* ---- a certificate or a token, on the broker's loop ---- */

static struct login_verdict admit_by_name(struct console_user *user, struct slice name)
{
    if (name.n == 0 || name.n > PAGE_USER_MAX || memchr(name.p, 0, name.n))
        return login_refuse(HTTP_UNAUTHORIZED, "the user's name has %zu bytes, and the console takes 1 to %d", name.n, PAGE_USER_MAX);
    (void)snprintf(user->name, sizeof user->name, "%.*s", SLICE_ARG(name));
    return ADMITTED;
}

static void look_up_subject(void *subject)
{
    struct login_inquiry *inquiry = subject;
    const struct gate *gate = node_security_gate(inquiry->node.broker_security, inquiry->user.listener->name);
    char *name = principal_rules_apply(gate->principal_rules, (const char *)inquiry->proof.p);
    inquiry->verdict = name ? admit_by_name(&inquiry->user, slice_str(name))
                            : login_refuse(HTTP_UNAUTHORIZED, "none of ssl.principal.mapping.rules makes a name of %s", inquiry->proof.p);
    mem_free(name);
}

struct login_verdict login_check_certificate(const struct site_node *node, const char *subject, struct console_user *user)
{
    static const struct inquiry_type TYPE = {look_up_subject, destroy_login_inquiry};
    struct login_inquiry *inquiry = create_login_inquiry(node, user);
    inquiry->proof = arena_printf(&inquiry->arena, "%s", subject);
    inquiry->user.subject = crypto_hash(DIGEST_SHA256, inquiry->proof);
    return question_inquire(node->gate, node->broker_loop, &TYPE, inquiry) ? finish_login_inquiry(inquiry, user) : NOT_READY;
}

static void look_up_token(void *subject)
{
    struct login_inquiry *inquiry = subject;
    const char *listener = inquiry->user.listener->name;
    struct sasl_server server;
    struct slice reply;
    sasl_server_init(&server, node_security_gate(inquiry->node.broker_security, listener)->sasl, SASL_OAUTHBEARER, NO_NONCE);
    enum sasl_verdict verdict = sasl_server_step(&server, inquiry->proof, env_wall_ms(inquiry->node.broker_loop), &reply);
    inquiry->expiry_ms = server.expiry_ms;
    inquiry->user.mechanism = SASL_OAUTHBEARER;
    if (verdict == SASL_ACCEPTED)
        inquiry->verdict = admit_by_name(&inquiry->user, server.user);
    else if (verdict == SASL_UNDECIDED)
        inquiry->verdict = NOT_READY;
    else
        inquiry->verdict = login_refuse(HTTP_UNAUTHORIZED, "listener %s refuses the issuer's access token: %s", listener, server.wrong);
    sasl_server_deinit(&server);
}

static struct login_verdict check_token_once(const struct site_node *node, const char *token, struct console_user *user, int64_t *expiry_ms)
{
    static const struct inquiry_type TYPE = {look_up_token, destroy_login_inquiry};
    struct login_inquiry *inquiry = create_login_inquiry(node, user);
    inquiry->proof = arena_printf(&inquiry->arena, "n,,\1auth=Bearer %s\1\1", token);
    if (!question_inquire(node->gate, node->broker_loop, &TYPE, inquiry)) return NOT_READY;
    *expiry_ms = inquiry->expiry_ms;
    return finish_login_inquiry(inquiry, user);
}

/* A token with a new key makes the listener fetch the issuer's keys. The user cannot try again, because a code is good only once. */
struct login_verdict login_check_token(const struct site_node *node, const char *token, struct console_user *user, int64_t *expiry_ms)
{
    for (int64_t until_ms = admin_now_ms() + KEYS_WAIT_MS;; uv_sleep(KEYS_PAUSE_MS)) {
        struct login_verdict verdict = check_token_once(node, token, user, expiry_ms);
        if (verdict.status != HTTP_UNAVAILABLE || admin_now_ms() >= until_ms || gate_is_closed(node->gate)) return verdict;
    }
}

/* ---- whether it still holds ---- */

static bool has_same_account(const struct site_node *node, const struct image *image, const struct console_user *user)
{
    if (user->account.size == 0 || MUTANT("http_session_outlives_password")) return true;
    const Skiff__ScramRecord *record = image_scram_user(image, (int)user->mechanism, slice_str(user->name));
    struct digest account = record ? hash_scram_account(node, pb_slice(record->stored_key)) : (struct digest){0};
    return secret_equal(digest_slice(&account), digest_slice(&user->account));
}

/* On the controller's loop, which answers also while the broker's is held up. */
static void look_up_standing(void *subject)
{
    struct login_inquiry *inquiry = subject;
    struct console_user *user = &inquiry->user;
    struct node_security *security = controller_node_security(*inquiry->node.controller);
    const struct authorizer *authorizer = node_security_authorizer(security);
    inquiry->verdict = ADMITTED;
    if (image_feature_level(authorizer->image, FEATURE_SKIFF) < SKIFF_LEVEL_MIN || (user->is_of_catalog && !authorizer->is_loaded))
        inquiry->verdict = NOT_READY;
    else if (!has_same_account(&inquiry->node, authorizer->image, user))
        inquiry->verdict = OLD_PASSWORD;
    else if (user->relies_on_certificate && node_security_has_new_truststore(security, user->listener->name))
        inquiry->verdict = NEW_TRUSTSTORE;
}

struct login_verdict login_check_standing(const struct site_node *node, struct console_user *user)
{
    static const struct inquiry_type TYPE = {look_up_standing, destroy_login_inquiry};
    struct login_inquiry *inquiry = create_login_inquiry(node, user);
    return question_inquire(node->gate, node->controller_loop, &TYPE, inquiry) ? finish_login_inquiry(inquiry, user) : NOT_READY;
}
