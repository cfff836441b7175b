/* What this machine takes to move the bytes and do nothing else: the least that a server's CPU time per GB can be here.
 *
 *   floor DIRECTORY MEGABYTES      a line `NAME SECONDS-PER-GB` for each of
 *
 *     receive     from a loopback connection into one buffer that stays in the cache
 *     write       from such a buffer to the end of a new file in DIRECTORY
 *     produce     both: receive, write
 *     flushed     `produce`, with a CRC and fdatasync for each piece of 256 KiB
 *     send        from memory to a loopback connection
 *     consume     the same from a file (sendfile)
 *     tls-NAME    `receive` and `send` with OpenSSL
 *
 * and for other ways to do the same, which steps[] lists. Each way to produce has a second line, replicate-NAME: three times that and
 * twice `send`, for a leader and two followers. A way that the kernel or the file system lacks is left out.
 *
 * Then a line `NAME MICROSECONDS`, the median, for each of
 *
 *     durable-1   one block is overwritten and made durable
 *     durable-3   the same in three files at once, with one system call: what three replicas that share this disk must wait for
 *
 * A virtual machine pays for memory that its host has yet to give it; `write` says how much of that is in a run. The same
 * socket options as common/io sets. CPU time is this process's; its peer is another one. */
#include "common/assert.h"
#include "common/crc32c.h"
#include "common/str.h"
#include "tests/bench/floor_tls.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/raw.h"
#include "tests/bench/ring.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { PIECE = 256 << 10, LARGE_PIECE = 1 << 20, HUGE_PAGE = 2 << 20, PATIENCE_S = 120 };

struct floor {
    const char *directory;
    int64_t bytes;
    uint8_t *piece;
    int64_t size;      /* of a piece */
    struct ring *ring; /* NULL: the kernel does not allow it */
    int file, peer;    /* -1: the step needs none */
};

static void require(bool is_true, const char *what)
{
    if (is_true) return;
    perror(what);
    exit(1);
}

static double cpu_s(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* ---- the steps, until all bytes have passed ---- */

static int64_t receive_some(const struct floor *f)
{
    ssize_t got = read(f->peer, f->piece, PIECE);
    require(got > 0, "read");
    return got;
}

static void write_all(const struct floor *f, int64_t size, int64_t position)
{
    for (int64_t done = 0; done < size;) {
        ssize_t written = pwrite(f->file, f->piece + done, (size_t)(size - done), position + done);
        require(written > 0, "pwrite");
        done += written;
    }
}

static void receive_step(const struct floor *f)
{
    for (int64_t done = 0; done < f->bytes;) done += receive_some(f);
}

static void write_step(const struct floor *f)
{
    for (int64_t done = 0; done < f->bytes; done += PIECE) write_all(f, PIECE, done);
}

static void produce_step(const struct floor *f)
{
    for (int64_t done = 0; done < f->bytes;) {
        int64_t got = receive_some(f);
        write_all(f, got, done);
        done += got;
    }
}

static void receive_piece(const struct floor *f, uint8_t *into)
{
    require(recv(f->peer, into, (size_t)f->size, MSG_WAITALL) == f->size, "recv");
}

static void whole_pieces_step(const struct floor *f)
{
    for (int64_t done = 0; done < f->bytes; done += f->size) {
        receive_piece(f, f->piece);
        write_all(f, f->size, done);
    }
}

static void receive_checked_piece(const struct floor *f)
{
    receive_piece(f, f->piece);
    require(crc32c(slice_make(f->piece, (size_t)f->size)) != 0, "the CRC");
}

static void flushed_step(const struct floor *f)
{
    for (int64_t done = 0; done < f->bytes; done += f->size) {
        receive_checked_piece(f);
        write_all(f, f->size, done);
        require(fdatasync(f->file) == 0, "fdatasync");
    }
}

static void dsync_step(const struct floor *f)
{
    const struct iovec piece = {f->piece, (size_t)f->size};
    for (int64_t done = 0; done < f->bytes; done += f->size) {
        receive_checked_piece(f);
        require(pwritev2(f->file, &piece, 1, done, RWF_DSYNC) == f->size, "pwritev2");
    }
}

static void mapped_step(const struct floor *f)
{
    require(ftruncate(f->file, f->bytes) == 0, "ftruncate");
    uint8_t *file = mmap(NULL, (size_t)f->bytes, PROT_WRITE, MAP_SHARED, f->file, 0);
    require(file != MAP_FAILED, "mmap");
    for (int64_t done = 0; done < f->bytes; done += f->size) receive_piece(f, file + done);
    require(munmap(file, (size_t)f->bytes) == 0, "munmap");
}

/* The bytes never come to user space, so a broker could not check them. */
static void spliced_step(const struct floor *f)
{
    int ends[2];
    require(pipe2(ends, O_CLOEXEC) == 0, "pipe2");
    (void)fcntl(ends[1], F_SETPIPE_SZ, PIECE);
    for (off64_t done = 0; done < f->bytes;) {
        ssize_t got = splice(f->peer, NULL, ends[1], NULL, PIECE, 0);
        require(got > 0, "splice from the socket");
        for (off64_t end = done + got; done < end;) require(splice(ends[0], NULL, f->file, &done, PIECE, 0) > 0, "splice to the file");
    }
    close(ends[0]);
    close(ends[1]);
}

/* One call receives a piece into the registered buffer and writes it. */
static void ring_step(const struct floor *f)
{
    struct io_uring_sqe entry = {.addr = (uintptr_t)f->piece, .len = (uint32_t)f->size};
    for (int64_t done = 0; done < f->bytes; done += f->size) {
        struct io_uring_sqe receiving = entry, writing = entry;
        receiving.opcode = IORING_OP_RECV, receiving.fd = f->peer, receiving.msg_flags = MSG_WAITALL, receiving.flags = IOSQE_IO_LINK;
        writing.opcode = IORING_OP_WRITE_FIXED, writing.fd = f->file, writing.off = (uint64_t)done;
        ring_queue(f->ring, receiving);
        ring_queue(f->ring, writing);
        ring_submit(f->ring, 2);
        int32_t result = 0;
        for (uint64_t user = 0; ring_take(f->ring, &result, &user);) ASSERT(result == f->size);
    }
}

static void send_step(const struct floor *f)
{
    for (int64_t done = 0; done < f->bytes;) {
        ssize_t sent = send(f->peer, f->piece, PIECE, MSG_NOSIGNAL);
        require(sent > 0, "send");
        done += sent;
    }
}

static void sendfile_step(const struct floor *f)
{
    for (off_t done = 0; done < f->bytes;) require(sendfile(f->peer, f->file, &done, (size_t)f->size) > 0, "sendfile");
}

static void tls_receive_step(const struct floor *f) { floor_tls_receive(f->peer, f->piece, PIECE, f->bytes); }
static void tls_send_step(const struct floor *f) { floor_tls_send(f->peer, f->piece, PIECE, f->bytes); }

/* ---- what they work on ---- */

static void open_file(struct floor *f)
{
    char path[4096];
    int length = snprintf(path, sizeof path, "%s/floor.XXXXXX", f->directory);
    require(length > 0 && (size_t)length < sizeof path, "the directory's name");
    f->file = mkstemp(path);
    require(f->file >= 0 && unlink(path) == 0, path);
    (void)fallocate(f->file, FALLOC_FL_KEEP_SIZE, 0, f->bytes); /* it saves, where there is such a thing */
}

static void tune(int fd)
{
    int on = 1;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    (void)setsockopt(fd, IPPROTO_TCP, TCP_CONGESTION, "cubic", 5);
}

/* A child runs `role` on the other end. */
static pid_t open_peer(struct floor *f, void (*role)(const struct floor *f))
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *any = (struct sockaddr *)(void *)&address;
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    require(listener >= 0 && bind(listener, any, size) == 0 && listen(listener, 1) == 0 && getsockname(listener, any, &size) == 0,
            "listen");
    pid_t child = fork();
    require(child >= 0, "fork");
    if (child == 0) {
        (void)alarm(PATIENCE_S);
        f->peer = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        require(f->peer >= 0 && connect(f->peer, any, size) == 0, "connect");
        tune(f->peer);
        role(f);
        _exit(0);
    }
    f->peer = accept(listener, NULL, NULL);
    require(f->peer >= 0, "accept");
    tune(f->peer);
    close(listener);
    return child;
}

struct step {
    const char *name;
    void (*run)(const struct floor *f);
    void (*peer)(const struct floor *f);
    bool has_file, has_content;
    bool is_large;  /* pieces of 1 MiB */
    bool is_direct; /* past the page cache */
};
#define PRODUCING .peer = send_step, .has_file = true
#define CONSUMING .peer = receive_step, .has_file = true, .has_content = true
static const struct step steps[] = {
    {.name = "receive", .run = receive_step, .peer = send_step},
    {.name = "send", .run = send_step, .peer = receive_step},
    {.name = "tls-receive", .run = tls_receive_step, .peer = tls_send_step},
    {.name = "tls-send", .run = tls_send_step, .peer = tls_receive_step},
    {.name = "write", .run = write_step, .has_file = true},
    {.name = "produce", .run = produce_step, PRODUCING},
    {.name = "produce-large", .run = whole_pieces_step, PRODUCING, .is_large = true},
    {.name = "produce-ring", .run = ring_step, PRODUCING},
    {.name = "produce-mapped", .run = mapped_step, PRODUCING},
    {.name = "produce-spliced", .run = spliced_step, PRODUCING},
    {.name = "produce-direct", .run = whole_pieces_step, PRODUCING, .is_direct = true},
    {.name = "flushed", .run = flushed_step, PRODUCING},
    {.name = "flushed-large", .run = flushed_step, PRODUCING, .is_large = true},
    {.name = "flushed-dsync", .run = dsync_step, PRODUCING},
    {.name = "flushed-direct", .run = dsync_step, PRODUCING, .is_direct = true},
    {.name = "flushed-direct-large", .run = dsync_step, PRODUCING, .is_direct = true, .is_large = true},
    {.name = "consume", .run = sendfile_step, CONSUMING},
    {.name = "consume-large", .run = sendfile_step, CONSUMING, .is_large = true},
};

/* Returns a negative number if this machine lacks the way. */
static double measure(struct floor *f, const struct step *step)
{
    f->file = f->peer = -1;
    f->size = step->is_large ? LARGE_PIECE : PIECE;
    if (step->run == ring_step && !f->ring) return -1;
    if (step->has_file) open_file(f);
    if (step->is_direct && fcntl(f->file, F_SETFL, O_DIRECT) != 0) {
        close(f->file);
        return -1;
    }
    if (step->has_content) write_step(f);
    pid_t child = step->peer ? open_peer(f, step->peer) : 0;
    double before_s = cpu_s();
    step->run(f);
    double seconds = cpu_s() - before_s;
    if (f->peer >= 0) close(f->peer);
    if (f->file >= 0) close(f->file);
    int status = 0;
    if (child) require(waitpid(child, &status, 0) == child && status == 0, "the peer");
    return seconds / ((double)f->bytes / 1e9);
}

static void measure_steps(struct floor *f)
{
    double send_s = 0;
    for (const struct step *step = steps; step < steps + sizeof steps / sizeof *steps; step++) {
        (void)alarm(PATIENCE_S);
        double seconds = measure(f, step);
        if (seconds < 0) continue;
        if (step->run == send_step) send_s = seconds;
        (void)printf("%s %.3f\n", step->name, seconds);
        if (step->has_file && step->peer == send_step) (void)printf("replicate-%s %.3f\n", step->name, 3 * seconds + 2 * send_s);
        (void)fflush(stdout);
    }
}

/* ---- durable writes ---- */

enum { BLOCK = 4096, DURABLE_WRITES = 2000, DURABLE_FILES_MAX = 3 };

static int64_t write_blocks_us(aio_context_t context, const int *files, long count, int64_t position)
{
    static _Alignas(BLOCK) uint8_t block[BLOCK] = {1};
    struct iocb writes[DURABLE_FILES_MAX], *pointers[DURABLE_FILES_MAX];
    struct io_event events[DURABLE_FILES_MAX];
    for (long i = 0; i < count; i++) {
        writes[i] = (struct iocb){.aio_lio_opcode = IOCB_CMD_PWRITE,
                                  .aio_fildes = (uint32_t)files[i],
                                  .aio_rw_flags = RWF_DSYNC,
                                  .aio_buf = (uintptr_t)block,
                                  .aio_nbytes = BLOCK,
                                  .aio_offset = position};
        pointers[i] = &writes[i];
    }
    int64_t began_us = raw_now_us();
    require(syscall(SYS_io_submit, context, count, pointers) == count, "io_submit");
    require(syscall(SYS_io_getevents, context, count, count, events, NULL) == count, "io_getevents");
    for (long i = 0; i < count; i++) require(events[i].res == BLOCK, "a durable write");
    return raw_now_us() - began_us;
}

static void measure_durable(struct floor *f, long count)
{
    static int64_t us[DURABLE_WRITES];
    int files[DURABLE_FILES_MAX];
    aio_context_t context = 0;
    if (syscall(SYS_io_setup, count, &context) != 0) return; /* some containers forbid it */
    f->bytes = (int64_t)BLOCK * DURABLE_WRITES;
    for (long i = 0; i < count; i++) {
        open_file(f);
        write_step(f);
        require(fdatasync(f->file) == 0, "fdatasync");
        (void)posix_fadvise(f->file, 0, 0, POSIX_FADV_DONTNEED);
        (void)fcntl(f->file, F_SETFL, O_DIRECT);
        files[i] = f->file;
    }
    for (int64_t i = 0; i < DURABLE_WRITES; i++) us[i] = write_blocks_us(context, files, count, i * BLOCK);
    sort_i64(us, DURABLE_WRITES);
    (void)printf("durable-%ld %lld\n", count, (long long)us[DURABLE_WRITES / 2]);
    for (long i = 0; i < count; i++) close(files[i]);
    (void)syscall(SYS_io_destroy, context);
}

int main(int argc, char **argv)
{
    int64_t megabytes = 0;
    if (argc != 3 || !str_parse_i64(slice_str(argv[2]), &megabytes) || megabytes < 1 || megabytes > 100000) {
        (void)fprintf(stderr, "usage: floor DIRECTORY MEGABYTES\n");
        return 2;
    }
    struct ring ring;
    struct floor f = {.directory = argv[1], .bytes = (megabytes * 1000000 / LARGE_PIECE + 1) * LARGE_PIECE};
    f.piece = aligned_alloc(HUGE_PAGE, HUGE_PAGE);
    require(f.piece != NULL, "aligned_alloc");
    (void)madvise(f.piece, HUGE_PAGE, MADV_HUGEPAGE);
    memset(f.piece, 1, HUGE_PAGE);
    const struct iovec buffer = {f.piece, PIECE};
    if (ring_open(&ring) && syscall(SYS_io_uring_register, ring.fd, IORING_REGISTER_BUFFERS, &buffer, 1) == 0) f.ring = &ring;
    measure_steps(&f);
    measure_durable(&f, 1);
    measure_durable(&f, DURABLE_FILES_MAX);
    free(f.piece);
    return 0;
}
