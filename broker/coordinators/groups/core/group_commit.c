/* OffsetCommit, TxnOffsetCommit, OffsetFetch, OffsetDelete, DeleteGroups, all versions. See group_offsets.h, group_internal.h.
 *
 * An OffsetCommit takes effect when its record is committed in the log (G-OFFMON). Several commits of a group may be on their way, and take
 * effect in the order of the log. Requests that delete offsets also delete those that are still on their way or staged. */
#include "broker/coordinators/groups/core/group_internal.h"

#include "common/assert.h"
#include "common/checked.h"
#include "common/hidden_name.h"
#include "common/mutant.h"
#include "proto/offset_origin.h"

/* ---- OffsetCommit ---- */

enum offset_room { ROOM_FOR_NEW_OFFSETS, ROOM_FOR_LONGER_METADATA, ROOM_FOR_NO_GROWTH };

/* This is asked once for a request, because it looks up the group's id, which may be long. */
static enum offset_room find_offset_room(const struct group_shard *shard)
{
    if (!shard_is_full(shard)) return ROOM_FOR_NEW_OFFSETS;
    return shard_is_exhausted(shard) ? ROOM_FOR_NO_GROWTH : ROOM_FOR_LONGER_METADATA;
}

static enum kafka_error check_offset_partition(const struct group_shard *shard, enum offset_room room, const struct group_topic *topic,
                                               const struct offset_commit_request_partitions *in)
{
    if (offset_metadata_is_too_large(shard, in->committed_metadata)) return KAFKA_OFFSET_METADATA_TOO_LARGE;
    if (room == ROOM_FOR_NEW_OFFSETS) return KAFKA_NONE;
    struct committed_offset known;
    if (!group_offsets_find(topic, in->partition_index, &known)) return KAFKA_INVALID_COMMIT_OFFSET_SIZE;
    return in->committed_metadata.n > known.metadata.n && room == ROOM_FOR_NO_GROWTH ? KAFKA_INVALID_COMMIT_OFFSET_SIZE : KAFKA_NONE;
}

static void add_commit(const struct group_shard *shard, struct group_batch *batch, const struct group_request *request,
                       const struct offset_commit_request_topics *topic, const struct offset_commit_request_partitions *partition,
                       int64_t commit_ms)
{
    int64_t retention_ms = request->in.commit->retention_time_ms;
    int64_t expire_ms = retention_ms == -1 ? -1 : max_i64(saturating_add_i64(shard->wall_ms, retention_ms), 0);
    struct offset_commit_value value = {
        .offset = partition->committed_offset,
        .leader_epoch = partition->committed_leader_epoch,
        .metadata = slice_is_null(partition->committed_metadata) ? SLICE_LITERAL("") : partition->committed_metadata,
        .commit_timestamp = commit_ms,
        .expire_timestamp = expire_ms,
        .topic_id = topic->topic_id,
        .skiff_is_copied = request->in.commit->skiff_origin != OFFSET_FROM_CONSUMER,
    };
    batch_add_offset(batch, topic->name, partition->partition_index, &value);
}

/* Refuses a batch that is too large for any log while it is still small in memory: each record has the group's id, which may be long.
 * Returns the number of records that were submitted. */
static size_t submit_or_answer(struct group_shard *shard, struct group_batch *batch, struct group_request *request)
{
    size_t count = batch->append.count;
    if (count > 0 && !batch_is_too_large(batch)) {
        batch_submit(shard, batch, request);
        return count;
    }
    if (count > 0)
        request_fail(shard, request, append_error_to_client(KAFKA_MESSAGE_TOO_LARGE));
    else
        request_complete(shard, request);
    batch_destroy(batch);
    return 0;
}

/* `link` is NULL unless the request copies offsets. */
static void add_topic_commits(const struct group_shard *shard, struct group_batch *batch, struct group_request *request, int32_t at,
                              const struct link_commit *link, enum offset_room room)
{
    const struct offset_commit_request_topics *in = &request->in.commit->topics[at];
    const struct group_topic *topic = group_offsets_topic(&batch->group->offsets, in->name);
    struct known_topic known;
    bool has_losses = find_topic_with_losses(shard, in->name, &known);
    enum kafka_error topic_error = KAFKA_NONE;
    bool takes_topic = !link || link_commit_takes_topic(link, in->name, &topic_error);
    for (int32_t k = 0; k < in->partitions_count; k++) {
        const struct offset_commit_request_partitions *partition = &in->partitions[k];
        bool is_taken =
            takes_topic && (!link || link_commit_takes_offset(link, in, partition->partition_index, partition->committed_offset));
        int64_t commit_ms = has_losses ? commit_time_after_losses(shard, &known, partition->partition_index) : shard->wall_ms;
        enum kafka_error error = is_taken ? check_offset_partition(shard, room, topic, partition) : topic_error;
        request->out.commit.topics[at].partitions[k].error_code = error;
        if (is_taken && error == KAFKA_NONE && !batch_is_too_large(batch)) add_commit(shard, batch, request, in, partition, commit_ms);
    }
}

static bool is_from_link(const struct group_request *request)
{
    return request->in.commit->skiff_origin == OFFSET_FROM_LINK || request->in.commit->skiff_origin == OFFSET_FROM_OLD_LINK;
}

static void commit_offset(struct group_shard *shard, struct group *group, struct group_request *request)
{
    struct group_batch *batch = batch_create(group, BATCH_OFFSETS);
    /* cppcheck-suppress uninitvar ; link_commit_init() fills it. */
    struct link_commit decision, *link = is_from_link(request) ? &decision : NULL;
    if (request->is_transactional) {
        batch->producer_id = request->producer_id;
        batch->append.transactional = request;
    }
    group_request_fail(request, KAFKA_NONE);
    if (link) link_commit_init(link, shard, group, request);
    enum offset_room room = find_offset_room(shard);
    for (int32_t i = 0; i < request->in.commit->topics_count; i++) add_topic_commits(shard, batch, request, i, link, room);
    if (link) link_commit_deinit(link);
    shard->counters.offset_commits += submit_or_answer(shard, batch, request);
}

static bool has_partitions(const struct offset_commit_request *in)
{
    for (int32_t i = 0; i < in->topics_count; i++)
        if (in->topics[i].partitions_count > 0) return true;
    return false;
}

static void commit_to_unknown(struct group_shard *shard, struct group_request *request)
{
    const struct offset_commit_request *in = request->in.commit;
    if (in->generation_id_or_member_epoch >= 0)
        request_fail(shard, request, request->version >= 9 ? KAFKA_GROUP_ID_NOT_FOUND : KAFKA_ILLEGAL_GENERATION);
    else if (!has_partitions(in))
        request_complete(shard, request);
    else if (shard_is_full(shard))
        request_fail(shard, request, KAFKA_COORDINATOR_NOT_AVAILABLE);
    else {
        struct group *group = classic_create(shard, request->group_id);
        commit_offset(shard, group, request);
        if (group->batch_count == 0) group_destroy(shard, group);
    }
}

void on_offset_commit(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    if (!group) {
        commit_to_unknown(shard, request);
        return;
    }
    if (request_waits(shard, group, request)) return;
    enum kafka_error error = group->type->has_offsets ? KAFKA_NONE : KAFKA_GROUP_ID_NOT_FOUND;
    if (error == KAFKA_NONE && !is_from_link(request)) error = group->type->admit_commit(shard, group, request);
    /* A staged offset takes memory even if the group has its key already. */
    if (error == KAFKA_NONE && request->is_transactional && shard_is_exhausted(shard)) error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (error != KAFKA_NONE) {
        request_fail(shard, request, error);
        return;
    }
    commit_offset(shard, group, request);
}

/* ---- OffsetFetch ---- */

/* False: the answer has passed its budget. */
static bool take_answer_room(struct group_request *request, size_t bytes)
{
    if (!request->room) return true;
    request->is_too_much |= bytes > *request->room;
    *request->room = request->is_too_much ? 0 : *request->room - bytes;
    return !request->is_too_much;
}

static void fill_fetched(struct group_request *request, const struct committed_offset *offset, int32_t index,
                         struct offset_fetch_response_groups_topics_partitions *out)
{
    out->partition_index = index;
    out->committed_offset = offset ? offset->offset : -1;
    out->committed_leader_epoch = offset ? offset->leader_epoch : -1;
    out->metadata = offset && take_answer_room(request, sizeof *out + offset->metadata.n) ? arena_copy(&request->arena, offset->metadata)
                                                                                          : SLICE_LITERAL("");
    out->error_code = KAFKA_NONE;
    out->skiff_is_copied = offset && offset->is_copied && request->wants_origin;
}

/* False for an offset of an earlier topic of the same name, which was deleted. `id` is zero if no topic had the name when the
 * request came. */
static bool is_of_topic(const struct group_shard *shard, const struct committed_offset *offset, struct uuid id)
{
    const struct group_cluster *cluster = shard->config->cluster;
    struct known_topic topic;
    if (uuid_is_zero(offset->topic_id)) return true;
    if (!uuid_is_zero(id)) return uuid_equal(id, offset->topic_id);
    return !cluster || cluster->topic_by_id(cluster, offset->topic_id, &topic); /* it may have been undeleted while the request waited */
}

/* False: the client must ask again. */
static bool fetch_asked(const struct group_shard *shard, const struct group *group, struct group_request *request)
{
    const struct group_cluster *cluster = shard->config->cluster;
    const struct offset_fetch_request_groups *in = request->in.fetch;
    struct offset_fetch_response_groups *out = &request->out.fetch;
    out->topics = CODEC_NEW(&request->arena, offset_fetch_response_groups_topics, (size_t)in->topics_count);
    out->topics_count = in->topics_count;
    for (int32_t i = 0; i < in->topics_count; i++) {
        const struct offset_fetch_request_groups_topics *asked = &in->topics[i];
        struct offset_fetch_response_groups_topics *to = &out->topics[i];
        const struct group_topic *topic = group && !hidden_name_is(asked->name) ? group_offsets_topic(&group->offsets, asked->name) : NULL;
        struct known_topic known;
        bool is_guarded = topic && cluster && cluster->epoch_at_risk && cluster->topic_by_name(cluster, asked->name, &known);
        to->name = asked->name;
        to->topic_id = asked->topic_id;
        to->partitions_count = asked->partition_indexes_count;
        to->partitions = CODEC_NEW(&request->arena, offset_fetch_response_groups_topics_partitions, (size_t)to->partitions_count);
        for (int32_t k = 0; k < to->partitions_count; k++) {
            struct committed_offset offset;
            bool is_known = group_offsets_find(topic, asked->partition_indexes[k], &offset) && is_of_topic(shard, &offset, asked->topic_id);
            if (is_known && is_guarded && !guard_against_loss(shard, &known, request->version, &offset)) return false;
            fill_fetched(request, is_known ? &offset : NULL, asked->partition_indexes[k], &to->partitions[k]);
        }
    }
    return true;
}

static void fetch_all(const struct group_shard *shard, const struct group *group, struct group_request *request)
{
    struct offset_fetch_response_groups *out = &request->out.fetch;
    if (group && !take_answer_room(request, group->offsets.count * sizeof(struct uuid))) return;
    out->topics_count = group ? (int32_t)map_count(&group->offsets.topics) : 0;
    out->topics = CODEC_NEW(&request->arena, offset_fetch_response_groups_topics, (size_t)out->topics_count);
    if (!group) return;
    struct offset_fetch_response_groups_topics *to = out->topics;
    struct uuid *ids = arena_calloc(&request->arena, group->offsets.count, sizeof *ids);
    request->fetched_ids = ids;
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, topic) {
        if (hidden_name_is(group_topic_name(topic))) continue;
        to->name = arena_copy(&request->arena, group_topic_name(topic));
        struct known_topic known;
        bool has_losses = find_topic_with_losses(shard, to->name, &known);
        uint32_t count = group_topic_count(topic);
        to->partitions_count = (int32_t)count;
        to->partitions = CODEC_NEW(&request->arena, offset_fetch_response_groups_topics_partitions, count);
        for (uint32_t k = 0; k < count; k++) {
            struct committed_offset offset = group_topic_at(topic, k);
            if (has_losses) (void)lower_to_losses(shard, &known, &offset);
            fill_fetched(request, &offset, offset.partition, &to->partitions[k]);
            to->partitions[k].skiff_is_overdue =
                request->wants_origin && group_offset_is_overdue(shard, group, topic, &offset, shard->wall_ms);
            *ids++ = offset.topic_id;
        }
        to++;
    }
    out->topics_count = (int32_t)(to - out->topics);
}

/* A consumer that began at the old offset would process records again whose results a transaction is about to commit (KIP-447). */
static void withhold_unstable(const struct group *group, struct group_request *request)
{
    for (int32_t i = 0; i < request->out.fetch.topics_count; i++) {
        const struct offset_fetch_response_groups_topics *topic = &request->out.fetch.topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            struct offset_fetch_response_groups_topics_partitions *out = &topic->partitions[k];
            if (!staged_has(group, topic->name, out->partition_index) || MUTANT("staged_offset_is_stable")) continue;
            fill_fetched(request, NULL, out->partition_index, out);
            out->error_code = KAFKA_UNSTABLE_OFFSET_COMMIT;
        }
    }
}

void answer_offset_fetch(struct group_shard *shard, struct group_request *request)
{
    const struct group *group = group_get(shard, request->group_id);
    if (group && group_awaits_offsets(shard, group)) {
        request_fail(shard, request, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    request->out.fetch.group_id = request->group_id;
    if (request->in.fetch->topics_count < 0) {
        fetch_all(shard, group, request);
    } else if (!fetch_asked(shard, group, request)) {
        request_fail(shard, request, KAFKA_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    if (group && group->staged_count > 0 && request->require_stable) withhold_unstable(group, request);
    request_complete(shard, request);
}

void on_offset_fetch(struct group_shard *shard, struct group_request *request)
{
    const struct group *group = group_get(shard, request->group_id);
    struct group_batch *batch = group && group->batch_count > 0 && request->require_stable ? batch_newest(shard, group) : NULL;
    bool checks_member = group && group->type->has_offsets && group->type->check_fetch;
    enum kafka_error error = checks_member ? group->type->check_fetch(group, request->in.fetch) : KAFKA_NONE;
    if (error != KAFKA_NONE)
        request_fail(shard, request, error);
    else if (batch)
        request_waits_for_batch(shard, batch, request);
    else
        answer_offset_fetch(shard, request);
}

/* ---- OffsetDelete ---- */

static enum kafka_error check_offset_delete(const struct group *group)
{
    if (!group || !group->type->has_offsets) return KAFKA_GROUP_ID_NOT_FOUND;
    return group->state == GROUP_EMPTY || group_is_consumer(group) ? KAFKA_NONE : KAFKA_NON_EMPTY_GROUP;
}

struct deletion {
    struct group *group;
    struct group_batch *batch;
    struct arena *arena;
    struct map subscribed; /* topic -> bool */
    struct map under_way;  /* keys of offsets that are on their way to the log */
};

/* Reads the subscriptions and the batches once for the whole request, however many partitions it names. */
static void begin_deletion(struct deletion *d, const struct group_shard *shard, const struct offset_delete_request *in)
{
    bool *marks = arena_calloc(d->arena, (size_t)in->topics_count, sizeof *marks);
    d->batch = batch_create(d->group, BATCH_OFFSETS);
    map_init(&d->subscribed, shard->seed);
    map_init(&d->under_way, shard->seed);
    for (int32_t i = 0; i < in->topics_count; i++)
        if (!map_get(&d->subscribed, in->topics[i].name)) map_put(&d->subscribed, in->topics[i].name, &marks[i]);
    d->group->type->mark_subscribed(d->group, &d->subscribed);
    batch_note_offsets_under_way(shard, d->group, &d->under_way);
}

static void end_offset_deletion(struct deletion *d)
{
    map_deinit(&d->subscribed);
    map_deinit(&d->under_way);
}

static void delete_topic(const struct deletion *d, const struct offset_delete_request_topics *from,
                         struct offset_delete_response_topics *to)
{
    const bool *is_subscribed = map_get(&d->subscribed, from->name);
    const struct group_topic *topic = group_offsets_topic(&d->group->offsets, from->name);
    ASSERT(is_subscribed != NULL);
    to->name = from->name;
    to->partitions = CODEC_NEW(d->arena, offset_delete_response_partitions, (size_t)from->partitions_count);
    to->partitions_count = from->partitions_count;
    for (int32_t k = 0; k < from->partitions_count; k++) {
        int32_t index = from->partitions[k].partition_index;
        to->partitions[k].partition_index = index;
        to->partitions[k].error_code = *is_subscribed ? KAFKA_GROUP_SUBSCRIBED_TO_TOPIC : KAFKA_NONE;
        if (*is_subscribed || batch_is_too_large(d->batch)) continue;
        if (group_offsets_has(topic, index) || staged_has(d->group, from->name, index) ||
            offset_key_find(&d->under_way, d->group->id, from->name, index))
            batch_add_offset_tombstone(d->batch, from->name, index);
    }
}

static void delete_offsets(struct group_shard *shard, struct group *group, struct group_request *request)
{
    const struct offset_delete_request *in = request->in.offset_delete;
    struct offset_delete_response *out = &request->out.offset_delete;
    struct deletion deletion = {.group = group, .arena = &request->arena};
    begin_deletion(&deletion, shard, in);
    out->topics = CODEC_NEW(&request->arena, offset_delete_response_topics, (size_t)in->topics_count);
    out->topics_count = in->topics_count;
    for (int32_t i = 0; i < in->topics_count; i++) delete_topic(&deletion, &in->topics[i], &out->topics[i]);
    shard->counters.offsets_deleted += submit_or_answer(shard, deletion.batch, request);
    end_offset_deletion(&deletion);
}

void on_offset_delete(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    if (group && request_waits(shard, group, request)) return;
    enum kafka_error error = check_offset_delete(group);
    if (error == KAFKA_NONE)
        delete_offsets(shard, group, request);
    else
        request_fail(shard, request, error);
}

/* ---- DeleteGroups, one of them ---- */

/* Writes tombstones for all offsets, and returns the last batch. The group's own tombstone is in it only if there is no other batch, which
 * the log could refuse: an offset without a tombstone would be back when compaction has removed that of the group. */
static struct group_batch *add_all_tombstones(struct group_shard *shard, struct group *group)
{
    struct group_batch *batch = batch_create(group, BATCH_OFFSETS);
    uint64_t token_before = shard->last_token;
    batch_add_tombstones_under_way(shard, batch, SLICE_NULL);
    MAP_FOR_EACH (&group->offsets.topics, const struct group_topic, topic) {
        for (uint32_t i = 0; i < group_topic_count(topic); i++) {
            batch = batch_with_room(shard, batch);
            batch_add_offset_tombstone(batch, group_topic_name(topic), group_topic_at(topic, i).partition);
        }
    }
    MAP_FOR_EACH (&group->staged, const struct staged_key, key) {
        if (group_offsets_has(group_offsets_topic(&group->offsets, key->topic), key->partition)) continue;
        batch = batch_with_room(shard, batch);
        batch_add_offset_tombstone(batch, key->topic, key->partition);
    }
    batch->kind = BATCH_DELETE;
    batch->lacks_group_tombstone = shard->last_token != token_before || batch_is_full(batch);
    if (!batch->lacks_group_tombstone) batch->group->type->add_tombstones(batch);
    return batch;
}

void on_delete(struct group_shard *shard, struct group_request *request)
{
    struct group *group = group_get(shard, request->group_id);
    if (!group) {
        request_fail(shard, request, KAFKA_GROUP_ID_NOT_FOUND);
        return;
    }
    if (request_waits(shard, group, request)) return;
    if (group->state != GROUP_EMPTY || group_size(group) > 0) {
        request_fail(shard, request, KAFKA_NON_EMPTY_GROUP);
        return;
    }
    if (group->type->defers_delete && group->type->defers_delete(shard, group, request)) return;
    shard->counters.groups_deleted++;
    batch_submit(shard, add_all_tombstones(shard, group), request);
}
