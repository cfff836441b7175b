/* A record as text, for `skiff consume`: the columns of --print, or a --format as kcat and rpk have it. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RECORD_TEXT_H
#define SKIFF_BROKER_CLI_RECORDS_RECORD_TEXT_H

#include "broker/cli/reader/record_reader.h"

#define RECORD_COLUMN_NAMES "topic,timestamp,partition,offset,key,headers,value,error"

/* Set the first members, and leave the rest zero. */
struct record_layout {
    struct arena *arena;
    bool with_defaults;
    bool is_for_terminal; /* control characters are escaped, and a mark stands before its key or value */
    struct text_piece *pieces;
    const char *null_text, *null_header_text;
    bool counts_records;
    int64_t count;
};

/* `columns` is a list of RECORD_COLUMN_NAMES. Returns false if it is not. */
NODISCARD bool record_layout_set_columns(struct record_layout *layout, const char *columns);
/* Returns NULL, or what is wrong with the format. */
const char *record_layout_set_format(struct record_layout *layout, const char *format);
/* Appends the reader's current record. */
void record_layout_write(struct record_layout *layout, struct record_reader *reader, struct writer *out);

#endif
