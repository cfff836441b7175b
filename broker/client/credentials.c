#include "broker/client/credentials.h"

#include "broker/client/bearer_token.h"
#include "broker/client/msk_login.h"
#include "broker/client/secret_sources.h"
#include "common/array.h"
#include "common/config/listener_settings.h"
#include "common/config/listeners.h"
#include "common/config/properties.h"
#include "common/io/kerberos.h"
#include "common/map.h"
#include "common/str.h"

#include <ctype.h>
#include <stdlib.h>
#include <time.h>

struct identity {
    struct arena *texts;
    const struct provider_reader *reader;
    struct credentials now;
    struct bearer_source token_source;
    struct msk_login msk;
    int64_t token_renewal_s;
    const char *login_file;
};

static struct arena own_texts = {.cap = SIZE_MAX}; /* lives as long as the process */
static struct identity own = {.texts = &own_texts, .reader = &system_reader};

struct client_settings {
    const char *(*find)(const void *user, const char *name);
    const void *user;
    struct identity *identity;
};

/* Files of kcat, and of the clients for Python, Go and .NET, have librdkafka's names. */
static const struct {
    enum config_key key;
    const char *name;
} LIBRDKAFKA_NAMES[] = {{CONFIG_SSL_TRUSTSTORE_LOCATION, "ssl.ca.location"},
                        {CONFIG_SSL_TRUSTSTORE_CERTIFICATES, "ssl.ca.pem"},
                        {CONFIG_SSL_KEYSTORE_CERTIFICATE_CHAIN, "ssl.certificate.pem"},
                        {CONFIG_SSL_KEYSTORE_KEY, "ssl.key.pem"},
                        {CONFIG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID, "sasl.oauthbearer.client.id"},
                        {CONFIG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET, "sasl.oauthbearer.client.secret"}};

static const char *find_client_text(const struct client_settings *settings, const char *name)
{
    const char *value = settings->find(settings->user, name);
    return value ? arena_text(settings->identity->texts, str_trim(slice_str(value))) : NULL;
}

static const char *find_client_setting(const void *user, enum config_key key)
{
    const char *value = find_client_text(user, config_table[key].name);
    for (size_t i = 0; i < ARRAY_COUNT(LIBRDKAFKA_NAMES) && !value; i++)
        if (LIBRDKAFKA_NAMES[i].key == key) value = find_client_text(user, LIBRDKAFKA_NAMES[i].name);
    return value ? value : config_table[key].default_text;
}

/* In a file with both kinds of names, Java's win. */
static const char *take_client_tls(const struct client_settings *settings, struct tls_options *tls)
{
    static const struct {
        enum tls_text text;
        const char *name;
    } FILES[] = {{TLS_KEYSTORE_CERTIFICATE_CHAIN, "ssl.certificate.location"}, {TLS_KEYSTORE_KEY, "ssl.key.location"}};
    const char *identification = find_client_text(settings, "ssl.endpoint.identification.algorithm");
    tls_options_fill(tls, find_client_setting, settings);
    if (identification && strcmp(identification, "none") == 0) tls->checks_host = false;
    if (slice_equal_str(slice_str(tls->texts[TLS_TRUSTSTORE_LOCATION]), "probe")) tls->texts[TLS_TRUSTSTORE_LOCATION] = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(FILES) && !tls->texts[TLS_KEYSTORE_LOCATION]; i++) {
        const char *path = find_client_text(settings, FILES[i].name);
        struct slice text;
        if (!path || tls->texts[FILES[i].text]) continue;
        const char *wrong = settings->identity->reader->read(path, settings->identity->texts, &text);
        if (wrong) return ARENA_TEXT(settings->identity->texts, "%s=%s: %s", FILES[i].name, path, wrong);
        tls->texts[FILES[i].text] = arena_text(settings->identity->texts, text);
    }
    return NULL;
}

/* librdkafka's names for what Java has in a JAAS entry. */
static const char *take_client_password(const struct client_settings *settings, enum sasl_mechanism mechanism, const char *user)
{
    const char *password = find_client_text(settings, "sasl.password");
    if (mechanism >= SASL_OAUTHBEARER) return "sasl.username needs sasl.mechanism=PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";
    if (!*user || !password || !*password) return "sasl.username and sasl.password must both have a value";
    settings->identity->now.login = (struct sasl_login){.mechanism = mechanism, .user = user, .password = password};
    return crypto_load() ? NULL : CRYPTO_MISSING;
}

static const char *read_client_jaas_file(struct identity *identity, const char *module, struct jaas_entry **entry)
{
    struct slice file;
    const char *wrong = jaas_file_read(identity->texts, &file);
    if (wrong) return wrong;
    wrong = jaas_parse(file, identity->texts, entry);
    if (!wrong) *entry = jaas_merge(*entry, "KafkaClient", module, identity->texts);
    if (!wrong) wrong = jaas_expand(*entry, java_options_of_process(), identity->texts);
    return wrong ? ARENA_TEXT(identity->texts, "the JAAS file of KAFKA_OPTS: %s", wrong) : NULL;
}

/* For the files that a library opens. `path` may be NULL. */
static const char *check_named_file(struct identity *identity, const char *path)
{
    identity->login_file = path;
    const char *wrong = path && identity->reader == &regular_file_reader ? check_regular_file(path) : NULL;
    return wrong ? ARENA_TEXT(identity->texts, "%s cannot be read: %s", path, wrong) : NULL;
}

static const char *renew_bearer_token(struct identity *identity)
{
    struct bearer_token token;
    int64_t now_s = time(NULL);
    if (identity->now.login.mechanism != SASL_OAUTHBEARER || now_s < identity->token_renewal_s) return NULL;
    const char *wrong = identity->now.is_for_msk ? msk_token_fetch(&identity->msk, identity->texts, &token.text, &token.lifetime_s)
                                                 : bearer_token_fetch(&identity->token_source, identity->texts, &token);
    if (wrong) return wrong;
    identity->now.login.password = token.text;
    identity->now.token_expiry_s = now_s + token.lifetime_s;
    identity->token_renewal_s = now_s + token.lifetime_s / 2;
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

static const char *path_of_url(const char *url, struct arena *arena)
{
    const char *rest = url + strlen("file:");
    if (str_begins_with(slice_str(rest), "//")) rest += 2 + strcspn(rest + 2, "/");
    char *path = arena_alloc(arena, strlen(rest) + 1);
    for (char *end = path; *rest; end++) {
        bool is_escape = rest[0] == '%' && isxdigit((uint8_t)rest[1]) && isxdigit((uint8_t)rest[2]);
        *end = (char)(is_escape ? strtol((char[]){rest[1], rest[2], '\0'}, NULL, 16) : *rest);
        rest += is_escape ? 3 : 1;
    }
    return path;
}

static const char *take_bearer_login(const struct client_settings *settings, const struct jaas_entry *entry)
{
    struct identity *identity = settings->identity;
    identity->token_source = (struct bearer_source){
        .url = find_client_setting(settings, CONFIG_SASL_OAUTHBEARER_TOKEN_ENDPOINT_URL),
        .client_id = setting_or_option(settings, CONFIG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_ID, entry, "clientId"),
        .client_secret = setting_or_option(settings, CONFIG_SASL_OAUTHBEARER_CLIENT_CREDENTIALS_CLIENT_SECRET, entry, "clientSecret"),
        .scope = setting_or_option(settings, CONFIG_SASL_OAUTHBEARER_SCOPE, entry, "scope"),
        .encodes_header = strcasecmp(find_client_setting(settings, CONFIG_SASL_OAUTHBEARER_HEADER_URLENCODE), "true") == 0};
    tls_options_fill(&identity->token_source.trust, find_issuer_setting, entry);
    const char **truststore = &identity->token_source.trust.texts[TLS_TRUSTSTORE_LOCATION];
    const char *authorities = find_client_text(settings, "https.ca.location"); /* librdkafka's name */
    if (!*truststore && authorities && !check_regular_file(authorities)) *truststore = authorities;
    const char *client_id = identity->token_source.client_id;
    identity->now.login = (struct sasl_login){.mechanism = SASL_OAUTHBEARER, .user = client_id ? client_id : "the token's subject"};
    identity->token_renewal_s = 0;
    const char *url = identity->token_source.url;
    const char *wrong = check_named_file(identity, str_begins_with(slice_str(url), "file:/") ? path_of_url(url, identity->texts) : NULL);
    return wrong ? wrong : renew_bearer_token(identity);
}

static const char *take_msk_login(const struct client_settings *settings, const char *jaas_text, const char *module)
{
    struct identity *identity = settings->identity;
    struct jaas_entry *entries = NULL;
    const char *wrong = jaas_text ? jaas_parse(slice_str(jaas_text), identity->texts, &entries) : NULL;
    if (wrong) return ARENA_TEXT(identity->texts, "sasl.jaas.config: %s", wrong);
    if (!jaas_text) wrong = read_client_jaas_file(identity, module, &entries);
    identity->now.login = (struct sasl_login){.mechanism = SASL_OAUTHBEARER, .user = "the IAM identity"};
    identity->now.is_for_msk = true;
    identity->token_renewal_s = 0;
    return wrong ? wrong : msk_login_read(entries, identity->texts, &identity->msk);
}

static bool has_msk_handler(const struct client_settings *settings)
{
    return msk_is_handler_class(find_client_text(settings, "sasl.login.callback.handler.class")) ||
           msk_is_handler_class(find_client_text(settings, "sasl.client.callback.handler.class"));
}

static const char *renew_token_for(struct identity *identity, const char *host)
{
    if (identity->now.is_for_msk && !identity->now.login.password && host)
        identity->msk.host = arena_text(identity->texts, slice_str(host));
    return renew_bearer_token(identity);
}

static const char *check_kerberos_library(struct arena *arena)
{
    char reason[KERBEROS_REASON_MAX];
    return IO_KERBEROS_OPS.check(&(struct kerberos_options){0}, reason) ? NULL : ARENA_TEXT(arena, "%s", reason);
}

/* librdkafka's names for what Java has in a Krb5LoginModule. Without a keytab it uses the ticket from kinit. */
static const char *take_client_kerberos(const struct client_settings *settings)
{
    struct identity *identity = settings->identity;
    const char *keytab = find_client_text(settings, "sasl.kerberos.keytab");
    const char *principal = keytab ? find_client_text(settings, "sasl.kerberos.principal") : NULL;
    const char *service = find_client_setting(settings, CONFIG_SASL_KERBEROS_SERVICE_NAME);
    if (keytab && !principal) return "sasl.kerberos.keytab needs sasl.kerberos.principal";
    identity->now.login = (struct sasl_login){SASL_GSSAPI, principal ? principal : "the ticket's owner",
                                              .kerberos = {principal, keytab, .service = service && *service ? service : "kafka"}};
    const char *wrong = check_named_file(identity, keytab);
    return wrong ? wrong : check_kerberos_library(identity->texts);
}

static const char *take_client_login(const struct client_settings *settings)
{
    struct identity *identity = settings->identity;
    const char *name = settings->find(settings->user, "sasl.mechanism"), *text = find_client_setting(settings, CONFIG_SASL_JAAS_CONFIG);
    const char *user = text ? NULL : find_client_text(settings, "sasl.username");
    if (!name) name = settings->find(settings->user, "sasl.mechanisms");
    enum sasl_mechanism mechanism = name ? sasl_mechanism_find(str_trim(slice_str(name))) : SASL_GSSAPI;
    struct jaas_entry *entries = NULL;
    struct dialer dialer = {0};
    if (name && slice_equal_str(str_trim(slice_str(name)), MSK_MECHANISM)) return take_msk_login(settings, text, MSK_LOGIN_MODULE);
    if (mechanism == SASL_OAUTHBEARER && has_msk_handler(settings)) return take_msk_login(settings, text, sasl_login_module(mechanism));
    if (mechanism == SASL_MECHANISM_COUNT)
        return "set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, GSSAPI or " MSK_MECHANISM
               ": this tool has no other";
    if (user && (!name || mechanism < SASL_OAUTHBEARER)) return take_client_password(settings, mechanism, user);
    const char *wrong = text ? jaas_parse(slice_str(text), identity->texts, &entries) : NULL;
    if (wrong) return (const char *)arena_printf(identity->texts, "sasl.jaas.config: %s", wrong).p;
    if (!text) wrong = read_client_jaas_file(identity, sasl_login_module(mechanism), &entries);
    if (!wrong && mechanism == SASL_OAUTHBEARER) return take_bearer_login(settings, entries);
    bool names_kerberos = name ? mechanism == SASL_GSSAPI : find_client_text(settings, "sasl.kerberos.keytab") != NULL;
    if (!wrong && !text && !entries && names_kerberos && identity == &own) return take_client_kerberos(settings);
    if (!wrong && !name && (!entries || jaas_option(entries, "username")))
        return "set sasl.mechanism to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER, or give GSSAPI a Krb5LoginModule";
    const char *service = find_client_setting(settings, CONFIG_SASL_KERBEROS_SERVICE_NAME);
    if (!wrong)
        wrong = mechanism == SASL_GSSAPI ? dialer_set_kerberos(&dialer, entries, service) : dialer_set_login(&dialer, mechanism, entries);
    identity->now.login = dialer.login;
    if (!wrong) wrong = check_named_file(identity, dialer.login.kerberos.keytab);
    return wrong || mechanism != SASL_GSSAPI ? wrong : check_kerberos_library(identity->texts);
}

static const char *take_client_settings(const struct client_settings *settings, const char *owner)
{
    struct credentials *now = &settings->identity->now;
    const char *name = settings->find(settings->user, "security.protocol");
    enum security_protocol protocol = name ? protocol_find(str_trim(slice_str(name))) : PROTOCOL_PLAINTEXT;
    if (protocol == PROTOCOL_COUNT) return "security.protocol takes PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
    if (protocol == PROTOCOL_PLAINTEXT) return NULL;
    *now = (struct credentials){.protocol = protocol_name(protocol), .has_tls = protocol_has_tls(protocol), .tls.name = owner};
    const char *wrong = now->has_tls ? take_client_tls(settings, &now->tls) : NULL;
    return !wrong && protocol_has_sasl(protocol) ? take_client_login(settings) : wrong;
}

const char *credentials_set(const char *(*find)(const void *user, const char *name), const void *user)
{
    return take_client_settings(&(struct client_settings){find, user, &own}, "this tool");
}

const char *credentials_renew(void) { return renew_bearer_token(&own); }
const char *credentials_renew_for(const char *host) { return renew_token_for(&own, host); }
const char *credentials_login_file(void) { return own.login_file; }
const struct credentials *credentials_get(void) { return own.now.protocol ? &own.now : NULL; }

static const char *find_in_link_file(const void *values, const char *name)
{
    const struct slice *value = map_get(values, slice_str(name));
    return value ? (const char *)value->p : NULL;
}

const char *credentials_read_file(const char *path, struct slice folders, const char *host, struct arena *arena, struct credentials *out)
{
    struct identity identity = {.texts = arena, .reader = &regular_file_reader};
    struct properties reader;
    struct slice text;
    if (folders.n > 0) path = providers_resolve_below(identity.reader, folders, path, arena);
    if (!path) return "there is no such file below link.allowed.paths";
    const char *wrong = identity.reader->read(path, arena, &text);
    /* cppcheck-suppress returnDanglingLifetime ; The message is in the arena, not in `text`. */
    if (wrong) return wrong;
    LOCAL_MAP(values, 0);
    properties_begin(&reader, text);
    for (struct property line; properties_next(&reader, arena, &line);) {
        struct slice *value = arena_alloc(arena, sizeof *value);
        *value = slice_str(arena_text(arena, line.value));
        (void)map_remove(&values, line.key);
        map_put(&values, line.key, value);
    }
    MAP_FOR_EACH (&values, struct slice, value)
        if (!wrong) wrong = providers_fill(&(struct providers){identity.reader, find_in_link_file, .user = &values}, arena, value);
    if (!wrong) wrong = take_client_settings(&(struct client_settings){find_in_link_file, &values, &identity}, "a link");
    if (!wrong && identity.now.is_for_msk) wrong = renew_token_for(&identity, host);
    *out = identity.now;
    return wrong;
}
