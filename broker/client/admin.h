/* One function for each request that the tools send. Main thread. group_questions.h has more about groups.
 *
 * Each returns a Kafka error: that of the request, or else the first one of its items. client_reason() then has the words. If no response
 * came, the error is NETWORK_EXCEPTION, REQUEST_TIMED_OUT, BROKER_NOT_AVAILABLE, SASL_AUTHENTICATION_FAILED or UNSUPPORTED_VERSION, and
 * client_failure() says more. A pointer `out` gets the response, also if that has errors; it gets NULL if there is none, or one that does
 * not match the request. Responses live in the client's arena. client.h explains `node`. */
#ifndef SKIFF_BROKER_CLIENT_ADMIN_H
#define SKIFF_BROKER_CLIENT_ADMIN_H

#include "broker/client/client.h"
#include "controller/metadata/acl.h"
#include "controller/metadata/config_resource.h"
#include "controller/metadata/links.h"
#include "gen/faults.pb-c.h"
#include "proto/deleted_action.h"
#include "proto/errors.h"
#include "proto/history.h"

#define ADMIN_ALL (-1) /* as a count */

/* ---- nodes and the quorum (admin_cluster.c) ---- */

/* Whether the node answers at all. This costs nothing on a connection that was used before. */
enum kafka_error admin_probe(struct client *client, int32_t node);
/* A Skiff node also tells its version. */
enum kafka_error admin_api_versions(struct client *client, int32_t node, struct api_versions_response **out);
enum kafka_error admin_describe_cluster(struct client *client, int32_t node, enum client_endpoint endpoint, bool includes_fenced,
                                        struct describe_cluster_response **out);
enum kafka_error admin_unregister_broker(struct client *client, int32_t node, int32_t broker_id);
/* Without an error the response has one topic with one partition. */
enum kafka_error admin_describe_quorum(struct client *client, int32_t node, struct describe_quorum_response **out);
enum kafka_error admin_add_voter(struct client *client, int32_t node, int32_t id, struct uuid directory,
                                 struct add_raft_voter_request_listeners *listeners, int32_t count);
enum kafka_error admin_remove_voter(struct client *client, int32_t node, int32_t id, struct uuid directory);
enum kafka_error admin_update_features(struct client *client, int32_t node, struct update_features_request_feature_updates *updates,
                                       int32_t count, bool only_validates);
enum kafka_error admin_describe_log_dirs(struct client *client, int32_t node, bool lists_logs, struct describe_log_dirs_response **out);
enum kafka_error admin_move_log(struct client *client, int32_t node, struct slice topic, int32_t partition, const char *path);
/* Waits a short time until each broker has applied the metadata that is committed; the second only if this client has changed it. */
void admin_await_metadata(struct client *client);
void admin_await_changes(struct client *client);

/* ---- topics and their replicas (admin_topics.c) ---- */

/* The errors of topics are only in the response. Fails if a node of this cluster answers for another one. */
enum kafka_error admin_metadata(struct client *client, int32_t node, const struct slice *topics, int32_t count,
                                struct metadata_response **out);
enum kafka_error admin_describe_topic(struct client *client, int32_t node, struct slice name, struct metadata_response_topics **out);
/* One page. The response has one topic. */
enum kafka_error admin_describe_partitions(struct client *client, int32_t node, struct slice topic, int32_t first, int32_t count,
                                           struct describe_topic_partitions_response **out);
/* The responses of these three have as many results as there are topics, but Kafka's are in any order. */
enum kafka_error admin_create_topics(struct client *client, int32_t node, struct create_topics_request_topics *topics, int32_t count,
                                     bool only_validates, struct create_topics_response **out);
enum kafka_error admin_grow_topics(struct client *client, int32_t node, struct create_partitions_request_topics *topics, int32_t count,
                                   bool only_validates, struct create_partitions_response **out);
enum kafka_error admin_delete_topics(struct client *client, int32_t node, struct slice *names, int32_t count,
                                     struct delete_topics_response **out);
enum kafka_error admin_list_reassignments(struct client *client, int32_t node, struct list_partition_reassignments_response **out);
/* For these two the errors of partitions are only in the response. */
enum kafka_error admin_alter_reassignments(struct client *client, int32_t node, struct alter_partition_reassignments_request_topics *topics,
                                           int32_t count, bool may_change_factor, struct alter_partition_reassignments_response **out);
enum kafka_error admin_elect_leaders(struct client *client, int32_t node, struct elect_leaders_request_topic_partitions *topics,
                                     int32_t count, bool is_unclean, struct elect_leaders_response **out);

/* ---- settings (admin_configs.c) ---- */

struct admin_configs_query {
    enum config_resource type;
    const struct slice *names;
    int32_t count;
    const char *key; /* NULL: all */
    bool has_synonyms;
};
/* The response has as many results as there are names. */
enum kafka_error admin_describe_configs(struct client *client, int32_t node, struct admin_configs_query query,
                                        struct describe_configs_response **out);
/* All settings of one topic. */
enum kafka_error admin_topic_configs(struct client *client, int32_t node, struct slice topic,
                                     struct describe_configs_response_results **out);
/* The value of one of the described settings. Null if there is none, or if `described` is NULL. */
struct slice admin_setting_value(const struct describe_configs_response_results *described, const char *key);
/* *value is null after an error, and if there is no such setting. */
enum kafka_error admin_read_setting(struct client *client, int32_t node, enum config_resource type, struct slice name, const char *key,
                                    struct slice *value);
/* Whether the topic is known to keep a record for retention.ms after its arrival, whatever its timestamp is. */
bool admin_retains_by_arrival(struct client *client, struct slice topic);
enum kafka_error admin_alter_configs(struct client *client, int32_t node, struct incremental_alter_configs_request_resources *resources,
                                     int32_t count, bool only_validates, struct incremental_alter_configs_response **out);
/* Changes the value for all brokers. */
enum kafka_error admin_alter_cluster_setting(struct client *client, int32_t node, const char *key, enum config_operation operation,
                                             struct slice value);
/* Removes all other settings of the topic. */
enum kafka_error admin_replace_topic_configs(struct client *client, int32_t node, const struct create_topics_request_topics *topic);
enum kafka_error admin_list_config_resources(struct client *client, int32_t node, enum config_resource type,
                                             struct list_config_resources_response **out);

/* ---- ACLs, quotas and users (admin_security.c) ---- */

/* Those of one resource are in a row. */
enum kafka_error admin_describe_acls(struct client *client, int32_t node, const struct acl *filter, struct acl **acls, size_t *count);
/* What this user may do with the cluster, with topics or with a group, which need not exist: a bit for each enum acl_operation, as Kafka
 * has them. `allowed` gets one set for each name, and there is one name unless they are topics. Brokers tell them only to a user who may
 * describe the resource; otherwise the set is empty. ADMIN_OPERATIONS_UNKNOWN: they have not told it for another reason. */
#define ADMIN_OPERATIONS_UNKNOWN INT32_MIN
void admin_authorized_operations(struct client *client, enum acl_resource resource, const struct slice *names, int32_t count,
                                 int32_t *allowed);
enum kafka_error admin_create_acls(struct client *client, int32_t node, const struct acl *acls, size_t count);
enum kafka_error admin_delete_acls(struct client *client, int32_t node, const struct acl *filters, size_t count, int32_t *removed_count);
enum kafka_error admin_describe_quotas(struct client *client, int32_t node, struct describe_client_quotas_request_components *components,
                                       int32_t count, bool is_strict, struct describe_client_quotas_response **out);
enum kafka_error admin_alter_quota(struct client *client, int32_t node, struct alter_client_quotas_request_entries *entry,
                                   bool only_validates);
/* `user` NULL: all. Otherwise the response has one result. The errors of users are only in the response. */
enum kafka_error admin_describe_users(struct client *client, int32_t node, struct describe_user_scram_credentials_request_users *user,
                                      bool compares_passwords, struct describe_user_scram_credentials_response **out);
/* Without a salted password the user's credential for that mechanism is deleted. */
enum kafka_error admin_alter_user(struct client *client, int32_t node, struct alter_user_scram_credentials_request_upsertions *credential);
/* The delegation tokens that this user owns, has requested or may renew, as far as the client may see them. */
enum kafka_error admin_describe_tokens(struct client *client, int32_t node, struct slice user,
                                       struct describe_delegation_token_response **out);
enum kafka_error admin_expire_token(struct client *client, int32_t node, struct slice hmac);

/* ---- records (admin_records.c) ---- */

#define OFFSETS_LATEST   (-1)
#define OFFSETS_EARLIEST (-2)
/* How a log is read. The last one also gets what is above the high watermark, and from Skiff empty batches. */
/* For the last one, a search by time also finds the records that Skiff keeps for their late arrival. */
enum admin_reader { ADMIN_READ_UNCOMMITTED, ADMIN_READ_COMMITTED, ADMIN_READ_AS_REPLICA };
/* The errors of partitions are only in the response. */
enum kafka_error admin_list_offsets(struct client *client, int32_t node, struct list_offsets_request_topics *topics, int32_t count,
                                    enum admin_reader reader, struct list_offsets_response **out);

struct admin_partition {
    struct slice topic;
    struct uuid topic_id; /* if it is set, a topic that was deleted and created again is not taken for the old one */
    int32_t index;
};
struct admin_fetch {
    struct admin_partition partition;
    int32_t leader_epoch, last_fetched_epoch; /* -1: not checked */
    int64_t offset;
    int32_t bytes; /* about; at least one whole batch comes, and the last one may be cut */
    int32_t wait_ms;
    bool is_read_committed, is_replica;
};
/* THROTTLING_QUOTA_EXCEEDED: a quota has left the partition out. */
enum kafka_error admin_fetch(struct client *client, int32_t node, struct admin_fetch fetch, struct fetch_response_partitions **out);
/* For partitions of one topic, which are all read in the way of the first. Only one of them is sure to get a whole batch. The response has
 * them in any order, and their errors are only there. */
enum kafka_error admin_fetch_several(struct client *client, int32_t node, const struct admin_fetch *fetches, int32_t count,
                                     struct fetch_response_responses **out);
/* With acks=all. `out` gets one result for each batch. With `is_restore` a batch may keep its append time, or fill offsets. */
enum kafka_error admin_produce(struct client *client, int32_t node, struct admin_partition partition, const struct slice *batches,
                               int32_t count, bool is_restore, struct produce_response_partition_responses **out);
/* `out` gets one result for each partition of the topic. */
enum kafka_error admin_delete_records(struct client *client, int32_t node, struct delete_records_request_topics *topic,
                                      struct delete_records_response_partitions **out);
/* Where `epoch` ends in the log of the leader whose own is `leader_epoch`. */
enum kafka_error admin_epoch_end(struct client *client, int32_t node, struct admin_partition partition, int32_t leader_epoch, int32_t epoch,
                                 int64_t *end);

/* ---- producers and transactions (admin_transactions.c) ---- */

enum admin_key_type { ADMIN_KEY_GROUP = 0, ADMIN_KEY_TRANSACTION = 1 };
/* *coordinator is -1 after an error. */
enum kafka_error admin_find_coordinator(struct client *client, enum admin_key_type type, struct slice key, int32_t *coordinator);
/* With a transactional id, which may be null, this fences the producer that has it. */
enum kafka_error admin_init_producer(struct client *client, int32_t node, struct slice transactional_id, int64_t *id, int16_t *epoch);
/* -1 and null filter nothing. */
enum kafka_error admin_list_transactions(struct client *client, int32_t node, int64_t producer_id, int64_t min_duration_ms,
                                         struct slice id_pattern, struct list_transactions_response **out);
enum kafka_error admin_describe_transaction(struct client *client, int32_t node, struct slice id,
                                            struct describe_transactions_response_transaction_states **out);
enum kafka_error admin_describe_producers(struct client *client, int32_t node, struct admin_partition partition,
                                          struct describe_producers_response_partitions **out);
enum kafka_error admin_abort_transaction(struct client *client, int32_t node, struct admin_partition partition, int64_t producer_id,
                                         int16_t producer_epoch, int32_t coordinator_epoch);

/* ---- groups (group_coordinators.c) ---- */

/* The groups that this node coordinates. */
enum kafka_error admin_list_groups(struct client *client, int32_t node, struct list_groups_response **out);
/* All offsets of the group. The errors of partitions are only in the response. */
enum kafka_error admin_fetch_offsets(struct client *client, int32_t node, struct slice group, struct offset_fetch_response_groups **out);
enum kafka_error admin_commit_offsets(struct client *client, int32_t node, struct slice group, struct offset_commit_request_topics *topics,
                                      int32_t count, struct offset_commit_response **out);
/* All offsets of several groups of one coordinator. Skiff also says which of them a link has copied. *out gets one result for each group,
 * in any order. The errors of groups are only there. With `requires_stable`, an offset that an open transaction would change has
 * UNSTABLE_OFFSET_COMMIT. */
enum kafka_error admin_fetch_group_offsets(struct client *client, int32_t node, const struct slice *groups, int32_t count,
                                           bool requires_stable, struct offset_fetch_response_groups **out);
enum kafka_error admin_fetch_share_offsets(struct client *client, int32_t node, struct slice group,
                                           struct describe_share_group_offsets_response_groups **out);
/* Sends commits of different groups at once, so that their coordinators flush them together. `coordinators` may have -1 for an unknown
 * one. Where is_done is not set, admin_send_commit() tries harder, and says why it fails. */
void admin_send_commits(struct client *client, const int32_t *coordinators, const struct offset_commit_request *requests, size_t count,
                        bool *is_done);
/* These two send a request that the caller has filled. */
enum kafka_error admin_send_commit(struct client *client, int32_t node, const struct offset_commit_request *request);
enum kafka_error admin_send_share_commit(struct client *client, int32_t node, const struct alter_share_group_offsets_request *request);

/* ---- what several brokers agree on (admin_agreed.c) ----
 *
 * A broker that is cut off still answers, with old metadata. These are for work that must not miss anything. They try once: after a
 * retriable error, call them again. */

/* Metadata, if most brokers answer and none knows more partitions. `topic` may be null for all; otherwise the response has one. */
enum kafka_error admin_agreed_metadata(struct client *client, struct slice topic, struct metadata_response **out);
struct partition_leader {
    int32_t id, epoch; /* -1: unknown */
};
/* Asks all brokers, and raises each of `leaders` to the highest epoch. A deposed leader still names itself, and would tell an old end. */
enum kafka_error admin_agreed_leaders(struct client *client, struct slice topic, struct uuid id, struct partition_leader *leaders,
                                      int32_t count);
struct group_listing {
    struct slice group, protocol_type, state, type;
    int32_t coordinator;
};
/* Like group_list(), but no group is missed that moves meanwhile or has no coordinator. Needs Describe on __consumer_offsets. */
enum kafka_error admin_agreed_groups(struct client *client, struct group_listing **listings, size_t *count);

/* ---- Skiff's own requests (admin_skiff.c) ---- */

/* What a node tells about its version, disks and settings. Most of it needs Describe on the cluster. */
enum kafka_error admin_node_facts(struct client *client, int32_t node, struct api_versions_response **out);
enum kafka_error admin_list_connections(struct client *client, int32_t node, struct api_versions_response **out);
enum kafka_error admin_read_history(struct client *client, int32_t node, enum history_scope scope, struct slice name,
                                    struct api_versions_response **out);
/* UNSUPPORTED_VERSION: the broker has no links. */
enum kafka_error admin_query_links(struct client *client, int32_t node, uint32_t shard, const Skiff__LinkQuery *query,
                                   const Skiff__LinkAnswer **out);
enum kafka_error admin_change_link(struct client *client, int32_t node, const Skiff__LinkChange *change);
enum kafka_error admin_send_fault(struct client *client, int32_t node, const Skiff__FaultRequest *request,
                                  const Skiff__FaultResponse **out);

/* About deleted topics that are kept (proto/deleted_action.h). These two return the response in place of an error.
 * `new_name` is NULL, except for an undelete under another name.
 * The answer, also a refusal. NULL: there is none, and client_reason() says why. */
const struct delete_topics_response *deleted_topics_send(struct client *client, enum deleted_action action, struct uuid id,
                                                         const char *new_name);
/* The same, but a refusal is NULL, too. */
const struct delete_topics_response *deleted_topics_ask(struct client *client, enum deleted_action action, struct uuid id,
                                                        const char *new_name);

#endif
