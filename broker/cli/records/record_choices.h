/* The options of `skiff consume` that say which records are printed, and how they are decoded and laid out. */
#ifndef SKIFF_BROKER_CLI_RECORDS_RECORD_CHOICES_H
#define SKIFF_BROKER_CLI_RECORDS_RECORD_CHOICES_H

#include "broker/cli/records/record_line.h"
#include "broker/cli/schemas/schema_fetch.h"

#define FILTER_OPTION_NAMES "--where --filter --key --header"

/* clang-format off */
#define RECORD_CHOICE_OPTIONS(choices) \
    {"--where", "CONDITION", "only such records: value.total > 100, cannot be decoded", .texts = &(choices)->expressions, .letter = 'w'}, \
    {"--filter", "TEXT", "only records with this text in key, value or headers", .texts = &(choices)->texts}, \
    {"--key", "KEY", .help = "only records with this key", .letter = 'k'}, \
    {"--header", "NAME[=VALUE]", "only records with this header", .texts = &(choices)->headers, .letter = 'H'}, \
    {"--print", "COLUMN,...", .help = "some of " RECORD_COLUMN_NAMES " (value)", .not_with = "--json"}, \
    {"--format", "FORMAT", .help = "as in kcat and rpk: '%p %o %k %s\\n'", .not_with = "--json --print"}, \
    {"--raw", .help = "do not decode", \
     .not_with = "--decoder --key-decoder --subject --key-subject --schema --key-schema --defaults"}, \
    {"--decoder", DECODER_NAMES, .help = "for values (auto)", .not_with = "--subject --schema"}, \
    {"--subject", "SUBJECT", .help = "decode values by the schemas of this subject", .not_with = "--schema"}, \
    {"--schema", "FILE", .help = "decode values by an Avro, Protobuf or JSON Schema file"}, \
    {"--message", "NAME", .help = "of Protobuf values without a schema id (the first)", .only_with = "--schema --subject"}, \
    {"--reference", "[NAME=]FILE", "a schema that the file refers to; may be repeated", .texts = &(choices)->references, \
     .only_with = "--schema --key-schema"}, \
    {"--key-decoder", "DECODER", .help = "like --decoder, for keys", .not_with = "--key-subject --key-schema"}, \
    {"--key-subject", "SUBJECT", .help = "like --subject, for keys", .not_with = "--key-schema"}, \
    {"--key-schema", "FILE", .help = "like --schema, for keys"}, \
    {"--key-message", "NAME", .help = "like --message, for keys", .only_with = "--key-schema --key-subject"}, \
    {"--defaults", .help = "also print Protobuf's fields that have their default"}
/* clang-format on */

/* Zero before the options are parsed. */
struct record_choices {
    struct cli_texts expressions, texts, headers, references;
    struct decoder decoders[PART_SIDES];
    struct loaded_schema files[PART_SIDES];
};

/* Checks the options, and gives the lines their filter and layout. Returns the exit status. */
int record_choices_read(struct record_choices *choices, struct record_lines *lines);
/* Gives the lines their reader. False if a chosen subject or message does not exist. */
NODISCARD bool record_choices_open(struct record_choices *choices, struct record_lines *lines, struct schema_supplier supplier);
void record_choices_deinit(struct record_choices *choices);

#endif
