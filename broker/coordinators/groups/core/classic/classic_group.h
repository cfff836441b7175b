/* A group of the classic protocol: its members, and where it stands in a rebalance. Its fields are in struct group (group.h).
 * Invariants, states and the table of transitions stand at the top of classic_group.c.
 *
 * Terms
 *
 *   protocol       A way to assign partitions that a member supports (Kafka's name for it), with metadata. Both are opaque bytes here.
 *
 *   generation     The members that have joined one rebalance, numbered. A request of another generation is refused.
 *
 *   to park        To keep a JoinGroup or SyncGroup without an answer until the others have come.
 *
 *   pending        A member id that was given to a client which has not joined with it yet (KIP-394).
 *
 *   static member  A member with an instance id: another process may take its place without a rebalance (KIP-345).
 *
 *   batch          Records of this group that are on their way to the log. Their effect comes when they are committed.
 *
 * Which fields may be trusted, by state
 *
 *   every state            members, votes, pending and generation, as this coordinator knows them. `offsets` and `logged` hold only what is
 *                          committed, so the next coordinator will know it, too.
 *
 *   EMPTY                  There are no members, no leader and no protocol_name.
 *
 *   PREPARING_REBALANCE    protocol_name, assignments and the leader are left over from the generation before, and some members may not
 *                          join again.
 *
 *   COMPLETING_REBALANCE   generation, protocol_name, leader and members are the new ones. The log does not have them yet, and a new
 *                          coordinator would not know them. The assignments are not stored yet: those of the members mean nothing.
 *
 *   STABLE                 Everything. All of it is committed, except for a static member whose replacement is on its way to the log.
 *
 *   DEAD                   No group in memory has this state. Clients are told it of groups that do not exist. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CLASSIC_CLASSIC_GROUP_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CLASSIC_CLASSIC_GROUP_H

#include "broker/coordinators/groups/core/base/group_shard.h"

/* How many members support a protocol. */
struct protocol_votes {
    uint32_t members;
    uint32_t cast; /* votes for it, while a protocol is selected */
    uint32_t size;
    uint8_t name[];
};

struct member_protocol {
    struct slice name, metadata;
};

struct group_member {
    struct group *group;
    struct slice id;          /* owned, like all slices here */
    struct slice instance_id; /* SLICE_NULL: dynamic */
    struct slice client_id, client_host;
    int32_t session_timeout_ms, rebalance_timeout_ms;
    struct member_protocol *protocols; /* in the order of the member's preference; one block of memory */
    uint32_t protocol_count;
    struct slice assignment;
    struct group_request *join, *sync; /* parked */
    bool is_new;                       /* its first JoinGroup has no answer yet: its session may expire while it waits */
    bool is_pending_sync;              /* it was told the current generation and has not synced */
    int64_t heard_ms;                  /* last heartbeat, join, sync or commit */
    struct group_timer session;
};

/* A member id that a client got with MEMBER_ID_REQUIRED (KIP-394). */
struct group_pending {
    struct group *group;
    struct slice id;
    struct group_timer timer;
};

extern const struct group_type classic_group_type;

/* As DescribeGroups names it. */
const char *group_state_name(enum group_state state);
/* The member's metadata for a protocol; SLICE_NULL if it does not support that. */
struct slice group_member_metadata(const struct group_member *member, struct slice protocol);
/* Fills one group of a DescribeGroups answer (authorized operations are the caller's). The shard must be ACTIVE, or the error says
 * why not. Slices point into the group: encode before the next step. */
void group_shard_describe(const struct group_shard *shard, struct slice group_id, int16_t version, struct arena *arena,
                          struct describe_groups_response_groups *out);

/* ---- for the other types, whose groups begin and may end as classic ones ---- */

struct group *classic_create(struct group_shard *shard, struct slice id);
struct group *group_get_or_create(struct group_shard *shard, struct slice id);
/* Applies the tombstone of the classic record. */
void classic_forget_record(struct group_shard *shard, struct group *group);
/* Ends the replay of a record: destroys the group if it has no record left. */
void group_drop_if_void(struct group_shard *shard, struct group *group);
/* Removes all members and pending ids without answering anything, and leaves a simple group. */
void group_forget_classic(struct group_shard *shard, struct group *group);
/* Makes the group what its committed classic record says, as the next coordinator would. */
void group_reload_classic(struct group_shard *shard, struct group *group);
struct group_member *group_find_member(const struct group *group, struct slice id);
struct member_protocol *protocols_copy(const struct group *group, const struct join_group_request_protocols *protocols, int32_t count,
                                       uint32_t *out_count);

#endif
