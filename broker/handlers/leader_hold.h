/* Holds answers back while the leader that they would name may be dead.
 *
 * A client whose connection to a leader breaks asks at once who leads now (Metadata), or who coordinates its group (FindCoordinator). If
 * the answer still names the dead leader, the client asks again only after its own timers: up to a second in librdkafka. But the next
 * leader is usually known a few milliseconds later. So the request is *held*: it is answered a little later, from the image of that moment.
 *
 * Terms
 *
 *   lost      A broker is lost when the connection broke by which this node fetches from it, or when it refused a probe. This node watches
 *             every broker with probes since a client first asked (peer_probe.h). A request that names a partition of a lost leader is held
 *             until the image names another leader or the broker answers again, but not longer than LEADER_HOLD_US after the loss. If the
 *             controllers need more time than that, the answer still names the dead leader.
 *
 *   doubted   The request itself may be the first sign of a dead leader: a dying process closes one connection after the other, and perhaps
 *             the client's before ours. So the leaders that a request names are doubted, unless the client has just connected or has just
 *             had such an answer. The request is held until each doubted leader has answered a probe that was sent after the request came,
 *             but not longer than LEADER_DOUBT_US.
 *
 * A new group's first question is held for another reason: the offsets topic may still have to be created. It waits for the topic, but not
 * longer than LEADER_BIRTH_US. Likewise an OffsetFetch waits a moment for this broker to become its coordinator (offsets.c).
 *
 * A Metadata request for all topics is never held: it names no topic, and comes from tools. One owner thread: the broker's. */
#ifndef SKIFF_BROKER_HANDLERS_LEADER_HOLD_H
#define SKIFF_BROKER_HANDLERS_LEADER_HOLD_H

#include "proto/net/connection.h"

#define LOST_LEADERS_MAX    16      /* remembered; if more are lost within LEADER_HOLD_US, requests stop waiting for the oldest */
#define DOUBTED_LEADERS_MAX 32      /* for each request; if it names more leaders, the others are not doubted */
#define LEADER_CALM_US      10000   /* a request that comes so soon after the connect or the last such answer doubts no leader */
#define LEADER_DOUBT_US     10000   /* as long as PEER_PATIENCE_US, also if the request has to wait for a second probe */
#define LEADER_HOLD_US      250000  /* an election takes 5-50 ms; meanwhile the connection's later answers wait, too */
#define LEADER_BIRTH_US     3000000 /* creating a topic takes milliseconds, but longer in a cluster that has just started */
#define LEADER_HELD_MAX     256     /* requests: each keeps its frame, and is checked after every change of metadata and every probe */

struct call;
struct image;
struct peer_probes;
struct replica_manager;

typedef bool leader_visit_fn(void *context, int32_t leader_id); /* true: stop */
struct leader_question {
    /* Calls `visit` with the leader (or NO_LEADER) of each partition that the request names, in its order, until `visit` returns true.
     * NULL: the answer names no leader. */
    void (*each_leader)(const struct call *call, const void *request, leader_visit_fn *visit, void *context);
    void (*answer)(struct call *call, const void *request);
    int64_t birth_us; /* how long leader_hold_ask_early() waits for missing metadata */
};
/* Whether the request needs metadata that is not here yet. */
typedef bool leader_birth_fn(const struct call *call, const void *request);

struct lost_leader {
    int32_t broker_id;
    int64_t broker_epoch; /* the loss counts only for this registration, not after a restart of the broker */
    int64_t lost_us;
    bool is_refuted; /* the broker has answered since */
};

struct leader_hold {
    struct env *env;
    const struct image *image;
    int32_t node_id;
    struct peer_probes *probes;
    struct lost_leader lost[LOST_LEADERS_MAX]; /* a ring */
    size_t lost_count;                         /* since the start */
    struct list held;                          /* struct held_call */
    uint32_t held_count;
    struct env_timer timer; /* fires when the next wait ends */
};

void leader_hold_init(struct leader_hold *hold, struct env *env, const struct image *image, const struct replica_manager *replicas,
                      int32_t node_id);
/* No request may be held any more: close the connections first. */
void leader_hold_deinit(struct leader_hold *hold);
/* Tells that the connection broke by which this node fetched from the broker. */
void leader_hold_on_lost(struct leader_hold *hold, int32_t broker_id, int64_t now_us);
/* Tells that the image has changed. Answers the requests that need not wait any more. */
void leader_hold_on_image(struct leader_hold *hold, int64_t now_us);
/* Answers at once, or holds the call and answers later. The request lives in the call's arena and frame. */
enum request_progress leader_hold_ask(struct leader_hold *hold, struct call *call, const struct leader_question *question,
                                      const void *request);
/* The same, but also waits while `is_awaited` says that metadata is missing. */
enum request_progress leader_hold_ask_early(struct leader_hold *hold, struct call *call, const struct leader_question *question,
                                            leader_birth_fn *is_awaited, const void *request);

#endif
