/* How console-consumer prints a record: as one of Kafka's message formatters, or as JSON. */
#ifndef SKIFF_BROKER_CLI_RECORDS_FORMATTER_H
#define SKIFF_BROKER_CLI_RECORDS_FORMATTER_H

#include "broker/cli/records/console.h"
#include "broker/cli/offline/value_type.h"

struct formatter {
    struct console *console;
    /* Returns false, without output, if the record does not fit the formatter or a deserializer. */
    bool (*print)(const struct formatter *formatter, const rd_kafka_message_t *message);
    unsigned columns; /* a bit for each */
    const char *column_end, *line_end, *header_end, *null_text;
    const struct value_type *key_type, *value_type, *header_type;
};

NODISCARD bool formatter_init(struct formatter *formatter, struct console *console);

#endif
