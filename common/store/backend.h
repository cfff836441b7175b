/* What the parts of the real object stores share. store_pool.c has the threads; a backend does one call at a time on each, and may wait. */
#ifndef SKIFF_COMMON_STORE_BACKEND_H
#define SKIFF_COMMON_STORE_BACKEND_H

#include "common/store.h"

#include <stdatomic.h>

/* A call as its thread sees it. It is a copy, because the caller may cancel the call and free it while the thread still waits. */
struct store_task {
    struct store_call call; /* `body` and `bytes` are counted. The backend fills in `bytes`, `crc`, `has_more` and `reason` */
    _Atomic bool is_cancelled;
    _Atomic bool has_moved; /* see `hang_reason` */
    int64_t body_read;      /* by store_read_body() */
    uint32_t body_crc;
    /* Reads a body that lies in a file. The task's thread has no env, and passes NULL. */
    enum err (*read_file)(struct env *env, struct env_file *file, void *into, size_t size, int64_t position, size_t *got);
};

/* The first member of a backend's struct. Many threads use it at once. */
struct store_backend {
    /* `session` is what a thread keeps from one task to the next. It begins as NULL. */
    enum err (*run)(struct store_backend *backend, struct store_task *task, void **session);
    void (*end_session)(void *session); /* optional */
    void (*destroy)(struct store_backend *backend);
    /* For a backend that cannot time out by itself; or NULL. It sets `has_moved` as a task goes on, and the pool fails one that does not.
     */
    const char *hang_reason;
};
/* Neither asks the store. NULL: see `reason`. */
struct store_backend *store_s3_create(const struct store_options *options, char reason[static STORE_REASON_MAX]);
struct store_backend *store_directory_create(const char *path, char reason[static STORE_REASON_MAX]);

/* ---- store_task.c -------------------------------------------------------------------------------------------------- */

/* Writes the reason, and returns `err`. */
PRINTF_LIKE(3, 4) enum err store_fail(char reason[static STORE_REASON_MAX], enum err err, const char *format, ...);
/* Whether a caller could have stored an object under this key. Lists leave out all others. */
bool store_is_key(struct slice key);
enum err store_check_call(struct store_call *call);
/* Reads the next bytes of a PUT's body, `size` at most. The last ones come only if the whole has the caller's CRC. */
enum err store_read_body(struct store_task *task, void *into, size_t size, size_t *got);
/* Makes call.bytes an empty buffer with room for `size` bytes. */
void store_make_room(struct store_task *task, size_t size);
/* Appends to call.bytes, which must have room, and extends call.crc. */
void store_append_received(struct store_call *call, struct slice bytes);
/* The two ways in which a GET does not fit an object. */
enum err store_fail_short(struct store_task *task);
enum err store_fail_large(struct store_task *task);
enum err store_fail_condition(struct store_task *task);

#endif
