#include "tests/bench/ring.h"

#include "common/assert.h"

#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { RING_ENTRIES = 2048 };

static _Atomic uint32_t *ring_word(const struct ring *ring, uint32_t offset) { return (void *)(ring->queues + offset); }

bool ring_open(struct ring *ring)
{
    *ring = (struct ring){.layout.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN};
    ring->fd = (int)syscall(SYS_io_uring_setup, RING_ENTRIES, &ring->layout);
    if (ring->fd < 0) return false;
    size_t size = ring->layout.sq_off.array + RING_ENTRIES * sizeof(uint32_t);
    ring->queues = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, ring->fd, IORING_OFF_SQ_RING);
    ring->entries = mmap(NULL, RING_ENTRIES * sizeof *ring->entries, PROT_READ | PROT_WRITE, MAP_SHARED, ring->fd, IORING_OFF_SQES);
    ASSERT(ring->queues != MAP_FAILED && ring->entries != MAP_FAILED);
    for (uint32_t i = 0; i < RING_ENTRIES; i++) ring_word(ring, ring->layout.sq_off.array)[i] = i;
    return true;
}

void ring_queue(struct ring *ring, struct io_uring_sqe entry)
{
    _Atomic uint32_t *tail = ring_word(ring, ring->layout.sq_off.tail);
    ring->entries[*tail % RING_ENTRIES] = entry;
    ++*tail;
    ring->queued++;
}

void ring_submit(struct ring *ring, uint32_t count)
{
    long submitted = syscall(SYS_io_uring_enter, ring->fd, ring->queued, count, IORING_ENTER_GETEVENTS, NULL, 0);
    ASSERT(submitted == ring->queued);
    ring->queued = 0;
}

bool ring_take(struct ring *ring, int32_t *result, uint64_t *user)
{
    const struct io_uring_cqe *completions = (void *)(ring->queues + ring->layout.cq_off.cqes);
    _Atomic uint32_t *head = ring_word(ring, ring->layout.cq_off.head);
    if (*head == *ring_word(ring, ring->layout.cq_off.tail)) return false;
    const struct io_uring_cqe *done = &completions[*head % ring->layout.cq_entries];
    *result = done->res;
    *user = done->user_data;
    ++*head;
    return true;
}
