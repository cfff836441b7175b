/* Says in words what a client's request has changed: "created 2 topics: a (partitions 3, replicas 2), b (...)". It leaves out what was
 * refused, and values that may be secret.
 *
 * Pure; everything is in the arena. */
#ifndef SKIFF_CONTROLLER_NODE_CHANGE_TEXT_H
#define SKIFF_CONTROLLER_NODE_CHANGE_TEXT_H

#include "common/arena.h"
#include "gen/kmsg.h"

struct change_part {
    struct change_part *next;
    struct slice text;
};
struct change_text {
    struct slice summary;      /* for the node's log: the first few items, and a count. Empty: nothing was changed. */
    struct change_part *parts; /* for the audit log: every item, in lines of about 32 KiB. NULL: the summary says everything. */
};

struct change_text change_created_topics(struct arena *arena, const struct create_topics_request *request,
                                         const struct create_topics_response *response);
struct change_text change_deleted_topics(struct arena *arena, const struct delete_topics_response *response);
struct change_text change_partitions(struct arena *arena, const struct create_partitions_request *request,
                                     const struct create_partitions_response *response);
struct change_text change_settings(struct arena *arena, const struct incremental_alter_configs_request *request,
                                   const struct incremental_alter_configs_response *response);
struct change_text change_all_settings(struct arena *arena, const struct alter_configs_request *request,
                                       const struct alter_configs_response *response);
struct change_text change_replicas(struct arena *arena, const struct alter_partition_reassignments_request *request,
                                   const struct alter_partition_reassignments_response *response);
struct change_text change_leaders(struct arena *arena, const struct elect_leaders_request *request,
                                  const struct elect_leaders_response *response);
struct change_text change_quotas(struct arena *arena, const struct alter_client_quotas_request *request,
                                 const struct alter_client_quotas_response *response);
struct change_text change_created_acls(struct arena *arena, const struct create_acls_request *request,
                                       const struct create_acls_response *response);
struct change_text change_deleted_acls(struct arena *arena, const struct delete_acls_response *response);
struct change_text change_users(struct arena *arena, const struct alter_user_scram_credentials_request *request,
                                const struct alter_user_scram_credentials_response *response);
struct change_text change_features(struct arena *arena, const struct update_features_request *request);

/* What these batches would change in `image`, without the bookkeeping of ISRs, producer ids and tiering. "VERB 3 changes: ..." */
struct image;
struct buf;
struct change_text change_of_records(struct arena *arena, const struct image *image, const char *verb, struct buf *const *batches,
                                     uint32_t count);

#endif
