/* An expression is compiled (pattern_parse.c, pattern_class.c) into a program, which pattern.c follows along all its ways at once. */
#ifndef SKIFF_COMMON_PATTERN_INTERNAL_H
#define SKIFF_COMMON_PATTERN_INTERNAL_H

#include "common/map.h"
#include "common/pattern.h"

#define ASCII_COUNT  128
#define NO_CHARACTER (-1)

enum pattern_op {
    PATTERN_CHARACTER, /* takes the character in the argument */
    PATTERN_LETTER,    /* takes that small letter or its capital */
    PATTERN_CLASS,     /* takes a character of the class with that index */
    PATTERN_AT,        /* goes on if the position has that bit of enum pattern_position */
    PATTERN_JUMP,      /* goes on that many instructions further. Distances let a part of the program be moved and copied. */
    PATTERN_FORK,      /* goes on both there and with the next instruction */
    PATTERN_MATCH,
};
enum pattern_position { AT_TEXT_START = 1, AT_TEXT_END = 2, AT_LINE_START = 4, AT_LINE_END = 8, AT_WORD_EDGE = 16, AT_NO_WORD_EDGE = 32 };
struct pattern_instruction {
    enum pattern_op op;
    int32_t argument;
};

struct pattern_range {
    int32_t low, high;
};
struct pattern_class {
    uint64_t ascii[ASCII_COUNT / 64];
    uint32_t first_range, range_count; /* the characters above ASCII */
    int32_t last_asked;                /* x{1000} asks about the same character many times */
    bool has_last_asked, is_negated;
};

struct pattern {
    struct pattern_instruction *program;
    struct pattern_class *classes;
    struct pattern_range *ranges;
    uint32_t size, class_count, range_count;
    uint32_t written; /* instructions: those that x{0} has dropped count as written */
    bool is_only_checked;
    /* The working memory, with one item for each instruction. */
    uint32_t *pending, *waiting;
    uint64_t *seen; /* the last round that came to the instruction */
    uint64_t round, steps;
};

struct pattern_parser {
    struct pattern *pattern;
    struct slice rest;
    const char *error; /* the first one. It empties `rest`, which ends all loops. */
    uint32_t capacity; /* instructions */
    uint32_t depth, flags;
    bool has_no_posix_class; /* the rest has no ":]" */
    struct map group_names;
};
/* In the order of their letters: i, m, s. */
enum pattern_flag { PATTERN_ANY_CASE = 1, PATTERN_MULTILINE = 2, PATTERN_DOT_ALL = 4 };

static inline bool pattern_is_letter(int32_t c) { return (c | 0x20) >= 'a' && (c | 0x20) <= 'z'; }
static inline bool pattern_is_word(int32_t c) { return pattern_is_letter(c) || (c >= '0' && c <= '9') || c == '_'; }

/* Takes one character off the text: NO_CHARACTER at its end, U+FFFD for a byte that is not UTF-8. */
int32_t pattern_take_character(struct slice *text);

/* Writes the program. Returns what is wrong, or NULL. */
const char *pattern_parse(struct pattern *pattern, struct slice expression);
void pattern_fail(struct pattern_parser *parser, const char *error);
/* Takes `text` if the rest begins with it. */
bool pattern_skip(struct pattern_parser *parser, const char *text);
/* Takes the text up to and with `end`, and returns it without. Takes nothing and returns null if there is no `end`. */
struct slice pattern_take_until(struct pattern_parser *parser, const char *end);
/* Takes a character that may be escaped. */
int32_t pattern_take_literal(struct pattern_parser *parser);
/* If the rest begins with a class (".", "[a-z]", "\d", "\pL"), takes it, appends it to the pattern's classes and returns true. */
bool pattern_take_class(struct pattern_parser *parser);

#endif
