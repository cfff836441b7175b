/* The preset `link`: two clusters, clients at the active one, faults in both and between them, and an operator with the real `skiff link`.
 *
 *   X-COPY       each replica of the copy has the source's batches, and the latest value of each compacted key
 *   X-EPOCH      the leader epoch of a linked partition is above the epochs of its batches
 *   X-PRODUCERS  after a link's end, a producer with the id of one at the source is a new producer
 *   X-OFFSETS    a group's offset at the copy never counts input as done whose output is not stable there
 *   X-PROMOTE    after a promotion the copy has all acknowledged records, and the group's last offset
 *   X-KEEP       whatever happens to the source, the copy keeps its records; a resync or a reversal sets aside what it cuts
 *
 * A broken invariant ends the process. */
#ifndef SKIFF_TESTS_SIM_LINK_SCENARIO_SITES_H
#define SKIFF_TESTS_SIM_LINK_SCENARIO_SITES_H

#include "controller/metadata/links.h"
#include "proto/codec_build.h"
#include "tests/node/fixture/nodes.h"
#include "tests/sim/features/operator/command.h"

#define SITE_NODES       3
#define SITE_OFFSETS_MAX 16384
#define SITE_KEYS        24
#define SITE_GROUP       "pipeline"

/* The partitions. The first two are one topic, and so are the last two. */
enum site_log { LOG_IN_0, LOG_IN_1, LOG_KEYED, LOG_OUT_0, LOG_OUT_1, SITE_LOGS };
static inline const char *site_topic(enum site_log log) { return log < LOG_KEYED ? "in" : log == LOG_KEYED ? "keyed" : "out"; }
static inline int32_t site_partition(enum site_log log) { return log == LOG_IN_1 || log == LOG_OUT_1; }

/* A client with one request at a time. */
struct site_client {
    struct sites *sites;
    struct channel *channel;
    const struct fixture_node *peer;
    struct typed_call call;
    struct env_timer timer;
    int step;
    int64_t producer_id, serial; /* each record has a serial of its own, but the two of a transaction share one */
    int16_t epoch;
    int32_t sequences[SITE_LOGS];
};

struct sites {
    struct sim *sim;
    struct seed_run *run;
    struct prng prng, faults;
    struct fixture *active, *standby; /* the source and the destination of the link */
    struct fixture *clients_site;
    struct host clients, console;
    struct site_client producer, pipeline;
    bool is_writing;
    int64_t last_serial, last_commit, acked_count, disaster_count;
    int64_t acked[LOG_KEYED][SITE_OFFSETS_MAX]; /* serials by offset; 0: none */
    bool injects;
    const struct fixture *lost; /* its nodes stay down; may be NULL */
    int64_t heal_at_us, fault_count;
    char complaint[COMMAND_COMPLAINT_MAX];
};

/* What a replica gives a consumer. */
struct site_records {
    int64_t start, end;
    int32_t epoch; /* of the last batch */
    int64_t serials[SITE_OFFSETS_MAX];
    uint64_t batches[SITE_OFFSETS_MAX]; /* a hash of the bytes of the batch that begins there */
    bool is_committed[SITE_OFFSETS_MAX];
    int64_t values[SITE_KEYS]; /* 0: the key is deleted */
};

/* sites.c */
void sites_run(struct seed_run *run);

/* ---- sites_faults.c ---- */

_Noreturn void sites_fail(const struct sites *s, const char *id, const char *format, ...) PRINTF_LIKE(3, 4);
#define SITES_AWAIT(s, id, condition)                                                                                                      \
    for (int64_t until_us = sim_now_us((s)->sim) + 120L * SIM_SECOND; !(condition); sim_run_for((s)->sim, 100L * SIM_MS))                  \
        if (sim_now_us((s)->sim) > until_us) sites_fail(s, id, "waited in vain for %s; last command: %s", #condition, (s)->complaint)

/* The newest metadata of the nodes that run; NULL: none does. */
const struct image *site_image(const struct fixture *f);
/* NULL: there is none. */
const struct fixture_node *site_leader(const struct fixture *f, const char *topic, int32_t partition);
/* From then on faults come and go while `injects` is set. */
void sites_begin_faults(struct sites *s);
/* Ends all faults, and starts all nodes that are not lost. */
void sites_heal(struct sites *s);
void site_crash(const struct fixture *f, enum sim_crash how);
/* Cuts the network between the two clusters, until the next sites_heal(). */
void sites_separate(struct sites *s);
/* Runs `skiff link WORDS` at the standby. While faults go on, it may be killed half-way. */
bool sites_command(struct sites *s, const char *words);

/* ---- sites_clients.c ---- */

/* Starts the clients anew, at clients_site. The producer begins with sequence 0, and changes its id only after a disaster. */
void sites_start_clients(struct sites *s);
bool sites_are_clients_idle(const struct sites *s);
/* Asks once. NULL: no response has come. */
const void *site_request(struct fixture *f, const struct fixture_node *node, int16_t api_key, int16_t version, const void *request);
/* The text that a record with this serial has. */
const char *site_value(int64_t serial, char text[static 32]);

/* ---- sites_checks.c: reads are repeated until they succeed ---- */

/* `node` NULL: the leader. The caller frees the result. */
struct site_records *site_read(struct sites *s, struct fixture *f, const struct fixture_node *node, enum site_log log);
int64_t site_group_offset(struct sites *s, struct fixture *f);
/* As the standby's metadata has it. */
Skiff__LinkedPartition sites_link_state(const struct sites *s, enum site_log log);
/* Every replica of the standby ends where the active cluster's leader does, and all is stable. */
bool sites_are_level(const struct sites *s);
void sites_check_copy(struct sites *s);
void sites_check_offsets(struct sites *s);
/* The standby has the acknowledged records. With `may_lack_tail`, those behind the link's end are forgotten. */
void sites_check_acked(struct sites *s, bool may_lack_tail);
/* Each of these records is in some file of the standby. */
void sites_check_kept(const struct sites *s, const struct site_records *records);

#endif
