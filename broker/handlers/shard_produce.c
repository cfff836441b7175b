/* A Produce with partitions of other shards. See shards.h.
 *
 * The batches stay in the frame, and each shard writes only into its own. They reach a shard in the order of their connection's requests,
 * because errands do. */
#include "broker/handlers/produce_txn.h"
#include "broker/handlers/shards.h"
#include "common/mutant.h"

#define TOPIC_IDS_FROM 13
#define NO_PLACE       SIZE_MAX

enum { PRODUCE_CANCELLED = 1 };
enum { PRODUCE_DEQUEUED = 1 };

struct produce_leg {
    struct errand_leg leg;
    struct dispatch *shard;
    struct replica_produce produce; /* has a reference to the frame until its batches are dequeued */
    size_t *places;                 /* of its partitions in the whole request */
    struct arena arena;
    struct produce_txn txn;
};

/* The legs are followed by their partitions, and these by their places. */
struct produce_errand {
    struct errand errand;
    struct replica_produce *whole;
    struct slice transactional_id;
    bool wants_dequeued;
    size_t leg_count, dequeued_count;
    struct produce_leg legs[];
};

static struct produce_errand *produce_errand_of(struct errand *errand) { return CONTAINER_OF(errand, struct produce_errand, errand); }

/* ---- at the shard with the partitions ---- */

static void on_leg_dequeued(struct replica_produce *produce)
{
    struct produce_leg *leg = CONTAINER_OF(produce, struct produce_leg, produce);
    buf_unref(produce->buf);
    produce->buf = NULL;
    if (produce_errand_of(leg->leg.errand)->wants_dequeued) errand_note(&leg->leg, PRODUCE_DEQUEUED);
}

static void on_leg_produced(struct replica_produce *produce, int64_t)
{
    errand_return(&CONTAINER_OF(produce, struct produce_leg, produce)->leg);
}

static void begin_produce_leg(struct errand_leg *base, int64_t)
{
    struct produce_leg *leg = CONTAINER_OF(base, struct produce_leg, leg);
    if (leg->produce.has_transactional_id)
        (void)produce_in_txn(&leg->txn, leg->shard, produce_errand_of(base->errand)->transactional_id, &leg->produce);
    else
        replica_manager_produce(leg->shard->replicas, &leg->produce);
}

static void cancel_produce_leg(struct errand_leg *base, uint32_t)
{
    if (produce_txn_cancel(&CONTAINER_OF(base, struct produce_leg, leg)->txn)) errand_return(base);
}

/* ---- at home ---- */

static void on_produce_note(struct errand_leg *leg, uint32_t)
{
    struct produce_errand *e = produce_errand_of(leg->errand);
    if (++e->dequeued_count == e->leg_count) e->whole->on_dequeued(e->whole);
}

static void on_all_produced(struct errand *errand, int64_t now_us)
{
    struct produce_errand *e = produce_errand_of(errand);
    for (const struct produce_leg *leg = e->legs; leg < e->legs + e->leg_count; leg++)
        for (size_t i = 0; i < leg->produce.partition_count; i++)
            if (leg->places[i] != NO_PLACE) e->whole->partitions[leg->places[i]] = leg->produce.partitions[i];
    e->whole->done(e->whole, now_us);
}

static void deinit_produce_errand(struct errand *errand)
{
    struct produce_errand *e = produce_errand_of(errand);
    for (struct produce_leg *leg = e->legs; leg < e->legs + e->leg_count; leg++) {
        buf_unref(leg->produce.buf);
        arena_deinit(&leg->arena);
    }
}

static const struct errand_type PRODUCE_ERRAND = {.begin = begin_produce_leg,
                                                  .on_signal = cancel_produce_leg,
                                                  .on_note = on_produce_note,
                                                  .on_done = on_all_produced,
                                                  .deinit = deinit_produce_errand};

static void on_shard_produce_abandoned(struct request *request) { errand_signal(request->user, PRODUCE_CANCELLED); }

/* A batch for a topic of which only the name is known is refused. Any shard may get the batch after it, and must remember that refusal
 * (broker/replication/core/producer_gaps.h). */
static shard_set shards_of_batch(const struct call *call, const struct produce_partition *part)
{
    bool is_nameless = call->api_version < TOPIC_IDS_FROM && !image_topic_by_id(call_image(call), part->topic_id);
    if (is_nameless && !MUTANT("one_shard_hears_of_gap")) return shard_set_of_all(call->dispatch);
    return shard_set_of_owner(call->dispatch, part->topic_id, part->partition);
}

static void pack_produce_leg(const struct call *call, const struct replica_produce *whole, const shard_set *owners, struct produce_leg *leg)
{
    shard_set self = shard_set_of_home(leg->shard);
    for (size_t i = 0; i < whole->partition_count; i++) {
        if (!(owners[i] & self)) continue;
        leg->places[leg->produce.partition_count] = owners[i] == self || leg->shard == call->dispatch ? i : NO_PLACE;
        leg->produce.partitions[leg->produce.partition_count++] = whole->partitions[i];
    }
}

static struct produce_errand *create_produce_errand(const struct call *call, struct replica_produce *whole, const shard_set *owners,
                                                    shard_set shards, size_t part_count)
{
    size_t leg_count = shard_set_count(shards);
    struct produce_errand *e =
        mem_alloc(sizeof *e + leg_count * sizeof *e->legs + part_count * (sizeof(struct produce_partition) + sizeof(size_t)));
    struct produce_partition *parts = (void *)(e->legs + leg_count);
    size_t *places = (void *)(parts + part_count);
    errand_init(&e->errand, &PRODUCE_ERRAND, call->dispatch->env);
    e->whole = whole;
    while (shards) {
        struct produce_leg *leg = &e->legs[e->leg_count++];
        leg->shard = shard_set_pop(call->dispatch, &shards);
        errand_add(&e->errand, &leg->leg, leg->shard->env);
        arena_init(&leg->arena, SIZE_MAX);
        leg->produce = *whole;
        leg->produce.buf = buf_ref(whole->buf);
        leg->produce.arena = &leg->arena;
        leg->produce.on_dequeued = on_leg_dequeued;
        leg->produce.done = on_leg_produced;
        leg->produce.partitions = parts;
        leg->produce.partition_count = 0;
        leg->places = places;
        pack_produce_leg(call, whole, owners, leg);
        parts += leg->produce.partition_count;
        places += leg->produce.partition_count;
    }
    return e;
}

bool shard_produce(struct call *call, struct slice transactional_id, struct replica_produce *produce)
{
    shard_set *owners = arena_calloc(&call->arena, produce->partition_count, sizeof *owners), shards = 0;
    size_t part_count = 0;
    for (size_t i = 0; i < produce->partition_count; i++) {
        owners[i] = shards_of_batch(call, &produce->partitions[i]);
        shards |= owners[i];
        part_count += shard_set_count(owners[i]);
    }
    if (shards == shard_set_of_home(call->dispatch)) return false;
    struct produce_errand *e = create_produce_errand(call, produce, owners, shards, part_count);
    e->transactional_id = transactional_id;
    /* Nothing waits for a small frame to be released. */
    e->wants_dequeued = produce->has_transactional_id || call->request->charged > 0;
    if (produce->has_transactional_id) {
        call->request->user = &e->errand;
        call->request->on_abandoned = on_shard_produce_abandoned;
    }
    errand_start(&e->errand);
    return true;
}
