/* How far a log is compacted: five numbers in the name of an empty file in its directory. A rename changes all of them at once, works on a
 * full disk, and a start need not read anything. Kafka ignores the file. */
#include "broker/storage/log/clean_internal.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/str.h"

#include <stdio.h>

#define MARKS_NAME_MAX 128

/* Only a log that has the file has this. */
struct log_marks {
    struct compaction_marks named;
    int64_t allowed_gaps_end;    /* this process has committed it */
    int64_t committing_gaps_end; /* 0: no commit is under way */
    struct plog *log;
    struct env_op op;
};

struct compaction_marks plog_marks(const struct plog *log) { return log->marks ? log->marks->named : (struct compaction_marks){0}; }
int64_t plog_gaps_end(const struct plog *log) { return plog_marks(log).gaps_end; }
int64_t plog_purged_end(const struct plog *log) { return plog_marks(log).purged_end; }
int64_t plog_rewritten_end(const struct plog *log) { return plog_marks(log).rewritten_end; }
int64_t plog_committed_end(const struct plog *log) { return min_i64(plog_rewritten_end(log), plog_gaps_end(log)); }
int64_t plog_allowed_gaps_end(const struct plog *log) { return log->marks ? log->marks->allowed_gaps_end : 0; }

int64_t plog_cleaned_end(const struct plog *log)
{
    return max_i64(min_i64(plog_marks(log).cleaned_end, plog_end(log)), log->segments[0]->base_offset);
}

/* ---- the name ---- */

static void name_marks(struct compaction_marks marks, char name[static MARKS_NAME_MAX])
{
    (void)snprintf(name, MARKS_NAME_MAX, MARKS_PREFIX "%lld-%lld-%lld-%lld-%lld", (long long)marks.gaps_end, (long long)marks.rewritten_end,
                   (long long)marks.cleaned_end, (long long)marks.purged_end, (long long)marks.horizon_ms);
}

static void path_of_marks(const struct plog *log, struct compaction_marks marks, char path[static PATH_BYTES_MAX])
{
    char name[MARKS_NAME_MAX];
    name_marks(marks, name);
    (void)snprintf(path, PATH_BYTES_MAX, "%s/%s", log->directory, name);
}

static void keep_marks(struct plog *log, struct compaction_marks marks)
{
    if (!log->marks) log->marks = mem_alloc(sizeof *log->marks);
    log->marks->named = marks;
}

static bool parse_marks(const char *file_name, struct compaction_marks *out)
{
    struct compaction_marks marks = {0};
    int64_t *numbers[] = {&marks.gaps_end, &marks.rewritten_end, &marks.cleaned_end, &marks.purged_end, &marks.horizon_ms};
    char name[MARKS_NAME_MAX];
    if (strncmp(file_name, MARKS_PREFIX, sizeof MARKS_PREFIX - 1) != 0) return false;
    struct slice rest = slice_str(file_name + sizeof MARKS_PREFIX - 1), part;
    for (size_t i = 0; i < ARRAY_COUNT(numbers); i++)
        if (!str_split(&rest, '-', &part) || !str_parse_i64(part, numbers[i])) return false;
    name_marks(marks, name);
    *out = marks;
    return strcmp(name, file_name) == 0;
}

int64_t plog_gaps_end_of_name(const char *file_name)
{
    struct compaction_marks marks;
    return parse_marks(file_name, &marks) ? marks.gaps_end : 0;
}

void plog_note_marks(struct plog *log, const char *file_name)
{
    struct compaction_marks marks;
    int64_t end = 0;
    if (strncmp(file_name, KAFKA_PREFIX, strlen(KAFKA_PREFIX)) == 0 && str_parse_i64(slice_str(file_name + strlen(KAFKA_PREFIX)), &end))
        log->kafka_end = max_i64(log->kafka_end, end);
    /* A directory that was copied over an older copy of itself has two such files. */
    if (parse_marks(file_name, &marks) && marks.gaps_end >= plog_gaps_end(log)) keep_marks(log, marks);
}

enum err plog_set_marks(struct plog *log, struct compaction_marks marks)
{
    struct env *env = log->shared->env;
    char from[PATH_BYTES_MAX], to[PATH_BYTES_MAX];
    path_of_marks(log, plog_marks(log), from);
    path_of_marks(log, marks, to);
    if (strcmp(from, to) == 0) return ERR_OK;
    enum err err = log->marks ? removal_rename_other(env, from, to) : ERR_NOT_FOUND;
    if (err == ERR_NOT_FOUND) err = file_create_empty(env, to);
    if (!err) keep_marks(log, marks);
    return err;
}

/* ---- logs from Kafka ---- */

enum err plog_mark_as_kafkas(struct env *env, const char *directory, int64_t end, bool is_compacted, const char *old_marks)
{
    char name[MARKS_NAME_MAX], path[PATH_BYTES_MAX], old[PATH_BYTES_MAX];
    (void)snprintf(path, sizeof path, "%s/" KAFKA_PREFIX "%lld", directory, (long long)end);
    enum err err = file_create_empty(env, path);
    if (err || !(is_compacted || old_marks)) return err;
    name_marks((struct compaction_marks){.gaps_end = end}, name);
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    if (!old_marks) return file_create_empty(env, path);
    (void)snprintf(old, sizeof old, "%s/%s", directory, old_marks);
    return removal_rename_other(env, old, path);
}

/* Our own cleaning gives each segment that it passes its last offset back. */
bool plog_may_end_early(const struct plog *log, int64_t base_offset, int64_t next_offset)
{
    int64_t end = max_i64(log->kafka_cleaned_end, min_i64(log->kafka_end, plog_gaps_end(log)));
    return base_offset < end && next_offset > plog_marks(log).cleaned_end;
}

/* ---- changes ---- */

enum err plog_cut_marks(struct plog *log, int64_t end)
{
    struct compaction_marks marks = plog_marks(log);
    marks.rewritten_end = min_i64(marks.rewritten_end, end);
    marks.cleaned_end = min_i64(marks.cleaned_end, end);
    return plog_set_marks(log, marks);
}

enum err plog_recover_marks(struct plog *log, int64_t found_gaps_end)
{
    struct compaction_marks marks = plog_marks(log);
    const char *directory = log->directory;
    if (found_gaps_end <= marks.gaps_end && max_i64(marks.rewritten_end, marks.cleaned_end) <= plog_end(log)) return ERR_OK;
    marks.gaps_end = max_i64(marks.gaps_end, found_gaps_end);
    enum err err = plog_set_marks(log, marks);
    if (!err) err = plog_cut_marks(log, plog_end(log));
    return err ? err : env_commit_wait(log->shared->env, NULL, 0, &directory, 1);
}

static void on_gaps_committed(struct env_op *op, enum err err, int64_t)
{
    struct log_marks *marks = CONTAINER_OF(op, struct log_marks, op);
    if (err)
        plog_fail(marks->log, err);
    else
        marks->allowed_gaps_end = marks->committing_gaps_end;
    marks->committing_gaps_end = 0;
    plog_unref(marks->log);
}

enum err plog_allow_gaps(struct plog *log, int64_t gaps_end, int64_t purged_end)
{
    if (log->is_failed) return ERR_IO;
    if (gaps_end <= plog_allowed_gaps_end(log) || (log->marks && log->marks->committing_gaps_end)) return ERR_OK;
    struct compaction_marks marks = plog_marks(log);
    marks.gaps_end = max_i64(marks.gaps_end, gaps_end);
    marks.purged_end = max_i64(marks.purged_end, purged_end);
    enum err err = plog_ensure_directory(log);
    if (!err) err = plog_set_marks(log, marks);
    if (err) return plog_check(log, err);
    const char *directory = log->directory;
    ASSERT(log->marks != NULL);
    log->marks->committing_gaps_end = gaps_end;
    log->marks->log = log;
    log->marks->op.done = on_gaps_committed;
    plog_ref(log);
    env_commit(log->shared->env, &log->marks->op, NULL, 0, &directory, 1);
    return ERR_OK;
}
