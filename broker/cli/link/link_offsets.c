/* Reads the group offsets for a verdict, and commits those that it has planned. */
#include "broker/cli/link/link_verdict_internal.h"
#include "broker/client/group_questions.h"
#include "common/checked.h"
#include "common/limits.h"
#include "proto/offset_origin.h"

#define FETCHED_GROUPS_MAX 50                      /* in one request */
#define COMMITS_MAX        UNANSWERED_REQUESTS_MAX /* a broker reads no more of a connection at once */
#define END_TRANSACTION    "stop its producer, and wait for the transaction's timeout. `skiff transactions list` shows it"

struct offsets_reading {
    struct link_cluster *cluster;
    struct verdict *verdict;
    bool is_source;
};

/* ---- reading ---- */

/* NULL: the step is not about this partition. */
static struct verdict_offset *open_group_offset(const struct offsets_reading *r, struct verdict_group *group, struct slice name,
                                                int32_t partition)
{
    const struct verdict_topic *topic = verdict_find_topic(r->verdict, name);
    if (!topic || !topic->is_in_step || partition < 0 || partition >= topic->count) return NULL;
    if (r->is_source && topic->fate != TOPIC_COPIED) return NULL;
    return &verdict_open_reader(r->verdict, group, topic)->offsets[partition];
}

/* Returns the error, unless it leaves only this group unknown. */
static enum kafka_error judge_group_error(const struct offsets_reading *r, struct verdict_group *group, enum kafka_error error)
{
    if (error == KAFKA_GROUP_ID_NOT_FOUND) return KAFKA_NONE;
    if (error != KAFKA_GROUP_AUTHORIZATION_FAILED) return client_judge(r->cluster->client, error, SLICE_NULL);
    /* A promotion would rely on the copies of its offsets, however old they are. */
    bool is_loss = r->is_source && group->n_readers > 0 && r->verdict->step <= STEP_PROMOTION;
    if (r->is_source)
        group->is_source_known = false;
    else
        group->is_hidden = true;
    const char *text = ARENA_TEXT(r->verdict->arena, "group %.*s%s: the login lacks Describe on it%s", SLICE_ARG(group->name),
                                  r->is_source ? " at the source" : "", is_loss ? ", so its offsets here may be wrong" : "");
    verdict_add_difference(
        r->verdict, (struct difference){DIFFERENCE_UNKNOWN_OFFSETS, is_loss, .partition = VERDICT_NONE, .group = group, .name = text});
    return KAFKA_NONE;
}

static enum kafka_error take_fetched_offsets(const struct offsets_reading *r, const struct offset_fetch_response_groups *fetched)
{
    struct verdict_group *group = verdict_open_group(r->verdict, fetched->group_id);
    if (fetched->error_code) return judge_group_error(r, group, fetched->error_code);
    CODEC_EACH (topic, fetched, topics)
        CODEC_EACH (found, topic, partitions) {
            if (found->error_code == KAFKA_UNSTABLE_OFFSET_COMMIT && open_group_offset(r, group, topic->name, found->partition_index))
                group->has_staged_offsets = true;
            if (found->error_code || found->committed_offset < 0) continue;
            struct verdict_offset *offset = open_group_offset(r, group, topic->name, found->partition_index);
            if (offset && r->is_source) offset->source = found->committed_offset;
            if (!offset || r->is_source) continue;
            offset->before = found->committed_offset;
            offset->is_copied = found->skiff_is_copied;
            offset->leader_epoch = found->committed_leader_epoch;
            offset->metadata = found->metadata;
        }
    return KAFKA_NONE;
}

/* A share group's start offsets do not say who has set them. A failover takes them for copies, unless the group may have run here. */
static enum kafka_error read_share_group(const struct offsets_reading *r, struct verdict_group *group, int32_t coordinator)
{
    struct describe_share_group_offsets_response_groups *fetched;
    enum kafka_error error =
        admin_fetch_share_offsets(r->cluster->client, link_cluster_node(r->cluster, coordinator), group->name, &fetched);
    if (!fetched) return judge_group_error(r, group, error);
    CODEC_EACH (topic, fetched, topics)
        CODEC_EACH (found, topic, partitions) {
            if (found->error_code || (found->start_offset < 0 && !r->is_source)) continue;
            struct verdict_offset *offset = open_group_offset(r, group, topic->topic_name, found->partition_index);
            if (offset && r->is_source) offset->source = max_i64(found->start_offset, VERDICT_NONE);
            if (!offset || r->is_source) continue;
            const struct verdict_topic *own = verdict_find_topic(r->verdict, topic->topic_name);
            offset->before = found->start_offset;
            offset->is_copied = r->verdict->step == STEP_FAILOVER && !group->has_members &&
                                (!own->was_own || offset->before <= own->logs[found->partition_index].end);
        }
    return KAFKA_NONE;
}

static void read_assigned_topics(const struct offsets_reading *r, struct verdict_group *group)
{
    struct group_description description;
    struct group_rows rows = {.arena = r->verdict->arena};
    if (group_describe_any(r->cluster->client, group->name, &description)) return;
    group_add_assigned(r->cluster->client, description.group, &rows);
    for (const struct group_row *row = rows.at; row < rows.at + rows.count; row++) {
        const struct verdict_topic *topic = verdict_find_topic(r->verdict, row->topic);
        if (topic && topic->is_in_step) verdict_open_reader(r->verdict, group, topic)->is_assigned = true;
    }
}

static struct verdict_group *take_group_listing(const struct offsets_reading *r, const struct group_listing *listed)
{
    struct verdict_group *group = verdict_open_group(r->verdict, listed->group);
    bool has_members = listed->state.n > 0 && !slice_equal_str(listed->state, "Empty") && !slice_equal_str(listed->state, "Dead");
    if (!r->is_source || group->coordinator == VERDICT_NONE) group->is_share = slice_equal_str(listed->protocol_type, "share");
    if (r->is_source) {
        group->is_at_source = true;
        group->has_other_type = group->is_share != slice_equal_str(listed->protocol_type, "share");
        group->has_source_members = has_members;
        return group;
    }
    group->has_members = has_members;
    group->coordinator = listed->coordinator;
    if (has_members && !r->cluster->via && link_wants_group(r->verdict->link, group->name)) read_assigned_topics(r, group);
    return group;
}

/* A login that may not describe the offsets topic cannot tell whether a group moves meanwhile. */
static enum kafka_error list_every_group(const struct offsets_reading *r, struct group_listing **groups, size_t *count)
{
    struct client *client = r->cluster->client;
    client_learn_brokers(client, r->cluster->view.metadata);
    (void)link_cluster_node(r->cluster, ANY_BROKER); /* which also chooses the broker that relays */
    if (!r->is_source) {
        enum kafka_error error = admin_agreed_groups(client, groups, count);
        if (error != KAFKA_TOPIC_AUTHORIZATION_FAILED) return error;
    }
    *count = 0;
    CODEC_EACH (broker, r->cluster->view.metadata, brokers) {
        enum kafka_error error = group_list_of(client, broker->node_id, groups, count);
        if (error) return error;
    }
    return KAFKA_NONE;
}

static enum kafka_error try_reading_offsets(const struct offsets_reading *r)
{
    struct group_listing *listings = NULL;
    struct slice names[FETCHED_GROUPS_MAX];
    size_t count = 0;
    int32_t waiting = 0;
    bool is_before_cut = !r->is_source && r->verdict->step > STEP_FAILOVER;
    enum kafka_error error = list_every_group(r, &listings, &count);
    for (size_t i = 0; !error && i < count; i++) {
        const struct group_listing *listed = &listings[i];
        bool is_last_of_broker = i + 1 == count || listings[i + 1].coordinator != listed->coordinator;
        if (!r->is_source || link_wants_group(r->verdict->link, listed->group)) {
            struct verdict_group *group = take_group_listing(r, listed);
            if (slice_equal_str(listed->protocol_type, "share"))
                error = read_share_group(r, group, listed->coordinator);
            else
                names[waiting++] = listed->group;
        }
        if (error || waiting == 0 || (waiting < FETCHED_GROUPS_MAX && !is_last_of_broker)) continue;
        struct offset_fetch_response_groups *fetched;
        error = admin_fetch_group_offsets(r->cluster->client, link_cluster_node(r->cluster, listed->coordinator), names, waiting,
                                          is_before_cut, &fetched);
        for (int32_t k = 0; !error && k < waiting; k++) error = take_fetched_offsets(r, &fetched[k]);
        waiting = 0;
    }
    return error;
}

static bool read_cluster_offsets(struct link_run *run, const struct offsets_reading *r)
{
    int64_t began_us = client_now_us(run->client);
    enum kafka_error error = try_reading_offsets(r);
    while (kafka_error_is_retriable(error) && client_may_try_again(run->client, began_us) && link_cluster_load(r->cluster))
        error = try_reading_offsets(r);
    return !error || link_run_fail(run, r->cluster->via ? "the other cluster's groups are unknown" : "the groups here are unknown");
}

/* Only a request for the offsets topic by name tells a hidden one from an absent one, with which there are no groups. */
static bool add_unchecked_coordinators(struct link_run *run, struct verdict *verdict)
{
    const struct slice name = SLICE_LITERAL("__consumer_offsets");
    struct metadata_response_topics *offsets;
    if (verdict->step > STEP_PROMOTION || !link_wants_any_group(verdict->link)) return true;
    const char *ids = source_unchecked_brokers(&run->source.view, run->arena);
    if (!*ids) return true;
    enum kafka_error error = admin_describe_topic(run->source.client, link_cluster_node(&run->source, ANY_BROKER), name, &offsets);
    if (!offsets) return link_run_fail(run, "the other cluster's groups are unknown");
    if (error == KAFKA_TOPIC_AUTHORIZATION_FAILED)
        link_facts_add_unknown(verdict, DIFFERENCE_UNKNOWN_OFFSETS, ARENA_TEXT(run->arena, "groups of broker %s at the source", ids),
                               "the link cannot check such a broker's address, because its login lacks Describe on __consumer_offsets");
    return true;
}

bool link_offsets_read(struct link_run *run, struct link_cluster *cluster, struct verdict *verdict)
{
    /* The offsets in such a topic would seem to be missing. */
    VERDICT_EACH(topic, verdict)
    {
        if (!topic->is_in_step || source_topic(&cluster->view, slice_str(topic->name))) continue;
        link_facts_add_unknown(verdict, DIFFERENCE_UNKNOWN_OFFSETS, "group offsets",
                               ARENA_TEXT(run->arena, "the login lacks Describe on topic %s", topic->name));
        if (verdict->step <= STEP_FAILOVER) verdict->exact_moment = verdict->later_moment = NULL;
        if (verdict->step <= STEP_FAILOVER) return true;
    }
    if (!read_cluster_offsets(run, &(struct offsets_reading){cluster, verdict, false})) return false;
    return !verdict->is_source_known ||
           (read_cluster_offsets(run, &(struct offsets_reading){&run->source, verdict, true}) && add_unchecked_coordinators(run, verdict));
}

/* ---- committing ---- */

static bool is_any_set_aside(const struct verdict *verdict)
{
    for (size_t i = 0; i < verdict->difference_count; i++)
        if (verdict->differences[i].kind == DIFFERENCE_SET_ASIDE) return true;
    return false;
}

/* A transaction that commits after a cut would set offsets for records that are set aside, and the link would never lower those. A
 * producer that has written in a drill may send its offsets later. */
static void find_open_transactions(const struct verdict *verdict, struct link_lines *reasons)
{
    if (verdict->step != STEP_FOLLOW && verdict->step != STEP_REVERSAL) return;
    VERDICT_EACH(topic, verdict)
    for (int32_t i = 0; topic->is_in_step && i < topic->count; i++)
        if (topic->logs[i].has_open_transaction)
            link_lines_add(reasons, ARENA_TEXT(verdict->arena, "%s-%d has an open transaction%s: " END_TRANSACTION, topic->name, i,
                                               verdict->step == STEP_REVERSAL ? " in the other cluster" : ""));
}

bool link_offsets_can_be_set(struct link_run *run, const struct verdict *verdict, const char *what)
{
    struct link_lines reasons = {0};
    bool needs_all = is_any_set_aside(verdict);
    link_facts_check_tiers(run, verdict, &reasons);
    find_open_transactions(verdict, &reasons);
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group) {
        const char *why = group->is_blocked ? "stop its consumers" : group->is_hidden && needs_all ? "the login needs Read on it" : NULL;
        if (!why && group->has_staged_offsets) why = "an open transaction has offsets of it, so " END_TRANSACTION;
        if (why)
            link_lines_add(&reasons, ARENA_TEXT(run->arena, "group %.*s cannot be set back%s: %s", SLICE_ARG(group->name),
                                                verdict->step == STEP_REVERSAL ? " in the other cluster" : "", why));
    }
    return reasons.count == 0 || link_run_refuse(run, what, &reasons);
}

static struct offset_commit_request_partitions planned_commit(const struct verdict_offset *offset, int32_t partition)
{
    struct offset_commit_request_partitions commit = {
        .partition_index = partition, .committed_offset = offset->after, .committed_leader_epoch = -1};
    if (offset->after == offset->before) {
        commit.committed_leader_epoch = offset->leader_epoch;
        commit.committed_metadata = offset->metadata;
    } else if (offset->moment && offset->after == offset->moment->offset) {
        commit.committed_leader_epoch = offset->moment->leader_epoch;
        commit.committed_metadata = pb_slice(offset->moment->metadata);
    }
    return commit;
}

/* The groups whose commits are sent together. */
struct commit_round {
    size_t count;
    const struct verdict_group *groups[COMMITS_MAX];
    int32_t coordinators[COMMITS_MAX];
    struct offset_commit_request requests[COMMITS_MAX];
    bool is_done[COMMITS_MAX];
};

struct group_setter {
    struct link_run *run;
    struct link_cluster *cluster;
    struct link_lines reasons;
    bool has_given_up;
};

/* Fills the request that fits the group's type. */
static void fill_planned_commits(const struct verdict *verdict, const struct verdict_group *group, struct offset_commit_request *commit,
                                 struct alter_share_group_offsets_request *shares)
{
    *shares = (struct alter_share_group_offsets_request){.group_id = group->name};
    CODEC_INIT(offset_commit_request, commit);
    commit->group_id = group->name;
    commit->skiff_origin = OFFSET_FOR_LINK;
    for (size_t r = 0; r < group->n_readers; r++) {
        const struct verdict_reader *reader = group->readers[r];
        struct slice topic = slice_str(reader->key.topic->name);
        for (int32_t i = 0; i < reader->key.topic->count; i++) {
            const struct verdict_offset *offset = &reader->offsets[i];
            if (!offset->needs_commit) continue;
            if (group->is_share)
                *CODEC_ADD_PARTITION(verdict->arena, shares, alter_share_group_offsets_request, topic_name, topic) =
                    (struct alter_share_group_offsets_request_partitions){i, offset->after};
            else
                *CODEC_ADD_PARTITION(verdict->arena, commit, offset_commit_request, name, topic) = planned_commit(offset, i);
        }
    }
}

/* Whether an offset gets another value, and not only another origin. */
static bool is_group_moved(const struct verdict_group *group)
{
    for (size_t r = 0; r < group->n_readers; r++)
        for (int32_t i = 0; i < group->readers[r]->key.topic->count; i++)
            if (group->readers[r]->offsets[i].after != group->readers[r]->offsets[i].before) return true;
    return false;
}

/* Brokers do not relay FindCoordinator, so this looks for the broker that lists the group. Returns `last` if none does yet. */
static int32_t find_relayed_coordinator(struct link_cluster *cluster, struct slice group, int32_t last)
{
    if (!link_cluster_load(cluster)) return last;
    CODEC_EACH (broker, cluster->view.metadata, brokers) {
        struct arena_mark mark = arena_mark(client_arena(cluster->client));
        struct list_groups_response *response;
        bool is_listed = false;
        (void)admin_list_groups(cluster->client, link_cluster_node(cluster, broker->node_id), &response);
        for (int32_t i = 0; response && i < response->groups_count; i++) is_listed |= slice_equal(response->groups[i].group_id, group);
        arena_rewind(client_arena(cluster->client), mark);
        if (is_listed && broker->node_id != last) return broker->node_id;
    }
    return last;
}

/* One of the two requests is NULL. Without a broker in between, the client follows the coordinator by itself. */
static enum kafka_error commit_at_coordinator(struct link_cluster *cluster, const struct verdict_group *group,
                                              const struct offset_commit_request *commit,
                                              const struct alter_share_group_offsets_request *shares)
{
    struct client *client = cluster->client;
    int64_t began_us = client_now_us(client);
    for (int32_t broker = group->coordinator;; broker = find_relayed_coordinator(cluster, group->name, broker)) {
        int32_t node = cluster->via ? link_cluster_node(cluster, broker) : CLIENT_COORDINATOR;
        enum kafka_error error =
            (int16_t)(commit ? admin_send_commit(client, node, commit) : admin_send_share_commit(client, node, shares));
        if (!cluster->via || !kafka_error_is_retriable(error) || !client_may_try_again(client, began_us)) return error;
    }
}

static void judge_group_commit(struct group_setter *setter, const struct verdict_group *group, enum kafka_error error)
{
    const struct client *client = setter->cluster->client;
    if (!error) return;
    bool has_members = error == KAFKA_UNKNOWN_MEMBER_ID || error == KAFKA_NON_EMPTY_GROUP;
    bool is_forbidden = error == KAFKA_GROUP_AUTHORIZATION_FAILED || error == KAFKA_TOPIC_AUTHORIZATION_FAILED;
    if (is_forbidden && !is_group_moved(group))
        link_print(setter->run, "warning: the link cannot lower the offsets of group %.*s, because the login lacks Read on it",
                   SLICE_ARG(group->name));
    else
        link_lines_add(&setter->reasons, ARENA_TEXT(setter->run->arena, "group %.*s cannot be set: %s", SLICE_ARG(group->name),
                                                    has_members ? "stop its consumers" : client_reason(client)));
    /* Each further group would wait as long. */
    setter->has_given_up = !has_members && (client_failure(client) || (setter->cluster->via && kafka_error_is_retriable(error)));
}

/* The source may allow larger metadata than this cluster. A group without its offsets would skip records. */
static void commit_single_group(struct group_setter *setter, const struct verdict_group *group, struct offset_commit_request *request)
{
    enum kafka_error error = commit_at_coordinator(setter->cluster, group, request, NULL);
    if (error == KAFKA_OFFSET_METADATA_TOO_LARGE) {
        link_print(setter->run, "warning: group %.*s gets its offsets without their metadata, which exceeds offset.metadata.max.bytes",
                   SLICE_ARG(group->name));
        for (int32_t t = 0; t < request->topics_count; t++)
            for (int32_t i = 0; i < request->topics[t].partitions_count; i++)
                request->topics[t].partitions[i].committed_metadata = SLICE_NULL;
        error = commit_at_coordinator(setter->cluster, group, request, NULL);
    }
    judge_group_commit(setter, group, error);
}

static void send_commit_round(struct group_setter *setter, struct commit_round *round)
{
    admin_send_commits(setter->cluster->client, round->coordinators, round->requests, round->count, round->is_done);
    for (size_t i = 0; i < round->count && !setter->has_given_up; i++)
        if (!round->is_done[i]) commit_single_group(setter, round->groups[i], &round->requests[i]);
    round->count = 0;
}

bool link_offsets_commit(struct link_run *run, struct link_cluster *cluster, const struct verdict *verdict, const char *what)
{
    struct group_setter setter = {run, cluster, .has_given_up = false};
    struct commit_round *round = arena_calloc(run->arena, 1, sizeof *round);
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group) {
        struct alter_share_group_offsets_request shares;
        fill_planned_commits(verdict, group, &round->requests[round->count], &shares);
        if (group->is_blocked) {
            judge_group_commit(&setter, group, KAFKA_UNKNOWN_MEMBER_ID);
        } else if (shares.topics_count > 0) {
            judge_group_commit(&setter, group, commit_at_coordinator(cluster, group, NULL, &shares));
        } else if (round->requests[round->count].topics_count > 0) {
            round->coordinators[round->count] = group->coordinator;
            round->groups[round->count++] = group;
        }
        if (round->count == COMMITS_MAX) send_commit_round(&setter, round);
        if (setter.has_given_up) break;
    }
    if (!setter.has_given_up) send_commit_round(&setter, round);
    return setter.reasons.count == 0 || link_run_refuse(run, what, &setter.reasons);
}

static void delete_planned_offsets(const struct link_run *run, const struct verdict_group *group)
{
    struct group_rows rows = {.arena = run->arena};
    for (size_t r = 0; r < group->n_readers; r++)
        for (int32_t i = 0; i < group->readers[r]->key.topic->count; i++)
            if (group->readers[r]->offsets[i].needs_deletion) (void)group_rows_add(&rows, slice_str(group->readers[r]->key.topic->name), i);
    if (rows.count == 0) return;
    group_rows_sort(&rows);
    enum kafka_error error = (group->is_share ? group_delete_share_offsets : group_delete_offsets)(run->client, group->name, &rows);
    for (size_t i = 0; !error && i < rows.count; i++) error = rows.at[i].error;
    if (error)
        link_print(run, "warning: group %.*s keeps offsets that it lacks at the source, because their deletion has failed: %s",
                   SLICE_ARG(group->name), kafka_error_name(error));
}

bool link_offsets_commit_and_cut(struct link_run *run, struct link_cluster *cluster, const struct verdict *verdict,
                                 const Skiff__LinkChange *change, const char *what)
{
    if (!link_offsets_commit(run, cluster, verdict, what)) return false;
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group) delete_planned_offsets(run, group);
    if (link_run_change(run, cluster, change)) return true;
    cli_note(run->command, "any groups in the list above have been set back already");
    return false;
}
