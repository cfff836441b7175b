/* The values that one committed offset may have, if one client writes and reads it, one request at a time. */
#ifndef SKIFF_TESTS_SIM_CHECKERS_OFFSET_MODEL_H
#define SKIFF_TESTS_SIM_CHECKERS_OFFSET_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#define OFFSET_MODEL_NONE     (-1)
#define OFFSET_MODEL_OPEN_MAX 1024

enum write_outcome {
    WRITE_REFUSED,
    WRITE_ACKED,
    WRITE_FAILED,    /* it may be in the log, but not behind a later write */
    WRITE_LINGERING, /* it may take effect at any time, once */
};
struct offset_write {
    int64_t value;      /* OFFSET_MODEL_NONE: a deletion */
    int64_t expires_us; /* at the earliest; 0: never */
    enum write_outcome outcome;
};
struct offset_model {
    struct offset_write current;
    struct offset_write open[OFFSET_MODEL_OPEN_MAX]; /* failed or lingering, and not seen yet */
    uint32_t open_count;
};

static inline bool offset_model_is_full(const struct offset_model *model) { return model->open_count == OFFSET_MODEL_OPEN_MAX; }
void offset_model_write(struct offset_model *model, struct offset_write write);
/* Returns whether the value is possible. From then on it is the current one. */
bool offset_model_read(struct offset_model *model, int64_t value, int64_t now_us);
/* For a new topic: there is no offset, and of the open writes only deletions can still take effect, because they name no topic id. */
void offset_model_reset(struct offset_model *model);

#endif
