#include "broker/client/credentials.h"

#include "broker/client/bearer_token.h"
#include "broker/client/secret_sources.h"
#include "common/config/listener_settings.h"
#include "common/config/listeners.h"
#include "common/io/kerberos.h"
#include "common/str.h"

#include <time.h>

static struct credentials current;
static struct bearer_source token_source;
static int64_t token_renewal_s;
static struct arena texts; /* lives as long as the process */

struct client_settings {
    const char *(*find)(const void *user, const char *name);
    const void *user;
};

static const char *find_client_setting(const void *user, enum config_key key)
{
    const struct client_settings *settings = user;
    const char *value = settings->find(settings->user, config_table[key].name);
    return value ? (const char *)arena_printf(&texts, "%.*s", SLICE_ARG(str_trim(slice_str(value)))).p : config_table[key].default_text;
}

static const char *read_client_jaas_file(enum sasl_mechanism mechanism, struct jaas_entry **entry)
{
    struct slice file;
    const char *wrong = jaas_file_read(&texts, &file);
    if (wrong) return wrong;
    wrong = jaas_parse(file, &texts, entry);
    if (!wrong) *entry = jaas_merge(*entry, "KafkaClient", sasl_login_module(mechanism), &texts);
    if (!wrong) wrong = jaas_expand(*entry, java_options_of_process(), &texts);
    return wrong ? ARENA_TEXT(&texts, "the JAAS file of KAFKA_OPTS: %s", wrong) : NULL;
}

const char *credentials_renew(void)
{
    struct bearer_token token;
    int64_t now_s = time(NULL);
    if (current.login.mechanism != SASL_OAUTHBEARER || now_s < token_renewal_s) return NULL;
    const char *wrong = bearer_token_fetch(&token_source, &texts, &token);
    if (wrong) return wrong;
    current.login.password = token.text;
    current.token_expiry_s = now_s + token.lifetime_s;
    token_renewal_s = now_s + token.lifetime_s / 2;
    return NULL;
}

static const char *find_issuer_setting(const void *entry, enum config_key key) { return jaas_option(entry, config_table[key].name); }

/* Before Kafka 4.1 these were options of the JAAS entry. */
static const char *setting_or_option(const struct client_settings *settings, enum config_key key, const struct jaas_entry *entry,
                                     const char *option)
{
    const char *value = find_client_setting(settings, key);
    return value ? value : jaas_option(entry, option);
}

static const char *take_bearer_login(const struct client_settings *settings, const struct jaas_entry *entry)
{
    token_source = (struct bearer_source){
        .url = find_client_setting(settings, CONFIG_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL),
        .client_id = setting_or_option(settings, CONFIG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID, entry, "clientId"),
        .client_secret = setting_or_option(settings, CONFIG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET, entry, "clientSecret"),
        .scope = setting_or_option(settings, CONFIG_SASL_OAUTHBEARER_SCOPE, entry, "scope"),
        .encodes_header = strcasecmp(find_client_setting(settings, CONFIG_SASL_OAUTHBEARER_HEADER_URLENCODE), "true") == 0};
    tls_options_fill(&token_source.trust, find_issuer_setting, entry);
    current.login =
        (struct sasl_login){.mechanism = SASL_OAUTHBEARER, .user = token_source.client_id ? token_source.client_id : "the token's subject"};
    token_renewal_s = 0;
    return credentials_renew();
}

static const char *check_kerberos_library(void)
{
    char reason[KERBEROS_REASON_MAX];
    return IO_KERBEROS_OPS.check(&(struct kerberos_options){0}, reason) ? NULL : ARENA_TEXT(&texts, "%s", reason);
}

static const char *take_client_login(const struct client_settings *settings)
{
    const char *name = settings->find(settings->user, "sasl.mechanism"), *text = find_client_setting(settings, CONFIG_SASL_JAAS_CONFIG);
    enum sasl_mechanism mechanism = name ? sasl_mechanism_find(str_trim(slice_str(name))) : SASL_GSSAPI;
    struct jaas_entry *entries = NULL;
    struct dialer dialer = {0};
    if (mechanism == SASL_MECHANISM_COUNT)
        return "set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI: this tool has no other";
    const char *wrong = text ? jaas_parse(slice_str(text), &texts, &entries) : NULL;
    if (wrong) return (const char *)arena_printf(&texts, "sasl.jaas.config: %s", wrong).p;
    if (!text) wrong = read_client_jaas_file(mechanism, &entries);
    if (!wrong && mechanism == SASL_OAUTHBEARER) return take_bearer_login(settings, entries);
    if (!wrong && !name && (!entries || jaas_option(entries, "username")))
        return "set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER, or give GSSAPI a Krb5LoginModule";
    const char *service = find_client_setting(settings, CONFIG_SASL_KERBEROS_SERVICE_NAME);
    if (!wrong)
        wrong = mechanism == SASL_GSSAPI ? dialer_set_kerberos(&dialer, entries, service) : dialer_set_login(&dialer, mechanism, entries);
    current.login = dialer.login;
    return wrong || mechanism != SASL_GSSAPI ? wrong : check_kerberos_library();
}

const char *credentials_set(const char *(*find)(const void *user, const char *name), const void *user)
{
    struct client_settings settings = {find, user};
    const char *name = find(user, "security.protocol");
    enum security_protocol protocol = name ? protocol_find(str_trim(slice_str(name))) : PROTOCOL_PLAINTEXT;
    if (protocol == PROTOCOL_COUNT) return "security.protocol takes PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
    if (protocol == PROTOCOL_PLAINTEXT) return NULL;
    if (!current.protocol) arena_init(&texts, SIZE_MAX);
    current = (struct credentials){.protocol = protocol_name(protocol), .has_tls = protocol_has_tls(protocol), .tls.name = "this tool"};
    tls_options_fill(&current.tls, find_client_setting, &settings);
    return protocol_has_sasl(protocol) ? take_client_login(&settings) : NULL;
}

const struct credentials *credentials_get(void) { return current.protocol ? &current : NULL; }
