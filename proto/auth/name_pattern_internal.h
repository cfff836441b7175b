/* Java's regular expressions and replacements, as the rules for the names of users have them. PCRE2 reads them alike. */
#ifndef SKIFF_PROTO_AUTH_NAME_PATTERN_INTERNAL_H
#define SKIFF_PROTO_AUTH_NAME_PATTERN_INTERNAL_H

#include "common/writer.h"

#define NAME_PATTERN_DETAIL_MAX 128

struct name_pattern {
    struct pcre2_real_code_8 *code;
    uint32_t group_count;
    struct slice replacement; /* the caller's */
    bool replaces_once;       /* the caller's */
};
enum name_match { NAME_DIFFERS, NAME_MATCHES, NAME_UNDECIDED /* it took too long */ };

/* Returns NULL, or what is wrong; `detail` is room for that. */
const char *name_pattern_compile(struct name_pattern *pattern, struct slice expression, uint8_t detail[static NAME_PATTERN_DETAIL_MAX]);
/* Also for zeros. */
void name_pattern_deinit(struct name_pattern *pattern);
/* Of the whole subject. */
enum name_match name_pattern_match(const struct name_pattern *pattern, struct slice subject);
/* `out` stays empty if it takes too long. */
void name_pattern_replace(const struct name_pattern *pattern, struct slice subject, struct writer *out);
/* 'L', 'U' or 0. Empties the name if it cannot be changed. */
void name_change_case(uint8_t letter_case, struct writer *name);
/* The name on the heap, or NULL if it is empty or too long. Frees the writer. */
char *name_take(struct writer *name);
/* Cuts `word` off the front of a rule, if it is there. */
bool name_rule_take(struct slice *rest, const char *word);

#endif
