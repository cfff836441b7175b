/* OpenSSL's context for a set of options. A new one replaces it when the options or their files change; connections keep the one with
 * which they began. A new context has new keys for session tickets, so nobody resumes a session under trust that was taken away. */
#include "common/array.h"
#include "common/io/tls_internal.h"
#include "common/map.h"
#include "common/os/os.h"
#include "common/str.h"

#include <limits.h>
#include <sys/stat.h>
#include <time.h>

#define LOOK_AT_FILES_US  1000000
#define JAVA_KEY_BITS_MIN 1024
#define SUITE_LIST_MAX    2048
#define DEFAULT_SUITES_12 "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20"
#define DEFAULT_SUITES_13 "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"

/* ---- versions and cipher suites ---- */

struct suite_lists {
    char of_12[SUITE_LIST_MAX], of_13[SUITE_LIST_MAX];
};

/* Java's names become OpenSSL's. Suites that do not authenticate what they encrypt are left out. */
static bool translate_suites(const char *list, struct suite_lists *out, char *reason)
{
    *out = list ? (struct suite_lists){"", ""} : (struct suite_lists){DEFAULT_SUITES_12, DEFAULT_SUITES_13};
    for (struct slice rest = slice_str(list), item; str_split(&rest, ',', &item);) {
        char name[128];
        (void)snprintf(name, sizeof name, "%.*s", SLICE_ARG(str_trim(item)));
        const char *own = openssl()->OPENSSL_cipher_name(name);
        if (!*name || strstr(name, "_SCSV")) continue;
        if (strcmp(own, "(NONE)") == 0) return tls_refuse(reason, "ssl.cipher.suites: there is no suite %s", name);
        if (!strstr(name, "_GCM_") && !strstr(name, "_CHACHA20_")) continue;
        char *into = strstr(name, "_WITH_") ? out->of_12 : out->of_13;
        (void)snprintf(into + strlen(into), SUITE_LIST_MAX - strlen(into), "%s%s", *into ? ":" : "", own);
    }
    return true;
}

static bool set_versions_and_suites(SSL_CTX *context, const struct tls_options *options, char *reason)
{
    const struct openssl *ssl = openssl();
    const char *versions = options->texts[TLS_ENABLED_PROTOCOLS];
    struct suite_lists suites;
    if (!translate_suites(options->texts[TLS_CIPHER_SUITES], &suites, reason)) return false;
    bool has_12 = !versions || strstr(versions, "TLSv1.2"), has_13 = !versions || strstr(versions, "TLSv1.3");
    if (!has_12 && !has_13) return tls_refuse(reason, "ssl.enabled.protocols=%s: name TLSv1.2, TLSv1.3 or both", versions);
    has_12 = has_12 && *suites.of_12 && ssl->SSL_CTX_set_cipher_list(context, suites.of_12) == 1;
    has_13 = has_13 && *suites.of_13 && ssl->SSL_CTX_set_ciphersuites(context, suites.of_13) == 1;
    if (!has_12 && !has_13) return tls_refuse(reason, "ssl.cipher.suites has no suite with GCM or CHACHA20 for ssl.enabled.protocols");
    (void)ssl->SSL_CTX_ctrl(context, SSL_CTRL_SET_MIN_PROTO_VERSION, has_12 ? TLS1_2_VERSION : TLS1_3_VERSION, NULL);
    (void)ssl->SSL_CTX_ctrl(context, SSL_CTRL_SET_MAX_PROTO_VERSION, has_13 ? TLS1_3_VERSION : TLS1_2_VERSION, NULL);
    return true;
}

/* ---- keys and certificates ---- */

static bool use_own_store(SSL_CTX *context, const struct tls_options *options, const struct tls_store *own, char *reason)
{
    const struct openssl *ssl = openssl();
    if (!own->key && !options->is_server) return true;
    if (!own->key)
        return tls_refuse(reason, "TLS needs a key and its certificate: set ssl.keystore.location, or ssl.keystore.key and "
                                  "ssl.keystore.certificate.chain");
    bool is_used = ssl->SSL_CTX_use_certificate(context, ssl->OPENSSL_sk_value(own->certificates, 0)) == 1 &&
                   ssl->SSL_CTX_use_PrivateKey(context, own->key) == 1;
    for (int i = 1; is_used && i < ssl->OPENSSL_sk_num(own->certificates); i++)
        is_used = ssl->SSL_CTX_ctrl(context, SSL_CTRL_CHAIN_CERT, 1, ssl->OPENSSL_sk_value(own->certificates, i)) == 1;
    return is_used || tls_refuse(reason, "OpenSSL refuses the keystore's certificate: %s", openssl_take_error());
}

static bool use_keys_of(SSL_CTX *context, SSL_CTX *other)
{
    const struct openssl *ssl = openssl();
    STACK_OF(X509) *issuers = NULL;
    X509 *own = ssl->SSL_CTX_get0_certificate(other);
    (void)ssl->SSL_CTX_ctrl(other, SSL_CTRL_GET_CHAIN_CERTS, 0, (void *)&issuers);
    return !own || (ssl->SSL_CTX_use_certificate(context, own) == 1 &&
                    ssl->SSL_CTX_use_PrivateKey(context, ssl->SSL_CTX_get0_privatekey(other)) == 1 &&
                    ssl->SSL_CTX_ctrl(context, SSL_CTRL_CHAIN, 1, issuers) == 1);
}

/* A renewed CA often has the name of the old one. If a certificate does not name its issuer's key, OpenSSL would try only the first. */
static int find_trusted_issuer(X509 **issuer, X509_STORE_CTX *chain, X509 *certificate)
{
    const struct openssl *ssl = openssl();
    int found = ssl->X509_STORE_CTX_get1_issuer(issuer, chain, certificate);
    if (found != 1) return found;
    OPENSSL_STACK *namesakes = (OPENSSL_STACK *)ssl->X509_STORE_CTX_get1_certs(chain, ssl->X509_get_issuer_name(certificate));
    (void)ssl->ERR_set_mark();
    bool is_settled = ssl->OPENSSL_sk_num(namesakes) < 2 || ssl->X509_verify(certificate, ssl->X509_get0_pubkey(*issuer)) == 1;
    for (X509 *one; (one = ssl->OPENSSL_sk_delete(namesakes, 0));) {
        bool has_signed = !is_settled && ssl->X509_verify(certificate, ssl->X509_get0_pubkey(one)) == 1;
        ssl->X509_free(has_signed ? *issuer : one);
        if (has_signed) *issuer = one;
        is_settled |= has_signed;
    }
    (void)ssl->ERR_pop_to_mark();
    ssl->OPENSSL_sk_free(namesakes);
    return found;
}

/* Java takes a peer's certificate for any purpose if it is itself in the truststore, or has anyExtendedKeyUsage. */
static bool serves_any_purpose(X509_STORE_CTX *chain)
{
    const struct openssl *ssl = openssl();
    X509 *one = ssl->X509_STORE_CTX_get_current_cert(chain);
    uint32_t usages = ssl->X509_get_extended_key_usage(one);
    if (ssl->X509_STORE_CTX_get_error_depth(chain) > 0) return false;
    return ssl->X509_STORE_CTX_get_num_untrusted(chain) == 0 ||
           (usages != UINT32_MAX && (usages & XKU_ANYEKU) && (ssl->X509_get_key_usage(one) & KU_DIGITAL_SIGNATURE));
}

/* Java does not look at the dates of a certificate that is in the truststore, and takes smaller RSA keys. */
static int verify_as_java(int is_good, X509_STORE_CTX *chain)
{
    const struct openssl *ssl = openssl();
    if (is_good) return 1;
    int error = ssl->X509_STORE_CTX_get_error(chain);
    if (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID)
        is_good = ssl->X509_STORE_CTX_get_error_depth(chain) >= ssl->X509_STORE_CTX_get_num_untrusted(chain);
    if (error == X509_V_ERR_EE_KEY_TOO_SMALL || error == X509_V_ERR_CA_KEY_TOO_SMALL)
        is_good = ssl->EVP_PKEY_get_bits(ssl->X509_get0_pubkey(ssl->X509_STORE_CTX_get_current_cert(chain))) >= JAVA_KEY_BITS_MIN;
    if (error == X509_V_ERR_INVALID_PURPOSE) is_good = serves_any_purpose(chain);
    if (is_good) ssl->X509_STORE_CTX_set_error(chain, X509_V_OK);
    return is_good;
}

static bool use_trusted_store(SSL_CTX *context, const struct tls_options *options, const struct tls_store *trusted, char *reason)
{
    const struct openssl *ssl = openssl();
    int count = ssl->OPENSSL_sk_num(trusted->certificates);
    bool checks_peers = !options->is_server || options->client_auth != TLS_CLIENT_AUTH_NONE;
    if (!checks_peers && (!options->is_for_nodes || count == 0)) return true;
    /* With the system's authorities anybody could buy a certificate that lets them in. */
    if (options->is_server && count == 0)
        return tls_refuse(reason, "ssl.client.auth needs the certificates that clients are checked against: set ssl.truststore.location");
    if (count == 0) (void)ssl->SSL_CTX_set_default_verify_paths(context);
    for (int i = 0; i < count; i++) {
        X509 *one = ssl->OPENSSL_sk_value(trusted->certificates, i);
        /* Parses its extensions now. OpenSSL would do that in the first handshakes, on several threads at once. */
        (void)ssl->X509_check_purpose(one, -1, 0);
        (void)ssl->X509_STORE_add_cert(ssl->SSL_CTX_get_cert_store(context), one);
        if (options->is_server && checks_peers) (void)ssl->SSL_CTX_add_client_CA(context, one);
    }
    ssl->X509_STORE_set_get_issuer(ssl->SSL_CTX_get_cert_store(context), (X509_STORE_CTX_get_issuer_fn)find_trusted_issuer);
    if (!checks_peers) return true;
    /* As in Java, every certificate of a truststore is trusted, also one that is no root. */
    (void)ssl->X509_VERIFY_PARAM_set_flags(ssl->SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    bool is_required = options->client_auth == TLS_CLIENT_AUTH_REQUIRED;
    ssl->SSL_CTX_set_verify(context, SSL_VERIFY_PEER | (is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0), count ? verify_as_java : NULL);
    return true;
}

/* A resumed session shows no certificate. So its ticket must not outlive the certificate. It is not renewed either, so that the whole chain
 * is checked again when the ticket has expired. */
static SSL_TICKET_RETURN judge_session_ticket(SSL *, SSL_SESSION *session, const unsigned char *, size_t, SSL_TICKET_STATUS status, void *)
{
    const struct openssl *ssl = openssl();
    if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) return SSL_TICKET_RETURN_IGNORE_RENEW;
    const X509 *peer = ssl->SSL_SESSION_get0_peer(session);
    if (!peer) return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
    bool is_valid = ssl->ASN1_TIME_cmp_time_t(ssl->X509_get0_notAfter(peer), time(NULL)) > 0;
    return is_valid ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_IGNORE_RENEW;
}

/* Any thread. With `keys_of`, that context stands in for the keystore. NULL: see `reason`. */
static SSL_CTX *build_tls_context(const struct tls_options *options, SSL_CTX *keys_of, char *reason)
{
    struct tls_store own = {0}, trusted = {0};
    SSL_CTX *context = NULL;
    if ((keys_of || tls_store_read_own(options, &own, reason)) && tls_store_read_trusted(options, &trusted, reason)) {
        const struct openssl *ssl = openssl();
        context = ssl->SSL_CTX_new(ssl->TLS_method());
        ASSERT(context != NULL);
        /* Frames have lengths, so a connection that ends without TLS's closing words cuts nothing off unnoticed. */
        (void)ssl->SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                                    SSL_OP_IGNORE_UNEXPECTED_EOF | SSL_OP_ENABLE_KTLS);
        (void)ssl->SSL_CTX_ctrl(context, SSL_CTRL_MODE, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN, NULL);
        /* Sessions are resumed with tickets, which take no memory here. */
        (void)ssl->SSL_CTX_ctrl(context, SSL_CTRL_SET_SESS_CACHE_MODE, SSL_SESS_CACHE_OFF, NULL);
        (void)ssl->SSL_CTX_set_session_id_context(context, (const uint8_t *)"skiff", strlen("skiff"));
        (void)ssl->SSL_CTX_set_num_tickets(context, 1);
        (void)ssl->SSL_CTX_set_session_ticket_cb(context, NULL, judge_session_ticket, NULL);
        if (!set_versions_and_suites(context, options, reason) ||
            !(keys_of ? use_keys_of(context, keys_of) : use_own_store(context, options, &own, reason)) ||
            !use_trusted_store(context, options, &trusted, reason)) {
            ssl->SSL_CTX_free(context);
            context = NULL;
        }
        ssl->ERR_clear_error();
    }
    tls_store_deinit(&own);
    tls_store_deinit(&trusted);
    return context;
}

/* ---- replacing the context ---- */

static bool has_all_names(const X509 *now, const X509 *before)
{
    const struct openssl *ssl = openssl();
    OPENSSL_STACK *had = ssl->X509_get_ext_d2i(before, NID_subject_alt_name, NULL, NULL);
    OPENSSL_STACK *has = ssl->X509_get_ext_d2i(now, NID_subject_alt_name, NULL, NULL);
    bool is_found = true;
    for (int i = 0; is_found && i < ssl->OPENSSL_sk_num(had); i++) {
        is_found = false;
        for (int k = 0; k < ssl->OPENSSL_sk_num(has); k++)
            is_found |= ssl->GENERAL_NAME_cmp(ssl->OPENSSL_sk_value(had, i), ssl->OPENSSL_sk_value(has, k)) == 0;
    }
    ssl->GENERAL_NAMES_free((GENERAL_NAMES *)had);
    ssl->GENERAL_NAMES_free((GENERAL_NAMES *)has);
    return is_found;
}

/* Another subject is another principal, and a name that is gone locks out the clients that dial it. */
static bool may_replace_context(const struct env_tls *tls, const SSL_CTX *context, const struct tls_options *options, char *reason)
{
    const struct openssl *ssl = openssl();
    const X509 *before = ssl->SSL_CTX_get0_certificate(tls->context), *now = ssl->SSL_CTX_get0_certificate(context);
    if (!before || !now || (options->is_of_start && tls->is_behind)) return true;
    if (!options->allows_dn_changes && ssl->X509_NAME_cmp(ssl->X509_get_subject_name(before), ssl->X509_get_subject_name(now)) != 0)
        return tls_refuse(reason, "the new certificate has another subject: that takes a restart, or ssl.allow.dn.changes=true");
    return options->allows_san_changes || has_all_names(now, before) ||
           tls_refuse(reason, "the new certificate lacks an alternative name of the old one: that takes a restart, or "
                              "ssl.allow.san.changes=true");
}

/* Returns X509_V_OK if a node with the same truststore would take the context's own certificate for that purpose. */
static int verify_own_certificate(SSL_CTX *context, int purpose)
{
    const struct openssl *ssl = openssl();
    STACK_OF(X509) *issuers = NULL;
    X509_STORE_CTX *chain = ssl->X509_STORE_CTX_new();
    ASSERT(chain != NULL);
    (void)ssl->SSL_CTX_ctrl(context, SSL_CTRL_GET_CHAIN_CERTS, 0, (void *)&issuers);
    (void)ssl->X509_STORE_CTX_init(chain, ssl->SSL_CTX_get_cert_store(context), ssl->SSL_CTX_get0_certificate(context), issuers);
    (void)ssl->X509_STORE_CTX_set_purpose(chain, purpose);
    ssl->X509_STORE_CTX_set_flags(chain, X509_V_FLAG_PARTIAL_CHAIN);
    ssl->X509_STORE_CTX_set_verify_cb(chain, verify_as_java);
    int error = ssl->X509_verify_cert(chain) == 1 ? X509_V_OK : ssl->X509_STORE_CTX_get_error(chain);
    ssl->X509_STORE_CTX_free(chain);
    ssl->ERR_clear_error();
    return error;
}

/* Open connections hide such a mistake until a node restarts. A node that did not trust its own certificate before cannot judge. */
static bool keeps_nodes_connected(const struct env_tls *tls, SSL_CTX *context, char *reason)
{
    if (!tls->options.is_for_nodes || verify_own_certificate(tls->context, X509_PURPOSE_SSL_SERVER) != X509_V_OK) return true;
    int error = verify_own_certificate(context, X509_PURPOSE_SSL_SERVER);
    if (error == X509_V_OK && tls->options.client_auth != TLS_CLIENT_AUTH_NONE)
        error = verify_own_certificate(context, X509_PURPOSE_SSL_CLIENT);
    return error == X509_V_OK ||
           tls_refuse(reason,
                      "with the new stores, nodes cannot connect to each other (%s). The certificate must be valid now, its CA must "
                      "be in the truststore, and with ssl.client.auth it must be for both serverAuth and clientAuth",
                      openssl()->X509_verify_cert_error_string(error));
}

static int64_t io_tls_expiry_s(const struct env_tls *tls)
{
    const struct openssl *ssl = openssl();
    const X509 *own = ssl->SSL_CTX_get0_certificate(tls->context);
    struct tm end;
    return own && ssl->ASN1_TIME_to_tm(ssl->X509_get0_notAfter(own), &end) == 1 ? timegm(&end) : 0;
}

static void tell_certificate(const struct env_tls *tls, const char *remark)
{
    const X509 *own = openssl()->SSL_CTX_get0_certificate(tls->context);
    time_t end = io_tls_expiry_s(tls);
    char date[32] = "";
    struct tm parts;
    if (!own || !tls->options.is_server) return;
    if (gmtime_r(&end, &parts)) (void)strftime(date, sizeof date, "%F %T UTC", &parts);
    bool is_expired = end < env_wall_ms(&tls->io->env) / 1000;
    char *subject = tls_subject_of(own);
    log_line(tls->io->env.logger, is_expired ? LOG_ERROR : LOG_INFO, "tls", "%s%s presents %s, which %s %s%s", tls->options.name, remark,
             subject ? subject : "a certificate", is_expired ? "has expired on" : "is valid until", date,
             is_expired ? ": clients refuse it" : "");
    mem_free(subject);
}

static struct tls_store copy_trusted_certificates(const SSL_CTX *context)
{
    const struct openssl *ssl = openssl();
    return (struct tls_store){.certificates = (OPENSSL_STACK *)ssl->X509_STORE_get1_all_certs(ssl->SSL_CTX_get_cert_store(context))};
}

/* A certificate that was renewed with its subject and key still counts. */
static bool has_certificate(const struct tls_store *store, const X509 *wanted)
{
    const struct openssl *ssl = openssl();
    for (int i = 0; i < ssl->OPENSSL_sk_num(store->certificates); i++) {
        const X509 *one = ssl->OPENSSL_sk_value(store->certificates, i);
        if (ssl->X509_NAME_cmp(ssl->X509_get_subject_name(one), ssl->X509_get_subject_name(wanted)) == 0 &&
            ssl->EVP_PKEY_eq(ssl->X509_get0_pubkey(one), ssl->X509_get0_pubkey(wanted)) == 1)
            return true;
    }
    return false;
}

/* As in Kafka, a client's certificate is checked only in the handshake. Whoever removes a CA to lock its clients out must know that. */
static void warn_of_removed_certificates(const struct env_tls *tls, const SSL_CTX *context)
{
    const struct openssl *ssl = openssl();
    if (!tls->has_accepted || tls->options.client_auth == TLS_CLIENT_AUTH_NONE) return;
    struct tls_store before = copy_trusted_certificates(tls->context), after = copy_trusted_certificates(context);
    int removed = 0;
    for (int i = 0; i < ssl->OPENSSL_sk_num(before.certificates); i++)
        removed += !has_certificate(&after, ssl->OPENSSL_sk_value(before.certificates, i));
    if (removed > 0)
        log_line(tls->io->env.logger, LOG_WARN, "tls",
                 "%s no longer trusts %d certificate(s), but its open connections stay: restart the node to end them. Other "
                 "listeners and the schema registry go by their own truststore settings",
                 tls->options.name, removed);
    tls_store_deinit(&before);
    tls_store_deinit(&after);
}

static void replace_tls_context(struct env_tls *tls, SSL_CTX *context)
{
    char reason[TLS_REASON_MAX];
    /* It is taken all the same: a CA that the operator has removed from a file must not stay trusted. */
    if (!keeps_nodes_connected(tls, context, reason)) log_line(tls->io->env.logger, LOG_ERROR, "tls", "%s: %s", tls->options.name, reason);
    warn_of_removed_certificates(tls, context);
    openssl()->SSL_CTX_free(tls->context);
    tls->context = context;
    tls->lacks_truststore = false;
}

/* Takes `context`, which was built from the present options and files, or is NULL. False: the keys stay, and `reason` says why. The
 * truststore is then loaded alone, so that a wrong keystore does not keep a removed CA trusted. */
static bool take_tls_context(struct env_tls *tls, SSL_CTX *context, char *reason)
{
    char ignored[TLS_REASON_MAX];
    if (context && may_replace_context(tls, context, &tls->options, reason)) {
        replace_tls_context(tls, context);
        tls->is_behind = false;
        tell_certificate(tls, " now");
        return true;
    }
    openssl()->SSL_CTX_free(context);
    context = build_tls_context(&tls->options, tls->context, ignored);
    if (context) replace_tls_context(tls, context);
    return false;
}

/* ---- files that change ---- */

/* Follows links: Kubernetes and certbot replace a file by turning one. */
static uint64_t stamp_tls_file(uint64_t stamp, const char *location, const char *suffix)
{
    char path[PATH_MAX];
    struct stat status;
    if (!location) return stamp;
    (void)snprintf(path, sizeof path, "%s%s", location, suffix);
    if (stat(path, &status) != 0 || S_ISDIR(status.st_mode)) return stamp;
    int64_t facts[] = {(int64_t)status.st_ino, status.st_size, OS_CHANGED(status).tv_sec, OS_CHANGED(status).tv_nsec};
    return map_hash(stamp, slice_make(facts, sizeof facts));
}

static uint64_t stamp_tls_files(const struct tls_options *options)
{
    static const char *const suffixes[] = {"", TLS_DIRECTORY_KEY, TLS_DIRECTORY_CHAIN};
    uint64_t stamp = stamp_tls_file(0, options->texts[TLS_TRUSTSTORE_LOCATION], "");
    for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) stamp = stamp_tls_file(stamp, options->texts[TLS_KEYSTORE_LOCATION], suffixes[i]);
    return stamp;
}

struct files_look {
    struct lane_job job;
    struct env_tls *tls;
    struct tls_options options;
    uint64_t stamp, update_count;
    bool is_retry;    /* the files are read even if they have not changed */
    SSL_CTX *context; /* NULL: nothing has changed, or see `reason` */
    char reason[TLS_REASON_MAX];
};

static void run_files_look(struct lane_job *job)
{
    struct files_look *look = CONTAINER_OF(job, struct files_look, job);
    uint64_t stamp = stamp_tls_files(&look->options);
    if (stamp != look->stamp || look->is_retry) look->context = build_tls_context(&look->options, NULL, look->reason);
    look->stamp = stamp;
}

static void finish_files_look(struct lane_job *job, bool tells)
{
    struct files_look *look = CONTAINER_OF(job, struct files_look, job);
    struct env_tls *tls = look->tls;
    struct env *env = &tls->io->env;
    bool is_wanted = tells && !tls->is_destroyed;
    if (is_wanted && look->update_count == tls->update_count && (look->stamp != tls->files_stamp || look->context)) {
        tls->files_stamp = look->stamp;
        if (!take_tls_context(tls, look->context, look->reason))
            log_line(env->logger, LOG_ERROR, "tls", "%s keeps its keys and certificates, though their files have changed: %s",
                     tls->options.name, look->reason);
        look->context = NULL;
    }
    if (is_wanted) env_timer_set(env, &tls->look_timer, env->now_us + LOOK_AT_FILES_US);
    openssl()->SSL_CTX_free(look->context);
    tls_options_deinit(&look->options);
    mem_free(look);
    tls_unref(tls);
}

static void on_files_timer(struct env_timer *timer, int64_t)
{
    struct env_tls *tls = CONTAINER_OF(timer, struct env_tls, look_timer);
    struct files_look *look = mem_alloc(sizeof *look);
    look->job = (struct lane_job){.run = run_files_look, .finish = finish_files_look};
    look->tls = tls;
    look->stamp = tls->files_stamp;
    look->update_count = tls->update_count;
    look->is_retry = tls->lacks_truststore;
    tls_options_copy(&look->options, &tls->options);
    tls->references++;
    lane_submit(&tls->io->download_lane, &look->job);
}

/* ---- life ---- */

void tls_options_copy(struct tls_options *to, const struct tls_options *from)
{
    *to = *from;
    to->advertised_host = NULL;
    to->name = mem_strdup(from->name ? from->name : "");
    for (size_t i = 0; i < TLS_TEXT_COUNT; i++) to->texts[i] = from->texts[i] ? mem_strdup(from->texts[i]) : NULL;
}

void tls_options_deinit(struct tls_options *options)
{
    mem_free((void *)(uintptr_t)options->name);
    for (size_t i = 0; i < TLS_TEXT_COUNT; i++) mem_free((void *)(uintptr_t)options->texts[i]);
}

static bool tls_texts_equal(const struct tls_options *a, const struct tls_options *b)
{
    for (size_t i = 0; i < TLS_TEXT_COUNT; i++)
        if (!slice_equal(slice_str(a->texts[i]), slice_str(b->texts[i]))) return false;
    return true;
}

static bool names_same_truststore(const struct tls_options *a, const struct tls_options *b)
{
    return slice_equal(slice_str(a->texts[TLS_TRUSTSTORE_LOCATION]), slice_str(b->texts[TLS_TRUSTSTORE_LOCATION])) &&
           slice_equal(slice_str(a->texts[TLS_TRUSTSTORE_CERTIFICATES]), slice_str(b->texts[TLS_TRUSTSTORE_CERTIFICATES]));
}

static void check_advertised_host(const struct env_tls *tls, const char *host)
{
    const struct openssl *ssl = openssl();
    X509 *own = ssl->SSL_CTX_get0_certificate(tls->context);
    if (!own || !host || !*host || ssl->X509_check_host(own, host, 0, 0, NULL) == 1 || ssl->X509_check_ip_asc(own, host, 0) == 1) return;
    log_line(tls->io->env.logger, LOG_WARN, "tls",
             "%s advertises %s, which its certificate does not name: clients that check the host refuse it. Add it as a subjectAltName",
             tls->options.name, host);
}

static enum err io_tls_create(struct env *env, const struct tls_options *options, struct env_tls **out, char *reason)
{
    uint64_t stamp = stamp_tls_files(options);
    SSL_CTX *context = build_tls_context(options, NULL, reason);
    if (!context) return ERR_TLS;
    struct env_tls *tls = mem_alloc(sizeof *tls);
    *tls = (struct env_tls){
        .io = io_of(env), .references = 1, .context = context, .bio_method = tls_bio_method_create(), .files_stamp = stamp};
    tls_options_copy(&tls->options, options);
    list_init(&tls->shaking);
    list_init(&tls->queued);
    env_timer_init(&tls->crowd_timer, tls_on_crowd_timer);
    env_timer_init(&tls->look_timer, on_files_timer);
    env_timer_set(env, &tls->look_timer, env->now_us + LOOK_AT_FILES_US);
    tell_certificate(tls, "");
    check_advertised_host(tls, options->advertised_host);
    *out = tls;
    return ERR_OK;
}

static enum err try_tls_options(const struct env_tls *tls, const struct tls_options *options, char *reason)
{
    SSL_CTX *context = build_tls_context(options, NULL, reason);
    bool is_good = context && may_replace_context(tls, context, options, reason) && keeps_nodes_connected(tls, context, reason);
    openssl()->SSL_CTX_free(context);
    return is_good ? ERR_OK : ERR_TLS;
}

/* Only a trial can refuse options. Afterwards the operator has been told that they hold, so they are kept even if they cannot be loaded. */
static enum err io_tls_update(struct env_tls *tls, const struct tls_options *options, bool is_trial, char *reason)
{
    if (is_trial) return try_tls_options(tls, options, reason);
    if (!tls->is_behind && tls_texts_equal(options, &tls->options)) return ERR_OK;
    tls->is_behind = true;
    tls->lacks_truststore |= options->client_auth != TLS_CLIENT_AUTH_NONE && !names_same_truststore(options, &tls->options);
    tls_options_deinit(&tls->options);
    tls_options_copy(&tls->options, options);
    tls->files_stamp = stamp_tls_files(options);
    tls->update_count++;
    if (take_tls_context(tls, build_tls_context(options, NULL, reason), reason)) return ERR_OK;
    if (tls->lacks_truststore)
        (void)snprintf(reason + strlen(reason), TLS_REASON_MAX - strlen(reason),
                       ". It refuses all client certificates until it can load the truststore");
    return ERR_TLS;
}

void tls_unref(struct env_tls *tls)
{
    if (--tls->references > 0) return;
    env_timer_clear(&tls->io->env, &tls->crowd_timer);
    openssl()->SSL_CTX_free(tls->context);
    openssl()->BIO_meth_free(tls->bio_method);
    tls_options_deinit(&tls->options);
    mem_free(tls);
}

static void io_tls_destroy(struct env_tls *tls)
{
    tls->is_destroyed = true;
    env_timer_clear(&tls->io->env, &tls->look_timer);
    tls_unref(tls);
}

static bool io_tls_is_encrypted(const struct env_stream *stream) { return io_stream_of(stream)->tls != NULL; }

static const char *io_tls_subject(const struct env_stream *stream)
{
    const struct tls_link *link = io_stream_of(stream)->tls;
    return link && link->phase == TLS_OPEN ? link->subject : NULL;
}

const struct env_tls_ops IO_TLS_OPS = {.create = io_tls_create,
                                       .update = io_tls_update,
                                       .expiry_s = io_tls_expiry_s,
                                       .destroy = io_tls_destroy,
                                       .start = io_tls_start,
                                       .is_encrypted = io_tls_is_encrypted,
                                       .subject = io_tls_subject,
                                       .download = io_download};
