/* The replicas that the controller moves by itself: away from the brokers in drained.brokers, and, as the balancer, to brokers that are due
 * their share (docs/operate/scaling.md). It also adds replicas to topics whose replication factor nobody has chosen.
 *
 * A *move* is an ordinary reassignment with a NOTE_MOVE beside it (notes.h). So rule E6 of partition_edit.h keeps its records safe, and a
 * reassignment without the note is an operator's, which is never touched. All state is in the image: the next controller goes on where this
 * one stopped. */
#ifndef SKIFF_CONTROLLER_CONTROL_MOVE_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_MOVE_CONTROL_H

#include "controller/control/control.h"
#include "controller/control/move_survey.h"

struct move_input {
    int64_t calm_ms;             /* since a broker last joined, left, stopped or started */
    const struct survey *survey; /* NULL: the brokers have not been asked */
};
struct move_outcome {
    bool needs_survey;  /* nothing was decided: call again with one */
    int64_t bytes_left; /* of the moves under way, if there was a survey */
    /* For the log, in the arena; null: nothing to say. */
    struct slice news, obstacle;
};

/* False: move_step() has nothing to do until the image changes. `file` may be NULL. */
bool move_has_work(const struct image *image, const struct config *file);
/* Clears up after moves that have ended, cancels those that are no longer wanted, or starts the next ones. */
struct move_outcome move_step(struct control *control, const struct move_input *input);

/* A broker registers that the image does not have. */
void move_on_broker_added(struct control *control, int32_t broker_id);
/* Refuses to unregister a drained broker that still has replicas. */
struct refusal move_check_removal(struct control *control, int32_t broker_id);
void move_on_broker_removed(struct control *control, const struct image_broker *broker);

#endif
