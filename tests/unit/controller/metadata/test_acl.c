/* The set of ACLs against a list that is searched from end to end, while ACLs come and go in random order (CVE-2024-27309). */
#include "common/prng.h"
#include "controller/metadata/acl.h"
#include "tests/support/suite.h"

#define LISTED_MAX 24

static const char *const NAMES[] = {"*", "a", "ab", "abc", "abd", "b", "a*"};
static const char *const PRINCIPALS[] = {"User:*", "User:x", "User:y", "Group:x"};
static const char *const HOSTS[] = {"*", "10.0.0.1", "10.0.0.2"};
#define PICK(prng, array) (array)[prng_below(prng, COUNT_OF(array))]

static struct acl draw_acl(struct prng *prng)
{
    static const int8_t OPERATIONS[] = {ACL_ALL, ACL_READ, ACL_WRITE, ACL_DESCRIBE, ACL_ALTER_CONFIGS, ACL_DESCRIBE_CONFIGS, ACL_CREATE};
    struct acl acl = {.resource = prng_below(prng, 2) ? ACL_TOPIC : ACL_GROUP};
    acl.pattern = prng_below(prng, 2) ? ACL_LITERAL : ACL_PREFIXED;
    acl.operation = PICK(prng, OPERATIONS);
    acl.permission = prng_below(prng, 4) ? ACL_ALLOW : ACL_DENY;
    acl.name = slice_str(PICK(prng, NAMES));
    acl.principal = slice_str(PICK(prng, PRINCIPALS));
    acl.host = slice_str(PICK(prng, HOSTS));
    return acl;
}

static bool covers_name(const struct acl *acl, struct slice name)
{
    if (acl->pattern == ACL_LITERAL) return slice_equal_str(acl->name, "*") || slice_equal(acl->name, name);
    return name.n >= acl->name.n && memcmp(name.p, acl->name.p, acl->name.n) == 0;
}

/* Only a permission implies other operations. */
static bool covers_operation(const struct acl *acl, enum acl_operation asked)
{
    if (acl->operation == ACL_ALL || acl->operation == (int8_t)asked) return true;
    if (acl->permission == ACL_DENY) return false;
    if (asked == ACL_DESCRIBE) return acl->operation == ACL_READ || acl->operation == ACL_WRITE;
    return asked == ACL_DESCRIBE_CONFIGS && acl->operation == ACL_ALTER_CONFIGS;
}

static enum acl_verdict judge_by_list(const struct acl *list, size_t count, const struct acl_question *question)
{
    bool is_covered = false, is_granted = false;
    for (const struct acl *acl = list; acl < list + count; acl++) {
        if (acl->resource != (int8_t)question->resource || !covers_name(acl, question->name)) continue;
        is_covered = true;
        if (!slice_equal_str(acl->principal, "User:*") && !slice_equal_str(acl->principal, question->principal)) continue;
        if (!slice_equal_str(acl->host, "*") && !slice_equal_str(acl->host, question->address)) continue;
        if (!covers_operation(acl, question->operation)) continue;
        if (acl->permission == ACL_DENY) return ACL_DENIED;
        is_granted = true;
    }
    return is_granted ? ACL_GRANTED : is_covered ? ACL_NOT_GRANTED : ACL_UNCOVERED;
}

START_TEST(the_set_judges_as_a_list_does)
{
    struct prng prng;
    struct acl_set set;
    struct acl list[LISTED_MAX];
    size_t count = 0, seen[ACL_DENIED + 1] = {0};
    prng_init(&prng, (uint64_t)_i);
    acl_set_init(&set, (uint64_t)_i);
    for (int step = 0; step < 20000; step++) {
        struct acl acl = draw_acl(&prng), asked = draw_acl(&prng);
        size_t at = (size_t)prng_below(&prng, LISTED_MAX);
        if (at < count) {
            acl_set_remove(&set, &list[at]);
            list[at] = list[--count];
        } else if (!acl_set_has(&set, &acl)) {
            acl_set_add(&set, &acl);
            list[count++] = acl;
        }
        struct acl_question question = {step % 2 ? "User:x" : "User:y", HOSTS[1],
                                        asked.operation == ACL_ALL ? ACL_DESCRIBE : (enum acl_operation)asked.operation,
                                        (enum acl_resource)asked.resource, asked.name};
        enum acl_verdict expected = judge_by_list(list, count, &question);
        if (acl_set_judge(&set, &question) != expected) ck_abort_msg("step %d", step);
        seen[expected]++;
    }
    for (size_t i = 0; i < COUNT_OF(seen); i++) ck_assert_uint_gt(seen[i], 100);
    while (count) acl_set_remove(&set, &list[--count]);
    ck_assert(set.bytes == 0 && set.prefix_length_count == 0);
    acl_set_deinit(&set);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST_LOOP(the_set_judges_as_a_list_does, 0, 5)};
    return check_main("acl", tests, COUNT_OF(tests), NULL, NULL);
}
