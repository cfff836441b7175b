/* Reads a range of offsets from each partition of some topics, without a group. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RANGE_READER_H
#define SKIFF_BROKER_CLI_RECORDS_RANGE_READER_H

#include "broker/cli/records/topic_list.h"
#include "common/map.h"

#define RANGE_WITHOUT_END INT64_MAX

struct read_range {
    struct read_topic *topic;
    int32_t partition;
    int64_t start, end;     /* of the log at the opening; start == end if the partition is not read */
    int64_t from, to;       /* what range_reader_start() reads; `from` follows the records */
    int64_t high_watermark; /* above `end` if a transaction is open; 0 until range_reader_open() has asked for it */
    int64_t newest_ms;      /* of the timestamps that were read since the start */
    size_t late_bytes;      /* of the records in a row that were too late for the span */
    bool is_reading;
    bool is_skipped; /* it is not wanted, has no leader, or may not be read */
    bool is_leaderless;
};

/* Set the first members, and leave the rest zero. */
struct range_reader {
    struct console *console;
    const struct topic_access *access;
    struct topic_list *list;
    int64_t timeout_ms;        /* for which a range with an end may make no progress */
    int64_t from_ms, until_ms; /* records outside this span are left out; INT64_MIN and INT64_MAX for none */
    bool reads_ahead;          /* behind `to`, for records of the span whose timestamps are not in order */
    rd_kafka_t *handle;
    struct map topics; /* name -> struct read_topic */
    struct read_topic *last_topic;
    rd_kafka_queue_t *queue;
    struct read_range *ranges;
    int32_t count, reading_count;
    bool follows; /* the ranges have no end, and new partitions and topics are read, too */
    int64_t progress_us, refresh_at_us;
    size_t taken_bytes; /* since librdkafka's fetchers were last woken */
    bool needs_new_consumer;
    bool has_noted_disorder;
    bool has_failed; /* some records are missing */
};

/* Sets `start` and `end`, and `from` and `to` to the same offsets. */
NODISCARD bool range_reader_open(struct range_reader *reader);
/* For each range, the first offset with this timestamp or a later one, or else `end`. In the console's arena. NULL: a failure. */
const int64_t *range_reader_find_time(struct range_reader *reader, int64_t time_ms);
void range_reader_start(struct range_reader *reader);
/* The next record, which the caller destroys. NULL: none has come within the time. */
rd_kafka_message_t *range_reader_next(struct range_reader *reader, int timeout_ms);
/* The index of the range that a record is from. */
int32_t range_reader_index_of(struct range_reader *reader, const rd_kafka_message_t *message);
/* "partition 3", with its topic if there may be several. In the console's arena. */
const char *range_reader_name(const struct range_reader *reader, const struct read_range *range);
/* The offsets that were there at the opening and are not read yet. */
int64_t range_reader_offsets_left(const struct read_range *range);
/* Whether a range has not ended, and neither a signal nor an error has stopped the reader. */
bool range_reader_has_more(const struct range_reader *reader);
/* Also after a failure. Returns false if records are missing. */
NODISCARD bool range_reader_close(struct range_reader *reader);

#endif
