/* See seed_runner.h. */
#include "tests/sim/programs/seed_runner.h"

#include <inttypes.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#define RUNS_MAX 1000000
/* Seeds 20, 70, 120 ... run twice, so that short runs have one, too. */
#define REPEAT_EVERY 50
#define REPEAT_FIRST 20

/* One seed, in memory that its process shares with the runner. */
struct slot {
    struct seed_result result;
    pid_t child;
    bool has_ended;
};

struct runner {
    const struct simulator *simulator;
    uint64_t first, runs, jobs;
    bool is_verbose;
    char command[512]; /* the program and the simulator's own options */
    struct slot *slots;
    uint64_t begun, reported, failed, vacuous;
    struct seed_result sums;
};

/* ---- one seed ------------------------------------------------------------------------------------------------------ */

PRINTF_LIKE(3, 4) static void append_text(char *text, size_t size, const char *format, ...)
{
    size_t length = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + length, size - length, format, arguments);
    va_end(arguments);
}
#define APPEND(array, ...) append_text(array, sizeof(array), __VA_ARGS__)

void seed_add_count(struct seed_result *result, struct seed_count count)
{
    ASSERT(result->count_count < SEED_COUNTS_MAX);
    result->counts[result->count_count++] = count;
}

struct cluster_result seed_run_cluster(const struct cluster_options *options, struct seed_result *result)
{
    struct cluster_result run;
    cluster_run(options, &run);
    result->hash = run.hash;
    result->standstill = run.standstill;
    result->is_vacuous = run.outcome == OUTCOME_VACUOUS;
    if (run.outcome != OUTCOME_PASS && !result->is_vacuous)
        APPEND(result->failure, "%s %s: %s", outcome_name(run.outcome), run.verdict.id ? run.verdict.id : "", run.verdict.text);
    APPEND(result->details,
           "%s, %" PRIu64 " events, %" PRId64 " virtual ms, hash %016" PRIx64 ", %" PRIu64 " acked, %" PRIu64 " read, %" PRIu64
           " elections, %" PRIu64 " leaders, %" PRIu64 " unclean;",
           outcome_name(run.outcome), run.events, run.virtual_us / SIM_MS, run.hash, run.acked, run.read, run.elections, run.leader_changes,
           run.unclean_elections);
    for (int fault = 0; fault < FAULT_COUNT; fault++)
        if (run.faults[fault]) APPEND(result->details, " %s %" PRIu64, fault_name((enum fault)fault), run.faults[fault]);
    APPEND(result->details, "; stood still for %" PRId64 " ms: %s", run.standstill.duration_us / SIM_MS, run.standstill.call);
    return run;
}

static void run_seed(const struct simulator *simulator, uint64_t seed, struct seed_result *result)
{
    simulator->run(seed, result);
    if (result->failure[0] || seed % REPEAT_EVERY != REPEAT_FIRST) return;
    struct seed_result again = {0};
    simulator->run(seed, &again);
    if (again.hash != result->hash || strcmp(again.details, result->details) != 0) APPEND(result->failure, "the same seed ran differently");
}

/* ---- many seeds ---------------------------------------------------------------------------------------------------- */

static void begin_seed(struct runner *runner)
{
    struct slot *slot = &runner->slots[runner->begun];
    (void)fflush(stdout);
    pid_t child = fork();
    ASSERT(child >= 0);
    if (child == 0) {
        run_seed(runner->simulator, runner->first + runner->begun, &slot->result);
        exit(0); /* not _exit(): the leak sanitizer runs here */
    }
    slot->child = child;
    runner->begun++;
}

/* Waits for any seed to end. */
static void await_seed(struct runner *runner)
{
    int status = 0;
    pid_t child = wait(&status);
    ASSERT(child > 0);
    struct slot *slot = &runner->slots[runner->begun - 1];
    while (slot->child != child) {
        ASSERT(slot > runner->slots);
        slot--;
    }
    slot->has_ended = true;
    if (status != 0 && !slot->result.failure[0])
        APPEND(slot->result.failure, "died of %s", WIFSIGNALED(status) ? "an assertion or a signal" : "a sanitizer's report");
}

static void report_seed(struct runner *runner)
{
    const uint64_t seed = runner->first + runner->reported;
    const struct seed_result *result = &runner->slots[runner->reported++].result;
    struct seed_result *sums = &runner->sums;
    if (result->details[0] && (runner->is_verbose || result->failure[0])) printf("# seed %" PRIu64 ": %s\n", seed, result->details);
    if (result->failure[0]) {
        printf("not ok - seed %" PRIu64 ": %s\n# %s --seeds %" PRIu64 "-%" PRIu64 "\n", seed, result->failure, runner->command, seed, seed);
        runner->failed++;
    }
    runner->vacuous += result->is_vacuous;
    if (result->standstill.duration_us > sums->standstill.duration_us) sums->standstill = result->standstill;
    for (size_t i = 0; i < result->count_count; i++) {
        if (i < sums->count_count)
            sums->counts[i].value += result->counts[i].value;
        else
            seed_add_count(sums, result->counts[i]);
    }
}

/* Reports seeds in their order, so the output does not depend on the number of cores. */
static void run_seeds(struct runner *runner)
{
    for (uint64_t running = 0; runner->reported < runner->runs; running--) {
        for (; runner->begun < runner->runs && running < runner->jobs; running++) begin_seed(runner);
        await_seed(runner);
        while (runner->reported < runner->runs && runner->slots[runner->reported].has_ended) report_seed(runner);
    }
}

static void print_sums(const struct runner *runner)
{
    const struct seed_result *sums = &runner->sums;
    char unchecked[1024] = "";
    printf("# %" PRIu64 " seeds, %" PRIu64 " vacuous", runner->reported, runner->vacuous);
    for (size_t i = 0; i < sums->count_count; i++) {
        const struct seed_count *sum = &sums->counts[i];
        printf(", %" PRIu64 " %s", sum->value, sum->what);
        if (runner->reported < sum->runs_min) APPEND(unchecked, "%s%s", unchecked[0] ? ", " : "", sum->what);
    }
    printf("\n");
    if (unchecked[0]) printf("# too few seeds to check that these happen: %s\n", unchecked);
    if (sums->standstill.duration_us > 0)
        printf("# the longest standstill of a loop: %" PRId64 " ms, %s\n", sums->standstill.duration_us / SIM_MS, sums->standstill.call);
}

static bool check_activity(const struct runner *runner)
{
    const uint64_t count = runner->reported;
    bool is_ok = runner->vacuous * 100 <= count * runner->simulator->vacuous_percent_max || (runner->vacuous == 1 && count > 1);
    if (!is_ok) printf("not ok - the clients got too little done in %" PRIu64 " of %" PRIu64 " seeds\n", runner->vacuous, count);
    for (size_t i = 0; i < runner->sums.count_count; i++) {
        const struct seed_count *sum = &runner->sums.counts[i];
        ASSERT(sum->runs_min <= runner->simulator->runs || sum->is_rare);
        const uint64_t least = sum->per_seed_min ? sum->per_seed_min * count : 1;
        if (sum->runs_min == 0 || count < sum->runs_min || sum->value >= least) continue;
        printf("not ok - the seeds did too little: %" PRIu64 " %s, expected at least %" PRIu64 "\n", sum->value, sum->what, least);
        is_ok = false;
    }
    return is_ok;
}

/* ---- arguments ----------------------------------------------------------------------------------------------------- */

uint64_t seed_parse_number(const char *text) { return text && strspn(text, "0123456789") == strlen(text) ? strtoull(text, NULL, 10) : 0; }

static bool parse_range(struct runner *runner, const char *text)
{
    char *dash = NULL;
    runner->first = strtoull(text, &dash, 10);
    const uint64_t last = *dash == '-' ? seed_parse_number(dash + 1) : 0;
    runner->runs = last - runner->first + 1;
    return last >= runner->first;
}

/* Returns how many arguments it used, or 0. */
static int take_runner_option(struct runner *runner, const char *name, const char *value)
{
    if (strcmp(name, "--seeds") == 0) return value && parse_range(runner, value) ? 2 : 0;
    uint64_t *number = strcmp(name, "--seed") == 0   ? &runner->first
                       : strcmp(name, "--runs") == 0 ? &runner->runs
                       : strcmp(name, "--jobs") == 0 ? &runner->jobs
                                                     : NULL;
    if (number) {
        *number = seed_parse_number(value);
        return *number > 0 || (number == &runner->first && value && strcmp(value, "0") == 0) ? 2 : 0;
    }
    if (strcmp(name, "--verbose") != 0) return 0;
    runner->is_verbose = true;
    return 1;
}

static bool parse_arguments(struct runner *runner, int argc, char **argv)
{
    APPEND(runner->command, "%s", argv[0]);
    for (int i = 1, used = 0; i < argc; i += used) {
        used = take_runner_option(runner, argv[i], argv[i + 1]);
        if (used > 0) continue;
        if (runner->simulator->take_option) used = runner->simulator->take_option(argv[i], argv[i + 1]);
        if (used == 0) return false;
        for (int k = 0; k < used; k++) APPEND(runner->command, " %s", argv[i + k]);
    }
    return runner->runs > 0 && runner->runs <= RUNS_MAX;
}

static uint64_t count_cores(void)
{
    cpu_set_t cores;
    return sched_getaffinity(0, sizeof cores, &cores) == 0 ? (uint64_t)CPU_COUNT(&cores) : 1;
}

int seed_runner_main(const struct simulator *simulator, int argc, char **argv)
{
    struct runner runner = {.simulator = simulator, .first = 1, .runs = simulator->runs, .jobs = count_cores()};
    if (!parse_arguments(&runner, argc, argv)) {
        (void)fprintf(stderr, "usage: %s [--seeds FROM-TO | --seed FIRST --runs COUNT] [--jobs N] [--verbose] %s\n", argv[0],
                      simulator->usage ? simulator->usage : "");
        return 2;
    }
    runner.slots = mmap(NULL, runner.runs * sizeof *runner.slots, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (runner.slots == MAP_FAILED) {
        perror(argv[0]);
        return 2;
    }
    run_seeds(&runner);
    print_sums(&runner);
    /* A seed that fails ends early, so the sums of such a run say nothing. */
    if (runner.failed > 0 || !check_activity(&runner)) return 1;
    printf("ok - %s under faults, %" PRIu64 " seeds from %" PRIu64 "\n", simulator->subject, runner.reported, runner.first);
    return 0;
}
