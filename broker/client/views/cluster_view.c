#include "broker/client/views/cluster_view.h"

#include "common/array.h"
#include "common/checked.h"
#include "common/config/config.h"
#include "common/config/drain_order.h"
#include "common/str.h"
#include "controller/control/move_plan.h"
#include "controller/metadata/config_resource.h"
#include "proto/errors.h"

#include <stdlib.h>

#define TOPICS_PER_REQUEST         1000
#define VOTER_SILENCE_MS           3000 /* a voter that the active controller has not heard for longer counts as down */

/* ---- nodes ----------------------------------------------------------------------------------------------------------- */

struct view_node *view_node(const struct cluster_view *view, int32_t id)
{
    for (size_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].id == id) return &view->nodes[i];
    return NULL;
}

/* Adding a node moves the others. */
static struct view_node *find_or_add_view_node(struct cluster_view *view, int32_t id)
{
    struct view_node *known = view_node(view, id);
    if (known) return known;
    ARRAY_GROW_IN(client_arena(view->client), view->nodes, view->node_count, view->node_capacity, 8);
    size_t at = view->node_count++;
    for (; at > 0 && view->nodes[at - 1].id > id; at--) view->nodes[at] = view->nodes[at - 1];
    view->nodes[at] = (struct view_node){.id = id, .port = VIEW_UNKNOWN, .bytes = VIEW_UNKNOWN, .free_bytes = VIEW_UNKNOWN};
    return &view->nodes[at];
}

static bool load_view_brokers(struct cluster_view *view)
{
    struct describe_cluster_response *response;
    (void)admin_describe_cluster(view->client, view->source, CLIENT_BROKERS, true, &response);
    if (!response) return false;
    view->cluster_id = response->cluster_id;
    for (int32_t i = 0; i < response->brokers_count; i++) {
        const struct describe_cluster_response_brokers *broker = &response->brokers[i];
        struct view_node *node = find_or_add_view_node(view, broker->broker_id);
        node->is_broker = true;
        node->is_up = !broker->is_fenced;
        node->host = broker->host;
        node->port = broker->port;
        node->rack = broker->rack;
    }
    return true;
}

/* A voter that comes back with an empty disk is an observer until the quorum has swapped that disk in. */
static bool has_newer_disk(const struct describe_quorum_response_partitions *log,
                           const struct describe_quorum_response_replica_state *voter)
{
    for (int32_t i = 0; i < log->observers_count; i++)
        if (log->observers[i].replica_id == voter->replica_id && log->observers[i].last_fetch_timestamp > voter->last_fetch_timestamp)
            return true;
    return false;
}

static void add_view_voters(struct cluster_view *view, const struct describe_quorum_response_partitions *log)
{
    int64_t latest_ms = 0; /* all times are those of the active controller's clock */
    for (int32_t i = 0; i < log->current_voters_count; i++) latest_ms = max_i64(latest_ms, log->current_voters[i].last_fetch_timestamp);
    for (int32_t i = 0; i < log->current_voters_count; i++) {
        const struct describe_quorum_response_replica_state *voter = &log->current_voters[i];
        struct view_node *node = find_or_add_view_node(view, voter->replica_id);
        node->is_controller = node->is_voter = true;
        node->voter_directory = voter->replica_directory_id;
        bool is_heard = voter->last_fetch_timestamp >= 0 && voter->last_fetch_timestamp > latest_ms - VOTER_SILENCE_MS;
        node->is_voting = node->id == log->leader_id || (is_heard && !has_newer_disk(log, voter));
        if (!node->is_broker) node->is_up = node->is_voting;
    }
    for (int32_t i = 0; i < log->observers_count; i++)
        view->idle_controllers +=
            !view_node(view, log->observers[i].replica_id) && log->observers[i].last_fetch_timestamp > latest_ms - VOTER_SILENCE_MS;
}

void view_load_quorum(struct cluster_view *view)
{
    struct describe_quorum_response *response;
    enum kafka_error error = admin_describe_quorum(view->client, view->source, &response);
    view->is_denied |= error == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    if (error) return;
    const struct describe_quorum_response_partitions *log = response->topics->partitions;
    view->active_controller = log->leader_id;
    add_view_voters(view, log);
    for (int32_t i = 0; i < response->nodes_count; i++) {
        struct view_node *node = view_node(view, response->nodes[i].node_id);
        if (!node || node->is_broker || response->nodes[i].listeners_count < 1) continue;
        node->host = response->nodes[i].listeners[0].host;
        node->port = response->nodes[i].listeners[0].port;
    }
}

/* ---- partitions ------------------------------------------------------------------------------------------------------ */

ORDER_BY_TWO(compare_view_partitions, view_partition, topic, index)

static struct view_partition *find_view_partition(const struct cluster_view *view, struct slice topic, int32_t index)
{
    struct view_partition key = {.topic = topic, .index = index};
    return bsearch(&key, view->partitions, view->partition_count, sizeof key, compare_view_partitions);
}

static bool load_view_partitions(struct cluster_view *view)
{
    struct arena *arena = client_arena(view->client);
    struct metadata_response *response;
    size_t count = 0;
    if (admin_metadata(view->client, view->source, NULL, ADMIN_ALL, &response)) return false;
    for (int32_t t = 0; t < response->topics_count; t++) count += (size_t)response->topics[t].partitions_count;
    view->partitions = arena_calloc(arena, count, sizeof *view->partitions);
    for (int32_t t = 0; t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const struct metadata_response_partitions *told = &response->topics[t].partitions[p];
            view->partitions[view->partition_count++] =
                (struct view_partition){.topic = response->topics[t].name,
                                        .index = told->partition_index,
                                        .leader = told->leader_id,
                                        .is_internal = response->topics[t].is_internal,
                                        .replicas = {told->replica_nodes, (uint32_t)told->replica_nodes_count},
                                        .isr = {told->isr_nodes, (uint32_t)told->isr_nodes_count},
                                        .sizes = arena_calloc(arena, (size_t)told->replica_nodes_count, sizeof(int64_t))};
        }
    qsort(view->partitions, count, sizeof *view->partitions, compare_view_partitions);
    return true;
}

static const struct list_partition_reassignments_response *ask_view_reassignments(const struct cluster_view *view)
{
    struct list_partition_reassignments_response *response;
    (void)admin_list_reassignments(view->client, view->source, &response);
    return response;
}

static void add_view_reassignments(struct cluster_view *view, const struct list_partition_reassignments_response *response)
{
    for (int32_t t = 0; t < response->topics_count; t++)
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const struct list_partition_reassignments_response_partitions *told = &response->topics[t].partitions[p];
            struct view_partition *partition = find_view_partition(view, response->topics[t].name, told->partition_index);
            if (!partition || !node_ids_equal(partition->replicas, (struct node_ids){told->replicas, (uint32_t)told->replicas_count}))
                continue;
            partition->adding = (struct node_ids){told->adding_replicas, (uint32_t)told->adding_replicas_count};
            partition->removing = (struct node_ids){told->removing_replicas, (uint32_t)told->removing_replicas_count};
        }
}

/* A reassignment may begin or end between two requests, so the list is asked for before and after the partitions. */
static bool load_view_assignments(struct cluster_view *view)
{
    const struct list_partition_reassignments_response *before = ask_view_reassignments(view);
    if (!before || !load_view_partitions(view)) return false;
    const struct list_partition_reassignments_response *after = ask_view_reassignments(view);
    if (!after) return false;
    add_view_reassignments(view, before);
    add_view_reassignments(view, after);
    return true;
}

bool view_is_under_replicated(const struct view_partition *partition)
{
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        if (!node_ids_contain(partition->isr, id) && !node_ids_contain(partition->adding, id)) return true;
    }
    return false;
}

static void count_view_partition(struct cluster_view *view, const struct view_partition *partition)
{
    for (uint32_t i = 0; i < partition->replicas.count; i++) {
        struct view_node *node = find_or_add_view_node(view, partition->replicas.ids[i]);
        node->replicas++;
        node->leaders += node->id == partition->leader;
    }
    view->under_replicated += view_is_under_replicated(partition);
    view->offline += partition->leader == NO_LEADER;
}

/* ---- sizes ----------------------------------------------------------------------------------------------------------- */

int64_t view_replica_bytes(const struct view_partition *partition, int32_t broker_id)
{
    for (uint32_t i = 0; i < partition->replicas.count; i++)
        if (partition->replicas.ids[i] == broker_id) return partition->sizes[i];
    return 0;
}

int64_t view_partition_bytes(const struct cluster_view *view, const struct view_partition *partition)
{
    int64_t bytes = VIEW_UNKNOWN;
    for (uint32_t i = 0; partition->leader != NO_LEADER && i < partition->replicas.count; i++) {
        const struct view_node *node = view_node(view, partition->replicas.ids[i]);
        if (node && node->bytes != VIEW_UNKNOWN) bytes = max_i64(bytes, partition->sizes[i]);
    }
    return bytes;
}

struct topic_span view_topic_at(const struct cluster_view *view, size_t index)
{
    const struct view_partition *first = &view->partitions[index], *end = view->partitions + view->partition_count;
    struct topic_span topic = {.at = first, .factor = (int32_t)(first->replicas.count - first->adding.count)};
    for (const struct view_partition *partition = first; partition < end && slice_equal(partition->topic, first->topic); partition++) {
        int64_t bytes = view_partition_bytes(view, partition);
        topic.count++;
        topic.offline += partition->leader == NO_LEADER;
        topic.under_replicated += view_is_under_replicated(partition);
        topic.bytes = bytes == VIEW_UNKNOWN || topic.bytes == VIEW_UNKNOWN ? VIEW_UNKNOWN : topic.bytes + bytes;
    }
    return topic;
}

struct slice view_bytes_text(struct arena *arena, int64_t bytes)
{
    if (bytes < 0) return SLICE_LITERAL("-");
    if (bytes < 1024) return arena_printf(arena, "%lld B", (long long)bytes);
    const char *unit = "KMGTPE";
    for (; bytes >= INT64_C(1024) * 1024; unit++) bytes /= 1024;
    return arena_printf(arena, "%.1f %ciB", (double)bytes / 1024, *unit);
}

static void add_view_logs(struct cluster_view *view, struct view_node *node, const struct describe_log_dirs_response_topics *topic)
{
    for (int32_t p = 0; p < topic->partitions_count; p++) {
        struct view_partition *partition = find_view_partition(view, topic->name, topic->partitions[p].partition_index);
        node->bytes += topic->partitions[p].partition_size;
        if (topic->partitions[p].is_future_key) continue;
        for (uint32_t i = 0; partition && i < partition->replicas.count; i++)
            if (partition->replicas.ids[i] == node->id) partition->sizes[i] = topic->partitions[p].partition_size;
    }
}

static void load_view_sizes(struct cluster_view *view, struct view_node *node)
{
    struct describe_log_dirs_response *response;
    enum kafka_error error = admin_describe_log_dirs(view->client, node->id, true, &response);
    node->has_answered = response != NULL;
    view->is_denied |= error == KAFKA_CLUSTER_AUTHORIZATION_FAILED;
    if (error || !response) return;
    node->log_dirs = response;
    node->bytes = 0;
    node->free_bytes = plan_free_bytes(response);
    node->is_cordoned = true;
    for (int32_t d = 0; d < response->results_count; d++) {
        const struct describe_log_dirs_response_results *dir = &response->results[d];
        node->is_cordoned &= dir->is_cordoned;
        for (int32_t t = 0; t < dir->topics_count; t++) add_view_logs(view, node, &dir->topics[t]);
    }
}

/* ---- versions and settings ------------------------------------------------------------------------------------------- */

/* Null: the broker does not answer. Empty: it has no such setting. */
static struct slice ask_broker_setting(const struct cluster_view *view, int32_t broker_id, const char *key)
{
    struct slice name = arena_printf(client_arena(view->client), "%d", broker_id), value;
    (void)admin_read_setting(view->client, broker_id, CONFIG_RESOURCE_BROKER, name, key, &value);
    return client_failure(view->client) || value.p ? value : SLICE_LITERAL("");
}

/* Comes before the partitions: if these show a drained broker without replicas, it cannot have got one since. */
static bool load_view_drains(struct cluster_view *view)
{
    struct slice orders = view->drain_orders = ask_broker_setting(view, view->source, config_table[CONFIG_DRAINED_BROKERS].name);
    for (struct drain_order order; drain_order_next(&orders, &order);)
        if (!drain_order_is_refill(&order)) find_or_add_view_node(view, order.broker_id)->is_drained = true;
    return !slice_is_null(view->drain_orders);
}

static void set_view_min_isr(struct cluster_view *view, const struct describe_configs_response_results *topic)
{
    struct view_partition *partition = NULL;
    int64_t number = 0;
    if (topic->configs_count != 1 || !str_parse_i64(topic->configs[0].value, &number)) return; /* deleted meanwhile */
    for (int32_t i = 0; (partition = find_view_partition(view, topic->resource_name, i)); i++) partition->min_isr = (int32_t)number;
}

bool view_load_min_isr(struct cluster_view *view)
{
    struct slice *names = arena_calloc(client_arena(view->client), TOPICS_PER_REQUEST, sizeof *names);
    struct admin_configs_query query = {.type = CONFIG_RESOURCE_TOPIC, .names = names, .key = "min.insync.replicas"};
    for (size_t at = 0; at < view->partition_count;) {
        struct describe_configs_response *response;
        for (query.count = 0; at < view->partition_count && query.count < TOPICS_PER_REQUEST; at++)
            if (view->partitions[at].index == 0) names[query.count++] = view->partitions[at].topic;
        (void)admin_describe_configs(view->client, view->source, query, &response);
        if (!response) return false;
        for (int32_t i = 0; i < response->results_count; i++) set_view_min_isr(view, &response->results[i]);
    }
    return true;
}

/* The client may know a better address for a broker than the advertised one. */
static const struct api_versions_response *ask_node_facts(struct client *client, const struct view_node *node)
{
    struct api_versions_response *facts;
    (void)admin_node_facts(client, client_find_node(client, node->id) ? node->id : client_node_at(client, node->host, node->port), &facts);
    return facts;
}

void view_load_versions(struct cluster_view *view)
{
    for (size_t i = 0; i < view->node_count; i++) {
        struct view_node *node = &view->nodes[i];
        bool was_silent = node->is_broker && !node->has_answered;
        if (!node->is_up || was_silent || slice_is_null(node->host)) continue;
        node->facts = ask_node_facts(view->client, node);
        if (node->facts) node->version = node->facts->skiff_version;
        struct slice roles = node->is_voter ? SLICE_NULL : ask_broker_setting(view, node->id, "process.roles"), role;
        while (str_split(&roles, ',', &role)) node->is_controller |= slice_equal_str(str_trim(role), "controller");
    }
}

/* ---- the whole ------------------------------------------------------------------------------------------------------- */

bool view_is_in_sync_by_own_account(const struct cluster_view *view, int32_t broker_id)
{
    struct metadata_response *response;
    (void)admin_metadata(view->client, broker_id, NULL, ADMIN_ALL, &response);
    for (int32_t t = 0; response && t < response->topics_count; t++)
        for (int32_t i = 0; i < response->topics[t].partitions_count; i++) {
            const struct metadata_response_partitions *partition = &response->topics[t].partitions[i];
            struct node_ids replicas = {partition->replica_nodes, (uint32_t)partition->replica_nodes_count};
            struct node_ids isr = {partition->isr_nodes, (uint32_t)partition->isr_nodes_count};
            if (node_ids_contain(replicas, broker_id) && !node_ids_contain(isr, broker_id)) return false;
        }
    return response != NULL;
}

bool view_load_without_quorum(struct cluster_view *view, struct client *client)
{
    size_t count = 0;
    const struct client_node *brokers = client_nodes(client, &count);
    bool is_described = false;
    client_complain(client, "no broker has joined the cluster yet");
    for (size_t i = 0; i < count && !is_described; i++) {
        *view = (struct cluster_view){.client = client, .source = brokers[i].id, .active_controller = VIEW_UNKNOWN};
        is_described = load_view_drains(view) && load_view_brokers(view) && load_view_assignments(view);
    }
    if (!is_described) return false;
    for (size_t i = 0; i < view->partition_count; i++) count_view_partition(view, &view->partitions[i]);
    for (size_t i = 0; i < view->node_count; i++)
        if (view->nodes[i].is_up) load_view_sizes(view, &view->nodes[i]);
    return true;
}

bool view_load(struct cluster_view *view, struct client *client)
{
    if (!view_load_without_quorum(view, client)) return false;
    view_load_quorum(view);
    return true;
}
