/* The flushing thread copies the bytes into an aligned buffer, and writes that with O_DIRECT. The buffer is one huge page, which the
 * kernel pins and passes to the disk in one piece. */
#include "common/checked.h"
#include "common/io/direct_write_internal.h"
#include "common/os/os.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#define HUGE_PAGE_BYTES ((size_t)2 << 20)
#define MAPPING_BYTES   (2 * HUGE_PAGE_BYTES) /* contains an aligned page; the rest is never touched */
#define KEPT_BUFFERS    4
#define KEEP_BUFFERS_US 2000000

struct direct_buffers {
    void *_Atomic unused[KEPT_BUFFERS];
    struct env_timer idle;
};

struct direct_write {
    struct io_file *file;
    struct direct_buffers *buffers;
    bool is_taken;
    uv_mutex_t running; /* held during the write; guards is_cancelled */
    bool is_cancelled;
    int64_t position;
    size_t count;
    struct env_piece pieces[];
};

/* ---- buffers ---- */

static void *take_direct_buffer(struct direct_buffers *buffers)
{
    void *mapping = NULL;
    for (size_t i = 0; !mapping && i < KEPT_BUFFERS; i++) mapping = atomic_exchange(&buffers->unused[i], NULL);
    if (mapping) return mapping;
    mapping = mmap(NULL, MAPPING_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    ASSERT(mapping != MAP_FAILED);
    os_prefer_huge_pages(mapping, MAPPING_BYTES);
    return mapping;
}

/* The buffer that was used last is taken first, since it is still in the processor's cache. */
static void return_direct_buffer(struct direct_buffers *buffers, void *mapping)
{
    for (size_t i = 0; mapping && i < KEPT_BUFFERS; i++) mapping = atomic_exchange(&buffers->unused[i], mapping);
    if (mapping) (void)munmap(mapping, MAPPING_BYTES);
}

static void free_direct_buffers(struct env_timer *timer, int64_t)
{
    struct direct_buffers *buffers = CONTAINER_OF(timer, struct direct_buffers, idle);
    for (size_t i = 0; i < KEPT_BUFFERS; i++) {
        void *mapping = atomic_exchange(&buffers->unused[i], NULL);
        if (mapping) (void)munmap(mapping, MAPPING_BYTES);
    }
}

static struct direct_buffers *use_direct_buffers(struct io *io)
{
    if (!io->direct_buffers) {
        io->direct_buffers = mem_alloc(sizeof *io->direct_buffers);
        env_timer_init(&io->direct_buffers->idle, free_direct_buffers);
    }
    env_timer_set(&io->env, &io->direct_buffers->idle, io->env.now_us + KEEP_BUFFERS_US);
    return io->direct_buffers;
}

void direct_buffers_destroy(struct io *io)
{
    if (!io->direct_buffers) return;
    env_timer_clear(&io->env, &io->direct_buffers->idle);
    free_direct_buffers(&io->direct_buffers->idle, 0);
    mem_free(io->direct_buffers);
}

/* ---- the loop's part ---- */

void direct_write_prepare(struct env *env, struct env_file *file, const struct env_piece *pieces, size_t count, int64_t position)
{
    struct direct_write *write = mem_alloc(sizeof *write + count * sizeof *pieces);
    write->file = CONTAINER_OF(file, struct io_file, file);
    write->buffers = use_direct_buffers(io_of(env));
    write->position = position;
    write->count = count;
    memcpy(write->pieces, pieces, count * sizeof *pieces);
    for (size_t i = 0; i < count; i++) (void)buf_ref(pieces[i].buf);
    int failed = uv_mutex_init(&write->running);
    ASSERT(!failed && !write->file->write);
    write->file->write = write;
}

void direct_write_cancel(struct env_file *file)
{
    struct direct_write *write = CONTAINER_OF(file, struct io_file, file)->write;
    if (!write) return;
    uv_mutex_lock(&write->running);
    write->is_cancelled = true;
    uv_mutex_unlock(&write->running);
}

bool direct_write_is_due(struct env_file *file)
{
    const struct direct_write *write = CONTAINER_OF(file, struct io_file, file)->write;
    return write && !write->is_taken;
}

struct direct_write *direct_write_take(struct env_file *file)
{
    struct direct_write *write = CONTAINER_OF(file, struct io_file, file)->write;
    if (!direct_write_is_due(file)) return NULL;
    write->is_taken = true;
    return write;
}

void direct_write_destroy(struct direct_write *write)
{
    write->file->write = NULL;
    for (size_t i = 0; i < write->count; i++) buf_unref(write->pieces[i].buf);
    uv_mutex_destroy(&write->running);
    mem_free(write);
}

/* ---- the thread's part ---- */

/* Moves bytes out of the pieces from number *next on. Returns the size with its padding. */
static size_t fill_direct_buffer(struct direct_write *write, size_t *next, uint8_t *buffer)
{
    size_t size = 0;
    while (*next < write->count && size < HUGE_PAGE_BYTES) {
        struct env_piece *piece = &write->pieces[*next];
        size_t taken = min_size((size_t)piece->length, HUGE_PAGE_BYTES - size);
        memcpy(buffer + size, piece->buf->data + piece->position, taken);
        size += taken;
        piece->position += (int64_t)taken;
        piece->length -= (int64_t)taken;
        if (piece->length == 0) ++*next;
    }
    size_t padding = (0 - size) % ENV_BLOCK;
    memset(buffer + size, 0, padding);
    return size + padding;
}

/* The page cache takes the bytes if there is no direct descriptor, or the disk has larger sectors. Their space is reserved, so a short
 * write is an error. */
static enum err write_blocks(int direct, int buffered, struct slice bytes, int64_t position)
{
    ssize_t written = direct >= 0 ? OS_RETRY(pwrite(direct, bytes.p, bytes.n, position)) : -1;
    if (direct < 0 || (written < 0 && errno == EINVAL)) written = OS_RETRY(pwrite(buffered, bytes.p, bytes.n, position));
    return written == (ssize_t)bytes.n ? ERR_OK : ERR_IO;
}

/* O_DIRECT needs a descriptor of its own, because readers use the file's. */
static enum err write_direct_pieces(struct direct_write *write)
{
    int direct = os_reopen_direct(write->file->fd, O_WRONLY);
    uint8_t *mapping = take_direct_buffer(write->buffers), *buffer = mapping + (0 - (uintptr_t)mapping) % HUGE_PAGE_BYTES;
    enum err err = ERR_OK;
    for (size_t next = 0; !err && next < write->count;) {
        struct slice bytes = slice_make(buffer, fill_direct_buffer(write, &next, buffer));
        err = write_blocks(direct, write->file->fd, bytes, write->position);
        write->position += (int64_t)bytes.n;
    }
    return_direct_buffer(write->buffers, mapping);
    if (direct >= 0) close(direct);
    return err;
}

enum err direct_write_run(struct direct_write *write)
{
    uv_mutex_lock(&write->running);
    enum err err = write->is_cancelled ? ERR_OK : write_direct_pieces(write);
    uv_mutex_unlock(&write->running);
    return err;
}
