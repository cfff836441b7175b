#include "controller/node/change_text.h"

#include "common/config/config.h"
#include "controller/metadata/acl_control.h"
#include "controller/metadata/config_control.h"

#include <stdarg.h>
#include <stdio.h>

#define SHOWN_MAX        5   /* things that are named */
#define TEXT_MAX         700 /* of a log line */
#define VALUE_SHOWN      60
#define OPERATION_SET    0
#define OPERATION_DELETE 1
#define OPERATION_APPEND 2

struct change_list {
    char text[TEXT_MAX];
    size_t size;
    uint32_t count, shown;
};

static void add_item(struct change_list *list, const char *format, ...) PRINTF_LIKE(2, 3);
static void add_item(struct change_list *list, const char *format, ...)
{
    char item[TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    int written = vsnprintf(item, sizeof item, format, arguments);
    va_end(arguments);
    size_t size = (size_t)written;
    list->count++;
    /* When one has been left out, all others are, too: the line names the first ones. */
    if (list->shown + 1 < list->count || list->shown == SHOWN_MAX || list->size + size + 3 > sizeof list->text) return;
    list->size += (size_t)snprintf(list->text + list->size, sizeof list->text - list->size, "%s%s", list->shown ? ", " : "", item);
    list->shown++;
}

static struct slice finish_list(struct arena *arena, const struct change_list *list, const char *verb, const char *one, const char *many)
{
    if (list->count == 0) return SLICE_NULL;
    const char *noun = list->count == 1 ? one : many;
    if (list->shown == 0) return arena_printf(arena, "%s %u %s", verb, list->count, noun);
    if (list->shown == list->count) return arena_printf(arena, "%s %u %s: %s", verb, list->count, noun, list->text);
    return arena_printf(arena, "%s %u %s: %s and %u more", verb, list->count, noun, list->text, list->count - list->shown);
}

/* ---- topics ---------------------------------------------------------------------------------------------------------- */

struct slice change_created_topics(struct arena *arena, const struct create_topics_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct create_topics_response_topics *topic = &response->topics[i];
        if (topic->error_code == 0 && topic->topic_config_error_code) /* the client may not know its counts */
            add_item(&list, "%.*s", SLICE_ARG(topic->name));
        else if (topic->error_code == 0)
            add_item(&list, "%.*s (partitions %d, replicas %d)", SLICE_ARG(topic->name), topic->num_partitions, topic->replication_factor);
    }
    return finish_list(arena, &list, "created", "topic", "topics");
}

struct slice change_deleted_topics(struct arena *arena, const struct delete_topics_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < response->responses_count; i++)
        if (response->responses[i].error_code == 0) add_item(&list, "%.*s", SLICE_ARG(response->responses[i].name));
    return finish_list(arena, &list, "deleted", "topic", "topics");
}

struct slice change_partitions(struct arena *arena, const struct create_partitions_request *request,
                               const struct create_partitions_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < response->results_count && i < request->topics_count; i++)
        if (response->results[i].error_code == 0)
            add_item(&list, "%.*s to %d", SLICE_ARG(response->results[i].name), request->topics[i].count);
    return finish_list(arena, &list, "raised the number of partitions of", "topic", "topics");
}

/* ---- settings -------------------------------------------------------------------------------------------------------- */

/* Only brokers have secret settings. Of theirs only known ones are shown, and no passwords. */
static bool may_show(int8_t resource_type, struct slice name)
{
    if (resource_type != CONFIG_RESOURCE_BROKER) return true;
    const struct setting *setting = setting_find(config_table, CONFIG_COUNT, name);
    return setting && setting->type != SETTING_PASSWORD;
}

/* The words before the resource's name. */
static const char *resource_words(int8_t type, struct slice name)
{
    if (type == CONFIG_RESOURCE_BROKER) return name.n ? "broker " : "all brokers";
    return type == CONFIG_RESOURCE_TOPIC ? "topic " : type == CONFIG_RESOURCE_GROUP ? "group " : "client metrics ";
}

static void add_setting(struct change_list *list, int8_t type, struct slice resource, struct slice name, int8_t operation,
                        struct slice value)
{
    static const struct slice HIDDEN = {(const uint8_t *)"(hidden)", 8};
    const char *whose = resource_words(type, resource);
    if (operation == OPERATION_DELETE) {
        add_item(list, "%s%.*s: %.*s removed", whose, SLICE_ARG(resource), SLICE_ARG(name));
        return;
    }
    const char *sign = operation == OPERATION_SET ? "=" : operation == OPERATION_APPEND ? "+=" : "-=";
    if (!may_show(type, name)) value = HIDDEN;
    bool is_cut = value.n > VALUE_SHOWN;
    if (is_cut) value.n = VALUE_SHOWN;
    add_item(list, "%s%.*s: %.*s%s%.*s%s", whose, SLICE_ARG(resource), SLICE_ARG(name), sign, SLICE_ARG(value), is_cut ? "..." : "");
}

struct slice change_settings(struct arena *arena, const struct incremental_alter_configs_request *request,
                             const struct incremental_alter_configs_response *response)
{
    struct change_list list = {0};
    for (int32_t r = 0; r < request->resources_count && r < response->responses_count; r++) {
        const struct incremental_alter_configs_request_resources *resource = &request->resources[r];
        for (int32_t c = 0; c < resource->configs_count && response->responses[r].error_code == 0; c++)
            add_setting(&list, resource->resource_type, resource->resource_name, resource->configs[c].name,
                        resource->configs[c].config_operation, resource->configs[c].value);
    }
    return finish_list(arena, &list, "changed", "setting", "settings");
}

struct slice change_all_settings(struct arena *arena, const struct alter_configs_request *request,
                                 const struct alter_configs_response *response)
{
    struct change_list list = {0};
    for (int32_t r = 0; r < request->resources_count && r < response->responses_count; r++) {
        const struct alter_configs_request_resources *resource = &request->resources[r];
        if (response->responses[r].error_code != 0) continue;
        for (int32_t c = 0; c < resource->configs_count; c++)
            add_setting(&list, resource->resource_type, resource->resource_name, resource->configs[c].name, OPERATION_SET,
                        resource->configs[c].value);
        if (resource->configs_count == 0)
            add_item(&list, "%s%.*s: all removed", resource_words(resource->resource_type, resource->resource_name),
                     SLICE_ARG(resource->resource_name));
    }
    return finish_list(arena, &list, "replaced", "setting", "settings");
}

/* ---- the rest -------------------------------------------------------------------------------------------------------- */

struct slice change_replicas(struct arena *arena, const struct alter_partition_reassignments_request *request)
{
    struct change_list list = {0};
    for (int32_t t = 0; t < request->topics_count; t++)
        for (int32_t p = 0; p < request->topics[t].partitions_count; p++)
            add_item(&list, "%.*s-%d", SLICE_ARG(request->topics[t].name), request->topics[t].partitions[p].partition_index);
    return finish_list(arena, &list, "asked for other replicas of", "partition", "partitions");
}

struct slice change_quotas(struct arena *arena, const struct alter_client_quotas_request *request)
{
    struct change_list list = {0};
    for (int32_t e = 0; e < request->entries_count; e++) {
        const struct alter_client_quotas_request_entries *entry = &request->entries[e];
        struct slice type = entry->entity_count ? entry->entity[0].entity_type : SLICE_NULL;
        struct slice name = entry->entity_count ? entry->entity[0].entity_name : SLICE_NULL;
        for (int32_t o = 0; o < entry->ops_count; o++) {
            const struct alter_client_quotas_request_ops *op = &entry->ops[o];
            if (op->remove)
                add_item(&list, "%.*s %.*s: %.*s removed", SLICE_ARG(type), SLICE_ARG(name), SLICE_ARG(op->key));
            else
                add_item(&list, "%.*s %.*s: %.*s=%g", SLICE_ARG(type), SLICE_ARG(name), SLICE_ARG(op->key), op->value);
        }
    }
    return finish_list(arena, &list, "changed", "quota", "quotas");
}

struct slice change_features(struct arena *arena, const struct update_features_request *request)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < request->feature_updates_count; i++)
        add_item(&list, "%.*s to %d", SLICE_ARG(request->feature_updates[i].feature), request->feature_updates[i].max_version_level);
    return finish_list(arena, &list, "set the level of", "feature", "features");
}

/* ---- security -------------------------------------------------------------------------------------------------------- */

static void add_acl_item(struct change_list *list, struct acl acl)
{
    add_item(list, "%s %.*s from %.*s %s on %s %s%.*s", acl.permission == ACL_ALLOW ? "allow" : "deny", SLICE_ARG(acl.principal),
             SLICE_ARG(acl.host), acl_operation_name((enum acl_operation)acl.operation), acl_resource_name((enum acl_resource)acl.resource),
             acl.pattern == ACL_PREFIXED ? "prefix " : "", SLICE_ARG(acl.name));
}

struct slice change_created_acls(struct arena *arena, const struct create_acls_request *request,
                                 const struct create_acls_response *response)
{
    struct change_list list = {.size = 0};
    for (int32_t i = 0; i < response->results_count; i++)
        if (!response->results[i].error_code) add_acl_item(&list, acl_of_creation(&request->creations[i]));
    return finish_list(arena, &list, "created", "ACL", "ACLs");
}

struct slice change_deleted_acls(struct arena *arena, const struct delete_acls_response *response)
{
    struct change_list list = {.size = 0};
    for (int32_t i = 0; i < response->filter_results_count; i++)
        for (int32_t k = 0; k < response->filter_results[i].matching_acls_count; k++)
            add_acl_item(&list, acl_of_deletion(&response->filter_results[i].matching_acls[k]));
    return finish_list(arena, &list, "deleted", "ACL", "ACLs");
}

struct slice change_users(struct arena *arena, const struct alter_user_scram_credentials_response *response)
{
    struct change_list list = {.size = 0};
    for (int32_t i = 0; i < response->results_count; i++)
        if (!response->results[i].error_code) add_item(&list, "%.*s", SLICE_ARG(response->results[i].user));
    return finish_list(arena, &list, "changed the SCRAM credentials of", "user", "users");
}
