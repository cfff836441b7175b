#include "controller/security/authorizer.h"

#include "common/checked.h"
#include "common/str.h"
#include "proto/api.h"
#include "proto/net/stand_in.h"

#include <stdio.h>

bool authorizer_init(struct authorizer *authorizer, struct env *env, const struct config *config, const struct image *image,
                     struct audit_sink sink, char reason[static CONFIG_LINE_MAX])
{
    *authorizer = (struct authorizer){.image = image, .audit = {.env = env, .sink = sink}};
    map_init(&authorizer->super_users, 0); /* only the operator chooses its keys */
    if (!config) return true;
    authorizer->audit.node_id = config_node_id(config);
    authorizer->is_on = config->values[CONFIG_AUTHORIZER_CLASS_NAME].text.n > 0;
    authorizer->allows_without_acl = config_flag(config, CONFIG_ALLOW_EVERYONE_IF_NO_ACL_FOUND);
    for (struct slice rest = config->values[CONFIG_SUPER_USERS].text, user; authorizer->is_on && str_split(&rest, ';', &user);) {
        user = str_trim(user);
        if (user.n == 0 || map_get(&authorizer->super_users, user)) continue;
        (void)snprintf(reason, CONFIG_LINE_MAX, "super.users: %.*s is not a principal: write User:NAME, with semicolons between several",
                       SLICE_ARG(user));
        if (!memchr(user.p, ':', user.n)) return false;
        map_put(&authorizer->super_users, user, authorizer);
    }
    return true;
}

void authorizer_deinit(struct authorizer *authorizer) { map_deinit(&authorizer->super_users); }

void authorizer_warn_if_off(const struct authorizer *authorizer, const char *role)
{
    size_t count = map_count(&authorizer->image->acls.entries);
    if (count == 0 || authorizer->is_on) return;
    log_line(env_logger(authorizer->audit.env), LOG_WARN, "config",
             "the cluster has %zu ACL(s), but this %s ignores them, so whoever connects to it may do everything. To enforce them, set "
             "authorizer.class.name",
             count, role);
}

static void on_access_decided(const struct access *access, const struct acl_question *question, bool is_allowed)
{
    struct authorizer *authorizer = access->user;
    struct env *env = authorizer->audit.env;
    audit_decision(&authorizer->audit, access, question, is_allowed);
    if (is_allowed) return;
    authorizer->denied_count++;
    if (!log_limit_admits(env_logger(env), &authorizer->denials, env_now_us(env), "denials", "authorizer")) return;
    struct slice name = slice_make(question->name.p, min_size(question->name.n, CLIENT_ID_MAX));
    const char *api = api_is_known(access->api_key) ? api_name(access->api_key) : "a request between nodes";
    log_line(env_logger(env), LOG_INFO, "authorizer", "%s at %s is denied %s on %s %.*s (%s)%s", access->principal, access->address,
             acl_operation_name(question->operation), acl_resource_name(question->resource), SLICE_ARG(name),
             access->api ? access->api : api, access->acls ? "" : ": until this node has the cluster's ACLs, only super.users get in");
}

struct access authorizer_access(struct authorizer *authorizer, const char *principal, const char *address)
{
    return (struct access){.principal = principal,
                           .address = address,
                           .has_authorizer = authorizer->is_on,
                           .is_super_user = authorizer->is_on && map_get(&authorizer->super_users, slice_str(principal)),
                           .allows_without_acl = authorizer->allows_without_acl,
                           .acls = authorizer->is_loaded ? &authorizer->image->acls : NULL,
                           .note = authorizer->is_on || authorizer->audit.sink.write ? on_access_decided : NULL,
                           .user = authorizer};
}

static void ignore_decision(const struct access *, const struct acl_question *, bool) {}

/* A request that was held may have lost its connection. Its principal is then empty, which is nobody's name. */
struct access authorizer_access_of_request(struct authorizer *authorizer, const struct request *request)
{
    struct request_origin origin = request_origin(request);
    struct access access = authorizer_access(authorizer, origin.principal, origin.peer);
    access.via = origin.via;
    access.client_id = request->client_id;
    access.api_key = request->api_key;
    access.has_credential = origin.proof == PROOF_CREDENTIAL;
    bool is_local = request->stand_in && request->stand_in->is_local;
    bool is_own_broker = authorizer->own_listener && request->connection && access.has_credential &&
                         strcmp(connection_listener(request->connection), authorizer->own_listener) == 0;
    access.is_super_user |= is_local || is_own_broker;
    if (access.note && (origin.is_repeat || is_local)) access.note = ignore_decision;
    return access;
}

bool authorizer_admits_node(struct authorizer *authorizer, struct request *request)
{
    if (!authorizer->is_on) return true;
    struct access access = authorizer_access_of_request(authorizer, request);
    if (!access.acls && authorizer->recalled) access.acls = &authorizer->recalled->acls;
    if (access_allows_cluster(&access, ACL_CLUSTER_ACTION)) return true;
    bool is_anonymous = strcmp(access.principal, ANONYMOUS_PRINCIPAL) == 0;
    request_close(request, "%s may not act as a node of this cluster: if it is one, %s", access.principal,
                  is_anonymous ? "let it log in with SASL or a certificate, and add that user to super.users" : "add it to super.users");
    return false;
}

void authorizer_adopt_rules(struct authorizer *authorizer, struct access *access, bool is_super_user, bool allows_without_acl)
{
    access->has_authorizer = true;
    access->is_super_user = is_super_user;
    access->allows_without_acl = allows_without_acl;
    access->note = on_access_decided;
    access->user = authorizer;
}
