/* Reads the owner object, and carries out what replica_tier_claim.c decides. See tier_owner_internal.h. */
#include "broker/replication/tier_internal.h"
#include "broker/replication/tier_owner_internal.h"
#include "common/checked.h"
#include "common/config/config_rules.h"
#include "common/config/topic_config.h"
#include "common/crc32c.h"
#include "common/mem.h"
#include "common/str.h"
#include "controller/metadata/image_deleted.h"
#include "controller/metadata/records.h"

#include <stdio.h>

#define PERIOD_MIN_US 500000
#define PERIOD_MAX_US 10000000
/* This broker's metadata may lag behind the store, so a mismatch is reported only when it lasts. */
#define MISMATCH_PERIODS 2
#define HELD_PERIODS_MAX (2L * CLAIM_QUIET_PERIODS)
#define NEVER            INT64_MAX

struct tier_owner {
    struct tiers *tiers;
    struct store_fence fence;
    struct claim_facts facts;
    bool is_running, is_stopped;
    bool has_tiered_topic; /* only kept up to date before the first claim */
    int64_t own_since_us, seen_since_us;
    struct env_timer timer;
    struct store_call call;
    struct alter_tier proposal;
    /* The last read. */
    int64_t read_us;
    struct image_store_owner own_at_read;
    char version[STORE_VERSION_MAX];
    uint32_t retries;
    enum store_access access;  /* as it is told to the operator */
    int64_t mismatch_since_us; /* NEVER: the last read matched */
};

static struct env *owner_env(const struct tier_owner *owner) { return owner->tiers->manager->env; }
static const struct image *owner_image(const struct tier_owner *owner) { return owner->tiers->manager->image; }
static bool is_on_first_shard(const struct tier_owner *owner) { return owner->tiers->manager->options.share.index == 0; }
static bool is_proposer(const struct tier_owner *owner) { return owner->facts.own.next_token == owner->facts.new_token; }

/* A cluster without tiered topics leaves its store alone. */
static bool is_store_used(const struct tier_owner *owner) { return owner->facts.own.owner_id != 0 || owner->has_tiered_topic; }

static bool has_any_tiered_topic(const struct image *image)
{
    const char *name = topic_config_table[TOPIC_CONFIG_REMOTE_STORAGE_ENABLE].name;
    MAP_FOR_EACH (&image->topics, const struct image_topic, topic)
        if (topic_flag_is_on(slice_str(image_configs_get(&topic->configs, name)))) return true;
    return map_count(&image->tiers) > 0;
}

/* ---- when to read ---- */

/* A call that is under way sets the timer when it ends. */
static void read_owner_soon(struct tier_owner *owner)
{
    if (owner->is_running && !owner->call.internal) env_timer_set(owner_env(owner), &owner->timer, env_now_us(owner_env(owner)));
}

static void read_owner_later(struct tier_owner *owner, bool is_urgent)
{
    struct env *env = owner_env(owner);
    int64_t period_us = owner->facts.period_us;
    /* The random part keeps brokers from all proposing at once. */
    int64_t pause_us = period_us + (int64_t)(env_random64(env) % (uint64_t)(period_us / 4));
    if (is_urgent || store_fence_has_calls(&owner->fence)) pause_us = min_i64(tier_backoff_us(owner->retries++), period_us / 2);
    env_timer_set(env, &owner->timer, env_now_us(env) + pause_us);
}

static void on_call_held(struct store_fence *fence) { read_owner_soon(CONTAINER_OF(fence, struct tier_owner, fence)); }

static void on_owner_call_failed(struct tier_owner *owner)
{
    char reason[STORE_REASON_MAX];
    memcpy(reason, owner->call.reason, sizeof reason);
    tiers_report(owner->tiers, owner->call.key, reason);
    read_owner_later(owner, is_proposer(owner));
    store_fence_refuse(&owner->fence, NEVER, reason);
}

/* ---- telling ---- */

static const char *advice_on_access(enum store_access access)
{
    if (access == STORE_ACCESS_OTHER_CLUSTER) return "Give this cluster another remote.log.storage.url";
    return access == STORE_ACCESS_BEHIND ? "If this is a copy, give it another remote.log.storage.url" : "Check remote.log.storage.url";
}

static bool is_mismatch_lasting(const struct tier_owner *owner, enum store_access access, int64_t now_us)
{
    bool may_end_by_itself = access == STORE_ACCESS_OLDER || (access == STORE_ACCESS_BEHIND && owner->facts.own.is_recovered);
    int64_t periods = MISMATCH_PERIODS + (may_end_by_itself ? CLAIM_QUIET_PERIODS : 0);
    return now_us - owner->mismatch_since_us >= periods * owner->facts.period_us &&
           controller_channel_holds_lease(owner->tiers->manager->channel);
}

static void keep_out_of_store(struct tier_owner *owner, enum store_access access)
{
    const struct claim_facts *facts = &owner->facts;
    char reason[STORE_REASON_MAX];
    (void)snprintf(reason, sizeof reason,
                   "nothing is written or deleted: the object store %s (generation %lld there, %lld in the metadata). %s, or see what "
                   "`skiff doctor` says",
                   store_access_text(access), (long long)(facts->read == OWNER_PRESENT ? facts->seen.generation : 0),
                   (long long)facts->own.generation, advice_on_access(access));
    if (access != owner->access && is_on_first_shard(owner)) {
        log_line(env_logger(owner_env(owner)), LOG_ERROR, "tier", "%s", reason);
        env_mark(owner_env(owner), "a broker kept out of the object store");
    }
    owner->access = access;
    replica_manager_count_store_error(owner->tiers->manager);
    store_fence_refuse(&owner->fence, NEVER, reason);
}

static void note_store_access(struct tier_owner *owner, enum store_access access, int64_t now_us)
{
    if (store_access_keeps_out(access)) {
        owner->mismatch_since_us = min_i64(owner->mismatch_since_us, now_us);
        if (is_mismatch_lasting(owner, access, now_us)) keep_out_of_store(owner, access);
        return;
    }
    if (store_access_keeps_out(owner->access) && is_on_first_shard(owner))
        log_line(env_logger(owner_env(owner)), LOG_INFO, "tier", "the object store %s", store_access_text(access));
    owner->mismatch_since_us = NEVER;
    owner->access = access;
}

/* ---- acting ---- */

static void on_owner_written(struct store_call *call, enum err err, int64_t)
{
    struct tier_owner *owner = CONTAINER_OF(call, struct tier_owner, call);
    if (!err) tiers_note_trait(owner->tiers, STORE_LACKS_CONDITIONS, call->facts.lacks_conditions);
    if (!err)
        read_owner_soon(owner);
    else if (err == ERR_STALE)
        read_owner_later(owner, true);
    else
        on_owner_call_failed(owner);
}

static void write_owner_object(struct tier_owner *owner, enum store_access access)
{
    const struct claim_facts *facts = &owner->facts;
    Skiff__TierOwner message = SKIFF__TIER_OWNER__INIT;
    message.owner_id = facts->own.owner_id;
    message.generation = facts->own.next_generation;
    message.token = facts->own.next_token;
    if (store_access_keeps_out(access)) {
        log_line(env_logger(owner_env(owner)), LOG_WARN, "tier", "this cluster takes over the object store, which %s",
                 store_access_text(access));
        env_mark(owner_env(owner), "a cluster took the object store over");
    }
    /* Nothing tells a restart of all brokers from a clone whose original is stopped. */
    if (access == STORE_ACCESS_OWNER && facts->own.generation < facts->first_generation) {
        log_line(env_logger(owner_env(owner)), LOG_INFO, "tier",
                 "no other cluster has used the object store since this broker started, so this cluster writes and deletes there from now "
                 "on. If it is a copy of a stopped cluster, stop it now, and give it another remote.log.storage.url. The original then "
                 "needs `skiff store take-over`");
        env_mark(owner_env(owner), "a cluster resumed an idle object store");
    }
    struct buf *body = tier_encode(&message.base);
    owner->call = (struct store_call){.verb = STORE_PUT,
                                      .is_awaited = true,
                                      .body = env_piece_buf(body),
                                      .crc = crc32c(buf_slice(body)),
                                      .condition = facts->read == OWNER_ABSENT ? STORE_IF_ABSENT : STORE_IF_UNCHANGED,
                                      .done = on_owner_written};
    memcpy(owner->call.version, owner->version, sizeof owner->version);
    tier_owner_key(owner_image(owner)->cluster_id, owner->call.key);
    store_begin(owner->fence.inner, &owner->call);
    buf_unref(body);
}

static void note_manifests(struct tier_owner *owner)
{
    struct claim_facts *facts = &owner->facts;
    facts->has_manifests = false;
    if (facts->own.generation > 0 && facts->read != OWNER_ABSENT) return;
    MAP_FOR_EACH (&owner_image(owner)->tiers, const struct image_tier, tier) facts->has_manifests |= tier->manifest_token != 0;
}

/* If the metadata has moved on during the read, the object may match it as it was before. */
static struct claim_step decide_on_read(struct tier_owner *owner, int64_t now_us)
{
    struct claim_facts *facts = &owner->facts;
    facts->own_age_us = now_us - owner->own_since_us;
    facts->seen_age_us = now_us - owner->seen_since_us;
    facts->has_calls = store_fence_has_calls(&owner->fence);
    note_manifests(owner);
    struct claim_step step = claim_decide(facts);
    if (step.access == STORE_ACCESS_OWNER || facts->own.sequence == owner->own_at_read.sequence) return step;
    struct claim_facts before = *facts;
    before.own = owner->own_at_read;
    step = claim_decide(&before);
    step.action = CLAIM_WAIT;
    return step;
}

static void act_on_read(struct tier_owner *owner, int64_t now_us)
{
    struct claim_step step = decide_on_read(owner, now_us);
    bool is_unreported = store_access_keeps_out(step.access) && step.access != owner->access;
    if (step.may_write)
        store_fence_open(&owner->fence, owner->read_us);
    else
        store_fence_shut(&owner->fence);
    if (step.action == CLAIM_PROPOSE) {
        owner->proposal.owner = step.proposal;
        controller_channel_alter_tier(owner->tiers->manager->channel, &owner->proposal);
    }
    bool is_urgent = is_unreported || step.action == CLAIM_PROPOSE || owner->facts.own.sequence != owner->own_at_read.sequence;
    if (step.action == CLAIM_WRITE)
        write_owner_object(owner, step.access);
    else
        read_owner_later(owner, is_urgent);
    note_store_access(owner, step.access, now_us);
    store_fence_refuse(&owner->fence, now_us - HELD_PERIODS_MAX * owner->facts.period_us,
                       "this broker has not been able to confirm that the object store is this cluster's: that needs an active controller");
}

/* ---- reading ---- */

static void on_topics_page(struct store_call *call, enum err err, int64_t now_us);

static void list_stored_topics(struct tier_owner *owner, const char *after)
{
    owner->call = (struct store_call){.verb = STORE_LIST, .is_awaited = true, .done = on_topics_page};
    tier_topics_prefix(owner_image(owner)->cluster_id, owner->call.key);
    (void)snprintf(owner->call.after, sizeof owner->call.after, "%s", after);
    store_begin(owner->fence.inner, &owner->call);
}

/* Sets `after` to where the next topic's keys begin. */
static void note_stored_topic(struct tier_owner *owner, struct slice key, char after[static STORE_KEY_MAX])
{
    const struct image *image = owner_image(owner);
    size_t depth = min_size(strlen(owner->call.key), key.n);
    struct slice rest = slice_make(key.p + depth, key.n - depth), folder;
    struct uuid id;
    (void)snprintf(after, STORE_KEY_MAX, "%.*s", SLICE_ARG(key));
    if (owner->facts.topics == STORED_TOPICS_KNOWN || !str_split(&rest, '/', &folder) || !uuid_parse(folder, &id)) return;
    (void)snprintf(after, STORE_KEY_MAX, "%.*s0", (int)(depth + folder.n), (const char *)key.p); /* '0' follows '/' */
    bool is_known = image_topic_or_deleted(image, id) || map_get(&image->leftovers, MAP_KEY(&id));
    owner->facts.topics = is_known ? STORED_TOPICS_KNOWN : STORED_TOPICS_FOREIGN;
}

static void on_topics_page(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_owner *owner = CONTAINER_OF(call, struct tier_owner, call);
    char after[STORE_KEY_MAX] = "";
    if (err && err != ERR_DENIED) {
        on_owner_call_failed(owner);
        return;
    }
    if (err) owner->facts.topics = STORED_TOPICS_UNLISTED;
    struct slice rest = err ? SLICE_NULL : buf_slice(call->bytes), key;
    while (str_split(&rest, '\n', &key) && key.n > 0) note_stored_topic(owner, key, after);
    buf_unref(call->bytes);
    call->bytes = NULL;
    if (call->has_more && after[0] && owner->facts.topics != STORED_TOPICS_KNOWN)
        list_stored_topics(owner, after);
    else
        act_on_read(owner, now_us);
}

static enum owner_read take_owner_object(struct tier_owner *owner, struct slice bytes, int64_t now_us)
{
    struct arena arena;
    const Skiff__TierOwner *message = tier_decode(&skiff__tier_owner__descriptor, bytes, &arena);
    struct owner_object seen = {0};
    if (message) seen = (struct owner_object){message->owner_id, message->generation, message->token};
    arena_deinit(&arena);
    if (seen.owner_id == 0 || seen.generation <= 0 || seen.generation > STORE_GENERATION_MAX / 2) return OWNER_DAMAGED;
    if (owner_object_equal(seen, owner->facts.seen)) return OWNER_PRESENT;
    owner->facts.seen_changes += owner->facts.seen.generation > 0;
    owner->facts.seen_before = owner->facts.seen;
    owner->facts.seen = seen;
    owner->seen_since_us = now_us;
    return OWNER_PRESENT;
}

static void on_owner_read(struct store_call *call, enum err err, int64_t now_us)
{
    struct tier_owner *owner = CONTAINER_OF(call, struct tier_owner, call);
    struct claim_facts *facts = &owner->facts;
    /* Without the right to list, S3 denies the read of a missing object. The conditional write tells the two apart. */
    bool is_absent = err == ERR_NOT_FOUND || (err == ERR_DENIED && (facts->own.generation == 0 || facts->is_ordered));
    if (err && !is_absent && err != ERR_LIMIT) {
        owner->access = STORE_ACCESS_UNKNOWN;
        on_owner_call_failed(owner);
        return;
    }
    if (!err && is_on_first_shard(owner)) tiers_note_trait(owner->tiers, STORE_KEEPS_VERSIONS, call->facts.is_versioned);
    facts->read = is_absent ? OWNER_ABSENT : err ? OWNER_DAMAGED : take_owner_object(owner, buf_slice(call->bytes), now_us);
    memcpy(owner->version, call->version, sizeof owner->version);
    buf_unref(call->bytes);
    call->bytes = NULL;
    note_manifests(owner);
    facts->topics = claim_needs_topics(facts) ? STORED_TOPICS_NONE : STORED_TOPICS_UNLISTED;
    if (claim_needs_topics(facts))
        list_stored_topics(owner, "");
    else
        act_on_read(owner, now_us);
}

static void on_owner_timer(struct env_timer *timer, int64_t now_us)
{
    struct tier_owner *owner = CONTAINER_OF(timer, struct tier_owner, timer);
    const struct image_store_owner *proposed = &owner->proposal.owner;
    if (is_on_first_shard(owner) && owner->facts.own.owner_id == 0) owner->has_tiered_topic = has_any_tiered_topic(owner_image(owner));
    bool is_busy = is_proposer(owner) || owner->mismatch_since_us != NEVER || proposed->sequence > owner->facts.own.sequence;
    bool is_due = is_busy || store_fence_has_calls(&owner->fence) || (is_on_first_shard(owner) && is_store_used(owner));
    if (!is_due && is_on_first_shard(owner)) read_owner_later(owner, false);
    if (!is_due || owner->call.internal) return;
    owner->read_us = now_us;
    owner->own_at_read = owner->facts.own;
    owner->call = (struct store_call){
        .verb = STORE_GET, .is_awaited = true, .is_whole = true, .size = STORE_VERSIONED_BYTES_MAX, .done = on_owner_read};
    tier_owner_key(owner_image(owner)->cluster_id, owner->call.key);
    store_begin(owner->fence.inner, &owner->call);
}

/* ---- life ---- */

static bool is_takeover_ordered(const struct image *image)
{
    const char *text = image_configs_get(image_broker_configs(image, NO_BROKER), config_table[CONFIG_REMOTE_LOG_STORAGE_TAKE_OVER].name);
    int64_t generation = -1;
    return text && str_parse_i64(slice_str(text), &generation) && generation == image->store_owner.generation;
}

void tier_owner_on_metadata(struct tier_owner *owner)
{
    const struct image *image = owner_image(owner);
    struct claim_facts *facts = &owner->facts;
    if (owner->is_stopped) return;
    bool is_new = !owner->is_running || image->store_owner.sequence != facts->own.sequence;
    bool was_ordered = facts->is_ordered;
    if (!owner->is_running) facts->first_generation = max_i64(image->store_owner.generation, image->store_owner.next_generation) + 1;
    owner->is_running = true;
    facts->own = image->store_owner;
    facts->is_ordered = is_takeover_ordered(image);
    if (facts->own.token == facts->new_token) facts->new_token = env_random64(owner_env(owner)) | 1;
    if (is_new) {
        owner->own_since_us = env_now_us(owner_env(owner));
        owner->retries = 0;
    }
    bool is_waiting = is_proposer(owner) || store_fence_has_calls(&owner->fence) || owner->access != STORE_ACCESS_OWNER;
    if ((is_new && is_waiting) || facts->is_ordered != was_ordered || !heap_is_linked(&owner->timer.node)) read_owner_soon(owner);
}

enum store_access tier_owner_access(const struct tier_owner *owner)
{
    bool is_in_doubt = owner->mismatch_since_us < env_now_us(owner_env(owner)) - owner->facts.period_us;
    if (is_in_doubt && !store_access_keeps_out(owner->access)) return STORE_ACCESS_UNKNOWN;
    return owner->access == STORE_ACCESS_UNKNOWN && !is_store_used(owner) ? STORE_ACCESS_UNCLAIMED : owner->access;
}

struct store *tier_owner_store(struct tier_owner *owner) { return &owner->fence.store; }

struct tier_owner *tier_owner_create(struct tiers *tiers, struct store *store)
{
    struct env *env = tiers->manager->env;
    struct tier_owner *owner = mem_alloc(sizeof *owner);
    owner->tiers = tiers;
    owner->access = STORE_ACCESS_UNKNOWN;
    owner->mismatch_since_us = NEVER;
    owner->facts.period_us = min_i64(max_i64(tier_interval_us(tiers), PERIOD_MIN_US), PERIOD_MAX_US);
    owner->facts.new_id = env_random64(env) | 1;
    owner->facts.new_token = env_random64(env) | 1;
    store_fence_init(&owner->fence, env, store, on_call_held);
    env_timer_init(&owner->timer, on_owner_timer);
    return owner;
}

void tier_owner_stop(struct tier_owner *owner)
{
    owner->is_running = false;
    owner->is_stopped = true;
    env_timer_clear(owner_env(owner), &owner->timer);
    store_cancel(owner->fence.inner, &owner->call);
    controller_channel_cancel_tier(&owner->proposal);
}

void tier_owner_destroy(struct tier_owner *owner)
{
    if (!owner) return;
    store_close(&owner->fence.store);
    mem_free(owner);
}
