#include "broker/cli/groups/group_table.h"

#include "common/checked.h"
#include "common/os/terminal.h"
#include "common/str.h"

#include <ctype.h>

#define KAFKA_LIST_GAP 10

enum group_cell {
    CELL_NAME, /* Kafka widens the column to fit */
    CELL_WORD,
    CELL_NUMBER
};
static const struct group_column {
    const char *title;
    int kafka_width;
    enum group_cell cell;
} COLUMNS[] = {
    {"TYPE", 20, CELL_WORD},
    {"STATE", 20, CELL_WORD},
    {"STATUS", 15, CELL_WORD},
    {"ASSIGNMENT-STRATEGY", 20, CELL_WORD},
    {"COORDINATOR (ID)", 25, CELL_NAME},
    {"GROUP-INSTANCE-ID", 17, CELL_NAME},
    {"CURRENT-ASSIGNMENT", 20, CELL_NAME},
    {"TARGET-ASSIGNMENT", 20, CELL_NAME},
    {"PARTITION", 10, CELL_NUMBER},
    {"CURRENT-OFFSET", 15, CELL_NUMBER},
    {"LOG-END-OFFSET", 15, CELL_NUMBER},
    {"LAG", 15, CELL_NUMBER},
    {"LAG-MS", 0, CELL_NUMBER},
    {"LEADER-EPOCH", 15, CELL_NUMBER},
    {"NEW-OFFSET", 0, CELL_NUMBER},
    {"#PARTITIONS", 15, CELL_NUMBER},
    {"#MEMBERS", 0, CELL_NUMBER},
    {"CURRENT-EPOCH", 15, CELL_NUMBER},
    {"TARGET-EPOCH", 15, CELL_NUMBER},
    {"GROUP-EPOCH", 15, CELL_NUMBER},
    {"UPGRADED", 0, CELL_WORD},
    {"TARGET-ASSIGNMENT-EPOCH", 25, CELL_NUMBER},
    {NULL, 15, CELL_NAME}, /* all others */
};

static const struct group_column *find_group_column(struct slice title)
{
    const struct group_column *column = COLUMNS;
    while (column->title && !slice_equal_str(title, column->title)) column++;
    return column;
}

static int kafka_column_width(const struct table *table, size_t index)
{
    const struct group_column *column = find_group_column(table->cells[index]);
    int width = column->kafka_width;
    for (size_t i = index; column->cell == CELL_NAME && i < table->count; i += table->columns)
        width = max_i32(width, (int32_t)table->cells[i].n);
    return width;
}

static void print_kafka_group_table(const struct table *table, enum group_table kind)
{
    int widths[TABLE_COLUMNS_MAX] = {0};
    size_t last = table->columns - 1;
    if (table->count == table->columns && kind == GROUP_TABLE_OFFSETS) return;
    for (size_t i = 0; i <= last; i++) widths[i] = kafka_column_width(table, i);
    if (kind == GROUP_TABLE_LIST) widths[0] += KAFKA_LIST_GAP;
    if (kind == GROUP_TABLE_OFFSETS) widths[last] = 0;
    if (slice_equal_str(table->cells[last], "#PARTITIONS")) widths[last]++;
    if (kind != GROUP_TABLE_LIST) (void)printf("\n");
    for (size_t i = 0; i < table->count; i++) {
        struct slice cell = table_printable(table->arena, table->cells[i]);
        (void)printf("%-*.*s%c", widths[i % table->columns], SLICE_ARG(cell), i % table->columns == last ? '\n' : ' ');
    }
}

static void put_group_cell(struct json *json, struct slice title, struct slice cell)
{
    char key[32] = "";
    int64_t number = 0;
    for (size_t i = 0, size = 0; i < title.n && title.p[i] != ' ' && size + 1 < sizeof key; i++)
        if (title.p[i] != '#') key[size++] = (char)(title.p[i] == '-' ? '_' : tolower(title.p[i]));
    bool is_unknown = slice_equal_str(cell, "-") && strcmp(key, "group") != 0 && strcmp(key, "topic") != 0;
    if (find_group_column(title)->cell == CELL_NUMBER && str_parse_i64(cell, &number))
        json_put_number(json, key, number);
    else
        json_put_text(json, key, is_unknown ? SLICE_NULL : cell);
}

void group_table_print(const struct table *table, enum group_table kind, enum group_style style)
{
    struct json json = {.print = terminal_print_json};
    if (style == GROUP_STYLE_SKIFF) table_print(table);
    if (style == GROUP_STYLE_KAFKA) print_kafka_group_table(table, kind);
    for (size_t row = table->columns; style == GROUP_STYLE_JSON && row < table->count; row += table->columns) {
        json_begin_object(&json, NULL);
        for (size_t i = 0; i < table->columns; i++) put_group_cell(&json, table->cells[i], table->cells[row + i]);
        json_end(&json);
    }
}
