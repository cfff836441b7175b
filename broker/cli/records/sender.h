/* Sends records to one topic, by default into the partitions that the Java client would choose, and counts what became of them. */
#ifndef SKIFF_BROKER_CLI_RECORDS_SENDER_H
#define SKIFF_BROKER_CLI_RECORDS_SENDER_H

#include "broker/cli/command/progress.h"
#include "broker/cli/records/console.h"
#include "broker/cli/records/copy_progress.h"
#include "broker/client/key_placement.h"

/* Travels with a record until its outcome is known. */
struct ticket {
    int64_t number; /* from 1 */
    int64_t sent_us;
    uint32_t run; /* records without a key that have the same run share a partition */
    struct copy_place place;
};

/* Set the first members, and leave the rest zero. librdkafka's threads read `console`, `partitioner` and `ignores_keys`. */
struct sender {
    struct console *console;
    const char *topic;
    const char *unit; /* "line" or "record", for messages */
    void (*on_outcome)(struct sender *sender, const struct ticket *ticket, const rd_kafka_message_t *message); /* optional */
    struct progress *progress; /* optional; sender_finish() ends it */
    bool is_transactional;     /* the owner uses send_transactions.h */
    enum partitioner partitioner;                          /* unless the client setting `partitioner` names one of librdkafka's */
    const char *(*explain_invalid)(struct sender *sender); /* optional: why the broker may call a record invalid; NULL if unknown */
    struct copy_progress *copy;                            /* optional: the records are a copy, which stops at its first failure */
    int64_t skipped;           /* lines that have become no record; they count in the numbers of the tickets */
    rd_kafka_t *handle;
    rd_kafka_topic_t *topic_handle;
    int64_t sent, written, failed;
    int64_t told;     /* of the failures */
    bool is_hopeless; /* further records would fail, too */
    bool ignores_keys;
    uint32_t run;
    _Atomic uint64_t last_choice; /* of the partitioner, on any thread: the run << 32 | its partition + 1 */
    int64_t run_bytes, run_bytes_max;
};

struct outgoing_record {
    struct slice key, value;
    rd_kafka_headers_t *headers; /* may be NULL */
    int64_t timestamp;           /* 0: now */
    bool has_partition;
    int32_t partition;
};

NODISCARD bool sender_open(struct sender *sender);
/* Takes the headers. Waits while the buffer is full. */
void sender_send(struct sender *sender, struct outgoing_record record);
void sender_poll(struct sender *sender, int timeout_ms);
bool sender_may_go_on(const struct sender *sender);
/* Waits for the outcome of every record; after a signal only for a few seconds. */
void sender_flush(struct sender *sender);
/* Flushes. Returns false if a record has failed. */
NODISCARD bool sender_finish(struct sender *sender);
void sender_close(struct sender *sender);

#endif
