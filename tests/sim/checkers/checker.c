/* See checker.h. The controllers' part; partitions are in checker_partition.c. */
#include "tests/sim/checkers/checker_internal.h"

#include "common/checked.h"

#include <stdlib.h>

void checker_init(struct checker *checker, struct verdict *verdict, struct workload *workload)
{
    *checker = (struct checker){.verdict = verdict,
                                .workload = workload,
                                .traced = getenv("SIM_TRACE"),
                                .history = &workload->history,
                                .node_count = workload->node_count,
                                .voter_count = workload->voter_count};
    for (uint32_t node = 0; node < WORKLOAD_NODES_MAX; node++) checker->nodes[node].vote = RAFT_NOBODY;
}

void checker_deinit(struct checker *checker)
{
    for (uint32_t p = 0; p < WORKLOAD_PARTITIONS_MAX; p++) {
        sim_free(checker->partitions[p].leaders);
        sim_free(checker->partitions[p].written_ms);
    }
    sim_free(checker->electors);
    sim_free(checker->raft_leaders);
    sim_free(checker->committed_in_term);
    sim_free(checker->votes);
    sim_free(checker->image_hashes);
}

int32_t *checker_slot(int32_t **array, int64_t *count, int64_t index)
{
    ASSERT(index >= 0 && index < 1 << 24);
    if (index >= *count) {
        int64_t grown = *count * 2 > index ? *count * 2 : index + 16;
        *array = sim_realloc(*array, (size_t)grown * sizeof **array);
        for (int64_t i = *count; i < grown; i++) (*array)[i] = -1;
        *count = grown;
    }
    return &(*array)[index];
}

/* ---- Raft ---------------------------------------------------------------------------------------------------------- */

uint32_t checker_set_of(const struct raft_voters *voters)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < voters->count; i++) set |= 1u << voters->voters[i].id;
    return set;
}

/* A bit for each voter. Above them, during a change, one for each of the old voters. */
static int32_t voters_of(const struct checker *checker, const struct raft_status *raft)
{
    if (!checker->workload->do_voters_change) return (1 << checker->voter_count) - 1;
    return (int32_t)(checker_set_of(&raft->membership.current) | checker_set_of(&raft->membership.outgoing) << WORKLOAD_NODES_MAX);
}

static bool is_majority(int32_t voters, int32_t nodes)
{
    const uint32_t current = (uint32_t)voters & ((1u << WORKLOAD_NODES_MAX) - 1), outgoing = (uint32_t)voters >> WORKLOAD_NODES_MAX;
    return __builtin_popcount(current & (uint32_t)nodes) * 2 > __builtin_popcount(current) &&
           (!outgoing || __builtin_popcount(outgoing & (uint32_t)nodes) * 2 > __builtin_popcount(outgoing));
}

/* The greatest index that was committed before `term` began. A candidate may sleep on its votes while later terms commit: it
 * leads for nobody, and needs nothing of theirs. */
static int64_t committed_before(struct checker *checker, int64_t term)
{
    int64_t committed = 0;
    for (int64_t t = 0; t < term && t < checker->committed_count; t++) committed = max_i64(committed, checker->committed_in_term[t]);
    return committed;
}

static void check_leader(struct checker *checker, uint32_t node, const struct raft_status *raft)
{
    int32_t *leader = checker_slot(&checker->raft_leaders, &checker->raft_term_count, raft->term);
    if (*leader == (int32_t)node) return;
    if (*leader >= 0) {
        verdict_fail(checker->verdict, "R-ELEC", "term %lld has the leaders %d and %u", (long long)raft->term, *leader, node);
        return;
    }
    if (node >= checker->voter_count) verdict_fail(checker->verdict, "R-ELEC", "node %u leads, and is no voter", node);
    *leader = (int32_t)node;
    *checker_slot(&checker->electors, &checker->elector_count, raft->term) = voters_of(checker, raft);
    checker->elections++;
    int64_t committed = committed_before(checker, raft->term);
    if (raft->last_index < committed) {
        verdict_fail(checker->verdict, "R-COMPLETE", "node %u leads term %lld with entries up to %lld; %lld were committed before", node,
                     (long long)raft->term, (long long)raft->last_index, (long long)committed);
    }
}

/* A leader may commit and then change the voters in one turn. */
static void check_commit(struct checker *checker, int32_t voters_before, const struct raft_status *raft)
{
    if (raft->commit_index <= checker->committed) return;
    checker->committed = raft->commit_index;
    ASSERT(raft->commit_index <= INT32_MAX);
    *checker_slot(&checker->committed_in_term, &checker->committed_count, raft->term) = (int32_t)raft->commit_index;
    int32_t holders = 0;
    for (uint32_t i = 0; i < checker->voter_count; i++)
        holders |= (max_i64(checker->nodes[i].durable, checker->nodes[i].lost) >= raft->commit_index) << i;
    if (is_majority(voters_of(checker, raft), holders) || is_majority(voters_before, holders)) return;
    verdict_fail(checker->verdict, "R-HW", "index %lld is committed and durable on %d of %u voters only", (long long)raft->commit_index,
                 __builtin_popcount((uint32_t)holders), raft->membership.current.count);
}

/* ---- votes --------------------------------------------------------------------------------------------------------- */

static int32_t *votes_for(struct checker *checker, int64_t term, uint32_t candidate)
{
    int32_t *votes = checker_slot(&checker->votes, &checker->vote_count, term * WORKLOAD_NODES_MAX + candidate);
    if (*votes < 0) *votes = 0;
    return votes;
}

/* A new disk has cast none of the old one's votes. Those move to the upper bits. */
static void retire_votes(struct checker *checker, uint32_t node)
{
    for (int64_t i = 0; i < checker->vote_count; i++) {
        int32_t *votes = &checker->votes[i];
        if (*votes > 0 && (*votes >> node & 1)) *votes = (*votes & ~(1 << node)) | 1 << (node + WORKLOAD_NODES_MAX);
    }
}

/* Terms that came and went in one turn: it may have voted for anybody in them. */
static void see_skipped_terms(struct checker *checker, uint32_t node, const struct checker_node *known, int64_t term)
{
    for (int64_t t = known->vote == RAFT_NOBODY ? known->term : known->term + 1; t < term; t++) {
        for (uint32_t candidate = 0; candidate < checker->voter_count; candidate++) *votes_for(checker, t, candidate) |= 1 << node;
    }
}

static bool do_elect(const struct checker *checker, int64_t term, int32_t votes)
{
    return is_majority(checker->electors[term], votes | votes >> WORKLOAD_NODES_MAX);
}

static void forget_vote(struct checker *checker, uint32_t node, int64_t term, uint32_t candidate)
{
    int32_t *votes = votes_for(checker, term, candidate), before = *votes;
    *votes &= ~(1 << node);
    if (*checker_slot(&checker->raft_leaders, &checker->raft_term_count, term) != (int32_t)candidate) return;
    if (!do_elect(checker, term, before) || do_elect(checker, term, *votes)) return;
    verdict_fail(checker->verdict, "R-VOTE", "node %u has forgotten its vote in term %lld, which node %u leads by it", node,
                 (long long)term, candidate);
}

/* What was on its way to the disk may be lost: nobody was told. */
static void check_restarted_votes(struct checker *checker, uint32_t node, const struct checker_node *known, const struct raft_status *raft)
{
    for (int64_t term = raft->term; term <= known->term; term++) {
        for (uint32_t candidate = 0; candidate < checker->voter_count; candidate++) {
            if (term > raft->term || raft->vote.id != (int32_t)candidate) forget_vote(checker, node, term, candidate);
        }
    }
}

static void check_votes(struct checker *checker, uint32_t node, const struct raft_status *raft)
{
    const struct checker_node *known = &checker->nodes[node];
    if (node >= checker->voter_count) return;
    if (!known->is_seen && known->is_known) check_restarted_votes(checker, node, known, raft);
    if (known->is_seen && raft->term > known->term) see_skipped_terms(checker, node, known, raft->term);
    if (raft->vote.id != RAFT_NOBODY) *votes_for(checker, raft->term, (uint32_t)raft->vote.id) |= 1 << node;
}

/* After a restart a replica calls less durable than is: what was durable once stays so until it is cut. A log that ends in another
 * term may have been cut and have grown again. */
static void see_durable(struct checker_node *known, const struct raft_status *raft)
{
    bool may_be_cut = raft->last_index < known->owed || (known->is_seen && raft->last_term != known->last_term);
    known->durable = max_i64(raft->durable_index, min_i64(known->durable, raft->last_index));
    if (raft->durable_index > known->owed || may_be_cut) known->owed = raft->durable_index;
    known->last_term = raft->last_term;
}

/* ---- one replica --------------------------------------------------------------------------------------------------- */

static void check_raft(struct checker *checker, uint32_t node, const struct raft_status *raft)
{
    struct checker_node *known = &checker->nodes[node];
    check_votes(checker, node, raft);
    if (known->is_seen && raft->term < known->term)
        verdict_fail(checker->verdict, "R-EPOCH", "node %u went from term %lld to %lld", node, (long long)known->term,
                     (long long)raft->term);
    if (known->is_seen && raft->commit_index < known->commit)
        verdict_fail(checker->verdict, "R-HW", "node %u committed %lld and then %lld", node, (long long)known->commit,
                     (long long)raft->commit_index);
    if (!known->is_seen && known->is_known && raft->last_index < known->owed)
        verdict_fail(checker->verdict, "R-DUR", "node %u restarts with entries up to %lld; %lld were durable", node,
                     (long long)raft->last_index, (long long)known->owed);
    see_durable(known, raft);
    known->is_seen = known->is_known = true;
    known->term = raft->term;
    known->vote = raft->vote.id;
    known->commit = raft->commit_index;
    if (raft->role == RAFT_LEADER) check_leader(checker, node, raft);
    check_commit(checker, known->voters, raft);
    known->voters = voters_of(checker, raft);
}

/* `skiff recover` begins a log far beyond the old one. Nothing of the old quorum counts from then on. */
static void begin_next_generation(struct checker *checker, const struct raft_snapshot *first)
{
    checker->term_base = first->term;
    checker->index_base = first->index;
    checker->committed = checker->committed_count = checker->raft_term_count = checker->vote_count = checker->image_count = 0;
    for (struct checker_node *node = checker->nodes; node < checker->nodes + checker->node_count; node++) {
        node->is_seen = node->is_known = false;
        node->lost = node->durable = node->owed = 0;
    }
}

static void look_at_raft(struct checker *checker, uint32_t node, struct raft_status raft)
{
    if (raft.snapshot.index - checker->index_base > INT32_MAX) begin_next_generation(checker, &raft.snapshot);
    if (raft.last_index < checker->index_base) return;
    raft.term -= checker->term_base;
    raft.commit_index -= checker->index_base;
    raft.durable_index -= checker->index_base;
    raft.last_index -= checker->index_base;
    check_raft(checker, node, &raft);
}

/* ---- images -------------------------------------------------------------------------------------------------------- */

static void check_image(struct checker *checker, uint32_t node, const struct image *image)
{
    struct checker_node *known = &checker->nodes[node];
    const int64_t place = image->index - checker->index_base;
    if (image->index == known->image_index || place < 0) return;
    known->image_index = image->index;
    if (place >= checker->image_count) {
        int64_t grown = place * 2 + 64;
        checker->image_hashes = sim_realloc(checker->image_hashes, (size_t)grown * sizeof *checker->image_hashes);
        memset(checker->image_hashes + checker->image_count, 0, (size_t)(grown - checker->image_count) * sizeof *checker->image_hashes);
        checker->image_count = grown;
    }
    uint64_t *hash = &checker->image_hashes[place], is = image_hash(image) | 1;
    if (*hash == 0) {
        *hash = is;
        image_check(image);
    } else if (*hash != is) {
        verdict_fail(checker->verdict, "R-SAFE", "node %u has another image at index %lld than an earlier one", node,
                     (long long)image->index);
    }
}

/* ---- entry points -------------------------------------------------------------------------------------------------- */

void checker_look(struct checker *checker, uint32_t node, const struct checker_view *view, const struct image *newest)
{
    checker->current = *view;
    checker->current_node = node;
    checker->newest = newest;
    if (view->raft) look_at_raft(checker, node, *view->raft);
    if (view->image) check_image(checker, node, view->image);
    if (view->shard_count > 0) checker_look_at_replicas(checker);
    if (newest && newest->index > checker->truth_index) {
        checker->truth_index = newest->index;
        checker_look_at_truth(checker);
    }
}

void checker_on_crash(struct checker *checker, uint32_t node, bool is_power)
{
    checker->nodes[node].is_seen = false;
    checker->nodes[node].image_index = 0;
    for (uint32_t p = 0; p < WORKLOAD_PARTITIONS_MAX; p++) {
        struct checker_replica *replica = &checker->partitions[p].replicas[node];
        replica->is_seen = false;
        if (is_power) replica->log_end = replica->durable_end;
        checker->partitions[p].led_watermarks[node] = INT64_MAX;
    }
    if (is_power) checker_on_lost_cache(checker, node);
}

void checker_on_wipe(struct checker *checker, uint32_t node)
{
    int64_t epoch = checker->nodes[node].broker_epoch;
    retire_votes(checker, node);
    checker->nodes[node] = (struct checker_node){
        .is_replaced = true, .lost = checker->nodes[node].durable, .vote = RAFT_NOBODY, .broker_epoch = epoch};
    checker_on_lost_records(checker, node);
}

void checker_on_lost_cache(struct checker *checker, uint32_t node)
{
    for (uint32_t p = 0; p < WORKLOAD_PARTITIONS_MAX; p++)
        checker->partitions[p].uncached_until[node] = checker->nodes[node].broker_epoch + 1;
}

void checker_on_lost_records(struct checker *checker, uint32_t node)
{
    checker_on_lost_cache(checker, node);
    checker->nodes[node].lost_epoch = checker->nodes[node].broker_epoch;
    for (uint32_t p = 0; p < WORKLOAD_PARTITIONS_MAX; p++) {
        checker->partitions[p].replicas[node] = (struct checker_replica){.owes_nothing = true};
    }
}
