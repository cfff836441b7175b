/* Share groups at the leaders of their partitions (README.md). A *queue* is one group's view of one partition. One owner thread: the
 * broker's. On a broker with several shards, one of them has all sessions and queues of a group. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_QUEUES_H
#define SKIFF_BROKER_COORDINATORS_SHARE_QUEUES_H

#include "broker/coordinators/share/core/share_window.h"
#include "broker/coordinators/share/state_call.h"
#include "common/config/config.h"

struct queues;

/* All that it points to must outlive the queues; the channel, until they are stopped. */
struct queues_options {
    struct env *env;
    const struct config *config;
    const struct image *image;
    struct replica_manager *replicas;
    struct controller_channel *controller;
    int32_t node_id;
    /* The loop and the manager of one of the broker's shards. */
    struct replica_manager *(*shard_at)(void *user, uint32_t index, struct env **env);
    /* Asks for __share_group_state, or for a dead-letter topic. */
    void (*create_topic)(void *user, struct slice name);
    void *user;
};

struct queues *queues_create(const struct queues_options *options);
/* To be called when the image has changed by `delta`, after the replica manager has applied that. */
void queues_apply(struct queues *queues, const struct image_delta *delta, int64_t now_us);
/* Answers all that waits. To be called after group_coordinator_stop(), and before replica_manager_stop() or replica_manager_destroy(). */
void queues_stop(struct queues *queues, int64_t now_us);
/* To be called after queues_stop(), when the replica manager is gone. */
void queues_destroy(struct queues *queues);
struct state_caller *queues_states(struct queues *queues);
/* For questions to the leaders of partitions. */
struct peers *queues_peers(struct queues *queues);
/* Dead letters that cannot be written at present. */
int64_t queues_count_waiting_letters(const struct queues *queues);
struct metrics;
void queues_measure(const struct queues *queues, struct metrics *metrics);

/* ---- sessions: the partitions that a member fetches from this broker ---- */

#define SHARE_EPOCH_OPEN  0
#define SHARE_EPOCH_CLOSE (-1)

struct share_session;
struct share_target {
    struct uuid topic_id;
    int32_t partition;
};
/* Without the padding. */
static inline struct slice share_target_key(const struct share_target *target)
{
    return slice_make(target, offsetof(struct share_target, partition) + sizeof target->partition);
}
struct session_entry {
    struct share_target target;
    bool must_tell;      /* the next answer names it even without news */
    struct queue *queue; /* NULL: not yet needed */
};

/* Finds the session and counts its epoch on, or opens it. It ends with the connection of that tag at the latest. NULL: *error says why. */
struct share_session *share_session_enter(struct queues *queues, struct slice group, struct slice member, int32_t epoch,
                                          uint64_t connection, const char *principal, enum kafka_error *error);
/* False: the broker has no room for it. */
NODISCARD bool share_session_add(struct share_session *session, struct share_target target);
void share_session_forget(struct share_session *session, struct share_target target);
/* share_target -> struct session_entry */
const struct map *share_session_entries(const struct share_session *session);
/* Releases the member's records. */
void share_session_close(struct share_session *session);
void queues_on_disconnect(struct queues *queues, uint64_t connection);
/* Makes each fetch that waits for records answer without more of them. */
void queues_end_waits(struct queues *queues);

/* ---- calls: ShareFetch and ShareAcknowledge ---- */

struct share_part {
    /* In. The acknowledgements are sound, and only read during share_call_start(). */
    struct share_target target;
    struct session_entry *entry; /* NULL: nothing is fetched */
    const struct share_ack *acks;
    int32_t ack_count;
    /* Out. */
    enum kafka_error error, ack_error;
    const char *ack_message; /* NULL: that of the error */
    struct share_grant grant;
    struct env_piece *pieces;
    size_t piece_count;
    int64_t bytes;
    /* Only for the queues: */
    struct share_call *call;
    struct list_node in_fetchers, in_savers;
    struct queue *fetched; /* while it is among the fetchers */
    uint64_t save;
};

/* A part of the caller's state, which must live until done() or share_call_end(). */
struct share_call {
    struct share_part *parts;
    size_t part_count;
    struct share_wish wish; /* but its member */
    int64_t min_bytes, max_wait_ms;
    void (*done)(struct share_call *call, int64_t now_us); /* never inside share_call_start() */
    /* Only for the queues: */
    struct queues *queues;
    struct share_session *session; /* while it fetches */
    struct list_node in_due;
    struct env_timer timer;
    int64_t wait_until_us;
    size_t fetching, saving; /* parts */
    int64_t bytes;
    bool has_waited, has_lingered;
};

/* Takes the acknowledgements, and then acquires records. done() comes when the first are stored, and the wait for the second is over. */
void share_call_start(struct share_session *session, struct share_call *call);
/* Frees the records. Before done(), it gives the call up. */
void share_call_end(struct share_call *call);

#endif
