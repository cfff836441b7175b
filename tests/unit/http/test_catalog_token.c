/* The signed tokens of the table catalog (broker/http/catalog_token.h). */
#include "broker/http/catalog_token.h"
#include "common/base64.h"
#include "tests/support/suite.h"

#define ISSUED_S 1000

static struct config config;
static struct arena arena;
static const struct listener_config listener = {.name = "CLIENT"};
static const struct login_key key = {.secret = {.size = 1}};
static const struct site_node node = {.config = &config, .login_key = &key};
static struct slice token;

static void issue_token(void)
{
    const struct console_user ann = {.name = "ann", .listener = &listener, .mechanism = SASL_SCRAM_SHA_512};
    ck_assert(crypto_load());
    config_init(&config, NULL, NULL);
    arena_init(&arena, SIZE_MAX);
    token = catalog_token_write(&node, &ann, ISSUED_S, &arena);
}

static void drop_token(void)
{
    arena_deinit(&arena);
    config_deinit(&config);
}

static bool is_taken(struct slice text, int64_t now_s)
{
    struct console_user user;
    return catalog_token_read(&node, &(struct console_door){.listener = &listener}, text, now_s, &user);
}

START_TEST(a_token_ends_with_its_lifetime)
{
    ck_assert(is_taken(token, ISSUED_S + CATALOG_TOKEN_LIFETIME_S - 1));
    ck_assert(!is_taken(token, ISSUED_S + CATALOG_TOKEN_LIFETIME_S));
}
END_TEST

START_TEST(no_byte_of_a_token_can_be_changed)
{
    struct slice bytes = base64_decode(&arena, BASE64_URL, token);
    ck_assert(is_taken(base64_encode(&arena, BASE64_URL, bytes), ISSUED_S));
    for (size_t i = 0; i < bytes.n; i++) {
        uint8_t *changed = memcpy(arena_alloc(&arena, bytes.n), bytes.p, bytes.n);
        changed[i] ^= 1;
        ck_assert_msg(!is_taken(base64_encode(&arena, BASE64_URL, slice_make(changed, bytes.n)), ISSUED_S), "byte %zu", i);
    }
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_token_ends_with_its_lifetime), TEST(no_byte_of_a_token_can_be_changed)};
    return check_main("catalog_token", tests, COUNT_OF(tests), issue_token, drop_token);
}
