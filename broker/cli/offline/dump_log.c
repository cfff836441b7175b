/* `skiff dump-log`: prints the files of a partition as Kafka's DumpLogSegments does. It only reads, so the broker may run. */
#include "broker/cli/command/cli.h"
#include "broker/cli/offline/dump_internal.h"
#include "broker/storage/log/checkpoint.h"
#include "common/array.h"
#include "common/mem.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#define FOREIGN_DECODER "refused: Skiff writes no such log"
#define DUMPED_FILES    ".log, .index, .timeindex, .txnindex, .snapshot and " LEADER_EPOCH_FILE " files"

static const struct dumped_kind {
    const char *suffix; /* or the whole name */
    bool (*dump)(struct dump *dump, struct dump_file *file);
} DUMPED_KINDS[] = {{".log", dump_segment},
                    {".index", dump_offset_index},
                    {".timeindex", dump_time_index},
                    {".snapshot", dump_producer_snapshot},
                    {".txnindex", dump_aborted_transactions},
                    {LEADER_EPOCH_FILE, dump_leader_epochs}};

static bool dump_file_of_kind(struct dump *dump, const struct dumped_kind *kind)
{
    struct dump_file file;
    if (kind->suffix[0] == '.' && !str_parse_i64(slice_make(dump->name, strcspn(dump->name, ".")), &dump->base_offset)) {
        cli_note(dump->command, "%s is not a file of a partition: those are named by their first offset, as 00000000000000000000%s",
                 dump->path, kind->suffix);
        return false;
    }
    if (kind->dump == dump_segment && !dump->is_json) dump_remark(dump, "Log starting offset: %lld", (long long)dump->base_offset);
    if (!dump_file_open(dump, &file, dump->path)) return false;
    dump->progress = isatty(STDOUT_FILENO) && !dump->only_verifies ? NULL : progress_begin("reading %s", dump->name);
    bool is_read = kind->dump(dump, &file);
    progress_end(dump->progress);
    dump_file_close(&file);
    return is_read;
}

static bool dump_named_file(struct dump *dump, const char *path)
{
    const char *slash = strrchr(path, '/');
    dump->path = path;
    dump->name = slash ? slash + 1 : path;
    const char *suffix = strrchr(dump->name, '.');
    if (!dump->is_json) dump_remark(dump, "Dumping %s", path);
    for (size_t i = 0; i < ARRAY_COUNT(DUMPED_KINDS); i++)
        if (strcmp(suffix ? suffix : dump->name, DUMPED_KINDS[i].suffix) == 0) return dump_file_of_kind(dump, &DUMPED_KINDS[i]);
    cli_note(dump->command, "Ignoring unknown file %s: this tool reads " DUMPED_FILES, path);
    /* The marks in a partition's directory have no suffix, and come along when a shell names all files. */
    struct stat status;
    return suffix || (stat(path, &status) == 0 && S_ISREG(status.st_mode));
}

static bool dump_listed_files(struct dump *dump, const char *list)
{
    bool is_read = true;
    for (struct slice rest = slice_str(list), part; is_read && str_split(&rest, ',', &part);) {
        char *path = mem_strndup((const char *)part.p, part.n);
        is_read = part.n == 0 || dump_named_file(dump, path);
        mem_free(path);
    }
    return is_read;
}

static int run_dump_log(struct dump *dump, const char *key_class, const char *value_class)
{
    const struct cli_command *command = dump->command;
    for (size_t i = 0; i < command->option_count; i++)
        if (command->values[i] && strcmp(command->options[i].help, FOREIGN_DECODER) == 0)
            return cli_failed(
                command,
                "%s is for a log of Kafka's that Skiff does not write; skiff export and skiff node list show the metadata",
                command->options[i].name);
    if (!cli_has(command, "--files")) return cli_misused(command, "say with --files what to read");
    dump->shows_data = cli_count(command, "--print-data-log --offsets-decoder --transaction-log-decoder --share-group-state-decoder "
                                          "--key-decoder-class --value-decoder-class") > 0;
    dump->shows_records |= dump->shows_data;
    dump->json = (struct json){.print = terminal_print_json, .is_inline = true};
    dump->key_type = value_type_find(command, key_class);
    dump->value_type = value_type_find(command, value_class);
    bool is_read = dump->key_type && dump->value_type && dump_listed_files(dump, cli_value(command, "--files"));
    for (size_t i = 0; is_read && i < command->word_count; i++) is_read = dump_listed_files(dump, command->words[i]);
    if (fflush(stdout) != 0 || ferror(stdout)) return cli_failed(command, "cannot write the output: %s", strerror(errno));
    return is_read ? CLI_OK : CLI_FAILED;
}

int command_dump_log(int argc, char **argv)
{
    struct dump dump = {.bytes_max = INT32_MAX};
    const char *key_class = "StringDecoder", *value_class = key_class;
    const struct cli_option options[] = {
        {"--files", "FILE", .help = DUMPED_FILES ", with commas or blanks between"},
        {"--deep-iteration", NULL, "a line for each record", .flag = &dump.shows_records},
        {"--print-data-log", NULL, .help = "print each record with its key and value"},
        {"--skip-record-metadata", NULL, "omit the metadata of each record", .flag = &dump.skips_metadata},
        {"--offsets-decoder", NULL, "decode records of __consumer_offsets", .flag = &dump.decodes_offsets},
        {"--transaction-log-decoder", NULL, "decode records of __transaction_state", .flag = &dump.decodes_transactions,
         .not_with = "--offsets-decoder"},
        {"--share-group-state-decoder", NULL, "decode records of __share_group_state", .flag = &dump.decodes_share_states,
         .not_with = "--offsets-decoder --transaction-log-decoder"},
        {"--key-decoder-class", "[CLASS]", "StringDecoder, LongDecoder or IntegerDecoder", .text = &key_class},
        {"--value-decoder-class", "[CLASS]", "the class that decodes values", .text = &value_class},
        {"--max-bytes", "N", "read only this much of each .log file", .integer = &dump.bytes_max, .max = INT32_MAX},
        {"--verify-index-only", NULL, "compare an index with its segment, and print only faults", .flag = &dump.only_verifies},
        {"--index-sanity-check", NULL, "check only the size and the ends of an index", .flag = &dump.only_checks_sanity},
        CLI_OPTION_JSON(&dump.is_json),
        {"--max-message-size", "N", .help = "has no effect: batches of any size are read"},
        {"--cluster-metadata-decoder", NULL, .help = FOREIGN_DECODER},
        {"--remote-log-metadata-decoder", NULL, .help = FOREIGN_DECODER},
    };
    struct cli_command command = {.name = "dump-log",
                                  .usage = "usage: skiff dump-log --files FILE,... [OPTION]...\n\nPrints the files of a partition, and "
                                           "finds damage in them. The broker may run.\n",
                                  .example = "--files /tmp/kafka-logs/events-0/00000000000000000000.log --print-data-log",
                                  .options = options,
                                  .option_count = ARRAY_COUNT(options),
                                  .dialect = CLI_KAFKA,
                                  .takes_words = true};
    int status = CLI_OK;
    dump.command = &command;
    return cli_parse(&command, argc, argv, &status) ? run_dump_log(&dump, key_class, value_class) : status;
}
