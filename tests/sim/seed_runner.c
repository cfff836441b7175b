/* See seed_runner.h. */
#include "tests/sim/seed_runner.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define SEEDS_MAX 100000

static bool parse(struct seed_runner *runner, int argc, char **argv)
{
    for (int i = 1; i + 1 < argc; i += 2) {
        if (strcmp(argv[i], "--seeds") == 0) {
            if (sscanf(argv[i + 1], "%" SCNu64 "-%" SCNu64, &runner->from, &runner->to) != 2) return false;
        } else if (strcmp(argv[i], "--seconds") == 0) {
            runner->seconds = strtoll(argv[i + 1], NULL, 10);
        } else if (strcmp(argv[i], "--mutant") == 0) {
            runner->mutant = argv[i + 1];
        } else {
            return false;
        }
    }
    return argc % 2 == 1 && runner->from <= runner->to && runner->to - runner->from < SEEDS_MAX;
}

/* In a process of its own: an assertion hides no other seed. */
static bool run(const struct seed_runner *runner, uint64_t seed, struct cluster_result *result)
{
    const struct cluster_options options = runner->options_of(seed);
    *result = (struct cluster_result){.outcome = OUTCOME_FAIL, .verdict.id = "died"};
    fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        cluster_run(&options, result);
        _exit(0);
    }
    int status = 0;
    return child > 0 && waitpid(child, &status, 0) == child && status == 0 &&
           (result->outcome == OUTCOME_PASS || result->outcome == OUTCOME_VACUOUS);
}

static void report_failure(const struct seed_runner *runner, uint64_t seed, const struct cluster_result *result)
{
    printf("not ok - %s seed %" PRIu64 ": %s %s: %s\n# %s --seeds %" PRIu64 "-%" PRIu64 "\n", runner->subject, seed,
           outcome_name(result->outcome), result->verdict.id ? result->verdict.id : "", result->verdict.text, runner->program, seed, seed);
}

static int check(const struct seed_runner *runner, struct cluster_result *result)
{
    uint64_t count = 0, failed = 0;
    const time_t began = time(NULL);
    for (uint64_t seed = runner->from; seed <= runner->to && time(NULL) - began < runner->seconds; seed++, count++) {
        bool is_ok = run(runner, seed, result);
        runner->add(result);
        failed += !is_ok;
        if (!is_ok) report_failure(runner, seed, result);
    }
    bool is_vacuous = !runner->summarize(count);
    printf("%s - %s under faults, %" PRIu64 " seeds from %" PRIu64 "%s\n", failed || is_vacuous ? "not ok" : "ok", runner->subject, count,
           runner->from, is_vacuous ? ": they show too little" : "");
    return failed || is_vacuous;
}

/* The mutant must be caught. */
static int hunt(const struct seed_runner *runner, struct cluster_result *result)
{
    for (uint64_t seed = runner->from; seed <= runner->to; seed++) {
        if (run(runner, seed, result)) continue;
        printf("ok - mutant %s dies: seed %" PRIu64 ", %s\n# %s\n", runner->mutant, seed,
               result->verdict.id ? result->verdict.id : outcome_name(result->outcome), result->verdict.text);
        return 0;
    }
    printf("not ok - mutant %s survives\n", runner->mutant);
    return 1;
}

int seed_runner_main(struct seed_runner *runner, int argc, char **argv)
{
    if (!parse(runner, argc, argv)) {
        fprintf(stderr, "usage: %s [--seeds FROM-TO] [--seconds N] [--mutant NAME]\n", runner->program);
        return 2;
    }
    struct cluster_result *result = mmap(NULL, sizeof *result, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (result == MAP_FAILED) return 2;
    return runner->mutant ? hunt(runner, result) : check(runner, result);
}
