/* What `skiff produce` points out or refuses before it sends a record. Each warning comes once, and the cluster is asked only when a record
 * gives a reason to. */
#ifndef SKIFF_BROKER_CLI_RECORDS_SEND_CHECKS_H
#define SKIFF_BROKER_CLI_RECORDS_SEND_CHECKS_H

#include "broker/cli/reader/record_reader.h"
#include "broker/cli/records/line_producer.h"
#include "broker/cli/records/topic_access.h"

struct produced_record {
    struct plain_record plain;  /* a partition of -1 leaves the choice to the partitioner, and a timestamp of 0 means now */
    int32_t former_partition;   /* in this topic, if it is sent again; otherwise -1 */
    bool is_judged[PART_SIDES]; /* its format needs no check */
};

/* Set the first two members, and leave the rest zero. */
struct send_checks {
    struct line_producer *lines;
    struct topic_access *access;
    bool has_copies; /* the records were written before, so bytes that begin like a schema id are meant as one */
    bool is_done_with_keys, is_done_with_format[PART_SIDES];
    struct record_reader *reader;
    struct key_sample *sample;
    bool has_settings;
    struct describe_configs_response_results *settings; /* of the topic; NULL if the user may not read them */
    int64_t before_max_ms, after_max_ms, retention_ms;  /* INT64_MAX: no limit, or none that is known */
    enum schema_check_level { CHECKS_NOTHING, CHECKS_ID, CHECKS_CONTENT } levels[PART_SIDES];
    bool is_compacted;
    bool *has_begun; /* for each partition: a copy has sent a record there */
    bool has_seen_timestamp, is_done_with_times, has_lacked_key, has_lacked_id[PART_SIDES];
};

void send_checks_deinit(struct send_checks *checks);
/* Before sender_open(): unless the user has set a limit or compression, a record may be as large as the topic allows, and no larger. */
void send_checks_allow_topic_size(struct send_checks *checks);
/* Sends the next record, unless a check refuses it. */
NODISCARD bool send_checks_send(struct send_checks *checks, const struct produced_record *record);

/* These say something about the next record, behind its number. The second adds that the input ends there, and returns false. */
void send_checks_note(const struct send_checks *checks, const char *format, ...) PRINTF_LIKE(2, 3);
bool send_checks_refuse(const struct send_checks *checks, const char *format, ...) PRINTF_LIKE(2, 3);

struct record_reader *send_checks_reader(struct send_checks *checks);
/* What a consumer of the topic would make of the key or value. */
const struct record_part *send_checks_read(struct send_checks *checks, const struct plain_record *record, enum part_side side);
/* Warns of its mark. */
void send_checks_note_format(struct send_checks *checks, enum part_side side, const struct record_part *part);

/* Why the broker may have called one of the records invalid, or NULL. librdkafka drops the broker's own words. */
const char *send_checks_explain_invalid(struct send_checks *checks);

#endif
