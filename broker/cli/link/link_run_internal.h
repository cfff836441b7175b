/* One run of `skiff link`: what its verbs share. A function that returns false has printed why. */
#ifndef SKIFF_BROKER_CLI_LINK_LINK_RUN_INTERNAL_H
#define SKIFF_BROKER_CLI_LINK_LINK_RUN_INTERNAL_H

#include "broker/cli/command/options.h"
#include "broker/client/views/link_view.h"

enum link_option_list { LINK_TOPICS, LINK_EXCLUDED_TOPICS, LINK_GROUPS, LINK_EXCLUDED_GROUPS, LINK_SETTINGS, LINK_LIST_COUNT };
struct link_list_edit {
    struct cli_texts given; /* in place of the list */
    struct cli_texts added, removed;
};

struct link_run {
    struct cli_command *command;
    struct link_selection selection;
    struct link_list_edit lists[LINK_LIST_COUNT];
    int64_t rate, replication_factor, quiet_s, timeout_s;
    const char *cluster_id; /* of the source that a resync shall change to; NULL: not given */
    struct client *client;
    struct arena *arena;
    struct link_cluster own, source;
    struct link_view view;
};

/* Prints "WHAT: client_reason()", and returns false. */
bool link_run_fail(const struct link_run *run, const char *what);
/* The same after the first request to a source, which the broker in between may have refused. */
bool link_run_fail_source(const struct link_run *run, const char *what);
/* "allow User:anna from * Read on Topic orders" */
const char *link_acl_text(struct arena *arena, const struct acl *acl);
/* These two print what comes from other clusters and their clients without its control characters. */
void link_print(const struct link_run *run, const char *format, ...) PRINTF_LIKE(2, 3);
bool link_run_refuse(const struct link_run *run, const char *what, const struct link_lines *reasons);

/* Loads the metadata and the link's view. */
bool link_run_load(struct link_run *run);
/* By client_now_us(). */
void link_run_sleep_until(struct link_run *run, int64_t until_us);
/* Frees what came after the mark, and loads them again after a moment. */
bool link_run_poll(struct link_run *run, struct arena_mark mark, int64_t pause_ms);
/* Whether the link has ended for all selected topics. */
bool link_run_has_ended(const struct link_run *run);
/* For a topic whose link has ended: whether --topic did that, and this command has no --topic. Such a topic may be in production while
 * the others are in a drill. */
bool link_run_leaves_alone(const struct link_run *run, const char *topic);
/* The selection as options of a command, each after a space. */
const char *link_run_topic_options(const struct link_run *run);
/* Loads the source's view. It is of another cluster only if no address leads to the preferred one. */
bool link_run_reach_source(struct link_run *run, const char *preferred_id);
/* Also demands that it is the cluster that was linked. */
bool link_run_load_source(struct link_run *run);
/* The offsets of the view's topics, in its order. NULL: it has printed why. */
struct topic_offsets *link_run_offsets(struct link_run *run, struct link_cluster *cluster, int64_t timestamp);

char **link_texts_of(struct arena *arena, const struct cli_texts *texts);
/* For the selected topics. */
Skiff__LinkChange *link_run_new_change(const struct link_run *run, enum link_action action);
Skiff__LinkTopicChange *link_change_add_topic(struct arena *arena, Skiff__LinkChange *change, const char *name,
                                              const struct uuid *source_id);
void link_change_add_cut(struct arena *arena, Skiff__LinkTopicChange *topic, int32_t partition, int32_t leader_epoch, int64_t offset);
bool link_run_change(struct link_run *run, struct link_cluster *cluster, const Skiff__LinkChange *change);
/* The same for the own cluster, which refuses the change if a log was cut since run->view was loaded. So a request that is delayed beyond
 * its command cannot end a link that follows its source again. */
bool link_run_change_as_seen(struct link_run *run, Skiff__LinkChange *change);
/* LINK_MAKE_READ_ONLY or LINK_MAKE_WRITABLE, for the view's topics whose link has not ended. */
enum kafka_error link_run_set_access(struct link_run *run, struct link_cluster *cluster, enum link_action action);

/* ---- the verbs ---- */

bool link_create(struct link_run *run);
bool link_alter(struct link_run *run);
bool link_delete(struct link_run *run);
bool link_reverse(struct link_run *run);
bool link_list(struct link_run *run);
bool link_status(struct link_run *run);
bool link_promote(struct link_run *run);
bool link_failover(struct link_run *run);
bool link_follow(struct link_run *run);
bool link_resync(struct link_run *run);
bool link_verify(struct link_run *run);

/* link_options.c: applies all options of `create` and `alter` to the link. */
bool link_take_options(struct link_run *run, Skiff__Link *link);
/* link_options.c: each option with its value, quoted for a shell. */
struct cli_texts link_option_words(struct arena *arena, const Skiff__Link *link);
/* link_options.c: takes --source and --source-config. */
bool link_take_source_options(struct link_run *run, Skiff__Link *link);
/* link_create.c: loads the source's view through each broker. Sets the link's cluster id, if it has none. */
bool link_reach_from_all_brokers(struct link_run *run, struct link_cluster *source, Skiff__Link *link);
/* link_run.c: *level is the cluster's skiff.version, or -1 for another Kafka. */
bool link_find_skiff_level(struct link_run *run, struct link_cluster *cluster, int32_t *level);
/* link_promote.c: waits after LINK_END until the selected topics take records. */
bool link_await_writable(struct link_run *run);
struct compared_log {
    const struct linked_view *topic;
    int32_t partition;
    int64_t source_start, end;
};
/* link_verify.c: compares what both sides have of a partition, up to log->end. *difference is NULL if there is none. With `needs_all`,
 * a later record of a key does not make up for one that the copy lacks. If retention overtakes the comparison, log->source_start rises,
 * or the view gets a new row with the copy's new log start. False: a read has failed. */
NODISCARD bool link_compare(struct link_run *run, struct compared_log *log, bool needs_all, const char **difference);
struct link_retention {
    const char *policy, *ms, *bytes; /* NULL: unknown */
};
/* link_expiry.c: the retention among these settings. */
struct link_retention link_retention_in(Skiff__LinkSetting *const *settings, size_t count);
/* link_expiry.c: the source's, as the link has last seen it. */
struct link_retention link_stored_retention(const struct linked_view *topic);
/* link_expiry.c: the source's, unless --config tells the copy to keep more or less. */
struct link_retention link_intended_retention(const struct link_run *run, struct link_retention at_source);
/* The first offset of each partition from some time on. It has no name until a cluster has been asked. */
struct link_kept_offsets {
    struct topic_offsets offsets;
    const char *doubt;
};
/* The state of the next two functions for one topic. The caller sets `topic` and the retentions, and leaves the rest zero. */
struct link_expiry {
    const struct linked_view *topic;
    struct link_retention retention;
    struct link_retention own; /* in effect at the copy; only for link_may_expire_early() */
    const char *doubt;         /* why the last call could not tell, or NULL */
    bool lacks_timestamps;     /* that is the doubt, so another try would not help */
    struct link_kept_offsets at_source, with_timestamp, starts, ends, here;
};
/* link_expiry.c: whether what the source has below the copy's log start is beyond the retention. Records of the copy from offset `end` on
 * do not count for retention.bytes. False if that is unknown, too. */
bool link_has_expired(struct link_run *run, struct link_expiry *expiry, int32_t partition, int64_t end);
struct link_range {
    int64_t start, end;
};
/* link_expiry.c: whether a replica of the copy is free to delete records in the range that are within `retention`, because of a shorter
 * retention here, or of the records above the range. True if that is unknown, too. */
bool link_may_expire_early(struct link_run *run, struct link_expiry *expiry, int32_t partition, struct link_range needed);
/* link_verify.c: the stored offset below which the copy may have deleted keys, or 0. */
int64_t link_unsure_end(const Skiff__LinkedTopic *linked, int32_t partition);
/* link_verify.c: removes that mark after a comparison up to `end` has found no difference, unless this is a dry run. */
void link_clear_unsure_end(struct link_run *run, const struct linked_view *topic, int32_t partition, int64_t end);
/* link_plan.c: prints what a new link would copy, and what it cannot. Adds the empty topics that it takes over to the change. */
bool link_plan(struct link_run *run, Skiff__LinkChange *change, size_t *topic_count);
/* Says what the link's ACLs cover beyond what it copies. */
void link_warn_of_acls(const struct link_run *run, const Skiff__Link *link);

#endif
