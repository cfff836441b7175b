#include "broker/link/link_groups_internal.h"

#include "common/mem.h"

#define LIST_GROUPS_VERSION      5
#define DESCRIBE_GROUPS_VERSION  2
#define FIND_COORDINATOR_VERSION 2
#define OFFSET_FETCH_VERSION     7 /* the first with require_stable */
#define OFFSET_COMMIT_VERSION    6
#define COMPARE_EVERY_US         60000000 /* offsets here can expire, or be deleted */

struct link_group {
    struct link_groups *groups;
    char *name;
    bool is_share;
    uint64_t copied_hash; /* 0: never */
    int64_t compared_us;
    /* Of this round. */
    int32_t coordinator; /* at the source, and later here; -1: unknown */
    struct slice state;
    struct offset_commit_request offsets;
    uint64_t hash;
};

static void forget_link_group(struct link_group *group)
{
    (void)map_remove(&group->groups->known, slice_str(group->name));
    mem_free(group->name);
    mem_free(group);
}

void link_groups_deinit(struct link_groups *groups)
{
    MAP_FOR_EACH (&groups->known, struct link_group, group) forget_link_group(group);
    map_deinit(&groups->known);
}

/* ---- listing ---- */

static void on_source_groups(struct link_job *job, void *context, const void *message)
{
    const struct link_group *listing = context;
    const struct list_groups_response *response = message;
    const Skiff__Link *options = job->link->options;
    (void)link_job_check(job, response->error_code, "the source's groups", SLICE_NULL);
    CODEC_EACH (listed, response, groups) {
        struct slice name = listed->group_id;
        if (!link_patterns_match(options->groups, options->n_groups, name) || memchr(name.p, 0, name.n)) continue;
        struct link_group *group = map_get(&listing->groups->known, name);
        if (!group) {
            group = mem_alloc(sizeof *group);
            *group = (struct link_group){.groups = listing->groups, .name = mem_strndup((const char *)name.p, name.n)};
            map_put(&group->groups->known, slice_str(group->name), group);
        }
        group->coordinator = listing->coordinator;
        group->state = listed->group_state;
        group->is_share = slice_equal_str(listed->protocol_type, "share");
    }
}

void link_groups_list(struct link_groups *groups)
{
    struct link_job *job = groups->job;
    const struct metadata_response_topics *internal = source_topic(link_job_view(job), SLICE_LITERAL("__consumer_offsets"));
    MAP_FOR_EACH (&groups->known, struct link_group, group) {
        group->coordinator = -1;
        group->state = SLICE_NULL;
    }
    for (int32_t i = 0; internal && i < internal->partitions_count; i++)
        if (internal->partitions[i].leader_id < 0) link_job_fail(job, "some groups have no coordinator at the source");
    CODEC_EACH (broker, link_job_view(job)->metadata, brokers) {
        struct link_group *listing = arena_alloc(&job->arena, sizeof *listing);
        *listing = (struct link_group){.groups = groups, .coordinator = broker->node_id};
        link_job_call_source(job, broker->node_id, API_LIST_GROUPS, LIST_GROUPS_VERSION, &(struct list_groups_request){0}, on_source_groups,
                             listing);
    }
}

/* ---- reading ---- */

static bool is_group_readable(struct link_job *job, const struct link_group *group, int16_t error)
{
    if (error == KAFKA_GROUP_AUTHORIZATION_FAILED)
        link_job_note(job, arena_explain(&job->arena, "group %s is not copied: the link lacks Describe on it", group->name));
    else if (error != KAFKA_GROUP_ID_NOT_FOUND)
        (void)link_job_check(job, error, "the source's group ", slice_str(group->name));
    return !error;
}

static void add_group_offset(struct link_job *job, struct link_group *group, struct slice topic,
                             struct offset_commit_request_partitions offset)
{
    struct offset_commit_request *request = &group->offsets;
    if (offset.committed_offset < 0) return;
    if (request->topics_count == 0 || !slice_equal(request->topics[request->topics_count - 1].name, topic))
        CODEC_ADD(&job->arena, request, topics, offset_commit_request_topics)->name = topic;
    struct offset_commit_request_topics *last = &request->topics[request->topics_count - 1];
    *CODEC_ADD(&job->arena, last, partitions, offset_commit_request_partitions) = offset;
}

static void note_active_group(struct link_job *job, const struct link_group *group, struct slice topic)
{
    Skiff__LinkActiveGroup *active = PB_NEW(&job->arena, link_active_group);
    active->name = arena_text(&job->arena, slice_str(group->name));
    active->topic = arena_text(&job->arena, topic);
    PB_ADD(&job->arena, &job->findings, active_groups, active);
}

static void on_source_offsets(struct link_job *job, void *group, const void *message)
{
    const struct offset_fetch_response *response = message;
    if (!is_group_readable(job, group, response->error_code)) return;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (found, topic, partitions) {
            if (found->error_code == KAFKA_UNSTABLE_OFFSET_COMMIT)
                note_active_group(job, group, topic->name);
            else if (!found->error_code)
                add_group_offset(job, group, topic->name,
                                 (struct offset_commit_request_partitions){.partition_index = found->partition_index,
                                                                           .committed_offset = found->committed_offset,
                                                                           .committed_leader_epoch = found->committed_leader_epoch,
                                                                           .committed_metadata = found->metadata});
        }
}

static void on_source_share_offsets(struct link_job *job, void *group, const void *message)
{
    const struct describe_share_group_offsets_response *response = message;
    if (response->groups_count != 1 || !is_group_readable(job, group, response->groups->error_code)) return;
    CODEC_EACH (topic, response->groups, topics)
        CODEC_EACH (found, topic, partitions)
            if (is_group_readable(job, group, found->error_code))
                add_group_offset(job, group, topic->topic_name,
                                 (struct offset_commit_request_partitions){.partition_index = found->partition_index,
                                                                           .committed_offset = found->start_offset});
}

static void on_source_group_state(struct link_job *job, void *context, const void *message)
{
    const struct describe_groups_response *response = message;
    struct link_group *group = context;
    CODEC_EACH (found, response, groups)
        if (is_group_readable(job, group, found->error_code)) group->state = found->group_state;
}

static void read_link_group(struct link_job *job, struct link_group *group)
{
    struct slice name = slice_str(group->name);
    if (group->state.n == 0) /* ListGroups has it from Kafka 2.6 on */
        link_job_call_source(job, group->coordinator, API_DESCRIBE_GROUPS, DESCRIBE_GROUPS_VERSION,
                             &(struct describe_groups_request){.groups = &name, .groups_count = 1}, on_source_group_state, group);
    if (group->is_share) {
        struct describe_share_group_offsets_request_groups wanted = {.group_id = name, .topics_count = -1};
        link_job_call_source(job, group->coordinator, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0,
                             &(struct describe_share_group_offsets_request){.groups = &wanted, .groups_count = 1}, on_source_share_offsets,
                             group);
        return;
    }
    bool has_stable = source_version(link_job_view(job)->versions, API_OFFSET_FETCH, OFFSET_FETCH_VERSION) == OFFSET_FETCH_VERSION;
    struct offset_fetch_request request = {.group_id = name, .topics_count = -1, .require_stable = has_stable && group->groups->is_exact};
    link_job_call_source(job, group->coordinator, API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &request, on_source_offsets, group);
}

static void on_source_coordinator(struct link_job *job, void *context, const void *message)
{
    const struct find_coordinator_response *response = message;
    struct link_group *group = context;
    group->coordinator = response->node_id;
    if (is_group_readable(job, group, response->error_code)) read_link_group(job, group);
}

void link_groups_read(struct link_groups *groups)
{
    struct link_job *job = groups->job;
    MAP_FOR_EACH (&groups->known, struct link_group, group) {
        CODEC_INIT(offset_commit_request, &group->offsets);
        group->offsets.group_id = slice_str(group->name);
        if (group->coordinator >= 0)
            read_link_group(job, group);
        else /* it is deleted, or has moved between two lists */
            link_job_call_source(job, link_job_any_broker(job), API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION,
                                 &(struct find_coordinator_request){.key = slice_str(group->name)}, on_source_coordinator, group);
    }
}

/* ---- committing ---- */

/* The coordinator refuses the commit if the group has members here. */
static void end_group_commit(struct link_job *job, struct link_group *group, int16_t error)
{
    bool has_members = error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_ILLEGAL_GENERATION || error == KAFKA_REBALANCE_IN_PROGRESS ||
                       error == KAFKA_NON_EMPTY_GROUP;
    if (has_members)
        link_job_note(job, arena_explain(&job->arena, "group %s has members here, and keeps its own offsets", group->name));
    else if (!link_job_check(job, error, "the commit for group ", slice_str(group->name)))
        return;
    group->copied_hash = group->hash;
    group->compared_us = has_members ? 0 : link_now_us(job->link);
}

static void on_link_commit(struct link_job *job, void *group, const void *message)
{
    const struct offset_commit_response *response = message;
    int16_t error = 0;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (partition, topic, partitions)
            if (!error) error = partition->error_code;
    end_group_commit(job, group, error);
}

static void on_link_share_commit(struct link_job *job, void *group, const void *message)
{
    const struct alter_share_group_offsets_response *response = message;
    int16_t error = response->error_code;
    CODEC_EACH (topic, response, responses)
        CODEC_EACH (partition, topic, partitions)
            if (!error) error = partition->error_code;
    end_group_commit(job, group, error);
}

static void commit_share_group(struct link_job *job, struct link_group *group)
{
    struct alter_share_group_offsets_request request = {.group_id = group->offsets.group_id};
    CODEC_EACH (topic, &group->offsets, topics) {
        struct alter_share_group_offsets_request_topics *entry =
            CODEC_ADD(&job->arena, &request, topics, alter_share_group_offsets_request_topics);
        entry->topic_name = topic->name;
        CODEC_EACH (offset, topic, partitions)
            *CODEC_ADD(&job->arena, entry, partitions, alter_share_group_offsets_request_partitions) =
                (struct alter_share_group_offsets_request_partitions){.partition_index = offset->partition_index,
                                                                      .start_offset = offset->committed_offset};
    }
    link_job_call_own(job, group->coordinator, API_ALTER_SHARE_GROUP_OFFSETS, 0, &request, on_link_share_commit, group);
}

/* The source's offsets have not changed. Higher ones here are those of consumers that have moved already. */
static void on_own_offsets(struct link_job *job, void *context, const void *message)
{
    const struct offset_fetch_response *response = message;
    struct link_group *group = context;
    struct offset_commit_request all = group->offsets;
    if (!link_job_check(job, response->error_code, "group ", all.group_id)) return;
    group->offsets.topics_count = 0;
    for (int32_t t = 0; t < all.topics_count && t < response->topics_count; t++)
        for (int32_t p = 0; p < all.topics[t].partitions_count && p < response->topics[t].partitions_count; p++)
            if (response->topics[t].partitions[p].committed_offset < all.topics[t].partitions[p].committed_offset)
                add_group_offset(job, group, all.topics[t].name, all.topics[t].partitions[p]);
    if (group->offsets.topics_count == 0)
        end_group_commit(job, group, 0);
    else
        link_job_call_own(job, group->coordinator, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION, &group->offsets, on_link_commit, group);
}

static void compare_link_group(struct link_job *job, struct link_group *group)
{
    struct offset_fetch_request request = {.group_id = group->offsets.group_id};
    CODEC_EACH (topic, &group->offsets, topics) {
        struct offset_fetch_request_topics *entry = CODEC_ADD(&job->arena, &request, topics, offset_fetch_request_topics);
        entry->name = topic->name;
        entry->partition_indexes = arena_calloc(&job->arena, (size_t)topic->partitions_count, sizeof(int32_t));
        CODEC_EACH (offset, topic, partitions) entry->partition_indexes[entry->partition_indexes_count++] = offset->partition_index;
    }
    link_job_call_own(job, group->coordinator, API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &request, on_own_offsets, group);
}

static void on_own_coordinator(struct link_job *job, void *context, const void *message)
{
    const struct find_coordinator_response *response = message;
    struct link_group *group = context;
    if (!link_job_check(job, response->error_code, "group ", group->offsets.group_id)) return;
    group->coordinator = response->node_id;
    if (group->is_share)
        commit_share_group(job, group);
    else if (group->hash == group->copied_hash)
        compare_link_group(job, group);
    else
        link_job_call_own(job, group->coordinator, API_OFFSET_COMMIT, OFFSET_COMMIT_VERSION, &group->offsets, on_link_commit, group);
}

/* Keeps the offsets in partitions that are still linked. Their hash does not depend on their order. */
static void keep_linked_offsets(struct link_job *job, struct link_group *group)
{
    struct offset_commit_request all = group->offsets;
    group->offsets.topics_count = 0;
    group->hash = 0;
    CODEC_EACH (entry, &all, topics) {
        const struct link_topic *topic = map_get(&job->link->topics, entry->name);
        if (!topic || topic->linked->has_ended) continue;
        CODEC_EACH (offset, entry, partitions) {
            if (offset->partition_index >= topic->partition_count) continue;
            uint64_t place = map_hash((uint64_t)offset->partition_index, MAP_KEY(&topic->id));
            group->hash += map_hash(place + (uint64_t)offset->committed_offset, offset->committed_metadata);
            add_group_offset(job, group, entry->name, *offset);
        }
    }
}

void link_groups_commit(struct link_groups *groups)
{
    struct link_job *job = groups->job;
    MAP_FOR_EACH (&groups->known, struct link_group, group) {
        keep_linked_offsets(job, group);
        if (!slice_equal_str(group->state, "Empty") && !slice_equal_str(group->state, "Dead"))
            CODEC_EACH (topic, &group->offsets, topics) note_active_group(job, group, topic->name);
        bool is_due =
            groups->is_exact || *job->problem || !group->compared_us || link_now_us(job->link) - group->compared_us > COMPARE_EVERY_US;
        if (group->offsets.topics_count == 0)
            forget_link_group(group);
        else if (group->hash != group->copied_hash || (is_due && !group->is_share))
            link_job_call_own(job, job->link->links->node_id, API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION,
                              &(struct find_coordinator_request){.key = group->offsets.group_id}, on_own_coordinator, group);
    }
    if (map_count(&groups->known) == 0)
        link_job_note(job, SLICE_LITERAL("no group has offsets in these topics, as far as the link's login may see"));
}
