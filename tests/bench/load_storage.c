/* Loads for the measurements of storage.sh. The time of a record is LOAD_FIRST_MS plus its offset, so an answer by time can be checked. */
#include "tests/bench/load.h"
#include "tests/bench/raw.h"

#include "common/mem.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { API_FETCH = 1, API_ALTER_CONFIGS = 44, LATEST = -1, BATCH_TIMES_AT = 27 };
enum { FILL_RECORDS = 64, FILL_RECORD_BYTES = 256, FILL_VALUE_BYTES = 231, FILL_IN_FLIGHT = 5, RECORDS_A_KEY = 4 };
enum { TOUCH_PARTITIONS = 100, SEEK_BYTES = 65536, LOOK_AGAIN_US = 20000 };
#define AFTER_SEGMENT_MS (INT64_C(30) * 24 * 3600 * 1000)

static uint64_t scatter(uint64_t number)
{
    number = (number + 1) * UINT64_C(0x9e3779b97f4a7c15);
    return (number ^ number >> 29) * UINT64_C(0xbf58476d1ce4e5b9) >> 16;
}

void load_set_batch_times(struct writer *w, size_t start, int64_t first_ms, int64_t last_ms)
{
    const int64_t halves[] = {first_ms >> 32, first_ms, last_ms >> 32, last_ms};
    for (size_t i = 0; i < 4; i++) writer_patch_i32(w, start + BATCH_TIMES_AT + 4 * i, (int32_t)halves[i]);
}

/* ---- writing ---- */

static void put_keyed_record(struct writer *w, int32_t delta, uint64_t key)
{
    writer_varint32(w, FILL_RECORD_BYTES - 2);
    writer_i8(w, 0);
    writer_varint64(w, delta);
    writer_varint32(w, delta);
    writer_varint32(w, 16);
    writer_i64(w, (int64_t)scatter(key));
    writer_i64(w, (int64_t)key);
    writer_varint32(w, FILL_VALUE_BYTES);
    memset(writer_reserve(w, FILL_VALUE_BYTES), 'a' + delta % 26, FILL_VALUE_BYTES);
    writer_varint32(w, 0); /* headers */
}

static bool send_keyed_batch(struct wire *wire, const char *topic, int32_t partition, int64_t time_ms, int64_t keys)
{
    struct writer w;
    writer_init(&w, FILL_RECORDS * FILL_RECORD_BYTES + 512);
    wire_put_string(&w, NULL); /* transactional id */
    writer_i16(&w, -1);        /* acks */
    writer_i32(&w, RAW_TIMEOUT_MS);
    writer_i32(&w, 1);
    wire_put_string(&w, topic);
    writer_i32(&w, 1);
    writer_i32(&w, partition);
    writer_i32(&w, 0); /* length of the records, patched */
    size_t start = wire_begin_batch(&w, FILL_RECORDS);
    for (int32_t i = 0; i < FILL_RECORDS; i++) put_keyed_record(&w, i, scatter((uint64_t)(time_ms + i)) % (uint64_t)keys);
    load_set_batch_times(&w, start, time_ms, time_ms + FILL_RECORDS - 1);
    wire_end_batch(&w, start);
    wire_seal_batch(&w, start);
    writer_patch_i32(&w, start - 4, (int32_t)(writer_size(&w) - start));
    bool ok = wire_send_request(wire, WIRE_PRODUCE, 3, false, writer_slice(&w));
    writer_deinit(&w);
    return ok;
}

int load_fill(char **arguments, int)
{
    int64_t partitions = load_number(arguments[2]), records = load_number(arguments[3]) * 1000000 / FILL_RECORD_BYTES;
    int64_t batches = records / FILL_RECORDS;
    struct wire w;
    bool ok = wire_open(&w, arguments[0], RAW_TIMEOUT_MS);
    for (int64_t i = 0; ok && i < batches + FILL_IN_FLIGHT; i++) {
        int64_t time_ms = LOAD_FIRST_MS + i / partitions * FILL_RECORDS;
        if (i >= FILL_IN_FLIGHT) ok = load_take_ack(&w);
        if (ok && i < batches) ok = send_keyed_batch(&w, arguments[1], (int32_t)(i % partitions), time_ms, records / RECORDS_A_KEY);
    }
    wire_close(&w);
    return ok ? 0 : load_fail("a request was refused");
}

/* The last batch of the closed segment has one key, so compaction leaves one of its records. */
int load_seal(char **arguments, int)
{
    struct wire w;
    bool ok = wire_open(&w, arguments[0], RAW_TIMEOUT_MS);
    for (int32_t i = 0; ok && i < 2 * load_number(arguments[2]); i++)
        ok = send_keyed_batch(&w, arguments[1], i / 2, LOAD_FIRST_MS + i % 2 * AFTER_SEGMENT_MS, 1) && load_take_ack(&w);
    wire_close(&w);
    return ok ? 0 : load_fail("a request was refused");
}

int load_touch(char **arguments, int)
{
    int32_t partitions = (int32_t)load_number(arguments[2]);
    struct wire w;
    bool ok = wire_open(&w, arguments[0], RAW_TIMEOUT_MS);
    for (int32_t first = 0; ok && first < partitions; first += TOUCH_PARTITIONS) {
        int32_t some = partitions - first < TOUCH_PARTITIONS ? partitions - first : TOUCH_PARTITIONS;
        struct buf *frame = raw_spread_frame(arguments[1], -1, first, some, 5, 1000);
        for (int i = 0; ok && i < 2; i++) ok = wire_send(&w, buf_slice(frame)) && load_take_ack(&w);
        buf_unref(frame);
    }
    wire_close(&w);
    return ok ? 0 : load_fail("a request was refused");
}

/* ---- reading ---- */

/* ListOffsets v1. -1: an error. */
static int64_t offset_at_time(struct wire *w, const char *topic, int32_t partition, int64_t time_ms)
{
    struct writer body;
    struct reader r;
    writer_init(&body, 128);
    writer_i32(&body, -1); /* no replica */
    writer_i32(&body, 1);
    wire_put_string(&body, topic);
    writer_i32(&body, 1);
    writer_i32(&body, partition);
    writer_i64(&body, time_ms);
    struct buf *frame = wire_call(w, WIRE_LIST_OFFSETS, 1, false, writer_slice(&body), &r);
    writer_deinit(&body);
    if (!frame) return -1;
    (void)reader_i32(&r);
    (void)wire_get_string(&r);
    (void)reader_bytes(&r, 4 + 4 + 2 + 8); /* count, partition, error, time */
    int64_t offset = reader_i64(&r);
    buf_unref(frame);
    return reader_ok(&r) ? offset : -1;
}

/* The bytes of records in the answer. 0: an error. */
static size_t fetch_some(struct wire *w, const char *topic, int32_t partition, int64_t offset, int32_t bytes_max)
{
    struct writer body;
    struct reader r;
    int64_t end = 0;
    size_t bytes = 0;
    writer_init(&body, 128);
    raw_put_fetch(&body, 11, topic, partition, offset, bytes_max);
    struct buf *frame = wire_call(w, API_FETCH, 11, false, writer_slice(&body), &r);
    bool ok = frame && load_read_fetched(&r, 11, &offset, &end, &bytes);
    writer_deinit(&body);
    buf_unref(frame);
    return ok ? bytes : 0;
}

static int compare_durations(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) - (*(const int64_t *)a < *(const int64_t *)b);
}

/* The places are spread evenly over the first three quarters of the offsets, and taken from the back: reading ahead helps none. */
int load_seek(char **arguments, int)
{
    const char *topic = arguments[1];
    int64_t partitions = load_number(arguments[2]), seeks = load_number(arguments[3]);
    int64_t *took_us = mem_calloc((size_t)seeks, sizeof *took_us);
    struct wire w;
    int64_t end = wire_open(&w, arguments[0], RAW_TIMEOUT_MS) ? offset_at_time(&w, topic, 0, LATEST) : -1;
    bool ok = end > 0;
    for (int64_t i = 0; ok && i < seeks; i++) {
        int32_t partition = (int32_t)(i % partitions);
        int64_t offset = end * 3 * (seeks - i) / (4 * seeks), began_us = raw_now_us();
        ok = offset_at_time(&w, topic, partition, LOAD_FIRST_MS + offset) == offset && fetch_some(&w, topic, partition, offset, SEEK_BYTES);
        took_us[i] = raw_now_us() - began_us;
    }
    qsort(took_us, (size_t)seeks, sizeof *took_us, compare_durations);
    if (ok) (void)printf("%lld\n", (long long)took_us[seeks / 2]);
    mem_free(took_us);
    wire_close(&w);
    return ok ? 0 : load_fail("a record was not found by its time");
}

int load_await_served(char **arguments, int count)
{
    int64_t began_us = raw_now_us();
    struct timespec now;
    for (int i = 3; i < count; i++)
        while (!load_all_serve(arguments[0], arguments[i], (int32_t)load_number(arguments[2]))) {
            int64_t waited_us = raw_now_us() - began_us;
            if (waited_us > PATIENCE_US) return load_fail("not every leader serves");
            (void)usleep((useconds_t)(RETRY_US + waited_us / 100)); /* the questions must not slow a long start down */
        }
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)printf("%.1f\n", ((double)now.tv_sec + (double)now.tv_nsec / 1e9 - strtod(arguments[1], NULL)) * 1000);
    return 0;
}

/* ---- compaction ---- */

/* IncrementalAlterConfigs v0. */
static bool ask_for_compaction(struct wire *w, const char *topic)
{
    struct writer body;
    struct reader r;
    writer_init(&body, 128);
    writer_i32(&body, 1);
    writer_i8(&body, 2); /* a topic */
    wire_put_string(&body, topic);
    writer_i32(&body, 1);
    wire_put_string(&body, "cleanup.policy");
    writer_i8(&body, 0); /* set */
    wire_put_string(&body, "compact");
    writer_i8(&body, 0); /* not only validate */
    struct buf *frame = wire_call(w, API_ALTER_CONFIGS, 0, false, writer_slice(&body), &r);
    writer_deinit(&body);
    if (!frame) return false;
    (void)reader_bytes(&r, 4 + 4); /* throttle, count */
    bool ok = reader_i16(&r) == 0 && reader_ok(&r);
    buf_unref(frame);
    return ok;
}

int load_compact(char **arguments, int)
{
    const char *topic = arguments[1];
    struct wire w;
    int64_t end = wire_open(&w, arguments[0], RAW_TIMEOUT_MS) ? offset_at_time(&w, topic, 0, LATEST) : -1;
    bool ok = end > 0 && ask_for_compaction(&w, topic);
    int64_t began_us = raw_now_us();
    for (size_t bytes = SIZE_MAX; ok && bytes > (size_t)2 * FILL_RECORD_BYTES;) {
        (void)usleep(LOOK_AGAIN_US);
        bytes = fetch_some(&w, topic, 0, end - FILL_RECORDS - 1, 1);
        ok = bytes > 0 && raw_now_us() - began_us < PATIENCE_US;
    }
    wire_close(&w);
    if (ok) (void)printf("%.1f\n", (double)end * (double)FILL_RECORD_BYTES / (double)(raw_now_us() - began_us));
    return ok ? 0 : load_fail("the topic was not compacted");
}
