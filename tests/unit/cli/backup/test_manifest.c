/* What a restore takes from the manifest of a backup (broker/cli/backup/manifest.h). */
#include "broker/cli/backup/manifest.h"
#include "tests/support/suite.h"

static bool is_sound_with_name(char *name)
{
    Skiff__BackupPartition *partition = &(Skiff__BackupPartition){};
    Skiff__BackupTopic topic = {.name = name, .replication_factor = 1, .n_partitions = 1, .partitions = &partition};
    return manifest_is_topic_sound(&topic);
}

START_TEST(a_name_cannot_lead_out_of_the_backup)
{
    char names[][16] = {"..", ".", "../orders", "/etc", ""};
    ck_assert(is_sound_with_name((char[]){"orders.v2"}));
    for (size_t i = 0; i < COUNT_OF(names); i++) ck_assert_msg(!is_sound_with_name(names[i]), "'%s' is taken", names[i]);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_name_cannot_lead_out_of_the_backup)};
    return check_main("manifest", tests, COUNT_OF(tests), NULL, NULL);
}
