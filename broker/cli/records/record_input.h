/* Reads a record from the JSON that `skiff consume --json` and the console's download write, also in their older forms. It takes the
 * members in any order and spelling that JSON allows. No state: any thread. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RECORD_INPUT_H
#define SKIFF_BROKER_CLI_RECORDS_RECORD_INPUT_H

#include "broker/cli/reader/record_reader.h"

/* A key or a value. If `bytes` and `json` are both null, it is null. If both are there, the user may have corrected `json`. */
struct input_part {
    struct slice bytes;
    struct slice json;                       /* what a decoder has made of the bytes, or what the user has put in their place */
    bool is_decoded;                         /* `json` stands where the result of a decoder stood */
    bool is_unchanged;                       /* `json` still has the checksum that the line gives for it */
    bool is_downloaded;                      /* as in the older download, the bytes stand under the part's own name */
    bool has_editable_bytes;                 /* the line has the bytes as text, so the user may have corrected those instead */
    int32_t schema_id, version;              /* -1 if the line does not say */
    const char *subject, *message, *decoder; /* NULL if it does not */
};

struct input_record {
    const char *topic;         /* NULL: none */
    int32_t partition;         /* -1: none */
    int64_t offset, timestamp; /* -1: none */
    struct record_header *headers;
    size_t header_count;
    struct input_part parts[PART_SIDES];
    bool is_marker, is_uncommitted, is_truncated;
    struct slice unknown_member; /* the name of the first; null: none */
};

/* `json` is one valid JSON value in UTF-8. The record points into it, and into the arena. Returns NULL, or what is wrong with it. */
const char *record_input_parse(struct slice json, int64_t now_ms, struct arena *arena, struct input_record *record);

#endif
