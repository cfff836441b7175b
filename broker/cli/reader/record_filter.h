/* Says whether a record is one of those that a user looks for: by plain search, by key, by header, or by an expression of the filter
 * language (docs/use/records.md). A record must pass all that was added. The filter copies its texts. One owner thread. */
#ifndef SKIFF_BROKER_CLI_READER_RECORD_FILTER_H
#define SKIFF_BROKER_CLI_READER_RECORD_FILTER_H

#include "broker/cli/reader/record_reader.h"

#define FILTER_BYTES_MAX 4096 /* of an expression */
#define FILTER_DEPTH_MAX 32   /* of parentheses and `not` within each other, and of the steps of a path */

enum search_place { SEARCH_KEY = 1, SEARCH_VALUE = 2, SEARCH_HEADERS = 4, SEARCH_TIMESTAMP = 8, SEARCH_ALL = 15 };

struct filter_clock {
    bool (*parse_time)(struct slice text, int64_t now_ms, int64_t *ms); /* units_parse_time() */
    int64_t now_ms;
    int64_t zone_ms; /* how far the times that the user sees are ahead of UTC, for a plain search that names no zone */
};

struct filter_error {
    size_t at; /* the byte of the expression at which it goes wrong */
    char message[256];
};

struct record_filter;

struct record_filter *record_filter_create(struct filter_clock clock);
/* Takes NULL. */
void record_filter_destroy(struct record_filter *filter);

/* Plain search in some of enum search_place. It also finds the text in the other forms in which a record is shown. */
void record_filter_add_text(struct record_filter *filter, struct slice text, unsigned places);
/* The key's bytes, or what is shown of it. A key that decodes to a string also matches without its quotes. */
void record_filter_add_key(struct record_filter *filter, struct slice key);
/* A null `value` stands for any. */
void record_filter_add_header(struct record_filter *filter, struct slice name, struct slice value);
NODISCARD bool record_filter_add_expression(struct record_filter *filter, struct slice text, struct filter_error *error);
/* Whether a user who types this means an expression, although it may have an error. */
bool record_filter_is_expression(struct slice text, struct filter_clock clock);

/* Tests the reader's current record. */
bool record_filter_matches(struct record_filter *filter, struct record_reader *reader);

/* What limits the worth of a search. */
struct filter_doubts {
    int64_t unchecked_count;      /* records on which the filter could not decide, because they could not be decoded or checked */
    const char *unchecked_reason; /* of the first of them */
    const char *unseen_field;     /* a path that was looked for and that no record had, so it may be misspelt; or NULL */
    const char *advice;           /* why a condition may not have found what the user means; or NULL */
};
struct filter_doubts record_filter_doubts(const struct record_filter *filter);

#endif
