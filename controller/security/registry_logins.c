#include "controller/security/registry_logins.h"

#include "common/array.h"
#include "common/config/console_door.h"
#include "common/config/listener_settings.h"
#include "common/config/review.h"
#include "common/str.h"
#include "controller/security/security_internal.h"

static bool has_same_password(const struct config *config, struct listener_login login)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    const char *name = login.principal + strlen("User:");
    const char *used = node_security_plain_password(config, login.listener, name, &arena);
    const char *needed = node_security_plain_password(config, REST_LISTENER_NAME, name, &arena);
    return used && needed && secret_equal(slice_str(used), slice_str(needed));
}

static bool has_same_token_rules(const struct config *config, const char *listener)
{
    static const enum config_key KEYS[] = {CONFIG_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL, CONFIG_SASL_OAUTHBEARER_EXPECTED_ISSUER,
                                           CONFIG_SASL_OAUTHBEARER_EXPECTED_AUDIENCE, CONFIG_SASL_OAUTHBEARER_AUDIENCE_CLAIM_NAME,
                                           CONFIG_SASL_OAUTHBEARER_SUB_CLAIM_NAME};
    for (size_t i = 0; i < ARRAY_COUNT(KEYS); i++)
        if (!slice_equal(config_of_listener(config, listener, "OAUTHBEARER", KEYS[i])->text,
                         config_of_listener(config, REST_LISTENER_NAME, "OAUTHBEARER", KEYS[i])->text))
            return false;
    return true;
}

static struct slice registry_setting(const struct config *config, enum config_key key)
{
    return config_of_listener(config, REST_LISTENER_NAME, NULL, key)->text;
}

/* The registry sees the certificate of the console's node, and not the one that the user has shown. */
static bool trusts_same_certificates(const struct node_security *security, const char *listener)
{
    return config_has_same_truststore(security->config, listener, REST_LISTENER_NAME) &&
           !node_security_has_new_truststore(security, REST_LISTENER_NAME);
}

bool registry_takes_login(const struct node_security *security, enum security_protocol of_registry, struct listener_login login)
{
    const struct config *config = security->config;
    if (!protocol_has_sasl(of_registry))
        return !protocol_has_tls(of_registry) || slice_equal_str(registry_setting(config, CONFIG_SSL_CLIENT_AUTH), "none") ||
               (!*login.mechanism && trusts_same_certificates(security, login.listener));
    if (protocol_has_tls(of_registry) && config_requires_certificate(config, REST_LISTENER_NAME) &&
        config_requires_certificate(config, login.listener) && !trusts_same_certificates(security, login.listener))
        return false;
    if (!str_list_has(registry_setting(config, CONFIG_SASL_ENABLED_MECHANISMS), slice_str(login.mechanism))) return false;
    enum sasl_mechanism mechanism = sasl_mechanism_find(slice_str(login.mechanism));
    if (mechanism == SASL_PLAIN) return has_same_password(config, login);
    if (mechanism == SASL_OAUTHBEARER) return has_same_token_rules(config, login.listener);
    return scram_is_mechanism(mechanism); /* its users are the cluster's */
}
