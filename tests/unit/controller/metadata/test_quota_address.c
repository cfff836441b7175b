/* Quotas of addresses: what is an address, and in which form it is kept. */
#include "common/ip_text.h"
#include "controller/control/quota_control.h"
#include "controller/metadata/describe.h"
#include "controller/metadata/quota.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

#include <arpa/inet.h>

/* As common/io does it with the address of a connection. */
static bool system_form(const char *text, char address[static IP_TEXT_MAX])
{
    struct in6_addr v6;
    struct in_addr v4;
    bool is_v4 = inet_pton(AF_INET, text, &v4) == 1;
    if (!is_v4 && inet_pton(AF_INET6, text, &v6) != 1) return false;
    if (!is_v4 && IN6_IS_ADDR_V4MAPPED(&v6)) memcpy(&v4, v6.s6_addr + 12, sizeof v4), is_v4 = true;
    return inet_ntop(is_v4 ? AF_INET : AF_INET6, is_v4 ? (const void *)&v4 : &v6, address, IP_TEXT_MAX) != NULL;
}

static void expect_same(const char *text)
{
    char ours[IP_TEXT_MAX] = "", theirs[IP_TEXT_MAX] = "";
    bool is_theirs = system_form(text, theirs);
    ck_assert_msg(ip_text_canonical(slice_str(text), ours) == is_theirs, "%s", text);
    if (is_theirs) ck_assert_str_eq(ours, theirs);
}

START_TEST(addresses_are_read_as_the_system_reads_them)
{
    static const char *const texts[] = {"1.2.3.4",
                                        "0.0.0.0",
                                        "255.255.255.255",
                                        "1.2.3",
                                        "1.2.3.4.5",
                                        "256.1.1.1",
                                        "01.2.3.4",
                                        "1.2.3.",
                                        "",
                                        "a",
                                        "localhost",
                                        "::",
                                        "::1",
                                        "1::",
                                        "1::2::3",
                                        "1:2:3:4:5:6:7:8",
                                        "1:2:3:4:5:6:7",
                                        ":1",
                                        "1:",
                                        "::ffff:1.2.3.4",
                                        "::1.2.3.4",
                                        "::1.2.3",
                                        "1.2.3.4::",
                                        "ABCD::00f",
                                        "12345::",
                                        "1:2:3:4:5:6:1.2.3.4",
                                        "1:2:3:4:5:6:7:1.2.3.4",
                                        "0:0:1::",
                                        "1:0:0:2:0:0:0:3",
                                        "1:0:2:3:4:5:6:7",
                                        "::2:3:4:5:6:7:8",
                                        "1::3:4:5:6:7:8",
                                        "fe80::1%lo",
                                        " ::1",
                                        "1.2.3.4 ",
                                        "g::"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) expect_same(texts[i]);
    struct prng prng;
    prng_init(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        static const char alphabet[] = "0001:::..fA9";
        char text[24];
        size_t n = (size_t)prng_below(&prng, sizeof text - 1);
        for (size_t k = 0; k < n; k++) text[k] = alphabet[prng_below(&prng, sizeof alphabet - 1)];
        text[n] = '\0';
        expect_same(text);
    }
}
END_TEST

static struct meta meta;
static void setup(void)
{
    struct cluster_defaults defaults = {.min_insync_replicas = 1};
    meta_init(&meta, 3);
    cluster_bootstrap(&meta.control, "cluster", &defaults); /* quotas need its features */
    meta_commit(&meta);
}
static void teardown(void) { meta_deinit(&meta); }

static char message[256];

static int16_t set(const char *address, double rate)
{
    struct alter_client_quotas_request_entity entity = {SLICE_LITERAL("ip"), slice_str(address)};
    struct alter_client_quotas_request_ops op = {.key = SLICE_LITERAL("connection_creation_rate"), .value = rate, .remove = rate == 0};
    struct alter_client_quotas_request_entries entry = {.entity = &entity, .entity_count = 1, .ops = &op, .ops_count = 1};
    struct alter_client_quotas_request request = {.entries = &entry, .entries_count = 1};
    struct alter_client_quotas_response response = {0};
    quota_alter(&meta.control, &request, &response);
    int16_t error = response.entries[0].error_code;
    (void)snprintf(message, sizeof message, "%.*s", SLICE_ARG(response.entries[0].error_message));
    meta_commit(&meta);
    return error;
}

START_TEST(a_quota_is_of_an_address)
{
    ck_assert_int_eq(set("not an address", 5), KAFKA_INVALID_REQUEST);
    ck_assert_ptr_nonnull(strstr(message, "not an address is not a valid IP: "));
    ck_assert_int_eq(set("localhost", 5), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(set("300.1.1.1", 5), KAFKA_INVALID_REQUEST);
    ck_assert_int_eq(set("192.0.2.7", 5), KAFKA_NONE);
    ck_assert_int_eq(set(NULL, 5), KAFKA_NONE);
    ck_assert_int_eq(set("not an address", 0), KAFKA_NONE);
    ck_assert_uint_eq(map_count(&meta.image.quotas), 2);
}
END_TEST

/* Otherwise no connection would ever be the one that is meant. */
START_TEST(an_address_holds_in_whatever_form_it_is_given)
{
    struct quotas quotas;
    ck_assert_int_eq(set("2001:DB8:0::0007", 1), KAFKA_NONE);
    quotas_init(&quotas, 1);
    for (int i = 0; i < 2; i++) (void)quotas_connect(&quotas, &meta.image, SLICE_LITERAL("2001:db8::7"), 1000000);
    ck_assert_int_gt(quotas_connect(&quotas, &meta.image, SLICE_LITERAL("2001:db8::7"), 1000000), 0);
    quotas_deinit(&quotas);
    struct describe_client_quotas_request_components component = {SLICE_LITERAL("ip"), 0, SLICE_LITERAL("2001:db8:0:0::7")};
    struct describe_client_quotas_request request = {.components = &component, .components_count = 1};
    struct describe_client_quotas_response response = {0};
    quota_describe(&meta.image, &request, &meta.arena, &response);
    ck_assert_int_eq(response.entries_count, 1);
}
END_TEST

START_TEST(a_name_that_begins_like_a_loopback_address_is_not_one)
{
    ck_assert(is_loopback_host("127.0.0.2") && is_loopback_host("localhost") && is_loopback_host("::1"));
    ck_assert(!is_loopback_host("127.example.com") && !is_loopback_host("127.0.0.1.example.com") && !is_loopback_host(""));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(addresses_are_read_as_the_system_reads_them),
        TEST(a_name_that_begins_like_a_loopback_address_is_not_one),
        TEST(a_quota_is_of_an_address),
        TEST(an_address_holds_in_whatever_form_it_is_given),
    };
    return check_main("quota_address", tests, COUNT_OF(tests), setup, teardown);
}
