#include "broker/http/site_access.h"

#include "common/config/review.h"
#include "common/mutant.h"

#define SWITCH_ON(what, setting)                                                                                                           \
    what " over HTTP is switched off, because this port is unauthenticated. To switch it on, set " setting                                 \
         " in this node's config and restart it"

void site_access_init(struct site_access *access, const struct config *config, const struct listeners *listeners)
{
    bool has_client_config = config->values[CONFIG_ADMIN_HTTP_COMMAND_CONFIG].text.n > 0;
    *access = (struct site_access){
        .allows_changes = config_flag(config, CONFIG_ADMIN_HTTP_CHANGES),
        .is_secured = has_client_config || config_is_secured(config, listeners),
        .has_metrics = !config_has_own_console_port(config),
        .requires_login = strcmp(config_text(config, CONFIG_ADMIN_HTTP_LOGIN), "required") == 0,
        .shuts_out_guest = !has_client_config && listeners->of_brokers.protocol != PROTOCOL_PLAINTEXT,
    };
    for (enum console_method method = 0; method < CONSOLE_METHOD_COUNT; method++) {
        access->doors[method] = config_console_door(config, listeners, method);
        access->has_login |= access->doors[method].listener != NULL;
        if (!access->login_refusal && *access->doors[method].refusal) access->login_refusal = access->doors[method].refusal;
    }
    for (enum page_access level = PAGE_ACCESS_OFF; level <= PAGE_ACCESS_WRITE; level++)
        if (strcmp(config_text(config, CONFIG_ADMIN_HTTP_RECORDS), page_access_name(level)) == 0) access->records = level;
}

const char *site_access_login_refusal(const struct site_access *access, enum console_method method)
{
    static const char *const NEEDS[] = {
        [CONSOLE_PASSWORD] = "nobody can log in with a password here: that needs a listener with PLAIN or SCRAM",
        [CONSOLE_CERTIFICATE] = "nobody can log in with a certificate here: that needs mTLS on an SSL listener and on the console's port",
        [CONSOLE_OIDC] =
            "nobody can log in with OpenID Connect here: that needs admin.http.oidc.client.id and a listener with OAUTHBEARER"};
    const struct console_door *door = &access->doors[method];
    if (door->listener) return NULL;
    return *door->refusal ? door->refusal : NEEDS[method];
}

const char *site_access_refusal(const struct site_access *access, enum page_need need)
{
    static const char NO_LOGIN[] =
        "nobody can log in here: that needs a listener with PLAIN, SCRAM, OAUTHBEARER or mTLS, and admin.http.login not off";
    const char *no_login = access->login_refusal ? access->login_refusal : NO_LOGIN;
    if (need == PAGE_NEEDS_LOGIN) return access->has_login ? NULL : no_login;
    if (access->requires_login && !MUTANT("http_login_is_optional"))
        return access->has_login ? "log in first: this node has admin.http.login=required" : no_login;
    if (need == PAGE_NEEDS_READ && access->records < PAGE_ACCESS_READ) return SWITCH_ON("reading records", "admin.http.records=read");
    if (need == PAGE_NEEDS_WRITE && access->records < PAGE_ACCESS_WRITE && !MUTANT("http_visitor_sends_records"))
        return SWITCH_ON("sending records", "admin.http.records=write");
    if (access->allows_changes || (need != PAGE_NEEDS_CHANGE && (need != PAGE_NEEDS_DETAILS || !access->is_secured))) return NULL;
    if (access->has_login) return "log in first: this needs the permissions of a user";
    return need == PAGE_NEEDS_CHANGE ? SWITCH_ON("changing the cluster", "admin.http.changes=true")
                                     : SWITCH_ON("showing the details of a secured cluster", "admin.http.changes=true");
}

void site_access_describe(const struct site_access *access, const char *user, struct json *json)
{
    static const char *const NEEDS[] = {
        [PAGE_NEEDS_DETAILS] = "details", [PAGE_NEEDS_READ] = "read", [PAGE_NEEDS_WRITE] = "write", [PAGE_NEEDS_CHANGE] = "change"};
    const char *login = access->requires_login || access->shuts_out_guest ? "required" : "optional";
    json_put_text(json, "login", slice_str(access->has_login ? login : "off"));
    json_put_text(json, "login_refusal", access->login_refusal ? slice_str(access->login_refusal) : SLICE_NULL);
    json_begin_array(json, "methods");
    for (enum console_method method = 0; method < CONSOLE_METHOD_COUNT; method++)
        if (access->doors[method].listener) json_put_text(json, NULL, slice_str(console_method_name(method)));
    json_end(json);
    json_put_flag(json, "metrics", access->has_metrics);
    json_put_text(json, "user", user ? slice_str(user) : SLICE_NULL);
    json_begin_object(json, "refused");
    for (enum page_need need = PAGE_NEEDS_DETAILS; !user && need <= PAGE_NEEDS_CHANGE; need++)
        if (site_access_refusal(access, need)) json_put_text(json, NEEDS[need], slice_str(site_access_refusal(access, need)));
    json_end(json);
}
