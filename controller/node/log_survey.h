/* Asks all active brokers at once for the sizes of their logs, with Kafka's DescribeLogDirs. One owner thread: the env's. */
#ifndef SKIFF_CONTROLLER_NODE_LOG_SURVEY_H
#define SKIFF_CONTROLLER_NODE_LOG_SURVEY_H

#include "common/env.h"
#include "controller/control/move_survey.h"

struct dialer;
struct log_survey;

/* Calls `done` once, from a timer, when every broker has answered, failed or timed out. */
struct log_survey *log_survey_start(struct env *env, struct dialer *dialer, const struct image *image, void (*done)(void *user),
                                    void *user);
/* The answers so far. They live as long as the survey. */
const struct survey *log_survey_result(const struct log_survey *survey);
/* May be called at any time, also from `done`. No callback follows. */
void log_survey_destroy(struct log_survey *survey);

#endif
