#include "broker/cli/backup/manifest.h"

#include "broker/cli/command/progress.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mutant.h"
#include "common/os/terminal.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

#define FORMAT_LINE SLICE_LITERAL("skiff backup, format 1\n")

void *manifest_new(struct job *job, const ProtobufCMessageDescriptor *descriptor)
{
    void *message = arena_alloc(&job->arena, descriptor->sizeof_message);
    protobuf_c_message_init(descriptor, message);
    return message;
}

void *manifest_list(struct job *job, size_t count) { return arena_calloc(&job->arena, count, sizeof(void *)); }

bool manifest_has_room(struct job *job)
{
    return job->arena.used <= MANIFEST_BYTES_MAX ||
           job_fail(job,
                    "settings, committed offsets and lists of segments take more than %zu MiB: take fewer topics at a time with --topic",
                    MANIFEST_BYTES_MAX >> 20);
}

/* ---- the file ------------------------------------------------------------------------------------------------------ */

struct buf *manifest_encode(const Skiff__Backup *backup) { return pb_pack_file(FORMAT_LINE, &backup->base); }

bool manifest_is_topic_name(const char *name)
{
    size_t size = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    return size > 0 && size <= TOPIC_NAME_MAX && !name[size] && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

bool manifest_is_group_sound(const Skiff__BackupGroup *group, size_t partition_count)
{
    for (size_t i = 0; i < group->n_offsets; i++) {
        const Skiff__BackupOffset *saved = group->offsets[i];
        if (saved->partition < 0 || (size_t)saved->partition >= partition_count || saved->metadata.len > INT16_MAX) return false;
    }
    return group->name.len <= INT16_MAX && group->n_offsets <= partition_count;
}

bool manifest_is_topic_sound(const Skiff__BackupTopic *topic)
{
    for (size_t i = 0; i < topic->n_partitions; i++) {
        const Skiff__BackupPartition *saved = topic->partitions[i];
        if (saved->start_offset < 0 || saved->end_offset < saved->start_offset || saved->removed < 0) return false;
    }
    for (size_t i = 0; i < topic->n_settings; i++)
        if (strlen(topic->settings[i]->name) > INT16_MAX || strlen(topic->settings[i]->value) > INT16_MAX) return false;
    for (size_t i = 0; i < topic->n_groups; i++)
        if (!manifest_is_group_sound(topic->groups[i], topic->n_partitions)) return false;
    if (!manifest_is_topic_name(topic->name) && !MUTANT("cli_manifest_takes_any_name")) return false;
    return topic->n_partitions > 0 && topic->n_partitions <= TOPIC_PARTITIONS_MAX && topic->replication_factor > 0 &&
           topic->replication_factor <= INT16_MAX;
}

static bool check_manifest(struct job *job, const Skiff__Backup *backup, struct slice file)
{
    if (!backup && !pb_is_file_intact(FORMAT_LINE, file)) return job_fail(job, "the manifest is damaged: its checksum does not match");
    if (!backup) return job_fail(job, "the manifest has a newer format: use the version of skiff that made it");
    for (size_t i = 0; i < backup->n_topics; i++)
        if (!manifest_is_topic_sound(backup->topics[i]) || (i > 0 && strcmp(backup->topics[i - 1]->name, backup->topics[i]->name) >= 0))
            return job_fail(job, "the manifest is damaged: topic number %zu is not valid", i + 1);
    return true;
}

Skiff__Backup *manifest_decode(struct job *job, struct slice bytes)
{
    Skiff__Backup *backup = pb_unpack_file(FORMAT_LINE, &skiff__backup__descriptor, bytes, &job->arena);
    return check_manifest(job, backup, bytes) ? backup : NULL;
}

/* ---- topics -------------------------------------------------------------------------------------------------------- */

static const char *saved_topic_name(const void *element) { return (*(Skiff__BackupTopic *const *)element)->name; }
static int compare_saved_topics(const void *a, const void *b) { return strcmp(saved_topic_name(a), saved_topic_name(b)); }
static int compare_with_saved_topic(const void *name, const void *element)
{
    return slice_compare(*(const struct slice *)name, slice_str(saved_topic_name(element)));
}

bool manifest_choose(struct job *job, Skiff__Backup *backup, const char *place)
{
    const struct backup_options *options = job->options;
    bool *has_matched = arena_calloc(&job->arena, options->topic_count, sizeof *has_matched);
    size_t kept = 0;
    for (size_t t = 0; t < backup->n_topics; t++) {
        Skiff__BackupTopic *topic = backup->topics[t];
        bool is_chosen = options->topic_count == 0;
        for (size_t i = 0; i < options->topic_count; i++)
            if (fnmatch(options->topics[i], topic->name, 0) == 0) is_chosen = has_matched[i] = true;
        if (options->is_without_offsets) topic->n_groups = 0;
        if (strcmp(topic->name, SCHEMAS_TOPIC) == 0) {
            job->wants_all_schemas = is_chosen;
            is_chosen = !options->is_without_schemas && (is_chosen || !MUTANT("backup_leaves_schemas_out"));
        }
        if (is_chosen) backup->topics[kept++] = topic;
    }
    backup->n_topics = kept;
    for (size_t i = 0; i < options->topic_count; i++)
        if (!has_matched[i])
            return job_fail(job, "no topic of %s matches --topic %s (internal topics never do)", place, options->topics[i]);
    if (kept == 0) return job_fail(job, "%s has no topics", place);
    qsort(backup->topics, kept, sizeof(void *), compare_saved_topics);
    return true;
}

Skiff__BackupTopic *manifest_find(const Skiff__Backup *backup, struct slice name)
{
    Skiff__BackupTopic **found = bsearch(&name, backup->topics, backup->n_topics, sizeof(void *), compare_with_saved_topic);
    return found ? *found : NULL;
}

size_t manifest_find_schemas(const Skiff__Backup *backup)
{
    size_t index = 0;
    while (index < backup->n_topics && strcmp(backup->topics[index]->name, SCHEMAS_TOPIC) != 0) index++;
    return index;
}

/* The list doubles whenever its length is a power of two. */
void manifest_add_group(struct job *job, Skiff__BackupTopic *topic, Skiff__BackupGroup *group)
{
    if ((topic->n_groups & (topic->n_groups - 1)) == 0) {
        Skiff__BackupGroup **longer = manifest_list(job, max_size(1, 2 * topic->n_groups));
        for (size_t i = 0; i < topic->n_groups; i++) longer[i] = topic->groups[i];
        topic->groups = longer;
    }
    topic->groups[topic->n_groups++] = group;
}

void manifest_note_time(Skiff__BackupPartition *saved, int64_t max_timestamp)
{
    if (max_timestamp > 0 && (saved->oldest_ms == 0 || max_timestamp < saved->oldest_ms)) saved->oldest_ms = max_timestamp;
}

void manifest_print_topic(const struct job *job, const char *verb, const Skiff__BackupTopic *topic)
{
    long long records = 0, bytes = 0;
    for (size_t p = 0; p < topic->n_partitions; p++) {
        records += topic->partitions[p]->end_offset - topic->partitions[p]->start_offset - topic->partitions[p]->removed;
        bytes += topic->partitions[p]->bytes;
    }
    if (job->options->is_json) {
        struct json json = {.print = terminal_print_json};
        json_begin_object(&json, NULL);
        json_put_text(&json, "event", slice_str(verb));
        json_put_text(&json, "topic", slice_str(topic->name));
        json_put_number(&json, "partitions", (int64_t)topic->n_partitions);
        json_put_number(&json, "records", records);
        json_put_number(&json, "bytes", bytes);
        json_put_number(&json, "groups", (int64_t)topic->n_groups);
        json_end(&json);
        return;
    }
    (void)printf("%s %s: partitions %zu, records %lld, bytes %lld, groups %zu\n", verb, topic->name, topic->n_partitions, records, bytes,
                 topic->n_groups);
    (void)fflush(stdout);
}

/* ---- progress ---- */

void manifest_begin_progress(struct job *job, const char *doing, const Skiff__Backup *backup, size_t index)
{
    const Skiff__BackupTopic *topic = backup->topics[index];
    job->offsets_done = job->offsets_total = 0;
    for (size_t p = 0; p < topic->n_partitions; p++)
        job->offsets_total = saturating_add_i64(job->offsets_total, topic->partitions[p]->end_offset - topic->partitions[p]->start_offset);
    job->progress = progress_begin("%s %.40s (%zu/%zu)", doing, topic->name, index + 1, backup->n_topics);
    progress_show_time_left(job->progress);
    progress_update(job->progress, 0, job->offsets_total);
}

void manifest_show_progress(struct job *job, const Skiff__BackupPartition *partition, int64_t offset)
{
    int64_t done = saturating_add_i64(job->offsets_done, max_i64(offset - partition->start_offset, 0));
    progress_update(job->progress, min_i64(done, job->offsets_total), job->offsets_total);
}

void manifest_count_partition(struct job *job, const Skiff__BackupPartition *partition)
{
    job->offsets_done = saturating_add_i64(job->offsets_done, partition->end_offset - partition->start_offset);
}

void manifest_end_progress(struct job *job)
{
    progress_end(job->progress);
    job->progress = NULL;
}
