#include "tests/bench/sharers.h"

#include "common/checked.h"
#include "common/mem.h"
#include "tests/bench/load.h"

#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

enum { API_SHARE_GROUP_HEARTBEAT = 76, API_SHARE_FETCH = 78, SHARER_JOINS = 0, SHARER_LEAVES = -1, ACK_ACCEPT = 1, ACK_RELEASE = 2 };
enum { SHARER_PAUSE_US = 10000, SETTLING_BEAT_US = 500000, TURN_MS = 5, FETCH_WAIT_MS = 500, EVENTS_A_TURN = 256 };
/* Java's clients ask for 50 MB. Kafka then spends most of its time on records that it does not hand out. */
enum { FETCH_BYTES_MAX = 16 << 10 };

/* ---- connections ---- */

bool sharers_find_node(const struct sharers *group, char address[RAW_ADDRESS_MAX])
{
    for (const char *at = group->addresses; *at; at += *at == ',') {
        struct wire w;
        size_t length = strcspn(at, ",");
        (void)snprintf(address, RAW_ADDRESS_MAX, "%.*s", (int)length, at);
        at += length;
        bool is_up = raw_open_and_greet(&w, address);
        wire_close(&w);
        if (is_up) return true;
    }
    return false;
}

static void schedule_link(struct sharers *group, struct sharer_link *link, int64_t due_us)
{
    link->due_us = due_us;
    group->due_us = min_i64(group->due_us, due_us);
}

static bool is_leader_link(const struct sharer_link *link) { return link == &link->member->leader; }

static void break_link(struct sharers *group, struct sharer_link *link)
{
    wire_close(&link->wire);
    schedule_link(group, link, raw_now_us() + SHARER_PAUSE_US);
    if (!is_leader_link(link)) return;
    link->member->held_count = 0;
    link->member->session_epoch = 0;
    group->setbacks++;
}

static bool connect_link(struct sharers *group, struct sharer_link *link)
{
    char node[RAW_ADDRESS_MAX], coordinator[RAW_ADDRESS_MAX];
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = link};
    if (!sharers_find_node(group, node)) return false;
    bool is_open = is_leader_link(link)
                       ? raw_open_leader(node, group->topic, link->member->partition, &link->wire)
                       : raw_find_coordinator(node, RAW_GROUP, group->group, coordinator) && raw_open_and_greet(&link->wire, coordinator);
    return is_open && epoll_ctl(group->poller, EPOLL_CTL_ADD, link->wire.fd, &event) == 0;
}

/* ---- heartbeats ---- */

static bool send_share_beat(const struct sharers *group, struct sharer *m)
{
    struct writer body;
    bool joins = m->member_epoch == SHARER_JOINS;
    writer_init(&body, 128);
    wire_put_compact_string(&body, group->group);
    wire_put_compact_string(&body, m->id);
    writer_i32(&body, m->member_epoch);
    writer_u8(&body, 0);                  /* no rack */
    writer_uvarint(&body, joins ? 2 : 0); /* one topic, or unchanged */
    if (joins) wire_put_compact_string(&body, group->topic);
    writer_u8(&body, 0); /* tags */
    bool is_sent = wire_send_request(&m->coordinator.wire, API_SHARE_GROUP_HEARTBEAT, 1, true, writer_slice(&body));
    writer_deinit(&body);
    return is_sent;
}

/* Returns the partition if there is exactly one, else -1. */
static int32_t read_share_assignment(struct sharers *group, struct reader *r)
{
    if (wire_get_compact_count(r) != 1) return -1;
    struct slice id = reader_bytes(r, sizeof group->topic_id);
    if (wire_get_compact_count(r) != 1 || !reader_ok(r)) return -1;
    memcpy(group->topic_id, id.p, id.n);
    int32_t partition = reader_i32(r);
    return partition < group->partitions ? partition : -1;
}

static bool take_share_beat(struct sharers *group, struct sharer *m, struct reader *r)
{
    int error = reader_i16(r);
    if (raw_is_coming_up(error)) {
        break_link(group, &m->coordinator);
        return true;
    }
    (void)wire_get_compact_string(r); /* message */
    (void)wire_get_compact_string(r); /* member */
    m->member_epoch = reader_i32(r);
    int64_t interval_us = (int64_t)reader_i32(r) * 1000;
    int32_t partition = reader_i8(r) < 0 ? m->partition : read_share_assignment(group, r);
    if (error != 0 || !reader_ok(r) || (group->is_settled && partition != m->partition)) {
        (void)fprintf(stderr, "load: %s of partition %d got error %d and partition %d\n", m->id, m->partition, error, partition);
        return false;
    }
    m->partition = partition;
    m->has_beaten = true;
    schedule_link(group, &m->coordinator, raw_now_us() + (group->is_settled ? interval_us : min_i64(interval_us, SETTLING_BEAT_US)));
    return true;
}

/* ---- fetches ---- */

/* The index behind the held records from `first` on that follow each other and get the same acknowledgement. */
static int end_of_ack_batch(const struct sharer *m, int first)
{
    int end = first + 1;
    while (end < m->held_count && m->held[end].offset == m->held[end - 1].offset + 1 &&
           m->held[end].is_released == m->held[first].is_released)
        end++;
    return end;
}

static void put_ack_batches(struct writer *body, const struct sharer *m)
{
    size_t count = 0;
    for (int i = 0; i < m->held_count; i = end_of_ack_batch(m, i)) count++;
    writer_uvarint(body, count + 1);
    for (int i = 0, end = 0; i < m->held_count; i = end) {
        end = end_of_ack_batch(m, i);
        writer_i64(body, m->held[i].offset);
        writer_i64(body, m->held[end - 1].offset);
        writer_uvarint(body, 2); /* one type for all */
        writer_i8(body, m->held[i].is_released ? ACK_RELEASE : ACK_ACCEPT);
        writer_u8(body, 0); /* tags */
    }
}

static bool send_share_fetch(struct sharers *group, struct sharer *m)
{
    struct receipts *receipts = &group->receipts[m->partition];
    struct writer body;
    writer_init(&body, 256);
    wire_put_compact_string(&body, group->group);
    wire_put_compact_string(&body, m->id);
    writer_i32(&body, m->session_epoch++);
    writer_i32(&body, FETCH_WAIT_MS);
    writer_i32(&body, 1); /* bytes at least */
    writer_i32(&body, FETCH_BYTES_MAX);
    writer_i32(&body, SHARER_RECORDS);
    writer_i32(&body, SHARER_RECORDS); /* in one lot */
    writer_i8(&body, group->is_exact ? 1 : 0);
    writer_i8(&body, 0);      /* no renewal */
    writer_uvarint(&body, 2); /* one topic */
    writer_bytes(&body, slice_make(group->topic_id, sizeof group->topic_id));
    writer_uvarint(&body, 2); /* one partition */
    writer_i32(&body, m->partition);
    put_ack_batches(&body, m);
    writer_u16(&body, 0);     /* tags of the partition and the topic */
    writer_uvarint(&body, 1); /* nothing forgotten */
    writer_u8(&body, 0);      /* tags */
    for (int i = 0; i < m->held_count; i++)
        if (!m->held[i].is_released) receipts_note_acceptance(receipts, m->held[i].offset);
    m->confirmed_before = receipts->confirmed;
    bool is_sent = wire_send_request(&m->leader.wire, API_SHARE_FETCH, 2, true, writer_slice(&body));
    writer_deinit(&body);
    return is_sent;
}

static bool confirm_held_records(struct receipts *receipts, const struct sharer *m)
{
    for (int i = 0; i < m->held_count; i++)
        if (!m->held[i].is_released && !receipts_note_confirmation(receipts, m->held[i].offset)) return false;
    return true;
}

static bool hold_acquired_records(struct sharers *group, struct sharer *m, struct slice batches, struct reader *r)
{
    int64_t batches_end = load_next_offset(batches, 0);
    for (uint32_t n = wire_get_compact_count(r); n > 0 && reader_ok(r); n--) {
        int64_t first = reader_i64(r), last = reader_i64(r);
        int16_t deliveries = reader_i16(r);
        wire_skip_tags(r);
        if (last >= batches_end) return !load_fail("a record was acquired, but is not in the answer");
        for (int64_t offset = first; offset <= last; offset++) {
            if (m->held_count == SHARER_HELD_MAX) return !load_fail("a fetch got far more records than it asked for");
            if (!receipts_note_delivery(&group->receipts[m->partition], offset, deliveries, m->confirmed_before)) return false;
            m->held[m->held_count++] =
                (struct held_record){offset, deliveries == 1 && group->released_every > 0 && offset % group->released_every == 0};
        }
    }
    return reader_ok(r) || !load_fail("the answer to a ShareFetch is cut");
}

/* Reads up to the partition's entry. Returns false if the answer has none. */
static bool enter_share_partition(struct reader *r)
{
    (void)wire_get_compact_string(r); /* message */
    (void)reader_i32(r);              /* lock duration */
    if (wire_get_compact_count(r) != 1) return false;
    (void)reader_bytes(r, 16); /* topic id */
    if (wire_get_compact_count(r) != 1) return false;
    (void)reader_i32(r); /* partition */
    return reader_ok(r);
}

/* Returns false if the servers have broken their promise. *error is the first error in the answer. */
static bool read_share_fetch(struct sharers *group, struct sharer *m, struct reader *r, int *error)
{
    *error = reader_i16(r);
    if (*error != 0) return true;
    if (!enter_share_partition(r)) return m->held_count == 0 || !load_fail("an answer says nothing of its acknowledgements");
    int fetch_error = reader_i16(r);
    (void)wire_get_compact_string(r); /* message */
    int ack_error = reader_i16(r);
    (void)wire_get_compact_string(r); /* message */
    (void)reader_i64(r);              /* leader and epoch */
    wire_skip_tags(r);
    if (reader_ok(r) && ack_error == 0 && !confirm_held_records(&group->receipts[m->partition], m)) return false;
    *error = fetch_error != 0 ? fetch_error : ack_error;
    m->held_count = 0;
    struct slice batches = wire_get_compact_string(r);
    return hold_acquired_records(group, m, batches, r);
}

/* ---- the loop ---- */

static void send_on_link(struct sharers *group, struct sharer_link *link)
{
    link->due_us = INT64_MAX;
    bool is_sent = (link->wire.fd >= 0 || connect_link(group, link)) &&
                   (is_leader_link(link) ? send_share_fetch(group, link->member) : send_share_beat(group, link->member));
    if (!is_sent) break_link(group, link);
}

static bool take_share_fetch(struct sharers *group, struct sharer *m, struct reader *r)
{
    int error = 0;
    if (!read_share_fetch(group, m, r, &error)) return false;
    if (error != 0)
        break_link(group, &m->leader);
    else
        send_on_link(group, &m->leader);
    return true;
}

static bool receive_on_link(struct sharers *group, struct sharer_link *link)
{
    struct buf *frame = NULL;
    if (wire_receive(&link->wire, &frame) != WIRE_ANSWERED) {
        break_link(group, link);
        return true;
    }
    struct reader r = reader_make(buf_slice(frame));
    (void)reader_i32(&r); /* correlation */
    wire_skip_tags(&r);
    (void)reader_i32(&r); /* throttle */
    bool ok = is_leader_link(link) ? take_share_fetch(group, link->member, &r) : take_share_beat(group, link->member, &r);
    buf_unref(frame);
    return ok;
}

static void send_if_due(struct sharers *group, struct sharer_link *link, int64_t now_us)
{
    if (link->due_us <= now_us) send_on_link(group, link);
    group->due_us = min_i64(group->due_us, link->due_us);
}

bool sharers_turn(struct sharers *group)
{
    struct epoll_event events[EVENTS_A_TURN];
    int64_t now_us = raw_now_us();
    if (group->due_us <= now_us) {
        group->due_us = INT64_MAX;
        for (struct sharer *m = group->members; m < group->members + group->count; m++) {
            send_if_due(group, &m->coordinator, now_us);
            send_if_due(group, &m->leader, now_us);
        }
    }
    int ready = epoll_wait(group->poller, events, EVENTS_A_TURN, TURN_MS);
    for (int i = 0; i < ready; i++)
        if (!receive_on_link(group, events[i].data.ptr)) return false;
    return true;
}

static bool have_sharers_settled(const struct sharers *group)
{
    int32_t *readers = mem_calloc((size_t)group->partitions, sizeof *readers);
    bool is_even = true;
    for (const struct sharer *m = group->members; is_even && m < group->members + group->count; m++)
        is_even = m->partition >= 0 && m->member_epoch == group->members->member_epoch &&
                  ++readers[m->partition] <= group->count / group->partitions;
    mem_free(readers);
    return is_even;
}

static int32_t count_shared_partitions(const struct sharers *group)
{
    char node[RAW_ADDRESS_MAX];
    struct raw_topic about = {0};
    int32_t partitions = sharers_find_node(group, node) && raw_describe(node, group->topic, &about) ? about.partitions : 0;
    raw_topic_deinit(&about);
    return partitions;
}

bool sharers_open(struct sharers *group)
{
    int64_t deadline_us = raw_now_us() + PATIENCE_US;
    group->partitions = count_shared_partitions(group);
    group->poller = epoll_create1(EPOLL_CLOEXEC);
    group->members = mem_calloc((size_t)group->count, sizeof *group->members);
    group->receipts = mem_calloc((size_t)group->partitions, sizeof *group->receipts);
    for (int32_t p = 0; p < group->partitions; p++) group->receipts[p].partition = p;
    for (int32_t i = 0; i < group->count; i++) {
        struct sharer *m = &group->members[i];
        *m = (struct sharer){.coordinator = {m, {.fd = -1}, 0}, .leader = {m, {.fd = -1}, INT64_MAX}, .partition = -1};
        (void)snprintf(m->id, sizeof m->id, "member-%015d", i);
    }
    if (group->partitions == 0 || group->count % group->partitions != 0)
        return !load_fail("the topic's partitions must divide the members");
    while (!have_sharers_settled(group))
        if (!sharers_turn(group) || raw_now_us() > deadline_us) return !load_fail("the share group does not settle");
    group->is_settled = true;
    for (int32_t i = 0; i < group->count; i++) send_on_link(group, &group->members[i].leader);
    return true;
}

static void skip_pending_answer(struct sharer_link *link)
{
    struct buf *frame = NULL;
    if (link->wire.fd >= 0 && link->due_us == INT64_MAX) (void)wire_receive(&link->wire, &frame);
    buf_unref(frame);
}

void sharers_close(struct sharers *group)
{
    for (struct sharer *m = group->members; m < group->members + group->count; m++) {
        wire_close(&m->leader.wire);
        skip_pending_answer(&m->coordinator);
        m->member_epoch = SHARER_LEAVES;
        if (m->coordinator.wire.fd >= 0 && send_share_beat(group, m)) m->coordinator.due_us = INT64_MAX;
    }
    for (struct sharer *m = group->members; m < group->members + group->count; m++) {
        skip_pending_answer(&m->coordinator);
        wire_close(&m->coordinator.wire);
    }
    for (int32_t p = 0; p < group->partitions; p++) receipts_deinit(&group->receipts[p]);
    (void)close(group->poller);
    mem_free(group->receipts);
    mem_free(group->members);
}
