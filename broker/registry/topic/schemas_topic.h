/* A catalog that follows `_schemas`, and appends to it. It is a client of the partition's leader, with the identity of the node.
 *
 * Round: asks the leader where the committed records end, and reads up to there. So when a round is over, the catalog has every change that
 * was acknowledged anywhere before the round began.
 *
 * Why no node needs to lead the registry:
 *
 *  1. A change is decided from a catalog that has read all records below some offset, all of them committed.
 *
 *  2. The partition's leader appends the change only at exactly that offset (struct plog_condition). Otherwise it is decided again.
 *
 *  3. So each change in the log was decided from all changes before it, on whichever node.
 *
 *  4. Sending a change again after a lost answer is safe: the offset is free only once.
 *
 * Rounds and appends are repeated until they succeed. One owner thread. */
#ifndef SKIFF_BROKER_REGISTRY_SCHEMAS_TOPIC_H
#define SKIFF_BROKER_REGISTRY_SCHEMAS_TOPIC_H

#include "broker/registry/core/catalog.h"
#include "common/config/config.h"
#include "common/limits.h"
#include "common/log_limit.h"
#include "controller/metadata/image.h"
#include "proto/errors.h"
#include "proto/net/channel.h"

#define TOPIC_TROUBLE_MAX 400

enum append_outcome {
    APPEND_STORED,
    APPEND_OVERTAKEN, /* another change has the offset, and the catalog has that one now */
    APPEND_TOO_LARGE,
    APPEND_REFUSED, /* `trouble` says why */
};

struct schemas_topic;
/* A connection to one broker, with one request at a time. */
struct topic_link {
    struct schemas_topic *topic;
    struct channel *channel;
    struct typed_call request;
    int32_t broker_id;
    /* `response` NULL: there was no answer. */
    void (*done)(struct schemas_topic *topic, const void *response);
};

struct schemas_topic {
    /* Set by the owner. No callback comes inside a call of the owner. */
    struct env *env;
    const struct config *config;
    const struct image *image;
    struct dialer *dialer;
    char own_host[HOST_MAX + 1]; /* where this node's broker listens */
    uint16_t own_port;
    int32_t fetch_bytes; /* that it reads and applies at once; 0: 1 MiB */
    void (*on_round_begun)(struct schemas_topic *topic);
    void (*on_round_over)(struct schemas_topic *topic);
    void (*on_appended)(struct schemas_topic *topic, enum append_outcome outcome);
    /* For the owner to read. */
    struct catalog catalog;
    int64_t synced_us;               /* when the last round was over; 0: the catalog has never been whole */
    int64_t round_begun_us;          /* 0: no round is under way */
    char trouble[TOPIC_TROUBLE_MAX]; /* why the last attempt has failed */
    /* The rest is its own. */
    struct uuid id;
    struct topic_link reader, writer; /* apart, so that reads do not wait for a flush */
    struct log_limit wrong_broker_lines;
    struct env_timer timer;
    bool wants_round, knows_start, has_waited;
    int64_t end; /* of this round; -1: not known yet */
    int32_t last_epoch;
    uint32_t refusals; /* of ListOffsets, while the image has had the leader epoch `refused_epoch` */
    int32_t refused_epoch;
    struct buf *batch; /* that is being appended */
    int64_t batch_offset;
    bool is_batch_stored;
};

/* `host` is that of the listener for brokers, which may be empty or stand for all addresses. */
void schemas_topic_set_own_address(struct schemas_topic *topic, const char *host, uint16_t port);
void schemas_topic_init(struct schemas_topic *topic);
void schemas_topic_deinit(struct schemas_topic *topic);
bool schemas_topic_exists(const struct schemas_topic *topic);
/* Has a round begin, after the one that is under way. It creates the topic if there is none. */
void schemas_topic_sync(struct schemas_topic *topic);
/* To be called after each change of the image. */
void schemas_topic_on_image(struct schemas_topic *topic);

/* NULL, or a sentence that says that retention would delete schemas. */
const char *schemas_topic_check_policy(const struct schemas_topic *topic);
/* Appends a batch that was decided from the catalog as it is now. One at a time. Takes a reference of its own. */
void schemas_topic_append(struct schemas_topic *topic, struct buf *batch);
/* No on_appended() comes. The batch may be stored all the same. */
void schemas_topic_abandon_append(struct schemas_topic *topic);
/* The memory beyond which nothing new is registered: schema.registry.max.bytes if it is set, and otherwise the budget. */
size_t schemas_bytes_max(const struct config *config);

#endif
