/* A record as JSON. Bytes that are text stay text; others become {"base64": ...}. */
#ifndef SKIFF_BROKER_DASHBOARD_RECORD_JSON_H
#define SKIFF_BROKER_DASHBOARD_RECORD_JSON_H

#include "broker/command/json.h"
#include "proto/records/record_batch.h"

/* Writes an element of an array. A very large record is cut, and has "truncated". */
void page_put_record(struct json *json, int32_t partition, struct record record);

#endif
