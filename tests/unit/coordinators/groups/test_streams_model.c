/* The threads of three processes share a streams group at random. They start, stop and crash; answers are lost and heartbeats doubled;
 * topics and settings change; the log refuses and is cleaned; coordinators change.
 *
 * At all times no task is active in two threads, no process has a task twice (G-OWN), and no running thread is fenced. When the faults have
 * ended, each task is active, and each stateful one has its standbys. */
#include "tests/support/suite.h"
#include "tests/unit/coordinators/groups/streams_fixture.h"

#define THREADS  6
#define STEPS    1500
#define TOPOLOGY "s0 w1;r1=5 c2"
#define STATEFUL 0x1f00u

struct thread {
    bool is_running, must_tell;
    char id[16];
    int32_t epoch;
    uint32_t owned, allowed; /* it gives up what is not allowed some time later */
    struct ask *ask;         /* without an answer yet */
    struct streamer older;   /* a heartbeat of an earlier epoch */
};

static struct {
    struct fixture f;
    struct prng prng;
    struct thread threads[THREADS];
    uint32_t started;
    bool is_calm;
    size_t snapshot_start; /* 0: none runs */
} m;

static bool mishap(uint64_t n) { return !m.is_calm && prng_below(&m.prng, n) == 0; }
static size_t process_number(const struct thread *thread) { return (size_t)(thread - m.threads) / 2; }
static uint32_t in_any_role(uint32_t mask) { return (mask | mask >> 16) & 0xffff; }

static void take_tasks(struct thread *thread, uint32_t mask)
{
    ck_assert_uint_eq(mask & mask >> 16, 0);
    for (const struct thread *other = m.threads; other < m.threads + THREADS; other++) {
        uint32_t shared =
            process_number(other) == process_number(thread) ? in_any_role(other->owned) & in_any_role(mask) : other->owned & mask & 0xffff;
        if (other != thread && shared) ck_abort_msg("%s is given %x, and %s has %x", thread->id, mask, other->id, other->owned);
    }
    thread->allowed = mask;
    thread->owned |= mask;
}

static void thread_sends(struct thread *thread)
{
    static const char *const processes[] = {"p", "q", "r"};
    const char *process = processes[process_number(thread)];
    struct streamer s = {.member = thread->id, .process = process, .host = process, .topology = TOPOLOGY, .epoch = thread->epoch};
    if (thread->older.epoch > 0 && mishap(5)) pulse(&m.f, thread->older);
    if (thread->owned != thread->allowed && !mishap(2)) {
        thread->owned = thread->allowed;
        thread->must_tell = true;
    }
    s.owned = thread->owned;
    s.says_owned = thread->must_tell;
    thread->must_tell = false;
    if (s.says_owned && mishap(10)) pulse(&m.f, s);
    thread->ask = pulse(&m.f, s);
}

static void thread_receives(struct thread *thread, const struct ask *ask)
{
    const struct streams_group_heartbeat_response *reply = reply_of(ask);
    thread->must_tell = true;
    if (mishap(15) || reply->error_code == KAFKA_NOT_COORDINATOR || reply->error_code == KAFKA_COORDINATOR_NOT_AVAILABLE) return;
    ck_assert_msg(reply->error_code == KAFKA_NONE, "%s gets: %.*s", thread->id, SLICE_ARG(reply->error_message));
    ck_assert_int_ge(reply->member_epoch, thread->epoch);
    if (reply->member_epoch > thread->epoch)
        thread->older = (struct streamer){.member = thread->id, .epoch = thread->epoch, OWNS(thread->owned)};
    thread->epoch = reply->member_epoch;
    thread->must_tell = tasks_told(ask) != NOT_TOLD;
    if (thread->must_tell) take_tasks(thread, tasks_told(ask));
    for (int32_t i = 0; i < ask->request.missing.topics_count; i++) set_topic(ask->request.missing.topics[i].name.p[1] & 15u, 5);
}

static void run_thread(struct thread *thread)
{
    struct ask *ask = thread->ask;
    if (!thread->is_running) {
        thread->is_running = mishap(10);
        (void)snprintf(thread->id, sizeof thread->id, "m%u", m.started++);
    } else if (mishap(50)) {
        if (!mishap(8)) pulse(&m.f, (struct streamer){.member = thread->id, .epoch = -1});
        *thread = (struct thread){0};
    } else if (!ask)
        thread_sends(thread);
    else if (ask->is_done) {
        thread->ask = NULL;
        thread_receives(thread, ask);
    }
}

static void run_surroundings(void)
{
    struct fixture *f = &m.f;
    if (mishap(300) && world.topics[0].partitions < 8) set_topic(0, world.topics[0].partitions + 1);
    if (mishap(600)) set_topic(2, 0);
    if (mishap(200)) world.settings[STREAMS_NUM_STANDBY_REPLICAS] = (int32_t)prng_range(&m.prng, 0, 2);
    if (f->flight_count > 0 && mishap(30)) refuse_one(f, KAFKA_NOT_ENOUGH_REPLICAS);
    if (f->flight_count > 0 && !mishap(2)) commit_one(f);
    if (m.snapshot_start && f->shard.snapshot.state != GROUP_SNAPSHOT_RUNNING) {
        if (f->shard.snapshot.state == GROUP_SNAPSHOT_DONE) clean_log(f, m.snapshot_start);
        m.snapshot_start = 0;
    }
    if (mishap(150) && group_shard_can_snapshot(&f->shard)) {
        m.snapshot_start = f->log_count;
        step(f, (struct group_event){.type = GROUP_EVENT_SNAPSHOT});
    }
    if (mishap(200) && !m.snapshot_start) clean_log(f, 0);
    if (mishap(250)) fail_over(f);
    if (mishap(100) && f->flight_count == 0) check_consumer_replay(f);
}

static void check_all_tasks_run(void)
{
    uint32_t active = 0, processes = 0;
    int standbys = 0;
    for (const struct thread *thread = m.threads; thread < m.threads + THREADS; thread++) {
        active |= thread->owned & 0xffff;
        standbys += __builtin_popcount(thread->owned >> 16);
        processes |= (uint32_t)thread->is_running << process_number(thread);
    }
    if (!processes) return;
    int others = __builtin_popcount(processes) - 1, wanted = world.settings[STREAMS_NUM_STANDBY_REPLICAS];
    ck_assert_uint_eq(active, STATEFUL | ((1u << world.topics[0].partitions) - 1));
    ck_assert_int_eq(standbys, (wanted < others ? wanted : others) * (int64_t)__builtin_popcount(STATEFUL));
    ck_assert_int_eq(consumer_group_state(consumer_of(&m.f)), CONSUMER_GROUP_STABLE);
}

START_TEST(g_own_no_task_has_two_owners_and_each_gets_one)
{
    memset(&m, 0, sizeof m);
    prng_init(&m.prng, (uint64_t)_i);
    fixture_init(&m.f);
    world_init(&m.f.config);
    world.settings[CONSUMER_SESSION_TIMEOUT_MS] = 20000;
    world.settings[CONSUMER_ASSIGNMENT_INTERVAL_MS] = mishap(2) ? 1000 : 0;
    world.settings[STREAMS_INITIAL_REBALANCE_DELAY_MS] = mishap(2) ? 3000 : 0;
    world.settings[STREAMS_NUM_STANDBY_REPLICAS] = 1;
    m.f.is_auto = false;
    set_topic(0, 3);
    for (int i = 0; i < STEPS + 500; i++) {
        m.is_calm = i >= STEPS;
        run_thread(&m.threads[m.is_calm ? (uint32_t)i % THREADS : prng_below(&m.prng, THREADS)]);
        run_surroundings();
        pass_ms(&m.f, m.is_calm ? 150 : 50);
    }
    check_all_tasks_run();
    check_consumer_replay(&m.f);
    fixture_deinit(&m.f);
}
END_TEST

/* SEEDS=N runs more of them. */
int main(void)
{
    const char *seeds = getenv("SEEDS");
    const struct test tests[] = {TEST_LOOP(g_own_no_task_has_two_owners_and_each_gets_one, 0, seeds ? (int)strtol(seeds, NULL, 10) : 50)};
    return check_main("streams_model", tests, COUNT_OF(tests), NULL, NULL);
}
