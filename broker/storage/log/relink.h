/* Renames and removes the directory of a log where the file system refuses to rename it.
 *
 * overlayfs cannot rename a directory of its lower layer, such as a topic in a container's image. The files then get hard links in a new
 * directory, which takes the new name, and the old one is removed. overlayfs copies each file for that, but it happens only once for a log.
 * A crash leaves the whole log under one name at least. What else is left is deleted or set aside by the next start. */
#ifndef SKIFF_BROKER_STORAGE_LOG_RELINK_H
#define SKIFF_BROKER_STORAGE_LOG_RELINK_H

#include "broker/storage/log/log.h"

/* Links the files of `from` in a new directory below `parent`, which the next start deletes. The caller frees *copy. It commits that
 * directory before it renames it, and commits the rename before it removes `from`. */
enum err relink_copy(struct env *env, const char *from, const char *parent, char **copy);
/* Removes a log's directory under its own name, without waiting for the disk. */
enum err relink_remove(struct removal_permit permit, const char *path);
/* A rename with all these steps. It may wait for the disk, so it is for the start. Both paths must have a slash. Also takes a file. */
enum err relink_rename_wait(struct env *env, const char *from, const char *to);

#endif
