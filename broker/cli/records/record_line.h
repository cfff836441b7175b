/* Turns a record into the line that `skiff consume` prints: decodes it, applies the filters, and formats it. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RECORD_LINE_H
#define SKIFF_BROKER_CLI_RECORDS_RECORD_LINE_H

#include "broker/cli/records/topic_access.h"
#include "common/writer.h"

#define RECORD_COLUMN_NAMES "timestamp,partition,offset,key,headers,value"
#define RECORD_COLUMNS_MAX  16

/* Set the first members, and leave the rest zero. */
struct record_lines {
    struct console *console;
    const struct topic_access *access;
    bool is_raw;                     /* nothing is decoded */
    struct cli_texts texts, headers; /* a record must have all of these, and the key */
    const char *key;
    uint8_t columns[RECORD_COLUMNS_MAX];
    size_t column_count;
    bool escapes; /* control characters, since stdout is a terminal */
    int64_t undecoded_count;
};

/* `columns` is a list of RECORD_COLUMN_NAMES. Returns false if it is not. */
NODISCARD bool record_lines_init(struct record_lines *lines, const char *columns);
/* Appends the line with its end. Returns false, and appends nothing, if a filter rejects the record. */
bool record_lines_format(struct record_lines *lines, const rd_kafka_message_t *message, struct writer *out);

#endif
