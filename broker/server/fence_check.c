/* See fence_check.h. */
#include "broker/server/fence_check.h"

#include "proto/api.h"

#define VERSIONS_VERSION       3
#define METADATA_VERSION       8
#define FENCE_ANSWER_BYTES_MAX (1 << 20)

static void end_fence_question(struct fence_check *check)
{
    if (check->channel) channel_close(check->channel);
    check->channel = NULL;
}

static void send_fence_question(struct fence_check *check, const void *request)
{
    enum err err = channel_request(check->channel, &check->call, request, check->interval_us);
    ASSERT(err == ERR_OK);
}

static bool lacks_this_broker(const struct fence_check *check, const struct metadata_response *response)
{
    for (int32_t i = 0; i < response->brokers_count; i++)
        if (response->brokers[i].node_id == check->node_id) return false;
    return slice_equal_str(response->cluster_id, check->image->cluster_id);
}

static void on_peer_brokers(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct fence_check *check = CONTAINER_OF(call, struct fence_check, call);
    if (err || !lacks_this_broker(check, response) || check->peer_index <= check->image->index) return;
    check->needed_index = check->peer_index;
    env_mark(check->env, "a broker heard from another that it is fenced");
    log_line(env_logger(check->env), LOG_WARN, "server",
             "broker %d has newer metadata (index %lld, here %lld), in which this broker is fenced. Clients are refused until this "
             "node has caught up: check its network to the active controller",
             check->peer_id, (long long)check->peer_index, (long long)check->image->index);
    check->on_outdated(check);
}

static void on_peer_index(struct typed_call *call, enum err err, const void *response, int64_t)
{
    struct fence_check *check = CONTAINER_OF(call, struct fence_check, call);
    if (err) return;
    check->peer_index = ((const struct api_versions_response *)response)->finalized_features_epoch;
    if (check->peer_index <= check->image->index) return;
    *call = (struct typed_call){.api_key = API_METADATA, .api_version = METADATA_VERSION, .done = on_peer_brokers};
    send_fence_question(check, &(struct metadata_request){0});
}

/* In turn, and also the fenced ones, which may be back. NULL: there is no other broker. */
static const struct image_listener *next_fence_witness(struct fence_check *check)
{
    for (size_t i = 0; i <= map_count(&check->image->brokers); i++) {
        int64_t epoch = -1;
        const struct image_broker *broker = image_next_broker(check->image, &check->next_broker);
        if (!broker) check->next_broker = 0;
        if (!broker || broker->id == check->node_id) continue;
        check->peer_id = broker->id;
        return peer_endpoint(check->network, broker->id, &epoch);
    }
    return NULL;
}

static void on_fence_check_timer(struct env_timer *timer, int64_t now_us)
{
    struct fence_check *check = CONTAINER_OF(timer, struct fence_check, timer);
    end_fence_question(check);
    env_timer_set(check->env, timer, now_us + check->interval_us);
    if (controller_channel_holds_lease(check->controller) || fence_check_is_outdated(check)) return;
    const struct image_listener *peer = next_fence_witness(check);
    if (!peer) return;
    const struct peer_options options = {
        .purpose = "fence-check", .connect_timeout_us = check->interval_us, .response_bytes_max = FENCE_ANSWER_BYTES_MAX};
    const struct channel_handler handler = {.on_closed = channel_clear_pointer, .user = &check->channel};
    check->channel = peer_connect(check->network, check->peer_id, &options, &handler);
    check->call = (struct typed_call){.api_key = API_API_VERSIONS, .api_version = VERSIONS_VERSION, .done = on_peer_index};
    const struct api_versions_request request = {.client_software_name = SLICE_LITERAL("skiff-broker"),
                                                 .client_software_version = SLICE_LITERAL("1")};
    send_fence_question(check, &request);
}

void fence_check_start(struct fence_check *check)
{
    env_timer_init(&check->timer, on_fence_check_timer);
    env_timer_set(check->env, &check->timer, env_now_us(check->env) + check->interval_us);
}

void fence_check_stop(struct fence_check *check)
{
    end_fence_question(check);
    if (check->env) env_timer_clear(check->env, &check->timer);
}
