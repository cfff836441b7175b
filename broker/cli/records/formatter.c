#include "broker/cli/records/formatter.h"

#include "broker/cli/reader/coordinator_record.h"
#include "common/os/terminal.h"

static bool fits_deserializers(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    const struct cli_command *command = formatter->console->command;
    struct slice header;
    for (size_t i = 0; formatter->header_type && header_of_message(&formatter->console->rd, message, i, &header); i++)
        if (!value_fits(command, formatter->header_type, header, "header", message->offset)) return false;
    return value_fits(command, formatter->key_type, key_of_message(message), "key", message->offset) &&
           value_fits(command, formatter->value_type, value_of_message(message), "value", message->offset);
}

/* ---- DefaultMessageFormatter ---- */

enum record_column {
    COLUMN_TIMESTAMP,
    COLUMN_PARTITION,
    COLUMN_OFFSET,
    COLUMN_DELIVERY,
    COLUMN_EPOCH,
    COLUMN_HEADERS,
    COLUMN_KEY,
    COLUMN_VALUE
};
static const char *const COLUMN_PROPERTIES[] = {"print.timestamp", "print.partition", "print.offset", "print.delivery",
                                                "print.epoch",     "print.headers",   "print.key",    "print.value"};

static void print_nullable_value(const struct formatter *formatter, const struct value_type *type, struct slice bytes)
{
    if (slice_is_null(bytes))
        (void)fputs(formatter->null_text, stdout);
    else
        value_print(type, bytes);
}

static void print_headers_column(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    struct slice value;
    size_t count = 0;
    for (const char *key; (key = header_of_message(&formatter->console->rd, message, count, &value)); count++) {
        (void)printf("%s%s:", count ? formatter->header_end : "", key);
        print_nullable_value(formatter, formatter->header_type, value);
    }
    if (count == 0) (void)fputs("NO_HEADERS", stdout);
}

static void print_timestamp_column(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    int64_t timestamp = 0;
    const char *type = timestamp_of_message(&formatter->console->rd, message, &timestamp);
    if (type)
        (void)printf("%s:%lld", type, (long long)timestamp);
    else
        (void)fputs("NO_TIMESTAMP", stdout);
}

static void print_epoch_column(const struct rdkafka *rd, const rd_kafka_message_t *message)
{
    int32_t epoch = rd->message_leader_epoch ? rd->message_leader_epoch(message) : -1;
    if (epoch >= 0)
        (void)printf("Epoch:%d", epoch);
    else
        (void)fputs("Epoch:NOT_PRESENT", stdout);
}

static void print_record_column(const struct formatter *formatter, const rd_kafka_message_t *message, enum record_column column)
{
    switch (column) {
    case COLUMN_TIMESTAMP: print_timestamp_column(formatter, message); break;
    case COLUMN_PARTITION: (void)printf("Partition:%d", message->partition); break;
    case COLUMN_OFFSET: (void)printf("Offset:%lld", (long long)message->offset); break;
    case COLUMN_DELIVERY: (void)fputs("Delivery:NOT_PRESENT", stdout); break; /* only share groups count deliveries */
    case COLUMN_EPOCH: print_epoch_column(&formatter->console->rd, message); break;
    case COLUMN_HEADERS: print_headers_column(formatter, message); break;
    case COLUMN_KEY: print_nullable_value(formatter, formatter->key_type, key_of_message(message)); break;
    case COLUMN_VALUE: print_nullable_value(formatter, formatter->value_type, value_of_message(message)); break;
    }
}

static bool format_as_columns(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    if (!fits_deserializers(formatter, message)) return false;
    for (unsigned column = 0, left = formatter->columns; left; column++, left >>= 1) {
        if (!(left & 1)) continue;
        print_record_column(formatter, message, (enum record_column)column);
        (void)fputs(left > 1 ? formatter->column_end : formatter->line_end, stdout);
    }
    return true;
}

/* ---- the others ---- */

static bool format_as_json(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    struct json json = {.print = terminal_print_json, .is_inline = true};
    struct slice value;
    int64_t timestamp = 0;
    const char *key = NULL, *timestamp_type = timestamp_of_message(&formatter->console->rd, message, &timestamp);
    if (!fits_deserializers(formatter, message)) return false;
    json_begin_object(&json, NULL);
    json_put_text(&json, "topic", slice_str(formatter->console->rd.topic_name(message->rkt)));
    json_put_number(&json, "partition", message->partition);
    json_put_number(&json, "offset", message->offset);
    json_put_known(&json, "timestamp", timestamp);
    json_put_text(&json, "timestamp_type", slice_str(timestamp_type));
    json_begin_array(&json, "headers");
    for (size_t i = 0; (key = header_of_message(&formatter->console->rd, message, i, &value)); i++) {
        json_begin_object(&json, NULL);
        json_put_text(&json, "key", slice_str(key));
        value_put_json(formatter->header_type, &json, "value", value);
        json_end(&json);
    }
    json_end(&json);
    value_put_json(formatter->key_type, &json, "key", key_of_message(message));
    value_put_json(formatter->value_type, &json, "value", value_of_message(message));
    json_end(&json);
    (void)putchar('\n');
    return true;
}

static void print_coordinator_record(struct coordinator_record *record)
{
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_begin_object(&json, "key");
    json_put_number(&json, "type", record->type);
    coordinator_record_put_key(record, &json);
    json_end(&json);
    if (record->value.fields) {
        json_begin_object(&json, "value");
        json_put_number(&json, "version", record->value.version);
        coordinator_record_put_value(record, &json, false);
        json_end(&json);
    } else {
        json_put_text(&json, "value", SLICE_NULL);
    }
    json_end(&json);
}

/* Prints only records with the key `wanted`. */
static bool format_coordinator_record(const struct formatter *formatter, const rd_kafka_message_t *message, enum coordinator_topic topic,
                                      enum kmsg wanted)
{
    struct coordinator_record record;
    if (!message->key) return true;
    enum err err = coordinator_record_init(&record, topic, key_of_message(message), value_of_message(message));
    enum kmsg key = record.key.kmsg == KMSG_LEGACY_OFFSET_COMMIT_KEY ? KMSG_OFFSET_COMMIT_KEY : record.key.kmsg;
    if (!err && key == wanted) print_coordinator_record(&record);
    coordinator_record_deinit(&record);
    if (!err || err == ERR_NOT_FOUND) return true;
    cli_note(formatter->console->command, "the record at offset %lld is none of %s: %s", (long long)message->offset,
             coordinator_topic_name(topic), err_text(err));
    return false;
}

static bool format_as_commit(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    return format_coordinator_record(formatter, message, TOPIC_OF_GROUPS, KMSG_OFFSET_COMMIT_KEY);
}
static bool format_as_group(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    return format_coordinator_record(formatter, message, TOPIC_OF_GROUPS, KMSG_GROUP_METADATA_KEY);
}
static bool format_as_transaction(const struct formatter *formatter, const rd_kafka_message_t *message)
{
    return format_coordinator_record(formatter, message, TOPIC_OF_TRANSACTIONS, KMSG_TRANSACTION_LOG_KEY);
}

/* ---- choosing ---- */

static bool choose_formatter_class(struct formatter *formatter, const char *class_name)
{
    const char *name = java_simple_name(class_name);
    if (strcmp(name, "OffsetsMessageFormatter") == 0) {
        formatter->print = format_as_commit;
    } else if (strcmp(name, "GroupMetadataMessageFormatter") == 0) {
        formatter->print = format_as_group;
    } else if (strcmp(name, "TransactionLogMessageFormatter") == 0) {
        formatter->print = format_as_transaction;
    } else if (strcmp(name, "NoOpMessageFormatter") == 0) {
        formatter->columns = 0;
    } else if (strcmp(name, "DefaultMessageFormatter") != 0 && strcmp(name, "LoggingMessageFormatter") != 0) {
        cli_note(
            formatter->console->command,
            "%s is not built in, and Java classes cannot be loaded: take DefaultMessageFormatter, "
            "OffsetsMessageFormatter, GroupMetadataMessageFormatter or TransactionLogMessageFormatter (a name with $ needs single quotes)",
            class_name);
        return false;
    }
    return true;
}

static bool choose_deserializer(const struct formatter *formatter, const char *name, enum record_column column,
                                const struct value_type **type)
{
    if (!name || !(formatter->console->is_json || formatter->columns & 1u << column)) return true;
    *type = value_type_find(formatter->console->command, name);
    return *type != NULL;
}

bool formatter_init(struct formatter *formatter, struct console *console)
{
    const struct cli_command *command = console->command;
    const char *class_name = cli_value(command, "--formatter");
    struct pairs given = {.arena = &console->arena};
    if (!pairs_load(&given, command, cli_value(command, "--formatter-config"), console->format_properties)) return false;
    pairs_set(&given, "key.deserializer", cli_value(command, "--key-deserializer"));
    pairs_set(&given, "value.deserializer", cli_value(command, "--value-deserializer"));
    *formatter = (struct formatter){.console = console,
                                    .print = console->is_json ? format_as_json : format_as_columns,
                                    .column_end = pairs_get(&given, "key.separator", "\t"),
                                    .line_end = pairs_get(&given, "line.separator", "\n"),
                                    .header_end = pairs_get(&given, "headers.separator", ","),
                                    .null_text = pairs_get(&given, "null.literal", "null")};
    for (unsigned column = 0; column <= COLUMN_VALUE; column++)
        if (pairs_flag(&given, COLUMN_PROPERTIES[column], column == COLUMN_VALUE)) formatter->columns |= 1u << column;
    bool is_known =
        (!class_name || choose_formatter_class(formatter, class_name)) &&
        choose_deserializer(formatter, pairs_get(&given, "key.deserializer", NULL), COLUMN_KEY, &formatter->key_type) &&
        choose_deserializer(formatter, pairs_get(&given, "value.deserializer", NULL), COLUMN_VALUE, &formatter->value_type) &&
        choose_deserializer(formatter, pairs_get(&given, "headers.deserializer", NULL), COLUMN_HEADERS, &formatter->header_type);
    if (is_known) pairs_note_unread(&given, command);
    return is_known;
}
