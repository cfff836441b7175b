/* The SASL of a listener, and of the logins at it: which mechanisms it has, and where their users come from. */
#include "common/array.h"
#include "common/config/listener_settings.h"
#include "common/jansson_library.h"
#include "common/str.h"
#include "controller/metadata/tokens.h"
#include "controller/security/security_internal.h"
#include "proto/pb.h"

#define KAFKA_JWT_HANDLER   "OAuthBearerValidatorCallbackHandler"
#define KAFKA_JWT_VALIDATOR "org.apache.kafka.common.security.oauthbearer."
#define WITHOUT_AUD         ". If they have no aud, also set sasl.oauthbearer.audience.claim.name, for example to client_id"

/* ---- JAAS ---- */

/* As in Kafka: the setting, else the listener's section of the JAAS file, else the section for all. */
const char *listener_sasl_read_jaas(const struct config *config, const char *listener, enum sasl_mechanism mechanism, struct arena *arena,
                                    const struct jaas_entry **entry)
{
    struct slice setting = config_of_listener(config, listener, sasl_mechanism_name(mechanism), CONFIG_SASL_JAAS_CONFIG)->text;
    const char *module = sasl_login_module(mechanism);
    struct jaas_entry *entries = NULL;
    const char *wrong = jaas_parse(setting.n ? setting : config->jaas_file, arena, &entries);
    const char *section = setting.n ? "" : ARENA_TEXT(arena, "%s.KafkaServer", listener);
    *entry = entries = jaas_merge(entries, jaas_has_section(entries, section) ? section : "KafkaServer", module, arena);
    if (!wrong && setting.n == 0) wrong = jaas_expand(entries, config->java_options, arena);
    return wrong ? ARENA_TEXT(arena, "%s: %s", setting.n ? "sasl.jaas.config" : "the JAAS file of KAFKA_OPTS", wrong) : NULL;
}

const char *node_security_plain_password(const struct config *config, const char *listener, const char *user, struct arena *arena)
{
    const struct jaas_entry *entry = NULL;
    if (listener_sasl_read_jaas(config, listener, SASL_PLAIN, arena, &entry)) return NULL;
    return jaas_option(entry, ARENA_TEXT(arena, "user_%s", user));
}

static bool find_listener_jaas(struct node_security *security, const char *listener, enum sasl_mechanism mechanism,
                               const struct jaas_entry **entry)
{
    const char *wrong = listener_sasl_read_jaas(security->config, listener, mechanism, &security->arena, entry);
    return !wrong || security_refuse(security, listener, "%s", wrong);
}

static struct slice kerberos_setting(const struct node_security *security, const char *listener, enum config_key key)
{
    return config_of_listener(security->config, listener, "GSSAPI", key)->text;
}

static const char *check_kerberos_keys(struct node_security *security, const struct kerberos_options *options)
{
    char reason[KERBEROS_REASON_MAX];
    return env_kerberos(security->env)->check(options, reason) ? NULL : ARENA_TEXT(&security->arena, "%s", reason);
}

bool listener_sasl_set_login(struct node_security *security, const char *listener, enum config_key key, struct dialer *dialer)
{
    struct slice name = config_of_listener(security->config, listener, NULL, key)->text;
    enum sasl_mechanism mechanism = sasl_mechanism_find(name);
    const struct jaas_entry *entry = NULL;
    if (mechanism < SASL_MECHANISM_COUNT && !find_listener_jaas(security, listener, mechanism, &entry)) return false;
    const char *service = (const char *)kerberos_setting(security, listener, CONFIG_SASL_KERBEROS_SERVICE_NAME).p;
    const char *wrong = mechanism == SASL_GSSAPI ? dialer_set_kerberos(dialer, entry, service) : dialer_set_login(dialer, mechanism, entry);
    if (!wrong && mechanism == SASL_GSSAPI) wrong = check_kerberos_keys(security, &dialer->login.kerberos);
    return !wrong || security_refuse(security, listener, "this node cannot log in there with %s=%.*s: %s", config_table[key].name,
                                     SLICE_ARG(name), wrong);
}

/* ---- SCRAM ---- */

/* The users of SCRAM are in the metadata, on which nodes agree only after they have logged in at each other. */
static bool stands_in_for_stored(const struct guarded_listener *listener, enum scram_mechanism mechanism, struct slice name)
{
    const struct node_security *security = listener->security;
    const struct sasl_login *own = listener->own_login;
    if (!own || (int)own->mechanism != (int)mechanism || !slice_equal_str(name, own->user)) return false;
    return !security->authorizer.is_loaded || !image_scram_user(security->image, (int)mechanism, name);
}

static enum sasl_verdict find_stored_account(void *user, enum scram_mechanism mechanism, struct slice name, bool is_token,
                                             struct scram_account *account)
{
    const struct guarded_listener *listener = user;
    const struct node_security *security = listener->security;
    if (!is_token && stands_in_for_stored(listener, mechanism, name)) {
        *account = listener->own_account;
        return SASL_ACCEPTED;
    }
    const struct image *image = security->authorizer.is_loaded ? security->image : security->authorizer.recalled;
    if (!security->authorizer.is_loaded && (!image || is_token || !image_scram_user(image, (int)mechanism, name))) return SASL_UNDECIDED;
    const Skiff__TokenRecord *token = is_token ? token_find(security->image, security->config, name) : NULL;
    const Skiff__ScramRecord *found = token      ? token->credentials[mechanism - 1]
                                      : is_token ? NULL
                                                 : image_scram_user(image, (int)mechanism, name);
    if (found) {
        *account = (struct scram_account){found->iterations,           pb_slice(found->salt),       pb_slice(found->stored_key),
                                          pb_slice(found->server_key), token ? token->owner : NULL, token ? token->expiry_ms : 0};
        return SASL_ACCEPTED;
    }
    uint32_t at = 0;
    const Skiff__ScramRecord *first = map_next(&security->image->scram_users[mechanism - 1], &at);
    if (first) account->server_key = pb_slice(first->server_key);
    return SASL_REFUSED;
}

/* ---- OAUTHBEARER ---- */

static bool renew_listener_keys(void *user) { return issuer_keys_hurry(&((struct guarded_listener *)user)->issuer); }

static const struct config_value *bearer_setting(const struct guarded_listener *listener, enum config_key key)
{
    return config_of_listener(listener->security->config, listener->name, "OAUTHBEARER", key);
}

static const char *find_jaas_setting(const void *entry, enum config_key key) { return jaas_option(entry, config_table[key].name); }

static bool has_text_prefix(const char *text, const char *prefix) { return strncmp(text, prefix, strlen(prefix)) == 0; }

/* Kafka's default takes tokens that nobody has signed, or that were meant for somebody else (CVE-2026-33557). There is no such way here. */
static bool check_bearer_settings(struct guarded_listener *listener)
{
    static const enum config_key needed[] = {CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL, CONFIG_SASL_OAUTHBEARER_EXPECTED_ISSUER,
                                             CONFIG_SASL_OAUTHBEARER_EXPECTED_AUDIENCE};
    struct node_security *security = listener->security;
    for (size_t i = 0; i < ARRAY_COUNT(needed); i++)
        if (bearer_setting(listener, needed[i])->text.n == 0)
            return security_refuse(security, listener->name, "OAUTHBEARER needs %s: tokens are never taken unchecked%s",
                                   config_table[needed[i]].name, needed[i] == CONFIG_SASL_OAUTHBEARER_EXPECTED_AUDIENCE ? WITHOUT_AUD : "");
    const char *url = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL)->text.p;
    if (!has_text_prefix(url, "https://") && !has_text_prefix(url, "http://") && !has_text_prefix(url, "file:/"))
        return security_refuse(security, listener->name, "sasl.oauthbearer.jwks.endpoint.url must begin with https://, http:// or file:/");
    if (has_text_prefix(url, "http://"))
        log_line(env_logger(security->env), LOG_WARN, "config",
                 "sasl.oauthbearer.jwks.endpoint.url has no TLS: whoever can answer in its place can log in as anybody");
    const char *validator = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS)->text.p;
    if (!has_text_prefix(validator, KAFKA_JWT_VALIDATOR))
        return security_check_class(security, listener->name, "OAUTHBEARER", CONFIG_SASL_OAUTHBEARER_JWT_VALIDATOR_CLASS, NULL);
    return jansson() || security_refuse(security, listener->name, JANSSON_MISSING);
}

static bool open_bearer(struct guarded_listener *listener, const struct jaas_entry *entry)
{
    if (!check_bearer_settings(listener)) return false;
    listener->sasl.jwt =
        (struct jwt_rules){.issuer = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_EXPECTED_ISSUER)->text.p,
                           .audiences = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_EXPECTED_AUDIENCE)->text.p,
                           .audience_claim = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_AUDIENCE_CLAIM_NAME)->text.p,
                           .subject_claim = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_SUB_CLAIM_NAME)->text.p,
                           .clock_skew_s = bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_CLOCK_SKEW_SECONDS)->number};
    listener->issuer = (struct issuer_keys){
        .env = listener->security->env,
        .download = {.url = (const char *)bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL)->text.p},
        .rules = &listener->sasl.jwt,
        .refresh_ms = bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_REFRESH_MS)->number,
        .backoff_ms = bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MS)->number,
        .backoff_max_ms = bearer_setting(listener, CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_RETRY_BACKOFF_MAX_MS)->number};
    tls_options_fill(&listener->issuer.download.trust, find_jaas_setting, entry);
    issuer_keys_start(&listener->issuer);
    return true;
}

/* ---- GSSAPI ---- */

static bool open_kerberos(struct guarded_listener *listener, const struct jaas_entry *entry)
{
    struct node_security *security = listener->security;
    char reason[SETTING_REASON_MAX];
    const char *service = (const char *)kerberos_setting(security, listener->name, CONFIG_SASL_KERBEROS_SERVICE_NAME).p;
    const char *wrong = sasl_kerberos_options(entry, service, true, &listener->sasl.kerberos);
    if (!wrong) wrong = check_kerberos_keys(security, &listener->sasl.kerberos);
    if (wrong) return security_refuse(security, listener->name, "%s", wrong);
    listener->sasl.kerberos_names =
        kerberos_rules_create(kerberos_setting(security, listener->name, CONFIG_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES), reason);
    return listener->sasl.kerberos_names || security_refuse(security, listener->name, "%s", reason);
}

/* ---- all ---- */

static bool open_mechanism(struct guarded_listener *listener, enum sasl_mechanism mechanism)
{
    struct node_security *security = listener->security;
    const char *name = sasl_mechanism_name(mechanism);
    const struct jaas_entry *entry = NULL;
    if (!find_listener_jaas(security, listener->name, mechanism, &entry) ||
        !security_check_class(security, listener->name, name, CONFIG_SASL_SERVER_CALLBACK_HANDLER_CLASS,
                              mechanism == SASL_OAUTHBEARER ? KAFKA_JWT_HANDLER : NULL))
        return false;
    listener->sasl.is_enabled[mechanism] = true;
    listener->gate.session_ms[mechanism] =
        config_of_listener(security->config, listener->name, name, CONFIG_CONNECTIONS_MAX_REAUTH_MS)->number;
    if (mechanism == SASL_OAUTHBEARER) return open_bearer(listener, entry);
    if (mechanism == SASL_GSSAPI) return open_kerberos(listener, entry);
    if (mechanism != SASL_PLAIN) return true;
    listener->sasl.plain = entry;
    return entry ||
           security_refuse(security, listener->name,
                           "PLAIN has no users: set listener.name.%s.plain.sasl.jaas.config=org.apache.kafka.common.security.plain."
                           "PlainLoginModule required user_NAME=\"PASSWORD\";",
                           listener->name);
}

/* Releases without Kerberos started with a warning if the listener had another mechanism. Such a config still starts. */
static bool open_kerberos_beside_others(struct guarded_listener *listener)
{
    listener->sasl.is_enabled[SASL_GSSAPI] = open_mechanism(listener, SASL_GSSAPI);
    if (!listener->sasl.is_enabled[SASL_GSSAPI])
        log_line(env_logger(listener->security->env), LOG_WARN, "config", "GSSAPI is left out: %s", listener->security->reason);
    return true;
}

bool listener_sasl_open(struct guarded_listener *listener)
{
    struct node_security *security = listener->security;
    const struct config *config = security->config;
    struct gate *gate = &listener->gate;
    bool has_one = false, has_kerberos = false;
    if (!crypto_load()) return security_refuse(security, listener->name, CRYPTO_MISSING);
    listener->sasl = (struct sasl_rules){.renew_keys = renew_listener_keys, .find_account = find_stored_account, .user = listener};
    gate->sasl = &listener->sasl;
    gate->failure_delay_ms = config_of_listener(config, listener->name, NULL, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS)->number;
    gate->stranger_frame_bytes_max = (int32_t)config_of_listener(config, listener->name, NULL, CONFIG_SASL_SERVER_MAX_RECEIVE_SIZE)->number;
    if (gate->stranger_frame_bytes_max < STRANGER_FRAME_MIN) gate->stranger_frame_bytes_max = STRANGER_FRAME_MIN;
    for (struct slice rest = config_of_listener(config, listener->name, NULL, CONFIG_SASL_ENABLED_MECHANISMS)->text, name;
         rest.n > 0 && str_split(&rest, ',', &name);) {
        enum sasl_mechanism mechanism = sasl_mechanism_find(name);
        has_kerberos |= mechanism == SASL_GSSAPI;
        if (mechanism == SASL_GSSAPI) continue;
        if (mechanism == SASL_MECHANISM_COUNT)
            log_line(env_logger(security->env), LOG_WARN, "config", "listener %s: there is no SASL mechanism %.*s here", listener->name,
                     SLICE_ARG(name));
        else if (!listener->sasl.is_enabled[mechanism] && !open_mechanism(listener, mechanism))
            return false;
        has_one |= mechanism < SASL_MECHANISM_COUNT;
    }
    if (has_kerberos) return has_one ? open_kerberos_beside_others(listener) : open_mechanism(listener, SASL_GSSAPI);
    return has_one || security_refuse(security, listener->name,
                                      "set sasl.enabled.mechanisms to some of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and GSSAPI");
}
