/* A consumer of the classic protocol in GROUP, which commits the offset of partition 0 of TOPIC. A function that returns an int16_t returns
 * Kafka's error code. */
#ifndef SKIFF_TESTS_NODE_COORDINATORS_GROUPS_GROUP_CLIENT_H
#define SKIFF_TESTS_NODE_COORDINATORS_GROUPS_GROUP_CLIENT_H

#include "tests/node/fixture/nodes.h"

#include "broker/coordinators/groups/group_coordinator.h"
#include "proto/errors.h"
#include "tests/support/suite.h"

#define GROUP "readers"
#define TOPIC "events"

static inline const struct image_topic *offsets_topic(const struct fixture *f, int32_t node)
{
    return fixture_topic(f, node, OFFSETS_TOPIC);
}

static inline int32_t find_once(struct fixture *f, int16_t *error)
{
    struct find_coordinator_request request = {.key = SLICE_LITERAL(GROUP)};
    const struct find_coordinator_response *response = fixture_ask(f, API_FIND_COORDINATOR, 3, &request);
    ck_assert_ptr_nonnull(response);
    *error = response->error_code;
    return response->node_id;
}

/* Asks the node until it knows, and is connected to the coordinator. */
static inline int32_t find(struct fixture *f, int32_t from)
{
    int16_t error = 0;
    fixture_connect_to(f, from);
    for (int tries = 0; tries < 200; tries++) {
        int32_t id = find_once(f, &error);
        if (!error) {
            if (id != from) fixture_connect_to(f, id);
            return id;
        }
        ck_assert_int_eq(error, KAFKA_COORDINATOR_NOT_AVAILABLE);
        sim_run_for(f->sim, 20 * SIM_MS);
    }
    ck_abort_msg("no coordinator: %s", kafka_error_name(error));
}

static inline void send_commit_with(struct fixture *f, const char *member, int32_t generation, int64_t offset, const char *metadata)
{
    struct offset_commit_request_partitions partition = {
        .committed_offset = offset, .committed_leader_epoch = -1, .committed_metadata = slice_str(metadata)};
    struct offset_commit_request_topics topic = {.name = SLICE_LITERAL(TOPIC), .partitions = &partition, .partitions_count = 1};
    struct offset_commit_request request = {.group_id = SLICE_LITERAL(GROUP),
                                            .generation_id_or_member_epoch = generation,
                                            .member_id = slice_str(member),
                                            .group_instance_id = SLICE_NULL,
                                            .retention_time_ms = -1,
                                            .topics = &topic,
                                            .topics_count = 1};
    caller_send(&f->caller, API_OFFSET_COMMIT, 9, &request);
}

static inline void send_commit(struct fixture *f, const char *member, int32_t generation, int64_t offset)
{
    send_commit_with(f, member, generation, offset, "note");
}

static inline int16_t commit_error(struct fixture *f)
{
    const struct offset_commit_response *response = caller_answer(&f->caller);
    ck_assert_int_eq(response->topics_count, 1);
    return response->topics[0].partitions[0].error_code;
}
static inline int16_t commit_as(struct fixture *f, const char *member, int32_t generation, int64_t offset)
{
    send_commit(f, member, generation, offset);
    return commit_error(f);
}
static inline int16_t commit(struct fixture *f, int64_t offset) { return commit_as(f, "", -1, offset); }

static inline int64_t fetch_offset(struct fixture *f, int16_t *error)
{
    int32_t index = 0;
    struct offset_fetch_request_groups_topics topic = {
        .name = SLICE_LITERAL(TOPIC), .partition_indexes = &index, .partition_indexes_count = 1};
    struct offset_fetch_request_groups group = {.group_id = SLICE_LITERAL(GROUP), .member_epoch = -1, .topics = &topic, .topics_count = 1};
    struct offset_fetch_request request = {.group_id = SLICE_LITERAL(""), .groups = &group, .groups_count = 1};
    const struct offset_fetch_response *response = fixture_ask(f, API_OFFSET_FETCH, 9, &request);
    ck_assert_ptr_nonnull(response);
    ck_assert_int_eq(response->groups_count, 1);
    *error = response->groups[0].error_code;
    return *error ? -2 : response->groups[0].topics[0].partitions[0].committed_offset;
}

/* Returns how many topics GROUP has, asked for all of them; *offset is of the first. */
static inline int32_t fetch_all(struct fixture *f, int16_t version, int64_t *offset)
{
    bool is_single = version < 8;
    struct offset_fetch_request_groups group = {.group_id = SLICE_LITERAL(GROUP), .member_epoch = -1, .topics_count = -1};
    struct offset_fetch_request single = {.group_id = SLICE_LITERAL(GROUP), .topics_count = -1};
    struct offset_fetch_request several = {.group_id = SLICE_LITERAL(""), .groups = &group, .groups_count = 1};
    const struct offset_fetch_response *response = fixture_ask(f, API_OFFSET_FETCH, version, is_single ? &single : &several);
    ck_assert_ptr_nonnull(response);
    ck_assert_int_eq(is_single ? response->error_code : response->groups[0].error_code, KAFKA_NONE);
    int32_t count = is_single ? response->topics_count : response->groups[0].topics_count;
    if (count == 0) return 0;
    *offset = is_single ? response->topics[0].partitions[0].committed_offset : response->groups[0].topics[0].partitions[0].committed_offset;
    return count;
}

struct joined {
    int16_t error;
    int32_t generation;
    char member[128];
};

static inline struct join_group_request join_request(struct join_group_request_protocols *protocol, const char *member)
{
    *protocol = (struct join_group_request_protocols){.name = SLICE_LITERAL("range"), .metadata = SLICE_LITERAL("topics")};
    return (struct join_group_request){.group_id = SLICE_LITERAL(GROUP),
                                       .session_timeout_ms = 30000,
                                       .rebalance_timeout_ms = 60000,
                                       .member_id = slice_str(member),
                                       .group_instance_id = SLICE_NULL,
                                       .protocol_type = SLICE_LITERAL("consumer"),
                                       .protocols = protocol,
                                       .protocols_count = 1,
                                       .reason = SLICE_NULL};
}

static inline struct joined join_as(struct fixture *f, const char *member)
{
    struct joined joined = {0};
    struct join_group_request_protocols protocol;
    struct join_group_request request = join_request(&protocol, member);
    const struct join_group_response *response = fixture_ask(f, API_JOIN_GROUP, 9, &request);
    ck_assert_ptr_nonnull(response);
    joined.error = response->error_code;
    joined.generation = response->generation_id;
    (void)snprintf(joined.member, sizeof joined.member, "%.*s", (int)response->member_id.n, (const char *)response->member_id.p);
    return joined;
}

static inline void send_join(struct fixture *f, const char *member)
{
    struct writer w;
    struct join_group_request_protocols protocol;
    struct join_group_request request = join_request(&protocol, member);
    writer_init(&w, 256);
    ck_assert_int_eq(codec_encode(KMSG_JOIN_GROUP_REQUEST, 9, &request, &w), ERR_OK);
    caller_send_raw(&f->caller, API_JOIN_GROUP, 9, true, writer_take(&w));
}

static inline int16_t join_answer(struct fixture *f)
{
    const struct join_group_response *response = caller_answer(&f->caller);
    return response->error_code;
}

static inline int16_t sync_as(struct fixture *f, const struct joined *who)
{
    struct sync_group_request_assignments assignment = {.member_id = slice_str(who->member), .assignment = SLICE_LITERAL("all of it")};
    struct sync_group_request request = {.group_id = SLICE_LITERAL(GROUP),
                                         .generation_id = who->generation,
                                         .member_id = slice_str(who->member),
                                         .group_instance_id = SLICE_NULL,
                                         .protocol_type = SLICE_LITERAL("consumer"),
                                         .protocol_name = SLICE_LITERAL("range"),
                                         .assignments = &assignment,
                                         .assignments_count = 1};
    const struct sync_group_response *response = fixture_ask(f, API_SYNC_GROUP, 5, &request);
    ck_assert_ptr_nonnull(response);
    return response->error_code;
}

static inline int16_t heartbeat(struct fixture *f, const struct joined *who)
{
    struct heartbeat_request request = {.group_id = SLICE_LITERAL(GROUP),
                                        .generation_id = who->generation,
                                        .member_id = slice_str(who->member),
                                        .group_instance_id = SLICE_NULL};
    const struct heartbeat_response *response = fixture_ask(f, API_HEARTBEAT, 4, &request);
    ck_assert_ptr_nonnull(response);
    return response->error_code;
}

/* A group of one, stable. */
static inline struct joined begin_group(struct fixture *f)
{
    struct joined who = join_as(f, "");
    ck_assert_int_eq(who.error, KAFKA_MEMBER_ID_REQUIRED);
    who = join_as(f, who.member);
    ck_assert_int_eq(who.error, KAFKA_NONE);
    ck_assert_int_eq(sync_as(f, &who), KAFKA_NONE);
    return who;
}

#endif
