/* A record as one line of JSON, for `skiff consume --json` and the console's download. docs/use/records.md has its members. */
#ifndef SKIFF_BROKER_CLI_READER_JSON_LINE_H
#define SKIFF_BROKER_CLI_READER_JSON_LINE_H

#include "broker/cli/reader/record_reader.h"
#include "common/json.h"

/* Appends the reader's current record, whole and with a line end. */
void json_line_write(struct record_reader *reader, bool with_defaults, struct writer *out);
/* Writes an array with an object for each of the part's times: {"path":["items",0,"at"],"ms":1798548976471,"kind":"instant"}. The other
 * kinds are "local", which has no zone, and "date". */
void record_part_put_times(const struct record_part *part, struct json *json, const char *key);

#endif
