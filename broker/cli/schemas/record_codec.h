/* The schemas of a registry, for the reader of records and for encoding. It keeps those that it has fetched. Main thread. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_RECORD_CODEC_H
#define SKIFF_BROKER_CLI_SCHEMAS_RECORD_CODEC_H

#include "broker/cli/reader/schema_supplier.h"
#include "broker/cli/schemas/registry_client.h"

struct record_codec;

/* The registry client must outlive the codec. */
struct record_codec *record_codec_create(struct registry_client *registry);
/* Takes NULL. */
void record_codec_destroy(struct record_codec *codec);
/* For record_reader_create(). */
struct schema_supplier record_codec_supplier(struct record_codec *codec);

/* Valid until the next call with the codec. If `json` and `failure` are both null, the bytes name no schema. */
struct decoded_value {
    struct slice json;   /* one line; null if the bytes were not decoded */
    const char *failure; /* why not, although they seem to name a schema */
    int32_t schema_id;   /* -1 if there is none, or a GUID names the schema */
    const char *schema_type;
};
/* By the default context. `header` is the value of the record's last VALUE_KEY_HEADER or VALUE_VALUE_HEADER, or null. */
struct decoded_value record_codec_decode(struct record_codec *codec, struct slice bytes, struct slice header);

/* A schema to encode with. It lives as long as the codec. */
struct record_encoder;
/* `version` is a number, or NULL for the latest. Returns NULL if that fails; record_codec_reason() says why. */
struct record_encoder *record_codec_encoder(struct record_codec *codec, struct slice subject, const char *version);
const char *record_codec_reason(const struct record_codec *codec);
const struct record_schema *record_encoder_schema(const struct record_encoder *encoder);
/* As value_encode(). */
struct slice record_encode(struct record_encoder *encoder, struct slice message, struct slice json, struct value_error *error);

#endif
