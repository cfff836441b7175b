#include "broker/cli/verify/chaos.h"

#include "broker/cli/verify/report.h"
#include "common/array.h"
#include "common/os/os.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>

#define CHAOS_NODES  3
#define FAULT_S_MAX  6
#define CALM_MS_MIN  2000
#define CALM_MS_MAX  5000
#define EXIT_WAIT_MS 60000
/* The timeouts are within the lengths of the faults, so that only some of them cause a failover. */
#define CHAOS_SETTINGS                                                                                                                     \
    "default.replication.factor=3\nmin.insync.replicas=2\nbroker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\n"              \
    "replica.lag.time.max.ms=3000\ngroup.initial.rebalance.delay.ms=0\nlog.retention.check.interval.ms=5000\n"                             \
    "leader.imbalance.check.interval.seconds=5\noffsets.topic.num.partitions=3\ntransaction.state.log.num.partitions=3\n"

/* Only the disk of node 0 gets full, and that node has no journal. Unlike a full ext4 or XFS, set_disk_full() would refuse overwrites of
 * the journal, and so stop the node. */
static const char *const CHAOS_NODE_SETTINGS[CHAOS_NODES] = {(CHAOS_SETTINGS "log.journal.bytes=0\n"), (CHAOS_SETTINGS), (CHAOS_SETTINGS)};

static const struct chaos_fault {
    const char *name;
    int signal_number; /* 0: the disk is full */
    bool ends_node, hits_all;
} CHAOS_FAULTS[] = {
    {"kill -9", SIGKILL, true, false}, {"kill -9", SIGKILL, true, true}, {"controlled shutdown", SIGTERM, true, false},
    {"pause", SIGSTOP, false, false},  {"full disk", 0, false, false},
};

/* A file size limit of 0 needs no root and fills no real disk. Each write fails with EFBIG, which a node treats as ENOSPC. */
static const char *set_disk_full(struct chaos *chaos, int32_t id, bool is_full)
{
    struct rlimit limit = {0};
    (void)getrlimit(RLIMIT_FSIZE, &limit);
    if (is_full) limit.rlim_cur = 0;
    if (os_limit_file_size(chaos->cluster.nodes[id].pid, &limit) == 0) return NULL;
    return ARENA_TEXT(&chaos->cluster.arena, "cannot set the file size limit of node %d: %s", id, strerror(errno));
}

/* Each kind comes once in a round, so that a minute has them all. */
static const struct chaos_fault *draw_chaos_fault(struct chaos *chaos)
{
    uint64_t kind = 0;
    if (chaos->used == (1u << ARRAY_COUNT(CHAOS_FAULTS)) - 1) chaos->used = 0;
    do {
        kind = prng_below(&chaos->prng, ARRAY_COUNT(CHAOS_FAULTS));
    } while (chaos->used & 1u << kind);
    chaos->used |= 1u << kind;
    return &CHAOS_FAULTS[kind];
}

static const char *begin_chaos_fault(struct chaos *chaos, const struct verifier *v)
{
    const struct chaos_fault *fault = draw_chaos_fault(chaos);
    int32_t id = fault->signal_number ? (int32_t)prng_below(&chaos->prng, CHAOS_NODES) : 0;
    int64_t seconds = prng_range(&chaos->prng, 1, FAULT_S_MAX);
    chaos->fault = fault;
    chaos->victims = fault->hits_all ? (1u << CHAOS_NODES) - 1 : 1u << id;
    chaos->due_ms = verifier_now_ms() + seconds * 1000;
    if (fault->hits_all)
        verify_report_event(v, "all nodes: %s, for %" PRId64 " s", fault->name, seconds);
    else
        verify_report_event(v, "node %d: %s, for %" PRId64 " s", id, fault->name, seconds);
    if (!fault->signal_number) return set_disk_full(chaos, id, true);
    for (int32_t i = 0; i < CHAOS_NODES; i++)
        if (chaos->victims & 1u << i) local_cluster_signal(&chaos->cluster, i, fault->signal_number);
    return NULL;
}

static const char *heal_chaos_victim(struct chaos *chaos, int32_t id)
{
    if (chaos->fault->ends_node && chaos->cluster.nodes[id].pid) {
        if (verifier_now_ms() < chaos->due_ms + EXIT_WAIT_MS) return NULL;
        return ARENA_TEXT(&chaos->cluster.arena, "node %d did not shut down within a minute", id);
    }
    chaos->victims &= ~(1u << id);
    if (chaos->fault->ends_node) return local_cluster_start_node(&chaos->cluster, id);
    if (!chaos->fault->signal_number) return set_disk_full(chaos, id, false);
    local_cluster_signal(&chaos->cluster, id, SIGCONT);
    return NULL;
}

static bool is_exit_expected(const struct chaos *chaos, int32_t id)
{
    int status = chaos->cluster.nodes[id].wait_status;
    if (!chaos->fault || !chaos->fault->ends_node || !(chaos->victims & 1u << id)) return false;
    return status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == chaos->fault->signal_number);
}

const char *chaos_step(struct chaos *chaos, struct verifier *v, bool wants_faults)
{
    for (int32_t i = 0; i < CHAOS_NODES; i++)
        if (!local_cluster_is_running(&chaos->cluster, i) && !is_exit_expected(chaos, i))
            return local_cluster_explain_exit(&chaos->cluster, i);
    if (wants_faults && verifier_now_ms() < chaos->due_ms) return NULL;
    if (!chaos->fault) return wants_faults ? begin_chaos_fault(chaos, v) : NULL;
    for (int32_t i = 0; i < CHAOS_NODES; i++) {
        const char *failure = chaos->victims & 1u << i ? heal_chaos_victim(chaos, i) : NULL;
        if (failure) return failure;
    }
    if (chaos->victims) return NULL;
    chaos->fault = NULL;
    chaos->due_ms = verifier_now_ms() + prng_range(&chaos->prng, CALM_MS_MIN, CALM_MS_MAX);
    return NULL;
}

const char *chaos_start(struct chaos *chaos, struct verifier *v)
{
    (void)signal(SIGXFSZ, SIG_IGN); /* the nodes inherit this */
    prng_init(&chaos->prng, (uint64_t)v->options.seed);
    static const char *const arguments[] = {"server", NULL};
    const struct local_plan plan = {.node_count = CHAOS_NODES, .settings = CHAOS_NODE_SETTINGS, .arguments = arguments};
    const char *failure = local_cluster_create(&chaos->cluster, &plan);
    if (failure) return failure;
    v->console.bootstrap.servers = chaos->cluster.addresses;
    if (!v->options.replication_factor) v->options.replication_factor = CHAOS_NODES;
    verify_report_event(v, "%d nodes on %s; --seed %" PRId64, CHAOS_NODES, chaos->cluster.addresses, v->options.seed);
    return NULL;
}
