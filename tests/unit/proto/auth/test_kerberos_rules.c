#include "common/mem.h"
#include "proto/auth/kerberos_rules.h"
#include "tests/support/suite.h"

#include <stdio.h>

static char *cut_column(char *line)
{
    char *bar = strstr(line, " | ");
    ck_assert_ptr_nonnull(bar);
    *bar = '\0';
    return bar + strlen(" | ");
}

START_TEST(a_principal_gets_the_name_that_kafka_gives_it)
{
    char line[256], reason[SETTING_REASON_MAX];
    int count = 0;
    FILE *table = fopen("tests/unit/proto/auth/kerberos_rules.txt", "r");
    ck_assert_ptr_nonnull(table);
    for (; fgets(line, sizeof line, table); count++) {
        if (*line == '#') continue;
        line[strcspn(line, "\n")] = '\0';
        char *principal = cut_column(line), *expected = cut_column(principal);
        struct kerberos_rules *rules = kerberos_rules_create(slice_str(line), reason);
        char *name = rules ? kerberos_rules_apply(rules, principal, "CORP") : NULL;
        const char *found = name ? name : rules ? "-" : "!";
        ck_assert_msg(strcmp(found, expected) == 0, "%s makes %s of %s", line, found, principal);
        mem_free(name);
        kerberos_rules_destroy(rules);
    }
    ck_assert_int_gt(count, 40);
    (void)fclose(table);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(a_principal_gets_the_name_that_kafka_gives_it)};
    return check_main("kerberos rules", tests, COUNT_OF(tests), NULL, NULL);
}
