/* Share groups: a backlog, the rate at which members work it off, and a run that checks each record while nodes are killed. */
#include "common/mem.h"
#include "tests/bench/load.h"
#include "tests/bench/process.h"
#include "tests/bench/sharers.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

enum { API_DESCRIBE_SHARE_GROUP_OFFSETS = 90, JOB_BYTES = 100, FILL_IN_FLIGHT = 64 };
enum { FEED_RECORDS = 25, FEED_BACKLOG = 500, STEP_RECORDS = 2000, RELEASED_EVERY = 37, STEP_PATIENCE_US = 60000000 };

/* ---- the benchmark ---- */

/* Each request has a batch for each partition that the broker leads. */
static bool fill_at_broker(const struct raw_topic *about, int32_t broker, const char *topic, int64_t batches)
{
    struct wire w;
    int32_t *led = mem_calloc((size_t)about->partitions, sizeof *led), count = 0;
    for (int32_t p = 0; p < about->partitions; p++)
        if (about->leaders[p] == about->broker[broker].id) led[count++] = p;
    struct buf *frame = raw_listed_frame(topic, 1, led, count, SHARER_RECORDS, JOB_BYTES);
    bool ok = wire_open(&w, about->broker[broker].address, RAW_TIMEOUT_MS);
    for (int64_t i = 0; ok && count > 0 && i < batches + FILL_IN_FLIGHT; i++)
        ok = (i >= batches || wire_send(&w, buf_slice(frame))) && (i < FILL_IN_FLIGHT || load_take_ack(&w));
    buf_unref(frame);
    wire_close(&w);
    mem_free(led);
    return ok;
}

int load_share_fill(char **arguments, int)
{
    struct raw_topic about;
    bool ok = raw_describe(arguments[0], arguments[1], &about) && about.partitions > 0 && about.leaderless == 0;
    for (int32_t i = 0; ok && i < about.brokers; i++)
        ok = fill_at_broker(&about, i, arguments[1], load_number(arguments[2]) / SHARER_RECORDS);
    raw_topic_deinit(&about);
    return ok ? 0 : load_fail("a partition has no leader, or a request was refused");
}

struct share_tally {
    int64_t all, least, most; /* confirmed records: of all partitions, of the slowest, of the fastest */
};

static struct share_tally tally_confirmed(const struct sharers *group)
{
    struct share_tally tally = {.least = INT64_MAX};
    for (const struct receipts *r = group->receipts; r < group->receipts + group->partitions; r++) {
        tally.all += r->confirmed;
        if (r->confirmed < tally.least) tally.least = r->confirmed;
        if (r->confirmed > tally.most) tally.most = r->confirmed;
    }
    return tally;
}

static bool time_sharers(struct sharers *group, int64_t backlog, int64_t seconds, char **pids, int pid_count)
{
    int64_t deadline_us = raw_now_us() + PATIENCE_US;
    while (tally_confirmed(group).least == 0)
        if (!sharers_turn(group) || raw_now_us() > deadline_us) return !load_fail("a partition hands out no records");
    int64_t before = tally_confirmed(group).all, setbacks = group->setbacks, began_us = raw_now_us();
    double cpu_ms = -process_cpu_ms(pids, pid_count);
    while (raw_now_us() - began_us < seconds * 1000000 && tally_confirmed(group).most < backlog)
        if (!sharers_turn(group)) return false;
    cpu_ms += process_cpu_ms(pids, pid_count);
    double records = (double)(tally_confirmed(group).all - before);
    if (records == 0) return !load_fail("no record was confirmed");
    (void)printf("%.0f %.2f\n", records * 1e6 / (double)(raw_now_us() - began_us), cpu_ms * 1000 / records);
    if (group->setbacks > setbacks) (void)fprintf(stderr, "load: %" PRId64 " fetches got an error\n", group->setbacks - setbacks);
    return true;
}

int load_share_rate(char **arguments, int count)
{
    struct sharers group = {
        .addresses = arguments[0], .topic = arguments[1], .group = arguments[2], .count = (int32_t)load_number(arguments[3])};
    bool ok = sharers_open(&group) && time_sharers(&group, load_number(arguments[4]), load_number(arguments[5]), arguments + 6, count - 6);
    sharers_close(&group);
    return ok ? 0 : 1;
}

/* ---- the run with checks ---- */

/* Keeps a backlog in one partition, with acks=all. */
struct share_feeder {
    struct wire wire;
    struct buf *frame;
    bool is_waiting;
    int64_t end;  /* of the partition after the last acknowledged write */
    int64_t goal; /* confirmed records at which the current step is done */
};
struct checked_run {
    struct sharers group;
    struct share_feeder *feeders; /* by partition */
};

static bool is_readable(int fd) { return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) > 0; }

/* The base offset stands before the append time and the throttle time, at the end of an answer of Produce v3. */
static bool take_feeder_ack(struct share_feeder *feeder)
{
    struct buf *answer = NULL;
    bool ok = wire_receive(&feeder->wire, &answer) == WIRE_ANSWERED && raw_produce_error(answer) == 0;
    if (ok) {
        struct reader r = reader_make(slice_make(answer->data + answer->size - 20, 8));
        feeder->end = reader_i64(&r) + FEED_RECORDS;
    }
    buf_unref(answer);
    feeder->is_waiting = false;
    return ok;
}

static bool send_feeder_batch(struct checked_run *run, int32_t partition)
{
    struct share_feeder *feeder = &run->feeders[partition];
    char node[RAW_ADDRESS_MAX];
    bool is_open =
        feeder->wire.fd >= 0 || (sharers_find_node(&run->group, node) && raw_open_leader(node, run->group.topic, partition, &feeder->wire));
    feeder->is_waiting = is_open && wire_send(&feeder->wire, buf_slice(feeder->frame));
    return feeder->is_waiting;
}

static bool turn_checked_run(struct checked_run *run, bool feeds)
{
    for (int32_t p = 0; p < run->group.partitions; p++) {
        struct share_feeder *feeder = &run->feeders[p];
        bool ok = !feeder->is_waiting || !is_readable(feeder->wire.fd) || take_feeder_ack(feeder);
        if (ok && feeds && !feeder->is_waiting && feeder->end - run->group.receipts[p].delivered_end < FEED_BACKLOG)
            ok = send_feeder_batch(run, p);
        if (!ok) wire_close(&feeder->wire);
    }
    return sharers_turn(&run->group);
}

static bool is_step_done(const struct checked_run *run)
{
    for (int32_t p = 0; p < run->group.partitions; p++)
        if (run->group.receipts[p].confirmed < run->feeders[p].goal) return false;
    for (int32_t i = 0; i < run->group.count; i++)
        if (!run->group.members[i].has_beaten) return false;
    return true;
}

/* Goes on until each partition has confirmed many more records, and each member has been in touch with the coordinator. */
static bool run_share_step(struct checked_run *run)
{
    int64_t deadline_us = raw_now_us() + STEP_PATIENCE_US;
    for (int32_t p = 0; p < run->group.partitions; p++) run->feeders[p].goal = run->group.receipts[p].confirmed + STEP_RECORDS;
    for (int32_t i = 0; i < run->group.count; i++) run->group.members[i].has_beaten = false;
    while (!is_step_done(run))
        if (!turn_checked_run(run, true) || raw_now_us() > deadline_us) return !load_fail("the group does not go on");
    return puts("done") >= 0 && fflush(stdout) == 0;
}

static bool follow_share_steps(struct checked_run *run)
{
    for (char byte = 0;;) {
        if (!turn_checked_run(run, true)) return false;
        if (!is_readable(STDIN_FILENO)) continue;
        if (read(STDIN_FILENO, &byte, 1) != 1 || byte != '\n') return true;
        if (!run_share_step(run)) return false;
    }
}

/* DescribeShareGroupOffsets v0. Returns -1 if the coordinator does not tell. */
static int64_t ask_share_start(struct sharers *group, int32_t partition)
{
    char node[RAW_ADDRESS_MAX], coordinator[RAW_ADDRESS_MAX];
    struct wire w;
    struct writer body;
    struct reader r;
    if (!sharers_find_node(group, node) || !raw_find_coordinator(node, RAW_GROUP, group->group, coordinator) ||
        !wire_open(&w, coordinator, RAW_TIMEOUT_MS))
        return -1;
    writer_init(&body, 128);
    writer_uvarint(&body, 2); /* one group */
    wire_put_compact_string(&body, group->group);
    writer_uvarint(&body, 2); /* one topic */
    wire_put_compact_string(&body, group->topic);
    writer_uvarint(&body, 2); /* one partition */
    writer_i32(&body, partition);
    for (int i = 0; i < 3; i++) writer_u8(&body, 0); /* tags */
    struct buf *frame = wire_call(&w, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, true, writer_slice(&body), &r);
    writer_deinit(&body);
    wire_close(&w);
    if (!frame) return -1;
    (void)reader_bytes(&r, 4 + 1); /* throttle, one group */
    (void)wire_get_compact_string(&r);
    bool has_topic = wire_get_compact_count(&r) == 1;
    (void)wire_get_compact_string(&r);
    (void)reader_bytes(&r, 16 + 1 + 4); /* topic id, one partition */
    int64_t start = reader_i64(&r);
    buf_unref(frame);
    return has_topic && reader_ok(&r) ? start : -1;
}

/* The stored start proves that the acceptances in doubt have counted, unless a record was given up: the caller looks at the deliveries. */
static bool finish_checked_run(struct checked_run *run)
{
    int64_t deadline_us = raw_now_us() + STEP_PATIENCE_US, records = 0;
    int deliveries = 0;
    for (int32_t p = 0; p < run->group.partitions; p++) {
        const struct share_feeder *feeder = &run->feeders[p];
        const struct receipts *receipts = &run->group.receipts[p];
        while (feeder->is_waiting || ask_share_start(&run->group, p) < feeder->end)
            if (!turn_checked_run(run, false) || raw_now_us() > deadline_us) return !load_fail("the group does not reach the end");
        if (!receipts_are_complete(receipts, feeder->end)) return false;
        records += feeder->end;
        if (receipts->deliveries_most > deliveries) deliveries = receipts->deliveries_most;
    }
    (void)printf("%" PRId64 " %" PRId64 " %" PRId64 " %d\n", records, tally_confirmed(&run->group).all, run->group.setbacks, deliveries);
    return true;
}

int load_share_check(char **arguments, int)
{
    struct checked_run run = {.group = {.addresses = arguments[0],
                                        .topic = arguments[1],
                                        .group = arguments[2],
                                        .count = (int32_t)load_number(arguments[3]),
                                        .is_exact = true,
                                        .released_every = RELEASED_EVERY}};
    bool ok = sharers_open(&run.group);
    run.feeders = mem_calloc((size_t)run.group.partitions, sizeof *run.feeders);
    for (int32_t p = 0; p < run.group.partitions; p++)
        run.feeders[p] = (struct share_feeder){.wire.fd = -1, .frame = raw_spread_frame(run.group.topic, -1, p, 1, FEED_RECORDS, 10)};
    ok = ok && follow_share_steps(&run) && finish_checked_run(&run);
    for (int32_t p = 0; p < run.group.partitions; p++) {
        wire_close(&run.feeders[p].wire);
        buf_unref(run.feeders[p].frame);
    }
    mem_free(run.feeders);
    sharers_close(&run.group);
    return ok ? 0 : 1;
}
