/* `skiff produce --records`: sends records again, from the JSON that `skiff consume --json` and the console's download write.
 *
 * A decoded key or value comes as JSON and as its bytes. The bytes are sent only if they still decode to that JSON; otherwise the user has
 * corrected it, and it is encoded by the same schema. If neither can be shown, the line is refused. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RESEND_H
#define SKIFF_BROKER_CLI_RECORDS_RESEND_H

#include "broker/cli/records/record_input.h"
#include "broker/cli/records/send_checks.h"

#define RESEND_SETTLED_MAX 64

/* Set the first members, and leave the rest zero. */
struct resend {
    struct send_checks *checks;
    struct record_encoder *encoders[PART_SIDES]; /* optional: all keys or values are encoded anew by these */
    const char *message;                         /* optional, for the values' encoder */
    bool keeps_partitions, keeps_bytes;
    bool replaces_timestamps;
    struct arena arena;    /* of the current record */
    struct writer unended; /* the lines so far of a record that has several */
    int64_t first_line;    /* of that record */
    int64_t open_brackets;
    int64_t markers, uncommitted;         /* that were left out */
    uint64_t settled[RESEND_SETTLED_MAX]; /* hashes of the schemas that are known to mean the same in the topic */
    bool has_noted_member, has_noted_encoding[PART_SIDES], has_noted_epoch, has_noted_tombstone;
};

/* `common` has what the options give to each record: headers to add, a timestamp and a partition. False: no further line is to be read. */
NODISCARD bool resend_line(struct resend *resend, struct slice line, const struct produced_record *common);
/* Says what was left out, and frees the memory. False if the input has ended within a record. */
NODISCARD bool resend_finish(struct resend *resend, bool is_read);

/* ---- resend_part.c ---- */

/* Sets the key or the value of a record that has its headers already. */
NODISCARD bool resend_part(struct resend *resend, const struct input_record *input, enum part_side side, struct produced_record *record);

#endif
