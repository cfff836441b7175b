/* What all group handlers share: a call sends one request for each group to the group coordinator, and answers when all are done.
 * One owner thread: the broker's. */
#ifndef SKIFF_BROKER_HANDLERS_GROUP_CALL_H
#define SKIFF_BROKER_HANDLERS_GROUP_CALL_H

#include "broker/coordinators/groups/group_coordinator.h"
#include "broker/handlers/handler.h"

/* The requests to the coordinator that belong to one call. Each group has an item. */
struct group_fan;
typedef void group_fan_fn(struct group_fan *fan);
struct group_fan_item {
    struct group_call group;
    struct group_fan *fan;
    bool is_asked;
};
struct group_fan {
    struct call *call;
    size_t count, pending;
    size_t room; /* what is left of the budget of the response */
    bool is_too_much;
    bool can_release_frame; /* the answer needs nothing of the request's frame, so it can be released: the call may wait for minutes */
    group_fan_fn *answer;   /* called when all items are done: makes the response out of items[] */
    void *context;          /* for the handler; in the call's arena */
    struct group_fan_item items[];
};

struct group_fan *group_fan_create(struct call *call, size_t count, group_fan_fn *answer);
/* Sends the requests that group_fan_ask() has made, and answers the call when all are done. */
enum request_progress group_fan_send(struct group_fan *fan);
/* Returns the coordinator request of one item, for the caller to fill. Items without this call are not sent. */
struct group_request *group_fan_ask(struct group_fan *fan, size_t item, enum group_request_type type, struct slice group_id);

/* Which parts of a topic in a request about offsets exist. */
struct offset_place {
    int32_t known;          /* index of the topic in the request to the coordinator; -1: none of its named partitions exists */
    bool *exists;           /* for each partition that the request names */
    enum kafka_error error; /* of the partitions that the coordinator is not asked about */
};

/* The broker that leads the group's partition of the offsets topic, or NO_LEADER. */
int32_t coordinator_of_group(const struct call *call, struct slice group_id);

#endif
