/* Sends requests at a fixed rate over several connections (lanes), whether answers come or not. A latency counts from the time at which the
 * request was due, so a stall of the server shows in all requests that had to wait. */
#ifndef SKIFF_TESTS_BENCH_OPEN_LOOP_H
#define SKIFF_TESTS_BENCH_OPEN_LOOP_H

#include "tests/support/wire.h"

enum { OPEN_LOOP_LANES = 16 };

struct open_loop_lane {
    struct wire wire;
    struct buf *frame; /* the request that this lane sends each time */
    /* A ring with the due times of the requests that have no answer yet. */
    int64_t *due_us;
    size_t first, count;
};
struct open_loop {
    struct open_loop_lane lanes[OPEN_LOOP_LANES];
    int (*error_of)(const struct buf *answer);
    int64_t *latencies_us;
    size_t answered, total;
};

/* The caller must then give each lane its connection and its frame. */
void open_loop_init(struct open_loop *loop, int64_t rate, int64_t seconds, int (*error_of)(const struct buf *answer));
void open_loop_deinit(struct open_loop *loop);
/* Runs the load, and prints p50, p99, p99.9 and the maximum in microseconds. Returns false if a request was refused or the system cannot
 * keep up. */
bool open_loop_run(struct open_loop *loop, int64_t rate);

void sort_i64(int64_t *values, size_t count);
/* Sorts the latencies in place. */
void print_percentiles(int64_t *us, size_t count);

#endif
