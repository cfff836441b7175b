/* Decodes keys and values to JSON and encodes them, by the schemas of a registry. It fetches each schema once. Main thread. */
#ifndef SKIFF_BROKER_CLI_SCHEMAS_RECORD_CODEC_H
#define SKIFF_BROKER_CLI_SCHEMAS_RECORD_CODEC_H

#include "broker/cli/schemas/registry_client.h"
#include "broker/registry/formats/value.h"

struct record_codec;

/* The registry client must outlive the codec. */
struct record_codec *record_codec_create(struct registry_client *registry);
/* Takes NULL. */
void record_codec_destroy(struct record_codec *codec);

/* Valid until the next call with the codec. If `json` and `failure` are both null, the bytes name no schema. */
struct decoded_value {
    struct slice json;   /* one line; null if the bytes were not decoded */
    const char *failure; /* why not, although they seem to name a schema */
    int32_t schema_id;   /* -1 if there is none, or a GUID names the schema */
    const char *schema_type;
};
/* `header` is the value of the record's last VALUE_KEY_HEADER or VALUE_VALUE_HEADER, or null. */
struct decoded_value record_codec_decode(struct record_codec *codec, struct slice bytes, struct slice header);

/* A schema to encode with. It lives as long as the codec. */
struct record_encoder;
/* `version` is a number, or NULL for the latest. Returns NULL if that fails; record_codec_reason() says why. */
struct record_encoder *record_codec_encoder(struct record_codec *codec, struct slice subject, const char *version);
const char *record_codec_reason(const struct record_codec *codec);
/* As value_encode(). */
struct slice record_encode(struct record_encoder *encoder, struct slice message, struct slice json, struct value_error *error);

#endif
