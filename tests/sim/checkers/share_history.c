/* See share_history.h. */
#include "tests/sim/checkers/share_history.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/str.h"
#include "tests/sim/checkers/txn_history.h"
#include "tests/sim/workloads/client.h"

#define CLOCKS_APART_MS 101 /* of two nodes */
#define LOCK_ROUNDED_US (2 * SIM_MS)

#define FAIL_AT(history, place, id, format, ...)                                                                                           \
    verdict_fail((history)->workload->verdict, id, "%s, partition %u, offset %lld: " format, (history)->groups[(place).group].name,        \
                 (place).partition, (long long)(place).offset, __VA_ARGS__)

static int64_t share_now_us(const struct share_history *history) { return sim_now_us(history->workload->sim); }

struct shared_record *share_history_record(struct share_history *history, struct share_place place)
{
    ASSERT(place.offset >= 0 && place.offset < SHARE_OFFSETS);
    return &share_history_partition(history, place)->records[place.offset];
}

void share_history_join(struct share_history *history, uint32_t group)
{
    const struct workload *workload = history->workload;
    struct shared_group *joined = &history->groups[group];
    for (uint32_t p = 0; !joined->has_joined && joined->begins_at_latest && p < history->partition_count; p++)
        joined->partitions[p].old_end =
            workload_topic_of(workload, p)->is_transactional ? txn_history_end(workload->txns, p) : workload->history.partitions[p].count;
    joined->has_joined = true;
}

/* ---- deliveries ---------------------------------------------------------------------------------------------------- */

static bool is_informed(const struct share_asking *asking, struct share_answer answer)
{
    return answer.at_us > 0 && asking->at_us > answer.at_us && asking->epoch >= answer.epoch;
}

static void hold_record(struct share_history *history, struct shared_record *record, const struct share_asking *asking)
{
    record->holder = asking->member;
    int64_t lock_us = history->lock_ms * SIM_MS, left_us = share_now_us(history) + lock_us / 2 - SHARE_WAY_US; /* a fetch may use up half */
    record->held_until_us = history->is_calm ? max_i64(asking->at_us + lock_us - LOCK_ROUNDED_US, left_us) : 0;
}

void share_history_deliver(struct share_history *history, struct share_place place, int16_t delivery, const struct share_asking *asking)
{
    struct shared_partition *partition = share_history_partition(history, place);
    struct shared_record *record = share_history_record(history, place);
    int32_t limit = history->groups[place.group].delivery_limit;
    if (is_informed(asking, record->finished))
        FAIL_AT(history, place, "S-ONCE", "it was finished at %lld ms, and is handed out again",
                (long long)record->finished.at_us / SIM_MS);
    if (delivery < 1 || delivery > limit) FAIL_AT(history, place, "S-COUNT", "delivery %d of %d", delivery, limit);
    if (is_informed(asking, record->released) && delivery <= record->released_delivery)
        FAIL_AT(history, place, "S-COUNT", "delivery %d follows the release of delivery %d", delivery, record->released_delivery);
    if (share_now_us(history) < record->held_until_us)
        FAIL_AT(history, place, "S-LOCK", "member %u gets it while member %u has it", asking->member, record->holder);
    if (place.offset < partition->old_end)
        FAIL_AT(history, place, "S-START", "the group begins at %lld or later", (long long)partition->old_end);
    if (delivery > record->deliveries) {
        record->deliveries = delivery;
        record->lost_before = asking->lost_count;
    }
    hold_record(history, record, asking);
    partition->lowest_delivered = min_i64(partition->lowest_delivered, place.offset);
    history->counts.delivered++;
    history->counts.stale += record->finished.at_us > 0;
}

static int64_t due_wall_ms(const struct share_history *history, const struct record_batch *batch, struct record record)
{
    int64_t due_ms = (history->heeds_headers ? record.timestamp : batch->max_timestamp) + history->delay_ms, number = 0;
    for (struct record_header header; history->heeds_headers && record_next_header(&record, &header);) {
        if (slice_equal_str(header.key, "deliver-at") && str_parse_i64(header.value, &number)) due_ms = number;
        if (slice_equal_str(header.key, "delay-ms") && str_parse_i64(header.value, &number)) due_ms = record.timestamp + number;
    }
    return due_ms;
}

void share_history_read(struct share_history *history, struct share_place place, const struct record_batch *batch, struct record record)
{
    struct workload *workload = history->workload;
    if (record_batch_is_control(batch)) {
        history->counts.markers++;
        if (history->groups[place.group].has_letters) FAIL_AT(history, place, "S-LETTER", "%s is handed out", "a marker");
        return;
    }
    if (history->delay_ms > 0 || history->heeds_headers) {
        int64_t due_ms = due_wall_ms(history, batch, record), early_ms = due_ms - env_wall_ms(workload->clients[0]->env);
        if (early_ms > CLOCKS_APART_MS) FAIL_AT(history, place, "S-DUE", "it is handed out %lld ms early", (long long)early_ms);
        history->counts.delayed += due_ms > record.timestamp + CLOCKS_APART_MS;
    }
    if (!workload_topic_of(workload, place.partition)->is_transactional) {
        history_place(&workload->history, place.partition, place.offset, record_identity(&record), "a ShareFetch");
        return;
    }
    struct model_record name;
    ASSERT(record.value.n >= sizeof name);
    memcpy(&name, record.value.p, sizeof name);
    struct model_txn *txn = &workload->txns->txns[name.txn];
    txn_history_place(workload->txns, txn, name.write, place.offset - name.index);
    if (history->groups[place.group].is_committed) txn_history_learn(workload->txns, txn, MODEL_COMMITTED, "a ShareFetch");
}

/* ---- acknowledgements ---------------------------------------------------------------------------------------------- */

void share_history_send_ack(struct share_history *history, struct share_place place, enum model_ack type, uint32_t member)
{
    struct shared_record *record = share_history_record(history, place);
    record->accepts += type == MODEL_ACCEPT;
    record->rejects += type == MODEL_REJECT;
    if (type != MODEL_RENEW && record->holder == member) record->held_until_us = 0;
}

/* After the other errors an acknowledgement may count or not. */
static bool is_clear_refusal(int16_t error)
{
    return error == KAFKA_INVALID_RECORD_STATE || error == KAFKA_INVALID_REQUEST || error == KAFKA_SHARE_SESSION_NOT_FOUND ||
           error == KAFKA_INVALID_SHARE_SESSION_EPOCH;
}

void share_history_end_ack(struct share_history *history, struct share_place place, enum model_ack type, int16_t delivery, int16_t error,
                           const struct share_asking *asking)
{
    struct shared_record *record = share_history_record(history, place);
    struct share_counts *counts = &history->counts;
    if (asking->at_us < history->forgotten_us) return; /* its answer has waited with a fetch */
    if (is_clear_refusal(error)) {
        record->accepts -= type == MODEL_ACCEPT;
        record->rejects -= type == MODEL_REJECT;
        counts->refused++;
    }
    if (error || type == MODEL_GAP) return;
    const struct share_answer answer = {share_now_us(history), history->epoch_on(history->workload->context, -1, place.partition)};
    if (type == MODEL_RENEW) {
        if (record->holder == asking->member && record->held_until_us > 0) hold_record(history, record, asking);
        counts->renewed++;
    } else if (type == MODEL_RELEASE) {
        record->released = answer;
        record->released_delivery = delivery;
        counts->released++;
    } else {
        if (record->finished.at_us > 0)
            FAIL_AT(history, place, "S-ONCE", "it was finished at %lld ms, and now again", (long long)record->finished.at_us / SIM_MS);
        record->finished = answer;
        record->is_accepted = type == MODEL_ACCEPT;
        if (record->is_accepted) history->groups[place.group].accepted_us = asking->at_us;
        ++*(record->is_accepted ? &counts->accepted : &counts->rejected);
    }
}

void share_history_let_go(struct share_history *history, uint32_t group, uint32_t member)
{
    for (uint32_t p = 0; history->is_calm && p < history->partition_count; p++) {
        struct shared_record *records = history->groups[group].partitions[p].records;
        for (struct shared_record *record = records; record < records + SHARE_OFFSETS; record++)
            if (record->holder == member) record->held_until_us = 0;
    }
}

/* ---- the end ------------------------------------------------------------------------------------------------------- */

static bool may_be_exhausted(struct share_history *history, struct share_place place)
{
    const struct shared_partition *partition = share_history_partition(history, place);
    const struct shared_record *record = share_history_record(history, place);
    int64_t unseen = partition->lost_count - record->lost_before + partition->lingering_count;
    return record->deliveries + unseen >= history->groups[place.group].delivery_limit;
}

void share_history_check_letter(struct share_history *history, struct share_place place, int64_t deliveries, bool says_rejected)
{
    struct shared_record *record = share_history_record(history, place);
    int32_t limit = history->groups[place.group].delivery_limit;
    if (record->is_accepted)
        FAIL_AT(history, place, "S-LETTER", "it was accepted, and has a letter after %lld deliveries", (long long)deliveries);
    if (says_rejected && !record->rejects)
        FAIL_AT(history, place, "S-KEEP", "nobody rejected it, and it was given up after %lld of %d deliveries", (long long)deliveries,
                limit);
    if (!says_rejected && (deliveries != limit || !may_be_exhausted(history, place)))
        FAIL_AT(history, place, "S-KEEP", "its letter counts %lld of %d deliveries, its members %d", (long long)deliveries, limit,
                record->deliveries);
    record->has_letter = true;
    history->counts.letters++;
    history->counts.exhausted += !says_rejected;
}

void share_history_check_record(struct share_history *history, struct share_place place)
{
    const struct shared_group *group = &history->groups[place.group];
    const struct shared_record *record = share_history_record(history, place);
    if (group->begins_at_latest && place.offset < share_history_partition(history, place)->lowest_delivered) return;
    if (record->accepts > 0 || record->has_letter) return;
    if (!record->rejects && !may_be_exhausted(history, place))
        FAIL_AT(history, place, "S-KEEP", "it is gone after %d of %d deliveries", record->deliveries, group->delivery_limit);
    else if (group->has_letters)
        FAIL_AT(history, place, "S-LETTER", "it is gone without a letter, after %d deliveries and %d rejections", record->deliveries,
                record->rejects);
}
