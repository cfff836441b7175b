/* How far a share group has come in one partition: what is stored of it, and what a write adds. A zeroed struct is empty. One owner
 * thread. */
#ifndef SKIFF_BROKER_COORDINATORS_SHARE_CORE_SHARE_PROGRESS_H
#define SKIFF_BROKER_COORDINATORS_SHARE_CORE_SHARE_PROGRESS_H

#include "common/arena.h"

/* The numbers are Kafka's, and stand in the log. */
enum delivery_state {
    DELIVERY_AVAILABLE,
    DELIVERY_ACQUIRED, /* never stored */
    DELIVERY_ACCEPTED,
    DELIVERY_ARCHIVING, /* on its way to the dead-letter topic */
    DELIVERY_ARCHIVED,
};
static inline bool delivery_is_over(int64_t state) { return state == DELIVERY_ACCEPTED || state == DELIVERY_ARCHIVED; }

/* The fields have the names of Kafka's messages. */
struct share_range {
    int64_t first_offset, last_offset;
    int8_t delivery_state;
    int16_t delivery_count;
};

#define SHARE_UNKNOWN (-1)
struct share_progress {
    int64_t start;              /* all records below it are over; SHARE_UNKNOWN: the partition's leader has yet to choose it */
    int32_t over_count;         /* of the records from `start` on; SHARE_UNKNOWN: none was ever acknowledged */
    struct share_range *ranges; /* sorted and apart; a record that is in none was never delivered, as far as is known */
    uint32_t count, capacity;
};

void share_progress_deinit(struct share_progress *progress);
struct share_progress share_progress_copy(const struct share_progress *progress);
/* Adds behind the last range, or extends that. */
void share_progress_add(struct share_progress *progress, struct share_range range);
/* Whether what came from outside has sorted ranges with possible numbers. */
bool share_progress_is_sound(const struct share_progress *progress);
/* Adds a write. Nothing goes back, in whichever order writes come: the start only rises, a record that is over stays so, and otherwise the
 * higher count of deliveries wins. */
void share_progress_merge(struct share_progress *progress, const struct share_progress *write);
/* Forgets the records from `end` on, because the log has lost them. */
void share_progress_cut(struct share_progress *progress, int64_t end);

/* Between the ranges and the list `state_batches` of one of Kafka's messages, each of which has a struct of its own for them. */
#define SHARE_RANGES_FROM(progress, message)                                                                                               \
    for (int32_t at_ = 0; at_ < (message)->state_batches_count; at_++)                                                                     \
    share_progress_add(progress,                                                                                                           \
                       (struct share_range){(message)->state_batches[at_].first_offset, (message)->state_batches[at_].last_offset,         \
                                            (message)->state_batches[at_].delivery_state, (message)->state_batches[at_].delivery_count})
#define SHARE_RANGES_TO(message, progress, arena)                                                                                          \
    do {                                                                                                                                   \
        (message)->state_batches_count = (int32_t)(progress)->count;                                                                       \
        (message)->state_batches = arena_calloc(arena, (progress)->count, sizeof *(message)->state_batches);                               \
        for (uint32_t at_ = 0; at_ < (progress)->count; at_++) {                                                                           \
            (message)->state_batches[at_].first_offset = (progress)->ranges[at_].first_offset;                                             \
            (message)->state_batches[at_].last_offset = (progress)->ranges[at_].last_offset;                                               \
            (message)->state_batches[at_].delivery_state = (progress)->ranges[at_].delivery_state;                                         \
            (message)->state_batches[at_].delivery_count = (progress)->ranges[at_].delivery_count;                                         \
        }                                                                                                                                  \
    } while (0)

#endif
