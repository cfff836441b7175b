#include "broker/cli/backup/archive.h"

#include "common/assert.h"
#include "common/crc32c.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "common/os/os.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#define INNER_PATH_BYTES (TOPIC_NAME_MAX + 32)
/* Records are private: only the user who made the backup may read it. */
#define DIRECTORY_MODE 0700
#define FILE_MODE      0600
/* Not a field of the manifest, because earlier releases refuse fields that they do not know. */
#define SPLIT_NOTE_FILE "partial-transactions"

/* A path inside the backup, on the heap. */
PRINTF_LIKE(2, 3) static char *archive_path(const struct job *job, const char *format, ...)
{
    size_t size = strlen(job->options->directory) + 1;
    char *path = mem_alloc(size + INNER_PATH_BYTES);
    va_list arguments;
    (void)snprintf(path, size + 1, "%s/", job->options->directory);
    va_start(arguments, format);
    (void)vsnprintf(path + size, INNER_PATH_BYTES, format, arguments);
    va_end(arguments);
    return path;
}

static bool archive_fail(struct job *job, const char *verb, const char *path)
{
    job_fail(job, "cannot %s %s: %s", verb, path, strerror(errno));
    return false;
}

/* ---- writing ------------------------------------------------------------------------------------------------------- */

static bool check_archive_is_empty(struct job *job)
{
    const char *path = job->options->directory;
    DIR *directory = opendir(path);
    bool is_empty = true;
    if (!directory) return archive_fail(job, "open", path);
    for (const struct dirent *entry; is_empty && (entry = readdir(directory));)
        is_empty = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0 || strcmp(entry->d_name, "lost+found") == 0;
    (void)closedir(directory);
    return is_empty || MUTANT("cli_backup_takes_used_folder") ||
           job_fail(job, "%s is not empty, and a backup overwrites nothing: name a new directory", path);
}

bool archive_begin(struct job *job)
{
    if (mkdir(job->options->directory, DIRECTORY_MODE) != 0 && errno != EEXIST) return archive_fail(job, "create", job->options->directory);
    /* Of two backups that find the directory empty, only one can create this. */
    char *records = archive_path(job, "records");
    bool ok = check_archive_is_empty(job) && (mkdir(records, DIRECTORY_MODE) == 0 || archive_fail(job, "create", records));
    mem_free(records);
    return ok;
}

static bool create_archive_file(struct job *job, struct archive_file *out)
{
    int descriptor = open(out->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, FILE_MODE);
    if (descriptor < 0) return archive_fail(job, "create", out->path);
    out->file = fdopen(descriptor, "w");
    ASSERT(out->file != NULL);
    return true;
}

static bool write_archive_file(struct job *job, struct archive_file *out, struct slice bytes)
{
    return fwrite(bytes.p, 1, bytes.n, out->file) == bytes.n || archive_fail(job, "write", out->path);
}

bool archive_file_init(struct job *job, struct archive_file *out, const Skiff__BackupTopic *topic, int32_t partition)
{
    char *directory = archive_path(job, "records/%s", topic->name);
    bool ok = mkdir(directory, DIRECTORY_MODE) == 0 || errno == EEXIST || archive_fail(job, "create", directory);
    mem_free(directory);
    *out = (struct archive_file){.path = archive_path(job, "records/%s/%d", topic->name, partition), .saved = topic->partitions[partition]};
    out->saved->bytes = out->saved->oldest_ms = 0;
    out->saved->crc = 0;
    out->saved->has_log_append_time = false;
    return ok && create_archive_file(job, out);
}

/* Whether a backup can hold this batch: it has records, and is no part of a transaction. */
static bool archive_can_hold(const struct record_batch *batch)
{
    return batch->count > 0 && batch->last_offset_delta >= batch->count - 1 &&
           !(batch->attributes & (RECORD_BATCH_TRANSACTIONAL | RECORD_BATCH_CONTROL));
}

bool archive_file_add(struct job *job, struct archive_file *out, const struct record_batch *batch)
{
    Skiff__BackupPartition *saved = out->saved;
    if (batch->bytes.n > ARCHIVE_BATCH_BYTES_MAX) return job_fail(job, "a batch of %zu bytes is too large for a backup", batch->bytes.n);
    out->records += batch->count;
    saved->bytes += (int64_t)batch->bytes.n;
    saved->crc = crc32c_extend(saved->crc, batch->bytes);
    saved->has_log_append_time |= record_batch_is_log_append_time(batch);
    manifest_note_time(saved, batch->max_timestamp);
    return write_archive_file(job, out, batch->bytes);
}

bool archive_file_sync(struct job *job, struct archive_file *out)
{
    return (fflush(out->file) == 0 && os_sync(fileno(out->file)) == 0) || archive_fail(job, "write", out->path);
}

void archive_file_deinit(struct archive_file *out)
{
    if (out->file) (void)fclose(out->file);
    mem_free(out->path);
    *out = (struct archive_file){0};
}

/* Frees `path`. */
static bool sync_archive_directory(struct job *job, char *path)
{
    int descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = (descriptor >= 0 && os_sync(descriptor) == 0) || archive_fail(job, "flush", path);
    if (descriptor >= 0) (void)close(descriptor);
    mem_free(path);
    return ok;
}

static bool write_manifest(struct job *job, const Skiff__Backup *backup)
{
    struct archive_file out = {.path = archive_path(job, "manifest.new")};
    char *path = archive_path(job, "manifest");
    struct buf *bytes = manifest_encode(backup);
    bool ok = create_archive_file(job, &out) && write_archive_file(job, &out, buf_slice(bytes)) && archive_file_sync(job, &out) &&
              (rename(out.path, path) == 0 || archive_fail(job, "create", path));
    buf_unref(bytes);
    mem_free(path);
    archive_file_deinit(&out);
    return ok;
}

static bool write_split_note(struct job *job)
{
    struct archive_file out = {.path = archive_path(job, SPLIT_NOTE_FILE)};
    bool ok = create_archive_file(job, &out) && archive_file_sync(job, &out);
    archive_file_deinit(&out);
    return ok;
}

bool archive_finish(struct job *job, const Skiff__Backup *backup)
{
    if (job->may_split_transactions && !write_split_note(job)) return false;
    for (size_t t = 0; t < backup->n_topics; t++)
        if (!sync_archive_directory(job, archive_path(job, "records/%s", backup->topics[t]->name))) return false;
    return sync_archive_directory(job, archive_path(job, "records")) && sync_archive_directory(job, archive_path(job, ".")) &&
           sync_archive_directory(job, archive_path(job, "..")) && write_manifest(job, backup) &&
           sync_archive_directory(job, archive_path(job, "."));
}

/* ---- reading ------------------------------------------------------------------------------------------------------- */

struct archive_input {
    char *path;
    FILE *file;
    int64_t size;
    uint8_t *bytes; /* the manifest, or one batch */
    size_t capacity;
};

static bool open_archive_input(struct job *job, struct archive_input *in)
{
    struct stat status;
    in->file = fopen(in->path, "re");
    if (!in->file || fstat(fileno(in->file), &status) != 0) return archive_fail(job, "open", in->path);
    in->size = status.st_size;
    return true;
}

/* Reads the next bytes of the file into in->bytes, from position `from` there up to `to`. */
static bool fill_archive_input(struct job *job, struct archive_input *in, size_t from, size_t to)
{
    if (to >= in->capacity) {
        in->capacity = to + 1;
        in->bytes = mem_realloc(in->bytes, in->capacity, 1);
    }
    if (fread(in->bytes + from, 1, to - from, in->file) == to - from) return true;
    return ferror(in->file) ? archive_fail(job, "read", in->path) : job_fail(job, "%s is damaged: it ends too early", in->path);
}

static void close_archive_input(struct archive_input *in)
{
    if (in->file) (void)fclose(in->file);
    mem_free(in->bytes);
    mem_free(in->path);
}

static bool load_manifest(struct job *job, struct archive_input *in)
{
    const char *directory = job->options->directory;
    if (access(directory, F_OK) != 0) return archive_fail(job, "open", directory);
    if (access(in->path, F_OK) != 0 && errno == ENOENT)
        return job_fail(job, "%s has no manifest: it is an unfinished backup, or none", directory);
    if (!open_archive_input(job, in)) return false;
    if ((size_t)in->size > MANIFEST_BYTES_MAX)
        return job_fail(job, "%s is damaged: no manifest has %lld bytes", in->path, (long long)in->size);
    return fill_archive_input(job, in, 0, (size_t)in->size);
}

Skiff__Backup *archive_read_manifest(struct job *job)
{
    struct archive_input in = {.path = archive_path(job, "manifest")};
    Skiff__Backup *backup = load_manifest(job, &in) ? manifest_decode(job, slice_make(in.bytes, (size_t)in.size)) : NULL;
    close_archive_input(&in);
    char *note = archive_path(job, SPLIT_NOTE_FILE);
    job->may_split_transactions = access(note, F_OK) == 0;
    mem_free(note);
    return backup;
}

static bool read_archive_batch(struct job *job, struct archive_input *in, int64_t position, int64_t offset, struct record_batch *batch)
{
    size_t size = 0;
    if (!fill_archive_input(job, in, 0, RECORD_BATCH_PREFIX)) return false;
    if (record_batch_peek_size(slice_make(in->bytes, RECORD_BATCH_PREFIX), &size) == ERR_OK && size <= ARCHIVE_BATCH_BYTES_MAX &&
        (int64_t)size <= in->size - position) {
        if (!fill_archive_input(job, in, RECORD_BATCH_PREFIX, size)) return false;
        if (record_batch_parse(slice_make(in->bytes, size), batch) == ERR_OK && record_batch_is_crc_valid(batch) &&
            archive_can_hold(batch) && batch->base_offset >= offset && batch->base_offset < INT64_MAX - batch->last_offset_delta)
            return true;
    }
    return job_fail(job, "%s is damaged in the batch at byte %lld, offset %lld", in->path, (long long)position, (long long)offset);
}

static bool read_archive_batches(struct job *job, struct archive_input *in, const Skiff__BackupPartition *saved, archive_take_fn *take,
                                 void *context)
{
    struct record_batch batch = {0};
    int64_t offset = saved->start_offset, removed = saved->end_offset - saved->start_offset;
    uint32_t crc = 0;
    if (in->size != saved->bytes)
        return job_fail(job, "%s is damaged: it has %lld bytes instead of %lld", in->path, (long long)in->size, (long long)saved->bytes);
    for (int64_t position = 0; position < in->size; position += (int64_t)batch.bytes.n) {
        if (!read_archive_batch(job, in, position, offset, &batch) || (take && !take(job, context, &batch))) return false;
        crc = crc32c_extend(crc, batch.bytes);
        removed -= batch.count;
        offset = record_batch_next_offset(&batch);
    }
    bool has_saved_crc = crc == saved->crc || MUTANT("cli_restore_ignores_file_crc");
    return (has_saved_crc && offset <= saved->end_offset && removed == saved->removed) ||
           job_fail(job, "%s is damaged: it is not the file that the manifest describes", in->path);
}

bool archive_read(struct job *job, const Skiff__BackupTopic *topic, int32_t partition, archive_take_fn *take, void *context)
{
    struct archive_input in = {.path = archive_path(job, "records/%s/%d", topic->name, partition)};
    bool ok = open_archive_input(job, &in) && read_archive_batches(job, &in, topic->partitions[partition], take, context);
    close_archive_input(&in);
    return ok;
}
