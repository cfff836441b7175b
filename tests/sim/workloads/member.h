/* A model member of the one consumer group of a simulated cluster, and what all of them were told.
 *
 * It joins, assigns when it leads, syncs, reads the group's offsets, and then sends heartbeats, commits, reads and sometimes leaves.
 * With the consumer protocol (KIP-848) heartbeats do the joining, and its member epoch is its generation.
 * Nothing is consumed: an offset is a number that says which commit it was. What the coordinators answer must fit together:
 *
 *   G-GEN     no generation is older than one that was stored before the question
 *   G-OWN     in a generation that was stored no partition has two owners; and no two members hold a partition at the same time
 *   G-OFFDUR  once a commit was acknowledged, there is an offset
 *   G-OFFMON  the offset that is read is that of a commit, and of none that an acknowledged one has replaced
 *   G-STATIC  a static member's former process cannot commit, and its current one is not fenced
 *   G-LIVE    when the faults are over, the group is stable in a bound of time (the caller waits for it)
 *
 * In some seeds members are static, have racks, or have different subscriptions, which they change.
 * A commit whose answer did not come may count at any time, or never.
 * Members read offsets from any node now and then: one that was coordinator, is cut off and does not know it yet must not answer. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_MEMBER_H
#define SKIFF_TESTS_SIM_WORKLOADS_MEMBER_H

#include "common/env.h"
#include "tests/sim/workloads/workload.h"

#define GROUP_COMMITS_MAX     4096 /* of a partition and run; then no more */
#define GROUP_GENERATIONS_MAX 4096
#define MEMBER_ID_MAX         128
#define MEMBER_GROUP          "group"
#define MEMBER_SESSION_MS     4000
#define MEMBER_REBALANCE_MS   4000

/* A set has GROUP_PARTITIONS bits for each topic. The second topic is __consumer_offsets, which costs nothing; it gets no commits. */
#define GROUP_TOPICS     2
#define GROUP_SET_BITS   (GROUP_PARTITIONS + 2)
#define GROUP_FIRST_SET  ((1u << GROUP_PARTITIONS) - 1)
#define GROUP_SECOND_SET (3u << GROUP_PARTITIONS)

struct client;

/* In a mixed group a member draws its protocol whenever it joins under a new id. So the group migrates, both ways. */
enum member_protocols { MEMBERS_CLASSIC, MEMBERS_CONSUMER, MEMBERS_MIXED };

/* A member held a partition from when it got the assignment until it sent a heartbeat that the coordinator accepted. */
struct group_tenure {
    int64_t from_us, until_us;
};
struct group_commit {
    int64_t began_us, acked_us; /* -1: not acknowledged */
};
struct group_history {
    struct verdict *verdict;
    int32_t stored_generation; /* the newest that a member was told after it had been stored; -1 */
    struct group_commit commits[GROUP_PARTITIONS][GROUP_COMMITS_MAX];
    int64_t counts[GROUP_PARTITIONS];
    uint8_t owners[GROUP_GENERATIONS_MAX][GROUP_SET_BITS];             /* client + 1 */
    struct group_tenure tenures[WORKLOAD_CLIENTS_MAX][GROUP_SET_BITS]; /* the last of each */
    enum member_protocols protocols;
    const struct workload_topic *topic;
    struct uuid second_id;
    uint32_t static_clients; /* a bit for each */
    bool has_racks, has_second_topic;
    uint64_t acked, read, rebalances, heartbeats, fencings;
};
void group_history_init(struct group_history *history, struct verdict *verdict, enum member_protocols protocols);
/* The offset to commit; -1: enough. */
int64_t group_history_begin(struct group_history *history, uint32_t partition, int64_t now_us);
void group_history_acked(struct group_history *history, uint32_t partition, int64_t offset, int64_t now_us);
/* Whether each of the first `count` partitions has an acknowledged commit that was sent since then. */
bool group_history_has_commits(const struct group_history *history, uint32_t count, int64_t since_us);
/* `asked_us`: when the question left. */
void group_history_read(struct group_history *history, uint32_t partition, int64_t offset, int64_t asked_us);
void group_history_forget_generations(struct group_history *history);
void group_history_synced(struct group_history *history, uint32_t client, int32_t generation, uint32_t owned);
/* The client begins to hold this set of partitions. */
void group_history_taken(struct group_history *history, uint32_t client, uint32_t taken, int64_t now_us);
/* The coordinator accepted a heartbeat that left at `asked_us`, when the client held `owned`. */
void group_history_confirmed(struct group_history *history, uint32_t client, uint32_t owned, int64_t asked_us);

/* All members are in one generation and have just the partitions that they subscribe to. */
bool members_are_stable(const struct workload *workload);

#endif
