/* Lowers group offsets to where logs are about to be cut. Other records will get the offsets above, and those groups would skip them. */
#include "broker/cli/link/link_run_internal.h"

#include <stdlib.h>

#define LIST_GROUPS_VERSION   2
#define OFFSET_FETCH_VERSION  5
#define OFFSET_COMMIT_VERSION 6

struct group_rewind {
    struct link_run *run;
    struct link_cluster *cluster;
    struct map cuts; /* topic -> Skiff__LinkTopicChange */
};

static int compare_cut_index(const void *index, const void *cut)
{
    int32_t a = *(const int32_t *)index, b = (*(Skiff__LinkPartitionChange *const *)cut)->index;
    return (a > b) - (a < b);
}

static void add_lowered_offsets(const struct group_rewind *r, const struct offset_fetch_response_topics *topic,
                                struct offset_commit_request *commit)
{
    const Skiff__LinkTopicChange *change = map_get(&r->cuts, topic->name);
    struct offset_commit_request_topics entry = {.name = topic->name};
    if (!change) return;
    CODEC_EACH (found, topic, partitions) {
        Skiff__LinkPartitionChange **cut =
            bsearch(&found->partition_index, change->partitions, change->n_partitions, sizeof(void *), compare_cut_index);
        if (!cut || found->committed_offset <= (*cut)->to->offset) continue;
        *CODEC_ADD(r->run->arena, &entry, partitions, offset_commit_request_partitions) = (struct offset_commit_request_partitions){
            .partition_index = found->partition_index, .committed_offset = (*cut)->to->offset, .committed_leader_epoch = -1};
    }
    if (entry.partitions_count > 0) *CODEC_ADD(r->run->arena, commit, topics, offset_commit_request_topics) = entry;
}

static bool is_rewind_accepted(const struct group_rewind *r, int16_t error)
{
    if (error) client_complain(r->run->client, "%s", error == KAFKA_UNKNOWN_MEMBER_ID ? "stop its consumers" : kafka_error_name(error));
    return !error;
}

static bool rewind_group(const struct group_rewind *r, int32_t coordinator, struct slice group)
{
    struct offset_commit_request *commit = CODEC_NEW(r->run->arena, offset_commit_request, 1);
    const struct offset_fetch_response *offsets =
        link_cluster_request(r->cluster, coordinator, API_OFFSET_FETCH, OFFSET_FETCH_VERSION,
                             &(struct offset_fetch_request){.group_id = group, .topics_count = -1});
    if (!offsets || !is_rewind_accepted(r, offsets->error_code)) return false;
    commit->group_id = group;
    CODEC_EACH (topic, offsets, topics) add_lowered_offsets(r, topic, commit);
    if (commit->topics_count == 0) return true;
    const struct offset_commit_response *response =
        link_cluster_request(r->cluster, coordinator, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION, commit);
    if (!response) return false;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (partition, topic, partitions)
            if (!is_rewind_accepted(r, partition->error_code)) return false;
    link_print(r->run, "group %.*s is set back to the cut", SLICE_ARG(group));
    return true;
}

static bool rewind_groups_of(const struct group_rewind *r, int32_t broker_id)
{
    const struct list_groups_response *listed =
        link_cluster_request(r->cluster, broker_id, API_LIST_GROUPS, LIST_GROUPS_VERSION, &(struct list_groups_request){0});
    if (!listed || !is_rewind_accepted(r, listed->error_code))
        return link_run_fail(r->run, "nothing was cut, because the groups are unknown");
    CODEC_EACH (group, listed, groups)
        if (!slice_equal_str(group->protocol_type, "share") && !rewind_group(r, broker_id, group->group_id))
            return link_run_fail(
                r->run, ARENA_TEXT(r->run->arena, "nothing was cut, because group %.*s cannot be set back", SLICE_ARG(group->group_id)));
    return true;
}

bool link_rewind_groups(struct link_run *run, struct link_cluster *cluster, const Skiff__LinkChange *change)
{
    struct group_rewind r = {.run = run, .cluster = cluster};
    bool is_done = true;
    map_init(&r.cuts, 0);
    for (size_t i = 0; i < change->n_topics; i++) map_put(&r.cuts, slice_str(change->topics[i]->name), change->topics[i]);
    CODEC_EACH (broker, cluster->view.metadata, brokers) is_done = is_done && rewind_groups_of(&r, broker->node_id);
    map_deinit(&r.cuts);
    return is_done;
}
