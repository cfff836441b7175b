/* The console's limits (broker/http/site_limits.h), and the addresses by which they count (broker/http/visitor_address.h). */
#include "broker/http/site_limits.h"
#include "broker/http/visitor_address.h"
#include "common/io/io.h"
#include "tests/support/suite.h"

#include <stdio.h>

#define FAILED_LOGINS 10

static struct site_limits limits;

static void make_limits(void)
{
    struct config *config = calloc(1, sizeof *config);
    config_init(config, NULL, NULL);
    memset(&limits, 0, sizeof limits);
    site_limits_init(&limits, config, io_stderr_logger(LOG_ERROR), 1);
    config_deinit(config);
    free(config);
}

static size_t take_places(struct place *places, size_t count, enum place_kind kind, const char *party)
{
    size_t taken = 0;
    for (size_t i = 0; i < count; i++) {
        places[i] = (struct place){.kind = kind};
        (void)snprintf(places[i].party, sizeof places[i].party, "%s", party);
        taken += site_limits_take_place(&limits, &places[i], 0);
    }
    return taken;
}

START_TEST(no_party_and_no_kind_takes_all_places)
{
    struct place places[4][12];
    ck_assert_uint_eq(take_places(places[0], 12, PLACE_OF_VISITOR, "192.0.2.1"), 8);
    ck_assert_uint_eq(take_places(places[1], 12, PLACE_OF_VISITOR, "192.0.2.2"), 4);
    ck_assert_uint_eq(take_places(places[2], 12, PLACE_OF_SESSION, "ann"), 8);
    ck_assert_uint_eq(limits.reached[BUDGET_CONSOLE_REQUESTS], 16);
    site_limits_leave_place(&places[0][0]);
    site_limits_leave_place(&places[0][11]);
    ck_assert_uint_eq(take_places(places[3], 12, PLACE_OF_VISITOR, "192.0.2.3"), 1);
}
END_TEST

START_TEST(unread_responses_hold_up_only_their_party)
{
    struct place places[5];
    ck_assert_uint_eq(take_places(&places[0], 1, PLACE_OF_VISITOR, "192.0.2.1"), 1);
    places[0].answer_bytes = limits.answer_bytes_max / 2;
    ck_assert_uint_eq(take_places(&places[1], 1, PLACE_OF_VISITOR, "192.0.2.2"), 0);
    ck_assert_uint_eq(take_places(&places[2], 1, PLACE_OF_SESSION, "ann"), 1);
    places[2].answer_bytes = limits.answer_bytes_max / 2;
    ck_assert_uint_eq(take_places(&places[3], 1, PLACE_OF_SESSION, "bob"), 0);
    site_limits_leave_place(&places[0]);
    ck_assert_uint_eq(take_places(&places[3], 1, PLACE_OF_SESSION, "bob"), 1);
    ck_assert_uint_eq(take_places(&places[4], 1, PLACE_OF_SESSION, "ann"), 0);
}
END_TEST

START_TEST(a_visitor_waits_for_the_cpu_time_beyond_its_share)
{
    site_limits_charge_visitor(&limits, "192.0.2.1", 5000000, 0);
    ck_assert_int_eq(site_limits_visitor_wait_us(&limits, "192.0.2.1", 0), 0);
    site_limits_charge_visitor(&limits, "192.0.2.1", 1000000, 0);
    ck_assert_int_eq(site_limits_visitor_wait_us(&limits, "192.0.2.1", 0) / 1000, 2000);
    ck_assert_int_eq(site_limits_visitor_wait_us(&limits, "192.0.2.2", 0), 0);
}
END_TEST

static bool may_try(const char *network, const char *name, int64_t now_us)
{
    return !site_limits_charge_login(&limits, network, name, now_us);
}

START_TEST(guesses_are_slowed_and_a_good_login_buys_none)
{
    for (int i = 0; i < FAILED_LOGINS; i++) {
        ck_assert(may_try("192.0.2.1", "ann", 1));
        site_limits_refund_login(&limits, "192.0.2.1", "ann");
        ck_assert(may_try("192.0.2.1", "ann", 1));
    }
    ck_assert(!may_try("192.0.2.1", "bob", 1));
    ck_assert(may_try("192.0.2.2", "ann", 1));
    ck_assert(may_try("192.0.2.1", "ann", 1 + LOGIN_INTERVAL_US));
    ck_assert(!may_try("192.0.2.1", "ann", 1 + LOGIN_INTERVAL_US));
}
END_TEST

START_TEST(one_address_cannot_lock_a_name)
{
    for (int64_t now_us = 0; now_us < 1000 * LOGIN_INTERVAL_US; now_us += LOGIN_INTERVAL_US / 10) (void)may_try("192.0.2.1", "ann", now_us);
    ck_assert(may_try("192.0.2.2", "ann", 1000 * LOGIN_INTERVAL_US));
}
END_TEST

static void log_in(const char *network, const char *name)
{
    ck_assert(may_try(network, name, 1));
    site_limits_refund_login(&limits, network, name);
    site_limits_note_good_login(&limits, network, name);
}

static const char *nth_network(int n)
{
    static char text[32];
    (void)snprintf(text, sizeof text, "10.0.%d.%d", n / 256, n % 256);
    return text;
}

START_TEST(neither_other_users_nor_strangers_lock_out_a_known_address)
{
    for (int i = 0; i < KNOWN_PARTIES; i++) log_in(nth_network(i), "ann");
    for (int i = KNOWN_PARTIES; i < 65536; i++) (void)may_try(nth_network(i), i % 2 ? "ann" : "", 1);
    ck_assert(!may_try("192.0.2.1", "bob", 1));
    for (int i = 0; i < KNOWN_PARTIES; i++) log_in(nth_network(i), "ann");
}
END_TEST

START_TEST(the_oldest_good_login_is_forgotten_first)
{
    for (int i = 0; i < KNOWN_PARTIES; i++) log_in(nth_network(i), "ann");
    log_in(nth_network(0), "ann");
    log_in(nth_network(KNOWN_PARTIES), "ann");
    for (int i = 1000; i < 2000; i++) (void)may_try(nth_network(i), "ann", 1);
    for (int i = 0; i <= KNOWN_PARTIES; i++) ck_assert_int_eq(may_try(nth_network(i), "ann", 1), i != 1);
}
END_TEST

START_TEST(an_address_keeps_its_failures_when_it_is_forgotten)
{
    log_in("192.0.2.1", "ann");
    for (int i = 0; i < FAILED_LOGINS; i++) ck_assert(may_try("192.0.2.1", "bob", 1));
    for (int i = 0; i < KNOWN_PARTIES; i++) log_in(nth_network(i), "ann");
    ck_assert(!may_try("192.0.2.1", "bob", 1));
}
END_TEST

START_TEST(an_address_keeps_its_failures_when_it_becomes_known)
{
    for (int i = 0; i < FAILED_LOGINS; i++) {
        log_in("192.0.2.1", "ann");
        ck_assert(may_try("192.0.2.1", "bob", 1));
    }
    for (int i = 1; i < FAILED_LOGINS; i++) ck_assert(may_try("192.0.2.2", "bob", 1));
    log_in("192.0.2.2", "ann");
    ck_assert(may_try("192.0.2.2", "bob", 1));
    ck_assert(!may_try("192.0.2.1", "ann", 1) && !may_try("192.0.2.2", "ann", 1));
}
END_TEST

START_TEST(the_address_is_that_of_the_first_untrusted_client)
{
    static const char *const CASES[][4] = {
        /* peer, X-Forwarded-For, address, network */
        {"192.0.2.1", "192.0.2.2", "192.0.2.1", "192.0.2.1"},
        {"10.0.1.255", "", "10.0.1.255", "10.0.1.255"},
        {"10.0.2.0", "192.0.2.2", "10.0.2.0", "10.0.2.0"},
        {"::ffff:10.0.0.1", "invented, 192.0.2.2:4711 ,10.0.1.1", "192.0.2.2", "192.0.2.2"},
        {"fd00::1", "[2001:db8:0:7::0001]:80", "2001:db8:0:7::1", "2001:db8:0:7::"},
        {"a00::1", "192.0.2.2", "a00::1", "a00::"},
    };
    struct slice proxies = SLICE_LITERAL("10.0.0.0/23, fd00::/8");
    struct visitor_address address;
    char reason[CONFIG_LINE_MAX];
    for (size_t i = 0; i < COUNT_OF(CASES); i++) {
        ck_assert(visitor_address_find(proxies, CASES[i][0], slice_str(CASES[i][1]), &address));
        ck_assert_str_eq(address.text, CASES[i][2]);
        ck_assert_str_eq(address.network, CASES[i][3]);
    }
    ck_assert(!visitor_address_find(proxies, "10.0.0.1", SLICE_LITERAL("192.0.2.2,"), &address));
    ck_assert(visitor_address_check_proxies(proxies, reason));
    ck_assert(!visitor_address_check_proxies(SLICE_LITERAL("10.0.0.0/33"), reason));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(no_party_and_no_kind_takes_all_places),
        TEST(unread_responses_hold_up_only_their_party),
        TEST(a_visitor_waits_for_the_cpu_time_beyond_its_share),
        TEST(guesses_are_slowed_and_a_good_login_buys_none),
        TEST(one_address_cannot_lock_a_name),
        TEST(neither_other_users_nor_strangers_lock_out_a_known_address),
        TEST(the_oldest_good_login_is_forgotten_first),
        TEST(an_address_keeps_its_failures_when_it_is_forgotten),
        TEST(an_address_keeps_its_failures_when_it_becomes_known),
        TEST(the_address_is_that_of_the_first_untrusted_client),
    };
    return check_main("site_limits", tests, COUNT_OF(tests), make_limits, NULL);
}
