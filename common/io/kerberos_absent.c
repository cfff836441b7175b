/* Replaces the other kerberos*.c in the static program, since MIT's library cannot be linked statically. */
#include "common/io/kerberos.h"

#include <stdio.h>

#ifdef SKIFF_STATIC
static bool refuse_kerberos(const struct kerberos_options *, char reason[static KERBEROS_REASON_MAX])
{
    (void)snprintf(reason, KERBEROS_REASON_MAX,
                   "this static build of Skiff has no Kerberos (GSSAPI): use another SASL mechanism, or the build of `make` or `make deb`");
    return false;
}

/* Nodes and tools check before their first exchange. */
const struct kerberos_ops IO_KERBEROS_OPS = {.check = refuse_kerberos};

bool io_kerberos_export(const struct kerberos_options *options, char reason[static KERBEROS_REASON_MAX])
{
    return refuse_kerberos(options, reason);
}
#endif
