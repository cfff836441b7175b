/* What the files of the filter share. */
#ifndef SKIFF_BROKER_CLI_READER_FILTER_INTERNAL_H
#define SKIFF_BROKER_CLI_READER_FILTER_INTERNAL_H

#include "broker/cli/reader/caseless.h"
#include "broker/cli/reader/record_filter.h"
#include "broker/registry/formats/decimal.h"

#define ALL_ELEMENTS        (-1)
#define INDEXED_MEMBERS_MAX 256

/* The comparisons come first. */
enum filter_operator { OP_EQ, OP_NE, OP_LT, OP_LE, OP_GT, OP_GE, OP_CONTAINS, OP_EXISTS, OP_UNDECODABLE, OP_NOT, OP_AND, OP_OR };
/* The first two are those of enum part_side. */
enum filter_root { ROOT_KEY, ROOT_VALUE, ROOT_HEADER, ROOT_TOPIC, ROOT_PARTITION, ROOT_OFFSET, ROOT_TIME };

struct filter_step {
    struct slice name; /* null: an index */
    int64_t index;     /* or ALL_ELEMENTS */
};

struct filter_literal {
    enum literal_kind { LITERAL_NULL, LITERAL_FLAG, LITERAL_NUMBER, LITERAL_STRING } kind;
    struct slice text;
    bool is_number, is_time; /* a string may be either */
    struct decimal number;
    int64_t time_ms;
    bool is_duration; /* such as 1h, which is also a time */
    struct decimal seconds;
};

struct filter_node {
    enum filter_operator op;
    struct filter_node *first, *next; /* the operands of OP_NOT, OP_AND and OP_OR */
    struct filter_node *next_made;
    enum filter_root root;
    struct slice header; /* its name; null: any */
    const struct filter_step *steps;
    size_t step_count;
    struct filter_literal literal;
    struct caseless *caseless; /* of OP_CONTAINS */
    const char *path;          /* as it was written; NULL if each record has this field */
    bool was_sought, was_seen;
    bool was_applied, was_unfit; /* the test has met a value that it can judge, and one that it cannot */
};

/* The members of the outermost object that was searched last, since several tests mostly look into the same. */
struct member_index {
    const uint8_t *object; /* NULL: none, as at the start of each record */
    size_t count;
    struct slice names[INDEXED_MEMBERS_MAX], values[INDEXED_MEMBERS_MAX];
};

struct record_filter {
    struct filter_clock clock;
    struct arena arena;
    struct filter_condition *conditions;
    struct filter_node *made; /* all nodes, the newest first */
    struct writer scratch[2];
    struct member_index members;
    bool needs_formats; /* it asks whether records can be decoded */
    bool has_met_broken_json;
    int64_t unchecked_count;
    const char *unchecked_reason;
};

static inline struct writer *filter_scratch(struct record_filter *filter, size_t which)
{
    if (filter->scratch[which].buf) filter->scratch[which].buf->size = 0;
    return &filter->scratch[which];
}

/* Why a search that has found nothing in this part says nothing about it, or NULL. */
const char *filter_doubt_of_part(const struct record_part *part, bool reads_fields);

/* A duration in the form of Protobuf, such as 1.5s. */
NODISCARD bool filter_parse_seconds(struct slice text, struct decimal *seconds);

/* Whether the text begins like 2026-12-27. */
bool filter_looks_like_date(struct slice text);

/* filter_parse.c. Returns NULL after an error. */
struct filter_node *filter_parse(struct record_filter *filter, struct slice text, struct filter_error *error);

/* filter_evaluate.c. In this order, so that `and` is the least and `or` the greatest. */
enum filter_truth { TRUTH_NO, TRUTH_UNKNOWN, TRUTH_YES };
/* With TRUTH_UNKNOWN, *reason says why, until the next record. */
enum filter_truth filter_evaluate(struct record_filter *filter, struct filter_node *node, struct record_reader *reader,
                                  const char **reason);

/* text_search.c */
struct text_search *text_search_create(struct record_filter *filter, struct slice text, unsigned places);
bool text_search_matches(struct record_filter *filter, const struct text_search *search, struct record_reader *reader);

#endif
