/* ListGroups, and the four requests that describe a group. See group_admin.h. */
#include "tests/sim/features/group_admin.h"

#include "common/array.h"
#include "tests/sim/cluster/cluster.h"

static const struct {
    const char *name;
    int16_t describe_api;
} types[] = {{"classic", API_DESCRIBE_GROUPS},
             {"consumer", API_CONSUMER_GROUP_DESCRIBE},
             {"share", API_SHARE_GROUP_DESCRIBE},
             {"streams", API_STREAMS_GROUP_DESCRIBE}};

static void demand(const struct group_admin *admin, const struct admin_group *group, bool holds, const char *otherwise)
{
    if (!holds)
        verdict_fail(&admin->cluster->verdict, "G-VIEW", "%s shows %s %s", api_name(admin->poller.call.call.api_key), group->key.name,
                     otherwise);
}

static void check_existing(struct group_admin *admin, const struct admin_group *group, struct slice state, int16_t describe_api)
{
    admin->views++;
    demand(admin, group, group->is_share == (describe_api == API_SHARE_GROUP_DESCRIBE), "with another type");
    if (group->may_linger) return;
    if (group->is_deleted) verdict_fail(&admin->cluster->verdict, "G-DELETE", "the deleted group %s is back", group->key.name);
    demand(admin, group, poller_now_us(&admin->poller) >= group->member_until_us || !slice_equal_str(state, "Empty"), "without its member");
}

/* ---- lists ---- */

void group_admin_list(struct group_admin *admin)
{
    struct poller *poller = &admin->poller;
    admin->state_filter = slice_str(poller_draw(poller, 4) ? "" : poller_draw(poller, 2) ? "Empty" : "Stable");
    admin->type_filter = slice_str(poller_draw(poller, 4) ? "" : types[poller_draw(poller, ARRAY_COUNT(types))].name);
    const struct list_groups_request request = {&admin->state_filter, admin->state_filter.n > 0, &admin->type_filter,
                                                admin->type_filter.n > 0};
    poller_send(poller, &admin->group->key, API_LIST_GROUPS, 5, &request);
}

static void check_entry(struct group_admin *admin, struct admin_group *group, const struct list_groups_response_groups *entry)
{
    for (size_t i = 0; i < ARRAY_COUNT(types); i++)
        if (slice_equal_str(entry->group_type, types[i].name)) group->describe_api = types[i].describe_api;
    demand(admin, group, admin->state_filter.n == 0 || slice_equal(admin->state_filter, entry->group_state), "despite a filter of states");
    demand(admin, group, admin->type_filter.n == 0 || slice_equal(admin->type_filter, entry->group_type), "despite a filter of types");
    check_existing(admin, group, entry->group_state, group->describe_api);
    group->is_listed = admin->cluster->phase == PHASE_END;
}

static void on_listed(struct group_admin *admin, const struct list_groups_response *response)
{
    for (struct admin_group *group = admin->groups; group < admin->groups + admin->group_count; group++) {
        uint32_t count = 0;
        for (int32_t i = 0; i < response->groups_count; i++) {
            if (!slice_equal_str(response->groups[i].group_id, group->key.name)) continue;
            check_entry(admin, group, &response->groups[i]);
            demand(admin, group, ++count == 1, "twice");
        }
    }
}

/* ---- descriptions ---- */

void group_admin_describe(struct group_admin *admin)
{
    struct poller *poller = &admin->poller;
    struct coordinator_key *key = &admin->group->key;
    struct slice name = slice_str(key->name);
    int16_t api_key = admin->group->describe_api;
    if (poller_draw(poller, 4) == 0) api_key = types[poller_draw(poller, ARRAY_COUNT(types))].describe_api;
    switch (api_key) {
    case API_DESCRIBE_GROUPS: poller_send(poller, key, api_key, 6, &(struct describe_groups_request){&name, 1, true, true}); break;
    case API_CONSUMER_GROUP_DESCRIBE:
        poller_send(poller, key, api_key, 1, &(struct consumer_group_describe_request){&name, 1, true});
        break;
    case API_SHARE_GROUP_DESCRIBE: poller_send(poller, key, api_key, 1, &(struct share_group_describe_request){&name, 1, true}); break;
    default: poller_send(poller, key, api_key, 0, &(struct streams_group_describe_request){&name, 1, true, false});
    }
}

/* GROUP_ID_NOT_FOUND may also mean that the group has another type. */
static void check_description(struct group_admin *admin, int16_t error, struct slice state, int32_t member_count)
{
    struct admin_group *group = admin->group;
    if (poller_must_retry(&admin->poller, error) || error == KAFKA_GROUP_ID_NOT_FOUND) return;
    demand(admin, group, !error, kafka_error_name(error));
    demand(admin, group, member_count > 0 ? !slice_equal_str(state, "Empty") : !slice_equal_str(state, "Stable"),
           "in a state that its members contradict");
    check_existing(admin, group, state, admin->poller.call.call.api_key);
    group->is_described = admin->cluster->phase == PHASE_END;
}

static void on_classic_group(struct group_admin *admin, const struct describe_groups_response *response)
{
    const struct describe_groups_response_groups *group = response->groups;
    check_description(admin, group->error_code, group->group_state, group->members_count);
    for (int32_t i = 0; i < group->members_count; i++)
        for (int32_t k = 0; k < i && group->members[i].group_instance_id.n > 0; k++)
            demand(admin, admin->group, !slice_equal(group->members[i].group_instance_id, group->members[k].group_instance_id),
                   "with an instance twice");
}

static bool overlap(const struct consumer_group_describe_response_assignment *a,
                    const struct consumer_group_describe_response_assignment *b)
{
    for (int32_t i = 0; i < a->topic_partitions_count; i++)
        for (int32_t k = 0; k < b->topic_partitions_count; k++) {
            const struct consumer_group_describe_response_topic_partitions *x = &a->topic_partitions[i], *y = &b->topic_partitions[k];
            if (uuid_equal(x->topic_id, y->topic_id) &&
                (member_set_of(x->partitions, x->partitions_count) & member_set_of(y->partitions, y->partitions_count)))
                return true;
        }
    return false;
}

static void on_consumer_group(struct group_admin *admin, const struct consumer_group_describe_response *response)
{
    const struct consumer_group_describe_response_groups *group = response->groups;
    check_description(admin, group->error_code, group->group_state, group->members_count);
    for (int32_t i = 0; i < group->members_count; i++) {
        demand(admin, admin->group, group->members[i].member_epoch <= group->group_epoch, "behind one of its members");
        for (int32_t k = 0; k < i; k++)
            demand(admin, admin->group, !overlap(&group->members[i].assignment, &group->members[k].assignment),
                   "with two owners of a partition");
    }
}

static void on_share_group(struct group_admin *admin, const struct share_group_describe_response *response)
{
    const struct share_group_describe_response_groups *group = response->groups;
    check_description(admin, group->error_code, group->group_state, group->members_count);
    for (int32_t i = 0; i < group->members_count; i++)
        demand(admin, admin->group, group->members[i].member_epoch <= group->group_epoch, "behind one of its members");
}

void group_admin_on_view(struct group_admin *admin, int16_t api_key, const void *response)
{
    const struct streams_group_describe_response *streams = response;
    switch (api_key) {
    case API_LIST_GROUPS: on_listed(admin, response); break;
    case API_DESCRIBE_GROUPS: on_classic_group(admin, response); break;
    case API_CONSUMER_GROUP_DESCRIBE: on_consumer_group(admin, response); break;
    case API_SHARE_GROUP_DESCRIBE: on_share_group(admin, response); break;
    default: check_description(admin, streams->groups->error_code, streams->groups->group_state, streams->groups->members_count);
    }
}
