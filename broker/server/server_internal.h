/* Shared by the files that put a broker together:
 *
 *   broker_node.c    what the node has once: listeners, start and stop, the way of metadata to the shards
 *   broker_shard.c   what each loop has: an image, partitions, coordinators, connections
 *   broker_history.c what the log directories remember of the metadata, and the answers after a rollback
 *   shard_rounds.c   steps that all shards take, and what the controller is told of their disks */
#ifndef SKIFF_BROKER_SERVER_SERVER_INTERNAL_H
#define SKIFF_BROKER_SERVER_SERVER_INTERNAL_H

#include "broker/cluster/local_calls.h"
#include "broker/handlers/dispatch.h"
#include "broker/server/broker_node.h"
#include "broker/server/broker_options.h"
#include "broker/server/fence_check.h"
#include "broker/server/health_check.h"
#include "broker/storage/disks/recovery_progress.h"
#include "broker/storage/disks/shard_layout.h"
#include "common/errand.h"
#include "common/term_history.h"
#include "controller/metadata/update.h"

enum broker_state {
    BROKER_STARTING, /* requests wait */
    BROKER_RUNNING,
    BROKER_LEAVING, /* leaderships are moving away */
    BROKER_STOPPED,
};

/* One owner thread: the env's. */
struct broker_shard {
    struct env *env;
    struct broker_node *node;
    const struct config *config;
    uint32_t index;
    enum broker_state state;
    struct image image;
    struct image_delta delta;
    struct replica_manager *replicas;
    struct controller_channel *controller;
    struct group_coordinator *groups;
    struct txn_coordinator *transactions;
    struct queues *queues;
    struct hanging_watch *hanging;
    struct table_watch *tables;
    struct links *links;
    struct catalog *catalog; /* NULL: there is no object store, or the shard has stopped */
    struct node_security *security;
    struct dispatch dispatch;
    struct server server;
    struct local_calls local;
    struct fence_check fence;
    bool has_stale_metadata, makes_progress, may_be_slow; /* health_check.h */
    struct {
        uint64_t commits;
        int64_t until_us; /* the last of them counts as progress for so long */
        int64_t slow_until_us;
        bool has_spared; /* a disconnect has left connections open, because the disk may only be slow */
    } progress;
    struct buf *rollback;    /* why the node has halted; NULL: it has not */
    struct list early;       /* struct early_request */
    struct env_timer calm;   /* gives memory back after a change of many partitions */
};

/* Belongs to the first shard's thread. The others read only what does not change after the start. */
struct broker_node {
    struct broker_node_options options;
    struct listeners listeners;
    uint16_t ports[LISTENERS_MAX];
    const struct listener_config *registry; /* NULL: the node has no schema registry */
    const _Atomic int32_t *registry_percent;
    struct fault_sink registry_faults;
    struct shared_bytes long_checks, large_frames; /* all shards write them */
    int64_t started_us;
    struct uuid incarnation;
    struct recovery_progress recovery;
    struct shard_layout layout;
    struct broker_shard *shards[SHARDS_MAX];
    struct dispatch *dispatches[SHARDS_MAX];
    struct schema_finder *schemas; /* the first shard's; all send lookups to it */
    struct node_disks *disks;    /* shard_rounds.c; NULL with one shard */
    struct health_check *health; /* NULL until the broker is active */
    struct term_history terms;   /* from METADATA_UPDATE_TERMS */
    int64_t noted_producer_id;   /* image.next_producer_id when the disks were last told; -1: they have not been */
    bool is_listening;
    char refusal[CONFIG_LINE_MAX];
    struct {
        void (*done)(void *user, bool is_clean);
        void *user;
        int64_t timeout_ms;         /* for leaderships to move; 0: they need not */
        struct env_timer last_turn; /* lets the last answers out */
        bool has_begun, has_ended;  /* without `done` for a rollback */
        bool is_clean;
    } stop;
};

/* ---- broker_node.c: what the first shard tells the node ---- */

void broker_node_on_active(struct broker_node *node, int64_t now_us);
void broker_node_on_refused(struct broker_node *node, enum kafka_error error, const char *message);

/* ---- broker_shard.c ---- */

/* Reads keys and certificates. Sets node->shards[index] in any case. */
enum err broker_shard_create(struct broker_node *node, struct env *env, uint32_t index, char reason[static CONFIG_LINE_MAX]);
/* Recovers its logs, and blocks on the disk meanwhile. */
enum err broker_shard_open(struct broker_shard *shard, const struct log_dir_names *dirs, char reason[static CONFIG_LINE_MAX]);
/* Leaves the update to the caller. */
void broker_shard_take_update(struct broker_shard *shard, const struct metadata_update *update, int64_t now_us);
/* The process must end. */
void broker_shard_fail(struct broker_shard *shard, const char *reason);
bool broker_shard_is_active(const struct broker_shard *shard);
void broker_shard_stop_coordinators(struct broker_shard *shard);
/* The first for all shards, then the second: requests that a shard gives up may belong to another one. */
void broker_shard_close_connections(struct broker_shard *shard);
void broker_shard_destroy(struct broker_shard *shard);

/* ---- broker_history.c ---- */

/* To be called when the first shard has taken an update. */
void broker_history_on_update(struct broker_node *node, const struct metadata_update *update);
/* Answers or closes any request to a shard that has halted. */
void broker_answer_halted(const struct broker_shard *shard, struct request *request);

/* ---- shard_rounds.c ---- */

/* A shard's part in a round. */
struct shard_turn;
typedef void shard_step_fn(struct broker_shard *shard, struct shard_turn *turn);
/* Calls `step` on each shard's thread. When each has called shard_turn_end(), calls `then` on the first one's, with whether all succeeded.
 * With one shard that may be inside this call. */
void shard_round(struct broker_node *node, shard_step_fn *step, void (*then)(struct broker_node *node, bool has_succeeded));
/* A round that the caller starts with errand_start(), and so can abandon. */
struct errand *shard_round_create(struct broker_node *node, shard_step_fn *step,
                                  void (*then)(struct broker_node *node, bool has_succeeded));
void shard_turn_end(struct shard_turn *turn, bool has_succeeded);

/* For the first shard's controller channel: the disks of all shards. */
struct controller_channel_disks node_disks_create(struct broker_node *node);
void node_disks_destroy(struct node_disks *disks);

#endif
