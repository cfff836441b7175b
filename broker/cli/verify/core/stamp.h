/* The bytes that travel with each record and say what it is, so that the judge keeps nothing for single records. */
#ifndef SKIFF_BROKER_CLI_VERIFY_CORE_STAMP_H
#define SKIFF_BROKER_CLI_VERIFY_CORE_STAMP_H

#include "common/slice.h"

#define STAMP_SIZE 25

struct stamp {
    int32_t partition;
    int64_t sequence;    /* from 0 in each partition */
    int64_t previous_ms; /* when the partition's last acknowledged record was sent: retention may not delete that one early */
    bool is_aborted;     /* written in a transaction that is never committed */
};

/* A checksum covers the stamp, `payload` and `seed`. The seed tells runs and topics apart. */
void stamp_encode(const struct stamp *stamp, uint32_t seed, struct slice payload, uint8_t out[static STAMP_SIZE]);
/* Returns false if the size or the checksum is wrong. */
bool stamp_decode(struct slice bytes, uint32_t seed, struct slice payload, struct stamp *out);

#endif
