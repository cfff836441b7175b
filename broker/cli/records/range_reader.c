#include "broker/cli/records/range_reader.h"

#include "broker/cli/command/units.h"
#include "broker/cli/records/receiver.h"
#include "broker/client/group_questions.h"
#include "common/array.h"
#include "common/checked.h"
#include "proto/errors.h"

#include <strings.h>

#define REFRESH_PERIOD_US  5000000
#define REFRESH_TIMEOUT_MS 500
#define LEADER_WAIT_MS     5000 /* longer than a failover takes */

/* ---- offsets ---- */

static void skip_leaderless_range(struct range_reader *reader, int32_t partition, int16_t error)
{
    cli_note(reader->console->command, "partition %d is not read, so its records are missing: %s", partition,
             error ? kafka_error_message(error) : "it has no leader; skiff doctor says why");
    reader->ranges[partition] = (struct read_range){.is_skipped = true};
    reader->has_failed = true;
}

/* ListOffsets for the partitions that are read. One without a response is skipped from now on. NULL: all have failed. */
static int64_t *ask_range_offsets(struct range_reader *reader, int64_t timestamp)
{
    struct client *client = reader->access->client;
    const char *isolation = pairs_get(&reader->console->settings, "isolation.level", "read_committed");
    struct group_rows rows = {.arena = &reader->console->arena, .is_read_committed = strcasecmp(isolation, "read_committed") == 0};
    int64_t *offsets = arena_calloc(rows.arena, (size_t)reader->count, sizeof *offsets);
    for (int32_t p = 0; p < reader->count; p++)
        if (!reader->ranges[p].is_skipped) (void)group_rows_add(&rows, slice_str(reader->access->topic), p);
    client_set_timeout(client, min_i64(reader->timeout_ms, LEADER_WAIT_MS));
    int16_t error = group_find_leaders(client, &rows);
    if (error) {
        cli_note(reader->console->command, "the leaders of %s are not known: %s", reader->access->topic, kafka_error_message(error));
        return NULL;
    }
    (void)group_ask_offsets(client, &rows, timestamp);
    for (const struct group_row *row = rows.at; row < rows.at + rows.count; row++) {
        offsets[row->partition] = row->found == ROW_UNKNOWN ? reader->ranges[row->partition].end : row->found;
        if (row->error || row->leader < 0) skip_leaderless_range(reader, row->partition, row->error);
    }
    return offsets;
}

const int64_t *range_reader_find_time(struct range_reader *reader, int64_t time_ms)
{
    int64_t *offsets = ask_range_offsets(reader, max_i64(time_ms, 0));
    for (int32_t p = 0; offsets && p < reader->count; p++) offsets[p] = min_i64(offsets[p], reader->ranges[p].end);
    return offsets;
}

static bool measure_ranges(struct range_reader *reader)
{
    const int64_t *starts = ask_range_offsets(reader, OFFSETS_EARLIEST), *ends = starts ? ask_range_offsets(reader, OFFSETS_LATEST) : NULL;
    for (int32_t p = 0; ends && p < reader->count; p++)
        if (!reader->ranges[p].is_skipped) reader->ranges[p] = (struct read_range){starts[p], ends[p], starts[p], ends[p], false, false};
    return ends != NULL;
}

bool range_reader_open(struct range_reader *reader)
{
    struct console *console = reader->console;
    const struct topic_access *access = reader->access;
    reader->count = access->partition_count;
    reader->ranges = mem_calloc((size_t)reader->count, sizeof *reader->ranges);
    for (int32_t p = 0; p < reader->count; p++)
        reader->ranges[p].is_skipped = access->partition != ALL_PARTITIONS && access->partition != p;
    /* Partitions start one by one, and the later ones wait behind the fetch for the first, which may be empty. */
    if (!pairs_get(&console->settings, "fetch.wait.max.ms", NULL)) pairs_default(&console->settings, "fetch.max.wait.ms", "100");
    pairs_set(&console->settings, "group.id", "");
    pairs_set(&console->settings, "enable.auto.commit", "false");
    pairs_set(&console->settings, "enable.partition.eof", "true");
    pairs_set(&console->settings, "auto.offset.reset", "earliest"); /* if retention overtakes the reader */
    if (!measure_ranges(reader) || !console_connect(console, false)) return false;
    reader->handle = console_open(console, RD_KAFKA_CONSUMER, console->rd.conf_new());
    if (!reader->handle) return false;
    reader->queue = console->rd.queue_new(reader->handle);
    reader->topic = console->rd.topic_new(reader->handle, access->topic, NULL);
    return reader->topic ||
           !cli_failed(console->command, "cannot read %s: %s", access->topic, console->rd.err2str(console->rd.last_error()));
}

/* ---- reading ---- */

static void start_read_range(struct range_reader *reader, int32_t partition)
{
    const struct rdkafka *rd = &reader->console->rd;
    struct read_range *range = &reader->ranges[partition];
    if (reader->follows) range->to = RANGE_WITHOUT_END;
    if (range->is_skipped || range->from >= range->to) return;
    range->is_reading = rd->consume_start_queue(reader->topic, partition, range->from, reader->queue) == 0;
    reader->reading_count += range->is_reading;
    if (range->is_reading) return;
    cli_note(reader->console->command, "cannot read partition %d: %s", partition, rd->err2str(rd->last_error()));
    reader->console->is_broken = true;
}

static void stop_read_range(struct range_reader *reader, int32_t partition)
{
    (void)reader->console->rd.consume_stop(reader->topic, partition);
    reader->ranges[partition].is_reading = false;
    reader->reading_count--;
}

void range_reader_start(struct range_reader *reader)
{
    for (int32_t p = 0; p < reader->count; p++) start_read_range(reader, p);
    reader->progress_us = console_now_us();
    reader->refresh_at_us = reader->progress_us + REFRESH_PERIOD_US;
}

/* All records of a partition that has appeared since the opening are new. */
static void follow_new_partitions(struct range_reader *reader)
{
    const struct rdkafka *rd = &reader->console->rd;
    const rd_kafka_metadata_t *metadata = NULL;
    reader->refresh_at_us = console_now_us() + REFRESH_PERIOD_US;
    if (!reader->follows || reader->access->partition != ALL_PARTITIONS) return;
    if (rd->metadata(reader->handle, 0, reader->topic, &metadata, REFRESH_TIMEOUT_MS)) return;
    int32_t count = metadata->topic_cnt == 1 ? metadata->topics->partition_cnt : 0;
    rd->metadata_destroy(metadata);
    if (count > reader->count) reader->ranges = mem_realloc(reader->ranges, (size_t)count, sizeof *reader->ranges);
    for (; reader->count < count; reader->count++) {
        reader->ranges[reader->count] = (struct read_range){0};
        start_read_range(reader, reader->count);
    }
}

static void give_up_stalled_ranges(struct range_reader *reader)
{
    for (int32_t p = 0; p < reader->count; p++) {
        if (!reader->ranges[p].is_reading) continue;
        cli_note(reader->console->command, "partition %d has sent nothing for %s (--timeout): its records from offset %lld on are missing",
                 p, units_duration_text(&reader->console->arena, reader->timeout_ms), (long long)reader->ranges[p].from);
        stop_read_range(reader, p);
    }
    reader->has_failed = true;
}

/* The last offsets of a range may be markers or gaps. So it ends with a record behind it, or when the broker has no more. */
static bool take_range_message(struct range_reader *reader, const rd_kafka_message_t *message)
{
    struct console *console = reader->console;
    bool is_at_end = message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (message->err && !is_at_end) {
        console->is_broken |= receiver_is_lasting_error(message->err);
        if (console->is_broken)
            cli_note(console->command, "cannot continue reading: %s", console->rd.message_errstr(message));
        else
            console_warn(console, console->rd.message_errstr(message));
        return false;
    }
    struct read_range *range = &reader->ranges[message->partition];
    if (!range->is_reading) return false;
    if (!reader->follows && message->offset < range->from) {
        cli_note(console->command, "partition %d was truncated or created anew: its records from offset %lld on are missing",
                 message->partition, (long long)range->from);
        stop_read_range(reader, message->partition);
        reader->has_failed = true;
        return false;
    }
    if (is_at_end && !reader->follows && message->offset < range->to) return false; /* a new leader's high watermark may lag */
    bool is_wanted = !is_at_end && message->offset < range->to;
    if (is_wanted) range->from = message->offset + 1;
    if (!reader->follows && (!is_wanted || range->from == range->to)) stop_read_range(reader, message->partition);
    reader->progress_us = 0;
    return is_wanted;
}

rd_kafka_message_t *range_reader_next(struct range_reader *reader, int timeout_ms)
{
    const struct rdkafka *rd = &reader->console->rd;
    rd_kafka_message_t *message = rd->consume_queue(reader->queue, timeout_ms);
    int64_t now_us = console_now_us();
    if (!message || now_us >= reader->refresh_at_us) (void)rd->poll(reader->handle, 0);
    if (now_us >= reader->refresh_at_us) follow_new_partitions(reader);
    if (message && take_range_message(reader, message)) return message;
    if (message) rd->message_destroy(message);
    /* The clock starts only now, so that the time in which the caller waited for its output does not count. */
    if (!reader->progress_us) reader->progress_us = now_us;
    if (!reader->follows && (now_us - reader->progress_us) / 1000 >= reader->timeout_ms) give_up_stalled_ranges(reader);
    return NULL;
}

bool range_reader_has_more(const struct range_reader *reader)
{
    return reader->reading_count > 0 && !console_signal() && !reader->console->is_broken;
}

bool range_reader_close(struct range_reader *reader)
{
    const struct rdkafka *rd = &reader->console->rd;
    for (int32_t p = 0; p < reader->count; p++)
        if (reader->ranges[p].is_reading) stop_read_range(reader, p);
    if (reader->queue) rd->queue_destroy(reader->queue);
    if (reader->topic) rd->topic_destroy(reader->topic);
    if (reader->handle) rd->destroy(reader->handle);
    mem_free(reader->ranges);
    return !reader->has_failed && !reader->console->is_broken;
}
