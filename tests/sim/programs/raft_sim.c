/* Raft clusters under faults. raft_checker.h has the invariants, seed_runner.h the common arguments. */
#include "tests/sim/cluster/raft_cluster.h"
#include "tests/sim/programs/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>

static struct {
    uint64_t fault_seconds; /* of virtual time */
    uint64_t voters;        /* 0: by the seed */
} options = {.fault_seconds = 10};

static struct raft_cluster_options options_of(uint64_t seed)
{
    static const int voters[] = {3, 3, 3, 5, 5, 1};
    return (struct raft_cluster_options){
        .seed = seed,
        .voters = options.voters ? (int)options.voters : voters[seed % 6],
        .spares = seed % 5 < 3 ? 2 : 0,
        .voters_least = seed % 5 == 0 ? 1 : 3,
        .learners = seed % 4 == 0 ? 1 : 0,
        .has_faults = seed % 16 != 15,
        .fault_us = (int64_t)options.fault_seconds * SIM_SECOND,
    };
}

static void run_one(uint64_t seed, struct seed_result *result)
{
    const struct raft_cluster_options cluster = options_of(seed);
    struct raft_cluster_result run;
    raft_cluster_run(&cluster, &run);
    result->hash = run.hash;
    result->is_vacuous = run.acknowledged == 0;
    if (!run.is_ok) (void)snprintf(result->failure, sizeof result->failure, "FAIL %s", run.failure);
    (void)snprintf(result->details, sizeof result->details, "%" PRIu64 " events, %" PRId64 " virtual ms, hash %016" PRIx64, run.events,
                   run.virtual_us / SIM_MS, run.hash);
    seed_add_count(result, (struct seed_count){"events", run.events, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"virtual seconds", (uint64_t)run.virtual_us / SIM_SECOND, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"entries committed", (uint64_t)run.committed, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"entries acknowledged", (uint64_t)run.acknowledged, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"leaders", run.leaders, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"crashes", run.crashes, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"partitions", run.partitions, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"wiped disks", run.wipes, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"full disks", run.full_disks, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"snapshots loaded", run.snapshots_installed, .runs_min = 20});
    seed_add_count(result, (struct seed_count){"changes of the voters", run.changes, .runs_min = 20});
}

static int take_option(const char *name, const char *value)
{
    uint64_t *number = strcmp(name, "--fault-seconds") == 0 ? &options.fault_seconds
                       : strcmp(name, "--voters") == 0      ? &options.voters
                                                            : NULL;
    if (number) *number = seed_parse_number(value);
    return number && *number > 0 ? 2 : 0;
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "raft",
                                        .runs = 100,
                                        .vacuous_percent_max = 10,
                                        .run = run_one,
                                        .take_option = take_option,
                                        .usage = "[--fault-seconds N] [--voters 1|3|5]"};
    return seed_runner_main(&simulator, argc, argv);
}
