#include "controller/metadata/describe.h"

#include "common/checked.h"
#include "common/limits.h"
#include "controller/metadata/quota.h"
#include "gen/metadata.pb-c.h"
#include "proto/auth/scram.h"
#include "proto/errors.h"

#include <stdlib.h>

/* ---- DescribeAcls --------------------------------------------------------------------------------------------------- */

#define SORTED_MAX 20000 /* sorting more would hold the loop; Kafka sorts none */

static int compare_acl_patterns(const void *left, const void *right)
{
    const struct describe_acls_response_resources *a = left, *b = right;
    return a->resource_type != b->resource_type ? a->resource_type - b->resource_type
           : a->pattern_type != b->pattern_type ? a->pattern_type - b->pattern_type
                                                : slice_compare(a->resource_name, b->resource_name);
}

static int compare_described_acls(const void *left, const void *right)
{
    const struct describe_acls_response_acls *a = left, *b = right;
    int order = slice_compare(a->principal, b->principal);
    if (order == 0) order = slice_compare(a->host, b->host);
    return order ? order : a->operation != b->operation ? a->operation - b->operation : a->permission_type - b->permission_type;
}

struct acl_listing {
    struct arena *arena;
    struct describe_acls_response *response;
    struct describe_acls_response_acls *rows, last;
    size_t count;
};

/* Copies the texts: the ACLs lie all over the heap, and the encoder would miss the processor's cache for each once more. */
static void list_acl(void *context, const struct acl *acl)
{
    struct acl_listing *listing = context;
    struct describe_acls_response *response = listing->response;
    struct describe_acls_response_resources pattern = {
        .resource_type = acl->resource, .resource_name = acl->name, .pattern_type = acl->pattern, .acls = &listing->rows[listing->count]};
    if (listing->count == 0 || compare_acl_patterns(&pattern, &response->resources[response->resources_count - 1]) != 0) {
        pattern.resource_name = arena_copy(listing->arena, acl->name);
        response->resources[response->resources_count++] = pattern;
    }
    response->resources[response->resources_count - 1].acls_count++;
    if (!slice_equal(listing->last.principal, acl->principal)) listing->last.principal = arena_copy(listing->arena, acl->principal);
    if (!slice_equal(listing->last.host, acl->host)) listing->last.host = arena_copy(listing->arena, acl->host);
    listing->last.operation = acl->operation;
    listing->last.permission_type = acl->permission;
    listing->rows[listing->count++] = listing->last;
}

void acl_describe(const struct image *image, bool has_authorizer, const struct describe_acls_request *request, struct arena *arena,
                  struct describe_acls_response *response)
{
    struct acl filter = {request->resource_type_filter, request->pattern_type_filter, request->operation,  request->permission_type,
                         request->resource_name_filter, request->principal_filter,    request->host_filter};
    *response = (struct describe_acls_response){.error_message = SLICE_LITERAL("")};
    if (!has_authorizer || !acl_is_valid_filter(&filter)) {
        response->error_code = has_authorizer ? KAFKA_INVALID_REQUEST : KAFKA_SECURITY_DISABLED;
        response->error_message = slice_str(has_authorizer ? ACL_INVALID_FILTER : "No Authorizer is configured on the broker");
        return;
    }
    size_t most = map_count(&image->acls.entries);
    struct acl_listing listing = {.arena = arena, .response = response, .rows = arena_calloc(arena, most, sizeof *listing.rows)};
    response->resources = arena_calloc(arena, most, sizeof *response->resources);
    (void)acl_set_find(&image->acls, &filter, list_acl, &listing);
    if (listing.count > SORTED_MAX) return;
    qsort(response->resources, (size_t)response->resources_count, sizeof *response->resources, compare_acl_patterns);
    for (int32_t i = 0; i < response->resources_count; i++)
        qsort(response->resources[i].acls, (size_t)response->resources[i].acls_count, sizeof *listing.rows, compare_described_acls);
}

/* ---- DescribeClientQuotas ------------------------------------------------------------------------------------------- */

enum match_type { MATCH_EXACT = 0, MATCH_DEFAULT = 1, MATCH_SPECIFIED = 2 };

struct filter {
    bool has[QUOTA_ENTITY_TYPES];
    enum match_type match[QUOTA_ENTITY_TYPES];
    struct slice names[QUOTA_ENTITY_TYPES];
    char address[IP_TEXT_MAX]; /* what names[QUOTA_IP] points to */
    bool is_strict;
};

static enum kafka_error read_component(struct filter *filter, const struct describe_client_quotas_request_components *component,
                                       const char **message)
{
    enum quota_entity_type type = quota_type_of(component->entity_type);
    *message = component->entity_type.n == 0 ? "Invalid empty entity type." : "Unsupported entity type.";
    if (component->entity_type.n == 0) return KAFKA_INVALID_REQUEST;
    if (type == QUOTA_ENTITY_TYPES) return KAFKA_UNSUPPORTED_VERSION;
    *message = "Duplicate entity type filter.";
    if (filter->has[type]) return KAFKA_INVALID_REQUEST;
    *message = "Unknown match type.";
    if (component->match_type < MATCH_EXACT || component->match_type > MATCH_SPECIFIED) return KAFKA_INVALID_REQUEST;
    bool is_exact = component->match_type == MATCH_EXACT;
    *message = is_exact ? "Request specified MATCH_TYPE_EXACT, but set match string to null."
                        : "Request specified a match string, but the match type takes none.";
    if (is_exact == slice_is_null(component->match)) return KAFKA_INVALID_REQUEST;
    filter->has[type] = true;
    filter->match[type] = (enum match_type)component->match_type;
    filter->names[type] = component->match;
    if (type == QUOTA_IP && is_exact && ip_text_canonical(component->match, filter->address))
        filter->names[type] = slice_str(filter->address);
    return KAFKA_NONE;
}

static enum kafka_error read_filter(const struct describe_client_quotas_request *request, struct filter *filter, const char **message)
{
    enum kafka_error error = KAFKA_NONE;
    filter->is_strict = request->strict;
    for (int32_t i = 0; error == KAFKA_NONE && i < request->components_count; i++)
        error = read_component(filter, &request->components[i], message);
    if (error != KAFKA_NONE) return error;
    *message = "Invalid entity filter component combination.";
    bool is_mixed = filter->has[QUOTA_IP] && (filter->has[QUOTA_USER] || filter->has[QUOTA_CLIENT_ID]);
    return is_mixed ? KAFKA_INVALID_REQUEST : KAFKA_NONE;
}

static bool is_match(const struct filter *filter, const struct quota_entity *entity)
{
    for (size_t i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        if (!filter->has[i]) {
            if (filter->is_strict && entity->has[i]) return false;
            continue;
        }
        const char *name = entity->names[i];
        if (!entity->has[i]) return false;
        if (filter->match[i] == MATCH_DEFAULT && name) return false;
        if (filter->match[i] == MATCH_EXACT && (!name || !slice_equal_str(filter->names[i], name))) return false;
    }
    return true;
}

static void describe_one_quota(const struct image_quota *quota, struct arena *arena, struct describe_client_quotas_response_entries *out)
{
    out->entity = arena_calloc(arena, QUOTA_ENTITY_TYPES, sizeof *out->entity);
    for (size_t i = 0; i < QUOTA_ENTITY_TYPES; i++) {
        if (!quota->entity.has[i]) continue;
        const char *name = quota->entity.names[i];
        out->entity[out->entity_count++] =
            (struct describe_client_quotas_response_entity){slice_str(QUOTA_ENTITY_NAMES[i]), name ? slice_str(name) : SLICE_NULL};
    }
    out->values = arena_calloc(arena, quota->count, sizeof *out->values);
    for (uint32_t i = 0; i < quota->count; i++)
        out->values[out->values_count++] =
            (struct describe_client_quotas_response_values){slice_str(quota->values[i].key), quota->values[i].value};
}

void quota_describe(const struct image *image, const struct describe_client_quotas_request *request, struct arena *arena,
                    struct describe_client_quotas_response *response)
{
    struct filter filter = {0};
    const char *message = NULL;
    enum kafka_error error = read_filter(request, &filter, &message);
    if (error != KAFKA_NONE) {
        response->error_code = error;
        response->error_message = slice_str(message);
        response->entries_count = -1;
        return;
    }
    response->entries_count = 0;
    response->entries = arena_calloc(arena, map_count(&image->quotas), sizeof *response->entries);
    MAP_FOR_EACH (&image->quotas, struct image_quota, quota)
        if (is_match(&filter, &quota->entity)) describe_one_quota(quota, arena, &response->entries[response->entries_count++]);
}

/* ---- DescribeUserScramCredentials ----------------------------------------------------------------------------------- */

static void describe_scram_user(const struct image *image, struct slice name, struct arena *arena,
                                struct describe_user_scram_credentials_response_results *result)
{
    *result = (struct describe_user_scram_credentials_response_results){.user = name, .error_message = SLICE_LITERAL("")};
    for (int8_t mechanism = SCRAM_SHA_256; scram_is_mechanism(mechanism); mechanism++) {
        const Skiff__ScramRecord *stored = image_scram_user(image, mechanism, name);
        if (!stored) continue;
        if (!result->credential_infos) result->credential_infos = arena_calloc(arena, 2, sizeof *result->credential_infos);
        result->credential_infos[result->credential_infos_count++] =
            (struct describe_user_scram_credentials_response_credential_infos){.mechanism = mechanism, .iterations = stored->iterations};
    }
}

static void refuse_described_user(struct describe_user_scram_credentials_response_results *result, enum kafka_error error, const char *text,
                                  struct arena *arena)
{
    result->credential_infos_count = 0;
    result->error_code = error;
    result->error_message =
        arena_printf(arena, "%s: %.*s", text, (int)min_size(result->user.n, CLIENT_ID_MAX), (const char *)result->user.p);
}

void scram_describe(const struct image *image, const struct describe_user_scram_credentials_request *request, struct arena *arena,
                    struct describe_user_scram_credentials_response *response)
{
    const struct map *users = image->scram_users;
    size_t count = request->users_count > 0 ? (size_t)request->users_count : map_count(&users[0]) + map_count(&users[1]);
    LOCAL_MAP(seen, image_seed(image));
    *response = (struct describe_user_scram_credentials_response){.error_message = SLICE_LITERAL("")};
    response->results = arena_calloc(arena, count, sizeof *response->results);
    for (size_t i = 0; request->users_count <= 0 && i < 2; i++)
        MAP_FOR_EACH (&users[i], const Skiff__ScramRecord, user)
            if (i == 0 || !map_get(&users[0], slice_str(user->name)))
                describe_scram_user(image, slice_str(user->name), arena, &response->results[response->results_count++]);
    for (int32_t i = 0; i < request->users_count; i++) {
        struct describe_user_scram_credentials_response_results *result = map_get(&seen, request->users[i].name);
        if (result) {
            refuse_described_user(result, KAFKA_DUPLICATE_RESOURCE,
                                  "Cannot describe SCRAM credentials for the same user twice in a single request", arena);
            continue;
        }
        map_put(&seen, request->users[i].name, result = &response->results[response->results_count++]);
        describe_scram_user(image, request->users[i].name, arena, result);
        if (result->credential_infos_count == 0)
            refuse_described_user(result, KAFKA_RESOURCE_NOT_FOUND, "Attempt to describe a user credential that does not exist", arena);
    }
}

/* ---- ListPartitionReassignments ------------------------------------------------------------------------------------- */

struct listing {
    const struct image *image;
    struct arena *arena;
    struct list_partition_reassignments_response *response;
};

static int32_t *copy_reassignment_ids(struct arena *arena, struct node_ids ids, int32_t *count)
{
    int32_t *copy = arena_calloc(arena, ids.count, sizeof *copy);
    if (ids.count) memcpy(copy, ids.ids, ids.count * sizeof *copy);
    *count = (int32_t)ids.count;
    return copy;
}

/* Partitions of one topic share a row of the answer. */
static void list_one(const struct listing *listing, const struct image_topic *topic, const struct image_reassignment *reassignment)
{
    struct list_partition_reassignments_response *response = listing->response;
    struct list_partition_reassignments_response_topics *last =
        response->topics_count ? &response->topics[response->topics_count - 1] : NULL;
    ASSERT(response->topics != NULL);
    if (!last || !slice_equal_str(last->name, topic->name)) {
        last = &response->topics[response->topics_count++];
        last->name = slice_make(topic->name, topic->name_size);
        last->partitions = arena_calloc(listing->arena, (size_t)topic->partition_count, sizeof *last->partitions);
    }
    struct list_partition_reassignments_response_partitions *out = &last->partitions[last->partitions_count++];
    out->partition_index = reassignment->key.partition;
    out->replicas =
        copy_reassignment_ids(listing->arena, image_replicas(&topic->partitions[reassignment->key.partition]), &out->replicas_count);
    out->adding_replicas = copy_reassignment_ids(listing->arena, image_adding(reassignment), &out->adding_replicas_count);
    out->removing_replicas = copy_reassignment_ids(listing->arena, image_removing(reassignment), &out->removing_replicas_count);
}

/* `asked`: which partitions to list; NULL: all. */
static void list_topic(const struct listing *listing, const struct image_topic *topic, const bool *asked)
{
    for (int32_t i = 0; i < topic->partition_count; i++) {
        const struct image_reassignment *reassignment = image_reassignment_get(listing->image, topic->id, i);
        if (reassignment && (!asked || asked[i])) list_one(listing, topic, reassignment);
    }
}

/* Lists each partition once, however often the request names it. Each name costs one look-up. */
static void list_named(const struct listing *listing, const struct list_partition_reassignments_request *request)
{
    const struct image_topic **topics = arena_calloc(listing->arena, (size_t)request->topics_count, sizeof(*topics));
    bool **asked = arena_calloc(listing->arena, (size_t)request->topics_count, sizeof(*asked));
    size_t count = 0;
    LOCAL_MAP(seen, image_seed(listing->image)); /* name -> bool[] */
    for (int32_t t = 0; t < request->topics_count; t++) {
        const struct list_partition_reassignments_request_topics *from = &request->topics[t];
        const struct image_topic *topic = image_topic_by_name(listing->image, from->name);
        if (!topic) continue;
        bool *marks = map_get(&seen, from->name);
        if (!marks) {
            marks = arena_calloc(listing->arena, (size_t)topic->partition_count, sizeof *marks);
            map_put(&seen, from->name, marks);
            topics[count] = topic;
            asked[count++] = marks;
        }
        for (int32_t i = 0; i < from->partition_indexes_count; i++)
            if (from->partition_indexes[i] >= 0 && from->partition_indexes[i] < topic->partition_count)
                marks[from->partition_indexes[i]] = true;
    }
    for (size_t i = 0; i < count; i++) list_topic(listing, topics[i], asked[i]);
}

void reassign_list(const struct image *image, const struct list_partition_reassignments_request *request, struct arena *arena,
                   struct list_partition_reassignments_response *response)
{
    struct listing listing = {.image = image, .arena = arena, .response = response};
    const struct image_topic *topic = NULL;
    bool is_idle = map_count(&image->reassignments) == 0;
    response->topics = arena_calloc(arena, map_count(&image->reassignments), sizeof *response->topics);
    for (uint32_t at = 0; !is_idle && request->topics_count < 0 && (topic = image_next_topic(image, &at));)
        list_topic(&listing, topic, NULL);
    if (!is_idle && request->topics_count > 0) list_named(&listing, request);
}
