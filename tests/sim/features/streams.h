/* A streams group (KIP-1071) of four members, of which the first two are threads of one process. Its topology is a join:
 *
 *   clicks -> subtopology 0 -> repartition topic -+-> subtopology 1 -> changelog
 *                                          users -+
 *
 * The coordinator creates the internal topics, and an operator may add partitions to `clicks`. Members join, commit, leave, die, keep tasks
 * beyond their rebalance timeout, and lose responses. Each subtopology has a history as in member.h, so G-OFFDUR and G-OFFMON hold, and:
 *
 *   G-OWN       no active task has two owners, and the threads of a process never hold the same task in any role
 *   G-GEN       no member's epoch goes back, and nobody joins below an epoch that a member had before
 *   G-TOPOLOGY  internal topics are copartitioned; a topology that is invalid or does not fit its topics gets no tasks
 *   G-VIEW      StreamsGroupDescribe is not older than what members were told, and the endpoints have each member's tasks
 *   G-LIVE      in the end each task is active once, and has all its standbys */
#ifndef SKIFF_TESTS_SIM_FEATURES_STREAMS_H
#define SKIFF_TESTS_SIM_FEATURES_STREAMS_H

#include "tests/sim/workloads/poller.h"

#define STREAMS_GROUP     "app"
#define STREAMS_MEMBERS   4
#define SUBTOPOLOGIES     2
#define CLICKS_TOPIC      "clicks"
#define USERS_TOPIC       "users"
#define REPARTITION_TOPIC "app-repartition"
#define CHANGELOG_TOPIC   "app-changelog"

/* For each subtopology, a set of partitions. */
struct task_sets {
    uint32_t active[SUBTOPOLOGIES], standby[SUBTOPOLOGIES];
};

struct stream_thread {
    struct poller poller;
    struct streams_app *app;
    struct coordinator_key group;
    uint32_t index, lives;
    char id[32];
    int32_t epoch, endpoints_epoch;
    int32_t epoch_floor; /* the app's, when the request left */
    struct task_sets assigned, owned, reported;
    uint32_t unanswered; /* heartbeats since the last success */
    bool is_ack_due, is_leaving, is_slow;
    bool may_linger;                 /* a heartbeat under this id had no response, and may arrive late */
    uint32_t subtopology, partition; /* of the commit or fetch */
    int64_t offset;
};

struct streams_app {
    struct cluster *cluster;
    struct stream_thread threads[STREAMS_MEMBERS];
    struct group_history active[SUBTOPOLOGIES];
    struct group_history in_process[SUBTOPOLOGIES]; /* the tasks of the first process, in any role */
    int32_t epoch_floor; /* the highest member epoch since the first commit. Until then an empty group may expire, and begin anew */
    int32_t standby_count;
    uint64_t heartbeats, standbys, removals;
};

/* A heartbeat that joins, and the memory that it points to. */
struct streams_join {
    struct streams_group_heartbeat_request request;
    struct streams_group_heartbeat_request_topology topology;
    struct streams_group_heartbeat_request_subtopologies parts[SUBTOPOLOGIES];
    struct streams_group_heartbeat_request_topic_info repartition, changelog;
    struct streams_group_heartbeat_request_key_value policy;
    struct streams_group_heartbeat_request_copartition_groups copartition;
    struct slice sources[SUBTOPOLOGIES];
    int16_t indexes[2];
};

/* streams_member.c */
void streams_join_init(struct streams_join *join, const char *group_id, const char *member_id);
/* Starts the members that run in this client. */
void streams_start_threads(struct streams_app *app, struct client *client);
static inline uint32_t subtopology_number(struct slice id) { return slice_equal_str(id, "1"); }

#endif
