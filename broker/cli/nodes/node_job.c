/* A job runs in rounds. Each round connects anew, since any broker may have gone, loads a view of the cluster, and takes the next step that
 * this view asks for. */
#include "broker/cli/nodes/node_job.h"

#include "broker/cli/command/list_gaps.h"
#include "broker/cli/command/table.h"
#include "broker/cli/command/units.h"
#include "broker/cli/nodes/node_progress.h"
#include "broker/client/views/deleted_names.h"
#include "common/checked.h"
#include "common/config/config.h"
#include "common/config/drain_order.h"
#include "common/limits.h"
#include "common/str.h"
#include "controller/metadata/config_resource.h"
#include "proto/errors.h"

#include <time.h>

#define PAUSE_MIN_US          250000
#define PAUSE_MAX_US          5000000
#define PATIENCE_US           30000000 /* for a hindrance to pass, such as an election or a restart */
#define ADDRESSES_BYTES       4096

enum round_end {
    ROUND_WORKING,
    ROUND_HINDERED, /* by something that may pass */
    ROUND_FAILED,
    ROUND_DONE,
};

struct run {
    const struct node_job *job;
    struct node_progress progress;
    bool is_checked;   /* the job can be done */
    bool is_ordered;   /* drained.brokers has said what the job wants */
    bool has_written;  /* a change may have been made */
    bool awaits_start; /* the user was told to start the node */
    bool has_taken_vote;
    char addresses[ADDRESSES_BYTES]; /* of the brokers of the last round; empty: none has answered yet */
    char reason[LOG_LINE_MAX];       /* of ROUND_HINDERED and ROUND_FAILED */
    /* Of this round. */
    struct cluster_view view;
    struct arena *arena;
    int64_t now_us;
};

static enum round_end end_round(struct run *run, enum round_end end, const char *format, ...) PRINTF_LIKE(3, 4);
static enum round_end end_round(struct run *run, enum round_end end, const char *format, ...)
{
    STR_FORMAT_ARGUMENTS(run->reason, format);
    return end;
}

static enum round_end end_unanswered(struct run *run) { return end_round(run, ROUND_HINDERED, "%s", client_reason(run->view.client)); }

static enum round_end end_blocked(struct run *run, enum round_end end, const struct node_work *work)
{
    return end_round(run, end, "%lld replica(s) of broker %d cannot be copied: %.*s", (long long)work->blocked, run->job->id,
                     SLICE_ARG(work->obstacle));
}

/* ---- changes --------------------------------------------------------------------------------------------------------- */

/* A later round sees the change, or sends it again. */
static enum round_end end_with_answer(struct run *run, const char *what, enum kafka_error error)
{
    run->has_written = true;
    if (client_failure(run->view.client)) return end_unanswered(run);
    bool was_made_before = error == KAFKA_BROKER_ID_NOT_REGISTERED || error == KAFKA_VOTER_NOT_FOUND;
    if (error == KAFKA_NONE || was_made_before) return end_round(run, ROUND_HINDERED, "%s was accepted, but does not last", what);
    return end_round(run, kafka_error_is_retriable(error) ? ROUND_HINDERED : ROUND_FAILED, "%s was refused: %s (%s)", what,
                     client_reason(run->view.client), kafka_error_name(error));
}

/* The list is never written as a whole, so that commands about different brokers can run at once. */
static enum round_end change_drain_orders(struct run *run, enum config_operation operation, struct slice items)
{
    enum kafka_error error =
        admin_alter_cluster_setting(run->view.client, run->view.source, config_table[CONFIG_DRAINED_BROKERS].name, operation, items);
    return end_with_answer(run, "the change of drained.brokers", error);
}

static struct slice orders_of_job(const struct run *run)
{
    return drain_order_select(run->arena, run->view.drain_orders, run->job->id, true);
}

/* What the command line does not say stays as an earlier command has ordered it. */
static struct drain_order wanted_order(const struct run *run)
{
    const struct node_job *job = run->job;
    struct drain_order order = {.broker_id = job->id, .successor = NO_BROKER, .rate = DRAIN_RATE_DEFAULT};
    if (drain_order_empties(run->view.drain_orders, job->id)) (void)drain_order_find(run->view.drain_orders, job->id, &order);
    if (job->successor != NO_BROKER) order.successor = job->successor;
    if (job->throttle) order.rate = job->throttle;
    return order;
}

/* Appends the order, and then takes out the earlier ones, so that the broker has one all the time. */
static enum round_end give_order(struct run *run)
{
    struct drain_order order = wanted_order(run);
    struct slice wanted = drain_order_text(run->arena, &order), rest = orders_of_job(run), first = SLICE_NULL;
    run->is_ordered = slice_equal(rest, wanted);
    if (run->is_ordered) return ROUND_WORKING;
    if (str_split(&rest, ',', &first) && rest.n > 0) return change_drain_orders(run, CONFIG_SUBTRACT, first);
    return change_drain_orders(run, CONFIG_APPEND, wanted);
}

static enum round_end take_node_vote(struct run *run, const struct view_node *node)
{
    struct slice refusal = node_check_quorum(&run->view, node);
    if (refusal.n) return end_round(run, ROUND_HINDERED, "%.*s", SLICE_ARG(refusal));
    run->has_taken_vote = true;
    return end_with_answer(run, "the removal of the vote",
                           admin_remove_voter(run->view.client, run->view.source, node->id, node->voter_directory));
}

static enum round_end unregister_node(struct run *run)
{
    return end_with_answer(run, "the removal of the broker", admin_unregister_broker(run->view.client, run->view.source, run->job->id));
}

/* ---- the jobs -------------------------------------------------------------------------------------------------------- */

static void announce_work(struct run *run, const struct node_work *work)
{
    const struct node_job *job = run->job;
    struct node_progress *progress = &run->progress;
    progress->rate = job->action == NODE_REFILL ? job->throttle : wanted_order(run).rate;
    if (work->replicas == 0) return;
    struct slice bytes = table_bytes(run->arena, work->bytes), rate = table_bytes(run->arena, progress->rate);
    rate = progress->rate ? arena_printf(run->arena, "up to %.*s/s for each receiver", SLICE_ARG(rate)) : SLICE_LITERAL("full speed");
    node_progress_say(progress, "plan", "Broker %d: %lld replica(s) with %.*s to %s, at %.*s.", job->id, (long long)work->replicas,
                      SLICE_ARG(bytes), job->action == NODE_REFILL ? "refill" : "move away", SLICE_ARG(rate));
    if (work->diverted)
        node_progress_say(progress, "notice", "%lld of them go to other brokers, because broker %d or its rack has a replica already.",
                          (long long)work->diverted, job->successor);
    if (!job->is_dry_run && !job->is_json)
        node_progress_say(progress, "notice", "The cluster goes on if you press Ctrl-C; the same command resumes.");
}

/* The first round. */
static enum round_end check_node_job(struct run *run, const struct view_node *node, const struct node_work *work)
{
    const struct node_job *job = run->job;
    view_load_versions(&run->view);
    struct slice refusal = node_check_job(&run->view, job);
    if (refusal.n) return end_round(run, ROUND_FAILED, "%.*s", SLICE_ARG(refusal));
    if (work->blocked && job->action != NODE_REFILL) return end_blocked(run, ROUND_FAILED, work);
    if (work->rack_loss.n && !job->allows_fewer_racks && node && !node->is_drained)
        return end_round(run, ROUND_FAILED, "%.*s would be in fewer racks: add a broker in rack %.*s first, or give --allow-fewer-racks",
                         SLICE_ARG(work->rack_loss), SLICE_ARG(node->rack));
    bool empties = job->action == NODE_DRAIN || job->action == NODE_REMOVE;
    struct deleted_names deleted = {0};
    if (job->action != NODE_UNDRAIN) deleted = deleted_names_ask(run->view.client, job->id);
    if (deleted.all.n) node_progress_say(&run->progress, "notice", "Deleted topics " DELETED_TOPICS_STAY ": %.*s.", SLICE_ARG(deleted.all));
    if (empties && deleted.only_on_broker.n)
        node_progress_say(&run->progress, "notice", "These deleted topics cannot be undeleted without broker %d: %.*s.", job->id,
                          SLICE_ARG(deleted.only_on_broker));
    struct slice warning = node && job->action == NODE_REMOVE ? node_warn_of_vote(&run->view, node) : SLICE_NULL;
    if (warning.n) node_progress_say(&run->progress, "notice", "%.*s", SLICE_ARG(warning));
    announce_work(run, work);
    run->is_checked = true;
    if (!job->is_dry_run) return ROUND_WORKING;
    if (work->blocked) return end_blocked(run, ROUND_FAILED, work);
    node_progress_say(&run->progress, "done", "Nothing is in the way. This was a dry run: nothing was changed.");
    return ROUND_DONE;
}

static enum round_end finish_removal(struct run *run)
{
    int32_t voters = 0;
    for (size_t i = 0; i < run->view.node_count; i++) voters += run->view.nodes[i].is_voter;
    if (run->has_taken_vote)
        node_progress_say(&run->progress, "notice",
                          "The quorum has %d voter(s) now, and can lose %d. skiff quorum add gives a controller a vote.", voters,
                          (voters - 1) / 2);
    if (run->is_checked)
        node_progress_say(&run->progress, "notice",
                          "Disable the service of node %d. A removed broker exits with status 1, also at each start.", run->job->id);
    node_progress_say(&run->progress, "done", "Node %d %s.", run->job->id,
                      run->is_checked ? "is removed from the cluster" : "is not in the cluster, so there is nothing to remove");
    return ROUND_DONE;
}

static enum round_end advance_drain(struct run *run, const struct view_node *node, const struct node_work *work)
{
    bool needs_order = node->is_broker || node->replicas > 0;
    if (needs_order && !run->is_ordered) return give_order(run);
    if (needs_order && !node->is_drained) return end_round(run, ROUND_HINDERED, "the drain of broker %d was undone meanwhile", node->id);
    if (work->replicas > 0) {
        node_progress_print(&run->progress, run->arena);
        return work->blocked == work->replicas ? end_blocked(run, ROUND_HINDERED, work) : ROUND_WORKING;
    }
    if (run->job->action == NODE_DRAIN) {
        node_progress_say(&run->progress, "done", "Node %d is drained: it has no replicas, and gets none.", node->id);
        return ROUND_DONE;
    }
    /* The vote goes first: a broker that is unregistered ends, and the quorum may need this one to commit the change. */
    if (node->is_voter) return take_node_vote(run, node);
    return node->is_broker ? unregister_node(run) : change_drain_orders(run, CONFIG_SUBTRACT, orders_of_job(run));
}

static enum round_end advance_undrain(struct run *run)
{
    struct slice orders = orders_of_job(run);
    if (orders.n) return change_drain_orders(run, CONFIG_SUBTRACT, orders);
    node_progress_say(&run->progress, "done", "Node %d %s.", run->job->id, run->has_written ? "is no longer drained" : "was not drained");
    return ROUND_DONE;
}

/* A broker that has lost its logs copies them without any order. The order only throttles that. */
static enum round_end advance_refill(struct run *run, const struct view_node *node, const struct node_work *work)
{
    if (run->job->throttle && !run->is_ordered && work->replicas > work->blocked) return give_order(run);
    if (!node->is_up || (node->is_broker && node->bytes == VIEW_UNKNOWN)) {
        if (!run->awaits_start)
            node_progress_say(&run->progress, "notice", "Waiting for node %d: start it with node.id=%d and empty log.dirs.", node->id,
                              node->id);
        run->awaits_start = true;
        run->progress.has_begun = false; /* the wait says nothing about the speed */
        return ROUND_WORKING;
    }
    if (work->replicas > work->blocked) {
        node_progress_print(&run->progress, run->arena);
        return ROUND_WORKING;
    }
    if (work->blocked) return end_blocked(run, ROUND_FAILED, work);
    if (node->is_broker && !view_is_in_sync_by_own_account(&run->view, node->id)) return ROUND_WORKING;
    if (node->is_voter && !node->is_voting)
        return end_round(run, ROUND_HINDERED, "node %d has its replicas, but not its vote: see skiff quorum status", node->id);
    node_progress_say(&run->progress, "done", "Node %d is complete: its %lld replica(s) are in sync.", node->id, (long long)node->replicas);
    return ROUND_DONE;
}

/* The view lacks the topics that the user may not describe, so a broker that still has their only replicas would look empty. */
static enum round_end check_all_replicas_visible(struct run *run, const struct view_node *node)
{
    if (run->is_checked || run->job->action == NODE_UNDRAIN || (node && node->is_controller && !node->is_broker)) return ROUND_WORKING;
    enum kafka_error error = list_gaps_check_rights(run->view.client, run->view.source, ACL_TOPIC);
    if (error != KAFKA_TOPIC_AUTHORIZATION_FAILED) return error ? end_unanswered(run) : ROUND_WORKING;
    return end_round(run, ROUND_FAILED, "cannot tell which replicas node %d has: %s", run->job->id, client_reason(run->view.client));
}

static enum round_end advance_job(struct run *run)
{
    const struct node_job *job = run->job;
    const struct view_node *node = view_node(&run->view, job->id);
    struct node_work work = {0};
    if (run->view.is_denied) return end_round(run, ROUND_FAILED, VIEW_DENIED_TEXT);
    if (run->view.active_controller == VIEW_UNKNOWN) return end_round(run, ROUND_HINDERED, "no active controller answers");
    enum round_end end = check_all_replicas_visible(run, node);
    if (end != ROUND_WORKING) return end;
    if (job->action == NODE_REFILL) work = node_refill_work(&run->view, job->id);
    if (job->action == NODE_DRAIN || job->action == NODE_REMOVE) {
        if (!view_load_min_isr(&run->view)) return end_unanswered(run);
        work = node_drain_work(&run->view, job);
    }
    node_progress_measure(&run->progress, &work, run->now_us);
    if (!node && job->action == NODE_REMOVE) return finish_removal(run);
    if (!run->is_checked) return check_node_job(run, node, &work);
    if (job->action == NODE_UNDRAIN) return advance_undrain(run);
    if (!node) return end_round(run, ROUND_FAILED, "node %d was removed meanwhile", job->id);
    return job->action == NODE_REFILL ? advance_refill(run, node, &work) : advance_drain(run, node, &work);
}

/* ---- rounds ---------------------------------------------------------------------------------------------------------- */

/* The broker on the command line may be the one that is removed. */
static void remember_addresses(struct run *run)
{
    size_t used = 0;
    for (size_t i = 0; i < run->view.node_count; i++) {
        const struct view_node *node = &run->view.nodes[i];
        if (node->bytes == VIEW_UNKNOWN) continue;
        struct slice address = arena_printf(run->arena, "%s,", client_address_text(run->arena, node->host, node->port));
        if (used + address.n >= sizeof run->addresses) break;
        memcpy(run->addresses + used, address.p, address.n + 1);
        used += address.n;
    }
}

static enum round_end run_round(struct run *run)
{
    struct refusal why;
    struct client *client = run->addresses[0] ? client_create(run->addresses, NODE_QUESTION_TIMEOUT_MS, &why) : NULL;
    if (!client) client = client_create(run->job->bootstrap, NODE_QUESTION_TIMEOUT_MS, &why);
    if (!client) return end_round(run, run->addresses[0] ? ROUND_HINDERED : ROUND_FAILED, "%.*s", SLICE_ARG(why.message));
    run->arena = client_arena(client);
    bool is_loaded = view_load(&run->view, client);
    if (is_loaded) remember_addresses(run);
    enum round_end end = is_loaded ? advance_job(run) : end_round(run, ROUND_HINDERED, "%s", client_reason(client));
    client_destroy(client);
    return end;
}

/* The pause is longer where a round takes the brokers longer. */
static void pause_after_round(int64_t round_us)
{
    int64_t pause_us = min_i64(PAUSE_MIN_US + 2 * round_us, PAUSE_MAX_US);
    (void)nanosleep(&(struct timespec){.tv_sec = pause_us / 1000000, .tv_nsec = pause_us % 1000000 * 1000}, NULL);
}

int node_job_run(const struct cli_command *command, const struct node_job *job)
{
    struct run run = {.job = job, .progress = {.job = job}};
    int64_t began_us = units_clock_us(CLOCK_MONOTONIC), unhindered_us = began_us;
    for (;;) {
        run.now_us = units_clock_us(CLOCK_MONOTONIC);
        enum round_end end = run_round(&run);
        int64_t now_us = units_clock_us(CLOCK_MONOTONIC);
        bool is_late = job->timeout_s && now_us - began_us >= job->timeout_s * 1000000;
        if (end == ROUND_DONE) return CLI_OK;
        if (end == ROUND_WORKING) unhindered_us = now_us;
        if (end == ROUND_FAILED || now_us - unhindered_us >= PATIENCE_US) break;
        if (is_late) {
            run.is_ordered |= job->action == NODE_REFILL && run.is_checked; /* the node copies without an order */
            (void)end_round(&run, ROUND_FAILED, "not done after %lld s (--timeout)", (long long)job->timeout_s);
            break;
        }
        pause_after_round(now_us - run.now_us);
    }
    if (job->is_json) node_progress_say(&run.progress, "failed", "%s", run.reason);
    bool is_begun = run.has_written || run.is_ordered;
    return cli_failed(command, "%s\n%s", run.reason, is_begun ? "What was begun stays; the same command resumes." : "Nothing was changed.");
}
