/* The filter of records: the input is an expression, a line break and a record's value.
 * An error points into the expression, `not` gives the opposite, JSON keeps its meaning when it is compacted, and a search finds the
 * value by its own text. */
#include "broker/cli/command/units.h"
#include "broker/cli/reader/json_line.h"
#include "broker/cli/reader/json_text.h"
#include "broker/cli/reader/record_filter.h"
#include "common/assert.h"
#include "common/str.h"
#include "tests/fuzz/fuzz.h"

static const struct filter_clock CLOCK = {units_parse_time, INT64_C(1800000000000), 0};

static struct schema_match find_no_format(void *, const char *, bool)
{
    return (struct schema_match){RELATION_MISSING, .reason = "missing"};
}

static struct schema_match find_no_schema(void *user, const char *subject, const struct value_frame *)
{
    return find_no_format(user, subject, true);
}

/* 1 for a match, 0 for none, and -1 for an error or a record that cannot be checked. */
static int run_expression(struct record_reader *reader, struct slice text)
{
    struct record_filter *filter = record_filter_create(CLOCK);
    struct filter_error error = {0};
    bool is_valid = record_filter_add_expression(filter, text, &error);
    ASSERT(is_valid || (error.at <= text.n && error.message[0]));
    bool matches = is_valid && record_filter_matches(filter, reader);
    int result = is_valid && record_filter_doubts(filter).unchecked_count == 0 ? matches : -1;
    record_filter_destroy(filter);
    return result;
}

static bool run_search(struct record_reader *reader, struct slice text)
{
    struct record_filter *filter = record_filter_create(CLOCK);
    record_filter_add_text(filter, text, SEARCH_ALL);
    bool matches = record_filter_matches(filter, reader);
    record_filter_destroy(filter);
    return matches;
}

static void check_record(struct slice expression, struct slice value, enum decoder_kind kind)
{
    struct schema_supplier supplier = {find_no_schema, find_no_format, NULL};
    struct record_reader *reader = record_reader_create(supplier, (struct decoder[]){{0}, {.kind = kind}});
    struct record_header header = {SLICE_LITERAL("h"), value};
    struct writer text = {0};
    record_reader_take(reader,
                       &(struct plain_record){"t", .key = SLICE_LITERAL("k"), .value = value, .headers = &header, .header_count = 1});
    writer_bytes(&text, SLICE_LITERAL("not ("));
    writer_bytes(&text, expression);
    writer_u8(&text, ')');
    int result = run_expression(reader, expression), opposite = run_expression(reader, writer_slice(&text));
    ASSERT(result < 0 || opposite != result);
    writer_deinit(&text);
    const struct record_part *part = record_reader_part(reader, PART_VALUE, false);
    ASSERT(!part->is_json || json_text_is_value(part->text));
    ASSERT(!value.p || (run_search(reader, value) && run_search(reader, part->text)));
    (void)run_search(reader, expression);
    json_line_write(reader, false, &text);
    ASSERT(part->is_json || json_text_is_value(json_text_trim(writer_slice(&text)))); /* a value's own brackets may reach the limit */
    writer_deinit(&text);
    record_reader_destroy(reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice value = slice_make(data, size), expression;
    if (!str_split(&value, '\n', &expression)) return 0;
    (void)record_filter_is_expression(expression, CLOCK);
    check_record(expression, value, DECODER_AUTO);
    check_record(expression, value, DECODER_JSON);
    return 0;
}
