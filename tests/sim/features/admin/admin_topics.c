/* The admins' topics are created, grown, described and deleted. */
#include "common/checked.h"
#include "controller/metadata/cordon.h"
#include "tests/sim/features/admin/admin_model.h"

#define PARTITIONS_MAX      4
#define REPLICAS            3
#define UNKNOWN_BROKER      99
#define TOO_MANY_PARTITIONS 1000000

static int32_t replica_count_of(const struct admin_model *model) { return (int32_t)min_i64(REPLICAS, model->broker_count); }

static void assign_replicas(const struct admin_model *model, int32_t partition, int32_t replicas[static REPLICAS])
{
    for (uint32_t i = 0; i < REPLICAS; i++) replicas[i] = (int32_t)(model->first_broker + ((uint32_t)partition + i) % model->broker_count);
}

/* ---- the model ---- */

static bool spans_racks(const struct admin_model *model, const struct image *image, struct node_ids replicas)
{
    uint32_t all = 0, used = 0;
    MAP_FOR_EACH (&image->brokers, const struct image_broker, broker) {
        if (!model->rack_count || !image_broker_is_active(broker) || cordon_is_closed(image, broker->id)) return true;
        const uint32_t rack = 1u << (uint32_t)broker->id % model->rack_count;
        all |= rack;
        if (node_ids_contain(replicas, broker->id)) used |= rack;
    }
    return __builtin_popcount(used) == min_i64(__builtin_popcount(all), replicas.count);
}

static void check_placement(struct cluster *cluster, const struct image *image, uint32_t object, int32_t index)
{
    struct admin_model *model = admin_model_of(cluster);
    const struct node_ids replicas = image_replicas(image_partition_get(image, model->topics[object].id, index));
    int32_t assigned[REPLICAS];
    assign_replicas(model, index, assigned);
    model->placed_count++;
    if ((int32_t)replicas.count != replica_count_of(model) ||
        !(object == OBJECT_ASSIGNED_TOPIC ? node_ids_equal(replicas, (struct node_ids){assigned, replicas.count})
                                          : spans_racks(model, image, replicas)))
        verdict_fail(&cluster->verdict, "M-PLACE", "partition %d of %s has the wrong replicas", index, admin_topic_name(object));
}

void admin_read_topics(struct cluster *cluster, const struct image *image, struct object_state *states)
{
    for (uint32_t object = 0; object < ADMIN_TOPICS; object++) {
        const struct image_topic *topic = image_topic_by_name(image, slice_str(admin_topic_name(object)));
        struct admin_topic *known = &admin_model_of(cluster)->topics[object];
        if (!topic) continue;
        if (!uuid_equal(known->id, topic->id)) known->partition_count = 0;
        known->id = topic->id;
        while (known->partition_count < topic->partition_count) check_placement(cluster, image, object, known->partition_count++);
        if (topic->partitions->leader == image_replicas(topic->partitions).ids[0]) known->preferred_index = image->index;
        states[object].fields[FIELD_PARTITIONS] = (uint8_t)topic->partition_count;
    }
}

enum kafka_error admin_topic_exists_rule(const struct object_change *change, const struct object_state *before, struct object_state *)
{
    return change->object >= ADMIN_TOPICS || before->fields[FIELD_PARTITIONS] ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static enum kafka_error creation_rule(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    return admin_topic_exists_rule(change, before, after) ? KAFKA_NONE : KAFKA_TOPIC_ALREADY_EXISTS;
}

static enum kafka_error collision_rule(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    return admin_topic_exists_rule(change, before, after) ? KAFKA_NONE : KAFKA_INVALID_TOPIC_EXCEPTION;
}

/* The request assigns one partition, if any. */
static enum kafka_error growth_rule(const struct object_change *change, const struct object_state *before, struct object_state *after)
{
    const int added = after->fields[FIELD_PARTITIONS] - before->fields[FIELD_PARTITIONS];
    if (!before->fields[FIELD_PARTITIONS]) return KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    if (added <= 0) return KAFKA_INVALID_PARTITIONS;
    return change->object == OBJECT_ASSIGNED_TOPIC && added > 1 ? KAFKA_INVALID_REPLICA_ASSIGNMENT : KAFKA_NONE;
}

/* ---- changes ---- */

/* The model does not know which brokers are fenced, drained or unregistered. */
static struct object_change draw_placing_change(struct admin_session *session)
{
    const uint32_t object = session_draw(session, ADMIN_TOPICS);
    return (struct object_change){object, .is_validate_only = session_one_in(session, 8),
                                  .excused = object == OBJECT_ASSIGNED_TOPIC ? KAFKA_INVALID_REPLICA_ASSIGNMENT
                                                                             : KAFKA_INVALID_REPLICATION_FACTOR};
}

static void spoil_replicas(struct admin_session *session, int32_t *replicas, int32_t *count)
{
    if (session_one_in(session, 3))
        *count = 0;
    else
        replicas[1] = session_one_in(session, 2) ? replicas[0] : UNKNOWN_BROKER;
}

static enum kafka_error spoil_assignment(struct admin_session *session, struct create_topics_request_topics *topic)
{
    struct create_topics_request_assignments *second = &topic->assignments[1];
    topic->assignments_count = 2;
    switch (session_draw(session, 6)) {
    case 0: topic->num_partitions = 2; return KAFKA_INVALID_REQUEST;
    case 1: topic->replication_factor = REPLICAS; return KAFKA_INVALID_REQUEST;
    case 2: second->partition_index = session_one_in(session, 2) ? 0 : 2; break;
    case 3: second->broker_ids_count = 1; break;
    default: spoil_replicas(session, second->broker_ids, &second->broker_ids_count);
    }
    return KAFKA_INVALID_REPLICA_ASSIGNMENT;
}

static enum kafka_error spoil_creation(struct admin_session *session, struct create_topics_request_topics *topic,
                                       struct object_change *change)
{
    static const char *const names[] = {"", "..", "no spaces"};
    if (topic->assignments_count) return spoil_assignment(session, topic);
    switch (session_draw(session, 6)) {
    case 0: topic->num_partitions = 0; return KAFKA_INVALID_PARTITIONS;
    case 1: topic->replication_factor = session_one_in(session, 2) ? 0 : WORKLOAD_NODES_MAX + 1; return KAFKA_INVALID_REPLICATION_FACTOR;
    case 2: topic->configs[0].value = slice_str(session_one_in(session, 2) ? NULL : "many"); return KAFKA_INVALID_CONFIG;
    case 3:
        topic->name = SLICE_LITERAL("admin_placed");
        change->rule = collision_rule;
        change->is_validate_only = true;
        return KAFKA_NONE;
    case 4:
        topic->name = slice_str(SESSION_PICK(session, names));
        change->rule = NULL;
        return KAFKA_INVALID_TOPIC_EXCEPTION;
    default:
        topic->num_partitions = TOO_MANY_PARTITIONS;
        change->rule = NULL;
        return KAFKA_POLICY_VIOLATION;
    }
}

void admin_create_topic(struct admin_session *session)
{
    const struct admin_model *model = admin_model_of(session->cluster);
    struct object_change change = draw_placing_change(session);
    struct alter_configs_request_configs drawn[CONFIG_FIELDS + 2];
    struct create_topics_request_configs configs[CONFIG_FIELDS + 2];
    struct create_topics_request_assignments assignments[2];
    int32_t replicas[2][REPLICAS];
    struct create_topics_request_topics topic = {slice_str(admin_topic_name(change.object)), 1 + (int32_t)session_draw(session, 2),
                                                 (int16_t)replica_count_of(model), assignments, .configs = configs};
    change.rule = creation_rule;
    change_set(&change, FIELD_PARTITIONS, (uint64_t)topic.num_partitions);
    topic.configs_count = admin_draw_configs(session, &change, drawn);
    for (int32_t i = 0; i < topic.configs_count; i++) configs[i] = (struct create_topics_request_configs){drawn[i].name, drawn[i].value};
    for (int32_t i = 0; i < 2; i++) {
        assign_replicas(model, i, replicas[i]);
        assignments[i] = (struct create_topics_request_assignments){i, replicas[i], replica_count_of(model)};
    }
    if (change.object == OBJECT_ASSIGNED_TOPIC) {
        topic.assignments_count = topic.num_partitions;
        topic.num_partitions = topic.replication_factor = -1;
    }
    if (session_one_in(session, 3)) change.refusal = spoil_creation(session, &topic, &change);
    session_change(session, API_CREATE_TOPICS, change.is_validate_only ? 1 : 0,
                   &(struct create_topics_request){&topic, 1, ADMIN_TIMEOUT_MS, change.is_validate_only}, &change);
}

void admin_grow_topic(struct admin_session *session)
{
    const struct admin_model *model = admin_model_of(session->cluster);
    struct object_change change = draw_placing_change(session);
    int32_t replicas[REPLICAS];
    struct create_partitions_request_assignments assignment = {replicas, replica_count_of(model)};
    struct create_partitions_request_topics topic = {slice_str(admin_topic_name(change.object)),
                                                     1 + (int32_t)session_draw(session, PARTITIONS_MAX), &assignment,
                                                     change.object == OBJECT_ASSIGNED_TOPIC ? 1 : -1};
    assign_replicas(model, topic.count - 1, replicas);
    change.rule = growth_rule;
    change_set(&change, FIELD_PARTITIONS, (uint64_t)topic.count);
    session_change(session, API_CREATE_PARTITIONS, 0,
                   &(struct create_partitions_request){&topic, 1, ADMIN_TIMEOUT_MS, change.is_validate_only}, &change);
}

/* A mistake gives the id twice, or the name and the id at once. */
void admin_delete_topic(struct admin_session *session)
{
    struct object_change change = {session_draw(session, ADMIN_TOPICS), ALL_FIELDS, .rule = admin_topic_exists_rule};
    struct slice name = slice_str(admin_topic_name(change.object));
    struct delete_topics_request_topics topics[2] = {{.name = name}, {.name = name}};
    struct delete_topics_request request = {topics, 1, .timeout_ms = ADMIN_TIMEOUT_MS};
    if (!session_one_in(session, 4)) {
        session_change(session, API_DELETE_TOPICS, 6, &request, &change);
        return;
    }
    request.topics_count = 2;
    topics[0].topic_id = admin_model_of(session->cluster)->topics[change.object].id;
    if (session_one_in(session, 2)) topics[0].name = SLICE_NULL;
    topics[1] = topics[0];
    /* The broker may know the name as that of an earlier topic. */
    session_change(session, API_DELETE_TOPICS, 6, &request,
                   &(struct object_change){.refusal = KAFKA_INVALID_REQUEST, .excused = KAFKA_UNKNOWN_TOPIC_OR_PARTITION});
}

/* The feature `moves` makes the valid ones. */
void admin_reassign_wrongly(struct admin_session *session)
{
    const struct admin_model *model = admin_model_of(session->cluster);
    struct object_change change = {session_draw(session, ADMIN_TOPICS), .rule = admin_topic_exists_rule,
                                   .refusal = KAFKA_INVALID_REPLICA_ASSIGNMENT};
    int32_t replicas[REPLICAS];
    struct alter_partition_reassignments_request_partitions partition = {0, replicas, replica_count_of(model)};
    struct alter_partition_reassignments_request_topics topic = {slice_str(admin_topic_name(change.object)), &partition, 1};
    assign_replicas(model, 0, replicas);
    switch (session_draw(session, 3)) {
    case 0:
        partition.partition_index = PARTITIONS_MAX;
        change.refusal = KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        break;
    case 1:
        partition.replicas_count = 1;
        change.refusal = KAFKA_INVALID_REPLICATION_FACTOR;
        change.excused = KAFKA_INVALID_REPLICA_ASSIGNMENT;
        break;
    default: spoil_replicas(session, replicas, &partition.replicas_count);
    }
    session_change(session, API_ALTER_PARTITION_REASSIGNMENTS, 1,
                   &(struct alter_partition_reassignments_request){ADMIN_TIMEOUT_MS, false, &topic, 1}, &change);
}

/* ---- elections ---- */

static void check_election(struct admin_session *session, int16_t error, const void *message)
{
    const struct elect_leaders_response *response = message;
    const bool was_preferred = admin_model_of(session->cluster)->topics[session->object].preferred_index >= session->leaders_index;
    for (int32_t t = 0; t < response->replica_election_results_count; t++) {
        const struct elect_leaders_response_replica_election_results *topic = &response->replica_election_results[t];
        if (!slice_equal_str(topic->topic, admin_topic_name(session->object))) continue;
        const bool is_listed = topic->partition_result_count > 0 && topic->partition_result->partition_id == 0;
        error = (int16_t)(is_listed ? topic->partition_result->error_code : KAFKA_ELECTION_NOT_NEEDED);
        if (!error || error == KAFKA_ELECTION_NOT_NEEDED)
            session_demand(session, was_preferred, "M-ACK", "the preferred replica has not led");
    }
}

void step_elect_leaders(struct admin_session *session)
{
    session->object = session_draw(session, ADMIN_TOPICS);
    int32_t partitions[] = {0, (int32_t)session_draw(session, PARTITIONS_MAX)};
    struct elect_leaders_request_topic_partitions topic = {slice_str(admin_topic_name(session->object)), partitions, 2};
    struct elect_leaders_request request = {0, &topic, session_one_in(session, 3) ? -1 : 1, ADMIN_TIMEOUT_MS};
    if (session_one_in(session, 6)) request.election_type = 7;
    if (request.topic_partitions_count < 0 && !request.election_type)
        session->cluster->workload.elects_until_us = sim_now_us(session->cluster->sim) + 3L * SIM_SECOND;
    if (request.election_type)
        session_send_invalid(session, API_ELECT_LEADERS, 1, &request, KAFKA_INVALID_REQUEST);
    else
        session_send(session, API_ELECT_LEADERS, 0, &request, check_election);
}

/* ---- descriptions ---- */

static void saw_partitions(struct admin_session *session, int32_t count)
{
    session_saw(session, session->object, FIELD_BIT(FIELD_PARTITIONS), &(struct object_state){.fields[FIELD_PARTITIONS] = (uint8_t)count});
}

static void check_metadata(struct admin_session *session, int16_t, const void *message)
{
    const struct metadata_response *response = message;
    if (session_demand(session, response->topics_count == 1, "M-READ", "the topic is left out"))
        saw_partitions(session, response->topics->partitions_count);
}

/* The argument is the size of a page. */
static void check_page(struct admin_session *session, int16_t, const void *message)
{
    const struct describe_topic_partitions_response *response = message;
    const struct describe_topic_partitions_response_next_cursor *next = response->next_cursor;
    const char *name = admin_topic_name(session->object);
    const int32_t count =
        response->topics_count > 0 && slice_equal_str(response->topics->name, name) ? response->topics->partitions_count : 0;
    if (next && slice_equal_str(next->topic_name, name))
        session_demand(session, count == (int32_t)session->argument && next->partition_index == count, "M-READ",
                       "the cursor is not at the page's end");
    else
        saw_partitions(session, count);
}

void admin_describe_topics(struct admin_session *session)
{
    session->object = session_draw(session, ADMIN_TOPICS);
    session->argument = 1 + session_draw(session, PARTITIONS_MAX);
    const struct slice name = slice_str(admin_topic_name(session->object));
    const struct metadata_request metadata = {&(struct metadata_request_topics){.name = name}, 1, .allow_auto_topic_creation = true};
    const struct describe_topic_partitions_request page = {&(struct describe_topic_partitions_request_topics){name},
                                                           (int32_t)session_draw(session, 2), (int32_t)session->argument,
                                                           &(struct describe_topic_partitions_request_cursor){name, 0}};
    if (session_one_in(session, 2))
        session_send(session, API_METADATA, 0, &metadata, check_metadata);
    else
        session_send(session, API_DESCRIBE_TOPIC_PARTITIONS, 0, &page, check_page);
}
