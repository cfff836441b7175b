#include "broker/server/health_check.h"

#include "broker/cluster/dynamic_config.h"
#include "broker/cluster/neighbours.h"
#include "broker/server/server_internal.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "controller/security/authorizer.h"
#include "gen/replica_rpc.pb-c.h"
#include "proto/pb.h"
#include "proto/private_api.h"

#define PING_INTERVAL_US       250000
#define PINGS_PER_TIMEOUT      5      /* at least */
#define UNTRUSTED_INTERVAL_US  100000 /* clients may be waiting for this broker to notice that it is replaced */
#define PING_CALL_TIMEOUTS     3      /* then a new connection is tried */
#define PING_LOGIN_RETRY_US    2000000
#define PING_BYTES_MAX         65536
#define CLOCK_TOLERANCE_MIN_MS 10000   /* a smaller difference may be the delay of a ping */
#define CLOCK_TOLERANCE_MAX_MS 3600000 /* topics may be stricter than the broker */
#define DISCONNECTS_MAX        4
#define MOVE_TIMEOUTS          3 /* after the trust has lapsed, leaderships have moved within so many, if at all */

struct ping_link {
    struct neighbour *neighbour;
    struct health_check *check;
    struct channel *channel; /* NULL: not open */
    struct typed_call call;
    int64_t retry_us;
};

struct health_check {
    struct broker_shard *first;
    struct neighbours neighbours;
    struct ping_link links[NEIGHBOURS_MAX]; /* one for each slot */
    struct env_timer timer;
    int64_t ticked_us, due_us;
    int64_t flush_wait_us; /* the longest of the last round */
    int64_t newest_index;  /* of the metadata of any neighbour */
    /* While this broker is not trusted: */
    int64_t untrusted_us; /* since when; INT64_MAX: it is trusted */
    int64_t behind_index; /* of the image, if a neighbour had a newer one at the last tick; otherwise -1 */
    uint32_t disconnects;
    /* During a round each shard writes its own flush_waits_us, and the rest does not change. */
    struct errand *errand; /* NULL: no round is under way */
    struct {
        int64_t trusted_until_us, timeout_us, late_flush_us;
        bool is_stale, disconnects, is_patient;
        int64_t flush_waits_us[SHARDS_MAX];
    } round;
};

/* ---- pings that come ---- */

struct posted_ping {
    struct env_message message;
    struct broker_node *node;
    int32_t broker_id;
    int64_t receiver_epoch;
    struct ping ping;
};

static void take_ping(struct posted_ping *posted, int64_t now_us)
{
    struct health_check *check = posted->node->health;
    struct neighbour *neighbour = check ? neighbours_find(&check->neighbours, posted->broker_id) : NULL;
    if (!neighbour) return;
    const struct broker_shard *first = check->first;
    int64_t tolerance_ms = dynamic_config_number(&first->image, first->config, CONFIG_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS);
    int64_t wall_min_ms =
        saturating_add_i64(env_wall_ms(first->env), -min_i64(max_i64(tolerance_ms, CLOCK_TOLERANCE_MIN_MS), CLOCK_TOLERANCE_MAX_MS));
    if (posted->receiver_epoch != controller_channel_broker_epoch(first->controller)) posted->ping.promised_us = INT64_MIN;
    neighbour_on_ping(neighbour, &posted->ping, wall_min_ms, now_us);
}

static void drop_posted_ping(struct env_message *message) { mem_free(CONTAINER_OF(message, struct posted_ping, message)); }

static void on_posted_ping(struct env_message *message, int64_t now_us)
{
    take_ping(CONTAINER_OF(message, struct posted_ping, message), now_us);
    drop_posted_ping(message);
}

static void pass_ping_on(const struct broker_shard *shard, const Skiff__PingRequest *ping)
{
    struct posted_ping *posted = mem_alloc(sizeof *posted);
    *posted = (struct posted_ping){.message = {.deliver = on_posted_ping, .dropped = drop_posted_ping},
                                   .node = shard->node,
                                   .broker_id = ping->broker_id,
                                   .receiver_epoch = ping->receiver_epoch,
                                   .ping = {ping->sent_us, ping->wall_ms, ping->flush_wait_us, ping->promised_us}};
    if (shard->index == 0)
        on_posted_ping(&posted->message, env_now_us(shard->env));
    else
        env_post(shard->node->shards[0]->env, &posted->message);
}

enum request_progress health_check_on_ping(struct broker_shard *shard, struct request *request)
{
    if (!authorizer_admits_node(shard->dispatch.authorizer, request)) return REQUEST_DONE;
    LOCAL_ARENA(arena, PING_BYTES_MAX);
    const Skiff__PingRequest *ping =
        request->body.n <= PING_BYTES_MAX ? pb_unpack(&skiff__ping_request__descriptor, request->body, &arena) : NULL;
    if (ping && ping->broker_id >= 0) {
        Skiff__PingResponse response = SKIFF__PING_RESPONSE__INIT;
        response.broker_id = config_node_id(shard->config);
        response.timeout_ms = (uint32_t)demotion_configured_ms(shard->config);
        response.index = shard->image.index;
        pass_ping_on(shard, ping);
        request_respond_buf(request, pb_pack(&response.base));
    } else {
        request_close(request, "a ping of %zu bytes cannot be read", request->body.n);
    }
    return REQUEST_DONE;
}

/* ---- pings that leave ---- */

static void close_ping_link(struct ping_link *link)
{
    if (link->channel) channel_close(link->channel);
    link->channel = NULL;
    link->retry_us = INT64_MIN;
}

static void on_ping_link_closed(void *user, struct channel *, enum err err, int64_t now_us)
{
    struct ping_link *link = user;
    link->channel = NULL;
    if (err == ERR_REFUSED) neighbour_on_refused(link->neighbour, now_us);
    if (err == ERR_TLS || err == ERR_LOGIN) link->retry_us = now_us + PING_LOGIN_RETRY_US;
}

static void on_ping_answer(struct typed_call *call, enum err err, const void *message, int64_t now_us)
{
    struct ping_link *link = CONTAINER_OF(call, struct ping_link, call);
    const Skiff__PingResponse *response = message;
    if (err == ERR_TIMEOUT) close_ping_link(link);
    if (!response || response->broker_id != link->neighbour->id) return;
    neighbour_on_answer(link->neighbour, demotion_timeout_us(&link->check->first->image, response->timeout_ms), now_us);
    link->check->newest_index = max_i64(link->check->newest_index, response->index);
}

static void send_ping(const struct health_check *check, struct ping_link *link, int64_t now_us)
{
    const struct peer_network *network = replica_manager_network(check->first->replicas);
    int64_t epoch = -1, timeout_us = PING_CALL_TIMEOUTS * check->neighbours.timeout_us;
    const struct image_listener *endpoint = peer_endpoint(network, link->neighbour->id, &epoch);
    if (!endpoint || channel_call_is_pending(&link->call.call) || now_us < link->retry_us) return;
    if (!link->channel) {
        const struct peer_options options = {.purpose = "ping", .connect_timeout_us = timeout_us, .response_bytes_max = PING_BYTES_MAX};
        const struct channel_handler handler = {.on_closed = on_ping_link_closed, .user = link};
        link->channel = peer_connect(network, link->neighbour->id, &options, &handler);
    }
    Skiff__PingRequest request = SKIFF__PING_REQUEST__INIT;
    request.broker_id = network->node_id;
    request.receiver_epoch = link->neighbour->epoch;
    request.sent_us = now_us;
    request.wall_ms = env_wall_ms(network->env);
    request.flush_wait_us = check->flush_wait_us;
    request.promised_us = neighbours_promise_us(&check->neighbours, link->neighbour);
    link->call = (struct typed_call){.api_key = PRIVATE_API_PING,
                                     .api_version = PRIVATE_API_VERSION,
                                     .protobuf = &skiff__ping_response__descriptor,
                                     .done = on_ping_answer};
    enum err err = channel_request(link->channel, &link->call, &request, timeout_us);
    ASSERT(err == ERR_OK);
}

/* ---- this broker's own health ---- */

/* A shard that commits records with its followers is still their leader, and can answer what it has. Whether a late flush is slow or
 * hangs shows only later, so producers without idempotence keep their connections for a while. */
static void note_shard_progress(struct broker_shard *shard, bool is_flush_late)
{
    int64_t now_us = env_now_us(shard->env);
    uint64_t commits = replica_manager_replicated_commits(shard->replicas);
    const struct health_check *check = shard->node->health;
    if (is_flush_late && check->round.is_patient) shard->progress.slow_until_us = now_us + check->round.timeout_us;
    shard->may_be_slow = now_us < shard->progress.slow_until_us;
    if (commits != shard->progress.commits) shard->progress.until_us = now_us + check->round.timeout_us;
    shard->progress.commits = commits;
    shard->makes_progress = commits > 0 && now_us < shard->progress.until_us && !MUTANT("slow_broker_drops_requests");
}

static void disconnect_clients(struct broker_shard *shard)
{
    const struct health_check *check = shard->node->health;
    bool is_trusted = env_now_us(shard->env) < check->round.trusted_until_us;
    bool is_patience_over = shard->progress.has_spared && !shard->may_be_slow;
    if (is_patience_over) shard->progress.has_spared = false;
    if (!check->round.disconnects && (!is_patience_over || is_trusted)) return;
    if (shard->makes_progress) {
        server_end_connections(&shard->server);
    } else if (shard->may_be_slow) {
        shard->progress.has_spared = true;
        server_close_safe_connections(&shard->server);
    } else {
        server_close_connections(&shard->server);
    }
}

static void check_shard_health(struct broker_shard *shard, struct shard_turn *turn)
{
    struct health_check *check = shard->node->health;
    bool is_running = shard->state == BROKER_RUNNING;
    check->round.flush_waits_us[shard->index] = is_running ? replica_manager_flush_wait_us(shard->replicas) : 0;
    controller_channel_set_trusted(shard->controller, check->round.trusted_until_us);
    shard->has_stale_metadata = check->round.is_stale;
    if (is_running) {
        bool is_flush_late = check->round.flush_waits_us[shard->index] > check->round.late_flush_us;
        note_shard_progress(shard, is_flush_late);
        replica_manager_set_flushes_late(shard->replicas, is_flush_late);
    }
    if (is_running) disconnect_clients(shard);
    shard_turn_end(turn, true);
}

static void on_shards_checked(struct broker_node *node, bool)
{
    struct health_check *check = node->health;
    check->errand = NULL;
    check->flush_wait_us = 0;
    for (uint32_t i = 0; i < node->layout.count; i++) check->flush_wait_us = max_i64(check->flush_wait_us, check->round.flush_waits_us[i]);
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++) send_ping(check, &check->links[i], env_now_us(check->first->env));
}

static bool expects_moves(const struct health_check *check, int64_t now_us)
{
    return now_us >= check->untrusted_us && now_us - check->untrusted_us < MOVE_TIMEOUTS * check->neighbours.timeout_us;
}

/* Whether no heartbeat has confirmed this broker's metadata for a third of the timeout, which doubles with each disconnect. */
static bool is_confirmation_overdue(const struct health_check *check, int64_t now_us)
{
    const struct lease *lease = controller_channel_lease(check->first->controller);
    int64_t confirmed_us = saturating_add_i64(lease->until.now_us, -LEASE_SHARE(lease->session_timeout_us));
    return now_us - max_i64(check->untrusted_us, confirmed_us) >= (check->neighbours.timeout_us / 3) << check->disconnects;
}

/* Decides what becomes of the clients of a broker that is not trusted. */
static void plan_untrusted_round(struct health_check *check, int64_t now_us)
{
    const struct broker_shard *first = check->first;
    bool was_stale = check->round.is_stale;
    check->untrusted_us = min_i64(check->untrusted_us, now_us);
    check->round.is_stale = check->behind_index == first->image.index;
    check->behind_index = check->newest_index > first->image.index ? first->image.index : -1;
    /* Once is not enough: a client that asks just before the leaderships move comes back. */
    bool is_due = (check->round.is_stale && !was_stale) || (expects_moves(check, now_us) && is_confirmation_overdue(check, now_us));
    check->round.disconnects = is_due && check->disconnects < DISCONNECTS_MAX;
    if (expects_moves(check, now_us)) controller_channel_renew_lease(first->controller);
    if (!check->round.disconnects || check->disconnects++ > 0) return;
    env_mark(first->env, "a broker that may be demoted disconnected its clients");
    log_line(env_logger(first->env), LOG_WARN, "server",
             "this broker may have been demoted, and gets no metadata: clients are disconnected, so that they look for other leaders. "
             "Check its network and disks");
}

static void begin_health_round(struct health_check *check, int64_t now_us)
{
    check->round.trusted_until_us = neighbours_trusted_until_us(&check->neighbours);
    check->round.timeout_us = check->neighbours.timeout_us;
    check->round.late_flush_us = check->neighbours.count > 0 ? check->neighbours.timeout_us / 2 : INT64_MAX;
    if (now_us < check->round.trusted_until_us) {
        check->untrusted_us = INT64_MAX;
        check->behind_index = -1;
        check->disconnects = 0;
        check->round.is_stale = check->round.disconnects = false;
    } else {
        plan_untrusted_round(check, now_us);
    }
    check->round.is_patient = now_us - check->neighbours.timeout_us * 3 / 2 < check->untrusted_us;
    check->errand = shard_round_create(check->first->node, check_shard_health, on_shards_checked);
    errand_start(check->errand);
}

/* ---- time ---- */

static void set_health_timer(struct health_check *check, int64_t at_us)
{
    check->due_us = at_us;
    env_timer_set(check->first->env, &check->timer, at_us);
}

static void on_health_tick(struct env_timer *timer, int64_t now_us)
{
    struct health_check *check = CONTAINER_OF(timer, struct health_check, timer);
    struct neighbours *neighbours = &check->neighbours;
    if (check->first->state == BROKER_STOPPED) return;
    bool was_in_round = check->errand != NULL;
    bool is_stalled = was_in_round || check->flush_wait_us > neighbours->timeout_us / 3;
    neighbours_forgive(neighbours, now_us - (is_stalled ? check->ticked_us : check->due_us), now_us);
    /* After a pause of this process, newer metadata and confirmations may only be waiting to be read. */
    if (now_us - check->due_us > UNTRUSTED_INTERVAL_US && !check->round.is_stale) {
        check->untrusted_us = INT64_MAX;
        check->behind_index = -1;
    }
    check->ticked_us = now_us;
    check->due_us = INT64_MAX;
    struct health_reports reports = neighbours_reports(neighbours, now_us);
    controller_channel_report_health(check->first->controller, &reports);
    if (!was_in_round) begin_health_round(check, now_us);
    if (neighbours->count == 0 && !was_in_round) return;

    int64_t trusted_us = check->round.trusted_until_us;
    int64_t at_us = now_us + max_i64(min_i64(PING_INTERVAL_US, neighbours->timeout_us / PINGS_PER_TIMEOUT), UNTRUSTED_INTERVAL_US);
    if (trusted_us > now_us || expects_moves(check, now_us)) at_us = min_i64(at_us, max_i64(trusted_us, now_us + UNTRUSTED_INTERVAL_US));
    set_health_timer(check, is_stalled ? at_us : min_i64(at_us, neighbours_deadline_us(neighbours, now_us)));
}

void health_check_on_metadata(struct health_check *check)
{
    if (!check) return;
    const struct broker_shard *first = check->first;
    int64_t now_us = env_now_us(first->env), timeout_us = demotion_timeout_us(&first->image, demotion_configured_ms(first->config));
    uint32_t freed = neighbours_update(&check->neighbours, &first->image, config_node_id(first->config), timeout_us, now_us);
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++)
        if (freed >> i & 1) close_ping_link(&check->links[i]);
    if (check->due_us == INT64_MAX && check->neighbours.count > 0) set_health_timer(check, now_us);
}

struct health_check *health_check_create(struct broker_node *node)
{
    struct health_check *check = mem_alloc(sizeof *check);
    *check = (struct health_check){.first = node->shards[0], .due_us = INT64_MAX, .untrusted_us = INT64_MAX, .behind_index = -1};
    neighbours_init(&check->neighbours);
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++)
        check->links[i] = (struct ping_link){.neighbour = &check->neighbours.slots[i], .check = check, .retry_us = INT64_MIN};
    env_timer_init(&check->timer, on_health_tick);
    health_check_on_metadata(check);
    return check;
}

void health_check_destroy(struct health_check *check)
{
    if (!check) return;
    for (uint32_t i = 0; i < NEIGHBOURS_MAX; i++) close_ping_link(&check->links[i]);
    env_timer_clear(check->first->env, &check->timer);
    if (check->errand) errand_abandon(check->errand, 0);
    mem_free(check);
}
