/* Reads the topics, users, ACLs and quotas of a cluster. */
#include "broker/cli/admin/acl_change.h"
#include "broker/cli/apply/state.h"
#include "common/checked.h"
#include "controller/metadata/config_resource.h"
#include "proto/auth/scram.h"

#define TOPICS_PER_REQUEST 100 /* a node with little memory describes only about 1,500 at once */

static bool check_fetched(struct tool *tool, const char *what, enum kafka_error error, struct slice message)
{
    return !error || TOOL_FAIL(tool, "cannot read %s: %s", what, tool_error_text(tool, error, message));
}

/* ---- topics ---- */

static void keep_own_settings(struct arena *arena, const struct describe_configs_response_results *result, struct state_entry *topic)
{
    size_t capacity = 0;
    for (const struct describe_configs_response_configs *config = result->configs; config < result->configs + result->configs_count;
         config++) {
        if (config->config_source != CONFIG_SOURCE_TOPIC) continue;
        ARRAY_GROW_IN(arena, topic->settings, topic->setting_count, capacity, 4);
        topic->settings[topic->setting_count++] = (struct state_setting){arena_text(arena, config->name), arena_text(arena, config->value)};
    }
}

/* Adds the topics with their settings, but not one that has been deleted since the metadata was read. */
static bool fetch_topic_settings(struct tool *tool, struct state_entry *topics, size_t count, struct cluster_state *state)
{
    struct slice *names = arena_calloc(tool->arena, count, sizeof *names);
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_TOPIC, .names = names, .count = (int32_t)count};
    struct describe_configs_response *response;
    for (size_t i = 0; i < count; i++) names[i] = slice_str(topics[i].title);
    if (!TOOL_ASK_FOR(tool, response, admin_describe_configs(tool->client, CLIENT_ANY_NODE, query, &response))) return false;
    for (size_t i = 0; i < count; i++) {
        const struct describe_configs_response_results *result = response->results, *end = result + response->results_count;
        while (result < end && !slice_equal_str(result->resource_name, topics[i].title)) result++;
        if (result == end) return TOOL_FAIL(tool, "the broker has left topic %s out of its response", topics[i].title);
        if (result->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) continue;
        if (!check_fetched(tool, TEXT_OF(tool->arena, "the settings of topic %s", topics[i].title), result->error_code,
                           result->error_message))
            return false;
        keep_own_settings(tool->arena, result, &topics[i]);
        state_add(state, topics[i]);
    }
    return true;
}

/* A partition has more replicas than its share while it moves, so the smallest number counts. */
static struct state_entry entry_of_topic(struct arena *arena, const struct metadata_response_topics *topic)
{
    struct state_entry entry = {.kind = STATE_TOPIC,
                                .title = arena_text(arena, topic->name),
                                .topic = {.partitions = topic->partitions_count, .replication_factor = INT32_MAX}};
    entry.topic.is_internal = topic->is_internal;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].replica_nodes_count >= entry.topic.replication_factor) continue;
        entry.topic.replication_factor = topic->partitions[i].replica_nodes_count;
        entry.topic.thinnest = topic->partitions[i].partition_index;
    }
    return entry;
}

static bool fetch_state_topics(struct tool *tool, const struct cluster_state *wanted, struct cluster_state *state)
{
    struct metadata_response *metadata;
    const struct slice *only = wanted && !wanted->path ? &wanted->sections[STATE_TOPIC].at->key : NULL;
    if (!TOOL_ASK(tool, admin_metadata(tool->client, CLIENT_ANY_NODE, only, only ? 1 : ADMIN_ALL, &metadata))) return false;
    struct state_entry *described = arena_calloc(tool->arena, (size_t)metadata->topics_count, sizeof *described);
    size_t count = 0;
    for (const struct metadata_response_topics *topic = metadata->topics; topic < metadata->topics + metadata->topics_count; topic++) {
        if (only && topic->error_code) continue; /* its creation will explain a name that is not allowed */
        struct state_entry entry = entry_of_topic(tool->arena, topic);
        if (!topic->partitions_count && !check_fetched(tool, TEXT_OF(tool->arena, "topic %s", entry.title), topic->error_code, SLICE_NULL))
            return false;
        if (wanted ? state_find(wanted, STATE_TOPIC, topic->name) != NULL : !state_is_internal_topic(entry.title))
            described[count++] = entry;
        else if (!state_is_internal_topic(entry.title))
            state_add(state, entry);
    }
    for (size_t at = 0; at < count; at += TOPICS_PER_REQUEST)
        if (!fetch_topic_settings(tool, described + at, min_size(count - at, TOPICS_PER_REQUEST), state)) return false;
    return true;
}

/* ---- quotas ---- */

static bool fetch_state_quotas(struct tool *tool, struct cluster_state *state)
{
    struct describe_client_quotas_response *response;
    if (!TOOL_ASK_FOR(tool, response, admin_describe_quotas(tool->client, CLIENT_ANY_NODE, NULL, 0, false, &response)) ||
        !check_fetched(tool, "the quotas", response->error_code, response->error_message))
        return false;
    for (int32_t q = 0; q < response->entries_count; q++) {
        const struct describe_client_quotas_response_entries *quota = &response->entries[q];
        struct state_entry entry = {.kind = STATE_QUOTA,
                                    .settings = arena_calloc(tool->arena, (size_t)quota->values_count, sizeof *entry.settings)};
        for (int32_t i = 0; i < quota->entity_count && i < QUOTA_PARTS_MAX; i++) {
            entry.quota.types[i] = arena_text(tool->arena, quota->entity[i].entity_type);
            entry.quota.names[entry.quota.count++] = arena_text(tool->arena, quota->entity[i].entity_name);
        }
        for (int32_t i = 0; i < quota->values_count; i++)
            entry.settings[entry.setting_count++] = (struct state_setting){arena_text(tool->arena, quota->values[i].key),
                                                                           state_quota_text(tool->arena, quota->values[i].value)};
        state_add(state, entry);
    }
    return true;
}

/* ---- users ---- */

static const struct describe_user_scram_credentials_response_results *
ask_about_password(struct tool *tool, struct describe_user_scram_credentials_request_users *user)
{
    struct describe_user_scram_credentials_response *response;
    bool is_good = TOOL_ASK_FOR(tool, response, admin_describe_users(tool->client, CLIENT_ANY_NODE, user, true, &response)) &&
                   check_fetched(tool, "the users", response->error_code, response->error_message);
    return is_good ? response->results : NULL;
}

/* The first request gets the salts, and the second has the broker compare the keys that follow from them. */
static bool compare_user_password(struct tool *tool, struct state_entry *wanted)
{
    struct describe_user_scram_credentials_request_skiff_stored_keys keys[SCRAM_SHA_512] = {0};
    struct describe_user_scram_credentials_request_users user = {.name = wanted->key, .skiff_stored_keys = keys};
    const struct describe_user_scram_credentials_response_results *found = ask_about_password(tool, &user);
    if (!found) return false;
    if (!crypto_load()) return TOOL_FAIL(tool, "%s", CRYPTO_MISSING);
    for (int32_t i = 0; i < found->credential_infos_count && i < SCRAM_SHA_512; i++) {
        const struct describe_user_scram_credentials_response_credential_infos *info = &found->credential_infos[i];
        if (!info->skiff_salt.n || !scram_is_mechanism(info->mechanism) || info->iterations > SCRAM_ITERATIONS_MAX) {
            cli_note(&tool->command,
                     "user %s: the password counts as changed; to compare it needs Alter on the cluster, and a recent Skiff",
                     wanted->title);
            wanted->user.has_other_password = true;
            return true;
        }
        struct scram_user salted = {.mechanism = (enum scram_mechanism)info->mechanism,
                                    .iterations = info->iterations,
                                    .password = slice_str(wanted->user.password),
                                    .salt = info->skiff_salt};
        scram_salt_user(&salted, (const uint8_t[SCRAM_RANDOM_BYTES]){0}, tool->arena);
        struct scram_keys derived = scram_derive_keys(salted.mechanism, salted.salted_password);
        keys[user.skiff_stored_keys_count++].key = arena_copy(tool->arena, digest_slice(&derived.stored));
    }
    found = ask_about_password(tool, &user);
    for (int32_t i = 0; found && i < found->credential_infos_count; i++) {
        const struct describe_user_scram_credentials_response_credential_infos *info = &found->credential_infos[i];
        if (state_find_setting(wanted, scram_name((enum scram_mechanism)info->mechanism)))
            wanted->user.has_other_password |= !info->skiff_is_same;
    }
    return found != NULL;
}

static bool fetch_state_users(struct tool *tool, const struct cluster_state *wanted, struct cluster_state *state)
{
    struct describe_user_scram_credentials_response *response;
    if (!TOOL_ASK_FOR(tool, response, admin_describe_users(tool->client, CLIENT_ANY_NODE, NULL, false, &response)) ||
        !check_fetched(tool, "the users", response->error_code, response->error_message))
        return false;
    for (int32_t u = 0; u < response->results_count; u++) {
        const struct describe_user_scram_credentials_response_results *user = &response->results[u];
        struct state_entry entry = {.kind = STATE_USER,
                                    .title = arena_text(tool->arena, user->user),
                                    .settings = arena_calloc(tool->arena, (size_t)user->credential_infos_count, sizeof *entry.settings)};
        for (int32_t i = 0; i < user->credential_infos_count; i++)
            entry.settings[entry.setting_count++] =
                (struct state_setting){scram_name((enum scram_mechanism)user->credential_infos[i].mechanism),
                                       TEXT_OF(tool->arena, "%d", user->credential_infos[i].iterations)};
        state_add(state, entry);
        struct state_entry *in_file = wanted ? state_find(wanted, STATE_USER, user->user) : NULL;
        if (in_file && in_file->user.password && !compare_user_password(tool, in_file)) return false;
    }
    return true;
}

/* ---- ACLs ---- */

static bool fetch_state_acls(struct tool *tool, const struct cluster_state *wanted, struct cluster_state *state)
{
    struct acl_list list = {.may_lack_authorizer = !wanted || !wanted->sections[STATE_ACL].count};
    if (!acl_send_describe(tool, &(struct acl){.resource = ACL_ANY, .pattern = ACL_ANY, .operation = ACL_ANY, .permission = ACL_ANY},
                           &list))
        return TOOL_FAIL(tool, "the ACLs cannot be read");
    for (size_t i = 0; i < list.count; i++) state_add(state, (struct state_entry){.kind = STATE_ACL, .acl = list.at[i]});
    state->sections[STATE_ACL].is_present = !list.lacks_authorizer;
    return true;
}

bool state_fetch(struct tool *tool, const struct cluster_state *wanted, struct cluster_state *state)
{
    const struct state_section *sections = state->sections;
    bool is_fetched = (!sections[STATE_TOPIC].is_present || fetch_state_topics(tool, wanted, state)) &&
                      (!sections[STATE_QUOTA].is_present || fetch_state_quotas(tool, state)) &&
                      (!sections[STATE_USER].is_present || fetch_state_users(tool, wanted, state)) &&
                      (!sections[STATE_ACL].is_present || fetch_state_acls(tool, wanted, state));
    state_sort(state);
    return is_fetched;
}
