/* The tickets with which a console's user reaches the schema registry (controller/security/act_as.h). */
#include "controller/security/act_as.h"
#include "tests/support/suite.h"

START_TEST(a_ticket_holds_for_a_short_time_under_its_key)
{
    static struct config config;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct acting_user ann = {"User:CN=Ann Lee", "2001:db8::1", true, "User:CN=a node at ::1"};
    ck_assert_str_eq(act_as_sign_ticket(&config, ann, 0, &arena), "");
    config.ticket_key = SLICE_LITERAL("one key");
    struct slice ticket = slice_str(act_as_sign_ticket(&config, ann, 0, &arena));
    struct acting_user read = act_as_read_ticket(&config, ticket, ACT_AS_TICKET_MS - 1, &arena);
    ck_assert_str_eq(read.principal, ann.principal);
    ck_assert_str_eq(read.address, ann.address);
    ck_assert(read.is_registry_user);
    ck_assert_str_eq(read.via, ann.via);
    ck_assert_ptr_null(act_as_read_ticket(&config, ticket, ACT_AS_TICKET_MS, &arena).principal);
    for (size_t size = 0; size < ticket.n; size++)
        ck_assert_ptr_null(act_as_read_ticket(&config, slice_make(ticket.p, size), 0, &arena).principal);
    config.ticket_key = SLICE_LITERAL("another");
    ck_assert_ptr_null(act_as_read_ticket(&config, ticket, 0, &arena).principal);
    arena_deinit(&arena);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_ticket_holds_for_a_short_time_under_its_key)};
    return check_main("act_as", tests, COUNT_OF(tests), NULL, NULL);
}
