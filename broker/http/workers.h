/* Runs the processes that answer requests about the cluster (broker/http/page_order.h), a few at a time. Any thread. */
#ifndef SKIFF_BROKER_HTTP_WORKERS_H
#define SKIFF_BROKER_HTTP_WORKERS_H

#include "broker/http/page_order.h"

struct workers {
    int turns[2]; /* a pipe with a byte for each worker that may still start */
    int stop[2];  /* a pipe that is readable once the node stops */
};
enum worker_end {
    WORKER_ANSWERED,
    WORKER_NO_TURN,     /* the others took too long, or the node stops */
    WORKER_NOT_STARTED, /* the system refused */
    WORKER_CUT_SHORT,   /* by one of its limits, or because the node stops */
};

/* False: there are no descriptors left. Call workers_deinit() all the same. */
bool workers_init(struct workers *workers);
void workers_deinit(const struct workers *workers);
/* Waits for a turn, and then for the worker. `order` and `answer` are files. Sets *result if the worker has answered. */
enum worker_end workers_run(const struct workers *workers, int order, int answer, struct page_result *result);
/* Makes workers_run() return at once, now and later. */
void workers_stop(const struct workers *workers);

#endif
