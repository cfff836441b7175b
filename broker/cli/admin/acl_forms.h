/* An ACL as people write it, and as requests carry it. */
#ifndef SKIFF_BROKER_CLI_ADMIN_ACL_FORMS_H
#define SKIFF_BROKER_CLI_ADMIN_ACL_FORMS_H

#include "broker/cli/admin/names.h"
#include "controller/metadata/acl.h"
#include "gen/kmsg.h"

/* Takes "DescribeConfigs" or "DESCRIBE_CONFIGS", in any case. Returns 0 if the resource has no such operation. Adds those that it has to
 * `possible`. */
int acl_operation_parse(enum acl_resource resource, const char *text, struct names *possible);
struct create_acls_request_creations acl_as_creation(const struct acl *acl);
struct delete_acls_request_filters acl_as_filter(const struct acl *acl);

#endif
