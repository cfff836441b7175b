/* Writes a partition as a clean stop leaves it. Each batch has one record with a megabyte of zeros, which are a hole in the file. So all
 * checksums are right, and 50 GB take 200 MB of the disk. */
#include "tests/bench/load.h"
#include "tests/bench/raw.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/crc32c.h"
#include "common/limits.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { SPARSE_VALUE_BYTES = 1000000, SPARSE_HEAD_BYTES = 80, SPARSE_BATCHES_A_SEGMENT = 1000, BATCH_EPOCH_AT = 12 };

/* Without an offset, `name` is the whole name. */
static int create_sparse_file(const char *directory, int64_t offset, const char *name)
{
    char path[PATH_BYTES_MAX];
    if (offset < 0)
        (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    else
        (void)snprintf(path, sizeof path, "%s/%020lld%s", directory, (long long)offset, name);
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    ASSERT(fd >= 0);
    return fd;
}

static void write_sparse_bytes(int fd, struct slice bytes, int64_t position)
{
    ssize_t written = pwrite(fd, bytes.p, bytes.n, position);
    ASSERT(written == (ssize_t)bytes.n);
}

/* Frees the writer. */
static void store_writer(const char *directory, int64_t offset, const char *name, struct writer *w)
{
    int fd = create_sparse_file(directory, offset, name);
    write_sparse_bytes(fd, writer_slice(w), 0);
    (void)close(fd);
    writer_deinit(w);
}

static void make_batch_of_zeros(struct writer *w)
{
    writer_init(w, SPARSE_VALUE_BYTES + SPARSE_HEAD_BYTES);
    (void)wire_begin_batch(w, 1);
    writer_patch_i32(w, BATCH_EPOCH_AT, 0);
    writer_varint32(w, SPARSE_VALUE_BYTES + 8);
    for (int i = 0; i < 3; i++) writer_i8(w, 0); /* attributes, and the deltas of time and offset */
    writer_varint32(w, -1);                      /* no key */
    writer_varint32(w, SPARSE_VALUE_BYTES);
    memset(writer_reserve(w, SPARSE_VALUE_BYTES), 0, SPARSE_VALUE_BYTES);
    writer_varint32(w, 0); /* headers */
    wire_end_batch(w, 0);
}

static void write_sparse_segment(const char *directory, struct writer *batch, int32_t base, int32_t count)
{
    struct writer offsets, times;
    int32_t size = (int32_t)writer_size(batch);
    int fd = create_sparse_file(directory, base, ".log");
    writer_init(&offsets, 64);
    writer_init(&times, 64);
    for (int32_t i = 0; i < count; i++) {
        int64_t time_ms = LOAD_FIRST_MS + base + i;
        writer_patch_i32(batch, 4, base + i);
        load_set_batch_times(batch, 0, time_ms, time_ms);
        wire_seal_batch(batch, 0);
        write_sparse_bytes(fd, slice_make(writer_slice(batch).p, SPARSE_HEAD_BYTES), (int64_t)i * size);
        if (i == 0) continue;
        writer_i32(&offsets, i);
        writer_i32(&offsets, i * size);
        writer_i64(&times, time_ms);
        writer_i32(&times, i);
    }
    int failed = ftruncate(fd, (int64_t)count * size) || close(fd);
    ASSERT(!failed);
    store_writer(directory, base, ".index", &offsets);
    store_writer(directory, base, ".timeindex", &times);
}

int load_sparse(char **arguments, int)
{
    int32_t batches = (int32_t)load_number(arguments[1]);
    struct writer w;
    make_batch_of_zeros(&w);
    for (int32_t base = 0; base < batches; base += SPARSE_BATCHES_A_SEGMENT)
        write_sparse_segment(arguments[0], &w, base, min_i32(SPARSE_BATCHES_A_SEGMENT, batches - base));
    writer_deinit(&w);
    writer_init(&w, 16);
    writer_i16(&w, 1); /* version */
    writer_u32(&w, crc32c(SLICE_LITERAL("\0\0\0\0")));
    writer_i32(&w, 0); /* producers */
    store_writer(arguments[0], batches, ".snapshot", &w);
    writer_init(&w, 16);
    writer_bytes(&w, SLICE_LITERAL("0\n1\n0 0\n"));
    store_writer(arguments[0], -1, "leader-epoch-checkpoint", &w);
    return 0;
}
