/* The ordinary life of a source, which no operator of the link is told about. See the topics in sites.h. */
#include "common/array.h"
#include "controller/metadata/config_resource.h"
#include "tests/sim/features/link/sites.h"

enum { SLOW_INIT, SLOW_RECORD, SLOW_END };
enum { LIFE_EVENT, LIFE_ENTRY, LIFE_INPUT, LIFE_SCRATCH, LIFE_COMMIT, LIFE_PURGE, LIFE_REMAKE, LIFE_SETTING };

#define SETTING(name, value) {SLICE_LITERAL(name), SLICE_LITERAL(value)}

/* ---- topics ---- */

/* The request lives in the arena. */
static struct create_topics_request plan_site_topic(struct arena *arena, const char *name, int32_t partitions)
{
    static const char *const settings[][3] = {{TOPIC_KEYED, "cleanup.policy", "compact"},
                                              {TOPIC_KEYED, "delete.retention.ms", "4000"},
                                              {TOPIC_EVENTS, "retention.ms", "12000"},
                                              {NULL, "min.insync.replicas", "2"},
                                              {NULL, "min.cleanable.dirty.ratio", "0.01"}};
    struct create_topics_request request = {.timeout_ms = 1000};
    struct create_topics_request_topics *topic = CODEC_ADD(arena, &request, topics, create_topics_request_topics);
    *topic = (struct create_topics_request_topics){.name = slice_str(name), .num_partitions = partitions, .replication_factor = SITE_NODES};
    for (size_t i = 0; i < ARRAY_COUNT(settings); i++)
        if (!settings[i][0] || strcmp(settings[i][0], name) == 0)
            *CODEC_ADD(arena, topic, configs, create_topics_request_configs) =
                (struct create_topics_request_configs){slice_str(settings[i][1]), slice_str(settings[i][2])};
    if (strstr(TOPIC_KEYED " " TOPIC_EVENTS " " TOPIC_LEDGER, name))
        *CODEC_ADD(arena, topic, configs, create_topics_request_configs) =
            (struct create_topics_request_configs)SETTING("segment.ms", "1000");
    return request;
}

void sites_create_topic(struct sites *s, const char *name)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct create_topics_request request =
        plan_site_topic(&arena, name, strcmp(name, TOPIC_IN) == 0 || strcmp(name, TOPIC_OUT) == 0 ? 2 : 1);
    SITES_AWAIT(s, "N-STUCK", site_request(s->active, s->active->nodes, API_CREATE_TOPICS, 5, &request) && site_leader(s->active, name, 0));
    arena_deinit(&arena);
}

/* ---- long transactions: one of the two is nearly always open ---- */

static void on_slow_due(struct env_timer *timer, int64_t now_us)
{
    struct site_client *c = CONTAINER_OF(timer, struct site_client, timer);
    struct sites *s = c->sites;
    if (c->step == SLOW_RECORD && !c->serial && s->is_writing) {
        c->serial = ++s->last_serial;
        c->until_us = now_us + (int64_t)(2000 + env_random64(s->clients.env) % 5000) * SIM_MS;
    }
    if (c->step == SLOW_INIT)
        site_client_init_producer(c);
    else if (c->step == SLOW_RECORD && c->serial)
        site_client_produce(c, TOPIC_SLOW, 0, 0);
    else if (c->step == SLOW_END && (now_us > c->until_us || !s->is_writing))
        site_client_end_transaction(c, c->serial % 4 != 0);
    else
        site_client_rest(c);
}

static void on_slow_response(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct site_client *c = CONTAINER_OF(call, struct site_client, call);
    c->step = site_client_take(c, err, response) ? c->step % SLOW_END + 1 : SLOW_INIT;
    if (c->step != SLOW_END) c->serial = 0;
}

/* ---- the rest: one request at a time, which may fail ---- */

static void commit_as_reader(struct site_client *c)
{
    struct offset_commit_request_partitions offset = {.committed_offset = c->offset = c->sites->purged_end, .committed_leader_epoch = -1};
    struct offset_commit_request request;
    CODEC_INIT(offset_commit_request, &request);
    request.group_id = SLICE_LITERAL(READER);
    request.topics =
        &(struct offset_commit_request_topics){.name = SLICE_LITERAL(TOPIC_PURGED), .partitions = &offset, .partitions_count = 1};
    request.topics_count = 1;
    site_client_ask_coordinator(c, API_OFFSET_COMMIT, 8, &request);
}

static void purge_as_reader(struct site_client *c)
{
    struct delete_records_request_partitions partition = {.offset = c->sites->read_end};
    struct delete_records_request_topics topic = {.name = SLICE_LITERAL(TOPIC_PURGED), .partitions = &partition, .partitions_count = 1};
    site_client_send(c, site_leader(c->sites->clients_site, TOPIC_PURGED, 0), API_DELETE_RECORDS, 2,
                     &(struct delete_records_request){.topics = &topic, .topics_count = 1, .timeout_ms = 1000});
}

static void delete_or_make_scratch(struct site_client *c, const struct site_node *broker)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct create_topics_request creation = plan_site_topic(&arena, TOPIC_SCRATCH, 1 + (int32_t)(c->serial % 2));
    struct delete_topics_request deletion = {.topic_names = &SLICE_LITERAL(TOPIC_SCRATCH), .topic_names_count = 1, .timeout_ms = 1000};
    if (site_topic(c->sites->clients_site, TOPIC_SCRATCH))
        site_client_send(c, broker, API_DELETE_TOPICS, 5, &deletion);
    else
        site_client_send(c, broker, API_CREATE_TOPICS, 5, &creation);
    arena_deinit(&arena);
}

static void *plan_ledger_policy(struct arena *arena, const char *value)
{
    struct incremental_alter_configs_request *request = arena_alloc(arena, sizeof *request);
    struct incremental_alter_configs_request_resources *topic =
        CODEC_ADD(arena, request, resources, incremental_alter_configs_request_resources);
    *topic = (struct incremental_alter_configs_request_resources){.resource_type = CONFIG_RESOURCE_TOPIC,
                                                                  .resource_name = SLICE_LITERAL(TOPIC_LEDGER)};
    *CODEC_ADD(arena, topic, configs, incremental_alter_configs_request_configs) =
        (struct incremental_alter_configs_request_configs){.name = SLICE_LITERAL("cleanup.policy"), .value = slice_str(value)};
    return request;
}

static void set_ledger_policy(struct site_client *c, const struct site_node *broker)
{
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    site_client_send(c, broker, API_INCREMENTAL_ALTER_CONFIGS, 1,
                     plan_ledger_policy(&arena, c->sites->compacts_ledger ? "compact" : "delete"));
    arena_deinit(&arena);
}

void sites_correct_ledger(struct sites *s, struct site *site)
{
    const struct incremental_alter_configs_response *response = NULL;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const void *request = plan_ledger_policy(&arena, "delete");
    SITES_AWAIT(s, "N-STUCK",
                (response = site_request(site, site_leader(site, TOPIC_LEDGER, 0), API_INCREMENTAL_ALTER_CONFIGS, 1, request)) &&
                    !response->responses->error_code);
    arena_deinit(&arena);
}

static void on_life_due(struct env_timer *timer, int64_t)
{
    static const char *const written[] = {TOPIC_EVENTS, TOPIC_LEDGER, TOPIC_PURGED, TOPIC_SCRATCH};
    static const int weights[] = {[LIFE_EVENT] = 20,  [LIFE_ENTRY] = 15, [LIFE_INPUT] = 20, [LIFE_SCRATCH] = 1,
                                  [LIFE_COMMIT] = 10, [LIFE_PURGE] = 5,  [LIFE_REMAKE] = 1, [LIFE_SETTING] = 3};
    struct site_client *c = CONTAINER_OF(timer, struct site_client, timer);
    struct sites *s = c->sites;
    const struct site_node *any = site_leader(s->clients_site, TOPIC_IN, 0);
    int draw = s->is_writing && s->is_living ? (int)(env_random64(s->clients.env) % 150) : INT32_MAX;
    for (c->step = 0; c->step <= LIFE_SETTING && draw >= weights[c->step]; c->step++) draw -= weights[c->step];
    c->serial = ++s->last_serial;
    if (c->step <= LIFE_SCRATCH)
        site_client_produce(c, written[c->step], 0, -1);
    else if (c->step == LIFE_COMMIT && s->purged_end > 0)
        commit_as_reader(c);
    else if (c->step == LIFE_PURGE)
        purge_as_reader(c);
    else if (c->step == LIFE_REMAKE)
        delete_or_make_scratch(c, any);
    else if (c->step == LIFE_SETTING)
        set_ledger_policy(c, any);
    else
        site_client_rest(c);
}

static void on_life_response(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct site_client *c = CONTAINER_OF(call, struct site_client, call);
    if (!site_client_take(c, err, response)) return;
    if (c->step == LIFE_INPUT)
        c->sites->purged_end = ((const struct produce_response *)response)->responses->partition_responses->base_offset + 1;
    if (c->step == LIFE_COMMIT) c->sites->read_end = c->offset;
}

void sites_start_life(struct sites *s)
{
    s->purged_end = s->read_end = 0;
    s->life = (struct site_client){s, .call.done = on_life_response};
    site_client_start(&s->life, on_life_due);
    for (int i = 0; i < 2; i++) {
        s->slow[i] = (struct site_client){s, .call.done = on_slow_response, .transactional_id = i ? "slow-1" : "slow-0"};
        site_client_start(&s->slow[i], on_slow_due);
    }
}
