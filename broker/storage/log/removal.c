/* See removal.h. */
#include "broker/storage/log/removal.h"

#include "common/assert.h"
#include "common/metrics.h"
#include "common/store.h"

#include <stdio.h>

#define BASE_OFFSET_DIGITS 20

enum removal_cover { COVERS_ALL, COVERS_BELOW, COVERS_FROM };

static const struct removal_rule {
    const char *label, *text;
    enum removal_cover covers;
} removal_rules[REMOVE_REASONS] = {
#define REMOVAL_REASON(id, label, covers, text) [REMOVE_##id] = {label, text, COVERS_##covers},
#include "broker/storage/log/removal.def"
#undef REMOVAL_REASON
};

/* ---- permits ---- */

bool removal_is_covered(struct removal_cause cause, const struct removal_range *range)
{
    switch (removal_rules[cause.reason].covers) {
    case COVERS_ALL: return cause.reason != REMOVE_NO_REASON;
    case COVERS_BELOW: return range && range->end <= cause.offset;
    case COVERS_FROM: return range && range->first >= cause.offset;
    }
    UNREACHABLE();
}

static void log_removal(struct env *env, struct removal_cause cause, const char *what, const struct removal_range *range)
{
    const struct removal_rule *rule = &removal_rules[cause.reason];
    char offsets[96] = "", evidence[24] = "";
    if (range && range->first < range->end)
        (void)snprintf(offsets, sizeof offsets, "offsets %lld to %lld (%lld bytes) of ", (long long)range->first, (long long)range->end - 1,
                       (long long)range->bytes);
    if (rule->covers != COVERS_ALL) (void)snprintf(evidence, sizeof evidence, " %lld", (long long)cause.offset);
    log_line(env_logger(env), LOG_INFO, "log", "removing %s%s: %s%s", offsets, what, rule->text, evidence);
}

struct removal_permit removal_permit(struct env *env, struct removal_counts *counts, struct removal_cause cause, const char *what,
                                     const struct removal_range *range)
{
    if (range && range->bytes == 0) return removal_without_loss(env);
    ASSERT(removal_is_covered(cause, range));
    if (!cause.has_own_line) log_removal(env, cause, what, range);
    return (struct removal_permit){.env = env, .count = &counts->files[cause.reason]};
}

void removal_count(struct removal_permit permit)
{
    if (permit.count) ++*permit.count;
}

/* ---- files and objects ---- */

static bool is_segment_file_with(const char *path, const char *suffix)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    return strspn(name, "0123456789") == BASE_OFFSET_DIGITS && strcmp(name + BASE_OFFSET_DIGITS, suffix) == 0;
}

bool removal_is_record_file(const char *path)
{
    return is_segment_file_with(path, ".log") || is_segment_file_with(path, ".log.swap") || is_segment_file_with(path, ".log.deleted") ||
           is_segment_file_with(path, ".damaged");
}

enum err removal_unlink(struct removal_permit permit, const char *path)
{
    enum err err = env_unlink(permit.env, path);
    if (!err && removal_is_record_file(path)) removal_count(permit);
    return err;
}

/* A file that is renamed to .deleted counts when it is unlinked. */
enum err removal_rename(struct removal_permit permit, const char *from, const char *to)
{
    enum err err = env_rename(permit.env, from, to);
    if (!err && is_segment_file_with(to, ".log")) removal_count(permit);
    return err;
}

enum err removal_truncate(struct removal_permit permit, struct env_file *file, int64_t size)
{
    enum err err = env_truncate(permit.env, file, size);
    if (!err) removal_count(permit);
    return err;
}

void removal_prepare_delete(struct removal_permit permit, struct store_call *call)
{
    ASSERT(permit.count != NULL);
    call->verb = STORE_DELETE;
}

/* No assertion, because some names come from the listing of a directory. */
static bool refuses_record_file(struct env *env, const char *path)
{
    if (!removal_is_record_file(path)) return false;
    log_line(env_logger(env), LOG_ERROR, "log", "%s may hold records, and is left as it is", path);
    return true;
}

enum err removal_unlink_other(struct env *env, const char *path)
{
    return refuses_record_file(env, path) ? ERR_INVALID : env_unlink(env, path);
}

enum err removal_rename_other(struct env *env, const char *from, const char *to)
{
    return refuses_record_file(env, from) || refuses_record_file(env, to) ? ERR_INVALID : env_rename(env, from, to);
}

/* ---- counts ---- */

void removal_add_counts(struct removal_counts *sum, const struct removal_counts *counts)
{
    for (size_t i = 0; i < REMOVE_REASONS; i++) sum->files[i] += counts->files[i];
}

void removal_measure(const struct removal_counts *counts, struct metrics *metrics)
{
    for (size_t i = REMOVE_NO_REASON + 1; i < REMOVE_REASONS; i++)
        metrics_put_one(metrics, METRIC_REMOVED_FILES, removal_rules[i].label, (double)counts->files[i]);
}
