#include "controller/control/link_offsets_control.h"

#include "common/array.h"
#include "controller/control/note_control.h"
#include "proto/pb_build.h"

static void put_offsets_note(struct control *control, const char *prefix, const char *link, const ProtobufCMessage *message)
{
    note_put_broker(control, NO_BROKER, ARENA_TEXT(control->arena, "%s%s", prefix, link),
                    message ? link_note_text(message, control->arena) : NULL);
    records_cut(control->records);
}

static void forget_link_moments(struct control *control, const char *link)
{
    put_offsets_note(control, NOTE_LINK_EXACT, link, NULL);
    put_offsets_note(control, NOTE_LINK_LATER, link, NULL);
}

static void forget_offsets_notes(struct control *control, const char *link)
{
    forget_link_moments(control, link);
    put_offsets_note(control, NOTE_LINK_AHEAD, link, NULL);
}

static const char *name_at_failover(const struct control *control, const char *link)
{
    return ARENA_TEXT(control->arena, "%s" NOTE_AT_FAILOVER, link);
}

static bool is_moment_well_formed(const Skiff__LinkMoment *moment)
{
    for (size_t g = 0; g < moment->n_groups; g++)
        for (size_t i = 0; i < moment->groups[g]->n_offsets; i++) {
            const Skiff__LinkMomentOffset *offset = moment->groups[g]->offsets[i];
            if (offset->topic >= moment->n_topics || (size_t)offset->partition >= moment->topics[offset->topic]->n_ends) return false;
        }
    return protobuf_c_message_get_packed_size(&moment->base) <= LINK_MOMENT_BYTES_MAX;
}

struct refusal link_offsets_note(struct control *control, const Skiff__LinkChange *change)
{
    const Skiff__LinkMoment *moment = change->moment;
    if (!change->ahead || (moment && !is_moment_well_formed(moment)))
        return REFUSE(control, INVALID_REQUEST, "the note about a link's offsets is malformed");
    if (moment) put_offsets_note(control, moment->is_exact ? NOTE_LINK_EXACT : NOTE_LINK_LATER, change->name, &moment->base);
    if (moment && moment->is_exact) put_offsets_note(control, NOTE_LINK_LATER, change->name, NULL);
    bool is_empty = change->ahead->generation == 0 && change->ahead->n_topics == 0;
    put_offsets_note(control, NOTE_LINK_AHEAD, change->name, is_empty ? NULL : &change->ahead->base);
    return NOT_REFUSED;
}

static bool follows_another_topic(const struct control *control, const Skiff__LinkTopicChange *change)
{
    const struct image_topic *topic = image_topic_by_name(control->image, slice_str(change->name));
    const Skiff__LinkedTopic *linked = topic ? linked_topic_read(topic, control->arena) : NULL;
    return !linked || !slice_equal(pb_slice(linked->source_id), pb_slice(change->source_id));
}

/* A resync follows another history, and so does a copy whose topic the source has made again. That history may reach the ends of the
 * moments with other records. */
void link_offsets_on_cut(struct control *control, const Skiff__LinkChange *change)
{
    Skiff__LinkAhead *cut = PB_NEW(control->arena, link_ahead), *ahead = link_ahead_read(control->image, change->name, control->arena);
    bool has_other_history = change->action == LINK_RESYNC && !change->keeps_moments;
    for (size_t t = 0; t < change->n_topics; t++) {
        bool is_cut = false;
        for (size_t i = 0; i < change->topics[t]->n_partitions; i++) {
            const Skiff__LinkedPartition *to = change->topics[t]->partitions[i]->to;
            is_cut |= to && !to->unsure_end;
        }
        if (is_cut) PB_ADD(control->arena, cut, topics, change->topics[t]->name);
        has_other_history |= is_cut && follows_another_topic(control, change->topics[t]);
    }
    if (cut->n_topics == 0) return;
    cut->generation = ahead->generation + 1;
    link_ahead_add(cut, ahead->topics, ahead->n_topics, control->arena);
    put_offsets_note(control, NOTE_LINK_AHEAD, change->name, &cut->base);
    if (has_other_history) forget_link_moments(control, change->name);
    if (change->action != LINK_RESYNC) forget_offsets_notes(control, name_at_failover(control, change->name));
}

/* The link goes on for its other topics, and its later notes lack these. A second run of the failover must judge as the first did. */
void link_offsets_on_failover(struct control *control, const char *link, char **topics, size_t count)
{
    static const char *const notes[] = {NOTE_LINK_EXACT, NOTE_LINK_LATER};
    if (count == 0) return;
    Skiff__LinkAhead ahead = *link_ahead_read(control->image, link, control->arena);
    ahead.ended_topics = topics;
    ahead.n_ended_topics = count;
    put_offsets_note(control, NOTE_LINK_AHEAD, name_at_failover(control, link), &ahead.base);
    for (size_t i = 0; i < ARRAY_COUNT(notes); i++) {
        const Skiff__LinkMoment *moment = link_moment_read(control->image, notes[i], link, control->arena);
        put_offsets_note(control, notes[i], name_at_failover(control, link), moment ? &moment->base : NULL);
    }
}

void link_offsets_forget(struct control *control, const char *link)
{
    forget_offsets_notes(control, link);
    forget_offsets_notes(control, name_at_failover(control, link));
}
