/* CreateAcls and DeleteAcls. The caller has checked the client's right. */
#ifndef SKIFF_CONTROLLER_CONTROL_ACL_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_ACL_CONTROL_H

#include "controller/control/control.h"
#include "gen/kmsg.h"

struct acl acl_of_creation(const struct create_acls_request_creations *creation);
struct acl acl_of_deletion(const struct delete_acls_response_matching_acls *deleted);
/* Adds the ACL to `created` unless the image has it, and writes no record. */
struct refusal acl_create_one(struct control *control, const struct acl *acl, struct acl_set *created);
void acl_create(struct control *control, const struct create_acls_request *request, struct create_acls_response *response);
void acl_delete(struct control *control, const struct delete_acls_request *request, struct delete_acls_response *response);

#endif
