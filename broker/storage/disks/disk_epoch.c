/* The broker epoch in meta.properties, which a node writes to each of its directories before it asks to be unfenced. See disks.h. */
#include "broker/storage/disks/disks_internal.h"

#include <stdio.h>

static void on_meta_written(struct file_replace *replace, enum err err, int64_t now_us);

/* The directory stays online although it has no space for the file. The broker joins the cluster when there is some. */
static void write_epoch_later(struct log_dir *dir)
{
    if (!dir->is_meta_due)
        log_line(env_logger(dir->env), LOG_WARN, "log",
                 "log directory %s has no space for " CHECKPOINT_META
                 ", without which this broker cannot join the cluster. It deletes what "
                 "retention allows, and tries again each second; free some space if that is not enough",
                 dir->path);
    dir->is_meta_due = true;
    log_dir_on_no_space(dir);
}

static void end_epoch_write(struct disks *disks, enum err err, int64_t now_us)
{
    if (err == ERR_OK) disks->epoch_write.err = ERR_OK;
    ASSERT(disks->epoch_write.pending > 0);
    if (--disks->epoch_write.pending == 0) disks->epoch_write.done(disks->epoch_write.user, disks->epoch_write.err, now_us);
}

static void write_meta_in(struct log_dir *dir)
{
    LOCAL_WRITER(w, 256);
    log_dir_meta_write(&dir->meta, &w);
    dir->meta_replace = (struct file_replace){.done = on_meta_written};
    enum err err = dir->is_inventory_due ? ERR_NO_SPACE
                                         : file_replace_start(&dir->meta_replace, dir->env, dir->path, CHECKPOINT_META, writer_slice(&w));
    dir->is_writing_meta = err == ERR_OK;
    if (err != ERR_OK) on_meta_written(&dir->meta_replace, err, env_now_us(dir->env));
}

static void on_meta_written(struct file_replace *replace, enum err err, int64_t now_us)
{
    struct log_dir *dir = CONTAINER_OF(replace, struct log_dir, meta_replace);
    struct disks *disks = dir->disks;
    dir->is_writing_meta = false;
    if (err == ERR_NO_SPACE && dir->is_online) {
        if (log_dir_free_kept_space(dir))
            write_meta_in(dir);
        else
            write_epoch_later(dir);
        return;
    }
    dir->is_meta_due = false;
    dir->journal.is_in_use = err == ERR_OK && dir->journal.ring;
    disks_adapt_journals(disks);
    disks_schedule(disks);
    if (err != ERR_OK) log_dir_fail(dir, "writing " CHECKPOINT_META, err);
    end_epoch_write(disks, err, now_us);
}

void disks_write_epochs_again(struct disks *disks)
{
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        if (!dir->is_meta_due || dir->is_writing_meta) continue;
        if (dir->is_online)
            write_meta_in(dir);
        else
            on_meta_written(&dir->meta_replace, ERR_IO, env_now_us(disks->env)); /* the directory has failed meanwhile */
    }
}

void disks_write_epoch(struct disks *disks, int64_t broker_epoch, const char *cluster_id,
                       void (*done)(void *user, enum err err, int64_t now_us), void *user)
{
    ASSERT(disks->epoch_write.pending == 0);
    /* The answer to a registration can arrive during the stop. The write would name the journal again, after the stop has retired it. */
    if (disks->is_stopped) {
        done(user, ERR_IO, env_now_us(disks->env));
        return;
    }
    disks->has_registered = true;
    disks->epoch_write.done = done;
    disks->epoch_write.user = user;
    disks->epoch_write.err = ERR_IO;
    disks->epoch_write.broker_epoch = broker_epoch;
    disks->epoch_write.pending = 1; /* for this call, so that done() does not come before the end of the loop */
    for (size_t i = 0; i < disks->dir_count; i++) {
        struct log_dir *dir = disks->dirs[i];
        if (!dir->is_online) continue;
        dir->meta.broker_epoch = broker_epoch;
        dir->meta.has_inventory = true;
        dir->has_untold_damage = false;
        dir->meta.journal_id = dir->journal.id;
        (void)snprintf(dir->meta.cluster_id, sizeof dir->meta.cluster_id, "%s", cluster_id);
        disks->epoch_write.pending++;
        write_meta_in(dir);
    }
    end_epoch_write(disks, ERR_IO, env_now_us(disks->env));
}

int64_t disks_epoch_under_way(const struct disks *disks)
{
    return disks->epoch_write.pending > 0 ? disks->epoch_write.broker_epoch : INT64_MAX;
}
