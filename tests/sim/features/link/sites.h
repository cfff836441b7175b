/* Two clusters and a link, faults in both and between them, and an operator with the real `skiff link`. In the preset `link` both are
 * small clusters of the fixture, and change their roles. In the features `standby` and `link-source`, one is the simulator's cluster.
 *
 *   X-COPY       each replica of the copy has the source's batches, and the latest value of each compacted key
 *   X-EPOCH      the leader epoch of a linked partition is above the epochs of its batches
 *   X-PRODUCERS  after a link's end, a producer with the id of one at the source is a new producer
 *   X-OFFSETS    a group's offset at the copy never counts input as done whose output is not stable there, unless the metadata says so
 *   X-PROMOTE    after a promotion each consumer sees what it would have seen at the source, except where the operator has accepted a loss
 *   X-FAILOVER   after a failover no group skips a record that the copy has, or input whose output it lacks
 *   X-EXACT      after `failover --exact` the output of a transactional pipeline ends where its offset says
 *   X-VERDICT    a dry run says what then happens
 *   X-KEEP       whatever happens to the source, the copy keeps its records; a resync or a reversal sets aside what it cuts
 *
 * A broken invariant ends the process. */
#ifndef SKIFF_TESTS_SIM_FEATURES_LINK_SITES_H
#define SKIFF_TESTS_SIM_FEATURES_LINK_SITES_H

#include "tests/sim/features/link/site.h"
#include "tests/sim/features/operator/command.h"

#define SITE_NODES       3
#define SITE_OFFSETS_MAX 16384
#define SITE_KEYS        24
#define SITE_INPUTS      2 /* partitions */

/* An idempotent producer writes the first two. A pipeline reads in-0, and writes to both partitions of `out`. */
#define TOPIC_IN    "in"
#define TOPIC_KEYED "keyed"
#define TOPIC_OUT   "out"
#define PIPELINE    "pipeline"
/* The ordinary life of the source. */
#define TOPIC_SLOW    "slow"             /* has long transactions, which overlap */
#define TOPIC_EVENTS  "events"           /* has a short retention */
#define TOPIC_PURGED  "site-repartition" /* READER deletes what it has read */
#define TOPIC_LEDGER  "ledger"           /* is compacted by mistake */
#define TOPIC_SCRATCH "scratch"          /* is deleted and made again */
#define READER        "reader"

/* The serial of an output is the pipeline's next offset, plus this for each start of the clients. */
#define SERIALS_PER_START 100000

/* A client with one request at a time. */
struct site_client {
    struct sites *sites;
    struct channel *channel;
    const struct site_node *peer;
    struct typed_call call;
    struct env_timer timer;
    const char *transactional_id;
    int step;
    bool is_busy;
    int64_t producer_id, serial, offset, until_us;
    int16_t epoch;
    int32_t sequences[SITE_INPUTS + 1];
};

struct sites {
    struct sim *sim;
    struct seed_run *run;
    struct prng prng, faults;
    struct site *active, *standby; /* the source and the destination of the link */
    struct site *clients_site;
    struct cluster *cluster; /* of either site; may be NULL */
    struct host clients, console, checker;
    struct site_client producer, pipeline, slow[2], life;
    bool is_writing, is_living, compacts_ledger;
    int64_t start_count, last_serial, last_commit, acked_count, disaster_count;
    int64_t input_end, purged_end, read_end;      /* of in-0 and of TOPIC_PURGED as acknowledged, and READER's offset */
    int64_t acked[SITE_INPUTS][SITE_OFFSETS_MAX]; /* serials by offset; 0: none */
    bool injects, is_operating;
    bool has_two_histories;  /* the source has changed its own, and the copy may not have followed yet */
    const struct site *lost; /* its nodes stay down; may be NULL */
    int64_t heal_at_us;
    char complaint[COMMAND_COMPLAINT_MAX];
    char output[COMMAND_OUTPUT_MAX]; /* of the last command */
    char losses[256];                /* the topics whose loss the operator has accepted, each between spaces */
    struct {
        uint64_t faults, drills, exact_failovers, dry_runs, whole_promotions, accepted_losses, interrupted_steps;
    } counts;
};

/* sites.c: the preset and the features. */
void sites_run(struct seed_run *run);

/* ---- sites_faults.c ---- */

/* Without sites yet. `cluster` may be NULL. */
struct sites *sites_create(struct sim *sim, struct seed_run *run, struct cluster *cluster);
void sites_destroy(struct sites *s);
struct site *sites_add_site(struct sites *s, const char *name, int32_t count);
_Noreturn void sites_fail(const struct sites *s, const char *id, const char *format, ...) PRINTF_LIKE(3, 4);
void sites_pass(const struct sites *s, int64_t duration_ms);
#define SITES_AWAIT(s, id, condition)                                                                                                      \
    for (int64_t until_us = sim_now_us((s)->sim) + 120L * SIM_SECOND; !(condition); sites_pass(s, 100))                                    \
        if (sim_now_us((s)->sim) > until_us) sites_fail(s, id, "waited in vain for %s; last command: %s", #condition, (s)->complaint)

/* From then on faults come and go while `injects` is set. The simulator's cluster obeys that while `is_operating` is set. */
void sites_begin_faults(struct sites *s);
/* Ends all faults, and starts all nodes that are not lost. */
void sites_heal(struct sites *s);
/* The same, and waits until all brokers are back. No further faults come. */
void sites_calm(struct sites *s);
void site_crash(const struct site *site, enum sim_crash how);
/* Cuts the network between the two clusters, until the next sites_heal(). */
void sites_separate(struct sites *s);
/* Runs `skiff link WORDS` at the standby. While faults go on, it may be killed half-way. */
bool sites_command(struct sites *s, const char *format, ...) PRINTF_LIKE(2, 3);
/* Repeats it until it succeeds, in the end without faults. `done` is in the complaint of a command whose earlier run has had its effect; it
 * may be NULL. */
void sites_insist(struct sites *s, const char *words, const char *done);

/* ---- sites_clients.c, sites_life.c ---- */

/* Starts the clients anew, at clients_site. The producer begins with sequence 0, and changes its id only after a disaster. */
void sites_start_clients(struct sites *s);
bool sites_are_clients_idle(const struct sites *s);
void sites_start_life(struct sites *s);
void sites_create_topic(struct sites *s, const char *name);
/* A former source keeps its own settings, and so also the mistake in the ledger's. */
void sites_correct_ledger(struct sites *s, struct site *site);

void site_client_start(struct site_client *c, void (*on_due)(struct env_timer *timer, int64_t now_us));
/* `to` may be NULL. Then, and after each response, the client is due again in a moment. */
void site_client_send(struct site_client *c, const struct site_node *to, int16_t api_key, int16_t version, const void *request);
void site_client_ask_coordinator(struct site_client *c, int16_t api_key, int16_t version, const void *request);
/* Its value is c->serial. `sequence` is -1 without idempotence. */
void site_client_produce(struct site_client *c, const char *topic, int32_t partition, int32_t sequence);
void site_client_init_producer(struct site_client *c);
void site_client_end_transaction(struct site_client *c, bool commits);
void site_client_rest(struct site_client *c);
/* To be called with each response. Returns false if the request has failed, and otherwise takes over a new producer id or epoch. */
bool site_client_take(struct site_client *c, enum err err, const void *response);

/* ---- sites_checks.c: reads are repeated until they succeed ---- */

/* Of the leader. The caller frees the result. */
struct site_records *sites_read(struct sites *s, struct site *site, const char *topic, int32_t partition);
/* Of the group in partition 0 of the topic that it reads. */
int64_t sites_group_offset(struct sites *s, struct site *site, const char *group);
/* Every replica of the standby ends where the active cluster's leader does, and all is stable. TOPIC_SCRATCH is left out. */
bool sites_are_level(const struct sites *s);
void sites_check_copy(struct sites *s);
void sites_check_offsets(struct sites *s);
void sites_check_promoted(struct sites *s);
/* The source must answer. */
void sites_check_failover(struct sites *s);
void sites_check_exact(struct sites *s);
/* `said` is the JSON of a dry run, whose step has been taken since. */
void sites_check_verdict(struct sites *s, const char *said);
/* Adds the topics to `losses` that the last command has named so. */
void sites_note_losses(struct sites *s);
/* The standby has the acknowledged records. With `may_lack_tail`, only those up to the link's end. */
void sites_check_acked(struct sites *s, bool may_lack_tail);
/* The standby's partition still gives consumers these records. */
void sites_check_unchanged(struct sites *s, const char *topic, const struct site_records *records);
/* Each of these records of in-0 is in some file of the standby. */
void sites_check_kept(const struct sites *s, const struct site_records *records);

/* ---- sites_verbs.c: what the operator does, with its checks ---- */

/* As sites_command(). If the refusal asks for the deletion of TOPIC_SCRATCH, the operator does that. */
bool sites_try_command(struct sites *s, const char *words);
void sites_promote(struct sites *s);
/* Returns when the link has ended, and the faults with it. */
void sites_fail_over(struct sites *s);
/* Fails over while the source lives, lets a client write and commit here, and follows the source again. */
void sites_drill(struct sites *s);
/* A node of the standby, which must be of the fixture, is down from before the end of a drill until after the next failover. */
void sites_miss_cut(struct sites *s);

/* ---- sites_steps.c: each begins and ends without faults ---- */

void sites_begin(struct sites *s);
/* Only with `may_turn` do the clusters change their roles. */
void sites_take_steps(struct sites *s, int64_t count, bool may_turn);
/* An unclean election at the standby. Both sites must be of the fixture. */
void sites_shorten_copy(struct sites *s);
void sites_settle(struct sites *s);
void sites_report(const struct sites *s, uint64_t seeds_min);

#endif
