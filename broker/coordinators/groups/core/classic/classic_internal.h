/* The steps in the life of a classic group. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CLASSIC_CLASSIC_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CLASSIC_CLASSIC_INTERNAL_H

#include "broker/coordinators/groups/core/base/group_effects.h"
#include "broker/coordinators/groups/core/classic/classic_group.h"

/* ---- classic_group.c ---- */

/* Removes all members and pending ids without answering anything. */
void group_forget_members(struct group_shard *shard, struct group *group);
void group_become(struct group_shard *shard, struct group *group, enum group_state state);
void group_remember(struct group_shard *shard, struct group *group, enum rebalance_cause cause, const struct group_member *member,
                    struct slice told);

struct group_member *group_find_instance(const struct group *group, struct slice instance_id);
void classic_invariants(const struct group *group);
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
void classic_on_join_timeout(struct group_shard *shard, struct group_timer *timer);
void classic_on_sync_timeout(struct group_shard *shard, struct group_timer *timer);
void classic_on_session_timeout(struct group_shard *shard, struct group_timer *timer);
void classic_on_pending_timeout(struct group_shard *shard, struct group_timer *timer);

/* ---- requests ---- */

void on_join(struct group_shard *shard, struct group *group, struct group_request *request);
void on_static_stored(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
void on_create_failed(struct group_shard *shard, struct group *group, enum kafka_error error);
void on_sync(struct group_shard *shard, struct group *group, struct group_request *request);
void on_heartbeat(struct group_shard *shard, struct group *group, struct group_request *request);
void on_leave(struct group_shard *shard, struct group *group, struct group_request *request);

/* ---- records (classic_records.c) ---- */

/* Adds the group as it is, with these assignments; count 0: with those that the members have. */
void batch_add_metadata(struct group_batch *batch, const struct sync_group_request_assignments *assignments, int32_t count);
/* For struct group_type. */
bool classic_replay(const struct group_type *type, struct group_shard *shard, const struct group_record_key *key,
                    const struct group_record *record);
void classic_resume(struct group_shard *shard, struct group *group);

#endif
