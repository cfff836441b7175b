/* The only door to the outside: clock, randomness, files, byte streams, timers, work and messages between threads.
 *
 * Two implementations: common/io (libuv, OpenSSL; the real process) and tests/sim (virtual time, a network that delays, cuts
 * and splits, disks that lose or tear what was not committed). Everything else is written against this header and linked
 * unchanged into both.
 *
 * A struct env is one loop thread. All functions are called on that thread and all callbacks come on it, never from inside
 * the call that asked for them; the exceptions are marked "any thread". Monotonic time (microseconds, starts anywhere) comes
 * with each callback as now_us; it goes on while the machine is suspended. One turn of the loop delivers any number of callbacks
 * and then, once, those registered with env_at_turn_end(): that is where appends and replies of the turn are put together.
 *
 * Errors are enum err. Paths are absolute or relative to the working directory, UTF-8, at most PATH_BYTES_MAX bytes. */
#ifndef SKIFF_COMMON_ENV_H
#define SKIFF_COMMON_ENV_H

#include "common/budget.h"
#include "common/buf.h"
#include "common/err.h"
#include "common/heap.h"
#include "common/list.h"
#include "common/logger.h"
#include "common/tls_options.h"
#include "common/uuid.h"

#define ENV_ADDRESS_MAX 64 /* an address as text, with its end */

struct env;
struct env_file;
struct env_piece;
struct env_stream;
struct env_listener;
struct env_tls;
struct store;
struct store_options;

/* ---- time and randomness ------------------------------------------------------------------------------------------- */

/* Milliseconds since 1970. May jump either way: for record timestamps and retention, never for timeouts. */
int64_t env_wall_ms(struct env *env);
uint64_t env_random64(struct env *env);
struct uuid env_random_uuid(struct env *env);
/* Nanoseconds of the monotonic clock at this moment, while env_now_us() stands still within a turn. To measure what work costs, never for
 * deadlines. */
int64_t env_clock_ns(struct env *env);
struct budget_watch *env_budgets(struct env *env);
/* The time of the current turn, for code that is started outside a callback. */
int64_t env_now_us(struct env *env);
const struct logger *env_logger(struct env *env);

/* One deadline, owned by the caller and embedded where it is needed. */
struct env_timer {
    struct heap_node node; /* the env's */
    void (*fire)(struct env_timer *timer, int64_t now_us);
};
void env_timer_init(struct env_timer *timer, void (*fire)(struct env_timer *timer, int64_t now_us));
/* Replaces an earlier setting. A time in the past fires in the next turn. */
void env_timer_set(struct env *env, struct env_timer *timer, int64_t at_us);
/* Does nothing when the timer is not set. */
void env_timer_clear(struct env *env, struct env_timer *timer);

/* run() is called once at the end of this turn, however often it is scheduled. If it schedules itself again, it runs again in the same
 * turn, so that everything which follows from a turn leaves together. The caller must see to it that this ends. */
struct env_turn_end {
    struct list_node node; /* the env's */
    void (*run)(struct env_turn_end *turn_end, int64_t now_us);
};
void env_at_turn_end(struct env *env, struct env_turn_end *turn_end);
void env_cancel_turn_end(struct env *env, struct env_turn_end *turn_end);

/* ---- completions --------------------------------------------------------------------------------------------------- */

/* An operation that completes later. It is embedded in the caller's own state, which must live until done() is called. An operation cannot
 * be cancelled: done() comes exactly once. If the env ends before, dropped() comes instead. */
struct env_op {
    void (*done)(struct env_op *op, enum err err, int64_t now_us);
    void (*dropped)(struct env_op *op); /* optional: frees what done() would have freed, and does nothing else */
    void *internal[4];                  /* the env's */
};

/* ---- files, at once ------------------------------------------------------------------------------------------------ */

enum env_open_flags {
    ENV_OPEN_READ = 1,
    ENV_OPEN_WRITE = 2,
    ENV_OPEN_CREATE = 4,   /* when missing; durable only after a commit that names its directory */
    ENV_OPEN_TRUNCATE = 8, /* empty it */
    ENV_OPEN_DIRECT = 16,  /* for env_write_durable(). Passes by the page cache where the file system can: see ENV_BLOCK */
};
/* With ENV_OPEN_DIRECT the address, size and position of each read and write must be multiples of this. */
#define ENV_BLOCK ((size_t)4096)
/* The first such address in a buffer, which therefore needs ENV_BLOCK bytes more than it shall hold. */
static inline uint8_t *env_first_block(struct buf *buf) { return buf->data + (0 - (uintptr_t)buf->data) % ENV_BLOCK; }

/* One reference. */
enum err env_open(struct env *env, const char *path, unsigned flags, struct env_file **out);
struct env_file *env_file_ref(struct env_file *file); /* any thread */
void env_file_unref(struct env_file *file);           /* any thread; the last one closes */
enum err env_file_size(struct env_file *file, int64_t *size);
/* The time of the last change of the file, as the wall clock showed it then. */
enum err env_file_changed_ms(struct env_file *file, int64_t *changed_ms);

/* Writes all the slices one after the other at `position`, or fails: ERR_NO_SPACE (part of it may be in the file) or ERR_IO.
 * Goes to the page cache: durable only after a commit. */
enum err env_pwritev(struct env *env, struct env_file *file, const struct slice *slices, size_t count, int64_t position);
enum err env_truncate(struct env *env, struct env_file *file, int64_t size);
/* Reserves space without changing the size. Returns ERR_OK on a file system that cannot do that. */
enum err env_allocate(struct env *env, struct env_file *file, int64_t position, int64_t size);
/* Reads up to `size` bytes without waiting for a disk; *got < size only at the end of the file. ERR_AGAIN: the bytes are not in memory. On
 * a file system that cannot tell what is in memory, this waits for the disk. */
enum err env_pread_now(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);
/* The same, waiting for the disk: start-up, recovery, chores and tools only. */
enum err env_pread_wait(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);

/* Makes the next reads of the file come from the disk. Recovery calls it before it reads, for this reason: after a failed flush Linux marks
 * the pages clean and keeps their new content. The next process reads that content, and no flush reports the error again. Without this call
 * recovery would take records for durable that a power cut takes away.
 *
 * Waits until all dirty pages are written (ERR_IO: that failed), then drops the cached pages of the file: for start-up and recovery only.
 * ERR_OK promises nothing on a file system that does not use Linux's page cache (ZFS) or has no disk (tmpfs), nor for pages that another
 * process maps or reads at this moment. */
enum err env_drop_cache(struct env *env, struct env_file *file);
/* The same for the bytes from `position` on. */
enum err env_drop_cache_from(struct env *env, struct env_file *file, int64_t position);

enum err env_rename(struct env *env, const char *from, const char *to);
enum err env_link(struct env *env, const char *from, const char *to); /* gives a file a second name */
enum err env_unlink(struct env *env, const char *path);
enum err env_mkdir(struct env *env, const char *path); /* with missing parents; an existing directory is ok */
/* The same, and makes its name and those of its parents durable. Waits for the disk: for start-up only. */
enum err env_mkdir_durable(struct env *env, const char *path);
enum err env_rmdir(struct env *env, const char *path);
/* Calls `each` for every entry but "." and "..", in byte order of the names. The name lives only during the call. */
enum err env_list(struct env *env, const char *path, void (*each)(void *context, const char *name, bool is_directory), void *context);
/* Free and total bytes of the file system. */
enum err env_space(struct env *env, const char *path, int64_t *free_bytes, int64_t *total_bytes);
/* Locks the file until the process ends. ERR_IN_USE when another process has locked it. */
enum err env_lock_file(struct env *env, const char *path);

/* ---- files, later -------------------------------------------------------------------------------------------------- */

/* `into` must live until done(). op->internal is the env's; *got is set before done(). With `into` NULL the bytes only come into the page
 * cache. */
void env_pread(struct env *env, struct env_op *op, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);

/* Makes durable what was written to the files before this call, and what was created, renamed and removed in the directories before it.
 * done(ERR_OK) means that all of it survives a power cut. After an error nobody knows what is on the disk, even if a later commit succeeds,
 * because Linux marks the lost pages clean: the caller takes the log directory offline.
 *
 * The env takes its own file references and copies of the paths. Commits may complete in any order. A directory that is gone by then is not
 * an error: its removal becomes durable with a commit of the directory that it was in. */
void env_commit(struct env *env, struct env_op *op, struct env_file *const *files, size_t file_count, const char *const *directories,
                size_t directory_count);
/* The same, but waits for the disk: for start-up and shutdown only. */
enum err env_commit_wait(struct env *env, struct env_file *const *files, size_t file_count, const char *const *directories,
                         size_t directory_count);

/* Whether env_write_at_commit() suits the file: its file system has direct I/O, and never lacks space that env_allocate() has reserved. */
bool env_can_write_direct(struct env_file *file);
/* The next env_commit() of `file` first writes these buffers at `position`, past the page cache, and fills their last block with zeros.
 * `position` is a multiple of ENV_BLOCK. The env takes its own references. Nothing else may change the file until that commit has ended. */
void env_write_at_commit(struct env *env, struct env_file *file, const struct env_piece *pieces, size_t count, int64_t position);
/* Afterwards that write is either over or will never begin, and the file may be changed. Waits for the disk if it is running. */
void env_cancel_write(struct env_file *file);

/* Writes `size` bytes from env_first_block(buf) to a file that was opened with ENV_OPEN_DIRECT. done(ERR_OK) means that they survive a
 * power cut. Does not wait behind commits. The env takes its own references; the bytes must not change until done(). */
void env_write_durable(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, size_t size, int64_t position);
/* After a failed commit: writes the bytes of `buf` once more, commits them, and reads them back from the medium. Reading back is needed
 * because a file system may accept the second write and still count the blocks as never written. done(ERR_OK): the medium has them. The env
 * takes its own references. */
void env_rewrite(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, int64_t position);

/* ---- byte streams -------------------------------------------------------------------------------------------------- */

enum env_stream_event_type {
    ENV_STREAM_CONNECTED, /* env_connect() has succeeded; after env_stream_start_tls(): the handshake has */
    ENV_STREAM_BYTES,     /* some bytes came; the slice lives during the callback only */
    ENV_STREAM_DRAINED,   /* all that was written has been handed to the kernel */
    ENV_STREAM_CLOSED,    /* the peer closed, there was an error, or connecting failed. The last event: afterwards the stream is gone */
};
struct env_stream_event {
    enum env_stream_event_type type;
    int64_t now_us;
    struct slice bytes; /* BYTES; with CLOSED and ERR_TLS the reason in words */
    enum err err;       /* CLOSED: ERR_RESET, ERR_REFUSED (nobody listens there: that process is dead), ERR_TIMEOUT, ERR_UNRESOLVED, ... */
};
typedef void (*env_stream_fn)(void *user, struct env_stream *stream, const struct env_stream_event *event);

/* Part of an output. The stream takes over the reference. */
struct env_piece {
    struct buf *buf;       /* or NULL: a file range */
    struct env_file *file; /* or NULL */
    int64_t position;      /* first byte: in buf->data, or in the file */
    int64_t length;
};
static inline struct env_piece env_piece_buf(struct buf *buf) { return (struct env_piece){.buf = buf, .length = (int64_t)buf->size}; }
static inline struct env_piece env_piece_file(struct env_file *file, int64_t position, int64_t length)
{
    return (struct env_piece){.file = file, .position = position, .length = length};
}

/* `accepted` is called for each new connection and sets its handler with env_stream_handle(). A connection without a handler is closed. */
typedef void (*env_accept_fn)(void *user, struct env_stream *stream, int64_t now_us);
/* A new connection on its way to another loop of this process. */
struct env_handover {
    void (*arrived)(struct env_handover *handover, struct env_stream *stream, int64_t now_us); /* there, like an env_accept_fn */
    void (*dropped)(struct env_handover *handover);                                            /* that loop has ended first */
};
/* Only inside `accepted`, in place of setting a handler. Afterwards the stream is gone for this loop. */
void env_stream_hand_over(struct env_stream *stream, struct env *target, struct env_handover *handover);
/* Port 0: the system chooses one. `host` is an address, a name, or "" for all interfaces. */
enum err env_listen(struct env *env, const char *host, uint16_t port, env_accept_fn accepted, void *user, struct env_listener **out);
uint16_t env_listener_port(const struct env_listener *listener);
void env_listener_close(struct env *env, struct env_listener *listener);
/* A paused listener accepts no connections: new ones wait in the system's queue. */
void env_listener_pause(struct env *env, struct env_listener *listener, bool is_paused);
/* Writes an address in the form that env_stream_peer() has. Returns false if the text is not an address; names are not looked up. */
NODISCARD bool env_address(struct env *env, struct slice text, char address[static ENV_ADDRESS_MAX]);

/* Never fails at once: a failure comes as CLOSED. `timeout_us` bounds resolving and connecting. */
struct env_stream *env_connect(struct env *env, const char *host, uint16_t port, int64_t timeout_us, env_stream_fn handler, void *user);
void env_stream_handle(struct env_stream *stream, env_stream_fn handler, void *user);
/* Queues the pieces. They leave in order, at the latest when the turn ends. The queue has no limit: callers that produce much look at
 * env_stream_queued(). */
void env_write(struct env *env, struct env_stream *stream, const struct env_piece *pieces, size_t count);
/* Bytes written and not yet handed to the kernel. */
int64_t env_stream_queued(const struct env_stream *stream);
/* No ENV_STREAM_BYTES comes until env_stream_resume(). TCP slows the peer down. */
void env_stream_pause(struct env *env, struct env_stream *stream);
void env_stream_resume(struct env *env, struct env_stream *stream);
/* Drops what is queued. No event comes any more: the stream is gone. */
void env_stream_close(struct env *env, struct env_stream *stream);
/* The same after what is queued has left (at most 5 s). */
void env_stream_finish(struct env *env, struct env_stream *stream);
/* Offers memory for the next bytes, which spares a long message a copy. The bytes that fit go there, and the slice of their
 * ENV_STREAM_BYTES points there. The offer holds for one such event, and the memory must stay until then or until the stream ends; size 0
 * takes the offer back. The read that fills the memory may bring a second event at once, even if the first one paused the stream. */
void env_stream_read_into(struct env_stream *stream, uint8_t *room, size_t size);
/* The peer's address without port, e.g. "127.0.0.1"; lives as long as the stream. */
const char *env_stream_peer(const struct env_stream *stream);

/* ---- TLS and downloads ---------------------------------------------------------------------------------------------- */

/* Reads the keys and certificates, which waits for the disk. From then on their files are read again when they change. */
enum err env_tls_create(struct env *env, const struct tls_options *options, struct env_tls **out, char reason[static TLS_REASON_MAX]);
/* New connections get these options; open ones go on. With `is_trial` nothing changes. After an error the keys stay as they
 * were until the files can be used, but a server no longer lets clients in by a truststore that the options have replaced. */
enum err env_tls_update(struct env *env, struct env_tls *tls, const struct tls_options *options, bool is_trial,
                        char reason[static TLS_REASON_MAX]);
/* When the own certificate expires, in seconds since 1970; 0: there is none. */
int64_t env_tls_expiry_s(struct env *env, const struct env_tls *tls);
void env_tls_destroy(struct env *env, struct env_tls *tls);

/* Call it on a new stream, before any event. CONNECTED comes when the handshake is done, CLOSED if that takes more than 10 s. A client
 * gives the `host` that it has dialed. A server gives NULL; with `is_optional` it lets a peer go on that does not begin with TLS. */
void env_stream_start_tls(struct env_stream *stream, struct env_tls *tls, const char *host, bool is_optional);
bool env_stream_is_encrypted(const struct env_stream *stream);
/* The subject of the client's verified certificate as Java writes it (RFC 2253), or NULL. Lives as long as the stream. */
const char *env_stream_subject(const struct env_stream *stream);

/* Gets a small document from an http:, https: or file: URL. The struct must live until done(), or until the env drops its operations. */
struct env_download {
    const char *url;
    struct tls_options trust;  /* only its truststore counts; without one, the system's certificates do */
    const char *form, *header; /* both NULL, or the body and one header line of a POST, which follows no redirect */
    size_t bytes_max;
    /* `body` lives during the call. Null: `reason` says what went wrong. */
    void (*done)(struct env_download *download, struct slice body, const char *reason, int64_t now_us);
};
void env_download(struct env *env, struct env_download *download);

/* ---- work and messages --------------------------------------------------------------------------------------------- */

/* Runs fn(arg) on another thread (the simulator: later, on this one), then op->done(OK). fn shares nothing with the loop but
 * `arg`, immutable buffers and file references. */
void env_work(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg);
#define ENV_WORK_THREADS 9 /* of one loop, each started on first use: seven check batches, one parses schemas, one is left for logins */
/* The same for work that no request waits for, on threads of its own. fn may wait for the disk: it may pass `env` to env_pread_wait(),
 * env_pwritev() and env_truncate(). It should return within some milliseconds, because a stop waits for it. */
void env_chore(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg);
/* Like env_chore(), on the threads of env_pread(): for reads that a request waits for. fn may also call env_pread_now(). */
void env_read_work(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg);
/* Runs fn(arg, 0) to fn(arg, count - 1) on a thread each (the simulator: one after the other), and waits for them: for start-up only. The
 * loop stands still, so fn may use the clocks, randomness, the logger, env_commit_wait() and the file calls that answer at once. */
void env_parallel(struct env *env, size_t count, void (*fn)(void *arg, size_t number), void *arg);

/* A message between loops of one process, embedded in the sender's struct; ownership moves with it. */
struct env_message {
    struct list_node node;                                        /* the env's */
    void (*deliver)(struct env_message *message, int64_t now_us); /* on the target's thread */
    void (*dropped)(struct env_message *message);                 /* optional: the target ended first; frees the message */
};
void env_post(struct env *target, struct env_message *message); /* any thread */

/* For the implementations, when an env ends. */
static inline void env_op_drop(struct env_op *op)
{
    if (op->dropped) op->dropped(op);
}
void env_drop_messages(struct list *messages);

/* Says that a rare state was reached. The simulator's nightly run counts these marks, and fails if one was never reached. */
void env_mark(struct env *env, const char *name);

/* ---- for the implementations ----------------------------------------------------------------------------------------
 * env.c forwards each call above to this table; an implementation embeds struct env first in its own struct. */
struct env_tls_ops {
    enum err (*create)(struct env *env, const struct tls_options *options, struct env_tls **out, char *reason);
    enum err (*update)(struct env_tls *tls, const struct tls_options *options, bool is_trial, char *reason);
    int64_t (*expiry_s)(const struct env_tls *tls);
    void (*destroy)(struct env_tls *tls);
    void (*start)(struct env_stream *stream, struct env_tls *tls, const char *host, bool is_optional);
    bool (*is_encrypted)(const struct env_stream *stream);
    const char *(*subject)(const struct env_stream *stream);
    void (*download)(struct env *env, struct env_download *download);
};
struct env_ops {
    int64_t (*wall_ms)(struct env *env);
    uint64_t (*random64)(struct env *env);
    int64_t (*clock_ns)(struct env *env);
    enum err (*open)(struct env *env, const char *path, unsigned flags, struct env_file **out);
    void (*file_close)(struct env_file *file); /* last reference; any thread */
    enum err (*file_size)(struct env_file *file, int64_t *size);
    enum err (*file_changed_ms)(struct env_file *file, int64_t *changed_ms);
    enum err (*pwritev)(struct env *env, struct env_file *file, const struct slice *slices, size_t count, int64_t position);
    enum err (*truncate)(struct env *env, struct env_file *file, int64_t size);
    enum err (*allocate)(struct env *env, struct env_file *file, int64_t position, int64_t size);
    enum err (*pread_now)(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);
    enum err (*pread_wait)(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);
    enum err (*drop_cache)(struct env *env, struct env_file *file, int64_t position);
    enum err (*rename)(struct env *env, const char *from, const char *to);
    enum err (*link)(struct env *env, const char *from, const char *to);
    enum err (*unlink)(struct env *env, const char *path);
    enum err (*mkdir)(struct env *env, const char *path);
    enum err (*rmdir)(struct env *env, const char *path);
    enum err (*list)(struct env *env, const char *path, void (*each)(void *, const char *, bool), void *context);
    enum err (*space)(struct env *env, const char *path, int64_t *free_bytes, int64_t *total_bytes);
    enum err (*lock_file)(struct env *env, const char *path);
    void (*pread)(struct env *env, struct env_op *op, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);
    void (*commit)(struct env *env, struct env_op *op, struct env_file *const *files, size_t file_count, const char *const *directories,
                   size_t directory_count);
    enum err (*commit_wait)(struct env *env, struct env_file *const *files, size_t file_count, const char *const *directories,
                            size_t directory_count);
    bool (*can_write_direct)(struct env_file *file);
    void (*write_at_commit)(struct env *env, struct env_file *file, const struct env_piece *pieces, size_t count, int64_t position);
    void (*cancel_write)(struct env_file *file);
    void (*write_durable)(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, size_t size, int64_t position);
    void (*rewrite)(struct env *env, struct env_op *op, struct env_file *file, struct buf *buf, int64_t position);
    enum err (*listen)(struct env *env, const char *host, uint16_t port, env_accept_fn accepted, void *user, struct env_listener **out);
    uint16_t (*listener_port)(const struct env_listener *listener);
    void (*listener_close)(struct env *env, struct env_listener *listener);
    void (*listener_pause)(struct env_listener *listener, bool is_paused);
    bool (*address)(const char *text, char *address);
    struct env_stream *(*connect)(struct env *env, const char *host, uint16_t port, int64_t timeout_us, env_stream_fn handler, void *user);
    void (*write)(struct env *env, struct env_stream *stream, const struct env_piece *pieces, size_t count);
    int64_t (*queued)(const struct env_stream *stream);
    void (*pause)(struct env *env, struct env_stream *stream, bool paused);
    void (*stream_close)(struct env *env, struct env_stream *stream, bool after_drain);
    void (*hand_over)(struct env_stream *stream, struct env *target, struct env_handover *handover);
    const char *(*peer)(const struct env_stream *stream);
    const struct env_tls_ops *tls;
    const struct kerberos_ops *kerberos;                                                             /* common/kerberos.h */
    struct store *(*store_open)(struct env *env, const struct store_options *options, char *reason); /* common/store.h */
    void (*work)(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg);
    void (*chore)(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg);
    void (*read_work)(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg);
    void (*network_work)(struct env *env, struct env_op *op, void (*fn)(void *arg), void *arg); /* fn waits for a server */
    void (*parallel)(size_t count, void (*fn)(void *arg, size_t number), void *arg);            /* NULL: there are no threads */
    void (*post)(struct env *target, struct env_message *message);
    void (*mark)(struct env *env, const char *name);
    /* The earliest timer has changed: wake up at `at_us`. INT64_MAX: there is no timer. */
    void (*deadline_changed)(struct env *env, int64_t at_us);
};

struct env {
    const struct env_ops *ops;
    const struct logger *logger;
    int64_t now_us; /* of this turn; the implementation sets it before callbacks */
    struct heap timers;
    struct list turn_ends;
    struct budget_watch budgets;
    bool has_slow_disk; /* set by the owner: the env then spends system calls to save flushes */
};
/* First members of every implementation's file and stream structs. */
struct env_file {
    const struct env_ops *ops;
    _Atomic uint32_t references;
    bool is_from_reserve; /* few descriptors were left when it was opened: close files that are only kept in case they are needed */
};
struct env_stream {
    const struct env_ops *ops;
    env_stream_fn handler;
    void *user;
    uint8_t *room; /* of env_stream_read_into() */
    size_t room_size;
};
struct env_listener {
    const struct env_ops *ops;
};
void env_init(struct env *env, const struct env_ops *ops, const struct logger *logger, int64_t now_us);
void env_deinit(struct env *env);
/* Fires the timers that are due at env->now_us. */
void env_run_timers(struct env *env);
/* Runs the registered turn ends until none is left. Asserts after 1,000 rounds: then one registers itself for ever. */
void env_run_turn_ends(struct env *env);

#endif
