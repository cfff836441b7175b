/* Transactions: their latency, their rate, and reading what they wrote. */
#include "common/mem.h"
#include "tests/bench/load.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/process.h"
#include "tests/bench/transactor.h"

#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

enum { PRODUCERS_MAX = 64, PRODUCERS = 16, PAUSE_US = 5000, SMALL_RECORD = 100, FILL_RECORDS = 64, FILL_RECORD = 1010, ABORT_EVERY = 10 };
enum { API_FETCH = 1, FETCH_VERSION = 11, FETCH_BYTES = 1 << 20 };

struct txn_worker {
    struct transactor producer;
    pthread_t thread;
    int64_t until; /* a time or a number of transactions, as the thread's function says */
    int64_t ended;
    bool ok;
};
struct txn_team {
    struct txn_worker *workers;
    int count;
};

static bool team_open(struct txn_team *team, const char *address, const char *topic, int64_t producers)
{
    struct raw_topic about;
    bool ok = raw_describe(address, topic, &about) && about.partitions > 0;
    team->workers = mem_calloc((size_t)producers, sizeof *team->workers);
    for (team->count = 0; ok && team->count < producers; team->count++) {
        char id[TRANSACTOR_ID_MAX];
        struct txn_worker *worker = &team->workers[team->count];
        *worker = (struct txn_worker){.ok = true};
        (void)snprintf(id, sizeof id, "%s-%d", topic, team->count);
        ok = transactor_open(&worker->producer, address, id, topic, team->count % about.partitions);
    }
    raw_topic_deinit(&about);
    return ok;
}

/* Returns the command's exit status. */
static int team_close(struct txn_team *team, bool ok)
{
    for (int i = 0; i < team->count; i++) transactor_close(&team->workers[i].producer);
    mem_free(team->workers);
    return ok ? 0 : load_fail("no leader, no coordinator, or a transaction failed");
}

static bool team_run(struct txn_team *team, void *(*work)(void *), int64_t until)
{
    int started = 0;
    for (; started < team->count; started++) {
        struct txn_worker *worker = &team->workers[started];
        worker->until = until;
        if (pthread_create(&worker->thread, NULL, work, worker) != 0) break;
    }
    bool ok = started == team->count;
    for (int i = 0; i < started; i++) ok = pthread_join(team->workers[i].thread, NULL) == 0 && team->workers[i].ok && ok;
    return ok;
}

/* ---- reading ---- */

struct txn_reading {
    const char *topic;
    int32_t partition;
    enum raw_isolation isolation;
    int64_t offset, end;
    size_t bytes;
};

/* Fetches until the record at `offset` has come. */
static bool fetch_onward(struct wire *w, struct txn_reading *at)
{
    struct writer body;
    struct reader r;
    int64_t wanted = at->offset, deadline_us = raw_now_us() + PATIENCE_US;
    bool ok = true;
    writer_init(&body, 128);
    raw_put_fetch(&body, FETCH_VERSION, at->topic, at->partition, wanted, FETCH_BYTES);
    raw_set_isolation(&body, at->isolation);
    while (ok && at->offset == wanted) {
        struct buf *frame = wire_call(w, API_FETCH, FETCH_VERSION, false, writer_slice(&body), &r);
        ok = frame && load_read_fetched(&r, FETCH_VERSION, &at->offset, &at->end, &at->bytes) && raw_now_us() < deadline_us;
        buf_unref(frame);
    }
    writer_deinit(&body);
    return ok;
}

int load_txn_read(char **arguments, int count)
{
    struct wire w;
    bool is_committed = strcmp(arguments[2], "committed") == 0;
    if (!is_committed && strcmp(arguments[2], "uncommitted") != 0) return load_fail("the isolation is committed or uncommitted");
    struct txn_reading at = {.topic = arguments[1], .isolation = is_committed ? RAW_COMMITTED : RAW_UNCOMMITTED};
    bool ok = raw_open_leader(arguments[0], at.topic, 0, &w);
    double cpu_ms = process_cpu_ms(arguments + 4, count - 4);
    int64_t began_us = raw_now_us(), until_us = began_us + load_number(arguments[3]) * 1000000;
    do {
        ok = ok && fetch_onward(&w, &at);
        if (at.offset >= at.end) at.offset = 0;
    } while (ok && (at.offset > 0 || raw_now_us() < until_us));
    double megabytes = (double)at.bytes / 1e6, seconds = (double)(raw_now_us() - began_us) / 1e6;
    wire_close(&w);
    if (!ok) return load_fail("cannot fetch");
    (void)printf("%.1f %.1f\n", megabytes / seconds, (process_cpu_ms(arguments + 4, count - 4) - cpu_ms) * 1000 / megabytes);
    return 0;
}

/* ---- latency ---- */

enum { SPAN_END, SPAN_WHOLE, SPAN_VISIBLE, SPANS };

static bool time_transaction(struct transactor *t, int64_t *us[SPANS], size_t sample)
{
    int64_t began_us = raw_now_us();
    if (!transactor_produce(t, 1, SMALL_RECORD) || !transactor_send_offset(t)) return false;
    int64_t ending_us = raw_now_us();
    if (!transactor_end(t, true)) return false;
    int64_t ended_us = raw_now_us();
    struct txn_reading at = {.topic = t->topic, .partition = t->partition, .isolation = RAW_COMMITTED, .offset = t->offset};
    if (!fetch_onward(&t->leader, &at)) return false;
    us[SPAN_END][sample] = ended_us - ending_us;
    us[SPAN_WHOLE][sample] = ended_us - began_us;
    us[SPAN_VISIBLE][sample] = raw_now_us() - ending_us;
    return true;
}

/* The producers take turns, so that the result does not depend on which nodes serve one of them. */
int load_txn_latency(char **arguments, int)
{
    struct txn_team team;
    int64_t *us[SPANS], duration_us = load_number(arguments[2]) * 1000000;
    size_t samples = 0;
    if (duration_us <= 0) return load_fail("at least one second");
    size_t most = (size_t)(duration_us / PAUSE_US);
    for (int i = 0; i < SPANS; i++) us[i] = mem_calloc(most, sizeof *us[i]);
    bool ok = team_open(&team, arguments[0], arguments[1], PRODUCERS);
    for (int64_t until_us = raw_now_us() + duration_us; ok && samples < most && raw_now_us() < until_us; samples++) {
        ok = time_transaction(&team.workers[samples % PRODUCERS].producer, us, samples);
        (void)usleep(PAUSE_US);
    }
    for (int i = 0; i < SPANS; i++) {
        if (ok) print_percentiles(us[i], samples);
        mem_free(us[i]);
    }
    return team_close(&team, ok);
}

/* ---- all producers at once ---- */

static void *commit_until_time(void *context)
{
    struct txn_worker *worker = context;
    struct transactor *t = &worker->producer;
    for (; worker->ok && raw_now_us() < worker->until; worker->ended++)
        worker->ok = transactor_produce(t, 1, SMALL_RECORD) && transactor_send_offset(t) && transactor_end(t, true);
    return NULL;
}

int load_txn_rate(char **arguments, int count)
{
    struct txn_team team;
    int64_t producers = load_number(arguments[2]);
    if (producers < 1 || producers > PRODUCERS_MAX) return load_fail("1 to 64 producers");
    bool ok = team_open(&team, arguments[0], arguments[1], producers);
    double cpu_ms = process_cpu_ms(arguments + 4, count - 4), commits = 0;
    int64_t began_us = raw_now_us();
    ok = ok && team_run(&team, commit_until_time, began_us + load_number(arguments[3]) * 1000000);
    cpu_ms = process_cpu_ms(arguments + 4, count - 4) - cpu_ms;
    for (int i = 0; i < team.count; i++) commits += (double)team.workers[i].ended;
    if (ok) (void)printf("%.1f %.0f\n", commits * 1e6 / (double)(raw_now_us() - began_us), cpu_ms * 1000 / commits);
    return team_close(&team, ok);
}

static void *fill_until_count(void *context)
{
    struct txn_worker *worker = context;
    struct transactor *t = &worker->producer;
    for (; worker->ok && worker->ended < worker->until; worker->ended++)
        worker->ok = transactor_produce(t, FILL_RECORDS, FILL_RECORD) && transactor_end(t, worker->ended % ABORT_EVERY != 0);
    return NULL;
}

int load_txn_fill(char **arguments, int)
{
    struct txn_team team;
    int64_t each = load_number(arguments[2]) * 1000000 / FILL_RECORDS / FILL_RECORD / PRODUCERS;
    bool ok = team_open(&team, arguments[0], arguments[1], PRODUCERS) && team_run(&team, fill_until_count, each);
    return team_close(&team, ok);
}
