/* R-ROLLBACK. Raft assumes that no disk goes back in time. If one does, a leader may lack committed entries, and the rest of the algorithm
 * would append its log to theirs. This file notices that, and halts the quorum.
 *
 * Each node remembers which leaders wrote the committed entries (common/term_history.h), beyond its snapshots and across restarts. A leader
 * sends its own list to each peer until their logs are known to match. Raft guarantees that a leader has all entries that were committed up
 * to its term, so a difference is proof.
 *
 * A node that has proof, or hears of it, stores it in its hard state. From then on it keeps its log as it is, and only sends and answers
 * probes, which carry the proof. A later generation ends that. */
#include "common/crc32c.h"
#include "common/mutant.h"
#include "common/reader.h"
#include "controller/raft/raft_state.h"

#define TELL_AGAIN_US 500000
/* After a start, a node with stored proof listens this long for a later generation. Once it has halted, it must start again to join one. */
#define START_WAIT_US 2000000

/* ---- foundings ------------------------------------------------------------------------------------------------------- */

/* Entry 1 has the directory ids of the founders. */
static uint32_t founding_in_log(const struct raft *raft)
{
    return raft->log.base_index == 0 && raft_log_last_index(&raft->log) > 0 ? crc32c(buf_slice(raft_log_at(&raft->log, 1)->bytes)) | 1 : 0;
}

/* A node that has lost its metadata goes by its log directories, unless it takes part in a new founding. */
uint32_t raft_founding(const struct raft *raft)
{
    if (raft->committed.founding) return raft->committed.founding;
    if (raft->role == RAFT_LEADER) return founding_in_log(raft);
    return raft->hard.founders.count == 0 && raft_log_last_index(&raft->log) == 0 ? raft->witnessed.founding : 0;
}

/* That is no rollback: nobody can tell which of the two clusters is the one to keep. */
bool raft_is_of_other_founding(const struct raft *raft, const struct raft_message *message)
{
    uint32_t own = raft_founding(raft);
    struct uuid cluster_id = raft->role == RAFT_UNBORN ? raft->witnessed.cluster_id : raft->hard.cluster_id;
    return own && message->founding && own != message->founding && uuid_equal(cluster_id, message->cluster_id) &&
           !MUTANT("one_id_is_one_cluster");
}

/* ---- histories ------------------------------------------------------------------------------------------------------- */

struct buf *raft_leader_entry_make(const struct raft *raft)
{
    struct writer w;
    writer_init(&w, sizeof(int64_t));
    writer_i64(&w, term_id_make(raft->wall_ms, raft->random));
    return writer_take(&w);
}

static void add_log_entries(const struct raft *raft, struct term_history *history, int64_t from, int64_t to)
{
    for (int64_t index = from; index <= to; index++) {
        const struct raft_entry *entry = raft_log_at(&raft->log, index);
        struct reader r = reader_make(buf_slice(entry->bytes));
        term_history_add(history, (struct term_range){index, index, entry->term, entry->type == RAFT_ENTRY_LEADER ? reader_i64(&r) : 0});
    }
}

/* What this node's snapshot and log hold, committed or not. Earlier generations are left out, because `skiff recover` gives up entries. */
static void describe_own_log(const struct raft *raft, struct term_history *history)
{
    int64_t base = raft->log.base_index;
    *history = (struct term_history){.cluster_id = raft->hard.cluster_id};
    for (uint32_t i = 0; i < raft->committed.count; i++) {
        struct term_range range = raft->committed.ranges[i];
        range.last = min_i64(range.last, base);
        if (range.first / RAFT_GENERATION_INDEXES == base / RAFT_GENERATION_INDEXES) term_history_add(history, range);
    }
    if (base > 0) term_history_add(history, (struct term_range){base, base, raft->log.base_term, 0});
    add_log_entries(raft, history, base + 1, raft_log_last_index(&raft->log));
}

void raft_note_committed(struct raft *raft, int64_t from, int64_t to)
{
    raft->committed.cluster_id = raft->hard.cluster_id;
    if (!raft->committed.founding) raft->committed.founding = founding_in_log(raft);
    add_log_entries(raft, &raft->committed, from, to);
}

void raft_note_snapshot(struct raft *raft)
{
    const struct raft_snapshot *snapshot = &raft->snapshot;
    raft->committed.cluster_id = raft->hard.cluster_id;
    if (snapshot->index > 0) term_history_add(&raft->committed, (struct term_range){snapshot->index, snapshot->index, snapshot->term, 0});
}

const struct term_history *raft_committed_terms(const struct raft *raft) { return &raft->committed; }

/* A log directory of another cluster proves nothing about this one. */
static bool is_of_own_cluster(const struct raft *raft, const struct term_history *history)
{
    uint32_t founding = raft_founding(raft);
    bool is_founding_anew = !founding && raft->hard.founders.count > 0 && raft_log_last_index(&raft->log) == 0;
    bool is_of_other_founding = history->founding && (is_founding_anew || (founding && founding != history->founding));
    return history->count > 0 && uuid_equal(history->cluster_id, raft->hard.cluster_id) && !is_of_other_founding;
}

/* A power cut can tear the stored history. If the log directories have the snapshot's term, their copy says what came before it. */
void raft_restore_history(struct raft *raft)
{
    const struct term_history *copy = &raft->witnessed;
    const struct term_range *range = term_history_find(copy, min_i64(raft->snapshot.index, term_history_last(copy).last));
    if (raft->committed.count > 0 || !range || range->term != raft->snapshot.term || !is_of_own_cluster(raft, copy)) return;
    if (MUTANT("torn_history_stays_lost")) return;
    raft->committed.founding = copy->founding;
    term_history_add_all(&raft->committed, copy, raft->snapshot.index);
}

/* Only a leader of that term or a later one must have its entries. So this node refuses all others, which makes them resign. */
void raft_reach_known_terms(struct raft *raft)
{
    int64_t term = term_history_last(&raft->committed).term;
    if (is_of_own_cluster(raft, &raft->witnessed)) term = max_i64(term, term_history_last(&raft->witnessed).term);
    if (raft->role != RAFT_UNBORN && raft->hard.term < term && !MUTANT("witness_follows_earlier_term"))
        raft_become_follower(raft, term, RAFT_NO_MEMBER);
}

/* ---- the proof ------------------------------------------------------------------------------------------------------- */

static bool is_better_keeper(const struct raft_keeper *a, const struct raft_keeper *b)
{
    if (a->id == RAFT_NOBODY || b->id == RAFT_NOBODY) return a->id != RAFT_NOBODY;
    if (a->has_original != b->has_original) return a->has_original;
    if (a->last_term != b->last_term) return a->last_term > b->last_term;
    if (a->last_index != b->last_index) return a->last_index > b->last_index;
    return a->is_broker_only != b->is_broker_only ? b->is_broker_only : a->id < b->id;
}

/* Nodes may find different forks. All settle on the first. */
static bool is_earlier_fork(const struct raft_rollback *a, const struct raft_rollback *b)
{
    if (a->fork_index != b->fork_index) return b->fork_index == 0 || a->fork_index < b->fork_index;
    if (a->original_term != b->original_term) return a->original_term < b->original_term;
    return a->original_id != b->original_id ? a->original_id > b->original_id : a->witness_id < b->witness_id;
}

bool raft_has_original(const struct raft *raft)
{
    const struct raft_rollback *rollback = &raft->hard.rollback;
    const struct term_range original = {.term = rollback->original_term, .id = rollback->original_id};
    struct term_history own;
    describe_own_log(raft, &own);
    const struct term_range *range = term_history_find(&own, rollback->fork_index);
    return range && term_range_is_same(range, &original);
}

/* The copy of a node that is only a broker is worth its detour only if it has what the controllers have lost. */
static void offer_own_log(struct raft *raft)
{
    const struct raft_keeper self = {raft->config.self.id, raft_has_original(raft), raft->config.is_broker_only,
                                     raft_log_last_term(&raft->log), raft_log_last_index(&raft->log)};
    struct raft_keeper *keeper = &raft->hard.rollback.keeper;
    bool is_fit = self.last_index > 0 && (self.has_original || !self.is_broker_only);
    if (is_fit && is_better_keeper(&self, keeper)) *keeper = self;
}

static bool has_diverged(const struct raft *raft)
{
    const struct raft_rollback *rollback = &raft->hard.rollback;
    const struct term_range *range = term_history_find(&raft->committed, rollback->fork_index);
    return rollback->original_term > 0 && range &&
           !term_range_is_same(range, &(struct term_range){.term = rollback->original_term, .id = rollback->original_id});
}

/* After a restart no leader will say what is committed. The node's clients need that much to log in and to be told of the rollback. */
static void commit_what_is_known(struct raft *raft)
{
    struct term_history own;
    int64_t last = min_i64(term_history_last(&raft->committed).last, raft_log_last_index(&raft->log));
    if (last <= raft->commit_index || raft->incoming.is_installing) return;
    describe_own_log(raft, &own);
    const struct term_range *known = term_history_find(&raft->committed, last);
    if (known && term_range_is_same(known, term_history_find(&own, last))) raft_commit_to(raft, last);
}

static void halt(struct raft *raft)
{
    raft->halted_tell_us = raft->now_us;
    raft_become_follower(raft, raft->hard.term, RAFT_NO_MEMBER);
    /* A node that has only just started has applied none of its log, and its broker takes no records once it has halted. */
    if (raft->commit_index == raft->snapshot.index) commit_what_is_known(raft);
}

void raft_rollback_take(struct raft *raft, const struct raft_rollback *told)
{
    struct raft_rollback *own = &raft->hard.rollback;
    if (raft->role == RAFT_UNBORN || told->fork_index == 0) return;
    bool is_earlier = is_earlier_fork(told, own);
    bool is_same_fork = !is_earlier && !is_earlier_fork(own, told);
    bool has_better_keeper = is_same_fork && is_better_keeper(&told->keeper, &own->keeper);
    bool has_more_nodes = is_same_fork && node_bits_add_all(&own->diverged, &told->diverged);
    int64_t highest_index = max_i64(own->highest_index, told->highest_index);
    if (!is_earlier && !has_better_keeper && !has_more_nodes && highest_index == own->highest_index) return;
    if (is_earlier) *own = *told;
    if (has_better_keeper) own->keeper = told->keeper;
    own->highest_index = highest_index;
    if (has_diverged(raft)) node_bits_add(&own->diverged, raft->config.self.id);
    offer_own_log(raft);
    raft_persist_hard_state(raft);
    halt(raft);
}

static bool has_forked_from(struct raft *raft, const struct term_history *known, const struct term_history *leaders)
{
    int64_t index = is_of_own_cluster(raft, known) ? term_history_find_fork(known, leaders) : 0;
    if (index == 0 || MUTANT("rollback_is_spliced")) return false;
    const struct term_range *original = term_history_find_original(known, leaders, index);
    raft_rollback_take(raft, &(struct raft_rollback){.fork_index = index,
                                                     .original_term = original->term,
                                                     .original_id = original->id,
                                                     .highest_index = term_history_last(known).last,
                                                     .witness_id = raft->config.self.id,
                                                     .keeper.id = RAFT_NOBODY});
    return true;
}

static bool admit_history(struct raft *raft, const struct term_history *leaders)
{
    return !has_forked_from(raft, &raft->committed, leaders) && !has_forked_from(raft, &raft->witnessed, leaders);
}

/* A voter that has gone back can vote twice, so a term can have two leaders. The log was compared with that of only one of them. */
static bool is_of_other_leader(const struct raft *raft, const struct raft_message *message)
{
    return raft->compared.term == message->term && raft->compared.leader_id != message->from.id && !MUTANT("one_term_is_one_leader");
}

bool raft_admit_leader(struct raft *raft, const struct raft_message *message)
{
    if (!message->history) return !is_of_other_leader(raft, message);
    if (!admit_history(raft, message->history)) return false;
    raft->compared.term = message->term;
    raft->compared.leader_id = message->from.id;
    raft->committed.cluster_id = raft->hard.cluster_id;
    int64_t commit = message->type == RAFT_SNAPSHOT ? message->snapshot.index : message->append.commit;
    if (commit > 0 && !raft->committed.founding) raft->committed.founding = message->founding;
    term_history_add_all(&raft->committed, message->history, commit);
    return true;
}

/* Raft would take the entries of both leaders of a term for equal. If those that go were committed, their leader has the proof. */
void raft_truncate_other_leaders_entries(struct raft *raft, const struct raft_message *message)
{
    struct term_history own;
    if (!message->history || raft->incoming.is_installing || MUTANT("one_term_is_one_leader")) return;
    describe_own_log(raft, &own);
    int64_t fork_index = term_history_has_term_twice(&own, message->history) ? term_history_find_fork(&own, message->history) : 0;
    if (fork_index <= raft->commit_index) return;
    raft_truncate(raft, fork_index);
    raft_become_follower(raft, raft->hard.term, message->from); /* the voters may have changed with it */
}

bool raft_admit_own_log(struct raft *raft)
{
    ASSERT(raft->role == RAFT_LEADER);
    describe_own_log(raft, &raft->leading);
    raft->leading.ranges[raft->leading.count - 1].last = TERM_IS_OPEN;
    return admit_history(raft, &raft->leading);
}

/* ---- a halted node --------------------------------------------------------------------------------------------------- */

bool raft_stays_halted(const struct raft *raft) { return raft_is_halted(raft) && raft->halted_start_us == RAFT_NEVER; }

/* Only the tick ends the wait after a start, so that the owner has the committed entries before it hears of the halt. */
void raft_halted_tick(struct raft *raft)
{
    if (raft->now_us < raft->halted_tell_us) return;
    raft->halted_tell_us = raft->now_us + TELL_AGAIN_US;
    if (raft->halted_start_us != RAFT_NEVER && raft->now_us - raft->halted_start_us >= START_WAIT_US) raft->halted_start_us = RAFT_NEVER;
    if (raft_stays_halted(raft)) commit_what_is_known(raft);
    raft_probe_all(raft);
}
