/* What `skiff node` reads and prints: options, JSON, and the time that is left. */
#include "broker/cli/nodes/node_progress.h"
#include "common/json.h"
#include "tests/support/suite.h"

#include <stdio.h>

/* -1: the value is refused. */
static int64_t throttle_of(const char *value)
{
    char name[] = "node", argument[64];
    int64_t bytes = 0;
    int status = CLI_OK;
    struct cli_option option = {"--throttle", "BYTES", "", .bytes = &bytes};
    struct cli_command command = {.name = name, .options = &option, .option_count = 1};
    (void)snprintf(argument, sizeof argument, "--throttle=%s", value);
    return cli_parse(&command, 2, (char *[]){name, argument}, &status) ? bytes : -1;
}

START_TEST(sizes_have_units_and_bounds)
{
    static const char *const WRONG[] = {"", "M", "0", "-1K", "1.5", "5MX", "9223372036854775807K"};
    ck_assert_int_eq(throttle_of("7"), 7);
    ck_assert_int_eq(throttle_of("64k"), 65536);
    ck_assert_int_eq(throttle_of("3G"), INT64_C(3) << 30);
    for (size_t i = 0; i < COUNT_OF(WRONG); i++) ck_assert_int_eq(throttle_of(WRONG[i]), -1);
}
END_TEST

START_TEST(json_is_valid_for_any_bytes)
{
    struct writer text = {0};
    struct json json = {.buffer = &text};
    json_begin_object(&json, NULL);
    json_begin_array(&json, "none");
    json_end(&json);
    json_put_text(&json, "rack", SLICE_LITERAL("\"\\\n\xc3\xa4\xff"));
    json_put_known(&json, "bytes", -1);
    json_put_members(&json, SLICE_LITERAL(""));
    json_put_members(&json, SLICE_LITERAL("\"id\":1"));
    json_put_base64(&json, "key", SLICE_LITERAL("abcd"));
    json_end(&json);
    writer_u8(&text, 0);
    ck_assert_str_eq((const char *)writer_slice(&text).p,
                     "{\"none\":[],\"rack\":\"\\\"\\\\\\u000a\xc3\xa4\\ufffd\",\"bytes\":null,\"id\":1,\"key\":\"YWJjZA==\"}\n");
    writer_deinit(&text);
}
END_TEST

static int64_t seconds_left(struct node_progress *progress, int64_t second, int64_t bytes)
{
    node_progress_measure(progress, &(struct node_work){.replicas = bytes > 0, .bytes = bytes, .busiest_bytes = bytes / 2},
                          second * 1000000);
    return node_progress_seconds_left(progress);
}

START_TEST(the_time_left_follows_the_recent_speed)
{
    struct node_progress progress = {.rate = 100};
    ck_assert_int_eq(seconds_left(&progress, 0, 10000), 50); /* by the throttle of two receivers */
    ck_assert_int_eq(seconds_left(&progress, 30, 4000), 20);
    ck_assert_int_eq(seconds_left(&progress, 60, 3700), 370);
    ck_assert_int_eq(seconds_left(&progress, 90, 3800), -1); /* producers are faster */
    ck_assert_int_eq(seconds_left(&progress, 99, 0), 0);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(sizes_have_units_and_bounds),
        TEST(json_is_valid_for_any_bytes),
        TEST(the_time_left_follows_the_recent_speed),
    };
    return check_main("node_output", tests, COUNT_OF(tests), NULL, NULL);
}
