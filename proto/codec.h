/* Reads and writes Kafka messages. One interpreter of the tables in schema.h does this for every message and version. The structs and enum
 * kmsg come from gen/kmsg.h. The most frequent messages first try generated code (codec_hot.h).
 *
 * Decoding needs the message in contiguous bytes. Strings, bytes and records become slices that point into them. Arrays and nullable
 * structs are allocated in the caller's arena, which should have the limit codec_decode_budget(size).
 *
 * Input may be hostile. A count is checked against the bytes left before anything is allocated, and a length before it is used. Tags must
 * increase strictly. Nothing is read behind the end of the bytes.
 *
 * Encoding appends the whole message to a writer, or nothing. A field of type `records` can be left out: then a callback learns where in
 * the output its bytes belong. In this way a Fetch response is sent as encoded fields and file ranges, without copying records.
 *
 * The depth of recursion depends on the schema, never on input. No state: any thread. */
#ifndef SKIFF_PROTO_CODEC_H
#define SKIFF_PROTO_CODEC_H

#include "common/arena.h"
#include "common/attr.h"
#include "common/err.h"
#include "common/prng.h"
#include "common/reader.h"
#include "common/writer.h"
#include "gen/kmsg.h"

const char *codec_name(enum kmsg kmsg);
bool codec_has_version(enum kmsg kmsg, int16_t version);
bool codec_is_flexible(enum kmsg kmsg, int16_t version);
/* The size of the C struct. */
size_t codec_struct_size(enum kmsg kmsg);

/* -- reading ------------------------------------------------------------------------------------------------------- */

/* The limit of the arena for a message of `wire_size` bytes: a multiple of that, but at most DECODE_BYTES_MAX. */
size_t codec_decode_budget(size_t wire_size);
/* Reads one message, and leaves the reader behind it. `message` is the struct of `kmsg`, which must have this version. Fields that the
 * version does not have get their defaults. ERR_CORRUPT: malformed; ERR_LIMIT: the message needs more than the arena's limit. */
enum err codec_decode(enum kmsg kmsg, int16_t version, struct reader *r, struct arena *arena, void *message);
/* The same, but further bytes behind the message are ERR_CORRUPT. */
enum err codec_decode_exact(enum kmsg kmsg, int16_t version, struct slice bytes, struct arena *arena, void *message);
/* The same for a client's request: ignores further bytes behind the message, as Kafka does. librdkafka 2.x leaves three zero bytes behind a
 * Metadata request for all topics. */
enum err codec_decode_request(enum kmsg kmsg, int16_t version, struct slice bytes, struct arena *arena, void *message);
/* What a request may contain. Decoding stops where it passes a limit. */
struct decode_limits {
    size_t entries;     /* of all lists, but those of single bytes */
    size_t field_bytes; /* all but records */
    uint8_t copies;     /* of equal entries in the message's own lists only so many are kept, and counted; 0: all */
    uint64_t seed;      /* for finding those */
    /* Out. */
    bool has_too_many_entries, has_too_many_bytes;
};
/* As codec_decode_request(). After ERR_LIMIT the message has the entries that were read, and later fields are zero or null. */
enum err codec_decode_limited(enum kmsg kmsg, int16_t version, struct slice bytes, struct decode_limits *limits, struct arena *arena,
                              void *message);

/* Finds an int32 field by its name, only in the message itself, not in inner structs. NULL: the version has no such field. */
int32_t *codec_find_i32(enum kmsg kmsg, int16_t version, void *message, const char *name);
/* The same for a string, which the version must have. */
struct slice codec_find_string(enum kmsg kmsg, int16_t version, const void *message, const char *name);
/* Whether the message has a field of that name, also in inner structs and arrays. */
bool codec_has_field(enum kmsg kmsg, int16_t version, const char *name);
/* Whether the encoded message begins with the int32 field of that name. */
bool codec_begins_with(enum kmsg kmsg, int16_t version, const char *name);

/* -- writing ------------------------------------------------------------------------------------------------------- */

/* Many fields have a default other than zero: -1, "" or null. So create a message, or the elements of an array, with one of these two, and
 * then set what differs.
 *     struct fetch_response *response = CODEC_NEW(arena, fetch_response, 1);
 *     response->responses = CODEC_NEW(arena, fetch_response_responses, n);     a count is set by hand
 *     struct fetch_request request;
 *     CODEC_INIT(fetch_request, &request); */
#define CODEC_NEW(arena, name, count) ((struct name *)codec_new(arena, KMSG_STRUCT_##name, count))
#define CODEC_INIT(name, pointer)     codec_init_struct(KMSG_STRUCT_##name, 1 ? (pointer) : (struct name *)NULL)
/* Allocates an array of `count` structs. The arena must have room. */
void *codec_new(struct arena *arena, enum kmsg_struct of, size_t count);
void codec_init_struct(enum kmsg_struct of, void *at);
/* Sets all fields to their defaults, and nullable structs to NULL. */
void codec_set_defaults(enum kmsg kmsg, void *message);
/* After an error nothing is written.
 *
 * ERR_INVALID: a field is null, but this version does not allow that; or a field is set that this version does not have and that must not
 * be dropped.
 *
 * ERR_LIMIT: a string is longer than 32767 bytes, the message has more than ANSWER_BYTES_MAX without its records, or more than 2 GiB in
 * all. */
enum err codec_encode(enum kmsg kmsg, int16_t version, const void *message, struct writer *w);
/* Encodes the answer to a request of that API and version. Like codec_encode(), but replaces all error codes that the version does not know
 * by older ones (kafka_error_for()). */
enum err codec_encode_answer(int16_t api_key, int16_t api_version, const void *response, struct writer *w);
/* Called for a field of type `records` that was left out of the output. Its bytes belong in front of output byte `position`, counted from
 * the writer's start. The codec never reads what records.p points to, so that may be any non-NULL pointer that the caller can recognise. */
typedef void codec_records_fn(void *context, size_t position, struct slice records);
/* Leaves out all records that are not empty, and calls `on_records` for each field in order. With `on_records` NULL they are copied.
 * *records_bytes (may be NULL) is the size of all records. */
enum err codec_encode_pieces(enum kmsg kmsg, int16_t version, const void *message, struct writer *w, codec_records_fn *on_records,
                             void *context, size_t *records_bytes);
/* The same for an answer. */
enum err codec_encode_answer_pieces(int16_t api_key, int16_t api_version, const void *response, struct writer *w,
                                    codec_records_fn *on_records, void *context);
/* The number of bytes that codec_encode() would write, with all records. */
enum err codec_size(enum kmsg kmsg, int16_t version, const void *message, size_t *size);

#endif
