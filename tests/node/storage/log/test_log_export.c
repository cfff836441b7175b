/* An export that is under way when its process ends. */
#include "tests/node/fixture/ward.h"

#include "broker/storage/log/log_export.h"
#include "tests/support/suite.h"

static void on_exported(void *, enum err err, int64_t) { FAIL("the export has completed: %s", err_text(err)); }

/* The address sanitizer finds a leak or a second free. */
START_TEST(an_export_that_was_ended_is_freed_with_its_loop)
{
    struct ward w;
    ward_begin(&w, 1, false);
    plog_export_end(plog_export_begin(w.bench.log, 0, 300, on_exported, NULL));
    ward_restart(&w);
    bench_check_all(&w.bench);
    bench_end(&w.bench);
}
END_TEST

int main(void)
{
    const struct test tests[] = {TEST(an_export_that_was_ended_is_freed_with_its_loop)};
    return check_main("log_export", tests, COUNT_OF(tests), NULL, NULL);
}
