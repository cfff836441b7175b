/* The way of a record from librdkafka to the output of `skiff consume`: through the reader and the filter, into a line, and with a note on
 * stderr if it is marked. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RECORD_LINE_H
#define SKIFF_BROKER_CLI_RECORDS_RECORD_LINE_H

#include "broker/cli/admin/names.h"
#include "broker/cli/reader/record_filter.h"
#include "broker/cli/records/console.h"
#include "broker/cli/records/record_text.h"

/* All zero is empty. */
struct record_line {
    struct writer text;
    struct line_note *notes;
};

/* Set the first members, and leave the rest zero. */
struct record_lines {
    struct console *console;
    struct record_reader *reader;
    struct record_filter *filter;
    struct record_layout layout; /* unless the console prints JSON */
    bool names_topics;           /* in notes, since there may be several */
    bool follows;                /* so what a filter could not test is noted at once */
    bool needs_lookups;          /* the caller stops at a record that a failed lookup leaves untested */
    int64_t read_count, printed_count;
    struct record_header *headers;
    size_t header_capacity;
    int64_t mark_counts[MARK_BAD + 1]; /* of printed keys and values */
    bool has_noted_untested;
    struct names noted_reasons;
    int64_t noted_bad_count, note_window_us, window_note_count;
};

/* Fills an empty line. Returns false, and leaves it empty, if the filter rejects the record. */
bool record_lines_format(struct record_lines *lines, const rd_kafka_message_t *message, struct record_line *line);
/* Leaves the line empty, but keeps its memory. */
void record_lines_print(struct record_lines *lines, struct record_line *line);
/* Says how many marks there were, unless each had its note. Frees the reader and the filter. */
void record_lines_end(struct record_lines *lines);
void record_line_deinit(struct record_line *line);

#endif
