#include "broker/client/group_text.h"

#include "common/checked.h"
#include "common/str.h"

#include <ctype.h>
#include <time.h>

#define DAY_MS     86400000
#define HOUR_MS    3600000
#define MINUTE_MS  60000
#define SECOND_MS  1000
#define DIGITS_MAX 18 /* of a number that an int64_t holds for sure */
#define LINE_CELLS 4

/* ---- a cursor ------------------------------------------------------------------------------------------------------ */

static bool take_char(struct slice *rest, char wanted)
{
    if (rest->n == 0 || toupper(rest->p[0]) != wanted) return false;
    *rest = slice_make(rest->p + 1, rest->n - 1);
    return true;
}

static size_t count_digits(struct slice rest)
{
    size_t n = 0;
    while (n < rest.n && isdigit(rest.p[n])) n++;
    return n;
}

static bool take_digits(struct slice *rest, size_t least, size_t most, int64_t *number)
{
    size_t n = count_digits(*rest);
    if (n < least || n > most || !str_parse_i64(slice_make(rest->p, n), number)) return false;
    *rest = slice_make(rest->p + n, rest->n - n);
    return true;
}

/* The number may have a sign. */
static bool take_number(struct slice *rest, int64_t *number)
{
    bool is_negative = take_char(rest, '-');
    if (!is_negative) (void)take_char(rest, '+');
    if (!take_digits(rest, 1, DIGITS_MAX, number)) return false;
    if (is_negative) *number = -*number;
    return true;
}

/* ---- times --------------------------------------------------------------------------------------------------------- */

struct moment {
    int64_t year, month, day, hour, minute, second, ms;
};

/* Returns false for a day that the month lacks, which timegm() would move into another month. */
static bool moment_ms(const struct moment *m, int64_t *ms)
{
    struct tm day = {.tm_year = (int)m->year - 1900, .tm_mon = (int)m->month - 1, .tm_mday = (int)m->day};
    *ms = (int64_t)timegm(&day) * SECOND_MS + m->hour * HOUR_MS + m->minute * MINUTE_MS + m->second * SECOND_MS + m->ms;
    return day.tm_mon == m->month - 1;
}

/* As in Java's SimpleDateFormat, a field may have blanks before it and any number of digits. So ".5" is five milliseconds. */
static bool take_field(struct slice *rest, int64_t most, int64_t *number)
{
    *rest = str_trim(*rest);
    return take_digits(rest, 1, DIGITS_MAX, number) && *number <= most;
}

static bool take_moment(struct slice *rest, struct moment *m)
{
    return take_field(rest, 9999, &m->year) && take_char(rest, '-') && take_field(rest, 12, &m->month) && take_char(rest, '-') &&
           take_field(rest, 31, &m->day) && take_char(rest, 'T') && take_field(rest, 23, &m->hour) && take_char(rest, ':') &&
           take_field(rest, 59, &m->minute) && take_char(rest, ':') && take_field(rest, 59, &m->second) &&
           (!take_char(rest, '.') || take_field(rest, 999, &m->ms));
}

/* *zone_ms: how far the clocks of the zone are ahead of UTC. Java ignores what follows, such as "[Europe/Paris]". */
static bool take_zone(struct slice *rest, int64_t *zone_ms)
{
    int64_t hours = 0, minutes = 0;
    bool is_west = false;
    *zone_ms = 0;
    *rest = str_trim(*rest);
    if (rest->n == 0 || take_char(rest, 'Z')) return true;
    is_west = take_char(rest, '-');
    if ((!is_west && !take_char(rest, '+')) || rest->n < 2) return false;
    struct slice digits = slice_make(rest->p, 2);
    if (!take_digits(&digits, 2, 2, &hours)) return false;
    *rest = slice_make(rest->p + 2, rest->n - 2);
    (void)take_char(rest, ':');
    bool has_minutes = count_digits(*rest) > 0;
    if ((has_minutes && !take_digits(rest, 2, 2, &minutes)) || hours > 23 || minutes > 59) return false;
    *zone_ms = (hours * HOUR_MS + minutes * MINUTE_MS) * (is_west ? -1 : 1);
    return true;
}

bool group_text_parse_time(struct slice text, int64_t *ms)
{
    struct slice rest = text;
    struct moment moment = {0};
    int64_t local_ms = 0, zone_ms = 0;
    if (!take_moment(&rest, &moment) || !moment_ms(&moment, &local_ms) || !take_zone(&rest, &zone_ms)) return false;
    *ms = local_ms - zone_ms;
    return true;
}

/* ---- durations ----------------------------------------------------------------------------------------------------- */

/* Takes a part such as "12H", and adds it to the total. Leaves *rest as it is if there is no such part. */
static bool take_text_part(struct slice *rest, char unit, int64_t unit_ms, int64_t *total_ms)
{
    struct slice at = *rest;
    int64_t count = 0, part_ms = 0, sum_ms = 0;
    if (!take_number(&at, &count) || !take_char(&at, unit)) return false;
    if (!checked_mul_i64(count, unit_ms, &part_ms) || !checked_add_i64(*total_ms, part_ms, &sum_ms)) return false;
    *total_ms = sum_ms;
    *rest = at;
    return true;
}

/* Takes the digits behind the point, up to nine, as milliseconds. */
static bool take_fraction(struct slice *rest, int64_t *ms)
{
    size_t n = count_digits(*rest);
    int64_t digits[3] = {0};
    if (n > 9) return false;
    for (size_t i = 0; i < n && i < 3; i++) digits[i] = rest->p[i] - '0';
    *ms = digits[0] * 100 + digits[1] * 10 + digits[2];
    *rest = slice_make(rest->p + n, rest->n - n);
    return true;
}

static bool take_seconds(struct slice *rest, int64_t *total_ms)
{
    struct slice at = *rest;
    int64_t count = 0, ms = 0, part_ms = 0, sum_ms = 0;
    bool is_negative = at.n > 0 && at.p[0] == '-';
    if (!take_number(&at, &count) || !checked_mul_i64(count, SECOND_MS, &part_ms)) return false;
    if ((take_char(&at, '.') || take_char(&at, ',')) && !take_fraction(&at, &ms)) return false;
    if (!take_char(&at, 'S') || !checked_add_i64(*total_ms, part_ms, &sum_ms)) return false;
    if (!checked_add_i64(sum_ms, is_negative ? -ms : ms, total_ms)) return false;
    *rest = at;
    return true;
}

bool group_text_parse_duration(struct slice text, int64_t *ms)
{
    struct slice rest = text;
    int64_t total_ms = 0;
    bool is_negative = take_char(&rest, '-');
    if (!is_negative) (void)take_char(&rest, '+');
    if (!take_char(&rest, 'P')) return false;
    bool has_part = take_text_part(&rest, 'D', DAY_MS, &total_ms);
    if (take_char(&rest, 'T')) {
        has_part = take_text_part(&rest, 'H', HOUR_MS, &total_ms);
        has_part |= take_text_part(&rest, 'M', MINUTE_MS, &total_ms);
        has_part |= take_seconds(&rest, &total_ms);
    }
    return has_part && rest.n == 0 && checked_mul_i64(total_ms, is_negative ? -1 : 1, ms);
}

/* ---- partitions ---------------------------------------------------------------------------------------------------- */

static bool parse_partition(struct slice text, int32_t *partition)
{
    int64_t number = 0;
    return str_parse_i64(text, &number) && number >= 0 && checked_narrow_i32(number, partition);
}

bool group_text_parse_scope(struct slice text, struct arena *arena, struct group_scope *scope)
{
    struct slice rest = text, part;
    *scope = (struct group_scope){0};
    if (!str_split(&rest, ':', &scope->topic) || scope->topic.n == 0) return false;
    if (slice_is_null(rest)) return true;
    scope->partitions = arena_calloc(arena, rest.n + 1, sizeof *scope->partitions);
    while (str_split(&rest, ',', &part))
        if (!parse_partition(part, &scope->partitions[scope->count++])) return false;
    return true;
}

/* ---- plans --------------------------------------------------------------------------------------------------------- */

/* Finds the separator. Spreadsheets write semicolons where the comma is a decimal point, and tabs into the clipboard. */
static char separator_of(struct slice line)
{
    static const char separators[] = ",;\t";
    for (size_t i = 0; i < sizeof separators - 1; i++)
        if (line.n > 0 && memchr(line.p, separators[i], line.n)) return separators[i];
    return ',';
}

/* Takes the rest of a quoted cell, behind its opening quote. */
static bool take_quoted(struct slice *rest, struct arena *arena, char separator, struct slice *cell)
{
    uint8_t *out = arena_alloc(arena, rest->n + 1);
    size_t n = 0;
    while (rest->n > 0) {
        uint8_t c = rest->p[0];
        *rest = slice_make(rest->p + 1, rest->n - 1);
        if (c == '"' && !take_char(rest, '"')) {
            *cell = slice_make(out, n);
            return rest->n == 0 || rest->p[0] == (uint8_t)separator;
        }
        out[n++] = c;
    }
    return false;
}

/* False: the cell is malformed. *is_last: no other cell follows. */
static bool take_cell(struct slice *rest, struct arena *arena, char separator, struct slice *cell, bool *is_last)
{
    if (take_char(rest, '"')) {
        if (!take_quoted(rest, arena, separator, cell)) return false;
    } else {
        size_t n = 0;
        while (n < rest->n && rest->p[n] != (uint8_t)separator) n++;
        *cell = str_trim(slice_make(rest->p, n)); /* a name with a blank at its end is written in quotes */
        *rest = slice_make(rest->p + n, rest->n - n);
    }
    *is_last = !take_char(rest, separator);
    return true;
}

bool group_text_parse_line(struct slice text, bool has_group, struct arena *arena, struct group_plan_line *line)
{
    struct slice cells[LINE_CELLS] = {0}, rest = str_trim(text);
    char separator = separator_of(rest);
    size_t expected = has_group ? 4 : 3, n = 0;
    bool is_last = false;
    for (; n < expected && !is_last; n++)
        if (!take_cell(&rest, arena, separator, &cells[n], &is_last)) return false;
    while (take_char(&rest, separator)) continue; /* empty columns of a spreadsheet */
    if (n != expected || rest.n > 0) return false;
    const struct slice *at = has_group ? cells + 1 : cells;
    *line = (struct group_plan_line){.group = has_group ? cells[0] : SLICE_NULL, .topic = at[0]};
    return line->topic.n > 0 && parse_partition(str_trim(at[1]), &line->partition) && str_parse_i64(str_trim(at[2]), &line->offset);
}

static struct slice quoted(struct slice text, struct arena *arena)
{
    bool is_plain = true;
    for (size_t i = 0; i < text.n; i++) is_plain &= text.p[i] > ' ' && text.p[i] != '"' && text.p[i] != ',';
    if (is_plain && text.n > 0) return text;
    uint8_t *out = arena_alloc(arena, 2 * text.n + 2);
    size_t n = 0;
    out[n++] = '"';
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '"') out[n++] = '"';
        out[n++] = text.p[i];
    }
    out[n++] = '"';
    return slice_make(out, n);
}

struct slice group_text_print_line(const struct group_plan_line *line, struct arena *arena)
{
    struct slice topic = quoted(line->topic, arena);
    if (slice_is_null(line->group)) return arena_printf(arena, "%.*s,%d,%lld", SLICE_ARG(topic), line->partition, (long long)line->offset);
    struct slice group = quoted(line->group, arena);
    return arena_printf(arena, "%.*s,%.*s,%d,%lld", SLICE_ARG(group), SLICE_ARG(topic), line->partition, (long long)line->offset);
}
