/* One producer at a fixed rate of records, in an open loop: a record's latency counts from the time at which it was due.
 *
 * It batches as Kafka's Java producer does with linger.ms=0. It stays with a partition for a batch's worth of records, sends what is due
 * to each leader in one request, and has five requests in flight there. Records are known by their numbers. */
#include "common/checked.h"
#include "common/mem.h"
#include "tests/bench/load.h"
#include "tests/bench/open_loop.h"
#include "tests/bench/raw.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

enum { RECORD_BYTES = 1024, BATCH_RECORDS = 15, IN_FLIGHT = 5, LEADERS_MAX = 16, PRODUCE_VERSION = 3, RECORDS_MAX = 50000000 };

struct stream_leader {
    int32_t id;
    struct wire wire;
    int64_t sent_end, acked_end; /* its records below these numbers are sent, and acknowledged */
    int64_t request_ends[IN_FLIGHT];
    size_t sent_count, acked_count; /* requests */
    struct buf *frame;              /* the last request */
    struct slice unsent;            /* what the socket has not taken of it */
};

struct stream {
    const char *topic;
    struct raw_topic about;
    struct stream_leader leaders[LEADERS_MAX];
    struct writer batches[BATCH_RECORDS + 1]; /* by their count of records */
    int64_t rate, total, began_us, due_end, acked_count;
    int64_t *latencies_us;
    int64_t *delays_us; /* the client's own part: until it saw that the record was due */
};

static int64_t due_us(const struct stream *s, int64_t record) { return s->began_us + record * 1000000 / s->rate; }
static int32_t partition_of(const struct stream *s, int64_t record) { return (int32_t)(record / BATCH_RECORDS % s->about.partitions); }

/* Writes the leader's due records, with at most one batch for each partition. Returns the count of batches. */
static int32_t put_due_batches(const struct stream *s, struct stream_leader *leader, struct writer *body)
{
    int32_t count = 0;
    for (int32_t i = 0; i < s->about.partitions && leader->sent_end < s->due_end; i++) {
        int64_t first = leader->sent_end;
        leader->sent_end = min_i64(s->due_end, (first / BATCH_RECORDS + 1) * BATCH_RECORDS);
        if (s->about.leaders[partition_of(s, first)] != leader->id) continue;
        struct slice batch = writer_slice(&s->batches[leader->sent_end - first]);
        writer_i32(body, partition_of(s, first));
        writer_i32(body, (int32_t)batch.n);
        writer_bytes(body, batch);
        count++;
    }
    return count;
}

static void make_request(const struct stream *s, struct stream_leader *leader)
{
    struct writer body = {0};
    wire_put_string(&body, NULL); /* transactional id */
    writer_i16(&body, -1);
    writer_i32(&body, RAW_TIMEOUT_MS);
    writer_i32(&body, 1);
    wire_put_string(&body, s->topic);
    size_t count_at = writer_size(&body);
    writer_i32(&body, 0);
    int32_t count = put_due_batches(s, leader, &body);
    if (count > 0) {
        writer_patch_i32(&body, count_at, count);
        buf_unref(leader->frame);
        leader->frame = raw_frame(WIRE_PRODUCE, PRODUCE_VERSION, writer_slice(&body));
        leader->unsent = buf_slice(leader->frame);
        leader->request_ends[leader->sent_count++ % IN_FLIGHT] = leader->sent_end;
    }
    writer_deinit(&body);
}

/* Never waits, so that one slow leader does not delay the records of the others. */
static bool send_due(const struct stream *s, struct stream_leader *leader)
{
    for (;;) {
        if (leader->unsent.n == 0 && leader->sent_count - leader->acked_count < IN_FLIGHT) make_request(s, leader);
        if (leader->unsent.n == 0) return true;
        ssize_t sent = send(leader->wire.fd, leader->unsent.p, leader->unsent.n, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0) return errno == EAGAIN;
        leader->unsent = slice_make(leader->unsent.p + sent, leader->unsent.n - (size_t)sent);
    }
}

static bool take_response(struct stream *s, struct stream_leader *leader)
{
    if (!load_take_ack(&leader->wire)) return false;
    int64_t now_us = raw_now_us(), end = leader->request_ends[leader->acked_count++ % IN_FLIGHT];
    for (int64_t record = leader->acked_end; record < end; record++)
        if (s->about.leaders[partition_of(s, record)] == leader->id) s->latencies_us[s->acked_count++] = now_us - due_us(s, record);
    leader->acked_end = end;
    return true;
}

static bool run_turn(struct stream *s)
{
    struct pollfd ready[LEADERS_MAX] = {0};
    for (int64_t now_us = raw_now_us(); s->due_end < s->total && due_us(s, s->due_end) <= now_us; s->due_end++)
        s->delays_us[s->due_end] = now_us - due_us(s, s->due_end);
    for (int32_t i = 0; i < s->about.brokers; i++) {
        if (!send_due(s, &s->leaders[i])) return false;
        ready[i] = (struct pollfd){.fd = s->leaders[i].wire.fd, .events = s->leaders[i].unsent.n ? POLLIN | POLLOUT : POLLIN};
    }
    int64_t wait_us = s->due_end < s->total ? max_i64(due_us(s, s->due_end) - raw_now_us(), 0) : PATIENCE_US;
    int count = ppoll(ready, (nfds_t)s->about.brokers, &(struct timespec){wait_us / 1000000, wait_us % 1000000 * 1000}, NULL);
    for (int32_t i = 0; i < s->about.brokers; i++)
        if ((ready[i].revents & ~POLLOUT) && !take_response(s, &s->leaders[i])) return false;
    return count != 0 || s->due_end < s->total;
}

static bool open_stream(struct stream *s, const char *address)
{
    s->latencies_us = mem_calloc((size_t)s->total, sizeof *s->latencies_us);
    s->delays_us = mem_calloc((size_t)s->total, sizeof *s->delays_us);
    for (int32_t count = 1; count <= BATCH_RECORDS; count++) raw_put_batch(&s->batches[count], count, RECORD_BYTES);
    bool ok = raw_describe(address, s->topic, &s->about) && s->about.partitions > 0 && s->about.leaderless == 0;
    for (int32_t i = 0; i < s->about.brokers; i++) {
        s->leaders[i].id = s->about.broker[i].id;
        ok = raw_open_and_greet(&s->leaders[i].wire, s->about.broker[i].address) && ok;
    }
    return ok;
}

static void close_stream(struct stream *s)
{
    for (int32_t i = 0; i < s->about.brokers; i++) {
        wire_close(&s->leaders[i].wire);
        buf_unref(s->leaders[i].frame);
    }
    for (int32_t count = 1; count <= BATCH_RECORDS; count++) writer_deinit(&s->batches[count]);
    raw_topic_deinit(&s->about);
    mem_free(s->latencies_us);
    mem_free(s->delays_us);
}

int load_stream(char **arguments, int)
{
    struct stream s = {.topic = arguments[1], .rate = load_number(arguments[2])};
    int64_t seconds = load_number(arguments[3]);
    if (s.rate < 1 || seconds < 1 || seconds > RECORDS_MAX / s.rate) return load_fail("RATE times SECONDS must be 1 to 50 million records");
    s.total = s.rate * seconds;
    mem_keep_freed();
    bool ok = open_stream(&s, arguments[0]);
    s.began_us = raw_now_us();
    while (ok && s.acked_count < s.total) ok = run_turn(&s);
    if (ok) {
        print_percentiles(s.latencies_us, (size_t)s.total);
        print_percentiles(s.delays_us, (size_t)s.total);
    }
    close_stream(&s);
    return ok ? 0 : load_fail("no leader, or a request was refused or not answered");
}
