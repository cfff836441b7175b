/* A transactional producer that commits one offset: that of GROUP in partition 0 of TOPIC. Each internal topic has one partition.
 * A function that returns an int16_t returns Kafka's error code. */
#ifndef SKIFF_TESTS_NODE_TXN_OFFSETS_CLIENT_H
#define SKIFF_TESTS_NODE_TXN_OFFSETS_CLIENT_H

#include "tests/node/fixture/nodes.h"

#include "broker/coordinators/groups/group_coordinator.h"
#include "broker/coordinators/transactions/txn_coordinator.h"
#include "common/mutant.h"
#include "tests/unit/suite.h"

#include <stdlib.h>

#define SETTINGS   "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\nauto.leader.rebalance.enable=false\n"
#define UNVERIFIED "transaction.partition.verification.enable=false\n"
#define GROUP      "readers"
#define TOPIC      "events"
#define TXN_ID     "writer"
#define UNSTABLE   (-KAFKA_UNSTABLE_OFFSET_COMMIT)

/* Runs the cluster until the condition holds, which may send requests. */
#define EVENTUALLY(f, condition)                                                                                                           \
    for (int tries = 0; !(condition); sim_run_for((f)->sim, 20L * SIM_MS)) CHECK_THAT(++tries < 2000, "never: %s", #condition)

struct txn_writer {
    int64_t id;
    int16_t epoch;
};

/* Of partition 0, as the running nodes know it; -1 if they differ, or if it does not run. */
static inline int32_t agreed_leader(const struct fixture *f, const char *name)
{
    int32_t leader = -1;
    for (int32_t i = 0; i < f->node_count; i++) {
        if (!sim_node_is_running(f->nodes[i].host.node)) continue;
        const struct image_topic *topic = f->nodes[i].broker ? fixture_topic(f, i, name) : NULL;
        if (!topic || topic->partitions[0].leader < 0 || (leader >= 0 && leader != topic->partitions[0].leader)) return -1;
        leader = topic->partitions[0].leader;
    }
    return leader >= 0 && sim_node_is_running(f->nodes[leader].host.node) ? leader : -1;
}

static inline int32_t go_to_leader(struct fixture *f, const char *name)
{
    EVENTUALLY(f, agreed_leader(f, name) >= 0);
    fixture_connect_to(f, agreed_leader(f, name));
    return agreed_leader(f, name);
}

static inline struct replica_info replica_at(struct fixture *f, int32_t node, const char *name)
{
    struct replica_info info;
    CHECK(broker_node_replica_info(f->nodes[node].broker, fixture_topic(f, node, name)->id, 0, &info));
    return info;
}

static inline const void *answer_to(struct fixture *f, int16_t api_key, int16_t version, const void *request)
{
    caller_send(&f->caller, api_key, version, request);
    return caller_answer(&f->caller);
}

static inline int16_t find_coordinator_of(struct fixture *f, int8_t key_type)
{
    struct find_coordinator_request request = {.key = slice_str(key_type ? TXN_ID : GROUP), .key_type = key_type};
    return ((const struct find_coordinator_response *)answer_to(f, API_FIND_COORDINATOR, 3, &request))->error_code;
}

static inline struct txn_writer init_writer(struct fixture *f)
{
    struct init_producer_id_request request = {
        .transactional_id = SLICE_LITERAL(TXN_ID), .transaction_timeout_ms = 120000, .producer_id = -1, .producer_epoch = -1};
    const struct init_producer_id_response *response = NULL;
    EVENTUALLY(f, find_coordinator_of(f, 1) == KAFKA_NONE);
    (void)go_to_leader(f, TRANSACTIONS_TOPIC);
    EVENTUALLY(f, (response = answer_to(f, API_INIT_PRODUCER_ID, 4, &request))->error_code == KAFKA_NONE);
    return (struct txn_writer){response->producer_id, response->producer_epoch};
}

/* Version 5 gives the writer its next epoch. */
static inline void end_txn(struct fixture *f, int16_t version, struct txn_writer *writer, bool is_commit)
{
    struct end_txn_request request = {
        .transactional_id = SLICE_LITERAL(TXN_ID), .producer_id = writer->id, .producer_epoch = writer->epoch, .committed = is_commit};
    const struct end_txn_response *response = NULL;
    (void)go_to_leader(f, TRANSACTIONS_TOPIC);
    EVENTUALLY(f, (response = answer_to(f, API_END_TXN, version, &request))->error_code == KAFKA_NONE);
    if (version >= 5) *writer = (struct txn_writer){response->producer_id, response->producer_epoch};
}

/* To the node that is connected. The request also names a partition that does not exist. */
static inline void send_txn_commit(struct caller *caller, int16_t version, struct txn_writer writer, const char *group, int64_t offset)
{
    struct txn_offset_commit_request_partitions partitions[] = {{.partition_index = 99}, {.committed_offset = offset}};
    struct txn_offset_commit_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = partitions, .partitions_count = 2};
    struct txn_offset_commit_request request = {.transactional_id = SLICE_LITERAL(TXN_ID),
                                                .group_id = slice_str(group),
                                                .producer_id = writer.id,
                                                .producer_epoch = writer.epoch,
                                                .generation_id_or_member_epoch = -1,
                                                .member_id = SLICE_LITERAL(""),
                                                .topics = &topic,
                                                .topics_count = 1};
    caller_send(caller, API_TXN_OFFSET_COMMIT, version, &request);
}

static inline int16_t txn_commit_answer(struct caller *caller)
{
    const struct txn_offset_commit_response *response = caller_answer(caller);
    CHECK_EQ(response->topics[0].partitions[0].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    return response->topics[0].partitions[1].error_code;
}

static inline int16_t commit_in_txn(struct fixture *f, int16_t version, struct txn_writer writer, int64_t offset)
{
    (void)go_to_leader(f, OFFSETS_TOPIC);
    send_txn_commit(&f->caller, version, writer, GROUP, offset);
    return txn_commit_answer(&f->caller);
}

/* Waits for a coordinator that serves. An error of the partition comes back negated. */
static inline int64_t group_offset(struct fixture *f, bool require_stable)
{
    struct offset_fetch_request_topics topic = {
        .name = SLICE_LITERAL(TOPIC), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct offset_fetch_request request = {
        .group_id = SLICE_LITERAL(GROUP), .topics = &topic, .topics_count = 1, .require_stable = require_stable};
    const struct offset_fetch_response *response = NULL;
    EVENTUALLY(f,
               go_to_leader(f, OFFSETS_TOPIC) >= 0 && (response = answer_to(f, API_OFFSET_FETCH, 7, &request))->error_code == KAFKA_NONE);
    const struct offset_fetch_response_topics_partitions *out = response->topics[0].partitions;
    return out->error_code ? -out->error_code : out->committed_offset;
}

/* To the node that is connected, as an operator's tool does. */
static inline int16_t write_marker(struct fixture *f, const char *name, struct txn_writer writer, bool is_commit)
{
    struct write_txn_markers_request_topics topic = {
        .name = slice_str(name), .partition_indexes = &(int32_t){0}, .partition_indexes_count = 1};
    struct write_txn_markers_request_markers marker = {
        .producer_id = writer.id, .producer_epoch = writer.epoch, .transaction_result = is_commit, .topics = &topic, .topics_count = 1};
    struct write_txn_markers_request request = {.markers = &marker, .markers_count = 1};
    const struct write_txn_markers_response *response = answer_to(f, API_WRITE_TXN_MARKERS, 1, &request);
    return response->markers[0].topics[0].partitions[0].error_code;
}

static inline void move_to(struct fixture *f, const char *name, int32_t node)
{
    CHECK_EQ(fixture_reassign(f, name, &node, 1), KAFKA_NONE);
    EVENTUALLY(f, agreed_leader(f, name) == node && replica_at(f, node, name).replica_count == 1);
}

static inline struct fixture *begin_with_group(const char *settings, int32_t nodes)
{
    struct fixture *f = fixture_create_nodes(settings, nodes);
    CHECK_EQ(fixture_create_topic(f, TOPIC, 1), KAFKA_NONE);
    EVENTUALLY(f, find_coordinator_of(f, 0) == KAFKA_NONE);
    CHECK_EQ(group_offset(f, true), -1);
    return f;
}

#endif
