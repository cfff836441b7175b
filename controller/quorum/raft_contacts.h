/* What each of the other controllers said last, in words for people.
 *
 * raft_node reports every answer and every failure here. While this node knows no leader, a log line names each controller and what is
 * wrong with it: after 5 s, then after 10 s more, and so on up to every 5 minutes. One more line says when a leader is found.
 * raft_node_quorum_view() gives the same facts.
 *
 * One owner thread. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_CONTACTS_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_CONTACTS_H

#include "controller/quorum/raft_addresses.h"

struct raft_contacts;

/* `config` and `addresses` must stay. No line comes before raft_contacts_leader(). */
struct raft_contacts *raft_contacts_create(struct env *env, const struct raft_node_config *config, const struct raft_addresses *addresses);
void raft_contacts_destroy(struct raft_contacts *contacts);

/* A request to that controller got no answer. */
void raft_contacts_failed(struct raft_contacts *contacts, int32_t node_id, enum err err);
/* `answer` NULL: it was no message between controllers. `own_cluster`: the cluster of this node or, with `is_unborn`, the one that its
 * records belong to, if any. Returns true if the answer comes from another cluster. The first time a log line says so at once. */
bool raft_contacts_answered(struct raft_contacts *contacts, int32_t node_id, const struct raft_message *answer, struct uuid own_cluster,
                            bool is_unborn);
/* The leader that this node knows, or RAFT_NOBODY. Log lines come only after the first call. */
void raft_contacts_leader(struct raft_contacts *contacts, int32_t leader_id);
/* For a node that has halted: the log must end with the reason for that, and not with lines about the missing leader. */
void raft_contacts_stop_waiting(struct raft_contacts *contacts);
/* The seeds have answered with these node ids. */
void raft_contacts_set_listed(struct raft_contacts *contacts, const struct raft_voters *listed);
/* That controller is of the same cluster, but of another generation. */
void raft_contacts_other_generation(struct raft_contacts *contacts, int32_t node_id, uint32_t theirs, uint32_t ours);
void raft_contacts_view(const struct raft_contacts *contacts, struct raft_quorum_view *view);

/* "1, 2, 3" */
void raft_voter_ids_text(const struct raft_voters *voters, char *text, size_t size);

#endif
