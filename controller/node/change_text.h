/* Says in words for the log what a client's request has changed: "created 2 topics: a (3 partitions, 2 replicas), b (...)". It names the
 * first few things and counts the others. It leaves out what was refused, and values that may be secret. Null: nothing was changed.
 *
 * Pure; everything is in the arena. */
#ifndef SKIFF_CONTROLLER_NODE_CHANGE_TEXT_H
#define SKIFF_CONTROLLER_NODE_CHANGE_TEXT_H

#include "common/arena.h"
#include "gen/kmsg.h"

struct slice change_created_topics(struct arena *arena, const struct create_topics_response *response);
struct slice change_deleted_topics(struct arena *arena, const struct delete_topics_response *response);
struct slice change_partitions(struct arena *arena, const struct create_partitions_request *request,
                               const struct create_partitions_response *response);
struct slice change_settings(struct arena *arena, const struct incremental_alter_configs_request *request,
                             const struct incremental_alter_configs_response *response);
struct slice change_all_settings(struct arena *arena, const struct alter_configs_request *request,
                                 const struct alter_configs_response *response);
struct slice change_replicas(struct arena *arena, const struct alter_partition_reassignments_request *request);
struct slice change_quotas(struct arena *arena, const struct alter_client_quotas_request *request);
struct slice change_created_acls(struct arena *arena, const struct create_acls_request *request,
                                 const struct create_acls_response *response);
struct slice change_deleted_acls(struct arena *arena, const struct delete_acls_response *response);
struct slice change_users(struct arena *arena, const struct alter_user_scram_credentials_response *response);
struct slice change_features(struct arena *arena, const struct update_features_request *request);

#endif
