#include "broker/cli/reader/filter_internal.h"

#include "broker/cli/reader/json_text.h"
#include "common/mem.h"
#include "common/str.h"

/* In the order in which they are tested: what needs no decoding comes first. */
enum condition_kind { CONDITION_HEADER, CONDITION_KEY, CONDITION_TEXT, CONDITION_EXPRESSION };

struct filter_condition {
    enum condition_kind kind;
    struct filter_condition *next;
    unsigned places; /* of enum search_place */
    struct slice name, value;
    const struct text_search *search;
    struct filter_node *expression;
};

struct record_filter *record_filter_create(struct filter_clock clock)
{
    struct record_filter *filter = mem_alloc(sizeof *filter);
    filter->clock = clock;
    arena_init(&filter->arena, SIZE_MAX);
    return filter;
}

void record_filter_destroy(struct record_filter *filter)
{
    if (!filter) return;
    for (struct filter_node *node = filter->made; node; node = node->next_made) caseless_destroy(node->caseless);
    writer_deinit(&filter->scratch[0]);
    writer_deinit(&filter->scratch[1]);
    arena_deinit(&filter->arena);
    mem_free(filter);
}

/* ---- adding ---- */

static void add_filter_condition(struct record_filter *filter, struct filter_condition condition)
{
    struct filter_condition **link = &filter->conditions, *added = arena_alloc(&filter->arena, sizeof *added);
    while (*link && (*link)->kind <= condition.kind) link = &(*link)->next;
    *added = condition;
    added->next = *link;
    *link = added;
}

static struct slice copy_for_filter(struct record_filter *filter, struct slice text)
{
    return text.p ? arena_copy(&filter->arena, text) : text;
}

void record_filter_add_text(struct record_filter *filter, struct slice text, unsigned places)
{
    add_filter_condition(filter,
                         (struct filter_condition){CONDITION_TEXT, .places = places, .search = text_search_create(filter, text, places)});
}

void record_filter_add_key(struct record_filter *filter, struct slice key)
{
    add_filter_condition(filter, (struct filter_condition){CONDITION_KEY, .places = SEARCH_KEY, .value = copy_for_filter(filter, key)});
}

void record_filter_add_header(struct record_filter *filter, struct slice name, struct slice value)
{
    add_filter_condition(filter, (struct filter_condition){CONDITION_HEADER, .name = copy_for_filter(filter, name),
                                                           .value = copy_for_filter(filter, value)});
}

bool record_filter_add_expression(struct record_filter *filter, struct slice text, struct filter_error *error)
{
    struct filter_node *expression = filter_parse(filter, text, error);
    if (expression) add_filter_condition(filter, (struct filter_condition){CONDITION_EXPRESSION, .expression = expression});
    return expression != NULL;
}

/* "key=17" may be a header as `consume` shows it, but is the more useful as an expression. */
bool record_filter_is_expression(struct slice text, struct filter_clock clock)
{
    static const char *const BEGINNINGS[] = {"value.", "value[", "value =", "key.", "key[", "key =", "header.", "header["};
    struct record_filter *filter = record_filter_create(clock);
    bool is_expression = filter_parse(filter, text, &(struct filter_error){0}) != NULL;
    record_filter_destroy(filter);
    for (text = str_trim(text); str_begins_with(text, "(") || str_begins_with(text, "not ");) {
        size_t size = text.p[0] == '(' ? 1 : strlen("not");
        text = str_trim(slice_make(text.p + size, text.n - size));
    }
    for (size_t i = 0; i < sizeof BEGINNINGS / sizeof *BEGINNINGS; i++) is_expression |= str_begins_with(text, BEGINNINGS[i]);
    return is_expression;
}

/* ---- testing ---- */

static bool has_wanted_header(const struct plain_record *record, const struct filter_condition *wanted)
{
    for (size_t i = 0; i < record->header_count; i++) {
        const struct record_header *header = &record->headers[i];
        if (slice_equal(header->key, wanted->name) && (!wanted->value.p || slice_equal(header->value, wanted->value))) return true;
    }
    return false;
}

static bool has_wanted_key(struct record_filter *filter, struct record_reader *reader, struct slice wanted)
{
    if (slice_equal(record_reader_record(reader)->key, wanted)) return true;
    const struct record_part *key = record_reader_part(reader, PART_KEY, false);
    if (key->is_json && key->text.p[0] == '"' && slice_equal(slice_make(key->text.p + 1, key->text.n - 2), wanted)) return true;
    if (key->is_json && json_text_is_value(wanted)) { /* the console shows it with blanks */
        struct writer *compact = filter_scratch(filter, 0);
        if (slice_equal(key->text, wanted)) return true;
        json_text_compact(wanted, false, compact);
        wanted = writer_slice(compact);
    }
    return slice_equal(key->text, wanted) || slice_equal(record_reader_part(reader, PART_KEY, true)->text, wanted);
}

/* A search that has found nothing in bytes that could not be decoded says nothing about the record. */
static enum filter_truth judge_failed_search(struct record_reader *reader, unsigned places, const char **reason)
{
    for (enum part_side side = PART_KEY; side < PART_SIDES; side++) {
        const struct record_part *part =
            places & (side == PART_KEY ? SEARCH_KEY : SEARCH_VALUE) ? record_reader_part(reader, side, true) : NULL;
        const char *doubt = part ? filter_doubt_of_part(part, part->is_json) : NULL;
        if (!doubt) continue;
        *reason = doubt;
        return TRUTH_UNKNOWN;
    }
    return TRUTH_NO;
}

static enum filter_truth test_filter_condition(struct record_filter *filter, const struct filter_condition *condition,
                                               struct record_reader *reader, const char **reason)
{
    bool holds = false;
    switch (condition->kind) {
    case CONDITION_HEADER: holds = has_wanted_header(record_reader_record(reader), condition); break;
    case CONDITION_KEY: holds = has_wanted_key(filter, reader, condition->value); break;
    case CONDITION_TEXT: holds = text_search_matches(filter, condition->search, reader); break;
    case CONDITION_EXPRESSION: return filter_evaluate(filter, condition->expression, reader, reason);
    }
    return holds ? TRUTH_YES : judge_failed_search(reader, condition->places, reason);
}

bool record_filter_matches(struct record_filter *filter, struct record_reader *reader)
{
    const char *reason = NULL;
    bool is_unknown = false;
    filter->members.object = NULL;
    if (filter->needs_formats) record_reader_insist_on_formats(reader);
    for (const struct filter_condition *condition = filter->conditions; condition; condition = condition->next) {
        enum filter_truth truth = test_filter_condition(filter, condition, reader, &reason);
        if (truth == TRUTH_NO) return false;
        is_unknown |= truth == TRUTH_UNKNOWN;
    }
    if (is_unknown && filter->unchecked_count++ == 0) filter->unchecked_reason = arena_text(&filter->arena, slice_str(reason));
    return !is_unknown;
}

static const char *advise_on_filter(const struct record_filter *filter)
{
    for (const struct filter_node *node = filter->made; node; node = node->next_made) {
        if (!node->was_unfit || node->was_applied) continue;
        if (node->op == OP_UNDECODABLE) return "there is no schema to check these values against; choose a decoder, such as json";
        if (node->literal.is_time && !node->literal.is_number)
            return "a field that is compared with a time has no times; if it counts seconds or milliseconds, compare it with a number";
        return "a field has another type than what it is compared with; an enum is compared by its name, and an array's elements need [*]";
    }
    if (!filter->has_met_broken_json) return NULL;
    return "some records are not valid JSON, so their fields count as missing; 'cannot be decoded' finds them with the decoder json";
}

struct filter_doubts record_filter_doubts(const struct record_filter *filter)
{
    struct filter_doubts doubts = {filter->unchecked_count, filter->unchecked_reason, NULL, advise_on_filter(filter)};
    for (const struct filter_node *node = filter->made; node; node = node->next_made)
        if (node->path && node->was_sought && !node->was_seen) doubts.unseen_field = node->path;
    return doubts;
}
