/* The file skiff.history: which entries of the metadata this broker has applied (common/term_history.h). It survives if only the metadata
 * directory is put back from a copy, and then proves the rollback. A directory works without it, so no failure to write it counts. */
#include "broker/storage/disks/disks_internal.h"
#include "common/mutant.h"
#include "common/term_history.h"

static bool lacks_history(const struct log_dir *dir)
{
    return dir->is_online && dir->history.index < dir->disks->history.index && !MUTANT("log_dirs_forget_metadata");
}

static void on_history_written(struct file_replace *replace, enum err err, int64_t)
{
    struct log_dir *dir = CONTAINER_OF(replace, struct log_dir, history.replace);
    dir->history.is_under_way = false;
    if (err != ERR_OK) return; /* the next checkpoint tries again */
    dir->history.index = dir->history.writing_index;
    if (dir->history.index < dir->disks->history.urgent_index) log_dir_write_history(dir);
}

void log_dir_write_history(struct log_dir *dir)
{
    if (!lacks_history(dir) || dir->history.is_under_way || dir->disks->is_stopped) return;
    dir->history.replace = (struct file_replace){.done = on_history_written};
    dir->history.writing_index = dir->disks->history.index;
    dir->history.is_under_way =
        file_replace_start(&dir->history.replace, dir->env, dir->path, HISTORY_FILE, buf_slice(dir->disks->history.bytes)) == ERR_OK;
}

void log_dir_write_history_wait(struct log_dir *dir)
{
    enum err err = lacks_history(dir) ? file_replace_wait(dir->env, dir->path, HISTORY_FILE, buf_slice(dir->disks->history.bytes)) : ERR_OK;
    if (err != ERR_OK) log_line(env_logger(dir->env), LOG_INFO, "log", "%s/" HISTORY_FILE " stays as it is: %s", dir->path, err_text(err));
}

void disks_note_history(struct disks *disks, const struct term_history *history, bool is_urgent)
{
    struct writer w;
    writer_init(&w, 256);
    term_history_write(history, &w);
    buf_unref(disks->history.bytes);
    disks->history.bytes = writer_take(&w);
    disks->history.index = term_history_last(history).last;
    if (!is_urgent) return;
    disks->history.urgent_index = disks->history.index;
    for (size_t i = 0; i < disks->dir_count; i++) log_dir_write_history(disks->dirs[i]);
}
