/* Backup and restore of topics, as a client of a working cluster. docs/operate/backup.md says what they promise.
 *
 * Each function prints its results to stdout, and progress and notes to stderr. It returns false after it has printed why it failed. Main
 * thread. */
#ifndef SKIFF_BROKER_CLI_BACKUP_BACKUP_H
#define SKIFF_BROKER_CLI_BACKUP_BACKUP_H

#include "common/slice.h"

#define BACKUP_LACKS                                                                                                                       \
    "a backup or an object store has no ACLs, users, quotas or broker configs. Save users, ACLs and quotas with "                          \
    "`skiff export --only users,acls,quotas`, and bring them back with `skiff apply`. Set broker configs again yourself."

struct backup_setting {
    struct slice name, value;
};
struct backup_options {
    const char *directory; /* NULL: store_url is the source of a restore */
    const char *bootstrap;
    int64_t timeout_ms;        /* how long one step is repeated */
    const char *const *topics; /* names or shell patterns; none: all topics */
    size_t topic_count;
    bool is_without_offsets, is_without_schemas, is_json;
    bool accepts_split_transactions; /* for a backup */
    /* For a restore. */
    int16_t replication_factor; /* 0: as it was, or the cluster's default if that is no less */
    bool may_expire;            /* records that retention or compaction will delete are no reason to refuse */
    const struct backup_setting *settings;
    size_t setting_count;
    /* For a restore from the object store of tiered storage. NULL: not given. */
    const char *store_url, *s3_endpoint, *s3_region, *cluster_id;
    bool may_rebuild; /* a partition without a fitting manifest is taken from its segments */
};

bool backup_save(const struct backup_options *options);
/* Reads every byte of the chosen topics and lists them. Needs no cluster. */
bool backup_verify(const struct backup_options *options);
bool backup_restore(const struct backup_options *options);

#endif
