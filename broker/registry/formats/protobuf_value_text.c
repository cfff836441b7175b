/* The strings that stand for a Timestamp, a Duration and the paths of a FieldMask in Protobuf's JSON. */
#include "broker/registry/formats/protobuf_value_internal.h"

#include <inttypes.h>
#include <stdlib.h>

#define DAY_S           86400
#define SECOND_NS       1000000000
#define EPOCH_DAY       719162         /* 1970-01-01, counted from 0001-01-01 */
#define TIMESTAMP_MIN_S (-62135596800) /* the start of the year 1 */
#define TIMESTAMP_MAX_S 253402300799   /* the end of the year 9999 */
#define DURATION_MAX_S  315576000000   /* 10,000 years */
#define NANO_DIGITS     9

static int64_t days_before_year(int64_t year) { return (year - 1) * 365 + (year - 1) / 4 - (year - 1) / 100 + (year - 1) / 400; }

static int64_t days_of_month(int64_t year, int64_t month)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    return days[month - 1] + (month == 2 && days_before_year(year + 1) - days_before_year(year) == 366);
}

/* With 0, 3, 6 or 9 digits. */
static void pb_print_nanos(struct value_codec *codec, int32_t nanos)
{
    int digits = NANO_DIGITS;
    for (; digits > 0 && nanos % 1000 == 0; digits -= 3) nanos /= 1000;
    if (digits > 0) value_put_format(codec, ".%0*d", digits, nanos);
}

bool pb_print_timestamp(struct value_codec *codec, struct pb_time time)
{
    if (time.seconds < TIMESTAMP_MIN_S || time.seconds > TIMESTAMP_MAX_S || time.nanos < 0 || time.nanos >= SECOND_NS) return false;
    value_note_time(codec, time.seconds * 1000 + time.nanos / 1000000, VALUE_TIME_INSTANT);
    int64_t day = (time.seconds - TIMESTAMP_MIN_S) / DAY_S, year = day / 366 + 1, month = 1;
    int second = (int)((time.seconds - TIMESTAMP_MIN_S) % DAY_S);
    while (days_before_year(year + 1) <= day) year++;
    for (day -= days_before_year(year); day >= days_of_month(year, month); month++) day -= days_of_month(year, month);
    value_put_format(codec, "\"%04d-%02d-%02dT%02d:%02d:%02d", (int)year, (int)month, (int)day + 1, second / 3600, second / 60 % 60,
                     second % 60);
    pb_print_nanos(codec, time.nanos);
    value_put_word(codec, "Z\"");
    return true;
}

bool pb_print_duration(struct value_codec *codec, struct pb_time time)
{
    bool is_negative = time.seconds < 0 || time.nanos < 0, is_positive = time.seconds > 0 || time.nanos > 0;
    if (time.seconds < -DURATION_MAX_S || time.seconds > DURATION_MAX_S || time.nanos <= -SECOND_NS || time.nanos >= SECOND_NS)
        return false;
    if (is_negative && is_positive) return false;
    value_put_format(codec, "\"%s%" PRId64, is_negative ? "-" : "", is_negative ? -time.seconds : time.seconds);
    pb_print_nanos(codec, abs(time.nanos));
    value_put_word(codec, "s\"");
    return true;
}

static bool pb_take_sign(struct reader *in, char sign) { return in->left > 0 && *in->p == (uint8_t)sign && reader_u8(in); }
static bool pb_is_at_digit(const struct reader *in) { return in->left > 0 && *in->p >= '0' && *in->p <= '9'; }

/* A number of `digits` digits from `least` to `most`, and then `separator` unless that is 0. */
static int64_t pb_take_part(struct reader *in, int digits, int64_t least, int64_t most, char separator)
{
    int64_t number = 0;
    for (; digits > 0 && pb_is_at_digit(in); digits--) number = 10 * number + (reader_u8(in) - '0');
    if (digits > 0 || number < least || number > most || (separator && !pb_take_sign(in, separator))) reader_fail(in);
    return reader_ok(in) ? number : least;
}

static int32_t pb_take_nanos(struct reader *in)
{
    int32_t nanos = 0;
    if (!pb_take_sign(in, '.')) return 0;
    if (!pb_is_at_digit(in)) reader_fail(in);
    for (int i = 0; i < NANO_DIGITS; i++) nanos = 10 * nanos + (pb_is_at_digit(in) ? reader_u8(in) - '0' : 0);
    return nanos;
}

static int64_t pb_take_hours_and_minutes(struct reader *in, char separator)
{
    int64_t hours = pb_take_part(in, 2, 0, 23, ':');
    return hours * 3600 + pb_take_part(in, 2, 0, 59, separator) * 60;
}

bool pb_parse_timestamp(struct slice text, struct pb_time *time)
{
    struct reader in = reader_make(text);
    int64_t year = pb_take_part(&in, 4, 1, 9999, '-');
    int64_t month = pb_take_part(&in, 2, 1, 12, '-');
    int64_t day = days_before_year(year) - EPOCH_DAY + pb_take_part(&in, 2, 1, days_of_month(year, month), 'T') - 1;
    while (--month > 0) day += days_of_month(year, month);
    time->seconds = day * DAY_S + pb_take_hours_and_minutes(&in, ':');
    time->seconds += pb_take_part(&in, 2, 0, 59, 0);
    time->nanos = pb_take_nanos(&in);
    if (pb_take_sign(&in, '+'))
        time->seconds -= pb_take_hours_and_minutes(&in, 0);
    else if (pb_take_sign(&in, '-'))
        time->seconds += pb_take_hours_and_minutes(&in, 0);
    else if (!pb_take_sign(&in, 'Z'))
        return false;
    return reader_done(&in) && time->seconds >= TIMESTAMP_MIN_S && time->seconds <= TIMESTAMP_MAX_S;
}

bool pb_parse_duration(struct slice text, struct pb_time *time)
{
    struct reader in = reader_make(text);
    bool is_negative = pb_take_sign(&in, '-');
    int64_t seconds = pb_take_part(&in, 1, 0, 9, 0);
    while (pb_is_at_digit(&in) && seconds <= DURATION_MAX_S) seconds = 10 * seconds + (reader_u8(&in) - '0');
    int32_t nanos = pb_take_nanos(&in);
    *time = is_negative ? (struct pb_time){-seconds, -nanos} : (struct pb_time){seconds, nanos};
    return pb_take_sign(&in, 's') && reader_done(&in) && seconds <= DURATION_MAX_S;
}

struct slice pb_camel_case(struct work *work, struct slice name)
{
    struct text out = {.work = work};
    work_spend(work, name.n);
    for (size_t i = 0; i < name.n; i++) {
        bool is_raised = i > 0 && name.p[i - 1] == '_' && name.p[i] >= 'a' && name.p[i] <= 'z';
        if (name.p[i] != '_') text_byte(&out, (uint8_t)(is_raised ? name.p[i] - 'a' + 'A' : name.p[i]));
    }
    return text_slice(&out);
}

struct slice pb_snake_case(struct work *work, struct slice name)
{
    struct text out = {.work = work};
    work_spend(work, name.n);
    for (size_t i = 0; i < name.n; i++) {
        bool is_capital = name.p[i] >= 'A' && name.p[i] <= 'Z';
        if (is_capital) text_put(&out, "_");
        text_byte(&out, (uint8_t)(is_capital ? name.p[i] - 'A' + 'a' : name.p[i]));
    }
    return text_slice(&out);
}
