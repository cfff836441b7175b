/* See set_aside_files.h. */
#include "broker/cli/backup/set_aside_files.h"

#include "broker/cli/backup/set_aside.h"
#include "broker/storage/log/checkpoint.h"
#include "broker/storage/log/log_aside.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/str.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>

#define ASIDE_NOTE_MAX 1024

/* The note begins "Offsets FIRST to LAST of TOPIC-PARTITION (topic id ID)." */
static bool parse_aside_note(struct job *job, const char *text, struct set_aside *out)
{
    const char *name = strstr(text, " of "), *id = strstr(text, " (topic id "), *end = id ? strchr(id, ')') : NULL;
    struct slice topic;
    if (!name || !end || name > id) return false;
    name += strlen(" of ");
    if (name > id || !plog_parse_name(slice_make(name, (size_t)(id - name)), &topic, &out->partition)) return false;
    out->topic = arena_text(&job->arena, topic);
    id += strlen(" (topic id ");
    return uuid_parse(slice_make(id, (size_t)(end - id)), &out->topic_id);
}

/* A whole log without a note is named TOPIC-PARTITION.UNIQUE-stray, and has its topic's id in a file. */
static bool identify_stray_log(struct job *job, struct set_aside *out)
{
    char path[PATH_MAX], text[ASIDE_NOTE_MAX];
    struct slice topic;
    const char *name = realpath(job->options->directory, path) ? strrchr(path, '/') + 1 : "", *dot = strrchr(name, '.');
    const char *ending = dot ? strrchr(dot, '-') : NULL;
    if (!ending || strcmp(ending, "-stray") != 0 || !plog_parse_name(slice_make(name, (size_t)(dot - name)), &topic, &out->partition))
        return false;
    out->topic = arena_text(&job->arena, topic);
    FILE *file = fopen((const char *)arena_printf(&job->arena, "%s/" CHECKPOINT_PARTITION, path).p, "re");
    if (!file) return false;
    size_t size = fread(text, 1, sizeof text, file);
    (void)fclose(file);
    return partition_metadata_parse(slice_make(text, size), &out->topic_id);
}

static bool read_aside_note(struct job *job, struct set_aside *out)
{
    const char *path = (const char *)arena_printf(&job->arena, "%s/" PLOG_ASIDE_NOTE, job->options->directory).p;
    char text[ASIDE_NOTE_MAX] = "";
    FILE *file = fopen(path, "re");
    if (!file) return job_fail(job, "cannot read %s: %s. Name a directory LOG_DIR/TOPIC-PARTITION.*-stray", path, strerror(errno));
    bool is_read = fgets(text, sizeof text, file) != NULL;
    (void)fclose(file);
    return (is_read && parse_aside_note(job, text, out)) || job_fail(job, "%s does not name a partition and a topic id", path);
}

bool set_aside_open(struct job *job, struct set_aside *out)
{
    const char *directory = job->options->directory;
    *out = (struct set_aside){0};
    if (!read_aside_note(job, out) && !identify_stray_log(job, out)) return false;
    DIR *listing = opendir(directory);
    if (!listing) return job_fail(job, "cannot list %s: %s", directory, strerror(errno));
    size_t capacity = 1;
    while (readdir(listing)) capacity++;
    rewinddir(listing);
    out->paths = (const char **)arena_calloc(&job->arena, capacity, sizeof(char *));
    for (const struct dirent *entry; out->path_count < capacity && (entry = readdir(listing));)
        if (str_ends_with(entry->d_name, ".log") || str_ends_with(entry->d_name, PLOG_ASIDE_DAMAGED))
            out->paths[out->path_count++] = (const char *)arena_printf(&job->arena, "%s/%s", directory, entry->d_name).p;
    (void)closedir(listing);
    qsort((void *)out->paths, out->path_count, sizeof(char *), compare_strings);
    return out->path_count > 0 || job_fail(job, "%s has no file that ends in .log or " PLOG_ASIDE_DAMAGED, directory);
}

/* NULL: the batch is cut short or damaged. */
static struct buf *read_aside_batch(FILE *file, struct slice prefix, struct record_batch *batch)
{
    size_t size = 0;
    if (record_batch_peek_size(prefix, &size) != ERR_OK || size > ARCHIVE_BATCH_BYTES_MAX) return NULL;
    struct buf *bytes = buf_create(size);
    memcpy(bytes->data, prefix.p, prefix.n);
    bytes->size = prefix.n + fread(bytes->data + prefix.n, 1, size - prefix.n, file);
    if (record_batch_parse(buf_slice(bytes), batch) == ERR_OK && record_batch_is_crc_valid(batch)) return bytes;
    buf_unref(bytes);
    return NULL;
}

/* A bad batch is skipped by its length. If that is bad, too, all that is `left` of the file is: a search for the next batch could find one
 * inside a record. */
static size_t bad_batch_bytes(struct slice prefix, size_t left)
{
    size_t size = 0;
    bool has_length = prefix.n == RECORD_BATCH_PREFIX && record_batch_peek_size(prefix, &size) == ERR_OK && size <= ARCHIVE_BATCH_BYTES_MAX;
    return has_length && size < left ? size : left;
}

static bool read_aside_file(struct job *job, struct set_aside *aside, const char *path, archive_take_fn *take, void *context)
{
    struct stat status;
    FILE *file = stat(path, &status) == 0 ? fopen(path, "re") : NULL;
    if (!file) return job_fail(job, "cannot read %s: %s", path, strerror(errno));
    bool ok = true;
    for (size_t position = 0; ok && position < (size_t)status.st_size && !feof(file) && !ferror(file);) {
        uint8_t prefix[RECORD_BATCH_PREFIX];
        struct record_batch batch;
        size_t got = fread(prefix, 1, sizeof prefix, file);
        if (got == 0) break;
        struct buf *bytes = got == sizeof prefix ? read_aside_batch(file, slice_make(prefix, got), &batch) : NULL;
        size_t size = bytes ? bytes->size : bad_batch_bytes(slice_make(prefix, got), (size_t)status.st_size - position);
        if (bytes)
            ok = take(job, context, &batch);
        else if (str_ends_with(path, PLOG_ASIDE_DAMAGED))
            aside->bad_bytes += (int64_t)size;
        else
            ok =
                job_fail(job, "the batch at byte %zu of %s is damaged or cut short. Another replica may have a whole copy", position, path);
        position += size;
        buf_unref(bytes);
    }
    if (ferror(file)) ok = job_fail(job, "cannot read %s: input/output error", path);
    (void)fclose(file);
    return ok;
}

bool set_aside_read(struct job *job, struct set_aside *aside, archive_take_fn *take, void *context)
{
    aside->bad_bytes = 0;
    for (size_t i = 0; i < aside->path_count; i++)
        if (!read_aside_file(job, aside, aside->paths[i], take, context)) return false;
    return true;
}

char *set_aside_list_files(const char *directory)
{
    const struct backup_options options = {.directory = directory};
    struct set_aside aside;
    struct job job;
    job_init(&job, &options);
    LOCAL_WRITER(list, 0);
    bool ok = set_aside_open(&job, &aside);
    if (!ok) (void)fprintf(stderr, "skiff set-aside: %s\n", job.reason);
    for (size_t i = 0; ok && i < aside.path_count; i++) {
        if (str_ends_with(aside.paths[i], PLOG_ASIDE_DAMAGED)) {
            (void)fprintf(stderr, "skiff set-aside: %s is not shown. To read its whole batches, restore them to a new topic with --topic\n",
                          aside.paths[i]);
            continue;
        }
        if (writer_slice(&list).n > 0) writer_u8(&list, ',');
        writer_bytes(&list, slice_str(aside.paths[i]));
    }
    char *text = writer_slice(&list).n > 0 ? mem_strndup((const char *)writer_slice(&list).p, writer_slice(&list).n) : NULL;
    job_deinit(&job);
    return text;
}
