/* Prints the nanoseconds of one ACL check among 10,000 rules, half of them prefixes. */
#include "controller/metadata/acl.h"

#include <stdio.h>
#include <time.h>

enum { RULES = 10000, USERS = 100, CHECKS = 2000000 };

int main(void)
{
    static char names[RULES][32], users[USERS][16];
    struct acl_set set;
    struct timespec began, ended;
    size_t granted = 0;
    acl_set_init(&set, 1);
    for (int i = 0; i < USERS; i++) (void)snprintf(users[i], sizeof *users, "User:app%d", i);
    for (int i = 0; i < RULES; i++) {
        (void)snprintf(names[i], sizeof *names, "team-%d.orders", i);
        struct slice name = slice_make(names[i], i % 2 ? strcspn(names[i], ".") + 1 : strlen(names[i]));
        acl_set_add(&set, &(struct acl){ACL_TOPIC, i % 2 ? ACL_PREFIXED : ACL_LITERAL, ACL_WRITE, ACL_ALLOW, name, slice_str(users[i % USERS]), SLICE_LITERAL("*")});
    }
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &began);
    for (size_t i = 0, at = 0; i < CHECKS; i++, at = (at + 7919) % RULES)
        granted += acl_set_judge(&set, &(struct acl_question){users[at % USERS], "10.0.0.1", ACL_WRITE, ACL_TOPIC, slice_str(names[at])}) == ACL_GRANTED;
    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &ended);
    (void)printf("%lld\n", ((ended.tv_sec - began.tv_sec) * 1000000000LL + ended.tv_nsec - began.tv_nsec) / CHECKS);
    acl_set_deinit(&set);
    return granted != CHECKS;
}
