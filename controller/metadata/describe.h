/* Requests that any node answers from its image. The caller has checked the client's right. Responses live in the arena, and may point
 * into the image. */
#ifndef SKIFF_CONTROLLER_METADATA_DESCRIBE_H
#define SKIFF_CONTROLLER_METADATA_DESCRIBE_H

#include "common/arena.h"
#include "controller/metadata/image.h"
#include "gen/kmsg.h"

void acl_describe(const struct image *image, bool has_authorizer, const struct describe_acls_request *request, struct arena *arena,
                  struct describe_acls_response *response);
void quota_describe(const struct image *image, const struct describe_client_quotas_request *request, struct arena *arena,
                    struct describe_client_quotas_response *response);
void scram_describe(const struct image *image, const struct describe_user_scram_credentials_request *request, struct arena *arena,
                    struct describe_user_scram_credentials_response *response);
/* Lists the reassignments under way: of all topics, or of those that the request names. */
void reassign_list(const struct image *image, const struct list_partition_reassignments_request *request, struct arena *arena,
                   struct list_partition_reassignments_response *response);

#endif
