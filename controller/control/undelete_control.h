/* What `skiff topic` asks about deleted topics that are kept (image_deleted.h): the list, an undelete, a purge. */
#ifndef SKIFF_CONTROLLER_CONTROL_UNDELETE_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_UNDELETE_CONTROL_H

#include "controller/control/control.h"
#include "gen/kmsg.h"

/* Answers a request that has an action (proto/deleted_action.h). Returns what it changes, in words for the log. */
struct slice undelete_answer(struct control *control, const struct delete_topics_request *request, struct delete_topics_response *response);

#endif
