/* The requests that change topics, for `skiff topics` and `skiff topic`. They print failures, but no success. */
#ifndef SKIFF_BROKER_CLI_ADMIN_TOPIC_CHANGE_H
#define SKIFF_BROKER_CLI_ADMIN_TOPIC_CHANGE_H

#include "broker/cli/admin/config_edit.h"
#include "broker/client/group_rows.h"

#define TOPIC_NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct topic_shape {
    int64_t partitions, factor; /* -1: the broker's default */
    struct config_edit edit;
    struct ids *assignment; /* by partition */
    int32_t assignment_count;
};

/* Reads the tool's --replica-assignment, if that is given. */
NODISCARD bool topic_parse_assignment(struct tool *tool, struct topic_shape *shape);
/* The topic as an item of CreateTopics. */
struct create_topics_request_topics topic_make_creation(struct tool *tool, const char *name, const struct topic_shape *shape);
/* With --if-not-exists a topic that exists is no failure, and *is_new is false. */
NODISCARD bool topic_send_create(struct tool *tool, const char *name, const struct topic_shape *shape, bool *is_new);
NODISCARD bool topic_send_grow(struct tool *tool, const struct metadata_response_topics *topic, const struct topic_shape *shape);
NODISCARD bool topic_send_delete(struct tool *tool, struct slice name);

/* delete_records.c: deletes the records before each row's `target`, and sets its `start` and `error`. The rows have their leaders. */
void topic_delete_records(struct tool *tool, struct group_rows *rows);
/* leader_election.c: for sorted entries, or with NULL for all partitions that need it. Prints the results. */
struct partition_entries;
NODISCARD bool topic_elect_leaders(struct tool *tool, const struct partition_entries *entries, bool is_unclean);

/* Why a coordinator's topic must not grow, to follow its name. Kafka's tool only warns, because Kafka's brokers allow it. */
#define TOPIC_MUST_NOT_GROW "must keep its number of partitions, or the brokers no longer find the offsets or transactions in it"

#endif
