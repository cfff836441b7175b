/* Topics that are deleted by mistake, and brought back. To the checkers and the clients such a topic is one whose brokers have stopped for
 * a while: all that was promised before still holds. That includes a time in which it lives under another name. Besides:
 *
 *   D-UNDELETE  a log that is kept counts as a replica, so Q-LOST sees it go while the metadata counts on it;
 *               an undelete is refused for good only if a broker has dropped its logs */
#ifndef SKIFF_TESTS_SIM_FEATURES_UNDELETES_H
#define SKIFF_TESTS_SIM_FEATURES_UNDELETES_H

#include "tests/sim/workloads/client.h"

struct checker_view;
struct replica_info;

struct undelete_counts {
    uint64_t deletions, undeletes, refusals, renames;
};

struct undeletes {
    bool may_delete;
    bool may_rename;     /* a topic comes back under another name, and is deleted once more to get its own again */
    bool may_lack_proof; /* with log.flush.policy=os a killed broker cannot prove that it has all records */
    struct undelete_counts counts;
    /* What the cluster shows. */
    int64_t index;                     /* of the newest metadata that was seen */
    bool is_away[WORKLOAD_TOPICS_MAX]; /* deleted there, or renamed */
    bool is_renamed[WORKLOAD_TOPICS_MAX];
    bool has_drop[WORKLOAD_TOPICS_MAX]; /* a broker has dropped its logs, and not all replicas were in sync since */
    int64_t hidden_us;                  /* the last time at which some broker took a topic for deleted */
    /* The admin. */
    struct client_call call;
    uint32_t topic; /* of the call */
    bool is_unclean;
    int64_t next_us;
};

/* undeletes.c */
/* As replica_manager_each(), for the logs that a node keeps. */
void undeletes_each_kept(const struct checker_view *view,
                         void (*each)(void *context, struct uuid topic_id, int32_t partition, const struct replica_info *info),
                         void *context);

/* admin_undeletes.c */
void admin_delete_and_undelete(struct client *client);
bool undeletes_are_over(const struct workload *workload);
/* Whether a coordinator may have answered "no offset" because the topic was deleted. */
bool undeletes_hide_offset(const struct workload *workload, int64_t offset, int64_t asked_us);

#endif
