/* Whether bytes of a file are in memory, on file systems that refuse RWF_NOWAIT, such as overlayfs. Any thread. */
#ifndef SKIFF_COMMON_IO_PAGE_CACHE_INTERNAL_H
#define SKIFF_COMMON_IO_PAGE_CACHE_INTERNAL_H

#include "common/io/io_internal.h"

/* False also if that cannot be told. Bytes behind the end of the file do not count. */
bool page_cache_lacks(struct io *io, int fd, int64_t position, size_t size);
/* For bytes that were just read. Some file systems, such as ZFS, have a cache of their own, so that these still seem to be on the disk and
 * their reader would ask for ever. page_cache_lacks() is then false for a while. */
void page_cache_expect(struct io *io, int fd, int64_t position, size_t size);

#endif
