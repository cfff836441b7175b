/* Rebalances of the consumer protocol (KIP-848): ConsumerGroupHeartbeat v1, one connection for each member. The members send heartbeats
 * in sweeps without a pause, so that the time is the coordinator's work and not the heartbeat interval. */
#include "common/mem.h"
#include "tests/bench/load.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/process.h"
#include "tests/bench/raw.h"

#include <stdio.h>

#define GROUP "consumer-protocol"
enum { API_CONSUMER_GROUP_HEARTBEAT = 68, EPOCH_JOIN = 0, EPOCH_LEAVE = -1, REBALANCE_MS = 60000, ROUNDS = 3, NOBODY = 0 };

struct swept_member {
    struct wire wire;
    int32_t epoch, owned;
    struct writer assignment; /* as it came, until the next heartbeat confirms it */
};
struct swept_group {
    const char *topic;
    struct swept_member *members;
    int32_t count, partitions;
    int32_t *owners; /* by partition: the member's index + 1, or NOBODY */
};

static bool send_consumer_beat(struct swept_group *g, int32_t index)
{
    struct swept_member *m = &g->members[index];
    struct writer body;
    char id[32];
    bool joins = m->epoch == EPOCH_JOIN;
    (void)snprintf(id, sizeof id, "member-%015d", index);
    writer_init(&body, 128);
    wire_put_compact_string(&body, GROUP);
    wire_put_compact_string(&body, id);
    writer_i32(&body, m->epoch);
    writer_u16(&body, 0); /* no instance, no rack */
    writer_i32(&body, joins ? REBALANCE_MS : -1);
    writer_uvarint(&body, joins ? 2 : 0); /* one topic, or unchanged */
    if (joins) wire_put_compact_string(&body, g->topic);
    writer_u16(&body, 0); /* no regex, the default assignor */
    if (writer_size(&m->assignment) > 0)
        writer_bytes(&body, writer_slice(&m->assignment));
    else
        writer_uvarint(&body, joins ? 1 : 0); /* no partitions, or unchanged */
    writer_u8(&body, 0);                      /* tags */
    bool is_sent = wire_send_request(&m->wire, API_CONSUMER_GROUP_HEARTBEAT, 1, true, writer_slice(&body));
    writer_deinit(&body);
    writer_deinit(&m->assignment);
    writer_init(&m->assignment, 32);
    return is_sent;
}

static void disown_partitions(struct swept_group *g, int32_t index)
{
    for (int32_t p = 0; g->members[index].owned > 0; p++) {
        if (g->owners[p] != index + 1) continue;
        g->owners[p] = NOBODY;
        g->members[index].owned--;
    }
}

/* Returns false if a partition still has another owner. */
static bool own_partitions(struct swept_group *g, int32_t index, struct reader *r)
{
    struct reader start = *r;
    disown_partitions(g, index);
    for (uint32_t topics = wire_get_compact_count(r); topics > 0 && reader_ok(r); topics--) {
        (void)reader_bytes(r, 16); /* topic id */
        for (uint32_t n = wire_get_compact_count(r); n > 0; n--) {
            int32_t p = reader_i32(r);
            if (p < 0 || p >= g->partitions || g->owners[p] != NOBODY) {
                (void)fprintf(stderr, "load: member %d was given partition %d, which is not free\n", index, p);
                return false;
            }
            g->owners[p] = index + 1;
            g->members[index].owned++;
        }
        wire_skip_tags(r);
    }
    writer_bytes(&g->members[index].assignment, reader_bytes(&start, start.left - r->left));
    return true;
}

static bool read_consumer_beat(struct swept_group *g, int32_t index, struct reader *r)
{
    struct swept_member *m = &g->members[index];
    (void)reader_i32(r); /* correlation */
    wire_skip_tags(r);
    (void)reader_i32(r); /* throttle */
    int error = reader_i16(r);
    if (m->epoch == EPOCH_JOIN && raw_is_coming_up(error)) return true;
    if (error != 0) {
        (void)fprintf(stderr, "load: the heartbeat of member %d got error %d\n", index, error);
        return false;
    }
    (void)wire_get_compact_string(r); /* message */
    (void)wire_get_compact_string(r); /* member */
    m->epoch = reader_i32(r);
    (void)reader_i32(r); /* interval */
    return (reader_i8(r) < 0 || own_partitions(g, index, r)) && reader_ok(r);
}

/* One heartbeat of each member from `first` to before `end`. */
static bool sweep_members(struct swept_group *g, int32_t first, int32_t end)
{
    bool ok = true;
    for (int32_t i = first; ok && i < end; i++) ok = send_consumer_beat(g, i);
    for (int32_t i = first; ok && i < end; i++) {
        struct buf *frame = NULL;
        if (wire_receive(&g->members[i].wire, &frame) != WIRE_ANSWERED) return false;
        struct reader r = reader_make(buf_slice(frame));
        ok = read_consumer_beat(g, i, &r);
        buf_unref(frame);
    }
    return ok;
}

static bool have_members_settled(const struct swept_group *g, int32_t first)
{
    int32_t owned = 0;
    for (int32_t i = first; i < g->count; i++) {
        const struct swept_member *m = &g->members[i];
        if (m->epoch != g->members[first].epoch || m->owned == 0 || writer_size(&m->assignment) > 0) return false;
        owned += m->owned;
    }
    return owned == g->partitions;
}

/* Sweeps the members from `first` on. Those that are outside the group join it. */
static bool sweep_until_settled(struct swept_group *g, int32_t first)
{
    int64_t deadline_us = raw_now_us() + PATIENCE_US;
    while (!have_members_settled(g, first))
        if (raw_now_us() > deadline_us || !sweep_members(g, first, g->count)) return false;
    return true;
}

static bool withdraw_members(struct swept_group *g, int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        disown_partitions(g, i);
        g->members[i].epoch = EPOCH_LEAVE;
    }
    bool ok = sweep_members(g, 0, count);
    for (int32_t i = 0; i < count; i++) g->members[i].epoch = EPOCH_JOIN;
    return ok;
}

/* In each round so many members leave a settled group, and their return is timed. */
static bool time_joins(struct swept_group *g, int32_t joining, char **pids, int pid_count)
{
    int64_t us[ROUNDS];
    double cpu_ms = 0;
    for (int i = 0; i < ROUNDS; i++) {
        if (!withdraw_members(g, joining) || (joining < g->count && !sweep_until_settled(g, joining))) return false;
        cpu_ms -= process_cpu_ms(pids, pid_count);
        int64_t began_us = raw_now_us();
        if (!sweep_until_settled(g, 0)) return false;
        us[i] = raw_now_us() - began_us;
        cpu_ms += process_cpu_ms(pids, pid_count);
    }
    sort_i64(us, ROUNDS);
    int64_t median_us = us[ROUNDS / 2];
    (void)printf("%.1f %.1f\n", (double)median_us / 1000, cpu_ms / (double)ROUNDS);
    return true;
}

int load_consumers(char **arguments, int count)
{
    struct raw_topic about;
    char coordinator[RAW_ADDRESS_MAX];
    bool ok = raw_describe(arguments[0], arguments[1], &about) && about.partitions > 0;
    struct swept_group g = {.topic = arguments[1], .partitions = about.partitions};
    raw_topic_deinit(&about);
    if (!ok || !raw_await_coordinator(arguments[0], RAW_GROUP, GROUP, coordinator)) return load_fail("no topic, or no coordinator");
    g.members = mem_calloc((size_t)g.partitions, sizeof *g.members);
    g.owners = mem_calloc((size_t)g.partitions, sizeof *g.owners);
    for (; ok && g.count < g.partitions; g.count++) {
        writer_init(&g.members[g.count].assignment, 32);
        ok = raw_open_and_greet(&g.members[g.count].wire, coordinator);
        g.members[g.count].wire.timeout_ms = PATIENCE_US / 1000;
    }
    ok = ok && sweep_until_settled(&g, 0) && time_joins(&g, g.count, arguments + 2, count - 2) &&
         time_joins(&g, 1, arguments + 2, count - 2);
    ok = ok && withdraw_members(&g, g.count);
    for (int32_t i = 0; i < g.count; i++) {
        wire_close(&g.members[i].wire);
        writer_deinit(&g.members[i].assignment);
    }
    mem_free(g.members);
    mem_free(g.owners);
    return ok ? 0 : load_fail("the group does not settle");
}
