/* Fetch, for followers and consumers: sessions, long polls, and which records a client may get.
 *
 * A request looks only at the dirty entries of its session (broker/replication/core/fetch_session.h). It is answered when they have
 * min_bytes, an error or a divergence, or when its time is up. Otherwise it is parked. A change of one of its partitions wakes it, and it
 * looks again at the end of that turn.
 *
 * Q-REPEAT: a consumer gets nothing at or above the high watermark, nor with read_committed the last stable offset. Only bytes below the
 * high watermark are sent as file ranges, which never change. */
#include "broker/replication/replica_damage_internal.h"
#include "broker/replication/replica_tier_internal.h"
#include "broker/replication/replica_unflushed_internal.h"
#include "common/assert.h"
#include "common/checked.h"
#include "common/mem.h"
#include "common/mutant.h"

#define NEWS_DELAY_US 5000 /* a waiting follower learns a new high watermark at most this late; usually with the next record */
#define SILENT_AFTER_US 5000000 /* a follower that has sent no request for so long is probably down */
#define OTHERS_WAIT_US 100000 /* the longest that records of other partitions wait for the flush of one */

static struct fetch_part *fetch_part(const struct replica *replica) { return REPLICA_PART(replica, fetch); }

struct fetch_queue {
    struct fetch_session_cache sessions;
    struct list parked;   /* requests that wait for news */
    struct list woken;    /* requests that look again at the end of this turn */
    struct list answered; /* done() is due */
    bool is_running;      /* the turn is ending, and its answers are still to come */
    struct rate_limit throttle;
};

/* A read of bytes that are not in memory. It may live longer than its request. */
struct fetch_cold_read {
    struct plog_disk_read disk_read;
    struct replica_manager *manager;
    struct topic_id_partition target;
    struct replica_fetch *request; /* NULL: the request has ended */
};

static struct fetch_entry *entry_of_dirty(struct list_node *node) { return CONTAINER_OF(node, struct fetch_entry, dirty); }

/* ---- one partition ---- */

enum finding {
    FINDING_NOTHING, /* nothing new */
    FINDING_NEWS,    /* only offsets that the client does not know yet */
    FINDING_GIVEN,   /* an error, a divergence or records */
    FINDING_LATER,   /* has records, but they did not fit, or are not in memory */
};
struct draft {
    struct fetch_entry *entry;
    enum finding finding;
    enum err read_err; /* reported to the replica after the answer was made */
    struct fetch_result result;
};

static bool is_follower(const struct replica_fetch *request) { return request->replica_id >= 0; }

static bool sees_every_batch(const struct replica_fetch *request)
{
    return is_follower(request) || request->replica_id == DEBUGGING_CONSUMER;
}

/* A consumer may have an offset above the visible end, and must not be told that the log ends below it. */
static int64_t end_shown_to(const struct replica_fetch *request, const struct replica *replica, int64_t offset, bool is_read_committed)
{
    int64_t end = replica_committed_end(replica, is_read_committed);
    return sees_every_batch(request) ? end : max_i64(replica_visible_end(replica, is_read_committed), min_i64(offset, end));
}

/* Whether this is a follower with a full log directory, which wants only offsets. */
static bool is_without_space(const struct replica_fetch *request, const struct fetch_position *position)
{
    return is_follower(request) && position->bytes_max == FETCH_WITHOUT_SPACE;
}

/* Followers copy only what is on this node's disk. */
static int64_t first_offset_for(const struct replica_fetch *request, const struct replica *replica)
{
    return is_follower(request) ? replica->partition.log_start : replica_first_offset(replica);
}

/* For a position that is in range. */
static bool is_in_store(const struct replica *replica, const struct fetch_position *position)
{
    return position->offset < replica->partition.log_start;
}

static enum kafka_error check_access(const struct replica_fetch *request, const struct replica *replica,
                                     const struct fetch_position *position)
{
    const struct partition *p = &replica->partition;
    enum kafka_error error = KAFKA_NONE;
    if (is_follower(request))
        error = partition_check_follower(p, request->replica_id, request->replica_epoch, position->current_leader_epoch);
    else if (request->may_read_followers)
        error = partition_check_reader(p, position->current_leader_epoch);
    else
        error = partition_check_leader(p, position->current_leader_epoch);
    if (error != KAFKA_NONE) return error;
    /* This is checked before the epochs (KAFKA-12996). An offset above the log end is not an error here, because it may be a divergence. */
    return position->offset < first_offset_for(request, replica) ? KAFKA_OFFSET_OUT_OF_RANGE : KAFKA_NONE;
}

/* A consumer without a rack asks a follower only because it takes it for the leader. That follower may have lost its disk and be catching
 * up. After OFFSET_OUT_OF_RANGE the consumer would jump to the end or to the beginning of the log. Likewise, a consumer that names no
 * leader epoch may have its offset from a newer leader. */
static enum kafka_error error_beyond_end(const struct replica_fetch *request, const struct replica *replica,
                                         const struct fetch_position *position)
{
    bool is_mistaken = partition_is_leader(&replica->partition) ? position->current_leader_epoch < 0 && replica_may_be_replaced(replica)
                                                                : request->rack.n == 0;
    return is_mistaken ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_OFFSET_OUT_OF_RANGE;
}

/* ---- the nearest replica (KIP-392) ---- */

static bool is_in_rack(const struct replica_manager *m, int32_t broker_id, struct slice rack)
{
    const struct image_broker *broker = image_broker_get(m->image, broker_id);
    return broker && !broker->fenced && slice_equal_str(rack, broker->rack);
}

static bool may_serve(const struct partition *p, size_t i, int64_t offset)
{
    const struct partition_replica *replica = &p->replicas[i];
    return isr_has(p->isr, i) && replica->end_offset >= offset && replica->log_start <= offset;
}

/* The replica in the consumer's rack with the highest end. -1: the leader is in that rack, or no replica is. */
static int32_t preferred_replica(const struct replica_fetch *request, const struct replica *replica, int64_t offset)
{
    const struct replica_manager *m = request->manager;
    const struct partition *p = &replica->partition;
    const struct partition_replica *best = NULL;
    if (!m->options.is_rack_aware || request->rack.n == 0 || !request->may_read_followers || !partition_is_leader(p)) return -1;
    if (is_in_rack(m, m->options.node_id, request->rack)) return -1;
    for (size_t i = 0; i < p->replica_count; i++) {
        const struct partition_replica *each = &p->replicas[i];
        if (i == p->local || !may_serve(p, i, offset) || !is_in_rack(m, each->id, request->rack)) continue;
        if (!best || each->end_offset > best->end_offset) best = each;
    }
    return best ? best->id : -1;
}

/* The local log has no epochs below its start, but the manifest has. A follower in the ISR needs no such check, and a wrong epoch in the
 * store must not make it start over. */
static bool diverges_from_store(const struct replica_fetch *request, const struct replica *replica, const struct fetch_position *position,
                                struct fetch_result *result)
{
    const struct partition *p = &replica->partition;
    if (!is_follower(request) || position->offset != p->log_start || !replica_is_offloaded(replica)) return false;
    return !isr_has(p->isr, (size_t)partition_find(p, request->replica_id)) &&
           replica_tier_epoch_end(replica, position->last_fetched_epoch, &result->diverging_epoch, &result->diverging_end_offset) &&
           result->diverging_end_offset < position->offset;
}

/* Whether the client's log diverges from ours: its last epoch ended earlier in our log, or is not there. The answer is that of KIP-595. */
static bool find_divergence(const struct replica_fetch *request, const struct replica *replica, const struct fetch_position *position,
                            struct fetch_result *result)
{
    if (position->last_fetched_epoch < 0 || is_in_store(replica, position)) return false;
    result->is_diverging = diverges_from_store(request, replica, position, result);
    if (result->is_diverging) return true;
    plog_epoch_end(replica->log, position->last_fetched_epoch, &result->diverging_epoch, &result->diverging_end_offset);
    /* A compacted log may start in a gap, whose epochs it has never seen. So it cannot confirm what a follower has there. */
    bool is_in_first_gap = plog_gaps_end(replica->log) > 0 && plog_epoch_at(replica->log, result->diverging_end_offset - 1) < 0;
    if (is_in_first_gap) result->diverging_end_offset = min_i64(result->diverging_end_offset, plog_start(replica->log));
    result->is_diverging = result->diverging_epoch < position->last_fetched_epoch || result->diverging_end_offset < position->offset;
    return result->is_diverging;
}

/* Fills in everything but the records: errors, divergence, a nearer replica, offsets. Returns the replica if the client may get records,
 * otherwise NULL. */
static const struct replica *begin_result(struct replica_fetch *request, const struct fetch_entry *entry, struct fetch_result *result)
{
    struct replica_manager *m = request->manager;
    const struct fetch_position *position = &entry->position;
    const struct replica *replica = replica_find(m, position->target.topic_id, position->target.partition);
    *result = (struct fetch_result){
        .topic_id = position->target.topic_id,
        .partition = position->target.partition,
        .high_watermark = -1,
        .last_stable_offset = -1,
        .log_start_offset = -1,
        .missing_from = replica && is_follower(request) ? replica_missing_from(replica) : -1,
        .preferred_replica = -1,
    };
    enum kafka_error error =
        replica ? check_access(request, replica, position) : replica_absent_error(m, position->target.topic_id, position->target.partition);
    ASSERT(replica || (error != KAFKA_NONE && error != KAFKA_OFFSET_OUT_OF_RANGE));
    bool is_diverging = error == KAFKA_NONE && find_divergence(request, replica, position, result);
    if (error == KAFKA_NONE && !is_diverging && position->offset > replica->partition.log_end)
        error = error_beyond_end(request, replica, position);
    result->error = error;
    replica_leader_hint(m, result->topic_id, result->partition, result->error, &result->leader_id, &result->leader_epoch);
    /* A follower whose log ends below this offset empties it, and starts again from here. */
    if (error == KAFKA_OFFSET_OUT_OF_RANGE) result->log_start_offset = first_offset_for(request, replica);
    if (error != KAFKA_NONE) return NULL;
    result->high_watermark = end_shown_to(request, replica, position->offset, false);
    result->last_stable_offset = end_shown_to(request, replica, position->offset, true);
    result->log_start_offset = first_offset_for(request, replica);
    if (!is_diverging && !is_follower(request)) result->preferred_replica = preferred_replica(request, replica, position->offset);
    return is_diverging || result->preferred_replica >= 0 ? NULL : replica;
}

static int64_t fetch_limit(const struct replica_fetch *request, const struct replica *replica)
{
    return is_follower(request) ? replica->partition.log_end : end_shown_to(request, replica, 0, request->is_read_committed);
}

static struct plog_read read_of(const struct replica_fetch *request, const struct replica *replica, const struct fetch_position *position)
{
    return (struct plog_read){
        .offset = position->offset,
        .limit = fetch_limit(request, replica),
        .file_limit = replica->partition.high_watermark,
        .bytes_max = position->bytes_max > 0 ? position->bytes_max : 0, /* a client may send any value */
        .is_in_memory = request->is_in_memory,
        .may_check_async = true,
        .refuses_zstd = request->refuses_zstd,
        .is_doubted = is_follower(request) && position->offset == fetch_part(replica)->repeated_offset,
    };
}

/* Where a follower's log should start, which is below the leader's start if segments are missing there. */
static int64_t wanted_start(const struct fetch_result *result)
{
    return result->missing_from >= 0 ? result->missing_from : result->log_start_offset;
}

static bool is_news(const struct fetch_entry *entry, const struct fetch_result *result)
{
    return entry->sent_watermark != result->high_watermark || entry->sent_log_start != wanted_start(result);
}

/* ---- is there enough? ---- */

static int64_t measure_fetch(const struct replica_fetch *request, const struct replica *replica, const struct fetch_position *position)
{
    if (fetch_limit(request, replica) <= position->offset || is_without_space(request, position)) return 0;
    if (is_in_store(replica, position)) return replica_tier_must_wait(replica, position->offset) ? 0 : max_i64(position->bytes_max, 1);
    if (request->min_bytes <= 1) return 1;
    struct plog_read read = read_of(request, replica, position);
    read.is_first_whole = true;
    enum err err = plog_read(replica_use_log(replica), &read);
    /* Waiting helps only if the read got to the end. It stops earlier at an error, a cold range, a batch with zstd that this client cannot
     * get, the end of a segment, or the partition's limit. */
    int64_t bytes = err == ERR_OK && read.next_offset >= read.limit ? read.bytes : max_i64(read.bytes, position->bytes_max);
    if (err == ERR_OK && read.bytes == 0 && !read.is_before_zstd) bytes = 0; /* the next batch is not visible yet */
    plog_read_release(&read);
    return bytes;
}

/* KIP-73: the throttle for this fetch; NULL: none. Followers in sync have none, so that they stay in sync. */
static struct rate_limit *fetch_throttle_of(const struct replica_fetch *request, const struct replica *replica)
{
    const struct partition *p = &replica->partition;
    int32_t follower = is_follower(request) && replica->is_throttled[THROTTLE_LEADER] ? partition_find(p, request->replica_id) : -1;
    if (follower < 0 || isr_has(p->isr, (size_t)follower)) return NULL;
    return &request->manager->fetches->throttle;
}

static int64_t held_back_us(const struct replica_fetch *request, const struct replica *replica)
{
    struct rate_limit *throttle = fetch_throttle_of(request, replica);
    ASSERT(request->manager != NULL);
    return throttle ? rate_limit_wait_us(throttle, env_now_us(request->manager->env)) : 0;
}

/* Whether the answer would end at a high watermark that is below what was acknowledged before the request came. */
static bool awaits_flush(const struct replica_fetch *request, const struct replica *replica, const struct fetch_position *position)
{
    if (is_follower(request) || !replica_unflushed_hides(replica, request->arrived_us) || is_in_store(replica, position)) return false;
    struct plog_read read = read_of(request, replica, position);
    if (read.limit <= read.offset) return true;
    read.is_first_whole = true;
    bool reaches_end = plog_read(replica_use_log(replica), &read) != ERR_OK || read.next_offset >= read.limit;
    plog_read_release(&read);
    return reaches_end;
}

/* Such an entry stays dirty, so that the session's next request looks at it. */
static bool has_unflushed_acks(const struct replica *replica)
{
    return replica_unflushed_hides(replica, env_now_us(replica->manager->env));
}

struct prospect {
    int64_t bytes;
    int64_t held_back_us; /* the longest time that a partition must wait for its throttle; 0: none must wait */
    bool is_urgent, is_news;
    bool awaits_store;
    bool awaits_flush, has_others;             /* some partitions await theirs, and some that do not have records */
    int64_t flush_since_us, flush_deadline_us; /* the latest ones */
};

static void look_at_entry(struct replica_fetch *request, struct fetch_entry *entry, struct prospect *prospect)
{
    struct fetch_result result;
    const struct replica *replica = begin_result(request, entry, &result);
    if (replica && !list_is_linked(&entry->watch)) list_push_back(&fetch_part(replica)->watchers, &entry->watch);
    int64_t held_us = replica ? held_back_us(request, replica) : 0;
    int64_t bytes = replica && !held_us ? measure_fetch(request, replica, &entry->position) : 0;
    prospect->bytes += bytes;
    prospect->held_back_us = max_i64(prospect->held_back_us, held_us);
    if (replica && awaits_flush(request, replica, &entry->position)) {
        prospect->awaits_flush = true;
        prospect->flush_since_us = max_i64(prospect->flush_since_us, replica_unflushed_since_us(replica));
        prospect->flush_deadline_us = max_i64(prospect->flush_deadline_us, replica_unflushed_deadline_us(replica));
    } else {
        prospect->has_others |= bytes > 0;
    }
    if (!replica)
        prospect->is_urgent = true;
    else if (bytes == 0 && is_in_store(replica, &entry->position))
        prospect->awaits_store = true;
    else if (is_news(entry, &result))
        prospect->is_news = true;
    else if (bytes == 0 && !held_us && !has_unflushed_acks(replica))
        fetch_session_clear(entry);
}

static struct prospect look(struct replica_fetch *request)
{
    struct prospect prospect = {.flush_since_us = INT64_MIN, .flush_deadline_us = INT64_MIN};
    LIST_FOR_EACH (&request->session->dirty, node) look_at_entry(request, entry_of_dirty(node), &prospect);
    return prospect;
}

static bool do_others_have_backlog(struct replica_fetch *request)
{
    int64_t bytes = 0;
    LIST_FOR_EACH (&request->session->dirty, node) {
        const struct fetch_entry *entry = entry_of_dirty(node);
        struct fetch_result unused;
        const struct replica *replica = begin_result(request, entry, &unused);
        if (!replica || fetch_limit(request, replica) <= entry->position.offset || awaits_flush(request, replica, &entry->position))
            continue;
        if (is_in_store(replica, &entry->position)) return true;
        struct plog_read read = read_of(request, replica, &entry->position);
        read.is_first_whole = true;
        bool reaches_end = plog_read(replica_use_log(replica), &read) == ERR_OK && read.next_offset >= read.limit;
        bytes += read.bytes;
        plog_read_release(&read);
        if (!reaches_end || bytes >= FETCH_BACKLOG_BYTES) return true;
    }
    return false;
}

/* Q-READ1, but one partition's disk must not slow a client down that has other records to read. */
static int64_t end_of_wait_for_flush(struct replica_fetch *request, const struct prospect *prospect)
{
    if (!prospect->awaits_flush || request->has_backlog_elsewhere || (prospect->has_others && do_others_have_backlog(request)))
        return INT64_MIN;
    bool holds_others = prospect->has_others || request->is_hurried;
    return holds_others ? min_i64(prospect->flush_deadline_us, prospect->flush_since_us + OTHERS_WAIT_US) : prospect->flush_deadline_us;
}

/* ---- the answer ---- */

static void end_request(struct replica_fetch *request)
{
    struct replica_manager *m = request->manager;
    env_timer_clear(m->env, &request->timer);
    if (list_is_linked(&request->node)) list_remove(&request->node);
    if (request->cold) request->cold->request = NULL;
    request->cold = NULL;
    struct fetch_session *session = request->session;
    request->session = NULL;
    if (!session) return;
    session->parked = NULL;
    if (!session->cache) fetch_session_destroy(session);
}

static void finish_fetch(struct replica_fetch *request)
{
    struct replica_manager *m = request->manager;
    end_request(request);
    list_push_back(&m->fetches->answered, &request->node);
    if (!m->fetches->is_running) replica_manager_schedule(m);
}

static void on_fetch_cold_read(struct plog_disk_read *disk_read, enum err err, int64_t)
{
    struct fetch_cold_read *cold = CONTAINER_OF(disk_read, struct fetch_cold_read, disk_read);
    struct replica_fetch *request = cold->request;
    /* The error must be reported here. The request reads again without waiting, and would only learn that the bytes are not in memory,
     * again and again. */
    if (err != ERR_OK && !MUTANT("read_error_is_swallowed")) replica_on_read_error(cold->manager, cold->target, err);
    mem_free(cold);
    if (!request) return;
    request->cold = NULL;
    list_remove(&request->node);
    list_push_back(&request->manager->fetches->woken, &request->node);
    replica_manager_schedule(request->manager);
}

static void start_cold_read(struct replica_fetch *request, const struct replica *replica, struct plog_want *want)
{
    ASSERT(request->manager != NULL);
    if (request->cold || !want->file) {
        if (want->file) env_file_unref(want->file);
        want->file = NULL;
        return;
    }
    struct fetch_cold_read *cold = mem_alloc(sizeof *cold);
    cold->disk_read.done = on_fetch_cold_read;
    cold->manager = request->manager;
    cold->target = replica->target;
    cold->request = request;
    request->cold = cold;
    plog_fetch_from_disk(request->manager->env, &cold->disk_read, want);
}

static void take_pieces(struct fetch_result *result, const struct plog_read *read)
{
    if (read->bytes == 0) return;
    result->pieces = mem_calloc(read->piece_count, sizeof *result->pieces);
    memcpy(result->pieces, read->pieces, read->piece_count * sizeof *result->pieces);
    result->piece_count = read->piece_count;
    result->bytes = read->bytes;
}

void fetch_result_refuse(struct fetch_result *result, enum kafka_error error)
{
    *result = (struct fetch_result){.topic_id = result->topic_id,
                                    .partition = result->partition,
                                    .error = error,
                                    .high_watermark = -1,
                                    .last_stable_offset = -1,
                                    .log_start_offset = -1,
                                    .missing_from = -1,
                                    .leader_id = -1,
                                    .leader_epoch = -1,
                                    .preferred_replica = -1};
}

static enum finding fail_read(const struct replica *replica, struct draft *draft, enum err err)
{
    fetch_result_refuse(&draft->result, err == ERR_CORRUPT ? replica_damage_error(replica) : KAFKA_KAFKA_STORAGE_ERROR);
    draft->read_err = err == ERR_CORRUPT ? ERR_OK : err; /* the log reports damage itself, and only once */
    return FINDING_GIVEN;
}

/* To be called after the answer was made. If a log directory fails, all its partitions change, and their entries become dirty. During
 * draft_all() that would change the list that it walks. And entries that had their draft before the failure would be cleared, so that the
 * client would not learn of it. */
static void report_failed_reads(struct replica_manager *m, const struct draft *drafts, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct topic_id_partition target = {drafts[i].result.topic_id, drafts[i].result.partition};
        if (drafts[i].read_err != ERR_OK) replica_on_read_error(m, target, drafts[i].read_err);
    }
}

static enum err read_from_tiers(const struct replica_fetch *request, const struct replica *replica, struct plog_read *read,
                                struct plog_aborted *aborted)
{
    bool wants_aborted = request->is_read_committed && !is_follower(request);
    if (read->offset < replica->partition.log_start) {
        enum err err = replica_tier_read(replica, read, sees_every_batch(request), wants_aborted ? aborted : NULL);
        if (err != ERR_NOT_FOUND) return err;
        read->offset = replica->partition.log_start;
    }
    enum err err =
        sees_every_batch(request) ? plog_read(replica_use_log(replica), read) : plog_read_records(replica_use_log(replica), read);
    return !err && wants_aborted ? plog_find_aborted(replica_use_log(replica), read, aborted) : err;
}

static enum finding read_records(struct replica_fetch *request, const struct replica *replica, struct draft *draft, int64_t *left)
{
    struct plog_read read = read_of(request, replica, &draft->entry->position);
    enum finding nothing = is_news(draft->entry, &draft->result) ? FINDING_NEWS : FINDING_NOTHING;
    if (read.limit <= read.offset || is_without_space(request, &draft->entry->position))
        return has_unflushed_acks(replica) ? FINDING_LATER : nothing;
    const struct rate_limit *throttle = fetch_throttle_of(request, replica);
    if (held_back_us(request, replica) > 0) return FINDING_LATER;
    if (throttle) read.bytes_max = rate_limit_cut(throttle, read.bytes_max);
    bool is_first = *left == request->max_bytes;
    if (*left <= 0 && !is_first) return FINDING_LATER;
    read.bytes_max = (int32_t)max_i64(min_i64(read.bytes_max, *left), 0);
    read.is_first_whole = is_first;
    enum err err = read_from_tiers(request, replica, &read, &draft->result.aborted);
    if (err == ERR_AGAIN) {
        start_cold_read(request, replica, &read.want);
        plog_read_release(&read);
        return FINDING_LATER;
    }
    if (err != ERR_OK) {
        plog_read_release(&read);
        return fail_read(replica, draft, err);
    }
    if (read.bytes == 0 && read.is_before_zstd) {
        fetch_result_refuse(&draft->result, KAFKA_UNSUPPORTED_COMPRESSION_TYPE);
        return FINDING_GIVEN;
    }
    take_pieces(&draft->result, &read);
    if (is_follower(request) && read.bytes > 0) draft->result.arrived_ms = plog_arrival_ms(replica->log, read.next_offset);
    *left -= read.bytes + (int64_t)(draft->result.aborted.count * sizeof(struct plog_aborted_txn));
    return read.bytes > 0 ? FINDING_GIVEN : FINDING_LATER;
}

static void draft_entry(struct replica_fetch *request, struct draft *draft, int64_t *left)
{
    const struct replica *replica = begin_result(request, draft->entry, &draft->result);
    draft->finding = replica ? read_records(request, replica, draft, left) : FINDING_GIVEN;
    if (!replica || draft->result.error || is_follower(request) || !replica_unflushed_hides(replica, request->arrived_us)) return;
    /* The client must not take the flushed records for all. To it the others look like records that did not fit into the response. */
    struct fetch_result *result = &draft->result;
    int64_t end = replica_unflushed_end(replica);
    if (result->last_stable_offset == result->high_watermark) result->last_stable_offset = plog_stable_end(replica->log, end);
    result->high_watermark = end;
}

/* Makes a draft for each of the `count` dirty entries. Returns whether one of them is worth an answer. */
static bool draft_all(struct replica_fetch *request, struct draft *drafts, size_t count)
{
    int64_t left = request->max_bytes; /* the first batch is sent even if it is larger (KIP-74) */
    size_t i = 0;
    bool has_given = false;
    LIST_FOR_EACH (&request->session->dirty, node) {
        ASSERT(i < count);
        drafts[i].entry = entry_of_dirty(node);
        draft_entry(request, &drafts[i], &left);
        has_given |= drafts[i++].finding == FINDING_GIVEN;
    }
    return has_given;
}

void fetch_result_drop_records(struct fetch_result *result)
{
    for (size_t i = 0; i < result->piece_count; i++) {
        buf_unref(result->pieces[i].buf);
        if (result->pieces[i].file) env_file_unref(result->pieces[i].file);
    }
    mem_free(result->pieces);
    mem_free(result->aborted.txns);
    result->pieces = NULL;
    result->piece_count = 0;
    result->bytes = 0;
    result->aborted = (struct plog_aborted){0};
}

/* Updates the entry for an answer with this draft. Returns false if the answer can do without it. */
static bool commit_draft(struct draft *draft, bool is_full)
{
    struct fetch_entry *entry = draft->entry;
    if (draft->finding == FINDING_GIVEN)
        fetch_session_given(entry);
    else if (draft->finding != FINDING_LATER)
        fetch_session_clear(entry);
    bool is_included = is_full || draft->finding == FINDING_GIVEN || is_news(entry, &draft->result);
    if (is_included) {
        /* A follower that must cut its log ignores the offsets in the answer, so they must be sent again. */
        bool is_taken = !draft->result.is_diverging;
        entry->sent_watermark = is_taken ? draft->result.high_watermark : -1;
        entry->sent_log_start = is_taken ? wanted_start(&draft->result) : -1;
    }
    return is_included;
}

/* Counts the bytes of throttled replicas, also those for followers in sync. */
static void count_throttled(const struct replica_fetch *request, const struct fetch_result *result)
{
    struct replica_manager *m = request->manager;
    struct rate_limit *throttle = &m->fetches->throttle;
    if (throttle->rate <= 0 || result->bytes == 0 || !is_follower(request)) return;
    const struct replica *replica = replica_find(m, result->topic_id, result->partition);
    if (replica && replica->is_throttled[THROTTLE_LEADER]) rate_limit_passed(throttle, result->bytes, env_now_us(m->env));
}

static void answer_replica_fetch(struct replica_fetch *request, struct draft *drafts, size_t count)
{
    bool is_full = request->session->cache == NULL;
    request->results = mem_calloc(count, sizeof *request->results);
    for (size_t i = 0; i < count; i++)
        if (commit_draft(&drafts[i], is_full)) request->results[request->result_count++] = drafts[i].result;
    for (size_t i = 0; i < request->result_count; i++) count_throttled(request, &request->results[i]);
    replica_count_fetched(request);
    finish_fetch(request);
}

static size_t count_dirty(const struct fetch_session *session)
{
    size_t count = 0;
    LIST_FOR_EACH (&session->dirty, node) count++;
    return count;
}

/* Answers the request. Returns false if it should wait, because all its records must first be read from the disk and time is left. */
static bool try_answer(struct replica_fetch *request, int64_t now_us)
{
    struct replica_manager *m = request->manager;
    size_t count = count_dirty(request->session);
    struct draft *drafts = mem_calloc(count, sizeof *drafts);
    bool is_worth = draft_all(request, drafts, count);
    bool waits = !is_worth && request->cold && now_us < request->disk_deadline_us;
    if (waits)
        for (size_t i = 0; i < count; i++) fetch_result_drop_records(&drafts[i].result);
    else
        answer_replica_fetch(request, drafts, count);
    report_failed_reads(m, drafts, count);
    mem_free(drafts);
    return !waits;
}

static void park(struct replica_fetch *request, int64_t deadline_us)
{
    struct replica_manager *m = request->manager;
    list_push_back(&m->fetches->parked, &request->node);
    env_timer_set(m->env, &request->timer, deadline_us);
}

/* ---- a follower's progress ---- */

/* Such a follower begins anew when it has the answer. */
static bool has_doubtful_start(const struct replica_fetch *request, const struct replica *replica, const struct fetch_position *position)
{
    const struct partition *p = &replica->partition;
    if (position->log_start < position->offset || position->offset <= p->log_start || MUTANT("doubtful_start_joins")) return false;
    size_t at = (size_t)partition_find(p, request->replica_id);
    return !isr_has(partition_maximal_isr(p), at) && !p->replicas[at].is_electable &&
           replica_is_start_doubtful(replica, position->offset, position->last_fetched_epoch, p->log_start);
}

/* Notes the progress of a follower. Its fetch offset says up to where its log is durable. This counts only if its log is the same as ours
 * up to there (Q-MATCH). */
static void note_follower(struct replica_fetch *request, struct fetch_entry *entry, int64_t now_us)
{
    const struct fetch_position *position = &entry->position;
    const struct replica *replica = replica_find(request->manager, position->target.topic_id, position->target.partition);
    if (!replica || check_access(request, replica, position) != KAFKA_NONE) return;
    struct fetch_result unused;
    struct partition_event event = {
        .type = PARTITION_FETCHED_BY,
        .now_us = now_us,
        .fetched_by = {.replica_id = request->replica_id,
                       .broker_epoch = request->replica_epoch,
                       .offset = position->offset,
                       .log_start = position->log_start,
                       .kept_offsets = position->kept_offsets,
                       .is_full = is_without_space(request, position),
                       .is_matching =
                           !find_divergence(request, replica, position, &unused) && !has_doubtful_start(request, replica, position)},
    };
    const struct partition *p = &replica->partition;
    if (position->offset < p->log_end && position->offset == p->replicas[partition_find(p, request->replica_id)].end_offset)
        fetch_part(replica)->repeated_offset = position->offset;
    entry->is_noted = true;
    replica_feed(replica, &event);
}

/* This is done whenever the request looks at its entries, not only when it arrives. A follower may learn before us that we are the leader,
 * and it names a partition only once. */
static void note_fetch_progress(struct replica_fetch *request, int64_t now_us)
{
    LIST_FOR_EACH (&request->session->dirty, node) {
        struct fetch_entry *entry = entry_of_dirty(node);
        if (!entry->is_noted) note_follower(request, entry, now_us);
    }
}

static int64_t add_bytes_of_others(struct replica_fetch *request, int64_t bytes)
{
    if (!request->found_bytes || request->min_bytes <= 1) return bytes;
    int64_t more = bytes - request->told_bytes;
    request->told_bytes = bytes;
    return atomic_fetch_add(request->found_bytes, more) + more;
}

/* Answers or parks the request. A parked request keeps no records, so each look reads them again. */
static void run_request(struct replica_fetch *request, int64_t now_us)
{
    ASSERT(request->session != NULL);
    if (is_follower(request)) note_fetch_progress(request, now_us);
    struct prospect prospect = look(request);
    if (prospect.is_news && is_follower(request)) request->deadline_us = min_i64(request->deadline_us, now_us + NEWS_DELAY_US);
    prospect.bytes = add_bytes_of_others(request, prospect.bytes);
    if (prospect.awaits_store && prospect.bytes == 0) request->deadline_us = max_i64(request->deadline_us, request->store_deadline_us);
    bool is_due = prospect.is_urgent || prospect.bytes >= max_i64(request->min_bytes, 1) || now_us >= request->deadline_us;
    int64_t flush_until_us = is_due ? end_of_wait_for_flush(request, &prospect) : INT64_MIN;
    if (!is_due)
        park(request, prospect.held_back_us ? min_i64(request->deadline_us, now_us + prospect.held_back_us) : request->deadline_us);
    else if (now_us < flush_until_us)
        park(request, flush_until_us);
    else if (!try_answer(request, now_us))
        park(request, request->disk_deadline_us);
}

void replica_fetch_run_woken(struct replica_manager *m, int64_t now_us)
{
    struct list_node *node = NULL;
    m->fetches->is_running = true;
    while ((node = list_pop_front(&m->fetches->woken)) != NULL) run_request(CONTAINER_OF(node, struct replica_fetch, node), now_us);
    m->fetches->is_running = false;
}

static void wake(struct replica_fetch *request)
{
    /* A request that waits for the disk wakes when the disk has answered. One that is in no list is looking at its entries just now. */
    if (request->cold || !list_is_linked(&request->node)) return;
    list_remove(&request->node);
    list_push_back(&request->manager->fetches->woken, &request->node);
    replica_manager_schedule(request->manager);
}

static void on_fetch_timeout(struct env_timer *timer, int64_t)
{
    struct replica_fetch *request = CONTAINER_OF(timer, struct replica_fetch, timer);
    if (request->cold) request->cold->request = NULL;
    request->cold = NULL;
    wake(request);
}

void replica_manager_hurry_fetch(struct replica_fetch *request, bool has_backlog)
{
    if (!request->session) return; /* done() is due */
    request->is_hurried = true;
    request->has_backlog_elsewhere = has_backlog;
    request->deadline_us = request->disk_deadline_us = request->store_deadline_us = INT64_MIN;
    on_fetch_timeout(&request->timer, env_now_us(request->manager->env));
}

void replica_fetch_wake(const struct replica *replica)
{
    LIST_FOR_EACH (&fetch_part(replica)->watchers, node) {
        struct fetch_entry *entry = CONTAINER_OF(node, struct fetch_entry, watch);
        if (fetch_session_mark(entry) && entry->session->parked) wake(entry->session->parked);
    }
}

isr_set replica_fetch_live_followers(const struct replica *replica, int64_t now_us)
{
    isr_set live = 0;
    LIST_FOR_EACH (&fetch_part(replica)->watchers, node) {
        const struct fetch_session *session = CONTAINER_OF(node, struct fetch_entry, watch)->session;
        int32_t at = session->is_follower ? partition_find(&replica->partition, session->replica_id) : -1;
        if (at >= 0 && (session->parked || now_us - session->used_us < SILENT_AFTER_US)) live |= isr_of((size_t)at);
    }
    return live;
}

void replica_fetch_unwatch(const struct replica *replica)
{
    replica_fetch_wake(replica);
    while (list_pop_front(&fetch_part(replica)->watchers) != NULL) continue;
}

/* ---- the request ---- */

/* A newer request of the session has come. The parked one is answered without records: it had none, otherwise it would not wait. Whatever
 * has come since goes into the next answer. */
static void on_overtaken(void *, void *parked) { finish_fetch(parked); }

static void on_session_ended(void *manager, struct fetch_session *session)
{
    if (session->parked) on_overtaken(manager, session->parked);
}

static void refuse_fetch(struct replica_fetch *request, enum kafka_error error)
{
    request->error = error;
    finish_fetch(request);
}

void replica_manager_fetch(struct replica_manager *m, struct replica_fetch *request)
{
    ASSERT(!m->is_closing);
    int64_t now_us = env_now_us(m->env);
    request->manager = m;
    request->error = KAFKA_NONE;
    request->answer_session_id = FETCH_SESSION_NONE;
    request->results = NULL;
    request->result_count = 0;
    request->cold = NULL;
    request->told_bytes = 0;
    request->is_hurried = request->has_backlog_elsewhere = false;
    request->session = NULL;
    list_node_init(&request->node);
    env_timer_init(&request->timer, on_fetch_timeout);
    request->arrived_us = now_us;
    request->deadline_us = saturating_add_i64(now_us, max_i64(request->max_wait_ms, 0) * 1000);
    request->disk_deadline_us = saturating_add_i64(request->deadline_us, m->options.flush_stall_ms * 1000);
    request->store_deadline_us = now_us + m->options.tier.fetch_wait_ms * 1000;
    struct fetch_session_request begin = {
        .session_id = request->session_id,
        .session_epoch = request->session_epoch,
        .owner = request->session_owner,
        .has_sessions = request->has_sessions,
        .is_follower = is_follower(request),
        .is_partial = request->found_bytes != NULL,
        .positions = request->partitions,
        .position_count = request->partition_count,
        .forgotten = request->forgotten,
        .forgotten_count = request->forgotten_count,
        .now_us = now_us,
        .new_id = request->new_session_id,
        .random = (uint32_t)env_random64(m->env),
    };
    enum kafka_error error = KAFKA_NONE;
    struct fetch_session *session = fetch_session_begin(&m->fetches->sessions, &begin, on_overtaken, &error);
    if (!session) {
        refuse_fetch(request, error);
        return;
    }
    request->session = session;
    request->answer_session_id = fetch_session_answer_id(session);
    session->replica_id = request->replica_id;
    session->parked = request;
    list_push_back(&m->fetches->woken, &request->node);
    replica_manager_schedule(m);
}

void replica_manager_release_fetch(struct replica_fetch *request)
{
    for (size_t i = 0; i < request->result_count; i++) fetch_result_drop_records(&request->results[i]);
    mem_free(request->results);
    request->results = NULL;
    request->result_count = 0;
}

void replica_manager_abandon_fetch(struct replica_fetch *request)
{
    end_request(request);
    replica_manager_release_fetch(request);
}

/* ---- all of them ---- */

void replica_fetch_finish_all(struct replica_manager *m)
{
    struct list *lists[] = {&m->fetches->parked, &m->fetches->woken};
    for (size_t i = 0; i < 2; i++)
        while (!list_is_empty(lists[i])) finish_fetch(CONTAINER_OF(list_first(lists[i]), struct replica_fetch, node));
}

void replica_fetch_answer(struct replica_manager *m, int64_t now_us)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&m->fetches->answered)) != NULL) {
        struct replica_fetch *request = CONTAINER_OF(node, struct replica_fetch, node);
        request->done(request, now_us);
    }
}

void replica_fetch_set_rate(struct replica_manager *m, double rate) { m->fetches->throttle.rate = rate; }

struct fetch_queue *fetch_queue_create(struct replica_manager *m)
{
    struct fetch_queue *queue = mem_alloc(sizeof *queue);
    fetch_session_cache_init(&queue->sessions, m->options.fetch_sessions_max, env_random64(m->env), on_session_ended, m);
    queue->sessions.budgets = env_budgets(m->env);
    queue->sessions.entries_max = replica_budget(m, BUDGET_FETCH_SESSION_ENTRIES);
    list_init(&queue->parked);
    list_init(&queue->woken);
    list_init(&queue->answered);
    return queue;
}

void fetch_queue_destroy(struct fetch_queue *queue)
{
    struct list_node *node = NULL;
    while ((node = list_pop_front(&queue->answered)) != NULL) replica_manager_release_fetch(CONTAINER_OF(node, struct replica_fetch, node));
    fetch_session_cache_deinit(&queue->sessions);
    mem_free(queue);
}

void replica_fetch_init(const struct replica *replica)
{
    list_init(&fetch_part(replica)->watchers);
    fetch_part(replica)->repeated_offset = -1;
}
