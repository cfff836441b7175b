/* What follows from a read of the owner object. See tier_owner_internal.h. */
#include "broker/replication/tier_owner_internal.h"
#include "common/checked.h"
#include "common/mutant.h"

/* After a takeover, a late write of the owner before looks like an older copy, and is overwritten. */
#define TAKEOVER_JUMP 1000000

static bool store_has_generation(const struct claim_facts *facts, int64_t generation, uint64_t token)
{
    return facts->read == OWNER_PRESENT && generation > 0 &&
           owner_object_equal(facts->seen, (struct owner_object){facts->own.owner_id, generation, token});
}

static bool store_has_next(const struct claim_facts *facts)
{
    return store_has_generation(facts, facts->own.next_generation, facts->own.next_token);
}

bool claim_needs_topics(const struct claim_facts *facts)
{
    if (facts->own.generation > 0) return facts->read == OWNER_ABSENT && !facts->has_manifests;
    return facts->read == OWNER_ABSENT || facts->own.is_recovered;
}

/* A store from before skiff.version 8 has no owner object. Its topics tell whose it is. */
static enum store_access access_without_owner(const struct claim_facts *facts)
{
    if (facts->own.generation > 0 || facts->seen.generation > 0) return STORE_ACCESS_MISSING;
    if (facts->topics == STORED_TOPICS_FOREIGN) return STORE_ACCESS_OTHER_CLUSTER;
    return facts->topics == STORED_TOPICS_NONE && facts->has_manifests ? STORE_ACCESS_MISSING : STORE_ACCESS_UNCLAIMED;
}

static enum store_access access_of_facts(const struct claim_facts *facts)
{
    const struct image_store_owner *own = &facts->own;
    if (store_has_generation(facts, own->generation, own->token) || store_has_next(facts)) return STORE_ACCESS_OWNER;
    if (facts->read == OWNER_ABSENT) return access_without_owner(facts);
    if (facts->read == OWNER_DAMAGED) return STORE_ACCESS_DAMAGED;
    /* `skiff recover` may have gone back to before the first claim. */
    if (facts->seen.owner_id != own->owner_id)
        return facts->topics == STORED_TOPICS_KNOWN ? STORE_ACCESS_BEHIND : STORE_ACCESS_OTHER_CLUSTER;
    return facts->seen.generation < own->generation ? STORE_ACCESS_OLDER : STORE_ACCESS_BEHIND;
}

/* A clone starts with the same metadata as its original, so only a generation from after the start shows who owns the store. */
static bool has_own_generation(const struct claim_facts *facts)
{
    return facts->own.generation >= facts->first_generation || MUTANT("tier_clone_writes_at_once");
}

static bool may_write_with(const struct claim_facts *facts, enum store_access access)
{
    if (access == STORE_ACCESS_OWNER) return has_own_generation(facts);
    return (access == STORE_ACCESS_MISSING && MUTANT("tier_writes_to_any_store")) ||
           (access == STORE_ACCESS_OLDER && MUTANT("tier_writes_to_older_copy")) ||
           (access == STORE_ACCESS_BEHIND && MUTANT("tier_writes_from_behind")) ||
           (access == STORE_ACCESS_OTHER_CLUSTER && MUTANT("tier_writes_to_other_cluster"));
}

static bool is_quiet_for_long(const struct claim_facts *facts, int64_t age_us) { return age_us >= CLAIM_QUIET_PERIODS * facts->period_us; }

/* Whether this cluster takes the store from whoever has it. */
static bool is_takeover(const struct claim_facts *facts, enum store_access access)
{
    if (access == STORE_ACCESS_OWNER) return false;
    if (facts->is_ordered) return !MUTANT("tier_takes_nothing_over");
    bool is_abandoned = is_quiet_for_long(facts, facts->seen_age_us) || MUTANT("tier_recover_takes_living_store");
    return access == STORE_ACCESS_BEHIND && facts->own.is_recovered && is_abandoned;
}

/* A late write can set the object back where the store has no conditional writes. Otherwise this is an older copy of the store, which
 * becomes the store only if no broker sees the current one. */
static bool may_replace_older(const struct claim_facts *facts)
{
    bool has_gone_back =
        owner_object_equal(facts->seen_before, (struct owner_object){facts->own.owner_id, facts->own.generation, facts->own.token});
    return (has_gone_back && has_own_generation(facts)) ||
           (is_quiet_for_long(facts, facts->own_age_us) && is_quiet_for_long(facts, facts->seen_age_us));
}

static bool has_seen_other_owner(const struct claim_facts *facts)
{
    const struct image_store_owner *own = &facts->own;
    if (facts->seen.generation == 0 || MUTANT("tier_clone_claims_emptied_store")) return false;
    bool is_own = facts->seen.generation < own->generation || facts->seen.token == own->token || facts->seen.token == own->next_token;
    return facts->seen.owner_id != own->owner_id || !is_own;
}

/* The store is empty, and the operator has given up what it had by switching tiering off. No broker sees another one. */
static bool may_claim_emptied(const struct claim_facts *facts)
{
    return facts->read == OWNER_ABSENT && facts->topics == STORED_TOPICS_NONE && !facts->has_manifests && !has_seen_other_owner(facts) &&
           (facts->own.next_token == facts->new_token || is_quiet_for_long(facts, facts->own_age_us));
}

/* Whether a new generation is due without a takeover. */
static bool is_raise_due(const struct claim_facts *facts, enum store_access access)
{
    bool is_proposer = facts->own.next_token == facts->new_token, is_quiet = is_quiet_for_long(facts, facts->own_age_us);
    if (access == STORE_ACCESS_UNCLAIMED)
        return is_proposer || ((facts->has_calls || facts->has_manifests) && (facts->own.next_generation == 0 || is_quiet));
    if (access == STORE_ACCESS_OLDER) return is_proposer || may_replace_older(facts);
    if (access == STORE_ACCESS_MISSING) return may_claim_emptied(facts);
    if (access != STORE_ACCESS_OWNER) return false;
    return is_proposer || is_quiet || (has_own_generation(facts) && facts->own_age_us >= facts->period_us / 4 * 3);
}

static struct claim_step confirm_next(struct claim_step step)
{
    step.action = CLAIM_PROPOSE;
    step.proposal.generation = step.proposal.next_generation;
    step.proposal.token = step.proposal.next_token;
    step.proposal.next_generation = 0;
    step.proposal.next_token = 0;
    step.proposal.is_recovered = false;
    return step;
}

/* The metadata has a token before the store does, so every broker recognizes it there, also if its writer has died. */
static struct claim_step raise_generation(const struct claim_facts *facts, struct claim_step step, int64_t jump)
{
    int64_t stored = facts->read == OWNER_PRESENT ? facts->seen.generation : 0;
    step.action = facts->own.next_generation > stored ? CLAIM_WRITE : CLAIM_PROPOSE;
    if (step.proposal.owner_id == 0) step.proposal.owner_id = facts->new_id;
    step.proposal.next_generation = max_i64(facts->own.generation, stored) + jump;
    step.proposal.next_token = facts->new_token;
    return step;
}

struct claim_step claim_decide(const struct claim_facts *facts)
{
    enum store_access access = access_of_facts(facts);
    struct claim_step step = {.access = access, .may_write = may_write_with(facts, access), .proposal = facts->own};
    step.proposal.sequence++;
    if (store_has_next(facts)) return confirm_next(step);
    if (is_takeover(facts, access)) return raise_generation(facts, step, TAKEOVER_JUMP);
    if (is_raise_due(facts, access)) return raise_generation(facts, step, 1);
    /* The cluster that `skiff recover` took for lost is alive. It keeps its store, also when it stops later. A single change may be
     * a write that it had begun before its end. */
    if (access == STORE_ACCESS_BEHIND && facts->own.is_recovered && facts->seen_changes > 1) {
        step.action = CLAIM_PROPOSE;
        step.proposal.is_recovered = false;
    }
    return step;
}
