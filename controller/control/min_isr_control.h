/* The min.insync.replicas of topics for which nobody has set one. It is 1 until each partition has had SAFE_REPLICAS in sync, so that a
 * small or growing cluster takes writes. Then NOTE_REPLICATED makes it SAFE_MIN_ISR, until an operator gives a partition fewer replicas. */
#ifndef SKIFF_CONTROLLER_CONTROL_MIN_ISR_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_MIN_ISR_CONTROL_H

#include "controller/control/control.h"

/* Sets or removes that note for at most `count_max` topics, and returns for how many. */
uint32_t min_isr_follow_replicas(struct control *control, uint32_t count_max);

#endif
