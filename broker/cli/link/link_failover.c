/* `skiff link failover`. It ends the link first, and then reads from the logs what that has cost. So a second run prints the aborts again.
 */
#include "broker/cli/link/batch_reader_internal.h"
#include "broker/cli/link/link_run_internal.h"
#include "common/array.h"
#include "common/checked.h"

#define SEARCHED_OFFSETS 10000 /* at the end of each partition, for commits */

struct aborted_copy {
    struct log_place place, commit; /* commit.topic NULL: none was found */
    int64_t producer_id, began_ms;
    int16_t epoch;
};

struct failover_report {
    struct link_run *run;
    struct aborted_copy *aborted;
    size_t count, capacity;
};

static void print_lost_offsets(const struct link_run *run, const struct link_view *before)
{
    bool is_alive = false;
    LINKED_EACH (topic, before) {
        const struct linked_view *after = link_view_find(&run->view, topic->name);
        int64_t lag_ms = link_lag_of(topic, 1).ms;
        if (topic->linked->has_ended || !after) continue;
        for (int32_t i = 0; i < topic->count; i++) {
            const Skiff__LinkProgress *row = topic->rows[i];
            int64_t end = after->linked->partitions[i]->offset;
            is_alive |= row && row->confirmed_ms >= 0 && row->confirmed_ms < LINK_QUIET_MS;
            if (row && row->source_end > end)
                link_print(run, "lost: %s-%d, offsets %lld to %lld", topic->name, i, (long long)end, (long long)row->source_end - 1);
        }
        if (lag_ms < 0)
            link_print(run, "%s: how much the copy lacks is unknown", topic->name);
        else
            link_print(run, "%s: what the source took in the last %lld s may be lost", topic->name,
                       (long long)max_i64(lag_ms, LINK_QUIET_MS) / 1000 + 1);
    }
    if (before->sync && before->sync->offsets_age_ms >= 0)
        link_print(run, "groups repeat what they committed in the last %lld s", (long long)before->sync->offsets_age_ms / 1000 + 1);
    if (is_alive) link_print(run, "warning: the source has just answered. Stop its producers: what they write is not copied any more");
}

/* `place` is where the copy ends. */
static bool find_aborted_copies(struct failover_report *report, struct log_place place, const Skiff__LinkProgress *row)
{
    struct link_run *run = report->run;
    if (row->log_end <= place.offset + 1 || row->log_start > place.offset) return true;
    const struct fetch_response_partitions *fetched = link_cluster_fetch(&run->own, place, 1, true);
    if (!fetched) return false;
    CODEC_EACH (txn, fetched, aborted_transactions) {
        if (txn->first_offset >= place.offset) continue;
        struct batch_reader first = {&run->own, {place.topic, place.partition, txn->first_offset}, .end = txn->first_offset + 1};
        struct aborted_copy found = {.place = first.place, .producer_id = txn->producer_id};
        if (txn->first_offset >= row->log_start && batch_reader_next(&first)) {
            found.began_ms = first.batch.max_timestamp;
            found.epoch = first.batch.producer_epoch;
        }
        batch_reader_deinit(&first);
        ARRAY_GROW_IN(run->arena, report->aborted, report->count, report->capacity, 16);
        report->aborted[report->count++] = found;
    }
    return true;
}

static bool find_later_commits(struct failover_report *report, struct log_place place, const Skiff__LinkProgress *row)
{
    struct batch_reader reader = {&report->run->own, place, .end = place.offset};
    const struct record_batch *batch = &reader.batch;
    reader.place.offset = max_i64(place.offset - SEARCHED_OFFSETS, row->log_start);
    while (batch_reader_next(&reader)) {
        struct txn_marker marker;
        if (!record_batch_read_marker(batch, &marker) || marker.is_abort) continue;
        for (struct aborted_copy *txn = report->aborted; txn < report->aborted + report->count; txn++) {
            bool is_elsewhere = txn->place.topic != place.topic || txn->place.partition != place.partition;
            bool is_later =
                batch->producer_epoch > txn->epoch || (batch->producer_epoch == txn->epoch && batch->max_timestamp >= txn->began_ms);
            if (txn->producer_id == batch->producer_id && is_elsewhere && is_later)
                txn->commit = (struct log_place){place.topic, place.partition, batch->base_offset};
        }
    }
    batch_reader_deinit(&reader);
    return !reader.has_failed;
}

static bool search_ended_copies(struct failover_report *report,
                                bool (*search)(struct failover_report *, struct log_place, const Skiff__LinkProgress *))
{
    LINKED_EACH (topic, &report->run->view)
        for (size_t i = 0; i < topic->linked->n_partitions; i++) {
            if (!topic->rows[i]) client_complain(report->run->client, "%s-%zu has no leader", topic->name, i);
            if (!topic->rows[i] ||
                !search(report, (struct log_place){topic->name, (int32_t)i, topic->linked->partitions[i]->offset}, topic->rows[i]))
                return false;
        }
    return true;
}

bool link_failover(struct link_run *run)
{
    struct failover_report report = {.run = run};
    struct link_view before = run->view;
    if (!link_end(run)) return false;
    link_print(run, "failed over link %s: %s topics are writable here", run->selection.name,
               run->selection.pattern_count ? "these" : "its");
    print_lost_offsets(run, &before);
    if (!search_ended_copies(&report, find_aborted_copies) || (report.count > 0 && !search_ended_copies(&report, find_later_commits)))
        return link_run_fail(run, "the aborted transactions could not be listed, so run this again");
    if (report.count == 0) link_print(run, "no transaction was aborted");
    for (size_t i = 0; i < report.count; i++) {
        const struct aborted_copy *txn = &report.aborted[i];
        const char *elsewhere = "no later commit of it was found";
        if (txn->commit.topic)
            elsewhere = ARENA_TEXT(run->arena, "it has committed in %s-%d since, at offset %lld, so this transaction may be torn",
                                   txn->commit.topic, txn->commit.partition, (long long)txn->commit.offset);
        link_print(run, "aborted: %s-%d from offset %lld, producer %lld; %s", txn->place.topic, txn->place.partition,
                   (long long)txn->place.offset, (long long)txn->producer_id, elsewhere);
    }
    return true;
}
