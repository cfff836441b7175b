/* A copy of a whole disk, as a person or a backup makes one, and its way back. */
#include "tests/sim/kernel/sim_internal.h"

#include <stdio.h>
#include <stdlib.h>

#define PATH_SIZE 512

/* A file or a directory; what holds it comes before it. */
struct saved {
    struct list_node node;
    char path[PATH_SIZE];
    bool is_directory;
    int64_t changed_ms;
    struct bytes bytes;
};

static void save_below(struct disk *disk, const struct inode *directory, const char *path)
{
    for (uint32_t i = 0; i < directory->live_entries.count; i++) {
        const struct entry *entry = &directory->live_entries.at[i];
        struct saved *saved = sim_alloc(sizeof *saved);
        int length = snprintf(saved->path, sizeof saved->path, "%s/%s", path, entry->name);
        ASSERT(length > 0 && length < PATH_SIZE);
        saved->is_directory = entry->inode->is_directory;
        saved->changed_ms = entry->inode->changed_ms;
        list_push_back(&disk->saved, &saved->node);
        if (saved->is_directory)
            save_below(disk, entry->inode, saved->path);
        else
            bytes_copy(&saved->bytes, &entry->inode->live);
    }
}

void disk_forget_copy(struct disk *disk)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&disk->saved)) != NULL) {
        struct saved *saved = CONTAINER_OF(node, struct saved, node);
        bytes_free(&saved->bytes);
        sim_free(saved);
    }
}

void sim_disk_keep_copy(struct sim_node *node)
{
    disk_forget_copy(&node->disk);
    save_below(&node->disk, node->disk.root, "");
}

bool sim_disk_has_copy(const struct sim_node *node) { return !list_is_empty(&node->disk.saved); }

static void put_back(struct sim_node *node, const struct saved *saved)
{
    const char *name = NULL;
    size_t name_size = 0;
    struct inode *parent = disk_find_parent(&node->disk, saved->path, &name, &name_size);
    ASSERT(parent != NULL);
    if (saved->is_directory) {
        directory_create(parent, name, name_size, true);
        inode_commit(parent, node->disk.next_sequence);
        return;
    }
    sim_disk_write(node, saved->path, saved->bytes.p, saved->bytes.size);
    disk_find(&node->disk, saved->path)->changed_ms = saved->changed_ms;
}

void sim_disk_put_back(struct sim_node *node) { sim_disk_put_copy_of(node, node); }

void sim_disk_put_copy_of(struct sim_node *node, struct sim_node *original)
{
    sim_disk_wipe(node);
    LIST_FOR_EACH (&original->disk.saved, link) put_back(node, CONTAINER_OF(link, struct saved, node));
}

static void put_back_part(struct sim_node *node, const char *directory, bool is_directory_old)
{
    struct list older;
    list_init(&older);
    for (struct list_node *link; (link = list_pop_front(&node->disk.saved));) list_push_back(&older, link);
    sim_disk_keep_copy(node);
    sim_disk_wipe(node);
    LIST_FOR_EACH (is_directory_old ? &node->disk.saved : &older, link) {
        const struct saved *saved = CONTAINER_OF(link, struct saved, node);
        if (strstr(saved->path, directory) != saved->path) put_back(node, saved);
    }
    LIST_FOR_EACH (is_directory_old ? &older : &node->disk.saved, link) {
        const struct saved *saved = CONTAINER_OF(link, struct saved, node);
        if (strstr(saved->path, directory) == saved->path) put_back(node, saved);
    }
    for (struct list_node *link; (link = list_pop_front(&older));) list_push_back(&node->disk.saved, link);
    disk_forget_copy(&node->disk);
}

void sim_disk_put_back_beside(struct sim_node *node, const char *directory) { put_back_part(node, directory, false); }
void sim_disk_put_back_only(struct sim_node *node, const char *directory) { put_back_part(node, directory, true); }

static int compare_saved(const void *a, const void *b)
{
    return strcmp((*(const struct saved *const *)a)->path, (*(const struct saved *const *)b)->path);
}

void sim_disk_remove_files(struct sim_node *node, bool (*is_removed)(void *context, const char *path), void *context)
{
    size_t count = 0;
    sim_disk_keep_copy(node);
    LIST_FOR_EACH (&node->disk.saved, link) count++;
    const struct saved **sorted = sim_alloc((count + 1) * sizeof *sorted);
    count = 0;
    LIST_FOR_EACH (&node->disk.saved, link) sorted[count++] = CONTAINER_OF(link, struct saved, node);
    qsort(sorted, count, sizeof *sorted, compare_saved);
    sim_disk_wipe(node);
    for (size_t i = 0; i < count; i++)
        if (sorted[i]->is_directory || !is_removed(context, sorted[i]->path)) put_back(node, sorted[i]);
    sim_free(sorted);
    disk_forget_copy(&node->disk);
}

static void each_file_below(const struct inode *directory, const char *path, sim_file_fn *each, void *context)
{
    for (uint32_t i = 0; i < directory->live_entries.count; i++) {
        const struct entry *entry = &directory->live_entries.at[i];
        char below[PATH_SIZE];
        (void)snprintf(below, sizeof below, "%s/%s", path, entry->name);
        if (entry->inode->is_directory)
            each_file_below(entry->inode, below, each, context);
        else
            each(context, below, slice_make(entry->inode->live.p, entry->inode->live.size));
    }
}

void sim_disk_each_file(const struct sim_node *node, sim_file_fn *each, void *context)
{
    each_file_below(node->disk.root, "", each, context);
}
