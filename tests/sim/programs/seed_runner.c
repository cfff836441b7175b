#include "tests/sim/programs/seed_runner.h"

#include "tests/sim/kernel/shrink.h"

#include <inttypes.h>
#include <stdio.h>

struct runner {
    const struct seed_batch *batch;
    struct seed_slot *slots;
    uint64_t begun, reported;
    struct activity activity;
    struct seed_run first_failure;
};

static void report_seed(struct runner *runner)
{
    const struct seed_run *run = &runner->slots[runner->reported++ % SEED_SLOTS].run;
    seed_print_result(runner->batch, run);
    if (run->verdict.id && runner->activity.failed == 0) runner->first_failure = *run;
    activity_add(&runner->activity, run);
}

/* Reports seeds in their order, so the output does not depend on the number of cores. */
static void run_seeds(struct runner *runner)
{
    const struct seed_batch *batch = runner->batch;
    struct seed_input next = batch->first;
    for (uint64_t running = 0; runner->reported < batch->runs; running--) {
        for (; runner->begun < batch->runs && running < batch->jobs && runner->begun < runner->reported + SEED_SLOTS;
             running++, next.seed++)
            seed_begin(batch, &runner->slots[runner->begun++ % SEED_SLOTS], &next, false);
        (void)seed_await(batch, runner->slots);
        while (runner->reported < runner->begun && runner->slots[runner->reported % SEED_SLOTS].child == 0) report_seed(runner);
    }
}

static const struct seed_run *run_again(void *context, const struct seed_input *input)
{
    struct runner *runner = context;
    seed_begin(runner->batch, runner->slots, input, true);
    return &seed_await(runner->batch, runner->slots)->run;
}

static void shrink_first_failure(struct runner *runner)
{
    struct seed_run *run = &runner->first_failure;
    const uint32_t tries = shrink_seed(run, run_again, runner);
    printf("# after %u more runs, seed %" PRIu64 " fails with only this: %s\n", tries, run->input.seed, run->story);
    printf("# %s: %s\n", run->verdict.id, run->verdict.text);
    seed_print_command(runner->batch, &run->input);
}

bool seed_batch_run(const struct seed_batch *batch)
{
    static struct runner runner;
    runner.batch = batch;
    runner.slots = seed_slots_create();
    runner.activity.mix = batch->mix;
    run_seeds(&runner);
    activity_print(&runner.activity);
    if (runner.activity.failed > 0 && batch->shrinks) shrink_first_failure(&runner);
    /* A seed that fails ends early, so the sums of such a run say nothing. */
    if (runner.activity.failed > 0 || !activity_is_enough(&runner.activity)) return false;
    printf("ok - %s under faults, %" PRIu64 " seeds from %" PRIu64 "\n", batch->subject, runner.reported, batch->first.seed);
    return true;
}
