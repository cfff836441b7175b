/* Heartbeats to the streams group "g" of a shard (consumer_fixture.h).
 *
 * A set of tasks is a mask: bits 0 to 7 are the active tasks of subtopology "0", 8 to 15 those of "1". STANDBY() moves them to 16 to 31. */
#ifndef SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_STREAMS_FIXTURE_H
#define SKIFF_TESTS_UNIT_COORDINATORS_GROUPS_STREAMS_FIXTURE_H

#include "tests/unit/coordinators/groups/consumer_fixture.h"
#include "tests/unit/coordinators/groups/topology_text.h"

#define STANDBY(mask) ((uint32_t)(mask) << 16)

/* Epoch 0 sends all fields. By default the topology is "s0", and the member is a process of its own. */
struct streamer {
    const char *member, *process, *topology, *host;
    int32_t epoch, topology_epoch, endpoints_epoch;
    uint32_t owned;
    bool says_owned, wants_shutdown;
};

static inline struct streams_group_heartbeat_request_task_ids *task_ids_of(struct arena *arena, uint32_t mask, int32_t *count)
{
    struct streams_group_heartbeat_request_task_ids *ids = arena_calloc(arena, 2, sizeof *ids);
    *count = 0;
    for (uint32_t part = 0; part < 2; part++) {
        ids[*count].subtopology_id = T(part ? "1" : "0");
        ids[*count].partitions = partitions_of(arena, mask >> 8 * part & 0xff, 0, &ids[*count].partitions_count);
        *count += ids[*count].partitions_count > 0;
    }
    return ids;
}

static inline struct ask *prepare_pulse(struct fixture *f, struct streamer s, struct streams_group_heartbeat_request **request)
{
    struct ask *ask = new_ask(f, GROUP_STREAMS_HEARTBEAT, 0, "g");
    struct arena *arena = &ask->request.arena;
    struct streams_group_heartbeat_request *in = CODEC_NEW(arena, streams_group_heartbeat_request, 1);
    in->group_id = T("g");
    in->member_id = arena_copy(arena, T(s.member));
    in->member_epoch = s.epoch;
    in->endpoint_information_epoch = s.endpoints_epoch;
    in->shutdown_application = s.wants_shutdown;
    if (s.epoch == 0) {
        in->rebalance_timeout_ms = 30000;
        in->topology = topology_from_text(T(s.topology ? s.topology : "s0"), s.topology_epoch, arena);
        in->process_id = s.process ? T(s.process) : in->member_id;
    }
    if (s.host) {
        in->user_endpoint = arena_alloc(arena, sizeof *in->user_endpoint);
        *in->user_endpoint = (struct streams_group_heartbeat_request_user_endpoint){T(s.host), 80};
    }
    if (s.epoch == 0 || s.says_owned) {
        in->active_tasks = task_ids_of(arena, s.owned, &in->active_tasks_count);
        in->standby_tasks = task_ids_of(arena, s.owned >> 16, &in->standby_tasks_count);
        in->warmup_tasks_count = 0;
    }
    ask->request.client_id = T("client");
    ask->request.client_host = T("/127.0.0.1");
    ask->request.in.streams_heartbeat = *request = in;
    return ask;
}

static inline struct ask *send_pulse(struct fixture *f, struct ask *ask)
{
    enum kafka_error error = group_check_streams_heartbeat(&ask->request);
    ask->is_done = error != KAFKA_NONE;
    if (error)
        group_request_fail(&ask->request, error);
    else
        send(f, ask);
    return ask;
}

static inline struct ask *pulse(struct fixture *f, struct streamer s)
{
    struct streams_group_heartbeat_request *in = NULL;
    return send_pulse(f, prepare_pulse(f, s, &in));
}

static inline const struct streams_group_heartbeat_response *reply_of(const struct ask *ask)
{
    ASSERT(ask->is_done);
    return &ask->request.out.streams_heartbeat;
}

static inline uint32_t mask_of_tasks(const struct streams_group_heartbeat_response_task_ids *ids, int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++)
        mask |= mask_of(0, ids[i].partitions, ids[i].partitions_count) << 8 * slice_equal_str(ids[i].subtopology_id, "1");
    return mask;
}

static inline uint32_t tasks_told(const struct ask *ask)
{
    const struct streams_group_heartbeat_response *reply = reply_of(ask);
    ASSERT((reply->active_tasks_count < 0) == (reply->standby_tasks_count < 0) &&
           (reply->active_tasks_count < 0) == (reply->warmup_tasks_count < 0));
    if (reply->active_tasks_count < 0) return NOT_TOLD;
    return mask_of_tasks(reply->active_tasks, reply->active_tasks_count) |
           STANDBY(mask_of_tasks(reply->standby_tasks, reply->standby_tasks_count));
}

#endif
