/* Why a group has rebalanced. DescribeGroups sends a cause as its text, so the texts stay. */
#ifndef SKIFF_PROTO_REBALANCE_CAUSE_H
#define SKIFF_PROTO_REBALANCE_CAUSE_H

#include "common/array.h"

enum rebalance_cause {
    REBALANCE_MEMBER_JOINED,
    REBALANCE_MEMBER_LEFT,       /* LeaveGroup, its own or an administrator's */
    REBALANCE_MEMBER_TIMED_OUT,  /* no heartbeat within the session timeout; gap_ms tells how long */
    REBALANCE_NOT_REJOINED,      /* did not join within the rebalance timeout */
    REBALANCE_NOT_SYNCED,        /* joined, but did not sync within the rebalance timeout; the leader's assignment counts too */
    REBALANCE_PROTOCOLS_CHANGED, /* a member joined again with other metadata, e.g. another subscription */
    REBALANCE_LEADER_REJOINED,   /* e.g. because it saw that topics changed */
    REBALANCE_STATIC_REPLACED,   /* another process took over an instance id while the group could not go on with it */
    REBALANCE_STORE_FAILED,      /* the assignment could not be written */
    REBALANCE_OVER_CAPACITY,     /* loaded with more members than group.max.size */
    REBALANCE_DOWNGRADED,        /* a consumer group has become a classic one */
    REBALANCE_FORCED,
    /* Only in consumer groups. */
    REBALANCE_RESUBSCRIBED,
    REBALANCE_TOPICS_CHANGED,
    REBALANCE_NOT_REVOKED,
    REBALANCE_TOPOLOGY_REFITTED,
};

static inline const char *rebalance_cause_text(enum rebalance_cause cause)
{
    static const char *const texts[] = {
        [REBALANCE_MEMBER_JOINED] = "a member joined",
        [REBALANCE_MEMBER_LEFT] = "a member left",
        [REBALANCE_MEMBER_TIMED_OUT] = "a member sent no heartbeat within its session timeout",
        [REBALANCE_NOT_REJOINED] = "a member did not join again within the rebalance timeout",
        [REBALANCE_NOT_SYNCED] = "a member joined but did not sync within the rebalance timeout",
        [REBALANCE_PROTOCOLS_CHANGED] = "a member joined again with another subscription",
        [REBALANCE_LEADER_REJOINED] = "the leader joined again",
        [REBALANCE_STATIC_REPLACED] = "another process took over a group instance id",
        [REBALANCE_STORE_FAILED] = "the assignment could not be written",
        [REBALANCE_OVER_CAPACITY] = "the group has more members than group.max.size",
        [REBALANCE_DOWNGRADED] = "the group went back to the classic protocol",
        [REBALANCE_FORCED] = "skiff fault forced a rebalance, or evicted a member",
        [REBALANCE_RESUBSCRIBED] = "a member changed its subscription, rack or assignor",
        [REBALANCE_TOPICS_CHANGED] = "the subscribed topics or their partitions changed",
        [REBALANCE_NOT_REVOKED] = "a member did not give up partitions within the rebalance timeout",
        [REBALANCE_TOPOLOGY_REFITTED] = "the topics of the topology, or the number of standbys changed",
    };
    ASSERT((size_t)cause < ARRAY_COUNT(texts));
    return texts[cause];
}

static inline bool rebalance_cause_is(struct slice sent, enum rebalance_cause cause)
{
    return slice_equal_str(sent, rebalance_cause_text(cause));
}

#endif
