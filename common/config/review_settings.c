/* Settings that bear on access, safety or results, and that a node cannot obey. See review.h and docs/operate/upgrade.md. */
#include "common/array.h"
#include "common/config/console_door.h"
#include "common/config/listener_settings.h"
#include "common/config/review.h"
#include "common/str.h"

#define NO_CLASSES "Java classes cannot be loaded, so "
#define REMOVE_IT  "remove the setting"
#define USE_ACLS   "remove the setting, and limit by ACLs who may create and change topics"
#define ASSIGNORS  "org.apache.kafka.coordinator.group.assignor."
#define OAUTH      "org.apache.kafka.common.security.oauthbearer."

static const struct unobeyed_setting {
    enum config_key key;
    const char *harmless; /* values beside the default that ask for what the node does anyway */
    const char *consequence, *advice;
} UNOBEYED[] = {
    {CONFIG_CREATE_TOPIC_POLICY_CLASS_NAME, "", NO_CLASSES "nothing enforces this policy", USE_ACLS},
    {CONFIG_ALTER_CONFIG_POLICY_CLASS_NAME, "", NO_CLASSES "nothing enforces this policy", USE_ACLS},
    {CONFIG_CLIENT_QUOTA_CALLBACK_CLASS, "", NO_CLASSES "its quotas do not hold", "remove the setting, and set quotas with skiff configs"},
    {CONFIG_PRINCIPAL_BUILDER_CLASS, "", NO_CLASSES "clients get other principals", REMOVE_IT},
    {CONFIG_SECURITY_PROVIDERS, "", NO_CLASSES "all cryptography is OpenSSL's", REMOVE_IT},
    {CONFIG_SSL_PROVIDER, "SunJSSE", "all cryptography is OpenSSL's", REMOVE_IT},
    {CONFIG_SSL_TRUSTMANAGER_ALGORITHM, "SunX509,SunPKIX,X509,X.509", "certificates are checked by PKIX alone", REMOVE_IT},
    {CONFIG_SSL_KEYMANAGER_ALGORITHM, "PKIX,NewSunX509", "keys come from the keystore alone", REMOVE_IT},
    {CONFIG_SASL_LOGIN_CLASS, "org.apache.kafka.common.security.authenticator.DefaultLogin",
     NO_CLASSES "the node logs in by its JAAS entry", REMOVE_IT},
    {CONFIG_SASL_LOGIN_CALLBACK_HANDLER_CLASS, OAUTH "OAuthBearerLoginCallbackHandler," OAUTH "secured.OAuthBearerLoginCallbackHandler",
     NO_CLASSES "the node logs in by its JAAS entry", REMOVE_IT},
    {CONFIG_SASL_CLIENT_CALLBACK_HANDLER_CLASS, "", NO_CLASSES "the node logs in by its JAAS entry", REMOVE_IT},
    {CONFIG_TRANSACTION_TWO_PHASE_COMMIT_ENABLE, "", "two-phase commit is not served, so every transaction has a timeout", REMOVE_IT},
    {CONFIG_GROUP_CONSUMER_ASSIGNORS, ASSIGNORS "UniformAssignor," ASSIGNORS "RangeAssignor", NO_CLASSES "members get other partitions",
     "name only uniform and range"},
    {CONFIG_GROUP_SHARE_ASSIGNORS, ASSIGNORS "SimpleAssignor", NO_CLASSES "members get other partitions", REMOVE_IT},
    {CONFIG_GROUP_SHARE_PERSISTER_CLASS_NAME, "", NO_CLASSES "share groups keep their state in __share_group_state", REMOVE_IT},
};

void config_add_finding(struct config *config, enum config_finding_kind kind, const char *text, const char *advice)
{
    struct config_finding *finding = arena_alloc(&config->arena, sizeof *finding);
    *finding = (struct config_finding){config->findings, kind, text, advice};
    config->findings = finding;
}

/* In any letter case. Items may have a colon and more behind the name. */
static bool lists_name(struct slice list, struct slice name)
{
    for (struct slice item, each; str_split(&list, ',', &item);)
        if (str_split(&item, ':', &each) && listener_names_equal(str_trim(each), name)) return true;
    return false;
}

static bool is_harmless(const struct unobeyed_setting *rule, struct slice values)
{
    struct slice defaults = slice_str(config_table[rule->key].default_text);
    for (struct slice value; values.n > 0 && str_split(&values, ',', &value);)
        if (!lists_name(defaults, value) && !lists_name(slice_str(rule->harmless), value)) return false;
    return true;
}

static void review_value(struct config *config, enum config_key key, struct slice name, const struct config_value *value)
{
    for (const struct unobeyed_setting *rule = UNOBEYED; rule < UNOBEYED + ARRAY_COUNT(UNOBEYED); rule++) {
        if (rule->key != key || is_harmless(rule, value->text)) continue;
        const char *shown = value->is_provided ? "(hidden)" : (const char *)value->text.p;
        config_add_finding(config, CONFIG_IGNORED, ARENA_TEXT(&config->arena, "%.*s=%.200s: %s", SLICE_ARG(name), shown, rule->consequence),
                           rule->advice);
    }
}

/* ---- settings of one listener ---- */

/* Nodes often share one config, so the listeners of others count. A protocol's name does not count for a broker: most maps list all four,
 * and people mistake it for the listener's name. */
static bool is_known_listener(const struct config *config, const struct listeners *listeners, struct slice name)
{
    if (listeners_find(listeners, name) || lists_name(SLICE_LITERAL(HTTPS_LISTENER_NAME "," REST_LISTENER_NAME), name) ||
        (config_has_own_console_port(config) && listener_names_equal(SLICE_LITERAL(CONSOLE_LISTENER_NAME), name)) ||
        lists_name(config->values[CONFIG_CONTROLLER_LISTENER_NAMES].text, name) ||
        listener_names_equal(slice_str(listeners->of_brokers.name), name))
        return true;
    if (protocol_find(name) < PROTOCOL_COUNT) return !config_has_role(config, "broker");
    return lists_name(config->values[CONFIG_LISTENER_SECURITY_PROTOCOL_MAP].text, name);
}

/* Whether a demand for certificates may have been meant for a listener that now lacks it. */
static bool has_tls_without_certificates(const struct config *config, const struct listeners *listeners)
{
    for (const struct listener_config *each = listeners->items; each < listeners->items + listeners->count; each++) {
        bool has_common = each->protocol == PROTOCOL_SSL &&
                          slice_equal_str(config_of_listener(config, each->name, NULL, CONFIG_SSL_CLIENT_AUTH)->text, "required");
        if (protocol_has_tls(each->protocol) && !has_common && !config_requires_certificate(config, each->name)) return true;
    }
    struct http_port_config console = config_console_port(config), monitoring = config_monitoring_port(config);
    return (console.has_tls && !console.requires_certificate) || (monitoring.has_tls && !monitoring.requires_certificate);
}

/* PROTOCOL_COUNT: this node does not listen there. */
static enum security_protocol protocol_of_port(const struct config *config, const struct listeners *listeners, struct slice name)
{
    const struct listener_config *listener = listeners_find(listeners, name);
    if (listener) return listener->protocol;
    bool has_registry = config->values[CONFIG_SCHEMA_REGISTRY_LISTENER].text.n > 0 && config_has_role(config, "broker");
    return has_registry && listener_names_equal(name, SLICE_LITERAL(REST_LISTENER_NAME)) ? config_registry_protocol(config, listeners)
                                                                                         : PROTOCOL_COUNT;
}

static void review_listener_setting(struct config *config, const struct listeners *listeners, const struct listener_setting *setting)
{
    const struct listener_key *parts = &setting->parts;
    const char *name = (const char *)setting->name.p;
    bool is_demand = parts->key == CONFIG_SSL_CLIENT_AUTH && slice_equal_str(setting->value.text, "required");
    enum security_protocol protocol = protocol_of_port(config, listeners, parts->listener);
    bool is_known = is_known_listener(config, listeners, parts->listener);
    bool may_be_missed = !is_known && is_demand && has_tls_without_certificates(config, listeners);
    /* Operators such as Strimzi give a controller the settings of the brokers' listeners, and do not name those listeners anywhere else. */
    if (!is_known && !may_be_missed && !config_has_role(config, "broker")) return;
    if (!is_known)
        config_add_finding(config, may_be_missed ? CONFIG_LETS_STRANGERS_IN : CONFIG_IGNORED,
                           ARENA_TEXT(&config->arena, "%s: there is no listener %.*s", name, SLICE_ARG(parts->listener)),
                           "write a name from the setting listeners, or remove the line");
    else if (parts->mechanism.n > 0 && !lists_name(SLICE_LITERAL("PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER,GSSAPI"), parts->mechanism))
        config_add_finding(config, CONFIG_IGNORED,
                           ARENA_TEXT(&config->arena, "%s: there is no SASL mechanism %.*s", name, SLICE_ARG(parts->mechanism)),
                           "write plain, scram-sha-256, scram-sha-512 or oauthbearer");
    else if (is_demand && protocol < PROTOCOL_COUNT && !protocol_has_tls(protocol))
        config_add_finding(config, protocol == PROTOCOL_PLAINTEXT ? CONFIG_LETS_STRANGERS_IN : CONFIG_IGNORED,
                           ARENA_TEXT(&config->arena, "%s=required: this listener has no TLS, so nobody is asked for a certificate", name),
                           "give it the protocol SSL or SASL_SSL, or remove the line");
    review_value(config, parts->key, setting->name, &setting->value);
}

/* A line that is no setting of a listener. */
static void review_other_line(struct config *config, const struct config_line *line)
{
    if (!str_begins_with(slice_str(line->name), "listener.name.")) return;
    const char *tail = strstr(line->name, ".ssl.client.auth");
    if (tail && strcmp(line->value, "required") == 0)
        config_add_finding(config, CONFIG_LETS_STRANGERS_IN, ARENA_TEXT(&config->arena, "%s: there is no such setting", line->name),
                           "write listener.name.LISTENER.ssl.client.auth");
}

/* Kafka has no setting for this, so its users turn on the check of Java itself. */
static void review_revocation(struct config *config, const struct listeners *listeners)
{
    static const char OPTION[] = "-Dcom.sun.net.ssl.checkRevocation=true";
    bool has_tls = false;
    for (size_t i = 0; i < listeners->count; i++) has_tls |= protocol_has_tls(listeners->items[i].protocol);
    if (!has_tls || config->java_options.n == 0 || !strstr(ARENA_TEXT(&config->arena, "%.*s", SLICE_ARG(config->java_options)), OPTION))
        return;
    config_add_finding(
        config, CONFIG_IGNORED,
        ARENA_TEXT(&config->arena, "%s in KAFKA_OPTS: there is no check by CRL or OCSP, so revoked certificates get in", OPTION),
        "deny their principals with ACLs, and remove the option");
}

void config_review_settings(struct config *config, const struct listeners *listeners)
{
    struct providers providers = config_providers(config);
    const char *wrong = providers_check_classes(&providers, &config->arena);
    if (wrong) config_add_finding(config, CONFIG_IGNORED, wrong, "or remove the provider");
    if (config_flag(config, CONFIG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE) && config->values[CONFIG_REMOTE_LOG_STORAGE_URL].text.n == 0 &&
        config_has_role(config, "broker"))
        config_add_finding(config, CONFIG_IGNORED, "remote.log.storage.system.enable=true has no effect without remote.log.storage.url",
                           "Kafka's plugins cannot be loaded: see docs/operate/tiered-storage.md");
    for (enum config_key key = 0; key < CONFIG_COUNT; key++)
        if (config_is_set(config, key)) review_value(config, key, slice_str(config_table[key].name), &config->values[key]);
    for (const struct listener_setting *each = config->listener_settings; each; each = each->next)
        review_listener_setting(config, listeners, each);
    for (const struct config_line *line = config->other_lines; line; line = line->next) review_other_line(config, line);
    review_revocation(config, listeners);
}
