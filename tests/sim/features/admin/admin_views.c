/* The admins describe what they do not change: the nodes, the quorum and the reassignments. */
#include "tests/sim/features/admin/admin_model.h"

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS };

/* The image from which the response must have been made. NULL: the metadata has changed meanwhile. */
static const struct image *unchanged_image(const struct admin_session *session)
{
    const struct image *image = cluster_newest_image(session->cluster);
    return image && image->index == session->node_index && image->index == session->history->index ? image : NULL;
}

static void check_described_cluster(struct admin_session *session, int16_t error, const void *message)
{
    const struct describe_cluster_response *response = message;
    const struct image *image = unchanged_image(session);
    if (!session_demand(session, !error, "M-READ", "it is refused") || !image) return;
    bool is_right = slice_equal_str(response->cluster_id, image->cluster_id) &&
                    (session->is_direct || response->brokers_count == (int32_t)map_count(&image->brokers));
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct describe_cluster_response_brokers *node = &response->brokers[i];
        const struct image_broker *broker = image_broker_get(image, node->broker_id);
        is_right &= node->port == (session->is_direct ? CONTROLLER_PORT : session->cluster->workload.port);
        if (!session->is_direct)
            is_right &= broker && node->is_fenced == broker->fenced && slice_compare(node->rack, slice_str(broker->rack)) == 0;
    }
    session_demand(session, is_right, "M-READ", "the nodes are not those of the metadata");
}

void step_describe_cluster(struct admin_session *session)
{
    /* Controllers that have met at zookeeper.connect name the brokers, too. */
    const bool is_wrong = session_one_in(session, 5) && !cluster_has(session->cluster, WITH(NODES));
    const struct describe_cluster_request request = {true, session->is_direct != is_wrong ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS,
                                                     .include_fenced_brokers = !session->is_direct && !is_wrong};
    if (is_wrong)
        session_send_invalid(session, API_DESCRIBE_CLUSTER, 1, &request, KAFKA_MISMATCHED_ENDPOINT_TYPE);
    else
        session_send(session, API_DESCRIBE_CLUSTER, 2, &request, check_described_cluster);
}

static void check_described_quorum(struct admin_session *session, int16_t error, const void *message)
{
    const struct checker *checker = &session->cluster->checker;
    if (error == KAFKA_NOT_LEADER_OR_FOLLOWER || !session_demand(session, !error, "M-READ", "it is refused")) return;
    const struct describe_quorum_response_partitions *log = ((const struct describe_quorum_response *)message)->topics->partitions;
    const int64_t term = log->leader_epoch - checker->term_base;
    if (term < 0) return; /* of the quorum before a recovery */
    session_demand(session, term < checker->raft_term_count && checker->raft_leaders[term] == log->leader_id, "M-READ",
                   "that node has not led in that term");
    session_demand(session,
                   log->high_watermark > session->leaders_index && log->high_watermark <= checker->index_base + checker->committed + 1,
                   "M-READ", "the high watermark is wrong");
}

void step_describe_quorum(struct admin_session *session)
{
    struct describe_quorum_request_topics topic = {SLICE_LITERAL("__cluster_metadata"), &(struct describe_quorum_request_partitions){0}, 1};
    session_send(session, API_DESCRIBE_QUORUM, 0, &(struct describe_quorum_request){&topic, 1}, check_described_quorum);
}

/* The argument says whether only partition 0 of the first topic was asked for. */
static void check_listed_reassignments(struct admin_session *session, int16_t error, const void *message)
{
    const struct list_partition_reassignments_response *response = message;
    const struct image *image = unchanged_image(session);
    if (!session_demand(session, !error, "M-READ", "it is refused") || !image) return;
    const struct image_topic *first = image_topic_by_name(image, slice_str(session->cluster->workload.topics->name));
    int64_t missing = session->argument ? first && image_reassignment_get(image, first->id, 0) : (int64_t)map_count(&image->reassignments);
    for (int32_t t = 0; t < response->topics_count; t++) {
        const struct image_topic *topic = image_topic_by_name(image, response->topics[t].name);
        for (int32_t i = 0; i < response->topics[t].partitions_count; i++, missing--) {
            const struct list_partition_reassignments_response_partitions *listed = &response->topics[t].partitions[i];
            const struct image_reassignment *move = topic ? image_reassignment_get(image, topic->id, listed->partition_index) : NULL;
            const struct node_ids adding = {listed->adding_replicas, (uint32_t)listed->adding_replicas_count};
            session_demand(session, move && node_ids_equal(image_adding(move), adding), "M-READ", "there is no such reassignment");
        }
    }
    session_demand(session, missing == 0, "M-READ", "the number of reassignments is wrong");
}

void step_list_reassignments(struct admin_session *session)
{
    struct list_partition_reassignments_request_topics topic = {slice_str(session->cluster->workload.topics->name), &(int32_t){0}, 1};
    session->argument = session_one_in(session, 2);
    session_send(session, API_LIST_PARTITION_REASSIGNMENTS, 0,
                 &(struct list_partition_reassignments_request){ADMIN_TIMEOUT_MS, &topic, session->argument ? 1 : -1},
                 check_listed_reassignments);
}
