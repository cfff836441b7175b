#include "broker/cli/command/units.h"

#include "broker/client/group_text.h"
#include "common/array.h"
#include "common/checked.h"
#include "common/str.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define FRACTION_DIGITS_MAX 6
#define TIME_BYTES_MAX      96
#define CLOCK_TOLERANCE_MS  5000
#define SHOWN_SECONDS_MAX   INT64_C(253402300799) /* the end of the year 9999 */

struct unit {
    const char *name;
    int64_t factor;
};
/* The largest comes first. Weeks are read, but shown as days. */
static const struct unit TIME_UNITS[] = {{"w", 604800000}, {"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};
static const struct unit SIZE_UNITS[] = {{"TiB", INT64_C(1) << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}};

/* ---- reading ---- */

static struct slice take_leading(struct slice *rest, int (*belongs)(int))
{
    size_t size = 0;
    while (size < rest->n && belongs(rest->p[size])) size++;
    struct slice taken = slice_make(rest->p, size);
    if (size) *rest = slice_make(rest->p + size, rest->n - size);
    return taken;
}

/* "1.5h" is 15 divided by 10, of "h". */
struct quantity {
    int64_t whole, fraction, divisor;
    struct slice unit;
};

static bool take_quantity(struct slice *rest, struct quantity *quantity)
{
    *quantity = (struct quantity){.divisor = 1};
    if (!str_parse_i64(take_leading(rest, isdigit), &quantity->whole)) return false;
    if (str_begins_with(*rest, ".")) {
        *rest = slice_make(rest->p + 1, rest->n - 1);
        struct slice digits = take_leading(rest, isdigit);
        if (digits.n > FRACTION_DIGITS_MAX || !str_parse_i64(digits, &quantity->fraction)) return false;
        for (size_t i = 0; i < digits.n; i++) quantity->divisor *= 10;
    }
    /* The console and the tables put a blank before the unit, which may be one that does not break. */
    size_t blank = str_begins_with(*rest, "\xc2\xa0") ? 2 : str_begins_with(*rest, " ");
    if (blank < rest->n) *rest = slice_make(rest->p + blank, rest->n - blank);
    quantity->unit = take_leading(rest, isalpha);
    if (slice_equal_str(quantity->unit, "min") || slice_equal_str(quantity->unit, "days")) quantity->unit.n = 1;
    return true;
}

/* A factor of 0 stands for an unknown unit. The smallest unit has no fractions. */
static bool add_quantity(const struct quantity *quantity, int64_t factor, int64_t *sum)
{
    int64_t part = 0;
    if (factor == 0 || (factor == 1 && quantity->fraction)) return false;
    return checked_mul_i64(quantity->whole, factor, &part) && checked_add_i64(*sum, part, sum) &&
           checked_add_i64(*sum, quantity->fraction * factor / quantity->divisor, sum);
}

/* Letter case matters, because 1M could be meant as a month. */
static int64_t time_unit_factor(struct slice name)
{
    for (size_t i = 0; i < ARRAY_COUNT(TIME_UNITS); i++)
        if (slice_equal_str(name, TIME_UNITS[i].name)) return TIME_UNITS[i].factor;
    return 0;
}

static int64_t size_unit_factor(struct slice name)
{
    if (name.n == 0 || (name.n == 1 && toupper(name.p[0]) == 'B')) return 1;
    for (size_t i = 0; i < ARRAY_COUNT(SIZE_UNITS); i++) {
        bool is_prefix = strncasecmp((const char *)name.p, SIZE_UNITS[i].name, name.n) == 0;
        if (is_prefix || (name.n == 2 && toupper(name.p[0]) == *SIZE_UNITS[i].name && toupper(name.p[1]) == 'B'))
            return SIZE_UNITS[i].factor;
    }
    return 0;
}

bool units_parse_duration(struct slice text, int64_t *ms)
{
    struct quantity quantity;
    *ms = 0;
    if (slice_equal_str(text, "0")) return true;
    do
        if (!take_quantity(&text, &quantity) || !add_quantity(&quantity, time_unit_factor(quantity.unit), ms)) return false;
    while (text.n);
    return true;
}

bool units_parse_bytes(struct slice text, int64_t *bytes)
{
    struct quantity quantity;
    *bytes = 0;
    return take_quantity(&text, &quantity) && text.n == 0 && add_quantity(&quantity, size_unit_factor(quantity.unit), bytes);
}

/* Completes a date to the form that Kafka's tools take. Those read ".5" as 5 ms, so the fraction is brought to three digits. */
static bool parse_calendar_time(const char *text, int64_t *ms)
{
    char whole[2 * TIME_BYTES_MAX];
    int date_size = (int)strspn(text, "0123456789-");
    const char *clock = text + date_size + (text[date_size] == 'T' || text[date_size] == ' ');
    int clock_size = (int)strspn(clock, "0123456789:");
    const char *colon = memchr(clock, ':', (size_t)clock_size),
               *fraction = clock + clock_size + (clock[clock_size] == '.' || clock[clock_size] == ',');
    const char *missing = !clock_size ? "0:0:0" : colon && !memchr(colon + 1, ':', (size_t)(clock + clock_size - colon - 1)) ? ":0" : "";
    int digits = (int)strspn(fraction, "0123456789"), kept = min_i32(digits, 3);
    const char *zone = fraction + digits + (fraction[digits] == ' ');
    if (strcmp(zone, "UTC") == 0) zone = "Z";
    int zone_size = *zone == 'Z' ? 1 : (int)strspn(zone, "0123456789+-:");
    /* Java and Go add the zone's name to its offset, as in +01:00[Europe/Oslo] and +0100 CET. */
    const char *name = zone + zone_size;
    bool is_named =
        zone_size > 0 && (*name == '[' ? str_ends_with(name, "]") : *name == ' ' && isupper((uint8_t)name[1]) && !strchr(name + 1, ' '));
    if (strspn(text, "0123456789") != 4 || (*name && !is_named)) return false;
    (void)snprintf(whole, sizeof whole, "%.*sT%.*s%s.%.*s%s%.*s", date_size, text, clock_size, clock, missing, kept, fraction, &"000"[kept],
                   zone_size, zone);
    return group_text_parse_time(slice_str(whole), ms);
}

bool units_parse_time(struct slice text, int64_t now_ms, int64_t *ms)
{
    char copy[TIME_BYTES_MAX];
    int64_t ago_ms = 0;
    if (text.n == 0 || text.n >= sizeof copy) return false;
    (void)snprintf(copy, sizeof copy, "%.*s", SLICE_ARG(text));
    if (*copy == '@') return str_parse_i64(slice_str(copy + 1), ms) && *ms >= 0;
    if (str_parse_i64(text, ms) && *ms >= UNITS_BARE_TIME_MIN) return *ms < UNITS_BARE_TIME_MAX;
    if (strcmp(copy, "now") != 0 && (strcmp(copy, "0") == 0 || !units_parse_duration(slice_str(copy + (*copy == '-')), &ago_ms)))
        return parse_calendar_time(copy, ms);
    *ms = max_i64(now_ms - ago_ms, 0);
    return true;
}

const char *units_future_note(struct arena *arena, int64_t ms, int64_t now_ms)
{
    if (ms - now_ms <= CLOCK_TOLERANCE_MS) return NULL;
    return ARENA_TEXT(arena, "%s lies %s in the future; a time without a zone is taken as UTC", units_time_text(arena, ms),
                      units_duration_text(arena, ms - now_ms));
}

/* ---- settings ---- */

/* Milliseconds in the unit of the setting; 0 if it is no duration. */
static int64_t setting_time_factor(const char *key)
{
    static const struct unit ENDINGS[] = {{".ms", 1}, {".seconds", 1000}, {".minutes", 60000}, {".hours", 3600000}};
    for (size_t i = 0; i < ARRAY_COUNT(ENDINGS); i++)
        if (str_ends_with(key, ENDINGS[i].name)) return ENDINGS[i].factor;
    return 0;
}

static bool is_size_setting(const char *key)
{
    static const char *const PARTS[] = {".bytes", "_byte_rate", ".throttled.rate", "buffer.size", "buffer.memory"};
    for (size_t i = 0; i < ARRAY_COUNT(PARTS); i++)
        if (strstr(key, PARTS[i])) return true;
    return false;
}

const char *units_setting_value(struct arena *arena, const char *key, const char *value)
{
    int64_t number = 0, factor = setting_time_factor(key);
    if (!value || str_parse_i64(slice_str(value), &number)) return value;
    if (factor && units_parse_duration(slice_str(value), &number) && number % factor == 0)
        return ARENA_TEXT(arena, "%lld", (long long)(number / factor));
    if (!factor && is_size_setting(key) && units_parse_bytes(slice_str(value), &number))
        return ARENA_TEXT(arena, "%lld", (long long)number);
    return value;
}

static const char *in_largest_exact_unit(struct arena *arena, int64_t number, const struct unit *units, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (number % units[i].factor == 0) return ARENA_TEXT(arena, "%lld%s", (long long)(number / units[i].factor), units[i].name);
    return NULL;
}

const char *units_setting_text(struct arena *arena, const char *key, struct slice value)
{
    int64_t number = 0, factor = setting_time_factor(key);
    if (!str_parse_i64(value, &number) || number <= 0) return NULL;
    if (factor == 1) return in_largest_exact_unit(arena, number, TIME_UNITS + 1, ARRAY_COUNT(TIME_UNITS) - 2);
    return !factor && is_size_setting(key) ? in_largest_exact_unit(arena, number, SIZE_UNITS, ARRAY_COUNT(SIZE_UNITS)) : NULL;
}

/* ---- writing ---- */

const char *units_duration_text(struct arena *arena, int64_t ms)
{
    const struct unit *unit = TIME_UNITS + 1;
    while (unit->factor > 1 && ms < unit->factor) unit++;
    long long count = ms / unit->factor, rest = unit->factor > 1000 ? ms % unit->factor / unit[1].factor : 0;
    if (rest == 0) return ms ? ARENA_TEXT(arena, "%lld%s", count, unit->name) : "0s";
    return ARENA_TEXT(arena, "%lld%s%lld%s", count, unit->name, rest, unit[1].name);
}

const char *units_time_text(struct arena *arena, int64_t ms)
{
    char text[32] = "-";
    struct tm parts;
    time_t seconds = (time_t)min_i64(ms / 1000, SHOWN_SECONDS_MAX);
    if (gmtime_r(&seconds, &parts)) (void)strftime(text, sizeof text, "%Y-%m-%d %H:%M:%SZ", &parts);
    return ARENA_TEXT(arena, "%s", text);
}

int64_t units_clock_us(clockid_t clock)
{
    struct timespec now = {0};
    (void)clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}
