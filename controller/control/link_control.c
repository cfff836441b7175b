#include "controller/control/link_control.h"

#include "common/checked.h"
#include "common/mutant.h"
#include "controller/control/link_acl_control.h"
#include "controller/control/link_offsets_control.h"
#include "controller/control/link_old_copies.h"
#include "controller/control/link_topics.h"
#include "controller/control/note_control.h"
#include "proto/pb_build.h"

#define EPOCH_RESERVE (100 * LINK_EPOCH_JUMP) /* below INT32_MAX, for later elections and recoveries */

struct link_edit {
    struct control *control;
    const Skiff__LinkChange *change;
    Skiff__Link *link; /* as stored; NULL: there is none */
    int64_t producer_id_max;
};

/* ---- parts of changes ---- */

static void write_link(const struct link_edit *edit, const Skiff__Link *link)
{
    struct arena *arena = edit->control->arena;
    note_put_broker(edit->control, NO_BROKER, ARENA_TEXT(arena, NOTE_LINK "%s", edit->change->name),
                    link ? link_note_text(&link->base, arena) : NULL);
    records_cut(edit->control->records);
}

static void list_all_partitions(struct arena *arena, Skiff__LinkedTopic *linked, size_t count)
{
    if (linked->has_ended) return;
    Skiff__LinkedPartition **all = arena_calloc(arena, count, sizeof(void *));
    for (size_t i = 0; i < count; i++) all[i] = i < linked->n_partitions ? linked->partitions[i] : PB_NEW(arena, linked_partition);
    linked->partitions = all;
    linked->n_partitions = count;
}

static bool is_topic_selected(const Skiff__LinkChange *change, const struct image_topic *topic)
{
    return change->n_patterns == 0 || link_patterns_match(change->patterns, change->n_patterns, slice_str(topic->name));
}

/* NULL: the change is not about this topic, which may be NULL. */
static Skiff__LinkedTopic *open_linked_topic(const struct link_edit *edit, const struct image_topic *topic)
{
    Skiff__LinkedTopic *linked = topic ? linked_topic_read(topic, edit->control->arena) : NULL;
    if (!linked || strcmp(linked->link, edit->change->name) != 0 || !is_topic_selected(edit->change, topic)) return NULL;
    list_all_partitions(edit->control->arena, linked, (size_t)topic->partition_count);
    return linked;
}

static void raise_leader_epoch(struct control *control, const struct image_topic *topic, int32_t partition, int32_t by, bool is_unclean)
{
    struct partition_state state;
    partition_state_of(control->image, topic, partition, &state);
    state.leader_epoch += by;
    state.partition_epoch += by;
    if (is_unclean && !MUTANT("link_forgets_missed_cut")) state.unclean_epoch = state.leader_epoch;
    records_add_partition_change(control->records, topic->id, partition, &state);
}

/* The copy ends at `offset`, so what it has lost above does not count any more. */
static void forget_losses_above(Skiff__LinkedPartition *stored, int64_t offset)
{
    while (stored->gap_start >= offset && stored->n_earlier_gaps >= 2) {
        stored->gap_end = stored->earlier_gaps[--stored->n_earlier_gaps];
        stored->gap_start = stored->earlier_gaps[--stored->n_earlier_gaps];
    }
    stored->gap_end = min_i64(stored->gap_end, offset);
    if (stored->gap_end <= stored->gap_start) stored->gap_start = stored->gap_end = 0;
    if (offset == 0) stored->unsure_end = 0;
}

/* A cut has leader epochs of its own. So a follower that fetches in one has made the cut, and will not make it again later.
 *
 * A failover does not wait for all replicas to make the cut, so it counts as an unclean election. Otherwise a replica that has missed the
 * cut would defend its records as committed, and replace those that were written since (E8 in partition_edit.h). */
static void enter_link_state(struct control *control, const struct image_topic *topic, Skiff__LinkedTopic *linked, int32_t partition,
                             enum link_state state, int64_t offset)
{
    Skiff__LinkedPartition *stored = linked->partitions[partition];
    bool was_cutting = stored->state == LINK_CUTTING;
    if (was_cutting || state == LINK_CUTTING) raise_leader_epoch(control, topic, partition, 1, state == LINK_ENDING);
    if (was_cutting && stored->offset == 0) stored->began_ms = control->wall_ms;
    if (was_cutting) stored->was_empty = false;
    if (state == LINK_CUTTING || state == LINK_OWN) forget_losses_above(stored, offset);
    stored->fault = LINK_NO_FAULT;
    stored->state = state;
    stored->offset = offset;
    if (state == LINK_ENDING) stored->own_epoch = topic->partitions[partition].leader_epoch + was_cutting;
}

/* ---- create, alter, resync ---- */

static struct refusal check_cut(struct control *control, const struct image_topic *topic, int32_t partition, int64_t offset)
{
    const struct image_tier *tier = image_tier_get(control->image, topic->id, partition);
    if (!tier->is_on || tier->end <= offset) return NOT_REFUSED;
    return REFUSE(control, POLICY_VIOLATION, "%s-%d cannot be cut at offset %lld, because the object store has it up to %lld", topic->name,
                  partition, (long long)offset, (long long)tier->end);
}

/* Such an entry cuts nothing. It says that a comparison has found no deleted keys below its unsure_end. */
static bool is_settlement(const Skiff__LinkPartitionChange *entry) { return entry->to->unsure_end > 0; }

static struct refusal check_listed_cuts(struct control *control, const struct image_topic *topic, const Skiff__LinkTopicChange *change)
{
    struct refusal refusal = NOT_REFUSED;
    for (size_t i = 0; i < change->n_partitions && !is_refused(refusal); i++) {
        const Skiff__LinkPartitionChange *cut = change->partitions[i];
        if (!cut->to || cut->index >= topic->partition_count || topic->partitions[cut->index].leader_epoch != cut->leader_epoch)
            return REFUSE(control, FENCED_LEADER_EPOCH, "%s-%d has changed meanwhile: look at the status, and try again", topic->name,
                          cut->index);
        if (!is_settlement(cut)) refusal = check_cut(control, topic, cut->index, cut->to->offset);
    }
    return refusal;
}

static void begin_listed_cuts(struct control *control, const struct image_topic *topic, Skiff__LinkedTopic *linked,
                              const Skiff__LinkTopicChange *change)
{
    bool cuts = false;
    for (size_t i = 0; i < change->n_partitions; i++) {
        const Skiff__LinkPartitionChange *entry = change->partitions[i];
        cuts |= !is_settlement(entry);
        Skiff__LinkedPartition *stored = linked->partitions[entry->index];
        if (!is_settlement(entry))
            enter_link_state(control, topic, linked, entry->index, LINK_CUTTING, entry->to->offset);
        else if (stored->unsure_end == entry->to->unsure_end)
            stored->unsure_end = 0;
    }
    if (cuts) link_old_copies_on_cut(control, topic);
    linked->source_id = change->source_id;
    linked_topic_write(control, topic, linked);
}

static void set_read_only(struct control *control, const struct image_topic *topic, const char *link)
{
    if (!slice_equal_str(slice_str(image_configs_get(&topic->configs, NOTE_READ_ONLY)), link))
        records_add_config(control->records, SKIFF__CONFIG_RESOURCE__CONFIG_RESOURCE_TOPIC, topic->name, NOTE_READ_ONLY, link);
}

/* A copy that follows its source again still lacks what it lacked. */
static void keep_copy_losses(Skiff__LinkedTopic *linked, const Skiff__LinkedTopic *ended)
{
    for (size_t i = 0; i < min_size(linked->n_partitions, ended->n_partitions); i++) {
        linked->partitions[i]->gap_start = ended->partitions[i]->gap_start;
        linked->partitions[i]->gap_end = ended->partitions[i]->gap_end;
        linked->partitions[i]->earlier_gaps = ended->partitions[i]->earlier_gaps;
        linked->partitions[i]->n_earlier_gaps = ended->partitions[i]->n_earlier_gaps;
        linked->partitions[i]->unsure_end = ended->partitions[i]->unsure_end;
    }
}

static struct refusal take_over_topic(const struct link_edit *edit, const Skiff__LinkTopicChange *change, bool is_trial)
{
    struct control *control = edit->control;
    const struct image_topic *topic = image_topic_by_name(control->image, slice_str(change->name));
    if (!topic) return NOT_REFUSED;
    Skiff__LinkedTopic *linked = linked_topic_read(topic, control->arena);
    if (linked && !linked->has_ended && strcmp(linked->link, edit->change->name) == 0) return NOT_REFUSED;
    if (linked && !linked_is_all_own(linked))
        return REFUSE(control, POLICY_VIOLATION, "link %s copies topic %s", linked->link, topic->name);
    if (change->n_partitions != (size_t)topic->partition_count)
        return REFUSE(control, INVALID_PARTITIONS, "topic %s has got more partitions meanwhile: try again", topic->name);
    if (is_trial) return check_listed_cuts(control, topic, change);
    const Skiff__LinkedTopic *ended = linked && edit->change->action == LINK_ALTER ? linked : NULL;
    linked = linked_topic_new(control, edit->change->name, change);
    linked->began_ms = 0; /* the records that stay may be older than any tombstone at the source */
    list_all_partitions(control->arena, linked, change->n_partitions);
    if (ended) keep_copy_losses(linked, ended);
    set_read_only(control, topic, NULL);
    begin_listed_cuts(control, topic, linked, change);
    return NOT_REFUSED;
}

static struct refusal resync_topic(const struct link_edit *edit, const Skiff__LinkTopicChange *change, bool is_trial)
{
    const struct image_topic *topic = image_topic_by_name(edit->control->image, slice_str(change->name));
    Skiff__LinkedTopic *linked = open_linked_topic(edit, topic);
    if (!linked || linked->has_ended) return REFUSE(edit->control, POLICY_VIOLATION, "the link does not copy topic %s", change->name);
    if (is_trial) return check_listed_cuts(edit->control, topic, change);
    begin_listed_cuts(edit->control, topic, linked, change);
    return NOT_REFUSED;
}

static bool link_lacks_source_id(ProtobufCBinaryData stored)
{
    struct uuid id;
    return !pb_uuid(stored, &id) || uuid_is_zero(id);
}

/* Without topic ids, the new source could continue a copy of the old one, if its topic begins where the copy ends. If both have ids, a
 * copy keeps its own, so that it goes on when a mistaken change is undone. */
static void mark_copies_of_former_source(const struct link_edit *edit)
{
    struct control *control = edit->control;
    const struct image_topic *topic = NULL;
    bool lacks_ids = edit->change->n_topics > 0 && link_lacks_source_id(edit->change->topics[0]->source_id);
    LOCAL_MAP(resynced, image_seed(control->image));
    for (size_t i = 0; i < edit->change->n_topics; i++)
        map_put(&resynced, slice_str(edit->change->topics[i]->name), edit->change->topics[i]);
    for (uint32_t at = 0; (topic = image_next_topic(control->image, &at));) {
        Skiff__LinkedTopic *linked = linked_topic_read(topic, control->arena);
        if (!linked || strcmp(linked->link, edit->change->name) != 0 || map_get(&resynced, slice_str(topic->name))) continue;
        if (!lacks_ids && !link_lacks_source_id(linked->source_id)) continue;
        linked->source_id = pb_lend_bytes(MAP_KEY(&LINK_FORMER_SOURCE_ID));
        linked_topic_write(control, topic, linked);
    }
}

static struct refusal check_link(const struct link_edit *edit)
{
    struct control *control = edit->control;
    const Skiff__Link *link = edit->change->link;
    uint32_t count = 0;
    for (uint32_t at = 0; link_next(control->image, &at, control->arena);) count++;
    if (!link || strcmp(link->name, edit->change->name) != 0 || !*link->source || !*link->cluster_id || link->rate < 0)
        return REFUSE(control, INVALID_REQUEST, "the link lacks its name or its source");
    if (protobuf_c_message_get_packed_size(&link->base) > LINK_BYTES_MAX)
        return REFUSE(control, INVALID_REQUEST, "the options of a link may have %d bytes: use patterns with *", LINK_BYTES_MAX);
    if (strcmp(link->cluster_id, control->image->cluster_id) == 0)
        return REFUSE(control, POLICY_VIOLATION, "the source is this cluster, or has the same id (%s)", link->cluster_id);
    if (!edit->link && count >= LINKS_MAX) return REFUSE(control, POLICY_VIOLATION, "a cluster may have %d links", LINKS_MAX);
    if (edit->change->action == LINK_CREATE && edit->link && strcmp(edit->link->cluster_id, link->cluster_id) != 0)
        return REFUSE(control, DUPLICATE_RESOURCE, "link %s exists already, with another source", link->name);
    return NOT_REFUSED;
}

/* Nothing is written unless all topics allow it. */
static struct refusal put_link(const struct link_edit *edit)
{
    const Skiff__LinkChange *change = edit->change;
    struct refusal (*take)(const struct link_edit *, const Skiff__LinkTopicChange *, bool) =
        change->action == LINK_RESYNC ? resync_topic : take_over_topic;
    struct refusal refusal = check_link(edit);
    for (size_t i = 0; i < change->n_topics && !is_refused(refusal); i++) refusal = take(edit, change->topics[i], true);
    if (is_refused(refusal)) return refusal;
    link_offsets_on_cut(edit->control, change);
    if (change->action == LINK_CREATE) link_acls_adopt(edit->control, change);
    if (change->action == LINK_ALTER) link_acls_take_back(edit->control, change);
    for (size_t i = 0; i < change->n_topics; i++) (void)take(edit, change->topics[i], false);
    if (edit->link) {
        change->link->is_paused = edit->link->is_paused;
        if (change->action == LINK_RESYNC && strcmp(edit->link->cluster_id, change->link->cluster_id) != 0) {
            mark_copies_of_former_source(edit);
            edit->link->cluster_id = change->link->cluster_id;
        }
    }
    const Skiff__Link *link = change->link;
    ASSERT_IMPLIES(change->action == LINK_ALTER, edit->link);
    if (change->action == LINK_ALTER &&
        !link_settings_equal(link->settings, link->n_settings, edit->link->settings, edit->link->n_settings))
        link_topics_configure(edit->control, link);
    write_link(edit, change->action == LINK_RESYNC ? edit->link : change->link);
    return NOT_REFUSED;
}

/* ---- pause, resume, end, delete ---- */

/* A leader may not have made its cut yet, for lack of space. A later cut must take what it has from there on. */
static int64_t bound_of_copy(const Skiff__LinkedPartition *stored)
{
    return stored->state == LINK_CUTTING ? saturating_add_i64(stored->offset, 1) : 0;
}

static void steer_topic(const struct link_edit *edit, const struct image_topic *topic, Skiff__LinkedTopic *linked)
{
    uint32_t action = edit->change->action;
    linked->is_paused = action == LINK_PAUSE;
    linked->has_ended = action == LINK_END;
    linked->has_freed_name = linked->has_ended && edit->change->frees_names;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (action == LINK_END) enter_link_state(edit->control, topic, linked, i, LINK_ENDING, bound_of_copy(linked->partitions[i]));
        if (action == LINK_RESUME && linked->partitions[i]->state == LINK_STUCK)
            enter_link_state(edit->control, topic, linked, i, LINK_COPYING, 0);
    }
    linked_topic_write(edit->control, topic, linked);
}

/* Without this, the link would copy a promoted topic again after its deletion. */
static void remember_ended_topics(const struct link_edit *edit)
{
    Skiff__Link *link = edit->link, before = *link;
    const Skiff__LinkChange *change = edit->change;
    struct arena *arena = edit->control->arena;
    link->n_ended_topics = 0;
    if (change->n_patterns == 0) PB_ADD(arena, link, ended_topics, pb_lend("*"));
    for (size_t i = 0; i < change->n_patterns; i++) PB_ADD(arena, link, ended_topics, change->patterns[i]);
    size_t new_count = link->n_ended_topics;
    for (size_t i = 0; i < before.n_ended_topics; i++) {
        char *earlier = before.ended_topics[i];
        bool is_kept = change->n_patterns == 0 ? strcmp(earlier, "*") != 0 /* so that `follow` can leave those topics alone */
                                               : !link_patterns_match(link->ended_topics, new_count, slice_str(earlier));
        if (is_kept) PB_ADD(arena, link, ended_topics, earlier);
    }
}

static void steer_link(const struct link_edit *edit)
{
    const struct image_topic *topic = NULL;
    Skiff__LinkAhead *steered = PB_NEW(edit->control->arena, link_ahead);
    for (uint32_t at = 0; (topic = image_next_topic(edit->control->image, &at));) {
        Skiff__LinkedTopic *linked = open_linked_topic(edit, topic);
        if (!linked || linked->has_ended) continue;
        steer_topic(edit, topic, linked);
        PB_ADD(edit->control->arena, steered, topics, topic->name);
    }
    if (!edit->link) return; /* an undeleted topic can outlive its link */
    if (edit->change->action == LINK_END && edit->change->is_failover)
        link_offsets_on_failover(edit->control, edit->change->name, steered->topics, steered->n_topics);
    if (edit->change->n_patterns == 0) edit->link->is_paused = edit->change->action == LINK_PAUSE;
    if (edit->change->action == LINK_END && !edit->change->frees_names) remember_ended_topics(edit);
    write_link(edit, edit->link);
}

static struct refusal delete_link(const struct link_edit *edit)
{
    const struct image_topic *topic = NULL;
    for (uint32_t at = 0; (topic = image_next_topic(edit->control->image, &at));)
        if (!linked_is_all_own(open_linked_topic(edit, topic)))
            return REFUSE(edit->control, POLICY_VIOLATION,
                          "topic %s is still linked. To keep the copies, run promote or failover first; to delete them, run "
                          "`skiff link delete %s%s%s --with-copies`",
                          topic->name, edit->change->name, edit->change->n_patterns ? " --topic " : "",
                          edit->change->n_patterns ? topic->name : "");
    for (uint32_t at = 0; (topic = image_next_topic(edit->control->image, &at));)
        if (open_linked_topic(edit, topic)) linked_topic_write(edit->control, topic, NULL);
    if (edit->change->n_patterns > 0) return NOT_REFUSED;
    link_acls_forget(edit->control, edit->change->name);
    link_offsets_forget(edit->control, edit->change->name);
    write_link(edit, NULL);
    return NOT_REFUSED;
}

static void set_listed_read_only(const struct link_edit *edit)
{
    const Skiff__LinkChange *change = edit->change;
    for (size_t i = 0; i < change->n_topics; i++) {
        const struct image_topic *topic = image_topic_by_name(edit->control->image, slice_str(change->topics[i]->name));
        const char *holder = topic ? image_configs_get(&topic->configs, NOTE_READ_ONLY) : NULL;
        if (!topic || (holder && strcmp(holder, change->name) != 0)) continue;
        set_read_only(edit->control, topic, change->action == LINK_MAKE_READ_ONLY ? change->name : NULL);
        records_cut(edit->control->records);
    }
}

/* ---- reports of leaders ---- */

/* Joining the two oldest gaps bounds the note, and can only make a verdict count too many offsets as lost. */
static void keep_earlier_gap(struct arena *arena, Skiff__LinkedPartition *stored)
{
    int64_t *bounds = arena_calloc(arena, stored->n_earlier_gaps + 2, sizeof *bounds);
    size_t count = 0;
    for (size_t i = 0; i < stored->n_earlier_gaps; i++)
        if (stored->n_earlier_gaps < 2 * (size_t)(LINK_GAPS_MAX - 1) || i == 0 || i > 2) bounds[count++] = stored->earlier_gaps[i];
    bounds[count++] = stored->gap_start;
    bounds[count++] = stored->gap_end;
    stored->earlier_gaps = bounds;
    stored->n_earlier_gaps = count;
}

/* A report may be repeated or late. A leader may have begun to fill the stored gap, so a report about the same offsets is dropped. */
static void store_reported_losses(struct arena *arena, Skiff__LinkedPartition *stored, const Skiff__LinkedPartition *to)
{
    stored->unsure_end = max_i64(stored->unsure_end, to->unsure_end);
    bool is_in_stored_gap = stored->gap_start <= to->gap_start && to->gap_start < stored->gap_end;
    if (to->gap_start < 0 || to->gap_end <= to->gap_start || is_in_stored_gap) return;
    if (to->gap_start > stored->gap_end && stored->gap_end > 0) keep_earlier_gap(arena, stored);
    if (to->gap_start != stored->gap_end) stored->gap_start = to->gap_start;
    stored->gap_end = to->gap_end;
}

static void take_partition_report(struct link_edit *edit, const struct image_topic *topic, Skiff__LinkedTopic *linked,
                                  const Skiff__LinkPartitionChange *report)
{
    if ((size_t)report->index >= linked->n_partitions || topic->partitions[report->index].leader_epoch != report->leader_epoch) return;
    Skiff__LinkedPartition *stored = linked->partitions[report->index];
    uint32_t from = stored->state;
    const Skiff__LinkedPartition *to = report->to;
    if (!to) {
        int64_t by = (int64_t)report->source_epoch + LINK_EPOCH_JUMP - report->leader_epoch;
        if (by > 0 && topic->partitions[report->index].partition_epoch + by < INT32_MAX - EPOCH_RESERVE)
            raise_leader_epoch(edit->control, topic, report->index, (int32_t)by, false);
    } else if (from == LINK_COPYING && to->state == LINK_STUCK) {
        enter_link_state(edit->control, topic, linked, report->index, LINK_STUCK, to->offset);
        stored->fault = to->fault;
        stored->source_offset = to->source_offset;
    } else if (from == LINK_COPYING && to->was_empty) {
        stored->was_empty = true;
        stored->empty_at = to->offset;
    } else if (from == LINK_COPYING) {
        store_reported_losses(edit->control->arena, stored, to);
    } else if (from == LINK_CUTTING && to->state == LINK_COPYING) {
        enter_link_state(edit->control, topic, linked, report->index, LINK_COPYING, 0);
    } else if (from == LINK_ENDING && to->state == LINK_OWN) {
        int64_t end = stored->offset > 0 ? min_i64(to->offset, stored->offset - 1) : to->offset;
        enter_link_state(edit->control, topic, linked, report->index, LINK_OWN, end);
        if (report->producer_id_max < INT64_MAX / 2) edit->producer_id_max = max_i64(edit->producer_id_max, report->producer_id_max);
    }
}

static void take_link_reports(struct link_edit *edit)
{
    struct control *control = edit->control;
    int64_t next_id = control->image->next_producer_id;
    for (size_t i = 0; i < edit->change->n_topics; i++) {
        const Skiff__LinkTopicChange *change = edit->change->topics[i];
        const struct image_topic *topic = image_topic_by_name(control->image, slice_str(change->name));
        Skiff__LinkedTopic *linked = open_linked_topic(edit, topic);
        struct uuid id;
        if (!linked || !pb_uuid(change->topic_id, &id) || !uuid_equal(id, topic->id)) continue;
        for (size_t k = 0; k < change->n_partitions; k++) take_partition_report(edit, topic, linked, change->partitions[k]);
        /* A producer that comes over without a restart keeps its id, which no producer of this cluster may get. */
        if (edit->producer_id_max >= 0 && next_id < edit->producer_id_max + LINK_PRODUCER_ID_JUMP / 2) {
            next_id = max_i64(next_id, edit->producer_id_max) + LINK_PRODUCER_ID_JUMP;
            records_add_producer_ids(control->records, next_id);
        }
        linked_topic_write(control, topic, linked);
    }
}

/* ---- the request ---- */

/* A batch may change a topic or a partition only once. */
static bool is_change_well_formed(const struct control *control, const Skiff__LinkChange *change)
{
    bool is_sound = true;
    LOCAL_MAP(seen, image_seed(control->image));
    for (size_t i = 0; is_sound && i < change->n_topics; i++) {
        Skiff__LinkTopicChange *topic = change->topics[i];
        is_sound = !map_get(&seen, slice_str(topic->name));
        if (is_sound) map_put(&seen, slice_str(topic->name), topic);
        for (size_t k = 0; k < topic->n_partitions; k++) {
            const Skiff__LinkPartitionChange *part = topic->partitions[k];
            is_sound &= part->index > (k ? topic->partitions[k - 1]->index : -1) && (!part->to || part->to->offset >= 0);
        }
    }
    return is_sound && change->action >= LINK_CREATE && change->action <= LINK_NOTE_OFFSETS && !pb_has_unknown(&change->base);
}

static struct slice add_link_words(struct arena *arena, struct slice text, const char *option, char *const *values, size_t count)
{
    LOCAL_WRITER(words, 0);
    writer_bytes(&words, text);
    for (size_t i = 0; i < count; i++) writer_bytes(&words, arena_printf(arena, " %s %s", option, values[i]));
    text = arena_copy(arena, writer_slice(&words));
    return text;
}

/* In the words of `skiff link create`. */
static struct slice describe_link_options(struct arena *arena, struct slice text, const Skiff__Link *link)
{
    text = arena_printf(arena, "%.*s: --source %s%s%s%s%s%s", SLICE_ARG(text), link->source, *link->config_path ? " --source-config " : "",
                        link->config_path, link->copies_acls ? " --acls" : "", link->copies_quotas ? " --quotas" : "",
                        link->follows_start ? " --follow-start" : "");
    text = add_link_words(arena, text, "--topic", link->topics, link->n_topics);
    text = add_link_words(arena, text, "--exclude-topic", link->excluded_topics, link->n_excluded_topics);
    text = add_link_words(arena, text, "--group", link->groups, link->n_groups);
    return add_link_words(arena, text, "--exclude-group", link->excluded_groups, link->n_excluded_groups);
}

static struct slice summarize_link_change(struct arena *arena, const Skiff__LinkChange *change)
{
    static const char *const verbs[] = {[LINK_CREATE] = "created",
                                        [LINK_ALTER] = "altered",
                                        [LINK_DELETE] = "deleted",
                                        [LINK_PAUSE] = "paused",
                                        [LINK_RESUME] = "resumed",
                                        [LINK_END] = "ended",
                                        [LINK_RESYNC] = "resynced",
                                        [LINK_MAKE_READ_ONLY] = "made topics read-only for",
                                        [LINK_MAKE_WRITABLE] = "made topics writable after",
                                        [LINK_SYNC_TOPICS] = "updated the topics of",
                                        [LINK_SYNC_ACLS] = "updated the ACLs of",
                                        [LINK_NARROW_ACLS] = "narrowed the ACLs of"};
    struct slice text =
        arena_printf(arena, "%s link %s%s", verbs[change->action], change->name, change->n_patterns ? ", for some topics:" : "");
    if (change->link && change->action <= LINK_ALTER) return describe_link_options(arena, text, change->link);
    return add_link_words(arena, text, "--topic", change->patterns, change->n_patterns);
}

struct refusal link_change(struct control *control, struct slice bytes, struct slice *summary)
{
    const Skiff__LinkChange *change = pb_unpack_in(control->arena, &skiff__link_change__descriptor, bytes);
    if (!change || !is_change_well_formed(control, change)) return REFUSE(control, INVALID_REQUEST, "the change of a link is malformed");
    if (!link_is_valid_name(change->name)) return REFUSE(control, INVALID_REQUEST, LINK_NAME_RULE);
    struct link_edit edit = {control, change, link_find(control->image, change->name, control->arena), -1};
    struct refusal unknown = REFUSE(control, RESOURCE_NOT_FOUND, "there is no link %s", change->name);
    if (edit.link && change->ahead &&
        change->ahead->generation != link_ahead_read(control->image, change->name, control->arena)->generation)
        return REFUSE(control, FENCED_LEADER_EPOCH, "a log of link %s was cut meanwhile: look at the status, and try again", change->name);
    control->access = NULL;
    if (change->action != LINK_REPORT && change->action != LINK_NOTE_OFFSETS) *summary = summarize_link_change(control->arena, change);
    switch ((enum link_action)change->action) {
    case LINK_CREATE: return put_link(&edit);
    case LINK_ALTER:
    case LINK_RESYNC: return edit.link ? put_link(&edit) : unknown;
    case LINK_DELETE: return delete_link(&edit);
    case LINK_SYNC_TOPICS: return edit.link ? link_topics_sync(control, edit.link, change) : unknown;
    case LINK_SYNC_ACLS:
    case LINK_NARROW_ACLS: return edit.link ? link_acls_sync(control, edit.link, change) : unknown;
    case LINK_NOTE_OFFSETS: return edit.link ? link_offsets_note(control, change) : unknown;
    case LINK_PAUSE:
    case LINK_RESUME:
    case LINK_END: steer_link(&edit); break;
    case LINK_MAKE_READ_ONLY:
    case LINK_MAKE_WRITABLE: set_listed_read_only(&edit); break;
    case LINK_REPORT: take_link_reports(&edit); break;
    }
    return NOT_REFUSED;
}
