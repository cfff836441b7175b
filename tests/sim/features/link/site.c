#include "tests/sim/features/link/site.h"

#include "common/checked.h"
#include "common/str.h"
#include "tests/sim/cluster/cluster.h"

#define SITE_REQUEST_US (2L * SIM_SECOND)

/* ---- nodes ---- */

struct site *site_of_fixture(struct fixture *fixture, struct host *client)
{
    struct site *site = mem_alloc(sizeof *site);
    *site = (struct site){.count = fixture->node_count, .fixture = fixture, .client = client};
    for (int i = 0; i < site->count; i++) site->nodes[i] = (struct site_node){fixture->nodes[i].host, &fixture->nodes[i].broker};
    return site;
}

struct site *site_of_cluster(struct cluster *cluster, struct host *client)
{
    struct site *site = mem_alloc(sizeof *site);
    *site = (struct site){.count = (int)cluster->node_count, .cluster = cluster, .client = client};
    for (int i = 0; i < site->count; i++) {
        site->nodes[i] = (struct site_node){{.sim = cluster->sim, .node = cluster->nodes[i].node}, &cluster->nodes[i].broker};
        memcpy(site->nodes[i].host.name, cluster->workload.hosts[i], sizeof site->nodes[i].host.name);
    }
    return site;
}

void site_list_brokers(const struct site *site, uint64_t first, char text[static 160])
{
    for (int i = 0, used = 0; i < site->count; i++) {
        uint32_t id = (uint32_t)((first + (uint64_t)i) % (uint64_t)site->count);
        if (site->cluster && !cluster_is_broker(&site->cluster->nodes[id])) continue;
        used += snprintf(text + used, 160 - (size_t)used, "%s%s:%d", used ? "," : "", site->nodes[id].host.name, BROKER_PORT);
    }
}

bool site_is_active(const struct site *site)
{
    if (site->fixture) return fixture_is_active(site->fixture);
    for (const struct cluster_node *node = site->cluster->nodes; node < site->cluster->nodes + site->count; node++)
        if (cluster_is_broker(node) && !cluster_is_absent(node) && !(node->broker && broker_node_is_active(node->broker))) return false;
    return true;
}

/* ---- metadata ---- */

static const struct image *image_of_node(const struct site_node *node)
{
    return node && sim_node_is_running(node->host.node) && *node->broker ? broker_node_image(*node->broker) : NULL;
}

const struct image *site_image(const struct site *site)
{
    const struct image *newest = NULL;
    SITE_EACH(node, site)
    {
        const struct image *image = image_of_node(node);
        if (image && (!newest || image->index > newest->index)) newest = image;
    }
    return newest;
}

const struct image_topic *site_topic(const struct site *site, const char *name)
{
    const struct image *image = site_image(site);
    return image ? image_topic_by_name(image, slice_str(name)) : NULL;
}

const struct site_node *site_leader(const struct site *site, const char *topic, int32_t partition)
{
    const struct image_topic *found = site_topic(site, topic);
    int32_t leader = found && partition < found->partition_count ? found->partitions[partition].leader : NO_LEADER;
    return leader == NO_LEADER ? NULL : &site->nodes[leader];
}

struct replica_info site_replica(const struct site_node *node, const char *topic, int32_t partition)
{
    struct replica_info info = {.role = PARTITION_OFFLINE, .log_end = -1};
    const struct image_topic *found = image_of_node(node) ? image_topic_by_name(image_of_node(node), slice_str(topic)) : NULL;
    if (found) (void)replica_manager_info(replicas_with(*node->broker, found->id, partition), found->id, partition, &info);
    return info;
}

Skiff__LinkedPartition site_link_state(const struct site *site, const char *topic, int32_t partition)
{
    const struct image_topic *found = site_topic(site, topic);
    Skiff__LinkedPartition state = {0};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const Skiff__LinkedTopic *linked = found ? linked_topic_read(found, &arena) : NULL;
    if (linked && (size_t)partition < linked->n_partitions) state = *linked->partitions[partition];
    if (found) state.state = linked_state(linked, partition);
    arena_deinit(&arena);
    return state;
}

/* ---- requests ---- */

static const void *ask_connected_site(struct site *site, int16_t api_key, int16_t version, const void *request)
{
    caller_send(&site->caller, api_key, version, request);
    return caller_wait(&site->caller, SITE_REQUEST_US) && !site->caller.err ? caller_answer(&site->caller) : NULL;
}

const void *site_request(struct site *site, const struct site_node *node, int16_t api_key, int16_t version, const void *request)
{
    if (!image_of_node(node)) return NULL;
    caller_connect(&site->caller, site->client, &node->host, BROKER_PORT);
    const void *response = ask_connected_site(site, api_key, version, request);
    caller_disconnect(&site->caller);
    return response;
}

bool site_try_offset(struct site *site, const char *topic, int32_t partition, int64_t timestamp, int64_t *offset)
{
    struct list_offsets_request_partitions wanted = {.partition_index = partition, .current_leader_epoch = -1, .timestamp = timestamp};
    struct list_offsets_request_topics entry = {.name = slice_str(topic), .partitions = &wanted, .partitions_count = 1};
    const struct list_offsets_response *response =
        site_request(site, site_leader(site, topic, partition), API_LIST_OFFSETS, 5,
                     &(struct list_offsets_request){.replica_id = -1, .topics = &entry, .topics_count = 1});
    if (!response || response->topics->partitions->error_code) return false;
    *offset = response->topics->partitions->offset;
    return true;
}

bool site_try_group_offset(struct site *site, struct slice group, const char *topic, int32_t partition, int64_t *offset)
{
    struct offset_fetch_request_topics entry = {.name = slice_str(topic), .partition_indexes = &partition, .partition_indexes_count = 1};
    struct offset_fetch_request request = {.group_id = group, .topics = &entry, .topics_count = 1};
    *offset = -1;
    if (site_image(site) && !site_topic(site, "__consumer_offsets")) return true;
    SITE_EACH(node, site)
    {
        const struct offset_fetch_response *response = site_request(site, node, API_OFFSET_FETCH, 7, &request);
        if (!response || response->error_code || response->topics->partitions->error_code) continue;
        *offset = response->topics->partitions->committed_offset;
        return true;
    }
    return false;
}

/* ---- records ---- */

const char *site_value(int64_t serial, char text[static 32])
{
    (void)snprintf(text, 32, "<%09lld>", (long long)serial);
    return text;
}

static void take_site_batch(struct site_records *records, const struct record_batch *batch)
{
    struct record_iterator iterator;
    struct record record;
    struct txn_marker marker;
    if (batch->base_offset >= records->end) return;
    records->at[batch->base_offset].batch =
        map_hash(0, slice_make(batch->bytes.p + RECORD_BATCH_MAGIC_AT, batch->bytes.n - RECORD_BATCH_MAGIC_AT));
    records->epoch = records->at[batch->base_offset].epoch = batch->partition_leader_epoch;
    if (record_batch_read_marker(batch, &marker))
        for (struct site_record *open = records->at; open < records->at + batch->base_offset; open++) {
            if (!open->exists || open->producer_id != batch->producer_id) continue;
            open->is_committed = !marker.is_abort;
            open->producer_id = -1;
        }
    if (record_batch_is_control(batch) || batch->count == 0) return;
    CHECK_EQ(record_iterator_init(&iterator, batch, 1 << 24), ERR_OK);
    while (record_iterator_next(&iterator, &record) && record.offset < records->end) {
        struct site_record *read = &records->at[record.offset];
        read->exists = true;
        read->is_committed = !record_batch_is_transactional(batch);
        read->producer_id = read->is_committed ? -1 : batch->producer_id;
        read->key = map_hash(0, record.key);
        read->value = slice_is_null(record.value) ? 0 : map_hash(0, record.value);
        if (record.value.n < 2 || !str_parse_i64(slice_make(record.value.p + 1, record.value.n - 2), &read->serial)) read->serial = 0;
    }
    record_iterator_deinit(&iterator);
}

static bool fetch_site_records(struct site *site, const char *topic, int32_t partition, struct site_records *records)
{
    struct fetch_request request;
    struct fetch_request_partitions wanted;
    struct record_batch batch;
    CODEC_INIT(fetch_request, &request);
    CODEC_INIT(fetch_request_partitions, &wanted);
    request.replica_id = DEBUGGING_CONSUMER;
    request.max_wait_ms = 1000;
    request.min_bytes = 1;
    request.topics = &(struct fetch_request_topics){.topic = slice_str(topic), .partitions = &wanted, .partitions_count = 1};
    request.topics_count = 1;
    wanted.partition = partition;
    wanted.partition_max_bytes = 1 << 19;
    for (wanted.fetch_offset = records->start; wanted.fetch_offset < records->end;) {
        const struct fetch_response *response = ask_connected_site(site, API_FETCH, 12, &request);
        struct slice rest = response && response->responses_count ? response->responses->partitions->records : SLICE_NULL;
        if (rest.n == 0) return false;
        for (; record_batch_parse(rest, &batch) == ERR_OK; rest = slice_make(rest.p + batch.bytes.n, rest.n - batch.bytes.n)) {
            take_site_batch(records, &batch);
            wanted.fetch_offset = record_batch_next_offset(&batch);
        }
    }
    return true;
}

struct site_records *site_try_read(struct site *site, const struct site_node *node, const char *topic, int32_t partition)
{
    int64_t start = -1; /* the leader's may be in the object store */
    if (!node && !site_try_offset(site, topic, partition, LIST_OFFSETS_EARLIEST, &start)) return NULL;
    if (!node) node = site_leader(site, topic, partition);
    struct replica_info info = site_replica(node, topic, partition);
    if (info.log_end < 0) return NULL;
    struct site_records *records = mem_alloc(sizeof *records + (size_t)info.log_end * sizeof *records->at);
    *records = (struct site_records){start < 0 ? info.log_start : start, info.log_end, -1};
    /* A connection for each fetch could exceed a quota that an admin has set. */
    caller_connect(&site->caller, site->client, &node->host, BROKER_PORT);
    bool is_whole = fetch_site_records(site, topic, partition, records);
    caller_disconnect(&site->caller);
    if (is_whole) return records;
    mem_free(records);
    return NULL;
}

static bool is_visible(const struct site_records *records, int64_t offset)
{
    return offset < records->end && records->at[offset].exists && records->at[offset].is_committed;
}

/* Each side compacts by itself, so one may lack a tombstone, or a record whose key has a later one. */
int64_t site_find_difference(const struct site_records *source, const struct site_records *copy, bool is_compacted)
{
    struct map later_keys;
    int64_t differs_at = -1;
    map_init(&later_keys, 0);
    for (int64_t offset = max_i64(source->end, copy->end); offset-- > max_i64(source->start, copy->start);) {
        bool is_theirs = is_visible(source, offset), is_ours = is_visible(copy, offset);
        if (is_theirs || is_ours) {
            const struct site_record *any = &(is_theirs ? source : copy)->at[offset];
            bool is_replaced = map_get(&later_keys, MAP_KEY(&any->key)) != NULL;
            if (!is_replaced) map_put(&later_keys, MAP_KEY(&any->key), &later_keys);
            if (is_ours && (any->key != copy->at[offset].key || any->value != copy->at[offset].value)) differs_at = offset;
            if (is_theirs != is_ours && !(is_compacted && (is_replaced || !any->value))) differs_at = offset;
        }
        if (!is_compacted && offset < min_i64(source->end, copy->end) &&
            (source->at[offset].batch != copy->at[offset].batch || source->at[offset].epoch > copy->at[offset].epoch))
            differs_at = offset;
    }
    map_deinit(&later_keys);
    return differs_at;
}
