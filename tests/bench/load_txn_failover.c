/* Kills a transaction coordinator that has many ids, and waits until its successors commit. */
#include "tests/bench/load.h"
#include "tests/bench/transactor.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#define ID_PREFIX "failover-"
enum { API_LIST_TRANSACTIONS = 66, STATE_PARTITIONS_MAX = 50, REGISTERING_THREADS = 64 };

struct txn_failover {
    struct raw_topic state; /* __transaction_state before the kill */
    const char *victim, *survivor;
    int numbers; /* the ids are those of the victim with a number below this */
    atomic_int next_number;
    atomic_bool is_refused;
    /* One producer with an open transaction for each partition of `state` that the victim leads. */
    struct transactor probes[STATE_PARTITIONS_MAX];
    int probe_count;
};

/* Kafka's rule, with Java's String.hashCode(). */
static int32_t state_partition_of_id(const char *id, int32_t partitions)
{
    uint32_t hash = 0;
    for (; *id; id++) hash = hash * 31 + (uint8_t)*id;
    if (hash > INT32_MAX) hash = (0u - hash) & INT32_MAX;
    return (int32_t)hash % partitions;
}

static bool locate_victim(struct txn_failover *f, const char *address, int64_t node)
{
    if (!raw_describe(address, "__transaction_state", &f->state) || f->state.partitions > STATE_PARTITIONS_MAX) return false;
    for (int32_t p = 0; p < f->state.partitions; p++) {
        if (f->state.leaders[p] == node)
            f->victim = raw_leader_address(&f->state, p);
        else
            f->survivor = raw_leader_address(&f->state, p);
    }
    return f->victim && f->survivor;
}

/* Writes the id with this number. Returns its partition, or -1 if the victim does not lead that. */
static int32_t name_victims_id(const struct txn_failover *f, int number, char id[TRANSACTOR_ID_MAX])
{
    (void)snprintf(id, TRANSACTOR_ID_MAX, ID_PREFIX "%d", number);
    int32_t p = state_partition_of_id(id, f->state.partitions);
    return raw_leader_address(&f->state, p) == f->victim ? p : -1;
}

static void *register_next_ids(void *context)
{
    struct txn_failover *f = context;
    struct transactor t = {0};
    bool ok = wire_open(&t.coordinator, f->victim, RAW_TIMEOUT_MS);
    for (int number = f->next_number++; ok && number < f->numbers; number = f->next_number++)
        ok = name_victims_id(f, number, t.id) < 0 || transactor_register(&t);
    wire_close(&t.coordinator);
    if (!ok) f->is_refused = true;
    return NULL;
}

static bool register_at_victim(struct txn_failover *f, int64_t ids)
{
    pthread_t threads[REGISTERING_THREADS];
    char id[TRANSACTOR_ID_MAX];
    int started = 0;
    while (ids > 0) ids -= name_victims_id(f, f->numbers++, id) >= 0;
    while (started < REGISTERING_THREADS && pthread_create(&threads[started], NULL, register_next_ids, f) == 0) started++;
    for (int i = 0; i < started; i++) (void)pthread_join(threads[i], NULL);
    return started > 0 && !f->is_refused;
}

static bool begin_probe_transactions(struct txn_failover *f, const char *topic)
{
    bool has_probe[STATE_PARTITIONS_MAX] = {0};
    for (int number = 0; number < f->numbers; number++) {
        char id[TRANSACTOR_ID_MAX];
        int32_t p = name_victims_id(f, number, id);
        if (p < 0 || has_probe[p]) continue;
        has_probe[p] = true;
        struct transactor *t = &f->probes[f->probe_count++];
        if (!transactor_open(t, f->survivor, id, topic, 0) || !transactor_produce(t, 1, 100)) return false;
    }
    return true;
}

static bool connect_to_successor(const struct txn_failover *f, struct transactor *t)
{
    char found[RAW_ADDRESS_MAX];
    int64_t deadline_us = raw_now_us() + PATIENCE_US;
    wire_close(&t->coordinator);
    while (raw_now_us() < deadline_us && raw_await_coordinator(f->survivor, RAW_TRANSACTION, t->id, found)) {
        if (strcmp(found, f->victim) != 0) return wire_open(&t->coordinator, found, RAW_TIMEOUT_MS);
        (void)usleep(RETRY_US);
    }
    return false;
}

/* ListTransactions v0. A node that answers with an error lists none. */
static int64_t count_listed_ids(const char *address)
{
    static const uint8_t no_filters[] = {1, 1, 0};
    struct wire w;
    struct reader r;
    int64_t ids = 0;
    if (!wire_open(&w, address, RAW_TIMEOUT_MS)) return 0;
    struct buf *frame = wire_call(&w, API_LIST_TRANSACTIONS, 0, true, slice_make(no_filters, sizeof no_filters), &r);
    wire_close(&w);
    if (!frame) return 0;
    (void)reader_bytes(&r, 4 + 2 + 1); /* throttle, error, no unknown filters */
    for (uint32_t n = wire_get_compact_count(&r); n > 0 && reader_ok(&r); n--) {
        struct slice id = wire_get_compact_string(&r);
        ids += id.n > strlen(ID_PREFIX) && memcmp(id.p, ID_PREFIX, strlen(ID_PREFIX)) == 0;
        (void)reader_i64(&r);              /* producer id */
        (void)wire_get_compact_string(&r); /* state */
        wire_skip_tags(&r);
    }
    buf_unref(frame);
    return ids;
}

static bool survivors_list_all(const struct txn_failover *f, int64_t ids)
{
    for (int64_t deadline_us = raw_now_us() + PATIENCE_US; raw_now_us() < deadline_us; (void)usleep(100 * RETRY_US)) {
        int64_t listed = 0;
        for (int32_t i = 0; i < f->state.brokers; i++)
            if (f->state.broker[i].address != f->victim) listed += count_listed_ids(f->state.broker[i].address);
        if (listed == ids) return true;
    }
    return false;
}

static int kill_and_commit(struct txn_failover *f, pid_t pid, int64_t ids)
{
    int64_t killed_us = raw_now_us(), named_us = 0;
    if (kill(pid, SIGKILL) != 0) return load_fail("cannot kill the coordinator");
    for (int i = 0; i < f->probe_count; i++) {
        if (!connect_to_successor(f, &f->probes[i])) return load_fail("no other node became the coordinator");
        if (i == 0) named_us = raw_now_us();
        if (!transactor_end(&f->probes[i], true)) return load_fail("the new coordinator refused a commit");
    }
    int64_t ended_us = raw_now_us();
    if (!survivors_list_all(f, ids)) return load_fail("the new coordinators do not list every transactional id");
    (void)printf("%.1f %.1f\n", (double)(ended_us - killed_us) / 1000, (double)(ended_us - named_us) / 1000);
    return 0;
}

int load_txn_failover(char **arguments, int)
{
    struct txn_failover f = {0};
    int64_t ids = load_number(arguments[2]), pid = load_number(arguments[4]);
    if (ids < 1 || pid < 2 || pid > INT32_MAX) return load_fail("at least one id, and the pid of a node");
    bool is_ready = locate_victim(&f, arguments[0], load_number(arguments[3])) && register_at_victim(&f, ids) &&
                    begin_probe_transactions(&f, arguments[1]);
    int status = is_ready ? kill_and_commit(&f, (pid_t)pid, ids) : load_fail("that node is no coordinator, or it refused an id");
    for (int i = 0; i < f.probe_count; i++) transactor_close(&f.probes[i]);
    raw_topic_deinit(&f.state);
    return status;
}
