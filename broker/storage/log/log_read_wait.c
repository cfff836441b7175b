/* What a read waits for after ERR_AGAIN: the disk, or an operation of the log. */
#include "broker/storage/log/log_internal.h"

#include "common/assert.h"

static void on_disk_read(struct env_op *op, enum err err, int64_t now_us)
{
    struct plog_disk_read *disk_read = CONTAINER_OF(op, struct plog_disk_read, op);
    env_file_unref(disk_read->file);
    disk_read->file = NULL;
    disk_read->done(disk_read, err, now_us);
}

void plog_fetch_from_disk(struct env *env, struct plog_disk_read *disk_read, struct plog_want *want)
{
    ASSERT(disk_read->done != NULL && want->file != NULL);
    disk_read->op.done = on_disk_read;
    disk_read->file = want->file;
    want->file = NULL;
    list_node_init(&disk_read->node);
    if (want->waiters)
        list_push_back(want->waiters, &disk_read->node);
    else
        env_pread(env, &disk_read->op, disk_read->file, NULL, want->size, want->position, &disk_read->got);
}

void plog_resume_disk_reads(struct env *env, struct list *waiters)
{
    for (struct list_node *node; (node = list_pop_front(waiters));) {
        struct plog_disk_read *disk_read = CONTAINER_OF(node, struct plog_disk_read, node);
        env_pread(env, &disk_read->op, disk_read->file, NULL, 0, 0, &disk_read->got);
    }
}

void plog_finish_disk_reads(struct list *waiters, int64_t now_us)
{
    for (struct list_node *node; (node = list_pop_front(waiters));)
        on_disk_read(&CONTAINER_OF(node, struct plog_disk_read, node)->op, ERR_OK, now_us);
}
