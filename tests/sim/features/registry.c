/* Runs the registries. This file takes the place of rest.c and rest_http.c: a registry uses the loop and the image of its broker's first
 * shard, and its clients call it there. See registry.h. */
#include "tests/sim/features/registry.h"

#include "broker/registry/rest_internal.h"
#include "broker/server/broker_node.h"
#include "tests/sim/cluster/cluster.h"

#include <dlfcn.h>

#define CLIENTS_PER_NODE 2
#define BEAT_US          (200L * SIM_MS) /* the clients of all nodes send at the same moments, so that their changes conflict */

struct registry_client {
    struct rest_visit visit;
    struct schema_request request;
    bool is_waiting;
};
/* Begins anew with each process. */
struct registry_node {
    struct cluster_node *node;
    const struct config *config;
    struct env_message beat;
    bool is_beat_posted;
    struct rest rest;
    struct registry_client clients[CLIENTS_PER_NODE];
    int64_t dump_offset; /* of the catalog at the last SCHEMA_DUMP; 0: none */
    uint64_t dump_hash;
};
struct registries {
    struct registry_model model;
    struct registry_node nodes[WORKLOAD_NODES_MAX];
    int64_t next_beat_us;
    uint64_t conflicts, stale_answers;
};
static struct registries *registries_in(const struct cluster *cluster) { return cluster_state(cluster, SIM_FEATURE_REGISTRY); }

/* ---- what rest_queue.c calls ---- */

void rest_publish(struct rest *rest)
{
    struct registries *all = registries_in(CONTAINER_OF(rest, struct registry_node, rest)->node->cluster);
    all->conflicts += rest->numbers.conflicts;
    all->stale_answers += rest->numbers.stale_answers;
    rest->numbers = (struct rest_numbers){0};
}

static void compare_dump(struct registry_node *own, struct slice dump)
{
    struct cluster *cluster = own->node->cluster;
    own->dump_offset = own->rest.topic.catalog.next_offset;
    own->dump_hash = map_hash(0, dump);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct registry_node *other = &registries_in(cluster)->nodes[i];
        if (other->dump_offset == own->dump_offset && other->dump_hash != own->dump_hash)
            verdict_fail(&cluster->verdict, "REG-REPLAY", "nodes %u and %u have different schemas at offset %lld", i, own->node->index,
                         (long long)own->dump_offset);
    }
}

void rest_http_give_back(struct rest_visit *visit)
{
    struct registry_node *own = CONTAINER_OF(visit->rest, struct registry_node, rest);
    struct registry_client *client = CONTAINER_OF(visit, struct registry_client, visit);
    const struct cluster *cluster = own->node->cluster;
    const struct slice body = writer_slice(&visit->answer.body);
    log_line(env_logger(own->rest.env), LOG_INFO, "registry", "%s %s: %.*s", visit->method, visit->target, SLICE_ARG(body));
    registry_model_check(&registries_in(cluster)->model, &client->request, visit->answer.status, body, sim_now_us(cluster->sim));
    if (client->request.operation == SCHEMA_DUMP && visit->answer.status == 200) compare_dump(own, body);
    registry_answer_deinit(&visit->answer);
    writer_deinit(&visit->body);
    writer_deinit(&visit->first_body);
    client->is_waiting = false;
}

/* ---- one registry ---- */

static void start_registry(struct registry_node *own)
{
    struct rest *rest = &own->rest;
    struct listeners listeners;
    char reason[CONFIG_LINE_MAX];
    enum err err = listeners_parse(&listeners, own->config, sim_node_host(own->node->node), reason);
    ASSERT(err == ERR_OK);
    rest->options.config = own->config;
    rest->env = own->node->broker_env;
    image_init(&rest->image, 0);
    rest->topic = (struct schemas_topic){.env = rest->env,
                                         .config = own->config,
                                         .image = broker_node_image(own->node->broker),
                                         .own_host = "localhost",
                                         .own_port = listeners.items[listeners.inter_broker].port};
    listeners.count = 0;
    const struct node_security_options options = {.config = own->config, .listeners = &listeners, .image = rest->topic.image};
    rest->security = node_security_create(rest->env, &options, reason);
    ASSERT(rest->security != NULL);
    rest->topic.dialer = node_security_to_brokers(rest->security);
    rest->authorizer = node_security_authorizer(rest->security);
    rest->authorizer->is_on = false;
    rest->authorizer->is_loaded = true;
    rest_queue_init(rest);
    schemas_topic_init(&rest->topic);
}

static void send_request(struct registry_node *own, struct registry_client *client, int64_t now_us)
{
    static char principal[] = "User:ANONYMOUS";
    const struct cluster *cluster = own->node->cluster;
    struct schema_request *request = &client->request;
    registry_model_draw(&registries_in(cluster)->model, request, cluster->phase == PHASE_END, sim_now_us(cluster->sim));
    client->visit = (struct rest_visit){.rest = &own->rest,
                                        .target = request->target,
                                        .method = request->method,
                                        .content_type = REGISTRY_MEDIA_TYPE,
                                        .takes_new_members = true,
                                        .principal = principal,
                                        .arrived_us = now_us};
    list_node_init(&client->visit.node);
    writer_bytes(&client->visit.body, slice_str(request->body));
    client->is_waiting = true;
    rest_queue_add(&client->visit);
}

static void on_beat(struct env_message *message, int64_t now_us)
{
    struct registry_node *own = CONTAINER_OF(message, struct registry_node, beat);
    const struct cluster *cluster = own->node->cluster;
    own->is_beat_posted = false;
    if (!own->rest.env) start_registry(own);
    schemas_topic_on_image(&own->rest.topic);
    if (own->dump_offset > 0 && own->dump_offset == own->rest.topic.catalog.next_offset) return;
    for (struct registry_client *client = own->clients; client < own->clients + CLIENTS_PER_NODE; client++)
        if (!client->is_waiting && prng_chance(&registries_in(cluster)->model.prng, 1, cluster->node_count))
            send_request(own, client, now_us);
}

/* ---- the feature ---- */

void sim_give_jansson_memory(void)
{
    void (*set_alloc_funcs)(json_malloc_t, json_free_t) = NULL;
    void *library = dlopen("libjansson.so.4", RTLD_NOW);
    ASSERT(library != NULL);
    *(void **)&set_alloc_funcs = dlsym(library, "json_set_alloc_funcs");
    set_alloc_funcs(mem_alloc, mem_free);
}

static void draw_registry(struct cluster *cluster, struct prng *prng)
{
    sim_give_jansson_memory();
    registries_in(cluster)->model.verdict = &cluster->verdict;
    registries_in(cluster)->model.prng = *prng;
}

static void on_process_start(const struct cluster_node *node, struct config *config)
{
    registries_in(node->cluster)->nodes[node->index] =
        (struct registry_node){&node->cluster->nodes[node->index], config, .beat.deliver = on_beat};
}

static bool has_registry(const struct cluster_node *node) { return sim_node_is_running(node->node) && node->broker; }

/* The first request creates the topic. It waits for all brokers, so that the topic has three replicas. */
static void beat_registries(struct cluster *cluster)
{
    struct registries *all = registries_in(cluster);
    if (sim_now_us(cluster->sim) < all->next_beat_us || (all->next_beat_us == 0 && !cluster_is_converged(cluster))) return;
    all->next_beat_us = sim_now_us(cluster->sim) + BEAT_US;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct registry_node *own = &all->nodes[i];
        if (!has_registry(&cluster->nodes[i]) || own->is_beat_posted || !(own->rest.env || broker_node_is_active(own->node->broker)))
            continue;
        own->is_beat_posted = true;
        env_post(own->node->broker_env, &own->beat);
    }
}

static bool has_first_version(struct cluster *cluster) { return registries_in(cluster)->model.versions > 0; }
static bool has_registered(struct cluster *cluster, int64_t since_us) { return registries_in(cluster)->model.progress_us >= since_us; }

static bool are_dumps_compared(struct cluster *cluster)
{
    int64_t offset = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const int64_t own = registries_in(cluster)->nodes[i].dump_offset;
        if (!has_registry(&cluster->nodes[i])) continue;
        if (own == 0 || (offset > 0 && own != offset)) return false;
        offset = own;
    }
    return true;
}

static void report_registry(struct cluster *cluster, struct seed_run *run)
{
    const struct registries *all = registries_in(cluster);
    seed_count_work(run, "versions of schemas", all->model.versions, 1);
    seed_count(run, "deletions of schemas", all->model.deletions, 3);
    seed_count_work(run, "schemas looked up", all->model.reads, 1);
    seed_count(run, "conflicts between registries", all->conflicts, 5);
    seed_count(run, "schemas served without the topic", all->stale_answers, 50);
}

const struct sim_feature with_registry = {
    "registry",
    12,
    .has_coordinator = true,
    .state_size = sizeof(struct registries),
    .draw = draw_registry,
    .override = on_process_start,
    .is_ready = has_first_version,
    .tick = beat_registries,
    .has_progressed = has_registered,
    .is_settled = are_dumps_compared,
    .report = report_registry,
};
