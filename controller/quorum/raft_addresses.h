/* Where the controllers are. Raft knows only node ids; this finds the address for one. The first of these that has one decides:
 *
 *  1. controller.quorum.voters.
 *
 *  2. The card of that member. A card is what a node says of itself with each message. An answer to a probe also has the address of the
 *     leader, which counts until the leader's own card comes.
 *
 *  3. The last entry with voters in the log that has addresses. So a node finds the voters after a restart, whatever its config says.
 *
 *  4. The newest card with that node id.
 *
 * A card belongs to a member, not to a node id. So a second node that was given the id of a voter by mistake gets none of its messages.
 * Only when the voter has been silent for two seconds while the other one followed, the leader turns to that one: its host was replaced.
 * Pure; one owner thread. */
#ifndef SKIFF_CONTROLLER_QUORUM_RAFT_ADDRESSES_H
#define SKIFF_CONTROLLER_QUORUM_RAFT_ADDRESSES_H

#include "controller/quorum/raft_node.h"

#define RAFT_CARDS_MAX 64 /* controllers with and without a vote; the one that was silent for longest is forgotten */

struct raft_addresses;

/* `config` and `raft` must stay. */
struct raft_addresses *raft_addresses_create(const struct raft_node_config *config, const struct raft *raft);
void raft_addresses_destroy(struct raft_addresses *addresses);
/* NULL: controller.quorum.voters does not name that node. */
const struct raft_node_voter *raft_listed_address(const struct raft_node_config *config, int32_t id);
static inline const char *raft_controllers_setting(const struct raft_node_config *config)
{
    if (config->meeting) return "zookeeper.connect";
    return config->seeds ? "controller.quorum.bootstrap.servers" : "controller.quorum.voters";
}
uint32_t raft_count_seeds(const char *seeds);
/* False if these cannot be a host and a port. Hosts from the network end up in log lines and JSON. */
bool raft_address_set(struct raft_node_voter *address, int32_t id, struct slice host, uint32_t port);
bool raft_address_equal(const struct raft_node_voter *a, const struct raft_node_voter *b);

/* `id` may be that of a seed. NULL: unknown. Valid until the next call that is not const. */
const struct raft_node_voter *raft_addresses_find(const struct raft_addresses *addresses, int32_t id);
/* NULL: that member has said nothing, or is no controller. */
const struct raft_card *raft_addresses_card(const struct raft_addresses *addresses, struct raft_member member);
/* The card to send with this message. */
void raft_addresses_own_card(const struct raft_addresses *addresses, const struct raft_message *message, struct raft_card *card);
/* Takes a message that is not of another cluster. `asked_id`: the node or seed that it is the answer of, or RAFT_NOBODY. */
void raft_addresses_hear(struct raft_addresses *addresses, const struct raft_message *message, const struct raft_card *card,
                         int32_t asked_id, int64_t now_us);
/* Counts like a card of that member, until it sends one. */
void raft_addresses_move(struct raft_addresses *addresses, struct raft_member member, const struct raft_node_voter *to, int64_t now_us);
/* Whether `id` is a seed at which an empty node answers that also answers at another seed. One of the two names may be stale. */
bool raft_addresses_is_repeated_seed(const struct raft_addresses *addresses, int32_t id);
/* The node ids behind the seeds. False until each has answered that it is in no cluster. */
bool raft_addresses_of_empty_seeds(const struct raft_addresses *addresses, struct raft_voters *ids);

/* The addresses of the current and the `wanted` voters, for an entry. Returns one reference. */
struct buf *raft_addresses_encode(const struct raft_addresses *addresses, const struct raft_voters *wanted);
/* Whether the log has the right address of each voter that controller.quorum.voters does not name. */
bool raft_addresses_are_logged(const struct raft_addresses *addresses);
/* To be called when the entries after `applied_index` may have other addresses than before. */
void raft_addresses_read_log(struct raft_addresses *addresses, int64_t applied_index, int64_t now_us);
void raft_addresses_on_applied(struct raft_addresses *addresses, const struct raft_entry *entry);

/* A snapshot replaces entries with addresses, so it has the last ones in front of the owner's state. Without such entries it is the state
 * alone. Takes over the reference of `state`, and returns one. */
struct buf *raft_addresses_put_before(const struct raft_addresses *addresses, struct buf *state);
/* The same with these addresses, for a quorum that has no log yet. */
struct buf *raft_addresses_put_given(const struct raft_node_voter *given, uint32_t count, struct slice state);
/* Returns the owner's state. */
struct slice raft_addresses_take_from(struct raft_addresses *addresses, struct slice snapshot);

#endif
