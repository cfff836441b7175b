/* Repairs segment files after a failed write-back, from the journal. See disks.h.
 *
 * The kernel may have thrown away any page of these files that was not yet written. If the journal and the memory together have all those
 * bytes, they are written once more and read back, and the directory stays online. There is one attempt. If it fails, the directory goes
 * offline with its journal unreleased, and the next start writes the records.
 *
 * The failed round counts as under way until the end: no other commit touches the files, no sweep ends, and log.flush.stall.ms holds. */
#include "broker/storage/disks/disks_internal.h"
#include "common/mem.h"

/* One operation is under way at a time, and owns this struct if the process ends meanwhile. */
struct disk_repair {
    struct log_dir *dir;
    struct env_op op;
    struct journal_copy copy;
    size_t got;
    size_t count, rewritten;
    struct plog_repair logs[]; /* in the order of dir->journal.writing_back */
};

void disk_repair_free(struct disk_repair *repair)
{
    if (!repair) return;
    for (size_t i = 0; i < repair->count; i++) buf_unref(repair->logs[i].bytes);
    journal_copy_deinit(&repair->copy);
    mem_free(repair);
}

static void on_repair_dropped(struct env_op *op) { disk_repair_free(CONTAINER_OF(op, struct disk_repair, op)); }

static void end_repair(struct disk_repair *repair, enum err err, int64_t now_us)
{
    struct log_dir *dir = repair->dir;
    if (err == ERR_OK) {
        log_line(env_logger(dir->env), LOG_WARN, "log",
                 "log directory %s: a flush of %zu segment files failed. They were repaired from the journal and read back, and nothing is "
                 "lost. The disk may be failing: see the kernel's log",
                 dir->path, repair->count);
        env_mark(dir->env, "a failed write-back was repaired");
        dir->journal.repairs++;
    }
    disk_repair_free(repair);
    log_dir_end_round(dir, err == ERR_OK ? ERR_OK : ERR_IO, now_us);
}

static void rewrite_next_file(struct env_op *op, enum err err, int64_t now_us)
{
    struct disk_repair *repair = CONTAINER_OF(op, struct disk_repair, op);
    if (!repair->dir->is_online) err = ERR_IO;
    if (err != ERR_OK || repair->rewritten == repair->count) {
        end_repair(repair, err, now_us);
        return;
    }
    const struct plog_repair *next = &repair->logs[repair->rewritten++];
    op->done = rewrite_next_file;
    env_rewrite(repair->dir->env, op, next->file, next->bytes, next->at);
}

/* Frames that were written during the read may look damaged. They are not needed. */
static void on_journal_copied(struct env_op *op, enum err err, int64_t now_us)
{
    struct disk_repair *repair = CONTAINER_OF(op, struct disk_repair, op);
    struct journal_contents contents;
    size_t i = 0;
    journal_contents_parse(&contents, slice_make(repair->copy.bytes, repair->got), log_dir_journal_identity(repair->dir));
    LIST_FOR_EACH (&repair->dir->journal.writing_back, node)
        if (!plog_repair_fill(disk_log_to_write_back(node)->log, &repair->logs[i++], &contents)) err = ERR_IO;
    journal_contents_deinit(&contents);
    journal_copy_deinit(&repair->copy);
    rewrite_next_file(op, err, now_us);
}

void log_dir_continue_repair(struct log_dir *dir)
{
    struct disk_repair *repair = dir->journal.waiting_repair;
    if (!repair || dir->journal.is_writing) return;
    dir->journal.waiting_repair = NULL;
    repair->op = (struct env_op){.done = on_journal_copied, .dropped = on_repair_dropped};
    enum err err = journal_copy_init(&repair->copy, dir->env, dir->path);
    if (err == ERR_OK)
        env_pread(dir->env, &repair->op, repair->copy.file, repair->copy.bytes, repair->copy.size, 0, &repair->got);
    else
        end_repair(repair, err, env_now_us(dir->env));
}

bool log_dir_begin_repair(struct log_dir *dir)
{
    if (!dir->is_online || !list_is_empty(&dir->flushing)) return false;
    size_t count = 0;
    LIST_FOR_EACH (&dir->journal.writing_back, node) count++;
    struct disk_repair *repair = mem_alloc(sizeof *repair + count * sizeof *repair->logs);
    repair->dir = dir;
    LIST_FOR_EACH (&dir->journal.writing_back, node)
        repair->count += plog_repair_begin(disk_log_to_write_back(node)->log, &repair->logs[repair->count]);
    if (repair->count < count) {
        disk_repair_free(repair);
        return false;
    }
    dir->journal.waiting_repair = repair;
    log_dir_continue_repair(dir);
    return true;
}
