#include "broker/client/credentials.h"

#include "broker/client/secret_sources.h"
#include "common/config/listener_settings.h"
#include "common/config/listeners.h"
#include "common/str.h"

static struct credentials current;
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

static const char *take_client_login(const struct client_settings *settings)
{
    const char *name = settings->find(settings->user, "sasl.mechanism"), *text = find_client_setting(settings, CONFIG_SASL_JAAS_CONFIG);
    enum sasl_mechanism mechanism = name ? sasl_mechanism_find(str_trim(slice_str(name))) : SASL_MECHANISM_COUNT;
    struct jaas_entry *entries = NULL;
    struct dialer dialer = {0};
    if (mechanism >= SASL_OAUTHBEARER) return "set sasl.mechanism to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512: this tool has no other";
    const char *wrong = text ? jaas_parse(slice_str(text), &texts, &entries) : NULL;
    if (wrong) return (const char *)arena_printf(&texts, "sasl.jaas.config: %s", wrong).p;
    if (!text) wrong = read_client_jaas_file(mechanism, &entries);
    if (!wrong) wrong = dialer_set_login(&dialer, mechanism, entries);
    current.login = dialer.login;
    return wrong;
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
