/* The lowering of features, and the levels of a new cluster. */
#include "controller/control/feature_control.h"
#include "tests/support/suite.h"
#include "tests/unit/controller/control/metadata_fixture.h"

enum { UP = 1, DOWN };
#define LEVEL(name, level, type)                                                                                                           \
    {                                                                                                                                      \
        .feature = SLICE_LITERAL(name), .max_version_level = (level), .upgrade_type = (type)                                               \
    }
#define UPDATE(...) update((struct update_features_request_feature_updates[]){__VA_ARGS__, {.upgrade_type = 0}})

static struct meta meta;
static struct config file;

static void setup(void)
{
    meta_init(&meta, 1);
    config_init(&file, NULL, NULL);
    meta.settings.file = &file;
}

static void teardown(void)
{
    config_deinit(&file);
    meta_deinit(&meta);
}

static void found(const char *setting)
{
    ck_assert_int_eq(config_override(&file, setting), ERR_OK);
    feature_bootstrap(&meta.control);
    meta_commit(&meta);
}

static bool update(struct update_features_request_feature_updates *updates)
{
    struct update_features_request request = {.feature_updates = updates};
    struct update_features_response response = {0};
    while (updates[request.feature_updates_count].upgrade_type) request.feature_updates_count++;
    feature_update(&meta.control, 2, &request, &response);
    meta_commit(&meta);
    return response.error_code == KAFKA_NONE;
}

static void expect_levels(uint32_t skiff, uint32_t transaction, uint32_t group)
{
    ck_assert_uint_eq(image_feature_level(&meta.image, FEATURE_SKIFF), skiff);
    ck_assert_uint_eq(image_feature_level(&meta.image, FEATURE_TRANSACTION), transaction);
    ck_assert_uint_eq(image_feature_level(&meta.image, FEATURE_GROUP), group);
}

/* A node that has metadata starts with such a setting, and may later found a cluster with empty nodes. */
START_TEST(skiff_version_never_goes_below_the_lowest_level)
{
    found("initial.features=skiff.version=4,group.version=0");
    expect_levels(SKIFF_LEVEL_MIN, 2, 0);
    ck_assert(UPDATE(LEVEL(FEATURE_TRANSACTION, 0, DOWN)));
    ck_assert(!UPDATE(LEVEL(FEATURE_GROUP, 1, UP), LEVEL(FEATURE_SKIFF, 8, DOWN)));
    expect_levels(SKIFF_LEVEL_MIN, 0, 0);
}
END_TEST

START_TEST(metadata_version_is_lowered_as_far_as_in_kafka)
{
    found("initial.features=metadata.version=29, transaction.version=1");
    expect_levels(SKIFF_LEVEL_MAX, 1, 1);
    ck_assert(!UPDATE(LEVEL(FEATURE_METADATA, 22, DOWN)));
    ck_assert(UPDATE(LEVEL(FEATURE_METADATA, 23, DOWN)));
    ck_assert_uint_eq(image_feature_level(&meta.image, FEATURE_METADATA), 23);
    ck_assert(UPDATE(LEVEL(FEATURE_METADATA, 30, UP)));
    ck_assert(!UPDATE(LEVEL(FEATURE_METADATA, 29, DOWN)));
}
END_TEST

START_TEST(wrong_first_levels_are_refused)
{
    static const char *const wrong[] = {"group.version",      "group.version=",  "x=1",
                                        "metadata.version=0", "skiff.version=0", "skiff.version=11"};
    char reason[SETTING_REASON_MAX];
    for (size_t i = 0; i < COUNT_OF(wrong); i++) ck_assert_msg(!feature_check_initial(slice_str(wrong[i]), reason), "%s", wrong[i]);
    ck_assert(feature_check_initial(slice_str("group.version=0,skiff.version=9"), reason));
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(skiff_version_never_goes_below_the_lowest_level),
        TEST(metadata_version_is_lowered_as_far_as_in_kafka),
        TEST(wrong_first_levels_are_refused),
    };
    return check_main("feature_control", tests, COUNT_OF(tests), setup, teardown);
}
