#include "broker/cli/verify/core/judge.h"

#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

const char *const ANOMALY_NAMES[ANOMALY_COUNT] = {"lost",         "duplicated",   "reordered",  "corrupt",
                                                  "aborted_read", "wrong_offset", "log_rewind", "commit_rewind"};

void judge_init(struct judge *judge, int32_t partition_count, int64_t kept_ms)
{
    *judge = (struct judge){.now_ms = 1, .kept_ms = kept_ms, .partition_count = partition_count};
    judge->partitions = mem_calloc((size_t)partition_count, sizeof *judge->partitions);
}

void judge_deinit(struct judge *judge) { mem_free(judge->partitions); }

/* `id` is the sequence, or the offset where there is none. */
static void count_anomaly(struct judge *judge, enum anomaly anomaly, struct judge_place place, int64_t id)
{
    struct judge_totals *totals = &judge->totals;
    struct ranges *reported = &judge->partitions[place.partition].reported[anomaly];
    if (ranges_has(reported, id)) return;
    ranges_add(reported, id, id + 1);
    totals->anomalies[anomaly]++;
    for (size_t i = 0; i < totals->finding_count; i++) {
        struct judge_finding *finding = &totals->findings[i];
        if (finding->anomaly != anomaly || finding->place.topic != place.topic || finding->place.partition != place.partition) continue;
        finding->count++;
        return;
    }
    if (totals->finding_count < JUDGE_FINDINGS_MAX)
        totals->findings[totals->finding_count++] = (struct judge_finding){anomaly, place, 1, judge->now_ms};
}

int64_t judge_anomaly_count(const struct judge_totals *totals)
{
    int64_t count = 0;
    for (size_t i = 0; i < ANOMALY_COUNT; i++) count += totals->anomalies[i];
    return count;
}

/* ---- pauses ---- */

static enum judge_stage stage_of_topic(enum judge_topic topic) { return topic == JUDGE_INPUT ? JUDGE_CONSUME : JUDGE_PIPELINE; }

static int64_t measure_pause(struct judge *judge, int32_t partition, enum judge_stage stage)
{
    struct judge_pause *pause = &judge->totals.pauses[stage];
    int64_t since_ms = judge->partitions[partition].waiting_since_ms[stage], length_ms = since_ms ? judge->now_ms - since_ms : 0;
    if (length_ms > pause->longest_ms) *pause = (struct judge_pause){pause->current_ms, length_ms, since_ms, partition};
    return length_ms;
}

static void end_pause(struct judge *judge, int32_t partition, enum judge_stage stage, bool has_more)
{
    (void)measure_pause(judge, partition, stage);
    judge->partitions[partition].waiting_since_ms[stage] = has_more ? judge->now_ms : 0;
}

void judge_reset_pauses(struct judge *judge)
{
    for (int32_t i = 0; i < judge->partition_count; i++)
        for (enum judge_stage stage = 0; stage < JUDGE_STAGES; stage++)
            end_pause(judge, i, stage, judge->partitions[i].waiting_since_ms[stage] != 0);
    memset(judge->totals.pauses, 0, sizeof judge->totals.pauses);
}

/* ---- writes ---- */

struct stamp judge_send(struct judge *judge, int32_t partition)
{
    struct judge_partition *p = &judge->partitions[partition];
    if (p->in_flight++ == 0) {
        p->batch_first = p->sent;
        p->batch_ms = judge->now_ms;
    }
    if (p->sent == 0) p->acked_ms = judge->now_ms;
    if (!p->waiting_since_ms[JUDGE_PRODUCE]) p->waiting_since_ms[JUDGE_PRODUCE] = judge->now_ms;
    judge->totals.sent++;
    return (struct stamp){.partition = partition, .sequence = p->sent++, .previous_ms = p->acked_ms};
}

static void remember_acked_offset(struct judge_partition *p, int64_t sequence, int64_t offset)
{
    if (p->extents[0].end != sequence || p->extents[0].shift != offset - sequence) {
        memmove(p->extents + 1, p->extents, sizeof p->extents - sizeof *p->extents);
        p->extents[0] = (struct judge_extent){.first = sequence, .shift = offset - sequence};
    }
    p->extents[0].end = sequence + 1;
    p->acked_offset_end = offset + 1;
}

void judge_acked(struct judge *judge, int32_t partition, int64_t sequence, int64_t offset)
{
    struct judge_partition *p = &judge->partitions[partition];
    judge->totals.acked++;
    end_pause(judge, partition, JUDGE_PRODUCE, --p->in_flight > 0);
    if (sequence < p->acked_end) return; /* the client reports out of order, which says nothing about the log */
    p->acked_end = sequence + 1;
    p->acked_ms = p->batch_ms;
    for (enum judge_topic topic = 0; topic < JUDGE_TOPICS; topic++) {
        int64_t *since_ms = &p->waiting_since_ms[stage_of_topic(topic)];
        if (!*since_ms && p->cursors[JUDGE_TAIL][topic].sequence <= sequence) *since_ms = judge->now_ms;
    }
    if (offset < 0) return;
    if (offset < p->acked_offset_end)
        count_anomaly(judge, ANOMALY_LOG_REWIND, (struct judge_place){JUDGE_INPUT, partition, offset}, sequence);
    remember_acked_offset(p, sequence, offset);
}

void judge_failed(struct judge *judge, int32_t partition, int64_t sequence)
{
    judge->totals.unknown++;
    judge->partitions[partition].in_flight--;
    ranges_add(&judge->partitions[partition].unknown, sequence, sequence + 1);
}

/* ---- gaps ---- */

static void settle_gaps(struct judge *judge, struct judge_cursor *cursor, struct judge_place place)
{
    const struct judge_partition *p = &judge->partitions[place.partition];
    int64_t answered_end = p->in_flight ? p->batch_first : p->sent;
    size_t kept = 0;
    for (size_t i = 0; i < cursor->gap_count; i++) {
        struct judge_gap gap = cursor->gaps[i];
        place.offset = gap.offset;
        for (; gap.first < min_i64(gap.end, answered_end); gap.first++)
            if (!ranges_has(&p->unknown, gap.first)) count_anomaly(judge, ANOMALY_LOST, place, gap.first);
        if (gap.first < gap.end) cursor->gaps[kept++] = gap;
    }
    cursor->gap_count = kept;
}

/* A gap that finds no room is left to a later pass, when its records have an outcome. */
static void add_gap(struct judge *judge, struct judge_cursor *cursor, struct judge_place place, struct judge_gap gap)
{
    if (gap.first >= gap.end) return;
    if (cursor->gap_count == JUDGE_GAPS_MAX) settle_gaps(judge, cursor, place);
    if (cursor->gap_count < JUDGE_GAPS_MAX) cursor->gaps[cursor->gap_count++] = gap;
}

static bool fill_gap(struct judge *judge, struct judge_cursor *cursor, struct judge_place place, int64_t sequence)
{
    for (size_t i = 0; i < cursor->gap_count; i++) {
        struct judge_gap gap = cursor->gaps[i];
        if (sequence < gap.first || sequence >= gap.end) continue;
        cursor->gaps[i] = cursor->gaps[--cursor->gap_count];
        add_gap(judge, cursor, place, (struct judge_gap){gap.first, sequence, gap.offset});
        add_gap(judge, cursor, place, (struct judge_gap){sequence + 1, gap.end, gap.offset});
        return true;
    }
    return false;
}

void judge_settle(struct judge *judge)
{
    for (int32_t i = 0; i < judge->partition_count; i++)
        for (enum judge_topic topic = 0; topic < JUDGE_TOPICS; topic++)
            for (size_t pass = 0; pass < JUDGE_PASSES; pass++)
                settle_gaps(judge, &judge->partitions[i].cursors[pass][topic], (struct judge_place){topic, i, 0});
    for (enum judge_stage stage = 0; stage < JUDGE_STAGES; stage++) {
        int64_t current_ms = 0;
        for (int32_t i = 0; i < judge->partition_count; i++) current_ms = max_i64(current_ms, measure_pause(judge, i, stage));
        judge->totals.pauses[stage].current_ms = current_ms;
    }
}

/* ---- reads ---- */

static struct judge_cursor *cursor_of_record(const struct judge *judge, const struct judge_record *record)
{
    return &judge->partitions[record->place.partition].cursors[record->pass][record->place.topic];
}

static bool may_follow_retention(const struct judge *judge, const struct judge_record *record)
{
    const struct judge_cursor *cursor = cursor_of_record(judge, record);
    return record->stamp && record->stamp->sequence > cursor->sequence && record->place.offset > cursor->offset &&
           judge->now_ms - record->stamp->previous_ms >= judge->kept_ms;
}

bool judge_needs_log_start(const struct judge *judge, const struct judge_record *record)
{
    return may_follow_retention(judge, record) && cursor_of_record(judge, record)->offset > 0;
}

static bool is_at_acked_offset(const struct judge_partition *p, int64_t sequence, int64_t offset)
{
    for (const struct judge_extent *extent = p->extents; extent < p->extents + JUDGE_EXTENTS_MAX; extent++)
        if (sequence >= extent->first) return sequence >= extent->end || offset == sequence + extent->shift;
    return true;
}

static void advance_cursor(struct judge *judge, struct judge_cursor *cursor, const struct judge_record *record)
{
    struct judge_place place = record->place;
    const struct judge_partition *p = &judge->partitions[place.partition];
    int64_t sequence = record->stamp->sequence, expected = cursor->sequence;
    if (place.topic == JUDGE_OUTPUT) expected = max_i64(expected, min_i64(p->uncopied_end, sequence));
    if (may_follow_retention(judge, record) && (cursor->offset == 0 || record->log_start > cursor->offset)) expected = sequence;
    add_gap(judge, cursor, place, (struct judge_gap){expected, sequence, place.offset});
    if (place.offset < cursor->offset) count_anomaly(judge, ANOMALY_LOG_REWIND, place, sequence);
    if (place.topic == JUDGE_INPUT && !is_at_acked_offset(p, sequence, place.offset))
        count_anomaly(judge, ANOMALY_WRONG_OFFSET, place, sequence);
    if (record->pass == JUDGE_TAIL) {
        judge->totals.expired += expected - cursor->sequence - ranges_overlap(&p->unknown, cursor->sequence, expected);
        end_pause(judge, place.partition, stage_of_topic(place.topic), sequence + 1 < p->acked_end);
    }
    judge->totals.read[record->pass][place.topic]++;
    cursor->sequence = sequence + 1;
    cursor->offset = place.offset + 1;
}

void judge_read(struct judge *judge, const struct judge_record *record)
{
    struct judge_place place = record->place;
    const struct judge_partition *p = &judge->partitions[place.partition];
    const struct stamp *stamp = record->stamp;
    struct judge_cursor *cursor = cursor_of_record(judge, record);
    if (!stamp || stamp->partition != place.partition || stamp->sequence < 0 || stamp->sequence >= p->sent) {
        count_anomaly(judge, ANOMALY_CORRUPT, place, place.offset);
    } else if (stamp->is_aborted && !MUTANT("cli_verify_takes_aborted_record")) {
        count_anomaly(judge, ANOMALY_ABORTED_READ, place, stamp->sequence);
    } else if (ranges_has(&p->unknown, stamp->sequence)) {
        return;
    } else if (stamp->sequence >= cursor->sequence) {
        advance_cursor(judge, cursor, record);
    } else if (place.offset >= cursor->offset) { /* a lower offset is a redelivery, as after a rebalance */
        bool is_late = fill_gap(judge, cursor, place, stamp->sequence) || ranges_has(&p->reported[ANOMALY_LOST], stamp->sequence);
        count_anomaly(judge, is_late ? ANOMALY_REORDERED : ANOMALY_DUPLICATED, place, stamp->sequence);
        cursor->offset = place.offset + 1;
    }
}

void judge_uncopied(struct judge *judge, const struct stamp *stamp)
{
    struct judge_partition *p = &judge->partitions[stamp->partition];
    p->uncopied_end = max_i64(p->uncopied_end, stamp->sequence);
}

/* ---- commits ---- */

void judge_commit_rewound(struct judge *judge, int32_t partition, int64_t offset)
{
    count_anomaly(judge, ANOMALY_COMMIT_REWIND, (struct judge_place){JUDGE_INPUT, partition, offset}, offset);
}

void judge_commit(struct judge *judge, int32_t partition, int64_t fetched, int64_t offset, bool is_acked)
{
    struct judge_partition *p = &judge->partitions[partition];
    if (!is_acked) { /* `fetched` may be from a stale coordinator, and the commit may still overwrite a later one */
        ranges_add(&p->unknown_commits, offset, offset + 1);
        return;
    }
    if (max_i64(fetched, 0) < p->committed && !ranges_has(&p->unknown_commits, fetched))
        judge_commit_rewound(judge, partition, p->committed);
    p->committed = offset;
    judge->totals.commits++;
}

/* ---- passes ---- */

void judge_restart(struct judge *judge, enum judge_pass pass)
{
    judge_settle(judge);
    for (int32_t i = 0; i < judge->partition_count; i++)
        memset(judge->partitions[i].cursors[pass], 0, sizeof judge->partitions[i].cursors[pass]);
}

void judge_set_goal(struct judge *judge, enum judge_pass pass)
{
    for (int32_t i = 0; i < judge->partition_count; i++)
        for (size_t topic = 0; topic < JUDGE_TOPICS; topic++)
            judge->partitions[i].cursors[pass][topic].goal = judge->partitions[i].sent + 1;
}

int64_t judge_remaining(const struct judge *judge, enum judge_pass pass, enum judge_topic topic)
{
    int64_t count = 0;
    for (int32_t i = 0; i < judge->partition_count; i++) {
        const struct judge_cursor *cursor = &judge->partitions[i].cursors[pass][topic];
        count += max_i64(0, cursor->goal - cursor->sequence);
    }
    return count;
}

struct judge_backlog judge_backlog(const struct judge *judge, enum judge_pass pass)
{
    struct judge_backlog backlog = {0};
    for (const struct judge_partition *p = judge->partitions; p < judge->partitions + judge->partition_count; p++)
        for (const struct judge_cursor *cursor = p->cursors[pass]; cursor < p->cursors[pass] + JUDGE_TOPICS; cursor++) {
            backlog.all += max_i64(0, p->acked_end - cursor->sequence);
            backlog.below_goal += max_i64(0, min_i64(p->acked_end, cursor->goal) - cursor->sequence);
        }
    return backlog;
}
