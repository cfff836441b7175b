/* What `skiff produce` points out or refuses before it sends a record. Each warning comes once, and the cluster is asked only when a record
 * gives a reason to. */
#ifndef SKIFF_BROKER_CLI_RECORDS_SEND_CHECKS_H
#define SKIFF_BROKER_CLI_RECORDS_SEND_CHECKS_H

#include "broker/cli/records/line_producer.h"
#include "broker/cli/records/topic_access.h"

/* Set the first two members, and leave the rest zero. */
struct send_checks {
    struct line_producer *lines;
    struct topic_access *access;
    bool is_done_with_keys;
    struct key_sample *sample;
    bool has_settings;
    struct describe_configs_response_results *settings; /* of the topic; NULL if the user may not read them */
    int64_t before_max_ms, after_max_ms, retention_ms;  /* INT64_MAX: no limit, or none that is known */
    bool is_done_with_times, has_lacked_key, has_lacked_key_id, has_lacked_value_id;
};

/* For the record of the current line. False: it is not to be sent. */
NODISCARD bool send_checks_pass(struct send_checks *checks, const struct outgoing_record *record);
/* Why the broker may have called one of the records invalid, or NULL. librdkafka drops the broker's own words. */
const char *send_checks_explain_invalid(struct send_checks *checks);

#endif
