/* The journal and the segment files under power cuts: at every operation of a script, and with every subset of the sectors that were under
 * way. Whatever an owner was told is durable must be there (J-ACK, J-GAP, J-REUSE), and nothing that was cut off may come back (J-LIFE). */
#include "tests/node/fixture/directory.h"
#include "tests/support/suite.h"

#define SECTOR ((size_t)512)

/* ---- a power cut at every operation ---- */

static bool append_to_all(struct rig *rig, int times, size_t bytes)
{
    for (int n = 0; n < times; n++) {
        for (int i = 0; i < RIG_LOGS; i++) rig_append(rig, i, bytes + 7 * (size_t)i);
        if (!rig_settle(rig)) return false;
    }
    return true;
}

/* Commits that begin meanwhile take long. So sweeps stay behind the frames. */
static bool outrun_write_backs(struct rig *rig)
{
    for (int n = 0; n < 16; n++) {
        sim_disk_stall_commits(rig->host.node, sim_now_us(rig->sim) + 50 * SIM_MS);
        if (!rig_pass(rig, RIG_TURN_US)) return false;
        sim_disk_stall_commits(rig->host.node, 0);
        for (int i = 0; i < RIG_LOGS; i++) rig_append(rig, i, n % 2 ? 40 : 1400);
        if (!rig_pass(rig, 400)) return false;
    }
    return rig_settle(rig);
}

static bool mix_sizes(struct rig *rig)
{
    rig_append(rig, 0, RIG_APPEND_MAX);
    rig_append(rig, 0, 50); /* small, but after a large one that is not durable */
    rig_append(rig, 1, 50);
    return rig_settle(rig) && append_to_all(rig, 2, 100);
}

static bool truncate_during_frame(struct rig *rig)
{
    rig_append(rig, 1, 600);
    if (!rig_pass(rig, RIG_TURN_US) || !rig_truncate(rig, 1, rig->logs[1].bench.model.end - 2)) return false;
    return append_to_all(rig, 2, 30);
}

static bool retain_and_truncate(struct rig *rig)
{
    rig_retain(rig, 0);
    return append_to_all(rig, 2, 200) && rig_truncate(rig, 2, 3) && append_to_all(rig, 2, 90);
}

static bool restart_after(struct rig *rig, enum sim_crash how)
{
    sim_node_crash(rig->host.node, how);
    if (!rig_start(rig)) return false;
    return append_to_all(rig, 3, 120);
}

static bool run_script(struct rig *rig)
{
    return rig_start(rig) && append_to_all(rig, 3, 300) && mix_sizes(rig) && truncate_during_frame(rig) && outrun_write_backs(rig) &&
           retain_and_truncate(rig) && rig_recreate(rig, 1, BENCH_TOPIC_ID) && append_to_all(rig, 3, 60) &&
           rig_recreate(rig, 2, (struct uuid){{9}}) && append_to_all(rig, 3, 70) && restart_after(rig, SIM_CRASH_POWER) &&
           restart_after(rig, SIM_CRASH_PROCESS) && rig_stop_clean(rig);
}

static struct rig *create_for_script(enum sim_disk_outcome outcome)
{
    struct rig *rig = rig_create(1 + (uint64_t)outcome);
    rig->config.segment_bytes = 12000;
    rig->options.checkpoint_interval_ms = outcome % 2 ? 20 : 5000;
    sim_disk_set_outcome(rig->host.node, outcome);
    return rig;
}

static void recover_and_check(struct rig *rig, enum sim_disk_outcome outcome)
{
    rig_cut_power(rig, outcome);
    CHECK_THAT(rig_start(rig), "no start: %s", rig->reason);
    rig_check_recovered(rig);
}

START_TEST(j_ack_the_power_fails_at_every_operation)
{
    enum sim_disk_outcome outcome = (enum sim_disk_outcome)_i;
    struct rig *rig = create_for_script(outcome);
    CHECK_THAT(run_script(rig), "%s", rig->reason);
    uint64_t operations = sim_disk_operations(rig->host.node), redone = 0;
    rig_destroy(rig);
    for (uint64_t at = 1; at <= operations; at++) {
        rig = create_for_script(outcome);
        sim_disk_crash_at(rig->host.node, at);
        CHECK(!run_script(rig));
        recover_and_check(rig, outcome);
        CHECK(append_to_all(rig, 2, 80));
        recover_and_check(rig, outcome);
        redone += sim_mark_count(rig->sim, "log: the journal had records that a file lacked");
        rig_destroy(rig);
    }
    CHECK(redone > 0 || outcome == SIM_DISK_KEEP_ALL);
}
END_TEST

/* ---- the same on a slow disk ---- */

/* New logs get their files ahead, so the first record of each is only in the journal. Checkpoints and saves share their commits. */
static bool run_slow_script(struct rig *rig)
{
    return rig_start(rig) && rig_pass(rig, 15 * SIM_MS) && append_to_all(rig, 8, 400) && rig_pass(rig, 60 * SIM_MS) &&
           rig_truncate(rig, 2, 3) && rig_recreate(rig, 1, BENCH_TOPIC_ID) && rig_pass(rig, 15 * SIM_MS) && append_to_all(rig, 2, 60) &&
           rig_recreate(rig, 2, (struct uuid){{9}}) && rig_pass(rig, RIG_TURN_US) && append_to_all(rig, 2, 70) &&
           rig_recreate(rig, 0, (struct uuid){{8}}) && rig_pass(rig, 15 * SIM_MS) && rig_stop_clean(rig) && rig_start(rig) &&
           append_to_all(rig, 2, 70);
}

static struct rig *create_for_slow_script(enum sim_disk_outcome outcome)
{
    struct rig *rig = create_for_script(outcome);
    rig->config.index_interval_bytes = 100;
    rig->options.checkpoint_interval_ms = 40;
    rig->options.open_files_max = 256;
    sim_disk_keep_reservations(rig->host.node);
    sim_disk_set_commit_latency(rig->host.node, 2000, 100);
    sim_set_work(rig->sim, 3000000); /* the start measures the disk, but a rig's waits take no time */
    return rig;
}

START_TEST(j_ack_the_power_fails_at_every_operation_of_a_slow_disk)
{
    enum sim_disk_outcome outcome = (enum sim_disk_outcome)_i;
    struct rig *rig = create_for_slow_script(outcome);
    CHECK_THAT(run_slow_script(rig), "%s", rig->reason);
    CHECK(sim_mark_count(rig->sim, "a log got its files before its first append") >= RIG_LOGS + 2);
    CHECK(sim_mark_count(rig->sim, "several logs saved with one commit") > 0);
    uint64_t operations = sim_disk_operations(rig->host.node);
    rig_destroy(rig);
    for (uint64_t at = 1; at <= operations; at++) {
        rig = create_for_slow_script(outcome);
        sim_disk_crash_at(rig->host.node, at);
        CHECK(!run_slow_script(rig));
        recover_and_check(rig, outcome);
        CHECK(append_to_all(rig, 2, 80));
        recover_and_check(rig, outcome);
        rig_destroy(rig);
    }
}
END_TEST

/* ---- every subset of sectors ---- */

static const char *const torn_paths[] = {RIG_JOURNAL, RIG_SEGMENT(0), RIG_SEGMENT(1)};

/* Each sector in which the two differ takes one bit of `choice`, and is old if that is set. Returns the number of bits taken. */
static unsigned mix_sectors(struct buf *new, const struct buf *old, unsigned choice)
{
    unsigned taken = 0;
    for (size_t at = 0; at < new->size; at += SECTOR) {
        uint8_t before[SECTOR] = {0};
        size_t size = min_size(SECTOR, new->size - at);
        if (at < old->size) memcpy(before, old->data + at, min_size(SECTOR, old->size - at));
        if (memcmp(before, new->data + at, size) != 0 && (choice >> taken++ & 1)) memcpy(new->data + at, before, size);
    }
    return taken;
}

/* Two logs each have a record that is durable in the journal alone, and one whose frame is being written over an older frame. */
static unsigned lose_sectors(unsigned choice)
{
    struct rig *rig = rig_create(1);
    struct buf *old[COUNT_OF(torn_paths)];
    unsigned taken = 0;
    rig->options.journal_bytes = JOURNAL_BYTES_MIN;
    rig->options.checkpoint_interval_ms = 100;
    CHECK(rig_start(rig) && append_to_all(rig, 12, 100) && rig_pass(rig, 130 * SIM_MS));
    for (int i = 0; i < 2; i++) {
        old[1 + i] = rig_read_file(rig, torn_paths[1 + i]);
        rig_append(rig, i, 600);
    }
    CHECK(rig_settle(rig) && plog_is_journaled(rig->logs[0].bench.log) && plog_is_journaled(rig->logs[1].bench.log));
    old[0] = rig_read_file(rig, RIG_JOURNAL);
    for (int i = 0; i < 2; i++) rig_append(rig, i, 600);
    CHECK(rig_pass(rig, RIG_TURN_US) && rig->logs[0].durable == 13);
    rig_cut_power(rig, SIM_DISK_KEEP_ALL);
    for (size_t i = 0; i < COUNT_OF(torn_paths); i++) {
        struct buf *new = rig_read_file(rig, torn_paths[i]);
        unsigned sectors = mix_sectors(new, old[i], choice >> taken);
        CHECK(sectors >= 3);
        taken += sectors;
        rig_write_file(rig, torn_paths[i], new);
        buf_unref(new);
        buf_unref(old[i]);
    }
    CHECK(rig_start(rig));
    rig_check_recovered(rig);
    rig_destroy(rig);
    return taken;
}

START_TEST(j_ack_every_subset_of_unflushed_sectors_is_lost)
{
    unsigned sectors = lose_sectors(0);
    for (unsigned choice = 1; choice < 1u << sectors; choice++) CHECK_EQ(lose_sectors(choice), sectors);
}
END_TEST

/* ---- a ring that is always full ---- */

static void on_frame_done(struct env_op *op, enum err err, int64_t)
{
    CHECK(err == ERR_OK);
    CONTAINER_OF(op, struct bench_op, commit)->is_done = true;
}

/* Entries are numbered by their next_offset. */
static void check_ring_has(const struct buf *file, struct journal_identity identity, int64_t first, int64_t last)
{
    struct journal_contents contents;
    int64_t found = 0;
    journal_contents_parse(&contents, buf_slice(file), identity);
    for (size_t i = 0; i < contents.count; i++)
        found += first <= contents.entries[i].next_offset && contents.entries[i].next_offset <= last;
    CHECK(!contents.is_damaged);
    CHECK_EQ(found, last - first + 1);
    journal_contents_deinit(&contents);
}

/* Frames of random sizes. Space is released only when none is left, and only that of the oldest frames. Each write is looked at as if a
 * power cut had torn it. */
START_TEST(j_reuse_a_torn_frame_destroys_none_that_recovery_needs)
{
    enum { FRAMES = 300 };
    static const uint8_t batches[12000];
    const struct journal_identity identity = {{{1}}, {{2}}};
    struct rig *rig = rig_create(1);
    struct prng prng = sim_prng(rig->sim, "sizes");
    struct journal *journal = NULL;
    struct journal_entry entry = {.generation = 1};
    int64_t ends[FRAMES + 1] = {ENV_BLOCK}, lasts[FRAMES + 1] = {0}, first = 1;
    rig->options.journal_bytes = 0; /* the test has the file to itself */
    CHECK(rig_start(rig) && journal_create(rig->host.env, BENCH_DIR, identity, 4 * JOURNAL_BYTES_MIN, &journal) == ERR_OK);
    for (int frame = 1, oldest = 0; frame <= FRAMES; frame++) {
        struct bench_op write = {.commit.done = on_frame_done};
        entry.batches = slice_make(batches, (size_t)prng_range(&prng, 1, sizeof batches));
        if (journal_room(journal, entry.batches.n) != JOURNAL_ROOM_NOW) {
            oldest += (int)prng_range(&prng, 1, 3);
            journal_release(journal, ends[oldest]);
            first = lasts[oldest] + 1;
        }
        if (journal_room(journal, entry.batches.n) == JOURNAL_ROOM_NOW) {
            entry.next_offset++;
            journal_add(journal, &entry);
        }
        (void)journal_write(journal, &write.commit);
        struct buf *file = rig_read_file(rig, RIG_JOURNAL);
        check_ring_has(file, identity, first, entry.next_offset);
        memset(file->data + ends[frame - 1] % journal_ring_bytes(journal), 0, SECTOR);
        check_ring_has(file, identity, first, lasts[frame - 1]);
        buf_unref(file);
        CHECK(sim_wait(rig->sim, is_true, &write.is_done, SIM_SECOND));
        journal_written(journal);
        ends[frame] = journal_end(journal);
        lasts[frame] = entry.next_offset;
    }
    CHECK(journal_end(journal) > 10 * journal_ring_bytes(journal));
    journal_destroy(journal);
    rig_destroy(rig);
}
END_TEST

int main(void)
{
    const struct test tests[] = {
        TEST_LOOP(j_ack_the_power_fails_at_every_operation, 0, SIM_DISK_OUTCOME_COUNT),
        TEST_LOOP(j_ack_the_power_fails_at_every_operation_of_a_slow_disk, 0, SIM_DISK_OUTCOME_COUNT),
        TEST(j_ack_every_subset_of_unflushed_sectors_is_lost),
        TEST(j_reuse_a_torn_frame_destroys_none_that_recovery_needs),
    };
    return check_main("journal_crash", tests, COUNT_OF(tests), NULL, NULL);
}
