/* Receives the records of one topic, or of all that match an expression, also of those that appear later.
 *
 * It has two clients. The scout looks for topics and partitions. The member belongs to a group.
 *
 * With a group of the user's, the member reads. Without one the scout reads, so no coordinator and no rebalance delay the first record.
 * The member then joins a group of its own a second later and reads nothing: tutorials look for that group with kafka-consumer-groups. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RECEIVER_H
#define SKIFF_BROKER_CLI_RECORDS_RECEIVER_H

#include "broker/cli/admin/names.h"
#include "broker/cli/records/console.h"
#include "common/map.h"

#include <regex.h>

#define RECEIVER_ALL_PARTITIONS (-1)

struct received_topic;

/* Set the first members, and leave the rest zero. */
struct receiver {
    struct console *console;
    const char *topic, *pattern; /* one of them */
    bool is_negated;             /* the pattern names the topics to leave out */
    int64_t partition;
    int64_t offset;    /* where the scout begins; may be RD_KAFKA_OFFSET_BEGINNING or RD_KAFKA_OFFSET_END */
    const char *group; /* NULL: the scout reads */
    bool stops_at_end; /* of the partitions that the group assigns */
    bool skips_forbidden; /* a topic that may not be read does not stop the others */
    bool places_group;    /* where the group has no offset, `offset` or `from_ms` is committed; `stops_at_end` needs it */
    bool has_skipped;
    rd_kafka_resp_err_t commit_error; /* of the latest commit, with `places_group` */
    struct map ends; /* TOPIC:PARTITION -> int64_t, as it was at the first assignment */
    struct names unfinished;
    rd_kafka_t *scout, *member;
    rd_kafka_queue_t *queue; /* of the scout's records */
    regex_t expression;
    struct received_topic *topics;
    bool has_looked, is_subscribed, has_joined, has_noted_slow_join;
    int64_t opened_us, look_at_us, serve_at_us;
    int64_t from_ms;                      /* where partitions without an offset begin, as with auto.offset.reset=by_duration; or 0 */
    int64_t joining_since_us, joining_us; /* the time in rebalances */
};

/* A Java pattern for whole names of topics. The caller calls regfree() unless it fails. */
NODISCARD bool receiver_compile_pattern(struct console *console, const char *pattern, regex_t *expression);
NODISCARD bool receiver_open(struct receiver *receiver);
/* The next record, which the caller destroys. NULL: none has come. */
rd_kafka_message_t *receiver_next(struct receiver *receiver, int timeout_ms);
/* Lets the group commit the record's offset. */
void receiver_confirm(struct receiver *receiver, const rd_kafka_message_t *message);
bool receiver_may_go_on(const struct receiver *receiver);
/* Whether librdkafka will not get over this error of a consumer. */
bool receiver_is_lasting_error(rd_kafka_resp_err_t err);
/* Commits, and leaves the group. Returns false if the receiver has failed. Ends the process if the coordinator stays silent. */
NODISCARD bool receiver_close(struct receiver *receiver);

#endif
