/* Lowers group offsets to where logs are about to be cut. Other records will get the offsets above, and those groups would skip them. */
#include "broker/cli/link/link_run_internal.h"
#include "broker/client/group_questions.h"
#include "common/array.h"

#include <stdlib.h>

struct group_rewind {
    struct link_run *run;
    struct link_cluster *cluster;
    struct map cuts; /* topic -> Skiff__LinkTopicChange */
};

static int compare_cut_index(const void *index, const void *cut)
{
    return compare_i32(index, &(*(Skiff__LinkPartitionChange *const *)cut)->index);
}

static void add_lowered_offsets(const struct group_rewind *r, const struct offset_fetch_response_groups_topics *topic,
                                struct offset_commit_request *commit)
{
    const Skiff__LinkTopicChange *change = map_get(&r->cuts, topic->name);
    if (!change) return;
    CODEC_EACH (found, topic, partitions) {
        Skiff__LinkPartitionChange **cut =
            bsearch(&found->partition_index, change->partitions, change->n_partitions, sizeof(void *), compare_cut_index);
        if (!cut || found->committed_offset <= (*cut)->to->offset) continue;
        *CODEC_ADD_PARTITION(r->run->arena, commit, offset_commit_request, name, topic->name) = (struct offset_commit_request_partitions){
            .partition_index = found->partition_index, .committed_offset = (*cut)->to->offset, .committed_leader_epoch = -1};
    }
}

static bool rewind_group(const struct group_rewind *r, const struct group_listing *listed)
{
    struct client *client = r->cluster->client;
    struct offset_fetch_response_groups *offsets;
    struct offset_commit_response *response;
    struct offset_commit_request commit = {0};
    if (admin_fetch_offsets(client, listed->coordinator, listed->group, &offsets)) return false;
    CODEC_EACH (topic, offsets, topics) add_lowered_offsets(r, topic, &commit);
    if (commit.topics_count == 0) return true;
    int16_t error = admin_commit_offsets(client, listed->coordinator, listed->group, commit.topics, commit.topics_count, &response);
    if (error == KAFKA_UNKNOWN_MEMBER_ID) client_complain(client, "stop its consumers");
    if (!error) link_print(r->run, "group %.*s is set back to the cut", SLICE_ARG(listed->group));
    return !error;
}

/* A login that may not describe the offsets topic cannot tell whether a group moves meanwhile. */
static bool list_every_group(struct link_cluster *cluster, struct group_listing **groups, size_t *count)
{
    struct client *client = cluster->client;
    int64_t began_us = client_now_us(client);
    int16_t error = KAFKA_NONE;
    client_learn_brokers(client, cluster->view.metadata);
    (void)link_cluster_node(cluster, ANY_BROKER); /* which also chooses the broker that relays */
    do error = admin_agreed_groups(client, groups, count);
    while (kafka_error_is_retriable(error) && client_may_try_again(client, began_us));
    return error == KAFKA_TOPIC_AUTHORIZATION_FAILED ? group_list(client, groups, count) : !error;
}

bool link_rewind_groups(struct link_run *run, struct link_cluster *cluster, const Skiff__LinkChange *change)
{
    struct group_rewind r = {.run = run, .cluster = cluster};
    struct group_listing *groups = NULL;
    size_t count = 0;
    bool is_done = list_every_group(cluster, &groups, &count) || link_run_fail(run, "nothing was cut, because the groups are unknown");
    map_init(&r.cuts, 0);
    for (size_t i = 0; i < change->n_topics; i++) map_put(&r.cuts, slice_str(change->topics[i]->name), change->topics[i]);
    for (size_t i = 0; is_done && i < count; i++)
        is_done = slice_equal_str(groups[i].protocol_type, "share") || rewind_group(&r, &groups[i]) ||
                  link_run_fail(
                      run, ARENA_TEXT(run->arena, "nothing was cut, because group %.*s cannot be set back", SLICE_ARG(groups[i].group)));
    map_deinit(&r.cuts);
    return is_done;
}
