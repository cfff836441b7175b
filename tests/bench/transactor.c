#include "tests/bench/transactor.h"

#include "proto/errors.h"
#include "tests/bench/load.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

enum { API_INIT_PRODUCER_ID = 22, API_END_TXN = 26, API_TXN_OFFSET_COMMIT = 28, TRANSACTION_TIMEOUT_MS = 300000, TRANSACTIONAL = 0x10 };

struct txn_api {
    int16_t key, version;
    int (*read)(struct transactor *t, struct reader *r); /* returns the answer's error */
};

static bool is_worth_repeating(int error)
{
    return raw_is_coming_up(error) || error == KAFKA_CONCURRENT_TRANSACTIONS || error == KAFKA_NOT_ENOUGH_REPLICAS;
}

/* Ends the body with its tags, and releases it. */
static bool call_until_accepted(struct transactor *t, struct wire *w, struct txn_api api, struct writer *body)
{
    int64_t deadline_us = raw_now_us() + PATIENCE_US;
    int error = 0;
    writer_u8(body, 0);
    do {
        struct reader r;
        if (error != 0) (void)usleep(RETRY_US);
        struct buf *frame = wire_call(w, api.key, api.version, true, writer_slice(body), &r);
        if (frame) error = api.read(t, &r);
        if (!frame || !reader_ok(&r)) error = RAW_NO_ANSWER;
        buf_unref(frame);
    } while (is_worth_repeating(error) && raw_now_us() < deadline_us);
    writer_deinit(body);
    if (error != 0) (void)fprintf(stderr, "load: %s got error %d from API %d\n", t->id, error, api.key);
    return error == 0;
}

/* ---- answers ---- */

static int read_next_epoch(struct transactor *t, struct reader *r)
{
    (void)reader_i32(r); /* throttle */
    int error = reader_i16(r);
    t->producer_id = reader_i64(r);
    t->epoch = reader_i16(r);
    return error;
}

static int read_only_partition_error(struct reader *r)
{
    (void)wire_get_compact_count(r);
    (void)wire_get_compact_string(r);
    (void)wire_get_compact_count(r);
    (void)reader_i32(r);
    return reader_i16(r);
}

static int read_batch_offset(struct transactor *t, struct reader *r)
{
    int error = read_only_partition_error(r);
    t->offset = reader_i64(r);
    return error;
}

static int read_offset_sent(struct transactor *, struct reader *r)
{
    (void)reader_i32(r); /* throttle */
    return read_only_partition_error(r);
}

/* ---- requests ---- */

static void begin_with_id(const struct transactor *t, struct writer *body)
{
    writer_init(body, 512);
    wire_put_compact_string(body, t->id);
}

static void put_id_and_epoch(const struct transactor *t, struct writer *w)
{
    writer_i64(w, t->producer_id);
    writer_i16(w, t->epoch);
}

static void put_only_partition(const struct transactor *t, struct writer *body)
{
    writer_uvarint(body, 2); /* one topic */
    wire_put_compact_string(body, t->topic);
    writer_uvarint(body, 2); /* one partition */
    writer_i32(body, t->partition);
}

static void put_transactional_batch(const struct transactor *t, struct writer *body, int32_t records, size_t size)
{
    struct writer batch;
    int64_t time_ms = (int64_t)time(NULL) * 1000;
    writer_init(&batch, (size_t)records * (size + 16) + 64);
    writer_i64(&batch, 0);  /* base offset */
    writer_i32(&batch, 0);  /* length, patched */
    writer_i32(&batch, -1); /* partition leader epoch */
    writer_i8(&batch, 2);   /* magic */
    writer_u32(&batch, 0);  /* CRC, patched */
    writer_i16(&batch, TRANSACTIONAL);
    writer_i32(&batch, records - 1);
    writer_i64(&batch, time_ms);
    writer_i64(&batch, time_ms);
    put_id_and_epoch(t, &batch);
    writer_i32(&batch, 0); /* sequence: each transaction has a new epoch */
    writer_i32(&batch, records);
    for (int32_t i = 0; i < records; i++) raw_put_record(&batch, i, size);
    wire_end_batch(&batch, 0);
    wire_seal_batch(&batch, 0);
    writer_uvarint(body, writer_size(&batch) + 1);
    writer_bytes(body, writer_slice(&batch));
    writer_deinit(&batch);
}

bool transactor_register(struct transactor *t)
{
    struct writer body;
    begin_with_id(t, &body);
    writer_i32(&body, TRANSACTION_TIMEOUT_MS);
    writer_i64(&body, -1); /* no producer id yet */
    writer_i16(&body, -1);
    return call_until_accepted(t, &t->coordinator, (struct txn_api){API_INIT_PRODUCER_ID, 4, read_next_epoch}, &body);
}

bool transactor_produce(struct transactor *t, int32_t records, size_t size)
{
    struct writer body;
    begin_with_id(t, &body);
    writer_i16(&body, -1); /* acks */
    writer_i32(&body, RAW_TIMEOUT_MS);
    put_only_partition(t, &body);
    put_transactional_batch(t, &body, records, size);
    writer_u16(&body, 0); /* tags of the partition and the topic */
    return call_until_accepted(t, &t->leader, (struct txn_api){WIRE_PRODUCE, 12, read_batch_offset}, &body);
}

bool transactor_send_offset(struct transactor *t)
{
    struct writer body;
    begin_with_id(t, &body);
    wire_put_compact_string(&body, t->group);
    put_id_and_epoch(t, &body);
    writer_i32(&body, -1);              /* generation */
    wire_put_compact_string(&body, ""); /* member */
    writer_u8(&body, 0);                /* no instance */
    put_only_partition(t, &body);
    writer_i64(&body, t->offset);
    writer_i32(&body, -1);              /* leader epoch */
    wire_put_compact_string(&body, ""); /* metadata */
    writer_u16(&body, 0);               /* tags of the partition and the topic */
    return call_until_accepted(t, &t->group_coordinator, (struct txn_api){API_TXN_OFFSET_COMMIT, 5, read_offset_sent}, &body);
}

bool transactor_end(struct transactor *t, bool commits)
{
    struct writer body;
    begin_with_id(t, &body);
    put_id_and_epoch(t, &body);
    writer_u8(&body, commits);
    return call_until_accepted(t, &t->coordinator, (struct txn_api){API_END_TXN, 5, read_next_epoch}, &body);
}

bool transactor_open(struct transactor *t, const char *address, const char *id, const char *topic, int32_t partition)
{
    char found[RAW_ADDRESS_MAX];
    *t = (struct transactor){.topic = topic, .partition = partition, .coordinator.fd = -1, .group_coordinator.fd = -1, .leader.fd = -1};
    (void)snprintf(t->id, sizeof t->id, "%s", id);
    (void)snprintf(t->group, sizeof t->group, "%s.group", id);
    if (!raw_await_coordinator(address, RAW_TRANSACTION, id, found) || !wire_open(&t->coordinator, found, RAW_TIMEOUT_MS)) return false;
    if (!raw_await_coordinator(address, RAW_GROUP, t->group, found) || !wire_open(&t->group_coordinator, found, RAW_TIMEOUT_MS))
        return false;
    return raw_open_leader(address, topic, partition, &t->leader) && transactor_register(t);
}

void transactor_close(struct transactor *t)
{
    wire_close(&t->coordinator);
    wire_close(&t->group_coordinator);
    wire_close(&t->leader);
}
