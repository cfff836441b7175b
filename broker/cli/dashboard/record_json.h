/* A record as JSON. Bytes that are text stay text; others become {"base64": ...}. */
#ifndef SKIFF_BROKER_CLI_DASHBOARD_RECORD_JSON_H
#define SKIFF_BROKER_CLI_DASHBOARD_RECORD_JSON_H

#include "broker/cli/dashboard/record_scan.h"
#include "common/json.h"

/* Writes an element of an array. A very large record is cut, and has "truncated". */
void page_put_record(struct json *json, const struct scan_pick *pick);

#endif
