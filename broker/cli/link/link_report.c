/* Prints a verdict, as sentences and as JSON. */
#include "broker/cli/link/link_verdict_internal.h"
#include "broker/link/core/shell_word.h"
#include "common/checked.h"
#include "common/os/terminal.h"

/* ---- differences ---- */

static const char *describe_uncopied_topic(const struct link_run *run, const struct verdict *verdict, const struct verdict_topic *topic)
{
    const char *name = topic->name;
    bool is_here = source_topic(&run->own.view, slice_str(name)) != NULL;
    long long count = 0;
    for (int32_t i = 0; i < topic->count; i++) count += topic->logs[i].source_end - topic->logs[i].source_start;
    if (verdict->step == STEP_REVERSAL)
        return ARENA_TEXT(run->arena, "the other cluster's topic %s, with %lld offsets, was never copied. It stays there as it is%s", name,
                          count, is_here ? ", so the topic of that name here is not copied to it" : "");
    if (topic->is_forgotten) return ARENA_TEXT(run->arena, "topic %s is not compared, because its link has ended and was deleted", name);
    const char *why = "the link has not begun it yet";
    if (link_patterns_match(verdict->link->ended_topics, verdict->link->n_ended_topics, slice_str(name)))
        why = ARENA_TEXT(run->arena, "the link has ended for that name. `skiff link follow %s --topic %s` copies it", verdict->link->name,
                         name);
    if (is_here)
        why = ARENA_TEXT(run->arena,
                         "this cluster has a topic of its own with that name. After `skiff topic delete %s`, which deletes the records "
                         "here, the link can copy it",
                         name);
    return ARENA_TEXT(run->arena, "the source's topic %s, with %lld offsets, is not copied: %s", name, count, why);
}

static const char *describe_topic_fate(const struct link_run *run, const struct verdict *verdict, const struct verdict_topic *topic)
{
    bool has_ended = topic->was_own || (verdict->step == STEP_FAILOVER && !cli_has(run->command, "--dry-run"));
    switch (topic->fate) {
    case TOPIC_NOT_COPIED: return describe_uncopied_topic(run, verdict, topic);
    case TOPIC_REPLACED:
        return ARENA_TEXT(run->arena,
                          "the source has deleted topic %s and created it again, so the copy lacks all of its new records. "
                          "`skiff link %s %s --topic %s` sets the old ones aside and copies them",
                          topic->name, has_ended ? "follow" : "resync", verdict->link->name, topic->name);
    case TOPIC_DELETED: return ARENA_TEXT(run->arena, "the source has deleted topic %s, and its copy stays", topic->name);
    case TOPIC_HIDDEN:
        return ARENA_TEXT(run->arena, "the source does not show topic %s, so its copy may lack records: the link's login needs Read on it",
                          topic->name);
    case TOPIC_COPIED: break;
    }
    UNREACHABLE();
}

static const char *describe_lost_offset(struct arena *arena, const struct difference *d)
{
    const struct verdict_offset *offset = d->offset;
    if (d->group->has_other_type)
        return ARENA_TEXT(arena, "group %.*s is a share group only %s. After `skiff group delete %s` the link copies it anew",
                          SLICE_ARG(d->group->name), d->group->is_share ? "here" : "at the source", link_shell_word(arena, d->group->name));
    if (offset->is_withdrawn)
        return ARENA_TEXT(arena,
                          "group %.*s has no offset of %s-%d at the source any more, but is at %lld here. To delete its offsets in that "
                          "topic, run `skiff consumer-groups --delete-offsets --group %s --topic %s`",
                          SLICE_ARG(d->group->name), d->topic->name, d->partition, (long long)offset->after,
                          link_shell_word(arena, d->group->name), d->topic->name);
    const char *here = offset->after == VERDICT_NONE ? "has no offset" : ARENA_TEXT(arena, "is at %lld", (long long)offset->after);
    if (offset->after == offset->source) here = "that record is deleted";
    return ARENA_TEXT(arena, "group %.*s is at offset %lld of %s-%d at the source, but %s here%s", SLICE_ARG(d->group->name),
                      (long long)offset->source, d->topic->name, d->partition, here,
                      d->group->has_members ? ", where it has members: stop them" : "");
}

static const char *describe_group_setting(struct arena *arena, const struct difference *d)
{
    return ARENA_TEXT(arena,
                      "group %.*s has %s=%s at the source, and %s here%s. To copy that, run "
                      "`skiff configs --alter --entity-type groups --entity-name %s --add-config %s=%s`",
                      SLICE_ARG(d->group->name), d->name, d->source, d->here,
                      d->is_loss ? ", so it may skip records of partitions in which it has no start offset yet" : "",
                      link_shell_word(arena, d->group->name), d->name, link_shell_word(arena, slice_str(d->source)));
}

static const char *cost_of_gap(const struct difference *d)
{
    if (verdict_has_keys_before_gap(d->topic, d->partition, d->first))
        return ", so keys from before it may have old values or be deleted there";
    return d->is_loss ? ", and a group has not come so far" : "";
}

static const char *describe_expiry(struct arena *arena, const struct difference *d)
{
    const char *doubt = verdict_expiry_doubt(d);
    if (doubt) return ARENA_TEXT(arena, ". It is unknown whether they have expired: %s", doubt);
    return d->is_loss ? "" : ". They have expired at the source, too";
}

static const char *describe_difference(const struct link_run *run, const struct verdict *verdict, const struct difference *d)
{
    struct arena *arena = run->arena;
    if (d->kind == DIFFERENCE_UNKNOWN || d->kind == DIFFERENCE_UNKNOWN_OFFSETS) return d->name;
    if (d->kind == DIFFERENCE_ACL)
        return ARENA_TEXT(arena, "only %s has the ACL %s", d->is_only_here ? "this cluster" : "the source", link_acl_text(arena, d->acl));
    if (d->kind == DIFFERENCE_GROUP_COMMITS)
        return ARENA_TEXT(arena, "group %.*s still commits offsets at the source: stop its consumers", SLICE_ARG(d->group->name));
    if (d->kind == DIFFERENCE_SETTING && d->group) return describe_group_setting(arena, d);
    const char *topic = d->topic->name, *place = ARENA_TEXT(arena, "%s-%d", topic, d->partition);
    long long first = d->first, last = d->end - 1;
    switch (d->kind) {
    case DIFFERENCE_TOPIC: return describe_topic_fate(run, verdict, d->topic);
    case DIFFERENCE_PARTITION_COUNT:
        return ARENA_TEXT(arena, "topic %s has %d partitions here and %d at the source, so keys would go to other partitions%s", topic,
                          d->topic->count, d->topic->source_count,
                          d->topic->count > d->topic->source_count && verdict->step <= STEP_PROMOTION
                              ? ARENA_TEXT(arena, ". After `skiff topic delete %s` the link copies it anew", topic)
                              : "");
    case DIFFERENCE_OLD_RECORDS:
        return ARENA_TEXT(arena, "%s lacks the source's oldest offsets, %lld to %lld, which retention or a request has deleted here%s",
                          place, first, last, describe_expiry(arena, d));
    case DIFFERENCE_NEW_RECORDS: return ARENA_TEXT(arena, "%s, offsets %lld to %lld", place, first, last);
    case DIFFERENCE_SHORTER_SOURCE:
        return ARENA_TEXT(arena,
                          "%s has lost offsets %lld to %lld at the source since its link ended, so the records before them may be new ones "
                          "that the copy lacks",
                          place, first, last);
    case DIFFERENCE_GAP:
        return ARENA_TEXT(arena, "%s has a gap: the source deleted offsets %lld to %lld before they were copied%s", place, first, last,
                          cost_of_gap(d));
    case DIFFERENCE_DELETED_KEYS:
        if (!d->topic->logs[d->partition].key_difference)
            return ARENA_TEXT(
                arena,
                "%s may have keys that the source has deleted, because the link may have missed tombstones, or a restore of the source",
                place);
        return ARENA_TEXT(arena, "%s has other keys than the source: %s. `skiff link resync %s --topic %s` copies it anew", place,
                          d->topic->logs[d->partition].key_difference, verdict->link->name, topic);
    case DIFFERENCE_COMPACTED_RECORDS:
        return ARENA_TEXT(arena,
                          "%s was compacted here, but not at the source: %s. When its cleanup.policy here is delete, `skiff link resync %s "
                          "--topic %s` copies it anew",
                          place,
                          d->topic->logs[d->partition].key_difference ? d->topic->logs[d->partition].key_difference : "it may lack records",
                          verdict->link->name, topic);
    case DIFFERENCE_SET_ASIDE:
        return ARENA_TEXT(arena, "%s: each replica%s sets offsets %lld to %lld aside", place,
                          verdict->step == STEP_REVERSAL ? " in the other cluster" : "", first, last);
    case DIFFERENCE_SETTING:
        return ARENA_TEXT(arena, "topic %s has %s=%s at the source, and %s here", topic, d->name, d->source,
                          d->here ? d->here : "no such setting");
    case DIFFERENCE_GROUP_OFFSETS: return describe_lost_offset(arena, d);
    case DIFFERENCE_GROUP_AHEAD:
        return ARENA_TEXT(arena,
                          "group %.*s is at offset %lld of %s at the source, and at %lld here. It skips the records in between, "
                          "unless it has read them here",
                          SLICE_ARG(d->group->name), (long long)d->offset->source, place, (long long)d->offset->after);
    case DIFFERENCE_ACL:
    case DIFFERENCE_GROUP_COMMITS:
    case DIFFERENCE_UNKNOWN:
    case DIFFERENCE_UNKNOWN_OFFSETS: break;
    }
    UNREACHABLE();
}

static const char *label_of_difference(const struct verdict *verdict, const struct difference *d)
{
    if (d->is_loss) return "lost: ";
    if (d->kind == DIFFERENCE_UNKNOWN || d->kind == DIFFERENCE_UNKNOWN_OFFSETS || verdict_expiry_doubt(d)) return "unknown: ";
    if (d->topic && d->topic->is_forgotten && verdict->step != STEP_REVERSAL) return "unknown: ";
    return d->kind == DIFFERENCE_SET_ASIDE || verdict->step == STEP_REVERSAL ? "" : "differs: ";
}

/* ---- groups ---- */

static bool has_any_offset(const struct verdict_offset *offset)
{
    return offset->before != VERDICT_NONE || offset->source != VERDICT_NONE || offset->after != VERDICT_NONE;
}

static const char *count_of_records(struct arena *arena, int64_t count)
{
    return ARENA_TEXT(arena, "%lld record%s", (long long)count, count == 1 ? "" : "s");
}

static void print_judged_group(const struct link_run *run, const struct verdict *verdict, const struct verdict_group *group)
{
    int64_t repeats = 0, skips = 0, backlog = 0;
    bool has_offsets = false, is_known = true;
    for (size_t r = 0; r < group->n_readers; r++) {
        const struct verdict_topic *topic = group->readers[r]->key.topic;
        for (int32_t i = 0; i < topic->count; i++) {
            const struct verdict_offset *offset = &group->readers[r]->offsets[i];
            if (!has_any_offset(offset)) continue;
            has_offsets = true;
            is_known &= offset->skips != VERDICT_NONE;
            repeats = saturating_add_i64(repeats, max_i64(offset->repeats, 0));
            skips = saturating_add_i64(skips, max_i64(offset->skips, 0));
            if (offset->needs_deletion)
                link_print(run, "group %.*s has no offset of %s-%d at the source, so its offset here is deleted", SLICE_ARG(group->name),
                           topic->name, i);
            if (offset->needs_deletion || !offset->needs_commit || offset->after == offset->before) continue;
            if (offset->before == VERDICT_NONE && offset->source == VERDICT_NONE && offset->last_seen == VERDICT_NONE)
                backlog = saturating_add_i64(backlog, max_i64(topic->logs[i].end - offset->after, 0));
            link_print(run, "group %.*s is set to offset %lld of %s-%d%s, from %s", SLICE_ARG(group->name), (long long)offset->after,
                       topic->name, i, verdict->step == STEP_REVERSAL ? " in the other cluster" : "",
                       offset->before == VERDICT_NONE ? "none" : ARENA_TEXT(run->arena, "%lld", (long long)offset->before));
        }
    }
    if (!has_offsets || verdict->step > STEP_FAILOVER) return;
    if (backlog > 0)
        link_print(run, "group %.*s gets %s of partitions in which it had no offset, whatever its auto.offset.reset is",
                   SLICE_ARG(group->name), count_of_records(run->arena, backlog));
    if (is_known && repeats == 0 && skips == 0 && !cli_has(run->command, "--dry-run")) return;
    link_print(run, "group %.*s repeats %s%s, and skips %lld%s", SLICE_ARG(group->name), group->is_source_known ? "" : "at least ",
               count_of_records(run->arena, repeats), (long long)skips, is_known ? "" : ", apart from partitions without a leader here");
}

/* ---- JSON ---- */

static const char *kind_of_difference(const struct difference *d)
{
    static const char *const fates[] = {[TOPIC_NOT_COPIED] = "topic_not_copied",
                                        [TOPIC_REPLACED] = "topic_replaced",
                                        [TOPIC_DELETED] = "topic_deleted",
                                        [TOPIC_HIDDEN] = "topic_hidden"};
    static const char *const kinds[] = {[DIFFERENCE_PARTITION_COUNT] = "partition_count",
                                        [DIFFERENCE_OLD_RECORDS] = "old_records",
                                        [DIFFERENCE_NEW_RECORDS] = "new_records",
                                        [DIFFERENCE_SHORTER_SOURCE] = "shorter_source",
                                        [DIFFERENCE_GAP] = "gap",
                                        [DIFFERENCE_DELETED_KEYS] = "deleted_keys",
                                        [DIFFERENCE_COMPACTED_RECORDS] = "compacted_records",
                                        [DIFFERENCE_GROUP_AHEAD] = "group_ahead",
                                        [DIFFERENCE_SET_ASIDE] = "set_aside",
                                        [DIFFERENCE_SETTING] = "setting",
                                        [DIFFERENCE_ACL] = "acl",
                                        [DIFFERENCE_GROUP_OFFSETS] = "group_offsets",
                                        [DIFFERENCE_GROUP_COMMITS] = "group_commits",
                                        [DIFFERENCE_UNKNOWN] = "unknown",
                                        [DIFFERENCE_UNKNOWN_OFFSETS] = "unknown"};
    return d->kind == DIFFERENCE_TOPIC ? fates[d->topic->fate] : kinds[d->kind];
}

static void put_difference(struct json *json, const struct difference *d, const char *message)
{
    bool is_setting = d->kind == DIFFERENCE_SETTING;
    json_begin_object(json, NULL);
    json_put_text(json, "kind", slice_str(kind_of_difference(d)));
    json_put_flag(json, "is_loss", d->is_loss);
    json_put_text(json, "topic", slice_str(d->topic ? d->topic->name : NULL));
    json_put_known(json, "partition", d->partition);
    json_put_text(json, "group", d->group ? d->group->name : SLICE_NULL);
    json_put_known(json, "first", d->end > 0 ? d->first : VERDICT_NONE);
    json_put_known(json, "end", d->end > 0 ? d->end : VERDICT_NONE);
    json_put_text(json, "name", slice_str(is_setting ? d->name : NULL));
    json_put_text(json, "here", slice_str(d->here));
    json_put_text(json, "source", slice_str(d->source));
    json_put_text(json, "message", slice_str(message));
    json_end(json);
}

static void put_judged_logs(struct json *json, const struct verdict_topic *topic)
{
    for (int32_t i = 0; i < topic->count; i++) {
        json_begin_object(json, NULL);
        json_put_text(json, "topic", slice_str(topic->name));
        json_put_number(json, "partition", i);
        json_put_known(json, "start", topic->logs[i].start);
        json_put_known(json, "end", topic->logs[i].end);
        json_put_known(json, "source_end", topic->logs[i].source_end);
        json_end(json);
    }
}

static void put_judged_offsets(struct json *json, const struct verdict *verdict, const struct verdict_reader *reader)
{
    bool are_repeats_known = reader->key.group->is_source_known || verdict->step > STEP_FAILOVER;
    for (int32_t i = 0; i < reader->key.topic->count; i++) {
        const struct verdict_offset *offset = &reader->offsets[i];
        if (!has_any_offset(offset)) continue;
        json_begin_object(json, NULL);
        json_put_text(json, "group", reader->key.group->name);
        json_put_text(json, "topic", slice_str(reader->key.topic->name));
        json_put_number(json, "partition", i);
        json_put_known(json, "before", offset->before);
        json_put_known(json, "after", offset->needs_deletion ? VERDICT_NONE : offset->after);
        json_put_known(json, "source", offset->source);
        json_put_known(json, "repeats", are_repeats_known ? offset->repeats : VERDICT_NONE);
        json_put_known(json, "repeats_at_least", offset->repeats);
        json_put_known(json, "skips", offset->skips);
        json_end(json);
    }
}

static void put_verdict(const struct link_run *run, const struct verdict *verdict, const struct link_lines *blockers, bool is_refused)
{
    static const char *const steps[] = {[STEP_PROMOTION_PLANNED] = "promote",
                                        [STEP_PROMOTION] = "promote",
                                        [STEP_FAILOVER] = "failover",
                                        [STEP_RESYNC] = "resync",
                                        [STEP_FOLLOW] = "follow",
                                        [STEP_REVERSAL] = "reverse"};
    static const char *const outcomes[] = {[OUTCOME_WHOLE] = "whole",
                                           [OUTCOME_LACKS_OLD_RECORDS] = "lacks_old_records",
                                           [OUTCOME_UNKNOWN] = "unknown",
                                           [OUTCOME_LOSS] = "loss"};
    struct json json = {.print = terminal_print_json};
    json_begin_object(&json, NULL);
    json_put_text(&json, "link", slice_str(run->selection.name));
    json_put_text(&json, "message", SLICE_LITERAL("verdict"));
    json_begin_object(&json, "verdict");
    json_put_text(&json, "step", slice_str(steps[verdict->step]));
    json_put_flag(&json, "dry_run", cli_has(run->command, "--dry-run"));
    json_put_flag(&json, "refused", is_refused);
    json_put_text(&json, "outcome", slice_str(verdict->step <= STEP_PROMOTION ? outcomes[verdict->outcome] : NULL));
    json_put_flag(&json, "source_is_known", verdict->is_source_known);
    json_put_texts(&json, "blockers", blockers->first, min_size(blockers->count, LINK_LINES_MAX));
    json_begin_array(&json, "differences");
    for (const struct difference *d = verdict->differences; d < verdict->differences + verdict->difference_count; d++)
        put_difference(&json, d, describe_difference(run, verdict, d));
    json_end(&json);
    json_begin_array(&json, "partitions");
    VERDICT_EACH(topic, verdict)
    if (topic->is_in_step) put_judged_logs(&json, topic);
    json_end(&json);
    json_begin_array(&json, "offsets");
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group)
        for (size_t r = 0; r < group->n_readers; r++) put_judged_offsets(&json, verdict, group->readers[r]);
    json_end(&json);
    json_end(&json);
    json_end(&json);
}

void link_report(const struct link_run *run, const struct verdict *verdict, const struct link_lines *blockers, bool is_refused)
{
    for (int is_loss = 0; is_loss <= 1; is_loss++)
        for (const struct difference *d = verdict->differences; d < verdict->differences + verdict->difference_count; d++)
            if (d->is_loss == is_loss) link_print(run, "%s%s", label_of_difference(verdict, d), describe_difference(run, verdict, d));
    MAP_FOR_EACH (&verdict->groups, const struct verdict_group, group) print_judged_group(run, verdict, group);
    if (cli_has(run->command, "--json")) put_verdict(run, verdict, blockers ? blockers : &(struct link_lines){0}, is_refused);
}
