/* A producer at a fixed rate, and a consumer that stays some seconds behind it. */
#include "tests/bench/load.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/process.h"
#include "tests/bench/raw.h"

#include "common/mem.h"

#include <stdio.h>
#include <unistd.h>

enum { BEHIND_RECORDS = 128, BEHIND_RECORD_BYTES = 1010, BEHIND_BATCHES_PER_S = 200, BEHIND_FETCH_BYTES = 1 << 20 };

struct lagging_pair {
    const char *topic;
    struct wire producer, consumer;
    struct buf *frame;
    int64_t began_us, lag_batches, produced_batches, consumed_offset;
    int64_t *fetch_us; /* of this period */
    size_t fetch_count;
};

static bool fetch_behind(struct lagging_pair *pair)
{
    int64_t began_us = raw_now_us(), end = 0;
    size_t bytes = 0;
    bool ok = load_fetch(&pair->consumer, LOAD_FETCH_VERSION, pair->topic, BEHIND_FETCH_BYTES, &pair->consumed_offset, &end, &bytes);
    pair->fetch_us[pair->fetch_count++] = raw_now_us() - began_us;
    return ok;
}

/* Runs for as long as the lag is. */
static bool run_lag_period(struct lagging_pair *pair)
{
    bool ok = true;
    pair->fetch_count = 0;
    for (int64_t i = 0; ok && i < pair->lag_batches; i++) {
        int64_t early_us = pair->began_us + pair->produced_batches * 1000000 / BEHIND_BATCHES_PER_S - raw_now_us();
        if (early_us > 0) (void)usleep((useconds_t)early_us);
        ok = wire_send(&pair->producer, buf_slice(pair->frame)) && load_take_ack(&pair->producer);
        pair->produced_batches++;
        if (ok && pair->consumed_offset < (pair->produced_batches - pair->lag_batches) * BEHIND_RECORDS) ok = fetch_behind(pair);
    }
    return ok;
}

int load_behind(char **arguments, int count)
{
    struct lagging_pair pair = {.topic = arguments[1], .lag_batches = load_number(arguments[2]) * BEHIND_BATCHES_PER_S};
    if (pair.lag_batches <= 0) return load_fail("the lag must be at least a second");
    if (!raw_open_leader(arguments[0], pair.topic, 0, &pair.producer) || !raw_open_leader(arguments[0], pair.topic, 0, &pair.consumer))
        return load_fail("no leader");
    pair.frame = raw_produce_frame(pair.topic, -1, BEHIND_RECORDS, BEHIND_RECORD_BYTES);
    pair.fetch_us = mem_calloc((size_t)pair.lag_batches, sizeof *pair.fetch_us);
    pair.began_us = raw_now_us();
    bool ok = run_lag_period(&pair);
    for (int period = 0; ok && period < 2; period++) {
        double before_ms = process_cpu_ms(arguments + 3, count - 3), megabytes = (double)pair.lag_batches * (double)pair.frame->size / 1e6;
        ok = run_lag_period(&pair);
        sort_i64(pair.fetch_us, pair.fetch_count);
        (void)printf("%lld %.3f\n", (long long)pair.fetch_us[pair.fetch_count / 2],
                     (process_cpu_ms(arguments + 3, count - 3) - before_ms) / megabytes);
    }
    mem_free(pair.fetch_us);
    buf_unref(pair.frame);
    wire_close(&pair.producer);
    wire_close(&pair.consumer);
    return ok ? 0 : load_fail("a request was refused");
}
