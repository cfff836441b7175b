/* How a node with an empty directory founds a cluster, or finds one.
 *
 * Such a node knows only the nodes that controller.quorum.voters lists, or only seeds. It probes them all. When all seeds have answered,
 * their node ids count as the list. The node finds one of two things.
 *
 * Everybody listed is as empty as this node, and has the same list. Then the cluster is founded:
 *
 *  1. Promise: this node writes the founders, which are the node ids and directory ids of all, to its disk, and tells them with its probes.
 *
 *  2. Seal: all have promised the same founders. Only from now on may this node campaign or vote.
 *
 *  3. The first leader's first entry carries the cluster id and the founders. The cluster id is the one that the founder with the lowest
 *     node id proposes, so all agree on it before anybody leads.
 *
 * Or there is a cluster. If this very directory is among its voters, the others have sealed without this node, and it joins them as a
 * voter. If not, this node is new there or its disk was replaced. It follows as a learner: with the old disk it may have lost votes that it
 * gave and entries that it acknowledged, so it must not vote.
 *
 * A node that does not answer may know a cluster. So nothing is founded while one of the listed nodes is silent.
 *
 * A promise may be given up: when one of the founders answers with another directory, because its disk was replaced in the middle of the
 * founding. Still there cannot be two clusters:
 *
 *  1. Suppose that p has sealed the founders F and q other founders G, and that p is in G and q is in F.
 *
 *  2. p sealed F after q had promised F, and q sealed G after p had promised G. So p went from G to F, and q went from F to G.
 *
 *  3. A promise is given up only for a directory that replaced an older one. So where F and G differ, the directories in F are
 *     newer because of p, and those in G are newer because of q. Both cannot be true.
 *
 *  4. Step 3 needs that no node takes an older directory for a newer one. Therefore the directory of a node is taken from its answers only:
 *     they come in the order of our probes, from whichever node has the address now, while a probe of a dead node may come late. And all
 *     answers are forgotten when a promise is given up.
 *
 *  5. A node that has sealed F and voted never promises again (hard.term > 0). If it restarts before it has voted, it has not sealed.
 *
 *  6. If the disk of such a node is wiped, the others may found another cluster. That loses nothing that a majority of F had, since the
 *     others of F have not voted. */
#include "common/mutant.h"
#include "controller/raft/raft_state.h"

static int place_of(const struct raft *raft, int32_t id)
{
    for (uint32_t i = 0; i < raft->config.listed_count; i++)
        if (raft->config.listed[i] == id) return (int)i;
    return -1;
}

static bool has_promised(const struct raft *raft) { return raft->hard.founders.count > 0; }

/* Other nodes may be told of the promise only when it is durable. */
static bool is_promise_durable(const struct raft *raft)
{
    return has_promised(raft) && raft->durable_write >= raft->state.unborn.promise_write;
}

void raft_birth_describe(const struct raft *raft, struct raft_voters *voters)
{
    ASSERT(raft->role == RAFT_UNBORN);
    if (is_promise_durable(raft)) {
        *voters = raft->hard.founders;
        return;
    }
    *voters = (struct raft_voters){.count = raft->config.listed_count};
    for (uint32_t i = 0; i < raft->config.listed_count; i++) voters->voters[i].id = raft->config.listed[i];
}

static void probe_peers(struct raft *raft)
{
    raft->state.unborn.probed_us = raft->now_us;
    raft_probe_all(raft);
}

/* Another node has news: probe soon, but not more often than every RAFT_FIRST_PROBE_US. */
void raft_birth_probe_soon(struct raft *raft)
{
    int64_t at_us = max_i64(raft->now_us, raft->state.unborn.probed_us + RAFT_FIRST_PROBE_US);
    raft->state.unborn.probe_delay_us = RAFT_FIRST_PROBE_US;
    raft->state.unborn.probe_deadline_us = min_i64(raft->state.unborn.probe_deadline_us, at_us);
}

static void forget_answers(struct raft *raft)
{
    for (uint32_t i = 0; i < VOTERS_MAX; i++) {
        raft->state.unborn.founders[i] = RAFT_NO_MEMBER;
        raft->state.unborn.has_same_promise[i] = false;
    }
    int own = place_of(raft, raft->config.self.id);
    if (own < 0) return;
    raft->state.unborn.founders[own] = raft->config.self;
    raft->state.unborn.proposed[own] = raft->config.proposed_cluster_id;
    raft->state.unborn.has_same_promise[own] = true;
}

void raft_birth_begin(struct raft *raft)
{
    ASSERT(raft->role == RAFT_UNBORN);
    forget_answers(raft);
    raft->state.unborn.probed_us = raft->now_us - RAFT_FIRST_PROBE_US;
    raft->state.unborn.probe_deadline_us = raft->now_us;
    raft->state.unborn.probe_delay_us = RAFT_FIRST_PROBE_US;
}

void raft_birth_set_listed(struct raft *raft, const struct raft_voters *listed)
{
    if (raft->role != RAFT_UNBORN || raft->config.listed_count > 0) return;
    raft->config.listed_count = listed->count;
    for (uint32_t i = 0; i < listed->count; i++) raft->config.listed[i] = listed->voters[i].id;
    raft_birth_begin(raft);
}

/* ---- founding -------------------------------------------------------------------------------------------------------- */

static void persist_founders(struct raft *raft, struct uuid cluster_id, const struct raft_voters *founders)
{
    ASSERT(!uuid_is_zero(cluster_id));
    ASSERT(raft->hard.term == 0 && raft_log_last_index(&raft->log) == 0);
    raft->hard.cluster_id = cluster_id;
    raft->hard.founders = *founders;
    raft_persist_hard_state(raft);
    raft->history.items[0].membership.current = *founders;
    raft->rank = raft_rank_by_id(raft);
}

static void promise_birth(struct raft *raft, const struct raft_voters *founders)
{
    bool is_another = has_promised(raft);
    persist_founders(raft, raft->state.unborn.proposed[0], founders);
    raft->state.unborn.promise_write = raft->last_write;
    if (!is_another) return;
    forget_answers(raft);
    raft_birth_probe_soon(raft);
}

static void seal(struct raft *raft)
{
    raft_become_follower(raft, 0, RAFT_NO_MEMBER);
    if (raft->config.listed_count == 1)
        raft_election_campaign(raft); /* the vote goes into the same write */
    else
        raft_election_arm(raft, raft->rank * (int64_t)RAFT_RANK_DELAY_US + raft_random_below(raft, RAFT_RANK_JITTER_US));
}

static void found_cluster(struct raft *raft)
{
    struct raft_voters founders = {0};
    bool is_unanimous = true;
    if (place_of(raft, raft->config.self.id) < 0) return;
    for (uint32_t i = 0; i < raft->config.listed_count; i++) {
        if (raft->state.unborn.founders[i].id == RAFT_NOBODY) return;
        raft_voters_put(&founders, raft->state.unborn.founders[i]);
        is_unanimous &= raft->state.unborn.has_same_promise[i];
    }
    if (!raft_voters_equal(&founders, &raft->hard.founders)) {
        promise_birth(raft, &founders);
        if (founders.count == 1) seal(raft);
    } else if (is_unanimous && is_promise_durable(raft)) {
        seal(raft);
    }
}

void raft_birth_persisted(struct raft *raft)
{
    ASSERT(raft->role == RAFT_UNBORN);
    if (!is_promise_durable(raft)) return;
    probe_peers(raft); /* to tell it */
    found_cluster(raft);
}

/* ---- joining --------------------------------------------------------------------------------------------------------- */

static void join_cluster(struct raft *raft, const struct raft_message *message)
{
    struct raft_voters voters = message->probe.voters;
    bool is_among = raft_voters_contain(&voters, raft->config.self);
    if (MUTANT("wiped_voter_votes") && raft_voters_find(&voters, raft->config.self.id)) {
        raft_voters_put(&voters, raft->config.self);
        is_among = true;
    }
    if (is_among) {
        persist_founders(raft, message->cluster_id, &voters);
        raft_become_follower(raft, 0, RAFT_NO_MEMBER);
    } else if (message->probe.leader.id != RAFT_NOBODY) {
        /* The cluster has a leader, so a majority has voted, and its founders are final. Without a leader they are not: all nodes that have
         * sealed may forget it by a restart. */
        voters.count = 0;
        raft->hard.generation = message->generation;
        persist_founders(raft, message->cluster_id, &voters);
        raft_become_learner(raft);
        raft_learner_hear(raft, message);
    }
}

/* ---- hearing --------------------------------------------------------------------------------------------------------- */

static bool has_same_list(const struct raft *raft, const struct raft_voters *voters)
{
    if (voters->count != raft->config.listed_count) return false;
    for (uint32_t i = 0; i < voters->count; i++)
        if (voters->voters[i].id != raft->config.listed[i]) return false;
    return true;
}

static void hear_of_cluster(struct raft *raft, const struct raft_message *message)
{
    /* Only an answer tells the voters. */
    bool is_usable = message->type == RAFT_PROBE_ANSWER && !uuid_is_zero(message->cluster_id) && message->probe.voters.count > 0 &&
                     raft_voters_are_valid(&message->probe.voters);
    if (!is_usable) return;
    int place = place_of(raft, message->from.id);
    if (place >= 0) raft->state.unborn.founders[place] = RAFT_NO_MEMBER;
    join_cluster(raft, message);
}

/* Takes a PROBE or a PROBE_ANSWER: both say who sends it. */
void raft_birth_hear(struct raft *raft, const struct raft_message *message)
{
    ASSERT(raft->role == RAFT_UNBORN);
    if (message->probe.is_born) {
        hear_of_cluster(raft, message);
        return;
    }
    int place = place_of(raft, message->from.id);
    bool is_fit = has_same_list(raft, &message->probe.voters) && message->from.id != raft->config.self.id && place >= 0 &&
                  !uuid_is_zero(message->from.directory_id) && !uuid_is_zero(message->probe.proposed_cluster_id);
    if (!is_fit) return;
    if (!raft_member_equal(raft->state.unborn.founders[place], message->from)) {
        raft_birth_probe_soon(raft);
        if (message->type == RAFT_PROBE) return;
        raft->state.unborn.founders[place] = message->from;
        raft->state.unborn.proposed[place] = message->probe.proposed_cluster_id;
    }
    raft->state.unborn.has_same_promise[place] = has_promised(raft) && raft_voters_equal(&message->probe.voters, &raft->hard.founders);
    found_cluster(raft);
}

void raft_birth_tick(struct raft *raft)
{
    ASSERT(raft->role == RAFT_UNBORN);
    if (raft->now_us < raft->state.unborn.probe_deadline_us) return;
    int64_t delay = raft->state.unborn.probe_delay_us;
    raft->state.unborn.probe_delay_us = min_i64(2 * delay, raft->config.heartbeat_us);
    raft->state.unborn.probe_deadline_us = raft->now_us + delay + raft_random_below(raft, delay);
    if (raft->config.listed_count == 1 && raft->config.listed[0] == raft->config.self.id)
        found_cluster(raft);
    else
        probe_peers(raft);
}
