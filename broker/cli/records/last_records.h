/* Finds the newest records that pass the filters, for `skiff consume --last`.
 *
 * It reads windows backwards from the end of each partition, each larger than the one before, until older records cannot matter. So gaps
 * of compaction, markers and filters cost more windows, and no record. Memory is that of twice the wanted lines. */
#ifndef SKIFF_BROKER_CLI_RECORDS_LAST_RECORDS_H
#define SKIFF_BROKER_CLI_RECORDS_LAST_RECORDS_H

#include "broker/cli/records/range_reader.h"
#include "broker/cli/records/record_line.h"

#define LAST_RECORDS_MAX 1000000

/* Searches between `from` and `to` of the reader's ranges, and leaves `from` at `to`. Writes the lines to stdout, merged by timestamp;
 * each partition keeps its order. Returns false, and prints nothing, if the search was cut short. */
bool last_records_print(struct range_reader *reader, struct record_lines *lines, size_t count);

#endif
