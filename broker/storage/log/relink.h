/* Renames the directory of a log, also where the file system refuses that.
 *
 * overlayfs cannot rename a directory of its lower layer, such as a topic in a container's image. The files then get hard links in a new
 * directory, which takes the new name, and the old one is removed. That waits for the disk, and overlayfs copies each file, but it happens
 * only once for a log. A crash leaves the whole log under one name at least. What else is left is deleted or set aside by the next start.
 */
#ifndef SKIFF_BROKER_STORAGE_LOG_RELINK_H
#define SKIFF_BROKER_STORAGE_LOG_RELINK_H

#include "common/env.h"

/* Both paths must have a slash. Also takes a file. */
NODISCARD enum err relink_rename(struct env *env, const char *from, const char *to);

#endif
