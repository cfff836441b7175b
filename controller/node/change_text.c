#include "controller/node/change_text.h"

#include "common/checked.h"
#include "common/config/config.h"
#include "common/config/listener_settings.h"
#include "common/map.h"
#include "common/mem.h"
#include "common/str.h"
#include "common/writer.h"
#include "controller/control/acl_control.h"
#include "controller/control/config_control.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/links.h"
#include "proto/pb_build.h"

#include <stdarg.h>
#include <stdio.h>

#define SHOWN_MAX        5   /* things that are named */
#define TEXT_MAX         700 /* of a log line */
#define ITEM_SHOWN       300
#define PART_BYTES       32768
#define OPERATION_SET    0
#define OPERATION_DELETE 1
#define OPERATION_APPEND 2

struct change_list {
    struct writer items; /* with NULs between them */
    uint32_t count;
    const uint8_t *last_resource; /* a long name is not repeated for each of its settings */
};

static void add_words_of(struct change_list *list, const char *format, va_list arguments) PRINTF_LIKE(2, 0);
static void add_words_of(struct change_list *list, const char *format, va_list arguments)
{
    char small[TEXT_MAX];
    va_list again;
    va_copy(again, arguments);
    size_t size = (size_t)vsnprintf(small, sizeof small, format, arguments);
    char *large = size < sizeof small ? NULL : mem_alloc(size + 1);
    if (large) (void)vsnprintf(large, size + 1, format, again);
    va_end(again);
    writer_bytes(&list->items, slice_make(large ? large : small, size));
    mem_free(large);
}

/* Adds to the last item. */
static void add_words(struct change_list *list, const char *format, ...) PRINTF_LIKE(2, 3);
static void add_words(struct change_list *list, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    add_words_of(list, format, arguments);
    va_end(arguments);
}

static void add_item(struct change_list *list, const char *format, ...) PRINTF_LIKE(2, 3);
static void add_item(struct change_list *list, const char *format, ...)
{
    va_list arguments;
    if (list->count++ > 0) writer_u8(&list->items, 0);
    va_start(arguments, format);
    add_words_of(list, format, arguments);
    va_end(arguments);
}

static struct slice summarize_items(struct arena *arena, const char *head, struct slice items, uint32_t count)
{
    struct slice text = slice_str(head), item;
    uint32_t shown = 0;
    for (; shown < SHOWN_MAX && text.n + ITEM_SHOWN < TEXT_MAX && str_split(&items, 0, &item); shown++)
        text = arena_printf(arena, "%s%s %.*s%s", (const char *)text.p, shown ? "," : ":", (int)min_size(item.n, ITEM_SHOWN),
                            (const char *)item.p, item.n > ITEM_SHOWN ? "..." : "");
    return shown == count ? text : arena_printf(arena, "%s and %u more", (const char *)text.p, count - shown);
}

static struct change_part *take_change_part(struct arena *arena, const char *head, struct slice *items)
{
    struct change_part *part = arena_alloc(arena, sizeof *part);
    LOCAL_WRITER(line, 0);
    writer_bytes(&line, slice_str(head));
    for (struct slice item, gap = SLICE_LITERAL(": "); writer_size(&line) < PART_BYTES && str_split(items, 0, &item);
         gap = SLICE_LITERAL(", ")) {
        writer_bytes(&line, gap);
        writer_bytes(&line, item);
    }
    part->text = arena_copy(arena, writer_slice(&line));
    return part;
}

static struct change_text finish_list(struct arena *arena, struct change_list *list, const char *verb, const char *one, const char *many)
{
    if (list->count == 0) return (struct change_text){0};
    const char *head = ARENA_TEXT(arena, "%s %u %s", verb, list->count, list->count == 1 ? one : many);
    struct slice items = writer_slice(&list->items);
    struct change_text change = {.summary = summarize_items(arena, head, items, list->count)};
    struct change_part *last = change.parts = items.n > 0 ? take_change_part(arena, head, &items) : NULL;
    while (last && items.n > 0) {
        last->next = take_change_part(arena, ARENA_TEXT(arena, "%s, continued", head), &items);
        last = last->next;
    }
    writer_deinit(&list->items);
    return change;
}

/* ---- topics ---------------------------------------------------------------------------------------------------------- */

struct change_text change_created_topics(struct arena *arena, const struct create_topics_request *request,
                                         const struct create_topics_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0, next = 0; i < response->topics_count; i++) {
        const struct create_topics_response_topics *topic = &response->topics[i];
        if (topic->error_code == 0 && topic->topic_config_error_code) /* the client may not know its counts */
            add_item(&list, "%.*s", SLICE_ARG(topic->name));
        else if (topic->error_code == 0)
            add_item(&list, "%.*s (partitions %d, replicas %d)", SLICE_ARG(topic->name), topic->num_partitions, topic->replication_factor);
        while (next < request->topics_count && !slice_equal(request->topics[next].name, topic->name)) next++;
        for (int32_t c = 0; topic->error_code == 0 && next < request->topics_count && c < request->topics[next].configs_count; c++)
            add_words(&list, " %.*s=%.*s", SLICE_ARG(request->topics[next].configs[c].name),
                      SLICE_ARG(request->topics[next].configs[c].value));
    }
    return finish_list(arena, &list, "created", "topic", "topics");
}

struct change_text change_deleted_topics(struct arena *arena, const struct delete_topics_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < response->responses_count; i++)
        if (response->responses[i].error_code == 0) add_item(&list, "%.*s", SLICE_ARG(response->responses[i].name));
    return finish_list(arena, &list, "deleted", "topic", "topics");
}

struct change_text change_partitions(struct arena *arena, const struct create_partitions_request *request,
                                     const struct create_partitions_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0, asked = 0; i < response->results_count && asked < request->topics_count; asked++) {
        const struct create_partitions_request_topics *topic = &request->topics[asked];
        if (!slice_equal(topic->name, response->results[i].name)) continue; /* a repeat, which has no result */
        if (response->results[i++].error_code == 0) add_item(&list, "%.*s to %d", SLICE_ARG(topic->name), topic->count);
    }
    return finish_list(arena, &list, "raised the number of partitions of", "topic", "topics");
}

/* ---- settings -------------------------------------------------------------------------------------------------------- */

/* Only brokers have secret settings. Of theirs only known ones are shown, and no passwords. */
static bool may_show(int8_t resource_type, struct slice name)
{
    if (resource_type != CONFIG_RESOURCE_BROKER) return true;
    struct listener_key parts;
    const struct setting *setting =
        listener_key_parse(name, &parts) ? &config_table[parts.key] : setting_find(config_table, CONFIG_COUNT, name);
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
    bool is_repeated = resource.n > ITEM_SHOWN && resource.p == list->last_resource;
    list->last_resource = resource.p;
    if (is_repeated) resource = SLICE_LITERAL("(the same)");
    if (operation == OPERATION_DELETE) {
        add_item(list, "%s%.*s: %.*s removed", whose, SLICE_ARG(resource), SLICE_ARG(name));
        return;
    }
    const char *sign = operation == OPERATION_SET ? "=" : operation == OPERATION_APPEND ? "+=" : "-=";
    if (!may_show(type, name)) value = HIDDEN;
    add_item(list, "%s%.*s: %.*s%s%.*s", whose, SLICE_ARG(resource), SLICE_ARG(name), sign, SLICE_ARG(value));
}

struct change_text change_settings(struct arena *arena, const struct incremental_alter_configs_request *request,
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

struct change_text change_all_settings(struct arena *arena, const struct alter_configs_request *request,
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

struct change_text change_replicas(struct arena *arena, const struct alter_partition_reassignments_request *request,
                                   const struct alter_partition_reassignments_response *response)
{
    struct change_list list = {0};
    for (int32_t t = 0; t < response->responses_count; t++)
        for (int32_t p = 0; p < response->responses[t].partitions_count; p++) {
            const struct alter_partition_reassignments_request_partitions *asked = &request->topics[t].partitions[p];
            if (response->responses[t].partitions[p].error_code) continue;
            add_item(&list, "%.*s-%d %s", SLICE_ARG(request->topics[t].name), asked->partition_index,
                     asked->replicas_count > 0 ? "on" : "cancelled");
            for (int32_t r = 0; r < asked->replicas_count; r++) add_words(&list, " %d", asked->replicas[r]);
        }
    return finish_list(arena, &list, "asked for other replicas of", "partition", "partitions");
}

struct change_text change_leaders(struct arena *arena, const struct elect_leaders_request *request,
                                  const struct elect_leaders_response *response)
{
    struct change_list list = {0};
    for (int32_t t = 0; t < response->replica_election_results_count; t++) {
        const struct elect_leaders_response_replica_election_results *topic = &response->replica_election_results[t];
        for (int32_t p = 0; p < topic->partition_result_count; p++)
            if (!topic->partition_result[p].error_code)
                add_item(&list, "%.*s-%d", SLICE_ARG(topic->topic), topic->partition_result[p].partition_id);
    }
    return finish_list(arena, &list,
                       request->election_type ? "asked for an unclean election of leaders in" : "asked for an election of leaders in",
                       "partition", "partitions");
}

static void add_quota(struct change_list *list, const struct alter_client_quotas_request_entries *entry,
                      const struct alter_client_quotas_request_ops *op)
{
    for (int32_t i = 0; i < entry->entity_count; i++) {
        struct slice name = slice_is_null(entry->entity[i].entity_name) ? SLICE_LITERAL("(default)") : entry->entity[i].entity_name;
        (i ? add_words : add_item)(list, "%s%.*s %.*s", i ? " " : "", SLICE_ARG(entry->entity[i].entity_type), SLICE_ARG(name));
    }
    if (op->remove)
        add_words(list, ": %.*s removed", SLICE_ARG(op->key));
    else
        add_words(list, ": %.*s=%.15g", SLICE_ARG(op->key), op->value);
}

struct change_text change_quotas(struct arena *arena, const struct alter_client_quotas_request *request,
                                 const struct alter_client_quotas_response *response)
{
    struct change_list list = {0};
    for (int32_t e = 0; e < response->entries_count; e++)
        for (int32_t o = 0; !response->entries[e].error_code && o < request->entries[e].ops_count; o++)
            add_quota(&list, &request->entries[e], &request->entries[e].ops[o]);
    return finish_list(arena, &list, "changed", "quota", "quotas");
}

struct change_text change_features(struct arena *arena, const struct update_features_request *request)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < request->feature_updates_count; i++)
        add_item(&list, "%.*s to %d", SLICE_ARG(request->feature_updates[i].feature), request->feature_updates[i].max_version_level);
    return finish_list(arena, &list, "set the level of", "feature", "features");
}

/* ---- security -------------------------------------------------------------------------------------------------------- */

static void add_acl_item(struct change_list *list, const char *verb, struct acl acl)
{
    add_item(list, "%s%s %.*s from %.*s %s on %s %s%.*s", verb, acl.permission == ACL_ALLOW ? "allow" : "deny", SLICE_ARG(acl.principal),
             SLICE_ARG(acl.host), acl_operation_name((enum acl_operation)acl.operation), acl_resource_name((enum acl_resource)acl.resource),
             acl.pattern == ACL_PREFIXED ? "prefix " : "", SLICE_ARG(acl.name));
}

struct change_text change_created_acls(struct arena *arena, const struct create_acls_request *request,
                                       const struct create_acls_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < response->results_count; i++)
        if (!response->results[i].error_code) add_acl_item(&list, "", acl_of_creation(&request->creations[i]));
    return finish_list(arena, &list, "created", "ACL", "ACLs");
}

struct change_text change_deleted_acls(struct arena *arena, const struct delete_acls_response *response)
{
    struct change_list list = {0};
    for (int32_t i = 0; i < response->filter_results_count; i++)
        for (int32_t k = 0; k < response->filter_results[i].matching_acls_count; k++)
            add_acl_item(&list, "", acl_of_deletion(&response->filter_results[i].matching_acls[k]));
    return finish_list(arena, &list, "deleted", "ACL", "ACLs");
}

static void add_credential(struct change_list *list, const struct map *changed, struct slice user, int8_t mechanism, const char *what)
{
    if (map_get(changed, user)) add_item(list, "%.*s (SCRAM-SHA-%d %s)", SLICE_ARG(user), mechanism == 1 ? 256 : 512, what);
}

struct change_text change_users(struct arena *arena, const struct alter_user_scram_credentials_request *request,
                                const struct alter_user_scram_credentials_response *response)
{
    struct change_list list = {0};
    struct map changed = {0};
    for (int32_t i = 0; i < response->results_count; i++)
        if (!response->results[i].error_code && !map_get(&changed, response->results[i].user))
            map_put(&changed, response->results[i].user, &list);
    for (int32_t i = 0; i < request->deletions_count; i++)
        add_credential(&list, &changed, request->deletions[i].name, request->deletions[i].mechanism, "removed");
    for (int32_t i = 0; i < request->upsertions_count; i++)
        add_credential(&list, &changed, request->upsertions[i].name, request->upsertions[i].mechanism, "set");
    map_deinit(&changed);
    return finish_list(arena, &list, "changed the SCRAM credentials of", "user", "users");
}

/* ---- records ---------------------------------------------------------------------------------------------------------- */

struct record_words {
    struct change_list list;
    const struct image *image;
    uint32_t new_partitions, new_leaders;
};

static const struct image_topic *topic_of_record(const struct record_words *words, ProtobufCBinaryData topic_id)
{
    struct uuid id;
    return pb_uuid(topic_id, &id) ? image_topic_by_id(words->image, id) : NULL;
}

static void add_partition_record(struct record_words *words, const Skiff__PartitionChangeRecord *record)
{
    const struct image_topic *topic = topic_of_record(words, record->topic_id);
    if (!topic || record->partition >= topic->partition_count) return;
    const struct image_partition *before = &topic->partitions[record->partition];
    words->new_leaders += record->state->leader != before->leader;
    if (record->state->recovering && !before->recovering)
        add_item(&words->list, "%s-%d: unclean election of broker %d", topic->name, record->partition, record->state->leader);
    if (record->n_replicas > 0) add_item(&words->list, "%s-%d: replicas", topic->name, record->partition);
    for (size_t i = 0; i < record->n_replicas; i++) add_words(&words->list, " %d", record->replicas[i]);
}

static void add_deletion_record(struct record_words *words, const Skiff__DeletedTopicRecord *record)
{
    struct uuid id;
    const struct image_deleted_topic *deleted = pb_uuid(record->topic_id, &id) ? image_deleted_get(words->image, id) : NULL;
    const struct image_topic *topic = topic_of_record(words, record->topic_id);
    if (deleted && record->step == SKIFF__DELETION_STEP__DELETION_STEP_PURGE) add_item(&words->list, "purged topic %s", deleted->name);
    if (topic && record->step == SKIFF__DELETION_STEP__DELETION_STEP_KEEP) add_item(&words->list, "deleted topic %s", topic->name);
}

/* Most notes are bookkeeping. Those of a single broker say that it is cordoned, demoted or removed. */
static void add_config_record(struct record_words *words, const Skiff__ConfigRecord *record)
{
    bool is_of_broker = record->resource == SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_BROKER && *record->resource_name;
    if (!note_is_name(record->name))
        add_setting(&words->list, (int8_t)record->resource, slice_str(record->resource_name), slice_str(record->name),
                    record->removed ? OPERATION_DELETE : OPERATION_SET, slice_str(record->value));
    else if (is_of_broker)
        add_item(&words->list, "broker %s: %s %s", record->resource_name, record->name + strlen(NOTE_PREFIX),
                 record->removed ? "removed" : record->value);
    else if (strcmp(record->name, NOTE_LINKED) == 0)
        add_item(&words->list, "topic %s: the state of its link", record->resource_name);
    else if (strcmp(record->name, NOTE_READ_ONLY) == 0)
        add_item(&words->list, "topic %s: %s", record->resource_name, record->removed ? "writable" : "read-only");
}

static void add_acl_record(struct change_list *list, const Skiff__AclRecord *record)
{
    add_acl_item(list, record->removed ? "deleted ACL " : "created ACL ",
                 (struct acl){(int8_t)record->resource_type, (int8_t)record->pattern_type, (int8_t)record->operation,
                              (int8_t)record->permission, slice_str(record->name), slice_str(record->principal), slice_str(record->host)});
}

static void add_broker_record(struct change_list *list, const Skiff__BrokerChangeRecord *record)
{
    add_item(list, "broker %d %s", record->broker_id, record->fenced ? "fenced" : record->in_controlled_shutdown ? "stopping" : "unfenced");
}

static void add_record(struct record_words *words, const Skiff__MetadataRecord *record)
{
    struct change_list *list = &words->list;
    switch ((int)record->body_case) {
    case SKIFF__METADATA_RECORD__BODY_PARTITION: words->new_partitions++; break;
    case SKIFF__METADATA_RECORD__BODY_PARTITION_CHANGE: add_partition_record(words, record->partition_change); break;
    case SKIFF__METADATA_RECORD__BODY_DELETED_TOPIC: add_deletion_record(words, record->deleted_topic); break;
    case SKIFF__METADATA_RECORD__BODY_CONFIG: add_config_record(words, record->config); break;
    case SKIFF__METADATA_RECORD__BODY_ACL: add_acl_record(list, record->acl); break;
    case SKIFF__METADATA_RECORD__BODY_BROKER_CHANGE: add_broker_record(list, record->broker_change); break;
    case SKIFF__METADATA_RECORD__BODY_TOPIC: add_item(list, "created topic %s", record->topic->name); break;
    case SKIFF__METADATA_RECORD__BODY_CLUSTER: add_item(list, "created cluster %s", record->cluster->cluster_id); break;
    case SKIFF__METADATA_RECORD__BODY_FEATURE: add_item(list, "%s=%u", record->feature->name, record->feature->level); break;
    case SKIFF__METADATA_RECORD__BODY_REGISTER_BROKER: add_item(list, "registered broker %d", record->register_broker->broker_id); break;
    case SKIFF__METADATA_RECORD__BODY_UNREGISTER_BROKER: add_item(list, "removed broker %d", record->unregister_broker->broker_id); break;
    case SKIFF__METADATA_RECORD__BODY_SCRAM: add_item(list, "the password of user %s", record->scram->name); break;
    case SKIFF__METADATA_RECORD__BODY_PRODUCER_IDS:
    case SKIFF__METADATA_RECORD__BODY_TIER:
    case SKIFF__METADATA_RECORD__BODY_LEFTOVERS:
    case SKIFF__METADATA_RECORD__BODY_DELETION_CLOCK:
    case SKIFF__METADATA_RECORD__BODY_PENDING_MARKER: break;
    default: add_item(list, "a record %s", protobuf_c_message_descriptor_get_field(record->base.descriptor, record->body_case)->name);
    }
}

struct change_text change_of_records(struct arena *arena, const struct image *image, const char *verb, struct buf *const *batches,
                                     uint32_t count)
{
    struct record_words words = {.image = image};
    for (uint32_t i = 0; i < count; i++) {
        struct arena_mark mark = arena_mark(arena);
        const Skiff__MetadataBatch *batch = pb_unpack(&skiff__metadata_batch__descriptor, buf_slice(batches[i]), arena);
        for (size_t k = 0; batch && k < batch->n_records; k++) add_record(&words, batch->records[k]);
        words.list.last_resource = NULL;
        arena_rewind(arena, mark);
    }
    if (words.new_partitions) add_item(&words.list, "new partitions: %u", words.new_partitions);
    if (words.new_leaders) add_item(&words.list, "partitions with another leader: %u", words.new_leaders);
    return finish_list(arena, &words.list, verb, "change", "changes");
}
