/* The questions of `skiff consumer-groups` to a cluster: to coordinators about groups, to leaders about partitions. Main thread.
 *
 * While a coordinator moves or loads, or the leader of a partition changes, a question is repeated until the client's timeout. The
 * functions return Kafka errors. If no node answered, that is KAFKA_COORDINATOR_NOT_AVAILABLE or KAFKA_REQUEST_TIMED_OUT, and
 * client_reason() says more. */
#ifndef SKIFF_BROKER_CLIENT_GROUP_QUESTIONS_H
#define SKIFF_BROKER_CLIENT_GROUP_QUESTIONS_H

#include "broker/client/admin.h"
#include "broker/client/group_rows.h"
#include "broker/client/group_text.h"
#include "gen/kmsg.h"

/* Every group of every coordinator, sorted by name. False: a coordinator did not answer, and its groups are missing. */
bool group_list(struct client *client, struct group_listing **listings, size_t *count);
/* Adds the groups of one broker to the list. */
enum kafka_error group_list_of(struct client *client, int32_t broker, struct group_listing **listings, size_t *count);

struct group_description {
    /* A group of the consumer protocol or a streams group is put in these terms, too: its assignor is the protocol. */
    const struct describe_groups_response_groups *group;
    const struct consumer_group_describe_response_groups *consumer; /* NULL: a classic group. The members are in the same order. */
    int32_t coordinator;
    const struct streams_group_describe_response_groups *streams; /* NULL unless it is a streams group */
};
/* KAFKA_GROUP_ID_NOT_FOUND: there is no such group. */
enum kafka_error group_describe(struct client *client, struct slice group, struct group_description *out);
/* Also finds a share group, which then has the protocol type "share". */
enum kafka_error group_describe_any(struct client *client, struct slice group, struct group_description *out);
static inline bool group_is_share(const struct describe_groups_response_groups *group)
{
    return slice_equal_str(group->protocol_type, "share");
}
const struct consumer_group_describe_response_groups *group_convert_shares(struct arena *arena,
                                                                           const struct share_group_describe_response_groups *from);
/* The same partitions in the form of a classic member's assignment. */
const struct consumer_protocol_assignment *group_convert_assignment(struct arena *arena,
                                                                    const struct consumer_group_describe_response_assignment *from);
const struct consumer_group_describe_response_groups *group_convert_streams(struct client *client,
                                                                            const struct streams_group_describe_response_groups *from);
/* Whether the members' assignments are partitions that group_parse_assignment() can read. */
static inline bool group_has_readers(struct slice protocol_type)
{
    return slice_equal_str(protocol_type, "consumer") || slice_equal_str(protocol_type, "streams");
}
/* Adds a row for each partition with an offset. */
enum kafka_error group_fetch_offsets(struct client *client, struct slice group, struct group_rows *rows);
/* Commits the targets of sorted rows. Each row gets the error of its partition. Returns the error of the group, or the first of a
 * partition. */
enum kafka_error group_commit(struct client *client, struct slice group, struct group_rows *rows);
enum kafka_error group_delete(struct client *client, struct slice group);
/* For a group of any kind that is known to exist. */
enum kafka_error group_delete_described(struct client *client, struct slice group);
/* For sorted rows. Each row gets the error of its partition. Returns the error of the group. */
enum kafka_error group_delete_offsets(struct client *client, struct slice group, struct group_rows *rows);
/* Like group_fetch_offsets(), group_commit() and group_delete_offsets(), for a share group. The last one deletes whole topics. */
enum kafka_error group_fetch_share_offsets(struct client *client, struct slice group, struct group_rows *rows);
enum kafka_error group_commit_shares(struct client *client, struct slice group, struct group_rows *rows);
enum kafka_error group_delete_share_offsets(struct client *client, struct slice group, struct group_rows *rows);

/* Adds a row for each partition of the scope. Asks the cluster only if the scope is a whole topic. */
enum kafka_error group_add_scope(struct client *client, const struct group_scope *scope, struct group_rows *rows);
/* The other partitions of the topics that sorted rows have, sorted. A topic that cannot be described adds none. */
struct group_rows group_find_other_partitions(struct client *client, const struct group_rows *rows);
/* Finds the leaders of sorted rows. */
enum kafka_error group_find_leaders(struct client *client, struct group_rows *rows);
/* Whether to retry a request to the rows' leaders after `error`. If so, it has waited a moment and found the leaders again. */
bool group_reroute(struct client *client, struct group_rows *rows, enum kafka_error error, int64_t began_us);
/* ListOffsets: OFFSETS_LATEST, OFFSETS_EARLIEST, or the first record from a time on. Sets `found` in sorted rows that have a leader.
 * Returns the first error that a row got. */
enum kafka_error group_ask_offsets(struct client *client, struct group_rows *rows, int64_t timestamp);
/* Gives LEADER_NONE to the rows whose leader the client does not know or has forgotten, so that no question waits for it. */
void group_skip_silent_leaders(struct client *client, struct group_rows *rows);
/* Sets `start` and `end` in the rows whose leader answers. */
void group_measure_logs(struct client *client, struct group_rows *rows);

/* Adds a row with its owner for each partition that a member has. */
void group_add_assigned(struct client *client, const struct describe_groups_response_groups *group, struct group_rows *rows);
/* NULL: the bytes are not the assignment of a consumer. */
const struct consumer_protocol_assignment *group_parse_assignment(struct client *client, struct slice bytes);
/* A batch's part in a transaction. */
struct batch_transaction {
    const char *state; /* "committed", "aborted", or "pending" from the last stable offset on; NULL: it is in none */
    int64_t producer_id;
    bool is_marker;
};
/* Fetches about `bytes` from the row's leader, but at least one whole batch, and tells how transactions have ended. Asks only once. */
struct fetch_response_partitions group_fetch_with_outcomes(struct client *client, const struct group_row *row, int64_t at, int32_t bytes);
/* To be called for each batch of such a fetch in turn, since a marker takes its transaction off the list of aborted ones. */
struct record_batch;
struct batch_transaction group_transaction_of_batch(struct fetch_response_partitions *fetched, const struct record_batch *batch);
/* Looks for the first record that a consumer of the group would get, and sets `lag_ms`, `next_record`, `header_due_ms` and
 * `is_at_open_transaction`. Markers do not count. Without `reads_uncommitted`, aborted records do not either, nor does an open transaction
 * unless the group has read into it. */
void group_find_next_record(struct client *client, struct group_row *row);

#endif
