/* Takes secrets out of text that is to be shared. No state: any thread. */
#ifndef SKIFF_BROKER_CLI_BUNDLE_REDACT_H
#define SKIFF_BROKER_CLI_BUNDLE_REDACT_H

#include "common/writer.h"

#define REDACTED "[hidden]"

/* Appends the text without the values of names such as `password`, without the login in a URL, without private keys, and without
 * `secret`, which may be NULL. */
void redact_text(struct slice text, const char *secret, struct writer *out);

#endif
