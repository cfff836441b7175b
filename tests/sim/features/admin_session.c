#include "tests/sim/features/admin_session.h"

#include "broker/server/broker_node.h"
#include "common/checked.h"
#include "controller/metadata/config_resource.h"
#include "controller/node/controller_node.h"
#include "proto/api.h"
#include "proto/codec_visit.h"

#define RESPONSE_TIMEOUT_US (2L * SIM_SECOND)
#define RESPONSE_BYTES_MAX  (1 << 20)
#define FORWARD_AGAIN_US    (15L * SIM_MS) /* a broker repeats a forwarded request after 20 ms, by a clock that may drift */
#define PRODUCE_BY_NAME_MAX 12
#define AVOID_US            (10L * SIM_SECOND)

static const struct {
    int16_t min, max;
} served_versions[] = {
#define HANDLER(key, min, max, ...) [API_INDEX(key)] = {min, max},
#include "broker/handlers/handlers.def"
#undef HANDLER
};

static bool is_served_by_controllers(int16_t api_key)
{
    static const int16_t keys[] = {API_API_VERSIONS,
                                   API_DESCRIBE_QUORUM,
                                   API_DESCRIBE_CLUSTER,
                                   API_LIST_PARTITION_REASSIGNMENTS,
                                   API_DESCRIBE_CONFIGS,
                                   API_LIST_CONFIG_RESOURCES,
                                   API_DESCRIBE_CLIENT_QUOTAS,
                                   API_DESCRIBE_ACLS,
                                   API_DESCRIBE_USER_SCRAM_CREDENTIALS,
                                   API_CREATE_ACLS,
                                   API_DELETE_ACLS,
                                   API_ALTER_USER_SCRAM_CREDENTIALS,
                                   API_ALTER_CONFIGS,
                                   API_INCREMENTAL_ALTER_CONFIGS,
                                   API_ALTER_CLIENT_QUOTAS,
                                   API_ALTER_PARTITION_REASSIGNMENTS,
                                   API_UPDATE_FEATURES};
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
        if (keys[i] == api_key) return true;
    return false;
}

/* ---- the target ---- */

/* Prefers a node that has just started. Under a lasting fault it mostly avoids those that have not responded. */
static void draw_target(struct admin_session *session, bool is_direct)
{
    struct cluster *cluster = session->cluster;
    const int64_t now_us = sim_now_us(cluster->sim);
    session->is_direct = is_direct;
    for (;;) {
        const struct cluster_node *node = session->node = &cluster->nodes[session_draw(session, cluster->node_count)];
        const bool is_avoided = cluster->phase == PHASE_LASTING && now_us < session->avoided_until_us[node->index];
        const size_t odds = is_avoided ? 100 : now_us - node->started_us < SIM_SECOND / 2 ? 1 : 5;
        if ((is_direct ? cluster_is_voter(node) : cluster_is_broker(node)) && session_one_in(session, odds)) return;
    }
}

void session_target_broker(struct admin_session *session)
{
    if (session->is_direct) draw_target(session, false);
}

/* Of a broker, the image of the shard that is furthest behind. NULL: the target does not run. */
static const struct image *target_image(const struct admin_session *session)
{
    const struct cluster_node *node = session->node;
    const struct image *oldest = NULL;
    if (session->is_direct) return node->controller ? controller_node_image(node->controller) : NULL;
    for (uint32_t i = 0; node->broker && broker_node_shard(node->broker, i); i++) {
        const struct image *image = broker_shard_image(broker_node_shard(node->broker, i));
        if (!oldest || image->index < oldest->index) oldest = image;
    }
    return oldest;
}

/* ---- responses ---- */

static void note_first_error(void *user, enum codec_step step, const char *name, enum schema_type, const void *at)
{
    int16_t *error = user;
    if (!*error && step == CODEC_VALUE && name && strcmp(name, "error_code") == 0) *error = *(const int16_t *)at;
}

/* A broker repeats a request when it loses the connection or the controller. The first copy may then arrive at any time. */
static bool may_be_repeated(const struct admin_session *session)
{
    const struct image *image = target_image(session);
    const bool is_slow = sim_now_us(session->cluster->sim) - session->sent_us >= FORWARD_AGAIN_US;
    return !session->is_direct && (is_slow || !image || image->controller_id != session->controller_id);
}

static void check_change_response(struct admin_session *session, int16_t error)
{
    struct metadata_history *history = session->history;
    struct object_change *change = &history->changes[session->change];
    /* A broker refuses some requests by its own image. */
    const int64_t index = error ? min_i64(session->node_index, session->leaders_index) : session->committed_index;
    change->is_open = may_be_repeated(session);
    if (error == KAFKA_THROTTLING_QUOTA_EXCEEDED && cluster_has(session->cluster, WITH(ADMIN))) return;
    if (!metadata_history_check_response(history, change, index, error, session_api(session))) return;
    history->progress_us = max_i64(history->progress_us, session->sent_us);
    session->has_changed = !change->is_open && session->leaders_index == history->index - 1;
}

static void close_channel(struct admin_session *session)
{
    struct channel **channel = &session->channels[session->node->index][session->is_direct];
    if (*channel) channel_close(*channel);
    *channel = NULL;
}

static void pause_session(struct admin_session *session)
{
    struct env *env = session->call.client->env;
    env_timer_set(env, &session->timer, env_now_us(env) + prng_range(&session->prng, 1, 2 * session->pause_ms) * SIM_MS);
}

static void on_session_response(struct client_call *call, enum err err, const void *response, int64_t)
{
    struct admin_session *session = CONTAINER_OF(call, struct admin_session, call);
    int16_t error = KAFKA_NONE;
    pause_session(session);
    /* A controller that starts again describes its old snapshot until it has caught up. */
    if (session->is_direct && session->node->started_us >= session->sent_us) session->node_index = 0;
    if (!err)
        codec_visit(api_response(call->call.api_key), call->call.api_version, response, "",
                    &(struct codec_visitor){note_first_error, &error});
    if (err || error == KAFKA_REQUEST_TIMED_OUT)
        session->avoided_until_us[session->node->index] = sim_now_us(session->cluster->sim) + AVOID_US;
    if (err && session->on_failure) session->on_failure(session, err);
    if (!err && error != KAFKA_REQUEST_TIMED_OUT && error != KAFKA_NOT_CONTROLLER) {
        if (session->change != SIZE_MAX) check_change_response(session, error);
        if (session->check) session->check(session, error, response);
    }
    if (err == ERR_TIMEOUT || session->reconnects) close_channel(session);
}

void session_saw(struct admin_session *session, uint32_t object, uint32_t mask, const struct object_state *seen)
{
    metadata_history_check_read(session->history, object, session->node_index, mask, seen, session_api(session));
}

bool session_demand(struct admin_session *session, bool holds, const char *id, const char *otherwise)
{
    if (!holds)
        verdict_fail(&session->cluster->verdict, id, "%s: %s v%d at %s %u, sent at %lld ms: %s", session->name, session_api(session),
                     session->call.call.api_version, session->is_direct ? "controller" : "broker", session->node->index,
                     (long long)session->sent_us / SIM_MS, otherwise);
    return holds;
}

/* ---- requests ---- */

void session_send(struct admin_session *session, int16_t api_key, int16_t version_min, const void *request, session_check_fn *check)
{
    struct cluster *cluster = session->cluster;
    if (!is_served_by_controllers(api_key)) session_target_broker(session);
    const struct image *image = target_image(session);
    session->check = check;
    session->change = SIZE_MAX;
    session->has_changed = false;
    session->sent_us = sim_now_us(cluster->sim);
    session->node_index = max_i64(image ? image->index : 0, session->is_direct ? 0 : session->node->start_index);
    session->leaders_index = cluster_leaders_index(cluster);
    session->committed_index = cluster->checker.truth_index;
    session->controller_id = image ? image->controller_id : NO_BROKER;
    struct channel **channel = &session->channels[session->node->index][session->is_direct];
    if (!*channel)
        *channel = channel_open(session->call.client->env, session->dialer, cluster->workload.hosts[session->node->index],
                                session->is_direct ? CONTROLLER_PORT : cluster->workload.port, session->name, SIM_SECOND / 2,
                                RESPONSE_BYTES_MAX, &(struct channel_handler){.on_closed = channel_clear_pointer, .user = channel});
    const int64_t version = prng_range(&session->prng, max_i64(version_min, served_versions[API_INDEX(api_key)].min),
                                       api_key == API_PRODUCE ? PRODUCE_BY_NAME_MAX : served_versions[API_INDEX(api_key)].max);
    client_send_on(&session->call, *channel, api_key, (int16_t)version, request, RESPONSE_TIMEOUT_US);
}

void session_change(struct admin_session *session, int16_t api_key, int16_t version_min, const void *request,
                    const struct object_change *change)
{
    session_send(session, api_key, version_min, request, NULL);
    session->object = change->object;
    session->change = metadata_history_open(session->history, change);
}

void session_change_config(struct admin_session *session, int8_t type, const char *resource, const char *name, const char *value,
                           const struct object_change *change)
{
    struct incremental_alter_configs_request_configs config = {slice_str(name), value ? CONFIG_SET : CONFIG_DELETE, slice_str(value)};
    struct incremental_alter_configs_request_resources altered = {type, slice_str(resource), &config, 1};
    session_change(session, API_INCREMENTAL_ALTER_CONFIGS, 0,
                   &(struct incremental_alter_configs_request){&altered, 1, change->is_validate_only}, change);
}

void session_send_invalid(struct admin_session *session, int16_t api_key, int16_t version_min, const void *request,
                          enum kafka_error refusal)
{
    session_change(session, api_key, version_min, request, &(struct object_change){.refusal = refusal});
}

static void on_session_timer(struct env_timer *timer, int64_t)
{
    struct admin_session *session = CONTAINER_OF(timer, struct admin_session, timer);
    if (session->cluster->phase == PHASE_END && !session->outlasts_faults) return;
    draw_target(session, session_one_in(session, 3));
    if (session->cluster->phase != PHASE_BIRTH) session->step(session);
    if (!client_call_is_pending(&session->call)) pause_session(session);
}

void session_begin(struct admin_session *session, struct cluster *cluster, struct client *client)
{
    session->cluster = cluster;
    session->prng = sim_prng(cluster->sim, session->name);
    session->call = (struct client_call){.client = client, .done = on_session_response};
    if (!session->dialer) session->dialer = client->dialer;
    env_timer_init(&session->timer, on_session_timer);
    pause_session(session);
}
