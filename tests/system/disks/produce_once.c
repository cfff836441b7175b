/* Sends one record to a partition's leader and prints the answer: the number of the error, and what the broker says about it.
 *
 *   produce-once ADDRESS TOPIC PARTITION */
#include "tests/support/wire.h"

#include "common/str.h"

#include <stdio.h>

enum { TIMEOUT_MS = 10000, VERSION = 8 }; /* the first one with a reason */

static void write_request(struct writer *w, const char *topic, int32_t partition)
{
    struct writer records;
    writer_init(&records, 128);
    size_t start = wire_begin_batch(&records, 1);
    writer_varint32(&records, 9); /* bytes that follow: no key, the value "one" */
    writer_i8(&records, 0);
    writer_varint64(&records, 0);
    writer_varint32(&records, 0);
    writer_varint32(&records, -1);
    writer_varint32(&records, 3);
    writer_bytes(&records, SLICE_LITERAL("one"));
    writer_varint32(&records, 0);
    wire_end_batch(&records, start);
    wire_seal_batch(&records, start);

    wire_put_string(w, NULL); /* transactional id */
    writer_i16(w, -1);
    writer_i32(w, TIMEOUT_MS);
    writer_i32(w, 1);
    wire_put_string(w, topic);
    writer_i32(w, 1);
    writer_i32(w, partition);
    writer_i32(w, (int32_t)writer_size(&records));
    writer_bytes(w, writer_slice(&records));
    writer_deinit(&records);
}

static bool print_answer(struct reader *r)
{
    (void)reader_i32(r);
    (void)wire_get_string(r);
    (void)reader_i32(r);
    (void)reader_i32(r);
    int error = reader_i16(r);
    for (int i = 0; i < 3; i++) (void)reader_i64(r); /* base offset, time, log start */
    for (int32_t n = reader_i32(r); n > 0 && reader_ok(r); n--) {
        (void)reader_i32(r);
        (void)wire_get_string(r);
    }
    struct slice message = wire_get_string(r);
    if (reader_ok(r)) (void)printf("%d %.*s\n", error, SLICE_ARG(message));
    return reader_ok(r);
}

int main(int argc, char **argv)
{
    int64_t partition = 0;
    struct wire wire;
    struct reader answer;
    struct writer request;
    if (argc != 4 || !str_parse_i64(slice_str(argv[3]), &partition) || partition < 0 || partition > INT32_MAX) {
        (void)fprintf(stderr, "usage: produce-once ADDRESS TOPIC PARTITION\n");
        return 2;
    }
    if (!wire_open(&wire, argv[1], TIMEOUT_MS)) return 1;
    writer_init(&request, 256);
    write_request(&request, argv[2], (int32_t)partition);
    struct buf *frame = wire_call(&wire, WIRE_PRODUCE, VERSION, false, writer_slice(&request), &answer);
    writer_deinit(&request);
    wire_close(&wire);
    bool is_answered = frame && print_answer(&answer);
    buf_unref(frame);
    return is_answered ? 0 : 1;
}
