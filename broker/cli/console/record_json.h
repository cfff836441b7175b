/* A record as JSON. Bytes that are text stay text; others become {"base64": ...}. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_RECORD_JSON_H
#define SKIFF_BROKER_CLI_CONSOLE_RECORD_JSON_H

#include "broker/cli/console/record_scan.h"
#include "broker/cli/schemas/record_codec.h"
#include "common/json.h"

/* Writes an element of an array. A very large record is cut, and has "truncated". With a codec, what has a schema is also decoded. */
void page_put_record(struct json *json, const struct scan_pick *pick, struct record_codec *codec);
/* Decodes the record's key or its value. */
struct decoded_value page_decode_record(struct record_codec *codec, struct record record, bool is_key);

#endif
