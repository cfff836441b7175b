#include "broker/cli/tables/table_source.h"

#include "common/checked.h"
#include "proto/codec.h"

#define FETCH_WAIT_MS        200
#define FETCH_PARTITIONS_MAX 16 /* in one request, so that its response stays small */
#define PARTITION_BYTES      (1 << 20)

static struct table_source *source_of(struct table_world *world) { return CONTAINER_OF(world, struct table_source, warehouse.world); }
static struct client *client_of(const struct table_source *source) { return source->registry_options.client; }

static bool fail_by_client(struct table_source *source, enum kafka_error error, const char *subject)
{
    bool is_denied = error == KAFKA_TOPIC_AUTHORIZATION_FAILED || error == KAFKA_GROUP_AUTHORIZATION_FAILED;
    return world_fail(&source->warehouse.world, "%s: %s%s", subject, client_reason(client_of(source)),
                      is_denied ? " The login of the table's writer needs Read on the topic, and on its group " TABLE_GROUP_PREFIX "TOPIC"
                                : "");
}

/* ---- the topic ---- */

/* Also learns of brokers that have come. */
static bool find_leaders(struct table_source *source, bool is_first, struct arena *arena)
{
    struct client *client = client_of(source);
    struct metadata_response *metadata = NULL;
    enum kafka_error error = admin_metadata(client, CLIENT_ANY_NODE, &source->topic, 1, &metadata);
    if (!error && metadata->topics_count != 1) error = client_judge(client, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, SLICE_NULL);
    if (!error) error = client_judge(client, metadata->topics->error_code, SLICE_NULL);
    if (error) return fail_by_client(source, error, "the topic");
    client_learn_brokers(client, metadata);
    if (is_first) {
        source->topic_id = metadata->topics->topic_id;
        source->partition_count = metadata->topics->partitions_count;
        source->leaders = arena_calloc(arena, (size_t)source->partition_count, sizeof *source->leaders);
        for (int32_t p = 0; p < source->partition_count; p++) source->leaders[p] = (struct partition_leader){-1, -1};
    }
    error = admin_agreed_leaders(client, source->topic, source->topic_id, source->leaders, source->partition_count);
    return !error || fail_by_client(source, error, "the topic's leaders");
}

static void list_leader_offsets(struct table_source *source, int32_t leader, int64_t which, struct offset_range *ranges)
{
    struct client *client = client_of(source);
    struct list_offsets_request_topics topic = {.name = source->topic};
    struct list_offsets_response *response = NULL;
    topic.partitions = arena_calloc(client_arena(client), (size_t)source->partition_count, sizeof *topic.partitions);
    for (int32_t p = 0; p < source->partition_count; p++) {
        if (source->leaders[p].id == leader)
            topic.partitions[topic.partitions_count++] = (struct list_offsets_request_partitions){
                .partition_index = p, .current_leader_epoch = source->leaders[p].epoch, .timestamp = which};
    }
    if (topic.partitions_count == 0) return;
    enum kafka_error error = admin_list_offsets(client, leader, &topic, 1, ADMIN_READ_COMMITTED, &response);
    if (error) fail_by_client(source, error, "the topic's offsets");
    for (int32_t i = 0; !error && response && response->topics_count == 1 && i < response->topics->partitions_count; i++) {
        const struct list_offsets_response_partitions *got = &response->topics->partitions[i];
        if (got->error_code)
            world_fail(&source->warehouse.world, "partition %d: %s", got->partition_index, kafka_error_message(got->error_code));
        if (got->error_code || got->partition_index < 0 || got->partition_index >= source->partition_count) continue;
        *(which == OFFSETS_EARLIEST ? &ranges[got->partition_index].start : &ranges[got->partition_index].end) = got->offset;
    }
}

/* ListOffsets knows the topic only by its name, so its id is checked again afterwards. */
static bool describe_source_topic(struct table_world *world, const char *topic, struct arena *arena, struct topic_facts *out)
{
    struct table_source *source = source_of(world);
    struct client *client = client_of(source);
    char id[UUID_TEXT_SIZE] = "";
    size_t node_count = 0;
    source->topic = slice_str(topic);
    if (!find_leaders(source, true, arena)) return false;
    if (source->partition_count == 0) return world_fail(world, "the topic has no partitions yet");
    if (!uuid_is_zero(source->topic_id)) uuid_text(source->topic_id, id);
    *out = (struct topic_facts){arena_text(arena, client_cluster_id(client)), arena_text(arena, slice_str(id)), source->partition_count,
                                arena_calloc(arena, (size_t)source->partition_count, sizeof *out->partitions)};
    for (int32_t p = 0; p < out->partition_count; p++) {
        out->partitions[p] = (struct offset_range){-1, -1};
        if (source->leaders[p].id < 0) world_fail(world, "partition %d has no leader", p);
    }
    for (size_t i = 0; client_nodes(client, &node_count) && i < node_count; i++) {
        list_leader_offsets(source, client_nodes(client, &node_count)[i].id, OFFSETS_EARLIEST, out->partitions);
        list_leader_offsets(source, client_nodes(client, &node_count)[i].id, OFFSETS_LATEST, out->partitions);
    }
    for (struct offset_range *range = out->partitions; range < out->partitions + out->partition_count; range++)
        *range = range->start < 0 || range->end < 0 ? (struct offset_range){-1, -1}
                                                    : (struct offset_range){range->start, max_i64(range->start, range->end)};
    source->ranges = out->partitions;
    struct metadata_response_topics *now = NULL;
    enum kafka_error error = admin_describe_topic(client, CLIENT_ANY_NODE, source->topic, &now);
    if (error) return fail_by_client(source, error, "the topic");
    return uuid_equal(now->topic_id, source->topic_id) || world_fail(world, "the topic was created again meanwhile");
}

/* Returns false if a leader may have changed. */
static bool fetch_from_leader(struct table_source *source, int32_t leader, const struct admin_fetch *fetches, int32_t count,
                              table_fetch_fn *take, void *user)
{
    struct client *client = client_of(source);
    struct fetch_response_responses *response = NULL;
    enum kafka_error error = admin_fetch_several(client, leader, fetches, count, &response);
    bool is_settled = !error || error == KAFKA_THROTTLING_QUOTA_EXCEEDED;
    if (error) fail_by_client(source, error, "fetching");
    for (int32_t i = 0; response && i < response->partitions_count; i++) {
        is_settled &= !response->partitions[i].error_code;
        take(user, &response->partitions[i]);
    }
    if (error == KAFKA_THROTTLING_QUOTA_EXCEEDED) (void)client_may_try_again(client, client_now_us(client));
    return is_settled;
}

/* Asks the leader of the first partition. The caller begins with another one each time. */
static void fetch_topic(struct table_world *world, const struct log_position *positions, size_t count, table_fetch_fn *take, void *user)
{
    struct table_source *source = source_of(world);
    struct client *client = client_of(source);
    struct arena_mark mark = arena_mark(client_arena(client));
    struct admin_fetch fetches[FETCH_PARTITIONS_MAX];
    int32_t leader = source->leaders[positions->partition].id, fetch_count = 0;
    bool expects_records = positions->offset < source->ranges[positions->partition].end;
    for (const struct log_position *at = positions; at < positions + count && fetch_count < FETCH_PARTITIONS_MAX; at++) {
        if (source->leaders[at->partition].id != leader) continue;
        fetches[fetch_count++] = (struct admin_fetch){.partition = {source->topic, source->topic_id, at->partition},
                                                      .leader_epoch = source->leaders[at->partition].epoch,
                                                      .last_fetched_epoch = at->epoch,
                                                      .offset = at->offset,
                                                      .bytes = PARTITION_BYTES,
                                                      .wait_ms = expects_records ? FETCH_WAIT_MS : 0,
                                                      .is_read_committed = true};
    }
    if (leader < 0 || !fetch_from_leader(source, leader, fetches, fetch_count, take, user)) {
        const char *reason = arena_text(client_arena(client), slice_str(leader < 0 ? "it has no leader" : world->reason));
        (void)client_may_try_again(client, client_now_us(client));
        if (find_leaders(source, false, NULL)) world_fail(world, "%s", reason);
    }
    arena_rewind(client_arena(client), mark);
}

/* ---- schemas ---- */

static struct schema_supplier open_round_schemas(struct table_source *source)
{
    if (!source->registry) source->registry = registry_client_create(&source->registry_options);
    if (!source->codec) source->codec = record_codec_create(source->registry);
    return record_codec_supplier(source->codec);
}

/* A cluster that has schemas, but no registry to ask, must not get rows of bytes for good. */
static struct schema_match find_source_schema(void *user, const char *subject, const struct value_frame *frame)
{
    struct table_source *source = user;
    struct schema_supplier schemas = open_round_schemas(source);
    struct schema_match match = schemas.find(schemas.user, subject, frame);
    if (match.relation == RELATION_MISSING && registry_is_absent(source->registry) && registry_may_have_schemas(source->registry))
        match.relation = RELATION_UNKNOWN;
    return match;
}

static struct schema_match find_source_format(void *source, const char *subject, bool is_needed)
{
    struct schema_supplier schemas = open_round_schemas(source);
    return schemas.latest(schemas.user, subject, is_needed);
}

static void forget_older_schemas(struct table_source *source)
{
    while (source->older_count > 0) loaded_schema_deinit(&source->older_schemas[--source->older_count]);
    source->has_older_schemas = false;
}

/* Versions that are deleted or cannot be read are left out. */
static bool load_older_schemas(struct table_source *source, const char *subject, int32_t latest)
{
    struct schema_fetch fetch;
    forget_older_schemas(source);
    schema_fetch_init(&fetch, source->registry);
    const json_t *versions = schema_fetch_document(&fetch, "/subjects/%s/versions", schema_fetch_escape(&fetch, subject));
    bool is_answered = versions || fetch.failure == FETCH_MISSING;
    for (size_t i = doc_size(versions); is_answered && source->older_count < OLDER_SCHEMAS_MAX && i > 0; i--) {
        long long version = jansson()->json_integer_value(doc_at(versions, i - 1));
        struct loaded_schema loaded = {0};
        if (version >= latest) continue;
        if (schema_fetch_version(&fetch, subject, ARENA_TEXT(&fetch.arena, "%lld", version), &loaded)) {
            source->older_schemas[source->older_count++] = loaded;
            continue;
        }
        loaded_schema_deinit(&loaded);
        is_answered = fetch.failure == FETCH_MISSING || fetch.failure == FETCH_UNREADABLE;
    }
    source->has_older_schemas = is_answered || world_fail(&source->warehouse.world, "%s", fetch.reason);
    schema_fetch_deinit(&fetch);
    return is_answered;
}

static struct schema_match find_older_source_schema(struct table_world *world, const char *subject, int32_t version)
{
    struct table_source *source = source_of(world);
    if (!source->has_older_schemas && !load_older_schemas(source, subject, version))
        return (struct schema_match){.relation = RELATION_UNKNOWN, .reason = world->reason};
    for (size_t i = 0; i < source->older_count; i++) {
        const struct record_schema *schema = &source->older_schemas[i].schema;
        if (schema->version < version) return (struct schema_match){.relation = RELATION_OWN, .schema = schema};
    }
    return (struct schema_match){.relation = RELATION_MISSING, .reason = "there is no older version"};
}

void table_source_init(struct table_source *source, const struct registry_options *options)
{
    struct table_world *world = &source->warehouse.world;
    source->registry_options = *options;
    world->describe = describe_source_topic;
    world->fetch = fetch_topic;
    world->find_older_schema = find_older_source_schema;
    world->schemas = (struct schema_supplier){find_source_schema, find_source_format, source};
}

void table_source_end_round(struct table_source *source)
{
    forget_older_schemas(source);
    record_codec_destroy(source->codec);
    registry_client_destroy(source->registry);
    source->codec = NULL;
    source->registry = NULL;
}

/* ---- the group ---- */

static struct slice name_table_group(struct client *client, struct slice topic)
{
    return arena_printf(client_arena(client), TABLE_GROUP_PREFIX "%.*s", SLICE_ARG(topic));
}

struct offset_commit_request_topics table_source_make_offsets(const char *topic, int32_t count, struct arena *arena)
{
    struct offset_commit_request_topics offsets = {.name = slice_str(topic), .partitions_count = count};
    offsets.partitions = arena_calloc(arena, (size_t)count, sizeof *offsets.partitions);
    for (int32_t p = 0; p < count; p++) offsets.partitions[p] = (struct offset_commit_request_partitions){p, 0, -1, -1, SLICE_LITERAL("")};
    return offsets;
}

bool table_source_read_report(struct table_source *source, const char *topic, struct table_report *out)
{
    struct client *client = client_of(source);
    struct offset_fetch_response_groups *group = NULL;
    *out = (struct table_report){table_source_make_offsets(topic, 1, client_arena(client)), TABLE_STATUS_UNKNOWN, false, false};
    enum kafka_error error = admin_fetch_offsets(client, CLIENT_COORDINATOR, name_table_group(client, slice_str(topic)), &group);
    if (error) return fail_by_client(source, error, "the table's group");
    for (int32_t i = 0; i < group->topics_count; i++) {
        const struct offset_fetch_response_groups_topics *own = &group->topics[i];
        if (!slice_equal_str(own->name, topic) || own->partitions_count == 0) continue;
        out->offsets = table_source_make_offsets(topic, own->partitions_count, client_arena(client));
        for (const struct offset_fetch_response_groups_topics_partitions *got = own->partitions;
             got < own->partitions + own->partitions_count; got++) {
            if (got->partition_index < 0 || got->partition_index >= own->partitions_count || got->error_code) continue;
            out->offsets.partitions[got->partition_index].committed_offset = max_i64(got->committed_offset, 0);
            if (got->partition_index > 0) continue;
            out->status = table_status_decode(got->metadata);
            out->keeps_offsets = slice_equal_str(got->metadata, TABLE_RESUME_AT_OFFSETS);
            out->asks_to_resume = out->keeps_offsets || slice_equal_str(got->metadata, TABLE_RESUME_REQUEST);
        }
    }
    return true;
}

bool table_source_commit(struct table_source *source, struct offset_commit_request_topics offsets, struct slice metadata)
{
    struct client *client = client_of(source);
    struct offset_commit_request request;
    CODEC_INIT(offset_commit_request, &request);
    offsets.partitions[0].committed_metadata = metadata;
    request.group_id = name_table_group(client, offsets.name);
    request.topics = &offsets;
    request.topics_count = 1;
    enum kafka_error error = admin_send_commit(client, CLIENT_COORDINATOR, &request);
    return !error || fail_by_client(source, error, "the table's group");
}
