/* sasl.kerberos.principal.to.local.rules: from a Kerberos principal to the name of a user.
 *
 *   RULE:[2:$1@$0](kafka@CORP)s/@CORP//L, DEFAULT
 *
 * A rule is for principals of so many parts. It writes these and the realm ($0) into a text, which must match the expression, and which it
 * then changes. DEFAULT takes the first part of a principal of the default realm. The first rule that applies counts. Any thread. */
#ifndef SKIFF_PROTO_AUTH_KERBEROS_RULES_H
#define SKIFF_PROTO_AUTH_KERBEROS_RULES_H

#include "common/config/setting.h"

struct kerberos_rules;
/* NULL: see `reason`. */
struct kerberos_rules *kerberos_rules_create(struct slice text, char reason[static SETTING_REASON_MAX]);
void kerberos_rules_destroy(struct kerberos_rules *rules);
/* The name, on the heap. NULL: no rule applies, or the name would be empty, too long, or have a / or an @. */
char *kerberos_rules_apply(const struct kerberos_rules *rules, const char *principal, const char *default_realm);

#endif
