/* mincore() on a mapping that is never touched. overlayfs passes a mapping on to the file below it, which has the pages. */
#include "common/checked.h"
#include "common/io/page_cache_internal.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define PAGES_PER_PROBE 1024
#define HIDDEN_NS       UINT64_C(60000000000) /* not for ever: a lack of memory may have evicted the bytes at once */

static bool lacks_some_page(int fd, int64_t start, size_t size, size_t page)
{
    unsigned char states[PAGES_PER_PROBE];
    bool lacks = false;
    void *mapping = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, start);
    if (mapping == MAP_FAILED) return false;
    if (mincore(mapping, size, (void *)states) == 0)
        for (size_t i = 0; i * page < size; i++) lacks |= !(states[i] & 1);
    (void)munmap(mapping, size);
    return lacks;
}

bool page_cache_lacks(struct io *io, int fd, int64_t position, size_t size)
{
    struct stat status;
    if (uv_hrtime() < io->cache_hidden_until_ns || fstat(fd, &status) != 0) return false;
    int64_t page = sysconf(_SC_PAGESIZE), step = PAGES_PER_PROBE * page, end = min_i64(position + (int64_t)size, status.st_size);
    if (end <= position) return false;
    for (int64_t at = position - position % page; at < end; at += step)
        if (lacks_some_page(fd, at, (size_t)min_i64(end - at, step), (size_t)page)) return true;
    return false;
}

void page_cache_expect(struct io *io, int fd, int64_t position, size_t size)
{
    if (page_cache_lacks(io, fd, position, size) && atomic_exchange(&io->cache_hidden_until_ns, uv_hrtime() + HIDDEN_NS) == 0)
        log_line(env_logger(&io->env), LOG_WARN, "io",
                 "a file system of log.dirs does not report what it has in memory, so reads of old records can hold up other clients; "
                 "ext4, XFS and Btrfs do report");
}
