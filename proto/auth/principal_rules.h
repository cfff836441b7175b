/* ssl.principal.mapping.rules: from the subject of a certificate to the name of a user.
 *
 *   RULE:^CN=(.*?),OU=Services$/$1/L, DEFAULT
 *
 * The first rule whose expression matches the whole subject counts. The expressions are Java's, which PCRE2 reads alike. One owner
 * thread. */
#ifndef SKIFF_PROTO_AUTH_PRINCIPAL_RULES_H
#define SKIFF_PROTO_AUTH_PRINCIPAL_RULES_H

#include "common/config/setting.h"

#define PRINCIPAL_BYTES_MAX 4096

struct principal_rules;
/* NULL: see `reason`. */
struct principal_rules *principal_rules_create(struct slice text, char reason[static SETTING_REASON_MAX]);
void principal_rules_destroy(struct principal_rules *rules);
/* The name, on the heap. NULL: no rule applies, or the name would be empty or too long. */
char *principal_rules_apply(const struct principal_rules *rules, const char *subject);

#endif
