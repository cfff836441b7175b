/* Clients of the consumer protocol, and eager and cooperative classic ones, share a group at random. They start, stop and crash; answers
 * are lost and heartbeats doubled; the log refuses, stalls and is cleaned; coordinators change.
 *
 * At all times no two clients read a partition (G-OWN), and no running client of the consumer protocol is fenced. When the faults have
 * ended, each partition with a subscriber is read. */
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/consumer_fixture.h"

#define CLIENTS    5
#define STEPS      1500
#define EPOCHS_MAX 1024

enum kind { STOPPED, MODERN, EAGER, COOPERATIVE };

struct client {
    enum kind kind;
    const char *id, *instance;
    char own_id[16];
    int32_t epoch;
    uint32_t topics, owned, allowed; /* it gives up what is not allowed some time later */
    bool by_regex, must_tell_all, must_ack, must_join;
    struct ask *ask;     /* without an answer yet */
    struct ask *joined;  /* its SyncGroup is due */
    struct beater older; /* a heartbeat of an earlier epoch */
};

static struct {
    struct fixture f;
    struct prng prng;
    struct client clients[CLIENTS];
    uint32_t client_count, started;
    const struct client *had[EPOCHS_MAX][32];
    bool is_calm;
    int64_t stalled_until_ms;
    size_t snapshot_start; /* 0: none runs */
} m;

static bool one_in(uint64_t n) { return prng_below(&m.prng, n) == 0; }
static bool fault(uint64_t n) { return !m.is_calm && one_in(n); }

static uint32_t partitions_in(uint32_t topics)
{
    return (topics & T0 ? (1u << world.topics[0].partitions) - 1 : 0) | (topics & T1 ? ((1u << world.topics[1].partitions) - 1) << 16 : 0);
}

static void take(struct client *c, uint32_t mask)
{
    for (const struct client *other = m.clients; other < m.clients + CLIENTS; other++)
        if (other != c && (other->owned & mask)) ck_abort_msg("%s is given %x, and %s has %x", c->id, mask, other->id, other->owned);
    c->allowed = mask;
    c->owned |= mask;
}

static bool is_passing(int16_t error) { return error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE; }

/* ---- the consumer protocol ---- */

static void modern_send(struct client *c)
{
    static const char *const regexes[] = {[T0] = "t0", [T1] = ".1", [T0 | T1] = "t.*"};
    struct beater b = {.member = c->id, .instance = c->instance, .epoch = c->epoch};
    if (c->older.epoch > 0 && fault(5)) beat(&m.f, c->older);
    if (c->epoch > 0 && fault(10)) beat(&m.f, b);
    if (c->owned != c->allowed && !fault(2)) {
        c->owned = c->allowed;
        c->must_ack = true;
    }
    b.owned = c->owned;
    b.says_owned = c->must_ack;
    b.is_full = c->must_tell_all;
    if (b.is_full) {
        b.topics = c->by_regex ? 0 : c->topics;
        b.regex = c->by_regex ? regexes[c->topics] : "";
    }
    c->must_ack = c->must_tell_all = false;
    if (fault(10)) beat(&m.f, b);
    c->ask = beat(&m.f, b);
}

static void modern_receive(struct client *c, const struct ask *ask)
{
    const struct consumer_group_heartbeat_response *answer = answer_of(ask);
    if (answer->error_code) {
        ck_assert_msg(is_passing(answer->error_code) || (answer->error_code == KAFKA_UNRELEASED_INSTANCE_ID && c->epoch == 0),
                      "%s gets error %d", c->id, answer->error_code);
        c->must_tell_all = true;
        return;
    }
    ASSERT(answer->member_epoch >= c->epoch && answer->member_epoch < EPOCHS_MAX);
    if (answer->member_epoch > c->epoch) c->older = (struct beater){.member = c->id, .epoch = c->epoch, OWNS(c->owned)};
    c->epoch = answer->member_epoch;
    c->must_ack = told(ask) != NOT_TOLD;
    if (c->must_ack) take(c, told(ask));
    for (uint32_t p = 0; p < 32; p++) {
        if (!(c->owned >> p & 1)) continue;
        ASSERT(!m.had[c->epoch][p] || m.had[c->epoch][p] == c);
        m.had[c->epoch][p] = c;
    }
}

/* ---- the classic protocol ---- */

/* Deals the partitions out, but holds back those that another member still has. */
static const uint32_t *assign_as_leader(struct ask *joined)
{
    const struct join_group_response *answer = &joined->request.out.join;
    struct arena *arena = &joined->request.arena;
    uint32_t count = (uint32_t)answer->members_count, *masks = arena_calloc(arena, count, sizeof *masks);
    for (uint32_t p = 0; count && p < 32; p++) masks[p % count] |= partitions_in(T0 | T1) & 1u << p;
    for (uint32_t i = 0; i < count; i++) {
        struct consumer_protocol_subscription s;
        unembed(arena, KMSG_CONSUMER_PROTOCOL_SUBSCRIPTION, answer->members[i].metadata, &s);
        for (uint32_t k = 0; k < count; k++)
            for (uint32_t t = 0; t < 2 && k != i; t++)
                masks[k] &= ~mask_of(t, s.owned_partitions[t].partitions, s.owned_partitions[t].partitions_count);
    }
    return masks;
}

static void classic_send(struct client *c)
{
    if (c->joined)
        c->ask = sync_after(&m.f, c->joined, assign_as_leader(c->joined));
    else if (c->must_join) {
        c->owned = c->allowed = c->kind == EAGER ? 0 : c->allowed;
        c->ask = join_owning(&m.f, (struct joiner){.version = 5, .member = c->id, .instance = c->instance, .session_ms = 20000}, c->owned);
    } else {
        c->ask = new_ask(&m.f, GROUP_HEARTBEAT, 4, "g");
        c->ask->heartbeat = (struct heartbeat_request){.generation_id = c->epoch, .member_id = T(c->id)};
        c->ask->request.in.heartbeat = &c->ask->heartbeat;
        send(&m.f, c->ask);
    }
    c->joined = NULL;
}

static void classic_receive(struct client *c, struct ask *ask)
{
    const struct group_request *r = &ask->request;
    enum kafka_error error = r->type == GROUP_JOIN   ? r->out.join.error_code
                             : r->type == GROUP_SYNC ? r->out.sync.error_code
                                                     : r->out.heartbeat.error_code;
    if (is_passing(error)) return;
    c->must_join |= error != KAFKA_NONE;
    if (error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_FENCED_INSTANCE_ID || error == KAFKA_ILLEGAL_GENERATION) {
        c->owned = c->allowed = 0;
        if (error != KAFKA_ILLEGAL_GENERATION) c->id = "";
    } else if (r->type == GROUP_JOIN && (!error || error == KAFKA_MEMBER_ID_REQUIRED)) {
        c->id = member_of(ask);
        c->epoch = generation_of(ask);
        c->joined = error ? NULL : ask;
    } else if (r->type == GROUP_SYNC && !error) {
        take(c, synced(ask));
        c->must_join = c->owned != c->allowed;
    } else
        ASSERT(!error || error == KAFKA_REBALANCE_IN_PROGRESS);
}

/* ---- what happens ---- */

static void subscribe(struct client *c)
{
    c->topics = c->kind == MODERN ? (uint32_t)prng_range(&m.prng, T0, T0 | T1) : T0 | T1;
    c->by_regex = one_in(3);
    c->must_tell_all = true;
}

/* The first client is static. It is never cooperative: a classic group does not finish a rebalance for a process that was replaced. */
static void start(struct client *c)
{
    bool is_static = c == m.clients;
    *c = (struct client){.kind = (enum kind)prng_range(&m.prng, MODERN, is_static ? EAGER : COOPERATIVE),
                         .instance = is_static ? "one" : NULL,
                         .must_join = true};
    (void)snprintf(c->own_id, sizeof c->own_id, "m%u", m.started++);
    c->id = c->kind == MODERN ? c->own_id : "";
    subscribe(c);
}

static void stop(struct client *c, bool says_so)
{
    if (says_so && c->kind == MODERN)
        beat(&m.f, (struct beater){.member = c->id, .instance = c->instance, .epoch = c->instance ? -2 : -1});
    else if (says_so && !c->instance) {
        struct ask *ask = new_ask(&m.f, GROUP_LEAVE, 1, "g");
        ask->leave.member_id = T(c->id);
        ask->request.in.leave = &ask->leave;
        send(&m.f, ask);
    }
    *c = (struct client){0};
}

/* Topics grow only while a member of the consumer protocol is there, because the classic clients here do not watch them. */
static void change_something(struct client *c)
{
    uint32_t topic = one_in(2);
    if (fault(25)) subscribe(c);
    if (fault(40) && world.topics[topic].partitions < 15) set_topic(topic, world.topics[topic].partitions + 1);
    if (fault(40)) commit(&m.f, (struct committer){.member = c->id, .is_member = true, .generation = c->epoch, .topic = "t0"});
}

static void run_client(struct client *c)
{
    struct ask *ask = c->ask;
    if (c->kind == MODERN && c->epoch > 0) change_something(c);
    if (c->kind == STOPPED) {
        if (fault(10)) start(c);
    } else if (fault(50))
        stop(c, !one_in(8));
    else if (!ask)
        (c->kind == MODERN ? modern_send : classic_send)(c);
    else if (ask->is_done) {
        c->ask = NULL;
        if (fault(15))
            c->must_tell_all = true; /* the answer is lost */
        else if (c->kind == MODERN)
            modern_receive(c, ask);
        else
            classic_receive(c, ask);
    }
}

static void run_log(void)
{
    struct fixture *f = &m.f;
    if (fault(1500) && m.stalled_until_ms == 0) m.stalled_until_ms = f->now_ms + 6000;
    if (f->flight_count > 0 && fault(30)) refuse_one(f, KAFKA_NOT_ENOUGH_REPLICAS);
    if (f->flight_count > 0 && f->now_ms >= m.stalled_until_ms && !fault(2)) commit_one(f);
    if (m.snapshot_start && f->shard.snapshot.state != GROUP_SNAPSHOT_RUNNING) {
        if (f->shard.snapshot.state == GROUP_SNAPSHOT_DONE) clean_log(f, m.snapshot_start);
        m.snapshot_start = 0;
    }
    if (fault(150) && group_shard_can_snapshot(&f->shard)) {
        m.snapshot_start = f->log_count;
        step(f, (struct group_event){.type = GROUP_EVENT_SNAPSHOT});
    }
    if (fault(200) && !m.snapshot_start) clean_log(f, 0);
    if (fault(250)) fail_over(f);
    if (fault(100) && f->flight_count == 0) check_consumer_replay(f);
}

static void check_all_is_read(void)
{
    uint32_t wanted = 0, read = 0, running = 0;
    for (const struct client *c = m.clients; c < m.clients + CLIENTS; c++) {
        ck_assert_uint_eq(c->owned & ~partitions_in(c->topics), 0);
        wanted |= partitions_in(c->topics);
        read |= c->owned;
        running += c->kind != STOPPED;
    }
    ck_assert_uint_eq(read, wanted);
    const struct group *group = find_group(&m.f, "g");
    ck_assert_uint_eq(group ? group_size(group) : 0, running);
    if (group && running)
        ck_assert(group->consumer ? consumer_group_state(group->consumer) == CONSUMER_GROUP_STABLE : group->state == GROUP_STABLE);
}

START_TEST(no_partition_has_two_readers_and_each_gets_one)
{
    memset(&m, 0, sizeof m);
    prng_init(&m.prng, (uint64_t)_i);
    fixture_init(&m.f);
    world_init(&m.f.config);
    world.settings[CONSUMER_SESSION_TIMEOUT_MS] = 20000;
    world.settings[CONSUMER_ASSIGNMENT_INTERVAL_MS] = one_in(2) ? 1000 : 0;
    m.f.config.assignor_count = assignor_list(T(one_in(2) ? "range" : "uniform"), m.f.config.assignors);
    m.f.config.may_downgrade = !one_in(5);
    m.f.config.group_initial_rebalance_delay_ms = 300;
    m.f.is_auto = false;
    m.client_count = (uint32_t)prng_range(&m.prng, 2, CLIENTS);
    set_topic(0, 6);
    set_topic(1, one_in(2) ? 0 : 3);
    for (int i = 0; i < STEPS + 700; i++) {
        m.is_calm = i >= STEPS;
        run_client(&m.clients[m.is_calm ? (uint32_t)i % m.client_count : prng_below(&m.prng, m.client_count)]);
        run_log();
        pass_ms(&m.f, m.is_calm ? 150 : 50);
    }
    check_all_is_read();
    check_consumer_replay(&m.f);
    fixture_deinit(&m.f);
}
END_TEST

/* SEEDS=N runs more of them. */
int main(void)
{
    const char *seeds = getenv("SEEDS");
    const struct test tests[] = {TEST_LOOP(no_partition_has_two_readers_and_each_gets_one, 0, seeds ? (int)strtol(seeds, NULL, 10) : 100)};
    return check_main("consumer_model", tests, COUNT_OF(tests), NULL, NULL);
}
