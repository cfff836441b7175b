/* How far a group of any kind is behind, and whether that is a problem. Only Kafka's tool and the metrics count for themselves, with
 * Kafka's formula. Everything lives in the client's arena. */
#ifndef SKIFF_BROKER_CLIENT_VIEWS_GROUP_LAG_H
#define SKIFF_BROKER_CLIENT_VIEWS_GROUP_LAG_H

#include "broker/client/group_questions.h"

#define LAG_KEEP_UP_MS  90000 /* more than the usual times between commits, of which Kafka Connect's minute is the longest */
#define LAG_BEHIND_MS   300000
#define LAG_RECORDS_MAX 100000 /* as in the alert SkiffGroupLag */

enum lag_verdict {
    VERDICT_UNKNOWN,
    VERDICT_CAUGHT_UP,        /* no record is left, though offsets may be */
    VERDICT_OPEN_TRANSACTION, /* the same, up to a transaction that is still open */
    VERDICT_KEEPING_UP,       /* it has members, and no record has waited for LAG_KEEP_UP_MS */
    VERDICT_LAGGING,
    VERDICT_BEHIND, /* a record has waited for LAG_BEHIND_MS, or it does not keep up and more than LAG_RECORDS_MAX wait */
};
/* Null for VERDICT_UNKNOWN. */
struct slice lag_verdict_name(enum lag_verdict verdict);

struct group_lag {
    struct group_rows rows; /* sorted: the partitions with an offset or an owner */
    int64_t records;        /* the sum of the rows whose lag is known; ROW_UNKNOWN if there is no such row */
    size_t unknown;         /* rows whose lag is not known */
    size_t uncommitted;     /* rows without an offset, which count from the start of their log */
    size_t beyond_end;      /* rows whose offset lies behind the end of their log */
    int64_t deleted;        /* offsets that were deleted before the group has read them */
    bool has_members;
    struct slice share_group; /* its name, or null for a group of another kind */
    /* After group_lag_judge(): */
    enum lag_verdict verdict;
    int64_t oldest_ms; /* the greatest `lag_ms` of the rows; ROW_UNKNOWN if that of any is */
    size_t unjudged;   /* rows of which it is not known how long their records wait */
    size_t unlisted;   /* partitions of its topics that have no row, and may have records */
    int64_t waited_ms; /* the longest that a record is known to have waited */
};
/* `topic` NULL: all. Returns a Kafka error. */
enum kafka_error group_lag_load(struct client *client, const struct describe_groups_response_groups *group, const char *topic,
                                struct group_lag *lag);
/* Treats the offsets as caught up that the cluster keeps only because their records are unread. Nobody is waiting for those. */
void group_lag_leave_out_overdue(struct group_lag *lag);
/* Where the group is in the row's log, and how many offsets follow. ROW_UNKNOWN if the leader has not responded. */
int64_t group_position_of_row(const struct group_row *row);
int64_t group_lag_of_row(const struct group_row *row);
/* One partition that cannot be measured makes the sum unknown: a smaller number would look like good news. */
static inline int64_t group_lag_total(const struct group_lag *lag) { return lag->unknown ? ROW_UNKNOWN : lag->records; }

/* Each age costs a fetch. Those after `until_us` stay unknown. */
struct lag_budget {
    int64_t until_us;
    bool seeks_only_behind; /* no fetch where the brokers' history rules out VERDICT_BEHIND; other verdicts may then be unknown */
};
/* Sets `lag_ms` in the rows, and the verdict. */
void group_lag_judge(struct client *client, struct group_lag *lag, const struct lag_budget *budget);

/* The value of one of a broker's series at the start of that minute, or HISTORY_UNKNOWN. */
int64_t history_value_at(const struct api_versions_response_skiff_history *series, int64_t minute);
/* How long ago an offset was written, as far as the history tells. */
struct written_ago {
    int64_t least_ms, most_ms;
};
/* `ends` are the end offsets of its partition, or NULL. What is unknown is 0 and INT64_MAX. */
struct written_ago history_written_ago(const struct api_versions_response_skiff_history *ends, int64_t offset, int64_t now_ms);

#endif
