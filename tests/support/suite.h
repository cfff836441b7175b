/* The main() of every test program: a table of its tests, and check_main().
 *
 * CK_RUN_CASE=NAME runs one test, MUTANT=NAME switches a planted bug on. CK_VERBOSITY, CK_FORK and CK_DEFAULT_TIMEOUT work as libcheck says. */
#ifndef SKIFF_TESTS_SUPPORT_SUITE_H
#define SKIFF_TESTS_SUPPORT_SUITE_H

#include "common/mutant.h"
#include "common/slice.h"

#include <check.h>
#include <stdlib.h>

/* libcheck would note the place of each assertion that holds, with a system call. A crash shows its place in the sanitizer's trace. */
#define _mark_point(file, line) ((void)0)

/* The file's main() becomes an entry of its folder's program. */
#ifdef SUITE_SHARES_PROGRAM
#include "tests/support/suite_main.h"
#define main run_suite_file
static int main(void);
__attribute__((constructor)) static void register_suite_file(void)
{
    static struct suite_file file = {.path = __BASE_FILE__, .run = main};
    suite_register(&file);
}
#endif

/* A test runs once for each `_i` from `first` to below `end`. */
struct test {
    const TTest *body;
    int first, end;
};
#define TEST(name)                  TEST_LOOP(name, 0, 1)
#define TEST_LOOP(name, first, end) ((struct test){name, first, end})
#define COUNT_OF(array)             (sizeof(array) / sizeof *(array))

/* Runs the tests and returns the exit status. `setup` and `teardown` run around each test, and may be NULL. */
static inline int check_main(const char *name, const struct test *tests, size_t count, SFun setup, SFun teardown)
{
    Suite *suite = suite_create(name);
    setenv("CK_DEFAULT_TIMEOUT", "300", 0); /* libcheck's 4 s are too few on a busy machine */
    for (size_t i = 0; i < count; i++) {
        TCase *tcase = tcase_create(tests[i].body->name);
        tcase_add_checked_fixture(tcase, setup, teardown);
        tcase_add_loop_test(tcase, tests[i].body, tests[i].first, tests[i].end);
        suite_add_tcase(suite, tcase);
    }
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed ? 1 : 0;
}

#endif
