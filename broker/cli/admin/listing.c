#include "broker/cli/admin/listing.h"

#include "broker/cli/command/units.h"
#include "common/assert.h"

#include <ctype.h>

static const char *title_of_key(struct arena *arena, const char *key)
{
    char *title = arena_text(arena, slice_str(key));
    for (char *at = title; *at; at++) *at = (char)(*at == '_' ? '-' : toupper((unsigned char)*at));
    return title;
}

void listing_begin(struct listing *listing, struct tool *tool, const char *columns)
{
    struct names titles = {.arena = tool->arena};
    *listing = (struct listing){.tool = tool, .keys = names_split(tool->arena, columns, ',')};
    listing->is_in_table = arena_calloc(tool->arena, listing->keys.count, sizeof *listing->is_in_table);
    for (size_t i = 0; i < listing->keys.count; i++) {
        const char *column = listing->keys.at[i], *colon = strchr(column, ':');
        listing->keys.at[i] = TEXT_OF(tool->arena, "%.*s", (int)strcspn(column, ":"), column);
        listing->is_in_table[i] = !colon || colon[1];
        if (listing->is_in_table[i]) names_add(&titles, colon ? colon + 1 : title_of_key(tool->arena, column));
    }
    table_begin(&listing->table, tool->arena, names_join(&titles, ","));
}

/* Returns the cell's key in JSON. NULL: it has none, or the text has gone into the table. */
static const char *begin_listed_cell(struct listing *listing, struct slice shown)
{
    size_t column = listing->cell_count++ % listing->keys.count;
    if (listing->tool->is_json && column == 0) json_begin_object(&listing->tool->json, NULL);
    if (listing->tool->is_json) return *listing->keys.at[column] ? listing->keys.at[column] : NULL;
    if (listing->is_in_table[column]) table_put(&listing->table, table_or_dash(shown));
    return NULL;
}

static void end_listed_cell(struct listing *listing)
{
    if (listing->tool->is_json && listing->cell_count % listing->keys.count == 0) json_end(&listing->tool->json);
}

static void put_listed_number(struct listing *listing, int64_t number, struct slice shown)
{
    const char *key = begin_listed_cell(listing, number < 0 ? SLICE_NULL : shown);
    if (key) json_put_known(&listing->tool->json, key, number);
    end_listed_cell(listing);
}

void listing_text(struct listing *listing, struct slice text)
{
    const char *key = begin_listed_cell(listing, text);
    if (key) json_put_text(&listing->tool->json, key, text);
    end_listed_cell(listing);
}

void listing_number(struct listing *listing, int64_t number)
{
    put_listed_number(listing, number, arena_printf(listing->tool->arena, "%lld", (long long)number));
}

void listing_bytes(struct listing *listing, int64_t bytes) { put_listed_number(listing, bytes, table_bytes(listing->tool->arena, bytes)); }

void listing_duration(struct listing *listing, int64_t ms)
{
    put_listed_number(listing, ms, slice_str(units_duration_text(listing->tool->arena, ms)));
}

void listing_time(struct listing *listing, int64_t wall_ms)
{
    put_listed_number(listing, wall_ms, slice_str(units_time_text(listing->tool->arena, wall_ms)));
}

void listing_flag(struct listing *listing, bool flag)
{
    const char *key = begin_listed_cell(listing, slice_str(flag ? "yes" : "no"));
    if (key) json_put_flag(&listing->tool->json, key, flag);
    end_listed_cell(listing);
}

void listing_ids(struct listing *listing, struct ids ids)
{
    const char *key = begin_listed_cell(listing, slice_str(ids_text(listing->tool->arena, ids)));
    if (key) tool_put_ids(listing->tool, key, ids);
    end_listed_cell(listing);
}

void listing_names(struct listing *listing, const struct names *names)
{
    const char *key = begin_listed_cell(listing, slice_str(names_join(names, ",")));
    if (key) json_put_texts(&listing->tool->json, key, names->at, names->count);
    end_listed_cell(listing);
}

void listing_end(struct listing *listing, const char *if_empty)
{
    ASSERT(listing->cell_count % listing->keys.count == 0);
    if (listing->tool->is_json) return;
    if (listing->cell_count)
        table_print(&listing->table);
    else if (if_empty)
        tool_print(listing->tool, "%s\n", if_empty);
}
