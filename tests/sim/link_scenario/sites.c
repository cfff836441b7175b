/* The course of a run. */
#include "tests/sim/link_scenario/sites.h"

#include "common/array.h"
#include "common/mem.h"

#include <stdio.h>

#define SITE_SETTINGS                                                                                                                      \
    "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\nlog.cleaner.backoff.ms=300\nlog.cleaner.dedupe.buffer.size="  \
    "1100000\n"                                                                                                                            \
    "broker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\nreplica.fetch.backoff.ms=100\nreplica.lag.time.max.ms=4000\n"       \
    "replica.socket.timeout.ms=4000\nlog.dir.reserved.bytes=0\nauto.leader.rebalance.enable=true\ntransaction.hanging.grace.ms=2000"
#define TRIES_UNDER_FAULTS 3

/* ---- parts of steps ---- */

static void let_clients_write(struct sites *s, int64_t least_ms, int64_t most_ms)
{
    s->is_writing = true;
    sim_run_for(s->sim, prng_range(&s->prng, least_ms, most_ms) * SIM_MS);
}

static void calm_sites(struct sites *s)
{
    s->injects = false;
    sites_heal(s);
    SITES_AWAIT(s, "N-STUCK", fixture_is_active(s->standby) && (s->lost || fixture_is_active(s->active)));
}

static void stop_writing(struct sites *s)
{
    s->is_writing = false;
    SITES_AWAIT(s, "N-STUCK", sites_are_clients_idle(s));
}

/* A link that was behind for long may have missed tombstones. Nothing else may get stuck without a disaster. */
static bool resync_if_stuck(struct sites *s, bool is_disaster)
{
    bool is_stuck = is_disaster;
    for (enum site_log log = 0; site_image(s->standby) && log < SITE_LOGS; log++) {
        Skiff__LinkedPartition state = sites_link_state(s, log);
        if (state.state != LINK_STUCK) continue;
        if (!is_disaster && (log != LOG_KEYED || state.fault != LINK_MISSED_TOMBSTONES))
            sites_fail(s, "N-STUCK", "log %d has fault %u without a cause", log, state.fault);
        is_stuck = true;
    }
    return !is_stuck || sites_command(s, "resync link");
}

/* `done` is in the complaint of a command whose earlier run has had its effect; it may be NULL. */
static void insist_on(struct sites *s, const char *words, const char *done)
{
    for (int i = 0; s->injects && i < TRIES_UNDER_FAULTS; i++) {
        if (sites_command(s, words)) return;
        sim_run_for(s->sim, SIM_SECOND);
    }
    calm_sites(s);
    SITES_AWAIT(s, "N-STUCK", sites_command(s, words) || (done && strstr(s->complaint, done)) || (resync_if_stuck(s, false), false));
}

static void settle_sites(struct sites *s, bool is_disaster)
{
    calm_sites(s);
    stop_writing(s);
    SITES_AWAIT(s, "N-STUCK", resync_if_stuck(s, is_disaster) && sites_are_level(s) && (!is_disaster || sites_command(s, "verify link")));
    sites_check_copy(s);
    SITES_AWAIT(s, "X-COPY", sites_command(s, "verify link"));
    SITES_AWAIT(s, "N-STUCK", site_group_offset(s, s->active) < 0 || site_group_offset(s, s->standby) == site_group_offset(s, s->active));
}

static void create_site_topic(struct sites *s, enum site_log log)
{
    struct create_topics_request_configs configs[] = {{SLICE_LITERAL("min.insync.replicas"), SLICE_LITERAL("2")},
                                                      {SLICE_LITERAL("cleanup.policy"), SLICE_LITERAL("compact")},
                                                      {SLICE_LITERAL("segment.ms"), SLICE_LITERAL("1000")},
                                                      {SLICE_LITERAL("delete.retention.ms"), SLICE_LITERAL("4000")},
                                                      {SLICE_LITERAL("min.cleanable.dirty.ratio"), SLICE_LITERAL("0.01")}};
    struct create_topics_request_topics topic = {.name = slice_str(site_topic(log)),
                                                 .num_partitions = log == LOG_KEYED ? 1 : 2,
                                                 .replication_factor = SITE_NODES,
                                                 .configs = configs,
                                                 .configs_count = log == LOG_KEYED ? ARRAY_COUNT(configs) : 1};
    struct create_topics_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    SITES_AWAIT(s, "N-STUCK",
                site_request(s->active, s->active->nodes, API_CREATE_TOPICS, 5, &request) && site_leader(s->active, site_topic(log), 0));
}

static void delete_first_input(struct sites *s)
{
    struct delete_records_request_topics topic = {
        .name = SLICE_LITERAL("in"), .partitions = &(struct delete_records_request_partitions){.offset = -1}, .partitions_count = 1};
    struct delete_records_request request = {.topics = &topic, .topics_count = 1, .timeout_ms = 1000};
    const struct delete_records_response *response = NULL;
    SITES_AWAIT(s, "N-STUCK",
                (response = site_request(s->active, site_leader(s->active, "in", 0), API_DELETE_RECORDS, 2, &request)) &&
                    !response->topics->partitions->error_code);
    memset(s->acked[LOG_IN_0], 0, sizeof s->acked[LOG_IN_0]);
}

/* The clients go to the standby, and the other cluster follows it. */
static void turn_link_around(struct sites *s, const char *words)
{
    struct fixture *old = s->active;
    struct site_records *records = site_read(s, old, NULL, LOG_IN_0);
    s->clients_site = s->standby;
    sites_start_clients(s);
    s->injects = s->is_writing = true;
    insist_on(s, words, "has no link");
    s->active = s->standby;
    s->standby = old;
    let_clients_write(s, 0, 3000);
    settle_sites(s, false);
    sites_check_kept(s, records);
    mem_free(records);
}

/* ---- steps: each begins and ends without faults ---- */

static void copy_under_faults(struct sites *s)
{
    s->injects = true;
    let_clients_write(s, 3000, 12000);
    settle_sites(s, false);
}

static void pause_for_a_while(struct sites *s)
{
    bool is_whole = prng_chance(&s->prng, 1, 2);
    let_clients_write(s, 0, 3000);
    insist_on(s, is_whole ? "pause link" : "pause link --topic keyed --topic o*", NULL);
    let_clients_write(s, 1000, 12000);
    sites_check_offsets(s);
    insist_on(s, "resume link", NULL);
    settle_sites(s, false);
}

static void make_mistakes(struct sites *s)
{
    struct sim_node *node = s->standby->nodes[prng_below(&s->prng, SITE_NODES)].host.node;
    struct delete_topics_request request = {.topic_names = &SLICE_LITERAL("keyed"), .topic_names_count = 1, .timeout_ms = 1000};
    if (sites_command(s, "delete link")) sites_fail(s, "X-KEEP", "a link that copies was deleted");
    s->is_writing = true;
    (void)site_request(s->standby, s->standby->nodes, API_DELETE_TOPICS, 5, &request);
    sim_node_crash(node, SIM_CRASH_PROCESS);
    sim_disk_wipe(node);
    let_clients_write(s, 0, 2000);
    calm_sites(s);
    let_clients_write(s, 3000, 4000);
    settle_sites(s, false);
}

static void promote_under_load(struct sites *s)
{
    s->injects = true;
    let_clients_write(s, 0, 4000);
    insist_on(s, "promote link", NULL);
    calm_sites(s);
    let_clients_write(s, 500, 1000);
    sites_check_acked(s, false);
    sites_check_offsets(s);
    int64_t theirs = site_group_offset(s, s->active), ours = site_group_offset(s, s->standby);
    if (theirs >= 0 && ours != theirs) sites_fail(s, "X-PROMOTE", "the group is at %lld, not %lld", (long long)ours, (long long)theirs);
    turn_link_around(s, "reverse link");
}

static void lose_active_site(struct sites *s)
{
    s->injects = true;
    let_clients_write(s, 1000, 6000);
    s->lost = s->active;
    site_crash(s->active, SIM_CRASH_POWER);
    sim_node_crash(s->clients.node, SIM_CRASH_PROCESS);
    insist_on(s, "failover link", NULL);
    calm_sites(s);
    sites_check_acked(s, true);
    sites_check_offsets(s);
    s->lost = NULL;
    calm_sites(s);
    turn_link_around(s, "reverse link --set-aside");
}

/* `harm` comes while the link is down, and the source takes other records before it is back. */
static void survive_disaster(struct sites *s, void (*harm)(struct sites *s))
{
    let_clients_write(s, 1000, 2000);
    settle_sites(s, false);
    struct site_records *before = site_read(s, s->standby, NULL, LOG_IN_0);
    sites_separate(s);
    sim_net_cut(s->sim, NULL, NULL); /* or a waiting fetch would get some of the next records */
    harm(s);
    memset(s->acked, 0, sizeof s->acked);
    s->disaster_count++;
    s->last_commit = 0;
    sites_start_clients(s);
    let_clients_write(s, 0, 4000);
    SITES_AWAIT(s, "N-STUCK", s->last_commit > 0);
    sites_heal(s);
    let_clients_write(s, 3000, 5000);
    struct site_records *after = site_read(s, s->standby, NULL, LOG_IN_0);
    if (memcmp(before->batches, after->batches, sizeof before->batches) != 0)
        sites_fail(s, "X-KEEP", "the copy has changed, though the source has another history");
    s->injects = true;
    (void)sites_command(s, "resync link");
    let_clients_write(s, 0, 3000);
    settle_sites(s, true);
    sites_check_kept(s, before);
    mem_free(before);
    mem_free(after);
}

static void restart_active_site(struct sites *s, void (*change_disk)(struct sim_node *node))
{
    site_crash(s->active, SIM_CRASH_PROCESS);
    for (int i = 0; i < SITE_NODES; i++) change_disk(s->active->nodes[i].host.node);
    for (int i = 0; i < SITE_NODES; i++) sim_node_start(s->active->nodes[i].host.node);
}

static void put_old_disks_back(struct sites *s) { restart_active_site(s, sim_disk_put_back); }

static void await_more_input(struct sites *s)
{
    int64_t wanted = s->acked_count + 2L * LOG_OUT_0;
    s->is_writing = true;
    SITES_AWAIT(s, "N-STUCK", s->acked_count >= wanted);
}

static void restore_source(struct sites *s)
{
    restart_active_site(s, sim_disk_keep_copy);
    await_more_input(s);
    survive_disaster(s, put_old_disks_back);
}

static void recreate_input(struct sites *s)
{
    struct delete_topics_request request = {.topic_names = &SLICE_LITERAL("in"), .topic_names_count = 1, .timeout_ms = 1000};
    SITES_AWAIT(s, "N-STUCK",
                site_request(s->active, s->active->nodes, API_DELETE_TOPICS, 5, &request) && !site_leader(s->active, "in", 0));
    create_site_topic(s, LOG_IN_0);
}

static void overtake_link(struct sites *s)
{
    await_more_input(s);
    delete_first_input(s);
}

static void replace_source_topic(struct sites *s) { survive_disaster(s, recreate_input); }
static void overtake_by_retention(struct sites *s) { survive_disaster(s, overtake_link); }

/* ---- the run ---- */

static struct fixture *add_site(struct sites *s, const char *name)
{
    static const char *const variants[] = {"", "num.shards=2", "log.flush.direct.min.bytes=1\nreplica.fetch.max.bytes=300",
                                           "max.incremental.fetch.session.cache.slots=2"};
    struct fixture *f = fixture_add_nodes(s->sim, name, SITE_SETTINGS, SITE_NODES);
    for (int i = 0; i < SITE_NODES; i++) f->nodes[i].own_settings = variants[prng_below(&s->prng, ARRAY_COUNT(variants))];
    return f;
}

static void begin_sites(struct sites *s)
{
    s->clients_site = s->active = add_site(s, "east");
    s->standby = add_site(s, "west");
    host_add(&s->clients, s->sim, "clients", (struct host_program){0});
    host_add(&s->console, s->sim, "operator", (struct host_program){0});
    calm_sites(s);
    for (enum site_log log = LOG_IN_1; log <= LOG_OUT_0; log++) create_site_topic(s, log);
    sites_start_clients(s);
    sites_begin_faults(s);
    await_more_input(s);
    let_clients_write(s, 0, 3000);
    if (prng_chance(&s->prng, 1, 2)) delete_first_input(s);
    s->injects = true;
    insist_on(s, "create link --source east0:9092,east1:9092 --topic * --config min.insync.replicas=2", "exists already");
    copy_under_faults(s);
}

void sites_run(struct seed_run *run)
{
    static const struct {
        const char *name;
        void (*take)(struct sites *s);
    } steps[] = {{"promotions", promote_under_load},
                 {"failovers", lose_active_site},
                 {"pauses", pause_for_a_while},
                 {"mistakes", make_mistakes},
                 {"restored sources", restore_source},
                 {"replaced topics", replace_source_topic},
                 {"overtaken links", overtake_by_retention}};
    uint64_t counts[ARRAY_COUNT(steps)] = {0};
    struct sites *s = mem_alloc(sizeof *s);
    s->run = run;
    s->sim = seed_create_sim(run);
    s->prng = sim_prng(s->sim, "sites");
    s->faults = sim_prng(s->sim, "faults of sites");
    begin_sites(s);
    for (int64_t left = prng_range(&s->prng, 2, 3); left > 0; left--) {
        if (!seed_allows(run, "step", &s->prng)) continue;
        size_t step = prng_below(&s->prng, ARRAY_COUNT(steps) + 2) % ARRAY_COUNT(steps);
        seed_tell(run, "%s at %lld ms", steps[step].name, (long long)sim_now_us(s->sim) / SIM_MS);
        steps[step].take(s);
        counts[step]++;
    }
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) seed_count(run, steps[i].name, counts[i], i < 2 ? 12 : 40);
    seed_count(run, "faults", (uint64_t)s->fault_count, 2);
    seed_count(run, "records acknowledged", (uint64_t)s->acked_count, 1);
    seed_count(run, "virtual seconds", (uint64_t)sim_now_us(s->sim) / SIM_SECOND, 1);
    run->hash = sim_hash(s->sim);
    caller_end(&s->standby->caller);
    fixture_end(s->active);
    mem_free(s->standby);
    mem_free(s);
}
