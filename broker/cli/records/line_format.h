/* How console-producer cuts a line into headers, key and value. */
#ifndef SKIFF_BROKER_CLI_RECORDS_LINE_FORMAT_H
#define SKIFF_BROKER_CLI_RECORDS_LINE_FORMAT_H

#include "broker/cli/records/sender.h"

struct line_format {
    bool has_key, has_headers, ignores_errors;
    const char *key_end, *headers_end, *header_end, *header_key_end;
    const char *null_marker; /* or NULL */
};

NODISCARD bool line_format_init(struct line_format *format, struct console *console);
/* Returns false if the line does not have the format. */
NODISCARD bool line_format_send(const struct line_format *format, struct sender *sender, struct slice line);
/* Cuts what stands before the separator off *rest. Returns false, and changes nothing, if the separator is not there. */
bool line_cut(struct slice *rest, const char *separator, struct slice *part);

#endif
