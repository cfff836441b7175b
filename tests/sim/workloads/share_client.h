/* The share consumers of a model client: one member of each group. Internal to the workload.
 *
 * A member has a connection and a session of its own at each broker, a *link*. When it dies, it comes back under another id. */
#ifndef SKIFF_TESTS_SIM_WORKLOADS_SHARE_CLIENT_H
#define SKIFF_TESTS_SIM_WORKLOADS_SHARE_CLIENT_H

#include "tests/sim/checkers/share_history.h"
#include "tests/sim/workloads/client.h"

#define SHARE_HELD_MAX 64 /* of a link; a member forgets further records, and their locks run out */

struct held_record {
    uint32_t partition;
    int64_t offset;
    int16_t delivery;
    bool is_gap;  /* the answer had no record at the offset, or a marker */
    bool is_sent; /* the request under way acknowledges it as `type` */
    enum model_ack type;
    int64_t busy_until_us; /* until then the member works on it, and only renews its lock */
};

struct share_link {
    struct share_member *member;
    int32_t node;
    struct channel *channel; /* NULL: none */
    struct client_call call;
    struct env_timer timer;
    int32_t session_epoch;
    uint32_t in_session, fetching; /* sets of partitions; the second of the request under way */
    bool is_served;                /* the last answer had no error. Then it stays with this broker, whatever it hears of leaders */
    struct share_asking asking[SHARE_PARTITIONS];
    bool must_succeed[SHARE_PARTITIONS];     /* the acknowledgements under way, by S-LOCK */
    struct held_record held[SHARE_HELD_MAX]; /* by partition and offset */
    uint32_t held_count;
};

struct share_member {
    struct client *client;
    uint32_t group, number; /* the number is unique among the group's members of all times */
    char id[MEMBER_ID_MAX];
    bool is_alive;
    bool is_greedy; /* it also fetches what is assigned to others, as a member does that has missed a heartbeat */
    struct client_call call;
    struct env_timer timer;
    int32_t coordinator, epoch; /* -1: unknown; 0: not joined */
    uint32_t assigned;          /* a set of partitions */
    struct share_link links[WORKLOAD_NODES_MAX];
};

struct share_client {
    struct share_member members[SHARE_GROUPS];
    /* Client 0 is the admin. */
    struct client_call admin_call;
    struct env_timer admin_timer;
    bool has_letter_topic;
    uint32_t watched_group;
};

static inline struct share_history *share_history_of(const struct share_member *member) { return member->client->workload->shares; }
static inline struct slice share_group_name(const struct share_member *member)
{
    return slice_str(share_history_of(member)->groups[member->group].name);
}
static inline bool share_has_mishap(struct share_member *member, uint32_t among)
{
    return !member->client->workload->is_stopping &&
           prng_chance(&member->client->prng, share_history_of(member)->mishap_percent, 100 * among);
}

/* share_member.c */
void share_member_die(struct share_member *member);
/* The number of a partition among those of all topics. */
uint32_t share_partition_number(const struct workload *workload, struct uuid topic_id, int32_t index);

/* share_link.c */
void share_link_begin(struct share_link *link, struct share_member *member, int32_t node);
/* Closes the connection, and forgets everything. */
void share_link_end(struct share_link *link);

/* share_admin.c */
void share_admin_begin(struct client *client);

#endif
