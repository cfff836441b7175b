/* sim: whole clusters under faults, with producers, consumers and an admin. seed_runner.h has the common arguments.
 *
 * Without --nodes every third run has five nodes, and in every fourth some are only controllers or only brokers.
 *
 * To look into a failure: SIM_LOG=INFO SIM_TRACE=PARTITION sim --seed N --runs 1 */
#include "tests/sim/programs/seed_runner.h"

#define RUNS 100

static struct {
    uint32_t nodes;  /* 0: by the seed */
    uint64_t faults; /* 0: by the seed */
    bool is_calm, has_shards;
} options;

static struct cluster_shape shape_of(uint64_t seed)
{
    static const struct cluster_shape shapes[] = {{6, 3, 3}, {3, 1, 0}, {5, 3, 0}, {5, 3, 3}};
    uint32_t nodes = options.nodes ? options.nodes : seed % 3 == 0 ? 5 : 3;
    if (options.nodes || seed % 4 != 3) return (struct cluster_shape){.node_count = nodes, .voter_count = nodes};
    return shapes[seed / 4 % (sizeof shapes / sizeof *shapes)];
}

static void run_one(uint64_t seed, struct seed_result *result)
{
    const struct cluster_options cluster = {
        .seed = seed, .shape = shape_of(seed), .is_calm = options.is_calm, .has_shards = options.has_shards, .faults = options.faults};
    const struct cluster_result run = seed_run_cluster(&cluster, result);
    seed_add_count(result, (struct seed_count){"events", run.events, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"virtual seconds", (uint64_t)run.virtual_us / SIM_SECOND, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"records acknowledged", run.acked, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"records read", run.read, .runs_min = 1});
    seed_add_count(result, (struct seed_count){"elections", run.elections, .runs_min = 1});
    /* Each kind of fault that the seeds may draw must happen. FAULT_USURP and those behind it need the clients of other simulators. */
    for (int fault = 0; fault < FAULT_USURP && !options.is_calm; fault++) {
        if (options.faults && !(options.faults & FAULT_BIT(fault))) continue;
        /* Among all the others, these two come up only once or twice in 200 seeds. `make long-sim` has a run that draws them. */
        const bool is_rare = !options.faults && (fault == FAULT_RESTORE || fault == FAULT_UNCLEAN);
        seed_add_count(result, (struct seed_count){fault_name((enum fault)fault), run.faults[fault], .runs_min = is_rare ? 0 : RUNS});
    }
}

static uint64_t parse_faults(const char *names)
{
    uint64_t faults = 0;
    while (*names) {
        size_t length = strcspn(names, ",");
        int fault = 0;
        while (fault < FAULT_COUNT &&
               (strlen(fault_name((enum fault)fault)) != length || strncmp(fault_name((enum fault)fault), names, length) != 0))
            fault++;
        if (fault == FAULT_COUNT) return 0;
        faults |= UINT64_C(1) << fault;
        names += length + (names[length] == ',');
    }
    return faults;
}

static int take_option(const char *name, const char *value)
{
    if (strcmp(name, "--nodes") == 0) {
        const uint64_t nodes = seed_parse_number(value);
        options.nodes = (uint32_t)nodes;
        return nodes >= 2 && nodes <= WORKLOAD_NODES_MAX ? 2 : 0;
    }
    if (strcmp(name, "--faults") == 0) {
        options.faults = value ? parse_faults(value) : 0;
        return options.faults ? 2 : 0;
    }
    bool *flag = strcmp(name, "--calm") == 0 ? &options.is_calm : strcmp(name, "--shards") == 0 ? &options.has_shards : NULL;
    if (flag) *flag = true;
    return flag ? 1 : 0;
}

int main(int argc, char **argv)
{
    const struct simulator simulator = {.subject = "clusters",
                                        .runs = RUNS,
                                        .vacuous_percent_max = 10,
                                        .run = run_one,
                                        .take_option = take_option,
                                        .usage = "[--nodes 3|5] [--calm] [--shards] [--faults NAME,NAME...]"};
    return seed_runner_main(&simulator, argc, argv);
}
