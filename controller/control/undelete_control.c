#include "controller/control/undelete_control.h"

#include "common/checked.h"
#include "common/config/topic_config.h"
#include "common/mutant.h"
#include "common/str.h"
#include "controller/control/deletion_control.h"
#include "controller/control/partition_edit.h"
#include "controller/control/topic_control.h"
#include "controller/metadata/deleted_records.h"
#include "controller/metadata/links.h"
#include "controller/metadata/notes.h"
#include "controller/metadata/offline_notes.h"
#include "controller/metadata/safe_defaults.h"
#include "controller/metadata/topic_rules.h"
#include "proto/deleted_action.h"
#include "proto/table_status.h"

/* ---- the list ---- */

static bool has_running_member(const struct image *image, const struct image_topic *topic, int32_t partition, struct node_ids members)
{
    for (uint32_t i = 0; i < members.count; i++)
        if (image_is_active(image, members.ids[i]) && !offline_note_is_away(topic, partition, members.ids[i])) return true;
    return false;
}

static struct delete_topics_response_skiff_topics describe_deleted(const struct control *control, const struct image_deleted_topic *deleted)
{
    const struct image_topic *topic = deleted->topic;
    struct delete_topics_response_skiff_topics row = {.name = arena_copy(control->arena, slice_str(deleted->name)),
                                                      .topic_id = topic->id,
                                                      .partitions = topic->partition_count,
                                                      .deleted_ms = deleted->deleted_ms,
                                                      .left_ms = max_i64(deleted->left_ms - control->uncounted_ms, 0)};
    row.was_name_reused = deleted->was_name_reused;
    row.sole_brokers = arena_calloc(control->arena, (size_t)min_i32(topic->partition_count, BROKERS_MAX), sizeof *row.sole_brokers);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        struct node_ids complete = image_elr(&topic->partitions[i]), sole = {row.sole_brokers, (uint32_t)row.sole_brokers_count};
        if (complete.count == 1 && sole.count < BROKERS_MAX && !node_ids_contain(sole, complete.ids[0]))
            row.sole_brokers[row.sole_brokers_count++] = complete.ids[0];
        row.incomplete_partitions += complete.count == 0;
        row.offline_partitions += complete.count > 0 && !has_running_member(control->image, topic, i, complete);
    }
    return row;
}

/* As for DeleteTopics. */
static bool may_know_of_topic(const struct control *control, const char *name)
{
    return access_would_allow_cluster(control->access, ACL_DELETE) ||
           access_would_allow(control->access, ACL_DESCRIBE, ACL_TOPIC, slice_str(name));
}

static void list_deleted_topics(const struct control *control, struct delete_topics_response *response)
{
    response->skiff_topics = arena_calloc(control->arena, map_count(&control->image->deleted), sizeof *response->skiff_topics);
    MAP_FOR_EACH (&control->image->deleted, const struct image_deleted_topic, deleted)
        if (may_know_of_topic(control, deleted->name))
            response->skiff_topics[response->skiff_topics_count++] = describe_deleted(control, deleted);
}

/* ---- elections ---- */

static bool has_kept_replica(const struct image_deleted_topic *deleted, int32_t partition)
{
    struct node_ids replicas = image_replicas(&deleted->topic->partitions[partition]);
    for (uint32_t i = 0; i < replicas.count; i++)
        if (!node_ids_contain(image_dropped_by(deleted), replicas.ids[i])) return true;
    return false;
}

/* A broker that has dropped its log leads only if all have. Returns whether the partition gets a leader. */
static bool elect_undeleted(struct partition_edit *edit, const struct control *control, const struct image_deleted_topic *deleted,
                            int32_t partition, bool is_unclean)
{
    partition_edit_begin(edit, control, deleted->topic, partition);
    edit->refusals = &(struct refusal_log){0};
    edit->barred = has_kept_replica(deleted, partition) ? image_dropped_by(deleted) : (struct node_ids){0};
    edit->is_unclean_allowed = is_unclean;
    edit->elects_at_once = edit->needs_no_report = true;
    bool has_leader = partition_edit_finish(edit) && edit->after.leader != NO_LEADER;
    edit->refusals = NULL;
    return has_leader;
}

/* With log.flush.policy=os a partition without a complete replica elects its longest log (E4). Brokers report their logs only when the
 * topic is back, so the partition must come back without a leader. */
static bool awaits_longest_log(const struct control *control, const struct image_deleted_topic *deleted, int32_t partition)
{
    struct node_ids replicas = image_replicas(&deleted->topic->partitions[partition]);
    for (uint32_t i = 0; i < replicas.count; i++) {
        const struct image_broker *broker = image_broker_get(control->image, replicas.ids[i]);
        if (broker && broker->is_flushing) return false;
    }
    if (deleted->topic->partitions[partition].flush_rule != FLUSH_BY_NODE) return false;
    return replicas.count > 1 && !topic_allows_unclean(control->image, deleted->topic, control->settings->file) &&
           !MUTANT("undelete_elects_any_log");
}

static bool find_undeleted_leader(struct partition_edit *edit, const struct control *control, const struct image_deleted_topic *deleted,
                                  int32_t partition)
{
    if (elect_undeleted(edit, control, deleted, partition, false)) return true;
    return deleted->topic->partitions[partition].elr_count == 0 && !awaits_longest_log(control, deleted, partition) &&
           elect_undeleted(edit, control, deleted, partition, true);
}

static struct slice list_brokers_in_words(struct control *control, struct node_ids ids)
{
    struct slice text = slice_str(ids.count == 1 ? "broker" : "brokers");
    for (uint32_t i = 0; i < ids.count; i++) text = arena_printf(control->arena, "%.*s%s %d", SLICE_ARG(text), i ? "," : "", ids.ids[i]);
    return text;
}

/* A partition may come back without a leader, and wait for a complete replica. But if the topic allows unclean elections, any other
 * replica would lead meanwhile, also an empty one. */
static struct refusal check_undeleted_leader(struct control *control, const struct image_deleted_topic *deleted, int32_t partition)
{
    const struct image_partition *state = &deleted->topic->partitions[partition];
    struct partition_edit edit;
    if (find_undeleted_leader(&edit, control, deleted, partition) || awaits_longest_log(control, deleted, partition)) return NOT_REFUSED;
    if (state->elr_count > 0 && !topic_allows_unclean(control->image, deleted->topic, control->settings->file)) return NOT_REFUSED;
    if (state->has_crashed_elr && has_running_member(control->image, deleted->topic, partition, image_elr(state))) return NOT_REFUSED;
    struct slice brokers = list_brokers_in_words(control, state->elr_count > 0 ? image_elr(state) : image_replicas(state));
    return REFUSE(control, ELIGIBLE_LEADERS_NOT_AVAILABLE,
                  "No broker that has the records of partition %d is running. Start %.*s, and try again.", partition, SLICE_ARG(brokers));
}

static struct refusal check_completeness(struct control *control, const struct image_deleted_topic *deleted)
{
    int32_t count = describe_deleted(control, deleted).incomplete_partitions;
    int32_t first = 0;
    if (count == 0) return NOT_REFUSED;
    while (deleted->topic->partitions[first].elr_count > 0) first++;
    struct slice why = SLICE_LITERAL("its brokers have lost the logs, or cannot prove that they have all records");
    if (!has_kept_replica(deleted, first))
        why = SLICE_LITERAL("its brokers have dropped the logs, for lack of disk space or by their own log.segment.delete.delay.ms");
    return REFUSE(control, POLICY_VIOLATION,
                  "No complete replica is left of %d of its %d partitions. The first is partition %d: %.*s. With --unclean the topic comes "
                  "back with the records that are left.",
                  count, deleted->topic->partition_count, first, SLICE_ARG(why));
}

/* ---- undelete and purge ---- */

/* Under another name, other ACLs decide who reads the records. Tables and links know a topic by its name. */
static struct refusal check_other_name(struct control *control, const struct image_deleted_topic *deleted, struct slice name)
{
    const struct image_configs *configs = &deleted->topic->configs;
    const char *table_mode = image_configs_get(configs, topic_config_table[TOPIC_CONFIG_ICEBERG_MODE].name);
    if (!safe_defaults_apply(control->image))
        return REFUSE(control, UNSUPPORTED_VERSION, "Another name needs skiff.version %d: run `skiff cluster upgrade`.",
                      SKIFF_LEVEL_SAFE_DEFAULTS);
    if (!access_allows(control->access, ACL_READ, ACL_TOPIC, slice_str(deleted->name)))
        return REFUSE(control, TOPIC_AUTHORIZATION_FAILED, "An undelete under another name also needs the Read permission on the topic.");
    if (topic_is_written_by_brokers(name) || slice_equal_str(name, SCHEMAS_TOPIC))
        return REFUSE(control, INVALID_TOPIC_EXCEPTION, "The name %.*s belongs to the cluster.", SLICE_ARG(name));
    if (image_configs_get(configs, NOTE_LINKED) || (table_mode && table_mode_parse(str_trim(slice_str(table_mode))) != TABLE_OFF))
        return REFUSE(control, POLICY_VIOLATION,
                      "A topic with a link or a table needs its own name. Delete the newer topic, undelete this one by its id, and then "
                      "undelete the newer one under another name.");
    return topic_check_name(control->arena, name);
}

static struct refusal check_undelete(struct control *control, const struct image_deleted_topic *deleted, struct slice name, bool is_unclean)
{
    if (!access_allows_topic_or_cluster(control->access, ACL_CREATE, name))
        return REFUSE(control, TOPIC_AUTHORIZATION_FAILED, "An undelete needs the Create and Delete permissions on the topic.");
    struct refusal refusal = slice_equal_str(name, deleted->name) ? NOT_REFUSED : check_other_name(control, deleted, name);
    if (is_refused(refusal)) return refusal;
    refusal = topic_check_name_is_free(control, name);
    if (is_refused(refusal))
        refusal.message = arena_printf(control->arena, "%.*s To keep the records of both topics, give this one a free name with --as NAME.",
                                       SLICE_ARG(refusal.message));
    if (!is_refused(refusal) && !is_unclean) refusal = check_completeness(control, deleted);
    for (int32_t i = 0; !is_refused(refusal) && i < deleted->topic->partition_count; i++)
        refusal = check_undeleted_leader(control, deleted, i);
    return refusal;
}

/* Q-LONGEST. A member of the ELR may have crashed and come back with old logs. Brokers report them only when the topic is back. */
static bool must_compare_logs(const struct image_partition *partition)
{
    return partition->elr_count > 1 && !MUTANT("undelete_takes_first_of_elr");
}

static void undelete_kept_topic(struct control *control, const struct image_deleted_topic *deleted, struct slice name)
{
    struct image_deleted_topic renamed = {.name = slice_equal_str(name, deleted->name) ? NULL : arena_text(control->arena, name)};
    records_add_deleted_topic(control->records, SKIFF__DELETION_STEP__DELETION_STEP_UNDELETE, deleted->topic->id, &renamed);
    for (int32_t i = 0; i < deleted->topic->partition_count; i++) {
        struct partition_edit edit;
        if (must_compare_logs(&deleted->topic->partitions[i]) || !find_undeleted_leader(&edit, control, deleted, i)) continue;
        records_add_partition_change(control->records, deleted->topic->id, i, &edit.after);
        records_cut(control->records);
    }
}

/* An undelete of a topic that exists has been sent again, because its answer was lost. */
static struct refusal refuse_unknown_deleted(struct control *control, const struct delete_topics_request *request)
{
    const struct image_topic *topic = image_topic_by_id(control->image, request->skiff_topic_id);
    if (topic && request->skiff_action != DELETED_PURGE && may_know_of_topic(control, topic->name)) return NOT_REFUSED;
    return REFUSE(control, UNKNOWN_TOPIC_ID, "No deleted topic with this id is kept.");
}

static struct refusal change_deleted_topic(struct control *control, const struct delete_topics_request *request,
                                           struct delete_topics_response *response, struct slice *change)
{
    const struct image_deleted_topic *deleted = image_deleted_get(control->image, request->skiff_topic_id);
    if (!deleted || !may_know_of_topic(control, deleted->name)) return refuse_unknown_deleted(control, request);
    if (!access_allows_topic_or_cluster(control->access, ACL_DELETE, slice_str(deleted->name)))
        return REFUSE(control, TOPIC_AUTHORIZATION_FAILED, "This needs the Delete permission on the topic.");
    if (request->skiff_action == DELETED_PURGE) {
        if (!deletion_is_enabled(control)) return REFUSE(control, TOPIC_DELETION_DISABLED, "Topic deletion is disabled.");
        records_add_deleted_topic(control->records, SKIFF__DELETION_STEP__DELETION_STEP_PURGE, deleted->topic->id, NULL);
        *change = arena_printf(control->arena, "purged deleted topic %s", deleted->name);
        return NOT_REFUSED;
    }
    struct slice name = slice_is_null(request->skiff_new_name) ? slice_str(deleted->name) : request->skiff_new_name;
    struct refusal refusal = check_undelete(control, deleted, name, request->skiff_action == DELETED_UNDELETE_UNCLEAN);
    if (is_refused(refusal)) return refusal;
    undelete_kept_topic(control, deleted, name);
    response->skiff_topics = arena_alloc(control->arena, sizeof *response->skiff_topics);
    response->skiff_topics[response->skiff_topics_count++] = describe_deleted(control, deleted);
    response->skiff_topics->name = name;
    *change = arena_printf(control->arena, "undeleted topic %s", deleted->name);
    if (!slice_equal_str(name, deleted->name)) *change = arena_printf(control->arena, "%.*s as %.*s", SLICE_ARG(*change), SLICE_ARG(name));
    return NOT_REFUSED;
}

static struct refusal preview_deletion(struct control *control, struct uuid id)
{
    const struct image_topic *topic = image_topic_by_id(control->image, id);
    if (!topic || !may_know_of_topic(control, topic->name)) return REFUSE(control, UNKNOWN_TOPIC_ID, "No topic has this id.");
    const char *why = deletion_why_final(control, topic);
    return why ? REFUSE(control, POLICY_VIOLATION, "%s", why) : NOT_REFUSED;
}

struct slice undelete_answer(struct control *control, const struct delete_topics_request *request, struct delete_topics_response *response)
{
    struct slice change = SLICE_NULL;
    struct refusal refusal = NOT_REFUSED;
    if (request->skiff_action < DELETED_LIST || request->skiff_action > DELETED_PREVIEW || request->topics_count > 0)
        refusal = REFUSE(control, INVALID_REQUEST, "Action %d on deleted topics is unknown, or comes with topics to delete.",
                         request->skiff_action);
    response->skiff_topics_count = 0;
    if (request->skiff_action == DELETED_PREVIEW && request->topics_count == 0)
        refusal = preview_deletion(control, request->skiff_topic_id);
    else if (!is_refused(refusal) && request->skiff_action == DELETED_LIST)
        list_deleted_topics(control, response);
    else if (!is_refused(refusal))
        refusal = change_deleted_topic(control, request, response, &change);
    response->skiff_action = request->skiff_action;
    response->skiff_error_code = refusal.error;
    response->skiff_error_message = refusal.message;
    return change;
}
