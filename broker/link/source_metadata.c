#include "broker/link/source_metadata.h"

#include "common/backoff.h"
#include "common/str.h"
#include "proto/codec_build.h"

#include <stdio.h>

#define OTHER_CLUSTER_AFTER_US 3000000 /* of failed refreshes, which try the bootstrap list at random */

static const struct backoff refresh_pause_us = {20000, 1000000};

static void plan_source_refresh(struct source_metadata *source)
{
    if (source->requested_us >= source->wanted_us || source_call_is_pending(&source->call)) return;
    env_timer_set(source->env, &source->timer,
                  max_i64(source->wanted_us, source->began_us + backoff_after(refresh_pause_us, source->failures)));
}

bool source_metadata_is_since(struct source_metadata *source, int64_t since_us)
{
    since_us = max_i64(since_us, 0);
    source->wanted_us = max_i64(source->wanted_us, since_us);
    plan_source_refresh(source);
    return source->requested_us >= since_us;
}

static void end_source_refresh(struct source_metadata *source, const char *problem)
{
    (void)snprintf(source->problem, sizeof source->problem, "%s", problem);
    source->failures = *problem ? source->failures + 1 : 0;
    arena_deinit(&source->next_arena);
    arena_init(&source->next_arena, SIZE_MAX);
    plan_source_refresh(source);
    source->on_refreshed(source);
}

/* One stale name must not make the link stuck while another broker of its source answers. Every second refresh tries a known broker. */
static bool has_tried_all_brokers(const struct source_metadata *source)
{
    uint32_t known = source->view.metadata ? (uint32_t)source->view.metadata->brokers_count : 0;
    return source->failures > 2 * known && source->began_us - source->first_try_us >= OTHER_CLUSTER_AFTER_US;
}

static const char *take_source_metadata(struct source_metadata *source, struct metadata_response *metadata)
{
    if (metadata->brokers_count == 0 || metadata->cluster_id.n == 0) return "the source is starting";
    bool is_other = !slice_equal_str(metadata->cluster_id, source->cluster_id);
    source->is_other_cluster = is_other && has_tried_all_brokers(source);
    if (is_other) {
        channel_doubt_peer(source_channel_of(&source->call));
        return ARENA_TEXT(&source->next_arena, "the cluster at %.*s:%u has the id %.*s, not %s", SLICE_ARG(source->host), source->port,
                          SLICE_ARG(metadata->cluster_id), source->cluster_id);
    }
    struct arena old = source->arena;
    source->arena = source->next_arena;
    source->next_arena = old;
    source_view_deinit(&source->view);
    source_view_init(&source->view, source->next_versions, metadata, env_random64(source->env));
    map_deinit(&source->deleted);
    map_init(&source->deleted, source->view.by_name.seed);
    for (int32_t i = 0; source->next_missing && i < source->next_missing->topics_count; i++) {
        struct metadata_response_topics *topic = &source->next_missing->topics[i];
        if (topic->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION && topic->name.n > 0 && !map_get(&source->deleted, topic->name))
            map_put(&source->deleted, topic->name, topic);
    }
    source->requested_us = source->began_us;
    return "";
}

static void ask_for_topics(struct source_metadata *source, bool asks_for_missing)
{
    struct metadata_request all, missing = {.allow_auto_topic_creation = false};
    source->call.api_key = API_METADATA;
    source->call.api_version = source_metadata_request(source->next_versions, &all);
    if (asks_for_missing && source->view.metadata) source->add_missing(source, &source->next_arena, &missing);
    source->is_asking_for_missing = missing.topics_count > 0;
    source_send(source->client, &source->call, source->host, source->port, source->is_asking_for_missing ? &missing : &all);
}

static void on_refresh_response(struct source_call *call, struct buf *frame, struct slice body)
{
    struct source_metadata *source = CONTAINER_OF(call, struct source_metadata, call);
    void *response =
        frame ? codec_decode_response(&source->next_arena, call->api_key, call->api_version, arena_copy(&source->next_arena, body)) : NULL;
    if (!response) {
        end_source_refresh(source, frame ? "the source's response is malformed" : source_client_problem(source->client));
    } else if (call->api_key == API_API_VERSIONS) {
        source->next_versions = response;
        source->next_missing = NULL;
        ask_for_topics(source, true);
    } else if (source->is_asking_for_missing) {
        source->next_missing = response;
        ask_for_topics(source, false);
    } else {
        end_source_refresh(source, take_source_metadata(source, response));
    }
}

/* After a failure, known brokers and the bootstrap list take turns. */
static void choose_metadata_broker(struct source_metadata *source)
{
    const struct metadata_response *known = source->view.metadata;
    if (known && source->failures % 2 == 0) {
        const struct metadata_response_brokers *broker = &known->brokers[source->turn++ % (uint32_t)known->brokers_count];
        source->host = broker->host;
        source->port = (uint16_t)broker->port;
        return;
    }
    struct slice rest = slice_str(source->bootstrap), address;
    for (uint64_t count = 1; str_split(&rest, ',', &address); count++)
        if (env_random64(source->env) % count == 0) (void)str_parse_host_port(str_trim(address), &source->host, &source->port);
}

static void on_refresh_due(struct env_timer *timer, int64_t now_us)
{
    struct source_metadata *source = CONTAINER_OF(timer, struct source_metadata, timer);
    struct api_versions_request request;
    CODEC_INIT(api_versions_request, &request);
    source->began_us = now_us;
    if (source->failures == 0) source->first_try_us = now_us;
    source->host = SLICE_LITERAL("");
    choose_metadata_broker(source);
    source->call = (struct source_call){.api_key = API_API_VERSIONS, .done = on_refresh_response};
    source_send(source->client, &source->call, source->host, source->port, &request);
}

void source_metadata_init(struct source_metadata *source)
{
    source->requested_us = source->wanted_us = -1;
    arena_init(&source->arena, SIZE_MAX);
    arena_init(&source->next_arena, SIZE_MAX);
    map_init(&source->deleted, 0);
    env_timer_init(&source->timer, on_refresh_due);
}

void source_metadata_deinit(struct source_metadata *source)
{
    source_cancel(&source->call);
    env_timer_clear(source->env, &source->timer);
    source_view_deinit(&source->view);
    map_deinit(&source->deleted);
    arena_deinit(&source->arena);
    arena_deinit(&source->next_arena);
}
