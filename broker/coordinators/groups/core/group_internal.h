/* What the files of this folder share: the steps that serve groups of every type. Only they include it. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_INTERNAL_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_GROUP_INTERNAL_H

#include "broker/coordinators/groups/core/base/group_effects.h"
#include "broker/coordinators/groups/core/group_step.h"

/* ---- records (group_replay.c): the only code that changes committed offsets, live and while loading ---- */

/* A record of a transaction, or of none (-1). */
void apply_record(struct group_shard *shard, const struct group_record *record, int64_t producer_id);

/* ---- requests and their outcome (group_step.c, group_commit.c, group_outcome.c) ---- */

/* Hands a request that has passed the checks of the shard to the function that serves it. */
void request_route(struct group_shard *shard, struct group_request *request);
void on_offset_commit(struct group_shard *shard, struct group_request *request);
void on_offset_fetch(struct group_shard *shard, struct group_request *request);
void answer_offset_fetch(struct group_shard *shard, struct group_request *request);
void on_offset_delete(struct group_shard *shard, struct group_request *request);
void on_delete(struct group_shard *shard, struct group_request *request);
void on_appended(struct group_shard *shard, uint64_t token, enum kafka_error error);

/* ---- the state again (group_snapshot.c) ---- */

void on_snapshot(struct group_shard *shard);
void snapshot_on_committed(struct group_shard *shard, const struct group_batch *batch);
/* To be called for every refused batch, not only those of the snapshot. */
void snapshot_on_refused(struct group_shard *shard, const struct group_batch *batch);
/* Writes the next lot if the last one is committed. */
void snapshot_go_on(struct group_shard *shard);

/* ---- logs that an unclean election has shortened (group_losses.c) ---- */

bool find_topic_with_losses(const struct group_shard *shard, struct slice name, struct known_topic *topic);
/* These two take such a topic. The first returns whether it has changed the offset. */
bool lower_to_losses(const struct group_shard *shard, const struct known_topic *topic, struct committed_offset *offset);
int64_t commit_time_after_losses(const struct group_shard *shard, const struct known_topic *topic, int32_t partition);
/* For an offset that a consumer is about to start from, in any topic. False: it must ask again. */
bool guard_against_loss(const struct group_shard *shard, const struct known_topic *topic, int16_t version, struct committed_offset *offset);
/* Stores the lowered offsets of all groups. The second also waits for the commits that are under way. */
void lower_lost_offsets(struct group_shard *shard);
void lower_lost_offsets_soon(struct group_shard *shard);

/* ---- deleted topics that are kept (group_deleted.c) ---- */

/* Moves offsets to where the metadata wants them. `just_deleted` may be NULL. */
void move_deleted_offsets(struct group_shard *shard, const struct known_topic *just_deleted);
/* Whether a topic was brought back, but not yet the group's offsets in it. */
bool group_awaits_offsets(const struct group_shard *shard, const struct group *group);

/* ---- expiry (group_expiry.c) ---- */

void on_expiry(struct group_shard *shard, struct group_timer *timer);
void on_evict(struct group_shard *shard, struct slice group_id);
void on_topic_deleted(struct group_shard *shard, struct slice topic, struct uuid id);

/* ---- group_origin.c ---- */

/* What the decisions about one request with OFFSET_FROM_LINK need. Valid while the group's batches stay as they are. */
struct link_commit {
    const struct group_shard *shard;
    const struct group *group;
    bool takes_equal;
    struct map subscribed; /* topic -> bool */
    struct map under_way;  /* key of a record -> the highest offset that a consumer is committing */
};
void link_commit_init(struct link_commit *commit, const struct group_shard *shard, const struct group *group,
                      struct group_request *request);
void link_commit_deinit(struct link_commit *commit);
/* False: none of the topic's offsets is written, and each gets *error, which may be KAFKA_NONE. */
bool link_commit_takes_topic(const struct link_commit *commit, struct slice topic, enum kafka_error *error);
/* False if a consumer here has committed this offset or a higher one. */
bool link_commit_takes_offset(const struct link_commit *commit, const struct offset_commit_request_topics *topic, int32_t partition,
                              int64_t offset);

#endif
