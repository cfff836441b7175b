/* The steps that a run takes. In many a drill comes before the step has ended. See sites.h. */
#include "common/array.h"
#include "common/checked.h"
#include "controller/control/reassign_control.h"
#include "tests/sim/features/link/sites.h"

static const char *const LASTING_TOPICS[] = {TOPIC_IN, TOPIC_KEYED, TOPIC_OUT, TOPIC_SLOW, TOPIC_EVENTS, TOPIC_PURGED, TOPIC_LEDGER};
#define ALWAYS_WHOLE    "--topic keyed --topic out --topic slow --topic ledger --topic events"
#define ALL_BUT_SCRATCH ALWAYS_WHOLE " --topic in --topic site-*"

/* ---- parts of steps ---- */

static void let_clients_write(struct sites *s, int64_t least_ms, int64_t most_ms)
{
    s->is_writing = true;
    sites_pass(s, prng_range(&s->prng, least_ms, most_ms));
}

static void stop_writing(struct sites *s)
{
    s->is_writing = false;
    SITES_AWAIT(s, "N-STUCK", sites_are_clients_idle(s));
}

static void drill_by_chance(struct sites *s)
{
    if (!prng_chance(&s->prng, 1, 3) || !seed_allows(s->run, "drill", NULL)) return;
    s->counts.interrupted_steps++;
    sites_drill(s);
}

/* No partition may need a person, unless the source has changed its history. A link that was behind for long may have missed tombstones. */
static bool resync_if_needed(struct sites *s)
{
    for (size_t t = 0; !s->has_two_histories && t < ARRAY_COUNT(LASTING_TOPICS); t++)
        for (int32_t i = 0; i < 2; i++) {
            Skiff__LinkedPartition state = site_link_state(s->standby, LASTING_TOPICS[t], i);
            if (state.state == LINK_STUCK)
                sites_fail(s, "N-STUCK", "%s-%d has fault %u without a cause", LASTING_TOPICS[t], i, state.fault);
        }
    if (s->has_two_histories) return sites_command(s, "resync link " ALL_BUT_SCRATCH);
    /* A former source has compacted the ledger by mistake. */
    if (s->start_count > 1 && !sites_command(s, "resync link --topic ledger")) return false;
    return !site_link_state(s->standby, TOPIC_KEYED, 0).unsure_end || sites_command(s, "resync link --topic keyed");
}

static bool have_offsets_come(struct sites *s, const char *group)
{
    int64_t theirs = sites_group_offset(s, s->active, group);
    return theirs < 0 || sites_group_offset(s, s->standby, group) == theirs;
}

/* `verify` rightly objects if records were deleted here that the present source still has. TOPIC_PURGED has followed such purges. */
static bool is_copy_verified(struct sites *s)
{
    if (sites_command(s, "verify link --topic in " ALWAYS_WHOLE)) return true;
    return s->standby->deleted_input > 0 && strstr(s->complaint, "in-0: it lacks the source's oldest offsets") &&
           sites_command(s, "verify link " ALWAYS_WHOLE);
}

void sites_settle(struct sites *s)
{
    sites_calm(s);
    stop_writing(s);
    SITES_AWAIT(s, "N-STUCK",
                resync_if_needed(s) && sites_are_level(s) && !site_link_state(s->standby, TOPIC_KEYED, 0).unsure_end &&
                    (!s->has_two_histories || is_copy_verified(s)));
    s->has_two_histories = false;
    sites_check_copy(s);
    SITES_AWAIT(s, "X-COPY", is_copy_verified(s));
    SITES_AWAIT(s, "N-STUCK", have_offsets_come(s, PIPELINE) && have_offsets_come(s, READER));
}

static void delete_site_topic(struct site *site, const char *name)
{
    struct slice wanted = slice_str(name);
    (void)site_request(site, site_leader(site, TOPIC_SLOW, 0), API_DELETE_TOPICS, 5,
                       &(struct delete_topics_request){.topic_names = &wanted, .topic_names_count = 1, .timeout_ms = 1000});
}

static void delete_first_input(struct sites *s)
{
    struct delete_records_request_topics topic = {
        .name = SLICE_LITERAL(TOPIC_IN), .partitions = &(struct delete_records_request_partitions){.offset = -1}, .partitions_count = 1};
    struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    const struct delete_records_response *response = NULL;
    SITES_AWAIT(s, "N-STUCK",
                (response = site_request(s->active, site_leader(s->active, TOPIC_IN, 0), API_DELETE_RECORDS, 2, &request)) &&
                    !response->topics->partitions->error_code);
    s->active->deleted_input = response->topics->partitions->low_watermark;
    memset(s->acked[0], 0, sizeof s->acked[0]);
}

static void await_more_input(struct sites *s)
{
    int64_t wanted = s->acked_count + 2L * (SITE_INPUTS + 1);
    s->is_writing = true;
    SITES_AWAIT(s, "N-STUCK", s->acked_count >= wanted);
}

/* The clients go to the standby, and the other cluster follows it. */
static void turn_link_around(struct sites *s, const char *words)
{
    struct site *old = s->active;
    struct site_records *records = sites_read(s, old, TOPIC_IN, 0);
    s->clients_site = s->standby;
    sites_start_clients(s);
    s->injects = s->is_writing = true;
    sites_insist(s, words, "has no link");
    s->active = s->standby;
    s->standby = old;
    s->is_living = true;
    /* A restored source's epochs have gone back, so its copy has stamped higher ones on its batches. They now look like another history. */
    s->has_two_histories = old->was_restored;
    sites_correct_ledger(s, old);
    let_clients_write(s, 0, 3000);
    sites_settle(s);
    sites_check_kept(s, records);
    mem_free(records);
}

/* ---- steps ---- */

/* Offsets must come while the source lives its life, with a transaction open at all times. */
static void live_for_a_while(struct sites *s)
{
    struct site_records *ledger = sites_read(s, s->standby, TOPIC_LEDGER, 0);
    const char *policy = image_configs_get(&site_topic(s->standby, TOPIC_LEDGER)->configs, "cleanup.policy");
    bool is_guarded = policy && strcmp(policy, "delete") == 0;
    s->compacts_ledger = s->injects = true;
    let_clients_write(s, 3000, 10000);
    sites_calm(s);
    await_more_input(s);
    int64_t wanted = sites_group_offset(s, s->active, PIPELINE);
    SITES_AWAIT(s, "N-STUCK", sites_group_offset(s, s->standby, PIPELINE) >= wanted);
    sites_check_offsets(s);
    s->compacts_ledger = false;
    sites_settle(s);
    if (is_guarded) sites_check_unchanged(s, TOPIC_LEDGER, ledger);
    mem_free(ledger);
}

/* After a long pause the offsets have passed the paused topics. */
static void pause_for_a_while(struct sites *s)
{
    bool is_whole = prng_chance(&s->prng, 1, 3);
    let_clients_write(s, 0, 3000);
    sites_insist(s, is_whole ? "pause link" : "pause link --topic keyed --topic o*", NULL);
    let_clients_write(s, 1000, is_whole ? 12000 : 25000);
    sites_check_offsets(s);
    drill_by_chance(s);
    sites_insist(s, "resume link", NULL);
    sites_settle(s);
}

static void make_mistakes(struct sites *s)
{
    struct sim_node *node = s->standby->nodes[prng_below(&s->prng, SITE_NODES)].host.node;
    if (sites_command(s, "delete link")) sites_fail(s, "X-KEEP", "a link that copies was deleted");
    let_clients_write(s, 0, 6000);
    delete_site_topic(s->standby, prng_chance(&s->prng, 1, 2) ? TOPIC_KEYED : TOPIC_OUT);
    if (s->standby->fixture) {
        sim_node_crash(node, SIM_CRASH_PROCESS);
        sim_disk_wipe(node);
    }
    let_clients_write(s, 0, 2000);
    drill_by_chance(s);
    sites_calm(s);
    let_clients_write(s, 3000, 4000);
    sites_settle(s);
}

static void run_drill(struct sites *s)
{
    s->injects = true;
    let_clients_write(s, 1000, 8000);
    sites_drill(s);
    let_clients_write(s, 0, 2000);
    drill_by_chance(s);
    sites_settle(s);
}

/* A source that is made read-only still takes deletions and new topics, so its life rests meanwhile. */
static void promote_under_load(struct sites *s)
{
    s->injects = true;
    let_clients_write(s, 0, 4000);
    s->is_living = false;
    if (prng_chance(&s->prng, 1, 3)) sites_settle(s);
    sites_pass(s, 3000);
    sites_promote(s);
    sites_check_acked(s, false);
    turn_link_around(s, "reverse link");
}

static void lose_active_site(struct sites *s)
{
    s->injects = true;
    let_clients_write(s, 1000, 8000);
    s->lost = s->active;
    site_crash(s->active, SIM_CRASH_POWER);
    sim_node_crash(s->clients.node, SIM_CRASH_PROCESS);
    sites_fail_over(s);
    sites_check_acked(s, true);
    for (int32_t i = 0; i < SITE_INPUTS; i++)
        for (int64_t offset = site_link_state(s->standby, TOPIC_IN, i).offset; offset < SITE_OFFSETS_MAX; offset++) s->acked[i][offset] = 0;
    s->lost = NULL;
    s->is_living = false;
    sites_calm(s);
    sites_check_failover(s);
    turn_link_around(s, "reverse link --set-aside");
}

/* `harm` comes while the link is down, and the source takes other records before it is back. Returns what the copy had of in-0. */
static struct site_records *harm_source(struct sites *s, void (*harm)(struct sites *s))
{
    let_clients_write(s, 1000, 2000);
    sites_settle(s);
    struct site_records *before = sites_read(s, s->standby, TOPIC_IN, 0);
    sites_separate(s);
    SITE_EACH(node, s->active) sim_net_cut(s->sim, node->host.node, NULL); /* or a waiting fetch would get some of the next records */
    harm(s);
    memset(s->acked, 0, sizeof s->acked);
    s->disaster_count++;
    sites_start_clients(s);
    let_clients_write(s, 0, 4000);
    SITES_AWAIT(s, "N-STUCK", s->last_commit > 0);
    sites_heal(s);
    let_clients_write(s, 3000, 5000);
    sites_check_unchanged(s, TOPIC_IN, before);
    return before;
}

static void survive_disaster(struct sites *s, void (*harm)(struct sites *s))
{
    struct site_records *before = harm_source(s, harm);
    if (site_replica(site_leader(s->standby, TOPIC_IN, 0), TOPIC_IN, 0).log_end > before->end)
        sites_fail(s, "X-KEEP", "the copy has grown, though the source has another history");
    s->has_two_histories = s->injects = true;
    (void)sites_command(s, "resync link");
    let_clients_write(s, 0, prng_chance(&s->prng, 1, 2) ? 50 : 3000);
    drill_by_chance(s);
    sites_settle(s);
    sites_check_kept(s, before);
    mem_free(before);
}

static void restart_active_site(struct sites *s, void (*change_disk)(struct sim_node *node))
{
    site_crash(s->active, SIM_CRASH_PROCESS);
    SITE_EACH(node, s->active) change_disk(node->host.node);
    SITE_EACH(node, s->active) sim_node_start(node->host.node);
}

static void put_old_disks_back(struct sites *s) { restart_active_site(s, sim_disk_put_back); }

static void restore_source(struct sites *s)
{
    restart_active_site(s, sim_disk_keep_copy);
    await_more_input(s);
    s->active->was_restored = true;
    survive_disaster(s, put_old_disks_back);
}

static void recreate_input(struct sites *s)
{
    SITES_AWAIT(s, "N-STUCK", (delete_site_topic(s->active, TOPIC_IN), !site_topic(s->active, TOPIC_IN)));
    sites_create_topic(s, TOPIC_IN);
    s->active->deleted_input = s->standby->deleted_input = 0;
}

static void replace_source_topic(struct sites *s) { survive_disaster(s, recreate_input); }

static void overtake_link(struct sites *s)
{
    await_more_input(s);
    delete_first_input(s);
}

/* The copy keeps its records, and goes on after a gap. */
static void overtake_by_retention(struct sites *s)
{
    struct site_records *before = harm_source(s, overtake_link);
    sites_settle(s);
    sites_check_unchanged(s, TOPIC_IN, before);
    mem_free(before);
}

static bool is_file_of_output(void *, const char *path) { return strstr(path, "/" TOPIC_OUT "-0") != NULL; }

static bool elect_output_uncleanly(struct sites *s)
{
    struct elect_leaders_request_topic_partitions named = {SLICE_LITERAL(TOPIC_OUT), &(int32_t){0}, 1};
    struct elect_leaders_request request = {
        .election_type = ELECTION_UNCLEAN, .topic_partitions = &named, .topic_partitions_count = 1, .timeout_ms = 1000};
    int64_t end = 0;
    (void)site_request(s->standby, s->standby->nodes, API_ELECT_LEADERS, 2, &request);
    return site_try_offset(s->standby, TOPIC_OUT, 0, LIST_OFFSETS_LATEST, &end);
}

/* One replica misses some output, and the other two lose all of it. The source is down, so the link cannot copy it again. */
void sites_shorten_copy(struct sites *s)
{
    struct sim_node *behind = s->standby->nodes[prng_below(&s->prng, SITE_NODES)].host.node;
    seed_tell(s->run, "a shortened copy at %lld ms", (long long)sim_now_us(s->sim) / SIM_MS);
    sim_node_crash(behind, SIM_CRASH_PROCESS);
    let_clients_write(s, 4000, 16000);
    s->lost = s->active;
    site_crash(s->active, SIM_CRASH_PROCESS);
    site_crash(s->standby, SIM_CRASH_PROCESS);
    SITE_EACH(node, s->standby) if (node->host.node != behind) sim_disk_remove_files(node->host.node, is_file_of_output, NULL);
    sites_calm(s);
    sites_pass(s, prng_range(&s->prng, 0, 2000));
    SITES_AWAIT(s, "N-STUCK", elect_output_uncleanly(s));
    bool fails_over = prng_chance(&s->prng, 2, 3);
    if (fails_over) sites_fail_over(s);
    s->lost = NULL;
    sites_calm(s);
    if (fails_over) {
        sites_check_failover(s);
        sites_insist(s, "follow link", NULL);
    }
    sites_settle(s);
}

/* ---- the run ---- */

void sites_begin(struct sites *s)
{
    char brokers[160], words[256];
    s->clients_site = s->active;
    sites_calm(s);
    for (size_t i = 0; i < ARRAY_COUNT(LASTING_TOPICS); i++) sites_create_topic(s, LASTING_TOPICS[i]);
    sites_start_clients(s);
    sites_begin_faults(s);
    s->is_living = true;
    await_more_input(s);
    let_clients_write(s, 0, 3000);
    if (prng_chance(&s->prng, 1, 2)) delete_first_input(s);
    s->injects = true;
    site_list_brokers(s->active, 0, brokers);
    (void)snprintf(words, sizeof words, "create link --source %s --topic * --config min.insync.replicas=2", brokers);
    sites_insist(s, words, "exists already");
    let_clients_write(s, 0, 8000);
    drill_by_chance(s);
    sites_settle(s);
}

void sites_take_steps(struct sites *s, int64_t count, bool may_turn)
{
    static const struct {
        const char *name;
        void (*take)(struct sites *s);
    } steps[] = {{"ordinary lives", live_for_a_while},
                 {"planned drills", run_drill},
                 {"pauses", pause_for_a_while},
                 {"mistakes", make_mistakes},
                 {"restored sources", restore_source},
                 {"replaced topics", replace_source_topic},
                 {"overtaken links", overtake_by_retention},
                 {"promotions", promote_under_load},
                 {"failovers", lose_active_site}};
    const size_t turning = 2, kinds = ARRAY_COUNT(steps) - (may_turn ? 0 : turning);
    uint64_t counts[ARRAY_COUNT(steps)] = {0};
    for (; count > 0; count--) {
        if (!seed_allows(s->run, "step", &s->prng)) continue;
        size_t step = prng_below(&s->prng, kinds + (may_turn ? turning : 0));
        if (step >= kinds) step -= turning;
        seed_tell(s->run, "%s at %lld ms", steps[step].name, (long long)sim_now_us(s->sim) / SIM_MS);
        steps[step].take(s);
        counts[step]++;
    }
    for (size_t i = 0; may_turn && i < kinds; i++) seed_count(s->run, steps[i].name, counts[i], i < kinds - turning ? 50 : 25);
}

void sites_report(const struct sites *s, uint64_t seeds_min)
{
    seed_count(s->run, "faults of a link's sites", s->counts.faults, seeds_min);
    seed_count(s->run, "drills", s->counts.drills, 2 * seeds_min);
    seed_count(s->run, "drills within a step", s->counts.interrupted_steps, 2 * seeds_min);
    seed_count(s->run, "exact failovers", s->counts.exact_failovers, 6 * seeds_min);
    seed_count(s->run, "dry runs that were compared", s->counts.dry_runs, 6 * seeds_min);
    seed_count(s->run, "promotions without a loss", s->counts.whole_promotions, 3 * seeds_min);
    seed_count(s->run, "promotions with an accepted loss", s->counts.accepted_losses, 0);
}
