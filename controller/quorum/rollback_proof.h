/* The proof of a rollback as bytes, for quorum-state and for probes, and as words, for people. Pure. */
#ifndef SKIFF_CONTROLLER_QUORUM_ROLLBACK_PROOF_H
#define SKIFF_CONTROLLER_QUORUM_ROLLBACK_PROOF_H

#include "common/reader.h"
#include "controller/raft/raft.h"

#define ROLLBACK_TEXT_MAX 400

void raft_rollback_write(const struct raft_rollback *rollback, struct writer *w);
/* Zeros are read as "no rollback". */
NODISCARD bool raft_rollback_read(struct raft_rollback *rollback, struct reader *r);
/* What has happened, and the command that repairs it. */
void raft_rollback_describe(const struct raft_rollback *rollback, char text[static ROLLBACK_TEXT_MAX]);

#endif
