/* The steps of a group of the consumer protocol (consumer_group.h). Share and streams groups are built from them, too. */
#ifndef SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_CONSUMER_STEPS_H
#define SKIFF_BROKER_COORDINATORS_GROUPS_CORE_CONSUMER_CONSUMER_STEPS_H

#include "broker/coordinators/groups/core/base/group_effects.h"
#include "broker/coordinators/groups/core/consumer/consumer_group.h"

#define CONSUMER_FIRST_EPOCH      1
#define CONSUMER_RECORD_BYTES_MAX (900u << 10) /* a profile, or the topics of a regex: fits into the default max.message.bytes */
#define CONSUMER_PROTOCOLS_MAX    32           /* of a classic member; each is compared with those of all others */
#define CONSUMER_MEMBERS_PER_MS   10           /* work that touches every member pauses a millisecond for this many */
/* What the struct of a group and of a member count towards the limit of memory, in every type. The largest struct fits. */
#define CONSUMER_GROUP_BYTES  520
#define CONSUMER_MEMBER_BYTES 384

/* ---- records become state (consumer_state.c) ---- */

void consumer_create(struct group_shard *shard, struct group *group, const struct consumer_type *type);
/* Lets a record take effect; a null value is a tombstone. Returns false if it is malformed. It may free the member or regex of the key. */
bool consumer_apply(struct group_shard *shard, struct group *group, const struct group_record_key *key, struct slice value);
struct consumer_profile consumer_blank_profile(void);

/* ---- state becomes records (consumer_records.c); each takes effect at once ---- */

/* For values without long strings, which can always be encoded. */
void consumer_write_value(struct group_shard *shard, struct group *group, enum consumer_record kind, struct slice name,
                          const union consumer_value *value);
void consumer_write_assignment_epoch(struct group_shard *shard, struct group *group, int32_t epoch);
void consumer_write_member_tombstones(struct group_shard *shard, struct consumer_member *member);
/* Returns false, and writes nothing, if the record would be too large. */
bool consumer_write_regex(struct group_shard *shard, struct consumer_regex *regex, const struct name_set *topics);
/* These two return the value of the record, in the arena; SLICE_NULL if it would be too large. */
struct slice consumer_encode_value(enum group_kind group_kind, enum consumer_record kind, const union consumer_value *value,
                                   size_t bytes_max, struct arena *arena);
struct slice consumer_encode_profile(enum group_kind kind, const struct consumer_profile *profile, struct arena *arena);
/* Calls `take` with the key of each record that the group may have, in the order in which Kafka needs their tombstones. */
void consumer_each_key(const struct group *group, void (*take)(void *context, struct slice key), void *context);

/* ---- the way to the log (consumer_log.c) ---- */

/* Queues a record and lets it take effect. `name` is the member's id or the regex, if the key has one. */
void consumer_write(struct group_shard *shard, struct group *group, enum consumer_record kind, struct slice name, struct slice value);
/* Queues a record without any effect. */
void consumer_queue_record(struct group *group, struct slice key, struct slice value);
/* Ends a unit: the records since the last call go into one batch, so the log gets all of them or none. */
void consumer_end_unit(struct group *group);
/* Ends the unit and starts a batch if none is on its way. To be called at the end of every change. */
void consumer_flush(struct group_shard *shard, struct group *group);
/* Flushes, and completes the request when all records so far are committed. Without an error its answer must be filled in. */
void consumer_answer(struct group_shard *shard, struct group *group, struct group_request *request, enum kafka_error error);
/* Returns true if the group cannot change now. Then the request has been refused, or waits and is handled again. */
bool consumer_defers(struct group_shard *shard, struct group *group, struct group_request *request);
void consumer_forget_log(struct consumer_group *consumer);

/* ---- epochs and targets (consumer_target.c) ---- */

/* Notes why the epoch is about to rise. `member` may be NULL. */
void consumer_remember(struct group_shard *shard, struct group *group, enum rebalance_cause cause, const struct consumer_member *member);
void consumer_raise_epoch(struct group_shard *shard, struct group *group);
/* Raises the epoch if subscribed topics have changed. */
void consumer_look_at_topics(struct group_shard *shard, struct group *group);
void consumer_make_due_targets(struct group_shard *shard, struct group *group);
/* Both. */
void consumer_update_targets(struct group_shard *shard, struct group *group);
/* The one that most members ask for. */
enum assignor consumer_assignor(const struct group_shard *shard, const struct consumer_group *consumer);

/* The assignor's input. A topic of spec_topics may have several copies of each partition, the topic's partition count apart. */
struct target_plan {
    const struct group_cluster *cluster;
    struct arena *arena;
    struct consumer_member *const *members;
    struct assignor_member *spec_members;
    uint32_t member_count;
    struct known_topic *topics;
    struct assignor_topic *spec_topics;
    uint32_t topic_count;
    struct map by_name, by_id; /* -> an element of `topics` */
    struct map subscriptions;  /* a regex, also the empty one -> the first of spec_members that has it */
    struct slice racks[ASSIGNOR_RACKS_MAX];
    uint32_t rack_count;
};
/* Lists the topics and their subscribers. The caller may then change the partition counts. */
void target_plan_begin(struct target_plan *plan, const struct group_shard *shard, const struct group *group,
                       struct consumer_member *const *members, struct arena *arena);
/* Runs the assignor, and returns the result for compute_targets(). */
struct held_set *target_plan_end(struct target_plan *plan, enum assignor assignor);

/* ---- regular expressions (consumer_regex.c) ---- */

/* NULL: the member has none. */
struct consumer_regex *consumer_regex_of(const struct consumer_member *member);
/* Begins a scan if topics have come or gone since the last one. A short scan ends before this returns. */
void consumer_regex_refresh(struct group_shard *shard, struct consumer_regex *regex, struct slice subscriber);
void consumer_regex_cancel(struct group_shard *shard, struct consumer_regex *regex);
/* Writes the tombstone of a regex that has lost its last member. */
void consumer_regex_release(struct group_shard *shard, struct group *group, struct slice text);

/* ---- members (consumer_member.c) ---- */

/* The partitions that a member says it has. A count of -1: it does not say. */
struct consumer_owned {
    const struct consumer_group_heartbeat_request_topic_partitions *topics;
    int32_t count;
};
/* How many of them there are, and how many are in the set. */
size_t consumer_owned_count(struct consumer_owned owned);
size_t consumer_owned_in(struct consumer_owned owned, const struct held_set *set);
/* Whether they are the set. */
bool consumer_owns_exactly(struct consumer_owned owned, const struct held_set *set);

int32_t consumer_setting_of(const struct group_shard *shard, const struct group *group, enum consumer_setting setting);
/* They return NULL also if `group` is NULL or classic. */
struct consumer_member *consumer_find_member(const struct group *group, struct slice id);
struct consumer_member *consumer_find_instance(const struct group *group, struct slice instance_id);
/* NONE, UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID. */
enum kafka_error consumer_check_member(const struct group *group, struct slice id, struct slice instance_id);
/* Whether the group, which may be NULL or classic, has room for another member. */
enum kafka_error consumer_check_room(const struct group_shard *shard, const struct group *group, int32_t size_max);
/* The same for a subscription to these names. */
bool consumer_has_room_for_topics(const struct group *group, const struct name_set *names);
struct slice consumer_new_member_id(struct group_request *request);
/* Gives a static member's partitions to its next process, whose id is new to the group. */
void consumer_replace_member(struct group_shard *shard, struct consumer_member *old, struct slice id);
/* Adds the member or changes its profile; `bytes` is that encoded. Returns whether its subscription has changed. */
bool consumer_set_profile(struct group_shard *shard, struct group *group, struct slice id, const struct consumer_profile *profile,
                          struct slice bytes);
/* Leaves out the topics that are gone, or to which the member no longer subscribes: the next targets may be a while away. */
struct held_set consumer_wanted_part(const struct group_cluster *cluster, const struct consumer_member *member, const struct held_set *set);
/* Moves the member as near to its target as is safe. `is_resubscribed`: its target may have topics that it no longer wants. */
void consumer_reconcile(struct group_shard *shard, struct consumer_member *member, struct consumer_owned owned, bool is_resubscribed);
bool consumer_is_held_by_other(const struct consumer_member *member, const struct held_partition *partition);
/* Whether another member holds a part of this one's target. */
bool consumer_is_blocked(const struct consumer_member *member);
/* Writes the holding of a static member that stops. */
void consumer_suspend_member(struct group_shard *shard, struct consumer_member *member);
/* consumer_members_removed() must follow, once for any number of members. */
void consumer_remove_member(struct group_shard *shard, struct consumer_member *member, enum rebalance_cause cause);
void consumer_members_removed(struct group_shard *shard, struct group *group);
/* Starts the member's session anew. */
void consumer_member_heard(struct group_shard *shard, struct consumer_member *member);
/* Starts the member's rebalance timeout, unless it runs. */
void consumer_start_deadline(struct group_shard *shard, struct consumer_member *member);
/* Gives all members the timers that their records call for. */
void consumer_start_timers(struct group_shard *shard, struct group *group);
void consumer_on_session_timeout(struct group_shard *shard, struct group_timer *timer);
void consumer_on_rebalance_timeout(struct group_shard *shard, struct group_timer *timer);

/* ---- migration (consumer_migration.c) ---- */

/* Returns false if the metadata of a classic member is malformed. */
bool consumer_parse_subscription(struct slice metadata, struct arena *arena, struct consumer_protocol_subscription *out);
struct consumer_owned consumer_owned_by(const struct group_shard *shard, const struct consumer_protocol_subscription *subscription,
                                        struct arena *arena);
/* The assigned partitions of a classic member, in the format of SyncGroup. `with_deleted` includes topics that can be undeleted. */
struct slice consumer_encode_assignment(const struct group_shard *shard, const struct consumer_member *member, bool with_deleted,
                                        struct arena *arena);
/* SLICE_NULL if the member does not support the protocol. */
struct slice consumer_protocol_metadata(const struct consumer_member *member, struct slice protocol);
/* Whether all classic members support the protocol. */
bool consumer_all_support(const struct consumer_group *consumer, struct slice protocol);
/* The first member's first protocol that all support; SLICE_NULL: none. */
struct slice consumer_common_protocol(const struct consumer_group *consumer);
/* Gives a classic group this type, and returns NULL; or changes nothing, and returns why. Only a consumer group can take members over. */
const char *consumer_upgrade(struct group_shard *shard, struct group *group, const struct consumer_type *type);
/* Whether only classic members are left, and the group may become a classic one. */
bool consumer_can_downgrade(const struct group_shard *shard, const struct group *group);
/* Queues the records. The group becomes classic when they are committed. */
void consumer_downgrade(struct group_shard *shard, struct group *group, bool must_rebalance);

/* ---- heartbeats (consumer_heartbeat.c) ---- */

/* Whether a field of a request is there, and has only blanks. */
bool is_blank_field(struct slice text);
/* consumer_defers() for a group that may also be NULL, or a classic one that the heartbeat is to take over. */
bool consumer_heartbeat_defers(struct group_shard *shard, struct group *group, struct group_request *request);
/* Writes the message for a heartbeat with a wrong member epoch, and returns FENCED_MEMBER_EPOCH. */
enum kafka_error consumer_fence_epoch(const struct consumer_member *member, int32_t epoch, struct arena *arena, struct slice *message);

/* ---- for struct group_type ---- */

bool consumer_replay(const struct group_type *type, struct group_shard *shard, const struct group_record_key *key,
                     const struct group_record *record);
void consumer_on_committed(struct group_shard *shard, struct group_batch *batch);
void consumer_on_refused(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
enum kafka_error consumer_check_commit(struct group_shard *shard, const struct group *group, const struct group_request *request);
enum kafka_error consumer_check_fetch(const struct group *group, const struct offset_fetch_request_groups *in);
size_t consumer_bytes(const struct group *group);
void consumer_invariants(const struct group *group);
void consumer_fail_answers(struct group_shard *shard, struct group *group, enum kafka_error error);
/* The group must not be classic. */
void consumer_destroy(struct group_shard *shard, struct group *group);
void on_classic_member(struct group_shard *shard, struct group *group, struct group_request *request);
void refuse_classic_member(struct group_shard *shard, struct group *group, struct group_request *request);
void consumer_on_forced_change(struct group_shard *shard, struct group *group, struct group_request *request);
const struct map *consumer_snapshot_records(const struct group *group);
void consumer_add_tombstones(struct group_batch *batch);
void consumer_on_timeout(struct group_shard *shard, struct group_batch *batch, enum kafka_error error);
bool consumer_defers_delete(struct group_shard *shard, struct group *group, struct group_request *request);
void consumer_mark_subscribed(const struct group *group, const struct map *topics);
bool consumer_unused_since(const struct group *group, int64_t *since_ms);
uint32_t consumer_member_count(const struct group *group);
void consumer_describe(const struct group *group, struct list_groups_response_groups *out);

/* The entries that consumer, share and streams groups have in common. */
#define CONSUMER_GROUP_FUNCTIONS                                                                                                           \
    .replay = consumer_replay, .resume = consumer_start_timers, .snapshot_records = consumer_snapshot_records,                             \
    .add_tombstones = consumer_add_tombstones, .on_committed = consumer_on_committed, .on_refused = consumer_on_refused,                   \
    .on_timeout = consumer_on_timeout, .admit_commit = consumer_check_commit, .check_fetch = consumer_check_fetch,                         \
    .mark_subscribed = consumer_mark_subscribed, .unused_since = consumer_unused_since, .member_count = consumer_member_count,             \
    .describe = consumer_describe, .heap_bytes = consumer_bytes, .invariants = consumer_invariants,                                        \
    .fail_requests = consumer_fail_answers, .on_forced_change = consumer_on_forced_change, .clear = consumer_destroy

/* ---- for struct consumer_type ---- */

bool consumer_apply_value(struct group_shard *shard, struct group *group, const struct group_record_key *key,
                          const union consumer_value *value, struct slice bytes);
void consumer_write_epoch(struct group_shard *shard, struct group *group, int32_t epoch, int64_t topics_hash);
void consumer_write_target(struct group_shard *shard, struct group *group, struct slice member_id, const struct held_set *target);
void consumer_write_holding(struct group_shard *shard, struct group *group, struct slice member_id, const struct consumer_holding *holding);
int64_t consumer_hash_topics(const struct group_cluster *cluster, const struct group *group);
bool consumer_wants_topic(const struct group_cluster *cluster, const struct consumer_member *member, struct uuid id);
struct held_set consumer_unreleased(const struct consumer_member *member, const struct held_set *wanted);
enum consumer_group_state consumer_assignment_state(const struct consumer_group *consumer);

#endif
