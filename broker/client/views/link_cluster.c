#include "broker/client/views/link_cluster.h"

#include "common/str.h"

#include <stdio.h>

#define BRIEF_REQUEST_MS 3000 /* for what a broker of the destination answers from memory */

struct link_cluster link_cluster_behind(struct link_cluster *via)
{
    return (struct link_cluster){.client = client_create_relayed(via->client), .via = via, .via_broker = ANY_BROKER};
}

/* NOLINTNEXTLINE(misc-no-recursion): a request passes through two clusters at most */
int32_t link_cluster_node(struct link_cluster *cluster, int32_t broker_id)
{
    const struct metadata_response_brokers *broker = broker_id == ANY_BROKER ? NULL : source_broker(&cluster->view, broker_id);
    struct slice host = SLICE_NULL;
    uint16_t port = 0;
    if (cluster->via)
        client_relay_through(cluster->client, link_cluster_node(cluster->via, cluster->via_broker), cluster->link->config_path, cluster->id,
                             cluster->is_skiff);
    if (broker && !cluster->via && client_find_node(cluster->client, broker_id)) return broker_id;
    if (broker) return client_node_at(cluster->client, broker->host, broker->port);
    (void)str_parse_host_port(slice_str(cluster->address), &host, &port);
    return client_node_at(cluster->client, host, port);
}

const Skiff__LinkAnswer *link_cluster_query(struct link_cluster *cluster, int32_t broker_id, uint32_t shard, const Skiff__LinkQuery *query)
{
    const Skiff__LinkAnswer *answer;
    if (!cluster->via) client_set_timeout(cluster->client, BRIEF_REQUEST_MS);
    (void)admin_query_links(cluster->client, link_cluster_node(cluster, broker_id), shard, query, &answer);
    client_set_timeout(cluster->client, LINK_REQUEST_MS);
    return answer;
}

enum kafka_error link_cluster_change(struct link_cluster *cluster, const Skiff__LinkChange *change)
{
    enum kafka_error error = admin_change_link(cluster->client, link_cluster_node(cluster, ANY_BROKER), change);
    return client_failure(cluster->client) ? KAFKA_NETWORK_EXCEPTION : (enum kafka_error)error;
}

/* ---- the view ---- */

/* A source's name may lead elsewhere while a command runs, so the command stays with the cluster that has answered first. */
static bool is_first_cluster(struct link_cluster *cluster, const char *address, const struct api_versions_response *versions,
                             struct slice id)
{
    char found[sizeof cluster->id];
    (void)snprintf(found, sizeof found, "%.*s", SLICE_ARG(id));
    if (*cluster->id && strcmp(found, cluster->id) != 0) {
        client_complain(cluster->client, "another cluster answers at %s: its id is %s, not %s", address, found, cluster->id);
        cluster->has_met_other = true;
        return false;
    }
    memcpy(cluster->id, found, sizeof found);
    cluster->is_skiff = !slice_is_null(versions->skiff_version);
    return true;
}

static bool load_view_from(struct link_cluster *cluster, const char *address)
{
    struct api_versions_response *versions;
    struct metadata_response *metadata;
    const char *last_address = cluster->address;
    cluster->address = address;
    int32_t node = link_cluster_node(cluster, ANY_BROKER);
    cluster->address = last_address;
    if (!cluster->via) client_set_timeout(cluster->client, BRIEF_REQUEST_MS);
    enum kafka_error error = admin_api_versions(cluster->client, node, &versions);
    client_set_timeout(cluster->client, LINK_REQUEST_MS);
    if (error) return false;
    if (source_version(versions, API_METADATA, 0) < 0) {
        client_complain(cluster->client, "%s has no Metadata API, as is usual for a controller's port: give a broker's address", address);
        return false;
    }
    if (source_metadata_request(versions, &(struct metadata_request){0}) < 0) {
        client_complain(cluster->client, "%s is too old for this Metadata request: a link needs Kafka 2.1 or later", address);
        return false;
    }
    if (admin_metadata(cluster->client, node, NULL, ADMIN_ALL, &metadata)) return false;
    if (cluster->via && !is_first_cluster(cluster, address, versions, metadata->cluster_id)) return false;
    source_view_deinit(&cluster->view);
    source_view_init(&cluster->view, versions, metadata, 0);
    cluster->address = address;
    return true;
}

bool link_cluster_load(struct link_cluster *cluster)
{
    struct arena *arena = client_arena(cluster->client);
    size_t count = 0;
    const struct client_node *nodes = client_nodes(cluster->client, &count);
    for (size_t i = 0; !cluster->via && i < count; i++) {
        const struct client_node *node = &nodes[(client_seed_index(cluster->client) + i) % count];
        if (load_view_from(cluster, client_address_text(arena, slice_str(node->host), node->port))) return true;
    }
    for (struct slice rest = slice_str(cluster->via ? cluster->link->source : NULL), address; str_split(&rest, ',', &address);)
        if (load_view_from(cluster, arena_text(arena, str_trim(address)))) return true;
    return false;
}

bool link_cluster_load_preferring(struct link_cluster *cluster, const char *id)
{
    if (*cluster->id) return link_cluster_load(cluster);
    (void)snprintf(cluster->id, sizeof cluster->id, "%s", id);
    cluster->has_met_other = false;
    if (link_cluster_load(cluster)) return true;
    *cluster->id = '\0';
    return cluster->has_met_other && link_cluster_load(cluster);
}

bool link_cluster_is_at_each_address(struct link_cluster *cluster)
{
    for (struct slice rest = slice_str(cluster->link->source), address; str_split(&rest, ',', &address);)
        if (!load_view_from(cluster, arena_text(client_arena(cluster->client), str_trim(address)))) return false;
    return true;
}

void link_cluster_deinit(struct link_cluster *cluster) { source_view_deinit(&cluster->view); }

/* ---- logs ---- */

/* A command plans with the leader epochs of one view, so it cannot simply go on with the new leader. */
static const char *advise_on_leader(enum kafka_error error)
{
    bool has_changed = error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_FENCED_LEADER_EPOCH || error == KAFKA_UNKNOWN_LEADER_EPOCH ||
                       error == KAFKA_OFFSET_NOT_AVAILABLE;
    if (has_changed) return ". Its leader has changed meanwhile, so try again";
    return error == KAFKA_LEADER_NOT_AVAILABLE ? ". Start the brokers that have its replicas, and repeat the command when it has a leader"
                                               : "";
}

static bool complain_of_partition(const struct link_cluster *cluster, struct slice topic, int32_t partition, enum kafka_error error)
{
    client_complain(cluster->client, "%.*s-%d %s: %s%s", SLICE_ARG(topic), partition, cluster->via ? "at the source" : "here",
                    kafka_error_name(error), advise_on_leader(error));
    return false;
}

/* The cluster has just sent its metadata, so a leader that does not respond has probably stopped since then. */
static bool complain_of_silence(const struct link_cluster *cluster)
{
    if (client_failure(cluster->client))
        client_complain(cluster->client, "%s. If that broker has just stopped, try again", client_reason(cluster->client));
    return false;
}

static bool list_offsets_at(struct link_cluster *cluster, int32_t broker_id, const struct map *topics, int64_t timestamp,
                            enum admin_reader reader)
{
    struct list_offsets_request request = {0};
    struct list_offsets_response *response;
    MAP_FOR_EACH (topics, const struct topic_offsets, topic) {
        const struct metadata_response_topics *known = source_topic(&cluster->view, slice_str(topic->name));
        CODEC_EACH (partition, known, partitions)
            if (partition->leader_id == broker_id)
                list_offsets_add(client_arena(cluster->client), &request, known->name, partition->partition_index, partition->leader_epoch,
                                 timestamp);
    }
    if (request.topics_count == 0) return true;
    int32_t node = link_cluster_node(cluster, broker_id);
    if (admin_list_offsets(cluster->client, node, request.topics, request.topics_count, reader, &response))
        return complain_of_silence(cluster);
    CODEC_EACH (listed, response, topics)
        CODEC_EACH (partition, listed, partitions) {
            struct topic_offsets *topic = map_get(topics, listed->name);
            if (partition->error_code)
                return complain_of_partition(cluster, listed->name, partition->partition_index, partition->error_code);
            if (topic && partition->partition_index >= 0 && partition->partition_index < topic->count)
                topic->of[partition->partition_index] = partition->offset;
        }
    return true;
}

bool link_cluster_offsets_for(struct link_cluster *cluster, struct topic_offsets *topics, size_t count, int64_t timestamp,
                              enum admin_reader reader)
{
    bool is_whole = true;
    LOCAL_MAP(by_name, 0);
    for (struct topic_offsets *topic = topics; topic < topics + count; topic++) {
        const struct metadata_response_topics *known = source_topic(&cluster->view, slice_str(topic->name));
        topic->count = known ? known->partitions_count : 0;
        topic->of = arena_calloc(client_arena(cluster->client), (size_t)topic->count, sizeof *topic->of);
        for (int32_t i = 0; i < topic->count; i++) topic->of[i] = INT64_MIN;
        if (known) map_put(&by_name, known->name, topic);
    }
    CODEC_EACH (broker, cluster->view.metadata, brokers)
        is_whole = is_whole && list_offsets_at(cluster, broker->node_id, &by_name, timestamp, reader);
    MAP_FOR_EACH (&by_name, const struct topic_offsets, topic)
        for (int32_t i = 0; is_whole && i < topic->count; i++)
            if (topic->of[i] == INT64_MIN) is_whole = complain_of_partition(cluster, slice_str(topic->name), i, KAFKA_LEADER_NOT_AVAILABLE);
    return is_whole;
}

bool link_cluster_offsets(struct link_cluster *cluster, struct topic_offsets *topics, size_t count, int64_t timestamp)
{
    return link_cluster_offsets_for(cluster, topics, count, timestamp, ADMIN_READ_AS_REPLICA);
}

const struct fetch_response_partitions *link_cluster_fetch(struct link_cluster *cluster, struct log_place place, int32_t bytes_max,
                                                           bool is_read_committed)
{
    const struct metadata_response_partitions *known =
        source_partition(source_topic(&cluster->view, slice_str(place.topic)), place.partition);
    if (!known || known->leader_id < 0) {
        (void)complain_of_partition(cluster, slice_str(place.topic), place.partition,
                                    known ? KAFKA_LEADER_NOT_AVAILABLE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        return NULL;
    }
    struct admin_fetch fetch = {.partition = {.topic = slice_str(place.topic), .index = place.partition},
                                .leader_epoch = known->leader_epoch,
                                .last_fetched_epoch = -1,
                                .offset = place.offset,
                                .bytes = bytes_max,
                                .wait_ms = BRIEF_REQUEST_MS,
                                .is_read_committed = is_read_committed,
                                .is_replica = !cluster->via || cluster->link->is_skiff};
    struct fetch_response_partitions *fetched;
    enum kafka_error error = admin_fetch(cluster->client, link_cluster_node(cluster, known->leader_id), fetch, &fetched);
    if (!error) return fetched;
    if (client_failure(cluster->client))
        (void)complain_of_silence(cluster);
    else
        (void)complain_of_partition(cluster, fetch.partition.topic, place.partition, error);
    return NULL;
}
