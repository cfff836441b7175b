/* Messages from the controller to the broker of the same process, sent with env_post(). They arrive in order.
 *
 * The broker feeds RECORDS to image_replay() and SNAPSHOT to snapshot_load() on its own image. The first update after the start
 * is a SNAPSHOT, or the RECORDS at the beginning of the log. The receiver owns the message and frees it with metadata_update_destroy().
 * Any thread: immutable once posted. */
#ifndef SKIFF_CONTROLLER_METADATA_UPDATE_H
#define SKIFF_CONTROLLER_METADATA_UPDATE_H

#include "common/buf.h"
#include "common/env.h"

#define ROLLBACK_REASON "the metadata has gone back in time, and this node waits for `skiff recover`: see its log"

enum metadata_update_type {
    METADATA_UPDATE_SNAPSHOT, /* `bytes`: a snapshot at `index` */
    METADATA_UPDATE_RECORDS,  /* `bytes`: the batch at `index` */
    METADATA_UPDATE_LEADER,   /* the active controller changed; leader_id -1: not known now */
    METADATA_UPDATE_SILENCE,  /* this node misses the other controllers: they may have moved what the broker leads */
    METADATA_UPDATE_TERMS,    /* `bytes`: the committed terms (common/term_history.h). The last one lasts until this comes again */
    METADATA_UPDATE_ROLLBACK, /* `bytes`: why this node has halted, in words. The broker must stop serving */
};

struct metadata_update {
    struct env_message message; /* the sender sets `deliver` to the function that the broker gave at its start */
    void *receiver;             /* the pointer that the broker gave with it */
    enum metadata_update_type type;
    struct buf *bytes; /* one reference */
    int64_t index;
    int32_t leader_id;
    int64_t term;
    uint16_t port;    /* of the leader's controller listener */
    const char *host; /* its host; in this allocation, "" without a known leader */
};

/* Any type but LEADER. Takes over the reference to `bytes` (may be NULL). */
struct metadata_update *metadata_update_create(enum metadata_update_type type, struct buf *bytes, int64_t index);
struct metadata_update *metadata_update_create_leader(int32_t leader_id, int64_t term, const char *host, uint16_t port);
void metadata_update_destroy(struct metadata_update *update);
static inline struct metadata_update *metadata_update_of(struct env_message *message)
{
    return CONTAINER_OF(message, struct metadata_update, message);
}

#endif
