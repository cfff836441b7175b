/* Checks a batch of a Produce request before the append: whether it is valid, whether its header matches its records, and whether it has
 * the topic's codec (compression.type). Corrects the last two. Decompresses the batch at most once.
 *
 *   batch_checker_try() ---- true, nearly always: the check is done
 *        | false: the check would take too long on the loop, or the checks of this turn have had their time
 *        v
 *   batch_checker_submit() ---- on another thread, together with other waiting batches ----> done()
 *
 * Senders take turns on the threads. Each run has an allowance of time and memory. A batch that exceeds it is run again with the next
 * larger one: the loop's, a short job's, a long job's, and that with the most memory.
 *
 * If the topic has a schema.check, the records are also checked against their schemas. A batch with a schema that the shard does not have
 * is submitted, too. It waits for the lookup, and is then checked again on another thread.
 *
 * The other thread uses only the fields under "In" and "Out", and the bytes of the batch. */
#ifndef SKIFF_BROKER_REPLICATION_BATCH_CHECK_INTERNAL_H
#define SKIFF_BROKER_REPLICATION_BATCH_CHECK_INTERNAL_H

#include "broker/registry/check/record_check.h"
#include "common/env.h"
#include "common/list.h"
#include "common/shared_bytes.h"
#include "proto/records/record_batch.h"

#define BATCH_CHECK_LACKS_MEMORY                                                                                                           \
    "The check of this batch needs more than the %zu MiB that the broker has for one. Send smaller batches, or give the broker more "      \
    "memory."

struct produce_partition;

struct batch_check {
    /* In. */
    struct buf *buf;      /* contains `records`, whose header is corrected in place. From batch_checker_submit() on, this is a reference. */
    struct slice records; /* one batch, not yet checked */
    int16_t api_version;  /* of Produce */
    bool is_timed_by_log; /* LogAppendTime: the log sets the batch's time */
    bool is_recompressed; /* the topic has a compression.type other than `producer` */
    enum compression compression;
    int32_t level;
    struct record_batch_rules rules;
    int64_t due_max_ms;           /* the latest time that a record's delay header may name; 0: they are not looked at */
    struct record_check *schemas; /* owned; NULL: the topic has no schema.check. Its state matters only if `verdict` has no error. */
    struct check_allowance allowance; /* the checker sets it */
    /* Out. */
    bool needs_more;   /* than the allowance; there is no verdict yet */
    bool lacks_memory; /* the last allowance was too small: the verdict is an error without a message */
    bool was_slow;
    struct record_batch_verdict verdict;
    struct record_fault *faults; /* the invalid records; NULL: there are none, or the batch as a whole is invalid */
    int32_t fault_count;
    int32_t last_offset_delta;
    struct buf *converted; /* a reference to the batch to append instead; NULL: append it as it came */
    /* For the checker. */
    struct batch_checker *checker;
    struct check_sender *sender;
    bool is_long, is_largest; /* which allowance it needs */
    /* For the owner. */
    uint64_t sender_id;
    struct produce_partition *part; /* NULL: the request no longer waits */
    void (*done)(struct batch_check *check);
    void (*dropped)(struct batch_check *check); /* instead of done(), when the process ends */
    struct list_node node;
};

/* The most that a batch may expand to: 64 times the topic's limit for a batch, but at least 64 MiB. */
size_t batch_check_decompressed_max(int64_t message_bytes_max);
/* Frees `faults` and `schemas`. The caller owns `converted`. */
void batch_check_deinit(struct batch_check *check);
/* What the check will have to do beyond reading the batch once. */
enum batch_check_work { BATCH_CHECK_PLAIN, BATCH_CHECK_OPENS, BATCH_CHECK_CONVERTS };
enum batch_check_work batch_check_work(const struct batch_check *check);
/* Checks the batch on this thread, within its allowance. */
void batch_check_run(struct batch_check *check, struct record_walker *walker);
/* Whether it must be run again, and whether schemas must be looked up before that. */
bool batch_check_is_open(const struct batch_check *check);
bool batch_check_needs_schemas(const struct batch_check *check);

struct batch_checker;
struct check_memory {
    size_t node_bytes; /* for all checks of all shards that run at the same time */
    uint32_t shard_count;
    struct shared_bytes *long_jobs; /* the memory of those under way in all shards; may be NULL */
};
struct batch_checker *batch_checker_create(struct env *env, struct check_memory memory);
/* For the end of the process. Checks under way end with dropped() instead of done(). `checker` may be NULL. */
void batch_checker_destroy(struct batch_checker *checker);
/* False: the batch was not checked, and must be submitted. */
bool batch_checker_try(struct batch_checker *checker, struct batch_check *check);
/* `check` must come from mem_alloc(), and is freed after done(). */
void batch_checker_submit(struct batch_checker *checker, struct batch_check *check);

#endif
