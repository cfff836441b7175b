/* struct env on a real system: one libuv loop, its sockets and files, and the lanes, whose threads wait for disks so that the loop need
 * not.
 *
 * An io belongs to the thread that runs it. Only io_stop(), env_post() to its env and the file references are for any thread.
 * Sockets are watched with uv_poll and served with our own readv, writev and sendfile: all that is written to a stream in one
 * turn leaves in one call. Waiting system calls (fdatasync, cold reads, name look-ups, work) run on lanes: small sets of threads
 * that are made when first needed and never shared between kinds, so that a slow disk does not delay a name look-up. */
#ifndef SKIFF_COMMON_IO_IO_H
#define SKIFF_COMMON_IO_IO_H

#include "common/env.h"

struct io;

/* The logger must outlive the io. */
struct io *io_create(const struct logger *logger);
/* NULL: the process has too many open files. */
struct io *io_try_create(const struct logger *logger);
struct env *io_env(struct io *io);
/* Serves until io_stop(); may be called again. */
void io_run(struct io *io);
void io_stop(struct io *io); /* any thread */
/* For a program that runs the io only while it waits for something. Renews the clock, and takes in what has happened since, such as closed
 * connections. It does not block. */
void io_catch_up(struct io *io);
/* Ends all operations without their done(): those that run are waited for. Call it before the structs that contain them are freed. */
void io_drop_operations(struct io *io);
/* Does the same, and closes what is open. No callback comes any more. */
void io_destroy(struct io *io);

/* For a process whose data need not survive the machine: flushes succeed without the disk. Call it before there is an io. */
void io_skip_flushes(void);
bool io_skips_flushes(void);

/* For how much of the last interval of ten seconds the loop of this io_env() did not wait for events. */
int32_t io_busy_percent(struct env *env);

/* Runs the io on a thread of its own, until io_stop(). */
void io_start_thread(struct io *io, const char *name);
void io_join_thread(struct io *io);

/* Calls fn on the loop's thread whenever the signal comes. At most one registration a signal. */
void io_on_signal(struct io *io, int signal_number, void (*fn)(void *user, int signal_number), void *user);

/* Makes a stream of a connected socket, and takes it over. */
struct env_stream *io_adopt_socket(struct io *io, int fd, env_stream_fn handler, void *user);

/* The stores of TLS options as PEM, for a library with TLS of its own. NULL: the options have no such part. Any thread. */
struct tls_pem {
    char *key, *chain, *trusted;
};
NODISCARD bool io_tls_export(const struct tls_options *options, struct tls_pem *pem, char reason[static TLS_REASON_MAX]);
void tls_pem_deinit(struct tls_pem *pem);

/* Lines on stderr: [2026-01-31 12:00:00,123] INFO [component] text */
struct logger io_stderr_logger(enum log_level level);

#endif
