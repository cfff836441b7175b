#include "tests/support/slow_disk/device.h"

#include <errno.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { NODE_IMAGE = FUSE_ROOT_ID + 1, NODE_COUNTS, VALID_S = 1000000 };
enum { PARALLEL_MAX = 12, TRANSFER_MAX = 1 << 20, MESSAGE_MAX = TRANSFER_MAX + 4096 };
enum { OPERATION_BYTES = 256 << 10 };                  /* what a cloud volume counts as one operation */
enum { SECOND_NS = 1000000000, BURST_NS = 100000000 }; /* an idle device saves up its limits for so long */

/* ---- timing ---- */

static int64_t device_now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

static int64_t later_ns(int64_t a, int64_t b) { return a > b ? a : b; }

static void be_busy_until(const struct device *d, int64_t end_ns)
{
    if (d->is_hurried || end_ns <= device_now_ns()) return;
    (void)clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){end_ns / SECOND_NS, end_ns % SECOND_NS}, NULL);
}

/* When a read or write that begins now ends, given the limits of operations and bytes. */
static int64_t admit_transfer(struct device *d, int64_t size)
{
    int64_t now_ns = device_now_ns(), operations = (size + OPERATION_BYTES - 1) / OPERATION_BYTES;
    (void)pthread_mutex_lock(&d->lock);
    d->operations_free_ns = later_ns(d->operations_free_ns, now_ns - BURST_NS) + operations * SECOND_NS / d->timing->operations_per_s;
    d->bytes_free_ns = later_ns(d->bytes_free_ns, now_ns - BURST_NS) + size * 1000 / d->timing->megabytes_per_s;
    int64_t end_ns = later_ns(now_ns + d->timing->operation_us * 1000, later_ns(d->operations_free_ns, d->bytes_free_ns));
    (void)pthread_mutex_unlock(&d->lock);
    return end_ns;
}

/* ---- requests: each function fills `out`, and returns its size or a negative errno ---- */

#define PUT_REPLY(out, type, ...) (*(struct type *)(out) = (struct type){__VA_ARGS__}, (ssize_t)sizeof(struct type))

static struct fuse_attr attributes_of(uint64_t node)
{
    uint32_t mode = node == FUSE_ROOT_ID ? S_IFDIR | 0500 : S_IFREG | 0600;
    return (struct fuse_attr){.ino = node, .size = node == NODE_IMAGE ? DEVICE_BYTES : 0, .mode = mode, .nlink = 1};
}

static ssize_t on_fuse_init(void *out)
{
    return PUT_REPLY(out, fuse_init_out, .major = FUSE_KERNEL_VERSION, .minor = FUSE_KERNEL_MINOR_VERSION,
                     .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES, .max_background = PARALLEL_MAX, .max_write = TRANSFER_MAX,
                     .max_pages = (uint16_t)(TRANSFER_MAX / getpagesize()));
}

static ssize_t on_fuse_lookup(const char *name, void *out)
{
    uint64_t node = strcmp(name, "image") == 0 ? NODE_IMAGE : NODE_COUNTS;
    if (node == NODE_COUNTS && strcmp(name, "counts") != 0) return -ENOENT;
    return PUT_REPLY(out, fuse_entry_out, .nodeid = node, .entry_valid = VALID_S, .attr_valid = VALID_S, .attr = attributes_of(node));
}

static ssize_t on_fuse_read(struct device *d, uint64_t node, const struct fuse_read_in *in, void *out)
{
    if (node == NODE_COUNTS) return in->offset > 0 ? 0 : snprintf(out, TRANSFER_MAX, "%lld %lld %lld\n", d->writes, d->bytes, d->flushes);
    int64_t end_ns = admit_transfer(d, in->size);
    ssize_t size = pread(d->memory, out, in->size, (off_t)in->offset);
    be_busy_until(d, end_ns);
    return size < 0 ? -EIO : size;
}

static ssize_t on_fuse_write(struct device *d, uint64_t node, const struct fuse_write_in *in, void *out)
{
    if (node == NODE_COUNTS) return -EPERM;
    int64_t end_ns = admit_transfer(d, in->size);
    d->writes++;
    d->bytes += in->size;
    ssize_t size = pwrite(d->memory, in + 1, in->size, (off_t)in->offset);
    be_busy_until(d, end_ns);
    return size < 0 ? -EIO : PUT_REPLY(out, fuse_write_out, .size = (uint32_t)size);
}

static ssize_t on_fuse_fsync(struct device *d)
{
    d->flushes++;
    be_busy_until(d, device_now_ns() + d->timing->flush_us * 1000);
    return 0;
}

static ssize_t on_fuse_request(struct device *d, const struct fuse_in_header *request, void *out)
{
    const void *in = request + 1;
    switch (request->opcode) {
    case FUSE_INIT: return on_fuse_init(out);
    case FUSE_LOOKUP: return on_fuse_lookup(in, out);
    case FUSE_GETATTR: return PUT_REPLY(out, fuse_attr_out, .attr_valid = VALID_S, .attr = attributes_of(request->nodeid));
    case FUSE_OPEN: return PUT_REPLY(out, fuse_open_out, .open_flags = FOPEN_DIRECT_IO);
    case FUSE_READ: return on_fuse_read(d, request->nodeid, in, out);
    case FUSE_WRITE: return on_fuse_write(d, request->nodeid, in, out);
    case FUSE_FSYNC: return on_fuse_fsync(d);
    default: return -ENOSYS;
    }
}

/* The kernel refuses the reply to a request that needs none, or that it has given up. */
static bool serve_fuse_request(struct device *d, struct fuse_in_header *request, void *out)
{
    if (read(d->fuse, request, MESSAGE_MAX) < 0) return errno == EINTR || errno == ENOENT;
    ssize_t result = on_fuse_request(d, request, out);
    size_t size = result < 0 ? 0 : (size_t)result;
    struct fuse_out_header header = {(uint32_t)(sizeof header + size), result < 0 ? (int32_t)result : 0, request->unique};
    return writev(d->fuse, (struct iovec[]){{&header, sizeof header}, {out, size}}, 2) >= 0 || errno != ENODEV;
}

static void *run_device_thread(void *device)
{
    void *request = malloc(MESSAGE_MAX), *out = malloc(TRANSFER_MAX);
    (void)prctl(PR_SET_TIMERSLACK, 1);
    (void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0); /* when memory is short, the thread must not wait for writes to its own device */
    while (request && out && serve_fuse_request(device, request, out)) continue;
    free(request);
    free(out);
    return NULL;
}

/* Beside the transfers, there is a thread for a flush and one for the counts. */
bool device_serve(struct device *device)
{
    pthread_t thread;
    errno = pthread_mutex_init(&device->lock, NULL);
    for (int i = 0; errno == 0 && i < PARALLEL_MAX + 2; i++) errno = pthread_create(&thread, NULL, run_device_thread, device);
    return errno == 0;
}
