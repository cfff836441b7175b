/* Repairs damaged logs from other replicas, whatever their roles are. broker/storage/log/damage.h defines suspect, flaw and patch.
 *
 *   ticket   Stands for a replica that may be damaged, until a round finds it whole.
 *
 *   round    Inspects the suspect segments of one replica, and then asks the other replicas, one by one, for the records of each flaw. Then
 *            it makes again what is doubted: the state of the producers, and indexes of aborted transactions. A node runs one round at a
 *            time. The pause between the rounds of a ticket grows.
 *
 * The records are fetched as by a consumer. Leaders and followers of every release answer that, and only with committed records.
 *
 * No log is ever shortened because of a flaw, so no follower can follow a damaged leader into a loss. A leader that cannot repair itself
 * resigns, but only if an in-sync replica has just sent the records: one that is silent may be dead. */
#include "broker/replication/replica_damage_internal.h"

#include "broker/replication/replica_cleaner_internal.h"
#include "broker/replication/replica_peers_internal.h"
#include "broker/storage/log/log_clean.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "proto/codec.h"
#include "proto/records/record_batch.h"

#define REPAIR_FETCH_VERSION 17
#define REPAIR_FETCH_BYTES   (4 << 20)
#define REPAIR_FRAME_BYTES   (1 << 30) /* the first batch comes whole */
#define REPAIR_TIMEOUT_US    5000000
#define ROUND_PAUSE_US       ((struct backoff){50000, 25600000})
#define FAILED_ROUNDS_MAX    5 /* then the operator is told, and a leader resigns */
#define RESIGN_US            ((int64_t)10 * 1000000)
#define RESIGN_AGAIN_US      ((int64_t)60 * 1000000)
#define PRODUCERS_WAIT_US    ((int64_t)300 * 1000000) /* by default, no client retries a batch for longer */

struct repair_ticket {
    struct topic_id_partition target; /* key in the map */
    int64_t due_us;
    uint32_t rounds, failed_rounds;
    bool has_news; /* something became suspect since the last round began */
    bool has_hope; /* in the last round an in-sync replica may have had the records of a flaw that stayed */
    bool is_resigning;
    int64_t resigned_us;
    int64_t producers_known_us; /* the last time at which the state of the producers was seen to be right, or the ticket's beginning */
    bool risks_duplicates;      /* that state may be wrong, and idempotent producers no longer wait for it */
};

struct repairs {
    struct replica_manager *manager;
    struct peers *peers; /* for the fetches, which are large */
    struct map tickets;
    struct env_timer timer;
    struct plog_care care;
    uint64_t repaired, failed_inspections;
    /* The round. */
    struct repair_ticket *ticket; /* NULL: none is under way */
    int64_t inspected_end, patched_end, rebuilt_end;
    struct plog_flaw flaw;
    size_t next_peer; /* for that flaw, in partition.replicas */
    int32_t peer_id;
    bool has_hope, has_tried_producers;
    bool may_lack_tombstones; /* that peer may have removed tombstones of the flaw that this log has not applied */
    bool has_successor;       /* an in-sync replica has answered with records */
    struct peer_call question, fetch;
};

/* NULL: there is nothing to repair any more. */
static const struct replica *replica_of_ticket(const struct repairs *r, const struct repair_ticket *ticket)
{
    const struct replica *replica = replica_find(r->manager, ticket->target.topic_id, ticket->target.partition);
    return replica && replica->partition.role != PARTITION_OFFLINE && !plog_is_failed(replica->log) ? replica : NULL;
}

static bool needs_repair(const struct plog *log)
{
    return plog_next_damaged(log, 0) >= 0 || plog_next_doubted(log, 0) >= 0 || plog_doubts_producers(log);
}

static struct repair_ticket *earliest_ticket(const struct repairs *r)
{
    struct repair_ticket *earliest = NULL;
    MAP_FOR_EACH (&r->tickets, struct repair_ticket, ticket)
        if (!earliest || ticket->due_us < earliest->due_us) earliest = ticket;
    return earliest;
}

static void continue_round_soon(struct repairs *r) { env_timer_set(r->manager->env, &r->timer, env_now_us(r->manager->env)); }

static void schedule_next_round(struct repairs *r)
{
    const struct repair_ticket *next = r->ticket || r->manager->is_closing ? NULL : earliest_ticket(r);
    if (next) env_timer_set(r->manager->env, &r->timer, next->due_us);
}

static void on_log_suspect(void *repairs, struct uuid topic_id, int32_t partition)
{
    struct repairs *r = repairs;
    struct topic_id_partition target = {topic_id, partition};
    int64_t now_us = env_now_us(r->manager->env);
    struct repair_ticket *ticket = map_get(&r->tickets, MAP_KEY(&target));
    if (!ticket) {
        ticket = mem_alloc(sizeof *ticket);
        *ticket = (struct repair_ticket){
            .target = target, .due_us = now_us, .resigned_us = now_us - RESIGN_AGAIN_US, .producers_known_us = now_us};
        map_put(&r->tickets, MAP_KEY(&ticket->target), ticket);
    }
    ticket->due_us = min_i64(ticket->due_us, now_us + ROUND_PAUSE_US.first);
    ticket->has_news = true;
    schedule_next_round(r);
}

/* ---- the end of a round ---- */

static void tell_unrepaired(const struct replica *replica, const struct plog_flaw *flaw)
{
    log_line(env_logger(replica->manager->env), LOG_ERROR, "replica",
             "%s: offsets %lld to %lld in %020lld.log are not repaired: %s. All other records are served. If no good copy comes back, stop "
             "the node and restore that file from a copy, or move consumers on to offset %lld, or delete the records below it",
             REPLICA_NAME(replica), (long long)flaw->offset, (long long)flaw->next_offset - 1, (long long)flaw->segment,
             replica->partition.replica_count > 1 ? "no copy from another replica could be put there yet, and this node keeps trying"
                                                  : "the partition has no other replica",
             (long long)flaw->next_offset);
}

/* The controller takes a replica without space out of the ISR if another one stays there. A resigning leader claims that until it has
 * become a follower. Then it joins again: all its other records are good. */
static void update_resignation(struct repairs *r, struct repair_ticket *ticket, const struct replica *replica, int64_t now_us)
{
    bool should = replica && partition_is_leader(&replica->partition) && r->has_successor && ticket->failed_rounds >= FAILED_ROUNDS_MAX;
    if (should && now_us - ticket->resigned_us >= RESIGN_AGAIN_US) {
        log_line(env_logger(r->manager->env), LOG_WARN, "replica",
                 "%s: this leader resigns, because it has damage that it cannot repair now", REPLICA_NAME(replica));
        env_mark(r->manager->env, "a damaged leader resigned");
        ticket->resigned_us = now_us;
        ticket->rounds = 0;
    }
    bool resigns = should && now_us - ticket->resigned_us < RESIGN_US;
    if (resigns != ticket->is_resigning) replica_tell_full_soon(r->manager);
    ticket->is_resigning = resigns;
}

static bool is_repair_hopeless(const struct repair_ticket *ticket)
{
    return ticket->failed_rounds >= FAILED_ROUNDS_MAX && !ticket->has_hope;
}

/* Most producers are idempotent. If they waited for a repair that cannot succeed, one bad batch would stop all writes. */
static void update_producer_wait(struct repair_ticket *ticket, const struct replica *replica, int64_t now_us)
{
    bool is_known = !plog_doubts_producers(replica->log);
    if (is_known) ticket->producers_known_us = now_us;
    bool risks = !is_known && (is_repair_hopeless(ticket) || now_us - ticket->producers_known_us >= PRODUCERS_WAIT_US);
    if (risks && !ticket->risks_duplicates)
        log_line(env_logger(replica->manager->env), LOG_ERROR, "replica",
                 "%s: the state of the producers came from a damaged segment, which is still not repaired. As a leader, this replica "
                 "accepts idempotent producers again: a retry of a batch in that segment can be stored twice. If the partition has "
                 "transactions, consumers with read_committed cannot read that segment until the damaged records are repaired or deleted",
                 REPLICA_NAME(replica));
    ticket->risks_duplicates = risks;
}

static void end_repair_round(struct repairs *r, const struct replica *replica, int64_t now_us)
{
    struct repair_ticket *ticket = r->ticket;
    struct plog_flaw flaw;
    bool has_failed = replica && plog_next_flaw(replica->log, 0, &flaw);
    ticket->failed_rounds = has_failed ? ticket->failed_rounds + 1 : 0;
    ticket->has_hope = r->has_hope;
    if (replica) disk_log_flush(replica->disk); /* a damaged segment may have been closed */
    if (has_failed && ticket->failed_rounds == FAILED_ROUNDS_MAX) tell_unrepaired(replica, &flaw);
    if (replica) update_producer_wait(ticket, replica, now_us);
    update_resignation(r, ticket, replica, now_us);
    ticket->due_us = now_us + backoff_after(ROUND_PAUSE_US, ticket->has_news ? 0 : ticket->rounds);
    ticket->rounds++;
    r->ticket = NULL;
    if (!replica || !needs_repair(replica->log)) {
        map_remove(&r->tickets, MAP_KEY(&ticket->target));
        mem_free(ticket);
        scrubber_save(r->manager->scrubber);
    }
    schedule_next_round(r);
}

/* ---- one flaw ---- */

/* The replicas wait for each other before they remove a tombstone (C-AGREE), so this takes a log from an old copy of a disk. */
static void warn_of_lost_tombstones(const struct repairs *r, const struct replica *replica)
{
    env_mark(r->manager->env, "a repair may have lost a tombstone");
    log_line(env_logger(r->manager->env), LOG_ERROR, "replica",
             "%s: broker %d has already removed the tombstones of these offsets, but this replica may not have applied them. If it leads, "
             "deleted keys can return. While the other replicas are in sync, stop this node, move the partition's directory out of "
             "log.dirs, and start the node: it then copies the partition again",
             REPLICA_NAME(replica), r->peer_id);
}

static void on_flaw_patched(struct plog_care *care, enum err err, int64_t)
{
    struct repairs *r = CONTAINER_OF(care, struct repairs, care);
    const struct replica *replica = replica_of_ticket(r, r->ticket);
    continue_round_soon(r);
    if (!replica) return;
    if (err == ERR_IO) {
        disk_log_on_error(replica->disk, "a repair", err);
    } else if (err == ERR_AGAIN) {
        disk_log_flush(replica->disk); /* a splice waits for that */
    } else if (err && r->ticket->failed_rounds < FAILED_ROUNDS_MAX) {
        log_line(env_logger(r->manager->env), LOG_WARN, "replica", "%s: the copy of broker %d cannot replace offset %lld: %s",
                 REPLICA_NAME(replica), r->peer_id, (long long)r->flaw.offset, err_text(err));
    }
    if (err) return;
    log_line(env_logger(r->manager->env), LOG_INFO, "replica", "%s: offsets %lld to %lld in %020lld.log are repaired from broker %d",
             REPLICA_NAME(replica), (long long)r->flaw.offset, (long long)care->next_offset - 1, (long long)r->flaw.segment, r->peer_id);
    if (r->may_lack_tombstones) warn_of_lost_tombstones(r, replica);
    r->repaired += care->next_offset == r->flaw.next_offset;
    r->next_peer = 0;
    if (r->ticket->failed_rounds > 0) r->ticket->rounds = 0;
}

/* Whether the other replica's batch has the epoch that our leader-epoch-checkpoint denies. */
static bool backs_disputed_epoch(const struct plog *log, const struct plog_flaw *flaw, struct slice records)
{
    struct record_batch batch;
    if (flaw->dispute != PLOG_DISPUTED_EPOCH || record_batch_parse(records, &batch) || batch.base_offset >= flaw->next_offset) return false;
    return batch.partition_leader_epoch == flaw->epoch && plog_epoch_at(log, record_batch_last_offset(&batch)) != flaw->epoch;
}

/* `answer` is NULL if there was none. */
static void take_repair_answer(struct repairs *r, const struct replica *replica, const struct fetch_response_partitions *answer)
{
    const struct partition *p = &replica->partition;
    int32_t peer = partition_find(p, r->peer_id);
    bool is_damaged_too = answer && (answer->error_code == KAFKA_CORRUPT_MESSAGE || answer->error_code == KAFKA_KAFKA_STORAGE_ERROR);
    bool is_in_sync = peer >= 0 && isr_has(p->isr, (size_t)peer);
    r->has_hope |= is_in_sync && !is_damaged_too;
    if (!answer || answer->error_code != KAFKA_NONE || answer->records.n == 0) return;
    r->has_successor |= is_in_sync;
    if (backs_disputed_epoch(replica->log, &r->flaw, answer->records)) {
        plog_believe_batch(replica_use_log(replica), &r->flaw);
        return;
    }
    r->care.done = on_flaw_patched;
    enum err err = plog_patch(replica_use_log(replica), r->flaw.offset, answer->records, &r->care);
    if (err) on_flaw_patched(&r->care, err, env_now_us(r->manager->env));
}

static void on_repair_answer(struct peer_call *call, const void *message, int64_t)
{
    struct repairs *r = CONTAINER_OF(call, struct repairs, fetch);
    const struct replica *replica = replica_of_ticket(r, r->ticket);
    const struct fetch_response *response = message;
    bool is_answer = response && response->responses_count == 1 && response->responses[0].partitions_count == 1;
    if (replica) take_repair_answer(r, replica, is_answer ? response->responses[0].partitions : NULL);
    if (!r->care.job && !r->manager->is_closing) continue_round_soon(r);
}

static bool fetch_flaw_from_peer(struct repairs *r, const struct replica *replica)
{
    const struct plog_flaw *flaw = &r->flaw;
    struct fetch_request_partitions partition = {.partition = replica->target.partition,
                                                 .current_leader_epoch = replica->partition.leader_epoch,
                                                 .fetch_offset = max_i64(flaw->offset, plog_start(replica->log)),
                                                 .last_fetched_epoch = -1,
                                                 .log_start_offset = -1,
                                                 .partition_max_bytes =
                                                     (int32_t)min_i64(flaw->size + REPAIR_FETCH_BYTES / 4, REPAIR_FETCH_BYTES),
                                                 .high_watermark = INT64_MAX};
    struct fetch_request_topics topic = {.topic_id = replica->target.topic_id, .partitions = &partition, .partitions_count = 1};
    struct fetch_request request;
    codec_set_defaults(KMSG_FETCH_REQUEST, &request);
    request.replica_state = (struct fetch_request_replica_state){.replica_id = DEBUGGING_CONSUMER, .replica_epoch = -1};
    request.session_epoch = FETCH_EPOCH_FINAL;
    request.max_bytes = REPAIR_FETCH_BYTES;
    request.topics = &topic;
    request.topics_count = 1;
    r->fetch = (struct peer_call){
        .api_key = API_FETCH, .api_version = REPAIR_FETCH_VERSION, .timeout_ms = REPAIR_TIMEOUT_US / 1000, .done = on_repair_answer};
    return peer_send(r->peers, &r->fetch, r->peer_id, &request);
}

static void on_peer_cleaned_end(struct peer_call *call, const void *response, int64_t)
{
    struct repairs *r = CONTAINER_OF(call, struct repairs, question);
    const struct replica *replica = replica_of_ticket(r, r->ticket);
    const Skiff__CleanerResponse *cleaner = replica_cleaner_response(response);
    if (replica && cleaner) {
        int64_t purged_end = plog_purged_end(replica->log), applied_end = max_i64(plog_cleaned_end(replica->log), purged_end);
        r->may_lack_tombstones = max_i64(r->flaw.offset, applied_end) < min_i64(r->flaw.next_offset, cleaner->purged_end);
        if ((r->flaw.offset >= purged_end || cleaner->cleaned_end >= purged_end) && fetch_flaw_from_peer(r, replica)) return;
    }
    if (replica) take_repair_answer(r, replica, NULL);
    continue_round_soon(r);
}

/* A replica with an old disk may still have values whose tombstones are gone here. The question also makes it clean its log. */
static bool ask_peer_cleaned_end(struct repairs *r, const struct replica *replica)
{
    r->question.done = on_peer_cleaned_end;
    return replica_send_cleaner_request(&r->question, replica, r->peer_id, plog_purged_end(replica->log));
}

/* False: all have been asked. */
static bool ask_next_peer_for_flaw(struct repairs *r, const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    bool is_asked = false;
    if (p->replica_count == 1 && r->flaw.dispute != PLOG_UNDISPUTED) plog_believe_batch(replica_use_log(replica), &r->flaw);
    for (; !is_asked && r->next_peer < p->replica_count; r->next_peer++) {
        r->peer_id = p->replicas[r->next_peer].id;
        if (r->next_peer == p->local || !image_is_active(r->manager->image, r->peer_id)) continue;
        bool may_be_purged = r->flaw.offset < plog_purged_end(replica->log) || replica_is_cleanable(replica);
        r->may_lack_tombstones = false;
        is_asked = may_be_purged ? ask_peer_cleaned_end(r, replica) : fetch_flaw_from_peer(r, replica);
    }
    return is_asked;
}

/* ---- the steps of a round ---- */

/* As with the scrubber, an unreadable sector leaves the directory online: the notes would lead each start to it again. */
static void on_suspect_inspected(struct plog_care *care, enum err err, int64_t)
{
    struct repairs *r = CONTAINER_OF(care, struct repairs, care);
    r->inspected_end = care->next_offset;
    continue_round_soon(r);
    if (!err || err == ERR_AGAIN || err == ERR_NO_SPACE) return;
    r->failed_inspections++;
    if (err != ERR_IO || !replica_of_ticket(r, r->ticket)) replica_on_read_error(r->manager, r->ticket->target, err);
}

static void on_producers_remade(struct plog_care *care, enum err err, int64_t)
{
    struct repairs *r = CONTAINER_OF(care, struct repairs, care);
    const struct replica *replica = replica_of_ticket(r, r->ticket);
    continue_round_soon(r);
    if (!replica || err == ERR_AGAIN) return;
    replica_fetch_wake(replica); /* the last stable offset may have risen */
    if (!err || r->ticket->rounds == FAILED_ROUNDS_MAX)
        log_line(env_logger(r->manager->env), err ? LOG_ERROR : LOG_INFO, "replica",
                 "%s: the state of the producers came from a damaged segment, and %s%s", REPLICA_NAME(replica),
                 err ? "cannot be rebuilt yet: " : "is rebuilt", err ? err_text(err) : "");
}

static bool remake_doubted_producers(struct repairs *r, const struct replica *replica)
{
    if (r->has_tried_producers || !plog_doubts_producers(replica->log)) return false;
    r->has_tried_producers = true;
    r->care.done = on_producers_remade;
    return plog_remake_producers(replica_use_log(replica), &r->care) == ERR_OK;
}

static void on_aborts_rebuilt(struct plog_care *care, enum err err, int64_t)
{
    struct repairs *r = CONTAINER_OF(care, struct repairs, care);
    const struct replica *replica = replica_of_ticket(r, r->ticket);
    continue_round_soon(r);
    if (!replica || !err || err == ERR_AGAIN || r->ticket->rounds != FAILED_ROUNDS_MAX) return;
    log_line(env_logger(r->manager->env), LOG_ERROR, "replica",
             "%s: %020lld.txnindex cannot be rebuilt: %s. Consumers with read_committed that need it wait until the log is repaired, or "
             "the damaged records are deleted",
             REPLICA_NAME(replica), (long long)r->rebuilt_end - 1, err_text(err));
}

static bool rebuild_next_doubted(struct repairs *r, const struct replica *replica, int64_t now_us)
{
    int64_t doubted = plog_next_doubted(replica->log, r->rebuilt_end);
    if (doubted < 0) return false;
    r->rebuilt_end = doubted + 1;
    r->care.done = on_aborts_rebuilt;
    enum err err = plog_rebuild_aborts(replica_use_log(replica), doubted, &r->care);
    if (err) on_aborts_rebuilt(&r->care, err, now_us);
    return true;
}

/* False: the round has nothing more to do. */
static bool begin_repair_step(struct repairs *r, const struct replica *replica, int64_t now_us)
{
    int64_t suspect = plog_next_suspect(replica->log, r->inspected_end);
    if (suspect >= 0) {
        r->care.done = on_suspect_inspected;
        enum err err = plog_inspect(replica_use_log(replica), suspect, &r->care);
        if (err) on_suspect_inspected(&r->care, err, now_us);
        return true;
    }
    r->inspected_end = INT64_MAX;
    for (; plog_next_flaw(replica->log, r->patched_end, &r->flaw); r->patched_end = r->flaw.next_offset, r->next_peer = 0)
        if (ask_next_peer_for_flaw(r, replica)) return true;
    return remake_doubted_producers(r, replica) || rebuild_next_doubted(r, replica, now_us);
}

static void on_repair_timer(struct env_timer *timer, int64_t now_us)
{
    struct repairs *r = CONTAINER_OF(timer, struct repairs, timer);
    if (!r->ticket) {
        r->ticket = earliest_ticket(r);
        ASSERT(r->ticket != NULL);
        r->inspected_end = r->patched_end = r->rebuilt_end = 0;
        r->next_peer = 0;
        if (r->ticket->has_news) scrubber_save(r->manager->scrubber);
        r->has_hope = r->has_tried_producers = r->has_successor = r->ticket->has_news = false;
    }
    const struct replica *replica = replica_of_ticket(r, r->ticket);
    if (!replica || !begin_repair_step(r, replica, now_us)) end_repair_round(r, replica, now_us);
}

/* ---- for the other files ---- */

void replica_repair_init(const struct replica *replica)
{
    if (needs_repair(replica->log)) on_log_suspect(replica->manager->repairs, replica->target.topic_id, replica->target.partition);
}

/* Clients try again by themselves after KAFKA_STORAGE_ERROR. They hand CORRUPT_MESSAGE to the application. */
enum kafka_error replica_damage_error(const struct replica *replica)
{
    const struct repair_ticket *ticket = map_get(&replica->manager->repairs->tickets, MAP_KEY(&replica->target));
    return ticket && is_repair_hopeless(ticket) ? KAFKA_CORRUPT_MESSAGE : KAFKA_KAFKA_STORAGE_ERROR;
}

bool replica_awaits_producers(const struct replica *replica)
{
    if (!plog_doubts_producers(replica->log)) return false;
    const struct repair_ticket *ticket = map_get(&replica->manager->repairs->tickets, MAP_KEY(&replica->target));
    return ticket && !ticket->risks_duplicates;
}

bool replica_is_resigning(const struct replica *replica)
{
    const struct repair_ticket *ticket = map_get(&replica->manager->repairs->tickets, MAP_KEY(&replica->target));
    return ticket && ticket->is_resigning;
}

const struct replica *replica_next_damaged(const struct replica_manager *m, uint32_t *at)
{
    const struct replica *replica = NULL;
    for (const struct repair_ticket *ticket; !replica && (ticket = map_next(&m->repairs->tickets, at)) != NULL;)
        replica = replica_of_ticket(m->repairs, ticket);
    return replica;
}

uint32_t repairs_count(const struct repairs *r) { return map_count(&r->tickets); }

void repairs_measure(const struct repairs *r, const struct plog_care *scrubbed, uint64_t scrub_errors, struct metrics *metrics)
{
    metrics_put(metrics, METRIC_SCRUB_ERRORS, (double)(r->failed_inspections + scrub_errors));
    metrics_put(metrics, METRIC_DAMAGED_REPLICAS, repairs_count(r));
    metrics_put(metrics, METRIC_DAMAGE_FOUND, (double)(r->care.found_flaws + scrubbed->found_flaws));
    metrics_put(metrics, METRIC_DAMAGE_REPAIRED, (double)r->repaired);
    metrics_put(metrics, METRIC_INDEXES_REBUILT, (double)(r->care.rebuilt_indexes + scrubbed->rebuilt_indexes));
}

struct repairs *repairs_create(struct replica_manager *m)
{
    struct repairs *r = mem_alloc(sizeof *r);
    r->manager = m;
    const struct peer_options options = {
        .purpose = "repair", .connect_timeout_us = REPAIR_TIMEOUT_US, .response_bytes_max = REPAIR_FRAME_BYTES, .is_transient = true};
    r->peers = peers_create(&m->network, options);
    map_init(&r->tickets, env_random64(m->env));
    env_timer_init(&r->timer, on_repair_timer);
    disks_watch_suspects(m->disks, on_log_suspect, r);
    return r;
}

void repairs_stop(struct repairs *r)
{
    disks_watch_suspects(r->manager->disks, NULL, NULL);
    env_timer_clear(r->manager->env, &r->timer);
    plog_care_cancel(&r->care);
    peer_cancel(&r->question);
    peer_cancel(&r->fetch);
}

void repairs_destroy(struct repairs *r)
{
    MAP_FOR_EACH (&r->tickets, struct repair_ticket, ticket) mem_free(ticket);
    map_deinit(&r->tickets);
    peers_destroy(r->peers);
    mem_free(r);
}
