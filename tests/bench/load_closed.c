/* Producers and consumers that each wait for an answer before they send their next request. */
#include "common/checked.h"
#include "common/mem.h"
#include "tests/bench/load.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/raw.h"

#include <poll.h>
#include <stdio.h>
#include <sys/uio.h>
#include <unistd.h>

enum { PRODUCERS_MAX = 1000, REQUESTS_MAX = 4000000, ANSWER_BYTES_MAX = 1 << 20 };

struct closed_loop {
    struct {
        struct wire wire;
        struct buf *frame;
        int64_t sent_us;
    } producers[PRODUCERS_MAX];
    struct pollfd ready[PRODUCERS_MAX];
    int32_t count;
    struct buf *answer;
    int64_t latencies_us[REQUESTS_MAX];
    size_t answered;
};

static bool add_producer(struct closed_loop *loop, const char *topic, const struct raw_topic *about, int32_t records, size_t size)
{
    int32_t i = loop->count++, partitions = min_i32(records, about->partitions), first = i % (about->partitions - partitions + 1);
    const char *leader = raw_leader_address(about, first);
    loop->producers[i].wire.fd = -1;
    loop->producers[i].frame = raw_spread_frame(topic, -1, first, partitions, records / partitions, size);
    if (!leader || !wire_open(&loop->producers[i].wire, leader, RAW_TIMEOUT_MS)) return false;
    loop->ready[i] = (struct pollfd){.fd = loop->producers[i].wire.fd, .events = POLLIN};
    return true;
}

static bool send_next(struct closed_loop *loop, int32_t i)
{
    loop->producers[i].sent_us = raw_now_us();
    return wire_send(&loop->producers[i].wire, buf_slice(loop->producers[i].frame));
}

/* One system call for an answer: on a small machine, what the load generator takes is missing to the server. */
static bool receive_next(struct closed_loop *loop, int32_t i)
{
    uint8_t length[4] = {0};
    struct iovec parts[] = {{length, sizeof length}, {loop->answer->data, loop->answer->capacity}};
    ssize_t got = readv(loop->ready[i].fd, parts, 2);
    struct reader r = reader_make(slice_make(length, sizeof length));
    loop->answer->size = reader_u32(&r);
    if (got < (ssize_t)sizeof length || loop->answer->size > loop->answer->capacity) return false;
    for (size_t have = (size_t)got - sizeof length; have < loop->answer->size; have += (size_t)got) {
        if (poll(&loop->ready[i], 1, RAW_TIMEOUT_MS) <= 0) return false;
        if ((got = read(loop->ready[i].fd, loop->answer->data + have, loop->answer->size - have)) <= 0) return false;
    }
    loop->latencies_us[loop->answered++] = raw_now_us() - loop->producers[i].sent_us;
    return raw_produce_error(loop->answer) == 0;
}

static bool run_closed(struct closed_loop *loop, int64_t seconds)
{
    int64_t began_us = raw_now_us();
    bool ok = true;
    for (int32_t i = 0; i < loop->count; i++) ok = ok && send_next(loop, i);
    do {
        ok = ok && poll(loop->ready, (nfds_t)loop->count, RAW_TIMEOUT_MS) > 0;
        for (int32_t i = 0; ok && i < loop->count; i++)
            if (loop->ready[i].revents) ok = receive_next(loop, i) && send_next(loop, i);
    } while (ok && raw_now_us() < began_us + seconds * 1000000 && loop->answered + PRODUCERS_MAX <= REQUESTS_MAX);
    if (!ok) return false;
    (void)printf("%.0f ", (double)loop->answered * 1e6 / (double)(raw_now_us() - began_us));
    print_percentiles(loop->latencies_us, loop->answered);
    return true;
}

int load_closed(char **arguments, int)
{
    const char *topic = arguments[1];
    int64_t producers = load_number(arguments[2]), records = load_number(arguments[3]);
    if (producers < 1 || producers > PRODUCERS_MAX || records < 1) return load_fail("1 to 1,000 producers, and at least one record");
    struct closed_loop *loop = mem_alloc(sizeof *loop);
    struct raw_topic about;
    loop->answer = buf_create(ANSWER_BYTES_MAX);
    bool ok = raw_describe(arguments[0], topic, &about) && about.partitions > 0;
    while (ok && loop->count < producers) ok = add_producer(loop, topic, &about, (int32_t)records, (size_t)load_number(arguments[4]));
    ok = ok && run_closed(loop, load_number(arguments[5]));
    for (int32_t i = 0; i < loop->count; i++) {
        wire_close(&loop->producers[i].wire);
        buf_unref(loop->producers[i].frame);
    }
    raw_topic_deinit(&about);
    buf_unref(loop->answer);
    mem_free(loop);
    return ok ? 0 : load_fail("no leader, or a request was refused");
}

/* ---- many consumers of one partition ---- */

enum { FANOUT_FETCH_VERSION = 11, FANOUT_API_FETCH = 1 };

static bool deliver_to_all(struct wire *producer, const struct buf *record, struct wire *consumers, int64_t count, const char *topic,
                           int64_t offset)
{
    struct writer body;
    writer_init(&body, 128);
    raw_put_fetch(&body, FANOUT_FETCH_VERSION, topic, 0, offset, ANSWER_BYTES_MAX);
    bool ok = true;
    for (int64_t i = 0; ok && i < count; i++)
        ok = wire_send_request(&consumers[i], FANOUT_API_FETCH, FANOUT_FETCH_VERSION, false, writer_slice(&body));
    writer_deinit(&body);
    ok = ok && wire_send(producer, buf_slice(record)) && load_take_ack(producer);
    for (int64_t i = 0; ok && i < count; i++) {
        struct buf *frame = NULL;
        if (wire_receive(&consumers[i], &frame) != WIRE_ANSWERED) return false;
        struct reader r = reader_make(buf_slice(frame));
        int64_t next = offset, end = 0;
        size_t bytes = 0;
        (void)reader_i32(&r); /* the correlation id */
        ok = load_read_fetched(&r, FANOUT_FETCH_VERSION, &next, &end, &bytes) && next == offset + 1;
        buf_unref(frame);
    }
    return ok;
}

int load_fanout(char **arguments, int)
{
    const char *topic = arguments[1];
    int64_t consumers = load_number(arguments[2]), records = load_number(arguments[3]), opened = 0;
    struct wire *wires = mem_calloc((size_t)consumers + 1, sizeof *wires); /* the last is the producer's */
    struct buf *record = raw_produce_frame(topic, -1, 1, 100);
    while (opened <= consumers && raw_open_leader(arguments[0], topic, 0, &wires[opened])) opened++;
    bool ok = opened > consumers;
    for (int64_t offset = 0; ok && offset < records; offset++)
        ok = deliver_to_all(&wires[consumers], record, wires, consumers, topic, offset);
    while (opened > 0) wire_close(&wires[--opened]);
    buf_unref(record);
    mem_free(wires);
    return ok ? 0 : load_fail("no leader, or a consumer did not get its record");
}
