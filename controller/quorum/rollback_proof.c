/* See rollback_proof.h. */
#include "controller/quorum/rollback_proof.h"

#include <inttypes.h>
#include <stdio.h>

#define INDEX_MAX (INT64_MAX / 4)

enum { KEEPER_HAS_ORIGINAL = 1, KEEPER_IS_BROKER_ONLY = 2 };

void raft_rollback_write(const struct raft_rollback *rollback, struct writer *w)
{
    const struct raft_keeper *keeper = &rollback->keeper;
    writer_i64(w, rollback->fork_index);
    writer_i64(w, rollback->original_term);
    writer_i64(w, rollback->original_id);
    writer_i64(w, rollback->highest_index);
    writer_i32(w, rollback->witness_id);
    writer_i32(w, keeper->id);
    writer_u8(w, (keeper->has_original ? KEEPER_HAS_ORIGINAL : 0) | (keeper->is_broker_only ? KEEPER_IS_BROKER_ONLY : 0));
    writer_i64(w, keeper->last_term);
    writer_i64(w, keeper->last_index);
    writer_bytes(w, slice_make(rollback->diverged.bytes, sizeof rollback->diverged.bytes));
}

bool raft_rollback_read(struct raft_rollback *rollback, struct reader *r)
{
    struct raft_keeper *keeper = &rollback->keeper;
    rollback->fork_index = reader_i64(r);
    rollback->original_term = reader_i64(r);
    rollback->original_id = reader_i64(r);
    rollback->highest_index = reader_i64(r);
    rollback->witness_id = reader_i32(r);
    keeper->id = reader_i32(r);
    uint8_t flags = reader_u8(r);
    keeper->has_original = flags & KEEPER_HAS_ORIGINAL;
    keeper->is_broker_only = flags & KEEPER_IS_BROKER_ONLY;
    keeper->last_term = reader_i64(r);
    keeper->last_index = reader_i64(r);
    for (size_t i = 0; i < sizeof rollback->diverged.bytes; i++) rollback->diverged.bytes[i] = reader_u8(r);
    return reader_ok(r) && rollback->fork_index >= 0 && rollback->highest_index >= 0 && rollback->highest_index <= INDEX_MAX;
}

void raft_rollback_describe(const struct raft_rollback *rollback, char text[static ROLLBACK_TEXT_MAX])
{
    const struct raft_keeper *keeper = &rollback->keeper;
    int used = snprintf(text, ROLLBACK_TEXT_MAX,
                        "the metadata has gone back in time: node %d has proof of committed changes that the active controller did not "
                        "know, from entry %" PRId64 " on. No node serves clients or deletes anything until you ",
                        rollback->witness_id, rollback->fork_index);
    size_t left = ROLLBACK_TEXT_MAX - (size_t)used;
    if (keeper->id == RAFT_NOBODY)
        (void)snprintf(text + used, left, "stop a controller and run `skiff recover --config FILE` there");
    else if (keeper->is_broker_only)
        (void)snprintf(text + used, left,
                       "stop a controller and run `skiff recover --config FILE --from DIR` there, with a copy of the metadata of node %d",
                       keeper->id);
    else
        (void)snprintf(text + used, left, "stop node %d and run `skiff recover --config FILE` there", keeper->id);
}
