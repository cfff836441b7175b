/* Charges a call to its client's quotas: its bytes, and the time of the broker's thread that it takes (request_percentage, KIP-124).
 *
 * Time is measured from the decoding of the request until its handler returns, and again whenever the thread goes on with a call that
 * waited. That is nearly all the time that the thread spends on a client. Work that serves many clients at once is not measured: appends,
 * flushes, and the sending of bytes. Nor is what another shard does for the request. The clock is read only for clients that have such a
 * quota. Requests of other brokers are not charged. */
#include "broker/handlers/handler.h"

#include "broker/handlers/faults.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/reader.h"
#include "proto/api.h"

#define THROTTLE_TIME "throttle_time_ms"
/* A client that took too much time is silent for at most so long after one request, as in Kafka. The rest follows after the next
 * request. */
#define TIME_WAIT_US_MAX 1000000

static struct slice user_of(const struct connection *connection) { return quota_user(connection_principal(connection)); }

static void mute(struct call *call, int64_t wait_us)
{
    connection_mute(call->request->connection, env_now_us(call->dispatch->env) + wait_us);
    if (!call->is_throttled) call->dispatch->throttled[call->timed_as]++;
    call->is_throttled = true;
}

/* ---- other shards ---- */

/* A quota is the node's, and a client may have connections at several shards. So each shard's buckets count what all have taken. */
struct shared_charge {
    struct env_message message;
    struct dispatch *to;
    enum quota_kind kind;
    int64_t amount;
    size_t user_size, client_id_size;
    uint8_t names[];
};

static void drop_shared_charge(struct env_message *message) { mem_free(CONTAINER_OF(message, struct shared_charge, message)); }

static void on_shared_charge(struct env_message *message, int64_t now_us)
{
    struct shared_charge *charge = CONTAINER_OF(message, struct shared_charge, message);
    (void)quotas_charge(&charge->to->quotas, charge->to->image, charge->kind, slice_make(charge->names, charge->user_size),
                        slice_make(charge->names + charge->user_size, charge->client_id_size), charge->amount, now_us);
    mem_free(charge);
}

static int64_t charge_all_shards(struct dispatch *dispatch, enum quota_kind kind, struct slice user, struct slice client_id, int64_t amount)
{
    bool is_shared = dispatch->shard_count > 1 && amount > 0 && quotas_rate(dispatch->image, kind, user, client_id) != INT64_MAX;
    for (uint32_t i = 0; is_shared && i < dispatch->shard_count; i++) {
        if (i == dispatch->shard) continue;
        struct shared_charge *charge = mem_alloc(sizeof *charge + user.n + client_id.n);
        *charge = (struct shared_charge){.message = {.deliver = on_shared_charge, .dropped = drop_shared_charge},
                                         .to = dispatch->shards[i],
                                         .kind = kind,
                                         .amount = amount,
                                         .user_size = user.n,
                                         .client_id_size = client_id.n};
        if (user.n) memcpy(charge->names, user.p, user.n);
        if (client_id.n) memcpy(charge->names + user.n, client_id.p, client_id.n);
        env_post(charge->to->env, &charge->message);
    }
    return quotas_charge(&dispatch->quotas, dispatch->image, kind, user, client_id, amount, env_now_us(dispatch->env));
}

/* ---- bytes --------------------------------------------------------------------------------------------------------- */

int64_t call_quota(const struct call *call, enum quota_kind kind, struct slice client_id)
{
    const struct connection *connection = call->request->connection;
    return connection ? quotas_rate(call_image(call), kind, user_of(connection), client_id) : INT64_MAX;
}

int32_t call_charge(struct call *call, enum quota_kind kind, struct slice client_id, int64_t bytes)
{
    struct dispatch *dispatch = call->dispatch;
    struct connection *connection = call->request->connection;
    if (!call_has_quotas(call) || !connection) return 0;
    int64_t wait_us = charge_all_shards(dispatch, kind, user_of(connection), client_id, bytes);
    if (wait_us == 0) return 0;
    mute(call, wait_us);
    return (int32_t)((wait_us + 999) / 1000);
}

/* ---- time ---------------------------------------------------------------------------------------------------------- */

void call_meter(struct call *call)
{
    const struct connection *connection = call->request->connection;
    if (!call_has_quotas(call) || call_quota(call, QUOTA_REQUEST, call->request->client_id) == INT64_MAX) return;
    call->user = arena_copy(&call->arena, user_of(connection));
    call->client_id = arena_copy(&call->arena, call->request->client_id);
    call->is_metered = true;
    call_resume(call);
}

void call_resume(struct call *call)
{
    if (call->is_metered && call->working_since_ns == 0) call->working_since_ns = env_clock_ns(call->dispatch->env);
}

int64_t call_count_time(struct call *call)
{
    struct dispatch *dispatch = call->dispatch;
    if (call->working_since_ns == 0) return 0;
    int64_t now_ns = env_clock_ns(dispatch->env), spent_ns = now_ns - call->working_since_ns;
    ASSERT(spent_ns >= 0);
    call->working_since_ns = now_ns;
    return charge_all_shards(dispatch, QUOTA_REQUEST, call->user, call->client_id, spent_ns);
}

void call_pause(struct call *call)
{
    (void)call_count_time(call);
    call->working_since_ns = 0;
}

int32_t call_throttle(struct call *call)
{
    if ((!call->is_metered && !call->fault) || !call->request->connection) return 0;
    call_resume(call);
    int64_t wait_us = min_i64(call_count_time(call), TIME_WAIT_US_MAX);
    if (call->fault) wait_us = max_i64(wait_us, call->fault->spec->throttle_ms * 1000);
    if (wait_us == 0) return 0;
    mute(call, wait_us);
    return (int32_t)((wait_us + 999) / 1000);
}

/* ---- the throttle time in the answer ----------------------------------------------------------------------------- */

const void *call_with_throttle(struct call *call, const void *response, int32_t throttle_ms)
{
    enum kmsg kmsg = api_response(call->api_key);
    if (throttle_ms == 0) return response;
    void *copy = arena_alloc(&call->arena, codec_struct_size(kmsg));
    memcpy(copy, response, codec_struct_size(kmsg));
    int32_t *field = codec_find_i32(kmsg, call->api_version, copy, THROTTLE_TIME);
    if (field && *field < throttle_ms) *field = throttle_ms;
    return copy;
}

/* The controller has a quota for creating and deleting partitions, so its answer, too, may say for how long the client must be silent. */
bool call_heed_throttle(struct call *call, struct slice body, int32_t throttle_ms)
{
    struct reader r = reader_make(body);
    if (!codec_begins_with(api_response(call->api_key), call->api_version, THROTTLE_TIME)) return false;
    int32_t told_ms = reader_i32(&r);
    if (!reader_ok(&r)) return false;
    if (told_ms > 0 && call->request->connection) mute(call, told_ms * INT64_C(1000));
    return told_ms < throttle_ms;
}
