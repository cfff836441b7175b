/* One configurable value: its name, type, default and allowed range.  The tables config.def (a node) and topic_config.def (a
 * topic) are made of these; parsing, checking, DescribeConfigs and docs come from them.  No state: any thread. */
#ifndef SKIFF_COMMON_CONFIG_SETTING_H
#define SKIFF_COMMON_CONFIG_SETTING_H

#include "common/arena.h"
#include "common/attr.h"
#include "common/slice.h"

#define SETTING_REASON_MAX 256

/* What a value may be, the `range` of a setting:
 *
 * ""                            anything of the type
 * "LOW..HIGH"                   a number; either bound may be missing
 * "-1|1..9"                     a number of one of these ranges
 * "this|that"                   one of these words; of a list, each item is one
 * SETTING_ANY_CASE "this|that"  the same in any letter case
 * SETTING_NOT_EMPTY             a text of one character or more, a list of one item or more
 * SETTING_REPLICAS              "*", or a list of pairs
 * SETTING_DRAIN_ORDERS          a list of the items of drain_order.h
 * SETTING_OFFSET_RESET          one of two words, or a duration as in ISO 8601
 * SETTING_CLIENT_MATCH          a list of a client's properties, each with a regular expression */
#define SETTING_ANY_CASE     "any case: "
#define SETTING_NOT_EMPTY    "not empty"
#define SETTING_REPLICAS     "*|PARTITION:BROKER"
#define SETTING_DRAIN_ORDERS "BROKER[:SUCCESSOR][@RATE]"
#define SETTING_OFFSET_RESET "earliest|latest|by_duration:PnDTnHnMn.nS"
#define SETTING_CLIENT_MATCH "PROPERTY=EXPRESSION"

/* Numbered as in Kafka's DescribeConfigs response. */
enum setting_type {
    SETTING_BOOLEAN = 1,
    SETTING_STRING = 2,
    SETTING_INT = 3,
    SETTING_SHORT = 4,
    SETTING_LONG = 5,
    SETTING_DOUBLE = 6,
    SETTING_LIST = 7, /* separated by commas */
    SETTING_CLASS = 8,
    SETTING_PASSWORD = 9,
};

enum setting_use {
    SETTING_USED,
    SETTING_WITHOUT_EFFECT, /* accepted so that configs for Kafka work; it tunes something that does not exist here */
    SETTING_INTERNAL,       /* described only where it is set, because Kafka's brokers do not describe it */
};

struct setting {
    const char *name;
    enum setting_type type;
    const char *default_text; /* NULL: none */
    const char *range;        /* see above */
    enum setting_use use;
    const char *broker_name; /* topic settings: the node setting that gives the default; NULL: none */
    const char *doc;
};

/* Checks a value. *number gets that of a number or a boolean (0, 1), and 0 for other types. Returns false if it is not allowed; `reason`
 * then says what is. */
NODISCARD bool setting_parse(const struct setting *setting, struct slice text, int64_t *number, char reason[static SETTING_REASON_MAX]);
/* Whether a stored value is valid. NULL, which means that there is none, is not. */
bool setting_allows(const struct setting *setting, const char *text);
/* Returns a valid value in the form that DescribeConfigs shows: 7 for "007", false for "FALSE", a list without blanks and without repeated
 * items. It lives in the arena. */
struct slice setting_canonical(const struct setting *setting, struct slice text, struct arena *arena);
/* The setting whose name is most similar to an unknown one, or NULL if none is similar. */
const struct setting *setting_nearest(const struct setting *table, size_t count, struct slice name);
/* Linear: tables are short and lookups rare. */
const struct setting *setting_find(const struct setting *table, size_t count, struct slice name);
/* "INT", "BOOLEAN", ... */
const char *setting_type_name(enum setting_type type);
/* The duration behind the colon of a valid SETTING_OFFSET_RESET. */
int64_t setting_duration_ms(const char *text);

#endif
