/* common/kerberos.h with MIT's library, which is loaded on first use. */
#ifndef SKIFF_COMMON_IO_KERBEROS_H
#define SKIFF_COMMON_IO_KERBEROS_H

#include "common/kerberos.h"

extern const struct kerberos_ops IO_KERBEROS_OPS;

/* Gets a ticket, and names it in the environment, for other libraries of this process. Waits for the KDC. Call it before any thread runs.
 */
NODISCARD bool io_kerberos_export(const struct kerberos_options *options, char reason[static KERBEROS_REASON_MAX]);

#endif
