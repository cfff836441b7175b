/* common/pool: the shares of users, and two pools that limit each other. */
#include "common/pool.h"
#include "tests/support/suite.h"

enum { ANN = 1, BOB = 3 };

static void hold(struct pool *pool, struct pool_holding *holding, uint64_t user, size_t bytes)
{
    pool_assign(pool, holding, user);
    pool_set(pool, holding, bytes);
}

START_TEST(partners_leave_room_for_another_user)
{
    struct pool ids = {.size = 12000}, groups = {.size = 12000, .partner = &ids};
    struct pool_holding in_ids = {0}, in_groups = {0};
    ids.partner = &groups;
    hold(&ids, &in_ids, ANN, 9000);
    ck_assert_uint_eq(pool_percent_of_fullest(&ids), 100);
    ck_assert_uint_eq(pool_percent_used(&groups, NULL, ANN, 0), 80);
    ck_assert_uint_eq(pool_percent_of_fullest(&groups), 0);
    hold(&groups, &in_groups, ANN, 2250);
    ck_assert_uint_eq(pool_percent_used(&groups, NULL, ANN, 0), 100);
    ck_assert_uint_eq(pool_percent_used(&groups, NULL, BOB, 0), 75);
    pool_release(&ids, &in_ids);
    pool_release(&groups, &in_groups);
}
END_TEST

START_TEST(holdings_without_a_user_count_as_one_user)
{
    struct pool pool = {.size = 1000};
    struct pool_holding loaded = {0}, anns = {0};
    hold(&pool, &loaded, POOL_NO_USER, 300);
    hold(&pool, &anns, ANN, 200);
    ck_assert_ptr_null(pool_largest_user(&pool));
    pool_set(&pool, &anns, 400);
    ck_assert_ptr_eq(pool_largest_user(&pool), anns.user);
    pool_release(&pool, &loaded);
    pool_release(&pool, &anns);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(partners_leave_room_for_another_user), TEST(holdings_without_a_user_count_as_one_user)};
    return check_main("pool", tests, COUNT_OF(tests), NULL, NULL);
}
