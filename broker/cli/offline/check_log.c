/* `skiff check-log`: reads every batch of a log directory or a partition, reports what is wrong, and on request makes indexes again.
 * This file has the command line, and the state of the log directories that it names: in use, crashed, or stopped cleanly. */
#include "broker/cli/command/cli.h"
#include "broker/cli/offline/audit_internal.h"
#include "broker/storage/log/log.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/hidden_name.h"
#include "common/map.h"
#include "common/mutant.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define STATUS_UNSETTLED 3

/* A log directory, and those of its partitions that are to be checked. */
struct audited_dir {
    struct arena *arena;
    const char *path;
    const char **partitions; /* paths, and NULL */
    int lock;                /* a descriptor, or -1 */
    bool has_meta, is_skiffs, has_journal, is_clean, is_in_use;
    bool is_named; /* on the command line, and not just one of its partitions */
};

/* ---- what to check ---- */

static bool has_audited_file(const struct audited_dir *dir, const char *name)
{
    return access(audit_join(dir->arena, dir->path, name), F_OK) == 0;
}

static const char *last_name_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

/* If the partition's directory is a link, its log directory is the one with the link. */
static void find_dir_of_partition(struct audited_dir *dir, const char *path)
{
    dir->partitions = arena_calloc(dir->arena, 2, sizeof *dir->partitions);
    dir->partitions[0] = path;
    int size = (int)(last_name_of(path) - path);
    dir->path = size > 1 ? (const char *)arena_printf(dir->arena, "%.*s", size - 1, path).p : size ? "/" : ".";
    if (!has_audited_file(dir, CHECKPOINT_META)) dir->path = audit_join(dir->arena, path, "..");
}

/* Leaves out directories that are being deleted or were set aside, and the metadata log. */
static void find_partitions_of_dir(struct audited_dir *dir, const char **names)
{
    size_t count = 0;
    dir->is_named = true;
    for (dir->partitions = names; *names; names++) {
        struct slice topic;
        struct stat status;
        int32_t index = 0;
        if (!plog_parse_name(slice_str(*names), &topic, &index) || slice_equal_str(topic, "__cluster_metadata")) continue;
        const char *path = audit_join(dir->arena, dir->path, *names);
        if (stat(path, &status) != 0 || S_ISDIR(status.st_mode)) dir->partitions[count++] = path;
    }
    dir->partitions[count] = NULL;
}

static bool find_audited_dir(struct audit *audit, struct arena *arena, const char *word, struct audited_dir *dir)
{
    const char **names = NULL;
    size_t size = strlen(word);
    while (size > 1 && word[size - 1] == '/') size--;
    *dir = (struct audited_dir){.arena = arena, .path = (const char *)arena_printf(arena, "%.*s", (int)size, word).p, .lock = -1};
    int error = audit_list(arena, dir->path, &names);
    if (!error && audit_partition_bytes(dir->path) >= 0)
        find_dir_of_partition(dir, dir->path);
    else
        find_partitions_of_dir(dir, names);
    dir->has_meta = has_audited_file(dir, CHECKPOINT_META);
    if (error || (!dir->has_meta && !dir->partitions[0])) {
        cli_note(audit->command, "%s: %s; name an entry of log.dirs, or a directory TOPIC-PARTITION in it", word,
                 error ? strerror(error) : "there are no partitions and no segments");
        return false;
    }
    for (const char **path = dir->partitions; *path; path++) {
        audit->total_bytes = saturating_add_i64(audit->total_bytes, max_i64(audit_partition_bytes(*path), 0));
        audit_count_bytes(audit, 0);
    }
    return true;
}

/* ---- the state of a log directory ---- */

/* Kafka removes the file when it stops. A new one gets the directory's owner, or the node could not open it. */
static int open_audited_lock(const struct audited_dir *dir, bool will_write)
{
    struct stat status;
    const char *path = audit_join(dir->arena, dir->path, ".lock");
    int fd = open(path, (will_write ? O_RDWR : O_RDONLY) | O_CLOEXEC | O_NONBLOCK);
    if (fd >= 0 || errno != ENOENT || !will_write || !dir->has_meta) return fd;
    fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
    if (fd >= 0 && geteuid() == 0 && stat(dir->path, &status) == 0 && fchown(fd, status.st_uid, status.st_gid) != 0) (void)unlink(path);
    return fd;
}

/* Skiff locks with flock() and Kafka with fcntl(), and on a local disk neither sees the other. Only a run that writes keeps the locks, so
 * that a mere check does not keep a node from starting. Returns 0 or an errno. */
static int lock_audited_dir(struct audited_dir *dir, bool will_write)
{
    struct flock wanted = {.l_type = F_WRLCK, .l_whence = SEEK_SET}, found = wanted;
    dir->lock = open_audited_lock(dir, will_write);
    if (dir->lock < 0) return errno == ENOENT ? 0 : errno;
    if (fcntl(dir->lock, F_GETLK, &found) != 0) return errno;
    if (found.l_type != F_UNLCK) return EWOULDBLOCK;
    if (flock(dir->lock, (will_write ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0) return errno;
    if (will_write)
        (void)fcntl(dir->lock, F_SETLK, &wanted); /* fails on NFS, where the first lock counts for both */
    else
        (void)flock(dir->lock, LOCK_UN);
    return 0;
}

/* Partitions outside a log directory are copies, and count as final. */
static void read_audited_meta(struct audit *audit, struct audited_dir *dir)
{
    struct slice text;
    struct log_dir_meta meta;
    const char *path = audit_join(dir->arena, dir->path, CHECKPOINT_META);
    if (audit_read(dir->arena, path, &text) == 0 && log_dir_meta_parse(&meta, text)) {
        dir->has_journal = !uuid_is_zero(meta.journal_id);
        dir->is_skiffs = dir->has_journal || meta.broker_epoch >= 0;
    } else if (dir->has_meta) {
        audit_report(audit, AUDIT_DAMAGE, audit_whole(path), "it cannot be read as version 1, so Skiff does not start with this directory");
    }
    dir->is_clean = !dir->is_in_use && !dir->has_journal && (!dir->has_meta || has_audited_file(dir, CHECKPOINT_CLEAN_SHUTDOWN));
}

static const char *why_unsettled(const struct audited_dir *dir)
{
    if (dir->is_in_use) return "a running node holds it, and changes its files: stop the node first";
    if (dir->has_journal)
        return "its node has crashed, and " JOURNAL_FILE " may have records that the segments lack: start and stop the node first";
    return "its node was not stopped cleanly, so the ends of the logs are not recovered: start and stop the node first";
}

/* Returns false if the directory must be left alone. */
static bool enter_audited_dir(struct audit *audit, struct audited_dir *dir)
{
    int error = lock_audited_dir(dir, audit->wants_rebuild);
    dir->is_in_use = error == EWOULDBLOCK;
    read_audited_meta(audit, dir);
    if (audit->wants_rebuild && error && !dir->is_in_use)
        cli_note(audit->command, "nothing is rebuilt in %s: cannot lock its file .lock: %s", dir->path, strerror(error));
    else if (audit->wants_rebuild && !dir->is_clean)
        cli_note(audit->command, "nothing is rebuilt in %s: %s", dir->path, why_unsettled(dir));
    else if (!dir->is_clean)
        audit_report(audit, AUDIT_UNSETTLED, audit_whole(dir->path), "%s", why_unsettled(dir));
    return !audit->wants_rebuild || (!error && dir->is_clean);
}

/* ---- checkpoints ---- */

struct audited_offset {
    const char *name; /* TOPIC-PARTITION */
    int64_t offset;
    int32_t partition;
    bool is_hidden;
};

struct audited_checkpoint {
    struct arena *arena;
    struct map offsets; /* struct audited_offset by name */
};

static void note_audited_offset(void *context, struct slice topic, int32_t partition, int64_t offset)
{
    struct audited_checkpoint *checkpoint = context;
    struct slice name = arena_printf(checkpoint->arena, "%.*s-%d", SLICE_ARG(topic), partition);
    struct audited_offset *value = arena_alloc(checkpoint->arena, sizeof *value);
    *value = (struct audited_offset){(const char *)name.p, offset, partition, hidden_name_is(topic)};
    if (!map_get(&checkpoint->offsets, name)) map_put(&checkpoint->offsets, name, value);
}

static struct map read_audited_checkpoint(struct audit *audit, const struct audited_dir *dir, const char *name)
{
    struct audited_checkpoint checkpoint = {.arena = dir->arena};
    struct slice text;
    const char *path = audit_join(dir->arena, dir->path, name);
    map_init(&checkpoint.offsets, 0);
    int error = audit_read(dir->arena, path, &text);
    if (error ? error != ENOENT : text.n > 0 && !offset_checkpoint_parse(text, note_audited_offset, &checkpoint))
        audit_report(audit, AUDIT_DAMAGE, audit_whole(path), "%s", error ? strerror(error) : "it is no list of partitions and offsets");
    return checkpoint.offsets;
}

static int64_t audited_offset_of(const struct map *offsets, const char *path)
{
    const struct audited_offset *entry = map_get(offsets, slice_str(last_name_of(path)));
    return entry ? entry->offset : 0;
}

/* While a topic is being deleted or undeleted, the checkpoints list each of its logs under both names. */
static bool is_there_under_other_name(const struct audited_dir *dir, const struct map *recovery_points, const struct audited_offset *point)
{
    MAP_FOR_EACH (recovery_points, const struct audited_offset, other)
        if (other->is_hidden != point->is_hidden && other->partition == point->partition && other->offset == point->offset &&
            has_audited_file(dir, other->name))
            return true;
    return false;
}

/* After a clean stop of Skiff, the checkpoints list no log that was deleted or has moved. */
static void audit_missing_partitions(struct audit *audit, const struct audited_dir *dir, const struct map *recovery_points)
{
    if (!dir->is_named || !dir->is_clean || !dir->is_skiffs) return;
    MAP_FOR_EACH (recovery_points, const struct audited_offset, point)
        if (point->offset > 0 && !has_audited_file(dir, point->name) && !is_there_under_other_name(dir, recovery_points, point))
            audit_report(audit, AUDIT_DAMAGE, audit_whole(audit_join(dir->arena, dir->path, point->name)),
                         "it is missing, but everything below offset %lld had been flushed", (long long)point->offset);
}

/* ---- the command ---- */

static void audit_partitions(struct audit *audit, const struct audited_dir *dir)
{
    struct map points = read_audited_checkpoint(audit, dir, CHECKPOINT_RECOVERY_POINT);
    struct map starts = read_audited_checkpoint(audit, dir, CHECKPOINT_LOG_START);
    struct map watermarks = read_audited_checkpoint(audit, dir, CHECKPOINT_HIGH_WATERMARK);
    for (const char **path = dir->partitions; *path; path++)
        audit_partition(&(struct audit_partition){.audit = audit,
                                                  .path = *path,
                                                  .is_clean = dir->is_clean,
                                                  .is_in_use = dir->is_in_use,
                                                  .is_skiffs = dir->is_skiffs,
                                                  .recovery_point = audited_offset_of(&points, *path),
                                                  .high_watermark = audited_offset_of(&watermarks, *path),
                                                  .log_start = audited_offset_of(&starts, *path)});
    audit_missing_partitions(audit, dir, &points);
    map_deinit(&points);
    map_deinit(&starts);
    map_deinit(&watermarks);
}

/* The folder of each further shard is a log directory of its own. Returns how many directories the word stands for. */
static size_t find_with_shards(struct audit *audit, struct arena *arena, const char *word, struct audited_dir dirs[static SHARDS_MAX])
{
    char folder[PATH_BYTES_MAX];
    size_t count = 1;
    audit->has_failed |= !find_audited_dir(audit, arena, word, &dirs[0]);
    for (uint32_t shard = 1; shard < SHARDS_MAX; shard++)
        if (access(audit_join(arena, shard_folder(word, shard, folder), CHECKPOINT_META), F_OK) == 0)
            audit->has_failed |= !find_audited_dir(audit, arena, folder, &dirs[count++]);
    return count;
}

static void audit_named_dirs(struct audit *audit, struct arena *arena)
{
    size_t count = 0;
    struct audited_dir *dirs = arena_calloc(arena, audit->command->word_count, SHARDS_MAX * sizeof *dirs);
    for (size_t i = 0; i < audit->command->word_count; i++) count += find_with_shards(audit, arena, audit->command->words[i], dirs + count);
    if (audit->has_failed) return;
    for (size_t i = 0; i < count; i++) {
        if (enter_audited_dir(audit, &dirs[i]))
            audit_partitions(audit, &dirs[i]);
        else
            audit->has_failed = true;
        if (dirs[i].lock >= 0) (void)close(dirs[i].lock);
    }
}

static int run_check_log(struct audit *audit)
{
    if (audit->command->word_count == 0) return cli_misused(audit->command, "name a log directory, or the directory of a partition");
    LOCAL_ARENA(arena, SIZE_MAX);
    audit_named_dirs(audit, &arena);
    progress_end(audit->progress);
    if (!audit->has_failed || audit->partitions > 0) audit_summarize(audit);
    if (fflush(stdout) != 0 || ferror(stdout)) return cli_failed(audit->command, "cannot write the output: %s", strerror(errno));
    if (audit->has_failed || audit->findings[AUDIT_DAMAGE]) return CLI_FAILED;
    if (audit->findings[AUDIT_INDEX] && !MUTANT("cli_check_log_passes_bad_index")) return CLI_FAILED;
    return audit->findings[AUDIT_UNSETTLED] ? STATUS_UNSETTLED : CLI_OK;
}

int command_check_log(int argc, char **argv)
{
    struct audit audit = {.index_interval_bytes = plog_config_default.index_interval_bytes};
    const struct cli_option options[] = {
        {"--rebuild-indexes", NULL, "rebuild wrong and missing indexes; the node must be stopped", .flag = &audit.wants_rebuild},
        {"--index-interval-bytes", "N", "bytes between their entries (4096)", .integer = &audit.index_interval_bytes, .max = INT32_MAX,
         .only_with = "--rebuild-indexes"},
        CLI_OPTION_JSON(&audit.is_json),
    };
    struct cli_command command = {
        .name = "check-log",
        .usage = "usage: skiff check-log DIR... [OPTION]...\n\n"
                 "Reads every batch of a log directory or of one partition, and checks CRCs, offsets, epochs and indexes.\n"
                 "It never changes a .log file.\n\n"
                 "Exit status: 0 no faults; 1 faults remain; 2 misuse; 3 no fault so far, but the node runs or must recover.\n",
        .example = "/tmp/kafka-logs\n/tmp/kafka-logs/events-0 --rebuild-indexes",
        .options = options,
        .option_count = ARRAY_COUNT(options),
        .takes_words = true};
    int status = CLI_OK;
    audit.command = &command;
    return cli_parse(&command, argc, argv, &status) ? run_check_log(&audit) : status;
}
