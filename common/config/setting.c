#include "common/config/setting.h"

#include "common/config/drain_order.h"
#include "common/map.h"
#include "common/pattern.h"
#include "common/str.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static const char *const type_names[] = {
    [SETTING_BOOLEAN] = "BOOLEAN", [SETTING_STRING] = "STRING", [SETTING_INT] = "INT",
    [SETTING_SHORT] = "SHORT",     [SETTING_LONG] = "LONG",     [SETTING_DOUBLE] = "DOUBLE",
    [SETTING_LIST] = "LIST",       [SETTING_CLASS] = "CLASS",   [SETTING_PASSWORD] = "PASSWORD",
};
const char *setting_type_name(enum setting_type type) { return type_names[type]; }

static bool is_whole_number(enum setting_type type) { return type == SETTING_INT || type == SETTING_SHORT || type == SETTING_LONG; }

static void type_bounds(enum setting_type type, int64_t *low, int64_t *high)
{
    *low = type == SETTING_LONG ? INT64_MIN : type == SETTING_SHORT ? INT16_MIN : INT32_MIN;
    *high = type == SETTING_LONG ? INT64_MAX : type == SETTING_SHORT ? INT16_MAX : INT32_MAX;
}

/* Takes the next one of the ranges "-1|1..9|20..". A bound that is missing is that of the type. */
static bool next_range(struct slice *ranges, enum setting_type type, int64_t *low, int64_t *high)
{
    struct slice range;
    if (!str_split(ranges, '|', &range)) return false;
    type_bounds(type, low, high);
    if (str_parse_i64(range, low)) {
        *high = *low;
        return true;
    }
    struct slice bound;
    int64_t number = 0;
    if (str_split(&range, '.', &bound) && str_parse_i64(bound, &number)) *low = number;
    if (range.n > 1 && str_parse_i64(slice_make(range.p + 1, range.n - 1), &number)) *high = number;
    return true;
}

/* "from 1 to 9"; beside other ranges "-1", "1 or more". */
static size_t explain_range(char *out, size_t size, enum setting_type type, int64_t low, int64_t high, bool is_only)
{
    int64_t least = 0, greatest = 0;
    type_bounds(type, &least, &greatest);
    int n = is_only            ? snprintf(out, size, " from %lld to %lld", (long long)low, (long long)high)
            : low == high      ? snprintf(out, size, " %lld", (long long)low)
            : high == greatest ? snprintf(out, size, " %lld or more", (long long)low)
            : low == least     ? snprintf(out, size, " %lld or less", (long long)high)
                               : snprintf(out, size, " from %lld to %lld", (long long)low, (long long)high);
    return (size_t)n;
}

static void explain_ranges(const struct setting *setting, char *reason)
{
    struct slice ranges = slice_str(setting->range), others = ranges, first;
    int64_t low = 0, high = 0;
    bool is_only = str_split(&others, '|', &first) && slice_is_null(others);
    size_t n = (size_t)snprintf(reason, SETTING_REASON_MAX, "must be a whole number%s", is_only ? "" : ":");
    for (int i = 0; next_range(&ranges, setting->type, &low, &high); i++) {
        if (i > 0) n += (size_t)snprintf(reason + n, SETTING_REASON_MAX - n, ", or");
        n += explain_range(reason + n, SETTING_REASON_MAX - n, setting->type, low, high, is_only);
    }
}

/* Java reads a plus sign, too. */
static bool read_whole_number(struct slice text, int64_t *number)
{
    bool has_plus = text.n > 1 && text.p[0] == '+' && text.p[1] != '-';
    return str_parse_i64(has_plus ? slice_make(text.p + 1, text.n - 1) : text, number);
}

static bool parse_whole_number(const struct setting *setting, struct slice text, int64_t *number, char *reason)
{
    struct slice ranges = slice_str(setting->range);
    int64_t low = 0, high = 0;
    bool is_number = read_whole_number(text, number);
    while (is_number && next_range(&ranges, setting->type, &low, &high))
        if (*number >= low && *number <= high) return true;
    explain_ranges(setting, reason);
    return false;
}

static bool read_double(struct slice text, double *number)
{
    char copy[64], *end = copy;
    if (text.n == 0 || text.n >= sizeof copy) return false;
    memcpy(copy, text.p, text.n);
    copy[text.n] = '\0';
    if (strspn(copy, "0123456789+-.eE") != text.n) return false; /* strtod() would also take "nan", "inf" and hexadecimal numbers */
    *number = strtod(copy, &end);
    return *end == '\0' && isfinite(*number); /* 1e999 is too large for a double */
}

/* A setting of type double has at most one range. */
static bool parse_double(const struct setting *setting, struct slice text, char *reason)
{
    double value = 0, low = 0, high = 0;
    const char *dots = strstr(setting->range, "..");
    bool is_number = read_double(text, &value);
    if (!dots) {
        (void)snprintf(reason, SETTING_REASON_MAX, "must be a number");
        return is_number;
    }
    bool has_low = read_double(slice_make(setting->range, (size_t)(dots - setting->range)), &low);
    bool has_high = read_double(slice_str(dots + 2), &high);
    (void)snprintf(reason, SETTING_REASON_MAX, has_high ? "must be a number from %g to %g" : "must be a number, %g or greater", low, high);
    return is_number && (!has_low || value >= low) && (!has_high || value <= high);
}

static bool is_same_setting_word(struct slice a, struct slice b)
{
    if (a.n != b.n) return false;
    for (size_t i = 0; i < a.n; i++)
        if ((a.p[i] | 0x20) != (b.p[i] | 0x20)) return false;
    return true;
}

static bool parse_boolean(struct slice text, int64_t *number, char *reason)
{
    *number = is_same_setting_word(text, SLICE_LITERAL("true"));
    if (*number || is_same_setting_word(text, SLICE_LITERAL("false"))) return true;
    (void)snprintf(reason, SETTING_REASON_MAX, "must be true or false");
    return false;
}

static bool is_choice(const char *choices, struct slice word)
{
    bool any_case = strncmp(choices, SETTING_ANY_CASE, strlen(SETTING_ANY_CASE)) == 0;
    struct slice rest = slice_str(any_case ? choices + strlen(SETTING_ANY_CASE) : choices), choice;
    while (str_split(&rest, '|', &choice))
        if (slice_equal(choice, word) || (any_case && is_same_setting_word(choice, word))) return true;
    return false;
}

static bool is_digits(struct slice text)
{
    for (size_t i = 0; i < text.n; i++)
        if (text.p[i] < '0' || text.p[i] > '9') return false;
    return text.n > 0;
}

/* Accepts "*" or "PARTITION:BROKER,...". As in Kafka, items may be empty. */
static bool check_replicas(const struct setting *setting, struct slice text, char *reason)
{
    struct slice rest = text, item, partition;
    size_t items = 0, stars = 0, pairs = 0;
    while (rest.n > 0 && str_split(&rest, ',', &item)) {
        item = str_trim(item);
        items += item.n > 0;
        stars += slice_equal_str(item, "*");
        pairs += str_split(&item, ':', &partition) && is_digits(partition) && is_digits(item);
    }
    if (pairs == items || (items == 1 && stars == 1)) return true;
    (void)snprintf(reason, SETTING_REASON_MAX,
                   "%s must be the literal '*' or a list of replicas in the following format: "
                   "[partitionId]:[brokerId],[partitionId]:[brokerId],...",
                   setting->name);
    return false;
}

static bool check_words(const struct setting *setting, struct slice text, char *reason)
{
    struct slice rest = text, word = text;
    bool is_list = setting->type == SETTING_LIST, has_choices = *setting->range && strcmp(setting->range, SETTING_NOT_EMPTY) != 0;
    (void)snprintf(reason, SETTING_REASON_MAX, "must not be empty");
    if (text.n == 0 && (is_list || !has_choices)) return strcmp(setting->range, SETTING_NOT_EMPTY) != 0;
    while (!is_list || str_split(&rest, ',', &word)) {
        word = str_trim(word);
        (void)snprintf(reason, SETTING_REASON_MAX, "has an empty item: remove the extra comma");
        if (is_list && word.n == 0) return false;
        (void)snprintf(reason, SETTING_REASON_MAX, "must be %s %s", is_list ? "a list of" : "one of", setting->range);
        if (has_choices && !is_choice(setting->range, word)) return false;
        if (!is_list) break;
    }
    return true;
}

static bool check_drain_orders(struct slice list, char reason[static SETTING_REASON_MAX])
{
    struct drain_order order;
    struct slice item;
    for (size_t count = 0; list.n > 0 && str_split(&list, ',', &item); count++) {
        if (count < DRAIN_ORDERS_MAX && drain_order_parse(item, &order)) continue;
        (void)snprintf(reason, SETTING_REASON_MAX, "must be a list of at most %d times " SETTING_DRAIN_ORDERS, DRAIN_ORDERS_MAX);
        return false;
    }
    return true;
}

static bool check_offset_reset(struct slice text, char reason[static SETTING_REASON_MAX])
{
    static const char grammar[] = "earliest|latest|by_duration:(?i)\\+?P\\B(\\d+D)?(T\\B(\\d+H)?(\\d+M)?(\\d+([.,]\\d{0,9})?S)?)?";
    struct pattern *pattern = pattern_create(slice_str(grammar), reason);
    bool is_valid = pattern && pattern_matches(pattern, text);
    pattern_destroy(pattern);
    (void)snprintf(reason, SETTING_REASON_MAX, "must be one of " SETTING_OFFSET_RESET);
    return is_valid;
}

int64_t setting_duration_ms(const char *text)
{
    static const char units[] = "DHMSdhms";
    static const double unit_ms[] = {86400000, 3600000, 60000, 1000};
    double total = 0, number = 0, fraction = 0;
    for (; *text; text++) {
        const char *unit = strchr(units, *text);
        if (*text == '.' || *text == ',') fraction = 1;
        if (*text >= '0' && *text <= '9') number = fraction > 0 ? number + (fraction /= 10) * (*text - '0') : 10 * number + (*text - '0');
        if (!unit) continue;
        total += number * unit_ms[(unit - units) % 4];
        number = 0;
    }
    return total < 1e18 ? (int64_t)(total + 0.5) : INT64_MAX;
}

static bool check_client_match(struct slice list, char reason[static SETTING_REASON_MAX])
{
    static const char properties[] =
        "client_instance_id|client_id|client_software_name|client_software_version|client_source_address|client_source_port";
    for (struct slice item, property; list.n > 0 && str_split(&list, ',', &item);) {
        (void)snprintf(reason, SETTING_REASON_MAX, "must be a list of " SETTING_CLIENT_MATCH ", with the properties %s", properties);
        if (!str_split(&item, '=', &property) || !is_choice(properties, str_trim(property)) || item.n == 0 || memchr(item.p, '=', item.n))
            return false;
        const char *error = pattern_syntax_error(str_trim(item));
        if (!error) continue;
        (void)snprintf(reason, SETTING_REASON_MAX, "has a wrong regular expression: %s", error);
        return false;
    }
    return true;
}

bool setting_parse(const struct setting *setting, struct slice text, int64_t *number, char reason[static SETTING_REASON_MAX])
{
    *number = 0;
    text = str_trim(text);
    if (is_whole_number(setting->type)) return parse_whole_number(setting, text, number, reason);
    switch (setting->type) {
    case SETTING_BOOLEAN: return parse_boolean(text, number, reason);
    case SETTING_DOUBLE: return parse_double(setting, text, reason);
    case SETTING_INT:
    case SETTING_SHORT:
    case SETTING_LONG:
    case SETTING_STRING:
    case SETTING_LIST:
    case SETTING_CLASS:
    case SETTING_PASSWORD: break;
    }
    if (strcmp(setting->range, SETTING_OFFSET_RESET) == 0) return check_offset_reset(text, reason);
    if (strcmp(setting->range, SETTING_CLIENT_MATCH) == 0) return check_client_match(text, reason);
    if (strcmp(setting->range, SETTING_DRAIN_ORDERS) == 0) return check_drain_orders(text, reason);
    return strcmp(setting->range, SETTING_REPLICAS) == 0 ? check_replicas(setting, text, reason) : check_words(setting, text, reason);
}

bool setting_allows(const struct setting *setting, const char *text)
{
    char reason[SETTING_REASON_MAX];
    int64_t number = 0;
    return text && setting_parse(setting, slice_str(text), &number, reason);
}

/* ---- the one form of a value ----------------------------------------------------------------------------------------- */

/* Prints a double as Java does: with the fewest digits that mean the same number, at least one of them behind the point. */
static struct slice canonical_double(struct slice text, struct arena *arena)
{
    char digits[40];
    double value = 0;
    int precision = 0;
    if (!read_double(text, &value)) return text;
    do (void)snprintf(digits, sizeof digits, "%.*e", precision, value);
    while (++precision < 17 && strtod(digits, NULL) != value);
    size_t mantissa = strcspn(digits, "e");
    int exponent = (int)strtol(digits + mantissa + 1, NULL, 10);
    int count = (int)mantissa - (strchr(digits, '.') != NULL) - (*digits == '-');
    if (value == 0 || (exponent >= -3 && exponent < 7))
        return arena_printf(arena, "%.*f", count - 1 - exponent > 1 ? count - 1 - exponent : 1, value);
    digits[mantissa] = '\0';
    return arena_printf(arena, "%s%sE%d", digits, strchr(digits, '.') ? "" : ".0", exponent);
}

static struct slice canonical_list(const struct setting *setting, struct slice text, struct arena *arena)
{
    bool is_set = strcmp(setting->range, SETTING_REPLICAS) != 0; /* there may be thousands of pairs: do not look for doubles */
    uint8_t *out = arena_alloc(arena, text.n + 1);
    struct slice item;
    size_t n = 0;
    LOCAL_MAP(seen, map_hash(0, text));
    while (text.n > 0 && str_split(&text, ',', &item)) {
        item = str_trim(item);
        if (item.n == 0 || map_get(&seen, item)) continue;
        if (is_set) map_put(&seen, item, out);
        if (n) out[n++] = ',';
        memcpy(out + n, item.p, item.n);
        n += item.n;
    }
    out[n] = '\0';
    return slice_make(out, n);
}

struct slice setting_canonical(const struct setting *setting, struct slice text, struct arena *arena)
{
    int64_t number = 0;
    text = str_trim(text);
    if (is_whole_number(setting->type)) return read_whole_number(text, &number) ? arena_printf(arena, "%lld", (long long)number) : text;
    if (setting->type == SETTING_BOOLEAN)
        return is_same_setting_word(text, SLICE_LITERAL("true")) ? SLICE_LITERAL("true") : SLICE_LITERAL("false");
    if (setting->type == SETTING_DOUBLE) return canonical_double(text, arena);
    return setting->type == SETTING_LIST ? canonical_list(setting, text, arena) : text;
}

/* ---- names ----------------------------------------------------------------------------------------------------------- */

const struct setting *setting_find(const struct setting *table, size_t count, struct slice name)
{
    for (size_t i = 0; name.n > 0 && i < count; i++)
        if (name.p[0] == (uint8_t)table[i].name[0] && slice_equal_str(name, table[i].name)) return &table[i];
    return NULL;
}

const struct setting *setting_nearest(const struct setting *table, size_t count, struct slice name)
{
    const struct setting *nearest = NULL;
    unsigned least = 4; /* names that differ by more changes are not similar */
    for (size_t i = 0; i < count; i++) {
        unsigned distance = str_distance(name, slice_str(table[i].name));
        if (distance < least) least = distance, nearest = &table[i];
    }
    return nearest;
}
