/* A disk with a page cache that a power cut takes away. Internal to the simulator's kernel.
 *
 * Every file and directory is an inode with two versions: `live` is what the process sees, `durable` what the medium holds for
 * sure. Between them lies the ordered list of uncommitted changes. A commit applies the changes up to its call to the durable
 * version; a power cut chooses a mixture of the two versions and makes it both. */
#ifndef SKIFF_TESTS_SIM_KERNEL_DISK_H
#define SKIFF_TESTS_SIM_KERNEL_DISK_H

#include "tests/sim/kernel/sim.h"

#define DISK_PAGE 4096u

struct bytes {
    uint8_t *p;
    size_t size, capacity;
};

struct inode;
struct entry {
    char *name;
    struct inode *inode; /* counted */
};
/* Sorted by name. */
struct entries {
    struct entry *at;
    uint32_t count, capacity;
};

enum change_type { CHANGE_WRITE, CHANGE_TRUNCATE, CHANGE_LINK, CHANGE_UNLINK, CHANGE_RENAME };
struct change {
    struct list_node node;
    uint64_t sequence;
    enum change_type type;
    int64_t position; /* WRITE; TRUNCATE: the new size */
    struct bytes data;
    char *name, *new_name;
    struct inode *inode; /* LINK: counted */
};

enum page_flags {
    PAGE_LOST = 1, /* a failed commit has called it clean: it holds what the medium does not */
    PAGE_COLD = 2, /* not in memory */
};
struct inode {
    uint32_t references; /* of entries, changes, open files and commits */
    bool is_directory, is_in_image;
    struct disk *disk;
    struct list_node disk_link;
    struct bytes live, durable;                   /* files */
    size_t reserved;                              /* bytes from the start that it owns, written or not; survives everything */
    int64_t changed_ms;                           /* wall clock; survives everything */
    struct entries live_entries, durable_entries; /* directories */
    struct list changes;
    struct direct_write *direct; /* files.c; from env_write_at_commit() until that commit has ended */
    struct bytes pages;          /* of the page cache: a set of page_flags for each; 0 for what is behind the end */
};

struct disk {
    struct prng prng;
    struct inode *root;
    struct list inodes;
    uint64_t next_sequence;
    uint64_t operations, crash_at;
    enum sim_disk_outcome outcome;
    int64_t commit_least_us, commit_mean_us, stall_until_us;
    uint32_t commits_to_fail, writes_to_fail, reads_to_fail, cold_per_million, reserve_from;
    int64_t capacity, used;
    bool keeps_reservations, ignores_case, copies_on_write;
    struct list saved; /* disk_copy.c */
};

void bytes_write(struct bytes *bytes, const void *data, size_t size, size_t position);
void bytes_resize(struct bytes *bytes, size_t size); /* zeros beyond the old size */
void bytes_free(struct bytes *bytes);
void bytes_copy(struct bytes *to, const struct bytes *from);

void disk_init(struct disk *disk, struct prng prng);
void disk_deinit(struct disk *disk);
void disk_forget_copy(struct disk *disk);
/* Power is gone: each inode becomes what its outcome leaves (crash.c). */
void disk_power_cut(struct disk *disk);

struct inode *inode_ref(struct inode *inode);
void inode_unref(struct inode *inode);
/* NULL when absent. Not counted. */
struct inode *disk_find(const struct disk *disk, const char *path);
/* The directory that holds the last part of `path`, which *name then points to; NULL when that directory does not exist. */
struct inode *disk_find_parent(const struct disk *disk, const char *path, const char **name, size_t *name_size);
struct inode *directory_get(const struct inode *directory, const char *name, size_t name_size);
/* Uncommitted changes; they show in the live version at once. */
struct inode *directory_create(struct inode *directory, const char *name, size_t name_size, bool is_directory);
/* Takes over a reference. */
void directory_link(struct inode *directory, const char *name, size_t name_size, struct inode *inode);
void directory_unlink(struct inode *directory, const char *name, size_t name_size);
/* Durable at once, with all earlier changes of both directories. */
void directory_move(struct inode *from, const char *name, size_t name_size, struct inode *to, const char *new_name, size_t new_size);
void directory_rename(struct inode *directory, const char *from, size_t from_size, const char *to, size_t to_size);
void file_write(struct inode *file, const void *data, size_t size, size_t position);
void file_truncate(struct inode *file, size_t size);
void file_reserve(struct inode *file, size_t size);
/* Bytes of the disk that it takes. */
size_t file_charge(const struct inode *file);
/* Applies the changes with sequence <= `up_to` to the durable version; or forgets them, as after a failed fsync. */
void inode_commit(struct inode *inode, uint64_t up_to);
void inode_lose_changes(struct inode *inode, uint64_t up_to);
/* The page cache lets go of these bytes: what a failed commit left there is gone, and reads see the medium. The file must have no
 * uncommitted writes. */
void file_evict(struct inode *file, size_t position, size_t size);
bool file_is_cached(const struct inode *file, size_t position, size_t size);
void file_load(struct inode *file, size_t position, size_t size);
/* For crash.c. */
void change_apply_to_file(const struct change *change, struct bytes *bytes);
void change_apply_to_directory(const struct change *change, struct entries *entries);
void change_free(struct change *change);
void entries_assign(struct entries *to, const struct entries *from);

#endif
