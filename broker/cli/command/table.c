#include "broker/cli/command/table.h"

#include "broker/client/views/cluster_view.h"
#include "common/array.h"
#include "common/assert.h"
#include "common/charset.h"
#include "common/mutant.h"
#include "common/str.h"

#include <stdio.h>

#define FIRST_CAPACITY 64

void table_begin(struct table *table, struct arena *arena, const char *titles)
{
    *table = (struct table){.arena = arena};
    for (struct slice rest = slice_str(titles), title; str_split(&rest, ',', &title); table->columns++) table_put(table, title);
    ASSERT(table->columns <= TABLE_COLUMNS_MAX);
}

struct slice table_printable(struct arena *arena, struct slice text)
{
    uint8_t *printable = arena_alloc(arena, text.n);
    if (text.n) memcpy(printable, text.p, text.n);
    if (!MUTANT("cli_table_prints_controls")) charset_make_printable(printable, text.n);
    return slice_make(printable, text.n);
}

void table_put(struct table *table, struct slice text)
{
    ARRAY_GROW_IN(table->arena, table->cells, table->count, table->capacity, FIRST_CAPACITY);
    table->cells[table->count++] = arena_copy(table->arena, text);
}

void table_put_number(struct table *table, int64_t number)
{
    table_put(table, number == -1 ? SLICE_LITERAL("-") : arena_printf(table->arena, "%lld", (long long)number));
}

struct slice table_bytes(struct arena *arena, int64_t bytes) { return view_bytes_text(arena, bytes); }

void table_print(const struct table *table)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0};
    ASSERT(table->count % table->columns == 0);
    for (size_t i = 0; i < table->count; i++)
        if (table->cells[i].n > widths[i % table->columns]) widths[i % table->columns] = table->cells[i].n;
    for (size_t i = 0; i < table->count; i++) {
        size_t column = i % table->columns;
        bool is_last = column == table->columns - 1;
        struct slice cell = table_printable(table->arena, table->cells[i]);
        (void)printf("%.*s%*s", SLICE_ARG(cell), is_last ? 0 : (int)(widths[column] - table->cells[i].n + 2), "");
        if (is_last) (void)printf("\n");
    }
}
