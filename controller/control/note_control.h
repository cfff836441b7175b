/* Writes notes (controller/metadata/notes.h). */
#ifndef SKIFF_CONTROLLER_CONTROL_NOTE_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_NOTE_CONTROL_H

#include "controller/control/control.h"
#include "controller/metadata/notes.h"

/* These write a record unless the image has that value already. NULL removes the note. */
void note_put_broker(struct control *control, int32_t broker_id, const char *name, const char *value);
void note_put_move(struct control *control, const struct image_topic *topic, int32_t partition, const char *value);
/* For these two, the topic may be one that the same batch creates. */
void note_put_topic(struct control *control, struct slice topic_name, const char *name, const char *value);
void note_pin_topic(struct control *control, struct slice topic_name);

/* Notes the broker's replicas that control->offline has. */
void offline_notes_on_failed(struct control *control, const struct image_broker *broker);
void offline_notes_on_unfenced(struct control *control, int32_t broker_id);
void offline_notes_on_removed(struct control *control, int32_t broker_id);

#endif
