/* Fetches the partitions that one broker of the source leads, as a consumer with a fetch session.
 *
 * A partition's history is verified whenever it enters the session: after each error, new leader or new connection. The next fetch
 * leaves when the last one's records are appended, so it overlaps with their flush. */
#include "broker/link/link_internal.h"
#include "common/backoff.h"
#include "common/mem.h"
#include "proto/codec_build.h"

#include <stdio.h>

#define FETCH_BY_ID_VERSION 13
#define EPOCH_END_VERSION   2
#define POLL_MS             200 /* a partition waits so long at most to enter the session */
#define URGENT_POLL_MS      20  /* each round of group offsets waits for a whole fetch */
#define APPEND_AGAIN_US     1000
#define APPEND_WAIT_US      200000 /* then a partition whose log is busy leaves the session, and the others go on */

static const struct backoff retry_pause_us = {20000, 1000000};

enum { CALL_START, CALL_LOG_END, CALL_EPOCH_END, CALL_FETCH, CALL_COUNT };

struct link_fetcher {
    struct link *link;
    int32_t broker_id;
    struct list members;
    struct source_call calls[CALL_COUNT];
    uint64_t connection_serial; /* 0: no response has come since the last failure */
    int32_t session_id, session_epoch;
    bool has_lost_member; /* the next fetch begins a new session */
    int64_t sent_us, received_us;
    struct buf *frame; /* of the last response, while members have records in it */
    struct env_timer timer;
    char problem[LINK_PROBLEM_MAX];
};

#define MEMBER(node_) CONTAINER_OF(node_, struct link_partition, node)

static void wake_link_fetcher(struct link_fetcher *f, int64_t at_us) { env_timer_set(f->link->links->env, &f->timer, at_us); }

static bool has_pending_call(const struct link_fetcher *f)
{
    for (int i = 0; i < CALL_COUNT; i++)
        if (source_call_is_pending(&f->calls[i])) return true;
    return false;
}

static void verify_again(struct link_partition *part)
{
    struct link *link = part->topic->link;
    part->phase = FETCH_WAITING;
    part->records = SLICE_NULL;
    part->confirmed_us = -1;
    part->retry_at_us = link_now_us(link) + backoff_after(retry_pause_us, part->failures++);
    if (copy_is_halted(&part->copy)) links_tick_by(link->links, link_now_us(link));
}

static void on_member_error(struct link_partition *part, enum kafka_error error)
{
    part->problem = kafka_error_name(error);
    verify_again(part);
    (void)source_metadata_is_since(&part->topic->link->source, link_now_us(part->topic->link));
}

static void fail_link_fetcher(struct link_fetcher *f, const char *problem)
{
    (void)snprintf(f->problem, sizeof f->problem, "%s", problem);
    for (int i = 0; i < CALL_COUNT; i++) source_cancel(&f->calls[i]);
    LIST_FOR_EACH (&f->members, node) verify_again(MEMBER(node));
    f->connection_serial = 0;
    f->has_lost_member = true;
    (void)source_metadata_is_since(&f->link->source, link_now_us(f->link));
}

static struct link_partition *find_link_member(const struct link_fetcher *f, struct slice name, int32_t index, enum fetch_phase phase)
{
    const struct link_topic *topic = map_get(&f->link->topics, name);
    struct link_partition *part = topic && index >= 0 && index < topic->partition_count ? topic->partitions[index] : NULL;
    return part && part->fetcher == f && part->phase == phase ? part : NULL;
}

/* ---- responses ---- */

static void take_listed_range(const struct link_fetcher *f, const struct list_offsets_response *response, bool is_start)
{
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (listed, topic, partitions) {
            struct link_partition *part = find_link_member(f, topic->name, listed->partition_index, FETCH_RANGING);
            if (!part) continue;
            /* Followers answer the question for the log end, too. */
            if (is_start) channel_note_leaders_answer(source_channel_of(&f->calls[CALL_START]), listed->error_code);
            *(is_start ? &part->range.start : &part->range.log_end) = listed->offset;
            if (listed->error_code) on_member_error(part, listed->error_code);
        }
}

static void enter_session(struct link_partition *part)
{
    if (part->range.start < 0 || part->range.start > INT64_MAX / 2 || part->range.log_end < 0 || !link_partition_prepare(part)) {
        verify_again(part);
        return;
    }
    int64_t empty_at = link_partition_empty_at(part);
    if (part->copy.last_epoch < 0 && part->range.start > part->copy.end && (empty_at < 0 || part->range.start <= empty_at)) {
        linked_log_begin_at(&part->leader, part->range.start);
        part->copy.end = part->range.start;
    }
    part->copy.has_newer_epoch = part->source_epoch >= 0 && part->source_epoch < part->copy.last_epoch;
    copy_take_range(&part->copy, part->range);
    part->copy.source_end = part->range.log_end;
    part->phase = FETCH_RUNNING;
    if (part->session_offset >= 0) part->fetcher->has_lost_member = true; /* the session would not repeat its high watermark */
    if (copy_is_halted(&part->copy)) verify_again(part);
}

/* Before Kafka 2.3 a consumer may not ask this. */
static void take_epoch_ends(const struct link_fetcher *f, const struct offset_for_leader_epoch_response *response)
{
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (found, topic, partitions) {
            struct link_partition *part = find_link_member(f, topic->topic, found->partition, FETCH_RANGING);
            if (part && !found->error_code) part->range.epoch_end = found->end_offset;
            if (part && found->error_code && found->error_code != KAFKA_CLUSTER_AUTHORIZATION_FAILED)
                on_member_error(part, found->error_code);
        }
    LIST_FOR_EACH (&f->members, node)
        if (MEMBER(node)->phase == FETCH_RANGING) enter_session(MEMBER(node));
}

static void take_fetched_partition(struct link_fetcher *f, struct slice topic, const struct fetch_response_partitions *fetched)
{
    struct link_partition *part = find_link_member(f, topic, fetched->partition_index, FETCH_RUNNING);
    if (!part) return;
    if (fetched->error_code) {
        on_member_error(part, fetched->error_code);
        return;
    }
    part->copy.source_end = fetched->high_watermark;
    part->records = fetched->records;
    if (part->records.n == 0) return;
    /* Without a session the source serves partitions in the order of the request. */
    list_remove(&part->node);
    list_push_back(&f->members, &part->node);
}

static void take_link_fetch(struct link_fetcher *f, struct buf *frame, const struct fetch_response *response)
{
    if (response->error_code) {
        fail_link_fetcher(f, kafka_error_name(response->error_code));
        return;
    }
    f->received_us = link_now_us(f->link);
    rate_limit_passed(&f->link->throttle, (int64_t)frame->size, f->received_us);
    /* A throttled Kafka answers without partitions, which says nothing about them. */
    bool is_throttled = response->throttle_time_ms > 0 && response->responses_count == 0;
    f->has_lost_member |= is_throttled;
    if (is_throttled) return;
    f->session_id = response->session_id;
    f->session_epoch = f->session_id && f->session_epoch < INT32_MAX ? f->session_epoch + 1 : 0;
    f->frame = buf_ref(frame);
    CODEC_EACH (topic, response, responses) {
        const struct metadata_response_topics *known = map_get(&f->link->source.view.by_id, MAP_KEY(&topic->topic_id));
        CODEC_EACH (fetched, topic, partitions) take_fetched_partition(f, known ? known->name : topic->topic, fetched);
    }
}

static void pump_link_fetcher(struct link_fetcher *f);

static void on_link_fetcher_response(struct source_call *call, struct buf *frame, struct slice body)
{
    struct link_fetcher *f = call->user;
    LOCAL_ARENA(arena, SIZE_MAX);
    const void *response = codec_decode_response(&arena, call->api_key, call->api_version, body);
    if (!f->connection_serial) f->connection_serial = call->connection_serial;
    *f->problem = '\0';
    if (!response || call->connection_serial != f->connection_serial)
        fail_link_fetcher(f, frame && !response ? "the source's response is malformed" : source_client_problem(f->link->source.client));
    else if (call->api_key == API_FETCH)
        take_link_fetch(f, frame, response);
    else if (call->api_key == API_LIST_OFFSETS)
        take_listed_range(f, response, call == &f->calls[CALL_START]);
    else
        take_epoch_ends(f, response);
    pump_link_fetcher(f);
}

/* ---- requests ---- */

static void call_source_leader(struct link_fetcher *f, int which, int16_t api_key, int16_t version, const void *request)
{
    const struct metadata_response_brokers *broker = source_broker(&f->link->source.view, f->broker_id);
    f->calls[which] = (struct source_call){api_key, version, .is_fetcher = true, .done = on_link_fetcher_response, .user = f};
    source_send(f->link->source.client, &f->calls[which], broker->host, broker->port, request);
}

/* Returns when a waiting member is due, or 0 if requests have left. */
static int64_t request_ranges(struct link_fetcher *f, struct arena *arena, int64_t now_us)
{
    struct list_offsets_request starts = {.replica_id = -1}, ends = {.replica_id = DEBUGGING_CONSUMER};
    struct offset_for_leader_epoch_request epochs = {.replica_id = -1};
    int64_t due_us = INT64_MAX;
    LIST_FOR_EACH (&f->members, node) {
        struct link_partition *part = MEMBER(node);
        if (part->phase != FETCH_WAITING || copy_is_halted(&part->copy)) continue;
        if (now_us >= part->retry_at_us && !link_partition_prepare(part)) part->retry_at_us = now_us + retry_pause_us.first;
        due_us = min_i64(due_us, part->retry_at_us);
        if (now_us >= part->retry_at_us) part->phase = FETCH_RANGING;
    }
    if (due_us > now_us) return due_us;
    /* Topic by topic, because Kafka wants each only once in these requests. */
    MAP_FOR_EACH (&f->link->topics, const struct link_topic, topic) {
        struct offset_for_leader_epoch_request_topics entry = {.topic = slice_str(topic->name)};
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct link_partition *part = topic->partitions[i];
            if (!part || part->fetcher != f || part->phase != FETCH_RANGING) continue;
            part->range = (struct source_range){-1, -1, -1};
            list_offsets_add(arena, &starts, entry.topic, i, part->source_epoch, LIST_OFFSETS_EARLIEST);
            list_offsets_add(arena, &ends, entry.topic, i, part->source_epoch, LIST_OFFSETS_LATEST);
            *CODEC_ADD(arena, &entry, partitions, offset_for_leader_epoch_request_partitions) =
                (struct offset_for_leader_epoch_request_partitions){
                    .partition = i, .current_leader_epoch = part->source_epoch, .leader_epoch = part->copy.last_epoch};
        }
        if (entry.partitions_count > 0) *CODEC_ADD(arena, &epochs, topics, offset_for_leader_epoch_request_topics) = entry;
    }
    call_source_leader(f, CALL_START, API_LIST_OFFSETS, LINK_LIST_OFFSETS_VERSION, &starts);
    call_source_leader(f, CALL_LOG_END, API_LIST_OFFSETS, LINK_LIST_OFFSETS_VERSION, &ends);
    call_source_leader(f, CALL_EPOCH_END, API_OFFSET_FOR_LEADER_EPOCH, EPOCH_END_VERSION, &epochs);
    return 0;
}

static void name_link_member(struct link_partition *part, struct arena *arena, struct fetch_request *request, int32_t bytes_max)
{
    struct slice name = slice_str(part->topic->name);
    if (request->topics_count == 0 || request->topics[request->topics_count - 1].topic.p != name.p)
        *CODEC_ADD(arena, request, topics, fetch_request_topics) =
            (struct fetch_request_topics){.topic = name, .topic_id = part->source_id};
    struct fetch_request_topics *topic = &request->topics[request->topics_count - 1];
    struct fetch_request_partitions *wanted = CODEC_ADD(arena, topic, partitions, fetch_request_partitions);
    wanted->partition = part->leader.target.partition;
    wanted->current_leader_epoch = part->source_epoch;
    wanted->fetch_offset = part->session_offset = copy_fetch_offset(&part->copy);
    wanted->partition_max_bytes = bytes_max;
}

/* Returns whether the session has any member. */
static bool name_link_members(struct link_fetcher *f, struct arena *arena, struct fetch_request *request)
{
    int32_t bytes_max = (int32_t)config_number(f->link->links->options.config, CONFIG_REPLICA_FETCH_MAX_BYTES);
    bool has_any = false;
    LIST_FOR_EACH (&f->members, node) {
        struct link_partition *part = MEMBER(node);
        if (f->session_epoch == 0) part->session_offset = -1;
        if (part->phase == FETCH_RUNNING) {
            has_any = true;
            if (part->confirmed_us < 0 && part->copy.is_verified) request->max_wait_ms = 0;
            if (part->session_offset != copy_fetch_offset(&part->copy)) name_link_member(part, arena, request, bytes_max);
        } else if (part->session_offset >= 0) {
            part->session_offset = -1;
            *CODEC_ADD(arena, request, forgotten_topics_data, fetch_request_forgotten_topics_data) =
                (struct fetch_request_forgotten_topics_data){.topic = slice_str(part->topic->name),
                                                             .topic_id = part->source_id,
                                                             .partitions = &part->leader.target.partition,
                                                             .partitions_count = 1};
        }
    }
    return has_any;
}

static void request_link_fetch(struct link_fetcher *f, struct arena *arena)
{
    const struct link *link = f->link;
    const struct source_view *view = &link->source.view;
    struct fetch_request request;
    CODEC_INIT(fetch_request, &request);
    if (f->has_lost_member) f->session_epoch = 0;
    request.replica_id = link->options->is_skiff ? DEBUGGING_CONSUMER : -1; /* Skiff spares consumers the empty batches */
    request.max_wait_ms = link_now_us(link) < link->urgent_until_us ? URGENT_POLL_MS : POLL_MS;
    request.min_bytes = 1;
    request.max_bytes =
        rate_limit_cut(&link->throttle, (int32_t)config_number(link->links->options.config, CONFIG_REPLICA_FETCH_RESPONSE_MAX_BYTES));
    request.session_id = f->session_id;
    request.session_epoch = f->session_epoch;
    f->has_lost_member = !name_link_members(f, arena, &request);
    if (f->has_lost_member) return;
    f->sent_us = link_now_us(link);
    int16_t version = source_version(view->versions, API_FETCH, view->has_topic_ids ? FETCH_BY_ID_VERSION : FETCH_BY_ID_VERSION - 1);
    call_source_leader(f, CALL_FETCH, API_FETCH, version, &request);
}

/* ---- what to do next ---- */

/* Returns whether no records are left. */
static bool append_link_fetch(struct link_fetcher *f, int64_t now_us)
{
    bool is_done = true;
    LIST_FOR_EACH (&f->members, node) {
        struct link_partition *part = MEMBER(node);
        enum link_append result = part->records.n > 0 ? link_partition_append(part, f->frame) : LINK_APPEND_DONE;
        if (result == LINK_APPEND_LATER && now_us - f->received_us < APPEND_WAIT_US) {
            is_done = false;
        } else if (result != LINK_APPEND_DONE) {
            verify_again(part);
        } else if (part->phase == FETCH_RUNNING && part->copy.is_verified) {
            copy_note_progress(&part->copy, f->sent_us);
            part->confirmed_us = f->sent_us;
            part->problem = NULL;
            part->failures = 0;
        }
    }
    return is_done;
}

static void pump_link_fetcher(struct link_fetcher *f)
{
    int64_t now_us = link_now_us(f->link);
    if (has_pending_call(f)) return;
    if (f->frame && !append_link_fetch(f, now_us)) {
        wake_link_fetcher(f, now_us + APPEND_AGAIN_US);
        return;
    }
    buf_unref(f->frame);
    f->frame = NULL;
    int64_t wait_us =
        source_broker(&f->link->source.view, f->broker_id) ? rate_limit_wait_us(&f->link->throttle, now_us) : retry_pause_us.first;
    LOCAL_ARENA(arena, SIZE_MAX);
    int64_t due_us = wait_us > 0 ? now_us + wait_us : request_ranges(f, &arena, now_us);
    if (wait_us == 0 && due_us > 0) request_link_fetch(f, &arena);
    if (!has_pending_call(f) && due_us < INT64_MAX) wake_link_fetcher(f, due_us);
}

static void on_link_fetcher_timer(struct env_timer *timer, int64_t) { pump_link_fetcher(CONTAINER_OF(timer, struct link_fetcher, timer)); }

/* ---- members ---- */

const char *link_fetcher_problem(const struct link_fetcher *fetcher) { return *fetcher->problem ? fetcher->problem : NULL; }

void link_fetcher_leave(struct link_partition *part)
{
    struct link_fetcher *f = part->fetcher;
    if (!f) return;
    list_remove(&part->node);
    part->fetcher = NULL;
    part->confirmed_us = -1;
    f->has_lost_member |= part->session_offset >= 0;
    if (!list_is_empty(&f->members)) return;
    for (int i = 0; i < CALL_COUNT; i++) source_cancel(&f->calls[i]);
    env_timer_clear(f->link->links->env, &f->timer);
    buf_unref(f->frame);
    mem_free(map_remove(&f->link->fetchers, MAP_KEY(&f->broker_id)));
}

void link_fetcher_join(struct link_partition *part, const struct metadata_response_topics *topic,
                       const struct metadata_response_partitions *source)
{
    struct link *link = part->topic->link;
    bool is_same = part->source_epoch == source->leader_epoch && uuid_equal(part->source_id, topic->topic_id);
    if (part->fetcher && part->fetcher->broker_id == source->leader_id && is_same) return;
    link_fetcher_leave(part);
    struct link_fetcher *f = map_get(&link->fetchers, MAP_KEY(&source->leader_id));
    if (!f) {
        f = mem_alloc(sizeof *f);
        f->link = link;
        f->broker_id = source->leader_id;
        list_init(&f->members);
        env_timer_init(&f->timer, on_link_fetcher_timer);
        map_put(&link->fetchers, MAP_KEY(&f->broker_id), f);
    }
    list_push_back(&f->members, &part->node);
    part->fetcher = f;
    part->source_id = topic->topic_id;
    part->source_epoch = source->leader_epoch;
    part->session_offset = -1;
    part->phase = FETCH_WAITING;
    part->records = SLICE_NULL;
    part->problem = NULL;
    part->retry_at_us = part->failures = 0;
    wake_link_fetcher(f, link_now_us(link));
}
