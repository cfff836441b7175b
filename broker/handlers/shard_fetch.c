/* A Fetch on a node with several shards. See shards.h.
 *
 * Each shard waits for its own partitions, with its part of max_bytes. They count their bytes together. When one has an answer, home
 * hurries the others.
 *
 * A session lives in the shards that have its partitions, with the same id and epoch in each. The low bits of its id say which these are,
 * so home keeps nothing, and a client may come back on another connection. A client that adds a partition of a further shard is told that
 * its session is gone. Its next session covers all shards that its connection has ever asked for. */
#include "broker/handlers/shards.h"
#include "common/checked.h"
#include "common/mutant.h"

enum { FETCH_HURRIED = 1, FETCH_ABANDONED = 2, FETCH_HAS_BACKLOG = 4 };

struct fetch_leg {
    struct errand_leg leg;
    struct dispatch *shard;
    struct replica_fetch fetch;
    size_t taken; /* of its results, by home */
};

struct shard_fetch {
    struct errand errand;
    struct dispatch *home;
    struct replica_fetch *whole;
    struct arena arena; /* what the legs read */
    _Atomic int64_t found_bytes;
    int64_t deadline_us;
    bool is_hurried;
    shard_set shards;
    size_t leg_count;
    struct fetch_leg legs[];
};

static struct shard_fetch *shard_fetch_of(struct errand *errand) { return CONTAINER_OF(errand, struct shard_fetch, errand); }
static struct fetch_leg *fetch_leg_of(struct errand_leg *leg) { return CONTAINER_OF(leg, struct fetch_leg, leg); }
static bool is_full_fetch(const struct replica_fetch *fetch)
{
    return fetch->session_epoch == FETCH_EPOCH_INITIAL || fetch->session_epoch == FETCH_EPOCH_FINAL;
}
static shard_set owner_of_target(const struct dispatch *dispatch, struct topic_id_partition target)
{
    return shard_set_of_owner(dispatch, target.topic_id, target.partition);
}

static void end_shard_sessions(struct dispatch *home, const struct replica_fetch *fetch, int32_t session_id, shard_set shards);

/* ---- at the shard with the partitions ---- */

static void on_leg_fetched(struct replica_fetch *fetch, int64_t) { errand_return(&CONTAINER_OF(fetch, struct fetch_leg, fetch)->leg); }

static void begin_fetch_leg(struct errand_leg *base, int64_t)
{
    struct fetch_leg *leg = fetch_leg_of(base);
    replica_manager_fetch(leg->shard->replicas, &leg->fetch);
}

static void signal_fetch_leg(struct errand_leg *base, uint32_t signals)
{
    struct fetch_leg *leg = fetch_leg_of(base);
    if (signals & FETCH_ABANDONED) {
        replica_manager_abandon_fetch(&leg->fetch);
        errand_return(base);
    } else {
        replica_manager_hurry_fetch(&leg->fetch, signals & FETCH_HAS_BACKLOG);
    }
}

/* ---- the answer ---- */

static int64_t fetched_bytes(const struct replica_fetch *fetch)
{
    int64_t bytes = 0;
    for (size_t i = 0; i < fetch->result_count; i++) bytes += fetch->results[i].bytes;
    return bytes;
}

/* A leg that has only run out of time lets the others finish their reads from the disk. */
static void on_fetch_leg_back(struct errand_leg *leg, int64_t now_us)
{
    struct shard_fetch *f = shard_fetch_of(leg->errand);
    int64_t bytes = fetched_bytes(&fetch_leg_of(leg)->fetch);
    bool has_backlog = bytes >= FETCH_BACKLOG_BYTES;
    if ((f->is_hurried && !has_backlog) || (now_us >= f->deadline_us && bytes == 0)) return;
    f->is_hurried = true;
    errand_signal(&f->errand, FETCH_HURRIED | (has_backlog ? FETCH_HAS_BACKLOG : 0));
}

static void take_fetch_result(struct replica_fetch *whole, struct fetch_leg *leg)
{
    struct fetch_result *result = &leg->fetch.results[leg->taken++];
    whole->results[whole->result_count++] = *result;
    *result = (struct fetch_result){0};
}

/* A full answer has the order of the request: some clients keep only one entry for each topic. */
static void take_results_in_order(struct shard_fetch *f)
{
    for (size_t i = 0; i < f->whole->partition_count; i++) {
        struct topic_id_partition target = f->whole->partitions[i].target;
        struct fetch_leg *leg = &f->legs[shard_set_count(f->shards & (owner_of_target(f->home, target) - 1))];
        if (leg->taken == leg->fetch.result_count) continue;
        const struct fetch_result *next = &leg->fetch.results[leg->taken];
        if (next->partition == target.partition && uuid_equal(next->topic_id, target.topic_id)) take_fetch_result(f->whole, leg);
    }
}

/* Each shard sends its first batch whole, but an answer may have only one that is too large (KIP-74). A consumer asks again for what is
 * left out. A follower would wait for it, and takes any size. */
static void cut_to_max_bytes(struct replica_fetch *whole)
{
    int64_t bytes = 0;
    if (whole->replica_id >= 0 && !MUTANT("shards_cut_for_followers")) return;
    for (struct fetch_result *result = whole->results; result < whole->results + whole->result_count; result++) {
        if (bytes > 0 && bytes + result->bytes > whole->max_bytes) fetch_result_drop_records(result);
        bytes += result->bytes;
    }
}

/* Chance decides which shard comes first, so that the cut starves no partition. A fixed rotation could fall in step with a shard's own. */
static void gather_fetch_results(struct shard_fetch *f)
{
    size_t count = 0, first = (uint32_t)env_random64(f->home->env);
    for (size_t i = 0; i < f->leg_count; i++) count += f->legs[i].fetch.result_count;
    f->whole->results = mem_calloc(count + 1, sizeof *f->whole->results);
    if (is_full_fetch(f->whole)) take_results_in_order(f);
    for (size_t i = 0; i < f->leg_count; i++) {
        struct fetch_leg *leg = &f->legs[(first + i) % f->leg_count];
        while (leg->taken < leg->fetch.result_count) take_fetch_result(f->whole, leg);
    }
    cut_to_max_bytes(f->whole);
}

static void on_all_fetched(struct errand *errand, int64_t now_us)
{
    struct shard_fetch *f = shard_fetch_of(errand);
    struct replica_fetch *whole = f->whole;
    shard_set in_session = 0;
    int32_t session_id = FETCH_SESSION_NONE;
    for (const struct fetch_leg *leg = f->legs; leg < f->legs + f->leg_count; leg++) {
        if (leg->fetch.error) whole->error = leg->fetch.error;
        if (leg->fetch.answer_session_id == FETCH_SESSION_NONE) continue;
        session_id = leg->fetch.answer_session_id;
        in_session |= shard_set_of_home(leg->shard);
    }
    if (in_session == f->shards)
        whole->answer_session_id = session_id;
    else
        end_shard_sessions(f->home, whole, session_id, in_session);
    if (!whole->error) gather_fetch_results(f);
    whole->done(whole, now_us);
}

static void deinit_shard_fetch(struct errand *errand)
{
    struct shard_fetch *f = shard_fetch_of(errand);
    for (size_t i = 0; i < f->leg_count; i++) replica_manager_release_fetch(&f->legs[i].fetch);
    arena_deinit(&f->arena);
}

static const struct errand_type FETCH_ERRAND = {.begin = begin_fetch_leg,
                                                .on_signal = signal_fetch_leg,
                                                .on_back = on_fetch_leg_back,
                                                .on_done = on_all_fetched,
                                                .deinit = deinit_shard_fetch};

/* ---- the request ---- */

static void pack_fetch_leg(struct shard_fetch *f, const struct replica_fetch *whole, struct fetch_leg *leg,
                           struct fetch_position *positions, struct topic_id_partition *forgotten)
{
    shard_set self = shard_set_of_home(leg->shard);
    leg->fetch = *whole;
    leg->fetch.done = on_leg_fetched;
    leg->fetch.max_bytes = whole->max_bytes / (int32_t)shard_set_count(f->shards);
    leg->fetch.found_bytes = f->shards == self ? NULL : &f->found_bytes;
    leg->fetch.partitions = positions;
    leg->fetch.forgotten = forgotten;
    leg->fetch.partition_count = leg->fetch.forgotten_count = 0;
    for (size_t i = 0; i < whole->partition_count; i++)
        if (owner_of_target(f->home, whole->partitions[i].target) == self) positions[leg->fetch.partition_count++] = whole->partitions[i];
    for (size_t i = 0; i < whole->forgotten_count; i++)
        if (owner_of_target(f->home, whole->forgotten[i]) == self) forgotten[leg->fetch.forgotten_count++] = whole->forgotten[i];
}

static struct shard_fetch *start_shard_fetch(struct dispatch *home, struct replica_fetch *whole, shard_set shards)
{
    struct shard_fetch *f = mem_alloc(sizeof *f + shard_set_count(shards) * sizeof *f->legs);
    errand_init(&f->errand, &FETCH_ERRAND, home->env);
    arena_init(&f->arena, SIZE_MAX);
    f->home = home;
    f->whole = whole;
    f->shards = shards;
    f->deadline_us = saturating_add_i64(env_now_us(home->env), max_i64(whole->max_wait_ms, 0) * 1000);
    struct fetch_position *positions = arena_calloc(&f->arena, whole->partition_count + 1, sizeof *positions);
    struct topic_id_partition *forgotten = arena_calloc(&f->arena, whole->forgotten_count + 1, sizeof *forgotten);
    struct slice rack = arena_copy(&f->arena, whole->rack);
    for (size_t position_at = 0, forgotten_at = 0; shards;) {
        struct fetch_leg *leg = &f->legs[f->leg_count++];
        leg->shard = shard_set_pop(home, &shards);
        errand_add(&f->errand, &leg->leg, leg->shard->env);
        pack_fetch_leg(f, whole, leg, positions + position_at, forgotten + forgotten_at);
        leg->fetch.rack = rack;
        position_at += leg->fetch.partition_count;
        forgotten_at += leg->fetch.forgotten_count;
    }
    errand_start(&f->errand);
    return f;
}

/* Nobody waits for that. A node that stops may have no manager any more to take it. */
static void end_shard_sessions(struct dispatch *home, const struct replica_fetch *fetch, int32_t session_id, shard_set shards)
{
    struct replica_fetch end = {.replica_id = fetch->replica_id,
                                .session_id = session_id,
                                .session_epoch = FETCH_EPOCH_FINAL,
                                .session_owner = fetch->session_owner};
    if (shards && !home->is_stopping) errand_abandon(&start_shard_fetch(home, &end, shards)->errand, 0);
}

static shard_set begin_shard_session(struct call *call, struct replica_fetch *fetch, shard_set wanted)
{
    struct dispatch *home = call->dispatch;
    if (!fetch->has_sessions || fetch->session_epoch != FETCH_EPOCH_INITIAL) return wanted ? wanted : shard_set_of_home(home);
    if (call->request->connection) wanted = connection_notes(call->request->connection)->fetched_shards |= wanted;
    if (!wanted) wanted = shard_set_of_home(home);
    fetch->new_session_id = (int32_t)((env_random64(home->env) << home->shard_count | wanted) & INT32_MAX);
    return wanted;
}

struct shard_fetch *shard_fetch(struct call *call, struct replica_fetch *fetch)
{
    struct dispatch *home = call->dispatch;
    shard_set wanted = 0, in_session = (uint32_t)fetch->session_id & shard_set_of_all(home), shards = in_session;
    for (size_t i = 0; i < fetch->partition_count; i++) wanted |= owner_of_target(home, fetch->partitions[i].target);
    if (is_full_fetch(fetch)) {
        shards = begin_shard_session(call, fetch, wanted);
    } else if (!in_session || (wanted & ~in_session)) {
        if (call->request->connection) connection_notes(call->request->connection)->fetched_shards |= wanted;
        fetch->has_sessions = false; /* so no manager finds the session */
        shards = shard_set_of_home(home);
    }
    end_shard_sessions(home, fetch, fetch->session_id, is_full_fetch(fetch) || fetch->has_sessions ? in_session & ~shards : in_session);
    if (shards != shard_set_of_home(home)) return start_shard_fetch(home, fetch, shards);
    replica_manager_fetch(home->replicas, fetch);
    return NULL;
}

void shard_fetch_abandon(struct shard_fetch *fetch) { errand_abandon(&fetch->errand, FETCH_ABANDONED); }
