#include "broker/http/login_check.h"

#include "common/config/console_door.h"
#include "common/mem.h"
#include "controller/metadata/features.h"
#include "proto/net/gate.h"
#include "proto/pb.h"

#include <stdio.h>

#define SCRAM_MECHANISMS 2

static const struct login_verdict ADMITTED = {HTTP_OK, NULL};
static const struct login_verdict NOT_READY = {HTTP_UNAVAILABLE,
                                               "this node cannot check a login now: try again in a moment, or at another"};
static const struct login_verdict WRONG_PASSWORD = {HTTP_UNAUTHORIZED, "the name or the password is wrong"};
static const struct login_verdict OLD_PASSWORD = {HTTP_UNAUTHORIZED, "the brokers no longer accept the password: log in again"};
static const struct login_verdict LOSES_ADDRESS = {
    HTTP_FORBIDDEN, "an ACL for this user names a host, and below skiff.version 9 brokers see the console's node in the visitor's place: "
                    "run skiff cluster upgrade, or allow it with admin.http.login.without=address"};

struct login_inquiry {
    struct site_node node;
    struct console_user user;
    struct login_verdict verdict;
    struct arena arena;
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

static bool is_plain_user(const struct sasl_rules *rules, const struct console_user *user)
{
    static const uint8_t NO_NONCE[SCRAM_RANDOM_BYTES];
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
    if (!inquiry->verdict.error) return;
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
        inquiry->user.account = crypto_hash(DIGEST_SHA256, account->stored_key);
    }
    return finish_login_inquiry(inquiry, user);
}

/* ---- whether it still holds ---- */

static bool has_same_account(const struct image *image, const struct console_user *user)
{
    if (user->account.size == 0) return true;
    const Skiff__ScramRecord *record = image_scram_user(image, (int)user->mechanism, slice_str(user->name));
    struct digest account = record ? crypto_hash(DIGEST_SHA256, pb_slice(record->stored_key)) : (struct digest){0};
    return secret_equal(digest_slice(&account), digest_slice(&user->account));
}

static bool has_acl_with_host(const struct authorizer *authorizer, struct slice principal)
{
    if (!authorizer->is_on || map_get(&authorizer->super_users, principal)) return false;
    MAP_FOR_EACH (&authorizer->image->acls.entries, const struct acl_entry, entry)
        if (!slice_equal_str(entry->acl.host, "*") &&
            (slice_equal(entry->acl.principal, principal) || slice_equal_str(entry->acl.principal, "User:*")))
            return true;
    return false;
}

/* On the controller's loop, which answers also while the broker's is held up. */
static void look_up_standing(void *subject)
{
    struct login_inquiry *inquiry = subject;
    struct console_user *user = &inquiry->user;
    const struct authorizer *authorizer = node_security_authorizer(controller_node_security(*inquiry->node.controller));
    uint32_t level = image_feature_level(authorizer->image, FEATURE_SKIFF);
    inquiry->verdict = ADMITTED;
    if (level == 0)
        inquiry->verdict = NOT_READY;
    else if (!has_same_account(authorizer->image, user))
        inquiry->verdict = OLD_PASSWORD;
    else if (level >= SKIFF_LEVEL_ACT_AS)
        secret_wipe(user->password, sizeof user->password);
    else if (!config_console_goes_without(inquiry->node.config, "address") &&
             has_acl_with_host(authorizer, arena_printf(&inquiry->arena, "User:%s", user->name)))
        inquiry->verdict = LOSES_ADDRESS;
}

struct login_verdict login_check_standing(const struct site_node *node, struct console_user *user)
{
    static const struct inquiry_type TYPE = {look_up_standing, destroy_login_inquiry};
    struct login_inquiry *inquiry = create_login_inquiry(node, user);
    return question_inquire(node->gate, node->controller_loop, &TYPE, inquiry) ? finish_login_inquiry(inquiry, user) : NOT_READY;
}
