/* The journal of a log directory at the start and the end of a process. It counts only while meta.properties has its id:
 *
 *   1. If there is an id, the last process did not stop cleanly. The journal is read, and recovery gives each log what it lacks.
 *
 *   2. meta.properties is written without the id.
 *
 *   3. A journal with a new id is begun in the same file.
 *
 *   4. The id is written with the broker epoch (disk_epoch.c). From then on the journal takes records.
 *
 *   5. A clean stop writes back all logs, and takes the id out.
 *
 * A release without a journal drops the id when it writes its broker epoch, which it does before it changes a log. */
#include "broker/storage/disks/disks_internal.h"
#include "common/checked.h"

#include <stdio.h>

#define JOURNAL_DEFAULT_BYTES ((int64_t)32 << 20)
#define JOURNAL_DEFAULT_SHARE 64 /* on a small file system the default is this part of it */
#define SLOW_DISK_CHECKS      3
#define NEW_JOURNAL_FLUSHES   3  /* the first frame of a new file takes about as long as so many later ones */

struct journal_identity log_dir_journal_identity(const struct log_dir *dir)
{
    return (struct journal_identity){.directory_id = dir->meta.directory_id, .journal_id = dir->meta.journal_id};
}

/* Nobody can tell which logs lack records. Without its epoch the directory proves nothing to the controller. */
static void give_up_claims(struct log_dir *dir, const char *what)
{
    log_line(env_logger(dir->env), LOG_ERROR, "log",
             "%s/" JOURNAL_FILE " is %s, and the last stop was not clean: the logs there may lack records of the seconds before it. This "
             "broker leaves the in-sync replicas, and their leaders refill it",
             dir->path, what);
    env_mark(dir->env, "recovery found a damaged journal");
    dir->meta.broker_epoch = -1;
}

static void tell_bad_journal_end(const struct log_dir *dir)
{
    log_line(env_logger(dir->env), LOG_WARN, "log",
             "the last write to %s/" JOURNAL_FILE " has a wrong checksum, and is skipped. Usually a crash has interrupted it, and its "
             "records were never acknowledged. If the disk has corrupted it instead, its records may be lost on this node: check the disk",
             dir->path);
    env_mark(dir->env, "recovery skipped the last frame of a journal");
}

/* A journal with another directory's id has outlived its meta.properties. Nothing tells whether the logs have changed since, so its
 * records are not written to them. One that cannot be read stops no start: usually it has been retired. */
static enum err rescue_unnamed_journal(struct log_dir *dir, struct journal_copy *copy, char *reason, size_t reason_size)
{
    struct journal_identity identity;
    struct journal_contents contents;
    size_t got = 0;
    if (dir->was_clean || journal_copy_init(copy, dir->env, dir->path) != ERR_OK) return ERR_OK;
    enum err err = env_pread_wait(dir->env, copy->file, copy->bytes, min_size(copy->size, ENV_BLOCK), 0, &got);
    if (err || !journal_read_identity(slice_make(copy->bytes, got), &identity)) return ERR_OK;
    if (uuid_equal(identity.directory_id, dir->meta.directory_id)) return ERR_OK;
    err = env_pread_wait(dir->env, copy->file, copy->bytes, copy->size, 0, &got);
    journal_contents_parse(&contents, slice_make(copy->bytes, err ? 0 : got), identity);
    if (!err) err = log_dir_set_journal_aside(dir, &contents);
    journal_contents_deinit(&contents);
    if (err)
        (void)snprintf(reason, reason_size,
                       "%s/" JOURNAL_FILE " is older than meta.properties, and its records cannot be set aside: %s. To start without them, "
                       "move it away",
                       dir->path, err_text(err));
    return err;
}

enum err log_dir_read_journal(struct log_dir *dir, struct journal_copy *copy, struct journal_contents *contents, char *reason,
                              size_t reason_size)
{
    size_t got = 0;
    if (uuid_is_zero(dir->meta.journal_id)) return rescue_unnamed_journal(dir, copy, reason, reason_size);
    enum err err = journal_copy_init(copy, dir->env, dir->path);
    if (err == ERR_NOT_FOUND) {
        contents->is_damaged = true;
        give_up_claims(dir, "missing");
        return ERR_OK;
    }
    if (err == ERR_OK) err = env_pread_wait(dir->env, copy->file, copy->bytes, copy->size, 0, &got);
    if (err != ERR_OK) {
        (void)snprintf(reason, reason_size,
                       "%s/" JOURNAL_FILE
                       " cannot be read: %s. It may have the only copy of the newest records. To start without them, move "
                       "it away",
                       dir->path, err_text(err));
        return err;
    }
    journal_contents_parse(contents, slice_make(copy->bytes, got), log_dir_journal_identity(dir));
    if (contents->is_damaged) give_up_claims(dir, "damaged or from another time");
    if (contents->has_bad_end) tell_bad_journal_end(dir);
    return ERR_OK;
}

enum err log_dir_retire_journal(struct log_dir *dir)
{
    struct uuid id = dir->meta.journal_id;
    dir->journal.is_in_use = false;
    if (uuid_is_zero(id)) return ERR_OK;
    dir->meta.journal_id = UUID_ZERO;
    enum err err = log_dir_write_meta_wait(dir);
    if (err == ERR_NO_SPACE && log_dir_free_kept_space(dir)) err = log_dir_write_meta_wait(dir);
    if (err != ERR_OK) dir->meta.journal_id = id;
    return err;
}

static int64_t wanted_journal_bytes(const struct log_dir *dir)
{
    int64_t bytes = dir->disks->options.journal_bytes, free_bytes = 0, total_bytes = 0;
    if (bytes == 0) return 0;
    if (bytes < 0) {
        bool is_known = env_space(dir->env, dir->path, &free_bytes, &total_bytes) == ERR_OK && total_bytes > 0;
        bytes = is_known ? min_i64(JOURNAL_DEFAULT_BYTES, total_bytes / JOURNAL_DEFAULT_SHARE) : JOURNAL_DEFAULT_BYTES;
    }
    return max_i64(bytes, JOURNAL_BYTES_MIN);
}

/* A fast disk may have been busy for a moment. Until its next frame it would be treated as a slow one. */
static enum err confirm_slow_disk(struct log_dir *dir)
{
    struct log_dir_journal *journal = &dir->journal;
    enum err err = ERR_OK;
    for (int i = 0; err == ERR_OK && i < SLOW_DISK_CHECKS && disk_speed_is_slow(&journal->speed); i++) {
        int64_t began_ns = env_clock_ns(dir->env);
        err = journal_repeat_first_frame(journal->ring);
        journal->speed = disk_speed_guess(min_i64(journal->speed.flush_us, (env_clock_ns(dir->env) - began_ns) / 1000));
    }
    return err;
}

static enum err create_dir_journal(struct log_dir *dir, int64_t bytes)
{
    struct journal_identity identity = {.directory_id = dir->meta.directory_id, .journal_id = env_random_uuid(dir->env)};
    int64_t began_ns = env_clock_ns(dir->env);
    enum err err = journal_create(dir->env, dir->path, identity, bytes, &dir->journal.ring);
    if (err == ERR_OK) {
        int64_t took_us = (env_clock_ns(dir->env) - began_ns) / 1000;
        dir->journal.speed = disk_speed_guess(journal_is_unprepared(dir->journal.ring) ? took_us / NEW_JOURNAL_FLUSHES : took_us);
        err = confirm_slow_disk(dir);
    }
    if (err == ERR_OK) {
        dir->journal.id = identity.journal_id;
        return ERR_OK;
    }
    journal_destroy(dir->journal.ring);
    dir->journal.ring = NULL;
    enum err removed = journal_remove(dir->env, dir->path); /* it may have taken the last free bytes */
    return removed != ERR_OK ? removed : err;
}

enum err log_dir_begin_journal(struct log_dir *dir, char *reason, size_t reason_size)
{
    int64_t bytes = wanted_journal_bytes(dir);
    enum err err = log_dir_retire_journal(dir);
    if (err == ERR_OK) err = bytes > 0 ? create_dir_journal(dir, bytes) : journal_remove(dir->env, dir->path);
    if (err == ERR_NO_SPACE && bytes > 0)
        log_line(
            env_logger(dir->env), LOG_WARN, "log",
            "log directory %s has no space to begin its journal of %lld bytes (log.journal.bytes). Each partition is flushed separately"
            ", which is as safe but slower. Free some space and restart this node",
            dir->path, (long long)bytes);
    if (err == ERR_OK || err == ERR_NO_SPACE) return ERR_OK;
    (void)snprintf(reason, reason_size, "%s/" JOURNAL_FILE " cannot be created: %s. With log.journal.bytes=0 the node needs none",
                   dir->path, err_text(err));
    return err;
}
