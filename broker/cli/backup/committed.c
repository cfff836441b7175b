/* The committed offsets of groups, into a manifest and out of it. */
#include "broker/cli/backup/backup_internal.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/reader.h"

#define OFFSETS_TOPIC         "__consumer_offsets"
#define REPLACEMENT_CHARACTER "\xef\xbf\xbd"
/* A commit is one record batch, which must fit max.message.bytes of the offsets topic. */
#define COMMIT_PARTITIONS_MAX 100

/* ---- which groups there are ---------------------------------------------------------------------------------------- */

/* Whether the broker has the same leader epochs of the offsets topic as the route, and so the same leaders. */
static bool agrees_on_coordinators(struct job *job, const struct topic_route *route, int32_t broker)
{
    const struct metadata_response *answer = job_ask_metadata(job, broker, OFFSETS_TOPIC);
    if (!answer) return false;
    bool agrees = answer->topics->partitions_count == route->count;
    for (int32_t i = 0; agrees && i < route->count; i++) {
        const struct metadata_response_partitions *told = &answer->topics->partitions[i];
        agrees = told->partition_index >= 0 && told->partition_index < route->count &&
                 told->leader_epoch == route->leaders[told->partition_index].epoch;
    }
    return agrees || job_fail(job, "coordinators are moving");
}

/* A broker lists the groups that it coordinates at that moment. Without the two checks a group that moves from a broker that is asked later
 * to one that was asked earlier would be in no list. */
static enum attempt list_groups_of(struct job *job, const struct topic_route *route, int32_t broker, struct writer *names)
{
    struct list_groups_request request = {0};
    if (!agrees_on_coordinators(job, route, broker)) return ATTEMPT_AGAIN;
    const struct list_groups_response *answer = job_ask(job, broker, API_LIST_GROUPS, &request);
    if (!answer || !agrees_on_coordinators(job, route, broker)) return ATTEMPT_AGAIN;
    for (int32_t i = 0; i < answer->groups_count; i++) {
        if (slice_equal_str(answer->groups[i].protocol_type, "share")) continue; /* it has no committed offsets, and refuses the question */
        writer_uvarint(names, answer->groups[i].group_id.n);
        writer_bytes(names, answer->groups[i].group_id);
    }
    return job_judge(job, answer->error_code, SLICE_NULL);
}

static bool is_first_of_its_leader(const struct topic_route *route, int32_t partition)
{
    for (int32_t p = 0; p < partition; p++)
        if (route->leaders[p].id == route->leaders[partition].id) return false;
    return true;
}

/* Writes each name behind its length. */
static enum attempt step_list_groups(struct job *job, void *context)
{
    struct writer *names = context;
    buf_unref(writer_take(names));
    const struct metadata_response *answer = job_ask_whole_metadata(job, OFFSETS_TOPIC);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->topics->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) return ATTEMPT_DONE; /* the cluster never had a group */
    enum attempt attempt = job_judge(job, answer->topics->error_code, SLICE_NULL);
    struct topic_route route =
        topic_route_make(job_scratch(job), OFFSETS_TOPIC, answer->topics->topic_id, answer->topics->partitions_count);
    for (int32_t p = 0; attempt == ATTEMPT_DONE && p < route.count; p++) {
        if (!job_find_leader(job, &route, p)) return ATTEMPT_AGAIN;
        if (is_first_of_its_leader(&route, p)) attempt = list_groups_of(job, &route, route.leaders[p].id, names);
    }
    return attempt;
}

/* ---- saving -------------------------------------------------------------------------------------------------------- */

/* Asks for all offsets of the group. NULL: *attempt says what follows. */
static const struct offset_fetch_response_groups *ask_committed(struct job *job, struct slice group, enum attempt *attempt)
{
    struct offset_fetch_request_groups asked = {.group_id = group, .member_epoch = -1, .topics_count = -1};
    struct offset_fetch_request request;
    CODEC_INIT(offset_fetch_request, &request);
    request.groups = &asked;
    request.groups_count = 1;
    const struct offset_fetch_response *answer = job_ask_coordinator(job, group, API_OFFSET_FETCH, &request);
    *attempt = ATTEMPT_AGAIN;
    if (!answer) return NULL;
    *attempt = answer->groups_count == 1 ? job_judge(job, answer->groups->error_code, SLICE_NULL) : job_misfit(job, API_OFFSET_FETCH);
    for (int32_t t = 0; *attempt == ATTEMPT_DONE && t < answer->groups->topics_count; t++)
        for (int32_t p = 0; *attempt == ATTEMPT_DONE && p < answer->groups->topics[t].partitions_count; p++)
            *attempt = job_judge(job, answer->groups->topics[t].partitions[p].error_code, SLICE_NULL);
    return *attempt == ATTEMPT_DONE ? answer->groups : NULL;
}

/* Leaves out partitions that were added after the backup began. */
static void note_committed(struct job *job, Skiff__BackupTopic *topic, struct slice name,
                           const struct offset_fetch_response_groups_topics *of)
{
    Skiff__BackupGroup *group = MANIFEST_NEW(job, backup_group);
    group->name = pb_lend_bytes(arena_copy(&job->arena, name));
    group->offsets = manifest_list(job, (size_t)of->partitions_count);
    for (int32_t i = 0; i < of->partitions_count; i++) {
        const struct offset_fetch_response_groups_topics_partitions *told = &of->partitions[i];
        if (told->committed_offset < 0 || (size_t)told->partition_index >= topic->n_partitions) continue;
        Skiff__BackupOffset *saved = MANIFEST_NEW(job, backup_offset);
        saved->partition = told->partition_index;
        saved->offset = told->committed_offset;
        saved->metadata = pb_lend_bytes(arena_copy(&job->arena, told->metadata));
        group->offsets[group->n_offsets++] = saved;
    }
    if (group->n_offsets > 0) manifest_add_group(job, topic, group);
}

struct group_to_save {
    Skiff__Backup *backup;
    struct slice name;
};

static enum attempt step_save_group(struct job *job, void *context)
{
    const struct group_to_save *group = context;
    enum attempt attempt;
    const struct offset_fetch_response_groups *answer = ask_committed(job, group->name, &attempt);
    if (!answer) return attempt;
    /* ListGroups replaces bytes that are not UTF-8, so the real name of such a group is unknown. */
    if (answer->topics_count == 0 && memmem(group->name.p, group->name.n, REPLACEMENT_CHARACTER, strlen(REPLACEMENT_CHARACTER)))
        (void)fprintf(stderr, "note: the name of group %s is not UTF-8; the backup does not have its offsets\n",
                      job_printable(job, group->name));
    for (int32_t t = 0; t < answer->topics_count; t++) {
        Skiff__BackupTopic *topic = manifest_find(group->backup, answer->topics[t].name);
        if (topic) note_committed(job, topic, group->name, &answer->topics[t]);
    }
    return manifest_has_room(job) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

bool committed_save(struct job *job, Skiff__Backup *backup)
{
    struct writer names;
    writer_init(&names, 0);
    bool ok = job_run(job, step_list_groups, &names);
    for (struct reader r = reader_make(writer_slice(&names)); ok && r.left > 0;) {
        struct group_to_save group = {backup, reader_bytes(&r, reader_uvarint32(&r))};
        ok = job_run(job, step_save_group, &group);
    }
    writer_deinit(&names);
    return ok || job_fail(job, "committed offsets (--no-offsets leaves them out): %s", job->reason);
}

/* ---- restoring ----------------------------------------------------------------------------------------------------- */

struct group_to_restore {
    const char *topic;
    const Skiff__BackupGroup *saved;
    size_t done; /* offsets that are committed */
};

/* DescribeGroups calls a group of the consumer protocol Dead. ListGroups knows its state, and every broker serves that. Kafka's filter
 * spells one state of streams groups in a way of its own. */
static enum attempt check_no_new_members(struct job *job, struct slice name)
{
    struct slice states[] = {SLICE_LITERAL("Assigning"), SLICE_LITERAL("Reconciling"), SLICE_LITERAL("Stable"), SLICE_LITERAL("NotReady"),
                             SLICE_LITERAL("not_ready")};
    struct list_groups_request request = {.states_filter = states, .states_filter_count = ARRAY_COUNT(states)};
    const struct list_groups_response *answer = job_ask_coordinator(job, name, API_LIST_GROUPS, &request);
    if (!answer) return ATTEMPT_AGAIN;
    for (int32_t i = 0; i < answer->groups_count; i++)
        if (slice_equal(answer->groups[i].group_id, name)) return JOB_GIVE_UP(job, "it has members: stop them, or use --no-offsets");
    return job_judge(job, answer->error_code, SLICE_NULL);
}

static enum attempt step_check_group(struct job *job, void *context)
{
    const struct group_to_restore *group = context;
    struct slice name = pb_slice(group->saved->name);
    struct describe_groups_request request = {.groups = &name, .groups_count = 1};
    const struct describe_groups_response *described = job_ask_coordinator(job, name, API_DESCRIBE_GROUPS, &request);
    if (!described) return ATTEMPT_AGAIN;
    if (described->groups_count != 1) return job_misfit(job, API_DESCRIBE_GROUPS);
    if (described->groups->error_code) return job_judge(job, described->groups->error_code, SLICE_NULL);
    if (described->groups->members_count > 0)
        return JOB_GIVE_UP(job, "it has members (%d): stop them, or use --no-offsets", described->groups->members_count);
    enum attempt attempt = slice_equal_str(described->groups->group_state, "Dead") ? check_no_new_members(job, name) : ATTEMPT_DONE;
    if (attempt != ATTEMPT_DONE) return attempt;
    const struct offset_fetch_response_groups *committed = ask_committed(job, name, &attempt);
    for (int32_t t = 0; committed && t < committed->topics_count; t++)
        if (slice_equal_str(committed->topics[t].name, group->topic))
            return JOB_GIVE_UP(job, "it has committed offsets for %s already, and a restore overwrites nothing", group->topic);
    return attempt;
}

bool committed_check_free(struct job *job, const Skiff__BackupTopic *topic)
{
    for (size_t i = 0; i < topic->n_groups; i++) {
        struct group_to_restore group = {.topic = topic->name, .saved = topic->groups[i]};
        if (!job_run(job, step_check_group, &group))
            return job_fail(job, "group %s: %s", job_printable(job, pb_slice(group.saved->name)), job->reason);
    }
    return true;
}

/* Commits no leader epoch. The epochs of the new topic begin again at 0: with an old one a consumer would wait for newer metadata for ever.
 */
static enum attempt step_commit(struct job *job, void *context)
{
    struct group_to_restore *group = context;
    size_t count = min_size(group->saved->n_offsets - group->done, COMMIT_PARTITIONS_MAX);
    struct offset_commit_request_topics topic = {.name = slice_str(group->topic), .partitions_count = (int32_t)count};
    struct offset_commit_request request;
    topic.partitions = CODEC_NEW(job_scratch(job), offset_commit_request_partitions, count);
    for (size_t i = 0; i < count; i++) {
        const Skiff__BackupOffset *saved = group->saved->offsets[group->done + i];
        topic.partitions[i].partition_index = saved->partition;
        topic.partitions[i].committed_offset = saved->offset;
        topic.partitions[i].committed_metadata = pb_slice(saved->metadata);
    }
    CODEC_INIT(offset_commit_request, &request);
    request.group_id = pb_slice(group->saved->name);
    request.topics = &topic;
    request.topics_count = 1;
    const struct offset_commit_response *answer = job_ask_coordinator(job, request.group_id, API_OFFSET_COMMIT, &request);
    if (!answer) return ATTEMPT_AGAIN;
    if (answer->topics_count != 1 || answer->topics->partitions_count != topic.partitions_count) return job_misfit(job, API_OFFSET_COMMIT);
    for (size_t i = 0; i < count; i++)
        if (answer->topics->partitions[i].error_code) return job_judge(job, answer->topics->partitions[i].error_code, SLICE_NULL);
    group->done += count;
    return ATTEMPT_DONE;
}

bool committed_restore(struct job *job, const Skiff__BackupTopic *topic)
{
    bool is_whole = true;
    for (size_t g = 0; g < topic->n_groups; g++) {
        struct group_to_restore group = {.topic = topic->name, .saved = topic->groups[g]};
        bool ok = job_run(job, step_check_group, &group);
        while (ok && group.done < group.saved->n_offsets) ok = job_run(job, step_commit, &group);
        if (ok) continue;
        is_whole = false;
        (void)fprintf(stderr, "group %s: %s\nThese offsets of it are not restored:\n", job_printable(job, pb_slice(group.saved->name)),
                      job->reason);
        for (size_t i = group.done; i < group.saved->n_offsets; i++)
            (void)fprintf(stderr, "%s,%d,%lld\n", topic->name, group.saved->offsets[i]->partition,
                          (long long)group.saved->offsets[i]->offset);
    }
    return is_whole;
}
