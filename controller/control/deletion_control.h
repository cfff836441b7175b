/* Decisions about the deletion of a topic: whether it is kept (image_deleted.h), and what happens to it until it is purged. */
#ifndef SKIFF_CONTROLLER_CONTROL_DELETION_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_DELETION_CONTROL_H

#include "controller/control/control.h"
#include "gen/controller_rpc.pb-c.h"

/* For the first batch of a new cluster. */
void deletion_bootstrap(struct control *control);
/* delete.topic.enable. Both the cluster and the file of this controller can forbid it. */
bool deletion_is_enabled(const struct control *control);
/* Deletes the topic. It is kept unless its delay is 0. */
void deletion_begin(struct control *control, const struct image_topic *topic);
/* Why the topic would not be kept; NULL: it would. */
const char *deletion_why_final(const struct control *control, const struct image_topic *topic);
/* Counts control->uncounted_ms, and purges the topics whose time is over. */
void deletion_count_time(struct control *control);
/* Ignores what is out of date: brokers repeat a report until the metadata shows its effect. */
void deletion_take_report(struct control *control, const Skiff__ReportDeletedRequest *request);

#endif
