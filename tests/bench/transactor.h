/* A transactional producer over plain sockets. It speaks transactions v2 (KIP-890): InitProducerId v4, Produce v12, TxnOffsetCommit v5
 * and EndTxn v5. Each call blocks, repeats its request after a temporary error, and returns false after any other. One owner thread. */
#ifndef SKIFF_TESTS_BENCH_TRANSACTOR_H
#define SKIFF_TESTS_BENCH_TRANSACTOR_H

#include "tests/bench/raw.h"

enum { TRANSACTOR_ID_MAX = 96 };

struct transactor {
    char id[TRANSACTOR_ID_MAX], group[TRANSACTOR_ID_MAX];
    const char *topic;
    int32_t partition;
    struct wire coordinator, group_coordinator, leader;
    int64_t producer_id;
    int16_t epoch;
    int64_t offset; /* of its last batch */
};

/* Connects and gets a producer id. Call transactor_close() also after a failure. */
bool transactor_open(struct transactor *t, const char *address, const char *id, const char *topic, int32_t partition);
void transactor_close(struct transactor *t);
/* InitProducerId. Needs only `id` and `coordinator`. */
bool transactor_register(struct transactor *t);
/* Begins a transaction with its only batch. */
bool transactor_produce(struct transactor *t, int32_t records, size_t size);
bool transactor_send_offset(struct transactor *t);
bool transactor_end(struct transactor *t, bool commits);

#endif
