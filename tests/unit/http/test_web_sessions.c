/* The console's sessions (broker/http/web_sessions.h). */
#include "broker/http/web_sessions.h"
#include "tests/support/suite.h"

#include <stdio.h>

static struct web_sessions sessions;

static void end_all_sessions(void)
{
    web_sessions_deinit(&sessions);
    sessions = (struct web_sessions){0};
}

static struct web_session begin_as(size_t user, int64_t now_ms)
{
    struct console_user login = {.password = "secret"};
    (void)snprintf(login.name, sizeof login.name, "user%zu", user);
    return *web_sessions_begin(&sessions, &login, now_ms);
}

static bool is_alive(const struct web_session *session, int64_t now_ms)
{
    return web_sessions_use(&sessions, slice_str(session->id), slice_str(session->token), false, now_ms) != NULL;
}

START_TEST(a_session_needs_both_of_its_own_secrets)
{
    struct web_session one = begin_as(1, 0), other = begin_as(2, 0);
    ck_assert_str_eq(web_sessions_use(&sessions, slice_str(one.id), slice_str(one.token), false, 0)->user.name, "user1");
    ck_assert_ptr_null(web_sessions_use(&sessions, slice_str(one.id), slice_str(other.token), false, 0));
    ck_assert_ptr_null(web_sessions_use(&sessions, slice_str(one.id), slice_str(one.id), false, 0));
    ck_assert_ptr_null(web_sessions_use(&sessions, slice_str(one.id), SLICE_LITERAL(""), false, 0));
    web_sessions_end(&sessions, one.id);
    ck_assert(!is_alive(&one, 0) && is_alive(&other, 0));
}
END_TEST

START_TEST(a_session_ends_when_it_is_idle_or_old)
{
    struct web_session idle = begin_as(1, 0), busy = begin_as(1, 0);
    ck_assert(is_alive(&busy, SESSION_IDLE_MS - 1));
    ck_assert(!is_alive(&idle, SESSION_IDLE_MS));
    for (int64_t now_ms = SESSION_IDLE_MS; now_ms < SESSION_LIFETIME_MS; now_ms += SESSION_IDLE_MS / 2) ck_assert(is_alive(&busy, now_ms));
    ck_assert(!is_alive(&busy, SESSION_LIFETIME_MS));
}
END_TEST

START_TEST(one_user_pushes_out_only_its_own_sessions)
{
    struct web_session other = begin_as(1, 0), first = begin_as(2, 1);
    for (int64_t i = 0; i < SESSIONS_MAX; i++) (void)begin_as(2, 2 + i);
    ck_assert(is_alive(&other, 1000) && !is_alive(&first, 1000));
}
END_TEST

START_TEST(a_full_table_drops_the_least_recently_used)
{
    struct web_session used = begin_as(0, 0), unused = begin_as(1, 1);
    ck_assert(is_alive(&used, 2));
    for (size_t user = 2; user <= SESSIONS_MAX; user++) (void)begin_as(user, 3);
    ck_assert(is_alive(&used, 4) && !is_alive(&unused, 4));
}
END_TEST

START_TEST(polls_do_not_keep_a_session)
{
    struct web_session polled = begin_as(1, 0);
    ck_assert_ptr_nonnull(web_sessions_use(&sessions, slice_str(polled.id), slice_str(polled.token), true, SESSION_IDLE_MS - 1));
    ck_assert(!is_alive(&polled, SESSION_IDLE_MS));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_session_needs_both_of_its_own_secrets),
        TEST(a_session_ends_when_it_is_idle_or_old),
        TEST(one_user_pushes_out_only_its_own_sessions),
        TEST(a_full_table_drops_the_least_recently_used),
        TEST(polls_do_not_keep_a_session),
    };
    return check_main("web_sessions", tests, COUNT_OF(tests), NULL, end_all_sessions);
}
