/* The admin of the share groups: it makes the dead-letter topic and the settings before the first member joins, and in the end it watches
 * and resets the groups' offsets. See share_client.h. */
#include "tests/sim/workloads/share_client.h"

#include "proto/api.h"

#define REQUEST_TIMEOUT_US (5 * (int64_t)SIM_SECOND)
#define PAUSE_US           (50 * SIM_MS)
#define RESOURCE_TOPIC     2
#define RESOURCE_GROUP     32
#define SETTINGS_MAX       6

static void create_letter_topic(struct client *client)
{
    struct create_topics_request_configs configs[] = {{SLICE_LITERAL("errors.deadletterqueue.group.enable"), SLICE_LITERAL("true")},
                                                      {SLICE_LITERAL("retention.ms"), SLICE_LITERAL("-1")}};
    struct create_topics_request_topics topic = {
        .name = SLICE_LITERAL(SHARE_LETTER_TOPIC), .num_partitions = 1, .replication_factor = 3, .configs = configs, .configs_count = 2};
    const struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 3000};
    client_send(&client->shares->admin_call, -1, API_CREATE_TOPICS, 7, &request, REQUEST_TIMEOUT_US);
}

static struct incremental_alter_configs_request_resources *add_resource(struct incremental_alter_configs_request *request, int8_t type,
                                                                        const char *name, struct arena *arena)
{
    struct incremental_alter_configs_request_resources *resource = &request->resources[request->resources_count++];
    *resource = (struct incremental_alter_configs_request_resources){
        .resource_type = type, .resource_name = slice_str(name), .configs = arena_calloc(arena, SETTINGS_MAX, sizeof *resource->configs)};
    return resource;
}

static void add_setting(struct incremental_alter_configs_request_resources *resource, const char *name, struct slice value)
{
    ASSERT(resource->configs_count < SETTINGS_MAX);
    resource->configs[resource->configs_count++] =
        (struct incremental_alter_configs_request_configs){.name = slice_str(name), .value = value};
}

static void make_share_settings(struct client *client)
{
    const struct workload *workload = client->workload;
    const struct share_history *history = workload->shares;
    struct incremental_alter_configs_request_resources resources[SHARE_GROUPS + WORKLOAD_TOPICS_MAX], *to;
    struct incremental_alter_configs_request request = {.resources = resources};
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    for (const struct shared_group *group = history->groups; group < history->groups + SHARE_GROUPS; group++) {
        to = add_resource(&request, RESOURCE_GROUP, group->name, &arena);
        add_setting(to, "share.delivery.count.limit", arena_printf(&arena, "%d", group->delivery_limit));
        add_setting(to, "share.delivery.backoff.ms", arena_printf(&arena, "%d", group->backoff_ms));
        add_setting(to, "share.auto.offset.reset", slice_str(group->begins_at_latest ? "latest" : "earliest"));
        add_setting(to, "share.isolation.level", slice_str(group->is_committed ? "read_committed" : "read_uncommitted"));
        if (group->has_letters) add_setting(to, "errors.deadletterqueue.topic.name", SLICE_LITERAL(SHARE_LETTER_TOPIC));
        if (group->copies_records) add_setting(to, "errors.deadletterqueue.copy.record.enable", SLICE_LITERAL("true"));
    }
    for (uint32_t t = 0; t < workload->shares->topic_count; t++) {
        to = add_resource(&request, RESOURCE_TOPIC, workload->topics[t].name, &arena);
        add_setting(to, "share.delay.ms", arena_printf(&arena, "%d", history->delay_ms));
        add_setting(to, "share.delay.headers.enable", slice_str(history->heeds_headers ? "true" : "false"));
    }
    client_send(&client->shares->admin_call, -1, API_INCREMENTAL_ALTER_CONFIGS, 1, &request, REQUEST_TIMEOUT_US);
    arena_deinit(&arena);
}

static void describe_share_offsets(struct client *client, const struct share_member *member)
{
    struct describe_share_group_offsets_request_groups group = {.group_id = share_group_name(member), .topics_count = -1};
    client_send(&client->shares->admin_call, -1, API_DESCRIBE_SHARE_GROUP_OFFSETS, 1,
                &(struct describe_share_group_offsets_request){&group, 1}, REQUEST_TIMEOUT_US);
}

static void take_share_offsets(struct client *client, const struct describe_share_group_offsets_response_groups *answer)
{
    struct shared_group *group = &client->workload->shares->groups[client->shares->watched_group];
    uint32_t count = 0;
    for (int32_t t = 0; t < answer->topics_count; t++)
        for (int32_t i = 0; i < answer->topics[t].partitions_count; i++) {
            const struct describe_share_group_offsets_response_partitions *found = &answer->topics[t].partitions[i];
            if (found->error_code) continue;
            group->partitions[share_partition_number(client->workload, answer->topics[t].topic_id, found->partition_index)].start =
                found->start_offset;
            count++;
        }
    group->is_described |= count == client->workload->shares->partition_count;
}

static void reset_share_offsets(struct client *client, const struct share_member *member)
{
    const struct workload *workload = client->workload;
    struct alter_share_group_offsets_request_topics topics[WORKLOAD_TOPICS_MAX];
    struct alter_share_group_offsets_request_partitions partitions[SHARE_PARTITIONS];
    for (uint32_t p = 0; p < workload->shares->partition_count; p++)
        partitions[p] = (struct alter_share_group_offsets_request_partitions){
            (int32_t)(p - workload_topic_of(workload, p)->first), workload->shares->groups[member->group].partitions[p].old_end};
    for (uint32_t t = 0; t < workload->shares->topic_count; t++)
        topics[t] = (struct alter_share_group_offsets_request_topics){
            slice_str(workload->topics[t].name), &partitions[workload->topics[t].first], workload->topics[t].partition_count};
    const struct alter_share_group_offsets_request request = {share_group_name(member), topics, (int32_t)workload->shares->topic_count};
    client_send(&client->shares->admin_call, -1, API_ALTER_SHARE_GROUP_OFFSETS, 0, &request, REQUEST_TIMEOUT_US);
}

static bool is_reset_done(const struct alter_share_group_offsets_response *answer)
{
    for (int32_t t = 0; t < answer->responses_count; t++)
        for (int32_t i = 0; i < answer->responses[t].partitions_count; i++)
            if (answer->responses[t].partitions[i].error_code) return false;
    return answer->error_code == KAFKA_NONE;
}

/* Asks any broker, until it is the coordinator. */
static void attend_next_group(struct client *client)
{
    struct share_client *shares = client->shares;
    shares->watched_group = (shares->watched_group + 1) % SHARE_GROUPS;
    if (client->workload->shares->groups[shares->watched_group].wants_reset)
        reset_share_offsets(client, &shares->members[shares->watched_group]);
    else
        describe_share_offsets(client, &shares->members[shares->watched_group]);
}

static void on_share_admin_answer(struct client_call *call, enum err err, const void *response, int64_t now_us)
{
    struct client *client = call->client;
    env_timer_set(client->env, &client->shares->admin_timer, now_us + PAUSE_US);
    if (err != ERR_OK) return;
    if (call->call.api_key == API_CREATE_TOPICS) {
        int16_t error = ((const struct create_topics_response *)response)->topics->error_code;
        client->shares->has_letter_topic = error == KAFKA_NONE || error == KAFKA_TOPIC_ALREADY_EXISTS;
    } else if (call->call.api_key == API_INCREMENTAL_ALTER_CONFIGS) {
        const struct incremental_alter_configs_response *altered = response;
        client->workload->shares->is_set_up = true;
        for (int32_t i = 0; i < altered->responses_count; i++) client->workload->shares->is_set_up &= !altered->responses[i].error_code;
    } else if (call->call.api_key == API_ALTER_SHARE_GROUP_OFFSETS) {
        client->workload->shares->groups[client->shares->watched_group].wants_reset = !is_reset_done(response);
    } else {
        take_share_offsets(client, ((const struct describe_share_group_offsets_response *)response)->groups);
    }
}

static void on_share_admin_timer(struct env_timer *timer, int64_t now_us)
{
    struct client *client = CONTAINER_OF(timer, struct share_client, admin_timer)->admin_call.client;
    if (!client->shares->has_letter_topic)
        create_letter_topic(client);
    else if (!client->workload->shares->is_set_up)
        make_share_settings(client);
    else if (client->workload->shares->is_watched)
        attend_next_group(client);
    else
        env_timer_set(client->env, timer, now_us + 4 * PAUSE_US);
}

void share_admin_begin(struct client *client)
{
    client->shares->admin_call = (struct client_call){.client = client, .done = on_share_admin_answer};
    env_timer_init(&client->shares->admin_timer, on_share_admin_timer);
    env_timer_set(client->env, &client->shares->admin_timer, env_now_us(client->env));
}
