#include "common/io/kerberos_internal.h"

#include "common/array.h"
#include "common/limits.h"
#include "common/mem.h"
#include "common/os/os.h"

#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define GSSAPI_MISSING "MIT Kerberos is not installed (Debian package libgssapi-krb5-2)"

LIBRARY_DEFINE(extern, gssapi, struct gssapi, "libgssapi_krb5.so.2", GSSAPI_FUNCTIONS)

/* 1.2.840.113554.1.2.2 and its principal names (RFC 1964), and host-based names (RFC 2743). The library never changes them. */
static gss_OID_desc mechanism_oid = {9, (char[]){"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"}};
static gss_OID_desc principal_oid = {10, (char[]){"\x2a\x86\x48\x86\xf7\x12\x01\x02\x02\x01"}};
static gss_OID_desc host_based_oid = {10, (char[]){"\x2a\x86\x48\x86\xf7\x12\x01\x02\x01\x04"}};

gss_OID gssapi_kerberos_mechanism(void) { return &mechanism_oid; }

/* ---- errors ---- */

static const char *kerberos_advice(krb5_error_code code)
{
    switch (code) {
    case KRB5KRB_AP_ERR_SKEW:
    case KRB5KRB_AP_ERR_TKT_NYV: return "; synchronize the clocks of client, node and KDC";
    case KRB5KRB_AP_ERR_BADKEYVER:
    case KRB5KRB_AP_ERR_BAD_INTEGRITY:
    case KRB5KDC_ERR_PREAUTH_FAILED: return "; the key has changed since the keytab or the ticket was made: compare `klist -k` with `kvno`";
    case KRB5KRB_AP_ERR_NOT_US:
    case KRB5KRB_AP_WRONG_PRINC:
    case KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN:
        return "; a node's principal must be sasl.kerberos.service.name/HOST, with the host that clients dial";
    case KRB5_REALM_UNKNOWN:
    case KRB5_CONFIG_NODEFREALM: return "; name your krb5.conf in KRB5_CONFIG, or with -Djava.security.krb5.conf in KAFKA_OPTS";
    case KRB5_CC_NOTFOUND:
    case KRB5_FCC_NOFILE: return "; run kinit";
    default: return "";
    }
}

bool gssapi_succeeds(OM_uint32 major, const OM_uint32 *minor, char reason[static KERBEROS_REASON_MAX])
{
    OM_uint32 ignored = 0, more = 0;
    gss_buffer_desc text = {0};
    if (!GSS_ERROR(major)) return true;
    bool has_detail = major == GSS_S_FAILURE || major == GSS_S_NO_CRED;
    (void)gssapi()->gss_display_status(&ignored, has_detail ? *minor : major, has_detail ? GSS_C_MECH_CODE : GSS_C_GSS_CODE, &mechanism_oid,
                                       &more, &text);
    (void)snprintf(reason, KERBEROS_REASON_MAX, "Kerberos: %.*s%s", (int)text.length, text.value ? (const char *)text.value : "",
                   kerberos_advice((krb5_error_code)*minor));
    (void)gssapi()->gss_release_buffer(&ignored, &text);
    return false;
}

/* ---- credentials ---- */

bool gssapi_import(const char *text, bool is_host_based, gss_name_t *name, char reason[static KERBEROS_REASON_MAX])
{
    OM_uint32 minor = 0;
    gss_buffer_desc buffer = gssapi_buffer(slice_str(text));
    return gssapi_succeeds(gssapi()->gss_import_name(&minor, &buffer, is_host_based ? &host_based_oid : &principal_oid, name), &minor,
                           reason);
}

static bool acquire_credential(const char *principal, gss_cred_usage_t usage, gss_key_value_set_desc store, gss_cred_id_t *credential,
                               char reason[static KERBEROS_REASON_MAX])
{
    OM_uint32 minor = 0, lifetime_s = 0; /* asking for the lifetime makes the library get the ticket now */
    gss_name_t name = GSS_C_NO_NAME;
    gss_OID_set_desc mechanisms = {1, &mechanism_oid};
    if (principal && !gssapi_import(principal, false, &name, reason)) return false;
    OM_uint32 major = gssapi()->gss_acquire_cred_from(&minor, name, GSS_C_INDEFINITE, &mechanisms, usage, store.count ? &store : NULL,
                                                      credential, NULL, &lifetime_s);
    bool is_acquired = gssapi_succeeds(major, &minor, reason);
    (void)gssapi()->gss_release_name(&minor, &name);
    return is_acquired;
}

static char replay_cache[64] = "dfl:";

/* In memory, as Java's is. The library's default needs /var/tmp, which a read-only container lacks. */
static void create_replay_cache(void)
{
    int fd = access("/proc/self/fd", X_OK) == 0 ? os_anonymous_file("kerberos-replays") : -1;
    if (fd >= 0) (void)snprintf(replay_cache, sizeof replay_cache, "file2:/proc/self/fd/%d", fd);
}

bool kerberos_acquire_keys(const struct kerberos_options *options, gss_cred_id_t *keys, char reason[static KERBEROS_REASON_MAX])
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, create_replay_cache);
    gss_key_value_element_desc store[] = {{"keytab", options->keytab}, {"rcache", replay_cache}};
    return acquire_credential(options->principal, GSS_C_ACCEPT, (gss_key_value_set_desc){ARRAY_COUNT(store), store}, keys, reason);
}

static const char *ticket_cache_of(const struct kerberos_options *options, char name[static PATH_BYTES_MAX])
{
    if (!options->keytab) return options->ticket_cache;
    (void)snprintf(name, PATH_BYTES_MAX, "MEMORY:%s", options->principal);
    return name;
}

/* With a keytab, the library gets a new ticket when half of the old one's time is over, and keeps the old one while the KDC is down. */
bool kerberos_acquire_ticket(const struct kerberos_options *options, gss_cred_id_t *ticket, char reason[static KERBEROS_REASON_MAX])
{
    char name[PATH_BYTES_MAX];
    gss_key_value_element_desc store[] = {{"ccache", ticket_cache_of(options, name)}, {"client_keytab", options->keytab}};
    OM_uint32 count = options->keytab ? 2 : options->ticket_cache ? 1 : 0;
    return acquire_credential(options->principal, GSS_C_INITIATE, (gss_key_value_set_desc){count, store}, ticket, reason);
}

bool kerberos_check(const struct kerberos_options *options, char reason[static KERBEROS_REASON_MAX])
{
    OM_uint32 minor = 0;
    gss_cred_id_t keys = GSS_C_NO_CREDENTIAL;
    if (!gssapi()) {
        (void)snprintf(reason, KERBEROS_REASON_MAX, GSSAPI_MISSING);
        return false;
    }
    if (options->keytab && access(options->keytab, R_OK) != 0) {
        (void)snprintf(reason, KERBEROS_REASON_MAX, "keyTab=%s cannot be read: %s", options->keytab, err_text(err_of_errno(errno)));
        return false;
    }
    bool is_good = !options->keytab || kerberos_acquire_keys(options, &keys, reason);
    (void)gssapi()->gss_release_cred(&minor, &keys);
    return is_good;
}

static bool may_ask_dns(void)
{
    krb5_context context = NULL;
    profile_t profile = NULL;
    int is_on = 1;
    if (gssapi()->krb5_init_context(&context) != 0) return false;
    if (gssapi()->krb5_get_profile(context, &profile) == 0) {
        (void)gssapi()->profile_get_boolean(profile, "libdefaults", "dns_canonicalize_hostname", NULL, 1, &is_on);
        gssapi()->profile_release(profile);
    }
    gssapi()->krb5_free_context(context);
    return is_on;
}

/* Another client in this process gives the library a host, which that would replace by its name in DNS. With these settings in front of
 * the user's, it first tries the host as it is written, as initiate_with_ticket() does. The file lives as long as the process. */
static void export_naming_rule(void)
{
    static const char settings[] = "[libdefaults]\ndns_canonicalize_hostname = fallback\nqualify_shortname = \"\"\n";
    const char *files = getenv("KRB5_CONFIG");
    char list[2 * PATH_BYTES_MAX];
    int fd = may_ask_dns() && access("/proc/self/fd", X_OK) == 0 ? os_anonymous_file("krb5.conf") : -1;
    if (fd < 0 || write(fd, settings, strlen(settings)) != (ssize_t)strlen(settings)) return;
    if (snprintf(list, sizeof list, "/proc/self/fd/%d:%s", fd, files ? files : "/etc/krb5.conf") < (int)sizeof list)
        (void)setenv("KRB5_CONFIG", list, 1);
}

bool io_kerberos_export(const struct kerberos_options *options, char reason[static KERBEROS_REASON_MAX])
{
    char name[PATH_BYTES_MAX];
    OM_uint32 minor = 0;
    gss_cred_id_t ticket = GSS_C_NO_CREDENTIAL;
    if (!kerberos_check(options, reason) || !kerberos_acquire_ticket(options, &ticket, reason)) return false;
    (void)gssapi()->gss_release_cred(&minor, &ticket);
    const char *cache = ticket_cache_of(options, name);
    if (cache) (void)setenv("KRB5CCNAME", cache, 1);
    if (options->keytab) (void)setenv("KRB5_CLIENT_KTNAME", options->keytab, 1);
    export_naming_rule();
    return true;
}

char *kerberos_default_realm(void)
{
    krb5_context context = NULL;
    char *realm = NULL;
    if (gssapi()->krb5_init_context(&context) != 0) return mem_strdup("");
    char *copy = mem_strdup(gssapi()->krb5_get_default_realm(context, &realm) == 0 ? realm : "");
    gssapi()->krb5_free_default_realm(context, realm);
    gssapi()->krb5_free_context(context);
    return copy;
}

char *kerberos_service_principal(const char *service, const char *host)
{
    char name[HOST_MAX + 1], principal[4 * HOST_MAX], **realms = NULL;
    krb5_context context = NULL;
    (void)snprintf(name, sizeof name, "%s", host);
    for (char *c = name; *c; c++) *c = (char)tolower((uint8_t)*c);
    bool has_answer = gssapi()->krb5_init_context(&context) == 0 && gssapi()->krb5_get_host_realm(context, name, &realms) == 0;
    const char *realm = has_answer && realms && realms[0] ? realms[0] : "";
    (void)snprintf(principal, sizeof principal, "%s/%s%s%s", service, name, *realm ? "@" : "", realm);
    if (realms) (void)gssapi()->krb5_free_host_realm(context, realms);
    if (context) gssapi()->krb5_free_context(context);
    return mem_strdup(principal);
}
