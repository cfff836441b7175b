/* Whole clusters in the simulator: production controllers and brokers on every node, model clients, faults, checkers.
 *
 * The seed draws features (features/feature.h) and kinds of faults. A run goes through the phases below, and ends early with the first
 * invariant that breaks. */
#ifndef SKIFF_TESTS_SIM_CLUSTER_CLUSTER_H
#define SKIFF_TESTS_SIM_CLUSTER_CLUSTER_H

#include "controller/security/audit.h"
#include "tests/sim/checkers/checker.h"
#include "tests/sim/checkers/share_history.h"
#include "tests/sim/checkers/txn_history.h"
#include "tests/sim/features/feature.h"
#include "tests/sim/features/mistakes.h"
#include "tests/sim/features/operator/operator.h"
#include "tests/sim/features/tiers.h"
#include "tests/sim/features/undeletes.h"
#include "tests/sim/workloads/member.h"
#include "tests/sim/workloads/workload.h"

struct controller_node;
struct broker_node;
struct process;

#define CLUSTER_SHARDS_MAX 8
#define CLIENT_PORT        9092 /* PLAINTEXT in every seed, and its clients may do everything */
#define CONTROLLER_PORT    9093 /* needs workload_dialer(), as does workload.port */

enum fault {
    FAULT_KILL,      /* kill -9 of one process */
    FAULT_POWER,     /* one host loses power */
    FAULT_POWER_ALL, /* all hosts lose power */
    FAULT_STOP,      /* SIGTERM: controlled shutdown */
    FAULT_PAUSE,     /* SIGSTOP for a while, also for longer than a session */
    FAULT_ISOLATE,   /* one node from all others, in both directions or one */
    FAULT_SPLIT,     /* nodes and clients in two random halves */
    FAULT_CUT,       /* the connections of a node are reset, and sometimes its name leads to another node for a while */
    FAULT_SLOW,      /* the network is slow */
    FAULT_STALL,     /* a disk takes long to commit */
    FAULT_EIO,       /* a commit fails; its pages are lost, and the page cache still shows them to the next process */
    FAULT_EIO_READ,  /* reads fail for a while */
    FAULT_EIO_WRITE, /* writes fail for a while */
    FAULT_FULL,      /* a disk is full, or all are, for a while or until the faults end */
    FAULT_CLOCK,     /* a wall clock jumps */
    FAULT_CALENDAR,  /* a wall clock is wrong by days for a while, in half the cases from the start of a process on, or stands still */
    FAULT_DRIFT,     /* a monotonic clock runs fast or slow from now on */
    FAULT_WIPE,      /* a node comes back with an empty disk; once in a run: the promise covers one lost disk */
    FAULT_RECREATE,  /* a topic is deleted and created again */
    FAULT_VOTE,      /* plots: faults_plots.c */
    FAULT_AMNESIA,
    FAULT_DEPOSE,
    FAULT_RESTORE,
    FAULT_UNCLEAN,
    FAULT_TRIM,       /* records are deleted */
    FAULT_SETTING,    /* a topic's setting is changed */
    FAULT_UNREGISTER, /* a broker's registration is removed while it lives; a loss as that of a disk */
    FAULT_ROT,        /* a bit flips in a closed segment: faults_rot.c */
    FAULT_USURP,      /* with coordinators only */
    FAULT_AMBUSH,     /* with share groups or transactions only */
    FAULT_COUNT
};
#define FAULT_BIT(fault) (UINT64_C(1) << (fault))
const char *fault_name(enum fault fault);
/* The faults that take away bytes that were not flushed. */
extern const uint64_t faults_of_media;

/* Nodes are voters of the quorum, brokers, or both: the voters come first, the brokers last. */
struct cluster_shape {
    uint32_t node_count, voter_count, first_broker;
};
/* What is 0 here is drawn from the seed. */
struct cluster_options {
    struct cluster_shape shape;
    uint64_t with, without;   /* features, as bits */
    uint32_t feature_percent; /* scales the chances of the other features */
    uint64_t faults;          /* the kinds to choose from, as bits */
    bool is_calm;             /* no faults */
};
void cluster_run(const struct cluster_options *options, struct seed_run *run);

/* ---- inside -------------------------------------------------------------------------------------------------------- */

struct cluster_node {
    struct cluster *cluster;
    uint32_t index;
    struct sim_node *node;
    struct env *controller_env, *broker_env;
    struct env *shard_envs[CLUSTER_SHARDS_MAX]; /* the first is broker_env */
    uint32_t shard_count;
    struct controller_node *controller; /* NULL: not running */
    struct broker_node *broker;
    struct process *process; /* of cluster_node.c */
    int64_t started_us, start_index; /* of the process; cluster_leaders_index() at that time */
    int64_t controller_start_index;  /* what its controller must know before it decides by ACLs */
    bool is_stopping;
    bool may_end;       /* an operator is removing it, or has replaced its quorum */
    int64_t restart_at; /* when it is dead */
    bool was_running;   /* the supervisor saw it so */
    bool has_bad_disk;  /* something failed there since the process began: it may end */
    bool is_held_down, has_changed_files; /* by mistakes.c: it is not restarted; it may refuse to start */
    char ended_by[128]; /* the reason that it gave */
    int64_t clock_error_ms, undo_clock_at;
    bool is_clock_stopped;
    int64_t undo_pause_at, undo_full_at, undo_slow_disk_at;
    int64_t voted_term; /* the newest in which it was seen to vote */
    bool has_stopped_in_order; /* its last process was asked to */
    int64_t configured_shards;
};
/* The last flipped bit of a partition, known by the bytes around it. */
struct rot {
    struct sim_node *node; /* NULL: none */
    char path[192];
    int64_t base_offset;
    size_t position, size;
    uint8_t bytes[256];
};
enum cluster_phase {
    PHASE_BIRTH,   /* the topics are created */
    PHASE_FAULTS,  /* random faults come and go, and operators work */
    PHASE_LASTING, /* a fault stays, and the clients must go on (features/liveness.c) */
    PHASE_END,     /* all is healed; the cluster must converge, and everything is read */
};
struct cluster {
    struct sim *sim;
    struct seed_run *run;
    const struct cluster_options *options;
    enum cluster_phase phase;
    uint64_t features;
    const struct sim_feature *active[SIM_FEATURE_COUNT + 1]; /* the same, and then NULL */
    void *states[SIM_FEATURE_COUNT];
    bool has_coordinator;
    struct verdict verdict;
    struct workload workload;
    struct group_history groups;
    struct txn_history txns;
    struct share_history shares;
    struct cluster_tiers tiers;
    struct cluster_mistakes mistakes;
    struct cluster_operator ops;
    struct undeletes undeletes;
    struct checker checker;
    int32_t members_epoch[WORKLOAD_PARTITIONS_MAX]; /* the partition epoch whose members' logs were read */
    uint32_t node_count;                            /* workload has the other two of its shape */
    struct cluster_node nodes[WORKLOAD_NODES_MAX];
    struct prng fault_schedule, faults; /* when which kind comes; all else about a fault */
    int64_t faults_end_us;
    bool is_enabled[FAULT_COUNT];
    int64_t fault_mean_us, next_fault_at, undo_network_at;
    int64_t quiet_until;                     /* a plot wants to be alone */
    uint32_t left_behind, unclean_partition; /* of the plot */
    int64_t usurped_epoch;                   /* of the last handover that was seen coming */
    int64_t next_ambush_at;
    bool injects, has_lost_disk, is_plotting_amnesia;
    uint64_t fault_counts[FAULT_COUNT];
    struct rot rots[WORKLOAD_PARTITIONS_MAX];
    int64_t learned_index; /* of metadata */
    /* Settings of the nodes, drawn from the seed. */
    struct audit_sink audit;
    struct prng shard_draws;
    uint32_t directory_count; /* of each node, for logs; one can fail alone */
    bool is_flushed_later;    /* log.flush.policy=os: no disk fails, and the power only once */
    int64_t journal_bytes, journal_append_max, cleaner_bytes;
    uint64_t without_cleaner; /* a bit for each node. Their coordinators write snapshots instead */
    int64_t session_timeout_ms, lag_max_ms, segment_bytes, snapshot_log_bytes, rebalance_interval_ms;
};

/* Whether it has any of these features. */
static inline bool cluster_has(const struct cluster *cluster, uint64_t features) { return cluster->features & features; }
static inline void *cluster_state(const struct cluster *cluster, enum sim_feature_id feature) { return cluster->states[feature]; }
static inline bool cluster_is_voter(const struct cluster_node *node) { return node->index < node->cluster->workload.voter_count; }
static inline bool cluster_is_absent(const struct cluster_node *node) { return node->cluster->workload.absent >> node->index & 1; }
static inline bool cluster_is_broker(const struct cluster_node *node) { return node->index >= node->cluster->workload.first_broker; }

#define CLUSTER_DIRECTORIES_MAX 3
#define CLUSTER_PATH_MAX        160
/* Finds `name` in the folders of all shards of one log directory. NULL: it is in none, and `path` is where the first shard would have it.
 */
struct inode *cluster_find_log(struct sim_node *node, uint32_t directory, const char *name, char path[static CLUSTER_PATH_MAX]);
extern const char *const cluster_directories[CLUSTER_DIRECTORIES_MAX]; /* log.dirs; the first holds the metadata, too */

/* cluster.c. These run the simulation, until the run fails at the latest. */
void cluster_pass(struct cluster *cluster, int64_t duration_us);
/* Returns whether the condition holds, and the run has not failed. */
bool cluster_await(struct cluster *cluster, bool (*holds)(struct cluster *cluster), int64_t timeout_us);
/* The same, for what must come to hold without faults: N-STUCK. */
bool cluster_demand(struct cluster *cluster, bool (*holds)(struct cluster *cluster));
/* Demands that the clients are quiet and the cluster has converged. */
bool cluster_settle(struct cluster *cluster);

/* cluster_draw.c: features, shape, settings, topics and kinds of faults. */
void cluster_draw(struct cluster *cluster);

/* cluster_node.c: one node's process. */
void cluster_add_node(struct cluster *cluster, uint32_t index);
/* For a feature's configure(): sets NAME=VALUE. */
void cluster_set_config(struct config *config, const char *format, ...) PRINTF_LIKE(2, 3);
/* The oldest metadata on which a controller may still decide: a deposed one does until it notices. */
int64_t cluster_leaders_index(const struct cluster *cluster);
/* `raft` NULL: without the controller. */
void cluster_view(struct cluster_node *node, struct checker_view *view, struct raft_status *raft);
/* As on SIGTERM. */
void cluster_stop_node(struct cluster_node *node);
/* The newest committed metadata that any controller has applied; NULL: none runs. */
const struct image *cluster_newest_image(struct cluster *cluster);
/* All partitions have a leader and all their replicas in the ISR, on every node's view. */
bool cluster_is_converged(struct cluster *cluster);
/* Each node that should vote does, also after it has lost its disk. */
bool cluster_has_all_voters(struct cluster *cluster);
/* Why it has not converged: the first reason that is found. */
void cluster_explain(struct cluster *cluster, char *text, size_t size);
/* All replicas of each partition begin where the last DeleteRecords wanted them to. All nodes must run. */
bool cluster_is_trimmed(struct cluster *cluster);
/* cluster_logs.c
 * Q-LOST: the members of each ISR and ELR that has changed hold the records that were acknowledged. */
void cluster_check_members(struct cluster *cluster);
/* The records in that node's files of a compacted partition, by offset as in the history; 0: there is none. The caller frees them. */
uint64_t *cluster_read_values(struct cluster *cluster, uint32_t partition, uint32_t node);
/* Some node has a log in two directories, as for a moment at the end of a move. */
bool cluster_has_twins(const struct cluster *cluster);
/* L-MATCH: the replicas of each partition hold the same bytes. All nodes must run, and the clients be quiet. */
void cluster_check_logs(struct cluster *cluster);
/* Each record in the files of a partition's leader, markers too. All nodes must run. */
void cluster_read_leader(struct cluster *cluster, const char *topic_name, int32_t index, workload_record_fn *each, void *context);

/* features/liveness.c: all of PHASE_LASTING. */
void liveness_check(struct cluster *cluster);

#define TICK_MS 10 /* between two faults_tick() */

/* faults_rot.c */
void rot_tick(struct cluster *cluster);
bool rot_inject(struct cluster_node *node);
bool rot_is_in(const struct cluster *cluster, uint32_t node, uint32_t partition);
/* No flipped bit is left, except among deleted records. */
bool rot_is_healed(const struct cluster *cluster);

/* faults.c */
void faults_draw(struct cluster *cluster);
void faults_report(const struct cluster *cluster);
/* Draws the next fault when it is time, ends those that have lasted, restarts the dead. */
void faults_tick(struct cluster *cluster);
void faults_heal(struct cluster *cluster);
/* The node has done something: is it the moment for a fault? */
void faults_on_event(struct cluster_node *node, const struct raft_status *raft);

#endif
