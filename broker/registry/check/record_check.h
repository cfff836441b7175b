/* Checks the keys and values of one batch against their schemas. A null key or value always passes.
 *
 *   record_check_run() --> PASSED, REFUSED
 *      ^    ^   '--------> NEEDS_MORE: run it again with a larger allowance
 *      |    '------------------'
 *      |        '--------> NEEDS_SCHEMAS --> record_check_look_up() --> UNAVAILABLE
 *      '-------------------------------------------'
 *
 * Owned by a shard's thread, which may lend it to another thread for record_check_run(). */
#ifndef SKIFF_BROKER_REGISTRY_CHECK_RECORD_CHECK_H
#define SKIFF_BROKER_REGISTRY_CHECK_RECORD_CHECK_H

#include "broker/registry/check/schema_cache.h"
#include "broker/registry/check/schema_rules.h"
#include "proto/records/record_batch.h"

#define RECORD_CHECK_FAULTS_MAX 100 /* bad records that a refusal names */

enum record_check_state {
    RECORD_CHECK_NEEDS_MORE, /* also before the first run, and after a lookup */
    RECORD_CHECK_NEEDS_SCHEMAS,
    RECORD_CHECK_PASSED,
    RECORD_CHECK_REFUSED,
    RECORD_CHECK_UNAVAILABLE, /* the producer should send the batch again */
};

/* What one run over a batch may take. */
struct check_allowance {
    size_t memory_bytes;
    uint64_t steps;    /* 0: this is the last run, which gets the steps that the batch's size pays for, and any `opened_max` */
    size_t opened_max; /* bytes that the batch may expand to */
    bool is_on_loop;   /* the caller is the owner */
};

struct record_check {
    enum record_check_state state;
    /* With REFUSED and UNAVAILABLE. The texts live as long as the check. */
    const char *message;
    const char *hidden_reason; /* what `message` keeps from the producer, for the log; otherwise NULL */
    struct record_fault *faults;
    int32_t fault_count;
    /* The rest is its own. */
    struct schema_rules rules;
    struct schema_cache *cache;
    uint64_t user_id;
    struct schema_set *schemas;
    struct schema_lookup *missing; /* NULL: none so far */
    struct arena arena;
    void (*on_looked_up)(void *user);
    void *user;
};

/* The schemas that are parsed for this check count against the share of `user_id` (common/pool.h). */
struct record_check *record_check_create(struct schema_cache *cache, const struct schema_rules *rules, uint64_t user_id);
/* `check` may be NULL. During a lookup only the end of the process may destroy it. */
void record_check_destroy(struct record_check *check);

/* `records` are the decompressed records of a valid batch. After the last run, NEEDS_MORE means that the memory was too little. */
void record_check_run(struct record_check *check, const struct record_batch *batch, struct slice records,
                      const struct check_allowance *allowance);
/* Calls done() later, on the owner's thread: within SCHEMA_LOOKUP_US, and the time that parsing takes. */
void record_check_look_up(struct record_check *check, void (*done)(void *user), void *user);

#endif
