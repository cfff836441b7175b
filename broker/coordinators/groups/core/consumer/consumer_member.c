/* A member of a consumer group, whichever protocol it speaks: how it comes, moves to its target, and goes. See consumer_group.h.
 *
 * No partition has two owners (G-OWN):
 *
 *  1. A member gets a partition only while no other member holds it (take_free_partitions()).
 *
 *  2. It holds the partition until it says that it does not have it, or until it is removed. Its commits are refused from then on.
 *
 *  3. Its epoch rises only when it holds nothing outside its target, and the targets of one epoch do not overlap. So a partition and a
 *     member epoch name one member, for all time.
 *
 *  4. It learns of a partition after all that is committed (consumer_log.c). */
#include "broker/coordinators/groups/core/consumer/consumer_steps.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/mutant.h"

#define MEMBERS_TIMES_TOPICS_MAX 8000000 /* keeps one run of an assignor far below a broker's session timeout */
#define DOWNGRADE_WAIT_MS        100

/* ---- questions ---- */

int32_t consumer_setting_of(const struct group_shard *shard, const struct group *group, enum consumer_setting setting)
{
    return shard->config->cluster->setting(shard->config->cluster, group->id, group->consumer->kind, setting);
}

struct consumer_member *consumer_find_member(const struct group *group, struct slice id)
{
    return group && group->consumer && !slice_is_null(id) ? map_get(&group->consumer->members, id) : NULL;
}

struct consumer_member *consumer_find_instance(const struct group *group, struct slice instance_id)
{
    return group && group->consumer && !slice_is_null(instance_id) ? map_get(&group->consumer->instances, instance_id) : NULL;
}

enum kafka_error consumer_check_member(const struct group *group, struct slice id, struct slice instance_id)
{
    const struct consumer_member *member =
        slice_is_null(instance_id) ? consumer_find_member(group, id) : consumer_find_instance(group, instance_id);
    if (!member) return KAFKA_UNKNOWN_MEMBER_ID;
    return slice_equal(member->id, id) ? KAFKA_NONE : KAFKA_FENCED_INSTANCE_ID;
}

enum kafka_error consumer_check_room(const struct group_shard *shard, const struct group *group, int32_t size_max)
{
    int64_t size = group ? group_size(group) : 0, topics = group && group->consumer ? map_count(&group->consumer->topics.keys) : 0;
    if (size >= size_max || size * topics >= MEMBERS_TIMES_TOPICS_MAX) return KAFKA_GROUP_MAX_SIZE_REACHED;
    return shard_is_full(shard) ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE;
}

bool consumer_has_room_for_topics(const struct group *group, const struct name_set *names)
{
    int64_t added = 0;
    if (!group || !group->consumer) return true;
    for (int32_t i = 0; i < names->count; i++) added += !counted_set_has(&group->consumer->topics, names->items[i]);
    return added == 0 || group_size(group) * (map_count(&group->consumer->topics.keys) + added) <= MEMBERS_TIMES_TOPICS_MAX;
}

struct slice consumer_new_member_id(struct group_request *request)
{
    struct uuid id;
    char text[UUID_TEXT_SIZE];
    for (uint64_t high = request->random[0]; !uuid_from_random(high, request->random[1], &id);) high = ~high;
    uuid_text(id, text);
    return arena_copy(&request->arena, slice_str(text));
}

size_t consumer_owned_count(struct consumer_owned owned)
{
    size_t count = 0;
    for (int32_t i = 0; i < owned.count; i++) count += (size_t)owned.topics[i].partitions_count;
    return count;
}

size_t consumer_owned_in(struct consumer_owned owned, const struct held_set *set)
{
    size_t count = 0;
    for (int32_t i = 0; i < owned.count; i++)
        for (int32_t k = 0; k < owned.topics[i].partitions_count; k++)
            count += held_set_find(set, owned.topics[i].topic_id, owned.topics[i].partitions[k]) != NULL;
    return count;
}

bool consumer_owns_exactly(struct consumer_owned owned, const struct held_set *set)
{
    return owned.count >= 0 && consumer_owned_count(owned) == set->count && consumer_owned_in(owned, set) == set->count;
}

/* ---- timers ---- */

void consumer_member_heard(struct group_shard *shard, struct consumer_member *member)
{
    member->heard_ms = shard->now_ms;
    timer_set(shard, &member->session,
              consumer_member_is_classic(member) ? member->profile.session_timeout_ms
                                                 : consumer_setting_of(shard, member->group, CONSUMER_SESSION_TIMEOUT_MS));
}

void consumer_start_deadline(struct group_shard *shard, struct consumer_member *member)
{
    if (!heap_is_linked(&member->deadline.node)) timer_set(shard, &member->deadline, member->profile.rebalance_timeout_ms);
}

/* A classic member's deadline begins when it is told to join again. A member without a profile has only its session. */
static void time_revocation(struct group_shard *shard, struct consumer_member *member)
{
    if (consumer_member_is_classic(member)) return;
    if (member->holding.revoking.count > 0 && !slice_is_null(member->profile_bytes))
        consumer_start_deadline(shard, member);
    else
        timer_cancel(shard, &member->deadline);
}

void consumer_start_timers(struct group_shard *shard, struct group *group)
{
    MAP_FOR_EACH (&group->consumer->members, struct consumer_member, member) {
        if (!heap_is_linked(&member->session.node)) consumer_member_heard(shard, member);
        time_revocation(shard, member);
    }
}

static void expire_consumer_member(struct group_shard *shard, struct consumer_member *member, struct group_timer *timer,
                                   enum rebalance_cause cause)
{
    struct group *group = member->group;
    if (group->consumer->is_downgrading) {
        timer_set(shard, timer, DOWNGRADE_WAIT_MS);
        return;
    }
    consumer_remove_member(shard, member, cause);
    consumer_members_removed(shard, group);
    consumer_flush(shard, group);
}

void consumer_on_session_timeout(struct group_shard *shard, struct group_timer *timer)
{
    expire_consumer_member(shard, CONTAINER_OF(timer, struct consumer_member, session), timer, REBALANCE_MEMBER_TIMED_OUT);
}

void consumer_on_rebalance_timeout(struct group_shard *shard, struct group_timer *timer)
{
    struct consumer_member *member = CONTAINER_OF(timer, struct consumer_member, deadline);
    expire_consumer_member(shard, member, timer, consumer_member_is_classic(member) ? REBALANCE_NOT_REJOINED : REBALANCE_NOT_REVOKED);
}

/* ---- coming and going ---- */

static struct consumer_member *write_member_profile(struct group_shard *shard, struct group *group, struct slice id, struct slice bytes)
{
    consumer_write(shard, group, CONSUMER_RECORD_PROFILE, id, bytes);
    struct consumer_member *member = consumer_find_member(group, id);
    ASSERT(member != NULL);
    return member;
}

/* A regex that is new to the group raises the epoch when its topics are found. */
bool consumer_set_profile(struct group_shard *shard, struct group *group, struct slice id, const struct consumer_profile *profile,
                          struct slice bytes)
{
    const struct consumer_member *known = consumer_find_member(group, id);
    if (known && slice_equal(known->profile_bytes, bytes)) return false;
    struct consumer_profile before = known ? known->profile : consumer_blank_profile();
    bool has_new_names = !name_set_equal(&before.topics, &profile->topics), has_new_regex = !slice_equal(before.regex, profile->regex);
    bool has_new_wish = known && (!slice_equal(before.rack, profile->rack) || !slice_equal(before.assignor, profile->assignor));
    struct slice old_regex = text_copy(before.regex);
    struct consumer_member *member = write_member_profile(shard, group, id, bytes);
    const struct consumer_regex *regex = consumer_regex_of(member);
    consumer_regex_release(shard, group, old_regex);
    if (has_new_names || has_new_wish || (has_new_regex && (old_regex.n || (regex && !slice_is_null(regex->bytes))))) {
        consumer_remember(shard, group, known ? REBALANCE_RESUBSCRIBED : REBALANCE_MEMBER_JOINED, member);
        consumer_raise_epoch(shard, group);
    }
    text_free(old_regex);
    time_revocation(shard, member);
    return has_new_names || has_new_regex;
}

/* The epochs of the partitions become 0: a commit of the instance's next process is never too old for them. */
static struct held_set copy_without_epochs(const struct held_set *set)
{
    struct held_set copy = {0};
    held_set_add_all(&copy, set);
    return copy;
}

void consumer_suspend_member(struct group_shard *shard, struct consumer_member *member)
{
    struct consumer_holding holding = {.epoch = CONSUMER_EPOCH_AWAY,
                                       .previous_epoch = member->holding.previous_epoch,
                                       .assigned = copy_without_epochs(&member->holding.assigned)};
    member->group->consumer->type->write_holding(shard, member->group, member->id, &holding);
    held_set_deinit(&holding.assigned);
    timer_cancel(shard, &member->deadline);
}

/* The tombstones come first, because Kafka cannot load a log in which two members hold a partition. */
void consumer_replace_member(struct group_shard *shard, struct consumer_member *old, struct slice id)
{
    struct group *group = old->group;
    struct slice profile = text_copy(old->profile_bytes);
    struct held_set target = copy_without_epochs(&old->target);
    struct consumer_holding holding = {.epoch = CONSUMER_EPOCH_JOIN, .assigned = copy_without_epochs(&old->holding.assigned)};
    ASSERT(!consumer_find_member(group, id));
    consumer_write_member_tombstones(shard, old);
    consumer_write(shard, group, CONSUMER_RECORD_PROFILE, id, profile);
    group->consumer->type->write_target(shard, group, id, &target);
    group->consumer->type->write_holding(shard, group, id, &holding);
    text_free(profile);
    held_set_deinit(&target);
    held_set_deinit(&holding.assigned);
}

void consumer_remove_member(struct group_shard *shard, struct consumer_member *member, enum rebalance_cause cause)
{
    struct group *group = member->group;
    struct slice regex = text_copy(member->profile.regex);
    consumer_remember(shard, group, cause, member);
    consumer_write_member_tombstones(shard, member);
    consumer_regex_release(shard, group, regex);
    text_free(regex);
}

/* The record of the assignment epoch has a time, which in an empty group says since when its offsets are unused (G-EXP). */
void consumer_members_removed(struct group_shard *shard, struct group *group)
{
    if (consumer_can_downgrade(shard, group)) {
        consumer_downgrade(shard, group, true);
        return;
    }
    consumer_raise_epoch(shard, group);
    if (group_size(group) > 0) return;
    consumer_write_assignment_epoch(shard, group, group->consumer->assignment_epoch);
    group->consumer->assigned_ms = -1;
}

/* ---- reconciliation ---- */

bool consumer_wants_topic(const struct group_cluster *cluster, const struct consumer_member *member, struct uuid id)
{
    struct known_topic topic;
    if (!cluster->topic_by_id(cluster, id, &topic)) return false;
    if (name_set_has(&member->profile.topics, topic.name)) return true;
    const struct consumer_regex *regex = consumer_regex_of(member);
    return regex && name_set_has(&regex->topics, topic.name);
}

struct held_set consumer_wanted_part(const struct group_cluster *cluster, const struct consumer_member *member, const struct held_set *set)
{
    struct held_set wanted = {0};
    bool is_wanted = false;
    for (uint32_t i = 0; i < set->count; i++) {
        const struct held_partition *held = &set->items[i];
        if (i == 0 || !uuid_equal(held->topic_id, set->items[i - 1].topic_id))
            is_wanted = member->group->consumer->type->wants_topic(cluster, member, held->topic_id);
        if (is_wanted) held_set_add(&wanted, held->topic_id, held->partition, 0);
    }
    return wanted;
}

static bool may_still_own(struct consumer_owned owned, const struct held_set *set)
{
    return set->count > 0 && (owned.count < 0 || consumer_owned_in(owned, set) > 0);
}

bool consumer_is_held_by_other(const struct consumer_member *member, const struct held_partition *partition)
{
    if (held_set_find(&member->holding.assigned, partition->topic_id, partition->partition)) return false;
    if (held_set_find(&member->holding.revoking, partition->topic_id, partition->partition)) return false;
    return counted_set_has(&member->group->consumer->held, held_partition_key(partition));
}

bool consumer_is_blocked(const struct consumer_member *member)
{
    for (uint32_t i = 0; i < member->target.count; i++)
        if (consumer_is_held_by_other(member, &member->target.items[i])) return true;
    return false;
}

/* The member keeps those of `set` that are wanted, and is to revoke the others. */
static void keep_or_revoke(const struct held_set *set, const struct held_set *wanted, struct consumer_holding *next)
{
    for (uint32_t i = 0; i < set->count; i++) {
        const struct held_partition *held = &set->items[i];
        bool is_kept = held_set_find(wanted, held->topic_id, held->partition) != NULL;
        held_set_add(is_kept ? &next->assigned : &next->revoking, held->topic_id, held->partition, held->since_epoch);
    }
    held_set_sort(&next->revoking);
}

struct held_set consumer_unreleased(const struct consumer_member *member, const struct held_set *wanted)
{
    struct held_set unreleased = {0};
    for (const struct held_partition *held = wanted->items; held != held_set_end(wanted); held++)
        if (consumer_is_held_by_other(member, held) && !MUTANT("consumer_takes_held"))
            held_set_add(&unreleased, held->topic_id, held->partition, 0);
    return unreleased;
}

static void take_free_partitions(const struct consumer_member *member, const struct held_set *wanted, struct consumer_holding *next)
{
    struct held_set unreleased = member->group->consumer->type->unreleased(member, wanted);
    held_set_deinit(&next->revoking);
    next->epoch = member->group->consumer->assignment_epoch;
    next->progress = CONSUMER_SETTLED;
    for (uint32_t i = 0; i < wanted->count; i++) {
        const struct held_partition *partition = &wanted->items[i];
        if (held_set_find(&member->holding.assigned, partition->topic_id, partition->partition)) continue;
        if (held_set_find(&unreleased, partition->topic_id, partition->partition))
            next->progress = CONSUMER_AWAITING;
        else
            held_set_add(&next->assigned, partition->topic_id, partition->partition, next->epoch);
    }
    held_set_sort(&next->assigned);
    held_set_deinit(&unreleased);
}

static bool is_same_holding(const struct consumer_holding *a, const struct consumer_holding *b)
{
    return a->epoch == b->epoch && a->progress == b->progress && held_set_equal(&a->assigned, &b->assigned) &&
           held_set_equal(&a->revoking, &b->revoking);
}

/* A member first finishes the revocation that it was told; only what it has unsubscribed from is added to that. */
void consumer_reconcile(struct group_shard *shard, struct consumer_member *member, struct consumer_owned owned, bool is_resubscribed)
{
    const struct consumer_holding *now = &member->holding;
    if (now->epoch <= CONSUMER_EPOCH_JOIN) owned.count = 0; /* this process has been given nothing yet */
    bool is_busy = may_still_own(owned, &now->revoking);
    bool is_there = now->progress == CONSUMER_SETTLED && now->epoch == member->group->consumer->assignment_epoch;
    if ((is_busy || is_there) && !is_resubscribed) return;
    struct held_set wanted = consumer_wanted_part(shard->config->cluster, member, is_busy ? &now->assigned : &member->target);
    struct consumer_holding next = {.epoch = now->epoch, .previous_epoch = now->epoch, .progress = CONSUMER_REVOKING};
    keep_or_revoke(&now->assigned, &wanted, &next);
    if (is_busy) keep_or_revoke(&now->revoking, &(struct held_set){0}, &next);
    if (!may_still_own(owned, &next.revoking)) take_free_partitions(member, &wanted, &next);
    if (!is_same_holding(now, &next)) {
        member->group->consumer->type->write_holding(shard, member->group, member->id, &next);
        if (!is_busy) timer_cancel(shard, &member->deadline);
        time_revocation(shard, member);
    }
    held_set_deinit(&wanted);
    held_set_deinit(&next.assigned);
    held_set_deinit(&next.revoking);
}

/* ---- `skiff fault do` ---- */

static enum kafka_error evict_consumer_member(struct group_shard *shard, struct group *group, struct group_request *request)
{
    MAP_FOR_EACH (&group->consumer->members, struct consumer_member, member) {
        if (!group_request_evicts(request, member->id, member->profile.instance_id, member->profile.client_id)) continue;
        consumer_remove_member(shard, member, REBALANCE_FORCED);
        consumer_members_removed(shard, group);
        return KAFKA_NONE;
    }
    return KAFKA_UNKNOWN_MEMBER_ID;
}

static void revoke_all_partitions(struct group_shard *shard, struct consumer_member *member)
{
    const struct consumer_holding *now = &member->holding;
    struct consumer_holding next = {.epoch = now->epoch, .previous_epoch = now->previous_epoch, .progress = CONSUMER_REVOKING};
    if (now->epoch <= CONSUMER_EPOCH_JOIN || now->assigned.count == 0 || consumer_member_is_classic(member)) return;
    keep_or_revoke(&now->assigned, &(struct held_set){0}, &next);
    keep_or_revoke(&now->revoking, &(struct held_set){0}, &next);
    consumer_end_unit(member->group);
    member->group->consumer->type->write_holding(shard, member->group, member->id, &next);
    time_revocation(shard, member);
    held_set_deinit(&next.revoking);
}

/* A new epoch alone would give each member the same partitions, and no application would notice. So members revoke theirs, as if others
 * had joined and left again. */
static enum kafka_error rebalance_consumer_members(struct group_shard *shard, struct group *group)
{
    consumer_remember(shard, group, REBALANCE_FORCED, NULL);
    consumer_raise_epoch(shard, group);
    if (group->consumer->kind == GROUP_KIND_SHARE) return KAFKA_NONE;
    MAP_FOR_EACH (&group->consumer->members, struct consumer_member, member) revoke_all_partitions(shard, member);
    return KAFKA_NONE;
}

void consumer_on_forced_change(struct group_shard *shard, struct group *group, struct group_request *request)
{
    if (consumer_defers(shard, group, request)) return;
    consumer_answer(shard, group, request,
                    request->type == GROUP_EVICT ? evict_consumer_member(shard, group, request) : rebalance_consumer_members(shard, group));
}
