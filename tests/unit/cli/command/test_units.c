/* Durations, sizes and times on the command line. */
#include "broker/cli/command/units.h"
#include "tests/support/suite.h"

#define NOW_MS     INT64_C(1800000000000)
#define DECEMBER27 INT64_C(1798329600000) /* 2026-12-27T00:00Z */
#define REFUSED    (-1)

struct unit_case {
    const char *text;
    int64_t expected;
};

static void check_unit_cases(const struct unit_case *cases, size_t count, bool (*parse)(struct slice text, int64_t *number))
{
    for (size_t i = 0; i < count; i++) {
        int64_t number = 0;
        if (!parse(slice_str(cases[i].text), &number)) number = REFUSED;
        ck_assert_msg(number == cases[i].expected, "'%s' gives %lld", cases[i].text, (long long)number);
    }
}

START_TEST(durations_need_a_unit)
{
    static const struct unit_case CASES[] = {{"0", 0},
                                             {"500ms", 500},
                                             {"7d", 604800000},
                                             {"1h30m", 5400000},
                                             {"1.5s", 1500},
                                             {"2w", 1209600000},
                                             {"", REFUSED},
                                             {"5", REFUSED},
                                             {"1M", REFUSED},
                                             {"-1s", REFUSED},
                                             {"1.5ms", REFUSED},
                                             {"1h30", REFUSED},
                                             {"1.s", REFUSED},
                                             {"h", REFUSED},
                                             {"999999999999d", REFUSED},
                                             {"13 min", 780000},
                                             {"2.5\xc2\xa0"
                                              "days",
                                              216000000},
                                             {"5 ", REFUSED}};
    check_unit_cases(CASES, COUNT_OF(CASES), units_parse_duration);
}
END_TEST

START_TEST(sizes_are_powers_of_1024)
{
    static const struct unit_case CASES[] = {{"7", 7},
                                             {"7B", 7},
                                             {"64k", 65536},
                                             {"10MB", 10485760},
                                             {"10MiB", 10485760},
                                             {"1.5 KiB", 1536},
                                             {"1.5gb", 1610612736},
                                             {"", REFUSED},
                                             {"1.5", REFUSED},
                                             {"-1K", REFUSED},
                                             {"1MBs", REFUSED},
                                             {"1KiBx", REFUSED},
                                             {"1M1K", REFUSED},
                                             {"9000000TB", REFUSED}};
    check_unit_cases(CASES, COUNT_OF(CASES), units_parse_bytes);
}
END_TEST

static bool parse_time_of_now(struct slice text, int64_t *ms) { return units_parse_time(text, NOW_MS, ms); }

START_TEST(times_are_dates_or_ago)
{
    static const struct unit_case CASES[] = {{"2026-12-27", DECEMBER27},
                                             {"2026-12-27T00:01", DECEMBER27 + 60000},
                                             {"2026-12-27 00:00:01Z", DECEMBER27 + 1000},
                                             {"2026-12-27T01:00:00.5+01:00", DECEMBER27 + 500},
                                             {"2026-12-27T00:00:00.123456", DECEMBER27 + 123},
                                             {"now", NOW_MS},
                                             {"1h", NOW_MS - 3600000},
                                             {"-1h", NOW_MS - 3600000},
                                             {"@5", 5},
                                             {"0", REFUSED},
                                             {"1800000000000", 1800000000000},
                                             {"1800000000", REFUSED},
                                             {"2026-12-27 00:00:01 UTC", DECEMBER27 + 1000},
                                             {"2026-12-27 01:00:00+01:00", DECEMBER27},
                                             {"26-12-27", REFUSED},
                                             {"2026-12-27T01:00+01:00[Europe/Oslo]", DECEMBER27},
                                             {"2026-12-27 01:00:00 +0100 CET", DECEMBER27},
                                             {"2026-12-27 00:00:00,123", DECEMBER27 + 123},
                                             {"2026-12-27 01:00:00 CET", REFUSED},
                                             {"2026-02-30", REFUSED},
                                             {"2026-12-27T09", REFUSED},
                                             {"2026-12-27T09:30pm", REFUSED}};
    check_unit_cases(CASES, COUNT_OF(CASES), parse_time_of_now);
}
END_TEST

START_TEST(a_settings_name_decides_on_its_unit)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    ck_assert_str_eq(units_setting_value(&arena, "retention.ms", "1m"), "60000");
    ck_assert_str_eq(units_setting_value(&arena, "retention.bytes", "1m"), "1048576");
    ck_assert_str_eq(units_setting_value(&arena, "log.retention.hours", "2d"), "48");
    ck_assert_str_eq(units_setting_value(&arena, "log.retention.hours", "90m"), "90m");
    ck_assert_str_eq(units_setting_value(&arena, "retention.ms", "-1"), "-1");
    ck_assert_str_eq(units_setting_value(&arena, "client.id", "7d"), "7d");
    ck_assert_str_eq(units_setting_text(&arena, "retention.ms", SLICE_LITERAL("604800000")), "7d");
    ck_assert_str_eq(units_setting_text(&arena, "segment.bytes", SLICE_LITERAL("1073741824")), "1GiB");
    ck_assert_ptr_null(units_setting_text(&arena, "retention.ms", SLICE_LITERAL("1001")));
    ck_assert_str_eq(units_duration_text(&arena, 200900), "3m20s");
    ck_assert_str_eq(units_duration_text(&arena, 999), "999ms");
    arena_deinit(&arena);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(durations_need_a_unit),
        TEST(sizes_are_powers_of_1024),
        TEST(times_are_dates_or_ago),
        TEST(a_settings_name_decides_on_its_unit),
    };
    return check_main("units", tests, COUNT_OF(tests), NULL, NULL);
}
