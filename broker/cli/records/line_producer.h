/* Sends the lines of stdin as records, for `skiff produce` and `skiff console-producer`. */
#ifndef SKIFF_BROKER_CLI_RECORDS_LINE_PRODUCER_H
#define SKIFF_BROKER_CLI_RECORDS_LINE_PRODUCER_H

#include "broker/cli/records/sender.h"
#include "common/writer.h"

#define LINE_BYTES_MAX (128 << 20)

/* Set the first members, and leave the rest zero. */
struct line_producer {
    struct sender sender;
    /* Makes a record of the line, and calls sender_send(). After false no further line is read. */
    bool (*send)(struct line_producer *producer, struct slice line);
    bool is_synchronous;
    bool drops_mark;           /* UTF-8's byte-order mark; Kafka's tool sends it */
    const struct slice *given; /* optional: these take the place of stdin */
    size_t given_count;
    int64_t line_number; /* of the last line, from 1 */
    struct writer line;  /* what has been read of the next one */
    bool prompts, is_behind_return;
};

/* Takes an open sender, and closes it. Returns whether all lines were read and written. */
NODISCARD bool line_producer_run(struct line_producer *producer);

#endif
