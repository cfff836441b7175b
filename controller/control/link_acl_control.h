/* The ACLs that a link has made follow its source (broker/link/DESIGN.md). */
#ifndef SKIFF_CONTROLLER_CONTROL_LINK_ACL_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_LINK_ACL_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/links.h"

/* `change` has all ACLs that the link should have. If they need too many records, the rest is left for the next call. */
struct refusal link_acls_sync(struct control *control, const Skiff__Link *link, const Skiff__LinkChange *change);
/* The link copies the topics of this change again, so the ACLs that it had left to them follow the source, too. */
void link_acls_take_back(struct control *control, const Skiff__LinkChange *change);
/* A reversal lists ACLs that both clusters have. They count as the link's copies from now on, so the new source can withdraw them. */
void link_acls_adopt(struct control *control, const Skiff__LinkChange *change);
/* The link's ACLs stay, and are no longer its own. */
void link_acls_forget(struct control *control, const char *link);

#endif
