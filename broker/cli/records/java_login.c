/* See java_login.h. */
#include "broker/cli/records/java_login.h"

#include "common/array.h"
#include "common/base64.h"
#include "common/io/io.h"
#include "common/io/kerberos.h"
#include "common/os/os.h"

#include <openssl/x509_vfy.h>
#include <unistd.h>

/* From a text, librdkafka before 2.8 sends only the first certificate. The file lives as long as the process. NULL: there is no /proc. */
static const char *put_chain_into_file(struct console *console, const char *chain)
{
    int fd = os_anonymous_file("certificates");
    const char *path = CONSOLE_TEXT(console, "/proc/self/fd/%d", fd);
    return fd >= 0 && write(fd, chain, strlen(chain)) == (ssize_t)strlen(chain) && access(path, R_OK) == 0 ? path : NULL;
}

static bool is_in_truststore(const struct console *console, struct slice der)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    bool is_there = strstr(console->trusted, ARENA_TEXT(&arena, "-%s-", base64_encode(&arena, BASE64_PADDED, der).p)) != NULL;
    arena_deinit(&arena);
    return is_there;
}

/* librdkafka trusts only roots, and Java every certificate of the truststore. OpenSSL calls this on the connection's thread, for each fault
 * and then for each certificate, the broker's own (depth 0) last. */
/* NOLINTNEXTLINE(readability-function-size): the parameters are librdkafka's */
static int judge_certificate(rd_kafka_t *handle, const char *broker, int32_t id, int *error, int depth, const char *der, size_t size,
                             char *why, size_t why_size, void *console)
{
    static _Thread_local bool lacks_authority; /* then only the broker's own certificate can be trusted */
    bool is_trusted = is_in_truststore(console, slice_make(der, size));
    bool is_rootless = *error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || *error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                       *error == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE;
    (void)handle, (void)broker, (void)id;
    lacks_authority |= is_rootless;
    if (is_rootless || (is_trusted && (*error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT || *error == X509_V_ERR_CERT_HAS_EXPIRED)))
        *error = X509_V_OK;
    if (depth == 0 && lacks_authority && !is_trusted) *error = X509_V_ERR_CERT_UNTRUSTED;
    if (depth == 0 || *error) lacks_authority = false;
    (void)snprintf(why, why_size, "OpenSSL's error %d", *error);
    return *error == X509_V_OK;
}

static void trust_as_java(struct console *console, rd_kafka_conf_t *conf, const char *pem)
{
    (void)console->rd.conf_set_ssl_cert_verify_cb(conf, judge_certificate);
    if (console->trusted) return; /* the threads of an earlier client read it */
    char *end = arena_alloc(&console->arena, strlen(pem) + 1);
    for (console->trusted = end; *pem; pem++)
        if (*pem != '\n') *end++ = *pem;
}

void java_login_give_token(rd_kafka_t *handle, const char *config, void *user)
{
    const struct console *console = user;
    const struct credentials *credentials = credentials_get();
    char why[CONSOLE_ERROR_MAX];
    (void)config;
    if (!credentials || credentials->login.mechanism != SASL_OAUTHBEARER) return;
    const char *wrong = credentials_renew();
    if (wrong || console->rd.oauthbearer_set_token(handle, credentials->login.password, credentials->token_expiry_s * 1000,
                                                   credentials->login.user, NULL, 0, why, sizeof why))
        (void)console->rd.oauthbearer_set_token_failure(handle, wrong ? wrong : why);
}

/* librdkafka would run kinit, which a container lacks, and which would replace the user's tickets. It gets those of this process. */
static bool apply_kerberos(struct console *console, rd_kafka_conf_t *conf, const struct kerberos_options *options)
{
    char why[KERBEROS_REASON_MAX];
    bool is_good = (console->handle_count > 0 || io_kerberos_export(options, why)) &&
                   console->rd.conf_set(conf, "sasl.kerberos.service.name", options->service, why, sizeof why) == RD_KAFKA_CONF_OK &&
                   console->rd.conf_set(conf, "sasl.kerberos.min.time.before.relogin", "0", why, sizeof why) == RD_KAFKA_CONF_OK;
    if (!is_good) cli_note(console->command, "%s", why);
    return is_good;
}

bool java_login_apply(struct console *console, rd_kafka_conf_t *conf, const struct credentials *credentials)
{
    char why[TLS_REASON_MAX] = "";
    struct tls_pem pem = {0};
    const struct sasl_login *login = &credentials->login;
    if (login->mechanism == SASL_GSSAPI && !apply_kerberos(console, conf, &login->kerberos)) return false;
    if (login->is_token) (void)snprintf(why, sizeof why, "librdkafka, this tool's client, cannot log in with a delegation token");
    bool is_good = !login->is_token && (!credentials->has_tls || io_tls_export(&credentials->tls, &pem, why));
    const char *chain_file = pem.chain ? put_chain_into_file(console, pem.chain) : NULL;
    if (login->mechanism == SASL_OAUTHBEARER) console->rd.conf_set_oauthbearer_token_refresh_cb(conf, java_login_give_token);
    if (pem.trusted) trust_as_java(console, conf, pem.trusted);
    const char *settings[][2] = {{"security.protocol", credentials->protocol},
                                 {"ssl.key.pem", pem.key},
                                 {chain_file ? "ssl.certificate.location" : "ssl.certificate.pem", chain_file ? chain_file : pem.chain},
                                 {"ssl.ca.pem", pem.trusted},
                                 {"ssl.endpoint.identification.algorithm", credentials->tls.checks_host ? "https" : "none"},
                                 {"sasl.mechanism", login->user ? sasl_mechanism_name(login->mechanism) : NULL},
                                 {"sasl.username", login->password ? login->user : NULL},
                                 {"sasl.password", login->password}};
    for (size_t i = 0; is_good && i < ARRAY_COUNT(settings); i++)
        is_good = !settings[i][1] || console->rd.conf_set(conf, settings[i][0], settings[i][1], why, sizeof why) == RD_KAFKA_CONF_OK;
    tls_pem_deinit(&pem);
    if (!is_good) cli_note(console->command, "%s", why);
    return is_good;
}
