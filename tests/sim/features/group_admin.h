/* An administrator with groups and topics of its own. It commits offsets, some with a short retention, joins for a moment with any
 * protocol, and deletes offsets, groups and a topic. One of its groups is a share group. Some requests go to any broker, which may be a
 * former coordinator. It lists and describes its groups and those of other features.
 *
 *   G-OFFMON  each offset that is read fits the model (offset_model.h)
 *   G-DELETE  a deleted or expired offset or group does not come back; a group with a member, and its topics' offsets, cannot be deleted
 *   G-EXP     an offset does not expire early, and in the end all are gone whose time is over
 *   G-VIEW    lists obey their filters; descriptions are consistent; in the end each group that is in use is listed and described */
#ifndef SKIFF_TESTS_SIM_FEATURES_GROUP_ADMIN_H
#define SKIFF_TESTS_SIM_FEATURES_GROUP_ADMIN_H

#include "tests/sim/checkers/offset_model.h"
#include "tests/sim/workloads/poller.h"

#define OWN_GROUPS   3
#define ADMIN_GROUPS (OWN_GROUPS + 3)

/* Each has one partition. */
enum admin_topic { TOPIC_LASTING, TOPIC_RECREATED, ADMIN_TOPICS };

struct admin_group {
    struct coordinator_key key;
    bool is_share;
    struct offset_model offsets[ADMIN_TOPICS];
    bool is_deleted;                       /* and nothing was sent since that creates it */
    bool may_linger;                       /* a request had no response, and may arrive late */
    int16_t member_api;                    /* the heartbeat with which the admin may have joined; 0: it has left */
    int64_t member_until_us;               /* its session lasts at least so long */
    int16_t describe_api;                  /* for the type with which it was last listed */
    bool is_read, is_listed, is_described; /* since the faults ended */
};

struct group_admin {
    struct cluster *cluster;
    struct poller poller;
    struct admin_group groups[ADMIN_GROUPS]; /* its own ones first */
    uint32_t group_count;
    struct uuid topic_ids[ADMIN_TOPICS];
    bool is_recreating; /* the topic of topic_ids[TOPIC_RECREATED] is to go */
    /* The request under way. */
    struct admin_group *group;
    enum admin_topic topic;
    struct offset_write write;
    struct slice state_filter, type_filter;
    int64_t last_value, acked_sent_us;
    uint64_t reads, deletions, refusals, expiries, recreations, views;
};

/* group_admin_views.c */
void group_admin_list(struct group_admin *admin);
void group_admin_describe(struct group_admin *admin);
void group_admin_on_view(struct group_admin *admin, int16_t api_key, const void *response);

#endif
