#include "broker/coordinators/transactions/hanging_watch.h"

#include "broker/coordinators/transactions/producer_search.h"
#include "common/checked.h"
#include "common/log_limit.h"
#include "common/mem.h"
#include "common/metrics.h"
#include "common/mutant.h"

#include <stdio.h>

#define ROUND_MS_MIN     100
#define ROUND_MS_MAX     60000
#define ROUNDS_PER_GRACE 4
#define SUSPECTS_MAX     100000 /* further ones get their turn when these have ended */
#define ABORT_TIMEOUT_MS 30000
#define NEVER            (-1)

/* Without padding, because it is the key of a map. */
struct suspect_key {
    struct uuid topic_id;
    int64_t partition, first_offset;
};

/* A transaction that has been open for a whole round. */
struct suspect {
    struct suspect_key key;
    struct hanging_watch *watch;
    struct replica_open_txn txn;
    enum suspect_state { SUSPECT_OPEN, SUSPECT_LATE, SUSPECT_HANGING } state;
    int64_t hanging_since_us;
    struct replica_marker *abort; /* NULL: none is under way */
};

struct hanging_watch {
    struct env *env;
    const struct image *image;
    struct replica_manager *replicas;
    struct group_coordinator *groups;
    struct peers *peers;
    int64_t grace_ms, round_ms, late_ms;
    struct env_timer next_round;
    struct producer_search *search; /* NULL between the rounds */
    struct map suspects;
    struct log_limit reports;
    uint64_t aborted_count;
};

/* ---- suspects ---- */

static void note_suspect(void *context, const struct replica_open_txn *txn)
{
    struct hanging_watch *watch = context;
    struct suspect_key key = {txn->topic_id, txn->partition, txn->first_offset};
    if (txn->age_ms < watch->round_ms || map_count(&watch->suspects) >= SUSPECTS_MAX || map_get(&watch->suspects, MAP_KEY(&key))) return;
    struct suspect *suspect = mem_alloc(sizeof *suspect);
    *suspect = (struct suspect){.key = key, .watch = watch, .txn = *txn};
    map_put(&watch->suspects, MAP_KEY(&suspect->key), suspect);
}

static void forget_suspect(struct suspect *suspect)
{
    map_remove(&suspect->watch->suspects, MAP_KEY(&suspect->key));
    mem_free(suspect->abort);
    mem_free(suspect);
}

/* Forgets the suspects that have ended or are led elsewhere, and brings the others up to date. */
static void review_suspects(struct hanging_watch *watch)
{
    MAP_FOR_EACH (&watch->suspects, struct suspect, suspect) {
        struct replica_open_txn *txn = &suspect->txn;
        if (suspect->abort) continue;
        bool is_open = replica_manager_open_txn(watch->replicas, txn->topic_id, txn->partition, txn->producer_id, txn);
        if (!is_open || txn->first_offset != suspect->key.first_offset) forget_suspect(suspect);
    }
}

/* ---- reports ---- */

static const char *topic_of_suspect(const struct suspect *suspect)
{
    const struct image_topic *topic = image_topic_by_id(suspect->watch->image, suspect->txn.topic_id);
    return topic ? topic->name : "(deleted)";
}

static void report_suspect(const struct suspect *suspect, const char *finding, int64_t now_us)
{
    const struct replica_open_txn *txn = &suspect->txn;
    log_line_limited(env_logger(suspect->watch->env), &suspect->watch->reports, now_us, "open transactions", "transactions",
                     "%s-%d: the transaction of producer %lld at offset %lld, open for %lld s, %s. read_committed consumers wait for it. "
                     "To end it now: skiff transactions abort --topic %s --partition %d --start-offset %lld",
                     topic_of_suspect(suspect), txn->partition, (long long)txn->producer_id, (long long)txn->first_offset,
                     (long long)txn->age_ms / 1000, finding, topic_of_suspect(suspect), txn->partition, (long long)txn->first_offset);
}

static void declare_hanging(struct suspect *suspect, int64_t now_us)
{
    char finding[160];
    int64_t grace_ms = suspect->watch->grace_ms;
    suspect->state = SUSPECT_HANGING;
    suspect->hanging_since_us = now_us;
    (void)snprintf(finding, sizeof finding, "hangs: no coordinator knows the producer. It %s transaction.hanging.grace.ms=%lld",
                   grace_ms == NEVER ? "stays open because of" : "will be aborted after", (long long)grace_ms);
    report_suspect(suspect, finding, now_us);
}

static void declare_late(struct suspect *suspect, enum producer_finding finding, int64_t now_us)
{
    suspect->state = SUSPECT_LATE;
    report_suspect(suspect,
                   finding == PRODUCER_COORDINATED
                       ? "is late, but a coordinator knows the producer and may still commit it (see skiff transactions find-hanging)"
                       : "is late, but __transaction_state is missing or not all of its coordinators answer, so it may still commit",
                   now_us);
}

/* ---- the abort ---- */

/* After an error the next round tries again, with a new proof. */
static void on_suspect_aborted(struct replica_marker *marker, int64_t)
{
    struct suspect *suspect = marker->user;
    if (marker->error) {
        mem_free(marker);
        suspect->abort = NULL;
        return;
    }
    suspect->watch->aborted_count++;
    env_mark(suspect->watch->env, "transactions: a hanging one was aborted");
    log_line(env_logger(suspect->watch->env), LOG_WARN, "transactions",
             "%s-%d: aborted the hanging transaction of producer %lld at offset %lld, with a marker at offset %lld",
             topic_of_suspect(suspect), marker->partition, (long long)marker->producer_id, (long long)suspect->key.first_offset,
             (long long)marker->offset);
    forget_suspect(suspect);
}

/* The marker has the epochs that the partition knows, like that of Kafka's tool. */
static void abort_suspect(struct suspect *suspect)
{
    const struct replica_open_txn *txn = &suspect->txn;
    struct replica_marker *marker = mem_alloc(sizeof *marker);
    *marker = (struct replica_marker){.topic_id = txn->topic_id,
                                      .partition = txn->partition,
                                      .producer_id = txn->producer_id,
                                      .producer_epoch = txn->producer_epoch,
                                      .coordinator_epoch = max_i32(txn->coordinator_epoch, 0),
                                      .is_abort = true,
                                      .timeout_ms = ABORT_TIMEOUT_MS,
                                      .done = on_suspect_aborted,
                                      .user = suspect};
    if (group_coordinator_write_marker(suspect->watch->groups, marker) == KAFKA_NONE)
        suspect->abort = marker;
    else
        mem_free(marker);
}

/* ---- rounds ---- */

static void judge_suspect(struct suspect *suspect, int64_t now_us)
{
    const struct hanging_watch *watch = suspect->watch;
    enum producer_finding finding = watch->search ? producer_search_finding(watch->search, suspect->txn.producer_id) : PRODUCER_UNDECIDED;
    if (finding == PRODUCER_ORPHANED) {
        if (suspect->state != SUSPECT_HANGING) declare_hanging(suspect, now_us);
        if (watch->grace_ms != NEVER && (now_us - suspect->hanging_since_us) / 1000 >= watch->grace_ms) abort_suspect(suspect);
        return;
    }
    if (finding == PRODUCER_COORDINATED && suspect->state == SUSPECT_HANGING) suspect->state = SUSPECT_OPEN;
    if (suspect->state == SUSPECT_OPEN && suspect->txn.age_ms > watch->late_ms) declare_late(suspect, finding, now_us);
}

static void end_watch_round(void *user, int64_t now_us)
{
    struct hanging_watch *watch = user;
    if (!MUTANT("hanging_ignores_marker")) review_suspects(watch);
    MAP_FOR_EACH (&watch->suspects, struct suspect, suspect)
        if (!suspect->abort) judge_suspect(suspect, now_us);
    producer_search_destroy(watch->search);
    watch->search = NULL;
    log_limit_tell(env_logger(watch->env), &watch->reports, now_us, "open transactions", "transactions", false);
    env_timer_set(watch->env, &watch->next_round, now_us + watch->round_ms * 1000);
}

static void search_suspects(struct hanging_watch *watch)
{
    int64_t *ids = mem_calloc(map_count(&watch->suspects), sizeof *ids);
    size_t count = 0;
    MAP_FOR_EACH (&watch->suspects, const struct suspect, suspect) ids[count++] = suspect->txn.producer_id;
    watch->search = producer_search_start(watch->image, watch->peers, ids, count, end_watch_round, watch);
}

static void begin_watch_round(struct env_timer *timer, int64_t now_us)
{
    struct hanging_watch *watch = CONTAINER_OF(timer, struct hanging_watch, next_round);
    review_suspects(watch);
    replica_manager_each_open_txn(watch->replicas, note_suspect, watch);
    if (map_count(&watch->suspects) > 0) search_suspects(watch);
    if (!watch->search) end_watch_round(watch, now_us);
}

/* ---- life ---- */

struct hanging_watch *hanging_watch_create(struct env *env, const struct config *config, const struct image *image,
                                           struct replica_manager *replicas, struct group_coordinator *groups)
{
    struct hanging_watch *watch = mem_alloc(sizeof *watch);
    int64_t grace_ms = config_number(config, CONFIG_TRANSACTION_HANGING_GRACE_MS);
    *watch = (struct hanging_watch){.env = env, .image = image, .replicas = replicas, .groups = groups, .grace_ms = grace_ms};
    watch->round_ms = grace_ms == NEVER ? ROUND_MS_MAX : min_i64(max_i64(grace_ms / ROUNDS_PER_GRACE, ROUND_MS_MIN), ROUND_MS_MAX);
    watch->late_ms = config_number(config, CONFIG_TRANSACTION_MAX_TIMEOUT_MS) + watch->round_ms;
    watch->peers = peers_create(replica_manager_network(replicas), (struct peer_options){.purpose = "hanging"});
    map_init(&watch->suspects, image_seed(image));
    env_timer_init(&watch->next_round, begin_watch_round);
    env_timer_set(env, &watch->next_round, env_now_us(env) + watch->round_ms * 1000);
    return watch;
}

void hanging_watch_stop(struct hanging_watch *watch)
{
    env_timer_clear(watch->env, &watch->next_round);
    producer_search_destroy(watch->search);
    watch->search = NULL;
}

void hanging_watch_destroy(struct hanging_watch *watch)
{
    if (!watch) return;
    MAP_FOR_EACH (&watch->suspects, struct suspect, suspect) forget_suspect(suspect);
    map_deinit(&watch->suspects);
    peers_destroy(watch->peers);
    mem_free(watch);
}

static uint32_t count_suspects(const struct hanging_watch *watch, enum suspect_state state)
{
    uint32_t count = 0;
    MAP_FOR_EACH (&watch->suspects, const struct suspect, suspect) count += suspect->state == state;
    return count;
}

uint32_t hanging_watch_count(const struct hanging_watch *watch)
{
    return count_suspects(watch, SUSPECT_HANGING) + count_suspects(watch, SUSPECT_LATE);
}

void hanging_watch_measure(const struct hanging_watch *watch, struct metrics *metrics)
{
    metrics_put(metrics, METRIC_TRANSACTIONS_HANGING, count_suspects(watch, SUSPECT_HANGING));
    metrics_put(metrics, METRIC_TRANSACTIONS_HANGING_ABORTED, (double)watch->aborted_count);
    metrics_put(metrics, METRIC_TRANSACTIONS_LATE, count_suspects(watch, SUSPECT_LATE));
}
