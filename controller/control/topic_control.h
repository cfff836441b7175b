/* CreateTopics, DeleteTopics and CreatePartitions, with Kafka's codes and texts. A topic that is refused does not affect the others of the
 * request. The records of each topic are one atomic batch. Answers live in the arena. */
#ifndef SKIFF_CONTROLLER_CONTROL_TOPIC_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_TOPIC_CONTROL_H

#include "controller/control/control.h"
#include "gen/kmsg.h"

/* Refuses the name of an existing topic, and one that collides with it in metrics. */
struct refusal topic_check_name_is_free(struct control *control, struct slice name);
void topic_create(struct control *control, const struct create_topics_request *request, struct create_topics_response *response);
/* Gives each topic its NOTE_LINKED in the same batch, so that it never takes a producer's records. */
void topic_create_linked(struct control *control, const struct create_topics_request *request, const char *const *notes,
                         struct create_topics_response *response);
/* `version` says which of the request's two forms is used (by name before 6). */
void topic_delete(struct control *control, int16_t version, const struct delete_topics_request *request,
                  struct delete_topics_response *response);
void topic_create_partitions(struct control *control, const struct create_partitions_request *request,
                             struct create_partitions_response *response);

#endif
