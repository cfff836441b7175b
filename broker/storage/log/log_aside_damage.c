/* Sets aside what recovery is about to cut off behind damage, or to overwrite in the journal. See log_aside.h. */
#include "broker/storage/log/log_aside.h"

#include "broker/storage/log/log_internal.h"
#include "common/checked.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/reader.h"
#include "common/str.h"

#include <stdio.h>

#define TAIL_PIECE_BYTES ((size_t)256 << 10)

static enum err write_text_wait(struct env *env, const char *directory, const char *name, const char *text)
{
    char path[PATH_BYTES_MAX];
    struct env_file *file = NULL;
    struct slice bytes = slice_str(text);
    if ((size_t)snprintf(path, sizeof path, "%s/%s", directory, name) >= sizeof path) return ERR_LIMIT;
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file);
    if (!err) err = env_pwritev(env, file, &bytes, 1, 0);
    if (!err) err = env_commit_wait(env, &file, 1, NULL, 0);
    env_file_unref(file);
    return err;
}

/* What the two notes of a directory say. */
struct aside_notes {
    const char *log_name, *cause;
    int64_t first;
    struct aside_refill refill;
};

static void note_last_batch(struct aside_refill *refill, const struct record_batch *batch)
{
    refill->end = saturating_add_i64(batch->base_offset, (int64_t)batch->last_offset_delta + 1);
    refill->end_epoch = batch->partition_leader_epoch;
}

static enum err create_with_notes(struct env *env, const char *directory, const struct aside_notes *notes)
{
    char text[TOPIC_NAME_MAX + 256], id[UUID_TEXT_SIZE];
    const struct aside_refill *refill = &notes->refill;
    uuid_text(refill->topic_id, id);
    (void)snprintf(text, sizeof text, "Offsets from %lld on of %s (topic id %s). %s\n", (long long)notes->first, notes->log_name, id,
                   notes->cause);
    enum err err = env_mkdir(env, directory);
    if (!err) err = write_text_wait(env, directory, PLOG_ASIDE_NOTE, text);
    (void)snprintf(text, sizeof text, "%s %d %d %lld %lld %d\n", id, refill->partition, refill->last_epoch,
                   (long long)refill->committed_end, (long long)refill->end, refill->end_epoch);
    return err ? err : write_text_wait(env, directory, PLOG_ASIDE_REFILL, text);
}

/* Each start that lacks the space would leave another unfinished directory. */
static enum err remove_if_no_space(struct env *env, const char *log_dir, const char *name, enum err err)
{
    return err == ERR_NO_SPACE && plog_remove_directory(removal_without_loss(env), log_dir, name) == ERR_IO ? ERR_IO : err;
}

/* ---- segments ---- */

static enum err copy_tail_wait(struct env *env, struct env_file *from, int64_t position, const char *path)
{
    struct env_file *to = NULL;
    struct buf *piece = buf_create(TAIL_PIECE_BYTES);
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &to);
    for (int64_t copied = 0; !err; copied += (int64_t)piece->size) {
        err = env_pread_wait(env, from, piece->data, TAIL_PIECE_BYTES, position + copied, &piece->size);
        struct slice bytes = buf_slice(piece);
        if (err || bytes.n == 0) break;
        err = env_pwritev(env, to, &bytes, 1, copied);
    }
    if (!err) err = env_commit_wait(env, &to, 1, NULL, 0);
    env_file_unref(to);
    buf_unref(piece);
    return err;
}

/* Opens the file of the segment in which the damage lies, if it has bytes behind the good ones. */
static enum err open_damaged_tail(struct plog *log, const struct segment *segment, struct env_file **file)
{
    int64_t size = 0;
    char *path = segment_path(log->directory, segment->base_offset, ".log");
    enum err err = env_open(log->shared->env, path, ENV_OPEN_READ, file);
    mem_free(path);
    if (!err) err = env_file_size(*file, &size);
    if (!err && size > segment->size) return ERR_OK;
    env_file_unref(*file);
    *file = NULL;
    return err;
}

/* Goes from header to header, as `skiff set-aside` does. A rotten offset or epoch matches no log, so the directory then stays. */
static enum err find_last_batch(struct env *env, const char *directory, int64_t base_offset, int64_t position, struct aside_refill *refill)
{
    struct env_file *file = NULL;
    int64_t file_size = 0;
    char *path = segment_path(directory, base_offset, ".log");
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    if (!err) err = env_file_size(file, &file_size);
    for (size_t size = 0, got = 0; !err; position += (int64_t)size) {
        uint8_t header[RECORD_BATCH_HEADER];
        struct record_batch batch;
        size_t parsed_size = 0;
        err = env_pread_wait(env, file, header, sizeof header, position, &got);
        if (err || record_batch_peek_size(slice_make(header, got), &size) != ERR_OK || position + (int64_t)size > file_size) break;
        if (record_batch_parse_header(slice_make(header, got), &batch, &parsed_size) == ERR_OK && batch.base_offset >= refill->end)
            note_last_batch(refill, &batch);
    }
    env_file_unref(file);
    mem_free(path);
    return err;
}

/* The last one first, so that a crash leaves a log without new gaps. */
static enum err move_later_segments(struct plog *log, uint32_t first, const char *directory)
{
    enum err err = ERR_OK;
    for (uint32_t i = log->segment_count; !err && i-- > first;) {
        if (log->segments[i]->size == 0) continue;
        char *from = segment_path(log->directory, log->segments[i]->base_offset, ".log");
        char *to = segment_path(directory, log->segments[i]->base_offset, ".log");
        err = removal_rename(removal_without_loss(log->shared->env), from, to);
        mem_free(from);
        mem_free(to);
    }
    return err;
}

static enum err set_cut_aside(struct plog *log, const struct plog_damage_cut *cut, const char *name)
{
    struct env *env = log->shared->env;
    char directory[PATH_BYTES_MAX];
    struct env_file *tail = NULL;
    bool has_later = false;
    if ((size_t)snprintf(directory, sizeof directory, "%s/%s", log->log_dir, name) >= sizeof directory) return ERR_LIMIT;
    for (uint32_t i = cut->kept_count; i < log->segment_count; i++) has_later |= log->segments[i]->size > 0;
    const struct segment *damaged = cut->is_in_segment ? log->segments[cut->kept_count - 1] : NULL;
    enum err err = damaged ? open_damaged_tail(log, damaged, &tail) : ERR_OK;
    if (err || (!tail && !has_later)) return err;
    struct aside_notes notes = {.log_name = log->name,
                                .cause = "Recovery has cut them off behind damage.",
                                .first = cut->end,
                                .refill = {plog_topic_id(log), plog_partition(log), cut->last_epoch, .committed_end = cut->committed_end}};
    for (uint32_t i = log->segment_count; !err && notes.refill.end == 0 && i-- > cut->kept_count;)
        err = find_last_batch(env, log->directory, log->segments[i]->base_offset, 0, &notes.refill);
    if (!err && tail && notes.refill.end == 0)
        err = find_last_batch(env, log->directory, damaged->base_offset, damaged->size, &notes.refill);
    if (!err) err = create_with_notes(env, directory, &notes);
    if (!err && tail) {
        char *path = segment_path(directory, cut->end, PLOG_ASIDE_DAMAGED);
        err = copy_tail_wait(env, tail, damaged->size, path);
        mem_free(path);
    }
    env_file_unref(tail);
    const char *directories[] = {log->log_dir, directory, log->directory};
    if (!err) err = env_commit_wait(env, NULL, 0, directories, 2);
    err = remove_if_no_space(env, log->log_dir, name, err);
    if (!err) err = move_later_segments(log, cut->kept_count, directory);
    return err ? err : env_commit_wait(env, NULL, 0, directories + 1, 2);
}

char *plog_aside_name(const char *log_name, uint64_t seed)
{
    return plog_marked_name(log_name, seed, map_hash(seed, slice_str(log_name)), "stray");
}

enum err plog_aside_behind_damage(struct plog *log, const struct plog_damage_cut *cut, uint64_t seed)
{
    char *name = plog_aside_name(log->name, seed);
    enum err err = set_cut_aside(log, cut, name);
    mem_free(name);
    return err;
}

/* ---- a second log of the same replica ---- */

struct segment_search {
    int64_t below, found; /* base offsets */
};

static void note_searched_segment(void *context, const char *name, bool is_directory)
{
    struct segment_search *search = context;
    int64_t base = 0;
    if (!is_directory && str_ends_with(name, ".log") && str_parse_i64(slice_make(name, strcspn(name, ".")), &base) && base < search->below)
        search->found = max_i64(search->found, base);
}

/* The last field of the segment's offset index, or 0. It only shortens a search. */
static int64_t read_last_indexed_position(struct env *env, const char *directory, int64_t base_offset)
{
    struct env_file *file = NULL;
    uint8_t field[4] = {0};
    int64_t size = 0;
    size_t got = 0;
    char *path = segment_path(directory, base_offset, ".index");
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    if (!err) err = env_file_size(file, &size);
    if (!err && size >= (int64_t)sizeof field) err = env_pread_wait(env, file, field, sizeof field, size - (int64_t)sizeof field, &got);
    env_file_unref(file);
    mem_free(path);
    return err ? 0 : (int64_t)big_endian_load(field, sizeof field);
}

bool plog_continues_directory(const struct plog *log, const char *directory)
{
    struct env *env = log->shared->env;
    struct aside_refill last = {0};
    for (struct segment_search search = {.found = INT64_MAX}; last.end == 0;) {
        search = (struct segment_search){.below = search.found, .found = -1};
        if (env_list(env, directory, note_searched_segment, &search) != ERR_OK) return false;
        if (search.found < 0) return true;
        enum err err = find_last_batch(env, directory, search.found, read_last_indexed_position(env, directory, search.found), &last);
        if (!err && last.end == 0) err = find_last_batch(env, directory, search.found, 0, &last);
        if (err) return false;
    }
    return last.end <= plog_recorded_start(log) || (last.end <= plog_end(log) && plog_epoch_at(log, last.end - 1) == last.end_epoch);
}

/* ---- journal entries ---- */

/* The frame's checksum covers the batch, which was valid when it was appended. */
static struct record_batch first_batch_of_entry(const struct journal_entry *entry)
{
    struct record_batch batch;
    enum err err = record_batch_parse(entry->batches, &batch);
    ASSERT(err == ERR_OK);
    return batch;
}

static enum err write_entries_wait(struct env *env, const char *path, const struct journal_entry *entries, size_t count)
{
    struct env_file *file = NULL;
    int64_t position = 0;
    enum err err = env_open(env, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file);
    for (size_t i = 0; !err && i < count; i++) {
        err = env_pwritev(env, file, &entries[i].batches, 1, position);
        position += (int64_t)entries[i].batches.n;
    }
    if (!err) err = env_commit_wait(env, &file, 1, NULL, 0);
    env_file_unref(file);
    return err;
}

/* Leaves out the entries whose offsets were written again after a truncation. Returns how many are in `kept`. */
static size_t keep_current_entries(const struct journal_entry *entries, size_t count, struct journal_entry *kept)
{
    size_t kept_count = 0;
    for (size_t i = 0; i < count; i++) {
        while (kept_count > 0 && kept[kept_count - 1].next_offset > first_batch_of_entry(&entries[i]).base_offset) kept_count--;
        kept[kept_count++] = entries[i];
    }
    return kept_count;
}

enum err plog_aside_entries(struct env *env, const char *log_dir, const char *name, const char *log_name,
                            const struct journal_entry *entries, size_t count)
{
    char directory[PATH_BYTES_MAX];
    ASSERT(count > 0);
    if ((size_t)snprintf(directory, sizeof directory, "%s/%s", log_dir, name) >= sizeof directory) return ERR_LIMIT;
    struct journal_entry *kept = mem_calloc(count, sizeof *kept);
    count = keep_current_entries(entries, count, kept);
    const struct record_batch first = first_batch_of_entry(kept);
    struct aside_notes notes = {.log_name = log_name,
                                .cause = "The journal had them, and recovery could not write them to their log.",
                                .first = first.base_offset,
                                .refill = {kept->topic_id, kept->partition, .last_epoch = first.partition_leader_epoch}};
    struct record_batch batch;
    for (struct slice left = kept[count - 1].batches; record_batch_parse(left, &batch) == ERR_OK;) {
        note_last_batch(&notes.refill, &batch);
        left = slice_make(left.p + record_batch_size(&batch), left.n - record_batch_size(&batch));
    }
    char *path = segment_path(directory, first.base_offset, ".log");
    enum err err = create_with_notes(env, directory, &notes);
    if (!err) err = write_entries_wait(env, path, kept, count);
    if (!err) err = env_commit_wait(env, NULL, 0, (const char *[]){log_dir, directory}, 2);
    mem_free(path);
    mem_free(kept);
    return remove_if_no_space(env, log_dir, name, err);
}
