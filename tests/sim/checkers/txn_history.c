/* See txn_history.h. */
#include "tests/sim/checkers/txn_history.h"

#include "common/checked.h"

#define TXNS_PER_KEY 16

#define TXN_FOR_EACH(history, txn) for (struct model_txn *txn = (history)->txns; txn < (history)->txns + (history)->count; txn++)
#define WRITE_FOR_EACH(txn, write)                                                                                                         \
    for (const struct model_write *write = (txn)->writes; write < (txn)->writes + (txn)->write_count; write++)

static const char *outcome_word(enum model_outcome outcome) { return outcome == MODEL_COMMITTED ? "committed" : "aborted"; }
static bool is_placed_in(const struct model_write *write, uint32_t partition)
{
    return write->base_offset >= 0 && write->target == partition;
}

static bool may_be_deleted(const struct txn_history *history, uint32_t partition, int64_t offset)
{
    return offset < history->workload->history.partitions[partition].trim_asked;
}

uint32_t txn_history_key(const struct txn_history *history, struct model_record record)
{
    if (record.index == 0) return ((uint32_t)record.txn / TXNS_PER_KEY * TXN_IDS + history->txns[record.txn].id) << 8;
    return (uint32_t)record.txn << 16 | (uint32_t)record.write << 8 | record.index;
}

void txn_history_learn(struct txn_history *history, struct model_txn *txn, enum model_outcome outcome, const char *witness)
{
    struct verdict *verdict = history->workload->verdict;
    if (txn->outcome == outcome) return;
    if (outcome == MODEL_COMMITTED && !txn->is_commit_asked)
        verdict_fail(verdict, "T-G1A", "%s shows transaction %u of id%u as committed, which its producer has not asked for", witness,
                     txn->number, txn->id);
    if (outcome == MODEL_COMMITTED && txn->is_of_zombie)
        verdict_fail(verdict, "T-EPOCH", "%s shows transaction %u as committed, after another producer took over id%u", witness,
                     txn->number, txn->id);
    if (txn->outcome != MODEL_UNDECIDED)
        verdict_fail(verdict, "T-ATOM", "%s shows transaction %u of id%u as %s; at %lld ms %s showed it as %s", witness, txn->number,
                     txn->id, outcome_word(outcome), (long long)txn->known_us / SIM_MS, txn->witness, outcome_word(txn->outcome));
    txn->outcome = outcome;
    txn->witness = witness;
    txn->known_us = sim_now_us(history->workload->sim);
    history->counts.commits += outcome == MODEL_COMMITTED;
    history->counts.aborts += outcome == MODEL_ABORTED;
}

static void check_offsets_are_free(struct txn_history *history, const struct model_write *wanted, int64_t base_offset)
{
    TXN_FOR_EACH (history, txn) {
        WRITE_FOR_EACH (txn, write) {
            bool overlaps =
                write->base_offset < base_offset + wanted->record_count && base_offset < write->base_offset + write->record_count;
            if (is_placed_in(write, wanted->target) && overlaps)
                verdict_fail(history->workload->verdict, "L-OFF1",
                             "partition %u: offset %lld held a write of transaction %u, and now holds another", write->target,
                             (long long)base_offset, txn->number);
        }
    }
}

void txn_history_place(struct txn_history *history, struct model_txn *txn, uint32_t write, int64_t base_offset)
{
    struct model_write *known = &txn->writes[write];
    if (known->base_offset == base_offset) return;
    /* A broker cannot recognize the retry of a batch that was deleted. */
    if (known->base_offset >= 0 && !may_be_deleted(history, known->target, min_i64(known->base_offset, base_offset)))
        verdict_fail(history->workload->verdict, "I-DUP", "partition %u: write %u of transaction %u is at the offsets %lld and %lld",
                     known->target, write, txn->number, (long long)known->base_offset, (long long)base_offset);
    if (known->base_offset >= 0) return;
    check_offsets_are_free(history, known, base_offset);
    known->base_offset = base_offset;
}

void txn_history_stable(struct txn_history *history, uint32_t partition, int64_t offset)
{
    TXN_FOR_EACH (history, txn) {
        if (txn->outcome != MODEL_UNDECIDED || txn->is_commit_asked) continue;
        WRITE_FOR_EACH (txn, write) {
            if (is_placed_in(write, partition) && write->base_offset < offset && !may_be_deleted(history, partition, write->base_offset))
                txn_history_learn(history, txn, MODEL_ABORTED, "a last stable offset");
        }
    }
}

static bool has_offset(const struct model_txn *txn, uint32_t group, uint32_t id)
{
    WRITE_FOR_EACH (txn, write) {
        if (txn->id == id && write->record_count == 0 && write->target == group) return true;
    }
    return false;
}

/* The transactions of an id commit in the order of their numbers: a producer begins one only after it has fenced its predecessors. */
void txn_history_offset(struct txn_history *history, uint32_t group, uint32_t id, int64_t offset, bool is_stable, int64_t asked_us)
{
    struct verdict *verdict = history->workload->verdict;
    history->counts.offsets_read++;
    if (offset >= history->count || (offset >= 0 && !has_offset(&history->txns[offset], group, id))) {
        verdict_fail(verdict, "T-OFF", "group%u has the offset %lld for id%u, which nobody sent", group, (long long)offset, id);
        return;
    }
    if (offset >= 0) txn_history_learn(history, &history->txns[offset], MODEL_COMMITTED, "an OffsetFetch");
    for (int64_t number = offset + 1; is_stable && number < history->count; number++) {
        const struct model_txn *later = &history->txns[number];
        if (later->outcome == MODEL_COMMITTED && later->known_us < asked_us && has_offset(later, group, id))
            verdict_fail(verdict, "T-OFF", "group%u has the stable offset %lld for id%u, after transaction %u was committed", group,
                         (long long)offset, id, later->number);
    }
}

int64_t txn_history_end(const struct txn_history *history, uint32_t partition)
{
    int64_t end = 0;
    for (uint32_t number = 0; number < history->count; number++) {
        WRITE_FOR_EACH (&history->txns[number], write) {
            if (is_placed_in(write, partition)) end = max_i64(end, write->base_offset + write->record_count);
        }
    }
    return end;
}

/* Whether a later committed record has the key of the write's first record. */
static bool is_overwritten(struct txn_history *history, const struct model_txn *txn, const struct model_write *write)
{
    TXN_FOR_EACH (history, other) {
        if (other->outcome != MODEL_COMMITTED || other->id != txn->id || other->number / TXNS_PER_KEY != txn->number / TXNS_PER_KEY)
            continue;
        WRITE_FOR_EACH (other, later) {
            if (is_placed_in(later, write->target) && later->base_offset > write->base_offset) return true;
        }
    }
    return false;
}

static void check_write_is_whole(struct txn_history *history, const struct model_txn *txn, const struct model_write *write)
{
    const struct workload *workload = history->workload;
    for (uint32_t i = 0; i < write->record_count; i++) {
        int64_t offset = write->base_offset + i;
        if (write->final_readers[i] == (1u << workload->client_count) - 1 || may_be_deleted(history, write->target, offset)) continue;
        if (i == 0 && workload_topic_of(workload, write->target)->is_compacted && is_overwritten(history, txn, write)) continue;
        verdict_fail(workload->verdict, "T-ATOM",
                     "partition %u: transaction %u is committed, and client %d did not find its record at offset %lld", write->target,
                     txn->number, __builtin_ctz(~(unsigned)write->final_readers[i]), (long long)offset);
    }
}

void txn_history_check_final(struct txn_history *history)
{
    TXN_FOR_EACH (history, txn) {
        if (txn->outcome != MODEL_COMMITTED) continue;
        WRITE_FOR_EACH (txn, write) check_write_is_whole(history, txn, write);
    }
}
