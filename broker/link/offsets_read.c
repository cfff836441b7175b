/* Takes a snapshot of the source (core/snapshots.h). The order of the reads makes its promises true:
 *
 * 1. The log starts come before the offsets, so no offset is below what Kafka Streams has purged.
 *
 * 2. The log ends come after the offsets, so they cover all output that those count as done.
 *
 * 3. A transaction's markers reach its offsets and its output at different times. If no transaction is being committed between 1 and 2,
 *    the ends cover the markers, too. Otherwise the copy has to be stable up to the ends, which takes as long as any open transaction.
 *
 * 4. If the offsets are the same after the ends, and none is in an open transaction, the ends cover no later transaction's commit. */
#include "broker/link/core/settings.h"
#include "broker/link/offsets_internal.h"
#include "common/mem.h"

#define LIST_GROUPS_VERSION  5
#define OFFSET_FETCH_VERSION 7 /* the first with require_stable */
#define ASK_RIGHTS_EVERY_US  600000000

void offsets_forget_group(struct offsets_job *offsets, struct link_group *group)
{
    (void)map_remove(&offsets->groups, slice_str(group->name));
    mem_free(group->assigned);
    mem_free(group->name);
    mem_free(group);
}

/* ---- topics ---- */

/* NULL: the source has deleted the topic that was copied. */
static const struct metadata_response_topics *source_of_copy(const struct link_topic *topic)
{
    const struct metadata_response_topics *source = source_topic(&topic->link->source.view, slice_str(topic->name));
    return source && linked_has_source(topic->linked, source->topic_id) ? source : NULL;
}

static bool is_listed_topic(const struct link_topic *topic) { return !topic->linked->has_ended && source_of_copy(topic); }

static bool follows_log_start(const struct link_topic *topic)
{
    return is_listed_topic(topic) && link_follows_start(topic->link->options, slice_str(topic->name));
}

static void add_snapshot_topics(struct offsets_job *offsets)
{
    struct arena *arena = &offsets->job.arena;
    Skiff__LinkMoment *moment = offsets->moment = PB_NEW(arena, link_moment);
    moment->topics = arena_calloc(arena, map_count(&offsets->job.link->topics), sizeof(void *));
    MAP_FOR_EACH (&offsets->job.link->topics, const struct link_topic, topic) {
        const struct metadata_response_topics *source = source_of_copy(topic);
        if (topic->linked->has_ended) continue;
        struct snapshot_topic *added =
            snapshot_add_topic(offsets->taken, slice_str(topic->name), topic->id, source ? SNAPSHOT_LISTED : SNAPSHOT_DELETED,
                               source ? source->partitions_count : 0);
        if (!source) continue;
        Skiff__LinkMomentTopic **place = &moment->topics[moment->n_topics++];
        *place = PB_NEW(arena, link_moment_topic);
        (*place)->name = added->name;
        (*place)->id = pb_uuid_data(&added->id);
        (*place)->ends = added->ends;
        (*place)->n_ends = (size_t)added->count;
        map_put(&offsets->places, slice_str(added->name), place);
    }
}

/* A partition with an error stays unlisted, and is treated like one that is behind. */
static void take_source_offsets(struct link_job *job, const struct list_offsets_response *response, bool is_start)
{
    CODEC_EACH (listed, response, topics) {
        const struct snapshot_topic *topic = map_get(&offsets_of(job)->taken->topics, listed->name);
        CODEC_EACH (partition, listed, partitions)
            if (topic && !partition->error_code && partition->partition_index >= 0 && partition->partition_index < topic->count)
                (is_start ? topic->starts : topic->ends)[partition->partition_index] = partition->offset;
    }
}

static void on_source_starts(struct link_job *job, void *, const void *response) { take_source_offsets(job, response, true); }

static void on_source_ends(struct link_job *job, void *, const void *response)
{
    take_source_offsets(job, response, false);
    offsets_of(job)->taken->ended_us = link_now_us(job->link);
}

/* The output of a pipeline may be in a topic or partition that is newer than our copy. */
static void add_lacking_topics(struct link_job *job)
{
    const struct link *link = job->link;
    struct snapshot *snapshot = offsets_of(job)->taken;
    MAP_FOR_EACH (&link->topics, const struct link_topic, topic) {
        struct snapshot_topic *taken = map_get(&snapshot->topics, slice_str(topic->name));
        const struct metadata_response_topics *source = source_of_copy(topic);
        if (taken && taken->count != (source ? source->partitions_count : 0)) taken->role = SNAPSHOT_LACKING;
    }
    MAP_FOR_EACH (&link_job_view(job)->by_name, const struct metadata_response_topics, source) {
        const struct link_topic *topic = map_get(&link->topics, source->name);
        bool is_wanted =
            topic ? !topic->linked->has_ended
                  : link_wants_topic(link->options, source->name) && !image_topic_by_name(link->links->options.image, source->name);
        if (is_wanted && !map_get(&snapshot->topics, source->name))
            (void)snapshot_add_topic(snapshot, source->name, UUID_ZERO, SNAPSHOT_LACKING, 0);
    }
}

/* ---- the list of groups ---- */

struct group_listing {
    int32_t broker_id;
    const struct list_groups_response_groups *listed;
    struct group_listing *next;
};

static void use_group_listing(struct link_group *group, const struct group_listing *listing)
{
    group->source_coordinator = listing->broker_id;
    group->state = listing->listed->group_state;
    group->has_consumer_protocol = slice_equal_str(listing->listed->group_type, "consumer");
    group->is_share = slice_equal_str(listing->listed->protocol_type, "share");
}

static bool is_copied_group(const struct link_job *job, struct slice name)
{
    return link_wants_group(job->link->options, name) && !memchr(name.p, 0, name.n);
}

static void on_source_groups(struct link_job *job, void *broker_id, const void *message)
{
    const struct list_groups_response *response = message;
    struct map *groups = &offsets_of(job)->groups;
    (void)link_job_check(job, response->error_code, "the source's groups", SLICE_NULL);
    CODEC_EACH (listed, response, groups) {
        if (!is_copied_group(job, listed->group_id)) continue;
        struct link_group *group = map_get(groups, listed->group_id);
        if (!group) {
            group = mem_alloc(sizeof *group);
            group->name = mem_strndup((const char *)listed->group_id.p, listed->group_id.n);
            map_put(groups, slice_str(group->name), group);
        }
        struct group_listing *listing = arena_alloc(&job->arena, sizeof *listing);
        *listing = (struct group_listing){*(const int32_t *)broker_id, listed, group->listings};
        group->listings = listing;
    }
}

static void list_source_groups(struct link_job *job, link_response_fn *handle)
{
    CODEC_EACH (broker, link_job_view(job)->metadata, brokers) {
        int32_t *broker_id = arena_alloc(&job->arena, sizeof *broker_id);
        *broker_id = broker->node_id;
        link_job_call_source(job, broker->node_id, API_LIST_GROUPS, LIST_GROUPS_VERSION, &(struct list_groups_request){0}, handle,
                             broker_id);
    }
}

void offsets_begin_snapshot(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    struct env *env = job->link->links->env;
    const struct metadata_response_topics *internal = source_topic(link_job_view(job), SLICE_LITERAL("__consumer_offsets"));
    for (int32_t i = 0; internal && i < internal->partitions_count; i++)
        if (internal->partitions[i].leader_id < 0) link_job_fail(job, "some groups have no coordinator at the source");
    snapshot_destroy(offsets->taken);
    offsets->taken = snapshot_create(env_now_us(env), env_wall_ms(env), env_random64(env));
    map_deinit(&offsets->places);
    map_init(&offsets->places, env_random64(env));
    add_snapshot_topics(offsets);
    MAP_FOR_EACH (&offsets->groups, struct link_group, group) {
        group->listings = NULL;
        group->state = SLICE_NULL;
    }
    link_job_list_offsets(job, follows_log_start, LIST_OFFSETS_EARLIEST, on_source_starts);
    list_source_groups(job, on_source_groups);
}

/* ---- their offsets ---- */

static bool is_group_readable(struct link_job *job, const struct link_group *group, enum kafka_error error)
{
    if (error == KAFKA_GROUP_AUTHORIZATION_FAILED)
        link_job_note(job, arena_explain(&job->arena, "group %s is not copied: the link lacks Describe on it", group->name));
    else if (error != KAFKA_GROUP_ID_NOT_FOUND)
        (void)link_job_check(job, error, "the source's group ", slice_str(group->name));
    return !error;
}

/* Sums of these do not depend on the order of the offsets. */
static uint64_t hash_source_offset(struct slice topic, int32_t partition, int64_t offset)
{
    return map_hash(map_hash((uint64_t)partition, topic), MAP_KEY(&offset));
}

/* NULL: the snapshot leaves that offset out. */
static Skiff__LinkMomentTopic **find_offset_place(struct link_job *job, struct slice topic, int32_t partition, int64_t offset)
{
    Skiff__LinkMomentTopic **place = map_get(&offsets_of(job)->places, topic);
    return place && offset >= 0 && partition >= 0 && (size_t)partition < (*place)->n_ends ? place : NULL;
}

static void add_group_offset(struct link_job *job, struct link_group *group, struct slice topic,
                             const struct offset_fetch_response_topics_partitions *found)
{
    /* A share group lists each partition that it has subscribed to. Kafka gives it the offset -1 until the first acknowledgement. */
    Skiff__LinkMomentTopic **place = find_offset_place(job, topic, found->partition_index, group->is_share ? 0 : found->committed_offset);
    if (!place) return;
    Skiff__LinkMomentOffset *offset = PB_NEW(&job->arena, link_moment_offset);
    offset->topic = (uint32_t)(place - offsets_of(job)->moment->topics);
    offset->partition = found->partition_index;
    offset->offset = found->committed_offset;
    offset->leader_epoch = found->committed_leader_epoch;
    offset->metadata = pb_lend_bytes(found->metadata);
    PB_ADD(&job->arena, group->read, offsets, offset);
    group->read_hash += hash_source_offset(topic, found->partition_index, found->committed_offset);
}

static void note_active_group(struct link_job *job, const struct link_group *group, struct slice topic)
{
    Skiff__LinkActiveGroup *active = PB_NEW(&job->arena, link_active_group);
    active->name = group->read->name;
    active->topic = arena_text(&job->arena, topic);
    PB_ADD(&job->arena, &job->findings, active_groups, active);
}

static void on_source_offsets(struct link_job *job, void *group, const void *message)
{
    const struct offset_fetch_response *response = message;
    if (!is_group_readable(job, group, response->error_code)) return;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (found, topic, partitions) {
            if (!found->error_code) add_group_offset(job, group, topic->name, found);
            if (found->error_code != KAFKA_UNSTABLE_OFFSET_COMMIT) continue;
            note_active_group(job, group, topic->name);
            offsets_of(job)->taken->lacks_offsets = true;
        }
}

static void on_source_share_offsets(struct link_job *job, void *group, const void *message)
{
    const struct describe_share_group_offsets_response *response = message;
    if (response->groups_count != 1 || !is_group_readable(job, group, response->groups->error_code)) return;
    CODEC_EACH (topic, response->groups, topics)
        CODEC_EACH (found, topic, partitions)
            if (is_group_readable(job, group, found->error_code))
                add_group_offset(job, group, topic->topic_name,
                                 &(struct offset_fetch_response_topics_partitions){.partition_index = found->partition_index,
                                                                                   .committed_offset = found->start_offset,
                                                                                   .committed_leader_epoch = -1});
}

static void on_source_group_state(struct link_job *job, void *context, const void *message)
{
    const struct describe_groups_response *response = message;
    struct link_group *group = context;
    CODEC_EACH (found, response, groups)
        if (is_group_readable(job, group, found->error_code)) group->state = found->group_state;
}

static void fetch_source_offsets(struct link_job *job, struct link_group *group, bool wants_stable, link_response_fn *handle)
{
    bool has_stable = source_version(link_job_view(job)->versions, API_OFFSET_FETCH, OFFSET_FETCH_VERSION) == OFFSET_FETCH_VERSION;
    struct offset_fetch_request request = {
        .group_id = slice_str(group->name), .topics_count = -1, .require_stable = has_stable && wants_stable};
    link_job_call_source(job, group->source_coordinator, API_OFFSET_FETCH, OFFSET_FETCH_VERSION, &request, handle, group);
}

static void read_link_group(struct link_job *job, struct link_group *group)
{
    struct slice name = slice_str(group->name);
    struct describe_share_group_offsets_request_groups share = {.group_id = name, .topics_count = -1};
    if (group->state.n == 0) /* ListGroups has it from Kafka 2.6 on */
        link_job_call_source(job, group->source_coordinator, API_DESCRIBE_GROUPS, DESCRIBE_GROUPS_VERSION,
                             &(struct describe_groups_request){.groups = &name, .groups_count = 1}, on_source_group_state, group);
    if (group->is_share)
        link_job_call_source(job, group->source_coordinator, API_DESCRIBE_SHARE_GROUP_OFFSETS, 0,
                             &(struct describe_share_group_offsets_request){.groups = &share, .groups_count = 1}, on_source_share_offsets,
                             group);
    else
        fetch_source_offsets(job, group, offsets_of(job)->is_urgent, on_source_offsets);
}

static bool is_source_broker_confirmed(const struct link_job *job, int32_t broker_id)
{
    const struct metadata_response_brokers *broker = source_broker(link_job_view(job), broker_id);
    return broker && source_is_confirmed(job->link->source.client, broker->host, broker->port, broker_id);
}

static void fail_for_shared_group(struct link_job *job, const struct link_group *group)
{
    link_job_fail(job, "several brokers of the source have group %.200s: if this lasts, check their advertised addresses and DNS",
                  group->name);
    source_doubt_unconfirmed(job->link->source.client);
}

/* A broker also lists a group that is moving away, and Kafka lists what is left of groups that more partitions of __consumer_offsets have
 * moved. But if it serves the group, both addresses lead to one broker, and the other's groups are missing. */
static void on_other_listers_offsets(struct link_job *job, void *group, const void *message)
{
    const struct offset_fetch_response *response = message;
    if (response->error_code != KAFKA_NOT_COORDINATOR) fail_for_shared_group(job, group);
}

static void on_source_coordinator(struct link_job *job, void *context, const void *message)
{
    const struct find_coordinator_response *response = message;
    struct link_group *group = context;
    if (!is_group_readable(job, group, response->error_code)) {
        for (const struct group_listing *listing = group->listings; listing; listing = listing->next)
            if (!is_source_broker_confirmed(job, listing->broker_id)) fail_for_shared_group(job, group);
        return;
    }
    group->source_coordinator = response->node_id;
    for (const struct group_listing *listing = group->listings; listing; listing = listing->next)
        if (listing->broker_id == response->node_id)
            use_group_listing(group, listing);
        else
            link_job_call_source(job, listing->broker_id, API_OFFSET_FETCH, OFFSET_FETCH_VERSION,
                                 &(struct offset_fetch_request){.group_id = slice_str(group->name)}, on_other_listers_offsets, group);
    group->read->is_share = group->is_share;
    read_link_group(job, group);
}

void offsets_read_groups(struct link_job *job)
{
    MAP_FOR_EACH (&offsets_of(job)->groups, struct link_group, group) {
        bool is_listed_once = group->listings && !group->listings->next;
        group->source_coordinator = -1;
        if (is_listed_once) use_group_listing(group, group->listings);
        group->read = PB_NEW(&job->arena, link_moment_group);
        group->read->name = arena_text(&job->arena, slice_str(group->name));
        group->read->is_share = group->is_share;
        group->read_hash = 0;
        if (is_listed_once)
            read_link_group(job, group);
        else /* it is deleted, has moved between two lists, or is in several */
            link_job_call_source(job, link_job_any_broker(job), API_FIND_COORDINATOR, FIND_COORDINATOR_VERSION,
                                 &(struct find_coordinator_request){.key = slice_str(group->name)}, on_source_coordinator, group);
    }
}

/* ---- transactions ---- */

/* 0: a coordinator is missing, or the link's login may not see them. A cluster has that topic only after its first transaction. */
static uint64_t hash_txn_coordinators(const struct source_view *view)
{
    const struct metadata_response_topics *internal = source_topic(view, SLICE_LITERAL("__transaction_state"));
    uint64_t hash = 1;
    if (!internal) return source_topic(view, SLICE_LITERAL("__consumer_offsets")) != NULL;
    CODEC_EACH (partition, internal, partitions) {
        if (!source_broker(view, partition->leader_id)) return 0;
        hash = map_hash(map_hash(hash, MAP_KEY(&partition->leader_id)), MAP_KEY(&partition->leader_epoch));
    }
    return hash;
}

static void on_transaction_rights(struct link_job *job, void *, const void *message)
{
    const struct describe_transactions_response *response = message;
    offsets_of(job)->rights_asked_us = link_now_us(job->link);
    CODEC_EACH (found, response, transaction_states)
        offsets_of(job)->transaction_rights =
            found->error_code == KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED ? RIGHTS_MISSING : RIGHTS_GRANTED;
}

static void on_source_commits(struct link_job *job, void *, const void *message)
{
    const struct list_transactions_response *response = message;
    if (response->error_code || response->transaction_states_count > 0 || response->unknown_state_filters_count > 0)
        offsets_of(job)->taken->has_all_markers = false;
}

/* ListTransactions silently leaves out the ids that the login may not see. A question about an id that nobody has shows that right. */
void offsets_list_transactions(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    struct list_transactions_request request;
    if (source_version(link_job_view(job)->versions, API_LIST_TRANSACTIONS, 0) < 0) {
        offsets->transaction_rights = RIGHTS_MISSING;
        return;
    }
    if (offsets->transaction_rights == RIGHTS_UNKNOWN || link_now_us(job->link) - offsets->rights_asked_us > ASK_RIGHTS_EVERY_US)
        link_job_call_source(job, link_job_any_broker(job), API_DESCRIBE_TRANSACTIONS, 0,
                             &(struct describe_transactions_request){&SLICE_LITERAL("~skiff-link"), 1}, on_transaction_rights, NULL);
    offsets->coordinators = hash_txn_coordinators(link_job_view(job));
    offsets->taken->has_all_markers = offsets->coordinators && offsets->transaction_rights != RIGHTS_MISSING;
    CODEC_INIT(list_transactions_request, &request);
    request.state_filters = &SLICE_LITERAL("PrepareCommit");
    request.state_filters_count = 1;
    CODEC_EACH (broker, link_job_view(job)->metadata, brokers)
        if (offsets->taken->has_all_markers)
            link_job_call_source(job, broker->node_id, API_LIST_TRANSACTIONS, 0, &request, on_source_commits, NULL);
}

void offsets_list_ends(struct link_job *job) { link_job_list_offsets(job, is_listed_topic, LIST_OFFSETS_LATEST, on_source_ends); }

/* ---- the second look ---- */

static void on_source_groups_again(struct link_job *job, void *, const void *message)
{
    const struct list_groups_response *response = message;
    struct offsets_job *offsets = offsets_of(job);
    if (response->error_code) offsets->taken->is_exact = false;
    CODEC_EACH (listed, response, groups)
        if (is_copied_group(job, listed->group_id) && !map_get(&offsets->groups, listed->group_id)) offsets->taken->is_exact = false;
}

static void on_source_offsets_again(struct link_job *job, void *context, const void *message)
{
    const struct offset_fetch_response *response = message;
    const struct link_group *group = context;
    bool is_stable = !response->error_code || response->error_code == KAFKA_GROUP_AUTHORIZATION_FAILED;
    uint64_t hash = 0;
    CODEC_EACH (topic, response, topics)
        CODEC_EACH (found, topic, partitions) {
            is_stable &= found->error_code != KAFKA_UNSTABLE_OFFSET_COMMIT;
            if (!found->error_code && find_offset_place(job, topic->name, found->partition_index, found->committed_offset))
                hash += hash_source_offset(topic->name, found->partition_index, found->committed_offset);
        }
    if (!is_stable || hash != group->read_hash) offsets_of(job)->taken->is_exact = false;
}

void offsets_read_groups_again(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    offsets->taken->has_all_markers &= offsets->transaction_rights == RIGHTS_GRANTED;
    offsets->taken->is_exact = offsets->seeks_exact && offsets->taken->has_all_markers && !offsets->taken->lacks_offsets;
    if (!offsets->taken->is_exact) return;
    list_source_groups(job, on_source_groups_again);
    MAP_FOR_EACH (&offsets->groups, struct link_group, group)
        if (!group->is_share && group->source_coordinator >= 0) fetch_source_offsets(job, group, true, on_source_offsets_again);
}

/* ---- the end ---- */

static void add_moment_group(struct link_job *job, const struct link_group *group)
{
    Skiff__LinkMoment *moment = offsets_of(job)->moment;
    Skiff__LinkMomentOffset **read = group->read->offsets;
    PB_ADD(&job->arena, moment, groups, group->read);
    if (!link_group_has_members(group)) return;
    for (size_t i = 0; i < group->read->n_offsets; i++)
        if (i == 0 || read[i]->topic != read[i - 1]->topic) note_active_group(job, group, slice_str(moment->topics[read[i]->topic]->name));
}

/* With that right the link sees a partition of each coordinator, by which it can check the broker's address. The topic does not exist
 * before the first group, and the list of topics does not tell an absent one from a hidden one. */
static void note_unchecked_broker(struct link_job *job)
{
    const char *ids = source_unchecked_brokers(link_job_view(job), &job->arena);
    if (!*ids || !link_wants_any_group(job->link->options)) return;
    link_job_note(job, arena_explain(&job->arena,
                                     "if the address of broker %s leads to another broker, its groups are not copied. If the source "
                                     "has groups, give the link Describe on the topic __consumer_offsets to have that checked",
                                     ids));
}

void offsets_end_snapshot(struct link_job *job)
{
    struct offsets_job *offsets = offsets_of(job);
    struct snapshot *snapshot = offsets->taken;
    add_lacking_topics(job);
    note_unchecked_broker(job);
    MAP_FOR_EACH (&offsets->groups, struct link_group, group) {
        offsets_add_assigned_topics(job, group);
        if (group->read->n_offsets > 0)
            add_moment_group(job, group);
        else if (!group->described_us)
            offsets_forget_group(offsets, group);
    }
    if (offsets->moment->n_groups == 0)
        link_job_note(job, SLICE_LITERAL("no group has offsets in these topics, as far as the link's login may see"));
    snapshot->has_all_markers &= offsets->coordinators == hash_txn_coordinators(link_job_view(job));
    snapshot->is_exact &= snapshot->has_all_markers;
    if (snapshot->is_exact) offsets->exact_read_us = snapshot->read_us;
    snapshot->moment = pb_pack_in(&snapshot->arena, &offsets->moment->base);
    snapshots_push(&offsets->snapshots, snapshot);
    offsets->taken = NULL;
}
