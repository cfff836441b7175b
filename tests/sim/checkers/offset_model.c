/* See offset_model.h. */
#include "tests/sim/checkers/offset_model.h"

#include "common/assert.h"

static void close_write(struct offset_model *model, uint32_t i) { model->open[i] = model->open[--model->open_count]; }

void offset_model_write(struct offset_model *model, struct offset_write write)
{
    if (write.outcome == WRITE_REFUSED) return;
    if (write.outcome != WRITE_ACKED) {
        ASSERT(!offset_model_is_full(model));
        model->open[model->open_count++] = write;
        return;
    }
    model->current = write;
    for (uint32_t i = model->open_count; i-- > 0;)
        if (model->open[i].outcome == WRITE_FAILED) close_write(model, i);
}

static bool explains(const struct offset_write *write, int64_t value, int64_t now_us)
{
    return write->value == value || (value == OFFSET_MODEL_NONE && write->expires_us > 0 && now_us >= write->expires_us);
}

/* If several open writes explain the value, it is unknown which one is used up, and all stay. */
bool offset_model_read(struct offset_model *model, int64_t value, int64_t now_us)
{
    uint32_t count = 0, found = 0;
    if (!explains(&model->current, value, now_us)) {
        for (uint32_t i = 0; i < model->open_count; i++) {
            if (!explains(&model->open[i], value, now_us)) continue;
            found = i;
            count++;
        }
        if (count == 0) return false;
        model->current = model->open[found];
        if (count == 1) close_write(model, found);
    }
    if (value == OFFSET_MODEL_NONE) model->current = (struct offset_write){.value = value};
    return true;
}

void offset_model_reset(struct offset_model *model)
{
    model->current = (struct offset_write){.value = OFFSET_MODEL_NONE};
    for (uint32_t i = model->open_count; i-- > 0;)
        if (model->open[i].value != OFFSET_MODEL_NONE) close_write(model, i);
}
