/* See replica_fetcher_internal.h. */
#include "broker/replication/replica_fetcher_internal.h"

#include "broker/replication/replica_cleaner_internal.h"
#include "broker/replication/replica_link_internal.h"
#include "broker/replication/replica_peers_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "common/array.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "common/log_limit.h"
#include "common/mem.h"
#include "common/mutant.h"
#include "proto/codec.h"
#include "proto/net/channel.h"

#include <stdio.h>

#define FETCH_API_VERSION     17      /* topic ids, replica state, directory ids */
#define FETCHES_OUT_MAX       2       /* the long poll, and a second request that names new partitions and ends the poll */
#define HOLD_US               2000    /* waits so long for a flush to end before it sends a request that names no partition */
#define BACKOFF_FIRST_US      10000   /* short, because after a failover the new leader learns of its role about as fast as its followers */
#define NAMED_MAX             2000    /* replicas in one request: it must not hold up either loop, nor exceed what the leader decodes */
#define FAILURES_TO_WARN      6       /* about a second of errors */
#define WITHOUT_SPACE_US      1000000 /* between two fetches of a replica in a full log directory */
#define FETCH_FRAME_BYTES_MAX (1 << 30) /* we trust the leader, and a first batch may be larger than the requested limit */

static struct fetcher_part *fetcher_part(const struct replica *replica) { return REPLICA_PART(replica, fetcher); }

struct fetch_call {
    struct channel_call call;
    struct replica_fetcher *fetcher;
    uint64_t serial;
    uint64_t session; /* replica_fetcher.sessions when the request was sent */
    bool is_full;
};

struct replica_fetcher {
    struct replica_manager *manager;
    int32_t leader_id; /* key in the map */
    char host[HOST_MAX + 1];
    uint16_t port;
    int64_t leader_broker_epoch;
    struct channel *channel; /* NULL: not open */
    struct fetch_call calls[FETCHES_OUT_MAX];
    size_t out;
    uint64_t serial;

    uint64_t sessions;     /* number of sessions so far */
    uint64_t ended_serial; /* of the last request before this session */
    int32_t session_id, session_epoch;
    bool is_beginning;  /* the first fetch of this session has no answer yet */
    bool lacks_session; /* the leader has given the last full fetch none */
    struct topic_id_partition *forgotten;
    size_t forgotten_count, forgotten_capacity;

    struct list replicas;
    struct list ready, delayed;
    int64_t wake_at_us;                       /* no delay ends before this */
    size_t counts[REPLICA_FETCH_DELAYED + 1]; /* replicas by state */

    struct env_turn_end pump;
    struct env_timer timer;
    int64_t hold_until_us, reconnect_at_us;
    uint32_t failures;
};

struct replica_fetchers {
    struct map by_leader;
    struct rate_limit throttle, move_throttle;
    struct log_limit error_limit;
};

static void schedule(struct replica_fetcher *f) { env_at_turn_end(f->manager->env, &f->pump); }

static int64_t fetcher_backoff_us(const struct replica_manager *m, uint32_t failures)
{
    int64_t first = BACKOFF_FIRST_US, last = max_i64(m->options.fetch_backoff_ms * 1000, first);
    return backoff_after((struct backoff){first, last}, failures);
}

/* ---- states of a replica ---- */

static void set_fetcher_state(const struct replica *replica, enum replica_fetch_state state)
{
    struct fetcher_part *view = fetcher_part(replica);
    struct replica_fetcher *f = view->fetcher;
    ASSERT(f != NULL);
    if (list_is_linked(&view->in_state)) list_remove(&view->in_state);
    f->counts[view->state]--;
    f->counts[state]++;
    view->state = state;
    if (state == REPLICA_FETCH_READY) list_push_back(&f->ready, &view->in_state);
    if (state == REPLICA_FETCH_DELAYED) {
        f->wake_at_us = list_is_empty(&f->delayed) ? view->delayed_until_us : min_i64(f->wake_at_us, view->delayed_until_us);
        list_push_back(&f->delayed, &view->in_state);
    }
    schedule(f);
}

static void delay(const struct replica *replica)
{
    struct replica_manager *m = replica->manager;
    fetcher_part(replica)->delayed_until_us = env_now_us(m->env) + fetcher_backoff_us(m, fetcher_part(replica)->failures++);
    set_fetcher_state(replica, REPLICA_FETCH_DELAYED);
}

/* KIP-73: the throttle of the replica; NULL: none. A replica in sync has none, so that it stays in sync. */
static struct rate_limit *fetcher_throttle_of(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    if ((!replica->is_moved_here && !replica->is_throttled[THROTTLE_FOLLOWER]) || isr_has(p->isr, p->local)) return NULL;
    return replica->is_moved_here ? &replica->manager->fetchers->move_throttle : &replica->manager->fetchers->throttle;
}

static void recall_forgotten(struct replica_fetcher *f, const struct replica *replica);

static void make_ready_or_busy(const struct replica *replica)
{
    if (fetcher_part(replica)->is_left_out) recall_forgotten(fetcher_part(replica)->fetcher, replica);
    fetcher_part(replica)->is_left_out = false;
    struct rate_limit *throttle = fetcher_throttle_of(replica);
    int64_t held_us = throttle ? rate_limit_wait_us(throttle, env_now_us(replica->manager->env)) : 0;
    if (!partition_can_fetch(&replica->partition)) {
        set_fetcher_state(replica, REPLICA_FETCH_BUSY);
    } else if (replica_compare_last_batch(replica) != BATCH_MAY_FETCH) {
        delay(replica);
    } else if (held_us > 0) {
        fetcher_part(replica)->delayed_until_us = env_now_us(replica->manager->env) + held_us;
        set_fetcher_state(replica, REPLICA_FETCH_DELAYED);
    } else {
        set_fetcher_state(replica, REPLICA_FETCH_READY);
    }
}

static const struct replica *replica_in_state(struct list_node *node) { return CONTAINER_OF(node, struct replica, parts.fetcher.in_state); }

static bool cut_last_epoch(const struct replica *replica, const char *why);

/* Truncations begin here and not in make_ready_or_busy(), whose callers may be in the middle of a step of the partition. */
static void end_delay(const struct replica *replica)
{
    bool differs = partition_can_fetch(&replica->partition) && replica_compare_last_batch(replica) == BATCH_DIFFERS;
    if (!differs || !cut_last_epoch(replica, "the leader has other records in our last epoch")) make_ready_or_busy(replica);
}

static void wake_delayed(struct replica_fetcher *f, int64_t now_us)
{
    if (now_us < f->wake_at_us) return;
    f->wake_at_us = INT64_MAX;
    LIST_FOR_EACH (&f->delayed, node) {
        const struct replica *replica = replica_in_state(node);
        if (fetcher_part(replica)->delayed_until_us <= now_us)
            end_delay(replica);
        else
            f->wake_at_us = min_i64(f->wake_at_us, fetcher_part(replica)->delayed_until_us);
    }
}

static void remember_forgotten(struct replica_fetcher *f, const struct replica *replica)
{
    if (f->session_epoch == FETCH_EPOCH_INITIAL && !f->is_beginning) return;
    ARRAY_GROW(f->forgotten, f->forgotten_count, f->forgotten_capacity, 16);
    f->forgotten[f->forgotten_count++] = replica->target;
}

/* The replica is back before the leader was told to forget it. If one request did both, the leader would drop it from the session. */
static void recall_forgotten(struct replica_fetcher *f, const struct replica *replica)
{
    for (size_t i = 0; i < f->forgotten_count; i++) {
        const struct topic_id_partition *target = &f->forgotten[i];
        if (target->partition != replica->target.partition || !uuid_equal(target->topic_id, replica->target.topic_id)) continue;
        f->forgotten[i--] = f->forgotten[--f->forgotten_count];
    }
}

/* ---- the session ---- */

/* The next request begins a new session. */
static void end_fetcher_session(struct replica_fetcher *f)
{
    f->sessions++;
    f->session_id = FETCH_SESSION_NONE;
    f->session_epoch = FETCH_EPOCH_INITIAL;
    f->is_beginning = false;
    f->forgotten_count = 0;
    f->ended_serial = f->serial;
}

static void name_again_after_session(struct replica_fetcher *f)
{
    LIST_FOR_EACH (&f->replicas, node) {
        const struct replica *replica = CONTAINER_OF(node, struct replica, parts.fetcher.in_fetcher);
        const struct fetcher_part *view = fetcher_part(replica);
        if (view->state == REPLICA_FETCH_ASKED && view->asked_serial <= f->ended_serial) make_ready_or_busy(replica);
    }
}

static void restart_session(struct replica_fetcher *f)
{
    end_fetcher_session(f);
    name_again_after_session(f);
}

/* The replicas are named again only when a connection is made: if the leader is dead, that work would delay the failover. */
static void disconnect_fetcher(struct replica_fetcher *f)
{
    if (f->channel) channel_close(f->channel);
    f->channel = NULL;
    f->out = 0;
    end_fetcher_session(f);
    schedule(f);
}

static void back_off(struct replica_fetcher *f, int64_t now_us)
{
    disconnect_fetcher(f);
    f->reconnect_at_us = now_us + fetcher_backoff_us(f->manager, f->failures++);
}

/* ---- the request ---- */

static struct fetch_call *free_fetcher_call(struct replica_fetcher *f)
{
    for (size_t i = 0; i < FETCHES_OUT_MAX; i++)
        if (!channel_call_is_pending(&f->calls[i].call)) return &f->calls[i];
    UNREACHABLE();
}

/* X-RECOPY. A replica that is vouched for has been copied anew already. */
static bool may_precede_link_cut(const struct replica *replica)
{
    const struct replica_manager *m = replica->manager;
    if (replica->partition.log_end == 0 || partition_is_vouched_for(&replica->partition) || MUTANT("old_copy_outlives_cut")) return false;
    char note[NOTE_NAME_MAX];
    const struct image_topic *topic = image_topic_by_id(m->image, replica->target.topic_id);
    return topic && image_configs_get(&topic->configs, old_copy_note_name(m->options.node_id, note));
}

/* An old copy fetches without taking records, so the leader does not propose it for the ISR. After one ordinary fetch it may do so at any
 * time, and the log must stay. */
static bool is_old_copy(const struct replica *replica) { return !fetcher_part(replica)->is_log_trusted; }

/* The leader must not propose such a follower for the ISR: the controller would refuse that again and again. */
static bool takes_no_records(const struct replica *replica) { return replica_lacks_space(replica) || disk_log_is_stalled(replica->disk); }

static void name_replica(const struct replica *replica, uint64_t serial, struct fetch_request_partitions *out)
{
    const struct partition *p = &replica->partition;
    const struct rate_limit *throttle = fetcher_throttle_of(replica);
    int32_t bytes_max = replica->manager->options.fetch_partition_bytes;
    if (throttle) bytes_max = rate_limit_cut(throttle, bytes_max);
    ASSERT(partition_can_fetch(p));
    if (is_old_copy(replica) && !may_precede_link_cut(replica)) fetcher_part(replica)->is_log_trusted = true;
    struct told_start start = replica_missing_told_start(replica, replica_tier_told_start(replica, fetcher_part(replica)->leader_start));
    *out = (struct fetch_request_partitions){
        .partition = replica->target.partition,
        .current_leader_epoch = p->leader_epoch,
        .fetch_offset = p->log_end,
        .last_fetched_epoch = plog_last_epoch(replica->log),
        .log_start_offset = start.offset,
        .skiff_kept_offsets = start.kept_offsets,
        .partition_max_bytes = takes_no_records(replica) || is_old_copy(replica) ? FETCH_WITHOUT_SPACE : bytes_max,
        .high_watermark = INT64_MAX,
    };
    fetcher_part(replica)->asked_leader_epoch = p->leader_epoch;
    fetcher_part(replica)->asked_offset = p->log_end;
    fetcher_part(replica)->asked_serial = serial;
    set_fetcher_state(replica, REPLICA_FETCH_ASKED);
}

/* Adjacent replicas of one topic share an entry in the request. */
static void name_ready(struct replica_fetcher *f, uint64_t serial, struct fetch_request *request)
{
    size_t count = min_size(f->counts[REPLICA_FETCH_READY], NAMED_MAX), topic_count = 0, i = 0;
    struct fetch_request_partitions *partitions = mem_calloc(count + 1, sizeof *partitions);
    struct fetch_request_topics *topics = mem_calloc(count + 1, sizeof *topics);
    while (i < count) {
        const struct replica *replica = replica_in_state(list_first(&f->ready));
        bool is_same = topic_count > 0 && uuid_equal(topics[topic_count - 1].topic_id, replica->target.topic_id);
        if (!is_same)
            topics[topic_count++] = (struct fetch_request_topics){.topic_id = replica->target.topic_id, .partitions = &partitions[i]};
        topics[topic_count - 1].partitions_count++;
        name_replica(replica, serial, &partitions[i++]);
    }
    request->topics = topics;
    request->topics_count = (int32_t)topic_count;
    if (topic_count == 0) mem_free(partitions);
}

static void name_forgotten(struct replica_fetcher *f, struct fetch_request *request)
{
    if (f->forgotten_count == 0) return;
    request->forgotten_topics_data = mem_calloc(f->forgotten_count, sizeof *request->forgotten_topics_data);
    for (size_t i = 0; i < f->forgotten_count; i++)
        request->forgotten_topics_data[i] = (struct fetch_request_forgotten_topics_data){
            .topic_id = f->forgotten[i].topic_id, .partitions = &f->forgotten[i].partition, .partitions_count = 1};
    request->forgotten_topics_data_count = (int32_t)f->forgotten_count;
}

/* The first fetch of a session does not wait for records, because nothing can be added to the session before its id is known. A leader
 * without a free session would then be asked in a busy loop. So such a fetch waits, but only briefly if it leaves replicas out. */
static int32_t choose_fetch_wait_ms(const struct replica_fetcher *f, const struct fetch_call *call)
{
    if (call->is_full && !f->lacks_session) return 0;
    if (call->is_full && (f->counts[REPLICA_FETCH_BUSY] > 0 || f->counts[REPLICA_FETCH_READY] > NAMED_MAX)) return HOLD_US / 1000;
    return (int32_t)f->manager->options.fetch_wait_max_ms;
}

static struct buf *encode_fetcher(struct replica_fetcher *f, const struct fetch_call *call)
{
    const struct replica_manager *m = f->manager;
    struct fetch_request request = {
        .replica_id = -1,
        .replica_state = {.replica_id = m->options.node_id, .replica_epoch = m->broker_epoch},
        .max_wait_ms = choose_fetch_wait_ms(f, call),
        .min_bytes = 1,
        .max_bytes = m->options.fetch_response_bytes,
        .session_id = f->session_id,
        .session_epoch = f->session_epoch,
        .rack_id = SLICE_LITERAL(""),
    };
    name_forgotten(f, &request);
    name_ready(f, call->serial, &request);
    struct writer w;
    writer_init(&w, 256);
    enum err err = codec_encode(KMSG_FETCH_REQUEST, FETCH_API_VERSION, &request, &w);
    ASSERT(err == ERR_OK);
    if (request.topics_count > 0) mem_free(request.topics[0].partitions);
    mem_free(request.topics);
    mem_free(request.forgotten_topics_data);
    f->forgotten_count = 0;
    return writer_take(&w);
}

static void on_fetcher_answer(struct channel_call *call, enum err err, struct buf *frame, struct slice body, int64_t now_us);

static void send_fetch(struct replica_fetcher *f)
{
    ASSERT(f->out < FETCHES_OUT_MAX);
    struct fetch_call *call = free_fetcher_call(f);
    *call = (struct fetch_call){
        .call = {.api_key = API_FETCH, .api_version = FETCH_API_VERSION, .is_flexible = true, .done = on_fetcher_answer},
        .fetcher = f,
        .serial = ++f->serial,
        .session = f->sessions,
        .is_full = f->session_epoch == FETCH_EPOCH_INITIAL,
    };
    struct env_piece piece = env_piece_buf(encode_fetcher(f, call));
    f->is_beginning = call->is_full;
    f->session_epoch = f->session_epoch == INT32_MAX ? 1 : f->session_epoch + 1;
    f->out++;
    channel_send(f->channel, &call->call, &piece, 1, f->manager->options.socket_timeout_ms * 1000);
}

/* ---- the answer ---- */

/* A new replica of a compacted log learns only at the first gap that tombstones were removed, and starts over. Until then it has nothing
 * but what this leader has sent. */
static bool is_unfinished_copy(const struct replica *replica, int64_t from)
{
    const struct partition *p = &replica->partition;
    return fetcher_part(replica)->empty_in_epoch == p->leader_epoch + INT64_C(1) && from < p->log_end && !partition_is_vouched_for(p) &&
           replica_misses_tombstones(replica);
}

static bool may_start_over(const struct replica *replica, int64_t offset)
{
    if (!replica_may_drop_missing(replica)) return false;
    if (!is_unfinished_copy(replica, offset)) return replica_may_drop(replica, offset);
    replica_allow_drop(replica, (struct removal_cause){.reason = REMOVE_AT_LEADER, .offset = offset});
    return true;
}

static void start_over_at(const struct replica *replica, int64_t offset, int64_t leader_start)
{
    set_fetcher_state(replica, REPLICA_FETCH_BUSY);
    enum tier_restart restart = replica_tier_restart(replica, offset, leader_start);
    if (restart == TIER_RESTART_PLAIN && !may_start_over(replica, offset)) restart = TIER_RESTART_LATER;
    if (restart == TIER_RESTART_LATER) delay(replica);
    if (restart == TIER_RESTART_PLAIN) {
        log_line(env_logger(replica->manager->env), LOG_INFO, "replica",
                 "%s: our log ends at %lld, the leader's starts at %lld: starting over", REPLICA_NAME(replica),
                 (long long)replica->partition.log_end, (long long)leader_start);
        replica_restart_log(replica, offset);
        replica_missing_on_restart(replica);
    }
    if (fetcher_part(replica)->state == REPLICA_FETCH_BUSY) make_ready_or_busy(replica);
}

static void start_over(const struct replica *replica, int64_t leader_start) { start_over_at(replica, leader_start, leader_start); }

static void on_divergence(const struct replica *replica, const struct fetch_response_partitions *part)
{
    const struct partition *p = &replica->partition;
    const struct fetch_response_diverging_epoch *leader = &part->diverging_epoch;
    int64_t leader_start = part->log_start_offset;
    int32_t own_epoch = -1;
    int64_t own_end = 0;
    plog_epoch_end(replica->log, leader->epoch, &own_epoch, &own_end);
    int64_t target = partition_cut_offset(p, leader->end_offset, own_end);
    /* A leader knows exactly where only its own epoch began, and only while it has that offset. */
    if (leader->epoch == p->leader_epoch - 1 && (leader->end_offset > leader_start || MUTANT("former_leader_trusts_log_start")))
        replica_produce_confirm(replica, leader->epoch, min_i64(leader->end_offset, part->high_watermark));
    /* What the leader lacks of an old copy may have been cut off by a link, so it is no reason to accuse the leader. */
    if (!is_old_copy(replica) && replica_refuses_truncation(replica, max_i64(target, leader_start), part->high_watermark)) {
        delay(replica);
        return;
    }
    /* An empty log has its last epoch only from a checkpoint, which is old if the disk was full when the records were deleted. A replica
     * that may be elected has the partition's history, and must keep its end: it forgets the epoch instead. */
    if (p->log_start == p->log_end && partition_is_vouched_for(p) && !disk_log_is_truncating(replica->disk)) {
        start_over_at(replica, max_i64(p->log_start, leader_start), leader_start);
        return;
    }
    /* A log without records has nothing to cut, but its start belongs to another history. The same may be true if the cut leaves nothing,
     * unless this replica is vouched for. An unclean election may have brought back records that DeleteRecords had removed here, and they
     * must not be missing. */
    bool is_other =
        leader->end_offset < p->log_start || p->log_start == p->log_end || (target <= p->log_start && !partition_is_vouched_for(p));
    /* Compaction has removed values for the sake of later ones that an unclean election or a link's cut has lost. The leader may still have
     * them. */
    is_other |= target > leader_start && target < replica_lowest_cut(replica) && !partition_is_vouched_for(p) &&
                (replica_follows_unclean_election(replica) || is_old_copy(replica)) && !MUTANT("follower_cuts_compacted_log");
    if (is_other && !disk_log_is_truncating(replica->disk) && replica_may_drop(replica, 0)) {
        replica_begin_anew(replica);
        return;
    }
    if (is_other || target >= p->log_end || disk_log_is_truncating(replica->disk)) {
        delay(replica);
        return;
    }
    /* Our log has nothing in common with what the leader still has. The cut cannot end at the leader's start: that may lie within a batch,
     * which can only be the first one of a log. But a replica that may be elected has all committed batches, so one of them ends there.
     * It only truncates: a crash while it starts over would leave it with an earlier end, and it would use committed offsets again. */
    bool keeps_end = target == leader_start && partition_is_vouched_for(p) && !MUTANT("electable_replica_starts_over");
    if (target <= leader_start && !keeps_end) {
        start_over(replica, leader_start);
        return;
    }
    if (!replica_may_drop(replica, target)) {
        delay(replica);
        return;
    }
    log_line(env_logger(replica->manager->env), LOG_INFO, "replica",
             "%s: our log, %lld to %lld, last epoch %d, diverges from that of leader %d, whose epoch %d ends at %lld: truncated at %lld",
             REPLICA_NAME(replica), (long long)p->log_start, (long long)p->log_end, plog_last_epoch(replica->log), p->leader_id,
             leader->epoch, (long long)leader->end_offset, (long long)target);
    set_fetcher_state(replica, REPLICA_FETCH_BUSY);
    replica_truncate(replica, target);
    if (fetcher_part(replica)->state == REPLICA_FETCH_BUSY) make_ready_or_busy(replica);
}

static void on_out_of_range(const struct replica *replica, int64_t leader_start)
{
    const struct partition *p = &replica->partition;
    /* Our log is empty, so there is no epoch by which the leader could see the divergence: our start is above its end. */
    if (leader_start <= p->log_end && p->log_start == p->log_end && !disk_log_is_truncating(replica->disk)) {
        replica_begin_anew(replica);
        return;
    }
    if (leader_start <= p->log_end || disk_log_is_truncating(replica->disk)) {
        delay(replica);
        return;
    }
    start_over(replica, leader_start);
}

static void on_error(const struct replica *replica, const struct fetch_response_partitions *part)
{
    if (part->error_code == KAFKA_OFFSET_OUT_OF_RANGE) {
        on_out_of_range(replica, part->log_start_offset);
        return;
    }
    struct replica_manager *m = replica->manager;
    if (fetcher_part(replica)->failures == FAILURES_TO_WARN)
        log_line_limited(env_logger(m->env), &m->fetchers->error_limit, env_now_us(m->env), "errors in responses from leaders", "replica",
                         "%s: leader %d, epoch %d answers %s", REPLICA_NAME(replica), replica->partition.leader_id,
                         replica->partition.leader_epoch, kafka_error_name(part->error_code));
    delay(replica);
}

/* Moves our log start up to the leader's, but not above what is durable here: when all records are deleted, the log start alone says which
 * records this replica had. */
static void follow_start(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    int64_t wanted = replica_tier_followed_start(replica, fetcher_part(replica)->leader_start);
    int64_t start = min_i64(wanted, replica_deletable_end(replica));
    if (p->flush_rule == FLUSH_OS && start < min_i64(wanted, p->high_watermark)) disk_log_flush(replica->disk);
    if (start > p->log_start && plog_advance_start(replica_use_log(replica), start))
        replica_feed_log(replica, PARTITION_TRIMMED, plog_start(replica->log));
}

static void learn_offsets(const struct replica *replica, const struct fetch_response_partitions *part, int64_t now_us)
{
    struct partition_event event = {
        .type = PARTITION_FETCHED, .now_us = now_us, .fetched = {.leader_high_watermark = part->high_watermark}};
    replica_feed(replica, &event);
    int64_t told_start = replica_tier_told_start(replica, fetcher_part(replica)->leader_start);
    fetcher_part(replica)->leader_start = part->skiff_missing_from >= 0 ? part->skiff_missing_from : part->log_start_offset;
    if (replica_tier_told_start(replica, part->log_start_offset) > told_start) replica_fetcher_remind(replica);
    follow_start(replica);
}

/* False: not yet, because the records are being set aside. */
static bool cut_last_epoch(const struct replica *replica, const char *why)
{
    int32_t last = plog_last_epoch(replica->log), found = -1;
    int64_t start = 0;
    if (last > 0) plog_epoch_end(replica->log, last - 1, &found, &start);
    if (disk_log_is_truncating(replica->disk) || !replica_may_drop(replica, start)) return false;
    log_line(env_logger(replica->manager->env), LOG_WARN, "replica", "%s: %s, %d: truncated at %lld", REPLICA_NAME(replica), why, last,
             (long long)start);
    set_fetcher_state(replica, REPLICA_FETCH_BUSY);
    if (start <= replica->partition.log_start) {
        replica_begin_anew(replica);
        return true;
    }
    replica_truncate(replica, start);
    if (fetcher_part(replica)->state == REPLICA_FETCH_BUSY) make_ready_or_busy(replica);
    return true;
}

/* No checksum covers the epoch of a batch. If a flipped bit has raised our last one, the leader's next batch never fits. Only a replica
 * that nobody counts on may cut, since the wrong epoch could also be the leader's. Returns whether it does. */
static bool cut_raised_epoch(const struct replica *replica)
{
    struct env *env = replica->manager->env;
    bool has_waited = fetcher_part(replica)->failures > FAILURES_TO_WARN;
    if (!has_waited || plog_last_epoch(replica->log) <= 0 || partition_is_vouched_for(&replica->partition)) return false;
    if (!cut_last_epoch(replica, "the leader continues with an epoch below our last one")) return false;
    env_mark(env, "a follower cut an epoch that was too high");
    return true;
}

static void on_fetcher_records(const struct replica *replica, struct buf *frame, const struct fetch_response_partitions *part,
                               int64_t now_us)
{
    struct plog_follower_append appended = {0};
    if (!disks_may_append(replica->manager->disks)) {
        delay(replica);
        return;
    }
    set_fetcher_state(replica, REPLICA_FETCH_BUSY);
    if (plog_size(replica->log) == 0) fetcher_part(replica)->empty_in_epoch = replica->partition.leader_epoch + INT64_C(1);
    enum err err = MUTANT("follower_ignores_arrival") ? ERR_OK : plog_note_arrival(replica_use_log(replica), part->skiff_arrived_ms);
    if (!err)
        err = plog_append_follower(replica_use_log(replica), frame, (size_t)(part->records.p - frame->data), part->records.n,
                                   fetcher_part(replica)->asked_leader_epoch, &appended);
    if (plog_end(replica->log) > replica->partition.log_end) replica_feed_log(replica, PARTITION_APPENDED, plog_end(replica->log));
    bool is_gap = err == ERR_CORRUPT && appended.gap_end > 0;
    /* A leader has no epochs below its start, so it cannot see that a log which ends there has another history. Its first batch may then
     * begin within ours. Nothing is lost with our records: they are all deleted. */
    bool is_all_deleted = plog_size(replica->log) > 0 && plog_end(replica->log) <= part->log_start_offset;
    if (is_gap ? !replica_ask_about_gaps(replica) : err == ERR_CORRUPT && is_all_deleted) {
        start_over(replica, part->log_start_offset);
        return;
    }
    if ((err == ERR_OK || is_gap) && appended.bytes > 0) {
        fetcher_part(replica)->failures = 0;
        disk_log_count_written(replica->disk, appended.bytes);
        replica->manager->counters.replication_bytes_in += (uint64_t)appended.bytes;
        if (replica->is_throttled[THROTTLE_FOLLOWER]) rate_limit_passed(&replica->manager->fetchers->throttle, appended.bytes, now_us);
        if (replica->is_moved_here && fetcher_throttle_of(replica))
            rate_limit_passed(&replica->manager->fetchers->move_throttle, appended.bytes, now_us);
        learn_offsets(replica, part, now_us);
        make_ready_or_busy(replica);
        return;
    }
    if (appended.is_epoch_older && cut_raised_epoch(replica)) return;
    if (!is_gap || fetcher_part(replica)->failures >= FAILURES_TO_WARN)
        log_line(env_logger(replica->manager->env), LOG_WARN, "replica", "%s: records of leader %d at %lld do not fit: %s",
                 REPLICA_NAME(replica), replica->partition.leader_id, (long long)replica->partition.log_end,
                 err_text(err == ERR_OK ? ERR_LIMIT : err));
    delay(replica);
    if (err == ERR_IO || err == ERR_NO_SPACE) disk_log_on_error(replica->disk, "an append", err);
}

/* Our log directory is full: takes only the offsets, and fetches again after a while. Until then the leader's session must not contain the
 * partition. Otherwise a leader that does not know FETCH_WITHOUT_SPACE would answer at once, again and again. */
static void wait_for_space_to_fetch(const struct replica *replica, const struct fetch_response_partitions *part, int64_t now_us)
{
    struct fetcher_part *view = fetcher_part(replica);
    learn_offsets(replica, part, now_us);
    remember_forgotten(view->fetcher, replica);
    view->is_left_out = true;
    view->delayed_until_us = now_us + WITHOUT_SPACE_US;
    set_fetcher_state(replica, REPLICA_FETCH_DELAYED);
}

/* Whether the answer still counts: the replica must be in the leader epoch and at the offset with which the fetch left. */
static bool is_fetcher_wanted(const struct fetch_call *call, const struct replica *replica)
{
    if (!replica || fetcher_part(replica)->fetcher != call->fetcher || fetcher_part(replica)->state != REPLICA_FETCH_ASKED) return false;
    const struct fetcher_part *view = fetcher_part(replica);
    const struct partition *p = &replica->partition;
    return call->serial >= view->asked_serial && view->asked_leader_epoch == p->leader_epoch && view->asked_offset == p->log_end;
}

/* A leader cannot tell whether a log that ends at its start has its history. If it has not, our last records may stand in the place of a
 * marker, and that transaction would stay open here for ever. The records are deleted anyway, so only the state of producers is given up.
 * A tiered log would keep the records. Its high watermark does not confirm them, because there may have been an unclean election. */
static bool has_unconfirmed_end(const struct replica *replica, int64_t leader_start)
{
    const struct partition *p = &replica->partition;
    const struct image_tier *stored = replica_tier_state(replica);
    int32_t epoch = plog_last_epoch(replica->log);
    bool ends_as_store = p->log_end == stored->end && epoch == stored->last_epoch;
    bool is_doubtful = p->high_watermark < p->log_end || (stored->is_on && epoch < p->leader_epoch && !ends_as_store);
    return p->log_end == leader_start && is_doubtful && plog_size(replica->log) > 0 && !partition_is_vouched_for(p) &&
           !replica_lacks_space(replica) && !disk_log_is_truncating(replica->disk);
}

static bool has_start_of_other_history(const struct replica *replica, int64_t leader_start)
{
    const struct partition *p = &replica->partition;
    if (p->log_start < p->log_end || leader_start < 0 || partition_is_vouched_for(p)) return false;
    return replica_is_start_doubtful(replica, p->log_start, plog_last_epoch(replica->log), leader_start) &&
           !disk_log_is_truncating(replica->disk);
}

static bool is_recreated_for_missing_segments(const struct replica *replica, const struct fetch_response_partitions *part)
{
    enum start_answer answer = replica_on_leader_start(replica, part->skiff_missing_from, part->log_start_offset);
    struct removal_cause cause = {.reason = REMOVE_AT_LEADER, .offset = part->log_start_offset, .has_own_line = true};
    if (answer == START_OVER) replica_recreate(replica, cause);
    if (answer == START_ASK_AGAIN) replica_fetcher_remind(replica);
    return answer == START_OVER;
}

/* The leader's log continues the old copy. So it has every record of that, or what a link has put in its place, and the old copy need not
 * be set aside. But the leader's first segments may be missing, and it needs another replica to repair damage that nobody has noticed. */
static void replace_old_copy(const struct replica *replica, const struct fetch_response_partitions *part)
{
    bool is_redundant = part->skiff_missing_from < 0 && isr_count(replica->partition.isr) > 1;
    bool is_idle = !partition_is_vouched_for(&replica->partition) && !disk_log_is_truncating(replica->disk);
    /* The high watermark on the old disk is that of its last checkpoint, so any record may be committed. */
    if (!is_idle || (!is_redundant && !replica_may_drop_committed(replica, 0, replica->partition.log_end))) {
        delay(replica);
        return;
    }
    env_mark(replica->manager->env, "a follower replaced the old copy of a log that a link has cut");
    log_line(env_logger(replica->manager->env), LOG_WARN, "replica",
             "%s: this node has started on an old copy of its disk, and a link may have cut the partition since: copying it anew",
             REPLICA_NAME(replica));
    replica_recreate(replica, is_redundant ? (struct removal_cause){.reason = REMOVE_OLD_COPY} : replica_take_drop_cause(replica));
}

static void apply_fetcher_partition(struct fetch_call *call, struct buf *frame, struct uuid topic_id,
                                    const struct fetch_response_partitions *part, int64_t now_us)
{
    const struct replica *replica = replica_find(call->fetcher->manager, topic_id, part->partition_index);
    if (!is_fetcher_wanted(call, replica)) return;
    ASSERT(replica->partition.role == PARTITION_FOLLOWER);
    if (part->log_start_offset >= 0) replica_missing_on_answer(replica, part->skiff_missing_from, part->log_start_offset);
    if (plog_is_frozen(replica->log) || replica_is_refusing(replica))
        delay(replica);
    else if (part->error_code != KAFKA_NONE)
        on_error(replica, part);
    else if (part->diverging_epoch.end_offset >= 0)
        on_divergence(replica, part);
    else if (is_old_copy(replica))
        replace_old_copy(replica, part);
    else if (is_recreated_for_missing_segments(replica, part))
        return;
    else if (has_start_of_other_history(replica, part->log_start_offset))
        replica_begin_anew(replica);
    else if (has_unconfirmed_end(replica, part->log_start_offset))
        start_over(replica, part->log_start_offset);
    else if (takes_no_records(replica))
        wait_for_space_to_fetch(replica, part, now_us);
    else if (part->records.n > 0)
        on_fetcher_records(replica, frame, part, now_us);
    else
        learn_offsets(replica, part, now_us);
}

static void apply_response(struct fetch_call *call, struct buf *frame, const struct fetch_response *response, int64_t now_us)
{
    struct replica_fetcher *f = call->fetcher;
    if (call->session != f->sessions) return; /* the session has ended meanwhile */
    if (response->error_code != KAFKA_NONE) {
        env_mark(f->manager->env, "a leader ended a fetch session");
        restart_session(f);
        return;
    }
    if (call->is_full) {
        f->is_beginning = false;
        f->session_id = response->session_id;
        f->lacks_session = f->session_id == FETCH_SESSION_NONE;
    }
    for (int32_t i = 0; i < response->responses_count; i++)
        for (int32_t j = 0; j < response->responses[i].partitions_count; j++)
            apply_fetcher_partition(call, frame, response->responses[i].topic_id, &response->responses[i].partitions[j], now_us);
    if (f->session_id == FETCH_SESSION_NONE)
        restart_session(f); /* the leader offers no session, so replicas must be named again and again */
}

static void on_fetcher_answer(struct channel_call *channel_call, enum err err, struct buf *frame, struct slice body, int64_t now_us)
{
    struct fetch_call *call = CONTAINER_OF(channel_call, struct fetch_call, call);
    struct replica_fetcher *f = call->fetcher;
    ASSERT(f->out > 0);
    f->out--;
    if (err == ERR_TIMEOUT) back_off(f, now_us);
    if (err != ERR_OK) return; /* on_fetcher_closed() will be called */
    LOCAL_ARENA(arena, codec_decode_budget(body.n));
    struct fetch_response response;
    err = codec_decode_exact(KMSG_FETCH_RESPONSE, FETCH_API_VERSION, body, &arena, &response);
    if (err == ERR_OK) {
        f->failures = 0;
        apply_response(call, frame, &response, now_us);
        f->hold_until_us = now_us + HOLD_US;
        schedule(f);
    } else {
        log_line(env_logger(f->manager->env), LOG_WARN, "replica", "broker %d: a fetch response cannot be read: %s", f->leader_id,
                 err_text(err));
        back_off(f, now_us);
    }
}

/* ---- the connection ---- */

static void on_fetcher_closed(void *user, struct channel *channel, enum err err, int64_t now_us)
{
    struct replica_fetcher *f = user;
    const struct replica_manager_options *options = &f->manager->options;
    if (f->channel != channel) return;
    f->channel = NULL;
    /* Report the lost connection only on the first failure, not on each retry. */
    if (f->failures == 0 && (err == ERR_RESET || err == ERR_REFUSED) && options->on_leader_lost)
        options->on_leader_lost(options->user, f->leader_id, now_us);
    back_off(f, now_us);
}

static void on_fetcher_connected(void *user, struct channel *, int64_t) { name_again_after_session(user); }

static void connect_to_leader(struct replica_fetcher *f)
{
    const struct image_listener *listener = peer_endpoint(&f->manager->network, f->leader_id, &f->leader_broker_epoch);
    if (!listener) return; /* replica_fetchers_on_broker() will be called when it has registered */
    (void)snprintf(f->host, sizeof f->host, "%s", listener->host);
    f->port = listener->port;
    const struct peer_options options = {.purpose = "fetcher", .response_bytes_max = FETCH_FRAME_BYTES_MAX};
    struct channel_handler handler = {.on_connected = on_fetcher_connected, .on_closed = on_fetcher_closed, .user = f};
    f->channel = peer_connect(&f->manager->network, f->leader_id, &options, &handler);
}

/* ---- what to do next ---- */

static bool is_worth_sending(const struct replica_fetcher *f, int64_t now_us)
{
    if (f->out >= FETCHES_OUT_MAX || f->is_beginning) return false;
    if (f->counts[REPLICA_FETCH_READY] > 0) return true;
    if (f->session_epoch == FETCH_EPOCH_INITIAL || f->counts[REPLICA_FETCH_ASKED] == 0) return false;
    if (f->out > 0) return f->forgotten_count > 0;
    return f->counts[REPLICA_FETCH_BUSY] == 0 || now_us >= f->hold_until_us;
}

static void set_fetcher_timer(struct replica_fetcher *f, int64_t now_us)
{
    int64_t at_us = list_is_empty(&f->delayed) ? INT64_MAX : f->wake_at_us;
    if (!f->channel) at_us = min_i64(at_us, f->reconnect_at_us);
    if (f->channel && f->out == 0 && f->hold_until_us > now_us) at_us = min_i64(at_us, f->hold_until_us);
    if (at_us == INT64_MAX)
        env_timer_clear(f->manager->env, &f->timer);
    else
        env_timer_set(f->manager->env, &f->timer, max_i64(at_us, now_us + 1));
}

static void destroy_fetcher(struct replica_fetcher *f)
{
    struct replica_manager *m = f->manager;
    ASSERT(list_is_empty(&f->replicas));
    if (f->channel) channel_close(f->channel);
    env_timer_clear(m->env, &f->timer);
    env_cancel_turn_end(m->env, &f->pump);
    map_remove(&m->fetchers->by_leader, MAP_KEY(&f->leader_id));
    mem_free(f->forgotten);
    mem_free(f);
}

static void on_fetcher_pump(struct env_turn_end *turn_end, int64_t now_us)
{
    struct replica_fetcher *f = CONTAINER_OF(turn_end, struct replica_fetcher, pump);
    if (list_is_empty(&f->replicas)) {
        destroy_fetcher(f);
        return;
    }
    wake_delayed(f, now_us);
    if (!f->channel && now_us >= f->reconnect_at_us) connect_to_leader(f);
    if (f->channel && is_worth_sending(f, now_us)) send_fetch(f);
    set_fetcher_timer(f, now_us);
}

static void on_fetcher_timer(struct env_timer *timer, int64_t) { schedule(CONTAINER_OF(timer, struct replica_fetcher, timer)); }

/* ---- who follows whom ---- */

static struct replica_fetcher *find_fetcher(struct replica_manager *m, int32_t leader_id)
{
    struct replica_fetcher *f = map_get(&m->fetchers->by_leader, MAP_KEY(&leader_id));
    if (f) return f;
    f = mem_alloc(sizeof *f);
    f->manager = m;
    f->leader_id = leader_id;
    list_init(&f->replicas);
    list_init(&f->ready);
    list_init(&f->delayed);
    f->pump.run = on_fetcher_pump;
    env_timer_init(&f->timer, on_fetcher_timer);
    map_put(&m->fetchers->by_leader, MAP_KEY(&f->leader_id), f);
    return f;
}

void replica_fetcher_forget(const struct replica *replica)
{
    struct replica_fetcher *f = fetcher_part(replica)->fetcher;
    replica_compare_forget(replica);
    if (!f) return;
    remember_forgotten(f, replica);
    set_fetcher_state(replica, REPLICA_FETCH_NONE);
    list_remove(&fetcher_part(replica)->in_fetcher);
    fetcher_part(replica)->fetcher = NULL;
}

static void join_fetcher(const struct replica *replica, struct replica_fetcher *f)
{
    ASSERT(fetcher_part(replica)->fetcher == NULL);
    fetcher_part(replica)->fetcher = f;
    recall_forgotten(f, replica);
    list_push_back(&f->replicas, &fetcher_part(replica)->in_fetcher);
    f->counts[REPLICA_FETCH_NONE]++;
}

void replica_fetcher_assign(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    struct replica_fetcher *old = fetcher_part(replica)->fetcher;
    replica_missing_on_assignment(replica);
    if (p->role != PARTITION_FOLLOWER) {
        replica_fetcher_forget(replica);
        return;
    }
    bool is_same = old && old->leader_id == p->leader_id;
    /* If we are not in the ISR, an idle partition must be named again: the controller may have removed us, and the leader takes us back
     * only after another fetch. */
    bool is_asked =
        is_same && fetcher_part(replica)->asked_leader_epoch == p->leader_epoch && fetcher_part(replica)->state == REPLICA_FETCH_ASKED;
    if (is_asked && isr_has(p->isr, p->local)) return;
    if (!is_same) {
        replica_fetcher_forget(replica);
        join_fetcher(replica, find_fetcher(replica->manager, p->leader_id));
    }
    fetcher_part(replica)->failures = 0;
    fetcher_part(replica)->leader_start = 0;
    make_ready_or_busy(replica);
}

void replica_fetcher_on_durable(const struct replica *replica)
{
    follow_start(replica);
    if (fetcher_part(replica)->fetcher && fetcher_part(replica)->state == REPLICA_FETCH_BUSY) make_ready_or_busy(replica);
}

void replica_fetcher_on_start_durable(const struct replica *replica)
{
    if (fetcher_part(replica)->fetcher && fetcher_part(replica)->state == REPLICA_FETCH_ASKED) make_ready_or_busy(replica);
}

void replica_fetcher_remind(const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    if (fetcher_part(replica)->state == REPLICA_FETCH_ASKED && !isr_has(p->isr, p->local)) make_ready_or_busy(replica);
}

void replica_fetcher_on_space(const struct replica *replica)
{
    enum replica_fetch_state state = fetcher_part(replica)->state;
    if (state == REPLICA_FETCH_ASKED || state == REPLICA_FETCH_DELAYED) make_ready_or_busy(replica);
}

void replica_fetcher_end_delay(const struct replica *replica)
{
    if (fetcher_part(replica)->fetcher && fetcher_part(replica)->state == REPLICA_FETCH_DELAYED) make_ready_or_busy(replica);
}

void replica_fetchers_on_broker(struct replica_manager *m, int32_t broker_id)
{
    struct replica_fetcher *f = map_get(&m->fetchers->by_leader, MAP_KEY(&broker_id));
    if (!f) return;
    int64_t epoch = -1;
    const struct image_listener *listener = peer_endpoint(&m->network, broker_id, &epoch);
    bool is_same =
        listener && epoch == f->leader_broker_epoch && listener->port == f->port && slice_equal_str(slice_str(f->host), listener->host);
    if (f->channel && !is_same) disconnect_fetcher(f);
    if (f->channel) return;
    f->failures = 0;
    f->reconnect_at_us = 0;
    schedule(f);
}

void replica_fetchers_set_rates(struct replica_manager *m, double rate, double move_rate)
{
    m->fetchers->throttle.rate = rate;
    m->fetchers->move_throttle.rate = move_rate;
}

struct replica_fetchers *replica_fetchers_create(struct env *env)
{
    struct replica_fetchers *fetchers = mem_alloc(sizeof *fetchers);
    map_init(&fetchers->by_leader, env_random64(env));
    return fetchers;
}

void replica_fetchers_destroy(struct replica_manager *m)
{
    for (const struct replica *replica = NULL; (replica = replica_next(m, replica)) != NULL;) replica_fetcher_forget(replica);
    MAP_FOR_EACH (&m->fetchers->by_leader, struct replica_fetcher, f) destroy_fetcher(f);
    map_deinit(&m->fetchers->by_leader);
    mem_free(m->fetchers);
    m->fetchers = NULL;
}
