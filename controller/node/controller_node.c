#include "controller/node/controller_node.h"

#include "common/assert.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/control/upgrade_control.h"
#include "controller/metadata/dynamic_rules.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/snapshot.h"
#include "controller/node/controller_internal.h"

#define OWN_HOST "127.0.0.1"

/* ---- what the broker of this process is told -------------------------------------------------------------------------- */

static void publish(struct controller_node *node, struct metadata_update *update)
{
    update->receiver = node->config.receiver;
    update->message.deliver = node->config.on_update;
    env_post(node->config.broker_env, &update->message);
}

static void publish_bytes(struct controller_node *node, enum metadata_update_type type, struct buf *bytes, int64_t index)
{
    if (node->config.broker_env) publish(node, metadata_update_create(type, bytes ? buf_ref(bytes) : NULL, index));
}

void controller_publish_silence(struct controller_node *node) { publish_bytes(node, METADATA_UPDATE_SILENCE, NULL, 0); }

static void publish_leader(struct controller_node *node)
{
    if (!node->config.broker_env) return;
    const struct raft_node_voter *leader = raft_node_address(node->raft, node->leader.id);
    const char *host = leader ? leader->host : "";
    if (node->config.raft.meeting && node->leader.id == node->config.raft.node_id) host = node->config.raft.meeting->inner_host;
    uint16_t port = leader ? leader->port : 0;
    if (node->own_port && node->leader.id == node->config.raft.node_id) {
        host = OWN_HOST;
        port = node->own_port;
    }
    publish(node, metadata_update_create_leader(node->leader.id, node->leader.term, host, port));
}

/* ---- Raft's callbacks ------------------------------------------------------------------------------------------------ */

void controller_fail(struct controller_node *node, const char *reason)
{
    log_line(env_logger(node->env), LOG_ERROR, "controller", "%s", reason);
    node->has_failed = true;
    if (node->config.on_failed) node->config.on_failed(node->config.user, reason);
}

/* Until a cluster is upgraded, its voters stay as they are. An earlier release may not be able to read a change. */
static void follow_feature_level(struct controller_node *node)
{
    if (node->raft && image_feature_level(&node->image, FEATURE_SKIFF) >= SKIFF_LEVEL_MIN) raft_node_allow_changes(node->raft);
}

/* Clears the delta after all others have used it. Leaders may have to move because of these changes. */
static void note_changes(struct controller_node *node, int64_t now_us)
{
    bool is_about_leaders =
        node->delta.partition_count || node->delta.brokers.count || node->delta.topics_configured.count || node->delta.broker_configs.count;
    if (is_about_leaders) sessions_balance_soon(node, now_us);
    if (node->delta.broker_configs.count) node_security_on_configs(node->security);
    if (node->delta.features_changed || node->delta.brokers.count) node_security_on_cluster(node->security);
    if (node->delta.features_changed) follow_feature_level(node);
    image_delta_clear(&node->delta, &node->image);
}

/* Before a leader has committed an entry of its own term, its commit index may be behind that of its predecessor. */
void controller_check_caught_up(struct controller_node *node)
{
    if (node->authorizer->is_loaded || node->leader.id == RAFT_NOBODY || !node->raft) return;
    /* node->leader may still have the old term while the entries of a new leader's first message are applied. */
    if (node->applied_term < raft_term(raft_node_raft(node->raft))) return;
    node->authorizer->is_loaded =
        node->image.index >= raft_leader_commit(raft_node_raft(node->raft)) || MUTANT("controller_trusts_old_acls");
    if (!node->authorizer->is_loaded) return;
    authorizer_warn_if_off(node->authorizer, "controller");
    recall_end(node);
    node_security_on_caught_up(node->security);
    node_security_on_cluster(node->security);
    upgrade_on_applied(node);
}

static void note_applied_term(struct controller_node *node, int64_t term)
{
    node->applied_term = term;
    controller_check_caught_up(node);
    upgrade_on_applied(node);
}

static void on_controller_committed(void *user, int64_t index, int64_t term, struct buf *bytes, int64_t now_us)
{
    struct controller_node *node = user;
    char why[REPLAY_ERROR_MAX];
    if (node->has_failed) return;
    if (image_replay(&node->image, bytes ? buf_slice(bytes) : SLICE_NULL, index, &node->delta, why) != ERR_OK) {
        controller_fail(node, why);
        return;
    }
    VERIFY_ASSERT((image_check(&node->image), true));
    note_applied_term(node, term);
    controller_count_elections(node);
    sessions_on_committed(node);
    demoter_on_committed(node);
    mover_on_committed(node, now_us);
    file_reports_on_committed(node, now_us);
    deletions_on_committed(node, now_us);
    news_on_committed(node, now_us);
    if (!bytes) own_change_of_voters(node);
    note_changes(node, now_us);
    publish_bytes(node, METADATA_UPDATE_RECORDS, bytes, index);
    if (controller_is_active(node)) operations_on_committed(node, index, term, now_us);
}

static struct buf *on_take_snapshot(void *user)
{
    struct controller_node *node = user;
    struct writer bytes;
    if (upgrade_is_needed(&node->image)) return NULL; /* an earlier release may not be able to read it */
    writer_init(&bytes, 4096);
    snapshot_write(&node->image, &bytes);
    return writer_take(&bytes);
}

static enum err on_load_snapshot(void *user, int64_t index, int64_t term, struct slice bytes, int64_t now_us)
{
    struct controller_node *node = user;
    char why[REPLAY_ERROR_MAX];
    enum err err = snapshot_load(&node->image, bytes, index, &node->delta, why);
    if (err != ERR_OK) {
        log_line(env_logger(node->env), LOG_ERROR, "controller", "%s", why);
        return err;
    }
    note_applied_term(node, term);
    note_changes(node, now_us);
    if (node->config.broker_env) {
        struct buf *copy = buf_copy(bytes);
        publish_bytes(node, METADATA_UPDATE_SNAPSHOT, copy, index);
        buf_unref(copy);
    }
    return ERR_OK;
}

static void decide_bootstrap(struct operation *operation)
{
    struct controller_node *node = operation->controller;
    struct control control = operation_control(operation);
    char text[UUID_TEXT_SIZE];
    uuid_text(node->cluster_id, text);
    /* A controller that has not started yet must not cost the cluster its safe defaults. */
    control.controllers = voters_lowest_level(node, SKIFF_LEVEL_MAX);
    const char *name = node->config.defaults.cluster_name;
    cluster_bootstrap(&control, name && uuid_equal(uuid_of_name(slice_str(name)), node->cluster_id) ? name : text, &node->config.defaults);
}

static const struct operation_kind BOOTSTRAP = {"bootstrap", operation_lock_all_brokers, decide_bootstrap, NULL, false};

static void take_controller_office(struct controller_node *node, int64_t now_us)
{
    log_line(env_logger(node->env), LOG_INFO, "controller", "node %d is the active controller, term %lld", node->leader.id,
             (long long)node->leader.term);
    /* First in the queue: everything else is decided on an image that has a cluster id. */
    operation_submit(operation_create(node, &BOOTSTRAP, NULL, SIZE_MAX));
    sessions_begin(node, now_us);
    watch_begin_office(node, now_us);
    demoter_begin_office(node, now_us);
    mover_begin_office(node, now_us);
    file_reports_begin(node, now_us);
    deletions_begin_office(node, now_us);
    news_begin_office(node);
}

static void leave_controller_office(struct controller_node *node)
{
    log_line(env_logger(node->env), LOG_INFO, "controller", "node %d is no longer the active controller", node->config.raft.node_id);
    operations_drop_all(node);
    voters_end_office(node);
    sessions_end(node);
    watch_end_office(node);
    demoter_end_office(node);
    mover_end_office(node);
    file_reports_end(node);
    deletions_end_office(node);
    news_end_office(node);
}

static void on_election_overdue(struct env_timer *timer, int64_t)
{
    struct controller_node *node = CONTAINER_OF(timer, struct controller_node, election_timer);
    node->awaits_election = false;
    if (node->leader.id == RAFT_NOBODY) controller_retry_held(node);
}

/* Becomes the active controller or resigns, as node->raft_leader and the image demand. */
static void controller_follow_leader(struct controller_node *node, int64_t now_us)
{
    struct raft_node_leader leader = node->raft_leader;
    if (upgrade_is_needed(&node->image) && !MUTANT("serves_before_upgrade")) leader.is_self = false;
    bool was_active = controller_is_active(node);
    bool is_new_office = leader.is_self && (!was_active || node->leader.term != leader.term);
    if (leader.id != node->leader.id) {
        node->awaits_election = leader.id == RAFT_NOBODY;
        if (node->awaits_election) env_timer_set(node->env, &node->election_timer, now_us + ELECTION_WAIT_US);
    }
    node->leader = leader;
    controller_check_caught_up(node);
    if (was_active && (!leader.is_self || is_new_office)) leave_controller_office(node);
    if (is_new_office) take_controller_office(node, now_us);
    /* Requests may have come before this office, and were held. */
    controller_retry_held(node);
    watch_on_leader(node, now_us);
    publish_leader(node);
}

static void on_leader(void *user, const struct raft_node_leader *leader, int64_t now_us)
{
    struct controller_node *node = user;
    if (node->has_failed) return;
    node->raft_leader = *leader;
    controller_follow_leader(node, now_us);
}

static void on_cluster(void *user, struct uuid cluster_id, struct uuid, int64_t)
{
    struct controller_node *node = user;
    node->cluster_id = cluster_id;
    if (node->config.on_cluster) node->config.on_cluster(node->config.user, cluster_id);
}

static void on_terms(void *user, const struct term_history *committed)
{
    struct writer w;
    writer_init(&w, 256);
    term_history_write(committed, &w);
    publish_bytes(user, METADATA_UPDATE_TERMS, w.buf, 0);
    writer_deinit(&w);
}

static void on_rolled_back(void *user, const char *text)
{
    struct buf *bytes = buf_copy(slice_str(text));
    publish_bytes(user, METADATA_UPDATE_ROLLBACK, bytes, 0);
    buf_unref(bytes);
}

static bool is_node_removed(void *user, int32_t node_id)
{
    const struct controller_node *node = user;
    return note_of_broker(&node->image, node_id, NOTE_REMOVED) != NULL;
}

static bool listen_at_place(void *user, const struct raft_node_voter *place)
{
    struct controller_node *node = user;
    uint16_t port = 0;
    if (server_listen(&node->server, node->config.listener_name, place->host, place->port, true, &port) != ERR_OK) return false;
    log_line(env_logger(node->env), LOG_INFO, "controller", "node %d answers at port %u of zookeeper.connect", node->config.raft.node_id,
             port);
    return true;
}

static void on_raft_failed(void *user, enum err, const char *reason, int64_t) { controller_fail(user, reason); }

/* ---- life ------------------------------------------------------------------------------------------------------------ */

static void init_state(struct controller_node *node)
{
    prng_init(&node->prng, env_random64(node->env));
    image_init(&node->image, env_random64(node->env));
    image_delta_init(&node->delta, &node->image);
    heartbeats_init(&node->heartbeats, node->config.session_timeout_ms * 1000);
    told_replicas_init(&node->full);
    told_replicas_init(&node->offline);
    log_reports_init(&node->log_reports);
    watch_create(node);
    news_create(node);
    upgrade_create(node, (struct upgrade_calls){controller_check_caught_up, controller_follow_leader});
    locks_init(&node->locks);
    quotas_init(&node->quotas, env_random64(node->env));
    list_init(&node->waiting);
    list_init(&node->proposed);
    list_init(&node->committed);
    list_init(&node->unconfirmed);
    list_init(&node->held);
    list_init(&node->dials);
    env_timer_init(&node->session_timer, sessions_on_timer);
    env_timer_init(&node->balance_timer, sessions_on_balance);
    env_timer_init(&node->settings_timer, sessions_on_settings);
    env_timer_init(&node->answer_timer, operations_on_answer_time);
    env_timer_init(&node->voter_timer, voters_on_timer);
    env_timer_init(&node->election_timer, on_election_overdue);
    env_timer_init(&node->retry_timer, operations_on_retry);
    env_timer_init(&node->confirm_timer, operations_on_confirm_time);
    node->leader.id = RAFT_NOBODY;
}

static void deinit_state(struct controller_node *node)
{
    node->leader = (struct raft_node_leader){.id = RAFT_NOBODY};
    node->awaits_election = false;
    env_timer_clear(node->env, &node->election_timer);
    operations_drop_all(node);
    voters_end_office(node);
    controller_retry_held(node);
    sessions_end(node);
    demoter_end_office(node);
    mover_end_office(node);
    file_reports_end(node);
    deletions_end_office(node);
    watch_destroy(node);
    news_destroy(node);
    upgrade_destroy(node);
    locks_deinit(&node->locks);
    quotas_deinit(&node->quotas);
    heartbeats_deinit(&node->heartbeats);
    told_replicas_deinit(&node->full);
    told_replicas_deinit(&node->offline);
    log_reports_deinit(&node->log_reports);
    image_delta_deinit(&node->delta);
    image_deinit(&node->image);
}

static struct gate *gate_of_controller(void *user, const char *listener)
{
    return node_security_gate(((struct controller_node *)user)->security, listener);
}

static struct listener_limits limits_of_controller(void *user, const char *listener)
{
    const struct controller_node *node = user;
    const struct config *file = node->config.settings.file;
    return (struct listener_limits){dynamic_limit_of_listener(&node->image, file, listener, CONFIG_MAX_CONNECTIONS),
                                    dynamic_limit_of_listener(&node->image, file, listener, CONFIG_MAX_CONNECTION_CREATION_RATE)};
}

static enum err open_controller_security(struct controller_node *node)
{
    struct node_security_options options = {node->config.settings.file, node->config.listeners, &node->image, true, node->config.audit};
    char reason[CONFIG_LINE_MAX];
    node->security = node_security_create(node->env, &options, reason);
    if (!node->security) {
        log_line(env_logger(node->env), LOG_ERROR, "config", "%s", reason);
        return ERR_LOGIN;
    }
    node->authorizer = node_security_authorizer(node->security);
    node->config.raft.dialer = node_security_to_controllers(node->security);
    node->config.raft.refused_logins = node_security_refused_logins(node->security);
    node->config.raft.seed_dialer = node_security_to_seeds(node->security);
    return ERR_OK;
}

static enum err open_raft(struct controller_node *node)
{
    struct raft_node_callbacks callbacks = {
        .user = node,
        .committed = on_controller_committed,
        .take_snapshot = on_take_snapshot,
        .load_snapshot = on_load_snapshot,
        .leader = on_leader,
        .terms = on_terms,
        .rolled_back = on_rolled_back,
        .cluster = on_cluster,
        .admits = upgrade_admits,
        .is_removed = is_node_removed,
        .listen = listen_at_place,
        .failed = on_raft_failed,
    };
    return raft_node_create(node->env, &node->config.raft, &callbacks, &node->raft);
}

static enum err open_controller_listener(struct controller_node *node)
{
    const struct controller_node_config *config = &node->config;
    enum err err = server_listen(&node->server, config->listener_name, config->host, config->port, true, &node->port);
    if (err != ERR_OK)
        log_line(env_logger(node->env), LOG_ERROR, "controller", "cannot listen on %s:%u: %s", config->host, config->port, err_text(err));
    if (err != ERR_OK || !node_security_gate(node->security, OWN_LISTENER_NAME)) return err;
    return server_listen(&node->server, OWN_LISTENER_NAME, OWN_HOST, 0, true, &node->own_port);
}

enum err controller_node_create(struct env *env, const struct controller_node_config *config, struct controller_node **out)
{
    ASSERT(config->session_timeout_ms > 0);
    ASSERT_IMPLIES(config->broker_env, config->on_update);
    struct controller_node *node = mem_alloc(sizeof *node);
    struct server_handler handler = {.on_request = controller_on_request,
                                     .on_closed = controller_on_closed,
                                     .gate_of = gate_of_controller,
                                     .limits_of = config->settings.file ? limits_of_controller : NULL,
                                     .user = node};
    node->env = env;
    node->config = *config;
    node->config.raft.level = SKIFF_LEVEL_MAX;
    node->config.raft.level_min = SKIFF_LEVEL_MIN;
    /* socket.request.max.bytes is about clients: a small one must not stop replication. */
    if (node->config.limits.frame_bytes_max < RAFT_FRAME_BYTES_MAX) node->config.limits.frame_bytes_max = RAFT_FRAME_BYTES_MAX;
    init_state(node);
    server_init(&node->server, env, &node->config.limits, &handler);
    enum err err = open_controller_security(node);
    if (err == ERR_OK) err = open_raft(node);
    if (err == ERR_OK && config->listener_name) err = open_controller_listener(node);
    if (err != ERR_OK) {
        controller_node_destroy(node);
        *out = NULL;
        return err;
    }
    follow_feature_level(node);
    recall_begin(node);
    upgrade_begin(node);
    raft_node_start(node->raft);
    *out = node;
    return ERR_OK;
}

bool controller_node_resign(struct controller_node *node)
{
    raft_node_transfer(node->raft);
    return raft_membership_now(raft_node_raft(node->raft))->current.count > 1;
}

void controller_node_destroy(struct controller_node *node)
{
    deinit_state(node);
    if (node->raft) raft_node_destroy(node->raft);
    server_deinit(&node->server);
    recall_end(node);
    node_security_destroy(node->security);
    mem_free(node);
}

uint16_t controller_node_port(const struct controller_node *node) { return node->port; }
bool controller_node_is_leader(const struct controller_node *node) { return controller_is_active(node); }
const struct image *controller_node_image(const struct controller_node *node) { return &node->image; }
struct node_security *controller_node_security(const struct controller_node *node) { return node->security; }
struct server *controller_node_server(struct controller_node *node) { return &node->server; }
struct raft_node *controller_node_raft(struct controller_node *node) { return node->raft; }
