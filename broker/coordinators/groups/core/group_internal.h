/* What the files of this folder share: effects of the shard, and the steps in the life of a group. Only they include it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_INTERNAL_H

#include "broker/coordinators/groups/core/group_shard.h"
#include "broker/coordinators/groups/core/group_staged.h"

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
/* Full: there is no memory for new groups, members or offsets. Exhausted, a quarter later: there is none for what running groups need,
 * either. */
bool shard_is_full(const struct group_shard *shard);
bool shard_is_exhausted(const struct group_shard *shard);
/* Brings the shard's count of memory up to date. To be called after every change of what the group holds. */
void group_account(struct group_shard *shard, struct group *group);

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

struct group_batch *batch_create(struct group *group, enum batch_kind kind);
void batch_destroy(struct group_batch *batch);
void batch_add_offset(struct group_batch *batch, struct slice topic, int32_t partition, const struct offset_commit_value *value);
void batch_add_offset_tombstone(struct group_batch *batch, struct slice topic, int32_t partition);
/* Adds the group as it is, with these assignments; count 0: with those that the members have. */
void batch_add_metadata(struct group_batch *batch, const struct sync_group_request_assignments *assignments, int32_t count);
/* For a consumer group these are several. */
void batch_add_group_tombstone(struct group_batch *batch);
/* A null value is a tombstone. */
void batch_add_record(struct group_batch *batch, struct slice key, struct slice value);
/* Adds the metadata record that is committed already, unchanged. */
void batch_add_logged_metadata(struct group_batch *batch);
/* Whether the batch has as many tombstones as one append should have. */
bool batch_is_full(const struct group_batch *batch);
/* Returns the batch or, if it is full, submits it and returns a new one. Only for tombstones of offsets. */
struct group_batch *batch_with_room(struct group_shard *shard, struct group_batch *batch);
/* Whether the batch is larger than any log takes: add nothing more. */
bool batch_is_too_large(const struct group_batch *batch);
/* Asks the caller to append the batch, which belongs to the shard from here on. `request`, which may be NULL, is answered with its outcome.
 */
void batch_submit(struct group_shard *shard, struct group_batch *batch, struct group_request *request);
void on_appended(struct group_shard *shard, uint64_t token, enum kafka_error error);
void on_batch_timeout(struct group_shard *shard, struct group_batch *batch);
/* The newest batch of the group on its way to the log, not counting those of a snapshot; or NULL. */
struct group_batch *batch_newest(struct group_shard *shard, const struct group *group);
/* One that is on its way with a new metadata record of the classic group; or NULL. */
struct group_batch *batch_with_classic_record(const struct group_shard *shard, const struct group *group);
/* The request is handled again when the batch is committed. Otherwise it fails. */
void request_waits_for_batch(struct group_shard *shard, struct group_batch *batch, struct group_request *request);
/* Collects the keys of the group's offsets that are on their way to the log. The keys live as long as their batches. */
void batch_note_offsets_under_way(const struct group_shard *shard, const struct group *group, struct map *keys);
/* Adds tombstones for the group's offsets that are on their way to the log: those of one topic, or all (null). */
void batch_add_tombstones_under_way(struct group_shard *shard, struct group_batch *batch, struct slice topic);
enum kafka_error append_error_to_client(enum kafka_error error);

/* ---- records (group_replay.c): the only code that changes committed offsets, live and while loading ---- */

void apply_record(struct group_shard *shard, const struct group_record *record);
/* A record of a transaction, or of none (-1). */
void apply_txn_record(struct group_shard *shard, const struct group_record *record, int64_t producer_id);
void group_put_offset(struct group_shard *shard, struct group *group, struct slice topic, const struct committed_offset *offset);
/* Starts the sessions of a group that was loaded, and the rebalance that it may need. */
void group_resume(struct group_shard *shard, struct group *group);
/* Makes the group what its committed classic record says, as the next coordinator would. */
void group_reload_classic(struct group_shard *shard, struct group *group);

/* ---- classic_group.c ---- */

struct group *group_create(struct group_shard *shard, struct slice id);
/* Asserts that no request waits and no batch is on its way. */
void group_destroy(struct group_shard *shard, struct group *group);
/* Removes all members and pending ids without answering anything. */
void group_forget_members(struct group_shard *shard, struct group *group);
/* The same, and leaves a simple group. */
void group_forget_classic(struct group_shard *shard, struct group *group);
struct group *group_get(const struct group_shard *shard, struct slice id);
void group_become(struct group_shard *shard, struct group *group, enum group_state state);
void group_remember(struct group_shard *shard, struct group *group, enum rebalance_cause cause, const struct group_member *member,
                    struct slice told);
void group_add_reason(struct group *group, const struct rebalance_reason *reason, struct slice member_id, struct slice told);

struct group_member *group_find_member(const struct group *group, struct slice id);
struct group_member *group_find_instance(const struct group *group, struct slice instance_id);
struct member_identity {
    struct slice id, instance_id, client_id, client_host;
    int32_t session_timeout_ms, rebalance_timeout_ms;
};
/* Adds a member behind the others. The first one becomes leader. */
struct group_member *group_add_member(struct group *group, const struct member_identity *identity,
                                      const struct join_group_request_protocols *protocols, int32_t count);
/* Its parked requests must have been answered. */
void group_remove_member(struct group_shard *shard, struct group_member *member);
/* The member takes over the new block; the old one belongs to the caller. */
void group_exchange_protocols(struct group_member *member, struct member_protocol *protocols, uint32_t count);
struct member_protocol *protocols_copy(const struct group *group, const struct join_group_request_protocols *protocols, int32_t count,
                                       uint32_t *out_count);
/* Gives the member another id. It moves behind the others. */
void group_rename_member(struct group_member *member, struct slice id);
bool group_has_protocols(const struct group_member *member, const struct join_group_request_protocols *protocols, int32_t count);
void group_set_assignment(struct group_member *member, struct slice assignment);
void group_set_protocol_type(struct group *group, struct slice type);
void group_set_protocol_name(struct group *group, struct slice name);
/* Whether a member with this protocol type and these protocols may join. */
bool group_supports(const struct group *group, struct slice type, const struct join_group_request_protocols *protocols, int32_t count);
/* The protocol that all support and most prefer. */
struct slice group_select_protocol(const struct group *group);
int32_t group_rebalance_timeout_ms(const struct group *group);
bool group_all_joined(const struct group *group);
/* NONE, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
enum kafka_error group_check_member(const struct group *group, struct slice member_id, struct slice instance_id);
struct group_pending *group_add_pending(struct group *group, struct slice id);
struct group_pending *group_find_pending(const struct group *group, struct slice id);
void group_remove_pending(struct group_shard *shard, struct group_pending *pending);

/* ---- answers to members (group_answers.c) ---- */

/* Starts the member's session timer anew. member_heard() also notes when: the member has sent something. */
void member_schedule(struct group_shard *shard, struct group_member *member);
void member_heard(struct group_shard *shard, struct group_member *member);
void member_park_join(struct group_shard *shard, struct group_member *member, struct group_request *request);
void member_park_sync(struct group_shard *shard, struct group_member *member, struct group_request *request);
/* They answer the member's parked request, and do nothing if there is none. */
void member_fail_join(struct group_shard *shard, struct group_member *member, struct slice member_id, enum kafka_error error);
void member_fail_sync(struct group_shard *shard, struct group_member *member, enum kafka_error error);
void member_complete_join(struct group_shard *shard, struct group_member *member);
void member_complete_sync(struct group_shard *shard, struct group_member *member);
/* Fills in the current generation. `with_members`: for a leader that shall assign. */
void request_fill_join(struct group_request *request, const struct group_member *member, bool with_members);
void request_fill_sync(struct group_request *request, const struct group_member *member);
/* Removes a member that has left, timed out, or was too slow. Its parked requests are answered UNKNOWN_MEMBER_ID. */
void member_drop(struct group_shard *shard, struct group_member *member);

/* ---- rebalance (group_rebalance.c) ---- */

void rebalance_prepare(struct group_shard *shard, struct group *group);
/* Begins a rebalance. If one is under way, completes it when all members have joined. */
void rebalance_prepare_or_complete(struct group_shard *shard, struct group *group);
void rebalance_complete_if_joined(struct group_shard *shard, struct group *group);
void rebalance_complete(struct group_shard *shard, struct group *group);
/* The member has sent its SyncGroup for this generation. */
void rebalance_member_synced(struct group_shard *shard, struct group_member *member);
void on_assignment_stored(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
void on_group_timer(struct group_shard *shard, struct group_timer *timer);

/* ---- requests ---- */

/* Hands a request that has passed the checks of the shard to one of the following. */
void request_route(struct group_shard *shard, struct group_request *request);
void on_join(struct group_shard *shard, struct group_request *request);
void on_static_stored(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
void on_create_failed(struct group_shard *shard, struct group *group, enum kafka_error error);
void on_sync(struct group_shard *shard, struct group_request *request);
void on_heartbeat(struct group_shard *shard, struct group_request *request);
void on_leave(struct group_shard *shard, struct group_request *request);
void on_offset_commit(struct group_shard *shard, struct group_request *request);
void on_offset_fetch(struct group_shard *shard, struct group_request *request);
void answer_offset_fetch(struct group_shard *shard, struct group_request *request);
void on_offset_delete(struct group_shard *shard, struct group_request *request);
void on_delete(struct group_shard *shard, struct group_request *request);
/* Keeps the request if the group is being deleted, until the outcome is known. Returns false if it is not being deleted. */
bool request_waits(struct group_shard *shard, struct group *group, struct group_request *request);

/* ---- the state again (group_snapshot.c) ---- */

void on_snapshot(struct group_shard *shard);
void snapshot_on_committed(struct group_shard *shard, const struct group_batch *batch);
/* To be called for every refused batch, not only those of the snapshot. */
void snapshot_on_refused(struct group_shard *shard, const struct group_batch *batch);
/* Writes the next lot if the last one is committed. */
void snapshot_go_on(struct group_shard *shard);
/* Remembers the group's newest committed metadata record; `value` is copied, and null for a tombstone. */
void group_note_logged(struct group *group, struct slice value);

/* ---- deleted topics that are kept (group_deleted.c) ---- */

/* `cluster` may be NULL. */
bool cluster_has_deleted(const struct group_cluster *cluster, struct uuid id, struct known_topic *out);
/* Moves offsets to where the metadata wants them. `just_deleted` may be NULL. */
void move_deleted_offsets(struct group_shard *shard, const struct known_topic *just_deleted);
/* Whether a topic was brought back, but not yet the group's offsets in it. */
bool group_awaits_offsets(const struct group_shard *shard, const struct group *group);

/* ---- expiry (group_expiry.c) ---- */

void on_expiry(struct group_shard *shard);
void on_topic_deleted(struct group_shard *shard, struct slice topic, struct uuid id);

#endif
