/* Finds the topics that the members of the source's groups read. A consumer can run for weeks without a commit, for example on an idle
 * topic. A failover has to know of its group, or the consumer would begin at the log's end. */
#include "broker/link/offsets_internal.h"
#include "common/mem.h"
#include "common/str.h"

#define DESCRIBE_EVERY_US 10000000

struct assigned_topics {
    struct map seen;
    struct writer names;
};

static void add_assigned_name(struct link_job *job, struct assigned_topics *topics, struct slice name)
{
    void *place = map_get(&offsets_of(job)->places, name);
    if (!place || map_get(&topics->seen, name)) return;
    map_put(&topics->seen, name, place);
    writer_bytes(&topics->names, name);
    writer_bytes(&topics->names, SLICE_LITERAL(","));
}

/* A group that rebalances shows no assignment, so the last one stays. A streams group is described as dead. */
static void store_assigned_names(struct link_job *job, struct link_group *group, struct assigned_topics *topics, struct slice state)
{
    struct slice names = writer_slice(&topics->names);
    bool is_stable = slice_equal_str(state, "Stable");
    if (is_stable || names.n > 0) {
        mem_free(group->assigned);
        group->assigned = names.n > 0 ? mem_strndup((const char *)names.p, names.n) : NULL;
    }
    if (is_stable || slice_equal_str(state, "Dead")) group->described_us = link_now_us(job->link);
    map_deinit(&topics->seen);
    writer_deinit(&topics->names);
}

static void on_classic_assignments(struct link_job *job, void *group, const void *message)
{
    const struct describe_groups_response *response = message;
    struct assigned_topics topics = {0};
    if (response->groups_count != 1 || response->groups->error_code) return;
    map_init(&topics.seen, offsets_of(job)->places.seed);
    CODEC_EACH (member, response->groups, members) {
        struct consumer_protocol_assignment assignment;
        struct reader reader = reader_make(member->member_assignment);
        if (!slice_equal_str(response->groups->protocol_type, "consumer") || reader_i16(&reader) < 0) continue;
        /* All versions begin with the fields of version 0. */
        if (codec_decode(KMSG_CONSUMER_PROTOCOL_ASSIGNMENT, 0, &reader, &job->arena, &assignment) != ERR_OK) continue;
        CODEC_EACH (assigned, &assignment, assigned_partitions) add_assigned_name(job, &topics, assigned->topic);
    }
    store_assigned_names(job, group, &topics, response->groups->group_state);
}

static void on_consumer_assignments(struct link_job *job, void *group, const void *message)
{
    const struct consumer_group_describe_response *response = message;
    struct assigned_topics topics = {0};
    if (response->groups_count != 1 || response->groups->error_code) return;
    map_init(&topics.seen, offsets_of(job)->places.seed);
    CODEC_EACH (member, response->groups, members)
        CODEC_EACH (assigned, &member->target_assignment, topic_partitions) add_assigned_name(job, &topics, assigned->topic_name);
    store_assigned_names(job, group, &topics, response->groups->group_state);
}

static void describe_source_members(struct link_job *job, struct link_group *group)
{
    struct slice name = slice_str(group->name);
    if (!group->has_consumer_protocol)
        link_job_call_source(job, group->source_coordinator, API_DESCRIBE_GROUPS, DESCRIBE_GROUPS_VERSION,
                             &(struct describe_groups_request){.groups = &name, .groups_count = 1}, on_classic_assignments, group);
    else if (source_version(link_job_view(job)->versions, API_CONSUMER_GROUP_DESCRIBE, 0) >= 0)
        link_job_call_source(job, group->source_coordinator, API_CONSUMER_GROUP_DESCRIBE, 0,
                             &(struct consumer_group_describe_request){.group_ids = &name, .group_ids_count = 1}, on_consumer_assignments,
                             group);
}

void offsets_read_assignments(struct link_job *job)
{
    MAP_FOR_EACH (&offsets_of(job)->groups, struct link_group, group) {
        if (group->is_share || group->state.n == 0 || !link_group_has_members(group)) {
            mem_free(group->assigned);
            group->assigned = NULL;
            group->described_us = 0;
        } else if (!group->described_us || offsets_of(job)->is_urgent || link_now_us(job->link) - group->described_us > DESCRIBE_EVERY_US) {
            describe_source_members(job, group);
        }
    }
}

void offsets_add_assigned_topics(struct link_job *job, const struct link_group *group)
{
    const struct offsets_job *offsets = offsets_of(job);
    if (!group->assigned || offsets->moment->n_topics == 0) return;
    bool *has_offsets = mem_calloc(offsets->moment->n_topics, sizeof *has_offsets);
    for (size_t i = 0; i < group->read->n_offsets; i++) has_offsets[group->read->offsets[i]->topic] = true;
    for (struct slice rest = slice_str(group->assigned), name; str_split(&rest, ',', &name);) {
        Skiff__LinkMomentTopic **place = map_get(&offsets->places, name);
        if (!place || (*place)->n_ends == 0 || has_offsets[place - offsets->moment->topics]) continue;
        Skiff__LinkMomentOffset *offset = PB_NEW(&job->arena, link_moment_offset);
        offset->topic = (uint32_t)(place - offsets->moment->topics);
        offset->offset = -1;
        PB_ADD(&job->arena, group->read, offsets, offset);
    }
    mem_free(has_offsets);
}
