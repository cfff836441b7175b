/* Commits a snapshot's group offsets here. The coordinator keeps a link from lowering what a consumer has committed
 * (proto/offset_origin.h). Offsets that have not changed at the source, or that this job has not seen before, are compared with those here
 * first. */
#include "broker/link/offsets_internal.h"
#include "controller/metadata/safe_defaults.h"
#include "proto/offset_origin.h"

#define COMPARE_EVERY_US       60000000 /* offsets here can expire, or be deleted */
#define RENEWALS_PER_RETENTION 100

struct group_commit {
    struct link_group *group;
    bool is_start;   /* it only fills in missing offsets */
    bool is_renewal; /* it also writes the copied offsets that have not changed */
    bool is_ahead;   /* a share group is further here than at the source, and stays so */
    int32_t coordinator;
    struct offset_commit_request request;
    uint64_t hash, placed_hash;
};

static uint64_t hash_commit_place(struct slice topic, int32_t partition) { return map_hash((uint64_t)partition, topic); }

static uint64_t hash_commit_offset(struct slice topic, const struct offset_commit_request_partitions *offset)
{
    return map_hash(hash_commit_place(topic, offset->partition_index) + (uint64_t)offset->committed_offset, offset->committed_metadata);
}

/* ---- responses ---- */

static const char *advice_on_commit_error(enum kafka_error error)
{
    if (error == KAFKA_OFFSET_METADATA_TOO_LARGE) return ". Raise offset.metadata.max.bytes here";
    return error == KAFKA_GROUP_ID_NOT_FOUND ? ". A group of another type has that name here, so delete that group" : "";
}

/* An error that will stay concerns only this group, and must not stop the others. */
static void end_group_commit(struct link_job *job, const struct group_commit *commit, enum kafka_error error)
{
    struct link_group *group = commit->group;
    bool has_members = error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_ILLEGAL_GENERATION || error == KAFKA_REBALANCE_IN_PROGRESS ||
                       error == KAFKA_NON_EMPTY_GROUP || error == KAFKA_GROUP_SUBSCRIBED_TO_TOPIC;
    if (!has_members && kafka_error_is_retriable(error)) {
        (void)link_job_check(job, error, "the commit for group ", slice_str(group->name));
        return;
    }
    group->placed_hash = commit->placed_hash;
    if (commit->is_start) return;
    if (has_members)
        link_job_note(job, arena_explain(&job->arena, "group %s has members here, and keeps its own offsets", group->name));
    else if (error)
        link_job_add_problem(job, arena_explain(&job->arena, "group %s is not copied: %s%s", group->name, kafka_error_name(error),
                                                advice_on_commit_error(error)));
    else if (commit->is_ahead)
        link_job_note(job, arena_explain(&job->arena,
                                         "share group %s is further here than at the source. Unless it has read those records here, "
                                         "delete it here, so that the link copies it anew",
                                         group->name));
    group->copied_hash = commit->hash;
    if (commit->is_renewal) group->renewed_us = link_now_us(job->link);
    group->compared_us = error || commit->is_ahead ? 0 : link_now_us(job->link);
}

static enum kafka_error worse_commit_error(int16_t known, int16_t next)
{
    return (int16_t)(!known || kafka_error_is_retriable(next) ? next : known);
}

static void on_link_commit(struct link_job *job, void *commit, const void *message)
{
    const struct offset_commit_response *response = message;
    enum kafka_error error = 0;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (partition, topic, partitions) error = worse_commit_error(error, partition->error_code);
    end_group_commit(job, commit, error);
}

static void on_link_share_commit(struct link_job *job, void *commit, const void *message)
{
    const struct alter_share_group_offsets_response *response = message;
    enum kafka_error error = response->error_code;
    CODEC_EACH (topic, response, responses)
        CODEC_EACH (partition, topic, partitions) error = worse_commit_error(error, partition->error_code);
    end_group_commit(job, commit, error);
}

/* ---- commits ---- */

static void commit_share_group(struct link_job *job, struct group_commit *commit)
{
    struct alter_share_group_offsets_request request = {.group_id = commit->request.group_id};
    CODEC_EACH (topic, &commit->request, topics)
        CODEC_EACH (offset, topic, partitions)
            *CODEC_ADD_PARTITION(&job->arena, &request, alter_share_group_offsets_request, topic_name, topic->name) =
                (struct alter_share_group_offsets_request_partitions){.partition_index = offset->partition_index,
                                                                      .start_offset = offset->committed_offset};
    link_job_call_own(job, commit->coordinator, API_ALTER_SHARE_GROUP_OFFSETS, 0, &request, on_link_share_commit, commit);
}

static bool marks_old_offsets(struct link_job *job, const struct group_commit *commit)
{
    return offsets_of(job)->old_offsets == OLD_OFFSETS_UNMARKED && !commit->is_start;
}

static void send_group_commit(struct link_job *job, struct group_commit *commit)
{
    commit->request.skiff_origin = marks_old_offsets(job, commit) ? OFFSET_FROM_OLD_LINK : OFFSET_FROM_LINK;
    if (commit->request.topics_count == 0)
        end_group_commit(job, commit, 0);
    else if (commit->group->is_share)
        commit_share_group(job, commit);
    else
        link_job_call_own(job, commit->coordinator, API_OFFSET_COMMIT, OFFSET_ORIGIN_COMMIT_VERSION, &commit->request, on_link_commit,
                          commit);
}

/* ---- comparisons: a response has the partitions of its request, in their order ---- */

static void keep_differing_offset(struct link_job *job, struct group_commit *commit, struct slice topic,
                                  const struct offset_commit_request_partitions *wanted, int64_t here, bool is_copied)
{
    bool differs = here < wanted->committed_offset || (is_copied && (here > wanted->committed_offset || commit->is_renewal));
    if (commit->is_start ? here < 0 : differs)
        *CODEC_ADD_PARTITION(&job->arena, &commit->request, offset_commit_request, name, topic) = *wanted;
}

static void on_own_offsets(struct link_job *job, void *context, const void *message)
{
    const struct offset_fetch_response *response = message;
    struct group_commit *commit = context;
    const struct offset_commit_request all = commit->request;
    if (response->groups_count != 1 || response->groups->error_code) {
        end_group_commit(job, commit, (int16_t)(response->groups_count == 1 ? response->groups->error_code : KAFKA_UNKNOWN_SERVER_ERROR));
        return;
    }
    commit->request.topics_count = 0;
    for (int32_t t = 0; t < min_i32(all.topics_count, response->groups->topics_count); t++)
        for (int32_t p = 0; p < min_i32(all.topics[t].partitions_count, response->groups->topics[t].partitions_count); p++) {
            const struct offset_fetch_response_groups_topics_partitions *here = &response->groups->topics[t].partitions[p];
            keep_differing_offset(job, commit, all.topics[t].name, &all.topics[t].partitions[p], here->committed_offset,
                                  here->skiff_is_copied);
        }
    send_group_commit(job, commit);
}

/* A share group's state does not say who wrote it. If it is still what this job has copied, no consumer here has moved it. */
static void on_own_share_offsets(struct link_job *job, void *context, const void *message)
{
    const struct describe_share_group_offsets_response *response = message;
    struct group_commit *commit = context;
    const struct offset_commit_request all = commit->request;
    enum kafka_error error = response->groups_count == 1 ? response->groups->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    uint64_t hash = 0;
    LOCAL_MAP(starts, 0); /* hash_commit_place() -> the start offset here */
    for (int32_t t = 0; !error && t < response->groups->topics_count; t++)
        CODEC_EACH (found, &response->groups->topics[t], partitions) {
            struct slice topic = response->groups->topics[t].topic_name;
            uint64_t place = hash_commit_place(topic, found->partition_index);
            error = worse_commit_error(error, found->error_code);
            if (found->start_offset < 0 || map_get(&starts, MAP_KEY(&place))) continue;
            map_put(&starts, arena_copy(&job->arena, MAP_KEY(&place)), (void *)(uintptr_t)&found->start_offset);
            hash += hash_commit_offset(
                topic, &(struct offset_commit_request_partitions){found->partition_index, .committed_offset = found->start_offset});
        }
    commit->request.topics_count = 0;
    CODEC_EACH (topic, &all, topics)
        CODEC_EACH (wanted, topic, partitions) {
            uint64_t place = hash_commit_place(topic->name, wanted->partition_index);
            const int64_t *here = map_get(&starts, MAP_KEY(&place));
            keep_differing_offset(job, commit, topic->name, wanted, here ? *here : -1, hash == commit->group->copied_hash);
            commit->is_ahead |= here && *here > wanted->committed_offset && hash != commit->group->copied_hash;
        }
    if (error && error != KAFKA_GROUP_ID_NOT_FOUND)
        end_group_commit(job, commit, error);
    else
        send_group_commit(job, commit);
}

static void compare_share_group(struct link_job *job, struct group_commit *commit)
{
    struct describe_share_group_offsets_request_groups wanted = {.group_id = commit->request.group_id};
    CODEC_EACH (topic, &commit->request, topics) {
        struct describe_share_group_offsets_request_topics *entry =
            CODEC_ADD(&job->arena, &wanted, topics, describe_share_group_offsets_request_topics);
        entry->topic_name = topic->name;
        entry->partitions = arena_calloc(&job->arena, (size_t)topic->partitions_count, sizeof(int32_t));
        CODEC_EACH (offset, topic, partitions) entry->partitions[entry->partitions_count++] = offset->partition_index;
    }
    link_job_call_own(job, commit->coordinator, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0,
                      &(struct describe_share_group_offsets_request){.groups = &wanted, .groups_count = 1}, on_own_share_offsets, commit);
}

static void compare_link_group(struct link_job *job, struct group_commit *commit)
{
    struct offset_fetch_request request;
    CODEC_INIT(offset_fetch_request, &request);
    struct offset_fetch_request_groups *wanted = CODEC_ADD(&job->arena, &request, groups, offset_fetch_request_groups);
    wanted->group_id = commit->request.group_id;
    request.skiff_wants_origin = true;
    CODEC_EACH (topic, &commit->request, topics) {
        struct offset_fetch_request_groups_topics *entry = CODEC_ADD(&job->arena, wanted, topics, offset_fetch_request_groups_topics);
        entry->name = topic->name;
        entry->partition_indexes = arena_calloc(&job->arena, (size_t)topic->partitions_count, sizeof(int32_t));
        CODEC_EACH (offset, topic, partitions) entry->partition_indexes[entry->partition_indexes_count++] = offset->partition_index;
    }
    link_job_call_own(job, commit->coordinator, API_OFFSET_FETCH, OFFSET_ORIGIN_FETCH_VERSION, &request, on_own_offsets, commit);
}

static void on_own_coordinator(struct link_job *job, void *context, const void *message)
{
    const struct find_coordinator_response *response = message;
    struct group_commit *commit = context;
    const struct link_group *group = commit->group;
    if (!link_job_check(job, response->error_code, "group ", commit->request.group_id)) return;
    commit->coordinator = response->node_id;
    if (group->is_share)
        compare_share_group(job, commit);
    else if (!marks_old_offsets(job, commit) && (commit->is_start || !group->copied_hash || commit->hash == group->copied_hash))
        compare_link_group(job, commit);
    else
        send_group_commit(job, commit);
}

/* ---- what to commit ---- */

/* NULL: the partition takes no offset now. */
static const struct partition_progress *find_commit_target(struct link_job *job, const struct snapshot *snapshot, struct slice name,
                                                           int32_t partition)
{
    const struct snapshot_topic *taken = map_get(&snapshot->topics, name);
    const struct link_topic *topic = map_get(&job->link->topics, name);
    const struct topic_progress *progress = map_get(&offsets_of(job)->progress, name);
    if (!topic || topic->linked->has_ended || !progress || partition >= progress->count) return NULL;
    if (!uuid_equal(topic->id, taken->id) || !uuid_equal(progress->id, taken->id)) return NULL;
    return progress->partitions[partition].is_known ? &progress->partitions[partition] : NULL;
}

static void plan_group_commit(struct link_job *job, struct group_commit *commit, const struct snapshot *snapshot,
                              const Skiff__LinkMoment *moment, const Skiff__LinkMomentGroup *group)
{
    CODEC_INIT(offset_commit_request, &commit->request);
    commit->request.group_id = slice_str(group->name);
    for (size_t i = 0; i < group->n_offsets; i++) {
        const Skiff__LinkMomentOffset *theirs = group->offsets[i];
        struct slice topic = slice_str(moment->topics[theirs->topic]->name);
        const struct partition_progress *copy = find_commit_target(job, snapshot, topic, theirs->partition);
        if (!copy || theirs->offset < 0) continue;
        /* A partition that is stuck, or has not been confirmed, may have other records than those that the group has read. */
        if (!commit->is_start && (copy->state != LINK_COPYING || copy->confirmed_us < snapshot->ended_us)) continue;
        struct offset_commit_request_partitions offset = {.partition_index = theirs->partition,
                                                          .committed_offset = theirs->offset,
                                                          .committed_leader_epoch = theirs->leader_epoch,
                                                          .committed_metadata = pb_slice(theirs->metadata)};
        if (commit->is_start)
            offset = (struct offset_commit_request_partitions){.partition_index = theirs->partition,
                                                               .committed_offset = copy->start,
                                                               .committed_leader_epoch = -1,
                                                               .committed_metadata = SLICE_LITERAL("")};
        else if (theirs->offset > copy->high_watermark && copy->high_watermark < moment->topics[theirs->topic]->ends[theirs->partition])
            offset = (struct offset_commit_request_partitions){.partition_index = theirs->partition,
                                                               .committed_offset = copy->high_watermark,
                                                               .committed_leader_epoch = -1,
                                                               .committed_metadata = SLICE_LITERAL("")};
        *CODEC_ADD_PARTITION(&job->arena, &commit->request, offset_commit_request, name, topic) = offset;
        commit->hash += hash_commit_offset(topic, &offset);
        commit->placed_hash += hash_commit_place(topic, offset.partition_index);
    }
}

/* Members keep the offsets of an idle group alive at the source. Here they age, and could expire just after a promotion. */
static bool needs_offset_renewal(const struct link_job *job, const struct link_group *group)
{
    int64_t retention_us = offsets_retention_in_force(job->link->links->options.image, job->link->links->options.config).ms * 1000;
    return !group->is_share && (!group->renewed_us || link_now_us(job->link) - group->renewed_us > retention_us / RENEWALS_PER_RETENTION);
}

static bool is_commit_due(struct link_job *job, const struct group_commit *commit)
{
    const struct link_group *group = commit->group;
    if (commit->is_start) return commit->placed_hash != group->placed_hash;
    if (commit->is_renewal || marks_old_offsets(job, commit)) return true;
    return commit->hash != group->copied_hash || offsets_of(job)->is_urgent || *job->problem || !group->compared_us ||
           link_now_us(job->link) - group->compared_us > COMPARE_EVERY_US;
}

static void commit_groups_of(struct link_job *job, const struct snapshot *snapshot, bool is_start)
{
    const Skiff__LinkMoment *moment = pb_unpack_in(&job->arena, &skiff__link_moment__descriptor, snapshot->moment);
    ASSERT(moment);
    for (size_t i = 0; i < moment->n_groups; i++) {
        struct group_commit *commit = arena_alloc(&job->arena, sizeof *commit);
        *commit = (struct group_commit){map_get(&offsets_of(job)->groups, slice_str(moment->groups[i]->name)), .is_start = is_start};
        if (!commit->group || commit->group->is_share != moment->groups[i]->is_share) continue;
        commit->is_renewal = !is_start && needs_offset_renewal(job, commit->group);
        plan_group_commit(job, commit, snapshot, moment, moment->groups[i]);
        if (commit->request.topics_count > 0 && is_commit_due(job, commit))
            link_job_call_own(job, job->link->links->node_id, API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION,
                              &(struct find_coordinator_request){.key = commit->request.group_id}, on_own_coordinator, commit);
    }
}

/* A new job does not know what its predecessor has copied. The stored moment stands in for that, before this job replaces it. */
void offsets_recall_share_groups(struct link_job *job)
{
    if (offsets_of(job)->has_copied) return;
    const Skiff__LinkMoment *moment = link_newest_moment(job->link->links->options.image, job->link->options->name, &job->arena);
    for (size_t g = 0; moment && g < moment->n_groups; g++) {
        struct link_group *group = map_get(&offsets_of(job)->groups, slice_str(moment->groups[g]->name));
        if (!group || !group->is_share || group->copied_hash) continue;
        for (size_t i = 0; i < moment->groups[g]->n_offsets; i++) {
            const Skiff__LinkMomentOffset *stored = moment->groups[g]->offsets[i];
            struct offset_commit_request_partitions start = {stored->partition, .committed_offset = stored->offset};
            if (stored->offset >= 0) group->copied_hash += hash_commit_offset(slice_str(moment->topics[stored->topic]->name), &start);
        }
    }
}

void offsets_commit_chosen(struct link_job *job)
{
    if (offsets_of(job)->choice.offsets) commit_groups_of(job, offsets_of(job)->choice.offsets, false);
}

/* Without an offset a consumer jumps to the log's end. And if the source is lost now, nothing else here knows that the group exists. */
void offsets_commit_starts(struct link_job *job)
{
    const struct snapshots *snapshots = &offsets_of(job)->snapshots;
    commit_groups_of(job, snapshots->queue[snapshots->count - 1], true);
}
