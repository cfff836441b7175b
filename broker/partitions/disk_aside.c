/* Remembers where records were set aside (broker/log/log_aside.h), until the operator has removed those directories. See disks.h. */
#include "broker/log/log_aside.h"
#include "broker/partitions/disks_internal.h"
#include "common/mem.h"

#include <stdio.h>

struct aside_note {
    struct list_node node;
    char path[];
};

static bool is_note_there(struct env *env, const char *path)
{
    struct env_file *file = NULL;
    enum err err = env_open(env, path, ENV_OPEN_READ, &file);
    env_file_unref(file);
    return err != ERR_NOT_FOUND;
}

void disks_note_aside(struct disks *disks, const char *path)
{
    size_t size = strlen(path) + sizeof "/" PLOG_ASIDE_NOTE;
    struct aside_note *note = mem_alloc(sizeof *note + size);
    (void)snprintf(note->path, size, "%s/" PLOG_ASIDE_NOTE, path);
    if (is_note_there(disks->env, note->path))
        list_push_back(&disks->asides, &note->node);
    else
        mem_free(note);
}

int32_t disks_count_asides(const struct disks *disks)
{
    int32_t count = 0;
    LIST_FOR_EACH (&disks->asides, node) count += is_note_there(disks->env, CONTAINER_OF(node, struct aside_note, node)->path);
    return count;
}

void disks_forget_asides(struct disks *disks)
{
    for (struct list_node *node; (node = list_pop_front(&disks->asides));) mem_free(CONTAINER_OF(node, struct aside_note, node));
}
