/* A real store on a real loop, with calls that wait for their answers. */
#ifndef SKIFF_TESTS_SYSTEM_STORE_STORE_RIG_H
#define SKIFF_TESTS_SYSTEM_STORE_STORE_RIG_H

#include "common/assert.h"
#include "common/crc32c.h"
#include "common/io/io.h"
#include "common/store.h"

#include <stdio.h>

struct rig {
    struct io *io;
    struct env *env;
    struct store *store;
};
struct rig_call {
    struct store_call call;
    struct rig *rig;
    unsigned answers;
    enum err err;
};

/* False: see `reason`. The rig must be closed either way. */
static inline bool rig_open(struct rig *rig, const struct store_options *options, char reason[static STORE_REASON_MAX])
{
    rig->io = io_create(NULL);
    rig->env = io_env(rig->io);
    rig->store = store_open(rig->env, options, reason);
    return rig->store != NULL;
}

static inline void rig_close(struct rig *rig)
{
    store_close(rig->store);
    io_destroy(rig->io);
}

static inline void rig_on_done(struct store_call *call, enum err err, int64_t)
{
    struct rig_call *made = CONTAINER_OF(call, struct rig_call, call);
    ASSERT(!call->internal && (!err || (!call->bytes && call->reason[0])));
    made->answers++;
    made->err = err;
    io_stop(made->rig->io);
}

static inline void rig_begin(struct rig *rig, struct rig_call *made, const char *key, struct store_call call)
{
    *made = (struct rig_call){.call = call, .rig = rig};
    (void)snprintf(made->call.key, sizeof made->call.key, "%s", key);
    made->call.done = rig_on_done;
    store_begin(rig->store, &made->call);
    ASSERT(made->answers == 0);
}

static inline enum err rig_await(struct rig_call *made)
{
    while (made->answers == 0) io_run(made->rig->io);
    return made->err;
}

static inline enum err rig_run(struct rig *rig, struct rig_call *made, const char *key, struct store_call call)
{
    rig_begin(rig, made, key, call);
    return rig_await(made);
}

static inline void rig_begin_put(struct rig *rig, struct rig_call *made, const char *key, struct slice bytes)
{
    struct buf *body = buf_copy(bytes);
    rig_begin(rig, made, key, (struct store_call){.verb = STORE_PUT, .body = env_piece_buf(body), .crc = crc32c(bytes)});
    buf_unref(body);
}

static inline enum err rig_put(struct rig *rig, const char *key, const char *text)
{
    struct rig_call made;
    rig_begin_put(rig, &made, key, slice_str(text));
    return rig_await(&made);
}

/* Only the error of a call. */
static inline enum err rig_try(struct rig *rig, enum store_verb verb, const char *key)
{
    struct rig_call made;
    enum err err = rig_run(rig, &made, key, (struct store_call){.verb = verb, .is_whole = true, .size = INT32_MAX});
    buf_unref(made.call.bytes);
    return err;
}

#endif
