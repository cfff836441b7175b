/* What groups of every type do with their shard: timers, answers, memory, and batches of records. Only the core includes it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_EFFECTS_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_BASE_GROUP_EFFECTS_H

#include "broker/coordinators/groups/core/base/group_staged.h"

/* ---- memory ---- */

/* A heap copy; null stays null. */
struct slice text_copy(struct slice text);
void text_free(struct slice text);

/* ---- effects (group_shard.c) ---- */

/* The timer fires in `delay_ms`, but at least a millisecond: otherwise a step that sets it again would never end. */
void timer_set(struct group_shard *shard, struct group_timer *timer, int64_t delay_ms);
void timer_cancel(struct group_shard *shard, struct group_timer *timer);
/* Hands the request, whose answer is filled in, back to the caller. */
void request_complete(struct group_shard *shard, struct group_request *request);
void request_fail(struct group_shard *shard, struct group_request *request, enum kafka_error error);
/* Fails every request of the list, and returns how many there were. */
uint32_t request_fail_all(struct group_shard *shard, struct list *requests, enum kafka_error error);
/* Full: there is no memory for new groups, members or offsets. For a small group that exists, that is an eighth later, so that its
 * consumers can restart. Exhausted, a quarter later: there is none for what running groups need, either. */
bool shard_is_full(const struct group_shard *shard);
bool shard_is_exhausted(const struct group_shard *shard);
/* The limit is offset.metadata.max.bytes, which Kafka counts in UTF-16 units. */
bool offset_metadata_is_too_large(const struct group_shard *shard, struct slice metadata);
/* Brings the shard's count of memory up to date. To be called after every change of what the group holds. */
void group_account(struct group_shard *shard, struct group *group);
/* Keeps the request if the group is being deleted, until the outcome is known. Returns false if it is not being deleted. */
bool request_waits(struct group_shard *shard, struct group *group, struct group_request *request);
/* `cluster` may be NULL. */
bool cluster_has_deleted(const struct group_cluster *cluster, struct uuid id, struct known_topic *out);

/* ---- batches (group_batch.c) ---- */

enum batch_kind {
    BATCH_OFFSETS,    /* commits, or tombstones of offsets: the effect is in the records */
    BATCH_DELETE,     /* the last tombstones of a group */
    BATCH_CREATE,     /* a new group, because a member joins */
    BATCH_EMPTY,      /* the group without members: the last one has gone */
    BATCH_ASSIGNMENT, /* the new generation with the assignments that the leader sent */
    BATCH_STATIC,     /* a static member has a new member id */
    BATCH_SNAPSHOT,   /* a part of a snapshot: records that are committed already */
    BATCH_CONSUMER,   /* records of a consumer group (consumer_log.c) */
};

struct record_span {
    size_t key_at, value_at, end;
    bool is_tombstone;
};

/* What a static member was before another process took its place. Put back if the log refuses the change. */
struct static_swap {
    struct slice old_id, new_id;
    int32_t session_timeout_ms, rebalance_timeout_ms;
    struct member_protocol *protocols;
    uint32_t protocol_count;
    struct slice leader_id; /* of the group's leader before the change */
};
void static_swap_deinit(struct static_swap *swap);

struct group_batch {
    struct group_append append;
    struct list_node node; /* in shard->batches */
    enum batch_kind kind;
    struct group *group;
    int64_t producer_id;           /* OFFSETS: of the transaction that commits them; -1: none */
    int32_t generation;            /* ASSIGNMENT */
    struct static_swap swap;       /* STATIC */
    bool lacks_group_tombstone;    /* DELETE: it follows when this batch is committed */
    bool is_given_up;              /* it timed out: whatever waited for it has got an error */
    struct group_request *request; /* its answer waits for this batch; may be NULL */
    struct list readers;           /* struct group_request: offset fetches with require_stable, and others that wait for its outcome */
    struct group_timer timer;
    /* While it is built. */
    struct writer bytes;
    struct record_span *spans;
    size_t capacity;
};

/* Whether the group's type wrote the batch, and gets its outcome. */
static inline bool batch_has_metadata(const struct group_batch *batch)
{
    return batch->kind != BATCH_OFFSETS && batch->kind != BATCH_DELETE && batch->kind != BATCH_SNAPSHOT;
}

struct group_batch *batch_create(struct group *group, enum batch_kind kind);
void batch_destroy(struct group_batch *batch);
void batch_add_offset(struct group_batch *batch, struct slice topic, int32_t partition, const struct offset_commit_value *value);
/* Adds an offset that is committed already, under this topic and id. */
void batch_copy_offset(struct group_batch *batch, struct slice topic, struct uuid id, const struct committed_offset *offset);
void batch_add_offset_tombstone(struct group_batch *batch, struct slice topic, int32_t partition);
/* A null value is a tombstone. */
void batch_add_record(struct group_batch *batch, struct slice key, struct slice value);
/* Adds the record of a classic group; a null value is its tombstone. */
void batch_add_classic_record(struct group_batch *batch, struct slice value);
/* Whether the batch has as many tombstones as one append should have. */
bool batch_is_full(const struct group_batch *batch);
/* Returns the batch or, if it is full, submits it and returns a new one. Only for tombstones of offsets. */
struct group_batch *batch_with_room(struct group_shard *shard, struct group_batch *batch);
/* Whether the batch is larger than any log takes: add nothing more. */
bool batch_is_too_large(const struct group_batch *batch);
/* Asks the caller to append the batch, which belongs to the shard from here on. `request`, which may be NULL, is answered with its outcome.
 */
void batch_submit(struct group_shard *shard, struct group_batch *batch, struct group_request *request);
/* Destroys an empty batch, and submits any other. */
void batch_submit_or_destroy(struct group_shard *shard, struct group_batch *batch);
/* Answers the request of the batch, unless it has its answer. */
void batch_answer(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
/* The newest batch of the group on its way to the log, not counting those of a snapshot; or NULL. */
struct group_batch *batch_newest(struct group_shard *shard, const struct group *group);
/* One that is on its way with a new metadata record of the classic group; or NULL. */
struct group_batch *batch_with_classic_record(const struct group_shard *shard, const struct group *group);
/* The request is handled again when the batch is committed. Otherwise it fails. */
void request_waits_for_batch(struct group_shard *shard, struct group_batch *batch, struct group_request *request);
/* Collects the keys of the group's offsets that are on their way to the log. The keys live as long as their batches. */
void batch_note_offsets_under_way(const struct group_shard *shard, const struct group *group, struct map *keys);
/* Looks the key of an offset up in a map of record keys; NULL: not there. */
const void *offset_key_find(const struct map *keys, struct slice group, struct slice topic, int32_t partition);
/* Adds tombstones for the group's offsets that are on their way to the log: those of one topic, or all (null). */
void batch_add_tombstones_under_way(struct group_shard *shard, struct group_batch *batch, struct slice topic);
enum kafka_error append_error_to_client(enum kafka_error error);

/* ---- groups (group.c) ---- */

struct group *group_create(struct group_shard *shard, struct slice id, const struct group_type *type);
/* Asserts that no request waits and no batch is on its way. */
void group_destroy(struct group_shard *shard, struct group *group);
struct group *group_get(const struct group_shard *shard, struct slice id);
/* Remembers the group's newest committed metadata record; `value` is copied, and null for a tombstone. */
void group_note_logged(struct group *group, struct slice value);
/* Notes why the group rebalances. `heard_ms` is when the member last sent a request; 0: never, or no member is the cause. */
void group_add_reason(const struct group_shard *shard, struct group *group, enum rebalance_cause cause, int32_t generation,
                      struct slice member_id, int64_t heard_ms, struct slice client_reason);

static inline size_t group_bytes(const struct group *group)
{
    return group->bytes + group->offsets.bytes + (group->type->heap_bytes ? group->type->heap_bytes(group) : 0);
}

static inline void group_put_offset(struct group_shard *shard, struct group *group, struct slice topic,
                                    const struct committed_offset *offset)
{
    uint64_t before = group->offsets.count;
    group_offsets_put(&group->offsets, topic, offset);
    shard->offset_count += group->offsets.count - before;
    group_account(shard, group);
}

#endif
