/* What `skiff user describe` takes from `skiff acl` and `skiff quota`. */
#ifndef SKIFF_BROKER_CLI_NOUNS_ACCESS_H
#define SKIFF_BROKER_CLI_NOUNS_ACCESS_H

#include "broker/cli/admin/acl_change.h"

/* acl_verbs.c: a table, or an object for each. */
void access_print_acls(struct tool *tool, const struct acl_list *list, const char *if_empty);
/* quota_verbs.c */
void access_print_quotas(struct tool *tool, const struct describe_client_quotas_response *quotas, const char *if_empty);

#endif
