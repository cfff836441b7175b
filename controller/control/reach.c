#include "controller/control/reach.h"

#include "common/assert.h"
#include "common/backoff.h"
#include "common/checked.h"
#include "common/mem.h"

#define NOBODY         (-1)
#define NEVER          INT64_MIN
#define PAUSE_US       ((struct backoff){250000, 2000000}) /* between two probes of a node that is silent and whose kernel answers */
#define ANSWER_US      1000000 /* the other nodes have answered by then, or will not */
#define WATCHING_US    1000000

enum reach_state {
    REACH_HEARD,   /* or silent for too short a time to be probed */
    REACH_PROBED,  /* this controller's probe is under way */
    REACH_ASKED,   /* that probe got no answer: the other nodes are asked to probe */
    REACH_CUT_OFF, /* until a request of the node arrives */
    REACH_RETURNING,
};

/* A node whose probe got no answer. */
struct witness {
    int32_t id;
    int64_t began_us;
};

struct reach_node {
    int32_t id;
    bool is_watching;
    enum reach_state state;
    uint64_t serial;  /* of the last probe */
    int64_t heard_us; /* NEVER: not since this controller became active */
    int64_t next_us;  /* do not probe earlier; REACH_ASKED: do not wait longer for answers */
    int64_t pause_us;
    struct witness *witnesses;
    uint32_t witness_count;
};

void reach_init(struct reach *reach) { map_init(&reach->nodes, 0); }

void reach_clear(struct reach *reach)
{
    MAP_FOR_EACH (&reach->nodes, struct reach_node, node) {
        mem_free(node->witnesses);
        mem_free(node);
    }
    map_deinit(&reach->nodes);
    map_init(&reach->nodes, 0);
}

void reach_deinit(struct reach *reach)
{
    reach_clear(reach);
    map_deinit(&reach->nodes);
}

static struct reach_node *find_reach_node(const struct reach *reach, int32_t id) { return map_get(&reach->nodes, MAP_KEY(&id)); }

static struct reach_node *node_of(struct reach *reach, int32_t id)
{
    struct reach_node *node = find_reach_node(reach, id);
    if (node) return node;
    node = mem_alloc(sizeof *node);
    *node = (struct reach_node){.id = id, .heard_us = NEVER, .next_us = NEVER};
    map_put(&reach->nodes, MAP_KEY(&node->id), node);
    return node;
}

static bool is_set_aside(const struct reach_node *node) { return node->state == REACH_CUT_OFF || node->state == REACH_RETURNING; }

bool reach_is_returning(const struct reach *reach, int32_t node_id)
{
    const struct reach_node *node = find_reach_node(reach, node_id);
    return node && node->state == REACH_RETURNING;
}

void reach_on_returned(struct reach *reach, int32_t node_id)
{
    struct reach_node *node = find_reach_node(reach, node_id);
    if (node && node->state == REACH_RETURNING) node->state = REACH_HEARD;
}

bool reach_on_word(struct reach *reach, int32_t node_id, bool is_watching, int64_t now_us)
{
    struct reach_node *node = node_of(reach, node_id);
    bool was_cut_off = node->state == REACH_CUT_OFF;
    node->is_watching |= is_watching;
    node->state = is_set_aside(node) ? REACH_RETURNING : REACH_HEARD;
    node->heard_us = now_us;
    node->next_us = NEVER;
    node->pause_us = 0;
    node->witness_count = 0;
    return was_cut_off;
}

/* ---- suspicion ------------------------------------------------------------------------------------------------------- */

/* When the node is to be probed; INT64_MAX: never. */
static int64_t probe_at_us(const struct reach_node *node)
{
    if (!node->is_watching || node->state != REACH_HEARD) return INT64_MAX;
    return max_i64(saturating_add_i64(node->heard_us, REACH_SILENCE_US), node->next_us);
}

int32_t reach_next_probe(struct reach *reach, uint64_t *serial, int64_t now_us)
{
    MAP_FOR_EACH (&reach->nodes, struct reach_node, node) {
        if (node->state == REACH_ASKED && now_us >= node->next_us) node->state = REACH_HEARD;
        if (probe_at_us(node) > now_us) continue;
        node->state = REACH_PROBED;
        *serial = ++node->serial;
        return node->id;
    }
    return NOBODY;
}

static void rest(struct reach_node *node, int64_t now_us)
{
    node->state = REACH_HEARD;
    node->pause_us = backoff_next(PAUSE_US, node->pause_us);
    node->next_us = now_us + node->pause_us;
}

/* ---- evidence -------------------------------------------------------------------------------------------------------- */

static void forget_witness(struct reach_node *node, int32_t witness)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < node->witness_count; i++)
        if (node->witnesses[i].id != witness) node->witnesses[kept++] = node->witnesses[i];
    node->witness_count = kept;
}

static void add_witness(struct reach_node *node, int32_t witness, int64_t began_us)
{
    if (began_us <= node->heard_us) return; /* the node has sent a request since */
    forget_witness(node, witness);
    node->witnesses = mem_realloc(node->witnesses, node->witness_count + 1, sizeof *node->witnesses);
    node->witnesses[node->witness_count++] = (struct witness){witness, began_us};
}

static bool is_reach_fresh(const struct witness *witness, int64_t now_us) { return now_us - witness->began_us < REACH_EVIDENCE_US; }

void reach_on_probed(struct reach *reach, int32_t self, int32_t node_id, uint64_t serial, bool is_silent, int64_t began_us, int64_t now_us)
{
    struct reach_node *node = find_reach_node(reach, node_id);
    if (!node || node->state != REACH_PROBED || node->serial != serial) return;
    if (!is_silent) {
        forget_witness(node, self);
        rest(node, now_us);
        return;
    }
    add_witness(node, self, began_us);
    node->state = REACH_ASKED;
    node->next_us = now_us + ANSWER_US;
}

void reach_on_report(struct reach *reach, int32_t witness, int32_t node_id, bool is_silent, int64_t began_us, int64_t now_us)
{
    struct reach_node *node = node_of(reach, node_id);
    if (witness == node_id || is_set_aside(node)) return;
    if (is_silent) {
        add_witness(node, witness, began_us);
        return;
    }
    forget_witness(node, witness);
    if (node->state == REACH_ASKED) rest(node, now_us);
}

int32_t reach_next_question(const struct reach *reach, int32_t witness, uint32_t *at, int64_t now_us)
{
    for (const struct reach_node *node; (node = map_next(&reach->nodes, at));) {
        bool has_answered = false;
        for (uint32_t i = 0; i < node->witness_count; i++)
            has_answered |= node->witnesses[i].id == witness && is_reach_fresh(&node->witnesses[i], now_us);
        if (node->state == REACH_ASKED && node->id != witness && !has_answered) return node->id;
    }
    return NOBODY;
}

int32_t reach_next_cut_off(struct reach *reach, uint32_t alive_count, uint32_t *witnesses, int64_t now_us)
{
    MAP_FOR_EACH (&reach->nodes, struct reach_node, node) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < node->witness_count; i++) count += is_reach_fresh(&node->witnesses[i], now_us);
        if (is_set_aside(node) || 2 * count <= alive_count) continue;
        node->state = REACH_CUT_OFF;
        *witnesses = count;
        return node->id;
    }
    return NOBODY;
}

/* ---- what is known --------------------------------------------------------------------------------------------------- */

void reach_expect(struct reach *reach, int32_t node_id) { (void)node_of(reach, node_id); }

bool reach_is_silent(const struct reach *reach, int32_t node_id)
{
    const struct reach_node *node = reach ? find_reach_node(reach, node_id) : NULL;
    if (!node || node->state == REACH_RETURNING) return false;
    bool was_probed = node->state != REACH_HEARD || node->pause_us > 0;
    return was_probed || node->heard_us == NEVER;
}

bool reach_is_cut_off(const struct reach *reach, int32_t node_id)
{
    const struct reach_node *node = reach ? find_reach_node(reach, node_id) : NULL;
    return node && is_set_aside(node);
}

bool reach_has_cut_off(const struct reach *reach)
{
    if (!reach) return false;
    MAP_FOR_EACH (&reach->nodes, const struct reach_node, node)
        if (is_set_aside(node)) return true;
    return false;
}

bool reach_is_watching(const struct reach *reach, int32_t node_id, int64_t now_us)
{
    const struct reach_node *node = find_reach_node(reach, node_id);
    return node && node->is_watching && now_us - node->heard_us < WATCHING_US;
}

int64_t reach_heard_us(const struct reach *reach, int32_t node_id)
{
    const struct reach_node *node = find_reach_node(reach, node_id);
    return node ? node->heard_us : NEVER;
}

int64_t reach_deadline_us(const struct reach *reach)
{
    int64_t deadline = INT64_MAX;
    MAP_FOR_EACH (&reach->nodes, const struct reach_node, node)
        deadline = min_i64(deadline, node->state == REACH_ASKED ? node->next_us : probe_at_us(node));
    return deadline;
}
