/* The simulator's object store (common/store.h). All nodes share it. The keys of a node whose URL is s3://BUCKET/PREFIX/ begin with that
 * prefix. It is empty and well at first.
 *
 * It does all that the interface allows: calls overtake each other, pages of keys are short, and a write or a deletion may take effect
 * after it has failed, was cancelled, or its process has died. */
#ifndef SKIFF_TESTS_SIM_KERNEL_SIM_STORE_H
#define SKIFF_TESTS_SIM_KERNEL_SIM_STORE_H

#include "common/store.h"
#include "tests/sim/kernel/sim.h"

#define SIM_STORE_EVERYBODY UINT64_MAX

/* What the store does with the checksum of a PUT. One that repeats it does not show later damage; one that verifies it does. */
enum sim_checksums { SIM_CHECKSUMS_IGNORED, SIM_CHECKSUMS_REPEATED, SIM_CHECKSUMS_VERIFIED, SIM_CHECKSUMS_KINDS };

/* The test changes these at any time. They count for calls that begin later. Sets of nodes are bits, in the order of their creation. */
struct sim_store_faults {
    int64_t least_us, mean_us; /* of a call: 500 us and an exponential part of 1 ms at first */
    uint64_t refused;          /* the calls of these nodes fail at once, and have no effect */
    uint64_t unanswered;       /* those of these fail after `timeout_us` */
    uint32_t forbidden;        /* the verbs, as bits, that fail with ERR_DENIED */
    int64_t timeout_us;        /* 3 s at first */
    uint32_t failing_percent;
    uint32_t wrong_percent; /* of GETs have a flipped bit */
    int64_t late_us;        /* half of the calls that fail, or whose process dies, take effect all the same, at most so much later */
    bool ignores_conditions; /* of PUTs */
    enum sim_checksums checksums, next_checksums;
    uint32_t uploads_until_next; /* probes and PUTs of files; 0: no change is due */
};
struct sim_store_faults *sim_store_faults(struct sim *sim);

/* Valid until the store changes. */
struct sim_object {
    char key[STORE_KEY_MAX];
    uint8_t *bytes;
    size_t size, sent_bytes;
    enum sim_checksums checksums; /* as the store was when it took the object */
    uint32_t told_checksum;
};
static inline struct slice sim_object_bytes(const struct sim_object *object) { return slice_make(object->bytes, object->size); }
/* NULL: there is none. */
struct sim_object *sim_store_find(struct sim *sim, const char *key);
/* All objects whose keys begin with `prefix` follow each other, in the order of their keys. */
struct sim_object *sim_store_list(struct sim *sim, const char *prefix, size_t *count);
/* Tampering, past all nodes. */
void sim_store_put(struct sim *sim, const char *key, struct slice bytes);
void sim_store_delete(struct sim *sim, const char *key);

/* Calls on_change() after each write, and after each deletion, for which `object` is NULL. */
void sim_store_watch(struct sim *sim, void (*on_change)(void *context, const char *key, const struct sim_object *object), void *context);
/* The calls of this kind that have begun. */
uint64_t sim_store_call_count(struct sim *sim, enum store_verb verb);
/* The writes and deletions of this node that have taken effect. */
uint64_t sim_store_change_count(struct sim *sim, const struct sim_node *node);
/* Whether a write or a deletion is under way, or may still take effect. */
bool sim_store_is_changing(struct sim *sim);

#endif
