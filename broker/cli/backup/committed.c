/* The committed offsets of groups, into a manifest and out of it. */
#include "broker/cli/backup/backup_internal.h"
#include "broker/client/group_questions.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/reader.h"
#include "common/str.h"
#include "proto/table_status.h"

#include <stdlib.h>

#define REPLACEMENT_CHARACTER "\xef\xbf\xbd"
/* A commit is one record batch, which must fit max.message.bytes of the offsets topic. */
#define COMMIT_PARTITIONS_MAX 100

/* ---- which groups there are ---------------------------------------------------------------------------------------- */

/* Writes for each whether it is a share group, and its name behind its length. */
static enum attempt step_list_groups(struct job *job, void *context)
{
    struct writer *names = context;
    struct group_listing *groups = NULL;
    size_t count = 0;
    enum attempt attempt = job_outcome(job, admin_agreed_groups(job->client, &groups, &count));
    for (size_t i = 0; attempt == ATTEMPT_DONE && i < count; i++) {
        if (str_begins_with(groups[i].group, TABLE_GROUP_PREFIX)) continue; /* a table has its offsets itself */
        writer_u8(names, slice_equal_str(groups[i].protocol_type, "share"));
        writer_uvarint(names, groups[i].group.n);
        writer_bytes(names, groups[i].group);
    }
    return attempt;
}

/* ---- saving -------------------------------------------------------------------------------------------------------- */

/* Asks for all offsets of the group. NULL: *attempt says what follows. */
static const struct offset_fetch_response_groups *ask_committed(struct job *job, struct slice group, enum attempt *attempt)
{
    struct offset_fetch_response_groups *answer;
    *attempt = job_outcome(job, admin_fetch_offsets(job->client, CLIENT_COORDINATOR, group, &answer));
    for (int32_t t = 0; *attempt == ATTEMPT_DONE && t < answer->topics_count; t++)
        for (int32_t p = 0; *attempt == ATTEMPT_DONE && p < answer->topics[t].partitions_count; p++)
            *attempt = job_judge(job, answer->topics[t].partitions[p].error_code, SLICE_NULL);
    return *attempt == ATTEMPT_DONE ? answer : NULL;
}

struct offset_with_epoch {
    const char *topic;
    struct slice group;
    int32_t partition, epoch;
    int64_t offset;
};

struct group_to_save {
    Skiff__Backup *backup;
    struct slice name;
    struct offset_with_epoch *with_epoch; /* of all groups so far */
    size_t with_epoch_count;
};

/* Leaves out partitions that were added after the backup began. */
static void note_committed(struct job *job, Skiff__BackupTopic *topic, struct group_to_save *saving,
                           const struct offset_fetch_response_groups_topics *of)
{
    Skiff__BackupGroup *group = MANIFEST_NEW(job, backup_group);
    group->name = pb_lend_bytes(arena_copy(&job->arena, saving->name));
    group->offsets = manifest_list(job, (size_t)of->partitions_count);
    for (int32_t i = 0; i < of->partitions_count; i++) {
        const struct offset_fetch_response_groups_topics_partitions *told = &of->partitions[i];
        if (told->committed_offset < 0 || (size_t)told->partition_index >= topic->n_partitions) continue;
        Skiff__BackupOffset *saved = MANIFEST_NEW(job, backup_offset);
        saved->partition = told->partition_index;
        saved->offset = told->committed_offset;
        saved->metadata = pb_lend_bytes(arena_copy(&job->arena, told->metadata));
        group->offsets[group->n_offsets++] = saved;
        if (told->committed_leader_epoch < 0) continue;
        ARRAY_GROW_BY_COUNT(saving->with_epoch, saving->with_epoch_count);
        saving->with_epoch[saving->with_epoch_count++] =
            (struct offset_with_epoch){topic->name, pb_slice(group->name), saved->partition, told->committed_leader_epoch, saved->offset};
    }
    if (group->n_offsets > 0) manifest_add_group(job, topic, group);
}

static enum attempt step_save_group(struct job *job, void *context)
{
    struct group_to_save *group = context;
    enum attempt attempt;
    const struct offset_fetch_response_groups *answer = ask_committed(job, group->name, &attempt);
    if (!answer) return attempt;
    /* ListGroups replaces bytes that are not UTF-8, so the real name of such a group is unknown. */
    if (answer->topics_count == 0 && memmem(group->name.p, group->name.n, REPLACEMENT_CHARACTER, strlen(REPLACEMENT_CHARACTER)))
        (void)fprintf(stderr, "note: the name of group %s is not UTF-8; the backup does not have its offsets\n",
                      job_printable(job, group->name));
    for (int32_t t = 0; t < answer->topics_count; t++) {
        Skiff__BackupTopic *topic = manifest_find(group->backup, answer->topics[t].name);
        if (topic) note_committed(job, topic, group, &answer->topics[t]);
    }
    return manifest_has_room(job) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

static enum attempt step_save_share_group(struct job *job, void *context)
{
    const struct group_to_save *saving = context;
    struct group_rows rows = {.arena = job_scratch(job)};
    enum attempt attempt = job_outcome(job, group_fetch_share_offsets(job->client, saving->name, &rows));
    if (attempt != ATTEMPT_DONE) return attempt;
    group_rows_sort(&rows);
    for (size_t first = 0, end; first < rows.count; first = end) {
        end = group_rows_topic_end(&rows, first);
        Skiff__BackupTopic *topic = manifest_find(saving->backup, rows.at[first].topic);
        if (!topic) continue;
        Skiff__BackupGroup *group = MANIFEST_NEW(job, backup_group);
        group->name = pb_lend_bytes(arena_copy(&job->arena, saving->name));
        group->is_share = true;
        group->offsets = manifest_list(job, end - first);
        for (const struct group_row *row = &rows.at[first]; row < &rows.at[end]; row++) {
            if (row->committed == ROW_UNKNOWN || (size_t)row->partition >= topic->n_partitions) continue;
            Skiff__BackupOffset *saved = group->offsets[group->n_offsets++] = MANIFEST_NEW(job, backup_offset);
            saved->partition = row->partition;
            saved->offset = row->committed;
        }
        if (group->n_offsets > 0) manifest_add_group(job, topic, group);
    }
    return manifest_has_room(job) ? ATTEMPT_DONE : ATTEMPT_FAILED;
}

struct epoch_question {
    struct topic_route *route;
    const struct offset_with_epoch *of;
    int64_t end; /* of the epoch; -1: it has not ended */
};

static enum attempt step_ask_epoch_end(struct job *job, void *context)
{
    struct epoch_question *question = context;
    struct admin_partition partition = {.topic = slice_str(question->of->topic), .index = question->of->partition};
    if (!job_find_leader(job, question->route, partition.index)) return ATTEMPT_AGAIN;
    struct partition_leader leader = question->route->leaders[partition.index];
    question->end = -1;
    if (question->of->epoch >= leader.epoch) return ATTEMPT_DONE;
    return job_outcome(job, admin_epoch_end(job->client, leader.id, partition, leader.epoch, question->of->epoch, &question->end));
}

static int compare_offset_epochs(const void *left, const void *right)
{
    const struct offset_with_epoch *a = left, *b = right;
    if (a->topic != b->topic) return strcmp(a->topic, b->topic);
    return a->partition != b->partition ? COMPARE_VALUES(a->partition, b->partition) : COMPARE_VALUES(a->epoch, b->epoch);
}

/* A consumer can tell from the epoch that the log was truncated (KIP-320), but a restored offset has no epoch. The offset is not lowered
 * here, because a client that commits a wrong epoch would then read much of the partition again. */
static bool warn_of_truncated_offsets(struct job *job, struct offset_with_epoch *offsets, size_t count, struct topic_route *routes)
{
    struct epoch_question question = {0};
    if (count > 0) qsort(offsets, count, sizeof *offsets, compare_offset_epochs);
    for (size_t i = 0; i < count; i++) {
        const struct offset_with_epoch *at = &offsets[i];
        if (i == 0 || compare_offset_epochs(at - 1, at) != 0) {
            question = (struct epoch_question){.route = routes, .of = at};
            while (question.route->name != at->topic) question.route++;
            if (!job_run(job, step_ask_epoch_end, &question)) return job_fail(job, "%s-%d: %s", at->topic, at->partition, job->reason);
        }
        if (question.end >= 0 && question.end < at->offset)
            (void)fprintf(stderr,
                          "note: %s-%d: group %s has offset %lld of leader epoch %d, but that epoch ends at offset %lld. If an unclean "
                          "election has caused that, the group skips records after a restore: reset it to that end\n",
                          at->topic, at->partition, job_printable(job, at->group), (long long)at->offset, at->epoch,
                          (long long)question.end);
    }
    return true;
}

bool committed_save(struct job *job, Skiff__Backup *backup, struct topic_route *routes)
{
    struct group_to_save group = {.backup = backup};
    LOCAL_WRITER(names, 0);
    bool ok = job_run(job, step_list_groups, &names);
    for (struct reader r = reader_make(writer_slice(&names)); ok && r.left > 0;) {
        bool is_share = reader_u8(&r);
        group.name = reader_bytes(&r, reader_uvarint32(&r));
        ok = job_run(job, is_share ? step_save_share_group : step_save_group, &group);
    }
    ok = ok && warn_of_truncated_offsets(job, group.with_epoch, group.with_epoch_count, routes);
    mem_free(group.with_epoch);
    return ok || job_fail(job, "committed offsets (--no-offsets leaves them out): %s", job->reason);
}

/* ---- restoring ----------------------------------------------------------------------------------------------------- */

void committed_lower_to_ends(struct job *job, const Skiff__BackupTopic *topic)
{
    for (size_t g = 0; g < topic->n_groups; g++) {
        const Skiff__BackupGroup *group = topic->groups[g];
        long long lowered_count = 0, lowered_by = 0;
        for (size_t i = 0; i < group->n_offsets; i++) {
            Skiff__BackupOffset *saved = group->offsets[i];
            int64_t end = topic->partitions[saved->partition]->end_offset;
            if (saved->offset <= end) continue;
            lowered_count++;
            lowered_by = max_i64(lowered_by, saved->offset - end);
            saved->offset = end;
        }
        if (lowered_count > 0)
            (void)fprintf(
                stderr, "note: %s: group %s had read more than the %s has: %lld of its offsets are lowered to the end, by up to %lld%s\n",
                topic->name, job_printable(job, pb_slice(group->name)), job->store ? "store" : "backup", lowered_count, lowered_by,
                job->store ? "" : ". If an unclean election has caused that, reset the group to a time before that election");
    }
}

struct group_to_restore {
    const char *topic;
    const Skiff__BackupGroup *saved;
    size_t done; /* offsets that are committed */
};

static enum attempt check_share_offsets(struct job *job, struct slice name, const char *topic)
{
    struct group_rows rows = {.arena = job_scratch(job)};
    enum attempt attempt = job_outcome(job, group_fetch_share_offsets(job->client, name, &rows));
    for (size_t i = 0; attempt == ATTEMPT_DONE && i < rows.count; i++)
        if (slice_equal_str(rows.at[i].topic, topic) && rows.at[i].committed != ROW_UNKNOWN)
            return JOB_GIVE_UP(job, "it has offsets for %s already, and a restore overwrites nothing", topic);
    return attempt;
}

static enum attempt step_check_group(struct job *job, void *context)
{
    const struct group_to_restore *group = context;
    struct slice name = pb_slice(group->saved->name);
    struct group_description described;
    enum kafka_error error = (group->saved->is_share ? group_describe_any : group_describe)(job->client, name, &described);
    enum attempt attempt = error == KAFKA_GROUP_ID_NOT_FOUND ? ATTEMPT_DONE : job_outcome(job, error);
    if (attempt != ATTEMPT_DONE) return attempt;
    if (!error && described.group->members_count > 0 && !MUTANT("cli_restore_ignores_members"))
        return JOB_GIVE_UP(job, "it has members (%d): stop them, or use --no-offsets", described.group->members_count);
    if (group->saved->is_share) return error ? ATTEMPT_DONE : check_share_offsets(job, name, group->topic);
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
    struct offset_commit_response *answer;
    topic.partitions = CODEC_NEW(job_scratch(job), offset_commit_request_partitions, count);
    for (size_t i = 0; i < count; i++) {
        const Skiff__BackupOffset *saved = group->saved->offsets[group->done + i];
        topic.partitions[i].partition_index = saved->partition;
        topic.partitions[i].committed_offset = saved->offset;
        topic.partitions[i].committed_metadata = pb_slice(saved->metadata);
    }
    enum attempt attempt =
        job_outcome(job, admin_commit_offsets(job->client, CLIENT_COORDINATOR, pb_slice(group->saved->name), &topic, 1, &answer));
    if (attempt == ATTEMPT_DONE) group->done += count;
    return attempt;
}

static enum attempt step_commit_shares(struct job *job, void *context)
{
    struct group_to_restore *group = context;
    struct group_rows rows = {.arena = job_scratch(job)};
    for (size_t i = 0; i < group->saved->n_offsets; i++)
        group_rows_add(&rows, slice_str(group->topic), group->saved->offsets[i]->partition)->target = group->saved->offsets[i]->offset;
    group_rows_sort(&rows);
    enum attempt attempt = job_outcome(job, group_commit_shares(job->client, pb_slice(group->saved->name), &rows));
    if (attempt == ATTEMPT_DONE) group->done = rows.count;
    return attempt;
}

bool committed_restore(struct job *job, const Skiff__BackupTopic *topic)
{
    bool is_whole = true;
    for (size_t g = 0; g < topic->n_groups; g++) {
        struct group_to_restore group = {.topic = topic->name, .saved = topic->groups[g]};
        bool ok = job_run(job, step_check_group, &group);
        while (ok && group.done < group.saved->n_offsets)
            ok = job_run(job, group.saved->is_share ? step_commit_shares : step_commit, &group);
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
