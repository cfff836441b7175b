/* What the parts of `skiff dump-log` share. A row is one line of output: "name: value" pairs, or a JSON object with the same names.
 *
 * Functions that return false have printed why. Damage that leaves the rest of a file readable is reported, and is no failure. */
#ifndef SKIFF_BROKER_CLI_OFFLINE_DUMP_INTERNAL_H
#define SKIFF_BROKER_CLI_OFFLINE_DUMP_INTERNAL_H

#include "broker/cli/command/progress.h"
#include "broker/cli/offline/value_type.h"
#include "proto/records/record_batch.h"

/* The most that is held in memory: one batch, its decompressed records, or an index. */
#define DUMP_BYTES_MAX (1 << 30)
/* An entry of a .txnindex file: a version, the producer, and three offsets. */
#define DUMP_ABORTED_ENTRY_BYTES 34

struct dump {
    const struct cli_command *command;
    bool is_json, shows_records, shows_data, skips_metadata, decodes_offsets, decodes_transactions, decodes_share_states, only_verifies,
        only_checks_sanity;
    int64_t bytes_max;
    const struct value_type *key_type, *value_type;
    /* Of the file that is being dumped: */
    const char *path, *name;
    int64_t base_offset;
    int64_t gap_count;
    struct progress *progress;
    struct json json;
    const char *separator; /* before the next pair of the row */
};

/* A file that is read piece by piece. It is not mapped, because a running broker may cut it. */
struct dump_file {
    const char *path;
    int fd;
    int64_t size;
    uint8_t *piece;
};

/* dump_file.c */
NODISCARD bool dump_file_open(const struct dump *dump, struct dump_file *file, const char *path);
void dump_file_close(struct dump_file *file);
/* The bytes live until the next read. */
NODISCARD bool dump_file_read(const struct dump *dump, struct dump_file *file, int64_t position, int64_t size, struct slice *bytes);
/* ERR_AGAIN: no whole batch is left. Other errors have been printed. */
enum err dump_file_batch(const struct dump *dump, struct dump_file *file, int64_t position, struct record_batch *batch);

/* dump_row.c. `mark` begins a row of text, `type` one of JSON. */
void dump_begin_row(struct dump *dump, const char *type, const char *mark);
void dump_end_row(struct dump *dump);
/* For rows of text: the caller prints the value. */
void dump_name(struct dump *dump, const char *name);
void dump_number(struct dump *dump, const char *name, int64_t number);
void dump_optional(struct dump *dump, const char *name, bool is_present, int64_t number);
void dump_flag(struct dump *dump, const char *name, bool flag);
void dump_text(struct dump *dump, const char *name, const char *text);
/* A line that is a sentence. */
void dump_remark(struct dump *dump, const char *format, ...) PRINTF_LIKE(2, 3);

/* One for each kind of file. */
bool dump_segment(struct dump *dump, struct dump_file *file);
bool dump_offset_index(struct dump *dump, struct dump_file *file);
bool dump_time_index(struct dump *dump, struct dump_file *file);
bool dump_producer_snapshot(struct dump *dump, struct dump_file *file);
bool dump_aborted_transactions(struct dump *dump, struct dump_file *file);
bool dump_leader_epochs(struct dump *dump, struct dump_file *file);

#endif
