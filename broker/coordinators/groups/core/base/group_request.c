/* See group_request.h. */
#include "broker/coordinators/groups/core/base/group_request.h"

#include "common/assert.h"

#define NULL_PROTOCOL_FROM 7 /* JoinGroup: from this version on "no protocol" is null, before it is the empty text */

void group_request_init(struct group_request *request, enum group_request_type type, int16_t version, struct slice group_id)
{
    *request = (struct group_request){.type = type, .version = version, .group_id = group_id, .is_input_needed = true};
    arena_init(&request->arena, SIZE_MAX); /* no limit of its own: the answer is as large as the group, which has limits */
    group_request_clear_answer(request);
}

void group_request_clear_answer(struct group_request *request)
{
    request->order = (struct share_order){0};
    request->missing.topics_count = 0;
    switch (request->type) {
    case GROUP_JOIN: CODEC_INIT(join_group_response, &request->out.join); break;
    case GROUP_SYNC: CODEC_INIT(sync_group_response, &request->out.sync); break;
    case GROUP_HEARTBEAT: CODEC_INIT(heartbeat_response, &request->out.heartbeat); break;
    case GROUP_LEAVE: CODEC_INIT(leave_group_response, &request->out.leave); break;
    case GROUP_OFFSET_COMMIT: CODEC_INIT(offset_commit_response, &request->out.commit); break;
    case GROUP_OFFSET_FETCH: CODEC_INIT(offset_fetch_response_groups, &request->out.fetch); break;
    case GROUP_OFFSET_DELETE: CODEC_INIT(offset_delete_response, &request->out.offset_delete); break;
    case GROUP_SHARE_REPORT: request->out.share_report = KAFKA_NONE; break;
    case GROUP_DELETE: request->out.deleted = KAFKA_NONE; break;
    case GROUP_CONSUMER_HEARTBEAT: CODEC_INIT(consumer_group_heartbeat_response, &request->out.consumer_heartbeat); break;
    case GROUP_SHARE_HEARTBEAT: CODEC_INIT(share_group_heartbeat_response, &request->out.share_heartbeat); break;
    case GROUP_SHARE_ALTER: CODEC_INIT(alter_share_group_offsets_response, &request->out.share_alter); break;
    case GROUP_SHARE_ERASE: CODEC_INIT(delete_share_group_offsets_response, &request->out.share_erase); break;
    case GROUP_STREAMS_HEARTBEAT: CODEC_INIT(streams_group_heartbeat_response, &request->out.streams_heartbeat); break;
    case GROUP_REBALANCE:
    case GROUP_EVICT: request->out.forced = (struct forced_change){0}; break;
    }
}

void group_request_deinit(struct group_request *request)
{
    ASSERT(!list_is_linked(&request->node));
    arena_deinit(&request->arena);
}

/* Fills the answer with every partition of the request and the same error. A commit starts with NONE. */
static void fill_commit(struct group_request *request, enum kafka_error error)
{
    const struct offset_commit_request *in = request->in.commit;
    struct offset_commit_response *out = &request->out.commit;
    out->topics = arena_calloc(&request->arena, (size_t)in->topics_count, sizeof *out->topics);
    out->topics_count = in->topics_count;
    for (int32_t i = 0; i < in->topics_count; i++) {
        const struct offset_commit_request_topics *from = &in->topics[i];
        struct offset_commit_response_topics *to = &out->topics[i];
        to->name = from->name;
        to->topic_id = from->topic_id;
        to->partitions = arena_calloc(&request->arena, (size_t)from->partitions_count, sizeof *to->partitions);
        to->partitions_count = from->partitions_count;
        for (int32_t k = 0; k < from->partitions_count; k++) {
            to->partitions[k].partition_index = from->partitions[k].partition_index;
            to->partitions[k].error_code = error;
        }
    }
}

static void fail_commit(struct group_request *request, enum kafka_error error)
{
    struct offset_commit_response *out = &request->out.commit;
    if (!out->topics) fill_commit(request, error);
    for (int32_t i = 0; i < out->topics_count; i++)
        for (int32_t k = 0; k < out->topics[i].partitions_count; k++) out->topics[i].partitions[k].error_code = error;
}

/* From version 2 on the answer has one error for the group; before, each partition has it. */
static void fail_fetch(struct group_request *request, enum kafka_error error)
{
    const struct offset_fetch_request_groups *in = request->in.fetch;
    struct offset_fetch_response_groups *out = &request->out.fetch;
    out->group_id = request->group_id;
    out->error_code = error;
    if (request->version >= 2 || in->topics_count < 0) return;
    out->topics = CODEC_NEW(&request->arena, offset_fetch_response_groups_topics, (size_t)in->topics_count);
    out->topics_count = in->topics_count;
    for (int32_t i = 0; i < in->topics_count; i++) {
        const struct offset_fetch_request_groups_topics *from = &in->topics[i];
        struct offset_fetch_response_groups_topics *to = &out->topics[i];
        to->name = from->name;
        to->partitions_count = from->partition_indexes_count;
        to->partitions = CODEC_NEW(&request->arena, offset_fetch_response_groups_topics_partitions, (size_t)to->partitions_count);
        for (int32_t k = 0; k < to->partitions_count; k++) {
            struct offset_fetch_response_groups_topics_partitions *partition = &to->partitions[k];
            partition->partition_index = from->partition_indexes[k];
            partition->committed_offset = -1;
            partition->metadata = SLICE_LITERAL("");
            partition->error_code = error;
        }
    }
}

void group_request_fail(struct group_request *request, enum kafka_error error)
{
    ASSERT(error != KAFKA_NONE || request->type == GROUP_OFFSET_COMMIT);
    switch (request->type) {
    case GROUP_JOIN:
        request->out.join.error_code = error;
        request->out.join.protocol_name = request->version < NULL_PROTOCOL_FROM ? SLICE_LITERAL("") : SLICE_NULL;
        break;
    case GROUP_SYNC: request->out.sync.error_code = error; break;
    case GROUP_HEARTBEAT: request->out.heartbeat.error_code = error; break;
    case GROUP_LEAVE: request->out.leave.error_code = error; break;
    case GROUP_OFFSET_COMMIT: fail_commit(request, error); break;
    case GROUP_OFFSET_FETCH: fail_fetch(request, error); break;
    case GROUP_OFFSET_DELETE: request->out.offset_delete = (struct offset_delete_response){.error_code = error}; break;
    case GROUP_SHARE_REPORT: request->out.share_report = error; break;
    case GROUP_DELETE: request->out.deleted = error; break;
    case GROUP_CONSUMER_HEARTBEAT: request->out.consumer_heartbeat.error_code = error; break;
    case GROUP_SHARE_HEARTBEAT: request->out.share_heartbeat.error_code = error; break;
    case GROUP_SHARE_ALTER: request->out.share_alter.error_code = error; break;
    case GROUP_SHARE_ERASE: request->out.share_erase.error_code = error; break;
    case GROUP_STREAMS_HEARTBEAT: request->out.streams_heartbeat.error_code = error; break;
    case GROUP_REBALANCE:
    case GROUP_EVICT: request->out.forced.error = error; break;
    }
}

bool group_request_evicts(struct group_request *request, struct slice id, struct slice instance_id, struct slice client_id)
{
    struct slice wanted = *request->in.evict;
    if (wanted.n > 0 && !slice_equal(wanted, id) && !slice_equal(wanted, instance_id) && !slice_equal(wanted, client_id)) return false;
    request->out.forced.member_id = arena_copy(&request->arena, id);
    return true;
}
