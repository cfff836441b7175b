/* Logs that share a commit keep their files open until it ends. With few descriptors left, they must take turns. */
#include "tests/node/fixture/directory.h"

#include "tests/support/suite.h"

static struct {
    struct env_ops real, ops;
    int free_count;
} shortage;

static enum err open_if_free(struct env *env, const char *path, unsigned flags, struct env_file **out)
{
    *out = NULL;
    enum err err = shortage.free_count > 0 ? shortage.real.open(env, path, flags, out) : ERR_LIMIT;
    if (err) return err;
    shortage.free_count--;
    (*out)->ops = &shortage.ops;
    (*out)->is_from_reserve = true;
    return ERR_OK;
}

static void close_and_free(struct env_file *file)
{
    shortage.free_count++;
    shortage.real.file_close(file);
}

static void leave_descriptors(struct rig *rig, int count)
{
    shortage.real = shortage.ops = *rig->host.env->ops;
    shortage.ops.open = open_if_free;
    shortage.ops.file_close = close_and_free;
    shortage.free_count = count;
    rig->host.env->ops = &shortage.ops;
}

/* The configured number of open files would let all logs share one commit. */
static struct rig *start_with_records(void)
{
    struct rig *rig = rig_create(1);
    rig->options.open_files_max = 256;
    rig->options.journal_bytes = 0;
    CHECK(rig_start(rig));
    for (int i = 0; i < RIG_LOGS; i++) rig_append(rig, i, 500);
    CHECK(rig_settle(rig));
    return rig;
}

START_TEST(a_stop_is_clean_with_descriptors_for_one_log)
{
    struct rig *rig = start_with_records();
    leave_descriptors(rig, 6);
    CHECK(rig_stop_clean(rig));
    CHECK(rig_start(rig));
    rig_check_recovered(rig);
    rig_destroy(rig);
}
END_TEST

START_TEST(recovered_logs_are_flushed_with_descriptors_for_one_log)
{
    struct rig *rig = start_with_records();
    sim_node_crash(rig->host.node, SIM_CRASH_PROCESS);
    sim_run_for(rig->sim, SIM_MS);
    CHECK(rig_start(rig));
    leave_descriptors(rig, 3);
    for (int i = 0; i < RIG_LOGS; i++) {
        CHECK(plog_flush_opens(rig->logs[i].bench.log) > 0);
        (_i ? disk_log_flush_in_background : disk_log_flush)(rig->logs[i].disk);
    }
    CHECK(rig_pass(rig, INT64_C(4) * SIM_SECOND));
    for (int i = 0; i < RIG_LOGS; i++) ck_assert_int_eq(plog_flushed_end(rig->logs[i].bench.log), 1);
    rig_destroy(rig);
}
END_TEST

/* The flush that would close them may have to wait for a slow round, while thousands of other logs take their turns. */
START_TEST(a_truncation_keeps_none_of_the_files_that_it_has_created)
{
    struct rig *rig = rig_create(1);
    rig->options.journal_bytes = 0;
    CHECK(rig_start(rig));
    struct rig_log *log = &rig->logs[0];
    CHECK(plog_is_blank(log->bench.log));
    leave_descriptors(rig, 6);
    log->truncations++;
    disk_log_restart(log->disk, 7, (struct removal_cause){.reason = REMOVE_LOG_START, .offset = 7});
    while (disk_log_is_truncating(log->disk)) CHECK(sim_step(rig->sim));
    ck_assert(!plog_holds_reserve(log->bench.log) && !plog_is_failed(log->bench.log));
    rig_destroy(rig);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST(a_stop_is_clean_with_descriptors_for_one_log),
        TEST_LOOP(recovered_logs_are_flushed_with_descriptors_for_one_log, 0, 2),
        TEST(a_truncation_keeps_none_of_the_files_that_it_has_created),
    };
    return check_main("descriptors", tests, COUNT_OF(tests), NULL, NULL);
}
