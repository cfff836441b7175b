#include "broker/cli/tables/table_runner.h"

#include "broker/cli/command/units.h"
#include "common/checked.h"
#include "common/mem.h"

#include <time.h>

#define RETRY_MS             5000   /* after a round in trouble, and between two looks for a request to resume */
#define MAINTENANCE_RETRY_MS 60000  /* each retry also commits the new records, so a quick one would make many small files */
#define STOP_REPEAT_MS       600000 /* keeps the offsets of a stopped table's group from expiring */
#define REST_FACTOR          10     /* mode latest reads whole partitions, so it rests this many times the CPU time of a round */

struct running_table {
    const struct table_settings *settings;
    struct table_memory memory;
    struct buf *status;          /* encoded; NULL before the first round */
    int64_t round_ms, report_ms; /* when the next ones are due, by the monotonic clock */
    int64_t work_ms;             /* the CPU time of the last round. Waiting for a busy machine or a slow store is no reason to rest */
    int64_t waiting_ms;          /* since when; 0: it does not wait */
    bool has_seen_table;         /* a round has got far enough to obey --resume */
};

static int64_t steady_now_ms(void) { return units_clock_us(CLOCK_MONOTONIC) / 1000; }
static struct table_status last_status(const struct running_table *table)
{
    return table_status_decode(table->status ? buf_slice(table->status) : SLICE_NULL);
}

/* ---- reports ---- */

/* What a round in trouble could not find out stays as it was last reported. */
static void complete_status(struct table_status *status, const struct table_status *before, int64_t now_ms)
{
    struct table_status found = *status;
    if (found.rows < 0) {
        *status = *before;
        status->condition = found.condition;
        status->reason = found.reason;
    }
    bool was_troubled = before->condition > TABLE_RUNNING && before->troubled_ms >= 0;
    status->troubled_ms = found.condition == TABLE_RUNNING ? -1 : was_troubled ? before->troubled_ms : now_ms;
    status->reported_ms = now_ms;
}

/* A stopped table may have offsets that mean nothing in this log, so it releases no record. */
static struct offset_commit_request_topics choose_offsets(const struct table_outcome *outcome, const struct table_report *report,
                                                          const char *topic, struct arena *arena)
{
    if (!outcome->state && outcome->status.condition != TABLE_STOPPED) return report->offsets;
    struct offset_commit_request_topics offsets =
        table_source_make_offsets(topic, outcome->state ? outcome->state->partition_count : report->offsets.partitions_count, arena);
    for (int32_t p = 0; outcome->state && p < offsets.partitions_count; p++)
        offsets.partitions[p].committed_offset = outcome->state->partitions[p].next;
    return offsets;
}

static void keep_status(const struct table_runner *runner, struct running_table *table, const struct table_status *status,
                        struct arena *arena)
{
    struct table_status before = last_status(table);
    struct slice text = table_status_encode(status, arena);
    bool has_changed = before.condition != status->condition || !slice_equal(before.reason, table_status_decode(text).reason);
    if (has_changed || before.committed_ms != status->committed_ms || (runner->node_id >= 0 && status->condition != TABLE_RUNNING))
        runner->tell(runner->user, table->settings->options.topic, status, has_changed);
    buf_unref(table->status);
    table->status = buf_copy(text);
}

/* ---- rounds ---- */

static void schedule_round(struct running_table *table, const struct table_outcome *outcome, int64_t began_ms)
{
    int64_t now_ms = steady_now_ms(), commit_ms = table->settings->commit_ms;
    enum table_condition condition = outcome->status.condition;
    table->round_ms = outcome->is_behind ? now_ms : saturating_add_i64(began_ms, commit_ms);
    if (condition == TABLE_WAITING)
        table->round_ms = now_ms + min_i64(commit_ms, outcome->lacks_maintenance ? MAINTENANCE_RETRY_MS : RETRY_MS);
    if (table->settings->options.mode == TABLE_LATEST && condition != TABLE_WAITING)
        table->round_ms = max_i64(table->round_ms, now_ms + (REST_FACTOR * table->work_ms));
    table->report_ms = now_ms + (condition == TABLE_STOPPED ? RETRY_MS : TABLE_HEARTBEAT_MS);
    table->waiting_ms = condition != TABLE_WAITING ? 0 : table->waiting_ms ? table->waiting_ms : now_ms;
}

/* Another writer's commit may have displaced this round's, although it has fewer records. */
static bool lacks_described_records(const struct table_source *source, const struct table_outcome *outcome)
{
    for (int32_t p = 0; outcome->state && outcome->status.condition == TABLE_RUNNING && p < source->partition_count; p++) {
        int64_t next = p < outcome->state->partition_count ? outcome->state->partitions[p].next : 0;
        if (next < source->ranges[p].end) return true;
    }
    return false;
}

static void run_table_round(const struct table_runner *runner, struct running_table *table, const struct table_report *report,
                            struct table_outcome *outcome, struct arena *arena)
{
    struct table_source *source = runner->source;
    struct table_world *world = &source->warehouse.world;
    struct table_options options = table->settings->options;
    struct table_status before = table->status ? last_status(table) : report->status;
    if (report->status.table_id.p) before.table_id = report->status.table_id; /* another writer may have begun a new table */
    options.known_table = before.table_id.p ? arena_text(arena, before.table_id) : NULL;
    /* A request may have waited in the group since before this process began, and must not cancel --same-offsets. */
    options.resumes &= !table->has_seen_table;
    options.keeps_offsets = report->keeps_offsets || (options.resumes && options.keeps_offsets);
    options.resumes |= report->asks_to_resume;
    int64_t cpu_us = units_clock_us(CLOCK_PROCESS_CPUTIME_ID);
    table_run_round(world, &options, &table->memory, arena, outcome);
    table->work_ms = (units_clock_us(CLOCK_PROCESS_CPUTIME_ID) - cpu_us) / 1000;
    table->has_seen_table |= outcome->state || outcome->status.condition == TABLE_STOPPED;
    table_source_end_round(source);
    outcome->is_behind |= runner->runs_once && lacks_described_records(source, outcome);
    if (outcome->status.rows >= 0)
        outcome->status.topic_id = outcome->state && *outcome->state->topic_id ? slice_str(outcome->state->topic_id) : SLICE_NULL;
    complete_status(&outcome->status, &before, world->now_ms(world));
    if (!outcome->state) outcome->status.topic_id = outcome->status.condition == TABLE_STOPPED ? SLICE_NULL : report->status.topic_id;
    outcome->status.name = slice_str(warehouse_table_name(&source->warehouse, options.topic, arena));
}

/* A report would overwrite a request to resume that has come since the group was read. So a stopped table seldom repeats itself. */
static bool is_stop_reported(struct table_status status, const struct table_status *reported, struct arena *arena)
{
    int64_t now_ms = status.reported_ms;
    bool is_recent = reported->reported_ms <= now_ms && reported->reported_ms > now_ms - STOP_REPEAT_MS;
    status.reported_ms = reported->reported_ms;
    return status.condition == TABLE_STOPPED && is_recent &&
           slice_equal(table_status_encode(&status, arena), table_status_encode(reported, arena));
}

/* A table that this process knows is written even while its group is not available. */
static void visit_table(const struct table_runner *runner, struct running_table *table, struct arena *arena)
{
    struct table_source *source = runner->source;
    struct table_world *world = &source->warehouse.world;
    const char *topic = table->settings->options.topic;
    int64_t began_ms = steady_now_ms();
    struct table_outcome outcome = {.status = last_status(table)};
    struct table_report report = {.status = TABLE_STATUS_UNKNOWN};
    bool has_group = table->settings->leaves_group || table_source_read_report(source, topic, &report);
    const char *group_reason = arena_text(arena, slice_str(world->reason));
    bool is_round = began_ms >= table->round_ms || report.asks_to_resume;
    if (is_round && (has_group || outcome.status.table_id.p)) run_table_round(runner, table, &report, &outcome, arena);
    outcome.status.writer_node = runner->node_id;
    outcome.status.reported_ms = world->now_ms(world);
    if (has_group && !table->settings->leaves_group && !is_stop_reported(outcome.status, &report.status, arena) &&
        !table_source_commit(source, choose_offsets(&outcome, &report, topic, arena), table_status_encode(&outcome.status, arena))) {
        has_group = false;
        group_reason = world->reason;
    }
    if (!has_group && (outcome.status.condition == TABLE_RUNNING || !outcome.status.table_id.p)) {
        outcome.status.condition = TABLE_WAITING;
        outcome.status.reason = slice_str(group_reason);
        is_round = true;
    }
    if (is_round) schedule_round(table, &outcome, began_ms);
    if (!is_round) table->report_ms = began_ms + (outcome.status.condition == TABLE_STOPPED ? RETRY_MS : TABLE_HEARTBEAT_MS);
    if (runner->runs_once && !outcome.is_behind) table->round_ms = table->report_ms = INT64_MAX;
    keep_status(runner, table, &outcome.status, arena);
}

static int64_t table_due_ms(const struct running_table *table) { return min_i64(table->round_ms, table->report_ms); }

static void sleep_until(int64_t due_ms)
{
    mem_give_back();
    for (int64_t left_ms; (left_ms = due_ms - steady_now_ms()) > 0;)
        (void)nanosleep(&(struct timespec){left_ms / 1000, left_ms % 1000 * 1000000}, NULL);
}

bool table_runner_run(const struct table_runner *runner)
{
    struct running_table *tables = mem_calloc(runner->count, sizeof *tables);
    struct arena *answers = client_arena(runner->source->registry_options.client);
    bool are_running = true;
    /* A table at which a worker fails must not always come before the others. */
    uint64_t first = runner->node_id < 0 ? 0 : runner->source->warehouse.world.random(&runner->source->warehouse.world) >> 1;
    for (size_t i = 0; i < runner->count; i++) tables[i].settings = &runner->tables[(first + i) % runner->count];
    for (bool goes_on = runner->count > 0; goes_on;) {
        struct running_table *next = tables;
        struct arena_mark mark = arena_mark(answers);
        for (size_t i = 1; i < runner->count; i++) next = table_due_ms(&tables[i]) < table_due_ms(next) ? &tables[i] : next;
        if (table_due_ms(next) == INT64_MAX) break;
        if (table_due_ms(next) > steady_now_ms()) sleep_until(table_due_ms(next));
        LOCAL_ARENA(arena, SIZE_MAX);
        visit_table(runner, next, &arena);
        arena_rewind(answers, mark);
        goes_on = !runner->patience_ms || !next->waiting_ms || steady_now_ms() - next->waiting_ms < runner->patience_ms;
    }
    for (size_t i = 0; i < runner->count; i++) {
        are_running &= last_status(&tables[i]).condition == TABLE_RUNNING;
        buf_unref(tables[i].status);
    }
    mem_free(tables);
    return are_running;
}
