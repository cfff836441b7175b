/* The file quorum-state: who this node is, and Raft's hard state.
 *
 * It has two slots, 4 KiB apart, which are written in turn, each with a sequence number and a CRC-32C. If a crash tears a write, the other
 * slot is as it was. So one commit of one file is enough, without a temporary file or a rename. A slot is written only after the one before
 * is durable.
 *
 * A third page says which terms are known to be committed. It changes with each commit, and is flushed only with a snapshot or a
 * slot: after a power cut it may be behind or torn, and the node then notices fewer rollbacks. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_STORE_STATE_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_STORE_STATE_H

#include "controller/quorum/raft_store.h"

struct store_state {
    struct env *env;
    struct env_file *file;
    uint64_t durable_sequence; /* a write that is not durable yet is overwritten by the next */
    struct raft_store_identity identity;
};

/* Reads it, or draws an identity and writes the first slot without a commit (identity.is_new). ERR_CORRUPT: neither slot is whole,
 * or the directory belongs to another node id. RAFT_NOBODY stands for any id. */
enum err store_state_open(struct store_state *state, struct env *env, const char *directory, int32_t node_id,
                          struct uuid proposed_cluster_id, struct raft_hard_state *hard_state);
void store_state_close(struct store_state *state);
enum err store_state_write(struct store_state *state, const struct raft_hard_state *hard_state);
/* For a commit that may run beside that of a slot. Linux reports a failed write once to each descriptor, and the slot's commit must see it.
 * NULL: the file cannot be opened now. */
struct env_file *store_state_open_again(const struct store_state *state, const char *directory);
void store_state_write_history(const struct store_state *state, const struct term_history *history);
/* The history is empty if it cannot be read. */
void store_state_read_history(const struct store_state *state, struct term_history *history);
/* The last write is durable. */
static inline void store_state_durable(struct store_state *state) { state->durable_sequence++; }

#endif
