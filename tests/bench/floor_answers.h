/* Just enough of Kafka's protocol for producers, transactions and offset commits. Every topic exists, and every request succeeds. */
#ifndef SKIFF_TESTS_BENCH_FLOOR_ANSWERS_H
#define SKIFF_TESTS_BENCH_FLOOR_ANSWERS_H

#include "common/writer.h"

#define FLOOR_HOST "127.0.0.1"
enum { FLOOR_NODES_MAX = 3 };

struct floor_cluster {
    int32_t nodes, partitions;
    int32_t ports[FLOOR_NODES_MAX];
};

/* What must have happened to a request before its answer is sent, in rising order. */
enum floor_promise { FLOOR_NOTHING, FLOOR_WRITTEN, FLOOR_DURABLE };

/* Appends the answer to `out`. `frame` is a request without its size. One that the floor does not know is a bug in the benchmark. */
enum floor_promise floor_answer(const struct floor_cluster *cluster, struct slice frame, struct writer *out);

#endif
