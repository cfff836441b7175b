/* Turns a record into what is shown of it: decodes its key and its value, and marks those that are not in their topic's format. README.md
 * says which schema is used. It decodes a part only when that is asked for. One owner thread. */
#ifndef SKIFF_BROKER_CLI_READER_RECORD_READER_H
#define SKIFF_BROKER_CLI_READER_RECORD_READER_H

#include "broker/cli/reader/decoders.h"
#include "broker/cli/reader/schema_supplier.h"
#include "broker/registry/formats/value_type.h"
#include "proto/records/record_batch.h"

enum part_side { PART_KEY, PART_VALUE, PART_SIDES };
static inline const char *part_side_name(enum part_side side) { return side == PART_KEY ? "key" : "value"; }

/* A record as it is stored. */
struct plain_record {
    const char *topic;
    int32_t partition;
    int64_t offset, timestamp;  /* a negative timestamp: none */
    const char *timestamp_type; /* "CreateTime", "LogAppendTime" or NULL */
    struct slice key, value;    /* may be null */
    const struct record_header *headers;
    size_t header_count;
};

/* The `header` for value_read_frame(): null unless a header names the schema of this side. */
struct slice plain_record_id_header(const struct plain_record *record, enum part_side side);

/* DECODER_SCHEMA needs `subject` or `schema`. What these point to must outlive the reader. */
struct decoder {
    enum decoder_kind kind;
    const char *subject; /* an id must be one of its versions, and bytes without an id are read by the latest */
    const struct record_schema *schema;
    const char *message; /* of a Protobuf schema, for bytes without an id; NULL: the first */
};

enum part_mark {
    MARK_NONE,
    MARK_UNSURE,    /* it is decoded by a schema that is only likely, or it is raw and the topic's format could not be looked up */
    MARK_UNDECODED, /* it seems to name a schema but is not decoded, and may be good or bad */
    MARK_BAD,       /* it is not in the topic's format, or in that of the chosen decoder */
};

/* A key or a value. */
struct record_part {
    struct slice bytes;        /* as stored */
    struct slice text;         /* as shown */
    struct slice data;         /* `text`, but without a schema id in front */
    enum decoder_kind decoder; /* that has made `text`: DECODER_RAW if it is the bytes, and DECODER_REGISTRY for DECODER_AUTO */
    bool is_json;              /* `text` is one line of JSON, without blanks */
    enum part_mark mark;       /* JSON that breaks its JSON Schema is MARK_BAD and `is_json` */
    bool may_be_plain;         /* of MARK_UNDECODED: the topic has no subject, and the bytes are no value of any schema */
    const char *reason;        /* of the mark, as the end of a sentence; otherwise NULL */
    /* Of the schema, also if the bytes do not fit it. -1 or NULL for what is not known. */
    int32_t schema_id, version;
    const char *schema_type, *subject;
    const char *message;      /* Protobuf: its full name */
    const char *omission;     /* see value_omission() */
    struct value_frame frame; /* as a schema has read it; it has neither an id nor a GUID if the bytes name none */
    struct value_notes notes; /* on `text` */
    struct typed_value typed; /* of record_reader_typed_value(); it has no type unless a schema has read the bytes */
};

struct record_reader;

/* `decoders` has PART_SIDES elements; NULL stands for DECODER_AUTO. */
struct record_reader *record_reader_create(struct schema_supplier supplier, const struct decoder *decoders);
/* Takes NULL. */
void record_reader_destroy(struct record_reader *reader);

/* These make a record the reader's current one. What it points to must stay until the next. */
void record_reader_take(struct record_reader *reader, const struct plain_record *record);
void record_reader_take_stored(struct record_reader *reader, const char *topic, int32_t partition, const char *timestamp_type,
                               struct record record);
const struct plain_record *record_reader_record(const struct record_reader *reader);
enum decoder_kind record_reader_decoder(const struct record_reader *reader, enum part_side side);
/* Valid until the next record. `with_defaults`: Protobuf's fields that have their default are shown, too. */
const struct record_part *record_reader_part(struct record_reader *reader, enum part_side side, bool with_defaults);
/* The value with its type, in place of its text. JSON without a schema id is read by the topic's JSON Schema. The type is valid until the
 * next call with the reader. *memory gets the bytes that the record takes by now. */
const struct record_part *record_reader_typed_value(struct record_reader *reader, size_t *memory);
/* Whether the registry has failed to supply a schema for the current record, as opposed to saying that there is none. */
bool record_reader_has_failed_lookup(const struct record_reader *reader);
/* From now on, a key or value without a schema id waits for its topic's format even if the registry is slow. */
void record_reader_insist_on_formats(struct record_reader *reader);

/* The latest schema of the subject that the topic's keys or values are expected to have. Valid until the next call with the reader. */
struct schema_match record_reader_format(struct record_reader *reader, const char *topic, enum part_side side);

#endif
