#include "broker/cli/command/list_gaps.h"

#include "common/checked.h"
#include "gen/kmsg.h"
#include "proto/codec_build.h"
#include "proto/errors.h"

#define UNUSED_NAME        "?skiff-any-other-name" /* no topic can have this character, so no ACL has it in a prefix */
#define TOPICS_PER_REQUEST 500

/* ---- what the user may not describe ---- */

static enum kafka_error try_topic_names(struct client *client, int32_t node, const struct slice *names, size_t count)
{
    for (size_t at = 0; at < count; at += TOPICS_PER_REQUEST) {
        struct metadata_response *response = NULL;
        enum kafka_error error = admin_metadata(client, node, names + at, (int32_t)min_size(count - at, TOPICS_PER_REQUEST), &response);
        if (!response) return error;
        CODEC_EACH (topic, response, topics)
            if (topic->error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED)
                return client_judge(client, topic->error_code, SLICE_LITERAL("this user may not Describe all topics"));
    }
    return KAFKA_NONE;
}

/* A broker checks the permission before it checks whether it is the coordinator. */
static enum kafka_error try_transactional_ids(struct client *client, int32_t node, const struct slice *ids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct describe_transactions_response_transaction_states *state = NULL;
        enum kafka_error error = admin_describe_transaction(client, node, ids[i], &state);
        if (!state) return error;
        if (error == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
            return client_judge(client, error, SLICE_LITERAL("this user may not Describe all transactional ids"));
    }
    return KAFKA_NONE;
}

/* An Allow hides a name from other users only by ending allow.everyone.if.no.acl.found for it. A wildcard has ended that for all names, and
 * then the Allows, which may be very many, need not be read. */
static enum kafka_error describe_hiding_acls(struct client *client, int32_t node, enum acl_resource resource, struct acl **acls,
                                             size_t *count, bool *has_wildcard)
{
    struct acl filter = {.resource = (int8_t)resource, .pattern = ACL_ANY, .operation = ACL_ANY, .permission = ACL_ANY}, wildcards = filter;
    wildcards.pattern = ACL_LITERAL;
    wildcards.name = SLICE_LITERAL("*");
    enum kafka_error error = admin_describe_acls(client, node, &wildcards, acls, count);
    if (error) return error;
    *has_wildcard = *count > 0;
    if (*has_wildcard) filter.permission = ACL_DENY;
    return admin_describe_acls(client, node, &filter, acls, count);
}

/* Names that the same ACLs cover get the same answer. So it is enough to try one name that only wildcards cover, and one for each other
 * pattern. The broker decides, because only it knows the user's principal and the super users. */
enum kafka_error list_gaps_check_rights(struct client *client, int32_t node, enum acl_resource resource)
{
    enum kafka_error (*try_names)(struct client *, int32_t, const struct slice *, size_t) =
        resource == ACL_TOPIC ? try_topic_names : try_transactional_ids;
    struct acl *acls = NULL;
    bool has_wildcard = false;
    struct slice unused = SLICE_LITERAL(UNUSED_NAME);
    size_t acl_count = 0, count = 0;
    enum kafka_error error = try_names(client, node, &unused, 1);
    if (error) return error;
    error = describe_hiding_acls(client, node, resource, &acls, &acl_count, &has_wildcard);
    if (error == KAFKA_CLUSTER_AUTHORIZATION_FAILED)
        return client_judge(client, resource == ACL_TOPIC ? KAFKA_TOPIC_AUTHORIZATION_FAILED : KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
                            SLICE_LITERAL("this user may not Describe the cluster, and so cannot check whether an ACL hides something"));
    if (client_failure(client) && error != KAFKA_UNSUPPORTED_VERSION) return error;
    struct slice *names = arena_calloc(client_arena(client), acl_count + 1, sizeof *names);
    if (has_wildcard) names[count++] = SLICE_LITERAL("*");
    for (size_t i = 0; i < acl_count; i++) {
        const struct acl *acl = &acls[i];
        if (i > 0 && acl->pattern == acls[i - 1].pattern && slice_equal(acl->name, acls[i - 1].name)) continue;
        names[count++] =
            acl->pattern == ACL_PREFIXED ? arena_printf(client_arena(client), "%.*s" UNUSED_NAME, SLICE_ARG(acl->name)) : acl->name;
    }
    return try_names(client, node, names, count);
}

/* ---- coordinators that are down ---- */

/* It asks for all topics, because asking for a hidden one by its name would add a denial to the audit log each time. */
bool list_gaps_lacks_coordinator(struct client *client, const char *topic)
{
    struct arena_mark mark = arena_mark(client_arena(client));
    struct metadata_response *all = NULL;
    bool is_lacking = false;
    (void)admin_metadata(client, CLIENT_ANY_NODE, NULL, ADMIN_ALL, &all);
    for (int32_t t = 0; all && t < all->topics_count; t++) {
        const struct metadata_response_topics *told = &all->topics[t];
        if (!slice_equal_str(told->name, topic)) continue;
        CODEC_EACH (partition, told, partitions) is_lacking |= !client_find_node(client, partition->leader_id);
    }
    arena_rewind(client_arena(client), mark);
    return is_lacking;
}

bool list_gaps_note_coordinator(const struct cli_command *command, struct client *client, const char *topic)
{
    if (!list_gaps_lacks_coordinator(client, topic)) return false;
    cli_note(command, "some %s may be left out, because a partition of %s has no leader; skiff doctor says why",
             strcmp(topic, COORDINATORS_OF_GROUPS) == 0 ? "groups" : "transactions", topic);
    return true;
}
