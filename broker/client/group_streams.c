/* A streams group in the terms of a consumer group (group_questions.h): a member has the partitions that its active tasks read. */
#include "broker/client/group_questions.h"
#include "common/map.h"

struct streams_view {
    struct client *client;
    const struct streams_group_describe_response_topology *topology;
    struct map widths; /* topic -> struct group_rows, one for each of its partitions */
};

static size_t partitions_of_input(struct streams_view *view, struct slice topic)
{
    struct group_rows *rows = map_get(&view->widths, topic);
    if (!rows) {
        rows = arena_alloc(client_arena(view->client), sizeof *rows);
        rows->arena = client_arena(view->client);
        (void)group_add_scope(view->client, &(struct group_scope){.topic = topic}, rows); /* a topic that is gone has none */
        map_put(&view->widths, topic, rows);
    }
    return rows->count;
}

static const struct streams_group_describe_response_groups_topology_subtopologies *described_subtopology(const struct streams_view *view,
                                                                                                         struct slice id)
{
    static const struct streams_group_describe_response_groups_topology_subtopologies none;
    for (int32_t i = 0; view->topology && i < view->topology->subtopologies_count; i++)
        if (slice_equal(view->topology->subtopologies[i].subtopology_id, id)) return &view->topology->subtopologies[i];
    return &none;
}

/* Of several inputs, one may have fewer partitions than there are tasks. */
static void add_task_inputs(struct streams_view *view, const struct streams_group_describe_response_task_ids *tasks,
                            struct consumer_group_describe_response_assignment *to)
{
    const struct streams_group_describe_response_groups_topology_subtopologies *part = described_subtopology(view, tasks->subtopology_id);
    int32_t sources = part->source_topics_count, inputs = sources + part->repartition_source_topics_count;
    for (int32_t i = 0; i < inputs; i++) {
        struct consumer_group_describe_response_topic_partitions *topic = &to->topic_partitions[to->topic_partitions_count];
        topic->topic_name = i < sources ? part->source_topics[i] : part->repartition_source_topics[i - sources].name;
        topic->partitions = arena_calloc(client_arena(view->client), (size_t)tasks->partitions_count, sizeof *topic->partitions);
        size_t width = inputs > 1 ? partitions_of_input(view, topic->topic_name) : SIZE_MAX;
        for (int32_t k = 0; k < tasks->partitions_count; k++)
            if ((size_t)tasks->partitions[k] < width) topic->partitions[topic->partitions_count++] = tasks->partitions[k];
        to->topic_partitions_count += topic->partitions_count > 0;
    }
}

static struct consumer_group_describe_response_assignment inputs_of_tasks(struct streams_view *view,
                                                                          const struct streams_group_describe_response_assignment *from)
{
    size_t count = 0;
    for (int32_t i = 0; i < from->active_tasks_count; i++) {
        const struct streams_group_describe_response_groups_topology_subtopologies *part =
            described_subtopology(view, from->active_tasks[i].subtopology_id);
        count += (size_t)part->source_topics_count + (size_t)part->repartition_source_topics_count;
    }
    struct consumer_group_describe_response_assignment to = {arena_calloc(client_arena(view->client), count, sizeof *to.topic_partitions),
                                                             0};
    for (int32_t i = 0; i < from->active_tasks_count; i++) add_task_inputs(view, &from->active_tasks[i], &to);
    return to;
}

const struct consumer_group_describe_response_groups *group_convert_streams(struct client *client,
                                                                            const struct streams_group_describe_response_groups *from)
{
    struct streams_view view = {.client = client, .topology = from->topology};
    struct consumer_group_describe_response_groups *to = arena_alloc(client_arena(client), sizeof *to);
    *to = (struct consumer_group_describe_response_groups){
        .group_state = from->group_state,
        .group_epoch = from->group_epoch,
        .assignment_epoch = from->assignment_epoch,
        .assignor_name = SLICE_LITERAL("sticky"),
        .members = arena_calloc(client_arena(client), (size_t)from->members_count, sizeof *to->members),
        .members_count = from->members_count};
    map_init(&view.widths, 0);
    for (int32_t i = 0; i < from->members_count; i++) {
        const struct streams_group_describe_response_members *member = &from->members[i];
        to->members[i] =
            (struct consumer_group_describe_response_members){.member_id = member->member_id,
                                                              .member_epoch = member->member_epoch,
                                                              .client_id = member->client_id,
                                                              .client_host = member->client_host,
                                                              .assignment = inputs_of_tasks(&view, &member->assignment),
                                                              .target_assignment = inputs_of_tasks(&view, &member->target_assignment)};
    }
    map_deinit(&view.widths);
    return to;
}
