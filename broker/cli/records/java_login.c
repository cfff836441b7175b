/* See java_login.h. */
#include "broker/cli/records/java_login.h"

#include "broker/client/admin.h"
#include "common/array.h"
#include "common/base64.h"
#include "common/io/io.h"
#include "common/io/kerberos.h"
#include "common/os/os.h"
#include "gen/kmsg.h"

#include <openssl/x509_vfy.h>
#include <unistd.h>

#define RDKAFKA_2_6_1  0x02060100
#define TRIAL_WAIT_MS  500
#define TRIAL_ATTEMPTS 20

/* From a text, librdkafka before 2.8 sends only the first certificate. It reads the file when a client starts. NULL: there is no /proc. */
static const char *put_chain_into_file(struct console *console, const char *chain)
{
    if (console->chain_fd <= 0) console->chain_fd = os_anonymous_file("certificates");
    int fd = console->chain_fd;
    const char *path = CONSOLE_TEXT(console, "/proc/self/fd/%d", fd);
    bool is_written = fd >= 0 && ftruncate(fd, 0) == 0 && pwrite(fd, chain, strlen(chain), 0) == (ssize_t)strlen(chain);
    return is_written && access(path, R_OK) == 0 ? path : NULL;
}

static bool is_in_truststore(const struct console *console, struct slice der)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    return strstr(console->trusted, ARENA_TEXT(&arena, "-%s-", base64_encode(&arena, BASE64_PADDED, der).p)) != NULL;
}

/* librdkafka trusts only roots, and Java every certificate of the truststore. OpenSSL calls this on the connection's thread, for each fault
 * and then for each certificate, the broker's own (depth 0) last. */
/* NOLINTNEXTLINE(readability-function-size): the parameters are librdkafka's */
static int judge_certificate(rd_kafka_t *, const char *, int32_t, int *error, int depth, const char *der, size_t size, char *why,
                             size_t why_size, void *console)
{
    static _Thread_local bool lacks_authority; /* then only the broker's own certificate can be trusted */
    bool is_trusted = is_in_truststore(console, slice_make(der, size));
    bool is_rootless = *error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY || *error == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN ||
                       *error == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE;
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

void java_login_give_token(rd_kafka_t *handle, const char *, void *user)
{
    const struct console *console = user;
    const struct credentials *credentials = credentials_get();
    char why[CONSOLE_ERROR_MAX];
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

/* ---- SCRAM with a librdkafka that sends its nonce twice ---- */

static void on_trial_error(rd_kafka_t *, int err, const char *reason, void *console)
{
    ((struct console *)console)->is_login_refused |= err == RD_KAFKA_RESP_ERR__AUTHENTICATION && strstr(reason, "invalid credentials");
}

/* Any other trouble is left to the command's real client. */
static void try_rdkafka_login(struct console *console)
{
    const struct rdkafka *rd = &console->rd;
    const rd_kafka_metadata_t *metadata = NULL;
    char why[CONSOLE_ERROR_MAX];
    rd_kafka_conf_t *conf = rd->conf_new();
    rd->conf_set_opaque(conf, console);
    rd->conf_set_error_cb(conf, on_trial_error);
    (void)rd->conf_set(conf, "bootstrap.servers", pairs_get(&console->settings, "bootstrap.servers", ""), why, sizeof why);
    (void)rd->conf_set(conf, "log_level", "0", why, sizeof why);
    rd_kafka_t *handle = java_login_apply(console, conf, credentials_get()) ? rd->new(RD_KAFKA_PRODUCER, conf, why, sizeof why) : NULL;
    if (!handle) {
        rd->conf_destroy(conf);
        return;
    }
    for (int i = 0; i < TRIAL_ATTEMPTS && !console->is_login_refused && rd->metadata(handle, false, NULL, &metadata, TRIAL_WAIT_MS); i++)
        (void)rd->poll(handle, 0);
    if (metadata) rd->metadata_destroy(metadata);
    rd->destroy(handle);
}

/* Skiff and Kafka 3 accept that login. Other brokers do not tell their version, so only a trial shows it. */
bool java_login_check_scram(struct console *console, struct client *client)
{
    const struct credentials *own = credentials_get();
    struct api_versions_response *facts = NULL;
    if (!own || !scram_is_mechanism(own->login.mechanism) || own->login.is_token || console->rd.version() >= RDKAFKA_2_6_1) return true;
    (void)admin_node_facts(client, client_any_node(client), &facts);
    if (facts && slice_is_null(facts->skiff_version)) try_rdkafka_login(console);
    return !console->is_login_refused ||
           !cli_failed(console->command,
                       "the password is right, but this host has a librdkafka before 2.6.1, whose SCRAM logins Apache Kafka 4 refuses. "
                       "Use Skiff's static binary, which has a newer librdkafka, or install a newer one, or use another mechanism");
}
