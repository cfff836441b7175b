/* The link to the active controller, registration, heartbeats, leaving. See controller_channel.h. */
#include "broker/cluster/controller_internal.h"
#include "common/array.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/metadata/cordon.h"
#include "controller/metadata/features.h"

#include <stdio.h>

#define BACKOFF_US         ((struct backoff){10000, 500000})
#define CONNECT_TIMEOUT_US 3000000
#define LEASE_AGAIN_US     20000       /* the controller gave no lease, for instance because it has just become active: ask again soon */
#define QUORUM_PATIENCE_US 1000000     /* a broker that shuts down waits for a controller for so long */
#define FRAME_BYTES_MAX    (256 << 20) /* forwarded answers may be large: DescribeConfigs of everything */
/* A process with this node id may have crashed, and counts as alive until its session times out. Until then our registration is refused.
 * After so many refusals in a row the other process must be alive, and this one gives up. Nearly all of them are BACKOFF_US.max apart,
 * which makes Kafka's initial.broker.registration.timeout.ms of 60 s. Refusals are counted, and no time is measured: time before a
 * controller was found, or in which this process stood still, says nothing about the other process. */
#define DUPLICATE_REFUSALS_MAX 120

static int64_t controller_backoff_us(uint32_t failures) { return backoff_after(BACKOFF_US, failures); }

/* ---- requests ---- */

Skiff__Sender controller_sender(struct controller_channel *cc)
{
    Skiff__Sender sender;
    skiff__sender__init(&sender);
    sender.node_id = cc->options.node_id;
    sender.cluster_id = cc->cluster_id;
    return sender;
}

static void on_controller_response(struct typed_call *typed, enum err, const void *message, int64_t now_us)
{
    struct controller_rpc *rpc = CONTAINER_OF(typed, struct controller_rpc, typed);
    rpc->is_out = false;
    rpc->done(rpc, message, now_us);
}

void controller_send(struct controller_channel *cc, struct controller_rpc *rpc, enum private_api api, const ProtobufCMessage *message,
                     const ProtobufCMessageDescriptor *response, controller_answer_fn *done)
{
    ASSERT(!rpc->is_out);
    ASSERT(cc->channel != NULL);
    rpc->owner = cc;
    rpc->is_out = true;
    rpc->done = done;
    rpc->typed = (struct typed_call){
        .api_key = (int16_t)api, .api_version = PRIVATE_API_VERSION, .protobuf = response, .done = on_controller_response};
    enum err err = channel_request(cc->channel, &rpc->typed, message, cc->options.request_timeout_ms * 1000);
    ASSERT(err == ERR_OK);
}

void controller_rpc_failed(struct controller_rpc *rpc, int64_t now_us)
{
    rpc->not_before_us = now_us + controller_backoff_us(rpc->failures++);
    controller_schedule(rpc->owner);
}

void controller_set_active(struct controller_channel *cc, bool is_active, int64_t now_us)
{
    if (cc->is_active == is_active) return;
    cc->is_active = is_active;
    controller_tell_followers(cc, (struct lease_change){0});
    if (cc->options.on_active) cc->options.on_active(cc->options.user, is_active, now_us);
}

static void drop_lease(struct controller_channel *cc)
{
    lease_drop(&cc->lease);
    cc->heartbeat_sent = (struct lease_time){INT64_MIN, INT64_MIN}; /* so that the answer under way does not bring a new one */
    controller_tell_followers(cc, (struct lease_change){.is_dropped = true});
}

static void register_anew(struct controller_channel *cc, int64_t now_us)
{
    if (cc->phase == PHASE_UNREGISTERED || cc->phase == PHASE_WRITING) return;
    log_line(env_logger(cc->env), LOG_WARN, "broker", "the controller does not know broker epoch %lld: registering anew",
             (long long)cc->broker_epoch);
    env_mark(cc->env, "a broker registered anew");
    cc->phase = PHASE_UNREGISTERED;
    cc->refusal_count = 0;
    cc->registration.failures = 0;
    drop_lease(cc);
    controller_set_active(cc, false, now_us);
}

bool controller_handle_outcome(struct controller_channel *cc, struct controller_rpc *rpc, const Skiff__Outcome *outcome, int64_t now_us)
{
    int32_t error = outcome ? outcome->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    if (cc->channel) channel_note_error_code(cc->channel, error);
    if (error == KAFKA_NONE) {
        rpc->failures = 0;
        return false;
    }
    if (error == KAFKA_STALE_BROKER_EPOCH || error == KAFKA_BROKER_ID_NOT_REGISTERED) {
        if (cc->first)
            cc->is_heartbeat_due = true; /* its answer tells whether the first shard's epoch is stale, too */
        else
            register_anew(cc, now_us);
        controller_schedule(cc);
        return true;
    }
    if (error != KAFKA_NOT_CONTROLLER) return false;
    controller_rpc_failed(rpc, now_us);
    return true;
}

/* ---- registration ---- */

static void on_epoch_written(void *user, enum err err, int64_t now_us)
{
    struct controller_channel *cc = user;
    if (err != ERR_OK || cc->phase != PHASE_WRITING) return; /* a directory that fails reports that itself */
    cc->phase = PHASE_REGISTERED;
    cc->is_heartbeat_due = true;
    cc->next_heartbeat_us = now_us;
    controller_tell_followers(cc, (struct lease_change){0});
    controller_channel_on_applied(cc, false);
    controller_schedule(cc);
}

static void on_registered(struct controller_channel *cc, const Skiff__RegisterBrokerResponse *response)
{
    cc->broker_epoch = response->broker_epoch;
    cc->is_damage_told = true;
    (void)snprintf(cc->cluster_id, sizeof cc->cluster_id, "%s", response->cluster_id);
    cc->phase = PHASE_WRITING;
    log_line(env_logger(cc->env), LOG_INFO, "broker", "registered with epoch %lld in cluster %s", (long long)cc->broker_epoch,
             cc->cluster_id);
    cc->disks.write_epoch(cc->disks.user, cc->broker_epoch, cc->cluster_id, on_epoch_written, cc);
}

static bool is_final_refusal(const struct controller_channel *cc, int32_t error)
{
    if (error == KAFKA_DUPLICATE_BROKER_REGISTRATION) return cc->refusal_count > DUPLICATE_REFUSALS_MAX;
    return error == KAFKA_INCONSISTENT_CLUSTER_ID || error == KAFKA_INVALID_REGISTRATION || error == KAFKA_UNSUPPORTED_VERSION ||
           error == KAFKA_INVALID_REQUEST;
}

static void on_registration_refused(struct controller_channel *cc, const Skiff__Outcome *outcome, int64_t now_us)
{
    enum kafka_error error = outcome ? (enum kafka_error)outcome->error_code : KAFKA_UNKNOWN_SERVER_ERROR;
    const char *text = outcome ? outcome->error_message : "no outcome";
    if (cc->refusal != error) cc->refusal_count = 0;
    cc->refusal = error;
    cc->refusal_count++;
    if (is_final_refusal(cc, error)) {
        cc->is_refused = true;
        log_line(env_logger(cc->env), LOG_WARN, "broker", "the controller refuses this broker: %s: %s", kafka_error_name(error), text);
        if (cc->options.on_refused) cc->options.on_refused(cc->options.user, (enum kafka_error)error, text);
        return;
    }
    if (cc->refusal_count == 1)
        log_line(env_logger(cc->env), LOG_WARN, "broker", "registration: %s: %s; retrying", kafka_error_name(error), text);
    controller_rpc_failed(&cc->registration, now_us);
}

static void on_registration_answer(struct controller_rpc *rpc, const void *message, int64_t now_us)
{
    struct controller_channel *cc = rpc->owner;
    if (!message) {
        cc->refusal_count = 0;
        controller_rpc_failed(rpc, now_us);
        return;
    }
    const Skiff__RegisterBrokerResponse *response = message;
    if (controller_handle_outcome(cc, rpc, response->outcome, now_us))
        cc->refusal_count = 0; /* a new controller gives the other process with this node id a whole session timeout again */
    else if (response->outcome && response->outcome->error_code == KAFKA_NONE)
        on_registered(cc, response);
    else
        on_registration_refused(cc, response->outcome, now_us);
}

static Skiff__Listener **list_listeners(struct controller_channel *cc, struct arena *arena)
{
    Skiff__Listener **pointers = arena_calloc(arena, cc->options.listener_count, sizeof *pointers);
    for (size_t i = 0; i < cc->options.listener_count; i++) pointers[i] = &cc->listeners[i];
    return pointers;
}

static Skiff__LogDirectory **list_directories(struct arena *arena, struct disk_claims *claims)
{
    Skiff__LogDirectory **pointers = arena_calloc(arena, claims->directory_count, sizeof *pointers);
    for (size_t i = 0; i < claims->directory_count; i++) {
        pointers[i] = arena_alloc(arena, sizeof **pointers);
        skiff__log_directory__init(pointers[i]);
        pointers[i]->directory_id = pb_uuid_data(&claims->directories[i].id);
        pointers[i]->written_epoch = claims->directories[i].written_epoch;
        pointers[i]->clean_shutdown = claims->directories[i].was_clean;
        pointers[i]->replicas =
            controller_partition_lists(arena, claims->directories[i].held, claims->directories[i].held_count, &pointers[i]->n_replicas);
    }
    return pointers;
}

static Skiff__PartitionList **list_damaged_and_lost(struct arena *arena, const struct disk_claims *claims, size_t *list_count)
{
    size_t count = claims->damaged_count + claims->lost_count;
    struct topic_id_partition *all = arena_calloc(arena, count, sizeof *all);
    for (size_t i = 0; i < count; i++) all[i] = i < claims->damaged_count ? claims->damaged[i] : claims->lost[i - claims->damaged_count];
    return controller_partition_lists(arena, all, count, list_count);
}

static Skiff__FeatureRange **list_features(struct arena *arena)
{
    Skiff__FeatureRange **pointers = arena_calloc(arena, FEATURE_COUNT, sizeof *pointers);
    for (size_t i = 0; i < FEATURE_COUNT; i++) {
        pointers[i] = arena_alloc(arena, sizeof **pointers);
        skiff__feature_range__init(pointers[i]);
        size_t size = strlen(FEATURES[i].name) + 1;
        pointers[i]->name = arena_alloc(arena, size);
        memcpy(pointers[i]->name, FEATURES[i].name, size);
        pointers[i]->level_min = FEATURES[i].level_min;
        pointers[i]->level_max = FEATURES[i].level_max;
    }
    return pointers;
}

Skiff__PartitionList **controller_partition_lists(struct arena *arena, const struct topic_id_partition *targets, size_t count,
                                                  size_t *list_count)
{
    Skiff__PartitionList **lists = arena_calloc(arena, count, sizeof *lists);
    int32_t *partitions = arena_calloc(arena, count, sizeof *partitions);
    struct uuid *ids = arena_calloc(arena, count, sizeof *ids);
    size_t n = 0;
    for (size_t i = 0; i < count; i++) {
        bool is_same = n > 0 && uuid_equal(ids[n - 1], targets[i].topic_id);
        if (!is_same) {
            lists[n] = arena_alloc(arena, sizeof **lists);
            skiff__partition_list__init(lists[n]);
            ids[n] = targets[i].topic_id;
            lists[n]->topic_id = pb_uuid_data(&ids[n]);
            lists[n++]->partitions = &partitions[i];
        }
        lists[n - 1]->n_partitions++;
        partitions[i] = targets[i].partition;
    }
    *list_count = n;
    return lists;
}

static void send_registration(struct controller_channel *cc)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    Skiff__RegisterBrokerRequest request;
    skiff__register_broker_request__init(&request);
    Skiff__Sender sender = controller_sender(cc);
    struct disk_claims claims = cc->disks.claims(cc->disks.user);
    request.sender = &sender;
    request.broker_id = cc->options.node_id;
    request.incarnation_id = pb_uuid_data(&cc->options.incarnation);
    request.listeners = list_listeners(cc, &arena);
    request.n_listeners = cc->options.listener_count;
    request.rack = cc->rack;
    request.directories = list_directories(&arena, &claims);
    request.n_directories = claims.directory_count;
    request.flush_policy = claims.is_flushing ? SKIFF__FLUSH_POLICY__FLUSH_POLICY_FSYNC : SKIFF__FLUSH_POLICY__FLUSH_POLICY_OS;
    request.clean_shutdown = claims.was_clean;
    cc->ignores_case = claims.ignores_case;
    request.lists_replicas = true;
    request.has_offline_directory = claims.has_offline;
    if (!cc->is_damage_told) request.damaged = list_damaged_and_lost(&arena, &claims, &request.n_damaged);
    request.features = list_features(&arena);
    request.n_features = FEATURE_COUNT;
    controller_send(cc, &cc->registration, PRIVATE_API_REGISTER_BROKER, &request.base, &skiff__register_broker_response__descriptor,
                    on_registration_answer);
}

static bool may_register(const struct controller_channel *cc)
{
    return cc->channel && !cc->first && cc->phase == PHASE_UNREGISTERED && !cc->is_gathering && !cc->registration.is_out;
}

static void on_claims_gathered(void *user)
{
    struct controller_channel *cc = user;
    cc->is_gathering = false;
    if (may_register(cc)) send_registration(cc);
    controller_schedule(cc);
}

static void begin_registration(struct controller_channel *cc)
{
    cc->is_gathering = cc->disks.gather != NULL;
    if (cc->is_gathering)
        cc->disks.gather(cc->disks.user, on_claims_gathered, cc);
    else
        send_registration(cc);
}

/* ---- heartbeats ---- */

static bool may_send_heartbeat(const struct controller_channel *cc)
{
    return cc->channel && !cc->first && controller_is_registered(cc) && !cc->heartbeat.is_out;
}

static void leave_controller(struct controller_channel *cc, bool is_moved)
{
    if (!cc->on_left) return;
    void (*on_left)(void *user, bool is_moved) = cc->on_left;
    cc->on_left = NULL;
    on_left(cc->on_left_user, is_moved);
}

/* The controller waits only until the other brokers have applied the moves. This one must know the new leaders, too: it names them to its
 * clients, and counts them for `skiff server-stop`. The record that changes its registration follows the moves. */
static bool has_applied_own_moves(const struct controller_channel *cc)
{
    const struct image_broker *self = image_broker_get(cc->image, cc->options.node_id);
    return !self || self->fenced || self->in_controlled_shutdown;
}

static void forget_told_offline(struct controller_channel *cc)
{
    ASSERT(cc->offline_told <= cc->offline_count);
    cc->offline_count -= cc->offline_told;
    if (cc->offline_count) memmove(cc->offline, cc->offline + cc->offline_told, cc->offline_count * sizeof *cc->offline);
    cc->offline_told = 0;
}

static bool is_lease_confirmed(const struct controller_channel *cc)
{
    return controller_channel_holds_lease(cc) && cc->lease.until.now_us >= cc->silence_us + LEASE_SHARE(cc->lease.session_timeout_us);
}

static void take_promise(struct controller_channel *cc, const Skiff__BrokerHeartbeatResponse *response, int64_t now_us)
{
    const struct lease_promise promise = {.session_timeout_us = response->session_timeout_us,
                                          .confirmed_ago_us = response->confirmed_ago_us,
                                          .index = response->index,
                                          .others_applied = response->others_applied};
    if (response->is_fenced) drop_lease(cc);
    if (cc->phase != PHASE_STARTED || cc->is_leaving || response->is_fenced) return;
    lease_on_promise(&cc->lease, &promise, cc->heartbeat_sent, cc->image->index);
    controller_tell_followers(cc, (struct lease_change){.promise = promise, .sent = cc->heartbeat_sent});
    int64_t renew_us = is_lease_confirmed(cc) ? LEASE_SHARE(cc->lease.session_timeout_us) / 2 : LEASE_AGAIN_US;
    cc->next_heartbeat_us = min_i64(cc->next_heartbeat_us, now_us + renew_us);
}

static void on_heartbeat_ok(struct controller_channel *cc, const Skiff__BrokerHeartbeatResponse *response, int64_t now_us)
{
    forget_told_offline(cc);
    take_promise(cc, response, now_us);
    if (cc->phase == PHASE_STARTED) controller_set_active(cc, !response->is_fenced, now_us);
    cc->may_leave |= cc->is_leaving && response->should_shutdown;
    if (cc->may_leave && has_applied_own_moves(cc)) leave_controller(cc, true);
}

static void on_heartbeat_answer(struct controller_rpc *rpc, const void *message, int64_t now_us)
{
    struct controller_channel *cc = rpc->owner;
    const Skiff__BrokerHeartbeatResponse *response = message;
    if (!response) {
        cc->is_heartbeat_due = true;
        controller_rpc_failed(rpc, now_us);
    } else if (controller_handle_outcome(cc, rpc, response->outcome, now_us)) {
        cc->is_heartbeat_due = true;
    } else if (response->outcome && response->outcome->error_code == KAFKA_NONE) {
        on_heartbeat_ok(cc, response, now_us);
    } else {
        cc->is_heartbeat_due = true;
        controller_rpc_failed(rpc, now_us);
    }
    controller_schedule(cc);
}

static Skiff__HealthReport **list_unhealthy(struct arena *arena, const struct health_reports *reports)
{
    Skiff__HealthReport **pointers = arena_calloc(arena, reports->count, sizeof *pointers);
    for (uint32_t i = 0; i < reports->count; i++) {
        pointers[i] = arena_alloc(arena, sizeof **pointers);
        skiff__health_report__init(pointers[i]);
        pointers[i]->broker_id = reports->items[i].broker_id;
        pointers[i]->broker_epoch = reports->items[i].broker_epoch;
        pointers[i]->health = reports->items[i].health;
    }
    return pointers;
}

static void send_controller_heartbeat(struct controller_channel *cc, int64_t now_us)
{
    LOCAL_ARENA(arena, SIZE_MAX);
    Skiff__BrokerHeartbeatRequest request;
    skiff__broker_heartbeat_request__init(&request);
    Skiff__Sender sender = controller_sender(cc);
    request.sender = &sender;
    request.broker_id = cc->options.node_id;
    request.broker_epoch = cc->broker_epoch;
    request.applied_index = cc->image->index;
    request.is_cordoned = cordon_has_all(cordon_list(cc->image, cc->options.node_id, cc->options.cordoned_dirs), cc->options.log_dirs);
    request.ignores_case = cc->ignores_case;
    request.file_settings = cc->options.file_settings;
    request.want_fence = cc->phase != PHASE_STARTED;
    request.want_shutdown = cc->is_leaving;
    request.offline = controller_partition_lists(&arena, cc->offline, cc->offline_count, &request.n_offline);
    request.full = controller_partition_lists(&arena, cc->full, cc->full_count, &request.n_full);
    request.unhealthy = list_unhealthy(&arena, &cc->unhealthy);
    request.n_unhealthy = cc->unhealthy.count;
    controller_speak_for_followers(cc, &arena, &request);
    cc->offline_told = cc->offline_count;
    cc->is_heartbeat_due = false;
    cc->heartbeat_left_us = now_us;
    cc->heartbeat_sent = (struct lease_time){now_us, env_wall_ms(cc->env)};
    cc->next_heartbeat_us = now_us + cc->options.heartbeat_interval_ms * 1000;
    controller_send(cc, &cc->heartbeat, PRIVATE_API_BROKER_HEARTBEAT, &request.base, &skiff__broker_heartbeat_response__descriptor,
                    on_heartbeat_answer);
}

/* ---- the connection ---- */

#define ALL_RPCS(cc)                                                                                                                       \
    {&(cc)->registration, &(cc)->heartbeat, &(cc)->alteration, &(cc)->allocation, &(cc)->tiering, &(cc)->reporting, &(cc)->log_reporting}

static void forget_calls(struct controller_channel *cc)
{
    struct controller_rpc *all[] = ALL_RPCS(cc);
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) all[i]->is_out = false;
    cc->is_heartbeat_due = true;
    controller_calls_disconnected(cc);
}

static void disconnect_controller(struct controller_channel *cc)
{
    if (cc->channel) channel_close(cc->channel);
    cc->channel = NULL;
    controller_calls_hang_up(cc);
    forget_calls(cc);
    controller_schedule(cc);
}

static void on_controller_connected(void *user, struct channel *, int64_t) { ((struct controller_channel *)user)->connect_failures = 0; }

static void on_controller_closed(void *user, struct channel *channel, enum err, int64_t now_us)
{
    struct controller_channel *cc = user;
    if (cc->channel != channel) return;
    cc->channel = NULL;
    cc->reconnect_at_us = now_us + controller_backoff_us(cc->connect_failures++);
    forget_calls(cc);
    controller_schedule(cc);
}

struct channel *controller_connect(struct controller_channel *cc, const char *purpose, const struct channel_handler *handler)
{
    char client_id[64];
    (void)snprintf(client_id, sizeof client_id, "broker-%d-%s", cc->options.node_id, purpose);
    bool is_own = cc->options.own_dialer && cc->leader_id == cc->options.node_id;
    return channel_open(cc->env, is_own ? cc->options.own_dialer : cc->options.dialer, cc->host, cc->port, client_id, CONNECT_TIMEOUT_US,
                        FRAME_BYTES_MAX, handler);
}

void controller_channel_on_leader(struct controller_channel *cc, int32_t leader_id, const char *host, uint16_t port, int64_t)
{
    struct controller_rpc *all[] = ALL_RPCS(cc);
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) all[i]->not_before_us = 0;
    bool is_same = cc->leader_id == leader_id && cc->port == port && leader_id >= 0 && strcmp(cc->host, host) == 0;
    cc->is_heartbeat_due = true;
    cc->reconnect_at_us = 0;
    controller_schedule(cc);
    if (is_same) return;
    if (cc->leader_id >= 0) controller_channel_on_silence(cc);
    if (cc->leader_id >= 0 && leader_id < 0) cc->leaderless_since_us = env_now_us(cc->env);
    cc->leader_id = leader_id;
    if (leader_id >= 0) {
        (void)snprintf(cc->host, sizeof cc->host, "%s", host);
        cc->port = port;
    }
    disconnect_controller(cc);
}

/* ---- what to do next ---- */

/* When a broker that shuts down stops waiting for the controller to move its leaderships. An election takes milliseconds, so without a
 * controller for QUORUM_PATIENCE_US there is no quorum that could move them. */
static int64_t leave_at_us(const struct controller_channel *cc)
{
    return cc->leader_id >= 0 ? cc->leave_deadline_us : min_i64(cc->leave_deadline_us, cc->leaderless_since_us + QUORUM_PATIENCE_US);
}

static void set_controller_timer(struct controller_channel *cc)
{
    int64_t at_us = controller_calls_next_us(cc);
    if (cc->leader_id >= 0 && !cc->channel) at_us = min_i64(at_us, cc->reconnect_at_us);
    if (may_register(cc)) at_us = min_i64(at_us, cc->registration.not_before_us);
    if (may_send_heartbeat(cc))
        at_us = min_i64(at_us, max_i64(cc->heartbeat.not_before_us, cc->is_heartbeat_due ? 0 : cc->next_heartbeat_us));
    if (cc->on_left) at_us = min_i64(at_us, leave_at_us(cc));
    if (at_us == INT64_MAX)
        env_timer_clear(cc->env, &cc->timer);
    else
        env_timer_set(cc->env, &cc->timer, max_i64(at_us, env_now_us(cc->env) + 1));
}

static void on_controller_pump(struct env_turn_end *turn_end, int64_t now_us)
{
    struct controller_channel *cc = CONTAINER_OF(turn_end, struct controller_channel, pump);
    if (cc->is_refused) return;
    if (cc->on_left && (now_us >= leave_at_us(cc) || (cc->may_leave && has_applied_own_moves(cc)))) leave_controller(cc, cc->may_leave);
    if (!cc->channel && cc->leader_id >= 0 && now_us >= cc->reconnect_at_us)
        cc->channel = controller_connect(
            cc, "to-controller",
            &(struct channel_handler){.on_connected = on_controller_connected, .on_closed = on_controller_closed, .user = cc});
    if (cc->first) controller_tell_first(cc);
    if (may_register(cc) && controller_rpc_may_go(&cc->registration, now_us)) begin_registration(cc);
    bool is_due = cc->is_heartbeat_due || now_us >= cc->next_heartbeat_us;
    if (may_send_heartbeat(cc) && is_due && controller_rpc_may_go(&cc->heartbeat, now_us)) send_controller_heartbeat(cc, now_us);
    if (cc->channel) controller_calls_pump(cc, now_us);
    set_controller_timer(cc);
}

static void on_controller_timer(struct env_timer *timer, int64_t)
{
    controller_schedule(CONTAINER_OF(timer, struct controller_channel, timer));
}

void controller_channel_on_applied(struct controller_channel *cc, bool announce)
{
    const struct image_broker *self = image_broker_get(cc->image, cc->options.node_id);
    bool is_shown = self && self->epoch == cc->broker_epoch && uuid_equal(self->incarnation, cc->options.incarnation);
    if (cc->phase == PHASE_REGISTERED && is_shown) {
        cc->phase = PHASE_STARTED;
        cc->disks.start(cc->disks.user, cc->broker_epoch);
        cc->is_heartbeat_due = true;
    }
    lease_on_applied(&cc->lease, cc->image->index);
    if (announce) cc->is_heartbeat_due = true;
    if (cc->is_heartbeat_due || cc->first || cc->may_leave) controller_schedule(cc);
}

void controller_channel_on_offline(struct controller_channel *cc, const struct topic_id_partition *replicas, size_t count)
{
    cc->offline = mem_realloc(cc->offline, cc->offline_count + count + 1, sizeof *cc->offline);
    memcpy(cc->offline + cc->offline_count, replicas, count * sizeof *replicas);
    cc->offline_count += count;
    cc->is_heartbeat_due = true;
    controller_schedule(cc);
}

void controller_channel_set_full(struct controller_channel *cc, const struct topic_id_partition *replicas, size_t count)
{
    if (count == 0 && cc->full_count == 0) return;
    cc->full = mem_realloc(cc->full, count + 1, sizeof *cc->full);
    if (count) memcpy(cc->full, replicas, count * sizeof *replicas);
    cc->full_count = count;
    cc->is_heartbeat_due = true;
    controller_schedule(cc);
}

void controller_channel_resign(struct controller_channel *cc)
{
    cc->is_leaving = true;
    drop_lease(cc);
}

void controller_channel_shut_down(struct controller_channel *cc, int64_t timeout_ms, void (*done)(void *user, bool is_moved), void *user)
{
    ASSERT(!cc->is_leaving && !cc->first);
    controller_channel_resign(cc);
    cc->on_left = done;
    cc->on_left_user = user;
    cc->leave_deadline_us = saturating_add_i64(env_now_us(cc->env), controller_is_registered(cc) ? timeout_ms * 1000 : 0);
    cc->is_heartbeat_due = true;
    controller_schedule(cc);
}

bool controller_channel_is_active(const struct controller_channel *cc) { return cc->is_active; }

const struct lease *controller_channel_lease(const struct controller_channel *cc) { return &cc->lease; }

bool controller_channel_holds_lease(const struct controller_channel *cc)
{
    return lease_holds(&cc->lease, (struct lease_time){env_now_us(cc->env), env_wall_ms(cc->env)});
}

void controller_channel_on_silence(struct controller_channel *cc)
{
    cc->silence_us = env_now_us(cc->env);
    controller_channel_renew_lease(cc);
}

static bool has_trust_lapsed(const struct controller_channel *cc)
{
    return env_now_us(cc->env) >= cc->trusted_until_us && !MUTANT("stalled_leader_trusts_itself");
}

bool controller_channel_is_in_touch(const struct controller_channel *cc) { return is_lease_confirmed(cc) && !has_trust_lapsed(cc); }

void controller_channel_set_trusted(struct controller_channel *cc, int64_t until_us)
{
    if (has_trust_lapsed(cc) && until_us > env_now_us(cc->env)) controller_channel_on_silence(cc);
    cc->trusted_until_us = until_us;
}

void controller_channel_report_health(struct controller_channel *cc, const struct health_reports *reports)
{
    if (reports->count > 0 || cc->unhealthy.count > 0) controller_channel_ask(cc);
    cc->unhealthy = *reports;
}

void controller_channel_renew_lease(struct controller_channel *cc)
{
    cc->wants_lease = true;
    cc->next_heartbeat_us = min_i64(cc->next_heartbeat_us, cc->heartbeat_left_us + LEASE_AGAIN_US);
    controller_schedule(cc);
}

void controller_channel_ask(struct controller_channel *cc)
{
    cc->is_heartbeat_due = true;
    controller_schedule(cc);
}

int64_t controller_channel_broker_epoch(const struct controller_channel *cc) { return cc->broker_epoch; }

/* ---- life ---- */

static void copy_texts(struct controller_channel *cc, const struct controller_channel_options *options)
{
    cc->rack = mem_strdup(options->rack ? options->rack : "");
    cc->listeners = mem_calloc(options->listener_count, sizeof *cc->listeners);
    for (size_t i = 0; i < options->listener_count; i++) {
        const struct controller_channel_listener *from = &options->listeners[i];
        skiff__listener__init(&cc->listeners[i]);
        cc->listeners[i].name = mem_strdup(from->name);
        cc->listeners[i].host = mem_strdup(from->host);
        cc->listeners[i].port = from->port;
        cc->listeners[i].security_protocol = (uint32_t)from->security_protocol;
    }
    cc->options.listeners = NULL;
    cc->options.rack = NULL;
}

struct controller_channel *controller_channel_create(struct env *env, const struct controller_channel_options *options,
                                                     const struct controller_channel_disks *disks, const struct image *image)
{
    ASSERT(options->listener_count > 0);
    struct controller_channel *cc = mem_alloc(sizeof *cc);
    cc->env = env;
    cc->options = *options;
    copy_texts(cc, options);
    cc->disks = *disks;
    cc->image = image;
    cc->leader_id = -1;
    cc->broker_epoch = -1;
    lease_init(&cc->lease);
    cc->silence_us = INT64_MIN;
    cc->trusted_until_us = INT64_MAX;
    (void)snprintf(cc->cluster_id, sizeof cc->cluster_id, "%s", disks->claims(disks->user).cluster_id);
    struct controller_rpc *all[] = ALL_RPCS(cc);
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) all[i]->owner = cc;
    cc->pump.run = on_controller_pump;
    env_timer_init(&cc->timer, on_controller_timer);
    list_init(&cc->proposals);
    list_init(&cc->tier_changes);
    map_init(&cc->topic_reports, 0);
    map_init(&cc->marker_reports, 0);
    list_init(&cc->id_requests);
    list_init(&cc->forwards);
    return cc;
}

void controller_channel_destroy(struct controller_channel *cc)
{
    cc->on_left = NULL;
    if (cc->channel) channel_close(cc->channel);
    controller_calls_hang_up(cc);
    controller_calls_drop(cc);
    env_timer_clear(cc->env, &cc->timer);
    env_cancel_turn_end(cc->env, &cc->pump);
    for (size_t i = 0; i < cc->options.listener_count; i++) {
        mem_free(cc->listeners[i].name);
        mem_free(cc->listeners[i].host);
    }
    mem_free(cc->listeners);
    mem_free(cc->rack);
    map_deinit(&cc->topic_reports);
    map_deinit(&cc->marker_reports);
    mem_free(cc->offline);
    mem_free(cc->full);
    mem_free(cc->log_reports);
    for (size_t i = 0; i < cc->follower_count; i++) mem_free(cc->followers[i].full);
    mem_free(cc);
}
