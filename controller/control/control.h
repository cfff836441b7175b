/* What the control functions share. A control function takes a decision: it reads an image and a request, and writes records and an
 * answer. It changes nothing else, so a decision may be repeated or dropped at any time. It takes effect when its records are committed and
 * replayed. Until then the caller holds locks on the keys that the decision reads and writes (controller/node/controller_locks.h), so that
 * the image still says the same when the records are applied. One owner thread: the controller's. */
#ifndef SKIFF_CONTROLLER_CONTROL_CONTROL_H
#define SKIFF_CONTROLLER_CONTROL_CONTROL_H

#include "common/arena.h"
#include "common/config/config.h"
#include "common/prng.h"
#include "controller/control/refusal_log.h"
#include "controller/metadata/access.h"
#include "controller/metadata/image.h"
#include "controller/metadata/records.h"
#include "proto/errors.h"

/* From the static configuration of the controller that decides. Settings that must be alike on all nodes are in the metadata instead. */
struct control_settings {
    const struct config *file;          /* for topics without settings of their own; may be NULL */
    int32_t default_partitions;         /* num.partitions */
    int16_t default_replication_factor; /* default.replication.factor; 0: it is not set */
    bool is_topic_deletion_enabled;     /* delete.topic.enable */
    bool ignores_case;                  /* the file system of some broker does, as on macOS */
    uint32_t internal_replicas;         /* offsets.topic.replication.factor: what internal topics grow to as brokers join */
    int64_t unclean_recovery_ms;        /* unclean.recovery.timeout.ms */
};

/* The lowest skiff.version that some controller supports at most, and that controller. */
struct controllers_level {
    uint32_t level; /* 0: nobody was asked */
    int32_t node_id;
};

struct asked_node;
struct log_reports;
struct told_replicas;
struct reach;

struct control {
    const struct image *image;
    const struct control_settings *settings;
    struct prng *prng;                    /* placement, topic ids */
    struct arena *arena;                  /* answers and scratch; lives until the answer is encoded */
    struct records *records;              /* out */
    struct quota_mutation *mutation;      /* quota that new and deleted partitions count for; may be NULL */
    const struct told_replicas *full;     /* replicas without disk space; may be NULL */
    const struct told_replicas *offline;  /* replicas whose log directory is offline; may be NULL */
    const struct log_reports *logs;       /* where logs end; may be NULL */
    const struct reach *reach;            /* brokers that are cut off; may be NULL */
    struct refusal_log refusals;          /* out */
    struct budget_watch *budgets;         /* out; may be NULL */
    struct controllers_level controllers; /* only for decisions about features */
    const struct access *access;          /* what the client may do; NULL: no client has asked */
    const struct asked_node *asked;       /* this controller, if a client has sent it changes of configs itself; otherwise NULL */
    int64_t wall_ms;                      /* only to be stored */
    int64_t uncounted_ms;                 /* time that has passed, and is still in the left_ms of deleted topics */
};

#define REFUSE(control, code, ...) ((struct refusal){KAFKA_##code, arena_explain((control)->arena, __VA_ARGS__)})

#endif
