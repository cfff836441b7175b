/* The ways to show a key or a value, and those of them that need no schema. No state: any thread. */
#ifndef SKIFF_BROKER_CLI_READER_DECODERS_H
#define SKIFF_BROKER_CLI_READER_DECODERS_H

#include "broker/registry/formats/value.h"
#include "common/writer.h"

/* In the order of enum decoder_kind. The last kind needs a schema, so a name alone cannot choose it. */
#define DECODER_NAMES "auto|raw|text|json|short|int|long|float|double|hex|internal|registry"

enum decoder_kind {
    DECODER_AUTO, /* by a schema if it is the topic's, otherwise raw */
    DECODER_RAW,
    DECODER_TEXT, /* raw, but it must be UTF-8 */
    DECODER_JSON,
    DECODER_SHORT, /* numbers are big-endian, as Kafka's serializers write them */
    DECODER_INT,
    DECODER_LONG,
    DECODER_FLOAT,
    DECODER_DOUBLE,
    DECODER_HEX,
    DECODER_INTERNAL, /* the records of Kafka's coordinators */
    DECODER_REGISTRY, /* by the schema that the bytes name, whatever its subject */
    DECODER_SCHEMA,   /* by a given subject or schema, with or without an id in front */
};

NODISCARD bool decoder_parse(struct slice name, enum decoder_kind *kind);
/* "schema" for DECODER_SCHEMA. */
struct slice decoder_name(enum decoder_kind kind);
/* Whether DECODER_INTERNAL is made for this topic. DECODER_AUTO leaves its records raw. */
bool decoder_is_internal_topic(const char *topic);

/* How many bytes at the start are UTF-8. */
size_t decoder_utf8_prefix(struct slice bytes);
/* From DECODER_TEXT to DECODER_HEX. Appends what is shown: JSON, hex, or nothing for text. False if the bytes do not fit. */
NODISCARD bool decode_without_schema(enum decoder_kind kind, struct slice bytes, struct writer *out, struct value_error *error);
/* Appends the JSON of the value, or that of the key if `value` is null. */
NODISCARD bool decode_internal_record(const char *topic, struct slice key, struct slice value, struct writer *out,
                                      struct value_error *error);

#endif
