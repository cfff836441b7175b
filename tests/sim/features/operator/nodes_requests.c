/* Requests that other tools than Skiff's may send: M-REFUSED (nodes.h). The wrong ones are so whenever they arrive. */
#include "tests/sim/features/operator/nodes.h"

#include "broker/client/admin.h"
#include "broker/client/versions_internal.h"
#include "proto/api.h"
#include "proto/codec.h"

#include <stdio.h>

#define NO_SUCH_ID 99 /* of a node, or a partition */
#define WAIT_MS    50

struct asker {
    struct cluster *cluster;
    struct client *client;
};

static struct asker asker_of(struct cluster *cluster, struct client *client)
{
    client_try_only_once(client);
    return (struct asker){cluster, client};
}

static void expect_refusal(const struct asker *asker, const char *what, int16_t error, int16_t expected)
{
    node_changes_of(asker->cluster)->refusals += error == expected;
    if (error != expected && (error == KAFKA_NONE || !kafka_error_is_retriable(error)))
        verdict_fail(&asker->cluster->verdict, "M-REFUSED", "%s gets %s instead of %s", what, kafka_error_name(error),
                     kafka_error_name(expected));
}

/* ---- voters ---- */

static void add_wrong_voter(struct asker *asker, const char *what, struct add_raft_voter_request request, int16_t expected)
{
    struct add_raft_voter_request_listeners listener = {.name = SLICE_LITERAL("CONTROLLER"), .host = SLICE_LITERAL("node0"), .port = 1};
    request.listeners = &listener;
    request.timeout_ms = WAIT_MS;
    const struct add_raft_voter_response *response = client_ask(asker->client, CLIENT_ANY_NODE, VERSIONS(ADD_RAFT_VOTER, 1, 1), &request);
    /* A learner may have got its vote meanwhile. */
    if (response && response->error_code != KAFKA_DUPLICATE_VOTER) expect_refusal(asker, what, response->error_code, expected);
}

static void change_wrong_voters(struct asker *asker, const struct describe_quorum_response_partitions *quorum)
{
    const struct uuid unknown = {{1}};
    struct add_raft_voter_request add = {.voter_id = NO_SUCH_ID};
    add_wrong_voter(asker, "a voter without a directory", add, KAFKA_INVALID_REQUEST);
    add.voter_directory_id = unknown;
    add_wrong_voter(asker, "a voter without an address", add, KAFKA_INVALID_REQUEST);
    add.listeners_count = 1;
    add_wrong_voter(asker, "a voter that does not run", add, KAFKA_REQUEST_TIMED_OUT);
    for (int32_t i = 0; i < quorum->observers_count; i++) {
        add.voter_id = quorum->observers[i].replica_id;
        add.voter_directory_id = quorum->observers[i].replica_directory_id;
        add_wrong_voter(asker, "a voter with a wrong port or role", add, KAFKA_INVALID_REQUEST);
    }
    add.cluster_id = SLICE_LITERAL("another");
    add_wrong_voter(asker, "a voter of another cluster", add, KAFKA_INCONSISTENT_CLUSTER_ID);
    const struct remove_raft_voter_request removal = {.voter_id = quorum->leader_id, .voter_directory_id = unknown};
    const struct remove_raft_voter_response *response =
        client_ask(asker->client, CLIENT_ANY_NODE, VERSIONS(REMOVE_RAFT_VOTER, 0, 0), &removal);
    if (response) expect_refusal(asker, "the removal of another disk's vote", response->error_code, KAFKA_VOTER_NOT_FOUND);
}

/* Only controllers take UpdateRaftVoter. The active one knows its own address better. */
static void move_active_controller(struct asker *asker, const struct describe_quorum_response_partitions *quorum,
                                   const struct describe_quorum_response_listeners *address)
{
    struct update_raft_voter_request_listeners listener = {.name = address->name, .host = address->host, .port = 1};
    struct update_raft_voter_request request = {.voter_id = quorum->leader_id, .listeners = &listener, .listeners_count = 1};
    for (int32_t i = 0; i < quorum->current_voters_count; i++)
        if (quorum->current_voters[i].replica_id == quorum->leader_id)
            request.voter_directory_id = quorum->current_voters[i].replica_directory_id;
    for (int32_t age = 0; age < 2; age++) {
        request.current_leader_epoch = quorum->leader_epoch - age;
        const struct update_raft_voter_response *response = client_ask(
            asker->client, client_node_at(asker->client, address->host, address->port), VERSIONS(UPDATE_RAFT_VOTER, 0, 0), &request);
        if (response)
            expect_refusal(asker, "a wrong address of a voter", response->error_code,
                           age ? KAFKA_FENCED_LEADER_EPOCH : KAFKA_INVALID_REQUEST);
    }
}

/* ---- replicas and leaders ---- */

static int16_t ask_to_reassign(struct asker *asker, const char *name, struct alter_partition_reassignments_request_partitions partition,
                               bool may_change_factor)
{
    struct alter_partition_reassignments_request_topics topic = {.name = slice_str(name), .partitions = &partition, .partitions_count = 1};
    const struct alter_partition_reassignments_request request = {
        .timeout_ms = 1000, .allow_replication_factor_change = may_change_factor, .topics = &topic, .topics_count = 1};
    const struct alter_partition_reassignments_response *response =
        client_ask(asker->client, CLIENT_ANY_NODE, VERSIONS(ALTER_PARTITION_REASSIGNMENTS, 1, 1), &request);
    if (!response) return KAFKA_REQUEST_TIMED_OUT;
    if (response->error_code) return response->error_code;
    return response->responses[0].partitions[0].error_code;
}

static void change_wrong_partitions(struct asker *asker, const struct workload_topic *topic)
{
    int32_t broker = (int32_t)asker->cluster->workload.first_broker, index = NO_SUCH_ID;
    struct alter_partition_reassignments_request_partitions partition = {.replicas = &broker, .replicas_count = 1};
    if (topic->min_insync > 1) {
        const int16_t error = ask_to_reassign(asker, topic->name, partition, false);
        if (error != KAFKA_INVALID_REPLICA_ASSIGNMENT) /* the broker is unregistered */
            expect_refusal(asker, "a forbidden change of the replication factor", error, KAFKA_INVALID_REPLICATION_FACTOR);
    }
    partition.partition_index = NO_SUCH_ID;
    expect_refusal(asker, "a move of no partition", ask_to_reassign(asker, topic->name, partition, true), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    struct elect_leaders_request_topic_partitions named = {.topic = slice_str(topic->name), .partitions = &index, .partitions_count = 1};
    const struct elect_leaders_request election = {.topic_partitions = &named, .topic_partitions_count = 1, .timeout_ms = 1000};
    const struct elect_leaders_response *response = client_ask(asker->client, CLIENT_ANY_NODE, VERSIONS(ELECT_LEADERS, 2, 2), &election);
    if (response && !response->error_code)
        expect_refusal(asker, "an election in no partition", response->replica_election_results[0].partition_result[0].error_code,
                       KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
}

void nodes_send_wrong_requests(struct cluster *cluster, struct client *client)
{
    struct asker asker = asker_of(cluster, client);
    struct describe_quorum_response *response;
    if (admin_describe_quorum(client, CLIENT_ANY_NODE, &response)) return;
    const struct describe_quorum_response_partitions *quorum = response->topics[0].partitions;
    change_wrong_voters(&asker, quorum);
    for (int32_t i = 0; i < response->nodes_count; i++)
        if (response->nodes[i].node_id == quorum->leader_id) move_active_controller(&asker, quorum, response->nodes[i].listeners);
    change_wrong_partitions(&asker, &cluster->workload.topics[0]);
}

/* Q-LEADER judges those who are elected. */
void nodes_elect_preferred_leaders(struct cluster *cluster, struct client *client)
{
    struct asker asker = asker_of(cluster, client);
    const struct elect_leaders_request request = {.topic_partitions_count = -1, .timeout_ms = 1000};
    const struct elect_leaders_response *response = client_ask(asker.client, CLIENT_ANY_NODE, VERSIONS(ELECT_LEADERS, 2, 2), &request);
    for (int32_t t = 0; response && t < response->replica_election_results_count; t++)
        for (int32_t i = 0; i < response->replica_election_results[t].partition_result_count; i++) {
            const int16_t error = response->replica_election_results[t].partition_result[i].error_code;
            if (error) expect_refusal(&asker, "the election of a replica that lags", error, KAFKA_PREFERRED_LEADER_NOT_AVAILABLE);
        }
}

void nodes_shrink_offsets_topic(struct cluster *cluster, struct client *client)
{
    struct asker asker = asker_of(cluster, client);
    int32_t brokers[] = {(int32_t)cluster->workload.first_broker, (int32_t)cluster->workload.first_broker + 1};
    const struct alter_partition_reassignments_request_partitions partition = {.replicas = brokers, .replicas_count = 2};
    (void)ask_to_reassign(&asker, "__consumer_offsets", partition, true);
}

void nodes_cancel_blocked_reassignments(struct cluster *cluster, struct client *client)
{
    struct asker asker = asker_of(cluster, client);
    const struct list_partition_reassignments_request request = {.timeout_ms = 1000, .topics_count = -1};
    const struct list_partition_reassignments_response *list =
        client_ask(asker.client, CLIENT_ANY_NODE, VERSIONS(LIST_PARTITION_REASSIGNMENTS, 0, 0), &request);
    for (int32_t t = 0; list && t < list->topics_count; t++) {
        char name[256];
        (void)snprintf(name, sizeof name, "%.*s", SLICE_ARG(list->topics[t].name));
        for (int32_t i = 0; i < list->topics[t].partitions_count; i++) {
            const struct list_partition_reassignments_response_partitions *move = &list->topics[t].partitions[i];
            const int32_t dead = (int32_t)node_changes_of(cluster)->leaver->index;
            const bool is_target =
                node_ids_contain((struct node_ids){move->replicas, (uint32_t)move->replicas_count}, dead) &&
                !node_ids_contain((struct node_ids){move->removing_replicas, (uint32_t)move->removing_replicas_count}, dead);
            const struct alter_partition_reassignments_request_partitions cancel = {move->partition_index, NULL, -1};
            if (is_target) (void)ask_to_reassign(&asker, name, cancel, true);
        }
    }
}
