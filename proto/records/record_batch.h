/* Record batches in format 2, the only one that Kafka 4 writes. The format is the same in memory, on the wire and on disk:
 *
 *     0  baseOffset int64 | 8  batchLength int32 | 12 partitionLeaderEpoch int32 | 16 magic int8 | 17 crc uint32
 *    21  attributes int16 | 23 lastOffsetDelta int32 | 27 baseTimestamp int64 | 35 maxTimestamp int64
 *    43  producerId int64 | 51 producerEpoch int16 | 53 baseSequence int32 | 57 count int32 | 61 records
 *
 * The CRC-32C covers everything from the attributes on, so a leader can set the base offset and the leader epoch without changing it.
 * batchLength counts the bytes behind itself. Only the records are compressed, never the header.
 *
 * A struct record_batch is a decoded header, and points to the bytes that it was read from. No state: any thread. */
#ifndef SKIFF_PROTO_RECORDS_RECORD_BATCH_H
#define SKIFF_PROTO_RECORDS_RECORD_BATCH_H

#include "common/attr.h"
#include "common/err.h"
#include "common/reader.h"
#include "common/writer.h"
#include "proto/errors.h"
#include "proto/records/compression.h"

#define RECORD_BATCH_PREFIX   12 /* baseOffset and batchLength: enough to know the batch's size */
#define RECORD_BATCH_HEADER   61
#define RECORD_BATCH_MAGIC    2
#define RECORD_BATCH_MAGIC_AT 16
#define RECORD_BATCH_CRC_FROM 21 /* the CRC covers the batch from here on */

#define NO_PRODUCER_ID    (-1)
#define NO_PRODUCER_EPOCH (-1)
#define NO_SEQUENCE       (-1)
#define NO_TIMESTAMP      (-1)

enum record_batch_attribute {
    RECORD_BATCH_COMPRESSION = 0x07,
    RECORD_BATCH_LOG_APPEND_TIME = 0x08, /* otherwise create time */
    RECORD_BATCH_TRANSACTIONAL = 0x10,
    RECORD_BATCH_CONTROL = 0x20,
    RECORD_BATCH_DELETE_HORIZON = 0x40, /* baseTimestamp is the delete horizon */
};

struct record_batch {
    int64_t base_offset;
    int32_t partition_leader_epoch;
    uint32_t crc;
    int16_t attributes;
    int32_t last_offset_delta;
    int64_t base_timestamp, max_timestamp;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t base_sequence;
    int32_t count;
    struct slice bytes; /* the whole batch */
};

/* Reads the size of the batch at the start of `bytes`, which needs RECORD_BATCH_PREFIX bytes. ERR_AGAIN: there are fewer; ERR_CORRUPT: no
 * batch can have that size. */
enum err record_batch_peek_size(struct slice bytes, size_t *size);
/* Reads the header of the batch at the start of `bytes`; more may follow the batch. ERR_AGAIN: the batch is cut short; ERR_CORRUPT: it is
 * not a batch of format 2. Does not check the CRC and the records. */
enum err record_batch_parse(struct slice bytes, struct record_batch *out);
/* The same, but only the header must be there, not the whole batch of *size bytes. out->bytes is the header alone. */
enum err record_batch_parse_header(struct slice bytes, struct record_batch *out, size_t *size);
bool record_batch_is_crc_valid(const struct record_batch *batch);

static inline size_t record_batch_size(const struct record_batch *b) { return b->bytes.n; }
static inline int64_t record_batch_last_offset(const struct record_batch *b) { return b->base_offset + b->last_offset_delta; }
static inline int64_t record_batch_next_offset(const struct record_batch *b) { return record_batch_last_offset(b) + 1; }
static inline struct slice record_batch_payload(const struct record_batch *b)
{
    return slice_make(b->bytes.p + RECORD_BATCH_HEADER, b->bytes.n - RECORD_BATCH_HEADER);
}
/* The value may be unknown: check it with compression_is_known(). */
static inline enum compression record_batch_compression(const struct record_batch *b)
{
    return (enum compression)(b->attributes & RECORD_BATCH_COMPRESSION);
}
static inline bool record_batch_is_transactional(const struct record_batch *b) { return b->attributes & RECORD_BATCH_TRANSACTIONAL; }
static inline bool record_batch_is_control(const struct record_batch *b) { return b->attributes & RECORD_BATCH_CONTROL; }
static inline bool record_batch_is_log_append_time(const struct record_batch *b) { return b->attributes & RECORD_BATCH_LOG_APPEND_TIME; }
static inline bool record_batch_has_producer(const struct record_batch *b) { return b->producer_id != NO_PRODUCER_ID; }
/* Whether compaction has removed records from it. An empty batch without a time is from record_batch_make_gap(). */
static inline bool record_batch_is_thinned(const struct record_batch *b)
{
    return b->count <= b->last_offset_delta && (b->count > 0 || b->max_timestamp != NO_TIMESTAMP);
}
/* A gap with this in place of a sequence number makes the log forget its producers: those before it are another cluster's. */
#define SEQUENCE_FORGETS_PRODUCERS (-2)
static inline bool record_batch_forgets_producers(const struct record_batch *b)
{
    return b->base_sequence == SEQUENCE_FORGETS_PRODUCERS && b->count == 0 && b->max_timestamp == NO_TIMESTAMP &&
           !record_batch_has_producer(b);
}
/* Sequences wrap from INT32_MAX to 0. */
int32_t record_batch_last_sequence(const struct record_batch *batch);

/* -- changing a batch in place ------------------------------------------------------------------------------------- */

/* Sets what the leader assigns, which is outside the CRC. `batch` points to at least a header. */
void record_batch_stamp(uint8_t *batch, int64_t base_offset, int32_t partition_leader_epoch);
/* The next two also adjust the CRC, without reading the records. `size` is the size of the batch. */
void record_batch_set_max_timestamp(uint8_t *batch, size_t size, int64_t max_timestamp);
void record_batch_set_log_append_time(uint8_t *batch, size_t size, int64_t timestamp);
/* These two compute the CRC anew: check it first. */
void record_batch_clear_transactional(uint8_t *batch, size_t size);
void record_batch_set_producer(uint8_t *batch, size_t size, int64_t producer_id, int16_t producer_epoch, int32_t base_sequence);
/* Computes the CRC anew, after other changes. */
void record_batch_set_crc(uint8_t *batch, size_t size);

/* -- records ------------------------------------------------------------------------------------------------------- */

struct record {
    int64_t offset, timestamp;
    int32_t offset_delta;
    struct slice key, value; /* may be null */
    int32_t header_count;
    struct slice headers; /* for record_next_header */
};
struct record_header {
    struct slice key, value; /* the value may be null */
};

/* Reads the records of a batch one by one; decompresses them first if necessary. The slices in a record live as long as the batch's bytes
 * and the iterator. */
struct record_iterator {
    const struct record_batch *batch;
    struct reader r;
    struct buf *decompressed;
    int32_t index; /* of the next record */
};
/* ERR_CORRUPT: the compressed data is damaged; ERR_LIMIT: it expands beyond decompressed_max; ERR_INVALID: unknown codec;
 * ERR_NO_SNAPPY: the batch may be sound. Call record_iterator_deinit() also after an error. */
enum err record_iterator_init(struct record_iterator *it, const struct record_batch *batch, size_t decompressed_max);
void record_iterator_deinit(struct record_iterator *it);
/* Returns false at the end, and at the first damaged record. */
bool record_iterator_next(struct record_iterator *it, struct record *record);
/* Call after the last record: returns whether there were as many as the header says, and nothing behind them. */
bool record_iterator_is_whole(const struct record_iterator *it);
/* Returns false at the end. Damaged headers cannot occur: record_iterator_next() has checked them. */
bool record_next_header(struct record *record, struct record_header *header);

/* The end of a transaction. */
#define TXN_MARKER_BYTES_MAX 4096 /* it is one record of a few bytes */
struct txn_marker {
    bool is_abort;
    int32_t coordinator_epoch;
};
/* False: the batch is no such marker. */
bool record_batch_read_marker(const struct record_batch *batch, struct txn_marker *marker);
/* Returns the control batch (one reference). */
struct buf *record_batch_make_marker(int64_t producer_id, int16_t producer_epoch, struct txn_marker marker, int64_t timestamp);

/* -- validation ---------------------------------------------------------------------------------------------------- */

struct record_batch_rules {
    bool is_from_client;       /* refuse what only brokers may write, such as control batches, and producer ids without a sequence */
    bool is_restore;           /* but accept gaps (record_batch_make_gap()) and log append times, which a restore brings back */
    bool allows_transactional; /* the request has a transactional id */
    bool needs_keys;           /* refuse records without a key: the topic is compacted */
    bool trusts_compressed;    /* check only the header of compressed batches, unless needs_keys */
    size_t bytes_max;          /* max.message.bytes */
    size_t decompressed_max;
    int64_t timestamp_min, timestamp_max; /* refuse create times outside; INT64_MIN and INT64_MAX: no limits */
};

struct record_batch_verdict {
    enum kafka_error error; /* KAFKA_NONE: valid */
    int32_t record_index;   /* the record at fault; -1: the batch as a whole */
    const char *message;    /* static text for the client; NULL when valid */
    int64_t max_timestamp;  /* of the records, if they were read; otherwise from the header */
    bool is_misnumbered;    /* the batch is valid, but the records' offsets are not 0, 1, 2 ...: use record_batch_renumber() */
    bool is_beyond_cap;     /* the batch was refused because it expands beyond decompressed_max */
};
struct record_walker; /* the memory that is needed to open a batch (record_walk.h) */

/* Checks a parsed batch: its size, CRC, header and records. */
struct record_batch_verdict record_batch_validate(struct record_walker *walker, const struct record_batch *batch,
                                                  const struct record_batch_rules *rules);
/* The same. If the batch is valid and compressed, *opened is a buffer with the decompressed records (a reference); otherwise NULL. */
struct record_batch_verdict record_batch_validate_and_open(struct record_walker *walker, const struct record_batch *batch,
                                                           const struct record_batch_rules *rules, struct buf **opened);
/* A record that the rules refuse. */
struct record_fault {
    int32_t index;
    enum kafka_error error;
    const char *message; /* static text */
};
/* For a batch that was refused because of a record: lists all records that are at fault, in order, but at most `max`. Returns their
 * number. */
int32_t record_batch_list_faults(struct record_walker *walker, const struct record_batch *batch, const struct record_batch_rules *rules,
                                 struct record_fault *faults, int32_t max);
/* Parses the records field of one partition in a Produce request, which must hold exactly one batch. Then call record_batch_validate(). */
struct record_batch_verdict record_batch_parse_produced(struct slice records, struct record_batch *out);

/* Appends the `count` records of a valid batch to `out`, with the offsets 0, 1, 2 ... instead of the producer's. */
void record_batch_renumber(struct slice records, int32_t count, struct writer *out);
/* Appends valid records to `out`, with their timestamps relative to `new_base` instead of `old_base`. */
void record_batch_shift_times(struct slice records, int64_t old_base, int64_t new_base, struct writer *out);
/* Appends a batch with the fields of `head` to `out`, and compresses `records` as its attributes say. Fails as the next function. */
enum err record_batch_write(const struct record_batch *head, struct slice records, struct writer *out);
/* Makes a copy of the batch that is compressed with another codec: *out (a reference). `records` are the decompressed records. Offsets,
 * timestamps and producer stay the same. ERR_NO_SNAPPY; ERR_LIMIT: too large for a batch. */
enum err record_batch_convert(const struct record_batch *batch, struct slice records, enum compression type, int32_t level,
                              struct buf **out);

/* -- building ------------------------------------------------------------------------------------------------------ */

/* Builds one batch, for internal topics, tests and the simulator. Begin with record_batch_spec_init(), which means no producer, create time
 * and no compression. Then set what differs. */
struct record_batch_spec {
    int64_t base_offset;
    int32_t partition_leader_epoch;
    enum compression compression;
    bool is_transactional, is_control, is_log_append_time;
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t base_sequence;
};
struct record_batch_builder {
    struct record_batch_spec spec;
    struct writer w; /* header space, then records, uncompressed */
    int32_t count;
    int64_t base_timestamp, max_timestamp;
};
void record_batch_spec_init(struct record_batch_spec *spec);
void record_batch_builder_init(struct record_batch_builder *b, const struct record_batch_spec *spec);
/* Appends a record. Its offset is one higher than the last one's. */
void record_batch_builder_add(struct record_batch_builder *b, int64_t timestamp, struct slice key, struct slice value,
                              const struct record_header *headers, int32_t header_count);
/* The size so far, before compression. */
size_t record_batch_builder_size(const struct record_batch_builder *b);
/* Returns the finished batch (one reference). There must be at least one record. Do not use the builder afterwards. */
struct buf *record_batch_builder_finish(struct record_batch_builder *b);
/* Frees the builder without making a batch. */
void record_batch_builder_deinit(struct record_batch_builder *b);
/* Returns a gap (one reference): a batch that takes up `span` offsets and holds no record, as Kafka's compaction leaves them. Replicas
 * store it like any other, and consumers step over it. */
struct buf *record_batch_make_gap(int32_t span);

#endif
