/* The parts of GSSAPI that need no library: its options, and the name of the user. */
#include "common/mem.h"
#include "common/str.h"
#include "proto/auth/sasl.h"

#include <strings.h>

static bool is_jaas_true(const struct jaas_entry *entry, const char *name)
{
    const char *value = jaas_option(entry, name);
    return value && strcasecmp(value, "true") == 0;
}

/* Java also takes a URL, or the prefix of MIT's tools. */
static const char *keytab_path_of(const struct jaas_entry *entry)
{
    const char *name = is_jaas_true(entry, "useKeyTab") ? jaas_option(entry, "keyTab") : NULL;
    return name && strncasecmp(name, "file:", strlen("file:")) == 0 ? name + strlen("file:") : name;
}

const char *sasl_kerberos_options(const struct jaas_entry *entry, const char *service, bool is_server, struct kerberos_options *options)
{
    const char *own_service = jaas_option(entry, "serviceName");
    if (service && !*service) service = NULL;
    *options = (struct kerberos_options){.principal = jaas_option(entry, "principal"),
                                         .keytab = keytab_path_of(entry),
                                         .ticket_cache = jaas_option(entry, "ticketCache"),
                                         .service = own_service ? own_service : service};
    if (!entry || !slice_equal_str(entry->module, sasl_login_module(SASL_GSSAPI)))
        return "GSSAPI, the default mechanism, needs a Krb5LoginModule in sasl.jaas.config. Or choose another one, such as PLAIN";
    if (options->keytab ? !options->principal : is_server || !is_jaas_true(entry, "useTicketCache"))
        return "the Krb5LoginModule needs useKeyTab=true with keyTab and principal. A client may have useTicketCache=true instead";
    if (service && own_service && strcmp(service, own_service) != 0)
        return "sasl.kerberos.service.name differs from serviceName in the JAAS entry";
    return options->service || is_server ? NULL
                                         : "set sasl.kerberos.service.name to the first part of the brokers' principals, mostly kafka";
}

enum sasl_verdict sasl_server_judge_kerberos(struct sasl_server *server, const struct kerberos_step *step, struct slice *reply)
{
    *reply = step->reply;
    server->for_client = "Authentication failed during authentication due to invalid credentials with SASL mechanism GSSAPI";
    server->user = slice_str(step->client);
    server->wrong = step->failure;
    if (step->is_replay) return SASL_UNDECIDED;
    if (step->failure || !step->is_last) return step->failure ? SASL_REFUSED : SASL_GOES_ON;
    char *name = kerberos_rules_apply(server->rules->kerberos_names, step->client, step->default_realm);
    if (name)
        server->principal = ARENA_TEXT(&server->arena, "User:%s", name);
    else
        server->wrong =
            ARENA_TEXT(&server->arena, "none of sasl.kerberos.principal.to.local.rules makes a name of it; the default realm is \"%s\"",
                       step->default_realm);
    mem_free(name);
    return server->wrong ? SASL_REFUSED : SASL_ACCEPTED;
}
