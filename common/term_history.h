/* Which leader wrote which entries of the metadata log. Nodes compare these lists to notice that the metadata has gone back in time.
 *
 * Terms alone do not tell: a quorum that starts from an old copy counts the same terms again. So each leader also draws an id. Pure. */
#ifndef SKIFF_COMMON_TERM_HISTORY_H
#define SKIFF_COMMON_TERM_HISTORY_H

#include "common/attr.h"
#include "common/uuid.h"
#include "common/writer.h"

#define TERM_HISTORY_MAX       64 /* older terms are forgotten */
#define TERM_HISTORY_BYTES_MAX (32 + TERM_HISTORY_MAX * 32)
#define TERM_IS_OPEN           INT64_MAX /* in place of `last`: its leader still appends */

struct term_range {
    int64_t first, last; /* indexes. `first` is too high if the beginning of the term is not known */
    int64_t term;
    int64_t id; /* from term_id_make(); 0: not known, or its leader had an older version */
};

struct term_history {
    struct uuid cluster_id;
    uint32_t founding; /* a checksum of entry 1, which tells clusters apart that were given the same id; 0: not known */
    uint32_t count;
    struct term_range ranges[TERM_HISTORY_MAX]; /* by index; there may be gaps */
};

/* The ids of later terms are higher, as far as the clocks of their leaders agree. */
int64_t term_id_make(int64_t wall_ms, uint64_t random);
bool term_range_is_same(const struct term_range *a, const struct term_range *b);

/* All zero if the history is empty. */
struct term_range term_history_last(const struct term_history *history);
/* NULL: the history says nothing of that entry. */
const struct term_range *term_history_find(const struct term_history *history, int64_t index);
/* Adds the part of `range` that lies beyond the history's end. */
void term_history_add(struct term_history *history, struct term_range range);
/* The same for all that `other` has up to `last`. */
void term_history_add_all(struct term_history *history, const struct term_history *other, int64_t last);
/* The first entry that has different leaders in the two; 0: there is none. */
int64_t term_history_find_fork(const struct term_history *a, const struct term_history *b);
/* Whether a term has one leader in `a`, and another in `b`. */
bool term_history_has_term_twice(const struct term_history *a, const struct term_history *b);
/* Of the two ranges that have the entry of a fork, the one that was written first. */
const struct term_range *term_history_find_original(const struct term_history *witness, const struct term_history *leader,
                                                    int64_t fork_index);

void term_history_write(const struct term_history *history, struct writer *w);
/* More bytes may follow. False: they are damaged, and *history is empty. */
NODISCARD bool term_history_parse(struct term_history *history, struct slice bytes);

#endif
