#include "broker/cli/records/range_reader.h"

#include "broker/cli/command/units.h"
#include "broker/cli/records/receiver.h"
#include "broker/client/group_questions.h"
#include "common/array.h"
#include "common/checked.h"
#include "proto/errors.h"

#include <strings.h>

#define REFRESH_TIMEOUT_MS 500
#define QUEUE_BACKOFF      "fetch.queue.backoff.ms" /* of librdkafka from 2.2 on */
#define FULL_QUEUE_BYTES   (16 << 20)               /* less than its queue holds by default, with RECORD_BYTES for each record */
#define RECORD_BYTES       256
#define WAKE_TIMEOUT_MS    20
#define READ_AHEAD_BYTES   (1 << 20) /* librdkafka has mostly fetched as much already */
#define DISORDER_MS        60000     /* a timestamp that falls by more is not explained by several producers' clocks */
#define LEADER_WAIT_MS     5000      /* longer than a failover takes */

struct read_topic {
    const char *name;
    rd_kafka_topic_t *handle;
    int32_t *range_indexes; /* by partition */
    int32_t count;
};

/* ---- topics and ranges ---- */

static void add_read_ranges(struct range_reader *reader, const char *name, int32_t partition_count)
{
    struct read_topic *topic = map_get(&reader->topics, slice_str(name));
    int64_t wanted = reader->access->partition;
    if (!topic) {
        topic = arena_alloc(&reader->console->arena, sizeof *topic);
        topic->name = CONSOLE_TEXT(reader->console, "%s", name);
        map_put(&reader->topics, slice_str(topic->name), topic);
    }
    for (; topic->count < partition_count; topic->count++, reader->count++) {
        ARRAY_GROW_BY_COUNT(topic->range_indexes, (size_t)topic->count);
        ARRAY_GROW_BY_COUNT(reader->ranges, (size_t)reader->count);
        topic->range_indexes[topic->count] = reader->count;
        reader->ranges[reader->count] =
            (struct read_range){topic, topic->count, .is_skipped = wanted != ALL_PARTITIONS && wanted != topic->count};
    }
}

static struct read_range *find_read_range(struct range_reader *reader, struct slice topic, int32_t partition)
{
    if (!reader->last_topic || !slice_equal_str(topic, reader->last_topic->name)) reader->last_topic = map_get(&reader->topics, topic);
    return &reader->ranges[reader->last_topic->range_indexes[partition]];
}

int32_t range_reader_index_of(struct range_reader *reader, const rd_kafka_message_t *message)
{
    return (int32_t)(find_read_range(reader, slice_str(reader->console->rd.topic_name(message->rkt)), message->partition) - reader->ranges);
}

const char *range_reader_name(const struct range_reader *reader, const struct read_range *range)
{
    bool names_topic = reader->list->pattern != NULL;
    return CONSOLE_TEXT(reader->console, "partition %d%s%s", range->partition, names_topic ? " of " : "",
                        names_topic ? range->topic->name : "");
}

int64_t range_reader_offsets_left(const struct read_range *range) { return max_i64(min_i64(range->to, range->end) - range->from, 0); }

/* ---- offsets ---- */

static void skip_leaderless_range(struct range_reader *reader, struct read_range *range, enum kafka_error error)
{
    cli_note(reader->console->command, "%s is not read, so its records are missing: %s", range_reader_name(reader, range),
             error ? kafka_error_message(error) : "it has no leader; skiff doctor says why");
    *range = (struct read_range){range->topic, range->partition, .is_skipped = true, .is_leaderless = true};
    reader->has_failed = true;
}

static bool reads_committed(const struct range_reader *reader)
{
    return strcasecmp(pairs_get(&reader->console->settings, "isolation.level", "read_committed"), "read_committed") == 0;
}

/* ListOffsets for the partitions that are read. One without a response is skipped from now on. NULL: all have failed. */
static int64_t *ask_range_offsets(struct range_reader *reader, int64_t timestamp, bool is_read_committed)
{
    struct client *client = reader->access->client;
    struct group_rows rows = {.arena = &reader->console->arena, .is_read_committed = is_read_committed};
    int64_t *offsets = arena_calloc(rows.arena, (size_t)reader->count, sizeof *offsets);
    for (const struct read_range *range = reader->ranges; range < reader->ranges + reader->count; range++)
        if (!range->is_skipped) (void)group_rows_add(&rows, slice_str(range->topic->name), range->partition);
    group_rows_sort(&rows);
    client_set_timeout(client, min_i64(reader->timeout_ms, LEADER_WAIT_MS));
    enum kafka_error error = group_find_leaders(client, &rows);
    if (error) {
        cli_note(reader->console->command, "the leaders of %s are not known: %s", topic_list_text(reader->list),
                 kafka_error_message(error));
        return NULL;
    }
    (void)group_ask_offsets(client, &rows, timestamp);
    for (const struct group_row *row = rows.at; row < rows.at + rows.count; row++) {
        struct read_range *range = find_read_range(reader, row->topic, row->partition);
        offsets[range - reader->ranges] = row->found == ROW_UNKNOWN ? range->end : row->found;
        if (row->error || row->leader < 0) skip_leaderless_range(reader, range, row->error);
    }
    return offsets;
}

const int64_t *range_reader_find_time(struct range_reader *reader, int64_t time_ms)
{
    int64_t *offsets = ask_range_offsets(reader, max_i64(time_ms, 0), reads_committed(reader));
    for (int32_t p = 0; offsets && p < reader->count; p++) offsets[p] = min_i64(offsets[p], reader->ranges[p].end);
    return offsets;
}

/* The high watermarks come before the ends, so that records which arrive in between do not look like an open transaction. */
static bool measure_ranges(struct range_reader *reader)
{
    bool is_read_committed = reads_committed(reader);
    const int64_t *starts = ask_range_offsets(reader, OFFSETS_EARLIEST, is_read_committed);
    const int64_t *watermarks = starts && is_read_committed ? ask_range_offsets(reader, OFFSETS_LATEST, false) : NULL;
    const int64_t *ends = starts ? ask_range_offsets(reader, OFFSETS_LATEST, is_read_committed) : NULL;
    for (int32_t i = 0; ends && i < reader->count; i++) {
        struct read_range *range = &reader->ranges[i];
        if (range->is_skipped) continue;
        range->start = range->from = starts[i];
        range->end = range->to = ends[i];
        if (watermarks) range->high_watermark = watermarks[i];
    }
    return ends != NULL;
}

static bool open_range_consumer(struct range_reader *reader)
{
    struct console *console = reader->console;
    rd_kafka_conf_t *conf = console->rd.conf_new();
    char refusal[CONSOLE_ERROR_MAX];
    (void)console->rd.conf_set(conf, QUEUE_BACKOFF, "10", refusal, sizeof refusal);
    reader->handle = console_open(console, RD_KAFKA_CONSUMER, conf);
    if (!reader->handle) return false;
    reader->queue = console->rd.queue_new(reader->handle);
    return true;
}

bool range_reader_open(struct range_reader *reader)
{
    struct console *console = reader->console;
    map_init(&reader->topics, 0);
    for (size_t i = 0; i < reader->list->count; i++) add_read_ranges(reader, reader->list->at[i].name, reader->list->at[i].partition_count);
    /* Partitions start one by one, and the later ones wait behind the fetch for the first, which may be empty. */
    if (!pairs_get(&console->settings, "fetch.wait.max.ms", NULL)) pairs_default(&console->settings, "fetch.max.wait.ms", "100");
    pairs_set(&console->settings, "group.id", "");
    pairs_set(&console->settings, "enable.auto.commit", "false");
    pairs_set(&console->settings, "enable.partition.eof", "true");
    pairs_set(&console->settings, "auto.offset.reset", "error"); /* see pass_deleted_records() */
    return measure_ranges(reader) && console_connect(console, false) && open_range_consumer(reader);
}

/* ---- reading ---- */

static void start_read_range(struct range_reader *reader, struct read_range *range)
{
    const struct rdkafka *rd = &reader->console->rd;
    struct read_topic *topic = range->topic;
    if (reader->follows) range->to = RANGE_WITHOUT_END;
    if (range->is_skipped || range->from >= range->to) return;
    range->newest_ms = 0;
    if (!topic->handle) topic->handle = rd->topic_new(reader->handle, topic->name, NULL);
    range->is_reading = topic->handle && rd->consume_start_queue(topic->handle, range->partition, range->from, reader->queue) == 0;
    reader->reading_count += range->is_reading;
    if (range->is_reading) return;
    cli_note(reader->console->command, "cannot read %s: %s", range_reader_name(reader, range), rd->err2str(rd->last_error()));
    reader->console->is_broken = true;
}

static void stop_read_range(struct range_reader *reader, struct read_range *range)
{
    (void)reader->console->rd.consume_stop(range->topic->handle, range->partition);
    range->is_reading = false;
    reader->reading_count--;
}

void range_reader_start(struct range_reader *reader)
{
    for (int32_t i = 0; i < reader->count; i++) start_read_range(reader, &reader->ranges[i]);
    reader->progress_us = console_now_us();
    reader->refresh_at_us = reader->progress_us + TOPIC_LIST_REFRESH_US;
}

static void close_range_consumer(struct range_reader *reader)
{
    const struct rdkafka *rd = &reader->console->rd;
    if (!reader->handle) return;
    for (int32_t i = 0; i < reader->count; i++)
        if (reader->ranges[i].is_reading) stop_read_range(reader, &reader->ranges[i]);
    rd->queue_destroy(reader->queue);
    MAP_FOR_EACH (&reader->topics, struct read_topic, topic) {
        if (topic->handle) rd->topic_destroy(topic->handle);
        topic->handle = NULL;
    }
    rd->destroy(reader->handle);
    reader->handle = NULL;
    reader->queue = NULL;
}

/* From 2.1 on, librdkafka keeps the leader epochs of a deleted topic, and ignores the leaders of a new one whose epochs are lower. No
 * message of the old consumer may be left. */
static bool replace_range_consumer(struct range_reader *reader)
{
    reader->needs_new_consumer = false;
    close_range_consumer(reader);
    console_use_brokers(reader->console, reader->access->client);
    if (!open_range_consumer(reader)) {
        cli_note(reader->console->command, "cannot continue reading, because the new topic needs a new consumer. Start the command again");
        reader->console->is_broken = true;
        return false;
    }
    range_reader_start(reader);
    return true;
}

/* A reader that follows begins such a topic again. For any other, the ranges have lost their meaning. */
static void handle_recreated_topics(struct range_reader *reader, bool begins_again)
{
    struct names names = topic_list_find_recreated(reader->list, reader->access, reader->console, reader->handle);
    for (size_t i = 0; i < names.count; i++) {
        const struct read_topic *topic = map_get(&reader->topics, slice_str(names.at[i]));
        if (!topic) continue;
        cli_note(reader->console->command, "topic %s was deleted and created anew, so %s", topic->name,
                 begins_again ? "it is read from its beginning. Records of the last seconds may be printed again"
                              : "records of both the old and the new topic may be missing");
        reader->has_failed |= !begins_again;
        reader->needs_new_consumer |= begins_again;
        for (int32_t partition = 0; partition < topic->count; partition++) {
            struct read_range *range = &reader->ranges[topic->range_indexes[partition]];
            if (begins_again)
                range->from = 0;
            else if (range->is_reading)
                stop_read_range(reader, range);
        }
    }
}

static bool has_seen_new_partitions(const struct range_reader *reader)
{
    MAP_FOR_EACH (&reader->list->seen, const struct seen_topic, seen) {
        const struct read_topic *topic = map_get(&reader->topics, slice_str(seen->topic.name));
        if (seen->topic.partition_count > (topic ? topic->count : 0)) return true;
    }
    return false;
}

/* All records of a partition that has appeared since the opening are new. librdkafka's request waits behind the fetch on its connection,
 * and no record is printed meanwhile. So it gets much time only if it is known to bring something. */
static void follow_new_partitions(struct range_reader *reader)
{
    const struct rdkafka *rd = &reader->console->rd;
    const rd_kafka_metadata_t *metadata = NULL;
    int32_t known_count = reader->count;
    int timeout_ms = has_seen_new_partitions(reader) ? (int)min_i64(reader->timeout_ms, INT32_MAX) : REFRESH_TIMEOUT_MS;
    if (rd->metadata(reader->handle, reader->list->is_regex, NULL, &metadata, timeout_ms)) return;
    for (const rd_kafka_metadata_topic_t *topic = metadata->topics; topic < metadata->topics + metadata->topic_cnt; topic++)
        if (map_get(&reader->topics, slice_str(topic->topic)) || topic_list_matches(reader->list, topic->topic))
            add_read_ranges(reader, topic->topic, topic->partition_cnt);
    rd->metadata_destroy(metadata);
    for (int32_t i = known_count; i < reader->count; i++) start_read_range(reader, &reader->ranges[i]);
}

static void give_up_stalled_ranges(struct range_reader *reader)
{
    for (struct read_range *range = reader->ranges; range < reader->ranges + reader->count; range++) {
        if (!range->is_reading) continue;
        cli_note(reader->console->command, "%s has sent nothing for %s (--timeout): its records from offset %lld on are missing",
                 range_reader_name(reader, range), units_duration_text(&reader->console->arena, reader->timeout_ms),
                 (long long)range->from);
        stop_read_range(reader, range);
    }
    reader->has_failed = true;
}

static void skip_forbidden_topic(struct range_reader *reader, const rd_kafka_message_t *message)
{
    const struct read_range *refused = &reader->ranges[range_reader_index_of(reader, message)];
    const struct read_topic *topic = refused->topic;
    if (refused->is_skipped) return;
    cli_note(reader->console->command, "topic %s is not read, so its records are missing: %s", topic->name,
             kafka_error_message(KAFKA_TOPIC_AUTHORIZATION_FAILED));
    for (int32_t partition = 0; partition < topic->count; partition++) {
        struct read_range *range = &reader->ranges[topic->range_indexes[partition]];
        if (range->is_reading) stop_read_range(reader, range);
        range->is_skipped = true;
    }
    reader->has_failed = true;
}

static void give_up_truncated_range(struct range_reader *reader, struct read_range *range)
{
    cli_note(reader->console->command, "%s was truncated or created anew: its records from offset %lld on are missing",
             range_reader_name(reader, range), (long long)range->from);
    stop_read_range(reader, range);
    reader->has_failed = true;
}

/* The log no longer has the next offset. librdkafka's own reset would look like a gap that compaction has left, so nobody would be told. */
static void pass_deleted_records(struct range_reader *reader, struct read_range *range)
{
    struct console *console = reader->console;
    int64_t start = 0, end = 0;
    if (!range->is_reading) return;
    if (reader->follows) handle_recreated_topics(reader, true);
    if (reader->needs_new_consumer) return; /* if the range is of another topic, the error comes again */
    const char *name = range_reader_name(reader, range);
    bool is_known = !console->rd.query_watermark_offsets(reader->handle, range->topic->name, range->partition, &start, &end,
                                                         (int)min_i64(reader->timeout_ms, LEADER_WAIT_MS));
    if (is_known && start <= range->from && !reader->follows) {
        give_up_truncated_range(reader, range);
        return;
    }
    if (is_known && start > range->from) {
        cli_note(console->command, "the offsets %lld to %lld of %s were deleted before they were read, so their records are missing",
                 (long long)range->from, (long long)min_i64(start, range->to) - 1, name);
        reader->has_failed = true;
    } else if (is_known) {
        cli_note(console->command, "%s was truncated or created anew, so it is read again from offset %lld", name, (long long)start);
    }
    stop_read_range(reader, range);
    if (is_known) range->from = min_i64(start, range->to);
    start_read_range(reader, range);
}

static void take_range_error(struct range_reader *reader, const rd_kafka_message_t *message)
{
    struct console *console = reader->console;
    if (message->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED && message->rkt && message->partition >= 0) {
        skip_forbidden_topic(reader, message);
        return;
    }
    bool is_outside = message->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET || message->err == RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE;
    if (is_outside && message->rkt && message->partition >= 0) {
        pass_deleted_records(reader, &reader->ranges[range_reader_index_of(reader, message)]);
        return;
    }
    console->is_broken |= receiver_is_lasting_error(message->err);
    if (console->is_broken)
        cli_note(console->command, "cannot continue reading: %s", console->rd.message_errstr(message));
    else
        console_warn(console, console->rd.message_errstr(message));
}

static void note_disorder(struct range_reader *reader, const struct read_range *range)
{
    if (reader->has_noted_disorder) return;
    reader->has_noted_disorder = true;
    cli_note(reader->console->command, "the timestamps of %s are not in order, so %s", range_reader_name(reader, range),
             reader->reads_ahead ? "it is read to its end" : "records before --until may be missing; --where 'time < TIME' finds them all");
}

/* A broker names only the first offset from a time on, and records of the span may follow that of its end. So the range grows while such
 * records come, and to the end of the log once the timestamps have fallen far. Returns whether the record is in the span. */
static bool follow_time_span(struct range_reader *reader, struct read_range *range, const rd_kafka_message_t *message)
{
    int64_t timestamp = -1;
    if (reader->from_ms == INT64_MIN && reader->until_ms == INT64_MAX) return true;
    (void)timestamp_of_message(&reader->console->rd, message, &timestamp);
    if (timestamp < 0) return range->late_bytes == 0;
    bool has_fallen = reader->until_ms != INT64_MAX && range->newest_ms - timestamp > DISORDER_MS;
    range->newest_ms = max_i64(range->newest_ms, timestamp);
    range->late_bytes = timestamp < reader->until_ms ? 0 : range->late_bytes + message->len + RECORD_BYTES;
    if (has_fallen && (!reader->reads_ahead || range->to < range->end)) note_disorder(reader, range);
    if (reader->reads_ahead && (has_fallen || range->late_bytes < READ_AHEAD_BYTES))
        range->to = has_fallen ? range->end : max_i64(range->to, min_i64(message->offset + 2, range->end));
    return timestamp >= reader->from_ms && timestamp < reader->until_ms;
}

/* The last offsets of a range may be markers or gaps. So it ends with a record behind it, or when the broker has no more. */
static bool take_range_message(struct range_reader *reader, const rd_kafka_message_t *message)
{
    bool is_at_end = message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    if (message->err && !is_at_end) {
        take_range_error(reader, message);
        return false;
    }
    struct read_range *range = &reader->ranges[range_reader_index_of(reader, message)];
    if (!range->is_reading) return false;
    if (!reader->follows && message->offset < range->from) {
        give_up_truncated_range(reader, range);
        return false;
    }
    if (is_at_end && !reader->follows && message->offset < range->to) return false; /* a new leader's high watermark may lag */
    bool is_in_span = !is_at_end && follow_time_span(reader, range, message);
    bool is_wanted = !is_at_end && message->offset < range->to;
    range->from = is_wanted ? message->offset + 1 : max_i64(range->from, min_i64(message->offset, range->to));
    if (!reader->follows && (!is_wanted || range->from == range->to)) stop_read_range(reader, range);
    reader->progress_us = 0;
    return is_wanted && is_in_span;
}

/* Once its queue was full, an older librdkafka fetches again only after a second, or when it has another request for that broker. That
 * would limit a scan to one queue, 100,000 records, a second. */
static void wake_range_fetchers(struct range_reader *reader)
{
    const struct rdkafka *rd = &reader->console->rd;
    rd_kafka_topic_partition_list_t *list = rd->topic_partition_list_new(reader->count);
    for (const struct read_range *range = reader->ranges; range < reader->ranges + reader->count; range++)
        if (range->is_reading) rd->topic_partition_list_add(list, range->topic->name, range->partition)->offset = RD_KAFKA_OFFSET_END;
    if (list->cnt > 0) (void)rd->offsets_for_times(reader->handle, list, WAKE_TIMEOUT_MS);
    rd->topic_partition_list_destroy(list);
    reader->taken_bytes = 0;
}

rd_kafka_message_t *range_reader_next(struct range_reader *reader, int timeout_ms)
{
    const struct rdkafka *rd = &reader->console->rd;
    if (console_now_us() >= reader->refresh_at_us) {
        (void)rd->poll(reader->handle, 0);
        if (reader->follows) {
            handle_recreated_topics(reader, true);
            follow_new_partitions(reader);
        }
        reader->refresh_at_us = console_now_us() + TOPIC_LIST_REFRESH_US;
    }
    if (reader->needs_new_consumer && !replace_range_consumer(reader)) return NULL;
    rd_kafka_message_t *message = rd->consume_queue(reader->queue, timeout_ms);
    if (message) reader->taken_bytes += message->len + RECORD_BYTES;
    if (!message && reader->taken_bytes >= FULL_QUEUE_BYTES) wake_range_fetchers(reader);
    if (!message) (void)rd->poll(reader->handle, 0);
    if (message && take_range_message(reader, message)) return message;
    if (message) rd->message_destroy(message);
    /* The clock starts only now, so that the time in which the caller waited for its output does not count. */
    int64_t now_us = console_now_us();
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
    if (reader->queue && !console_signal()) handle_recreated_topics(reader, false);
    close_range_consumer(reader);
    MAP_FOR_EACH (&reader->topics, struct read_topic, topic) mem_free(topic->range_indexes);
    map_deinit(&reader->topics);
    mem_free(reader->ranges);
    return !reader->has_failed && !reader->console->is_broken;
}
