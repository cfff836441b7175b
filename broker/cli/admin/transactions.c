/* `skiff transactions`: Kafka's kafka-transactions. This file has the command, and the verbs that ask only coordinators. */
#include "broker/cli/admin/listing.h"
#include "broker/cli/admin/transactions_internal.h"
#include "broker/cli/command/cli.h"
#include "broker/cli/command/confirm.h"
#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/table.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#define SILENT_WAIT_US            2000000

/* ---- questions ---- */

bool txn_tool_check(struct txn_tool *t, const char *subject, enum kafka_error error)
{
    if (!error || client_failure(t->tool.client)) return tool_accept(&t->tool, error);
    bool will_pass = client_is_coordinator_moving(error) || error == KAFKA_CONCURRENT_TRANSACTIONS || error == KAFKA_LEADER_NOT_AVAILABLE ||
                     error == KAFKA_NOT_LEADER_OR_FOLLOWER;
    t->wants_retry = will_pass && client_may_try_again(t->tool.client, t->began_us);
    if (t->wants_retry && !t->has_said_it_waits && client_now_us(t->tool.client) - t->began_us > SILENT_WAIT_US) {
        cli_note(&t->tool.command, "waiting for %s: %s", subject, client_reason(t->tool.client));
        t->has_said_it_waits = true;
    }
    return !t->wants_retry && TOOL_FAIL(&t->tool, "%s: %s", subject, client_reason(t->tool.client));
}

const struct list_transactions_response *txn_tool_list(struct txn_tool *t, int32_t broker, int64_t producer_id)
{
    struct list_transactions_response *answer;
    enum kafka_error error =
        admin_list_transactions(t->tool.client, broker, producer_id, t->duration_ms, slice_str(t->id_pattern), &answer);
    return txn_tool_check(t, TEXT_OF(t->tool.arena, "broker %d", broker), error) ? answer : NULL;
}

const struct describe_transactions_response_transaction_states *txn_tool_describe(struct txn_tool *t, int32_t broker, struct slice id)
{
    struct describe_transactions_response_transaction_states *state;
    enum kafka_error error = admin_describe_transaction(t->tool.client, broker, id, &state);
    return txn_tool_check(t, TEXT_OF_SLICE(t->tool.arena, table_printable(t->tool.arena, id)), error) ? state : NULL;
}

/* Returns -1 after a failure. */
static int32_t ask_for_id_coordinator(struct txn_tool *t)
{
    int32_t broker = -1;
    return txn_tool_check(t, t->id, admin_find_coordinator(t->tool.client, ADMIN_KEY_TRANSACTION, slice_str(t->id), &broker)) ? broker : -1;
}

/* ---- list, describe, forceTerminateTransaction ---- */

void txn_tool_put(struct txn_tool *t, int64_t number) { NAMES_ADD(&t->cells, "%lld", (long long)number); }

void txn_tool_put_optional(struct txn_tool *t, bool is_present, int64_t number)
{
    if (is_present)
        txn_tool_put(t, number);
    else
        names_add(&t->cells, "None");
}

static bool run_transactions_list(struct txn_tool *t)
{
    struct ids brokers = tool_node_ids(&t->tool);
    for (int32_t b = 0; b < brokers.count; b++) {
        const struct list_transactions_response *answer = txn_tool_list(t, brokers.at[b], -1);
        if (!answer) return false;
        for (int32_t i = 0; i < answer->transaction_states_count; i++) {
            const struct list_transactions_response_transaction_states *state = &answer->transaction_states[i];
            NAMES_ADD(&t->cells, "%.*s", SLICE_ARG(state->transactional_id));
            txn_tool_put(t, brokers.at[b]);
            txn_tool_put(t, state->producer_id);
            NAMES_ADD(&t->cells, "%.*s", SLICE_ARG(state->transaction_state));
        }
    }
    (void)list_gaps_note_coordinator(&t->tool.command, t->tool.client, COORDINATORS_OF_TRANSACTIONS);
    return true;
}

static bool run_transactions_describe(struct txn_tool *t)
{
    struct names partitions = {.arena = t->tool.arena};
    int32_t broker = ask_for_id_coordinator(t);
    const struct describe_transactions_response_transaction_states *state =
        broker < 0 ? NULL : txn_tool_describe(t, broker, slice_str(t->id));
    if (!state) return false;
    int64_t start_ms = state->transaction_start_time_ms;
    txn_tool_put(t, broker);
    names_add(&t->cells, t->id);
    txn_tool_put(t, state->producer_id);
    txn_tool_put(t, state->producer_epoch);
    NAMES_ADD(&t->cells, "%.*s", SLICE_ARG(state->transaction_state));
    txn_tool_put(t, state->transaction_timeout_ms);
    txn_tool_put_optional(t, start_ms >= 0, start_ms);
    txn_tool_put_optional(t, start_ms >= 0, env_wall_ms(client_env(t->tool.client)) - max_i64(start_ms, 0));
    for (int32_t i = 0; i < state->topics_count; i++)
        for (int32_t p = 0; p < state->topics[i].partitions_count; p++)
            NAMES_ADD(&partitions, "%.*s-%d", SLICE_ARG(state->topics[i].topic), state->topics[i].partitions[p]);
    names_sort(&partitions);
    names_add(&t->cells, names_join(&partitions, ","));
    return true;
}

/* The tool takes the id over as a new producer would, which fences the old one and aborts its transaction. */
static bool run_transactions_terminate(struct txn_tool *t)
{
    int64_t producer_id = 0;
    int16_t producer_epoch = 0;
    int32_t broker = ask_for_id_coordinator(t);
    /* With a mistyped id Kafka's tool creates that id, and succeeds. */
    if (broker < 0 || (!t->tool.command.kafka_name && !txn_tool_describe(t, broker, slice_str(t->id)))) return false;
    if (txn_tool_is_verb(t) && !t->is_confirmed &&
        !confirm(&t->tool.command, t->tool.client, "fence the producer with the id %s, and abort its open transaction", t->id))
        return false;
    t->is_confirmed = true;
    if (!txn_tool_check(t, t->id, admin_init_producer(t->tool.client, broker, slice_str(t->id), &producer_id, &producer_epoch)))
        return false;
    if (txn_tool_is_verb(t)) tool_print(&t->tool, "Fenced the producer of %s; it has no open transaction now.\n", t->id);
    tool_put_result(&t->tool, "transactional_id", t->id, "terminated");
    return true;
}

/* ---- output ---- */

struct txn_column {
    const char *title, *key;
    enum { CELL_NUMBER, CELL_TEXT, CELL_LIST } kind;
};

static void put_txn_cell(struct json *json, const struct txn_column *column, struct slice cell)
{
    int64_t number = 0;
    if (column->kind == CELL_LIST) {
        json_begin_array(json, column->key);
        for (struct slice item; cell.n > 0 && str_split(&cell, ',', &item);) json_put_text(json, NULL, item);
        json_end(json);
    } else if (column->kind == CELL_NUMBER && str_parse_i64(cell, &number)) {
        json_put_number(json, column->key, number);
    } else {
        json_put_text(json, column->key, column->kind == CELL_TEXT ? cell : SLICE_NULL);
    }
}

static void print_txn_json(struct txn_tool *t, const struct txn_column *columns, size_t count)
{
    for (size_t row = 0; row < t->cells.count; row += count) {
        json_begin_object(&t->tool.json, NULL);
        for (size_t i = 0; i < count; i++) put_txn_cell(&t->tool.json, &columns[i], slice_str(t->cells.at[row + i]));
        json_end(&t->tool.json);
    }
}

/* As Kafka's: each cell is padded, and ends with a tab. */
static void print_txn_table(const struct txn_tool *t, const struct txn_column *columns, size_t count)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    for (size_t i = 0; i < count; i++) widths[i] = strlen(columns[i].title);
    for (size_t i = 0; i < t->cells.count; i++) widths[i % count] = max_size(widths[i % count], strlen(t->cells.at[i]));
    for (size_t i = 0; i < count + t->cells.count; i++) {
        struct slice cell = table_printable(t->tool.arena, slice_str(i < count ? columns[i].title : t->cells.at[i - count]));
        (void)printf("%-*.*s\t%s", (int)widths[i % count], SLICE_ARG(cell), (i + 1) % count ? "" : "\n");
    }
}

/* The table of `skiff txn`, which writes times and durations for people. */
static void print_txn_listing(struct txn_tool *t, const struct txn_column *columns, size_t count)
{
    struct names keys = {.arena = t->tool.arena};
    struct listing listing;
    for (size_t i = 0; i < count; i++)
        NAMES_ADD(&keys, "%.*s", (int)(strlen(columns[i].key) - (str_ends_with(columns[i].key, "_ms") ? strlen("_ms") : 0)),
                  columns[i].key);
    listing_begin(&listing, &t->tool, names_join(&keys, ","));
    for (size_t i = 0; i < t->cells.count; i++) {
        const struct txn_column *column = &columns[i % count];
        int64_t number = -1;
        if (column->kind == CELL_NUMBER && !str_parse_i64(slice_str(t->cells.at[i]), &number)) number = -1;
        if (column->kind != CELL_NUMBER)
            listing_text(&listing, slice_str(t->cells.at[i]));
        else if (str_ends_with(column->key, "time_ms") || str_ends_with(column->key, "timestamp"))
            listing_time(&listing, number);
        else
            (str_ends_with(column->key, "_ms") ? listing_duration : listing_number)(&listing, number);
    }
    listing_end(&listing, "There is none.");
}

/* ---- the command ---- */

static const struct txn_verb {
    const char *name;
    bool (*attempt)(struct txn_tool *t);
    const char *needs[3]; /* one option of each */
    struct txn_column columns[TABLE_COLUMNS_MAX];
} TXN_VERBS[] = {
    {"list",
     run_transactions_list,
     {NULL},
     {{"TransactionalId", "transactional_id", CELL_TEXT},
      {"Coordinator", "coordinator", CELL_NUMBER},
      {"ProducerId", "producer_id", CELL_NUMBER},
      {"TransactionState", "state", CELL_TEXT}}},
    {"describe",
     run_transactions_describe,
     {"--transactional-id"},
     {{"CoordinatorId", "coordinator", CELL_NUMBER},
      {"TransactionalId", "transactional_id", CELL_TEXT},
      {"ProducerId", "producer_id", CELL_NUMBER},
      {"ProducerEpoch", "producer_epoch", CELL_NUMBER},
      {"TransactionState", "state", CELL_TEXT},
      {"TransactionTimeoutMs", "timeout_ms", CELL_NUMBER},
      {"CurrentTransactionStartTimeMs", "start_time_ms", CELL_NUMBER},
      {"TransactionDurationMs", "duration_ms", CELL_NUMBER},
      {"TopicPartitions", "partitions", CELL_LIST}}},
    {"describe-producers",
     txn_tool_describe_producers,
     {"--topic", "--partition"},
     {{"ProducerId", "producer_id", CELL_NUMBER},
      {"ProducerEpoch", "producer_epoch", CELL_NUMBER},
      {"LatestCoordinatorEpoch", "coordinator_epoch", CELL_NUMBER},
      {"LastSequence", "last_sequence", CELL_NUMBER},
      {"LastTimestamp", "last_timestamp", CELL_NUMBER},
      {"CurrentTransactionStartOffset", "start_offset", CELL_NUMBER}}},
    {"find-hanging",
     txn_tool_find_hanging,
     {NULL},
     {{"Topic", "topic", CELL_TEXT},
      {"Partition", "partition", CELL_NUMBER},
      {"ProducerId", "producer_id", CELL_NUMBER},
      {"ProducerEpoch", "producer_epoch", CELL_NUMBER},
      {"CoordinatorEpoch", "coordinator_epoch", CELL_NUMBER},
      {"StartOffset", "start_offset", CELL_NUMBER},
      {"LastTimestamp", "last_timestamp", CELL_NUMBER},
      {"Duration(min)", "minutes", CELL_NUMBER}}},
    {"abort", txn_tool_abort, .needs = {"--topic", "--partition", "--start-offset --producer-id"}},
    {"forceTerminateTransaction", run_transactions_terminate, .needs = {"--transactionalId --transactional-id"}},
};

static void note_hidden_transactions(struct txn_tool *t, const struct txn_verb *verb)
{
    bool lists_ids = verb->attempt == run_transactions_list, searches_topics = verb->attempt == txn_tool_find_hanging && !t->topic;
    if (!lists_ids && !searches_topics) return;
    if (list_gaps_check_rights(t->tool.client, CLIENT_ANY_NODE, lists_ids ? ACL_TRANSACTIONAL_ID : ACL_TOPIC))
        cli_note(&t->tool.command, "some transactions may be hidden: %s", client_reason(t->tool.client));
}

static bool run_txn_verb(struct txn_tool *t, const struct txn_verb *verb)
{
    size_t count = 0;
    for (size_t i = 0; i < ARRAY_COUNT(verb->needs) && !txn_tool_is_verb(t); i++)
        if (verb->needs[i] && !tool_needs_one_of(&t->tool, verb->needs[i])) return false;
    if (!tool_connect(&t->tool)) return false;
    t->began_us = client_now_us(t->tool.client);
    for (;;) {
        struct arena_mark answers = arena_mark(client_arena(t->tool.client));
        t->cells = (struct names){.arena = t->tool.arena};
        t->wants_retry = false;
        if (verb->attempt(t)) break;
        if (!t->wants_retry) return false;
        arena_rewind(client_arena(t->tool.client), answers);
    }
    if (t->cells.count == 0 && txn_tool_is_verb(t)) note_hidden_transactions(t, verb);
    while (verb->columns[count].title) count++;
    if (count > 0 && t->tool.is_json) print_txn_json(t, verb->columns, count);
    if (count > 0 && !t->tool.is_json && txn_tool_is_verb(t)) print_txn_listing(t, verb->columns, count);
    if (count > 0 && !t->tool.is_json && !txn_tool_is_verb(t)) print_txn_table(t, verb->columns, count);
    return true;
}

bool txn_tool_run(struct txn_tool *t, const char *kafka_verb)
{
    const struct txn_verb *verb = TXN_VERBS;
    while (strcmp(verb->name, kafka_verb) != 0) verb++;
    return run_txn_verb(t, verb);
}

static bool run_transactions_tool(struct tool *tool)
{
    struct txn_tool *t = CONTAINER_OF(tool, struct txn_tool, tool);
    if (t->id && !*t->id) return TOOL_MISUSED(tool, "the transactional id is empty");
    if (t->partition >= 0 && !t->topic) return TOOL_MISUSED(tool, "--partition needs --topic");
    if (cli_count(&tool->command, "--producer-id --producer-epoch --coordinator-epoch") % 3)
        return TOOL_MISUSED(tool, "give all of --producer-id, --producer-epoch and --coordinator-epoch, or --start-offset");
    for (size_t i = 0; i < ARRAY_COUNT(TXN_VERBS); i++)
        if (tool_has(tool, TXN_VERBS[i].name)) return run_txn_verb(t, &TXN_VERBS[i]);
    return TOOL_MISUSED(tool, "say what to do, one of: %s", tool->command.verbs);
}

int command_transactions(int argc, char **argv)
{
    struct txn_tool t = TXN_TOOL_DEFAULTS;
    const struct cli_option options[] = {
        {"--transactional-id", "ID", "whose transaction", .text = &t.id, .only_with = "describe forceTerminateTransaction"},
        {"--transactionalId", "ID", "Kafka's other spelling of --transactional-id", .text = &t.id,
         .only_with = "forceTerminateTransaction"},
        {"--duration-filter", "MS", "list only transactions that began longer ago", .integer = &t.duration_ms, .only_with = "list"},
        {"--transactional-id-pattern", "REGEX", "list only ids that match as a whole", .text = &t.id_pattern, .only_with = "list"},
        {"--topic", "TOPIC", "where to look, or to abort", .text = &t.topic, .only_with = "describe-producers find-hanging abort"},
        {"--partition", "N", "its partition", .integer = &t.partition, .max = INT32_MAX},
        {"--broker-id", "ID", "ask this broker's replicas, not the leaders", .integer = &t.broker, .max = INT32_MAX,
         .only_with = "describe-producers find-hanging"},
        {"--max-transaction-timeout", "MINUTES", "skip producers that wrote within this time (15)", .integer = &t.timeout_minutes,
         .max = INT32_MAX, .only_with = "find-hanging"},
        {"--start-offset", "OFFSET", "the transaction to abort, as find-hanging shows it", .integer = &t.start_offset, .max = INT64_MAX,
         .only_with = "abort"},
        {"--producer-id", "ID", "abort the transaction of this producer, unchecked", .integer = &t.producer_id, .max = INT64_MAX,
         .only_with = "abort"},
        {"--producer-epoch", "N", "the epoch of that producer", .integer = &t.producer_epoch, .max = INT16_MAX},
        {"--coordinator-epoch", "N", "the epoch of its coordinator", .integer = &t.coordinator_epoch, .min = -1, .max = INT32_MAX},
        TOOL_OPTIONS(t.tool),
    };
    t.tool.command = (struct cli_command){
        .name = "transactions",
        .usage = "usage: skiff transactions list|describe              transactional ids, and their state\n"
                 "       skiff transactions forceTerminateTransaction  abort the transaction of an id, and fence its producer\n"
                 "       skiff transactions describe-producers         the producers of a partition\n"
                 "       skiff transactions find-hanging               open transactions that no coordinator will end\n"
                 "       skiff transactions abort                      abort a hanging transaction in one partition\n",
        .verbs = "list describe describe-producers find-hanging abort forceTerminateTransaction",
        .example = "--bootstrap-server localhost:9092 describe --transactional-id payments-1\n"
                   "--bootstrap-server localhost:9092 abort --topic orders --partition 0 --start-offset 550",
        .dialect = CLI_KAFKA_ARGPARSE,
        TOOL_OPTION_TABLE(options)};
    return tool_run(&t.tool, argc, argv, run_transactions_tool);
}
