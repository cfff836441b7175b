/* See share_runs.h. */
#include "broker/coordinators/share/core/share_runs.h"

#include "common/array.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/map.h"
#include "common/mutant.h"
#include "proto/records/delay_header.h"

#define OPENED_BYTES_ENOUGH (4 << 20) /* of records whose headers one reading looks at, on the broker's loop */
#define RUNS_ENOUGH         SHARE_RANGES_MAX

struct run_list {
    const struct share_reading *reading;
    struct share_run *runs;
    uint32_t count, capacity;
    int64_t next; /* the first offset that no run has */
    size_t opened_bytes;
    struct map aborting; /* producers whose open transaction will be aborted */
    size_t aborted_at;
};

/* The run reaches from the end of the last one to run.last. */
static void add_share_run(struct run_list *list, struct share_run run)
{
    struct share_run *last = list->count ? &list->runs[list->count - 1] : NULL;
    if (run.last < list->next) return;
    run.first = list->next;
    list->next = run.last + 1;
    if (last && last->at == run.at && last->size == run.size && last->due_ms == run.due_ms) {
        last->last = run.last;
        return;
    }
    ARRAY_GROW(list->runs, list->count, list->capacity, 8);
    ASSERT(list->runs != NULL);
    list->runs[list->count++] = run;
}

static bool is_aborted_batch(struct run_list *list, const struct record_batch *batch)
{
    const struct share_reading *reading = list->reading;
    for (; list->aborted_at < reading->aborted_count; list->aborted_at++) {
        const struct share_aborted *txn = &reading->aborted[list->aborted_at];
        if (txn->first_offset > record_batch_last_offset(batch)) break;
        if (!map_get(&list->aborting, MAP_KEY(&txn->producer_id))) map_put(&list->aborting, MAP_KEY(&txn->producer_id), list);
    }
    if (record_batch_is_control(batch)) map_remove(&list->aborting, MAP_KEY(&batch->producer_id));
    if (MUTANT("share_delivers_aborted")) return false;
    return record_batch_is_transactional(batch) && map_get(&list->aborting, MAP_KEY(&batch->producer_id));
}

/* From the wall clock to the monotonic one. 0: it is due. */
static int64_t due_from_wall(const struct share_reading *reading, int64_t wall_ms)
{
    return wall_ms <= reading->wall_ms ? 0 : saturating_add_i64(reading->now_ms, wall_ms - reading->wall_ms);
}

static int64_t due_after(const struct share_reading *reading, int64_t timestamp, int64_t delay_ms)
{
    return delay_ms > 0 && timestamp >= 0 ? due_from_wall(reading, saturating_add_i64(timestamp, delay_ms)) : 0;
}

static int64_t due_of_record(const struct share_reading *reading, struct record *record)
{
    struct delay_header header = record_delay_header(record);
    if (header.is_time) return due_from_wall(reading, header.ms);
    return due_after(reading, record->timestamp, header.is_present ? header.ms : reading->delay_ms);
}

/* Returns false if it has stopped inside the batch. A damaged batch is left to the caller, and then to the client. One that needs libsnappy
 * waits for it, since its records may not be due yet. */
static bool add_record_runs(struct run_list *list, const struct record_batch *batch, struct share_run run)
{
    struct record_iterator records;
    enum err err = record_iterator_init(&records, batch, SHARE_OPENED_BYTES_MAX);
    bool is_open = err == ERR_OK;
    list->opened_bytes += !is_open ? OPENED_BYTES_ENOUGH : records.decompressed ? records.decompressed->size : batch->bytes.n;
    for (struct record record; is_open && list->count < RUNS_ENOUGH && record_iterator_next(&records, &record);) {
        run.last = min_i64(record.offset, record_batch_last_offset(batch));
        run.due_ms = due_of_record(list->reading, &record);
        add_share_run(list, run);
    }
    record_iterator_deinit(&records);
    return list->count < RUNS_ENOUGH && err != ERR_NO_SNAPPY;
}

static void add_batch_runs(struct run_list *list, const struct record_batch *batch)
{
    const struct share_reading *reading = list->reading;
    struct share_run run = {.last = record_batch_last_offset(batch)};
    add_share_run(list, (struct share_run){.last = batch->base_offset - 1});
    bool is_marker = record_batch_is_control(batch);
    if (!is_aborted_batch(list, batch) && !(is_marker && reading->skips_markers && !MUTANT("share_letters_markers")) && batch->count > 0) {
        run.at = (uint32_t)(batch->bytes.p - reading->batches.p);
        run.size = (uint32_t)batch->bytes.n;
        run.due_ms = is_marker ? 0 : due_after(reading, batch->max_timestamp, reading->delay_ms);
        if (reading->heeds_headers && !is_marker && !add_record_runs(list, batch, run)) return;
    }
    add_share_run(list, run);
}

struct share_run *share_runs_make(const struct share_reading *reading, uint32_t *count)
{
    struct run_list list = {.reading = reading, .next = reading->from};
    struct slice rest = reading->batches;
    map_init(&list.aborting, reading->seed);
    for (struct record_batch batch;
         list.opened_bytes < OPENED_BYTES_ENOUGH && list.count < RUNS_ENOUGH && record_batch_parse(rest, &batch) == ERR_OK;) {
        add_batch_runs(&list, &batch);
        rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n);
    }
    map_deinit(&list.aborting);
    *count = list.count;
    return list.runs;
}
