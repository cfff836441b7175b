/* As much of io_uring as the floors need. */
#ifndef SKIFF_TESTS_BENCH_RING_H
#define SKIFF_TESTS_BENCH_RING_H

#include <linux/io_uring.h>
#include <stdbool.h>
#include <stdint.h>

struct ring {
    int fd;
    struct io_uring_params layout;
    uint8_t *queues;
    struct io_uring_sqe *entries;
    uint32_t queued;
};

/* Returns false if the kernel does not allow it. The ring stays until the process ends. */
bool ring_open(struct ring *ring);
void ring_queue(struct ring *ring, struct io_uring_sqe entry);
/* Submits what is queued, and waits for `count` completions. */
void ring_submit(struct ring *ring, uint32_t count);
/* Returns false if nothing more has completed. */
bool ring_take(struct ring *ring, int32_t *result, uint64_t *user);

#endif
