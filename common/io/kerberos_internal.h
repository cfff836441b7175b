/* MIT's library, and credentials from keytabs and ticket caches. Any thread. A function that returns false has set `reason`. */
#ifndef SKIFF_COMMON_IO_KERBEROS_INTERNAL_H
#define SKIFF_COMMON_IO_KERBEROS_INTERNAL_H

#include "common/io/kerberos.h"
#include "common/library.h"

#include <gssapi/gssapi_ext.h>
#include <krb5.h>
#include <profile.h>

/* clang-format off */
#define GSSAPI_FUNCTIONS(F) \
    F(gss_accept_sec_context) F(gss_acquire_cred_from) F(gss_delete_sec_context) F(gss_display_name) F(gss_display_status) \
    F(gss_import_name) F(gss_init_sec_context) F(gss_release_buffer) F(gss_release_cred) F(gss_release_name) F(gss_unwrap) F(gss_wrap) \
    F(krb5_free_context) F(krb5_free_default_realm) F(krb5_get_default_realm) F(krb5_init_context) \
    F(krb5_free_host_realm) F(krb5_get_host_realm) F(krb5_get_profile) F(profile_get_boolean) F(profile_release)
/* clang-format on */
struct gssapi {
    GSSAPI_FUNCTIONS(LIBRARY_POINTER)
};
/* Not NULL after kerberos_check() has succeeded. */
const struct gssapi *gssapi(void);

static inline gss_buffer_desc gssapi_buffer(struct slice bytes) { return (gss_buffer_desc){bytes.n, (void *)(uintptr_t)bytes.p}; }
gss_OID gssapi_kerberos_mechanism(void);
/* Takes the minor status by its address, so that the call which sets it can be the argument before. */
NODISCARD bool gssapi_succeeds(OM_uint32 major, const OM_uint32 *minor, char reason[static KERBEROS_REASON_MAX]);
/* A principal, or with `is_host_based` SERVICE@HOST. */
NODISCARD bool gssapi_import(const char *text, bool is_host_based, gss_name_t *name, char reason[static KERBEROS_REASON_MAX]);

NODISCARD bool kerberos_check(const struct kerberos_options *options, char reason[static KERBEROS_REASON_MAX]);
/* Both read the keytab each time, so it may be replaced. */
NODISCARD bool kerberos_acquire_keys(const struct kerberos_options *options, gss_cred_id_t *keys, char reason[static KERBEROS_REASON_MAX]);
NODISCARD bool kerberos_acquire_ticket(const struct kerberos_options *options, gss_cred_id_t *ticket,
                                       char reason[static KERBEROS_REASON_MAX]);
/* On the heap; empty if krb5.conf names none. */
char *kerberos_default_realm(void);
/* SERVICE/host, with the realm that krb5.conf gives that host, if any. On the heap. */
char *kerberos_service_principal(const char *service, const char *host);

#endif
