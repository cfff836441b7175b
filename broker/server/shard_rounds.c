/* Steps that all shards of a node take. See server_internal.h. */
#include "broker/server/server_internal.h"
#include "common/mem.h"
#include "common/mutant.h"

#include <stdio.h>

/* ---- rounds ---- */

struct shard_turn {
    struct errand_leg leg;
    struct broker_shard *shard;
    bool has_succeeded;
};

struct shard_round {
    struct errand errand;
    struct broker_node *node;
    shard_step_fn *step;
    void (*then)(struct broker_node *node, bool has_succeeded);
    struct shard_turn turns[];
};

static struct shard_round *shard_round_of(struct errand *errand) { return CONTAINER_OF(errand, struct shard_round, errand); }

static void begin_shard_turn(struct errand_leg *leg, int64_t)
{
    struct shard_turn *turn = CONTAINER_OF(leg, struct shard_turn, leg);
    shard_round_of(leg->errand)->step(turn->shard, turn);
}

void shard_turn_end(struct shard_turn *turn, bool has_succeeded)
{
    turn->has_succeeded = has_succeeded;
    errand_return(&turn->leg);
}

static void end_shard_round(struct errand *errand, int64_t)
{
    struct shard_round *round = shard_round_of(errand);
    bool has_succeeded = true;
    for (uint32_t i = 0; i < round->node->layout.count; i++) has_succeeded &= round->turns[i].has_succeeded;
    round->then(round->node, has_succeeded);
}

struct errand *shard_round_create(struct broker_node *node, shard_step_fn *step, void (*then)(struct broker_node *node, bool has_succeeded))
{
    static const struct errand_type type = {.begin = begin_shard_turn, .on_done = end_shard_round};
    struct shard_round *round = mem_alloc(sizeof *round + node->layout.count * sizeof *round->turns);
    *round = (struct shard_round){.node = node, .step = step, .then = then};
    errand_init(&round->errand, &type, node->shards[0]->env);
    for (uint32_t i = 0; i < node->layout.count; i++) {
        round->turns[i].shard = node->shards[i];
        errand_add(&round->errand, &round->turns[i].leg, node->shards[i]->env);
    }
    return &round->errand;
}

void shard_round(struct broker_node *node, shard_step_fn *step, void (*then)(struct broker_node *node, bool has_succeeded))
{
    errand_start(shard_round_create(node, step, then));
}

/* ---- the disks of all shards ---- */

/* The controller channel asks for one thing at a time. During a round each shard writes its own part, and the rest does not change. */
struct node_disks {
    struct broker_node *node;
    struct disk_claims claims;
    struct arena arena; /* of `claims`, besides those of the parts */
    struct {
        struct disk_claims claims;
        struct arena arena;
    } parts[SHARDS_MAX];
    int64_t broker_epoch;
    char cluster_id[64];
    void (*on_gathered)(void *user);
    void (*on_written)(void *user, enum err err, int64_t now_us);
    void *user;
};

static const struct topic_id_partition *join_targets(struct arena *arena, const struct topic_id_partition *first, size_t *count,
                                                     const struct topic_id_partition *second, size_t second_count)
{
    struct topic_id_partition *joined = arena_calloc(arena, *count + second_count, sizeof *joined);
    for (size_t i = 0; i < *count; i++) joined[i] = first[i];
    for (size_t i = 0; i < second_count; i++) joined[(*count)++] = second[i];
    return joined;
}

static void empty_arena(struct arena *arena)
{
    arena_deinit(arena);
    arena_init(arena, SIZE_MAX);
}

static void copy_shard_claims(struct broker_shard *shard, struct shard_turn *turn)
{
    struct disk_claims *claims = &shard->node->disks->parts[shard->index].claims;
    struct arena *arena = &shard->node->disks->parts[shard->index].arena;
    empty_arena(arena);
    *claims = replica_manager_claims(shard->replicas);
    claims->damaged = join_targets(arena, claims->damaged, &claims->damaged_count, NULL, 0);
    claims->lost = join_targets(arena, claims->lost, &claims->lost_count, NULL, 0);
    for (struct directory_claims *dir = claims->directories; dir < claims->directories + claims->directory_count; dir++)
        dir->held = join_targets(arena, dir->held, &dir->held_count, NULL, 0);
    shard_turn_end(turn, true);
}

/* To the controller, the folder of each shard is a log directory of its own. */
static void merge_shard_claims(struct broker_node *node, bool)
{
    struct node_disks *disks = node->disks;
    struct disk_claims *all = &disks->claims;
    empty_arena(&disks->arena);
    *all = disks->parts[0].claims;
    for (uint32_t i = 1; i < node->layout.count; i++) {
        const struct disk_claims *part = &disks->parts[i].claims;
        for (size_t d = 0; d < part->directory_count; d++) all->directories[all->directory_count++] = part->directories[d];
        if (!MUTANT("claims_forget_shard_damage"))
            all->damaged = join_targets(&disks->arena, all->damaged, &all->damaged_count, part->damaged, part->damaged_count);
        all->lost = join_targets(&disks->arena, all->lost, &all->lost_count, part->lost, part->lost_count);
        all->was_clean &= part->was_clean;
        all->has_offline |= part->has_offline;
    }
    disks->on_gathered(disks->user);
}

static void gather_node_claims(void *user, void (*done)(void *done_user), void *done_user)
{
    struct node_disks *disks = user;
    disks->on_gathered = done;
    disks->user = done_user;
    shard_round(disks->node, copy_shard_claims, merge_shard_claims);
}

static struct disk_claims claims_of_node(const void *disks) { return ((const struct node_disks *)disks)->claims; }

static void on_shard_epoch_written(void *turn, enum err err, int64_t) { shard_turn_end(turn, err == ERR_OK); }

static void write_shard_epoch(struct broker_shard *shard, struct shard_turn *turn)
{
    const struct node_disks *disks = shard->node->disks;
    replica_manager_write_epoch(shard->replicas, disks->broker_epoch, disks->cluster_id, on_shard_epoch_written, turn);
}

static void on_node_epoch_written(struct broker_node *node, bool has_succeeded)
{
    node->disks->on_written(node->disks->user, has_succeeded ? ERR_OK : ERR_IO, env_now_us(node->shards[0]->env));
}

static void write_node_epoch(void *user, int64_t broker_epoch, const char *cluster_id,
                             void (*done)(void *done_user, enum err err, int64_t now_us), void *done_user)
{
    struct node_disks *disks = user;
    disks->broker_epoch = broker_epoch;
    (void)snprintf(disks->cluster_id, sizeof disks->cluster_id, "%s", cluster_id);
    disks->on_written = done;
    disks->user = done_user;
    shard_round(disks->node, write_shard_epoch, on_node_epoch_written);
}

/* The channel of each other shard starts that one's partitions. */
static void start_first_shard(void *disks, int64_t broker_epoch)
{
    replica_manager_start(((struct node_disks *)disks)->node->shards[0]->replicas, broker_epoch);
}

struct controller_channel_disks node_disks_create(struct broker_node *node)
{
    struct node_disks *disks = node->disks = mem_alloc(sizeof *disks);
    disks->node = node;
    disks->claims.cluster_id = replica_manager_claims(node->shards[0]->replicas).cluster_id;
    arena_init(&disks->arena, SIZE_MAX);
    for (size_t i = 0; i < SHARDS_MAX; i++) arena_init(&disks->parts[i].arena, SIZE_MAX);
    return (struct controller_channel_disks){
        .claims = claims_of_node, .write_epoch = write_node_epoch, .start = start_first_shard, .user = disks, .gather = gather_node_claims};
}

void node_disks_destroy(struct node_disks *disks)
{
    if (!disks) return;
    arena_deinit(&disks->arena);
    for (size_t i = 0; i < SHARDS_MAX; i++) arena_deinit(&disks->parts[i].arena);
    mem_free(disks);
}
