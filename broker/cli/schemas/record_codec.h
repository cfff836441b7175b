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

/* A schema to encode with. It lives as long as the codec. */
struct record_encoder;
/* `version` is a number, or NULL for the latest. Returns NULL if that fails; record_codec_reason() says why. */
struct record_encoder *record_codec_encoder(struct record_codec *codec, struct slice subject, const char *version);
const char *record_codec_reason(const struct record_codec *codec);
const struct record_schema *record_encoder_schema(const struct record_encoder *encoder);
/* As value_encode(). */
struct slice record_encode(struct record_encoder *encoder, struct slice message, struct slice json, struct value_error *error);

#endif
