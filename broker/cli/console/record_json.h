/* A record as JSON. Bytes that are text stay text; others become {"base64": ...}. */
#ifndef SKIFF_BROKER_CLI_CONSOLE_RECORD_JSON_H
#define SKIFF_BROKER_CLI_CONSOLE_RECORD_JSON_H

#include "broker/cli/console/page_internal.h"

struct record_form {
    bool is_decoded;   /* it also has what job->reader makes of its key and value */
    bool has_defaults; /* of Protobuf */
    bool has_times;
};

/* Writes the array "records". It first drops the picks for which the answer has no room. A very large record is cut, and has "truncated".
 */
void page_put_records(struct page_job *job, struct record_picks *picks, struct record_form form);

#endif
