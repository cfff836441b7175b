/* One run of `skiff verify`: what its threads share, and how they use librdkafka. */
#ifndef SKIFF_BROKER_CLI_VERIFY_VERIFIER_H
#define SKIFF_BROKER_CLI_VERIFY_VERIFIER_H

#include "broker/cli/records/console.h"
#include "broker/cli/verify/core/judge.h"

#include <pthread.h>
#include <stdatomic.h>
#include <uv.h>

#define VERIFY_PARTITIONS_MAX 256
#define VERIFY_PRODUCERS_MAX  8
#define VERIFY_POLL_MS        200
#define VERIFY_REQUEST_MS     10000
#define VERIFY_STALL_MS       30000 /* longer than a rebalance or a failover takes */
#define VERIFY_UNKNOWN        3     /* the exit status for "could not check" */

enum verify_phase { VERIFY_RUNNING, VERIFY_DRAINING, VERIFY_ENDED };

struct verify_options {
    int64_t duration_ms, timeout_ms, rate, record_size, partitions, replication_factor, seed;
    const char *prefix, *metrics, *move_to;
    struct pairs topic_config;
    bool is_acks_one, keeps_topics, is_chaos;
};

struct verifier {
    /* Constant while threads run. */
    struct console console;
    const struct rdkafka *rd;
    struct verify_options options;
    rd_kafka_conf_t *conf; /* the user's settings */
    uint32_t id;
    const char *name, *topics[JUDGE_TOPICS], *group, *pipeline; /* `pipeline` is a group id and a transactional id */
    int64_t began_ms;

    _Atomic enum verify_phase phase;
    _Atomic int64_t committed_transactions, aborted_transactions, history_passes, client_errors, replaced_consumers;
    atomic_bool is_committing; /* members take turns, so that their commits ascend */

    pthread_mutex_t mutex; /* for all below */
    uv_cond_t phase_changed;
    struct judge judge;
    char last_error[CONSOLE_ERROR_MAX];
    char refusal[CONSOLE_ERROR_MAX]; /* the first error that no retry repairs */
};

static inline int64_t verifier_now_ms(void) { return console_now_us() / 1000; }
struct judge *verifier_lock(struct verifier *v);
void verifier_unlock(struct verifier *v);
struct judge_totals verifier_totals(struct verifier *v);
void verifier_set_phase(struct verifier *v, enum verify_phase phase);
/* Returns early when the phase changes. */
void verifier_sleep(struct verifier *v, int64_t ms);
/* Returns whether `error` is none, and otherwise keeps it for the report. `text` may be NULL. */
bool verifier_check(struct verifier *v, const char *action, rd_kafka_resp_err_t error, const char *text);

/* Makes `conf` from the console's settings. Returns false after it has printed why. */
NODISCARD bool verifier_configure(struct verifier *v);
/* `settings` are names and values in turn, and end with NULL. After a failure these set `refusal`, wait a moment and return NULL. */
rd_kafka_t *verifier_open_producer(struct verifier *v, const char *const *settings,
                                   void (*on_delivery)(rd_kafka_t *, const rd_kafka_message_t *, void *console));
rd_kafka_t *verifier_open_consumer(struct verifier *v, const char *group, bool is_bulk);
/* The stamp is the record's key. The delivery report has the sequence as its opaque pointer. */
bool verifier_produce(struct verifier *v, rd_kafka_t *producer, enum judge_topic topic, const struct stamp *stamp, struct slice value);
/* Returns a record of one of the run's partitions, or NULL. The caller destroys it. */
rd_kafka_message_t *verifier_poll(struct verifier *v, rd_kafka_t *consumer);
/* Whether a consumer that was opened at that time should be replaced, because the stage has paused for long. librdkafka 2.0 can stay with
 * a partition's dead leader for good, although it knows the new one. */
bool verifier_is_stalled(struct verifier *v, enum judge_stage stage, int64_t opened_ms);
struct judge_place verifier_place(const struct verifier *v, const rd_kafka_message_t *message);
bool verifier_decode(const struct verifier *v, const rd_kafka_message_t *message, struct stamp *stamp);
/* Retries until the run ends; then it returns INT64_MAX. */
int64_t verifier_log_start(struct verifier *v, rd_kafka_t *consumer, struct judge_place place);
/* All partitions of the topics from `first` to `last`, at the log start. The caller destroys the list. */
rd_kafka_topic_partition_list_t *verifier_partitions(const struct verifier *v, enum judge_topic first, enum judge_topic last);

#endif
