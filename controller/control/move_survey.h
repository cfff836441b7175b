/* Describes the cluster to the planner (move_plan.h), from the image and from what the brokers have said about their logs. */
#ifndef SKIFF_CONTROLLER_CONTROL_MOVE_SURVEY_H
#define SKIFF_CONTROLLER_CONTROL_MOVE_SURVEY_H

#include "controller/control/move_plan.h"

struct survey_answer {
    int32_t broker_id;
    struct describe_log_dirs_response dirs;
};
struct survey {
    struct survey_answer *answers;
    size_t count;
};

/* An active broker that has not answered; NO_BROKER if all have. */
int32_t survey_find_silent(const struct survey *survey, const struct image *image);
/* Fills the plan, in the arena, and begins it. Returns the bytes that the controller's own moves have yet to copy. */
int64_t survey_make_plan(const struct survey *survey, const struct image *image, struct arena *arena, struct plan *plan);

#endif
