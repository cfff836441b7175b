/* ssl.principal.mapping.rules give the names that Java's replaceAll(), toLowerCase() and toUpperCase() give. */
#include "common/mem.h"
#include "proto/auth/principal_rules.h"
#include "tests/support/suite.h"

static const struct {
    const char *rules, *subject, *name;
} CASES[] = {
    {"RULE:^CN=(.*)$/$1/L", "CN=JÜRGEN Ørsted-ЖУК", "jürgen ørsted-жук"},
    {"RULE:^CN=(.*)$/$1/U", "CN=jürgen weiß ırmak-жук", "JÜRGEN WEISS IRMAK-ЖУК"},
    {"RULE:^CN=(.*)$/$1/L", "CN=ΟΔΥΣΣΕΑΣ İ", "οδυσσεας i̇"},
    {"RULE:^CN=(.*)$/$1/L", "CN=ABCDEFGHIJKLMNOPQRSTUVWXYZÅΒΘΙΚΜΠΡΦΩВДОСТЪ", "abcdefghijklmnopqrstuvwxyzåβθικμπρφωвдостъ"},
    {"RULE:^CN=(.*)$/$1/U", "CN=abcdefghijklmnopqrstuvwxyzåβθικμπρσφωвдостъ", "ABCDEFGHIJKLMNOPQRSTUVWXYZÅΒΘΙΚΜΠΡΣΦΩВДОСТЪ"},
    {"RULE:^CN=(?<who>.*?),.*$/${who}@/", "CN=ann,O=x", "ann@"},
    {"RULE:CN=(.*?),O=.*?/$1/", "CN=ann,O=x", "annx"},
    {"RULE:.*/a/", "CN=ann", "aa"},
    {"RULE:CN=a/b/,DEFAULT", "CN=ann", "CN=ann"},
};

START_TEST(a_subject_gets_the_name_that_kafka_gives_it)
{
    char reason[SETTING_REASON_MAX] = "";
    struct principal_rules *rules = principal_rules_create(slice_str(CASES[_i].rules), reason);
    ck_assert_msg(rules != NULL, "%s", reason);
    char *name = principal_rules_apply(rules, CASES[_i].subject);
    ck_assert_pstr_eq(name, CASES[_i].name);
    mem_free(name);
    principal_rules_destroy(rules);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST_LOOP(a_subject_gets_the_name_that_kafka_gives_it, 0, COUNT_OF(CASES))};
    return check_main("principal rules", tests, COUNT_OF(tests), NULL, NULL);
}
