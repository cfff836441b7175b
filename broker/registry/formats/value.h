/* Checks, decodes and encodes the keys and values of records by their schema, in the wire format of Confluent's serializers. DESIGN.md has
 * the JSON of each format, and the differences from the formats' own libraries.
 *
 * Each call is bounded in depth and memory, and takes steps in proportion to its input. It needs 1 MiB of stack. */
#ifndef SKIFF_BROKER_REGISTRY_FORMATS_VALUE_H
#define SKIFF_BROKER_REGISTRY_FORMATS_VALUE_H

#include "broker/registry/formats/schema.h"

#define VALUE_DEPTH_MAX      200u        /* of records, messages, objects, arrays and maps within each other */
#define VALUE_OUTPUT_MAX     (64u << 20) /* bytes that one call decodes or encodes to */
#define VALUE_STEPS_BASE     1000000u    /* a call may take these steps, and VALUE_STEPS_PER_BYTE for each byte of its input */
#define VALUE_STEPS_PER_BYTE 200u
#define VALUE_GUID_SIZE      16u

/* The record headers that name the schema in place of a prefix. */
#define VALUE_KEY_HEADER   "__key_schema_id"
#define VALUE_VALUE_HEADER "__value_schema_id"
static inline bool value_is_id_header(struct slice name, bool is_of_key)
{
    return slice_equal(name, is_of_key ? SLICE_LITERAL(VALUE_KEY_HEADER) : SLICE_LITERAL(VALUE_VALUE_HEADER));
}

/* Both texts are UTF-8 without control characters. */
struct value_error {
    char path[192];    /* "items[2].price"; empty if the fault is not in a field */
    char message[512]; /* with the path: "field items[2].price: expected a double, but found \"x\"" */
};

/* A key or a value, split into the name of its schema and its data. The slices point into the record. */
struct value_frame {
    int32_t id;           /* -1 if `guid` names the schema */
    struct slice guid;    /* VALUE_GUID_SIZE bytes, or null */
    struct slice indexes; /* what follows the id in a header: Protobuf's message indexes. If null, `data` begins with them. */
    struct slice data;
};

/* Reads the magic byte and the id from `header`, or from the start of `bytes` if `header` is null. `header` is the value of the record's
 * last VALUE_KEY_HEADER or VALUE_VALUE_HEADER. */
NODISCARD bool value_read_frame(struct slice bytes, struct slice header, struct value_frame *frame, struct value_error *error);

/* Reads and writes the values of one schema, and keeps what it has prepared for that, such as compiled patterns. One owner thread; any
 * number of codecs may share a schema, which must outlive them. */
struct value_codec;
struct value_codec *value_codec_create(const struct schema *schema);
/* `codec` may be NULL. */
void value_codec_destroy(struct value_codec *codec);
const struct schema *value_codec_schema(const struct value_codec *codec);
/* The memory that the codec keeps between calls. `codec` may be NULL. */
size_t value_codec_memory(const struct value_codec *codec);
/* Limits that and the memory of a call together. If a check fails and value_codec_lacks_memory() is true, the data may still be valid. */
void value_codec_limit_memory(struct value_codec *codec, size_t bytes);
bool value_codec_lacks_memory(const struct value_codec *codec);

/* NULL, or the library that this type of schema may need and that is missing. A check that does need it fails, and names it. */
const char *value_missing_library(enum schema_type type);

/* Whether the data is a value of the schema. Data that exceeds a limit is not. */
NODISCARD bool value_check(struct value_codec *codec, const struct value_frame *frame, struct value_error *error);
/* For a caller that bounds the time of many checks. Subtracts the steps that it takes, each some nanoseconds long, from *steps_left. If it
 * returns false and leaves none, the data may still be valid. */
NODISCARD bool value_check_within(struct value_codec *codec, const struct value_frame *frame, uint64_t *steps_left,
                                  struct value_error *error);

/* What a check cannot evaluate, and so lets pass, as in: the pattern "(a" (missing closing parenthesis). It names up to three such parts of
 * the schema, and counts the others. Null if there is none. The text is in `arena`, and is UTF-8 without control characters. */
struct slice value_unchecked(const struct schema *schema, struct arena *arena);
#define VALUE_UNCHECKED_WORDS "has parts that schema.check=content cannot check, and lets pass"

/* The name that Confluent's RecordNameStrategy takes for the subject: of the Avro type, of the Protobuf message, or the JSON Schema's
 * title. It lives as long as the schema. Null if there is none. `steps_left` is as for value_check_within(). */
struct slice value_type_name(struct value_codec *codec, const struct value_frame *frame, uint64_t *steps_left, struct value_error *error);

/* The value as one line of JSON, without a line end and with all control characters escaped. It may have integers of 64 bits. Null if the
 * data does not fit the schema. The text is valid until the next call with this codec. */
struct slice value_decode(struct value_codec *codec, const struct value_frame *frame, struct value_error *error);
/* The same, but Protobuf's fields without presence are printed even if they have their default: 0, "", the first value of an enum, or an
 * empty list or map. Both texts encode to the same bytes. If the defaults would take the call beyond a limit, they are left out. */
struct slice value_decode_with_defaults(struct value_codec *codec, const struct value_frame *frame, struct value_error *error);

/* What the data has that the text just decoded lacks, and what encoding that text would therefore lose, as in: the field with the number 3,
 * which its schema lacks. NULL if there is nothing. Only Protobuf has such parts. Valid until the next call with this codec. */
const char *value_omission(const struct value_codec *codec);

/* What the schema says about a place in the decoded text, and the JSON does not show. */
struct value_note {
    uint32_t at;
    enum value_note_kind {
        VALUE_TIME_INSTANT, /* Avro's timestamps and dates, and Protobuf's Timestamp: at the start of the number or string */
        VALUE_TIME_LOCAL,
        VALUE_TIME_DATE,
        VALUE_UNION,     /* at the brace of the object in which an Avro union wraps a value that has no members */
        VALUE_FIELD_NAME /* at the colon of a Protobuf field that has another name in the schema */
    } kind;
    union {
        int64_t ms;        /* since 1970, rounded down */
        struct slice name; /* lives as long as the schema */
    };
};
static inline bool value_note_is_time(const struct value_note *note) { return note->kind <= VALUE_TIME_DATE; }

#define VALUE_NOTES_MAX 1000000u
struct value_notes {
    struct value_note *at; /* in the order of the text */
    size_t count;
    bool is_cut; /* there would be more than VALUE_NOTES_MAX */
};
/* Those of the text that was just decoded. Valid until the next call with this codec. */
struct value_notes value_notes(const struct value_codec *codec);

/* The bytes of a key or value: the magic byte, `id`, Protobuf's message indexes and the data. Null if `json` does not fit the schema. The
 * bytes are valid until the next call with this codec.
 *
 * `message` names a Protobuf message of the schema's own file, with or without the package. If it is null, the first one is taken. */
struct slice value_encode(struct value_codec *codec, int32_t id, struct slice message, struct slice json, struct value_error *error);
/* Makes a result of value_encode() name its schema as `like` does: in a header, by a GUID, or by an id. Copies to `arena` if need be. */
struct slice value_frame_like(const struct value_codec *codec, struct slice encoded, const struct value_frame *like, struct arena *arena);
/* The `indexes` of a frame for bytes that have none. Null if there is no such message. `message` and their life are as above. */
struct slice value_message_indexes(struct value_codec *codec, struct slice message, struct value_error *error);

/* One line of JSON that value_encode() takes, for a user to edit: it has every field, and one item in each list and map. A type is not
 * repeated within itself, and behind some thousand values only those follow that are required. `message` and the text's life are as for
 * value_encode(). Null if no value can be made.
 *
 * A JSON Schema may demand what this cannot work out, such as a match of an intricate pattern. The text is returned anyway, and
 * error->message names the field that the user must correct. Otherwise that message is empty. */
struct slice value_example(struct value_codec *codec, struct slice message, struct value_error *error);

#endif
